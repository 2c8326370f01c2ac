//! Defines a *release*: the specs of a group at a time when the group worked.
//!
//! Core sees only an outline of each spec. The values stay in the engine crate's client. Start at [`GroupReleases`],
//! and see `history::releases` for when releases are stored.

use std::collections::BTreeSet;
use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::plan::{PartChange, Scope};
use crate::swarm::{EditableFields, Fingerprint, GroupKey, SpecContent, StartFirst};
use crate::text::{clean, join_names};
use crate::time::Time;
use crate::timeline::Workload;

/// The maximum number of services or groups that one sentence names.
const NAMED: usize = 3;

/// Whether a service's spec was known to work when its release was stored. The variants are ordered from worst to best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum SpecStanding {
    /// The service was unhealthy, or its labels define a probe that pinnace had not run.
    Unproven,
    /// The service was scaled to 0, or was a one-off or periodic service that had not completed a run yet.
    Idle,
    Worked,
}

/// An outline of a service's spec, from a release or from the swarm. It omits values such as those of environment
/// variables.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SpecOutline {
    /// The service's full name. Releases identify services by name, because a recreated service has a new id.
    pub name: String,
    /// The service's name without the stack prefix.
    pub short_name: String,
    /// A fingerprint for comparing specs. It ignores the replica count and forced restarts.
    pub state: Fingerprint,
    pub editable_fields: EditableFields,
    /// The image as it was written in the stack file.
    pub stack_image: Option<String>,
    pub content: SpecContent,
    pub orders: StartFirst,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReleasedService {
    pub spec: SpecOutline,
    pub workload: Workload,
    pub standing: SpecStanding,
    /// True if the spec later went into a crash loop that nothing else explains, and has not been seen working since.
    pub crashed_later: bool,
    /// How the spec differs from the service's spec in the preceding release that is still stored.
    pub changes: Vec<PartChange>,
}

impl ReleasedService {
    /// True if restoring the release gives the service this spec again. One-off services and unproven specs are
    /// skipped.
    pub fn is_restored(&self) -> bool {
        self.workload != Workload::Job && self.standing != SpecStanding::Unproven
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Release {
    pub number: u64,
    pub stored: Option<Time>,
    /// When the group last switched to this release's specs, for example through a deploy or a rollback.
    pub reached: Option<Time>,
    pub by: String,
    /// True if the group has been removed and created again since it last ran this release. The name may now belong to
    /// another application, so only an explicit restore uses the release.
    pub predates_group: bool,
    /// The release's services, sorted by name for binary search.
    pub services: Vec<ReleasedService>,
}

impl Release {
    pub fn service(&self, name: &str) -> Option<&ReleasedService> {
        self.services.binary_search_by_key(&name, |service| &service.spec.name).ok().map(|at| &self.services[at])
    }

    /// Returns whether `spec` was known to work when this release was stored, or `None` if the release does not contain
    /// that spec.
    pub(crate) fn standing_of(&self, spec: &SpecOutline) -> Option<SpecStanding> {
        self.service(&spec.name).filter(|own| own.spec.state == spec.state).map(|own| own.standing)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, derive_more::Display, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ReleaseFault {
    #[display("it is damaged or forged")]
    Damaged,
    #[display("it is too large")]
    TooLarge,
    #[display("its encryption key is lost")]
    KeyLost,
    #[display("a newer pinnace stored it")]
    Newer,
}

#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display, Serialize, Deserialize, JsonSchema)]
#[display("release {number} is skipped: {fault}")]
pub struct SkippedRelease {
    pub number: u64,
    pub fault: ReleaseFault,
}

/// Marks a service whose spec in a release later went into a crash loop. Releases cannot be edited, so the mark is
/// stored separately.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CrashMark {
    pub release: u64,
    pub service: String,
}

/// The release that holds a working group's specs. It is either newly stored, or an existing release with the same specs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeptRelease {
    pub number: u64,
    pub is_new: bool,
    /// The group's services that were not seen working, and that the release therefore cannot restore.
    pub cannot_restore: Vec<String>,
}

impl fmt::Display for KeptRelease {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "stored as release {}", self.number)?;
        if !self.cannot_restore.is_empty() {
            write!(out, ", which cannot restore {} (not seen working)", join_names(&self.cannot_restore, NAMED))?;
        }
        Ok(())
    }
}

/// What was deleted outside pinnace: the encryption key, or some releases.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReleaseLoss {
    Key,
    /// At least the newest release of each of these groups was deleted.
    Releases(Vec<GroupKey>),
}

