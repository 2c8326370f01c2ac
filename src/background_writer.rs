//! Writes to a file on a separate thread, so that a slow or full disk never blocks the caller.

use std::ops::ControlFlow;
use std::sync::mpsc::{Sender, SyncSender, TrySendError, channel, sync_channel};
use std::time::Duration;
use std::{io, thread};

/// The maximum number of texts that can be queued for writing.
const WAITING: usize = 8192;
/// How long a flush waits for the disk, so that a stalled disk cannot keep the program from exiting.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

enum WriterJob {
    Write(Vec<u8>),
    /// Sends a reply once all earlier jobs have been written.
    Flush(Sender<()>),
}

/// The reason why a [`BackgroundWriter`] dropped a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unwritten {
    /// The queue is full, because the disk is too slow.
    Behind,
    /// The writer thread has exited.
    Ended,
}

/// A handle that queues texts for a writer thread. The thread exits when the last clone of the handle is dropped.
#[derive(Clone, Debug)]
pub struct BackgroundWriter(SyncSender<WriterJob>);

impl BackgroundWriter {
    /// Starts a thread that calls `write` for each queued text. The thread exits when `write` returns `Break`.
    pub fn start(mut write: impl FnMut(&[u8]) -> ControlFlow<()> + Send + 'static) -> io::Result<Self> {
        let (sender, jobs) = sync_channel(WAITING);
        thread::Builder::new().name("writer".into()).spawn(move || {
            for job in jobs {
                match job {
                    WriterJob::Write(text) if write(&text).is_break() => return,
                    WriterJob::Write(_) => {}
                    WriterJob::Flush(done) => drop(done.send(())),
                }
            }
        })?;
        Ok(Self(sender))
    }

    /// Returns a writer without a thread, which rejects every text.
    pub fn ended() -> Self {
        Self(sync_channel(1).0)
    }

    /// Queues a text without blocking.
    ///
    /// # Errors
    /// If the queue is full or the thread has exited. The text is dropped in both cases.
    pub fn send(&self, text: Vec<u8>) -> Result<(), Unwritten> {
        self.0.try_send(WriterJob::Write(text)).map_err(|error| match error {
            TrySendError::Full(_) => Unwritten::Behind,
            TrySendError::Disconnected(_) => Unwritten::Ended,
        })
    }

    /// Waits until all queued texts are written, for at most [`FLUSH_TIMEOUT`].
    pub fn flush(&self) {
        let (done, wait) = channel();
        if self.0.try_send(WriterJob::Flush(done)).is_ok() {
            let _ = wait.recv_timeout(FLUSH_TIMEOUT);
        }
    }
}
