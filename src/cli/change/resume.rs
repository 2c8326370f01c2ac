//! `pinnace resume`: resumes, rolls back or closes an unfinished change, from any manager.

use pinnace_core::admission::{Admitted, Need, Request};
use pinnace_core::change::{ChangeRecord, OperatorCommand, Progress, Question};
use pinnace_core::image::registry::FactQuery;
use pinnace_core::journal::{ChangeEntry, ChangeTicket, OWNER_SILENCE_LIMIT, find_change};
use pinnace_core::reference::short_named;
use pinnace_core::rollout;
use pinnace_core::rollout::{CommandContext, contradicted, contradiction_note, edited_by_others};
use pinnace_core::swarm::Service;
use pinnace_core::text::command::{Command, Flag};
use pinnace_core::text::hint::Hint;
use pinnace_core::wire::PrintedPlan;
use pinnace_core::wire::v1::{EndedChangeOutput, ResumeChoiceEntry, ResumeOffer};
use pinnace_core::world::selector::NameMatchError;
use pinnace_core::world::{World, selector};
use pinnace_engine::execute::{StartRefusal, TakeoverRefusal};
use pinnace_engine::journal::is_given_up;
use pinnace_pages::{Doc, Fit, Table, Text, Tone};

use super::{apply, paused_update};
use crate::cli::args::{ResumeChoice, SharedApplyArgs};
use crate::cli::connect::cluster_guard::{admit_change, consent};
use crate::cli::connect::session::{CliContext, Session, offset};
use crate::cli::{Exit, Failure, usage};

/// The number of earlier changes that are read to describe how well each image has worked.
const EARLIER: usize = 20;

/// Takes over an unfinished change, and continues it, rolls it back or closes it. Without a `choice`, prints the
/// available choices.
pub async fn run(
    cli: &CliContext,
    change: &str,
    choice: &ResumeChoice,
    how: &SharedApplyArgs,
) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let mut world = session.world().await?;
    let order = match choice {
        ResumeChoice { forward: true, .. } => Some(OperatorCommand::Continue),
        ResumeChoice { roll_back: true, .. } => Some(OperatorCommand::RollBack),
        ResumeChoice { keep: true, .. } => Some(OperatorCommand::KeepAsIs),
        _ => None,
    };
    if order.is_none() {
        session.cluster.check_owners(&mut world).await;
    }
    let found = find_change(world.histories(), change)
        .map_err(|several| usage(format!("`{change}` is ambiguous: {several}"), "use the full id of the change"))?;
    if found.is_none()
        && !change.contains('#')
        && let Some(service) = paused_update::find(&world, change)?
    {
        // Whether the new tasks have stayed up is known only from their history.
        session.cluster.read(&mut world, [FactQuery::Tasks(service.id.clone())]).await?;
        // A paused update is no change of pinnace, so `--roll-back` and `--keep` do not apply. The offer has the rollback's command.
        if order == Some(OperatorCommand::Continue) {
            return Box::pin(paused_update::finish(&session, &mut world, &service, how)).await;
        }
        return Ok(paused_update::offer(&session, &world, &service));
    }
    let of_target = || {
        let (group, _) = selector::target(&world, change).or_else(selector::or_nodes).ok()?;
        world.history(&group).unfinished().or(world.history(&group).newest())
    };
    let unknown = || match selector::target(&world, change) {
        Err(error @ (NameMatchError::Ambiguous { .. } | NameMatchError::Unknown { nearest: Some(_), .. }))
            if !change.contains('#') =>
        {
            usage(error.to_string(), error.hint())
        }
        Ok(_) => usage(format!("`{change}` has no change to resume, and no paused update"), Hint::changes()),
        _ => usage(format!("unknown change `{change}`"), Hint::changes()),
    };
    let entry = found.or_else(of_target).cloned().ok_or_else(unknown)?;
    let ticket = entry.ticket.clone();
    if ticket.labels.state.is_terminal() {
        let state = ticket.labels.state.label();
        if session.out.is_json {
            session.out.json(&EndedChangeOutput { change: &ticket.change, outcome: "nothing-to-do", state });
        } else {
            session.out.say(&format!("change {} has ended: {state}", ticket.name()));
        }
        return Ok(Exit::Done);
    }
    if ticket.is_foreign() {
        return Err(StartRefusal::Newer { change: ticket.name() }.into());
    }
    session.cluster.read(&mut world, [FactQuery::Record(ticket.change.clone())]).await?;
    let record =
        world.histories().find_map(|history| history.find(&ticket.change)).and_then(|entry| entry.record.clone());
    let Some(record) = record else {
        return Err(apply::not_taken_over(&ticket.name(), TakeoverRefusal::NoRecord));
    };
    if ticket.resumable_policy(&record).is_none() {
        if !session.out.is_json {
            session.out.print(&steps(&session, &entry, &record));
        }
        return Err(StartRefusal::Newer { change: ticket.name() }.into());
    }
    let Some(order) = order else {
        let group = record.plan.group.clone();
        let missing = world.history(&group).newest_first().filter(|entry| entry.record.is_none()).take(EARLIER);
        let missing: Vec<_> = missing.map(|entry| FactQuery::Record(entry.ticket.change.clone())).collect();
        session.cluster.read(&mut world, missing).await?;
        offer(&session, &entry, &record, &world).await;
        return Ok(Exit::Choice);
    };
    let progress = Progress::of_ticket(&ticket, record.plan.steps.len());
    let request = Request::TakeOver { change: &ticket.change, plan: &record.plan, progress: &progress, order };
    // Report the risk to the data first, because it may change the operator's mind about everything else.
    let needs = request.needs(session.own_guard(), &consent(how));
    if let Some(need) = needs.iter().find(|need| matches!(need, Need::DataChanged { .. })) {
        let hint = "add `--ack` to roll back anyway, or use `--keep`";
        return Err(Failure::new(Exit::Choice, format!("not rolled back: {need}"), hint));
    }
    let admitted = admit_takeover(&session, &ticket, request, how).await?;
    apply::follow(&session, admitted, how, None).await
}

