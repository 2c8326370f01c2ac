//! Short lists that the operator filters by typing: the themes, and the actions on a node.

use pinnace_core::plan::{NodeAction, NodeLabels};
use pinnace_core::swarm::id::NodeId;
use pinnace_core::text::fuzzy::Fuzzy;
use ratatui::Frame;
use ratatui::layout::Rect;

use crate::config::StyleRole;
use crate::model::Model;
use crate::widgets::line_builder::{LineBuilder, draw, plain_line, select};
use crate::widgets::line_input::{LineInput, typed};
use crate::widgets::popup::{PICKS, window, with_margins};
use pinnace_pages::wrap::width;

/// A list to pick from, filtered by typed text.
#[derive(Clone, Debug)]
pub struct PickerState {
    /// The text that filters the items.
    pub line: LineInput,
    /// The index of the selected item among those that match.
    pub at: usize,
    /// All items, including those that the typed text filters out.
    pub items: Vec<PickerItem>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PickerItem {
    pub pick: PickerChoice,
    pub name: String,

    /// A one-sentence description of the item. Empty for themes.
    pub help: String,
    /// Why the item is unavailable, or `None` if it can be picked.
    pub why_not: Option<String>,
}

/// The effect of picking an item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PickerChoice {
    /// Switches to the theme with this name.
    Theme(String),
    /// Plans an action, such as a drain, on these nodes.
    Nodes(Vec<NodeId>, NodeAction),
    /// Asks for a label to set on this node.
    SetLabel(NodeId),
    /// Plans the removal of a label from this node.
    RemoveLabel(NodeId, NodeLabels),
}

impl PickerState {
    /// Returns the items that match the typed text, the best first.
    pub fn matches(&self) -> Vec<&PickerItem> {
        let mut fuzzy = Fuzzy::new(self.line.text());
        let mut found: Vec<_> = self.items.iter().filter_map(|item| Some((score(&mut fuzzy, item)?, item))).collect();
        // The sort is stable: items with equal scores keep their order.
        found.sort_by_key(|(score, _)| std::cmp::Reverse(*score));
        found.into_iter().map(|(_, item)| item).collect()
    }

    /// Returns the item under the cursor, or `None` if nothing matches.
    pub fn chosen(&self) -> Option<&PickerItem> {
        self.matches().get(self.at).copied()
    }
}

/// Builds the list of themes, with the current theme selected.
pub fn themes(model: &Model) -> PickerState {
    let items = model.config.themes.iter().map(|theme| PickerItem {
        pick: PickerChoice::Theme(theme.name().to_owned()),
        name: theme.name().to_owned(),

        help: String::new(),
        why_not: None,
    });
    let items: Vec<_> = items.collect();
    let at = items.iter().position(|item| item.name == model.config.theme.name()).unwrap_or(0);
    PickerState { line: LineInput::default(), at, items }
}

/// Scores an item against the typed text. A match in the name ranks above a match in the description.
fn score(fuzzy: &mut Fuzzy, item: &PickerItem) -> Option<(bool, u32)> {
    let by_name = fuzzy.score(&item.name);
    by_name.map(|score| (true, score)).or_else(|| fuzzy.score(&item.help).map(|score| (false, score)))
}

pub(crate) fn view(frame: &mut Frame<'_>, area: Rect, model: &Model, title: &str, list: &PickerState) {
    let found = list.matches();
    let names = list.items.iter().map(|item| width(&item.name)).max().unwrap_or(0).max(8) + 2;

    let text = |item: &PickerItem| width(&item.help).max(item.why_not.as_ref().map_or(0, |why| width(why)));
    let longest = list.items.iter().map(|item| names + 1 + text(item)).max().unwrap_or(20);
    let lines = PICKS.min(list.items.len()) + 1;
    let inner = window(frame, area, model, title, (longest.min(110), lines));
    let room = usize::from(inner.width);
    draw(frame, inner, 0, &typed(&list.line, model.theme(), room));
    let page = usize::from(inner.height).saturating_sub(1).max(1);
    let top = (list.at + 1).saturating_sub(page);
    let below = Rect { y: inner.y + 1, height: inner.height.saturating_sub(1), ..inner };
    for (at, item) in found.iter().enumerate().skip(top).take(page) {
        let possible = item.why_not.is_none();
        let mut pen = LineBuilder::new(model.theme(), room);
        pen.column(if possible { StyleRole::Text } else { StyleRole::KeyDim }, &item.name, names);
        pen.put(if possible { StyleRole::Key } else { StyleRole::KeyDim }, " ");
        match &item.why_not {
            Some(why) => pen.put(StyleRole::KeyDim, why),
            None => pen.put(StyleRole::Text, &item.help),
        };
        draw(frame, below, at - top, &pen.line());
        if at == list.at {
            select(frame, with_margins(below), at - top, model, true);
        }
    }
    if found.is_empty() {
        draw(frame, below, 0, &plain_line(model.theme(), room, 0, StyleRole::Dim, "no match"));
    }
}
