//! Timestamps, clock offsets and the formatting of durations. Nothing in this module reads a clock.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A moment on this machine's clock, in milliseconds since the Unix epoch.
///
/// The clocks of different machines disagree, so a timestamp from the managers is a [`SwarmTime`] until a
/// [`ClockOffset`] converts it. A `Time` is never used to order writes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Time(pub i64);

impl Time {
    /// Parses an RFC 3339 timestamp as Docker Engine writes it. Returns `None` for other text, and for Go's zero time
    /// (`0001-01-01…`).
    pub fn parse(text: &str) -> Option<Self> {
        let at: jiff::Timestamp = text.parse().ok()?;
        (at.as_millisecond() > 0).then(|| Self(at.as_millisecond()))
    }

    /// Returns the time elapsed since `earlier`, or zero if `earlier` is in fact later.
    pub fn since(self, earlier: Self) -> Duration {
        Duration::from_millis(u64::try_from(self.0 - earlier.0).unwrap_or(0))
    }

    /// Returns the absolute difference between two moments.
    pub fn apart(self, other: Self) -> Duration {
        Duration::from_millis(self.0.abs_diff(other.0))
    }

    #[must_use]
    pub fn after(self, time: Duration) -> Self {
        Self(self.0.saturating_add(time.as_millis().try_into().unwrap_or(i64::MAX)))
    }

    #[must_use]
    pub fn before(self, time: Duration) -> Self {
        Self(self.0.saturating_sub(time.as_millis().try_into().unwrap_or(i64::MAX)))
    }

    /// Formats the time of day as `HH:MM:SS`; `offset` is in seconds east of UTC.
    pub fn clock(self, offset: i32) -> String {
        let seconds = (self.0.div_euclid(1000) + i64::from(offset)).rem_euclid(86_400);
        format!("{:02}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60)
    }

    /// Formats the date as `YYYY-MM-DD`; `offset` is in seconds east of UTC.
    pub fn date(self, offset: i32) -> String {
        let shifted = Self(self.0 + i64::from(offset) * 1000).to_string();
        shifted.get(..10).unwrap_or_default().to_owned()
    }
}

impl fmt::Display for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match jiff::Timestamp::from_millisecond(self.0) {
            Ok(at) => write!(f, "{at}"),
            Err(_) => write!(f, "{} ms", self.0),
        }
    }
}

impl Serialize for Time {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Time {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        Ok(Self::parse(&text).unwrap_or_default())
    }
}

/// A moment on the clock of the swarm's leader, which timestamps all swarm objects. Convert the value with a
/// [`ClockOffset`] before comparing it with a [`Time`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SwarmTime(Time);

impl SwarmTime {
    pub fn from_millis(since_epoch: i64) -> Self {
        Self(Time(since_epoch))
    }

    /// Parses an RFC 3339 timestamp. Returns `None` for other text, and for Go's zero time.
    pub fn parse(text: &str) -> Option<Self> {
        Time::parse(text).map(Self)
    }

    /// Returns the milliseconds since the Unix epoch, for use in a request to Docker Engine.
    pub fn millis(self) -> i64 {
        self.0.0
    }
}

/// How far the leader's clock is ahead of this machine's clock, in milliseconds. The offset is an estimate, and may be
/// off by seconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct ClockOffset(pub i64);

impl ClockOffset {
    /// Computes the offset from one moment that was read on both the leader's clock and the local clock.
    pub fn between(theirs: SwarmTime, ours: Time) -> Self {
        Self(theirs.millis() - ours.0)
    }

    pub fn to_local(self, at: SwarmTime) -> Time {
        Time(at.millis().saturating_sub(self.0))
    }

    /// Converts a local time to the leader's clock, as the inverse of [`Self::to_local`]. With the offset that was used
    /// to read an object, the result is the object's exact original timestamp.
    pub fn to_swarm(self, at: Time) -> SwarmTime {
        SwarmTime::from_millis(at.0.saturating_add(self.0))
    }

    /// Parses a timestamp from the managers, and converts it to local time.
    pub fn read(self, text: &str) -> Option<Time> {
        SwarmTime::parse(text).map(|at| self.to_local(at))
    }
}

/// Formats an age in its largest unit, rounded down: `8s`, `12m`, `3h`, `41d`.
pub fn age(since: Duration) -> String {
    let seconds = since.as_secs();
    match seconds {
        0..60 => format!("{seconds}s"),
        60..3600 => format!("{}m", seconds / 60),
        3600..86_400 => format!("{}h", seconds / 3600),
        _ => format!("{}d", seconds / 86_400),
    }
}

/// Formats a duration, rounded to the nearest unit: `26 s`, `2 min`, `3 h`.
pub fn span(duration: Duration) -> String {
    let seconds = (duration.as_millis() + 500) / 1000;
    match seconds {
        0..100 => format!("{seconds} s"),
        100..6000 => format!("{} min", (seconds + 30) / 60),
        _ => format!("{} h", (seconds + 1800) / 3600),
    }
}

/// Formats the length of a period in which something was counted or did not happen: `26 s`, `1 min 40 s`, `3 h`.
/// Rounding up would claim more than is known, so this adds at most two seconds.
pub(crate) fn known_span(duration: Duration) -> String {
    let seconds = duration.as_secs() + 2;
    match (seconds / 60, seconds % 60 / 10 * 10) {
        _ if duration.as_secs() < 99 => span(duration),
        (minutes @ ..10, seconds @ 1..) => format!("{minutes} min {seconds} s"),
        (minutes @ ..120, _) => format!("{minutes} min"),
        (minutes, _) => format!("{} h", minutes / 60),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn engine_times() {
        let at = Time::parse("2026-11-20T09:11:02.468588267Z").unwrap();
        assert_eq!(at.to_string(), "2026-11-20T09:11:02.468Z");
        assert_eq!(
            (at.clock(0), at.clock(3600), at.date(0)),
            ("09:11:02".into(), "10:11:02".into(), "2026-11-20".into())
        );
        assert_eq!(Time::parse("0001-01-01T00:00:00Z"), None);
        assert_eq!(Time::parse("soon"), None);
    }

    #[test]
    fn ages() {
        for (seconds, text) in [(0, "0s"), (59, "59s"), (60, "1m"), (7199, "1h"), (86_400 * 41, "41d")] {
            assert_eq!(age(Duration::from_secs(seconds)), text);
        }
    }

    #[test]
    fn spans() {
        for (millis, text) in [
            (400, "0 s"),
            (25_600, "26 s"),
            (99_400, "99 s"),
            (104_000, "2 min"),
            (3_600_000, "60 min"),
            (7_300_000, "2 h"),
        ] {
            assert_eq!(span(Duration::from_millis(millis)), text);
        }
    }
}
