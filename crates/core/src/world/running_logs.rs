//! The last reading of the log of each running service, and the errors that go on or have stopped.

use std::time::Duration;

use super::World;
use crate::swarm::ServiceId;
use crate::swarm::postmortem::{EarlierRun, LoggedError, Postmortem};
use crate::time::Time;
use crate::timeline::ErrorOnset;
use crate::timeline::limits::RECENT;

/// By how much the clock of a node may differ from ours.
const CLOCK_ERROR: Duration = Duration::from_secs(60);

#[derive(Clone, Debug)]
pub(crate) struct RunningLog {
    pub found: Box<Postmortem>,
    pub read: Time,
    /// The error that went on at an earlier reading, also in another task.
    earlier: Option<LoggedError>,
}

impl RunningLog {
    /// Adds a reading to what the one before has found out.
    pub(super) fn new(mut found: Box<Postmortem>, read: Time, before: Option<Self>) -> Self {
        let Some(before) = before else { return Self { found, read, earlier: None } };
        let earlier = before.ongoing().or(before.earlier.as_ref()).cloned();
        if found.task == before.found.task {
            if found.earlier_runs.is_empty() {
                found.earlier_runs.clone_from(&before.found.earlier_runs);
            }
            for error in &mut found.errors {
                let Some(known) = before.found.errors.iter().find(|known| known.kind == error.kind) else { continue };
                // An error that has stopped and comes again has a new beginning.
                if before.goes_on(known) {
                    error.past = error.past.or(known.past);
                }
                if known.last == error.last && error.requests.is_none() {
                    error.quiet = error.quiet.max(known.quiet + read.since(before.read));
                }
            }
        }
        Self { found, read, earlier }
    }

    fn quiet(&self, error: &LoggedError) -> Duration {
        let by_our_clock = self.read.since(error.last);
        if by_our_clock > CLOCK_ERROR { by_our_clock } else { error.quiet }
    }

    fn goes_on(&self, error: &LoggedError) -> bool {
        error.recurs() && self.quiet(error) <= error.telling_pause()
    }

    /// Iterates over the errors that recur and have not stopped.
    pub(crate) fn all_ongoing(&self) -> impl Iterator<Item = &LoggedError> {
        self.found.errors.iter().filter(|error| self.goes_on(error))
    }

    /// A new error matters more than one that the service has always logged.
    fn ongoing(&self) -> Option<&LoggedError> {
        self.all_ongoing().min_by_key(|error| ErrorOnset::of(error))
    }
}

/// An error that has not come for a time.
pub(crate) struct StoppedError<'a> {
    pub error: &'a LoggedError,
    pub quiet: Duration,
}

impl World {
    pub(super) fn take_running_log(&mut self, service: ServiceId, found: Box<Postmortem>, now: Time) {
        if let Some(log) = self.tasks.get_mut(&service) {
            found.earlier_runs.iter().for_each(|run| log.note_earlier_run(run));
        }
        let before = self.running_logs.remove(&service);
        self.running_logs.insert(service, RunningLog::new(found, now, before));
    }

    /// `None` also if the task that was read no longer runs.
    pub(crate) fn running_log(&self, service: &ServiceId) -> Option<&RunningLog> {
        self.running_logs.get(service).filter(|log| self.running_tasks(service).any(|task| task.id == log.found.task))
    }

    /// Returns whether the log of a running task could be read.
    pub(crate) fn knows_running_log(&self, service: &ServiceId) -> bool {
        self.running_log(service).is_some_and(|log| log.found.last_words.is_ok())
    }

    pub(crate) fn last_log_read(&self, service: &ServiceId) -> Option<Time> {
        self.postmortem(service).map(|(_, read)| read).max(self.running_logs.get(service).map(|log| log.read))
    }

    /// Returns the error that a running task kept writing until its log was read.
    pub fn recurring_error(&self, service: &ServiceId) -> Option<&LoggedError> {
        self.running_log(service)?.ongoing()
    }

    /// Returns whether a running task keeps logging an error that came with its revision, or with one that this failed to fix.
    pub(crate) fn errs_since_deploy(&self, service: &ServiceId) -> bool {
        let Some(log) = self.running_log(service) else { return false };
        match log.ongoing().map(ErrorOnset::of) {
            Some(ErrorOnset::WithDeploy) => true,
            Some(ErrorOnset::Older) => matches!(log.found.earlier_runs.first(), Some(EarlierRun::Erred { .. })),
            _ => false,
        }
    }

    /// Returns when a running task last logged any error, also a single one.
    pub fn last_logged_error(&self, service: &ServiceId) -> Option<Time> {
        self.running_log(service)?.found.errors.iter().map(|error| error.last).max()
    }

    /// Returns the error that a service logged until a few minutes ago, unless one goes on.
    pub(crate) fn stopped_error(&self, service: &ServiceId) -> Option<StoppedError<'_>> {
        let log = self.running_log(service).filter(|log| log.found.last_words.is_ok() && log.ongoing().is_none())?;
        let error = log.earlier.as_ref().or_else(|| log.found.errors.iter().find(|error| error.recurs()))?;
        let task = self.running_tasks(service).find(|task| task.id == log.found.task)?;

        let latest = log.found.errors.iter().find(|own| own.kind == error.kind).map(|own| own.last);
        let last = latest.unwrap_or_default().max(error.last);
        let quiet = log.read.since(task.since.unwrap_or(last).max(last));
        (log.read.since(last) < RECENT).then_some(StoppedError { error, quiet })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::swarm::postmortem::ErrorPast;

    #[test]
    fn an_error_keeps_its_past_only_while_it_goes_on() {
        let reading = |last: i64, quiet: u64, past| {
            let quiet = Duration::from_secs(quiet);
            let errors = vec![LoggedError { count: 5, last: Time(last), quiet, past, ..LoggedError::default() }];
            Box::new(Postmortem {
                task: "t".into(),
                created: None,
                node: None,
                last_words: Ok(None),
                output: Vec::new(),
                is_running: true,
                errors,
                earlier_interval: None,
                earlier_runs: Vec::new(),
                was_out_of_memory: None,
                stale_volume: None,
            })
        };
        for (quiet, is_kept) in [(1, true), (30, false)] {
            let first = RunningLog::new(reading(0, quiet, Some(ErrorPast::default())), Time(30_000), None);
            let second = RunningLog::new(reading(40_000, 0, None), Time(40_000), Some(first));
            assert_eq!(second.found.errors[0].past.is_some(), is_kept, "quiet for {quiet} s");
        }
    }
}
