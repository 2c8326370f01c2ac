//! The command line, parsed by clap; the doc comments of arguments are their help texts.

mod common;
mod console;
mod events;
mod inspect;
mod journal;
mod logs;
mod resume;
mod scale;
mod search;
mod setup;
mod why;

use std::path::PathBuf;

pub use common::{CommonArgs, JournalStoreArg};
pub use console::ConsoleArgs;
pub use events::EventsArgs;
pub use inspect::InspectArgs;
pub use journal::JournalVerb;
pub use logs::LogsArgs;
pub use resume::ResumeChoice;
pub use scale::ScaleArgs;
pub use search::SearchArgs;
pub use setup::{CompletionShell, CompletionsArgs, ConfigVerb, KeysArgs};
pub use why::WhyArgs;

use super::change::node::NodeVerb;
use super::change::plan_goal::DriftChoice;
use super::help;
use clap::{Args as ClapArgs, Parser, Subcommand, ValueEnum};
use pinnace_core::finding::Code;
use pinnace_core::plan::GUESSES;

/// Console for Docker Swarm images: pin, plan, apply, watch, roll back
#[derive(Debug, Parser)]
#[command(version = env!("PINNACE_VERSION"), about, max_term_width = 100, after_help = help::ALL)]
pub struct Args {
    /// Flags of every verb.
    #[command(flatten)]
    pub common: CommonArgs,
    /// Flags of the console, if no verb is given.
    #[command(flatten)]
    pub console: ConsoleArgs,
    /// The verb; without one the console opens.
    #[command(subcommand)]
    pub verb: Option<Verb>,
}

/// Refuses a blank value, which is what an unset variable of a script leaves. It would clear a pin, or be the beginning of any id.
fn not_blank(text: &str) -> Result<String, &'static str> {
    if text.trim().is_empty() { Err("it is empty; is a variable not set?") } else { Ok(text.to_owned()) }
}

/// An edit of the pins in force.
#[derive(Clone, Debug, Default, ClapArgs)]
#[command(next_help_heading = "Pins")]
pub struct PinEditArgs {
    /// Pin a member to an image; without MEMBER the whole database or the single service; can be repeated
    #[arg(long = "pin", value_name = "[MEMBER=]REF", value_parser = not_blank)]
    pub pin: Vec<String>,
    /// Clear the pin of a member; `.` clears the group's own pin; can be repeated
    #[arg(long = "unpin", value_name = "MEMBER", value_parser = not_blank)]
    pub unpin: Vec<String>,
    /// Replace the group's pin document with this file; the spec of a pgEdge database (JSON) is converted
    #[arg(long = "pins", value_name = "FILE", conflicts_with_all = ["pin", "unpin"])]
    pub pins: Option<PathBuf>,
}

/// Options that become part of a plan.
#[derive(Clone, Debug, Default, ClapArgs)]
#[command(next_help_heading = "Plan")]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag of the command line")]
pub struct PlanArgs {
    /// Send your registry credentials with the update; they replace those stored in the services
    #[arg(long, conflicts_with = "keep_credentials")]
    pub send_credentials: bool,
    /// Keep the credentials stored in the services, even if a service moves to another registry
    #[arg(long)]
    pub keep_credentials: bool,
    /// Start new tasks before old ones stop, where no writable mount and no host port forbids it; this changes the services' update policy permanently
    #[arg(long)]
    pub start_first: bool,
    /// Stop old tasks before new ones start, in start-first services with a writable mount or a host port; this changes their update policy permanently
    #[arg(long, conflicts_with = "start_first")]
    pub stop_first: bool,
    /// Override an error that rests on a guess from names; the reason of the change records it
    #[arg(long, value_name = "CODE", value_delimiter = ',', value_parser = GUESSES.map(Code::name))]
    pub allow: Vec<String>,
    /// Update the services in this order; the others follow
    #[arg(long, value_name = "SERVICE,…", value_delimiter = ',')]
    pub order: Vec<String>,
}

impl PinEditArgs {
    /// Returns whether an edit was given.
    pub fn is_some(&self) -> bool {
        !self.pin.is_empty() || !self.unpin.is_empty() || self.pins.is_some()
    }
}

impl PlanArgs {
    /// Returns whether an option was given.
    pub fn is_some(&self) -> bool {
        self.send_credentials
            || self.keep_credentials
            || self.start_first
            || self.stop_first
            || !self.order.is_empty()
            || !self.allow.is_empty()
    }
}

/// The reaction to a failed unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum OnFailureArg {
    /// Roll back every touched unit (default for stacks and services)
    #[value(alias = "all")]
    RollBackAll,
    /// Roll back the failed unit (default for databases)
    #[value(alias = "unit")]
    RollBackUnit,
    /// Stop, and leave all units in their current state (default for nodes)
    Stop,
    /// Update the other units
    #[value(alias = "go-on")]
    Continue,
}

