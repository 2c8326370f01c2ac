//! Decides what a change does next, as a pure function of its plan, progress and policy.
//!
//! Start at [`next`]. `failed` applies the failure policy, `going_back` rolls back the whole change, and `fallback.rs`
//! handles a rollback that fails.

mod fallback;

use crate::change::{ChangeState, ExecutionPolicy, OnFailure, OperatorCommand, Progress, Question};
use crate::plan::{Direction, Inverse, Plan, Stage, StepState};

/// What the executor must do next. Steps are identified by their index in the plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    /// Applies the step with this index.
    Forward(usize),
    RollBack(usize),
    /// Applies the step with this index again, because the service also failed after the step was rolled back.
    Return(usize),
    Ask(Question),
    /// Stores the outcome and ends the change.
    End(ChangeState),
    /// Ends an automatic rollback as partial, because the steps with these indexes are not rolled back.
    EndKeeping(Vec<usize>),
    /// Gives up ownership of the unfinished change, so that any manager can resume it.
    Detach,
}

/// Decides what the executor does next: apply a step, roll one back, ask the operator, or end the change.
pub fn next(plan: &Plan, progress: &Progress, mode: ExecutionPolicy) -> Decision {
    let steps: Vec<usize> = plan.active().map(|(at, _)| at).collect();
    match progress.order {
        Some(OperatorCommand::Detach) => return Decision::Detach,
        Some(OperatorCommand::KeepAsIs) => return Decision::End(outcome(&steps, progress)),
        _ => {}
    }
    if let Some(decision) = fallback::next(plan, progress, mode) {
        return decision;
    }
    let returned: Vec<usize> = steps.iter().copied().filter(|at| progress.steps[*at].has_returned()).collect();
    if progress.going_back || (!returned.is_empty() && mode.on_failure == OnFailure::RollBackAll) {
        return going_back(plan, &steps, progress, mode);
    }
    if !returned.is_empty() {
        return Decision::EndKeeping(returned);
    }
    if !plan.is_rollback()
        && let Some(step) = failed(plan, &steps, progress, mode)
    {
        return step;
    }
    let mut left: Vec<usize> = steps.iter().copied().filter(|at| progress.state(*at).is_open()).collect();
    // Under no policy does a deploy go on to its next stage after a failure.
    let unfinished = steps.iter().copied().filter(|at| progress.state(*at) != StepState::Done);
    let holds_back = |at| if progress.fails_as_before(plan, at) { Stage::Logins } else { plan.steps[at].stage() };
    let stage = unfinished.map(holds_back).min();
    left.retain(|at| Some(plan.steps[*at].stage()) == stage);
    // Database members are reordered when their roles have changed.
    let begun = left.iter().find(|at| is_member(plan, **at) && progress.state(**at) != StepState::Untouched);
    if let Some(at) = preferred(&left, progress).or(begun).or(left.first()) {
        for &unit in &steps {
            let has_failed = matches!(progress.state(unit), StepState::Failed | StepState::RolledBack);
            if has_failed && !progress.passed.contains(&unit) && is_member(plan, unit) && is_member(plan, *at) {
                return if mode.asks { Decision::Ask(Question::Failed { unit }) } else { Decision::Detach };
            }
        }
        if progress.order == Some(OperatorCommand::Stop) {
            return question(Question::Stopped, &steps, progress, mode);
        }
        if mode.step && progress.stepped {
            return question(Question::StepPause, &steps, progress, mode);
        }
        return Decision::Forward(*at);
    }
    for &unit in steps.iter().filter(|at| !progress.passed.contains(at)) {
        let open = match progress.state(unit) {
            StepState::Superseded => Question::Superseded { unit },
            StepState::Failed => Question::Failed { unit },
            // The only step changed nothing, so there is nothing to keep or to roll back.
            StepState::RolledBack if steps.len() == 1 && progress.steps[unit].is_refused => continue,
            // The step of a rollback could not begin, or Docker reverted it.
            StepState::RolledBack if plan.is_rollback() => Question::Failed { unit },
            _ => continue,
        };
        return question(open, &steps, progress, mode);
    }
    Decision::End(outcome(&steps, progress))
}

