//! Applies the diagnosis to a rollback. A stack's rollback should target the service that caused a failure, and not the
//! services that fail as a result.

use crate::diagnosis::cause::{self, blame, breaks_others, causes, doubt_about_deploy, fails_for_outside_cause};
use crate::diagnosis::{Attribution, ServiceReport};
use crate::finding::{Code, Finding, Severity};
use crate::image::registry::FactQuery;
use crate::plan::Scope;
use crate::planner::{Draft, Inputs, about};
use crate::swarm::Service;
use crate::text::command::Command;

/// Requests the facts that may show that a different service caused a failure. Services without a network are skipped,
/// because they cannot depend on other services.
pub(crate) fn want_causes(input: &Inputs<'_>, draft: &mut Draft<'_>, scope: &Scope) {
    let world = input.world;
    let mut asked: Vec<&Service> = Vec::new();
    for service in input.members().filter(|service| scope.holds(service) && !service.names.networks.is_empty()) {
        asked.extend(world.state(&service.id).is_trouble().then_some(service));
        asked.extend(world.clients_of(service).filter(|client| world.state(&client.id).is_trouble()));
        let victims = causes(world).roots.get(&service.id).into_iter().flat_map(|root| &root.victims);
        asked.extend(victims.filter_map(|id| world.services.get(id)));
    }
    draft.wants.extend(cause::queries(world, input.facts, asked).into_iter().filter(FactQuery::is_for_cluster));
}

/// Returns a finding that a rollback is unlikely to help, if something other than the service's own deploy causes its
/// failures or logged errors.
pub(crate) fn other_cause(input: &Inputs<'_>, service: &Service, severity: Severity) -> Option<Finding> {
    if !fails_for_outside_cause(input.world, service) {
        return cause_of_errors(input, service, Severity::Info);
    }
    let diagnosis = ServiceReport::of(input.world, input.facts, service).into_diagnosis();
    let message = format!("rolling back this service is unlikely to help; {}", diagnosis.suspects.first()?.headline());
    Some(about(service, severity, Code::OtherCause, message).hint(diagnosis.next?.to_string()))
}

/// Returns a finding that a rollback may not help, if a running service logs errors that its own deploy did not cause.
fn cause_of_errors(input: &Inputs<'_>, service: &Service, severity: Severity) -> Option<Finding> {
    let is_running = !input.world.state(&service.id).is_trouble() && !breaks_others(input.world, service);
    let blamed = Attribution::of_errors(input.world, service).filter(|_| is_running)?;
    if !blamed.is_elsewhere() && !blamed.clears_deploy() {
        return None;
    }
    let message = blamed.with_origin("the rollback may not help: the service logs errors");
    let next = ServiceReport::of(input.world, input.facts, service).next?;
    Some(about(service, severity, Code::OtherCause, message).hint(next.to_string()))
}

/// Reports that rolling back this service may not help, or explains how the service's last deploy broke other services.
/// `goes_further` is true if the rollback goes back further than the previous spec.
pub(crate) fn check_cause(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    scope: &Scope,
    service: &Service,
    goes_further: bool,
) {
    // An operator who names the service has already chosen to roll it back.
    let is_named = matches!(scope, Scope::Service(_) | Scope::Member(_))
        || (*scope == Scope::Group && input.world.member_ids(input.group).len() == 1);
    let options = &input.options.rollback;
    let is_chosen =
        is_named || *scope != Scope::Group || options.last_deploy || options.whole_deploy || !options.failed.is_empty();
    let cleared = || cause_of_errors(input, service, Severity::Warning).filter(|_| !is_chosen);
    if let Some(finding) = cleared().or_else(|| other_cause(input, service, Severity::Warning)) {
        draft.findings.push(finding);
    } else if breaks_others(input.world, service)
        && let Some(diagnosis) = ServiceReport::of(input.world, input.facts, service).diagnosis
    {
        let is_healthy = !input.world.state(&service.id).is_trouble();
        let severity = if is_healthy && !is_named { Severity::Warning } else { Severity::Info };
        let lead = if is_healthy { "the service looks healthy, but " } else { "" };
        let message = format!("{lead}its last deploy {}", blame(&diagnosis.victims));
        let victim = diagnosis.victims.first().unwrap_or(&service.name);
        let hint = Command::Why(victim.clone()).shows("the evidence");
        draft.findings.push(about(service, severity, Code::LikelyCause, message).hint(hint));
    } else if let Some(doubt) = doubt_about_deploy(input.world, service, goes_further) {
        draft.findings.push(about(
            service,
            Severity::Info,
            Code::MayNotHelp,
            format!("the rollback may not help: {doubt}"),
        ));
    }
}
