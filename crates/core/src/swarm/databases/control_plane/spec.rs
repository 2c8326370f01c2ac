//! The edit of a database's spec. An update replaces the whole spec, and deletes each db node and service that it leaves out. So
//! what is posted is always the spec that was just read; a file only gives back what reading loses: the secrets in the `config` of
//! services, which only 0.11 and later keep by themselves, and `memory`, which comes back rounded.

use serde_json::{Value, json};

use super::{ImageLayout, NodeLayout, entries, text};
use crate::reference::ImageRef;
use crate::reference::tag::PgEdgeTag;
use crate::text::hash::sorted_hash;

const OPTIONS: &str = "orchestrator_opts";
const VERSION: &str = "postgres_version";
/// Keys of a service's `config` that only its creation takes.
const INITIAL: [&str; 2] = ["init_token", "init_users"];

/// A spec as it was read. It has no `Debug`: once completed, it holds secrets.
#[derive(Clone)]
pub struct DatabaseSpec {
    spec: Value,
    tenant: Value,
}

fn image_in(part: &Value) -> Option<String> {
    part[OPTIONS]["swarm"]["image"].as_str().filter(|image| !image.is_empty()).map(str::to_owned)
}

/// Returns the options of a database, a db node or a service with this image.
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

/// Sets a key of an object, or removes it.
fn put(part: &mut Value, key: &str, value: Option<Value>) {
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

fn each<'a>(spec: &'a mut Value, list: &str) -> impl Iterator<Item = &'a mut Value> + use<'a> {
    spec.get_mut(list).and_then(Value::as_array_mut).into_iter().flatten()
}

