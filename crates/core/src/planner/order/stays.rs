//! Keeps a single replica with its local data while a step replaces or starts its task.
//!
//! Docker's scheduler has no memory: a new task goes to the node with the fewest tasks, wherever its volume is. So the
//! step gets a [`Stay`], for which the executor adds a temporary constraint. If the task cannot stay, the plan warns.
//!
//! Removing the constraint restarts nothing. However, until the task is next replaced,
//! `docker stack deploy --with-registry-auth` may restart it.

use std::collections::BTreeSet;

use crate::finding::{Code, Finding, Severity};
use crate::history::unread;
use crate::plan::{CredentialOrigin, ObjectStep, PaceMeans, PlannedGate, Rewrite, Stay, Step, StepKind};
use crate::planner::check::data_at_stake::{data_stays, is_single, last_hosts, local_data};
use crate::planner::{Draft, Inputs, about};
use crate::swarm::{Node, NodeLoads, OwnTasks, SchedulerRefusal, Service, ServiceId, ServiceMode};
use crate::text::clean;
use crate::text::command::{Command, Flag};
use crate::timeline::Workload;
use crate::world::exposure::home::{self, Home};
use crate::world::exposure::{Data, Exposure};

pub(super) fn stay_with_data(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    let mut loads = None;
    for at in 0..draft.steps.len() {
        if let Some(service) = started_service(input, draft, &draft.steps[at]) {
            start_with_data(input, draft, at, &service);
            continue;
        }
        let step = &draft.steps[at];
        let Some(service) = posted_service(step).and_then(|id| input.world.services.get(id)) else { continue };
        let replaces_task =
            step.effect.restarts + step.effect.starts > 0 && step.expects.workload != Workload::Periodic;
        // Each step decides anew, so it also ends a constraint that an earlier change had to leave.
        let has_leftover = service.stays_on.is_some();
        let subject = draft.subject(service);
        if !has_leftover && !(replaces_task && (Data::of(service).is_local() || Data::of(subject).is_local())) {
            continue;
        }
        let after = Service { stays_on: None, ..draft.after_step(step, service) };
        let is_waived = after.is_disposable() || after.has_shared_data();
        let mut stay = None;
        if is_single(service, &after) && !is_waived {
            let loads = loads.get_or_insert_with(|| input.world.loads());
            stay = node_to_stay_on(input, draft, at, (service, &after), loads);
        }
        draft.projected.entry(service.id.clone()).or_insert_with(|| service.clone()).stays_on =
            stay.map(|node| node.id.clone());
        if let Some(node) = stay {
            add_stay(&mut draft.steps[at], service, node);
            draft.findings.extend(older_data(input, service));
        }
    }
}

/// Returns the service as it will be, if the step starts the only task of a stopped or new service with local data.
fn started_service(input: &Inputs<'_>, draft: &Draft<'_>, step: &Step) -> Option<Service> {
    let service = if let Some(created) = draft.created_by(input, step) {
        Some(created).filter(|service| service.mode == ServiceMode::Replicated(1))?.clone()
    } else {
        let replicas = step.replicas().or(step.rewrite().and_then(Rewrite::replicas));
        replicas.filter(|replicas| (replicas.from, replicas.to) == (0, 1))?;
        Service { stays_on: None, ..draft.after_step(step, input.service(step)?) }
    };
    (step.action.is_active() && Data::of(&service).is_local()).then_some(service)
}

/// Starts the task on the node where the service last ran. If that is not possible, `check::data_at_stake` warns.
fn start_with_data(input: &Inputs<'_>, draft: &mut Draft<'_>, at: usize, service: &Service) {
    let (world, mut wants) = (input.world, Vec::new());
    let hosts = last_hosts(input, service, &mut wants);
    draft.wants.extend(wants);
    let named: Vec<&Node> = world.nodes.values().filter(|node| hosts.contains(node.hostname.as_str())).collect();
    if let [node] = named[..]
        && Exposure::of(world, service).choices() != hosts
        && world.loads().refusal(node, service, &service.editable_fields, OwnTasks::Leave).is_none()
    {
        add_stay(&mut draft.steps[at], service, node);
    }
}

/// Returns the service whose spec the step posts, unless the step only scales the service.
fn posted_service(step: &Step) -> Option<&ServiceId> {
    match &step.kind {
        _ if !step.action.is_active() => None,
        StepKind::Image(image) => Some(&image.service),
        StepKind::Object(ObjectStep::Login { service } | ObjectStep::Finish { service }) => Some(service),
        _ => None,
    }
}

