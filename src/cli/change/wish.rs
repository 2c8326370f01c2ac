//! What `plan` and `apply` plan: an edit of the pins, the resolution of drift, or the newest images.

use pinnace_core::plan::{DriftResolution, Goal, Scope};
use pinnace_core::swarm::GroupKey;
use pinnace_core::world::World;

use super::planning::PlanWithInput;
use super::{pin_edit, update};
use crate::cli::Failure;
use crate::cli::args::{DriftChoice, PlanArgs, WishArgs};
use crate::cli::connect::session::Session;

/// Plans what the command line asks for.
///
/// # Errors
/// If it names something unknown, or the record in force cannot be read.
pub async fn plan(
    session: &Session,
    world: &mut World,
    (group, scope): (GroupKey, Scope),
    wish: &WishArgs,
    ways: &PlanArgs,
) -> Result<PlanWithInput, Failure> {
    if let Some(level) = wish.update {
        return Box::pin(update::plan(session, world, (&group, &scope), level, ways)).await;
    }
    if let Some(drift) = wish.drift {
        let how = if drift == DriftChoice::ToPin { DriftResolution::Back } else { DriftResolution::Accept };
        return PlanWithInput::up(session, world, Goal::Drift { group, scope, how }, ways).await;
    }
    let mut edited = pin_edit::edited(session, world, (&group, &scope), &wish.edit).await?;
    let goal = Goal::Pins { group, text: edited.text.clone(), set: edited.set.clone() };
    let mut drawn = PlanWithInput::up(session, world, goal, ways).await?;
    edited.remarked(&mut drawn.draft.plan);
    Ok(drawn)
}