impl DatabaseSpec {
    /// Takes the spec from the answer about a database.
    ///
    /// # Errors
    /// If it has no db nodes: posting it would delete them.
    pub fn of(database: &Value) -> Result<Self, String> {
        let nodes = entries(&database["spec"]["nodes"]);
        if nodes.is_empty() || !nodes.iter().all(|node| node["name"].is_string()) {
            return Err("the control plane's answer has no spec with db nodes".to_owned());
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

    /// Returns the hash of all but the layout.
    pub fn rest(&self) -> String {
        let mut bare = self.layout();
        bare.image = None;
        bare.postgres_version.clear();
        bare.services.values_mut().for_each(|image| *image = None);
        for node in bare.nodes.values_mut() {
            (node.has_options, node.image, node.postgres_version) = (node.has_other_options, None, None);
        }
        sorted_hash(&self.clone().request(&bare))
    }

    /// Returns the body of the update that leads to a layout.
    pub fn request(mut self, layout: &ImageLayout) -> Value {
        let shared = self.spec[OPTIONS].clone();
        set_image(&mut self.spec, layout.image.as_deref());
        put(&mut self.spec, VERSION, Some(layout.postgres_version.as_str().into()));
        for node in each(&mut self.spec, "nodes") {
            let Some(wanted) = layout.nodes.get(&text(&node["name"])) else { continue };
            // A db node that gets options must keep the database's volumes, networks and labels.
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

    /// Lists what posting the spec as it was read may lose.
    pub fn losses(&self, keeps_secrets: bool) -> Vec<String> {
        let services = entries(&self.spec["services"]).iter().filter(|_| !keeps_secrets);
        let secrets = services.map(|service| format!("the secrets of service {}", text(&service["service_id"])));
        let mut parts = entries(&self.spec["nodes"]).iter().chain(entries(&self.spec["services"])).chain([&self.spec]);
        secrets.chain(parts.any(|part| part["memory"].is_string()).then(|| "the exact `memory`".to_owned())).collect()
    }

    /// Takes what reading loses from the operator's complete spec, alone or in a request.
    ///
    /// # Errors
    /// If the file lacks a part of the spec, or describes another state of it.
    pub fn complete(&mut self, file: &Value, keeps_secrets: bool) -> Result<SpecCompletion, String> {
        if file.get("state").is_some() || file.get("database").is_some() {
            return Err("it is an answer of the control plane, which lacks the secrets too".to_owned());
        }
        let file = file.get("spec").unwrap_or(file);
        if file["database_name"] != self.spec["database_name"] {
            return Err(format!("its `database_name` is not `{}`", text(&self.spec["database_name"])));
        }
        let mut taken = Vec::from_iter(take_memory(&mut self.spec, file, "the database")?);
        let mut lacks_secrets = false;
        for (list, key, word) in [("nodes", "name", "db node"), ("services", "service_id", "service")] {
            for part in each(&mut self.spec, list) {
                let name = format!("{word} {}", text(&part[key]));
                let given = entries(&file[list]).iter().find(|given| given[key] == part[key]);
                let given = given.ok_or_else(|| format!("it lacks {name}"))?;
                taken.extend(take_memory(part, given, &name)?);
                if list == "services" && !keeps_secrets {
                    let secrets = take_config(part, given, &name)?.join(", ");
                    lacks_secrets |= secrets.is_empty();
                    taken.push(format!("{} of {name}", if secrets.is_empty() { "no secret" } else { &secrets }));
                }
            }
        }
        Ok(SpecCompletion { taken, lacks_secrets })
    }
}

/// What the operator's file added to a spec that was read.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct SpecCompletion {
    /// Names only, never values.
    pub(crate) taken: Vec<String>,
    /// Set if it has no secret for one of the services.
    pub(crate) lacks_secrets: bool,
}

fn take_memory(part: &mut Value, given: &Value, name: &str) -> Result<Option<String>, String> {
    let Some(read) = part["memory"].as_str() else { return Ok(None) };
    let exact = given["memory"].as_str().ok_or_else(|| format!("it lacks the `memory` of {name}"))?;
    // The answer has two or three digits.
    if bytes(read).zip(bytes(exact)).is_none_or(|(read, exact)| read.abs_diff(exact) > read / 16) {
        return Err(format!(
            "the `memory` of {name} is {} there, and about {} now",
            text(&exact.into()),
            text(&read.into())
        ));
    }
    put(part, "memory", Some(exact.into()));
    Ok(Some(format!("`memory` of {name}")))
}

/// Reads a size; the control plane also takes `500M` and `2Gi`.
fn bytes(text: &str) -> Option<u64> {
    crate::text::size::read(text).or_else(|| crate::text::size::read(&format!("{text}B")))
}

fn take_config(service: &mut Value, given: &Value, name: &str) -> Result<Vec<String>, String> {
    let mut config = given["config"].clone();
    for key in INITIAL {
        put(&mut config, key, None);
        if let Some(read) = service.get_mut("config") {
            put(read, key, None);
        }
    }
    let mut added = Vec::new();
    compare(&service["config"], &config, &mut added)
        .map_err(|key| format!("`{key}` of {name} differs from the current value"))?;
    if config.is_object() {
        put(service, "config", Some(config));
    }
    Ok(added)
}

/// Checks that `given` has all that was `read`, and lists the keys that it adds. `Err` holds the key that differs.
fn compare(read: &Value, given: &Value, added: &mut Vec<String>) -> Result<(), String> {
    match (read, given) {
        (Value::Object(_) | Value::Null, Value::Object(_) | Value::Null) => {
            let new = given.as_object().into_iter().flatten().filter(|(key, _)| read.get(key).is_none());
            added.extend(new.map(|(key, _)| format!("`{}`", text(&key.as_str().into()))));
            read.as_object().into_iter().flatten().try_for_each(|(key, value)| {
                let name = |inner: String| if inner == "config" { text(&key.as_str().into()) } else { inner };
                compare(value, &given[key], added).map_err(name)
            })
        }
        (Value::Array(read), Value::Array(given)) if read.len() == given.len() => {
            read.iter().zip(given).try_for_each(|(read, given)| compare(read, given, added))
        }
        _ if read == given => Ok(()),
        _ => Err("config".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read() -> DatabaseSpec {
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
    }

    #[test]
    fn versions_that_a_spec_leaves_out_are_those_of_its_tag() {
        let image = json!({"swarm": {"image": "r.io/pg:17.12-spock6.0.0-beta2-standard-1"}});
        let spec = json!({"spec": {"orchestrator_opts": image, "nodes": [{"name": "n1"}]}});
        let layout = DatabaseSpec::of(&spec).unwrap().layout();
        assert_eq!((layout.postgres_version.as_str(), layout.spock_version.as_str()), ("17.12", "6"));
    }

    #[test]
    fn a_file_gives_back_secrets_and_limits_and_nothing_else() {
        let mut file = read().spec;
        file["memory"] = json!("2GiB");
        file["port"] = json!(1);
        file["services"][0]["config"] = json!({"init_token": "t", "pipelines": [{"model": "m", "api_key": "k"}]});
        let mut spec = read();
        assert_eq!(
            spec.complete(&file, false).unwrap().taken,
            ["`memory` of the database", "`api_key` of service rag"]
        );
        assert_eq!(spec.spec["services"][0]["config"], json!({"pipelines": [{"model": "m", "api_key": "k"}]}));
        assert_eq!((&spec.spec["memory"], &spec.spec["port"]), (&json!("2GiB"), &Value::Null));
        for (pointer, value, why) in [
            ("/memory", json!("1GiB"), "about 2.1 GB now"),
            ("/nodes", json!([{"name": "n1"}]), "lacks db node n2"),
            ("/services", json!([]), "lacks service rag"),
            ("/services/0/config/pipelines/0/model", json!("other"), "`model` of service rag"),
            ("/database_name", json!("other"), "is not `shop`"),
        ] {
            let mut file = file.clone();
            *file.pointer_mut(pointer).unwrap() = value;
            assert!(read().complete(&file, false).unwrap_err().contains(why), "{pointer}");
        }
    }
}
