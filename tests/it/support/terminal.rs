//! A terminal for the console: a PTY with a screen emulator.

use std::fs::File;
use std::io::{Read as _, Write as _};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, mpsc};
use std::time::{Duration, Instant};

use crate::lab::Lab;
use portable_pty::{Child, CommandBuilder, MasterPty, PtySize, native_pty_system};
use rustix::process::{Pid, Signal, kill_process};
use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};

/// A character that the console never draws.
pub const SMUDGE: &str = "¤";

/// The minimum timeout of any wait. Only failing tests reach it, because measuring response times is left to
/// `tests/bench/bench`.
const LEAST_TIMEOUT: Duration = Duration::from_secs(60);

/// A program in a terminal.
pub struct Terminal {
    master: Box<dyn MasterPty + Send>,
    child: Box<dyn Child + Send + Sync>,
    keys: Box<dyn std::io::Write + Send>,
    screen: Arc<Mutex<vt100::Parser>>,
    /// All bytes that the program wrote.
    bytes: Arc<Mutex<Vec<u8>>>,
    changed: mpsc::Receiver<()>,
    /// While this is set, the program's output is left unread.
    unread: Arc<AtomicBool>,
    before: String,
}

impl Terminal {
    /// Starts a program in a terminal of the given size. With 0x0, the terminal reports no size, and the emulated
    /// screen is 80x24.
    pub fn start(program: &Path, args: &[&str], environment: &[(String, String)], (width, height): (u16, u16)) -> Self {
        let size = PtySize { rows: height, cols: width, pixel_width: 0, pixel_height: 0 };
        let pair = native_pty_system().openpty(size).unwrap();
        let before = settings(&*pair.master);
        let mut command = CommandBuilder::new(program);
        command.args(args);
        command.env("TERM", "xterm-256color");
        command.env_remove("COLORTERM");
        command.env_remove("NO_COLOR");
        for (key, value) in environment {
            command.env(key, value);
        }
        let child = pair.slave.spawn_command(command).unwrap();
        drop(pair.slave);
        let (rows, columns) = if width == 0 { (24, 80) } else { (height, width) };
        let screen = Arc::new(Mutex::new(blank_screen(rows, columns)));
        let (tell, changed) = mpsc::channel();
        let mut output = pair.master.try_clone_reader().unwrap();
        let written = Arc::clone(&screen);
        let bytes = Arc::new(Mutex::new(Vec::new()));
        let kept = Arc::clone(&bytes);
        let unread = Arc::new(AtomicBool::new(false));
        let waits = Arc::clone(&unread);
        std::thread::spawn(move || {
            let mut buffer = vec![0; 65_536];
            while let Ok(count @ 1..) = output.read(&mut buffer) {
                while waits.load(Ordering::SeqCst) {
                    std::thread::sleep(Duration::from_millis(20));
                }
                kept.lock().unwrap().extend_from_slice(&buffer[..count]);
                written.lock().unwrap().process(&buffer[..count]);
                if tell.send(()).is_err() {
                    return;
                }
            }
        });
        let keys = pair.master.take_writer().unwrap();
        Self { master: pair.master, child, keys, screen, bytes, changed, unread, before }
    }

    /// Starts the console on the lab's first manager, with its own folders and configuration file.
    pub fn console(lab: &Lab, size: (u16, u16), config: &str) -> (Self, tempfile::TempDir) {
        let host = format!("unix://{}", lab.socket(1).display());
        Self::console_at(&[("DOCKER_HOST".to_owned(), host)], size, config)
    }

    /// Starts the console with its own folders and configuration file. `engine` holds the environment variables that
    /// select the Docker engine.
    pub fn console_at(engine: &[(String, String)], size: (u16, u16), config: &str) -> (Self, tempfile::TempDir) {
        Self::console_by(&[env!("CARGO_BIN_EXE_pinnace").to_owned()], engine, size, config)
    }

