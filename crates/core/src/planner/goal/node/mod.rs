//! Plans changes to nodes: their availability, their role, and their removal. Start at `nodes`, or at `nodes_back` for
//! a rollback. `labels` plans edits of node labels.

pub(super) mod labels;

use std::collections::{BTreeMap, BTreeSet};

use crate::diagnosis::rejections;
use crate::finding::{Code, Finding, Severity};
use crate::history::{landings, nodes_by_text};
use crate::image::registry::FactQuery;
use crate::plan::{
    Direction, NodeAction, NodeStep, Note, RollbackChoice, SpecEdit, Step, StepAction, StepKind, TaskFate,
    TaskForecast, TaskImpact, at_most,
};
use crate::planner::drain_forecast::queries;
use crate::planner::goal::node::labels::label_node;
use crate::planner::goal::rollback::named_targets::refuses_as_ambiguous;
use crate::planner::{Draft, DrainForecast, Inputs, REJOIN, removal_obstacle, tasks_on};
use crate::swarm::{
    AVAILABILITY, Availability, ManagerVotes, Node, NodeId, NodeState, OwnTasks, Service, ServiceMode, TaskState,
    WHOLE_NODE,
};
use crate::text::clean;
use crate::text::hint::Hint;
use crate::world::exposure::Data;
use crate::world::rejections::Rejections;

pub(crate) type NodeTarget<'a> = (&'a Node, NodeAction);

/// Adds the steps that apply `action` to each node in `ids`. An unknown id gets an error.
pub(crate) fn nodes(input: &Inputs<'_>, draft: &mut Draft<'_>, ids: &[NodeId], action: NodeAction) {
    let mut targets = Vec::new();
    for id in ids {
        match input.world.nodes.get(id) {
            Some(node) => targets.push((node, action)),
            None => missing_node(draft, id),
        }
    }
    change_nodes(input, draft, &targets);
}

/// Plans the rollback of a node change, which restores each node's earlier availability, role and labels.
pub(crate) fn nodes_back(input: &Inputs<'_>, draft: &mut Draft<'_>, to: Option<&RollbackChoice>) {
    let history = input.history;
    let entry = match to {
        Some(RollbackChoice::Change(change)) => history.find(change),
        Some(RollbackChoice::Refresh(_)) => None,
        Some(RollbackChoice::Image(text)) if refuses_as_ambiguous(input, draft, text) => return,
        Some(RollbackChoice::Image(text) | RollbackChoice::Revision(text)) => history.find(text),
        None => history.newest_ended(),
    };
    let Some(entry) = entry.filter(|entry| entry.record.is_some() || !history.is_gone(entry)) else {
        let message = "there is no node change to undo";
        let hint = Hint::changes();
        return draft.findings.push(input.finding(Severity::Info, Code::NoWayBack, message).hint(hint));
    };
    let Some(record) = &entry.record else {
        draft.wants.insert(FactQuery::Record(entry.ticket.change.clone()));
        return;
    };
    let mut targets = Vec::new();
    let mut seen = BTreeSet::new();
    for (_, planned) in record.plan.active() {
        let Some(step) = planned.node() else { continue };
        if step.removes() {
            let message = "the node was removed from the swarm, which cannot be undone";
            let finding = Finding::new(Severity::Info, Code::NoWayBack, clean(&planned.member), message);
            draft.findings.push(finding.hint(REJOIN));
            continue;
        }
        if let Some(labels) = step.labels(Direction::Back) {
            label_node(input, draft, &step.node, &labels);
            continue;
        }
        // If a node was edited several times, the first edit has the value from before the change.
        if !seen.insert(&step.node) {
            continue;
        }
        let Some(edit) = step.edits.first() else { continue };
        let before = edit.before.as_ref().and_then(|value| value.as_str()).unwrap_or_default();
        match (input.world.nodes.get(&step.node), NodeAction::of_edit(&edit.path, before)) {
            (Some(node), Some(action)) => targets.push((node, action)),
            _ => missing_node(draft, &planned.name),
        }
    }
    change_nodes(input, draft, &targets);
}

pub(crate) fn missing_node(draft: &mut Draft<'_>, name: &str) {
    let finding = Finding::new(Severity::Error, Code::NodeUnusable, clean(name), "the swarm has no such node");
    draft.findings.push(finding.hint(Hint::nodes()));
}

