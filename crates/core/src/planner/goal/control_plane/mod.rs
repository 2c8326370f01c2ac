//! Plans changes to databases that pgEdge's control plane manages. Start at `ask_control_plane`.
//!
//! A direct update gets a warning while the control plane is busy. Alternatively, the steps are replaced by requests
//! that the control plane carries out itself. `targets` decides which images the database spec should have, `requests`
//! splits the edit into requests, and `obstacles` finds what would go wrong.
//!
//! A *db node* is one writable part of a pgEdge database, such as `n1`, and is not a Swarm node. Each of its PostgreSQL
//! *instances* is a Swarm service. The *manifest* is pgEdge's list of default images for each version.

mod obstacles;
mod requests;
mod targets;

use std::collections::BTreeSet;

use self::targets::{DatabasePart, part_of};
use crate::finding::{Code, Finding, Severity};
use crate::image::registry::FactQuery;
use crate::pins::PinScope;
use crate::plan::{DelegatedStep, Goal, Note, Step, StepAction, StepKind, TaskImpact, Via};
use crate::planner::{Draft, Inputs};
use crate::reference::short;
use crate::swarm::databases::control_plane::{Delegation, ManagedDatabase};
use crate::swarm::databases::{DatabaseReport, Effort, Respondent};
use crate::swarm::{EditableFields, GroupKind, Service};
use crate::text::command::Command;
use crate::text::command::Flag;
use crate::text::{Hint, Problem};

fn direct() -> Hint {
    Flag::ViaDirect + " updates the Swarm services directly"
}

/// Requests the control plane's report on the plan's database, and delegates the steps to the control plane if the
/// operator chose that.
pub(crate) fn ask_control_plane<'a>(input: &Inputs<'a>, draft: &mut Draft<'a>) -> Result<(), Problem> {
    let none = BTreeSet::new();
    let is_database = input.group.kind == GroupKind::Database;
    let by_setting = is_database && input.facts.control_plane().is_some_and(|setting| setting.is_default == Some(true));
    let is_chosen = input.options.via.map_or(by_setting, |via| via == Via::ControlPlane);
    let named = match input.goal {
        Goal::Permanent { .. } => Some(&none),
        Goal::Pins { set, .. } if is_chosen => Some(set),
        _ if input.options.via == Some(Via::ControlPlane) => {
            let hint = "leave out `--via`; afterwards "
                + Command::Apply(input.group.to_string(), vec![Flag::ViaControlPlane])
                + " makes the change permanent";
            return Err(Problem::new("only image changes can go through the control plane", hint));
        }
        _ if input.options.spec_file.is_some() => {
            let hint = "leave out `--spec`, or update a pgEdge database with `--via control-plane`";
            return Err(Problem::new("`--spec` only applies to a change through the control plane", hint));
        }
        _ => None,
    };
    let mut query = match input.world.control_plane_query(input.group, Effort::Plan, input.facts) {
        Some(query) => query,
        _ if named.is_none() => return Ok(()),
        _ => {
            let why = if is_database { "no control plane is known" } else { "the target is not a pgEdge database" };
            let hint = "add the control plane to the configuration as `[[control_plane]]`; " + direct();
            return Err(Problem::new(why, hint));
        }
    };
    let Respondent::ControlPlane { service, spec_file } = &mut query.to else { return Ok(()) };
    let of_setting = input.facts.control_plane().and_then(|setting| setting.spec_file(&input.group.name));
    *spec_file = if named.is_some() { input.options.spec_file.clone().or(of_setting) } else { None };
    let (service, spec_file) = (service.clone(), spec_file.clone());
    let managed = match draft.report(input, query) {
        Some(DatabaseReport::Managed(Ok(managed))) => &**managed,
        Some(DatabaseReport::Managed(Err(why))) if named.is_some() => return Err(Problem::new(why, direct())),
        _ => return Ok(()),
    };
    (draft.managed, draft.control_plane) = (Some(managed), service);
    if let Some(activity) = managed.activity() {
        let severity = if named.is_some() { Severity::Error } else { Severity::Warning };
        let hint = if input.is_rollback() && managed.open_update.is_some() {
            "tell whoever started the task: this plan cancels it before it reaches the next db node"
        } else {
            "wait for the task to finish: it rewrites the service specs, and would undo direct changes"
        };
        draft.findings.push(input.finding(severity, Code::ControlPlaneBusy, activity).hint(hint));
    }
    match named {
        Some(named) => delegate(input, draft, managed, named, spec_file)?,
        None => draft.findings.extend(unchanged_spec(input, draft, managed)),
    }
    Ok(())
}

