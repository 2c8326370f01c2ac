//! Shows the newest log lines of the tasks that a pane follows. Secrets are masked, because the operator did not ask to
//! see these lines.

use pinnace_core::swarm::postmortem::OutputLine;
use pinnace_core::text::sanitize::clean;

use crate::config::StyleRole;
use crate::model::Model;
use crate::widgets::pane::Pane;
use crate::widgets::styled_text::styled;

pub(crate) struct LiveLog<'a> {
    /// The lines of all tasks, in the order of their times.
    lines: Vec<&'a OutputLine>,
    /// The message to show if there are no lines. `None` if no task is followed.
    why_empty: Option<String>,
    /// A line above the log that says whose lines these are.
    title: Option<String>,
}

impl<'a> LiveLog<'a> {
    /// Collects the log lines that have been read for the tasks with these ids.
    pub(crate) fn of(model: &'a Model, tasks: impl IntoIterator<Item = &'a str>) -> Self {
        let mut log = Self { lines: Vec::new(), why_empty: None, title: None };
        for task in tasks {
            log.why_empty = Some(match model.output.get(task) {
                None => "Reading the log …".to_owned(),
                Some(Err(why)) => clean(&format!("The log cannot be read: {why}")),
                Some(Ok(lines)) => {
                    log.lines.extend(lines);
                    "The log is empty.".to_owned()
                }
            });
        }
        log.lines.sort_by_key(|line| line.at);
        log
    }

    pub(crate) fn titled(self, title: Option<String>) -> Self {
        Self { title, ..self }
    }

    /// Returns the height that the log wants. A task may log at any time, so a followed log asks for all available
    /// lines.
    pub(crate) fn wanted_lines(&self) -> usize {
        if self.why_empty.is_some() { usize::MAX } else { 0 }
    }

    /// Adds the last `free` log lines to a pane, or a message that explains why there are none.
    pub(crate) fn add(&self, pane: &mut Pane<'_>, model: &Model, mut free: usize) {
        if let Some(title) = self.title.as_ref().filter(|_| free > 1 && !self.lines.is_empty()) {
            pane.line(&styled(StyleRole::Dim, title));
            free -= 1;
        }
        match &self.why_empty {
            Some(why) if self.lines.is_empty() && free > 0 => pane.line(&styled(StyleRole::Dim, why)),
            _ => pane.output(self.lines[self.lines.len().saturating_sub(free)..].iter().copied(), model.offset),
        }
    }
}
