//! Checks that the Docker CLI prints the same output on the simulator as on a real swarm.
//!
//! Each script is a list of `docker` commands. Their output forms a transcript, from which `text.rs` removes whatever
//! varies between runs. Both the simulator and the lab must match the script's transcript in `expected/`. To record the
//! transcripts again from the lab, set `PINNACE_BLESS=1`.

mod scripts;
mod text;

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::time::Duration;

use swarm_sim::{Scenario, ServerKind, Sim, connect, outside};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream};
use tokio::net::{UnixListener, UnixStream};

use crate::lab::{Lab, docker_folder, limit, name};
use crate::support::pull_errors::in_classic_words;
use text::{Notes, Show};

/// The tag and behaviour of each image that the scripts use.
const IMAGES: &[(&str, &str)] = &[("v1", "sleep"), ("v2", "sleep"), ("crash", "exit:1")];
const REGISTRY: &str = "10.0.0.1:5000";
/// How far the simulator's clock advances with each request. The Docker CLI makes three requests each time it polls a
/// rollout.
const TICK: Duration = Duration::from_millis(100);

/// The Docker CLI, connected to one engine, and the transcript of its output.
pub struct Cli {
    binary: PathBuf,
    socket: PathBuf,
    config: tempfile::TempDir,
    stack: String,
    /// The only service of the stack.
    service: String,
    registry: String,
    notes: Notes,
}

impl Cli {
    fn new(binary: &Path, socket: PathBuf, registry: &str) -> Self {
        let stack = name("cli");
        let service = format!("{stack}_web");
        let notes = Notes::new(&[(registry, "REGISTRY"), (&stack, "STACK")]);
        let config = tempfile::tempdir().unwrap();
        Self { binary: binary.to_owned(), socket, config, stack, service, registry: registry.to_owned(), notes }
    }

    fn image(&self, tag: &str) -> String {
        format!("{}/cli/app:{tag}", self.registry)
    }

    fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(&self.binary);
        command.args(args).stdin(Stdio::null());
        for name in ["DOCKER_CONTEXT", "DOCKER_API_VERSION", "DOCKER_TLS_VERIFY", "DOCKER_CERT_PATH"] {
            command.env_remove(name);
        }
        command.env("DOCKER_HOST", format!("unix://{}", self.socket.display()));
        command.env("DOCKER_CONFIG", self.config.path()).env("DOCKER_CLI_HINTS", "false");
        command
    }

    /// Runs a command, and returns its exit code, standard output and standard error.
    async fn ask(&self, args: &[&str]) -> (Option<i32>, String, String) {
        let mut command = tokio::process::Command::from(self.command(args));
        let done = tokio::time::timeout(limit(120), command.kill_on_drop(true).output()).await;
        let done = done.unwrap_or_else(|_| panic!("docker {args:?} did not end: {}", self.notes.text())).unwrap();
        let text = |bytes: Vec<u8>| in_classic_words(&String::from_utf8(bytes).unwrap());
        (done.status.code(), text(done.stdout), text(done.stderr))
    }

    /// Runs a command and adds its output to the transcript.
    async fn run(&mut self, show: Show, args: &[&str]) {
        let (code, out, err) = self.ask(args).await;
        self.notes.command(show, &args.join(" "), &out, &err, code);
    }

    /// Repeats a command until no listed task is in a transient state, and adds the final output to the transcript. A
    /// task that is waiting to start already pulls its image, and keeps retrying if the image is missing.
    async fn run_steady(&mut self, show: Show, args: &[&str]) {
        let since = std::time::Instant::now();
        loop {
            let (code, out, err) = self.ask(args).await;
            if !["Assigned", "Accepted", "Preparing"].iter().any(|state| out.contains(state)) {
                return self.notes.command(show, &args.join(" "), &out, &err, code);
            }
            assert!(since.elapsed() < limit(60), "waited in vain for a steady state: {out}");
            tokio::time::sleep(Duration::from_millis(250)).await;
        }
    }

    /// Waits until the rollout has ended and every task has reached its desired state. Exactly `ready` tasks must be
    /// waiting to start.
    ///
    /// The Docker CLI returns once the tasks have been up for long enough, which can be before the engine reports the
    /// end of the rollout.
    async fn settle(&self, ready: usize) {
        let format = "{{.DesiredState}} {{.CurrentState}}";
        let state = "{{if .UpdateStatus}}{{.UpdateStatus.State}}{{end}}";
        let since = std::time::Instant::now();
        loop {
            let (_, update, _) = self.ask(&["service", "inspect", &self.service, "--format", state]).await;
            let (_, out, err) = self.ask(&["service", "ps", &self.service, "--format", format]).await;
            let good = |line: &str| {
                let mut words = line.split(' ');
                match (words.next(), words.next()) {
                    (Some("Shutdown"), Some(state)) => ["Shutdown", "Failed", "Rejected"].contains(&state),
                    // A task that is waiting to start already pulls its image, and is rejected if the pull fails.
                    (Some("Ready"), Some("Rejected")) => true,
                    (wanted, is) => wanted == is,
                }
            };
            let is_over = !["updating", "rollback_started"].contains(&update.trim());
            if is_over && out.lines().all(good) && out.lines().filter(|line| line.starts_with("Ready")).count() == ready
            {
                return;
            }
            assert!(since.elapsed() < limit(60), "waited in vain for the tasks to settle: {update}{out}{err}");
            tokio::time::sleep(Duration::from_millis(250)).await;
        }
    }
}

