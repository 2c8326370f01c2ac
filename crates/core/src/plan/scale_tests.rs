//! Tests of plans that set the number of replicas.

use super::*;
use crate::history::{TargetSearch, way_back};
use crate::journal::{ChangeSlot, ChangeState, SlotContent};
use crate::plan::{ChangeRecord, Consent, Goal, PlanDraft, PlanOptions, RollbackChoice, plan};
use crate::registry::Facts;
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
    world.apply(Observation::Slots(Vec::new()), sample::NOW);
    world.apply(Observation::Sightings { group: group(), sightings: Vec::new(), known_here: [].into() }, sample::NOW);
    let mut service = sample::service("web", "r/web:1");
    (service.mode, service.replicas) = (ServiceMode::Replicated(3), Some(3.into()));
    change(&mut service);
    put(&mut world, service);
    world
}

/// Adds a service with a running task for each replica.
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
fn carry_out(world: &mut World, plan: &crate::plan::Plan, state: ChangeState, unit: UnitState) -> String {
    let seq = plan.parent + 1;
    let change = format!("change-{seq}");
    let labels = SlotContent {
        group: plan.group.to_string(),
        owner: String::new(),
        beat: 1,
        state,
        units: vec![unit],
        post: None,
        by: "root".into(),
        why: String::new(),
        at: Some(sample::NOW),
        sum: String::new(),
        home: String::new(),
        extra: BTreeMap::new(),
    };
    let slot = ChangeSlot {
        config: change.clone(),
        index: 1,
        created: None,
        written: None,
        seq,
        v: plan.v,
        change: change.clone(),
        group_hash: plan.group.hash(),
        labels,
    };
    world.apply(Observation::ChangeSlot(Box::new(slot)), sample::NOW);
    let record = ChangeRecord { v: plan.v, change: change.clone(), plan: plan.clone(), extra: serde_json::Map::new() };
    world.apply(Observation::Record { change: change.clone(), record: Some(Box::new(record)) }, sample::NOW);
    if let (Some((_, to)), UnitState::Done) = (plan.units[0].replicas(), unit) {
        set(world, to);
    }
    change
}

fn set(world: &mut World, count: u64) {
    let mut service = world.services["web-id"].clone();
    (service.mode, service.replicas) = (ServiceMode::Replicated(count), Some(count.into()));
    service.previous = Some(service.places.clone());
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
    let unit = &up.plan.units[0];
    assert_eq!((up.plan.v, up.plan.kind, unit.action), (2, PlanKind::Scale, UnitAction::Update));
    assert_eq!(
        unit.edits,
        [SpecEdit { path: REPLICAS.into(), before: Some(3.into()), after: Some(5.into()), kept: false }]
    );
    assert_eq!(unit.from, unit.to);
    assert_eq!(unit.effect.describe(), "2 start, 3 stay");
    assert_eq!(unit.notes[0], "2 tasks start, the present ones stay");
    let nodes: Vec<&str> = unit.lands.iter().map(|land| land.node.as_str()).collect();
    assert!(nodes == ["a", "b", "c"] || unit.notes[1] == "room on a, b, c", "{unit:?}");
    assert_eq!(up.obstacle(Consent::default()), None);
    let down = draft(&world, &to(ReplicaTarget::Count(1)));
    assert_eq!(down.plan.units[0].notes[0], "2 tasks end: slots 2, 3; slot 1 stays");
    assert!(down.plan.units[0].notes[1].contains("logs"));
    let same = draft(&world, &to(ReplicaTarget::Count(3)));
    assert!(same.plan.has_nothing_to_do() && messages(&same).contains("it has 3 replicas already"));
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
        (up.units[0].effect.describe(), &*up.units[0].notes[0]),
        ("1 start, 0 stay".into(), "1 task starts, none runs now")
    );
    let stop = draft(&world, &to(ReplicaTarget::Count(0))).plan;
    assert_eq!(
        (stop.units[0].effect.describe(), &*stop.units[0].notes[0]),
        ("no task runs".into(), "no task runs now")
    );
    assert!(!stop.units[0].notes.concat().contains("to stop"), "{:?}", stop.units[0].notes);
}

#[test]
fn an_absent_number_is_one_and_comes_back_absent() {
    let mut world = world(|service| (service.mode, service.replicas) = (ServiceMode::Replicated(1), None));
    let up = draft(&world, &to(ReplicaTarget::Count(2))).plan;
    assert_eq!((up.units[0].edits[0].before.as_ref(), up.units[0].replicas()), (None, Some((1, 2))));
    let change = carry_out(&mut world, &up, ChangeState::Done, UnitState::Done);
    let goal = Goal::Back { group: group(), scope: Scope::Group, to: Some(RollbackChoice::Change(change)) };
    let back = draft(&world, &goal).plan;
    let edit = &back.units[0].edits[0];
    assert_eq!((edit.before.as_ref(), edit.after.as_ref()), (Some(&2.into()), None));
}

