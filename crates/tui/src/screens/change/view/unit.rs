//! The view of one step of a change: its images and state, its steps with their durations, and its tasks.

use std::time::Duration;

use pinnace_core::change::{Question, StepPhase, StepProgress, TaskLine};
use pinnace_core::diagnosis::cause::diagnose;
use pinnace_core::plan::{Direction, Plan, Step, StepAction, StepState, TaskWords, Values};
use pinnace_core::reference::image_at;
use pinnace_core::swarm::NodeState;
use pinnace_core::swarm::logs::LogOrigin;
use pinnace_core::text::problem::Problem;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::age;
use pinnace_core::timeline::RepairWatch;
use ratatui::text::Line;

use crate::action::KeyContext;
use crate::config::StyleRole;
use crate::model::changes::FailedTaskLog;
use crate::screens::change::view::{ChangeView, span};
use crate::widgets::detail_lines::DetailLines;
use crate::widgets::line_builder::{ascii, plain_line, wrapped_lines};
use crate::widgets::unit_details::{self, StepView};
use crate::widgets::{diagnosis, hint, symbols};
use crate::wrap::{end, middle, right, width};

/// The height from which the details have room for the last changes of a service.
const TALL: u16 = 45;
/// The word for a step that no client watches.
const IN_DOUBT: &str = "unknown";

/// The word for a step whose change was closed before the update ended.
const UNFOLLOWED: &str = "not followed to its end";

/// The most lines that are shown of the log of a task that still ran when its step failed.
const QUOTED_LINES: usize = 4;

