//! The terminal: set up for the console, written to, and restored in every case.
//!
//! Frames are skipped, not queued, while the terminal has not shown those before.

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
use super::frame_writer::{FrameWriter, OURS};
use super::screen_recorder::ScreenRecorder;
use super::screen_values::ScreenValues;
use super::task_shell::TaskShell;

/// The thread that draws; only a panic of this thread ends the console.
static DRAWS: OnceLock<ThreadId> = OnceLock::new();

/// True while the terminal reports the mouse.
static MOUSE: AtomicBool = AtomicBool::new(false);

/// The sequences that make the terminal report clicks and the wheel, and end that. crossterm's own also ask for every
/// movement, which would be sent over slow lines for nothing.
const MOUSE_ON: &str = "\x1b[?1000h\x1b[?1006h";
const MOUSE_OFF: &str = "\x1b[?1006l\x1b[?1000l";

/// The timeout for a terminal that takes no bytes while it is restored.
const RESTORE_TIMEOUT: Duration = Duration::from_secs(1);

/// The terminal while the console owns it; restored on drop.
pub struct ConsoleTerminal {
    terminal: Terminal<FrameBackend<FrameWriter>>,
    /// The screen of the recording. Its frames are drawn on their own, so that it never has what only the operator may see.
    recorded: Option<Terminal<FrameBackend<io::Sink>>>,
    /// The values of a rollback's parts, shown while their window is open.
    pub(super) values: ScreenValues,
    outlet: FrameWriter,
    /// The title of the window, once it was set.
    title: Option<String>,
    /// Set when the screen may differ from the last frame.
    is_stale: bool,
    shell: Option<TaskShell>,
}

impl ConsoleTerminal {
    /// Sets up the terminal for this colour depth. Fails if stdin or stdout is not a terminal.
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
        OURS.store(true, Ordering::SeqCst);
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

    /// Gives the terminal back to the shell and stops the process group.
    ///
    /// It may return before the process has stopped: the signal can reach another thread first. Therefore the terminal
    /// is not taken back here, which would take it from the shell, but when SIGCONT is reported.
    pub fn suspend(&self) -> io::Result<()> {
        self.wait_for_frames();
        restore();
        Ok(kill_current_process_group(Signal::STOP)?)
    }

    /// Leaves the terminal to a command. Frames are dropped until [`Self::return_from_shell`] has taken it back.
    pub(super) fn open_shell(&mut self, words: &[String]) {
        self.wait_for_frames();
        restore();
        self.shell = Some(TaskShell::start(words));
    }

    /// Takes the terminal back if a shell has just ended, and returns whether it did.
    pub(super) fn return_from_shell(&mut self) -> io::Result<bool> {
        let is_over = self.shell.as_mut().map_or(Ok(false), TaskShell::is_over)?;
        if is_over {
            self.shell = None;
            self.take_back()?;
        }
        Ok(is_over)
    }

    /// Sets the terminal up again, whatever became of it while the process was stopped.
    pub fn take_back(&mut self) -> io::Result<()> {
        if self.shell.is_some() {
            return Ok(());
        }
        // Without this, raw mode counts as set.
        disable_raw_mode()?;
        enable_raw_mode()?;
        OURS.store(true, Ordering::SeqCst);
        self.outlet.forget_frames();
        set_up(&mut self.outlet)?;
        // The next frame sets title and mouse again.
        self.title = None;
        MOUSE.store(false, Ordering::SeqCst);
        self.is_stale = true;
        Ok(())
    }

    /// Waits until the terminal has shown all frames, but not for ever. The shell would take its answers for keys.
    fn wait_for_frames(&self) {
        let mut waited = Duration::ZERO;
        while !self.outlet.is_done() && waited < RESTORE_TIMEOUT {
            thread::sleep(Duration::from_millis(5));
            waited += Duration::from_millis(5);
        }
    }

    /// Returns whether the terminal can show another frame soon.
    pub fn is_ready(&self) -> bool {
        self.outlet.is_ready()
    }

    /// Returns what must be called for each of the terminal's answers to a status query.
    pub fn answers(&self) -> impl Fn() + Send + use<> {
        self.outlet.answers()
    }

    /// Draws the state in the size of its layout.
    pub fn draw(&mut self, state: &State) -> io::Result<()> {
        let size = state.model.size;
        if let Some(recorded) = &mut self.recorded {
            draw_on(recorded, size, self.is_stale, |frame| view::view(frame, state))?;
        }
        let values = self.values.clone();
        // They are kept only as long as they are shown.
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

    /// Records all frames of the console from now on, in this colour depth.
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
        // A control character ends the title, and would write the rest on the screen.
        let text: String =
            title.iter().flat_map(|title| title.chars()).filter(|character| !character.is_control()).collect();
        self.title = title;
        write!(self.outlet, "\x1b]2;{text}\x1b\\")?;
        self.outlet.flush()
    }

