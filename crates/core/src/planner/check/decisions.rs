//! The warnings about what an operator decided and a stack file would undo: a number of replicas, a rollback, a hotfix.

use crate::finding::{Code, Finding, Severity};
use crate::history::{returned, standing_hotfixes};
use crate::plan::{PartChange, ProposedService, Replicas, Rewrite, ServiceFate};
use crate::planner::check::Checked;
use crate::planner::{Draft, Inputs, about};
use crate::swarm::{GroupKind, Service};
use crate::text::command::Command;

pub(super) fn check(input: &Inputs<'_>, draft: &Draft<'_>) -> Checked {
    let mut checked = Checked::default();
    for proposed in input.proposal.iter().flat_map(|proposal| &proposal.services) {
        if let ServiceFate::Changed { rewrite, .. } = &proposed.fate
            && let Some(service) = input.world.services.get(&proposed.after.id)
            && draft.steps.iter().any(|step| step.is_on(&service.id))
        {
            checked.findings.extend(undone(input, service, proposed, rewrite));
        }
    }
    checked
}

fn undone(input: &Inputs<'_>, service: &Service, proposed: &ProposedService, rewrite: &Rewrite) -> Vec<Finding> {
    let Inputs { world, group, .. } = *input;
    let lines = Command::PermanentFix(service.name.clone());
    if !input.deploys_file() {
        let info = |message| input.finding(Severity::Info, Code::WillBeOverwritten, message);
        let hint = lines + " gives the lines to put into that file";
        return match group.kind {
            GroupKind::Stack => vec![info("the next deploy of the stack file undoes this").hint(hint)],
            GroupKind::Database => {
                vec![info("the pgEdge control plane undoes this at its next update of the database")]
            }
            GroupKind::Service | GroupKind::Nodes => Vec::new(),
        };
    }
    if input.restores_release() {
        // To undo hotfixes is what it is for.
        let parts = returned::brought_back(world, group, service, proposed.after.image(), &proposed.content);
        let message =
            parts.map(|parts| format!("the release brings back the change of {parts}, which was rolled back"));
        return Vec::from_iter(message.map(|message| about(service, Severity::Warning, Code::BringsBack, message)));
    }
    let mut found = Vec::new();
    let mut warn = |code, message, hint| found.push(about(service, Severity::Warning, code, message).hint(hint));
    if let Some(Replicas { from, .. }) = rewrite.replicas().filter(|_| !proposed.names_replicas) {
        let what = if from == 0 {
            "it was stopped, and starts again".to_owned()
        } else {
            format!("it goes from {from} replicas to 1")
        };
        let message = format!("{what}, because the file sets no replica count");
        warn(Code::ReplicasReset, message, format!("write `replicas: {from}` under its `deploy`"));
    }
    if let Some(parts) = returned::brought_back(world, group, service, proposed.after.image(), &proposed.content) {
        let message = format!("the file brings back the change of {parts}, which was rolled back");
        warn(Code::BringsBack, message, "undo it in the file too".to_owned());
    }
    let mut undone = standing_hotfixes(world, group, service);
    undone.retain(|fix| rewrite.changes.iter().any(|change| change.key == fix.key));
    if !undone.is_empty() {
        let message = format!("the file replaces the hotfix of {}", PartChange::join(undone));
        warn(Code::UndoesHotfix, message, format!("{lines} gives the lines that keep it"));
    }
    found
}
