//! The command line, parsed by clap; the doc comments of arguments are their help texts.
//!
//! The arguments of some commands are in `args/`: `deploy.rs` has `deploy` and `wait`, `service.rs` has `update` and
//! `set`, and `refresh.rs` has `refresh` and `prune`. `releases.rs` and `top.rs` each have one command.

mod deploy;
mod refresh;
mod releases;
mod service;
mod tidy;
mod top;

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::builder::{EnumValueParser, PossibleValuesParser, TypedValueParser};
use clap::{Arg, Command, CommandFactory as _, FromArgMatches as _, Parser, Subcommand, ValueEnum};
pub use deploy::{DeployArgs, OnErrors, ProposalArgs, Safeguards, WaitArgs};
use pinnace_core::admission::Acknowledgement;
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
pub use service::ServiceArgs;
pub use tidy::{ObjectArgs, RemoveVerb, RotateArgs, Rotated};
pub use top::TopArgs;

use super::{help, spellings};
use crate::out::{Out, Stream};

/// Docker Swarm console: see what broke, roll back, and deploy with a preview
#[derive(Debug, Parser)]
#[command(version = env!("PINNACE_VERSION"))]
pub struct Args {
    #[command(flatten)]
    pub common: CommonArgs,
    /// Flags of the console, if no verb is given.
    #[command(flatten)]
    pub console: ConsoleArgs,
    /// The verb; without one the console opens.
    #[command(subcommand)]
    pub verb: Option<Verb>,
    /// The flags of `apply`, `rollback` and `deploy` that the typed command lacks, each mapped to a command that has
    /// the flag.
    #[arg(skip)]
    pub foreign_flags: BTreeMap<String, String>,
    /// True if the command was given `--json`.
    #[arg(skip)]
    pub is_json: bool,
}

/// The environment variable that passes on the cluster from Docker's own `--host` or `--context`, as in
/// `docker --context prod pinnace status`.
pub const NAMED_CLUSTER: &str = "PINNACE_DOCKER_CLUSTER";

/// The commands that ignore some flags of [`CommonArgs`], each with the flags to hide from its help.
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
    /// Returns the clap definition of the command line. Each command's help shows only the flags that the command uses.
    pub fn command_line() -> Command {
        Self::command_line_in(None)
    }

    /// Returns the clap definition of the command line, with the help wrapped for a terminal that is `columns` wide.
    fn command_line_in(columns: Option<usize>) -> Command {
        let command = help::laid_out(Self::command().mut_subcommands(with_json), columns);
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
        let (verb, own) = matches.subcommand().unwrap_or(("", &matches));
        let is_json = matches!(own.try_get_one("json"), Ok(Some(true)));
        Ok(Self { foreign_flags: foreign_flags(&command, verb), is_json, ..args })
    }
}

/// Adds `--json` to a command and its subcommands, if it can print JSON.
fn with_json(verb: Command) -> Command {
    let help = match verb.get_name() {
        "console" | "demo" | "replay" | "sim" | "tasks" | "completions" | "man" => return verb,
        "logs" => "Print JSON, one object per line",
        "events" => "Print JSON, one event per line",
        _ => "Print JSON",
    };
    verb.arg(clap::arg!(--json).help(help).help_heading("Output").global(true))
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

/// Rejects a blank value, which usually comes from an unset variable in a script. A blank value would clear a pin, or
/// match every id as a prefix.
fn not_blank(text: &str) -> Result<String, &'static str> {
    if text.trim().is_empty() { Err("the value is empty; is a shell variable not set?") } else { Ok(text.to_owned()) }
}

/// Rejects a flag about images in a command that shares the other flags of its group, but changes no image.
fn only_for_images(flag: Arg) -> Arg {
    flag.hide(true).value_parser(|given: &str| if given == "true" { Err("no image changes here") } else { Ok(false) })
}

fn allowable(text: &str) -> Result<Code, &'static str> {
    match Code::named(text) {
        Some(Code::NotSigned) => Err("a missing signature cannot be allowed; sign the image, or change `[[trust]]`"),
        Some(code) => Ok(code),
        None => Err("there is no such finding; `pinnace check --explain all` lists them"),
    }
}

/// Rejects `-` for an option that needs a real file, and cannot use standard input or output.
fn real_file(text: &str) -> Result<PathBuf, &'static str> {
    if text == "-" { Err("standard input and output cannot be used here; name a file") } else { Ok(text.into()) }
}

