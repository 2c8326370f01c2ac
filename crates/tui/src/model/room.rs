//! The division of the terminal. It follows the names of all clusters, so it stays when another one is shown.

use ratatui::layout::Rect;

use super::{Model, banner};
use crate::action::KeyContext;
use crate::layout::{FrameLayout, Lists, OptionalParts, Panes, to_cells};
use crate::wrap::width;

/// The least width of a screen beside the lists.
const SCREEN: usize = 90;
/// The least and the greatest width of the lists of clusters and nodes.
const LISTS: (usize, usize) = (22, 40);
/// With a single cluster of at most so many nodes, the lists would be mostly empty. The header shows the nodes then.
const FEW_NODES: usize = 8;
/// What a line of these lists has besides a name: borders and a sign, and then a state if there is room.
const AROUND_NAME: usize = 6;
const STATE: usize = " tasks fail".len();
/// What stands beside the full name of a service: the tabs of its page.
const BESIDE_NAME: usize = 46;
/// What a row of the list has besides its name, tasks and tag: borders, gaps and the state.
const BESIDE_ROW: usize = 20;

impl Model {
    /// Returns the room for the lists of clusters and nodes; `None` if no width would show them. A log needs the whole width.
    fn lists(&self) -> Option<Lists> {
        let (mut name, mut line, mut beside) = (0, 0, SCREEN);
        for (_, cluster) in self.clusters.iter() {
            let widest = &cluster.widest;
            let own = if self.clusters.count() > 1 { width(cluster.title()) } else { 0 };
            let row = widest.row_name(false) + widest.task_counts() + widest.tag + BESIDE_ROW;
            name = name.max(widest.node).max(width(cluster.title()));
            // The state of a single cluster is in the title of its services.
            line = line.max(widest.node.max(own) + STATE).max(width(cluster.title()) + " x9".len());
            beside = beside.max(widest.name + own + BESIDE_NAME).max(row);
        }
        let has_content = self.clusters.count() > 1 || self.world().nodes.len() > FEW_NODES;
        let is_wanted = has_content && !self.are_lists_hidden && self.focus.screen != KeyContext::Logs;
        let width = to_cells((line + AROUND_NAME).clamp(LISTS.0, LISTS.1));
        (is_wanted && name + AROUND_NAME <= LISTS.1).then_some(Lists { width, beside: to_cells(beside) })
    }

    fn lists_width(&self) -> u16 {
        self.lists().map_or(0, |lists| lists.width_in(self.size))
    }

    /// Returns whether the lists of clusters and nodes stand beside the screen.
    pub(crate) fn has_lists(&self) -> bool {
        self.lists_width() > 0
    }

    /// Returns the width that decides which columns a table has, and how much of a name it shows.
    pub(crate) fn assured_width(&self) -> u16 {
        self.lists().map_or(self.size.width, |lists| lists.assured_in(self.size))
    }

    /// Divides the terminal into the parts that every screen has.
    pub(crate) fn frame_layout(&self) -> FrameLayout {
        let shown = OptionalParts {
            banner: banner::banner(self).is_some(),
            lists: self.lists_width(),
            tour: self.tour.as_ref().is_some_and(|tour| !tour.away),
        };
        FrameLayout::new(self.size, shown)
    }

    /// Returns the area of a screen, with its borders.
    pub(crate) fn body(&self) -> Rect {
        self.frame_layout().body
    }

    /// Divides the screen for a table with so many lines of rows, and a pane that would like to have so many lines.
    pub(crate) fn panes(&self, rows: usize, pane_lines: usize) -> Panes {
        Panes::new(self.body(), rows, pane_lines)
    }

    /// Divides the screen for a table with so many lines of rows, and a pane whose text grows and shrinks: it keeps half.
    pub(crate) fn halves(&self, rows: usize) -> Panes {
        self.panes(rows, usize::from(self.body().height / 2).saturating_sub(1))
    }

    /// Returns the most lines of rows that a table can have above a pane that asks for nothing.
    pub(crate) fn page(&self) -> usize {
        self.panes(usize::MAX, 0).page()
    }
}
