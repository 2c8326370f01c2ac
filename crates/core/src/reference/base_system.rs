//! Infers the operating system that an image is built on from a tag, or from the name of the base image.

use std::fmt;

/// The known distributions, as they are spelled in tags and image names.
const FAMILIES: [&str; 5] = ["alpine", "debian", "ubuntu", "ubi", "windowsservercore"];

/// Release code names, each with its distribution and release number.
const CODE_NAMES: [(&str, &str, &str); 11] = [
    ("stretch", "debian", "9"),
    ("buster", "debian", "10"),
    ("bullseye", "debian", "11"),
    ("bookworm", "debian", "12"),
    ("trixie", "debian", "13"),
    ("forky", "debian", "14"),
    ("sid", "debian", "unstable"),
    ("bionic", "ubuntu", "18.04"),
    ("focal", "ubuntu", "20.04"),
    ("jammy", "ubuntu", "22.04"),
    ("noble", "ubuntu", "24.04"),
];

/// The distribution that an image is built on, with the release if the tag gives one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct BaseSystem {
    family: &'static str,
    release: Option<String>,
}

impl BaseSystem {
    /// Finds the base system in a tag (`16-bookworm`, `16.4.0-debian-12-r28`), or in a name with a tag (`debian:12-slim`).
    pub(crate) fn named_in(text: &str) -> Option<Self> {
        let words: Vec<&str> = text.split(['-', '_', ':']).collect();
        if let Some((_, family, release)) = CODE_NAMES.iter().find(|(name, ..)| words.contains(name)) {
            return Some(Self { family, release: Some((*release).to_owned()) });
        }
        let is_number = |text: &&str| text.starts_with(|c: char| c.is_ascii_digit()) && text.len() < 7;
        words.iter().enumerate().find_map(|(at, word)| {
            let family =
                FAMILIES.into_iter().find(|family| word.split(|c: char| c.is_ascii_digit()).next() == Some(family))?;
            let attached = word.strip_prefix(family).filter(is_number);
            let release = attached.or_else(|| words.get(at + 1).copied().filter(is_number));
            // Ignore Alpine's release: all releases sort text alike, because Alpine's C library has no collations.
            Some(Self { family, release: release.filter(|_| family != "alpine").map(str::to_owned) })
        })
    }

    /// True if the two systems are known to have different C libraries.
    pub(crate) fn differs_from(&self, other: &Self) -> bool {
        let releases = self.release.as_ref().zip(other.release.as_ref());
        self.family != other.family || releases.is_some_and(|(ours, theirs)| ours != theirs)
    }
}

impl fmt::Display for BaseSystem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(release) = &self.release else { return f.write_str(self.family) };
        match CODE_NAMES.iter().find(|(_, family, known)| *family == self.family && known == release) {
            Some((name, ..)) => f.write_str(name),
            None => write!(f, "{} {release}", self.family),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn base_systems_in_tags_and_names() {
        for (text, wanted) in [
            ("16-alpine3.20", Some("alpine")),
            ("16", None),
            ("16-sidecar", None),
            ("1.2-slim-bookworm", Some("bookworm")),
            ("16.4.0-debian-12-r28", Some("bookworm")),
            ("debian:13-slim", Some("trixie")),
            ("16-debian-20260206", Some("debian")),
            ("16-ubi9", Some("ubi 9")),
        ] {
            assert_eq!(BaseSystem::named_in(text).map(|base| base.to_string()).as_deref(), wanted, "{text}");
        }
    }
}
