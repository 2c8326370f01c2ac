//! Stores a release (an encrypted copy of a group's working specs) before and after a change, and turns releases on
//! for the first change of a swarm. A failure to do either never stops the change.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::FutureExt as _;
use pinnace_core::change::OperatorCommand;
use pinnace_core::history::releases::Capture;
use pinnace_core::journal::KeptRelease;
use pinnace_core::plan::{DeploySource, Plan, PlanKind, ReleaseChoice, StepState};
use pinnace_core::timeline::limits::SETTLED;
use pinnace_core::world::Observation;

use super::run::ChangeRun;
use crate::cluster::Cluster;
use crate::docker::{DockerError, NotKept};

/// The longest that a change waits for a release to be stored.
const STORE_TIMEOUT: Duration = Duration::from_secs(10);

impl Cluster {
    /// True if releases are on, and may be stored. With the journal on disk, pinnace adds no configs to the swarm.
    pub fn stores_releases(&self) -> bool {
        self.docker.keeps_releases() && !self.journal.is_local()
    }

    /// Finds out whether the next change turns releases on. If that cannot be read, the change leaves them off.
    pub(crate) async fn observe_release_use(&self) -> Observation {
        let may_start = !self.docker.keeps_releases() && !self.journal.is_local();
        Observation::ReleasesUnused(may_start && self.docker.are_releases_unused().boxed().await == Ok(true))
    }
}

async fn capture(
    cluster: &Cluster,
    plan: &Plan,
    settle: Duration,
    watched: &BTreeSet<String>,
) -> Result<Option<Capture>, DockerError> {
    if !cluster.stores_releases() || plan.kind == PlanKind::Nodes {
        return Ok(None);
    }
    let mut world = cluster.world().await?;
    cluster.read_logs_of_deploys(&plan.group, &mut world).await;
    // Cap the settle time. A long watch of this change's steps is no reason to doubt the services that ran before.
    Ok(Capture::of(&world, &plan.group, cluster.docker.clock().now().before(settle.min(SETTLED)), watched))
}

/// Stores the specs that a change is about to replace as a release. Returns the error message if that fails.
///
/// No old release is removed, because the change may be restoring the oldest one.
pub(super) async fn keep_before(cluster: &Cluster, plan: &Plan, settle: Duration) -> Option<String> {
    if plan.starts_releases().is_some() && !cluster.journal.is_local() {
        match tokio::time::timeout(STORE_TIMEOUT, cluster.docker.start_releases().boxed()).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => return Some(format!("releases were not turned on: {error}")),
            Err(_) => return Some("the swarm took too long to turn releases on".to_owned()),
        }
    }
    let keep = async {
        let Some(capture) = capture(cluster, plan, settle, &BTreeSet::new()).await? else { return Ok(None) };
        cluster.docker.store_release(&capture).await
    };
    in_time(keep).await.err()
}

async fn in_time(
    keep: impl Future<Output = Result<Option<KeptRelease>, NotKept>>,
) -> Result<Option<KeptRelease>, String> {
    match tokio::time::timeout(STORE_TIMEOUT, Box::pin(keep)).await {
        Ok(kept) => kept.map_err(|error| error.to_string()),
        Err(_) => Err("the swarm took too long to store a release".to_owned()),
    }
}

/// Reads a stored release again when this process takes over a change that restores it, because the journal does not
/// hold the specs' values. If this fails, the change stops before its next write.
pub(super) async fn recall_values(cluster: &Cluster, plan: &Plan) {
    let Some(DeploySource { release: Some(number), without, .. }) = &plan.deploy else { return };
    let choice = ReleaseChoice { without: without.clone(), ..ReleaseChoice::whole(plan.group.clone(), *number) };
    if let Err(error) = cluster.propose_release(&choice).await {
        tracing::warn!(%error, "cannot read release {number}");
    }
}

impl ChangeRun {
    /// Stores the result of a finished change as a release, unless the services are broken or unverified. Returns the
    /// release if it is new.
    pub(super) async fn keep_release(&mut self) -> Option<KeptRelease> {
        let was_cut_short = self.watch.is_cut_short
            || self.is_signalled
            || self.obeyed.contains(&OperatorCommand::KeepAsIs)
            || self.keeper.stored().orders().iter().any(|entry| entry.order == OperatorCommand::EndWatch.code());
        if was_cut_short
            || self.progress.is_too_early()
            || self.progress.steps.iter().any(|step| step.state == StepState::Updating)
            || self.progress.broken_service().is_some()
            || self.progress.unrepaired_service().is_some()
        {
            return None;
        }
        let plan = &self.record.plan;
        let mut watched = BTreeSet::new();
        for (at, step) in plan.active() {
            let gives_spec = step.image().is_some() || step.creates_service() || step.only_watches();
            if gives_spec && self.state_of(at) == StepState::Done {
                watched.insert(step.name.clone());
            }
        }
        let cluster = &self.cluster;
        let settle = self.options.settle;
        let keep = async {
            let Some(capture) = capture(cluster, plan, settle, &watched).await? else { return Ok(None) };
            cluster.docker.keep_release(&capture).await
        };
        match in_time(keep).await {
            Ok(kept) => kept.filter(|kept| kept.is_new),
            Err(why) => {
                self.note_not_kept(why);
                None
            }
        }
    }

    pub(super) fn note_not_kept(&mut self, why: String) {
        tracing::warn!(why);
        if let Some(first) = self.record.plan.steps.iter().position(|step| step.action.is_active()) {
            self.note(first, why);
        }
    }
}
