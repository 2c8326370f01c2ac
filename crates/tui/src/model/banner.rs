//! The banner: one line under the header for a problem that concerns everything on the screen.

use pinnace_core::journal::{ReleaseLoss, UnfinishedRefresh};
use pinnace_core::swarm::NodeState;
use pinnace_core::text::command::Command;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::{Time, age};
use pinnace_core::world::{ConnectionState, World};

use crate::model::Model;
use crate::model::clusters::ClusterId;

/// A problem that concerns everything on the screen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Banner {
    /// The problem, in one line.
    pub text: String,
    /// What the operator can do about the problem.
    pub hint: String,
    /// The untruncated cause, for the details window.
    pub cause: String,
}

/// The maximum number of alternative managers that a hint suggests.
const NAMED: usize = 2;

/// Names the managers that were reachable when the swarm last answered, without the one that pinnace is connected to.
fn other_managers(world: &World) -> String {
    let others = world
        .nodes
        .values()
        .filter(|node| node.is_reachable_manager() && node.state == NodeState::Ready && node.id != world.engine.node);
    let mut names: Vec<String> = others.map(|node| clean(&node.hostname)).collect();
    names.sort();
    names.truncate(NAMED);
    names.join(" or ")
}

/// Returns the active cluster's most important problem. The list of all clusters has no banner, because each cluster's
/// heading shows its problem.
pub fn banner(model: &Model) -> Option<Banner> {
    let is_in_headings = model.all_clusters && model.is_on_main_screen();
    if is_in_headings { None } else { problem(model, model.active) }
}

/// Returns a cluster's most important problem. In order of importance: a lost connection, managers that accept no
/// changes, an unreadable journal or list, an unreachable registry, slow responses, lost releases, and a refresh that was
/// cut short.
pub(crate) fn problem(model: &Model, cluster: ClusterId) -> Option<Banner> {
    let banner = worst_problem(model, cluster)?;
    Some(Banner { hint: model.invocation(cluster).sentence(&banner.hint), ..banner })
}

fn worst_problem(model: &Model, cluster: ClusterId) -> Option<Banner> {
    let cluster = &model.clusters[cluster];
    if let ConnectionState::Lost { why, hint } = &cluster.world.link {
        let old = match cluster.world.heard {
            Some(at) => format!("data is {} old: ", age(model.now.since(at))),
            None => String::new(),
        };
        let hint = match other_managers(&cluster.world) {
            managers if managers.is_empty() => clean(hint),
            managers => format!("try {managers}; {}", clean(hint)),
        };
        return Some(Banner { text: format!("{old}{}", clean(why)), hint, cause: clean(why) });
    }
    let degradation = cluster.world.degradation();
    let limit = degradation.as_ref().map(|limit| Banner {
        text: clean(&limit.describe(model.offset)),
        hint: clean(&limit.hint()),
        cause: clean(limit.cause()),
    });
    if degradation.is_some_and(|limit| limit.blocks_changes()) {
        return limit;
    }
    if let Some(fault) = cluster.world.journal_fault() {
        let text = format!("cannot read changes, pins or drift: {}", clean(&fault.why));
        return Some(Banner { text, hint: clean(&fault.hint), cause: clean(&fault.why) });
    }
    let missing: Vec<String> = cluster.world.unreadable().collect();
    if !missing.is_empty() {
        let text = format!("{}: this screen is incomplete", missing.join(", "));
        let hint = "compare with `docker service ls` and `docker node ls`; upgrading pinnace may help";
        return Some(Banner { cause: text.clone(), text, hint: hint.to_owned() });
    }
    let Some((host, outage)) = cluster.recorder.registries.outage() else {
        return limit
            .or_else(|| lost_releases(&cluster.world))
            .or_else(|| abandoned_refresh(&cluster.world, model.now));
    };
    let earlier = if outage.or_earlier { " or earlier" } else { "" };
    let since = outage.since.clock(model.offset);
    Some(Banner {
        text: format!("unreachable from here since {}{earlier}: {}", &since[..5], clean(host)),
        hint: "restarts and deploys may hang; images pinned by digest still start on nodes that have them cached"
            .to_owned(),
        cause: clean(&outage.why),
    })
}

fn abandoned_refresh(world: &World, now: Time) -> Option<Banner> {
    let text = world.abandoned_refresh(now)?.describe(now);
    Some(Banner { cause: text.clone(), text, hint: UnfinishedRefresh::hint().into() })
}

fn lost_releases(world: &World) -> Option<Banner> {
    let loss = world.release_loss()?;
    let hint = match loss {
        ReleaseLoss::Key => Command::Releases(None).shows("what to do"),
        ReleaseLoss::Releases(_) => Command::Record + " records a new release",
    };
    Some(Banner { text: loss.describe(), hint: hint.into(), cause: loss.describe() })
}
