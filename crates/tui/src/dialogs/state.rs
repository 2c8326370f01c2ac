//! The dialogs over a screen, and their state.

use crate::action::{Action, KeyContext};
use pinnace_core::change::OperatorCommand;

use crate::dialogs::image_picker::state::ImagePicker;
use crate::dialogs::line_input::LineInput;
use crate::dialogs::login::state::LoginForm;
use crate::dialogs::palette::state::Palette;
use crate::dialogs::picker::PickerState;
use crate::filter::FilterHelp;
use crate::state::ListState;

/// The open dialog; it receives all keys.
#[derive(Clone, Debug)]
pub enum Dialog {
    /// The keys of the current screen.
    Help(ListState),
    /// The search over commands and everything in the cluster.
    Palette(Box<Palette>),
    /// The list of themes, with the name of the theme to restore on cancel.
    Themes(PickerState, String),
    /// The list of actions on a node, with the window's title.
    NodeActions(PickerState, String),
    /// The notices of this session.
    Messages(ListState),
    /// A text in full, such as the cause of a failure.
    Detail(TextDialog),
    /// An input line.
    FooterInput(FooterInput),
    /// A question to confirm.
    Ask(Confirmation),
    /// The list of images to pin for a service.
    Images(Box<ImagePicker>),
    /// The form for a login to a registry.
    Login(Box<LoginForm>),
}

impl Dialog {
    /// Returns the section of the keymap for this dialog.
    pub fn context(&self) -> KeyContext {
        match self {
            Self::Help(_) | Self::Detail(_) => KeyContext::Help,
            Self::Palette(_) | Self::Themes(..) | Self::NodeActions(..) | Self::Images(_) => KeyContext::Palette,
            Self::Messages(_) => KeyContext::Messages,
            Self::FooterInput(_) | Self::Login(_) => KeyContext::FooterInput,
            Self::Ask(_) => KeyContext::Ask,
        }
    }
}

/// A text in full, in a window.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TextDialog {
    /// The title of the window.
    pub title: String,
    /// The lines of the text, before wrapping.
    pub lines: Vec<String>,
    /// The first line shown, counted after wrapping.
    pub top: usize,
}

/// An input line, shown in the footer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FooterInput {
    /// The purpose of the input.
    pub what: FooterInputPurpose,
    pub line: LineInput,
    /// The text before editing, to restore on cancel.
    pub before: String,
    /// Help for the typed text; only the fleet's filter has some.
    pub help: FilterHelp,
    /// The services that the text is for, as they were when the line was opened; empty for the other purposes.
    pub services: Vec<String>,
}

/// The purpose of an input line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FooterInputPurpose {
    /// The filter of the rows.
    Filter,
    /// The operator's reason for applying a plan.
    Reason,
    /// The reason that this action needs on a protected cluster; the cluster's name is asked for after it.
    ReasonFor(ActionToConfirm),
    /// The name of a protected cluster, typed to confirm this action there.
    ClusterName(ActionToConfirm),
    /// The number of replicas to plan.
    Replicas,
    /// The text that the shown lines of a log must have.
    LogFilter,
    /// The text to search in a log.
    LogSearch,
    /// The time from which a log is read.
    LogSince,
}

impl FooterInputPurpose {
    /// Returns whether the text is used only once it is entered, and not while it is typed.
    pub(crate) fn counts_once_complete(self) -> bool {
        matches!(self, Self::Replicas | Self::LogSince | Self::ClusterName(_))
    }

    /// Returns the label before the line, and a hint for typing it.
    pub(crate) fn words(self) -> (&'static str, &'static str) {
        match self {
            Self::Filter => ("filter ", "text !not state: image: node: member: label:k=v"),
            Self::Reason => ("reason ", "shown in the history; press enter to keep it"),
            Self::ReasonFor(_) => ("reason ", "protected: type why, and press enter to continue"),
            // The footer's hint names the cluster.
            Self::ClusterName(_) => ("cluster ", ""),
            Self::Replicas => ("replicas ", "a number, +N or -N, then enter; 0 stops the service"),
            Self::LogFilter => {
                ("only lines with ", "a ! before the text hides them instead; lines marked ! are from stderr")
            }
            Self::LogSearch => ("search ", "press enter, then n and N for the next and the previous match"),
            Self::LogSince => ("since ", "5m, 2h30m or 03:10; empty for the last lines"),
        }
    }
}

/// A question that must be confirmed before an action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Confirmation {
    /// The action to confirm.
    pub what: ActionToConfirm,
    /// The question, shown as the window's title.
    pub title: String,
    /// The lines of explanation.
    pub lines: Vec<String>,
}

/// The action that a question confirms.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ActionToConfirm {
    /// Ending the console.
    Quit,
    /// Applying the plan.
    Apply,
    /// Sending this order to a change.
    OperatorCommand(OperatorCommand),
}

impl ActionToConfirm {
    /// Returns whether an action means yes: the general one, or the order that is asked about.
    pub(crate) fn is_confirmed_by(self, action: Action) -> bool {
        let order = match self {
            Self::OperatorCommand(OperatorCommand::Continue) => Some(Action::ResumeContinue),
            Self::OperatorCommand(OperatorCommand::RollBack) => Some(Action::ResumeRollBack),
            Self::OperatorCommand(OperatorCommand::KeepAsIs) => Some(Action::ResumeKeep),
            _ => None,
        };
        action == Action::Open || Some(action) == order
    }

    /// Returns the label of the key that means yes: what it does.
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Quit => "quit",
            Self::Apply => Action::Apply.label(),
            Self::OperatorCommand(OperatorCommand::Continue) => Action::ContinuePastFailure.label(),
            Self::OperatorCommand(OperatorCommand::RollBack) => Action::Rollback.label(),
            Self::OperatorCommand(OperatorCommand::KeepAsIs) => Action::ResumeKeep.label(),
            Self::OperatorCommand(_) => "confirm",
        }
    }
}
