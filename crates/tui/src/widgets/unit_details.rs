//! The details of a step, beside the steps of a plan or of a change: what it changes, why, and what runs now.

use pinnace_core::finding::Finding;
use pinnace_core::history::{describe, timeline};
use pinnace_core::plan::{ImageStep, Plan, Rank, Scope, SpecEdit, Step, StepAction, Values};
use pinnace_core::reference::{ImageRef, digest_of};
use pinnace_core::swarm::{GroupKey, GroupKind, PLACEMENT};
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::Time;
use ratatui::Frame;
use ratatui::layout::Rect;

use crate::action::KeyContext;
use crate::config::StyleRole;
use crate::layout::{DetailsPlace, take_details};
use crate::model::Model;
use crate::model::clusters::ClusterId;
use crate::widgets::detail_lines::DetailLines;
use crate::widgets::line_builder::{ascii, draw_lines};
use crate::widgets::pane::{padded, surround};
use crate::widgets::tasks::add_tasks;
use crate::widgets::timeline_table::add_entries;
use crate::widgets::{finding, symbols};

/// The most steps of a plan whose findings are surely on the screen already.
const FEW: usize = 6;

/// Returns the areas of a group's steps, and of the details beside them. The tasks of a drained node need the whole width.
pub(crate) fn parts(area: Rect, model: &Model, group: &GroupKey) -> (Rect, Rect) {
    let mut list = area;
    let place = if group.kind == GroupKind::Nodes { DetailsPlace::Off } else { model.details };
    let details = take_details(model.size, &mut list, place);
    (model.size.inside(list), details)
}

/// Draws the details that `add` writes.
pub(crate) fn view(frame: &mut Frame<'_>, area: Rect, model: &Model, add: impl FnOnce(&mut DetailLines<'_>)) {
    let inner = padded(area);
    if inner.is_empty() {
        return;
    }
    let mut page = DetailLines::new(model.theme(), usize::from(inner.width));
    add(&mut page);
    draw_lines(frame, inner, 0, &page.lines);
    surround(frame, area, model, false);
}

/// The moment at which a step is looked at.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StepView {
    /// In a plan that is up to date.
    Planned,
    /// In a change: its tasks may run on other nodes than when it was planned.
    Applied,
}

pub(crate) fn note_role(rank: Rank) -> StyleRole {
    if rank == Rank::Risk { StyleRole::Waiting } else { StyleRole::Text }
}

/// Lists the effects of a step, and the fields of the spec that it edits: the full text that is one key away.
pub(crate) fn effects(step: &Step, now: Time) -> Vec<String> {
    let notes =
        step.effects().map(|note| clean(&note.text)).chain(step.notable_lands().map(|lands| describe(lands, now)));
    let edits = step.edits().iter().map(|edit| format!("edits    {}{}", clean(&edit.path), in_short(edit)));
    let changes = step.change_lines().into_iter().map(|change| format!("changes  {change}"));
    changes.chain(notes.map(|note| format!("effect   {note}"))).chain(edits).collect()
}

