//! What the diagnosis means for a rollback: a stack's takes the root instead of its victims.

use super::dead_ends::{DeadEnd, DeadEndCause};
use crate::diagnosis::cause::{self, blame, breaks_others, causes, diagnose, is_innocent, root_to_mend};
use crate::finding::{Code, Finding, Severity};
use crate::image::registry::FactQuery;
use crate::plan::Scope;
use crate::planner::{Planner, about};
use crate::swarm::{GroupKey, Service};
use crate::text::hint::Hint;
use crate::text::sanitize::quoted;
use crate::world::RootRemedy;

impl Planner<'_> {
    /// Asks for what may show that another service is to blame. A service without a network uses none.
    pub(super) fn want_causes(&mut self, scope: &Scope) {
        let world = self.world;
        let mut asked: Vec<&Service> = Vec::new();
        for service in
            world.members(self.group).filter(|service| scope.holds(service) && !service.names.networks.is_empty())
        {
            asked.extend(world.state(&service.id).is_trouble().then_some(service));
            let victims = causes(world).roots.get(&service.id).into_iter().flat_map(|root| &root.victims);
            asked.extend(victims.filter_map(|id| world.services.get(id)));
        }
        self.wants.extend(cause::queries(world, self.facts, asked).into_iter().filter(FactQuery::is_for_cluster));
    }

    /// Returns whether the rollback of a stack leaves a service alone because another one is to blame.
    pub(super) fn leaves_victim(&self, service: &Service, dead_ends: &mut Vec<DeadEnd>) -> bool {
        let Some((root, remedy)) = root_to_mend(self.world, service) else { return false };
        if !is_innocent(self.world, service) {
            return false;
        }
        if remedy != RootRemedy::RollBack || GroupKey::of(root) != *self.group || !self.has_way_back(root) {
            dead_ends.push(DeadEnd::new(&Scope::Group, DeadEndCause::Victim, &[service]));
        }
        true
    }

    /// Names the better suspect of a service that is in trouble through no fault of its revision.
    pub(super) fn other_cause(&self, service: &Service, severity: Severity) -> Option<Finding> {
        if !is_innocent(self.world, service) {
            return None;
        }
        let diagnosis = diagnose(self.world, self.facts, service)?;
        let message = format!("its own rollback will likely not help; {}", diagnosis.suspects.first()?.headline());
        Some(about(service, severity, Code::OtherCause, message).hint(diagnosis.next?.to_string()))
    }

    /// Says that a service which goes back is likely not to blame, or why it goes back although it looks healthy.
    pub(super) fn check_cause(&mut self, scope: &Scope, service: &Service) {
        if let Some(finding) = self.other_cause(service, Severity::Warning) {
            self.findings.push(finding);
        } else if breaks_others(self.world, service)
            && let Some(diagnosis) = diagnose(self.world, self.facts, service)
        {
            let is_healthy = !self.world.state(&service.id).is_trouble();
            // Whoever names the service itself has made that choice.
            let is_named = matches!(scope, Scope::Service(_) | Scope::Member(_))
                || (*scope == Scope::Group && self.world.member_ids(self.group).len() == 1);
            let severity = if is_healthy && !is_named { Severity::Warning } else { Severity::Info };
            let lead = if is_healthy { "it looks healthy, but " } else { "" };
            let message = format!("{lead}its last deploy is {}", blame(&diagnosis.victims));
            let victim = diagnosis.victims.first().unwrap_or(&service.name);
            let hint = format!("`pinnace why {}` has the reasons", quoted(victim));
            self.findings
                .push(about(service, severity, Code::LikelyCause, message).hint(Hint::from(hint).in_console("")));
        }
    }
}
