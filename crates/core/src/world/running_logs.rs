//! Collects what the logs of each running service have shown so far.
//!
//! Each reading adds to the earlier readings, and the errors are then judged again. The world also records what has to
//! be read next ([`Lacks`]), such as the logs of the tasks that a deploy replaced.
//!
//! An error is *firm* (`Weight::Firm`) if it counts against its service, unlike warnings and rare or old background
//! errors. Start at [`World::recurring_error`].

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

use super::World;
use crate::journal::ChangeTicket;
use crate::swarm::{GroupKey, NodeId, Service, ServiceId, Task};
use crate::time::Time;
use crate::timeline::activity::{
    Activity, Baseline, EarlierRun, ErrorOnset, LogReading, LoggedError, Period, SPAN, StoppedWork, Unread, Weight,
};
use crate::timeline::limits::{NEW_REVISION, RECENT, SLACK, UNATTENDED};

#[derive(Clone, Debug, Default)]
pub(super) struct RunningLogs {
    by_service: HashMap<ServiceId, RunningLog>,
    /// The services for which more of the log must be read before their errors can be judged.
    incomplete: BTreeSet<ServiceId>,
    /// The nodes from which log lines have arrived. An empty log from such a node is really empty, rather than
    /// unreadable.
    readable_nodes: BTreeSet<NodeId>,
    /// By service name, the last time that pinnace confirmed at the end of a change that the service had stopped
    /// logging errors.
    quiet_at: HashMap<String, Time>,
}

impl RunningLogs {
    pub(super) fn remove(&mut self, service: &ServiceId) {
        self.by_service.remove(service);
        self.incomplete.remove(service);
    }
}

/// The ways in which a running service can be down for its visitors.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RequestOutage {
    /// True if most requests have failed since the ongoing error began.
    pub fails_most: bool,
    /// True if no request has been served since the service began to refuse requests.
    pub refuses_all: bool,
}

/// What the running tasks of one revision of a service have logged.
#[derive(Clone, Debug, Default)]
pub(crate) struct RunningLog {
    pub tasks: BTreeMap<String, Activity>,
    pub read: Time,
    /// When the service was last updated, as of the latest log reading.
    pub updated: Option<Time>,
    pub baseline: Option<Box<Baseline>>,
    /// When the older parts of the log were searched, if ever. The search covers the start of the revision, and the
    /// lines from an hour earlier.
    searched: Option<Time>,
    /// True if only a sample of the log was read, and the skipped lines are still available.
    pub has_gaps: bool,
    /// Why part of the log could not be read.
    unread: Option<Unread>,
    /// The errors in the log, the most important first.
    pub errors: Vec<LoggedError>,
    pub stopped_work: Option<StoppedWork>,
    pub outage: RequestOutage,
    pub is_of_proxy: bool,
    /// An error that was ongoing when the log was read earlier, possibly from another revision of the service.
    earlier: Option<Box<LoggedError>>,
    pub lacks: Lacks,
}

/// Which further log readings a service needs before its errors can be judged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Lacks {
    /// True if a sample contained an error, so that all lines of all tasks have to be read.
    pub whole: bool,
    pub baseline: bool,
    pub search: bool,
}

impl RunningLog {
    fn activities(&self) -> impl Iterator<Item = &Activity> {
        self.tasks.values().chain(self.baseline.iter().filter_map(|baseline| baseline.first_task.as_ref()))
    }

    pub(crate) fn sum(&self) -> Activity {
        Activity::sum(self.activities())
    }

