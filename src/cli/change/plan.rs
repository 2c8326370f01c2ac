//! `pinnace plan`: plans an update, without applying it.

use std::path::Path;

use crate::cli::args::PlanArgs;
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure};
use pinnace_core::selector;

/// Prints the plan, and saves it to `out` if given; an error among its findings is exit code 1.
pub async fn run(
    stage: &CliContext,
    group: &str,
    wish: &crate::cli::args::WishArgs,
    ways: &PlanArgs,
    out: Option<&Path>,
    json: bool,
) -> Result<Exit, Failure> {
    let session = Session::open(stage)?;
    let mut world = session.world().await?;
    let target = selector::target(&world, group)?;
    let drawn = super::wish::plan(&session, &mut world, target, wish, ways).await?;
    drawn.show(&session, out, None, json)
}
