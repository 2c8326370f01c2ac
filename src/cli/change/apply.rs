//! `pinnace apply`, `rollback` and `redeploy`: plan a change and apply it.

use std::path::Path;

use pinnace_core::admission::{Admitted, Need};
use pinnace_core::change::{
    ChangeState, ExecutionPolicy, OnFailure, OperatorCommand, PolicyChoice, Progress, SentCommand, default_policy,
};
use pinnace_core::diagnosis::Diagnosis;
use pinnace_core::finding::Severity;
use pinnace_core::plan::{Goal, ObjectStep, Plan, PlanKind, PlanOptions, RollbackOptions, Scope, Step, Target};
use pinnace_core::swarm::GroupKey;
use pinnace_core::text::problem::Problem;
use pinnace_core::text::sanitize::quoted;
use pinnace_core::timeline::limits::RECENT;
use pinnace_core::wire::without_spec_hashes;
use pinnace_core::world::{Observation, World, selector};
use pinnace_engine::docker::Rotate;
use pinnace_engine::execute::{
    ChangeChannels, ExecuteOptions, ExecutionStart, RunOutcome, TakeoverRefusal, change_id, execute,
};
use serde_json::{Value, json};
use tokio::sync::mpsc;

use super::planning::{self, PlanWithInput};
use super::{plan_text, progress_text};
use crate::cli::args::{OnFailureArg, PlanApplyArgs, PlanArgs, SharedApplyArgs};
use crate::cli::connect::cluster_guard::{admit_change, admit_journal_write, consent};
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::live::diagnoses;
use crate::cli::{Exit, Failure, releases, trouble, usage};
use crate::out::Out;

/// Plans an edit of the pins, or the resolution of drift, and applies it; or applies the plan of a file.
pub async fn apply(
    cli: &CliContext,
    group: &str,
    pin_args: &crate::cli::args::PinArgs,
    ways: &PlanArgs,
    how: &SharedApplyArgs,
    (dry_run, json): (bool, bool),
) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let mut world = session.world().await?;
    let drawn = if planning::is_file(group, &world) {
        if pin_args.is_some() || *ways != PlanArgs::default() {
            let hint = "plan again with them: `pinnace plan GROUP --pin … --out FILE`";
            return Err(usage("a saved plan accepts no edits and no plan options", hint));
        }
        let drawn = PlanWithInput::from_file(&session, &mut world, Path::new(group)).await?;
        // A stale plan is not even shown.
        let needs = drawn.request().needs(session.own_guard(), &consent(how));
        if let Some(Need::Stale(what)) = needs.iter().find(|need| matches!(need, Need::Stale(_))) {
            let verb = match drawn.draft.plan.kind {
                PlanKind::Pin => format!("plan {}", quoted(&drawn.draft.plan.group.to_string())),
                PlanKind::Nodes => "node …".to_owned(),
                kind => format!("{} …", kind.as_str()),
            };
            let hint = format!("plan again: `pinnace {verb} --out FILE`");
            return Err(Failure { message: format!("{group} is stale: {what}"), hint, exit: Exit::Choice });
        }
        drawn
    } else {
        super::plan::of_pins(&session, &mut world, group, pin_args, ways).await?
    };
    show_or_apply(&session, drawn, how, dry_run, None, json).await
}

/// Plans the goal for a target, and applies it unless it has only to be shown or saved.
pub async fn towards(
    cli: &CliContext,
    target: &str,
    how: &PlanApplyArgs,
    rollback: RollbackOptions,
    goal: impl FnOnce(&World, GroupKey, Scope) -> Goal,
) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let mut world = session.world().await?;
    let (group, scope) = match selector::target(&world, target) {
        Ok(found) => found,
        Err(unknown) => {
            return Err(Box::pin(releases::removed(&session, &world, target)).await.unwrap_or(unknown.into()));
        }
    };
    let goal = goal(&world, group, scope);
    if matches!(goal, Goal::Back { .. }) {
        let loss = releases::warn_of_loss(&session, Some(goal.group())).await;
        world.apply(Observation::ReleaseLoss(loss), session.cluster.docker.clock().now());
    }
    let options = PlanOptions { rollback, ..planning::options(&world, goal.group(), &how.plan)? };
    let drawn = PlanWithInput::with_options(&session, &mut world, goal, options).await?;
    show_or_apply(&session, drawn, &how.apply, how.dry_run, how.out.as_deref(), how.json).await
}

