//! The pane of the plan screen, which lists the plan's obstacles, then its risks, then what the selected step does.
//! While the options are open, the pane shows their checklist instead.

use std::collections::BTreeSet;
use std::ops::Range;

use pinnace_core::finding::{Code, Finding, Severity};
use pinnace_core::plan::{Detail, Impact, Plan, Rank, Step};
use pinnace_core::settings::WriteProtection;
use pinnace_core::swarm::{GroupKind, Naming};
use pinnace_core::text::name_list::{first_names, plural};
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::{grouped_as_met, sentence};
use pinnace_pages::plan::step::{self, Shown};

use super::readiness::is_blocked;
use super::{AcknowledgementState, PlanState, options, pin_changes, status};
use crate::action::{Action, KeyContext};
use crate::config::StyleRole;
use crate::layout::Panes;
use crate::model::Model;
use crate::widgets::finding;
use crate::widgets::pane::{Pane, Title};
use crate::widgets::step_table::StepPlace;
use crate::widgets::styled_text::{StyledText, dotted, styled};

pub(super) struct PlanPane<'a> {
    pub pane: Pane<'a>,
    /// The pane lines of the finding or option under the cursor.
    pub chosen: Option<Range<usize>>,
    /// The cursor position of each finding, from top to bottom.
    pub findings: Vec<StepPlace>,
    /// The cursor position and the pane lines of each warning.
    pub warnings: Vec<(StepPlace, Range<usize>)>,
    /// The number of lines that the operator must read before applying the plan. The table shrinks to make room for
    /// these lines only.
    pub urgent_lines: usize,
}

impl<'a> PlanPane<'a> {
    /// Builds the pane. `is_origin_shown` is true if the table already shows the old values, so the pane need not
    /// repeat them.
    pub(super) fn new(model: &'a Model, screen: &PlanState, is_origin_shown: bool) -> Self {
        if let Some(at) = screen.chosen_option {
            let pane = options::pane(model, screen);
            let chosen = (at < pane.lines.len()).then(|| at..at + 1);
            return Self { urgent_lines: pane.lines.len(), pane, chosen, findings: Vec::new(), warnings: Vec::new() };
        }
        let step = screen.chosen_step();
        let name = step.map_or_else(|| clean(&screen.goal.group().name), |step| clean(step.title()));
        let pane = Pane::new(model, Title::new(name).with_note(decisions(screen)));
        let mut page = Self { pane, chosen: None, findings: Vec::new(), warnings: Vec::new(), urgent_lines: 0 };
        if let Some((role, text)) = status::describe(model, screen) {
            page.pane.paragraph(role, text);
        }
        page.add_findings(model, screen, |finding| finding.severity != Severity::Info);
        add_risks(&mut page.pane, model, screen);
        page.urgent_lines = page.pane.lines.len();

        if let Some(at) = step.and_then(|step| screen.shown.plan.steps.element_offset(step)) {
            let shown = Shown { is_unfolded: screen.unfolded.contains(&at), has_origin: is_origin_shown };
            page.pane.doc(&step::build(&screen.as_if_unblocked(), at, shown, model.now));
        }
        page.add_findings(model, screen, |finding| finding.severity == Severity::Info);
        for note in notes(model, screen) {
            page.pane.paragraph(StyleRole::Dim, note);
        }
        page
    }

    /// Returns the pane's first visible line. A selected finding that does not fit is scrolled to the top, so that the
    /// findings after it are visible too.
    pub(super) fn top(&self, panes: &Panes) -> usize {
        match &self.chosen {
            Some(lines) if lines.end > panes.pane_lines() => {
                lines.start.min(self.pane.lines.len().saturating_sub(panes.pane_lines()))
            }
            _ => 0,
        }
    }

