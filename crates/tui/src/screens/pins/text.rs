//! The edited text of the pins, and its check.
//!
//! A short text is checked at each key. A long one, which can pin thousands of services, is checked when the typing pauses, and
//! before any other action. Until then, the lines that changed have no findings, and the screen says so.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use pinnace_core::finding::{Finding, Severity, gathered};
use pinnace_core::image::registry::{Fact, FactQuery, ResolvedImage};
use pinnace_core::pinning::ImageOrigin;
use pinnace_core::pins::{PinDoc, PinScope};
use pinnace_core::planner::check;
use pinnace_core::planner::check::SpannedFinding;
use pinnace_core::reference::ImageRef;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{GroupKey, GroupKind, member_of};
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::Time;
use pinnace_core::{pinning, pins};

use crate::model::clusters::ClusterState;
use crate::screens::pins::SavedDraft;
use crate::screens::pins::editor::Editor;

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
    /// The effective image of each service.
    pub images: Vec<EffectiveImageRow>,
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
    /// The time of the last edit; `None` once [`super::QUIET`] has passed since.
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
    /// The pins that are to take the new build of their tag, which their text does not show.
    pub(crate) refreshed: BTreeSet<PinScope>,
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
            self.judged = Some(PinsPreview {
                first_covered,
                images: effective(cluster, group, self),
                running: gathered(running),
                queries: None,
            });
        }
        if let (None, Some(judged)) = (self.edited, &mut self.judged) {
            judged.queries.get_or_insert_with(|| {
                let mut wants = check::queries(group, &self.doc, &cluster.world, &cluster.facts);
                wants.extend(check::running_image_checks::queries(group, &cluster.world, &cluster.facts));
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

    /// Returns the image of the pin in a line while its look-up is pending.
    pub fn asking(&self, line: usize, cluster: &ClusterState) -> Option<ImageRef> {
        if self.is_unchecked_line(line) {
            return None;
        }
        let image = ImageRef::parse(self.doc.pins.get(self.pin_at(line)?)?).ok()?;
        matches!(cluster.facts.image(&image.text), Fact::Pending).then_some(image)
    }
}

/// The effective image of a service, and the pin that sets it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EffectiveImageRow {
    /// The member of the group: a db node, or the service itself.
    pub name: String,
    /// The host names of the nodes that run the service, separated by commas.
    pub host: String,
    /// The image in the service's spec now.
    pub now: String,
    /// The image set by a pin or the version manifest; `None` without one: the service keeps its image.
    pub pinned: Option<String>,
    /// The origin of the image, in words.
    pub origin: String,
    /// The pins that a more specific pin overrides: the origin and image of each.
    pub shadowed: Vec<(String, String)>,
    /// True if the edited pin differs from the one in force.
    pub edited: bool,
    /// The check result of the image.
    pub verdict: PinnedImageStatus,
}

/// The check result of an image, shown as a sign.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PinnedImageStatus {
    /// An image without a pin, which is not checked.
    Unpinned,
    /// A check whose look-up is pending.
    Asked,
    /// The image that runs already.
    Running,
    /// Another image, without an error.
    Usable,
    /// An image with an error.
    Failed,
}

/// Returns the effective image of each service of the group.
fn effective(cluster: &ClusterState, group: &GroupKey, text: &EditedPins) -> Vec<EffectiveImageRow> {
    let world = &cluster.world;
    let errors = text.placed.iter().filter(|placed| placed.finding.severity == Severity::Error);
    let failed: BTreeSet<&str> = errors.flat_map(|placed| &placed.finding.services).map(String::as_str).collect();
    let one = |service: &pinnace_core::swarm::Service| {
        let covering = text.doc.covering(group, service);
        let wished = pinning::effective(group, &text.doc, &text.in_force, service, world, &cluster.facts);
        let before = text.in_force.effective(group, service).map(|(_, image)| image);
        let told = |key: &PinScope| origin(key, group);
        let bad = failed.contains(service.name.as_str());
        let image = wished.image.clone().filter(|_| wished.origin != ImageOrigin::Runs);
        let fact = image.as_deref().and_then(|text| ImageRef::parse(text).ok());
        let fact = fact.map(|image| cluster.facts.image(&image.text));
        EffectiveImageRow {
            name: clean(&member_of(service)),
            host: clean(&world.hosts(service).join(", ")),
            now: clean(service.image()),
            pinned: image.as_deref().map(clean),
            origin: match &wished.origin {
                ImageOrigin::Pin(key) => told(key),
                ImageOrigin::Manifest(key) => format!("{}: manifest {}", told(key), version(&wished)),
                ImageOrigin::FallBack => format!("no pin: falls back to manifest {}", version(&wished)),
                ImageOrigin::Runs => "no pin".to_owned(),
            },
            shadowed: covering.iter().skip(1).map(|(key, image)| (told(key), clean(image))).collect(),
            edited: covering.first().map(|(_, image)| *image) != before,
            verdict: match fact {
                _ if bad => PinnedImageStatus::Failed,
                _ if wished.asking => PinnedImageStatus::Asked,
                None => PinnedImageStatus::Unpinned,
                Some(Fact::Unknown | Fact::Pending) => PinnedImageStatus::Asked,
                Some(fact) if image.is_some_and(|image| is_same(&image, service.image(), fact)) => {
                    PinnedImageStatus::Running
                }
                Some(_) => PinnedImageStatus::Usable,
            },
        }
    };
    world.members(group).map(one).collect()
}

/// Returns the version of a manifest's image for the column; else the problem, or that it is being asked for.
fn version(wished: &pinnace_core::pinning::EffectiveImage) -> String {
    let version = wished.version.as_deref().or(wished.problem.as_deref()).unwrap_or("not known yet");
    clean(version)
}

/// Returns whether a pin names the running image: by the same text, or by the same digest.
fn is_same(pinned: &str, now: &str, fact: &Fact<ResolvedImage>) -> bool {
    let Ok(image) = ImageRef::parse(pinned) else { return false };
    let digest = image.digest.clone().or_else(|| fact.known().map(|fact| fact.digest.clone()));
    image.text == now || digest.is_some_and(|digest| image.pinned(&digest) == now)
}

/// Describes the place of a pin in the document, in a few words.
fn origin(key: &PinScope, group: &GroupKey) -> String {
    match (key, group.kind) {
        (PinScope::Group, GroupKind::Database) => "database pin".to_owned(),
        (PinScope::Group, GroupKind::Stack) => "stack pin".to_owned(),
        (PinScope::Group, GroupKind::Service | GroupKind::Nodes) | (PinScope::Service(_), _) => {
            "service pin".to_owned()
        }
        (PinScope::Member(name), _) => format!("pin {}", clean(name)),
    }
}