/// Adds what a step changes, and why.
pub(crate) fn add_unit(page: &mut DetailLines<'_>, model: &Model, plan: &Plan, step: &Step, view: StepView) {
    page.title(&clean(&step.name), plan.action_label(step));
    let node = if view == StepView::Planned { clean(&step.hosts) } else { String::new() };
    let place = [clean(&step.member), node].into_iter().filter(|part| !part.is_empty());
    let place = place.collect::<Vec<_>>().join(" on ");
    // Only the instances of a database have names that do not say what they are.
    if !step.name.ends_with(&step.member) {
        page.fact("instance", &[(StyleRole::Text, place)]);
    }
    // A short plan has room for the difference in its own rows.
    if view == StepView::Applied || plan.steps.len() > FEW {
        let Values { from, to } = step.image().map_or_else(|| step.values(clean), |image| images(page, image));
        if step.action == StepAction::None || from == to {
            page.fact("image", &[(StyleRole::Text, to)]);
        } else {
            page.fact("from", &[(StyleRole::Removed, from)]);
            page.fact("to", &[(StyleRole::Added, to)]);
        }
    }
    // A plan has a row for each part.
    if let Some(parts) = step.image().and_then(ImageStep::restored_parts).filter(|_| view == StepView::Applied) {
        page.fact("restores", &[(StyleRole::Text, clean(&parts))]);
    }
    if view == StepView::Applied {
        for (at, change) in step.change_lines().iter().enumerate() {
            page.fact(
                if at == 0 { "changes" } else { "" },
                &[(StyleRole::Text, change.replace('→', symbols::arrow(ascii(model))))],
            );
        }
    }
    if view == StepView::Applied {
        for (at, reason) in step.reasons().enumerate() {
            page.fact(if at == 0 { "why" } else { "" }, &[(StyleRole::Text, clean(&reason.text))]);
        }
    }
    if view == StepView::Planned && plan.steps.len() > FEW {
        for (at, note) in step.notes.iter().filter(|note| note.rank <= Rank::Info).enumerate() {
            page.fact(if at == 0 { "note" } else { "" }, &[(note_role(note.rank), clean(&note.text))]);
        }
    }
    let about = |finding: &&Finding| finding.services.contains(&step.name);
    let findings: Vec<_> = plan.decisive_findings().filter(about).filter(|_| plan.steps.len() > FEW).collect();
    if !findings.is_empty() {
        page.section("FINDINGS", "");
    }
    let here = if view == StepView::Planned { KeyContext::Plan } else { KeyContext::Change };
    for finding in findings {
        let lines = finding::lines(finding, model, here, page.room);
        page.lines.extend(lines);
    }
}

/// Adds the tasks of a step's service as they were last read.
pub(crate) fn add_present_tasks(page: &mut DetailLines<'_>, model: &Model, cluster: ClusterId, step: &Step) {
    let world = &model.clusters[cluster].world;
    if let Some(service) = step.service().and_then(|service| world.services.get(service.id)) {
        add_tasks(page, model, (world, service), 12);
    }
}

/// Adds the last changes of a step's service.
pub(crate) fn add_past(page: &mut DetailLines<'_>, model: &Model, (cluster, plan): (ClusterId, &Plan), step: &Step) {
    const MOST: usize = 5;
    let entries = timeline(&model.clusters[cluster].world, Some((&plan.group, &Scope::Service(step.name.clone()))));
    if !entries.is_empty() {
        page.section("LAST CHANGES", "");
        add_entries(page, model, &entries[..MOST.min(entries.len())]);
    }
}

/// Returns the images before and after, with the beginnings of their digests. A repository that both are from gets a line of
/// its own.
fn images(page: &mut DetailLines<'_>, step: &ImageStep) -> Values {
    let parsed = ImageRef::parse(&step.from.image).ok().zip(ImageRef::parse(&step.to.image).ok());
    let shared = parsed.filter(|(from, to)| from.same_repository(to));
    if let Some((from, _)) = &shared {
        page.fact("repository", &[(StyleRole::Text, clean(from.repository()))]);
    }
    let text = |text: &str, image: Option<&ImageRef>| {
        let name =
            image.map_or_else(|| text.split('@').next().unwrap_or_default().to_owned(), |image| image.short(false));
        let digest = digest_of(text).map(|digest| format!(" @{}", digest.short())).unwrap_or_default();
        clean(&format!("{name}{digest}"))
    };
    let (from, to) = shared.unzip();
    Values { from: text(&step.from.image, from.as_ref()), to: text(&step.to.image, to.as_ref()) }
}

/// Describes the new value of an edited field, if it is short; the image is named above.
fn in_short(edit: &SpecEdit) -> String {
    match &edit.after {
        None if edit.path.starts_with(PLACEMENT) => ": removed, as any platform will do".to_owned(),
        None => ": removed".to_owned(),
        Some(value) if value.is_number() || value.is_boolean() => format!(": {value}"),
        Some(_) => String::new(),
    }
}
