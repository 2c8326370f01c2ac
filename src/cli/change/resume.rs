//! `pinnace resume`: resumes, rolls back or closes an unfinished change, from any manager.

use serde_json::json;

use super::apply;
use crate::cli::Exit;
use crate::cli::args::{ResumeChoice, SharedApplyArgs};
use crate::cli::connect::cluster_guard::{GuardQuestions, obstacle};
use crate::cli::connect::session::{CliContext, Failure, Session, offset, usage};
use crate::cli::out;
use pinnace_core::change::{
    self, CommandContext, OperatorCommand, Progress, WAITS, contradicted, contradiction_note, edited_by_others,
};
use pinnace_core::journal::{ChangeEntry, ChangeSlot, STILL};
use pinnace_core::plan::ChangeRecord;
use pinnace_core::registry::FactQuery;
use pinnace_core::registry::Facts;
use pinnace_core::world::World;
use pinnace_engine::execute::{ExecutionStart, StartRefusal};
use pinnace_engine::identity;
use pinnace_engine::journal::{Liveness, is_given_up};

/// The number of earlier changes that are read to describe how the images fared.
const EARLIER: usize = 20;

/// Takes over an unfinished change and carries out the choice; without a choice, prints the choices.
pub async fn run(
    stage: &CliContext,
    change: &str,
    choice: &ResumeChoice,
    how: &SharedApplyArgs,
    json: bool,
) -> Result<Exit, Failure> {
    let session = Session::open(stage)?;
    let mut world = session.world().await?;
    let found = world.histories().find_map(|history| history.find(change)).cloned();
    let Some(entry) = found else {
        return Err(usage(format!("unknown change `{change}`"), "run `pinnace history` to list the changes"));
    };
    let slot = entry.slot.clone();
    if slot.labels.state.is_terminal() {
        let state = slot.labels.state.label();
        if json {
            session.out.json(&json!({ "change": slot.change, "outcome": "nothing-to-do", "state": state }));
        } else {
            session.out.line(&format!("change {} has ended: {state}", slot.change));
        }
        return Ok(Exit::Done);
    }
    if slot.is_foreign() {
        return Err(StartRefusal::Newer { change: slot.change }.into());
    }
    session.cluster.learn(&[FactQuery::Record(slot.change.clone())].into(), &mut world, &mut Facts::default()).await?;
    let record =
        world.histories().find_map(|history| history.find(&slot.change)).and_then(|entry| entry.record.clone());
    let Some(record) = record else {
        return Err(Failure {
            message: format!("change {} has no record: its plan is not known", slot.change),
            hint: "run `pinnace journal check`: it says how to get the record back, or how to end the change".into(),
            exit: Exit::Choice,
        });
    };
    let Some(order) = order(*choice) else {
        let group = record.plan.group.clone();
        let missing = world.history(&group).newest_first().filter(|entry| entry.record.is_none()).take(EARLIER);
        let missing = missing.map(|entry| FactQuery::Record(entry.slot.change.clone())).collect();
        session.cluster.learn(&missing, &mut world, &mut Facts::default()).await?;
        offer(&session, &entry, &record, &world, json);
        return Ok(Exit::Choice);
    };
    if order == OperatorCommand::RollBack && !how.ack.warnings {
        no_data_changed(&slot, &record)?;
    }
    let returns = order.returns_to_what_ran(&record.plan);
    let questions = if returns { GuardQuestions::None } else { GuardQuestions::NameAndReason(&how.reason) };
    if let Some(exit) = obstacle(&session, how.ack.cluster.as_deref(), questions).await {
        return Ok(exit);
    }
    nobody_home(&session, &slot).await?;
    // Read the slot again from the store: the text in the world is sanitised for the screen.
    let slot = session.cluster.journal.slot(&slot.config).await?.unwrap_or(slot);
    let start = ExecutionStart::Resume { slot: Box::new(slot), record: Box::new(record.clone()), order: Some(order) };
    let options = apply::options(&session, &record.plan.group, how, identity::operator());
    apply::follow(&session, &record.plan, start, options, json).await
}

