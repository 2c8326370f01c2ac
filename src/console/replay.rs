//! `pinnace replay`: the loop that plays a recording in the terminal.

use std::io;
use std::sync::mpsc::RecvTimeoutError;
use std::time::{Duration, Instant};

use ratatui::Frame;
use ratatui::style::{Color, Modifier, Style};
use tokio::runtime::Handle;

use super::event_loop::{self, MsgSender};
use super::player::Player;
use super::screen_recording::ScreenRecording;
use super::start::color_depth;
use super::terminal::{ConsoleTerminal, install_panic_hook};
use super::terminal_input::read_terminal;
use pinnace_core::text::sanitize::clean;
use pinnace_tui::config::ColorDepth;
use pinnace_tui::msg::Msg;
use tokio::task::spawn_blocking;

/// The minimum time between two frames. `CLOCK` is the maximum, which keeps the clock in the status line moving.
const FRAME: Duration = Duration::from_millis(50);
const CLOCK: Duration = Duration::from_millis(500);
/// The key hints for the status line, most important first, because a narrow screen omits the later ones.
const KEYS: [&str; 4] = ["q quit", "space pause", "+ - speed", "left right 10 s"];

/// Plays a recording until the operator quits. `offset` is the time zone, in seconds east of UTC.
///
/// # Errors
/// If there is no terminal, or writing to the terminal fails.
pub async fn replay(recording: ScreenRecording, offset: i32) -> io::Result<()> {
    let handle = Handle::current();
    spawn_blocking(move || play(&handle, recording, offset)).await?
}

fn play(handle: &Handle, recording: ScreenRecording, offset: i32) -> io::Result<()> {
    let depth = color_depth();
    let mut console = ConsoleTerminal::enter(depth)?;
    let (inbox, messages) = MsgSender::new();
    install_panic_hook(|_| ());
    event_loop::watch_signals(handle, &inbox)?;
    event_loop::watch_size(handle, inbox.clone())?;
    read_terminal(inbox, console.answers())?;
    let mut player = Player::new(recording);
    // Start the clock at the first frame. Otherwise, a terminal that is not ready yet would miss the beginning.
    let mut last: Option<Instant> = None;
    loop {
        // A slow terminal gets fewer frames.
        if console.is_ready() {
            console.draw_frame(event_loop::size()?, |frame| draw(frame, &player, depth, offset))?;
            last.get_or_insert_with(Instant::now);
        }
        let message = messages.recv_timeout(player.wait().clamp(FRAME, CLOCK));
        if let Some(last) = &mut last {
            // Cap the elapsed time, because the process may have been suspended.
            player.pass(last.elapsed().min(CLOCK));
            *last = Instant::now();
        }
        match message.map(|message| message.msg) {
            Ok(Msg::Key(key)) if player.press(&key.to_string()).is_break() => return Ok(()),
            Ok(Msg::Terminate) | Err(RecvTimeoutError::Disconnected) => return Ok(()),
            Ok(Msg::Suspend) if event_loop::has_shell() => console.suspend()?,
            Ok(Msg::Continued) => console.take_back()?,
            Ok(Msg::Resize(_)) => console.redraw(),
            _ => {}
        }
    }
}

/// Draws the recorded screen, cropped to the terminal, with the status line below.
fn draw(frame: &mut Frame<'_>, player: &Player, depth: ColorDepth, offset: i32) {
    let area = frame.area();
    let (width, height) = (area.width, area.height.saturating_sub(1));
    let (screen, buffer) = (player.screen(), frame.buffer_mut());
    let (rows, columns) = player.size();
    for (row, column) in (0..rows.min(height)).flat_map(|row| (0..columns.min(width)).map(move |column| (row, column)))
    {
        let Some(cell) = screen.cell(row, column).filter(|cell| !cell.is_wide_continuation()) else { continue };
        let text = if cell.contents().is_ascii() { cell.contents().to_owned() } else { clean(cell.contents()) };
        let is_blank = text.is_empty() || (cell.is_wide() && column + 1 == width);
        buffer[(column, row)].set_symbol(if is_blank { " " } else { &text }).set_style(depth.reduce(style(cell)));
    }
    let mut status = String::new();
    for part in player.status((width, height), offset).into_iter().chain(KEYS.map(str::to_owned)) {
        let gap = if status.is_empty() { " " } else { "  " };
        if status.len() + gap.len() + part.len() <= usize::from(width) {
            status = status + gap + &part;
        }
    }
    let status = format!("{status:<width$}", width = usize::from(width));
    buffer.set_stringn(0, height, status, usize::from(width), Style::new().add_modifier(Modifier::REVERSED));
}

fn style(cell: &vt100::Cell) -> Style {
    let color = |color| match color {
        vt100::Color::Default => Color::Reset,
        vt100::Color::Idx(index) => Color::Indexed(index),
        vt100::Color::Rgb(red, green, blue) => Color::Rgb(red, green, blue),
    };
    let modifiers = [
        (cell.bold(), Modifier::BOLD),
        (cell.dim(), Modifier::DIM),
        (cell.italic(), Modifier::ITALIC),
        (cell.underline(), Modifier::UNDERLINED),
        (cell.inverse(), Modifier::REVERSED),
    ];
    let modifiers = modifiers.into_iter().filter(|(is_set, _)| *is_set).map(|(_, modifier)| modifier).collect();
    Style::new().fg(color(cell.fgcolor())).bg(color(cell.bgcolor())).add_modifier(modifiers)
}
