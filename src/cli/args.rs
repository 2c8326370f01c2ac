//! The command line, parsed by clap; the doc comments of arguments are their help texts.

mod deploy;
mod refresh;
mod releases;
mod top;

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::builder::{EnumValueParser, PossibleValuesParser, TypedValueParser};
use clap::{Arg, Command, CommandFactory as _, FromArgMatches as _, Parser, Subcommand, ValueEnum};
pub use deploy::{DeployArgs, OnErrors, ProposalArgs, SetArgs, WaitArgs};
use pinnace_core::finding::Code;
use pinnace_core::plan::{CareOptions, PartChoice, RollbackOptions};
use pinnace_core::planner::GUESSES;
use pinnace_core::swarm::Probe;
use pinnace_core::text::duration::parse_seconds;
use pinnace_core::text::invocation::Invocation;
use pinnace_core::text::passwords::without_logins;
use pinnace_core::text::sanitize::quoted_path;
pub use refresh::{PruneArgs, RefreshArgs, UpdateLevel};
pub use releases::{ReleasesArgs, ReleasesVerb, RemovalArgs};
pub use top::TopArgs;

use super::{help, spellings};
use crate::out::{Out, Stream};

/// Terminal console for Docker Swarm: see what is wrong and why, roll back, and deploy with a preview
#[derive(Debug, Parser)]
#[command(version = env!("PINNACE_VERSION"), about, after_help = help::ALL)]
pub struct Args {
    #[command(flatten)]
    pub common: CommonArgs,
    /// Flags of the console, if no verb is given.
    #[command(flatten)]
    pub console: ConsoleArgs,
    /// The verb; without one the console opens.
    #[command(subcommand)]
    pub verb: Option<Verb>,
    /// The options that the verb lacks, each with a verb that has it.
    #[arg(skip)]
    pub foreign_flags: BTreeMap<String, String>,
}

/// Holds the cluster that an option of `docker` has named, in `docker pinnace`.
pub const NAMED_CLUSTER: &str = "PINNACE_DOCKER_CLUSTER";

/// The verbs that do not use all the flags of [`CommonArgs`], with the flags that their help leaves out.
const UNUSED: [(&str, &[&str]); 8] = [
    ("replay", &["context", "all", "host", "journal", "read_only", "log", "log_level", "config"]),
    ("demo", &["context", "all", "host", "journal"]),
    ("sim", &["context", "all", "host", "journal", "read_only", "log", "log_level", "config"]),
    ("inspect", &["all", "journal"]),
    ("config", &["context", "all", "host", "journal", "log", "log_level"]),
    ("keys", &["context", "all", "host", "journal", "read_only", "log", "log_level"]),
    ("completions", &["context", "all", "host", "journal", "read_only", "log", "log_level", "config"]),
    ("man", &["context", "all", "host", "journal", "read_only", "log", "log_level", "config"]),
];

impl Args {
    /// Returns the command line, where each verb's help shows only the flags that the verb uses.
    pub fn command_line() -> Command {
        Self::command_line_in(None)
    }

    /// Its help fits a terminal of so many columns.
    fn command_line_in(columns: Option<usize>) -> Command {
        let command = help::laid_out(Self::command(), columns);
        let common: Vec<Arg> = command.get_arguments().filter(|arg| arg.is_global_set()).cloned().collect();
        UNUSED.iter().fold(command, |command, (verb, unused)| {
            // A flag that a verb has itself is not taken over from the global ones.
            let hidden = common.iter().filter(|arg| unused.contains(&arg.get_id().as_str()));
            let hidden: Vec<Arg> = hidden.map(|arg| arg.clone().hide(true)).collect();
            command.mut_subcommand(*verb, |sub| sub.args(hidden))
        })
    }

    /// Parses a command line.
    ///
    /// # Errors
    /// If the command line is invalid, or asks for help or the version.
    pub fn read(args: impl IntoIterator<Item = std::ffi::OsString>, out: &Out) -> Result<Self, clap::Error> {
        let mut command = Self::command_line_in(out.medium(Stream::Output).columns);
        let args = spellings::translate(&command, args.into_iter().collect())
            .map_err(|advice| clap::Error::raw(clap::error::ErrorKind::InvalidSubcommand, advice))?;
        let matches = command.try_get_matches_from_mut(args)?;
        let args = Self::from_arg_matches(&matches).map_err(|error| error.format(&mut command))?;
        Ok(Self { foreign_flags: foreign_flags(&command, matches.subcommand_name().unwrap_or_default()), ..args })
    }
}

fn foreign_flags(command: &Command, typed: &str) -> BTreeMap<String, String> {
    let flags_of = |verb: &str| -> Vec<String> {
        let Some(verb) = command.find_subcommand(verb) else { return Vec::new() };
        let args = verb.get_arguments().chain(verb.get_subcommands().flat_map(Command::get_arguments));
        let names = args.flat_map(|arg| arg.get_long().into_iter().chain(arg.get_all_aliases().unwrap_or_default()));
        names.map(|name| format!("--{name}")).collect()
    };
    let own = flags_of(typed);
    let mut foreign = BTreeMap::new();
    for verb in ["apply", "rollback", "deploy"] {
        for flag in flags_of(verb).into_iter().filter(|flag| !own.contains(flag)) {
            foreign.entry(flag).or_insert_with(|| verb.to_owned());
        }
    }
    foreign
}

/// Refuses a blank value, which is what an unset variable of a script leaves. It would clear a pin, or be the beginning of any id.
fn not_blank(text: &str) -> Result<String, &'static str> {
    if text.trim().is_empty() { Err("it is empty; is a variable not set?") } else { Ok(text.to_owned()) }
}

