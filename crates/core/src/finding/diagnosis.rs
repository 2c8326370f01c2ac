//! The result of a diagnosis, in the form that `why`, `status` and a failed change print. The module
//! `diagnosis` works it out.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::text::command::Command;
use crate::time::Time;

/// What is wrong with a service or a node, why, and what to do.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Diagnosis {
    /// True if the service or node needs attention now. Otherwise, the diagnosis is about recent failures.
    pub is_wrong: bool,
    /// The problem as Docker reports it, in one line.
    pub symptom: String,
    /// The most informative line in the log of the task that ended last, with secrets masked.
    pub last_words: Option<String>,
    /// Up to five lines of the failed task's log: the final error, or the end of the log if there is no error.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub excerpt: Vec<String>,
    /// The index in `excerpt` of the most informative line.
    #[serde(skip)]
    pub main_line: usize,
    /// True if `excerpt` contains an error, and false if it is just the end of the log.
    #[serde(skip)]
    pub quotes_error: bool,
    /// The reason why the log could not be read, if reading it was attempted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub no_last_words: Option<String>,
    /// When the newest of the explained tasks failed.
    #[serde(skip)]
    pub last_failure: Option<Time>,
    /// The possible causes, the most likely first.
    pub suspects: Vec<DiagnosisSuspect>,
    /// The recommended action against the most likely cause.
    pub next: Option<NextStep>,
    /// The names of the services that likely fail because of this service or node.
    pub victims: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DiagnosisSuspect {
    /// In JSON, one of `deploy`, `service`, `node`, `memory`, `disk`, `bind-source`, `volume-options`, `port`, `login`,
    /// `image`, `placement`, `restarts`, `need` or `unknown`.
    pub kind: SuspectKind,
    /// The name of the suspected service, node, path, volume or image.
    pub subject: String,
    /// True if the cause is proven, and false if it is only likely.
    pub is_certain: bool,
    /// What happened, such as `shop_redis was scaled to 0`.
    pub text: String,
    /// The evidence for or against this cause. May be empty.
    pub reason: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum SuspectKind {
    Deploy,
    Service,
    Node,
    Memory,
    Disk,
    BindSource,
    VolumeOptions,
    Port,
    Login,
    Image,
    Placement,
    Restarts,
    /// An unmet need that has no kind of its own.
    Need,
    #[serde(other)]
    Unknown,
}

impl DiagnosisSuspect {
    /// Describes the suspect as the main cause, such as `likely cause: shop_redis was scaled to 0`.
    pub fn headline(&self) -> String {
        format!("{}: {}", if self.is_likely() { "likely cause" } else { "cause" }, self.text)
    }

    pub(crate) fn describe(&self) -> String {
        format!("{}{}", if self.is_likely() { "likely: " } else { "" }, self.with_reason())
    }

    fn with_reason(&self) -> String {
        format!("{}. {}", self.text, self.reason).trim_end().to_owned()
    }

    pub(crate) fn is_likely(&self) -> bool {
        !self.is_certain && self.kind != SuspectKind::Unknown
    }
}

impl Diagnosis {
    /// True if the diagnosis is about an incident that was over when a change `began`. That time must come from the
    /// change's ticket, because the swarm's clock dates the tasks too.
    pub fn was_over(&self, began: Option<Time>) -> bool {
        !self.is_wrong && self.last_failure.is_some_and(|failure| Some(failure) < began)
    }

    /// Describes the most likely cause, followed by the evidence for it.
    pub fn describe_cause(&self) -> Option<String> {
        self.suspects.first().map(DiagnosisSuspect::describe)
    }

    /// Describes the suspects after the first: the proven suspects if `is_certain` is true, and otherwise the unproven
    /// suspects.
    pub fn further_causes(&self, is_certain: bool) -> impl Iterator<Item = String> {
        self.suspects
            .iter()
            .skip(1)
            .filter(move |suspect| suspect.is_certain == is_certain)
            .map(DiagnosisSuspect::with_reason)
    }

    pub fn describe_victims(&self) -> Option<String> {
        (!self.victims.is_empty()).then(|| crate::text::name_list::join_names(&self.victims, 8))
    }
}

/// An action that is recommended to the user, for example in a [`Diagnosis`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NextStep {
    /// The instruction, such as `roll back the service`.
    pub text: String,
    /// The command that carries out the instruction, which is empty in JSON if no single command does.
    #[serde(with = "as_line")]
    #[schemars(with = "String")]
    pub command: Option<Command>,
}

impl NextStep {
    /// Returns the command line, or an empty string if the step has no command.
    pub fn line(&self) -> String {
        self.command.as_ref().map_or_default(Command::line)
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

mod as_line {
    use serde::{Deserialize, Deserializer, Serializer};

    use super::Command;

    #[expect(clippy::ref_option, reason = "serde passes a reference to the field")]
    pub fn serialize<S: Serializer>(command: &Option<Command>, out: S) -> Result<S::Ok, S::Error> {
        out.serialize_str(&command.as_ref().map_or_default(Command::line))
    }

    pub fn deserialize<'a, D: Deserializer<'a>>(input: D) -> Result<Option<Command>, D::Error> {
        let line = String::deserialize(input)?;
        Ok((!line.is_empty()).then_some(Command::Line(line)))
    }
}
