//! Converts the images and versions in a pgEdge database spec to a pin document.
//!
//! The input format is defined in `api/apiv1/design/database.go` of `github.com/pgEdge/control-plane`. The spec may
//! stand alone, or be wrapped in an API request or response. In the control plane's stored form, the key `swarm` is
//! called `docker`. Ignored fields are reported by name only, because a spec contains passwords.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use serde_json::{Map, Value};

use crate::finding::{Code, Finding, Severity};
use crate::pins::{MANIFEST, PinScope, set};
use crate::swarm::{GroupKey, GroupKind, SERVICE_ID};
use crate::text::sanitize::clean;
use crate::world::World;

/// The maximum number of ignored fields to list in a finding.
const NAMES: usize = 12;
const FIX_SPEC: &str = "fix the spec and import it again";

/// A pin document made from a database spec, with findings about what could not be imported.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PinImport {
    pub text: String,
    /// A one-line summary of what was imported.
    pub told: String,
    /// Findings about fields that were ignored, or that mean something different in a pin document.
    pub remarks: Vec<Finding>,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ImportError {
    /// The text is not valid JSON. The string is the parser's error message.
    #[error("the text is not valid JSON: {0}")]
    Syntax(String),
    #[error("a pgEdge spec describes a database, and {0} is not a database")]
    NoDatabase(GroupKey),
    #[error("this is not a pgEdge spec: it has no versions, `orchestrator_opts` or `nodes`")]
    NoSpec,
    /// The JSON is an error response instead of a spec. The string is the response's message.
    #[error("this is an HTTP error response, not a spec: {0}")]
    ErrorAnswer(String),
}

impl ImportError {
    pub fn hint(&self) -> &'static str {
        match self {
            Self::Syntax(_) => "copy the whole text, from the first brace to the last",
            Self::NoDatabase(_) => "write pins as TOML: `image = \"…\"`",
            Self::ErrorAnswer(_) => "fix the request that produced this file",
            Self::NoSpec => "use the `spec` object from a request to pgEdge's API, or from its response",
        }
    }
}

/// True if the text starts like a JSON object, which a pin document never does.
pub fn is_json(text: &str) -> bool {
    let inner = text.trim_start().strip_prefix('{').map(str::trim_start);
    inner.is_some_and(|inner| inner.starts_with(['"', '}']))
}

/// Converts a pgEdge database spec in JSON to a pin document.
///
/// # Errors
///
/// Fails if the group is not a database, or if the text is not a database spec.
pub fn import(text: &str, group: &GroupKey, world: &World) -> Result<PinImport, ImportError> {
    let value = serde_json::from_str::<Value>(text).map_err(|error| ImportError::Syntax(error.to_string()));
    let as_text = |value: &Value| {
        ["/message", "/error", "/errors/0/message"].iter().find_map(|at| value.pointer(at)?.as_str().map(clean))
    };
    if let Some(words) =
        value.as_ref().ok().filter(|value| value.get("spec").or(value.get("nodes")).is_none()).and_then(as_text)
    {
        return Err(ImportError::ErrorAnswer(crate::text::sanitize::cut(words, 200)));
    }
    if group.kind != GroupKind::Database {
        return Err(ImportError::NoDatabase(group.clone()));
    }
    let value = value?;
    let mut reader = DatabaseSpecReader { group, world, remarks: Vec::new(), names: BTreeSet::new() };
    let spec = reader.find(&value).ok_or(ImportError::NoSpec)?;
    let read = reader.spec(spec);
    if !reader.names.is_empty() {
        let shown = reader.names.iter().take(NAMES).map(String::as_str).collect::<Vec<_>>().join(", ");
        let more = reader.names.len().saturating_sub(NAMES);
        let more = if more == 0 { String::new() } else { format!(", and {more} more") };
        let message = format!("not imported, because pins only set images: {shown}{more}");
        reader.remark(message, "change these settings through the control plane");
    }
    Ok(PinImport { text: read.text(group), told: read.describe(), remarks: reader.remarks })
}

#[derive(Default)]
struct ImportedPins {
    postgres: Option<String>,
    spock: Option<String>,
    /// The pins, in the order in which they are written to the document.
    pins: Vec<(PinScope, String)>,
}

