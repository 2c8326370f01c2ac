//! Checks compatibility with the stored data, input and output of earlier versions. The files are in
//! `tests/compatibility/`.
//!
//! The stored image references name a registry at a fixed port. To avoid binding that port, the swarm and its registry
//! run inside the test process.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use http::{HeaderMap, Method};
use http_body_util::BodyExt as _;
use pinnace::cli::{Out, TestContext, run_on_several};
use pinnace_engine::cluster::Cluster;
use pinnace_engine::credentials::CredentialStore;
use pinnace_engine::docker::{Docker, Endpoint, EngineAddress};
use pinnace_engine::registry::{
    ConnectionPolicy, RegistryClient, RegistryConnectError, RegistryLimits, RegistryTransport,
};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use swarm_sim::{HttpRequest, Scenario, ServerKind, Sim, answer_as_engine, connect};
use tokio::time::{Instant, sleep};

use crate::lab::{Program, Said};
use crate::support::simulated::{START, process};

const REGISTRY: &str = "127.0.0.1:6290";
const SWARM: &str = "leh2ke2rqkb8dtw2ddktfqr09";

/// The flags that a change on the protected cluster requires.
const CONSENT: &str = "--ack --ack-cluster prod --reason test";

/// The read-only commands. Each row has the name of the file of expected fields, the exit code, and the command line.
const READING: [(&str, i32, &str); 25] = [
    ("status", 1, "status"),
    ("status-all", 1, "status --context prod --context edge"),
    ("why", 1, "why pending"),
    ("why-node", 0, "why wrk-2"),
    ("where", 0, "where APP:1.0.0"),
    ("logs", 0, "logs shop_api"),
    ("pins-all", 0, "pins"),
    ("pins", 0, "pins db"),
    ("permanent", 0, "pins shop --permanent"),
    ("check", 1, "check shop --pin api=APP:9.9.9"),
    ("explain", 0, "check --explain all"),
    ("plan", 0, "plan shop --pin api=APP:1.2.0 --start-first"),
    ("plan-pins", 0, "plan db --pins DATA/pins.toml"),
    ("rollback", 0, "rollback shop_api --dry-run"),
    ("restart", 0, "restart shop --dry-run"),
    ("scale", 0, "scale shop_api=1 --dry-run"),
    ("drain", 0, "node drain wrk-1 --dry-run"),
    ("history", 0, "history"),
    ("history-one", 0, "history shop_api"),
    ("history-other", 0, "history outside"),
    ("events", 0, "events --since 2020-01-01T00:00:00Z"),
    ("journal", 0, "journal check"),
    ("repair", 0, "journal repair"),
    ("inspect", 1, "inspect APP:1.0.0 --contract stored --files"),
    ("keys", 0, "keys"),
];

fn data() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/compatibility")
}

fn read(file: &str) -> String {
    fs::read_to_string(data().join(file)).unwrap_or_else(|error| panic!("{file}: {error}"))
}

/// Returns a program that has the stored configuration folder, and the Docker context that the configuration refers to.
fn configured_program() -> Program {
    let program = Program::new(Path::new("/nosuch"));
    let folder = program.home().join("config/pinnace");
    for kind in ["keymaps", "themes", "contracts"] {
        fs::create_dir_all(folder.join(kind)).unwrap();
        for file in fs::read_dir(data().join("config").join(kind)).unwrap().map(Result::unwrap) {
            fs::copy(file.path(), folder.join(kind).join(file.file_name())).unwrap();
        }
    }
    let settings = read("config/config.toml").replace("@SOCKET@", "/nosuch").replace("@SWARM@", SWARM);
    program.configure("config.toml", &settings);
    program.configure("versions.json", &read("config/versions.json"));
    let id = Sha256::digest("stored").iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().concat();
    let context = program.home().join("docker/contexts/meta").join(id);
    fs::create_dir_all(&context).unwrap();
    let meta = json!({"Name": "stored", "Endpoints": {"docker": {"Host": "unix:///nosuch"}}});
    fs::write(context.join("meta.json"), meta.to_string()).unwrap();
    program
}

