//! Stores and reads releases.
//!
//! A *release* holds the specs of a group of services, such as a stack, from a time when the group worked. Each release
//! is encrypted, and stored as a swarm config. `pinnace_core::history::releases` decides what is stored and kept. A
//! rollback treats releases as additional revisions, and a restore is a proposal like any deploy, so releases need no
//! planner or executor of their own.
//!
//! A config cannot be edited. Facts that change later, such as a mark that a release has crashed, are therefore kept in
//! a label on the service that holds the key.
//!
//! Start at [`Docker::releases`] for reading, and at [`Docker::keep_release`] for writing. The engine includes the data
//! when it lists configs, so requests ask for only one group's releases where possible.
//!
//! - `switch` manages the key service, whose existence enables releases.
//! - `seal` compresses and encrypts a release.
//! - `content` defines what a release holds, and `networks` what it records about networks.
//! - `store` writes new releases, and removes surplus ones. `expiry` removes those that are too old.
//! - `guard` makes Docker refuse to remove the releases and the newest changes.
//! - `ledger` tracks each group's last release number and crash marks.

mod content;
mod expiry;
mod guard;
mod ledger;
pub(super) mod networks;
mod seal;
mod store;
mod switch;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

pub use content::ReleaseContent;
use pinnace_core::journal::{CrashMark, GroupReleases, Release, ReleaseFault, SkippedRelease};
use pinnace_core::swarm::{GroupKey, Service};
use pinnace_core::text::sanitize::clean;
pub use seal::{ReleaseKey, ReleasePlace};
use serde_json::Value;
pub use store::NotKept;
use switch::{DISABLED, KeyService};
pub use switch::{KEY_SERVICE, NotEnabled};
pub(super) use switch::{is_key_service, take_key_service};

use super::{ConfigObject, Docker, DockerError, ServiceRevision};

const PREFIX: &str = "pinnace.release.";
/// The label that holds a release's group. The config's name contains only a hash of the group.
const GROUP: &str = "pinnace.release.group";

/// How many times to try a write that can conflict with another operator's write.
const ATTEMPTS: usize = 3;

fn prefix_of(group: &GroupKey) -> String {
    format!("{PREFIX}{}.", group.hash())
}

/// Extracts the group's hash from the name of a release's config. The hash is empty for the config that disables
/// releases. Returns `None` for other configs.
pub(crate) fn released_group(config: &str) -> Option<&str> {
    if config == DISABLED {
        return Some("");
    }
    Some(config.strip_prefix(PREFIX)?.split_once('.')?.0)
}

fn group_of(config: &ConfigObject) -> Option<GroupKey> {
    GroupKey::parse(config.labels.get(GROUP)?).filter(|group| config.name.starts_with(&prefix_of(group)))
}

fn number_of(config: &str) -> Option<u64> {
    let (_, digits) = config.strip_prefix(PREFIX)?.split_once('.')?;
    digits.parse().ok().filter(|number: &u64| number.to_string() == digits)
}

pub(super) struct StoredRelease {
    /// The config that stores the release. Its `data` is emptied after decryption.
    config: ConfigObject,
    pub content: Result<ReleaseContent, ReleaseFault>,
    marks: BTreeSet<CrashMark>,
}

/// The decrypted releases of one group, keyed by release number. They contain full specs, including secret values.
#[derive(Default)]
pub(super) struct StoredReleases(pub BTreeMap<u64, StoredRelease>);

impl StoredReleases {
    /// Iterates over the readable releases, starting with the one that the group most recently ran.
    pub fn contents(&self) -> impl Iterator<Item = &ReleaseContent> {
        let mut all: Vec<&StoredRelease> = self.0.values().collect();
        all.sort_by_key(|release| Reverse(release.config.index));
        all.into_iter().filter_map(|release| release.content.as_ref().ok())
    }

    fn outline(&self, present: &[ServiceRevision]) -> GroupReleases {
        let mut releases = GroupReleases::default();
        releases.present.extend(present.iter().map(|now| content::outline(&now.spec)));
        let founded = present.iter().filter_map(|now| now.service.created).min();
        let mut before = None;
        for (&number, StoredRelease { config, content, .. }) in &self.0 {
            match content {
                Err(fault) => releases.skipped.push(SkippedRelease { number, fault: *fault }),
                Ok(content) => releases.kept.push(Release {
                    number,
                    stored: config.created,
                    reached: config.updated,
                    by: clean(&content.by),
                    predates_group: config.updated.zip(founded).is_some_and(|(reached, founded)| reached < founded),
                    services: content.outline(before.replace(content)),
                }),
            }
        }
        releases.mark(&self.0.values().flat_map(|release| &release.marks).cloned().collect());
        // Returning to a release rewrites its config. Version indexes come from one Raft log, so they order the
        // releases by when they last ran.
        releases.kept.sort_by_key(|release| Reverse(self.0[&release.number].config.index));
        releases
    }
}

