//! Helpers for testing the whole program on the lab, a real swarm of three nodes.
//!
//! A test that uses the lab must be marked `#[ignore]`, with one of the reasons in `tests/README.md`. The test fails if
//! no lab is running.

mod elections;
mod engine;
mod group;
mod program;
mod spare;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use serde_json::{Value, json};

pub use elections::{SecondTerm, agreed_leader, restart_engines};
pub use engine::{Engine, raw_spec};
pub use group::{Group, for_any_docker, instance, part};
pub use program::{Program, Running, Said};
pub use spare::SpareLab;

/// A running lab.
#[derive(Clone, Debug)]
pub struct Lab {
    pub sockets: Vec<PathBuf>,
    /// The `host:port` of the registry that requires no credentials.
    pub registry: String,
    /// The `host:port` of the registry that requires credentials.
    pub auth_registry: String,
    pub auth_user: String,
    pub auth_password: String,
    /// The engine version, such as `28.5`.
    pub version: String,
    pub folder: PathBuf,
}

impl Lab {
    /// Returns the lab that the environment variables from `tests/lab/up` describe.
    pub fn get() -> Self {
        Self::named(|name| {
            std::env::var(name).unwrap_or_else(|_| panic!("{name} is not set; start the lab: eval \"$(tests/lab/up)\""))
        })
    }

    fn named(var: impl Fn(&str) -> String) -> Self {
        Self {
            sockets: var("PINNACE_LAB_SOCKETS").split(':').map(PathBuf::from).collect(),
            registry: var("PINNACE_LAB_REGISTRY"),
            auth_registry: var("PINNACE_LAB_AUTH_REGISTRY"),
            auth_user: var("PINNACE_LAB_AUTH_USER"),
            auth_password: var("PINNACE_LAB_AUTH_PASSWORD"),
            version: var("PINNACE_LAB_ENGINE"),
            folder: var("PINNACE_LAB").into(),
        }
    }

    /// Returns a client of the engine on node 1, 2 or 3.
    pub fn engine(&self, node: usize) -> Engine {
        Engine::new(&self.sockets[node - 1])
    }

    /// Returns the engine socket of node 1, 2 or 3.
    pub fn socket(&self, node: usize) -> PathBuf {
        self.sockets[node - 1].clone()
    }

    /// Returns a `node_host` setting that lets pinnace reach each node's engine.
    pub fn node_host(&self) -> String {
        format!("node_host = 'unix://{}/{{hostname}}/docker.sock'\n", self.folder.display())
    }

    /// Returns a program that connects to node 1, 2 or 3, and has its own home folder.
    pub fn program(&self, node: usize) -> Program {
        Program::new(&self.sockets[node - 1])
    }

    /// Waits until the engine's orchestrator has handled all earlier events.
    ///
    /// The orchestrator has one event queue for all replicated services, and each event holds the service as it was at
    /// the time. A lagging orchestrator can therefore act on the start of a rollout that has since been paused, and
    /// replace one more task (seen on Docker Engine 28.5.2). This function creates a marker service, whose task appears
    /// only after the earlier events have been handled.
    pub fn wait_for_orchestrator(&self) {
        let template = json!({"ContainerSpec": {"Image": "unused:1"}, "Placement": {"Constraints": ["node.id==none"]}});
        let marker = Group::new(self, "service", |name| vec![json!({"Name": name, "TaskTemplate": template})]);
        wait_for("the orchestrator to catch up", 60, || {
            let tasks = self.engine(1).list("tasks", &[("service", &marker.name)]);
            tasks.iter().any(|task| task["Status"]["Err"].is_string()).then_some(())
        });
    }

    /// Builds an image, and pushes it to the registry that requires no credentials.
    pub fn push(&self, path: &str, behaviour: &str, more: &[&str]) -> Image {
        Image::push(&format!("{}/{path}", self.registry), behaviour, more)
    }
}

/// Returns a command that runs `tests/lab/images.py`. The script needs only Python's standard library, so `-S` is
/// passed to make it start faster.
pub fn images_command() -> Command {
    let mut command = Command::new("python3");
    command.arg("-S").arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/lab/images.py"));
    command
}

/// Runs `tests/lab/images.py`, and returns its JSON output.
pub fn images(args: &[&str]) -> Value {
    let done = images_command().args(args).output().unwrap();
    assert!(done.status.success(), "{args:?}: {}", String::from_utf8_lossy(&done.stderr));
    serde_json::from_slice(&done.stdout).unwrap()
}

/// Returns the folder that holds the given major version of the Docker CLI.
pub fn docker_folder(version: u32) -> String {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/lab/docker-cli");
    let done = Command::new(script).arg(version.to_string()).output().unwrap();
    assert!(done.status.success(), "{done:?}");
    String::from_utf8(done.stdout).unwrap().trim().to_owned()
}

/// A pushed image.
#[derive(Clone, Debug)]
pub struct Image {
    /// The reference, `host:port/path:tag`.
    pub text: String,
    pub digest: String,
}

impl Image {
    /// Builds and pushes an image; see `tests/lab/images.py`.
    pub fn push(text: &str, behaviour: &str, more: &[&str]) -> Self {
        let told = images(&[&["push", text, "--behaviour", behaviour], more].concat());
        Self { text: text.to_owned(), digest: told["digest"].as_str().unwrap().to_owned() }
    }

    /// Deletes the image from its registry, including its configuration.
    pub fn delete(&self) {
        images(&["delete", &self.text, "--config"]);
    }

    /// Returns the reference with its digest, which is the form that pinnace applies.
    pub fn pinned(&self) -> String {
        format!("{}@{}", self.text, self.digest)
    }
}

/// Returns a unique name, `it-kind-PID-N`.
pub fn name(kind: &str) -> String {
    static NEXT: AtomicUsize = AtomicUsize::new(1);
    format!("it-{kind}-{}-{}", std::process::id(), NEXT.fetch_add(1, Ordering::Relaxed))
}

/// Returns true for the services that the lab starts with. Every other service belongs to a test, which may change or
/// remove the service at any time.
pub fn is_seed(service: &str) -> bool {
    ["cron-box", "failing", "kitchen-sink", "oneshot-migrate", "parked"].contains(&service)
        || ["postgres-storefront-", "storefront-", "shop_"].iter().any(|group| service.starts_with(group))
}

/// Returns the timeout for something that takes up to `seconds` on an idle machine. The factor of five allows for busy
/// machines, and slows down only failing tests.
pub fn limit(seconds: u64) -> Duration {
    Duration::from_secs(5 * seconds)
}

/// Polls `check` until it returns a value. After `limit(seconds)`, panics with a message that includes `what`.
pub fn wait_for<T>(what: &str, seconds: u64, check: impl FnMut() -> Option<T>) -> T {
    wait_or_describe(|| what.to_owned(), seconds, check)
}

/// Polls `check` until it returns a value. After `limit(seconds)`, calls `what` to build the panic message.
pub fn wait_or_describe<T>(what: impl Fn() -> String, seconds: u64, mut check: impl FnMut() -> Option<T>) -> T {
    let since = Instant::now();
    loop {
        let asked = Instant::now();
        if let Some(found) = check() {
            return found;
        }
        assert!(since.elapsed() < limit(seconds), "waited {:?} in vain for {}", limit(seconds), what());
        // Sleep longer after a slow check, so that polling leaves CPU time for the awaited work.
        std::thread::sleep((5 * asked.elapsed()).clamp(Duration::from_millis(100), Duration::from_secs(1)));
    }
}
