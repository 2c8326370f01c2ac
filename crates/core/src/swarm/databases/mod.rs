//! What databases report about themselves, beyond the state of their tasks.
//!
//! A [`DatabaseReport`] holds what Patroni or pgEdge's control plane said about a group. Like a registry's answer, a
//! report is a fact that pure code requests, here with a [`DatabaseQuery`]. The query's [`Effort`] limits the side
//! effects: watching has none, planning may exec into a container, and only a change or an operator may start a helper
//! job.
//!
//! A pgEdge database has both reports, because each of its db nodes is a Patroni cluster. `world/membership.rs`
//! combines the two.
//!
//! - `patroni` finds the members of Patroni clusters, and decides when a member may stop.
//! - `control_plane` reads and edits the databases that pgEdge's control plane manages.
//! - `labelled` handles any other cluster, through commands in service labels.
//! - `situation` describes the progress of a change to the rules in `patroni` and `labelled`.

pub mod control_plane;
pub mod labelled;
pub mod patroni;
mod situation;

use serde_json::Value;

use self::control_plane::ManagedDatabase;
use self::patroni::{MemberService, Survey};
pub use self::situation::Situation;
use crate::swarm::{GroupKey, ServiceId};

/// A request for a report from a group's Patroni or control plane.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DatabaseQuery {
    pub group: GroupKey,
    pub effort: Effort,
    pub to: Respondent,
}

/// Which means pinnace may use to query a database. Read-only mode allows only [`Effort::Watch`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Effort {
    /// Only query published ports and read logs. This has no side effects.
    Watch,
    /// Also allow an exec in a container, which creates nothing in the swarm.
    Plan,
    /// Also allow starting a helper job, which is a temporary service that runs one command.
    Ask,
}

/// The program that a database query is sent to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Respondent {
    /// Patroni, in each of the services that may be cluster members.
    Patroni(Vec<MemberService>),
    ControlPlane {
        /// The control plane's service in the swarm, used if no address is configured.
        service: Option<ServiceId>,
        /// The file with the database's complete spec.
        spec_file: Option<String>,
    },
}

/// What Patroni or pgEdge's control plane reported about a group, in response to a [`DatabaseQuery`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DatabaseReport {
    Patroni(Survey),
    /// The state of the Patroni clusters could not be read, for this reason.
    Silent(String),
    /// The control plane's description of the database, or why it could not be read.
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
