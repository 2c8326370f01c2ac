//! Plans the step that resumes an update which Docker has paused.

use crate::finding::{Code, Severity};
use crate::plan::{Note, ObjectStep};
use crate::planner::object_steps::{continued_update, object_step};
use crate::planner::{Draft, Inputs, about};
use crate::text::command::Command;

pub(super) fn finish(input: &Inputs<'_>, draft: &mut Draft<'_>, name: &str) {
    let Some(service) = input.world.service_named(name).filter(|service| input.world.can_finish_update(service)) else {
        let message = format!("nothing to do: {name} has no paused update");
        return draft.findings.push(input.finding(Severity::Info, Code::NothingToDo, message));
    };
    draft.want_history(input, service);

    let timeline = input.world.timeline(service);
    if !timeline.has_recovered() {
        let message =
            "the new tasks are not known to stay up, and this plan updates all remaining tasks to the same revision";
        let hint = "to roll back instead, run " + Command::rollback(name);
        draft.findings.push(about(service, Severity::Warning, Code::FailedHere, message).hint(hint));
    }

    let effect = continued_update(&timeline);
    let mut step = object_step(service, ObjectStep::Finish { service: service.id.clone() }, effect);
    step.note(Note::LoginOverwritesPrevious);
    draft.steps.push(step);
}
