//! The palette: one search over the commands and over everything in the cluster.

pub(crate) mod entries;
pub(crate) mod view;

use std::cmp::Reverse;
use std::iter;

use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::id::{ChangeId, NodeId, ServiceId};
use pinnace_core::text::fuzzy::Fuzzy;
use ratatui::layout::Rect;

use crate::action::Action;
use crate::layout;
use crate::layout::Area as _;
use crate::model::clusters::ClusterId;
use crate::widgets::line_input::LineInput;
use crate::widgets::popup::PICKS;

/// The greatest width of the window, in cells.
pub(crate) const WIDEST: usize = 110;

/// Returns the area of the listed entries.
pub(crate) fn list_area(body: Rect) -> Rect {
    let cells = |count: usize| u16::try_from(count).unwrap_or(u16::MAX);
    let mut area = layout::popup(body, cells(WIDEST + 4), cells(PICKS + 3));
    // The frame, and the typed text.
    let _ = (area.take_top(2), area.take_bottom(1));
    area
}

/// What k9s calls a group.
pub(crate) const NAMESPACE: [&str; 2] = ["ns", "namespace"];

/// The most entries that are listed; more typed letters find the others.
const MOST: usize = 100;

/// The palette. Its entries are those of the moment it was opened; it searches them only when the typed text changes.
#[derive(Clone, Debug, Default)]
pub struct Palette {
    /// The typed text.
    pub line: LineInput,
    /// The index of the selected entry among those listed.
    pub at: usize,
    entries: Vec<PaletteEntry>,
    found: Vec<PaletteMatch>,
    /// The number of entries that match, also those that are not listed.
    matching: usize,
}

/// An entry that matches the typed text.
#[derive(Clone, Debug, PartialEq, Eq)]
struct PaletteMatch {
    /// The index of the entry.
    entry: usize,
    /// The positions of the matched characters in its name.
    letters: Vec<usize>,
}

/// Something that the palette finds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PaletteEntry {
    /// The effect of choosing it.
    pub target: PaletteTarget,
    /// The name, as shown.
    pub name: String,
    /// Other texts that find the entry, word by word; they are never shown.
    pub(crate) also: String,
}

/// The effect of choosing an entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PaletteTarget {
    /// Runs an action.
    Action(Action),
    /// Moves the cursor of the fleet to a group.
    Group(GroupKey),
    /// Opens a service, by id.
    Service(ServiceId),
    /// Opens a node, by id.
    Node(NodeId),
    /// Shows another cluster.
    Cluster(ClusterId),
    /// Opens a change of a group, by id.
    Change(GroupKey, ChangeId),
    /// Shows a finding in full, and names what it concerns.
    Finding(Box<pinnace_core::finding::Finding>),
    /// Shows another cluster, and opens something there.
    Elsewhere(ClusterId, Box<PaletteTarget>),
}

impl PaletteTarget {
    /// Returns the word for the kind of the target.
    pub(crate) fn kind(&self) -> &'static str {
        match self {
            Self::Action(_) => "command",
            Self::Group(group) => group.kind.as_str(),
            Self::Service(_) => "service",
            Self::Node(_) => "node",
            Self::Cluster(_) => "cluster",
            Self::Change(..) => "change",
            Self::Finding(_) => "finding",
            Self::Elsewhere(_, target) => target.kind(),
        }
    }

    /// Returns whether its name is a sentence, which is searched by whole words.
    fn has_sentence(&self) -> bool {
        matches!(self, Self::Change(..) | Self::Finding(_))
    }
}

impl PaletteEntry {
    /// Makes an entry that is found by its name alone.
    pub fn new(target: PaletteTarget, name: impl Into<String>) -> Self {
        Self { target, name: name.into(), also: String::new() }
    }

    /// Adds texts that also find the entry.
    pub(crate) fn also(self, texts: &[&str]) -> Self {
        Self { also: texts.join(" "), ..self }
    }
}

impl Palette {
    /// Makes a palette of these entries; equal matches keep their order.
    pub fn new(entries: Vec<PaletteEntry>) -> Self {
        let mut palette = Self { entries, ..Self::default() };
        palette.search();
        palette
    }

    /// Returns whether a text was typed that finds nothing.
    pub(crate) fn finds_nothing(&self) -> bool {
        self.line.text().len() > 2 && self.found.is_empty()
    }

