//! The pins as a table that is edited in place. It has no draft of its own: every edit is one of the text.

mod cell;
mod check;
mod rows;
pub(super) mod view;

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::finding::Severity;
use pinnace_core::history::RolledBack;
use pinnace_core::image::registry::FactQuery;
use pinnace_core::image::registry::tags::DateReach;
use pinnace_core::pinning;
use pinnace_core::pins::PinScope;
use pinnace_core::reference::ImageRef;
use pinnace_core::report::updates::{self, Level, Offer, Outdated, Survey};
use pinnace_core::swarm::GroupKey;
use pinnace_core::text::sanitize::clean;

use self::cell::Cell;
use self::rows::PinRow;
use super::text::EditedPins;
use crate::action::Action;
use crate::model::Model;
use crate::model::clusters::ClusterId;
use crate::motion::ListState;
use crate::widgets::line_input::{LineInput, editing};
use crate::widgets::tag_list::CompletionState;
use crate::widgets::tag_list::covered_services::CoveredServices;
use crate::{layout, motion};

#[derive(Clone, Debug)]
pub struct PinTable {
    cluster: ClusterId,
    group: GroupKey,
    rows: Vec<PinRow>,
    pub(super) scroll: ListState,
    cell: Option<Cell>,
    /// Set if what is known has changed since the rows were made.
    pub(super) has_news: bool,
    survey: Survey,
    /// What is newer, for the rows that were shown since the last news.
    newer: BTreeMap<PinScope, Outdated>,
}

impl PinTable {
    pub(super) fn new(cluster: ClusterId, group: GroupKey) -> Self {
        Self {
            cluster,
            group,
            rows: Vec::new(),
            scroll: ListState::default(),
            cell: None,
            has_news: true,
            survey: Survey::default(),
            newer: BTreeMap::new(),
        }
    }

    pub(super) fn row(&self) -> Option<&PinRow> {
        self.rows.get(self.scroll.at)
    }

    pub(super) fn is_typing(&self) -> bool {
        self.cell.is_some()
    }

    fn layout(&self, model: &Model) -> layout::PinTableLayout {
        layout::pin_table(model.body(), self.rows.len())
    }

    fn shown(&self, model: &Model) -> impl Iterator<Item = &PinRow> {
        self.rows.iter().skip(self.scroll.top).take(self.layout(model).rows.height.into())
    }

    /// Returns the newest version that leaves the data as it is, else the newest commit or the new build of its tag.
    pub(super) fn newest(&self, row: &PinRow) -> Option<&Offer> {
        self.newer.get(&row.key)?.best(Level::Commit)
    }

    /// Reads the dates of all commits from now on.
    pub(super) fn read_all_dates(&mut self) {
        self.survey.reach = DateReach::All;
        self.cell.iter_mut().for_each(|cell| cell.list.reach = DateReach::All);
        self.has_news = true;
    }

    /// Brings the rows and the list of tags up to date. At first, the cursor goes to the row of `service`.
    pub(super) fn follow_up(&mut self, model: &Model, text: &mut EditedPins, service: Option<&str>) {
        let has_news = std::mem::take(&mut self.has_news);
        let cluster = &model.clusters[self.cluster];
        let world = &cluster.world;
        if has_news {
            let rows = PinRow::list(world, &self.group);
            let at = match self.row() {
                Some(selected) => rows.iter().position(|row| row.key == selected.key),
                None => {
                    rows.iter().rposition(|row| row.members(world).any(|member| Some(member.name.as_str()) == service))
                }
            };
            if at.is_none() {
                // What is typed for a service that is gone must not go to its neighbour.
                self.cancel(model, text);
            }
            self.scroll.at = at.unwrap_or(0);
            self.rows = rows;
            self.newer.clear();
        }
        let parts = self.layout(model);
        self.scroll.top =
            layout::scrolled(self.scroll.top, (self.scroll.at, 1), parts.rows.height.into(), self.rows.len());
        for row in self.rows.iter().skip(self.scroll.top).take(parts.rows.height.into()) {
            if let Some(first) = row.members(world).next() {
                self.newer.entry(row.key.clone()).or_insert_with(|| self.survey.of(first, world, &cluster.facts));
            }
        }
        text.refreshed.retain(|key| self.newer.get(key).is_none_or(|newer| newer.moved != Some(false)));
        let Some((cell, row)) = self.cell.as_mut().zip(self.rows.get(self.scroll.at)) else { return };
        let repository = Some(cell.search().0);
        let list = &mut cell.list;
        if has_news || list.repository != repository {
            list.repository = repository;
            CoveredServices::new(cluster, &self.group, Some(&row.key)).fill(list, cluster, &text.doc);
            list.filter(list.typed.clone());
        }
        list.top = layout::scrolled(list.top, (list.index(), 1), parts.tags(), list.found.len());
    }

