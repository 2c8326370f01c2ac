//! The commands, for runbooks and CI. They use the same core and engine as the console, but need no terminal.
//!
//! Commands print text for people, or JSON with `--json`, and have stable exit codes. They never prompt: when a command
//! needs a decision, it exits and prints the choices as command lines.
//!
//! A command that changes the swarm reads the swarm once, plans until the planner has no open queries, asks for
//! admission, executes the plan, and prints the outcome. In the code, a command is called a *verb*.
//!
//! Start at [`run`], which parses the command line. The function `verb` then dispatches to these folders:
//!
//! - `change/`: commands that plan and apply changes, such as `deploy` and `rollback`
//! - `live/`: commands that show the current state, such as `status` and `why`
//! - `past/`: commands about the history and the journal
//! - `images/`: commands about images and registries
//! - `releases/`: `pinnace releases`
//! - `tools/`: configuration, shell completion, the demo and replays
//!
//! `args.rs` and `help.rs` define the command line, and `spellings/` translates Docker, kubectl and helm commands.
//! `connect/` opens a session on a cluster, and `failure.rs` defines the exit codes. `several_clusters.rs` and
//! `merged_lines.rs` run a command on several clusters.
//!
//! `usage_error.rs` prints command-line errors. `docker_plugin.rs` runs the program as `docker pinnace`,
//! and `docker_cancel.rs` detects that the user has cancelled such a run.

mod change;
mod connect;
mod images;
mod live;
mod past;
mod releases;
mod tools;

mod args;
mod docker_cancel;
mod docker_plugin;
mod failure;
mod help;
mod json_schema;
mod merged_lines;
mod several_clusters;
mod spellings;
mod usage_error;

use std::io::Write as _;
use std::path::PathBuf;
use std::process::ExitCode;

use args::{Args, ConfigVerb, JournalVerb, OnFailureArg, Verb};
use change::refresh::RefreshOptions;
use change::{apply, check, node, plan, refresh, resume, scale};
use connect::config_files::settings;
use connect::console_clusters;
use connect::session::{CliContext, offset};
use failure::{trouble, usage};
use images::{image_search, inspect};
use live::{logs, show_pins, status, why};
use past::{events, history, journal, record};
use pinnace_core::plan::{Goal, RedeployImage, RollbackChoice, RollbackOptions};
use pinnace_core::text::invocation::Invocation;
use pinnace_core::world::World;
use pinnace_engine::clock::Clock;
use pinnace_engine::process::Process;
use tokio::runtime::{Builder, Runtime};
use tools::{completion, config, demo, replay, sim};

use crate::console::ConsoleSetup;
use crate::out::{Printer, standard_output};
use crate::program_log::ProgramLog;

pub use connect::clusters::TestContext;
pub use failure::{Exit, Failure};
pub use json_schema::json_schema;

pub use crate::out::{Out, Transcript};

/// Parses the process's arguments, and runs the requested command or the console.
pub fn run() -> ExitCode {
    if let Some(exit) = docker_plugin::answer() {
        return exit.into();
    }
    docker_cancel::watch();
    completion::complete();
    let args = match Args::read(std::env::args_os(), &Out::Standard) {
        Ok(args) => args,
        Err(error) if error.use_stderr() => return usage_error::report(&error, &Out::Standard.into()).into(),
        Err(help) => {
            standard_output::write_help(&help);
            return with_output(Exit::Done, &Out::Standard).into();
        }
    };
    args.common.color.write_global();
    pinnace_engine::install_crypto();
    let log = args.common.log.clone().and_then(|file| ProgramLog::start(file, args.common.log_level.into()));
    let runtime = match runtime_for(args.verb.as_ref()) {
        Ok(runtime) => runtime,
        Err(error) => {
            Out::Standard.failure(&format!("cannot start: {error}"), "");
            return Exit::Unusable.into();
        }
    };
    let exit = runtime.block_on(async {
        standard_output::outlive_size_limit();
        let demo = match demo::shell::clusters(&args.common) {
            Ok(clusters) => clusters,
            Err(failure) => return failure.report(&Out::Standard.into()),
        };
        if !demo.is_empty() && args.verb.is_some() {
            Out::Standard.note("demo: this swarm is simulated");
        }
        run_and_report(args, Out::Standard, demo).await
    });
    // A name lookup that hangs blocks a thread; it must not delay the end of the program.
    runtime.shutdown_background();
    drop(log);
    exit.into()
}

