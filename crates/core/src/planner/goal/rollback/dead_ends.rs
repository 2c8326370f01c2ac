//! Explains why a rollback leaves some services unchanged. The findings are attached to the services that stay down,
//! which decides the command's exit code.

use crate::diagnosis::cause::root_cause;
use crate::finding::{Code, Finding, Severity};
use crate::history::{DockerRollback, is_fixed_by_docker_rollback, revisions};
use crate::plan::{PlanKind, Scope};
use crate::planner::Inputs;
use crate::planner::check::other_causes::{copy_is_gone, enable_releases_hint};
use crate::planner::goal::rollback::root_causes::other_cause;
use crate::swarm::{ChangeId, HealthState, Service};
use crate::text::Hint;
use crate::text::command::Command;
use crate::text::command::Flag;
use crate::timeline::{RunVerdict, Workload};

/// Services that the operator asked to roll back but that the plan leaves unchanged, with the reason.
pub(super) struct DeadEnd {
    pub scope: Scope,
    pub cause: DeadEndCause,
    pub services: Vec<String>,
}

#[derive(PartialEq, Eq)]
pub(super) enum DeadEndCause {
    NoneKnown,
    RolledBackBy(ChangeId),
    /// The newest deploy was already rolled back. `Some` holds the id of a change that rolled itself back, and `None`
    /// means that Docker rolled the deploy back.
    TakenBack(Option<ChangeId>),
    /// The newest deploy did not change the services' images.
    ImageStayed,
    /// The failure is caused by another service, which this plan cannot fix.
    Victim,
    /// The service is a one-off service, and a rollback would run it again.
    OneShot,
}

impl DeadEnd {
    pub fn new(scope: &Scope, cause: DeadEndCause, services: &[&Service]) -> Self {
        Self { scope: scope.clone(), cause, services: services.iter().map(|service| service.name.clone()).collect() }
    }
}