/// Applies a plan, unless it has only to be shown or saved, it has nothing to do, or something forbids it.
pub async fn show_or_apply(
    session: &Session,
    drawn: PlanWithInput,
    how: &SharedApplyArgs,
    dry_run: bool,
    out: Option<&Path>,
    json: bool,
) -> Result<Exit, Failure> {
    if dry_run || out.is_some() {
        return drawn.show(session, out, how.settle, json);
    }
    let plan = &drawn.draft.plan;
    if !json {
        plan_text::print(&session.out, plan, planning::settle(session, how.settle), session.is_verbose);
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
            if json {
                session.out.json(&json!({ "plan": without_spec_hashes(plan), "outcome": "nothing-to-do" }));
            }
            Ok(done)
        }
        Ok(Some(admitted)) => {
            follow(session, admitted, how, None, json).await.map(|exit| if exit == Exit::Done { done } else { exit })
        }
        Err(refusal) => {
            let exit = refusal.report(&session.out);
            if json {
                session.out.json(&json!({ "plan": without_spec_hashes(plan), "outcome": "not-started" }));
            }
            Ok(if exit == Exit::Choice && plan.has_dead_end() { Exit::Trouble } else { exit })
        }
    }
}

/// Refuses a deploy whose secrets have other content than those of the same names in the swarm.
pub(super) async fn compare_secrets(session: &Session, names: &[String]) -> Result<(), Failure> {
    for name in names {
        if !session.cluster.docker.is_same_secret(name).await? {
            let message = format!(
                "not started: the secret {name} already exists with different content, which Docker cannot change"
            );
            return Err(trouble(message, Rotate::HINT));
        }
    }
    Ok(())
}

pub fn not_taken_over(change: &str, refusal: TakeoverRefusal) -> Failure {
    if let TakeoverRefusal::Fault(fault) = refusal {
        return fault.into();
    }
    let Problem { why, hint } = refusal.problem(change);
    Failure { message: why, hint: hint.into(), exit: Exit::Choice }
}

/// The takeover of a change by the next deploy.
#[derive(Clone, Copy)]
pub struct Rerun {
    /// The version of the slot at which its owner was found silent.
    pub silent_at: Option<u64>,
}

impl Rerun {
    pub fn is_silent(self, slot: &pinnace_core::journal::ChangeSlot) -> bool {
        self.silent_at == Some(slot.index)
    }
}

