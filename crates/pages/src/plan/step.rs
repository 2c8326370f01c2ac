//! The details of one step, for a pane below a table that has a row for each step.

use pinnace_core::history::describe;
use pinnace_core::plan::{ImageStep, Impact, Plan, Rank, Step};
use pinnace_core::reference::{ImageRef, without_digest};
use pinnace_core::time::Time;

use crate::{Doc, Tone};

/// How the table shows the step.
#[derive(Clone, Copy)]
pub struct Shown {
    /// An unfolded step lists all its reasons and effects.
    pub is_unfolded: bool,
    /// True if the row has room for the old value, so that the details need not repeat it.
    pub has_origin: bool,
}

/// Builds the details that the row of the step with index `at` does not show.
pub fn build(plan: &Plan, at: usize, shown: Shown, now: Time) -> Doc {
    let (step, mut doc) = (&plan.steps[at], Doc::default());
    for line in plan.opening().into_iter().chain(plan.prelude(at)) {
        doc.paragraph("", Tone::Changing.of(line));
    }
    for line in step.forecast_lines() {
        // Do not repeat a reason that a warning above already gives.
        let is_said = plan.findings.iter().any(|finding| finding.message == line.why);
        let why = if line.why.is_empty() || is_said { String::new() } else { format!(": {}", line.why) };
        let tone = if line.is_bad { Tone::Warning } else { Tone::Plain };
        doc.fact(line.fate, [tone.of(line.tasks + &why)]);
    }

    let reasons = step.reasons().filter(|_| shown.is_unfolded || !step.action.is_active());
    doc.fact("why", reasons.map(|reason| &reason.text));
    if step.action.is_active() {
        add_notes(&mut doc, step, shown);
        let nodes = step.notable_candidate_nodes().filter(|_| shown.is_unfolded);
        doc.fact("nodes", nodes.map(|nodes| Tone::Quiet.of(describe(nodes, now))));
    }
    for (label, image) in images(step, shown) {
        doc.fact(label, [Tone::Quiet.of(image)]);
    }
    doc
}

fn add_notes(doc: &mut Doc, step: &Step, shown: Shown) {
    // The row counts the restarting tasks, unless it warns of an outage or says `rolling`.
    let rolling = step.rolling_note();
    let lacks_count = step.impact() == Some(Impact::Down) || rolling.is_some();
    let adds_to_row = |code: &str| (code == "restarts" && lacks_count) || rolling.is_some_and(|own| own.code == code);
    let notes = step.notes.iter().filter_map(|note| match note.rank {
        Rank::Info => Some(Tone::Plain.of(&note.text)),
        Rank::Detail if shown.is_unfolded || adds_to_row(&note.code) => Some(Tone::Quiet.of(&note.text)),
        _ => None,
    });
    doc.fact("note", notes);
}

/// Returns the new and the old image with their labels, without the parts that the row shows.
fn images(step: &Step, shown: Shown) -> Vec<(&'static str, String)> {
    let Some(ImageStep { from, to, .. }) = step.image() else { return Vec::new() };
    let has_tag = |image: &str| ImageRef::parse(image).is_ok_and(|image| image.tag.is_some());
    let whole = |image| if shown.is_unfolded || !has_tag(image) { image } else { without_digest(image) }.to_owned();
    match step.difference().filter(|difference| !difference.name.is_empty() && !shown.is_unfolded) {
        _ if from.image == to.image => vec![("image", whole(&to.image))],
        // The row already shows the new tag.
        Some(difference) => {
            let repository = ImageRef::parse(&to.image).map_or_default(|image| image.repository().to_owned());
            let origin = (!shown.has_origin).then_some(("was", difference.from));
            [("image", repository)].into_iter().chain(origin).collect()
        }
        None => vec![("image", whole(&to.image)), ("was", whole(&from.image))],
    }
}
