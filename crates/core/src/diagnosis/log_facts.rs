//! Describes what the log of a running service shows: requests before and after a deploy, minor errors, and work that
//! has stopped.

use std::time::Duration;

use super::calls::tasks_by_error;
use crate::history::last_deploy;
use crate::swarm::{Database, Service, Task};
use crate::text::clean;
use crate::text::name_list::counted;
use crate::time::{known_span, span};
use crate::timeline::Workload;
use crate::timeline::activity::{LoggedError, Period, PreviousLog, SPAN, StoppedWork, Stretch, Tally, Unread, Weight};
use crate::timeline::limits::{NEW_REVISION, SETTLED, SLACK};
use crate::world::{RunningLog, World};

/// Describes how many requests fail with a service's recurring error, and whether the previous revision logged that
/// error.
pub(crate) fn describe_evidence(world: &World, service: &Service) -> Option<String> {
    let error = world.recurring_error(&service.id)?;
    let example = error.explained.as_ref().map_or_default(|(_, request)| format!(" ({request})"));
    let now = error
        .requests
        .map(|now| format!("{} of {} requests to the affected paths fail{example}.", now.failed, now.all));
    // A comparison with the log from before the deploy is useful only if the deploy is recent.
    let is_news = |deployed| error.oldest.since(deployed) < NEW_REVISION && last_deploy(world, service).is_some();
    let before = error.past.filter(|past| is_news(past.deployed)).map(|past| match past.before {
        PreviousLog::Gone => "The log from before the deploy is gone.".to_owned(),
        PreviousLog::Unreadable => "The log from before the deploy could not be read.".to_owned(),
        PreviousLog::Read(Stretch { requests: Some(then), errors, .. }) if now.is_some() => {
            let how = if 2 * errors < then.failed { ", but with a different error" } else { "" };
            format!("Before the deploy, {} of {} failed{how}.", then.failed, then.all)
        }
        PreviousLog::Read(Stretch { errors: 0, duration, .. }) if duration < SETTLED => {
            "The log from before the deploy is too short to compare.".to_owned()
        }
        PreviousLog::Read(Stretch { errors: 0, duration, .. }) => {
            format!("Before the deploy, the error did not occur in {}.", known_span(duration))
        }
        PreviousLog::Read(Stretch { errors, duration, .. }) => {
            format!("Before the deploy, the error occurred {} in {}.", counted(errors, "time"), known_span(duration))
        }
    });
    [now, before].into_iter().flatten().reduce(|now, before| format!("{now} {before}"))
}

/// Lists the running tasks that are known to log the service's recurring error.
pub fn tasks_logging_error<'a>(world: &'a World, service: &Service) -> Vec<&'a Task> {
    let [with, _] = world.recurring_error(&service.id).map_or_default(|error| tasks_by_error(world, service, error));
    with
}

/// Lists what a service's log shows besides its recurring error. Each line is written to follow the label "log".
pub(crate) fn describe_log(world: &World, service: &Service) -> Vec<String> {
    let Some(log) = world.running_log(&service.id) else { return Vec::from_iter(describe_unread(world, service)) };
    let lesser = log.errors.first().filter(|error| error.goes_on()).and_then(describe_lesser);
    let stopped = stopped_work(world, service).map(|stopped| format!("the service {}", describe_stopped(stopped)));
    let facts = [stopped, describe_recovery(world, service), lesser, describe_requests(world, service)];
    facts.into_iter().chain([describe_unread(world, service)]).flatten().collect()
}

pub(super) fn describe_unread(world: &World, service: &Service) -> Option<String> {
    world.running_tasks(&service.id).next()?;
    let why = world.why_unread(service).filter(|why| *why != Unread::NotYet)?;
    Some(clean(&format!("not checked for errors: {why}")))
}

/// Describes how long a service has been free of errors since its recurring error stopped.
pub(crate) fn describe_recovery(world: &World, service: &Service) -> Option<String> {
    let stopped = world.stopped_error(service).filter(|stopped| stopped.quiet > SLACK)?;
    let lead = if stopped.quiet > stopped.error.pause_until_stopped() { "recovered: " } else { "" };
    Some(format!("{lead}no error for {}; previously {}", known_span(stopped.quiet), stopped.error.describe_rate()))
}

/// Quotes a minor error, with the reason why it does not count as a problem, such as `a rare error`. Returns `None` for
/// an error that counts, or may yet count.
pub(super) fn describe_lesser(error: &LoggedError) -> Option<String> {
    let what = match error.weight {
        Weight::Firm | Weight::Undecided => return None,
        Weight::Background => "a long-standing error at a low, steady rate",
        Weight::Seldom => "a rare error",
        Weight::AmongRequests => "an error",
        Weight::Warning => "a warning",
    };
    Some(clean(&format!("{what}: {} ({})", error.words.message, error.describe_rate())))
}

