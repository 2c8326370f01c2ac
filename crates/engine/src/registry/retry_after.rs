//! Honours the pauses that registries request with `Retry-After` (RFC 9110 §10.2.3).

use std::collections::HashMap;
use std::sync::Mutex;
use std::time::Duration;

use http::{HeaderMap, StatusCode, header};
use pinnace_core::image::registry::LookupError;
use tokio::time::{Instant, sleep_until};

use crate::lock;

/// The longest `Retry-After` pause that a lookup waits out. With a longer pause, the lookup fails immediately.
const LONGEST_AWAITED_PAUSE: Duration = Duration::from_secs(4);
/// The cap on a `Retry-After` pause. The operator may have logged in or raised the rate limit in the meantime.
const KEPT: Duration = Duration::from_secs(60);

/// For each host, the time until which `Retry-After` forbids further requests.
#[derive(Default)]
pub(super) struct Pauses(Mutex<HashMap<String, Instant>>);

impl Pauses {
    /// Records the pause that a 429 or 503 response requests. Returns true if the pause is short enough to wait out and
    /// then retry.
    pub fn note(&self, host: &str, status: StatusCode, headers: &HeaderMap) -> bool {
        let is_limit = status == StatusCode::TOO_MANY_REQUESTS;
        let Some(pause) = asked(headers).filter(|_| is_limit || status == StatusCode::SERVICE_UNAVAILABLE) else {
            return false;
        };
        if is_limit || pause <= LONGEST_AWAITED_PAUSE {
            lock(&self.0).insert(host.to_owned(), Instant::now() + pause.min(KEPT));
        }
        pause <= LONGEST_AWAITED_PAUSE
    }

    /// Waits until a host's pause has ended. Fails with `RateLimited` if that would take longer than a few seconds.
    pub async fn wait(&self, host: &str) -> Result<(), LookupError> {
        let Some(end) = lock(&self.0).get(host).copied().filter(|end| *end > Instant::now()) else { return Ok(()) };
        if end > Instant::now() + LONGEST_AWAITED_PAUSE {
            return Err(LookupError::RateLimited);
        }
        sleep_until(end).await;
        Ok(())
    }

    pub fn end(&self, host: &str) {
        lock(&self.0).remove(host);
    }
}

/// Parses `Retry-After`, which is a number of seconds or a date. A date is compared with the response's own `Date`
/// header.
fn asked(headers: &HeaderMap) -> Option<Duration> {
    let text = |name| headers.get(name)?.to_str().ok().map(str::trim);
    let date = |name| jiff::fmt::rfc2822::DateTimeParser::new().parse_timestamp(text(name)?).ok();
    text(header::RETRY_AFTER)?.parse().ok().map(Duration::from_secs).or_else(|| {
        let now = date(header::DATE).unwrap_or_else(jiff::Timestamp::now);
        Some(date(header::RETRY_AFTER)?.duration_since(now).try_into().unwrap_or_default())
    })
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicUsize;

    use crate::registry::test_server::*;
    use crate::registry::*;

    /// A registry that refuses its first request.
    fn limited(code: u16, after: &'static str) -> Fake {
        let count = AtomicUsize::new(0);
        Fake::new(move |_| match count.fetch_add(1, Ordering::SeqCst) {
            0 => status(code).with("retry-after", after).with("date", "Sat, 26 Dec 2026 03:00:00 GMT"),
            _ => manifest(&index()),
        })
    }

    #[tokio::test(start_paused = true)]
    async fn a_short_pause_is_waited_for() {
        for (code, after) in [(429, "2"), (503, "2"), (429, "Sat, 26 Dec 2026 03:00:02 GMT")] {
            let (registry, began) =
                (limited(code, after).registry(CredentialStore::default()), tokio::time::Instant::now());
            assert!(registry.look(&image("r.example/a:1")).await.is_ok(), "{code} {after}");
            assert_eq!(began.elapsed().as_secs(), 2);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn in_a_long_pause_nothing_is_asked() {
        let fake = limited(429, "30");
        let registry = fake.registry(CredentialStore::default());
        for tag in 1..4 {
            assert_eq!(registry.look(&image(&format!("r.example/a:{tag}"))).await, Err(LookupError::RateLimited));
        }
        assert_eq!(fake.lines().len(), 1);
        tokio::time::advance(Duration::from_secs(30)).await;
        assert!(registry.look(&image("r.example/a:1")).await.is_ok());
    }
}
