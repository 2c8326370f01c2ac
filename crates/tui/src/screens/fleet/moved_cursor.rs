//! Keys that were meant for the row under the cursor just before it went: its service was removed, or its group was
//! left out to make room for trouble. The next row must not be changed in its place.

use std::time::Duration;

use pinnace_core::finding::Severity;

use crate::action::Action;
use crate::model::Model;
use crate::screens::fleet::cluster_lists::name_of;
use crate::screens::fleet::marked_actions::{changes_services, has_marks};
use crate::screens::fleet::rows::FleetRowId;
use crate::screens::fleet::{FleetState, FocusedPane};

/// The time in which an operator may not have seen yet that the cursor is on another row.
const UNSEEN: Duration = Duration::from_secs(1);

/// Takes note of a key. Returns whether it was meant for a row that is gone, and says so.
pub(crate) fn is_for_gone_row(model: &mut Model, fleet: &mut FleetState, action: Action) -> bool {
    let Some(gone) = fleet.gone.take() else { return false };
    let is_on_rows = model.is_at_home() && model.focus.dialog.is_none() && fleet.pane == FocusedPane::Services;
    let acts_on_row = match action {
        Action::Mark => true,
        Action::Pins => !has_marks(model, fleet),
        _ => changes_services(action) && !has_marks(model, fleet),
    };
    if !is_on_rows || !acts_on_row || model.now.since(gone.at) >= UNSEEN {
        return false;
    }
    let next = fleet.row().filter(|row| row.id() != FleetRowId::Cluster).and_then(name_of);
    let hint = next.map(|next| format!("{next} is now selected; press the key again to act on it"));
    let text = format!("{}: {} is no longer listed", action.label(), gone.name);
    model.say(Severity::Warning, text, hint.unwrap_or_default());
    true
}
