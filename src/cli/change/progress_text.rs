//! The progress of a change for people: one line for each thing that happened, and a bar on a terminal.

use std::collections::BTreeMap;
use std::time::Duration;

use pinnace_core::change::{
    ChangeAdvance, ChangeEvent, ChangeEventKind, OperatorCommand, Progress, Question, StepPhase, StepProgress, WHOLE,
};
use pinnace_core::plan::{Plan, Step, StepState};
use pinnace_core::swarm::Comparison;
use pinnace_core::text::name_list::join_names;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::Time;
use pinnace_core::timeline::RepairWatch;
use tokio::sync::mpsc::UnboundedReceiver;

use crate::cli::connect::session::Session;
use crate::out::{Out, standard_output};

/// The time after which the reason for a wait is worth a line.
const LONG_WAIT: Duration = Duration::from_secs(10);
/// The longest silence of a deploy in a log.
const SILENCE: Duration = Duration::from_secs(13);
const BAR: u64 = 20;
/// The width of the time before each line.
const CLOCK: usize = 10;

/// Prints the events of a change until there are no more, and applies them to its progress.
pub async fn print(
    session: &Session,
    plan: &Plan,
    settle: Duration,
    events: &mut UnboundedReceiver<ChangeEvent>,
    progress: &mut Progress,
) {
    let mut printer = Printer {
        out: &session.out,
        plan,
        is_verbose: session.is_verbose,
        wait: None,
        has_bar: false,
        last_line: session.cluster.docker.clock().now(),
    };
    let mut ticks = tokio::time::interval(Duration::from_secs(1));
    loop {
        tokio::select! {
            biased;
            event = events.recv() => {
                let Some(event) = event else { return printer.clear_bar() };
                progress.apply(&event);
                printer.event(&event, progress);
            }
            _ = ticks.tick() => {}
        }
        let now = session.cluster.docker.clock().now();
        printer.tell_wait(now);
        printer.break_silence(progress, now);
        printer.draw_bar(progress, (now, settle));
    }
}

/// Says again and again what a deploy waits for, until that is over.
pub(super) fn awaiting<T>(session: &Session, what: &str, work: impl Future<Output = T>) -> impl Future<Output = T> {
    let mut work = Box::pin(work);
    async move {
        loop {
            match tokio::time::timeout(LONG_WAIT, &mut work).await {
                Ok(result) => return result,
                Err(_) => session.out.note(&clean(&format!("waiting for {what}"))),
            }
        }
    }
}

struct Printer<'a> {
    out: &'a Out,
    plan: &'a Plan,
    is_verbose: bool,
    wait: Option<Wait>,
    has_bar: bool,
    last_line: Time,
}

/// What a step waits for.
struct Wait {
    text: String,
    since: Time,
    is_told: bool,
}

