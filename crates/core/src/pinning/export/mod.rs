//! Builds the *permanent fix*: text that makes a pin or a rollback survive the next deploy.
//!
//! Another tool usually owns the services, and would restore its own images. The fix lists the pinned and restored
//! images in that tool's format. Other settings that a rollback restored are listed by name, without their values.
//!
//! - For a stack, the fix consists of lines for the stack file.
//! - For a standalone service, the fix is a `docker service update` command.
//! - For a pgEdge database, the fix is a fragment of the database spec (`pgedge.rs`).
//!
//! Start at [`of_pins`] or [`of_plan`]. `hotfixes.rs` adds environment variables, limits and constraints, and
//! `replicas.rs` handles replica counts.

mod hotfixes;
mod pgedge;
mod replicas;

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;

use crate::history::hotfixes;
use crate::history::returned::{self, Restored};
use crate::image::registry::Facts;
use crate::pinning::{EffectiveImage, ImageOrigin, effective};
use crate::pins::{self, PinDoc};
use crate::plan::{PartChange, Plan, PlanKind, PlannedPart, Rewrite, Scope, Step, StepAction};
use crate::reference::ImageRef;
use crate::swarm::{GroupKey, GroupKind, STACK_IMAGE, Service, ServiceId, member_of};
use crate::text::{clean, grouped_as_met, quoted};
use crate::world::World;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, derive_more::Display, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum FixFormat {
    /// A JSON fragment of a database spec, for pgEdge's API.
    #[display("for pgEdge's API")]
    PgedgeApi,
    /// YAML lines for a stack file.
    #[display("for the stack file")]
    StackFile,
    /// Shell commands, such as `docker service update`.
    #[display("as a docker command")]
    Docker,
}

impl FixFormat {
    /// Returns the format for the tool that manages the group, such as stack file lines for a stack.
    pub fn of(group: &GroupKey) -> Self {
        match group.kind {
            GroupKind::Database => Self::PgedgeApi,
            GroupKind::Stack => Self::StackFile,
            GroupKind::Service | GroupKind::Nodes => Self::Docker,
        }
    }
}

/// Text that the operator can copy into the tool that owns the services, so that the next deploy keeps a change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct PermanentFix {
    pub form: FixFormat,
    /// The display names of everything that the fix covers, such as `the database`, `n1` or `api`.
    pub holds: Vec<String>,
    /// The text to copy, without a trailing newline.
    pub text: String,
    /// Notes for the operator, one sentence each.
    pub notes: Vec<String>,
}

impl PermanentFix {
    /// Returns a one-line summary, such as `the permanent fix for the stack file: api, web`.
    pub fn describe(&self) -> String {
        let holds = if self.holds.is_empty() { "versions only, no image".to_owned() } else { self.holds.join(", ") };
        format!("the permanent fix {}: {holds}", self.form)
    }
}

/// Builds the text, such as stack file lines, that makes the pins in `doc` permanent. The text also covers anything
/// that rollbacks restored in the group.
///
/// `before` is the current pin document, which differs from `doc` during an edit. Returns `None` if there is nothing to
/// make permanent.
pub fn of_pins(group: &GroupKey, doc: &PinDoc, before: &PinDoc, world: &World, facts: &Facts) -> Option<PermanentFix> {
    let restored = returned::restored(world, group);
    FixInput { group, scope: &Scope::Group, doc, before, units: &[], restored, world, facts }.fix()
}

/// Builds the text, such as stack file lines, that makes the current pins and rollbacks permanent. Only the services in
/// the given scope are covered.
pub fn of_scope(of: (&GroupKey, &Scope), doc: &PinDoc, world: &World, facts: &Facts) -> Option<PermanentFix> {
    FixInput::in_force(of, doc, world, facts).fix()
}

/// Returns each service whose image was set by a pin or a rollback, together with that image. The image includes its
/// digest, if known.
pub fn lasting_images<'a>(
    of: (&'a GroupKey, &'a Scope),
    doc: &'a PinDoc,
    world: &'a World,
    facts: &'a Facts,
) -> Vec<(&'a Service, String)> {
    let input = FixInput::in_force(of, doc, world, facts);
    let kept = world.members(of.0).filter(|service| of.1.holds(service)).filter_map(|service| input.kept(service).ok());
    kept.map(|kept| (kept.service, kept.image.text)).collect()
}

