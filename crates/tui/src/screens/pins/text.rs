//! The edited text of the pins, and its check.
//!
//! A short text is checked at each key. A long one, which can pin thousands of services, is checked when the typing pauses, and
//! before any other action. Until then, the lines that changed have no findings, and the screen says so.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use pinnace_core::finding::{Finding, Severity, gathered};
use pinnace_core::image::registry::{Fact, FactQuery, ResolvedImage};
use pinnace_core::pinning;
use pinnace_core::pins::{self, PinDoc, PinScope};
use pinnace_core::plan::Goal;
use pinnace_core::planner::check::{self, SpannedFinding};
use pinnace_core::reference::ImageRef;
use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::time::Time;
use pinnace_core::world::World;

use crate::model::clusters::ClusterState;
use crate::screens::pins::SavedDraft;
use crate::widgets::editor::Editor;

/// The number of lines from which on a text is long.
const LONG: usize = 300;

/// A text as it was parsed.
#[derive(Clone, Debug, Default)]
pub(crate) struct ParsedText {
    text: String,
    /// The byte at which each line starts.
    starts: Vec<usize>,
    /// The pins, each with the byte at which it starts, in the order of the text.
    pins: Vec<(usize, PinScope)>,
}

impl ParsedText {
    pub(super) fn text(&self) -> &str {
        &self.text
    }
}

/// What the pins screen shows beside the text, derived from the parsed text and what is known of swarm and images.
#[derive(Clone, Debug, Default)]
pub(crate) struct PinsPreview {
    /// The id of the first service that each pin covers: each typed key asks for it, and a stack can have a thousand.
    pub first_covered: BTreeMap<PinScope, ServiceId>,
    /// The findings about the images that run now.
    pub running: Vec<Finding>,
    /// The queries that must be answered to check the text; `None` during the pause after an edit.
    pub queries: Option<BTreeSet<FactQuery>>,
}

/// The edited text, with everything derived from it.
#[derive(Clone, Debug, Default)]
pub struct EditedPins {
    /// The text with its cursor and undo history.
    pub editor: Editor,
    /// The text before any edit: the document in force, or the template.
    pub start: String,
    /// The pins in force now; a change can replace them while the text is open.
    pub in_force: PinDoc,
    /// The text of the pins in force; `None` if there are none.
    pub(super) in_force_text: Option<String>,
    /// The save time of the draft with which the text was opened. Outer `None`: opened
    /// without a draft; inner `None`: the time is unknown.
    pub from_draft: Option<Option<Time>>,
    /// The text last saved as a draft; `None` if no draft is saved.
    pub saved: Option<String>,
    /// The time of the last edit; `None` once the typing has paused.
    pub edited: Option<Time>,
    /// The text, parsed.
    pub doc: PinDoc,
    /// The parsed text, with the places of its lines and pins.
    pub(crate) parsed: ParsedText,
    /// The findings, in the order of the text.
    pub placed: Vec<SpannedFinding>,
    /// What is derived from the parsed text and what was known then; `None` before the first check.
    pub(crate) judged: Option<PinsPreview>,
    /// Set if what is known changed since the last check.
    pub(crate) has_news: bool,
    /// The number of checks so far.
    pub(crate) checks: usize,
    /// The edits that the text does not show: pins that are to take the new build of their tag, and cleared pins of a database's spec.
    pub(crate) named: BTreeSet<PinScope>,
    /// Set if the images that run now are not looked up.
    pub(crate) spares_running_images: bool,
}

impl EditedPins {
    /// Opens the saved draft if it differs from the text before any edit: the document in force, or the template.
    pub(crate) fn open(in_force: Option<&str>, unedited: &str, draft: &SavedDraft) -> Self {
        let start = Editor::new(unedited).text();
        let doc = in_force.map(pins::read).unwrap_or_default();
        let (saved, at) = match draft {
            SavedDraft::Text(stored, at) => (Some(pins::restore_draft(stored, &doc)), *at),
            _ => (None, None),
        };
        let (text, from_draft) = match &saved {
            Some(text) if !Editor::new(text).is(&start) => (text.clone(), Some(at)),
            _ => (start.clone(), None),
        };
        let mut opened = Self {
            editor: Editor::new(&text),
            start,
            in_force: doc,
            in_force_text: in_force.map(str::to_owned),
            from_draft,
            saved,
            ..Self::default()
        };
        opened.parse();
        opened
    }