#[test]
fn a_start_brings_back_the_number_that_the_journal_has() {
    let mut world = world(|_| ());
    let stop = draft(&world, &to(ReplicaTarget::Count(0))).plan;
    assert_eq!(stop.units[0].scale_label(), Some("stop"));
    carry_out(&mut world, &stop, ChangeState::Done, UnitState::Done);
    let start = draft(&world, &to(ReplicaTarget::Start)).plan;
    assert_eq!((start.units[0].replicas(), start.units[0].scale_label()), (Some((0, 3)), Some("start")));
    // Without a change that names it, nothing is guessed.
    let mut unknown = self::world(|service| service.mode = ServiceMode::Replicated(0));
    let start = draft(&unknown, &to(ReplicaTarget::Start)).plan;
    assert!(start.units[0].replicas() == Some((3, 1)) && start.units[0].reasons[0].contains("no change says"));
    set(&mut unknown, 4);
    assert!(draft(&unknown, &to(ReplicaTarget::Start)).plan.has_nothing_to_do());
}

#[test]
fn a_change_is_taken_back_unless_the_number_is_not_its_own_any_more() {
    let mut world = world(|_| ());
    let up = draft(&world, &to(ReplicaTarget::Count(5))).plan;
    let change = carry_out(&mut world, &up, ChangeState::Done, UnitState::Done);
    let goal = Goal::Back { group: group(), scope: Scope::Group, to: Some(RollbackChoice::Change(change)) };
    let back = draft(&world, &goal).plan;
    assert_eq!((back.units[0].replicas(), back.units[0].action), (Some((5, 3)), UnitAction::Rollback));
    assert!(back.is_rollback() && !up.is_rollback() && back.kind == PlanKind::Scale);
    set(&mut world, 7);
    let late = draft(&world, &goal);
    assert_eq!(late.plan.units[0].action, UnitAction::Blocked);
    assert!(messages(&late).contains("it has 7 replicas now, not the 5 that this change set"), "{}", messages(&late));
    set(&mut world, 3);
    assert!(draft(&world, &goal).plan.has_nothing_to_do(), "it is back already");
}

#[test]
fn the_way_back_to_an_image_passes_over_numbers_of_replicas() {
    let mut world = world(|service| service.previous = Some(sample::places("r/web:0")));
    let service = world.services["web-id"].clone();
    let old = Task { image: "r/web:0".into(), ..sample::task("old", &service, "a", TaskState::Shutdown, 900) };
    let tasks = world.tasks("web-id").iter().cloned().chain([Task {
        places: sample::places("r/web:0").into(),
        desired: TaskState::Shutdown,
        ..old
    }]);
    let tasks = tasks.collect();
    world.apply(Observation::Tasks { service: service.id.clone(), tasks }, sample::NOW);
    let target = |world: &World| match way_back(world, &Facts::default(), &group(), &world.services["web-id"]) {
        TargetSearch::Found(way) => way.places.image,
        other => panic!("{other:?}"),
    };
    assert_eq!(target(&world), "r/web:0");
    for (count, state) in [(5, UnitState::Done), (2, UnitState::Failed)] {
        let plan = draft(&world, &to(ReplicaTarget::Count(count))).plan;
        carry_out(
            &mut world,
            &plan,
            if state == UnitState::Done { ChangeState::Done } else { ChangeState::Failed },
            state,
        );
        let tasks = [Task {
            image: "r/web:0".into(),
            places: sample::places("r/web:0").into(),
            desired: TaskState::Shutdown,
            ..sample::task("old", &service, "a", TaskState::Shutdown, 900)
        }];
        let tasks = world.tasks("web-id").iter().cloned().chain(tasks).collect();
        world.apply(Observation::Tasks { service: service.id.clone(), tasks }, sample::NOW);
        assert_eq!(target(&world), "r/web:0", "after {count}");
        assert!(
            !crate::history::failed_here(&world, &group(), &service, "r/web:1"),
            "a failed scale says nothing of the image"
        );
    }
}

#[test]
fn what_has_no_number_says_so() {
    for (mode, why) in [(ServiceMode::Global, "each of its nodes"), (ServiceMode::ReplicatedJob(2), "it is a job")] {
        let world = world(|service| service.mode = mode.clone());
        let draft = draft(&world, &to(ReplicaTarget::Count(2)));
        assert!(draft.plan.units.is_empty() && draft.obstacle(Consent::default()).is_some());
        assert!(messages(&draft).contains(why), "{}", messages(&draft));
    }
}
