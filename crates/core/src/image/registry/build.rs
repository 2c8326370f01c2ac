//! What an image records about its origin: when the image was built, and from which commit.
//!
//! A [`Build`] is used to order tags that are not versions, such as commit tags.

use super::ImageInfo;
use crate::reference::commit::{DIGITS, agree, commit_in, is_id};
use crate::reference::{Digest, Platform};
use crate::time::Time;

pub(super) const CREATED: &str = "org.opencontainers.image.created";
const REVISION: &str = "org.opencontainers.image.revision";
const SOURCE: &str = "org.opencontainers.image.source";
/// The start of 2013, the year Docker was released. Any earlier build time is the fixed timestamp of a reproducible
/// build.
pub const FIRST_TIME: Time = Time(1_356_998_400_000);

#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Build {
    /// The image's digest, or the image ID if the image is in no registry.
    pub digest: Digest,
    pub time: Option<Time>,
    /// The commit in the image's labels. The labels may have been inherited from the base image.
    commit: Option<String>,
    source: Option<String>,
    pub platforms: Option<Vec<Platform>>,
    /// The manifest digest of each platform. A platform's digest stays the same if only an attestation or another
    /// platform is rebuilt.
    manifests: Vec<(Platform, Digest)>,
    /// True if the image records its base image.
    pub(crate) names_base: bool,
}

/// An image in the image store of the connected Docker Engine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LocalImage {
    pub origin: LocalOrigin,
    pub build: Build,
    /// The digests of the image's layers and configuration. These stay the same if a rebuild changes only the image ID.
    pub contents: Vec<Digest>,
    /// The image's settings for running containers. `None` if the Docker Engine does not report them.
    pub config: Option<Box<super::ImageConfig>>,
}

/// The image that a task's container runs. All fields are empty if the container is not on the connected Docker Engine.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RunningBuild {
    pub id: Option<Digest>,
    /// All names of the image in the form `repository@digest`.
    pub names: Vec<String>,
    /// The digests of the image's layers and configuration, as in [`LocalImage::contents`].
    pub contents: Vec<Digest>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LocalOrigin {
    Built,
    /// Before Docker 29.2, the containerd image store does not always report whether an image was built or pulled.
    Unknown,
    Registry,
}

impl Build {
    /// Creates a build from an image's creation time and labels.
    ///
    /// The build time is the later of `created` and the time in the labels. A label may be inherited from the base
    /// image, and `created` may come from a cached layer.
    pub fn new<'a>(digest: Digest, created: Option<Time>, label: impl Fn(&str) -> Option<&'a str>) -> Self {
        Self {
            digest,
            time: created.max(label(CREATED).and_then(Time::parse)).filter(|time| *time >= FIRST_TIME),
            commit: label(REVISION).filter(|commit| is_id(commit)).map(str::to_owned),
            source: label(SOURCE).map(str::to_owned),
            platforms: None,
            manifests: Vec::new(),
            names_base: false,
        }
    }

    pub fn stated_by(about: &ImageInfo) -> Self {
        let mut manifests: Vec<(Platform, Digest)> =
            about.entries.iter().filter_map(|entry| Some((entry.platform.clone()?, entry.digest.clone()))).collect();
        if about.entries.is_empty() {
            manifests.extend(about.platform.clone().map(|platform| (platform, about.manifest.clone())));
        }
        let platforms: Vec<Platform> = manifests.iter().map(|(platform, _)| platform.clone()).collect();
        Self {
            platforms: (!platforms.is_empty()).then_some(platforms),
            manifests,
            names_base: super::named_base(about).is_some(),
            ..Self::new(about.digest.clone(), about.config.created, |key| about.note(key))
        }
    }

    /// True if both builds have the same manifests for `platform`, so a node of that platform would run the same image.
    pub(crate) fn is_same_for(&self, other: &Self, platform: &Platform) -> bool {
        let is_for_it = |(own, _): &&(Platform, Digest)| own == platform;
        self.manifests.iter().any(|own| is_for_it(&own))
            && self.manifests.iter().filter(is_for_it).eq(other.manifests.iter().filter(is_for_it))
    }

    /// Returns the short commit id to show next to `tag`. `None` if the commit is unknown, or the tag already contains
    /// a commit.
    pub fn commit_beside(&self, tag: &str) -> Option<&str> {
        self.commit.as_deref().filter(|_| commit_in(tag).is_none()).map(|commit| &commit[..DIGITS])
    }

    /// True if the commit in the image's labels matches the commit id `digits`, which may be abbreviated.
    pub(crate) fn is_of_commit(&self, digits: &str) -> bool {
        self.commit.as_deref().is_some_and(|commit| agree(digits, commit))
    }

    pub(crate) fn names_origin(&self) -> bool {
        self.origin("").is_some_and(|(source, _)| comparison_page(source).is_some())
    }

    /// Returns the build's source repository and commit. `None` if the labels contradict the commit in `tag`, because
    /// such labels come from a base image.
    fn origin(&self, tag: &str) -> Option<(&str, &str)> {
        let commit = self.commit.as_deref().filter(|commit| commit_in(tag).is_none_or(|own| agree(own, commit)))?;
        Some((self.source.as_deref()?, commit))
    }

    /// Returns the URL of the GitHub or GitLab page that lists the commits between two builds. Each build is passed
    /// with its tag.
    pub(crate) fn comparison(older: (&Self, &str), newer: (&Self, &str)) -> Option<String> {
        let ((source, from), (other, to)) = (older.0.origin(older.1)?, newer.0.origin(newer.1)?);
        let page =
            comparison_page(source).filter(|page| Some(page) == comparison_page(other).as_ref() && !agree(from, to))?;
        // Twelve digits are unique in the largest repositories.
        Some(format!("{page}/{from:.12}...{to:.12}"))
    }
}

