//! Turns a repository's tags into a list of candidates for the operator to choose from, the most likely choice first.
//!
//! Start at [`candidates`]. The order is:
//!
//! 1. The version manifest's image for the requested version, then the manifest's newer images of the same major
//!    version.
//! 2. Tags with the same variant and precision as the running tag, then the rest of that tag's family, newest first. A
//!    family is the part of a tag that successive releases share, such as `16-alpine`.
//! 3. All other tags, family by family. Commit tags are ordered by build time.
//! 4. Images that the manifest lists but the repository does not have.
//!
//! Tags that are known to point to the same image become one candidate, which is shown under an immutable tag if it has
//! one.
//!
//! `commit_tags.rs` decides which build times to read, and `typing.rs` filters the candidates by what the operator
//! types.

mod commit_tags;
mod typing;

use std::cell::LazyCell;
use std::cmp::{Ordering, Reverse};
use std::collections::{BTreeMap, BTreeSet};

pub use commit_tags::{CommitTagCoverage, CommitTags, DateReach, is_commit_tag};
pub use typing::{matching, taken};

use crate::image::registry::{Build, Facts, POSTGRES, Stability, VersionEntry, VersionManifest};
use crate::reference::commit::{CommitForm, commit_in};
use crate::reference::release::{Place, ReleaseTag, Shape, compile_tag_pattern, numbers_by};
use crate::reference::tag::{PgEdgeTag, TagMutability, TagScheme, Version, family, guess_mutability, leading};
use crate::reference::{Digest, ImageRef, is_tag};

use crate::time::Time;

#[derive(Clone, Copy, Debug)]
pub struct CandidateInput<'a> {
    /// The repository as written: `ghcr.io/pgedge/pgedge-postgres`.
    pub repository: &'a str,
    /// The tags that the registry lists; `None` before it has answered.
    pub names: Option<&'a [String]>,
    /// True if the registry has more tags than `names`.
    pub is_cut: bool,
    /// The images that the services run now, most common first.
    pub runs: &'a [ImageRef],
    /// The images that ran in the services before.
    pub ran: &'a [ImageRef],
    /// The images that failed in the services.
    pub failed: &'a [ImageRef],
    /// The images that the version manifest proposes, best first.
    pub proposals: &'a [ProposedImage],
    pub facts: &'a Facts,
}

/// One row in a list of tags: an image that the operator can choose, with all tags that point to the image.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TagCandidate {
    /// The reference to insert when the operator chooses this candidate: `repository:tag`.
    pub text: String,
    /// The tag to display. If the image has several tags, an immutable tag is preferred.
    pub tag: String,
    /// The other tags for the same image.
    pub also: Vec<String>,
    pub digest: Option<Digest>,
    pub build: Option<Build>,
    /// A guess at whether the tag can move to another image, with the reason for the guess.
    pub constancy: TagMutability,
    /// A tag of this image that has moved: the services were deployed with the tag while it pointed to a different
    /// image.
    pub moved_tag: Option<String>,
    /// Set if the version manifest proposes this image.
    pub proposed: Option<ProposedImage>,
    /// Whether the image runs, ran or failed in the services. `None` if the services never had the image.
    pub here: Option<ImageRunState>,
    /// True if the registry lists the tag. `None` if unknown, or if the image is in another repository.
    pub listed: Option<bool>,
    /// True if the image is not in the repository whose tags are being listed.
    pub is_elsewhere: bool,
}

/// Whether a candidate image runs, ran or failed in the services for which an image is being chosen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ImageRunState {
    Now,
    /// The services are set to run the image, but the image fails.
    Failing,
    /// The services run this tag, but the registry has a new digest for the tag.
    Moved,
    /// The image failed in the services earlier.
    Failed,
    /// The image ran in the services earlier.
    Before,
}

impl TagCandidate {
    fn listed(text: String, tag: &str) -> Self {
        Self {
            text,
            tag: tag.to_owned(),
            also: Vec::new(),
            digest: None,
            build: None,
            constancy: guess_mutability(tag),
            moved_tag: None,
            proposed: None,
            here: None,
            listed: Some(true),
            is_elsewhere: false,
        }
    }

    pub fn created(&self) -> Option<Time> {
        self.build.as_ref()?.time
    }

    /// Iterates over all tags of the image, starting with the displayed tag.
    pub fn tags(&self) -> impl Iterator<Item = &str> {
        std::iter::once(self.tag.as_str()).chain(self.also.iter().map(String::as_str))
    }

    /// True if this candidate is `image`. Digests are compared if both are known, because tags can move. Otherwise tags
    /// are compared.
    pub fn is(&self, image: &ImageRef) -> bool {
        let is_same = match self.digest.as_ref().zip(image.digest.as_ref()) {
            Some((own, other)) => own == other,
            None => self.tags().any(|tag| image.tag.as_deref() == Some(tag)),
        };
        is_same && ImageRef::parse(&self.text).is_ok_and(|own| own.same_repository(image))
    }

    /// True if the image comes only from pgEdge's version manifest (its list of published images): the image is in
    /// another repository, or the registry does not list its tag.
    pub fn is_upstream(&self) -> bool {
        self.is_elsewhere || self.listed == Some(false)
    }