/// Applies a change and prints its events. A signal lets the current step finish and detaches the change.
pub async fn follow(
    session: &Session,
    admitted: Admitted,
    how: &SharedApplyArgs,
    rerun: Option<Rerun>,
    json: bool,
) -> Result<Exit, Failure> {
    let (change, plan) = (change_id(session.cluster.docker.process(), &admitted), &admitted.plan().clone());
    let start = ExecutionStart::prepare(&session.cluster, admitted, change, |slot| {
        rerun.is_some_and(|rerun| rerun.is_silent(slot))
    })
    .await;
    let start = start.map_err(|refusal| not_taken_over(&plan.change_name(), refusal))?;
    let on_failure = how.on_failure.map(|chosen| match chosen {
        OnFailureArg::RollBackAll => OnFailure::RollBackAll,
        OnFailureArg::RollBackUnit => OnFailure::RollBackUnit,
        OnFailureArg::Stop => OnFailure::Stop,
        OnFailureArg::Continue => OnFailure::Continue,
    });
    let mode = ExecutionPolicy { step: how.step, ..default_policy(&plan.group, false) };
    let chosen = PolicyChoice { on_failure, settle_seconds: how.settle, stuck_seconds: how.stuck };
    let options = ExecuteOptions::new(session.cluster.docker.process(), &session.config.settings, mode).with(chosen);
    let options = ExecuteOptions { is_rerun: rerun.is_some(), deadline: session.deadline, ..options };
    session.warn_of_the_journal();
    let (orders, inbox) = mpsc::unbounded_channel();
    let (send, mut events) = mpsc::unbounded_channel();
    let control = ChangeChannels { orders: inbox, events: send };
    let running = tokio::spawn(execute(session.cluster.clone(), start, options, control));
    let signals = tokio::spawn(stop_on_signal(session.out.clone(), orders));
    let mut progress = Progress::new(plan.steps.len());
    if json {
        while let Some(event) = events.recv().await {
            progress.apply(&event);
        }
    } else {
        progress_text::print(session, plan, planning::settle(session, how.settle), &mut events, &mut progress).await;
    }
    signals.abort();
    let outcome = running.await.map_err(|error| Failure {
        message: format!("an internal error of pinnace stopped the change: {error}"),
        hint: "run `pinnace history` for its state, and `pinnace resume` to take it over".into(),
        exit: Exit::Partial,
    })??;
    // A job and what a deploy has created always stay, and do not make it partial.
    let is_edit =
        |step: &Step| !step.is_job() && matches!(step.object(), None | Some(ObjectStep::RemoveService { .. }));
    let carries = plan.active().any(|(at, step)| progress.carries(at) && is_edit(step));
    let is_too_early = outcome == RunOutcome::Ended(ChangeState::Done) && progress.is_too_early();
    let exit = match outcome {
        _ if is_too_early => Exit::Partial,
        RunOutcome::Ended(ChangeState::Done) => Exit::Done,
        RunOutcome::Ended(ChangeState::RolledBackByUser) if !carries => Exit::Done,
        _ if carries => Exit::Partial,
        RunOutcome::Ended(_) => Exit::Trouble,
        _ => Exit::Partial,
    };
    let held = if outcome == RunOutcome::Detached { progress.held() } else { None };
    let word = if held.is_some() {
        "held"
    } else if is_too_early {
        "too-early"
    } else {
        label(&outcome)
    };
    let failed = plan.steps.iter().zip(&progress.steps).filter(|(_, step)| step.failure.is_some());
    let mut failed: Vec<_> = failed.filter_map(|(step, _)| Some(step.service()?.id.clone())).collect();
    let mut created = Vec::new();
    for (at, step) in plan
        .steps
        .iter()
        .enumerate()
        .filter(|(at, step)| (step.creates_service() || step.only_watches()) && progress.carries(*at))
        .collect::<Vec<_>>()
    {
        if let Ok(service) = session.cluster.docker.service(&step.name).await {
            failed.extend(progress.steps[at].failure.is_some().then_some(service.id));
            created.extend(step.creates_service().then_some(service.name));
        }
    }
    let diagnosed = Box::pin(diagnoses::after_failure(session, &failed)).await;
    let now =
        if plan.deploys_file() { Box::pin(super::stack_now::describe(session, plan, &progress)).await } else { None };
    if json {
        let mut report = to_json(plan, &progress, word, held, &diagnosed);
        if plan.deploy.is_some() {
            report["created"] = json!(created);
            report["now"] = json!(now);
        }
        session.out.json(&report);
    } else {
        if !created.is_empty() && matches!(outcome, RunOutcome::Ended(state) if state != ChangeState::Done) {
            session.out.entry(2, &format!("what this deploy created stays: {}", created.join(", ")));
        }
        // A pipeline shows the last lines, and a failed probe leaves nothing to diagnose.
        for (step, progress) in plan.steps.iter().zip(&progress.steps).filter(|_| plan.deploy.is_some()) {
            if let Some(failure) = &progress.failure
                && diagnosed.iter().all(|(name, _)| *name != step.name)
            {
                session.out.entry(2, &format!("{}: {}", step.name, failure.why));
            }
        }
        for (name, diagnosis) in diagnosed {
            session.out.entry(2, &format!("{name}: {}", diagnosis.symptom));
            // What to do about the change follows below.
            diagnoses::print(session, &Diagnosis { next: None, ..diagnosis }.lines());
        }
        session.out.line(&format!("{}: {word}", plan.group));
    }
    if session.out.has_failed() {
        session.out.note(&format!("change {} ran without its output: {}", plan.change_name(), label(&outcome)));
    }
    choices(session, &plan.change_name(), plan, &outcome, &progress);
    if let Some(now) = now.filter(|_| !json) {
        session.out.line(&format!("now: {now}"));
    }
    Ok(exit)
}

/// Orders the change to stop after the current step on the first signal, and to detach at once on the second.
async fn stop_on_signal(out: Out, orders: mpsc::UnboundedSender<SentCommand>) {
    use tokio::signal::unix::{SignalKind, signal};
    let (Ok(mut term), Ok(mut hup), Ok(mut int)) =
        (signal(SignalKind::terminate()), signal(SignalKind::hangup()), signal(SignalKind::interrupt()))
    else {
        std::future::pending::<()>().await;
        return;
    };
    let mut next = async || {
        Some(tokio::select! {
            _ = term.recv() => "SIGTERM",
            _ = hup.recv() => "SIGHUP (the terminal closed)",
            _ = int.recv() => "SIGINT",
        })
    };
    let signal = next().await;
    let echo = crate::cli::docker_cancel::note_signal();
    out.note("stopping after the current service: the engine cannot stop within a service. A second signal detaches from the change at once");
    let _ = orders.send(SentCommand { command: OperatorCommand::Stop, signal, is_last: true });
    if let Some(echo) = echo {
        let _ = tokio::time::timeout(echo, next()).await;
    }
    let signal = next().await;
    let _ = orders.send(SentCommand { command: OperatorCommand::Detach, signal, is_last: true });
    std::future::pending::<()>().await;
}

