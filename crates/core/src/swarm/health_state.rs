//! The states of a service, as the console and the commands show them.

/// The state of a service. The variants are ordered by urgency, the most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum HealthState {
    /// Tasks are missing because the newest tasks failed or used up their restarts, or a new revision has just crashed.
    Failing,
    /// Tasks start and fail again and again.
    CrashLoop,
    /// Tasks that should keep running exit with code 0, and are restarted.
    Restarting,
    /// The service was removed, but a change in the journal still refers to the service.
    Missing,
    /// Tasks are missing because a node that runs them is down.
    NodeDown,
    /// The rollout, or the engine's rollback, is paused after a failure; some tasks run, and none is in a crash loop.
    Paused,
    /// The task is running, but does not work as a database member. For example, a replica is not streaming, or the
    /// cluster has no primary.
    Degraded,
    /// Some desired tasks are not running yet.
    Pending,
    /// The rollout is held at its canary tasks, and needs attention: it has waited for an hour, has updated more tasks
    /// than planned, or belongs to no pinnace change.
    #[strum(serialize = "held")]
    HeldLong,
    /// The rollout is held: the canary tasks are updated, and the other tasks wait for an operator's decision.
    Held,
    /// A rollout is in progress, or the last tasks of a service are stopping.
    Updating,
    /// Tasks were requested a moment ago, and are not running yet.
    Starting,
    Unknown,
    /// All desired tasks are running.
    Ok,
    /// A job or one-off service has completed.
    Finished,
    /// A replicated service is scaled to 0, and no task is running.
    Stopped,
}

impl HealthState {
    /// Returns the state's name as JSON, filters and screens spell it, such as `crash-loop`.
    pub fn label(self) -> &'static str {
        self.into()
    }

    pub fn is_trouble(self) -> bool {
        self <= Self::HeldLong
    }

    /// True if tasks start and end again and again.
    pub fn is_loop(self) -> bool {
        matches!(self, Self::CrashLoop | Self::Restarting)
    }
}
