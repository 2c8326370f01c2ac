//! The notes of a step, which explain why the step is needed and what side effects it has.
//!
//! A step has one list of notes. The planner adds each as a [`Note`], which is a plain value. Only this module decides
//! a note's [`Rank`], and only `wording.rs` turns a note into text.

mod wording;

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use super::{Step, TaskImpact};
use crate::pins::PinScope;
use crate::plan::{NoWayBack, PaceMeans};
use crate::swarm::{FailureAction, ManagerVotes, NodeState};
use crate::text::clean;

/// How much a note matters to the person who decides on a plan. The most important rank comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Rank {
    /// The step may cause downtime, lose a job's run or an earlier fix, or prevent a rollback. Every view shows these
    /// notes.
    Risk,
    /// The step has an effect that most steps do not have.
    Info,
    /// The note explains why the step is, or is not, carried out.
    Reason,
    #[serde(other)]
    Detail,
}

/// A [`Note`] after it has been turned into text. Steps and the journal keep notes in this form.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StepNote {
    /// The note's stable name, such as `no-health-check`; empty if an older pinnace stored the note without one.
    pub code: String,
    pub rank: Rank,
    pub text: String,
}

/// Everything that the planner can note about a step. A variant's name, in kebab case, is the note's code.
#[derive(Clone, Debug, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub(crate) enum Note {
    // Why a step is carried out.
    Pinned(PinScope),
    /// The pin takes its image from pgEdge's version manifest, which lists an image for each PostgreSQL version. The
    /// string is the version.
    PinnedToManifest(PinScope, String),
    FallsBackToManifest(String),
    Unpinned,
    HasImage,
    LeftOut,
    Stopped,
    InvalidImage,
    Redeploys(RedeployedBuild),
    ControlPlaneMayRestart,
    /// An earlier change left the service's rollout paused after its canary tasks, and this step ends that pause.
    EndsHold {
        keeps_canary: bool,
    },
    /// The step is a rollback. The string describes the earlier version that it restores, based on the service's
    /// history.
    RollbackTarget(String),
    PartsStay(String),
    PortsStay,
    NotRestored(String),
    SettingRestored(String),
    ReplicasRestored {
        from: u64,
        to: u64,
    },
    Scales {
        from: u64,
        to: u64,
    },
    Starts(StartCount),

    // What the step does to tasks.
    Restarts {
        effect: TaskImpact,
        restarting_on: Vec<String>,
        staying_on: Vec<String>,
    },
    StartsFromNone(u64),
    Outage,
    Rolling,
    StartFirst,
    TaskDowntime {
        stop: Duration,
        pull_bytes: Option<u64>,
        last_start: Option<Duration>,
        is_only_task: bool,
    },
    StartsAfterPull {
        pull_bytes: Option<u64>,
    },
    AllAtOnce(AllAtOnceCost),
    Delay {
        is_rollback: bool,
        each: Duration,
        waits: u32,
        least: Duration,
        whole_change: Duration,
    },
    Pace {
        by: PaceMeans,
        skipped_delay: Option<Duration>,
    },
    Order(OrderEffect),
    NotPulledFirst(String),
    Credentials {
        choice: CredentialChoice,
        host: String,
        is_usual: bool,
    },
    SameBuild {
        old_tag: String,
        tag: String,
    },
    /// The tag points to a new build. The string describes the versions behind the tag.
    TagMoved(String),
    BuildMoved {
        tag: String,
        from: BuildSummary,
        to: BuildSummary,
    },
    /// The target is an older build than the running one. `by` is the difference in age.
    OlderBuild {
        name: String,
        age: Duration,
        by: Duration,
    },
    NewestOfSample {
        name: String,
        read: usize,
        listed: usize,
    },
    Commits {
        address: String,
        is_back: bool,
    },
    /// A local image was rebuilt under the same tag on the service's node, so the step deploys the new build by image
    /// id. The string is the tag.
    Rebuilt(String),
    /// A local build is kept under an extra tag. The string is that tag.
    KeepsBuild(String),
    EarlierBuildGone,
    /// Docker's own rollback would not restore the running build, because the old tag points to the new build. The
    /// string is the id of the running build.
    DockerRollsBackToTag(String),
    /// The name of the rollback's target, and how long ago the target was last in use.
    TargetLastUsed(String, Duration),
    ReleaseAge(u64, Duration),
    HeadStart,
    LedLast,
    RequestsBeforeProbe,
    /// The name of a network that the service leaves, and the other services in that network.
    LeavesNetwork(String, Vec<String>),
    /// The named environment variable sets a database password, which only applies to an empty volume.
    InitialPassword(String),

    // What the step overwrites.
    ReplacesPin {
        image: String,
        change: String,
        by: String,
    },
    /// The step overwrites Docker's last copy of a revision. The string names the revision.
    OverwritesLastCopy(String),

    // What happens if the step fails.
    NoHealthCheck {
        is_certain: bool,
        lost: u64,
        restarts: u64,
    },
    FailurePolicy(FailurePolicy),
    EarlyEndFails {
        monitor: Duration,
        then: EarlyEnd,
    },
    RollbackFailure {
        others_follow: bool,
    },
    StopFirstRollback,
    SpreadsStopFirst,
    RollbackPolicy,
    RestoresSpec,
    RollsBackTo {
        image: String,
        doubt: Option<TargetDoubt>,
        service: String,
        reruns_job: bool,
    },
    NoWayBack(NoWayBack),
    OneWayUpdate {
        product: String,
        older: String,
        newer: String,
    },
    JobStays,
    AlreadyFailing,
    KeptAfterOthersFail {
        is_whole_spec: bool,
    },
    CanaryLosesParts(String),
    CreatedStays,
    CreatedStops {
        is_global: bool,
    },
    LoginOverwritesPrevious,
    SiteIsAsked,
    /// The site already fails before the deploy. The string is its response.
    SiteFails(String),
    /// The site's response does not show that the application works. The string is that response.
    SiteProvesNothing(String),

    // Jobs and periodic services.
    WaitsForRun,
    StopsRetry,
    ReplacesRetries,
    StopsRun {
        starts_another: bool,
    },
    StartsRun,
    MayStopRun,
    Parked,

    // Replicas.
    AddsTasks {
        added: u64,
        before: u64,
        runs_none: bool,
    },
    Room(Vec<String>),
    EndsTasks {
        ends: u64,
        left: u64,
        slots: Option<EndedSlots>,
    },
    NoTaskRuns,
    /// Scaling down removes the logs of tasks. The number counts the tasks that end, and is 0 if only past tasks are
    /// removed.
    RemovesLogs(u64),
    StopGrace {
        ends: u64,
        grace: Duration,
    },
    ReturnsToReplicas(u64),

    // Nodes.
    PausedFirst,
    TasksRunOn(usize),
    GlobalTasksWait,
    NoNodeLeft,
    NodeUnreachable(NodeState),
    NoTaskStops,
    NoTaskMoves,
    TasksStopAtOnce {
        count: u64,
        is_upper_bound: bool,
    },
    StopsBeforeReplacement,
    StaysManager(ManagerVotes),
    TasksMayStart(Vec<String>),
    MovedTasksStay,
    NotReadyYet(NodeState),
    CountedTasks {
        tasks: usize,
        services: Vec<String>,
    },
    DataStays(Vec<String>),
    LabelsLost(Vec<String>),
    HasNoVote(ManagerVotes),
    /// The node accepts no tasks. The string is its state or availability.
    NodeTakesNoTasks(String),
    Evicts,
    RestartDelay,
}

