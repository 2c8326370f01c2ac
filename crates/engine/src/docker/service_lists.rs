//! Lists services. The list is polled often, so an entry is decoded again only if its JSON has changed.

use std::collections::{BTreeSet, HashMap};
use std::convert::identity;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use pinnace_core::swarm::databases::control_plane::is_control_plane;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{DATABASE, GroupKey, GroupKind, STACK, Service};
use serde_json::value::RawValue;

use super::client::{filters, strs};
use super::read::{count_unreadable, entries, listing, readable};
use super::releases::{is_key_service, take_key_service};
use super::service_update::ServiceRevision;
use super::{ApiListing, Docker, DockerError, hash_of, json_decoder};
use crate::lock;

const SERVICES: &str = "reading the services";
/// The number of services at which decoding on two threads becomes faster.
const LONG: usize = 100;

/// Maps a hash of each service's last JSON to the service's id, so that unchanged services are not decoded again.
#[derive(Clone, Debug, Default)]
pub(crate) struct KnownServices(Arc<Mutex<HashMap<u64, ServiceId>>>);

/// A list of services that has details only for the services that changed since the previous list.
pub(crate) struct ServiceList {
    /// The ids of all services that could be decoded, whether they changed or not.
    pub(crate) ids: BTreeSet<ServiceId>,
    /// The services that are new or have changed since the previous list.
    pub(crate) changed: ApiListing<Service>,
}

impl KnownServices {
    /// Forgets all services, so that the next list reports every service as changed.
    pub(crate) fn clear(&self) {
        lock(&self.0).clear();
    }

    /// Forgets every service that is not in `ids`, so that a missing service is decoded again when it reappears.
    pub(crate) fn keep_only(&self, ids: &BTreeSet<ServiceId>) {
        lock(&self.0).retain(|_, id| ids.contains(id));
    }

    pub(crate) fn forget(&self, ids: &[ServiceId]) {
        lock(&self.0).retain(|_, id| !ids.contains(id));
    }
}

impl Docker {
    /// Lists the services with `ids`, or all services if `ids` is `None`, including their task counts. Ids that no
    /// longer exist are skipped.
    pub async fn services(&self, ids: Option<&[ServiceId]>) -> Result<Vec<Service>, DockerError> {
        Ok(self.list_services(ids).await?.items)
    }

    /// Lists services like [`Docker::services`], and also counts the entries that cannot be decoded.
    pub(crate) async fn list_services(&self, ids: Option<&[ServiceId]>) -> Result<ApiListing<Service>, DockerError> {
        self.decode_services(&self.get_services(ids).await?, ids.is_none())
    }

    fn decode_services(&self, body: &[u8], is_whole: bool) -> Result<ApiListing<Service>, DockerError> {
        let (entries, offset) = (self.service_entries(body, is_whole)?, self.clock_offset());
        let mut list = readable(SERVICES, in_halves(&entries, |raw| json_decoder::service(raw, offset)), identity);
        list.items.retain(|service| !is_own(service));
        Ok(list)
    }

