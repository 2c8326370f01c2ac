//! The predicted fate of each task on a node that is drained, as a plan stores it and as an operator reads it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::plan::Step;
use crate::reference::{digest_of, short};
use crate::swarm::{GroupKey, ServiceId};
use crate::text::{clean, join_names};

/// The most services that a line names.
const NAMED: usize = 8;

/// The fate of a task when its node is drained or labelled; the order of the variants is by urgency, the most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TaskFate {
    /// A stop after which the engine never replaces the task.
    Lost,
    /// A stop after which the engine may not replace the task: its restarts may be used up.
    MayBeLost,
    /// A stop, and a successor that no other node accepts.
    Stranded,
    /// A successor that another node accepts, unless the successors of other tasks take its place first.
    MayStrand,
    /// A successor on another node.
    Moves,
    /// The end of a task of a global service: it has no successor until the node is active again.
    Ends,
    /// A task of a job, which runs on to its end.
    Stays,
    /// A pending or global task that the node accepts with its new labels; since format version 5.
    Starts,
    /// The same, unless other tasks take its place first. Nobody waits for it.
    MayStart,
}

impl TaskFate {
    pub(crate) fn stops(self) -> bool {
        !matches!(self, Self::Stays | Self::Starts | Self::MayStart)
    }
}

/// What runs of a db node when an instance of it stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OtherInstances {
    /// Another instance runs on a node that stays.
    Running,
    /// No other instance runs on a node that stays: the db node is down.
    None,
    /// Another instance may run: its node does not respond, or its tasks are not read yet.
    Unknown,
}

impl OtherInstances {
    /// Returns what an operator has to know of the db node, in a clause; `None` if it runs on.
    pub(crate) fn warning(self) -> Option<&'static str> {
        match self {
            Self::Running => None,
            Self::None => Some("runs nowhere else"),
            Self::Unknown => Some("not known to run elsewhere"),
        }
    }
}

/// A task on a node that is drained, with its predicted fate; since format version 2.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TaskForecast {
    /// The engine's id of the task; empty for one that is to start.
    pub task: String,
    /// The name of its service.
    pub service: String,
    pub service_id: ServiceId,
    pub group: GroupKey,
    /// The number of its replica; absent for a global service.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slot: Option<u64>,
    /// The predicted fate.
    pub fate: TaskFate,
    /// The reason for the fate; empty where the fate says it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub why: String,
    /// The image of its successor, if the service's spec has another image or other settings than the task.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub returns_with: Option<String>,
    /// Set if no other task of a healthy service runs on a node that stays.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_last: bool,
    /// Set if its service failed again and again before the drain, or it is the next try after a failure: nobody waits for its successor.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_failing: bool,
    /// The place in a database: `db node n1, primary`; empty for other tasks.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub member: String,
    /// What else runs of its db node; absent for other tasks, and for those that do not stop.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other_instances: Option<OtherInstances>,
    /// The binds and local volumes that the task writes to: they stay on the node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub leaves: Vec<String>,
}

/// Returns the words before the number of tasks that stop: of a service that keeps failing, nobody knows whether a task runs at
/// that moment.
pub(crate) fn at_most(tasks: &[TaskForecast]) -> &'static str {
    if tasks.iter().any(|task| task.was_failing && task.fate.stops()) { "up to " } else { "" }
}

impl TaskForecast {
    /// Returns the place in a database, and whether the db node runs elsewhere: `db node n2, runs nowhere else`.
    pub fn place(&self) -> String {
        let warning = self.other_instances.and_then(OtherInstances::warning);
        [self.member.as_str()].into_iter().chain(warning).collect::<Vec<_>>().join(", ")
    }

    /// Returns whether the task, or its successor, has to run in its new place before the step is done.
    pub fn has_to_move(&self) -> bool {
        matches!(self.fate, TaskFate::Moves | TaskFate::MayStrand | TaskFate::Starts) && !self.was_failing
    }
}

/// Tasks with the same fate for the same reason, in words.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ForecastLine {
    /// The fate, in a word or two.
    pub fate: &'static str,
    /// Set if somebody has to act on it, or at least to know it before.
    pub is_bad: bool,
    /// The names of the services, each with the number of its tasks if there are several.
    pub tasks: String,
    /// The reason; may be empty.
    pub why: String,
}

impl TaskForecast {
    /// Returns the fate in words, and whether it is a bad one.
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

    /// Returns the reason for the fate, and what else differs afterwards.
    fn reason(&self) -> String {
        let changed = self.returns_with.as_ref().map(|image| {
            let digest = digest_of(image).map(|digest| format!("@{}", &digest.short()[..4])).unwrap_or_default();
            format!("its replacement runs the service's current spec, {}{digest}", short(image))
        });
        let parts = [Some(self.why.clone()).filter(|why| !why.is_empty()), changed];
        clean(&parts.into_iter().flatten().collect::<Vec<_>>().join("; "))
    }
}

/// Returns what an operator has to know before a drain, by service: it is part of the plan's identity. Tasks that
/// only move come and go, and make no plan stale; nor do those of a service that fails again and again.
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
    /// Describes the fates of the tasks on a node that is drained, the most urgent first; empty for all other steps.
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
