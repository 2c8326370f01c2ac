//! Version numbers, and what an image tag reveals: the versions in the tag, and whether the tag is likely to move.

use std::cmp::Ordering;
use std::fmt;

use crate::reference::is_hex;

/// A version, compared number by number: 17.10 is newer than 17.9.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Version(Vec<u64>);

impl Version {
    /// Parses `17`, `17.9` or `5.0.6`; `None` for anything else.
    pub fn parse(text: &str) -> Option<Self> {
        let numbers: Option<Vec<u64>> = text.split('.').map(number).collect();
        numbers.filter(|numbers| numbers.len() <= 3).map(Self)
    }

    /// Splits the leading version from the rest of `text`: `18rc1-bookworm` gives 18 and `rc1-bookworm`. `None` if the
    /// text does not start with a number.
    pub(crate) fn at_start(text: &str) -> Option<(Self, &str)> {
        let end = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
        let numbers = text[..end].trim_end_matches('.');
        Some((Self(numbers.split('.').map(number).collect::<Option<_>>()?), &text[numbers.len()..]))
    }

    pub(crate) fn of(numbers: &[u64]) -> Self {
        Self(numbers.to_vec())
    }

    pub(crate) fn numbers(&self) -> &[u64] {
        &self.0
    }

    /// Truncates the version to its first `count` numbers.
    pub(crate) fn first(&self, count: usize) -> Self {
        Self(self.0.iter().copied().take(count).collect())
    }

    /// Compares only as many numbers as both versions have, so 17 is neither newer nor older than 17.9.
    pub(crate) fn compare(&self, other: &Self) -> Ordering {
        let shared = self.0.len().min(other.0.len());
        self.0[..shared].cmp(&other.0[..shared])
    }

    pub(crate) fn major(&self) -> u64 {
        self.0.first().copied().unwrap_or(0)
    }

    /// Returns whether this version starts with all numbers of `other`: 5.0.6 matches 5, but 5.0 does not match 5.0.6.
    pub(crate) fn has_prefix(&self, other: &Self) -> bool {
        self.0.starts_with(&other.0)
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let numbers: Vec<_> = self.0.iter().map(u64::to_string).collect();
        f.write_str(&numbers.join("."))
    }
}

fn number(text: &str) -> Option<u64> {
    let good = !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit());
    good.then(|| text.parse().ok()).flatten()
}

/// A parsed tag of a pgEdge image: `17.9-spock5.0.6-standard-2`.
///
/// The format is the one that pgEdge's control plane checks: `^(\d+\.\d+(?:\.\d+)?)-spock(\d+(?:\.\d+){0,2})-`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PgEdgeTag {
    /// The PostgreSQL version, two or three numbers: `17.9`.
    pub postgres: Version,
    /// The Spock version, one to three numbers: `5.0.6`.
    pub spock: Version,
    /// The variant and build number, which is everything after the Spock version: `standard-2`.
    pub rest: String,
}

impl PgEdgeTag {
    /// Returns the variant without its build: `standard`.
    pub(crate) fn variant(&self) -> &str {
        self.rest.trim_end_matches(|letter: char| letter.is_ascii_digit()).trim_end_matches('-')
    }

    /// Parses a tag such as `17.9-spock5.0.6-standard-2`. `None` if the tag has another format.
    pub fn parse(tag: &str) -> Option<Self> {
        let (postgres, rest) = tag.split_once("-spock")?;
        let (spock, rest) = rest.split_once('-')?;
        let postgres = Version::parse(postgres).filter(|version| version.0.len() >= 2)?;
        Some(Self { postgres, spock: Version::parse(spock)?, rest: rest.to_owned() })
    }

    /// Returns the build number: `2` for `standard-2`; `None` if the tag does not end in a number.
    pub fn build(&self) -> Option<u64> {
        self.rest.rsplit_once('-').and_then(|(_, build)| number(build))
    }
}