/// Checks that no newer server of the change has run on data that its image before may not read.
fn no_data_changed(slot: &ChangeSlot, record: &ChangeRecord) -> Result<(), Failure> {
    let changed = Progress::of_slot(slot, record.plan.units.len()).with_changed_data(&record.plan);
    let Some(unit) = changed.first() else { return Ok(()) };
    let (service, older) = (&unit.service, change::image_at(&unit.from.image));
    Err(Failure {
        message: format!("not rolled back: the newer server of {service} has run, and {older} may not read its data"),
        hint: "add `--ack` to roll back all the same, or use `--keep`".into(),
        exit: Exit::Choice,
    })
}

fn order(choice: ResumeChoice) -> Option<OperatorCommand> {
    match choice {
        ResumeChoice { forward: true, .. } => Some(OperatorCommand::Continue),
        ResumeChoice { roll_back: true, .. } => Some(OperatorCommand::RollBack),
        ResumeChoice { keep: true, .. } => Some(OperatorCommand::KeepAsIs),
        _ => None,
    }
}

/// Prints the choices, each described by the resulting images.
fn offer(session: &Session, entry: &ChangeEntry, record: &ChangeRecord, world: &World, json: bool) {
    let (out, slot, cluster) = (&session.out, &entry.slot, session.option());
    let progress = Progress::of_slot(slot, record.plan.units.len());
    let (plan, progress, history) = (&record.plan, &progress, world.history(&record.plan.group));
    let edited = &edited_by_others(Some(plan), progress, world);
    let contradicted = &contradicted(Some(plan), progress, world);
    let offered =
        CommandContext { plan, progress, history, edited, contradicted, past: None, asks: false, offset: offset() };
    let choices = [
        ("--continue", OperatorCommand::Continue),
        ("--roll-back", OperatorCommand::RollBack),
        ("--keep", OperatorCommand::KeepAsIs),
    ]
    .map(|(flag, order)| (flag, change::offer(order, offered)));
    if json {
        let choices = choices.map(|(option, effect)| json!({ "option": option, "effect": effect }));
        return out.json(&json!({ "change": slot.change, "outcome": "not-started", "plan": plan, "choices": choices }));
    }
    let (group, by) = (&slot.labels.group, &slot.labels.by);
    out.line(&format!("change {} of {group} by {by} is {}", slot.change, entry.outcome()));
    if let Some(question) = slot.labels.sum.strip_prefix(WAITS) {
        out.line(&format!("it stopped: {question}"));
    }
    let state = |at: usize| slot.labels.units.get(at).map_or("untouched", |unit| unit.label());
    let rows: Vec<Vec<String>> = record
        .plan
        .active()
        .map(|(at, unit)| vec![format!("  {}", state(at)), unit.service.clone(), out::edit(unit)])
        .collect();
    out.table(&rows);
    for (at, unit) in plan.active() {
        if let (true, Some(unit_progress)) = (contradicted.contains(&at), progress.units.get(at)) {
            out.line(&contradiction_note(unit, unit_progress.state));
        } else if edited.contains(&at) {
            out.line(&format!("another client changed {} since", unit.service));
        }
    }
    for (flag, effect) in choices {
        out.line(&format!("pinnace resume {}{cluster} {flag:<11} {effect}", slot.change));
    }
}

/// Checks that the owner shows no sign of life; a change with a live owner is not taken over.
async fn nobody_home(session: &Session, slot: &ChangeSlot) -> Result<(), Failure> {
    if !is_given_up(slot) {
        session.out.note(&format!("waiting {1} s for a heartbeat of {0}", slot.labels.by, STILL.as_secs()));
    }
    match session.cluster.journal.liveness(slot).await? {
        Liveness::Unresponsive => Ok(()),
        Liveness::Alive => Err(Failure {
            message: format!("change {} is still running: {} is applying it", slot.change, slot.labels.by),
            hint: "watch it in the console, or stop it there".into(),
            exit: Exit::Choice,
        }),
    }
}
