//! Describes what each of the operator's commands would do to a change that is waiting or was left unfinished.
//!
//! The descriptions name the actual images and parts, rather than saying "forward" or "back". Start at [`offer`].

use std::collections::BTreeSet;
use std::time::Duration;

use crate::change::{ChangeState, OperatorCommand, Progress};
use crate::journal::GroupHistory;
use crate::plan::{
    Direction, ImageStep, Inverse, NodeAction, PlacedImageStep, Plan, PlanKind, Step, StepState, Values,
};
use crate::reference::image_at;
use crate::swarm::ServiceId;
use crate::text::clean;
use crate::time::{Time, age};

/// The description of `OperatorCommand::KeepAsIs`.
const KEEP: &str = "keep every service as is, and end the change";

/// What is needed to describe the effect of an operator's command on a change.
#[derive(Clone, Copy, Debug)]
pub struct CommandContext<'a> {
    pub plan: &'a Plan,
    pub progress: &'a Progress,
    /// The group's earlier changes, which show whether each image ran or failed before.
    pub history: &'a GroupHistory,
    /// The indexes of the steps whose services another tool has changed. A rollback leaves those services alone.
    pub edited: &'a BTreeSet<usize>,
    /// The indexes of the steps whose services contradict the state in the journal. Filled only if no process is
    /// applying the change.
    pub contradicted: &'a BTreeSet<usize>,
    /// The index of a stuck step that the command "continue" would skip, if there is one.
    pub past: Option<usize>,
    /// True if the operator can be asked questions while the command is carried out. False in the CLI.
    pub asks: bool,
    /// The UTC offset of displayed times, in seconds east.
    pub offset: i32,
}

/// Describes how the live service or node differs from the step's `state` in the journal, such as
/// `api has 1.0 again: the update was reverted`. Use this only if no process is applying the change, because the two
/// may briefly differ while the change runs.
pub fn contradiction_note(step: &Step, state: StepState) -> String {
    let (name, Values { from, to }) = (step.short_name(), step.values(image_at));
    match state {
        StepState::Untouched => format!("{name} already has {to}: another tool set it"),
        StepState::RolledBack => format!("{name} has {to}, although the change left it at {from}"),
        // If a node has several edits, it can have been reverted to the value before the first edit.
        StepState::Done | StepState::Failed if step.node().is_some() => {
            format!("{name} is no longer at {to}: the update was reverted")
        }
        _ if step.node().is_some() => {
            format!("{name} is not at {to}: the update was not applied, or was reverted")
        }
        StepState::Done | StepState::Failed => format!("{name} has {from} again: the update was reverted"),
        _ => format!("{name} has {from}: the update was not applied, or was reverted"),
    }
}

/// True if the command would do more than end the change.
pub fn has_effect(order: OperatorCommand, offered: CommandContext<'_>) -> bool {
    match order {
        OperatorCommand::Continue => {
            let (steps, stop) = to_continue(offered);
            !steps.is_empty() || (stop.is_some() && offered.asks)
        }
        OperatorCommand::RollBack => !offered.plan.is_irreversible() && !to_roll_back(offered).is_empty(),
        _ => false,
    }
}

fn to_roll_back(CommandContext { plan, progress, edited, contradicted, .. }: CommandContext<'_>) -> Vec<&Step> {
    let carrying =
        plan.active().filter(|(at, _)| progress.carries(*at) && !edited.contains(at) && !contradicted.contains(at));
    once(carrying.map(|(_, step)| step).filter(|step| step.inverse() != Inverse::Stays).collect())
}

fn unanswered_failure(CommandContext { plan, progress, history, .. }: CommandContext<'_>) -> Option<&Step> {
    let ticket = &history.unfinished().filter(|entry| entry.ticket.seq == progress.seq)?.ticket;
    plan.steps.get(*ticket.unanswered_failures(plan).first()?)
}