    /// Takes the entries of a new palette, and searches them, if it finds nothing, or has none of the swarm yet: it was opened
    /// before the first lists arrived.
    pub(crate) fn complete(&mut self, fresh: impl FnOnce() -> Self) {
        let is_of_swarm =
            |entry: &PaletteEntry| matches!(entry.target, PaletteTarget::Service(_) | PaletteTarget::Node(_));
        if self.finds_nothing() || !self.entries.iter().any(is_of_swarm) {
            self.entries = fresh().entries;
            self.search();
        }
    }

    /// Edits the typed text, and searches if that changed it.
    pub(crate) fn edit(&mut self, change: impl FnOnce(&mut LineInput)) {
        let before = self.line.text().to_owned();
        change(&mut self.line);
        if self.line.text() != before {
            self.search();
        }
    }

    /// Returns the selected entry.
    pub fn chosen(&self) -> Option<&PaletteEntry> {
        self.entries.get(self.found.get(self.at)?.entry)
    }

    /// Lists the entries that match, the best first, with the positions of the matched characters in their names.
    pub fn listed(&self) -> impl ExactSizeIterator<Item = (&PaletteEntry, &[usize])> {
        self.found.iter().map(|found| (&self.entries[found.entry], found.letters.as_slice()))
    }

    /// Counts the entries that match and are not listed.
    pub(crate) fn left_out(&self) -> usize {
        self.matching - self.found.len()
    }

    fn search(&mut self) {
        self.at = 0;
        let typed = self.line.text();
        let (mut letters, mut words) = (Fuzzy::new(typed), Fuzzy::of_words(typed));
        if letters.is_empty() {
            // Without a text, the palette is the list of commands.
            let commands =
                self.entries.iter().enumerate().filter(|(_, one)| matches!(one.target, PaletteTarget::Action(_)));
            self.found = commands.map(|(entry, _)| PaletteMatch { entry, letters: Vec::new() }).collect();
            self.matching = self.found.len();
            return;
        }
        let lower = typed.trim().to_lowercase();
        let score = |(at, entry): (usize, &PaletteEntry)| {
            let rank = rank(entry, &lower, (&mut letters, &mut words))?;
            // A short name is closer to what was typed; sentences come in their own order, such as the newest change first.
            let length = if entry.target.has_sentence() { 0 } else { entry.name.len() };
            Some((Reverse(rank), length, at))
        };
        let mut all: Vec<_> = self.entries.iter().enumerate().filter_map(score).collect();
        all.sort();
        self.matching = all.len();
        all.truncate(MOST);
        let found = all.into_iter().map(|(Reverse((how, _)), _, entry)| {
            let one = &self.entries[entry];
            let is_by_name = how != MatchedBy::Text;
            let letters = if is_by_name { letters.positions(&one.name) } else { words.positions(&text_of(one)) };
            let end = one.name.chars().count();
            PaletteMatch { entry, letters: letters.into_iter().filter(|at| *at < end).collect() }
        });
        self.found = found.collect();
    }

    /// Returns the index of the listed entry at this cell.
    pub(crate) fn item_at(&self, body: Rect, column: u16, row: u16) -> Option<usize> {
        let list = list_area(body);
        let top = (self.at + 1).saturating_sub(usize::from(list.height).max(1));
        Some(top + list.line_at(column, row)?).filter(|at| *at < self.found.len())
    }
}

/// How the typed text matches an entry; the best is last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum MatchedBy {
    /// Its words are in any of the texts.
    Text,
    /// Its letters are in the name.
    Letters,
    /// It is the start of some name of a command.
    CommandStart,
    Name,
    /// It is another name of a command.
    Synonym,
    Command,
}

/// Returns how well an entry matches a text in lower case; `None` if it does not.
fn rank(entry: &PaletteEntry, typed: &str, (letters, words): (&mut Fuzzy, &mut Fuzzy)) -> Option<(MatchedBy, u32)> {
    let action = if let PaletteTarget::Action(action) = entry.target { Some(action) } else { None };
    if matches!(entry.target, PaletteTarget::Group(_)) && NAMESPACE.contains(&typed) {
        return Some((MatchedBy::Synonym, 0));
    }
    let others =
        action.into_iter().flat_map(|action| iter::once(action.name()).chain(synonyms(action).iter().copied()));
    let synonym = others.filter(|name| name.starts_with(typed)).min_by_key(|name| name.len());
    let is_cautious = action.is_some_and(acts_at_once);
    let begins_alike = entry.name.chars().next() == typed.chars().next();
    let by_letters =
        if entry.target.has_sentence() || (is_cautious && !begins_alike) { None } else { letters.score(&entry.name) };
    match (by_letters, synonym) {
        (Some(score), _) if entry.name.to_lowercase() == typed => {
            Some((if action.is_some() { MatchedBy::Command } else { MatchedBy::Name }, score))
        }
        (_, Some(name)) if name == typed => Some((MatchedBy::Synonym, letters.score(name)?)),
        (Some(score), _) if action.is_some() && entry.name.starts_with(typed) => Some((MatchedBy::CommandStart, score)),
        (_, Some(name)) => Some((MatchedBy::CommandStart, letters.score(name)?)),
        (Some(score), None) => Some((MatchedBy::Letters, score)),
        (None, None) if is_cautious => None,
        // Every word may be in another of the texts: `node mgr` finds the node `mgr-1`.
        (None, None) => Some((MatchedBy::Text, words.score(&text_of(entry))?)),
    }
}

