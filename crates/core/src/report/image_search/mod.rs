//! Searches a swarm for an image. The result lists the services that run the image, the services that could be rolled
//! back to the image, and the services for which the search cannot decide.
//!
//! Start at [`search`]. [`SearchSubject`] is what the user searches for, and `matching` compares the subject with one
//! image.

mod matching;

use std::collections::BTreeSet;

use matching::{ImageMatch, match_image};

use crate::history::known;
use crate::history::{Past, likely_client};
use crate::image::registry::{Fact, FactQuery, Facts, is_answered};
use crate::journal::ChangeTicket;
use crate::reference::{Digest, ImageRef, RefError};
use crate::swarm::{ChangeId, GroupKey};
use crate::time::Time;
use crate::world::World;

/// A service that uses a matching image, or used one earlier.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImageUse {
    pub group: GroupKey,
    pub service: String,
    pub image: String,
    pub state: ImageUseState,
    /// The hostnames of the nodes that run the image, or ran the image earlier.
    pub nodes: Vec<String>,
    /// When the service started to use the image. For an earlier image, when the service last used the image.
    pub since: Option<Time>,
    /// True if the service may have started to use the image before `since`.
    pub or_earlier: bool,
    /// The operator or tool that deployed the image. Empty if unknown.
    pub by: String,
    pub change: Option<ChangeId>,
    /// The name of the change that deployed the image. Set only for the service's current image.
    pub change_name: Option<String>,
    pub newer: NewerBuild,
    /// The reason why the image matches. Empty if the image's reference already shows the match.
    pub detail: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum ImageUseState {
    /// At least one task of the service is running.
    Running,
    /// The image is in the service's spec, but no task is running.
    NotRunning,
    /// The service used the image earlier, so a rollback could bring the image back.
    Earlier,
}

impl ImageUseState {
    pub fn label(self) -> &'static str {
        self.into()
    }
}

/// Whether the registry has a newer build under an image's tag.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NewerBuild {
    /// The tag points to a different build.
    Exists,
    /// The tag still points to the same build.
    None,
    /// The registry or the reference does not reveal whether a newer build exists, for this reason.
    Unknown(String),
}

impl NewerBuild {
    pub fn label(&self) -> &'static str {
        match self {
            Self::Exists => "yes",
            Self::None => "no",
            Self::Unknown(_) => "unknown",
        }
    }
}

/// A service's image that could not be compared with the search term.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct UndecidedImage {
    /// Why the image could not be compared, as a message for the user.
    pub reason: String,
    /// True if the service used the image earlier, and has since moved to another image.
    pub is_earlier: bool,
    pub group: GroupKey,
    pub service: String,
    pub image: String,
}

/// The result of an image search. The result is complete once `wants` is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SearchResult {
    /// The services with a matching image. Services that run the image come first.
    pub found: Vec<ImageUse>,
    pub undecided: Vec<UndecidedImage>,
    /// Other repositories in use whose last path component equals the searched name. For example, `ghcr.io/acme/api` is
    /// similar to `api`.
    pub similar: BTreeSet<String>,
    /// The queries to answer before searching again.
    pub wants: BTreeSet<FactQuery>,
}

/// Returns whether `image` matches the subject of a search. `None` means that this cannot be decided, or that facts are
/// missing. The queries for missing facts are added to `wants`.
pub fn is_searched(
    subject: &SearchSubject,
    image: &str,
    facts: &Facts,
    wants: &mut BTreeSet<FactQuery>,
) -> Option<bool> {
    match match_image(subject, image, facts) {
        ImageMatch::Yes(_) => Some(true),
        ImageMatch::No => Some(false),
        ImageMatch::Unknown(_) => None,
        ImageMatch::Needs(missing) => {
            wants.extend(missing);
            None
        }
    }
}

