//! Stores and describes what is predicted to happen to each task when a node is drained or its labels change.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::plan::Step;
use crate::reference::{digest_of, short};
use crate::swarm::{GroupKey, ServiceId};
use crate::text::{clean, join_names};

/// The maximum number of services to name in one line.
const NAMED: usize = 8;

/// What is predicted to happen to a task when its node is drained or relabelled. The most urgent variants come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum TaskFate {
    /// The task stops, and Docker never replaces it.
    Lost,
    /// The task stops, and Docker may not replace it, because its restart attempts may be used up.
    MayBeLost,
    /// The task stops, and no other node can run its replacement.
    Stranded,
    /// Another node can run the replacement task, unless other moved tasks use up the room first.
    MayStrand,
    /// The task is replaced on another node.
    Moves,
    /// The task belongs to a global service, so it stops and is not replaced until the node is active again.
    Ends,
    /// The task belongs to a job, and keeps running until it completes.
    Stays,
    /// A pending or global task starts on the node because of the new labels. Requires plan format 5.
    Starts,
    /// A pending or global task may start on the node, unless other tasks use up the room first. The step does not wait
    /// for the task.
    MayStart,
}

impl TaskFate {
    pub(crate) fn stops(self) -> bool {
        !matches!(self, Self::Stays | Self::Starts | Self::MayStart)
    }
}

/// Whether a db node (a Patroni cluster of a pgEdge database) has another running instance when one of its instances
/// stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum OtherInstances {
    /// Another instance runs on a Swarm node that stays available.
    Running,
    /// No other instance runs on a Swarm node that stays available, so the db node goes down.
    None,
    /// Another instance may be running, but its Swarm node does not respond, or its tasks have not been read yet.
    Unknown,
}

impl OtherInstances {
    /// Returns a short warning about the db node; `None` if the db node keeps running.
    pub(crate) fn warning(self) -> Option<&'static str> {
        match self {
            Self::Running => None,
            Self::None => Some("runs nowhere else"),
            Self::Unknown => Some("not known to run elsewhere"),
        }
    }
}

/// The prediction for one task when its node is drained or relabelled. Requires plan format 2.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TaskForecast {
    /// Docker's id of the task; empty for a task that has yet to start.
    pub task: String,
    pub service: String,
    pub service_id: ServiceId,
    pub group: GroupKey,
    /// The task's replica number; `None` for a global service.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slot: Option<u64>,
    pub fate: TaskFate,
    /// The reason for the predicted `fate`; empty if no explanation is needed.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub why: String,
    /// The image of the replacement task. Set only if the service's spec has a different image or different settings
    /// than this task.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub returns_with: Option<String>,
    /// True if the service is healthy and has no other task on a node that stays available, so the service goes down.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_last: bool,
    /// True if the service was crash-looping before the drain, or the task is a retry after a failure. The step does
    /// not wait for a replacement.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_failing: bool,
    /// The task's position in a database, such as `db node n1, primary`; empty for other tasks.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub member: String,
    /// Whether the task's db node has another running instance; `None` unless this is a database task that stops.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other_instances: Option<OtherInstances>,
    /// The bind mounts and local volumes that the task writes to. Their data stays on the node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub leaves: Vec<String>,
}

/// Returns the prefix `up to ` if the number of stopping tasks is only an upper bound. A crash-looping service may have
/// no running task at the moment of the drain.
pub(crate) fn at_most(tasks: &[TaskForecast]) -> &'static str {
    if tasks.iter().any(|task| task.was_failing && task.fate.stops()) { "up to " } else { "" }
}

impl TaskForecast {
    /// Describes the task's position in a database, and whether its db node runs elsewhere, such as
    /// `db node n2, runs nowhere else`.
    pub fn place(&self) -> String {
        let warning = self.other_instances.and_then(OtherInstances::warning);
        [self.member.as_str()].into_iter().chain(warning).collect::<Vec<_>>().join(", ")
    }

    /// True if the step waits until this task, or its replacement, runs on its new node.
    pub(crate) fn has_to_move(&self) -> bool {
        matches!(self.fate, TaskFate::Moves | TaskFate::MayStrand | TaskFate::Starts) && !self.was_failing
    }
}

/// One displayed line of a forecast, which groups the tasks that have the same outcome for the same reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ForecastLine {
    /// The outcome in a word or two, such as `stranded`.
    pub fate: &'static str,
    /// True if the operator must act on this outcome, or at least know about it in advance.
    pub is_bad: bool,
    /// The names of the services, each with the number of its tasks if there are several.
    pub tasks: String,
    pub why: String,
}

impl TaskForecast {
    /// Returns the outcome for display, and whether the outcome is bad.
    fn label(&self) -> (&'static str, bool) {
        match self.fate {
            TaskFate::Lost => ("lost", true),
            TaskFate::MayBeLost => ("may be lost", true),
            TaskFate::Stranded => ("stranded", true),
            TaskFate::MayStrand => ("may be stranded", true),
            TaskFate::Moves if self.returns_with.is_some() => ("gets new spec", true),
            TaskFate::Moves if self.was_failing => ("already failing", false),
            TaskFate::Moves if self.is_last => ("briefly down", true),
            TaskFate::Moves => ("moves", false),
            TaskFate::Ends => ("ends", false),
            TaskFate::Stays => ("stays", false),
            TaskFate::Starts => ("starts here", false),
            TaskFate::MayStart => ("may start here", false),
        }
    }

