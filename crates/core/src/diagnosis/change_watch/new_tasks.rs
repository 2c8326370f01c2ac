//! Judges the log of a service whose tasks the change replaced. A comparison with the log of the old tasks shows which
//! errors are new.
//!
//! A log that cannot be read, or is too short to show the error, is no good news. A failed read is repeated, and an
//! error that still cannot be compared counts as new.

use super::look::{Look, WAITS_FOR_END, WatchVerdict, still_failing, unrepaired};
use super::scope::Patience;
use crate::change::{Harm, Repair, RepairEnd, ServiceEffect};
use crate::diagnosis::Attribution;
use crate::diagnosis::cause::needs;
use crate::diagnosis::cause::points_to_deploy;
use crate::diagnosis::log_facts::{
    describe_lesser, describe_stopped, describe_unread, failed, stopped_work, why_failures_are_ignored,
};
use crate::text::name_list::counted;
use crate::time::Time;
use crate::timeline::activity::{Activity, EarlierRun, ErrorOnset, LoggedError, Period, SPAN, Tally, Unread, Weight};
use crate::timeline::limits::{ERROR_PATIENCE, FIRST_REQUESTS, JUST_NOW, REGULAR_REQUESTS, SETTLED};
use crate::world::RunningLog;

pub(super) fn judge(look: &Look<'_>, sighted: &mut Option<LoggedError>) -> WatchVerdict {
    let may_wait = look.may_wait && look.change.patience >= Patience::ForTrouble;
    if may_wait && awaits_log(look) {
        return WatchVerdict::wait("waiting for a log that could not be read");
    }
    let Some(log) = look.log() else {
        return ServiceEffect { warnings: Vec::from_iter(unread(look)), ..ServiceEffect::default() }.into();
    };
    let attribution = Attribution::of_errors(look.world, look.service).unwrap_or_default();
    let logs = NewTasks { look, log, attribution, sum: log.sum(), is_confirmed: look.is_confirmed(sighted) };
    let is_decided = logs.is_confirmed && logs.is_recurring_error_decisive();
    logs.wait().filter(|_| may_wait && !is_decided).unwrap_or_else(|| logs.effect().into())
}

/// True if the new tasks log an error, and the request for the log of the old tasks has failed.
pub(super) fn needs_old_log(log: &RunningLog) -> bool {
    let has_failed = log.baseline.as_ref().is_some_and(|baseline| matches!(baseline.log, Some(Err(Unread::Fault(_)))));
    has_failed && log.errors.iter().any(|error| error.weight <= Weight::Seldom)
}

/// True if a log that the verdict depends on has not arrived, and another request may still succeed.
fn awaits_log(look: &Look<'_>) -> bool {
    let lacks_own = look.world.running_tasks(&look.service.id).next().is_some()
        && matches!(look.world.why_unread(look.service), Some(Unread::NotYet | Unread::Fault(_)));
    (lacks_own || look.log().is_some_and(needs_old_log)) && look.now.since(look.watch_began) < ERROR_PATIENCE
}

/// Returns a warning if the service's log could not be checked. An empty log gets no warning, because many programs log
/// nothing, and pinnace never reports an empty log as checked.
fn unread(look: &Look<'_>) -> Option<String> {
    let is_told =
        look.change.patience == Patience::ForRequests && look.world.why_unread(look.service) != Some(Unread::Empty);
    describe_unread(look.world, look.service).filter(|_| is_told).map(|why| format!("the log was {why}"))
}

struct NewTasks<'a> {
    look: &'a Look<'a>,
    log: &'a RunningLog,
    /// What is blamed for the service's recurring error.
    attribution: Attribution<'a>,
    sum: Activity,
    /// True if the service's recurring error has occurred again since pinnace began to watch the change's effects.
    is_confirmed: bool,
}

