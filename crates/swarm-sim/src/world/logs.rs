//! Generates task logs from each task's behaviour. Nothing is stored, and every read produces the same lines.

use super::World;
use super::dependencies::variable;
use super::images::Behaviour;
use super::model::{Id, Task, TaskSlot, TaskState};
use super::time::{Nanos, SECOND};

/// The engine splits longer log lines into pieces of this many bytes.
const PIECE: usize = 16 << 10;

/// A line of a task's log, or one piece of a line that the engine has split.
#[derive(Clone, Debug)]
pub struct LogLine {
    pub at: Nanos,
    /// The stream: 1 is standard output, 2 is standard error.
    pub stream: u8,
    pub text: String,
    /// True if the line continues in the next piece.
    pub is_partial: bool,
}

impl World {
    /// Returns the last `most` lines that a task has logged since the time `from`, oldest first.
    pub fn lines(&self, task: &Task, from: Nanos, most: usize) -> Vec<LogLine> {
        let mut lines = self.written(task, from, most);
        lines.retain(|line| line.at >= from);
        lines.drain(..lines.len().saturating_sub(most));
        lines
    }

    fn written(&self, task: &Task, from: Nanos, most: usize) -> Vec<LogLine> {
        if task.spec.value.pointer("/TaskTemplate/LogDriver/Name").is_some_and(|driver| driver == "none") {
            return Vec::new();
        }
        let Some(began) = task.started else { return Vec::new() };
        let slot = match &task.slot {
            TaskSlot::Nth(number) => number.to_string(),
            TaskSlot::On(node) => node.to_string(),
        };
        let ended = if task.is_alive() { self.now } else { task.since };
        let line = |at: Nanos, stream: u8, text: String| LogLine { at, stream, text, is_partial: false };
        let mut lines = vec![line(began, 1, format!("starting {} (slot {slot})", task.spec.image))];
        lines.extend(task.output.iter().flat_map(|(text, _)| text.lines()).map(|text| line(began, 1, text.to_owned())));
        match self.behaviour(task) {
            Behaviour::Exit { code, .. } if task.state == TaskState::Failed => {
                let words = variable(&task.spec, "SIM_LAST_WORDS").map(str::to_owned);
                lines.push(line(ended, 2, words.unwrap_or_else(|| format!("fatal: giving up with code {code}"))));
            }
            Behaviour::Exit { .. } if task.state == TaskState::Complete => {
                lines.push(line(ended, 1, "done".to_owned()));
            }
            // A task that is stopped before its own exit logs nothing more.
            Behaviour::Exit { .. } => {}
            Behaviour::Chatty(every) if every > 0 => {
                let count = ended.saturating_sub(began) / every;
                let most = Nanos::try_from(most).unwrap_or(Nanos::MAX);
                // The log may have thousands of lines, so generate only the requested ones.
                let first = count.saturating_sub(most).max(from.saturating_sub(began) / every).saturating_sub(1);
                lines.extend((first..count).map(|nth| line(began + (nth + 1) * every, 1, format!("line {nth}"))));
            }
            Behaviour::Erring => {
                let seconds = (1..=ended.saturating_sub(began) / SECOND).rev().take(most).collect::<Vec<_>>();
                let error = |nth: &Nanos| line(began + nth * SECOND, 2, "ERROR KeyError: 'tax'".to_owned());
                lines.extend(seconds.iter().rev().map(error));
            }
            Behaviour::LongLines(length) => {
                let text = format!("{}end", "x".repeat(length.saturating_sub(3)));
                let times = (1..=ended.saturating_sub(began) / (10 * SECOND)).map(|nth| began + nth * 10 * SECOND);
                for at in times.filter(|at| *at >= from) {
                    // A line that exactly fills its last piece is followed by an empty piece.
                    lines.extend((0..=text.len()).step_by(PIECE).map(|start| {
                        let piece = &text[start..text.len().min(start + PIECE)];
                        LogLine { is_partial: piece.len() == PIECE, ..line(at, 1, piece.to_owned()) }
                    }));
                }
            }
            Behaviour::NoServer => {
                // Patroni tries again every 10 s.
                let attempts = (0..=ended.saturating_sub(began) / (10 * SECOND)).rev().take(most).collect::<Vec<_>>();
                for nth in attempts.into_iter().rev() {
                    lines.extend(Self::failed_start(task, nth).map(|text| line(began + nth * 10 * SECOND, 2, text)));
                }
            }
            _ => lines.push(line(began, 1, "ready to serve".to_owned())),
        }
        // The task logs the line in `SIM_LOGS` once a second. `SIM_LOGS_LATER=SECONDS LINE` replaces that line after
        // the given time.
        let variable = |name| self.variable_of(task, name);
        let later = variable("SIM_LOGS_LATER").and_then(|text| text.split_once(' '));
        let later = later.and_then(|(seconds, text)| Some((seconds.parse::<Nanos>().ok()?, text)));
        if variable("SIM_LOGS").is_some() || later.is_some() {
            let first = variable("SIM_LOGS");
            // If the later line is empty, the task stops logging.
            let silent_from = later.filter(|(_, text)| text.is_empty()).map_or(Nanos::MAX, |(from, _)| from);
            for nth in (1..=(ended.saturating_sub(began) / SECOND).min(silent_from)).rev().take(most) {
                let text = later.filter(|(from, _)| nth >= *from).map(|(_, text)| text).or(first);
                let text = text.filter(|text| !text.is_empty());
                let text = text.map(|text| text.replace("{{.Task.Slot}}", &slot));
                lines.extend(text.map(|text| line(began + nth * SECOND, 2, text)));
            }
        }
        // Each `SIM_LOGS_EVERY…` variable has the form `MILLISECONDS[@FROM..TO] LINE`, where the range is in seconds
        // since the task started.
        let variables = task.spec.container_list("Env").iter().filter_map(|entry| entry.as_str()?.split_once('='));
        for (_, value) in variables.filter(|(name, _)| name.starts_with("SIM_LOGS_EVERY")) {
            let Some((every, text)) = value.split_once(' ') else { continue };
            let (every, during) = every.split_once('@').unwrap_or((every, ".."));
            let (first, end) = during.split_once("..").unwrap_or_default();
            let second = |text: &str| Some(began.saturating_add(text.parse::<Nanos>().ok()?.checked_mul(SECOND)?));
            let from = second(first).map_or(from, |first| first.max(from));
            let ended = second(end).map_or(ended, |end| ended.min(end - 1));
            let Some(every) = every.parse::<Nanos>().ok().filter(|every| *every > 0) else { continue };
            let every = every * (SECOND / 1000);
            let times = (1..=ended.saturating_sub(began) / every).rev().map(|nth| began + nth * every);
            lines.extend(times.take_while(|at| *at >= from).take(most).map(|at| line(at, 1, text.to_owned())));
        }
        let traffic = self.traffic_lines(task, began.max(from)..ended, most);
        lines.extend(traffic.into_iter().map(|(at, text)| line(at, 1, text)));
        lines.extend(self.samples(task, ended).into_iter().map(|(at, text)| line(at, 1, text)));
        lines.extend(task.last_words.lines().map(|text| line(ended, 2, text.to_owned())));
        lines.extend(self.patroni_line(task, ended).map(|(at, text)| line(at, 2, text)));
        lines.sort_by_key(|line| line.at);
        lines
    }

