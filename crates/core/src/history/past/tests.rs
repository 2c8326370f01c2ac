//! Tests the order of deploys. The `story` helper is shared with the tests of the rules that build on that order.

use super::*;
use crate::history::targets::candidates::tests::{HistorySample, at, pinned};
use crate::plan::{PlanKind, StepState};
use crate::reference::without_digest;
use crate::sample;
use crate::swarm::{TaskState, UpdateState, UpdateStatus};
use crate::world::{Observation, ServiceEvent, ServiceEventKind};

pub fn tag(image: &str) -> &str {
    without_digest(image).trim_start_matches("r/web:")
}

/// Simulates deploys five hours apart from a description such as `1 ran, tool 2 paused, pin 3`.
///
/// The author is `tool`, `pin`, `rollback` or `undone` (a change that was rolled back), and `restart` overwrites the
/// previous spec. `ran` and `crashed` leave a task. `paused`, `completed` and `updating` set the rollout's final state
/// in Docker's events.
pub(crate) fn story(told: &str) -> HistorySample {
    let mut sample = HistorySample::of(&pinned(told.split([' ', ',']).next().unwrap()));
    sample.service.created = Some(at(100));
    sample.service.updated = Some(at(100));
    sample.seen();
    let (mut tasks, mut events) = (Vec::new(), Vec::new());
    for (deploy, hours) in told.split(", ").zip((0..=100).rev().step_by(5)) {
        let words: Vec<&str> = deploy.split(' ').collect();
        let image = words.iter().find(|word| word.parse::<u8>().is_ok()).map_or_default(|tag| pinned(tag));
        let before = sample.service.editable_fields.clone();
        sample.kind = if words[0] == "rollback" { PlanKind::Rollback } else { PlanKind::Pin };
        match words[0] {
            "tool" => sample.service.editable_fields.image.clone_from(&image),
            "pin" | "rollback" => sample.change(hours, &image, StepState::Done, None),
            "undone" => sample.change(hours, &image, StepState::RolledBack, None),
            _ => {}
        }
        if hours < 100 {
            let started = Some(at(hours));
            sample.service.previous = Some(before.clone());
            sample.service.updated = started;
            sample.service.update = Some(UpdateStatus {
                state: UpdateState::Completed,
                message: String::new(),
                started,
                completed: started,
            });
        }
        match *words.last().unwrap() {
            "ran" => tasks
                .push(Task { exit_code: Some(0), ..sample.task(&image, "a", TaskState::Shutdown, hours, hours - 5) }),
            "crashed" => {
                tasks.push(Task { exit_code: Some(1), ..sample.task(&image, "a", TaskState::Failed, hours, hours) });
            }
            state @ ("paused" | "completed" | "updating") => {
                let mut kinds = vec![
                    ServiceEventKind::Image { from: before.image, to: image },
                    ServiceEventKind::Rollout(UpdateState::Updating),
                ];
                kinds.extend((state != "updating").then(|| ServiceEventKind::Rollout(state.into())));
                let service = &sample.service;
                events.extend(kinds.into_iter().map(|kind| ServiceEvent {
                    service: service.id.clone(),
                    name: service.name.clone(),
                    at: at(hours),
                    kind,
                }));
            }
            _ => {}
        }
    }
    sample.seen();
    sample.tasks(tasks);
    sample.world.apply(Observation::ServiceEvents(events), sample::NOW);
    sample
}

#[test]
fn each_deploy_stands_once_whatever_knows_of_it() {
    // Deploys are listed oldest first. `?` marks a deploy that left no trace, `#` a deploy by pinnace, and `!` a
    // rollback.
    for (told, expected) in [
        ("1", "1"),
        ("1 ran, tool 2", "1? 2"),
        ("1 ran, tool 2 completed", "1? 2"),
        ("1 ran, pin 2 completed", "1? 2#"),
        ("1 ran, pin 2 ran, restart", "1? 2#"),
        ("1, tool 2 paused, tool 3", "1? 2 3"),
        ("1 ran, tool 2, tool 3, tool 4", "1? 3? 4"),
        ("1 ran, tool 2 ran, tool 1 ran, tool 3", "1? 2? 1? 3"),
        ("1, tool 2 completed, rollback 1", "1? 2 1#!"),
        ("1, undone 2, pin 3", "1? 2# 1?#! 3#"),
        ("1, pin 2, tool 1, tool 2", "1? 2# 1? 2"),
        ("1, pin 2, tool 3, restart", "1? 2# 3?"),
    ] {
        let sample = story(told);
        let mut found = Vec::new();
        for deploy in Past::of(&sample.world, &sample.service).deploys.iter().rev() {
            let marks = [(deploy.or_earlier, "?"), (deploy.change.is_some(), "#"), (deploy.rollback.is_some(), "!")];
            let marks: String = marks.into_iter().filter(|(is_set, _)| *is_set).map(|(_, mark)| mark).collect();
            found.push(format!("{}{marks}", tag(deploy.image)));
        }
        assert_eq!(found.join(" "), expected, "{told}");
    }
}
