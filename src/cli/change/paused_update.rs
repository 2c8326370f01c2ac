//! `pinnace resume SERVICE`: finishes an update that Docker has paused.

use pinnace_core::plan::{Goal, PlanOptions};
use pinnace_core::swarm::{GroupKey, Service};
use pinnace_core::text::command::Command;
use pinnace_core::wire::v1::{Choice, UpdateOffer};
use pinnace_core::world::World;

use super::planning::PlanWithInput;
use super::{apply, scale};
use crate::cli::args::SharedApplyArgs;
use crate::cli::connect::session::Session;
use crate::cli::{Exit, Failure};
use crate::out::Document;

const EFFECT: &str = "finish the update: Docker replaces the tasks that are still old";

/// Returns the service of this name if its update is paused. An unfinished change of its group comes first.
pub(super) fn find(world: &World, name: &str) -> Option<Service> {
    let (group, service) = scale::service(world, name).ok()?;
    (world.history(&group).unfinished().is_none() && world.can_finish_update(service)).then(|| service.clone())
}

pub(super) async fn finish(
    session: &Session,
    world: &mut World,
    service: &Service,
    how: &SharedApplyArgs,
    json: bool,
) -> Result<Exit, Failure> {
    let goal = Goal::Finish { group: GroupKey::of(service), service: service.name.clone() };
    let drawn = PlanWithInput::with_options(session, world, goal, PlanOptions::default()).await?;
    apply::show_or_apply(session, drawn, how, false, None, json).await
}

pub(super) fn offer(session: &Session, service: &Service, json: bool) -> Exit {
    if json {
        let choices = vec![Choice { option: "--continue".to_owned(), effect: EFFECT.to_owned() }];
        session.out.json(&UpdateOffer { service: &service.name, outcome: "not-started", choices });
    } else {
        let mut document = Document::default();
        document.title(&format!("Docker has paused the update of {}", service.name));
        document.gap();
        document.choice(&Command::FinishUpdate(service.name.clone()), EFFECT);
        document.choice(&Command::rollback(&service.name), "go back to what worked");
        session.out.print(&document);
    }
    Exit::Choice
}
