//! The settling of a POST whose result is not known, ours or that of a previous owner.
//!
//! The fence posts the spec exactly as it was read, at the index that was read, until the index has moved past that of the POST,
//! which can then never be carried out. This restarts no task, except during a rollout: a paused one would resume, so it is left
//! as it is, and a running one is waited for, unless it is held: then no task moves. A job would run again, so it is left as it is too. Like any write,
//! the fence overwrites the previous spec.

use std::time::Duration;

use pinnace_core::plan::{Direction, EditedObject, StepState};
use pinnace_core::rollout::EditedFieldsState;
use pinnace_core::swarm::{PartsHash, Task, TaskState, UpdateState};
use pinnace_core::text::command::Command;
use pinnace_core::text::command::Flag;
use pinnace_core::timeline::Timeline;

use super::{SpecEditor, read};
use crate::docker::Docker;
use crate::execute::edited_object::RETRY;
use crate::execute::edited_object::Revision;
use crate::execute::lease::LeaseLost;
use crate::execute::run::{ChangeRun, Turn};

/// The maximum number of fencing writes.
const TRIES: u32 = 100;

/// Fences the POST that was announced for version `index`, and returns whether it was carried out.
pub(super) async fn fence<K: SpecEditor>(
    kind: &K,
    run: &mut ChangeRun,
    turn: Turn<'_>,
    index: u64,
) -> Result<bool, LeaseLost> {
    let mut tries = 0;
    while let Some(revision) = read(kind, run, &mut tries).await? {
        if revision.index() > index {
            let Some(state) = state_without_it(&revision, turn) else { return Ok(true) };
            run.mark(turn.at, state, None).await?;
            return Ok(false);
        }
        if let Some(why) = not_to_be_fenced(&run.cluster.docker, revision.object()).await {
            // The deploy that takes over reads the service again, and treats the step as unproven.
            if run.options.is_rerun && run.obeyed.contains(&pinnace_core::change::OperatorCommand::KeepAsIs) {
                return Ok(true);
            }
            let flag = if turn.direction == Direction::Back { Flag::RollBack } else { Flag::Continue };
            let finish = Command::Resume(run.record.plan.change_name(), vec![flag]);
            let name = &turn.step.name;
            return Err(LeaseLost::Stuck(format!("{name} {why}; use {finish} to end the interrupted update")));
        }
        if !run.is_acknowledged && drops_last_copy(run, turn).await {
            let (name, change) = (&turn.step.name, run.record.plan.change_name());
            return Err(LeaseLost::Stuck(format!(
                "cancelling the update of {name} would drop Docker's last copy of the working revision: \
                 restore that revision with {}, or discard it with `--ack`",
                Command::Resume(change.clone(), vec![Flag::Continue])
            )));
        }
        if tries > TRIES {
            return Err(LeaseLost::Stuck(
                "Docker did not confirm any write, so an earlier update may still take effect".into(),
            ));
        }
        tries += 1;
        let is_held = matches!(revision.object(), EditedObject::Service(service) if service.is_held());
        let moves = rollout(revision.object()) == Some(&UpdateState::Updating) && !is_held;
        if !moves || tries > TRIES / 2 {
            run.keeper.fresh().await?;
            let _ = revision.post_as_read(&run.cluster.docker).await;
        }
        tokio::time::sleep(if tries > 1 || moves { RETRY } else { Duration::ZERO }).await;
    }
    // A removal that was carried out left no node to read.
    Ok(kind.removal().is_some() && turn.direction == Direction::Forward)
}

/// Returns the state of a step whose POST is not in the spec; `None` if it is.
///
/// Either the POST was never carried out and cannot be any more, so the step is as before. Or it was carried out, the update
/// failed, and the engine rolled back: the update status shows this, as any other post would have cleared it.
fn state_without_it(revision: &impl Revision, turn: Turn<'_>) -> Option<StepState> {
    let engine_went_back = revision.object().engine_went_back();
    match revision.fields(turn) {
        EditedFieldsState::Target => None,
        EditedFieldsState::Diverged => Some(StepState::Superseded),
        EditedFieldsState::Origin if turn.direction == Direction::Forward && !engine_went_back => {
            Some(StepState::Untouched)
        }
        EditedFieldsState::Origin => Some(StepState::Failed),
    }
}

/// Returns whether a fence would overwrite the previous spec while no running task has the revision that a step restores from it.
async fn drops_last_copy(run: &ChangeRun, turn: Turn<'_>) -> bool {
    let Some(step) = turn.step.image() else { return false };
    let Some(copy) = step.parts.as_ref().and_then(|parts| parts.needed(turn.direction)) else { return false };
    let docker = &run.cluster.docker;
    let (now, tasks) = tokio::join!(docker.get_for_update(&step.service), docker.tasks_of(&step.service));
    let keeps_it = |task: &Task| {
        task.state == TaskState::Running
            && task.parts.as_ref().is_some_and(|all| PartsHash::of(&all.parts) == copy.template)
    };
    now.map_or(true, |now| now.previous_has(copy))
        && !(copy.outer.is_none() && tasks.is_ok_and(|tasks| tasks.iter().any(keeps_it)))
}

fn rollout(object: EditedObject<'_>) -> Option<&UpdateState> {
    let EditedObject::Service(service) = object else { return None };
    service.update.as_ref().map(|update| &update.state)
}

/// Returns the reason why an object must not be fenced; `None` if it may be, as a node always may.
async fn not_to_be_fenced(docker: &Docker, object: EditedObject<'_>) -> Option<&'static str> {
    let EditedObject::Service(service) = object else { return None };
    if service.mode.is_job() {
        return Some("is a job, and any update would run it again");
    }
    if !service.is_rollout_paused() {
        return None;
    }
    let tasks = docker.tasks_of(&service.id).await;
    let is_over = tasks.is_ok_and(|tasks| Timeline::of_tasks(service, &tasks).is_paused_by_its_end());
    (!is_over).then_some("has a paused rollout, and any update would resume it")
}
