//! `pinnace plan`: plans an update, without applying it.

use std::path::Path;

use pinnace_core::finding::gathered;
use pinnace_core::plan::{DriftResolution, Goal};
use pinnace_core::world::{World, selector};

use super::planning::PlanWithInput;
use super::{pin_edit, update};
use crate::cli::args::{DriftChoice, PinArgs, PlanArgs};
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure};

/// Prints the plan, and saves it to the file `out` if one is given. Exits with 1 if a finding is an error.
pub async fn run(
    cli: &CliContext,
    group: &str,
    pin_args: &PinArgs,
    ways: &PlanArgs,
    out: Option<&Path>,
) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let mut world = session.world().await?;
    of_pins(&session, &mut world, group, pin_args, ways).await?.show(&session, out, None)
}

/// Plans what `pin_args` asks for: a pin edit, a drift resolution, or an update to the newest images.
///
/// # Errors
/// If an argument names an unknown service, or the journal record with the current pins cannot be read.
pub async fn of_pins(
    session: &Session,
    world: &mut World,
    target: &str,
    pin_args: &PinArgs,
    ways: &PlanArgs,
) -> Result<PlanWithInput, Failure> {
    let (group, scope) = selector::target(world, target)?;
    if let Some(level) = pin_args.update {
        return Box::pin(update::plan(session, world, (&group, &scope), (level, &pin_args.skip), ways)).await;
    }
    if let Some(drift) = pin_args.drift {
        let how = if drift == DriftChoice::ToPin { DriftResolution::Back } else { DriftResolution::Accept };
        return PlanWithInput::up(session, world, Goal::Drift { group, scope, how }, ways).await;
    }
    let edited = pin_edit::edited(session, world, (&group, &scope), &pin_args.edit).await?;
    let goal = Goal::Pins { group, text: edited.text, set: edited.set };
    let mut drawn = PlanWithInput::up(session, world, goal, ways).await?;
    if !edited.remarks.is_empty() {
        drawn.draft.plan.findings = gathered([drawn.draft.plan.findings, edited.remarks].concat());
    }
    Ok(drawn)
}
