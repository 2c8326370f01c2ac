//! The judgement on a step that is being watched.

/// The judgement on a step's rollout.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// A rollout that has not converged yet.
    Pending {
        /// The reason, for display.
        waits: String,
        /// Set when waiting is unlikely to help, for example when the scheduler finds no suitable node.
        stuck: bool,
    },
    /// All desired tasks run the target, and no old task is left.
    Converged,
    /// A new task failed, or the engine paused the update.
    Failed {
        /// The cause, for display.
        why: String,
    },
    /// The engine paused the update because an engine ended a task by itself, or a one-shot completed. Neither speaks
    /// against the target: the update can go on.
    PausedWithoutFault {
        /// The cause, for display.
        why: String,
    },
    /// The engine rolled the service back automatically.
    RolledBackByEngine {
        /// The cause, for display.
        why: String,
    },
    /// Another client changed the service.
    Superseded {
        /// The other client's change, for display.
        what: String,
    },
}

/// Returns the verdict on a rollout that has not converged yet.
pub(crate) fn waiting(waits: &str, stuck: bool) -> Verdict {
    Verdict::Pending { waits: waits.to_owned(), stuck }
}
