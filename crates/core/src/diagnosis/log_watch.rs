//! Watches the log of a service at the end of a change, until it shows whether the change has brought an error, or ended one.

use super::Attribution;
use super::log_facts::{describe_lesser, describe_stopped, describe_unread, failed, stopped_work, why_failures_pass};
use crate::diagnosis::running_logs::{first_write, log_query};
use crate::swarm::{Service, ServiceId};
use crate::text::clean;
use crate::text::name_list::counted;
use crate::time::{Time, span};
use crate::timeline::activity::{
    Activity, BaselineQuery, EarlierRun, ErrorOnset, LogCheck, LogQuery, LoggedError, NewError, Period, Repair,
    RepairEnd, SPAN, Unread, Weight,
};
use crate::timeline::limits::{
    ERROR_PATIENCE, FIRST_REQUESTS, JUST_NOW, LONGEST_CONFIRMATION, REGULAR_REQUESTS, SETTLED,
};
use crate::world::{RunningLog, World};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// The change may have brought an error.
    Deploy,
    /// A rollback or a hotfix, which may be meant to end one.
    Repair,
    Restart,
    /// The change has not touched the service, but has run a job.
    Bystander,
}

pub enum LogStanding {
    /// With what it waits for.
    Waits(&'static str),
    Checked(LogCheck),
}

pub struct LogWatch {
    pub service: ServiceId,
    purpose: Purpose,
    /// `None` for the change of another tool.
    change_began: Option<Time>,
    began: Time,
    /// An error that has not come since then was for want of a part that was still starting.
    all_up: Option<Time>,
    /// The error that marks the service, as it was first seen.
    sighted: Option<LoggedError>,
}

impl LogWatch {
    pub fn new(
        service: ServiceId,
        purpose: Purpose,
        change_began: Option<Time>,
        all_up: Option<Time>,
        now: Time,
    ) -> Self {
        Self { service, purpose, change_began, began: now, all_up, sighted: None }
    }

    /// Asks for what is new in the logs, and once for those of the replaced tasks.
    pub fn query(&self, world: &World) -> Option<LogQuery> {
        let service = world.services.get(&self.service)?;
        let mut query = log_query(world, service)?;
        let has_baseline = world.running_log(&service.id).is_some_and(|log| log.baseline.is_some());
        if self.purpose != Purpose::Bystander && !has_baseline {
            let written = self.change_began.map(|began| service.last_update().map_or(began, |own| own.min(began)));
            let first_write = written.unwrap_or_else(|| first_write(world, service));
            query.baseline = Some(BaselineQuery { first_write, is_restart: self.purpose == Purpose::Restart });
        }
        Some(query)
    }

    /// Judges what was read. Once it may not wait any more, it says what it has.
    pub fn look(&mut self, world: &World, now: Time, may_wait: bool) -> LogStanding {
        let Some(service) = world.services.get(&self.service) else { return LogStanding::Checked(LogCheck::default()) };
        let Some(log) = world.running_log(&service.id) else {
            return LogStanding::Checked(LogCheck { warnings: self.unread(world, service), ..LogCheck::default() });
        };
        let attribution = Attribution::of_errors(world, service).unwrap_or_default();
        let look = Look { world, service, log, attribution, sum: log.sum(), former: self.former_error(log), now };
        if self.is_repair() && look.former.is_none() {
            return LogStanding::Checked(LogCheck::default());
        }

        let is_confirmed = world.recurring_error(&service.id).is_some_and(|error| self.has_come_again(error));
        let decides = self.is_repair() || self.blames(&look);
        match self.wait(&look).filter(|_| may_wait && !(is_confirmed && decides)) {
            Some(wait) => LogStanding::Waits(wait),
            None => LogStanding::Checked(self.check(&look, is_confirmed)),
        }
    }

    fn is_repair(&self) -> bool {
        matches!(self.purpose, Purpose::Repair | Purpose::Restart)
    }

    /// A program may log errors while it warms up.
    fn has_come_again(&mut self, error: &LoggedError) -> bool {
        self.sighted.take_if(|sighted| !sighted.is_like(error));
        let sighted = self.sighted.get_or_insert_with(|| error.clone());
        error.last.since(sighted.last) >= sighted.telling_pause().min(LONGEST_CONFIRMATION) / 2
    }

