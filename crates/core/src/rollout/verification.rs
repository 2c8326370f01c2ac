//! Whether a site works, by what it answers a user. Its address is only known without credentials and query here.

use std::time::Duration;

use crate::swarm::Probe;
use crate::time::span;

/// For how long a 404 may be a proxy's. Traefik gives it until it has seen a task, and looks every 15 s.
const ROUTE_DISCOVERY: Duration = Duration::from_secs(30);

/// For how long a proxy may go by the labels from before a change. Traefik reads them every 15 s, and then waits 2 s.
pub const LABEL_DISCOVERY: Duration = Duration::from_secs(20);

/// Returns whether a part of a spec is a label from which a proxy may take its routes.
pub fn may_route(path: &str, name: &str) -> bool {
    path == "/Labels" && !name.starts_with("com.docker.") && !name.starts_with("pinnace.")
}

#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
pub enum SiteAnswer {
    /// `at` is the address that redirects on the same host have led to.
    #[display("status {status}{}", at.as_ref().map(|at| format!(" at {at}")).unwrap_or_default())]
    Status { status: u16, at: Option<String> },
    /// A proxy without a route may answer so, as Caddy does.
    #[display("status 200 with an empty page, which had content before the deploy")]
    Emptied,
    /// With the address on another host. A proxy redirects without asking the application.
    #[display("a redirect to {_0}")]
    LeadsAway(String),
    #[display("a redirect loop")]
    RedirectLoop,
    /// With what happened instead.
    #[display("{_0}")]
    Silent(String),
}

impl SiteAnswer {
    /// Returns whether it shows that the application works.
    pub fn is_proof(&self) -> bool {
        matches!(self, Self::Status { status: 200..300, .. })
    }

    /// Returns whether nothing speaks against the application.
    pub fn passes(&self) -> bool {
        matches!(self, Self::Status { status: 200..400, .. } | Self::LeadsAway(_))
    }

    /// Returns whether the request may not have reached the application. A proxy takes a while to find new tasks.
    pub fn is_unreached(&self) -> bool {
        matches!(self, Self::Silent(_) | Self::Emptied | Self::Status { status: 404 | 502..=504, .. })
    }
}

/// The answers of one site so far. Times are by any one clock.
#[derive(Clone, Debug, Default)]
pub struct Verification {
    /// Set if the site worked, its servers have passed their health checks, and no proxy has new labels to read. Only the search for the
    /// new tasks is left then, so an outage that outlasts it is a failure.
    pub expects_answers: bool,
    good: u32,
    /// The last wrong status, and how often it came in a row.
    wrong: Option<(SiteAnswer, u32)>,
    wrong_since: Option<Duration>,
    /// The time of the first 404 or empty page.
    unrouted_since: Option<Duration>,
    failing_since: Option<Duration>,
    /// The time of the first answer after the last good one.
    outage_since: Option<Duration>,
}

impl Verification {
    /// The good answers in a row with which a site passes.
    pub const ROUNDS: u32 = 3;

    /// Takes the next answer. Returns the result once there is one: an error says how the site fails.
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
