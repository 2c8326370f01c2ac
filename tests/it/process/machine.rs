//! Runs the pinnace binary from a shell, against a simulated swarm whose registry listens on a local port.

use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::Arc;

use serde_json::Value;
use swarm_sim::{Scenario, ServerKind, Sim, listen_tcp, listen_unix, outside};
use tempfile::TempDir;
use tokio::runtime::Runtime;

pub const WORLD: &str = r#"
[[node]]
name = "m1"
manager = true
[[registry]]
name = "REGISTRY"
insecure = true
[[image]]
repository = "REGISTRY/app"
tags = { "1" = "9d ago", "2" = "8d ago", "3" = "7d ago" }
[[image]]
ref = "REGISTRY/app:crashes"
behaviour = "exit:1"
[[service]]
image = "REGISTRY/app:1"
pinned = true
spec.UpdateConfig = { Parallelism = 1, FailureAction = "pause", Monitor = 200_000_000 }
each = [
    { name = "shop_a", stack = "shop", replicas = 3 },
    { name = "shop_b", stack = "shop", replicas = 3 },
    { name = "odd", stack = "my stack" },
]
[[service]]
name = "postgres-db-n1"
image = "REGISTRY/app:1"
pinned = true
labels = { "pgedge.component" = "postgres", "pgedge.database.id" = "db", "pgedge.node.name" = "n1" }
"#;

/// A home folder with the socket of a simulated swarm.
pub struct Machine {
    pub sim: Arc<Sim>,
    pub home: TempDir,
    /// The image repository that the services use.
    pub app: String,
    _runtime: Runtime,
}

/// The exit code and output of a shell command.
#[derive(Debug, PartialEq)]
pub struct Ended {
    pub code: Option<i32>,
    pub out: String,
    pub err: String,
}

impl Machine {
    pub fn start() -> Self {
        Self::of(WORLD)
    }

    pub fn of(world: &str) -> Self {
        let (runtime, home) = (Runtime::new().unwrap(), tempfile::tempdir().unwrap());
        // The scenario contains the registry's address, so bind a port first and forward its connections to the
        // simulator.
        let front = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
        let registry = front.local_addr().unwrap().to_string();
        let sim = runtime.block_on(async {
            let world = Scenario::read(&world.replace("REGISTRY", &registry)).unwrap().world(outside()).unwrap().0;
            let sim = Sim::start(world, 1.0);
            listen_unix(Arc::clone(&sim), ServerKind::Engine(None), &home.path().join("engine")).unwrap();
            let kind = ServerKind::Registry(Some(registry.clone()));
            let (back, _) = listen_tcp(Arc::clone(&sim), kind, "127.0.0.1:0").await.unwrap();
            tokio::spawn(async move {
                while let Ok((mut near, _)) = front.accept().await {
                    let mut far = tokio::net::TcpStream::connect(back).await.unwrap();
                    tokio::spawn(async move { tokio::io::copy_bidirectional(&mut near, &mut far).await });
                }
            });
            sim
        });
        std::fs::create_dir(home.path().join("bin")).unwrap();
        std::os::unix::fs::symlink(env!("CARGO_BIN_EXE_pinnace"), home.path().join("bin/pinnace")).unwrap();
        Self { sim, home, app: format!("{registry}/app"), _runtime: runtime }
    }

    /// Returns the shell's environment variables. `$A` is the image repository.
    pub fn environment(&self) -> [(String, String); 4] {
        let home = self.home.path().display();
        let host = format!("unix://{home}/engine");
        [
            ("HOME", home.to_string()),
            ("PATH", format!("{home}/bin:/usr/bin:/bin")),
            ("DOCKER_HOST", host),
            ("A", self.app.clone()),
        ]
        .map(|(name, value)| (name.to_owned(), value))
    }

    fn ended(&self, line: &str, stdout: impl Into<Stdio>) -> Ended {
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", line, env!("CARGO_BIN_EXE_pinnace")]).current_dir(self.home.path()).env_clear();
        let ended = shell.envs(self.environment()).stdin(Stdio::null()).stdout(stdout).output().unwrap();
        let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
        Ended { code: ended.status.code(), out: text(&ended.stdout), err: text(&ended.stderr) }
    }

    /// Runs a shell command in which `$0` is pinnace. Returns the exit code and standard error.
    pub fn run(&self, line: &str, stdout: impl Into<Stdio>) -> (Option<i32>, String) {
        let Ended { code, err, .. } = self.ended(line, stdout);
        (code, err)
    }

    pub fn shell(&self, line: &str) -> Ended {
        self.ended(line, Stdio::piped())
    }

    /// Runs a shell command, and checks that it exits with `code` and prints `text`.
    #[track_caller]
    pub fn says(&self, line: &str, code: i32, text: &str) -> Ended {
        let ended = self.shell(line);
        // Rejoin long sentences, which wrap onto indented lines.
        let joined = ended.out.split("\n ").map(str::trim_start).collect::<Vec<_>>().join(" ");
        assert!(
            ended.code == Some(code) && [&ended.out, &joined, &ended.err].iter().any(|all| all.contains(text)),
            "{line}: {text}: {ended:#?}"
        );
        ended
    }

    #[track_caller]
    pub fn json(&self, line: &str) -> Value {
        let ended = self.shell(line);
        serde_json::from_str(&ended.out).unwrap_or_else(|error| panic!("{line}: {error}: {ended:#?}"))
    }

    pub fn write(&self, name: &str, bytes: impl AsRef<[u8]>) -> PathBuf {
        let path = self.home.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(&path, bytes).unwrap();
        path
    }

    pub fn image_of(&self, service: &str) -> String {
        let image = |spec: &Value| spec["TaskTemplate"]["ContainerSpec"]["Image"].as_str().unwrap().to_owned();
        self.sim.with(|world| image(&world.find_service(service).unwrap().spec.value))
    }
}
