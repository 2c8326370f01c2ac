//! Warns if deploying a stack file would undo an operator's earlier decision: a replica count, a rollback or a hotfix.

use crate::finding::{Code, Finding, Severity};
use crate::history::{hotfixes, returned, rotations_in_effect};
use crate::plan::{PartChange, ProposedService, Replicas, Rewrite, ServiceFate, Step, StepState};
use crate::planner::check::CheckResult;
use crate::planner::{Draft, Inputs, about};
use crate::swarm::{GroupKind, Service, ServiceMode, member_of};
use crate::text::command::Command;
use crate::text::{clean, quoted};

pub(super) fn check(input: &Inputs<'_>, draft: &Draft<'_>) -> CheckResult {
    let mut checked = CheckResult::default();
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

/// True if the deploy that added the service was rolled back, which stopped the service, and no change has lasted since.
fn is_left_by_failed_deploy(input: &Inputs<'_>, service: &Service) -> bool {
    let mut steps =
        input.history.steps().filter(|own| own.step.name == service.name && own.state != StepState::Untouched);
    steps
        .find(|own| own.state != StepState::RolledBack || own.step.creates_service())
        .is_some_and(|own| own.state == StepState::RolledBack)
}

fn undone(input: &Inputs<'_>, service: &Service, proposed: &ProposedService, rewrite: &Rewrite) -> Vec<Finding> {
    let Inputs { world, group, .. } = *input;
    let lines = Command::PermanentFix(service.name.clone());
    if !input.deploys_file() {
        let info = |message| input.finding(Severity::Info, Code::WillBeOverwritten, message);
        let hint = lines + " gives the lines to add to the stack file";
        return match group.kind {
            GroupKind::Stack if input.proposal.is_some_and(|proposal| proposal.rotates.is_some()) => {
                vec![
                    info("the stack's files still have the old content")
                        .hint("put the new content there before the next deploy"),
                ]
            }
            GroupKind::Stack => vec![info("the next deploy of the stack file undoes this change").hint(hint)],
            GroupKind::Database => {
                vec![info("the pgEdge control plane undoes this change when it next updates the database")]
            }
            GroupKind::Service | GroupKind::Nodes => Vec::new(),
        };
    }
    if input.restores_release() {
        // Restoring a release is meant to undo hotfixes, so do not warn about them.
        let parts = returned::brought_back(world, group, service, proposed.after.image(), &proposed.content);
        let message = parts.map(|parts| format!("the release repeats the change to {parts}, which was rolled back"));
        return Vec::from_iter(message.map(|message| about(service, Severity::Warning, Code::BringsBack, message)));
    }
    let mut found = Vec::new();
    let mut warn = |code, message, hint| found.push(about(service, Severity::Warning, code, message).hint(hint));
    if let Some(Replicas { from, .. }) = rewrite.replicas().filter(|_| !proposed.names_replicas)
        && !(from == 0 && is_left_by_failed_deploy(input, service))
    {
        let what = if from == 0 {
            "the stopped service starts again".to_owned()
        } else {
            format!("the service is scaled from {from} replicas to 1")
        };
        let message = format!("{what}, because the file sets no replica count");
        warn(Code::ReplicasReset, message, format!("add `replicas: {from}` to the service's `deploy` section"));
    } else if let Some(change) = stopped_by(input, service).filter(|_| rewrite.replicas().is_some()) {
        let message = format!("the service was stopped by {change}, and the file starts it again");
        let hint = format!("to keep it stopped, add `--skip {}`, or write `replicas: 0`", quoted(&member_of(service)));
        warn(Code::ReplicasReset, message, hint);
    }
    if let Some(parts) = returned::brought_back(world, group, service, proposed.after.image(), &proposed.content) {
        let message = format!("the file repeats the change to {parts}, which was rolled back");
        warn(Code::BringsBack, message, "undo that change in the file too".to_owned());
    }
    let fixes = hotfixes(world, group, service);
    for (mut edits, verb, hint) in [
        (fixes.in_effect, "overwrites", format!("to keep the hotfix, copy the output of {lines} into the file")),
        (fixes.in_doubt, "may overwrite", "to keep the hotfix, put the service's current values into the file".into()),
    ] {
        edits.retain(|fix| rewrite.changes.iter().any(|change| change.key == fix.key));
        if !edits.is_empty() {
            warn(Code::UndoesHotfix, format!("the file {verb} the hotfix for {}", PartChange::join(edits)), hint);
        }
    }
    for version in rotations_in_effect(world, group, service) {
        if proposed.after.names.references.iter().all(|own| own.name != version) {
            let message = format!("the deploy replaces {}, which came from a rotation", clean(version));
            let hint = "if the stack's files still have the old content, put the rotated content there first";
            warn(Code::UndoesHotfix, message, hint.to_owned());
        }
    }
    found
}

/// Returns the name of the change in which an operator stopped the service, if the service is still stopped. A stop
/// that came with a stack file or a rollback is no decision against the file.
fn stopped_by(input: &Inputs<'_>, service: &Service) -> Option<String> {
    let replicas = |step: &Step| step.replicas().or_else(|| step.rewrite()?.replicas());
    let mut steps = input.history.steps().filter(|own| own.step.is_on(&service.id) && own.state == StepState::Done);
    let (last, Replicas { to, .. }) = steps.find_map(|own| replicas(own.step).map(|count| (own, count)))?;
    let is_decision = to == 0 && !last.plan.deploys_file() && !last.plan.goes_back();
    (is_decision && service.mode == ServiceMode::Replicated(0)).then(|| last.entry.ticket.name())
}
