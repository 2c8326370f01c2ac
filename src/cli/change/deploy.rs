//! `pinnace deploy` and `pinnace set`: propose new specs, then plan and apply them like any other change.

use std::sync::Arc;

use pinnace_core::admission::Request;
use pinnace_core::change::{OperatorCommand, Progress};
use pinnace_core::finding::Severity;
use pinnace_core::image::registry::{FactQuery, Facts};
use pinnace_core::plan::{Goal, Hotfix, Proposal, ServiceFate, StepState};
use pinnace_core::swarm::GroupKey;
use pinnace_core::text::fuzzy::nearest;
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::World;
use pinnace_engine::docker::{DockerError, StackCommand, StackError};

use super::planning::PlanWithInput;
use super::{apply, resume, scale, stack_file};
use crate::cli::args::{DeployArgs, PlanArgs, ProposalArgs, SetArgs};
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure, trouble, usage};

pub async fn deploy(cli: &CliContext, args: &DeployArgs) -> Result<Exit, Failure> {
    let group = stack_file::named_stack(&args.stack)?;
    let session = Session::open(cli)?;
    let docker = &session.cluster.docker;
    // This chooses the manager, and says what is wrong with one better than Docker would.
    session.world().await?;
    let command = StackCommand {
        stack: group.name.clone(),
        files: args.stack_file.clone(),
        prune: args.prune,
        with_registry_auth: args.with_registry_auth,
        resolve_image: args.resolve_image.clone(),
    };
    let writes = docker.rehearse(&command).await.map_err(|error| match error {
        StackError::NoDocker => usage(
            "`pinnace deploy` needs the `docker` program, which is not on the PATH",
            "install Docker's command line; it needs no engine here",
        ),
        StackError::NotRun(why) => {
            usage(format!("cannot run `docker`: {why}"), "check the program, and that the temporary folder is writable")
        }
        StackError::Refused(why) => {
            usage(format!("Docker refuses the file: {why}"), "nothing was changed; correct it, and deploy again")
        }
        StackError::Engine(fault) => fault.into(),
    })?;
    writes.warnings.iter().for_each(|warning| session.out.note(&format!("docker: {warning}")));
    Box::pin(carry_out(&session, group, &args.how, || docker.propose_stack(&command, &writes))).await
}

pub async fn set(cli: &CliContext, args: &SetArgs) -> Result<Exit, Failure> {
    if !args.stray.is_empty() {
        return Err(usage(
            "`set` takes one service",
            "give each variable its own `--env-add`, and quote a value with blanks",
        ));
    }
    let mut edits: Vec<Hotfix> = args.env_rm.iter().cloned().map(Hotfix::RemoveVariable).collect();
    for text in &args.env_add {
        let inherited = if text.is_empty() || text.contains('=') { None } else { std::env::var(text).ok() };
        let text = inherited.map_or_else(|| text.clone(), |value| format!("{text}={value}"));
        let hint = "a NAME alone has to be set and exported in your environment";
        edits.push(Hotfix::variable(&text).map_err(|why| usage(format!("`--env-add`: {why}"), hint))?);
    }
    edits.extend(args.limit_memory.iter().chain(&args.limit_cpu).cloned());
    if args.env_rm.iter().any(|name| name.contains('=')) {
        return Err(usage("`--env-rm` takes a name without a value", "leave out the `=` and what follows"));
    }
    let session = Session::open(cli)?;
    let world = session.world().await?;
    let (group, service) = scale::service(&world, &args.service)?;
    for name in args.env_rm.iter().filter(|name| service.names.environment.iter().all(|own| own != *name)) {
        let meant = nearest(name, service.names.environment.iter()).map(|meant| format!("; did you mean {meant}?"));
        session.out.note(&clean(&format!("{} has no variable {name}{}", service.name, meant.unwrap_or_default())));
    }
    Box::pin(carry_out(&session, group, &args.how, || session.cluster.docker.propose_hotfix(&service.id, &edits))).await
}

async fn carry_out<F>(
    session: &Session,
    group: GroupKey,
    how: &ProposalArgs,
    propose: impl Fn() -> F,
) -> Result<Exit, Failure>
where
    F: Future<Output = Result<Proposal, DockerError>>,
{
    let mut proposal = propose().await?;
    let mut world = session.world().await?;
    let mut is_rest = false;
    if !how.dry_run
        && let Some(exit) = finish_interrupted(session, &mut world, &group, &proposal, how).await?
    {
        if exit != Exit::Done {
            return Ok(exit);
        }
        // The file may have gained more since.
        (proposal, world, is_rest) = (propose().await?, session.world().await?, true);
        proposal.services.iter_mut().for_each(|service| service.has_login &= service.fate != ServiceFate::Unchanged);
    }
    let ways = PlanArgs { allow: how.allow.clone(), care: how.care.clone(), ..PlanArgs::default() };
    let drawn =
        PlanWithInput::up(session, &mut world, Goal::Deploy { group, proposal: Arc::new(proposal) }, &ways).await?;
    if is_rest && drawn.draft.plan.has_nothing_to_do() && drawn.draft.plan.count(Severity::Error) == 0 {
        return Ok(Exit::Done);
    }
    let failing = drawn.draft.plan.deploy.as_ref().map(|source| source.failing.join(", ")).unwrap_or_default();
    match apply::show_or_apply(session, drawn, &how.apply, how.dry_run, None, how.json).await? {
        Exit::Trouble if !failing.is_empty() => Err(trouble(
            format!("still failing since an earlier deploy: {failing}"),
            "`pinnace why SERVICE` shows the cause",
        )),
        exit => Ok(exit),
    }
}

/// Takes over the group's unfinished change if the proposal asks for all that it does.
async fn finish_interrupted(
    session: &Session,
    world: &mut World,
    group: &GroupKey,
    proposal: &Proposal,
    how: &ProposalArgs,
) -> Result<Option<Exit>, Failure> {
    let Some(slot) = world.history(group).unfinished().map(|entry| entry.slot.clone()) else { return Ok(None) };
    session.cluster.learn(&[FactQuery::Record(slot.change.clone())].into(), world, &mut Facts::default()).await?;
    let Some(record) = world.history(group).unfinished().and_then(|entry| entry.record.as_ref()) else {
        return Ok(None);
    };
    let (plan, progress) = (&record.plan, Progress::of_slot(&slot, record.plan.steps.len()));
    let is_same = plan.active().all(|(at, step)| {
        // Docker does not create or remove again what it finds done.
        let is_past =
            step.object().is_some() && !step.creates_service() && progress.steps[at].state != StepState::Untouched;
        let is_left = step.target().id().is_some_and(|id| world.services.contains_key(id));
        (is_past && !is_left) || (proposal.asks_for(step) && session.cluster.docker.proposes(step))
    });
    if plan.deploy.is_none() || plan.is_hotfix() != proposal.files.is_empty() || !is_same {
        return Ok(None);
    }
    session.out.note(&format!("change {} is the same and has not ended; going on with it", slot.name()));
    let request =
        Request::TakeOver { change: &slot.change, plan, progress: &progress, order: OperatorCommand::Continue };
    let admitted = resume::admit_takeover(session, &slot, request, &how.apply).await?;
    apply::compare_secrets(session, &proposal.kept_secrets).await?;
    apply::follow(session, admitted, &how.apply, true, how.json).await.map(Some)
}
