//! Edits the spec of a pgEdge database.
//!
//! An update replaces the whole spec, and deletes every db node and service that it omits. A request is therefore
//! always built from a spec that was just read.

use serde_json::{Value, json};

use super::{ImageLayout, NodeLayout, entries, text};
use crate::reference::ImageRef;
use crate::reference::tag::PgEdgeTag;
use crate::text::hash::sorted_hash;

const OPTIONS: &str = "orchestrator_opts";
const VERSION: &str = "postgres_version";

/// A database's spec as read from the control plane. The type does not implement `Debug`, because the spec may hold
/// secrets from the operator's spec file.
#[derive(Clone)]
pub struct DatabaseSpec {
    pub(super) spec: Value,
    tenant: Value,
}

fn image_in(part: &Value) -> Option<String> {
    part[OPTIONS]["swarm"]["image"].as_str().filter(|image| !image.is_empty()).map(str::to_owned)
}

/// Returns a copy of some `orchestrator_opts` with the image set, or with the image removed for `None`.
fn with_image(options: &Value, image: Option<&str>) -> Value {
    let mut swarm = options["swarm"].as_object().cloned().unwrap_or_default();
    match image {
        Some(image) => swarm.insert("image".to_owned(), image.into()),
        None => swarm.remove("image"),
    };
    let mut options = options.as_object().cloned().unwrap_or_default();
    options.insert("swarm".to_owned(), swarm.into());
    options.into()
}

/// Sets a key of a JSON object, or removes the key if `value` is `None`.
pub(super) fn put(part: &mut Value, key: &str, value: Option<Value>) {
    if let Some(object) = part.as_object_mut() {
        match value {
            Some(value) => object.insert(key.to_owned(), value),
            None => object.remove(key),
        };
    }
}

fn set_image(part: &mut Value, image: Option<&str>) {
    let options = with_image(&part[OPTIONS], image);
    put(part, OPTIONS, Some(options).filter(|options| *options != json!({ "swarm": {} })));
}

pub(super) fn each<'a>(spec: &'a mut Value, list: &str) -> impl Iterator<Item = &'a mut Value> + use<'a> {
    spec.get_mut(list).and_then(Value::as_array_mut).into_iter().flatten()
}

impl DatabaseSpec {
    /// Extracts the spec from the control plane's response about a database.
    ///
    /// # Errors
    /// Fails if the spec has no db nodes, because sending it back would delete them.
    pub fn of(database: &Value) -> Result<Self, String> {
        let nodes = entries(&database["spec"]["nodes"]);
        if nodes.is_empty() || !nodes.iter().all(|node| node["name"].is_string()) {
            return Err("the control plane's response has no spec with db nodes".to_owned());
        }
        Ok(Self { spec: database["spec"].clone(), tenant: database["tenant_id"].clone() })
    }

    pub fn layout(&self) -> ImageLayout {
        let spec = &self.spec;
        let node = |node: &Value| {
            let has_options = node[OPTIONS].is_object();
            let layout = NodeLayout {
                has_options,
                has_other_options: has_options && with_image(&node[OPTIONS], None) != with_image(&spec[OPTIONS], None),
                image: image_in(node),
                postgres_version: Some(text(&node[VERSION])).filter(|version| !version.is_empty()),
            };
            (text(&node["name"]), layout)
        };
        // From 0.11 on, a spec with an image may leave its versions to the tag.
        let version = |key: &str, of_tag: fn(PgEdgeTag) -> String| {
            let tag = || PgEdgeTag::parse(ImageRef::parse(&image_in(spec)?).ok()?.tag.as_deref()?);
            Some(text(&spec[key]))
                .filter(|version| !version.is_empty())
                .or_else(|| tag().map(of_tag))
                .unwrap_or_default()
        };
        ImageLayout {
            image: image_in(spec),
            postgres_version: version(VERSION, |tag| tag.postgres.to_string()),
            spock_version: version("spock_version", |tag| tag.spock.major().to_string()),
            nodes: entries(&spec["nodes"]).iter().map(node).collect(),
            services: entries(&spec["services"])
                .iter()
                .map(|service| (text(&service["service_id"]), image_in(service)))
                .collect(),
        }
    }

    pub(super) fn order(&self) -> Vec<String> {
        entries(&self.spec["nodes"]).iter().map(|node| text(&node["name"])).collect()
    }

    fn sorted_by<K: Ord>(mut self, key: impl Fn(String) -> K) -> Self {
        if let Some(nodes) = self.spec.get_mut("nodes").and_then(Value::as_array_mut) {
            nodes.sort_by_key(|node| key(text(&node["name"])));
        }
        self
    }