fn allowable(text: &str) -> Result<Code, &'static str> {
    match Code::named(text) {
        Some(Code::NotSigned) => Err("a missing signature cannot be allowed; sign the image, or change `[[trust]]`"),
        Some(code) => Ok(code),
        None => Err("there is no such finding; `pinnace check --explain all` lists them"),
    }
}

/// Refuses `-` where a stream cannot do the job of a file.
fn real_file(text: &str) -> Result<PathBuf, &'static str> {
    if text == "-" { Err("standard input and output cannot be used here; name a file") } else { Ok(text.into()) }
}

/// An edit of the pins in force.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "Pins")]
pub struct PinEditArgs {
    /// Pin a service, or a node of a database, to an image; without MEMBER, or with `.`, the whole database, a stack's cluster or the single service; can be repeated
    #[arg(long = "pin", value_name = "[MEMBER=]REF", value_parser = not_blank)]
    pub pin: Vec<String>,
    /// Clear the pin of a service; `.` clears the group's own pin; can be repeated
    #[arg(long = "unpin", value_name = "MEMBER", value_parser = not_blank)]
    pub unpin: Vec<String>,
    /// Replace the group's pin document with this file; the spec of a pgEdge database (JSON) is converted; `-` is standard input
    #[arg(long = "pins", value_name = "FILE", conflicts_with_all = ["pin", "unpin"])]
    pub pins: Option<PathBuf>,
}

/// What `plan` and `apply` change.
#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "Pins")]
pub struct PinArgs {
    #[command(flatten)]
    pub edit: PinEditArgs,
    /// Resolve drift: update the services to their pins, or accept what they run, even if it was rolled back
    #[arg(long, value_enum, num_args = 0..=1, default_missing_value = "to-pin", require_equals = true)]
    #[arg(conflicts_with_all = ["pin", "unpin", "pins"])]
    pub drift: Option<DriftChoice>,
    /// Pin the newest image of each service up to this level, unless it changes a database's data
    #[arg(long, value_enum, value_name = "LEVEL", conflicts_with_all = ["pin", "unpin", "pins", "drift"])]
    pub update: Option<UpdateLevel>,
    /// Leave this service out of the update; can be repeated
    #[arg(long, value_name = "SERVICE", requires = "update", value_delimiter = ',')]
    #[arg(conflicts_with_all = ["pin", "unpin", "pins", "drift"])]
    pub skip: Vec<String>,
}

impl PinArgs {
    pub fn is_some(&self) -> bool {
        let PinEditArgs { pin, unpin, pins } = &self.edit;
        !pin.is_empty() || !unpin.is_empty() || pins.is_some() || self.drift.is_some() || self.update.is_some()
    }
}

/// The arguments of `outdated` and `keep`.
#[derive(Clone, Debug, clap::Args)]
pub struct SurveyArgs {
    /// Only this group or service
    pub group: Option<String>,
    /// Also make the requests that Docker Hub counts as pulls, for build times and base images, or the images of each index
    #[arg(long)]
    pub details: bool,
    /// Print JSON
    #[arg(long, help_heading = "Output")]
    pub json: bool,
}

/// Options that become part of a plan.
#[derive(Clone, Debug, Default, PartialEq, Eq, clap::Args)]
#[command(next_help_heading = "Plan")]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag of the command line")]
pub struct PlanArgs {
    /// Send your registry credentials with the update; they replace those stored in the services
    #[arg(long, alias = "with-registry-auth", conflicts_with = "keep_credentials")]
    pub send_credentials: bool,
    /// Keep the credentials stored in the services, even if a service moves to another registry
    #[arg(long)]
    pub keep_credentials: bool,
    /// Start new tasks before old ones stop, where no writable mount and no host port forbids it; this changes the services' update policy permanently
    #[arg(long)]
    pub start_first: bool,
    /// Stop old tasks before new ones start, in start-first services with a writable mount or a host port; this changes their update policy permanently, except with `rollback --release`. A rollback stops first in other services too
    #[arg(long, conflicts_with = "start_first")]
    pub stop_first: bool,
    /// Override an error that pinnace guessed from a name, or accept a risk to a database; the history records it
    #[arg(long, value_name = "CODE", value_delimiter = ',', value_parser = GUESSES.map(Code::name))]
    pub allow: Vec<String>,
    /// Update the services in this order; the others follow
    #[arg(long, value_name = "SERVICE,…", value_delimiter = ',')]
    pub order: Vec<String>,
    /// How to update a pgEdge database; pins survive the control plane's updates only if they go through it
    #[arg(long, value_enum, value_name = "WHO")]
    pub via: Option<ViaArg>,
    /// Complete spec of that database (JSON), for the secrets and limits that the control plane does not return
    #[arg(long, value_name = "FILE", value_parser = real_file)]
    pub spec: Option<PathBuf>,
    /// Update independent services together; members of a database still go one at a time
    #[arg(long, conflicts_with = "order")]
    pub parallel: bool,
    #[command(flatten)]
    pub care: CareArgs,
}

/// The precautions of a plan.
#[derive(Clone, Debug, Default, PartialEq, Eq, clap::Args)]
#[command(next_help_heading = "Plan")]
pub struct CareArgs {
    /// Pull the image on all eligible nodes before any task stops; the default for databases
    #[arg(long)]
    pub pull_first: bool,
    /// Do not pull first
    #[arg(long, conflicts_with = "pull_first")]
    pub no_pull_first: bool,
    /// Update N tasks of each service, then pause and exit with 5; use `resume` to continue or roll back
    #[arg(long, value_name = "N", value_parser = |text: &str| text.parse::<u64>().ok().filter(|tasks| *tasks > 0).ok_or("use a number of tasks, 1 or more"))]
    pub canary: Option<u64>,
    /// Watch the canary for this time (`5m`, at most `1d`), then update the rest if nothing failed
    #[arg(long, value_name = "TIME", value_parser = hold_time)]
    pub canary_for: Option<u64>,
    /// Probe each new task: `http://:PORT/PATH`, `tcp://:PORT`, or `off`; default: the service's label `pinnace.probe`
    #[arg(long, value_name = "URL", value_parser = |text: &str| Probe::read(text).map(|_| text.to_owned()))]
    pub probe: Option<String>,
}

