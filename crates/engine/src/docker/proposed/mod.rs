//! Works out what a stack file, a release or a hotfix would change in a group of services. The result is a
//! [`Proposal`].
//!
//! Specs can contain passwords, so the planner gets only names and hashes. The values stay in the client's memory,
//! where each step finds them by hash when it runs. A changed service becomes an ordinary image step with a `Rewrite`,
//! so checks, gates and evidence need no second form.
//!
//! Start at [`Docker::propose_stack`]. It takes the writes that the user's own `docker stack deploy` would make, and
//! compares them with the swarm.
//!
//! - `stack_input` reads the stack files and environment files.
//! - `stack_client` runs the Docker CLI, and captures its writes.
//! - `rotation` gives changed configs and secrets new names.
//! - `corrections` adjusts Docker's specs so that only the right tasks restart.
//! - `refusals` predicts what the engine would reject, and `ignored` and `network_options` find what it would ignore.
//! - `rewrite` describes and applies the change from one spec to another.
//! - `objects` creates and removes services, and creates networks, secrets and configs.
//! - `stack_reads` answers the reads of the Docker CLI, and sends them ahead where it can.
//! - `hotfix` proposes edits of one service, and `removal` the removal of a stack or a service.
//! - `release` proposes a stored release, and `renewal` replaces its references to removed resources.
//!
//! In the parent module, `spec_changes` lists the changes in a proposal's preview, and its function `values` selects
//! the settings that are shown with their values. `shown_settings` has a separate list, for past edits and for the
//! preview of a rollback to an earlier revision.

mod corrections;
mod hotfix;
mod ignored;
mod network_options;
mod objects;
mod refusals;
mod release;
mod removal;
mod renewal;
mod rewrite;
mod rotation;
mod stack_client;
mod stack_input;
mod stack_reads;

use std::collections::BTreeMap;

use futures_util::FutureExt as _;

use crate::together;

pub(super) use crate::docker::spec_changes::changes;
use crate::docker::stored_form::canonical;
use crate::docker::stored_form::{as_stored, without_new_ids};
use base64::Engine as _;
use pinnace_core::image::registry::LocalOrigin;
use pinnace_core::plan::{ObjectStep, Proposal, ProposedService, Rebuilt, Resource, ServiceFate, Step};
use pinnace_core::reference::{ImageRef, digest_of};
use pinnace_core::swarm::{IMAGE, REPLICAS, STACK, STACK_IMAGE_LABEL, Service};
use pinnace_core::text::hash::sorted_hash;
use pinnace_core::text::problem::Problem;
pub use release::NotRestorable;
pub use rotation::NewContent;
use serde_json::{Value, json};
pub use stack_client::{Rotate, StackCommand, StackError, StackWrites};
pub use stack_input::StackInput;

use self::refusals::Networks;
use super::client::Docker;
use super::error::DockerError;
use super::json_decoder;
use super::restore::content;
use super::service_update::ServiceRevision;
use super::spec_parts::set;
use crate::credentials::Redacted;
use crate::http::NamedSites;

impl Docker {
    /// Compares the writes captured from `docker stack deploy` with the swarm's current state. The values stay in the
    /// client's memory for the steps to use.
    pub async fn propose_stack(
        &self,
        command: &StackCommand,
        mut writes: StackWrites,
    ) -> Result<Proposal, DockerError> {
        let reader = self.remembering();
        let label = format!("{STACK}={}", command.stack);
        let of_stack = [("label", &[label.as_str()][..])];
        let declared =
            writes.resources.keys().map(|(resource, name)| reader.resource(*resource, name).boxed()).collect();
        let versions = [Resource::Secret, Resource::Config].map(|kind| reader.later_versions(kind).boxed());
        let (present, networks, ..) = tokio::join!(
            reader.specs(&of_stack).boxed(),
            Networks::of(&reader).boxed(),
            together(declared),
            together(versions.into())
        );
        let (present, mut networks, api) = (present?, networks?, self.api().await?);
        let mut proposal = Proposal {
            rotation: Box::pin(self.choose_versions(&reader, command, &present, &mut writes)).await?,
            files: command.input.names(),
            removed: writes.removed.clone(),
            sends_logins: command.with_registry_auth,
            ..Proposal::default()
        };
        for (&(resource, ref name), spec) in &writes.resources {
            let found = reader.resource(resource, name).await?;
            let Some(found) =
                found.filter(|found| resource != Resource::Network || found["Labels"][STACK] == *command.stack)
            else {
                proposal.resources.push((name.clone(), ObjectStep::Create { resource }));
                let refusals = match resource {
                    Resource::Network => networks.create(spec, &api),
                    Resource::Secret | Resource::Config => Vec::from_iter(refusals::of_resource(resource, spec)),
                };
                proposal.refusals.extend(refusals.into_iter().map(|refusal| (name.clone(), refusal)));
                continue;
            };
            match resource {
                Resource::Network => {
                    let keys = network_options::differences(spec, &found);
                    proposal.differing_networks.extend((!keys.is_empty()).then(|| (name.clone(), keys)));
                    continue;
                }
                Resource::Secret if command.rotate != Rotate::Yes => proposal.kept_secrets.push(name.clone()),
                Resource::Config if found["Spec"]["Data"] != spec["Data"] => {
                    let why =
                        format!("the config {name} already exists with different content, which Docker cannot change");
                    proposal.refusals.push((name.clone(), Problem::new(why, Rotate::HINT)));
                }
                Resource::Config | Resource::Secret => {}
            }
            proposal
                .ignored
                .extend(ignored::of_resource(resource, spec, &found).map(|problem| (name.clone(), problem)));
            if found["Spec"]["Labels"] != spec["Labels"] {
                proposal.resources.push((name.clone(), ObjectStep::Relabel { resource }));
            }
        }
        self.held().resources.clone_from(&writes.resources);

        let mut present: BTreeMap<_, _> = present.into_iter().map(|now| (now.service.name.clone(), now)).collect();
        let compare = |name: &String| {
            reader.propose_of_file(command, &writes, name.clone(), present.remove(name), &networks).boxed()
        };
        for own in together(writes.services.keys().map(compare).collect()).await {
            let Proposal { services, ignored, refusals, .. } = own?;
            proposal.services.extend(services);
            proposal.ignored.extend(ignored);
            proposal.refusals.extend(refusals);
        }
        Ok(proposal)
    }

