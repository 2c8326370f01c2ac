//! The *key service*: a service without tasks, whose label holds the encryption key for all releases.
//!
//! Releases are enabled exactly when this service exists, so the setting applies to every manager and every CI
//! pipeline. The first change of a swarm creates the service, unless a config records that an operator has disabled
//! releases.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use http::Method;
use pinnace_core::plan::ObjectStep;
use pinnace_core::swarm::{GroupKey, Service};
use serde::Deserialize;
use serde_json::json;
use serde_json::value::RawValue;

use super::{PREFIX, ReleaseKey, number_of};
use crate::docker::spec_parts::set;
use crate::docker::{Docker, DockerError, ServiceRevision, UpdateCredentials};

pub const KEY_SERVICE: &str = "pinnace-releases";
const KEY: &str = "pinnace.releases.key";
const KEEP: &str = "pinnace.releases.keep";
/// The prefix of the label that holds a group's highest dropped release number. The group's hash follows.
const DROPPED: &str = "pinnace.releases.dropped.";
/// The label with the time of the next check for expired releases. Releases expire only while this label exists.
pub(super) const NEXT_EXPIRY: &str = "pinnace.releases.next-expiry";
/// The minimum interval between two checks for expired releases.
pub(super) const EXPIRY_INTERVAL: Duration = Duration::from_secs(24 * 3600);
/// The name of the config that records that an operator has disabled releases.
pub(super) const DISABLED: &str = "pinnace.releases.disabled";
const KEPT_BY_DEFAULT: usize = 10;

#[derive(Debug, thiserror::Error)]
pub enum NotEnabled {
    #[error("a service named {KEY_SERVICE} already exists, but contains no release key")]
    NameTaken,
    /// A new key would get in the way of restoring the lost one.
    #[error("the stored releases need their lost key, so no new key was created")]
    KeyLost,
    #[error("{}", .0.why())]
    Fault(#[from] DockerError),
}

pub(super) fn dropped_label(group: &GroupKey) -> String {
    format!("{DROPPED}{}", group.hash())
}

pub(super) struct KeyService {
    pub key: ReleaseKey,
    /// How many releases to keep for each group.
    pub keep: usize,
    revision: ServiceRevision,
}

impl KeyService {
    fn of(revision: ServiceRevision) -> Option<Self> {
        let service = &revision.service;
        let key = ReleaseKey::parse(service.label(KEY)?)?;
        let keep = service.label(KEEP).and_then(|text| text.parse().ok()).filter(|keep| *keep > 0);
        Some(Self { key, keep: keep.unwrap_or(KEPT_BY_DEFAULT), revision })
    }

    pub fn labels(&self) -> &BTreeMap<String, String> {
        &self.revision.service.labels
    }

    pub fn guards(&self, config: &str) -> bool {
        self.revision.service.names.references.iter().any(|own| own.id == config)
    }

    /// Returns the highest release number that an operator has dropped from the group, or 0 if there is none.
    pub fn dropped(&self, group: &GroupKey) -> u64 {
        self.labels().get(&dropped_label(group)).and_then(|text| text.parse().ok()).unwrap_or(0)
    }
}

/// True if this is the placeholder service whose labels hold the encryption key for releases, even if the key is
/// damaged.
pub(in crate::docker) fn is_key_service(service: &Service) -> bool {
    marks_key_service(&service.name, &service.labels)
}

fn marks_key_service(name: &str, labels: &BTreeMap<String, String>) -> bool {
    name == KEY_SERVICE && (labels.contains_key(KEY) || labels.contains_key(KEEP))
}

/// Removes the key service from the entries of a list of services, and returns true if it holds a valid key.
///
/// Only its name and labels are decoded. Its spec mounts every release, and can take longer to decode than all other
/// services together.
pub(in crate::docker) fn take_key_service(entries: &mut Vec<&RawValue>) -> bool {
    #[derive(Deserialize)]
    #[serde(rename_all = "PascalCase")]
    struct Entry {
        spec: Spec,
    }
    #[derive(Deserialize)]
    #[serde(rename_all = "PascalCase")]
    struct Spec {
        name: String,
        labels: BTreeMap<String, String>,
    }

    let mut candidates = entries.iter().enumerate().filter(|(_, raw)| raw.get().contains(KEY_SERVICE));
    let found = candidates.find_map(|(at, raw)| {
        let Entry { spec } = serde_json::from_str(raw.get()).ok()?;
        marks_key_service(&spec.name, &spec.labels).then_some((at, spec.labels))
    });
    let Some((at, labels)) = found else { return false };
    entries.remove(at);
    labels.get(KEY).is_some_and(|key| ReleaseKey::parse(key).is_some())
}

impl Docker {
    pub(super) async fn key_service(&self) -> Result<Option<ServiceRevision>, DockerError> {
        Ok(self.service_named(KEY_SERVICE).await?.filter(|found| is_key_service(&found.service)))
    }

