//! Defines [`Look`], a view of one watched service at one moment, with the checks that all parts of the watch share.

use super::ServiceWatch;
use super::scope::{TouchedService, WatchedChange};
use crate::change::{Harm, NewError, Repair, RepairEnd, ServiceEffect};
use crate::diagnosis::Attribution;
use crate::diagnosis::calls::callees;
use crate::diagnosis::calls::has_proxy_image;
use crate::diagnosis::cause::{crash_error, is_passed_on};
use crate::diagnosis::log_facts::{describe_stopped, describe_unread, stopped_work};
use crate::swarm::Service;
use crate::swarm::postmortem::LastWords;
use crate::text::clean;
use crate::text::name_list::counted;
use crate::time::{Time, known_span, span};
use crate::timeline::activity::{Activity, LoggedError, Period, StoppedWork, Weight};
use crate::timeline::limits::{ERROR_PATIENCE, LONGEST_CONFIRMATION, LONGEST_WATCH, SETTLED, USUAL_START};
use crate::world::{RunningLog, UnknownHost, World};

pub(super) const WAITS_FOR_END: &str = "waiting to see whether the errors have stopped";

pub(super) enum WatchVerdict {
    /// There is no verdict on the service yet. The text says what pinnace is waiting for, such as whether the errors
    /// have stopped.
    Wait(String),
    Done(Box<ServiceEffect>),
}

impl WatchVerdict {
    pub fn wait(text: &str) -> Self {
        Self::Wait(text.to_owned())
    }
}

impl From<ServiceEffect> for WatchVerdict {
    fn from(effect: ServiceEffect) -> Self {
        Self::Done(Box::new(effect))
    }
}

#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct Look<'a> {
    pub world: &'a World,
    pub change: &'a WatchedChange,
    pub service: &'a Service,
    /// What the change did to this service. `None` if the change has no step for the service.
    pub touched: Option<&'a TouchedService>,
    pub has_new_tasks: bool,
    /// The indexes of the plan's steps that changed a service that this service uses.
    pub uses: Vec<usize>,
    /// The error that the service was logging when the change began.
    pub former: Option<LoggedError>,
    pub watch_began: Time,
    pub now: Time,
    pub may_wait: bool,
    /// True if the change is a repair or rollback that was meant to fix this service's failures.
    pub prompted_change: bool,
    /// True if the change may have ended this service's errors, whether or not it was meant to. The watch then waits to
    /// find out.
    pub may_be_repaired: bool,
}

impl<'a> Look<'a> {
    /// Collects what is needed to judge the change's effect on one service. Returns `None` if that service no longer
    /// exists.
    pub fn new(
        world: &'a World,
        change: &'a WatchedChange,
        watch: &ServiceWatch,
        watch_began: Time,
        now: Time,
    ) -> Option<Self> {
        let service = world.services.get(&watch.id)?;
        Some(Self {
            world,
            change,
            service,
            touched: change.touched.get(&service.name),
            has_new_tasks: watch.has_new_tasks,
            uses: watch.uses.clone(),
            former: watch.former.clone(),
            watch_began,
            now,
            may_wait: false,
            prompted_change: false,
            may_be_repaired: false,
        })
    }