    /// Compares one service of a stack file with the swarm. `in_stack` is the stack's service of that name.
    async fn propose_of_file(
        &self,
        command: &StackCommand,
        writes: &StackWrites,
        name: String,
        in_stack: Option<ServiceRevision>,
        networks: &Networks,
    ) -> Result<Proposal, DockerError> {
        let ((posted, login), api) = (&writes.services[&name], self.api().await?);
        let now = if in_stack.is_some() { in_stack } else { self.service_named(&name).await? };
        let mut spec = posted.clone();
        as_stored(&mut spec, &api);
        self.resolve_ids(&mut spec).await?;
        let member = name.get(command.stack.len() + 1..).unwrap_or_default();

        if let Some(now) = &now {
            corrections::keep_unchanged(&mut spec, now, command.resolve_image != "never");
        }
        let image = posted.pointer(IMAGE).and_then(Value::as_str).filter(|image| digest_of(image).is_none());
        let failed_lookup = image.and_then(|image| writes.failed_lookups.get(image)).copied();
        let (is_local, rebuilt) =
            Box::pin(self.follow_local_build(&mut spec, now.as_ref(), failed_lookup.is_some())).await?;
        let mut is_build_held = false;
        if let Some(now) = &now {
            let is_new_build = rebuilt.is_some() || corrections::has_moved_tag(&spec, now);
            is_build_held = is_new_build && self.decode(Some(now), &spec)?.holds_its_build();
            if is_build_held {
                corrections::keep_build(&mut spec, now);
            }
            self.force_if_needed(&mut spec, now).await?;
        }
        let current = now.as_ref().map_or(&Value::Null, |now| &now.spec);
        let emptied = command.input.emptied(member, current, &spec);
        let mut problems =
            Box::pin(self.differing_volumes(&self.decode(now.as_ref(), &spec)?, &spec, now.as_ref())).await?;
        problems.extend(ignored::by_old_engine(posted, &api));
        let ignored = problems.into_iter().map(|problem| (name.clone(), problem)).collect();
        let refusals = refusals::of_service(&spec, now.as_ref(), networks);
        let login = login.clone().filter(has_credentials);
        let service = ProposedService {
            names_replicas: posted.pointer(REPLICAS).is_some(),
            has_login: login.is_some(),
            depends_on: command
                .input
                .dropped
                .depends_on(member)
                .map(|used| format!("{}_{used}", command.stack))
                .collect(),
            dropped: command.input.dropped.keys(member),
            emptied,
            rebuilt: rebuilt.filter(|_| !is_build_held),
            is_build_held,
            failed_lookup: failed_lookup.filter(|_| !is_local),
            ..self.propose(now.as_ref(), spec)?
        };
        self.held().logins.extend(login.map(|login| (name, login)));
        Ok(Proposal { services: vec![service], ignored, refusals, ..Proposal::default() })
    }

    /// Sets the spec's image to a local image id if the service's only node has rebuilt the image under the same tag.
    /// Returns whether the image is a local build, and the rebuild if there is one.
    async fn follow_local_build(
        &self,
        spec: &mut Value,
        now: Option<&ServiceRevision>,
        is_in_no_registry: bool,
    ) -> Result<(bool, Option<Rebuilt>), DockerError> {
        let text = |path| spec.pointer(path).and_then(Value::as_str).unwrap_or_default();
        let name = ImageRef::parse(text(STACK_IMAGE_LABEL))
            .ok()
            .filter(|name| !name.is_id() && digest_of(text(IMAGE)).is_none());
        let Some(name) = name else { return Ok((false, None)) };
        let Some(local) = self.built_for(&self.decode(now, spec)?, &name).await? else { return Ok((false, None)) };
        if local.origin == LocalOrigin::Unknown && !is_in_no_registry {
            return Ok((false, None));
        }
        let Some(now) = now.filter(|now| {
            now.service.image() == text(IMAGE) || now.spec.pointer(STACK_IMAGE_LABEL) == spec.pointer(STACK_IMAGE_LABEL)
        }) else {
            return Ok((true, None));
        };
        let rebuilt = self.rebuilt(&now.service, &name, &local).await?;
        if let Some(rebuilt) = &rebuilt {
            set(spec, IMAGE, Some(json!(rebuilt.id)));
        }
        Ok((true, rebuilt))
    }

