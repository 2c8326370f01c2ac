//! The summary below the steps of a change: its impact, what it fixes, and how to undo it. Each row is exactly one
//! line, so that no row moves while the change runs.

use pinnace_core::plan::{Impact, Inverse, NodeAction, Plan, PlanKind, Step, TaskImpact};
use pinnace_core::reference::image_at;
use pinnace_core::text::name_list::{counted, join_names};
use pinnace_core::text::sanitize::clean;

use crate::config::StyleRole;
use crate::layout::Panes;
use crate::model::Model;
use crate::model::failures::Failures;
use crate::widgets::styled_text::{StyledText, styled, text_width};
use pinnace_pages::wrap::{cut_error, width};

/// The heading of the step table's first column. As the longest label, it sets the width of the label column.
pub(crate) const CHANGES: &str = "Changes";
pub(crate) const LABEL_WIDTH: usize = CHANGES.len() + 2;
/// The maximum number of services to name in one row.
pub(crate) const NAMED: usize = 2;

pub(crate) struct PlanSummary {
    pub impact: StyledText,
    pub fixes: StyledText,
    pub undo: StyledText,
}

impl PlanSummary {
    pub(crate) const LINES: usize = 3;

    pub(crate) fn rows(&self) -> [(&'static str, &StyledText); Self::LINES] {
        [("Impact", &self.impact), ("Fixes", &self.fixes), ("Undo", &self.undo)]
    }
}

fn room(model: &Model) -> usize {
    Panes::without_pane(model.body()).room().saturating_sub(LABEL_WIDTH)
}

/// True if the text fits into a summary row without truncation.
pub(crate) fn fits(model: &Model, text: &StyledText) -> bool {
    text_width(text) <= room(model)
}

fn active_steps<'a>(plans: &[&'a Plan]) -> Vec<&'a Step> {
    plans.iter().flat_map(|plan| plan.active()).map(|(_, step)| step).collect()
}

fn names<'a>(steps: impl IntoIterator<Item = &'a &'a Step>) -> Vec<String> {
    steps.into_iter().map(|step| step.short_name()).collect()
}

/// Describes what the users of the services will notice. `down` names the services that have no running task.
pub(crate) fn impact(plans: &[&Plan], down: &[String]) -> StyledText {
    let steps = active_steps(plans);
    if let [plan] = plans
        && plan.kind == PlanKind::Nodes
    {
        let moves = Some(plan.headline()).filter(|text| !text.is_empty());
        let mut text = styled(StyleRole::Text, moves.unwrap_or_else(|| "no task moves".to_owned()));
        let bad = steps.iter().flat_map(|step| step.forecast_lines()).filter(|line| line.is_bad);
        text.extend(bad.map(|line| (StyleRole::Waiting, clean(&format!("; {}: {}", line.fate, line.tasks)))));
        return text;
    }

    let mut sum = TaskImpact::default();
    for step in &steps {
        sum.restarts += step.effect.restarts;
        sum.starts += step.effect.starts;
        sum.ends += step.effect.ends;
        sum.may_keep |= step.effect.may_keep;
    }
    let moves = Some(sum.moves()).filter(|text| !text.is_empty());
    let mut text = styled(StyleRole::Text, moves.unwrap_or_else(|| "no task restarts".to_owned()));
    let outages = names(steps.iter().filter(|step| step.impact() == Some(Impact::Down)));
    if !outages.is_empty() {
        text.push((StyleRole::Waiting, format!("; {} will be down during the change", join_names(&outages, NAMED))));
    } else if !down.is_empty() {
        text.push((StyleRole::Text, format!("; {} already down", with_verb(down, ["is", "are"]))));
    } else if sum.restarts > 0 && steps.iter().all(|step| step.rolling_note().is_some()) {
        text.push((StyleRole::Text, " in batches, so some are always running".to_owned()));
    }
    text
}

/// Joins names, and appends the singular or plural form of a verb, as in `api is`.
pub(crate) fn with_verb(names: &[String], [singular, plural]: [&str; 2]) -> String {
    format!("{} {}", join_names(names, NAMED), if names.len() == 1 { singular } else { plural })
}

/// Names the failing services with a verb such as `is failing`, and quotes the error. Unless something links the plan
/// to the failure, the text first says that a fix is not known.
pub(crate) fn failing(model: &Model, failures: &Failures, verb: [&str; 2]) -> StyledText {
    if failures.services.is_empty() {
        return styled(StyleRole::Dim, "no known failure");
    }
    let names: Vec<String> = failures.services.iter().map(|service| service.name.clone()).collect();
    let doubt = if failures.is_addressed { "" } else { "not known; " };
    quoting(model, (StyleRole::Text, format!("{doubt}{}", with_verb(&names, verb))), &failures.error)
}

/// Appends an error to a text, truncating the error to fit into a summary row.
pub(crate) fn quoting(model: &Model, (role, text): (StyleRole, String), error: &str) -> StyledText {
    if error.is_empty() {
        return styled(role, text);
    }
    let error = cut_error(error, room(model).saturating_sub(width(&text) + width(": ")));
    vec![(role, text), (StyleRole::Text, format!(": {error}"))]
}

/// True if the plans leave every image and setting as it is.
pub(crate) fn has_nothing_to_undo(plans: &[&Plan]) -> bool {
    active_steps(plans).iter().all(|step| step.inverse() == Inverse::Needless)
}

/// Describes what rolling back the plans would do, or why a rollback is impossible. `how` is the start of the sentence,
/// which names the key that starts the rollback.
pub(crate) fn undo(plans: &[&Plan], how: StyledText) -> StyledText {
    let steps = active_steps(plans);
    let lost = names(steps.iter().filter(|step| step.has_no_rollback() || step.inverse() == Inverse::Impossible));
    if !lost.is_empty() {
        return styled(StyleRole::Waiting, format!("not possible for {}", join_names(&lost, NAMED)));
    }
    if has_nothing_to_undo(plans) {
        return styled(StyleRole::Dim, "nothing to undo: the image and the settings stay the same");
    }
    let effect = match steps[..] {
        _ if steps.iter().all(|step| step.inverse() == Inverse::Stays) => {
            return styled(StyleRole::Text, "not possible: what was run or created cannot be undone");
        }
        _ if steps.iter().any(|step| step.node_action() == Some(NodeAction::Drain)) => {
            "ends the drain, but does not move tasks back".to_owned()
        }
        [step] => undo_of_step(step, plans.iter().any(|plan| plan.before.failing.contains(&step.name))),
        _ => format!("rolls back {}", counted(steps.len(), plans[0].noun())),
    };
    [how, styled(StyleRole::Text, format!(" {effect}"))].concat()
}

fn undo_of_step(step: &Step, is_failing: bool) -> String {
    let name = step.short_name();
    let origin = step.difference().filter(|difference| difference.from != difference.to);
    let effect = match (origin, step.replicas()) {
        (_, Some(replicas)) => format!("scales {name} back to {}", replicas.from),
        (Some(origin), _) if step.image().is_some() => format!("returns {name} to {}", origin.from),
        _ if step.image().is_some() => format!("restores the previous settings of {name}"),
        _ => format!("returns {name} to {}", step.values(image_at).from),
    };
    let was_failing =
        step.image().is_some_and(|image| (is_failing || image.track_record.failed) && !image.keeps_image());
    if was_failing { format!("{effect}, which was failing") } else { effect }
}
