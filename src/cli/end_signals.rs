//! Catches the signals that ask a command to exit, so that the command can clean up first.

use std::io;

use tokio::signal::unix::{Signal, SignalKind, signal};

pub(super) struct EndSignals {
    terminate: Signal,
    hangup: Signal,
    interrupt: Signal,
}

impl EndSignals {
    /// Installs handlers for SIGTERM, SIGHUP and SIGINT. After this call, these signals no longer end the process.
    pub fn listen() -> io::Result<Self> {
        Ok(Self {
            terminate: signal(SignalKind::terminate())?,
            hangup: signal(SignalKind::hangup())?,
            interrupt: signal(SignalKind::interrupt())?,
        })
    }

    /// Waits for SIGTERM, SIGHUP or SIGINT, and returns the name of the signal.
    pub async fn next(&mut self) -> &'static str {
        tokio::select! {
            _ = self.terminate.recv() => "SIGTERM",
            _ = self.hangup.recv() => "SIGHUP (the terminal closed)",
            _ = self.interrupt.recv() => "SIGINT",
        }
    }
}
