//! Finds what a stack file states, and Docker accepts without applying it: the options of an existing volume, secret or
//! config, and keys that the engine is too old for. `network_options` does the same for networks.

use futures_util::future::join_all;
use pinnace_core::plan::Resource;
use pinnace_core::swarm::{MOUNTS, Node, STACK, Service, candidates};
use pinnace_core::text::problem::Problem;
use serde_json::{Map, Value};

use crate::docker::client::encoded;
use crate::docker::stored_form::too_new;
use crate::docker::{Docker, DockerError, ServiceRevision};

/// Compares the request `wanted` with the secret or config that exists. Docker only ever updates their labels.
pub(super) fn of_resource(resource: Resource, wanted: &Value, found: &Value) -> Option<Problem> {
    let differs = |field: &str| driver(&wanted[field]) != driver(&found["Spec"][field]);
    let keys = [("driver", "Driver"), ("template_driver", "Templating")].into_iter();
    let keys: Vec<&str> = keys.filter_map(|(key, field)| differs(field).then_some(key)).collect();
    let word = resource.word();
    let why = format!("differs from the file in {}, and Docker cannot change a {word}", keys.join(", "));
    (!keys.is_empty()).then(|| Problem::new(why, format!("give the {word} a new name in the file")))
}

/// Reports the keys of a posted spec that an engine with the API version `api` drops.
pub(super) fn by_old_engine(posted: &Value, api: &str) -> Option<Problem> {
    let keys = too_new(posted, api);
    let why = format!("this version of Docker ignores {}", keys.join(", "));
    (!keys.is_empty()).then(|| Problem::new(why, "upgrade Docker, or change the file"))
}

fn driver(driver: &Value) -> (&str, Map<String, Value>) {
    (driver["Name"].as_str().unwrap_or_default(), entries(&driver["Options"]))
}

fn entries(map: &Value) -> Map<String, Value> {
    map.as_object().cloned().unwrap_or_default()
}

/// The options with which a volume is created.
struct VolumeOptions {
    driver: String,
    options: Map<String, Value>,
    labels: Map<String, Value>,
}

impl VolumeOptions {
    fn new(driver: &Value, options: &Value, labels: &Value) -> Self {
        let driver = driver.as_str().unwrap_or_default().trim_end_matches(":latest").to_owned();
        Self { driver, options: entries(options), labels: entries(labels) }
    }

    fn of_mount(mount: &Value) -> Self {
        let volume = &mount["VolumeOptions"];
        Self::new(&volume["DriverConfig"]["Name"], &volume["DriverConfig"]["Options"], &volume["Labels"])
    }

    /// Reads the options of an existing volume. Returns `None` if they cannot be compared with `self`: a plugin need
    /// not report the options, and a template in them has been filled in.
    fn comparable(&self, volume: &Value) -> Option<Self> {
        let found = Self::new(&volume["Driver"], &volume["Options"], &volume["Labels"]);
        let mut texts = self.options.values().chain(self.labels.values()).filter_map(Value::as_str);
        (found.driver() == "local" && !texts.any(|text| text.contains("{{"))).then_some(found)
    }

    fn driver(&self) -> &str {
        if self.driver.is_empty() { "local" } else { &self.driver }
    }

    /// Lists the stack file's keys in which `self` differs from the volume `found`. If a stack did not create the
    /// volume, only what the file states is compared.
    fn differences(&self, found: &Self) -> Vec<&'static str> {
        let is_of_file = self.labels.contains_key(STACK) && found.labels.contains_key(STACK);
        let lacks_label =
            self.labels.iter().any(|(name, value)| name != STACK && found.labels.get(name) != Some(value));
        let all = [
            ("driver", (is_of_file || !self.driver.is_empty()) && self.driver() != found.driver()),
            ("driver_opts", (is_of_file || !self.options.is_empty()) && self.options != found.options),
            ("labels", lacks_label),
        ];
        all.into_iter().filter_map(|(key, differs)| differs.then_some(key)).collect()
    }
}

fn named_volumes(spec: &Value) -> impl Iterator<Item = (&str, &Value)> {
    let mounts = spec.pointer(MOUNTS).and_then(Value::as_array).into_iter().flatten();
    let volumes = mounts.filter(|mount| mount["Type"] == "volume");
    volumes.filter_map(|mount| Some((mount["Source"].as_str().filter(|name| !name.is_empty())?, mount)))
}

