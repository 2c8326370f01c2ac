//! Counts Patroni's failed attempts to start PostgreSQL in a task's log. Patroni keeps trying, so the task itself never fails.

/// Patroni logs this text for each attempt to start PostgreSQL.
pub(crate) const ATTEMPT: &str = "postmaster pid=";
/// Messages that Patroni usually logs before it starts PostgreSQL. They count as attempts, because PostgreSQL may fail
/// before Patroni logs its pid.
const ANNOUNCEMENTS: [&str; 3] = ["starting as a secondary", "starting as readonly", "starting primary after failure"];
/// PostgreSQL or Patroni logs at least one of these messages when a start has failed.
const FAILURES: [&str; 3] = ["database system is shut down", "postmaster is not running", "failed to start postgres"];
const SERVING: [&str; 3] = ["- accepting connections", "no action. I am", "promoted self to"];
/// Messages that show Patroni repairing the data. Failures before a repair say nothing about the next start.
const REPAIRS: [&str; 3] = ["running pg_rewind", "Removing data directory", "replica has been created using"];

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ServerStarts {
    /// The number of attempts to start PostgreSQL since it last ran, or since Patroni last repaired its data.
    attempts: usize,
    has_last_failed: bool,
    awaits_pid: bool,
    /// True if PostgreSQL has run in this task, or if the beginning of the log was not read.
    pub may_have_served: bool,
}

impl ServerStarts {
    /// Updates the counts with the next line of the task's log.
    pub fn read(&mut self, line: &str) {
        let has = |words: &[&str]| words.iter().any(|words| line.contains(words));
        let is_announcement = has(&ANNOUNCEMENTS);
        if is_announcement || line.contains(ATTEMPT) {
            if is_announcement || !self.awaits_pid {
                (self.attempts, self.has_last_failed) = (self.attempts + 1, false);
            }
            self.awaits_pid = is_announcement;
        } else if has(&FAILURES) {
            self.has_last_failed = true;
        } else if has(&SERVING) {
            *self = Self { may_have_served: true, ..Self::default() };
        } else if has(&REPAIRS) {
            self.attempts = 0;
        }
    }

    /// Returns the number of failed starts. An attempt that was followed by another attempt counts as failed, even if
    /// PostgreSQL logged the failure only to a file.
    pub fn failed(self) -> usize {
        self.attempts.saturating_sub(usize::from(!self.has_last_failed))
    }

    /// True once PostgreSQL has failed to start twice, which takes 10 to 25 s after the first failure. A single failure
    /// is not enough, because Patroni may still repair the data with `pg_rewind`.
    pub fn keeps_failing(self) -> bool {
        self.failed() > 1
    }

    /// True if PostgreSQL keeps failing, and has never run in this task.
    pub(crate) fn has_never_started(self) -> bool {
        self.keeps_failing() && !self.may_have_served
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_attempts_that_ended_since_the_server_last_ran_are_failed_starts() {
        let (start, end) = ("INFO: postmaster pid=7", "ERROR: postmaster is not running");
        let (slow, up) = ("FATAL:  the database system is starting up", "localhost:5432 - accepting connections");
        let announced = "INFO: starting as a secondary";
        let (given_up, rewind) = ("INFO: failed to start postgres", "INFO: running pg_rewind from pg-1");
        for (lines, failed, may_have_served) in [
            (&[start, slow, slow, slow, slow][..], 0, false),
            (&[start, end, start, end, start, end], 3, false),
            (&[start, end, given_up, start, given_up], 2, false),
            (&[start, start, start], 2, false),
            (&[announced, start, slow], 0, false),
            (&[announced, end, start, announced, end, start], 2, false),
            (&[start, end, rewind, start, end], 1, false),
            (&[start, end, start, end, start, up], 0, true),
            (&[start, up, "LOG:  database system is shut down", start], 0, true),
        ] {
            let mut starts = ServerStarts::default();
            for line in lines {
                starts.read(line);
            }
            assert_eq!((starts.failed(), starts.may_have_served), (failed, may_have_served), "{lines:?}");
        }
    }
}
