//! Expands the short forms in which pinnace prints images, such as `1.0`, `app:1.0`, `1360f43` (a commit) and
//! `1.0@46796f24`.
//!
//! Start at [`complete`]. Both `--pin` and the console's image list use this module, so they accept the same input.

use std::collections::BTreeSet;

use crate::history::earlier;
use crate::image::registry::typed_tag::TypedTag;
use crate::image::registry::{FactQuery, Facts};
use crate::pins::{MANIFEST, PinScope, covers};
use crate::reference::commit::DIGITS;
use crate::reference::commit::{is_short_form, may_be_shortened};
use crate::reference::is_hex;
use crate::reference::{Digest, ImageRef, digest_of, is_shown_as, with_short_digest};
use crate::swarm::GroupKey;
use crate::text::Problem;
use crate::text::hint::Hint;
use crate::text::name_list::first_names;
use crate::time::Time;
use crate::world::World;

/// The result of expanding an image that the operator typed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Completed {
    /// The full image reference. Input that is not a short form is returned unchanged.
    Is(String),
    /// These registry queries must be answered before the input can be expanded.
    Needs(BTreeSet<FactQuery>),
    /// The input matches no image, or several images.
    Refused(Problem),
}

impl Completed {
    fn refused(why: String, hint: impl Into<Hint>) -> Self {
        Self::Refused(Problem::new(why, hint))
    }
}

/// How to interpret an image that was typed as a single word, if no known repository has that word as a tag.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UnlistedWord {
    /// The word is a repository name, as Docker would read `redis`.
    Repository,
    /// The word is a tag, probably mistyped. An operator who is choosing among a repository's tags does not mean an
    /// image on Docker Hub.
    Tag,
}

impl UnlistedWord {
    /// Decides how to interpret `text` in a pin for services with the `known` images. A bare word counts as a tag,
    /// unless the word is the name of one of those images.
    pub fn in_pin(text: &str, known: &[String]) -> Self {
        let images = parsed(known);
        let is_reference = text.contains([':', '@']) || images.iter().any(|image| image.name() == text);
        // Pass a hash that is too short through unchanged, so that the plan can ask for more digits.
        let has_commits = images.iter().any(|image| image.tag.as_deref().is_some_and(may_be_shortened));
        let is_cut_short = has_commits && is_hex(text) && text.len() < DIGITS;
        if is_reference || is_cut_short || images.is_empty() { Self::Repository } else { Self::Tag }
    }
}

/// Lists the current and earlier images of the services that the pin `key` covers.
pub fn images_of(world: &World, facts: &Facts, group: &GroupKey, key: &PinScope, now: Time) -> Vec<String> {
    let mut images = Vec::new();
    for service in world.members(group).filter(|service| covers(key, group, service)) {
        images.push(service.image().to_owned());
        images.extend(earlier(world, service, facts, now).into_iter().map(|had| had.editable_fields.image));
    }
    images
}

/// True if the text may be an abbreviated image: one without a repository, or with a shortened commit hash or digest.
pub fn may_be_short(text: &str) -> bool {
    if let Some((name, _)) = text.split_once('@') {
        return with_short_digest(text).is_some() || !name.contains(['/', ':']);
    }
    let tag = text.rsplit_once(':').map_or(text, |(_, tag)| tag);
    text != MANIFEST && (with_short_digest(text).is_some() || !text.contains('/') || may_be_shortened(tag))
}

/// Expands a short form to a full image reference, using the `known` images and their registries.
///
/// For a short digest, or if `known` is empty, the current and previous images of all services are searched too.
pub fn complete(
    world: Option<&World>,
    facts: &Facts,
    mut known: Vec<String>,
    text: &str,
    word: UnlistedWord,
) -> Completed {
    if !may_be_short(text) {
        return Completed::Is(text.to_owned());
    }

    let short_digest = with_short_digest(text);
    // A digest identifies the same image in every service, but a tag does not.
    if short_digest.is_some() || known.is_empty() {
        let services = world.into_iter().flat_map(|world| world.services.values());
        let specs = services.flat_map(|service| service.previous.iter().chain([&service.editable_fields]));
        known.extend(specs.map(|spec| spec.image.clone()));
    }
    match (short_digest, text.split_once('@')) {
        (Some((name, start)), _) => complete_digest(facts, &known, text, name, start),
        (None, Some((tag, digest))) => complete_before_digest(facts, &known, tag, digest),
        (None, None) => complete_tag(facts, &known, text, word),
    }
}

