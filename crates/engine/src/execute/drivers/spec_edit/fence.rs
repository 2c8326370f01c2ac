//! Resolves a POST whose result is unknown, whether this process or a previous owner sent it.
//!
//! A *fence* posts the spec exactly as it was read, until the version index has advanced past the index of the
//! unconfirmed POST. That POST can then never take effect. Like any write, a fence overwrites Docker's previous spec.
//! It normally restarts no task, but some cases need care:
//!
//! - A paused rollout would resume, so the service is not fenced.
//! - A running rollout is waited for, unless it is held at a canary, where no task moves.
//! - A job would run again, so it is not fenced.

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
use crate::execute::edited_object::VersionedSpec;
use crate::execute::lease::LeaseLost;
use crate::execute::run::{ChangeRun, Turn};

/// How many times to try advancing the version index before giving up.
const TRIES: u32 = 100;

/// Ensures that an unconfirmed POST, made for the version index `index`, can no longer take effect. If necessary, the
/// spec is written unchanged to advance the index. Returns true if the POST has already been applied.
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
            // The deploy that takes over reads the service again, and treats the step as unverified.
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
    // The object is gone, which for a removal means that the write took effect.
    Ok(kind.removal().is_some() && turn.direction == Direction::Forward)
}

/// Returns the state of a step whose POST is not reflected in the spec, or `None` if the spec has the target values.
///
/// If the spec has the original values, there are two explanations. The POST never took effect and no longer can, so
/// the step is untouched. Or the update failed and Docker rolled it back. The update status shows the second case,
/// because any other POST would have cleared the status.
fn state_without_it(revision: &impl VersionedSpec, turn: Turn<'_>) -> Option<StepState> {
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

/// True if writing the spec unchanged (a fence) would destroy the last copy of the revision that the step restores.
/// That is the case if the revision is in Docker's previous spec, which any write overwrites, and no running task has
/// it.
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

/// Returns why an unchanged write to the service would be harmful, or `None` if it is safe. Fencing a node is always
/// safe.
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
