//! The activity screen, which shows a stack's full activity chart, all its events, and the next step for each incident.

use pinnace_core::plan::Scope;
use pinnace_core::report::chart::Chart;
use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::id::ServiceId;
use pinnace_pages::chart;
use ratatui::Frame;
use ratatui::layout::Margin;

use crate::action::{Action, KeyContext};
use crate::layout::Panes;
use crate::model::Model;
use crate::model::clusters::ClusterId;
use crate::model::selection::Selection;
use crate::model::unavailable::Unavailable;
use crate::motion;
use crate::msg::Effect;
use crate::screens::{ActionOutcome, Resolution, Screen, commands, remedy, resolve_common};
use crate::widgets::frame;
use crate::widgets::line_builder::draw_lines;
use crate::widgets::pane::{Pane, Title};
use crate::widgets::styled_text::themed;

#[derive(Clone, Debug)]
pub struct ActivityState {
    pub cluster: ClusterId,
    pub group: GroupKey,
    /// The scroll position, as the index of the first visible line.
    top: usize,
}

impl ActivityState {
    pub fn new(cluster: ClusterId, group: GroupKey) -> Self {
        Self { cluster, group, top: 0 }
    }

    fn page<'a>(&self, model: &'a Model) -> Pane<'a> {
        let chart = Chart::of(&model.clusters[self.cluster].world, &self.group, model.now);
        let note = themed(&chart::headline(&chart, model.offset));
        let mut page = Pane::new(model, Title::new(format!("Activity of {}", chart.stack)).with_note(note));
        page.doc(&chart::build(&chart, model.offset, page.for_chart(usize::MAX), usize::MAX));
        page.page(&remedy::group_page(model, self.cluster, &self.group), &|step| remedy::describe(model, self, step));
        page
    }
}

impl Screen for ActivityState {
    fn context(&self) -> KeyContext {
        KeyContext::Activity
    }

    fn selection<'a>(&'a self, _: &'a Model) -> Selection<'a> {
        Selection::new(self.cluster, Unavailable::NotHere).with_group(&self.group).with_scope(Scope::Group)
    }

    fn resolve(&self, model: &Model, selection: &Selection<'_>, action: Action) -> Resolution {
        match action {
            Action::History => Ok(commands::open_history(model, selection)),
            _ => resolve_common(model, selection, action),
        }
    }

    fn run(&mut self, model: &mut Model, action: Action, _: &mut Vec<Effect>) -> ActionOutcome {
        let height = usize::from(Panes::without_pane(model.body()).table.height);
        let positions = self.page(model).lines.len().saturating_sub(height) + 1;
        let top = motion::moved(action, self.top.min(positions - 1), positions, height);
        self.top = top.unwrap_or(self.top);
        ActionOutcome::handled(top.is_some())
    }

    fn draw(&self, frame: &mut Frame<'_>, model: &Model) {
        let (panes, page) = (Panes::without_pane(model.body()), self.page(model));
        let top = self.top.min(page.lines.len().saturating_sub(usize::from(panes.table.height)));
        frame::borders(frame, model, &panes, &page.title, &Title::default());
        frame::scrollbar(frame, model, panes.table, top, page.lines.len());
        draw_lines(frame, panes.table.inner(Margin::new(1, 0)), 0, &page.lines[top..]);
    }

    fn keys(&self, model: &Model, selection: &Selection<'_>) -> Vec<Action> {
        [remedy::actions(model, self, selection), vec![Action::Logs, Action::Rollback, Action::History]].concat()
    }

    fn charted(&self, _: &Model) -> Option<(ClusterId, GroupKey)> {
        Some((self.cluster, self.group.clone()))
    }

    fn in_view(&self, model: &Model, _: ClusterId) -> Vec<ServiceId> {
        model.clusters[self.cluster].world.member_ids(&self.group).iter().take(model.page()).cloned().collect()
    }
}