/// The options that edit a group's current pins.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "Pins")]
pub struct PinEditArgs {
    /// Pin a service to an image; can be repeated
    ///
    /// MEMBER is a service or a db node. Without MEMBER, or with `.`, the pin applies to the target itself: a service, a whole database, or the database cluster of a stack.
    #[arg(long = "pin", value_name = "[MEMBER=]REF", value_parser = not_blank)]
    pub pin: Vec<String>,
    /// Clear the pin of a service; can be repeated
    ///
    /// `.` clears the pin of the target itself.
    #[arg(long = "unpin", value_name = "MEMBER", value_parser = not_blank)]
    pub unpin: Vec<String>,
    /// Replace all pins with those of this file
    ///
    /// The spec of a pgEdge database (JSON) is converted to pins. `-` is standard input.
    #[arg(long = "pins", value_name = "FILE", conflicts_with_all = ["pin", "unpin"], hide_short_help = true)]
    pub pins: Option<PathBuf>,
    /// The image given to `update`, which is pinned for the command's own target.
    #[arg(skip)]
    pub own_image: Option<String>,
}

/// The options that select what `plan` and `apply` change.
#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "Pins")]
pub struct PinArgs {
    #[command(flatten)]
    pub edit: PinEditArgs,
    /// Resolve differences between pins and running images
    ///
    /// Either update the services to their pins, or accept what they run, even if that was rolled back.
    #[arg(long, value_enum, num_args = 0..=1, default_missing_value = "to-pin", require_equals = true)]
    #[arg(conflicts_with_all = ["pin", "unpin", "pins"])]
    pub drift: Option<DriftChoice>,
    /// Pin the newest images, up to this level
    ///
    /// Updates that would convert a database's data are skipped.
    #[arg(long, value_enum, value_name = "LEVEL", conflicts_with_all = ["pin", "unpin", "pins", "drift"])]
    pub update: Option<UpdateLevel>,
    /// Skip this service in `--update`; can be repeated
    #[arg(long, value_name = "SERVICE", requires = "update", value_delimiter = ',', hide_short_help = true)]
    #[arg(conflicts_with_all = ["pin", "unpin", "pins", "drift"])]
    pub skip: Vec<String>,
}

impl PinArgs {
    /// Returns the arguments that pin the target to `image`, as `pinnace update` does.
    pub fn of_image(image: String) -> Self {
        let edit = PinEditArgs { own_image: Some(image), ..PinEditArgs::default() };
        Self { edit, drift: None, update: None, skip: Vec::new() }
    }

    pub fn is_some(&self) -> bool {
        let PinEditArgs { pin, unpin, pins, .. } = &self.edit;
        !pin.is_empty() || !unpin.is_empty() || pins.is_some() || self.drift.is_some() || self.update.is_some()
    }
}

/// The arguments of `outdated` and `keep`.
#[derive(Clone, Debug, clap::Args)]
pub struct SurveyArgs {
    /// Limit the output to this stack, database or service
    pub group: Option<String>,
    /// Also read build times, base images and the images of each index
    ///
    /// Docker Hub counts these requests as pulls.
    #[arg(long)]
    pub details: bool,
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
    /// Start new tasks before old ones stop
    ///
    /// Services with a writable mount or a host port are exempt. This changes the update policy of the services permanently.
    #[arg(long)]
    pub start_first: bool,
    /// Stop old tasks before new ones start
    ///
    /// This applies to start-first services with a writable mount or a host port, and changes their update policy permanently, except with `rollback --release`. In a rollback, it applies to the other services too.
    #[arg(long, conflicts_with = "start_first")]
    pub stop_first: bool,
    /// Override an error that pinnace inferred from a name, or accept a risk to a database; the history records the override
    #[arg(long, value_name = "CODE", value_delimiter = ',', value_parser = GUESSES.map(Code::name))]
    pub allow: Vec<String>,
    /// Update the services in this order; the others follow
    #[arg(long, value_name = "SERVICE,…", value_delimiter = ',')]
    pub order: Vec<String>,
    /// How to update a pgEdge database; the control plane's own updates keep only the pins that were applied through it
    #[arg(long, value_enum, value_name = "WHO")]
    pub via: Option<ViaArg>,
    /// Complete spec of the pgEdge database (JSON), with the secrets and limits that the control plane does not return
    #[arg(long, value_name = "FILE", value_parser = real_file)]
    pub spec: Option<PathBuf>,
    /// Update independent services together; the members of a database are still updated one at a time
    #[arg(long, conflicts_with = "order")]
    pub parallel: bool,
    #[command(flatten)]
    pub care: CareArgs,
}

/// The options that reduce the risk of an update: pulling first, a canary and a probe.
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
    /// Applies the colour choice to all output of this process.
    pub fn write_global(self) {
        let choice = match self {
            Self::Auto => colorchoice::ColorChoice::Auto,
            Self::Always => colorchoice::ColorChoice::Always,
            Self::Never => colorchoice::ColorChoice::Never,
        };
        choice.write_global();
    }
}

