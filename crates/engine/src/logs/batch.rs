//! Lines that arrive within a moment: reported together, they cost the console one update.

use std::time::Duration;

use tokio::time::{Instant, timeout_at};

use crate::docker::{DockerError, LogPiece, LogStream};

/// The time in which lines are collected after the first one.
const MOMENT: Duration = Duration::from_millis(50);
/// The most lines of a batch.
const MOST: usize = 1000;

/// The reason why no more lines were collected.
#[derive(Debug)]
pub(super) enum BatchEnd {
    /// More lines may follow.
    More,
    /// No line came in the given time.
    Silence,
    /// The stream has ended.
    Over,
    /// The stream broke.
    Failed(DockerError),
}

/// Waits for a line, and collects those that follow it closely.
pub(super) async fn next_batch(stream: &mut LogStream, wait: Duration) -> (Vec<LogPiece>, BatchEnd) {
    let mut lines = Vec::new();
    let mut until = Instant::now() + wait;
    loop {
        match timeout_at(until, stream.next()).await {
            Ok(Some(Ok(line))) => {
                if lines.is_empty() {
                    until = Instant::now() + MOMENT;
                }
                lines.push(line);
                if lines.len() >= MOST || Instant::now() >= until {
                    return (lines, BatchEnd::More);
                }
            }
            Ok(Some(Err(fault))) => return (lines, BatchEnd::Failed(fault)),
            Ok(None) => return (lines, BatchEnd::Over),
            Err(_) if lines.is_empty() => return (lines, BatchEnd::Silence),
            Err(_) => return (lines, BatchEnd::More),
        }
    }
}