/// Returns the findings that explain why services are not rolled back. `others_go` is true if the plan does roll back
/// other services. `offer` is a hint about what could be undone instead.
pub(crate) fn dead_end_findings(
    input: &Inputs<'_>,
    scope: &Scope,
    dead_ends: Vec<DeadEnd>,
    others_go: bool,
    offer: Option<&Hint>,
) -> Vec<Finding> {
    let world = input.world;
    let mut findings = Vec::new();
    // Services that the operator selected individually share one finding.
    let is_choice = matches!(scope, Scope::Services(_));
    let mut chosen = Vec::new();
    let mut chosen_hint = None;
    let outcome = if others_go { "left out" } else { "nothing to do" };
    let none_known = |names: &[String]| match names {
        [] => "nothing to do: no such service".to_owned(),
        _ => format!("{outcome}: no earlier image of {} is known to have worked", names.join(", ")),
    };
    for DeadEnd { scope, cause, mut services } in dead_ends {
        let before = findings.len();
        services.retain(|name| {
            let victim = world
                .service_named(name)
                .filter(|service| world.is_unsettled(service) || root_cause(world, service).is_some());
            let found = victim.and_then(|service| other_cause(input, service, Severity::Info));
            let Some(found) = found else { return true };
            let finding =
                Finding::new(Severity::Info, Code::NoWayBack, name.clone(), format!("{outcome}: {}", found.message));
            findings.push(finding.hint(found.hint).on([name.clone()]));
            false
        });
        if services.is_empty() && findings.len() > before {
            continue;
        }
        let subject = match scope {
            Scope::Member(name) | Scope::Service(name) => name,
            Scope::Group | Scope::Services(_) => input.group.to_string(),
        };
        let names = services.join(", ");
        let name = if services.len() == 1 && !is_choice { names.clone() } else { "SERVICE".to_owned() };
        let mut hint = offer.cloned().unwrap_or_else(|| {
            "choose another target with "
                + Flag::To("CHANGE".to_owned())
                + " or "
                + Flag::To("IMAGE".to_owned())
                + "; "
                + Command::History(Some(name.clone())).lists("both")
        });
        let needless = match cause {
            DeadEndCause::RolledBackBy(change) => {
                let change = input.history.name_of(&change);
                Some(format!("the latest change, {change}, was already a rollback"))
            }
            DeadEndCause::TakenBack(Some(change)) => {
                let change = input.history.name_of(&change);
                Some(format!("the latest change, {change}, was already rolled back"))
            }
            DeadEndCause::TakenBack(None) => Some(format!("the latest deploy of {names} was already rolled back")),
            DeadEndCause::ImageStayed => Some(format!("the latest deploy did not change the image of {names}")),
            DeadEndCause::OneShot => {
                hint = format!("if another run is harmless, roll it back by name: {}", Command::rollback(&name)).into();
                let is_periodic = world
                    .service_named(&names)
                    .is_some_and(|service| world.timeline(service).workload == Workload::Periodic);
                Some(if is_periodic {
                    format!("rolling back {names} would start a run")
                } else {
                    format!("{names} is a one-off service, and a rollback would run it again")
                })
            }
            DeadEndCause::NoneKnown | DeadEndCause::Victim => world
                .service_named(&names)
                .filter(|service| is_fixed_by_docker_rollback(&input.past(service)))
                .and_then(|service| Some(DockerRollback::of(world, input.group, service)?.describe())),
        };
        if let Some(why) = needless {
            let finding = Finding::new(Severity::Info, Code::NothingToDo, subject, format!("{outcome}: {why}"));
            findings.push(finding.hint(hint).on(down(input, &services)));
            continue;
        }
        let parts_are_lost = services.iter().filter_map(|name| failed_revisions_differ(input, name)).max();
        let choose = Command::Revisions(name.clone()).lists("earlier revisions: choose one with ")
            + Flag::To("IMAGE".to_owned())
            + ", or pin the image that you want";
        let hint = match (offer, parts_are_lost) {
            (Some(offer), _) => offer.clone(),
            // The journal records images, but not the other settings.
            (None, Some(true)) => copy_is_gone(world, &name),
            (None, Some(false)) => {
                choose
                    + "; if more than the image changed, no copy of the working spec is left"
                    + enable_releases_hint(world)
            }
            (None, None) => match input.history.newest_first().next() {
                Some(entry)
                    if entry.ticket.labels.kind() == Some(PlanKind::Scale.as_str()) && !entry.left_nothing() =>
                {
                    choose + "; " + Command::Undo(entry.ticket.name()) + " undoes the last scale change"
                }
                _ => choose,
            },
        };
        if is_choice && world.service_named(&subject).is_some() {
            chosen.push(subject);
            chosen_hint.get_or_insert(hint);
            continue;
        }
        let (severity, message) = if parts_are_lost == Some(true) {
            let severity = if others_go { Severity::Info } else { Severity::Error };
            (severity, format!("{outcome}: all revisions of {names} that Docker still keeps have failed"))
        } else {
            (Severity::Info, none_known(&services))
        };
        findings.push(Finding::new(severity, Code::NoWayBack, subject, message).hint(hint).on(down(input, &services)));
    }
    if let Some(hint) = chosen_hint {
        let finding = input.finding(Severity::Info, Code::NoWayBack, none_known(&chosen));
        findings.push(finding.hint(hint).on(down(input, &chosen)));
    }
    findings
}

fn down(input: &Inputs<'_>, names: &[String]) -> Vec<String> {
    let mut down = Vec::new();
    for service in names.iter().filter_map(|name| input.world.service_named(name)) {
        let state = input.world.state(&service.id);
        if state.is_trouble() && state != HealthState::HeldLong {
            down.push(service.name.clone());
        }
    }
    down
}

/// If a service has been updated and all of its known revisions have failed, returns whether those revisions differ in
/// more than their images. Returns `None` for any other service.
fn failed_revisions_differ(input: &Inputs<'_>, name: &str) -> Option<bool> {
    let service = input.world.service_named(name)?;
    let all = revisions(input.world, service);
    if service.previous.is_none() || all.iter().any(|revision| revision.verdict != RunVerdict::FailedHere) {
        return None;
    }
    let present = all.first()?;
    Some(all.iter().any(|revision| present.has_other_parts(revision)))
}