/// Describes what the command would do, such as `set n1, n2 to 1.6`.
pub fn offer(order: OperatorCommand, offered: CommandContext<'_>) -> String {
    let CommandContext { plan, progress, edited, contradicted, past, .. } = offered;
    match order {
        OperatorCommand::KeepAsIs if progress.held().is_some() && edited.is_empty() => {
            "leave the canary as is".to_owned()
        }
        OperatorCommand::Continue if plan.deploys_file() && plan.restored_release().is_none() => {
            let first =
                if progress.held().is_some() { "update the remaining tasks" } else { "watch the updated services" };
            format!("{first}; to apply the rest, run the same deploy again")
        }
        OperatorCommand::Continue if let Some(failed) = unanswered_failure(offered) => {
            format!(
                "update no more members, because {} has failed, and finish any pending rollback",
                failed.short_name()
            )
        }
        OperatorCommand::Continue => {
            let (mut steps, stop) = to_continue(offered);
            // If a node has several edits, only the last one determines the result.
            steps.reverse();
            let mut steps = once(steps);
            steps.reverse();
            let bring = (!steps.is_empty()).then(|| listed(Direction::Forward, &steps, offered));
            let parts: Vec<String> = bring.into_iter().chain(stop).collect();
            let rest = if parts.is_empty() {
                "end the change: nothing is left to do".to_owned()
            } else {
                parts.join(", then ")
            };
            match past.and_then(|at| plan.steps.get(at)) {
                Some(step) => format!("keep {} as is, and {rest}", step.short_name()),
                None => rest,
            }
        }
        OperatorCommand::RollBack => {
            let back = to_roll_back(offered);
            let has_new_value = contradicted.iter().any(|at| !progress.carries(*at));
            if back.is_empty() && has_new_value {
                KEEP.to_owned()
            } else if back.is_empty() && plan.kind == PlanKind::Nodes {
                "end the change: no node was changed".to_owned()
            } else if back.is_empty() {
                let is_image = plan.active().all(|(_, step)| step.image().is_some_and(|image| !image.edits_parts()));
                format!("end the change: nothing has the new {}", if is_image { "image" } else { "value" })
            } else if back.iter().any(|step| step.labels_node() && !step.forecast().is_empty()) {
                format!(
                    "{}; tasks that started there stop, and tasks that moved away do not move back",
                    listed(Direction::Back, &back, offered)
                )
            } else if plan.active().any(|(_, step)| step.node_action() == Some(NodeAction::Drain)) {
                format!("{}; tasks that moved away do not move back", listed(Direction::Back, &back, offered))
            } else {
                listed(Direction::Back, &back, offered)
            }
        }
        _ if plan.kind == PlanKind::Nodes => "keep every node as is, and end the change".to_owned(),
        _ => KEEP.to_owned(),
    }
}

/// Returns the steps that the command "continue" would apply. If another tool has changed the service of a remaining
/// step, also returns a description of what happens at that step.
fn to_continue(offered: CommandContext<'_>) -> (Vec<&Step>, Option<String>) {
    let CommandContext { plan, progress, edited, contradicted, past, .. } = offered;
    let stops = |at: usize| edited.contains(&at) && !contradicted.contains(&at);
    let mut left: Vec<(usize, &Step)> =
        plan.active().filter(|(at, _)| progress.state(*at).is_open() && past != Some(*at)).collect();
    let mut stop = None;
    if let Some(first) = left.iter().position(|(at, _)| stops(*at)) {
        let name = left[first].1.short_name();
        let mut later = String::new();
        if plan.is_rollback() {
            // A rollback skips that service, and comes back to it at the end.
            left.retain(|(at, _)| !stops(*at));
        } else {
            let names: Vec<String> = left.drain(first..).skip(1).map(|(_, step)| step.short_name()).collect();
            later = if names.is_empty() { later } else { format!(", and {} would be left as is", names.join(", ")) };
        }
        stop = Some(if offered.asks {
            format!("ask about {name}, which another tool changed")
        } else {
            format!("end the change: another tool changed {name}{later}")
        });
    }
    (left.into_iter().map(|(_, step)| step).collect(), stop)
}

/// Keeps the first step of each service or node.
fn once(mut steps: Vec<&Step>) -> Vec<&Step> {
    let mut seen = BTreeSet::new();
    steps.retain(|step| step.object().is_some() || seen.insert(step.target()));
    steps
}

