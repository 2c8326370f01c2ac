//! A list of images to choose from: the proposals of the version manifest, then the tags of a repository.
//!
//! Nothing here blocks: an image that is not known yet joins the list when its query is answered. Queries are keyed by repository
//! or image, so a late answer cannot change another list.

pub(crate) mod covered_services;
pub(crate) mod descriptions;
pub(crate) mod view;

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::history::returned::RollbackDecision;
use pinnace_core::image::registry::tags::{self, Coverage, DateReach, ProposedImage, TagCandidate};
use pinnace_core::image::registry::{Fact, FactQuery};
use pinnace_core::image::typed_tag::similar_tag;
use pinnace_core::reference::ImageRef;

use crate::action::Action;
use crate::model::clusters::ClusterState;
use crate::motion;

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
    /// The text of the entry that the operator has moved to.
    pub chosen: Option<String>,
    /// The index in `all` of the tag that a mistyped one may have meant; only if no tag matches.
    pub meant: Option<usize>,
    /// The first line shown.
    pub top: usize,
    /// Set if the registry has listed all its tags.
    pub is_complete: bool,
    /// The image that the typed text stands for, with its index in `all`.
    pub typed_image: Option<(usize, String)>,
    /// The digits that tell its commits apart.
    pub digits: usize,
    pub reach: DateReach,
    /// Set while some commits have no date, and so no place.
    pub coverage: Option<Coverage>,
    pub date_queries: BTreeSet<FactQuery>,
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

    /// Returns the index of the chosen entry among those that match; else that of the first.
    pub fn index(&self) -> usize {
        self.moved_to().unwrap_or(0)
    }

    /// Returns whether the entry at [`Self::index`] is what the operator has asked for, and not merely like it.
    pub(crate) fn has_choice(&self) -> bool {
        let names_no_tag = self.typed.trim().is_empty()
            || (self.whole && self.repository.as_ref().is_some_and(|name| name.contains(&self.typed)));
        let is_keyword = self.found.first() == Some(&Completion::Keyword);
        !self.found.is_empty()
            && (self.moved_to().is_some() || self.typed_image.is_some() || names_no_tag || is_keyword)
    }

    /// Returns the text that the list stands for: of the entry that was moved to, else with the typed tag or its only completion.
    pub fn choice(&self) -> Option<&str> {
        let pick = *self.found.get(self.index()).filter(|_| self.has_choice())?;
        let typed = self.typed_image.as_ref().filter(|(at, _)| pick == Completion::Image(*at));
        Some(typed.map_or(self.text(pick), |(_, image)| image))
    }

    /// Moves in the list; returns whether the action is a motion. Without a choice, it goes to the first entry.
    pub(crate) fn go(&mut self, action: Action, page: usize) -> bool {
        let Some(at) = motion::moved(action, self.index(), self.found.len(), page) else { return false };
        let at = if self.has_choice() { at } else { 0 };
        self.chosen = self.found.get(at).map(|pick| self.text(*pick).to_owned());
        true
    }

    fn moved_to(&self) -> Option<usize> {
        let chosen = self.chosen.as_deref()?;
        let is_it = |pick: &Completion| match self.image(*pick) {
            None => chosen == KEYWORD,
            // Tags that turn out to name the same image are merged into one entry.
            Some(image) => {
                let repository = image.text.strip_suffix(&image.tag).unwrap_or_default();
                let tag = chosen.strip_prefix(repository);
                image.text == chosen || tag.is_some_and(|tag| image.tags().any(|known| known == tag))
            }
        };
        self.found.iter().position(is_it)
    }

    /// Filters the images by a typed text.
    pub(crate) fn filter(&mut self, typed: String) {
        if self.typed != typed {
            (self.typed, self.chosen) = (typed, None);
        }
        let typed = self.typed.trim();
        let taken = if typed.is_empty() { None } else { tags::taken(&self.all, typed, self.is_complete) };
        self.typed_image = taken.map(|(at, tag)| {
            let image = &self.all[at];
            (at, format!("{}{tag}", image.text.strip_suffix(&image.tag).unwrap_or_default()))
        });
        self.found = found(self);
        self.meant = if self.found.is_empty() { similar(self) } else { None };
        self.found.extend(self.meant.map(Completion::Image));
    }

    /// Returns the queries for the dates of commits, and for the details of the images on the screen. If the rate limit of the registry is nearly used up,
    /// only the chosen one is asked for.
    pub(crate) fn image_queries(&self, cluster: &ClusterState, rows: usize) -> BTreeSet<FactQuery> {
        let mut wants = self.date_queries.clone();
        let Some(repository) = self.repository.as_deref().and_then(|name| ImageRef::parse(name).ok()) else {
            return wants;
        };
        if cluster.facts.is_exhausted(&repository.host) || cluster.facts.is_listed_locally(&repository.text) {
            return wants;
        }
        let scarce = cluster.facts.is_scarce(&repository.host);
        let chosen = self.found.get(self.index()).copied();
        for pick in self.shown(rows).filter(|pick| !scarce || chosen == Some(*pick)) {
            let Some(image) = self.image(pick).filter(|image| !cluster.facts.is_dated(&image.text)) else { continue };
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
    if let Some((at, _)) = list.typed_image {
        found.retain(|pick| *pick != Completion::Image(at));
        found.insert(0, Completion::Image(at));
    }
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
    let tag = similar_tag(&list.typed, list.all.iter().map(|image| image.tag.as_str()))?;
    list.all.iter().position(|image| image.tag == tag)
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

#[cfg(test)]
mod tests {
    use pinnace_core::reference::tag::constancy;
    use proptest::prelude::*;

    use super::*;

    /// With few digits, many tags resemble each other.
    const TAG: &str = "(sha-|main-)?[a1]{7,12}|1\\.[12]\\.[12](-a1)?|latest|a1";

    fn list_of(tags: &BTreeSet<String>, is_complete: bool) -> CompletionState {
        let candidate = |tag: &String| TagCandidate {
            text: format!("app:{tag}"),
            tag: tag.clone(),
            also: Vec::new(),
            digest: None,
            build: None,
            constancy: constancy(tag),
            moved_tag: None,
            proposed: None,
            here: None,
            listed: Some(true),
            is_elsewhere: false,
        };
        CompletionState { all: tags.iter().map(candidate).collect(), is_complete, ..CompletionState::default() }
    }

    /// Returns whether a tag continues what was typed, or the two have one commit.
    fn completes(typed: &str, tag: &str) -> bool {
        let (own_prefix, digits) = typed.rsplit_once('-').unwrap_or(("", typed));
        let (prefix, commit) = tag.rsplit_once('-').unwrap_or(("", tag));
        let agrees = digits.len().min(commit.len()) >= 7 && (commit.starts_with(digits) || digits.starts_with(commit));
        if commit.len() >= 7 { agrees && ["", prefix].contains(&own_prefix) } else { tag.starts_with(typed) }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(2000))]

        #[test]
        fn the_choice_is_the_typed_tag_or_its_only_completion(
            tags in prop::collection::btree_set(TAG, 1..30),
            typed in prop_oneof![TAG, "[a1.lt]{1,8}"],
            is_complete: bool,
        ) {
            let mut list = list_of(&tags, is_complete);
            list.filter(typed.clone());
            let choice = list.choice().map(|image| &image["app:".len()..]);
            if tags.contains(&typed) {
                prop_assert_eq!(choice, Some(typed.as_str()));
            } else if let Some(tag) = choice {
                let commit = |tag: &str| tag.rsplit('-').next().unwrap_or_default().to_owned();
                let is_same_commit = |other: &str| commit(tag).len() >= 7 && completes(&commit(tag), other);
                let is_only = tags.iter().all(|other| other == tag || !completes(&typed, other) || is_same_commit(other));
                prop_assert!(is_complete && completes(&typed, tag) && is_only, "{tag}");
            }
        }

        #[test]
        fn after_a_move_the_choice_is_the_marked_row(tags in prop::collection::btree_set(TAG, 1..30), typed in "[a1]{0,8}", moves in 1..5) {
            let mut list = list_of(&tags, true);
            list.filter(typed.clone());
            for _ in 0..moves {
                list.go(Action::Down, 10);
                list.filter(typed.clone());
            }
            prop_assert_eq!(list.choice(), list.found.get(list.index()).map(|pick| list.text(*pick)));
        }
    }
}
