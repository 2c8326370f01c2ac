//! The arguments of `pinnace resume`.

use clap::Args as ClapArgs;

/// The choice of what to do with an unfinished change.
#[derive(Clone, Copy, Debug, Default, ClapArgs)]
#[group(multiple = false)]
#[command(next_help_heading = "Target")]
pub struct ResumeChoice {
    /// Resume the change: update the remaining units
    #[arg(long = "continue")]
    pub forward: bool,
    /// Roll back every touched unit
    #[arg(long, alias = "put-back")]
    pub roll_back: bool,
    /// Close the change, and keep every unit in its current state
    #[arg(long, alias = "leave")]
    pub keep: bool,
}
