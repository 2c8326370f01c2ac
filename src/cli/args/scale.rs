//! The arguments of `pinnace scale`.

use std::path::PathBuf;

use clap::Args;

use super::SharedApplyArgs;
use pinnace_core::finding::Code;
use pinnace_core::plan::GUESSES;

/// The arguments of `scale`.
#[derive(Clone, Debug, Args)]
// It is about images, and kept so that scripts can pass the same options everywhere.
#[command(mut_arg("unverified", |arg| arg.hide(true)))]
pub struct ScaleArgs {
    /// Service and its number of replicas, or +N or -N for more or fewer; 0 stops it, and `start` starts it with the number it had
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
    /// Override an error that rests on a guess from names; the reason of the change records it
    #[arg(long, value_name = "CODE", value_delimiter = ',', value_parser = GUESSES.map(Code::name), help_heading = "Plan")]
    pub allow: Vec<String>,
    /// Options for applying the plan
    #[command(flatten)]
    pub apply: SharedApplyArgs,
    /// Print JSON
    #[arg(long, help_heading = "Output")]
    pub json: bool,
}
