//! The completion of images in the pins: the proposals of the version manifest, then the tags of a repository.
//!
//! Nothing here blocks: an image that is not known yet joins the list when its query is answered. Queries are
//! keyed by repository or image, so a late answer cannot change another list.

pub(crate) mod covered_services;
pub mod descriptions;
pub(crate) mod token;

use std::collections::BTreeSet;
use std::time::Duration;

use pinnace_core::image::ImageRef;
use pinnace_core::pins::PinScope;
use pinnace_core::registry::tags::{ProposedImage, TagCandidate};
use pinnace_core::registry::{Fact, FactQuery, tags};

use crate::layout;
use crate::screens::pins::completion::covered_services::CoveredServices;
use crate::screens::pins::state::{EditedPins, PinsMode, PinsState};
use crate::state::{ClusterState, Screen, State};

pub use token::{PartialRef, PinImageValue};

/// The value of a pin that follows the version manifest.
pub(crate) const KEYWORD: &str = "manifest";
/// The age from which a list of tags is loaded again on opening.
pub(crate) const OLD: Duration = Duration::from_secs(300);

/// The completion list under the cursor's line.
#[derive(Clone, Debug)]
pub struct CompletionState {
    /// The line in which the list was opened.
    pub line: usize,
    /// The image text at the cursor when the list was opened.
    pub opened_on: String,
    /// The repository whose tags are listed, as written; `None` if neither the text nor a service names one.
    pub repository: Option<String>,
    /// The repository listed when the list was opened. Its tags are requested at once, those of a
    /// repository typed later only after the pause.
    pub first: Option<String>,
    /// The typed text that filters the list.
    pub typed: String,
    /// True if the filter matches whole image references, since no tag is typed yet.
    pub whole: bool,
    /// All images that can be chosen, without the filter.
    pub all: Vec<TagCandidate>,
    /// The proposal that the word `manifest` stands for here; `None` if there is none.
    pub keyword: Option<ProposedImage>,
    /// The entries that match the filter, the best first.
    pub found: Vec<Completion>,
    /// The text of the chosen entry; `None` chooses the first.
    pub chosen: Option<String>,
    /// The index in `all` of the tag that a mistyped one may have meant; only if no tag matches.
    pub meant: Option<usize>,
    /// The first line shown.
    pub top: usize,
}

/// An entry of the completion list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Completion {
    /// The word `manifest`, which follows the version manifest.
    Keyword,
    /// The index of an image in [`CompletionState::all`].
    Image(usize),
}

impl CompletionState {
    /// Creates an empty list for a line, and for the image text at the cursor.
    pub fn new(line: usize, opened_on: &str) -> Self {
        Self {
            line,
            opened_on: opened_on.to_owned(),
            repository: None,
            first: None,
            typed: String::new(),
            whole: true,
            all: Vec::new(),
            keyword: None,
            found: Vec::new(),
            chosen: None,
            meant: None,
            top: 0,
        }
    }

    /// Returns the image of an entry; `None` for the word `manifest`.
    pub fn image(&self, pick: Completion) -> Option<&TagCandidate> {
        match pick {
            Completion::Keyword => None,
            Completion::Image(at) => self.all.get(at),
        }
    }

    /// Returns the text that an entry inserts.
    pub fn text(&self, pick: Completion) -> &str {
        self.image(pick).map_or(KEYWORD, |image| image.text.as_str())
    }

    /// Returns the index of the chosen entry among those that match.
    pub fn index(&self) -> usize {
        let chosen = self.chosen.as_deref();
        let is_it = |pick: &Completion| match (chosen, self.image(*pick)) {
            (None, _) => false,
            (Some(chosen), None) => chosen == KEYWORD,
            // Tags that turn out to name the same image are merged into one entry.
            (Some(chosen), Some(image)) => {
                let repository = image.text.strip_suffix(&image.tag).unwrap_or_default();
                let tag = chosen.strip_prefix(repository);
                image.text == chosen || tag.is_some_and(|tag| image.tags().any(|known| known == tag))
            }
        };
        self.found.iter().position(is_it).unwrap_or(0)
    }