    /// Returns the error that the replaced tasks were logging when the change began.
    fn former_error(&self, log: &RunningLog) -> Option<LoggedError> {
        let baseline = log.baseline.as_deref().filter(|_| self.purpose != Purpose::Bystander)?;
        let errors = baseline.read()?.lasting_errors(baseline.first_write);
        errors.into_iter().min_by_key(|error| (error.weight, std::cmp::Reverse(error.count)))
    }

    fn wait(&self, look: &Look<'_>) -> Option<&'static str> {
        let waited = look.now.since(self.began);
        if look.log.errors.iter().any(|error| self.is_open(error, look)) {
            return Some("waiting to see whether an error in its log comes again");
        }
        match (self.purpose, &look.former) {
            (Purpose::Deploy, _) => {
                (waited < FIRST_REQUESTS && look.lacks_requests()).then_some("waiting for requests to its new tasks")
            }
            (Purpose::Repair | Purpose::Restart, Some(former)) => {
                let is_proven = former.would_show(look.sum.stretch_after(former));
                (waited < ERROR_PATIENCE && !is_proven).then_some("waiting to see whether its errors have stopped")
            }
            _ => None,
        }
    }

    /// Returns whether an error may yet decide the outcome.
    fn is_open(&self, error: &LoggedError, look: &Look<'_>) -> bool {
        let is_recent = look.now.since(error.last) < ERROR_PATIENCE;
        // A visitor's request is no part of a start.
        let is_after_start = error.is_of_visits() || error.last >= self.began.before(JUST_NOW);
        let has_stopped = error.recurs() && error.would_show(look.sum.stretch_after(error));
        if !matches!(error.weight, Weight::Firm | Weight::Seldom) || !is_recent || !is_after_start || has_stopped {
            return false;
        }

        if look.attribution.error.is_some_and(|marking| marking.is_like(error)) {
            return self.is_repair() || self.blames(look);
        }
        // It has come too seldom so far, or has paused.
        match self.purpose {
            _ if error.weight == Weight::Firm && error.goes_on() => false,
            Purpose::Repair | Purpose::Restart => look.former.as_ref().is_some_and(|former| former.is_like(error)),
            Purpose::Deploy if error.recurs() => ErrorOnset::of(error) == ErrorOnset::WithDeploy,
            Purpose::Deploy => error.past.is_some() && ErrorOnset::of(error) != ErrorOnset::Older,
            Purpose::Bystander => Some(error.oldest) >= self.change_began,
        }
    }

    /// Returns whether the change is blamed for the error that marks the service.
    fn blames(&self, look: &Look<'_>) -> bool {
        let attribution = &look.attribution;
        let is_by_job = attribution.blamed_job().is_some();
        match self.purpose {
            Purpose::Deploy => is_by_job || attribution.came_with_deploy(),
            Purpose::Bystander => is_by_job && attribution.error.map(|error| error.oldest) >= self.change_began,
            Purpose::Repair | Purpose::Restart => false,
        }
    }

    fn check(&self, look: &Look<'_>, is_confirmed: bool) -> LogCheck {
        let Look { world, service, log, .. } = *look;
        let is_blamed = is_confirmed && self.blames(look);
        let mut check = LogCheck::default();
        match self.purpose {
            Purpose::Repair | Purpose::Restart => {
                check.repair = look.former.as_ref().map(|former| look.repair(former, is_confirmed));
                return check;
            }
            Purpose::Bystander => {
                check.new_error = look.new_error(true).filter(|_| is_blamed);
                return check;
            }
            Purpose::Deploy => {}
        }

        let is_new =
            |error: &LoggedError| ErrorOnset::of(error) != ErrorOnset::Older && Some(error.last) >= self.all_up;
        check.new_error = look.new_error(is_blamed).filter(|_| look.attribution.error.is_some_and(is_new));
        let previous = log.baseline.as_ref().and_then(|baseline| baseline.earlier_runs.first());
        let former = look.former.as_ref();
        let former =
            former.filter(|former| former.weight == Weight::Firm || matches!(previous, Some(EarlierRun::Erred { .. })));
        check.follows_errors = former.is_some();
        if check.new_error.is_none() {
            // A deploy is not always meant to end the errors before it.
            let repair = former.map(|former| look.repair(former, false));
            check.repair = repair.filter(|repair| repair.end == RepairEnd::Helped);
            let requests = look.sum.visits(Period::since(look.now.before(SPAN)));
            let answered =
                format!("its new tasks answered {}, {}", counted(requests.all, "request"), failed(requests, log));
            if requests.failed > 0 && why_failures_pass(log).is_none() {
                let is_older =
                    log.errors.iter().any(|error| error.is_of_visits() && ErrorOnset::of(error) == ErrorOnset::Older);
                check.warnings.push(if is_older { answered + "; the old tasks failed requests too" } else { answered });
            } else if requests.all > 0 && check.repair.is_none() && stopped_work(world, service).is_none() {
                check.requests = Some(answered);
            }
        }
        let lesser = log.errors.first().filter(|error| error.goes_on() && is_new(error)).and_then(describe_lesser);
        check.warnings.extend(lesser.map(|lesser| format!("its new tasks log {lesser}")));
        check.warnings.extend(stopped_work(world, service).map(|stopped| format!("it {}", describe_stopped(stopped))));
        check.warnings.extend(self.unread(world, service));
        check
    }

    /// Many programs log nothing, and a deploy does not claim that their logs were checked.
    fn unread(&self, world: &World, service: &Service) -> Vec<String> {
        let is_told = self.purpose == Purpose::Deploy && world.why_unread(service) != Some(Unread::Empty);
        Vec::from_iter(describe_unread(world, service).filter(|_| is_told).map(|why| format!("its log was {why}")))
    }
}

/// One reading of the logs of a service.
struct Look<'a> {
    world: &'a World,
    service: &'a Service,
    log: &'a RunningLog,
    attribution: Attribution<'a>,
    sum: Activity,
    former: Option<LoggedError>,
    now: Time,
}

impl Look<'_> {
    /// Returns what the end of a deploy says about the error that marks the service.
    fn new_error(&self, is_blamed: bool) -> Option<NewError> {
        let error = self.attribution.error?;
        Some(NewError {
            text: error.words.message.clone(),
            count: error.count,
            is_compared: error.past.is_some_and(|past| past.before.read().is_some_and(|log| log.errors == 0)),
            is_blamed,
            requests: error.requests.map(|requests| requests.all),
            job: self.attribution.blamed_job().map(|job| job.name.clone()),
        })
    }