impl ImportedPins {
    fn text(&self, group: &GroupKey) -> String {
        let mut text = format!("# Image pins of database \"{}\", imported from pgEdge's spec.\n", clean(&group.name));
        for (key, version) in [("postgres_version", &self.postgres), ("spock_version", &self.spock)] {
            if let Some(version) = version {
                let _ = writeln!(text, "{key} = {}", toml::Value::from(version.as_str()));
            }
        }
        self.pins.iter().fold(text, |text, (key, image)| set(&text, key, image))
    }

    fn describe(&self) -> String {
        let name = |key: &PinScope| match key {
            PinScope::Group => "the database".to_owned(),
            PinScope::Member(name) | PinScope::Service(name) => clean(name),
        };
        let names: Vec<String> = self.pins.iter().map(|(key, _)| name(key)).collect();
        let images =
            if names.is_empty() { "no image".to_owned() } else { format!("the images of {}", names.join(", ")) };
        let versions = if self.postgres.is_some() || self.spock.is_some() { ", and versions" } else { "" };
        format!("imported from pgEdge's spec: {images}{versions}")
    }
}

/// The `orchestrator_opts` object of a database, a db node or a supporting service.
struct ImportedOptions {
    image: Option<String>,
}

struct DatabaseSpecReader<'a> {
    group: &'a GroupKey,
    world: &'a World,
    remarks: Vec<Finding>,
    /// The names of the fields that were not imported.
    names: BTreeSet<String>,
}

