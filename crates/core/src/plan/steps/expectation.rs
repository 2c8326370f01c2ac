//! What a deploy expects of the service of a step, and which of its crashes it may have caused itself.

use serde::{Deserialize, Serialize};

use super::object::Stage;
use super::{Step, is_default};
use crate::timeline::Workload;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent field of the stored form")]
pub struct Expectation {
    pub workload: Workload,
    /// What it uses of the services that the deploy starts or disturbs.
    #[serde(skip_serializing_if = "is_default")]
    pub needs: Vec<NeededService>,
    /// Set for a server that failed before the deploy. If it still does, nothing is rolled back for that.
    #[serde(skip_serializing_if = "is_default")]
    pub was_failing: bool,
    /// Set for a server that an earlier deploy saw stay up, and that still runs. If it exits with code 0 now, it is no job.
    #[serde(skip_serializing_if = "is_default")]
    pub has_served: bool,
    /// Set for a new server that has to work before a job starts.
    #[serde(skip_serializing_if = "is_default")]
    pub precedes_job: bool,
    /// Set for a database that is watched for the stuck time: nothing shows when it is ready, and a job behind it has one attempt.
    #[serde(skip_serializing_if = "is_default")]
    pub needs_head_start: bool,
    /// Set for a server with a health check or a gate, which shows when it is ready.
    #[serde(skip_serializing_if = "is_default")]
    pub is_checked: bool,
}

impl Expectation {
    /// Returns whether a program without expectations would do something else.
    pub(crate) fn is_binding(&self) -> bool {
        *self != Self { is_checked: self.is_checked, ..Self::default() }
    }

    /// `None` if it is only taken for a server, and its tasks may yet show otherwise.
    pub fn known_workload(&self) -> Option<Workload> {
        (self.workload != Workload::Server || self.has_served).then_some(self.workload)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NeededService {
    pub name: String,
    /// Set if it is ready once its step is done: it is a job, or has a health check or a probe.
    pub is_checked: bool,
}

impl Step {
    /// Returns whether it runs a job, or waits for one.
    pub fn is_job(&self) -> bool {
        self.expects.workload == Workload::Job || self.image().is_some_and(|image| image.fared.is_job)
    }

    /// Returns whether its tasks have to stay up for the settle time.
    pub fn settles(&self) -> bool {
        self.expects.workload == Workload::Server
            && self.needs_settling()
            && !self.writes_nothing()
            && !self.removes_service()
    }

    /// Returns whether a crash after its end still fails the deploy. The members of a database are judged by their gates.
    pub fn may_relapse(&self) -> bool {
        self.settles() && !self.is_member()
    }

    /// Returns whether it comes only once all servers work, because no failure of theirs would take it back.
    pub fn follows_servers(&self) -> bool {
        self.stage() >= Stage::Periodic
    }

    /// Returns whether the clients of its service may have to do without it for a while.
    pub(crate) fn disturbs(&self) -> bool {
        let effect = self.effect;
        self.only_watches() || effect.restarts > 0 || (effect.starts + effect.ends > 0 && effect.stays == 0)
    }

    pub(crate) fn needs(&self, other: &Self) -> bool {
        self.expects.needs.iter().any(|need| need.name == other.name)
    }

    /// Returns whether it brings something that the first tasks of a new service may be missing.
    pub(crate) fn provides(&self) -> bool {
        self.is_job() || (self.creates_service() && self.expects.workload == Workload::Server)
    }
}