    /// Starts the console through `command`, a command line that ends with the pinnace binary. The other arguments are
    /// those of [`Terminal::console_at`].
    pub fn console_by(
        command: &[String],
        engine: &[(String, String)],
        size: (u16, u16),
        config: &str,
    ) -> (Self, tempfile::TempDir) {
        let folder = tempfile::tempdir().unwrap();
        let path = |sub: &str| folder.path().join(sub);
        std::fs::create_dir_all(path("config/pinnace")).unwrap();
        std::fs::write(path("config/pinnace/config.toml"), config).unwrap();
        let text = |sub: &str| path(sub).display().to_string();
        let own = [
            ("XDG_STATE_HOME".to_owned(), text("state")),
            ("XDG_CONFIG_HOME".to_owned(), text("config")),
            ("DOCKER_CONFIG".to_owned(), text("docker")),
        ];
        let environment: Vec<_> = own.into_iter().chain(engine.iter().cloned()).collect();
        let args: Vec<&str> = command[1..].iter().map(String::as_str).collect();
        (Self::start(Path::new(&command[0]), &args, &environment, size), folder)
    }

    /// Stops or resumes reading the program's output.
    pub fn leave_unread(&self, unread: bool) {
        self.unread.store(unread, Ordering::SeqCst);
    }

    pub fn text(&self) -> String {
        let text = self.screen.lock().unwrap().screen().contents();
        // Trim the lines, because a written trailing space looks the same as an untouched cell.
        text.lines().map(str::trim_end).collect::<Vec<_>>().join("\n")
    }

    /// Returns all output so far, with its escape sequences.
    pub fn written(&self) -> String {
        String::from_utf8_lossy(&self.bytes.lock().unwrap()).into_owned()
    }

    /// Returns the rows that are in reverse video across at least half of their width.
    pub fn reversed_rows(&self) -> Vec<u16> {
        let parser = self.screen.lock().unwrap();
        let [height, width] = <[_; 2]>::from(parser.screen().size()).map(u16::from);
        let is_reversed = |row, column| parser.screen().cell(row, column).is_some_and(vt100::Cell::inverse);
        let cells = |row: u16| (0..width).filter(|column| is_reversed(row, *column)).count();
        (0..height).filter(|row| 2 * cells(*row) >= usize::from(width)).collect()
    }

    /// Resizes the terminal as a window does: the screen changes first, and then the program is notified.
    pub fn resize(&self, (width, height): (u16, u16)) {
        self.screen.lock().unwrap().screen_mut().set_size(height.try_into().unwrap(), width.try_into().unwrap());
        let size = PtySize { rows: height, cols: width, pixel_width: 0, pixel_height: 0 };
        self.master.resize(size).unwrap();
    }

    /// Resizes the terminal, and fills it with [`SMUDGE`] before notifying the program. This reveals any cell that the
    /// program fails to redraw.
    pub fn resize_and_smudge(&self, (width, height): (u16, u16)) {
        {
            let mut parser = self.screen.lock().unwrap();
            parser.screen_mut().set_size(height.try_into().unwrap(), width.try_into().unwrap());
            let cells = SMUDGE.repeat(usize::from(width) * usize::from(height));
            parser.process(format!("\x1b[H{cells}").as_bytes());
        }
        self.resize((width, height));
    }

    pub fn pid(&self) -> i32 {
        i32::try_from(self.child.process_id().unwrap()).unwrap()
    }

    pub fn signal(&self, signal: Signal) {
        kill_process(Pid::from_raw(self.pid()).unwrap(), signal).unwrap();
    }

    /// Sends SIGHUP, as a closed SSH connection does.
    pub fn hang_up(&self) {
        self.signal(Signal::HUP);
    }

    /// Acts as a shell whose job has been stopped: switches the terminal back to line input, and writes `text`.
    pub fn take_over(&self, text: &str) {
        let tty = self.tty();
        let mut modes = tcgetattr(&tty).unwrap();
        modes.local_modes |= LocalModes::ICANON | LocalModes::ECHO | LocalModes::ISIG;
        tcsetattr(&tty, OptionalActions::Now, &modes).unwrap();
        self.screen.lock().unwrap().process(text.as_bytes());
    }

    /// Returns true if the terminal is in raw mode, in which keys reach the program immediately.
    pub fn is_raw(&self) -> bool {
        !tcgetattr(self.tty()).unwrap().local_modes.contains(LocalModes::ICANON)
    }

    /// Opens the program's side of the terminal.
    fn tty(&self) -> File {
        File::options().read(true).write(true).open(self.master.tty_name().unwrap()).unwrap()
    }