    pub(super) fn queries(&self, model: &Model, text: &EditedPins) -> BTreeSet<FactQuery> {
        let cluster = &model.clusters[self.cluster];
        let mut wants = RolledBack::queries(&cluster.world, &self.group);
        for service in self.shown(model).filter_map(|row| row.members(&cluster.world).next()) {
            wants.extend(updates::queries(service, &cluster.world, &cluster.facts));
        }
        for newer in self.shown(model).filter_map(|row| self.newer.get(&row.key)) {
            wants.extend(newer.build_queries(&cluster.facts));
        }
        if let Some((cell, row)) = self.cell.as_ref().zip(self.row()).filter(|_| text.edited.is_none()) {
            wants.insert(FactQuery::Versions);
            wants.extend(cell.list.repository.clone().map(FactQuery::Tags));
            wants.extend(cell.list.image_queries(cluster, self.layout(model).tags()));
            wants.extend(CoveredServices::new(cluster, &self.group, Some(&row.key)).history_queries(cluster));
        }
        wants
    }

    /// Returns the edits that give the selected image to all that runs from its repository. The lower levels of a database inherit it.
    pub(super) fn same_tag_edits(
        &self,
        model: &Model,
        text: &EditedPins,
    ) -> impl Iterator<Item = (PinScope, Option<String>)> {
        let world = &model.clusters[self.cluster].world;
        let selected = self.row().and_then(|row| row.image(&text.doc, world));
        self.rows.iter().filter_map(move |row| {
            let image = selected.as_ref()?;
            let mut running = row.members(world).map(|service| ImageRef::parse(service.image()));
            running
                .all(|runs| runs.is_ok_and(|runs| runs.same_repository(image)))
                .then(|| (row.key.clone(), (row.depth() == 0).then(|| image.text.clone())))
        })
    }