fn describe_requests(world: &World, service: &Service) -> Option<String> {
    let log = world.running_log(&service.id)?;
    // `describe_evidence` already reports the failed requests, which is more informative.
    if world.recurring_error(&service.id).is_some_and(|error| error.requests.is_some()) {
        return None;
    }
    let tally = |period: Period| log.tasks.values().map(|task| task.tally(period)).sum::<Tally>();
    let mut period = Period::ending(log.read, SPAN);
    let unread_until = world.end_of_unread_tasks(service, &log.tasks, log.read);
    // A task that has ended may have failed requests, so "none" is true only of the time since then.
    let is_of_all_tasks = unread_until <= period.from || tally(period).failed == 0;
    if is_of_all_tasks {
        period.from = period.from.max(unread_until);
    }

    let read_times: Vec<Duration> = log.tasks.values().map(|task| task.covered(period)).collect();
    let (running, tasks) =
        (world.running_tasks(&service.id).count(), read_times.iter().filter(|read| !read.is_zero()).count());
    let by = match is_of_all_tasks {
        _ if tasks < running => format!(" by {tasks} of {running} tasks"),
        true => String::new(),
        false => " by the running tasks".to_owned(),
    };
    let read = read_times.into_iter().max()?;
    let length = period.to.since(period.from);
    let time = if read + SLACK < length && log.has_gaps {
        format!("in {} of the last {}", known_span(read), span(length))
    } else {
        format!("in the last {}", known_span(read))
    };
    let requests = tally(period);
    (requests.requests > 0)
        .then(|| format!("{} answered{by} {time}, {}", counted(requests.requests, "request"), failed(requests, log)))
}

/// Describes how many of the `requests` failed, and how many were refused if that is a large share. If the failures do
/// not count as a problem, the text includes the reason.
pub(super) fn failed(requests: Tally, log: &RunningLog) -> String {
    let refused =
        if requests.is_often_refused() { format!("{} with a 4xx, ", requests.refused) } else { String::new() };
    match (requests.failed, why_failures_are_ignored(log)) {
        (0, _) => format!("{refused}none with a 5xx"),
        (failed, Some(why)) => format!("{refused}{failed} with a 5xx ({why})"),
        (failed, None) => format!("{refused}{failed} with a 5xx"),
    }
}

/// Returns the reason why the failed requests in a log do not count as a problem, or `None` if they count or may yet
/// count.
pub(super) fn why_failures_are_ignored(log: &RunningLog) -> Option<&'static str> {
    const TOO_FEW: &str = "too few to count as an error";
    let Some(error) = log.errors.iter().find(|error| error.is_of_visits()) else { return Some(TOO_FEW) };
    match error.weight {
        _ if !error.recurs() => Some(TOO_FEW),
        _ if !error.goes_on() => Some("these failures have stopped"),
        Weight::Firm | Weight::Undecided => None,
        Weight::Background => Some("a long-standing, low and steady rate"),
        Weight::Seldom | Weight::AmongRequests | Weight::Warning => Some(TOO_FEW),
    }
}

/// Returns the evidence from the log, if any, that a long-running service has gone silent or begun to refuse requests.
/// Jobs are excluded because they have pauses, and databases because they log only unusual events.
pub(crate) fn stopped_work<'a>(world: &'a World, service: &Service) -> Option<&'a StoppedWork> {
    let stopped = world.running_log(&service.id)?.stopped_work.as_ref()?;
    let is_server = world.health(&service.id)?.workload == Workload::Server;
    (is_server && Database::server(service).is_none()).then_some(stopped)
}

/// Describes stopped work in a phrase that follows the service's name, such as `has logged nothing for 5m`.
pub(crate) fn describe_stopped(stopped: &StoppedWork) -> String {
    clean(&match stopped {
        StoppedWork::Refused { request, count, served, is_since_deploy, .. } => {
            let before = if *is_since_deploy { "before the deploy" } else { "before" };
            format!(
                "refuses requests that it used to serve: {request}, {count} times in a row ({served} were \
                     served {before})"
            )
        }
        StoppedWork::Silent { silence, interval, is_since_deploy, has_probes } => {
            let nothing = if *has_probes { "nothing but health checks" } else { "nothing" };
            let rate = if interval.as_millis() < 500 {
                "several lines a second".to_owned()
            } else {
                format!("a line about every {}", span((*interval).max(Duration::from_secs(1))))
            };
            if *is_since_deploy {
                format!("has logged {nothing} since it started; before the deploy, {rate}")
            } else {
                format!("has logged {nothing} for {}; previously {rate}", known_span(*silence))
            }
        }
    })
}
