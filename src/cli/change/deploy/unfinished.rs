//! Handles an unfinished change of the stack that is about to be deployed. The deploy waits for that change, finishes
//! it, or replaces it.
//!
//! [`in_turn`] does the waiting, and [`NextDeploy::end_unfinished`] decides what happens to the change.

use std::collections::BTreeSet;
use std::time::Duration;

use pinnace_core::admission::Request;
use pinnace_core::change::{ExecutionPolicy, OnFailure, OperatorCommand, Progress, Question};
use pinnace_core::image::registry::FactQuery;
use pinnace_core::journal::ChangeTicket;
use pinnace_core::plan::{EndedHold, ObjectStep, Plan, Proposal, ServiceFate, Step, StepState, Target};
use pinnace_core::swarm::GroupKey;
use pinnace_core::text::command::Command;
use pinnace_core::world::World;
use pinnace_engine::execute::{ChangeChannels, ExecuteOptions, ExecutionStart, RunOutcome, execute};
use tokio::sync::mpsc::unbounded_channel;

use crate::cli::args::ProposalArgs;
use crate::cli::change::apply::{self, Rerun};
use crate::cli::change::progress_text::awaiting;
use crate::cli::connect::cluster_guard::admit_change;
use crate::cli::connect::session::Session;
use crate::cli::failure::{Exit, Failure};

/// What a deploy saw while it waited for the earlier changes of its group.
pub(in crate::cli::change) struct DeployWait {
    /// The number of the group's newest change when the deploy began to wait. A different number afterwards means that
    /// another change started first.
    behind: Option<u64>,
    /// The last known progress of the change that the deploy waited for. `None` if no change was unfinished.
    rested: Option<ChangeTicket>,
}

impl DeployWait {
    /// Returns the ticket of the change that the deploy waited for, if any. Fails if another change has begun since.
    pub fn take(self, world: &World, group: &GroupKey) -> Result<Option<ChangeTicket>, Failure> {
        match newest(world, group) {
            Some(ticket) if Some(ticket.seq) != self.behind => {
                Err(not_started(ticket, "started first", "deploy again if yours is the newer version".to_owned()))
            }
            _ => Ok(self.rested),
        }
    }
}

fn newest<'a>(world: &'a World, group: &GroupKey) -> Option<&'a ChangeTicket> {
    world.history(group).newest().map(|entry| &entry.ticket)
}

/// Calls `attempt` once no change of the group is running. If two deploys start at the same time, the second one waits
/// for the first and tries again.
pub(super) async fn in_turn<F>(
    session: &Session,
    mut world: World,
    group: &GroupKey,
    is_dry_run: bool,
    attempt: impl Fn(Option<DeployWait>) -> F,
) -> Result<Exit, Failure>
where
    F: Future<Output = Result<Exit, Failure>>,
{
    if is_dry_run {
        return attempt(None).await;
    }
    let mut may_wait_again = world.history(group).unfinished().is_none();
    loop {
        let behind = newest(&world, group).map(|ticket| ticket.seq);
        let rested = wait_until_idle(session, &world, group).await?;
        let refusal = match attempt(Some(DeployWait { behind, rested })).await {
            Err(refusal) if refusal.exit == Exit::Choice && std::mem::take(&mut may_wait_again) => refusal,
            ended => return ended,
        };
        world = session.world().await?;
        let Some(other) = newest(&world, group).filter(|ticket| Some(ticket.seq) != behind) else {
            return Err(refusal);
        };
        session.out.remark(&format!(
            "change {} by {} started first; this deploy will run after it",
            other.name(),
            other.labels.by
        ));
    }
}

