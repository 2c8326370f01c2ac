//! Ignores a key press that was meant for a row which has just disappeared from under the cursor.
//!
//! A row disappears when its service is removed, or when its group is hidden to make room for problems. The key must
//! not change the next row instead.

use std::time::Duration;

use pinnace_core::finding::Severity;

use crate::action::Action;
use crate::model::Model;
use crate::screens::fleet::cluster_lists::name_of;
use crate::screens::fleet::marked_actions::{changes_services, has_marks};
use crate::screens::fleet::rows::FleetRowId;
use crate::screens::fleet::{FleetState, FocusedPane};

/// How long the operator may take to notice that the cursor has moved to another row.
const UNSEEN: Duration = Duration::from_secs(1);

/// True if the action was probably meant for a row that has just disappeared, in which case a warning is shown. Only
/// the first key press after the disappearance is checked.
pub(crate) fn is_for_gone_row(model: &mut Model, fleet: &mut FleetState, action: Action) -> bool {
    let Some(gone) = fleet.gone.take() else { return false };
    let is_on_rows = model.is_on_main_screen() && model.focus.dialog.is_none() && fleet.pane == FocusedPane::Services;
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
