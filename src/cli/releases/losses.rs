//! Warns the operator when the release key or stored releases have been deleted. The warning does not affect the exit
//! code.

use std::collections::BTreeSet;

use pinnace_core::journal::ReleaseLoss;
use pinnace_core::swarm::GroupKey;
use pinnace_core::text::command::Command;
use pinnace_core::world::World;
use pinnace_engine::docker::KEY_SERVICE;

use crate::cli::connect::cluster_guard::stores_releases;
use crate::cli::connect::session::Session;
use crate::out::Printer;

pub fn tell_loss(out: &Printer, loss: &ReleaseLoss) {
    let hint = match loss {
        ReleaseLoss::Key => format!(
            "recreate the service {KEY_SERVICE} with your copy of the key; if you have no copy, \
             {} removes the unreadable releases, and {} starts over",
            Command::DisableReleases,
            Command::EnableReleases
        ),
        ReleaseLoss::Releases(_) => {
            "exclude configs named `pinnace.*` from your clean-ups: they contain the releases and the journal"
                .to_owned()
        }
    };
    out.warn(&loss.describe(), &hint);
}

/// Prints a warning if the release key or any releases are gone, and returns the loss. `group` limits the check to one
/// group.
pub async fn warn_of_loss(session: &Session, group: Option<&GroupKey>) -> Option<ReleaseLoss> {
    let loss = Box::pin(session.cluster.docker.release_loss(group)).await.ok()??;
    tell_loss(&session.out, &loss);
    Some(loss)
}

/// Warns if stored releases were deleted. Only for commands that may write: the releases cannot be recovered, so this
/// also stores the current working specs as a new release, and marks the loss as reported.
pub async fn report_loss(session: &Session, world: &World, group: Option<&GroupKey>) {
    if let Some(ReleaseLoss::Releases(groups)) = warn_of_loss(session, group).await
        && stores_releases(session).await
    {
        for group in groups {
            // If this fails, the next command warns again.
            let _ = Box::pin(session.cluster.docker.accept_release_loss(&group)).await;
            if let Some(kept) = super::keep(session, world, &group, &BTreeSet::new()).await {
                session.out.remark(&format!("{group}: the current working state is {kept}"));
            }
        }
    }
}
