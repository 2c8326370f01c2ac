//! The lab for tests of the whole program: sockets, groups and images.
//!
//! A test that uses it is ignored with a reason that `tests/README.md` lists, and fails if it is run without one.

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
    /// The registry without a login, `host:port`.
    pub registry: String,
    /// The registry with a login, `host:port`.
    pub auth_registry: String,
    pub auth_user: String,
    pub auth_password: String,
    /// The version of its engines, such as `28.5`.
    pub version: String,
    /// The lab's folder on this machine.
    pub folder: PathBuf,
}

impl Lab {
    /// Returns the lab that the environment names.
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

    /// Returns the setting that reaches each node's engine.
    pub fn node_host(&self) -> String {
        format!("node_host = 'unix://{}/{{hostname}}/docker.sock'\n", self.folder.display())
    }

    /// Returns the program, connected to the manager on node 1, 2 or 3, with its own folders.
    pub fn program(&self, node: usize) -> Program {
        Program::new(&self.sockets[node - 1])
    }

    /// Waits until the engine's orchestrator has handled everything that happened so far.
    ///
    /// It handles the events of all replicated services in one queue, each with the service as it was then. If it lags, it finds
    /// the start of a rollout that has been paused since, and replaces one more task (seen on Docker Engine 28.5.2). The task of a
    /// new service is made behind all that.
    pub fn wait_for_orchestrator(&self) {
        let template = json!({"ContainerSpec": {"Image": "unused:1"}, "Placement": {"Constraints": ["node.id==none"]}});
        let marker = Group::new(self, "service", |name| vec![json!({"Name": name, "TaskTemplate": template})]);
        wait_for("the orchestrator to catch up", 60, || {
            let tasks = self.engine(1).list("tasks", &[("service", &marker.name)]);
            tasks.iter().any(|task| task["Status"]["Err"].is_string()).then_some(())
        });
    }

    /// Builds an image and pushes it to the registry without a login.
    pub fn push(&self, path: &str, behaviour: &str, more: &[&str]) -> Image {
        Image::push(&format!("{}/{path}", self.registry), behaviour, more)
    }
}

/// Returns a command that runs `tests/lab/images.py`. It needs nothing but Python's standard library, and starts sooner so.
pub fn images_command() -> Command {
    let mut command = Command::new("python3");
    command.arg("-S").arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/lab/images.py"));
    command
}

/// Runs `tests/lab/images.py`, and returns its answer.
pub fn images(args: &[&str]) -> Value {
    let done = images_command().args(args).output().unwrap();
    assert!(done.status.success(), "{args:?}: {}", String::from_utf8_lossy(&done.stderr));
    serde_json::from_slice(&done.stdout).unwrap()
}

/// Returns the folder of the `docker` program with this major version.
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

    /// Returns the reference with its digest, as it is applied.
    pub fn pinned(&self) -> String {
        format!("{}@{}", self.text, self.digest)
    }
}

/// Returns a unique name, `it-kind-PID-N`.
pub fn name(kind: &str) -> String {
    static NEXT: AtomicUsize = AtomicUsize::new(1);
    format!("it-{kind}-{}-{}", std::process::id(), NEXT.fetch_add(1, Ordering::Relaxed))
}

/// Returns true for a service that the lab starts with. Any other belongs to a test, which may change or remove it at any time.
pub fn is_seed(service: &str) -> bool {
    ["cron-box", "failing", "kitchen-sink", "oneshot-migrate", "parked"].contains(&service)
        || ["postgres-storefront-", "storefront-", "shop_"].iter().any(|group| service.starts_with(group))
}

/// Returns a timeout: five times the duration on an idle machine, in seconds. Busy machines need longer,
/// and only failures reach the timeout.
pub fn limit(seconds: u64) -> Duration {
    Duration::from_secs(5 * seconds)
}

/// Waits until `check` returns a value; panics with the name after the timeout.
pub fn wait_for<T>(what: &str, seconds: u64, check: impl FnMut() -> Option<T>) -> T {
    wait_or_describe(|| what.to_owned(), seconds, check)
}

/// Waits until `check` returns a value; after the timeout, panics with what `what` says then.
pub fn wait_or_describe<T>(what: impl Fn() -> String, seconds: u64, mut check: impl FnMut() -> Option<T>) -> T {
    let since = Instant::now();
    loop {
        let asked = Instant::now();
        if let Some(found) = check() {
            return found;
        }
        assert!(since.elapsed() < limit(seconds), "waited {:?} in vain for {}", limit(seconds), what());
        // A costly check, or a busy machine, must leave the cores to what is waited for.
        std::thread::sleep((5 * asked.elapsed()).clamp(Duration::from_millis(100), Duration::from_secs(1)));
    }
}