/// Who updates the services of a database.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum ViaArg {
    /// pinnace itself (default)
    Direct,
    /// The control plane of pgEdge, 0.10 or newer
    ControlPlane,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub enum ColorArg {
    #[default]
    Auto,
    Always,
    Never,
}

impl ColorArg {
    /// Applies it to all that this process prints.
    pub fn write_global(self) {
        let choice = match self {
            Self::Auto => colorchoice::ColorChoice::Auto,
            Self::Always => colorchoice::ColorChoice::Always,
            Self::Never => colorchoice::ColorChoice::Never,
        };
        choice.write_global();
    }
}

/// The options of a rollback: what goes back, and how fast.
#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "Rollback")]
#[expect(clippy::struct_excessive_bools, reason = "one for each flag")]
pub struct RollbackArgs {
    /// Restore only the image, even for a failing service; the plan says what stays
    #[arg(long, conflicts_with_all = ["with", "without"])]
    pub image_only: bool,
    /// Also restore these parts, by their names in the plan: `environment.DB_URL`, `secrets`, `all`; `SERVICE:PART` in one service
    #[arg(long, value_name = "PART,…", value_delimiter = ',', value_parser = not_blank)]
    pub with: Vec<String>,
    /// Leave these parts as they are now, even if `--with` names them
    #[arg(long, value_name = "PART,…", value_delimiter = ',', value_parser = not_blank)]
    pub without: Vec<String>,
    /// Replace all bad tasks of a service together, whatever its rollback policy says; never those of a database
    #[arg(long)]
    pub all_at_once: bool,
    /// Also roll back the healthy services of the group that were deployed with the failing ones
    #[arg(long, conflicts_with = "to")]
    pub whole_deploy: bool,
    /// Undo all of the last deploy of a healthy service or stack: also variables, ports and labels
    #[arg(long, conflicts_with_all = ["to", "image_only", "release", "prune"])]
    pub last_deploy: bool,
}

impl RollbackArgs {
    /// Returns the options for the planner.
    pub fn options(&self) -> RollbackOptions {
        let choice = |is_taken| move |name: &String| PartChoice { name: name.trim().to_owned(), is_taken };
        let parts = self.with.iter().map(choice(true)).chain(self.without.iter().map(choice(false))).collect();
        let Self { image_only, all_at_once, whole_deploy, last_deploy, .. } = *self;
        RollbackOptions { image_only, all_at_once, whole_deploy, last_deploy, parts, failed: Vec::new() }
    }
}

fn hold_time(text: &str) -> Result<u64, String> {
    Some(parse_seconds(text)?).filter(|seconds| *seconds <= 86_400).ok_or_else(|| "that is more than a day".to_owned())
}

impl CareArgs {
    pub fn options(&self) -> CareOptions {
        let pull_first = (self.pull_first || self.no_pull_first).then_some(self.pull_first);
        CareOptions { pull_first, canary: self.canary, canary_for: self.canary_for, probe: self.probe.clone() }
    }
}

/// The reaction to a failed service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum OnFailureArg {
    /// Roll back every touched service (default for stacks and services)
    #[value(alias = "all")]
    RollBackAll,
    /// Roll back the failed service (default for databases)
    #[value(alias = "unit")]
    RollBackUnit,
    /// Stop, and leave all services in their current state (default for nodes)
    Stop,
    /// Update the other services
    #[value(alias = "go-on")]
    Continue,
    /// With `--update`: roll back the failed update alone, and go on, as `pinnace refresh` does
    Alone,
}

/// Reads the reactions that any plan can have.
fn usual_reaction() -> impl TypedValueParser<Value = OnFailureArg> {
    let usual = OnFailureArg::value_variants().iter().filter(|reaction| **reaction != OnFailureArg::Alone);
    PossibleValuesParser::new(usual.filter_map(ValueEnum::to_possible_value))
        .try_map(|text| OnFailureArg::from_str(&text, false))
}

/// The acknowledgements that are given in advance.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "Apply")]
pub struct AckArgs {
    /// Acknowledge the warnings of the plan: all of them, or only those that are listed
    #[arg(long = "ack", value_name = "CODE[:SERVICE],…", num_args = 0..=1, require_equals = true, value_delimiter = ',')]
    pub warnings: Option<Vec<pinnace_core::admission::Acknowledgement>>,
    /// Accept an image that no registry confirms: a digest that ran here, or an image that was built on the nodes
    #[arg(long, alias = "unchecked")]
    pub unverified: bool,
    /// Confirm a change to a protected cluster by its name
    #[arg(long = "ack-cluster", value_name = "NAME")]
    pub cluster: Option<String>,
}

/// Options for applying a plan.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "Apply")]
pub struct SharedApplyArgs {
    #[command(flatten)]
    pub ack: AckArgs,
    /// Skip the services that errors block, and update the rest
    #[arg(long)]
    pub partial: bool,
    /// Stop after one service and leave the rest to `resume`
    #[arg(long)]
    pub step: bool,
    /// What to do if a service fails; a rollback always continues with its other services
    #[arg(long, value_name = "WHAT", value_parser = usual_reaction())]
    pub on_failure: Option<OnFailureArg>,
    /// Time (`30`, `30s`, `2m`) that tasks have to stay up before a service is done; default: `settle_seconds` of the configuration, or 10
    #[arg(long, value_name = "TIME", value_parser = parse_seconds)]
    pub settle: Option<u64>,
    /// Time that a service may wait without progress before it is stuck; default: `stuck_seconds` of the configuration, or 120
    #[arg(long, value_name = "TIME", value_parser = parse_seconds)]
    pub stuck: Option<u64>,
    /// Reason for the change, shown in the history
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    pub reason: String,
}

