//! Detects stored registry credentials that no longer work. For example, Amazon ECR tokens expire after twelve hours.
//!
//! No client can read a service's stored credentials. They count as refused if the most recent pull failed for a
//! private image that the operator's own credentials can access.

use crate::finding::{Code, Finding, Severity};
use crate::history::unread;
use crate::image::registry::FactQuery;
use crate::plan::{CredentialOrigin, CredentialPolicy, Step, StepState};
use crate::planner::check::CheckResult;
use crate::planner::{Draft, Inputs, about};
use crate::reference::ImageRef;
use crate::swarm::{Service, Task};
use crate::text::command::Flag;
use crate::time::Time;

/// Suggests sending the operator's registry credentials for each service whose stored credentials seem to be refused.
pub(super) fn check(input: &Inputs<'_>, draft: &Draft<'_>) -> CheckResult {
    let mut checked = CheckResult::default();
    for step in draft.steps.iter().filter(|step| step.action.is_active()).filter_map(Step::image) {
        if input.options.sending == CredentialPolicy::Auto
            && step.credentials == CredentialOrigin::Stored
            && let Some(service) = input.world.services.get(&step.service)
            && let Ok(target) = ImageRef::parse(&step.to.image)
        {
            checked.findings.extend(refused_login(input, service, &target.host, &mut checked.wants));
        }
    }
    checked
}

fn refused_login(input: &Inputs<'_>, service: &Service, host: &str, wants: &mut Vec<FactQuery>) -> Option<Finding> {
    let has_login = |wants: &mut Vec<FactQuery>| {
        wants.push(FactQuery::Login(host.to_owned()));
        input.facts.login(host).known() == Some(&true)
    };
    // Do not delay a rollback with further lookups, unless a pull is known to have failed.
    if !input.is_rollback() && has_login(wants) && !input.world.knows_history(&service.id) {
        wants.push(FactQuery::Tasks(service.id.clone()));
    }
    let failed = last_failed_pull(input.world.tasks(&service.id))?;
    let image = ImageRef::parse(&failed.image).ok().filter(|image| image.host == host && has_login(wants))?;
    let public = FactQuery::Public(image.text.clone());
    wants.extend([public.clone(), FactQuery::Image(image.text.clone())]);
    if input.facts.exists(&public).known() != Some(&false) || input.facts.image(&image.text).known().is_none() {
        return None;
    }
    wants.extend(unread(input.history, input.history.unread_changes()));
    let age = match last_sent(input, service) {
        Some((_, at)) if Some(at) > failed.created => return None,
        Some((change, at)) => {
            format!("pinnace last sent credentials on {} {} UTC, with change {change}", at.date(0), &at.clock(0)[..5])
        }
        None => "the journal has no record of when credentials were last sent".to_owned(),
    };
    let message = format!(
        "{host} seems to refuse the service's stored credentials: a node could not pull {}, but you can; {age}",
        image.short(true)
    );
    let severity = if input.is_rollback() { Severity::Info } else { Severity::Warning };
    let finding = about(service, severity, Code::StoredLogin, message);
    let flag =
        if input.deploys_file() && !input.restores_release() { Flag::RegistryAuth } else { Flag::SendCredentials };
    Some(finding.hint("use " + flag + " to replace them with your credentials"))
}

/// Returns the name and start time of the most recent completed change that sent registry credentials to the service.
fn last_sent(input: &Inputs<'_>, service: &Service) -> Option<(String, Time)> {
    let mut done = input.history.updates_of(&service.id).filter(|change| change.state == StepState::Done);
    let change = done.find(|change| change.image.credentials == CredentialOrigin::Operator)?;
    Some((change.entry.ticket.name(), change.began()?))
}

/// Returns the most recent task whose image could not be pulled, or `None` if a later task shows that pulls work again.
fn last_failed_pull(tasks: &[Task]) -> Option<&Task> {
    let failed = tasks.iter().filter(|task| task.lacked_its_image()).max_by_key(|task| task.created)?;
    let (later, earlier): (Vec<&Task>, Vec<&Task>) =
        tasks.iter().filter(|task| task.had_its_image()).partition(|task| task.created > failed.created);
    let cached: std::collections::BTreeSet<&str> = earlier.iter().map(|task| task.image.as_str()).collect();
    // Docker keeps five tasks per slot, so failed tasks may have displaced all earlier ones. In that case, it is
    // unknown which images were cached.
    let was_pulled =
        |task: &&Task| task.image == failed.image || !(cached.is_empty() || cached.contains(task.image.as_str()));
    (!later.iter().any(was_pulled)).then_some(failed)
}
