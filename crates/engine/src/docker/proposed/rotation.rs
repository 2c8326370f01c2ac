//! Rotates configs and secrets, those of a stack file or a single one.
//!
//! Docker cannot change the content of a config or secret, so new content is deployed as a new *version* with a name
//! such as `app_key.v2`. The writes captured from the Docker CLI are redirected to that name before they are compared
//! with the swarm.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use pinnace_core::plan::{ObjectStep, Proposal, Resource, Rotation};
use pinnace_core::swarm::{GroupKey, STACK};
use pinnace_core::text::problem::Problem;
use serde_json::Value;

use super::objects::if_found;
use super::stack_client::PLACEHOLDER_ID_PREFIX;
use super::{Rotate, StackCommand, StackWrites};
use crate::docker::client::{encoded, filters};
use crate::docker::json_decoder::text;
use crate::docker::spec_parts::{CONFIGS, SECRETS, set};
use crate::docker::stored_form::{CREDENTIALS, ids, objects};
use crate::docker::{Docker, DockerError, ServiceRevision, UnreadSpecs};

const VERSION_OF: &str = Rotation::VERSION_OF;
const LONGEST_NAME: usize = 64;

struct ObjectVersion {
    /// The `N` in the name's suffix `.vN`, or 1 for the original name from the stack file.
    number: u64,
    name: String,
    is_used: bool,
    data: Value,
}

/// Returns a name such as `app_key.v2`. The suffix is a counter, because a hash of the content would let anyone test
/// guesses of a secret.
fn version_name(base: &str, number: u64) -> String {
    let suffix = format!(".v{number}");
    base.chars().take(LONGEST_NAME - suffix.len()).chain(suffix.chars()).collect()
}

fn renamed(spec: &Value, base: &str, name: &str) -> Value {
    let mut spec = spec.clone();
    if name != base {
        set(&mut spec, "/Name", Some(name.into()));
        set(&mut spec, &format!("/Labels/{VERSION_OF}"), Some(base.into()));
    }
    spec
}

/// Makes a service spec use the secret or config `name` instead of `base`, at the same path in the container.
fn redirect(spec: &mut Value, kind: Resource, base: &str, name: &str) {
    let (path, id_member, name_member) = if kind == Resource::Config {
        (CONFIGS, "ConfigID", "ConfigName")
    } else {
        (SECRETS, "SecretID", "SecretName")
    };
    let id = Value::from(format!("{PLACEHOLDER_ID_PREFIX}{name}"));
    let mut replaced = Vec::new();
    for entry in objects(spec, path).into_iter().filter(|entry| entry[name_member] == base) {
        entry[name_member] = name.into();
        replaced.push(std::mem::replace(&mut entry[id_member], id.clone()));
    }
    for credentials in objects(spec, CREDENTIALS).into_iter().filter(|entry| replaced.contains(&entry["Config"])) {
        credentials["Config"] = id.clone();
    }
}

/// The content for a new version of a config or secret. It may be secret, so it must not be logged or stored.
pub struct NewContent {
    pub resource: Resource,
    /// The name or the id of any existing version.
    pub name: String,
    pub data: Vec<u8>,
}

