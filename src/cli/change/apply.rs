//! `pinnace apply`, `rollback` and `restart`: plan a change and apply it.

use std::path::Path;

use pinnace_core::admission::{Admitted, Need};
use pinnace_core::change::{
    ExecutionPolicy, OnFailure, OperatorCommand, PolicyChoice, Progress, SentCommand, default_policy,
};
use pinnace_core::finding::Severity;
use pinnace_core::journal::ChangeTicket;
use pinnace_core::plan::Plan;
use pinnace_core::plan::{Goal, PlanOptions, RollbackOptions, Scope};
use pinnace_core::settings::WriteProtection;
use pinnace_core::swarm::GroupKey;
use pinnace_core::text::command::Command;
use pinnace_core::text::problem::Problem;
use pinnace_core::wire::PrintedPlan;
use pinnace_core::wire::v1::UnstartedOutput;
use pinnace_core::world::{Observation, World, selector};
use pinnace_engine::docker::Rotate;
use pinnace_engine::execute::{
    ChangeChannels, ExecuteOptions, ExecutionStart, RunOutcome, TakeoverRefusal, change_id, execute,
};
use pinnace_engine::process::EndSignals;
use tokio::sync::mpsc;

use super::planning::{self, PlanWithInput};
use super::progress_text;
use super::result::ChangeResult;
use crate::cli::args::{OnFailureArg, PinArgs, PlanApplyArgs, PlanArgs, Safeguards, SharedApplyArgs};
use crate::cli::connect::cluster_guard::{admit_change, admit_journal_write, consent};
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::failure::StartFailure;
use crate::cli::{Exit, Failure, releases, trouble, usage};
use crate::out::{Printer, Stream};

/// Runs `pinnace apply`: plans a pin edit or a drift resolution, and applies the plan. If `group` is the path of a
/// saved plan, applies that plan instead.
pub async fn apply(
    cli: &CliContext,
    group: &str,
    pin_args: &PinArgs,
    ways: &PlanArgs,
    how: &SharedApplyArgs,
    safeguards: Safeguards,
    dry_run: bool,
) -> Result<Exit, Failure> {
    let mut session = Session::open(cli)?;
    session.apply_safeguards(safeguards);
    let mut world = session.world().await?;
    let drawn = if planning::is_file(group, &world) {
        if pin_args.is_some() || *ways != PlanArgs::default() {
            let hint = "pass these options when you save the plan";
            return Err(usage("a saved plan cannot be combined with pin edits or plan options", hint));
        }
        let drawn = PlanWithInput::from_file(&session, &mut world, Path::new(group)).await?;
        // A stale plan is rejected before it is printed.
        let needs = drawn.request().needs(session.own_guard(), &consent(how));
        if let Some(Need::Stale(what)) = needs.iter().find(|need| matches!(need, Need::Stale(_))) {
            let hint = "run the command that saved the plan again".to_owned();
            return Err(Failure::new(Exit::Choice, format!("{group} is stale: {what}"), hint));
        }
        drawn
    } else {
        super::plan::of_pins(&session, &mut world, group, pin_args, ways).await?
    };
    show_or_apply(&session, drawn, how, dry_run, None).await
}

/// Resolves `target`, plans the goal that `goal` builds, and applies the plan. With `--dry-run` or `--out`, the plan is
/// only printed or saved.
pub async fn plan_and_apply(
    cli: &CliContext,
    target: &str,
    how: &PlanApplyArgs,
    rollback: RollbackOptions,
    goal: impl FnOnce(&World, GroupKey, Scope) -> Goal,
) -> Result<Exit, Failure> {
    let (session, world) = connect(cli).await?;
    apply_goal(&session, world, target, how, rollback, goal).await
}

pub async fn connect(cli: &CliContext) -> Result<(Session, World), Failure> {
    let session = Session::open(cli)?;
    let world = session.world().await?;
    Ok((session, world))
}

/// Does the same as [`plan_and_apply`], in a session that has already read the swarm.
pub async fn apply_goal(
    session: &Session,
    mut world: World,
    target: &str,
    how: &PlanApplyArgs,
    rollback: RollbackOptions,
    goal: impl FnOnce(&World, GroupKey, Scope) -> Goal,
) -> Result<Exit, Failure> {
    let (group, scope) = match selector::target(&world, target).or_else(selector::or_nodes) {
        Ok(found) => found,
        Err(unknown) => {
            return Err(Box::pin(releases::removed(session, &world, target)).await.unwrap_or(unknown.into()));
        }
    };
    let goal = goal(&world, group, scope);
    if matches!(goal, Goal::Back { .. }) {
        let loss = releases::warn_of_loss(session, Some(goal.group())).await;
        world.apply(Observation::ReleaseLoss(loss), session.cluster.docker.clock().now());
    }
    let options = PlanOptions { rollback, ..planning::options(&world, goal.group(), &how.plan)? };
    let mut drawn = PlanWithInput::with_options(session, &mut world, goal.clone(), options.clone()).await?;
    if !how.dry_run && how.out.is_none() && ends_watch(session, &world, &drawn.draft.plan).await? {
        drawn = PlanWithInput::with_options(session, &mut session.world().await?, goal, options).await?;
    }
    show_or_apply(session, drawn, &how.apply, how.dry_run, how.out.as_deref()).await
}

