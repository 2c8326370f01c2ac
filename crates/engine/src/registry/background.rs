//! The reading of dates for lists. It has a queue of its own, so that no plan waits for it. It gains speed while a
//! registry answers, and ends at the first sign of overload.

use std::collections::HashMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use pinnace_core::image::registry::LookupError;
use tokio::sync::Semaphore;
use tokio::time::Instant;

use crate::lock;

/// For how long what waits in the queue gets the failure of an earlier read.
const ENDED: Duration = Duration::from_secs(5);

/// By how much the number of concurrent reads may grow.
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

    /// After a pause, the reading starts slowly again.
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
