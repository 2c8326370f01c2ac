//! The arguments of `deploy` and `wait`.

use std::path::PathBuf;

use pinnace_core::finding::Code;
use pinnace_core::planner::GUESSES;
use pinnace_engine::sites::{NamedSites, Site};

use super::{AckArgs, CareArgs, PlanArgs, SharedApplyArgs, not_blank, parse_seconds};
use crate::cli::args::PlanApplyArgs;
use crate::cli::failure::{Failure, usage};

#[derive(Clone, Debug, clap::Args)]
pub struct DeployArgs {
    /// Name of the stack
    pub stack: String,
    /// Stack file, also `-c FILE`; can be repeated
    ///
    /// A later file overrides the earlier ones. `-` is standard input.
    #[arg(long, short = 'f', alias = "compose-file", value_name = "FILE", required = true)]
    pub stack_file: Vec<PathBuf>,
    /// Read the stack file's variables from this file
    ///
    /// The format is that of Compose. Your environment and later files take precedence.
    #[arg(long, value_name = "FILE")]
    pub env_file: Vec<PathBuf>,
    /// Leave these services as they are
    #[arg(long, value_name = "SERVICE", value_delimiter = ',', value_parser = not_blank, hide_short_help = true)]
    pub skip: Vec<String>,
    #[command(flatten)]
    pub safeguards: Safeguards,
    #[command(flatten)]
    pub verify: VerifyArgs,
    /// Remove the services that are not in the file
    ///
    /// They are removed once the rest works.
    #[arg(long)]
    pub prune: bool,
    /// Deploy edited configs and secrets under new names
    ///
    /// Their paths in the container stay the same.
    #[arg(long)]
    pub rotate: bool,
    /// Send your registry credentials to the services
    #[arg(long, alias = "send-credentials")]
    pub with_registry_auth: bool,
    /// When Docker asks the registry for an image's digest and platforms
    #[arg(long, value_name = "WHEN", default_value = "always", value_parser = ["always", "changed", "never"], hide_short_help = true)]
    pub resolve_image: String,
    /// Accepted for compatibility with `docker stack deploy`. A deploy always waits.
    #[arg(long, short, hide = true, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub detach: Option<bool>,
    /// Accepted for compatibility with `docker stack deploy`, and ignored. There are no progress bars to suppress.
    #[arg(long, short, hide = true, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub quiet: Option<bool>,
    #[command(flatten)]
    pub how: ProposalArgs,
}

/// The options of `deploy`, `update`, `set` and `apply` that decide when a rollout has failed.
#[derive(Clone, Copy, Debug, clap::Args)]
pub struct Safeguards {
    /// Fail if the rollout is still stuck after this time
    ///
    /// This limits neither a rollback nor a running job.
    #[arg(long, value_name = "TIME", value_parser = parse_seconds)]
    pub timeout: Option<u64>,
    /// What to do if the new tasks keep logging errors that the old ones did not
    ///
    /// The default is `fail`, except that a version that fails most requests is rolled back, unless a job has run.
    #[arg(long, value_enum, value_name = "WHAT", hide_short_help = true)]
    pub on_errors: Option<OnErrors>,
}

/// What to do if the logs have errors that are blamed on the deploy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum OnErrors {
    /// Keep the new version, and exit with 5
    Fail,
    /// Roll the deploy back, and exit with 1
    #[value(alias = "rollback")]
    RollBack,
    /// Only print the errors
    Report,
}

impl From<OnErrors> for pinnace_core::change::OnErrors {
    fn from(chosen: OnErrors) -> Self {
        if chosen == OnErrors::RollBack { Self::RollBack } else { Self::Keep }
    }
}

#[derive(Clone, clap::Args)]
pub struct VerifyArgs {
    /// Fail unless this URL answers; can be repeated
    ///
    /// pinnace requests the URL once the old tasks are gone. Three 2xx responses in a row pass.
    #[arg(long, value_name = "URL")]
    verify: Vec<String>,
}

impl VerifyArgs {
    /// The maximum number of `--verify` URLs.
    const MOST: usize = 20;

    /// Parses the `--verify` URLs. This is not left to clap, whose error would quote an invalid URL along with any
    /// secrets in it.
    pub fn sites(&self) -> Result<Vec<NamedSites>, Failure> {
        if self.verify.len() > Self::MOST {
            return Err(usage(
                format!("`--verify` takes at most {} addresses", Self::MOST),
                "name the pages that matter most",
            ));
        }
        let read = |(at, text): (usize, &String)| {
            let which = if self.verify.len() > 1 {
                format!("address {} of `--verify`", at + 1)
            } else {
                "`--verify`".to_owned()
            };
            Site::read(text).map_err(|why| {
                usage(format!("{which}: {why}"), "write it as for a browser: `https://shop.example/health`")
            })
        };
        Ok(NamedSites::of(self.verify.iter().enumerate().map(read).collect::<Result<_, _>>()?))
    }
}

impl std::fmt::Debug for VerifyArgs {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.write_str("***")
    }
}

/// The options for planning and applying a proposal.
#[derive(Clone, Debug, clap::Args)]
pub struct ProposalArgs {
    /// Print the plan without applying it
    #[arg(long, help_heading = "Output")]
    pub dry_run: bool,
    /// With `--dry-run`, exit with 0 for no change, 7 for a change, and 3 if the plan needs a decision
    #[arg(long, requires = "dry_run", help_heading = "Output", hide_short_help = true)]
    pub exit_code: bool,
    /// Override an error that pinnace inferred from a name, or accept a risk to a database; the history records the override
    #[arg(long, value_name = "CODE", value_delimiter = ',', help_heading = "Plan")]
    #[arg(value_parser = clap::builder::PossibleValuesParser::new(GUESSES.into_iter().chain([Code::SimilarStack]).map(Code::name)))]
    pub allow: Vec<String>,
    #[command(flatten)]
    pub care: CareArgs,
    #[command(flatten)]
    pub apply: SharedApplyArgs,
}

impl ProposalArgs {
    pub fn plan(&self) -> PlanArgs {
        PlanArgs { allow: self.allow.clone(), care: self.care.clone(), ..PlanArgs::default() }
    }
}

impl From<PlanApplyArgs> for ProposalArgs {
    fn from(PlanApplyArgs { dry_run, plan, apply, .. }: PlanApplyArgs) -> Self {
        Self { dry_run, exit_code: false, allow: plan.allow, care: plan.care, apply }
    }
}

#[derive(Clone, Debug, clap::Args)]
pub struct WaitArgs {
    /// A service, a stack or a database; also STACK/SERVICE
    pub target: String,
    /// Exit with 1 after this time
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = parse_seconds)]
    pub timeout: u64,
    /// How long tasks must stay up; default: `settle_seconds` of the configuration, or 10
    #[arg(long, value_name = "TIME", value_parser = parse_seconds, hide_short_help = true)]
    pub settle: Option<u64>,
    #[command(flatten)]
    pub verify: VerifyArgs,
    /// What to do if the new tasks keep logging errors that the old ones did not
    ///
    /// The default is `fail`.
    #[arg(long, value_enum, value_name = "WHAT", hide_short_help = true)]
    pub on_errors: Option<OnErrors>,
    /// Roll back if the deploy fails or times out
    ///
    /// The exit code stays 1.
    #[arg(long, alias = "roll-back")]
    pub rollback: bool,
    #[command(flatten)]
    pub ack: AckArgs,
    /// Reason for the rollback, shown in the history
    #[arg(long, value_name = "TEXT", default_value = "the deploy failed", hide_default_value = true)]
    pub reason: String,
}
