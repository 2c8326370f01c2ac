//! The client for the Docker Engine API.
//!
//! Start at [`Docker`] in `client.rs`. Most other files add methods to that type.
//!
//! Three rules apply throughout:
//!
//! - Responses are decoded tolerantly. A value or an entry that pinnace does not understand never makes a whole list
//!   unreadable.
//! - A spec is edited in the JSON text that the engine sent, so that fields unknown to pinnace survive an update.
//! - Specs can contain passwords, so they leave this module only in an encrypted release.
//!
//! The files, by subject:
//!
//! - Connecting: `endpoint` selects the engine, `managers` fails over between managers, and `http_client` pools the
//!   connections. `bollard_calls` has the few requests that go through `bollard`, on the same transport. `client_file`
//!   reads the Docker CLI's `config.json`, and `call_monitor` tracks response times and whether the managers accept
//!   writes.
//! - Reading: `read`, `service_lists`, `events` and `logs` make the requests, and `json_decoder` converts the responses
//!   into the types of `pinnace_core`. `service_events` reads the past events that a manager still has.
//! - Time: `clock_offset` and `node_clocks` estimate how far the swarm's clocks are from this machine's.
//! - Updating: `service_update` and `node_update` post specs, which `splice` edits. `restore` builds the spec for a
//!   rollback, `rollback_pace` adds temporary update policies, and `stay` and `stay_update` a temporary constraint.
//! - Comparing specs: `spec_fields`, `spec_parts`, `spec_changes` and `stored_form`. `shown_settings` lists settings
//!   whose values cannot be secret, and `amounts` formats resource limits and reservations.
//! - Deploying: `proposed` works out what a stack file, a release or a hotfix would change, and `releases` stores the
//!   specs that worked. `variables` reads what a hotfix can edit, and `held_specs` keeps possibly secret values in
//!   memory.
//! - Images on nodes: `local_images` inspects the connected node's images, and `kept_builds` tags local builds so that
//!   they stay available for a rollback.
//! - Cleaning up: `specs_in_use` collects the specs that are running or could be rolled back to.
//! - Running commands: `jobs` manages temporary helper services for `containers`, `member_commands`, `backup` and
//!   `pull_job`. `node_ports` sends requests directly to a node's ports.
//! - Diagnosing: `task_postmortem`, `task_health`, `task_addresses` and `usage`.
//! - Storage: `configs` reads and writes the swarm configs that hold the journal and the releases.

mod amounts;
mod backup;
mod bollard_calls;
mod browse;
mod call_monitor;
mod client;
mod client_file;
mod clock_offset;
mod configs;
mod connection_test;
mod containers;
mod endpoint;
mod error;
mod events;
#[cfg(test)]
pub(crate) mod fake_engine;
mod held_specs;
mod http_client;
mod jobs;
mod json_decoder;
mod json_list_splitter;
mod kept_builds;
mod local_images;
mod logs;
mod long_lists;
mod managers;
mod member_commands;
mod node_clocks;
mod node_ports;
mod node_update;
mod proposed;
mod pull_job;
mod read;
mod releases;
mod restore;
mod rollback_pace;
mod service_events;
mod service_lists;
mod service_update;
mod shown_settings;
mod spec_changes;
mod spec_fields;
mod spec_parts;
mod specs_in_use;
mod splice;
mod stay;
mod stay_update;
mod stored_form;
mod task_addresses;
mod task_health;
mod task_inputs;
mod task_postmortem;
mod tls;
mod usage;
mod variables;

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher, Hash};