impl Drop for Cli {
    fn drop(&mut self) {
        // A script that ended normally has removed its service.
        if std::thread::panicking() {
            let _ = self.command(&["service", "rm", &self.service]).output();
        }
    }
}

/// Runs a script on the simulator and the lab concurrently, and compares both transcripts with the expected transcript.
fn hold(script: &'static str, run: &impl AsyncFn(&mut Cli)) {
    // Use a fixed version of the Docker CLI, because the output differs slightly between versions.
    let binary = Path::new(&docker_folder(20)).join("docker");
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    let expected = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/it/docker_cli/expected/{script}.txt"));
    runtime.block_on(async {
        let folder = tempfile::tempdir().unwrap();
        let socket = folder.path().join("docker.sock");
        let _sim = simulator(&socket);
        let simulated = async {
            let seen = transcript(run, Cli::new(&binary, socket, REGISTRY)).await;
            text::assert_same("the simulator", &expected, &seen);
        };
        let real = async {
            let lab = Lab::get();
            for (tag, behaviour) in IMAGES {
                lab.push(&format!("cli/app:{tag}"), behaviour, &["--label", &format!("tag={tag}")]);
            }
            let seen = transcript(run, Cli::new(&binary, lab.socket(1), &lab.registry)).await;
            if std::env::var("PINNACE_BLESS").is_ok() {
                std::fs::write(&expected, &seen).unwrap();
            }
            text::assert_same("the lab", &expected, &seen);
        };
        if std::env::var("PINNACE_BLESS").is_ok() {
            // Run the lab first, so that the simulator is compared with the newly recorded transcript.
            real.await;
            simulated.await;
        } else {
            tokio::join!(simulated, real);
        }
    });
}

async fn transcript(run: &impl AsyncFn(&mut Cli), mut cli: Cli) -> String {
    run(&mut cli).await;
    cli.notes.text().to_owned()
}

/// Serves a simulated swarm until the returned sender is dropped.
///
/// The simulator's clock advances only with requests. The Docker CLI polls, so on a busy machine it would miss steps of
/// a rollout that ran in real time.
fn simulator(socket: &Path) -> mpsc::Sender<()> {
    let mut text = format!("[[registry]]\nname = \"{REGISTRY}\"\ninsecure = true\n");
    text.extend((1..=3).map(|node| format!("[[node]]\nname = \"node-{node}\"\nmanager = true\n")));
    text.extend(IMAGES.iter().map(|(tag, behaviour)| {
        format!("[[image]]\nref = \"{REGISTRY}/cli/app:{tag}\"\nbehaviour = \"{behaviour}\"\n")
    }));
    let (world, _) = Scenario::read(&text).unwrap().world(outside()).unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
    let listener = std::os::unix::net::UnixListener::bind(socket).unwrap();
    listener.set_nonblocking(true).unwrap();
    let (keep, dropped) = mpsc::channel();
    let serve = async move {
        // While a blocking task runs, tokio does not skip ahead to the next timer.
        let end = tokio::task::spawn_blocking(move || dropped.recv());
        let (sim, listener) = (Sim::start(world, 1.0), UnixListener::from_std(listener).unwrap());
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(relay(client, connect(&sim, ServerKind::Engine(None)).unwrap()));
            }
        });
        let _ = end.await;
    };
    std::thread::spawn(move || runtime.block_on(serve));
    keep
}

/// Forwards a connection to the simulator, and advances the clock before each `GET`.
async fn relay(mut client: UnixStream, mut engine: DuplexStream) -> std::io::Result<()> {
    loop {
        let (mut request, mut answer) = (Vec::with_capacity(4096), Vec::with_capacity(4096));
        let length = tokio::select! {
            length = client.read_buf(&mut request) => length?,
            length = engine.read_buf(&mut answer) => length?,
        };
        if length == 0 {
            return Ok(());
        }
        if request.starts_with(b"GET ") {
            tokio::time::advance(TICK).await;
        }
        engine.write_all(&request).await?;
        client.write_all(&answer).await?;
    }
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_good_image_and_back() {
    hold("good", &scripts::good);
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_bad_image_that_pauses() {
    hold("pauses", &scripts::pauses);
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_bad_image_that_is_rolled_back() {
    hold("rolled_back", &scripts::rolled_back);
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn an_image_that_is_not_there() {
    hold("missing", &scripts::missing);
}
