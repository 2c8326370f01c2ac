//! The labels by which a service asks for care. A slip in one must not switch its guard off in silence.

use std::collections::BTreeMap;

use strsim::osa_distance;

use super::{ROLE, Service, ServiceMode};
use crate::text::problem::Problem;

/// The label that holds a service's probe.
pub(crate) const PROBE_LABEL: &str = "pinnace.probe";
/// The label that says how Patroni is reached, or that the service is no member.
pub const PATRONI_LABEL: &str = "pinnace.patroni";
/// The label whose command exits with 0 if a member is in its cluster and has caught up.
pub const READY_LABEL: &str = "pinnace.ready";
/// The label whose command runs before a member stops.
pub const STEP_DOWN_LABEL: &str = "pinnace.step-down";
/// The label that says that a service's data may go or is on shared storage, and its values.
pub(crate) const DATA_LABEL: &str = "pinnace.data";
pub(crate) const DISPOSABLE: &str = "disposable";
const SHARED: &str = "shared";

/// The label that says whether the tasks of a service are meant to end, and its values.
pub(crate) const WORKLOAD_LABEL: &str = "pinnace.workload";
const WORKLOADS: [&str; 3] = ["server", "job", "periodic"];

/// The labels that limit the updates which nobody has chosen.
pub(crate) const UPDATE_LABEL: &str = "pinnace.update";
pub(crate) const MIN_AGE_LABEL: &str = "pinnace.min-age";

fn letters(key: &str) -> impl Iterator<Item = char> {
    key.chars().filter(|c| c.is_alphanumeric()).map(|c| c.to_ascii_lowercase())
}

/// Returns the safety label that a key is, or nearly is.
pub fn resembled(key: &str) -> Option<&'static str> {
    let key: String = letters(key).collect();
    // Two slips in a word as short as `role` make another word.
    let known = [
        (ROLE, 1),
        (PROBE_LABEL, 2),
        (PATRONI_LABEL, 2),
        (READY_LABEL, 1),
        (STEP_DOWN_LABEL, 2),
        (DATA_LABEL, 1),
        (WORKLOAD_LABEL, 2),
        (UPDATE_LABEL, 2),
        (MIN_AGE_LABEL, 2),
    ];
    for (label, most) in known {
        let known: String = letters(label).collect();
        if key.contains(&known) || (key.len().abs_diff(known.len()) <= most && osa_distance(&key, &known) <= most) {
            return Some(label);
        }
    }
    None
}

type Labels = BTreeMap<String, String>;

/// Returns the value of a safety label. It also counts on the container, and in another case or with other separators, if all of
/// those agree.
pub fn value_of<'a>(label: &str, of_service: &'a Labels, of_container: &'a Labels) -> Option<&'a str> {
    of_service.get(label).map(String::as_str).or_else(|| {
        let all = of_service.iter().chain(of_container);
        let mut values = all.filter(|(key, _)| letters(key).eq(letters(label))).map(|(_, value)| value.as_str());
        let first = values.next()?;
        values.all(|value| value == first).then_some(first)
    })
}

impl Service {
    pub(crate) fn safety_label(&self, label: &str) -> Option<&str> {
        value_of(label, &self.labels, &self.names.safety_labels)
    }

    /// Returns whether its operator says that its data may go.
    pub(crate) fn is_disposable(&self) -> bool {
        self.safety_label(DATA_LABEL).is_some_and(|value| value.trim().eq_ignore_ascii_case(DISPOSABLE))
    }

    /// Returns whether it has a mount for data that is meant to outlast its tasks.
    pub(crate) fn keeps_data(&self) -> bool {
        !(self.is_disposable() || (self.storage.is_empty() && self.needs.cluster_volumes.is_empty()))
    }

    /// Returns whether its operator says that all nodes see the same data in its mounts.
    pub(crate) fn has_shared_data(&self) -> bool {
        self.safety_label(DATA_LABEL).is_some_and(|value| value.trim().eq_ignore_ascii_case(SHARED))
    }

    pub(crate) fn declared_workload(&self) -> Option<&'static str> {
        let value = self.safety_label(WORKLOAD_LABEL)?.trim();
        WORKLOADS.into_iter().find(|known| value.eq_ignore_ascii_case(known))
    }

    /// Returns the command in one of its labels. Only a service with one task can be asked as a member.
    pub(crate) fn member_command(&self, label: &str) -> Option<&str> {
        let command = self.safety_label(label)?.trim();
        (!command.is_empty() && matches!(self.mode, ServiceMode::Replicated(0 | 1))).then_some(command)
    }
}

/// Describes the keys of a service that are nearly those of the chosen safety labels, or contradict them.
pub(crate) fn slips(service: &Service, fate: &str, is_chosen: impl Fn(&str) -> bool) -> Vec<Problem> {
    let mut found = Vec::new();
    for (kind, labels) in [("label", &service.labels), ("container label", &service.names.safety_labels)] {
        for (key, value) in labels {
            let Some(label) = resembled(key).filter(|label| is_chosen(label)) else { continue };
            if service.safety_label(label) == Some(value) {
                continue;
            }
            found.push(if letters(key).eq(letters(label)) {
                Problem::new(
                    format!("the {kind} `{key}` {fate}: another one contradicts it"),
                    format!("keep only one `{label}`, under `deploy.labels`"),
                )
            } else {
                Problem::new(format!("the {kind} `{key}` {fate}"), format!("did you mean `{label}`?"))
            });
        }
    }
    found
}

/// Describes the labels of a service that look like safety labels and have no effect. One about updates holds its service instead.
pub(crate) fn mistakes(service: &Service) -> Vec<Problem> {
    let mut found = slips(service, "is ignored", |label| ![UPDATE_LABEL, MIN_AGE_LABEL].contains(&label));
    if service.safety_label(DATA_LABEL).is_some() && !service.is_disposable() && !service.has_shared_data() {
        let why = format!("`{DATA_LABEL}` is ignored: its value is not known");
        found.push(Problem::new(
            why,
            format!("write `{DISPOSABLE}` if the data is disposable, or `{SHARED}` if all nodes see it"),
        ));
    }
    if service.safety_label(WORKLOAD_LABEL).is_some() && service.declared_workload().is_none() {
        let why = format!("`{WORKLOAD_LABEL}` is ignored: its value is not known");
        found.push(Problem::new(why, "write `server`, `job` or `periodic`"));
    }
    for label in [READY_LABEL, STEP_DOWN_LABEL] {
        let Some(command) = service.safety_label(label).filter(|_| service.member_command(label).is_none()) else {
            continue;
        };
        found.push(if command.trim().is_empty() {
            Problem::new(format!("`{label}` is ignored: it is empty"), "give it a command")
        } else {
            let why = format!("`{label}` is ignored: a member has one task, and Docker chooses the order of several");
            Problem::new(why, "give each member a replicated service of its own")
        });
    }
    found
}
