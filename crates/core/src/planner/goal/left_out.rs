//! The services that the operator leaves out of a plan. They keep their rows, their specs and their pins.

use crate::pins::{self, PinDoc};
use crate::plan::{Goal, PlanKind, Step, StepAction};
use crate::planner::Planner;
use crate::swarm::Service;

impl Goal {
    /// Returns whether a plan of this goal and kind can be made without the step.
    pub fn can_leave_out(&self, kind: PlanKind, step: &Step) -> bool {
        match self {
            Self::Scale { .. } => true,
            Self::Pins { .. } | Self::Back { .. } | Self::Redeploy { .. } | Self::Drift { .. } => {
                kind != PlanKind::Scale && step.image().is_some() && step.via().is_none()
            }
            Self::Permanent { .. } | Self::Deploy { .. } | Self::Nodes { .. } | Self::Labels { .. } => false,
        }
    }
}

impl Planner<'_> {
    /// Returns whether the service is left out, and gives it an idle step if so.
    pub(crate) fn leave_out(&mut self, service: &Service) -> bool {
        let is_left_out = self.options.left_out.contains(&service.name);
        if is_left_out {
            self.push(service, &service.places, StepAction::None, vec!["left out".to_owned()]);
        }
        is_left_out
    }

    /// Takes the edits back that would make such a service drift.
    pub(crate) fn pins_without_left_out(&self, edited: &str) -> String {
        let mut text = edited.to_owned();
        for service in self.options.left_out.iter().filter_map(|name| self.world.service_named(name)) {
            let pin = |doc: &PinDoc| doc.effective(self.group, service).map(|(_, image)| image.to_owned());
            let before = Self::doc(self.pins_before.as_ref());
            let key = self.own_key(&pins::read(&text), service);
            text = pins::clear(&text, &key);
            if pin(&pins::read(&text)) != pin(&before) {
                text = pins::set(&text, &key, pin(&before).as_deref().unwrap_or(service.image()));
            }
        }
        text
    }
}
