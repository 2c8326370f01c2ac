//! The last run of a task's health check, without secrets.

use crate::text::mask::{Mask, TaskInputs};
use crate::text::sanitize::{clean, cut};

/// The command and the last result of a task's health check, with secrets masked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Checkup {
    /// The health check's command; `None` if the task has no health check, or the command is unknown.
    pub command: Option<String>,
    /// The exit code and output of the check's last run. `Err` explains why the result is unknown.
    pub last: Result<String, String>,
    /// How the check's last run failed; `None` if it passed, or the result is unknown.
    pub(crate) fault: Option<CheckFault>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CheckFault {
    TimedOut,
    /// The check's command is missing, or cannot be executed.
    CannotRun,
    /// The check ran, and found the program unhealthy.
    Failed,
}

impl CheckFault {
    fn of(exit: i64, output: &str) -> Option<Self> {
        match exit {
            0 => None,
            -1 if output.starts_with("Health check exceeded timeout") => Some(Self::TimedOut),
            -1 | 126 | 127 => Some(Self::CannotRun),
            // A check often ends with `|| exit 1`, which hides the shell's exit code.
            _ if output.trim_end().ends_with(": not found") || output.contains("command not found") => {
                Some(Self::CannotRun)
            }
            _ => Some(Self::Failed),
        }
    }
}

impl Checkup {
    /// Describes a task's health check, given Docker's `Healthcheck.Test` array and the exit code and output of the
    /// last run.
    ///
    /// Masks the secrets found in `test` and in the task's `inputs`.
    pub fn new(test: &[String], last: Result<(i64, String), String>, inputs: &TaskInputs) -> Self {
        let mut mask = Mask::new(inputs);
        let test = mask.take_passwords(test);
        let shown = |text: &str| cut(mask.apply(text.trim()), LENGTH);
        let command = test.split_first().filter(|(kind, _)| *kind != "NONE").map(|(_, words)| shown(&words.join(" ")));
        let result = |(exit, output): (i64, String)| match shown(&output) {
            output if output.is_empty() => format!("exit {exit}, no output"),
            output => format!("exit {exit}: {output}"),
        };
        let fault = last.as_ref().ok().and_then(|(exit, output)| CheckFault::of(*exit, output));
        Self { command, last: last.map(result).map_err(|why| clean(&why)), fault }
    }
}

/// The maximum number of characters that are kept of a health check's command or output.
const LENGTH: usize = 400;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_run_shows_how_a_check_fails() {
        for (exit, output, expected) in [
            (0, "", None),
            (1, "curl: (7) Failed to connect", Some(CheckFault::Failed)),
            (-1, "Health check exceeded timeout (1s)", Some(CheckFault::TimedOut)),
            (-1, "OCI runtime exec failed", Some(CheckFault::CannotRun)),
            (1, "/bin/sh: curl: not found\n", Some(CheckFault::CannotRun)),
        ] {
            assert_eq!(CheckFault::of(exit, output), expected, "{output}");
        }
    }
}
