//! The page of a plan: first the differences, then the risks, then the remaining notes.
//!
//! The console shows a plan in parts: `summary` has the rows about its impact and its undoing, `failures` finds what it
//! could fix, and `step` describes the selected step.

pub mod failures;
pub mod step;
pub mod summary;

use std::collections::BTreeSet;
use std::time::Duration;

use pinnace_core::finding::{Finding, Severity};
use pinnace_core::plan::{
    Detail, Difference, ImageStep, ObjectStep, Plan, PlannedPart, Rank, Step, StepAction, other_changes,
};
use pinnace_core::swarm::Naming;
use pinnace_core::text::grouped_as_met;
use pinnace_core::text::invocation::Invocation;
use pinnace_core::text::name_list::join_names;
use pinnace_core::text::sanitize::quoted;

use crate::{Doc, Table, Text, Tone, signs};

/// The indentation of the rows under a section's heading.
const BELOW: usize = 6;
/// The maximum number of service names in a section's heading on a terminal.
const NAMED: usize = 12;

/// Builds the page. The estimated duration includes `settle` for each step whose tasks must stay up.
pub fn build(plan: &Plan, settle: Duration, detail: Detail, naming: Naming, invocation: &Invocation) -> Doc {
    PlanView { invocation, plan, detail, naming }.lay_out(settle)
}

struct PlanView<'a> {
    invocation: &'a Invocation,
    plan: &'a Plan,
    detail: Detail,
    naming: Naming,
}

/// What a step does to its target, shown as a sign such as `+` or `~` before the target's name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Mark {
    Create,
    Update,
    Remove,
    Keep,
    Blocked,
}

/// One line of a step's details: a label (`word`) and a text. A row with an empty label spans both columns.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct StepDetail {
    word: String,
    text: Text,
}

/// A heading that names one or more steps, followed by the rows that those steps share.
struct StepSection {
    mark: Mark,
    steps: Vec<usize>,
    rows: Vec<StepDetail>,
}

