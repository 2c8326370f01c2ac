//! Helpers that draw a state into a test terminal.

use pinnace_core::time::Time;
use pinnace_core::world::Observation;
use pinnace_tui::app::{State, reading_time};
use pinnace_tui::config::Theme;
use pinnace_tui::model::clusters::ClusterId;
use ratatui::Terminal;
use ratatui::backend::TestBackend;
use ratatui::buffer::{Buffer, Cell};

/// Draws the state into a terminal of this size, which may differ from the size in the state.
///
/// The picture shows a settled console: the reading time of a new plan or question has passed, and the stored events
/// have been loaded.
pub fn draw_at(state: &State, size: (u16, u16), theme: &Theme) -> Buffer {
    let mut later = state.clone();
    later.model.now = reading_time::ends_at(state).unwrap_or(state.model.now);
    later.model.opened = Time(later.model.opened.0 - 10_000);
    let world = &mut later.model.clusters[ClusterId::FIRST].world;
    if !world.knows_events() {
        let heard = world.heard.unwrap_or(later.model.now);
        world.apply(Observation::Events(Vec::new()), heard);
    }
    later.model.config.theme = theme.clone();
    draw_now(&later, size)
}

/// Draws the state without advancing its clock.
pub fn draw_now(state: &State, (width, height): (u16, u16)) -> Buffer {
    let mut terminal = Terminal::new(TestBackend::new(width, height)).unwrap();
    pinnace_tui::app::view::view(&mut terminal.get_frame(), state);
    std::mem::take(terminal.current_buffer_mut())
}

/// Returns the lines of text in a buffer.
pub fn lines(buffer: &Buffer) -> Vec<String> {
    let line = |cells: &[Cell]| {
        let mut line = String::new();
        let mut skip = 0;
        for cell in cells {
            if skip > 0 {
                skip -= 1;
                continue;
            }
            let symbol = cell.symbol();
            line.push_str(symbol);
            if symbol.len() > 1 {
                skip = pinnace_pages::wrap::width(symbol).saturating_sub(1);
            }
        }
        line.trim_end().to_owned()
    };
    buffer.content.chunks(usize::from(buffer.area.width).max(1)).map(line).collect()
}
