//! The labels by which a service asks for care. `label_mistakes` reports those that cannot be used.

use std::collections::BTreeMap;

use super::{Service, ServiceMode};

/// The label that holds a service's probe.
pub(crate) const PROBE_LABEL: &str = "pinnace.probe";
/// The label that says how Patroni is reached, or that the service is no member.
pub const PATRONI_LABEL: &str = "pinnace.patroni";
/// The label whose command exits with 0 if a member is in its cluster and has caught up.
pub const READY_LABEL: &str = "pinnace.ready";
/// The label whose command runs before a member stops.
pub const STEP_DOWN_LABEL: &str = "pinnace.step-down";
/// The label whose command runs before an update, and the label with its time limit.
pub const BACKUP_LABEL: &str = "pinnace.backup";
pub(crate) const BACKUP_TIMEOUT_LABEL: &str = "pinnace.backup-timeout";
/// The label that says that a service's data may go or is on shared storage, and its values.
pub(crate) const DATA_LABEL: &str = "pinnace.data";
pub(crate) const DISPOSABLE: &str = "disposable";
pub(super) const SHARED: &str = "shared";

/// The label that says whether the tasks of a service are meant to end, and its values.
pub(crate) const WORKLOAD_LABEL: &str = "pinnace.workload";
const WORKLOADS: [&str; 3] = ["server", "job", "periodic"];

/// The labels that limit the updates which nobody has chosen.
pub(crate) const UPDATE_LABEL: &str = "pinnace.update";
pub(crate) const MIN_AGE_LABEL: &str = "pinnace.min-age";
pub(crate) const HOLD: &str = "hold";
pub(super) const UPDATE_LIMITS: [&str; 4] = [HOLD, "digest", "patch", "minor"];

pub(super) const GANTRY_EXCLUDED: &str = "gantry.services.excluded";
/// The labels and values by which other updaters are told to leave a service alone.
pub const EXCLUSIONS: [(&str, &str); 3] = [
    (GANTRY_EXCLUDED, "true"),
    ("com.centurylinklabs.watchtower.enable", "false"),
    ("com.centurylinklabs.watchtower.monitor-only", "true"),
];

pub(super) fn letters(key: &str) -> impl Iterator<Item = char> {
    key.chars().filter(|c| c.is_alphanumeric()).map(|c| c.to_ascii_lowercase())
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

    /// Returns the label that excludes the service from Gantry or Watchtower, as `KEY=VALUE`.
    pub(crate) fn exclusion(&self) -> Option<String> {
        let is_set = |(label, value): &(&str, &str)| {
            self.safety_label(label).is_some_and(|own| own.trim().eq_ignore_ascii_case(value))
        };
        EXCLUSIONS.into_iter().find(is_set).map(|(label, value)| format!("{label}={value}"))
    }

    pub(crate) fn has_backup_command(&self) -> bool {
        self.safety_label(BACKUP_LABEL).is_some_and(|command| !command.trim().is_empty())
    }

    /// Returns the command in one of its labels. Only a service with one task can be asked as a member.
    pub(crate) fn member_command(&self, label: &str) -> Option<&str> {
        let command = self.safety_label(label)?.trim();
        (!command.is_empty() && matches!(self.mode, ServiceMode::Replicated(0 | 1))).then_some(command)
    }
}