    /// Returns whether the new tasks have yet to get the requests that the old ones got regularly.
    fn lacks_requests(&self) -> bool {
        let Some((old, end)) = self.log.baseline.as_ref().and_then(|it| Some((it.read()?, it.first_write))) else {
            return false;
        };
        let before = Period::ending(end, SPAN);
        let often =
            usize::try_from(old.covered(before).as_secs() / REGULAR_REQUESTS.as_secs()).unwrap_or(usize::MAX).max(3);
        if old.visits(before).all < often {
            return false;
        }
        let has_served = self.sum.first_visit().is_some_and(|first| self.now.since(first) >= SETTLED);
        !has_served || !old.routes(before, often).is_subset(&self.sum.routes(Period::since(end), 1))
    }

    fn repair(&self, former: &LoggedError, is_confirmed: bool) -> Repair {
        let marking = self.world.recurring_error(&self.service.id);
        let again = self.log.errors.iter().find(|error| error.is_like(former) && error.goes_on());
        let after = self.sum.stretch_after(former);
        let (end, text) = if let Some(error) = marking.or(again) {
            let end = if is_confirmed { RepairEnd::Failed } else { RepairEnd::Unknown };
            let what = if error.is_like(former) {
                "its errors go on, so that was not the cause"
            } else {
                "it now logs another error"
            };
            (end, format!("{what}: {}", error.words.message))
        } else if let Some(why) = describe_unread(self.world, self.service).filter(|_| !self.sum.is_empty()) {
            (RepairEnd::Unknown, format!("it is not known whether its errors have stopped; its log was {why}"))
        } else if former.would_show(after) {
            let figures = match former.requests.zip(after.requests) {
                Some((then, now)) => format!("0 of {} requests fail, {} of {} before", now.all, then.failed, then.all),
                None => format!("none in {}; before, {}", span(after.duration), former.describe_rate()),
            };
            (RepairEnd::Helped, format!("its errors have stopped: {figures}"))
        } else {
            let figures = match after.requests {
                Some(now) if now.all == 0 => "no request came for the paths that failed".to_owned(),
                Some(now) => format!("only {} came for the paths that failed", counted(now.all, "request")),
                None => format!("none in {}, but they came only {}", span(after.duration), former.describe_rate()),
            };
            (RepairEnd::Unknown, format!("it is too early to tell whether its errors have stopped: {figures}"))
        };
        Repair { end, text: clean(&text) }
    }
}
