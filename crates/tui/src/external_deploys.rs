//! What the console records of each cluster on this machine.

use std::time::Duration;

use crate::msg::Effect;
use crate::state::State;

/// The time after a key during which the check for events waits for the operator.
const AT_KEYS: Duration = Duration::from_millis(300);

/// Emits an effect for each recording that is due.
pub(crate) fn after_message(state: &mut State, effects: &mut Vec<Effect>) {
    let now = state.now;
    let at_keys = state.last_key.is_some_and(|key| now.since(key) < AT_KEYS);
    for (cluster, one) in state.clusters.iter_mut() {
        let due = one.recorder.look(&mut one.world, one.guard, now, at_keys);
        effects.extend(due.into_iter().map(|recording| Effect::Record { cluster, recording }));
    }
}
