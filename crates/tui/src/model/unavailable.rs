//! The reasons why an action is not possible now. The footer dims such an action, and its key shows the reason.

use crate::action::Action;

/// The reason why an action is not possible now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unavailable {
    /// No service under the cursor.
    NoService,
    /// No node under the cursor.
    NoNode,
    /// No row under the cursor.
    NoRow,
    NoFilter,
    /// No problem to show or to jump to.
    NothingWrong,
    /// No foldable row under the cursor.
    NothingToFold,
    /// A service or group that no longer exists, and so has neither tasks nor logs.
    Gone,
    /// Marks on services or nodes that no longer exist.
    MarksGone,
    /// No known earlier image that ran well.
    NoRollbackTarget,
    /// A rollback that was already made and still stands, with the name of its change.
    AlreadyRolledBack(String),
    /// An action that this screen does not have.
    NotHere,
    /// Data that is still being read.
    Reading,
    /// Pin text that equals the pins in force.
    NotEdited,
    NothingNewer,
    NoOwnPin,
    NoSameRepository,
    /// No pinned image here.
    NoPins,
    /// No image at the text cursor.
    NoImage,
    /// Another obstacle, as a message: what blocks the plan, or why an image reference is invalid.
    Obstacle(String),
    /// No drift: what runs matches the pins in force, or there is no pin.
    NoDrift,
    /// The image that the service already has.
    RunsIt,
    /// A plan without warnings.
    NoWarnings,
    /// A plan without steps that roll back to an image that no registry confirms.
    AllVerified,
    /// A plan without anything that the action applies to.
    NothingPlanned,
    /// A plan that is not a redeploy.
    NoRedeploy,
    NotPaused,
    /// A plan that does not set the number of replicas.
    NoScaling,
    /// A plan or a question that the operator had no time to read.
    ShownJustNow,
    /// An incomplete or stale plan.
    Stale,
    /// A read-only cluster or console.
    ReadOnly,
    /// A change that is not finished.
    Unfinished,
    /// A change that has not begun yet.
    Starting,
    /// A change that has ended.
    Ended,
    /// A change that ended without success.
    NotDone,
    /// A change that this console does not carry out.
    ForeignChange,
    /// A change that waits for the operator's answer.
    Asking,
    /// A change that does not wait for an answer.
    NotAsking,
    /// A change that is already rolling back.
    RollingBack,
    /// No search in this log.
    NoSearch,
    /// No line that matches the search.
    NoMatch,
    /// No other task in the slot, or none that has ended.
    NoOtherTask,
    /// No tour; only the demo has one.
    NoTour,
    /// No closed screen that can be opened again.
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
    /// Returns the actions that help.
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
