//! Parses the rate limit that a registry reports in its response headers.

use ::http::HeaderMap;

use pinnace_core::image::registry::RateLimit;

/// Parses the `RateLimit-Limit` and `RateLimit-Remaining` headers. A value such as `100;w=21600` gives a count and a
/// window in seconds (draft-ietf-httpapi-ratelimit-headers-03).
pub(super) fn allowance(headers: &HeaderMap) -> Option<RateLimit> {
    let read = |name: &str| {
        let text = headers.get(name)?.to_str().ok()?;
        // Several windows may be listed; the first one is in force.
        let mut parts = text.split(',').next()?.split(';').map(str::trim);
        let count: u64 = parts.next()?.parse().ok()?;
        Some((count, parts.find_map(|part| part.strip_prefix("w=")?.trim().parse().ok())))
    };
    let ((limit, window), (remaining, _)) = (read("ratelimit-limit")?, read("ratelimit-remaining")?);
    Some(RateLimit { limit, remaining, window })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn allowances() {
        for (limit, remaining, told) in [
            ("100;w=21600", "76;w=21600", Some((100, 76, Some(21600)))),
            ("2000", "1999", Some((2000, 1999, None))),
            ("10, 10;w=1, 100;w=60", "3", Some((10, 3, None))),
            ("many", "3", None),
            ("", "", None),
        ] {
            let headers = [("ratelimit-limit", limit), ("ratelimit-remaining", remaining)];
            let headers = headers.map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap()));
            let expected = told.map(|(limit, remaining, window)| RateLimit { limit, remaining, window });
            assert_eq!(allowance(&headers.into_iter().collect()), expected, "{limit} {remaining}");
        }
        assert_eq!(allowance(&HeaderMap::new()), None);
    }
}
