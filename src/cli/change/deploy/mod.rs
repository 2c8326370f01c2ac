//! `pinnace deploy` and `pinnace rollback --release`.
//!
//! Each command builds a *proposal*: the service specs that a stack file, a hotfix or a release would produce. The
//! proposal is then planned and applied like any other change. Start at [`deploy`]; both commands end in
//! `carry_out`, as a hotfix does.
//!
//! `unfinished.rs` deals with an earlier change that has not ended, `docker_errors.rs` explains failures of the Docker
//! CLI, and `old_versions.rs` cleans up rotated configs.

mod docker_errors;
mod old_versions;
pub(super) mod unfinished;

use std::collections::BTreeSet;
use std::sync::Arc;

use futures_util::future::OptionFuture;
use pinnace_core::admission::Acknowledgement;
use pinnace_core::diagnosis::change_watch::WatchedChange;
use pinnace_core::diagnosis::running_logs::lately_deployed;
use pinnace_core::finding::{Code, Finding, Severity};
use pinnace_core::plan::{Goal, PaceChoice, PlanOptions, Proposal, ReleaseChoice, ServiceFate};
use pinnace_core::swarm::{GroupKey, member_of};
use pinnace_core::text::command::Command;
use pinnace_core::text::fuzzy::nearest;
use pinnace_core::text::hint::Hint;
use pinnace_core::world::World;
use pinnace_engine::change_watch::ChangeWatcher;
use pinnace_engine::docker::{NotRestorable, Rotate, StackCommand, StackInput};
use pinnace_engine::sites::NamedSites;

use self::unfinished::{DeployWait, Earlier, NextDeploy};
use crate::cli::args::{DeployArgs, OnErrors, PlanApplyArgs, PlanArgs, ProposalArgs, RollbackArgs};
use crate::cli::change::planning::PlanWithInput;
use crate::cli::change::progress_text::awaiting;
use crate::cli::change::{apply, planning, stack_file};
use crate::cli::connect::cluster_guard::admit_journal_write;
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure, releases, trouble, usage};

pub async fn deploy(cli: &CliContext, args: &DeployArgs) -> Result<Exit, Failure> {
    let group = stack_file::named_stack(&args.stack)?;
    let sites = args.verify.sites()?;
    let mut session = Session::open(cli)?;
    if args.detach == Some(true) {
        session.out.remark("`--detach` is ignored: pinnace waits, so that it can roll back a deploy that fails");
    }
    session.apply_safeguards(args.safeguards);
    let docker = &session.cluster.docker;
    // Read the swarm before running the Docker CLI. This selects a manager, and reports a faulty one more clearly than
    // Docker would.
    let world = session.world().await?;
    let input = StackInput::read(&args.stack_file, &args.env_file, &stack_file::variables());
    let command = StackCommand {
        stack: group.name.clone(),
        input: input.map_err(|why| usage(why, docker_errors::CORRECT_IT))?,
        prune: args.prune,
        with_registry_auth: args.with_registry_auth,
        resolve_image: args.resolve_image.clone(),
        logins: session.cluster.credentials().clone(),
        rotate: match (args.rotate, args.how.dry_run) {
            (false, _) => Rotate::No,
            (true, true) => Rotate::DryRun,
            (true, false) => Rotate::Yes,
        },
    };
    if command.rotate == Rotate::Yes {
        // Comparing secrets requires a write, and the plan depends on the result.
        admit_journal_write(&session, args.how.apply.ack.cluster.as_deref()).await?;
    }
    if !args.how.dry_run {
        releases::report_loss(&session, &world, Some(&group)).await;
    }
    // `propose` runs again after an earlier change has ended, but Docker's warnings should be printed only once.
    let warned = std::sync::Once::new();
    let is_first = world.members(&group).next().is_none();
    let propose = || async {
        let rehearsal = awaiting(&session, "Docker to look up each image in its registry", docker.rehearse(&command));
        let loss = OptionFuture::from(args.how.dry_run.then(|| releases::warn_of_loss(&session, Some(&group))));
        let (writes, _) = tokio::join!(rehearsal, loss);
        let writes = docker_errors::explain(writes, &command.input)?;
        // Docker's warnings are about the file, so they would otherwise be repeated on every deploy.
        if args.how.dry_run || session.is_verbose || is_first {
            warned.call_once(|| {
                writes.warnings.iter().for_each(|warning| session.out.remark(&format!("docker: {warning}")));
            });
        }
        let sites = awaiting(
            &session,
            "the first check of the `--verify` URLs",
            NamedSites::propose(&sites, docker, session.deadline),
        )
        .await;
        Ok(Proposal { sites, ..docker.propose_stack(&command, writes).await? })
    };
    let choices = ProposalOptions { plan: &args.how.plan(), skip: &args.skip, all_at_once: false };
    let attempt = |turn| Box::pin(carry_out(&session, group.clone(), &args.how, &choices, turn, &propose));
    unfinished::in_turn(&session, world, &group, args.how.dry_run, attempt).await
}

