//! Image references, digests and platforms.
//!
//! Start at [`ImageRef::parse`], which accepts the same grammar as the Docker Engine. An error carries the position of
//! the mistake, so that an editor can highlight it.
//!
//! The submodules interpret names and tags without asking a registry:
//!
//! - `tag`: the version in a tag, and whether a tag is likely to move.
//! - `release`: which of two tags is older.
//! - `commit`: commit ids in tags.
//! - `base_system`: the distribution that an image is built on.
//! - `product`: known databases, and how an upgrade affects their data.

pub(crate) mod base_system;
pub mod commit;
pub mod product;
pub(crate) mod release;
pub mod tag;

use derive_more::Display;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::text::sanitize::clean;

/// A content digest, `sha256:` and 64 hexadecimal digits: the identity of an image within a repository.
#[derive(
    Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, Display, derive_more::Into, JsonSchema,
)]
#[serde(try_from = "String", into = "String")]
pub struct Digest(String);

impl Digest {
    /// Parses a digest; `None` for anything but `sha256:` and 64 lower-case hexadecimal digits.
    pub fn parse(text: &str) -> Option<Self> {
        let hex = text.strip_prefix("sha256:")?;
        (hex.len() == 64 && is_hex(hex)).then(|| Self(text.to_owned()))
    }

    /// Returns the full digest, including the `sha256:` prefix.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// True if the hexadecimal digits after `sha256:` begin with `start`.
    pub(crate) fn begins_with(&self, start: &str) -> bool {
        self.0[7..].starts_with(start)
    }

    /// Returns the first eight hexadecimal digits, the form that screens show.
    pub fn short(&self) -> &str {
        &self.0[7..15]
    }
}

impl TryFrom<String> for Digest {
    type Error = String;
    fn try_from(text: String) -> Result<Self, String> {
        Self::parse(&text).ok_or_else(|| format!("`{text}` is not a sha256 digest"))
    }
}

/// The platform of a node or an image, in the spelling of registries (`amd64`, not `x86_64`).
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, Display, JsonSchema)]
#[display("{os}/{architecture}")]
pub struct Platform {
    /// The operating system: `linux`, `windows`.
    pub os: String,
    /// The CPU architecture: `amd64`, `arm64`, `arm`, …
    pub architecture: String,
}

impl Platform {
    /// Creates a platform and normalizes the spelling, because the Docker Engine reports `x86_64` for a node but
    /// `amd64` for an image.
    pub fn new(os: &str, architecture: &str) -> Self {
        let architecture = match architecture {
            "x86_64" => "amd64",
            "aarch64" => "arm64",
            "armhf" => "arm",
            // 32-bit kernels add the version and the byte order: `armv6l`, `armv7l`.
            versioned if versioned.starts_with("armv") => "arm",
            "i686" | "i386" => "386",
            other => other,
        };
        Self { os: os.to_lowercase(), architecture: architecture.to_owned() }
    }

    /// True for a placeholder instead of a real platform, such as the `unknown/unknown` of an attestation.
    pub fn is_unknown(&self) -> bool {
        self.os == "unknown" || self.architecture == "unknown" || self.architecture.is_empty()
    }
}

/// A syntax error in an image reference, with the error's position.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct RefError {
    /// The byte offset of the mistake in the text.
    pub at: usize,
    pub message: String,
}

/// A parsed image reference: `[host[:port]/]path[:tag][@digest]`.
///
/// `text` keeps the original spelling. `host` and `path` are canonical, so that `nginx`, `docker.io/nginx` and
/// `index.docker.io/library/nginx` are the same repository.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Display)]
#[display("{text}")]
pub struct ImageRef {
    /// The text as written, without surrounding whitespace.
    pub text: String,
    /// The registry's host and port. This is `docker.io` if the reference names no registry, or names
    /// `index.docker.io`.
    pub host: String,
    /// The repository's path within the registry, such as `pgedge/pgedge-postgres`. On Docker Hub, `nginx` becomes
    /// `library/nginx`.
    pub path: String,
    pub tag: Option<String>,
    pub digest: Option<Digest>,
}

