//! `pinnace demo --shell`. The simulated swarms listen on sockets in the demo's folder, and an environment variable
//! points every pinnace process in the shell to those sockets.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use pinnace_engine::docker::EngineAddress;
use pinnace_engine::registry::{RegistryConnectError, RegistryTransport};
use swarm_sim::{DEMO_CLUSTERS, DEMO_STACK_FILES, ServerKind, Sim, listen_unix};
use tokio::io::DuplexStream;

use super::{cluster, in_order};
use crate::cli::args::CommonArgs;
use crate::cli::{Exit, Failure, TestContext, usage};
use crate::out::Printer;

/// The environment variable with the path of the demo's default engine socket. The other sockets are in the same
/// folder.
const VARIABLE: &str = "PINNACE_DEMO";
/// Environment variables that are unset in the demo's shell, because they would keep `docker` from reaching the demo
/// through `DOCKER_HOST`.
const DOCKER_VARIABLES: [&str; 4] = ["DOCKER_CONTEXT", "DOCKER_TLS", "DOCKER_TLS_VERIFY", "DOCKER_CERT_PATH"];
/// The buffer size of a pipe to a simulated registry, in bytes.
const PIPE: usize = 64 << 10;

fn engine_socket(folder: &Path, cluster: &str) -> PathBuf {
    folder.join(format!("{cluster}.sock"))
}

fn registry_socket(folder: &Path, cluster: &str) -> PathBuf {
    folder.join(format!("{cluster}-registry.sock"))
}

pub(super) fn is_inside() -> bool {
    std::env::var_os(VARIABLE).is_some_and(|socket| Path::new(&socket).exists())
}

/// Runs the user's shell until it exits. Commands in the shell use the first of `swarms` by default.
pub(super) async fn run(out: &Printer, folder: &Path, swarms: &[(&str, Arc<Sim>)]) -> Result<Exit, Failure> {
    let mut shell = prepare(folder, swarms).map_err(|error| {
        usage(format!("cannot set up the demo in {}: {error}", folder.display()), "set TMPDIR to a short path")
    })?;
    out.say("In this shell, pinnace and docker connect to a simulated swarm.");
    out.say("Start with `pinnace status`, or with `pinnace` for the console. `exit` ends the demo, and deletes this folder.");
    match shell.status().await {
        Ok(_) => Ok(Exit::Done),
        Err(error) => Err(usage(format!("cannot start your shell: {error}"), "set SHELL to the path of your shell")),
    }
}

fn prepare(folder: &Path, swarms: &[(&str, Arc<Sim>)]) -> io::Result<tokio::process::Command> {
    for (name, sim) in swarms {
        listen_unix(Arc::clone(sim), ServerKind::Engine(None), &engine_socket(folder, name))?;
        listen_unix(Arc::clone(sim), ServerKind::Registry(None), &registry_socket(folder, name))?;
    }
    let [programs, work] = ["bin", "work"].map(|name| folder.join(name));
    std::fs::create_dir(&work)?;
    for (name, text) in DEMO_STACK_FILES {
        std::fs::write(work.join(name), text)?;
    }
    // Put this binary first on the PATH. After `cargo run`, pinnace may not be installed, and an older version would
    // ignore the demo's variable.
    std::fs::create_dir(&programs)?;
    std::os::unix::fs::symlink(std::env::current_exe()?, programs.join("pinnace"))?;
    let known = std::env::var_os("PATH").unwrap_or_default();
    let path = std::env::join_paths([programs].into_iter().chain(std::env::split_paths(&known)));

    let socket = engine_socket(folder, swarms.first().map_or("", |(name, _)| name));
    let program = std::env::var_os("SHELL").filter(|program| !program.is_empty());
    let mut shell = tokio::process::Command::new(program.unwrap_or_else(|| "/bin/sh".into()));
    shell.current_dir(work).env("PATH", path.map_err(io::Error::other)?);
    shell.env("DOCKER_HOST", format!("unix://{}", socket.display())).env(VARIABLE, socket);
    for name in DOCKER_VARIABLES {
        shell.env_remove(name);
    }
    Ok(shell)
}

/// Returns the demo's swarms if this process runs in a demo shell, and an empty list otherwise.
///
/// # Errors
/// If the demo has ended, or the command line names another cluster. A command that is tried in the demo must never
/// reach a real cluster.
pub fn clusters(common: &CommonArgs) -> Result<Vec<(String, TestContext)>, Failure> {
    let Some(socket) = std::env::var_os(VARIABLE).filter(|path| !path.is_empty()).map(PathBuf::from) else {
        return Ok(Vec::new());
    };
    let Some(folder) = socket.parent().filter(|_| socket.exists()) else {
        return Err(usage(
            "the demo that started this shell has ended",
            format!("leave the shell, or unset {VARIABLE}"),
        ));
    };
    if common.host.is_some() || common.context.iter().any(|name| !DEMO_CLUSTERS.contains(&name.as_str())) {
        let message = format!("this is a demo shell, which can only reach the clusters {}", DEMO_CLUSTERS.join(", "));
        return Err(usage(message, "run `exit` to leave the demo and reach your own clusters"));
    }
    let reach = |name: &str| {
        let registry = registry_socket(folder, name);
        let registry = RegistryTransport::Memory(Arc::new(move |uri| {
            let host = uri.authority().map_or_default(ToString::to_string);
            pipe_to(&registry).map_err(|error| RegistryConnectError::Refused(host, error.to_string()))
        }));
        cluster(name, EngineAddress::Unix(engine_socket(folder, name)), registry, common.read_only, folder)
    };
    in_order(socket.file_stem().and_then(|name| name.to_str())).into_iter().map(reach).collect()
}

/// Connects to a Unix socket, and bridges it to the in-memory stream type that the registry client expects.
fn pipe_to(socket: &Path) -> io::Result<DuplexStream> {
    let stream = std::os::unix::net::UnixStream::connect(socket)?;
    stream.set_nonblocking(true)?;
    let mut stream = tokio::net::UnixStream::from_std(stream)?;
    let (near, mut far) = tokio::io::duplex(PIPE);
    tokio::spawn(async move { tokio::io::copy_bidirectional(&mut far, &mut stream).await });
    Ok(near)
}
