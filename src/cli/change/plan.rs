//! `pinnace plan`: plans an update, without applying it.

use std::path::Path;

use super::planning;
use super::planning::PlanWithInput;
use crate::cli::args::{DriftChoice, PinEditArgs, PlanArgs};
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure};
use pinnace_core::selector;

/// Prints the plan, and saves it to `out` if given; an error among its findings is exit code 1.
pub async fn run(
    stage: &CliContext,
    group: &str,
    (edit, settle): (&PinEditArgs, Option<DriftChoice>),
    ways: &PlanArgs,
    out: Option<&Path>,
    json: bool,
) -> Result<Exit, Failure> {
    let session = Session::open(stage)?;
    let mut world = session.world().await?;
    let target = selector::target(&world, group)?;
    let (goal, mut edited) = planning::goal(&session, &mut world, target, (edit, settle)).await?;
    let mut drawn = PlanWithInput::up(&session, &mut world, goal, ways).await?;
    edited.remarked(&mut drawn.draft.plan);
    drawn.show(&session, out, None, json)
}
