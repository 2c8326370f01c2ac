//! Decides which image each db node and supporting service should have in a pgEdge database spec. Start at `find`.
//!
//! Every control plane update applies the spec to all services. The spec must therefore also keep the services outside
//! the plan on their running images.

use std::collections::{BTreeMap, BTreeSet};

use super::direct;
use crate::history::{Past, evidence, has_own_trouble};
use crate::pinning::image_of_manifest;
use crate::pins::{self, MANIFEST, PinDoc, PinScope};
use crate::plan::Step;
use crate::planner::{Draft, Inputs};
use crate::reference::tag::PgEdgeTag;
use crate::reference::{ImageRef, digest_of, without_digest};
use crate::swarm::databases::control_plane::ImageLayout;
use crate::swarm::{SERVICE_ID, Service, is_postgres, member_of};
use crate::text::Problem;
use crate::text::command::Flag;

/// A part of a pgEdge database that has its own image: a db node by name, or a supporting service by id. Db nodes sort
/// first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum DatabasePart {
    Node(String),
    Service(String),
}

/// The image setting of one db node or supporting service in a pgEdge database spec.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ImageSetting {
    /// The image to write to the database spec. `None` lets the control plane choose from its version manifest.
    pub pin: Option<String>,
    /// The image that the services are expected to run with this setting.
    pub runs: String,
    /// The earlier build that the control plane would deploy without a pin. Only set if the pin's sole purpose is to
    /// avoid that build.
    pub prevents: Option<String>,
}

impl ImageSetting {
    fn new(pin: Option<&str>, runs: &str) -> Self {
        Self { pin: pin.map(str::to_owned), runs: runs.to_owned(), prevents: None }
    }
}

#[derive(Clone, Debug)]
pub(super) struct PartTarget {
    pub wanted: ImageSetting,
    /// The setting that keeps this part on its running image while earlier control plane requests update other parts.
    pub kept: ImageSetting,
    /// True if at least one service of this part gets a different image.
    pub is_changed: bool,
    /// True if this part's update can be left to a later control plane request. False if the part is failing or its
    /// instances run different images, because every request would then change the part.
    pub may_wait: bool,
    /// The name of a service that already has the wanted image and is failing, if any.
    pub failing: Option<String>,
}

/// The wanted image of a single Swarm service, before the instances of a db node are merged into one target.
struct ServiceTarget<'a> {
    service: &'a Service,
    wanted: ImageSetting,
    kept: ImageSetting,
    /// True if setting or clearing a pin decided the wanted image. False if the service just keeps its running image.
    is_chosen: bool,
    fails: bool,
}

pub(super) struct DatabaseTargets {
    pub parts: BTreeMap<DatabasePart, PartTarget>,
    /// The image to pin for the whole database in its spec. `None` if the spec should have no database-wide pin.
    pub shared: Option<String>,
    pub postgres_version: Option<String>,
}

/// Everything needed to translate a pin edit into a database spec: the pins before and after the plan, the pin keys
/// that the operator named, and the spec's current images.
struct PinEdit<'a, 'b> {
    input: &'a Inputs<'b>,
    steps: &'a [Step],
    after: PinDoc,
    named: &'a BTreeSet<PinScope>,
    layout: &'a ImageLayout,
}

pub(super) fn tag(image: &str) -> Option<PgEdgeTag> {
    PgEdgeTag::parse(ImageRef::parse(image).ok()?.tag.as_deref()?)
}

pub(super) fn part_of(service: &Service) -> Option<DatabasePart> {
    if is_postgres(service) {
        Some(DatabasePart::Node(member_of(service)))
    } else {
        service.label(SERVICE_ID).map(|id| DatabasePart::Service(id.to_owned()))
    }
}

/// True if the service's image looks like the control plane's own choice: it has no digest and, for PostgreSQL, a tag
/// in pgEdge's format.
fn looks_chosen(service: &Service) -> bool {
    digest_of(service.image()).is_none() && (tag(service.image()).is_some() || !is_postgres(service))
}

pub(super) fn find(
    input: &Inputs<'_>,
    draft: &Draft<'_>,
    layout: &ImageLayout,
    named: &BTreeSet<PinScope>,
) -> Result<DatabaseTargets, Problem> {
    let edit = PinEdit { input, steps: &draft.steps, after: draft.pins_afterwards(), named, layout };
    let shared = edit.shared_pin();
    let mut services: BTreeMap<DatabasePart, Vec<ServiceTarget<'_>>> = BTreeMap::new();
    for service in input.members() {
        let is_in_spec = |part: &DatabasePart| match part {
            DatabasePart::Node(name) => layout.nodes.contains_key(name),
            DatabasePart::Service(id) => layout.services.contains_key(id),
        };
        let Some(part) = part_of(service).filter(is_in_spec) else {
            if draft.steps.iter().any(|step| step.is_on(&service.id) && step.action.is_active()) {
                return Err(Problem::new(format!("{} is not in the control plane's spec", service.name), direct()));
            }
            continue;
        };
        services.entry(part).or_default().push(edit.target_of(service, shared.as_deref())?);
    }
    let mut parts = BTreeMap::new();
    for (part, services) in services {
        parts.insert(part, join(&services, layout)?);
    }
    let shared = edit.followed_pin(shared, &parts);
    Ok(DatabaseTargets { parts, shared, postgres_version: edit.after.postgres_version })
}

