//! The check of the edited pins.
//!
//! A short text is checked at each key. A long one, which can pin thousands of services, is checked when the typing pauses, and
//! before any other action. Until then, the lines that changed have no findings, and the screen says so.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use pinnace_core::check::SpannedFinding;
use pinnace_core::finding::{Finding, gathered};
use pinnace_core::id::ServiceId;
use pinnace_core::image::ImageRef;
use pinnace_core::pins::PinScope;
use pinnace_core::registry::{Fact, FactQuery};
use pinnace_core::swarm::GroupKey;
use pinnace_core::{check, pins};

use crate::model::clusters::ClusterState;
use crate::screens::pins::{EditedPins, EffectiveImageRow, effective};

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

impl EditedPins {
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