impl Docker {
    /// Reports the volumes that exist with other options than in `spec`, which describes `service`.
    ///
    /// A node's volumes can be read only through its own engine. Without `node_host`, a volume on another node is
    /// assumed to have the options in the service's current or previous spec. Nobody can have recreated the volume
    /// without stopping the service, which overwrites the previous spec.
    pub(super) async fn differing_volumes(
        &self,
        service: &Service,
        spec: &Value,
        now: Option<&ServiceRevision>,
    ) -> Result<Vec<Problem>, DockerError> {
        let previous: Option<Value> = now.and_then(|now| serde_json::from_str(now.previous.as_deref()?).ok());
        let mut problems = Vec::new();
        for (name, mount) in named_volumes(spec) {
            let wanted = VolumeOptions::of_mount(mount);
            let earlier = now.map(|now| &now.spec).into_iter().chain(&previous).flat_map(named_volumes);
            let mut earlier = earlier.filter(|(own, _)| *own == name).map(|(_, mount)| VolumeOptions::of_mount(mount));
            let assumed =
                earlier.find_map(|earlier| Some(wanted.differences(&earlier)).filter(|keys| !keys.is_empty()));
            let assumed = assumed.unwrap_or_default();
            let here = self.volume_differences(name, &wanted).await.unwrap_or_else(|| assumed.clone());
            if here.is_empty() && assumed.is_empty() && wanted.options.is_empty() {
                continue;
            }

            let (info, nodes) = tokio::try_join!(self.info(), self.nodes())?;
            let on_node = async |node: &Node| {
                if node.id == info.engine.node {
                    return Some(here.clone());
                }
                self.engine_of(&node.id).await?.ok()?.volume_differences(name, &wanted).await
            };
            let found = join_all(candidates(service, nodes.iter()).into_iter().map(on_node)).await;
            let mut keys = found.iter().map(|keys| keys.as_ref().unwrap_or(&assumed));
            problems.extend(keys.find(|keys| !keys.is_empty()).map(|keys| {
                let why = format!(
                    "the volume {name} differs from the file in {}, and Docker cannot change a volume",
                    keys.join(", ")
                );
                Problem::new(why, "give the volume a new name in the file, and copy any data that it must keep")
            }));
        }
        Ok(problems)
    }

    /// Lists the keys in which this engine's volume `name` differs from `wanted`. Returns `None` if that is not known.
    async fn volume_differences(&self, name: &str, wanted: &VolumeOptions) -> Option<Vec<&'static str>> {
        match self.get::<Value>("reading a volume", &format!("/volumes/{}", encoded(name))).await {
            Err(fault) if fault.is_not_found() => Some(Vec::new()),
            // A proxy may refuse the call.
            read => Some(wanted.differences(&wanted.comparable(&read.ok()?)?)),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_volume_that_no_stack_created_may_have_options_that_the_file_lacks() {
        let volume = |options: Value, labels: Value| VolumeOptions::new(&Value::Null, &options, &labels);
        let (nfs, of_stack) = (json!({ "type": "nfs" }), json!({ STACK: "shop" }));
        for (wanted, found, keys) in [
            (volume(json!({}), of_stack.clone()), volume(nfs.clone(), Value::Null), &[][..]),
            (volume(Value::Null, Value::Null), volume(nfs.clone(), of_stack.clone()), &[]),
            (volume(json!({}), of_stack.clone()), volume(nfs.clone(), of_stack.clone()), &["driver_opts"]),
            (volume(nfs, of_stack), volume(Value::Null, Value::Null), &["driver_opts"]),
        ] {
            assert_eq!(wanted.differences(&found), keys);
        }
    }

    #[test]
    fn a_key_that_the_engine_drops_is_named() {
        let mounts = json!([{ "VolumeOptions": { "Subpath": "a" }, "Consistency": "cached" }]);
        let posted = json!({ "TaskTemplate": { "ContainerSpec": { "Mounts": mounts, "OomScoreAdj": 0 } } });
        assert_eq!(by_old_engine(&posted, "1.44").unwrap().why, "this version of Docker ignores volume.subpath");
        assert_eq!(by_old_engine(&posted, "1.45"), None);
    }
}
