//! The lines that the console prints on exit, about the changes that were still running.

use pinnace_core::change::Question;
use pinnace_core::text::command::Command;
use pinnace_core::text::sanitize::clean;

use crate::app::State;
use crate::model::changes::{ChangeStage, LocalChange};
use crate::model::clusters::{ClusterId, at_work};

/// The changes that were running when the operator left the console.
#[derive(Debug)]
pub struct LeftChanges {
    /// The cluster and plan id of each change. A change that is still starting has no change id yet.
    changes: Vec<(ClusterId, String)>,
}

impl LeftChanges {
    /// Records which changes are currently running.
    pub fn of(state: &State) -> Self {
        Self { changes: at_work(&state.model).map(|(cluster, change)| (cluster, change.plan.id.clone())).collect() }
    }

    /// Returns a line for each change that must finish its current step before the console exits.
    pub fn awaited(&self, state: &State) -> Vec<String> {
        // A change that waits for an answer is between steps, unless its step is stuck.
        let is_in_work = |change: &LocalChange| matches!(change.progress.asking, None | Some(Question::Stuck { .. }));
        let all = self.found(state).filter(|(_, _, change)| is_in_work(change));
        all.map(|(_, name, _)| format!("finishing the current step of the change to {name} …")).collect()
    }

    /// Describes how each change ended, including the command to resume an unfinished change. A change in the demo
    /// cannot be resumed, because the demo's swarm ends with the console.
    pub fn outcomes(&self, state: &State) -> Vec<String> {
        let all = self.found(state);
        all.map(|(cluster, name, change)| {
            state.model.invocation(cluster).sentence(&outcome(&name, change, state.model.tour.is_some()))
        })
        .collect()
    }

    /// Looks up the recorded changes in the current state, each with its cluster and its group's name.
    fn found<'a>(&'a self, state: &'a State) -> impl Iterator<Item = (ClusterId, String, &'a LocalChange)> {
        self.changes.iter().filter_map(|(id, plan)| {
            let cluster = state.model.clusters.get(*id)?;
            let change = cluster.local_changes.iter().rev().find(|change| change.plan.id == *plan)?;
            Some((*id, state.model.name_of(*id, &change.plan.group), change))
        })
    }
}

fn outcome(name: &str, change: &LocalChange, is_demo: bool) -> String {
    if let Some((state, _)) = &change.progress.ended {
        return format!("the change to {name} ended: {}", state.label());
    }
    if let Some(why) = &change.progress.lost {
        return format!("another pinnace process took over the change to {name}: {}", clean(why));
    }
    match (&change.stage, change.change()) {
        (ChangeStage::Refused { why, .. }, _) => format!("the change to {name} did not start: {}", clean(why)),
        (_, Some(_)) if is_demo => format!("the change to {name} is unfinished, and ends with the demo"),
        (_, Some(_)) => {
            let resume = Command::Resume(change.plan.change_name(), Vec::new());
            format!("the change to {name} is unfinished; continue with {resume}")
        }
        (_, None) => {
            format!("the change to {name} may or may not have started; check {}", Command::History(None))
        }
    }
}