    /// Filters the images by a typed text.
    pub(crate) fn filter(&mut self, typed: String) {
        if self.typed != typed {
            (self.typed, self.chosen) = (typed, None);
        }
        self.found = found(self);
        self.meant = if self.found.is_empty() { similar(self) } else { None };
        self.found.extend(self.meant.map(Completion::Image));
    }

    /// Returns the queries for the details of the images on the screen. If the rate limit of the registry is nearly used up,
    /// only the chosen one is asked for.
    pub(crate) fn image_queries(&self, cluster: &ClusterState, rows: usize) -> BTreeSet<FactQuery> {
        let mut wants = BTreeSet::new();
        let Some(repository) = &self.repository else { return wants };
        let scarce = is_scarce(cluster, repository);
        let chosen = self.found.get(self.index()).copied();
        for pick in self.shown(rows).filter(|pick| !scarce || chosen == Some(*pick)) {
            let Some(image) = self.image(pick) else { continue };
            match cluster.facts.image(&image.text) {
                Fact::Unknown | Fact::Pending => {
                    wants.insert(FactQuery::Image(image.text.clone()));
                }
                Fact::Known { .. } => wants.extend(image.by_digest().map(FactQuery::ImageInfo)),
                Fact::Failed { .. } => {}
            }
        }
        wants
    }

    /// Returns the entries on the screen, for a list of `rows` lines.
    pub fn shown(&self, rows: usize) -> impl Iterator<Item = Completion> {
        self.found.iter().skip(self.top).take(rows).copied()
    }
}

/// Returns the number of entries that fit on the screen.
pub fn rows(state: &State) -> usize {
    layout::choices(layout::pins(state.size, crate::update::body(state)).text)
}

/// Returns the pins screen on top and its text, while it is in text input.
pub(crate) fn typing(state: &State) -> Option<(&PinsState, &EditedPins)> {
    match state.screens.last() {
        Some(Screen::Pins(screen)) if screen.mode == PinsMode::Editing => Some((screen, screen.text.as_ref()?)),
        _ => None,
    }
}

/// Finds the image value at the cursor.
pub(crate) fn under_cursor(text: &EditedPins) -> Option<PinImageValue> {
    let (line, column) = text.editor.cursor();
    PinImageValue::find(text.editor.lines().get(line)?, column)
}

/// Finds the image value of the cursor's line, wherever the cursor is. A proposed pin is a comment: also returns the number of
/// characters that make it one.
pub(crate) fn on_cursor_line(text: &EditedPins) -> Option<(usize, PinImageValue)> {
    let line = text.editor.lines().get(text.editor.cursor().0)?.as_str();
    let plain = if line.trim_start().starts_with('#') { line.trim_start_matches(['#', ' ', '\t']) } else { line };
    let after_equals = plain.chars().position(|c| c == '=')? + 1;
    let value = PinImageValue::find(plain, after_equals)?;
    Some((line.chars().count() - plain.chars().count(), value))
}

/// Selects the tag of the image in the cursor's line, which becomes a pin if it is a comment.
pub(crate) fn select_tag(text: &mut EditedPins) {
    let Some((comment, value)) = on_cursor_line(text) else { return };
    if comment > 0 {
        text.editor.replace_in_line(0..comment, "");
    }
    // A proposal for many services names none of their images.
    if value.text() == "…" {
        let line = text.editor.cursor().0;
        text.editor.replace_in_line(value.outer.clone(), "\"\"");
        text.editor.jump(line, value.outer.start + 1);
    } else {
        text.editor.select(&value.tag());
    }
}

/// Returns the key of the pin to which a line belongs; by its section's header if the line cannot be parsed yet.
fn key_of(text: &EditedPins, line: usize) -> Option<PinScope> {
    if let Some(key) = text.pin_at(line) {
        return Some(key.clone());
    }
    let above = text.editor.lines().get(..line).unwrap_or_default();
    let Some(header) = above.iter().rposition(|line| line.trim_start().starts_with('[')) else {
        return Some(PinScope::Group);
    };
    text.doc.headers.iter().find(|(_, at)| text.line_of(at.start) == header).map(|(key, _)| key.clone())
}

