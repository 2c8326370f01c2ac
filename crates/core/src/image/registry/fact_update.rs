//! The answers to queries.

use std::sync::Arc;

use super::signature::{SignatureQuery, Signed};
use super::{
    Build, Fact, FactQuery, ImageInfo, LocalImage, LookupError, PackageList, RateLimit, ResolvedImage, Tags,
    VersionManifest,
};
use crate::reference::Digest;
use crate::swarm::databases::{DatabaseQuery, DatabaseReport};
use crate::swarm::{Checkup, Comparison, ComparisonQuery};
use crate::time::Time;

/// A query about images with its new state, usually an answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FactUpdate {
    /// The image that a reference names, according to its registry or else to the engine.
    Image(String, Fact<ResolvedImage>),
    /// With the limit that the registry has reported beside it.
    Digest(String, Fact<Digest>, Option<RateLimit>),
    Date(String, Fact<Build>),
    /// `None` if the engine does not have it.
    Local(String, Fact<Option<LocalImage>>),
    Signature(SignatureQuery, Fact<Signed>),
    /// The description of an image, by `repository@digest`.
    ImageInfo(String, Fact<Arc<ImageInfo>>),
    /// The packages of an image, by `repository@digest`.
    Packages(String, Fact<Arc<PackageList>>),
    Tags(String, Fact<Arc<Tags>>),
    /// The image that a reference names, according to the engine, which pulls as the nodes do.
    Engine(String, Fact<ResolvedImage>),
    Versions(Fact<Arc<VersionManifest>>),
    /// True if the operator has credentials for a registry, by its host.
    Login(String, Fact<bool>),
    /// The answer to [`FactQuery::Secret`] or [`FactQuery::Public`].
    Exists(FactQuery, Fact<bool>),
    /// The tasks of a held service, if they could be read, and when.
    Comparison(ComparisonQuery, Option<Comparison>, Time),
    /// The names of the image that a task runs: its id, and each `repository@digest`.
    Build(String, Fact<super::RunningBuild>),
    /// The health check of a task, and when it was read.
    Checkup(String, Checkup, Time),
    /// What a database said, and when. The world follows each report; a plan keeps to the one that it was made from.
    Database(DatabaseQuery, Arc<DatabaseReport>, Time),
}

impl FactUpdate {
    pub(super) fn query(&self) -> FactQuery {
        match self {
            Self::Image(reference, _) => FactQuery::Image(reference.clone()),
            Self::Digest(reference, ..) => FactQuery::Digest(reference.clone()),
            Self::Date(reference, _) => FactQuery::Date(reference.clone()),
            Self::Local(reference, _) => FactQuery::Local(reference.clone()),
            Self::Signature(query, _) => FactQuery::Signature(query.clone()),
            Self::ImageInfo(reference, _) => FactQuery::ImageInfo(reference.clone()),
            Self::Packages(reference, _) => FactQuery::Packages(reference.clone()),
            Self::Tags(repository, _) => FactQuery::Tags(repository.clone()),
            Self::Engine(reference, _) => FactQuery::Engine(reference.clone()),
            Self::Versions(_) => FactQuery::Versions,
            Self::Login(host, _) => FactQuery::Login(host.clone()),
            Self::Exists(query, _) => query.clone(),
            Self::Comparison(query, ..) => FactQuery::Comparison(query.clone()),
            Self::Build(task, _) => FactQuery::Build(task.clone()),
            Self::Checkup(task, ..) => FactQuery::Checkup(task.clone()),
            Self::Database(query, ..) => FactQuery::Database(query.clone()),
        }
    }

    pub(super) fn status(&self) -> Status<'_> {
        match self {
            Self::Image(_, fact) | Self::Engine(_, fact) => fact.status(),
            Self::Digest(_, fact, _) => fact.status(),
            Self::Date(_, fact) => fact.status(),
            Self::Local(_, fact) => fact.status(),
            Self::Signature(_, fact) => fact.status(),
            Self::ImageInfo(_, fact) => fact.status(),
            Self::Packages(_, fact) => fact.status(),
            Self::Tags(_, fact) => fact.status(),
            Self::Versions(fact) => fact.status(),
            Self::Login(_, fact) | Self::Exists(_, fact) => fact.status(),
            Self::Build(_, fact) => fact.status(),
            Self::Comparison(_, None, _) => Status::Open,
            Self::Comparison(..) | Self::Checkup(..) | Self::Database(..) => Status::Known,
        }
    }
}

/// The state of a fact, without its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Status<'a> {
    Open,
    Known,
    Failed(&'a LookupError),
}

impl<T> Fact<T> {
    fn status(&self) -> Status<'_> {
        match self {
            Self::Unknown | Self::Pending => Status::Open,
            Self::Known { .. } => Status::Known,
            Self::Failed { why, .. } => Status::Failed(why),
        }
    }
}
