//! The draft of a group's pins, and its checks. Start reading at [`EditedPins`].
//!
//! A short text is checked on every key press. A long text, which can pin thousands of services, is checked when typing
//! pauses and before any other action. Until then, the changed lines have no findings, and the title shows
//! `not checked yet`.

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

/// A text with more lines than this is checked only when typing pauses.
const LONG: usize = 300;

/// A snapshot of the pin text at the last parse, with the positions of its lines and pins.
#[derive(Clone, Debug, Default)]
pub(crate) struct ParsedText {
    text: String,
    /// The byte offset at which each line starts.
    starts: Vec<usize>,
    /// The byte offset and the scope of each pin, in text order.
    pins: Vec<(usize, PinScope)>,
}

impl ParsedText {
    pub(super) fn text(&self) -> &str {
        &self.text
    }
}

/// Additional results of checking the edited pins against the swarm and the registries. The findings about individual
/// lines are in `EditedPins::placed`.
#[derive(Clone, Debug, Default)]
pub(crate) struct PinsPreview {
    /// The first service that each pin covers. This is cached because every key press needs it, and a stack can have a
    /// thousand services.
    pub first_covered: BTreeMap<PinScope, ServiceId>,
    /// The findings about the images that the services currently run.
    pub running: Vec<Finding>,
    /// The queries needed to check the text, or `None` until typing pauses.
    pub queries: Option<BTreeSet<FactQuery>>,
}

/// The draft of a group's pins, with its parsed form and its findings.
#[derive(Clone, Debug, Default)]
pub struct EditedPins {
    /// The text with its cursor and undo history.
    pub editor: Editor,
    /// The text before any edit: the current pins, or a template if the group has none.
    pub start: String,
    /// The group's current pins. A change can replace them while the draft is open.
    pub in_force: PinDoc,
    /// The text of the group's current pins, or `None` if the group has none.
    pub(super) in_force_text: Option<String>,
    /// When the draft that the editor started from was saved. `None` means that the editor started without a draft, and
    /// `Some(None)` that the time is unknown.
    pub from_draft: Option<Option<Time>>,
    /// The text last saved as a draft; `None` if no draft is saved.
    pub saved: Option<String>,
    /// The time of the last edit; `None` once the typing has paused.
    pub edited: Option<Time>,
    /// The pins in the draft, as of the last parse.
    pub doc: PinDoc,
    /// The draft's text as of the last parse, with the positions of its lines and pins.
    pub(crate) parsed: ParsedText,
    /// The findings about the draft with their positions, in text order.
    pub placed: Vec<SpannedFinding>,
    /// The other results of the last check, or `None` before the first check.
    pub(crate) judged: Option<PinsPreview>,
    /// True if the text or the known facts have changed since the last check.
    pub(crate) has_news: bool,
    pub(crate) checks: usize,
    /// The pins that the operator edited in a way that leaves the text unchanged, by moving a pin to a new digest of
    /// the same tag, or by clearing a pin from a database's spec.
    pub(crate) named: BTreeSet<PinScope>,
    /// True to skip the registry lookups for the images that the services currently run. The pinned images are still
    /// looked up.
    pub(crate) spares_running_images: bool,
}

