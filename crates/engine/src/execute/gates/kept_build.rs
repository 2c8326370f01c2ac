//! The gate that tags a locally built image before a service is updated to it, so that the image stays available for a
//! rollback. The build that it replaces is tagged too.

use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::plan::Direction;
use pinnace_core::reference::Digest;
use pinnace_core::text::problem::Problem;

use super::{Gate, GateVerdict, Ruled};
use crate::execute::run::{ChangeRun, Turn};

pub(super) struct KeptBuildGate;

#[async_trait]
impl Gate for KeptBuildGate {
    async fn before(&mut self, run: &mut ChangeRun, turn: Turn<'_>, _: Duration) -> Ruled {
        let Turn { at, step, direction } = turn;
        let Some(image) = step.new_image().filter(|_| step.keeps_build && direction == Direction::Forward) else {
            return Ok(GateVerdict::Pass);
        };
        let docker = run.cluster.docker.clone();
        let earlier = step.image().map(|image| image.replaced_id().unwrap_or(&image.from.image));
        if let Some(earlier) = earlier.filter(|earlier| Digest::parse(earlier).is_some()) {
            // If the earlier build is gone, the plan has already said so.
            let _ = docker.keep_build(&step.name, earlier).await;
        }
        match docker.keep_build(&step.name, image).await {
            Ok(true) => {}
            Ok(false) if docker.is_only_node_of(&step.name).await => {
                let why = "the node no longer has the planned build; a newer build may have replaced it";
                return Ok(GateVerdict::Fail(
                    Problem::new(why, "run the command again to use the current build").not_started(),
                ));
            }
            Ok(false) => run.note(at, "the build is not kept for a rollback, because it is not on this manager"),
            Err(fault) => {
                run.note(
                    at,
                    format!("the build is not kept for a rollback, so the next build may delete it: {}", fault.why()),
                );
            }
        }
        Ok(GateVerdict::Pass)
    }
}
