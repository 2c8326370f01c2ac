//! Runs an interactive shell in a task's container. The shell takes over the terminal, while the console keeps watching
//! the clusters in the background.

use std::io::{self, Write as _};
use std::process::{Child, Command};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

use pinnace_core::text::sanitize::command_line;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::stdio::stdin;
use rustix::termios::{OptionalActions, Termios, tcgetattr, tcsetattr};

/// True while a shell has the terminal.
static LENT: Mutex<bool> = Mutex::new(false);
static RETURNED: Condvar = Condvar::new();

fn lent() -> MutexGuard<'static, bool> {
    LENT.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(super) fn is_open() -> bool {
    *lent()
}

/// Calls `read` if the console owns the terminal. If a shell owns the terminal, waits for the shell to exit and returns
/// `None`.
pub(super) fn unless_open<T>(read: impl FnOnce() -> T) -> Option<T> {
    let is_lent = lent();
    if !*is_lent {
        return Some(read());
    }
    drop(RETURNED.wait_while(is_lent, |is_lent| *is_lent));
    None
}

pub(super) struct TaskShell {
    /// The shell's process. `None` after a failure, while the operator reads the error message.
    program: Option<Child>,
    modes: Option<Termios>,
}

impl TaskShell {
    /// Starts the command `words` on the terminal. The console must have restored the terminal first.
    pub(super) fn start(words: &[String]) -> Self {
        *lent() = true;
        let _ = writeln!(io::stdout(), "$ {}", command_line(words));
        let name = words.first().map_or("", String::as_str);
        let modes = tcgetattr(stdin()).ok();
        let program = Command::new(name).args(words.iter().skip(1)).spawn();
        Self {
            modes,
            program: program
                .inspect_err(|error| ask_for_enter(&format!("Cannot run `{name}` to open a shell: {error}.")))
                .ok(),
        }
    }

    /// True if the shell has exited successfully, or the operator has pressed enter after a failure. Never blocks.
    pub(super) fn is_over(&mut self) -> io::Result<bool> {
        let Some(program) = &mut self.program else {
            return Ok(poll(&mut [PollFd::new(&stdin(), PollFlags::IN)], Some(&Timespec::default())) == Ok(1));
        };
        let Some(status) = program.try_wait()? else { return Ok(false) };
        self.program = None;
        if !status.success() {
            ask_for_enter(&format!(
                "The shell ended with {status}. If the node could not be reached, set `node_host` in config.toml."
            ));
        }
        Ok(status.success())
    }
}

fn ask_for_enter(why: &str) {
    let _ = writeln!(io::stdout(), "\n{why}\nPress enter to return to pinnace.");
}

impl Drop for TaskShell {
    fn drop(&mut self) {
        if let Some(program) = &mut self.program {
            let _ = program.kill().and_then(|()| program.wait());
        }
        // A killed program may leave the terminal in raw mode. Also discard unread input, which must not reach the
        // console as keys.
        if let Some(modes) = &self.modes {
            let _ = tcsetattr(stdin(), OptionalActions::Flush, modes);
        }
        *lent() = false;
        RETURNED.notify_all();
    }
}