pub(super) fn forget_shared_commits(mut builds: Vec<&mut Build>) {
    builds.retain(|build| build.commit.is_some());
    builds.sort_by(|build, other| build.commit.cmp(&other.commit));
    for alike in builds.chunk_by_mut(|build, next| build.commit == next.commit) {
        if alike.iter().any(|build| build.digest != alike[0].digest) {
            for build in alike {
                build.commit = None;
            }
        }
    }
}

/// Converts a git remote URL to the base URL of the repository's comparison page, dropping any credentials. `None`
/// unless the host is GitHub or GitLab.
fn comparison_page(source: &str) -> Option<String> {
    let (scheme, rest) = source.trim().split_once("://").unwrap_or(("ssh", source.trim()));
    let rest = rest.split(['?', '#']).next()?;
    let rest = rest.rsplit_once('@').map_or(rest, |(_, rest)| rest);
    let (host, path) = rest.split_once(if source.contains("://") { '/' } else { ':' })?;
    let host = if scheme.starts_with("http") { host } else { host.split(':').next()? };
    let path = path.trim_end_matches('/').trim_end_matches(".git");
    if !format!("{host}/{path}").bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.:/".contains(&byte)) {
        return None;
    }
    let is_on = |forge: &str| host.split(['.', ':']).any(|label| label == forge);
    if is_on("github") {
        let (owner, rest) = path.split_once('/')?;
        return Some(format!("https://{host}/{owner}/{}/compare", rest.split('/').next()?));
    }
    is_on("gitlab").then(|| format!("https://{host}/{}/-/compare", path.split("/-/").next().unwrap_or(path)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn build(created: &str, labels: &[(&str, &'static str)]) -> Build {
        let digest = Digest::parse(&format!("sha256:{}", "a".repeat(64))).unwrap();
        Build::new(digest, Time::parse(created), |key| {
            labels.iter().find(|(own, _)| *own == key).map(|(_, value)| *value)
        })
    }

    #[test]
    fn the_time_is_neither_inherited_nor_fixed() {
        let (early, late, fixed) = ("2026-01-01T00:00:00Z", "2026-06-01T00:00:00Z", "1980-01-01T00:00:01Z");
        for (created, label, time) in
            [(late, early, late), (early, late, late), (fixed, late, late), (late, "soon", late), (fixed, "", "")]
        {
            assert_eq!(build(created, &[(CREATED, label)]).time, Time::parse(time), "{created} {label}");
        }
    }

    #[test]
    fn two_commits_of_one_source_have_a_page_that_compares_them() {
        for (source, page) in [
            ("https://github.com/acme/shop", Some("https://github.com/acme/shop/compare")),
            ("https://github.com/acme/shop.git#main:api", Some("https://github.com/acme/shop/compare")),
            ("https://github.com/acme/shop/tree/main/api", Some("https://github.com/acme/shop/compare")),
            ("git@github.com:acme/shop.git", Some("https://github.com/acme/shop/compare")),
            (
                "https://ci:token@gitlab.acme.example:8443/a/b/shop.git",
                Some("https://gitlab.acme.example:8443/a/b/shop/-/compare"),
            ),
            ("ssh://git@gitlab.com:2222/acme/shop.git", Some("https://gitlab.com/acme/shop/-/compare")),
            ("https://git.acme.example/acme/shop", None),
            ("https://github.com/acme/shop; rm -rf", None),
        ] {
            let [old, new] =
                ["b200851439af03cc", "f3eb639"].map(|commit| build("", &[(SOURCE, source), (REVISION, commit)]));
            let expected = page.map(|page| format!("{page}/b200851439af...f3eb639"));
            assert_eq!(Build::comparison((&old, "latest"), (&new, "sha-f3eb639")), expected, "{source}");
            assert_eq!(Build::comparison((&old, "latest"), (&old, "latest")), None, "the labels are shared");
            assert_eq!(Build::comparison((&old, "1bc5d0e"), (&new, "f3eb639")), None, "the labels contradict the tag");
        }
    }
}
