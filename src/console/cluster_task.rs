//! The watch of each of the console's clusters: when it connects, and how its news become messages.
//!
//! At the start, other clusters wait a moment for the one on the screen: their lists would take the processors from its first
//! frame.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use pinnace_core::finding::Severity;
use pinnace_core::settings::WriteProtection;
use pinnace_core::world::Observation;
use pinnace_engine::cluster::Cluster;
use pinnace_engine::watch::{ClusterWatch, News};
use pinnace_tui::model::clusters::ClusterId;
use pinnace_tui::msg::Msg;
use tokio::runtime::Handle;
use tokio::sync::{Notify, watch};

use super::messages::{MsgSender, notice};

/// The longest time that other clusters wait for the one on the screen: reading the lists of dozens would delay the first screen.
const HEAD_START: Duration = Duration::from_millis(150);

/// One of the clusters that the console opens with.
pub struct ConsoleCluster {
    /// The name on the screen; drafts are stored under it.
    pub name: String,
    /// The cluster's handle.
    pub cluster: Cluster,
    /// The restrictions on changes to this cluster.
    pub guard: WriteProtection,
    /// True to connect at once; else the console connects when the operator opens the cluster.
    pub is_open: bool,
}

/// The watch of one cluster.
pub(super) struct ClusterTask {
    pub name: String,
    pub watch: ClusterWatch,
    /// The signal to connect.
    pub opened: Arc<Notify>,
}

impl ClusterTask {
    /// Starts the watches of all clusters. One that is not open connects when it gets the signal.
    pub(super) fn start_all(
        handle: &Handle,
        inbox: &MsgSender,
        clusters: Vec<ConsoleCluster>,
        shown: ClusterId,
        state: Option<&Path>,
    ) -> BTreeMap<ClusterId, Arc<Self>> {
        let (answered, first) = watch::channel(false);
        let start = |(id, parts): (ClusterId, ConsoleCluster)| {
            let opened = Arc::new(Notify::new());
            if parts.is_open {
                opened.notify_one();
            }
            let (mut first, signal) = (first.clone(), Arc::clone(&opened));
            let turn = async move {
                if id != shown {
                    let _ = tokio::time::timeout(HEAD_START, first.wait_for(|has_answered| *has_answered)).await;
                }
                signal.notified().await;
            };
            let (answered, inbox) = (answered.clone(), inbox.clone());
            let tell = move |news| {
                if id == shown && matches!(&news, News::Observed(seen) if matches!(seen[..], [Observation::Link(_)])) {
                    answered.send_replace(true);
                }
                send(&inbox, id, news);
            };
            let cluster = parts.cluster.with_state(state.map(Path::to_owned));
            let watch = ClusterWatch::start(handle.clone(), cluster, turn, tell);
            (id, Arc::new(Self { name: parts.name, watch, opened }))
        };
        ClusterId::numbered(clusters).map(start).collect()
    }
}

fn send(inbox: &MsgSender, cluster: ClusterId, news: News) {
    inbox.send(match news {
        News::Observed(seen) => Msg::Observed { cluster, seen },
        News::Learned(learned) => Msg::QueryAnswered { cluster, learned },
        News::Pinged { host, down } => Msg::RegistryPinged { cluster, host, down },
        News::Unanswered { wants, fault } => {
            for want in wants {
                inbox.send(Msg::QueryFailed { cluster, want });
            }
            notice(Severity::Warning, fault.to_string(), fault.hint())
        }
    });
}
