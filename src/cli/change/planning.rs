//! Creates a command's plan, from a goal or from a saved file, and prints or saves the plan. Start at
//! [`PlanWithInput`].

use std::path::Path;
use std::time::Duration;

use pinnace_core::admission::{Consent, Freshness, Need, Request, plan_needs};
use pinnace_core::change::ChangeState;
use pinnace_core::finding::Severity;
use pinnace_core::plan::{CredentialPolicy, Goal, Plan, PlanOptions, SavedPlan, UpdateOrderOption, Via};
use pinnace_core::planner::{PlanDraft, moved};
use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::text::command::Command;
use pinnace_core::wire::PrintedPlan;
use pinnace_core::world::{World, selector};
use pinnace_engine::private_files::replace;
use pinnace_engine::text_files::{InputFileKind, is_standard_stream, name_of, read_text};

use crate::cli::args::{PlanArgs, SharedApplyArgs, ViaArg};
use crate::cli::connect::cluster_guard::consent;
use crate::cli::connect::session::Session;
use crate::cli::{Exit, Failure, usage};
use crate::out::Stream;

/// The number of recent changes whose plans are compared with a new plan, so that a routine plan can omit the notes
/// that they already showed.
const EARLIER: usize = 5;

/// A plan, together with the goal and the options that it was created from.
pub struct PlanWithInput {
    pub goal: Goal,
    pub options: PlanOptions,
    /// The plan, and the planner's queries that are still unanswered.
    pub draft: PlanDraft,
    /// For a plan from a file, whether planning again gave the same plan. Any other plan is always up to date.
    pub freshness: Freshness,
    /// The plans of the group's most recent successful changes, limited to those whose journal records have been read.
    pub earlier: Vec<Plan>,
}

impl PlanWithInput {
    /// Plans a goal with the options from the command line, and answers the planner's queries along the way.
    ///
    /// # Errors
    /// If an option names an unknown service, or the cluster stops answering.
    pub async fn up(session: &Session, world: &mut World, goal: Goal, ways: &PlanArgs) -> Result<Self, Failure> {
        let options = options(world, goal.group(), ways)?;
        Self::with_options(session, world, goal, options).await
    }

    /// Plans a goal with options whose service names are already resolved, and answers the planner's queries along the
    /// way.
    ///
    /// # Errors
    /// If the cluster stops answering.
    pub async fn with_options(
        session: &Session,
        world: &mut World,
        goal: Goal,
        options: PlanOptions,
    ) -> Result<Self, Failure> {
        let draft = session.cluster.draft(&goal, &options, world, &mut session.facts()).await?;
        let done =
            world.history(goal.group()).newest_first().filter(|entry| entry.ticket.labels.state == ChangeState::Done);
        let earlier = done.take(EARLIER).filter_map(|entry| Some(entry.record.as_ref()?.plan.clone())).collect();
        Ok(Self { goal, options, draft, freshness: Freshness::UpToDate, earlier })
    }

    /// Reads a saved plan, and plans its goal again to find out whether the saved plan is stale.
    ///
    /// # Errors
    /// If the file is not a plan, or the cluster stops answering.
    pub async fn from_file(session: &Session, world: &mut World, file: &Path) -> Result<Self, Failure> {
        let name = name_of(file);
        let text = read_text(file, InputFileKind::Plan).map_err(|error| {
            usage(format!("cannot read {name}: {error}"), "specify a plan that was saved with `--out`")
        })?;
        let saved = SavedPlan::read(&text).map_err(|damage| usage(format!("{name}: {damage}"), damage.hint()))?;
        let SavedPlan { goal, options, plan, .. } = saved;
        if !plan.swarm.is_empty() && plan.swarm != world.engine.swarm {
            let (draft, freshness) =
                (PlanDraft { plan, wants: [].into() }, Freshness::Stale("the plan was made for another swarm".into()));
            return Ok(Self { goal, options, draft, freshness, earlier: Vec::new() });
        }
        let draft = session.cluster.draft(&goal, &options, world, &mut session.facts()).await?;
        let freshness = moved(&plan, &draft.plan, world).map_or(Freshness::UpToDate, Freshness::Stale);
        Ok(Self { goal, options, draft, freshness, earlier: Vec::new() })
    }

