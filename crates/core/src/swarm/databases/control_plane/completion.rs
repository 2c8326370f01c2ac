//! Restores the values that the control plane omits or rounds when it returns a spec, so that the spec can be sent
//! back.
//!
//! `memory` is rounded, but the database's services have the exact limit. Only the operator's spec file has the key of
//! an Azure repository and the secrets of supporting services. Control planes from 0.11 on preserve those secrets by
//! themselves.

use serde_json::Value;

use super::spec::{DatabaseSpec, each, put};
use super::{entries, text};
use crate::swarm::{SERVICE_ID, Service, is_postgres, member_of};

/// Keys in a supporting service's `config` that the control plane accepts only when it creates the service.
const INITIAL: [&str; 2] = ["init_token", "init_users"];
const AZURE_KEY: &str = "azure_key";

impl DatabaseSpec {
    /// True if the spec has a `memory` value that the control plane may have rounded.
    pub fn is_rounded(&self) -> bool {
        self.parts().any(|part| rounded_memory(part).is_some())
    }

    fn parts(&self) -> impl Iterator<Item = &Value> {
        entries(&self.spec["nodes"]).iter().chain(entries(&self.spec["services"])).chain([&self.spec])
    }

    /// Replaces each rounded `memory` with the exact limit of the corresponding swarm services, if they all agree.
    #[must_use]
    pub fn with_limits(mut self, services: &[Service]) -> Self {
        let mut heirs = Vec::new();
        for node in each(&mut self.spec, "nodes") {
            let name = text(&node["name"]);
            let own = services.iter().filter(|service| is_postgres(service) && member_of(service) == name);
            if node["memory"].is_string() { take_limit(node, own) } else { heirs.extend(own) }
        }
        take_limit(&mut self.spec, heirs.into_iter());
        for part in each(&mut self.spec, "services") {
            let id = text(&part["service_id"]);
            take_limit(part, services.iter().filter(|service| service.label(SERVICE_ID) == Some(&id)));
        }
        self
    }

    /// Lists the values that may be lost if the spec is sent back as it was read.
    pub fn losses(&self, keeps_secrets: bool) -> Vec<String> {
        let services = entries(&self.spec["services"]).iter().filter(|_| !keeps_secrets);
        let secrets = services.map(|service| format!("the secrets of service {}", text(&service["service_id"])));
        let lacks_key = self.parts().flat_map(repositories).any(|(_, repository)| lacks_azure_key(repository));
        let key = lacks_key.then(|| "the key of an Azure repository".to_owned());
        secrets.chain(key).chain(self.is_rounded().then(|| "the exact `memory`".to_owned())).collect()
    }