    fn take(&mut self, reading: LogReading, service: &Service, now: Time) {
        let LogReading { query, tasks, is_cut, baseline } = reading;
        let earlier = self.ongoing().cloned().map(Box::new).or(self.earlier.take());
        let known = self.tasks.len();
        self.tasks.retain(|id, _| query.is_sample || query.tasks.iter().any(|task| task.id == *id));
        if query.updated != self.updated || self.tasks.len() < known {
            (self.baseline, self.searched) = (None, None);
        }
        self.baseline = baseline.map(Box::new).or(self.baseline.take());
        self.searched = query.search.map(|_| now).or(self.searched);

        let mut fault = None;
        for (task, read) in query.tasks.iter().zip(tasks) {
            let known = self.tasks.entry(task.id.clone()).or_default();
            match read {
                Ok(activity) => known.add(activity),
                Err(why) => fault = Some(why),
            }
            // Without a search, only the last minutes are judged. After a search, the last hour and the search's
            // findings are kept too.
            let last = known.last_record().unwrap_or_default();
            known.forget(match self.searched {
                Some(searched) => Period { from: searched, to: last.before(UNATTENDED + SPAN) },
                None => Period::ending(last.before(RECENT), Duration::MAX),
            });
        }

        let sum = self.sum();
        let covered = sum.covered(Period::ending(now, SPAN));
        let was_cut = matches!(self.unread, Some(Unread::Cut(_))) && covered + SLACK < SPAN;
        self.unread = fault.or((was_cut || (is_cut && !query.is_sample)).then_some(Unread::Cut(covered)));
        self.has_gaps = query.is_sample && (self.has_gaps || is_cut);
        let last_error = self.errors.iter().map(|error| error.last).max();
        self.judge(&sum, now);

        let is_partial = self.has_gaps || query.tasks.len() < self.tasks.len();
        let is_fresh = |error: &LoggedError| Some(error.last) > last_error;
        let may_count = |error: &LoggedError| matches!(error.weight, Weight::Firm | Weight::Undecided | Weight::Seldom);
        let has_error = self.errors.iter().any(|error| error.weight <= Weight::Undecided && error.goes_on());
        let is_new = service.previous.is_some() && query.updated.is_some_and(|at| now.since(at) < NEW_REVISION);
        self.lacks = Lacks {
            whole: is_partial && self.errors.iter().any(|error| may_count(error) && is_fresh(error)),
            baseline: self.baseline.is_none() && (has_error || (is_new && sum.may_have_stopped_with_deploy(now))),
            search: self.searched.is_none() && has_error && !sum.has_start,
        };
        (self.read, self.updated, self.earlier) = (now, query.updated, earlier);
    }

    fn judge(&mut self, sum: &Activity, now: Time) {
        // The beginning of an error is known only after a search, or if the log was read from its start.
        let baseline = self.baseline.as_deref().filter(|_| self.searched.is_some() || sum.has_start);
        let mut errors = baseline.map_or_else(
            || sum.errors(now),
            |baseline| sum.compared_errors(&self.activities().collect::<Vec<_>>(), baseline, now),
        );
        for error in &mut errors {
            let known = self.errors.iter().find(|known| known.sign == error.sign && known.last == error.last);
            if !error.count_silence(sum, now)
                && let Some(known) = known.filter(|_| error.requests.is_none())
            {
                error.quiet = error.quiet.max(known.quiet + sum.covered(Period { from: self.read, to: now }));
            }
        }
        // A rarely used path has no successful requests to show that the revision worked at first. Other paths that
        // began to fail at the same time may have them.
        let later: Vec<LoggedError> =
            errors.iter().filter(|error| ErrorOnset::of(error) == ErrorOnset::Unknown).cloned().collect();
        errors.retain(|error| {
            let includes =
                |wider: &LoggedError| wider.count > error.count && wider.is_like(error) && wider.began_with(error);
            ErrorOnset::of(error) != ErrorOnset::WithDeploy || !later.iter().any(includes)
        });
        // A new error matters more than one that the service has always logged.
        errors.sort_by_key(|error| {
            (
                !error.goes_on(),
                error.weight,
                ErrorOnset::of(error),
                error.requests.is_none(),
                std::cmp::Reverse(error.count),
            )
        });
        self.errors = errors;
        self.is_of_proxy = sum.is_of_proxy;
        self.stopped_work = sum.stopped_work(self.baseline.as_deref(), now);
        let since_error = self.ongoing().map(|error| sum.visits(Period::since(error.first.before(SLACK))));
        self.outage.fails_most = since_error.is_some_and(|requests| 2 * requests.failed > requests.all);
        self.outage.refuses_all = matches!(
            self.stopped_work,
            Some(StoppedWork::Refused { since, .. }) if !sum.has_served(Period::since(since.after(SLACK)))
        );
    }

    /// Marks as ended the errors that have not occurred since `quiet_at`, a time at which the service was known to be
    /// free of errors.
    fn end_errors(&mut self, quiet_at: Time) {
        for error in self.errors.iter_mut().filter(|error| error.last < quiet_at) {
            error.quiet = error.quiet.max(error.pause_until_stopped() + SLACK);
        }
        self.errors.sort_by_key(|error| !error.goes_on());
    }

