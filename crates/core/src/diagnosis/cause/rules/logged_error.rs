//! Decides what is to blame for an error that a running service keeps logging. Timing alone is never enough.

use std::time::Duration;

use crate::diagnosis::cause::suspect::{Cause, Link, Objection, Suspect};
use crate::diagnosis::cause::used_service::UsedService;
use crate::history::Deploy;
use crate::swarm::Service;
use crate::timeline::activity::ErrorOnset;

#[derive(Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(in crate::diagnosis::cause) struct ErrorFacts<'a> {
    /// A backend that may explain the error, because it is down, logs errors too, or has just had a resource limit
    /// lowered.
    pub server: Option<UsedService<'a>>,
    /// A job that may have caused the error. The job was running when the error began, in tasks that had started before
    /// the job.
    pub job: Option<&'a Service>,
    /// The last deploy, if the logs from before and after it were compared.
    pub deploy: Option<Deploy<'a>>,
    pub onset: ErrorOnset,
    /// How long the tasks of the last deploy are known to have run without the error.
    pub clean_start: Option<Duration>,
    /// An earlier deploy whose tasks logged the error from the start.
    pub origin: Option<Deploy<'a>>,
    /// True if the service has been rolled back to the revision from before the `origin` deploy.
    pub is_origin_undone: bool,
    /// True if the error names an environment variable that the last deploy changed.
    pub names_edit: bool,
    /// True if the error is about the node, or about another host that may itself be at fault.
    pub may_be_elsewhere: bool,
    /// True if the error has not occurred since a rollout in the stack ended.
    pub ended_in_rollout: bool,
}

impl<'a> ErrorFacts<'a> {
    pub fn suspect(self) -> Option<Suspect<'a>> {
        if let Some(server) = self.server {
            return Some(Suspect::new(Cause::Service(server), Link::Named));
        }
        if let Some(job) = self.job.filter(|_| !self.may_be_elsewhere && self.onset != ErrorOnset::Older) {
            return Some(Suspect::new(Cause::Job(job), Link::FailedFromFirstTask));
        }

        let last = self.deploy?;
        let is_elsewhere = self.may_be_elsewhere && !self.names_edit;
        let (deploy, link, objection) = match (self.onset, self.origin) {
            (ErrorOnset::WithDeploy, _) if is_elsewhere => (last, None, Some(Objection::OtherHost)),
            (ErrorOnset::WithDeploy, _) => {
                (last, Some(Link::FailedFromFirstTask), self.ended_in_rollout.then_some(Objection::EndedInRollout))
            }
            (ErrorOnset::Older, Some(origin)) if self.is_origin_undone => (origin, None, Some(Objection::RolledBack)),
            (ErrorOnset::Older, Some(origin)) if !self.may_be_elsewhere => (origin, Some(Link::Inherited), None),
            (ErrorOnset::Older, _) => (last, None, Some(Objection::TroubleIsOlder)),
            (ErrorOnset::Unknown, _) => (last, None, self.clean_start.map(Objection::RanWell)),
        };
        Some(Suspect { cause: Cause::Deploy(deploy), link, objection })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnosis::cause::used_service::DependencyEvent;

    #[test]
    fn only_a_link_besides_timing_blames_anything() {
        let migrate = crate::sample::service("migrate", "app:2");
        let new =
            || ErrorFacts { deploy: Some(Deploy::default()), onset: ErrorOnset::WithDeploy, ..ErrorFacts::default() };
        let later = || ErrorFacts { onset: ErrorOnset::Unknown, ..new() };
        let older = || ErrorFacts { onset: ErrorOnset::Older, ..new() };
        let hotfix = || ErrorFacts { origin: Some(Deploy::default()), ..older() };
        let down = || Some(UsedService::new("db", DependencyEvent::Fails, None));
        for (row, (facts, expected)) in [
            (new(), "deploy"),
            (ErrorFacts { deploy: None, ..new() }, ""),
            (ErrorFacts { server: down(), names_edit: true, ..new() }, "service"),
            (ErrorFacts { may_be_elsewhere: true, ..new() }, ""),
            (ErrorFacts { may_be_elsewhere: true, names_edit: true, ..new() }, "deploy"),
            (ErrorFacts { ended_in_rollout: true, ..new() }, ""),
            (later(), ""),
            (ErrorFacts { names_edit: true, ..later() }, ""),
            (older(), ""),
            (hotfix(), "deploy"),
            (ErrorFacts { is_origin_undone: true, ..hotfix() }, ""),
            (ErrorFacts { may_be_elsewhere: true, ..hotfix() }, ""),
            (ErrorFacts { server: down(), ..hotfix() }, "service"),
            (ErrorFacts { job: Some(&migrate), names_edit: true, ..new() }, "job"),
            (ErrorFacts { job: Some(&migrate), ..later() }, "job"),
            (ErrorFacts { job: Some(&migrate), ..older() }, ""),
            (ErrorFacts { job: Some(&migrate), may_be_elsewhere: true, ..new() }, ""),
        ]
        .into_iter()
        .enumerate()
        {
            let blamed = facts.suspect().filter(Suspect::holds).map_or("", |suspect| match suspect.cause {
                Cause::Deploy(_) => "deploy",
                Cause::Job(_) => "job",
                _ => "service",
            });
            assert_eq!(blamed, expected, "row {row}");
        }
    }
}