/// Options for verbs that plan a change of a target and apply it.
#[derive(Clone, Debug, clap::Args)]
pub struct PlanApplyArgs {
    /// Print the plan, and do not apply it
    #[arg(long, help_heading = "Output")]
    pub dry_run: bool,
    /// Save the plan to this file for `pinnace apply FILE`, and do not apply it
    #[arg(long, value_name = "FILE", help_heading = "Output")]
    pub out: Option<PathBuf>,
    #[command(flatten)]
    pub plan: PlanArgs,
    #[command(flatten)]
    pub apply: SharedApplyArgs,
    /// Print JSON
    #[arg(long, help_heading = "Output")]
    pub json: bool,
}

/// The subcommands; without one, the console opens.
#[derive(Clone, Debug, Subcommand)]
pub enum Verb {
    /// Open the console (the default)
    #[command(after_help = help::CONSOLE)]
    Console(ConsoleArgs),
    /// Try the console or the commands on a simulated swarm: no Docker, no network, nothing is saved
    #[command(after_help = help::DEMO)]
    Demo(DemoArgs),
    /// Show what runs and what is wrong
    #[command(after_help = help::STATUS)]
    Status {
        /// Show only this group or service
        group: Option<String>,
        /// Query Patroni members without a published port, using exec or a helper service
        #[arg(long)]
        ask: bool,
        /// Print JSON
        #[arg(long, help_heading = "Output")]
        json: bool,
    },
    /// Show what is wrong with a service or a node, the likely cause, and the next step
    #[command(after_help = help::WHY)]
    Why {
        /// A service, a stack or a database; also STACK/SERVICE. Also takes a node. A stack gets its activity chart
        target: String,
        /// Also measure disks, and the tasks of other nodes, with a temporary service
        #[arg(long)]
        all_nodes: bool,
        /// Print JSON
        #[arg(long, help_heading = "Output")]
        json: bool,
    },
    /// Show the CPU and memory of services against their limits, and the CPU, memory and disk of nodes
    #[command(after_help = help::TOP, alias = "stats")]
    Top(TopArgs),
    /// List tasks, as `docker service ps` does
    #[command(hide = true)]
    Tasks {
        /// Show only those of this group, service or node
        target: Option<String>,
    },
    /// Show where an image, a base image or a package runs, in all clusters
    Where(SearchArgs),
    /// Show which services have a newer build or version
    #[command(after_help = help::OUTDATED)]
    Outdated(SurveyArgs),
    /// Print every image that runs or that a rollback may need, so that a clean-up can skip it
    #[command(after_help = help::KEEP)]
    Keep(SurveyArgs),
    /// Remove old images from the nodes, but none that a rollback may need
    #[command(after_help = help::PRUNE)]
    Prune(PruneArgs),
    /// Show the logs of a service or a group, in time order
    Logs(LogsArgs),
    /// Show the current pins, and which one applies to each service
    #[command(after_help = help::PINS)]
    Pins {
        /// Show only this group or service
        group: Option<String>,
        /// Print the permanent fix: for pgEdge's API, for the stack file, or as a docker command
        #[arg(long, requires = "group", help_heading = "Output")]
        permanent: bool,
        /// Write the images of pins and rollbacks into this stack file, and change nothing else in it; `-` filters standard input
        #[arg(long, value_name = "FILE", requires = "group", conflicts_with = "permanent", help_heading = "Output")]
        write: Option<PathBuf>,
        /// Print JSON
        #[arg(long, help_heading = "Output")]
        json: bool,
    },
    /// Check pins, running images and labels
    #[command(after_help = help::CHECK)]
    #[command(group = clap::ArgGroup::new("edit").args(["pin", "unpin", "pins", "stack_file"]).multiple(true).requires("group"))]
    Check {
        /// Group or service to check; default: the whole swarm
        #[arg(value_parser = not_blank)]
        group: Option<String>,
        /// Explain a finding: its meaning, its remedy and its source; `all` explains all of them
        #[arg(long, value_name = "CODE|all", conflicts_with_all = ["group", "pin", "unpin", "pins"])]
        explain: Option<String>,
        /// Check the images of this stack file instead: exit code 1 if its deploy would undo a pin or a rollback, or fail a check; a later file overrides the earlier ones
        #[arg(long, short = 'f', alias = "compose-file", value_name = "FILE", help_heading = "Pins")]
        #[arg(conflicts_with_all = ["explain", "pin", "unpin", "pins"])]
        stack_file: Vec<PathBuf>,
        /// File with variables for the stack file, as for `deploy`
        #[arg(long, value_name = "FILE", requires = "stack_file", help_heading = "Pins")]
        env_file: Vec<PathBuf>,
        /// Let the check pass despite this finding, unless it is a missing signature; can be repeated
        #[arg(long, value_name = "CODE", value_delimiter = ',', value_parser = allowable, conflicts_with = "explain", help_heading = "Pins")]
        allow: Vec<Code>,
        #[command(flatten)]
        edit: PinEditArgs,
        /// Print JSON
        #[arg(long, help_heading = "Output")]
        json: bool,
    },
    /// Show or save the plan for other images, and change nothing
    #[command(after_help = help::PLAN)]
    Plan {
        /// Group or service whose pins are edited
        group: String,
        #[command(flatten)]
        pin_args: PinArgs,
        #[command(flatten)]
        plan: PlanArgs,
        /// Save the plan to this file for `pinnace apply FILE`; `-` is standard output
        #[arg(long, value_name = "FILE", help_heading = "Output")]
        out: Option<PathBuf>,
        /// Print JSON
        #[arg(long, help_heading = "Output")]
        json: bool,
    },
    /// Change the images of services, or apply a saved plan
    #[command(after_help = help::APPLY)]
    #[command(mut_arg("on_failure", |arg| arg.value_parser(EnumValueParser::<OnFailureArg>::new())))]
    Apply {
        /// Group or service whose pins are edited, or the file of a saved plan; `-` is standard input
        #[arg(value_name = "GROUP|FILE")]
        group: String,
        #[command(flatten)]
        pin_args: PinArgs,
        #[command(flatten)]
        plan: PlanArgs,
        #[command(flatten)]
        apply: SharedApplyArgs,
        /// Print the plan, and do not apply it
        #[arg(long, help_heading = "Output")]
        dry_run: bool,
        /// Print JSON
        #[arg(long, help_heading = "Output")]
        json: bool,
    },
    /// Update all services to their newest fixes; one that fails goes back, and the rest go on
    #[command(after_help = help::REFRESH)]
    Refresh(RefreshArgs),
    /// Deploy a stack file: show the difference, wait, and roll back if it fails
    #[command(after_help = help::DEPLOY)]
    Deploy(DeployArgs),
    /// Wait until a deploy by another tool works; exit code 1 and the cause if it does not
    #[command(after_help = help::WAIT)]
    Wait(WaitArgs),
    /// Change variables, limits, constraints or the registry login of a service
    #[command(after_help = help::SET)]
    Set(SetArgs),
    /// Roll back to what worked before
    #[command(after_help = help::ROLLBACK)]
    Rollback {
        /// A service, a stack or a database; also STACK/SERVICE
        target: String,
        /// Roll back to the state before this change, to this revision, or to this image alone, by its tag or digest
        #[arg(long, value_name = "CHANGE|REVISION|IMAGE", value_parser = not_blank)]
        to: Option<String>,
        /// Restore this release, with the services that were removed since; `pinnace releases` lists the numbers
        #[arg(long, value_name = "N")]
        #[arg(conflicts_with_all = ["to", "image_only", "with", "whole_deploy", "out"])]
        #[arg(conflicts_with_all = ["start_first", "keep_credentials", "order", "via", "spec"])]
        release: Option<u64>,
        /// With `--release`, remove the services that it does not have, once the rest works
        #[arg(long, requires = "release", conflicts_with_all = ["to", "image_only", "with", "whole_deploy"])]
        prune: bool,
        #[command(flatten)]
        choice: RollbackArgs,
        #[command(flatten)]
        args: PlanApplyArgs,
    },
    /// List the releases that worked, or start keeping them
    #[command(after_help = help::RELEASES)]
    Releases(ReleasesArgs),
    /// Restart tasks with the same image and settings
    #[command(after_help = help::REDEPLOY)]
    Redeploy {
        /// A service, a stack or a database; also STACK/SERVICE
        target: String,
        /// Use the digest that the tag names now, instead of the running one
        #[arg(long)]
        newest: bool,
        #[command(flatten)]
        args: PlanApplyArgs,
    },
    /// Drain, pause, activate or label nodes, change their role, or remove them
    #[command(after_help = help::NODE)]
    Node {
        #[command(subcommand)]
        verb: NodeVerb,
    },
    /// Set the number of replicas of services
    #[command(after_help = help::SCALE)]
    Scale(ScaleArgs),
    /// Resume, roll back or close an unfinished change, or finish a paused update
    #[command(after_help = help::RESUME)]
    Resume {
        /// Name of the change, such as shop#3, or its id; or a service whose update Docker has paused
        #[arg(value_parser = not_blank)]
        change: String,
        /// Choice; without one the choices are printed
        #[command(flatten)]
        choice: ResumeChoice,
        #[command(flatten)]
        apply: SharedApplyArgs,
        /// Print JSON
        #[arg(long, help_heading = "Output")]
        json: bool,
    },
    /// Record stable deploys made with other tools; run it after a deploy, or from cron
    #[command(after_help = help::RECORD)]
    Record {
        /// Record only this group or service
        group: Option<String>,
        /// Keep watching, and record on this machine what happens, as an open console does; ends on SIGTERM
        #[arg(long, short, conflicts_with = "group")]
        follow: bool,
        /// Confirm writing to a protected cluster's journal by its name
        #[arg(long, value_name = "NAME", conflicts_with = "follow")]
        ack_cluster: Option<String>,
        /// Print JSON
        #[arg(long, help_heading = "Output")]
        json: bool,
    },
    /// Play a recording of the console
    #[command(after_help = help::REPLAY)]
    Replay {
        /// Recording that `--record` or asciinema made (asciicast v2)
        file: PathBuf,
    },
    /// Check the journal for entries that cannot be read, and repair them
    #[command(after_help = help::JOURNAL)]
    Journal {
        #[command(subcommand)]
        verb: JournalVerb,
    },
    /// Show what an image is, and whether it satisfies a contract; needs no engine
    #[command(after_help = help::INSPECT)]
    Inspect(InspectArgs),
    /// Write, check or find the configuration
    #[command(after_help = help::CONFIG)]
    Config {
        #[command(subcommand)]
        verb: ConfigVerb,
        /// Print JSON
        #[arg(long, global = true, help_heading = "Output")]
        json: bool,
    },
    /// Show the keys of the console
    #[command(after_help = help::KEYS)]
    Keys {
        /// Keymap to show instead of the configured one
        #[arg(long, value_name = "NAME")]
        keymap: Option<String>,
        /// Print JSON
        #[arg(long, help_heading = "Output")]
        json: bool,
    },
    /// Print a shell completion script for commands and names
    #[command(after_help = help::COMPLETIONS)]
    Completions {
        /// Shell to complete in
        shell: CompletionShell,
    },
    /// Print the manual page
    #[command(after_help = help::MAN)]
    Man,
    /// Serve a simulated swarm and its registries
    #[command(after_help = help::SIM)]
    Sim(swarm_sim::command::Options),
    /// Show what happened to services, nodes and registries, with or without pinnace
    #[command(after_help = help::EVENTS)]
    Events(EventsArgs),
    /// Print a handover in Markdown: what is wrong, what changed, and what is still open
    #[command(after_help = help::REPORT)]
    Report(ReportArgs),
    /// Show all changes, newest first
    #[command(after_help = help::HISTORY)]
    History {
        /// Show only this group or service
        what: Option<String>,
        /// Print JSON
        #[arg(long, help_heading = "Output")]
        json: bool,
    },
}