    pub fn request(&self) -> Request<'_> {
        Request::Apply { draft: &self.draft, freshness: &self.freshness }
    }

    /// True if these options do not acknowledge all that the plan needs.
    pub fn needs_decision(&self, how: &SharedApplyArgs) -> bool {
        plan_needs(&self.draft, &consent(how)).iter().any(|need| *need != Need::NothingToDo)
    }

    /// Prints the plan, and saves it to the file `out` if one is given. Returns exit code 1 if a finding is an error.
    /// `seconds` is the value of `--settle`.
    ///
    /// # Errors
    /// If the file cannot be written, or already exists and is not a saved plan.
    pub fn show(self, session: &Session, out: Option<&Path>, seconds: Option<u64>) -> Result<Exit, Failure> {
        if let Some(file) = out.filter(|file| !is_standard_stream(file) && !is_replaceable(file)) {
            let message = format!("{} exists and is not a saved plan, so it was not replaced", file.display());
            return Err(usage(message, "choose another file with `--out`"));
        }
        let print = |stream| print(session, stream, &self.draft.plan, seconds);
        if out.is_some_and(is_standard_stream) {
            // With `--out -`, stdout must contain nothing but the saved plan.
            print(Stream::Error);
        } else if session.out.is_json {
            session.out.json(&PrintedPlan::of(&self.draft.plan));
        } else {
            print(Stream::Output);
        }
        let errors = self.draft.plan.count(Severity::Error) > 0;
        if let Some(file) = out {
            let nothing = self.draft.plan.has_nothing_to_do();
            if nothing || !self.draft.wants.is_empty() || (errors && self.draft.plan.active().next().is_none()) {
                let consent = Consent { warnings: true, unverified: true, partial: true, ..Consent::default() };
                let why = plan_needs(&self.draft, &consent).first().map_or_default(ToString::to_string);
                session.out.warn(&format!("the plan was not saved: {why}"), "");
            } else {
                self.save(session, file)?;
            }
        }
        Ok(if errors { Exit::Trouble } else { Exit::Done })
    }

    fn save(self, session: &Session, file: &Path) -> Result<(), Failure> {
        let text = SavedPlan::new(self.goal, self.options, self.draft.plan).write();
        if is_standard_stream(file) {
            session.out.line(text.trim_end());
            return Ok(());
        }
        let unwritten = |error| usage(format!("cannot write {}: {error}", file.display()), "choose a writable file");
        replace(file, &text).map_err(unwritten)?;
        session.out.hint(&("plan saved; apply it with " + Command::ApplyFile(file.to_owned())));
        Ok(())
    }
}

/// Prints a plan. `seconds` is the value of `--settle`.
pub fn print(session: &Session, stream: Stream, plan: &Plan, seconds: Option<u64>) {
    let (out, settle) = (&session.out, settle(session, seconds));
    out.print_to(stream, &pinnace_pages::plan::build(plan, settle, session.detail(), out.naming(), &out.invocation));
}

/// Returns how long new tasks must stay up: the `seconds` of `--settle` if given, or else the configured time.
pub fn settle(session: &Session, seconds: Option<u64>) -> Duration {
    seconds.map_or_else(|| session.config.settings.settle(), Duration::from_secs)
}

/// True if a plan may be saved to this path: the file is missing, contains an earlier plan, or is empty, as after
/// `mktemp`.
fn is_replaceable(file: &Path) -> bool {
    let is_plan = |text: String| text.trim().is_empty() || SavedPlan::is_one(&text);
    !file.exists() || (file.is_file() && read_text(file, InputFileKind::Plan).is_ok_and(is_plan))
}

/// True if the argument of `apply` is the path of a saved plan. An argument that matches both a file and a group counts
/// as the group, unless it contains a `/` or ends in `.json` or `.plan`.
pub fn is_file(argument: &str, world: &World) -> bool {
    let path = Path::new(argument);
    let has_ending = path.extension().is_some_and(|end| end == "json" || end == "plan");
    let is_unknown = matches!(selector::target(world, argument), Err(selector::NameMatchError::Unknown { .. }));
    let exists = path.exists() && !path.is_dir();
    is_standard_stream(path)
        || (exists && (has_ending || argument.contains('/')))
        || (is_unknown && (exists || has_ending || argument.starts_with(['.', '/'])))
}

/// Converts the command-line options to planner options, and resolves the service names in them.
///
/// # Errors
/// If an option names an unknown service.
pub fn options(world: &World, group: &GroupKey, ways: &PlanArgs) -> Result<PlanOptions, Failure> {
    let sending = match (ways.send_credentials, ways.keep_credentials) {
        (true, _) => CredentialPolicy::Operator,
        (_, true) => CredentialPolicy::Stored,
        _ => CredentialPolicy::Auto,
    };
    let replacing = update_order(ways);
    let order = services_named(world, group, &ways.order)?;
    let via = ways.via.map(|via| if via == ViaArg::Direct { Via::Direct } else { Via::ControlPlane });
    // Store an absolute path, because the change may be resumed from another folder.
    let spec_file =
        ways.spec.as_ref().map(|file| std::path::absolute(file).unwrap_or_else(|_| file.clone()).display().to_string());
    Ok(PlanOptions {
        sending,
        replacing,
        order,
        allow: ways.allow.iter().cloned().collect(),
        via,
        spec_file,
        care: ways.care.options(),
        parallel: ways.parallel,
        ..PlanOptions::default()
    })
}

/// Resolves member or service names within a group to service ids, in the order of `names`.
///
/// # Errors
/// If a name is unknown.
pub fn services_named(world: &World, group: &GroupKey, names: &[String]) -> Result<Vec<ServiceId>, Failure> {
    let mut services = Vec::new();
    for name in names {
        let none = || usage(format!("{group} has no service `{name}`"), selector::suggest_member(world, group, name));
        let scope = selector::scope(world, group, name).ok_or_else(none)?;
        services.extend(world.members(group).filter(|service| scope.holds(service)).map(|service| service.id.clone()));
    }
    Ok(services)
}

pub(super) fn update_order(args: &PlanArgs) -> UpdateOrderOption {
    match (args.start_first, args.stop_first) {
        (true, _) => UpdateOrderOption::StartFirst,
        (_, true) => UpdateOrderOption::StopFirst,
        _ => UpdateOrderOption::AsItIs,
    }
}