impl Docker {
    /// Proposes to move all services that use a version of a config or secret to one with new content. There is a
    /// proposal for each group, and the first one creates that version.
    ///
    /// Only a write tells whether a secret already has this content. Without `may_write`, it counts as different.
    pub async fn propose_rotation(
        &self,
        new: &NewContent,
        may_write: bool,
    ) -> Result<Vec<(GroupKey, Proposal)>, DockerError> {
        let (kind, word) = (new.resource, new.resource.word());
        let (reader, what, path) =
            (self.remembering(), format!("reading a {word}"), format!("/{word}s/{}", encoded(&new.name)));
        let (read, users, later) =
            tokio::join!(reader.get::<Value>(&what, &path), self.specs(&[]), self.later_versions(kind));
        let named = if_found(read)?.filter(|found| found["ID"] == new.name).map(|found| text(&found, "/Spec/Name"));
        let base = Rotation::base_of(named.as_ref().unwrap_or(&new.name));
        let old_names = |now: &ServiceRevision| {
            let own = now.service.names.references.iter().filter(|own| own.kind.word() == kind.word());
            own.map(|own| own.name.clone()).filter(|name| Rotation::base_of(name) == base).collect::<BTreeSet<_>>()
        };
        let mut users = users?;
        users.retain(|now| !old_names(now).is_empty());
        users.sort_by_cached_key(|now| (GroupKey::of(&now.service), now.service.name.clone()));
        let Some(model) = users.first().and_then(|now| old_names(now).pop_first()) else { return Ok(Vec::new()) };

        let used = users.iter().flat_map(|now| ids(&now.spec)).collect();
        let versions = reader.versions(kind, base, &later?, &used).await?;
        let mut spec = reader.resource(kind, &model).await?.map_or_default(|found| found["Spec"].clone());
        set(&mut spec, "/Data", Some(STANDARD.encode(&new.data).into()));
        set(&mut spec, "/Name", Some(base.into()));
        let existing = match kind {
            Resource::Secret if !may_write => None,
            _ => self.fitting(kind, base, &spec, &versions, Rotate::Yes).await?,
        };
        let name = match &existing {
            Some(name) => name.clone(),
            None => reader.free_name(kind, base, &versions, &BTreeMap::new()).await?,
        };

        let mut proposals = Vec::<(GroupKey, Proposal)>::new();
        for members in users.chunk_by(|one, other| GroupKey::of(&one.service) == GroupKey::of(&other.service)) {
            let mut proposal = Proposal { rotates: Some(name.clone()), ..Proposal::default() };
            for now in members {
                let mut spec = now.spec.clone();
                for old in old_names(now) {
                    redirect(&mut spec, kind, &old, &name);
                }
                reader.resolve_ids(&mut spec).await?;
                proposal.services.push(self.propose(Some(now), spec)?);
            }
            proposals.push((GroupKey::of(&members[0].service), proposal));
        }
        if let Some((_, first)) = proposals.first_mut().filter(|_| existing.is_none()) {
            let spec = renamed(&spec, base, &name);
            let refusal = super::refusals::of_resource(kind, &spec).map(|refusal| Problem::new(refusal.why, ""));
            first.refusals.extend(refusal.map(|refusal| (name.clone(), refusal)));
            first.resources.push((name.clone(), ObjectStep::Create { resource: kind }));
            self.held().resources.insert((kind, name), spec);
        }
        Ok(proposals)
    }

    /// Chooses the version of each config and secret in the stack file, and changes `writes` to use the chosen names.
    pub(super) async fn choose_versions(
        &self,
        reader: &Self,
        command: &StackCommand,
        services: &[ServiceRevision],
        writes: &mut StackWrites,
    ) -> Result<Rotation, DockerError> {
        let mut rotation = Rotation::default();
        let used: BTreeSet<String> = services.iter().flat_map(|now| ids(&now.spec)).collect();
        for kind in [Resource::Secret, Resource::Config] {
            let declared: Vec<_> = writes.resources.clone().into_iter().filter(|((own, _), _)| *own == kind).collect();
            let later = match reader.later_versions(kind).await {
                // A proxy may block the secrets or configs API. Ignore that if the stack file uses none.
                Err(_) if declared.is_empty() => continue,
                listed => listed?,
            };
            let own = later.iter().filter(|found| found["Spec"]["Labels"][STACK] == *command.stack);
            let mut old: BTreeSet<String> =
                own.filter_map(|found| found["Spec"]["Name"].as_str().map(str::to_owned)).collect();
            for ((_, base), spec) in declared {
                let versions = reader.versions(kind, &base, &later, &used).await?;
                let Some(current) = versions.first() else { continue };
                if kind == Resource::Secret && command.rotate != Rotate::No {
                    rotation.compared.push(current.name.clone());
                }
                let name = match self.fitting(kind, &base, &spec, &versions, command.rotate).await? {
                    Some(name) => name,
                    None => self.free_name(kind, &base, &versions, &writes.resources).await?,
                };
                if name != base {
                    // pinnace did not name the original config, so it never removes that one.
                    old.extend((kind == Resource::Secret).then(|| base.clone()));
                    writes.services.values_mut().for_each(|(service, _)| redirect(service, kind, &base, &name));
                    writes.resources.insert((kind, name.clone()), renamed(&spec, &base, &name));
                    writes.resources.remove(&(kind, base));
                }
                old.remove(&name);
            }
            rotation.superseded.extend(old.into_iter().map(|name| (kind, name)));
        }
        Ok(rotation)
    }

    /// Lists all configs or secrets that a rotation has created.
    pub(super) async fn later_versions(&self, kind: Resource) -> Result<Vec<Value>, DockerError> {
        let path = format!("/{}s?{}", kind.word(), filters(&[("label", &[VERSION_OF])]));
        Ok(self.get::<Option<_>>("reading the versions of configs and secrets", &path).await?.unwrap_or_default())
    }

