//! The last run of a task's health check, without secrets.

use crate::text::mask::Mask;
use crate::text::sanitize::{clean, cut};

/// What is known of the health check of a task.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Checkup {
    /// `None` if the task has no health check, or none is known.
    pub command: Option<String>,
    /// The result of its last run, or why that is not known.
    pub last: Result<String, String>,
}

impl Checkup {
    /// Makes it from the engine's words, without the secrets of the check, the variables (`NAME=value`) and the task's own `command`.
    pub fn new(test: &[String], last: Result<(i64, String), String>, variables: &[String], command: &[String]) -> Self {
        let mut mask = Mask::new(variables, command);
        let test = mask.take_passwords(test);
        let shown = |text: &str| cut(mask.apply(text.trim()), LENGTH);
        let command = test.split_first().filter(|(kind, _)| *kind != "NONE").map(|(_, words)| shown(&words.join(" ")));
        let result = |(exit, output): (i64, String)| match shown(&output) {
            output if output.is_empty() => format!("exit {exit}, no output"),
            output => format!("exit {exit}: {output}"),
        };
        Self { command, last: last.map(result).map_err(|why| clean(&why)) }
    }
}

/// The most characters of a command or an output that are kept.
const LENGTH: usize = 400;