fn repositories(images: &[ImageRef]) -> BTreeSet<&str> {
    images.iter().map(ImageRef::repository).collect()
}

fn parsed(known: &[String]) -> Vec<ImageRef> {
    known.iter().filter_map(|image| ImageRef::parse(image).ok()).filter(|image| !image.is_id()).collect()
}

/// Expands a tag by searching the repositories of the known images.
///
/// Text that is already a reference to an existing image is left unchanged. For example, `redis:7` means the image on
/// Docker Hub, even for a service that runs from a mirror.
fn complete_tag(facts: &Facts, known: &[String], text: &str, word: UnlistedWord) -> Completed {
    let (name, typed) = text.rsplit_once(':').map_or((None, text), |(name, tag)| (Some(name), tag));
    let mut images = parsed(known);
    images.retain(|image| name.is_none_or(|name| [image.name(), image.repository()].contains(&name)));
    let repositories = repositories(&images);
    if let [repository] = Vec::from_iter(&repositories)[..]
        && word == UnlistedWord::Tag
        && name.is_none()
        && !may_be_shortened(typed)
    {
        return Completed::Is(format!("{repository}:{typed}"));
    }

    let unlisted = repositories.iter().filter(|repository| !facts.tags(repository).answered());
    let wants: BTreeSet<_> = unlisted.map(|repository| FactQuery::Tags((*repository).to_owned())).collect();
    if !wants.is_empty() {
        return Completed::Needs(wants);
    }

    let mut found = Vec::new();
    for repository in &repositories {
        let had =
            images.iter().filter(|image| image.repository() == *repository).filter_map(|image| image.tag.as_deref());
        let tags = match TypedTag::read(typed, had, facts.tags(repository).known().map(AsRef::as_ref)) {
            TypedTag::Is(tag) => vec![tag],
            TypedTag::Ambiguous(tags) => tags,
            // Keep the tag as typed. If the registry does not have it, the plan explains the problem.
            _ if repositories.len() == 1 && (word == UnlistedWord::Tag || may_be_shortened(typed)) => {
                vec![typed.to_owned()]
            }
            TypedTag::Unsure(_) | TypedTag::Unknown => Vec::new(),
        };
        found.extend(tags.iter().map(|tag| format!("{repository}:{tag}")));
    }
    // If several repositories have a build of the commit, prefer the tag that is displayed exactly as typed.
    let is_shown_so = |image: &String| image.rsplit(':').next().is_some_and(|tag| is_short_form(typed, tag));
    if repositories.len() > 1 && found.iter().any(is_shown_so) {
        found.retain(is_shown_so);
    }

    let may_be_own = name.is_some() && found.iter().all(|image| image != text && image.ends_with(&format!(":{typed}")));
    match &found[..] {
        [] => match images.first() {
            Some(present) if word == UnlistedWord::Tag && name.is_none() => {
                Completed::Is(format!("{}:{typed}", present.repository()))
            }
            _ => Completed::Is(text.to_owned()),
        },
        _ if may_be_own && !facts.image(text).answered() => {
            Completed::Needs([FactQuery::Image(text.to_owned())].into())
        }
        _ if may_be_own && facts.image(text).known().is_some() => Completed::Is(text.to_owned()),
        [image] => Completed::Is(image.clone()),
        several => Completed::refused(
            format!("several images match `{text}`"),
            format!("choose one of: {}", first_names(several)),
        ),
    }
}