    /// Returns the key for queries about the image, `repository@digest`; `None` until the digest is known.
    pub fn by_digest(&self) -> Option<String> {
        Some(ImageRef::parse(&self.text).ok()?.by_digest(self.digest.as_ref()?))
    }
}

/// Returns a repository's tags as candidates, the operator's most likely choice first. Empty if the repository's name
/// is malformed.
pub fn candidates(source: &CandidateInput<'_>) -> Vec<TagCandidate> {
    let Ok(repository) = ImageRef::parse(source.repository) else { return Vec::new() };
    let family = source.runs.first().and_then(|image| image.tag.as_deref()).map(ParsedTag::of);
    let mut rows: Vec<(TagRank<'_>, TagCandidate)> = Vec::new();
    let mut proposed: BTreeMap<String, usize> = BTreeMap::new();
    for (at, proposal) in source.proposals.iter().enumerate() {
        let Ok(image) = ImageRef::parse(&proposal.image) else { continue };
        let tag = image.tag_or_latest();
        let text = if image.same_repository(&repository) {
            proposed.insert(tag.to_owned(), at);
            format!("{}:{tag}", source.repository)
        } else {
            image.without_digest().to_owned()
        };
        let is_listed = source.names.map(|names| names.iter().any(|name| name == tag));
        let listed = is_listed.filter(|is_listed| image.same_repository(&repository) && (*is_listed || !source.is_cut));
        let is_elsewhere = !image.same_repository(&repository);
        let Some(row) = source.candidate(text, tag) else { continue };
        let row = TagCandidate { proposed: Some(proposal.clone()), listed, is_elsewhere, ..row };
        let place = if row.is_upstream() { TagRank::Upstream(at) } else { TagRank::Proposed(at) };
        rows.push((place, row));
    }
    let names = source.names.unwrap_or_default().iter().filter(|name| !is_attachment(name));
    let has_dates = LazyCell::new(|| {
        names.clone().any(|name| {
            commit_in(name).is_none_or(|commit| commit != name) && TagScheme::of(name) == Some(TagScheme::ShortDate)
        })
    });
    // The list is rebuilt after every answer, so a tag about which nothing is known must be cheap to process.
    let had = source.runs.iter().chain(source.ran).chain(source.failed).filter_map(|image| image.tag.as_deref());
    let read = source.facts.dated_in(source.repository).into_iter().map(|text| &text[source.repository.len() + 1..]);
    let known_tags: BTreeSet<&str> = had.chain(read).collect();
    let pattern = source.facts.tag_pattern(&repository).and_then(|pattern| compile_tag_pattern(pattern).ok());
    let running = source.runs.first().and_then(|image| image.tag.as_deref());
    let form = running.and_then(|tag| CommitForm::of(tag, source.names.unwrap_or_default()));
    for (at, name) in names.clone().filter(|name| !proposed.contains_key(*name)).enumerate() {
        // Validate each tag: the chosen text is written into a document, and a registry may list anything as a tag.
        let text = [source.repository, name].join(":");
        let row = if known_tags.contains(name.as_str()) {
            source.candidate(text, name)
        } else {
            is_tag(name).then(|| TagCandidate::listed(text, name))
        };
        let Some(row) = row else { continue };
        let age = Reverse((row.created(), row.here.is_some(), at));
        let place = match pattern.as_ref().and_then(|pattern| numbers_by(pattern, name)) {
            Some(numbers) => TagRank::Patterned(Reverse(numbers)),
            None if form.as_ref().is_some_and(|form| form.fits(name)) => TagRank::KinCommit(age),
            None if commit_tags::is_commit_tag(name) => TagRank::Commit(age),
            None => TagRank::of(name, family.as_ref(), *has_dates),
        };
        rows.push((place, row));
    }
    let mut order: Vec<usize> = (0..rows.len()).collect();
    order.sort_by(|a, b| rows[*a].0.cmp(&rows[*b].0));
    let mut rows: Vec<Option<TagCandidate>> = rows.into_iter().map(|(_, row)| Some(row)).collect();

    // The tags of one image become one candidate, at the position of the best tag.
    let mut found: Vec<TagCandidate> = Vec::new();
    let mut known: BTreeMap<(bool, Digest), usize> = BTreeMap::new();
    for row in order.into_iter().filter_map(|at| rows[at].take()) {
        let at = row
            .digest
            .clone()
            .map(|digest| (row.is_elsewhere, digest))
            .map_or(found.len(), |key| *known.entry(key).or_insert(found.len()));
        match found.get_mut(at) {
            Some(first) => join(first, row),
            None => found.push(row),
        }
    }
    super::build::forget_shared_commits(found.iter_mut().filter_map(|row| row.build.as_mut()).collect());
    found
}

impl CandidateInput<'_> {
    /// Builds the candidate for a tag from the known facts. `None` if `text` is not a valid image reference.
    fn candidate(&self, text: String, tag: &str) -> Option<TagCandidate> {
        let image = ImageRef::parse(&text).ok()?;
        let build = Build::of(&text, self.facts);
        let served = || self.facts.date(&text).known().map(|build| &build.digest);
        let digest = self.facts.image(&text).known().map(|fact| &fact.digest).or_else(served).cloned();
        let moved_tag = self.has_moved(&image, digest.as_ref()).then(|| tag.to_owned());
        Some(TagCandidate {
            moved_tag,
            here: self.here(&image, digest.as_ref()),
            digest,
            build,
            ..TagCandidate::listed(text, tag)
        })
    }

    /// True if the tag of `image` has moved: the services run or ran the same tag with a digest other than `digest`.
    fn has_moved(&self, image: &ImageRef, digest: Option<&Digest>) -> bool {
        let is_other = |other: &ImageRef| other.digest.as_ref().zip(digest).is_some_and(|(other, now)| other != now);
        let mut known = self.runs.iter().chain(self.ran).chain(self.failed);
        known.any(|other| other.same_repository(image) && other.tag == image.tag && is_other(other))
    }

    /// Returns whether `image` runs, ran or failed in the services. Digests are compared if both are known, because
    /// tags can move. Otherwise tags are compared.
    fn here(&self, image: &ImageRef, digest: Option<&Digest>) -> Option<ImageRunState> {
        let stands = |other: &ImageRef| {
            let same_tag = other.tag.is_some() && other.tag == image.tag;
            match (&other.digest, digest) {
                _ if !other.same_repository(image) => None,
                (Some(other), Some(digest)) if other == digest => Some(true),
                (Some(_), Some(_)) => same_tag.then_some(false),
                _ => same_tag.then_some(true),
            }
        };
        let now = self.runs.iter().filter_map(stands).max();
        let was = |images: &[ImageRef]| images.iter().any(|other| stands(other) == Some(true));
        match (now, was(self.failed)) {
            (Some(true), failed) => Some(if failed { ImageRunState::Failing } else { ImageRunState::Now }),
            (Some(false), _) => Some(ImageRunState::Moved),
            (None, true) => Some(ImageRunState::Failed),
            (None, false) => was(self.ran).then_some(ImageRunState::Before),
        }
    }
}

