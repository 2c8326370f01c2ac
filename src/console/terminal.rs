//! Sets up the terminal for the console, draws on it, and always restores it, even after a panic. Start at
//! [`ConsoleTerminal`].
//!
//! Frames are skipped, not queued, while the terminal has not yet shown the earlier frames.

use std::io::{self, IsTerminal as _, Write};
use std::panic;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{OnceLock, mpsc};
use std::thread::{self, ThreadId};
use std::time::Duration;

use crossterm::clipboard::CopyToClipboard;
use crossterm::event::{DisableBracketedPaste, EnableBracketedPaste};
use crossterm::terminal::{EnterAlternateScreen, LeaveAlternateScreen, disable_raw_mode, enable_raw_mode};
use crossterm::{Command as _, cursor, queue, style};
use ratatui::layout::Rect;
use ratatui::{Frame, Terminal, TerminalOptions, Viewport};
use rustix::process::{Signal, kill_current_process_group};

use pinnace_core::settings::NotificationKind;
use pinnace_tui::app::{Dialog, State, view};
use pinnace_tui::config::ColorDepth;
use pinnace_tui::layout::TerminalSize;

use super::frame_backend::FrameBackend;
use super::frame_writer::{FrameWriter, OWNS_TERMINAL};
use super::screen_recorder::ScreenRecorder;
use super::screen_values::ScreenValues;
use super::task_shell::TaskShell;

/// The id of the drawing thread. Only a panic on this thread ends the console.
static DRAWS: OnceLock<ThreadId> = OnceLock::new();

/// True while mouse reporting is enabled.
static MOUSE: AtomicBool = AtomicBool::new(false);

/// Enables reporting of clicks and the wheel. crossterm's own sequence also requests every mouse movement, which would
/// waste bandwidth on slow connections.
const MOUSE_ON: &str = "\x1b[?1000h\x1b[?1006h";
const MOUSE_OFF: &str = "\x1b[?1006l\x1b[?1000l";

/// How long restoring the terminal may take, in case the terminal accepts no output.
const RESTORE_TIMEOUT: Duration = Duration::from_secs(1);

/// The terminal while the console owns it. Dropping this value restores the terminal.
pub struct ConsoleTerminal {
    terminal: Terminal<FrameBackend<FrameWriter>>,
    /// A second screen for `--record`. Its frames are drawn separately, so that the recording never contains values
    /// that only the operator may see.
    recorded: Option<Terminal<FrameBackend<io::Sink>>>,
    /// The spec values, such as environment variables, that a rollback's dialog reveals. They stay in memory only while
    /// the dialog is open.
    pub(super) values: ScreenValues,
    outlet: FrameWriter,
    /// The window title that was last set, to avoid sending the same title again.
    title: Option<String>,
    /// True if the screen may differ from the last frame, so that the next frame must be drawn in full.
    is_stale: bool,
    shell: Option<TaskShell>,
}

impl ConsoleTerminal {
    /// Switches the terminal to raw mode and the alternate screen. Fails if stdin or stdout is not a terminal.
    pub fn enter(depth: ColorDepth) -> io::Result<Self> {
        if !io::stdin().is_terminal() || !io::stdout().is_terminal() {
            return Err(io::Error::new(
                io::ErrorKind::Unsupported,
                "the console needs a terminal, but stdin or stdout is not one (over ssh, use `ssh -t`); \
                 `pinnace status` works without a terminal",
            ));
        }
        if std::env::var_os("TERM").is_some_and(|term| term == "dumb") {
            return Err(io::Error::new(
                io::ErrorKind::Unsupported,
                "the console needs a terminal that can move its cursor, but TERM is `dumb`; `pinnace status`, \
                 `plan`, `apply`, `rollback`, `events` and `logs` print plain lines",
            ));
        }
        let mut outlet = FrameWriter::new()?;
        enable_raw_mode()?;
        OWNS_TERMINAL.store(true, Ordering::SeqCst);
        let terminal = set_up(&mut outlet).and_then(|()| fixed(FrameBackend::new(outlet.clone(), depth, None)));
        let terminal = terminal.inspect_err(|_| restore())?;
        Ok(Self {
            terminal,
            recorded: None,
            values: ScreenValues::default(),
            outlet,
            title: None,
            is_stale: true,
            shell: None,
        })
    }