impl ImageRef {
    /// Parses a reference. The error holds the byte offset of the mistake.
    pub fn parse(text: &str) -> Result<Self, RefError> {
        Self::read(text).map_err(|error| match check_pasted(text.trim()) {
            Err((at, message)) => RefError { at: text.len() - text.trim_start().len() + at, message },
            Ok(()) => error,
        })
    }

    fn read(text: &str) -> Result<Self, RefError> {
        let lead = text.len() - text.trim_start().len();
        let text = text.trim();
        let fail = |at: usize, message: &str| RefError { at: lead + at, message: message.to_owned() };
        if text.is_empty() {
            return Err(fail(0, "the image reference is empty"));
        }
        let (name_and_tag, digest) = match text.split_once('@') {
            Some((left, right)) => {
                let at = left.len() + 1;
                let digest = Digest::parse(right)
                    .ok_or_else(|| fail(at, "a digest is `sha256:` and 64 lower-case hexadecimal digits"))?;
                (left, Some(digest))
            }
            None => (text, None),
        };
        let (name, tag) = split_tag(name_and_tag);
        if let Some(tag) = tag {
            check_tag(tag).map_err(|(at, message)| fail(name.len() + 1 + at, message))?;
        }
        let (host, path, path_at) = split_host(name);
        check_host(host.unwrap_or("docker.io")).map_err(|(at, message)| fail(at, message))?;
        check_path(path).map_err(|(at, message)| fail(path_at + at, message))?;
        let host = host.filter(|host| *host != "index.docker.io").unwrap_or("docker.io");
        let is_official = host == "docker.io" && !path.contains('/');
        let path = if is_official { format!("library/{path}") } else { path.to_owned() };
        Ok(Self { text: text.to_owned(), host: host.to_owned(), path, tag: tag.map(str::to_owned), digest })
    }

    /// True if the reference is an image ID, either in full or shortened as `docker images` shows it. Registries cannot
    /// look up image IDs.
    pub fn is_id(&self) -> bool {
        let hex = self.text.strip_prefix("sha256:").unwrap_or(&self.text);
        matches!(hex.len(), 12 | 64) && is_hex(hex)
    }

    /// Returns the reference as written, without the tag and digest.
    pub fn repository(&self) -> &str {
        split_tag(self.without_digest()).0
    }

    /// Returns the repository's canonical name, such as `docker.io/library/nginx`, which is the same however the
    /// reference was written.
    pub fn canonical_repository(&self) -> String {
        format!("{}/{}", self.host, self.path)
    }

    /// Returns the reference pinned to `digest`: `repo:tag@sha256:…`. The tag is kept only for human readers.
    pub fn pinned(&self, digest: &Digest) -> String {
        format!("{}@{digest}", self.without_digest())
    }

    /// Returns `repository@digest` without a tag. Queries about an image use this form as their key.
    pub fn by_digest(&self, digest: &Digest) -> String {
        format!("{}@{digest}", self.repository())
    }

    /// Returns the reference as written, with `:latest` appended if the reference has neither a tag nor a digest.
    pub fn with_tag(&self) -> String {
        if self.tag.is_some() || self.digest.is_some() || self.is_id() {
            self.text.clone()
        } else {
            format!("{}:latest", self.text)
        }
    }

    pub fn without_digest(&self) -> &str {
        without_digest(&self.text)
    }

    /// Returns the tag, or `latest` if none is written, as Docker does.
    pub fn tag_or_latest(&self) -> &str {
        self.tag.as_deref().unwrap_or("latest")
    }

    /// Returns the identifier to request from the registry: the digest, or the tag if the reference has no digest.
    pub fn wanted(&self) -> &str {
        self.digest.as_ref().map_or_else(|| self.tag_or_latest(), Digest::as_str)
    }

    /// True if both references have the same registry and path, however each was written.
    pub fn same_repository(&self, other: &Self) -> bool {
        self.host == other.host && self.path == other.path
    }

    /// Returns a short form for a table column: the tag, or else the name with a short digest. A commit id in the tag
    /// is abbreviated. `with_name` puts the last part of the path before the tag, as in `api:1.6`.
    pub fn short(&self, with_name: bool) -> String {
        self.short_with(with_name, commit::DIGITS)
    }

