//! Prints the progress of a change.
//!
//! In a log, such as the output of a CI job, each event gets a line with a timestamp. A terminal shows one progress bar
//! that is redrawn, and keeps only the lines that the outcome will not repeat.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use pinnace_core::change::{
    ChangeAdvance, ChangeEvent, ChangeEventKind, OperatorCommand, Progress, Question, StepPhase, StepProgress, WHOLE,
};
use pinnace_core::diagnosis::last_words::is_stack_frame;
use pinnace_core::plan::{ObjectStep, Plan, Step, StepState};
use pinnace_core::swarm::{CanaryComparison, Naming};
use pinnace_core::text::name_list::join_names;
use pinnace_core::time::Time;
use pinnace_core::timeline::RepairWatch;
use pinnace_pages::outcome::describe_state;
use pinnace_pages::{Doc, Text, Tone};
use tokio::sync::mpsc::UnboundedReceiver;

use crate::cli::connect::session::Session;
use crate::out::{Printer, Stream};

/// How long a wait must last before its reason is printed.
const LONG_WAIT: Duration = Duration::from_secs(10);
/// If a deploy has logged nothing for this long, it logs what it is waiting for.
const SILENCE: Duration = Duration::from_secs(13);
/// How often a log repeats the reason for a wait. Some CI systems kill a job that prints nothing for ten minutes.
const REMINDER: Duration = Duration::from_secs(300);
const BAR: u64 = 20;

/// True if progress is printed as one line per event instead of a progress bar: with `--verbose`, or if stdout cannot
/// redraw a line.
pub(super) fn is_logged(session: &Session) -> bool {
    session.is_verbose || !session.out.medium(Stream::Output).is_live
}

/// Prints a progress line, prefixed with the time of day in UTC.
pub(super) fn log(out: &Printer, at: Time, text: Text) {
    let mut document = Doc::default();
    document.paragraph(Tone::Quiet.of(at.clock(0)) + "  ", text);
    out.print(&document);
}

