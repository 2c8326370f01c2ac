//! Finds out which swarm each guarded cluster is.
//!
//! A guard follows the id of its swarm, because a swarm has many addresses, and the configured address may be down
//! during an incident. The id comes from the cluster itself, from the configuration, or from the last answer that this
//! machine got. A cluster whose id is unknown may be any swarm, so its guard applies to all of them.

use std::path::{Path, PathBuf};
use std::time::Duration;

use futures_util::future::join_all;
use pinnace_core::settings::{GuardedSwarm, Settings, WriteProtection};
use pinnace_engine::private_files::{private_folder, read_own_text, replace, safe_name};

use super::clusters::{ClusterChoice, ClusterReach, contexts, guard_of, matching_cluster_settings};
use super::session::Session;

/// How long a guarded cluster gets to confirm a swarm id that is already known.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a guarded cluster gets to report an unknown swarm id.
const IDENTITY_TIMEOUT: Duration = Duration::from_secs(10);
const LONGEST_ID: u64 = 256;

pub const UNKNOWN_SWARM_HINT: &str =
    "if it is a different swarm, set `swarm` in its `[[cluster]]` entry to the ClusterID of `docker info`";

pub fn describe_unknown_swarm(cluster: &str) -> String {
    format!("guarded cluster {cluster} is not responding and may be this swarm, so its guard applies here too")
}

/// A configured cluster or a Docker context that has a guard.
pub struct GuardedCluster {
    choice: ClusterChoice,
    protection: WriteProtection,
    configured_id: Option<String>,
}

impl GuardedCluster {
    /// Lists the clusters whose guard is stricter than `protection`.
    pub fn stricter_than(protection: WriteProtection, settings: &Settings) -> Vec<Self> {
        let configured =
            settings.clusters.iter().map(|cluster| (ClusterChoice::configured(cluster), cluster.swarm.clone()));
        let is_other = |context: &ClusterChoice| {
            let addresses = context.addresses();
            !addresses.is_empty() && matching_cluster_settings(settings, "", &addresses).is_empty()
        };
        let contexts = contexts().into_iter().filter(is_other).map(|context| (context, None));
        let all = configured.chain(contexts).map(|(choice, configured_id)| Self {
            protection: guard_of(settings, &choice.name, &choice.addresses(), false),
            choice,
            configured_id,
        });
        all.filter(|cluster| cluster.protection > protection).collect()
    }

    /// Identifies the swarms of `clusters`. A known id may be outdated, so each cluster is asked, unless `trusts`
    /// accepts its known id.
    pub async fn identify(clusters: Vec<Self>, session: &Session, trusts: impl Fn(&str) -> bool) -> Vec<GuardedSwarm> {
        let trusts = &trusts;
        let all = clusters.into_iter().map(|cluster| async move {
            let file = session.state.as_deref().map(|state| cluster.file_in(state));
            let remembered = file.as_deref().and_then(|file| read_own_text(file, LONGEST_ID).ok());
            let known = cluster.configured_id.clone().or_else(|| remembered.clone());
            let answer = match &known {
                Some(id) if trusts(id) => None,
                Some(_) => cluster.ask(CONFIRMATION_TIMEOUT).await,
                None => cluster.ask(IDENTITY_TIMEOUT).await,
            };
            if let Some((file, id)) = file.zip(answer.as_ref())
                && answer != remembered
                && session.guard != WriteProtection::ReadOnly
            {
                remember(&file, id);
            }
            GuardedSwarm { cluster: cluster.choice.name, protection: cluster.protection, id: answer.or(known) }
        });
        join_all(all).await
    }

    /// Returns the file that has the cluster's last answer. Other addresses may lead to another swarm, so they get
    /// another file.
    fn file_in(&self, state: &Path) -> PathBuf {
        let addresses = self.choice.reach.iter().flat_map(ClusterReach::written_addresses);
        state.join("guarded").join(safe_name(&addresses.collect::<Vec<_>>().join(" ")))
    }

    /// Asks the cluster for its swarm id. Returns `None` if no manager reports the id in time.
    async fn ask(&self, limit: Duration) -> Option<String> {
        let Ok(ClusterReach::Endpoint(endpoint)) = &self.choice.reach else { return None };
        let info = tokio::time::timeout(limit, endpoint.connect(true).ok()?.info()).await.ok()?.ok()?;
        // A manager without a leader does not report its swarm id.
        Some(info.engine.swarm).filter(|id| !id.is_empty() || info.state == "inactive")
    }
}

fn remember(file: &Path, id: &str) {
    if let Err(error) = file.parent().map_or(Ok(()), private_folder).and_then(|()| replace(file, id)) {
        tracing::info!(%error, "the swarm id of a guarded cluster was not stored");
    }
}
