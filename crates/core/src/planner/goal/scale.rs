//! Plans scaling a service, and rolling back an earlier scale change.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::finding::{Code, Finding, FindingWithoutSubject, Severity};
use crate::history::landings;
use crate::image::registry::FactQuery;
use crate::journal::ChangeEntry;
use crate::plan::{
    CandidateNode, Direction, EndedSlots, ImageStep, Note, Plan, ReplicaTarget, Replicas, ScaleStep, Scope, SpecEdit,
    StartCount, Step, StepAction, StepKind, StepState, TaskImpact, counted_replicas,
};
use crate::planner::check::replicas;
use crate::planner::{Draft, Inputs};
use crate::swarm::{ChangeId, NodeLoads, REPLICAS, Service, ServiceMode, Task, member_of, scale_down};
use crate::text::clean;
use crate::text::command::Command;

struct NewNumber {
    /// The JSON value to write to the spec. `None` removes the field, which Docker treats as 1 replica.
    value: Option<Value>,
    /// The effective number of replicas after the step.
    count: u64,
    action: StepAction,
    reason: Note,
}

/// Adds a scale step for each service in `wanted`, which maps service names to replica counts.
pub(crate) fn scale(input: &Inputs<'_>, draft: &mut Draft<'_>, wanted: &BTreeMap<String, ReplicaTarget>) {
    let mut loads = input.world.loads();
    for (name, target) in wanted {
        let Some(service) = input.members().find(|service| service.name == *name) else {
            let message = format!("nothing to do: {} has no service `{}`", input.group, clean(name));
            draft.findings.push(Finding::new(Severity::Info, Code::NothingToDo, clean(name), message));
            continue;
        };
        let Some(now) = scalable(draft, service) else { continue };
        let (count, reason) = match target {
            ReplicaTarget::Count(count) => (*count, Note::Scales { from: now, to: *count }),
            ReplicaTarget::Start => before_stop(input, draft, service, now),
        };
        let to = NewNumber { value: Some(count.into()), count, action: StepAction::Update, reason };
        set_replicas(input, draft, service, now, to, &mut loads);
    }
}

/// Plans the rollback of the scale steps in `change`. A service that has been scaled to a different count since then
/// gets an error.
pub(crate) fn unscale(input: &Inputs<'_>, draft: &mut Draft<'_>, scope: &Scope, change: &ChangeId) {
    let world = input.world;

    let mut loads = world.loads();
    for (_, step) in input.plan_of(change).into_iter().flat_map(Plan::active) {
        let StepKind::Scale(scale) = &step.kind else { continue };
        let Replicas { from: before, to: after } = scale.replicas(Direction::Forward);
        let Some(service) = world.services.get(&scale.service).filter(|service| scope.holds(service)) else {
            continue;
        };
        let Some(now) = scalable(draft, service) else { continue };
        if now != before && now != after {
            let message = format!(
                "the service now has {}, not the {after} that this change set; another tool or a later change has \
                 scaled it",
                counted_replicas(now)
            );
            let hint = Command::Scale(service.name.clone(), before) + " scales it anyway";
            let found = FindingWithoutSubject::new(Severity::Error, Code::NoWayBack, message, hint);
            draft.findings.push(found.about(&[service], world));
        }
        let to = NewNumber {
            value: scale.edit.before.clone(),
            count: before,
            action: StepAction::Rollback,
            reason: Note::ReplicasRestored { from: now, to: before },
        };
        set_replicas(input, draft, service, now, to, &mut loads);
    }
}

/// Returns the service's current replica count. If the service is not in replicated mode, adds an error and returns
/// `None`.
fn scalable(draft: &mut Draft<'_>, service: &Service) -> Option<u64> {
    let ServiceMode::Replicated(now) = service.mode else {
        let why = forbids_scaling(service).unwrap_or("it has no replica count");
        let message = format!("{} cannot be scaled: {why}", clean(&service.name));
        let hint = "leave this service out";
        draft.findings.push(Finding::new(Severity::Error, Code::NotScalable, member_of(service), message).hint(hint));
        return None;
    };
    Some(now)
}

/// Finds the replica count that a stopped service had before it was stopped, with a note about the source. Searches the
/// journal one record at a time, and falls back to 1.
fn before_stop(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, now: u64) -> (u64, Note) {
    if now > 0 {
        return (now, Note::Starts(StartCount::NotStopped));
    }
    let history = input.history;
    for entry in history.newest_first().filter(|entry| !history.is_gone(entry)) {
        if entry.record.is_none() {
            draft.wants.insert(FactQuery::Record(entry.ticket.change.clone()));
            return (1, Note::Starts(StartCount::Unknown));
        }
        if let Some(count) = last_number(entry, service) {
            return (count, Note::Starts(StartCount::FromJournal));
        }
    }
    (1, Note::Starts(StartCount::Unknown))
}

