//! What the log of a service shows that has kept its tasks through a change, such as a client or a proxy.

use super::look::{Look, Ruling, WAITS_FOR_END, WAITS_FOR_RECOVERY, still_failing, unrepaired};
use crate::change::{Harm, RepairEnd, ServiceEffect};
use crate::diagnosis::Attribution;
use crate::diagnosis::cause::has_proxy_image;
use crate::timeline::activity::{Activity, LoggedError, Weight};
use crate::timeline::limits::ERROR_PATIENCE;

pub(super) fn judge(look: &Look<'_>, sighted: &mut Option<LoggedError>) -> Ruling {
    // The step of a service that failed or was rolled back has said all there is to say.
    let is_judged = look.touched.is_some_and(|touched| !touched.may_relapse && touched.disturbs);
    let Some(log) = look.log().filter(|_| !is_judged) else { return ServiceEffect::default().into() };
    let sum = log.sum();
    let is_new = |error: &&LoggedError| {
        matches!(error.weight, Weight::Firm | Weight::Seldom)
            && error.is_beginning
            && Some(error.oldest) >= look.change.began
            && look.former.as_ref().is_none_or(|former| !former.is_like(error))
    };
    let new_errors = || log.errors.iter().filter(is_new);
    let ruling =
        new_errors().filter(|error| look.is_current(error)).find_map(|error| new_trouble(look, error, sighted));
    if let Some(ruling) = ruling.or_else(|| refusals(look, &sum)) {
        return ruling;
    }
    match &look.former {
        Some(former) => earlier_trouble(look, former, &sum),
        None => {
            ServiceEffect { has_gone_quiet: new_errors().any(LoggedError::goes_on), ..ServiceEffect::default() }.into()
        }
    }
}

/// Judges an error that began during the change, and has just occurred. `None` if it is too rare to be worth a word.
fn new_trouble(look: &Look<'_>, error: &LoggedError, sighted: &mut Option<LoggedError>) -> Option<Ruling> {
    let marking = Attribution::of_errors(look.world, look.service);
    let marking = marking.filter(|marking| marking.error.is_some_and(|marked| marked.is_like(error)));
    let attribution = marking.unwrap_or_default();
    let is_by_job = attribution.blamed_job().is_some();
    let culprits = if is_by_job { Vec::new() } else { look.culprits_of_error(error, &attribution) };

    // No server has to finish its start before the errors of a migration count.
    let is_certain = attribution.error.is_some()
        && if is_by_job {
            look.is_confirmed(sighted)
        } else {
            !culprits.is_empty() && error.last >= look.end_of_grace()
        };
    let may_be_by_job = look.change.has_run_job && look.now.since(look.watch_began) < ERROR_PATIENCE;
    if look.may_wait
        && !is_certain
        && (is_by_job || !culprits.is_empty() || (may_be_by_job && attribution.error.is_none()))
    {
        return Some(Ruling::Wait(WAITS_FOR_RECOVERY));
    }
    let new_error = Some(look.new_error(attribution.error?, &attribution));
    let harm = is_certain.then_some(Harm::Errors);
    Some(ServiceEffect { harm, culprits, new_error, ..ServiceEffect::default() }.into())
}

/// A proxy answers with 404 while it has no route to a backend.
fn refusals(look: &Look<'_>, sum: &Activity) -> Option<Ruling> {
    let harm = look.refusals(sum).filter(|_| has_proxy_image(look.service) || look.is_close())?;
    if look.now < look.end_of_repair() {
        return look.may_wait.then_some(Ruling::Wait(WAITS_FOR_RECOVERY));
    }
    let culprits = look.change.disturbing_steps().collect();
    Some(ServiceEffect { harm: Some(harm), culprits, ..ServiceEffect::default() }.into())
}

/// Says what became of the error that the service was logging before the change.
fn earlier_trouble(look: &Look<'_>, former: &LoggedError, sum: &Activity) -> Ruling {
    let latest = look
        .log()
        .and_then(|log| log.errors.iter().filter(|error| error.is_like(former)).max_by_key(|error| error.last));
    let going_on = latest.filter(|error| look.is_current(error) && error.goes_on());
    let mut effect = ServiceEffect::default();
    match going_on {
        Some(error) if !look.prompted_change => effect.warnings.push(still_failing(&error.words.message)),
        Some(error) => {
            let is_certain = error.last >= look.end_of_repair();
            if look.may_wait && !is_certain {
                return Ruling::Wait(WAITS_FOR_END);
            }
            effect.repair = Some(unrepaired(former, error, is_certain));
        }
        None => {
            let repair = look.end_of_error(former, sum);
            effect.has_gone_quiet = repair.end == RepairEnd::Helped;
            let quiet_since = latest.map_or(look.watch_began, |error| error.last.max(look.watch_began));
            if look.may_wait
                && look.prompted_change
                && !effect.has_gone_quiet
                && look.now.since(quiet_since) < ERROR_PATIENCE
            {
                return Ruling::Wait(WAITS_FOR_END);
            }
            effect.repair = (look.prompted_change || effect.has_gone_quiet).then_some(repair);
        }
    }
    effect.into()
}
