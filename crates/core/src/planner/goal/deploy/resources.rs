//! Plans the networks, secrets and configs of a deploy. Also reports what Docker would refuse, and how secrets are
//! compared although they cannot be read.

use crate::finding::{Code, Finding, Severity};
use crate::plan::{Proposal, ProposedService, Resource, ServiceFate, Step, StepAction, StepKind};
use crate::planner::{Draft, Inputs};
use crate::text::{clean, join_names};

/// The maximum number of secrets or configs that one finding lists by name.
const NAMED: usize = 4;

/// Returns an error if a new service's name differs from another service's name only in case. Docker refuses to create
/// such a service.
fn name_clash(input: &Inputs<'_>, proposal: &Proposal, proposed: &ProposedService) -> Option<Finding> {
    let ServiceFate::Created(_) = proposed.fate else { return None };
    let name = &proposed.after.name;
    let kept = input.world.services.values().filter(|service| !proposal.removed.contains(&service.id));
    let in_file = proposal.services.iter().map(|other| &other.after);
    let mut others = kept.chain(in_file.filter(|other| !input.options.left_out.contains(&other.name)));
    let other = others.find(|other| other.name != *name && other.name.eq_ignore_ascii_case(name))?;
    let message =
        format!("this name conflicts with {}, because Docker ignores case in service names", clean(&other.name));
    Some(Finding::new(Severity::Error, Code::EngineRefuses, clean(name), message).hint("rename one of the services"))
}

pub(super) fn add(input: &Inputs<'_>, draft: &mut Draft<'_>, proposal: &Proposal) {
    for (name, object) in &proposal.resources {
        draft.steps.push(Step::new(name, StepAction::Update, StepKind::Object(object.clone())));
    }
    for (name, refusal) in proposal.refusals.iter().filter(|(name, _)| !input.options.left_out.contains(name)) {
        let finding = Finding::new(Severity::Error, Code::EngineRefuses, clean(name), clean(&refusal.why));
        draft.findings.push(finding.hint(refusal.hint.clone()));
    }
    for (name, keys) in &proposal.differing_networks {
        let message = format!("differs from the file in {}, and Docker cannot change a network", keys.join(", "));
        let hint =
            "give the network a new name in the file, so that the deploy creates it and moves the services there";
        draft.findings.push(Finding::new(Severity::Warning, Code::NetworkDiffers, clean(name), message).hint(hint));
    }
    for (name, problem) in proposal.ignored.iter().filter(|(name, _)| !input.options.left_out.contains(name)) {
        let finding = Finding::new(Severity::Warning, Code::NotApplied, clean(name), clean(&problem.why));
        draft.findings.push(finding.hint(problem.hint.clone()));
    }
    let deployed = proposal.services.iter().filter(|proposed| !input.options.left_out.contains(&proposed.after.name));
    draft.findings.extend(deployed.filter_map(|proposed| name_clash(input, proposal, proposed)));

    let mut inform = |code, message: String| draft.findings.push(input.finding(Severity::Info, code, clean(&message)));
    if !proposal.rotation.compared.is_empty() {
        let names = join_names(&proposal.rotation.compared, NAMED);
        let result = if proposal.kept_secrets.is_empty() { "" } else { "; a dry run cannot know the result" };
        let rule = "a secret whose content differs gets a new version";
        inform(
            Code::Rotation,
            format!("secrets cannot be read, so Docker compares {names} with your content; {rule}{result}"),
        );
    } else if !proposal.kept_secrets.is_empty() {
        let names = join_names(&proposal.kept_secrets, NAMED);
        inform(
            Code::SecretUnread,
            format!(
                "secrets cannot be read, so Docker compares {names} with your content first; a difference stops \
                the deploy"
            ),
        );
    }
    let old = proposal.rotation.superseded.iter().filter(|(resource, _)| *resource == Resource::Config);
    let old: Vec<&String> = old.map(|(_, name)| name).collect();
    let is_idle = proposal.resources.is_empty()
        && proposal.removed.is_empty()
        && proposal.services.iter().all(|service| service.fate == ServiceFate::Unchanged);
    if !old.is_empty() && !is_idle {
        let names = join_names(&old, NAMED);
        inform(
            Code::Rotation,
            format!(
                "old configs are removed afterwards, unless a service, its previous spec or a release uses them: \
                 {names}"
            ),
        );
    }
}
