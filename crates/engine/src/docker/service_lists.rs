//! Lists of services. They are read again and again, but an entry whose text is the same as before is not decoded again.

use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use pinnace_core::swarm::databases::control_plane::is_control_plane;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{DATABASE, GroupKey, GroupKind, STACK, Service};

use super::client::{filters, strs};
use super::read::{entries, listing, readable};
use super::releases::{holds_key, is_key_service};
use super::service_update::ServiceRevision;
use super::{ApiListing, Docker, DockerError, hash_of, json_decoder};
use crate::lock;

/// What is read here, for the messages of errors.
const SERVICES: &str = "reading the services";
/// The number of services from which a second thread is worth its start.
const LONG: usize = 100;

/// The ids of services by a hash of what was read of them last.
#[derive(Clone, Debug, Default)]
pub(crate) struct KnownServices(Arc<Mutex<HashMap<u64, ServiceId>>>);

/// A list of services, compared with what was known of them.
pub(crate) struct ServiceList {
    /// The ids of all that can be understood.
    pub(crate) ids: BTreeSet<ServiceId>,
    /// Those that are new or have changed.
    pub(crate) changed: ApiListing<Service>,
}

impl KnownServices {
    /// Makes the next list return all services again.
    pub(crate) fn clear(&self) {
        lock(&self.0).clear();
    }

    /// Forgets all other services: one that is missing in a list must be read when it is back.
    pub(crate) fn keep_only(&self, ids: &BTreeSet<ServiceId>) {
        lock(&self.0).retain(|_, id| ids.contains(id));
    }

    /// Forgets services that were removed.
    pub(crate) fn forget(&self, ids: &[ServiceId]) {
        lock(&self.0).retain(|_, id| !ids.contains(id));
    }
}

impl Docker {
    /// Lists all services with their task counts, or those with these ids; ids that no longer exist are left out.
    pub async fn services(&self, ids: Option<&[ServiceId]>) -> Result<Vec<Service>, DockerError> {
        Ok(self.list_services(ids).await?.items)
    }

    /// Lists services like [`Docker::services`], and counts those that cannot be understood.
    pub(crate) async fn list_services(&self, ids: Option<&[ServiceId]>) -> Result<ApiListing<Service>, DockerError> {
        let (body, offset) = (self.get_services(ids).await?, self.clock_offset());
        let mut list = listing(SERVICES, &body, |raw| json_decoder::service(raw, offset))?;
        self.hide_own(&mut list.items, ids.is_none());
        Ok(list)
    }

    fn hide_own(&self, services: &mut Vec<Service>, is_whole: bool) {
        let has_key = services.iter().any(holds_key);
        if has_key || is_whole {
            self.note_release_key(has_key);
        }
        services.retain(|service| !is_own(service));
    }

    /// Reads the services that pass some filters, with their specs.
    pub(super) async fn specs(&self, wanted: &[(&str, &[&str])]) -> Result<Vec<ServiceRevision>, DockerError> {
        Ok(self.spec_listing(wanted).await?.items.into_iter().filter(|now| !is_own(&now.service)).collect())
    }

    pub(super) async fn spec_listing(
        &self,
        wanted: &[(&str, &[&str])],
    ) -> Result<ApiListing<ServiceRevision>, DockerError> {
        let (body, api) = self.get_with_api(SERVICES, &format!("/services?{}", filters(wanted))).await?;
        listing(SERVICES, &body, |raw| ServiceRevision::read(raw.get().as_bytes(), api.clone(), self.clock_offset()))
    }

    pub(crate) async fn services_of(&self, group: &GroupKey) -> Result<Vec<Service>, DockerError> {
        Ok(self.specs_of(group).await?.into_iter().map(|now| now.service).collect())
    }

    /// Returns the repository from which pgEdge's control plane takes its images, if its service names a mirror.
    pub(crate) async fn pgedge_mirror(&self) -> Result<Option<String>, DockerError> {
        const VARIABLE: &str = "PGEDGE_DOCKER_SWARM__IMAGE_REPOSITORY_HOST=";
        // No label marks the control plane, so the whole list is read only in a swarm that has a database.
        if self.specs(&[("label", &[DATABASE])]).await?.is_empty() {
            return Ok(None);
        }
        let all = self.specs(&[]).await?;
        let servers = all.iter().filter(|now| is_control_plane(&now.service));
        let mut variables =
            servers.filter_map(|now| now.spec["TaskTemplate"]["ContainerSpec"]["Env"].as_array()).flatten();
        Ok(variables.find_map(|entry| entry.as_str()?.strip_prefix(VARIABLE)).map(str::to_owned))
    }