impl ChangeView<'_> {
    /// Adds the lines of a step: its images and state, its steps, its notes, and its tasks while it has the focus.
    pub(crate) fn unit(&self, at: usize, step: &StepProgress, focus: bool, lines: &mut Vec<Line<'static>>) {
        let planned = self.unit_of(at);
        let (sign, role) = symbols::unit(step.state, ascii(self.model));
        let mut pen = self.pen();
        let does = self.does(at);
        let is_over = self.seen.has_ended() && matches!(step.state, StepState::Updating | StepState::RollingBack);
        let (sign, role) = if is_over || step.is_too_early() { ("?", StyleRole::Waiting) } else { (sign, role) };
        pen.gap(1).put(if does { role } else { StyleRole::Dim }, if does { sign } else { "·" });
        pen.put(StyleRole::Dim, &format!("{:>3}", at + 1)).gap(2);
        let name = planned.map_or_else(|| "service".to_owned(), Step::short_name);
        let cells = self.names;
        pen.column(if does { StyleRole::Text } else { StyleRole::Dim }, &middle(&name, cells), cells + 2);
        if !does {
            let is_blocked = planned.is_some_and(|step| step.action == StepAction::Blocked);
            pen.put(StyleRole::Dim, if is_blocked { "left out: an error blocks it" } else { "no change" });
            lines.push(pen.line());
            return;
        }
        if let Some(planned) = planned {
            let room = pen.room().saturating_sub(12);
            pen.put(StyleRole::Dim, &self.way(planned, step, room));
        }
        let word = match step.state {
            // No client watches the change, so it is unknown whether the engine accepted the post.
            StepState::Updating
                if step.hold.stands() && (self.seen.progress.asking.is_some() || self.seen.is_left_open()) =>
            {
                "held"
            }
            StepState::Updating | StepState::RollingBack if self.seen.is_left_open() => IN_DOUBT,
            StepState::Updating | StepState::RollingBack if self.seen.has_ended() => UNFOLLOWED,
            StepState::Untouched if self.seen.progress.ended.is_none() => "not started",
            _ if step.is_too_early() => "too early",
            state => &state.word(step.is_refused).replace('-', " "),
        };
        pen.until(self.room.saturating_sub(width(word))).put(role, word);
        lines.push(pen.line());

        let asked = || self.model.clusters[self.screen.cluster].facts.comparison(&planned?.comparison_query()?);
        let comparison = step.comparison.as_ref().or_else(asked).filter(|_| word == "held");
        if !step.phases.is_empty() && comparison.is_none() {
            lines.push(self.steps(planned, step));
        }
        if let Some(checked) = step.checked.as_ref().filter(|_| step.state == StepState::Done) {
            self.below(StyleRole::Text, checked, lines);
            step.doubt.iter().for_each(|doubt| self.below(StyleRole::Warning, doubt, lines));
        } else if let Some(watch) = step.watch.filter(|_| step.state == StepState::Updating) {
            self.below(StyleRole::Dim, &RepairWatch::describe(watch), lines);
        }
        if (word == IN_DOUBT || word == UNFOLLOWED || (word == "held" && comparison.is_none()))
            && let Some(now) = planned.and_then(|planned| self.present(planned))
        {
            self.below(StyleRole::Text, &now, lines);
        }
        for note in &step.notes {
            let note = hint::clause(note, &self.model.config.keymap, KeyContext::Change);
            self.below(StyleRole::Waiting, &format!("note: {note}"), lines);
        }
        if let Some(Problem { why, hint }) = &step.failure
            && !matches!(self.seen.progress.asking, Some(Question::Failed { unit } | Question::Superseded { unit }) if unit == at)
        {
            self.below(StyleRole::Failing, &clean(why), lines);
            self.below(StyleRole::Hint, &hint::text(hint, &self.model.config.keymap, KeyContext::Change), lines);
        }
        if let Some(comparison) = comparison {
            let last = comparison.last_lines.iter().map(|line| (StyleRole::Dim, format!("canary's log: {line}")));
            for (role, text) in comparison.lines().map(|line| (StyleRole::Text, line)).chain(last) {
                lines.push(plain_line(self.model.theme(), self.room, 7, role, &text));
            }
        } else if focus && step.ended.is_none() {
            step.log
                .iter()
                .for_each(|line| self.below(StyleRole::Dim, &format!("control plane: {}", clean(line)), lines));
            self.in_work(at, step, lines);
        }
        if let Some(failed) = self.screen.failed.as_ref().filter(|failed| focus && failed.unit == at) {
            if step.failure.is_some() {
                self.cause(planned, lines);
            }
            self.failed_task(failed, lines);
        } else if focus {
            for line in &step.output[step.output.len().saturating_sub(QUOTED_LINES)..] {
                let role = if line.is_error { StyleRole::Failing } else { StyleRole::Dim };
                self.below(role, &format!("log: {}", line.text), lines);
            }
        }
    }

    /// Adds the details beside the list: what a step changes, and the tasks of its service.
    pub(super) fn details(&self, lines: &mut DetailLines<'_>, plan: &Plan, (at, planned): (usize, &Step)) {
        unit_details::add_unit(lines, self.model, plan, planned, StepView::Applied);
        // The tasks of a step in work are listed below it. Those of the cluster were read earlier, and could contradict them.
        let steps = &self.seen.progress.steps;
        if !steps.get(at).is_some_and(|step| step.ended.is_none() && !step.tasks.is_empty()) {
            unit_details::add_present_tasks(lines, self.model, self.screen.cluster, planned);
        }
        if self.model.size.height >= TALL {
            unit_details::add_past(lines, self.model, (self.screen.cluster, plan), planned);
        }
    }

    /// Adds the last words and the first suspect, unless another change has followed.
    fn cause(&self, planned: Option<&Step>, lines: &mut Vec<Line<'static>>) {
        let one = &self.model.clusters[self.screen.cluster];
        let newest = one.world.history(&self.screen.group).newest_first().next();
        let is_newest = self.seen.entry.zip(newest).is_none_or(|(own, newest)| own.slot.seq == newest.slot.seq);
        if is_newest
            && let Some(found) =
                planned.and_then(|step| diagnose(&one.world, &one.facts, one.world.services.get(step.service()?.id)?))
        {
            if let Some(words) = &found.last_words {
                self.below(diagnosis::role(found.log_label()), &format!("{}: {words}", found.log_label()), lines);
            }
            if let Some(first) = found.suspects.first() {
                self.below(StyleRole::Text, &first.headline(), lines);
            }
        }
    }

    /// Adds the last log lines of the first task that failed.
    fn failed_task(&self, failed: &FailedTaskLog, lines: &mut Vec<Line<'static>>) {
        let name = &failed.name;
        let failed_first = if failed.is_first { "failed first" } else { "failed" };
        let entries = match &failed.lines {
            None => return self.below(StyleRole::Dim, &format!("reading the log of {name} …"), lines),
            Some(Err(why)) => {
                let error = if failed.error.is_empty() { "failed" } else { &failed.error };
                self.below(StyleRole::Text, &format!("{name}: {error}"), lines);
                return self.below(StyleRole::Waiting, &format!("its log cannot be read: {}", clean(why)), lines);
            }
            Some(Ok(entries)) if entries.is_empty() => {
                return self.below(StyleRole::Dim, &format!("{name} {failed_first}, and wrote no log"), lines);
            }
            Some(Ok(entries)) => entries,
        };
        self.below(StyleRole::Dim, &format!("{name} {failed_first}; its last lines:"), lines);
        let most = if self.model.size.height < 30 { 4 } else { 10 };
        for entry in entries.iter().skip(entries.len().saturating_sub(most)) {
            let mut pen = self.pen();
            let clock = entry.at.map(|at| at.clock(self.model.offset)).unwrap_or_default();
            pen.gap(7).column(StyleRole::Dim, &clock, 9);
            let mark = if entry.origin == LogOrigin::Out { "  " } else { "! " };
            pen.put(StyleRole::Waiting, mark).put(StyleRole::Text, entry.text.as_str());
            lines.push(pen.line());
        }
    }

    /// Describes what the engine reports now about the service of a step; `None` for a node.
    pub(super) fn present(&self, planned: &Step) -> Option<String> {
        let world = &self.model.clusters[self.screen.cluster].world;
        let service = world.services.get(planned.service()?.id)?;
        let update = service.update.as_ref().map(|update| match clean(&update.message) {
            text if text.is_empty() => format!("update {}", update.state),
            text => text,
        });
        let update = update.map(|text| format!(" · Docker: {text}")).unwrap_or_default();
        let tasks = world.health(&service.id).map(|health| format!(" · {}/{} running", health.fresh, health.desired));
        Some(format!("now on {}{update}{}", image_at(service.image()), tasks.unwrap_or_default()))
    }

    /// Formats `from → to` in the step's current direction; if that is too long, only `→ to`.
    fn way(&self, planned: &Step, step: &StepProgress, room: usize) -> String {
        let arrow = symbols::arrow(ascii(self.model));

        let Values { from, to } = planned.values(image_at);
        let (from, to) = if step.direction == Direction::Forward { (from, to) } else { (to, from) };
        if planned.rewrite().is_some() || planned.object().is_some() {
            let undo = if step.direction == Direction::Forward { "" } else { "undo: " };
            return end(&format!("{undo}{}", planned.change_lines().join(" · ").replace('→', arrow)), room);
        }
        if let Some(parts) = planned.parts_alone() {
            let which = if step.direction == Direction::Forward { "earlier" } else { "replaced" };
            return middle(&format!("{which} {parts}"), room);
        }
        if planned.image().is_some_and(|image| image.keeps_image() && image.restore().is_none()) {
            return middle(&format!("redeploy {to}"), room);
        }
        if from == to {
            return middle(&to, room);
        }
        let whole = format!("{from} {arrow} {to}");
        if width(&whole) <= room { whole } else { middle(&format!("{arrow} {to}"), room) }
    }

    /// Builds the line of steps: the finished ones with their durations, the current one, and those to come.
    fn steps(&self, planned: Option<&Step>, step: &StepProgress) -> Line<'static> {
        let mut pen = self.pen();
        let failed = step.is_refused || matches!(step.state, StepState::Failed | StepState::Superseded);
        let back = step.direction == Direction::Back;
        // With its label, the line of a rollback needs the room of the indentation on a narrow screen.
        let is_tight = back && self.room < 100;
        pen.gap(if is_tight { 2 } else { 7 });
        if back {
            pen.put(StyleRole::Dim, "rolling back:").gap(if is_tight { 1 } else { 2 });
        }
        let steps = step.steps();
        // The image of a rollback ran here before, and another number of replicas has none: there is no verify step.
        let verifies =
            !back && planned.is_none_or(|planned| planned.action == StepAction::Update && planned.image().is_some());
        let is_shown = |phase: &StepPhase| {
            // A step that an ended step did not need is not open.
            let is_open = step.ended.is_none() || steps.iter().any(|(known, ..)| known == phase);
            is_open && (verifies || *phase != StepPhase::Verify)
        };
        for phase in StepPhase::ALL.into_iter().filter(is_shown) {
            let label = phase.label_in(planned, step.direction);
            match steps.iter().rev().find(|(known, ..)| *known == phase) {
                None => pen.put(StyleRole::Dim, &format!("{} {label}", self.sign("·", "."))),
                Some((_, from, Some(took))) if !(failed && step.ended.is_some_and(|end| end.since(*from) == *took)) => {
                    let took = if took.as_secs() == 0 { String::new() } else { format!(" {}", short(*took)) };
                    pen.put(StyleRole::Ok, self.sign("✓", "+"))
                        .put(StyleRole::Text, &format!(" {label}"))
                        .put(StyleRole::Dim, &took)
                }
                Some((_, from, over)) => {
                    let (sign, role) = if failed {
                        (self.sign("✖", "x"), StyleRole::Failing)
                    } else {
                        (self.sign("◐", ">"), StyleRole::Updating)
                    };
                    let since = span(over.unwrap_or_else(|| self.model.now.since(*from)));
                    pen.put(role, sign).put(role, &format!(" {label} {since}"))
                }
            };
            pen.gap(if self.room < 100 { 1 } else { 3 });
        }
        pen.line()
    }

    /// Adds the live details of the current step: the engine's update status, what it waits for, and its tasks.
    fn in_work(&self, at: usize, unit: &StepProgress, lines: &mut Vec<Line<'static>>) {
        if !unit.update.is_empty() && !unit.update.ends_with("update in progress") {
            self.below(StyleRole::Dim, &format!("Docker: {}", clean(&unit.update)), lines);
        }
        // An open question about the step already shows this text above.
        if let Some(wait) = &unit.wait
            && self.seen.progress.asking != Some(Question::Stuck { unit: at })
        {
            self.below(StyleRole::Text, &clean(&wait.to_string()), lines);
        }
        let began = unit.steps().first().map(|(_, from, _)| *from);
        // What ended before the step began has nothing to do with it.
        let is_old = |task: &&TaskLine| task.is_over() && task.since.zip(began).is_some_and(|(end, began)| end < began);
        let marks = self.unit_of(at).map_or(TaskWords::REPLACED, |step| step.task_words(unit.direction));
        for task in unit.tasks.iter().filter(|task| !is_old(task)).take(self.tasks) {
            // A rollback leaves alone what the update had not reached. The two times are of different clocks.
            let before = task.since.zip(began).map(|(since, began)| began.since(since));
            let is_kept = !task.is_over() && before.is_some_and(|before| before > CLOCK_DIFFERENCE);
            lines.push(match self.with_node_down(task) {
                Some(lost) => self.task(&lost, TaskWords { target: "", other: "" }),
                None => self.task(task, if is_kept { TaskWords { target: "stays", ..marks } } else { marks }),
            });
        }
    }

    /// Returns what is known of a task whose node is down: the engine keeps the last state that the node reported.
    fn with_node_down(&self, task: &TaskLine) -> Option<TaskLine> {
        let world = &self.model.clusters[self.screen.cluster].world;
        let is_down = world.nodes.values().any(|node| node.state == NodeState::Down && node.hostname == task.node);
        if !is_down || task.is_over() {
            return None;
        }
        Some(TaskLine { state: "not known".into(), since: None, error: "node down".into(), ..task.clone() })
    }

    /// Builds the line of a task, marked by whether it is what the step leads to, in either direction.
    fn task(&self, task: &TaskLine, marks: TaskWords) -> Line<'static> {
        let mut pen = self.pen();
        let slot = task.slot.map(|slot| format!("slot {slot}")).unwrap_or_default();
        let service = clean(&task.service);
        let text = if task.fresh { StyleRole::Text } else { StyleRole::Dim };
        let mark = if task.fresh { marks.target } else { marks.other };
        pen.gap(7).column(StyleRole::Dim, mark, 7);
        if service.is_empty() {
            pen.column(StyleRole::Dim, &slot, 9);
        } else {
            pen.column(StyleRole::Text, &middle(&service, 24), 25);
        }
        pen.column(text, &clean(task.word()), 11).column(text, &middle(&clean(&task.node), 16), 17);
        let span = task.since.map(|at| age(self.model.now.since(at)));
        let since = span.map(|span| if task.is_over() { format!("{span} ago") } else { format!("for {span}") });
        let since = since.unwrap_or_default();
        pen.put(StyleRole::Dim, &right(&since, 8)).gap(2).put(StyleRole::Failing, &clean(&task.error)).line()
    }

    fn below(&self, role: StyleRole, text: &str, lines: &mut Vec<Line<'static>>) {
        lines.extend(wrapped_lines(self.model.theme(), self.room, 7, role, text));
    }
}

/// The most that the clocks of a manager and of this machine are expected to differ.
const CLOCK_DIFFERENCE: Duration = Duration::from_secs(60);

/// Formats the duration of a step: `0.2s`, `01:12`.
fn short(took: Duration) -> String {
    if took < Duration::from_secs(10) { format!("{:.1}s", took.as_secs_f64()) } else { span(took) }
}
