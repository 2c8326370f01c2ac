//! The background work for one cluster: its observer, which waits until the operator opens the cluster if nobody named it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::sync::{Notify, watch};

use super::event_loop::MsgSender;
use super::external_deploys::tell_earlier_events;
use super::start::ConsoleCluster;
use pinnace_core::world::Observation;
use pinnace_engine::cluster::Cluster;
use pinnace_engine::observe::{OperatorAttention, observe};
use pinnace_tui::clusters::ClusterId;
use pinnace_tui::msg::Msg;

/// One cluster's handle, the attention that controls its observer, and the observer's liveness findings.
pub(super) struct ClusterTask {
    pub(super) name: String,
    pub(super) cluster: Cluster,
    pub(super) attention: watch::Sender<OperatorAttention>,
    /// The slots whose owners showed no sign of life, each with the version index at which that was observed.
    pub(super) silent: Arc<InactiveSlots>,
    /// The id of the swarm, once the engine told it.
    pub(super) swarm: watch::Receiver<Option<String>>,
    /// The signal to connect.
    pub(super) opened: Arc<Notify>,
}

/// The longest time that other clusters wait for the one on the screen.
const HEAD_START: Duration = Duration::from_millis(150);

/// The place of a cluster in the order of the start: reading the lists of dozens would delay the first screen.
enum StartTurn {
    /// The cluster on the screen; it signals that it has answered, or failed.
    First(watch::Sender<bool>),
    /// Another one; it waits for that signal.
    Later(watch::Receiver<bool>),
}

type InactiveSlots = Mutex<BTreeMap<String, u64>>;

impl ClusterTask {
    /// Starts the observers of all clusters.
    pub(super) fn start_all(
        handle: &Handle,
        inbox: &MsgSender,
        clusters: Vec<ConsoleCluster>,
        shown: ClusterId,
        state: Option<&Path>,
    ) -> BTreeMap<ClusterId, Arc<Self>> {
        let (answered, first) = watch::channel(false);
        let start = |(cluster, parts)| {
            let turn =
                if cluster == shown { StartTurn::First(answered.clone()) } else { StartTurn::Later(first.clone()) };
            (cluster, Arc::new(Self::start(handle, inbox, cluster, (parts, turn), state.map(Path::to_owned))))
        };
        ClusterId::numbered(clusters).map(start).collect()
    }

    /// Starts the observer; it connects in its turn if the cluster is open, else when it gets the signal.
    fn start(
        handle: &Handle,
        inbox: &MsgSender,
        cluster: ClusterId,
        (parts, turn): (ConsoleCluster, StartTurn),
        state: Option<PathBuf>,
    ) -> Self {
        let remote = parts.cluster.with_state(state);
        let (attention, attended) = watch::channel(OperatorAttention { at_keys: true, ..OperatorAttention::default() });
        let (out, earlier) = (inbox.clone(), inbox.clone());
        let silent = Arc::new(InactiveSlots::default());
        let still = Arc::clone(&silent);
        let (told, swarm) = watch::channel(None);
        let (answered, first) = match turn {
            StartTurn::First(answered) => (Some(answered), None),
            StartTurn::Later(first) => (None, Some(first)),
        };
        let tell = move |seen: Observation| {
            if let (Observation::Link(_), Some(answered)) = (&seen, &answered) {
                answered.send_replace(true);
            }
            if let Observation::Engine(engine) = &seen {
                told.send_replace(Some(engine.swarm.clone()));
            }
            if let Observation::Silent(slot) = &seen {
                let mut still = still.lock().unwrap_or_else(PoisonError::into_inner);
                still.insert(slot.config.clone(), slot.index);
            }
            out.send(Msg::Observed { cluster, seen: vec![seen] });
        };
        let opened = Arc::new(Notify::new());
        if parts.is_open {
            opened.notify_one();
        }
        let (signal, watched, known) = (Arc::clone(&opened), remote.clone(), swarm.clone());
        handle.spawn(async move {
            if let Some(mut first) = first {
                let _ = tokio::time::timeout(HEAD_START, first.wait_for(|has_answered| *has_answered)).await;
            }
            signal.notified().await;
            tokio::join!(
                observe(watched.clone(), attended, tell),
                tell_earlier_events(watched, known, cluster, earlier)
            );
        });
        Self { name: parts.name, cluster: remote, attention, silent, swarm, opened }
    }

    /// Returns the id of the swarm; empty until the engine told it.
    pub(super) fn swarm(&self) -> String {
        self.swarm.borrow().clone().unwrap_or_default()
    }
}