impl DatabaseSpecReader<'_> {
    fn remark(&mut self, message: String, hint: &str) {
        let subject = self.group.to_string();
        self.remarks.push(Finding::new(Severity::Info, Code::PinUnknown, subject, message).hint(hint));
    }

    /// Finds the spec object in a bare spec, an API request or an API response.
    fn find<'v>(&mut self, value: &'v Value) -> Option<&'v Map<String, Value>> {
        let whole = value.as_object()?;
        let whole = whole.get("database").and_then(Value::as_object).unwrap_or(whole);
        if let Some(id) = whole.get("id").and_then(Value::as_str)
            && id != self.group.name
        {
            let message = format!("the spec is for database `{}`", clean(id));
            self.remark(message, "check that the spec also applies to this database");
        }
        let spec = whole.get("spec").and_then(Value::as_object).unwrap_or(whole);
        let known = ["postgres_version", "spock_version", "orchestrator_opts", "nodes"];
        known.iter().any(|key| spec.contains_key(*key)).then_some(spec)
    }

    fn spec(&mut self, spec: &Map<String, Value>) -> ImportedPins {
        let mut read = ImportedPins {
            postgres: self.text(spec.get("postgres_version"), "postgres_version"),
            spock: self.text(spec.get("spock_version"), "spock_version"),
            pins: Vec::new(),
        };
        let opts = self.opts(spec.get("orchestrator_opts"), "orchestrator_opts");
        let shared = opts.and_then(|opts| opts.image);
        read.pins.extend(shared.clone().map(|image| (PinScope::Group, image)));
        let mut versions = Vec::new();
        for (at, node) in self.list(spec.get("nodes"), "nodes").iter().enumerate() {
            let Some(name) = self.named(node, "name", "nodes", at) else { continue };
            self.rest(node, &["name", "postgres_version", "orchestrator_opts"], "nodes[].");
            versions.push((name.clone(), self.text(node.get("postgres_version"), "nodes[].postgres_version")));
            let opts = self.opts(node.get("orchestrator_opts"), "nodes[].orchestrator_opts");
            let image = match opts {
                Some(ImportedOptions { image: None }) if shared.is_some() => {
                    Some(self.pin_for_node_without_image(&name))
                }
                Some(ImportedOptions { image }) => image,
                None => None,
            };
            if let Some(image) = image {
                self.add(&mut read, PinScope::Member(name), image);
            }
        }
        // A pin document has one version for the whole database. Use the version of the db nodes if they all agree.
        let mut all: Vec<&Option<String>> = versions.iter().map(|(_, version)| version).collect();
        all.dedup();
        if let (None, [Some(only)]) = (&read.postgres, all.as_slice()) {
            read.postgres = Some(only.clone());
        }
        for (name, version) in &versions {
            if let Some(own) = version.as_ref().filter(|_| *version != read.postgres) {
                let message =
                    format!("{} sets its own postgres version, {}, which is not imported", clean(name), clean(own));
                self.remark(
                    message,
                    "pin the db node's image instead: a pin file has one version for the whole database",
                );
            }
        }
        for (at, service) in self.list(spec.get("services"), "services").iter().enumerate() {
            // A supporting service's image applies to every Swarm service with the same service ID.
            let Some(id) = self.named(service, "service_id", "services", at) else { continue };
            self.rest(service, &["service_id", "orchestrator_opts"], "services[].");
            let opts = self.opts(service.get("orchestrator_opts"), "services[].orchestrator_opts");
            let Some(image) = opts.and_then(|opts| opts.image) else { continue };
            let (group, world) = (self.group, self.world);
            let mine = world.members(group).filter(|service| service.label(SERVICE_ID) == Some(&id));
            let names: Vec<String> = mine.map(|service| service.name.clone()).collect();
            if names.is_empty() {
                let message =
                    format!("{group} has no service `{}` in the swarm, so that image is not imported", clean(&id));
                self.remark(message, "pin the service once it exists");
            }
            for name in names {
                self.add(&mut read, PinScope::Service(name), image.clone());
            }
        }
        let taken = ["postgres_version", "spock_version", "orchestrator_opts", "nodes", "services"];
        // These fields surround the spec in a request or response.
        let around = ["id", "tenant_id", "created_at", "updated_at", "state", "instances", "service_instances"];
        self.rest(spec, &[&taken[..], &around[..]].concat(), "");
        read
    }

    /// Handles a pgEdge db node whose `orchestrator_opts` have no image. Adds a finding, and returns the special pin
    /// `manifest`, which selects the image from pgEdge's list of versions.
    ///
    /// In pgEdge, a db node's options replace the database's options entirely, so the node does not inherit the
    /// database's image.
    fn pin_for_node_without_image(&mut self, name: &str) -> String {
        let message = format!(
            "the orchestrator_opts of {0} have no image and override the database's, so pgEdge runs the manifest's \
             image in {0}",
            clean(name)
        );
        self.remark(message, "keep the line `image = \"manifest\"`; without it, the database's image is used here");
        MANIFEST.to_owned()
    }

    fn add(&mut self, read: &mut ImportedPins, key: PinScope, image: String) {
        if let Some((_, known)) = read.pins.iter_mut().find(|(known, _)| *known == key) {
            *known = image;
            return self.remark(format!("{key} appears twice: the last one is used"), "keep one of them");
        }
        read.pins.push((key, image));
    }

    /// Reads an `orchestrator_opts` object. Returns `None` if the value is missing, `null` or not an object.
    fn opts(&mut self, value: Option<&Value>, path: &str) -> Option<ImportedOptions> {
        let value = value.filter(|value| !value.is_null())?;
        let Some(all) = value.as_object() else {
            self.remark(format!("`{path}` is not imported: it must be an object"), FIX_SPEC);
            return None;
        };
        self.rest(all, &["swarm", "docker"], &format!("{path}."));
        let mut images = Vec::new();
        for form in ["swarm", "docker"] {
            let path = format!("{path}.{form}");
            match all.get(form) {
                None | Some(Value::Null) => {}
                Some(Value::Object(opts)) => {
                    self.rest(opts, &["image"], &format!("{path}."));
                    images.extend(self.text(opts.get("image"), &format!("{path}.image")));
                }
                Some(_) => self.remark(format!("`{path}` is not imported: it must be an object"), FIX_SPEC),
            }
        }
        if images.windows(2).any(|two| two[0] != two[1]) {
            self.remark(format!("`{path}` has two images: the one under `swarm` is used"), "keep one of them");
        }
        Some(ImportedOptions { image: images.into_iter().next() })
    }

    /// Reads a JSON string. Returns `None` if the value is missing, `null`, blank or not a string.
    fn text(&mut self, value: Option<&Value>, path: &str) -> Option<String> {
        match value? {
            Value::String(text) => Some(text.trim().to_owned()).filter(|text| !text.is_empty()),
            Value::Null => None,
            _ => {
                self.remark(format!("`{path}` is not imported: it must be a quoted string"), FIX_SPEC);
                None
            }
        }
    }

    fn list<'v>(&mut self, value: Option<&'v Value>, path: &str) -> Vec<&'v Map<String, Value>> {
        let Some(value) = value.filter(|value| !value.is_null()) else { return Vec::new() };
        let found: Option<Vec<_>> = value.as_array().and_then(|all| all.iter().map(Value::as_object).collect());
        if found.is_none() {
            self.remark(format!("`{path}` is not imported: it must be a list of objects"), FIX_SPEC);
        }
        found.unwrap_or_default()
    }

    fn named(&mut self, object: &Map<String, Value>, key: &str, path: &str, at: usize) -> Option<String> {
        let name = object.get(key).and_then(Value::as_str).map(str::trim).filter(|name| !name.is_empty());
        if name.is_none() {
            self.remark(format!("`{path}[{at}]` is not imported: it has no `{key}`"), FIX_SPEC);
        }
        name.map(str::to_owned)
    }

    /// Records the names of all fields that are not in `taken`. Values are never recorded, because they may be
    /// passwords.
    fn rest(&mut self, all: &Map<String, Value>, taken: &[&str], path: &str) {
        let left = all.keys().filter(|key| !taken.contains(&key.as_str()));
        self.names.extend(left.map(|key| format!("{path}{}", clean(key).chars().take(40).collect::<String>())));
    }
}