    /// Carries out an action, and returns whether it is one of the table.
    pub(super) fn run(&mut self, model: &mut Model, text: &mut EditedPins, action: Action) -> bool {
        let parts = self.layout(model);
        if let Some(cell) = &mut self.cell {
            match action {
                Action::Open => {
                    let facts = &model.clusters[self.cluster].facts;
                    // The list may be older than a tag that was just pushed.
                    if cell.completion().is_some()
                        && cell.image().is_some_and(|image| facts.image(&image).known().is_none())
                    {
                        cell.choose(Action::Down, parts.tags());
                        self.write_cell(model, text);
                    }
                    if let Some(row) = self.row().filter(|row| self.is_refresh(row)) {
                        text.refreshed.insert(row.key.clone());
                    }
                    self.cell = None;
                }
                Action::Back => self.cancel(model, text),
                Action::Complete | Action::Down | Action::Up | Action::PageDown | Action::PageUp => {
                    cell.choose(if action == Action::Complete { Action::Down } else { action }, parts.tags());
                    self.write_cell(model, text);
                }
                _ => return editing(action).map(|edit| self.edit_cell(model, text, edit)).is_some(),
            }
            return true;
        }
        let Some(row) = self.row() else { return false };
        let world = &model.clusters[self.cluster].world;
        let edits = match action {
            Action::Edit => {
                let repository =
                    row.image(&text.doc, world).map(|image| image.repository().to_owned()).unwrap_or_default();
                model.clusters[self.cluster].renew_old_tags(&repository, model.now);
                // A pin with an error is there to be corrected, and any other to be replaced.
                let is_wrong =
                    check::findings(model, self, text, row).iter().any(|found| found.severity == Severity::Error);
                let pin = row.own_pin(&text.doc).filter(|_| is_wrong).unwrap_or_default();
                let typed = clean(pin.strip_prefix(&format!("{repository}:")).unwrap_or(pin));
                // The list suggests what a typo meant, and otherwise offers all tags.
                let facts = &model.clusters[self.cluster].facts;
                let mistyped = ImageRef::parse(pin).ok().filter(|image| facts.meant_tag(image).is_some());
                let list = CompletionState {
                    whole: false,
                    reach: self.survey.reach,
                    typed: mistyped.and_then(|image| image.tag).unwrap_or_default(),
                    ..CompletionState::new(0, &typed)
                };
                self.cell = Some(Cell {
                    line: LineInput::new(&typed),
                    list,
                    repository,
                    before: text.editor.clone(),
                    is_selected: !typed.is_empty(),
                });
                return true;
            }
            Action::NextTrouble | Action::PreviousTrouble => {
                let marked: Vec<bool> =
                    self.rows.iter().map(|row| text.placed.iter().any(|placed| row.owns(placed, world))).collect();
                motion::to_next(&mut self.scroll, &marked, parts.rows.height.into(), action == Action::NextTrouble);
                return true;
            }
            Action::PinNewest => {
                text.refreshed
                    .extend(self.newest(row).filter(|offer| offer.level == Level::Digest).map(|_| row.key.clone()));
                Vec::from_iter(self.newest(row).map(|offer| (row.key.clone(), Some(offer.image.clone()))))
            }
            Action::Unpin => {
                text.refreshed.remove(&row.key);
                vec![(row.key.clone(), None)]
            }
            Action::PinSameTag => self.same_tag_edits(model, text).collect(),
            _ => return motion::scroll(&mut self.scroll, action, self.rows.len(), parts.rows.height.into()),
        };
        self.write(model, text, &edits);
        true
    }

    /// Returns whether the cell has the tag that a row runs, which names a new build.
    fn is_refresh(&self, row: &PinRow) -> bool {
        let offer = self.newer.get(&row.key).and_then(|newer| newer.offer(Level::Digest));
        offer.is_some_and(|offer| self.cell.as_ref().and_then(Cell::image).as_ref() == Some(&offer.image))
    }

    /// Inserts text into the cell, in place of what is selected.
    pub(super) fn type_in(&mut self, model: &Model, text: &mut EditedPins, insert: impl FnOnce(&mut LineInput)) {
        if let Some(cell) = self.cell.as_mut().filter(|cell| cell.is_selected) {
            cell.line = LineInput::default();
        }
        self.edit_cell(model, text, insert);
    }

    fn edit_cell(&mut self, model: &Model, text: &mut EditedPins, edit: impl FnOnce(&mut LineInput)) {
        if let Some(cell) = &mut self.cell {
            cell.is_selected = false;
            edit(&mut cell.line);
            cell.list.filter(cell.search().1);
            self.write_cell(model, text);
        }
    }

    fn cancel(&mut self, model: &Model, text: &mut EditedPins) {
        if let Some(cell) = self.cell.take() {
            text.editor = cell.before;
            text.edited = Some(model.now);
        }
    }

    fn write_cell(&self, model: &Model, text: &mut EditedPins) {
        let Some((cell, row)) = self.cell.as_ref().zip(self.row()) else { return };
        text.editor = cell.before.clone();
        self.write(model, text, cell.image().map(|image| (row.key.clone(), Some(image))).as_slice());
    }

    fn write(&self, model: &Model, text: &mut EditedPins, edits: &[(PinScope, Option<String>)]) {
        let mut edited = text.editor.text();
        pinning::edit(&mut edited, &model.clusters[self.cluster].world, &self.group, edits);
        text.editor.replace_around_cursor(&edited);
        text.edited = Some(model.now);
    }
}
