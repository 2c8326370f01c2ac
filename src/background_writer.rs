//! Writing on a thread of its own, so that a slow or full disk holds nobody up.

use std::ops::ControlFlow;
use std::sync::mpsc::{Sender, SyncSender, TrySendError, channel, sync_channel};
use std::time::Duration;
use std::{io, thread};

/// The number of texts that may wait for the disk.
const WAITING: usize = 8192;
/// The longest wait for the disk at the end of the program.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

enum Job {
    Write(Vec<u8>),
    /// Answers once everything before it was written.
    Flush(Sender<()>),
}

/// The reason why a text is not written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unwritten {
    /// The disk is far behind.
    Behind,
    /// The thread has ended.
    Ended,
}

/// The sending end of a thread that writes; the thread ends with the last of them.
#[derive(Clone, Debug)]
pub struct BackgroundWriter(SyncSender<Job>);

impl BackgroundWriter {
    /// Starts the thread; it calls `write` for each text, until that breaks.
    pub fn start(mut write: impl FnMut(&[u8]) -> ControlFlow<()> + Send + 'static) -> io::Result<Self> {
        let (sender, jobs) = sync_channel(WAITING);
        thread::Builder::new().name("writer".into()).spawn(move || {
            for job in jobs {
                match job {
                    Job::Write(text) if write(&text).is_break() => return,
                    Job::Write(_) => {}
                    Job::Flush(done) => drop(done.send(())),
                }
            }
        })?;
        Ok(Self(sender))
    }

    /// Returns a writer that writes nothing.
    pub fn ended() -> Self {
        Self(sync_channel(1).0)
    }

    /// Hands over a text.
    ///
    /// # Errors
    /// If it will not be written.
    pub fn send(&self, text: Vec<u8>) -> Result<(), Unwritten> {
        self.0.try_send(Job::Write(text)).map_err(|error| match error {
            TrySendError::Full(_) => Unwritten::Behind,
            TrySendError::Disconnected(_) => Unwritten::Ended,
        })
    }

    /// Waits until everything is written, but not for ever.
    pub fn flush(&self) {
        let (done, wait) = channel();
        if self.0.try_send(Job::Flush(done)).is_ok() {
            let _ = wait.recv_timeout(FLUSH_TIMEOUT);
        }
    }
}
