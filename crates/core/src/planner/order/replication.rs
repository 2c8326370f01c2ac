//! Adds the gates that a pgEdge database needs on top of Patroni's. Replication between the db nodes must recover
//! before the next instance stops, and a rollback must cancel any update that the control plane is still running.

use std::collections::BTreeSet;

use crate::finding::{Code, Finding, Severity};
use crate::history::{has_own_trouble, ran_here};
use crate::plan::{PlannedGate, Step};
use crate::planner::{Draft, Inputs, about};
use crate::reference::{is_named, short};
use crate::swarm::databases::control_plane::{ManagedDatabase, OpenTask, ReplicationRule};
use crate::swarm::{Service, is_postgres, member_of};
use crate::text::command::Command;

pub(super) fn guard_database(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    let restarts_instance = |step: &Step| step.member_rule().is_some_and(|rule| rule.db_node().is_some());
    let restarted: BTreeSet<String> =
        draft.steps.iter().filter(|step| restarts_instance(step)).map(|step| step.member.clone()).collect();
    if !restarted.is_empty() {
        draft.findings.extend(describe(input, draft.managed, &restarted));
    }
    let spreading: Vec<Finding> = draft.steps.iter().filter_map(|step| spreads_trouble(input, step)).collect();
    draft.findings.extend(spreading);
    let Some(managed) = draft.managed else { return };
    let (database, service) = (&input.group.name, &draft.control_plane);
    for step in draft.steps.iter_mut().filter(|step| step.action.is_active()) {
        if restarts_instance(step) {
            let instance = input.service(step).and_then(|service| managed.instance(service));
            step.add_gates([PlannedGate::Replication(ReplicationRule {
                database: database.clone(),
                service: service.clone(),
                instance: instance.filter(|instance| instance.is_known()).map(|instance| instance.id.clone()),
                subscriptions: managed.replicating(),
            })]);
        }
        if let Some(task) = managed.open_update.clone().filter(|_| input.is_rollback()) {
            step.add_gates([PlannedGate::Cancel(OpenTask {
                database: database.clone(),
                service: service.clone(),
                task,
            })]);
        }
    }
}

/// Warns if a step gives a pgEdge instance an image that has never run there, while another instance is failing with
/// that image.
fn spreads_trouble(input: &Inputs<'_>, step: &Step) -> Option<Finding> {
    let world = input.world;
    let service = input.service(step).filter(|service| is_postgres(service) && step.updates_image())?;
    let image = &step.image()?.to.image;
    let has_image = |other: &&Service| is_postgres(other) && is_named(other.image(), image);
    let other = input.members().filter(has_image).find(|other| {
        has_own_trouble(world, other) || world.membership(other).is_some_and(|member| member.is_starting)
    })?;
    if ran_here(world, service, image) {
        return None;
    }
    let message = format!("{} already has {}, and is failing with it", other.name, short(image));
    let hint = "do not deploy it further: " + Command::Why(other.name.clone()).shows("the cause");
    Some(about(service, Severity::Warning, Code::FailedHere, message).hint(hint))
}

/// Reports the Spock replication that the change will not wait for, because it is already down or cannot be checked.
fn describe(input: &Inputs<'_>, managed: Option<&ManagedDatabase>, restarted: &BTreeSet<String>) -> Option<Finding> {
    let mut db_nodes = input.members().filter(|service| is_postgres(service)).map(member_of);
    let first = db_nodes.next()?;
    db_nodes.find(|other| *other != first)?;
    let info = |message: String| input.finding(Severity::Info, Code::SpockReplication, message);
    let Some(managed) = managed else {
        return Some(info(
            "Spock replication between the db nodes is not checked: no control plane responds".to_owned(),
        ));
    };
    let Some(down) = managed.describe_down() else { return managed.describe_unchecked().map(info) };
    let message = format!("{down} already, and the change does not wait for it to recover");
    let is_repair = input.is_rollback() || !restarted.iter().any(|db_node| managed.takes_writes(db_node));
    Some(if is_repair {
        info(message)
    } else {
        input
            .finding(Severity::Warning, Code::SpockReplication, message)
            .hint("fix the replication first, unless this change is the fix")
    })
}
