//! Whether the plan on the screen can be applied now.

use pinnace_core::admission::{Admitted, Need, admit};
use pinnace_core::sanitize::clean;
use pinnace_core::world::ConnectionState;

use crate::screens::plan::state::PlanState;
use crate::state::State;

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
fn obstacle_of(state: &State, screen: &PlanState) -> Option<String> {
    let cluster = state.clusters.get(screen.cluster)?;
    let needs = screen.request().needs(state.guard(screen.cluster), &screen.consent());
    let need = needs.into_iter().find(|need| !need.is_question());
    let of_cluster = match need {
        Some(Need::Locked(_) | Need::ReadOnly) => None,
        // First: whatever else stands in the way cannot be mended without the cluster.
        _ if cluster.world.link != ConnectionState::Live => {
            Some(format!("cluster {} does not answer", cluster.title()))
        }
        Some(Need::Incomplete | Need::Checking | Need::Stale(_)) => None,
        _ => cluster.world.degradation().and_then(|limit| limit.obstacle(state.offset)),
    };
    of_cluster.map(|text| clean(&text)).or(need.map(|need| need.to_string()))
}

/// Admits the plan of one group; the error is the reason why it cannot be applied now.
pub(super) fn admitted(state: &State, screen: &PlanState) -> Result<Admitted, String> {
    if let Some(why) = obstacle_of(state, screen) {
        return Err(why);
    }
    admit(screen.request(), state.guard(screen.cluster), &screen.consent()).map_err(|needs| needs[0].to_string())
}
