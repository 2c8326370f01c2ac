//! `pinnace node`: plans a change of nodes, and applies it.

use super::apply;
use super::planning::PlanWithInput;
use crate::cli::args::{NodeVerb, PlanArgs};
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure};
use pinnace_core::plan::{Goal, NodeAction};
use pinnace_core::swarm::id::NodeId;
use pinnace_core::swarm::selector;

/// Plans a change of nodes, and applies it unless it has only to be shown or saved.
pub async fn run(cli: &CliContext, verb: &NodeVerb) -> Result<Exit, Failure> {
    let (action, how) = match verb {
        NodeVerb::Drain(how) => (NodeAction::Drain, how),
        NodeVerb::Pause(how) => (NodeAction::Pause, how),
        NodeVerb::Activate(how) => (NodeAction::Activate, how),
        NodeVerb::Promote(how) => (NodeAction::Promote, how),
        NodeVerb::Demote(how) => (NodeAction::Demote, how),
        NodeVerb::Rm(how) => (NodeAction::Remove, how),
    };
    let session = Session::open(cli)?;
    let mut world = session.world().await?;
    let mut ids: Vec<NodeId> = Vec::new();
    for name in &how.nodes {
        let id = selector::node(&world, name)?;
        if !ids.contains(&id) {
            ids.push(id);
        }
    }
    let ways = PlanArgs { allow: how.allow.clone(), ..PlanArgs::default() };
    let drawn = PlanWithInput::up(&session, &mut world, Goal::nodes(ids, action), &ways).await?;
    apply::show_or_apply(&session, drawn, &how.apply, how.dry_run, how.out.as_deref(), how.json).await
}