impl EditedPins {
    /// Opens the pins for editing. The editor starts with the saved draft if there is one, and with `unedited`
    /// otherwise. A draft that equals `unedited` does not count as a draft.
    pub(crate) fn open(in_force: Option<&str>, unedited: &str, draft: &SavedDraft) -> Self {
        let start = Editor::new(unedited).text();
        let doc = in_force.map_or_default(pins::read);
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

    /// Rebases the draft after the group's current pins have changed. Returns true if their meaning changed, and not
    /// just their formatting.
    pub(crate) fn follow(&mut self, in_force: Option<&str>) -> bool {
        if self.in_force_text.as_deref() == in_force {
            return false;
        }
        let doc = in_force.map_or_default(pins::read);
        self.in_force_text = in_force.map(str::to_owned);
        self.has_news = true;
        let is_new = !self.in_force.means_as(&doc);
        if self.is_edited() {
            self.editor.replace_around_cursor(&pins::rebase_draft(&self.editor.text(), &self.in_force, &doc));
        }
        self.in_force = doc;
        is_new
    }

    /// True if the text differs from the current pins or the template.
    pub(crate) fn is_edited(&self) -> bool {
        !self.editor.is(&self.start)
    }

    /// Returns the pins from a database's control plane spec, without those that the operator has cleared.
    pub(super) fn in_spec(&self, world: &World, group: &GroupKey) -> PinDoc {
        let mut spec = pinning::spec_pins(world, group);
        spec.pins.retain(|key, _| !self.named.contains(key) || self.doc.pins.contains_key(key));
        spec
    }

    /// Returns the goal that applies the draft. `named` lists the pins that the operator set or cleared individually,
    /// which are treated like `--pin` options.
    pub(super) fn goal(&self, world: &World, group: &GroupKey, named: impl Iterator<Item = PinScope>) -> Goal {
        let named = named.chain(self.named.iter().cloned()).flat_map(|key| pinning::synonyms(world, group, &key));
        let in_spec = pinning::spec_pins(world, group);
        let set =
            named.filter(|key| [&self.doc, &self.in_force, &in_spec].iter().any(|doc| doc.pins.contains_key(key)));
        Goal::Pins { group: group.clone(), text: self.editor.text(), set: set.collect() }
    }

    pub fn count(&self, severity: Severity) -> usize {
        self.placed.iter().filter(|placed| placed.finding.severity == severity).count()
    }

    /// Moves the cursor to the first of these pins that is in the text, or else to the section where such a pin would
    /// be written.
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
            // Put the cursor at the end of the tag, because any digest after it belongs to the image being replaced.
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

    /// True if checking the text can wait for a pause in typing, which is only worthwhile for a long text. The check
    /// cannot wait after a line was added or removed, because the findings would appear on the wrong lines.
    pub(super) fn can_wait(&self) -> bool {
        let lines = self.editor.lines().len();
        self.edited.is_some() && self.judged.is_some() && lines > LONG && lines == self.parsed.starts.len()
    }

    /// True if the text has changed since it was last parsed.
    pub(crate) fn is_unchecked(&self) -> bool {
        !self.editor.is(&self.parsed.text)
    }

    fn is_unchecked_line(&self, line: usize) -> bool {
        let Range { start, end } = self.bytes_of(line);
        let parsed = self.parsed.text.get(start..end.min(self.parsed.text.len()));
        let parsed = parsed.map(|line| line.strip_suffix('\n').unwrap_or(line));
        self.editor.lines().get(line).map(String::as_str) != parsed
    }

    /// Returns how many times the draft has been checked.
    pub fn checks(&self) -> usize {
        self.checks
    }

    /// Parses and checks the draft, unless neither the text nor the known facts have changed.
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

    /// Returns the index of the line that contains a byte offset of the parsed text.
    pub(crate) fn line_of(&self, byte: usize) -> usize {
        self.parsed.starts.partition_point(|start| *start <= byte).saturating_sub(1)
    }

    /// Returns the byte range of a line, with its line feed.
    pub(super) fn bytes_of(&self, line: usize) -> Range<usize> {
        let start = |line: usize| self.parsed.starts.get(line).copied().unwrap_or(usize::MAX);
        start(line)..start(line + 1)
    }

    /// Returns the findings to show under a line. A line that changed since the last check has none.
    pub fn under(&self, line: usize) -> &[SpannedFinding] {
        if self.is_unchecked_line(line) {
            return &[];
        }
        let bytes = self.bytes_of(line);
        let place = |byte: usize| self.placed.partition_point(|placed| placed.at.start < byte);
        &self.placed[place(bytes.start)..place(bytes.end)]
    }

    /// Returns the scope of the pin on a line, or `None` if the line has no pin.
    pub(crate) fn pin_at(&self, line: usize) -> Option<&PinScope> {
        let bytes = self.bytes_of(line);
        let next = self.parsed.pins.partition_point(|(start, _)| *start < bytes.start);
        self.parsed.pins.get(next).filter(|(start, _)| bytes.contains(start)).map(|(_, key)| key)
    }

    /// Returns the image that a line pins, with the registry's answer about that image.
    pub fn lookup<'a>(&self, line: usize, cluster: &'a ClusterState) -> Option<(ImageRef, &'a Fact<ResolvedImage>)> {
        if self.is_unchecked_line(line) {
            return None;
        }
        let image = ImageRef::parse(self.doc.pins.get(self.pin_at(line)?)?).ok()?;
        let fact = cluster.facts.image(&image.text);
        Some((image, fact))
    }
}