    /// Restores the terminal for the shell, and stops the process group.
    ///
    /// This may return before the process has stopped, because the signal can reach another thread first. Setting the
    /// terminal up again here could take it away from the shell, so that happens only on SIGCONT.
    pub fn suspend(&self) -> io::Result<()> {
        self.wait_for_frames();
        restore();
        Ok(kill_current_process_group(Signal::STOP)?)
    }

    /// Hands the terminal to the command `words`. Frames are dropped until [`Self::return_from_shell`] takes the
    /// terminal back.
    pub(super) fn open_shell(&mut self, words: &[String]) {
        self.wait_for_frames();
        restore();
        self.shell = Some(TaskShell::start(words));
    }

    /// Takes the terminal back if an interactive shell has just exited. Returns true in that case.
    pub(super) fn return_from_shell(&mut self) -> io::Result<bool> {
        let is_over = self.shell.as_mut().map_or(Ok(false), TaskShell::is_over)?;
        if is_over {
            self.shell = None;
            self.take_back()?;
        }
        Ok(is_over)
    }

    /// Sets the terminal up again after a suspend or a shell, either of which may have changed its modes.
    pub fn take_back(&mut self) -> io::Result<()> {
        if self.shell.is_some() {
            return Ok(());
        }
        // Disable raw mode first, because crossterm does nothing if it believes that raw mode is already on.
        disable_raw_mode()?;
        enable_raw_mode()?;
        OWNS_TERMINAL.store(true, Ordering::SeqCst);
        self.outlet.forget_frames();
        set_up(&mut self.outlet)?;
        // The next frame sets the title and the mouse mode again.
        self.title = None;
        MOUSE.store(false, Ordering::SeqCst);
        self.is_stale = true;
        Ok(())
    }

    /// Waits, with a timeout, until the terminal has acknowledged all frames. Otherwise, the shell would read the
    /// terminal's answers as keys.
    fn wait_for_frames(&self) {
        let mut waited = Duration::ZERO;
        while !self.outlet.is_done() && waited < RESTORE_TIMEOUT {
            thread::sleep(Duration::from_millis(5));
            waited += Duration::from_millis(5);
        }
    }

    /// True if the terminal has caught up enough to accept another frame.
    pub fn is_ready(&self) -> bool {
        self.outlet.is_ready()
    }

    /// Returns a callback that must be called each time the terminal answers a status query.
    pub fn answers(&self) -> impl Fn() + Send + use<> {
        self.outlet.answers()
    }

    /// Draws a frame, using the screen size stored in `state` rather than the terminal's current size.
    pub fn draw(&mut self, state: &State) -> io::Result<()> {
        let size = state.model.size;
        if let Some(recorded) = &mut self.recorded {
            draw_on(recorded, size, self.is_stale, |frame| view::view(frame, state))?;
        }
        let values = self.values.clone();
        // Spec values are kept in memory only while a dialog shows them.
        if !state.modal.as_ref().is_some_and(Dialog::shows_values) {
            values.lock().clear();
        }
        self.draw_frame(size, |frame| {
            view::view(frame, state);
            view::reveal(frame, state, &values.lock());
        })
    }

