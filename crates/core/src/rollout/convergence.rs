//! The judgement on a step that is being watched.

use crate::change::Wait;
use crate::text::Problem;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Convergence {
    Pending(Wait),
    /// All desired tasks run the target, and no old task is left.
    Converged,
    /// A new task failed, or the engine paused the update. `sequel` says what the engine did then.
    Failed {
        cause: Problem,
        sequel: Option<&'static str>,
    },
    /// The engine paused the update because an engine ended a task by itself, or a one-shot completed. Neither speaks
    /// against the target: the update can go on.
    PausedWithoutFault(Problem),
    RolledBackByEngine(Problem),
    /// Another tool changed the service or the node.
    Superseded {
        what: String,
    },
}

impl Convergence {
    pub(crate) fn failed(cause: Problem) -> Self {
        Self::Failed { cause, sequel: None }
    }
}
