//! What a change through pgEdge's control plane leaves in the database spec.

use super::{EndedChange, NAMED, Verdict};
use crate::plan::StepState;
use crate::text::command::{Command, Flag};
use crate::text::{Hint, join_names};

impl EndedChange<'_> {
    /// Lists what the operator or the database's owner still has to do about the spec.
    pub(super) fn left_in_spec(&self, verdict: Verdict) -> Vec<Hint> {
        let was_posted =
            |at: usize| self.progress.state(at) != StepState::Untouched && !self.progress.steps[at].is_refused;
        let posted = || self.plan.active().filter(|(at, step)| step.via().is_some() && was_posted(*at));
        if matches!(verdict, Verdict::Held | Verdict::Unfinished) {
            return Vec::new();
        }

        let is_undone = |at: usize| matches!(self.progress.state(at), StepState::Failed | StepState::RolledBack);
        if posted().any(|(at, step)| is_undone(at) && !step.only_corrects_spec()) {
            let apply = Command::Apply(self.plan.group.to_string(), vec![Flag::ViaControlPlane]);
            return vec!["the control plane's spec keeps the new image: " + apply + " corrects that"];
        }

        let requests: Vec<_> = posted().filter_map(|(_, step)| step.via()).collect();
        let Some((first, last)) = requests.first().zip(requests.last()) else { return Vec::new() };
        // `/upgrade` removes the versions that equal the database's.
        let db_nodes = if last.upgrade.is_some() { Vec::new() } else { last.after.versions_since(&first.before) };
        let names = join_names(&db_nodes, NAMED);
        let hint = format!(
            "the database spec has a `postgres_version` for {names}, and keeps it even if you omit it: \
             raise it together with the database's, or an upgrade skips {names}"
        );
        Vec::from_iter((!db_nodes.is_empty()).then(|| hint.into()))
    }
}
