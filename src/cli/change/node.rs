//! `pinnace node`: plans a change of nodes, and applies it.

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand};

use super::apply;
use super::planning::PlanWithInput;
use crate::cli::Exit;
use crate::cli::args::{PlanArgs, SharedApplyArgs};
use crate::cli::connect::session::{CliContext, Failure, Session};
use pinnace_core::plan::{Goal, NodeAction};
use pinnace_core::selector;

/// The subcommands of `node`.
#[derive(Clone, Debug, Subcommand)]
pub enum NodeVerb {
    /// Move the tasks away from nodes, for maintenance: what stops and what returns is shown first
    Drain(NodeArgs),
    /// Let nodes take no new tasks; those that run there stay
    Pause(NodeArgs),
    /// Let nodes take tasks again
    Activate(NodeArgs),
    /// Make nodes managers
    Promote(NodeArgs),
    /// Make managers workers
    Demote(NodeArgs),
    /// Remove nodes that are down and never come back; a manager has to be demoted first
    #[command(alias = "remove")]
    Rm(NodeArgs),
}

/// Options for verbs that change nodes.
#[derive(Clone, Debug, ClapArgs)]
// It is about images, and kept so that scripts can pass the same options everywhere.
#[command(mut_arg("unverified", |arg| arg.hide(true)))]
pub struct NodeArgs {
    /// Host name of a node, or its id or the beginning of it; several nodes are changed one after another
    #[arg(value_name = "NODE", required = true)]
    pub nodes: Vec<String>,
    /// Print the plan, and do not apply it
    #[arg(long, help_heading = "Output")]
    pub dry_run: bool,
    /// Save the plan to this file for `pinnace apply FILE`, and do not apply it
    #[arg(long, value_name = "FILE", help_heading = "Output")]
    pub out: Option<PathBuf>,
    /// Options for applying the plan
    #[command(flatten)]
    pub apply: SharedApplyArgs,
    /// Print JSON
    #[arg(long, help_heading = "Output")]
    pub json: bool,
}

/// Plans a change of nodes, and applies it unless it has only to be shown or saved.
pub async fn run(stage: &CliContext, verb: &NodeVerb) -> Result<Exit, Failure> {
    let (action, how) = match verb {
        NodeVerb::Drain(how) => (NodeAction::Drain, how),
        NodeVerb::Pause(how) => (NodeAction::Pause, how),
        NodeVerb::Activate(how) => (NodeAction::Activate, how),
        NodeVerb::Promote(how) => (NodeAction::Promote, how),
        NodeVerb::Demote(how) => (NodeAction::Demote, how),
        NodeVerb::Rm(how) => (NodeAction::Remove, how),
    };
    let session = Session::open(stage)?;
    let mut world = session.world().await?;
    let mut ids: Vec<String> = Vec::new();
    for name in &how.nodes {
        let id = selector::node(&world, name)?;
        if !ids.contains(&id) {
            ids.push(id);
        }
    }
    let drawn = PlanWithInput::up(&session, &mut world, Goal::nodes(ids, action), &PlanArgs::default()).await?;
    if how.dry_run || how.out.is_some() {
        return drawn.show(&session, how.out.as_deref(), how.json);
    }
    apply::carry_out(&session, drawn.draft, &how.apply, how.json).await
}
