//! Handles the services that the operator leaves out of a plan. Such a service still has a row in the plan, but keeps
//! its spec and its pin.

use crate::pins::{self, PinDoc};
use crate::plan::{Goal, Note, PlanKind, Step, StepAction};
use crate::planner::goal::image::keep;
use crate::planner::{Draft, Inputs};
use crate::swarm::Service;

impl Goal {
    /// True if the operator may leave `step` out of a plan with this goal and kind.
    pub fn can_leave_out(&self, kind: PlanKind, step: &Step) -> bool {
        match self {
            Self::Scale { .. } => true,
            Self::Pins { .. }
            | Self::Refresh { .. }
            | Self::Back { .. }
            | Self::Redeploy { .. }
            | Self::Drift { .. } => kind != PlanKind::Scale && step.image().is_some() && step.via().is_none(),
            Self::Finish { .. }
            | Self::Permanent { .. }
            | Self::Deploy { .. }
            | Self::Nodes { .. }
            | Self::Labels { .. } => false,
        }
    }
}

/// If the operator left `service` out, adds a step that changes nothing and returns true.
pub(crate) fn leave_out(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service) -> bool {
    let is_left_out = input.options.left_out.contains(&service.name);
    if is_left_out {
        keep(input, draft, service, StepAction::None, vec![Note::LeftOut]);
    }
    is_left_out
}

/// Returns the pin document `edited`, with the pins of the named services reset to their earlier images. The plan does
/// not update these services, so a new pin would disagree with the image that they run.
pub(crate) fn pins_without<'a>(
    input: &Inputs<'_>,
    edited: &str,
    names: impl IntoIterator<Item = &'a String>,
) -> String {
    let mut text = edited.to_owned();
    for service in names.into_iter().filter_map(|name| input.world.service_named(name)) {
        let pin = |doc: &PinDoc| doc.effective(input.group, service).map(|(_, image)| image.to_owned());

        let key = input.own_key(&pins::read(&text), service);
        text = pins::clear(&text, &key);
        if pin(&pins::read(&text)) != pin(&input.pins) {
            text = pins::set(&text, &key, pin(&input.pins).as_deref().unwrap_or(service.image()));
        }
    }
    text
}
