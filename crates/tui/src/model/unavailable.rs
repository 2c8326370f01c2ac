//! The reasons why an action can be unavailable. The footer hides or dims such an action, and pressing its key shows
//! the reason.

use crate::action::Action;

/// Why an action is currently unavailable. `Display` gives the message for the operator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unavailable {
    NoService,
    NoNode,
    NoRow,
    NoFilter,
    /// There is no problem to show or to jump to.
    NothingWrong,
    NothingToFold,
    /// The selected service or group no longer exists, so it has no tasks or logs.
    Gone,
    /// The marked services or nodes no longer exist.
    MarksGone,
    /// No earlier image is known to have worked.
    NoRollbackTarget,
    /// The service was already rolled back by the named change, and that rollback is still in effect.
    AlreadyRolledBack(String),
    /// The current screen does not support the action.
    NotHere,
    /// The data that the action needs is still loading.
    Reading,
    /// The edited pins are the same as the current pins.
    NotEdited,
    NothingNewer,
    NoOwnPin,
    NoSameRepository,
    /// The selection has no pinned image, so there is no pin to export as a permanent fix.
    NoPins,
    /// The text cursor is not on an image.
    NoImage,
    /// Any other reason, as a message, such as what blocks the plan or why an image reference is invalid.
    Obstacle(String),
    /// The running images match their pins, or nothing is pinned.
    NoDrift,
    /// The service already has the chosen image.
    RunsIt,
    /// The plan has no warnings to acknowledge.
    NoWarnings,
    /// Every rollback image in the plan could be verified in its registry, so there is nothing to accept.
    AllVerified,
    /// The plan has no step that the action applies to.
    NothingPlanned,
    /// The action applies only to a plan that restarts services, and the displayed plan is of another kind.
    NoRedeploy,
    NotPaused,
    /// The displayed plan does not change replica counts.
    NoScaling,
    /// The plan or question appeared too recently for the operator to have read it.
    ShownJustNow,
    /// The plan is incomplete or out of date.
    Stale,
    /// The cluster or the whole console is read-only.
    ReadOnly,
    /// The action must wait until an unfinished change has ended.
    Unfinished,
    /// The change has not started yet.
    Starting,
    /// The change has already ended.
    Ended,
    /// The change ended without success.
    NotDone,
    /// The change is not running in this console.
    ForeignChange,
    /// The change is waiting for the operator's answer.
    Asking,
    /// The change is not waiting for an answer.
    NotAsking,
    /// The change is already being rolled back.
    RollingBack,
    NoSearch,
    /// No log line matches the search.
    NoMatch,
    /// The log screen has no earlier or later task to switch to.
    NoOtherTask,
    /// Only the demo has a tour.
    NoTour,
    /// There is no closed screen to reopen.
    NothingClosed,
}

impl std::fmt::Display for Unavailable {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::NoService => "choose a service first",
            Self::NoNode => "choose a node first",
            Self::NoRow => "no row is selected",
            Self::NoFilter => "no filter is set",
            Self::NothingWrong => "no known problems here",
            Self::NothingClosed => "there is no closed screen to reopen",
            Self::NothingToFold => "nothing to fold here",
            Self::Gone => "the service no longer exists",
            Self::MarksGone => "the marked rows no longer exist",
            Self::NoRollbackTarget => "no earlier image of this service is known",
            Self::AlreadyRolledBack(change) => {
                return write!(f, "already rolled back by change {change}, and no other image is known");
            }
            Self::NotHere => "not available on this screen",
            Self::Reading => "still loading",
            Self::NotEdited => "you have not edited the pins",
            Self::NothingNewer => "no newer version is recommended",
            Self::NoOwnPin => "this row has no pin of its own",
            Self::NoSameRepository => "no other service uses this repository",
            Self::NoPins => "no image is pinned here: nothing to make permanent",
            Self::NoImage => "the cursor is not inside an `image = \"…\"`",
            Self::Obstacle(why) => return f.write_str(why),
            Self::NoDrift => "no drift in the selected row",
            Self::RunsIt => "the service already has this image",
            Self::NoWarnings => "the plan has no warnings",
            Self::AllVerified => "no service of this plan has an unverified image",
            Self::NothingPlanned => "the plan has no step that this applies to",
            Self::NotPaused => "the service's update is not paused",
            Self::NoRedeploy => "only available in a restart plan",
            Self::NoScaling => "this plan does not change replicas; close the plan first",
            Self::ShownJustNow => "ignored, because the screen has only just changed",
            Self::Stale => "the plan is incomplete or out of date",
            Self::ReadOnly => "this cluster is set to read-only",
            Self::Unfinished => "the change is unfinished",
            Self::Starting => "the change has not started yet",
            Self::Ended => "the change has ended",
            Self::NotDone => "the change did not succeed: nothing to make permanent",
            Self::ForeignChange => "the change is not running in this console",
            Self::Asking => "the change is waiting for your answer",
            Self::NotAsking => "the change is not waiting for an answer",
            Self::RollingBack => "the change is already rolling back",
            Self::NoSearch => "there is no active search",
            Self::NoMatch => "no line matches the search",
            Self::NoOtherTask => "no other task is known here",
            Self::NoTour => "only `pinnace demo` has a tour",
        })
    }
}

impl Unavailable {
    /// Returns the actions to suggest to the operator instead of the unavailable one.
    pub(crate) fn remedies(&self) -> &'static [Action] {
        match self {
            Self::NoRollbackTarget | Self::AlreadyRolledBack(_) => &[Action::PickImage, Action::Pins],
            Self::Gone => &[Action::History],
            Self::Asking | Self::ForeignChange => &[Action::ContinuePastFailure, Action::Rollback, Action::ResumeKeep],
            Self::Unfinished => &[Action::Open, Action::History],
            Self::Ended => &[Action::Rollback],
            Self::Stale => &[Action::Refresh],
            Self::NoNode => &[Action::NextPane],
            Self::NoFilter => &[Action::Filter],
            Self::NoSearch | Self::NoMatch => &[Action::Search],
            Self::NoPins => &[Action::Pins],
            Self::NotHere => &[Action::Help],
            _ => &[],
        }
    }
}
