//! `pinnace node`: lists the nodes, or plans a change to them and applies it.

use pinnace_core::plan::{Goal, NodeAction, NodeLabels};
use pinnace_core::swarm::id::NodeId;
use pinnace_core::world::{World, selector};

use super::apply;
use super::planning::PlanWithInput;
use crate::cli::args::{NodeLabelArgs, NodeOptions, NodeVerb, PlanArgs};
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::failure::usage;
use crate::cli::live::status;
use crate::cli::{Exit, Failure};

/// Runs a `pinnace node` subcommand. All subcommands except `ls` create a plan and apply it, unless the plan is only to
/// be printed or saved.
pub async fn run(cli: &CliContext, verb: &NodeVerb) -> Result<Exit, Failure> {
    let (action, how) = match verb {
        NodeVerb::Drain(how) => (NodeAction::Drain, how),
        NodeVerb::Pause(how) => (NodeAction::Pause, how),
        NodeVerb::Activate(how) => (NodeAction::Activate, how),
        NodeVerb::Promote(how) => (NodeAction::Promote, how),
        NodeVerb::Demote(how) => (NodeAction::Demote, how),
        NodeVerb::Rm(how) => (NodeAction::Remove, how),
        NodeVerb::Ls => return Box::pin(status::run(cli, None, false, status::View::Nodes)).await,
        NodeVerb::Label(how) => return label(cli, how).await,
    };
    let session = Session::open(cli)?;
    let world = session.world().await?;
    let mut ids: Vec<NodeId> = Vec::new();
    for name in &how.nodes {
        let id = selector::node(&world, name)?;
        if !ids.contains(&id) {
            ids.push(id);
        }
    }
    change(&session, world, Goal::nodes(ids, action), &how.options).await
}

async fn label(cli: &CliContext, how: &NodeLabelArgs) -> Result<Exit, Failure> {
    let labels = NodeLabels::read(&how.labels, &how.rm)
        .map_err(|why| usage(why, "write each label as `KEY=VALUE`, and remove one with `--rm KEY`"))?;
    let session = Session::open(cli)?;
    let world = session.world().await?;
    let goal = Goal::labels(selector::node(&world, &how.node)?, labels);
    change(&session, world, goal, &how.options).await
}

async fn change(session: &Session, mut world: World, goal: Goal, how: &NodeOptions) -> Result<Exit, Failure> {
    let ways = PlanArgs { allow: how.allow.clone(), ..PlanArgs::default() };
    let drawn = PlanWithInput::up(session, &mut world, goal, &ways).await?;
    apply::show_or_apply(session, drawn, &how.apply, how.dry_run, how.out.as_deref()).await
}
