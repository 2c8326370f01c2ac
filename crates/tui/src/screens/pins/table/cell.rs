//! The pin that is being typed in the table. Each key goes into the draft at once, so that it gets the checks of the text.

use pinnace_core::pins::MANIFEST;
use pinnace_core::reference::commit::may_be_shortened;

use crate::action::Action;

use crate::screens::pins::editor::Editor;
use crate::widgets::line_input::LineInput;
use crate::widgets::tag_list::CompletionState;

#[derive(Clone, Debug)]
pub struct Cell {
    pub line: LineInput,
    pub list: CompletionState,
    /// The repository of a bare tag.
    pub repository: String,
    /// The draft without this edit.
    pub before: Editor,
    /// Set while it holds the earlier pin untouched: typing replaces that, and other keys edit it.
    pub is_selected: bool,
}

impl Cell {
    /// Returns the image that is typed; `None` while nothing is.
    pub fn image(&self) -> Option<String> {
        let typed = self.line.text().trim();
        (!typed.is_empty()).then(|| expand(typed, &self.repository))
    }

    /// Returns the repository to list, and the text that filters its tags.
    pub fn search(&self) -> (String, String) {
        let typed = self.line.text().trim().split('@').next().unwrap_or_default();
        let named = typed.rsplit_once(':').filter(|(name, tag)| *name != "sha256" && !tag.contains('/'));
        let (repository, tag) = named.unwrap_or((&self.repository, typed));
        (repository.to_owned(), tag.to_owned())
    }

    /// Returns what the highlighted entry of the list would put into the cell, unless that is there already.
    pub fn offer(&self) -> Option<&str> {
        let text = self.list.choice().or_else(|| Some(self.list.text(*self.list.found.first()?)))?;
        let tag = text.strip_prefix(&self.repository).and_then(|rest| rest.strip_prefix(':'));
        Some(tag.unwrap_or(text)).filter(|_| self.image().as_deref() != Some(text))
    }

    /// Returns whether the list has exactly the tag that is typed.
    pub fn is_listed(&self) -> bool {
        let (_, typed) = self.search();
        self.list.all.iter().any(|image| image.tags().any(|tag| tag == typed))
    }

    /// Returns whether what is typed is only the start of a tag.
    pub(crate) fn is_unfinished(&self) -> bool {
        !self.is_listed()
            && self.completion().is_none_or(|_| !may_be_shortened(self.line.text()))
            && self.offer().is_some_and(|offer| offer.starts_with(self.line.text()))
    }

    /// Returns the only tag that begins like what is typed, or has its commit.
    pub fn completion(&self) -> Option<&str> {
        self.offer().filter(|_| {
            self.list.typed_image.is_some()
                && self.list.index() == 0
                && !self.is_listed()
                && !self.line.text().contains('@')
        })
    }

    /// Takes the highlighted entry, or else moves on to another one and takes that. The filter stays.
    pub fn choose(&mut self, motion: Action, page: usize) {
        if self.offer().is_none() || !self.list.has_choice() {
            self.list.go(motion, page);
        }
        if let Some(offer) = self.offer() {
            self.line = LineInput::new(offer);
            self.is_selected = false;
        }
    }
}

/// Completes a bare tag or digest with a repository.
fn expand(typed: &str, repository: &str) -> String {
    let name = typed.split('@').next().unwrap_or_default();
    if name.is_empty() || name.starts_with("sha256:") {
        format!("{repository}@{}", typed.trim_start_matches('@'))
    } else if name.contains([':', '/']) || typed == MANIFEST {
        typed.to_owned()
    } else {
        format!("{repository}:{typed}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bare_tag_or_digest_gets_the_repository() {
        for (typed, image) in [
            ("2.9", "r:5000/app:2.9"),
            ("2.9@sha256:ab", "r:5000/app:2.9@sha256:ab"),
            ("sha256:ab", "r:5000/app@sha256:ab"),
            ("@sha256:ab", "r:5000/app@sha256:ab"),
            ("redis:7", "redis:7"),
            ("other/app", "other/app"),
            ("manifest", "manifest"),
        ] {
            assert_eq!(expand(typed, "r:5000/app"), image);
        }
    }
}