impl PlanView<'_> {
    fn lay_out(&self, settle: Duration) -> Doc {
        let plan = self.plan;
        let findings: Vec<&Finding> = match self.detail {
            Detail::Brief => plan.decisive_findings().collect(),
            Detail::Full => plan.findings.iter().collect(),
        };
        let mut doc = Doc::default();
        let time = plan.describe_duration(settle).map_or_default(|time| format!(" · {time}"));
        doc.paragraph("", Tone::Strong.of(plan.title()) + Tone::Quiet.of(time));
        if self.detail == Detail::Full {
            doc.paragraph("", Tone::Quiet.of(format!("plan {} · {} · {}", plan.id, plan.group, plan.headline())));
        }

        doc.gap();
        for finding in findings.iter().filter(|finding| finding.leads()) {
            self.add_finding(finding, &mut doc);
        }

        doc.gap();
        for line in plan.opening() {
            doc.paragraph("  ", line);
        }
        doc.table(self.steps());

        doc.gap();
        for finding in findings.iter().filter(|finding| finding.severity != Severity::Info && !finding.leads()) {
            self.add_finding(finding, &mut doc);
        }
        self.add_notes(&findings, &mut doc);
        doc
    }

    fn add_notes(&self, findings: &[&Finding], doc: &mut Doc) {
        for note in self.plan.shared_notes(self.detail, self.naming) {
            add_note(doc, note.rank == Rank::Risk, &note.text);
        }
        for text in self
            .plan
            .describe_order(self.detail, self.naming)
            .into_iter()
            .chain(self.plan.describe_clients(self.naming))
        {
            add_note(doc, false, &text);
        }
        let infos = findings.iter().filter(|finding| finding.severity == Severity::Info && !finding.leads());
        if self.detail == Detail::Full {
            return infos.for_each(|info| self.add_finding(info, doc));
        }
        let infos = infos.map(|info| {
            let hint = if info.hint.is_empty() { String::new() } else { format!("; {}", self.hint(info)) };
            ((info.is_risk(), format!("{}{hint}", info.message)), info)
        });
        for ((is_risk, text), infos) in grouped_as_met(infos) {
            let named = infos.into_iter().filter(|info| !self.plan.implies_subject(info));
            let subjects: Vec<String> = named.map(|info| self.subject(info)).collect();
            let text = if subjects.is_empty() { text } else { format!("{}: {text}", subjects.join(", ")) };
            add_note(doc, is_risk, &text);
        }
    }

    fn add_finding(&self, finding: &Finding, doc: &mut Doc) {
        doc.finding(2, &Finding { subject: self.subject(finding), hint: self.hint(finding).into(), ..finding.clone() });
    }

    fn hint(&self, finding: &Finding) -> String {
        self.invocation.place_flags(&finding.hint)
    }

    fn subject(&self, finding: &Finding) -> String {
        self.plan.subject_of(finding, self.detail, self.naming)
    }

    fn steps(&self) -> Table {
        let mut table = Table::labelled(BELOW);
        let mut named = BTreeSet::new();
        for section in self.sections() {
            let steps: Vec<&Step> = section.steps.iter().map(|at| &self.plan.steps[*at]).collect();
            let is_first_mention = section.steps.iter().all(|at| !named.contains(at));
            named.extend(section.steps);
            let names: Vec<String> = steps.iter().map(|step| self.name(step)).collect();
            let most = if self.naming == Naming::Short { NAMED } else { usize::MAX };
            let mut heading = Tone::Strong.of(join_names(&names, most));
            let exact = steps.first().filter(|_| self.detail == Detail::Full && section.mark != Mark::Blocked);
            let exact = exact.map(|step| step.describe_effect()).filter(|effect| !effect.is_empty());
            if let Some(effect) = exact.or_else(|| effect(section.mark, &steps)).filter(|_| is_first_mention) {
                heading = heading + Tone::Quiet.of(format!(" · {effect}"));
            }
            table.line(section.mark.sign(), heading);
            for StepDetail { word, text } in section.rows {
                if word.is_empty() {
                    table.line(" ".repeat(BELOW), text);
                } else {
                    table.row([Text::from(word), text]);
                }
            }
        }
        table
    }

    /// Groups the plan's rows into sections. The brief view prints each row once, under all steps that share the row.
    /// The full view has one section per step.
    fn sections(&self) -> Vec<StepSection> {
        let mut sections = Vec::new();
        for (at, step) in self.plan.steps.iter().enumerate() {
            if !step.watches_client() && !step.verifies() {
                sections.push(StepSection { mark: Mark::of(step), steps: vec![at], rows: self.rows(at, step) });
            }
        }
        if self.detail == Detail::Full {
            return sections;
        }
        let rows = sections.iter().flat_map(|section| {
            let rows = section.rows.iter().map(Some).chain(section.rows.is_empty().then_some(None));
            rows.map(|row| ((section.mark, row), section.steps[0]))
        });
        let by_steps =
            grouped_as_met(grouped_as_met(rows).into_iter().map(|((mark, row), steps)| ((mark, steps), row.cloned())));
        let section = |((mark, steps), rows): (_, Vec<_>)| StepSection {
            mark,
            steps,
            rows: rows.into_iter().flatten().collect(),
        };
        by_steps.into_iter().map(section).collect()
    }

    fn name(&self, step: &Step) -> String {
        match step.role() {
            Some(role) => format!("{} ({})", step.named(self.naming), role.label()),
            None => step.named(self.naming),
        }
    }

    fn rows(&self, at: usize, step: &Step) -> Vec<StepDetail> {
        let changes = other_changes(step);
        let mut rows = Vec::new();
        let mut add = |word: &str, text: Text| rows.push(StepDetail { word: word.to_owned(), text });
        if let Some(difference) = &step.difference() {
            // An unchanged value is shown only if the step has nothing else to show. For a node, a finding already
            // reports that nothing changes.
            let only_restarts = self.detail != Detail::Full && step.image().is_some_and(ImageStep::only_restarts);
            let is_alone = step.parts().is_empty() && changes.is_empty() && !only_restarts && step.node().is_none();
            if difference.from != difference.to || is_alone {
                add(difference.word, self.difference(step, difference));
            }
        }
        for part in step.parts().iter().filter(|part| !(part.is_image() && part.is_taken)) {
            add(&part.word, part_text(part, self.detail));
        }
        for change in &changes {
            add(&change.word, Text::from(&change.detail));
        }
        for line in step.forecast_lines() {
            let tone = if line.is_bad { Tone::Warning } else { Tone::Plain };
            add(
                line.fate,
                tone.of(if line.why.is_empty() { line.tasks.clone() } else { format!("{}: {}", line.tasks, line.why) }),
            );
        }
        for line in self.plan.prelude(at) {
            add("", Tone::Plain.prose(line));
        }
        if self.detail == Detail::Full || step.action == StepAction::None {
            for reason in step.reasons() {
                add("", Tone::Quiet.prose(&reason.text));
            }
        }
        if self.detail == Detail::Full {
            for note in step.notes.iter().filter(|note| note.rank == Rank::Detail) {
                add("", Tone::Quiet.prose(&note.text));
            }
            for edit in step.edits() {
                add("", Tone::Quiet.of(format!("edits {}", edit.path)));
            }
        }
        rows
    }

    fn difference(&self, step: &Step, difference: &Difference) -> Text {
        let (name, from, to) = match step.image() {
            Some(image) if self.detail == Detail::Full => {
                (String::new(), signs::with_short_digest(&image.from.image), signs::with_short_digest(&image.to.image))
            }
            _ => (difference.name.clone(), difference.from.clone(), difference.to.clone()),
        };
        let name = Text::from(if name.is_empty() { name } else { name + " " });
        if from == to { name + to } else { name + from + " → " + Tone::Strong.of(to) }
    }
}