/// Searches the current and earlier images of all services in the swarm.
pub fn search(subject: &SearchSubject, world: &World, facts: &Facts, now: Time) -> SearchResult {
    let mut result = SearchResult::default();
    for (group, ids) in world.groups() {
        for service in ids.iter().filter_map(|id| world.services.get(id)) {
            let queries = crate::history::queries(world, group, service, &Facts::default());
            result.wants.extend(queries.into_iter().filter(|want| !matches!(want, FactQuery::Tags(_))));
            let decide = |image: &str, is_earlier: bool, result: &mut SearchResult| {
                match match_image(subject, image, facts) {
                    ImageMatch::Yes(detail) => return Some(detail),
                    ImageMatch::No => {}
                    ImageMatch::Needs(wants) => result.wants.extend(wants),
                    ImageMatch::Unknown(reason) => result.undecided.push(UndecidedImage {
                        reason,
                        is_earlier,
                        group: group.clone(),
                        service: service.name.clone(),
                        image: image.to_owned(),
                    }),
                }
                None
            };
            let image = service.image();
            if let Some(detail) = decide(image, false, &mut result) {
                let is_up = world.health(&service.id).is_some_and(|health| health.running > 0);
                let past = Past::of(world, service);
                let arrival = past.arrival_of_image();
                let ticket = arrival.change.map(|change| &change.entry.ticket);
                let by = match ticket {
                    Some(ticket) => ticket.labels.by.clone(),
                    None if arrival.images().is_some() => likely_client(service).to_owned(),
                    None => String::new(),
                };
                result.found.push(ImageUse {
                    group: group.clone(),
                    service: service.name.clone(),
                    image: image.to_owned(),
                    state: if is_up { ImageUseState::Running } else { ImageUseState::NotRunning },
                    nodes: if is_up { world.hosts(service) } else { Vec::new() },
                    since: arrival.change.and_then(|change| change.began()).or(Some(arrival.at)),
                    or_earlier: arrival.or_earlier,
                    by,
                    change_name: ticket.map(ChangeTicket::name),
                    change: ticket.map(|ticket| ticket.change.clone()),
                    newer: newer_build(image, facts, &mut result.wants),
                    detail,
                });
            }
            result.similar.extend(similar_repository(subject, service.image()));
            for earlier in known(world, service, now).iter().filter(|candidate| !candidate.is_now) {
                let image = &earlier.editable_fields.image;
                let Some(detail) = decide(image, true, &mut result) else { continue };
                result.found.push(ImageUse {
                    group: group.clone(),
                    service: service.name.clone(),
                    image: image.clone(),
                    state: ImageUseState::Earlier,
                    nodes: earlier.nodes.clone(),
                    since: earlier.last,
                    or_earlier: false,
                    by: String::new(),
                    change: earlier.source.change().cloned(),
                    change_name: None,
                    newer: newer_build(image, facts, &mut result.wants),
                    detail,
                });
            }
        }
    }
    result.found.sort_by(|one, other| {
        (one.state, &one.group, &one.service, other.since).cmp(&(other.state, &other.group, &other.service, one.since))
    });
    result.undecided.sort();
    result.wants.retain(|want| !is_answered(want, facts));
    result
}

/// Returns the repository of `image` if it differs from the searched repository but has the same last path component.
fn similar_repository(subject: &SearchSubject, image: &str) -> Option<String> {
    let SearchSubject::Image(wanted) = subject else { return None };
    let image = ImageRef::parse(image).ok()?;
    let last = |image: &ImageRef| image.path.rsplit('/').next().map(str::to_owned);
    (!wanted.same_repository(&image) && last(wanted) == last(&image)).then(|| image.repository().to_owned())
}