impl ReleaseLoss {
    pub fn describe(&self) -> String {
        match self {
            Self::Key => "the key for releases is lost: none can be read or stored".to_owned(),
            Self::Releases(groups) => {
                let names: Vec<String> = groups.iter().map(ToString::to_string).collect();
                clean(&format!("releases of {} were deleted outside pinnace", join_names(&names, NAMED)))
            }
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupReleases {
    /// The readable releases, sorted by `Release::reached` with the latest first. After a rollback, the first release
    /// does not have the highest number.
    pub kept: Vec<Release>,
    pub skipped: Vec<SkippedRelease>,
    /// The specs that the group had in the swarm when the releases were read.
    pub present: Vec<SpecOutline>,
    /// The error, if the releases could not be read at all.
    pub failure: Option<String>,
}

impl GroupReleases {
    pub fn find(&self, number: u64) -> Option<&Release> {
        self.kept.iter().find(|release| release.number == number)
    }

    /// Sets `crashed_later` for each service of a release that `marks` lists, and clears the flag for all other
    /// services.
    pub fn mark(&mut self, marks: &BTreeSet<CrashMark>) {
        for release in &mut self.kept {
            for service in &mut release.services {
                service.crashed_later =
                    marks.iter().any(|mark| mark.release == release.number && mark.service == service.spec.name);
            }
        }
    }

    /// Returns the most recently active release that has a restorable spec for a service in `scope`. Skips releases in
    /// which the spec of any service in `scope` later went into a crash loop.
    pub fn last_with(&self, scope: &Scope) -> Option<&Release> {
        self.kept.iter().find(|release| {
            let mut named =
                release.services.iter().filter(|service| scope.names(&service.spec.short_name, &service.spec.name));
            named.clone().any(ReleasedService::is_restored) && !named.any(|service| service.crashed_later)
        })
    }

    /// True if a restore can bring the named service back.
    pub fn restores(&self, name: &str) -> bool {
        self.kept.iter().any(|release| release.service(name).is_some_and(ReleasedService::is_restored))
    }

    /// Iterates over the releases that recorded the named service as working, most recently active first.
    pub(crate) fn passed(&self, name: &str) -> impl Iterator<Item = (&Release, &ReleasedService)> {
        self.kept.iter().filter_map(move |release| {
            Some((release, release.service(name).filter(|service| service.standing == SpecStanding::Worked)?))
        })
    }

    /// Iterates over the named service's released specs that worked and have not crashed since, most recently active
    /// first.
    pub(crate) fn worked(&self, name: &str) -> impl Iterator<Item = (&Release, &SpecOutline)> {
        self.passed(name)
            .filter(|(release, service)| !service.crashed_later && !release.predates_group)
            .map(|(release, service)| (release, &service.spec))
    }

    /// Iterates over the released specs that the named service can be rolled back to. These are the specs that worked,
    /// and the specs of a periodic service that was waiting for its next run.
    pub(crate) fn targets(&self, name: &str) -> impl Iterator<Item = (&Release, &SpecOutline)> {
        self.kept.iter().filter(|release| !release.predates_group).filter_map(move |release| {
            let service = release.service(name)?;
            let is_target = match service.standing {
                SpecStanding::Worked => !service.crashed_later,
                SpecStanding::Idle => service.workload == Workload::Periodic,
                SpecStanding::Unproven => false,
            };
            is_target.then_some((release, &service.spec))
        })
    }

    pub(crate) fn crashed(&self, name: &str) -> impl Iterator<Item = &SpecOutline> {
        self.passed(name).filter(|(_, service)| service.crashed_later).map(|(_, service)| &service.spec)
    }

    pub(crate) fn present(&self, name: &str) -> Option<&SpecOutline> {
        self.present.iter().find(|spec| spec.name == name)
    }

    /// True if a stored release contains the named service's current spec as one that worked and has not crashed since.
    pub fn proves(&self, name: &str) -> bool {
        self.present(name).is_some_and(|present| self.worked(name).any(|(_, kept)| kept.state == present.state))
    }

    /// Lists the group's current services that release `number` cannot restore, because it has no working spec for them.
    pub fn not_restored_by(&self, number: u64) -> Vec<String> {
        let Some(release) = self.find(number) else { return Vec::new() };
        let has_spec = |name: &str| release.service(name).is_some_and(|own| own.standing != SpecStanding::Unproven);
        self.present.iter().map(|spec| spec.name.clone()).filter(|name| !has_spec(name)).collect()
    }

    /// True if the group currently has exactly the specs of this release.
    pub fn is_present(&self, release: &Release) -> bool {
        release.services.len() == self.present.len()
            && self.present.iter().all(|spec| release.standing_of(spec).is_some())
    }
}
