//! Records what happens in each cluster, such as deploys by other tools, on this machine.

use std::time::Duration;

use crate::model::Model;
use crate::msg::Effect;

/// How long the check for new events is postponed after a key press.
const AT_KEYS: Duration = Duration::from_millis(300);

/// Emits an `Effect::Record` for everything that is due to be stored about any cluster, such as Docker events, other
/// tools' deploys and new releases.
pub(super) fn after_message(model: &mut Model, effects: &mut Vec<Effect>) {
    let now = model.now;
    let at_keys = model.last_key.is_some_and(|key| now.since(key) < AT_KEYS);
    for (cluster, cluster_state) in model.clusters.iter_mut() {
        let due = cluster_state.recorder.look(&mut cluster_state.world, cluster_state.guard, now, at_keys);
        effects.extend(due.into_iter().map(|recording| Effect::Record { cluster, recording }));
    }
}