    pub fn draw_frame(&mut self, size: TerminalSize, view: impl FnOnce(&mut Frame<'_>)) -> io::Result<()> {
        draw_on(&mut self.terminal, size, std::mem::take(&mut self.is_stale), view)
    }

    /// Sends all following frames to `recorder` as well, encoded with the colour depth `depth`.
    pub fn record(&mut self, recorder: ScreenRecorder, depth: ColorDepth) -> io::Result<()> {
        self.recorded = Some(fixed(FrameBackend::new(io::sink(), depth, Some(recorder)))?);
        Ok(())
    }

    /// Marks the screen as unknown, so that the next frame is drawn in full.
    pub fn redraw(&mut self) {
        self.is_stale = true;
    }

    /// Sets the title of the terminal's window, if it differs from the last one.
    pub fn set_title(&mut self, title: Option<String>) -> io::Result<()> {
        if title == self.title || !has_title() {
            return Ok(());
        }
        // A control character would end the title sequence, and print the rest of the title on the screen.
        let text: String =
            title.iter().flat_map(|title| title.chars()).filter(|character| !character.is_control()).collect();
        self.title = title;
        write!(self.outlet, "\x1b]2;{text}\x1b\\")?;
        self.outlet.flush()
    }

    /// Turns mouse reporting on or off. While reporting is off, the terminal uses the mouse to select text.
    pub fn set_mouse(&mut self, is_on: bool) -> io::Result<()> {
        if MOUSE.swap(is_on, Ordering::SeqCst) == is_on {
            return Ok(());
        }
        self.outlet.write_all(if is_on { MOUSE_ON } else { MOUSE_OFF }.as_bytes())?;
        self.outlet.flush()
    }

    /// Alerts the operator with the terminal bell or a desktop notification, depending on `kind`.
    pub fn notify(&mut self, kind: NotificationKind, text: &str) -> io::Result<()> {
        let text: String = text.chars().filter(|character| !character.is_control()).collect();
        match kind {
            NotificationKind::None => return Ok(()),
            NotificationKind::Bell => self.outlet.write_all(b"\x07")?,
            NotificationKind::Desktop | NotificationKind::Osc777 => {
                let around = Multiplexer::of(|name| std::env::var_os(name).is_some());
                let start = if kind == NotificationKind::Desktop { "9;pinnace: " } else { "777;notify;pinnace;" };
                let sequence = format!("\x1b]{start}{text}\x1b\\");
                self.outlet.write_all(around.passed_through(&sequence).as_bytes())?;
            }
        }
        self.outlet.flush()
    }

    /// Asks the terminal to copy a text to the operator's clipboard (OSC 52). The terminal does not report whether the
    /// copy worked.
    pub fn copy(&mut self, text: &str) -> io::Result<()> {
        let mut sequence = String::new();
        CopyToClipboard::to_clipboard_from(text).write_ansi(&mut sequence).map_err(io::Error::other)?;
        let around = Multiplexer::of(|name| std::env::var_os(name).is_some());
        self.outlet.write_all(around.passed_through(&sequence).as_bytes())?;
        if around == Multiplexer::Tmux {
            let text = text.to_owned();
            // Ignore a failure: the notice names a file that contains the text anyway.
            std::thread::spawn(move || drop(load_tmux_buffer(&text)));
        }
        self.outlet.flush()
    }
}

/// Loads a text into tmux's paste buffer, because tmux ignores the clipboard sequence by default. Since tmux 3.2, `-w`
/// also forwards the text to the outer terminal.
fn load_tmux_buffer(text: &str) -> io::Result<()> {
    for arguments in [&["load-buffer", "-w", "-"][..], &["load-buffer", "-"]] {
        let mut tmux = Command::new("tmux");
        let mut child =
            tmux.args(arguments).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
        let written = child.stdin.take().map(|mut input| input.write_all(text.as_bytes()));
        if child.wait()?.success() {
            return written.unwrap_or(Ok(()));
        }
    }
    Ok(())
}

fn set_up(outlet: &mut FrameWriter) -> io::Result<()> {
    queue!(outlet, EnterAlternateScreen, EnableBracketedPaste, cursor::Hide)?;
    if has_title() {
        queue!(outlet, style::Print(SAVE_TITLE))?;
    }
    outlet.flush()
}

/// Creates a ratatui terminal with a fixed viewport, which only `draw_on` resizes. ratatui must never use a different
/// size than the state does.
fn fixed<W: Write>(backend: FrameBackend<W>) -> io::Result<Terminal<FrameBackend<W>>> {
    Terminal::with_options(backend, TerminalOptions { viewport: Viewport::Fixed(Rect::ZERO) })
}

/// Draws a frame. The whole screen is redrawn if `is_stale` is set or the size has changed.
fn draw_on<W: Write>(
    terminal: &mut Terminal<FrameBackend<W>>,
    size: TerminalSize,
    is_stale: bool,
    view: impl FnOnce(&mut Frame<'_>),
) -> io::Result<()> {
    let area = Rect::new(0, 0, size.width, size.height);
    if is_stale || terminal.get_frame().area() != area {
        // Do not use `Terminal::clear`. It queries the cursor position and fails if the answer is late, so a slow
        // connection could keep the console from starting.
        terminal.backend_mut().resize(size);
        terminal.resize(area)?;
    }
    terminal.draw(view)?;
    Ok(())
}

/// The terminal multiplexer that the console runs in, which may intercept control sequences.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Multiplexer {
    None,
    Tmux,
    Screen,
}

impl Multiplexer {
    /// Detects the multiplexer from the environment variables `TMUX` and `STY`.
    fn of(is_set: impl Fn(&str) -> bool) -> Self {
        match (is_set("TMUX"), is_set("STY")) {
            (true, _) => Self::Tmux,
            (false, true) => Self::Screen,
            (false, false) => Self::None,
        }
    }