    /// True if `shown` is this image's tag, in full or with an abbreviated commit. The tag may be preceded by the
    /// repository or by the last part of the path, as in `api:1.6`.
    pub(crate) fn is_tagged_as(&self, shown: &str) -> bool {
        let (name, typed) = shown.rsplit_once(':').unwrap_or((self.name(), shown));
        [self.repository(), self.name()].contains(&name)
            && self.tag.as_ref().is_some_and(|tag| commit::names_tag(typed, tag))
    }

    /// True if the reference identifies one specific build. False for a tag that may move and has no digest, because
    /// such a tag does not reveal which build runs.
    pub(crate) fn names_one_build(&self) -> bool {
        self.digest.is_some() || self.is_id() || !tag::guess_mutability(self.tag_or_latest()).floats()
    }

    /// Returns the last part of the repository's path: `api` for `ghcr.io/acme/api`.
    pub fn name(&self) -> &str {
        self.path.rsplit('/').next().unwrap_or(&self.path)
    }

    /// Returns the short form for a table column like [`Self::short`], but abbreviates a commit id to `digits` digits.
    pub fn short_with(&self, with_name: bool, digits: usize) -> String {
        let name = self.name();
        match (&self.tag, &self.digest) {
            (Some(tag), _) if with_name => format!("{name}:{}", commit::shortened(tag, digits)),
            (Some(tag), _) => commit::shortened(tag, digits),
            (None, Some(digest)) => format!("{name}@{}", digest.short()),
            (None, None) => name.to_owned(),
        }
    }
}

/// Returns the short form of an image reference, usually just the tag. Text that is not a valid reference is returned
/// unchanged.
pub fn short(image: &str) -> String {
    ImageRef::parse(image).map_or_else(|_| image.to_owned(), |image| image.short(false))
}

/// Returns the short form of an image reference including the image's name, such as `api:1.6`.
pub fn short_named(image: &str) -> String {
    clean(&ImageRef::parse(image).map_or_else(|_| image.to_owned(), |image| image.short(true)))
}

/// Returns short forms of two images that tell the images apart: the tags, with the images' names if those differ, or
/// else with short digests if the tags are equal.
pub fn apart(one: &str, other: &str) -> (String, String) {
    let (Ok(left), Ok(right)) = (ImageRef::parse(one), ImageRef::parse(other)) else {
        return (short(one), short(other));
    };
    let with_name = left.name() != right.name() && !left.is_id() && !right.is_id();
    if with_name || left.tag != right.tag || left.tag.is_none() {
        let digits = commit::digits_apart([left.tag_or_latest(), right.tag_or_latest()]);
        return (left.short_with(with_name, digits), right.short_with(with_name, digits));
    }
    let with_digest = |image: &ImageRef| match &image.digest {
        Some(digest) => format!("{}@{}", image.short(false), digest.short()),
        None => format!("{} (no digest)", image.short(false)),
    };
    (with_digest(&left), with_digest(&right))
}

pub fn without_digest(image: &str) -> &str {
    image.split('@').next().unwrap_or_default()
}

/// Returns the digest after the `@` in an image reference, if there is a valid one.
pub fn digest_of(text: &str) -> Option<Digest> {
    Digest::parse(text.rsplit_once('@')?.1)
}

/// True if two references have identical text or the same digest.
pub fn same(one: &str, other: &str) -> bool {
    // This runs for every task, so first compare the last bytes, which different digests seldom share.
    let may_share_digest = || one.as_bytes().last_chunk::<8>() == other.as_bytes().last_chunk();
    one == other || (may_share_digest() && digest_of(one).is_some_and(|digest| Some(digest) == digest_of(other)))
}

/// True if the reference `text` matches the image `reported`. Digests are compared, or tags if `text` has no digest.
pub fn is_named(text: &str, reported: &str) -> bool {
    same(text, reported) || (digest_of(text).is_none() && without_digest(reported) == text)
}