/// Describes applying or rolling back `steps`, grouped by target value, such as
/// `set n2, n3 to 1.6@ab12 (ran at least 9d)`.
fn listed(direction: Direction, steps: &[&Step], offered: CommandContext<'_>) -> String {
    let is_forward = direction == Direction::Forward;
    if steps.iter().any(|unit| unit.inverse() == Inverse::Impossible) {
        let names = steps.iter().map(|unit| unit.short_name()).collect::<Vec<_>>().join(", ");
        return if is_forward {
            format!("remove {names}")
        } else {
            format!("end the change: {names} cannot be restored")
        };
    }
    let verb = if is_forward { "set" } else { "roll back" };
    // A redeploy keeps the image, so its rollback restarts the tasks once more.
    let is_restart = |unit: &&&Step| unit.image().is_some_and(ImageStep::only_restarts);
    let restarts = steps.iter().filter(is_restart).map(|unit| unit.short_name()).collect::<Vec<_>>().join(", ");
    let again = if is_forward { "" } else { " again, with the same image" };
    let which = match (offered.progress.held(), direction) {
        (Some(_), Direction::Forward) => "remaining tasks",
        (Some(_), Direction::Back) if !offered.progress.has_applied_more_than_canary() => "canary",
        _ => "tasks",
    };
    let restarts = (!restarts.is_empty()).then(|| format!("restart the {which} of {restarts}{again}"));
    let mut parts: Vec<(String, Vec<String>)> = Vec::new();
    for unit in steps.iter().filter(|unit| !is_restart(unit)) {
        let target = if let Some(revision) = unit.image().and_then(|step| revision(step, direction)) {
            revision
        } else if let Some(step) = unit.image() {
            let image = step.toward(direction);
            let has_run = || offered.progress.with_changed_data(offered.plan).contains(unit);
            let track_record = if !is_forward && has_run() {
                Some("may not be able to read the newer version's data".to_owned())
            } else if !is_forward && step.track_record.failed {
                Some("was failing".to_owned())
            } else {
                describe_track_record(offered.history, offered.progress.seq, &step.service, image, offered.offset)
            };
            format!("{}{}", image_at(image), track_record.map_or_default(|track_record| format!(" ({track_record})")))
        } else {
            let Values { from, to } = unit.values(image_at);
            if is_forward { to } else { from }
        };
        let name = unit.short_name();
        match parts.iter_mut().find(|(known, _)| *known == target) {
            Some((_, names)) => names.push(name),
            None => parts.push((target, vec![name])),
        }
    }
    let targets = parts.into_iter().map(|(value, names)| format!("{} to {value}", names.join(", ")));
    let targets = targets.collect::<Vec<_>>().join("; ");
    let moves = (!targets.is_empty()).then(|| format!("{verb} {targets}"));
    moves.into_iter().chain(restarts).collect::<Vec<_>>().join(", and ")
}

/// Describes the result of a step that changes more than the image, such as `the earlier environment DB_URL` or
/// `the new spec`. Returns `None` for any other step.
fn revision(step: &ImageStep, direction: Direction) -> Option<String> {
    if step.rewrite.is_some() {
        return Some(if direction == Direction::Forward { "the new spec" } else { "the previous spec" }.to_owned());
    }
    let parts = clean(&step.restored_parts()?);
    let image = if step.keeps_image() { String::new() } else { format!("{} with ", image_at(step.toward(direction))) };
    Some(match direction {
        Direction::Forward => format!("{image}the earlier {parts}"),
        Direction::Back if step.restore()?.origin_failed => format!("{image}the replaced {parts} (was failing)"),
        Direction::Back => format!("{image}the replaced {parts}"),
    })
}

