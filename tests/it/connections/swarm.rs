//! Tests pinnace's Docker client on the lab's swarm.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use pinnace_core::plan::{Direction, SpecEdit};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{EditableFields, Service, TaskState};
use pinnace_core::time::Time;
use pinnace_core::world::{ConnectionState, World};
use pinnace_engine::cluster::Cluster;
use pinnace_engine::credentials::{CredentialStore, Redacted, RegistryCredential};
use pinnace_engine::docker::{
    Docker, DockerError, EndpointInputs, LogRange, LogTarget, SpecEditState, TaskFilter, UpdateCredentials,
};
use pinnace_engine::observe::{OperatorAttention, observe};
use serde_json::json;
use tokio::sync::watch;

use crate::lab::{Lab, is_seed};
use crate::support::pull_errors::in_classic_words;

fn docker(socket: &Path, read_only: bool) -> Docker {
    let given = EndpointInputs { host_flag: Some(format!("unix://{}", socket.display())), ..EndpointInputs::default() };
    Docker::new(given.endpoint().unwrap(), read_only).unwrap()
}

fn now() -> Time {
    Time(i64::try_from(std::time::UNIX_EPOCH.elapsed().unwrap().as_millis()).unwrap())
}

/// A service that was created with `curl` instead of pinnace. Dropping the value removes the service.
struct Made {
    socket: PathBuf,
    id: String,
}

impl Made {
    fn new(socket: &Path, spec: &serde_json::Value) -> Self {
        let answer = curl(socket, "POST", "/v1.41/services/create", Some(spec));
        let id = answer["ID"].as_str().unwrap_or_else(|| panic!("{answer}")).to_owned();
        Self { socket: socket.to_owned(), id }
    }
}

impl Drop for Made {
    fn drop(&mut self) {
        curl(&self.socket, "DELETE", &format!("/v1.41/services/{}", self.id), None);
    }
}

fn curl(socket: &Path, method: &str, path: &str, body: Option<&serde_json::Value>) -> serde_json::Value {
    let mut command = std::process::Command::new("curl");
    command.args([
        "-s",
        "--max-time",
        "40",
        "--unix-socket",
        socket.to_str().unwrap(),
        "-X",
        method,
        &format!("http://d{path}"),
    ]);
    if let Some(body) = body {
        command.args(["-H", "content-type: application/json", "-d", &body.to_string()]);
    }
    let done = command.output().unwrap();
    serde_json::from_slice(&done.stdout).unwrap_or_default()
}

/// Returns the spec of a service with one replica. Its stop signal is `SIGKILL`, so tasks stop immediately.
fn spec(name: &str, image: &str) -> serde_json::Value {
    json!({"Name": name, "Labels": {"it": "yes"}, "TaskTemplate": {
        "ContainerSpec": {"Image": image, "Env": ["SECRET=<&>"], "StopSignal": "SIGKILL"},
        "RestartPolicy": {"Condition": "any", "Delay": 500_000_000}},
        "Mode": {"Replicated": {"Replicas": 1}}})
}

/// Returns the image of a healthy service in the lab.
async fn good_image(docker: &Docker) -> String {
    docker.service("shop_api").await.unwrap().editable_fields.image
}