    pub(super) async fn specs_of(&self, group: &GroupKey) -> Result<Vec<ServiceRevision>, DockerError> {
        let (filter, value) = match group.kind {
            GroupKind::Stack => ("label", format!("{STACK}={}", group.name)),
            GroupKind::Database => ("label", format!("{DATABASE}={}", group.name)),
            GroupKind::Service | GroupKind::Nodes => ("name", group.name.clone()),
        };
        let mut found = self.specs(&[(filter, &[&value])]).await?;
        found.retain(|now| GroupKey::of(&now.service) == *group);
        Ok(found)
    }

    /// Reads the text of such a list.
    async fn get_services(&self, ids: Option<&[ServiceId]>) -> Result<Bytes, DockerError> {
        let path = match ids {
            None => "/services?status=true".to_owned(),
            Some(ids) => format!("/services?status=true&{}", filters(&[("id", &strs(ids))])),
        };
        self.get_bytes(SERVICES, &path).await
    }

    /// Lists all services or those with these ids like [`Docker::list_services`], and leaves out those that are known.
    pub(crate) async fn list_changed_services(
        &self,
        ids: Option<&[ServiceId]>,
        known: &KnownServices,
    ) -> Result<ServiceList, DockerError> {
        let body = self.get_services(ids).await?;
        let is_whole = ids.is_none();
        // The times of a service are on this machine's clock.
        let offset = self.clock_offset();
        let mut known = lock(&known.0);
        let (mut ids, mut fresh) = (BTreeSet::new(), HashMap::new());
        let mut entries: Vec<_> =
            entries(SERVICES, &body)?.into_iter().map(|raw| (hash_of((raw.get(), offset)), raw)).collect();
        entries.retain(|(hash, _)| known.get(hash).is_none_or(|id| !ids.insert(id.clone())));
        let read = in_halves(&entries, |(_, raw)| json_decoder::service(raw, offset));
        for ((hash, _), service) in entries.iter().zip(&read) {
            fresh
                .extend(service.as_ref().filter(|service| !is_own(service)).map(|service| (*hash, service.id.clone())));
        }
        let mut changed = readable(SERVICES, read, |service| service);
        self.hide_own(&mut changed.items, is_whole);
        ids.extend(changed.items.iter().map(|service| service.id.clone()));
        if !fresh.is_empty() {
            let changed: BTreeSet<&ServiceId> = fresh.values().collect();
            known.retain(|_, id| !changed.contains(id));
            known.extend(fresh);
        }
        Ok(ServiceList { ids, changed })
    }
}

/// Returns whether a service is a job of pinnace or holds the key of the releases. No list shows those.
fn is_own(service: &Service) -> bool {
    super::jobs::is_job(service) || is_key_service(service)
}

/// Returns whether a name is that of a service which [`is_own`] hides. Events carry only the name of a service.
pub(super) fn is_own_name(name: &str) -> bool {
    super::jobs::is_job_name(name) || name == super::KEY_SERVICE
}

/// Converts entries in their order; a long list on two threads, because the first screen waits for it.
fn in_halves<E: Sync, T: Send>(entries: &[E], convert: impl Fn(&E) -> T + Sync) -> Vec<T> {
    let all = |entries: &[E]| entries.iter().map(&convert).collect::<Vec<T>>();
    if entries.len() < LONG {
        return all(entries);
    }
    let (first, second) = entries.split_at(entries.len() / 2);
    std::thread::scope(|scope| {
        let helper = std::thread::Builder::new().spawn_scoped(scope, || all(second));
        let mut converted = all(first);
        // A machine in trouble may have no thread to give.
        converted.extend(helper.ok().and_then(|helper| helper.join().ok()).unwrap_or_else(|| all(second)));
        converted
    })
}
