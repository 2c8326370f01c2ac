//! The version manifest: pgEdge's list of the images that were built and tested for each version.
//!
//! The format is pgEdge's schema version 1, as the control plane reads it (`server/internal/orchestrator/swarm` in
//! `github.com/pgEdge/control-plane`).

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::reference::tag::{PgEdgeTag, Version};
use crate::reference::{ImageRef, split_host};
use crate::time::Time;

/// Where pgEdge publishes its current manifest.
const LIVE: &str = "https://downloads.pgedge.com/manifests/release/control-plane/version-manifest.json";

/// The name of the manifest's PostgreSQL component, whose images are keyed by both PostgreSQL and Spock version.
pub const POSTGRES: &str = "postgres";
/// The prefix for images that name no registry, unless the configuration sets another one.
pub const REPOSITORY_HOST: &str = "ghcr.io/pgedge";
/// The only `schema_version` of the version manifest that pinnace accepts.
const SCHEMA: i64 = 1;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Stability {
    /// An image for general use. This is the default if the manifest gives no stability.
    #[default]
    Stable,
    /// An image under development, or an image whose stability this version of pinnace does not recognize.
    Dev,
}

/// One image in the version manifest, with the versions that the image provides.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionEntry {
    /// The version of PostgreSQL, or of another component.
    pub version: String,
    /// The Spock version; `None` for components other than PostgreSQL.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spock: Option<String>,
    /// The image, including its registry.
    pub image: String,
    pub stability: Stability,
    /// True if the manifest marks this image as its component's default.
    pub default: bool,
}

impl VersionEntry {
    /// Returns the version label, `17.9_5` for PostgreSQL with Spock.
    pub fn label(&self) -> String {
        self.spock.as_ref().map_or_else(|| self.version.clone(), |spock| format!("{}_{spock}", self.version))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, derive_more::Display)]