pub(crate) use backup::BackupRun;
pub use client::Docker;
pub(crate) use configs::ConfigObject;
pub(crate) use containers::{Container, HelperCommand};
pub use endpoint::{ContextList, Endpoint, EndpointInputs, EngineAddress, SshEngine};
pub use error::DockerError;
pub(crate) use events::{DockerEvent, EventStream};
pub use kept_builds::KeptBuild;
pub(crate) use logs::{LogPiece, LogStream};
pub use logs::{LogRange, LogTarget};
pub(crate) use long_lists::{KeptLists, LongLists};
pub(crate) use node_ports::{PortClient, base_url};
pub use node_update::NodeRevision;
pub use proposed::{NewContent, NotRestorable, Rotate, StackCommand, StackError, StackInput, StackWrites};
pub(crate) use read::ApiListing;
pub use read::TaskFilter;
pub(crate) use releases::released_group;
pub use releases::{KEY_SERVICE, NotEnabled, NotKept, ReleaseContent, ReleaseKey, ReleasePlace};
pub use restore::{PartValues, SourceSpec};
pub use rollback_pace::PacedUpdate;
pub(crate) use service_lists::{KnownServices, ServiceList};
pub use service_update::{ServiceRevision, SpecEditState, UpdateCredentials};
pub use specs_in_use::UnreadSpecs;
pub(crate) use tls::CertificatePaths;
pub use usage::Sample;
pub(crate) use usage::{Sampler, SamplerTask};

