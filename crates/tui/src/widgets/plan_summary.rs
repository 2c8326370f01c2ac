//! The summary below the steps of a change: its impact, what it fixes, and how to undo it. Each row is exactly one
//! line, so that no row moves while the change runs.

use pinnace_core::plan::Plan;
use pinnace_pages::plan::failures::Failures;
use pinnace_pages::plan::summary::{self, with_verb};
use pinnace_pages::wrap::{cut_error, width};

use crate::config::StyleRole;
use crate::layout::Panes;
use crate::model::Model;
use crate::widgets::styled_text::{StyledText, styled, text_width, themed};

/// The heading of the step table's first column. As the longest label, it sets the width of the label column.
pub(crate) const CHANGES: &str = "Changes";
pub(crate) const LABEL_WIDTH: usize = CHANGES.len() + 2;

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

/// Describes what rolling back the plans would do. `how` starts the sentence, and names the rollback's key.
pub(crate) fn undo(plans: &[&Plan], how: StyledText) -> StyledText {
    match summary::undo(plans) {
        Ok(effect) => [how, styled(StyleRole::Text, format!(" {effect}"))].concat(),
        Err(obstacle) => themed(&obstacle),
    }
}
