//! Starts a watch for each of the console's clusters, and turns the watch's news into messages.
//!
//! At start-up, the other clusters wait briefly for the visible cluster. Reading their service lists would otherwise
//! take CPU time from the first frame.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use pinnace_core::finding::Severity;
use pinnace_core::settings::WriteProtection;
use pinnace_core::world::Observation;
use pinnace_engine::cluster::Cluster;
use pinnace_engine::watch::{ClusterNews, ClusterWatch};
use pinnace_tui::model::clusters::ClusterId;
use pinnace_tui::msg::Msg;
use tokio::runtime::Handle;
use tokio::sync::{Notify, watch};

use super::messages::{MsgSender, notice};

/// The longest time that other clusters wait for the visible cluster at start-up. Reading dozens of clusters at once
/// would delay the first screen.
const HEAD_START: Duration = Duration::from_millis(150);

pub struct ConsoleCluster {
    /// The name that the console shows. Pin drafts are also stored under this name.
    pub name: String,
    pub cluster: Cluster,
    pub guard: WriteProtection,
    /// True to connect at start-up. If false, the console connects when the operator opens the cluster.
    pub is_open: bool,
}

/// The background watch that observes one of the console's clusters.
pub(super) struct ClusterTask {
    pub name: String,
    pub watch: ClusterWatch,
    /// Notified when the watch should connect to its cluster.
    pub opened: Arc<Notify>,
}

impl ClusterTask {
    /// Starts a watch for every cluster. A cluster whose `is_open` is false connects only after `opened` is notified.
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
                if id == shown
                    && matches!(&news, ClusterNews::Observed(seen) if matches!(seen[..], [Observation::Link(_)]))
                {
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

fn send(inbox: &MsgSender, cluster: ClusterId, news: ClusterNews) {
    inbox.send(match news {
        ClusterNews::Observed(seen) => Msg::Observed { cluster, seen },
        ClusterNews::Learned(learned) => Msg::QueryAnswered { cluster, learned },
        ClusterNews::Pinged { host, down } => Msg::RegistryPinged { cluster, host, down },
        ClusterNews::Unanswered { wants, fault } => {
            for want in wants {
                inbox.send(Msg::QueryFailed { cluster, want });
            }
            notice(Severity::Warning, fault.to_string(), fault.hint())
        }
    });
}