/// True if two references have the same repository, tag and digest, however each is spelled. Changing `nginx:1` to
/// `docker.io/nginx:1` would restart tasks for nothing.
pub fn is_equivalent(one: &str, other: &str) -> bool {
    let parts = |text: &str| ImageRef::parse(text).map(|image| (image.host, image.path, image.tag, image.digest));
    one == other || matches!((parts(one), parts(other)), (Ok(one), Ok(other)) if one == other)
}

/// Splits a reference with an abbreviated digest, such as `1.6@3fa8`, into the name and the digits. The name may be
/// empty. `None` if the digest is missing or complete.
pub(crate) fn with_short_digest(text: &str) -> Option<(&str, &str)> {
    let (name, digest) = text.trim().rsplit_once('@')?;
    let start = digest.strip_prefix("sha256:").unwrap_or(digest);
    ((4..=64).contains(&start.len()) && is_hex(start) && Digest::parse(digest).is_none()).then_some((name, start))
}

/// True if pinnace may display `image` as `shown`, alone or before a short digest. For `ghcr.io/acme/api:1.6`, the
/// accepted names are `1.6`, `api`, `api:1.6`, `ghcr.io/acme/api` and `ghcr.io/acme/api:1.6`.
pub(crate) fn is_shown_as(image: &str, shown: &str) -> bool {
    let Ok(image) = ImageRef::parse(image) else { return false };
    [image.repository(), image.name()].contains(&shown) || image.is_tagged_as(shown)
}

/// Returns an image's tag with the first four digits of the digest, such as `1.6@3fa8`.
pub fn image_at(image: &str) -> String {
    let digest = digest_of(image).map_or_default(|digest| format!("@{}", &digest.short()[..4]));
    format!("{}{digest}", clean(&short(image)))
}

// The grammar of image references: that of the `distribution/reference` package, which the Docker Engine uses. Each check
// returns the byte offset of the mistake with its description.

const LONGEST_PATH: usize = 255;
const LONGEST_TAG: usize = 128;

type SyntaxResult = Result<(), (usize, &'static str)>;

fn split_tag(name: &str) -> (&str, Option<&str>) {
    match name.rsplit_once(':') {
        Some((left, right)) if !right.contains('/') => (left, Some(right)),
        _ => (name, None),
    }
}

/// Splits a name into the registry host, the path, and the path's byte offset. The first component is a host if it
/// contains a dot or a colon, or is `localhost`.
///
/// Newer Docker Engines also treat a first component with an upper-case letter as a host. pinnace rejects such a name,
/// as Docker 20.10 does.
pub(crate) fn split_host(name: &str) -> (Option<&str>, &str, usize) {
    match name.split_once('/') {
        Some((first, rest)) if first.contains(['.', ':']) || first == "localhost" => {
            (Some(first), rest, first.len() + 1)
        }
        _ => (None, name, 0),
    }
}

fn check_host(host: &str) -> SyntaxResult {
    let (name, port) = match host.strip_prefix('[').map(|rest| rest.split_once(']')) {
        Some(Some((address, port))) => {
            if address.is_empty() || !address.bytes().all(|b| b.is_ascii_hexdigit() || b == b':') {
                return Err((1, "an IPv6 address has only hexadecimal digits and `:` between `[` and `]`"));
            }
            if !port.is_empty() && !port.starts_with(':') {
                return Err((address.len() + 2, "only `:` and a port may follow `]`"));
            }
            ("", port.strip_prefix(':').map(|port| (address.len() + 3, port)))
        }
        Some(None) => return Err((0, "the IPv6 address has no `]`")),
        None => match host.split_once(':') {
            Some((name, port)) => (name, Some((name.len() + 1, port))),
            None => (host, None),
        },
    };
    if let Some((at, port)) = port {
        if port.is_empty() || !port.bytes().all(|b| b.is_ascii_digit()) {
            return Err((at, "the port must be a number"));
        }
        if port.parse::<u16>().is_err() {
            return Err((at, "the port must be at most 65535"));
        }
    }
    let mut start = 0;
    for label in name.split('.').filter(|_| !name.is_empty() || !host.starts_with('[')) {
        if label.is_empty() {
            return Err((start, "a part of the registry's name is empty"));
        }
        if let Some(at) = label.find(|c: char| !c.is_ascii_alphanumeric() && c != '-') {
            return Err((start + at, "a registry's name may contain only letters, digits, `.` and `-`"));
        }
        if label.starts_with('-') || label.ends_with('-') {
            return Err((start, "each part of the registry's name must start and end with a letter or a digit"));
        }
        start += label.len() + 1;
    }
    Ok(())
}

fn check_path(path: &str) -> SyntaxResult {
    let mut start = 0;
    for part in path.split('/') {
        if part.is_empty() {
            return Err((start, "a part of the repository name is empty"));
        }
        if let Some((at, c)) = part
            .char_indices()
            .find(|(_, c)| !(c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '.' | '_' | '-')))
        {
            let message = if c.is_ascii_uppercase() {
                "a repository name must be lower case"
            } else {
                "a repository name may contain only lower-case letters, digits, `.`, `_` and `-`"
            };
            return Err((start + at, message));
        }
        let edge = |c: char| !c.is_ascii_alphanumeric();
        if part.starts_with(edge) || part.ends_with(edge) {
            return Err((start, "each part of the repository name must start and end with a letter or a digit"));
        }
        if let Some(at) = bad_separator(part) {
            return Err((
                start + at,
                "letters and digits may be separated by one `.`, one or two `_`, or any number of `-`",
            ));
        }
        start += part.len() + 1;
    }
    if path.len() > LONGEST_PATH {
        return Err((LONGEST_PATH, "a repository name has at most 255 characters"));
    }
    Ok(())
}