    /// Returns whether each earlier revision logged errors, newest first, back to the last revision that worked.
    ///
    /// The list is empty unless the service has an ongoing error. In addition, that error must have begun with the
    /// current deploy, or the previous revision must have logged errors too.
    fn earlier_runs(&self) -> &[EarlierRun] {
        let runs = self.baseline.as_ref().map_or(&[][..], |baseline| &baseline.earlier_runs);
        match self.ongoing().map(ErrorOnset::of) {
            Some(ErrorOnset::WithDeploy) => runs,
            Some(_) if matches!(runs, [EarlierRun::Erred { .. }, ..]) => runs,
            _ => &[],
        }
    }

    fn ongoing(&self) -> Option<&LoggedError> {
        self.errors.first().filter(|error| error.weight == Weight::Firm && error.goes_on())
    }
}

/// An error that a service logged repeatedly, and has recently stopped logging.
pub(crate) struct StoppedError<'a> {
    pub error: &'a LoggedError,
    /// How long the service has logged no error at all.
    pub quiet: Duration,
}

impl World {
    pub(super) fn take_log_reading(&mut self, reading: LogReading, now: Time) {
        let id = reading.query.service.clone();
        let mut log = self.running_logs.by_service.remove(&id).unwrap_or_default();
        let Some(service) = self.services.get(&id) else { return };
        log.take(reading, service, now);
        if let Some(quiet_at) = self.running_logs.quiet_at.get(&service.name) {
            log.end_errors(*quiet_at);
        }

        if let Some(tasks) = self.tasks.get_mut(&id) {
            log.earlier_runs().iter().for_each(|run| tasks.note_earlier_run(run));
        }

        let heard = self.running_tasks(&id).filter(|task| log.tasks.get(&task.id).is_some_and(|own| !own.is_empty()));
        let nodes: Vec<NodeId> = heard.filter_map(|task| task.node.clone()).collect();
        self.running_logs.readable_nodes.extend(nodes);
        if log.lacks == Lacks::default() {
            self.running_logs.incomplete.remove(&id);
        } else {
            self.running_logs.incomplete.insert(id.clone());
        }
        self.running_logs.by_service.insert(id, log);
    }

    /// Marks errors as ended for the services that had stopped logging errors when a change finished. The change's
    /// ticket (its progress in the journal) lists those services. Returns their groups.
    pub(super) fn note_quiet_services(&mut self, ticket: &ChangeTicket) -> Vec<GroupKey> {
        let mut groups = Vec::new();
        for (name, at) in ticket.labels.quiet_services().into_iter().filter_map(|name| Some((name, ticket.written?))) {
            if self.running_logs.quiet_at.get(&name).is_some_and(|known| *known >= at) {
                continue;
            }
            if let Some((id, group)) =
                self.service_named(&name).map(|service| (service.id.clone(), GroupKey::of(service)))
            {
                self.running_logs.by_service.entry(id).and_modify(|log| log.end_errors(at));
                groups.push(group);
            }
            self.running_logs.quiet_at.insert(name, at);
        }
        groups
    }

    /// Returns what a service's running tasks have logged; `None` if no log was read, or if none of the tasks that were
    /// read is still running.
    pub(crate) fn running_log(&self, service: &ServiceId) -> Option<&RunningLog> {
        let log = self.running_logs.by_service.get(service)?;
        self.running_tasks(service).any(|task| log.tasks.contains_key(&task.id)).then_some(log)
    }

    /// Iterates over the services for which more of the log must be read before their errors can be judged.
    pub(crate) fn incomplete_logs(&self) -> impl Iterator<Item = &Service> {
        self.running_logs.incomplete.iter().filter_map(|id| self.services.get(id))
    }

