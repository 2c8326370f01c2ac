//! A plan for people: the difference, then the risk, then what else is special about it. `--verbose` adds the rest.

use std::time::Duration;

use pinnace_core::finding::{Finding, Severity};
use pinnace_core::plan::{ForecastLine, Plan, PlannedPart, Step, StepAction, Values};
use pinnace_core::reference::short;
use pinnace_core::text::sanitize::{clean, quoted};
use pinnace_core::timeline::Workload;

use crate::out::{self, Out, aligned};

/// The indentation of what stands below a step.
const BELOW: usize = 5;

/// Prints a plan. Its time counts `settle` for each step whose tasks have to stay up.
pub fn print(out: &Out, plan: &Plan, settle: Duration, is_verbose: bool) {
    let time = plan.describe_duration(settle).map(|time| format!(" · {time}")).unwrap_or_default();
    out.paragraph(2, &format!("{}{time}", plan.title()));
    if is_verbose {
        out.line(&clean(&format!("plan {} · {}", plan.id, plan.group)));
    }
    let findings = |is_wanted: fn(&Finding) -> bool| {
        out.findings_by(Out::paragraph, plan.findings.iter().filter(|finding| is_wanted(finding)));
    };
    findings(Finding::leads);
    let rows = |(at, step)| {
        if plan.deploy.is_some() { change_rows(plan, at, step) } else { vec![row(plan, at, step, is_verbose)] }
    };
    let rows: Vec<Vec<_>> = plan.steps.iter().enumerate().map(rows).collect();
    let mut lines = aligned(&rows.concat()).into_iter();
    for (at, (step, rows)) in plan.steps.iter().zip(&rows).enumerate() {
        let below = |text: &str| out.paragraph(BELOW + 2, &format!("{:BELOW$}{}", "", clean(text)));
        if plan.deploy.is_none() {
            plan.prelude(at).iter().for_each(|line| below(line));
        }
        for (cells, line) in rows.iter().zip(&mut lines) {
            // A long difference goes on in its own column.
            let column = line.len().saturating_sub(cells.last().map_or(0, String::len)).min(40);
            out.paragraph(if plan.deploy.is_some() { column } else { BELOW }, &line);
        }
        let rows = step.parts().iter().map(part).chain(step.forecast_lines().into_iter().map(forecast));
        for line in aligned(&rows.collect::<Vec<_>>()) {
            out.paragraph(BELOW + 2, &line);
        }
        let explains = is_verbose || step.action == StepAction::None;
        if explains && !step.reasons.is_empty() {
            below(&step.reasons.join("; "));
        }
        if is_verbose {
            step.notes.iter().for_each(|note| below(note));
            step.edits().iter().for_each(|edit| below(&format!("edits {}", edit.path)));
        }
    }
    let effect =
        plan.active().next().map(|_| plan.headline()).filter(|effect| !effect.is_empty() && plan.deploy.is_none());
    let remarks = if is_verbose { Vec::new() } else { plan.remarks() };
    findings(|finding| finding.severity != Severity::Info && !finding.leads());
    for text in effect
        .into_iter()
        .chain(plan.describe_waves())
        .chain(plan.describe_clients())
        .chain(remarks.into_iter().map(|remark| remark.text))
    {
        out.paragraph(2, &text);
    }
    if is_verbose {
        return findings(|finding| finding.severity == Severity::Info);
    }
    for info in plan.decisive_findings().filter(|finding| finding.severity == Severity::Info) {
        let subject = if plan.implies_subject(info) { String::new() } else { format!("{}: ", info.subject) };
        let hint = if info.hint.is_empty() { String::new() } else { format!("; {}", info.hint) };
        out.paragraph(2, &clean(&format!("{subject}{}{hint}", info.message)));
    }
}

/// Returns the rows of a step of a deploy or a hotfix: its difference, then what that does to its tasks.
fn change_rows(plan: &Plan, at: usize, step: &Step) -> Vec<Vec<String>> {
    if step.watches_client() {
        return Vec::new();
    }
    let mut rows: Vec<[String; 2]> = step.changes().into_iter().map(|change| [change.word, change.detail]).collect();
    let effect = match step.effect.moves() {
        _ if step.action == StepAction::Blocked => "blocked by an error".to_owned(),
        _ if step.is_job() && step.effect.restarts + step.effect.starts > 0 => {
            "job: runs to completion, and is never rolled back".to_owned()
        }
        _ if step.expects.workload == Workload::Periodic && step.changes_service() => {
            "periodic: not waited for".to_owned()
        }
        moves if moves.is_empty() && step.object().is_none() => "no task restarts".to_owned(),
        moves => moves,
    };
    rows.extend(
        [effect]
            .into_iter()
            .filter(|effect| !effect.is_empty())
            .chain(plan.prelude(at))
            .map(|text| [String::new(), text]),
    );
    let role = step.role().map(|role| format!("({})", role.label())).unwrap_or_default();
    let names = [step.member.as_str(), &role].into_iter().chain(std::iter::repeat(""));
    names.zip(rows).map(|(name, [word, detail])| vec![format!("  {name}"), word, detail]).collect()
}

fn row(plan: &Plan, at: usize, step: &Step, is_verbose: bool) -> Vec<String> {
    let edit = match step.action {
        StepAction::None => step.values(if is_verbose { out::short } else { short }).from,
        _ if is_verbose => out::edit(step),
        _ => difference(step),
    };
    let mut row = vec![format!("{:>3}", at + 1), plan.action_label(step).to_owned(), step.title().to_owned()];
    row.extend(step.role().map(|role| role.label().to_owned()));
    if is_verbose {
        row.extend([step.hosts.clone(), step.describe_effect()]);
    }
    row.push(edit);
    row
}

/// Returns what a step changes, without a repository or a digest that says nothing.
fn difference(step: &Step) -> String {
    let Some(image) = step.image().filter(|_| step.parts_alone().is_none()) else { return out::edit(step) };
    let Values { from, to } = step.values(image.distinct_form());
    if from == to { to } else { format!("{from} → {to}") }
}

/// Returns a row for the tasks with the same fate, below their node.
fn forecast(line: ForecastLine) -> Vec<String> {
    let ForecastLine { fate, tasks, why, .. } = line;
    let text = if why.is_empty() { tasks } else { format!("{tasks}: {why}") };
    vec![format!("     {fate}"), text]
}

/// Returns a row for a part of a rollback, below its step, with the option that decides otherwise.
fn part(part: &PlannedPart) -> Vec<String> {
    let flag = if part.is_taken { "--without" } else { "--with" };
    let option = if part.obstacle.is_some() { String::new() } else { format!(" ({flag} {})", quoted(&part.name())) };
    vec![format!("     {}", part.word), part.detail.clone(), format!("{}{option}", part.fate())]
}