/// The acknowledgements that are given in advance.
#[derive(Clone, Debug, ClapArgs)]
#[command(next_help_heading = "Apply")]
pub struct AckArgs {
    /// Acknowledge the warnings of the plan
    #[arg(long = "ack")]
    pub warnings: bool,
    /// Roll back to a digest that ran here even if its registry does not answer
    #[arg(long, alias = "unchecked")]
    pub unverified: bool,
    /// Name of the protected cluster that you mean to change
    #[arg(long = "ack-cluster", value_name = "NAME")]
    pub cluster: Option<String>,
}

/// Options for applying a plan.
#[derive(Clone, Debug, ClapArgs)]
#[command(next_help_heading = "Apply")]
pub struct SharedApplyArgs {
    /// Acknowledgements given in advance
    #[command(flatten)]
    pub ack: AckArgs,
    /// Apply the other units if errors block some
    #[arg(long)]
    pub partial: bool,
    /// Stop after one unit and leave the rest to `resume`
    #[arg(long)]
    pub step: bool,
    /// Reaction to a failed unit; a rollback always continues with its other units
    #[arg(long, value_enum, value_name = "WHAT")]
    pub on_failure: Option<OnFailureArg>,
    /// Seconds that tasks have to stay up before a unit is done; default: `settle_seconds` of the configuration, or 10
    #[arg(long, value_name = "SECONDS")]
    pub settle: Option<u64>,
    /// Seconds that a unit may wait without progress before it is stuck; default: `stuck_seconds` of the configuration, or 120
    #[arg(long, value_name = "SECONDS")]
    pub stuck: Option<u64>,
    /// Reason for the change, shown in the history
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    pub reason: String,
}

