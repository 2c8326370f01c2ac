//! Tests of which task histories are read.

use super::*;
use pinnace_core::sample;
use pinnace_core::swarm::UpdateStatus;

#[test]
fn histories_are_for_trouble() {
    let mut notes = TaskPollSelector::default();
    let well = sample::service("well", "i:1");
    let mut ill = sample::service("ill", "i:1");
    ill.running = Some(0);
    let mut paused = sample::service("paused", "i:1");
    paused.update =
        Some(UpdateStatus { state: UpdateState::Paused, message: String::new(), started: None, completed: None });
    let all = [well.clone(), ill.clone(), paused];
    assert_eq!(notes.services(&all), ["ill-id", "paused-id"]);
    assert!(notes.services(&all).is_empty());
    ill.running = Some(1);
    assert_eq!(notes.services(std::slice::from_ref(&ill)), ["ill-id"]);
    assert!(notes.services(&[ill]).is_empty());
    assert_eq!(notes.view(&BTreeSet::from(["well-id".to_owned()])), ["well-id"]);
    let moved = Service { index: 11, ..well };
    assert_eq!(notes.services(&[moved]), ["well-id"]);
}

#[test]
fn a_task_younger_than_the_change_tells_of_an_end() {
    let mut notes = TaskPollSelector::default();
    let service = sample::service("web", "i:1");
    notes.services(std::slice::from_ref(&service));
    let old = sample::task("t1", &service, "a", TaskState::Running, 3600);
    let fresh = sample::task("t2", &service, "a", TaskState::Running, 60);
    assert!(notes.running(None, std::slice::from_ref(&old)).is_empty());
    assert_eq!(notes.running(None, &[old.clone(), fresh.clone()]), ["web-id"]);
    assert!(notes.running(None, &[old, fresh]).is_empty());
}

#[test]
fn trouble_is_read_again_when_its_tasks_change() {
    let mut notes = TaskPollSelector::default();
    let service = Service { running: Some(0), ..sample::service("web", "i:1") };
    assert_eq!(notes.services(std::slice::from_ref(&service)), ["web-id"]);
    let mut task = sample::task("t1", &service, "a", TaskState::Preparing, 3600);
    assert_eq!(notes.running(None, std::slice::from_ref(&task)), ["web-id"]);
    task.state = TaskState::Starting;
    assert_eq!(notes.running(None, std::slice::from_ref(&task)), ["web-id"]);
    assert_eq!(notes.running(None, &[]), ["web-id"]);
    assert_eq!(notes.running(None, &[]), ["web-id"], "a task that waits out its restart delay is in no list");
}

#[test]
fn in_an_outage_services_out_of_view_take_turns() {
    let mut notes = TaskPollSelector::default();
    let short = |nth| Service { running: Some(0), ..sample::service(&format!("s{nth:03}"), "i:1") };
    assert_eq!(notes.services(&(0..250).map(short).collect::<Vec<_>>()).len(), 250, "all of them once");
    notes.view(&BTreeSet::from(["s007-id".to_owned()]));
    let mut read = BTreeMap::<String, usize>::new();
    for _ in 0..5 {
        let wanted = notes.running(None, &[]);
        assert_eq!(wanted.len(), 1 + TURN_SERVICES);
        for id in wanted {
            *read.entry(id).or_default() += 1;
        }
    }
    assert_eq!(read.remove("s007-id"), Some(5));
    assert!(read.len() == 249 && read.values().all(|times| (2..=3).contains(times)), "{read:?}");
}

#[test]
fn large_services_take_turns_by_their_slots() {
    let mut notes = TaskPollSelector::default();
    let short =
        |nth| Service { running: Some(99), desired: Some(100), ..sample::service(&format!("s{nth:03}"), "i:1") };
    let ids = notes.services(&(0..100).map(short).collect::<Vec<_>>());
    notes.view(&ids[..40].iter().cloned().collect());
    let mut read = BTreeMap::<String, usize>::new();
    for _ in 0..6 {
        let slice = notes.slice();
        let wanted = notes.running(slice.as_deref(), &[]);
        assert_eq!(wanted.len(), 20);
        for id in wanted {
            *read.entry(id).or_default() += 1;
        }
    }
    assert_eq!(read.len(), 100, "{read:?}");
}

#[test]
fn a_task_that_ended_between_two_lists_is_looked_for() {
    let mut notes = TaskPollSelector::default();
    let service = Service { running: Some(1), desired: Some(1), ..sample::service("web", "i:1") };
    assert!(notes.services(std::slice::from_ref(&service)).is_empty());
    assert_eq!(notes.running(None, &[]), ["web-id"]);
    assert!(notes.running(None, &[]).is_empty(), "once: the next list of services says how many run");
}