async fn until<T>(what: &str, mut look: impl AsyncFnMut() -> Option<T>) -> T {
    let began = Instant::now();
    while began.elapsed() < Duration::from_secs(60) {
        if let Some(found) = look().await {
            return found;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    panic!("{what}: not within 60 s")
}

/// Returns the fields without the update policy, which a task's spec does not have.
fn ran(editable_fields: &EditableFields) -> EditableFields {
    EditableFields { update: None, ..editable_fields.clone() }
}

#[tokio::test]
#[ignore = "needs the lab"]
async fn every_manager_tells_the_same_swarm() {
    let lab = Lab::get();
    let mut names: Vec<BTreeSet<String>> = Vec::new();
    for socket in &lab.sockets {
        let docker = docker(socket, true);
        let info = docker.info().await.unwrap();
        let Ok(services) = docker.services(None).await else {
            assert!(!info.is_manager);
            continue;
        };
        assert!(info.is_manager && info.state == "active" && !info.engine.insecure.is_empty(), "{info:?}");
        let version = docker.version().await.unwrap();
        assert_eq!((version.api.as_str(), &version.engine), (info.engine.api.as_str(), &info.engine.version));
        assert!(docker.nodes().await.unwrap().iter().any(|node| node.leader && node.takes_tasks()));
        names.push(services.into_iter().map(|service| service.name).filter(|name| is_seed(name)).collect());
    }
    assert!(names.len() > 1 && names.windows(2).all(|pair| pair[0] == pair[1]), "{names:?}");
    assert!(names[0].contains("kitchen-sink"));
}

/// Only services that have never been updated are compared, because other services may have tasks from an older
/// template.
#[tokio::test]
#[ignore = "needs the lab"]
async fn tasks_match_the_templates_they_were_made_from() {
    let lab = Lab::get();
    let docker = docker(&lab.socket(1), true);
    let services: Vec<Service> = docker.services(None).await.unwrap();
    let mut compared = BTreeSet::new();
    for service in services.iter().filter(|service| service.previous.is_none() && is_seed(&service.name)) {
        for task in docker.tasks(TaskFilter::History(std::slice::from_ref(&service.id))).await.unwrap() {
            assert_eq!(task.rest.as_deref(), Some(&service.template), "{}", service.name);
            assert_eq!(*task.editable_fields, ran(&service.editable_fields), "{}", service.name);
            compared.insert(service.name.clone());
        }
    }
    assert!(compared.contains("kitchen-sink") && compared.len() > 5, "{compared:?}");
}

/// Updates a service and rolls it back. The engine must store exactly the posted spec, and end up with the original
/// spec.
#[tokio::test]
#[ignore = "needs the lab"]
async fn a_change_and_its_way_back() {
    let lab = Lab::get();
    let (one, other) = (docker(&lab.socket(1), false), docker(&lab.socket(2), false));
    let image = good_image(&one).await;
    let name = crate::lab::name("change");
    let made = Made::new(&lab.socket(1), &spec(&name, &image));
    let raw = || curl(&lab.socket(1), "GET", &format!("/v1.41/services/{}", made.id), None)["Spec"].clone();
    let before = raw();
    // Wait for a task first. The engine changes the version index when it allocates the service, which happens before
    // any task runs.
    until("a task", async || lab.engine(1).running(&name).pop()).await;
    let revision = one.get_for_update(&name.as_str().into()).await.unwrap();
    let editable_fields = revision.service.editable_fields.clone();
    assert_eq!(editable_fields.platforms.path, "/TaskTemplate/Placement");
    let platforms = json!({"Platforms": [{"Architecture": "amd64", "OS": "linux"}]});
    let edit = |path: &str, before, after| SpecEdit { path: path.to_owned(), before, after: Some(after), kept: false };
    let edits = [
        edit("/TaskTemplate/Placement", None, platforms),
        edit("/TaskTemplate/ForceUpdate", editable_fields.force.value.clone(), json!(7)),
    ];
    assert_eq!(revision.edit_state(&edits), SpecEditState::Before);
    one.post(&revision, &edits, Direction::Forward, &UpdateCredentials::Stored).await.unwrap();
    let again = one.post(&revision, &edits, Direction::Forward, &UpdateCredentials::Stored).await.unwrap_err();
    assert!(again.is_out_of_sequence() && !again.is_final(), "{again}");
    let there = until("the change on the other manager", async || {
        other
            .get_for_update(&made.id.as_str().into())
            .await
            .ok()
            .filter(|revision| revision.edit_state(&edits) == SpecEditState::After)
    })
    .await;
    assert_eq!(there.service.rest, revision.service.rest);
    assert_eq!(there.service.previous, Some(ran(&editable_fields)));
    until("the rollout", async || {
        let service = other.services(Some(std::slice::from_ref(&made.id.as_str().into()))).await.ok()?.pop()?;
        (service.update?.state.as_str() == "completed").then_some(())
    })
    .await;
    let back = until("the way back", async || {
        let revision = other.get_for_update(&made.id.as_str().into()).await.ok()?;
        other.post(&revision, &edits, Direction::Back, &UpdateCredentials::Stored).await.ok()
    })
    .await;
    assert!(back.warnings.is_empty());
    let after = until("the old spec", async || Some(raw()).filter(|spec| *spec == before)).await;
    assert_eq!(after["TaskTemplate"]["ContainerSpec"]["Env"][0], "SECRET=<&>");
}

/// Posting an unchanged spec acts as a fence. No task restarts, but the version index changes, so any other update with
/// the old index fails.
#[tokio::test]
#[ignore = "needs the lab"]
async fn the_fence() {
    let lab = Lab::get();
    let docker = docker(&lab.socket(1), false);
    let name = crate::lab::name("fence");
    let made = Made::new(&lab.socket(1), &spec(&name, &good_image(&docker).await));
    let ids = [ServiceId::from(made.id.clone())];
    let running = async || {
        let tasks = docker.tasks(TaskFilter::RunningOf(&ids)).await.ok()?;
        tasks.into_iter().find(|task| task.state == TaskState::Running)
    };
    let first = until("a task", running).await;
    let revision = docker.get_for_update(&name.as_str().into()).await.unwrap();
    docker.post_as_read(&revision).await.unwrap();
    let late = docker.post_as_read(&revision).await.unwrap_err();
    assert!(late.is_out_of_sequence(), "{late}");
    let fenced = docker.get_for_update(&name.as_str().into()).await.unwrap();
    assert!(fenced.index() > revision.index() && fenced.service.rest == revision.service.rest);
    lab.wait_for_orchestrator();
    assert_eq!(running().await.map(|task| task.id), Some(first.id));
    let read_only = self::docker(&lab.socket(1), true);
    assert!(matches!(read_only.post_as_read(&fenced).await, Err(DockerError::ReadOnly { .. })));
}

#[tokio::test]
#[ignore = "needs the lab"]
async fn a_config_is_a_claim() {
    let lab = Lab::get();
    let (one, other) = (docker(&lab.socket(1), false), docker(&lab.socket(2), false));
    let name = crate::lab::name("config");
    let mut labels = BTreeMap::from([("it.claim".to_owned(), name.clone())]);
    let id = one.create_config(&name, &labels, b"{}").await.unwrap();
    assert!(other.create_config(&name, &labels, b"[]").await.unwrap_err().is_name_conflict());
    let filter = format!("it.claim={name}");
    let found = until("the config", async || other.configs(&[&filter], Some).await.ok()?.pop()).await;
    assert_eq!((found.id.as_str(), found.data.as_slice()), (id.as_str(), &b"{}"[..]));
    labels.insert("beat".into(), "1".into());
    other.update_config_labels(&id, found.index, &name, &labels).await.unwrap();
    let late = one.update_config_labels(&id, found.index, &name, &labels).await.unwrap_err();
    assert!(late.is_out_of_sequence(), "{late}");
    assert_eq!(one.config(&name).await.unwrap().labels["beat"], "1");
    one.remove_config(&id).await.unwrap();
    other.remove_config(&id).await.unwrap();
    assert!(one.config(&name).await.unwrap_err().is_not_found());
}

/// Looks up images through the engine. The password encodes differently in standard and URL-safe base64, which older
/// clients confuse.
#[tokio::test]
#[ignore = "needs the lab"]
async fn a_registry_by_the_engine() {
    let lab = Lab::get();
    let server = lab.auth_registry.clone();
    let docker = docker(&lab.socket(1), true);
    let image = good_image(&docker).await;
    let told = docker.distribution(&image, None).await.unwrap();
    assert!(image.contains(told.digest.as_str()) || !image.contains('@'));
    let (name, _) = image.split_once('@').unwrap_or((&image, ""));
    let missing = format!("{}:nothing-there", name.rsplit_once(':').unwrap().0);
    assert!(docker.distribution(&missing, None).await.unwrap_err().is_not_found());
    let password = Redacted::new(lab.auth_password);
    let login = RegistryCredential::Basic { user: lab.auth_user, password }.header(&server);
    let secret = format!("{server}/nothing/there:1");
    let refused = docker.distribution(&secret, None).await.unwrap_err();
    assert!(refused.to_string().contains("no basic auth credentials"), "{refused}");
    assert!(docker.distribution(&secret, Some(&login)).await.unwrap_err().is_not_found(), "let in, and not there");
}

#[tokio::test]
#[ignore = "needs the lab"]
async fn logs_of_a_service() {
    let lab = Lab::get();
    let docker = docker(&lab.socket(1), true);
    let service = docker.service("shop_api").await.unwrap();
    let mut logs =
        docker.logs(LogTarget::Service(&service.id), LogRange { tail: Some(5), ..LogRange::default() }).await.unwrap();
    while let Some(line) = logs.next().await {
        let line = line.unwrap();
        assert!(line.task.is_some() && line.at.is_some(), "{line:?}");
    }
}

fn cluster(socket: &Path) -> Cluster {
    Cluster::new(docker(socket, true), CredentialStore::default())
}

/// The observer reports the initial state, a service that another tool creates, that service's task error, and its
/// removal.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the lab"]
async fn observing() {
    let lab = Lab::get();
    let world = Arc::new(Mutex::new(World::default()));
    let (attention, given) = watch::channel(OperatorAttention { at_keys: true, ..OperatorAttention::default() });
    let into = Arc::clone(&world);
    let observer = tokio::spawn(observe(cluster(&lab.socket(2)), given, move |seen| {
        into.lock().unwrap().apply(seen, now());
    }));
    until("the first screen", async || world.lock().unwrap().has_nodes_and_services().then_some(())).await;
    until("the link", async || (world.lock().unwrap().link == ConnectionState::Live).then_some(())).await;
    let name = crate::lab::name("seen");
    let made = Made::new(&lab.socket(1), &spec(&name, &format!("{}/no/such:image", lab.registry)));
    until("the row", async || world.lock().unwrap().service_named(&name).map(drop)).await;
    let error = until("the task's error", async || {
        let world = world.lock().unwrap();
        world.health(&made.id.as_str().into()).and_then(|health| health.error.clone())
    })
    .await;
    assert!(in_classic_words(&error.text).starts_with("No such image"), "{error:?}");
    assert!(world.lock().unwrap().knows_history(&made.id.as_str().into()));
    let gone = made.id.clone();
    drop(made);
    until("the row's end", async || (!world.lock().unwrap().services.contains_key(gone.as_str())).then_some(())).await;
    drop(attention);
    observer.await.unwrap();
}

#[tokio::test]
#[ignore = "needs the lab"]
async fn one_look() {
    let lab = Lab::get();
    let world = cluster(&lab.socket(1)).world().await.unwrap();
    assert!(world.knows_journal());
    let failing = world.service_named("failing").unwrap().id.clone();
    assert!(world.knows_history(&failing), "in trouble");
    assert!(world.health(&failing).unwrap().error.is_some());
}