/// The swarm as version 0.1.0 left it, with its operator's files.
struct StoredSwarm {
    sim: Arc<Sim>,
    program: Program,
    given: TestContext,
}

impl StoredSwarm {
    async fn restore() -> Self {
        let (world, _) = Scenario::read(&read("world.toml")).unwrap().world(START).unwrap();
        let (sim, program) = (Sim::start(world, 1.0), configured_program());
        let state = program.home().join("state");
        fs::create_dir_all(&state).unwrap();
        let log = state.join(format!("{SWARM}.jsonl"));
        pinnace_engine::private_files::replace(&log, &read("stored/local-log.jsonl")).unwrap();
        let swarm = Self { given: TestContext { cluster: cluster(&sim), state }, sim, program };
        for line in read("stored/specs.txt").lines() {
            let [kind, id, spec] = line.splitn(3, ' ').collect::<Vec<_>>()[..] else { panic!("{line}") };
            let index = swarm.ask(Method::GET, &format!("/{kind}/{id}"), "").await["Version"]["Index"].clone();
            swarm.ask(Method::POST, &format!("/{kind}/{id}/update?version={index}"), spec).await;
        }
        for config in read("stored/configs.jsonl").lines() {
            swarm.ask(Method::POST, "/configs/create", config).await;
        }
        let is_settled =
            |one: &Value| one["state"] == "ok" || ["pending", "crashing"].iter().any(|name| one["name"] == *name);
        let drained = swarm.ask(Method::GET, "/nodes/wrk-2", "").await["ID"].clone();
        let crashing = swarm.ask(Method::GET, "/services/crashing", "").await["ID"].clone();
        for _ in 0..60 {
            sleep(Duration::from_secs(10)).await;
            // Wait for the crash loop to leave the drained node. Until then, `why` counts its task among the effects of
            // the drain.
            let tasks = swarm.ask(Method::GET, "/tasks", "").await;
            let has_left = !items(&tasks).any(|task| task["ServiceID"] == crashing && task["NodeID"] == drained);
            if has_left && items(&swarm.run("status --json").await.json()["services"]).all(is_settled) {
                return swarm;
            }
        }
        panic!("the services do not run their stored specs: {}", swarm.run("status").await.out);
    }

    /// Constrains the crash loop to wrk-1. Otherwise its tasks move between nodes, and the drain plan for wrk-1 has the
    /// field `was_failing` only while a failing task is there.
    async fn hold_crash_loop(&self) {
        let mut service = self.ask(Method::GET, "/services/crashing", "").await;
        service["Spec"]["TaskTemplate"]["Placement"] = json!({"Constraints": ["node.hostname==wrk-1"]});
        let target = format!("/services/crashing/update?version={}", service["Version"]["Index"]);
        self.ask(Method::POST, &target, &service["Spec"].to_string()).await;
        for _ in 0..60 {
            sleep(Duration::from_secs(10)).await;
            if self.run("node drain wrk-1 --dry-run --json").await.out.contains("was_failing") {
                return;
            }
        }
        panic!("the forecast has no failing task: {}", self.run("node drain wrk-1 --dry-run").await.out);
    }

    /// Makes an Engine API request that must succeed.
    async fn ask(&self, method: Method, target: &str, body: &str) -> Value {
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let request = HttpRequest {
            method,
            path: path.to_owned(),
            parts: path.split('/').skip(1).map(str::to_owned).collect(),
            query: query.split_once('=').map(|(key, value)| (key.to_owned(), value.to_owned())).into_iter().collect(),
            headers: HeaderMap::new(),
            body: body.to_owned().into(),
        };
        let (head, body) = answer_as_engine(Arc::clone(&self.sim), None, request).await.unwrap().into_parts();
        let body = body.collect().await.unwrap().to_bytes();
        assert!(head.status.is_success(), "{target}: {body:?}");
        serde_json::from_slice(&body).unwrap_or_default()
    }