    pub(super) async fn release_switch(&self) -> Result<Option<KeyService>, DockerError> {
        Ok(self.key_service().await?.and_then(KeyService::of))
    }

    /// Sets a label on the key service. Fails if that label has changed since `switch` was read.
    pub(super) async fn set_key_label(
        &self,
        switch: &KeyService,
        label: &str,
        value: String,
    ) -> Result<(), DockerError> {
        self.set_key_labels(switch, vec![(label.to_owned(), Some(value))]).await
    }

    /// Edits several labels of the key service in one write. `None` removes a label.
    pub(super) async fn set_key_labels(
        &self,
        switch: &KeyService,
        labels: Vec<(String, Option<String>)>,
    ) -> Result<(), DockerError> {
        let edit = |now: &ServiceRevision| {
            let mut spec = now.spec.clone();
            for (label, value) in &labels {
                set(&mut spec, &format!("/Labels/{label}"), value.clone().map(Into::into));
            }
            Some(spec)
        };
        let is_untouched = |now: &ServiceRevision| {
            labels.iter().all(|(label, _)| now.service.labels.get(label) == switch.labels().get(label))
        };
        self.edit_key_service(switch.revision.clone(), edit, is_untouched).await
    }

    /// Posts the spec that `edit` returns, if any. All groups share the key service, so another one may write first. The
    /// edit is then made again on the new revision, provided that it `still_applies`.
    pub(super) async fn edit_key_service(
        &self,
        mut now: ServiceRevision,
        edit: impl Fn(&ServiceRevision) -> Option<serde_json::Value>,
        still_applies: impl Fn(&ServiceRevision) -> bool,
    ) -> Result<(), DockerError> {
        /// Each conflict means that another writer has finished, so this is about how many may write at once.
        const RIVALS: usize = 20;
        let (what, mut conflicts) = (format!("updating service {KEY_SERVICE}"), 0);
        while let Some(spec) = edit(&now) {
            match self.post_body(&what, &now, spec.to_string(), &UpdateCredentials::Stored, "").await {
                // The manager checks a spec before its version, so an old spec may also be refused for a config that is gone.
                Err(fault) if (fault.is_out_of_sequence() || fault.says("config not found")) && conflicts < RIVALS => {
                    let is_newer =
                        |own: &ServiceRevision| fault.is_out_of_sequence() || own.service.index != now.service.index;
                    now = self.key_service().await?.filter(is_newer).filter(&still_applies).ok_or(fault)?;
                    conflicts += 1;
                }
                posted => return posted.map(drop),
            }
        }
        Ok(())
    }

    /// True if the swarm has no releases, and nobody has disabled them. Call this only if the key is missing, because the
    /// engine would send all releases.
    pub(crate) async fn are_releases_unused(&self) -> Result<bool, DockerError> {
        let is_sign = |name: &str| name == DISABLED || number_of(name).is_some();
        Ok(self.configs_named(&[PREFIX, DISABLED], |config| is_sign(&config.name).then_some(())).await?.is_empty())
    }

    /// Turns releases on for the first change of a swarm, unless they have been used or disabled since it was planned.
    /// Nobody has asked for these releases, so they expire.
    pub(crate) async fn start_releases(&self) -> Result<(), NotEnabled> {
        if self.release_switch().await?.is_none() {
            if !self.are_releases_unused().await? {
                return Ok(());
            }
            self.create_key(&[(NEXT_EXPIRY, self.clock().now().after(EXPIRY_INTERVAL).to_string())]).await?;
        }
        self.note_release_key(true);
        Ok(())
    }

