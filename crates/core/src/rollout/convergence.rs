//! The verdict on a running step, from one observation of its service or node.

use crate::change::Wait;
use crate::text::Problem;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Convergence {
    Pending(Wait),
    /// All desired tasks run the new spec, and no old task is left.
    Converged,
    /// A new task failed, or Docker paused the update. `sequel` describes what Docker did next.
    Failed {
        cause: Problem,
        sequel: Option<&'static str>,
    },
    /// Docker paused the update because a daemon ended a task on its own, or a one-off service completed. Neither is a
    /// fault of the new spec, so the update can be resumed.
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