    /// Finds a task by id or id prefix.
    pub fn find_task(&self, name: &str) -> Result<&Task, super::ApiError> {
        let begins = || self.tasks.values().find(|task| !name.is_empty() && task.id.starts_with(name));
        let missing = || super::ApiError::new(404, format!("task {name} not found"));
        self.tasks.get(name).or_else(begins).ok_or_else(missing)
    }

    pub fn tasks(&self) -> impl Iterator<Item = &Task> {
        self.tasks.values()
    }

    pub fn tasks_of(&self, service: &Id) -> impl Iterator<Item = &Task> {
        let slots = self.slots.get(service).into_iter().flat_map(|slots| slots.values().flatten());
        slots.filter_map(|id| self.tasks.get(id))
    }

    /// True if a task matches its service's current spec, so that a rollout would not replace the task.
    pub fn is_up_to_date(&self, task: &Task) -> bool {
        self.services.get(&task.service).is_some_and(|service| !self.is_dirty(&service.spec, &task.id))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::ServiceUpdate;
    use super::super::images::Recipe;
    use super::super::time::SECOND;
    use super::*;

    /// Runs a crashing image, updates to a working image, and returns the log of each task, oldest task first.
    fn replaced(after: Nanos) -> Vec<(TaskState, Nanos, Vec<LogLine>)> {
        let mut world = World::new(3, 1_795_000_000 * SECOND);
        world.add_node("node-1", true, "x86_64");
        let registry = world.registries.entry("r:1".to_owned()).or_default();
        registry.push("app", "bad", &Recipe { behaviour: "exit-after:9:1".to_owned(), ..Recipe::default() });
        registry.push("app", "good", &Recipe { salt: "good".to_owned(), ..Recipe::default() });
        let spec = |tag: &str| json!({ "Name": "app", "TaskTemplate": { "ContainerSpec": { "Image": format!("r:1/app:{tag}") } } });
        world.create_service(&spec("bad"), None).unwrap();
        world.tick(world.now() + after);
        let version = world.find_service("app").unwrap().index;
        world.update_service("app", ServiceUpdate { version, spec: spec("good"), ..ServiceUpdate::default() }).unwrap();
        world.tick(world.now() + 30 * SECOND);
        let mut tasks: Vec<&Task> = world.tasks().collect();
        tasks.sort_by_key(|task| task.created);
        tasks.iter().map(|task| (task.state, task.since, world.lines(task, 0, usize::MAX))).collect()
    }

    #[test]
    fn a_task_writes_only_after_the_one_that_it_replaces_has_stopped() {
        let tasks = replaced(5 * SECOND);
        let [(TaskState::Shutdown, stopped, old), (TaskState::Running, _, new)] = &tasks[..] else {
            panic!("{tasks:?}")
        };
        assert!(old.iter().all(|line| line.at <= *stopped) && new.iter().all(|line| line.at >= *stopped), "{tasks:?}");
        assert!(!new.is_empty());
    }

    #[test]
    fn only_a_task_that_failed_reports_a_fatal_error() {
        let is_fatal = |lines: &[LogLine]| lines.iter().any(|line| line.text.starts_with("fatal"));
        let tasks = replaced(15 * SECOND);
        let found: Vec<_> = tasks.iter().map(|(state, _, lines)| (*state, is_fatal(lines))).collect();
        assert_eq!(found, [(TaskState::Failed, true), (TaskState::Shutdown, false), (TaskState::Running, false)]);
    }
}
