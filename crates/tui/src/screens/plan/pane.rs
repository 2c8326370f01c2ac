//! The pane of a plan: what stands in its way, its risks, then what the selected step does. Or the checklist of its options.

use std::collections::BTreeSet;
use std::ops::Range;

use pinnace_core::admission::Freshness;
use pinnace_core::finding::{Code, Finding, Severity};
use pinnace_core::history::describe;
use pinnace_core::image::registry::FactQuery;
use pinnace_core::pins::{self, PinScope};
use pinnace_core::plan::{Detail, ImageStep, Impact, Plan, Rank, Step};
use pinnace_core::reference::{ImageRef, image_at, without_digest};
use pinnace_core::settings::WriteProtection;
use pinnace_core::swarm::Naming;
use pinnace_core::text::name_list::plural;
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::sentence;
use pinnace_core::time::age;
use pinnace_core::world::ConnectionState;

use super::readiness::is_blocked;
use super::{AcknowledgementState, PlanState, options};
use crate::action::{Action, KeyContext};
use crate::config::StyleRole;
use crate::layout::Panes;
use crate::model::Model;
use crate::widgets::finding;
use crate::widgets::pane::{LabelledText, Pane, Title};
use crate::widgets::step_table::StepPlace;
use crate::widgets::styled_text::{StyledText, dotted, styled};

pub(super) struct PlanPane<'a> {
    pub pane: Pane<'a>,
    /// The lines of the finding or the option under the cursor.
    pub chosen: Option<Range<usize>>,
    /// The place and the lines of each warning.
    pub warnings: Vec<(StepPlace, Range<usize>)>,
}

impl<'a> PlanPane<'a> {
    pub(super) fn new(model: &'a Model, screen: &PlanState) -> Self {
        if let Some(at) = screen.chosen_option {
            let pane = options::pane(model, screen);
            let chosen = (at < pane.lines.len()).then(|| at..at + 1);
            return Self { pane, chosen, warnings: Vec::new() };
        }
        let step = screen.chosen_step();
        let name = step.map_or_else(|| clean(&screen.goal.group().name), |step| clean(step.title()));
        let pane = Pane::new(model, Title::new(name).with_note(decisions(screen)));
        let mut page = Self { pane, chosen: None, warnings: Vec::new() };
        if let Some((role, text)) = status(model, screen) {
            page.pane.paragraph(role, text);
        }
        page.add_findings(model, screen, |finding| finding.severity != Severity::Info);
        for plan in screen.each() {
            add_risks(&mut page.pane, model, screen, plan);
        }
        if let Some(step) = step {
            add_step(&mut page.pane, model, screen, step);
        }
        page.add_findings(model, screen, |finding| finding.severity == Severity::Info);
        for note in notes(model, screen) {
            page.pane.paragraph(StyleRole::Dim, note);
        }
        page
    }

    /// Returns the first line in view. A finding under the cursor comes to the top, so that those behind it can be read too.
    pub(super) fn top(&self, panes: &Panes) -> usize {
        match &self.chosen {
            Some(lines) if lines.end > panes.pane_lines() => {
                lines.start.min(self.pane.lines.len().saturating_sub(panes.pane_lines()))
            }
            _ => 0,
        }
    }

    fn add_findings(&mut self, model: &Model, screen: &PlanState, is_wanted: impl Fn(&Finding) -> bool) {
        for (nth, state) in screen.each().enumerate() {
            let plan = &state.shown.plan;
            for (at, finding) in plan.decisive_findings().enumerate().filter(|(_, finding)| is_wanted(finding)) {
                let mut shown = finding.clone();
                if !screen.has_others() && plan.implies_subject(finding) {
                    shown.subject.clear();
                } else if screen.clusters().len() > 1 {
                    shown.subject = format!("{} in {}", finding.subject, model.clusters[state.cluster].title());
                }
                if finding.is(Code::NotVerified) && screen.unchecked == AcknowledgementState::Given {
                    shown.hint = "".into();
                }
                let start = self.pane.lines.len();
                finding::add(&mut self.pane, model, &shown, KeyContext::Plan);
                let lines = start..self.pane.lines.len();
                let place = StepPlace { plan: nth, step: plan.steps.len() + at, part: None };
                if nth == screen.others.before.len() && place.step == screen.at {
                    self.chosen = Some(lines.clone());
                }
                if finding.severity == Severity::Warning {
                    self.warnings.push((place, lines));
                }
            }
        }
    }
}

/// Says what the operator has to decide, or has decided.
fn decisions(screen: &PlanState) -> StyledText {
    let plans = || screen.each().map(|plan| &plan.shown.plan);
    let warnings: usize = plans().map(Plan::warnings).sum();
    let counted = format!("{warnings} {}", plural(warnings, "warning"));
    let mut parts = Vec::new();
    if plans().any(|plan| plan.unchecked().next().is_some()) {
        parts.push(match screen.unchecked {
            AcknowledgementState::Missing => (StyleRole::Warning, "not verified by the registry".to_owned()),
            AcknowledgementState::Given => (StyleRole::Text, "accepted without the registry".to_owned()),
        });
    }
    if warnings > 0 && !plans().all(is_blocked) {
        parts.push(match screen.warnings {
            AcknowledgementState::Missing => (StyleRole::Warning, format!("{counted} to acknowledge")),
            AcknowledgementState::Given => (StyleRole::Text, format!("{counted} acknowledged")),
        });
    }
    dotted(parts)
}

