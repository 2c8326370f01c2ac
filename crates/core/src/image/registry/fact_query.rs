//! Queries: facts that must be learned before a plan or a check is complete.
//!
//! Each query has one state, its [`Fact`](super::Fact) in [`Facts`](super::Facts): unknown, asked, known or failed.

use crate::reference::tag::constancy;
use crate::swarm::secret_reference::SecretKind;
use crate::swarm::{ChangeId, GroupKey, ServiceId};
use crate::time::Time;
use crate::timeline::activity::{ChartQuery, LogQuery};

/// A query that must be answered before a plan or a check is complete.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FactQuery {
    /// The image that a reference names.
    Image(String),
    /// The digest alone that a reference names; no registry counts that as a pull.
    Digest(String),
    Signature(super::signature::SignatureQuery),
    /// The description of an image, by `repository@digest`.
    ImageInfo(String),
    /// The build of an image in a list. It is read in the background, and only where that is not counted as a pull.
    Date(String),
    /// The packages of an image, by `repository@digest`.
    Packages(String),
    Tags(String),
    /// The image that a reference names according to the engine, which pulls as the nodes do.
    Engine(String),
    /// The vendor's version manifest.
    Versions,
    /// The task history of a service, by the service's id.
    Tasks(ServiceId),
    Record(ChangeId),
    /// The tickets of the journal: the state of all changes.
    Journal,
    /// The external deploys that were recorded for a group.
    ExternalDeploys(GroupKey),
    /// The releases of a group. Another epoch makes a renewal another query.
    Releases {
        group: GroupKey,
        epoch: u64,
    },
    /// The name of a network, by its id.
    Network(String),
    /// The recent events of services that the engine remembers.
    EngineEvents,
    /// What a database says about itself.
    Database(crate::swarm::databases::DatabaseQuery),
    /// The operator's credentials for a registry, by its host.
    Login(String),
    /// The new tasks of a held service beside its old ones.
    Comparison(crate::swarm::ComparisonQuery),
    /// What tasks and nodes use of CPU, memory and disk.
    Usage(Box<crate::swarm::usage::UsageQuery>),
    /// The health check of a task, by the task's id.
    Checkup(String),
    /// What a task of a service left behind.
    Postmortem {
        service: ServiceId,
        task: String,
        /// When the one before was read, which makes a renewal another query.
        after: Option<Time>,
    },
    /// What the running tasks of a service have logged.
    Logs(Box<LogQuery>),
    /// What the tasks of a stack have logged in the time of its activity chart.
    ChartLogs(Box<ChartQuery>),
    /// The id and the digests of the image that a task runs on the connected node, by the task's id.
    Build(String),
    /// The image that the engine itself has under a name.
    Local(String),
    /// Whether the engine gets an image from its registry without credentials.
    Public(String),
    /// The existence of a secret or a config that a spec names.
    Secret {
        kind: SecretKind,
        /// The id by which the spec names it.
        id: String,
        /// The start of the rollback that brought the spec. An answer holds for that spec only: between two rollbacks, a secret
        /// can be removed.
        since: Option<Time>,
    },
}

impl From<LogQuery> for FactQuery {
    fn from(query: LogQuery) -> Self {
        Self::Logs(Box::new(query))
    }
}

impl FactQuery {
    /// Returns whether the cluster answers the query, into its world; the answers to the others are only facts.
    pub fn is_for_cluster(&self) -> bool {
        matches!(self.expiry(), Expiry::WithWorld) || matches!(self, Self::Database(_))
    }

    /// Returns the image or the repository that the query is about.
    pub(super) fn reference(&self) -> Option<&str> {
        match self {
            Self::Image(reference)
            | Self::Digest(reference)
            | Self::ImageInfo(reference)
            | Self::Date(reference)
            | Self::Packages(reference)
            | Self::Tags(reference)
            | Self::Engine(reference)
            | Self::Local(reference) => Some(reference),
            Self::Signature(query) => Some(&query.image),
            _ => None,
        }
    }

    /// Returns whether a registry answers it, and not in the background.
    pub(super) fn is_awaited_from_registry(&self) -> bool {
        matches!(self, Self::Image(_) | Self::Digest(_) | Self::ImageInfo(_) | Self::Packages(_) | Self::Tags(_))
    }

    pub(super) fn expiry(&self) -> Expiry {
        match self {
            Self::Image(reference) | Self::Engine(reference) | Self::Date(reference) if reference.contains('@') => {
                Expiry::Never
            }
            Self::Date(reference) if reference.rsplit(':').next().is_some_and(|tag| !constancy(tag).floats()) => {
                Expiry::Never
            }
            Self::ImageInfo(_) | Self::Packages(_) | Self::Signature(_) => Expiry::Never,
            Self::Image(_)
            | Self::Engine(_)
            | Self::Date(_)
            | Self::Digest(_)
            | Self::Tags(_)
            | Self::Versions
            | Self::Login(_)
            | Self::Database(_) => Expiry::AtRefresh,
            Self::Build(_) | Self::Local(_) | Self::Public(_) | Self::Secret { .. } => Expiry::AtNextPlan,
            Self::Comparison(_) | Self::Checkup(_) => Expiry::AfterPause,
            Self::Postmortem { .. }
            | Self::Logs(_)
            | Self::ChartLogs(_)
            | Self::Usage(_)
            | Self::Tasks(_)
            | Self::Record(_)
            | Self::Journal
            | Self::ExternalDeploys(_)
            | Self::Releases { .. }
            | Self::Network(_)
            | Self::EngineEvents => Expiry::WithWorld,
        }
    }
}

/// When the answer to a query is no longer valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Expiry {
    /// It is about one build. Only a failure is forgotten.
    Never,
    AtRefresh,
    AtNextPlan,
    /// It is read again every few seconds, and stays until then.
    AfterPause,
    /// The world holds the answer, and knows whether that is current.
    WithWorld,
}