    /// Explains the outcome, and mentions if the replacement task runs a different spec.
    fn reason(&self) -> String {
        let changed = self.returns_with.as_ref().map(|image| {
            let digest = digest_of(image).map_or_default(|digest| format!("@{}", &digest.short()[..4]));
            format!("its replacement runs the service's current spec, {}{digest}", short(image))
        });
        let parts = [Some(self.why.clone()).filter(|why| !why.is_empty()), changed];
        clean(&parts.into_iter().flatten().collect::<Vec<_>>().join("; "))
    }
}

/// Returns the bad outcomes of a drain, by service, for use in the plan's id.
///
/// Tasks that only move, and tasks of a crash-looping service, are left out. Such tasks start and stop all the time,
/// and must not make the plan stale.
pub(crate) fn risks(tasks: &[TaskForecast]) -> BTreeSet<(&str, TaskFate, Option<&str>, bool)> {
    let risk = |task| {
        let TaskForecast { service_id, fate, returns_with, is_last, .. }: &TaskForecast = task;
        (service_id.as_str(), *fate, returns_with.as_deref(), *is_last)
    };
    let risky = || tasks.iter().filter(|task| !task.was_failing && (task.label().1 || task.returns_with.is_some()));
    // A db node that loses its last instance is a risk of its own.
    let db_nodes = risky().filter_map(|task| {
        Some((task.service_id.as_str(), task.fate, Some(task.other_instances?.warning()?), task.is_last))
    });
    risky().map(risk).chain(db_nodes).collect()
}

impl Step {
    /// Describes what will happen to the tasks on the step's node, most urgent first; empty if the step has no
    /// forecast.
    pub fn forecast_lines(&self) -> Vec<ForecastLine> {
        let mut groups: Vec<(&TaskForecast, Vec<(String, usize)>)> = Vec::new();
        let mut tasks: Vec<&TaskForecast> = self.forecast().iter().collect();
        tasks.sort_by(|one, other| {
            let key = |task: &TaskForecast| (task.fate, !task.label().1, task.returns_with.is_none(), task.reason());
            key(one).cmp(&key(other)).then_with(|| one.service.cmp(&other.service))
        });
        for task in tasks {
            let member = if task.member.is_empty() { String::new() } else { format!(" ({})", task.place()) };
            let name = clean(&format!("{}{member}", task.service));
            let same = |known: &TaskForecast| known.label() == task.label() && known.reason() == task.reason();
            match groups.last_mut().filter(|(known, _)| same(known)) {
                Some((_, names)) => match names.last_mut().filter(|(known, _)| *known == name) {
                    Some((_, count)) => *count += 1,
                    None => names.push((name, 1)),
                },
                None => groups.push((task, vec![(name, 1)])),
            }
        }
        let line = |(task, names): (&TaskForecast, Vec<(String, usize)>)| {
            let (fate, is_bad) = task.label();
            let named = names.into_iter().map(|(name, count)| match count {
                1 => name,
                _ => format!("{name} ({count} tasks)"),
            });
            let tasks = join_names(&named.collect::<Vec<_>>(), NAMED);
            ForecastLine { fate, is_bad, tasks, why: task.reason() }
        };
        groups.into_iter().map(line).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unit(tasks: &[(&str, TaskFate, &str, bool)]) -> Step {
        let task = |(service, fate, why, is_last): &(&str, TaskFate, &str, bool)| {
            serde_json::json!({"task": "t", "service": service, "service_id": service, "group": "stack/s", "slot": 1,
                "fate": fate, "why": why, "is_last": is_last})
        };
        serde_json::from_value(serde_json::json!({"object": "node", "service": "n", "service_id": "n", "member": "n",
            "node": "", "action": "new", "from": {"image": "", "digest": null}, "to": {"image": "", "digest": null},
            "edits": [{"path": "/Availability", "before": "active", "after": "drain"}],
            "reasons": [], "rest": "", "tasks": tasks.iter().map(task).collect::<Vec<_>>()}))
        .unwrap()
    }

    #[test]
    fn the_worst_comes_first_and_equal_fates_share_a_line() {
        use TaskFate::{Ends, Lost, Moves, Stranded};
        let unit = unit(&[
            ("web", Moves, "", false),
            ("web", Moves, "", false),
            ("agent", Ends, "", false),
            ("db", Moves, "", true),
            ("pg", Stranded, "no room", false),
            ("api", Moves, "", false),
            ("cron", Lost, "", false),
        ]);
        let lines = unit.forecast_lines();
        let lines: Vec<_> = lines.iter().map(|line| (line.fate, line.tasks.as_str(), line.why.as_str())).collect();
        let wanted = [
            ("lost", "cron", ""),
            ("stranded", "pg", "no room"),
            ("briefly down", "db", ""),
            ("moves", "api, web (2 tasks)", ""),
            ("ends", "agent", ""),
        ];
        assert_eq!(lines, wanted);
        assert_eq!(risks(unit.forecast()).len(), 3);
        // The tasks of a crash loop come and go, and must not make the plan stale each time.
        let mut tasks = unit.forecast().to_vec();
        tasks[6].was_failing = true;
        assert_eq!(risks(&tasks).len(), 2);
    }
}