    /// Follows a change of the pins in force; returns whether they mean something else now.
    pub(crate) fn follow(&mut self, in_force: Option<&str>) -> bool {
        if self.in_force_text.as_deref() == in_force {
            return false;
        }
        let doc = in_force.map(pins::read).unwrap_or_default();
        self.in_force_text = in_force.map(str::to_owned);
        self.has_news = true;
        let is_new = !self.in_force.means_as(&doc);
        if self.is_edited() {
            self.editor.replace_around_cursor(&pins::rebase_draft(&self.editor.text(), &self.in_force, &doc));
        }
        self.in_force = doc;
        is_new
    }

    /// Returns whether the text differs from the document in force or the template.
    pub(crate) fn is_edited(&self) -> bool {
        !self.editor.is(&self.start)
    }

    /// Returns the pins of a database's spec that the edits leave.
    pub(super) fn in_spec(&self, world: &World, group: &GroupKey) -> PinDoc {
        let mut spec = pinning::spec_pins(world, group);
        spec.pins.retain(|key, _| !self.named.contains(key) || self.doc.pins.contains_key(key));
        spec
    }

    /// Returns the goal that applies the text. `named` are the pins that the operator set or cleared one by one, as with `--pin`.
    pub(super) fn goal(&self, world: &World, group: &GroupKey, named: impl Iterator<Item = PinScope>) -> Goal {
        let named = named.chain(self.named.iter().cloned()).flat_map(|key| pinning::synonyms(world, group, &key));
        let in_spec = pinning::spec_pins(world, group);
        let set =
            named.filter(|key| [&self.doc, &self.in_force, &in_spec].iter().any(|doc| doc.pins.contains_key(key)));
        Goal::Pins { group: group.clone(), text: self.editor.text(), set: set.collect() }
    }

    /// Counts the findings of a severity.
    pub fn count(&self, severity: Severity) -> usize {
        self.placed.iter().filter(|placed| placed.finding.severity == severity).count()
    }

    /// Moves the cursor to the first of these pins that the text has, else to the place where it would be written.
    pub(crate) fn go_to(&mut self, keys: &[PinScope]) {
        let found = keys.iter().find_map(|key| self.doc.place.get(key).map(|at| (at.clone(), false)));
        let header = || keys.iter().find_map(|key| self.doc.headers.get(key).map(|at| (at.clone(), true)));
        let Some((at, is_header)) = found.or_else(header) else { return };
        let line = self.line_of(at.start);
        let start = self.bytes_of(line).start;
        let next = self.editor.lines().get(line + 1);
        if is_header {
            // The template has a commented image below the header: without its `#` it becomes a pin.
            let below = usize::from(next.is_some_and(|next| next.starts_with("# image")));
            let end = self.editor.lines().get(line).map_or(0, |line| line.chars().count());
            self.editor.jump(line + below, if below == 1 { 0 } else { end });
        } else {
            // The cursor goes to the end of the tag: a digest after it belongs to the image that is to be replaced.
            let value = self.parsed.text().get(start..at.end.saturating_sub(1)).unwrap_or_default();
            let column = value.split('@').next().unwrap_or_default().chars().count();
            self.editor.jump(line, column);
        }
    }

    pub(super) fn parse(&mut self) {
        let text = self.editor.text();
        self.doc = pins::read(&text);
        let mut pins: Vec<_> = self.doc.place.iter().map(|(key, at)| (at.start, key.clone())).collect();
        pins.sort();
        let starts = std::iter::once(0).chain(text.match_indices('\n').map(|(at, _)| at + 1)).collect();
        self.parsed = ParsedText { text, starts, pins };
        self.has_news = true;
    }

