//! Describes the edits that other tools made to service specs, for commands and the console.

use crate::journal::ServiceAction;
use crate::plan::counted_replicas;
use crate::swarm::{FORCE, MOUNTS, PartDifference, PartKey, REPLICAS, SettingChange, SpecDifference, SpecPart};
use crate::text::clean;

/// The maximum number of names listed for one edited field, such as the names of environment variables.
const MOST_NAMES: usize = 4;

/// Maps JSON paths in a service spec to the names that users see.
///
/// `--with` and `--without` accept these words, and plans store them, so the words must not change.
const PARTS: [(&str, &str); 24] = [
    ("/EndpointSpec", "ports"),
    ("/Labels", "labels"),
    ("/Mode", "mode"),
    ("/RollbackConfig", "rollback policy"),
    ("/UpdateConfig", "update policy"),
    ("/TaskTemplate/LogDriver", "log driver"),
    ("/TaskTemplate/Networks", "networks"),
    ("/TaskTemplate/Resources", "resources"),
    ("/TaskTemplate/RestartPolicy", "restart policy"),
    ("/TaskTemplate/Placement/Constraints", "placement constraints"),
    ("/TaskTemplate/Placement/MaxReplicas", "replicas per node"),
    ("/TaskTemplate/Placement/Preferences", "placement preferences"),
    ("/TaskTemplate/ContainerSpec/Args", "arguments"),
    ("/TaskTemplate/ContainerSpec/Command", "command"),
    ("/TaskTemplate/ContainerSpec/Configs", "configs"),
    ("/TaskTemplate/ContainerSpec/Dir", "working directory"),
    ("/TaskTemplate/ContainerSpec/DNSConfig", "DNS"),
    ("/TaskTemplate/ContainerSpec/Env", "environment"),
    ("/TaskTemplate/ContainerSpec/Healthcheck", "health check"),
    ("/TaskTemplate/ContainerSpec/Labels", "container labels"),
    ("/TaskTemplate/ContainerSpec/Mounts", "mounts"),
    ("/TaskTemplate/ContainerSpec/Secrets", "secrets"),
    ("/TaskTemplate/ContainerSpec/StopGracePeriod", "stop grace period"),
    ("/TaskTemplate/ContainerSpec/User", "user"),
];

/// Returns the verb that the history shows for an action, such as `scaled` if only the replica count was edited.
pub(super) fn action_word(action: ServiceAction, edits: &[SpecDifference]) -> &'static str {
    match (action, edits) {
        (ServiceAction::Created, _) => "created",
        (ServiceAction::Removed, _) => "removed",
        (ServiceAction::Edited, [edit]) if edit.path == REPLICAS => "scaled",
        (ServiceAction::Edited, [edit]) if edit.path == FORCE => "restarted",
        (ServiceAction::Edited, _) => "edited",
    }
}

/// Filters out the edit of the label `com.docker.stack.image`, unless it is the only edit. `docker stack deploy` only
/// repeats the image in that label.
pub(crate) fn worth_naming(edits: &[SpecDifference]) -> impl Iterator<Item = &SpecDifference> {
    edits.iter().filter(move |edit| edits.len() == 1 || !edit.is_stack_image_label())
}

/// Describes spec edits in one line, starting with any change of the replica count.
pub(crate) fn describe_edits(edits: &[SpecDifference]) -> String {
    let (replicas, others): (Vec<_>, Vec<_>) = worth_naming(edits).partition(|edit| edit.path == REPLICAS);
    replicas.into_iter().chain(others).map(|edit| describe_edit(edit, MOST_NAMES)).collect::<Vec<_>>().join("; ")
}

/// Returns a short name for the edited field, such as `replicas` or `environment`.
pub(crate) fn edit_word(edit: &SpecDifference) -> &str {
    match edit.path.as_str() {
        REPLICAS => "replicas",
        FORCE => "restart",
        path => field_word(path),
    }
}

pub fn field_word(path: &str) -> &str {
    let known = PARTS.iter().find(|(known, _)| *known == path).map(|(_, word)| *word);
    known.unwrap_or_else(|| path.rsplit('/').next().unwrap_or_default())
}