/// Returns the services whose pin, rollback or hotfix may be overwritten by the stack file or database spec. Each
/// service comes with a sentence that describes what would be lost.
pub(crate) fn temporary<'a>(group: &'a GroupKey, world: &'a World) -> Vec<(&'a Service, String)> {
    let history = world.history(group);
    let owner = match group.kind {
        GroupKind::Stack if history.newest().is_some() => "the stack file",
        GroupKind::Database if history.newest().is_some() => "the database's spec",
        _ => return Vec::new(),
    };
    let (doc, mut restored) =
        (pins::read(world.pins(group).ok().flatten().unwrap_or_default()), returned::restored(world, group));
    let temporary = |service: &'a Service| {
        let Restored { image, mut parts } = restored.remove(&service.id).unwrap_or_default();
        let owned = world.managed(group).and_then(|managed| managed.layout.pin(service)).or(service.label(STACK_IMAGE));
        let is_owned = owned.is_some_and(|text| crate::reference::is_named(text, service.image()));
        // A rollback may also restore the stack's image label, so the label proves nothing about a restored image.
        if image.is_some() || (doc.effective(group, service).is_some() && !is_owned) {
            parts.insert(0, crate::reference::short(service.image()));
        }
        parts.extend(
            Some(PartChange::join(hotfixes(world, group, service).in_effect)).filter(|words| !words.is_empty()),
        );
        (!parts.is_empty())
            .then(|| (service, format!("{} will be overwritten unless you also change {owner}", parts.join(" · "))))
    };
    world.members(group).filter_map(temporary).collect()
}

/// Builds the text, such as stack file lines, that makes the result of a plan permanent. The plan need not have been
/// applied. Returns `None` if there is nothing to make permanent.
pub fn of_plan(plan: &Plan, world: &World, facts: &Facts) -> Option<PermanentFix> {
    if plan.deploys_file() || plan.removal().is_some() {
        return None;
    }
    if plan.kind == PlanKind::Scale {
        return replicas::fix(plan, world);
    }
    if let Some((_, step)) = plan.active().find(|(_, step)| step.labels_node()) {
        let notes = vec!["a node that rejoins the swarm loses its labels".to_owned()];
        return Some(PermanentFix {
            form: FixFormat::Docker,
            holds: vec![clean(&step.member)],
            text: step.command(),
            notes,
        });
    }
    let read = |text: &Option<String>| text.as_deref().map_or_default(pins::read);
    let (doc, before) = (read(&plan.pins_after), read(&plan.pins_before));
    let parts =
        plan.image_updates().filter(|placed| plan.goes_back() && !placed.image.undoes_rollback).filter_map(|placed| {
            let words = PlannedPart::join(&placed.image.other_parts());
            (!words.is_empty()).then(|| (placed.image.service.clone(), Restored { image: None, parts: vec![words] }))
        });
    let (group, units) = (&plan.group, &plan.steps);
    FixInput { group, scope: &Scope::Group, doc: &doc, before: &before, units, restored: parts.collect(), world, facts }
        .fix()
}

/// The data from which a `PermanentFix` is built. `units` holds a plan's steps, and is empty if the fix is not for a
/// plan.
struct FixInput<'a> {
    group: &'a GroupKey,
    scope: &'a Scope,
    doc: &'a PinDoc,
    before: &'a PinDoc,
    units: &'a [Step],
    /// What rollbacks have restored in each service.
    restored: BTreeMap<ServiceId, Restored>,
    world: &'a World,
    facts: &'a Facts,
}

/// A service, and the image that the permanent fix gives it.
#[derive(Clone, Debug)]
struct ExportedService<'a> {
    service: &'a Service,
    /// The image, with its digest if known.
    image: ImageRef,
    /// True if no pin names the image, and pgEdge's version manifest (its list of images for each PostgreSQL version)
    /// supplies it.
    by_manifest: bool,
}

/// Why a `PermanentFix` leaves a service out. `Unwished` means that no pin, step or rollback sets the service's image.
/// `Out` holds any other reason, as text for the operator.
enum Omission {
    Unwished,
    Out(&'static str),
}

impl<'a> FixInput<'a> {
    fn in_force(
        (group, scope): (&'a GroupKey, &'a Scope),
        doc: &'a PinDoc,
        world: &'a World,
        facts: &'a Facts,
    ) -> Self {
        let mut restored = returned::restored(world, group);
        restored.retain(|id, _| world.services.get(id).is_some_and(|service| scope.holds(service)));
        Self { group, scope, doc, before: doc, units: &[], restored, world, facts }
    }

