//! The states that a service can be in, as screens and verbs name them.

/// The state of a service; the order of the variants is by urgency, the most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum HealthState {
    /// Tasks are missing because the newest ones failed, or ended and used up their restarts; or a new revision has just crashed.
    Failing,
    /// A crash loop: tasks start and fail again and again.
    CrashLoop,
    /// Tasks end with exit code 0, although they should run on, and are started again.
    Restarting,
    /// The service was removed, but the journal knows it.
    Missing,
    /// Tasks are missing because a node that runs them is down.
    NodeDown,
    /// The rollout, or the engine's rollback, is paused after a failure; some tasks run, and none is in a crash loop.
    Paused,
    /// Its task runs, but as a member of a database it does not work: it does not stream, or there is no primary.
    Degraded,
    /// Tasks are pending: wanted, but not running yet.
    Pending,
    /// A hold that needs attention: it has lasted for an hour, has spread, or belongs to no change.
    #[strum(serialize = "held")]
    HeldLong,
    /// Some tasks are new, and the others wait for a decision.
    Held,
    /// A rollout is in progress, or the last tasks of a service are stopping.
    Updating,
    /// Tasks that were asked for just now do not run yet.
    Starting,
    /// The state before anything is known.
    Unknown,
    /// All wanted tasks run.
    Ok,
    /// A job or one-shot service that ran to its end.
    Finished,
    /// A replicated service that is scaled to 0, and of which no task runs.
    Stopped,
}

impl HealthState {
    /// Returns the state's word, as used in JSON, filters and on screens.
    pub fn label(self) -> &'static str {
        self.into()
    }

    /// Returns whether the state needs attention from an operator.
    pub fn is_trouble(self) -> bool {
        self <= Self::HeldLong
    }

    /// Returns whether tasks start and end again and again.
    pub fn is_loop(self) -> bool {
        matches!(self, Self::CrashLoop | Self::Restarting)
    }
}
