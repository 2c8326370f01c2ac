//! Decides whether anything links a plan to a failure, so that the plan may be said to fix it.

use crate::diagnosis::cause::crash_error;
use crate::diagnosis::{Remedy, ServiceReport, SuspectKind};
use crate::plan::{Plan, PlanKind, Step};
use crate::swarm::PLACEMENT;
use crate::text::command::{Command, Flag};
use crate::world::World;

const RESOURCES: &str = "/TaskTemplate/Resources";

/// True if a step of `plan` does what the diagnosis in `report` advises, or changes what the diagnosis blames.
pub fn addresses(world: &World, plan: &Plan, report: &ServiceReport<'_>) -> bool {
    plan.active().any(|(_, step)| match step.service() {
        Some(service) if *service.id == report.service.id => addresses_own_failure(world, plan, step, report),
        Some(service) => match &report.attribution.remedy {
            Some(Remedy::RollBack(root)) => root == service.id && replaces_revision(plan, step),
            Some(Remedy::RollBackGroup(_)) => replaces_revision(plan, step),
            Some(Remedy::Start(root, _)) => root == service.id && step.replicas().is_some_and(|count| count.to > 0),
            _ => false,
        },
        None => suspects(report).any(|kind| matches!(kind, SuspectKind::Node | SuspectKind::Placement)),
    })
}

fn suspects(report: &ServiceReport<'_>) -> impl Iterator<Item = SuspectKind> {
    report.diagnosis.iter().flat_map(|diagnosis| &diagnosis.suspects).map(|suspect| suspect.kind)
}

fn replaces_revision(plan: &Plan, step: &Step) -> bool {
    plan.goes_back() || step.image().is_some_and(|image| !image.keeps_image())
}

fn addresses_own_failure(world: &World, plan: &Plan, step: &Step, report: &ServiceReport<'_>) -> bool {
    let edited = || step.rewrite().into_iter().flat_map(|rewrite| &rewrite.changes).map(|change| &change.key);
    let edits = |path: &str| edited().any(|key| key.path.starts_with(path));
    let is_restart = plan.kind == PlanKind::Redeploy;
    let changes = |kind: SuspectKind| match kind {
        SuspectKind::Deploy | SuspectKind::Image => replaces_revision(plan, step),
        SuspectKind::Login => is_restart || step.fixes_missing_credentials(),
        SuspectKind::Memory => edits(RESOURCES),
        SuspectKind::Placement | SuspectKind::Node => edits(PLACEMENT) || edits(RESOURCES),
        _ => false,
    };
    let is_advised = match report.next.as_ref().and_then(|next| next.command.as_ref()) {
        Some(Command::Rollback(..)) => report.attribution.blames_deploy() && replaces_revision(plan, step),
        Some(Command::Redeploy(..) | Command::FinishUpdate(_)) => is_restart,
        Some(Command::Set(_, flags)) => {
            matches!(flags[..], [Flag::LimitMemory(_) | Flag::LimitCpu(_)]) && edits(RESOURCES)
        }
        _ => false,
    };
    let error = crash_error(world, report.service).or(report.attribution.error.map(|error| &error.words));
    let names_edit = error.is_some_and(|error| edited().any(|key| error.variables.contains(&key.name)));
    is_advised || names_edit || suspects(report).any(changes)
}