/// What is needed to decrypt releases: the swarm's id, and the key service if it exists.
struct ReleaseAccess {
    swarm: String,
    switch: Option<KeyService>,
}

impl ReleaseAccess {
    fn open(&self, group: &GroupKey, mut config: ConfigObject) -> Option<(u64, StoredRelease)> {
        let number = number_of(&config.name)?;
        let sealed = std::mem::take(&mut config.data);
        let place = ReleasePlace { swarm: &self.swarm, group, number };
        let switch = self.switch.as_ref().ok_or(ReleaseFault::KeyLost);
        let content = switch.and_then(|switch| ReleaseContent::open(&switch.key, place, &sealed));
        let mut marks = self.switch.as_ref().map_or_default(|switch| switch.ledger(group).crashed);
        marks.retain(|mark| mark.release == number);
        Some((number, StoredRelease { config, content, marks }))
    }
}

impl Docker {
    async fn release_access(&self) -> Result<ReleaseAccess, DockerError> {
        let (info, switch) = tokio::try_join!(self.info(), self.release_switch())?;
        let swarm = info.engine.swarm;
        if swarm.is_empty() {
            return Err(DockerError::bad("reading the releases", "Docker did not report the swarm's id"));
        }
        Ok(ReleaseAccess { swarm, switch })
    }

    async fn read_releases(&self, access: &ReleaseAccess, group: &GroupKey) -> Result<StoredReleases, DockerError> {
        let found = self.configs_named(&[&prefix_of(group)], |config| access.open(group, config)).await?;
        Ok(StoredReleases(found.into_iter().collect()))
    }

    pub(super) async fn stored_releases(&self, group: &GroupKey) -> Result<StoredReleases, DockerError> {
        self.read_releases(&self.release_access().await?, group).await
    }

    /// Reads the releases of every group, including groups whose services have all been removed.
    pub(super) async fn all_stored_releases(&self) -> Result<BTreeMap<GroupKey, StoredReleases>, DockerError> {
        let access = self.release_access().await?;
        let open = |config: ConfigObject| {
            let group = group_of(&config)?;
            access.open(&group, config).map(|release| (group, release))
        };
        let mut all: BTreeMap<GroupKey, StoredReleases> = BTreeMap::new();
        for (group, (number, release)) in self.configs_named(&[PREFIX], open).await? {
            all.entry(group).or_default().0.insert(number, release);
        }
        Ok(all)
    }

    /// Decrypts every config that is named like a release. A config without a valid group label is reported as damaged
    /// instead of being skipped.
    pub(super) async fn all_release_contents(&self) -> Result<Vec<Result<ReleaseContent, ReleaseFault>>, DockerError> {
        let access = self.release_access().await?;
        let open = |config: ConfigObject| {
            number_of(&config.name)?;
            let release = group_of(&config).and_then(|group| access.open(&group, config));
            Some(release.map_or(Err(ReleaseFault::Damaged), |(_, release)| release.content))
        };
        self.configs_named(&[PREFIX], open).await
    }

    pub async fn releases(&self, group: &GroupKey) -> Result<GroupReleases, DockerError> {
        Ok(self.stored_releases(group).await?.outline(&self.specs_of(group).await?))
    }

    pub async fn all_releases(&self) -> Result<BTreeMap<GroupKey, GroupReleases>, DockerError> {
        let mut present: BTreeMap<GroupKey, Vec<ServiceRevision>> = BTreeMap::new();
        for now in self.specs(&[]).await? {
            present.entry(GroupKey::of(&now.service)).or_default().push(now);
        }
        let mut all = BTreeMap::new();
        for (group, stored) in self.all_stored_releases().await? {
            let releases = stored.outline(&present.remove(&group).unwrap_or_default());
            all.insert(group, releases);
        }
        Ok(all)
    }

    /// Returns the service's spec from each release that has one. Makes no request if releases are disabled.
    pub(super) async fn released_specs(&self, service: &Service) -> Result<Vec<Value>, DockerError> {
        if !self.keeps_releases() {
            return Ok(Vec::new());
        }
        let stored = self.stored_releases(&GroupKey::of(service)).await?;
        Ok(stored.contents().filter_map(|content| content.spec(&service.name).cloned()).collect())
    }

    pub async fn drop_release(&self, group: &GroupKey, number: u64) -> Result<(), DockerError> {
        self.remove_config(&format!("{}{number}", prefix_of(group))).await
    }
}
