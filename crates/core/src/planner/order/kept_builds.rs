//! Marks the steps whose image exists only on their node. Such an image gets an extra tag, because the next build could
//! otherwise delete it.

use crate::history::rebuilt::is_bound_here;
use crate::plan::kept_build::{KEPT_REPOSITORY, kept_tag};
use crate::plan::{Note, Step};
use crate::planner::{Draft, Inputs};
use crate::reference::Digest;

pub(super) fn keep_local_builds(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    for at in 0..draft.steps.len() {
        let Some(image) = local_image(input, draft, &draft.steps[at]) else { continue };
        let id = if let Some(id) = Digest::parse(&image) {
            id
        } else {
            draft.want(input, input.facts.local_build_query(&image));
            let Some(local) = input.facts.local_build(&image) else { continue };
            local.build.digest.clone()
        };
        let step = &mut draft.steps[at];
        step.keeps_build = true;
        step.note(Note::KeepsBuild(format!("{KEPT_REPOSITORY}:{}", kept_tag(&step.name, &id))));
    }
}

/// Returns the image id or tag that the step deploys, if the image has no digest and the service can only run on the
/// current node.
fn local_image(input: &Inputs<'_>, draft: &Draft<'_>, step: &Step) -> Option<String> {
    let image = step.new_image().filter(|image| step.action.is_active() && !image.contains('@'))?;
    let proposed = draft.proposed(input).find(|proposed| proposed.after.name == step.name);
    let service = proposed.map(|proposed| &proposed.after).or(input.service(step))?;
    (step.via().is_none() && is_bound_here(input.world, service)).then(|| image.to_owned())
}
