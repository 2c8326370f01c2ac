//! Updates that nothing may take back automatically.

use crate::finding::{Code, Severity};
use crate::plan::{NoWayBack, Note};
use crate::planner::check::data_step::OneWay;
use crate::planner::check::image_check_input::ImageCheckReason;
use crate::planner::{Draft, Inputs, about};
use crate::reference::ImageRef;
use crate::text::sanitize::quoted;

/// Marks the steps after which the older server refuses the data, and warns where Docker would return to it.
pub(crate) fn mark_one_way_updates(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    if input.is_rollback() {
        return;
    }
    for step in draft.steps.iter_mut().filter(|step| step.action.is_active() && step.effect.restarts > 0) {
        let Some(image) = step.image_mut() else { continue };
        let Some(service) = input.world.services.get(&image.service) else { continue };
        let Ok(target) = ImageRef::parse(&image.to.image) else { continue };
        let case = input.image_case(service, &target, ImageCheckReason::Back);
        let Some(OneWay { product, older, newer }) = OneWay::of(&case, service) else { continue };
        image.no_way_back = Some(NoWayBack::Data);
        if image.engine_rolls_back {
            let message = format!("if {newer} fails, Docker rolls back to {older}, which may refuse the data by then");
            let hint =
                format!("first run `docker service update --update-failure-action pause {}`", quoted(&service.name));
            draft.findings.push(about(service, Severity::Warning, Code::OneWayUpdate, message).hint(hint));
        }
        step.note(Note::OneWayUpdate {
            product: product.to_string(),
            older: older.to_string(),
            newer: newer.to_string(),
        });
    }
}