    fn fix(&self) -> Option<PermanentFix> {
        let (mut kept, mut notes) = (Vec::new(), Vec::new());
        let mut out = Vec::new();
        for service in self.world.members(self.group).filter(|service| self.scope.holds(service)) {
            match self.kept(service) {
                Ok(entry) => kept.push(entry),
                Err(Omission::Unwished) => {}
                Err(Omission::Out(why)) => out.push((why, clean(&service.name))),
            }
        }
        for (why, names) in grouped_as_met(out) {
            notes.push(format!("left out ({why}): {}", names.join(", ")));
        }
        let by_tag: Vec<_> = kept.iter().filter(|kept| !kept.by_manifest && kept.image.digest.is_none()).collect();
        if !by_tag.is_empty() {
            let names = by_tag.iter().map(|kept| clean(&kept.service.name)).collect::<Vec<_>>().join(", ");
            notes.push(format!("no digest, so the tag may later point to a different image: {names}"));
        }
        let form = FixFormat::of(self.group);
        let (text, holds, more) = match form {
            FixFormat::PgedgeApi if kept.is_empty() => RenderedFix::default(),
            FixFormat::PgedgeApi => pgedge::fragment(self, &kept),
            FixFormat::StackFile | FixFormat::Docker => self.by_service(form, &kept),
        };
        notes.extend(more);
        let mut fix = PermanentFix { form, holds, text, notes };

        // The values of other restored settings are unknown here, so the operator has to edit them by hand.
        let source = match fix.form {
            FixFormat::PgedgeApi => "the database's spec",
            FixFormat::StackFile => "the stack file",
            FixFormat::Docker => "whatever deploys the service",
        };
        // JSON has no comments.
        let takes_comments = fix.form != FixFormat::PgedgeApi || fix.text.is_empty();
        for service in self.world.members(self.group) {
            let Some(restored) = self.restored.get(&service.id).filter(|restored| !restored.parts.is_empty()) else {
                continue;
            };
            let name = clean(&if fix.form == FixFormat::StackFile { member_of(service) } else { service.name.clone() });
            let note = format!("{name}: check that {source} has the earlier {}", clean(&restored.parts.join(" · ")));
            if takes_comments {
                format!("{}\n# {note}", fix.text).trim_start().clone_into(&mut fix.text);
            }
            fix.notes.push(note);
            if !fix.holds.contains(&name) {
                fix.holds.push(name);
            }
        }
        (!fix.text.is_empty()).then_some(fix)
    }

    /// Formats one entry per service: either stack file lines, which use the service's name in the file, or a
    /// `docker service update` command.
    fn by_service(&self, form: FixFormat, kept: &[ExportedService<'_>]) -> RenderedFix {
        let images: BTreeMap<_, _> = kept.iter().map(|kept| (&kept.service.id, &kept.image.text)).collect();
        let (mut lines, mut names) = (Vec::new(), Vec::new());
        for service in self.world.members(self.group).filter(|service| self.scope.holds(service)) {
            let (image, fixes) = (images.get(&service.id), self.hotfixes(service));
            if image.is_none() && fixes.is_empty() {
                continue;
            }
            if form == FixFormat::StackFile {
                let head = if lines.is_empty() { "services:\n" } else { "" };
                let image = image.map_or_default(|image| format!("\n    image: {}", scalar(image)));
                lines.push(format!("{head}  {}:{image}{}", scalar(&member_of(service)), hotfixes::lines(&fixes)));
                names.push(clean(&member_of(service)));
            } else {
                lines.push(update(image.map(|image| image.as_str()), &fixes, &service.name));
                names.push(clean(&service.name));
            }
        }
        (lines.join("\n"), names, Vec::new())
    }

    fn hotfixes(&self, service: &Service) -> Vec<&'a PartChange> {
        if self.units.is_empty() {
            return hotfixes(self.world, self.group, service).in_effect;
        }
        self.units
            .iter()
            .filter(|step| step.is_on(&service.id))
            .filter_map(Step::rewrite)
            .flat_map(Rewrite::beside_image)
            .collect()
    }