/// Returns whether a tag names an attachment of an image, such as a signature or an attestation
/// (`sha256-<digest>[.sig]`; OCI distribution-spec, "Referrers Tag Schema", and sigstore's cosign).
fn is_attachment(tag: &str) -> bool {
    let hex = tag.strip_prefix("sha256-").and_then(|rest| rest.get(..64));
    hex.is_some_and(|hex| hex.bytes().all(|b| b.is_ascii_hexdigit()))
}

fn join(first: &mut TagCandidate, other: TagCandidate) {
    first.here = [first.here, other.here].into_iter().flatten().min();
    first.moved_tag = first.moved_tag.take().or(other.moved_tag);
    // A proposal keeps the tag that the manifest names.
    if first.proposed.is_none() && first.constancy.floats() && !other.constancy.floats() {
        first.also.insert(0, std::mem::replace(&mut first.tag, other.tag));
        (first.text, first.constancy) = (other.text, other.constancy);
    } else {
        first.also.push(other.tag);
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProposedImage {
    /// The image, including its registry.
    pub image: String,
    /// The version that the image is for: `17.9_5`.
    pub label: String,
    /// True if the image is for a newer version than the requested one.
    pub newer: bool,
    pub stability: Stability,
}

impl ProposedImage {
    fn of(entry: &VersionEntry, newer: bool) -> Self {
        Self { image: entry.image.clone(), label: entry.label(), newer, stability: entry.stability }
    }
}

/// The versions to propose images for. The versions in the pin document take precedence over those of the running
/// image.
#[derive(Clone, Copy, Debug, Default)]
pub struct ProposalInput<'a> {
    /// The PostgreSQL version from the pin document, if set.
    pub postgres: Option<&'a str>,
    /// The Spock version from the pin document, if set.
    pub spock: Option<&'a str>,
    pub runs: Option<&'a ImageRef>,
}

/// Returns the images that pgEdge's version manifest lists for a component, such as PostgreSQL. The image for the
/// requested version comes first, followed by the stable images for newer versions of the same major, newest first.
///
/// If the version is unknown, the result is empty: the manifest's default is never used instead.
pub fn proposals(manifest: &VersionManifest, component: &str, wish: &ProposalInput<'_>) -> Vec<ProposedImage> {
    let (asked, newer) =
        if component == POSTGRES { postgres(manifest, wish) } else { other(manifest, component, wish) };
    let asked = asked.map(|entry| ProposedImage::of(entry, false));
    asked.into_iter().chain(newer.into_iter().map(|entry| ProposedImage::of(entry, true))).collect()
}

type VersionMatches<'m> = (Option<&'m VersionEntry>, Vec<&'m VersionEntry>);

fn postgres<'m>(manifest: &'m VersionManifest, wish: &ProposalInput<'_>) -> VersionMatches<'m> {
    let tag = wish.runs.and_then(|image| PgEdgeTag::parse(image.tag.as_deref()?));
    let running = || wish.runs.and_then(|image| manifest.of_image(image)).map(|(_, entry)| entry);
    let version = wish.postgres.and_then(Version::parse);
    let version = version.or_else(|| tag.as_ref().map(|tag| tag.postgres.clone()));
    let Some(version) = version.or_else(|| Version::parse(&running()?.version)) else { return (None, Vec::new()) };
    let spock = wish.spock.and_then(Version::parse).or_else(|| tag.map(|tag| tag.spock));
    let spock = spock.or_else(|| Version::parse(running()?.spock.as_deref()?));
    let entries = manifest.of(POSTGRES);
    let mut of_version = entries.iter().filter(|entry| Version::parse(&entry.version).as_ref() == Some(&version));
    // A tag is more precise about Spock than the manifest's keys: 5.0.6 is looked up as 5.
    let fits = |entry: &&VersionEntry| {
        let key = entry.spock.as_deref().and_then(Version::parse);
        spock.as_ref().zip(key).is_none_or(|(spock, key)| spock.has_prefix(&key))
    };
    (of_version.rfind(fits), manifest.newer(&version, spock.map(|spock| spock.major())))
}

fn other<'m>(manifest: &'m VersionManifest, component: &str, wish: &ProposalInput<'_>) -> VersionMatches<'m> {
    let Some(image) = wish.runs else { return (None, Vec::new()) };
    let entries = manifest.of(component);
    let listed = manifest.of_image(image).filter(|(name, _)| *name == component).map(|(_, entry)| &entry.version);
    let version = listed.and_then(|version| Version::parse(version));
    let Some(version) = version.or_else(|| leading(image.tag.as_deref()?)) else { return (None, Vec::new()) };
    let asked = entries.iter().rfind(|entry| Version::parse(&entry.version).as_ref() == Some(&version));
    (asked, manifest.newer_of(component, &version, None))
}

/// The parts of a tag that determine the tag's position in the list of candidates.
struct ParsedTag {
    /// The part of the tag that successive releases and their prereleases share, such as `16-alpine`.
    family: String,
    major: Option<u64>,
    scheme: Option<TagScheme>,
    release: Option<(ReleaseTag, Shape)>,
    place: Option<Place>,
}

impl ParsedTag {
    fn of(tag: &str) -> Self {
        let Some(release) = ReleaseTag::parse(tag) else {
            let family = family(tag).trim_end_matches(|c: char| c.is_ascii_digit()).to_owned();
            return Self { family, major: None, scheme: TagScheme::of(tag), release: None, place: None };
        };
        let (shape, place) = release.shape();
        let (major, scheme) = release.prefix.is_empty().then_some((release.version.major(), release.scheme)).unzip();
        let family = if PgEdgeTag::parse(tag).is_some() {
            family(tag)
        } else {
            let prefix = tag.split(|c: char| c.is_ascii_digit()).next().unwrap_or_default();
            format!("{prefix}{}-{}", major.unwrap_or(0), shape.variant.join("-"))
        };
        Self { family, major, scheme, release: Some((release, shape)), place: Some(place) }
    }
}

type NewestFirst<'a> = Reverse<(Option<Place>, NaturalOrder<'a>)>;