impl Printer<'_> {
    fn name(&self, step: usize) -> &str {
        self.plan.steps.get(step).map_or("", |step| step.name.as_str())
    }

    fn line(&mut self, at: Time, text: &str) {
        self.last_line = at;
        self.clear_bar();
        self.out.entry(CLOCK, &format!("{}  {text}", at.clock(0)));
    }

    fn event(&mut self, event: &ChangeEvent, progress: &Progress) {
        match &event.kind {
            ChangeEventKind::Tasks { unit, wait: Some(wait), .. } => {
                let text = format!("{}: {}", self.name(*unit), wait.standalone());
                let known = self.wait.take().filter(|wait| wait.text == text);
                self.wait = known.or(Some(Wait { text, since: event.at, is_told: false }));
            }
            ChangeEventKind::Tasks { .. } | ChangeEventKind::Unit { .. } | ChangeEventKind::Phase { .. } => {
                self.wait = None;
            }
            _ => {}
        }
        if let Some(text) = self.describe(&event.kind, progress) {
            self.line(event.at, &text);
        }
        match &event.kind {
            ChangeEventKind::Failed { hint, .. } => self.out.entry(CLOCK, &format!("{:CLOCK$}hint: {hint}", "")),
            ChangeEventKind::Quoted { output, .. } => {
                self.clear_bar();
                for line in output {
                    self.out.entry(CLOCK, &format!("{:CLOCK$}log: {}", "", line.text));
                }
            }
            ChangeEventKind::Asked { question: Question::Held { unit } } => {
                progress.steps[*unit].comparison.iter().for_each(|comparison| compare(self.out, comparison));
            }
            _ => {}
        }
    }

    /// Returns the line for an event; `None` if it is not worth one.
    fn describe(&self, event: &ChangeEventKind, progress: &Progress) -> Option<String> {
        let (plan, about) = (self.plan, |step: &usize, text: &str| format!("{}: {text}", self.name(*step)));
        Some(match event {
            ChangeEventKind::Begun { by, .. } => format!("change {}, by {by}", plan.change_name()),
            ChangeEventKind::Unit { unit, state } => {
                let step = progress.steps.get(*unit)?;
                if *state == StepState::Failed && step.failure.is_some() && !self.is_verbose {
                    return None;
                }
                if *state == StepState::Updating && plan.steps.get(*unit)?.watches_client() {
                    return None;
                }
                let took = if self.is_verbose { took(step, plan.steps.get(*unit)) } else { String::new() };
                let checked = step.checked.as_ref().filter(|_| *state == StepState::Done);
                if let Some((checked, doubt)) = checked.zip(step.doubt.as_ref()) {
                    return Some(about(unit, &format!("{doubt}; {checked}")));
                }
                let checked = checked.map(|text| format!(": {text}")).unwrap_or_default();
                about(unit, &format!("{}{took}{checked}", plan.steps.get(*unit)?.state_word(*state, step.is_refused)))
            }
            ChangeEventKind::Phase { unit, phase, direction } if self.is_verbose => {
                about(unit, &format!("{} …", phase.label_in(plan.steps.get(*unit), *direction)))
            }
            ChangeEventKind::Repairs { unit, watch, .. } => about(unit, &RepairWatch::describe(*watch)),
            ChangeEventKind::Failed { unit, why, .. } => about(unit, &format!("failed: {why}")),
            ChangeEventKind::Trouble { text } if text.is_empty() => return None,
            // Only the end of a hold comes before the claim, and the plan has shown it.
            ChangeEventKind::Trouble { text } if progress.begun.is_none() => {
                format!("{text} …")
            }
            ChangeEventKind::Trouble { text } => format!("problem: {text}"),
            ChangeEventKind::Noted { unit, text } => about(unit, &format!("note: {text}")),
            ChangeEventKind::Logged { unit, text } => about(unit, &format!("control plane: {text}")),
            ChangeEventKind::Hold { unit, state } if state.is_released() => about(unit, "released"),
            ChangeEventKind::Asked { question: Question::Held { unit } } => about(unit, "held"),
            ChangeEventKind::Ordered { order: OperatorCommand::Detach } if progress.held().is_some() => return None,
            ChangeEventKind::Ordered { order: OperatorCommand::Detach } => "leaving the change unfinished".to_owned(),
            ChangeEventKind::Ordered { order: OperatorCommand::Stop } => "no further step will start".to_owned(),
            ChangeEventKind::Ordered { order } => format!("order: {}", order.label()),
            ChangeEventKind::Lost { why } => format!("lost the claim: {why}"),
            ChangeEventKind::Ended { text, .. } => text.clone(),
            ChangeEventKind::Phase { .. }
            | ChangeEventKind::Tasks { .. }
            | ChangeEventKind::Checked { .. }
            | ChangeEventKind::Asked { .. }
            | ChangeEventKind::Preferred { .. }
            | ChangeEventKind::Halted { .. }
            | ChangeEventKind::Quoted { .. }
            | ChangeEventKind::Withdrawn
            | ChangeEventKind::Hold { .. }
            | ChangeEventKind::Announced { .. }
            | ChangeEventKind::Compared { .. } => return None,
        })
    }

    /// Prints the reason for a wait once it has lasted.
    fn tell_wait(&mut self, now: Time) {
        let is_due = |wait: &&mut Wait| !wait.is_told && (self.is_verbose || now.since(wait.since) >= LONG_WAIT);
        if let Some(wait) = self.wait.as_mut().filter(is_due) {
            wait.is_told = true;
            let text = wait.text.clone();
            self.line(now, &text);
        }
    }

    /// Says what a deploy waits for, where no bar does.
    fn break_silence(&mut self, progress: &Progress, now: Time) {
        if self.plan.deploy.is_none() || self.has_bar || progress.ended.is_some() || now.since(self.last_line) < SILENCE
        {
            return;
        }
        let mut waits: BTreeMap<String, Vec<&str>> = BTreeMap::new();
        for (at, step) in progress.steps.iter().enumerate().filter(|(_, step)| step.state.is_open()) {
            let what = match (&step.wait, step.phases.last()) {
                (Some(wait), _) => wait.standalone(),
                (None, Some((StepPhase::Settle, _))) => "waiting: the tasks run, and have to stay up".to_owned(),
                _ => continue,
            };
            waits.entry(what).or_default().push(self.name(at));
        }
        let mut lines: Vec<String> =
            waits.iter().map(|(what, names)| format!("{}: {what}", join_names(names, 4))).collect();
        lines.extend(lines.is_empty().then(|| "waiting for the manager".to_owned()));
        for line in &lines {
            self.line(now, line);
        }
        self.wait.iter_mut().for_each(|wait| wait.is_told = true);
    }

    /// Draws the bar in the terminal's last line, with the cursor at its beginning.
    fn draw_bar(&mut self, progress: &Progress, times: (Time, Duration)) {
        let is_capable = std::env::var_os("TERM").is_none_or(|name| name != "dumb");
        let Some(columns) = self.out.columns().filter(|_| is_capable && progress.ended.is_none()) else { return };
        let share = ChangeAdvance::of(self.plan, progress, times).share;
        let bar: String = (0..BAR).map(|cell| if cell < share * BAR / WHOLE { '━' } else { '─' }).collect();
        let mut steps = progress.steps.iter().enumerate().filter(|(_, step)| step.ended.is_none());
        let phase = steps.find_map(|(at, step)| Some(format!("{}: {}", self.name(at), step.phases.last()?.0.label())));
        let doing = self.wait.as_ref().map(|wait| wait.text.clone()).or(phase).unwrap_or_default();
        let line = format!("{bar} {:>3} %  {}", share * 100 / WHOLE, clean(&doing));
        standard_output::write(&format!("\x1b[K{}\r", pinnace_tui::wrap::end(&line, columns - 1)));
        self.has_bar = true;
    }

    fn clear_bar(&mut self) {
        if std::mem::take(&mut self.has_bar) {
            standard_output::write("\x1b[K");
        }
    }
}

/// Prints the new tasks of a hold beside the old ones.
pub fn compare(out: &Out, comparison: &Comparison) {
    comparison.lines().for_each(|line| out.line(&format!("    {line}")));
    comparison.last_lines.iter().for_each(|line| out.line(&format!("    new task: {line}")));
}

/// Formats the phases of a step: ` (update 0.1 s, starting 6.2 s)`; empty while one is running.
fn took(step: &StepProgress, planned: Option<&Step>) -> String {
    let mut phases = Vec::new();
    for (phase, _, took) in step.steps() {
        let Some(took) = took else { return String::new() };
        phases.push(format!("{} {:.1} s", phase.label_in(planned, step.direction), took.as_secs_f64()));
    }
    if phases.is_empty() { String::new() } else { format!(" ({})", phases.join(", ")) }
}