fn preferred<'a>(steps: &'a [usize], progress: &Progress) -> Option<&'a usize> {
    steps.iter().find(|at| progress.preferred == Some(**at))
}

/// True if the step at `at` updates a member of a database cluster, directly or through pgEdge's control plane.
fn is_member(plan: &Plan, at: usize) -> bool {
    plan.steps.get(at).is_some_and(|step| step.is_member() || step.via().is_some())
}

/// Returns the indexes of the failed steps that update a database member which worked before the change.
pub(crate) fn failed_members(plan: &Plan, progress: &Progress) -> Vec<usize> {
    let has_failed = |at: usize| {
        let is_over = matches!(progress.state(at), StepState::Failed | StepState::RollingBack | StepState::RolledBack);
        is_over && !progress.steps[at].is_refused
    };
    let worked = plan.active().filter(|(_, step)| !plan.is_rollback() && !step.expects.was_failing);
    worked.map(|(at, _)| at).filter(|at| is_member(plan, *at) && has_failed(*at)).collect()
}

/// Decides how to react to a failed step, following the failure policy in `mode`. Failures that the operator has chosen
/// to ignore are skipped.
///
/// Returns `None` if no other step has failed, or if the policy is to continue.
fn failed(plan: &Plan, steps: &[usize], progress: &Progress, mode: ExecutionPolicy) -> Option<Decision> {
    let open = |at: &usize| !progress.passed.contains(at) && !progress.fails_as_before(plan, *at);
    let overtaken = steps.iter().copied().filter(open).find(|at| progress.state(*at) == StepState::Superseded);
    if let Some(unit) = overtaken {
        return Some(question(Question::Superseded { unit }, steps, progress, mode));
    }
    let touched =
        |at: &usize| matches!(progress.state(*at), StepState::Failed | StepState::RollingBack | StepState::RolledBack);
    let mut failures = steps.iter().copied().filter(open).filter(touched);
    let failed_job = failures.clone().find(|at| plan.deploy.is_some() && plan.steps[*at].is_job());
    // A build that fails as a primary would fail in every member that has it, so all those members are rolled back.
    let members: Vec<usize> = failures.clone().filter(|at| is_member(plan, *at)).collect();
    let left: Vec<usize> = members.iter().copied().filter(|at| progress.is_due_back(plan, *at)).collect();
    let stuck = members.iter().find(|at| progress.not_back.contains(at));
    let member = stuck.or(preferred(&left, progress)).or(left.first()).or(members.first());
    // Several steps of one wave may have failed.
    let is_due = |at: &usize| {
        plan.steps[*at].wave.is_some() && plan.steps[*at].inverse() != Inverse::Stays && progress.is_due_back(plan, *at)
    };
    let due: Vec<usize> = failures.clone().filter(is_due).collect();
    let due = due.iter().find(|at| progress.hold(**at).stands()).or(due.first());
    let unit = member.or(due).copied().or_else(|| failures.next())?;
    let tried = progress.not_back.contains(&unit) || plan.steps[unit].inverse() == Inverse::Stays;
    // Under no policy is the next database member updated after one has failed.
    let is_database = is_member(plan, unit);
    // A failed canary must be rolled back, or the service would stay held for ever.
    let is_canary = progress.hold(unit).stands();
    match mode.on_failure {
        _ if is_canary && !tried && plan.steps[unit].expects.was_failing => Some(Decision::RollBack(unit)),
        OnFailure::Continue | OnFailure::Stop if is_canary => {
            failed(plan, steps, progress, ExecutionPolicy { on_failure: OnFailure::RollBackUnit, ..mode })
        }
        OnFailure::Continue if is_database => {
            failed(plan, steps, progress, ExecutionPolicy { on_failure: OnFailure::RollBackUnit, ..mode })
        }
        // Later steps depend on a job having completed, so a failed job stops the deploy even under this policy.
        OnFailure::Continue => failed_job.map(|unit| question(Question::Failed { unit }, steps, progress, mode)),
        OnFailure::Stop => Some(question(Question::Failed { unit }, steps, progress, mode)),
        OnFailure::RollBackUnit if progress.state(unit) == StepState::RolledBack || tried => {
            Some(question(Question::Failed { unit }, steps, progress, mode))
        }
        OnFailure::RollBackUnit if progress.is_past_return(plan, unit) => {
            Some(if mode.asks { Decision::Ask(Question::Failed { unit }) } else { Decision::EndKeeping(vec![unit]) })
        }
        OnFailure::RollBackUnit => Some(Decision::RollBack(unit)),
        // By this stage all services work, and a rollback would not bring back what has been removed.
        OnFailure::RollBackAll if plan.steps[unit].stage() >= Stage::Periodic => {
            Some(question(Question::Failed { unit }, steps, progress, mode))
        }
        OnFailure::RollBackAll => Some(going_back(plan, steps, progress, mode)),
    }
}