/// Returns the node on which a temporary constraint has to keep the service. Returns `None` if no constraint is needed,
/// or after adding a warning that the task may move.
fn node_to_stay_on<'a>(
    input: &Inputs<'a>,
    draft: &mut Draft<'_>,
    at: usize,
    (service, after): (&Service, &Service),
    loads: &NodeLoads<'_>,
) -> Option<&'a Node> {
    let world = input.world;
    let (choices, hosts) = (Exposure::of(world, after).choices(), Exposure::of(world, service).hosts());
    if choices.is_empty() || (choices.len() == 1 && choices == hosts && service.constraints == after.constraints) {
        return None;
    }
    draft.want_history(input, service);
    // If the step drops the mount, a rollback of the step still has to find the data.
    let keeper =
        if Data::of(after).is_local() { after } else { &Service { mounts: service.mounts.clone(), ..after.clone() } };
    let node = match find_home(input, draft, service, after) {
        Home::None => return None,
        Home::Node(id) => world.nodes.get(&id),
        Home::Unknown => None,
    };
    let Some(node) = node else {
        draft.findings.extend(data_stays(world, keeper, &BTreeSet::new(), "restart"));
        return None;
    };
    let home = BTreeSet::from([node.hostname.as_str()]);
    if choices == home {
        draft
            .findings
            .extend(data_stays(world, keeper, &home, "restart").filter(|_| hosts != home && !input.is_rollback()));
        return None;
    }
    let step = &draft.steps[at];
    let starts_first = step.image().and_then(|image| image.pace).map_or_else(
        || {
            (after.policy.start_first || input.switches_to_start_first(service))
                && !input.switches_to_stop_first(service)
        },
        |pace| pace.start_first,
    );
    let own = if starts_first && Exposure::of(world, service).runs() { OwnTasks::Stay } else { OwnTasks::Leave };
    let finding = match loads.refusal(node, after, &after.editable_fields, own) {
        None => return Some(node),
        // The operator asks for the move, which may be a return to older data.
        Some(SchedulerRefusal::Constraint(_)) => data_stays(world, keeper, &home, "restart"),
        Some(refusal) => Some(cannot_stay(keeper, node, &refusal)),
    };
    draft.findings.extend(finding);
    None
}

/// Finds the node that has the data which the service needs after its step. If no task has had those mounts, as after a
/// rename, this is the node of the current data.
fn find_home(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, after: &Service) -> Home {
    let [next, present] = [after, service].map(|service| Data::of(service).local_mounts().collect::<Vec<_>>());
    let worked = [&next, &present].into_iter().find_map(|mounts| home::of_working_task(input.world, service, mounts));
    match worked {
        Some(node) => Home::Node(node),
        None if present.is_empty() && !input.is_rollback() => Home::None,
        None => {
            draft.wants.extend(unread(input.history, input.history.newest_first()));
            home::without_working_task(input.world, service, &[next, present].concat())
        }
    }
}

fn cannot_stay(service: &Service, node: &Node, refusal: &SchedulerRefusal) -> Finding {
    let (data, host) = (local_data(service), &node.hostname);
    let message = format!("the data in {data} is on {host}, but the new task cannot start there: {refusal}");
    let hint = match refusal {
        SchedulerRefusal::Unavailable => format!("make {host} available first"),
        SchedulerRefusal::Platform => format!("use an image for the platform of {host}"),
        _ => format!("make room on {host}; with the order `stop-first`, the old task makes room for the new one"),
    };
    about(service, Severity::Warning, Code::DataStays, clean(&message)).hint(clean(&hint))
}

/// Reports that the service stays on a node to which it had moved without its data.
fn older_data(input: &Inputs<'_>, service: &Service) -> Option<Finding> {
    let moved = Exposure::of(input.world, service).move_from_data()?;
    let home = home::of_working_task(input.world, service, &Data::of(service).local_mounts().collect::<Vec<_>>())?;
    if input.world.nodes.get(&home)?.hostname != moved.to {
        return None;
    }
    let message = format!("stays on {}, but {} has older data from an earlier task", moved.to, moved.from);
    let rule = Flag::ConstraintAdd(format!("node.hostname=={}", moved.from));
    let hint = "to return to that data: " + Command::Set(service.name.clone(), vec![rule]);
    Some(about(service, Severity::Info, Code::DataStays, clean(&message)).hint(hint))
}

fn add_stay(step: &mut Step, service: &Service, node: &Node) {
    step.add_gates([PlannedGate::Stay(Stay { node: node.id.clone(), host: node.hostname.clone() })]);
    let Some(image) = step.image_mut() else { return };
    // Docker's own rollback would restore a spec without the constraint.
    if let Some(pace) = image.pace.as_mut().filter(|pace| pace.by == PaceMeans::EngineRollback) {
        pace.by = PaceMeans::TemporaryPolicy;
    }
    // So Docker may roll back only after a write that adds nothing but the constraint. That write would resume an
    // unfinished update, and would overwrite the previous spec.
    let is_unfinished =
        service.is_rollout_paused() || service.update.as_ref().is_some_and(|update| update.state.is_in_progress());
    let needs_previous = image.credentials == CredentialOrigin::Previous || image.restore().is_some();
    image.engine_rolls_back &= !is_unfinished && !needs_previous;
}
