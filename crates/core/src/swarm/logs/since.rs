//! Parses the time from which a user wants to see a log.

use crate::text::duration;
use crate::time::Time;

/// Parses a duration before `now` (`2h30m`, `12m ago`), a time of day (`03:10`), a date with an optional time
/// (`2026-12-26 03:10:30`), RFC 3339, or seconds since 1970.
///
/// A time of day means its last occurrence before `now`. `offset` is in seconds east of UTC, and applies unless the
/// text ends in `UTC` or has its own offset.
///
/// # Errors
/// Returns a message that lists the accepted forms.
pub fn parse_since(text: &str, now: Time, offset: i32) -> Result<Time, String> {
    let text = text.trim();
    let (local, offset) = text.strip_suffix("UTC").map_or((text, offset), |rest| (rest.trim_end(), 0));
    let ago = duration::read(text.trim_end_matches("ago"));
    ago.ok()
        .map(|ago| now.before(ago))
        .or_else(|| epoch(text))
        .or_else(|| time_of_day(local, now, offset))
        .or_else(|| Time::parse(text))
        .or_else(|| date(local, offset))
        .or_else(|| last_date(local, now, offset))
        .ok_or_else(|| {
            let usual = "use a duration (`5m`, `2h30m`), a time of day (`03:10`) or a date (`2026-12-26`)";
            format!("`{text}` is not a time: {}", ago.err().map_or(usual, |error| error.hint(usual)))
        })
}

/// Parses seconds since 1970. Small numbers other than 0 are rejected, because they are more likely durations without a
/// unit.
fn epoch(text: &str) -> Option<Time> {
    let whole = text.split('.').next()?;
    (whole == "0" || (9..=10).contains(&whole.len())).then(|| scaled(text, 1000)).flatten().map(Time)
}

fn date(text: &str, offset: i32) -> Option<Time> {
    let civil: jiff::civil::DateTime = text.parse().ok().filter(|_| text.get(4..5) == Some("-"))?;
    Some(Time(jiff::tz::Offset::from_seconds(offset).ok()?.to_timestamp(civil).ok()?.as_millisecond()))
}

/// Parses a date without a year, such as `12-26 03:10`, as its last occurrence before `now`.
fn last_date(text: &str, now: Time, offset: i32) -> Option<Time> {
    let year: i32 = now.date(offset).get(..4)?.parse().ok()?;
    [year, year - 1].into_iter().filter_map(|year| date(&format!("{year}-{text}"), offset)).find(|at| *at <= now)
}

/// Parses a decimal number and multiplies it by `by`, without floating point: `1.5` by 1000 gives 1500.
fn scaled(number: &str, by: i64) -> Option<i64> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let is_digits = |text: &str| text.bytes().all(|b| b.is_ascii_digit());
    let whole = whole.parse::<i64>().ok().filter(|_| is_digits(whole) && is_digits(fraction))?;
    let billionths: i64 = format!("{fraction:0<9}").get(..9)?.parse().ok()?;
    whole.checked_mul(by)?.checked_add(billionths * by / 1_000_000_000)
}

fn time_of_day(text: &str, now: Time, offset: i32) -> Option<Time> {
    const DAY: i64 = 86_400_000;
    let (text, fraction) = text.split_once('.').unwrap_or((text, ""));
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
    let at = midnight + ((hours * 60 + minutes) * 60 + seconds) * 1000 + scaled(&format!("0.{fraction}"), 1000)?;
    // Shortly after midnight, 23:50 means yesterday.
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
            ("2 days ago", 0, "2026-11-18T03:12:00Z"),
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