/// The options that select what a rollback restores, and how fast.
#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "Rollback")]
#[expect(clippy::struct_excessive_bools, reason = "one for each flag")]
pub struct RollbackArgs {
    /// Restore only the image, and keep the settings
    ///
    /// The plan lists the settings that stay.
    #[arg(long, conflicts_with_all = ["with", "without"])]
    pub image_only: bool,
    /// Also restore these parts of the spec
    ///
    /// Use the names in the plan, such as `environment.DB_URL`, `secrets` or `all`. Write `SERVICE:PART` for a single service.
    #[arg(long, value_name = "PART,…", value_delimiter = ',', value_parser = not_blank, hide_short_help = true)]
    pub with: Vec<String>,
    /// Keep these parts of the spec as they are now, even if `--with` names them
    #[arg(long, value_name = "PART,…", value_delimiter = ',', value_parser = not_blank, hide_short_help = true)]
    pub without: Vec<String>,
    /// Replace all bad tasks at once, except in databases
    ///
    /// This overrides the service's rollback policy.
    #[arg(long)]
    pub all_at_once: bool,
    /// Also roll back the healthy services of the deploy
    #[arg(long, conflicts_with = "to")]
    pub whole_deploy: bool,
    /// Undo the last deploy, even if it is healthy
    ///
    /// This also restores environment variables, ports and labels.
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

/// The values of `--on-failure`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum OnFailureArg {
    /// Roll back every touched service (default for stacks and services)
    RollBackAll,
    /// Roll back the failed service (default for databases)
    RollBackUnit,
    /// Stop, and leave all services in their current state (default for nodes)
    Stop,
    /// Update the other services
    Continue,
    /// With `--update`: roll back only the failed update, and continue, as `pinnace refresh` does
    Alone,
}

/// Returns a parser for the `--on-failure` values that work with any plan, which excludes `alone`.
fn usual_reaction() -> impl TypedValueParser<Value = OnFailureArg> {
    let usual = OnFailureArg::value_variants().iter().filter(|reaction| **reaction != OnFailureArg::Alone);
    PossibleValuesParser::new(usual.filter_map(ValueEnum::to_possible_value))
        .try_map(|text| OnFailureArg::from_str(&text, false))
}

/// The options that acknowledge warnings and confirm a protected cluster in advance.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "Apply")]
pub struct AckArgs {
    /// Accept all warnings of the plan, or the listed ones; a loss of data always needs CODE:SERVICE
    #[arg(long = "ack", value_name = "CODE[:SERVICE],…", num_args = 0..=1, require_equals = true, value_delimiter = ',')]
    #[arg(default_missing_value = Acknowledgement::ALL)]
    pub warnings: Vec<Acknowledgement>,
    /// Accept an image that no registry confirms: a digest that has run in this swarm, or an image that was built on the nodes
    #[arg(long)]
    pub unverified: bool,
    /// Name of the protected cluster, to confirm the change
    #[arg(long = "ack-cluster", value_name = "NAME")]
    pub cluster: Option<String>,
}

/// Options for applying a plan.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "Apply")]
pub struct SharedApplyArgs {
    #[command(flatten)]
    pub ack: AckArgs,
    /// Skip the services whose plans have errors, and update the rest
    #[arg(long)]
    pub partial: bool,
    /// Stop after one service and leave the rest to `resume`
    #[arg(long)]
    pub step: bool,
    /// What to do if a service fails; a rollback always continues with its other services
    #[arg(long, value_name = "WHAT", value_parser = usual_reaction())]
    pub on_failure: Option<OnFailureArg>,
    /// How long new tasks must stay up before a service is done (`30`, `30s`, `2m`); default: `settle_seconds` of the configuration, or 10
    #[arg(long, value_name = "TIME", value_parser = parse_seconds)]
    pub settle: Option<u64>,
    /// How long a service may make no progress before it counts as stuck; default: `stuck_seconds` of the configuration, or 120
    #[arg(long, value_name = "TIME", value_parser = parse_seconds)]
    pub stuck: Option<u64>,
    /// Reason for the change, shown in the history
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    pub reason: String,
}

/// Options for commands that plan a change and then apply it.
#[derive(Clone, Debug, clap::Args)]
pub struct PlanApplyArgs {
    /// Print the plan without applying it
    #[arg(long, help_heading = "Output")]
    pub dry_run: bool,
    /// Save the plan to this file for `pinnace apply FILE`, without applying it
    #[arg(long, value_name = "FILE", help_heading = "Output", hide_short_help = true)]
    pub out: Option<PathBuf>,
    #[command(flatten)]
    pub plan: PlanArgs,
    #[command(flatten)]
    pub apply: SharedApplyArgs,
}

