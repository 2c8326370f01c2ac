//! The notes of a step: why it is taken, and what it does beside its difference. The planner chooses them, and `wording` words them.

mod wording;

use std::time::Duration;

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use super::{Step, TaskImpact};
use crate::pins::PinScope;
use crate::plan::{NoWayBack, PaceMeans};
use crate::swarm::{FailureAction, ManagerVotes, NodeState};
use crate::text::clean;

/// How much a note matters to whoever decides on a plan, the most first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Rank {
    /// It can cost availability, a run, a fix, or the way back. No view leaves it out.
    Risk,
    /// An effect that most steps do not have.
    Info,
    /// Why the step is taken, or is not.
    Reason,
    #[serde(other)]
    Detail,
}

/// A note as a step keeps it, and as it is stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StepNote {
    /// Empty if a pinnace without codes stored it.
    pub code: String,
    pub rank: Rank,
    pub text: String,
}

/// What the planner can say of a step. The name of a variant is its code.
#[derive(Clone, Debug, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub(crate) enum Note {
    // Why a step is taken.
    Pinned(PinScope),
    /// With the version whose image the manifest gives.
    PinnedToManifest(PinScope, String),
    FallsBackToManifest(String),
    Unpinned,
    HasImage,
    LeftOut,
    Stopped,
    InvalidImage,
    Redeploys(RedeployedBuild),
    ControlPlaneMayRestart,
    /// The leftover of a hold ends.
    EndsHold {
        keeps_canary: bool,
    },
    /// With what the history knows of the target.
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

    // What it does to tasks.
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
    /// With the versions behind a moving tag.
    TagMoved(String),
    BuildMoved {
        tag: String,
        from: BuildFace,
        to: BuildFace,
    },
    /// It is older `by` so much than what runs.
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
    /// With the tag under which the node has built an image again.
    Rebuilt(String),
    /// With the tag that it gets.
    KeepsBuild(String),
    EarlierBuildGone,
    /// With the id of the build that runs.
    DockerRollsBackToTag(String),
    /// With the name of the target.
    TargetLastUsed(String, Duration),
    ReleaseAge(u64, Duration),
    HeadStart,
    LedLast,
    RequestsBeforeProbe,
    /// With the other services that are in it.
    LeavesNetwork(String, Vec<String>),
    /// With the variable that has it.
    InitialPassword(String),

    // What it overwrites.
    ReplacesPin {
        image: String,
        change: String,
        by: String,
    },
    /// With the name of the revision.
    OverwritesLastCopy(String),

    // What happens if it fails.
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
    LoginOverwritesPrevious,
    SiteIsAsked,
    /// With its answer.
    SiteFails(String),
    /// With its answer.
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
    /// With the number of tasks that end; 0 if only past ones go.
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
    /// With its state or availability.
    NodeTakesNoTasks(String),
    Evicts,
    RestartDelay,
}

/// What tells two builds of one tag apart.
#[derive(Clone, Debug)]
pub(crate) struct BuildFace {
    pub commit: Option<String>,
    pub age: Option<Duration>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum RedeployedBuild {
    SameDigest,
    TagUnmoved,
    /// The build that runs, which its tag names no longer.
    RunningBuild,
    ResolvedDigest,
    Newest,
    TagOnly,
    Unknown,
}

/// Where the number comes from with which a service is started.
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

/// What comes of an order that the operator asked for.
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
    /// How many tasks may be down before Docker notices.
    pub lost: Option<u64>,
}

/// What follows if a task ends while Docker still watches it.
#[derive(Clone, Copy, Debug)]
pub(crate) enum EarlyEnd {
    RollsBack,
    Pauses,
    CountsAsDone,
    IsContinued,
}

/// What speaks against the image that a failed step would return to.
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
    /// No arm is a catch-all, so that a new note cannot be hidden by default.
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

    /// Iterates over all notes but the reasons.
    pub fn effects(&self) -> impl Iterator<Item = &StepNote> {
        self.notes.iter().filter(|note| note.rank != Rank::Reason)
    }
}