impl NewTasks<'_> {
    /// Returns the error that the change was meant to fix, if any.
    fn error_to_end(&self) -> Option<&LoggedError> {
        self.look.former.as_ref().filter(|_| self.look.prompted_change)
    }

    /// True if the new revision, or a job, is blamed for the service's recurring error.
    fn is_revision_blamed(&self) -> bool {
        self.attribution.blamed_job().is_some()
            || (self.attribution.came_with_deploy() && !self.look.change.is_restart)
            || self.is_blamed_in_doubt()
    }

    /// True if the recurring error could not be compared with the old tasks, and nothing else speaks for the new
    /// revision.
    fn is_blamed_in_doubt(&self) -> bool {
        let Look { world, service, .. } = *self.look;
        let error = self.attribution.error.filter(|error| self.may_be_new(error));
        !self.attribution.is_elsewhere() && error.is_some_and(|error| points_to_deploy(world, service, error))
    }

    /// True if only a missing or longer log could show that `error` is older than the change.
    fn may_be_new(&self, error: &LoggedError) -> bool {
        error.is_uncompared() && !self.look.change.is_restart && !self.look.was_failing()
    }

    fn began_with_tasks(&self, error: &LoggedError) -> bool {
        ErrorOnset::of(error) == ErrorOnset::WithDeploy || self.may_be_new(error)
    }

    /// True if one more occurrence of the recurring error is enough to judge the change. That is the case if the change
    /// was meant to fix an error, or if the new revision or a job is blamed for the error.
    fn is_recurring_error_decisive(&self) -> bool {
        self.error_to_end().is_some() || self.is_revision_blamed()
    }

    /// Returns the indexes of the steps to blame if an error outlasts the grace period. This applies to an error that
    /// began with the new tasks, but is about another service or may stop by itself.
    fn late_culprits(&self) -> Vec<usize> {
        let is_new = |error: &&LoggedError| self.began_with_tasks(error) && self.look.is_current(error);
        let Some(error) = self.attribution.error.filter(is_new) else { return Vec::new() };
        let mut culprits = self.look.culprits_of_error(error, &self.attribution);
        if self.look.change.is_restart && !self.attribution.is_elsewhere() && !error.words.topic.is_about_peer() {
            culprits.extend(self.own_step());
        }
        culprits
    }

    fn own_step(&self) -> Option<usize> {
        self.look.touched?.step
    }

    fn wait(&self) -> Option<WatchVerdict> {
        let look = self.look;
        let waited = look.now.since(look.watch_began);
        if self.log.errors.iter().any(|error| self.is_open(error)) {
            return Some(WatchVerdict::wait("waiting to see whether a logged error repeats"));
        }
        let is_in_grace = self.attribution.error.is_some_and(|error| error.last < look.end_of_grace());
        if is_in_grace && !self.late_culprits().is_empty() {
            return Some(look.wait_for_recovery(look.end_of_grace()));
        }
        if self.awaits_end_of_refusals() {
            return Some(look.wait_for_recovery(look.end_of_repair()));
        }
        if self.awaits_end_of_error() {
            return Some(WatchVerdict::wait(WAITS_FOR_END));
        }
        if self.error_to_end().is_some() {
            return None;
        }
        let awaits_requests = look.change.patience == Patience::ForRequests && waited < FIRST_REQUESTS;
        (awaits_requests && self.lacks_requests()).then(|| WatchVerdict::wait("waiting for requests to the new tasks"))
    }

    /// True if the old tasks logged an error that the change may have ended, and the new logs do not show yet whether it
    /// has.
    fn awaits_end_of_error(&self) -> bool {
        let look = self.look;
        let may_have_ended = |former: &&LoggedError| former.weight == Weight::Firm && self.attribution.error.is_none();
        let Some(former) = self.error_to_end().or(look.former.as_ref().filter(may_have_ended)) else { return false };
        let last = self.log.errors.iter().filter(|error| error.is_like(former)).map(|error| error.last).max();
        let quiet_since = last.filter(|last| *last < look.end_of_repair()).max(self.sum.first_visit());
        !former.would_show(self.sum.stretch_after(former)) && look.may_await_end(former, quiet_since)
    }

    /// True if an error may still decide the verdict, so that the watch should wait to see whether it repeats.
    fn is_open(&self, error: &LoggedError) -> bool {
        let look = self.look;
        let is_recent = look.now.since(error.last) < ERROR_PATIENCE;
        // A failed request from a visitor is never just startup noise.
        let is_after_start = error.is_of_visits() || error.last >= look.watch_began.before(JUST_NOW);
        let has_stopped = error.recurs() && error.would_show(self.sum.stretch_after(error));
        if !matches!(error.weight, Weight::Firm | Weight::Seldom) || !is_recent || !is_after_start || has_stopped {
            return false;
        }

        if self.attribution.error.is_some_and(|marking| marking.is_like(error)) {
            return self.is_recurring_error_decisive();
        }
        // An error that does not count yet, because it was too rare or has paused, may still be worth waiting for.
        if error.weight == Weight::Firm && error.goes_on() {
            false
        } else if self.error_to_end().is_some_and(|former| former.is_like(error)) {
            true
        } else if error.recurs() {
            self.began_with_tasks(error)
        } else {
            let is_worth_waiting = look.change.patience == Patience::ForRequests || error.is_of_visits();
            is_worth_waiting && error.past.is_some() && ErrorOnset::of(error) != ErrorOnset::Older
        }
    }

    /// Returns the log of the old tasks, and the time at which the change began to replace them.
    fn old_log(&self) -> Option<(&Activity, Time)> {
        self.log.baseline.as_ref().and_then(|baseline| Some((baseline.read()?, baseline.first_write)))
    }

    /// True if the new tasks have so far refused a path that the old tasks served, and it is too early to tell whether
    /// the refusals will last. A proxy refuses requests until it has found its backends.
    fn awaits_end_of_refusals(&self) -> bool {
        let working = self.log.baseline.as_ref().and_then(|baseline| baseline.of_normal_work());
        self.look.now < self.look.end_of_repair()
            && working.is_some_and(|(old, end)| self.sum.refuses_former_route(old, end))
    }

    /// True if the new tasks have not yet received the requests that the old tasks received regularly.
    fn lacks_requests(&self) -> bool {
        let Some((old, end)) = self.old_log() else { return false };
        let before = Period::ending(end, SPAN);
        let often =
            usize::try_from(old.covered(before).as_secs() / REGULAR_REQUESTS.as_secs()).unwrap_or(usize::MAX).max(3);
        if old.visits(before).all < often {
            return false;
        }
        let has_served = self.sum.first_visit().is_some_and(|first| self.look.now.since(first) >= SETTLED);
        !has_served || !old.routes(before, often).is_subset(&self.sum.routes(Period::since(end), 1))
    }

    fn effect(&self) -> ServiceEffect {
        let Self { look, log, .. } = *self;
        let repair = self.error_to_end().map(|former| self.repair(former)).or_else(|| self.lasting_refusals());
        let mut effect = ServiceEffect { repair, ..ServiceEffect::default() };
        if effect.repair.as_ref().is_some_and(|repair| repair.end != RepairEnd::Helped) {
            return effect;
        }

        self.add_harm(&mut effect);
        let previous = log.baseline.as_ref().and_then(|baseline| baseline.earlier_runs.first());
        let has_failed =
            |former: &&LoggedError| former.weight == Weight::Firm || matches!(previous, Some(EarlierRun::Erred { .. }));
        let former = look.former.as_ref().filter(has_failed);
        effect.follows_errors = former.is_some();
        if effect.new_error.is_none() {
            let repair = former.map(|former| self.repair(former));
            let repair = repair.filter(|repair| repair.end == RepairEnd::Helped).or_else(|| self.end_of_refusals());
            effect.repair = effect.repair.take().or(repair);
            self.add_requests(&mut effect);
        }

        let lesser = log.errors.first().filter(|error| error.goes_on() && self.is_new(error)).and_then(describe_lesser);
        effect
            .warnings
            .extend(lesser.map(|lesser| format!("the new tasks log {lesser}; that does not count as a failure")));
        let stopped =
            stopped_work(look.world, look.service).filter(|_| !matches!(effect.harm, Some(Harm::Refusals { .. })));
        effect.warnings.extend(stopped.map(|stopped| format!("the service {}", describe_stopped(stopped))));
        effect.warnings.extend(unread(look));
        effect
    }

    /// True if an error is not older than the deploy, and has occurred since all new tasks came up. An error that
    /// stopped earlier is attributed to a service that was still starting.
    fn is_new(&self, error: &LoggedError) -> bool {
        ErrorOnset::of(error) != ErrorOnset::Older && Some(error.last) >= self.look.change.all_up
    }

    fn add_harm(&self, effect: &mut ServiceEffect) {
        let look = self.look;
        let Some(error) = self.attribution.error.filter(|error| self.is_new(error)) else {
            effect.harm = look.refusals().filter(|_| look.now >= look.end_of_repair());
            effect.culprits.extend(self.own_step());
            return;
        };
        effect.new_error = Some(look.new_error(error, &self.attribution));
        let is_blamed = if self.is_revision_blamed() {
            effect.culprits.extend(self.own_step());
            self.is_confirmed
        } else {
            effect.culprits = self.late_culprits();
            !effect.culprits.is_empty() && error.last >= look.end_of_grace()
        };
        effect.harm = is_blamed.then_some(Harm::Errors);
        if is_blamed && self.may_be_new(error) && !error.would_show_before() {
            effect.warnings.push("the error counts as new, because the old log is missing or too short".to_owned());
        }
    }

    /// Adds to `effect` how the new tasks have answered requests, or a warning that they log the same error as the old
    /// tasks.
    fn add_requests(&self, effect: &mut ServiceEffect) {
        let Self { look, log, .. } = *self;
        let requests = self.sum.tally(Period::since(look.now.before(SPAN)));
        // The count includes the tasks that a drain has left in place.
        let answered =
            format!("the tasks answered {}, {}", counted(requests.requests, "request"), failed(requests, log));
        if requests.failed > 0 && why_failures_are_ignored(log).is_none() {
            let is_older =
                log.errors.iter().any(|error| error.is_of_visits() && ErrorOnset::of(error) == ErrorOnset::Older);
            effect.warnings.push(if is_older { answered + "; requests to the old tasks failed too" } else { answered });
        } else if let Some(error) = self.attribution.error.filter(|error| ErrorOnset::of(error) == ErrorOnset::Older) {
            effect.warnings.push(still_failing(&error.words.message));
        } else if let Some(count) = needs::finds_no_service(look.world, look.service) {
            effect
                .warnings
                .push(format!("the proxy answered all {count} requests with 404, so it has found no service"));
        } else if requests.requests > 0 && stopped_work(look.world, look.service).is_none() {
            if requests.is_often_refused() && self.old_requests().is_some_and(|old| !old.is_often_refused()) {
                effect.warnings.push(answered + "; the old tasks refused fewer");
            } else if effect.repair.is_none() {
                effect.requests = Some(answered);
            }
        }
    }

    /// Counts the requests of the old tasks just before the change, if they had any.
    fn old_requests(&self) -> Option<Tally> {
        let (old, end) = self.old_log()?;
        Some(old.tally(Period::ending(end, SPAN))).filter(|tally| tally.requests > 0)
    }

    /// Reports that a change which was meant as a repair has left the service refusing every request.
    fn lasting_refusals(&self) -> Option<Repair> {
        let Look { world, service, prompted_change, .. } = *self.look;
        let stopped = stopped_work(world, service).filter(|_| prompted_change && self.look.refused_all_requests())?;
        let text = format!("the service still {}", describe_stopped(stopped));
        self.log.outage.refuses_all.then_some(Repair { end: RepairEnd::Failed, text })
    }

    /// Reports that the new tasks serve a path on which the old tasks refused every request.
    fn end_of_refusals(&self) -> Option<Repair> {
        let (before, (old, _)) = (self.old_requests().filter(|old| old.is_often_refused())?, self.old_log()?);
        let now = self.sum.tally(Period::since(self.look.now.before(SPAN)));
        let (Tally { refused, requests, .. }, is_served) = (now, old.refuses_former_route(&self.sum, self.look.now));
        let text = format!(
            "the refusals have stopped: {refused} of {requests} requests get a 4xx now; {} of {} did before",
            before.refused, before.requests
        );
        (is_served && !now.is_often_refused()).then_some(Repair { end: RepairEnd::Helped, text })
    }

    fn repair(&self, former: &LoggedError) -> Repair {
        let again = self.log.errors.iter().find(|error| error.is_like(former) && error.goes_on());
        match self.attribution.error.or(again) {
            Some(error) => unrepaired(former, error, self.is_confirmed),
            None => self.look.end_of_error(former, &self.sum),
        }
    }
}
