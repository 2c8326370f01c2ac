//! The goal of `plan` and `apply`: an edit of the pins, or the resolution of drift.

use super::pin_edit::{self, EditedPinDoc};
use crate::cli::Failure;
use crate::cli::args::{DriftChoice, PinEditArgs};
use crate::cli::connect::session::Session;
use pinnace_core::plan::{DriftResolution, Goal, Scope};
use pinnace_core::swarm::GroupKey;
use pinnace_core::world::World;

/// Returns the goal for a group, and the edited pin document.
///
/// # Errors
/// If the edit names something unknown, or the record in force cannot be read.
pub async fn goal(
    session: &Session,
    world: &mut World,
    group: GroupKey,
    (edit, drift): (&PinEditArgs, Option<DriftChoice>),
) -> Result<(Goal, EditedPinDoc), Failure> {
    let Some(drift) = drift else {
        let edited = pin_edit::edited(session, world, &group, edit).await?;
        return Ok((Goal::Pins { group, text: edited.text.clone(), set: edited.set.clone() }, edited));
    };
    let how = match drift {
        DriftChoice::ToPin => DriftResolution::Back,
        DriftChoice::Accept => DriftResolution::Accept,
    };
    Ok((Goal::Drift { group, scope: Scope::Group, how }, EditedPinDoc::default()))
}
