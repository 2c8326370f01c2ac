//! Watches and records a cluster without a screen, as `pinnace record --follow` does, until a signal ends the process.

use std::io;
use std::time::Duration;

use pinnace_core::settings::{Settings, WriteProtection};
use pinnace_core::world::World;
use pinnace_engine::cluster::Cluster;
use pinnace_engine::watch::Follower;
use rustix::process::Signal;
use tokio::signal::unix::{SignalKind, signal};

/// How often the recorder checks for new observations.
const INTERVAL: Duration = Duration::from_secs(1);

/// Records what happens in a cluster, and calls `look` whenever the known state changes. Ends when `look` returns
/// false, or on SIGTERM, SIGHUP, SIGINT or SIGQUIT.
pub async fn record_while(
    cluster: Cluster,
    settings: &Settings,
    protection: WriteProtection,
    mut look: impl FnMut(&World) -> bool,
) -> io::Result<()> {
    let receive = |kind: Signal| signal(SignalKind::from_raw(kind.as_raw()));
    let (mut term, mut hup) = (receive(Signal::TERM)?, receive(Signal::HUP)?);
    let (mut int, mut quit) = (receive(Signal::INT)?, receive(Signal::QUIT)?);
    let mut continued = receive(Signal::CONT)?;
    // Ctrl-z does not stop a recording.
    let _stopped = receive(Signal::TSTP)?;
    let mut follower = Follower::start(cluster, settings, protection);
    while follower.catch_up().is_none_or(&mut look) {
        tokio::select! {
            () = tokio::time::sleep(INTERVAL) => {}
            _ = continued.recv() => follower.refresh(),
            _ = term.recv() => break,
            _ = hup.recv() => break,
            _ = int.recv() => break,
            _ = quit.recv() => break,
        }
    }
    follower.end().await;
    Ok(())
}
