//! `pinnace demo`: opens the console or a shell on simulated swarms that run inside this process. The demo writes only
//! to a temporary folder, which is deleted on exit.
//!
//! Start at [`run`]. `shell.rs` implements `--shell`.

pub mod shell;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use pinnace_core::swarm::ControlPlaneSettings;
use pinnace_engine::clock::Clock;
use pinnace_engine::cluster::Cluster;
use pinnace_engine::credentials::CredentialStore;
use pinnace_engine::docker::{Docker, Endpoint, EngineAddress};
use pinnace_engine::process::Process;
use pinnace_engine::registry::{ConnectionPolicy, RegistryClient, RegistryConnectError, RegistryTransport};
use pinnace_engine::version_manifest::VersionManifestLoader;
use swarm_sim::{DEMO_CLUSTERS, HUB, ServerKind, Sim, connect, demo_world, keep_moving, outside};

use crate::cli::args::{CommonArgs, DemoArgs};
use crate::cli::connect::clusters::guard_of;
use crate::cli::connect::session::CliContext;
use crate::cli::{Exit, Failure, TestContext, settings, usage};
use crate::console::{ConsoleCluster, ConsoleSetup};

/// The name prefix of the demo's temporary folders. The process id follows the prefix.
const FOLDER: &str = "pinnace-demo-";

const CONTROL_PLANE: &str = "http://control-plane.demo.example:3000";

/// Starts the demo's swarms, and opens the console or a shell on them.
pub async fn run(cli: &CliContext, args: DemoArgs) -> Result<Exit, Failure> {
    if !args.command.is_empty() {
        return Err(usage(
            "`pinnace demo` does not accept a command",
            "`pinnace demo --shell` opens a shell in which you can run commands against the demo",
        ));
    }
    if args.shell && shell::is_inside() {
        return Err(usage("you are already in a demo shell", "to start a new demo, run `exit` first"));
    }
    sweep(&std::env::temp_dir());
    let folder =
        tempfile::Builder::new().prefix(&format!("{FOLDER}{}-", std::process::id())).tempdir().map_err(|error| {
            usage(format!("cannot create a temporary folder: {error}"), "set TMPDIR to a writable folder")
        })?;
    let mut swarms = Vec::new();
    for demo in demo_world(outside()).map_err(|why| usage(why, "please report this bug"))? {
        let sim = Sim::start_now(demo.world, 1.0);
        keep_moving(&sim, demo.name);
        swarms.push((demo.name, sim));
    }
    let order = in_order(cli.common.context.first().map(String::as_str));
    swarms.sort_by_key(|(name, _)| order.iter().position(|other| other == name));
    if args.shell {
        return shell::run(&cli.out, folder.path(), &swarms).await;
    }
    let clusters = swarms.iter().map(|(name, sim)| in_process(name, sim, cli.common.read_only, folder.path()));
    console(&cli.common, clusters.collect::<Result<_, _>>()?, args.console.record).await
}

/// Opens the console on the demo's swarms.
pub async fn console(
    common: &CommonArgs,
    swarms: Vec<(String, TestContext)>,
    record: Option<PathBuf>,
) -> Result<Exit, Failure> {
    let (mut config, warnings) = settings(common)?;
    // In the demo, this address is served by the simulator.
    let control_plane = ControlPlaneSettings { url: Some(CONTROL_PLANE.to_owned()), ..ControlPlaneSettings::default() };
    config.settings.control_planes = vec![control_plane.clone()];
    let read_only = common.read_only || config.settings.read_only;
    let state = swarms.first().map(|(_, swarm)| swarm.state.clone());
    let mut clusters = Vec::new();
    for (name, swarm) in swarms {
        let guard = guard_of(&config.settings, &name, &[], read_only);
        let cluster = swarm.cluster.with_control_plane(Some(&control_plane));
        clusters.push(ConsoleCluster { name, cluster, guard, is_open: true });
    }
    clusters.sort_by_key(|cluster| common.context.first() != Some(&cluster.name));
    let offset = crate::cli::offset();
    let parts =
        ConsoleSetup { clusters, unusable: Vec::new(), is_named: true, state, config, warnings, offset, record };
    let shown = crate::console::demo(parts).await;
    crate::cli::console_exit(shown, "run the demo in a terminal")
}

/// Returns the names of the demo's clusters, with `chosen` first.
fn in_order(chosen: Option<&str>) -> [&'static str; 3] {
    let mut names = DEMO_CLUSTERS;
    names.sort_by_key(|name| Some(*name) != chosen);
    names
}

/// Connects to a simulated swarm and its registries through in-memory pipes.
fn in_process(name: &str, sim: &Arc<Sim>, read_only: bool, folder: &Path) -> Result<(String, TestContext), Failure> {
    let (engine, registry) = (Arc::clone(sim), Arc::clone(sim));
    let host = EngineAddress::Memory(Arc::new(move |_| connect(&engine, ServerKind::Engine(None))));
    let registries = RegistryTransport::Memory(Arc::new(move |uri| {
        let name = uri.authority().map_or_default(ToString::to_string);
        connect(&registry, ServerKind::Registry(Some(name.clone()))).map_err(|error| match error.kind() {
            std::io::ErrorKind::NotFound => RegistryConnectError::NoName(name),
            _ => RegistryConnectError::Refused(name, error.to_string()),
        })
    }));
    cluster(name, host, registries, read_only, folder)
}

fn cluster(
    name: &str,
    host: EngineAddress,
    registries: RegistryTransport,
    read_only: bool,
    folder: &Path,
) -> Result<(String, TestContext), Failure> {
    let docker =
        Docker::new(Endpoint { name: name.to_owned(), host }, read_only)?.used_by(Process::real(Clock::tokio()));
    let registries = RegistryClient::over(registries, ConnectionPolicy::default(), CredentialStore::default());
    // The demo's registry holds the images of the built-in version manifest.
    let versions = VersionManifestLoader::built_in(&format!("{HUB}/pgedge"));
    let cluster = Cluster::over(docker, registries).with_versions(versions);
    Ok((name.to_owned(), TestContext { cluster, state: folder.to_owned() }))
}

/// Removes the temporary folders that killed demo processes have left behind.
fn sweep(temporary: &Path) {
    let entries = std::fs::read_dir(temporary).into_iter().flatten().flatten();
    for path in entries.map(|entry| entry.path()) {
        let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        let pid = name.strip_prefix(FOLDER).and_then(|rest| rest.split('-').next()?.parse::<i32>().ok());
        let pid = pid.and_then(rustix::process::Pid::from_raw);
        if pid.is_some_and(|pid| matches!(rustix::process::test_kill_process(pid), Err(rustix::io::Errno::SRCH))) {
            let _ = std::fs::remove_dir_all(&path);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_killed_demo_left_is_swept() {
        let temporary = tempfile::tempdir().unwrap();
        let make = |name: String| {
            let path = temporary.path().join(name);
            std::fs::create_dir(&path).unwrap();
            path
        };
        let (gone, mine) = (make(format!("{FOLDER}2147483000-a")), make(format!("{FOLDER}{}-b", std::process::id())));
        let other = make("pinnace-other".to_owned());
        sweep(temporary.path());
        assert!(!gone.exists() && mine.exists() && other.exists());
    }
}
