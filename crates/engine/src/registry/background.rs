//! Queues the bulk reads of build dates that lists of tags need.
//!
//! Each registry has a separate queue for these reads, so that they never delay a plan. The number of concurrent reads
//! grows while the registry answers. At the first rate limit or connection failure, the waiting reads fail too.

use std::collections::HashMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use pinnace_core::image::registry::LookupError;
use tokio::sync::Semaphore;
use tokio::time::Instant;

use crate::lock;

/// After a rate limit or a connection failure, queued reads fail with the same error for this long.
const ENDED: Duration = Duration::from_secs(5);

/// The maximum factor by which the number of concurrent reads grows while a registry keeps answering.
const GROWTH: usize = 3;

#[derive(Default)]
pub(super) struct BackgroundReads(Mutex<HashMap<String, Arc<HostQueue>>>);

struct HostQueue {
    turns: Semaphore,
    answers: AtomicUsize,
    end: Mutex<Option<(Instant, LookupError)>>,
}

impl BackgroundReads {
    pub(super) async fn run<T>(
        &self,
        host: &str,
        at_once: usize,
        read: impl Future<Output = Result<T, LookupError>>,
    ) -> Result<T, LookupError> {
        let queue = self.queue(host, at_once);
        let _turn = queue.turns.acquire().await;
        if let Some(why) = queue.failure() {
            return Err(why);
        }
        let answer = read.await;
        match &answer {
            Err(why @ (LookupError::RateLimited | LookupError::Unreachable(_))) => {
                *lock(&queue.end) = Some((Instant::now(), why.clone()));
            }
            Ok(_) if queue.answers.fetch_add(1, Ordering::Relaxed) < at_once * (GROWTH - 1) => {
                queue.turns.add_permits(1);
            }
            _ => {}
        }
        answer
    }

    /// Returns the queue for a host. An unused queue is discarded, so after a pause the concurrency starts at `at_once`
    /// again.
    fn queue(&self, host: &str, at_once: usize) -> Arc<HostQueue> {
        let mut queues = lock(&self.0);
        queues.retain(|_, queue| Arc::strong_count(queue) > 1 || queue.failure().is_some());
        let new =
            || HostQueue { turns: Semaphore::new(at_once.max(1)), answers: AtomicUsize::new(0), end: Mutex::default() };
        queues.entry(host.to_owned()).or_insert_with(|| Arc::new(new())).clone()
    }
}

impl HostQueue {
    fn failure(&self) -> Option<LookupError> {
        lock(&self.end).clone().filter(|(at, _)| at.elapsed() < ENDED).map(|(_, why)| why)
    }
}
