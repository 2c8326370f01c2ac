//! The layout choices that carry over to the next session. Unlike settings, they are written by pinnace itself.

use pinnace_core::finding::Severity;
use serde::{Deserialize, Serialize};

use crate::app::State;
use crate::model::clusters::ClusterId;
use crate::msg::Effect;
use crate::screens::fleet::cluster_pane::jump_to_cluster;
use crate::screens::fleet::order::{FleetOrder, NodeOrder};

/// The layout of the main screen, and the cluster that was shown last.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[expect(clippy::struct_excessive_bools, reason = "independent choices")]
pub struct RememberedLayout {
    pane_hidden: bool,
    nodes_hidden: bool,
    services_by: FleetOrder,
    nodes_by: NodeOrder,
    all_clusters: bool,
    flat: bool,
    /// The name of the cluster that was shown last.
    cluster: String,
    /// The name of the cluster that the console was opened on.
    opened_on: String,
}

impl RememberedLayout {
    /// Captures the console's current layout choices.
    pub(super) fn of(state: &State) -> Self {
        Self {
            pane_hidden: state.model.is_pane_hidden,
            nodes_hidden: state.model.are_lists_hidden,
            services_by: state.fleet.order,
            nodes_by: state.fleet.node_order,
            all_clusters: state.model.all_clusters,
            flat: state.fleet.flat,
            // In the list of all clusters, any cursor movement can change the active cluster, so keep the saved name.
            cluster: if state.model.all_clusters { &state.remembered.cluster } else { &state.model.cluster().name }
                .clone(),
            opened_on: state.model.clusters[ClusterId::FIRST].name.clone(),
        }
    }

    /// Parses the JSON that [`Self::text`] wrote.
    ///
    /// # Errors
    ///
    /// Returns the JSON parser's message if the text is invalid.
    pub fn read(text: &str) -> Result<Self, String> {
        serde_json::from_str(text).map_err(|error| error.to_string())
    }

    pub fn text(&self) -> String {
        serde_json::to_string_pretty(self).unwrap_or_default()
    }

    /// Restores the saved layout. The last cluster is reopened only if the operator did not name a cluster
    /// (`is_named`), and the console's default cluster is still the same.
    pub fn restore(&self, state: &mut State, is_named: bool) {
        state.model.is_pane_hidden = self.pane_hidden;
        state.model.are_lists_hidden = self.nodes_hidden;
        (state.fleet.order, state.fleet.node_order) = (self.services_by, self.nodes_by);
        state.fleet.flat = self.flat;
        // An operator who names a cluster wants to see that cluster, not the list of all.
        state.model.all_clusters = self.all_clusters && !is_named && state.model.clusters.count() > 1;
        let first = &state.model.clusters[ClusterId::FIRST].name;
        let last =
            state.model.clusters.iter().find(|(_, cluster_state)| cluster_state.name == self.cluster).map(|(id, _)| id);
        if let Some(last) = last.filter(|last| {
            !is_named && !state.model.all_clusters && *first == self.opened_on && *last != ClusterId::FIRST
        }) {
            jump_to_cluster(&mut state.model, &mut state.fleet, last);
            let text = format!("showing {}, as in your last session", self.cluster);
            state.model.say(
                Severity::Info,
                text,
                format!("use `--context` or the cluster list to open {}", self.opened_on),
            );
        }
        state.remembered = Self::of(state);
    }
}

/// Emits a `SaveLayout` effect if the layout has changed.
pub(super) fn after_message(state: &mut State, effects: &mut Vec<Effect>) {
    let now = RememberedLayout::of(state);
    if now != state.remembered {
        effects.push(Effect::SaveLayout(now.text()));
        state.remembered = now;
    }
}
