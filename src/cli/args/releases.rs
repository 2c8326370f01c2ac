//! The arguments of `releases`.

#[derive(Clone, Debug, clap::Args)]
pub struct ReleasesArgs {
    #[command(subcommand)]
    pub verb: Option<ReleasesVerb>,
    /// A stack, a database or a service; default: all of them
    pub group: Option<String>,
}

#[derive(Clone, Debug, clap::Subcommand)]
pub enum ReleasesVerb {
    /// Keep the specs that work, encrypted in the swarm, without letting them expire
    Enable {
        /// Number of releases to keep per stack, up to 100; default: 10
        #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=100))]
        keep: Option<u8>,
        /// Name of the protected cluster, to confirm the change
        #[arg(long, value_name = "NAME")]
        ack_cluster: Option<String>,
    },
    /// Remove the key and all releases, and store no more
    Disable(RemovalArgs),
    /// Remove releases, such as those with an old password
    Drop {
        /// A stack, a database or a standalone service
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
    /// Name of the protected cluster, to confirm the change
    #[arg(long, value_name = "NAME")]
    pub ack_cluster: Option<String>,
}