/// Prints the events of a change and applies them to `progress`, until the channel closes.
pub async fn print(
    session: &Session,
    plan: &Plan,
    settle: Duration,
    events: &mut UnboundedReceiver<ChangeEvent>,
    progress: &mut Progress,
) {
    // The updates of a refresh are printed without blank lines between them.
    if !plan.refresh {
        session.out.gap();
    }
    let mut printer = ProgressPrinter {
        naming: session.out.naming(),
        is_logged: is_logged(session),
        out: &session.out,
        plan,
        is_verbose: session.is_verbose,
        wait: None,
        told_waits: BTreeSet::new(),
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

/// Shows what a command is waiting for, outside the steps of a change. On a terminal, the text replaces the previous
/// status line.
pub(super) fn tell(session: &Session, text: &str) {
    if session.out.is_json {
        return;
    }
    if is_logged(session) {
        log(&session.out, session.cluster.docker.clock().now(), Text::from(text));
    } else {
        session.out.redraw(&(Text::from("  ") + Tone::Quiet.of(text)));
    }
}

/// Awaits `work`. If that takes long, prints "waiting for" and `what` to stderr, and repeats the line periodically.
pub(super) fn awaiting<T>(session: &Session, what: &str, work: impl Future<Output = T>) -> impl Future<Output = T> {
    let mut work = Box::pin(work);
    async move {
        let mut patience = LONG_WAIT;
        loop {
            match tokio::time::timeout(patience, &mut work).await {
                Ok(result) => return result,
                Err(_) => session.out.remark(&format!("waiting for {what}")),
            }
            patience = REMINDER;
        }
    }
}

struct ProgressPrinter<'a> {
    naming: Naming,
    is_logged: bool,
    out: &'a Printer,
    plan: &'a Plan,
    is_verbose: bool,
    wait: Option<CurrentWait>,
    /// The waits that have already been logged, as step index and text. A step's entries are removed when its state
    /// changes.
    told_waits: BTreeSet<(Option<usize>, String)>,
    has_bar: bool,
    last_line: Time,
}

/// What a step or the whole change is currently waiting for.
struct CurrentWait {
    /// The index of the waiting step, or `None` if the whole change is waiting.
    step: Option<usize>,
    text: String,
    since: Time,
}

impl ProgressPrinter<'_> {
    fn name(&self, step: usize) -> String {
        self.plan.steps.get(step).map_or_default(|step| step.named(self.naming))
    }

    fn line(&mut self, at: Time, text: Text) {
        self.last_line = at;
        self.clear_bar();
        if self.is_logged {
            return log(self.out, at, text);
        }
        let mut document = Doc::default();
        document.paragraph(Tone::Quiet.of("  · "), text);
        self.out.print(&document);
    }

    fn event(&mut self, event: &ChangeEvent, progress: &Progress) {
        match &event.kind {
            ChangeEventKind::Tasks { unit, wait: Some(wait), .. } => {
                let (step, text) = (Some(*unit), wait.standalone());
                let known = self.wait.take().filter(|wait| wait.step == step && wait.text == text);
                self.wait = known.or(Some(CurrentWait { step, text, since: event.at }));
            }
            ChangeEventKind::Awaits { text } => {
                // The end of a wait gets no line, but the silence that it explained is over.
                self.last_line = event.at;
                self.wait = (!text.is_empty()).then(|| CurrentWait { step: None, text: text.clone(), since: event.at });
            }
            ChangeEventKind::Unit { unit, .. } => {
                self.wait = None;
                self.told_waits.retain(|(step, _)| *step != Some(*unit));
            }
            ChangeEventKind::Tasks { .. } | ChangeEventKind::Phase { .. } | ChangeEventKind::Noted { .. } => {
                self.wait = None;
            }
            _ => {}
        }
        if let Some(text) = self.describe_news(&event.kind, progress) {
            self.line(event.at, Tone::Plain.prose(text));
        }
        if self.is_logged {
            for line in self.describe_course(&event.kind, progress) {
                self.line(event.at, line);
            }
        }
        if let ChangeEventKind::Asked { question: Question::Held { unit } } = &event.kind
            && let Some(comparison) = &progress.steps[*unit].comparison
        {
            self.clear_bar();
            compare(self.out, comparison);
        }
    }

    fn about(&self, step: usize, text: &str) -> String {
        format!("{}: {text}", self.name(step))
    }

    /// Returns the lines for a routine event, for when progress is printed line by line. A terminal does not need these
    /// lines, because the progress bar and the final outcome give the same information.
    fn describe_course(&self, event: &ChangeEventKind, progress: &Progress) -> Vec<Text> {
        let text = match event {
            ChangeEventKind::Begun { by, .. } => format!("change {} started by {by}", self.plan.change_name()),
            ChangeEventKind::Unit { unit, state } => {
                let (Some(step), Some(progress)) = (self.plan.steps.get(*unit), progress.steps.get(*unit)) else {
                    return Vec::new();
                };
                let is_said = *state == StepState::Failed && progress.failure.is_some() && !self.is_verbose;
                let is_resource = matches!(step.object(), Some(ObjectStep::Create { .. } | ObjectStep::Relabel { .. }));
                if is_resource && *state != StepState::Failed && !self.is_verbose {
                    return Vec::new();
                }
                let only_watches = step.watches_client() || (step.verifies() && !self.is_verbose);
                if is_said || (*state == StepState::Updating && (only_watches || progress.has_relapsed)) {
                    return Vec::new();
                }
                let took = if self.is_verbose { took(progress, Some(step)) } else { String::new() };
                self.about(*unit, &(describe_state(step, progress) + &took))
            }
            ChangeEventKind::Phase { unit, phase, direction } if self.is_verbose => {
                self.about(*unit, &format!("{} …", phase.label_in(self.plan.steps.get(*unit), *direction)))
            }
            ChangeEventKind::Repairs { unit, watch, .. } => self.about(*unit, &RepairWatch::describe(*watch)),
            ChangeEventKind::Failed { unit, why, .. } => {
                let log = progress.steps.get(*unit).into_iter().flat_map(|step| &step.log).filter(|_| !self.is_verbose);
                let log = log.rev().take(1).map(|line| Tone::Quiet.of("control plane: ") + line);
                return [Tone::Bad.of("✖ ") + self.about(*unit, why)].into_iter().chain(log).collect();
            }
            ChangeEventKind::Quoted { output, .. } => {
                let lines = output.iter().filter(|line| self.is_verbose || !is_stack_frame(&line.text));
                return lines.map(|line| Tone::Quiet.of("log: ") + &line.text).collect();
            }
            ChangeEventKind::Logged { unit, text } if self.is_verbose => {
                self.about(*unit, &format!("control plane: {text}"))
            }
            ChangeEventKind::Hold { unit, state } if state.is_released() => self.about(*unit, "continued"),
            ChangeEventKind::Asked { question: Question::Held { unit } } => self.about(*unit, "held"),
            _ => return Vec::new(),
        };
        vec![Text::from(text)]
    }

    /// Returns the line for an unexpected event, which is printed on a terminal too. Returns `None` for a routine
    /// event.
    fn describe_news(&self, event: &ChangeEventKind, progress: &Progress) -> Option<String> {
        Some(match event {
            ChangeEventKind::Trouble { text } if text.is_empty() => return None,
            // Before the change has begun, the only such event is the end of a canary hold. The plan announced that, so
            // it is not a problem.
            ChangeEventKind::Trouble { text } if progress.begun.is_none() => format!("{text} …"),
            ChangeEventKind::Trouble { text } => format!("problem: {text}"),
            // A terminal gets the failure only with the outcome, and these notes must follow the failure.
            ChangeEventKind::Noted { unit, text }
                if !self.is_logged && progress.steps.get(*unit)?.notes_after_failure.contains(text) =>
            {
                return None;
            }
            ChangeEventKind::Noted { unit, text } => self.about(*unit, text),
            ChangeEventKind::Ordered { order: OperatorCommand::Detach } if progress.held().is_some() => return None,
            ChangeEventKind::Ordered { order: OperatorCommand::Detach } => "leaving the change unfinished".to_owned(),
            ChangeEventKind::Ordered { order: OperatorCommand::Stop } => "no further step will start".to_owned(),
            ChangeEventKind::Ordered { order: OperatorCommand::KeepAsIs } => {
                "keeping the services as they are".to_owned()
            }
            ChangeEventKind::Ordered { order } => format!("decision: {}", order.code()),
            ChangeEventKind::Lost { why } => format!("lost control of the change: {why}"),
            _ => return None,
        })
    }

    /// Logs the reason for the current wait, once. A single step's wait is logged only after [`LONG_WAIT`], except with
    /// `--verbose`.
    fn tell_wait(&mut self, now: Time) {
        let is_due = |wait: &&CurrentWait| wait.step.is_none() || self.is_verbose || now.since(wait.since) >= LONG_WAIT;
        if self.is_logged
            && let Some(wait) = self.wait.as_ref().filter(is_due)
            && self.told_waits.insert((wait.step, wait.text.clone()))
        {
            self.line(now, Text::from(self.describe_wait(wait)));
        }
    }

    fn describe_wait(&self, wait: &CurrentWait) -> String {
        wait.step.map_or_else(|| wait.text.clone(), |step| self.about(step, &wait.text))
    }

    /// Logs what a deploy is waiting for, if the log has been silent for a while and does not mention that wait yet.
    fn break_silence(&mut self, progress: &Progress, now: Time) {
        let silence = now.since(self.last_line);
        if self.plan.deploy.is_none()
            || self.has_bar
            || !self.is_logged
            || progress.ended.is_some()
            || silence < SILENCE
        {
            return;
        }
        let mut waits = Vec::new();
        for (at, step) in progress.steps.iter().enumerate().filter(|(_, step)| step.state.is_open()) {
            let text = match (&step.wait, step.phases.last()) {
                (Some(wait), _) => wait.standalone(),
                (None, Some((StepPhase::Settle, _))) => "watching for crashes".to_owned(),
                _ if step.state == StepState::Updating => "still updating".to_owned(),
                _ => continue,
            };
            waits.push((Some(at), text));
        }
        if waits.is_empty() {
            let text = if progress.awaited.is_empty() { "waiting for Docker" } else { &progress.awaited };
            waits.push((None, text.to_owned()));
        }

        let mut lines: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (step, text) in waits {
            let is_new = self.told_waits.insert((step, text.clone()));
            if is_new || silence >= REMINDER {
                lines.entry(text).or_default().extend(step.map(|step| self.name(step)));
            }
        }
        for (text, names) in lines {
            let line = if names.is_empty() { text } else { format!("{}: {text}", join_names(&names, 4)) };
            self.line(now, Text::from(line));
        }
    }

    fn draw_bar(&mut self, progress: &Progress, times: (Time, Duration)) {
        if !self.out.medium(Stream::Output).is_live || progress.ended.is_some() {
            return;
        }
        let share = ChangeAdvance::of(self.plan, progress, times).share;
        let cells = |count: u64| usize::try_from(count).unwrap_or(0);
        let full = cells(share * BAR / WHOLE);
        let state = if let Some(failed) = progress.steps.iter().position(|step| step.failure.is_some()) {
            Tone::Bad.of(format!("✖ {} failed", self.name(failed)))
        } else {
            let bar = Tone::Good.of("━".repeat(full)) + Tone::Quiet.of("─".repeat(cells(BAR).saturating_sub(full)));
            bar + format!(" {:>3} %", share * 100 / WHOLE)
        };
        let mut open = progress.steps.iter().enumerate().filter(|(_, step)| step.ended.is_none());
        let phase = open.find_map(|(at, step)| {
            Some(self.about(at, step.phases.last()?.0.label_in(self.plan.steps.get(at), step.direction)))
        });
        let doing = self.wait.as_ref().map(|wait| self.describe_wait(wait)).or(phase).unwrap_or_default();
        self.out.redraw(&(Text::from("  ") + state + "  " + Tone::Quiet.of(doing)));
        self.has_bar = true;
    }

    fn clear_bar(&mut self) {
        if std::mem::take(&mut self.has_bar) {
            self.out.redraw(&Text::default());
        }
    }
}

/// Prints the comparison between a held canary's new tasks and the service's old tasks.
pub fn compare(out: &Printer, comparison: &CanaryComparison) {
    let mut document = Doc::default();
    for line in comparison.lines() {
        document.paragraph("    ", line);
    }
    for line in &comparison.last_lines {
        document.paragraph(Tone::Quiet.of("    canary's log: "), line);
    }
    out.print(&document);
}

/// Formats the duration of each phase of a step, such as ` (update 0.1 s, starting 6.2 s)`. Empty while a phase is
/// still running.
fn took(step: &StepProgress, planned: Option<&Step>) -> String {
    let mut phases = Vec::new();
    for (phase, _, took) in step.steps() {
        let Some(took) = took else { return String::new() };
        phases.push(format!("{} {:.1} s", phase.label_in(planned, step.direction), took.as_secs_f64()));
    }
    if phases.is_empty() { String::new() } else { format!(" ({})", phases.join(", ")) }
}
