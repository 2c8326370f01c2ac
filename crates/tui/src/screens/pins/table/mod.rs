//! The pin table, which lists the pins of one group or, on the refresh screen, all outdated services.
//!
//! The table has no draft of its own: every edit is made to a group's pin text. Start reading at [`PinTable`].
//! `rows.rs` builds the rows, and `view.rs` draws them.

pub(super) mod rows;
pub(super) mod view;

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::finding::Severity;
use pinnace_core::image::registry::FactQuery;
use pinnace_core::pinning;
use pinnace_core::pins::PinScope;
use pinnace_core::plan::Goal;
use pinnace_core::reference::ImageRef;
use pinnace_core::refresh::{Remark, RemarkKind};
use pinnace_core::report::updates::{self, Level, Offer, Outdated, UpdateFinder};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{GroupKey, Service};
use pinnace_core::world::World;

use self::rows::PinRow;
use super::text::EditedPins;
use crate::action::{Action, KeyContext};
use crate::layout::{Panes, scrolled};
use crate::model::Model;
use crate::model::clusters::ClusterId;
use crate::model::unavailable::Unavailable;
use crate::motion::{self, ListState};
use crate::prompts::{ImagePurpose, ImageRequest, PinTarget};
use crate::screens::{Click, Intent, Resolution};

#[derive(Clone, Debug)]
pub struct PinTable {
    pub(super) cluster: ClusterId,
    pub(super) drafts: BTreeMap<GroupKey, EditedPins>,
    pub(super) rows: Vec<PinRow>,
    /// True if the table covers all groups, as on the screen that updates many services at once (the console's
    /// `pinnace refresh`).
    pub(super) is_of_all_groups: bool,
    pub(super) scroll: ListState,
    pub(super) survey: UpdateFinder,
    /// The available updates for each row, keyed by the row's first service.
    pub(super) newer: BTreeMap<ServiceId, Outdated>,
    /// The reasons why `pinnace refresh` would skip some services.
    pub(super) remarks: Vec<Remark>,
    /// The largest kind of update that is offered by default, such as a patch release.
    usual_level: Level,
    /// The size of update, such as minor or major, that the operator chose for individual services in place of
    /// `usual_level`.
    levels: BTreeMap<ServiceId, Level>,
}

impl PinTable {
    pub(super) fn new(cluster: ClusterId, usual_level: Level) -> Self {
        Self {
            cluster,
            drafts: BTreeMap::new(),
            rows: Vec::new(),
            is_of_all_groups: false,
            scroll: ListState::default(),
            survey: UpdateFinder::default(),
            newer: BTreeMap::new(),
            remarks: Vec::new(),
            usual_level,
            levels: BTreeMap::new(),
        }
    }

    pub(super) fn of_all_groups(cluster: ClusterId) -> Self {
        Self { is_of_all_groups: true, ..Self::new(cluster, Level::Patch) }
    }

    pub(super) fn row(&self) -> Option<&PinRow> {
        self.rows.get(self.scroll.at)
    }

    pub(super) fn panes(&self, model: &Model) -> Panes {
        let services = model.clusters[self.cluster].world.services.len();
        model.panes(if self.is_of_all_groups { services } else { self.rows.len() }, 0)
    }

    pub(super) fn shown(&self, model: &Model) -> &[PinRow] {
        let top = scrolled(self.scroll.top, (self.scroll.at, 1), self.panes(model).page(), self.rows.len());
        &self.rows[top..self.rows.len().min(top + self.panes(model).page())]
    }

    /// Replaces the rows, and keeps the cursor on the same pin.
    pub(super) fn set_rows(&mut self, rows: Vec<PinRow>) {
        let is_selected = |row: &PinRow| self.row().is_some_and(|old| (&old.group, &old.key) == (&row.group, &row.key));
        self.scroll.at = rows.iter().position(is_selected).unwrap_or(0);
        self.rows = rows;
    }

    pub(super) fn outdated(&self, row: &PinRow) -> Option<&Outdated> {
        self.newer.get(row.services.first()?)
    }

    /// Returns the most important reason why `pinnace refresh` would skip the service with this name.
    pub(super) fn remark(&self, service: &str) -> Option<&Remark> {
        self.remarks
            .iter()
            .find(|remark| remark.kind != RemarkKind::Note && remark.services.iter().any(|name| name == service))
    }

