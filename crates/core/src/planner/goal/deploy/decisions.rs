//! The warnings about what an operator decided and a stack file would undo: a number of replicas, a rollback, a hotfix.

use crate::finding::{Code, Severity};
use crate::history::{returned, standing_hotfixes};
use crate::plan::{PartChange, ProposedService, Replicas, Rewrite};
use crate::planner::{Planner, about};
use crate::swarm::{GroupKind, Service};
use crate::text::hint::{Control, Hint};
use crate::text::sanitize::quoted;

impl Planner<'_> {
    pub(super) fn weigh_decisions(&mut self, service: &Service, proposed: &ProposedService, rewrite: &Rewrite) {
        let Self { world, group, .. } = *self;
        let lines = format!("`pinnace pins {} --permanent`", quoted(&service.name));
        if !self.deploys_file() {
            let message = match group.kind {
                GroupKind::Stack => "the next deploy of the stack file undoes this",
                GroupKind::Database => "the pgEdge control plane undoes this at its next update of the database",
                GroupKind::Service | GroupKind::Nodes => return,
            };
            let hint = if group.kind == GroupKind::Stack {
                Hint::from(&lines).in_console(Control::CopyFix) + " gives the lines for it"
            } else {
                Hint::default()
            };
            return self.raise(Severity::Info, Code::WillBeOverwritten, message, hint);
        }
        let mut warn = |code, message: String, hint: String| {
            self.findings.push(about(service, Severity::Warning, code, message).hint(hint));
        };
        if let Some(Replicas { from, .. }) = rewrite.replicas().filter(|_| !proposed.names_replicas) {
            let what = if from == 0 {
                "it was stopped, and starts again".to_owned()
            } else {
                format!("it falls from {from} replicas to 1")
            };
            warn(
                Code::ReplicasReset,
                format!("{what}, because the file names no number"),
                format!("write `replicas: {from}` under its `deploy`"),
            );
        }
        if let Some(parts) = returned::brought_back(world, group, service, &proposed.content) {
            let message = format!("the file brings back the change of {parts}, which was rolled back");
            warn(Code::BringsBack, message, "undo it in the file too".to_owned());
        }
        let mut undone = standing_hotfixes(world, group, service);
        undone.retain(|fix| rewrite.changes.iter().any(|change| change.key == fix.key));
        if !undone.is_empty() {
            let message = format!("the file replaces the hotfix of {}", PartChange::join(undone));
            warn(Code::UndoesHotfix, message, format!("{lines} gives the lines that keep it"));
        }
    }
}
