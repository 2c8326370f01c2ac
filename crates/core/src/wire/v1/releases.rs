//! The output of `pinnace releases --json`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::history::releases::ReleaseRow;
use crate::journal::{GroupReleases, ReleasedService, SkippedRelease, SpecStanding};
use crate::swarm::GroupKey;
use crate::time::Time;
use crate::timeline::Workload;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReleasesOutput {
    /// Whether the swarm has the key for releases.
    pub enabled: bool,
    /// The stored releases, sorted by group and then newest first.
    pub releases: Vec<ReleaseEntry>,
    /// The releases that cannot be used.
    pub skipped: Vec<SkippedEntry>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReleaseEntry {
    pub group: GroupKey,
    pub number: u64,
    pub at: Option<Time>,
    pub by: String,
    pub runs_now: bool,
    /// Descriptions of how this release differs from the previous release.
    pub changes: Vec<String>,
    pub services: Vec<ReleaseEntryService>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReleaseEntryService {
    pub name: String,
    pub image: String,
    pub workload: Workload,
    pub standing: SpecStanding,
    #[serde(default)]
    pub crashed_later: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SkippedEntry {
    pub group: GroupKey,
    #[serde(flatten)]
    pub release: SkippedRelease,
}

impl ReleasesOutput {
    pub fn add(&mut self, group: &GroupKey, releases: &GroupReleases) {
        let service = |service: &ReleasedService| ReleaseEntryService {
            name: service.spec.name.clone(),
            image: service.spec.editable_fields.image.clone(),
            workload: service.workload,
            standing: service.standing,
            crashed_later: service.crashed_later,
        };
        self.releases.extend(ReleaseRow::list(releases).iter().map(|row| ReleaseEntry {
            group: group.clone(),
            number: row.release.number,
            at: row.release.stored,
            by: row.release.by.clone(),
            runs_now: row.runs_now,
            changes: row.changes(),
            services: row.release.services.iter().map(service).collect(),
        }));
        self.skipped.extend(
            releases.skipped.iter().map(|release| SkippedEntry { group: group.clone(), release: release.clone() }),
        );
    }
}

/// Identifies a release that the command has just stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct KeptReleaseEntry {
    pub group: String,
    pub number: u64,
    /// The services that were not seen working, and that the release therefore cannot restore.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cannot_restore: Vec<String>,
}

impl KeptReleaseEntry {
    pub fn new(group: &GroupKey, kept: &crate::journal::KeptRelease) -> Self {
        Self { group: group.to_string(), number: kept.number, cannot_restore: kept.cannot_restore.clone() }
    }
}

/// The output of `pinnace releases enable --json`.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ReleasesEnabled {
    pub enabled: bool,
    /// How many releases are kept for each group.
    pub keep: usize,
    pub releases: Vec<KeptReleaseEntry>,
    /// The groups for which no release was stored, because they are not known to work yet.
    pub not_stored: Vec<String>,
}

/// The output of `pinnace releases drop --json` and `pinnace releases disable --json`.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ReleasesRemoved {
    /// Whether releases are still enabled. Present only in the output of `pinnace releases disable`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub enabled: Option<bool>,
    pub removed: usize,
}