/// The subcommands; without one, the console opens.
#[derive(Clone, Debug, Subcommand)]
pub enum Verb {
    /// Open the console (the default)
    #[command(before_help = help::CONSOLE)]
    Console(ConsoleArgs),
    /// Try pinnace on a simulated swarm, without Docker or a network
    #[command(before_help = help::DEMO)]
    Demo(DemoArgs),
    /// Show what runs and what is wrong
    #[command(before_help = help::STATUS)]
    Status {
        /// Show only this stack, database or service
        group: Option<String>,
        /// Also query Patroni members that publish no port, through `docker exec` or a helper service
        #[arg(long, hide_short_help = true)]
        ask: bool,
    },
    /// Show why a service or a node fails, and what to do next
    #[command(before_help = help::WHY)]
    Why {
        /// A service, a stack, a database or a node; also STACK/SERVICE
        target: String,
        /// Also measure disks and the other nodes, with a temporary service
        #[arg(long)]
        all_nodes: bool,
    },
    /// Test the calls from and to a service, from every node
    #[command(before_help = help::CONNECTIONS)]
    Connections {
        /// A service or a stack; also STACK/SERVICE
        target: String,
        /// Show what would be tested, without starting the temporary service
        #[arg(long)]
        dry_run: bool,
    },
    /// Show a service's spec, or configs, secrets, networks and volumes
    #[command(before_help = help::SHOW)]
    Show {
        /// What to show
        kind: Shown,
        /// The name of one; without it, all are listed, with the services that use them
        #[arg(required_if_eq("kind", "service"))]
        name: Option<String>,
    },
    /// Show the CPU, memory and disk usage of services and nodes
    #[command(before_help = help::TOP, alias = "stats")]
    Top(TopArgs),
    /// List tasks, as `docker service ps` does
    #[command(hide = true)]
    Tasks {
        /// Show only the tasks of this stack, service or node
        target: Option<String>,
    },
    /// Show where an image, a base image or a package runs, in all clusters
    Where(SearchArgs),
    /// Show which services have a newer build or version
    #[command(before_help = help::OUTDATED)]
    Outdated(SurveyArgs),
    /// List the images that run or that a rollback may need
    #[command(before_help = help::KEEP)]
    Keep(SurveyArgs),
    /// Remove old images, except those that a rollback may need
    #[command(before_help = help::PRUNE)]
    Prune(PruneArgs),
    /// Show the logs of a service or a stack, in time order
    Logs(LogsArgs),
    /// Show the pinned images
    #[command(before_help = help::PINS)]
    Pins {
        /// Show only this stack, database or service
        group: Option<String>,
        /// Print how to make the pins permanent
        ///
        /// That is a change to the stack file, a request to pgEdge's API, or a Docker command.
        #[arg(long, requires = "group", help_heading = "Output")]
        permanent: bool,
        /// Write pinned and rolled-back images into this stack file
        ///
        /// Nothing else in the file changes. `-` reads standard input and writes standard output.
        #[arg(long, value_name = "FILE", requires = "group", conflicts_with = "permanent", help_heading = "Output")]
        write: Option<PathBuf>,
    },
    /// Check pins, running images and labels
    #[command(before_help = help::CHECK)]
    #[command(group = clap::ArgGroup::new("edit").args(["pin", "unpin", "pins", "stack_file"]).multiple(true).requires("group"))]
    Check {
        /// Stack, database or service to check; default: the whole swarm
        #[arg(value_parser = not_blank)]
        group: Option<String>,
        /// Explain a finding, or all findings
        #[arg(long, value_name = "CODE|all", conflicts_with_all = ["group", "pin", "unpin", "pins"])]
        explain: Option<String>,
        /// Check the images of this stack file instead
        ///
        /// The exit code is 1 if deploying the file would undo a pin or a rollback, or fail a check. A later file overrides the earlier ones.
        #[arg(long, short = 'f', alias = "compose-file", value_name = "FILE", help_heading = "Pins")]
        #[arg(conflicts_with_all = ["explain", "pin", "unpin", "pins"])]
        stack_file: Vec<PathBuf>,
        /// Read the stack file's variables from this file
        #[arg(long, value_name = "FILE", requires = "stack_file", help_heading = "Pins")]
        env_file: Vec<PathBuf>,
        /// Let the check pass despite this finding, unless it is a missing signature; can be repeated
        #[arg(long, value_name = "CODE", value_delimiter = ',', value_parser = allowable, conflicts_with = "explain", help_heading = "Pins", hide_short_help = true)]
        allow: Vec<Code>,
        #[command(flatten)]
        edit: PinEditArgs,
    },
    /// Show or save the plan for a change of images
    #[command(before_help = help::PLAN)]
    Plan {
        /// A stack, a database or a service
        group: String,
        #[command(flatten)]
        pin_args: PinArgs,
        #[command(flatten)]
        plan: PlanArgs,
        /// Save the plan to this file for `pinnace apply FILE`; `-` is standard output
        #[arg(long, value_name = "FILE", help_heading = "Output")]
        out: Option<PathBuf>,
    },
    /// Change a service's image or settings, and roll back if it fails
    #[command(before_help = help::UPDATE, override_usage = "pinnace update [OPTIONS] <SERVICE>")]
    Update(ServiceArgs),
    /// Apply a saved plan, or change several pins at once
    #[command(before_help = help::APPLY)]
    #[command(mut_arg("on_failure", |arg| arg.value_parser(EnumValueParser::<OnFailureArg>::new())))]
    Apply {
        /// A stack, database or service, or a saved plan; `-` is standard input
        #[arg(value_name = "GROUP|FILE")]
        group: String,
        #[command(flatten)]
        pin_args: PinArgs,
        #[command(flatten)]
        plan: PlanArgs,
        #[command(flatten)]
        apply: SharedApplyArgs,
        #[command(flatten)]
        safeguards: Safeguards,
        /// Print the plan without applying it
        #[arg(long, help_heading = "Output")]
        dry_run: bool,
    },
    /// Update all services to their newest patch versions
    #[command(before_help = help::REFRESH)]
    Refresh(RefreshArgs),
    /// Deploy a stack file, and roll back if it fails
    #[command(before_help = help::DEPLOY)]
    Deploy(DeployArgs),
    /// Wait for another tool's deploy, and report whether it works
    #[command(before_help = help::WAIT)]
    Wait(WaitArgs),
    /// Change the environment, limits or constraints of a service
    #[command(before_help = help::SET, override_usage = "pinnace set [OPTIONS] <SERVICE>")]
    Set(ServiceArgs),
    /// Give a config or a secret new content, in all services that use it
    #[command(before_help = help::ROTATE)]
    Rotate(RotateArgs),
    /// Remove a stack, a service, or unused configs, secrets or networks
    #[command(before_help = help::REMOVE)]
    Remove {
        #[command(subcommand)]
        what: RemoveVerb,
    },
    /// Roll back to what worked before
    #[command(before_help = help::ROLLBACK)]
    Rollback {
        /// A service, a stack or a database; also STACK/SERVICE
        target: String,
        /// Roll back to this revision or image, or undo this change
        ///
        /// A change means the state before that change. An image, given by tag or digest, restores only the image.
        #[arg(long, value_name = "CHANGE|REVISION|IMAGE", value_parser = not_blank)]
        to: Option<String>,
        /// Restore a release that `pinnace releases` lists
        ///
        /// Services that were removed since are created again.
        #[arg(long, value_name = "N")]
        #[arg(conflicts_with_all = ["to", "image_only", "with", "whole_deploy", "out"])]
        #[arg(conflicts_with_all = ["start_first", "keep_credentials", "order", "via", "spec"])]
        release: Option<u64>,
        /// With `--release`, remove the services that are not in the release, once the rest works
        #[arg(long, requires = "release", conflicts_with_all = ["to", "image_only", "with", "whole_deploy"], hide_short_help = true)]
        prune: bool,
        #[command(flatten)]
        choice: RollbackArgs,
        #[command(flatten)]
        args: PlanApplyArgs,
    },
    /// List the stored releases, or start keeping them
    #[command(before_help = help::RELEASES)]
    Releases(ReleasesArgs),
    /// Restart tasks with the same image and settings
    #[command(before_help = help::RESTART)]
    Restart {
        /// A service, a stack or a database; also STACK/SERVICE
        target: String,
        /// Use the tag's current digest instead of the running one
        #[arg(long)]
        newest: bool,
        #[command(flatten)]
        args: PlanApplyArgs,
    },
    /// List, drain, activate, label or remove nodes
    #[command(before_help = help::NODE)]
    Node {
        #[command(subcommand)]
        verb: NodeVerb,
    },
    /// Set the number of replicas of services
    #[command(before_help = help::SCALE)]
    Scale(ScaleArgs),
    /// Finish an interrupted change or a paused update
    #[command(before_help = help::RESUME)]
    Resume {
        /// A stack, a service, or a change such as shop#3
        #[arg(value_parser = not_blank)]
        change: String,
        /// Choice; without one the choices are printed
        #[command(flatten)]
        choice: ResumeChoice,
        #[command(flatten)]
        apply: SharedApplyArgs,
    },
    /// Record the working deploys of other tools, for later rollbacks
    #[command(before_help = help::RECORD)]
    Record {
        /// Record only this stack, database or service
        group: Option<String>,
        /// Keep watching and recording on this machine until SIGTERM
        #[arg(long, short, conflicts_with = "group")]
        follow: bool,
        /// Name of the protected cluster, to confirm the write
        #[arg(long, value_name = "NAME", conflicts_with = "follow")]
        ack_cluster: Option<String>,
    },
    /// Play a recording of the console
    #[command(before_help = help::REPLAY)]
    Replay {
        /// Recording that `--record` or asciinema made (asciicast v2)
        file: PathBuf,
    },
    /// Check or repair the journal of changes
    #[command(before_help = help::JOURNAL)]
    Journal {
        #[command(subcommand)]
        verb: JournalVerb,
    },
    /// Show an image's details from its registry
    #[command(before_help = help::INSPECT)]
    Inspect(InspectArgs),
    /// Write, check or find the configuration
    #[command(before_help = help::CONFIG)]
    Config {
        #[command(subcommand)]
        verb: ConfigVerb,
    },
    /// Show the keys of the console
    #[command(before_help = help::KEYS)]
    Keys {
        /// Keymap to show instead of the configured one
        #[arg(long, value_name = "NAME")]
        keymap: Option<String>,
    },
    /// Print a shell completion script for commands and names
    #[command(before_help = help::COMPLETIONS)]
    Completions {
        /// Shell to complete in
        shell: CompletionShell,
    },
    /// Print the manual page
    #[command(before_help = help::MAN)]
    Man,
    /// Serve a simulated swarm and its registries
    #[command(before_help = help::SIM)]
    Sim(swarm_sim::command::Options),
    /// Show the events of services, nodes and registries
    #[command(before_help = help::EVENTS)]
    Events(EventsArgs),
    /// Print an incident report in Markdown
    #[command(before_help = help::REPORT)]
    Report(ReportArgs),
    /// Show all changes, newest first
    #[command(before_help = help::HISTORY)]
    History {
        /// Show only this stack, database or service
        what: Option<String>,
    },
}

