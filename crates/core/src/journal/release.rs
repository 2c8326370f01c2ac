//! A release: the specs of a group at a moment when it worked. Core knows it without its values, which stay in the engine's client.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::plan::{PartChange, Scope};
use crate::swarm::{EditableFields, Fingerprint, GroupKey, SpecContent, StartFirst};
use crate::text::{clean, join_names};
use crate::time::Time;
use crate::timeline::Workload;

/// What was known of a service's spec when it was stored. A later variant says more in its favour.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum SpecStanding {
    /// It was in trouble, or nobody had asked its probe.
    Unproven,
    /// It was scaled to 0, or no run had ended.
    Idle,
    Worked,
}

/// The spec of a service, in a release or in the swarm.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SpecOutline {
    /// A release knows a service by its name, because one that is created again has another id.
    pub name: String,
    /// The name without that of its stack.
    pub short_name: String,
    /// Equal for specs that differ at most in their replicas and forced restarts.
    pub state: Fingerprint,
    pub editable_fields: EditableFields,
    /// The image as its stack file names it.
    pub stack_image: Option<String>,
    pub content: SpecContent,
    pub orders: StartFirst,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReleasedService {
    pub spec: SpecOutline,
    pub workload: Workload,
    pub standing: SpecStanding,
    /// Set if it was seen in a crash loop of its own after it had worked, and not seen working again.
    pub crashed_later: bool,
    /// Its difference from the kept release with the next lower number.
    pub changes: Vec<PartChange>,
}

impl ReleasedService {
    /// Returns whether a restore of its release gives it this spec again.
    pub fn is_restored(&self) -> bool {
        self.workload != Workload::Job && self.standing != SpecStanding::Unproven
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Release {
    pub number: u64,
    pub stored: Option<Time>,
    /// When the group last came to this state.
    pub reached: Option<Time>,
    pub by: String,
    /// Sorted by name.
    pub services: Vec<ReleasedService>,
}

impl Release {
    pub fn service(&self, name: &str) -> Option<&ReleasedService> {
        self.services.binary_search_by_key(&name, |service| &service.spec.name).ok().map(|at| &self.services[at])
    }

    /// Returns the standing of a spec, if the release has it.
    pub(crate) fn standing_of(&self, spec: &SpecOutline) -> Option<SpecStanding> {
        self.service(&spec.name).filter(|own| own.spec.state == spec.state).map(|own| own.standing)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, derive_more::Display, Serialize, Deserialize)]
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

#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display, Serialize, Deserialize)]
#[display("release {number} is skipped: {fault}")]
pub struct SkippedRelease {
    pub number: u64,
    pub fault: ReleaseFault,
}

/// A service of a release that crashed later. Releases cannot be edited, so this is stored beside them.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CrashMark {
    pub release: u64,
    pub service: String,
}

/// What something other than pinnace has removed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReleaseLoss {
    Key,
    /// The newest releases of these groups, at least.
    Releases(Vec<GroupKey>),
}

impl ReleaseLoss {
    pub fn describe(&self) -> String {
        match self {
            Self::Key => "the key for releases is lost: none can be read or stored".to_owned(),
            Self::Releases(groups) => {
                let names: Vec<String> = groups.iter().map(ToString::to_string).collect();
                clean(&format!("releases of {} were deleted outside pinnace", join_names(&names, 3)))
            }
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupReleases {
    /// The one that was reached last comes first. After a rollback, that is not the highest number.
    pub kept: Vec<Release>,
    pub skipped: Vec<SkippedRelease>,
    /// The group's specs when the releases were read.
    pub present: Vec<SpecOutline>,
    /// Why none could be read.
    pub failure: Option<String>,
}

impl GroupReleases {
    pub fn find(&self, number: u64) -> Option<&Release> {
        self.kept.iter().find(|release| release.number == number)
    }

    /// Gives the releases these marks, and no others.
    pub fn mark(&mut self, marks: &BTreeSet<CrashMark>) {
        for release in &mut self.kept {
            for service in &mut release.services {
                service.crashed_later =
                    marks.iter().any(|mark| mark.release == release.number && mark.service == service.spec.name);
            }
        }
    }

    /// Returns the last release that would restore some services of a scope, none of which has crashed since.
    pub fn last_with(&self, scope: &Scope) -> Option<&Release> {
        self.kept.iter().find(|release| {
            let mut named =
                release.services.iter().filter(|service| scope.names(&service.spec.short_name, &service.spec.name));
            named.clone().any(ReleasedService::is_restored) && !named.any(|service| service.crashed_later)
        })
    }

    /// Iterates over the specs of a service that worked when they were stored, the last one first.
    pub(crate) fn passed(&self, name: &str) -> impl Iterator<Item = (&Release, &ReleasedService)> {
        self.kept.iter().filter_map(move |release| {
            Some((release, release.service(name).filter(|service| service.standing == SpecStanding::Worked)?))
        })
    }

    /// Iterates over those of them that have not crashed since.
    pub(crate) fn worked(&self, name: &str) -> impl Iterator<Item = (&Release, &SpecOutline)> {
        self.passed(name)
            .filter(|(_, service)| !service.crashed_later)
            .map(|(release, service)| (release, &service.spec))
    }

    /// Iterates over the specs that a service can go back to: those that worked, and those of a periodic one that waited for its turn.
    pub(crate) fn targets(&self, name: &str) -> impl Iterator<Item = (&Release, &SpecOutline)> {
        self.kept.iter().filter_map(move |release| {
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

    /// Returns whether the present spec of a service worked in some release.
    pub fn proves(&self, name: &str) -> bool {
        self.present(name).is_some_and(|present| self.worked(name).any(|(_, kept)| kept.state == present.state))
    }

    /// Returns whether the group has exactly the specs of a release.
    pub fn is_present(&self, release: &Release) -> bool {
        release.services.len() == self.present.len()
            && self.present.iter().all(|spec| release.standing_of(spec).is_some())
    }
}
