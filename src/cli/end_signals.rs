//! The signals that ask a verb to end.

use std::io;

use tokio::signal::unix::{Signal, SignalKind, signal};

pub(super) struct EndSignals {
    terminate: Signal,
    hangup: Signal,
    interrupt: Signal,
}

impl EndSignals {
    /// From now on, these no longer end the process.
    pub fn listen() -> io::Result<Self> {
        Ok(Self {
            terminate: signal(SignalKind::terminate())?,
            hangup: signal(SignalKind::hangup())?,
            interrupt: signal(SignalKind::interrupt())?,
        })
    }

    /// Waits for one, and returns its name.
    pub async fn next(&mut self) -> &'static str {
        tokio::select! {
            _ = self.terminate.recv() => "SIGTERM",
            _ = self.hangup.recv() => "SIGHUP (the terminal closed)",
            _ = self.interrupt.recv() => "SIGINT",
        }
    }
}
