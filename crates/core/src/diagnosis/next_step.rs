//! The next step of a diagnosis, with the command that takes it.

use serde::{Deserialize, Serialize};

use crate::text::clean;
use crate::text::command::Command;

/// The next step in a [`Diagnosis`](super::Diagnosis).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NextStep {
    /// The instruction.
    pub text: String,
    /// The command that does it; empty if no single command does.
    #[serde(with = "as_line")]
    pub command: Option<Command>,
}

impl NextStep {
    /// Returns its command line; empty if it has none.
    pub fn line(&self) -> String {
        self.command.as_ref().map(Command::line).unwrap_or_default()
    }
}

impl std::fmt::Display for NextStep {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match &self.command {
            Some(command) => write!(out, "{}: {command}", self.text),
            None => out.write_str(&self.text),
        }
    }
}

pub(super) fn advice(text: impl AsRef<str>) -> NextStep {
    NextStep { text: clean(text.as_ref()), command: None }
}

pub(super) fn step(text: impl AsRef<str>, command: Command) -> NextStep {
    NextStep { command: Some(command), ..advice(text) }
}

/// Returns the step for a service that is to blame: its remedy, or else a look at its log.
pub(super) fn mend_root(name: &str, remedy: Option<Command>) -> NextStep {
    match remedy {
        Some(command @ Command::Scale(..)) => step(format!("start {name} again"), command),
        Some(command) => step(format!("roll {name} back"), command),
        None => step("read the log", Command::Logs(name.to_owned())),
    }
}

pub(super) fn free_space(nodes: &str) -> NextStep {
    advice(format!("free space on {nodes}; `docker system df` there shows what uses it"))
}

mod as_line {
    use serde::{Deserialize, Deserializer, Serializer};

    use super::Command;

    #[expect(clippy::ref_option, reason = "serde passes a reference to the field")]
    pub fn serialize<S: Serializer>(command: &Option<Command>, out: S) -> Result<S::Ok, S::Error> {
        out.serialize_str(&command.as_ref().map(Command::line).unwrap_or_default())
    }

    pub fn deserialize<'a, D: Deserializer<'a>>(input: D) -> Result<Option<Command>, D::Error> {
        let line = String::deserialize(input)?;
        Ok((!line.is_empty()).then_some(Command::Line(line)))
    }
}
