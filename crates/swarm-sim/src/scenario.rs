//! Builds a world from a scenario: a TOML file that describes a swarm's objects, history and faults.
//!
//! `docs/development/scenarios.md` describes the format. Start at [`Scenario::read`] and [`Scenario::world`].
//!
//! `expand` resolves includes, templates and placeholders, and `tables` deserializes the result. `images` and
//! `services` define the entries, and `step_times` parses their times.

mod expand;
mod images;
mod services;
mod step_times;
mod tables;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::json;

use super::faults::PlannedFault;
use super::world::time::{Nanos, SECOND};
use super::world::{Engine, World};
use expand::IncludeReader;
use images::{DocumentText, ImageText, RegistryText, RemovedManifestText, SeesText, TagText};
pub use services::merge_spec;
pub(crate) use services::pinned;
use services::{ChangeText, ServiceText};
use step_times::{MomentText, SpanText, StepTime};

/// A parsed scenario file, which describes the objects, history and faults of a simulated swarm.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Scenario {
    /// The seed of ids and other random values.
    seed: u64,
    /// The time at which the simulation starts. `None` means the current time.
    start: Option<MomentText>,
    /// How long the world has already been running when the simulation starts. The default is 30 seconds.
    settled: Option<SpanText>,
    engine: Option<EngineText>,
    control_plane: Option<crate::world::control_plane::ControlPlane>,
    #[serde(rename = "node", deserialize_with = "tables::each")]
    nodes: Vec<NodeText>,
    #[serde(rename = "network")]
    networks: Vec<String>,
    #[serde(rename = "registry", deserialize_with = "tables::each")]
    registries: Vec<RegistryText>,
    #[serde(rename = "image", deserialize_with = "tables::each")]
    images: Vec<ImageText>,
    #[serde(rename = "tag", deserialize_with = "tables::each")]
    tags: Vec<TagText>,
    #[serde(deserialize_with = "tables::each")]
    gone: Vec<RemovedManifestText>,
    #[serde(deserialize_with = "tables::each")]
    engine_sees: Vec<SeesText>,
    #[serde(rename = "document", deserialize_with = "tables::each")]
    documents: Vec<DocumentText>,
    #[serde(rename = "service", deserialize_with = "tables::each")]
    services: Vec<ServiceText>,
    #[serde(rename = "change", deserialize_with = "tables::each")]
    changes: Vec<ChangeText>,
    #[serde(rename = "fault", deserialize_with = "tables::each")]
    faults: Vec<PlannedFault>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct EngineText {
    version: String,
    api: Option<u32>,
    min_api: Option<u32>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct NodeText {
    name: String,
    manager: bool,
    architecture: Option<String>,
    availability: Option<String>,
    labels: BTreeMap<String, String>,
    clock_ahead: i64,
}

/// An action in the scenario's history, which is replayed before the simulation starts.
#[derive(Clone, Copy, Debug)]
enum Step<'a> {
    Push(&'a ImageText),
    Tag(&'a TagText),
    Remove(&'a RemovedManifestText),
    Change(&'a ChangeText),
}

fn wrong(what: impl std::fmt::Display) -> String {
    format!("the scenario: {what}")
}

impl Scenario {
    /// Parses a scenario that includes no other files.
    ///
    /// # Errors
    /// Returns a message if the scenario is invalid.
    pub fn read(text: &str) -> Result<Self, String> {
        Self::read_with(text, &|_| Err("only a file can include another one".to_owned()))
    }

    /// Parses a scenario, and calls `files` to read each included file.
    pub(crate) fn read_with(text: &str, files: IncludeReader<'_>) -> Result<Self, String> {
        let table = expand::table(text, files).map_err(wrong)?;
        let expanded = expand::expand(table).map_err(wrong)?;
        let table = serde_json::to_value(expanded).and_then(serde_json::from_value).map_err(wrong)?;
        tables::typed(table).map_err(wrong)
    }

    /// Builds the world, and returns the scenario's faults for the caller to schedule. The simulation starts at `now`
    /// unless the scenario sets a start time.
    ///
    /// # Errors
    /// Returns a message if an entry is inconsistent.
    pub fn world(&self, now: Nanos) -> Result<(World, Vec<PlannedFault>), String> {
        let start = self.start.as_ref().map_or(Ok(now), |start| start.at(now)).map_err(wrong)?;
        let settled = self.settled.as_ref().map_or(Ok(30 * SECOND), SpanText::nanos).map_err(wrong)?;
        let begun = start.saturating_sub(settled);
        let mut world = World::new(self.seed, begun);
        if let Some(engine) = &self.engine {
            let release = Engine::release(&engine.version);
            let (minor, least) = (engine.api.unwrap_or(release.minor), engine.min_api.unwrap_or(release.least));
            world.engine = Engine { minor, least, ..release };
        }
        for node in &self.nodes {
            Self::node(&mut world, node)?;
        }
        for network in &self.networks {
            world.add_network(network, "overlay");
        }
        for registry in &self.registries {
            registry.found(&mut world)?;
        }
        let steps = self.steps(start)?;
        let (first, past) = steps.split_at(steps.partition_point(|(at, _)| at.is_none()));
        for (_, step) in first {
            step.take(&mut world, start)?;
        }
        for service in &self.services {
            service.create(&mut world)?;
        }
        if let Some(plane) = &self.control_plane {
            world.start_control_plane(plane.clone(), services::lay);
        }
        for (at, step) in past {
            let at = at.filter(|at| (begun..=start).contains(at));
            let outside = || wrong(format!("{step}: its `at` is not within the time the world had to settle"));
            world.tick(at.ok_or_else(outside)?);
            step.take(&mut world, start)?;
        }
        world.tick(start);
        for sees in &self.engine_sees {
            sees.set(&mut world)?;
        }
        for document in &self.documents {
            document.set(&mut world);
        }
        Ok((world, self.faults.clone()))
    }

    /// Returns the steps of the scenario's history, sorted by time. A step without a time runs before the services are
    /// created.
    fn steps(&self, start: Nanos) -> Result<Vec<(Option<Nanos>, Step<'_>)>, String> {
        let mut images: Vec<&ImageText> = self.images.iter().collect();
        images.sort_by_key(|image| image.age().map(Reverse));
        let images = images.into_iter().map(|image| (image.when(), Step::Push(image)));
        let tags = self.tags.iter().map(|tag| (tag.when(), Step::Tag(tag)));
        let gone = self.gone.iter().map(|gone| (StepTime::past(gone.at.as_ref()), Step::Remove(gone)));
        let changes = self.changes.iter().map(|change| (StepTime::past(change.at.as_ref()), Step::Change(change)));
        let mut steps = Vec::new();
        for (when, step) in images.chain(tags).chain(gone).chain(changes) {
            let at = match when {
                StepTime::First => None,
                StepTime::Start => Some(start),
                StepTime::At(moment) => Some(moment.at(start).map_err(|why| wrong(format!("{step}: {why}")))?),
            };
            steps.push((at, step));
        }
        steps.sort_by_key(|(at, _)| *at);
        Ok(steps)
    }

    fn node(world: &mut World, node: &NodeText) -> Result<(), String> {
        let id = world.add_node(&node.name, node.manager, node.architecture.as_deref().unwrap_or("x86_64"));
        world.set_clock(&id, node.clock_ahead).map_err(|refusal| wrong(refusal.message))?;
        if node.labels.is_empty() && node.availability.is_none() {
            return Ok(());
        }
        let found = world.find_node(&id).map_err(|refusal| wrong(refusal.message))?;
        let availability = node.availability.as_deref().unwrap_or("active");
        let spec = json!({ "Role": found.role, "Availability": availability, "Labels": node.labels });
        let version = found.index;
        world
            .update_node(&id, version, &spec)
            .map_err(|refusal| wrong(format!("node {}: {}", node.name, refusal.message)))
    }
}

impl Step<'_> {
    fn take(self, world: &mut World, start: Nanos) -> Result<(), String> {
        match self {
            Self::Push(image) => image.push(world, start),
            Self::Tag(tag) => tag.set(world),
            Self::Remove(gone) => gone.remove(world),
            Self::Change(change) => change.make(world),
        }
    }
}

impl std::fmt::Display for Step<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Push(image) => write!(f, "image {}", image.reference),
            Self::Tag(tag) => write!(f, "tag {}", tag.reference),
            Self::Remove(gone) => write!(f, "gone {}", gone.reference),
            Self::Change(change) => write!(f, "change {}", change.subject()),
        }
    }
}