/// The sort key for commit tags, which puts the newest build first. Among tags without a build time, those that the
/// services have used come first. The rest follow in the reverse of the registry's order.
type LatestBuilt = Reverse<(Option<Time>, bool, usize)>;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum TagRank<'a> {
    /// An image that pgEdge's version manifest recommends. The number is the image's position among the
    /// recommendations.
    Proposed(usize),
    /// A tag that matches the repository's pattern in `[tag_patterns]`, newest first.
    Patterned(Reverse<Vec<u64>>),
    /// A tag that names a Git commit in the same way as the running tag does, such as `sha-…`.
    KinCommit(LatestBuilt),
    /// A tag with the same major version, variant and precision as the running tag, newest first. A release candidate
    /// counts as older than its release.
    Alike(NewestFirst<'a>),
    /// A tag of the same family as the running tag, newest first.
    Related(NewestFirst<'a>),
    /// Any other version tag. The running major version comes first. The rest are ordered by major version
    /// (descending), family and tag (descending).
    Versioned(Reverse<bool>, Reverse<u64>, String, NewestFirst<'a>),
    /// A date tag, newest first. If a repository has both dates and versions, the dates are usually older.
    Dated(NewestFirst<'a>),
    /// A tag that is a build number, newest first.
    Numbered(NewestFirst<'a>),
    /// A tag without a version, ordered by family and then by tag (descending).
    Other(String, NewestFirst<'a>),
    /// Any other commit tag. These rank low because there may be thousands, which would bury every tag after them.
    Commit(LatestBuilt),
    /// An image that pgEdge's version manifest recommends, but that the repository does not have. The number is the
    /// image's position among the recommendations.
    Upstream(usize),
}

impl<'a> TagRank<'a> {
    /// Ranks a tag relative to the `running` tag. `has_dates` is true if the repository has date tags with a two-digit
    /// year, such as `22.04`.
    pub fn of(tag: &'a str, running: Option<&ParsedTag>, has_dates: bool) -> Self {
        let ParsedTag { family, major, scheme, release, place } = ParsedTag::of(tag);
        let age = Reverse((place, NaturalOrder(tag)));
        // Another major version is a bigger step than any other build, and a repository may have switched from dates to
        // versions.
        if scheme != Some(TagScheme::Date)
            && let Some(ParsedTag { release: Some((ours, our_shape)), .. }) =
                running.filter(|running| running.major == major)
            && release.is_some_and(|(its, shape)| its.is_comparable(ours) && shape == *our_shape)
        {
            return Self::Alike(age);
        }
        match scheme {
            Some(TagScheme::Date | TagScheme::ShortDate) => return Self::Dated(age),
            Some(TagScheme::VersionOrDate) if has_dates => return Self::Dated(age),
            Some(TagScheme::Build) => return Self::Numbered(age),
            Some(TagScheme::Version | TagScheme::VersionOrDate) | None => {}
        }
        if running.is_some_and(|running| running.family == family) {
            return Self::Related(age);
        }
        match major {
            Some(major) => {
                let same = running.is_some_and(|running| running.major == Some(major));
                Self::Versioned(Reverse(same), Reverse(major), family, age)
            }
            None => Self::Other(family, age),
        }
    }
}

/// A string that sorts in natural order: numbers compare as numbers, so `17.10` comes after `17.9`. A leading `v` is
/// ignored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct NaturalOrder<'a>(pub &'a str);

impl NaturalOrder<'_> {
    /// Splits the text into comparable parts. A number becomes its length and digits, so that long numbers cannot
    /// overflow. Any other character is a part by itself.
    fn parts(&self) -> impl Iterator<Item = (u8, usize, &str)> {
        let mut rest = self.0.strip_prefix('v').unwrap_or(self.0);
        std::iter::from_fn(move || {
            let first = rest.chars().next()?;
            if first.is_ascii_digit() {
                let end = rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len());
                let (digits, after) = rest.split_at(end);
                rest = after;
                let digits = digits.trim_start_matches('0');
                return Some((1, digits.len(), digits));
            }
            let (character, after) = rest.split_at(first.len_utf8());
            rest = after;
            Some((0, 0, character))
        })
    }
}

impl Ord for NaturalOrder<'_> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.parts().cmp(other.parts()).then_with(|| self.0.cmp(other.0))
    }
}

impl PartialOrd for NaturalOrder<'_> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::image::registry::{
        Fact, FactSource, FactUpdate, ImageConfig, ImageInfo, POSTGRES, ResolvedImage, VersionManifest,
        VersionManifestOrigin,
    };

    const PG: &str = "ghcr.io/pgedge/pgedge-postgres";

    const MANIFEST: &str = r#"{ "schema_version": 1, "images": {
    "postgres": [
        {"postgres_version":"16.14","spock_version":"5","image":"pgedge-postgres:16.14-spock5.0.10-standard-1"},
        {"postgres_version":"17.9","spock_version":"5","image":"pgedge-postgres:17.9-spock5.0.6-standard-2"},
        {"postgres_version":"17.9","spock_version":"4","image":"pgedge-postgres:17.9-spock4.1-standard-1"},
        {"postgres_version":"17.10","spock_version":"5","image":"pgedge-postgres:17.10-spock5.0.10-standard-1"},
        {"postgres_version":"17.11","spock_version":"5","image":"pgedge-postgres:17.11-spock5.0.10-standard-1","stability":"dev"},
        {"postgres_version":"18.4","spock_version":"5","image":"pgedge-postgres:18.4-spock5.0.10-standard-1","default":true}],
    "mcp": [
        {"version":"1.0.0","image":"postgres-mcp:1.0.0"},{"version":"1.10.0","image":"postgres-mcp:1.10.0"},
        {"version":"1.9.0","image":"postgres-mcp:1.9.0"},{"version":"2.0.0","image":"postgres-mcp:2.0.0"}] } }"#;

    fn manifest() -> VersionManifest {
        VersionManifest::parse(MANIFEST, "ghcr.io/pgedge", VersionManifestOrigin::BuiltIn, None).unwrap()
    }

    fn image(text: &str) -> ImageRef {
        ImageRef::parse(text).unwrap()
    }

    fn digest(digit: char) -> Digest {
        Digest::parse(&format!("sha256:{}", digit.to_string().repeat(64))).unwrap()
    }

    /// Records in `facts` that all of `tags` point to one image.
    fn known(facts: &mut Facts, repository: &str, tags: &[&str], digit: char, created: i64) {
        for tag in tags {
            let value = ResolvedImage::new(digest(digit), None);
            facts.learn(&format!("{repository}:{tag}"), Fact::Known { value, at: Time(1), via: FactSource::Registry });
        }
        let about = ImageInfo {
            digest: digest(digit),
            media_type: String::new(),
            entries: Vec::new(),
            annotations: BTreeMap::new(),
            platform: None,
            manifest: digest(digit),
            layers: Vec::new(),
            config: ImageConfig { created: Some(Time(created)), ..ImageConfig::default() },
        };
        let fact = Fact::Known { value: Arc::new(about), at: Time(1), via: FactSource::Registry };
        facts.take(FactUpdate::ImageInfo(format!("{repository}@{}", digest(digit)), fact));
    }

    fn names(tags: &str) -> Vec<String> {
        tags.split_whitespace().map(str::to_owned).collect()
    }

    fn tags(found: &[TagCandidate]) -> Vec<&str> {
        found.iter().map(|candidate| candidate.tag.as_str()).collect()
    }

    fn listing<'a>(repository: &'a str, names: &'a [String], facts: &'a Facts) -> CandidateInput<'a> {
        let names = Some(names);
        CandidateInput { repository, names, is_cut: false, runs: &[], ran: &[], failed: &[], proposals: &[], facts }
    }

    #[test]
    fn the_manifest_then_the_family_that_runs_then_all_others() {
        let attached = [format!("sha256-{}.sig", "a".repeat(64)), format!("sha256-{}", "b".repeat(64))];
        let mut names = names(
            "latest main 16.10-spock5.0.4-standard-1 17-spock5-standard 17.10-spock5.0.10-debug-1 \
         17.10-spock5.0.10-standard-1 17.8-spock5.0.5-standard-1 17.9-spock5.0.6-standard-1 \
         17.9-spock5.0.6-standard-10 17.9-spock5.0.6-standard-2 18.4-spock5.0.10-standard-1 18.3-spock5.0.6-standard-2",
        );
        names.extend(attached);
        let runs = [image(&format!("{PG}:17.9-spock5.0.6-standard-1@{}", digest('1')))];
        let proposals =
            proposals(&manifest(), POSTGRES, &ProposalInput { runs: runs.first(), ..ProposalInput::default() });
        let facts = Facts::default();
        let mut source = CandidateInput {
            runs: &runs,
            ran: &[image(&format!("{PG}:17.8-spock5.0.5-standard-1"))],
            failed: &[image(&format!("{PG}:17.10-spock5.0.10-debug-1"))],
            proposals: &proposals,
            ..listing(PG, &names, &facts)
        };
        let found = candidates(&source);
        assert_eq!(
            tags(&found).join(" "),
            "17.9-spock5.0.6-standard-2 17.10-spock5.0.10-standard-1 17.9-spock5.0.6-standard-10 \
             17.9-spock5.0.6-standard-1 17.8-spock5.0.5-standard-1 17-spock5-standard \
             17.10-spock5.0.10-debug-1 18.4-spock5.0.10-standard-1 18.3-spock5.0.6-standard-2 \
             16.10-spock5.0.4-standard-1 latest main"
        );
        let of = |tag: &str| found.iter().find(|candidate| candidate.tag == tag).unwrap();
        let first = of("17.9-spock5.0.6-standard-2");
        assert_eq!(first.text, format!("{PG}:17.9-spock5.0.6-standard-2"));
        let proposed = first.proposed.as_ref().unwrap();
        assert_eq!((proposed.label.as_str(), proposed.newer, first.listed), ("17.9_5", false, Some(true)));
        assert!(of("17.10-spock5.0.10-standard-1").proposed.as_ref().unwrap().newer);
        assert_eq!(
            of("17.9-spock5.0.6-standard-1").here,
            Some(ImageRunState::Now),
            "no digest is known of it: its tag runs"
        );
        assert_eq!(of("17.8-spock5.0.5-standard-1").here, Some(ImageRunState::Before));
        assert_eq!(of("17.10-spock5.0.10-debug-1").here, Some(ImageRunState::Failed));
        assert_eq!(of("latest").constancy.why(), "it has no version number");

        source.names = None;
        let alone = candidates(&source);
        assert_eq!(
            tags(&alone),
            ["17.9-spock5.0.6-standard-2", "17.10-spock5.0.10-standard-1"],
            "before anybody answered"
        );
        assert_eq!(alone[0].listed, None);
        source.names = Some(&[]);
        assert_eq!(candidates(&source)[0].listed, Some(false));
        source.repository = "not a repository";
        assert_eq!(candidates(&source), []);
    }

    #[test]
    fn tags_of_one_image_are_one_under_the_name_that_stays() {
        let names = names("latest 1 1.31 1.31.0 1.30.2 1.30 stable edge");
        let mut facts = Facts::default();
        known(&mut facts, "reg.example/web", &["latest", "1", "1.31", "1.31.0"], '1', crate::sample::NOW.0);
        known(&mut facts, "reg.example/web", &["1.30.2", "1.30"], '2', 4000);
        known(&mut facts, "reg.example/web", &["stable", "edge"], '3', 3000);
        let runs = [image(&format!("reg.example/web:1@{}", digest('2')))];
        let ran = [image(&format!("reg.example/web:old@{}", digest('3')))];
        let source = CandidateInput { runs: &runs, ran: &ran, ..listing("reg.example/web", &names, &facts) };
        let found = candidates(&source);
        let told: Vec<_> = found.iter().map(|it| (it.tag.as_str(), it.also.join(" "), it.here)).collect();
        assert_eq!(
            told,
            [
                ("1.31.0", "1 1.31 latest".to_owned(), Some(ImageRunState::Moved)),
                ("1.30.2", "1.30".to_owned(), Some(ImageRunState::Now)),
                ("edge", "stable".to_owned(), Some(ImageRunState::Before)),
            ],
            "by digest, whatever the tag: `1` runs, and names another image by now"
        );
        assert_eq!((found[0].digest.clone(), found[0].created()), (Some(digest('1')), Some(crate::sample::NOW)));
        assert_eq!(found[1].by_digest(), Some(format!("reg.example/web@{}", digest('2'))));
        assert_eq!(matching(&found, "latest", false), [0], "any of its tags finds it");

        let floating = ProposedImage {
            image: "reg.example/web:1.30".into(),
            label: "1.30".into(),
            newer: false,
            stability: crate::image::registry::Stability::Stable,
        };
        let proposals = [floating];
        let found = candidates(&CandidateInput { proposals: &proposals, ..source });
        assert_eq!((found[0].tag.as_str(), found[0].also.as_slice()), ("1.30", &["1.30.2".to_owned()][..]));
    }

    #[test]
    fn what_the_manifest_proposes() {
        let manifest = manifest();
        let labels = |component: &str, wish: ProposalInput<'_>| -> Vec<String> {
            proposals(&manifest, component, &wish)
                .into_iter()
                .map(|it| format!("{}{}", if it.newer { "+" } else { "" }, it.label))
                .collect()
        };
        let standard = image(&format!("{PG}:17.9-spock5.0.6-standard-1"));
        let custom = image(&format!("{PG}:my-custom-image"));
        let mirror = image("reg.example/mirror/pg:17.9-spock4.1-standard-7");
        let postgres = |postgres, spock, runs| ProposalInput { postgres, spock, runs };
        for (wish, wanted) in [
            (postgres(None, None, Some(&standard)), vec!["17.9_5", "+17.10_5"]),
            (postgres(None, None, Some(&mirror)), vec!["17.9_4"]),
            (postgres(Some("17.9"), Some("5"), Some(&custom)), vec!["17.9_5", "+17.10_5"]),
            (postgres(Some("17.11"), None, Some(&standard)), vec!["17.11_5"]),
            (postgres(Some("16.14"), Some("5"), Some(&standard)), vec!["16.14_5"]),
            (postgres(Some("15.1"), Some("5"), None), vec![]),
            (postgres(None, None, Some(&custom)), vec![]),
            (postgres(None, None, None), vec![]),
        ] {
            assert_eq!(labels(POSTGRES, wish), wanted, "{wish:?}");
        }
        let mcp = image("ghcr.io/pgedge/postgres-mcp:1.0.0");
        assert_eq!(
            labels("mcp", ProposalInput { runs: Some(&mcp), ..ProposalInput::default() }),
            ["1.0.0", "+1.10.0", "+1.9.0"]
        );
        let floating = image("ghcr.io/pgedge/postgres-mcp:latest");
        assert_eq!(
            labels("mcp", ProposalInput { runs: Some(&floating), ..ProposalInput::default() }),
            Vec::<String>::new()
        );
    }

    #[test]
    fn what_the_own_registry_has_comes_before_another_registrys_proposals() {
        let runs = [image("reg.example/mirror/pg:17.9-spock5.0.6-standard-2")];
        let proposals =
            proposals(&manifest(), POSTGRES, &ProposalInput { runs: runs.first(), ..ProposalInput::default() });
        let names = names("17.9-spock5.0.6-standard-2");
        let mut facts = Facts::default();
        known(&mut facts, "reg.example/mirror/pg", &["17.9-spock5.0.6-standard-2"], '1', 1);
        known(&mut facts, PG, &["17.9-spock5.0.6-standard-2"], '1', 1);
        let source =
            CandidateInput { runs: &runs, proposals: &proposals, ..listing("reg.example/mirror/pg", &names, &facts) };
        let found = candidates(&source);
        let told: Vec<_> = found.iter().map(|it| (it.text.as_str(), it.here, it.listed)).collect();
        assert_eq!(
            told,
            [
                ("reg.example/mirror/pg:17.9-spock5.0.6-standard-2", Some(ImageRunState::Now), Some(true)),
                ("ghcr.io/pgedge/pgedge-postgres:17.9-spock5.0.6-standard-2", None, None),
                ("ghcr.io/pgedge/pgedge-postgres:17.10-spock5.0.10-standard-1", None, None),
            ]
        );
        assert_eq!(found.iter().map(TagCandidate::is_upstream).collect::<Vec<_>>(), [false, true, true]);
        // The manifest names a version that the vendor's own registry does not list.
        let runs = [image(&format!("{PG}:17.9-spock5.0.6-standard-2"))];
        let own = CandidateInput { repository: PG, runs: &runs, ..source };
        let order = |source: &CandidateInput<'_>| -> Vec<(String, Option<bool>)> {
            candidates(source).into_iter().map(|it| (it.tag, it.listed)).collect()
        };
        let (asked, newer) = ("17.9-spock5.0.6-standard-2".to_owned(), "17.10-spock5.0.10-standard-1".to_owned());
        assert_eq!(order(&own), [(asked.clone(), Some(true)), (newer.clone(), Some(false))]);
        let cut = CandidateInput { names: Some(&[]), is_cut: true, ..own };
        assert_eq!(order(&cut), [(asked, None), (newer, None)], "an incomplete list says nothing about what it lacks");
    }

    #[test]
    fn releases_are_ordered_as_for_updates_whatever_runs() {
        let patterns = [(image("r.io/own").canonical_repository(), r"\w+-(\d+)".to_owned())].into();
        let facts = Facts::default().with_rules(&[], &patterns);
        for (repository, expected) in [
            ("r.io/a", "RELEASE.2025-04-22T22-12-26Z RELEASE.2025-01-02T01-00-00Z RELEASE.2023-12-23T07-19-11Z"),
            ("r.io/a", "2.0.0 2.0.0-rc10 2.0.0-rc2 2.0.0-rc1 2.0.0-beta3 1.9.0"),
            ("r.io/a", "18.1 18rc10 18rc2 18beta1 17.6"),
            ("r.io/a", "25.11.0.114957-community 10.7.0-community"),
            ("r.io/a", "16.4.0-debian-12-r28 16.4.0-debian-12-r3 16.3.0-debian-12-r1"),
            ("r.io/a", "2026.4.0 2026.4.0b2 2025.12.1"),
            ("r.io/a", "rc10 rc2 rc1"),
            ("r.io/own", "b-30 c-20 a-10"),
        ] {
            let mut listed = names(expected);
            listed.sort();
            for runs in [vec![], vec![image(&format!("{repository}:latest"))]] {
                let source = CandidateInput { runs: &runs, ..listing(repository, &listed, &facts) };
                assert_eq!(tags(&candidates(&source)).join(" "), expected);
            }
        }
    }

    #[test]
    fn dates_and_build_numbers_come_below_versions() {
        let listed = names(
            "10.10.0 10.11.3 10.11.4 10.11.5 2021.12.16 2020.04.1 20.04.1 9799770991 608111629 latest nightly 10.11.5-arm \
         version-10.11.4",
        );
        let facts = Facts::default();
        let expected = [
            "10.11.5",
            "10.11.4",
            "10.11.3",
            "10.10.0",
            "10.11.5-arm",
            "2021.12.16",
            "2020.04.1",
            "20.04.1",
            "9799770991",
            "608111629",
            "latest",
            "nightly",
            "version-10.11.4",
        ];
        for runs in ["10.10.0", "2021.12.16"] {
            let runs = [image(&format!("reg.example/web:{runs}"))];
            let source = CandidateInput { runs: &runs, ..listing("reg.example/web", &listed, &facts) };
            assert_eq!(tags(&candidates(&source)), expected);
        }
        let ubuntu = names("22.04 22.10 24.04 20.04");
        let source = listing("ubuntu", &ubuntu, &facts);
        assert_eq!(tags(&candidates(&source)), ["24.04", "22.10", "22.04", "20.04"]);
    }

    #[test]
    fn letters_in_order_match_and_neighbours_are_better() {
        let facts = Facts::default();
        let names = names("17.10-spock5.0.9-standard-1 17.9-spock5.0.6-standard-2 16.9-spock5-debug-1 latest");
        let source = listing(PG, &names, &facts);
        let found = candidates(&source);
        let named = |typed: &str, whole: bool| -> Vec<&str> {
            matching(&found, typed, whole).into_iter().map(|at| found[at].tag.as_str()).collect()
        };
        assert_eq!(named("", false), tags(&found));
        assert_eq!(named("17.9", false), ["17.9-spock5.0.6-standard-2", "17.10-spock5.0.9-standard-1"]);
        assert_eq!(named("dEb", false), ["16.9-spock5-debug-1"]);
        assert_eq!(named("179s2", false), ["17.9-spock5.0.6-standard-2"]);
        assert_eq!(named("ghcr", false), Vec::<&str>::new());
        assert_eq!(named("ghcr.io/pg/postgres", true).len(), 4);
        assert_eq!(named("^latest", false), Vec::<&str>::new(), "signs mean themselves");
    }

    #[test]
    fn a_tag_that_is_none_is_not_proposed() {
        let facts = Facts::default();
        let names = ["1.0".to_owned(), "1\" # ".to_owned(), "a b".to_owned(), "../x".to_owned()];
        let input = listing("r/x", &names, &facts);
        assert_eq!(tags(&candidates(&input)), ["1.0"]);
    }

    #[test]
    fn numbers_count_as_numbers() {
        for sorted in [
            &["main", "16", "16-20260206", "16-20261101", "17.9", "17.9.1", "v17.010", "17.10.1"][..],
            &["17.9-spock5.0.6-standard-2", "17.9-spock5.0.6-standard-10", "17.9-spock5.0.10-standard-1"],
            &["18446744073709551615", "18446744073709551616000", "18446744073709551616001"],
        ] {
            for pair in sorted.windows(2) {
                assert!(NaturalOrder(pair[0]) < NaturalOrder(pair[1]), "{pair:?}");
            }
        }
        assert_ne!(NaturalOrder("01"), NaturalOrder("1"), "other tags are other tags");
    }
}