/// Returns the offset of the first invalid separator, such as `..`, in one component of a repository's path.
fn bad_separator(part: &str) -> Option<usize> {
    let mut at = 0;
    for run in part.split(|c: char| c.is_ascii_alphanumeric()) {
        let good = matches!(run, "" | "." | "_" | "__") || run.bytes().all(|b| b == b'-');
        if !good {
            return Some(at);
        }
        at += run.len() + 1;
    }
    None
}

pub(crate) fn is_tag(text: &str) -> bool {
    check_tag(text).is_ok()
}

pub(crate) fn is_hex(text: &str) -> bool {
    text.bytes().all(|b| b.is_ascii_digit() || (b'a'..=b'f').contains(&b))
}

/// Fails if quotes or a URL scheme were pasted along with an image reference, and says what to remove.
fn check_pasted(text: &str) -> Result<(), (usize, String)> {
    const QUOTES: [char; 7] = ['"', '\'', '`', '“', '”', '‘', '’'];
    if let Some(at) = text.find(QUOTES).filter(|_| text.starts_with(QUOTES) || text.ends_with(QUOTES)) {
        return Err((at, "the quotes are not part of an image reference: leave them out".to_owned()));
    }
    match text.split_once("://") {
        Some((scheme, _)) if scheme.bytes().all(|b| b.is_ascii_alphabetic()) => {
            Err((0, format!("`{scheme}://` is not part of an image reference: leave it out")))
        }
        _ => Ok(()),
    }
}

