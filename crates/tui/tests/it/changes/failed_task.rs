//! Tests of the log of a task that failed during a change. The console keeps the log after Docker deletes the task.

use pinnace_core::swarm::{Task, TaskState};
use pinnace_core::world::Observation;
use pinnace_tui::app::State;
use pinnace_tui::model::clusters::ClusterId;
use pinnace_tui::msg::{Effect, Msg};

use crate::fixture::{One, log_line, press};
use crate::pictures::screens::lines_of;
use crate::scenario::{self, send};

/// Reports one failed task for the service of the failed step. Returns the tasks whose logs the console then requests.
fn fails(state: &mut State, id: &str) -> Vec<String> {
    let planned = state.model.clusters[ClusterId::FIRST].local_changes[0].plan.steps[1].clone();
    let failed = One::new(&planned.name, &planned.image().unwrap().to.image, 1)
        .task("mgr-2", TaskState::Failed, 0, "exit 3")
        .tasks;
    let at = Some(state.model.now);
    let task = Task {
        id: id.to_owned(),
        service: planned.image().unwrap().service.clone(),
        exit_code: Some(3),
        created: at,
        since: at,
        ..failed[0].clone()
    };
    let seen = vec![Observation::Tasks { service: task.service.clone(), tasks: vec![task] }];
    requested(&send(state, Msg::Observed { cluster: ClusterId::FIRST, seen }))
}

fn requested(effects: &[Effect]) -> Vec<String> {
    let tasks = effects.iter().filter_map(|effect| match effect {
        Effect::ReadTaskLog { task, .. } => Some(task.clone()),
        _ => None,
    });
    tasks.collect()
}

#[test]
fn a_change_that_is_opened_again_still_has_the_last_lines() {
    let mut state = scenario::asking(120, 40);
    assert_eq!(fails(&mut state, "first"), ["first"]);
    let lines = Ok(vec![log_line(None, "", "fatal: no such volume")]);
    send(&mut state, Msg::TaskLog { task: "first".into(), lines });
    let text = |state: &State| lines_of(state).join("\n");
    assert!(text(&state).contains("fatal: no such volume"), "{}", text(&state));
    press(&mut state, "esc");
    assert_eq!(fails(&mut state, "later"), [""; 0]);
    assert_eq!(requested(&press(&mut state, "h")), [""; 0]);
    assert!(text(&state).contains("fatal: no such volume"), "{}", text(&state));
}

#[test]
fn a_task_that_the_swarm_no_longer_has_is_named_with_its_error() {
    let mut state = scenario::asking(120, 40);
    fails(&mut state, "later");
    let lines = Err("the swarm no longer has this task".to_owned());
    send(&mut state, Msg::TaskLog { task: "later".into(), lines });
    let text = lines_of(&state).join("\n");
    assert!(text.contains("slot 1 on mgr-2: exit 3"), "{text}");
    assert!(text.contains("cannot read the task's log: the swarm no longer has this task"), "{text}");
    assert!(!text.contains("failed first"), "{text}");
}
