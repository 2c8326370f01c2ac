//! Decides from a site's HTTP responses whether the site works. Start at [`Verification::take`].
//!
//! This module only sees URLs without credentials and query string.

use std::time::Duration;

use crate::swarm::Probe;
use crate::time::span;

/// How long a 404 may still come from a proxy rather than from the application. Traefik answers 404 until it has seen a
/// task, and checks every 15 s.
const ROUTE_DISCOVERY: Duration = Duration::from_secs(30);

/// How long a proxy may keep using the labels from before a change. Traefik reads labels every 15 s, and then waits 2
/// s.
pub const LABEL_DISCOVERY: Duration = Duration::from_secs(20);

/// True if the spec entry `name` at `path` is a service label that a proxy such as Traefik may read its routes from.
/// Docker's and pinnace's own labels are excluded.
pub fn may_route(path: &str, name: &str) -> bool {
    path == "/Labels" && !name.starts_with("com.docker.") && !name.starts_with("pinnace.")
}

#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
pub enum SiteAnswer {
    /// The site responded with an HTTP status. `at` is the final URL after any redirects on the same host.
    #[display("status {status}{}", at.as_ref().map_or_default(|at| format!(" at {at}")))]
    Status { status: u16, at: Option<String> },
    /// The site responded with an empty page. A proxy without a route may respond this way, as Caddy does.
    #[display("status 200 with an empty page, which had content before the deploy")]
    Emptied,
    /// The site redirects to this URL on another host. A proxy can redirect without contacting the application.
    #[display("a redirect to {_0}")]
    LeadsAway(String),
    #[display("a redirect loop")]
    RedirectLoop,
    /// The site gave no HTTP response. The string describes what happened instead.
    #[display("{_0}")]
    Silent(String),
}

impl SiteAnswer {
    /// True if the response shows that the application works, which takes a 2xx status.
    pub fn is_proof(&self) -> bool {
        matches!(self, Self::Status { status: 200..300, .. })
    }

    /// True if the response is a success or a redirect, and so is no evidence of a failure.
    pub fn passes(&self) -> bool {
        matches!(self, Self::Status { status: 200..400, .. } | Self::LeadsAway(_))
    }

    /// True if the request may not have reached the application, because a proxy takes a while to find new tasks.
    pub fn is_unreached(&self) -> bool {
        matches!(self, Self::Silent(_) | Self::Emptied | Self::Status { status: 404 | 502..=504, .. })
    }
}

/// Tracks the responses of one site until it passes or fails. Times may come from any clock, as long as they all come
/// from the same one.
#[derive(Clone, Debug, Default)]
pub struct Verification {
    /// True if the site should be back quickly: it worked before, its services have passed their health checks, and no
    /// proxy has new labels to read. The site then fails after an outage of `ROUTE_DISCOVERY`, which is enough for a
    /// proxy to find the new tasks.
    pub expects_answers: bool,
    good: u32,
    /// The last bad response, and how many times in a row the site gave it.
    wrong: Option<(SiteAnswer, u32)>,
    wrong_since: Option<Duration>,
    /// The time of the first 404 or empty page.
    unrouted_since: Option<Duration>,
    failing_since: Option<Duration>,
    /// When the first failing response after the last good response arrived.
    outage_since: Option<Duration>,
}

impl Verification {
    /// How many good responses in a row a site needs to pass.
    pub const ROUNDS: u32 = 3;

    /// Records the next response. Returns `None` while the result is still open, and an error that describes the
    /// problem if the site has failed.
    pub fn take(&mut self, answer: &SiteAnswer, now: Duration, stuck: Duration) -> Option<Result<(), String>> {
        let last = self.wrong.take();
        if answer.passes() {
            self.good += 1;
            self.outage_since = None;
            return (self.good == Self::ROUNDS).then_some(Ok(()));
        }
        self.good = 0;
        let failing_for = now.saturating_sub(*self.failing_since.get_or_insert(now));
        let outage = now.saturating_sub(*self.outage_since.get_or_insert(now));
        if answer.is_unreached() {
            let is_over = if matches!(answer, SiteAnswer::Emptied | SiteAnswer::Status { status: 404, .. }) {
                now.saturating_sub(*self.unrouted_since.get_or_insert(now)) >= ROUTE_DISCOVERY
            } else {
                failing_for >= stuck || (self.expects_answers && outage >= ROUTE_DISCOVERY)
            };
            return is_over.then(|| Err(format!("{answer}, after {}", span(failing_for))));
        }
        let rounds = 1 + last.filter(|(last, _)| last == answer).map_or(0, |(_, rounds)| rounds);
        self.wrong = Some((answer.clone(), rounds));
        let wrong_for = now.saturating_sub(*self.wrong_since.get_or_insert(now));
        Probe::has_failed(rounds, wrong_for).then(|| Err(answer.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_site_passes_with_three_good_answers_in_a_row() {
        // The answers come once a second, and repeat; 0 is silence, and 1 an empty page.
        for (answers, expected) in [
            (&[200][..], (2, true)),
            (&[302, 200, 399], (2, true)),
            (&[0, 502, 503, 504, 200, 200, 200], (6, true)),
            (&[&[404; 17][..], &[200; 3]].concat(), (19, true)),
            (&[&[502; 20][..], &[404; 15], &[200; 3]].concat(), (37, true)),
            (&[404], (30, false)),
            (&[1], (30, false)),
            (&[1, 1, 200, 200, 200], (4, true)),
            (&[&[404; 15][..], &[500; 3]].concat(), (17, false)),
            (&[500], (2, false)),
            (&[502, 502, 400, 400, 400], (4, false)),
            (&[200, 500], (11, false)),
            (&[500, 403], (10, false)),
            (&[502], (60, false)),
            (&[0, 200, 200], (60, false)),
        ] {
            let mut verification = Verification::default();
            let result = answers.iter().cycle().zip(0..100).find_map(|(status, second)| {
                let answer = match *status {
                    0 => SiteAnswer::Silent(String::new()),
                    1 => SiteAnswer::Emptied,
                    status => SiteAnswer::Status { status, at: None },
                };
                let result = verification.take(&answer, Duration::from_secs(second), Duration::from_secs(60))?;
                Some((second, result.is_ok()))
            });
            assert_eq!(result, Some(expected), "{answers:?}");
        }
    }
}