/// Compares an image's digest with the digest that its tag currently points to.
fn newer_build(image: &str, facts: &Facts, wants: &mut BTreeSet<FactQuery>) -> NewerBuild {
    let Ok(image) = ImageRef::parse(image) else {
        return NewerBuild::Unknown("the image reference is malformed".to_owned());
    };
    let (Some(_), Some(digest)) = (&image.tag, &image.digest) else {
        let lacks = if image.digest.is_none() { "digest" } else { "tag" };
        return NewerBuild::Unknown(format!("the image reference has no {lacks}"));
    };
    let tag = image.without_digest();
    match facts.image(tag) {
        Fact::Known { value, .. } if value.digest == *digest || value.children.contains(digest) => NewerBuild::None,
        Fact::Known { .. } => NewerBuild::Exists,
        Fact::Failed { why, .. } => NewerBuild::Unknown(why.sentence(&image.host, "such tag")),
        Fact::Unknown | Fact::Pending => {
            wants.insert(FactQuery::Image(tag.to_owned()));
            NewerBuild::Unknown("the registry has not answered yet".to_owned())
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
pub enum SearchSubject {
    /// The digest of an index, or of one of the images in an index.
    Digest(Digest),
    /// The first digits of a digest, as pinnace displays them.
    #[display("@{_0}")]
    DigestStart(String),
    /// All images of a repository, or the images of one tag.
    Image(ImageRef),
    /// All images that are built on this base image.
    #[display("the base image {_0}")]
    Base(ImageRef),
    /// All images that contain a software package.
    #[display("the package {name}{}", version.as_ref().map_or_default(|version| format!(" {version}")))]
    Package {
        /// The package's name, as the package manager spells it.
        name: String,
        /// The package's version. `None` matches any version.
        version: Option<String>,
    },
}

impl SearchSubject {
    /// Parses a digest, with or without its repository, or a repository with or without a tag.
    pub fn image(text: &str) -> Result<Self, RefError> {
        let text = text.trim();
        let bare = text.strip_prefix('@').unwrap_or(text);
        if let Some(digest) = Digest::parse(bare).or_else(|| Digest::parse(&format!("sha256:{bare}"))) {
            return Ok(Self::Digest(digest));
        }
        // Treat digits as the start of a digest, as pinnace displays it. A repository of that name would never be
        // found.
        let is_bare = bare.starts_with("sha256:") || (bare.len() >= 8 && bare.bytes().any(|b| b.is_ascii_digit()));
        let shown = if is_bare && !bare.contains('@') { format!("@{bare}") } else { text.to_owned() };
        if let Some((_, start)) = crate::reference::with_short_digest(&shown) {
            return Ok(Self::DigestStart(start.to_owned()));
        }
        if let Some(hex) = bare.strip_prefix("sha256:") {
            return Err(RefError { at: 0, message: format!("`{hex}` is not 4 to 64 hexadecimal digits of a digest") });
        }
        let image = ImageRef::parse(text)?;
        Ok(image.digest.clone().map_or(Self::Image(image), Self::Digest))
    }

    pub fn base(text: &str) -> Result<Self, RefError> {
        ImageRef::parse(text).map(Self::Base)
    }

    /// Parses `NAME` or `NAME@VERSION`.
    pub fn package(text: &str) -> Self {
        // The names of npm packages can begin with an `@`.
        let split = text.char_indices().skip(1).filter(|(_, c)| *c == '@').last();
        let (name, version) = split.map_or((text, None), |(at, _)| (&text[..at], Some(&text[at + 1..])));
        Self::Package { name: name.to_owned(), version: version.map(str::to_owned) }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::sync::Arc;

    use super::matching::{ImageMatch, match_image};
    use super::*;
    use crate::image::registry::{
        FactSource, FactUpdate, ImageInfo, LookupError, Package, PackageList, PlatformPackages, ResolvedImage,
    };
    use crate::reference::Digest;
    use crate::sample::{NOW, editable_fields, node, service, task};
    use crate::swarm::TaskState;
    use crate::world::Observation;

    fn digest(nth: u8) -> Digest {
        Digest::parse(&format!("sha256:{}", format!("{nth:02x}").repeat(32))).unwrap()
    }

    /// Records that a reference resolves to an image with these children.
    fn resolve(facts: &mut Facts, text: &str, nth: u8, children: &[u8]) {
        let children = children.iter().map(|nth| digest(*nth)).collect();
        let value = ResolvedImage { children, ..ResolvedImage::new(digest(nth), None) };
        facts.take(FactUpdate::Image(text.to_owned(), Fact::Known { value, at: NOW, via: FactSource::Registry }));
    }

    fn fail(facts: &mut Facts, text: &str, why: LookupError) {
        facts.take(FactUpdate::Image(text.to_owned(), Fact::Failed { why, at: NOW }));
    }

    /// Describes a match in a word: `yes`, `no`, `open`, or `?` with the reason.
    fn word(found: ImageMatch) -> String {
        match found {
            ImageMatch::Yes(_) => "yes".to_owned(),
            ImageMatch::No => "no".to_owned(),
            ImageMatch::Needs(_) => "open".to_owned(),
            ImageMatch::Unknown(why) => format!("? {why}"),
        }
    }

    const BY_TAG: &str = "? the service uses a tag without a digest, so it may run any build";

    #[test]
    fn an_index_and_its_images_are_the_same_image() {
        let mut facts = Facts::default();
        resolve(&mut facts, &format!("r/a@{}", digest(1)), 1, &[11, 12]);
        resolve(&mut facts, &format!("r/a@{}", digest(11)), 11, &[]);
        resolve(&mut facts, &format!("r/a@{}", digest(2)), 2, &[21]);
        fail(&mut facts, &format!("r/a@{}", digest(3)), LookupError::NotFound);
        resolve(&mut facts, &format!("r/a@{}", digest(5)), 5, &[]);
        fail(&mut facts, &format!("r/a@{}", digest(21)), LookupError::Unreachable("no route".into()));
        for (wanted, runs, expected) in [
            (1, format!("r/a:1@{}", digest(1)), "yes"),
            (11, format!("r/a:1@{}", digest(1)), "yes"),
            (1, format!("r/a@{}", digest(11)), "yes"),
            (2, format!("r/a:1@{}", digest(1)), "no"),
            (2, format!("r/a:1@{}", digest(11)), "no"),
            // The registry lacks the searched digest, so no index with that digest can list the image.
            (3, format!("r/a:1@{}", digest(5)), "no"),
            // The registry lacks the running digest, which may be an index that lists the searched image.
            (11, format!("r/a:1@{}", digest(3)), "? r has no such image any more"),
            (21, format!("r/a:1@{}", digest(5)), "? r cannot be reached: no route"),
            (4, format!("r/a:1@{}", digest(9)), "open"),
            (1, "r/a:1".to_owned(), BY_TAG),
            (1, "other:1".to_owned(), BY_TAG),
            (1, "A B".to_owned(), "? the image reference is malformed"),
        ] {
            let found = word(match_image(&SearchSubject::Digest(digest(wanted)), &runs, &facts));
            assert_eq!(found.replace("docker.io", "r"), expected.replace("docker.io", "r"), "{wanted} in {runs}");
        }
    }

    #[test]
    fn by_repository_and_tag() {
        let mut facts = Facts::default();
        resolve(&mut facts, "nginx:1.29", 1, &[11]);
        resolve(&mut facts, &format!("nginx@{}", digest(2)), 2, &[21]);
        fail(&mut facts, "nginx:0", LookupError::NotFound);
        for (wanted, runs, expected) in [
            ("nginx", "docker.io/library/nginx:1".to_owned(), "yes"),
            ("nginx", "bitnami/nginx:1".to_owned(), "no"),
            // The tag may point to a new digest by now, but the older build still matches.
            ("nginx:1.29", format!("nginx:1.29@{}", digest(2)), "yes"),
            ("nginx:1.29", "nginx:1.29".to_owned(), "yes"),
            ("nginx:1.29", format!("nginx:latest@{}", digest(1)), "yes"),
            ("nginx:1.29", format!("nginx:latest@{}", digest(11)), "yes"),
            ("nginx:1.29", format!("mirror.example/nginx:1@{}", digest(1)), "yes"),
            ("nginx:1.29", format!("nginx:latest@{}", digest(2)), "no"),
            ("nginx:1.29", "nginx".to_owned(), BY_TAG),
            ("nginx:latest", "nginx".to_owned(), "yes"),
            ("nginx:1.29", "redis:7".to_owned(), "no"),
            (
                "nginx:0",
                format!("nginx:latest@{}", digest(2)),
                "? the registry no longer has the tag 0, so its builds are unknown",
            ),
            ("nginx:0", format!("redis:7@{}", digest(2)), "no"),
            ("nginx:2", format!("redis:7@{}", digest(2)), "open"),
        ] {
            let subject = SearchSubject::image(wanted).unwrap();
            assert_eq!(word(match_image(&subject, &runs, &facts)), expected, "{wanted} in {runs}");
        }
    }

    fn described(facts: &mut Facts, text: &str, layers: &[u8], base: Option<(&str, u8)>) {
        let layers: Vec<_> = layers
            .iter()
            .map(
                |nth| serde_json::json!({"digest": digest(*nth), "media_type": "", "size": 1, "diff_id": digest(*nth)}),
            )
            .collect();
        let notes = base.map(|(name, nth)| {
        serde_json::json!({"org.opencontainers.image.base.name": name, "org.opencontainers.image.base.digest": digest(nth)})
    });
        let value: ImageInfo = serde_json::from_value(serde_json::json!({"digest": digest(0), "media_type": "",
        "manifest": digest(0), "platform": null, "layers": layers, "annotations": notes.unwrap_or_else(|| serde_json::json!({}))}))
    .unwrap();
        let fact = Fact::Known { value: Arc::new(value), at: NOW, via: FactSource::Registry };
        facts.take(FactUpdate::ImageInfo(text.to_owned(), fact));
    }

    #[test]
    fn by_base_image() {
        let mut facts = Facts::default();
        let image = |nth: u8| format!("api@{}", digest(nth));
        resolve(&mut facts, "debian:12", 7, &[]);
        resolve(&mut facts, "docker.io/library/debian:12", 7, &[]);
        resolve(&mut facts, "python:3", 8, &[]);
        described(&mut facts, &format!("debian@{}", digest(7)), &[70], None);
        described(&mut facts, &format!("debian@{}", digest(6)), &[60], None);
        described(&mut facts, &image(1), &[70, 71], Some(("docker.io/library/debian:12", 7)));
        described(&mut facts, &image(2), &[60, 71], Some(("debian:12", 6)));
        described(&mut facts, &image(3), &[70, 71], None);
        described(&mut facts, &image(4), &[40], Some(("python:3", 8)));
        described(&mut facts, &image(5), &[50], None);
        described(&mut facts, &image(6), &[50], Some(("scratch", 8)));
        let exact = format!("debian@{}", digest(6));
        for (base, runs, expected) in [
            ("debian:12", 1, "yes"),
            ("debian", 1, "yes"),
            ("debian:12", 2, "yes"),
            ("debian:12", 3, "yes"),
            ("debian:12", 4, "? the image is built on python:3, whose own base is unknown"),
            (
                "debian:12",
                5,
                "? the image does not record its base image, and lacks the layers of the base's current build",
            ),
            ("debian:12", 6, "no"),
            (&exact, 2, "yes"),
            (&exact, 1, "no"),
            (&exact, 5, "no"),
            ("debian:12", 9, "open"),
        ] {
            let subject = SearchSubject::base(base).unwrap();
            assert_eq!(word(match_image(&subject, &image(runs), &facts)), expected, "{base} under {runs}");
        }
    }

    #[test]
    fn by_package() {
        let mut facts = Facts::default();
        let package = |name: &str, version: &str| Package { name: name.to_owned(), version: version.to_owned() };
        let on = |platform: &str, packages| PlatformPackages { platform: format!("linux/{platform}"), packages };
        let usual = || on("amd64", Some(vec![package("openssl", "3.0.17"), package("@types/node", "22.1")]));
        for (nth, list) in [
            (1, vec![usual()]),
            (2, vec![on("amd64", None)]),
            (4, vec![usual(), on("arm64", Some(vec![package("openssl", "1:3.0.16-1~deb12u1")]))]),
            (5, vec![usual(), on("arm64", None)]),
            (6, Vec::new()),
        ] {
            let fact = Fact::Known { value: Arc::new(PackageList(list)), at: NOW, via: FactSource::Registry };
            facts.take(FactUpdate::Packages(format!("api@{}", digest(nth)), fact));
        }
        for (package, runs, expected) in [
            ("openssl", 1, "yes"),
            ("OpenSSL@3.0.17", 1, "yes"),
            ("openssl@3.0.16", 1, "no"),
            ("@types/node", 1, "yes"),
            ("@types/node@22.1", 1, "yes"),
            ("ssl", 1, "no"),
            ("openssl", 2, "? the image has no package list (SBOM)"),
            ("openssl", 3, "open"),
            ("openssl@3.0.16", 4, "yes"),
            ("openssl@3.0", 4, "yes"),
            ("openssl@v3.0.", 4, "yes"),
            ("openssl@1:3.0.16", 4, "yes"),
            ("openssl@1", 4, "no"),
            ("openssl@3.0.1", 4, "no"),
            ("zlib", 4, "no"),
            ("openssl", 5, "yes"),
            ("zlib", 5, "? the image has no package list (SBOM) for linux/arm64"),
            ("zlib", 6, "? the image has no package list (SBOM)"),
        ] {
            let image = format!("api:1@{}", digest(runs));
            assert_eq!(
                word(match_image(&SearchSubject::package(package), &image, &facts)),
                expected,
                "{package} in {runs}"
            );
        }
    }

    #[test]
    fn what_runs_comes_before_what_a_rollback_can_bring_back() {
        let (old, new) = (format!("r/a:1@{}", digest(1)), format!("r/a:1@{}", digest(2)));
        let mut facts = Facts::default();
        resolve(&mut facts, "r/a:1", 2, &[]);
        let mut updated = service("b", &new);
        updated.previous = Some(editable_fields(&old));
        let started = updated.updated;
        let state = crate::swarm::UpdateState::Completed;
        updated.update =
            Some(crate::swarm::UpdateStatus { state, message: String::new(), started, completed: started });
        let present = service("c", &old);
        let mut world = World::default();
        let running =
            vec![task("1", &updated, "n1", TaskState::Running, 60), task("2", &present, "n2", TaskState::Running, 60)];
        for seen in [
            Observation::Nodes(vec![node("n1"), node("n2")]),
            Observation::Services(vec![updated, present]),
            Observation::Running { of: None, tasks: running },
        ] {
            world.apply(seen, NOW);
        }
        let found = search(&SearchSubject::image("r/a").unwrap(), &world, &facts, NOW);
        let rows: Vec<_> = found
            .found
            .iter()
            .map(|one| (one.service.as_str(), one.state, one.image == old, one.newer.clone()))
            .collect();
        assert_eq!(
            rows,
            [
                ("b", ImageUseState::Running, false, NewerBuild::None),
                ("c", ImageUseState::Running, true, NewerBuild::Exists),
                ("b", ImageUseState::Earlier, true, NewerBuild::Exists),
            ]
        );
        assert!(
            found.wants.contains(&FactQuery::Journal)
                && !found.wants.iter().any(|want| matches!(want, FactQuery::Tags(_)))
        );
        let now = &found.found[0];
        assert_eq!(
            (now.since, now.or_earlier, now.nodes.clone()),
            (Some(Time(NOW.0 - 3_600_000)), false, vec!["n1".to_owned()])
        );
        let similar = search(&SearchSubject::image("a").unwrap(), &world, &facts, NOW).similar;
        assert_eq!(similar, BTreeSet::from(["r/a".to_owned()]));
        let unknown: BTreeSet<_> = search(&SearchSubject::Digest(digest(9)), &world, &facts, NOW).wants;
        assert!(unknown.contains(&FactQuery::Image(format!("r/a@{}", digest(1)))), "{unknown:?}");
    }

    #[test]
    fn a_part_of_a_digest_is_no_repository() {
        for (text, is_name) in [
            ("a:1@b882dbd4", false),
            ("b882dbd4", false),
            ("sha256:b882dbd47312", false),
            ("@b882dbd4", false),
            ("deadbeef", true),
            ("redis", true),
            ("cafe1", true),
            ("r/b882dbd4", true),
        ] {
            let subject = SearchSubject::image(text).unwrap();
            assert_eq!(
                !matches!(subject, SearchSubject::DigestStart(start) if start.starts_with("b882dbd4")),
                is_name,
                "{text}"
            );
        }
    }
}
