//! Measures the bytes that the console sends for each key press. On a slow connection, these bytes determine the delay.

use pinnace::console::frame_encoder::FrameEncoder;
use pinnace_tui::config::ColorDepth;
use ratatui::backend::{Backend as _, CrosstermBackend};
use ratatui::buffer::Buffer;

use crate::scripts::diagnosis::demo_world::demo;
use crate::scripts::keys::Desk;
use crate::support::sample;
use crate::support::terminal::blank_screen;

/// Two terminal emulators that receive the same frames: one from pinnace's compact encoder, and one from ratatui's
/// backend.
struct TwoScreens {
    encoder: FrameEncoder,
    last: Buffer,
    short: vt100::Parser,
    plain: vt100::Parser,
}

impl TwoScreens {
    fn new((width, height): (u16, u16)) -> Self {
        let parser = || blank_screen(height, width);
        let last = Buffer::empty(ratatui::layout::Rect::new(0, 0, width, height));
        Self { encoder: FrameEncoder::new(ColorDepth::True), last, short: parser(), plain: parser() }
    }

    /// Draws the next frame, and returns its size in bytes.
    fn draw(&mut self, next: Buffer) -> usize {
        let short = self.encoder.encode(self.last.diff(&next).into_iter());
        let mut plain = Vec::new();
        CrosstermBackend::new(&mut plain).draw(self.last.diff(&next).into_iter()).unwrap();
        self.short.process(short.as_bytes());
        self.plain.process(&plain);
        self.last = next;
        short.len()
    }

    /// Panics unless both terminals look the same.
    fn assert_same(&self) {
        let [height, width] = <[_; 2]>::from(self.plain.screen().size()).map(u16::from);
        for (row, column) in (0..height).flat_map(|row| (0..width).map(move |column| (row, column))) {
            let look = |parser: &vt100::Parser| {
                let cell = parser.screen().cell(row, column).unwrap();
                let text = cell.contents().trim().to_owned();
                let ground = (cell.bgcolor(), cell.inverse(), cell.underline());
                let of_text = (!text.is_empty()).then(|| (cell.fgcolor(), cell.bold(), cell.dim(), cell.italic()));
                (text, ground, of_text)
            };
            assert_eq!(look(&self.short), look(&self.plain), "row {row}, column {column}");
        }
    }
}

/// Moves the cursor through the demo's fleet. Returns the sorted byte counts of the key presses, including redraws
/// caused by later responses.
async fn sizes(size: (u16, u16)) -> Vec<usize> {
    let (_swarm, operator) = demo();
    let mut desk = Desk::open(&operator, size);
    desk.wait("the first screen", 10, |text| text.contains("R roll back to")).await;
    desk.idle(5).await;
    desk.press("home");
    let mut screens = TwoScreens::new(size);
    screens.draw(desk.buffer());
    let mut sizes = Vec::new();
    for key in ["j"; 24].into_iter().chain(["k"; 24]) {
        desk.press(key);
        let mut cost = screens.draw(desk.buffer());
        for _ in 0..4 {
            desk.pass(50, |_| ()).await;
            cost += screens.draw(desk.buffer());
        }
        screens.assert_same();
        sizes.push(cost);
    }
    // At the end of the list, a key changes nothing.
    sizes.retain(|size| *size > 0);
    sizes.sort_unstable();
    sizes
}

/// The limits assume true colour, whose escape codes are twice as long as 256-colour codes. The largest frames have a
/// pane full of log lines. The larger screens fit the whole list, because scrolling by one line rewrites every row.
#[tokio::test(start_paused = true)]
async fn a_cursor_move_costs_little() {
    let screens = [((80, 24), [1000, 1500]), ((120, 44), [1000, 2400]), ((200, 60), [1000, 4000])];
    for (size, limits) in screens.into_iter().take(sample::amount(2, 3)) {
        let sizes = sizes(size).await;
        let (median, most) = (sizes[sizes.len() / 2], sizes[sizes.len() - 1]);
        assert!(median < limits[0] && most < limits[1], "{size:?}: median {median}, most {most}\n{sizes:?}");
    }
}