fn change_nodes(input: &Inputs<'_>, draft: &mut Draft<'_>, targets: &[NodeTarget<'_>]) {
    let (done, open): (Vec<_>, Vec<_>) = targets.iter().copied().partition(|(node, action)| action.is_done(node));
    for (node, action) in done {
        let (path, value) = action.edit();
        let state = if path == AVAILABILITY {
            format!("availability is already `{value}`")
        } else {
            format!("is already a {value}")
        };
        let finding = Finding::new(Severity::Info, Code::NothingToDo, input.node_name(node), state);
        draft.findings.push(finding);
        let step = edit_step(input, node, vec![action.spec_edit(value)], Vec::new());
        draft.steps.push(Step { action: StepAction::None, ..step });
    }
    let leaving: BTreeSet<NodeId> =
        open.iter().filter(|(_, action)| *action == NodeAction::Drain).map(|(node, _)| node.id.clone()).collect();
    if !leaving.is_empty() {
        draft.wants.extend(queries(input.world, &leaving));
    }
    // Pause all nodes first, so that no task moves to a node that is drained next.
    let pauses =
        |node: &Node| leaving.len() > 1 && leaving.contains(&node.id) && node.availability == Availability::Active;
    for (node, _) in open.iter().filter(|(node, _)| pauses(node)) {
        let mut step = edit_step(input, node, vec![NodeAction::Pause.spec_edit("active")], Vec::new());
        step.note(Note::PausedFirst);
        draft.steps.push(step);
    }

    let forecast = DrainForecast::new(input.world, &leaving, input.now);
    for (node, action) in open {
        let before = match action.edit().0 {
            AVAILABILITY if pauses(node) => "pause",
            AVAILABILITY | WHOLE_NODE => node.availability.as_str(),
            _ => node.role.as_str(),
        };
        let mut tasks = if action == NodeAction::Drain { forecast.of_node(node) } else { Vec::new() };
        for task in &mut tasks {
            strand_if_image_unavailable(input, draft, task, node);
        }

        let mut step = edit_step(input, node, vec![action.spec_edit(before)], tasks);
        if action == NodeAction::Drain {
            note_drain(input, &mut step, node, &leaving);
        }
        step.add_notes(node_notes(input, node, action));
        draft.steps.push(step);
    }
}

/// Marks a moving task as possibly stranded if its image cannot be pulled and no other node is known to have the image.
pub(crate) fn strand_if_image_unavailable(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    task: &mut TaskForecast,
    node: &Node,
) {
    let world = input.world;
    let Some(service) = world.services.get(&task.service_id) else { return };
    let rejected = Rejections::of(world, service);
    draft.want_all(input, rejections::queries(world, input.facts, service, &rejected));
    if task.fate != TaskFate::Moves {
        return;
    }
    let (cause, places) = if draft.is_image_gone(input, service) {
        ("its image can no longer be pulled", landings(world, &task.group, service, service.image()))
    } else if rejections::lacks_credentials(input.facts, &rejected) && world.running_tasks(&service.id).next().is_some()
    {
        // Docker keeps only a few ended tasks, so some nodes' rejections may no longer be listed.
        ("its registry credentials do not work", nodes_by_text(world, &task.group, service, service.image()))
    } else {
        return;
    };
    let own = input.node_name(node);
    if !places.iter().any(|place| place.ran && place.node != own) {
        (task.fate, task.why) = (TaskFate::MayStrand, format!("{cause}, and no other node is known to have the image"));
    }
}

pub(crate) fn edit_step(input: &Inputs<'_>, node: &Node, edits: Vec<SpecEdit>, tasks: Vec<TaskForecast>) -> Step {
    let count = |is_meant: fn(TaskFate) -> bool| tasks.iter().filter(|task| is_meant(task.fate)).count() as u64;
    let effect = TaskImpact {
        restarts: count(TaskFate::stops),
        stays: count(|fate| fate == TaskFate::Stays),
        starts: count(|fate| fate == TaskFate::Starts),
        ..TaskImpact::default()
    };
    let step = NodeStep { node: node.id.clone(), edits, rest: node.rest.clone(), tasks };
    let step = Step::new(&node.hostname, StepAction::Update, StepKind::Node(step));
    Step { member: input.node_name(node), effect, ..step }
}

/// Returns notes on the effects of a node action, the most important first.
fn node_notes(input: &Inputs<'_>, node: &Node, action: NodeAction) -> Vec<Note> {
    match action {
        // A drained manager keeps its vote.
        NodeAction::Drain if node.reachability.is_some() => {
            vec![Note::StaysManager(ManagerVotes::new(input.world.nodes.values()).after_stop(node))]
        }
        NodeAction::Pause => vec![Note::TasksRunOn(tasks_on(input.world, &node.id).count()), Note::GlobalTasksWait],
        NodeAction::Activate => activation_notes(input, node),
        NodeAction::Remove => removal_notes(input, node),
        NodeAction::Drain | NodeAction::Promote | NodeAction::Demote => Vec::new(),
    }
}

fn note_drain(input: &Inputs<'_>, step: &mut Step, node: &Node, leaving: &BTreeSet<NodeId>) {
    if !input.world.nodes.values().any(|node| node.takes_tasks() && !leaving.contains(&node.id)) {
        step.note(Note::NoNodeLeft);
    }
    let count = step.effect.restarts;
    if node.state != NodeState::Ready {
        step.note(Note::NodeUnreachable(node.state.clone()));
    } else if count == 0 {
        step.note(Note::NoTaskStops);
    } else {
        let is_upper_bound = !at_most(step.forecast()).is_empty();
        step.add_notes([Note::TasksStopAtOnce { count, is_upper_bound }, Note::StopsBeforeReplacement]);
    }
}

/// Lists the services that may start tasks on a node once the node is active. Tasks that run elsewhere do not move
/// back.
fn activation_notes(input: &Inputs<'_>, node: &Node) -> Vec<Note> {
    let active = Node { availability: Availability::Active, ..node.clone() };
    let loads = input.world.loads();
    let mut names = Vec::new();
    for service in input.world.services.values() {
        let starts = if service.mode == ServiceMode::Global {
            !tasks_on(input.world, &node.id).any(|(own, _)| own.id == service.id)
        } else {
            let mut tasks = input.world.tasks(&service.id).iter();
            tasks.any(|task| task.desired <= TaskState::Running && task.state == TaskState::Pending)
        };
        let fits = || loads.refusal(&active, service, &service.editable_fields, OwnTasks::Stay).is_none();
        if starts && fits() && !Rejections::of(input.world, service).has(node) {
            names.push(clean(&service.name));
        }
    }
    let mut notes = vec![Note::TasksMayStart(names), Note::MovedTasksStay];
    if node.state != NodeState::Ready {
        notes.push(Note::NotReadyYet(node.state.clone()));
    }
    notes
}

/// The maximum number of services or labels that one note lists by name.
pub(super) const NAMED: usize = 5;

/// Returns notes on what is lost when a node is removed, such as tasks, local data and labels. The most important note
/// comes first.
fn removal_notes(input: &Inputs<'_>, node: &Node) -> Vec<Note> {
    if removal_obstacle(node).is_some() {
        return Vec::new();
    }
    let mut counted: BTreeMap<&str, &Service> = BTreeMap::new();
    let mut tasks = 0;
    for service in input.world.services.values() {
        let on_it = |task: &&crate::swarm::Task| task.node.as_ref() == Some(&node.id) && task.is_on_its_node();
        let count = input.world.tasks(&service.id).iter().filter(on_it).count();
        if count > 0 {
            tasks += count;
            counted.insert(&service.name, service);
        }
    }
    let services = counted.keys().map(|name| clean(name)).collect();
    let mut notes = vec![Note::CountedTasks { tasks, services }];
    let data = counted.values().filter(|service| Data::of(service).is_local());
    let data: Vec<String> = data
        .map(|service| clean(&format!("{} of {}", Data::of(service).local_sources().join(", "), service.name)))
        .collect();
    if !data.is_empty() {
        notes.push(Note::DataStays(data));
    }
    if !node.labels.is_empty() {
        let labels: Vec<String> = node.labels.iter().map(|(key, value)| clean(&format!("{key}={value}"))).collect();
        notes.push(Note::LabelsLost(labels));
    }
    notes.push(Note::HasNoVote(ManagerVotes::new(input.world.nodes.values())));
    notes
}

#[cfg(test)]
mod tests {

    use NodeAction::{Demote, Promote};
    use TaskFate::{Ends, Lost, MayStrand, Moves, Stays, Stranded};

    use crate::finding::{Code, Severity};
    use crate::image::registry::{Fact, FactQuery, Facts, LookupError};
    use crate::plan::*;
    use crate::planner::{PlanDraft, moved, plan};
    use crate::sample;
    use crate::swarm::{
        Availability, COMPONENT, DATABASE, DB_NODE, Node, NodeState, Resources, RestartLimit, Role, Service,
        ServiceMode, Task, TaskState, UpdateState, UpdateStatus,
    };
    use crate::time::Time;
    use crate::world::{Observation, World};

    const GB: u64 = 1_000_000_000;

    /// Returns a world of three nodes with 4 GB each. Each service has tasks on the nodes that are listed with it.
    fn world(services: &[(Service, &[&str])]) -> World {
        let mut world = World::default();
        let node = |name: &str| {
            let mut node = sample::node(name);
            node.offer.resources = Some(Resources { nano_cpus: 8 * GB, memory: 4 * GB, ..Resources::default() });
            node
        };
        world.apply(Observation::Nodes(["a", "b", "c"].map(node).to_vec()), sample::NOW);
        world.apply(Observation::Services(services.iter().map(|(service, _)| service.clone()).collect()), sample::NOW);
        world.apply(Observation::Tickets(Vec::new()), sample::NOW);
        for (service, on) in services {
            let task = |(slot, node): (u64, &&str)| Task {
                slot: (service.mode != ServiceMode::Global).then_some(slot),
                reserved: Some(std::sync::Arc::new(service.needs.reserved.clone())),
                desired: if service.mode.is_job() { TaskState::Complete } else { TaskState::Running },
                ..sample::task(&format!("{}-{slot}", service.name), service, node, TaskState::Running, 60)
            };
            let tasks = (1..).zip(*on).map(task).collect();
            world.apply(Observation::Tasks { service: service.id.clone(), tasks }, sample::NOW);
        }
        world
    }

    fn service(name: &str, replicas: u64, change: impl FnOnce(&mut Service)) -> Service {
        let mut service = Service { mode: ServiceMode::Replicated(replicas), ..sample::service(name, "r/a:1") };
        change(&mut service);
        service
    }

    fn planned(world: &World, nodes: &[&str], action: NodeAction) -> PlanDraft {
        let ids = nodes.iter().map(|name| format!("{name}-id").into()).collect();
        plan(
            &Goal::nodes(ids, action),
            &PlanOptions::default(),
            world,
            &sample::unanswered(&["r/a:1", "r/a:2"]),
            sample::NOW,
        )
    }

    fn edit(world: &mut World, service: &Service, change: impl Fn(&mut Vec<Task>)) {
        let mut tasks = world.tasks(&service.id).to_vec();
        change(&mut tasks);
        world.apply(Observation::Tasks { service: service.id.clone(), tasks }, sample::NOW);
    }

    #[test]
    fn each_fate() {
        let limit = |attempts| Some(std::sync::Arc::new(RestartLimit { attempts, window: std::time::Duration::ZERO }));
        let heavy = |service: &mut Service| service.needs.reserved.memory = 3 * GB;
        let services = [
            (service("web", 2, |_| ()), &["a", "b"][..]),
            (service("single", 1, |_| ()), &["a"]),
            (service("bound", 1, |one| one.constraints = vec!["node.hostname==a".into()]), &["a"]),
            (service("agent", 0, |one| one.mode = ServiceMode::Global), &["a", "b", "c"]),
            (service("job", 0, |one| one.mode = ServiceMode::ReplicatedJob(1)), &["a"]),
            (service("never", 1, |_| ()), &["a"]),
            (service("used-up", 1, |_| ()), &["a"]),
            (service("crashing", 1, |one| one.constraints = vec!["node.hostname==a".into()]), &["a"]),
            (service("big", 1, heavy), &["a"]),
            (service("also-big", 2, heavy), &["a", "b"]),
            (service("rolling", 2, |one| one.editable_fields.image = "r/a:2".into()), &["a", "b"]),
        ];
        let mut world = world(&services);
        let named = |name: &str| &services.iter().find(|(service, _)| service.name == name).unwrap().0;
        edit(&mut world, named("never"), |tasks| tasks[0].restart_limit = limit(0));
        edit(&mut world, named("used-up"), |tasks| {
            tasks[0].restart_limit = limit(1);
            tasks.push(Task {
                id: "old".into(),
                ..sample::task("old", named("used-up"), "b", TaskState::Shutdown, 900)
            });
        });
        edit(&mut world, named("rolling"), |tasks| tasks[0].image = "r/a:1".into());
        crash_loop(&mut world, named("crashing"), true);
        let draft = planned(&world, &["a"], NodeAction::Drain);
        assert_eq!(draft.wants, [].into());
        let step = &draft.plan.steps[0];
        let fate = |name: &str| {
            let task = step.forecast().iter().find(|task| task.service == name).unwrap();
            (task.fate, task.is_last, task.returns_with.as_deref())
        };
        for (name, wanted) in [
            ("web", (Moves, false, None)),
            ("single", (Moves, true, None)),
            ("bound", (Stranded, true, None)),
            ("agent", (Ends, false, None)),
            ("job", (Stays, false, None)),
            ("never", (Lost, false, None)),
            ("used-up", (Lost, false, None)),
            // Only one of the two services fits on the third node.
            ("big", (MayStrand, true, None)),
            ("also-big", (MayStrand, false, None)),
            ("rolling", (Moves, false, Some("r/a:2"))),
            ("crashing", (Stranded, false, None)),
        ] {
            assert_eq!(fate(name), wanted, "{name}");
        }
        assert!(step.effect_texts()[0].starts_with("up to 10 tasks stop at once"), "{:?}", step.effect_texts());
        assert!(
            step.effect_texts().last().unwrap().ends_with("2 of 3 managers remain, and the swarm cannot lose another")
        );
        let codes: Vec<_> =
            draft.plan.findings.iter().map(|finding| (finding.severity, finding.code.as_str())).collect();
        assert!(codes.iter().all(|(severity, _)| *severity == Severity::Warning), "{codes:?}");
        for code in [Code::TaskLost, Code::TaskStranded, Code::ReturnsChanged] {
            assert!(codes.iter().any(|(_, known)| *known == code.name()), "{codes:?}");
        }
    }

    #[test]
    fn nobody_waits_for_the_successor_of_a_next_try_in_a_paused_rollout() {
        let update =
            UpdateStatus { state: UpdateState::Paused, message: String::new(), started: None, completed: None };
        let web = service("web", 2, |one| one.update = Some(update));
        let mut world = world(&[(web.clone(), &["a", "a"])]);
        crash_loop(&mut world, &web, true);
        edit(&mut world, &web, |tasks| tasks.retain(|task| !["crash-40", "crash-20"].contains(&task.id.as_str())));
        let plan = planned(&world, &["a"], NodeAction::Drain).plan;
        let failing = plan.steps[0].forecast().iter().filter(|task| task.was_failing);
        assert_eq!(failing.map(|task| task.task.as_str()).collect::<Vec<_>>(), ["next"]);
    }

    /// Puts the only task of a service into a crash loop. The newest task waits for its start if `is_waiting` is true,
    /// and runs otherwise.
    fn crash_loop(world: &mut World, service: &Service, is_waiting: bool) {
        edit(world, service, |tasks| {
            let crash = |ago: i64| Task {
                desired: TaskState::Shutdown,
                slot: tasks[0].slot,
                created: Some(Time(sample::NOW.0 - (ago + 15) * 1000)),
                ..sample::task(&format!("crash-{ago}"), service, "a", TaskState::Failed, ago)
            };
            let crashes = [crash(40), crash(20), crash(2)];
            let state = if is_waiting { TaskState::Ready } else { TaskState::Running };
            tasks[0] = Task { desired: state.clone(), ..sample::task("next", service, "a", state, 1) };
            tasks[0].slot = crashes[0].slot;
            tasks.extend(crashes);
        });
    }

    #[test]
    fn a_service_that_keeps_failing_counts_the_same_while_its_task_runs_and_between_two_tries() {
        let (web, crashing) = (service("web", 1, |_| ()), service("crashing", 1, |_| ()));
        let plan_of = |is_waiting| {
            let mut world = world(&[(web.clone(), &["a"]), (crashing.clone(), &["a"])]);
            crash_loop(&mut world, &crashing, is_waiting);
            planned(&world, &["a"], NodeAction::Drain).plan
        };
        let (between, running) = (plan_of(true), plan_of(false));
        let told = |plan: &Plan| (plan.steps[0].effect, plan.steps[0].notes.clone(), plan.steps[0].forecast_lines());
        assert_eq!(told(&between), told(&running));
        let step = &between.steps[0];
        assert!(step.effect_texts()[0].starts_with("up to 2 tasks stop at once"), "{:?}", step.effect_texts());
        // The change waits for exactly the tasks that the plan lists as moving.
        let lines = step.forecast_lines();
        let lines: Vec<_> = lines.iter().map(|line| (line.fate, line.tasks.as_str())).collect();
        assert_eq!(lines, [("briefly down", "web"), ("already failing", "crashing")]);
        assert_eq!(step.forecast().iter().filter(|task| task.has_to_move()).count(), 1);
    }

    #[test]
    fn several_nodes_are_paused_before_the_first_is_drained() {
        let services = [(service("web", 1, |one| one.constraints = vec!["node.hostname!=c".into()]), &["a"][..])];
        let world = world(&services);
        let draft = planned(&world, &["a", "b"], NodeAction::Drain);
        let steps: Vec<_> = draft
            .plan
            .steps
            .iter()
            .map(|step| (step.name.as_str(), step.plain_values().map(|values| (values.from, values.to)).unwrap()))
            .collect();
        let value = |from: &str, to: &str| (from.to_owned(), to.to_owned());
        let wanted = [
            ("a", value("active", "pause")),
            ("b", value("active", "pause")),
            ("a", value("pause", "drain")),
            ("b", value("pause", "drain")),
        ];
        assert_eq!(steps, wanted);
        // If only one node were drained, the task would move to the other node.
        assert_eq!(draft.plan.steps[2].forecast()[0].fate, TaskFate::Stranded);
        assert_eq!(planned(&world, &["a"], NodeAction::Drain).plan.steps[0].forecast()[0].fate, TaskFate::Moves);
    }

    #[test]
    fn what_makes_a_drain_stale() {
        let (web, job) = (service("web", 1, |_| ()), service("job", 0, |one| one.mode = ServiceMode::ReplicatedJob(1)));
        let mut world = world(&[(web.clone(), &["a"]), (job.clone(), &[])]);
        let before = planned(&world, &["a"], NodeAction::Drain).plan;
        assert_eq!(before.kind, PlanKind::Nodes);
        edit(&mut world, &web, |tasks| tasks[0].id = "successor".into());
        assert_eq!(moved(&before, &planned(&world, &["a"], NodeAction::Drain).plan, &world), None);
        edit(&mut world, &web, |tasks| {
            tasks[0].restart_limit =
                Some(std::sync::Arc::new(RestartLimit { attempts: 0, window: std::time::Duration::ZERO }));
        });
        let now = planned(&world, &["a"], NodeAction::Drain).plan;
        assert_eq!(moved(&before, &now, &world).as_deref(), Some("draining a would now affect its tasks differently"));
        let drained = |node: &str| Node {
            availability: if node == "a" { Availability::Drain } else { Availability::Active },
            ..sample::node(node)
        };
        world.apply(Observation::Nodes(["a", "b", "c"].map(drained).to_vec()), sample::NOW);
        let draft = planned(&world, &["a"], NodeAction::Drain);
        assert!(draft.plan.has_nothing_to_do(), "{:?}", draft.plan.findings);
        assert!(moved(&before, &draft.plan, &world).is_some());
    }

    #[test]
    fn a_successor_without_an_image_is_told_also_after_the_registry_was_forgotten() {
        let web = service("web", 1, |_| ());
        let world = world(&[(web, &["a"])]);
        let drain = |facts: &Facts| {
            plan(
                &Goal::nodes(vec!["a-id".into()], NodeAction::Drain),
                &PlanOptions::default(),
                &world,
                facts,
                sample::NOW,
            )
        };
        let mut facts = Facts::default();
        facts.learn("r/a:1", Fact::Failed { why: LookupError::NotFound, at: sample::NOW });
        assert_eq!(drain(&facts).plan.steps[0].forecast()[0].fate, MayStrand);
        facts.expire_for_refresh();
        assert_eq!(drain(&facts).wants, [FactQuery::Image("r/a:1".into())].into());
    }

    #[test]
    fn unread_histories_are_asked_for_where_they_decide() {
        let [web, limited, single] = ["web", "limited", "single"].map(|name| service(name, 2, |_| ()));
        let job = service("job", 0, |one| one.mode = ServiceMode::GlobalJob);
        let known = world(&[(web.clone(), &["a", "b"]), (limited.clone(), &["a", "b"]), (single.clone(), &["a"])]);
        let mut fresh = world(&[]);
        fresh
            .apply(Observation::Services(vec![web.clone(), limited.clone(), single.clone(), job.clone()]), sample::NOW);
        let mut tasks = [&limited, &web, &single].map(|service| known.tasks(&service.id)).concat();
        tasks[0].restart_limit =
            Some(std::sync::Arc::new(RestartLimit { attempts: 3, window: std::time::Duration::ZERO }));
        fresh.apply(Observation::Running { of: None, tasks }, sample::NOW);
        let wants = planned(&fresh, &["a"], NodeAction::Drain).wants;
        assert_eq!(wants, [&limited, &single, &job].map(|service| FactQuery::Tasks(service.id.clone())).into());
    }

    /// Returns a world with the named nodes. A node is a manager if its reachability is given, and a worker if that is
    /// `None`.
    fn managers(nodes: &[(&str, Option<bool>)]) -> World {
        let mut world = World::default();
        let node = |(name, reachable): &(&str, Option<bool>)| Node {
            role: if reachable.is_some() { Role::Manager } else { Role::Worker },
            reachability: reachable.map(|reachable| if reachable { "reachable" } else { "unreachable" }.to_owned()),
            ..sample::node(name)
        };
        world.apply(Observation::Nodes(nodes.iter().map(node).collect()), sample::NOW);
        world.apply(Observation::Tickets(Vec::new()), sample::NOW);
        world
    }

    #[test]
    fn no_sequence_of_plans_loses_the_majority() {
        let names = ["a", "b", "c", "d", "e"];
        // All sequences of four actions on five nodes, of which the first three are managers.
        for sequence in 0..10_usize.pow(4) {
            let mut nodes: Vec<(&str, Option<bool>)> =
                names.iter().enumerate().map(|(at, name)| (*name, (at < 3).then_some(at != sequence % 4))).collect();
            let mut left = sequence;
            for _ in 0..4 {
                let (at, action) = (left % 5, if left % 10 < 5 { Promote } else { Demote });
                left /= 10;
                let draft = planned(&managers(&nodes), &[names[at]], action);
                if draft.plan.active().next().is_none() {
                    continue;
                }
                nodes[at].1 = (action == Promote).then_some(true);
                let members = nodes.iter().filter(|(_, manager)| manager.is_some()).count();
                let reachable = nodes.iter().filter(|(_, manager)| *manager == Some(true)).count();
                assert!(reachable > members / 2, "{sequence}: {nodes:?}");
            }
        }
    }

    #[test]
    fn roles_with_their_severity() {
        let told = |nodes: &[(&str, Option<bool>)], name: &str, action| {
            let plan = planned(&managers(nodes), &[name], action).plan;
            plan.findings.iter().map(|finding| format!("{}: {}", finding.severity, finding.message)).collect::<Vec<_>>()
        };
        let (up, lost) = (Some(true), Some(false));
        for (nodes, name, action, wanted) in [
            (
                vec![("a", up), ("b", up), ("c", up), ("d", up), ("e", up)],
                "a",
                Demote,
                "info: 4 managers tolerate no more failures than 3",
            ),
            (
                vec![("a", up), ("b", up), ("c", up)],
                "a",
                Demote,
                "warning: 2 managers remain: the swarm loses its quorum if either one fails",
            ),
            (
                vec![("a", up), ("b", up)],
                "a",
                Demote,
                "warning: 1 manager remains: the swarm cannot be managed if it fails",
            ),
            (vec![("a", up), ("b", None)], "a", Demote, "error: the node is the last manager"),
            (
                vec![("a", up), ("b", up), ("c", lost)],
                "a",
                Demote,
                "error: 1 of 2 managers would be reachable: no quorum",
            ),
            (
                vec![("a", up), ("b", up), ("c", lost)],
                "c",
                Demote,
                "info: 2 managers remain: the swarm loses its quorum if either one fails",
            ),
            (
                vec![("a", up), ("b", up), ("c", up), ("d", None)],
                "d",
                Promote,
                "info: 4 managers tolerate no more failures than 3",
            ),
            (vec![("a", up), ("b", None)], "b", Demote, "info: is already a worker"),
        ] {
            assert_eq!(told(&nodes, name, action), [wanted], "{nodes:?} {name}");
        }
    }

    #[test]
    fn a_drain_says_which_db_node_loses_its_last_instance() {
        let instance = |member: &str, host: &str| {
            service(&format!("pg-{member}-{host}"), 1, |one| {
                one.constraints = vec![format!("node.hostname=={host}")];
                let labels = [(DATABASE, "shop"), (COMPONENT, "postgres"), (DB_NODE, member)];
                one.labels = labels.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
            })
        };
        let instances = [
            (instance("n1", "a"), &["a"][..]),
            (instance("n1", "b"), &["b"]),
            (instance("n2", "a"), &["a"]),
            (instance("n3", "a"), &["a"]),
            (instance("n3", "c"), &["c"]),
        ];
        let mut world = world(&instances);
        let told = |world: &World, nodes: &[&str]| {
            let plan = planned(world, nodes, NodeAction::Drain).plan;
            let of_a =
                plan.findings.into_iter().filter(|one| one.subject.contains("-a ")).map(|one| one.hint.to_string());
            (
                of_a.collect::<Vec<_>>(),
                plan.steps.iter().find_map(|step| step.forecast_lines().first().cloned()).unwrap(),
            )
        };
        let also = |member: &str| {
            format!("{member} also runs on another node, which has to take over if this instance is the primary")
        };
        let down = |member: &str| format!("{member} runs nowhere else: it is down until this node is active again");
        let (hints, line) = told(&world, &["a"]);
        assert_eq!(hints, [also("n1"), down("n2"), also("n3")]);
        assert_eq!(line.tasks, "pg-n1-a (db node n1), pg-n2-a (db node n2, runs nowhere else), pg-n3-a (db node n3)");
        // The other node is drained as well.
        assert_eq!(told(&world, &["a", "b"]).0, [down("n1"), down("n2"), also("n3")]);
        // A failed instance does not count as running. An instance on an unreachable node may still be running.
        edit(&mut world, &instances[1].0, |tasks| tasks[0].state = TaskState::Failed);
        let mut nodes: Vec<Node> = world.nodes.values().cloned().collect();
        nodes.iter_mut().find(|node| node.hostname == "c").unwrap().state = NodeState::Down;
        world.apply(Observation::Nodes(nodes), sample::NOW);
        let unknown = "n3 is not known to run elsewhere: it may be down until this node is active again".to_owned();
        assert_eq!(told(&world, &["a"]).0, [down("n1"), down("n2"), unknown]);
    }

    #[test]
    fn what_is_lost_with_a_removed_node() {
        let services = [
            (service("bound", 1, |one| one.constraints = vec!["node.labels.disk==ssd".into()]), &["c"][..]),
            (service("web", 2, |_| ()), &["a", "c"]),
            (service("stopped", 0, |one| one.constraints = vec!["node.hostname==c".into()]), &[]),
        ];
        let world = world(&services);
        let removed = |change: &dyn Fn(&mut Node)| {
            let (mut world, mut nodes) = (world.clone(), world.nodes.values().cloned().collect::<Vec<_>>());
            let node = nodes.iter_mut().find(|node| node.hostname == "c").unwrap();
            node.labels = [("disk".to_owned(), "ssd".to_owned())].into();
            (node.role, node.reachability, node.state) = (Role::Worker, None, NodeState::Down);
            change(node);
            world.apply(Observation::Nodes(nodes), sample::NOW);
            planned(&world, &["c"], NodeAction::Remove).plan
        };
        let plan = removed(&|_| ());
        let codes: Vec<_> =
            plan.findings.iter().map(|one| (one.severity, one.code.as_str(), one.subject.as_str())).collect();
        let wanted = [(Code::NodeRemoval, "c"), (Code::TaskStranded, "bound")];
        assert_eq!(codes, wanted.map(|(code, subject)| (Severity::Warning, code.name(), subject)));
        let notes = plan.steps[0].effect_texts().join("; ");
        assert!(notes.contains("2 tasks on the node (bound, web)") && notes.contains("disk=ssd"), "{notes}");
        assert!(plan.is_irreversible() && plan.steps[0].edits()[0].after.is_none());
        for (change, why) in [
            (&(|node: &mut Node| node.state = NodeState::Ready) as &dyn Fn(&mut Node), "only a node that is down"),
            (&|node| node.state = NodeState::Unknown, "only a node that is down"),
            (&|node| node.role = Role::Manager, "the node is a manager"),
            (&|node| node.reachability = Some("unreachable".into()), "the node is a manager"),
        ] {
            let plan = removed(change);
            assert_eq!((plan.steps[0].action, plan.findings.len()), (StepAction::Blocked, 1));
            assert!(plan.findings[0].message.contains(why), "{:?}", plan.findings);
        }
        assert_ne!(plan.id, removed(&|node| node.availability = Availability::Drain).id, "it was edited meanwhile");
    }

    /// Simulates an update of the service's only task on node `a`. The old task is stopping and the new task waits for
    /// it, so neither is in the list of running tasks.
    fn replaced(world: &mut World, service: &Service, state: &TaskState) {
        edit(world, service, |tasks| {
            tasks.truncate(1);
            tasks[0].desired = TaskState::Shutdown;
            let next = sample::task("next", service, "a", state.clone(), 1);
            tasks.push(Task { desired: TaskState::Ready, ..next });
        });
    }

    #[test]
    fn a_drain_stops_the_task_that_an_update_is_about_to_start() {
        let updating = |one: &mut Service| {
            let state = UpdateState::Updating;
            one.update = Some(UpdateStatus { state, message: String::new(), started: None, completed: None });
        };
        let bound = service("bound", 1, |one| {
            updating(one);
            one.constraints = vec!["node.hostname==a".into()];
        });
        let (web, api) = (service("web", 1, updating), service("api", 1, |_| ()));
        let mut world = world(&[(bound.clone(), &["a"]), (web.clone(), &["a"]), (api, &["a"])]);
        let before = planned(&world, &["a"], NodeAction::Drain).plan;
        for state in [TaskState::Assigned, TaskState::Preparing, TaskState::Ready] {
            replaced(&mut world, &bound, &state);
            replaced(&mut world, &web, &state);
            let now = planned(&world, &["a"], NodeAction::Drain).plan;
            let step = &now.steps[0];
            let fates: Vec<_> = step.forecast().iter().map(|task| (task.service.as_str(), task.fate)).collect();
            assert_eq!(fates, [("api", Moves), ("bound", Stranded), ("web", Moves)], "{state:?}");
            assert!(step.effect_texts()[0].starts_with("3 tasks stop at once"), "{:?}", step.effect_texts());
            assert!(now.findings.iter().any(|finding| finding.is(Code::TaskStranded)), "{:?}", now.findings);
            assert_eq!(moved(&before, &now, &world), None, "{state:?}");
        }
    }

    #[test]
    fn a_drain_is_stale_once_it_would_stop_a_service_that_it_does_not_name() {
        let (web, api) = (service("web", 1, |_| ()), service("api", 2, |_| ()));
        let mut world = world(&[(web.clone(), &["b"]), (api, &["a", "b"])]);
        let before = planned(&world, &["a"], NodeAction::Drain).plan;
        edit(&mut world, &web, |tasks| tasks[0].node = Some("a-id".into()));
        // The service has another task elsewhere, so the drain only moves a task.
        edit(&mut world, &web, |tasks| tasks.push(sample::task("other", &web, "c", TaskState::Running, 60)));
        let now = planned(&world, &["a"], NodeAction::Drain).plan;
        assert_eq!(moved(&before, &now, &world).as_deref(), Some("draining a would now also stop web"));
        assert_eq!(moved(&now, &before, &world), None, "a plan that names more than it stops does no harm");
    }
}