pub async fn restore(
    cli: &CliContext,
    target: &str,
    number: u64,
    prune: bool,
    rollback: &RollbackArgs,
    args: &PlanApplyArgs,
) -> Result<Exit, Failure> {
    let pace = PaceChoice::for_restore(planning::update_order(&args.plan), rollback.all_at_once);
    if !pace.allows_canary() && args.plan.care.canary.or(args.plan.care.canary_for).is_some() {
        let flag = if rollback.all_at_once { "--all-at-once" } else { "--stop-first" };
        return Err(usage(
            "a canary must use the release's own update policy",
            format!("remove either `{flag}` or the canary option"),
        ));
    }
    let session = Session::open(cli)?;
    let world = session.world().await?;
    let (group, scope) = releases::target(&session, &world, target).await?;
    let without = rollback.without.iter().map(|name| name.trim().to_owned()).collect();
    let choice = ReleaseChoice { group: group.clone(), scope, number, prune, without };
    let propose = || async {
        session.cluster.propose_release(&choice).await.map_err(|error| {
            let message = format!("cannot restore release {number} of {group}: {error}");
            match error {
                NotRestorable::Fault(fault) => fault.into(),
                NotRestorable::Unknown if !world.keeps_releases() => {
                    usage("releases are off in this swarm", releases::enable_hint())
                }
                NotRestorable::Unknown => usage(message, releases::list_hint(&group)),
                NotRestorable::Unreadable(_) => trouble(message, releases::list_hint(&group)),
            }
        })
    };
    let how = ProposalArgs::from(args.clone());
    let choices = ProposalOptions { plan: &args.plan, skip: &[], all_at_once: rollback.all_at_once };
    let attempt = |turn| Box::pin(carry_out(&session, group.clone(), &how, &choices, turn, &propose));
    unfinished::in_turn(&session, world.clone(), &group, how.dry_run, attempt).await
}

/// The command-line options that affect the plan for a stack file, a stored release or a hotfix.
pub(super) struct ProposalOptions<'a> {
    pub plan: &'a PlanArgs,
    pub skip: &'a [String],
    pub all_at_once: bool,
}

