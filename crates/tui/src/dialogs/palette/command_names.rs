//! The words that find a command besides its label.

use crate::action::Action;

/// Returns the names that a command has in other tools, in lower case. They find it like its label.
pub(super) const fn synonyms(action: Action) -> &'static [&'static str] {
    match action {
        Action::Filter => &["where", "find"],
        Action::Redeploy => &["restart"],
        Action::Rollback => &["undo", "revert"],
        Action::PickImage => &["update", "image"],
        Action::History => &["who", "log of changes"],
        Action::Quit | Action::ForceQuit => &["exit"],
        _ => &[],
    }
}

/// Returns whether a command changes or ends something without a plan or a list to confirm. Only what is typed like the
/// start of one of its names finds it: `anywhere` is in the description of a command that ends the console.
pub(super) const fn acts_at_once(action: Action) -> bool {
    matches!(
        action,
        Action::Quit
            | Action::ForceQuit
            | Action::Suspend
            | Action::Rollback
            | Action::Apply
            | Action::Acknowledge
            | Action::AcceptUnverified
            | Action::Override
            | Action::ContinuePastFailure
            | Action::Stop
            | Action::ResumeContinue
            | Action::ResumeRollBack
            | Action::ResumeKeep
            | Action::Revert
    )
}
