//! Finds the tags of a repository that are newer than the running tag, and classifies each as a patch, minor or major
//! update.

use std::cmp::{Ordering, Reverse};

use regex::bytes::Regex;
use schemars::JsonSchema;
use serde::Serialize;

use crate::reference::ImageRef;
use crate::reference::product::release_lines::ReleaseLines;
use crate::reference::release::{Place, ReleaseTag, compile_tag_pattern, numbers_by};
use crate::reference::tag::TagScheme;

/// The size of an update, such as a patch or a new major version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Level {
    /// A new digest for the same tag.
    Digest,
    Patch,
    Minor,
    Major,
    /// A commit that was built later. The commit may be on another branch, so `--update` never selects this level.
    Commit,
}

impl Level {
    pub const ALL: [Self; 5] = [Self::Digest, Self::Patch, Self::Minor, Self::Major, Self::Commit];

    pub fn label(self) -> &'static str {
        ["digest", "patch", "minor", "major", "commit"][self as usize]
    }

    /// Returns the size of the update from version `old` to version `new`. `None` if `new` is the older version.
    pub(super) fn between(image: &ImageRef, old: &str, new: &str) -> Option<Self> {
        let Some((old, new)) = ReleaseTag::parse(old).zip(ReleaseTag::parse(new)) else { return Some(Self::Digest) };
        // A date cannot be compared with a version number. This happens when one comes from a tag and the other from a
        // label.
        if (old.scheme == TagScheme::Date) != (new.scheme == TagScheme::Date) {
            return Some(Self::Digest);
        }
        let image = ImageRef { tag: Some(old.version.to_string()), ..image.clone() };
        let (lines, (_, from), (_, to)) = (ReleaseLines::of(&image, &old.version), old.shape(), new.shape());
        match new.version.compare(&old.version) {
            Ordering::Less => None,
            Ordering::Equal => Some(Self::Digest),
            Ordering::Greater if is_timestamp(&old, lines) => Some(Self::Patch),
            Ordering::Greater => Some(level(lines, &from, &to)),
        }
    }

    /// True if the versions `old` and `new` show that an update is at most a patch. A timestamp or a single number
    /// shows nothing about the size of an update.
    pub(super) fn is_patch_at_most(image: &ImageRef, old: &str, new: &str) -> bool {
        let Some((from, to)) = ReleaseTag::parse(old).zip(ReleaseTag::parse(new)) else { return false };
        let is_version = |release: &ReleaseTag| release.shape().1.version.len() > 1;
        let is_comparable = (from.scheme == TagScheme::Date) == (to.scheme == TagScheme::Date);
        is_version(&from)
            && is_version(&to)
            && is_comparable
            && Self::between(image, old, new).is_some_and(|level| level <= Self::Patch)
    }

    /// Returns the level of an update that changes the version number at index `at`, where 0 is the major version.
    fn of_number(at: usize) -> Self {
        [Self::Major, Self::Minor].get(at).copied().unwrap_or(Self::Patch)
    }
}

/// The stable tags that are newer than the running tag, and have the same variant (such as `-alpine`) and precision.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NewerTags {
    /// The newer tags with their update levels, newest first.
    pub all: Vec<(Level, String)>,
    /// The newest tag of another variant, if its version is higher than every tag in `all`. This reveals a discontinued
    /// variant.
    pub elsewhere: Option<String>,
    /// The newest tag of the same major version that has a newer version in its suffix, such as `1.3.0-alpine3.22` for
    /// `1.2.0-alpine3.20`. Set only if that major version has no other update.
    pub by_suffix: Option<String>,
}

fn first_difference(old: &[u64], new: &[u64]) -> Option<usize> {
    old.iter().zip(new).position(|(old, new)| old != new)
}

impl NewerTags {
    /// Finds the newer tags among `tags`. Versions are recognized by their form, or by the operator's `pattern`, whose
    /// capture groups are the numbers of a version.
    ///
    /// # Errors
    ///
    /// Returns a message for the user if the tags cannot be compared, for example because the running tag has no
    /// version number.
    pub fn of(image: &ImageRef, tags: &[String], pattern: Option<&str>) -> Result<Self, String> {
        let tag = image.tag.as_deref().ok_or("the image has no tag")?;
        match pattern {
            Some(pattern) => Self::by_pattern(tag, tags, &compile_tag_pattern(pattern)?),
            None => Self::by_form(
                image,
                &ReleaseTag::parse(tag).ok_or_else(|| "the tag has no version number".to_owned())?,
                tags,
            ),
        }
    }

    fn by_pattern(tag: &str, tags: &[String], pattern: &Regex) -> Result<Self, String> {
        let old = numbers_by(pattern, tag)
            .ok_or_else(|| format!("`{tag}` does not match the tag pattern for its repository"))?;
        let mut newer: Vec<_> =
            tags.iter().filter_map(|tag| Some((numbers_by(pattern, tag).filter(|new| *new > old)?, tag))).collect();
        newer.sort();
        // A version with a single number is a build counter, so every update is a patch.
        let level =
            |new: &[u64]| first_difference(&old, new).filter(|_| old.len() > 1).map_or(Level::Patch, Level::of_number);
        Ok(Self {
            all: newer.into_iter().rev().map(|(new, tag)| (level(&new), tag.clone())).collect(),
            ..Self::default()
        })
    }