    pub fn log(&self) -> Option<&'a RunningLog> {
        self.world.running_log(&self.service.id)
    }

    pub(super) fn all_up(&self) -> Time {
        self.change.all_up.unwrap_or(self.watch_began)
    }

    /// Returns the time by which a server that the change restarted should be ready. Until then, failures of its
    /// clients are tolerated.
    pub(super) fn end_of_grace(&self) -> Time {
        self.all_up().after(self.change.grace)
    }

    /// Returns the time by which a change that is meant as a fix must have helped the services that it did not restart.
    pub(super) fn end_of_repair(&self) -> Time {
        self.all_up().after(self.change.grace.min(USUAL_START))
    }

    pub(super) fn wait_for_recovery(&self, until: Time) -> WatchVerdict {
        WatchVerdict::Wait(format!("waiting up to {} for a recovery", span(until.since(self.all_up()).max(SETTLED))))
    }

    /// True if it is too early to judge this service: the change has only just stopped another service that this one
    /// may call, so a failure may still follow.
    pub(super) fn may_yet_miss_server(&self) -> bool {
        let may_be_client = !self.uses.is_empty() || has_proxy_image(self.service);
        self.may_wait
            && may_be_client
            && self.world.is_serving(&self.service.id)
            && Some(self.now) < self.change.clients_settle_at
    }

    pub fn was_failing(&self) -> bool {
        self.former.is_some() || self.change.failing.contains(&self.service.name)
    }

    /// True if the change concerns this service. The change either updated the service itself, or another service that
    /// is named in this service's spec or in the error that it logged before the change.
    pub fn is_close(&self) -> bool {
        let is_named = self.former.as_ref().is_some_and(|error| !self.named_steps(&error.words).is_empty());
        self.touched.is_some() || !self.uses.is_empty() || is_named
    }

    /// True if the change has replaced tasks that failed most of their requests.
    pub(super) fn failed_most_requests(&self) -> bool {
        let baseline = self.log().and_then(|log| log.baseline.as_deref()).filter(|_| self.has_new_tasks);
        let requests = baseline.zip(self.former.as_ref()).and_then(|(baseline, former)| {
            Some(baseline.read()?.visits(Period { from: former.first, to: baseline.first_write }))
        });
        requests.is_some_and(|requests| 2 * requests.failed > requests.all)
    }

    /// True if the tasks that the change replaced were refusing every request.
    pub(super) fn refused_all_requests(&self) -> bool {
        let baseline = self.log().and_then(|log| log.baseline.as_deref()).filter(|_| self.has_new_tasks);
        baseline.and_then(|baseline| baseline.read()).is_some_and(Activity::refuses_all)
    }

    /// True if the service only passed on failed requests from another service before the change.
    pub(super) fn passed_errors_on(&self) -> bool {
        self.former.as_ref().is_some_and(|error| is_passed_on(self.world, self.service, error))
    }

    /// True if it is worth waiting longer for proof that `former` has stopped. The wait counts from `quiet_since`, and
    /// is longer for a rare error, unless even the longest watch would prove nothing.
    pub(super) fn may_await_end(&self, former: &LoggedError, quiet_since: Option<Time>) -> bool {
        let needed = Some(former.time_to_prove_end()).filter(|needed| *needed < LONGEST_WATCH).unwrap_or_default();
        self.now.since(quiet_since.unwrap_or_default().max(self.watch_began)) < needed.max(ERROR_PATIENCE)
    }

    pub(super) fn find_former_error(&self) -> Option<LoggedError> {
        let log = self.log()?;
        let errors = if self.has_new_tasks {
            let baseline = log.baseline.as_deref()?;
            baseline.read()?.lasting_errors(baseline.first_write)
        } else {
            let began = self.change.began?;
            let before = log.sum().part(Period::before(began));
            let mut errors = before.lasting_errors(began);
            // The same test decides whether a repair has helped, so the next change does not find an already fixed
            // error again.
            errors.retain(|error| error.weight == Weight::Firm && !error.would_show(before.stretch_after(error)));
            errors
        };
        errors.into_iter().min_by_key(|error| (error.weight, std::cmp::Reverse(error.count)))
    }

    pub(super) fn named_steps(&self, words: &LastWords) -> Vec<usize> {
        let named = callees(self.world, self.service, words).into_iter();
        named
            .filter_map(|server| self.change.touched.get(&server.name).filter(|touched| touched.disturbs)?.step)
            .collect()
    }

    /// Returns the indexes of the steps that may have caused a new failure of this service. If the error names a host,
    /// these are the steps that changed the named services. Otherwise, they are the steps that changed the services
    /// named in this service's spec. Timing alone never makes a step a suspect.
    fn linked_steps(&self, words: Option<&LastWords>) -> Vec<usize> {
        let Some(words) = words else { return self.uses.clone() };
        let named = callees(self.world, self.service, words);
        let is_outside = matches!(self.world.unknown_hosts(self.service, words)[..], [UnknownHost::Outside(_), ..]);
        if named.is_empty() && !is_outside { self.uses.clone() } else { self.named_steps(words) }
    }

    /// Lists the steps that are blamed if the service keeps crashing.
    pub(super) fn culprits_of_crash(&self) -> Vec<usize> {
        match self.touched.filter(|touched| touched.disturbs) {
            Some(touched) => Vec::from_iter(touched.step),
            None => self.linked_steps(crash_error(self.world, self.service)),
        }
    }

    /// Lists the steps that are blamed if the service keeps logging a new error.
    pub(super) fn culprits_of_error(&self, error: &LoggedError, attribution: &Attribution<'_>) -> Vec<usize> {
        // If the backend logs errors itself, the backend's own watch decides which step is to blame.
        if attribution.root().is_some_and(|(root, _)| self.world.recurring_error(&root.id).is_some()) {
            return Vec::new();
        }
        if let Some(server) = attribution.blamed_server() {
            return Vec::from_iter(self.change.touched.get(server).and_then(|touched| touched.step));
        }
        let steps = self.linked_steps(Some(&error.words));
        let names_nobody = callees(self.world, self.service, &error.words).is_empty();
        if steps.is_empty() && names_nobody && is_passed_on(self.world, self.service, error) {
            return self.change.disturbing_steps().collect();
        }
        steps
    }

    /// True if an error occurred so recently that it may still be ongoing.
    pub fn is_current(&self, error: &LoggedError) -> bool {
        self.now.since(error.last) <= error.pause_until_stopped()
    }

    /// True if the service's recurring error has occurred again since the watch first saw it. `sighted` stores the
    /// first sighting between calls. One sighting is not enough, because a program may log errors while it warms up.
    pub(super) fn is_confirmed(&self, sighted: &mut Option<LoggedError>) -> bool {
        let Some(error) = self.world.recurring_error(&self.service.id) else { return false };
        sighted.take_if(|sighted| !sighted.is_like(error));
        let sighted = sighted.get_or_insert_with(|| error.clone());
        error.last.since(sighted.last) >= sighted.pause_until_stopped().min(LONGEST_CONFIRMATION) / 2
    }

    pub fn new_error(&self, error: &LoggedError, attribution: &Attribution<'_>) -> NewError {
        let before = error.past.and_then(|past| past.before.read());
        NewError {
            text: error.words.message.clone(),
            count: error.count,
            is_compared: error.would_show_before() && before.is_some_and(|log| log.errors == 0),
            is_of_new_tasks: self.has_new_tasks,
            requests: error.requests.map(|requests| requests.all),
            fails_most_requests: self.log().is_some_and(|log| log.outage.fails_most),
            job: attribution.blamed_job().map(|job| job.name.clone()),
        }
    }

    /// Detects that the service has refused requests ever since the change, although it served such requests before.
    pub fn refusals(&self) -> Option<Harm> {
        let stopped = stopped_work(self.world, self.service)?;
        let StoppedWork::Refused { since, is_since_deploy, .. } = *stopped else { return None };
        let is_new = if self.has_new_tasks { is_since_deploy } else { Some(since) >= self.change.began };
        let serves_others = !self.log()?.outage.refuses_all;
        is_new.then(|| Harm::Refusals { text: format!("the service {}", describe_stopped(stopped)), serves_others })
    }

    /// Judges whether `former`, the error that the service logged before the change, has really stopped. Call this only
    /// if the error has not occurred recently. The result is unknown until there has been enough time or traffic for
    /// the error to recur.
    pub(super) fn end_of_error(&self, former: &LoggedError, sum: &Activity) -> Repair {
        let after = sum.stretch_after(former);
        let (end, text) = if let Some(why) = describe_unread(self.world, self.service).filter(|_| !sum.is_empty()) {
            (RepairEnd::Unknown, format!("cannot tell whether the errors have stopped; the log was {why}"))
        } else if former.would_show(after) {
            let figures = match former.requests.zip(after.requests) {
                Some((then, now)) => {
                    format!("0 of {} requests fail now; {} of {} failed before", now.all, then.failed, then.all)
                }
                None => format!("none in {}; previously {}", known_span(after.duration), former.describe_rate()),
            };
            (RepairEnd::Helped, format!("the errors have stopped: {figures}"))
        } else {
            let figures = match after.requests {
                Some(now) if now.all == 0 => "no requests yet to the paths that failed".to_owned(),
                Some(now) => format!("only {} so far to the paths that failed", counted(now.all, "request")),
                None => format!(
                    "none in {}, but they previously occurred only {}",
                    known_span(after.duration),
                    former.describe_rate()
                ),
            };
            (RepairEnd::Unknown, format!("too early to tell whether the errors have stopped: {figures}"))
        };
        Repair { end, text: clean(&text) }
    }
}

/// Reports that a service still logs errors after a change that was meant to fix them. `is_certain` is false if there
/// was no time to confirm the error, and the outcome is then unknown instead of failed.
pub(super) fn unrepaired(former: &LoggedError, error: &LoggedError, is_certain: bool) -> Repair {
    let what = if error.is_like(former) {
        "the errors continue, so this change did not fix them"
    } else {
        "now logs a different error"
    };
    Repair {
        end: if is_certain { RepairEnd::Failed } else { RepairEnd::Unknown },
        text: clean(&format!("{what}: {}", error.words.message)),
    }
}

/// Returns the warning for a service that was already failing before the change, if the change was not meant to fix
/// that failure.
pub(super) fn still_failing(how: &str) -> String {
    clean(&format!("still failing, as before this change: {how}"))
}