    /// Returns the update that is selected for a row. Unless the operator has chosen one, this is the newest update no
    /// larger than `usual_level`, or else the smallest available update.
    pub(super) fn offer(&self, row: &PinRow) -> Option<&Offer> {
        let outdated = self.outdated(row)?;
        let chosen = self.levels.get(&outdated.service).and_then(|level| outdated.offer(*level));
        let smallest =
            || outdated.offers.first().filter(|offer| !offer.risks_data() || self.usual_level == Level::Patch);
        chosen.or_else(|| outdated.best(self.usual_level)).or_else(smallest)
    }

    /// Returns the level of the update next to the selected row's current choice: the next smaller update for
    /// `Action::Left`, and the next larger update for any other action.
    pub(super) fn level_beside(&self, action: Action) -> Option<Level> {
        let row = self.row()?;
        let now = self.offer(row).map(|offer| offer.level);
        let mut levels = self.outdated(row)?.offers.iter().map(|offer| offer.level);
        if action == Action::Left {
            levels.rfind(|level| Some(*level) < now)
        } else {
            levels.find(|level| Some(*level) > now)
        }
    }

    pub(super) fn is_edited(&self, row: &PinRow) -> bool {
        self.drafts.get(&row.group).is_some_and(|text| row.is_edited(text))
    }

    /// Returns the goal that applies a group's edited pins. Each edited row is treated like a `--pin` option on the
    /// command line.
    pub(super) fn goal(&self, world: &World, group: &GroupKey) -> Option<Goal> {
        let text = self.drafts.get(group)?;
        let edited = self.rows.iter().filter(|row| row.group == *group && row.is_edited(text));
        Some(text.goal(
            world,
            group,
            edited.flat_map(|row| [row.key_in(&text.doc), row.key_in(&text.in_force)]).cloned(),
        ))
    }

    /// Returns the queries needed to find updates for the visible rows.
    pub(super) fn queries(&self, model: &Model) -> BTreeSet<FactQuery> {
        let cluster = &model.clusters[self.cluster];
        let mut wants = BTreeSet::new();
        for row in self.shown(model) {
            let first = row.members(&cluster.world).next();
            wants.extend(
                first.into_iter().flat_map(|service| updates::queries(service, &cluster.world, &cluster.facts)),
            );
            wants.extend(self.outdated(row).into_iter().flat_map(|outdated| outdated.build_queries(&cluster.facts)));
        }
        wants
    }

    /// Returns the edits that pin the selected row's image on all rows that use the same repository. The rows of pgEdge
    /// db nodes and instances have their pins cleared instead, so that they inherit the database's image.
    pub(super) fn same_tag_edits(&self, model: &Model) -> Vec<(PinScope, Option<String>)> {
        let world = &model.clusters[self.cluster].world;
        let Some((row, text)) = self.row().and_then(|row| Some((row, self.drafts.get(&row.group)?))) else {
            return Vec::new();
        };
        let Some(image) = row.image(&text.doc, world) else { return Vec::new() };
        let runs_from_it =
            |service: &Service| ImageRef::parse(service.image()).is_ok_and(|runs| runs.same_repository(&image));
        let rows = self.rows.iter().filter(|row| row.members(world).all(runs_from_it));
        rows.map(|row| (row.key_in(&text.doc).clone(), (!row.inherits()).then(|| image.text.clone()))).collect()
    }

    /// Opens the image chooser for the selected row.
    pub(super) fn choose(&self, model: &Model) -> Resolution {
        let row = self.row().ok_or(Unavailable::NoRow)?;
        let text = self.drafts.get(&row.group).ok_or(Unavailable::Reading)?;
        let target = PinTarget { cluster: self.cluster, group: row.group.clone(), key: row.key_in(&text.doc).clone() };
        let name =
            if row.key == PinScope::Group { row.group.name.clone() } else { format!("{} {}", row.name, row.host) };
        // If the pin has an error, prefill the chooser with its tag so that it can be corrected.
        let has_error = view::findings(model, self, row).iter().any(|finding| finding.severity == Severity::Error);
        let wrong = row.image(&text.doc, &model.clusters[self.cluster].world).filter(|_| has_error);
        let typed = wrong.and_then(|image| image.tag).unwrap_or_default();
        let purpose = ImagePurpose::Pin { draft: text.editor.text(), typed, context: KeyContext::PinCell };
        Ok(Intent::ChooseImage(ImageRequest { target, name: name.trim().to_owned(), purpose }))
    }

