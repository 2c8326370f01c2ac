//! The last lines of a new task, while its step runs. They are masked, because nobody asked to see them.

use std::time::Duration;

use pinnace_core::change::TaskLine;
use pinnace_core::swarm::postmortem::OutputLine;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::Time;
use ratatui::Frame;
use ratatui::layout::Rect;

use crate::config::StyleRole;
use crate::model::Model;
use crate::widgets::detail_lines::DetailLines;
use crate::widgets::line_builder::draw_lines;
use crate::widgets::pane::{padded, surround};

const PAUSE: Duration = Duration::from_secs(2);

#[derive(Clone, Debug, Default)]
pub(super) struct NewOutput {
    task: String,
    node: String,
    /// An error says why they cannot be read.
    lines: Option<Result<Vec<OutputLine>, String>>,
    /// `None` while a reading is under way.
    read: Option<Time>,
}

impl NewOutput {
    /// Turns to a task, and returns whether its log has to be read now.
    pub fn follow(&mut self, task: &TaskLine, now: Time) -> bool {
        if self.task == task.id {
            return self.read.take_if(|read| now.since(*read) >= PAUSE).is_some();
        }
        *self = Self { task: task.id.clone(), node: clean(&task.node), ..Self::default() };
        true
    }

    pub fn take(&mut self, task: &str, lines: &Result<Vec<OutputLine>, String>, now: Time) {
        if self.task == task {
            self.lines = Some(lines.clone());
            self.read = Some(now);
        }
    }

    pub fn view(&self, frame: &mut Frame<'_>, area: Rect, model: &Model) {
        if area.is_empty() {
            return;
        }
        let mut page = DetailLines::new(model.theme(), padded(area).width.into());
        let mut pen = page.pen();
        pen.put(StyleRole::TableHeader, "OUTPUT")
            .separate()
            .put(StyleRole::Dim, &format!("of the newest task, on {}", self.node));
        page.push(pen);
        match &self.lines {
            Some(Ok(lines)) if !lines.is_empty() => {
                page.output(&lines[lines.len().saturating_sub(usize::from(area.height) - 1)..], model.offset);
            }
            Some(Ok(_)) => page.text(0, &[(StyleRole::Dim, "nothing yet".to_owned())], 1),
            Some(Err(why)) => page.text(0, &[(StyleRole::Dim, clean(why))], 1),
            None => page.text(0, &[(StyleRole::Dim, "reading …".to_owned())], 1),
        }
        draw_lines(frame, padded(area), 0, &page.lines);
        surround(frame, area, model, false);
    }
}