/// A change needs worker threads, so that blocked output cannot stop its heartbeat. `logs` uses a single thread: Docker
/// sends each line on its own, and handing each to another thread would cost more than reading it.
fn runtime_for(verb: Option<&Verb>) -> std::io::Result<Runtime> {
    match verb {
        Some(Verb::Logs(_)) => Builder::new_current_thread().enable_all().build(),
        _ => Builder::new_multi_thread().worker_threads(2).enable_all().build(),
    }
}

/// Runs a command inside the current process against the `given` swarm, and prints to `out`. `args[0]` is the program
/// name.
///
/// Commands that need their own process or terminal (the console, the demo and the simulator) are not supported.
pub async fn run_on(args: &[&str], out: Out, given: TestContext) -> Exit {
    run_on_several(args, out, vec![("given".to_owned(), given)]).await
}

/// Runs a command inside the current process against several named swarms. See [`run_on`] for the arguments and the
/// limits.
pub async fn run_on_several(args: &[&str], out: Out, given: Vec<(String, TestContext)>) -> Exit {
    match Args::read(args.iter().map(Into::into), &out) {
        Ok(args) => run_and_report(args, out, given).await,
        Err(error) if error.use_stderr() => usage_error::report(&error, &out.into()),
        Err(help) => {
            out.note(&help.to_string());
            Exit::Usage
        }
    }
}

/// Validates a command line without running the command. `args[0]` is the program name.
pub fn check_arguments(args: &[&str]) -> Result<(), String> {
    match Args::read(args.iter().map(Into::into), &Out::Standard) {
        Err(error) if error.use_stderr() => Err(error.to_string()),
        _ => Ok(()),
    }
}

/// Runs a command, prints the error if the command fails, and returns the exit code.
async fn run_and_report(args: Args, out: Out, given: Vec<(String, TestContext)>) -> Exit {
    let is_misplaced = args.verb.is_some() && args.console.record.is_some();
    let sudo = Process::real(Clock::Machine).sudo().filter(|_| given.is_empty());
    let invocation = Invocation { foreign_flags: args.foreign_flags, sudo, ..args.common.invocation(None) };
    let out = Printer { out, invocation: invocation.into(), is_json: args.is_json };
    let cli = CliContext { common: args.common, out, given, choice: None };
    let chosen = args.verb.unwrap_or(Verb::Console(args.console));
    // Log the name of the command, but none of its arguments.
    let name: String = format!("{chosen:?}").chars().take_while(|character| character.is_alphanumeric()).collect();
    tracing::info!("pinnace {} started: {}", env!("PINNACE_VERSION"), name.to_lowercase());
    let done = match chosen {
        _ if is_misplaced => Err(usage("`--record` works only with the console", "use it as `pinnace --record FILE`")),
        command if cli.common.names_several() && several_clusters::supports_several_clusters(&command) => {
            Box::pin(several_clusters::run(&cli, &command)).await
        }
        command if cli.common.names_several() && matches!(command, Verb::Logs(_) | Verb::Events(_)) => {
            Box::pin(merged_lines::run(&cli, &command)).await
        }
        command => Box::pin(verb(&cli, command)).await,
    };
    let exit = done.unwrap_or_else(|failure| failure.report(&cli.out));
    let exit = with_output(exit, &cli.out);
    tracing::info!("ended with exit code {}", exit as u8);
    exit
}

/// Turns a success into [`Exit::OutputLost`] if the command's output could not be written. Other exit codes are kept,
/// because they say more about the swarm.
fn with_output(exit: Exit, out: &Out) -> Exit {
    if exit == Exit::Done && out.has_failed() { Exit::OutputLost } else { exit }
}