fn set_replicas<'a>(
    input: &Inputs<'a>,
    draft: &mut Draft<'_>,
    service: &'a Service,
    now: u64,
    to: NewNumber,
    loads: &mut NodeLoads<'a>,
) {
    let NewNumber { value, count, action, reason } = to;
    if count == now {
        let message = format!("nothing to do: the service already has {}", counted_replicas(now));
        draft.findings.push(Finding::new(Severity::Info, Code::NothingToDo, member_of(service), message));
    }
    draft.want_history(input, service);
    let is_change = count != now;
    let action = if is_change { action } else { StepAction::None };
    let running = input.world.health(&service.id).map_or(now, |health| health.running.min(now));
    let edit = SpecEdit::new(REPLICAS, service.replicas.clone(), value);
    let (mut notes, mut lands) = (Vec::new(), Vec::new());
    if is_change {
        draft.findings.extend(replicas::check(input.group, service, now, count, input.world));
        if count > now {
            (notes, lands) = growth(input, draft, service, now, count, loads);
        } else {
            notes = shrinkage(input.world.tasks(&service.id), service, running, now, count);
        }
        if action == StepAction::Rollback {
            notes.push(Note::RollbackFailure { others_follow: false });
        } else if count > now {
            notes.push(Note::ReturnsToReplicas(now));
        }
    }
    let kind = match super::image_step(input, service, &service.editable_fields) {
        ImageStep { service, rest, from: image, track_record, .. } if is_change => {
            StepKind::Scale(ScaleStep { service, edit, rest, image, track_record, lands })
        }
        idle => StepKind::Image(idle),
    };
    let mut step = Step {
        member: member_of(service),
        hosts: input.world.hosts(service).join(","),

        effect: impact(running, now, count),
        ..Step::new(&service.name, action, kind)
    };
    if is_change {
        step.note(reason);
    }
    step.add_notes(notes);
    draft.steps.push(step);
}

/// Returns the notes for scaling a service up, and the nodes that have room for the new tasks. Warns if some tasks fit
/// on no node.
fn growth<'a>(
    input: &Inputs<'a>,
    draft: &mut Draft<'_>,
    service: &'a Service,
    now: u64,
    to: u64,
    loads: &mut NodeLoads<'a>,
) -> (Vec<Note>, Vec<CandidateNode>) {
    let added = to - now;
    let world = input.world;
    let (nodes, warning) = replicas::place(service, added, world, loads);
    draft.findings.extend(warning.map(|warning| warning.about(&[service], world)));
    if draft.is_image_gone(input, service) {
        let message = "the image can no longer be pulled, so new tasks only start on nodes that have it cached";
        let hint = "push the image again, or update to one that exists";
        let subject = member_of(service);
        draft.findings.push(Finding::new(Severity::Warning, Code::DigestGone, subject, message).hint(hint));
    }
    let mut lands = landings(world, input.group, service, service.image());
    lands.retain(|land| nodes.contains(&land.node));
    let runs_none = world.health(&service.id).is_some_and(|health| health.running == 0);
    let mut notes = vec![Note::AddsTasks { added, before: now, runs_none }];
    if lands.is_empty() {
        notes.push(Note::Room(nodes.iter().map(|name| clean(name)).collect()));
    }
    (notes, lands)
}

/// Returns the reason why a service cannot be scaled; `None` if scaling is possible.
pub fn forbids_scaling(service: &Service) -> Option<&'static str> {
    match service.mode {
        ServiceMode::Replicated(_) => None,
        ServiceMode::Global => Some("a global service runs one task per node, and has no replica count"),
        ServiceMode::ReplicatedJob(_) | ServiceMode::GlobalJob => {
            Some("a job runs to completion, and has no replica count")
        }
        ServiceMode::Other(_) => Some("pinnace does not know this service's mode"),
    }
}

/// Returns the service's last non-zero replica count in a change: the count that the change set, or else the count
/// before the change.
fn last_number(entry: &ChangeEntry, service: &Service) -> Option<u64> {
    let steps = entry.record.iter().flat_map(|record| record.plan.steps.iter().enumerate());
    let mut set = steps.filter(|(_, step)| step.is_on(&service.id));
    set.find_map(|(at, step)| {
        let Replicas { from: before, to: after } = step.replicas()?;
        let is_set = !matches!(entry.step_state(at), StepState::Untouched | StepState::RolledBack);
        [after, before].into_iter().skip(usize::from(!is_set)).find(|count| *count > 0)
    })
}