/// Options for verbs that plan a change of a target and apply it.
#[derive(Clone, Debug, ClapArgs)]
pub struct PlanApplyArgs {
    /// Print the plan, and do not apply it
    #[arg(long, help_heading = "Output")]
    pub dry_run: bool,
    /// Save the plan to this file for `pinnace apply FILE`, and do not apply it
    #[arg(long, value_name = "FILE", help_heading = "Output")]
    pub out: Option<PathBuf>,
    /// Options that become part of the plan
    #[command(flatten)]
    pub plan: PlanArgs,
    /// Options for applying the plan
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
    /// Open the console on a simulated swarm: no Docker, no network, nothing is saved
    #[command(after_help = help::DEMO)]
    Demo(ConsoleArgs),
    /// Show what runs and what is wrong
    #[command(after_help = help::STATUS)]
    Status {
        /// Show only this group
        group: Option<String>,
        /// Print JSON
        #[arg(long, help_heading = "Output")]
        json: bool,
    },
    /// Show why tasks are pending, node by node, and what would help
    Why(WhyArgs),
    /// Show where an image, a base image or a package runs, in all clusters
    Where(SearchArgs),
    /// Show the logs of a service, a member or a group, merged in time
    Logs(LogsArgs),
    /// Show the pins in force, and which of them decides the image of each service
    #[command(after_help = help::PINS)]
    Pins {
        /// Show only this group
        group: Option<String>,
        /// Print the permanent fix: for pgEdge's API, for the stack file, or as a docker command
        #[arg(long, requires = "group", help_heading = "Output")]
        permanent: bool,
        /// Print JSON
        #[arg(long, help_heading = "Output")]
        json: bool,
    },
    /// Check the pins and the running images of a group
    #[command(after_help = help::CHECK)]
    Check {
        /// Group to check
        #[arg(required_unless_present = "explain")]
        group: Option<String>,
        /// Explain a finding: its meaning, its remedy and its source; `all` explains all of them
        #[arg(long, value_name = "CODE|all", conflicts_with_all = ["group", "pin", "unpin", "pins"])]
        explain: Option<String>,
        /// Edit of the pins to check
        #[command(flatten)]
        edit: PinEditArgs,
        /// Print JSON
        #[arg(long, help_heading = "Output")]
        json: bool,
    },
    /// Plan an update
    #[command(after_help = help::PLAN)]
    Plan {
        /// Group whose pins are edited
        group: String,
        /// Edit of the pins in force
        #[command(flatten)]
        edit: PinEditArgs,
        /// Resolve drift: update the services to their pins, or pin what they run
        #[arg(long, value_enum, num_args = 0..=1, default_missing_value = "to-pin", require_equals = true)]
        #[arg(conflicts_with_all = ["pin", "unpin", "pins"], help_heading = "Pins")]
        drift: Option<DriftChoice>,
        /// Options that become part of the plan
        #[command(flatten)]
        plan: PlanArgs,
        /// Save the plan to this file for `pinnace apply FILE`
        #[arg(long, value_name = "FILE", help_heading = "Output")]
        out: Option<PathBuf>,
        /// Print JSON
        #[arg(long, help_heading = "Output")]
        json: bool,
    },
    /// Plan an update and apply it, or apply a saved plan
    #[command(after_help = help::APPLY)]
    Apply {
        /// Group whose pins are edited, or the file of a saved plan
        #[arg(value_name = "GROUP|FILE")]
        group: String,
        /// Edit of the pins in force
        #[command(flatten)]
        edit: PinEditArgs,
        /// Resolve drift: update the services to their pins, or pin what they run
        #[arg(long, value_enum, num_args = 0..=1, default_missing_value = "to-pin", require_equals = true)]
        #[arg(conflicts_with_all = ["pin", "unpin", "pins"], help_heading = "Pins")]
        drift: Option<DriftChoice>,
        /// Options that become part of the plan
        #[command(flatten)]
        plan: PlanArgs,
        /// Options for applying the plan
        #[command(flatten)]
        apply: SharedApplyArgs,
        /// Print JSON
        #[arg(long, help_heading = "Output")]
        json: bool,
    },
    /// Roll back to the image that ran before
    #[command(after_help = help::ROLLBACK)]
    Rollback {
        /// GROUP, GROUP/MEMBER, or the name of a member or a service
        target: String,
        /// Roll back to the state before this change, or to this rollback candidate: its text, tag or digest
        #[arg(long, value_name = "CHANGE|IMAGE", value_parser = not_blank)]
        to: Option<String>,
        /// Options for the plan
        #[command(flatten)]
        args: PlanApplyArgs,
    },
    /// Restart tasks
    #[command(after_help = help::REDEPLOY)]
    Redeploy {
        /// GROUP, GROUP/MEMBER, or the name of a member or a service
        target: String,
        /// Use the digest that the tag names now, instead of the running one
        #[arg(long)]
        newest: bool,
        /// Options for the plan
        #[command(flatten)]
        args: PlanApplyArgs,
    },
    /// Drain, pause or activate nodes, change their role, or remove them
    #[command(after_help = help::NODE)]
    Node {
        /// What to do
        #[command(subcommand)]
        verb: NodeVerb,
    },
    /// Set the number of replicas of services
    #[command(after_help = help::SCALE)]
    Scale(ScaleArgs),
    /// Resume, roll back or close an unfinished change
    #[command(after_help = help::RESUME)]
    Resume {
        /// Id of the change, or the beginning of the id
        #[arg(value_parser = not_blank)]
        change: String,
        /// Choice; without one the choices are printed
        #[command(flatten)]
        choice: ResumeChoice,
        /// Options for applying the plan
        #[command(flatten)]
        apply: SharedApplyArgs,
        /// Print JSON
        #[arg(long, help_heading = "Output")]
        json: bool,
    },
    /// Record images deployed by others, of services that run stably; run it after a deploy, or from cron
    #[command(after_help = help::RECORD)]
    Record {
        /// Record only this group
        group: Option<String>,
        /// Keep watching, and record on this machine what happens, as an open console does; ends on SIGTERM
        #[arg(long, conflicts_with = "group")]
        follow: bool,
        /// Name of the protected cluster whose journal you mean to write to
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
        /// What to do
        #[command(subcommand)]
        verb: JournalVerb,
    },
    /// Show what an image is, and whether it keeps a contract; needs no engine
    #[command(after_help = help::INSPECT)]
    Inspect(InspectArgs),
    /// Write, check or find the configuration
    #[command(after_help = help::CONFIG)]
    Config {
        /// What to do
        #[command(subcommand)]
        verb: ConfigVerb,
    },
    /// Show the keys of the console
    #[command(after_help = help::KEYS)]
    Keys(KeysArgs),
    /// Print the code that completes commands and names of the swarm in your shell
    #[command(after_help = help::COMPLETIONS)]
    Completions(CompletionsArgs),
    /// Print the manual page
    #[command(after_help = help::MAN)]
    Man,
    /// Serve a simulated swarm and its registries
    #[command(after_help = help::SIM)]
    Sim(swarm_sim::command::Options),
    /// Show what happened: changes, deploys by others, services in trouble, nodes and registries
    #[command(after_help = help::EVENTS)]
    Events(EventsArgs),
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

#[cfg(test)]
mod tests {
    #[test]
    fn the_command_line_is_sound() {
        super::Args::command_line().debug_assert();
    }
}