/// The global flags, which every command accepts.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "Connection")]
pub struct CommonArgs {
    /// Docker context or configured cluster to use
    ///
    /// This takes precedence over `DOCKER_HOST` and `DOCKER_CONTEXT`. Read-only commands accept several.
    #[arg(long, short, global = true, value_name = "NAME")]
    pub context: Vec<String>,
    /// Use all configured clusters and all Docker contexts; for the console and read-only commands
    #[arg(long, global = true, conflicts_with_all = ["context", "host"])]
    pub all: bool,
    /// Docker daemon to connect to, such as `ssh://user@host`
    ///
    /// Use `unix:///path`, `tcp://host:port` or `ssh://user@host`.
    #[arg(long, short = 'H', global = true, value_name = "URL", conflicts_with = "context")]
    pub host: Option<String>,
    /// Change nothing in the swarm, and write only the files that you ask for
    #[arg(long, global = true)]
    pub read_only: bool,
    /// Print all details: the full plan, the time of each phase of a change, all nodes and earlier images
    #[arg(long, global = true)]
    pub verbose: bool,
    /// When to use colours; default: on a terminal, unless `NO_COLOR` is set
    #[arg(long, global = true, value_enum, value_name = "WHEN", default_value = "auto", hide_default_value = true)]
    pub color: ColorArg,
    /// Where to store the journal; use `disk` if you may not create configs in the swarm, but other managers cannot see such a journal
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
    /// Returns the options that a suggested command needs in order to reach the same cluster and journal. If the
    /// command runs on several clusters, `chosen` names the current one.
    pub fn invocation(&self, chosen: Option<&str>) -> Invocation {
        let mut invocation = match (chosen, &self.host, &self.context[..]) {
            (Some(name), ..) => Invocation::of_cluster(name),
            (None, Some(host), _) => Invocation::with_option("--host", &without_logins(host)),
            (None, None, [name]) => Invocation::with_option("--context", name),
            _ => std::env::var(NAMED_CLUSTER).map_or_default(|name| Invocation::of_cluster(&name)),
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

    /// True if the command line selects several clusters.
    pub fn names_several(&self) -> bool {
        self.all || self.context.len() > 1
    }

    /// True if the command line has `--host` or at least one `--context`.
    pub fn names_one(&self) -> bool {
        self.host.is_some() || !self.context.is_empty()
    }
}

/// The lowest severity that is written to the log.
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

/// Where the journal is stored.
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
    /// Record the screen, for `pinnace replay` or asciinema
    #[arg(long, value_name = "FILE", value_parser = real_file, help_heading = "Output")]
    pub record: Option<PathBuf>,
}

#[derive(Clone, Debug, clap::Args)]
pub struct DemoArgs {
    /// Open a shell in which `pinnace` and `docker` use the simulated swarm
    ///
    /// `--context data` chooses the swarm with databases.
    #[arg(long, conflicts_with = "record")]
    pub shell: bool,
    /// Collects a command after `demo`, so that the error can suggest `--shell` instead.
    #[arg(hide = true, trailing_var_arg = true)]
    pub command: Vec<String>,
    #[command(flatten)]
    pub console: ConsoleArgs,
}

/// The arguments of `where`.
#[derive(Clone, Debug, clap::Args)]
#[command(before_help = help::WHERE)]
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
}

