//! Compares one image with the subject of a search.
//!
//! A reference that has a tag but no digest may stand for any build of that tag, so the result for such a reference is
//! often "unknown". Start at [`match_image`].

use std::collections::BTreeSet;

use crate::image::registry::{
    BaseStatus, Fact, FactQuery, FactSource, Facts, ImageInfo, PlatformPackages, ResolvedImage, Undecided,
    base_verdict, is_layered_on, names_base,
};
use crate::reference::{Digest, ImageRef};
use crate::report::image_search::SearchSubject;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum ImageMatch {
    /// The image matches. The text gives the reason, unless the image's reference already shows the match.
    Yes(String),
    No,
    /// The comparison cannot be decided. Holds the reason.
    Unknown(String),
    /// These queries must be answered before the image can be compared.
    Needs(BTreeSet<FactQuery>),
}

pub(super) fn match_image(subject: &SearchSubject, text: &str, facts: &Facts) -> ImageMatch {
    let Ok(image) = ImageRef::parse(text) else {
        return ImageMatch::Unknown("the image reference is malformed".to_owned());
    };
    let done = match subject {
        // Accept the short forms that lists show: `api:1.6`, or an abbreviated commit.
        SearchSubject::Image(wanted) if image.is_tagged_as(&wanted.text) => Ok(decided(true, "")),
        SearchSubject::DigestStart(start) if image.is_tagged_as(start) => Ok(decided(true, "")),
        SearchSubject::DigestStart(start) => has_digest_start(start, &image, facts),
        SearchSubject::Digest(wanted) => has_digest(wanted, &image, facts),
        SearchSubject::Image(wanted) => is_named(wanted, &image, facts),
        SearchSubject::Base(base) => is_built_on(base, &image, facts),
        SearchSubject::Package { name, version } => has_package((name, version.as_deref()), &image, facts),
    };
    done.unwrap_or_else(|open| open)
}

/// The result of a comparison, in both `Ok` and `Err`. The `Err` variant only exists so that `?` can end a comparison
/// early.
type MatchResult = Result<ImageMatch, ImageMatch>;

fn decided(is_match: bool, detail: &str) -> ImageMatch {
    if is_match { ImageMatch::Yes(detail.to_owned()) } else { ImageMatch::No }
}

/// Returns the image's digest, or `ImageMatch::Unknown` if the reference has only a tag.
fn digest_of(image: &ImageRef) -> Result<&Digest, ImageMatch> {
    let unknown = || ImageMatch::Unknown("the service uses a tag without a digest, so it may run any build".to_owned());
    image.digest.as_ref().ok_or_else(unknown)
}

/// Returns the value of a fact about an image. A missing fact becomes `ImageMatch::Needs`, and a failed lookup becomes
/// `ImageMatch::Unknown`.
fn answer<'a, T>(
    fact: &'a Fact<T>,
    image: &ImageRef,
    want: impl FnOnce() -> FactQuery,
) -> Result<(&'a T, FactSource), ImageMatch> {
    match fact {
        Fact::Known { value, via, .. } => Ok((value, *via)),
        Fact::Unknown | Fact::Pending => Err(ImageMatch::Needs(BTreeSet::from([want()]))),
        Fact::Failed { why, .. } => Err(ImageMatch::Unknown(why.sentence(&image.host, "such image any more"))),
    }
}

fn resolved<'a>(text: &str, image: &ImageRef, facts: &'a Facts) -> Result<&'a ResolvedImage, ImageMatch> {
    let (found, via) = answer(facts.image(text), image, || FactQuery::Image(text.to_owned()))?;
    // The engine does not report which images an index lists.
    let is_partial = via == FactSource::Engine && found.platforms.as_ref().is_none_or(|all| all.len() != 1);
    if is_partial {
        let reason =
            format!("{} could not be queried directly, and Docker does not list the images in an index", image.host);
        return Err(ImageMatch::Unknown(reason));
    }
    Ok(found)
}

fn described<'a>(image: &ImageRef, digest: &Digest, facts: &'a Facts) -> Result<&'a ImageInfo, ImageMatch> {
    let text = image.by_digest(digest);
    answer(facts.image_info(&text), image, || FactQuery::ImageInfo(text.clone())).map(|(about, _)| &**about)
}

/// Compares by digest. An index and the images that the index lists count as the same image.
fn has_digest(wanted: &Digest, image: &ImageRef, facts: &Facts) -> MatchResult {
    let digest = digest_of(image)?;
    if digest == wanted {
        return Ok(ImageMatch::Yes(String::new()));
    }
    let runs = resolved(&image.by_digest(digest), image, facts)?;
    if !runs.children.is_empty() {
        return Ok(decided(runs.children.contains(wanted), "the image's index lists this digest"));
    }
    // The searched digest may be an index that lists this image. If the registry has no such index, there is no match.
    match resolved(&image.by_digest(wanted), image, facts) {
        Ok(index) => Ok(decided(index.children.contains(digest), "the index lists this image")),
        Err(ImageMatch::Unknown(_)) if facts.is_gone(&image.by_digest(wanted)) => Ok(ImageMatch::No),
        Err(open) => Err(open),
    }
}

/// Compares by the first digits of a digest. Registries cannot look up a partial digest, so this does not find an image
/// by the digest of its parent index.
fn has_digest_start(start: &str, image: &ImageRef, facts: &Facts) -> MatchResult {
    let digest = digest_of(image)?;
    if digest.begins_with(start) {
        return Ok(ImageMatch::Yes(String::new()));
    }
    let runs = resolved(&image.by_digest(digest), image, facts)?;
    Ok(decided(runs.children.iter().any(|child| child.begins_with(start)), "the image's index lists this digest"))
}

