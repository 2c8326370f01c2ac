//! Divides the terminal between the cluster and node lists and the screen.
//!
//! The widths are based on the names in all clusters, as measured in `widest.rs`, so the layout does not shift when the
//! operator switches clusters.

use ratatui::layout::Rect;

use super::{Model, banner};
use crate::action::KeyContext;
use crate::layout::{FrameLayout, Lists, OptionalParts, Panes, to_cells};
use pinnace_pages::wrap::width;

/// The minimum width that must remain for a screen beside the cluster and node lists.
const SCREEN: usize = 90;
/// The minimum and maximum width of the cluster and node lists.
const LISTS: (usize, usize) = (22, 40);
/// With a single cluster of at most this many nodes, the lists would be mostly empty, so the header shows the nodes
/// instead.
const FEW_NODES: usize = 8;
/// The cells that the borders and the status symbol add to a name in the cluster and node lists.
const AROUND_NAME: usize = 6;
const STATE: usize = " tasks fail".len();
/// The cells that the service screen's tabs need beside the service's full name.
const BESIDE_NAME: usize = 46;
/// The cells that a service row needs for borders, gaps and the state, besides its name, task count and tag.
const BESIDE_ROW: usize = 20;

impl Model {
    /// Returns the widths that the cluster and node lists need, or `None` if the lists are hidden at any terminal size.
    /// The logs screen always hides them, because logs need the full width.
    fn lists(&self) -> Option<Lists> {
        let (mut name, mut line, mut beside) = (0, 0, SCREEN);
        for (_, cluster) in self.clusters.iter() {
            let widest = &cluster.widest;
            let own = if self.clusters.count() > 1 { width(cluster.title()) } else { 0 };
            let row = widest.row_name(false) + widest.task_counts() + widest.tag + BESIDE_ROW;
            name = name.max(widest.node).max(width(cluster.title()));
            // With a single cluster, the title of the service list shows the cluster's state.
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

    /// True if the cluster and node lists are shown beside the screen.
    pub(crate) fn has_lists(&self) -> bool {
        self.lists_width() > 0
    }

    /// Returns the width for which a table chooses its columns and shortens its names. Unlike the table's real width,
    /// this value does not drop when a wider terminal makes the cluster and node lists appear.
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

    /// Returns the area of the top screen, including its borders.
    pub(crate) fn body(&self) -> Rect {
        self.frame_layout().body
    }

    /// Divides the screen between a table with `rows` lines and a pane that wants `pane_lines` lines.
    pub(crate) fn panes(&self, rows: usize, pane_lines: usize) -> Panes {
        Panes::new(self.body(), rows, pane_lines)
    }

    /// Divides the screen between a table with `rows` lines and a pane that keeps half of the height, for panes whose
    /// text changes in length.
    pub(crate) fn halves(&self, rows: usize) -> Panes {
        self.panes(rows, usize::from(self.body().height / 2).saturating_sub(1))
    }

    /// Returns the maximum number of table lines that fit above a pane of minimum height.
    pub(crate) fn page(&self) -> usize {
        self.panes(usize::MAX, 0).page()
    }
}