#[test]
fn a_crash_loop_that_no_count_shows_is_looked_for() {
    let of = |mode, running, completed| Service {
        mode,
        running: Some(running),
        desired: Some(running),
        completed: Some(completed),
        ..sample::service("web", "i:1")
    };
    for (service, again) in [
        // One of two tasks waits for its restart delay, and the engine does not count it.
        (of(ServiceMode::Global, 1, 0), true),
        (of(ServiceMode::Global, 2, 0), false),
        (of(ServiceMode::GlobalJob, 0, 0), true),
        (of(ServiceMode::GlobalJob, 0, 2), false),
        (of(ServiceMode::ReplicatedJob(2), 1, 1), true),
        (of(ServiceMode::ReplicatedJob(2), 0, 2), false),
    ] {
        let mut notes = TaskPollSelector::default();
        notes.nodes(&[sample::node("a"), sample::node("b")]);
        notes.services(std::slice::from_ref(&service));
        notes.running(None, &[]);
        assert_eq!(!notes.running(None, &[]).is_empty(), again, "{service:?}");
    }
}

#[test]
fn nodes_are_read_again_until_every_manager_is_reachable() {
    let mut manager = sample::node("a");
    let mut notes = TaskPollSelector::default();
    for (reach, is_lost) in [("reachable", false), ("unreachable", true), ("reachable", false)] {
        manager.reachability = Some(reach.into());
        notes.nodes(std::slice::from_ref(&manager));
        assert_eq!(notes.has_lost_node, is_lost, "{reach}");
    }
}

#[test]
fn tasks_that_cannot_be_read_are_counted_over_all_slices() {
    let of = |ids: &[&str]| ids.iter().map(|id| (*id).to_owned()).collect::<Vec<_>>();
    let mut notes = TaskPollSelector::default();
    assert_eq!(notes.unreadable_tasks(None, 3), 3);
    let mut notes = TaskPollSelector::default();
    for (ids, count, all) in
        [(of(&["a", "b"]), 2, 2), (of(&["c", "d"]), 1, 3), (of(&["a", "b", "c"]), 1, 1), (of(&["d"]), 1, 2)]
    {
        assert_eq!(notes.unreadable_tasks(Some(&ids), count), all, "{ids:?}");
    }
    assert_eq!(notes.unreadable_tasks(None, 0), 0);
}

#[test]
fn many_tasks_are_listed_in_slices() {
    let mut notes = TaskPollSelector::default();
    let services: Vec<_> =
        (0..1000).map(|at| Service { running: Some(9), ..sample::service(&format!("s{at:04}"), "i:1") }).collect();
    assert_eq!(notes.slice(), None);
    notes.services(&services);
    let mut seen = BTreeSet::new();
    let mut turns = 0;
    while seen.len() < 1000 {
        let slice = notes.slice().unwrap();
        assert!(slice.len() <= 223);
        seen.extend(slice);
        turns += 1;
    }
    assert_eq!(turns, 5);
}

#[test]
fn trouble_does_not_wait_for_its_slice() {
    let mut notes = TaskPollSelector::default();
    let named = |name| sample::service(name, "i:1");
    let update = |state| Some(UpdateStatus { state, message: String::new(), started: None, completed: None });
    let listed = named("listed");
    notes.services(&[
        listed.clone(),
        named("healthy"),
        named("stopping"),
        Service { running: Some(0), ..named("short") },
        Service { update: update(UpdateState::Updating), ..named("updating") },
        Service { update: update(UpdateState::Updating), ..named("updating-out-of-view") },
        Service { update: update(UpdateState::RollbackCompleted), ..named("rolled-back") },
    ]);
    notes.view(&["healthy-id", "updating-id", "rolled-back-id"].map(str::to_owned).into());
    let task = sample::task("t1", &listed, "a", TaskState::Running, 3600);
    notes.history("stopping-id", &[Task { desired: TaskState::Shutdown, ..task.clone() }]);
    assert_eq!(notes.running(Some(&[listed.id]), &[task]), ["updating-id", "short-id", "stopping-id"]);
}

#[test]
fn histories_in_view_are_read_first_and_in_lists_of_bounded_size() {
    let mut notes = TaskPollSelector::default();
    let failing = |at| Service { running: Some(0), desired: Some(10), ..sample::service(&format!("s{at:03}"), "i:1") };
    let mut due: BTreeSet<String> = notes.services(&(0..500).map(failing).collect::<Vec<_>>()).into_iter().collect();
    notes.view(&BTreeSet::from(["healthy-id".to_owned(), "s499-id".to_owned()]));
    let next = notes.next_histories(&mut due);
    assert_eq!(next[..2], ["s499-id", "s000-id"]);
    assert_eq!((next.len(), due.len()), (40, 460));
}