    /// Returns the image that the `PermanentFix` sets for a service, or the reason for omitting the service.
    fn kept(&self, service: &'a Service) -> Result<ExportedService<'a>, Omission> {
        let step = self.units.iter().find(|step| step.is_on(&service.id));
        if step.is_some_and(|step| step.action == StepAction::Blocked) {
            return Err(Omission::Out("blocked by an error"));
        }
        let moved = step.filter(|step| step.action.is_active() && step.rewrite().is_none());
        let wished = effective(self.group, self.doc, self.before, service, self.world, self.facts);
        // A rollback updates the pins too, so a pin that differs from the restored image must be more recent.
        let restored = self.restored.get(&service.id).and_then(|restored| restored.image.as_ref());
        let restored = restored.filter(|_| wished.origin == ImageOrigin::Runs);
        let moved = moved.and_then(Step::image).map(|image| &image.to.image).or(restored);
        if wished.origin == ImageOrigin::Runs && moved.is_none() {
            return Err(Omission::Unwished);
        }
        let by_manifest = matches!(wished.origin, ImageOrigin::Manifest(_) | ImageOrigin::FallBack);
        let text = match moved {
            Some(image) => image.clone(),
            None => self.resolved(service, &wished).ok_or(Omission::Out("image not known"))?,
        };
        let image = ImageRef::parse(&text).map_err(|_| Omission::Out("not a valid image reference"))?;
        Ok(ExportedService { service, image, by_manifest })
    }

    /// Returns the image in `wished`, with a digest added where possible.
    ///
    /// If the service already runs the same tag, the service's digest is used, so that the fix keeps the deployed build
    /// even if the tag has moved since. Otherwise the digest comes from the registry.
    fn resolved(&self, service: &Service, wished: &EffectiveImage) -> Option<String> {
        let text = wished.image.clone()?;
        let floating = self.doc.rules_for(self.group, service).floating.unwrap_or(false);
        let Ok(image) = ImageRef::parse(&text) else { return Some(text) };
        if image.digest.is_some() || floating {
            return Some(text);
        }
        let runs = ImageRef::parse(service.image()).ok();
        let runs = runs.filter(|runs| runs.digest.is_some() && runs.without_digest() == image.text);
        let known = || self.facts.image(&image.text).known().map(|fact| image.pinned(&fact.digest));
        Some(runs.map(|runs| runs.text).or_else(known).unwrap_or(text))
    }
}

/// The text of a permanent fix, the names that the fix covers, and the notes for the operator.
type RenderedFix = (String, Vec<String>, Vec<String>);

/// Formats a string as a YAML scalar, with quotes if YAML could read it as anything else.
fn scalar(text: &str) -> String {
    const WORDS: [&str; 10] = ["y", "n", "yes", "no", "on", "off", "true", "false", "null", "nan"];
    let text = clean(text);
    let plain = text.starts_with(|c: char| c.is_ascii_alphabetic())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "._/@:+-".contains(c))
        && !text.ends_with(':')
        && !WORDS.contains(&text.to_lowercase().as_str());
    if plain { text } else { serde_json::Value::from(text).to_string() }
}

/// Returns the `docker service update` command that applies an image and hotfixes to a service.
fn update(image: Option<&str>, fixes: &[&PartChange], service: &str) -> String {
    let image = image.map_or_default(|image| format!("--image {} ", quoted(image)));
    format!(
        "docker service update {image}{}{}{}",
        hotfixes::options(fixes),
        quoted(service),
        hotfixes::by_hand(fixes, "")
    )
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use serde_json::{Value, json};

    use super::*;
    use crate::image::registry::{
        Fact, FactSource, FactUpdate, LookupError, REPOSITORY_HOST, ResolvedImage, VersionManifest,
        VersionManifestOrigin as From,
    };
    use crate::pins::read;
    use crate::plan::{Goal, PlanOptions};
    use crate::planner::plan;
    use crate::reference::Digest;
    use crate::sample;
    use crate::world::Observation;

    const PG: &str = "ghcr.io/pgedge/pgedge-postgres";
    const RUNS: &str = "ghcr.io/pgedge/pgedge-postgres:17.9-spock5.0.6-standard-2";
    const CUSTOM: &str = "ghcr.io/pgedge/pgedge-postgres:17.9-spock5.0.6-custom-1";
    const NEWER: &str = "ghcr.io/pgedge/pgedge-postgres:17.10-spock5.0.10-standard-1";
    const MANIFEST: &str = r#"{"schema_version":1,"images":{"postgres":[
    {"postgres_version":"17.9","spock_version":"5","image":"pgedge-postgres:17.9-spock5.0.6-standard-2"}],
    "mcp":[{"version":"1.0.0","image":"postgres-mcp:1.0.0"}]}}"#;

    fn digest(digit: char) -> Digest {
        Digest::parse(&format!("sha256:{}", digit.to_string().repeat(64))).unwrap()
    }

    fn at(image: &str, digit: char) -> String {
        format!("{image}@{}", digest(digit))
    }

    /// Creates a database with two db nodes and a supporting service, a stack, and a single service.
    fn world() -> World {
        let mut services = Vec::new();
        for (name, member) in [("pg-n1-a", "n1"), ("pg-n1-b", "n1"), ("pg-n2-c", "n2")] {
            let mut service = sample::service(name, RUNS);
            for (key, value) in [("pgedge.component", "postgres"), ("pgedge.node.name", member)] {
                service.labels.insert(key.into(), value.into());
            }
            service.labels.insert("pgedge.database.id".into(), "s".into());
            services.push(service);
        }
        for host in ["a", "b"] {
            let mut mcp = sample::service(&format!("s-mcp-{host}"), "ghcr.io/pgedge/postgres-mcp:dev");
            for (key, value) in
                [("pgedge.database.id", "s"), ("pgedge.component", "service"), ("pgedge.service.id", "tools")]
            {
                mcp.labels.insert(key.into(), value.into());
            }
            services.push(mcp);
        }
        for (name, image) in [("shop_api", &at("r.io/api:1", '1')), ("shop_on", &"r.io/on:1".to_owned())] {
            let mut service = sample::service(name, image);
            service.labels.insert("com.docker.stack.namespace".into(), "shop".into());
            services.push(service);
        }
        services.push(sample::service("lone", "r.io/lone:1"));
        let mut world = World::default();
        world.apply(Observation::Services(services), sample::NOW);
        world.apply(Observation::Tickets(Vec::new()), sample::NOW);
        world
    }

    fn facts() -> Facts {
        let manifest = VersionManifest::parse(MANIFEST, REPOSITORY_HOST, From::BuiltIn, None).unwrap();
        let mut facts = Facts::default();
        facts.take(FactUpdate::Versions(Fact::Known {
            value: Arc::new(manifest),
            at: sample::NOW,
            via: FactSource::Curated,
        }));
        for (image, digit) in
            [(RUNS, 'a'), (CUSTOM, 'b'), (NEWER, 'c'), ("r.io/api:1", '9'), ("r.io/api:2", '2'), ("r.io/lone:2", '3')]
        {
            let fact = |via| Fact::Known { value: ResolvedImage::new(digest(digit), None), at: sample::NOW, via };
            facts.take(FactUpdate::Image(image.into(), fact(FactSource::Registry)));
            facts.take(FactUpdate::Engine(image.into(), fact(FactSource::Engine)));
            let whole = ImageRef::parse(image).unwrap().by_digest(&digest(digit));
            facts.take(FactUpdate::ImageInfo(
                whole,
                Fact::Failed { why: LookupError::Other("not asked".into()), at: sample::NOW },
            ));
        }
        facts
    }

    fn fix(group: &str, doc: &str, before: &str) -> Option<PermanentFix> {
        let group = GroupKey::parse(group).unwrap();
        of_pins(&group, &read(doc), &read(before), &world(), &facts())
    }

    fn of_database(doc: &str, before: &str) -> (Value, Vec<String>, Vec<String>) {
        let fix = fix("database/s", doc, before).unwrap();
        assert_eq!(fix.form, FixFormat::PgedgeApi);
        (serde_json::from_str(&fix.text).unwrap(), fix.holds, fix.notes)
    }

    fn opts(image: &str) -> Value {
        json!({ "swarm": { "image": image } })
    }

    fn image(image: &str) -> String {
        format!("image = '{image}'\n")
    }

    fn node(name: &str, image: &str) -> String {
        format!("[node.{name}]\nimage = '{image}'\n")
    }

    /// Adds the versions to an expected spec.
    fn spec(postgres: Option<&str>, mut rest: Value) -> Value {
        if let Some(postgres) = postgres {
            rest["postgres_version"] = postgres.into();
        }
        rest["spock_version"] = "5".into();
        rest
    }

    fn hold(cases: &[(String, Value, &[&str])]) {
        for (doc, spec, holds) in cases {
            let (found, held, _) = of_database(doc, "");
            assert_eq!((&found, held), (spec, holds.iter().map(ToString::to_string).collect()), "{doc}");
        }
    }

    #[test]
    fn a_database_keeps_its_pins_in_its_spec() {
        let (custom, newer) = (at(CUSTOM, 'b'), at(NEWER, 'c'));
        let n2 = json!([{ "name": "n2", "orchestrator_opts": opts(&at(RUNS, 'a')) }]);
        let whole = spec(Some("17.9"), json!({ "orchestrator_opts": opts(&custom) }));
        let both = spec(Some("17.9"), json!({ "orchestrator_opts": opts(&custom), "nodes": n2 }));
        let n1 = json!([{ "name": "n1", "postgres_version": "17.10", "orchestrator_opts": opts(&newer) }]);
        hold(&[
            (image(CUSTOM), whole.clone(), &["the database"]),
            // With pins at both levels, the db node gets its own image.
            (image(CUSTOM) + &node("n2", RUNS), both.clone(), &["the database", "n2"]),
            // Without an image of its own, the db node would use the database's image instead of the manifest's.
            (image(CUSTOM) + &node("n2", "manifest"), both, &["the database", "n2"]),
            // A pin of one db node, with another version: the version is set at the db node too.
            (node("n1", NEWER), spec(None, json!({ "nodes": n1 })), &["n1"]),
            // The same pin of all db nodes is set at the database.
            (
                node("n1", NEWER) + &node("n2", NEWER),
                spec(Some("17.10"), json!({ "orchestrator_opts": opts(&newer) })),
                &["the database"],
            ),
            // The requested versions take precedence. The Spock version is written in the API's format.
            (
                "postgres_version = '17.9'\nspock_version = '5.0.6'\n".to_owned() + &image(CUSTOM),
                whole,
                &["the database"],
            ),
        ]);
    }

    #[test]
    fn a_digest_is_kept_and_other_services_go_by_their_ids() {
        let pinned = |image: &str| spec(Some("17.9"), json!({ "orchestrator_opts": opts(image) }));
        let tools = json!({ "services": [{ "service_id": "tools", "orchestrator_opts": opts("r.io/tools:x") }] });
        let both = "[service.s-mcp-a]\nimage = 'r.io/tools:x'\n[service.s-mcp-b]\nimage = 'r.io/tools:x'\n";
        hold(&[
            (image(&at(CUSTOM, 'f')), pinned(&at(CUSTOM, 'f')), &["the database"]),
            (image(CUSTOM) + "floating = true\n", pinned(CUSTOM), &["the database"]),
            (both.to_owned(), spec(Some("17.9"), tools), &["tools"]),
        ]);
    }

    #[test]
    fn what_a_spec_cannot_say_is_told() {
        let one_instance = format!("image = '{CUSTOM}'\n[service.pg-n1-a]\nimage = '{NEWER}'\n");
        let (spec, holds, notes) = of_database(&one_instance, "");
        assert_eq!(
            (spec["orchestrator_opts"].clone(), holds),
            (opts(&at(CUSTOM, 'b')), vec!["the database".to_owned()])
        );
        assert!(notes[0].starts_with("n1 left out: its instances"), "{notes:?}");
        // A db node's options replace the database's options entirely.
        let (_, _, notes) = of_database(&format!("[node.n1]\nimage = '{CUSTOM}'\n"), "");
        assert!(notes.iter().any(|note| note.contains("replace all of the database's")), "{notes:?}");
        let (_, _, notes) = of_database(&format!("image = '{PG}:unheard-of'\n"), "");
        assert!(
            notes[0]
                .starts_with("no digest, so the tag may later point to a different image: pg-n1-a, pg-n1-b, pg-n2-c"),
            "{notes:?}"
        );
        let (_, _, notes) = of_database(&format!("image = '{CUSTOM}'\n[node.n1]\nimage = 'r.io/A:1'\n"), "");
        assert_eq!(notes[0], "left out (not a valid image reference): pg-n1-a, pg-n1-b");
    }

    #[test]
    fn what_falls_back_is_left_to_the_control_planes_manifest() {
        for (doc, before) in [("", format!("image = '{CUSTOM}'")), ("image = 'manifest'", String::new())] {
            let (spec, holds, notes) = of_database(doc, &before);
            assert_eq!((spec, holds), (json!({ "postgres_version": "17.9", "spock_version": "5" }), vec![]), "{doc}");
            let told = format!("pinnace's manifest has {}", at(RUNS, 'a'));
            assert!(notes[0].starts_with("n1 has no image in the spec") && notes[0].ends_with(&told), "{notes:?}");
        }
    }

    #[test]
    fn a_stack_keeps_them_in_its_file() {
        // The fix uses the running digest, not the digest that the tag points to today.
        let fix =
            fix("stack/shop", "[service.api]\nimage = 'r.io/api:1'\n[service.on]\nimage = 'r.io/on:2'", "").unwrap();
        let wanted =
            format!("services:\n  api:\n    image: {}\n  \"on\":\n    image: r.io/on:2", at("r.io/api:1", '1'));
        assert_eq!((fix.form, fix.text), (FixFormat::StackFile, wanted));
        assert_eq!(
            (fix.holds, fix.notes),
            (
                vec!["api".into(), "on".into()],
                vec!["no digest, so the tag may later point to a different image: shop_on".into()]
            )
        );
        for (text, wanted) in
            [("a", "a"), ("10.0.0.1:5000/a:1", "\"10.0.0.1:5000/a:1\""), ("No", "\"No\""), ("a b", "\"a b\"")]
        {
            assert_eq!(scalar(text), wanted);
        }
    }

    #[test]
    fn a_service_by_itself_is_a_command() {
        let fix = fix("service/lone", "image = 'r.io/lone:2'", "").unwrap();
        assert_eq!(fix.text, format!("docker service update --image {} lone", at("r.io/lone:2", '3')));
        assert_eq!(fix.describe(), "the permanent fix as a docker command: lone");
        assert_eq!(update(Some("a'b"), &[], "x y"), "docker service update --image 'a'\\''b' 'x y'");
    }

    #[test]
    fn nothing_pinned_is_nothing_to_keep() {
        for group in ["database/s", "stack/shop", "service/lone"] {
            assert_eq!(fix(group, "# nothing", ""), None, "{group}");
        }
        assert_eq!(fix("stack/shop", "[service.gone]\nimage = 'r.io/x:1'", ""), None);
    }

    #[test]
    fn a_plan_keeps_what_it_brings() {
        let (world, facts) = (world(), facts());
        let group = GroupKey::parse("stack/shop").unwrap();
        let planned = |text: &str| {
            plan(
                &Goal::Pins { group: group.clone(), text: text.to_owned(), set: std::collections::BTreeSet::new() },
                &PlanOptions::default(),
                &world,
                &facts,
                sample::NOW,
            )
            .plan
        };
        let mut made = planned("[service.api]\nimage = 'r.io/api:2'\n");
        let fix = of_plan(&made, &world, &facts).unwrap();
        assert_eq!(fix.text, format!("services:\n  api:\n    image: {}", at("r.io/api:2", '2')));
        // A rollback leaves no pin, so the fix keeps the rollback's target image.
        made.pins_after = None;
        for unit in &mut made.steps {
            (unit.action, unit.image_mut().unwrap().to.image) = (StepAction::Rollback, "r.io/api:0".into());
        }
        assert_eq!(of_plan(&made, &world, &facts).unwrap().text, "services:\n  api:\n    image: r.io/api:0");
        for unit in &mut made.steps {
            unit.action = StepAction::Blocked;
        }
        made.pins_after = Some("[service.api]\nimage = 'r.io/api:2'\n[service.on]\nimage = 'r.io/on:1'\n".into());
        let fix = of_plan(&made, &world, &facts).unwrap();
        assert_eq!(fix.holds, ["on"]);
        assert_eq!(fix.notes[0], "left out (blocked by an error): shop_api");
    }
}