/// Checks that this process may take over an unfinished change, for example that the cluster is not read-only. Tells
/// the user if pinnace must first wait to see whether another process is still running the change.
async fn admit_takeover(
    session: &Session,
    ticket: &ChangeTicket,
    request: Request<'_>,
    how: &SharedApplyArgs,
) -> Result<Admitted, Failure> {
    let admitted = admit_change(session, request, how).await?;
    if !is_given_up(ticket, session.cluster.docker.process()) && ticket.held_unit().is_none() {
        session.out.remark(&format!(
            "waiting {1} s to check whether {0} is still running the change",
            ticket.labels.by,
            OWNER_SILENCE_LIMIT.as_secs()
        ));
    }
    Ok(admitted)
}

/// Reports that another tool's deploy has replaced a held canary, and prints the command that ends the change.
fn offer_end_of_hold(session: &Session, change: &str, service: &Service) {
    let mut document = Doc::default();
    let image = short_named(service.image());
    document.title(&format!(
        "change {change} is superseded: another tool deployed {image} to {} while the canary was held",
        service.name
    ));
    let effect = if service.is_held() {
        document.say("that rollout inherited the canary's update policy, so it stalls after its first tasks");
        "restore the update policy, so that the rollout reaches all tasks, and end the change"
    } else {
        "end the change"
    };
    document.gap();
    document.choice(&Command::Resume(change.to_owned(), vec![Flag::Keep]), effect);
    session.out.print(&document);
}

/// Prints the ways to resume a change, each with the images that would result. For a held canary, first prints how the
/// new tasks are doing.
async fn offer(session: &Session, entry: &ChangeEntry, record: &ChangeRecord, world: &World) {
    let (out, ticket) = (&session.out, &entry.ticket);
    if !session.out.is_json
        && let Some(step) = ticket.held_unit().and_then(|at| record.plan.steps.get(at))
        && let Some(query) = step.comparison_query()
        && let Some(service) = world.services.get(&query.service)
    {
        if !step.image().is_some_and(|image| image.holds(service)) {
            return offer_end_of_hold(session, &ticket.name(), service);
        }
        if let Some(comparison) = session.cluster.compare(&query, Default::default()).await {
            super::progress_text::compare(&session.out, &comparison);
        }
    }
    let progress = Progress::of_ticket(ticket, record.plan.steps.len());
    let (plan, progress, history) = (&record.plan, &progress, world.history(&record.plan.group));
    let edited = &edited_by_others(Some(plan), progress, world);
    let contradicted = &contradicted(Some(plan), progress, world);
    let offered =
        CommandContext { plan, progress, history, edited, contradicted, past: None, asks: false, offset: offset() };
    let choices = [
        (Flag::Continue, OperatorCommand::Continue),
        (Flag::RollBack, OperatorCommand::RollBack),
        (Flag::Keep, OperatorCommand::KeepAsIs),
    ]
    .map(|(flag, order)| (flag, rollout::offer(order, offered)));
    if session.out.is_json {
        let choices = choices.map(|(option, effect)| ResumeChoiceEntry { option: option.to_string(), effect }).into();
        let plan = PrintedPlan::of(plan);
        return out.json(&ResumeOffer { change: &ticket.change, outcome: "not-started", plan, choices });
    }
    let mut document = steps(session, entry, record);
    for (at, step) in plan.active() {
        if let (true, Some(unit_progress)) = (contradicted.contains(&at), progress.steps.get(at)) {
            document.paragraph(Tone::Warning.of("  ! "), contradiction_note(step, unit_progress.state));
        } else if edited.contains(&at) {
            document.paragraph(Tone::Warning.of("  ! "), format!("another tool has since changed {}", step.name));
        }
    }
    document.gap();
    for (flag, effect) in choices {
        document.choice(&Command::Resume(ticket.name(), vec![flag]), &effect);
    }
    out.print(&document);
}

/// Describes the state of a change and of each of its steps.
fn steps(session: &Session, entry: &ChangeEntry, record: &ChangeRecord) -> Doc {
    let ticket = &entry.ticket;
    let mut document = Doc::default();
    document.title(&format!("change {} by {} is {}", ticket.name(), ticket.labels.by, entry.outcome()));
    if let Some(question) = ticket.labels.question() {
        let text = match &question.question {
            Question::Held { unit } if let Some(step) = record.plan.steps.get(*unit) => {
                question.question.describe(|_| step.name.clone())
            }
            _ => question.text.clone(),
        };
        document.say(&format!("the change stopped: {text}"));
    }
    let mut table = Table::new(2, &[("", Fit::Whole), ("", Fit::Name), ("", Fit::Wrap)]);
    for (at, step) in record.plan.active() {
        let state = ticket.labels.units.get(at).map_or("untouched", |state| state.word(ticket.labels.is_refused(at)));
        let mut changes = step.change_lines();
        changes.extend(step.parts_alone().map(|parts| format!("restores {parts}")));
        if changes.is_empty() {
            changes.extend(step.difference().map(|difference| format!("{} → {}", difference.from, difference.to)));
        }
        table.row([Text::from(state), step.named(session.out.naming()).into(), changes.join(" · ").into()]);
    }
    document.table(table);
    document
}