/// Merges the wanted images of a pgEdge db node's instances, because the database spec allows only one image for each
/// db node.
///
/// The instances can differ without a pin that settles the choice, for example after a partial rollback. The image of a
/// working instance is then used, preferably one that differs from the spec.
fn join(services: &[ServiceTarget<'_>], layout: &ImageLayout) -> Result<PartTarget, Problem> {
    let follows_spec = |target: &ServiceTarget<'_>| target.kept.pin.as_deref() == layout.pin(target.service);
    let rank = |target: &&ServiceTarget<'_>| (!target.is_chosen, target.fails, follows_spec(target));
    let leader = services.iter().min_by_key(rank).unwrap_or(&services[0]);
    let others: Vec<_> = services.iter().filter(|target| !is_same_pin(&target.wanted, &leader.wanted)).collect();
    if others.iter().any(|other| leader.is_chosen || rank(other) == rank(&leader)) {
        let db_node = member_of(leader.service);
        let why =
            format!("the instances of {db_node} would have different images, but the spec allows one per db node");
        return Err(Problem::new(
            why,
            "pin the db node instead of its services: " + Flag::Pin(format!("{db_node}=IMAGE")),
        ));
    }

    let has_wanted = |target: &&ServiceTarget<'_>| pins::means(&leader.wanted.runs, target.service.image());
    let failing = services.iter().filter(has_wanted).find(|target| target.fails);
    Ok(PartTarget {
        wanted: leader.wanted.clone(),
        kept: leader.kept.clone(),
        is_changed: !services.iter().all(|target| has_wanted(&target)),
        may_wait: services.iter().all(|target| !target.fails && is_same_pin(&target.kept, &leader.kept)),
        failing: failing.map(|target| target.service.name.clone()),
    })
}

/// True if two settings mean the same image. One setting may have a digest and the other only the tag, as when a single
/// instance was rolled back.
fn is_same_pin(one: &ImageSetting, other: &ImageSetting) -> bool {
    one.pin == other.pin || pins::means(&one.runs, &other.runs) || pins::means(&other.runs, &one.runs)
}

impl PinEdit<'_, '_> {
    fn clears(&self, key: &PinScope) -> bool {
        !self.after.pins.contains_key(key) && (self.input.pins.pins.contains_key(key) || self.named.contains(key))
    }

    fn planned_image<'s>(&'s self, service: &'s Service) -> &'s str {
        let step = self.steps.iter().filter_map(Step::image).find(|step| step.service == service.id);
        step.map_or(service.image(), |step| &step.to.image)
    }

    fn manifest_image(&self, doc: &PinDoc, service: &Service) -> Option<String> {
        image_of_manifest(doc, service, self.input.world, self.input.facts)
    }

    /// Returns the database-wide image that the spec should have after the pin edit. `None` if there should be no such
    /// pin.
    fn shared_pin(&self) -> Option<String> {
        let Some(pin) = self.after.pins.get(&PinScope::Group) else {
            return if self.clears(&PinScope::Group) { None } else { self.layout.image.clone() };
        };
        let mut images = self.input.members().map(|service| self.planned_image(service));
        (pin != MANIFEST).then(|| images.find(|image| pins::means(pin, image)).unwrap_or(pin).to_owned())
    }

    /// Returns the database-wide pin to write, which is normally `shared`.
    ///
    /// If no db node should run that image any more, returns the wanted pin of a db node that inherits the
    /// database-wide pin. This corrects a wrong pin for the whole database, where it was set.
    fn followed_pin(&self, shared: Option<String>, parts: &BTreeMap<DatabasePart, PartTarget>) -> Option<String> {
        let Inputs { world, group, .. } = *self.input;
        let instances = || self.input.members().filter(|service| is_postgres(service));
        let wanted = |service: &Service| Some(parts.get(&part_of(service)?)?.wanted.pin.clone());
        let is_needed =
            |service| part_of(service).and_then(|part| parts.get(&part)?.wanted.prevents.as_ref()).is_some();
        let is_set = shared.is_some() || self.after.pins.contains_key(&PinScope::Group) || instances().all(is_needed);
        if !is_set || instances().any(|service| wanted(service).as_ref() == Some(&shared)) {
            return shared;
        }
        let has_failed =
            shared.as_ref().is_some_and(|pin| instances().any(|service| evidence(world, service, pin).has_failed()));
        let inherits = |service: &&Service| {
            self.after.effective(group, service).is_none_or(|(key, _)| *key == PinScope::Group)
                && self.layout.nodes.get(&member_of(service)).is_some_and(|node| !node.has_options)
        };
        let heir = instances().find(inherits).or_else(|| instances().next().filter(|_| has_failed));
        heir.and_then(wanted).unwrap_or(shared)
    }

    /// Returns the simplest pin that makes the control plane leave the service on its running image. `None` if no pin
    /// is needed.
    fn keeping_pin(&self, service: &Service) -> Option<String> {
        let (image, stored) = (service.image(), self.layout.pin(service));
        let shared = self.layout.image.as_deref().filter(|_| is_postgres(service));
        if let Some(pin) = stored.into_iter().chain(stored.and(shared)).find(|pin| pins::means(pin, image)) {
            return Some(pin.to_owned());
        }
        let is_of_manifest = self.manifest_image(&PinDoc::default(), service).as_deref() == Some(without_digest(image));
        let needs_none = (is_of_manifest && self.remembered_build(service, image).is_none())
            || (stored.is_none() && looks_chosen(service));
        (!needs_none).then(|| image.to_owned())
    }

    /// Returns the spec setting that gives the service its default image from pgEdge's version manifest. The setting
    /// only has a pin if the control plane would otherwise deploy an earlier build.
    fn of_manifest(&self, service: &Service) -> Result<ImageSetting, Problem> {
        let runs = self.manifest_image(&self.after, service).ok_or_else(|| {
            let why = format!("the version manifest has no known image for {}", member_of(service));
            Problem::new(why, "set `postgres_version` and `spock_version` in the pins")
        })?;
        let Some(remembered) = self.remembered_build(service, &runs) else { return Ok(ImageSetting::new(None, &runs)) };
        let pin = self.layout.pin(service).filter(|pin| pins::means(&runs, pin)).unwrap_or(&runs);
        Ok(ImageSetting { prevents: Some(remembered), ..ImageSetting::new(Some(pin), pin) })
    }

    /// Returns the build that the control plane would deploy instead of the manifest's image, if any.
    ///
    /// The control plane remembers the first build that it chose for a version, even while a pin overrides that build.
    /// Its API does not show the remembered build, but the service's history does.
    fn remembered_build(&self, service: &Service, of_manifest: &str) -> Option<String> {
        let (wanted, past) = (tag(of_manifest)?, Past::of(self.input.world, service));
        let was_chosen = |image: &&str| {
            let is_like =
                tag(image).is_some_and(|tag| tag.postgres == wanted.postgres && tag.variant() == wanted.variant());
            is_like && digest_of(image).is_none() && Some(*image) != self.layout.pin(service)
        };
        let mut chosen = past.deploys.iter().map(|deploy| deploy.image).filter(was_chosen);
        chosen.find(|image| *image != without_digest(of_manifest)).map(str::to_owned)
    }

    fn target_of<'s>(&self, service: &'s Service, shared: Option<&str>) -> Result<ServiceTarget<'s>, Problem> {
        let Inputs { world, group, .. } = *self.input;
        let (image, planned) = (service.image(), self.planned_image(service));
        let pinned = |pin: &str| ImageSetting::new(Some(pin), pin);
        let kept = self.keeping_pin(service).map_or_else(|| ImageSetting::new(None, image), |pin| pinned(&pin));
        let is_edited = self.steps.iter().any(|step| step.is_on(&service.id));
        // A db node's own pin in the spec is kept when the database-wide pin is cleared.
        let has_own = self.layout.nodes.get(&member_of(service)).is_some_and(|node| node.has_options);
        let keys = pins::keys_of(group, service);
        let is_cleared = keys.iter().any(|key| self.clears(key) && !(has_own && *key == PinScope::Group));
        let chosen = match (self.after.effective(group, service), shared.filter(|_| is_postgres(service))) {
            (Some((_, MANIFEST)), _) if is_edited => Some(self.of_manifest(service)?),
            (Some((_, pin)), _) if planned != image || pins::means(pin, planned) => Some(pinned(planned)),
            (None, Some(shared)) if is_cleared => Some(pinned(shared)),
            (None, None) if is_cleared && (kept.pin.is_some() || planned != image) => Some(self.of_manifest(service)?),
            _ => None,
        };
        Ok(ServiceTarget {
            service,
            is_chosen: chosen.is_some(),
            wanted: chosen.unwrap_or_else(|| kept.clone()),
            kept,
            fails: has_own_trouble(world, service),
        })
    }
}