/// Returns the time on the system clock, as opposed to the simulated time.
pub fn outside() -> Nanos {
    let since = std::time::SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    Nanos::try_from(since.as_nanos()).unwrap_or(1_800_000_000 * SECOND)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::world::images::{Registry, reference};
    use crate::world::model::TaskState;
    use crate::world::{PullError, time};

    pub(super) const HOST: &str = "r.example:5000";

    /// Builds the world of a scenario, after adding one node and one registry to the text.
    pub(super) fn world(text: &str) -> Result<World, String> {
        let text = format!("[[node]]\nname = \"a\"\nmanager = true\n[[registry]]\nname = \"{HOST}\"\n{text}");
        let text = text.replace("HOST", HOST);
        let now = time::parse("2026-11-20").unwrap();
        Scenario::read(&text).and_then(|scenario| scenario.world(now)).map(|(world, _)| world)
    }

    pub(super) fn registry(world: &World) -> &Registry {
        &world.registries[HOST]
    }

    /// Returns the state and error of a service's newest task.
    fn last_task(world: &World, name: &str) -> (TaskState, String) {
        let id = world.find_service(name).unwrap().id.clone();
        let task = world.tasks_of(&id).max_by_key(|task| task.index).unwrap();
        (task.state, task.err.clone())
    }

    #[test]
    fn an_image_has_everything_it_was_given() {
        let text = r#"
        [[image]]
        ref = "HOST/base:12"
        oci = true
        platforms = ["linux/amd64", "linux/arm64/v8"]
        files = ["/etc/os"]
        [[image]]
        ref = "HOST/app:1"
        oci = true
        platforms = ["linux/arm64/v8"]
        base = "HOST/base:12"
        annotate_base = true
        annotate = "both"
        annotations = { a = "b" }
        labels = { c = "d" }
        files = { "/app" = "program", "/bin/app" = { link = "/app" } }
        layers = [["/conf"]]
        compression = "zstd"
        entrypoint = ["/app"]
        cmd = []
        user = "26"
        ports = ["80/tcp"]
        health = ["NONE"]
        workdir = "/"
        volumes = ["/data"]
        env = ["A=1"]
        stop_signal = "SIGINT"
        history = ["COPY app"]
        size = 20000
        claimed = 100
    "#;
        let world = world(text).unwrap();
        let found = registry(&world).find(&reference(&format!("{HOST}/app:1")).unwrap()).unwrap();
        let manifest: Value = serde_json::from_slice(&found.body).unwrap();
        assert_eq!(manifest["layers"].as_array().unwrap().len(), 4, "the base's, two of its own, one only claimed");
        assert_eq!(manifest["layers"][1]["mediaType"], "application/vnd.oci.image.layer.v1.tar+zstd");
        assert_eq!(manifest["annotations"]["a"], "b");
        assert_eq!(manifest["annotations"]["org.opencontainers.image.base.name"], format!("{HOST}/base:12"));
        let size: u64 = manifest["layers"].as_array().unwrap().iter().map(|line| line["size"].as_u64().unwrap()).sum();
        assert!(size >= 20000);
        let config = &registry(&world).repositories["app"].blobs[manifest["config"]["digest"].as_str().unwrap()];
        let config: Value = serde_json::from_slice(config).unwrap();
        assert_eq!((&config["architecture"], &config["variant"]), (&json!("arm64"), &json!("v8")));
        for (key, value) in [
            ("Labels", json!({ "c": "d" })),
            ("Entrypoint", json!(["/app"])),
            ("Cmd", Value::Null),
            ("User", json!("26")),
            ("ExposedPorts", json!({ "80/tcp": {} })),
            ("Healthcheck", json!({ "Test": ["NONE"] })),
            ("Volumes", json!({ "/data": {} })),
            ("Env", json!(["A=1"])),
            ("StopSignal", json!("SIGINT")),
        ] {
            assert_eq!(config["config"][key], value, "{key}");
        }
    }

    #[test]
    fn what_happens_later_happens_to_what_runs() {
        let text = r#"
        [[image]]
        ref = "HOST/app:1"
        [[image]]
        ref = "HOST/app:1"
        salt = "again"
        later = true
        [[image]]
        ref = "HOST/old:1"
        [[tag]]
        ref = "HOST/old:1.0"
        of = "HOST/old:1"
        [[tag]]
        ref = "HOST/app:moved"
        of = "HOST/app:1"
        later = true
        [[gone]]
        ref = "HOST/old:1.0"
        [[service]]
        name = "app"
        image = "HOST/app:1"
        pinned = true
        [[service]]
        name = "old"
        image = "HOST/old:1"
        pinned = true
    "#;
        let world = world(text).unwrap();
        let image = |name: &str| world.find_service(name).unwrap().spec.image.clone();
        for name in ["app", "old"] {
            assert_eq!(last_task(&world, name).0, TaskState::Running, "{name}");
        }
        let (running, old) = (reference(&image("app")).unwrap(), reference(&image("old")).unwrap());
        let by_tag = reference(&format!("{HOST}/app:1")).unwrap();
        let (now, was) = (registry(&world).find(&by_tag).unwrap(), registry(&world).find(&running).unwrap());
        assert_ne!(now.digest, was.digest, "the tag moved, and what runs is still there");
        let moved = reference(&format!("{HOST}/app:moved")).unwrap();
        assert_eq!(registry(&world).find(&moved).unwrap().digest, now.digest);
        assert!(registry(&world).find(&old).is_none(), "what runs is gone");
        assert!(registry(&world).repositories["old"].tags.is_empty(), "with all its tags");
    }

    #[test]
    fn the_engine_may_see_something_else() {
        let text = r#"
        [[image]]
        ref = "HOST/app:1"
        [[image]]
        ref = "HOST/app:2"
        [[engine_sees]]
        ref = "HOST/app:1"
        instead = "HOST/app:2"
        [[engine_sees]]
        ref = "HOST/app:2"
        nothing = "no-credentials"
    "#;
        let world = world(text).unwrap();
        let named = |tag: &str| reference(&format!("{HOST}/app:{tag}")).unwrap();
        let shown = registry(&world).find(&named("2")).unwrap();
        assert_eq!(world.look(&named("1"), None).unwrap().digest, shown.digest);
        assert_eq!(world.look(&named("2"), None).unwrap_err(), PullError::NoLogin);
    }

    #[test]
    fn an_image_without_a_command_does_not_start() {
        let text = r#"
        [[image]]
        ref = "HOST/ext:1"
        cmd = []
        files = ["/lib/x.so"]
        [[service]]
        name = "bare"
        image = "HOST/ext:1"
        [[service]]
        name = "told"
        image = "HOST/ext:1"
        spec = { TaskTemplate = { ContainerSpec = { Command = ["/x"] } } }
    "#;
        let world = world(text).unwrap();
        let err = |name: &str| {
            let id = world.find_service(name).unwrap().id.clone();
            world.tasks_of(&id).map(|task| task.err.clone()).find(|err| !err.is_empty()).unwrap_or_default()
        };
        assert_eq!(err("bare"), "no command specified");
        assert_eq!((err("told").as_str(), last_task(&world, "told").0), ("", TaskState::Running));
    }

    #[test]
    fn a_service_of_a_private_image_has_its_credentials() {
        let text = r#"
        [[registry]]
        name = "p.example"
        user = "u"
        password = "p?>~"
        [[image]]
        ref = "p.example/app:1"
        [[service]]
        name = "with"
        image = "p.example/app:1"
        pinned = true
        [[service]]
        name = "without"
        image = "p.example/app:1"
        without_credentials = true
    "#;
        let world = world(text).unwrap();
        assert_eq!(last_task(&world, "with").0, TaskState::Running);
        assert_ne!(last_task(&world, "without").0, TaskState::Running);
    }

    #[test]
    fn what_makes_no_sense_is_named() {
        for (text, why) in [
            ("[[image]]\nref = \"HOST/app:1\"\nbase = \"HOST/no:1\"", "its base r.example:5000/no:1 is not there"),
            (
                "[[image]]\nref = \"HOST/a:1\"\n[[image]]\nref = \"HOST/b:1\"\nbase = \"HOST/a:1\"\nplatforms = [\"linux/arm64\"]",
                "image r.example:5000/b:1: its base is not for linux/arm64",
            ),
            ("[[image]]\nref = \"HOST/app:1\"\nfiles = [\"/a/../b\"]", "`/a/../b` is no path of a layer"),
            ("[[image]]\nref = \"HOST/app:1\"\nannotate = \"nowhere\"", "annotate"),
            ("[[tag]]\nref = \"HOST/app:1\"\nof = \"HOST/app:2\"", "what it points to is not there"),
            ("[[tag]]\nref = \"HOST/app:1\"\nof = \"HOST/b:2\"", "in another repository"),
            ("[[gone]]\nref = \"HOST/app:1\"", "gone r.example:5000/app:1: it is not there"),
            ("[[engine_sees]]\nref = \"HOST/app:1\"", "either `instead` or `nothing`"),
            ("[[image]]\nlike = \"no\"\nref = \"HOST/app:1\"", "no image_template is called"),
            (
                "[service_template]\na = { like = \"b\" }\nb = { like = \"a\" }\n[[service]]\nlike = \"a\"",
                "templates are like each other in a circle",
            ),
            ("[[image]]\ntags = { 1 = \"1d ago\" }", "`tags` need a `repository`"),
            ("[[image]]\nref = \"HOST/app:1\"\ncreated = \"once\"", "image r.example:5000/app:1: once is no moment"),
            ("[[image]]\nref = \"HOST/app:1\"\nat = \"9d ago\"", "image r.example:5000/app:1: its `at` is not within"),
            ("[[change]]\nservice = \"no\"\nlabel = \"a=b\"", "change no: "),
            ("[[change]]\nnode = \"a\"", "either a `service`"),
            ("[[service]]\nname = \"a\"\nvalues = { b = 1 }", "`values` is no table of texts"),
            ("[[registry]]\nname = \"x\"\nallowance = \"many\"", "registry x: `many` is not like 100;w=21600"),
        ] {
            let told = world(text).unwrap_err();
            assert!(told.contains(why), "{text}: {told}");
        }
    }

    /// A scenario whose history has a retagged image, a rebuilt base image, a drained node and two service changes.
    const PAST: &str = r#"
        [[node]]
        name = "b"
        [[image]]
        ref = "HOST/app:1"
        base = "HOST/base:1"
        created = "3d ago"
        annotate_base = true
        oci = true
        [[image]]
        ref = "HOST/base:1"
        salt = "rebuilt"
        created = "2d ago"
        [[image]]
        ref = "HOST/base:1"
        created = "4d ago"
        [[image]]
        ref = "HOST/app:1"
        salt = "again"
        at = "20m ago"
        [[tag]]
        ref = "HOST/app:old"
        of = "HOST/app:1"
        at = "30m ago"
        [[service]]
        name = "app"
        image = "HOST/app:1"
        pinned = true
        replicas = 4
        [[change]]
        service = "app"
        image = "HOST/app:1"
        pinned = true
        at = "10m ago"
        [[change]]
        service = "app"
        label = "k=v"
        [[change]]
        node = "b"
        availability = "drain"
        at = "40m ago"
    "#;

    #[test]
    fn a_world_has_a_past() {
        let text = format!(
            "settled = \"1h\"\n[[node]]\nname = \"a\"\nmanager = true\n[[registry]]\nname = \"{HOST}\"\n{PAST}"
        );
        let now = time::parse("2026-11-20").unwrap();
        let (world, _) = Scenario::read(&text.replace("HOST", HOST)).unwrap().world(now).unwrap();
        let named = |text: &str| reference(&format!("{HOST}/{text}")).unwrap();
        let (first, now) =
            (registry(&world).find(&named("app:old")).unwrap(), registry(&world).find(&named("app:1")).unwrap());
        assert_ne!(first.digest, now.digest);
        let service = world.find_service("app").unwrap();
        assert!(service.spec.image.ends_with(&*now.digest), "{}", service.spec.image);
        assert_eq!(service.spec.value["Labels"], json!({ "k": "v" }));
        let manifest: Value = serde_json::from_slice(&first.body).unwrap();
        let rebuilt = registry(&world).find(&named("base:1")).unwrap().digest.to_string();
        assert_ne!(manifest["annotations"]["org.opencontainers.image.base.digest"], rebuilt, "its base is older");
        let drained = world.find_node("b").unwrap();
        assert_eq!(drained.availability, "drain");
        let there: Vec<TaskState> = world
            .tasks_of(&service.id)
            .filter(|task| task.node.as_ref() == Some(&drained.id))
            .map(|task| task.state)
            .collect();
        assert!(!there.is_empty() && !there.contains(&TaskState::Running), "it had tasks before: {there:?}");
    }

    /// Two compact entries that expand to two images and two services.
    const COMPACT: &str = r#"
        [values]
        hub = "HOST"
        [image_template.plain]
        oci = true
        user = "{name}"
        labels = { of = "{repository}:{tag}", title = "{title}", made = "{created}", kept = "{nobody} {" }
        [image_template.app]
        like = "plain"
        cmd = ["serve", "-a"]
        history = ["CMD {cmd}"]
        [[image]]
        like = "app"
        repository = "{hub}/shop/web"
        values = { title = "Front" }
        [image.tags]
        "1" = "2026-11-02"
        "2" = { created = "1d ago", also = ["2-{date}", "latest"], user = "root" }
        [service_template.web]
        image = "{hub}/shop/web:1"
        stack = "shop"
        container_labels = true
        spec = { UpdateConfig = { Parallelism = 3 } }
        [[service]]
        like = "web"
        on_node = "a"
        values = { which = "x" }
        each = [
            { name = "shop_{which}" },
            { name = "shop_{which}", values = { which = "y" }, image = "{hub}/shop/web:2", replicas = 2 },
        ]
    "#;

    #[test]
    fn compact_entries_become_many() {
        let world = world(COMPACT).unwrap();
        let repository = &registry(&world).repositories["shop/web"];
        assert_eq!(repository.tags.keys().collect::<Vec<_>>(), ["1", "2", "2-20261119", "latest"]);
        assert_eq!(repository.tags["2"], repository.tags["latest"]);
        let config = |tag: &str| {
            let manifest: Value = serde_json::from_slice(&repository.manifests[&repository.tags[tag]].body).unwrap();
            let config = &repository.blobs[manifest["config"]["digest"].as_str().unwrap()];
            serde_json::from_slice::<Value>(config).unwrap()
        };
        let labels = |tag: &str, made: &str| {
            json!({ "of": format!("shop/web:{tag}"), "title": "Front", "made": made,
        "kept": "{nobody} {" })
        };
        assert_eq!(config("1")["config"]["Labels"], labels("1", "2026-11-02T00:00:00Z"));
        assert_eq!(config("2")["config"]["Labels"], labels("2", "2026-11-19T00:00:00Z"));
        assert_eq!((&config("1")["config"]["User"], &config("2")["config"]["User"]), (&json!("web"), &json!("root")));
        assert_eq!(config("1")["history"][0]["created_by"], r#"CMD ["serve", "-a"]"#);
        let node = world.find_node("a").unwrap().id.to_string();
        for (name, tag, replicas) in [("shop_x", "1", 1), ("shop_y", "2", 2)] {
            let spec = &world.find_service(name).unwrap().spec.value;
            let image = format!("{HOST}/shop/web:{tag}");
            let labels = json!({ "com.docker.stack.namespace": "shop", "com.docker.stack.image": image });
            assert_eq!((&spec["Labels"], &spec["TaskTemplate"]["ContainerSpec"]["Labels"]), (&labels, &labels));
            assert_eq!(spec["TaskTemplate"]["ContainerSpec"]["Image"], image);
            assert_eq!(spec["TaskTemplate"]["Placement"]["Constraints"], json!([format!("node.id=={node}")]));
            assert_eq!(
                (&spec["Mode"]["Replicated"]["Replicas"], &spec["UpdateConfig"]["Parallelism"]),
                (&json!(replicas), &json!(3))
            );
        }
    }

    #[test]
    fn files_beside_a_scenario_are_included() {
        let files = |name: &str| match name {
            "nodes.toml" => {
                Ok("seed = 1\n[values]\na = \"x\"\nb = \"y\"\n[[node]]\nname = \"{a}\"\nmanager = true".to_owned())
            }
            "circle.toml" => Ok("include = [\"circle.toml\"]".to_owned()),
            _ => Err("no such file".to_owned()),
        };
        let text = "seed = 2\ninclude = [\"nodes.toml\"]\n[values]\na = \"z\"\n[[node]]\nname = \"{b}\"";
        let scenario = Scenario::read_with(text, &files).unwrap();
        let names: Vec<&str> = scenario.nodes.iter().map(|node| node.name.as_str()).collect();
        assert_eq!((scenario.seed, names), (2, vec!["z", "y"]));
        for (name, why) in [("circle.toml", "circle"), ("other.toml", "cannot read other.toml: no such file")] {
            let error = Scenario::read_with(&format!("include = [\"{name}\"]"), &files).unwrap_err();
            assert!(error.contains(why), "{error}");
        }
        assert!(Scenario::read("include = [\"nodes.toml\"]").unwrap_err().contains("only a file can include"));
    }

    #[test]
    fn a_mistake_is_named_by_its_entry_and_key() {
        let error = Scenario::read("[[node]]\nname = 'a'\n[[node]]\nmanager = 'yes'\nname = 'b'\n").unwrap_err();
        assert!(error.starts_with("the scenario: node: entry 2: manager: invalid type"), "{error}");
    }
}