    /// Splits a list into its entries, without the key service. Also notes whether releases are enabled.
    fn service_entries<'a>(&self, body: &'a [u8], is_whole: bool) -> Result<Vec<&'a RawValue>, DockerError> {
        let mut entries = entries(SERVICES, body)?;
        let has_key = take_key_service(&mut entries);
        if has_key || is_whole {
            self.note_release_key(has_key);
        }
        Ok(entries)
    }

    /// Lists the services that match the Docker filters in `wanted`, with their full specs. pinnace's own services are
    /// left out.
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

    /// Lists the service with this name, and the services of the stack and the database with this name.
    pub(crate) async fn services_named(&self, name: &str) -> Result<Vec<Service>, DockerError> {
        let list = async |filter: &str, value: String| {
            let body = self.get_counted(&[(filter, &[&value])]).await?;
            self.decode_services(&body, false).map(|list| list.items)
        };
        let (stack, database, mut named) = tokio::try_join!(
            list("label", format!("{STACK}={name}")),
            list("label", format!("{DATABASE}={name}")),
            list("name", name.to_owned())
        )?;
        named.retain(|service| service.name == name);
        Ok([stack, database, named].concat())
    }

    pub(crate) async fn services_of(&self, group: &GroupKey) -> Result<Vec<Service>, DockerError> {
        Ok(self.specs_of(group).await?.into_iter().map(|now| now.service).collect())
    }

    /// Returns the image repository that pgEdge's control plane is configured to use, or `None` if its service sets no
    /// mirror.
    pub(crate) async fn pgedge_mirror(&self) -> Result<Option<String>, DockerError> {
        const VARIABLE: &str = "PGEDGE_DOCKER_SWARM__IMAGE_REPOSITORY_HOST=";
        // No label marks the control plane, so finding it takes the full list. Skip that in a swarm without a database.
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

    /// Returns the raw JSON list of the services with `ids`, or of all services, including their task counts.
    async fn get_services(&self, ids: Option<&[ServiceId]>) -> Result<Bytes, DockerError> {
        match ids {
            None => self.get_bytes(SERVICES, "/services?status=true").await,
            Some(ids) => self.get_counted(&[("id", &strs(ids))]).await,
        }
    }

    async fn get_counted(&self, wanted: &[(&str, &[&str])]) -> Result<Bytes, DockerError> {
        self.get_bytes(SERVICES, &format!("/services?status=true&{}", filters(wanted))).await
    }

    /// Lists services like [`Docker::list_services`], but decodes only the entries that differ from `known`. Updates
    /// `known` for the next call.
    pub(crate) async fn list_changed_services(
        &self,
        ids: Option<&[ServiceId]>,
        known: &KnownServices,
    ) -> Result<ServiceList, DockerError> {
        let body = self.get_services(ids).await?;
        let entries = self.service_entries(&body, ids.is_none())?;
        // The offset is part of the hash, because a decoded service has its times converted to this machine's clock.
        let offset = self.clock_offset();
        let mut known = lock(&known.0);
        let (mut ids, mut fresh) = (BTreeSet::new(), HashMap::new());
        let mut entries: Vec<_> = entries.into_iter().map(|raw| (hash_of((raw.get(), offset)), raw)).collect();
        entries.retain(|(hash, _)| known.get(hash).is_none_or(|id| !ids.insert(id.clone())));
        let read = in_halves(&entries, |(_, raw)| json_decoder::service(raw, offset));
        for ((hash, _), service) in entries.iter().zip(&read) {
            fresh
                .extend(service.as_ref().filter(|service| !is_own(service)).map(|service| (*hash, service.id.clone())));
        }
        #[expect(clippy::filter_map_identity, reason = "unlike `flatten`, this reuses the memory of the large list")]
        let mut changed = count_unreadable(SERVICES, entries.len(), read.into_iter().filter_map(identity).collect());
        changed.items.retain(|service| !is_own(service));
        ids.extend(changed.items.iter().map(|service| service.id.clone()));
        if !fresh.is_empty() {
            let changed: BTreeSet<&ServiceId> = fresh.values().collect();
            known.retain(|_, id| !changed.contains(id));
            known.extend(fresh);
        }
        Ok(ServiceList { ids, changed })
    }
}

/// True if the service is one of pinnace's helper jobs or holds the release key. These services are hidden from all
/// lists.
fn is_own(service: &Service) -> bool {
    super::jobs::is_job(service) || is_key_service(service)
}

/// True if `name` belongs to one of pinnace's own hidden services. Use this instead of [`is_own`] for events, which
/// carry only a service's name.
pub(super) fn is_own_name(name: &str) -> bool {
    super::jobs::is_job_name(name) || name == super::KEY_SERVICE
}

/// Converts the entries, and keeps their order. A long list is split between two threads, because the console's first
/// screen waits for the result.
fn in_halves<E: Sync, T: Send>(entries: &[E], convert: impl Fn(&E) -> T + Sync) -> Vec<T> {
    let all = |entries: &[E]| entries.iter().map(&convert).collect::<Vec<T>>();
    if entries.len() < LONG {
        return all(entries);
    }
    let (first, second) = entries.split_at(entries.len() / 2);
    std::thread::scope(|scope| {
        let helper = std::thread::Builder::new().spawn_scoped(scope, || all(second));
        let mut converted = Vec::with_capacity(entries.len());
        converted.extend(first.iter().map(&convert));
        // An overloaded machine may fail to start the thread. Convert the second half here in that case.
        converted.extend(helper.ok().and_then(|helper| helper.join().ok()).unwrap_or_else(|| all(second)));
        converted
    })
}
