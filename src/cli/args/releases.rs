//! The arguments of `releases`.

#[derive(Clone, Debug, clap::Args)]
pub struct ReleasesArgs {
    #[command(subcommand)]
    pub verb: Option<ReleasesVerb>,
    /// A stack or another group, or one of its services; default: all groups
    pub group: Option<String>,
    /// Print JSON
    #[arg(long, global = true, help_heading = "Output")]
    pub json: bool,
}

#[derive(Clone, Debug, clap::Subcommand)]
pub enum ReleasesVerb {
    /// Keep the specs that work, encrypted in the swarm, from now on
    Enable {
        /// Number of releases to keep for each group, up to 100; default: 10
        #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=100))]
        keep: Option<u8>,
        /// Confirm a change to a protected cluster by its name
        #[arg(long, value_name = "NAME")]
        ack_cluster: Option<String>,
    },
    /// Remove the key and all releases
    Disable(RemovalArgs),
    /// Remove releases of a group, such as those with a replaced password
    Drop {
        /// A stack or another group
        group: String,
        /// Numbers of the releases
        #[arg(value_name = "N", required = true)]
        numbers: Vec<u64>,
        #[command(flatten)]
        removal: RemovalArgs,
    },
}

#[derive(Clone, Debug, clap::Args)]
pub struct RemovalArgs {
    /// Acknowledge that this cannot be undone
    #[arg(long, alias = "yes")]
    pub ack: bool,
    /// Confirm a change to a protected cluster by its name
    #[arg(long, value_name = "NAME")]
    pub ack_cluster: Option<String>,
}