fn line_count(text: &str) -> Result<u32, &'static str> {
    if text == "all" { Ok(u32::MAX) } else { text.parse().map_err(|_| "use a number of lines, or `all`") }
}

#[derive(Clone, Debug, clap::Args)]
#[command(before_help = help::LOGS)]
pub struct LogsArgs {
    /// A service, a stack or a database; also STACK/SERVICE, or SERVICE.SLOT for the tasks of one slot
    pub target: String,
    /// Start at this time, such as `5m` or `03:10`
    ///
    /// Use a duration (`2h30m`), a time of day, a date (`2026-12-26 03:10`) or seconds since 1970. By default, the last lines of each task are shown.
    #[arg(long, value_name = "TIME")]
    pub since: Option<String>,
    /// Print only lines that contain this text, ignoring case
    #[arg(long, value_name = "TEXT")]
    pub grep: Option<String>,
    /// Start with at most this many lines of each task
    #[arg(long, short = 'n', value_name = "N|all", value_parser = line_count)]
    pub tail: Option<u32>,
    /// Accepted for compatibility with `docker service logs`. Lines always have timestamps.
    #[arg(long, short, hide = true)]
    pub timestamps: bool,
    /// Follow the log until ctrl-c
    #[arg(long, short)]
    pub follow: bool,
}

