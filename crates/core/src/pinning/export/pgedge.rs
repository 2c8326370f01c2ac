//! Builds the permanent fix for a pgEdge database: a fragment of the database spec that sets the images.
//!
//! A db node's `orchestrator_opts` replace the database's options entirely. An image that all db nodes share is
//! therefore set on the database, and a db node gets its own options only if its image differs.

use std::collections::BTreeSet;

use serde::Serialize;

use crate::pinning::export::{ExportedService, FixInput, RenderedFix};
use crate::pinning::requested_versions;
use crate::pins::PinScope;
use crate::reference::tag::{PgEdgeTag, Version};
use crate::swarm::{SERVICE_ID, Service, is_postgres, member_of};
use crate::text::{clean, grouped};

#[derive(Default, Serialize)]
struct ExportedDatabaseSpec {
    #[serde(skip_serializing_if = "Option::is_none")]
    postgres_version: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    spock_version: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    orchestrator_opts: Option<OrchestratorOpts>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    nodes: Vec<DatabaseNode>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    services: Vec<SupportingService>,
}

#[derive(Serialize)]
struct OrchestratorOpts {
    swarm: SwarmOpts,
}

#[derive(Serialize)]
struct SwarmOpts {
    image: String,
}

#[derive(Serialize)]
struct DatabaseNode {
    name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    postgres_version: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    orchestrator_opts: Option<OrchestratorOpts>,
}

#[derive(Serialize)]
struct SupportingService {
    service_id: String,
    orchestrator_opts: OrchestratorOpts,
}

fn instances<'a>(source: &FixInput<'a>) -> impl Iterator<Item = &'a Service> {
    source.world.members(source.group).filter(|service| is_postgres(service))
}

fn opts(image: &str) -> OrchestratorOpts {
    OrchestratorOpts { swarm: SwarmOpts { image: clean(image) } }
}

/// A db node, the image that all of its instances share, and the PostgreSQL and Spock versions in the image's tag.
struct DatabaseNodeImage<'a> {
    name: String,
    image: &'a str,
    /// True if the image comes from the version manifest instead of being written in a pin.
    by_manifest: bool,
    versions: Option<(String, String)>,
}