/// Returns the result of a change as JSON; `held` is the step that holds. The phases are those of each step's last direction.
fn to_json(
    plan: &Plan,
    progress: &Progress,
    outcome: &str,
    held: Option<usize>,
    diagnosed: &[(String, Diagnosis)],
) -> Value {
    let (mut checked, mut failures, mut notes, mut phases) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    for (Step { name, .. }, step) in plan.steps.iter().zip(&progress.steps) {
        checked.extend(step.checked.iter().map(|text| json!({ "service": name, "text": text })));
        if let Some(Problem { why, hint }) = &step.failure {
            let diagnosis = diagnosed.iter().find(|(service, _)| service == name).map(|(_, found)| found);
            let output: Vec<&str> = step.output.iter().map(|line| line.text.as_str()).collect();
            failures
                .push(json!({ "service": name, "why": why, "hint": hint, "diagnosis": diagnosis, "output": output }));
        }
        notes.extend(
            step.notes
                .iter()
                .map(|note| &**note)
                .chain(step.doubt.as_deref())
                .map(|note| json!({ "service": name, "note": note })),
        );
        for (phase, at, took) in step.steps() {
            let seconds = took.map(|took| took.as_secs_f64());
            phases.push(json!({ "service": name, "step": phase.as_str(), "at": at, "seconds": seconds }));
        }
    }
    let comparison = held.and_then(|at| progress.steps[at].comparison.as_ref());
    let units: Vec<_> = progress.letters().iter().map(|step| step.label()).collect();
    json!({
        "plan": without_spec_hashes(plan), "outcome": outcome, "checked": checked, "comparison": comparison,
        "units": units, "failures": failures, "notes": notes, "steps": phases
    })
}

fn label(outcome: &RunOutcome) -> &'static str {
    match outcome {
        RunOutcome::Ended(state) => state.label(),
        RunOutcome::Detached => "detached",
        RunOutcome::Lost(_) => "taken-over",
        RunOutcome::Unfinished(_) => "unfinished",
    }
}

/// Prints the possible next commands.
fn choices(session: &Session, change: &str, plan: &Plan, outcome: &RunOutcome, progress: &Progress) {
    let (out, cluster, group) = (&session.out, session.option(), quoted(&plan.group.to_string()));
    let failed = progress.steps.iter().position(|step| step.failure.is_some());
    match outcome {
        RunOutcome::Ended(ChangeState::Done) if progress.is_too_early() => {
            out.note(&format!(
                "what next: `pinnace wait {group}{cluster} --settle {}` keeps watching",
                RECENT.as_secs()
            ));
        }
        RunOutcome::Ended(ChangeState::Done | ChangeState::RolledBackByUser) => {}
        RunOutcome::Ended(_) => {
            if let Some(step) = failed.and_then(|at| plan.steps.get(at)) {
                let name = quoted(&step.name);
                out.note(&match step.target() {
                    Target::Service(_) => {
                        format!("what next: `pinnace status {group}{cluster}`; `docker service ps --no-trunc {name}`")
                    }
                    Target::Node(_) => {
                        format!("what next: `pinnace status{cluster}`; `docker node ps --no-trunc {name}`")
                    }
                    Target::Nothing => format!("what next: `pinnace status {group}{cluster}`"),
                });
            }
            // Without the change, the whole group would go back, with services that the change did not touch.
            let has_way_back = plan.kind != PlanKind::Redeploy && !plan.is_rollback();
            if has_way_back && progress.has_way_back(plan) {
                out.note(&format!(
                    "what next: undo what it changed with `pinnace rollback {group} --to {change}{cluster}`"
                ));
            }
        }
        RunOutcome::Detached if let Some(step) = progress.held().and_then(|at| plan.steps.get(at)) => {
            let back = if progress.carries_beside_hold() {
                format!(
                    "it undoes the whole change; `pinnace rollback {}{cluster}` rolls back only the canary",
                    quoted(&step.name)
                )
            } else {
                "it rolls back the canary".to_owned()
            };
            out.note(&format!(
                "what next: `pinnace resume {change}{cluster} --continue` releases the rest; with `--roll-back` {back}"
            ));
        }
        RunOutcome::Detached if plan.deploys_file() && plan.restored_release().is_none() => {
            out.note(&format!("what next: the same `pinnace deploy` finishes it; `pinnace resume {change}{cluster}` lists the other choices"));
        }
        RunOutcome::Detached | RunOutcome::Lost(_) | RunOutcome::Unfinished(_) => {
            out.note(&format!(
                "what next: `pinnace resume {change}{cluster}` lists how to continue: --continue, --roll-back or --keep"
            ));
        }
    }
}
