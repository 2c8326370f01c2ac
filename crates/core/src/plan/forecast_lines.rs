//! The predicted fates of tasks in words: what an operator reads before a drain.

use std::collections::BTreeSet;

use super::{TaskFate, TaskForecast, Unit};
use crate::image::{digest_of, short};
use crate::sanitize::clean;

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

/// The most services that a line names.
const NAMED: usize = 8;

impl TaskForecast {
    /// Returns the fate in words, and whether it is a bad one.
    fn label(&self) -> (&'static str, bool) {
        match self.fate {
            TaskFate::Lost => ("lost", true),
            TaskFate::MayBeLost => ("may be lost", true),
            TaskFate::Stranded => ("stranded", true),
            TaskFate::MayStrand => ("may be stranded", true),
            TaskFate::Moves if self.returns_with.is_some() => ("returns changed", true),
            TaskFate::Moves if self.was_failing => ("keeps failing", false),
            TaskFate::Moves if self.is_last => ("down meanwhile", true),
            TaskFate::Moves => ("moves", false),
            TaskFate::Ends => ("ends", false),
            TaskFate::Stays => ("stays", false),
        }
    }

    /// Returns the reason for the fate, and what else differs afterwards.
    fn reason(&self) -> String {
        let changed = self.returns_with.as_ref().map(|image| {
            let digest = digest_of(image).map(|digest| format!("@{}", &digest.short()[..4])).unwrap_or_default();
            format!("its successor runs the service's present spec, {}{digest}", short(image))
        });
        let parts = [Some(self.why.clone()).filter(|why| !why.is_empty()), changed];
        clean(&parts.into_iter().flatten().collect::<Vec<_>>().join("; "))
    }
}

impl Unit {
    /// Describes the fates of the tasks on a node that is drained, the most urgent first; empty for all other units.
    pub fn forecast_lines(&self) -> Vec<ForecastLine> {
        let mut groups: Vec<(&TaskForecast, Vec<(String, usize)>)> = Vec::new();
        let mut tasks: Vec<&TaskForecast> = self.tasks.iter().collect();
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
            let more = names.len().saturating_sub(NAMED);
            let named = names.iter().take(NAMED).map(|(name, count)| match count {
                1 => name.clone(),
                _ => format!("{name} ({count} tasks)"),
            });
            let more = if more == 0 { String::new() } else { format!(" and {more} more") };
            let tasks = format!("{}{more}", named.collect::<Vec<_>>().join(", "));
            ForecastLine { fate, is_bad, tasks, why: task.reason() }
        };
        groups.into_iter().map(line).collect()
    }

    /// Returns what an operator has to know before a drain, by service: it is part of the plan's identity. Tasks that
    /// only move come and go, and make no plan stale; nor do those of a service that fails again and again.
    pub(super) fn risks(&self) -> BTreeSet<(&str, TaskFate, Option<&str>, bool)> {
        let is_risk = |task: &&TaskForecast| !task.was_failing && (task.label().1 || task.returns_with.is_some());
        let risk = |task| {
            let TaskForecast { service_id, fate, returns_with, is_last, .. }: &TaskForecast = task;
            (service_id.as_str(), *fate, returns_with.as_deref(), *is_last)
        };
        let risky = || self.tasks.iter().filter(is_risk);
        // A db node that loses its last instance is a risk of its own.
        let db_nodes = risky().filter_map(|task| {
            Some((task.service_id.as_str(), task.fate, Some(task.other_instances?.warning()?), task.is_last))
        });
        risky().map(risk).chain(db_nodes).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unit(tasks: &[(&str, TaskFate, &str, bool)]) -> Unit {
        let task = |(service, fate, why, is_last): &(&str, TaskFate, &str, bool)| {
            serde_json::json!({"task": "t", "service": service, "service_id": service, "group": "stack/s", "slot": 1,
                "fate": fate, "why": why, "is_last": is_last})
        };
        serde_json::from_value(serde_json::json!({"object": "node", "service": "n", "service_id": "n", "member": "n",
            "node": "", "action": "new", "from": {"image": "", "digest": null}, "to": {"image": "", "digest": null},
            "reasons": [], "rest": "", "tasks": tasks.iter().map(task).collect::<Vec<_>>()}))
        .unwrap()
    }

    #[test]
    fn the_worst_comes_first_and_equal_fates_share_a_line() {
        use TaskFate::{Ends, Lost, Moves, Stranded};
        let mut unit = unit(&[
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
            ("down meanwhile", "db", ""),
            ("moves", "api, web (2 tasks)", ""),
            ("ends", "agent", ""),
        ];
        assert_eq!(lines, wanted);
        assert_eq!(unit.risks().len(), 3);
        // The tasks of a crash loop come and go, and must not make the plan stale each time.
        unit.tasks[6].was_failing = true;
        assert_eq!(unit.risks().len(), 2);
    }
}