    /// Wraps a control sequence so that it reaches the terminal outside the multiplexer.
    ///
    /// tmux gets a plain copy, which works if `set-clipboard` is on, and a wrapped copy, which works if
    /// `allow-passthrough` is on. GNU screen gets chunks, because it forwards at most 768 bytes at a time.
    fn passed_through(self, sequence: &str) -> String {
        match self {
            Self::None => sequence.to_owned(),
            Self::Tmux => format!("{sequence}\x1bPtmux;{}\x1b\\", sequence.replace('\x1b', "\x1b\x1b")),
            Self::Screen => {
                let parts = sequence.as_bytes().chunks(760).map(String::from_utf8_lossy);
                parts.flat_map(|part| ["\x1bP".to_owned(), part.into_owned(), "\x1b\\".to_owned()]).collect()
            }
        }
    }
}

/// True if `TERM` suggests a terminal with a window title. Other terminals may print the title sequence as text.
fn has_title() -> bool {
    let term = std::env::var("TERM").unwrap_or_default();
    !["", "dumb", "linux", "unknown"].contains(&term.as_str()) && !term.starts_with("vt")
}

/// Saves the window title on the terminal's title stack. `RESTORE_TITLE` restores the title.
const SAVE_TITLE: &str = "\x1b[22;2t";
const RESTORE_TITLE: &str = "\x1b[23;2t";

impl Drop for ConsoleTerminal {
    fn drop(&mut self) {
        // The last frame must not arrive after the terminal was restored.
        self.wait_for_frames();
        restore();
    }
}

/// Restores the terminal, unless that has already been done. Gives up after a timeout if the terminal accepts no
/// output.
fn restore() {
    if !OWNS_TERMINAL.swap(false, Ordering::SeqCst) {
        return;
    }
    let _ = disable_raw_mode();
    let (done, wait) = mpsc::channel();
    let writer = thread::Builder::new().name("restore".into()).spawn(move || {
        let mut out = io::stdout();
        if MOUSE.swap(false, Ordering::SeqCst) {
            let _ = queue!(out, style::Print(MOUSE_OFF));
        }
        let _ = queue!(out, DisableBracketedPaste, cursor::Show, LeaveAlternateScreen);
        if has_title() {
            let _ = queue!(out, style::Print(RESTORE_TITLE));
        }
        let _ = out.flush();
        let _ = done.send(());
    });
    if writer.is_ok() {
        let _ = wait.recv_timeout(RESTORE_TIMEOUT);
    }
}

/// Installs a panic hook. A panic on the calling thread restores the terminal before the panic is printed.
///
/// A panic on any other thread ends only that thread's work. Its message is passed to `report`, and the console stays
/// on the screen.
pub fn install_panic_hook(report: impl Fn(String) + Send + Sync + 'static) {
    let _ = DRAWS.set(thread::current().id());
    let before = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        let drawing = DRAWS.get() == Some(&thread::current().id());
        if OWNS_TERMINAL.load(Ordering::SeqCst) && !drawing {
            report(info.to_string());
            return;
        }
        restore();
        before(info);
    }));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_multiplexer_gets_the_sequence_for_itself_and_for_the_terminal_around_it() {
        for (set, sent) in [
            (&[][..], "\x1b]52;c;YQ==\x1b\\"),
            (&["TMUX"], "\x1b]52;c;YQ==\x1b\\\x1bPtmux;\x1b\x1b]52;c;YQ==\x1b\x1b\\\x1b\\"),
            (&["STY"], "\x1bP\x1b]52;c;YQ==\x1b\\\x1b\\"),
        ] {
            let around = Multiplexer::of(|name| set.contains(&name));
            assert_eq!(around.passed_through("\x1b]52;c;YQ==\x1b\\"), sent, "{set:?}");
        }
    }
}