#[cfg(test)]
mod tests {
    // Table tests of the import: a body of pgEdge's API, and the resulting pin document.

    use super::*;
    use crate::pins::{PinDoc, read};
    use crate::sample;
    use crate::world::Observation;

    const PG: &str = "ghcr.io/pgedge/pgedge-postgres";

    /// The request bodies of pgEdge control-plane pull request 401, including a password.
    const NODES: &str = r#""nodes": [{ "name": "n1", "host_ids": ["host-1", "host-2", "host-3"] }]"#;
    const USERS: &str = r#""database_name": "storefront", "database_users": [{ "username": "admin", "password": "hunter2",
    "db_owner": true, "attributes": ["SUPERUSER", "LOGIN"] }], "postgres_version": "17.9", "spock_version": "5""#;

    fn request(rest: &str) -> String {
        format!(r#"{{ "id": "storefront", "spec": {{ {USERS}, {rest} }} }}"#)
    }

    fn opts(image: &str) -> String {
        format!(r#""orchestrator_opts": {{ "swarm": {{ "image": "{image}" }} }}"#)
    }

    fn world() -> World {
        let mut services = Vec::new();
        for (name, component, member) in [
            ("pg-n1-a", "postgres", "n1"),
            ("pg-n2-b", "postgres", "n2"),
            ("mcp-a", "service", ""),
            ("mcp-b", "service", ""),
        ] {
            let mut service = sample::service(name, "r/pg:0");
            let id = if member.is_empty() { "tools" } else { "" };
            for (key, value) in [("pgedge.component", component), ("pgedge.node.name", member), (SERVICE_ID, id)] {
                service.labels.insert(key.into(), value.into());
            }
            service.labels.insert("pgedge.database.id".into(), "storefront".into());
            services.push(service);
        }
        let mut world = World::default();
        world.apply(Observation::Services(services), sample::NOW);
        world
    }

    fn taken(text: &str) -> PinImport {
        assert!(is_json(text), "{text}");
        let taken = import(text, &GroupKey::parse("database/storefront").unwrap(), &world()).unwrap();
        assert!(!format!("{taken:?}").contains("hunter2"), "what a spec holds besides is not kept: {taken:?}");
        taken
    }

    /// Imports a spec. Returns the pin document, the pins in short form, and the messages of the findings.
    fn doc(text: &str) -> (PinDoc, Vec<(String, String)>, Vec<String>) {
        let taken = taken(text);
        let doc = read(&taken.text);
        assert!(doc.slips.is_empty(), "{}: {:?}", taken.text, doc.slips);
        let short =
            |(key, image): (&PinScope, &String)| (format!("{key:?}"), image.rsplit('/').next().unwrap().to_owned());
        let pins = doc.pins.iter().map(short).collect();
        (doc, pins, taken.remarks.into_iter().map(|remark| remark.message).collect())
    }

    fn pins(all: &[(&str, &str)]) -> Vec<(String, String)> {
        all.iter().map(|(key, image)| ((*key).to_owned(), (*image).to_owned())).collect()
    }

    #[test]
    fn the_bodies_of_the_pull_request() {
        let custom = format!("{PG}:my-custom-image");
        let manifest = format!("{PG}:17.9-spock5.0.6-standard-2");
        let (db, node) = (format!("{PG}:db-level-image"), format!("{PG}:node-level-image"));
        let both = format!(r#""nodes": [{{ "name": "n1", "host_ids": ["host-1"], {} }}], {}"#, opts(&node), opts(&db));
        for (body, wanted) in [
            (request(NODES), vec![]),
            (request(&format!("{NODES}, {}", opts(&custom))), vec![("Group", "pgedge-postgres:my-custom-image")]),
            (
                request(&both),
                vec![
                    ("Group", "pgedge-postgres:db-level-image"),
                    ("Member(\"n1\")", "pgedge-postgres:node-level-image"),
                ],
            ),
            (
                request(&format!("{NODES}, {}", opts(&manifest))),
                vec![("Group", "pgedge-postgres:17.9-spock5.0.6-standard-2")],
            ),
        ] {
            let (doc, found, told) = doc(&body);
            assert_eq!(found, pins(&wanted), "{body}");
            assert_eq!((doc.postgres_version.as_deref(), doc.spock_version.as_deref()), (Some("17.9"), Some("5")));
            let names = "not imported, because pins only set images: database_name, database_users, nodes[].host_ids";
            assert_eq!(told, [names], "{body}");
            // The spec alone, and a response around it, give the same result.
            let spec = body.strip_prefix(r#"{ "id": "storefront", "spec": "#).unwrap().strip_suffix(" }").unwrap();
            let answer = format!(r#"{{"database": {body}, "task": {{"status": "pending"}}, "warnings": ["x"]}}"#);
            assert_eq!(taken(spec).text, taken(&body).text);
            assert_eq!(taken(&answer).text, taken(&body).text);
        }
        assert_eq!(
            taken(&request(&both)).told,
            "imported from pgEdge's spec: the images of the database, n1, and versions"
        );
        assert_eq!(
            taken(&request(&both)).text,
            format!(
                "# Image pins of database \"storefront\", imported from pgEdge's spec.\npostgres_version = \"17.9\"\nspock_version = \"5\"\nimage = \"{db}\"\n\n[node.n1]\nimage = \"{node}\"\n"
            )
        );
    }

    #[test]
    fn options_of_a_db_node_are_taken_as_a_whole() {
        let labels = r#""orchestrator_opts": { "swarm": { "extra_labels": { "a": "b" } } }"#;
        let body = format!(r#"{{ {}, "nodes": [{{ "name": "n1", {labels} }}, {{ "name": "n2" }}] }}"#, opts("r/pg:1"));
        let (_, found, told) = doc(&body);
        assert_eq!(found, pins(&[("Group", "pg:1"), ("Member(\"n1\")", "manifest")]), "n2 has none of its own");
        assert!(told[0].starts_with("the orchestrator_opts of n1 have no image"), "{told:?}");
        assert_eq!(told[1], "not imported, because pins only set images: nodes[].orchestrator_opts.swarm.extra_labels");
        // If the database names no image, a db node has none to inherit.
        let (_, found, told) = doc(&format!(r#"{{ "nodes": [{{ "name": "n1", {labels} }}] }}"#));
        assert_eq!((found, told.len()), (vec![], 1), "{told:?}");
        let (_, found, _) =
            doc(&format!(r#"{{ {}, "nodes": [{{ "name": "n1", "orchestrator_opts": null }}] }}"#, opts("r/pg:1")));
        assert_eq!(found, pins(&[("Group", "pg:1")]));
    }

    #[test]
    fn other_forms() {
        // This is the control plane's stored form. A blank string counts as no image.
        let stored = r#"{ "orchestrator_opts": { "docker": { "image": " r/pg:1 ", "resolved_image": "r/pg:0" } } }"#;
        let (_, found, told) = doc(stored);
        assert_eq!(found, pins(&[("Group", "pg:1")]));
        assert_eq!(told, ["not imported, because pins only set images: orchestrator_opts.docker.resolved_image"]);
        let (_, found, told) = doc(r#"{ "orchestrator_opts": { "swarm": { "image": "  " } } }"#);
        assert_eq!((found, told), (vec![], vec![]));
        let (_, found, told) =
            doc(r#"{ "orchestrator_opts": { "swarm": { "image": "r/a:1" }, "docker": { "image": "r/a:2" } } }"#);
        assert_eq!((found, told.len()), (pins(&[("Group", "a:1")]), 1), "{told:?}");
        // Other services are pinned by their names in the swarm.
        let (_, found, told) = doc(&format!(
            r#"{{ "nodes": [], "services": [{{ "service_id": "tools", {0} }}, {{ "service_id": "gone", {0} }}] }}"#,
            opts("r/mcp:1")
        ));
        assert_eq!(found, pins(&[("Service(\"mcp-a\")", "mcp:1"), ("Service(\"mcp-b\")", "mcp:1")]));
        assert!(told[0].contains(" has no service `gone` in the swarm"), "{told:?}");
    }

    #[test]
    fn versions_of_db_nodes() {
        let of = |database: &str, n1: &str, n2: &str| {
            let node = |name: &str, version: &str| format!(r#"{{ "name": "{name}", "postgres_version": {version} }}"#);
            let (n1, n2) = (node("n1", n1), node("n2", n2));
            let (doc, _, told) = doc(&format!(r#"{{ "postgres_version": {database}, "nodes": [{n1}, {n2}] }}"#));
            (doc.postgres_version, told.len())
        };
        assert_eq!(of("null", "\"17.9\"", "\"17.9\""), (Some("17.9".into()), 0));
        assert_eq!(of("\"17.9\"", "\"17.10\"", "null"), (Some("17.9".into()), 1));
        assert_eq!(of("null", "\"17.10\"", "null"), (None, 1));
        assert_eq!(of("17.10", "null", "null"), (None, 1), "a number has lost its last digit");
    }

    #[test]
    fn what_makes_no_sense_is_told_and_the_rest_is_taken() {
        let body = format!(
            r#"{{ "id": "other", "spec": {{ {}, "nodes": [{{ "host_ids": [] }}, {{ "name": "n1", "orchestrator_opts": 3 }}],
        "services": 7, "\u001b[31mx": 1 }} }}"#,
            opts("r/pg:1")
        );
        let (_, found, told) = doc(&body);
        assert_eq!(found, pins(&[("Group", "pg:1")]));
        assert_eq!(
            told,
            [
                "the spec is for database `other`",
                "`nodes[0]` is not imported: it has no `name`",
                "`nodes[].orchestrator_opts` is not imported: it must be an object",
                "`services` is not imported: it must be a list of objects",
                "not imported, because pins only set images: x",
            ]
        );
        let (_, found, told) =
            doc(r#"{ "nodes": [{ "name": "n1", "orchestrator_opts": { "swarm": { "image": "r/a:1" } } },
        { "name": "n1", "orchestrator_opts": { "swarm": { "image": "r/a:2" } } }] }"#);
        assert_eq!((found, told.len()), (pins(&[("Member(\"n1\")", "a:2")]), 1));
    }

    #[test]
    fn what_is_no_spec() {
        let (world, group) = (world(), GroupKey::parse("database/storefront").unwrap());
        let failed = |text: &str, group: &GroupKey| import(text, group, &world).unwrap_err();
        assert!(matches!(failed("{ \"nodes\": [", &group), ImportError::Syntax(why) if why.contains("line 1 column")));
        assert_eq!(failed("{ \"a\": 1 }", &group), ImportError::NoSpec);
        assert_eq!(failed("[]", &group), ImportError::NoSpec);
        let stack = GroupKey::parse("stack/shop").unwrap();
        assert_eq!(
            failed("{}", &stack).to_string(),
            "a pgEdge spec describes a database, and stack/shop is not a database"
        );
        for (text, json) in [("", false), ("image = \"{\"", false), ("{ image = 1 }", false), (" {\r\n\"a\": 1}", true)]
        {
            assert_eq!(is_json(text), json, "{text}");
        }
    }

    /// Importing an exported permanent fix gives the original pins.
    #[test]
    fn there_and_back() {
        use crate::image::registry::Facts;
        use crate::pinning::export::of_pins;
        let (world, group) = (world(), GroupKey::parse("database/storefront").unwrap());
        let digest = format!("@sha256:{}", "1".repeat(64));
        let text = format!(
            "image = \"{PG}:17.9-spock5.0.6-a-1{digest}\"\n[node.n2]\nimage = \"{PG}:17.9-spock5.0.6-b-1{digest}\"\n[service.mcp-a]\nimage = \"r/mcp:1{digest}\"\n[service.mcp-b]\nimage = \"r/mcp:1{digest}\"\n"
        );
        let before = read(&text);
        let fix = of_pins(&group, &before, &before, &world, &Facts::default()).unwrap();
        let back = import(&fix.text, &group, &world).unwrap();
        assert_eq!(read(&back.text).pins, before.pins);
        assert_eq!(back.remarks, []);
    }
}