/// Formats the fragment of the database spec as JSON. The text is empty if the fragment would set nothing.
pub(super) fn fragment(source: &FixInput<'_>, kept: &[ExportedService<'_>]) -> RenderedFix {
    let (mut spec, mut holds, mut notes) = (ExportedDatabaseSpec::default(), Vec::new(), Vec::new());
    let found =
        grouped(kept.iter().filter(|kept| is_postgres(kept.service)).map(|kept| (member_of(kept.service), kept)));
    let mut members = Vec::new();
    for (name, of_node) in found {
        let Some(first) = of_node.first() else { continue };
        let image = &first.image.text;
        // An instance that is not part of the fix keeps its current image.
        let is_alike = |service: &Service| {
            let kept = of_node.iter().find(|kept| kept.service.id == service.id);
            kept.map_or(service.image(), |kept| kept.image.text.as_str()) == image
        };
        if !instances(source).all(|service| member_of(service) != name || is_alike(service)) {
            let name = clean(&name);
            notes.push(format!(
                "{name} left out: its instances are pinned to different images, but pgEdge allows one per db node"
            ));
            continue;
        }
        let tag = first.image.tag.as_deref().and_then(PgEdgeTag::parse);
        let versions = tag.map(|tag| (tag.postgres.to_string(), tag.spock.major().to_string()));
        members.push(DatabaseNodeImage { name, image, by_manifest: first.by_manifest, versions });
    }

    let shared = shared(source, &members);
    (spec.postgres_version, spec.spock_version) = versions(source, &members);
    if let Some(image) = shared {
        spec.orchestrator_opts = Some(opts(image));
        holds.push("the database".to_owned());
    }
    for member in &members {
        // A db node without an image uses the database's image, or else the image in the version manifest.
        let own = if member.by_manifest { shared.is_some() } else { shared != Some(member.image) };
        let asked = member.versions.as_ref().map(|(postgres, _)| postgres.clone());
        let postgres_version = asked.filter(|asked| {
            source.doc.postgres_version.is_none() && Some(asked.as_str()) != spec.postgres_version.as_deref()
        });
        if own {
            holds.push(clean(&member.name));
        } else if member.by_manifest {
            notes.push(format!(
                "{} has no image in the spec, so the control plane uses its own manifest; pinnace's manifest has {}",
                clean(&member.name),
                clean(member.image)
            ));
        }
        if own || postgres_version.is_some() {
            let orchestrator_opts = own.then(|| opts(member.image));
            spec.nodes.push(DatabaseNode { name: clean(&member.name), postgres_version, orchestrator_opts });
        }
    }
    for entry in kept.iter().filter(|kept| !is_postgres(kept.service)) {
        let Some(id) = entry.service.label(SERVICE_ID).filter(|id| !id.is_empty()) else {
            notes.push(format!("{} left out: it has no label {SERVICE_ID}", clean(&entry.service.name)));
            continue;
        };
        if let Some(known) = spec.services.iter().find(|known| known.service_id == id) {
            if known.orchestrator_opts.swarm.image != entry.image.text {
                let name = clean(&entry.service.name);
                notes.push(format!("{name} left out: pgEdge allows one image for all instances of {}", clean(id)));
            }
            continue;
        }
        spec.services.push(SupportingService { service_id: clean(id), orchestrator_opts: opts(&entry.image.text) });
        holds.push(clean(id));
    }
    if !spec.nodes.iter().all(|node| node.orchestrator_opts.is_none()) {
        notes.push(
            "a db node's orchestrator_opts replace all of the database's: repeat the database's other options there"
                .to_owned(),
        );
    } else if spec.orchestrator_opts.is_some() {
        notes.push(
            "a db node with its own orchestrator_opts ignores the database's: set the image there too".to_owned(),
        );
    }
    let empty = spec.orchestrator_opts.is_none()
        && spec.nodes.is_empty()
        && spec.services.is_empty()
        && spec.postgres_version.is_none();

    // The API has no partial update, and deletes anything that a request omits.
    let path = format!("/v1/databases/{}", clean(&source.group.name));
    let nodes: BTreeSet<String> = instances(source).map(member_of).collect();
    let nodes = clean(&Vec::from_iter(nodes).join(", "));
    notes.extend([
        "do not send this fragment alone: the API replaces the whole spec, and deletes every db node and service that \
         is left out"
            .to_owned(),
        "requires control plane 0.10.0-rc.1 or later (`GET /v1/version`): 0.9.0 accepts the image but ignores it"
            .to_owned(),
        format!(
            "get the current `spec` (`GET {path}`), merge these fields into it, matching nodes by `name` and services \
             by `service_id`, and send the whole spec (`POST {path}`), with every db node (seen here: {nodes}) and \
             the `tenant_id`, if any"
        ),
    ]);
    if source.world.members(source.group).any(|service| !is_postgres(service)) {
        notes.push(
            "the API omits the secrets in each service's `config`: add them again before you send the spec".to_owned(),
        );
    }

    let text = if empty { String::new() } else { serde_json::to_string_pretty(&spec).unwrap_or_default() };
    (text, holds, notes)
}

/// Returns the image to set for the whole database: the image of the database-wide pin, or else the image that all db
/// nodes share.
fn shared<'a>(source: &FixInput<'_>, members: &[DatabaseNodeImage<'a>]) -> Option<&'a str> {
    let named = || members.iter().filter(|member| !member.by_manifest);
    let of_group = |member: &&DatabaseNodeImage<'_>| {
        let services = source.world.members(source.group).filter(|service| member_of(service) == member.name);
        let mut keys = services.filter_map(|service| source.doc.effective(source.group, service).map(|(key, _)| key));
        keys.any(|key| *key == PinScope::Group)
    };
    if let Some(member) = named().find(of_group) {
        return Some(member.image);
    }
    let first = named().next()?.image;
    let names: BTreeSet<String> = instances(source).map(member_of).collect();
    (names.len() == members.len() && members.iter().all(|member| !member.by_manifest && member.image == first))
        .then_some(first)
}

/// Returns the database's PostgreSQL and Spock versions: the versions in the pin document, or else the versions that
/// all db nodes share.
fn versions(source: &FixInput<'_>, members: &[DatabaseNodeImage<'_>]) -> (Option<String>, Option<String>) {
    let of = |service: &Service| {
        let kept = members.iter().find(|member| member.name == member_of(service));
        kept.and_then(|member| member.versions.clone()).or_else(|| {
            requested_versions(source.doc, service, source.world).map(|asked| (asked.postgres, asked.spock))
        })
    };
    let known: Option<Vec<_>> = instances(source).map(of).collect();
    let one = |pick: fn(&(String, String)) -> &String| {
        let mut found: Vec<&String> = known.iter().flatten().map(pick).collect();
        found.dedup();
        if let [one] = found.as_slice() { Some((*one).clone()) } else { None }
    };
    // The API accepts Spock's major version only.
    let major = |text: &String| Version::parse(text).map(|version| version.major().to_string());
    (
        source.doc.postgres_version.clone().or_else(|| one(|(postgres, _)| postgres)),
        source.doc.spock_version.as_ref().and_then(major).or_else(|| one(|(_, spock)| spock)),
    )
}
