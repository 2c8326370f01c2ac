//! Parses durations as people write them in labels, flags and settings: `90s`, `1h30m`, `3 days`, `1w`.

use std::time::Duration;

use jiff::{Span, SpanRelativeTo};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DurationError {
    /// `M` means months in some tools, and minutes in others.
    CapitalM,
    MonthsOrYears,
    Unreadable,
}

impl DurationError {
    /// Returns advice on what to write instead. `usual` is returned if the text was not a duration at all.
    pub(crate) fn hint(self, usual: &'static str) -> &'static str {
        match self {
            Self::CapitalM => "a capital M could mean minutes or months; write `min`, or days such as `30d`",
            Self::MonthsOrYears => "months and years differ in length; write days or weeks, such as `30d`",
            Self::Unreadable => usual,
        }
    }
}

/// Parses a duration written as numbers with units (`1h30m`) or in ISO 8601 (`PT90S`). A day has 24 hours.
pub(crate) fn read(text: &str) -> Result<Duration, DurationError> {
    let text = text.trim();
    if !text.starts_with('P') && text.split(|c: char| !c.is_alphabetic()).any(|unit| unit == "M") {
        return Err(DurationError::CapitalM);
    }
    // jiff would read `03:10:00`, which is a time of day here, and would take `1,500s` for 1.5 seconds.
    let is_misread = text.contains(':') || text.split(',').skip(1).any(|rest| !rest.starts_with(' '));
    let span = text.to_lowercase().parse::<Span>().ok().filter(|span| !span.is_negative() && !is_misread);
    let length = span.ok_or(DurationError::Unreadable)?.to_duration(SpanRelativeTo::days_are_24_hours());
    Ok(length.map_err(|_| DurationError::MonthsOrYears)?.unsigned_abs())
}

/// Parses a duration or a bare number of seconds, and rounds up to whole seconds.
///
/// # Errors
///
/// Advice on what to write instead.
pub fn parse_seconds(text: &str) -> Result<u64, String> {
    const USUAL: &str = "use seconds, or a duration such as `90s`, `5m` or `1h30m`";
    if let Ok(seconds) = text.trim().parse() {
        return Ok(seconds);
    }
    let duration = read(text).map_err(|error| error.hint(USUAL))?;
    Ok(duration.as_secs() + u64::from(duration.subsec_millis() > 0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_usual_spellings_are_read() {
        const DAY: u64 = 86_400;
        for (texts, seconds) in [
            (&["3d", "3 days", "3days", " 3 Days ", "3D", "72h", "72 hrs", "P3D", "2 days, 24 hours"][..], 3 * DAY),
            (&["1w", "1 week", "1wk", "7d", "P1W"], 7 * DAY),
            (&["1d12h", "1 day 12 hours", "36h"], 36 * 3600),
            (&["90", "90s", "90 seconds", "1m30s", "1.5 min", "1 minute 30 sec", "PT90S", "89500ms"], 90),
            (&["1.1h", "66m"], 3960),
            (&["0", "0s"], 0),
        ] {
            for text in texts {
                assert_eq!(parse_seconds(text), Ok(seconds), "{text}");
            }
        }
    }

    #[test]
    fn what_is_ambiguous_is_refused() {
        for (texts, error) in [
            (&["1M"][..], DurationError::CapitalM),
            (&["1 month", "1mo", "1y", "P1M"], DurationError::MonthsOrYears),
            (
                &["", "3", "d", "1h30", "3:10", "03:10:00", "1,500s", "-5m", "5m ago", "5x", "1..2s", "1.5d"],
                DurationError::Unreadable,
            ),
            (&["99999999999999999999d"], DurationError::Unreadable),
        ] {
            for text in texts {
                assert_eq!(read(text), Err(error), "{text}");
            }
        }
    }
}
