//! Drawing of a state into a test terminal.

use pinnace_core::time::Time;
use pinnace_core::world::Observation;
use pinnace_tui::app::{State, reading_time};
use pinnace_tui::config::Theme;
use pinnace_tui::model::clusters::ClusterId;
use ratatui::Terminal;
use ratatui::backend::TestBackend;
use ratatui::buffer::Buffer;

/// Draws the state into a terminal of this size, which may differ from the size in the state. A plan or a question that
/// was shown just now is drawn as it is once the operator had the time to read it, and what this machine saw earlier was read.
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

/// Draws the state as it is at its own time.
pub fn draw_now(state: &State, (width, height): (u16, u16)) -> Buffer {
    let mut terminal = Terminal::new(TestBackend::new(width, height)).unwrap();
    terminal.draw(|frame| pinnace_tui::app::view::view(frame, state)).unwrap();
    terminal.backend().buffer().clone()
}

/// Returns the lines of text in a buffer.
pub fn lines(buffer: &Buffer) -> Vec<String> {
    let area = buffer.area;
    let line = |y| {
        let mut line = String::new();
        let mut skip = 0;
        for x in 0..area.width {
            if skip > 0 {
                skip -= 1;
                continue;
            }
            line.push_str(buffer[(x, y)].symbol());
            skip = pinnace_tui::wrap::width(buffer[(x, y)].symbol()).saturating_sub(1);
        }
        line.trim_end().to_owned()
    };
    (0..area.height).map(line).collect()
}
