//! The clients for what databases say about themselves, and for the requests that a change makes of them.

mod certificates;
mod control_plane;
mod patroni;

pub(crate) use control_plane::{ControlPlane, NotAccepted};
pub(crate) use patroni::{JobName, Patroni, Switchover};
use pinnace_core::swarm::databases::{DatabaseQuery, DatabaseReport, Respondent};

use crate::cluster::Cluster;

impl Cluster {
    /// Asks a database; that it does not answer is a report too.
    pub(crate) async fn database_report(&self, query: &DatabaseQuery) -> DatabaseReport {
        match &query.to {
            Respondent::Patroni(services) => {
                let job = JobName {
                    name: format!("pinnace-ask-{}", self.docker.process().new_uuid().simple()),
                    change: String::new(),
                };
                let survey = Patroni { docker: &self.docker, services, job }.survey(query.effort).await;
                survey.map_or_else(|fault| DatabaseReport::Silent(fault.why()), DatabaseReport::Patroni)
            }
            Respondent::ControlPlane { service, spec_file } => {
                let managed = async {
                    let api = ControlPlane::find(self, service.as_ref()).await?;
                    api.managed(&query.group.name, query.effort, spec_file.as_deref()).await
                };
                DatabaseReport::Managed(managed.await.map(Box::new))
            }
        }
    }
}