/// The commit and age by which users can tell two builds of one tag apart.
#[derive(Clone, Debug)]
pub(crate) struct BuildSummary {
    pub commit: Option<String>,
    pub age: Option<Duration>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum RedeployedBuild {
    SameDigest,
    TagUnmoved,
    /// The redeploy keeps the running build, although the tag points to a different build.
    RunningBuild,
    ResolvedDigest,
    Newest,
    TagOnly,
    Unknown,
}

/// Where the replica count comes from when a stopped service is started.
#[derive(Clone, Copy, Debug)]
pub(crate) enum StartCount {
    NotStopped,
    FromJournal,
    Unknown,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum AllAtOnceCost {
    RefusedForDatabase,
    Nothing,
    Room(u64),
    Outage,
    FewerTasks { stays: u64, running: u64 },
}

/// The result of the operator's request for start-first or stop-first.
#[derive(Clone, Debug)]
pub(crate) enum OrderEffect {
    CannotClash,
    StartFirstRefused(String),
    BecomesStopFirst { docker_rolls_back: bool },
    BecomesStartFirst,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum CredentialChoice {
    Yours,
    Previous,
    Dropped,
    YouHaveNone,
    YoursUnused,
    NoneKnown,
}

/// How Docker replaces the tasks of a service, and what it does if one fails.
#[derive(Clone, Debug)]
pub(crate) struct FailurePolicy {
    pub tasks: u64,
    pub parallelism: u64,
    pub action: FailureAction,
    pub is_default: bool,
    /// How many tasks a broken image can take down before Docker pauses or rolls back the update.
    pub lost: Option<u64>,
}

/// What happens if a task exits during Docker's monitor period.
#[derive(Clone, Copy, Debug)]
pub(crate) enum EarlyEnd {
    RollsBack,
    Pauses,
    CountsAsDone,
    IsContinued,
}

/// The reason to doubt that rolling back a failed step would restore a working image.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TargetDoubt {
    Failed,
    NotKnownToRun,
    TagOnly,
}

#[derive(Clone, Debug)]
pub(crate) struct EndedSlots {
    pub ending: Vec<String>,
    pub staying: Vec<String>,
}

impl Note {
    /// Returns how much the note matters. The match has no catch-all arm, so that a new note cannot be hidden by
    /// default.
    #[expect(clippy::too_many_lines, reason = "a table")]
    fn rank(&self) -> Rank {
        match self {
            Self::Outage
            | Self::AllAtOnce(AllAtOnceCost::Outage)
            | Self::NoHealthCheck { .. }
            | Self::RequestsBeforeProbe
            | Self::LeavesNetwork(..)
            | Self::InitialPassword(_)
            | Self::StopFirstRollback
            | Self::SpreadsStopFirst
            | Self::RollsBackTo { reruns_job: true, .. }
            | Self::RollsBackTo { doubt: Some(TargetDoubt::Failed), .. }
            | Self::OneWayUpdate { .. }
            | Self::ReplacesPin { .. }
            | Self::OverwritesLastCopy(_)
            | Self::JobStays
            | Self::AlreadyFailing
            | Self::SiteFails(_)
            | Self::SiteProvesNothing(_)
            | Self::KeptAfterOthersFail { .. }
            | Self::CanaryLosesParts(_)
            | Self::StopsRetry
            | Self::StopsRun { .. }
            | Self::OlderBuild { .. }
            | Self::EarlierBuildGone
            | Self::DockerRollsBackToTag(_)
            | Self::NoNodeLeft => Rank::Risk,

            Self::AllAtOnce(_)
            | Self::Delay { waits: 1.., .. }
            | Self::Pace { skipped_delay: Some(_), .. }
            | Self::Order(_)
            | Self::NotPulledFirst(_)
            | Self::Credentials { is_usual: false, .. }
            | Self::SameBuild { .. }
            | Self::TagMoved(_)
            | Self::BuildMoved { .. }
            | Self::NewestOfSample { .. }
            | Self::Commits { .. }
            | Self::Rebuilt(_)
            | Self::KeepsBuild(_)
            | Self::TargetLastUsed(..)
            | Self::ReleaseAge(..)
            | Self::HeadStart
            | Self::SiteIsAsked
            | Self::LedLast
            | Self::EarlyEndFails { .. }
            | Self::WaitsForRun
            | Self::ReplacesRetries
            | Self::StartsRun
            | Self::MayStopRun
            | Self::Parked
            | Self::PausedFirst
            | Self::TasksRunOn(_)
            | Self::GlobalTasksWait
            | Self::NodeUnreachable(_)
            | Self::NoTaskStops
            | Self::NoTaskMoves
            | Self::TasksStopAtOnce { .. }
            | Self::StaysManager(_)
            | Self::TasksMayStart(_)
            | Self::MovedTasksStay
            | Self::NotReadyYet(_)
            | Self::CountedTasks { .. }
            | Self::DataStays(_)
            | Self::LabelsLost(_)
            | Self::HasNoVote(_)
            | Self::NodeTakesNoTasks(_)
            | Self::Evicts => Rank::Info,

            Self::Pinned(_)
            | Self::PinnedToManifest(..)
            | Self::FallsBackToManifest(_)
            | Self::Unpinned
            | Self::HasImage
            | Self::LeftOut
            | Self::Stopped
            | Self::InvalidImage
            | Self::Redeploys(_)
            | Self::ControlPlaneMayRestart
            | Self::EndsHold { .. }
            | Self::RollbackTarget(_)
            | Self::PartsStay(_)
            | Self::PortsStay
            | Self::NotRestored(_)
            | Self::SettingRestored(_)
            | Self::ReplicasRestored { .. }
            | Self::Scales { .. }
            | Self::Starts(_) => Rank::Reason,

            Self::Restarts { .. }
            | Self::StartsFromNone(..)
            | Self::Rolling
            | Self::StartFirst
            | Self::TaskDowntime { .. }
            | Self::StartsAfterPull { .. }
            | Self::Delay { .. }
            | Self::Pace { .. }
            | Self::Credentials { .. }
            | Self::FailurePolicy(..)
            | Self::RollbackFailure { .. }
            | Self::RollbackPolicy
            | Self::RestoresSpec
            | Self::RollsBackTo { .. }
            | Self::NoWayBack(..)
            | Self::CreatedStays
            | Self::CreatedStops { .. }
            | Self::LoginOverwritesPrevious
            | Self::AddsTasks { .. }
            | Self::Room(..)
            | Self::EndsTasks { .. }
            | Self::NoTaskRuns
            | Self::RemovesLogs(..)
            | Self::StopGrace { .. }
            | Self::ReturnsToReplicas(..)
            | Self::StopsBeforeReplacement
            | Self::RestartDelay => Rank::Detail,
        }
    }
}

impl Step {
    pub(crate) fn note(&mut self, note: Note) {
        self.notes.push(StepNote { rank: note.rank(), text: clean(&note.text()), code: <&str>::from(note).to_owned() });
    }

    pub(crate) fn add_notes(&mut self, notes: impl IntoIterator<Item = Note>) {
        for note in notes {
            self.note(note);
        }
    }

    pub fn reasons(&self) -> impl Iterator<Item = &StepNote> {
        self.notes.iter().filter(|note| note.rank == Rank::Reason)
    }

    #[cfg(test)]
    pub(crate) fn effect_texts(&self) -> Vec<&str> {
        self.effects().map(|note| note.text.as_str()).collect()
    }

    /// Iterates over the notes about what the step does, leaving out those that explain why the step is or is not
    /// carried out.
    pub fn effects(&self) -> impl Iterator<Item = &StepNote> {
        self.notes.iter().filter(|note| note.rank != Rank::Reason)
    }
}
