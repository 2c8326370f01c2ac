//! Finds labels that are meant for pinnace but are misspelled or have invalid values, so that no label is silently
//! ignored.
//!
//! The services that pinnace labels itself (helper jobs and the holder of the release key) are not part of the world,
//! so they are never checked.

use strsim::osa_distance;

use super::databases::patroni::PatroniAccess;
use super::safety_labels::{
    BACKUP_LABEL, BACKUP_TIMEOUT_LABEL, DATA_LABEL, DISPOSABLE, MIN_AGE_LABEL, PATRONI_LABEL, PROBE_LABEL, READY_LABEL,
    SHARED, STEP_DOWN_LABEL, UPDATE_LABEL, UPDATE_LIMITS, WORKLOAD_LABEL, letters,
};
use super::{MemberRole, Probe, ROLE, Service};
use crate::text::problem::Problem;
use crate::text::{clean, duration};

const NAMESPACE: &str = "pinnace";

struct Known {
    label: &'static str,
    /// The maximum number of typos in a key that is taken for this label. Short labels allow fewer typos, because two
    /// typos turn `role` into another word.
    slips: usize,
    /// Words that users may try in place of this label. The words are used only for the "did you mean" hint.
    guesses: &'static [&'static str],
}

const KNOWN: [Known; 11] = [
    // The longer label comes first, because it contains the other.
    Known { label: BACKUP_TIMEOUT_LABEL, slips: 2, guesses: &["timeout"] },
    Known { label: BACKUP_LABEL, slips: 2, guesses: &["dump", "hook", "pre", "preupdate"] },
    Known { label: ROLE, slips: 1, guesses: &["primary", "replica", "leader"] },
    Known { label: PROBE_LABEL, slips: 2, guesses: &["health", "healthcheck", "url"] },
    Known { label: PATRONI_LABEL, slips: 2, guesses: &[] },
    Known { label: READY_LABEL, slips: 1, guesses: &["readiness"] },
    Known { label: STEP_DOWN_LABEL, slips: 2, guesses: &["prestop"] },
    Known { label: DATA_LABEL, slips: 1, guesses: &["disposable", "shared", "storage", "volume"] },
    Known { label: WORKLOAD_LABEL, slips: 2, guesses: &["job", "cron", "periodic", "server", "kind", "type"] },
    Known { label: MIN_AGE_LABEL, slips: 2, guesses: &["age", "minimum", "cooldown", "delay", "days", "wait"] },
    Known {
        label: UPDATE_LABEL,
        slips: 2,
        guesses: &[
            "refresh",
            "hold",
            "update",
            "autoupdate",
            "upgrade",
            "enable",
            "enabled",
            "disable",
            "ignore",
            "skip",
            "exclude",
            "pin",
            "freeze",
            "lock",
            "level",
            "policy",
        ],
    },
];

const UPDATE_VALUES: &str = "`hold`, `digest`, `patch` or `minor`";

pub struct LabelMistake {
    pub problem: Problem,
    /// True if the mistaken label may have been meant to limit updates. To be safe, `pinnace refresh` then skips the
    /// service.
    pub holds_updates: bool,
    /// True if plans should warn about the mistaken label. That is the case if the label was meant to protect every
    /// change, as `pinnace.probe` does, and no other finding reports the mistake.
    pub warns_in_plans: bool,
}

/// True if a label key is in pinnace's namespace, or closely resembles one of pinnace's labels.
pub fn is_for_pinnace(key: &str) -> bool {
    is_in_namespace(key) || resembled(key).is_some()
}

fn words(key: &str) -> impl Iterator<Item = String> {
    key.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).map(str::to_lowercase)
}

/// True if a label key begins with `pinnace`, ignoring case, one typo, and a short prefix such as `io.`.
fn is_in_namespace(key: &str) -> bool {
    const LONGEST_PREFIX: usize = 3;
    let Some(first) = words(key).find(|word| word.len() > LONGEST_PREFIX) else { return false };
    // "Pinnacle" is a common company name, not a typo.
    first.starts_with(NAMESPACE) || (osa_distance(&first, NAMESPACE) <= 1 && first != "pinnacle")
}

