//! `pinnace resume SERVICE` and `pinnace resume STACK`: finishes an update that Docker has paused.

use pinnace_core::plan::{Goal, PlanOptions};
use pinnace_core::swarm::{GroupKey, Service};
use pinnace_core::text::command::Command;
use pinnace_core::text::sanitize::quoted;
use pinnace_core::wire::v1::{ResumeChoiceEntry, UpdateOffer};
use pinnace_core::world::{World, selector};
use pinnace_pages::Doc;

use super::apply;
use super::planning::PlanWithInput;
use crate::cli::args::SharedApplyArgs;
use crate::cli::connect::session::Session;
use crate::cli::{Exit, Failure, usage};

const EFFECT: &str = "finish the update: Docker replaces the remaining old tasks";

/// Finds the service whose update Docker has paused. `name` is a service or a stack. Returns `None` if the stack has an
/// unfinished pinnace change, which takes precedence.
///
/// # Errors
/// If several services of the stack are paused.
pub(super) fn find(world: &World, name: &str) -> Result<Option<Service>, Failure> {
    let Ok((group, scope)) = selector::target(world, name) else { return Ok(None) };
    if world.history(&group).unfinished().is_some() {
        return Ok(None);
    }
    let paused: Vec<&Service> =
        world.members(&group).filter(|service| scope.holds(service) && world.can_finish_update(service)).collect();
    if paused.len() > 1 {
        let names: Vec<&str> = paused.iter().map(|service| service.name.as_str()).collect();
        return Err(usage(
            format!("Docker has paused the updates of {}", names.join(", ")),
            "resume them one at a time, starting with " + Command::Resume(quoted(names[0]), Vec::new()),
        ));
    }
    Ok(paused.first().copied().cloned())
}

pub(super) async fn finish(
    session: &Session,
    world: &mut World,
    service: &Service,
    how: &SharedApplyArgs,
) -> Result<Exit, Failure> {
    let goal = Goal::Finish { group: GroupKey::of(service), service: service.name.clone() };
    let drawn = PlanWithInput::with_options(session, world, goal, PlanOptions::default()).await?;
    apply::show_or_apply(session, drawn, how, false, None).await
}

pub(super) fn offer(session: &Session, world: &World, service: &Service) -> Exit {
    if session.out.is_json {
        let choices = vec![ResumeChoiceEntry { option: "--continue".to_owned(), effect: EFFECT.to_owned() }];
        session.out.json(&UpdateOffer { service: &service.name, outcome: "not-started", choices });
    } else {
        let mut document = Doc::default();
        let is_doubtful = !world.is_halted(service);
        let because = if is_doubtful { ", and its new tasks are not known to stay up" } else { "" };
        document.title(&format!("Docker has paused the update of {}{because}", service.name));
        document.gap();
        let mut choices = [
            (Command::FinishUpdate(service.name.clone()), EFFECT),
            (Command::rollback(&service.name), "roll back to the last working revision"),
        ];
        if is_doubtful {
            choices.reverse();
        }
        for (command, effect) in &choices {
            document.choice(command, effect);
        }
        session.out.print(&document);
    }
    Exit::Choice
}