pub(crate) fn hash_of(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one(value)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::io;
    use std::time::Duration;

    use pinnace_core::plan::{Direction, SpecEdit};
    use pinnace_core::swarm::logs::LogOrigin;
    use serde_json::{Value, json};

    use crate::credentials::{Redacted, RegistryCredential};
    use crate::docker::fake_engine::{FakeEngine, Reply, capture, capture_bytes};
    use crate::docker::logs::{LogRange, LogStream, LogTarget};
    use crate::docker::read::TaskFilter;
    use crate::docker::service_update::{SpecEditState, UpdateCredentials};
    use crate::docker::{Docker, DockerError};

    const SINK: &str = "kitchen-sink-service.json";

    fn told(status: u16, message: &str) -> Reply {
        Reply::told(status, json!({ "message": message }).to_string())
    }

    fn login() -> Redacted {
        RegistryCredential::Basic { user: "u".into(), password: Redacted::new("s3cret~pass?>x~~~???") }
            .header("reg:5000")
    }

    /// Returns the spec of a captured service, as the engine wrote it.
    fn spec_text(service: &str) -> &str {
        let start = service.find(r#""Spec":{"#).unwrap() + 7;
        let mut stream = serde_json::Deserializer::from_str(&service[start..]).into_iter::<Value>();
        stream.next().unwrap().unwrap();
        &service[start..start + stream.byte_offset()]
    }

    fn edits() -> Vec<SpecEdit> {
        let platforms = json!([{"Architecture": "amd64", "OS": "linux"}]);
        let edit = |path: &str, before: Value, after: Option<Value>| SpecEdit {
            path: path.into(),
            before: Some(before),
            after,
            kept: false,
        };
        vec![
        edit(
            "/TaskTemplate/ContainerSpec/Image",
            serde_json::from_str::<Value>(&capture(SINK)).unwrap()["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"]
                .clone(),
            Some(json!("reg:5000/tools/sink:2@sha256:00")),
        ),
        edit("/TaskTemplate/Placement/Platforms", platforms, None),
        edit("/TaskTemplate/ForceUpdate", json!(3), Some(json!(4))),
    ]
    }

    /// The posted body is the engine's own text, byte for byte, except for the edits.
    #[tokio::test(start_paused = true)]
    async fn the_bytes_of_a_post() {
        let server = FakeEngine::new(|call| match call.method.as_str() {
            "GET" => Reply::told(200, capture(SINK)),
            _ => Reply::told(200, r#"{"Warnings":["mind \u001b[1mthe gap"]}"#),
        });
        let docker = server.docker(false);
        let revision = docker.get_for_update(&"kitchen-sink".into()).await.unwrap();
        let edits = edits();
        assert_eq!(revision.edit_state(&edits), SpecEditState::Before);
        assert_eq!(revision.rest_before(&edits), revision.service.rest);
        assert!(!format!("{revision:?}").contains("SINK"), "no environment in what may be logged");
        let reply =
            docker.post(&revision, &edits, Direction::Forward, &UpdateCredentials::Operator(login())).await.unwrap();
        assert_eq!(reply.warnings, ["mind the gap"]);
        docker.post_as_read(&revision).await.unwrap();
        let calls = server.whole_calls();
        let (post, fence) = (&calls[2], &calls[3]);
        let service = capture(SINK);
        let image = edits[0].before.as_ref().unwrap().to_string();
        let wanted = spec_text(&service)
            .replacen(&image, r#""reg:5000/tools/sink:2@sha256:00""#, 1)
            .replacen(r#","Platforms":[{"Architecture":"amd64","OS":"linux"}]"#, "", 1)
            .replacen(r#""ForceUpdate":3"#, r#""ForceUpdate":4"#, 1);
        assert_eq!(post.body, wanted);
        assert_eq!(fence.body, spec_text(&service));
        let (id, index) = (&revision.service.id, revision.index());
        assert_eq!(post.path, format!("/v1.41/services/{id}/update?version={index}&registryAuthFrom=spec"));
        assert_eq!(post.path, fence.path);
        let header = post.headers["x-registry-auth"].to_str().unwrap();
        assert!(
            header.contains(['-', '_']) && !header.contains(['+', '/']) && header.len().is_multiple_of(4),
            "{header}"
        );
        assert!(!fence.headers.contains_key("x-registry-auth"));
        let wrong = docker.post(&revision, &edits, Direction::Back, &UpdateCredentials::Stored).await.unwrap_err();
        assert!(wrong.to_string().contains("the spec has a different value at"), "{wrong}");
        assert!(server.calls().is_empty(), "and nothing was sent");
    }

    #[tokio::test(start_paused = true)]
    async fn where_a_service_stands() {
        let server = FakeEngine::new(|_| Reply::told(200, capture(SINK)));
        let revision = server.docker(true).get_for_update(&"x".into()).await.unwrap();
        let swapped: Vec<SpecEdit> =
            edits().into_iter().map(|edit| SpecEdit { before: edit.after, after: edit.before, ..edit }).collect();
        assert_eq!(revision.edit_state(&swapped), SpecEditState::After);
        let mut other = edits();
        other[2].before = Some(json!(2));
        assert_eq!(revision.edit_state(&other), SpecEditState::Diverged);
        assert_eq!(revision.edit_state(&[]), SpecEditState::After);
    }

    #[tokio::test(start_paused = true)]
    async fn read_only_sends_no_write() {
        let server = FakeEngine::new(|_| Reply::told(200, capture(SINK)));
        let docker = server.docker(true);
        let revision = docker.get_for_update(&"x".into()).await.unwrap();
        server.calls();
        assert!(matches!(docker.post_as_read(&revision).await, Err(DockerError::ReadOnly { .. })));
        assert!(matches!(docker.create_config("n", &BTreeMap::new(), b"x").await, Err(DockerError::ReadOnly { .. })));
        assert!(matches!(
            docker.update_config_labels("i", 1, "n", &BTreeMap::new()).await,
            Err(DockerError::ReadOnly { .. })
        ));
        assert!(matches!(docker.remove_config("i").await, Err(DockerError::ReadOnly { .. })));
        assert!(server.calls().is_empty());
    }

    /// A started POST continues when the future that waits for it is dropped.
    #[tokio::test(start_paused = true)]
    async fn a_started_post_is_never_cancelled() {
        let server = FakeEngine::new(|call| match call.method.as_str() {
            "GET" => Reply::told(200, capture(SINK)),
            _ => Reply::told(200, "{}"),
        });
        let docker = server.docker(false);
        let revision = docker.get_for_update(&"x".into()).await.unwrap();
        server.calls();
        // Polled once, then dropped: at that point the request has only been started.
        assert!(tokio::time::timeout(Duration::ZERO, docker.post_as_read(&revision)).await.is_err());
        tokio::time::sleep(Duration::from_millis(10)).await;
        assert_eq!(server.calls().len(), 1);
    }

    #[tokio::test(start_paused = true)]
    async fn limits_and_breaks() {
        let server = FakeEngine::new(|call| match call.path.as_str() {
            "/v1.41/nodes" => Reply::Never,
            "/v1.41/info" => Reply::Hangup,
            path if path.contains("/update?") => Reply::Never,
            _ => Reply::told(200, capture(SINK)),
        });
        let docker = server.docker(false);
        let late = docker.nodes().await.unwrap_err();
        assert_eq!(late.to_string(), "reading the nodes: no answer within 10 s");
        assert!(matches!(docker.info().await.unwrap_err(), DockerError::Broken { .. }));
        let revision = docker.get_for_update(&"x".into()).await.unwrap();
        let late = docker.post_as_read(&revision).await.unwrap_err();
        assert!(
            matches!(late, DockerError::Timeout { after, .. } if after == Duration::from_secs(30)) && !late.is_final()
        );
        server.down(io::ErrorKind::PermissionDenied);
        let denied = docker.nodes().await.unwrap_err();
        assert!(!denied.is_final() && denied.hint().contains("group that owns"), "{denied}");
    }

    /// The error messages are those of Docker 26.1 (JSON), 28.5 and 29.0 (plain text).
    #[tokio::test(start_paused = true)]
    async fn an_engine_that_refuses_the_version_is_asked_for_its_own() {
        for (api, refusal) in [
            ("1.43", r#"{"message":"client version 1.45 is too new. Maximum supported API version is 1.43"}"#),
            (
                "1.52",
                "client version 1.45 is too old. Minimum supported API version is 1.44, please upgrade your client\n",
            ),
        ] {
            let server = FakeEngine::new(move |call| match call.path.strip_prefix(&format!("/v{api}")) {
                None => Reply::told(400, refusal),
                Some("/version") => Reply::told(200, capture("base-manager-version.json")),
                Some("/configs/create") => Reply::told(201, r#"{"ID":"new"}"#),
                _ => Reply::told(200, "[]"),
            });
            let docker = server.docker(false);
            for call in 0..4 {
                server.become_api("1.45");
                docker.ping().await.unwrap();
                server.become_api(api);
                server.calls();
                match call {
                    0 => assert_eq!(docker.nodes().await.unwrap().len(), 0),
                    1 => assert!(docker.version().await.is_ok()),
                    2 => assert!(docker.logs(LogTarget::Service("x"), LogRange::default()).await.is_ok()),
                    _ => assert_eq!(docker.create_config("n", &BTreeMap::new(), b"").await.unwrap(), "new"),
                }
                let calls = server.calls();
                assert!(calls.len() == 3 && calls[1] == "GET /_ping", "{calls:?}");
            }
        }
        let stubborn = FakeEngine::new(|_| Reply::told(400, "client version 1.41 is too old. Minimum …"));
        assert!(stubborn.docker(false).nodes().await.is_err());
        assert_eq!(stubborn.calls(), ["GET /_ping", "GET /nodes", "GET /_ping"]);
    }

    /// After an upgrade, an engine still accepts its old API version, but drops the newer fields of a spec that is
    /// posted with that version.
    #[tokio::test(start_paused = true)]
    async fn a_service_is_posted_at_the_version_of_the_engine_that_was_read() {
        let server = FakeEngine::new(|call| match call.method.as_str() {
            "GET" => Reply::told(200, capture(SINK)),
            _ => Reply::told(200, r#"{"Warnings":null}"#),
        });
        let docker = server.docker(false);
        docker.ping().await.unwrap();
        server.become_api("1.51");
        let revision = docker.get_for_update(&"x".into()).await.unwrap();
        docker.post_as_read(&revision).await.unwrap();
        assert!(server.calls().last().unwrap().starts_with("POST /v1.51/services/"));
    }

    /// An older engine accepts a spec with unknown fields, and silently drops them.
    #[tokio::test(start_paused = true)]
    async fn a_spec_is_not_posted_to_an_older_engine_than_it_was_read_from() {
        let server = FakeEngine::new(|call| match call.method.as_str() {
            "GET" => Reply::told(200, capture(SINK)),
            _ if call.path.starts_with("/v1.41/") => Reply::told(200, r#"{"Warnings":null}"#),
            _ => Reply::told(400, "client version 1.51 is too new. Maximum supported API version is 1.41"),
        });
        server.become_api("1.51");
        let docker = server.docker(false);
        let revision = docker.get_for_update(&"x".into()).await.unwrap();
        server.become_api("1.41");
        let refused = docker.post_as_read(&revision).await.unwrap_err();
        assert!(!refused.is_final(), "{refused}");
        let again = docker.get_for_update(&"x".into()).await.unwrap();
        docker.post_as_read(&again).await.unwrap();
    }

    /// Requests through bollard use the engine's own API version, and send credentials in a form that the engine can
    /// read.
    #[tokio::test(start_paused = true)]
    async fn what_bollard_asks() {
        let server = FakeEngine::new(|call| match call.path.as_str() {
            "/v1.41/version" => Reply::told(200, capture("base-manager-version.json")),
            path if path.contains(":att/") => Reply::told(200, capture("40-dist-multi-oci-with-attestation.json")),
            path if path.contains(":oci/") => Reply::told(200, capture("40-dist-oci-single.json")),
            path if path.contains(":gone/") => Reply::told(404, capture("40-dist-missing-tag.json")),
            _ => told(500, "Get \"https://10.77.0.1:5999/v2/\": dial tcp 10.77.0.1:5999: connect: connection refused"),
        });
        let docker = server.docker(true);
        let version = docker.version().await.unwrap();
        assert!(version.engine.starts_with("20.10.24") && version.api == "1.41" && version.platform.is_some());
        let index = docker.distribution("reg:5000/a/b:att", Some(&login())).await.unwrap();
        let platforms = index.platforms.unwrap();
        assert!(platforms.len() == 2 && platforms.iter().all(|platform| !platform.is_unknown()), "{platforms:?}");
        let calls = server.whole_calls();
        assert_eq!(calls.last().unwrap().path, "/v1.41/distribution/reg:5000/a/b:att/json");
        assert_eq!(calls.last().unwrap().headers["x-registry-auth"], login().reveal());
        assert_eq!(docker.distribution("reg:5000/a/b:oci", None).await.unwrap().platforms, None);
        assert!(!server.whole_calls().last().unwrap().headers.contains_key("x-registry-auth"));
        assert!(docker.distribution("reg:5000/a/b:gone", None).await.unwrap_err().is_not_found());
        let refused = docker.distribution("10.77.0.1:5999/x:1", None).await.unwrap_err();
        assert!(refused.status() == Some(500) && refused.to_string().contains("connection refused"), "{refused}");
        server.calls();
        assert_eq!(docker.distribution("../../services?x", None).await.unwrap_err().status(), Some(400));
        assert!(server.calls().is_empty());
    }

    #[tokio::test]
    async fn many_large_configs_do_not_hide_the_others() {
        let entry = |at: usize, data: &str| {
            format!(r#"{{"ID":"{at}","Version":{{"Index":1}},"CreatedAt":"","Spec":{{"Name":"n","Data":"{data}"}}}}"#)
        };
        let large = "eHh4".repeat(300_000);
        let list: Vec<String> = (0..60).map(|at| entry(at, &large)).chain([entry(60, "aGk=")]).collect();
        let list = format!("[{}]", list.join(","));
        assert!(list.len() > 64 << 20, "more than the answer to any other call may have");
        let server = FakeEngine::new(move |_| Reply::told(200, list.clone()));
        let sizes = server.docker(false).configs(&["l"], |config| Some(config.data.len())).await.unwrap();
        assert_eq!((sizes.len(), sizes[0], sizes[60]), (61, 900_000, 2));
    }

    #[tokio::test(start_paused = true)]
    async fn configs_are_read_and_written() {
        let server = FakeEngine::new(|call| match (call.method.as_str(), call.path.as_str()) {
            ("GET", path) if path.contains("/configs?") => Reply::told(
                200,
                r#"[{"ID":"c","Version":{"Index":7},"CreatedAt":"2026-11-20T09:00:00Z","Spec":{"Name":"n","Labels":null,"Data":"aGk="}},{"odd":1}]"#,
            ),
            ("POST", path) if path.ends_with("/create") && call.body.contains("taken") => {
                told(409, "rpc error: code = AlreadyExists desc = config taken already exists")
            }
            ("POST", path) if path.ends_with("/create") => Reply::told(201, r#"{"ID":"new"}"#),
            ("POST", _) => told(500, "rpc error: code = Unknown desc = update out of sequence"),
            _ => told(404, "config x not found"),
        });
        let docker = server.docker(false);
        let configs = docker.configs(&["pinnace.v", "pinnace.group=g"], Some).await.unwrap();
        assert_eq!((configs.len(), configs[0].index, configs[0].data.as_slice()), (1, 7, &b"hi"[..]));
        let labels = BTreeMap::from([("k".to_owned(), "v".to_owned())]);
        assert_eq!(docker.create_config("fresh", &labels, b"hi").await.unwrap(), "new");
        assert!(docker.create_config("taken", &labels, b"hi").await.unwrap_err().is_name_conflict());
        let moved = docker.update_config_labels("c", 7, "n", &labels).await.unwrap_err();
        assert!(moved.is_out_of_sequence() && !moved.is_final());
        assert!(docker.remove_config("x").await.is_ok(), "gone is gone");
        let calls = server.whole_calls();
        assert_eq!(calls[1].path, r#"/v1.41/configs?filters={"label":["pinnace.v","pinnace.group=g"]}"#);
        assert_eq!(calls[2].body, r#"{"Data":"aGk=","Labels":{"k":"v"},"Name":"fresh"}"#);
        assert_eq!(calls[4].path, "/v1.41/configs/c/update?version=7");
        assert!(docker.config("x").await.unwrap_err().is_not_found());
    }

    async fn lines(mut logs: LogStream) -> Vec<super::logs::LogPiece> {
        let mut lines = Vec::new();
        while let Some(line) = logs.next().await {
            lines.push(line.unwrap());
        }
        lines
    }

    #[tokio::test(start_paused = true)]
    async fn logs_with_and_without_frames() {
        let server = FakeEngine::new(|call| {
            let file = match call.path.as_str() {
                path if path.contains("/down/") => "engine-26.1/E0-logs-node-down.json",
                path if path.contains("/tty/") => "engine-26.1/E0-logs-tty.json",
                _ => "engine-26.1/E0-logs-details.json",
            };
            Reply::Told(200, capture_bytes(file))
        });
        let docker = server.docker(true);
        let down = lines(docker.logs(LogTarget::Service("down"), LogRange::default()).await.unwrap()).await;
        let report = String::from_utf8_lossy(&down[0].text);
        assert!(down[0].source == LogOrigin::Engine && report.contains("incomplete log stream"), "{down:?}");
        let framed = lines(docker.logs(LogTarget::Service("x"), LogRange::default()).await.unwrap()).await;
        assert!(
            framed.iter().all(|line| line.at.is_some() && line.task.is_some() && line.node.is_some()),
            "{framed:?}"
        );
        assert!(
            framed.iter().any(|line| line.source == LogOrigin::Err) && framed.iter().any(|line| line.text == "out 3")
        );
        let tty = lines(docker.logs(LogTarget::Task("tty"), LogRange::default()).await.unwrap()).await;
        assert!(!tty.is_empty() && tty.iter().all(|line| line.source == LogOrigin::Out), "{tty:?}");
    }

    /// Decodes the responses of a swarm with a thousand services, and prints how long that takes.
    #[tokio::test(start_paused = true)]
    async fn a_large_swarm() {
        let task: Value = serde_json::from_str::<Vec<Value>>(&capture("24-tasks-example.json")).unwrap().remove(0);
        let in_slot = |slot: u64| {
            let mut task = task.clone();
            task["Slot"] = slot.into();
            task
        };
        let tasks = serde_json::to_string(&(1..=10_000).map(in_slot).collect::<Vec<_>>()).unwrap();
        let service: Value = serde_json::from_str(&capture(SINK)).unwrap();
        let services = serde_json::to_string(&vec![service; 1000]).unwrap();
        let server = FakeEngine::new(move |call| {
            Reply::told(200, if call.path.contains("/tasks") { tasks.clone() } else { services.clone() })
        });
        let docker: Docker = server.docker(true);
        let began = std::time::Instant::now();
        assert_eq!(docker.services(None).await.unwrap().len(), 1000);
        let services = began.elapsed();
        assert_eq!(docker.tasks(TaskFilter::Running).await.unwrap().len(), 10_000);
        println!("1,000 services {services:?}, with 10,000 tasks {:?}", began.elapsed());
    }
}
