//! Builds the heading under which a plan is shown.

use super::{Plan, PlanKind, Step, StepAction, Values};
use crate::reference::ImageRef;
use crate::swarm::GroupKind;
use crate::text::sentence::capitalised;
use crate::text::{clean, plural};

/// If an image reference is longer than this many characters, a title omits the name in front of the tag.
const NAMED_IMAGE: usize = 24;

impl Plan {
    /// Returns the name that the change gets when this plan is applied.
    pub fn change_name(&self) -> String {
        crate::swarm::id::change_name(&self.group.name, self.parent.saturating_add(1))
    }

    /// Returns a heading such as `Roll back shop_web to web:1.6`.
    pub fn title(&self) -> String {
        self.title_with(true)
    }

    /// Returns the title without the target, such as `Roll back shop_web`, for views whose rows already show the
    /// target.
    pub fn short_title(&self) -> String {
        self.title_with(false)
    }

    fn title_with(&self, names_target: bool) -> String {
        let group = clean(&self.group.name);
        if let Some(title) = self.deploy_title() {
            return title;
        }
        let mut steps: Vec<&Step> = self.active().map(|(_, step)| step).collect();
        if steps.is_empty() {
            steps.extend(self.steps.iter().filter(|step| step.action == StepAction::Blocked));
        }
        let subject = match steps.as_slice() {
            _ if self.kind == PlanKind::Nodes && self.active().next().is_some() => {
                return capitalised(&clean(&self.describe_nodes()));
            }
            [] if self.kind == PlanKind::Nodes => return "Nothing to change on the nodes".to_owned(),
            _ if self.kind == PlanKind::Nodes => return "Change the nodes".to_owned(),
            [] if self.ends_hold.is_some() || !self.accepts.is_empty() => {
                return capitalised(&self.describe_without_steps());
            }
            [] if self.steps.iter().any(|step| !step.parts().is_empty()) => {
                return format!("Choose what to undo in {group}");
            }
            [] if self.changes_pins() => return format!("Change the pins of {group}"),
            [] => return format!("Nothing to change in {group}"),
            all if all.iter().all(|step| step.only_edits_database_spec()) => {
                return format!("Change the control plane's spec of {group}");
            }
            [step] if self.group.kind == GroupKind::Database => format!("{group} {}", clean(&step.member)),
            [step] => clean(&step.name),
            many => format!("{} {} of {group}", many.len(), plural(many.len(), "service")),
        };
        let to = shared_target(&steps).filter(|_| names_target).map_or_default(|target| format!(" to {target}"));
        match self.kind {
            PlanKind::Redeploy if self.steps.iter().any(Step::finishes_update) => {
                format!("Finish the update of {subject}")
            }
            PlanKind::Redeploy => format!("Restart {subject}"),
            PlanKind::Scale => format!("Scale {subject}{to}"),
            PlanKind::Rollback
                if steps.iter().all(|step| {
                    step.image().is_some_and(|image| {
                        image.keeps_image() && image.restore().is_none() && image.ends_leftover_hold()
                    })
                }) =>
            {
                format!("End the leftover canary of {subject}")
            }
            PlanKind::Rollback if steps.iter().any(|step| step.undoes_rollback()) => {
                format!("Undo the rollback of {subject}{}{to}", if to.is_empty() { "" } else { "," })
            }
            PlanKind::Rollback if steps.iter().all(|step| step.action != StepAction::Update) => {
                format!("Roll back {subject}{to}")
            }
            _ => format!("Update {subject}{to}"),
        }
    }
}

/// Describes the target that all `steps` have in common; `None` if their targets differ.
fn shared_target(steps: &[&Step]) -> Option<String> {
    let short = |image: ImageRef| image.short(image.short(true).len() <= NAMED_IMAGE);
    let name = |text: &str| ImageRef::parse(text).map_or_else(|_| text.to_owned(), short);
    let restores_only_settings = |step: &Step| {
        step.parts_alone().is_some()
            || step.image().is_some_and(|image| image.keeps_image() && image.restores_settings())
    };
    let target = |step: &&Step| match step.values(name) {
        _ if restores_only_settings(step) => "the earlier settings".to_owned(),
        Values { from, to } if from == to && step.image().is_some_and(|image| !image.keeps_image()) => {
            format!("another build of {to}")
        }
        Values { to, .. } => to,
    };
    let first = target(steps.first()?);
    steps.iter().all(|step| target(step) == first).then(|| clean(&first))
}