#[derive(Clone, Debug, clap::Args)]
#[command(mut_arg("unverified", only_for_images))]
pub struct ScaleArgs {
    /// A service and its replica count: N, +N, -N or `start`
    ///
    /// 0 stops the service, and `start` restores its earlier count. Both also work for a stack.
    #[arg(required = true, value_name = "SERVICE=N")]
    pub replicas: Vec<String>,
    /// Print the plan without applying it
    #[arg(long, help_heading = "Output")]
    pub dry_run: bool,
    /// Save the plan to this file for `pinnace apply FILE`, without applying it
    #[arg(long, value_name = "FILE", help_heading = "Output", hide_short_help = true)]
    pub out: Option<PathBuf>,
    /// Scale the services in this order; the others follow
    #[arg(long, value_name = "SERVICE,…", value_delimiter = ',', help_heading = "Plan")]
    pub order: Vec<String>,
    /// Override an error that pinnace inferred from a name; the history records the override
    #[arg(long, value_name = "CODE", value_delimiter = ',', value_parser = GUESSES.map(Code::name), help_heading = "Plan")]
    pub allow: Vec<String>,
    #[command(flatten)]
    pub apply: SharedApplyArgs,
}

/// The choice of what to do with an unfinished change.
#[derive(Clone, Copy, Debug, Default, clap::Args)]
#[group(multiple = false)]
#[command(next_help_heading = "Target")]
pub struct ResumeChoice {
    /// Update the remaining services
    #[arg(long = "continue")]
    pub forward: bool,
    /// Roll back every touched service
    #[arg(long)]
    pub roll_back: bool,
    /// Close the change, and keep the services as they are
    #[arg(long)]
    pub keep: bool,
}

#[derive(Clone, Debug, Subcommand)]
pub enum JournalVerb {
    /// List unreadable or contradictory entries; exit code 1 if there are any
    Check,
    /// Show how the faulty entries would be repaired, or repair them
    Repair {
        /// Repair the entries; without this option, nothing is changed
        #[arg(long)]
        yes: bool,
        /// Name of the protected cluster, to confirm the repair
        #[arg(long, value_name = "NAME")]
        ack_cluster: Option<String>,
    },
}

#[derive(Clone, Debug, clap::Args)]
pub struct InspectArgs {
    /// Image to inspect: `[registry[:port]/]repository[:tag][@sha256:…]`
    #[arg(value_name = "REF")]
    pub reference: String,
    /// Check the image against a contract; exit code 1 if it fails
    ///
    /// Give the name of a contract, or a TOML file.
    #[arg(long, value_name = "NAME|FILE")]
    pub contract: Option<String>,
    /// Platform to show; default: all, with the layers and configuration of linux/amd64
    #[arg(long, value_name = "OS/ARCH")]
    pub platform: Option<String>,
    /// List the files in the layers of the image
    #[arg(long)]
    pub files: bool,
    /// List the repository's tags, with their ages and digests
    ///
    /// Tags that resemble the given tag come first.
    #[arg(long, conflicts_with_all = ["contract", "platform", "files"])]
    pub tags: bool,
    /// Read the dates of all tags; at most 30 if the registry counts pulls
    #[arg(long, requires = "tags")]
    pub details: bool,
    /// Treat this registry as insecure; can be repeated
    ///
    /// Write `host[:port]`. pinnace uses HTTPS without verifying the certificate, or else plain HTTP.
    #[arg(long, value_name = "HOST")]
    pub plain_http: Vec<String>,
}