/// Says what the plans wait for, or why they cannot be applied, unless a finding does.
fn status(model: &Model, screen: &PlanState) -> Option<(StyleRole, String)> {
    let key = |action| model.key(KeyContext::Plan, action);
    let worst = screen.worst(|cluster| model.clusters[cluster].world.link == ConnectionState::Live);
    if let Some(name) = silent_cluster(model, screen) {
        return Some((StyleRole::Waiting, format!("Cluster {name} does not answer; nothing can be applied now.")));
    }
    if screen.follows.is_some() {
        return Some((StyleRole::Waiting, "Ending the watch; this plan follows …".to_owned()));
    }
    if screen.watched_change(model).is_ok() {
        let text = format!(
            "The change before it is only being watched: {} ends that, and applies this.",
            key(Action::EndWatch)
        );
        return Some((StyleRole::Hint, text));
    }
    match &worst.fresh {
        Freshness::Stale(moved) => {
            Some((StyleRole::Failing, format!("Stale: {moved}. Press {} to plan again.", key(Action::Refresh))))
        }
        Freshness::Incomplete => {
            let waited = worst.waits.map(|since| model.now.since(since)).filter(|waited| waited.as_secs() > 0);
            let waited = waited.map(|waited| format!(" {}", age(waited))).unwrap_or_default();
            Some((StyleRole::Dim, waits(worst) + &waited))
        }
        _ if screen.has_others() && screen.each().all(PlanState::is_left_out) => {
            Some((StyleRole::Text, "Nothing to apply in any group.".to_owned()))
        }
        _ if !screen.has_others() && screen.is_left_out() && !screen.shown.plan.steps.is_empty() => {
            Some((StyleRole::Text, sentence::statement(&screen.shown.plan.headline())))
        }
        _ => None,
    }
}

/// Names a cluster of the plans that does not answer: no other obstacle matters then.
fn silent_cluster(model: &Model, screen: &PlanState) -> Option<String> {
    // Beside others that can be applied, a plan that is left out needs no cluster.
    let has_work = !screen.each().all(PlanState::is_left_out);
    let plans = screen.each().filter(|plan| !(has_work && plan.is_left_out()));
    let mut clusters = plans.map(|plan| &model.clusters[plan.cluster]);
    Some(clean(clusters.find(|cluster| matches!(cluster.world.link, ConnectionState::Lost { .. }))?.title()))
}

/// Adds the risks of all steps of a plan, except an outage: its row says all that there is to say.
fn add_risks(pane: &mut Pane<'_>, model: &Model, screen: &PlanState, state: &PlanState) {
    let plan = state.in_its_turn();
    let group = model.name_of(state.cluster, &plan.group);
    for note in plan.document(Detail::Brief, Naming::Short).notes {
        if note.rank == Rank::Risk && note.impact != Some(Impact::Down) {
            // The notes of several steps name their services.
            let needs_group = screen.clusters().len() > 1 || (screen.has_others() && plan.active().nth(1).is_none());
            let text = if needs_group { format!("{group}: {}.", note.text) } else { sentence::statement(&note.text) };
            pane.item(StyleRole::Waiting, "!", &styled(StyleRole::Waiting, text));
        }
    }
}

/// Adds what a step does besides its difference; all its reasons and effects if it is unfolded.
fn add_step(pane: &mut Pane<'_>, model: &Model, screen: &PlanState, step: &Step) {
    let plan = screen.in_its_turn();
    let document = plan.document(Detail::Brief, Naming::Short);
    let Some(at) = screen.shown.plan.steps.iter().position(|own| std::ptr::eq(own, step)) else { return };
    let entry = &document.steps[at];
    for line in document.opening.iter().chain(&entry.prelude) {
        pane.paragraph(StyleRole::Accent, line);
    }
    let mut facts = Vec::new();
    for line in &entry.forecast {
        // A warning above says it already.
        let is_said = plan.findings.iter().any(|finding| finding.message == line.why);
        let why = if line.why.is_empty() || is_said { String::new() } else { format!(": {}", line.why) };
        let role = if line.is_bad { StyleRole::Warning } else { StyleRole::Text };
        facts.push(LabelledText::new(line.fate, role, format!("{}{why}", line.tasks)));
    }

    let is_unfolded = screen.unfolded.contains(&at);
    for note in &entry.step.notes {
        let role = match note.rank {
            Rank::Reason if is_unfolded || !entry.step.action.is_active() => StyleRole::Text,
            // A blocked step has no effect.
            _ if !entry.step.action.is_active() => continue,
            Rank::Info => StyleRole::Text,
            Rank::Detail if is_unfolded || note.code == "restarts" => StyleRole::Dim,
            _ => continue,
        };
        let label = if note.rank == Rank::Reason { "why" } else { "note" };
        let is_repeated = facts.iter().rfind(|fact| !fact.label.is_empty()).is_some_and(|fact| fact.label == label);
        facts.push(LabelledText::new(if is_repeated { "" } else { label }, role, clean(&note.text)));
    }
    if let Some(lands) = step.notable_lands().filter(|_| is_unfolded && entry.step.action.is_active()) {
        facts.push(LabelledText::new("nodes", StyleRole::Dim, clean(&describe(lands, model.now))));
    }
    if let Some(ImageStep { from, to, .. }) = step.image() {
        let shared = step.difference().filter(|difference| !difference.name.is_empty() && !is_unfolded);
        let has_tag = |image: &str| ImageRef::parse(image).is_ok_and(|image| image.tag.is_some());
        let whole = |image: &str| clean(if is_unfolded || !has_tag(image) { image } else { without_digest(image) });
        let images = match shared {
            _ if from.image == to.image => vec![("image", whole(&to.image))],
            // The table has the new tag, and the old one if there is room.
            Some(difference) => {
                let repository = ImageRef::parse(&to.image).map(|image| clean(image.repository())).unwrap_or_default();
                vec![("image", repository), ("was", difference.from)]
            }
            None => vec![("image", whole(&to.image)), ("was", whole(&from.image))],
        };
        facts.extend(images.into_iter().map(|(label, image)| LabelledText::new(label, StyleRole::Dim, image)));
    }
    pane.facts(&facts);
}