/// Returns all texts of an entry, its name first.
fn text_of(entry: &PaletteEntry) -> String {
    format!("{} {} {}", entry.name, entry.target.kind(), entry.also)
}

/// Returns the names that a command has in other tools, in lower case. They find it like its label.
pub(crate) const fn synonyms(action: Action) -> &'static [&'static str] {
    match action {
        Action::Cluster => &["ctx", "context", "contexts"],
        Action::Settings => &["yaml", "spec"],
        Action::Details => &["describe"],
        Action::Open => &["pods", "tasks"],
        Action::Shell => &["exec", "attach"],
        Action::SetReplicas => &["replicas"],
        Action::Variables => &["edit", "env"],
        Action::NodeActions => &["drain", "cordon", "uncordon"],
        Action::Timeline => &["events"],
        Action::Usage => &["top", "pulse"],
        Action::ThemePicker => &["skin"],
        Action::Filter => &["where", "find"],
        Action::Redeploy => &["redeploy"],
        Action::Report => &["handover"],
        Action::Rollback => &["undo", "revert"],
        Action::PickImage => &["update", "image"],
        Action::History => &["who", "log of changes"],
        Action::Quit | Action::ForceQuit => &["exit"],
        _ => &[],
    }
}

/// Returns whether a command changes or ends something without a plan or a list to confirm. Only what is typed like the
/// start of one of its names finds it: `anywhere` is in the description of a command that ends the console.
pub(crate) const fn acts_at_once(action: Action) -> bool {
    matches!(
        action,
        Action::Quit
            | Action::ForceQuit
            | Action::Suspend
            | Action::Rollback
            | Action::Apply
            | Action::Acknowledge
            | Action::AcceptUnverified
            | Action::Override
            | Action::ContinuePastFailure
            | Action::Stop
            | Action::ResumeContinue
            | Action::ResumeRollBack
            | Action::ResumeKeep
            | Action::Revert
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn palette(typed: &str) -> Palette {
        let service = |name: &str| PaletteEntry::new(PaletteTarget::Service(name.to_owned().into()), name);
        let mut palette = Palette::new(vec![
            PaletteEntry::new(PaletteTarget::Action(Action::History), "history").also(&["all changes"]),
            service("shop_web_history"),
            service("shop_api"),
            PaletteEntry::new(PaletteTarget::Node("a".into()), "mgr-1"),
        ]);
        palette.edit(|line| *line = LineInput::new(typed));
        palette
    }

    #[test]
    fn the_best_match_is_first_and_its_letters_are_marked() {
        let found = |typed: &str| -> Vec<String> {
            let palette = palette(typed);
            let marked = |(entry, letters): (&PaletteEntry, &[usize])| {
                let mark = |(at, c): (usize, char)| if letters.contains(&at) { c.to_ascii_uppercase() } else { c };
                entry.name.chars().enumerate().map(mark).collect()
            };
            palette.listed().map(marked).collect()
        };
        assert_eq!(found(""), ["history"], "the commands");
        assert_eq!(found("hist"), ["HISTory", "shop_web_HISTory"]);
        assert_eq!(found("sapi"), ["Shop_API"]);
        assert_eq!(found("node mgr"), ["MGR-1"], "by its kind");
        assert_eq!(found("all ch"), ["history"]);
        assert_eq!(found("nothing"), Vec::<String>::new());
    }

    #[test]
    fn the_list_is_bounded_and_counts_the_rest() {
        let service = |at: usize| PaletteEntry::new(PaletteTarget::Service(at.to_string().into()), format!("web-{at}"));
        let mut palette = Palette::new((0..250).map(service).collect());
        palette.edit(|line| line.insert('w'));
        assert_eq!((palette.listed().len(), palette.left_out()), (100, 150));
        palette.at = 7;
        palette.edit(|line| line.run(crate::action::Action::CursorLeft));
        assert_eq!(palette.at, 7, "the text is the same");
    }
}