/// Splits the steps that have begun into two lists: the steps that a rollback leaves in place, and the steps that it
/// undoes. Both lists are in reverse plan order.
fn kept_and_carrying(plan: &Plan, progress: &Progress) -> (Vec<usize>, Vec<usize>) {
    let (mut kept, mut carrying) = (Vec::new(), Vec::new());
    for (at, step) in
        plan.steps.iter().enumerate().rev().filter(|(at, step)| step.action.is_active() && progress.carries(*at))
    {
        match step.inverse() {
            Inverse::Stays => kept.extend(step.removes_service().then_some(at)),
            _ if progress.steps[at].has_returned() && progress.state(at) == StepState::Done => kept.push(at),
            _ if !progress.ordered_back && progress.is_past_return(plan, at) => kept.push(at),
            _ if progress.ordered_back || progress.state(at) != StepState::Done => carrying.push(at),
            Inverse::Needless => {}
            Inverse::OnOrder(_) => kept.push(at),
            Inverse::Restore | Inverse::Impossible => carrying.push(at),
        }
    }
    (kept, carrying)
}

/// Returns the indexes of all steps that are applied, or rolled back, together with the step at `at`, including `at`
/// itself.
pub fn taken_with(
    plan: &Plan,
    progress: &Progress,
    mode: ExecutionPolicy,
    at: usize,
    direction: Direction,
) -> Vec<usize> {
    let step = &plan.steps[at];
    let mut all = match direction {
        _ if progress.steps[at].has_returned() => return vec![at],
        Direction::Back if step.creates_service() => return vec![at],
        Direction::Forward if step.goes_together() && !mode.step => {
            plan.active().map(|(at, _)| at).filter(|at| progress.state(*at).is_open()).collect()
        }
        Direction::Back if step.expects.was_failing => vec![at],
        Direction::Back
            if step.wave.is_some() && (progress.going_back || mode.on_failure == OnFailure::RollBackAll) =>
        {
            // A service may not recover until its dependencies are rolled back too, so all waves are rolled back at
            // once.
            let (_, mut carrying) = kept_and_carrying(plan, progress);
            carrying.retain(|other| plan.steps[*other].wave.is_some() && !progress.not_back.contains(other));
            carrying.sort_by_key(|at| turn_back(plan, progress, *at));
            return carrying;
        }
        _ => vec![at],
    };
    // A service of an earlier wave that is still updating is watched together with this wave.
    let has_given_way = |at: usize| plan.steps[at].wave.is_some() && progress.state(at) == StepState::Updating;
    all.retain(|other| plan.steps[*other].parallel_group() == step.parallel_group() || has_given_way(*other));
    all
}

/// The order in which steps are rolled back. A service that is still starting may be migrating data, so neither that
/// service nor its dependencies are rolled back until the start has finished.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum RollbackTurn {
    First,
    AtOnce,
    AfterItsStart,
    AfterItsClient,
}

fn turn_back(plan: &Plan, progress: &Progress, at: usize) -> RollbackTurn {
    let mut starting = plan.active().filter(|(at, _)| progress.steps[*at].is_starting());
    if progress.steps[at].failure.is_some() {
        RollbackTurn::First
    } else if progress.steps[at].is_starting() {
        RollbackTurn::AfterItsStart
    } else if starting.any(|(_, client)| client.needs(&plan.steps[at])) {
        RollbackTurn::AfterItsClient
    } else {
        RollbackTurn::AtOnce
    }
}

