//! Hints: sentences that tell the operator what to do next.
//!
//! A [`Hint`] keeps the commands in the sentence as [`Command`] values, so that the console can show a key in place of
//! each command. A stored hint is plain text.

use std::ops::Add;

use derive_more::{Deref, Display, Into};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::command::{Command, Flag};

#[derive(Clone, Debug)]
pub enum HintPiece {
    Text(String),
    Command(Command),
    /// The verb that follows a command, such as "lists" in "COMMAND lists the images".
    Verb(CommandVerb),
}

/// What a suggested command does for the operator. The console turns "`I` lists the images" into "press `I` to list the
/// images".
#[derive(Clone, Copy, Debug, Display)]
pub enum CommandVerb {
    #[display(" lists")]
    Lists,
    #[display(" shows")]
    Shows,
}

impl Command {
    /// Builds the clause "COMMAND lists `what`".
    pub fn lists(self, what: &str) -> Hint {
        self + CommandVerb::Lists + " " + what
    }

    /// Builds the clause "COMMAND shows `what`".
    pub fn shows(self, what: &str) -> Hint {
        self + CommandVerb::Shows + " " + what
    }
}

/// Advice for the operator, built by joining text and commands with `+`.
///
/// The console may replace each command with a key, so the sentence must read well both ways. Converting a hint to a
/// string or storing it keeps only the text.
#[derive(Clone, Debug, Default, Serialize, Deserialize, Display, Deref, Into, JsonSchema)]
#[serde(transparent)]
#[display("{text}")]
pub struct Hint {
    #[deref(forward)]
    #[into]
    text: String,
    /// The text and commands that the hint was built from. `None` if the hint is plain text.
    #[serde(skip)]
    pieces: Option<Vec<HintPiece>>,
    #[serde(skip)]
    only_points_to_logs: bool,
}

impl Hint {
    /// Creates a hint that only sends the operator to the logs. A report that quotes the logs leaves such a hint out.
    pub(crate) fn pointing_to_logs(text: &str) -> Self {
        Self { only_points_to_logs: true, ..text.into() }
    }

    pub fn only_points_to_logs(&self) -> bool {
        self.only_points_to_logs
    }

    pub fn pieces(&self) -> Vec<HintPiece> {
        self.pieces.clone().unwrap_or_else(|| vec![HintPiece::Text(self.text.clone())])
    }

    /// Returns the first command in the hint, if any.
    pub fn command(&self) -> Option<&Command> {
        let mut pieces = self.pieces.iter().flatten();
        pieces.find_map(|piece| if let HintPiece::Command(command) = piece { Some(command) } else { None })
    }

    pub fn server_logs(service: &str) -> Self {
        Command::Logs(service.to_owned()).shows("the database server's log")
    }

    pub fn cause(service: &str) -> Self {
        Command::Why(service.to_owned()).shows("the cause")
    }

    pub(crate) fn nodes() -> Self {
        Command::Nodes.lists("the nodes")
    }

    pub fn changes() -> Self {
        Command::History(None).lists("the changes")
    }

    pub(crate) fn earlier_failure(service: &str) -> Self {
        "first find the cause in the history ("
            + Command::History(Some(service.to_owned()))
            + ") and the logs ("
            + Command::Logs(service.to_owned())
            + ")"
    }

    /// Starts a hint about how to make a change permanent, with the words "afterwards, COMMAND gives". The caller
    /// completes the sentence. The command, `pinnace pins --permanent`, only knows which lines to edit after the change
    /// is made.
    pub(crate) fn permanent_fix(target: &str) -> Self {
        "afterwards, " + Command::PermanentFix(target.to_owned()) + " gives"
    }
}

/// Compares only the text, so that a hint still equals itself after being stored and read back.
impl PartialEq for Hint {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl Eq for Hint {}

impl From<String> for Hint {
    fn from(text: String) -> Self {
        Self { text, ..Self::default() }
    }
}

impl<T: AsRef<str> + ?Sized> From<&T> for Hint {
    fn from(text: &T) -> Self {
        text.as_ref().to_owned().into()
    }
}

impl From<Command> for Hint {
    fn from(command: Command) -> Self {
        Self { text: command.to_string(), pieces: Some(vec![HintPiece::Command(command)]), ..Self::default() }
    }
}

impl From<CommandVerb> for Hint {
    fn from(verb: CommandVerb) -> Self {
        Self { text: verb.to_string(), pieces: Some(vec![HintPiece::Verb(verb)]), ..Self::default() }
    }
}

impl From<Flag> for Hint {
    fn from(flag: Flag) -> Self {
        Command::With(flag).into()
    }
}

impl<T: Into<Self>> Add<T> for Hint {
    type Output = Self;

    fn add(self, next: T) -> Self {
        let next = next.into();
        Self { pieces: Some([self.pieces(), next.pieces()].concat()), text: self.text + &next.text, ..Self::default() }
    }
}

impl<T: Into<Hint>> Add<T> for Command {
    type Output = Hint;

    fn add(self, next: T) -> Hint {
        Hint::from(self) + next
    }
}

impl<T: Into<Hint>> Add<T> for Flag {
    type Output = Hint;

    fn add(self, next: T) -> Hint {
        Hint::from(self) + next
    }
}

impl Add<Hint> for &str {
    type Output = Hint;

    fn add(self, next: Hint) -> Hint {
        Hint::from(self) + next
    }
}

impl Add<Command> for &str {
    type Output = Hint;

    fn add(self, next: Command) -> Hint {
        Hint::from(self) + next
    }
}

impl Add<Flag> for &str {
    type Output = Hint;

    fn add(self, next: Flag) -> Hint {
        Hint::from(self) + next
    }
}