    fn by_form(image: &ImageRef, running: &ReleaseTag, tags: &[String]) -> Result<Self, String> {
        let (lines, (shape, old)) = (ReleaseLines::of(image, &running.version), running.shape());
        let is_timestamp = is_timestamp(running, lines);
        let is_welcome = |new: &[u64]| !lines.is_short_lived(new) || lines.is_short_lived(&old.version);
        let (mut newer, mut others, mut has_kin) = (Vec::new(), Vec::new(), false);
        let ((names, bundled), mut suffixed) = (running.bundled(), Vec::new());
        for (tag, release) in tags.iter().filter_map(|tag| Some((tag, ReleaseTag::parse(tag)?))) {
            if !release.is_comparable(running) {
                continue;
            }
            has_kin = true;
            let (mut its, new) = release.shape();
            if !running.is_final() {
                // `18.0` follows `18rc1`.
                its.precision = shape.precision;
            }
            if !release.is_final() || !is_welcome(&new.version) {
                continue;
            }
            if its == shape {
                if new > old {
                    newer.push((new, tag));
                }
                continue;
            }
            // A version scheme can gain or lose a number, but a shorter tag with fewer than three numbers is a floating
            // tag.
            if release.may_be_preview() || new.version.len() < old.version.len().min(3) {
                continue;
            }
            let (its_names, its_bundled) = release.bundled();
            let is_as_exact = new.version.len() == old.version.len();
            let is_of_line = is_as_exact && new.version[0] == old.version[0] && new.version >= old.version;
            let first =
                its_bundled.iter().zip(&bundled).map(|(its, ours)| its.compare(ours)).find(|order| order.is_ne());
            if is_of_line && its_names == names && first == Some(Ordering::Greater) {
                suffixed.push((new.version.clone(), its_bundled, tag));
            }
            let version = release.version.first(old.version.len());
            others.push((version, is_as_exact, its.variant == shape.variant, Reverse(tag.len()), tag));
        }
        if !has_kin {
            return Err("the registry lists no tags of the same form".to_owned());
        }
        newer.sort();
        let newest = &newer.last().map_or(&old, |(new, _)| new).version;
        let elsewhere = others
            .into_iter()
            .filter(|(version, ..)| version.numbers() > newest.as_slice())
            .max()
            .map(|(.., tag)| tag.clone());
        let says_enough = newer.iter().any(|(new, _)| new.version[0] == old.version[0]);
        let by_suffix = if says_enough { None } else { suffixed.into_iter().max().map(|(.., tag)| tag.clone()) };
        let reachable = newer.into_iter().rev().filter(|(new, _)| !lines.skips(&old.version, &new.version));
        let level = |new: &Place| if is_timestamp { Level::Patch } else { level(lines, &old, new) };
        Ok(Self { all: reachable.map(|(new, tag)| (level(&new), tag.clone())).collect(), elsewhere, by_suffix })
    }
}

fn is_timestamp(release: &ReleaseTag, lines: ReleaseLines) -> bool {
    release.scheme == TagScheme::Date && release.shape().1.version.len() == 1 && !lines.is_version()
}

