//! A list of images to choose from: the proposals of the version manifest, then the tags of a repository.
//!
//! Nothing here blocks: an image that is not known yet joins the list when its query is answered. Queries are keyed by repository
//! or image, so a late answer cannot change another list.

pub(crate) mod covered_services;
pub(crate) mod descriptions;
pub(crate) mod view;

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::history::returned::RollbackDecision;
use pinnace_core::image::registry::tags::{self, ProposedImage, TagCandidate};
use pinnace_core::image::registry::{Fact, FactQuery};
use pinnace_core::reference::ImageRef;

use crate::model::clusters::ClusterState;

/// The value of a pin that follows the version manifest.
pub(crate) const KEYWORD: &str = "manifest";

/// The completion list under the cursor's line.
#[derive(Clone, Debug, Default)]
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
    /// The images that were rolled back in the services, by their index in `all`.
    pub rolled_back: BTreeMap<usize, RollbackDecision>,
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

impl CompletionState {
    /// Creates an empty list for a line, and for the image text at the cursor.
    pub fn new(line: usize, opened_on: &str) -> Self {
        Self { line, opened_on: opened_on.to_owned(), whole: true, ..Self::default() }
    }

    /// Returns the image of an entry; `None` for the word `manifest`.
    pub fn image(&self, pick: Completion) -> Option<&TagCandidate> {
        match pick {
            Completion::Keyword => None,
            Completion::Image(at) => self.all.get(at),
        }
    }

    /// Returns who rolled the image of an entry back; `None` if nobody did.
    fn rollback(&self, pick: Completion) -> Option<&RollbackDecision> {
        if let Completion::Image(at) = pick { self.rolled_back.get(&at) } else { None }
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

/// An entry of the completion list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Completion {
    /// The word `manifest`, which follows the version manifest.
    Keyword,
    /// The index of an image in [`CompletionState::all`].
    Image(usize),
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
    let tag = pinnace_core::text::fuzzy::nearest(&list.typed, list.all.iter().map(|image| image.tag.as_str()))?;
    list.all.iter().position(|image| image.tag == tag)
}

/// Returns whether less than a quarter is left of a registry's rate limit
/// (Docker Hub has one). The rest is kept for the pulls.
fn is_scarce(cluster: &ClusterState, repository: &str) -> bool {
    let host = ImageRef::parse(repository).map(|image| image.host).unwrap_or_default();
    cluster.facts.allowance(&host).is_some_and(|left| left.remaining.saturating_mul(4) < left.limit)
}

/// The part of an image reference before the cursor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartialRef {
    /// The whole part.
    pub text: String,
    /// The repository, if the part has a valid one already.
    pub repository: Option<String>,
    /// The tag typed so far, may be empty; `None` if no `:` of a tag is before the cursor.
    pub tag: Option<String>,
}