    /// Runs a command line, after replacing `APP` with the image repository and `DATA` with the folder of compatibility
    /// files.
    async fn run(&self, line: &str) -> Said {
        if line.starts_with("keys") {
            return self.program.run(&line.split(' ').collect::<Vec<_>>());
        }
        let config = self.program.home().join("config/pinnace/config.toml");
        let (app, data) = (format!("{REGISTRY}/app"), data());
        let word = |word: &str| word.replace("APP", &app).replace("DATA", data.to_str().unwrap());
        let words: Vec<String> = line.split(' ').map(word).collect();
        let own = ["pinnace", "--config", config.to_str().unwrap()];
        let args: Vec<&str> = own.into_iter().chain(words.iter().map(String::as_str)).collect();
        let given = ["prod", "edge"].map(|name| (name.to_owned(), self.given.clone()));
        let (kept, began) = (Arc::default(), Instant::now());
        let exit = run_on_several(&args, Out::Kept(Arc::clone(&kept)), given.into()).await;
        let (out, err) = kept.lock().unwrap().clone();
        Said { code: Some(exit as i32), out, err, args: line.to_owned(), took: began.elapsed() }
    }

    /// Runs a command line with `--json`. Checks the exit code, and that the output still has every field that earlier
    /// versions printed.
    async fn check_output(&self, name: &str, code: i32, line: &str) {
        let said = self.run(&format!("{line} --json")).await.exit(code);
        let mut found = BTreeSet::new();
        for value in serde_json::Deserializer::from_str(&said.out).into_iter::<Value>() {
            add_fields(&value.unwrap(), "", &mut found);
        }
        assert_kept(&format!("{name}.fields"), &found);
    }

    async fn tag(&self, service: &str) -> String {
        let service = self.ask(Method::GET, &format!("/services/{service}"), "").await;
        let image = service["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"].as_str().unwrap();
        image.split('@').next().unwrap().rsplit(':').next().unwrap().to_owned()
    }
}

fn cluster(sim: &Arc<Sim>) -> Cluster {
    let (engine, registry) = (Arc::clone(sim), Arc::clone(sim));
    let host = EngineAddress::Memory(Arc::new(move |_: &http::Uri| connect(&engine, ServerKind::Engine(None))));
    let dial = RegistryTransport::Memory(Arc::new(move |uri: &http::Uri| {
        connect(&registry, ServerKind::Registry(None))
            .map_err(|error| RegistryConnectError::Refused(uri.to_string(), error.to_string()))
    }));
    let policy = ConnectionPolicy {
        insecure: vec![REGISTRY.to_owned()],
        with_tls: None,
        cache: None,
        limits: RegistryLimits::default(),
        user_agent: String::new(),
        ..ConnectionPolicy::default()
    };
    let docker = Docker::new(Endpoint { name: "prod".to_owned(), host }, false).unwrap().used_by(process(sim));
    Cluster::over(docker, RegistryClient::over(dial, policy, CredentialStore::default()))
}

/// Adds `PATH present` to `found` for every nested field of `value`, and also `PATH TYPE` if the field is not null.
fn add_fields(value: &Value, path: &str, found: &mut BTreeSet<String>) {
    let inner: Vec<(String, &Value)> = match value {
        Value::Array(items) => items.iter().map(|item| (format!("{path}[]"), item)).collect(),
        Value::Object(fields) => fields.iter().map(|(key, field)| (format!("{path}.{key}"), field)).collect(),
        _ => return,
    };
    for (path, value) in inner {
        let kind = match value {
            Value::Null => "present",
            Value::Bool(_) => "boolean",
            Value::Number(_) => "number",
            Value::String(_) => "string",
            Value::Array(_) => "array",
            Value::Object(_) => "object",
        };
        found.extend([format!("{path} present"), format!("{path} {kind}")]);
        add_fields(value, &path, found);
    }
}