pub fn add_note(doc: &mut Doc, is_risk: bool, text: &str) {
    if is_risk {
        doc.paragraph(Tone::Warning.of("  ! "), Tone::Warning.prose(text));
    } else {
        doc.paragraph(Tone::Quiet.of("  · "), Tone::Plain.prose(text));
    }
}

/// Describes whether a rollback restores or keeps one part of the spec. The overriding option is shown for a kept part
/// (`--with`), and in the full plan also for a restored part (`--without`).
fn part_text(part: &PlannedPart, shown: Detail) -> Text {
    let detail = Text::from(if part.detail.is_empty() { String::new() } else { format!("{} ", part.detail) });
    let option = |flag: &str| Tone::Quiet.of(format!(" (unless {flag} {})", quoted(&part.name())));
    match (&part.obstacle, part.is_taken) {
        (Some(_), _) => detail + Tone::Warning.of(part.fate()),
        (None, true) if shown == Detail::Full => detail + part.fate() + option("--without"),
        (None, true) => detail + part.fate(),
        (None, false) => detail + part.fate() + option("--with"),
    }
}

impl Mark {
    fn of(step: &Step) -> Self {
        match (step.action, step.object()) {
            (StepAction::Blocked, _) => Self::Blocked,
            (StepAction::None, _) | (_, Some(ObjectStep::Watch { .. })) => Self::Keep,
            (_, Some(ObjectStep::Create { .. } | ObjectStep::CreateService { .. })) => Self::Create,
            (_, Some(ObjectStep::RemoveService { .. })) => Self::Remove,
            _ => Self::Update,
        }
    }

    fn sign(self) -> Text {
        match self {
            Self::Create => Tone::Good.of("  + "),
            Self::Update => Tone::Warning.of("  ~ "),
            Self::Remove => Tone::Bad.of("  - "),
            Self::Keep => Tone::Quiet.of("  = "),
            Self::Blocked => Tone::Bad.of("  ✖ "),
        }
    }
}

/// Summarizes how many tasks the steps restart, start or stop, for the heading of a section.
fn effect(mark: Mark, steps: &[&Step]) -> Option<String> {
    let sum = summary::total(steps);
    match (mark, sum.moves()) {
        (Mark::Blocked, _) => Some("blocked by an error".to_owned()),
        (Mark::Keep, _) => Some("no change".to_owned()),
        // For a node, the rows already describe what happens to its tasks.
        _ if steps.iter().any(|step| step.node().is_some()) => None,
        (_, moves) if sum.restarts > 0 && sum.stays > 0 => Some(format!("{moves}, {} unchanged", sum.stays)),
        (_, moves) if !moves.is_empty() => Some(moves),
        _ => steps.iter().all(|step| step.object().is_none()).then(|| "no tasks restart".to_owned()),
    }
}
