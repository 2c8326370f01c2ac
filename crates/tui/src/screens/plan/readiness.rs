//! Whether the plan on the screen can be applied now.

use pinnace_core::plan::Consent;
use pinnace_core::sanitize::clean;

use crate::screens::plan::state::{AcknowledgementState, Freshness, PlanState};
use crate::state::{State, WriteProtection};

/// Returns the reason why the plan on the screen cannot be applied now; `None` if it can. Of several groups, those without
/// anything to do are left out.
pub fn obstacle(state: &State, screen: &PlanState) -> Option<String> {
    if !screen.has_others() {
        return obstacle_of(state, screen);
    }
    let mut applied = screen.each().filter(|plan| !plan.is_left_out()).peekable();
    if applied.peek().is_none() {
        return Some("nothing to do in any group".to_owned());
    }
    applied.find_map(|plan| {
        let group = state.name_of(plan.cluster, plan.goal.group());
        Some(format!("{group}: {}", obstacle_of(state, plan)?))
    })
}

/// Returns the reason why the plan of one group cannot be applied now.
pub(super) fn obstacle_of(state: &State, screen: &PlanState) -> Option<String> {
    let cluster = state.clusters.get(screen.cluster)?;
    if let Some(mistake) = &state.config.settings.locked_by {
        return Some(format!("read-only: line {} of the configuration has a mistake", mistake.line));
    }
    if state.config.settings.read_only || cluster.guard == WriteProtection::ReadOnly {
        return Some("this cluster is read-only here".to_owned());
    }
    // First: whatever else stands in the way cannot be mended without the cluster.
    if !matches!(cluster.world.link, pinnace_core::world::ConnectionState::Live) {
        return Some(format!("cluster {} does not answer", clean(cluster.title())));
    }
    match &screen.fresh {
        Freshness::Incomplete => return Some("the plan is still incomplete".to_owned()),
        Freshness::Checking => return Some("something changed, and the plan is being checked".to_owned()),
        Freshness::Stale(moved) => return Some(format!("stale: {moved}; plan again first")),
        Freshness::UpToDate => {}
    }
    if let Some(obstacle) = cluster.world.degradation().and_then(|limit| limit.obstacle(state.offset)) {
        return Some(clean(&obstacle));
    }
    let said = |warnings| warnings == AcknowledgementState::Given;
    screen.shown.obstacle(Consent { warnings: said(screen.warnings), unchecked: said(screen.unchecked) })
}
