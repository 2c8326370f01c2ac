//! Times and durations in a scenario.

use jiff::{SignedDuration, Span, SpanRelativeTo};
use serde::Deserialize;

use crate::faults::nanos;
use crate::world::time;
use crate::world::time::Nanos;

/// A time in a scenario: RFC 3339, a date, or a time relative to the start of the simulation, such as `40m ago`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(transparent)]
pub(super) struct MomentText(String);

impl MomentText {
    pub(super) fn at(&self, start: Nanos) -> Result<Nanos, String> {
        let Self(text) = self;
        let at = time::parse(text).or_else(|| self.ago().and_then(|ago| start.checked_sub(ago)));
        at.ok_or_else(|| format!("{text} is no moment"))
    }

    /// Returns how long before the start of the simulation this time is, or `None` for an absolute time.
    pub(super) fn ago(&self) -> Option<Nanos> {
        let span = span(&self.0)?;
        span.is_negative().then(|| Nanos::try_from(span.as_nanos().unsigned_abs()).ok())?
    }
}

/// When a step in a scenario's history, such as an image push, is applied.
#[derive(Clone, Copy, Debug)]
pub(super) enum StepTime<'a> {
    /// Before any service is created.
    First,
    At(&'a MomentText),
    /// When the simulation starts, after the services are already running.
    Start,
}

impl<'a> StepTime<'a> {
    /// Returns `at`, or else the start of the simulation. Use this for a scenario step that needs the services to
    /// exist.
    pub(super) fn past(at: Option<&'a MomentText>) -> Self {
        at.map_or(Self::Start, Self::At)
    }

    /// Returns `at` if it is set. Otherwise `later` selects the default: true for the start of the simulation, and
    /// false for a time before the services are created.
    pub(super) fn of(at: Option<&'a MomentText>, later: bool) -> Self {
        if later { Self::past(at) } else { at.map_or(Self::First, Self::At) }
    }
}

/// A duration in a scenario, given as a number of seconds or as text such as `3d`.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(untagged)]
pub(super) enum SpanText {
    Seconds(f64),
    Text(String),
}

impl SpanText {
    pub(super) fn nanos(&self) -> Result<Nanos, String> {
        match self {
            Self::Seconds(seconds) => Ok(nanos(*seconds)),
            Self::Text(text) => {
                let span = span(text).and_then(|span| Nanos::try_from(span.as_nanos()).ok());
                span.ok_or_else(|| format!("{text} is no span of time"))
            }
        }
    }
}

fn span(text: &str) -> Option<SignedDuration> {
    text.parse::<Span>().ok()?.to_duration(SpanRelativeTo::days_are_24_hours()).ok()
}