async fn verb(cli: &CliContext, verb: Verb) -> Result<Exit, Failure> {
    match verb {
        Verb::Console(shown) => Box::pin(console(cli, shown.record)).await,
        Verb::Demo(args) => Box::pin(demo::run(cli, args)).await,
        Verb::Replay { file } => replay::run(&cli.out, &file).await,
        Verb::Status { group, ask } => status::run(cli, group.as_deref(), ask, status::View::Services).await,
        Verb::Logs(args) => Box::pin(logs::run(cli, &args)).await,
        Verb::Where(asked) => Box::pin(image_search::run(cli, &asked)).await,
        Verb::Tasks { target } => live::tasks::run(cli, target.as_deref()).await,
        Verb::Why { target, all_nodes } => Box::pin(why::run(cli, &target, all_nodes)).await,
        Verb::Connections { target, dry_run } => Box::pin(live::connections::run(cli, &target, dry_run)).await,
        Verb::Show { kind, name } => Box::pin(live::show::run(cli, kind, name.as_deref())).await,
        Verb::Top(args) => Box::pin(live::top::run(cli, &args)).await,
        Verb::Outdated(asked) => Box::pin(images::outdated::run(cli, &asked)).await,
        Verb::Keep(asked) => Box::pin(images::keep::run(cli, &asked)).await,
        Verb::Prune(asked) => Box::pin(images::prune::run(cli, &asked)).await,
        Verb::Pins { group: Some(group), write: Some(file), .. } => {
            Box::pin(change::stack_file::write(cli, &group, &file)).await
        }
        Verb::Check { group: Some(group), stack_file, env_file, allow, .. } if !stack_file.is_empty() => {
            Box::pin(change::stack_file::check(cli, &group, &stack_file, &env_file, &allow)).await
        }
        Verb::Pins { group: Some(group), permanent: true, .. } => show_pins::permanent(cli, &group).await,
        Verb::Pins { group, .. } => show_pins::run(cli, group.as_deref()).await,
        Verb::Check { explain: Some(code), .. } => check::explain(&cli.out, &code),
        Verb::Check { group: Some(group), edit, allow, .. } => Box::pin(check::run(cli, &group, &edit, &allow)).await,
        Verb::Check { group: None, allow, .. } => Box::pin(check::run_on_swarm(cli, &allow)).await,
        Verb::Plan { group, pin_args, plan: options, out } => {
            Box::pin(plan::run(cli, &group, &pin_args, &options, out.as_deref())).await
        }
        Verb::Apply { group, pin_args, plan: ways, apply: how, safeguards, dry_run }
            if how.on_failure == Some(OnFailureArg::Alone) =>
        {
            if safeguards.timeout.is_some() || safeguards.on_errors.is_some() {
                return Err(usage(
                    "`--on-failure alone` takes neither `--timeout` nor `--on-errors`",
                    "leave them out",
                ));
            }
            let level = pin_args
                .update
                .ok_or_else(|| usage("`--on-failure alone` requires `--update`", "add `--update LEVEL`"))?
                .into();
            let (targets, skip, output) = (vec![group], pin_args.skip, refresh::Output::of(&cli.out, false));
            let asked = RefreshOptions { targets, skip, filters: Vec::new(), level, ways, how, dry_run, output };
            Box::pin(refresh::run(cli, &asked)).await
        }
        Verb::Apply { group, pin_args, plan: options, apply: how, safeguards, dry_run } => {
            Box::pin(apply::apply(cli, &group, &pin_args, &options, &how, safeguards, dry_run)).await
        }
        Verb::Update(args) | Verb::Set(args) => Box::pin(change::service::run(cli, &args)).await,
        Verb::Rotate(args) => Box::pin(change::rotate::run(cli, &args)).await,
        Verb::Remove { what } => Box::pin(change::remove::run(cli, &what)).await,
        Verb::Refresh(args) if args.undo => {
            Box::pin(refresh::undo::run(cli, &RefreshOptions::of(args, &cli.out))).await
        }
        Verb::Refresh(args) => Box::pin(refresh::run(cli, &RefreshOptions::of(args, &cli.out))).await,
        Verb::Releases(args) => Box::pin(releases::run(cli, &args)).await,
        Verb::Rollback { target, release: Some(number), prune, choice, args, .. } => {
            Box::pin(change::deploy::restore(cli, &target, number, prune, &choice, &args)).await
        }
        Verb::Rollback { target, to, choice, args, .. } => {
            // `rollback shop#3` means: undo change 3 of `shop`.
            let (target, to) = match target.split_once('#') {
                Some((group, _)) if to.is_none() => (group.to_owned(), Some(target)),
                _ => (target, to),
            };
            let is_plain = to.is_none() && args.out.is_none();
            let goal = |world: &World, group, scope| {
                let to = to.map(|to| RollbackChoice::read(&to, world.history(&group)));
                Goal::Back { group, scope, to }
            };
            let (session, world) = apply::connect(cli).await?;
            match releases::before_removal(&session, &world, &target).await.filter(|_| is_plain) {
                Some(number) => Box::pin(change::deploy::restore(cli, &target, number, false, &choice, &args)).await,
                None => Box::pin(apply::apply_goal(&session, world, &target, &args, choice.options(), goal)).await,
            }
        }
        Verb::Restart { target, newest, args } => {
            let by = if newest { RedeployImage::Tag } else { RedeployImage::Same };
            let goal = |_: &World, group, scope| Goal::Redeploy { group, scope, by, spreads: false };
            Box::pin(apply::plan_and_apply(cli, &target, &args, RollbackOptions::default(), goal)).await
        }
        Verb::Node { verb } => Box::pin(node::run(cli, &verb)).await,
        Verb::Deploy(args) => Box::pin(change::deploy::deploy(cli, &args)).await,
        Verb::Wait(args) => Box::pin(change::wait::run(cli, &args)).await,
        Verb::Scale(args) => Box::pin(scale::run(cli, &args)).await,
        Verb::Resume { change, choice, apply: how } => Box::pin(resume::run(cli, &change, &choice, &how)).await,
        Verb::Record { follow: true, .. } => Box::pin(events::record_all(cli)).await,
        Verb::Record { group, ack_cluster, .. } => record::run(cli, group.as_deref(), ack_cluster.as_deref()).await,
        Verb::Inspect(asked) => Box::pin(inspect::run(cli, &asked)).await,
        Verb::Config { verb: ConfigVerb::Init } => config::init(cli),
        Verb::Config { verb: ConfigVerb::Check } => config::check(cli),
        Verb::Config { verb: ConfigVerb::Path } => config::path(cli),
        Verb::Keys { keymap } => config::keys(cli, keymap.as_deref()),
        Verb::Completions { shell } => completion::print_script(&cli.out, shell),
        Verb::Man => completion::print_manual(&cli.out),
        Verb::Sim(asked) => sim::run(&asked).await,
        Verb::Journal { verb: JournalVerb::Check } => journal::check(cli).await,
        Verb::Journal { verb: JournalVerb::Repair { yes, ack_cluster } } => {
            journal::repair(cli, yes, ack_cluster.as_deref()).await
        }
        Verb::Events(asked) => Box::pin(events::run(cli, &asked)).await,
        Verb::Report(asked) => Box::pin(past::report::run(cli, &asked)).await,
        Verb::History { what } => history::run(cli, what.as_deref()).await,
    }
}

async fn console(cli: &CliContext, record: Option<PathBuf>) -> Result<Exit, Failure> {
    if !cli.given.is_empty() {
        return demo::console(&cli.common, cli.given.clone(), record).await;
    }
    let parts = ConsoleSetup { record, ..console_clusters::console_setup(cli).await? };
    console_exit(
        crate::console::console(parts).await,
        "use a command such as `pinnace status`, which works without a terminal",
    )
}

/// Turns the console's result into an exit code or a failure. `hint` is used only if the console could not start.
fn console_exit(shown: std::io::Result<()>, hint: &str) -> Result<Exit, Failure> {
    match shown.map_err(crate::console::fault::report) {
        Ok(()) => Ok(Exit::Done),
        Err(Ok(report)) => {
            // Ignore a write error: the terminal itself may be the cause of the failure.
            let _ = writeln!(anstream::stderr(), "Error: {report:?}");
            Ok(Exit::Usage)
        }
        Err(Err(error)) => Err(usage(error.to_string(), hint)),
    }
}