    fn add_findings(&mut self, model: &Model, screen: &PlanState, is_wanted: impl Fn(&Finding) -> bool) {
        // If the status line already explains the wait for another change, omit the finding about that change.
        let has_turn =
            screen.follows.is_some() || screen.waits_for_journal(model) || screen.watched_change(model).is_ok();
        let (mut infos, has_several_clusters) = (BTreeSet::new(), screen.clusters().len() > 1);
        for (nth, state) in screen.each().enumerate() {
            let plan = &state.shown.plan;
            for (at, finding) in plan.decisive_findings().enumerate().filter(|(_, finding)| is_wanted(finding)) {
                let text = (state.cluster, &finding.subject, &finding.message);
                let is_repeated = finding.severity == Severity::Info && infos.contains(&text);
                let is_for_others =
                    screen.has_work() && finding.severity == Severity::Info && finding.is(Code::NothingToDo);
                let is_for_later = is_reminder(plan, finding);
                if is_repeated || is_for_others || is_for_later || (has_turn && finding.is(Code::ChangeUnfinished)) {
                    continue;
                }
                infos.insert(text);
                let mut shown = finding.clone();
                if !screen.has_others() && plan.implies_subject(finding) {
                    shown.subject.clear();
                } else if has_several_clusters {
                    shown.subject = format!("{} in {}", finding.subject, model.clusters[state.cluster].title());
                }
                if finding.is(Code::NotVerified) && screen.unchecked == AcknowledgementState::Given {
                    shown.hint = "".into();
                }
                let start = self.pane.lines.len();
                finding::add(&mut self.pane, model, &shown, KeyContext::Plan);
                let lines = start..self.pane.lines.len();
                let place = StepPlace { plan: nth, step: plan.steps.len() + at, part: None };
                self.findings.push(place);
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

/// True if a finding only reminds the operator that the change will be overwritten later. Such reminders appear on the
/// change screen instead of the plan screen. A database's plan keeps the finding, because it helps the operator to
/// choose between a direct update and pgEdge's control plane.
fn is_reminder(plan: &Plan, finding: &Finding) -> bool {
    finding.is(Code::WillBeOverwritten) && finding.severity == Severity::Info && plan.group.kind != GroupKind::Database
}

/// Summarizes the acknowledgements for the pane's title, such as `2 warnings to acknowledge`.
fn decisions(screen: &PlanState) -> StyledText {
    let plans = || screen.each().map(|plan| &plan.shown.plan);
    let warnings: usize = plans().map(Plan::warnings).sum();
    let counted = format!("{warnings} {}", plural(warnings, "warning"));
    let mut parts = Vec::new();
    if plans().any(|plan| plan.unchecked().next().is_some()) {
        parts.push(match screen.unchecked {
            AcknowledgementState::Missing => (StyleRole::Warning, "not verified by the registry".to_owned()),
            AcknowledgementState::Given => (StyleRole::Text, "accepted without verification".to_owned()),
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

/// Adds each distinct risk of the plans' steps. Downtime is omitted, because the step's row already shows it.
fn add_risks(pane: &mut Pane<'_>, model: &Model, screen: &PlanState) {
    let (mut risks, has_several_clusters) = (Vec::new(), screen.clusters().len() > 1);
    for state in screen.each() {
        let plan = state.as_if_unblocked();
        let steps: Vec<&Step> = plan.active().map(|(_, step)| step).collect();
        // In a plan with several steps, the notes already name their services.
        let subject = match steps[..] {
            _ if has_several_clusters => model.name_of(state.cluster, &plan.group),
            [step] if screen.has_others() => clean(&step.name),
            _ => String::new(),
        };
        let notes = plan.shared_notes(Detail::Brief, Naming::Short).into_iter();
        let notes = notes.filter(|note| note.rank == Rank::Risk && note.impact != Some(Impact::Down));
        risks.extend(notes.map(|note| (note.text, subject.clone())));
    }
    for (text, mut subjects) in grouped_as_met(risks) {
        subjects.retain(|subject| !subject.is_empty());
        let text = if subjects.is_empty() {
            sentence::statement(&text)
        } else {
            format!("{}: {text}.", first_names(&subjects))
        };
        pane.item(StyleRole::Waiting, "!", &styled(StyleRole::Waiting, text));
    }
}

/// The number of plans whose pin changes are listed. Describing them means parsing their pins, for every frame.
const PLANS_WITH_PINS: usize = 20;

/// Lists notes about the plans as a whole: the options, the pins, the reason, and the protection of the cluster.
fn notes(model: &Model, screen: &PlanState) -> Vec<String> {
    let mut notes = Vec::new();
    let chosen: Vec<&str> = options::chosen(screen).map(Action::label).collect();
    if !chosen.is_empty() {
        notes.push(format!("Options: {}", chosen.join(", ")));
    }
    let pins = screen.each().take(PLANS_WITH_PINS).filter_map(|state| {
        let name = model.name_of(state.cluster, state.goal.group());
        Some((
            if screen.has_others() { format!(" in {name}") } else { String::new() },
            pin_changes::describe(&state.shown.plan)?,
        ))
    });
    notes.extend(
        grouped_as_met(pins).into_iter().map(|(of, changes)| format!("Pin changes{of}: {}", changes.join(", "))),
    );
    if screen.each().nth(PLANS_WITH_PINS).is_some() {
        notes.push(format!("Only the pin changes of the first {PLANS_WITH_PINS} plans are listed."));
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
