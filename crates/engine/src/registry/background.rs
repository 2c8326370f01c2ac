//! The reading of dates for lists. It leaves the queue of a registry short for plans, and ends at the first sign of overload.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use pinnace_core::image::registry::LookupError;
use tokio::sync::Semaphore;
use tokio::time::Instant;

use crate::lock;

/// For how long what waits in the queue gets the failure of an earlier read.
const ENDED: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(super) struct BackgroundReads(Mutex<HashMap<String, Arc<HostQueue>>>);

struct HostQueue {
    turns: Semaphore,
    end: Mutex<Option<(Instant, LookupError)>>,
}

impl BackgroundReads {
    pub(super) async fn run<T>(
        &self,
        host: &str,
        at_once: usize,
        read: impl Future<Output = Result<T, LookupError>>,
    ) -> Result<T, LookupError> {
        let new = || Arc::new(HostQueue { turns: Semaphore::new(at_once.max(1)), end: Mutex::default() });
        let queue = lock(&self.0).entry(host.to_owned()).or_insert_with(new).clone();
        let _turn = queue.turns.acquire().await;
        let end = lock(&queue.end).clone();
        if let Some((_, why)) = end.filter(|(at, _)| at.elapsed() < ENDED) {
            return Err(why);
        }
        let answer = read.await;
        if let Err(why @ (LookupError::RateLimited | LookupError::Unreachable(_))) = &answer {
            *lock(&queue.end) = Some((Instant::now(), why.clone()));
        }
        answer
    }
}