fn check_tag(tag: &str) -> SyntaxResult {
    if tag.is_empty() {
        return Err((0, "the tag after `:` is empty"));
    }
    let bad = tag
        .char_indices()
        .find(|&(at, c)| !(c.is_ascii_alphanumeric() || c == '_' || (at > 0 && (c == '.' || c == '-'))));
    if let Some((at, _)) = bad {
        let message = "a tag may contain only letters, digits, `_`, `.` and `-`, and must not start with `.` or `-`";
        return Err((at, message));
    }
    if tag.len() > LONGEST_TAG {
        return Err((LONGEST_TAG, "a tag has at most 128 characters"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn references() {
        let hex = "a".repeat(64);
        for (text, host, path, tag, digest) in [
            ("nginx", "docker.io", "library/nginx", None, false),
            ("nginx:1.29", "docker.io", "library/nginx", Some("1.29"), false),
            (
                "ghcr.io/pgedge/pgedge-postgres:17.9-spock5.0.6-standard-2",
                "ghcr.io",
                "pgedge/pgedge-postgres",
                Some("17.9-spock5.0.6-standard-2"),
                false,
            ),
            ("10.77.0.1:5000/pg", "10.77.0.1:5000", "pg", None, false),
            ("localhost/a/b:1", "localhost", "a/b", Some("1"), false),
            ("docker.io/nginx:1", "docker.io", "library/nginx", Some("1"), false),
            ("index.docker.io/nginx", "docker.io", "library/nginx", None, false),
            ("docker.io/library/nginx", "docker.io", "library/nginx", None, false),
            ("index.docker.io/pgedge/pg", "docker.io", "pgedge/pg", None, false),
            ("[fd00::1]:5000/a__b/c--d.e", "[fd00::1]:5000", "a__b/c--d.e", None, false),
            ("Reg-1.Example:5000/a", "Reg-1.Example:5000", "a", None, false),
            (&format!("reg:5000/pg:v1@sha256:{hex}"), "reg:5000", "pg", Some("v1"), true),
            (&format!("pgedge/pg@sha256:{hex}"), "docker.io", "pgedge/pg", None, true),
        ] {
            let image = ImageRef::parse(text).unwrap();
            assert_eq!(
                (image.host.as_str(), image.path.as_str(), image.tag.as_deref(), image.digest.is_some()),
                (host, path, tag, digest),
                "{text}"
            );
        }
    }

    #[test]
    fn ways_to_write_one_reference() {
        for (one, other, expected) in [
            ("nginx:1", "index.docker.io/library/nginx:1", true),
            ("nginx:1", "docker.io/nginx:2", false),
            ("nginx", "nginx:latest", false),
            ("a b", "a b", true),
            ("a b", "a c", false),
        ] {
            assert_eq!(is_equivalent(one, other), expected, "{one} {other}");
        }
    }

    #[test]
    fn what_the_engine_refuses_is_refused_at_its_place() {
        let long = |length: usize| format!("r.io/{}", "a".repeat(length));
        assert!(ImageRef::parse(&long(255)).is_ok());
        for (text, at) in [
            (long(256).as_str(), 260),
            (&format!("pg:{}", "1".repeat(129)), 131),
            ("https://r.io/a", 0),
            ("\"a:1\"", 0),
            ("re_g.io/a", 2),
            ("reg..io/a", 4),
            ("-reg.io/a", 0),
            ("reg.io:/a", 7),
            ("reg.io:x/a", 7),
            ("reg.io:70000/a", 7),
            ("[::1/a", 0),
            ("[::g]:5000/a", 1),
            ("[::1]5000/a", 5),
            ("a..b", 1),
            ("x/a___b", 3),
            ("x/a._b:1", 3),
            ("r.io/../a", 5),
            ("pg:../x", 3),
        ] {
            assert_eq!(ImageRef::parse(text).map_err(|error| error.at), Err(at), "{text}");
        }
    }

    #[test]
    fn mistakes_have_a_place() {
        for (text, at) in [
            ("ghcr.io/A/b:1", 8),
            ("  ghcr.io/a/B", 12),
            ("UPPER CASE!!", 0),
            ("pg:", 3),
            ("pg:-x", 3),
            ("pg:a b", 4),
            ("a//b", 2),
            ("pg@sha256:abc", 3),
            ("pg-", 0),
            ("", 0),
        ] {
            assert_eq!(ImageRef::parse(text).unwrap_err().at, at, "{text}");
        }
    }

    #[test]
    fn pinning_keeps_the_tag_as_decoration() {
        let old = Digest::parse(&format!("sha256:{}", "1".repeat(64))).unwrap();
        let new = Digest::parse(&format!("sha256:{}", "2".repeat(64))).unwrap();
        let image = ImageRef::parse(&format!("reg:5000/pg:v1@{old}")).unwrap();
        assert_eq!(image.pinned(&new), format!("reg:5000/pg:v1@{new}"));
        assert_eq!((image.repository(), image.without_digest()), ("reg:5000/pg", "reg:5000/pg:v1"));
        assert_eq!((image.short(false), image.short(true)), ("v1".into(), "pg:v1".into()));
        assert_eq!(digest_of(&image.text), Some(old));
    }
}