/// Returns the pinnace label that a key equals or closely resembles.
fn resembled(key: &str) -> Option<&'static str> {
    let key: String = letters(key).collect();
    let is_near = |Known { label, slips, .. }: &&Known| {
        let known: String = letters(label).collect();
        key.contains(&known) || (key.len().abs_diff(known.len()) <= *slips && osa_distance(&key, &known) <= *slips)
    };
    KNOWN.iter().find(is_near).map(|known| known.label)
}

fn guards_changes(label: &str) -> bool {
    ![UPDATE_LABEL, MIN_AGE_LABEL].contains(&label)
}

pub(crate) fn mistakes(service: &Service) -> Vec<LabelMistake> {
    let mut found = Vec::new();
    for (kind, labels) in [("label", &service.labels), ("container label", &service.names.safety_labels)] {
        let own = labels.iter().filter(|(key, _)| is_for_pinnace(key));
        found.extend(own.filter_map(|(key, value)| key_mistake(service, kind, key, value)));
    }
    let holding = |problem| LabelMistake { problem, holds_updates: true, warns_in_plans: false };
    let warning = |problem| LabelMistake { problem, holds_updates: false, warns_in_plans: true };
    found.extend(unreadable_limits(service).into_iter().map(holding));
    found.extend(unusable_guards(service).into_iter().map(warning));
    let only_listed = |problem| LabelMistake { problem, holds_updates: false, warns_in_plans: false };
    found.extend(unreadable_addresses(service).into_iter().map(only_listed));
    found
}

fn key_mistake(service: &Service, kind: &str, key: &str, value: &str) -> Option<LabelMistake> {
    let (near, named) = (resembled(key), clean(&format!("the {kind} `{key:.80}`")));
    let is_in_effect = near.is_some_and(|label| service.safety_label(label) == Some(value));
    let warns_in_plans = near.is_some_and(guards_changes) && !is_in_effect;
    if let Some(label) = near.filter(|label| letters(key).eq(letters(label))) {
        let hint = format!("keep only one `{label}`, under `deploy.labels`");
        let problem = Problem::new(format!("{named} contradicts another label"), hint);
        return (!is_in_effect).then_some(LabelMistake { problem, holds_updates: !warns_in_plans, warns_in_plans });
    }
    let is_guessed = |known: &&Known| words(key).any(|word| known.guesses.contains(&word.as_str()));
    let hint = match near.or_else(|| KNOWN.iter().find(is_guessed).map(|known| known.label)) {
        Some(UPDATE_LABEL) => format!("did you mean `{UPDATE_LABEL}`? Its values are {UPDATE_VALUES}"),
        Some(label) => format!("did you mean `{label}`?"),
        None => format!("remove the label; to hold the service on purpose, write `{UPDATE_LABEL}=hold`"),
    };
    let problem = Problem::new(format!("{named} is not recognized"), hint);
    Some(LabelMistake { problem, holds_updates: true, warns_in_plans })
}

fn unreadable_limits(service: &Service) -> Vec<Problem> {
    let mut found = Vec::new();
    let why = |label: &str, value: &str| clean(&format!("the label `{label}={value:.40}` has an invalid value"));
    if let Some(value) = service.safety_label(UPDATE_LABEL).map(str::trim)
        && !UPDATE_LIMITS.iter().any(|limit| value.eq_ignore_ascii_case(limit))
    {
        found.push(Problem::new(why(UPDATE_LABEL, value), format!("write {UPDATE_VALUES}")));
    }
    for label in [MIN_AGE_LABEL, BACKUP_TIMEOUT_LABEL] {
        if let Some(value) = service.safety_label(label).map(str::trim)
            && let Err(error) = duration::read(value)
        {
            found.push(Problem::new(
                why(label, value),
                error.hint("write a duration with a unit, such as `3d` or `12h`"),
            ));
        }
    }
    if service.safety_label(BACKUP_LABEL).is_some() && !service.has_backup_command() {
        found.push(Problem::new(format!("the label `{BACKUP_LABEL}` is empty"), "give it a command, or remove it"));
    }
    found
}