/// Flags of every verb.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "Connection")]
pub struct CommonArgs {
    /// Docker context to use, or a cluster of the configuration (takes precedence over `DOCKER_HOST` and `DOCKER_CONTEXT`); can be repeated for commands that only read
    #[arg(long, short, global = true, value_name = "NAME")]
    pub context: Vec<String>,
    /// All clusters: those of the configuration, and all Docker contexts; for the console and for commands that only read
    #[arg(long, global = true, conflicts_with_all = ["context", "host"])]
    pub all: bool,
    /// Address of the engine: `unix:///path`, `tcp://host:port` or `ssh://user@host`
    #[arg(long, short = 'H', global = true, value_name = "URL", conflicts_with = "context")]
    pub host: Option<String>,
    /// Change nothing in the swarm, and write no files but those you ask for
    #[arg(long, global = true)]
    pub read_only: bool,
    /// Print all details: the full plan, the time of each phase of a change, all nodes and earlier images
    #[arg(long, global = true)]
    pub verbose: bool,
    /// When to use colours; default: on a terminal, unless `NO_COLOR` is set
    #[arg(long, global = true, value_enum, value_name = "WHEN", default_value = "auto", hide_default_value = true)]
    pub color: ColorArg,
    /// Where to store the journal; use `disk` if you may not create configs in the swarm: other managers then do not see it
    #[arg(long, global = true, value_enum, value_name = "WHERE")]
    pub journal: Option<JournalStoreArg>,
    /// Log requests, connections, changes and errors to this file, `-` for standard error; also with --read-only
    #[arg(long, global = true, value_name = "FILE", env = "PINNACE_LOG", hide_env_values = true)]
    pub log: Option<PathBuf>,
    /// What to log; default: info
    #[arg(long, global = true, value_enum, value_name = "LEVEL", default_value = "info", hide_default_value = true)]
    #[arg(env = "PINNACE_LOG_LEVEL", hide_env_values = true)]
    pub log_level: LogLevelArg,
    /// Configuration file to use instead of the one in the configuration folder
    #[arg(long, global = true, value_name = "FILE")]
    pub config: Option<PathBuf>,
}

