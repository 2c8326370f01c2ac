//! What a deploy expects of each service: whether it keeps running or exits, and which other services it depends on.
//!
//! The dependencies show which crashes the deploy may have caused itself, by restarting those services.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::object::Stage;
use super::{Step, is_default};
use crate::timeline::Workload;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent field of the stored form")]
pub struct Expectation {
    pub workload: Workload,
    /// The services that this service depends on, among those that the deploy starts or disturbs.
    #[serde(skip_serializing_if = "is_default")]
    pub needs: Vec<NeededService>,
    /// True for a long-running service that was failing before the deploy. If the service keeps failing, the deploy is
    /// not rolled back.
    #[serde(skip_serializing_if = "is_default")]
    pub was_failing: bool,
    /// True for a long-running service that stayed up after an earlier deploy, and still runs. This keeps pinnace from
    /// mistaking the service for a one-off job if a new task exits with code 0.
    #[serde(skip_serializing_if = "is_default")]
    pub has_served: bool,
    /// True for a new long-running service that must work before a job starts.
    #[serde(skip_serializing_if = "is_default")]
    pub precedes_job: bool,
    /// True for a database that has no readiness check, and that a job without retries depends on. The database is
    /// watched for the whole `--stuck` time, so that it can finish starting before the job runs.
    #[serde(skip_serializing_if = "is_default")]
    pub needs_head_start: bool,
    /// True for a long-running service with a health check or a gate, which shows when the service is ready.
    #[serde(skip_serializing_if = "is_default")]
    pub is_checked: bool,
}

impl Expectation {
    /// Returns the kind of workload; `None` if the service is only assumed to be long-running, and its tasks may yet
    /// show otherwise.
    pub fn known_workload(&self) -> Option<Workload> {
        (self.workload != Workload::Server || self.has_served).then_some(self.workload)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NeededService {
    pub name: String,
    /// True if a finished step proves that the service is ready, because the service is a job, or has a health check or
    /// a probe.
    pub is_checked: bool,
}

impl Step {
    /// True if the step runs a job, or waits for a job to complete.
    pub fn is_job(&self) -> bool {
        self.expects.workload == Workload::Job || self.image().is_some_and(|image| image.track_record.is_job)
    }

    /// True if the step's tasks must stay up for the settle time.
    pub fn settles(&self) -> bool {
        self.expects.workload == Workload::Server
            && self.needs_settling()
            && !self.writes_nothing()
            && !self.removes_service()
    }

    /// True if a crash still fails the deploy after the step is done. False for database members, because their gates
    /// decide whether they work.
    pub fn may_relapse(&self) -> bool {
        self.settles() && !self.is_member()
    }

    /// True if the step runs only after all long-running services work, because the step would not be undone if one of
    /// those services failed.
    pub fn runs_after_services_work(&self) -> bool {
        self.stage() >= Stage::Periodic
    }

    /// True if the step may make its service unavailable to clients for a while.
    pub(crate) fn disturbs(&self) -> bool {
        let effect = self.effect;
        self.only_watches() || effect.restarts > 0 || (effect.starts + effect.ends > 0 && effect.stays == 0)
    }

    pub(crate) fn needs(&self, other: &Self) -> bool {
        self.expects.needs.iter().any(|need| need.name == other.name)
    }

    /// True if the step runs a job or creates a long-running service. A new service may be unable to start until such a
    /// step has run.
    pub(crate) fn provides(&self) -> bool {
        self.is_job() || (self.creates_service() && self.expects.workload == Workload::Server)
    }
}