    /// Enables releases for good, so that they no longer expire. Returns how many releases each group keeps.
    pub async fn enable_releases(&self, keep: Option<usize>) -> Result<usize, NotEnabled> {
        let switch = match self.release_switch().await? {
            Some(switch) => switch,
            None if self.release_configs().await?.is_empty() => self.create_key(&[]).await?,
            None => return Err(NotEnabled::KeyLost),
        };
        let keep = keep.unwrap_or(switch.keep);
        if keep != switch.keep || switch.labels().contains_key(NEXT_EXPIRY) {
            let labels = vec![(KEEP.to_owned(), Some(keep.to_string())), (NEXT_EXPIRY.to_owned(), None)];
            self.set_key_labels(&switch, labels).await?;
        }
        for id in self.configs_named(&[DISABLED], |config| Some(config.id)).await? {
            self.remove_config(&id).await?;
        }
        Ok(keep)
    }

    /// Creates the key service, with further `labels`.
    ///
    /// Service names are unique, so if two operators do this at once, one creates the key and both use it.
    async fn create_key(&self, labels: &[(&str, String)]) -> Result<KeyService, NotEnabled> {
        let what = "enabling releases";
        let key = ReleaseKey::generate()
            .ok_or_else(|| DockerError::bad(what, "this machine cannot generate random numbers"))?;
        let mut all = BTreeMap::from([(KEY, key.label()), (KEEP, KEPT_BY_DEFAULT.to_string())]);
        all.extend(labels.iter().cloned());
        let spec = json!({
            "Name": KEY_SERVICE,
            "Labels": all,
            "Mode": { "Replicated": { "Replicas": 0 } },
            "TaskTemplate": {
                // Use an image id, because no tool looks up an id in a registry.
                "ContainerSpec": { "Image": format!("sha256:{:064}", 0) },
                "Placement": { "Constraints": ["node.role==manager", "node.role!=manager"] },
            },
        });
        match self.write(what, Method::POST, "/services/create", Bytes::from(spec.to_string()), &[]).await {
            Err(fault) if !fault.is_name_conflict() => Err(fault.into()),
            _ => self.release_switch().await?.ok_or(NotEnabled::NameTaken),
        }
    }

    /// Ensures that the group's future releases get numbers above `number`. Someone may have noted that number, so it
    /// must never refer to a different snapshot.
    pub async fn retire_release_number(&self, group: &GroupKey, number: u64) -> Result<(), DockerError> {
        if let Some(switch) = self.release_switch().await?
            && switch.dropped(group) < number
        {
            self.set_key_label(&switch, &dropped_label(group), number.to_string()).await?;
        }
        Ok(())
    }

    /// Removes the key and all releases, and returns the number of releases. The decision is recorded first, and the key
    /// is removed next, so that nobody can turn releases on or store one meanwhile.
    pub async fn disable_releases(&self) -> Result<usize, DockerError> {
        let by = self.process().operator();
        match self.create_config(DISABLED, &BTreeMap::new(), format!("disabled by {by}\n").as_bytes()).await {
            Err(fault) if !fault.is_name_conflict() => return Err(fault),
            _ => {}
        }
        if let Some(found) = self.key_service().await? {
            self.write_object(
                KEY_SERVICE,
                &ObjectStep::RemoveService { service: found.service.id, makes_way_for: None },
                None,
            )
            .await?;
        }
        let mut refusal = None;
        let configs = self.release_configs().await?;
        // Continue after an error. The engine refuses to remove a config that a service mounts.
        for id in &configs {
            refusal = refusal.or(self.remove_config(id).await.err());
        }
        refusal.map_or(Ok(configs.len()), Err)
    }

    /// Returns the config ids of all releases. This can be slow, because the engine also sends their data.
    pub async fn release_configs(&self) -> Result<Vec<String>, DockerError> {
        self.configs_named(&[PREFIX], |config| number_of(&config.name).map(|_| config.id)).await
    }
}