    /// Lists the existing versions of the config or secret `base`. The current version comes first: the newest that the
    /// stack uses, or else the newest overall.
    async fn versions(
        &self,
        kind: Resource,
        base: &str,
        later: &[Value],
        used: &BTreeSet<String>,
    ) -> Result<Vec<ObjectVersion>, DockerError> {
        let first = self.resource(kind, base).await?;
        let read = |found: &Value| {
            let name = found["Spec"]["Name"].as_str()?;
            let number = if name == base { 1 } else { Rotation::split_name(name)?.1.into() };
            Some(ObjectVersion {
                number,
                name: name.to_owned(),
                is_used: used.contains(found["ID"].as_str()?),
                data: found["Spec"]["Data"].clone(),
            })
        };
        let later = later.iter().filter(|found| found["Spec"]["Labels"][VERSION_OF] == base);
        let mut versions: Vec<ObjectVersion> = later.chain(&first).filter_map(read).collect();
        versions.sort_by_key(|version| Reverse((version.is_used, version.number)));
        Ok(versions)
    }

    /// Chooses an existing version of the config or secret `base` for the deploy to use, and returns its name. Returns
    /// `None` if a new version must be created.
    async fn fitting(
        &self,
        kind: Resource,
        base: &str,
        spec: &Value,
        versions: &[ObjectVersion],
        rotate: Rotate,
    ) -> Result<Option<String>, DockerError> {
        let found = match (kind, rotate) {
            (_, Rotate::No) => versions.first(),
            // No existing version can have invalid content. Do not ask the engine, which would treat an empty secret as
            // unchanged.
            _ if super::refusals::of_resource(kind, spec).is_some() => None,
            (Resource::Secret, Rotate::DryRun) => versions.first(),
            (Resource::Secret, Rotate::Yes) => {
                // A failed or killed deploy may have left a version that is newer than the current one.
                let newest = versions.iter().max_by_key(|version| version.number);
                let mut asked: Vec<&ObjectVersion> = versions.first().into_iter().chain(newest).collect();
                asked.dedup_by_key(|version| version.number);
                for ObjectVersion { name, .. } in asked {
                    self.held().resources.insert((kind, name.clone()), renamed(spec, base, name));
                    if self.is_same_secret(name).await? {
                        return Ok(Some(name.clone()));
                    }
                }
                None
            }
            _ => versions.iter().find(|version| version.data == spec["Data"]),
        };
        Ok(found.map(|version| version.name.clone()))
    }

    async fn free_name(
        &self,
        kind: Resource,
        base: &str,
        versions: &[ObjectVersion],
        declared: &BTreeMap<(Resource, String), Value>,
    ) -> Result<String, DockerError> {
        let mut number = versions.iter().map(|version| version.number).max().unwrap_or(1);
        loop {
            number += 1;
            let name = version_name(base, number);
            if !declared.contains_key(&(kind, name.clone())) && self.resource(kind, &name).await?.is_none() {
                return Ok(name);
            }
        }
    }

    /// Finds and returns the superseded versions of configs and secrets that nothing uses: no current spec, no previous
    /// spec, and no stored release. The unused configs are removed, but the secrets are only reported.
    pub async fn clean_up_versions(
        &self,
        rotation: &Rotation,
    ) -> Result<Result<Vec<(Resource, String)>, UnreadSpecs>, DockerError> {
        let mut unused = Vec::new();
        if rotation.superseded.is_empty() {
            return Ok(Ok(unused));
        }
        let specs = match self.specs_in_use().await? {
            Ok(specs) => specs,
            Err(unread) => return Ok(Err(unread)),
        };
        let used: BTreeSet<String> = specs.iter().flat_map(ids).collect();
        for (kind, name) in &rotation.superseded {
            let Some(found) = self.resource(*kind, name).await? else { continue };
            let Some(id) = found["ID"].as_str().filter(|id| !used.contains(*id)) else { continue };
            if *kind == Resource::Config {
                self.remove_config(id).await?;
            }
            unused.push((*kind, name.clone()));
        }
        Ok(Ok(unused))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_a_version_fits_the_engines_limit() {
        assert_eq!(version_name("shop_nginx", 2), "shop_nginx.v2");
        assert_eq!(version_name(&"a".repeat(64), 10), "a".repeat(60) + ".v10");
    }
}