#[serde(rename_all = "lowercase", tag = "from", content = "at")]
pub enum VersionManifestOrigin {
    #[display("file {_0}")]
    File(String),
    /// The URL from which this process fetched the manifest.
    Url(String),
    /// The URL from which an earlier process fetched the manifest. The manifest was read from the cache on disk.
    #[display("{_0}, cached on disk")]
    Cache(String),
    #[display("built in")]
    BuiltIn,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionManifest {
    /// Images by component, in the manifest's order within each component.
    pub components: BTreeMap<String, Vec<VersionEntry>>,
    pub origin: VersionManifestOrigin,
    /// The date of the manifest: the time of the download, of the file's last change, or of the built-in list.
    pub at: Option<Time>,
    /// Why the manifest could not be refreshed, if this is an older copy.
    #[serde(default)]
    pub problem: Option<String>,
}

/// Why a text is not a valid version manifest. The messages match those of pgEdge's control plane.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum VersionManifestError {
    /// The text is not JSON of the expected shape.
    #[error("invalid JSON: {0}")]
    Json(String),
    #[error("unsupported schema_version {0} (want {SCHEMA})")]
    Schema(i64),
    #[error("manifest missing images.postgres")]
    NoPostgres,
    #[error("invalid version entry {{postgres:{postgres} spock:{spock}}}: {why}")]
    VersionEntry {
        /// The entry's PostgreSQL version, or the component's version for any other component.
        postgres: String,
        spock: String,
        why: String,
    },
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct VersionManifestBody {
    schema_version: i64,
    images: BTreeMap<String, Vec<VersionEntryBody>>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct VersionEntryBody {
    postgres_version: String,
    spock_version: String,
    version: String,
    image: String,
    stability: String,
    default: bool,
}

impl VersionManifest {
    /// Returns a hint that the manifest is too old for the version `postgres`, with instructions for using the current
    /// manifest. `None` if the manifest's age is not the problem.
    pub(crate) fn hint_of_age(&self, postgres: &str) -> Option<String> {
        let wanted = Version::parse(postgres)?;
        let known: Vec<Version> = self.of(POSTGRES).iter().filter_map(|entry| Version::parse(&entry.version)).collect();
        let newest = known.iter().filter(|version| version.major() == wanted.major()).max().or(known.iter().max())?;
        let name = match &self.origin {
            VersionManifestOrigin::Url(url) | VersionManifestOrigin::Cache(url) if url == LIVE => return None,
            VersionManifestOrigin::BuiltIn => "the built-in manifest",
            _ => "the configured manifest",
        };
        (wanted > *newest).then(|| {
            format!(
                "{name} is too old, and ends at {newest}; to use pgEdge's current manifest, set `url = \"{LIVE}\"` \
                 under `[manifest]` in the configuration"
            )
        })
    }

    /// Parses a manifest. Images that name no registry get the prefix `host`, such as `ghcr.io/pgedge`.
    ///
    /// # Errors
    ///
    /// The first mistake, with the message that pgEdge's control plane would give.
    pub fn parse(
        text: &str,
        host: &str,
        origin: VersionManifestOrigin,
        at: Option<Time>,
    ) -> Result<Self, VersionManifestError> {
        let text: VersionManifestBody =
            serde_json::from_str(text).map_err(|error| VersionManifestError::Json(error.to_string()))?;
        if text.schema_version != SCHEMA {
            return Err(VersionManifestError::Schema(text.schema_version));
        }
        if text.images.get(POSTGRES).is_none_or(Vec::is_empty) {
            return Err(VersionManifestError::NoPostgres);
        }
        let mut components = BTreeMap::new();
        for (name, lines) in text.images {
            let entries = lines.into_iter().map(|line| line.entry(name == POSTGRES, host));
            let mut entries = entries.collect::<Result<Vec<VersionEntry>, _>>()?;
            // If a version is listed twice, the later entry wins.
            let mut known = BTreeSet::new();
            entries.reverse();
            entries.retain(|entry| known.insert((entry.version.clone(), entry.spock.clone())));
            entries.reverse();
            components.insert(name, entries);
        }
        Ok(Self { components, origin, at, problem: None })
    }

    /// Rewrites the images under `ghcr.io/pgedge` to come from `mirror`. Does nothing if `mirror` is not a valid
    /// repository prefix.
    pub fn move_to(&mut self, mirror: &str) {
        for entry in self.components.values_mut().flatten() {
            let name = entry.image.strip_prefix(REPOSITORY_HOST).and_then(|rest| rest.strip_prefix('/'));
            let moved = name.map(|name| with_host(name, mirror));
            if let Some(image) = moved.filter(|image| !mirror.is_empty() && ImageRef::parse(image).is_ok()) {
                entry.image = image;
            }
        }
    }

    /// True if the manifest lists images of the same repository and variant as `image`, but not `image` itself.
    pub(crate) fn omits(&self, image: &ImageRef) -> bool {
        let variant = |image: &ImageRef| Some(PgEdgeTag::parse(image.tag.as_deref()?)?.variant().to_owned());
        let mut listed = self.of(POSTGRES).iter().filter_map(|entry| ImageRef::parse(&entry.image).ok());
        listed.any(|listed| listed.same_repository(image) && variant(&listed) == variant(image))
            && self.of_image(image).is_none()
    }

    pub(super) fn of(&self, component: &str) -> &[VersionEntry] {
        self.components.get(component).map_or(&[], Vec::as_slice)
    }

    /// Returns the image for a PostgreSQL version and a Spock version.
    ///
    /// # Errors
    /// `unsupported postgres version …` or `unsupported spock version …`, in the control plane's words.
    pub fn postgres(&self, postgres: &str, spock: &str) -> Result<&VersionEntry, String> {
        let mut of_version = self.of(POSTGRES).iter().filter(|entry| entry.version == postgres).peekable();
        if of_version.peek().is_none() {
            return Err(format!("unsupported postgres version {postgres}"));
        }
        let found = of_version.find(|entry| entry.spock.as_deref() == Some(spock));
        found.ok_or_else(|| format!("unsupported spock version {spock}"))
    }

    /// Returns the image for a version of a component other than PostgreSQL. The version `latest` selects the
    /// component's default.
    ///
    /// # Errors
    ///
    /// `unsupported COMPONENT version …`, with the component's name.
    pub fn component(&self, component: &str, version: &str) -> Result<&VersionEntry, String> {
        let found = match version {
            "latest" => self.default_of(component),
            _ => self.of(component).iter().find(|entry| entry.version == version),
        };
        found.ok_or_else(|| format!("unsupported {component} version {version}"))
    }

    /// Returns the image that is marked as the component's default, or else the component's last image.
    pub fn default_of(&self, component: &str) -> Option<&VersionEntry> {
        let entries = self.of(component);
        entries.iter().rfind(|entry| entry.default).or(entries.last())
    }

    /// Finds `image` in the manifest by repository and tag, and returns the component's name and the entry.
    pub fn of_image(&self, image: &ImageRef) -> Option<(&str, &VersionEntry)> {
        let mut all =
            self.components.iter().flat_map(|(name, entries)| entries.iter().map(move |entry| (name.as_str(), entry)));
        all.find(|(_, entry)| same(&entry.image, image))
    }

    /// Returns the name of the component that has images in the same repository as `image`.
    pub fn component_of(&self, image: &ImageRef) -> Option<&str> {
        let in_it =
            |entry: &VersionEntry| ImageRef::parse(&entry.image).is_ok_and(|other| other.same_repository(image));
        self.components.iter().find(|(_, entries)| entries.iter().any(in_it)).map(|(name, _)| name.as_str())
    }

    /// Returns the stable images for newer PostgreSQL versions with the same major versions of PostgreSQL and Spock,
    /// newest first. If `spock_major` is `None`, any Spock version is included.
    pub fn newer(&self, postgres: &Version, spock_major: Option<u64>) -> Vec<&VersionEntry> {
        self.newer_of(POSTGRES, postgres, spock_major)
    }

    pub(super) fn newer_of(&self, component: &str, than: &Version, spock_major: Option<u64>) -> Vec<&VersionEntry> {
        let mut found: Vec<(Version, &VersionEntry)> = self
            .of(component)
            .iter()
            .filter(|entry| entry.stability == Stability::Stable)
            .filter(|entry| spock_major.is_none() || major(entry.spock.as_deref()) == spock_major)
            .filter_map(|entry| Some((Version::parse(&entry.version)?, entry)))
            .filter(|(version, _)| version.major() == than.major() && version > than)
            .collect();
        found.sort_by(|a, b| b.0.cmp(&a.0));
        found.into_iter().map(|(_, entry)| entry).collect()
    }
}

fn major(text: Option<&str>) -> Option<u64> {
    Version::parse(text?).map(|version| version.major())
}

/// True if both references have the same repository and tag. Digests are ignored.
fn same(text: &str, image: &ImageRef) -> bool {
    ImageRef::parse(text)
        .is_ok_and(|other| other.same_repository(image) && other.tag_or_latest() == image.tag_or_latest())
}

impl VersionEntryBody {
    fn entry(self, is_postgres: bool, host: &str) -> Result<VersionEntry, VersionManifestError> {
        let version = if is_postgres { self.postgres_version } else { self.version };
        let bad = |why: String| VersionManifestError::VersionEntry {
            postgres: version.clone(),
            spock: self.spock_version.clone(),
            why,
        };
        for text in [Some(&version), is_postgres.then_some(&self.spock_version)].into_iter().flatten() {
            Version::parse(text).ok_or_else(|| bad(format!("invalid version format: {text:?}")))?;
        }
        let image = with_host(&self.image, host);
        ImageRef::parse(&image).map_err(|error| bad(format!("image {:?}: {error}", self.image)))?;
        let stability =
            if matches!(self.stability.as_str(), "" | "stable") { Stability::Stable } else { Stability::Dev };
        let spock = is_postgres.then(|| self.spock_version.clone());
        Ok(VersionEntry { spock, image, stability, default: self.default, version: version.clone() })
    }
}

/// Prefixes `image` with `host`, unless the image already names a registry.
fn with_host(image: &str, host: &str) -> String {
    let names_one = split_host(image).0.is_some();
    if names_one || host.is_empty() { image.to_owned() } else { format!("{}/{image}", host.trim_end_matches('/')) }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = r#"{ "schema_version": 1, "later": true, "images": {
        "postgres": [
            {"postgres_version":"17.9","spock_version":"5","image":"pg:old","stability":"stable"},
            {"postgres_version":"17.10","spock_version":"5","image":"localhost/pg:17.10-spock5.0.9-standard-1"},
            {"postgres_version":"17.11","spock_version":"5","image":"reg:5000/pg:17.11-spock5.1-standard-1","stability":"dev"},
            {"postgres_version":"18.4","spock_version":"5","image":"pg:18.4-spock5.0.10-standard-1","default":true},
            {"postgres_version":"17.9","spock_version":"5","image":"pg:17.9-spock5.0.6-standard-2","stability":"stable"}],
        "mcp": [{"version":"1.0.0","image":"postgres-mcp:1.0.0"},{"version":"1.1.0","image":"postgres-mcp:1.1.0"}] } }"#;