    /// Moves a pgEdge db node to the front of the spec, so that the control plane updates that db node first.
    #[must_use]
    pub fn with_first(self, db_node: Option<&str>) -> Self {
        self.sorted_by(|name| Some(name.as_str()) != db_node)
    }

    /// Returns a hash of the spec that ignores images, versions and the order of the db nodes.
    pub fn rest(&self) -> String {
        self.clone().sorted_by(|name| name).rest_in_order()
    }

    /// True if `hash` matches this spec, ignoring images and versions. Plans older than journal format 10 also hashed
    /// the order of the db nodes, and such a hash is accepted too.
    pub fn has_rest(&self, hash: &str) -> bool {
        self.rest() == hash || self.rest_in_order() == hash
    }

    fn rest_in_order(&self) -> String {
        let mut bare = self.layout();
        bare.image = None;
        bare.postgres_version.clear();
        bare.services.values_mut().for_each(|image| *image = None);
        for node in bare.nodes.values_mut() {
            (node.has_options, node.image, node.postgres_version) = (node.has_other_options, None, None);
        }
        sorted_hash(&self.clone().request(&bare))
    }

    /// Returns the body of the control plane request that sets the database's images and versions to those in `layout`.
    pub fn request(mut self, layout: &ImageLayout) -> Value {
        let shared = self.spec[OPTIONS].clone();
        set_image(&mut self.spec, layout.image.as_deref());
        put(&mut self.spec, VERSION, Some(layout.postgres_version.as_str().into()));
        for node in each(&mut self.spec, "nodes") {
            let Some(wanted) = layout.nodes.get(&text(&node["name"])) else { continue };
            // A db node that gets its own options must keep the database's volumes, networks and labels.
            let own = Some(&node[OPTIONS]).filter(|own| own.is_object()).unwrap_or(&shared);
            let options = wanted.has_options.then(|| with_image(own, wanted.image.as_deref()));
            put(node, OPTIONS, options);
            put(node, VERSION, wanted.postgres_version.clone().map(Value::from));
        }
        for service in each(&mut self.spec, "services") {
            let image = layout.services.get(&text(&service["service_id"])).cloned().flatten();
            set_image(service, image.as_deref());
        }
        let mut request = json!({ "spec": self.spec });
        put(&mut request, "tenant_id", Some(self.tenant).filter(Value::is_string));
        request
    }

    pub(super) fn uses_host(&self, id: &Value) -> bool {
        entries(&self.spec["nodes"]).iter().any(|node| entries(&node["host_ids"]).contains(id))
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    pub(crate) fn read() -> DatabaseSpec {
        let spec = json!({"database_name": "shop", "postgres_version": "17.9", "spock_version": "5", "memory": "2.1 GB",
            "of_a_later_version": 1, "orchestrator_opts": {"swarm": {"extra_labels": {"a": "b"}}},
            "nodes": [{"name": "n1", "host_ids": ["h1"]}, {"name": "n2", "host_ids": ["h2"]}],
            "services": [{"service_id": "rag", "config": {"pipelines": [{"model": "m"}]}}]});
        DatabaseSpec::of(&json!({"spec": spec, "tenant_id": "t"})).unwrap()
    }

    #[test]
    fn a_db_node_that_gets_an_image_keeps_the_options_of_its_database() {
        let mut layout = read().layout();
        layout.set_node("n1", Some("r/pg:1"), "17.10");
        let request = read().request(&layout);
        let first = &request["spec"]["nodes"][0];
        assert_eq!(first["orchestrator_opts"], json!({"swarm": {"extra_labels": {"a": "b"}, "image": "r/pg:1"}}));
        assert_eq!((&request["tenant_id"], &request["spec"]["of_a_later_version"]), (&json!("t"), &json!(1)));
        let posted = DatabaseSpec::of(&request).unwrap();
        assert_eq!((posted.layout(), posted.rest()), (layout, read().rest()));
        let turned = posted.with_first(Some("n2"));
        assert!(turned.order() == ["n2", "n1"] && turned.has_rest(&read().rest()));
    }

    #[test]
    fn versions_that_a_spec_leaves_out_are_those_of_its_tag() {
        let image = json!({"swarm": {"image": "r.io/pg:17.12-spock6.0.0-beta2-standard-1"}});
        let spec = json!({"spec": {"orchestrator_opts": image, "nodes": [{"name": "n1"}]}});
        let layout = DatabaseSpec::of(&spec).unwrap().layout();
        assert_eq!((layout.postgres_version.as_str(), layout.spock_version.as_str()), ("17.12", "6"));
    }
}
