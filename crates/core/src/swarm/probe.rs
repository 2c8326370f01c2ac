//! Probes, which check that a new task works by requesting a port. This module parses a probe's URL and judges the
//! responses.

use std::fmt;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::swarm::safety_labels::PROBE_LABEL;
use crate::swarm::{PublishMode, PublishedPort, Service};
use crate::text::sanitize::clean;
use crate::text::secrets::without_secrets;

/// The maximum length of a probe's URL, in bytes.
const LONGEST: usize = 1000;
/// A probe fails after the same bad status in this many consecutive rounds.
const CLEAR: u32 = 3;

/// An HTTP request or TCP connection that checks each new task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Probe {
    /// The port in the container.
    pub port: u16,
    /// The path of an HTTP request; `None` for a TCP connection.
    pub path: Option<String>,
    /// The host-mode port that publishes the probed port on the task's node, if any.
    pub published: Option<u16>,
    /// The `Host` header to send instead of the task's address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
}

impl Probe {
    /// How long a task that has started may keep failing the probe before it counts as failed.
    pub const GRACE: Duration = Duration::from_secs(10);

    /// True if a task has definitely failed the probe. `rounds` counts the consecutive rounds with a bad status, and
    /// `wrong_for` is how long the bad statuses have lasted. Either `CLEAR` rounds or [`Self::GRACE`] is enough.
    pub(crate) fn has_failed(rounds: u32, wrong_for: Duration) -> bool {
        rounds >= CLEAR || wrong_for >= Self::GRACE
    }

    /// Returns the probe from a service's `pinnace.probe` label; `None` if the label is missing, invalid or `off`.
    pub fn of_label(service: &Service) -> Option<Self> {
        let probe = Self::read(service.safety_label(PROBE_LABEL)?).ok()??;
        Some(Self { published: probe.host_port(service).and_then(|port| port.published), ..probe })
    }

    /// Returns the probe with the secrets in its path masked, so that a plan can store it.
    pub(crate) fn masked(&self) -> Self {
        Self { path: self.path.as_deref().map(without_secrets), ..self.clone() }
    }

    /// Returns the probe to send. If this probe is the masked form of the service's label, the label supplies the path.
    #[must_use]
    pub fn unmasked(&self, service: &Service) -> Self {
        let labelled = Self::of_label(service).filter(|labelled| labelled.masked().path == self.path);
        Self { path: labelled.map_or_else(|| self.path.clone(), |labelled| labelled.path), ..self.clone() }
    }

    /// Returns the service's port entry that publishes the probed port in host mode, if any.
    pub(crate) fn host_port<'a>(&self, service: &'a Service) -> Option<&'a PublishedPort> {
        service.names.ports.iter().find(|port| port.mode == PublishMode::Host && port.leads_to_tcp(self.port))
    }

    /// Parses `http://[HOST]:PORT/PATH` or `tcp://:PORT`. Returns `None` for `off`.
    ///
    /// # Errors
    /// Returns a message that explains why the text is not a valid probe.
    pub fn read(text: &str) -> Result<Option<Self>, String> {
        let text = text.trim();
        if text.eq_ignore_ascii_case("off") {
            return Ok(None);
        }
        if text.len() > LONGEST || !text.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(format!("a probe has at most {LONGEST} ASCII characters, and no spaces"));
        }
        let (scheme, rest) = text.split_once("://").unwrap_or_default();
        let (authority, path) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        let (host, port) = authority.rsplit_once(':').unwrap_or((authority, ""));
        let (path, port) = match (scheme.to_ascii_lowercase().as_str(), port) {
            ("http", port) => (
                Some(format!("/{}", path.strip_prefix('/').unwrap_or(path))),
                if port.is_empty() { "80" } else { port },
            ),
            ("tcp", port) if path.len() <= 1 => (None, port),
            _ => {
                return Err(format!(
                    "`{}` is neither `http://:PORT/PATH` nor `tcp://:PORT`",
                    without_secrets(&clean(text))
                ));
            }
        };
        if path.is_none() && !["", "localhost", "127.0.0.1", "0.0.0.0"].contains(&host) {
            return Err(format!("a probe connects to each task directly: leave out the host `{}`", clean(host)));
        }
        if !host.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_.".contains(letter)) {
            return Err("the host may contain only letters, digits, `-`, `_` and `.`".to_owned());
        }
        let host = (path.is_some() && !["", "0.0.0.0"].contains(&host)).then(|| host.to_owned());
        let port =
            port.parse().ok().filter(|port| *port > 0).ok_or_else(|| format!("`{}` is not a port", clean(port)))?;
        Ok(Some(Self { port, path, published: None, host }))
    }
}

impl fmt::Display for Probe {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.path {
            Some(path) => {
                write!(
                    out,
                    "http://{}:{}{}",
                    clean(self.host.as_deref().unwrap_or_default()),
                    self.port,
                    without_secrets(&clean(path))
                )
            }
            None => write!(out, "tcp://:{}", self.port),
        }
    }
}

/// The response of one task to a probe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, derive_more::Display)]
pub enum ProbeAnswer {
    #[display("status {_0}")]
    Status(u16),
    #[display("connects")]
    Connects,
    #[display("no answer")]
    Silent,
}

impl ProbeAnswer {
    pub fn passes(self) -> bool {
        matches!(self, Self::Status(200..400) | Self::Connects)
    }

    /// True if this bad response means that the task has definitely failed the probe. `rounds` counts the consecutive
    /// bad rounds, and `failing_for` is how long the probe has been failing.
    ///
    /// A server that is still starting responds with 503 or not at all, which is tolerated for `start_time`. Pass
    /// `None` if the task has passed the probe before.
    pub fn is_final(self, rounds: u32, failing_for: Duration, start_time: Option<Duration>) -> bool {
        if matches!(self, Self::Silent | Self::Status(503)) {
            failing_for >= start_time.unwrap_or(Probe::GRACE)
        } else {
            Probe::has_failed(rounds, failing_for)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_label_supplies_the_token_that_a_plan_lacks() {
        let mut service = crate::sample::service("shop_api", "r.io/api:1");
        service.labels.insert(PROBE_LABEL.into(), "http://:80/up?token=s3same".into());
        let labelled = Probe::of_label(&service).unwrap();
        assert_eq!(labelled.masked().path.unwrap(), "/up?token=***");
        assert_eq!(labelled.masked().unmasked(&service), labelled);
        let chosen = Probe::read("http://:80/other").unwrap().unwrap();
        assert_eq!(chosen.unmasked(&service), chosen);
    }

    #[test]
    fn a_probe_is_read_or_its_mistake_is_named() {
        let read = |text| Probe::read(text).map(|probe| probe.map_or_default(|probe| probe.to_string()));
        for (text, meant) in [
            (" HTTP://localhost:8080/Up?a=b ", "http://localhost:8080/Up?a=b"),
            ("http://shop.example/up", "http://shop.example:80/up"),
            ("http://0.0.0.0:81", "http://:81/"),
            ("http://", "http://:80/"),
            ("tcp://:5432/", "tcp://:5432"),
            ("Off", ""),
        ] {
            assert_eq!(read(text).as_deref(), Ok(meant));
        }
        for (text, why) in [
            ("https://:443/", "neither"),
            ("", "neither"),
            ("tcp://web:80", "host `web`"),
            ("http://me@web:80/", "only letters"),
            ("tcp://", "not a port"),
            ("http://:0/", "not a port"),
            ("http://:80/a b", "no spaces"),
        ] {
            assert!(read(text).is_err_and(|said| said.contains(why)), "{text}");
        }
    }
}
