//! What a deploy expects of the service of a step, and which of its crashes it may have caused itself.

use serde::{Deserialize, Serialize};

use super::{Step, is_default};
use crate::timeline::Workload;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Expectation {
    pub workload: Workload,
    /// What it uses of the services that the deploy starts or disturbs.
    #[serde(skip_serializing_if = "is_default")]
    pub needs: Vec<NeededService>,
    /// Set for a server that failed before the deploy. If it still does, nothing is rolled back for that.
    #[serde(skip_serializing_if = "is_default")]
    pub was_failing: bool,
    /// Set for a new server that has to work before a job starts.
    #[serde(skip_serializing_if = "is_default")]
    pub precedes_job: bool,
    /// Set for a database that is watched for the stuck time: nothing shows when it is ready, and a job behind it has one attempt.
    #[serde(skip_serializing_if = "is_default")]
    pub needs_head_start: bool,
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
        self.expects.workload == Workload::Server && self.needs_settling() && !self.only_watches()
    }

    /// Returns whether the clients of its service may have to do without it for a while.
    pub(crate) fn disturbs(&self) -> bool {
        let effect = self.effect;
        self.only_watches() || effect.restarts > 0 || (effect.starts + effect.ends > 0 && effect.stays == 0)
    }

    /// Returns whether it brings something that the first tasks of a new service may be missing.
    pub(crate) fn provides(&self) -> bool {
        self.is_job() || (self.creates_service() && self.expects.workload == Workload::Server)
    }
}