impl CommonArgs {
    /// Returns what a printed command has to repeat. `chosen` is one of several clusters that the command line names.
    pub fn invocation(&self, chosen: Option<&str>) -> Invocation {
        let mut invocation = match (chosen, &self.host, &self.context[..]) {
            (Some(name), ..) => Invocation::of_cluster(name),
            (None, Some(host), _) => Invocation::with_option("--host", &without_logins(host)),
            (None, None, [name]) => Invocation::with_option("--context", name),
            _ => std::env::var(NAMED_CLUSTER).map(|name| Invocation::of_cluster(&name)).unwrap_or_default(),
        };
        // The file may define the cluster of that name.
        if let Some(file) = &self.config
            && invocation.options.iter().any(|option| option.starts_with("--context"))
        {
            invocation.options.push(format!("--config {}", quoted_path(file)));
        }
        if self.journal == Some(JournalStoreArg::Disk) {
            invocation.use_local_journal();
        }
        invocation
    }

    /// Returns whether the command line asks for several clusters.
    pub fn names_several(&self) -> bool {
        self.all || self.context.len() > 1
    }

    /// Returns whether the command line names a cluster.
    pub fn names_one(&self) -> bool {
        self.host.is_some() || !self.context.is_empty()
    }
}

/// The least important lines of a log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum LogLevelArg {
    /// Failures
    Error,
    /// Also problems that do not stop the program
    Warn,
    /// Also requests, connections and the steps of changes
    #[default]
    Info,
    /// Also what a change waits for
    Debug,
}

impl From<LogLevelArg> for tracing::Level {
    fn from(level: LogLevelArg) -> Self {
        match level {
            LogLevelArg::Error => Self::ERROR,
            LogLevelArg::Warn => Self::WARN,
            LogLevelArg::Info => Self::INFO,
            LogLevelArg::Debug => Self::DEBUG,
        }
    }
}

/// The store of the journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum JournalStoreArg {
    /// Docker configs in the swarm, visible on all managers
    Swarm,
    /// Files on this machine
    Disk,
}

/// The arguments of `console` and `demo`.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct ConsoleArgs {
    /// Record the screen to this new file, for `pinnace replay FILE` and `asciinema play FILE`
    #[arg(long, value_name = "FILE", value_parser = real_file, help_heading = "Output")]
    pub record: Option<PathBuf>,
}

/// The arguments of `demo`.
#[derive(Clone, Debug, clap::Args)]
pub struct DemoArgs {
    /// Open a shell in which `pinnace` and `docker` reach the simulated swarm; `--context data` chooses the one with databases
    #[arg(long, conflicts_with = "record")]
    pub shell: bool,
    /// Only read to say how commands are tried.
    #[arg(hide = true, trailing_var_arg = true)]
    pub command: Vec<String>,
    #[command(flatten)]
    pub console: ConsoleArgs,
}