    /// Decodes a proposed spec as a service. A service that does not exist yet gets its name as its id.
    fn decode(&self, now: Option<&ServiceRevision>, spec: &Value) -> Result<Service, DockerError> {
        let id = now.map(|now| now.service.id.as_str()).or(spec["Name"].as_str());
        let raw = serde_json::value::to_raw_value(&json!({ "ID": id, "Spec": spec })).ok();
        let read = raw.and_then(|raw| json_decoder::service(&raw, self.clock_offset()));
        read.ok_or_else(|| DockerError::bad("reading a proposed spec", "it is not a service"))
    }

    fn propose(&self, now: Option<&ServiceRevision>, mut spec: Value) -> Result<ProposedService, DockerError> {
        let is_parked =
            spec.pointer(REPLICAS) == Some(&json!(0)) && spec["TaskTemplate"]["RestartPolicy"]["Condition"] == "none";
        let rewrite =
            now.and_then(|now| rewrite::between(&now.spec, &mut spec, is_parked || now.service.has_scheduler()));
        let read = self.decode(now, &spec)?;
        let (after, fate) = match (now, rewrite) {
            (None, _) => (read, ServiceFate::Created(creation_hash(&spec))),
            (Some(now), None) => (now.service.clone(), ServiceFate::Unchanged),
            (Some(ServiceRevision { service, .. }), Some(rewrite)) => {
                // Keep the update status, because the planner's checks need to see an update that is running or paused.
                let update = service
                    .update
                    .clone()
                    .filter(|update| update.state.is_in_progress() || service.is_rollout_paused());
                let after = Service { update, previous: service.previous.clone(), ..read };
                (after, ServiceFate::Changed { before: Box::new(service.clone()), rewrite: Box::new(rewrite) })
            }
        };
        let proposed = ProposedService {
            content: content(&spec),
            after,
            fate,
            names_replicas: true,
            has_login: false,
            depends_on: Vec::new(),
            dropped: Vec::new(),
            emptied: Vec::new(),
            failed_lookup: None,
            rebuilt: None,
            is_build_held: false,
        };
        self.held().add(&proposed.after.name, now.map(|now| now.spec.clone()), spec);
        Ok(proposed)
    }

    /// True if this client holds all the spec values that a step needs to send. These values exist only in the memory
    /// of the process that planned the step.
    pub(crate) fn has_values(&self, step: &Step) -> bool {
        let specs = self.held().specs(&step.name);
        self.has_values_in(step, &specs)
    }

    /// True if the most recently prepared spec for the step's target still has the values that the step was planned
    /// with.
    pub fn proposes(&self, step: &Step) -> bool {
        let newest = self.held().specs(&step.name).pop();
        self.has_values_in(step, newest.as_slice())
    }

    fn has_values_in(&self, step: &Step, specs: &[Value]) -> bool {
        match (step.rewrite(), step.object()) {
            (Some(rewrite), _) => {
                specs.iter().any(|spec| rewrite::end_of(spec, rewrite).labelled == rewrite.to.labelled)
            }
            (_, Some(ObjectStep::CreateService { spec, .. })) => {
                specs.last().is_some_and(|own| creation_hash(own) == *spec)
            }
            (_, Some(ObjectStep::Create { resource } | ObjectStep::Relabel { resource })) => {
                self.held().resources.contains_key(&(*resource, step.name.clone()))
            }
            (_, Some(ObjectStep::Login { .. })) => self.proposed_login(&step.name).is_some(),
            _ => true,
        }
    }

    pub(crate) fn hold_sites(&self, sites: &[NamedSites]) {
        self.held().sites = sites.to_vec();
    }

    pub(crate) fn proposed_sites(&self, name: &str) -> Option<NamedSites> {
        self.held().sites.iter().find(|sites| sites.name == name).cloned()
    }

    /// Returns the registry credentials that the Docker CLI would have sent with a service.
    pub(crate) fn proposed_login(&self, service: &str) -> Option<Redacted> {
        self.held().logins.get(service).cloned()
    }
}

fn creation_hash(spec: &Value) -> String {
    sorted_hash(&without_new_ids(spec, &[]))
}

/// True if an `X-Registry-Auth` header contains credentials. The Docker CLI sends the header even for a registry that
/// the user is not logged in to.
fn has_credentials(header: &Redacted) -> bool {
    let text = base64::engine::general_purpose::URL_SAFE.decode(header.reveal()).unwrap_or_default();
    let Ok(login) = serde_json::from_slice::<BTreeMap<String, Value>>(&text) else { return true };
    login.iter().any(|(member, value)| member != "serveraddress" && *value != "")
}
