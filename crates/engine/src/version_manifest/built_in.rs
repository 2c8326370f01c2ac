//! The compiled-in version manifest, which lists the images that pgEdge had built and tested as of [`AT`].
//!
//! The data comes from the version manifest of pgEdge's control plane (`github.com/pgEdge/control-plane`,
//! `server/internal/orchestrator/swarm/version-manifest.json`).

use std::collections::BTreeMap;

use pinnace_core::image::registry::{POSTGRES, Stability, VersionEntry, VersionManifest, VersionManifestOrigin};
use pinnace_core::time::Time;

/// The date of the compiled-in list: 2026-11-23, 00:00 UTC.
pub(super) const AT: Time = Time(1_795_392_000_000);

/// The stable standard images, as (PostgreSQL version, Spock version, build number). The last entry is the default.
const BUILDS: [(&str, &str, u8); 21] = [
    ("16.10", "5.0.4", 3),
    ("16.11", "5.0.4", 4),
    ("16.12", "5.0.5", 1),
    ("16.13", "5.0.6", 2),
    ("16.14", "5.0.10", 1),
    ("16.15", "5.0.13", 1),
    ("16.16", "5.0.14", 1),
    ("17.6", "5.0.4", 3),
    ("17.7", "5.0.4", 4),
    ("17.8", "5.0.5", 1),
    ("17.9", "5.0.6", 2),
    ("17.10", "5.0.10", 1),
    ("17.11", "5.0.13", 1),
    ("17.12", "5.0.14", 1),
    ("18.0", "5.0.4", 3),
    ("18.1", "5.0.4", 4),
    ("18.2", "5.0.5", 1),
    ("18.3", "5.0.6", 2),
    ("18.4", "5.0.10", 1),
    ("18.6", "5.0.13", 1),
    ("18.7", "5.0.14", 1),
];

/// The preview images, as (PostgreSQL version, Spock version, build number).
const PREVIEWS: [(&str, &str, u8); 3] =
    [("16.16", "6.0.0-beta2", 1), ("17.12", "6.0.0-beta2", 1), ("18.7", "6.0.0-beta2", 1)];

/// The components besides PostgreSQL, as (name, repository, versions, default version).
const OTHERS: [(&str, &str, [&str; 2], &str); 3] = [
    ("postgrest", "postgrest", ["14.5", "14.10"], "14.5"),
    ("mcp", "postgres-mcp", ["1.0.0", "1.1.0"], "1.1.0"),
    ("rag", "rag-server", ["1.0.0", "2.0.0"], "2.0.0"),
];

/// Returns the compiled-in manifest, with `host` as the prefix of each image. For example, `host` is `ghcr.io/pgedge`.
pub(super) fn list(host: &str) -> VersionManifest {
    let host = host.trim_end_matches('/');
    let at_host = |image: String| if host.is_empty() { image } else { format!("{host}/{image}") };
    let mut components: BTreeMap<String, Vec<VersionEntry>> = BTreeMap::new();

    for (builds, stability) in [(&BUILDS[..], Stability::Stable), (&PREVIEWS, Stability::Dev)] {
        for entry @ (postgres, spock, build) in builds {
            components.entry(POSTGRES.to_owned()).or_default().push(VersionEntry {
                version: (*postgres).to_owned(),
                spock: spock.split('.').next().map(str::to_owned),
                image: at_host(format!("pgedge-postgres:{postgres}-spock{spock}-standard-{build}")),
                stability,
                default: BUILDS.last() == Some(entry),
            });
        }
    }
    for (name, repository, versions, default) in OTHERS {
        for version in versions {
            components.entry(name.to_owned()).or_default().push(VersionEntry {
                version: version.to_owned(),
                spock: None,
                image: at_host(format!("{repository}:{version}")),
                stability: Stability::Stable,
                default: version == default,
            });
        }
    }
    VersionManifest { components, origin: VersionManifestOrigin::BuiltIn, at: Some(AT), problem: None }
}