/// The arguments of `where`.
#[derive(Clone, Debug, clap::Args)]
#[command(after_help = help::WHERE)]
pub struct SearchArgs {
    /// Digest, repository, or repository with a tag
    #[arg(value_name = "DIGEST|REPO[:TAG]", required_unless_present_any = ["base", "package"])]
    pub image: Option<String>,
    /// Search for images that are built on this base image
    #[arg(long, value_name = "IMAGE", conflicts_with_all = ["image", "package"])]
    pub base: Option<String>,
    /// Search for images that contain this package, according to their SBOM
    #[arg(long, value_name = "NAME[@VERSION]", conflicts_with = "image")]
    pub package: Option<String>,
    /// Print JSON
    #[arg(long, help_heading = "Output")]
    pub json: bool,
}

fn line_count(text: &str) -> Result<u32, &'static str> {
    if text == "all" { Ok(u32::MAX) } else { text.parse().map_err(|_| "use a number of lines, or `all`") }
}

/// The arguments of `logs`.
#[derive(Clone, Debug, clap::Args)]
#[command(after_help = help::LOGS)]
pub struct LogsArgs {
    /// A service, a stack or a database; also STACK/SERVICE, or SERVICE.SLOT for the tasks of one slot
    pub target: String,
    /// Start at this time: a duration (`5m`, `2h30m`), a time of day (`03:10`), a date (`2026-12-26 03:10`) or seconds since 1970; default: the last lines of each task
    #[arg(long, value_name = "TIME")]
    pub since: Option<String>,
    /// Print only lines that contain this text, ignoring case
    #[arg(long, value_name = "TEXT")]
    pub grep: Option<String>,
    /// Start with at most this many lines of each task; `all` is 50,000
    #[arg(long, short = 'n', value_name = "N|all", value_parser = line_count)]
    pub tail: Option<u32>,
    /// Accepted as `docker service logs` does: lines always have their times
    #[arg(long, short, hide = true)]
    pub timestamps: bool,
    /// Follow the log until ctrl-c
    #[arg(long, short)]
    pub follow: bool,
    /// Print JSON, one object per line
    #[arg(long, help_heading = "Output")]
    pub json: bool,
}

/// The arguments of `scale`.
#[derive(Clone, Debug, clap::Args)]
// It is about images, and kept so that scripts can pass the same options everywhere.
#[command(mut_arg("unverified", |arg| arg.hide(true)))]
pub struct ScaleArgs {
    /// Service and its number of replicas, or +N or -N for more or fewer; 0 stops it, and `start` starts it with the number it had; both also take a stack
    #[arg(required = true, value_name = "SERVICE=N")]
    pub replicas: Vec<String>,
    /// Print the plan, and do not apply it
    #[arg(long, help_heading = "Output")]
    pub dry_run: bool,
    /// Save the plan to this file for `pinnace apply FILE`, and do not apply it
    #[arg(long, value_name = "FILE", help_heading = "Output")]
    pub out: Option<PathBuf>,
    /// Scale the services in this order; the others follow
    #[arg(long, value_name = "SERVICE,…", value_delimiter = ',', help_heading = "Plan")]
    pub order: Vec<String>,
    /// Override an error that is inferred from names; it is recorded in the change's reason
    #[arg(long, value_name = "CODE", value_delimiter = ',', value_parser = GUESSES.map(Code::name), help_heading = "Plan")]
    pub allow: Vec<String>,
    #[command(flatten)]
    pub apply: SharedApplyArgs,
    /// Print JSON
    #[arg(long, help_heading = "Output")]
    pub json: bool,
}

/// The choice of what to do with an unfinished change.
#[derive(Clone, Copy, Debug, Default, clap::Args)]
#[group(multiple = false)]
#[command(next_help_heading = "Target")]
pub struct ResumeChoice {
    /// Resume the change: update the remaining services
    #[arg(long = "continue")]
    pub forward: bool,
    /// Roll back every touched service
    #[arg(long, alias = "put-back")]
    pub roll_back: bool,
    /// Close the change, and keep every service in its current state
    #[arg(long, alias = "leave")]
    pub keep: bool,
}

/// The subcommands of `journal`.
#[derive(Clone, Debug, Subcommand)]
pub enum JournalVerb {
    /// List the entries that cannot be read or contradict others, and what they affect; exit code 1 if there are any
    Check {
        /// Print JSON
        #[arg(long, help_heading = "Output")]
        json: bool,
    },
    /// Show how the faulty entries would be repaired, or repair them
    Repair {
        /// Repair them: without it, nothing is changed
        #[arg(long)]
        yes: bool,
        /// Name of the protected cluster whose journal you mean to repair
        #[arg(long, value_name = "NAME")]
        ack_cluster: Option<String>,
        /// Print JSON
        #[arg(long, help_heading = "Output")]
        json: bool,
    },
}

/// The arguments of `inspect`.
#[derive(Clone, Debug, clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub struct InspectArgs {
    /// Image to inspect: `[registry[:port]/]repository[:tag][@sha256:…]`
    #[arg(value_name = "REF")]
    pub reference: String,
    /// Check the image against this contract: a name, or a TOML file; exit code 1 if the image breaks it
    #[arg(long, value_name = "NAME|FILE")]
    pub contract: Option<String>,
    /// Platform to show; default: all, with the layers and configuration of linux/amd64
    #[arg(long, value_name = "OS/ARCH")]
    pub platform: Option<String>,
    /// List the files in the layers of the image
    #[arg(long)]
    pub files: bool,
    /// List the tags of the repository, with their ages and digests; those like the given tag first
    #[arg(long, conflicts_with_all = ["contract", "platform", "files"])]
    pub tags: bool,
    /// Read the dates of all tags; at most 30 if the registry counts pulls
    #[arg(long, requires = "tags")]
    pub details: bool,
    /// Treat this registry, `host[:port]`, as insecure: use HTTPS without verifying its certificate, or else plain HTTP; can be repeated
    #[arg(long, value_name = "HOST")]
    pub plain_http: Vec<String>,
    /// Print JSON
    #[arg(long, help_heading = "Output")]
    pub json: bool,
}