/// Ends the change that blocks a rollback, if that change is only being watched. Returns true if it has ended.
async fn ends_watch(session: &Session, world: &World, plan: &Plan) -> Result<bool, Failure> {
    let may_end = plan.goes_back() && plan.only_waits() && session.guard != WriteProtection::ReadOnly;
    let open = world.history(&plan.group).unfinished().map(|entry| &entry.ticket);
    let Some(ticket) = open.filter(|ticket| may_end && ticket.labels.is_only_watched()) else { return Ok(false) };
    let has_ended =
        session.cluster.journal.end_watch(&ticket.change, &session.cluster.docker.process().operator()).await?;
    if has_ended {
        session.out.remark(&format!("ended the watch of change {}, which is kept but not verified", ticket.name()));
    }
    Ok(has_ended)
}

/// Prints a plan and applies it. Nothing is applied for a dry run, if the plan is saved to `out`, if there is nothing
/// to do, or if admission refuses the plan.
pub async fn show_or_apply(
    session: &Session,
    drawn: PlanWithInput,
    how: &SharedApplyArgs,
    dry_run: bool,
    out: Option<&Path>,
) -> Result<Exit, Failure> {
    if dry_run || out.is_some() {
        return drawn.show(session, out, how.settle);
    }
    let plan = &drawn.draft.plan;
    if !session.out.is_json {
        // Routine runs omit the notes that earlier plans already had. A person who pins an image at a terminal may not
        // have seen those plans, and gets all notes.
        let is_routine = (plan.deploys_file() || progress_text::is_logged(session)) && !session.is_verbose;
        let shown = plan.without_notes_of(if is_routine { &drawn.earlier } else { &[] });
        planning::print(session, Stream::Output, &shown, how.settle);
    }
    let done = if plan.leaves_service_down() { Exit::Trouble } else { Exit::Done };
    let secrets = if let Goal::Deploy { proposal, .. } = &drawn.goal { &proposal.kept_secrets[..] } else { &[] };
    let admitted = async {
        let is_idle = plan.has_nothing_to_do() && plan.count(Severity::Error) == 0;
        let admitted = if is_idle { None } else { Some(admit_change(session, drawn.request(), how).await?) };
        if is_idle && !secrets.is_empty() {
            admit_journal_write(session, how.ack.cluster.as_deref()).await?;
        }
        compare_secrets(session, secrets).await.map(|()| admitted)
    };
    match admitted.await {
        Ok(None) => {
            if session.out.is_json {
                session.out.json(&UnstartedOutput { plan: PrintedPlan::of(plan), outcome: "nothing-to-do" });
            }
            Ok(done)
        }
        Ok(Some(admitted)) => {
            follow(session, admitted, how, None).await.map(|exit| if exit == Exit::Done { done } else { exit })
        }
        Err(refusal) => {
            if !session.out.is_json {
                session.out.gap();
            }
            let exit = refusal.report(&session.out);
            if session.out.is_json {
                session.out.json(&UnstartedOutput { plan: PrintedPlan::of(plan), outcome: "not-started" });
            }
            Ok(if exit == Exit::Choice && plan.has_dead_end() { Exit::Trouble } else { exit })
        }
    }
}

/// Fails if any of the named secrets already exists in the swarm with different content. Docker cannot update a secret.
pub(super) async fn compare_secrets(session: &Session, names: &[String]) -> Result<(), Failure> {
    for name in names {
        if !session.cluster.docker.is_same_secret(name).await? {
            let message =
                format!("the secret {name} already exists with different content, which Docker cannot change");
            return Err(trouble(message, Rotate::HINT).not_started().into());
        }
    }
    Ok(())
}

pub fn not_taken_over(change: &str, refusal: TakeoverRefusal) -> Failure {
    if let TakeoverRefusal::Fault(fault) = refusal {
        return fault.into();
    }
    let Problem { why, hint, .. } = refusal.problem(change);
    Failure::new(Exit::Choice, why, hint)
}

/// Indicates that a command other than `pinnace resume` is taking over an unfinished change, as the next deploy or
/// `pinnace refresh` does.
#[derive(Clone, Copy)]
pub struct Rerun {
    /// The version index of the change's ticket (its progress in the journal) when the owner was found to be
    /// unresponsive. `None` if the owner was not found to be unresponsive.
    silent_at: Option<u64>,
}