    /// Returns why it is unknown whether a service's running tasks log errors; `None` if the answer is known.
    pub(crate) fn why_unread(&self, service: &Service) -> Option<Unread> {
        if let Some(driver) = &service.unreadable_log {
            return Some(Unread::Driver(driver.clone()));
        }
        let Some(log) = self.running_log(&service.id) else { return Some(Unread::NotYet) };
        if log.ongoing().is_some() {
            return None;
        }
        if log.errors.iter().any(|error| error.weight == Weight::Undecided && error.goes_on()) {
            return Some(Unread::NotYet);
        }
        let is_readable = |node: &NodeId| self.running_logs.readable_nodes.contains(node);
        let is_empty = log.tasks.values().all(Activity::is_empty)
            && !self.running_tasks(&service.id).filter_map(|task| task.node.as_ref()).all(is_readable);
        log.unread.clone().or(is_empty.then_some(Unread::Empty))
    }

    pub(crate) fn knows_running_log(&self, service: &Service) -> bool {
        self.why_unread(service).is_none()
    }

    pub(crate) fn last_log_read(&self, service: &ServiceId) -> Option<Time> {
        let running = self.running_logs.by_service.get(service).map(|log| log.read);
        self.postmortem(service).map(|(_, read)| read).max(running)
    }

    /// Returns the service's most important error, if that error is significant (`Weight::Firm`) and was still being
    /// logged when the log was last read.
    pub fn recurring_error(&self, service: &ServiceId) -> Option<&LoggedError> {
        self.running_log(service)?.ongoing()
    }

    /// Returns an error that a service keeps logging. Unlike `recurring_error`, this includes minor errors, such as
    /// those of a service whose requests succeed.
    pub(crate) fn ongoing_error(&self, service: &ServiceId) -> Option<&LoggedError> {
        self.running_log(service)?.errors.first().filter(|error| error.goes_on() && error.weight != Weight::Warning)
    }

    /// Lists the services that keep logging a significant error (`Weight::Firm`), sorted by name.
    pub(crate) fn services_logging_errors(&self) -> Vec<&Service> {
        let marked = self.running_logs.by_service.iter().filter(|(_, log)| log.ongoing().is_some());
        let mut all: Vec<&Service> = marked.filter_map(|(id, _)| self.services.get(id)).collect();
        all.sort_by_key(|service| &service.name);
        all
    }

    /// True if a service keeps logging an error that began with its current revision, or with an earlier revision that
    /// the current revision did not fix.
    pub(crate) fn logs_errors_since_deploy(&self, service: &ServiceId) -> bool {
        let Some(log) = self.running_log(service) else { return false };
        match log.ongoing().map(ErrorOnset::of) {
            Some(ErrorOnset::WithDeploy) => true,
            Some(ErrorOnset::Older) => !log.earlier_runs().is_empty(),
            _ => false,
        }
    }

    /// Lists one task of each earlier revision that kept logging errors, newest first, back to the last revision that
    /// worked.
    pub(crate) fn earlier_tasks_with_errors(&self, service: &ServiceId) -> Vec<&Task> {
        let runs = self.running_log(service).map_or(&[][..], RunningLog::earlier_runs);
        let ids =
            runs.iter().filter_map(|run| if let EarlierRun::Erred { task, .. } = run { Some(task) } else { None });
        ids.filter_map(|id| self.tasks(service).iter().find(|task| task.id == *id)).collect()
    }

    /// Returns a significant error (`Weight::Firm`) that the service stopped logging in the last few minutes. `None` if
    /// there was no such error, or if a significant error is ongoing.
    pub(crate) fn stopped_error(&self, service: &Service) -> Option<StoppedError<'_>> {
        let log = self.running_log(&service.id).filter(|log| log.ongoing().is_none() && log.unread.is_none())?;
        let has_stopped = |error: &&LoggedError| error.recurs() && !error.goes_on() && error.weight == Weight::Firm;
        let error = log.earlier.as_deref().or_else(|| log.errors.iter().find(has_stopped))?;

        let latest = log.errors.iter().filter(|own| own.is_like(error)).map(|own| own.last).max();
        if log.read.since(latest.unwrap_or_default().max(error.last)) >= RECENT {
            return None;
        }
        let tasks = self.running_tasks(&service.id).filter(|task| log.tasks.contains_key(&task.id));
        let started = tasks.filter_map(|task| task.since).min();
        let any_error = log.errors.iter().filter(|own| own.weight != Weight::Warning).map(|own| own.last).max();
        let unread = self.end_of_unread_tasks(service, &log.tasks, log.read);
        let since = started.max(any_error).unwrap_or_default().max(error.last).max(unread);
        Some(StoppedError { error, quiet: log.read.since(since) })
    }
}