    /// Makes the terminal report the mouse, or keep it to select text.
    pub fn set_mouse(&mut self, is_on: bool) -> io::Result<()> {
        if MOUSE.swap(is_on, Ordering::SeqCst) == is_on {
            return Ok(());
        }
        self.outlet.write_all(if is_on { MOUSE_ON } else { MOUSE_OFF }.as_bytes())?;
        self.outlet.flush()
    }

    /// Calls the operator.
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

    /// Asks the terminal to copy a text to the clipboard of the operator's machine (OSC 52). Whether it did cannot be
    /// known.
    pub fn copy(&mut self, text: &str) -> io::Result<()> {
        let mut sequence = String::new();
        CopyToClipboard::to_clipboard_from(text).write_ansi(&mut sequence).map_err(io::Error::other)?;
        let around = Multiplexer::of(|name| std::env::var_os(name).is_some());
        self.outlet.write_all(around.passed_through(&sequence).as_bytes())?;
        if around == Multiplexer::Tmux {
            let text = text.to_owned();
            // The notice names the file that has the text in any case.
            std::thread::spawn(move || drop(load_tmux_buffer(&text)));
        }
        self.outlet.flush()
    }
}

/// Gives a text to tmux, which by default takes none from a control sequence. `-w` passes it on to the terminal, since tmux 3.2.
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

/// Makes a screen with a fixed viewport, which only `draw_on` resizes: ratatui must not use another size than the state's.
fn fixed<W: Write>(backend: FrameBackend<W>) -> io::Result<Terminal<FrameBackend<W>>> {
    Terminal::with_options(backend, TerminalOptions { viewport: Viewport::Fixed(Rect::ZERO) })
}

/// Draws a frame; in full if `is_stale` is set, or if its size is new.
fn draw_on<W: Write>(
    terminal: &mut Terminal<FrameBackend<W>>,
    size: TerminalSize,
    is_stale: bool,
    view: impl FnOnce(&mut Frame<'_>),
) -> io::Result<()> {
    let area = Rect::new(0, 0, size.width, size.height);
    if is_stale || terminal.get_frame().area() != area {
        // `Terminal::clear` is no alternative: it asks the terminal for its cursor position and fails
        // without an answer in time, and a slow connection must not keep the console from starting.
        terminal.backend_mut().resize(size);
        terminal.resize(area)?;
    }
    terminal.draw(view)?;
    Ok(())
}

/// The program between the console and the terminal, which may keep control sequences for itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Multiplexer {
    None,
    Tmux,
    Screen,
}

impl Multiplexer {
    /// Tells it by the environment variables that are set.
    fn of(is_set: impl Fn(&str) -> bool) -> Self {
        match (is_set("TMUX"), is_set("STY")) {
            (true, _) => Self::Tmux,
            (false, true) => Self::Screen,
            (false, false) => Self::None,
        }
    }

    /// Returns the sequence as it is, and once more wrapped for the terminal around the multiplexer: tmux takes the first
    /// if `set-clipboard` is on and passes the second on if `allow-passthrough` is; GNU screen passes on at most 768
    /// bytes at a time.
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

/// Returns whether the terminal has a window with a title. Others may print the sequence.
fn has_title() -> bool {
    let term = std::env::var("TERM").unwrap_or_default();
    !["", "dumb", "linux", "unknown"].contains(&term.as_str()) && !term.starts_with("vt")
}

/// The sequences that save the window's title, and restore it.
const SAVE_TITLE: &str = "\x1b[22;2t";
const RESTORE_TITLE: &str = "\x1b[23;2t";

impl Drop for ConsoleTerminal {
    fn drop(&mut self) {
        // The last frame must not arrive after the terminal was restored.
        self.wait_for_frames();
        restore();
    }
}

/// Restores the terminal once, with a timeout for a terminal that takes no bytes.
fn restore() {
    if !OURS.swap(false, Ordering::SeqCst) {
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

/// Installs a panic hook: a panic of the calling thread restores the terminal first, and is reported then.
///
/// A panic of any other thread ends only the work of that thread: it is passed to `report`, and the screen stays.
pub fn install_panic_hook(report: impl Fn(String) + Send + Sync + 'static) {
    let _ = DRAWS.set(thread::current().id());
    let before = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        let drawing = DRAWS.get() == Some(&thread::current().id());
        if OURS.load(Ordering::SeqCst) && !drawing {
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