fn level(lines: ReleaseLines, old: &Place, new: &Place) -> Level {
    let of_version = first_difference(&old.version, &new.version).map(|at| match at {
        1 if lines.second_is_fix(old.version[0]) => Level::Patch,
        at => Level::of_number(at),
    });
    // A tag can contain a second version, such as the PostGIS version in `16-3.4`.
    let dotted = old.builds.iter().zip(&new.builds).filter(|(old, _)| old.len() > 1);
    let of_builds = dotted.filter_map(|(old, new)| first_difference(old, new)).map(Level::of_number);
    of_version.into_iter().chain(of_builds).max().unwrap_or(Level::Patch)
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    fn newest(image: &str, tags: &[&str], pattern: Option<&str>) -> [Option<String>; 3] {
        let tags: Vec<String> = tags.iter().map(|tag| (*tag).to_owned()).collect();
        let found = NewerTags::of(&ImageRef::parse(image).unwrap(), &tags, pattern).unwrap();
        [Level::Patch, Level::Minor, Level::Major]
            .map(|wanted| Some(found.all.iter().find(|(level, _)| *level == wanted)?.1.clone()))
    }

    /// The expected values in `tags.json` were labelled by a language model.
    #[test]
    fn the_schemes_of_known_images() {
        let rows: Vec<Value> = serde_json::from_str(include_str!("tags.json")).unwrap();
        let is_wrong = |row: &&Value| {
            let text = |key: &str| row[key].as_str().map(str::to_owned);
            let tags: Vec<&str> = row["tags"].as_array().unwrap().iter().filter_map(Value::as_str).collect();
            let image = format!("{}:{}", text("repository").unwrap(), text("current").unwrap());
            newest(&image, &tags, None) != ["patch", "minor", "major"].map(text)
        };
        let wrong: Vec<_> = rows.iter().filter(is_wrong).map(|row| &row["current"]).collect();
        assert_eq!(wrong, ["1.2.2"], "only its age shows a stray tag");
    }

    #[test]
    fn the_versions_behind_a_moving_tag_decide_its_level() {
        for (image, old, new, expected) in [
            ("traefik:latest", "v2.11.2", "3.6.12", Some(Level::Major)),
            ("redis:7", "7.2.5", "7.4.1", Some(Level::Minor)),
            ("redis:7", "7.2.5", "7.2.6-bookworm", Some(Level::Patch)),
            ("redis:7", "7.2.5", "7.2.5", Some(Level::Digest)),
            ("postgres:16", "16.4", "16.6", Some(Level::Patch)),
            ("postgres:latest", "16.4", "17.0", Some(Level::Major)),
            ("app:latest", "20260109", "20270201", Some(Level::Patch)),
            ("app:latest", "20260109", "3.1.0", Some(Level::Digest)),
            ("app:latest", "3.0.1", "2.11.9", None),
        ] {
            assert_eq!(Level::between(&ImageRef::parse(image).unwrap(), old, new), expected, "{image} {old} {new}");
        }
    }

    #[test]
    fn other_schemes() {
        for (image, tags, expected) in [
            ("app:2026.04.0", &["2026.04.1", "2026.10.0", "2027.1.0b1", "9.9.9"][..], ["2026.04.1", "2026.10.0", ""]),
            ("app:10.9.10", &["2021.12.16", "10.9.11", "10.10.0-preview2"], ["10.9.11", "", ""]),
            ("app:1.4.0-3f9c1d2", &["1.4.0-b81e07a", "1.4.1-c47d9e0", "1.5.0"], ["1.4.1-c47d9e0", "", ""]),
            ("app:2.1-pg-16", &["2.1-pg-17", "2.2-pg-16"], ["", "2.2-pg-16", ""]),
            ("app:2026-01-09", &["2026-01-10", "2027-02-01", "2027-02"], ["2027-02-01", "", ""]),
            ("postgres:18rc1", &["18rc2", "18.1", "19beta1"], ["18.1", "", ""]),
            ("postgres:9.5.25", &["9.5.26", "9.6.24"], ["9.5.26", "9.6.24", ""]),
            ("node:20.11.0", &["20.19.5", "22.20.0", "23.11.1"], ["", "20.19.5", "22.20.0"]),
            ("ubuntu:22.04", &["22.10", "24.04", "25.04"], ["", "", "24.04"]),
            ("nginx:1.27.1", &["1.27.5", "1.29.1"], ["1.27.5", "1.29.1", ""]),
        ] {
            assert_eq!(newest(image, tags, None).map(Option::unwrap_or_default), expected, "{image}");
        }
        let tags = ["main-99", "main-1000", "pr-2000", "r2_10", "r3_1"];
        assert_eq!(newest("app:main-7", &tags, Some(r"main-(\d+)"))[0].as_deref(), Some("main-1000"));
        assert_eq!(
            newest("app:r2_9", &tags, Some(r"r(\d+)_(\d+)")).map(Option::unwrap_or_default),
            ["", "r2_10", "r3_1"]
        );
    }

    #[test]
    fn a_variant_that_has_ended_is_not_up_to_date() {
        let tags = ["1.2.0-alpine3.20", "1.3.0-alpine3.22", "1.3.0", "1.4.0-rc1"].map(str::to_owned);
        let found = NewerTags::of(&ImageRef::parse("app:1.2.0-alpine3.20").unwrap(), &tags, None).unwrap();
        let [elsewhere, by_suffix] = ["1.3.0", "1.3.0-alpine3.22"].map(|tag| Some(tag.to_owned()));
        assert_eq!(found, NewerTags { all: Vec::new(), elsewhere, by_suffix });
    }

    #[test]
    fn newer_builds_of_another_form_are_noted_and_previews_are_not() {
        for (running, tags, noted) in [
            (
                "10.6.0-community",
                "10.7.0-community 25.11.0.114957-community 25.11.0.114957-developer",
                "25.11.0.114957-community",
            ),
            ("4.0.1.929", "4.0.1 4.1.0 5", "4.1.0"),
            ("14-chord0.3.0-vec0.2.0", "16-chord0.3.0-vec0.2.0 14-chord0.4.3-vec0.2.0", "14-chord0.4.3-vec0.2.0"),
            ("v0.107.52", "v0.107.69 v0.108.0-b.80 v0.108.0-a.3 v0.109.0-nightly v0.109.0-beta.1.2", ""),
            ("16", "16.4 16.4-alpine", ""),
        ] {
            let tags: Vec<String> = tags.split(' ').map(str::to_owned).collect();
            let found = NewerTags::of(&ImageRef::parse(&format!("app:{running}")).unwrap(), &tags, None).unwrap();
            assert_eq!(found.elsewhere.or(found.by_suffix).unwrap_or_default(), noted, "{running}");
        }
    }
}
