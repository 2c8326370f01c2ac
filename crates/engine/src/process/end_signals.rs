//! Catches the signals that ask a process to exit, so that a command can clean up first.

use std::sync::{Arc, Once};

use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;

/// The names of all signals that a process has received since it began to listen.
#[derive(Debug)]
pub(super) struct ReceivedSignals {
    names: watch::Sender<Vec<&'static str>>,
    listening: Once,
}

impl ReceivedSignals {
    pub fn new() -> Arc<Self> {
        Arc::new(Self { names: watch::Sender::new(Vec::new()), listening: Once::new() })
    }

    pub fn add(&self, name: &'static str) {
        self.names.send_modify(|names| names.push(name));
    }

    pub fn listen(self: &Arc<Self>) -> EndSignals {
        self.listening.call_once(|| {
            self.catch(SignalKind::terminate(), "SIGTERM");
            self.catch(SignalKind::hangup(), "SIGHUP (the terminal closed)");
            self.catch(SignalKind::interrupt(), "SIGINT");
        });
        EndSignals { names: self.names.subscribe(), taken: 0 }
    }

    /// A signal that cannot be caught still ends the process, which every change survives.
    fn catch(self: &Arc<Self>, kind: SignalKind, name: &'static str) {
        let Ok(mut signals) = signal(kind) else { return };
        let received = Arc::clone(self);
        tokio::spawn(async move {
            while signals.recv().await.is_some() {
                received.add(name);
            }
        });
    }
}

/// Reads a process's signals from the first one on, so that a signal between two changes is not lost.
pub struct EndSignals {
    names: watch::Receiver<Vec<&'static str>>,
    taken: usize,
}

impl EndSignals {
    /// Returns the name of the first signal, if one has arrived.
    pub fn first(&self) -> Option<&'static str> {
        self.names.borrow().first().copied()
    }

    /// Waits for the next signal, and returns its name.
    pub async fn next(&mut self) -> &'static str {
        let at = self.taken;
        let name = self.names.wait_for(|names| names.len() > at).await.map(|names| names[at]);
        let Ok(name) = name else { return std::future::pending().await };
        self.taken += 1;
        name
    }
}
