//! The arguments of `refresh` and `prune`.

use clap::ValueEnum;
use pinnace_core::report::updates::Level;
use pinnace_core::swarm::service_filter::ServiceFilter;
use pinnace_core::text::duration::parse_seconds;

use super::{AckArgs, not_blank};

/// The largest kind of update to apply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum UpdateLevel {
    /// Only a new digest for the same tag
    Digest,
    /// Also patch versions and rebuilds
    Patch,
    /// Also newer minor versions
    Minor,
}

impl From<UpdateLevel> for Level {
    fn from(level: UpdateLevel) -> Self {
        match level {
            UpdateLevel::Digest => Self::Digest,
            UpdateLevel::Patch => Self::Patch,
            UpdateLevel::Minor => Self::Minor,
        }
    }
}

#[derive(Clone, Debug, clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag of the command line")]
pub struct RefreshArgs {
    /// Only these stacks, databases or services
    #[arg(value_name = "TARGET", value_parser = not_blank)]
    pub targets: Vec<String>,
    /// The largest update to take
    #[arg(long, value_enum, default_value = "patch")]
    pub level: UpdateLevel,
    /// Skip this stack, database or service; can be repeated
    #[arg(long, value_name = "TARGET", value_delimiter = ',', value_parser = not_blank)]
    pub skip: Vec<String>,
    /// Only the matching services, as in `docker service ls`
    ///
    /// Use label=KEY[=VALUE], name=PREFIX, id=PREFIX or mode=MODE.
    #[arg(long, short = 'f', value_name = "FILTER")]
    pub filter: Vec<ServiceFilter>,
    /// Roll back all updates of the last refresh
    #[arg(long, conflicts_with_all = ["level", "pull_first", "quiet"])]
    pub undo: bool,
    /// Send your registry credentials with each update; they replace those stored in the services
    #[arg(long, alias = "with-registry-auth", help_heading = "Plan")]
    pub send_credentials: bool,
    /// Pull each image on all eligible nodes before any task stops; the default for databases
    #[arg(long, help_heading = "Plan")]
    pub pull_first: bool,
    #[command(flatten)]
    pub ack: AckArgs,
    /// How long new tasks must stay up before a service is done (`30`, `30s`, `2m`); default: `settle_seconds` of the configuration, or 10
    #[arg(long, value_name = "TIME", value_parser = parse_seconds, help_heading = "Apply")]
    pub settle: Option<u64>,
    /// How long an update may make no progress before it is rolled back; default: `stuck_seconds` of the configuration, or 120
    #[arg(long, value_name = "TIME", value_parser = parse_seconds, help_heading = "Apply")]
    pub stuck: Option<u64>,
    /// Reason for the changes, shown in the history
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true, help_heading = "Apply")]
    pub reason: String,
    /// Print the plan without applying it
    #[arg(long, help_heading = "Output")]
    pub dry_run: bool,
    /// Print nothing unless a service was updated or needs attention
    #[arg(long, short = 'q', conflicts_with_all = ["json", "dry_run"], help_heading = "Output")]
    pub quiet: bool,
}

#[derive(Clone, Debug, clap::Args)]
pub struct PruneArgs {
    /// Name of the protected cluster, to confirm the removal
    #[arg(long, value_name = "NAME")]
    pub ack_cluster: Option<String>,
    /// Print the plan, and remove nothing
    #[arg(long, help_heading = "Output")]
    pub dry_run: bool,
}