    /// Carries out an action on the selected row. Returns false if the table does not handle the action.
    pub(super) fn run(&mut self, model: &Model, action: Action) -> bool {
        let page = self.panes(model).page();
        let Some(row) = self.row().cloned() else { return false };
        match action {
            Action::PinNewest => self.pin_offer(model, &row),
            Action::Unpin => self.unpin(model, &row),
            Action::PinSameTag => self.write_all(model, &row.group, &self.same_tag_edits(model)),
            Action::Left | Action::Right => {
                let has_offer = self.is_edited(&row) && self.has_pinned_offer(&row);
                self.levels.extend(row.services.first().cloned().zip(self.level_beside(action)));
                if has_offer {
                    self.pin_offer(model, &row);
                }
            }
            Action::NextTrouble | Action::PreviousTrouble => {
                let marked: Vec<bool> =
                    self.rows.iter().map(|row| !view::findings(model, self, row).is_empty()).collect();
                motion::to_next(&mut self.scroll, &marked, page, action == Action::NextTrouble);
            }
            _ => return motion::scroll(&mut self.scroll, action, self.rows.len(), page),
        }
        true
    }

    /// Clears a row's pin, including any pin in the database's control plane spec.
    fn unpin(&mut self, model: &Model, row: &PinRow) {
        self.write(model, row, None);
        let in_spec = pinning::spec_pins(&model.clusters[self.cluster].world, &row.group).pins.into_keys();
        if let Some(text) = self.drafts.get_mut(&row.group) {
            text.named.extend(in_spec.filter(|key| row.has_key(key)));
        }
    }

    fn has_pinned_offer(&self, row: &PinRow) -> bool {
        let pin = self.drafts.get(&row.group).and_then(|text| row.own_pin(&text.doc));
        self.offer(row).is_some_and(|offer| pin == Some(&offer.image))
    }

    pub(super) fn pin_offer(&mut self, model: &Model, row: &PinRow) {
        if let Some(image) = self.offer(row).map(|offer| offer.image.clone()) {
            self.write(model, row, Some(&image));
        }
    }

    /// Writes an image from the chooser into the draft, unless the target's row has disappeared meanwhile.
    pub(crate) fn set_pin(&mut self, model: &Model, target: &PinTarget, image: &str) {
        let Some(text) = self.drafts.get(&target.group) else { return };
        let row = self.rows.iter().find(|row| row.group == target.group && *row.key_in(&text.doc) == target.key);
        if let Some(row) = row.cloned() {
            self.write(model, &row, Some(image));
        }
    }

    /// Sets or clears a row's pin.
    ///
    /// Choosing an offered update counts as an edit even if the pin already names that image, because the tag may have
    /// a new digest, or a deploy may have replaced the image.
    pub(super) fn write(&mut self, model: &Model, row: &PinRow, image: Option<&str>) {
        let mut offers = self.outdated(row).into_iter().flat_map(|outdated| &outdated.offers);
        let is_pinned = self.drafts.get(&row.group).is_some_and(|text| row.own_pin(&text.in_force) == image);
        let is_refresh =
            offers.any(|offer| Some(offer.image.as_str()) == image && (is_pinned || offer.level == Level::Digest));
        let Some(text) = self.drafts.get_mut(&row.group) else { return };
        let key = row.key_in(&text.doc).clone();
        text.named.remove(&key);
        text.named.extend(is_refresh.then(|| key.clone()));
        self.write_all(model, &row.group, &[(key, image.map(str::to_owned))]);
    }

    fn write_all(&mut self, model: &Model, group: &GroupKey, edits: &[(PinScope, Option<String>)]) {
        let Some(text) = self.drafts.get_mut(group) else { return };
        let mut edited = text.editor.text();
        pinning::edit(&mut edited, &model.clusters[self.cluster].world, group, edits);
        text.editor.replace_around_cursor(&edited);
        text.edited = Some(model.now);
        text.parse();
    }

    pub(super) fn click(&self, model: &Model, column: u16, row: u16) -> Option<Click> {
        Click::on_row(&self.panes(model), self.scroll, self.rows.len(), column, row)
    }
}
