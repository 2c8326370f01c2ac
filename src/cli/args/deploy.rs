//! The arguments of `deploy`, `set` and `wait`.

use std::path::PathBuf;

use clap::ArgGroup;
use pinnace_core::finding::Code;
use pinnace_core::plan::Hotfix;
use pinnace_core::planner::GUESSES;
use pinnace_engine::sites::{NamedSites, Site};

use super::{AckArgs, CareArgs, PlanArgs, SharedApplyArgs, not_blank, parse_seconds};
use crate::cli::failure::{Failure, usage};

#[derive(Clone, Debug, clap::Args)]
pub struct DeployArgs {
    /// Name of the stack
    pub stack: String,
    /// Stack file, also `-c FILE` as for Docker; `-` is standard input; a later file overrides the earlier ones
    #[arg(long, short = 'f', alias = "compose-file", value_name = "FILE", required = true)]
    pub stack_file: Vec<PathBuf>,
    /// File with variables for the stack file, as for Compose; your environment and later files win
    #[arg(long, value_name = "FILE")]
    pub env_file: Vec<PathBuf>,
    /// Leave these services as they are
    #[arg(long, value_name = "SERVICE", value_delimiter = ',', value_parser = not_blank)]
    pub skip: Vec<String>,
    /// Fail if the deploy is still stuck after this time; this limits neither a rollback nor a running job
    #[arg(long, value_name = "TIME", value_parser = parse_seconds)]
    pub timeout: Option<u64>,
    #[command(flatten)]
    pub verify: VerifyArgs,
    /// What to do if the new tasks keep logging errors that the old ones did not
    #[arg(long, value_enum, value_name = "WHAT", default_value_t)]
    pub on_errors: OnErrors,
    /// Remove the services that are not in the file, once the rest works
    #[arg(long)]
    pub prune: bool,
    /// Deploy an edited config or secret under a new name; its path in the container stays
    #[arg(long)]
    pub rotate: bool,
    /// Send your registry credentials to the services
    #[arg(long, alias = "send-credentials")]
    pub with_registry_auth: bool,
    /// When Docker asks the registry for an image's digest and platforms
    #[arg(long, value_name = "WHEN", default_value = "always", value_parser = ["always", "changed", "never"])]
    pub resolve_image: String,
    /// Taken for Docker's sake: a deploy always waits
    #[arg(long, short, hide = true, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub detach: Option<bool>,
    /// Taken for Docker's sake: there are no progress bars to suppress
    #[arg(long, short, hide = true, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub quiet: Option<bool>,
    #[command(flatten)]
    pub how: ProposalArgs,
}

/// The reaction to errors that are blamed on the deploy.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub enum OnErrors {
    /// Keep the new version, and exit with 5
    #[default]
    Fail,
    /// Roll the deploy back, and exit with 1
    #[value(alias = "rollback")]
    RollBack,
    /// Only quote them
    Report,
}

#[derive(Clone, clap::Args)]
pub struct VerifyArgs {
    /// Ask this address once the old tasks are gone; three answers of 2xx in a row pass; can be repeated
    #[arg(long, value_name = "URL")]
    verify: Vec<String>,
}

impl VerifyArgs {
    const MOST: usize = 20;

    /// clap would quote a wrong address, with its secrets.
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

#[derive(Clone, Debug, clap::Args)]
#[command(override_usage = "pinnace set [OPTIONS] <SERVICE>")]
#[command(group(ArgGroup::new("edit").required(true).multiple(true)))]
pub struct SetArgs {
    /// A service; also STACK/SERVICE
    pub service: String,
    /// Taken only to be refused without an echo: it is likely a value
    #[arg(hide = true)]
    pub stray: Vec<String>,
    /// Add or change a variable; a NAME alone takes its value from your environment; can be repeated
    #[arg(long, group = "edit", value_name = "NAME=VALUE")]
    pub env_add: Vec<String>,
    /// Remove a variable; can be repeated
    #[arg(long, group = "edit", value_name = "NAME", value_parser = not_blank)]
    pub env_rm: Vec<String>,
    /// Memory limit of each task, such as `512M`; 0 removes it
    #[arg(long, group = "edit", value_name = "SIZE", value_parser = Hotfix::memory)]
    pub limit_memory: Option<Hotfix>,
    /// CPU limit of each task, such as `0.5`; 0 removes it
    #[arg(long, group = "edit", value_name = "CPUS", value_parser = Hotfix::cpu)]
    pub limit_cpu: Option<Hotfix>,
    /// Add a placement constraint, such as `node.hostname==worker-1`; it replaces another `==` of that key; can be repeated
    #[arg(long, group = "edit", value_name = "CONSTRAINT", value_parser = Hotfix::constraint)]
    pub constraint_add: Vec<String>,
    /// Remove a placement constraint; can be repeated
    #[arg(long, group = "edit", value_name = "CONSTRAINT", value_parser = Hotfix::constraint)]
    pub constraint_rm: Vec<String>,
    /// Replace the service's registry login with yours; tasks that are up to date keep running
    #[arg(long, group = "edit", alias = "with-registry-auth")]
    pub send_credentials: bool,
    #[command(flatten)]
    pub how: ProposalArgs,
}

/// How new specs are planned and applied.
#[derive(Clone, Debug, clap::Args)]
pub struct ProposalArgs {
    /// Print the plan, and do not apply it
    #[arg(long, help_heading = "Output")]
    pub dry_run: bool,
    /// With `--dry-run`, exit with 0 for no change, 7 for a change, and 3 if it needs a decision
    #[arg(long, requires = "dry_run", help_heading = "Output")]
    pub exit_code: bool,
    /// Override an error that pinnace guessed from a name, or accept a risk to a database; the history records it
    #[arg(long, value_name = "CODE", value_delimiter = ',', help_heading = "Plan")]
    #[arg(value_parser = clap::builder::PossibleValuesParser::new(GUESSES.into_iter().chain([Code::SimilarStack]).map(Code::name)))]
    pub allow: Vec<String>,
    #[command(flatten)]
    pub care: CareArgs,
    #[command(flatten)]
    pub apply: SharedApplyArgs,
    /// Print JSON
    #[arg(long, help_heading = "Output")]
    pub json: bool,
}

impl ProposalArgs {
    pub fn plan(&self) -> PlanArgs {
        PlanArgs { allow: self.allow.clone(), care: self.care.clone(), ..PlanArgs::default() }
    }
}

#[derive(Clone, Debug, clap::Args)]
pub struct WaitArgs {
    /// A service, a stack or a database; also STACK/SERVICE
    pub target: String,
    /// Exit with 1 after this time
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = parse_seconds)]
    pub timeout: u64,
    /// Time that tasks have to stay up; default: `settle_seconds` of the configuration, or 10
    #[arg(long, value_name = "TIME", value_parser = parse_seconds)]
    pub settle: Option<u64>,
    #[command(flatten)]
    pub verify: VerifyArgs,
    /// What to do if the new tasks keep logging errors that the old ones did not
    #[arg(long, value_enum, value_name = "WHAT", default_value_t)]
    pub on_errors: OnErrors,
    /// Roll the deploy back if it fails or times out; the exit code stays 1
    #[arg(long, alias = "roll-back")]
    pub rollback: bool,
    #[command(flatten)]
    pub ack: AckArgs,
    /// Reason for that rollback, shown in the history
    #[arg(long, value_name = "TEXT", default_value = "the deploy failed", hide_default_value = true)]
    pub reason: String,
    /// Print JSON
    #[arg(long, help_heading = "Output")]
    pub json: bool,
}