/// Reports that pgEdge's control plane still has a different image in its database spec, and will deploy that image
/// later.
///
/// This covers only a pin edit that updates no service. Otherwise, the updated service's step carries the finding.
fn unchanged_spec(input: &Inputs<'_>, draft: &Draft<'_>, managed: &ManagedDatabase) -> Option<Finding> {
    if !matches!(input.goal, Goal::Pins { .. }) || draft.steps.iter().any(|step| step.action.is_active()) {
        return None;
    }
    let pin = input.members().find_map(|service| managed.other_image(service))?;
    let message = format!("the control plane's spec still has {}, which its next task will deploy", short(pin));
    let hint = Flag::ViaControlPlane + " changes the spec too";
    Some(input.finding(Severity::Info, Code::WillBeOverwritten, message).hint(hint))
}

/// Replaces the draft's steps with requests to pgEdge's control plane: one request for each node of the database, or a
/// single request to `/upgrade`.
fn delegate(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    managed: &ManagedDatabase,
    named: &BTreeSet<PinScope>,
    spec_file: Option<String>,
) -> Result<(), Problem> {
    if !managed.takes_images() {
        let why =
            format!("control plane {} ignores images in a spec; version 0.10 or later is required", managed.version);
        return Err(Problem::new(why, direct()));
    }
    draft.want(input, FactQuery::Versions);
    input.members().for_each(|service| draft.want_history(input, service));
    if !draft.wants.is_empty() {
        return Ok(());
    }
    if draft.steps.iter().any(|step| step.action == StepAction::Blocked) {
        return Err(Problem::new("the database spec cannot be changed in part", "fix the other errors first"));
    }
    let targets = targets::find(input, draft, &managed.layout, named)?;
    let order: Vec<DatabasePart> =
        input.options.order.iter().filter_map(|id| part_of(input.world.services.get(id)?)).collect();
    let mut requests = requests::requests(managed, &targets, &order);
    let mut request = Delegation {
        database: input.group.name.clone(),
        service: draft.control_plane.clone(),
        before: managed.layout.clone(),
        after: managed.layout.clone(),
        rest: managed.rest.clone(),
        upgrade: None,
        spec_file,
        first: requests::failed_db_nodes(managed).first().map(|name| (*name).to_owned()),
    };
    if let Some((_, last)) = requests.last().cloned() {
        obstacles::check_hosts(managed)?;
        obstacles::check_failing(input, &targets, &requests)?;
        obstacles::check_versions(managed, &last)?;
        obstacles::note_retry(input, draft, managed);
        request.upgrade = obstacles::check_spec_is_complete(input, draft, managed, &targets)?;
        if request.upgrade.is_some() {
            let mut after = managed.layout.clone();
            after.postgres_version = last.postgres_version;
            let db_nodes =
                managed.order.iter().cloned().map(DatabasePart::Node).filter(|part| targets.parts.contains_key(part));
            requests = vec![(db_nodes.collect(), after)];
        }
    }
    let planned = std::mem::take(&mut draft.steps);
    for (parts, after) in requests {
        request.before = std::mem::replace(&mut request.after, after);
        for part in &parts {
            let image = request.upgrade.as_ref().unwrap_or(&targets.parts[part].wanted.runs);
            for service in input.members().filter(|service| part_of(service).as_ref() == Some(part)) {
                draft.steps.push(delegated_step(input, service, image, &request, &planned));
            }
        }
        request.first = None;
    }
    obstacles::note_others(input, draft, &targets);
    draft.findings.extend(obstacles::needed_pin(input, &targets));
    if draft.steps.is_empty() {
        let message = "the control plane's spec already has these images";
        draft.findings.push(input.finding(Severity::Info, Code::NothingToDo, message));
    }
    Ok(())
}

fn delegated_step(input: &Inputs<'_>, service: &Service, image: &str, request: &Delegation, direct: &[Step]) -> Step {
    let direct = direct.iter().find(|step| step.is_on(&service.id));

    let target = EditableFields { image: image.to_owned(), ..service.editable_fields.clone() };
    let may_keep = service.image() == image;
    let effect = TaskImpact { restarts: 1, may_keep, ..TaskImpact::default() };
    let image = super::image_step(input, service, &target);
    let kind = StepKind::ControlPlane(DelegatedStep { request: Box::new(request.clone()), image });
    let mut step = Step { effect, ..super::service_step(input.world, service, StepAction::Update, kind) };
    if may_keep {
        step.note(Note::ControlPlaneMayRestart);
    } else {
        step.notes.extend(direct.into_iter().flat_map(Step::reasons).cloned());
    }
    step
}
