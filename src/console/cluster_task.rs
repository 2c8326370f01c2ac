//! The background work for one cluster: its observer, which waits until the operator opens the cluster if nobody named it.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

use tokio::runtime::Handle;
use tokio::sync::{Notify, watch};

use super::event_loop::MsgSender;
use super::external_deploys::tell_earlier_events;
use super::start::ConsoleCluster;
use futures_util::FutureExt as _;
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

type InactiveSlots = Mutex<BTreeMap<String, u64>>;

impl ClusterTask {
    /// Starts the observer; it connects at once if the cluster is open, else when it gets the signal.
    pub(super) fn start(
        handle: &Handle,
        inbox: &MsgSender,
        cluster: ClusterId,
        parts: ConsoleCluster,
        state: Option<PathBuf>,
    ) -> Self {
        let remote = parts.cluster.with_state(state);
        let (attention, attended) = watch::channel(OperatorAttention { at_keys: true, ..OperatorAttention::default() });
        let (out, earlier) = (inbox.clone(), inbox.clone());
        let silent = Arc::new(InactiveSlots::default());
        let still = Arc::clone(&silent);
        let (told, swarm) = watch::channel(None);
        let tell = move |seen: Observation| {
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
        handle.spawn(
            async move {
                signal.notified().await;
                tokio::join!(
                    observe(watched.clone(), attended, tell),
                    tell_earlier_events(watched, known, cluster, earlier)
                );
            }
            .boxed(),
        );
        Self { name: parts.name, cluster: remote, attention, silent, swarm, opened }
    }

    /// Returns the id of the swarm; empty until the engine told it.
    pub(super) fn swarm(&self) -> String {
        self.swarm.borrow().clone().unwrap_or_default()
    }
}
