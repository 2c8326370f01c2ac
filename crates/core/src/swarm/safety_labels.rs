//! The labels by which a service asks pinnace for probes, backups, update limits and other precautions.
//! `label_mistakes` reports invalid labels.

use std::collections::BTreeMap;

use super::{Service, ServiceMode};

/// The label with the URL that checks each new task, such as `http://:8080/health`.
pub(crate) const PROBE_LABEL: &str = "pinnace.probe";
/// The label that describes how to reach a service's Patroni, or marks the service as not a member (`off`).
pub const PATRONI_LABEL: &str = "pinnace.patroni";
/// The label with a command that exits with 0 once a member has joined its cluster and caught up.
pub const READY_LABEL: &str = "pinnace.ready";
/// The label with a command that runs in a cluster member before the member is stopped.
pub const STEP_DOWN_LABEL: &str = "pinnace.step-down";
/// The label with a backup command that runs before an update.
pub const BACKUP_LABEL: &str = "pinnace.backup";
pub(crate) const BACKUP_TIMEOUT_LABEL: &str = "pinnace.backup-timeout";
/// The label that marks a service's data as `disposable`, or as `shared` between all nodes.
pub(crate) const DATA_LABEL: &str = "pinnace.data";
pub(crate) const DISPOSABLE: &str = "disposable";
pub(super) const SHARED: &str = "shared";

/// The label that declares whether a service's tasks are meant to end: `server`, `job` or `periodic`.
pub(crate) const WORKLOAD_LABEL: &str = "pinnace.workload";
const WORKLOADS: [&str; 3] = ["server", "job", "periodic"];

/// The label that limits which updates `pinnace refresh` applies to a service: `hold` (none), `digest`, `patch` or
/// `minor`.
pub(crate) const UPDATE_LABEL: &str = "pinnace.update";
pub(crate) const MIN_AGE_LABEL: &str = "pinnace.min-age";
pub(crate) const HOLD: &str = "hold";
pub(super) const UPDATE_LIMITS: [&str; 4] = [HOLD, "digest", "patch", "minor"];

pub(super) const GANTRY_EXCLUDED: &str = "gantry.services.excluded";
/// The labels and values that tell other update tools to skip a service.
pub const EXCLUSIONS: [(&str, &str); 3] = [
    (GANTRY_EXCLUDED, "true"),
    ("com.centurylinklabs.watchtower.enable", "false"),
    ("com.centurylinklabs.watchtower.monitor-only", "true"),
];

pub(super) fn letters(key: &str) -> impl Iterator<Item = char> {
    key.chars().filter(|c| c.is_alphanumeric()).map(|c| c.to_ascii_lowercase())
}

type Labels = BTreeMap<String, String>;

/// Returns the value of a safety label.
///
/// A service label with the exact key wins. Otherwise container labels count too, as do keys in another letter case or
/// with other separators, provided that all of their values agree.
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

    /// True if the label `pinnace.data` marks the service's data as disposable.
    pub(crate) fn is_disposable(&self) -> bool {
        self.safety_label(DATA_LABEL).is_some_and(|value| value.trim().eq_ignore_ascii_case(DISPOSABLE))
    }

    /// True if the label `pinnace.data` says that all nodes see the same data in the service's mounts.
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

    /// True if the label `pinnace.update` is `hold`.
    pub fn holds_its_build(&self) -> bool {
        self.safety_label(UPDATE_LABEL).is_some_and(|value| value.trim().eq_ignore_ascii_case(HOLD))
    }

    pub(crate) fn has_backup_command(&self) -> bool {
        self.safety_label(BACKUP_LABEL).is_some_and(|command| !command.trim().is_empty())
    }

    /// Returns the command in `label`, such as `pinnace.ready`. Returns `None` if the command is empty, or if the
    /// service cannot be a cluster member. A member must be a replicated service with at most one replica.
    pub(crate) fn member_command(&self, label: &str) -> Option<&str> {
        let command = self.safety_label(label)?.trim();
        (!command.is_empty() && matches!(self.mode, ServiceMode::Replicated(0 | 1))).then_some(command)
    }
}