/// Waits until the group's unfinished change ends, asks for a decision, or loses its owner. Returns the change's latest
/// ticket, or `None` if no change was unfinished.
pub(in crate::cli::change) async fn wait_until_idle(
    session: &Session,
    world: &World,
    group: &GroupKey,
) -> Result<Option<ChangeTicket>, Failure> {
    let Some(mut ticket) = world.history(group).unfinished().map(|entry| entry.ticket.clone()) else { return Ok(None) };
    let what = format!("change {} by {}", ticket.name(), ticket.labels.by);
    let now = session.cluster.docker.clock().boottime();
    let left = session.deadline.map_or(Duration::MAX, |deadline| deadline.saturating_sub(now));
    match tokio::time::timeout(left, awaiting(session, &what, session.cluster.journal.await_rest(&mut ticket))).await {
        Ok(rested) => Ok(rested.map(|()| Some(ticket))?),
        Err(_) => Err(not_started(&ticket, "did not finish within the timeout", "deploy again".to_owned())),
    }
}

/// True if the stack has an unfinished deploy that a new deploy can deal with on its own, by waiting for it or taking
/// it over. False if the operator has to decide.
pub(super) async fn can_take_over_unfinished(
    session: &Session,
    world: &mut World,
    group: &GroupKey,
) -> Result<bool, Failure> {
    let Some(ticket) = world.history(group).unfinished().map(|entry| entry.ticket.clone()) else { return Ok(false) };
    let plan = plan_of(session, world, group, &ticket).await?.filter(Plan::deploys_file);
    Ok(plan.is_some_and(|plan| !needs_decision(&ticket, &plan, &Progress::of_ticket(&ticket, plan.steps.len()))))
}

/// Reads the plan of the group's unfinished change from the journal. Returns `None` if the change has no record.
pub(in crate::cli::change) async fn plan_of(
    session: &Session,
    world: &mut World,
    group: &GroupKey,
    ticket: &ChangeTicket,
) -> Result<Option<Plan>, Failure> {
    session.cluster.read(world, [FactQuery::Record(ticket.change.clone())]).await?;
    Ok(world.history(group).unfinished().and_then(|entry| entry.record.as_ref()).map(|record| record.plan.clone()))
}

fn not_started(ticket: &ChangeTicket, why: &str, hint: String) -> Failure {
    Failure::new(Exit::Choice, format!("change {} by {} {why}", ticket.name(), ticket.labels.by), hint)
        .not_started()
        .into()
}

/// How a deploy dealt with an earlier, unfinished change of its stack.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Earlier {
    /// Nothing was done, because there was no unfinished change or the new plan handles that change.
    None,
    /// The earlier change was an unfinished attempt at the same deploy. That change was resumed, and ended with this
    /// exit code.
    Finished(Exit),
    /// The earlier change was closed, and its services were left as they were.
    Closed,
}

pub(super) struct NextDeploy<'a> {
    pub session: &'a Session,
    pub proposal: &'a Proposal,
    pub left_out: &'a BTreeSet<String>,
    pub how: &'a ProposalArgs,
    /// The ticket of the change that the deploy waited for, as returned by [`DeployWait::take`].
    pub rested: Option<ChangeTicket>,
}

