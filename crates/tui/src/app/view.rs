//! Draws the state, without changing it.
//!
//! The layout uses the terminal size that is stored in the state, and anything outside the frame is clipped. Colour
//! never carries meaning alone: each status also has a symbol and a word.

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::style::{Modifier, Style};
use ratatui::text::Line;

use crate::app::{Dialog, State, dialog, footer, header, tour};
use crate::ascii;
use crate::config::{StyleRole, Theme};
use crate::dialogs::part_values::{self, ShownValues};
use crate::dialogs::variables;
use crate::layout::LEAST;
use crate::model::Model;
use crate::screens::fleet;
use crate::widgets::line_builder;
use pinnace_pages::wrap::wrapped;

/// Draws one complete frame: the header, the top screen, any dialog and the footer.
pub fn view(frame: &mut Frame<'_>, state: &State) {
    let (all, model) = (frame.area(), &state.model);
    let screen = model.theme().style(StyleRole::Screen);
    if screen != Style::default() {
        for cell in &mut frame.buffer_mut().content {
            cell.set_style(screen);
        }
    }
    if !model.size.is_enough() {
        return too_small(frame, all, model.theme());
    }
    let layout = model.frame_layout();
    header::view(frame, &layout, state);
    fleet::lists::view(frame, layout.lists, model, &state.fleet);
    state.top().draw(frame, model);
    if dialog::covers_screen(state) {
        dim(frame, layout.dialogs());
    }
    dialog::view(frame, layout.dialogs(), state);
    footer::notice(frame, layout.notice, model);
    tour::view(frame, layout.tour, state);
    footer::view(frame, layout.footer, state);
    fit_terminal(frame, model);
}

fn dim(frame: &mut Frame<'_>, area: Rect) {
    frame.buffer_mut().set_style(area, Style::new().add_modifier(Modifier::DIM).remove_modifier(Modifier::BOLD));
}

fn fit_terminal(frame: &mut Frame<'_>, model: &Model) {
    if model.config.settings.ascii {
        ascii::restrict(frame.buffer_mut());
    }
}

/// Draws possibly secret values over the placeholders that [`view`] left in the open dialog. Call this only for a frame
/// that goes to the terminal and is not recorded.
pub fn reveal(frame: &mut Frame<'_>, state: &State, values: &[ShownValues]) {
    let model = &state.model;
    match &state.modal {
        _ if !model.size.is_enough() => {}
        Some(Dialog::Values(dialog)) => {
            part_values::view(frame, model.frame_layout().dialogs(), model, dialog, values);
        }
        Some(Dialog::Variables(dialog)) => {
            variables::view::view(frame, model.frame_layout().dialogs(), model, dialog, true);
        }
        _ => return,
    }
    fit_terminal(frame, model);
}

fn too_small(frame: &mut Frame<'_>, all: Rect, theme: &Theme) {
    let text = format!(
        "pinnace needs a terminal of {}x{}; this one is {}x{}",
        LEAST.width, LEAST.height, all.width, all.height
    );
    for (row, part) in wrapped(&text, usize::from(all.width)).into_iter().enumerate() {
        line_builder::draw(frame, all, row, &Line::styled(part, theme.style(StyleRole::Text)));
    }
}