impl Rerun {
    /// Prepares the takeover. `rested` is the unfinished change's progress in the journal, as last read after waiting
    /// for the process that owns the change.
    pub fn after(rested: Option<&ChangeTicket>) -> Self {
        Self { silent_at: rested.filter(|ticket| ticket.labels.question().is_none()).map(|ticket| ticket.index) }
    }

    pub fn is_silent(self, ticket: &ChangeTicket) -> bool {
        self.silent_at == Some(ticket.index)
    }
}

/// Applies a change, prints its progress and its outcome, and returns the exit code.
pub async fn follow(
    session: &Session,
    admitted: Admitted,
    how: &SharedApplyArgs,
    rerun: Option<Rerun>,
) -> Result<Exit, Failure> {
    let plan = &admitted.plan().clone();
    let (progress, outcome) = Box::pin(carry_out(session, admitted, how, rerun, session.out.is_json)).await?;
    let result = Box::pin(ChangeResult::read(session, plan, progress, outcome)).await;
    result.print(session);
    Ok(result.exit())
}

/// Applies a change, and prints its progress unless it `is_silent`. On a signal, the current step finishes and the
/// change is left unfinished.
pub(super) async fn carry_out(
    session: &Session,
    admitted: Admitted,
    how: &SharedApplyArgs,
    rerun: Option<Rerun>,
    is_silent: bool,
) -> Result<(Progress, RunOutcome), StartFailure> {
    let (change, plan) = (change_id(session.cluster.docker.process(), &admitted), &admitted.plan().clone());
    let start = ExecutionStart::prepare(&session.cluster, admitted, change, |ticket| {
        rerun.is_some_and(|rerun| rerun.is_silent(ticket))
    })
    .await;
    let start = start.map_err(|refusal| not_taken_over(&plan.change_name(), refusal))?;
    let on_failure = how.on_failure.and_then(|chosen| match chosen {
        OnFailureArg::RollBackAll => Some(OnFailure::RollBackAll),
        OnFailureArg::RollBackUnit => Some(OnFailure::RollBackUnit),
        OnFailureArg::Stop => Some(OnFailure::Stop),
        OnFailureArg::Continue => Some(OnFailure::Continue),
        OnFailureArg::Alone => None,
    });
    let mode = ExecutionPolicy { step: how.step, ..default_policy(&plan.group, false) };
    let on_errors = session.on_errors.map(Into::into);
    let chosen = PolicyChoice { on_failure, on_errors, settle_seconds: how.settle, stuck_seconds: how.stuck };
    let options = ExecuteOptions::new(session.cluster.docker.process(), &session.config.settings, mode).with(chosen);
    let options = ExecuteOptions { is_rerun: rerun.is_some(), deadline: session.deadline, ..options };
    session.warn_of_the_journal();
    let (orders, inbox) = mpsc::unbounded_channel();
    let (send, mut events) = mpsc::unbounded_channel();
    let control = ChangeChannels { orders: inbox, events: send };
    let signals = session.cluster.docker.process().end_signals();
    let signals = tokio::spawn(stop_on_signal(session.out.clone(), signals, orders));
    let running = tokio::spawn(execute(session.cluster.clone(), start, options, control));
    let mut progress = Progress::new(plan.steps.len());
    if is_silent {
        while let Some(event) = events.recv().await {
            progress.apply(&event);
        }
    } else {
        progress_text::print(session, plan, planning::settle(session, how.settle), &mut events, &mut progress).await;
    }
    signals.abort();
    let outcome = running.await.map_err(|error| {
        Failure::new(
            Exit::Partial,
            format!("an internal error in pinnace stopped the change: {error}"),
            format!(
                "{} shows how far the change got, and lets you take over",
                Command::Resume(plan.change_name(), Vec::new())
            ),
        )
    })??;
    Ok((progress, outcome))
}

/// Stops the change after the current step on the first signal, and detaches immediately on the second signal.
async fn stop_on_signal(out: Printer, mut signals: EndSignals, orders: mpsc::UnboundedSender<SentCommand>) {
    let signal = Some(signals.next().await);
    let echo = crate::cli::docker_cancel::note_signal();
    out.remark(
        "stopping after the current service, because Docker cannot stop an update halfway; interrupt \
     again to detach immediately",
    );
    let _ = orders.send(SentCommand { command: OperatorCommand::Stop, signal, is_last: true });
    if let Some(echo) = echo {
        let _ = tokio::time::timeout(echo, signals.next()).await;
    }
    let signal = Some(signals.next().await);
    let _ = orders.send(SentCommand { command: OperatorCommand::Detach, signal, is_last: true });
    std::future::pending::<()>().await;
}