/// Creates the list for the cursor's position; `None` if no image can be written there.
pub(crate) fn opened(state: &State) -> Option<CompletionState> {
    let (screen, text) = typing(state)?;
    let spot = under_cursor(text)?;
    let line = text.editor.cursor().0;
    let cluster = state.clusters.get(screen.cluster)?;
    let first = CoveredServices::new(cluster, &screen.group, key_of(text, line).as_ref()).repository(&spot.typed());
    Some(CompletionState { first, ..CompletionState::new(line, spot.text()) })
}

/// Updates the list for the typed text; loads it again if `moved`, which means that something was observed or
/// learned. Returns `None` if no image is at the cursor any more.
pub(crate) fn renewed(state: &State, mut list: CompletionState, moved: bool) -> Option<CompletionState> {
    let (screen, text) = typing(state)?;
    let spot = under_cursor(text).filter(|_| text.editor.cursor().0 == list.line)?;
    let cluster = state.clusters.get(screen.cluster)?;
    let here = CoveredServices::new(cluster, &screen.group, key_of(text, list.line).as_ref());
    let typed = spot.typed();
    let repository = match &typed.tag {
        None if list.first != typed.repository => here.runs.first().map(|image| image.repository().to_owned()),
        _ => typed.repository,
    };
    let (whole, typed) = (typed.tag.is_none(), typed.tag.unwrap_or(typed.text));
    if moved || list.repository != repository || list.whole != whole || list.all.is_empty() {
        (list.repository, list.whole) = (repository, whole);
        here.fill(&mut list, cluster, &text.doc);
    }
    // A complete, known image at the cursor is the starting point in the list, not its filter.
    let stands = ImageRef::parse(spot.text()).ok().map(|image| image.without_digest().to_owned());
    let stands = stands.unwrap_or_default();
    let is_known = stands == KEYWORD || list.all.iter().any(|image| names(image, &stands));
    let is_start = spot.text() == list.opened_on && is_known;
    let typed = if is_start { String::new() } else { typed };
    list.filter(typed);
    if is_start && list.chosen.is_none() {
        list.chosen = Some(stands);
    }
    list.top = layout::scrolled(list.top, (list.index(), 1), rows(state), list.found.len());
    Some(list)
}

fn names(image: &TagCandidate, text: &str) -> bool {
    let repository = image.text.strip_suffix(&image.tag).unwrap_or_default();
    text.strip_prefix(repository).is_some_and(|tag| image.tags().any(|known| known == tag))
}

/// Returns the entries that match the typed text. The word `manifest` follows
/// the manifest's image, since both mean the same now.
fn found(list: &CompletionState) -> Vec<Completion> {
    let mut found: Vec<Completion> =
        tags::matching(&list.all, &list.typed, list.whole).into_iter().map(Completion::Image).collect();
    if list.keyword.is_some() && KEYWORD.starts_with(&list.typed) {
        let is_asked = |pick: &Completion| {
            list.image(*pick).and_then(|image| image.proposed.as_ref()).is_some_and(|proposal| !proposal.newer)
        };
        let asked = found.iter().position(is_asked).filter(|_| list.typed.is_empty());
        let at = asked.map_or(0, |at| at + 1);
        found.insert(at, Completion::Keyword);
    }
    found
}

/// Returns the tag that differs from the typed one by a typing mistake.
fn similar(list: &CompletionState) -> Option<usize> {
    let tag = pinnace_core::fuzzy::nearest(&list.typed, list.all.iter().map(|image| image.tag.as_str()))?;
    list.all.iter().position(|image| image.tag == tag)
}

/// Returns the list's queries: versions, tags, and the details of the images on the screen; while the operator
/// types, only the versions and the tags of the first repository.
pub(crate) fn queries(state: &State) -> BTreeSet<FactQuery> {
    let Some((screen, text)) = typing(state) else { return BTreeSet::new() };
    let (Some(list), Some(cluster)) = (&screen.complete, state.clusters.get(screen.cluster)) else {
        return BTreeSet::new();
    };
    let mut wants = BTreeSet::from([FactQuery::Versions]);
    let quiet = text.edited.is_none();
    let Some(repository) = &list.repository else { return wants };
    let opened = list.first.as_ref() == Some(repository);
    if quiet || opened {
        wants.insert(FactQuery::Tags(repository.clone()));
    }
    let untouched = under_cursor(text).is_some_and(|spot| spot.text() == list.opened_on);
    if !quiet && !untouched {
        return wants;
    }
    wants.extend(list.image_queries(cluster, rows(state)));
    wants
}

