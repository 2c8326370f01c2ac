//! The numbering scheme of a tag: versions, dates or build numbers.
//!
//! A repository that changed from one scheme to another has tags of both, and their numbers cannot be compared:
//! `2021.12.16` is older than `10.11.4`.

/// The first year that a date in an image tag can name: Docker was released in 2013.
const FIRST_YEAR: u64 = 2013;
/// The smallest single number that is no version: a build number, or a commit that consists of digits only.
const BUILDS: u64 = 10_000;

/// The numbering scheme of a tag that begins with a number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TagScheme {
    /// A version: `10.11.4`.
    Version,
    /// A date with the whole year: `2021.12.16`, `20211216`.
    Date,
    /// A date with a short year, recognizable by the zero before the month: `20.04.1`.
    ShortDate,
    /// A version that can also be a date with a short year, as in a repository with `22.04`: `22.10`.
    VersionOrDate,
    /// A build number: `9799770991`.
    Build,
}

impl TagScheme {
    /// Returns the scheme of a tag; `None` if it does not begin with a number.
    pub fn of(tag: &str) -> Option<Self> {
        let tag = tag.strip_prefix('v').unwrap_or(tag);
        let mut parts = tag.split(['-', '_', '+']).next()?.split('.');
        let (first, second) = (parts.next()?, parts.next());
        let all = [Some(first), second].into_iter().flatten().chain(parts);
        if all.clone().any(|part| part.is_empty() || !part.bytes().all(|b| b.is_ascii_digit())) {
            return None;
        }
        let number: u64 = first.parse().unwrap_or(u64::MAX);
        let is_year = |year: u64| (FIRST_YEAR..FIRST_YEAR + 100).contains(&year);
        let months: u64 = second.and_then(|second| second.parse().ok()).unwrap_or(0);
        let is_short_year = first.len() == 2 && is_year(2000 + number) && (1..=12).contains(&months);
        Some(match second {
            _ if is_year(number) => Self::Date,
            None if first.len() == 8 && is_year(number / 10_000) && (1..=12).contains(&(number / 100 % 100)) => {
                Self::Date
            }
            _ if number >= BUILDS => Self::Build,
            Some(second) if is_short_year && second.starts_with('0') => Self::ShortDate,
            Some(_) if is_short_year && months >= 10 => Self::VersionOrDate,
            _ => Self::Version,
        })
    }

    /// Returns the year of a number that is a date: `2021`, `20211216`.
    pub(crate) fn year(number: &str) -> Option<u64> {
        number.get(..4)?.parse().ok().filter(|_| Self::of(number) == Some(Self::Date))
    }

    /// Returns whether the numbers of both schemes can be compared.
    pub(crate) fn is_comparable(self, other: Self) -> bool {
        use TagScheme::{ShortDate, Version, VersionOrDate};
        let is_either = |scheme| self == VersionOrDate && other == scheme || self == scheme && other == VersionOrDate;
        self == other || is_either(Version) || is_either(ShortDate)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn schemes_of_tags() {
        use TagScheme::{Build, Date, ShortDate, Version, VersionOrDate};
        for (tag, scheme) in [
            ("10.11.4", Some(Version)),
            ("v1.31.0-rc1", Some(Version)),
            ("17", Some(Version)),
            ("17.9-spock5.0.6-standard-2", Some(Version)),
            ("2021.12.16", Some(Date)),
            ("2022-latest", Some(Date)),
            ("20211216", Some(Date)),
            ("20.04.1", Some(ShortDate)),
            ("22.10", Some(VersionOrDate)),
            ("9799770991", Some(Build)),
            ("99999999999999999999999", Some(Build)),
            ("latest", None),
            ("version-10.11.4", None),
            ("1.x", None),
            ("", None),
        ] {
            assert_eq!(TagScheme::of(tag), scheme, "{tag}");
        }
        for (one, other, comparable) in [
            ("2021.12.16", "10.11.4", false),
            ("20.04.1", "10.11.4", false),
            ("22.04", "22.10", true),
            ("22.10", "21.1", true),
            ("608111629", "10.11.4", false),
            ("2021.12.16", "2022.01.02", true),
        ] {
            let (one, other) = (TagScheme::of(one).unwrap(), TagScheme::of(other).unwrap());
            assert_eq!((one.is_comparable(other), other.is_comparable(one)), (comparable, comparable));
        }
    }
}