/// Returns the version at the start of a tag: `16` for `16-alpine`, `1.31.0` for `v1.31.0`; `None`
/// for words, and for commits and dates on their own.
pub(crate) fn leading(tag: &str) -> Option<Version> {
    let tag = tag.strip_prefix('v').unwrap_or(tag);
    let first = tag.split(['-', '_', '+']).next()?;
    // A date, or a commit id that consists of digits only, is not a version.
    Version::parse(first).filter(|version| version.0.len() > 1 || version.major() < 10_000)
}

/// A guess at whether a tag will keep pointing to the same image, with the reason for the guess.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TagMutability {
    /// The tag is expected to always point to the same image. Holds the reason as a clause without a subject, such as
    /// "ends in a date".
    Immutable(&'static str),
    /// The tag is expected to move to newer images. Holds the reason as a clause without a subject, such as "has no
    /// patch version".
    Floating(&'static str),
}

impl TagMutability {
    /// True if the tag is expected to move to newer images.
    pub(crate) fn floats(self) -> bool {
        matches!(self, Self::Floating(_))
    }

    /// Returns the reason for the guess as a clause, such as "it ends in a date".
    pub fn why(self) -> String {
        match self {
            Self::Immutable(why) | Self::Floating(why) => format!("it {why}"),
        }
    }
}

/// Guesses from a tag's format whether it is immutable. Only a digest gives certainty.
pub(crate) fn guess_mutability(tag: &str) -> TagMutability {
    use TagMutability::{Floating, Immutable};
    let last = tag.rsplit('-').next().unwrap_or(tag);
    let is_date = last.len() == 8 && number(last).is_some_and(|date| (19_700_101..=29_991_231).contains(&date));
    let is_commit = (7..=40).contains(&last.len()) && is_hex(last) && last.bytes().any(|b| b.is_ascii_digit());
    if is_date {
        return Immutable("ends in a date");
    }
    if last.len() > 8 && number(last).is_some() {
        return Immutable("ends in a build number");
    }
    if is_commit {
        return Immutable("ends in a commit");
    }
    if let Some(tag) = PgEdgeTag::parse(tag) {
        return if tag.build().is_some() { Immutable("has a build number") } else { Floating("has no build number") };
    }
    match leading(tag).map(|version| version.0.len()) {
        Some(3) => Immutable("is a full version"),
        Some(2) => Floating("has no patch version"),
        Some(_) => Floating("has only a major version"),
        None => Floating("has no version number"),
    }
}

/// Returns the family of a tag: the part that successive releases share. Minor and patch versions, a trailing date,
/// commit or build number are left out: `17-spock5-standard`, `16-alpine`.
pub(crate) fn family(tag: &str) -> String {
    if let Some(tag) = PgEdgeTag::parse(tag) {
        let numbered = tag.rest.rsplit_once('-').filter(|_| tag.build().is_some());
        let variant = numbered.map_or(tag.rest.as_str(), |(variant, _)| variant);
        return format!("{}-spock{}-{variant}", tag.postgres.major(), tag.spock.major());
    }
    let mut parts: Vec<String> = tag.split('-').map(str::to_owned).collect();
    if let Some(version) = leading(tag) {
        let prefix = if tag.starts_with('v') { "v" } else { "" };
        parts[0] = format!("{prefix}{}", version.major());
    }
    if parts.len() > 1
        && !guess_mutability(tag).floats()
        && parts.last().is_some_and(|part| guess_mutability(&format!("x-{part}")) != guess_mutability("x-word"))
    {
        parts.pop();
    }
    parts.join("-")
}

// The numbering scheme of a tag: versions, dates or build numbers. A repository that changed from one scheme to another has
// tags of both, and their numbers cannot be compared: `2021.12.16` is older than `10.11.4`.

/// The first year that a date in an image tag can name: Docker was released in 2013.
const FIRST_YEAR: u64 = 2013;
/// The smallest number that is too large to be a major version. Such a number is a build number, or a commit id without
/// letters.
const BUILDS: u64 = 10_000;

/// The numbering scheme of a tag that begins with a number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TagScheme {
    /// A version: `10.11.4`.
    Version,
    /// A date with the whole year: `2021.12.16`, `20211216`.
    Date,
    /// A date with a two-digit year, recognized by the month's leading zero: `20.04.1`.
    ShortDate,
    /// Either a version or a date with a two-digit year. For example, `22.10` is a date in a repository that also has
    /// `22.04`.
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

    /// Returns the year of a date such as `2021` or `20211216`. `None` if the number is not a date.
    pub(crate) fn year(number: &str) -> Option<u64> {
        number.get(..4)?.parse().ok().filter(|_| Self::of(number) == Some(Self::Date))
    }

    /// True if numbers of the two schemes can be ordered against each other. A date cannot be compared with a version,
    /// for example.
    pub(crate) fn is_comparable(self, other: Self) -> bool {
        use TagScheme::{ShortDate, Version, VersionOrDate};
        let is_either = |scheme| self == VersionOrDate && other == scheme || self == scheme && other == VersionOrDate;
        self == other || is_either(Version) || is_either(ShortDate)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn version(text: &str) -> Version {
        Version::parse(text).unwrap()
    }

    #[test]
    fn versions_are_numbers() {
        assert!(
            version("17.10") > version("17.9")
                && version("17") < version("17.1")
                && version("5.0.10") > version("5.0.9")
        );
        for bad in ["", "17.", ".9", "1.2.3.4", "17a", "v17", "+1", "99999999999999999999999"] {
            assert_eq!(Version::parse(bad), None, "{bad}");
        }
        for (tag, spec, wanted) in [
            ("5.0.6", "5", true),
            ("5.0", "5.0.6", false),
            ("17.10", "17.9", false),
            ("17.10", "17.1", false),
            ("17.9", "17.9", true),
        ] {
            assert_eq!(version(tag).has_prefix(&version(spec)), wanted, "{tag} {spec}");
        }
    }

    #[test]
    fn tags_of_pgedge() {
        let read =
            |tag: &str| PgEdgeTag::parse(tag).map(|tag| (tag.postgres.to_string(), tag.spock.to_string(), tag.rest));
        let some = |a: &str, b: &str, c: &str| Some((a.to_owned(), b.to_owned(), c.to_owned()));
        assert_eq!(read("17.10-spock5-standard"), some("17.10", "5", "standard"));
        assert_eq!(read("17.9-spock5.0.6-standard-2"), some("17.9", "5.0.6", "standard-2"));
        for tag in [
            "17-spock5-standard",
            "my-custom-image",
            "latest",
            "17.9",
            "17.9-standard-2",
            "17.9-spock5",
            "17.9-spockx-a",
        ] {
            assert_eq!(read(tag), None, "{tag}");
        }
        assert_eq!(PgEdgeTag::parse("17.9-spock5.0.6-standard-2").unwrap().build(), Some(2));
        assert_eq!(PgEdgeTag::parse("17.9-spock5.0.6-standard").unwrap().build(), None);
    }

    #[test]
    fn what_a_tag_tells() {
        for (tag, floats, family_of, leads) in [
            ("latest", true, "latest", None),
            ("16", true, "16", Some("16")),
            ("16-alpine", true, "16-alpine", Some("16")),
            ("16-abc1234", false, "16", Some("16")),
            ("16-20260206", false, "16", Some("16")),
            ("16-alpine-20260206", false, "16-alpine", Some("16")),
            ("20260206", false, "20260206", None),
            ("0.2", true, "0", Some("0.2")),
            ("0.2.0", false, "0", Some("0.2.0")),
            ("v1.31.0", false, "v1", Some("1.31.0")),
            ("1.31.0-rc1", false, "1-rc1", Some("1.31.0")),
            ("17.9-spock5.0.6-standard-2", false, "17-spock5-standard", Some("17.9")),
            ("17.9-spock5.0.6-standard", true, "17-spock5-standard", Some("17.9")),
            ("main", true, "main", None),
            ("deadbeef", true, "deadbeef", None),
            ("deadbee1", false, "deadbee1", None),
        ] {
            assert_eq!(guess_mutability(tag).floats(), floats, "{tag}");
            assert_eq!(family(tag), family_of, "{tag}");
            assert_eq!(leading(tag).map(|version| version.to_string()).as_deref(), leads, "{tag}");
        }
    }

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
