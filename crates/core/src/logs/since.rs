//! The start of a log as people type it.

use crate::time::Time;

/// Parses `5m`, `2h30m`, a time of day such as `03:10` or `03:10:30`, or an RFC 3339 time. A time of day is the last one
/// before `now`; `offset` is in seconds east of UTC.
///
/// # Errors
/// What is allowed, if the text is none of these.
pub fn parse_since(text: &str, now: Time, offset: i32) -> Result<Time, String> {
    let text = text.trim();
    let found = ago(text).map(|ago| Time(now.0.saturating_sub(ago)));
    found
        .or_else(|| time_of_day(text, now, offset))
        .or_else(|| Time::parse(text))
        .ok_or_else(|| format!("`{text}` is no time: use a duration (`5m`, `2h30m`) or a time of day (`03:10`)"))
}

/// Reads seconds, or a duration such as `2h30m`; returns the seconds.
///
/// # Errors
/// What is allowed.
pub fn parse_seconds(text: &str) -> Result<u64, String> {
    let with_units = || u64::try_from(ago(text.trim())? / 1000).ok();
    text.trim()
        .parse()
        .ok()
        .or_else(with_units)
        .ok_or_else(|| "use seconds, or a duration such as `90s`, `5m` or `1h30m`".to_owned())
}

/// Returns a duration such as `2h30m` in milliseconds.
fn ago(text: &str) -> Option<i64> {
    let (mut sum, mut rest) = (0_i64, text);
    while !rest.is_empty() {
        let digits = rest.find(|c: char| !c.is_ascii_digit()).filter(|at| *at > 0)?;
        let number: i64 = rest[..digits].parse().ok()?;
        let unit = match rest[digits..].chars().next()? {
            's' => 1000,
            'm' => 60_000,
            'h' => 3_600_000,
            'd' => 86_400_000,
            _ => return None,
        };
        sum = sum.checked_add(number.checked_mul(unit)?)?;
        rest = &rest[digits + 1..];
    }
    (!text.is_empty()).then_some(sum)
}

fn time_of_day(text: &str, now: Time, offset: i32) -> Option<Time> {
    const DAY: i64 = 86_400_000;
    let parts: Vec<i64> =
        text.split(':').map(|part| part.parse().ok().filter(|_| part.len() <= 2)).collect::<Option<_>>()?;
    let (hours, minutes, seconds) = match parts[..] {
        [hours, minutes] => (hours, minutes, 0),
        [hours, minutes, seconds] => (hours, minutes, seconds),
        _ => return None,
    };
    if !(0..24).contains(&hours) || !(0..60).contains(&minutes) || !(0..60).contains(&seconds) {
        return None;
    }
    let offset = i64::from(offset) * 1000;
    let midnight = (now.0 + offset).div_euclid(DAY) * DAY - offset;
    let at = midnight + ((hours * 60 + minutes) * 60 + seconds) * 1000;
    // Shortly after midnight, 23:50 is that of yesterday.
    Some(Time(if at > now.0 { at - DAY } else { at }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_and_times_of_day() {
        let now = Time::parse("2026-11-20T03:12:00Z").unwrap();
        for (text, offset, at) in [
            ("5m", 0, "2026-11-20T03:07:00Z"),
            (" 2h30m ", 0, "2026-11-20T00:42:00Z"),
            ("90s", 0, "2026-11-20T03:10:30Z"),
            ("1d", 0, "2026-11-19T03:12:00Z"),
            ("03:10", 0, "2026-11-20T03:10:00Z"),
            ("3:10:30", 0, "2026-11-20T03:10:30Z"),
            ("03:13", 0, "2026-11-19T03:13:00Z"),
            ("04:10", 3600, "2026-11-20T03:10:00Z"),
            ("23:50", 3600, "2026-11-19T22:50:00Z"),
            ("2026-11-18T00:00:00Z", 0, "2026-11-18T00:00:00Z"),
        ] {
            assert_eq!(parse_since(text, now, offset), Ok(Time::parse(at).unwrap()), "{text}");
        }
        for text in ["", "5", "m", "5x", "24:00", "3:60", "1:2:3:4", "-5m", "99999999999999999999d", "soon"] {
            assert!(parse_since(text, now, 0).is_err(), "{text}");
        }
    }
}