/// Returns the index of a step to begin early, without waiting for the services that are still starting. Those services
/// may be unable to start until a later step has run, such as a job or a new service. If the plan has such a step left,
/// the result is the first step that has not begun.
pub fn next_to_provide(plan: &Plan, progress: &Progress, is_awaited: impl Fn(usize) -> bool) -> Option<usize> {
    let untouched = || plan.active().filter(|(at, _)| progress.state(*at) == StepState::Untouched);
    untouched()
        .find(|(at, step)| step.provides() || (step.rolls_out() && is_awaited(*at)))
        .and(untouched().next())
        .map(|(at, _)| at)
}

/// Rolls back the steps that have begun, in reverse order. Steps whose rollback failed are skipped, and a question
/// reports them at the end.
fn going_back(plan: &Plan, steps: &[usize], progress: &Progress, mode: ExecutionPolicy) -> Decision {
    let (kept, carrying) = kept_and_carrying(plan, progress);
    let has_broken_member = progress.not_back.iter().any(|at| is_member(plan, *at));
    let mut left = carrying.clone();
    left.retain(|at| !(progress.not_back.contains(at) || (has_broken_member && is_member(plan, *at))));
    if let Some(at) = preferred(&left, progress).or(left.first()) {
        return Decision::RollBack(*at);
    }
    if !carrying.is_empty() {
        return question(Question::RollbackFailed, steps, progress, mode);
    }
    if !kept.is_empty() {
        return Decision::EndKeeping(kept);
    }
    // The added services stop last, because the new version may need them for as long as it runs.
    let added = steps.iter().rev().find(|at| plan.stops_in_rollback(&plan.steps[**at]) && progress.carries(**at));
    match added {
        Some(at) if progress.not_back.contains(at) => return question(Question::RollbackFailed, steps, progress, mode),
        Some(at) => return Decision::RollBack(*at),
        None => {}
    }
    let ordered = if progress.ordered_back { ChangeState::RolledBackByUser } else { ChangeState::Failed };
    Decision::End(ordered)
}

/// Asks the operator; if there is nobody to ask, ends or detaches the change instead.
fn question(question: Question, steps: &[usize], progress: &Progress, mode: ExecutionPolicy) -> Decision {
    let is_undone = |at: &usize| progress.state(*at) == StepState::RolledBack;
    match (mode.asks, &question) {
        // No step is left to apply, keep or roll back.
        (true, Question::Failed { .. }) if steps.iter().all(is_undone) => Decision::End(outcome(steps, progress)),
        (true, _) => Decision::Ask(question),
        (false, Question::Stopped | Question::StepPause) => Decision::Detach,
        (false, _) => Decision::End(outcome(steps, progress)),
    }
}