/// Plans and applies the new specs that `propose` returns, after dealing with any unfinished change of the group.
/// `turn` is the result of waiting for earlier changes. It is `None` for a hotfix and for a dry run, which do not wait.
pub(super) async fn carry_out<F>(
    session: &Session,
    group: GroupKey,
    how: &ProposalArgs,
    choices: &ProposalOptions<'_>,
    turn: Option<DeployWait>,
    propose: impl Fn() -> F,
) -> Result<Exit, Failure>
where
    F: Future<Output = Result<Proposal, Failure>>,
{
    let mut proposal = propose().await?;
    let mut world = session.world().await?;
    let left_out = skipped(&world, &group, &proposal, choices.skip)?;
    let rested = turn.map(|turn| turn.take(&world, &group)).transpose()?.flatten();
    let successor = NextDeploy { session, proposal: &proposal, left_out: &left_out, how, rested };
    let earlier = if how.dry_run { Earlier::None } else { successor.end_unfinished(&mut world, &group).await? };
    if let Earlier::Finished(exit) = earlier
        && exit != Exit::Done
    {
        return Ok(exit);
    }
    if earlier != Earlier::None {
        proposal = propose().await?;
        world = session.world().await?;
    }
    // The earlier run of this deploy has been completed, but the file may have gained more changes since that run
    // began.
    let is_rest = earlier == Earlier::Finished(Exit::Done);
    if is_rest {
        proposal.services.iter_mut().for_each(|service| service.has_login &= service.fate != ServiceFate::Unchanged);
    }
    let follows_unfinished = how.dry_run
        && !proposal.files.is_empty()
        && unfinished::can_take_over_unfinished(session, &mut world, &group).await?;
    let mut options = PlanOptions { left_out, follows_unfinished, ..planning::options(&world, &group, choices.plan)? };
    options.rollback.all_at_once = choices.all_at_once;
    let is_busy = world.history(&group).unfinished().is_some();
    let rotation = proposal.rotation.clone();
    let goal = Goal::Deploy { group, proposal: Arc::new(proposal) };
    let drawn =
        awaiting(session, "the plan's checks", PlanWithInput::with_options(session, &mut world, goal, options)).await?;
    let plan = &drawn.draft.plan;
    if is_rest && plan.has_nothing_to_do() && plan.count(Severity::Error) == 0 {
        return Ok(Exit::Done);
    }
    let needs_decision = drawn.needs_decision(&how.apply);
    let is_only_busy = is_busy
        && plan
            .findings
            .iter()
            .filter(|found| found.severity == Severity::Error)
            .all(|found| found.is(Code::ChangeUnfinished));
    let has_difference = plan.has_difference();
    let keeps_differing = plan.findings.iter().any(Finding::is_lasting_difference);
    let accept = format!("to leave it at that, add `--ack={}`", Acknowledgement::list_for(plan));
    let why = Hint::cause(&plan.group.name);
    let is_repeated = !has_difference && !how.dry_run && plan.deploys_file() && plan.restored_release().is_none();
    let group = plan.group.clone();
    let failing = plan.deploy.as_ref().map_or_default(|source| source.failing.join(", "));
    Ok(match apply::show_or_apply(session, drawn, &how.apply, how.dry_run, None).await? {
        Exit::Done if how.exit_code && needs_decision => Exit::Choice,
        Exit::Done if keeps_differing && needs_decision && !how.dry_run => {
            return Err(Failure::new(Exit::Choice, "this deploy cannot make the stack match the file", accept));
        }
        Exit::Done if how.exit_code && keeps_differing => Exit::Differs,
        // A pipeline that deploys only when there is a difference must not skip an edited secret.
        Exit::Done if how.exit_code && (has_difference || !rotation.compared.is_empty()) => Exit::Differs,
        Exit::Done if has_difference && !how.dry_run => {
            old_versions::clean_up(session, &rotation).await;
            Exit::Done
        }
        Exit::Done if is_repeated => return Box::pin(look_for_errors(session, &world, &group)).await,
        Exit::Trouble if how.exit_code && is_only_busy => Exit::Choice,
        Exit::Trouble if !failing.is_empty() => {
            return Err(trouble(format!("still failing since an earlier deploy: {failing}"), why));
        }
        exit => exit,
    })
}

/// Fails if a recently deployed service is blamed for new errors. Running the same deploy again must not turn a failure
/// into a success.
async fn look_for_errors(session: &Session, world: &World, group: &GroupKey) -> Result<Exit, Failure> {
    if session.on_errors == Some(OnErrors::Report) {
        return Ok(Exit::Done);
    }
    let deployed = lately_deployed(world, world.members(group));
    let names: Vec<String> = deployed.into_iter().map(|service| service.name.clone()).collect();
    if names.is_empty() {
        return Ok(Exit::Done);
    }
    let watcher = ChangeWatcher::begin(&session.cluster, WatchedChange::by_other_tool(&names), None).await?;
    let effects = watcher.run(|wait| session.out.remark(wait)).await;
    let mut broken = effects.iter().filter(|(_, effect)| effect.is_broken());
    let Some((name, harm)) = broken.find_map(|(name, effect)| Some((name, effect.describe_harm()?))) else {
        return Ok(Exit::Done);
    };
    Err(Failure::new(
        Exit::Partial,
        format!("{name} has been failing since an earlier deploy: {harm}"),
        format!(
            "{} shows the cause and what to do; `--on-errors report` lets the deploy pass",
            Command::Why(name.clone())
        ),
    ))
}

/// Resolves the names given with `--skip` to full service names.
fn skipped(
    world: &World,
    group: &GroupKey,
    proposal: &Proposal,
    names: &[String],
) -> Result<BTreeSet<String>, Failure> {
    let services = || proposal.services.iter().map(|proposed| &proposed.after).chain(world.members(group));
    let find = |name: &String| {
        let found = services()
            .find(|service| member_of(service) == *name)
            .or_else(|| services().find(|service| service.name == *name));
        found.map(|service| service.name.clone()).ok_or_else(|| {
            let known: Vec<String> = services().map(member_of).collect();
            let hint = nearest(name, known.iter().map(String::as_str)).map(|meant| format!("did you mean `{meant}`?"));
            usage(format!("`--skip`: neither the file nor {group} has a service `{name}`"), hint.unwrap_or_default())
        })
    };
    names.iter().map(find).collect()
}