/// Adds the repository to `@sha256:…` or `TAG@sha256:…`. A complete reference, such as `redis@sha256:…`, is left
/// unchanged.
fn complete_before_digest(facts: &Facts, known: &[String], tag: &str, digest: &str) -> Completed {
    let images = parsed(known);
    let text = format!("{tag}@{digest}");
    let [repository] = Vec::from_iter(repositories(&images))[..] else { return Completed::Is(text) };
    match facts.tags(repository) {
        _ if tag.is_empty() => Completed::Is(format!("{repository}{text}")),
        tags if !tags.answered() => Completed::Needs([FactQuery::Tags(repository.to_owned())].into()),
        tags if tags.known().is_some_and(|tags| tags.names.iter().any(|name| name == tag)) => {
            Completed::Is(format!("{repository}:{text}"))
        }
        _ => Completed::Is(text),
    }
}

fn complete_digest(facts: &Facts, known: &[String], text: &str, name: &str, start: &str) -> Completed {
    let fits = |image: &&String| {
        digest_of(image).is_some_and(|digest| digest.begins_with(start))
            && (name.is_empty() || is_shown_as(image, name))
    };
    let found: Vec<&String> = known.iter().filter(fits).collect();
    let digests: BTreeSet<Digest> = found.iter().filter_map(|image| digest_of(image)).collect();
    match (found.first(), digests.len()) {
        (Some(image), 1) => return Completed::Is((*image).clone()),
        (Some(_), _) => {
            return Completed::refused(format!("several images match `{text}`"), "give more digits of the digest");
        }
        (None, _) => {}
    }
    if let Some(image) = ImageRef::parse(name).ok().filter(|image| image.tag.is_some()) {
        if !facts.image(name).answered() {
            return Completed::Needs([FactQuery::Image(name.to_owned())].into());
        }
        if let Some(now) = facts.image(name).known().filter(|now| now.digest.begins_with(start)) {
            return Completed::Is(image.pinned(&now.digest));
        }
    }
    Completed::refused(
        format!(
            "the short digest in `{text}` matches neither the tag's current image nor any image that a service is \
            known to have run"
        ),
        "give the full digest (`@sha256:` and 64 digits), or leave it out",
    )
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::image::registry::{Fact, FactSource, FactUpdate, Tags};

    #[test]
    fn a_short_form_is_completed_from_the_images_of_its_pin() {
        let digest = format!("sha256:{}", "ab12".repeat(16));
        let known = || vec![format!("reg.example/api:1.0@{digest}")];
        let mut facts = Facts::default();
        let listing = [FactQuery::Tags("reg.example/api".to_owned())].into();
        let unlisted = |text, word| complete(None, &facts, known(), text, word);
        assert_eq!(unlisted("1.1", UnlistedWord::Repository), Completed::Needs(listing));
        assert_eq!(unlisted("1.1", UnlistedWord::Tag), Completed::Is("reg.example/api:1.1".to_owned()));
        assert!(matches!(unlisted("9fceb02", UnlistedWord::Tag), Completed::Needs(_)), "a commit may have more digits");

        let tags = Arc::new(Tags { names: vec!["1.0".to_owned(), "1.1".to_owned()], cut: false, ..Tags::default() });
        let fact = Fact::Known { value: tags, at: Time(0), via: FactSource::Registry };
        facts.take(FactUpdate::Tags("reg.example/api".to_owned(), fact));
        for (text, word, expected) in [
            ("1.1".to_owned(), UnlistedWord::Repository, "reg.example/api:1.1".to_owned()),
            ("redis".to_owned(), UnlistedWord::Repository, "redis".to_owned()),
            ("redis".to_owned(), UnlistedWord::Tag, "reg.example/api:redis".to_owned()),
            (format!("@{digest}"), UnlistedWord::Tag, format!("reg.example/api@{digest}")),
            (format!("1.1@{digest}"), UnlistedWord::Tag, format!("reg.example/api:1.1@{digest}")),
            (format!("redis@{digest}"), UnlistedWord::Tag, format!("redis@{digest}")),
            ("1.0@ab12ab12".to_owned(), UnlistedWord::Tag, known().remove(0)),
            ("other.example/web:2".to_owned(), UnlistedWord::Tag, "other.example/web:2".to_owned()),
        ] {
            assert_eq!(complete(None, &facts, known(), &text, word), Completed::Is(expected), "{text}");
        }
    }
}