#[derive(Clone, Debug, clap::Args)]
pub struct EventsArgs {
    /// Show only this stack, database or service
    #[arg(value_name = "TARGET")]
    pub target: Option<String>,
    /// Start at this time, such as `2h` or `03:10`
    ///
    /// Use a duration (`2h30m`), a time of day, a date (`2026-12-26 03:10`) or seconds since 1970.
    #[arg(long, value_name = "WHEN", help_heading = "Output")]
    pub since: Option<String>,
    /// End at this time, written as for `--since`
    #[arg(long, value_name = "WHEN", conflicts_with = "follow", help_heading = "Output")]
    pub until: Option<String>,
    /// Keep watching until interrupted, and record what happens
    #[arg(long, short, help_heading = "Output")]
    pub follow: bool,
}

#[derive(Clone, Debug, clap::Args)]
pub struct ReportArgs {
    /// Cover only this stack, database or service
    pub group: Option<String>,
    /// Start at this time, such as `2h` or `03:10`; default: 12h
    #[arg(long, value_name = "WHEN", help_heading = "Output")]
    pub since: Option<String>,
    /// Add the last log lines of up to ten failing services
    #[arg(long, help_heading = "Output")]
    pub logs: bool,
}

#[derive(Clone, Copy, Debug, Subcommand)]
pub enum ConfigVerb {
    /// Write a configuration file that explains every key; an existing file is kept
    Init,
    /// Check the configuration, keymaps, themes and contracts; exit code 1 if there are mistakes
    Check,
    /// Print the paths of the configuration and of the files that pinnace writes
    Path,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum CompletionShell {
    /// The Bourne-again shell
    Bash,
    /// The friendly interactive shell
    Fish,
    /// The Z shell
    Zsh,
}

#[derive(Clone, Debug, Subcommand)]
pub enum NodeVerb {
    /// List the nodes; the JSON is that of `status`
    #[command(alias = "list")]
    Ls,
    /// Move all tasks off nodes, for maintenance
    Drain(NodeArgs),
    /// Stop scheduling tasks on nodes; running tasks stay
    Pause(NodeArgs),
    /// Let nodes take tasks again
    Activate(NodeArgs),
    /// Promote nodes to managers
    Promote(NodeArgs),
    /// Demote managers to workers
    Demote(NodeArgs),
    /// Set or remove the labels of a node
    Label(NodeLabelArgs),
    /// Remove nodes that are permanently down; demote a manager first
    #[command(alias = "remove")]
    Rm(NodeArgs),
}

#[derive(Clone, Debug, clap::Args)]
pub struct NodeArgs {
    /// Host name or id of a node; several nodes are changed one after another
    ///
    /// The beginning of an id is enough.
    #[arg(value_name = "NODE", required = true)]
    pub nodes: Vec<String>,
    #[command(flatten)]
    pub options: NodeOptions,
}

#[derive(Clone, Debug, clap::Args)]
pub struct NodeLabelArgs {
    /// Host name or id of the node
    ///
    /// The beginning of an id is enough.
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

/// Options for commands that change nodes.
#[derive(Clone, Debug, clap::Args)]
#[command(mut_arg("unverified", only_for_images))]
pub struct NodeOptions {
    /// Stop a database member despite this error; the history records the override
    #[arg(long, value_name = "CODE", value_delimiter = ',', value_parser = [Code::NoReplicaStreams, Code::ClusterNotWhole, Code::DcsDown].map(Code::name), help_heading = "Plan")]
    pub allow: Vec<String>,
    /// Print the plan without applying it
    #[arg(long, help_heading = "Output")]
    pub dry_run: bool,
    /// Save the plan to this file for `pinnace apply FILE`, without applying it
    #[arg(long, value_name = "FILE", help_heading = "Output", hide_short_help = true)]
    pub out: Option<PathBuf>,
    #[command(flatten)]
    pub apply: SharedApplyArgs,
}

/// How `--drift` resolves a difference between a pin and the running image.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum DriftChoice {
    /// Update the services to their pins
    ToPin,
    /// Pin the running images, and accept revisions that were deployed again after a rollback; no service is changed
    Accept,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Shown {
    Service,
    Config,
    Secret,
    Network,
    Volume,
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_command_line_is_sound() {
        super::Args::command_line().debug_assert();
    }
}