/// Checks that `found` has every line of an expected file. Later versions may add lines, but never remove any.
fn assert_kept(file: &str, found: &BTreeSet<String>) {
    let expected = read(&format!("expected/{file}"));
    let lost: Vec<&str> = expected.lines().filter(|line| !found.contains(*line)).collect();
    assert!(!expected.is_empty() && lost.is_empty(), "lost from {file}: {lost:#?}");
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

#[test]
fn every_verb_and_flag_is_taken() {
    let program = Program::new(Path::new("/nosuch"));
    for line in read("command-lines.txt").lines() {
        // With `--help` at the end, the command line is parsed but not run.
        program.run(&line.split(' ').chain(["--help"]).collect::<Vec<_>>()).exit(0);
    }
}

#[test]
fn every_setting_action_role_and_rule_is_taken() {
    let program = configured_program();
    let said = program.run(&["config", "check"]).exit(0);
    assert!(said.out.contains("theme stored, keymap stored, 2 clusters"), "{said:?}");
    let keys = program.run(&["keys", "--json"]).exit(0).json();
    assert!(items(&keys).any(|row| row["action"] == "apply" && items(&row["keys"]).any(|key| key == "ctrl-g")));
}

#[tokio::test(start_paused = true)]
async fn every_field_is_printed_and_what_was_stored_opens_whole() {
    let swarm = StoredSwarm::restore().await;
    for (name, code, line) in READING {
        if name == "drain" {
            swarm.hold_crash_loop().await;
        }
        swarm.check_output(name, code, line).await;
    }
    let printed = async |line: &str| swarm.run(&format!("{line} --json")).await.exit(0).json();
    let (history, mut values) = (printed("history").await, Vec::new());
    for list in ["changes", "local_only"] {
        for one in items(&history[list]) {
            let unit = |unit: &Value| {
                json!([unit["service"], unit["action"], unit["from"]["image"], unit["to"]["image"], unit["outcome"]])
            };
            let own = ["id", "group", "seq", "kind", "outcome", "operator", "reason"].map(|key| one[key].clone());
            let units = items(&one["units"]).map(unit).collect();
            values.push([list.into()].into_iter().chain(own).chain([units]).collect::<Value>());
        }
    }
    let (outside, pins) = (printed("history outside").await, printed("pins").await);
    values.extend(items(&outside["external"]).map(|one| json!(["external", one["service"], one["image"]])));
    values.extend(items(&pins).map(|one| json!(["pins", one["group"], one["document"]])));
    assert_kept("stored.values", &values.iter().map(Value::to_string).collect());
    let findings = printed("check --explain all").await;
    assert_kept("findings.values", &items(&findings).map(|one| one["code"].as_str().unwrap().to_owned()).collect());
}

#[tokio::test(start_paused = true)]
async fn what_was_stored_can_be_applied_resumed_and_rolled_back() {
    let swarm = StoredSwarm::restore().await;
    assert!(swarm.run("restart saved --ack").await.exit(3).err.contains("cluster prod is protected"));
    swarm.check_output("apply", 0, &format!("apply DATA/stored/saved.plan {CONSENT}")).await;
    assert_eq!(swarm.tag("saved").await, "1.2.0");
    let history = swarm.run("history half --json").await.json();
    let unfinished = history["changes"][0]["id"].as_str().unwrap();
    swarm.check_output("resume", 0, &format!("resume {unfinished} --continue {CONSENT}")).await;
    assert_eq!([swarm.tag("half_a").await, swarm.tag("half_b").await], ["1.1.0"; 2]);
    swarm.check_output("rolled-back", 0, &format!("rollback shop_api {CONSENT}")).await;
    assert_eq!(swarm.tag("shop_api").await, "1.0.0");
    swarm.check_output("failed", 1, &format!("apply forgotten --pin APP:1.3.0 {CONSENT}")).await;
    swarm.check_output("record", 0, "record saved --ack-cluster prod").await;
    swarm.run("journal check").await.exit(0);
    let name = "pinnace.r.01935a7e-0000-7000-8000-000000000000";
    let broken = json!({"Name": name, "Labels": {"pinnace.record": "1"}, "Data": "eA=="});
    swarm.ask(Method::POST, "/configs/create", &broken.to_string()).await;
    swarm.check_output("journal-fault", 1, "journal check").await;
}