/// Compares by repository and tag. An image with another tag or repository also matches if the searched tag currently
/// points to that image.
fn is_named(wanted: &ImageRef, image: &ImageRef, facts: &Facts) -> MatchResult {
    let is_same_repository = wanted.same_repository(image);
    let Some(tag) = &wanted.tag else { return Ok(decided(is_same_repository, "")) };
    let own_tag = if image.digest.is_none() { Some(image.tag_or_latest()) } else { image.tag.as_deref() };
    if is_same_repository && own_tag == Some(tag) {
        return Ok(ImageMatch::Yes(String::new()));
    }
    if !is_same_repository && image.digest.is_none() {
        return Ok(ImageMatch::No);
    }
    let digest = digest_of(image)?;
    let detail = format!("{} now points to this image", wanted.short(true));
    match resolved(&wanted.text, wanted, facts) {
        Ok(now) if now.digest == *digest || now.children.contains(digest) => Ok(ImageMatch::Yes(detail)),
        Ok(now) if is_same_repository => match has_digest(&now.digest, image, facts)? {
            ImageMatch::Yes(_) => Ok(ImageMatch::Yes(detail)),
            other => Ok(other),
        },
        // The tag does not exist at present, but it may have existed earlier.
        Err(ImageMatch::Unknown(_)) if is_same_repository && facts.is_gone(&wanted.text) => {
            let reason = format!("the registry no longer has the tag {tag}, so its builds are unknown");
            Err(ImageMatch::Unknown(reason))
        }
        Err(open) if is_same_repository || matches!(open, ImageMatch::Needs(_)) => Err(open),
        _ => Ok(ImageMatch::No),
    }
}

/// Compares by base image. Uses the base name or digest that the builder recorded, and otherwise compares layers.
fn is_built_on(base: &ImageRef, image: &ImageRef, facts: &Facts) -> MatchResult {
    let about = described(image, digest_of(image)?, facts)?;
    let configured = facts.base_of(image);
    if names_base(about, configured, base) {
        let (status, wants) = base_verdict(about, configured, facts);
        return match status {
            BaseStatus::Pending => Err(ImageMatch::Needs(wants)),
            BaseStatus::UpToDate { name, .. } => Ok(ImageMatch::Yes(format!("on the current build of {name}"))),
            BaseStatus::Outdated { name, .. } => Ok(ImageMatch::Yes(format!("on an older build of {name}"))),
            BaseStatus::Unknown { .. } => Ok(ImageMatch::Yes(String::new())),
        };
    }
    match is_layered_on(about, base, facts) {
        Ok(true) => Ok(ImageMatch::Yes(format!("begins with the layers of {}", base.short(true)))),
        // Another build of the base tag would have other layers, but a digest identifies exactly one build.
        Ok(false) if base.digest.is_some() => Ok(ImageMatch::No),
        Ok(false) => Err(ImageMatch::Unknown(match about.note(crate::image::registry::BASE_NAME) {
            Some("scratch") => return Ok(ImageMatch::No),
            Some(other) => format!("the image is built on {other}, whose own base is unknown"),
            None => {
                "the image does not record its base image, and lacks the layers of the base's current build".to_owned()
            }
        })),
        Err(Undecided::Want(want)) => Err(ImageMatch::Needs(BTreeSet::from([want]))),
        Err(Undecided::Why(why)) => Err(ImageMatch::Unknown(why)),
    }
}

/// Searches the package lists (SBOMs) that the builder attached to the image. A package on any platform counts, because
/// it is not known on which nodes the tasks will run.
fn has_package((name, version): (&str, Option<&str>), image: &ImageRef, facts: &Facts) -> MatchResult {
    let text = image.by_digest(digest_of(image)?);
    let (list, _) = answer(facts.packages(&text), image, || FactQuery::Packages(text.clone()))?;
    let (mut versions, mut with, mut unlisted) = (BTreeSet::new(), BTreeSet::new(), Vec::new());
    for PlatformPackages { platform, packages } in &list.0 {
        unlisted.extend(packages.is_none().then_some(platform.as_str()));
        let named = packages.iter().flatten().filter(|package| package.name.eq_ignore_ascii_case(name));
        for package in named.filter(|package| version.is_none_or(|wanted| is_version(&package.version, wanted))) {
            versions.insert(package.version.as_str());
            with.insert(platform.as_str());
        }
    }
    let joined = |texts: &BTreeSet<&str>| texts.iter().copied().collect::<Vec<_>>().join(", ");
    if !with.is_empty() {
        let found = format!("{name} {}", joined(&versions)).trim_end().to_owned();
        let is_everywhere = list.0.iter().all(|packages| with.contains(packages.platform.as_str()));
        return Ok(ImageMatch::Yes(if is_everywhere { found } else { format!("{found} on {}", joined(&with)) }));
    }
    let reason = "the image has no package list (SBOM)";
    match unlisted.len() {
        count if count == list.0.len() => Err(ImageMatch::Unknown(reason.to_owned())),
        0 => Ok(ImageMatch::No),
        _ => Err(ImageMatch::Unknown(format!("{reason} for {}", unlisted.join(", ")))),
    }
}

/// True if the package version `has` equals or extends `wanted`. Distributions add an epoch and their own revision, so
/// `1:3.0.16-1~deb12u1` matches `3.0.16` (Debian Policy 5.6.12).
fn is_version(has: &str, wanted: &str) -> bool {
    let has = has.split_once(':').filter(|_| !wanted.contains(':')).map_or(has, |(_, upstream)| upstream);
    let rest = has.trim_start_matches('v').strip_prefix(wanted.trim_start_matches('v').trim_end_matches('.'));
    rest.is_some_and(|rest| !rest.starts_with(|c: char| c.is_ascii_digit()))
}