fn outcome(steps: &[usize], progress: &Progress) -> ChangeState {
    if steps.iter().all(|at| progress.state(*at) == StepState::Done && !progress.steps[*at].has_returned()) {
        ChangeState::Done
    } else if steps.iter().any(|at| progress.carries(*at)) {
        ChangeState::Partial
    } else if progress.ordered_back {
        ChangeState::RolledBackByUser
    } else {
        ChangeState::Failed
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::change::{ChangeEvent, ChangeEventKind};
    use crate::time::Time;

    fn plan(kind: &str) -> Plan {
        let unit = |name: &str| {
            serde_json::json!({"service": name, "service_id": name, "member": "m", "node": "", "action": "new",
                "from": {"image": "a", "digest": null}, "to": {"image": "b", "digest": null}, "reasons": [], "rest": ""})
        };
        serde_json::from_value(
            serde_json::json!({"v": 1, "id": "", "created": "", "group": "stack/s", "parent": 0, "kind": kind,
            "units": [unit("1"), unit("2"), unit("3")], "findings": []}),
        )
        .unwrap()
    }

    fn progress(letters: &str, orders: &[OperatorCommand], asked: Option<Question>) -> Progress {
        let mut progress = Progress::new(letters.len());
        let mut kinds: Vec<ChangeEventKind> = Vec::new();
        for (unit, letter) in letters.chars().enumerate() {
            kinds.push(ChangeEventKind::Unit { unit, state: StepState::from_letter(letter).unwrap() });
        }
        kinds.extend(asked.map(|question| ChangeEventKind::Asked { question }));
        kinds.extend(orders.iter().map(|order| ChangeEventKind::Ordered { order: *order }));
        for (index, kind) in kinds.into_iter().enumerate() {
            progress.apply(&ChangeEvent { index: index as u64, at: Time(0), kind });
        }
        progress
    }

    #[test]
    fn the_next_step() {
        use ChangeState as C;
        use Decision as S;
        use OnFailure;
        use OperatorCommand as O;
        use Question as Q;
        let none: &[OperatorCommand] = &[];
        for (letters, on_failure, orders, wanted) in [
            ("---", OnFailure::RollBackAll, none, S::Forward(0)),
            ("d--", OnFailure::RollBackAll, none, S::Forward(1)),
            ("dp-", OnFailure::RollBackAll, none, S::Forward(1)),
            ("ddd", OnFailure::RollBackAll, none, S::End(C::Done)),
            ("df-", OnFailure::RollBackAll, none, S::RollBack(1)),
            ("dU-", OnFailure::RollBackAll, none, S::RollBack(0)),
            ("UU-", OnFailure::RollBackAll, none, S::End(C::Failed)),
            ("df-", OnFailure::RollBackUnit, none, S::RollBack(1)),
            ("dU-", OnFailure::RollBackUnit, none, S::Ask(Q::Failed { unit: 1 })),
            ("dU-", OnFailure::RollBackUnit, &[O::Continue], S::Forward(2)),
            // The previous owner died during the rollback of the unit.
            ("du-", OnFailure::RollBackAll, none, S::RollBack(1)),
            ("du-", OnFailure::RollBackAll, &[O::Continue], S::Forward(1)),
            ("dUd", OnFailure::RollBackUnit, &[O::Continue], S::End(C::Partial)),
            ("dU-", OnFailure::RollBackUnit, &[O::RollBack], S::RollBack(0)),
            ("UU-", OnFailure::RollBackUnit, &[O::RollBack], S::End(C::RolledBackByUser)),
            ("dU-", OnFailure::RollBackUnit, &[O::KeepAsIs], S::End(C::Partial)),
            ("U--", OnFailure::RollBackUnit, &[O::KeepAsIs], S::End(C::Failed)),
            ("df-", OnFailure::Stop, none, S::Ask(Q::Failed { unit: 1 })),
            ("df-", OnFailure::Continue, none, S::Forward(2)),
            ("do-", OnFailure::RollBackAll, none, S::Ask(Q::Superseded { unit: 1 })),
            ("d--", OnFailure::RollBackAll, &[O::Stop], S::Ask(Q::Stopped)),
            ("d--", OnFailure::RollBackAll, &[O::Detach], S::Detach),
        ] {
            let asked = (letters == "dU-").then_some(Q::Failed { unit: 1 });
            let mode = ExecutionPolicy { on_failure, step: false, asks: true };
            assert_eq!(
                next(&plan("pin"), &progress(letters, orders, asked), mode),
                wanted,
                "{letters} {on_failure:?} {orders:?}"
            );
        }
    }

    #[test]
    fn only_an_order_returns_a_service_to_an_image_that_was_failing() {
        use ChangeState as C;
        use Decision as S;
        use OperatorCommand as O;
        let mode = ExecutionPolicy { on_failure: OnFailure::RollBackAll, step: false, asks: true };
        let mut plan = plan("pin");
        plan.steps[0].image_mut().unwrap().track_record.failed = true;
        for (letters, orders, wanted) in [
            ("ddf", &[][..], S::RollBack(2)),
            ("ddU", &[], S::RollBack(1)),
            ("dUU", &[], S::EndKeeping(vec![0])),
            // The new image fails as well.
            ("f--", &[], S::RollBack(0)),
            ("dUU", &[O::RollBack], S::RollBack(0)),
            ("UUU", &[O::RollBack], S::End(C::RolledBackByUser)),
        ] {
            assert_eq!(next(&plan, &progress(letters, orders, None), mode), wanted, "{letters} {orders:?}");
        }
    }

    #[test]
    fn services_that_were_only_restarted_are_not_restarted_again() {
        use ChangeState as C;
        use Decision as S;
        use OperatorCommand as O;
        let mode = ExecutionPolicy { on_failure: OnFailure::RollBackAll, step: false, asks: true };
        let mut plan = plan("redeploy");
        let image = format!("r/a:1@sha256:{}", "0".repeat(64));
        for unit in &mut plan.steps {
            let unit = unit.image_mut().unwrap();
            (unit.from.image, unit.to.image) = (image.clone(), image.clone());
        }
        for (letters, orders, wanted) in
            [("ddf", &[][..], S::RollBack(2)), ("ddU", &[], S::End(C::Failed)), ("ddU", &[O::RollBack], S::RollBack(1))]
        {
            assert_eq!(next(&plan, &progress(letters, orders, None), mode), wanted, "{letters} {orders:?}");
        }
        plan.steps[1].image_mut().unwrap().from.image = "r/a:1".into();
        assert_eq!(
            next(&plan, &progress("ddU", &[], None), mode),
            S::RollBack(1),
            "the tag may have named another image"
        );
    }

    #[test]
    fn a_stop_is_kept_while_the_unit_in_work_is_stuck() {
        let mode = ExecutionPolicy { on_failure: OnFailure::RollBackAll, step: false, asks: true };
        let mut stopped = progress("p--", &[OperatorCommand::Stop], None);
        let stuck = Question::Stuck { unit: 0 };
        for kind in [
            ChangeEventKind::Asked { question: stuck },
            ChangeEventKind::Withdrawn,
            ChangeEventKind::Unit { unit: 0, state: StepState::Done },
        ] {
            stopped.apply(&ChangeEvent { index: 9, at: Time(0), kind });
        }
        assert_eq!(next(&plan("pin"), &stopped, mode), Decision::Ask(Question::Stopped));
    }

    #[test]
    fn a_rollback_of_failing_services_is_not_put_back() {
        let mode = ExecutionPolicy { on_failure: OnFailure::RollBackAll, step: false, asks: true };
        assert_eq!(next(&plan("back"), &progress("f--", &[], None), mode), Decision::Forward(1));
        assert_eq!(next(&plan("back"), &progress("fdd", &[], None), mode), Decision::Ask(Question::Failed { unit: 0 }));
        assert_eq!(next(&plan("back"), &progress("dUd", &[], None), mode), Decision::Ask(Question::Failed { unit: 1 }));
        assert_eq!(
            next(&plan("back"), &progress("fdd", &[], None), ExecutionPolicy { asks: false, ..mode }),
            Decision::End(ChangeState::Partial)
        );
    }

    #[test]
    fn nobody_to_ask_ends_it() {
        let mode = ExecutionPolicy { on_failure: OnFailure::RollBackUnit, step: false, asks: false };
        assert_eq!(next(&plan("pin"), &progress("U--", &[], None), mode), Decision::End(ChangeState::Failed));
        assert_eq!(next(&plan("pin"), &progress("dU-", &[], None), mode), Decision::End(ChangeState::Partial));
        let step = ExecutionPolicy { step: true, ..mode };
        assert_eq!(next(&plan("pin"), &progress("d--", &[], None), step), Decision::Detach);
    }

    #[test]
    fn what_cannot_be_put_back_is_named_and_the_others_go_on() {
        let mut stuck = progress("duu", &[], None);
        stuck.going_back = true;
        stuck.apply(&ChangeEvent {
            index: 9,
            at: Time(0),
            kind: ChangeEventKind::Unit { unit: 2, state: StepState::Failed },
        });
        let mode = ExecutionPolicy { on_failure: OnFailure::RollBackAll, step: false, asks: true };
        assert_eq!(next(&plan("pin"), &stuck, mode), Decision::RollBack(1));
        stuck.apply(&ChangeEvent {
            index: 10,
            at: Time(0),
            kind: ChangeEventKind::Unit { unit: 1, state: StepState::RolledBack },
        });
        stuck.apply(&ChangeEvent {
            index: 11,
            at: Time(0),
            kind: ChangeEventKind::Unit { unit: 0, state: StepState::RolledBack },
        });
        assert_eq!(next(&plan("pin"), &stuck, mode), Decision::Ask(Question::RollbackFailed));
    }
}