    /// Waits until `wanted` accepts the screen's text. On a timeout, panics and shows the screen.
    pub fn wait(&mut self, what: &str, within: Duration, wanted: impl Fn(&str) -> bool) -> Duration {
        let limit = within.max(LEAST_TIMEOUT);
        let began = Instant::now();
        loop {
            let text = self.text();
            if wanted(&text) {
                return began.elapsed();
            }
            let left = limit.checked_sub(began.elapsed());
            let Some(left) = left else { panic!("no {what} within {limit:?}:\n{text}") };
            let _ = self.changed.recv_timeout(left.min(Duration::from_millis(200)));
        }
    }

    /// Filters the service list by `text`, and waits until `wanted` accepts the screen.
    pub fn filter(&mut self, text: &str, wanted: impl Fn(&str) -> bool) {
        for keys in ["/", text, "\r"] {
            self.press(keys);
        }
        self.wait("the filtered rows", Duration::from_secs(20), wanted);
    }

    /// Returns true if the program writes anything within this time.
    pub fn changed_within(&self, time: Duration) -> bool {
        let changed = self.changed.recv_timeout(time).is_ok();
        while self.changed.try_recv().is_ok() {}
        changed
    }

    /// Sends keys as a terminal does.
    pub fn press(&mut self, keys: &str) {
        self.keys.write_all(keys.as_bytes()).unwrap();
        self.keys.flush().unwrap();
    }

    /// Waits until a label in the footer starts with `label`, then presses and returns that label's key.
    ///
    /// The key that confirms a plan appears only after the operator has had time to read the plan.
    pub fn choose(&mut self, label: &str) -> String {
        // Take the key from the frame that matched, because the next frame may differ.
        let found = std::cell::RefCell::new(None);
        self.wait(label, Duration::from_secs(20), |text| {
            *found.borrow_mut() = footer(text).into_iter().find(|(_, shown)| shown.starts_with(label));
            found.borrow().is_some()
        });
        let (key, _) = found.into_inner().unwrap();
        self.press(match key.as_str() {
            "esc" => "\x1b",
            "enter" => "\r",
            key => key,
        });
        key
    }

    /// Waits until the program ends, and returns its exit code.
    pub fn end(&mut self, within: Duration) -> u32 {
        let limit = within.max(LEAST_TIMEOUT);
        let began = Instant::now();
        loop {
            if let Some(status) = self.child.try_wait().unwrap() {
                // The last output may still be in transit.
                while self.changed.recv_timeout(Duration::from_millis(200)).is_ok() {}
                return status.exit_code();
            }
            assert!(began.elapsed() < limit, "it does not end:\n{}", self.text());
            let _ = self.changed.recv_timeout(Duration::from_millis(50));
        }
    }

    /// Panics unless the program has restored the terminal's original state.
    pub fn assert_given_back(&self) {
        let parser = self.screen.lock().unwrap();
        let screen = parser.screen();
        assert!(!screen.alternate_screen(), "the alternate screen is left");
        assert!(!screen.hide_cursor(), "the cursor is shown");
        assert!(!screen.bracketed_paste(), "pastes come plain");
        assert_eq!(screen.mouse_protocol_mode(), vt100::MouseProtocolMode::None, "the mouse selects text");
        assert_eq!(settings(&*self.master), self.before, "the line settings are as before");
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn settings(master: &dyn MasterPty) -> String {
    format!("{:?}", master.get_termios())
}

/// Returns the keys in the footer with their labels.
fn footer(text: &str) -> Vec<(String, String)> {
    let last = text.lines().rfind(|line| !line.trim().is_empty()).unwrap_or_default();
    let parts = last.split("  ").map(str::trim).filter(|part| !part.is_empty());
    let pair = |part: &str| part.split_once(' ').map(|(key, label)| (key.to_owned(), label.to_owned()));
    parts.filter_map(pair).collect()
}

/// A user who presses only the keys that the footer shows. The pressed keys are recorded.
pub struct Reader {
    pub terminal: Terminal,
    pub pressed: Vec<String>,
}

impl Reader {
    pub fn new(terminal: Terminal) -> Self {
        Self { terminal, pressed: Vec::new() }
    }

    /// Waits until a label in the footer starts with `label`, and presses that label's key.
    pub fn choose(&mut self, label: &str) {
        let key = self.terminal.choose(label);
        self.pressed.push(key);
    }
}

/// Returns a virtual terminal without scrollback.
pub fn blank_screen(rows: u16, columns: u16) -> vt100::Parser {
    vt100::Parser::new(rows.try_into().unwrap(), columns.try_into().unwrap(), 0)
}