/// Reports invalid values of the labels `pinnace.probe` and `pinnace.patroni`. A plan that needs either label reports
/// the mistake separately.
fn unreadable_addresses(service: &Service) -> Vec<Problem> {
    let probe = service.safety_label(PROBE_LABEL).and_then(|value| Probe::read(value).err());
    let patroni = service.safety_label(PATRONI_LABEL).and_then(|value| PatroniAccess::read(value).err());
    let problem =
        |label: &str, why: String, hint: &str| Problem::new(clean(&format!("`{label}` is ignored: {why}")), hint);
    let probe = probe.map(|why| problem(PROBE_LABEL, why, "write `http://:PORT/PATH`, `tcp://:PORT` or `off`"));
    let patroni =
        patroni.map(|why| problem(PATRONI_LABEL, why, "write `off`, or any of `port=N,tls,user=NAME,secret=NAME`"));
    probe.into_iter().chain(patroni).collect()
}

fn unusable_guards(service: &Service) -> Vec<Problem> {
    let mut found = Vec::from_iter(MemberRole::mistake(service));
    if service.safety_label(DATA_LABEL).is_some() && !service.is_disposable() && !service.has_shared_data() {
        let why = format!("`{DATA_LABEL}` is ignored: unknown value");
        found.push(Problem::new(
            why,
            format!("write `{DISPOSABLE}` if the data is disposable, or `{SHARED}` if all nodes share it"),
        ));
    }
    if service.safety_label(WORKLOAD_LABEL).is_some() && service.declared_workload().is_none() {
        let why = format!("`{WORKLOAD_LABEL}` is ignored: unknown value");
        found.push(Problem::new(why, "write `server`, `job` or `periodic`"));
    }
    for label in [READY_LABEL, STEP_DOWN_LABEL] {
        let Some(command) = service.safety_label(label).filter(|_| service.member_command(label).is_none()) else {
            continue;
        };
        found.push(if command.trim().is_empty() {
            Problem::new(format!("`{label}` is ignored: it is empty"), "give it a command")
        } else {
            let why = format!(
                "`{label}` is ignored: it needs a service with one task, because Docker chooses the order of several"
            );
            Problem::new(why, "give each member a replicated service of its own")
        });
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    fn mistakes_of(key: &str, is_on_container: bool) -> Vec<LabelMistake> {
        let mut service = sample::service("web", "r.io/web:1");
        if is_on_container {
            service.names.safety_labels.insert(key.into(), "x".into());
        } else {
            service.labels.insert(key.into(), "x".into());
        }
        mistakes(&service)
    }

    #[test]
    fn an_unknown_label_holds_updates_and_its_hint_names_the_likely_one() {
        for (key, hint, warns_in_plans) in [
            ("pinnace.refresh", "mean `pinnace.update`", false),
            ("Pinnace_Refresh", "mean `pinnace.update`", false),
            ("pinnace-hold", "mean `pinnace.update`", false),
            ("pinace.enable", "mean `pinnace.update`", false),
            ("io.pinnace.update", "mean `pinnace.update`", false),
            ("com.example.pinnace.update", "mean `pinnace.update`", false),
            ("pinnace.minimum-age", "mean `pinnace.min-age`", false),
            ("pinnace.refresh.delay", "mean `pinnace.min-age`", false),
            ("pinnace.job", "mean `pinnace.workload`", false),
            ("pinnace.prob", "mean `pinnace.probe`", true),
            ("io.pinnace.owner", "remove the label", false),
            ("pinnaceOwner", "remove the label", false),
            ("pinnace", "remove the label", false),
        ] {
            for is_on_container in [false, true] {
                let [mistake] = &mistakes_of(key, is_on_container)[..] else { panic!("{key}") };
                assert!(mistake.holds_updates && mistake.problem.hint.to_string().contains(hint), "{key}");
                assert_eq!(mistake.warns_in_plans, warns_in_plans, "{key}");
            }
        }
    }

    #[test]
    fn no_known_label_takes_any_value_in_silence() {
        for Known { label, .. } in KNOWN {
            let mut service = sample::service("web", "r.io/web:1");
            // Any text is a valid command, so only an empty value is a mistake.
            let value = if [READY_LABEL, STEP_DOWN_LABEL, BACKUP_LABEL].contains(&label) { "" } else { "whatever" };
            service.labels.insert(label.into(), value.into());
            assert_eq!(mistakes(&service).len(), 1, "{label}");
        }
    }

    #[test]
    fn the_labels_of_others_are_no_mistakes() {
        for key in ["traefik.http.routers.pinnace.tls", "com.pinnacle.team", "deployed-by-pinnace", "refresh", "io", ""]
        {
            assert!(mistakes_of(key, false).is_empty(), "{key}");
        }
    }
}
