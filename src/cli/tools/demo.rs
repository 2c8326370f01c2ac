//! `pinnace demo`: the console on a simulated swarm in this process. On this machine it uses only a
//! temporary folder, which is deleted at its end.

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
use swarm_sim::{HUB, ServerKind, Sim, connect, demo_world, keep_moving, outside};

use crate::cli::args::CommonArgs;
use crate::cli::connect::clusters::guard_of;
use crate::cli::{Exit, Failure, settings, usage};
use crate::console::{ConsoleCluster, ConsoleSetup};

/// The prefix of the demo's temporary folders; the process id follows it.
const FOLDER: &str = "pinnace-demo-";

const CONTROL_PLANE: &str = "http://control-plane.demo.example:3000";

/// Opens the console on the demo's clusters.
pub async fn run(common: &CommonArgs, record: Option<PathBuf>) -> Result<Exit, Failure> {
    sweep(&std::env::temp_dir());
    let folder =
        tempfile::Builder::new().prefix(&format!("{FOLDER}{}-", std::process::id())).tempdir().map_err(|error| {
            usage(format!("cannot create a temporary folder: {error}"), "set TMPDIR to a writable folder")
        })?;
    let (mut config, warnings) = settings(common)?;
    // The demo's addresses lead into this process.
    let control_plane = ControlPlaneSettings { url: Some(CONTROL_PLANE.to_owned()), ..ControlPlaneSettings::default() };
    config.settings.control_planes = vec![control_plane.clone()];
    let read_only = common.read_only || config.settings.read_only;
    let mut clusters = Vec::new();
    for demo in demo_world(outside()).map_err(|why| usage(why, "report this"))? {
        let sim = Sim::start_now(demo.world, 1.0);
        keep_moving(&sim, demo.name);
        let cluster = cluster(demo.name, &sim, read_only)?.with_control_plane(Some(&control_plane));
        let guard = guard_of(&config.settings, demo.name, &[], read_only);
        clusters.push(ConsoleCluster { name: demo.name.to_owned(), cluster, guard, is_open: true });
    }
    let parts = ConsoleSetup {
        clusters,
        unusable: Vec::new(),
        is_named: true,
        state: Some(folder.path().to_owned()),
        config,
        warnings,
        offset: crate::cli::offset(),
        record,
    };
    let shown = crate::console::demo(parts).await;
    crate::cli::console_exit(shown, "run the demo in a terminal")
}

/// Creates the handle of a simulated swarm and its registries, over connections within the process.
fn cluster(name: &str, sim: &Arc<Sim>, read_only: bool) -> Result<Cluster, Failure> {
    let (engine, registry) = (Arc::clone(sim), Arc::clone(sim));
    let host = EngineAddress::Memory(Arc::new(move |_| connect(&engine, ServerKind::Engine(None))));
    let docker =
        Docker::new(Endpoint { name: name.to_owned(), host }, read_only)?.used_by(Process::real(Clock::tokio()));
    let dial = RegistryTransport::Memory(Arc::new(move |uri| {
        let name = uri.authority().map(ToString::to_string).unwrap_or_default();
        connect(&registry, ServerKind::Registry(Some(name.clone()))).map_err(|error| match error.kind() {
            std::io::ErrorKind::NotFound => RegistryConnectError::NoName(name),
            _ => RegistryConnectError::Refused(name, error.to_string()),
        })
    }));
    let policy = ConnectionPolicy::default();
    // The demo's registry holds the images of the built-in version manifest.
    let versions = VersionManifestLoader::built_in(&format!("{HUB}/pgedge"));
    Ok(Cluster::over(docker, RegistryClient::over(dial, policy, CredentialStore::default())).with_versions(versions))
}

/// Removes the temporary folders of demos that were killed.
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
