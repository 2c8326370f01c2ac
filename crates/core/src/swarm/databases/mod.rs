//! What databases say about themselves, beyond their tasks: Patroni about its clusters, pgEdge's control plane about its databases,
//! and any other cluster by a command in a label.

pub mod control_plane;
pub mod labelled;
pub mod patroni;
mod situation;

use serde_json::Value;

use self::control_plane::ManagedDatabase;
use self::patroni::{MemberService, Survey};
pub use self::situation::Situation;
use crate::swarm::{GroupKey, ServiceId};

/// A question about the database of a group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DatabaseQuery {
    pub group: GroupKey,
    pub effort: Effort,
    pub to: Respondent,
}

/// What may be done to get an answer. Read-only mode allows no more than [`Effort::Watch`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Effort {
    /// Published ports and logs.
    Watch,
    /// Also an exec, which creates nothing in the swarm.
    Plan,
    /// Also a job.
    Ask,
}

/// Who is asked.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Respondent {
    /// Patroni, in the services that may be members.
    Patroni(Vec<MemberService>),
    ControlPlane {
        /// Its service in the swarm, for the case that no address is configured.
        service: Option<ServiceId>,
        /// The file with the database's complete spec.
        spec_file: Option<String>,
    },
}

/// The answer to a [`DatabaseQuery`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DatabaseReport {
    Patroni(Survey),
    /// Why nothing is known of Patroni.
    Silent(String),
    /// The control plane's answer, or why there is none.
    Managed(Result<Box<ManagedDatabase>, String>),
}

impl DatabaseReport {
    pub fn survey(&self) -> Option<&Survey> {
        if let Self::Patroni(survey) = self { Some(survey) } else { None }
    }

    pub fn managed(&self) -> Option<&ManagedDatabase> {
        if let Self::Managed(Ok(managed)) = self { Some(managed) } else { None }
    }
}

fn entries(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}