impl NextDeploy<'_> {
    pub async fn end_unfinished(&self, world: &mut World, group: &GroupKey) -> Result<Earlier, Failure> {
        let Self { session, proposal, how, .. } = *self;
        let Some(ticket) = world.history(group).unfinished().map(|entry| entry.ticket.clone()) else {
            return Ok(Earlier::None);
        };
        let is_hotfix = proposal.files.is_empty();
        let Some(plan) = &plan_of(session, world, group, &ticket).await? else { return Ok(Earlier::None) };
        let progress = &Progress::of_ticket(&ticket, plan.steps.len());
        let request = |order| Request::TakeOver { change: &ticket.change, plan, progress, order };
        let rerun = Rerun::after(self.rested.as_ref());
        let is_same_verb = plan.deploy.is_some() && plan.is_hotfix() == is_hotfix;
        if is_same_verb && self.asks_for_all(world, plan, progress) {
            session
                .out
                .remark(&format!("change {} is an unfinished run of the same deploy; resuming it", ticket.name()));
            let admitted = admit_change(session, request(OperatorCommand::Continue), &how.apply).await?;
            apply::compare_secrets(session, &proposal.kept_secrets).await?;
            return apply::follow(session, admitted, &how.apply, Some(rerun)).await.map(Earlier::Finished);
        }
        if is_hotfix
            || (ticket.is_unbegun() && !is_same_verb)
            || EndedHold::of(world, group).is_some_and(|hold| !hold.stands)
        {
            return Ok(Earlier::None);
        }
        let choices = format!("{} lists the choices", Command::Resume(ticket.name(), Vec::new()));
        if !is_same_verb || needs_decision(&ticket, plan, progress) {
            return Err(not_started(&ticket, "is unfinished, and needs a decision", choices));
        }

        let admitted = admit_change(session, request(OperatorCommand::KeepAsIs), &how.apply).await?;
        session
            .out
            .remark(&format!("change {} was interrupted; this deploy continues from the state it left", ticket.name()));
        let start = ExecutionStart::prepare(&session.cluster, admitted, ticket.change.clone(), |ticket| {
            rerun.is_silent(ticket)
        })
        .await;
        let start = start.map_err(|refusal| apply::not_taken_over(&ticket.name(), refusal))?;
        let mode = ExecutionPolicy { on_failure: OnFailure::Stop, step: false, asks: false };
        let options = ExecuteOptions::new(session.cluster.docker.process(), &session.config.settings, mode);
        let options = ExecuteOptions { is_rerun: true, settle: Duration::ZERO, ..options };
        let control = ChangeChannels { orders: unbounded_channel().1, events: unbounded_channel().0 };
        match awaiting(
            session,
            "the interrupted change to be closed",
            execute(session.cluster.clone(), start, options, control),
        )
        .await?
        {
            RunOutcome::Ended(_) => Ok(Earlier::Closed),
            _ => Err(not_started(&ticket, "could not be closed", choices)),
        }
    }

    fn asks_for_all(&self, world: &World, plan: &Plan, progress: &Progress) -> bool {
        // Do not resume if the file changes further services. The remaining steps may depend on one of them, such as a
        // migration.
        let has_more = self.proposal.services.iter().any(|proposed| {
            let name = &proposed.after.name;
            let is_known = plan.steps.iter().any(|step| step.name == *name && !step.only_watches())
                || plan.deploy.as_ref().is_some_and(|source| source.skipped.contains(name));
            proposed.fate != ServiceFate::Unchanged && !is_known && !self.left_out.contains(name)
        });
        !has_more
            && !plan.active().any(|(at, step)| is_removed_since(world, step, progress.steps[at].state))
            && plan.active().all(|(at, step)| {
                if step.verifies() {
                    return true;
                }
                // Docker does not repeat a creation or a removal that has already happened.
                let is_past = step.object().is_some()
                    && !step.creates_service()
                    && progress.steps[at].state != StepState::Untouched;
                let is_left = step.target().id().is_some_and(|id| world.services.contains_key(id));
                let is_wanted = self.proposal.asks_for(step) && !self.left_out.contains(&step.name);
                (is_past && !is_left) || (is_wanted && self.session.cluster.docker.proposes(step))
            })
    }
}

/// True if a service that the step relies on no longer exists, for example after `docker stack rm`.
fn is_removed_since(world: &World, step: &Step, state: StepState) -> bool {
    match (step.object(), step.target()) {
        (Some(ObjectStep::RemoveService { .. }), _) => false,
        (_, Target::Service(id)) => !world.services.contains_key(id),
        _ => {
            let was_there = step.only_watches() || (step.creates_service() && state == StepState::Done);
            was_there && world.service_named(&step.name).is_none()
        }
    }
}

/// True if an unfinished change must not be taken over automatically, because an operator paused it on purpose or it
/// stopped because of a risk.
pub(in crate::cli::change) fn needs_decision(ticket: &ChangeTicket, plan: &Plan, progress: &Progress) -> bool {
    let is_asked =
        ticket.labels.question().is_some_and(|open| open.concern.is_some() || open.question == Question::StepPause);
    // A canary that exists only for a probe is released immediately, and needs no decision.
    let is_held = plan.active().any(|(at, step)| {
        progress.hold(at).stands()
            && progress.carries(at)
            && step.canary().is_some_and(|canary| canary.release_after != Some(0))
    });
    is_asked || is_held || ticket.held_unit().is_some()
}