/// Counts the tasks that start, stop and keep running when a service's replica count changes from `now` to `to`.
/// `running` is the number of tasks that are actually running.
fn impact(running: u64, now: u64, to: u64) -> TaskImpact {
    TaskImpact {
        stays: running.min(to),
        starts: to.saturating_sub(now),
        ends: if running == 0 { 0 } else { now.saturating_sub(to) },
        ..TaskImpact::default()
    }
}

/// Describes which tasks end when a service is scaled down. `tasks` is the service's task history, and `running` is the
/// number of running tasks.
fn shrinkage(tasks: &[Task], service: &Service, running: u64, now: u64, to: u64) -> Vec<Note> {
    if running == 0 {
        return vec![Note::NoTaskRuns, Note::RemovesLogs(0)];
    }
    let slots_of = |tasks: &[&Task]| {
        let mut slots: Vec<String> = tasks.iter().filter_map(|task| task.slot).map(|slot| slot.to_string()).collect();
        slots.dedup();
        slots
    };
    let slots = scale_down(tasks, now, to)
        .map(|found| EndedSlots { ending: slots_of(&found.ends), staying: slots_of(&found.stays) });
    let ends = now - to;
    vec![
        Note::EndsTasks { ends, left: to, slots },
        Note::RemovesLogs(ends),
        Note::StopGrace { ends, grace: service.stop_grace },
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::admission::{Consent, plan_needs};
    use crate::change::{ChangeRecord, ChangeState};
    use crate::diagnosis::cause::default_rollback_target;
    use crate::history::TargetSearch;
    use crate::image::registry::Facts;
    use crate::journal::{ChangeTicket, TicketContent};
    use crate::plan::{Goal, PlanKind, PlanOptions, RollbackChoice};
    use crate::planner::{PlanDraft, plan};
    use crate::sample;
    use crate::swarm::{GroupKey, TaskState};
    use crate::world::{Observation, World};

    fn group() -> GroupKey {
        GroupKey::parse("service/web").unwrap()
    }

    /// Returns a world with one service of three replicas, whose history was read.
    fn world(change: impl Fn(&mut Service)) -> World {
        let mut world = World::default();
        world.apply(Observation::Nodes(["a", "b", "c"].map(sample::node).to_vec()), sample::NOW);
        world.apply(Observation::Tickets(Vec::new()), sample::NOW);
        world.apply(
            Observation::Sightings { group: group(), sightings: Vec::new(), known_here: [].into() },
            sample::NOW,
        );
        let mut service = sample::service("web", "r/web:1");
        (service.mode, service.replicas) = (ServiceMode::Replicated(3), Some(3.into()));
        change(&mut service);
        put(&mut world, service);
        world
    }

    fn put(world: &mut World, service: Service) {
        let ServiceMode::Replicated(count) = service.mode else {
            world.apply(Observation::Services(vec![service]), sample::NOW);
            return;
        };
        let task = |slot: u64| Task {
            slot: Some(slot),
            ..sample::task(
                &format!("t{slot}"),
                &service,
                ["a", "b", "c"][usize::try_from(slot % 3).unwrap()],
                TaskState::Running,
                900,
            )
        };
        let tasks = (1..=count).map(task).collect();
        world.apply(Observation::Services(vec![service.clone()]), sample::NOW);
        world.apply(Observation::Tasks { service: service.id, tasks }, sample::NOW);
    }

    fn to(target: ReplicaTarget) -> Goal {
        Goal::Scale { group: group(), replicas: [("web".to_owned(), target)].into() }
    }

    fn draft(world: &World, goal: &Goal) -> PlanDraft {
        plan(goal, &PlanOptions::default(), world, &sample::unanswered(&["r/web:1"]), sample::NOW)
    }

    /// Applies a plan to the world, as the executor and the engine would.
    fn carry_out(world: &mut World, plan: &crate::plan::Plan, state: ChangeState, step: StepState) -> String {
        let seq = plan.parent + 1;
        let change = format!("change-{seq}");
        let labels = TicketContent {
            group: plan.group.to_string(),
            beat: 1,
            state,
            units: vec![step],
            by: "root".into(),
            at: Some(sample::NOW),
            ..TicketContent::default()
        };
        let ticket = ChangeTicket {
            config: change.clone(),
            index: 1,
            seq,
            v: plan.v,
            change: change.clone().into(),
            group_hash: plan.group.hash(),
            labels,
            ..ChangeTicket::default()
        };
        world.apply(Observation::ChangeTicket(Box::new(ticket)), sample::NOW);
        let record = ChangeRecord {
            v: plan.v,
            change: change.clone().into(),
            plan: plan.clone(),
            extra: serde_json::Map::new(),
        };
        world.apply(Observation::Record { change: change.clone().into(), record: Some(Box::new(record)) }, sample::NOW);
        if let (Some(Replicas { to, .. }), StepState::Done) = (plan.steps[0].replicas(), step) {
            set(world, to);
        }
        change
    }

    fn set(world: &mut World, count: u64) {
        let mut service = world.services["web-id"].clone();
        (service.mode, service.replicas) = (ServiceMode::Replicated(count), Some(count.into()));
        service.previous = Some(service.editable_fields.clone());
        put(world, service);
    }

    fn messages(draft: &PlanDraft) -> String {
        draft.plan.findings.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")
    }

    #[test]
    fn one_field_is_edited_and_the_plan_names_what_starts_and_ends() {
        let world = world(|_| ());
        let up = draft(&world, &to(ReplicaTarget::Count(5)));
        assert!(up.wants.is_empty() && up.plan.findings.is_empty(), "{up:?}");
        let step = &up.plan.steps[0];
        assert_eq!((up.plan.kind, step.action), (PlanKind::Scale, StepAction::Update));
        assert_eq!(
            step.edits(),
            [SpecEdit { path: REPLICAS.into(), before: Some(3.into()), after: Some(5.into()), kept: false }]
        );
        assert_eq!(step.service().unwrap().from, step.service().unwrap().to);
        assert_eq!(step.effect.describe(), "2 tasks start, 3 keep running");
        assert_eq!(step.effect_texts()[0], "2 tasks start, the current ones stay");
        let nodes: Vec<&str> = step.service().unwrap().lands.iter().map(|land| land.node.as_str()).collect();
        assert!(nodes == ["a", "b", "c"] || step.effect_texts()[1] == "room on a, b, c", "{step:?}");
        assert_eq!(plan_needs(&up, &Consent::default()).first(), None);
        let down = draft(&world, &to(ReplicaTarget::Count(1)));
        assert_eq!(down.plan.steps[0].effect_texts()[0], "2 tasks end: slots 2, 3; slot 1 stays");
        assert!(down.plan.steps[0].effect_texts()[1].contains("logs"));
        let same = draft(&world, &to(ReplicaTarget::Count(3)));
        assert!(same.plan.has_nothing_to_do() && messages(&same).contains("the service already has 3 replicas"));
    }

    #[test]
    fn of_a_service_without_a_running_task_none_stays_and_none_ends() {
        let mut world = world(|_| ());
        let service = world.services["web-id"].clone();
        let ended = |slot: u64| Task {
            slot: Some(slot),
            ..sample::task(&format!("t{slot}"), &service, "a", TaskState::Complete, 900)
        };
        let tasks = (1..=3).map(ended).collect();
        world.apply(Observation::Tasks { service: service.id.clone(), tasks }, sample::NOW);
        let up = draft(&world, &to(ReplicaTarget::Count(4))).plan;
        assert_eq!(
            (up.steps[0].effect.describe(), up.steps[0].effect_texts()[0]),
            ("1 task starts".into(), "1 task starts, none is running now")
        );
        let stop = draft(&world, &to(ReplicaTarget::Count(0))).plan;
        assert_eq!(
            (stop.steps[0].effect.describe(), stop.steps[0].effect_texts()[0]),
            ("no task is running".into(), "no task is running")
        );
        assert!(!stop.steps[0].effect_texts().concat().contains("to stop"), "{:?}", stop.steps[0].effect_texts());
    }

    #[test]
    fn an_absent_number_is_one_and_comes_back_absent() {
        let mut world = world(|service| (service.mode, service.replicas) = (ServiceMode::Replicated(1), None));
        let up = draft(&world, &to(ReplicaTarget::Count(2))).plan;
        assert_eq!(
            (up.steps[0].edits()[0].before.as_ref(), up.steps[0].replicas()),
            (None, Some(Replicas { from: 1, to: 2 }))
        );
        let change = carry_out(&mut world, &up, ChangeState::Done, StepState::Done);
        let goal = Goal::Back { group: group(), scope: Scope::Group, to: Some(RollbackChoice::Change(change.into())) };
        let back = draft(&world, &goal).plan;
        let edit = &back.steps[0].edits()[0];
        assert_eq!((edit.before.as_ref(), edit.after.as_ref()), (Some(&2.into()), None));
    }

    #[test]
    fn a_start_brings_back_the_number_that_the_journal_has() {
        let mut world = world(|_| ());
        let stop = draft(&world, &to(ReplicaTarget::Count(0))).plan;
        assert_eq!(stop.steps[0].label(), "stop");
        carry_out(&mut world, &stop, ChangeState::Done, StepState::Done);
        let start = draft(&world, &to(ReplicaTarget::Start)).plan;
        assert_eq!((start.steps[0].replicas(), start.steps[0].label()), (Some(Replicas { from: 0, to: 3 }), "start"));
        // If no change in the journal mentions the service, the earlier count is not guessed.
        let mut unknown = self::world(|service| service.mode = ServiceMode::Replicated(0));
        let start = draft(&unknown, &to(ReplicaTarget::Start)).plan;
        assert!(
            start.steps[0].replicas() == Some(Replicas { from: 3, to: 1 })
                && start.steps[0].notes[0].text.contains("count is not known")
        );
        set(&mut unknown, 4);
        assert!(draft(&unknown, &to(ReplicaTarget::Start)).plan.has_nothing_to_do());
    }

    #[test]
    fn a_change_is_taken_back_unless_the_number_is_not_its_own_any_more() {
        let mut world = world(|_| ());
        let up = draft(&world, &to(ReplicaTarget::Count(5))).plan;
        let change = carry_out(&mut world, &up, ChangeState::Done, StepState::Done);
        let goal = Goal::Back { group: group(), scope: Scope::Group, to: Some(RollbackChoice::Change(change.into())) };
        let back = draft(&world, &goal).plan;
        assert_eq!(
            (back.steps[0].replicas(), back.steps[0].action),
            (Some(Replicas { from: 5, to: 3 }), StepAction::Rollback)
        );
        assert!(back.is_rollback() && !up.is_rollback() && back.kind == PlanKind::Scale);
        set(&mut world, 7);
        let late = draft(&world, &goal);
        assert_eq!(late.plan.steps[0].action, StepAction::Blocked);
        assert!(
            messages(&late).contains("the service now has 7 replicas, not the 5 that this change set"),
            "{}",
            messages(&late)
        );
        set(&mut world, 3);
        assert!(draft(&world, &goal).plan.has_nothing_to_do(), "it is back already");
    }

    #[test]
    fn the_way_back_to_an_image_passes_over_numbers_of_replicas() {
        let mut world = world(|service| service.previous = Some(sample::editable_fields("r/web:0")));
        let service = world.services["web-id"].clone();
        let old = Task { image: "r/web:0".into(), ..sample::task("old", &service, "a", TaskState::Shutdown, 900) };
        let tasks = world.tasks(&"web-id".into()).iter().cloned().chain([Task {
            editable_fields: sample::editable_fields("r/web:0").into(),
            desired: TaskState::Shutdown,
            ..old
        }]);
        let tasks = tasks.collect();
        world.apply(Observation::Tasks { service: service.id.clone(), tasks }, sample::NOW);
        let target = |world: &World| match default_rollback_target(world, &Facts::default(), &world.services["web-id"])
        {
            TargetSearch::Found(way) => way.editable_fields.image,
            other => panic!("{other:?}"),
        };
        assert_eq!(target(&world), "r/web:0");
        for (count, state) in [(5, StepState::Done), (2, StepState::Failed)] {
            let plan = draft(&world, &to(ReplicaTarget::Count(count))).plan;
            carry_out(
                &mut world,
                &plan,
                if state == StepState::Done { ChangeState::Done } else { ChangeState::Failed },
                state,
            );
            let tasks = [Task {
                image: "r/web:0".into(),
                editable_fields: sample::editable_fields("r/web:0").into(),
                desired: TaskState::Shutdown,
                ..sample::task("old", &service, "a", TaskState::Shutdown, 900)
            }];
            let tasks = world.tasks(&"web-id".into()).iter().cloned().chain(tasks).collect();
            world.apply(Observation::Tasks { service: service.id.clone(), tasks }, sample::NOW);
            assert_eq!(target(&world), "r/web:0", "after {count}");
            assert!(
                !crate::history::failed_here(&world, &service, "r/web:1"),
                "a failed scale says nothing of the image"
            );
        }
    }

    #[test]
    fn what_has_no_number_says_so() {
        for (mode, why) in
            [(ServiceMode::Global, "one task per node"), (ServiceMode::ReplicatedJob(2), "a job runs to completion")]
        {
            let world = world(|service| service.mode = mode.clone());
            let draft = draft(&world, &to(ReplicaTarget::Count(2)));
            assert!(draft.plan.steps.is_empty() && !plan_needs(&draft, &Consent::default()).is_empty());
            assert!(messages(&draft).contains(why), "{}", messages(&draft));
        }
    }
}
