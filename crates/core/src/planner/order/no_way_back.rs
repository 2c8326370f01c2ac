//! Marks the database updates that must not be rolled back automatically, because the old version cannot read the new
//! version's data.

use crate::finding::{Code, Severity};
use crate::plan::{NoWayBack, Note};
use crate::planner::check::data_step::{self, OneWay};
use crate::planner::check::image_check_input::ImageCheckReason;
use crate::planner::{Draft, Inputs, about};
use crate::reference::ImageRef;
use crate::swarm::Service;
use crate::text::command::Command;
use crate::text::{Hint, quoted};
use crate::world::exposure::Data;

/// Marks the steps after which the old database version can no longer read the data, and warns the operator to take a
/// backup first.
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
        let warning = if image.engine_rolls_back {
            let message =
                format!("if {newer} fails, Docker rolls back to {older}, which may no longer be able to read the data");
            Some((message, Hint::from("back up the data first, and ") + stop_dockers_rollback(input, service)))
        } else if Data::of(service).is_mounted() && data_step::check(&case, service).is_none() {
            // If the step changes the data format, another finding already gives more detail.
            Some((
                format!("{product} {older} cannot read the data once {newer} has started"),
                "back up the data first".into(),
            ))
        } else {
            None
        };
        if let Some((message, hint)) = warning {
            draft.findings.push(about(service, Severity::Warning, Code::OneWayUpdate, message).hint(hint));
        }
        step.note(Note::OneWayUpdate {
            product: product.to_string(),
            older: older.to_string(),
            newer: newer.to_string(),
        });
    }
}

/// Returns a hint on how to turn off Docker's automatic rollback. The advice differs for a stack file or a release,
/// because either would overwrite a manual edit.
fn stop_dockers_rollback(input: &Inputs<'_>, service: &Service) -> Hint {
    let name = quoted(&service.name);
    if input.restores_release() {
        "restore a revision with a different update policy: " + Command::Revisions(service.name.clone()).lists("them")
    } else if input.deploys_file() {
        "set `failure_action: pause` under the service's `update_config`".into()
    } else {
        format!("run `docker service update --update-failure-action pause {name}`").into()
    }
}
