//! Credentials that a service keeps although its registry no longer takes them: tokens of ECR last twelve hours.
//!
//! No client can read them. They count as refused if the newest pull failed for an image that needs a login, and that the
//! operator's login gets.

use crate::finding::{Code, Finding, Severity};
use crate::image::registry::FactQuery;
use crate::plan::{CredentialOrigin, CredentialPolicy, PlanKind, StepState};
use crate::planner::{Planner, about};
use crate::reference::ImageRef;
use crate::swarm::{Service, Task};
use crate::text::hint::Control;
use crate::time::Time;

impl Planner<'_> {
    /// Offers the operator's credentials for each step that would leave refused ones in its service.
    pub(crate) fn offer_login(&mut self) {
        for at in 0..self.steps.len() {
            if self.options.sending == CredentialPolicy::Auto
                && self.steps[at].action.is_active()
                && let Some(step) = self.steps[at].image()
                && step.credentials == CredentialOrigin::Stored
                && let Some(service) = self.world.services.get(&step.service)
                && let Ok(target) = ImageRef::parse(&step.to.image)
                && let Some(finding) = self.refused_login(service, &target.host)
            {
                self.findings.push(finding);
            }
        }
    }

    fn refused_login(&mut self, service: &Service, host: &str) -> Option<Finding> {
        // A rollback waits for no further lookup unless a pull is known to have failed.
        if self.kind != PlanKind::Rollback && self.has_login(host) {
            self.want_history(service);
        }
        let failed = last_failed_pull(self.world.tasks(&service.id))?;
        let image = ImageRef::parse(&failed.image).ok().filter(|image| image.host == host && self.has_login(host))?;
        let public = FactQuery::Public(image.text.clone());
        self.want_all([public.clone(), FactQuery::Image(image.text.clone())]);
        if self.facts.exists(&public).known() != Some(&false) || self.facts.image(&image.text).known().is_none() {
            return None;
        }
        self.wants.extend(self.unread_steps(service));
        let age = match self.last_sent(service) {
            Some((_, at)) if Some(at) > failed.created => return None,
            Some((change, at)) => {
                format!("pinnace last sent some on {} {} UTC, with change {change}", at.date(0), &at.clock(0)[..5])
            }
            None => "the journal does not say how old they are: no change in it sent any".to_owned(),
        };
        let message = format!(
            "its stored credentials for {host} seem refused: a node could not pull {}, which your login gets; {age}",
            image.short(true)
        );
        let severity = if self.kind == PlanKind::Rollback { Severity::Info } else { Severity::Warning };
        let finding = about(service, severity, Code::StoredLogin, message);
        let flag = if self.deploys_file() { "--with-registry-auth" } else { "--send-credentials" };
        Some(finding.hint(Control::Credentials.press_or_add(flag) + ", so that yours replace them"))
    }

    /// Returns the newest change whose credentials stayed in a service, and when it began.
    fn last_sent(&self, service: &Service) -> Option<(String, Time)> {
        self.world.history(self.group).newest_first().find_map(|entry| {
            let placed = entry.record.as_ref()?.plan.image_update(&service.id)?;
            let stayed = placed.image.credentials == CredentialOrigin::Operator
                && entry.step_state(placed.at) == StepState::Done;
            stayed.then_some((entry.slot.name(), entry.slot.labels.at.or(entry.slot.created)?))
        })
    }
}

/// Returns the newest task that lacked its image, unless a node has since got an image that was new to the service.
fn last_failed_pull(tasks: &[Task]) -> Option<&Task> {
    let failed = tasks.iter().filter(|task| task.lacked_its_image()).max_by_key(|task| task.created)?;
    let (later, earlier): (Vec<&Task>, Vec<&Task>) =
        tasks.iter().filter(|task| task.had_its_image()).partition(|task| task.created > failed.created);
    let cached: std::collections::BTreeSet<&str> = earlier.iter().map(|task| task.image.as_str()).collect();
    // The engine keeps five tasks of a slot, so failed ones may have pushed out all earlier ones.
    let was_pulled =
        |task: &&Task| task.image == failed.image || !(cached.is_empty() || cached.contains(task.image.as_str()));
    (!later.iter().any(was_pulled)).then_some(failed)
}