/// Returns whether less than a quarter is left of a registry's rate limit
/// (Docker Hub has one). The rest is kept for the pulls.
fn is_scarce(cluster: &ClusterState, repository: &str) -> bool {
    let host = ImageRef::parse(repository).map(|image| image.host).unwrap_or_default();
    cluster.facts.allowance(&host).is_some_and(|left| left.remaining.saturating_mul(4) < left.limit)
}

#[cfg(test)]
mod tests {
    use crate::screens::pins::completion::*;

    #[test]
    fn where_an_image_stands() {
        // `|` marks the cursor; expected are the range of the value, its text, and the part before the cursor.
        for (line, wanted) in [
            (r#"image = "a/b:1|""#, Some((8..15, "a/b:1", "a/b:1"))),
            (r#"image = "a/b:1"|"#, Some((8..15, "a/b:1", "a/b:1"))),
            (r#"image = "|a/b:1" # why"#, Some((8..15, "a/b:1", ""))),
            (r#"image = "a/|b:1" # why"#, Some((8..15, "a/b:1", "a/"))),
            (r#"image = "a/b:1" |# why"#, Some((8..15, "a/b:1", "a/b:1"))),
            (r#"image = "a/b:1" # w|hy"#, None),
            ("  image='a/b|'", Some((8..13, "a/b", "a/b"))),
            (r#"image = "a/b:|"#, Some((8..13, "a/b:", "a/b:"))),
            (r#"image = "a/b:|1 # why"#, Some((8..14, "a/b:1", "a/b:"))),
            (r#"image = "|"#, Some((8..9, "", ""))),
            (r#"image = ""|"#, Some((8..10, "", ""))),
            ("image = |", Some((8..8, "", ""))),
            ("image =|", Some((7..7, "", ""))),
            ("image = a/b|", Some((8..11, "a/b", "a/b"))),
            ("image = a/b|# why", Some((8..11, "a/b", "a/b"))),
            ("image |= \"a\"", None),
            ("|image = \"a\"", None),
            ("image|", None),
            ("images = \"a|\"", None),
            ("my_image = \"a|\"", None),
            ("# image = \"a|\"", None),
            ("[node.n1]|", None),
            ("|", None),
            ("image = \"日本|語\"", Some((8..13, "日本語", "日本"))),
        ] {
            let cursor = line.chars().position(|c| c == '|').unwrap();
            let found = PinImageValue::find(&line.replace('|', ""), cursor);
            let told = found.as_ref().map(|spot| (spot.outer.clone(), spot.text(), spot.typed().text));
            assert_eq!(told, wanted.map(|(outer, text, typed)| (outer, text, typed.to_owned())), "{line}");
        }
        assert_eq!(
            PinImageValue::find("image = \"a\"", 99).map(|spot| spot.typed().text).as_deref(),
            Some("a"),
            "no line is so long"
        );
    }

    #[test]
    fn what_is_typed_of_an_image() {
        let hex = "a".repeat(64);
        for (text, repository, tag) in [
            ("", None, None),
            ("ghcr.io", None, None),
            ("localhost:50", None, None),
            ("10.0.0.1:5000", None, None),
            ("10.0.0.1:5000/pg", Some("10.0.0.1:5000/pg"), None),
            ("10.0.0.1:5000/pg:", Some("10.0.0.1:5000/pg"), Some("")),
            ("ghcr.io/", None, None),
            ("ghcr.io/pgedge/pg:17.9", Some("ghcr.io/pgedge/pg"), Some("17.9")),
            ("nginx", Some("nginx"), None),
            ("nginx:1", Some("nginx"), Some("1")),
            ("ghcr.io/A/b:1", None, Some("1")),
            (&format!("r.io/pg:1@sha256:{hex}"), Some("r.io/pg"), Some("1")),
        ] {
            let line = format!("image = \"{text}\"");
            let typed = PinImageValue::find(&line, line.chars().count()).unwrap().typed();
            assert_eq!((typed.repository.as_deref(), typed.tag.as_deref()), (repository, tag), "{text}");
        }
    }
}