/// Lists notes about the plans as a whole: the options, the pins, the reason, and the protection of the cluster.
fn notes(model: &Model, screen: &PlanState) -> Vec<String> {
    let mut notes = Vec::new();
    let chosen: Vec<&str> = options::chosen(screen).map(Action::label).collect();
    if !chosen.is_empty() {
        notes.push(format!("Options: {}", chosen.join(", ")));
    }
    for state in screen.each() {
        let mut changes = pin_changes(&state.shown.plan);
        let steps = state.shown.plan.active().count();
        // A pin for each step is what everybody expects.
        if steps > 0 && changes.len() <= steps + 1 {
            continue;
        }
        if let Some(title) = changes.first_mut().filter(|_| screen.clusters().len() > 1) {
            *title = format!("in {}: {title}", clean(model.clusters[state.cluster].title()));
        }
        notes.extend(changes);
    }
    if !screen.why.is_empty() {
        notes.push(format!("Reason: {}", clean(&screen.why)));
    }
    for cluster in screen.clusters().into_iter().map(|cluster| &model.clusters[cluster]) {
        if cluster.guard == WriteProtection::Protected {
            notes.push(format!("Cluster {} is protected: applying asks for confirmation.", clean(&cluster.name)));
        }
    }
    notes
}

/// Lists the pins that are in force once the change is done, if they differ from the present ones.
pub(super) fn pin_changes(plan: &Plan) -> Vec<String> {
    const MOST: usize = 8;
    if !plan.changes_pins() || plan.steps.is_empty() || is_blocked(plan) {
        return Vec::new();
    }
    let read = |text: &Option<String>| pins::read(text.as_deref().unwrap_or_default()).pins;
    let (before, after) = (read(&plan.pins_before), read(&plan.pins_after));
    let keys: BTreeSet<&PinScope> = before.keys().chain(after.keys()).collect();
    let image = |image: Option<&String>| image.map_or_else(|| "no pin".to_owned(), |image| image_at(image));
    let changed = keys.into_iter().filter(|key| before.get(*key) != after.get(*key));
    let mut changes: Vec<String> =
        changed.map(|key| format!("{key}: {} → {}", image(before.get(key)), image(after.get(key)))).collect();
    let more = changes.len().saturating_sub(MOST);
    changes.truncate(MOST);
    if more > 0 {
        changes.push(format!("and {more} more"));
    }
    let title = if changes.is_empty() { "the pins' text changes" } else { "pins in force once the change is done:" };
    std::iter::once(title.to_owned()).chain(changes).collect()
}

/// Describes what an incomplete plan waits for.
fn waits(screen: &PlanState) -> String {
    let wants = screen.queries();
    let images: Vec<String> = wants
        .iter()
        .filter_map(|want| if let FactQuery::Image(image) = want { Some(image_at(image)) } else { None })
        .collect();
    if let Some(first) = images.first() {
        let more = images.len() - 1;
        let more = if more == 0 { String::new() } else { format!(" and {more} more") };
        return format!("Asking the registry for {first}{more} …");
    }
    let word = match wants.iter().next() {
        Some(FactQuery::Tasks(_)) => "past tasks",
        Some(FactQuery::Record(_)) => "an earlier change",
        Some(FactQuery::ImageInfo(_) | FactQuery::Date(_)) => "the versions in the images",
        Some(FactQuery::Signature(_)) => "signatures",
        Some(FactQuery::Secret { .. }) => "secrets and configs",
        Some(FactQuery::Build(_) | FactQuery::Local(_) | FactQuery::Public(_)) => "what the engine says of the image",
        _ => "the journal",
    };
    format!("Reading {word} …")
}
