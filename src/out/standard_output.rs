//! Writes to the process's stdout, and tracks write errors.
//!
//! After the first failed write, nothing more is written, so that the output never has a gap in the middle. A closed
//! pipe is not reported, because its reader has all that it wants. Any other failure is reported immediately.

use std::fs::File;
use std::io::{self, ErrorKind, IsTerminal as _, Write as _};
use std::os::fd::AsFd as _;
use std::sync::OnceLock;

use rustix::process::Signal;
use tokio::signal::unix::{SignalKind, signal};

use super::Out;

/// The kind of the first write error. Once this is set, nothing more is written.
static FAILURE: OnceLock<ErrorKind> = OnceLock::new();

/// Writes a text to stdout without buffering.
pub fn write(text: &str) {
    write_bytes(text.as_bytes());
}

pub fn write_bytes(bytes: &[u8]) {
    let stdout = io::stdout().lock();
    // Write through a `File`, because `Stdout` reports success for a descriptor that is not open for writing.
    attempt(|| File::from(stdout.as_fd().try_clone_to_owned()?).write_all(bytes));
}

/// Prints clap's help or version text, in colour on a terminal.
pub fn write_help(help: &clap::Error) {
    if io::stdout().is_terminal() { attempt(|| help.print()) } else { write(&help.to_string()) }
}

fn attempt(write: impl FnOnce() -> io::Result<()>) {
    if is_open()
        && let Err(error) = write()
        && FAILURE.set(error.kind()).is_ok()
        && has_failed()
    {
        Out::Standard.failure(&format!("cannot write to standard output: {error}"), "");
    }
}

/// True if every write to stdout has succeeded so far.
pub fn is_open() -> bool {
    FAILURE.get().is_none()
}

/// True if a write to stdout failed for a reason other than a closed pipe.
pub fn has_failed() -> bool {
    FAILURE.get().is_some_and(|kind| *kind != ErrorKind::BrokenPipe)
}

/// Catches SIGXFSZ, so that a write beyond `ulimit -f` returns an ordinary error. The signal would otherwise end the
/// process in the middle of a change.
pub fn outlive_size_limit() {
    // The handler stays installed when its stream is dropped.
    drop(signal(SignalKind::from_raw(Signal::XFSZ.as_raw())));
}