    /// Returns whether the check waits for a pause in typing. A new line moves the findings below it, so it does not wait.
    pub(super) fn can_wait(&self) -> bool {
        let lines = self.editor.lines().len();
        self.edited.is_some() && self.judged.is_some() && lines > LONG && lines == self.parsed.starts.len()
    }

    /// Returns whether the text changed since the last check.
    pub(crate) fn is_unchecked(&self) -> bool {
        !self.editor.is(&self.parsed.text)
    }

    fn is_unchecked_line(&self, line: usize) -> bool {
        let Range { start, end } = self.bytes_of(line);
        let parsed = self.parsed.text.get(start..end.min(self.parsed.text.len()));
        let parsed = parsed.map(|line| line.strip_suffix('\n').unwrap_or(line));
        self.editor.lines().get(line).map(String::as_str) != parsed
    }

    /// Returns the number of checks so far.
    pub fn checks(&self) -> usize {
        self.checks
    }

    /// Parses the text if it changed, and checks it if it or what is known changed.
    pub(crate) fn check(&mut self, group: &GroupKey, cluster: &ClusterState) {
        if self.is_unchecked() {
            self.parse();
        }
        if std::mem::take(&mut self.has_news) || self.judged.is_none() {
            self.checks += 1;
            let (world, facts) = (&cluster.world, &cluster.facts);
            let whole = pinning::whole_commits(group, &self.doc, world, facts);
            self.doc.pins.extend(whole);
            self.placed = check::document(group, &self.doc, world, facts);
            let running = check::running_image_checks::check(group, &self.in_force, world, facts);
            let mut first_covered = BTreeMap::new();
            for service in world.members(group) {
                for (key, _) in self.doc.covering(group, service) {
                    first_covered.entry(key.clone()).or_insert_with(|| service.id.clone());
                }
            }
            self.judged = Some(PinsPreview { first_covered, running: gathered(running), queries: None });
        }
        if let (None, Some(judged)) = (self.edited, &mut self.judged) {
            judged.queries.get_or_insert_with(|| {
                let mut wants = check::queries(group, &self.doc, &cluster.world, &cluster.facts);
                if !self.spares_running_images {
                    wants.extend(check::running_image_checks::queries(group, &cluster.world, &cluster.facts));
                }
                wants
            });
        }
    }

    /// Returns the index of the line that contains a byte of the text.
    pub(crate) fn line_of(&self, byte: usize) -> usize {
        self.parsed.starts.partition_point(|start| *start <= byte).saturating_sub(1)
    }

    /// Returns the byte range of a line, with its line feed.
    pub(super) fn bytes_of(&self, line: usize) -> Range<usize> {
        let start = |line: usize| self.parsed.starts.get(line).copied().unwrap_or(usize::MAX);
        start(line)..start(line + 1)
    }

    /// Returns the findings to show under a line of the text; none while the line is not checked yet.
    pub fn under(&self, line: usize) -> &[SpannedFinding] {
        if self.is_unchecked_line(line) {
            return &[];
        }
        let bytes = self.bytes_of(line);
        let place = |byte: usize| self.placed.partition_point(|placed| placed.at.start < byte);
        &self.placed[place(bytes.start)..place(bytes.end)]
    }

    /// Returns the key of the pin in a line of the text.
    pub(crate) fn pin_at(&self, line: usize) -> Option<&PinScope> {
        let bytes = self.bytes_of(line);
        let next = self.parsed.pins.partition_point(|(start, _)| *start < bytes.start);
        self.parsed.pins.get(next).filter(|(start, _)| bytes.contains(start)).map(|(_, key)| key)
    }

    /// Returns the image of the pin in a line, with what its registry says.
    pub fn lookup<'a>(&self, line: usize, cluster: &'a ClusterState) -> Option<(ImageRef, &'a Fact<ResolvedImage>)> {
        if self.is_unchecked_line(line) {
            return None;
        }
        let image = ImageRef::parse(self.doc.pins.get(self.pin_at(line)?)?).ok()?;
        let fact = cluster.facts.image(&image.text);
        Some((image, fact))
    }
}