    /// Restores the values that the control plane omits or rounds when it returns a spec. They are taken from the
    /// operator's `file`, which holds a complete spec or a request that contains one. `keeps_secrets` is true if this
    /// control plane preserves the secrets that an update omits.
    ///
    /// # Errors
    /// Fails if the file lacks a part of the spec, or disagrees with the current spec.
    pub fn complete(&mut self, file: &Value, keeps_secrets: bool) -> Result<SpecCompletion, String> {
        if file.get("state").is_some() || file.get("database").is_some() {
            return Err("the file is a control plane response, which lacks the secrets too".to_owned());
        }
        let file = file.get("spec").unwrap_or(file);
        if file["database_name"] != self.spec["database_name"] {
            return Err(format!("the file's `database_name` is not `{}`", text(&self.spec["database_name"])));
        }
        let mut taken = Vec::from_iter(take_memory(&mut self.spec, file, "the database")?);
        taken.extend(take_azure_keys(&mut self.spec, file, "the database")?);
        let mut lacks_secrets = false;
        for (list, key, word) in [("nodes", "name", "db node"), ("services", "service_id", "service")] {
            for part in each(&mut self.spec, list) {
                let name = format!("{word} {}", text(&part[key]));
                let given = entries(&file[list]).iter().find(|given| given[key] == part[key]);
                let given = given.ok_or_else(|| format!("the file lacks {name}"))?;
                taken.extend(take_memory(part, given, &name)?);
                taken.extend(take_azure_keys(part, given, &name)?);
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

/// The values that were restored from the operator's spec file, because pgEdge's control plane omits or rounds them
/// when a database spec is read.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct SpecCompletion {
    /// The names of the values that were taken from the spec file, never the values themselves.
    pub(crate) taken: Vec<String>,
    /// True if the spec file has no secret for one of the supporting services.
    pub(crate) lacks_secrets: bool,
}

/// Returns the `memory` of a database, db node or service, unless that value is an exact number of bytes.
fn rounded_memory(part: &Value) -> Option<&str> {
    part["memory"].as_str().filter(|memory| memory.parse::<u64>().is_err())
}

/// True if `read`, a size that was rounded to two or three significant digits, could stand for `exact` bytes.
fn is_about(read: &str, exact: Option<u64>) -> bool {
    bytes(read).zip(exact).is_some_and(|(read, exact)| read.abs_diff(exact) <= read / 16)
}

fn take_limit<'a>(part: &mut Value, mut services: impl Iterator<Item = &'a Service>) {
    let Some(limit) = services.next().and_then(|first| first.memory_limit) else { return };
    if services.all(|other| other.memory_limit == Some(limit))
        && rounded_memory(part).is_some_and(|read| is_about(read, Some(limit)))
    {
        put(part, "memory", Some(limit.to_string().into()));
    }
}

/// Iterates over the backup and restore repositories in a part of the spec, each with its JSON pointer.
fn repositories(part: &Value) -> impl Iterator<Item = (String, &Value)> {
    let backups = (0..entries(&part["backup_config"]["repositories"]).len())
        .map(|at| format!("/backup_config/repositories/{at}"));
    let places = backups.chain(["/restore_config/repository".to_owned()]);
    places.filter_map(|place| part.pointer(&place).map(|repository| (place, repository)))
}

fn lacks_azure_key(repository: &Value) -> bool {
    repository["type"] == "azure" && repository[AZURE_KEY].as_str().is_none_or(str::is_empty)
}

fn take_azure_keys(part: &mut Value, given: &Value, name: &str) -> Result<Option<String>, String> {
    let what = format!("`{AZURE_KEY}` of {name}");
    let mut keys = Vec::new();
    for (place, read) in repositories(part).filter(|(_, read)| lacks_azure_key(read)) {
        let is_same =
            |other: &&Value| ["type", "azure_account", "azure_container"].iter().all(|key| other[key] == read[key]);
        let found = repositories(given).map(|(_, other)| other).filter(is_same).find(|other| !lacks_azure_key(other));
        keys.push((place, found.ok_or_else(|| format!("the file lacks the {what}"))?[AZURE_KEY].clone()));
    }
    let taken = (!keys.is_empty()).then_some(what);
    for (place, key) in keys {
        if let Some(repository) = part.pointer_mut(&place) {
            put(repository, AZURE_KEY, Some(key));
        }
    }
    Ok(taken)
}

fn take_memory(part: &mut Value, given: &Value, name: &str) -> Result<Option<String>, String> {
    let Some(read) = rounded_memory(part) else { return Ok(None) };
    let exact = given["memory"].as_str().ok_or_else(|| format!("the file lacks the `memory` of {name}"))?;
    if !is_about(read, bytes(exact)) {
        return Err(format!(
            "the `memory` of {name} is {} in the file, but currently about {}",
            text(&exact.into()),
            text(&read.into())
        ));
    }
    put(part, "memory", Some(exact.into()));
    Ok(Some(format!("`memory` of {name}")))
}

/// Parses a size into bytes. The control plane also accepts forms such as `500M` and `2Gi`.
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

/// Checks that `given` contains everything in `read`, and collects its additional keys in `added`. `Err` holds the key
/// that differs.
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
    use serde_json::json;

    use super::super::spec::tests::read;
    use super::*;
    use crate::sample;

    #[test]
    fn the_services_have_the_exact_memory() {
        let instance = |db_node: &str, limit: u64| {
            let mut service = Service { memory_limit: Some(limit), ..sample::service(db_node, "r/pg:1") };
            for (key, value) in [("database.id", "shop"), ("component", "postgres"), ("node.name", db_node)] {
                service.labels.insert(format!("pgedge.{key}"), value.into());
            }
            service
        };
        for (limits, memory) in [([2 << 30; 2], "2147483648"), ([2 << 30, 1 << 30], "2.1 GB"), ([1 << 30; 2], "2.1 GB")]
        {
            let spec = read().with_limits(&[instance("n1", limits[0]), instance("n2", limits[1])]);
            assert_eq!((&spec.spec["memory"], spec.losses(true).is_empty()), (&json!(memory), memory != "2.1 GB"));
        }
    }

    #[test]
    fn only_a_file_has_the_key_of_an_azure_repository() {
        let repository = json!({"type": "azure", "azure_account": "a", "azure_container": "c"});
        let mut spec = read();
        spec.spec["nodes"][1]["backup_config"] = json!({"repositories": [{"type": "s3"}, repository]});
        spec.spec["restore_config"] = json!({"repository": repository});
        assert!(spec.losses(true).contains(&"the key of an Azure repository".to_owned()));
        let mut file = spec.spec.clone();
        file["restore_config"]["repository"][AZURE_KEY] = json!("k1");
        assert_eq!(spec.clone().complete(&file, true).unwrap_err(), "the file lacks the `azure_key` of db node n2");
        file["nodes"][1]["backup_config"]["repositories"][1][AZURE_KEY] = json!("k2");
        spec.complete(&file, true).unwrap();
        assert_eq!(spec.spec, file);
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
            ("/memory", json!("1GiB"), "currently about 2.1 GB"),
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
