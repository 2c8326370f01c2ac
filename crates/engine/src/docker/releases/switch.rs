//! The *key service*: a service without tasks, whose label holds the encryption key for all releases.
//!
//! Releases are enabled exactly when this service exists, so the setting applies to every manager and every CI
//! pipeline.

use std::collections::BTreeMap;

use bytes::Bytes;
use http::Method;
use pinnace_core::plan::ObjectStep;
use pinnace_core::swarm::{GroupKey, Service};
use serde_json::json;

use super::{PREFIX, ReleaseKey};
use crate::docker::{Docker, DockerError, ServiceRevision, UpdateCredentials};

pub const KEY_SERVICE: &str = "pinnace-releases";
const KEY: &str = "pinnace.releases.key";
const KEEP: &str = "pinnace.releases.keep";
/// The prefix of the label that holds a group's highest dropped release number. The group's hash follows.
const DROPPED: &str = "pinnace.releases.dropped.";
const KEPT_BY_DEFAULT: usize = 10;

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

    /// Returns the highest release number that an operator has dropped from the group, or 0 if there is none.
    pub fn dropped(&self, group: &GroupKey) -> u64 {
        self.labels().get(&format!("{DROPPED}{}", group.hash())).and_then(|text| text.parse().ok()).unwrap_or(0)
    }
}

/// True if this is the placeholder service whose labels hold the encryption key for releases, even if the key is
/// damaged.
pub(in crate::docker) fn is_key_service(service: &Service) -> bool {
    service.name == KEY_SERVICE && (service.label(KEY).is_some() || service.label(KEEP).is_some())
}

pub(in crate::docker) fn holds_key(service: &Service) -> bool {
    is_key_service(service) && service.label(KEY).and_then(ReleaseKey::parse).is_some()
}

impl Docker {
    async fn key_service(&self) -> Result<Option<ServiceRevision>, DockerError> {
        Ok(self.service_named(KEY_SERVICE).await?.filter(|found| is_key_service(&found.service)))
    }

    pub(super) async fn release_switch(&self) -> Result<Option<KeyService>, DockerError> {
        Ok(self.key_service().await?.and_then(KeyService::of))
    }

    /// Sets a label on the key service. Fails if the service has changed since `switch` was read.
    pub(super) async fn set_key_label(
        &self,
        switch: &KeyService,
        label: &str,
        value: String,
    ) -> Result<(), DockerError> {
        let mut spec = switch.revision.spec.clone();
        spec["Labels"][label] = value.into();
        let what = format!("updating service {KEY_SERVICE}");
        self.post_body(&what, &switch.revision, spec.to_string(), &UpdateCredentials::Stored, "").await.map(drop)
    }

    /// Enables releases (encrypted snapshots of a group's specs) by creating the service that holds their encryption
    /// key, unless it exists. Returns how many releases each group keeps, or `None` if a service without a valid key
    /// already has that name.
    ///
    /// Service names are unique, so if two operators do this at once, one creates the key and both use it.
    pub async fn enable_releases(&self, keep: Option<usize>) -> Result<Option<usize>, DockerError> {
        let what = "enabling releases";
        if self.key_service().await?.is_none() {
            let key = ReleaseKey::generate()
                .ok_or_else(|| DockerError::bad(what, "this machine cannot generate random numbers"))?;
            let spec = json!({
                "Name": KEY_SERVICE,
                "Labels": { KEY: key.label(), KEEP: keep.unwrap_or(KEPT_BY_DEFAULT).to_string() },
                "Mode": { "Replicated": { "Replicas": 0 } },
                "TaskTemplate": {
                    // Use an image id, because no tool looks up an id in a registry.
                    "ContainerSpec": { "Image": format!("sha256:{:064}", 0) },
                    "Placement": { "Constraints": ["node.role==manager", "node.role!=manager"] },
                },
            });
            match self.write(what, Method::POST, "/services/create", Bytes::from(spec.to_string()), &[]).await {
                Err(fault) if !fault.is_name_conflict() => return Err(fault),
                _ => {}
            }
        }
        let Some(switch) = self.release_switch().await? else { return Ok(None) };
        if let Some(keep) = keep.filter(|keep| *keep != switch.keep) {
            self.set_key_label(&switch, KEEP, keep.to_string()).await?;
        }
        Ok(Some(keep.unwrap_or(switch.keep)))
    }

    /// Ensures that the group's future releases get numbers above `number`. Someone may have noted that number, so it
    /// must never refer to a different snapshot.
    pub async fn retire_release_number(&self, group: &GroupKey, number: u64) -> Result<(), DockerError> {
        if let Some(switch) = self.release_switch().await?
            && switch.dropped(group) < number
        {
            self.set_key_label(&switch, &format!("{DROPPED}{}", group.hash()), number.to_string()).await?;
        }
        Ok(())
    }

    /// Removes the key and all releases, and returns the number of releases. The key is removed first, so that nobody
    /// can store a new release meanwhile.
    pub async fn disable_releases(&self) -> Result<usize, DockerError> {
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
        self.configs_named(&[PREFIX], |config| super::number_of(&config.name).map(|_| config.id)).await
    }
}
