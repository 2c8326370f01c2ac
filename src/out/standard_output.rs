//! The standard output of the process, and what became of the writes to it.
//!
//! After the first failed write nothing more is written, so that the output has no hole in its middle. A closed pipe is quiet: its
//! reader has all that it wants. Any other failure is reported at once.

use std::fs::File;
use std::io::{self, ErrorKind, IsTerminal as _, Write as _};
use std::os::fd::AsFd as _;
use std::sync::OnceLock;

use rustix::process::Signal;
use tokio::signal::unix::{SignalKind, signal};

use super::Out;

/// The error of the first write that failed.
static FAILURE: OnceLock<ErrorKind> = OnceLock::new();

/// Writes a text, without a buffer.
pub fn write(text: &str) {
    write_bytes(text.as_bytes());
}

pub fn write_bytes(bytes: &[u8]) {
    let stdout = io::stdout().lock();
    // `Stdout` itself reports success for a descriptor that is not open for writing.
    attempt(|| File::from(stdout.as_fd().try_clone_to_owned()?).write_all(bytes));
}

/// Writes the help or the version, with colours at a terminal.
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

/// Returns whether every write so far succeeded.
pub fn is_open() -> bool {
    FAILURE.get().is_none()
}

/// Returns whether a write failed, other than to a closed pipe.
pub fn has_failed() -> bool {
    FAILURE.get().is_some_and(|kind| *kind != ErrorKind::BrokenPipe)
}

/// Makes a write beyond `ulimit -f` fail like any other. Its signal would end the process in the middle of a change.
pub fn outlive_size_limit() {
    // The handler stays installed when its stream is dropped.
    drop(signal(SignalKind::from_raw(Signal::XFSZ.as_raw())));
}