/// Describes a changed part of a spec as a pair of its kind and its details. Unlike [`part_words`], the details include
/// the values of settings, as in `resources` and `memory 64 MiB → 1 GiB`.
pub(crate) fn part_with_values(part: &PartDifference<'_>) -> (String, String) {
    let (word, name) = part_words(part);
    (word, name + &SettingChange::describe_all(&part.settings()))
}

/// Describes a changed part of a spec as a pair of its kind and its name, such as `environment` and `DB_URL`, or
/// `secret` and `db_pw_v2 → v3`.
pub(crate) fn part_words(part: &PartDifference<'_>) -> (String, String) {
    let PartKey { path, name } = part.key;
    let word = field_word(path);
    let word = if name.is_empty() { word } else { word.strip_suffix('s').unwrap_or(word) };
    let names = [part.from, part.to].map(|side| side.and_then(SpecPart::referred_name));
    let name = match names {
        [Some(from), Some(to)] if from != to && path == MOUNTS => format!("{name} ({from} → {to})"),
        _ if path == MOUNTS => name.clone(),
        [Some(from), Some(to)] if from != to => format!("{from} → {}", own_end(from, to)),
        [Some(one), _] | [None, Some(one)] => one.to_owned(),
        [None, None] => name.clone(),
    };
    (clean(word), name)
}

/// Strips the leading words that `name` shares with `other`. For example, `db_pw_v3` becomes `v3` next to `db_pw_v2`.
fn own_end<'a>(other: &str, name: &'a str) -> &'a str {
    let ends = name.match_indices(['_', '-', '.']).map(|(at, _)| at + 1);
    // Do not split a version number such as `1.2` at its dots.
    let ends =
        ends.filter(|end| !name[..*end].strip_suffix('.').is_some_and(|before| before.ends_with(char::is_numeric)));
    let shared = ends.take_while(|end| *end < name.len() && other.starts_with(&name[..*end])).last();
    &name[shared.unwrap_or(0)..]
}

/// Describes one spec edit, such as `environment (DB_URL)`, listing at most `most` names.
pub(super) fn describe_edit(edit: &SpecDifference, most: usize) -> String {
    if let Some((before, after)) = edit.before.zip(edit.after) {
        return format!("{} → {}", counted_replicas(before), counted_replicas(after));
    }
    if edit.path == FORCE {
        return "forced restart".to_owned();
    }
    let part = field_word(&edit.path);
    match edit.names.as_slice() {
        [] if edit.values.is_empty() => part.to_owned(),
        [] => format!("{part} ({})", SettingChange::describe_all(&edit.values)),
        names if names.len() <= most => format!("{part} ({})", names.join(", ")),
        names => {
            let (shown, more) = names.split_at(most.saturating_sub(1));
            format!("{part} ({}, and {} more)", shown.join(", "), more.len())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_loses_only_whole_words() {
        assert_eq!([own_end("db_pw_v2", "db_pw_v3"), own_end("cfg_1.4.0", "cfg_1.4.1")], ["v3", "1.4.1"]);
    }

    #[test]
    fn edits_are_named_without_their_values() {
        let part = |path: &str, names: &[&str]| SpecDifference {
            names: names.iter().map(|name| (*name).to_owned()).collect(),
            ..SpecDifference::of(path)
        };
        let replicas =
            |before, after| SpecDifference { before: Some(before), after: Some(after), ..SpecDifference::of(REPLICAS) };
        let env = "/TaskTemplate/ContainerSpec/Env";
        for (edits, word, said) in [
            (vec![replicas(3, 0)], "scaled", "3 replicas → 0 replicas"),
            (vec![part(FORCE, &[])], "restarted", "forced restart"),
            (vec![part(env, &["A", "B"])], "edited", "environment (A, B)"),
            (vec![part(env, &["A", "B", "C", "D", "E"])], "edited", "environment (A, B, C, and 2 more)"),
            (vec![part("/Labels", &["a"]), replicas(1, 2)], "edited", "1 replica → 2 replicas; labels (a)"),
            (vec![part("/Labels", &["com.docker.stack.image"]), replicas(1, 2)], "edited", "1 replica → 2 replicas"),
            (vec![part("/TaskTemplate/ContainerSpec/Sysctls", &[])], "edited", "Sysctls"),
        ] {
            assert_eq!((action_word(ServiceAction::Edited, &edits), describe_edits(&edits).as_str()), (word, said));
        }
    }
}
