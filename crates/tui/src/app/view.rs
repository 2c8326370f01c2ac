//! The view: `view(frame, &State)` draws the state and cannot change it.
//!
//! ```text
//!  header   the place · what needs attention · the age of the data
//!  banner   a problem that concerns everything, while there is one
//!  body     the top screen, and an open dialog in a window
//!  notice   the last notice, until the next key
//!  tour     in the demo, the operator's progress
//!  footer   the keys that work here
//! ```
//!
//! Every view is a function of frame, area, state and theme. The layout follows the size in the state; anything
//! outside of the frame is cut off. Colour is never the only carrier: each status also has a symbol and a word.

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::Line;

use crate::app::{Dialog, State, dialog, footer, header, tour};
use crate::config::{StyleRole, Theme};
use crate::dialogs::part_values::{self, ShownValues};
use crate::dialogs::variables;
use crate::layout::{FrameLayout, LEAST};
use crate::widgets::line_builder;
use crate::wrap::wrapped;

/// Draws the whole screen.
pub fn view(frame: &mut Frame<'_>, state: &State) {
    let all = frame.area();
    frame.buffer_mut().set_style(all, state.model.theme().style(StyleRole::Screen));
    if !state.model.size.is_enough() {
        return too_small(frame, all, state.model.theme());
    }
    let FrameLayout { header, banner: _, body, notice, tour, footer } = state.model.frame_layout();
    header::view(frame, header, state);
    state.top().draw(frame, body, &state.model);
    dialog::view(frame, body, state);
    tour::view(frame, tour, state);
    footer::notice(frame, notice, &state.model);
    footer::view(frame, footer, state);
}

/// Draws the values of variables and parts over the blanks that [`view`] left, if their window is open. Only for a frame that goes
/// to the terminal and nowhere else.
pub fn reveal(frame: &mut Frame<'_>, state: &State, values: &[ShownValues]) {
    let model = &state.model;
    match &state.modal {
        _ if !model.size.is_enough() => {}
        Some(Dialog::Values(dialog)) => {
            part_values::view(frame, model.frame_layout().body, model, dialog, values);
        }
        Some(Dialog::Variables(dialog)) => {
            variables::view::view(frame, model.frame_layout().body, model, dialog, true);
        }
        _ => {}
    }
}

fn too_small(frame: &mut Frame<'_>, all: Rect, theme: &Theme) {
    let text = format!("pinnace needs {}x{}, this is {}x{}", LEAST.width, LEAST.height, all.width, all.height);
    for (row, part) in wrapped(&text, usize::from(all.width)).into_iter().enumerate() {
        line_builder::draw(frame, all, row, &Line::styled(part, theme.style(StyleRole::Text)));
    }
}