/// The arguments of `events`.
#[derive(Clone, Debug, clap::Args)]
pub struct EventsArgs {
    /// Show only this group or service
    #[arg(value_name = "TARGET")]
    pub target: Option<String>,
    /// Show only what happened since then: a duration (`5m`, `2h30m`), a time of day (`03:10`), a date (`2026-12-26 03:10`) or seconds since 1970
    #[arg(long, value_name = "WHEN", help_heading = "Output")]
    pub since: Option<String>,
    /// Show only what happened until then, written as for `--since`
    #[arg(long, value_name = "WHEN", conflicts_with = "follow", help_heading = "Output")]
    pub until: Option<String>,
    /// Keep watching until interrupted, and record what happens
    #[arg(long, short, help_heading = "Output")]
    pub follow: bool,
    /// Print JSON, one event per line
    #[arg(long, help_heading = "Output")]
    pub json: bool,
}

/// The arguments of `report`.
#[derive(Clone, Debug, clap::Args)]
pub struct ReportArgs {
    /// Cover only this group or service
    pub group: Option<String>,
    /// Cover the time since then, written as for `events`; default: 12h
    #[arg(long, value_name = "WHEN", help_heading = "Output")]
    pub since: Option<String>,
    /// Add the last log lines of up to ten services in trouble
    #[arg(long, help_heading = "Output")]
    pub logs: bool,
    /// Print JSON
    #[arg(long, help_heading = "Output")]
    pub json: bool,
}

/// The subcommands of `config`.
#[derive(Clone, Copy, Debug, Subcommand)]
pub enum ConfigVerb {
    /// Write a configuration file that explains every key; an existing file is kept
    Init,
    /// Check the configuration, keymaps, themes and contracts; exit code 1 if there are mistakes
    Check,
    /// Print the paths of the configuration and of the files that pinnace writes
    Path,
}

/// A shell that pinnace completes in.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum CompletionShell {
    /// The Bourne-again shell
    Bash,
    /// The friendly interactive shell
    Fish,
    /// The Z shell
    Zsh,
}

/// The subcommands of `node`.
#[derive(Clone, Debug, Subcommand)]
pub enum NodeVerb {
    /// Move all tasks off nodes for maintenance, after showing what happens to each
    Drain(NodeArgs),
    /// Stop scheduling tasks on nodes; running tasks stay
    Pause(NodeArgs),
    /// Let nodes take tasks again
    Activate(NodeArgs),
    /// Promote nodes to managers
    Promote(NodeArgs),
    /// Demote managers to workers
    Demote(NodeArgs),
    /// Set or remove labels of a node: the tasks that start or stop are shown first
    Label(NodeLabelArgs),
    /// Remove nodes that are down for good; demote a manager first
    #[command(alias = "remove")]
    Rm(NodeArgs),
}

#[derive(Clone, Debug, clap::Args)]
pub struct NodeArgs {
    /// Host name of a node, or its id or the beginning of it; several nodes are changed one after another
    #[arg(value_name = "NODE", required = true)]
    pub nodes: Vec<String>,
    #[command(flatten)]
    pub options: NodeOptions,
}

#[derive(Clone, Debug, clap::Args)]
pub struct NodeLabelArgs {
    /// Host name of the node, or its id or the beginning of it
    #[arg(value_name = "NODE")]
    pub node: String,
    /// Label to set; key and value have at most 255 bytes each, and a change edits at most 32 labels
    #[arg(value_name = "KEY=VALUE", required_unless_present = "rm")]
    pub labels: Vec<String>,
    /// Remove the label with this key; can be repeated
    #[arg(long, value_name = "KEY")]
    pub rm: Vec<String>,
    #[command(flatten)]
    pub options: NodeOptions,
}

/// Options for verbs that change nodes.
#[derive(Clone, Debug, clap::Args)]
// It is about images, and kept so that scripts can pass the same options everywhere.
#[command(mut_arg("unverified", |arg| arg.hide(true)))]
pub struct NodeOptions {
    /// Stop a member of a cluster in spite of this error; it is recorded in the change's reason
    #[arg(long, value_name = "CODE", value_delimiter = ',', value_parser = [Code::NoReplicaStreams, Code::ClusterNotWhole, Code::DcsDown].map(Code::name), help_heading = "Plan")]
    pub allow: Vec<String>,
    /// Print the plan, and do not apply it
    #[arg(long, help_heading = "Output")]
    pub dry_run: bool,
    /// Save the plan to this file for `pinnace apply FILE`, and do not apply it
    #[arg(long, value_name = "FILE", help_heading = "Output")]
    pub out: Option<PathBuf>,
    #[command(flatten)]
    pub apply: SharedApplyArgs,
    /// Print JSON
    #[arg(long, help_heading = "Output")]
    pub json: bool,
}

/// The resolution of drift.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum DriftChoice {
    /// Update the services to their pins
    #[value(alias = "back")]
    ToPin,
    /// Pin what the services run, and accept revisions that returned after a rollback; no service is touched
    Accept,
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_command_line_is_sound() {
        super::Args::command_line().debug_assert();
    }
}
