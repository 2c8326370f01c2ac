//! Clients for Patroni and for pgEdge's control plane. They read the state of a database, and send the requests that a
//! change needs, such as a switchover.
//!
//! Start at `Cluster::database_report`. A *database report* is what Patroni or the control plane answered about a
//! group. Each query has an `Effort` that limits its side effects: watching has none, planning may run `docker exec`,
//! and only a change or an operator may start a helper job. A pgEdge database has both reports, because each of its db
//! nodes is a Patroni cluster.
//!
//! - `patroni.rs` surveys the members of a Patroni cluster and requests switchovers.
//! - `control_plane.rs` is the HTTP client for the control plane.
//! - `certificates.rs` explains TLS errors.

mod certificates;
mod control_plane;
mod patroni;

pub(crate) use control_plane::{ControlPlane, NotAccepted};
pub(crate) use patroni::{JobName, Patroni, Switchover};
use pinnace_core::swarm::databases::{DatabaseQuery, DatabaseReport, Respondent};

use crate::cluster::Cluster;

impl Cluster {
    /// Queries Patroni or the control plane. If there is no answer, the report contains the reason.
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