/// Describes how `image` did when it last ran in a service, such as `ran at least 9d` or `failed 03:12`. Returns `None`
/// if that is not known.
///
/// Only changes with a number below `before` count, and the newest of them that deployed the image decides.
fn describe_track_record(
    history: &GroupHistory,
    before: u64,
    service: &ServiceId,
    image: &str,
    offset: i32,
) -> Option<String> {
    let (mut until, mut ran): (Option<Time>, Option<Duration>) = (None, None);
    for entry in history.newest_first() {
        let Some(plan) = entry.record.as_ref().map(|record| &record.plan) else { continue };
        let Some(PlacedImageStep { at, image: other, .. }) = plan.image_update(service) else { continue };
        if entry.ticket.seq < before && other.to.image == image {
            let came = entry.ticket.created?;
            match (entry.step_state(at), entry.ticket.labels.state) {
                (StepState::Done, _) => ran = Some(ran.unwrap_or_default() + until?.since(came)),
                _ if ran.is_some() => {}
                (StepState::Failed, _) | (StepState::RolledBack, ChangeState::Failed) => {
                    return Some(format!("failed {}", &came.clock(offset)[..5]));
                }
                _ => return None,
            }
        }
        // A change that rolled its step back did not end the run of the earlier image.
        if entry.ticket.seq <= before && !matches!(entry.step_state(at), StepState::RolledBack) {
            until = entry.ticket.created.or(until);
        }
    }
    // "At least", because the image may also have run before the journal's oldest change, or been deployed by another
    // tool.
    ran.map(|ran| format!("ran at least {}", age(ran)))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde_json::json;

    use super::*;
    use crate::change::ChangeRecord;
    use crate::journal::{ChangeTicket, ticket_name};
    use crate::swarm::GroupKey;

    const HOUR: i64 = 3_600_000;

    /// A change of two services: number, hour of the claim, state, unit letters, tag before, tag after.
    type Told = (u64, i64, &'static str, &'static str, &'static str, &'static str);

    fn plan((seq, _, _, _, from, to): &Told) -> Plan {
        let unit = |name: &str| {
            json!({"service": name, "service_id": name, "member": name, "node": "", "action": "new",
                "from": {"image": format!("r/pg:{from}"), "digest": null}, "to": {"image": format!("r/pg:{to}"),
                "digest": null}, "reasons": [], "rest": ""})
        };
        let plan = json!({"v": 1, "id": "", "created": "", "group": "stack/s", "parent": seq - 1, "kind": "pin",
            "units": [unit("n1"), unit("n2")], "findings": []});
        serde_json::from_value(plan).unwrap()
    }

    fn offers(changes: &[Told]) -> [String; 2] {
        let mut history = GroupHistory::default();
        for change in changes {
            let (seq, hour, state, letters, ..) = change;
            let labels = [("pinnace.v", "1".to_owned()), ("pinnace.change", format!("c{seq}"))];
            let labels = labels.into_iter().chain([("pinnace.state", (*state).to_owned())]);
            let labels = labels.chain([("pinnace.units", (*letters).to_owned())]);
            let labels: BTreeMap<String, String> = labels.map(|(key, value)| (key.to_owned(), value)).collect();
            let at = Some(Time(hour * HOUR));
            let name = ticket_name(&GroupKey::parse("stack/s").unwrap(), *seq);
            history.learn_ticket(ChangeTicket::read("id", 1, at, &name, &labels).unwrap(), None);
            let (v, change, plan) = (1, format!("c{seq}"), plan(change));
            history.learn_record(
                &change.as_str().into(),
                Some(ChangeRecord { v, change: change.into(), plan, extra: serde_json::Map::new() }),
            );
        }
        let newest = history.newest().unwrap().clone();
        let plan = &newest.record.as_ref().unwrap().plan;
        let progress = Progress::of_ticket(&newest.ticket, 2);
        offers_when(plan, &progress, &history, &[], &[])
    }

    fn offers_when(
        plan: &Plan,
        progress: &Progress,
        history: &GroupHistory,
        edited: &[usize],
        contradicted: &[usize],
    ) -> [String; 2] {
        let [edited, contradicted] = &[edited, contradicted].map(|units| units.iter().copied().collect());
        let offered =
            CommandContext { plan, progress, history, edited, contradicted, past: None, asks: true, offset: 0 };
        [OperatorCommand::Continue, OperatorCommand::RollBack].map(|order| offer(order, offered))
    }

    #[test]
    fn services_that_another_client_changed_are_promised_nothing() {
        let plan = plan(&(1, 0, "running", "", "5", "6"));
        for (units, edited, contradicted, wanted) in [
            (
                "p-",
                &[0][..],
                &[][..],
                ["ask about n1, which another tool changed", "end the change: nothing has the new image"],
            ),
            ("p-", &[1], &[], ["set n1 to 6, then ask about n2, which another tool changed", "roll back n1 to 5"]),
            ("p-", &[], &[0], ["set n1, n2 to 6", "end the change: nothing has the new image"]),
            ("dp", &[], &[1], ["set n2 to 6", "roll back n1 to 5 (was failing)"]),
            ("d-", &[], &[0], ["set n2 to 6", "end the change: nothing has the new image"]),
            ("U-", &[], &[0], ["set n2 to 6", "keep every service as is, and end the change"]),
            // Another tool made the update, so the change skips that service.
            ("--", &[0], &[0], ["set n1, n2 to 6", "keep every service as is, and end the change"]),
        ] {
            let mut progress = Progress::new(2);
            let mut plan = plan.clone();
            plan.steps[0].image_mut().unwrap().track_record.failed = units == "dp";
            for (unit, letter) in progress.steps.iter_mut().zip(units.chars()) {
                unit.state = StepState::from_letter(letter).unwrap();
            }
            let offers = offers_when(&plan, &progress, &GroupHistory::default(), edited, contradicted);
            assert_eq!(offers, wanted, "{units} {edited:?} {contradicted:?}");
        }
    }

    #[test]
    fn a_verb_ends_the_change_where_a_console_asks() {
        let mut plan = plan(&(1, 0, "running", "", "5", "6"));
        let (progress, history) = (Progress::new(2), GroupHistory::default());
        let mut offers = |edited: usize, kind: PlanKind| {
            plan.kind = kind;
            let (edited, contradicted) = (&[edited].into(), &BTreeSet::new());
            let (plan, progress, history) = (&plan, &progress, &history);
            let offered =
                CommandContext { plan, progress, history, edited, contradicted, past: None, asks: false, offset: 0 };
            offer(OperatorCommand::Continue, offered)
        };
        let end = "end the change: another tool changed";
        assert_eq!(offers(0, PlanKind::Pin), format!("{end} n1, and n2 would be left as is"));
        assert_eq!(offers(1, PlanKind::Pin), format!("set n1 to 6, then {end} n2"));
        assert_eq!(offers(0, PlanKind::Rollback), format!("set n2 to 6, then {end} n1"));
    }

    #[test]
    fn nodes_go_to_the_availability_that_remains_and_tasks_do_not_return() {
        let unit = |name: &str, from: &str, to: &str| {
            json!({"object": "node", "service": name, "service_id": name, "member": name, "node": "", "action": "new",
                "from": {"image": "", "digest": null}, "to": {"image": "", "digest": null}, "reasons": [], "rest": "",
                "edits": [{"path": "/Availability", "before": from, "after": to}]})
        };
        let units = [
            unit("a", "active", "pause"),
            unit("b", "active", "pause"),
            unit("a", "pause", "drain"),
            unit("b", "pause", "drain"),
        ];
        let plan = json!({"v": 2, "id": "", "created": "", "group": "swarm/nodes", "parent": 0, "kind": "node",
            "units": units, "findings": []});
        let plan: Plan = serde_json::from_value(plan).unwrap();
        let (mut progress, history) = (Progress::new(4), GroupHistory::default());
        let offers = |progress: &Progress| offers_when(&plan, progress, &history, &[], &[]);
        assert_eq!(offers(&progress), ["set a, b to drain", "end the change: no node was changed"]);
        for unit in [0, 1, 2] {
            progress.steps[unit].state = StepState::Done;
        }
        let back = "roll back a, b to active; tasks that moved away do not move back";
        assert_eq!(offers(&progress), ["set b to drain", back]);
    }

    #[test]
    fn a_host_is_named_only_where_it_tells_instances_apart() {
        for (service, member, wanted) in [("shop_api", "api", "api"), ("storefront-n1-host-2", "n1", "n1 on host-2")] {
            let unit = json!({"service": service, "service_id": "", "member": member, "node": "host-2", "action": "new",
                "from": {"image": "", "digest": null}, "to": {"image": "", "digest": null}, "reasons": [], "rest": ""});
            assert_eq!(serde_json::from_value::<Step>(unit).unwrap().short_name(), wanted);
        }
    }

    #[test]
    fn choices_tell_how_the_images_fared() {
        let there = (1, 0, "done", "dd", "5", "6");
        for (changes, wanted) in [
            (vec![(1, 0, "running", "d-", "5", "6")], ["set n2 to 6", "roll back n1 to 5"]),
            (
                vec![there, (2, 48, "failed", "fU", "6", "7"), (3, 51, "running", "p-", "7", "6")],
                ["set n1, n2 to 6 (ran at least 2d)", "roll back n1 to 7 (failed 00:00)"],
            ),
            (
                vec![there, (2, 5, "failed", "UU", "6", "7"), (3, 51, "detached", "d-", "6", "8")],
                ["set n2 to 8", "roll back n1 to 6 (ran at least 2d)"],
            ),
            (
                vec![there, (2, 48, "running", "dd", "6", "7")],
                ["end the change: nothing is left to do", "roll back n1, n2 to 6 (ran at least 2d)"],
            ),
            (vec![(1, 0, "running", "--", "5", "6")], ["set n1, n2 to 6", "end the change: nothing has the new image"]),
        ] {
            assert_eq!(offers(&changes), wanted, "{changes:?}");
        }
    }
}