    fn read(text: &str) -> Result<VersionManifest, String> {
        VersionManifest::parse(text, REPOSITORY_HOST, VersionManifestOrigin::BuiltIn, None)
            .map_err(|error| error.to_string())
    }

    #[test]
    fn keys_defaults_and_hosts() {
        let manifest = read(TEXT).unwrap();
        let image = |postgres: &str, spock: &str| manifest.postgres(postgres, spock).map(|entry| entry.image.as_str());
        assert_eq!(image("17.9", "5"), Ok("ghcr.io/pgedge/pg:17.9-spock5.0.6-standard-2"), "the later line wins");
        assert_eq!(image("17.10", "5"), Ok("localhost/pg:17.10-spock5.0.9-standard-1"));
        assert_eq!(image("17.11", "5"), Ok("reg:5000/pg:17.11-spock5.1-standard-1"));
        assert_eq!(image("9.6", "5"), Err("unsupported postgres version 9.6".into()));
        assert_eq!(image("17.9", "4"), Err("unsupported spock version 4".into()));
        assert_eq!(manifest.default_of("postgres").unwrap().label(), "18.4_5");
        assert_eq!(manifest.component("mcp", "latest").unwrap().version, "1.1.0", "none marked: the last");
        assert_eq!(manifest.component("mcp", "2").unwrap_err(), "unsupported mcp version 2");
        assert_eq!(manifest.postgres("17.11", "5").unwrap().stability, Stability::Dev);
        let newer: Vec<_> =
            manifest.newer(&Version::parse("17.9").unwrap(), Some(5)).into_iter().map(VersionEntry::label).collect();
        assert_eq!(newer, ["17.10_5"], "integers, the same major, stable");
        let reference = |text: &str| ImageRef::parse(text).unwrap();
        let hex = "a".repeat(64);
        let pinned = reference(&format!("ghcr.io/pgedge/pg:17.9-spock5.0.6-standard-2@sha256:{hex}"));
        assert_eq!(manifest.of_image(&pinned).unwrap().1.label(), "17.9_5");
        assert_eq!(manifest.component_of(&reference("ghcr.io/pgedge/postgres-mcp:9")), Some("mcp"));
        assert_eq!(manifest.component_of(&reference("docker.io/pgedge/postgres-mcp:9")), None);
    }

    #[test]
    fn errors_in_the_control_planes_words() {
        let postgres = |version: &str, spock: &str| {
            format!(
                r#"{{"schema_version":1,"images":{{"postgres":[{{"postgres_version":"{version}","spock_version":"{spock}","image":"pg:1"}}]}}}}"#
            )
        };
        for (text, wanted) in [
            ("{".to_owned(), "invalid JSON: "),
            (r#"{"schema_version":2}"#.to_owned(), "unsupported schema_version 2 (want 1)"),
            ("{}".to_owned(), "unsupported schema_version 0 (want 1)"),
            (r#"{"schema_version":1,"images":{"mcp":[]}}"#.to_owned(), "manifest missing images.postgres"),
            (postgres("17.x", "5"), "invalid version entry {postgres:17.x spock:5}: "),
            (postgres("17.9", ""), "invalid version entry {postgres:17.9 spock:}: "),
            (postgres("1.2.3.4", "5"), "invalid version entry {postgres:1.2.3.4 spock:5}: "),
        ] {
            let error = read(&text).unwrap_err();
            assert!(error.starts_with(wanted), "{error}");
        }
        assert!(read(&postgres("17", "5")).is_ok());
    }
}
