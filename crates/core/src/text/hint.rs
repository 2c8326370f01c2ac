//! What an operator can do next. Verbs, logs and the journal get commands and flags; the console gets its own keys.

use std::fmt;
use std::ops::Add;

use derive_more::{Deref, Display, Into};
use serde::{Deserialize, Serialize};

/// What a key of the console does. The keymap decides which key that is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Control {
    AcceptDrift,
    AcceptUnverified,
    Candidates,
    CopyFix,
    Credentials,
    History,
    Inspect,
    Login,
    Logs,
    MakePermanent,
    MarkAll,
    MoveUnitDown,
    Override,
    Rollback,
    SetReplicas,
    StopFirst,
    ToPin,
    ToggleFold,
    Variables,
    Via,
    WholeDeploy,
}

impl Control {
    /// Names its key in the console, and this command or flag elsewhere.
    pub fn or(self, command: impl fmt::Display) -> Hint {
        Hint::from(format!("`{command}`")).in_console(self)
    }

    /// Says `press KEY` in the console, and `add FLAG` elsewhere.
    pub(crate) fn press_or_add(self, flag: &str) -> Hint {
        Hint::from("add ").in_console("press ") + self.or(flag)
    }
}

#[derive(Clone, Debug)]
pub enum HintPiece {
    Text(String),
    Key(Control),
}

/// A hint, put together with `+`. As a string, and when it is stored, it is the text for verbs.
#[derive(Clone, Debug, Default, Serialize, Deserialize, Display, Deref, Into)]
#[serde(transparent)]
#[display("{text}")]
pub struct Hint {
    #[deref(forward)]
    #[into]
    text: String,
    /// `None` if the console shows the same text.
    #[serde(skip)]
    console: Option<Vec<HintPiece>>,
}

impl Hint {
    /// Gives the console other words.
    pub(crate) fn in_console(self, other: impl Into<Self>) -> Self {
        Self { console: Some(other.into().pieces()), ..self }
    }

    /// Returns what the console shows.
    pub fn pieces(&self) -> Vec<HintPiece> {
        self.console.clone().unwrap_or_else(|| vec![HintPiece::Text(self.text.clone())])
    }

    pub fn logs(service: &str) -> Self {
        Control::Logs.or(format!("pinnace logs {service}"))
    }

    pub fn server_logs(service: &str) -> Self {
        Self::logs(service) + " shows its server's log"
    }

    pub(crate) fn earlier_failure(service: &str) -> Self {
        "find the reason first, in the history ("
            + Self::history(service)
            + ") and the logs ("
            + Self::logs(service)
            + ")"
    }

    pub(crate) fn history(service: &str) -> Self {
        Control::History.or(format!("pinnace history {service}"))
    }

    pub(crate) fn revisions(service: &str) -> Self {
        Control::Candidates.or(format!("pinnace history {service}"))
    }

    pub(crate) fn rollback(service: &str) -> Self {
        Control::Rollback.or(format!("pinnace rollback {service}"))
    }

    pub fn set_variable() -> Self {
        Self::from("`pinnace set`").in_console(Self::from(Control::Variables) + " on the service")
    }

    /// Names what gives the lines that make a change permanent. The command knows them only once the change is made.
    pub(crate) fn permanent_fix(target: &str) -> Self {
        Self::from(format!("once this has run, `pinnace pins {target} --permanent` prints"))
            .in_console(Self::from(Control::CopyFix) + " copies")
    }

    /// Adds the way to log in that only the console has.
    pub(crate) fn or_log_in(self) -> Self {
        self + Self::default().in_console(Self::from(", or press ") + Control::Login + " to log in")
    }
}

/// A hint equals itself after it was stored.
impl PartialEq for Hint {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl Eq for Hint {}

impl From<String> for Hint {
    fn from(text: String) -> Self {
        Self { text, console: None }
    }
}

impl<T: AsRef<str> + ?Sized> From<&T> for Hint {
    fn from(text: &T) -> Self {
        text.as_ref().to_owned().into()
    }
}

impl From<Control> for Hint {
    fn from(control: Control) -> Self {
        Self { text: String::new(), console: Some(vec![HintPiece::Key(control)]) }
    }
}

impl<T: Into<Self>> Add<T> for Hint {
    type Output = Self;

    fn add(self, next: T) -> Self {
        let next = next.into();
        Self { console: Some([self.pieces(), next.pieces()].concat()), text: self.text + &next.text }
    }
}

impl Add<Hint> for &str {
    type Output = Hint;

    fn add(self, next: Hint) -> Hint {
        Hint::from(self) + next
    }
}
