//! The pins screen, on which the operator edits which images a group should run.
//!
//! The screen has one draft, which it shows either as a table or as TOML text. Start reading at [`PinsState`]. The
//! other files are:
//!
//! - `text.rs` holds the draft and checks it.
//! - `editor_view.rs` draws the text, and `image_value.rs` finds and edits the image in a line.
//! - `table/` is the table view.
//! - `outdated.rs` is the refresh screen, which uses the same table for all groups.

mod editor_view;
mod image_value;
pub mod outdated;
pub mod table;
pub mod text;

use std::collections::BTreeSet;

use pinnace_core::finding::Severity;
use pinnace_core::history::RolledBack;
use pinnace_core::image::registry::FactQuery;
use pinnace_core::image::registry::tags::DateReach;
use pinnace_core::pinning;
use pinnace_core::pins::{self, MANIFEST, PinScope};
use pinnace_core::plan::Scope;
use pinnace_core::reference::without_digest;
use pinnace_core::report::updates::Level;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{GroupKey, Service};
use pinnace_core::text::name_list::plural;
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::size::size;
use pinnace_core::time::Time;
use pinnace_core::world::World;
use ratatui::Frame;

use self::image_value::{key_of, on_cursor_line, select_tag};
use self::table::PinTable;
use self::table::rows::PinRow;
use self::text::EditedPins;
use crate::action::{Action, KeyContext, is_motion};
use crate::clipboard::copy;
use crate::config::StyleRole;
use crate::layout::{Area as _, Panes};
use crate::model::Model;
use crate::model::clusters::{ClusterId, ClusterState};
use crate::model::selection::{FixSource, PinDocRevision, SelectedImage, Selection};
use crate::model::timeline::HistoryScope;
use crate::model::unavailable::Unavailable;
use crate::msg::{Effect, Msg};
use crate::prompts::{ImagePurpose, ImageRequest, PinTarget, TYPING_PAUSE, TextDialog};
use crate::screens::{ActionOutcome, Click, Intent, Resolution, Screen, ScreenNews, local_if, resolve_common};
use crate::widgets::editor::Editor;
use crate::widgets::pane::{Pane, Title};
use crate::widgets::styled_text::dotted;
use crate::widgets::table::Table;
use crate::widgets::{frame, hint};

#[derive(Clone, Debug)]
pub struct PinsState {
    pub cluster: ClusterId,
    pub group: GroupKey,
    /// The name of the service for which the screen was opened; the cursor starts at its pin.
    pub service: Option<String>,

    /// The draft that was found on disk when the screen opened.
    pub draft: SavedDraft,
    pub mode: PinsMode,
    table: PinTable,
    /// True if new data has arrived since the table's rows were built.
    has_news: bool,
}

/// The result of looking for a saved draft of the pins on disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SavedDraft {
    /// The lookup has not finished yet.
    Asked,
    None,
    /// The text of the draft, and the time at which it was saved, if known.
    Text(String, Option<Time>),
}

/// Whether the pins are shown as a table or as text, and what letter keys do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PinsMode {
    Table,
    /// The text is shown, and keys type into it.
    Editing,
    /// The text is shown, and letter keys run actions instead of typing.
    Reading,
}

/// The actions that only this screen has, without cursor movement.
pub(crate) const ACTIONS: &[Action] = &[
    Action::Plan,
    Action::Revert,
    Action::PinView,
    Action::PinNewest,
    Action::PinSameTag,
    Action::Unpin,
    Action::Complete,
    Action::SelectTag,
    Action::Undo,
    Action::Redo,
    Action::LeaveEditor,
    Action::Edit,
    Action::NextPane,
    Action::PreviousPane,
    Action::NextTrouble,
    Action::PreviousTrouble,
    Action::Copy,
    Action::Details,
];

impl PinsState {
    /// Opens the pins of a group, and requests the saved draft. The cursor starts on the pin of the service named
    /// `service`.
    pub(crate) fn open(
        cluster: ClusterId,
        group: GroupKey,
        service: Option<String>,
        effects: &mut Vec<Effect>,
    ) -> Self {
        effects.push(Effect::LoadDraft { cluster, group: group.clone() });
        Self {
            table: PinTable::new(cluster, Level::Commit),
            cluster,
            group,
            service,

            draft: SavedDraft::Asked,
            mode: PinsMode::Table,
            has_news: true,
        }
    }

    /// Returns the draft being edited, or `None` until the current pins and the saved draft are loaded.
    pub fn text(&self) -> Option<&EditedPins> {
        self.table.drafts.get(&self.group)
    }

    fn text_mut(&mut self) -> Option<&mut EditedPins> {
        self.table.drafts.get_mut(&self.group)
    }

    /// Sets a pin to the image that the operator picked in the image chooser. In the table, the row of `target`
    /// changes; in the text editor, the cursor's line changes.
    pub(crate) fn set_pin(&mut self, model: &Model, target: &PinTarget, image: &str) {
        if self.mode == PinsMode::Table {
            return self.table.set_pin(model, target, image);
        }
        if let Some(text) = self.text_mut() {
            image_value::insert(text, image);
            text.edited = Some(model.now);
        }
    }

    /// Opens the image chooser for the cursor's line. A partly typed image becomes the chooser's input.
    fn choose_for_line(&self, text: &EditedPins, model: &Model) -> Resolution {
        let (_, value) = on_cursor_line(text).ok_or(Unavailable::NoImage)?;
        let key = key_of(text, text.editor.cursor().0).ok_or(Unavailable::NoImage)?;
        let cluster = &model.clusters[self.cluster];
        let is_whole = [MANIFEST, "…"].contains(&value.text())
            || cluster.facts.image(value.text()).known().is_some()
            || cluster
                .world
                .members(&self.group)
                .any(|service| without_digest(service.image()) == without_digest(value.text()));
        let typed = if is_whole { "" } else { value.text() }.to_owned();
        let name =
            if let PinScope::Member(name) | PinScope::Service(name) = &key { name } else { &self.group.name }.clone();
        let purpose = ImagePurpose::Pin { draft: text.editor.text(), typed, context: KeyContext::Complete };
        let target = PinTarget { cluster: self.cluster, group: self.group.clone(), key };
        Ok(Intent::ChooseImage(ImageRequest { target, name, purpose }))
    }

    /// Brings the table's rows up to date. The first time, also moves the cursor to the service that the screen was
    /// opened for.
    fn follow_rows(&mut self, model: &Model) {
        let ClusterState { world, facts, .. } = &model.clusters[self.cluster];
        if std::mem::take(&mut self.has_news) {
            let is_first = self.table.rows.is_empty();
            self.table.set_rows(PinRow::list(world, &self.group));
            self.table.newer.clear();
            if is_first {
                let is_meant =
                    |row: &PinRow| row.members(world).any(|member| Some(&member.name) == self.service.as_ref());
                self.table.scroll.at = self.table.rows.iter().rposition(is_meant).unwrap_or(0);
            }
        }
        let shown: Vec<&Service> = self.table.shown(model).iter().filter_map(|row| row.members(world).next()).collect();
        for service in shown {
            self.table.newer.entry(service.id.clone()).or_insert_with(|| self.table.survey.of(service, world, facts));
        }
    }

    /// Creates the draft once the current pins are loaded. Afterwards, updates the draft when the current pins change,
    /// keeping the operator's edits.
    fn follow_pins_in_force(&mut self, world: &World) {
        let Some(in_force) = world.knows_journal().then(|| world.pins(&self.group).ok()).flatten() else {
            return;
        };
        let service = self.service.as_ref().and_then(|name| world.service_named(name));
        let unedited = || match (in_force, service) {
            (None, _) => pinning::template(world, &self.group),
            (Some(text), Some(service)) => pins::with_place_for(text, &self.group, service),
            (Some(text), None) => text.to_owned(),
        };
        match self.table.drafts.get_mut(&self.group) {
            None if self.draft != SavedDraft::Asked => {
                let mut text = EditedPins::open(in_force, &unedited(), &self.draft);
                text.go_to(&service.map_or_default(|service| pins::keys_of(&self.group, service)));
                self.table.drafts.insert(self.group.clone(), text);
            }
            Some(text) => {
                let (is_edited, cursor) = (text.is_edited(), text.editor.cursor());
                if text.follow(in_force) {
                    let fresh = EditedPins::open(in_force, &unedited(), &SavedDraft::None);
                    if is_edited {
                        // Discarding the draft must restore the pins that are current at that time.
                        text.start = fresh.start;
                    } else {
                        *text = fresh;
                        text.editor.jump(cursor.0, cursor.1);
                    }
                }
            }
            None => {}
        }
    }

    /// Returns the draft only if keys currently type into it.
    fn typed_text(&self) -> Option<&EditedPins> {
        self.text().filter(|_| self.mode == PinsMode::Editing)
    }

    /// Switches between the table and the text. In the text, the cursor moves to the pin that was selected in the
    /// table.
    fn switch_view(&mut self, model: &Model) {
        self.mode = if self.mode == PinsMode::Table { PinsMode::Editing } else { PinsMode::Table };
        let Some(row) = self.table.row() else { return };
        let Some(service) = row.members(&model.clusters[self.cluster].world).next() else { return };
        let keys = pins::keys_of(&self.group, service);
        let level = keys.iter().position(|key| *key == row.key && !matches!(key, PinScope::Service(_)));
        let is_alone = row.services.len() == 1;
        if let Some(text) = self.text_mut() {
            let has_own = is_alone && keys.first().is_some_and(|key| text.doc.pins.contains_key(key));
            text.go_to(&keys[level.filter(|_| !has_own).unwrap_or(0)..]);
        }
    }

    /// Checks the draft without waiting for a pause in typing, because an action may need the result.
    pub(crate) fn check_now(&mut self, model: &Model) {
        if let Some(text) = self.table.drafts.get_mut(&self.group) {
            text.check(&self.group, &model.clusters[self.cluster]);
        }
    }

    /// Saves the draft to disk if it was edited since the last pause in typing.
    pub(crate) fn save_draft(&mut self, effects: &mut Vec<Effect>) {
        if self.text().is_some_and(|text| text.edited.is_some()) {
            flush(self, effects);
        }
    }
}

/// The actions that depend only on the selection, and so work before the pins are loaded.
const WITHOUT_TEXT: [Action; 11] = [
    Action::ToPin,
    Action::AcceptDrift,
    Action::Rollback,
    Action::Redeploy,
    Action::ScaleUp,
    Action::ScaleDown,
    Action::SetReplicas,
    Action::Candidates,
    Action::Logs,
    Action::Inspect,
    Action::CopyFix,
];

/// The maximum size of the pin text, in bytes. The journal stores the text twice in one Docker config, which holds at
/// most 1,023,999 bytes (observed on Docker Engine 20.10 and 28.5).
const LARGEST: usize = 400_000;

impl Screen for PinsState {
    fn context(&self) -> KeyContext {
        if self.mode == PinsMode::Editing { KeyContext::Editor } else { KeyContext::Pins }
    }

    fn selection<'a>(&'a self, model: &'a Model) -> Selection<'a> {
        let cluster_state = &model.clusters[self.cluster];
        let missing = if self.text().is_none() { Unavailable::Reading } else { Unavailable::NoService };
        let selection = Selection::new(self.cluster, missing).with_group(&self.group).with_scope(Scope::Group);
        let fix = self.text().map(|text| FixSource::Edited { doc: &text.doc, in_force: &text.in_force });
        let selection = Selection { fix: fix.ok_or(Unavailable::Reading), ..selection };
        let Some(text) = self.text() else { return selection };
        let row = self.table.row().filter(|_| self.mode == PinsMode::Table);
        let key = row.map_or_else(|| text.pin_at(text.editor.cursor().0), |row| Some(&row.key));
        let covers = |service: &&Service| key.is_some_and(|key| pins::covers(key, &self.group, service));
        let opened_for = self.service.as_ref().and_then(|name| cluster_state.world.service_named(name));
        let opened_for = opened_for.filter(|service| key.is_none() || covers(service));
        let checked = || match row {
            Some(row) => row.members(&cluster_state.world).next(),
            None => cluster_state.world.services.get(text.judged.as_ref()?.first_covered.get(key?)?),
        };
        let service = opened_for
            .or_else(checked)
            .or_else(|| key.and_then(|_| cluster_state.world.members(&self.group).find(covers)));
        let selection = match service {
            Some(service) => selection.with_service(cluster_state, &service.id, &service.name),
            None => selection,
        };
        let service = service.or_else(|| cluster_state.world.members(&self.group).next());
        let pinned = key.and_then(|key| text.doc.pins.get(key)).filter(|image| *image != MANIFEST).cloned();
        let wished = || {
            let service = service?;
            let wished = pinning::effective(
                &self.group,
                &text.doc,
                &text.in_force,
                service,
                &cluster_state.world,
                &cluster_state.facts,
            );
            Some(wished.image.unwrap_or_else(|| service.image().to_owned()))
        };
        let image = pinned.or_else(wished).map(|image| SelectedImage {
            text: image,
            service: service.map(|service| service.id.clone()),
            pins: PinDocRevision::Edited(&text.doc),
        });
        Selection { image, ..selection }
    }

    fn resolve(&self, model: &Model, selection: &Selection<'_>, action: Action) -> Resolution {
        match action {
            Action::Pins => return Err(Unavailable::NotHere),
            Action::PinView => return Ok(Intent::Local(action)),
            _ if WITHOUT_TEXT.contains(&action) || is_motion(action) && self.text().is_none() => {
                return resolve_common(model, selection, action);
            }
            _ => {}
        }
        let text = self.text().ok_or(Unavailable::Reading)?;
        let is_table = self.mode == PinsMode::Table;
        let row = self.table.row().filter(|_| is_table).ok_or(Unavailable::NotHere);
        match action {
            Action::Edit if is_table => self.table.choose(model),
            Action::PinNewest => local_if(self.table.offer(row?).is_some(), action, Unavailable::NothingNewer),
            Action::Unpin => {
                let (row, in_spec) = (row?, text.in_spec(&model.clusters[self.cluster].world, &self.group));
                local_if(row.own_pin(&text.doc).or(row.own_pin(&in_spec)).is_some(), action, Unavailable::NoOwnPin)
            }
            Action::PinSameTag => {
                row?;
                local_if(self.table.same_tag_edits(model).len() > 1, action, Unavailable::NoSameRepository)
            }
            Action::Undo | Action::Redo | Action::LeaveEditor if is_table => Err(Unavailable::NotHere),
            Action::Revert if !text.is_edited() && text.named.is_empty() => Err(Unavailable::NotEdited),
            Action::Complete | Action::SelectTag if self.mode != PinsMode::Editing => Err(Unavailable::NotHere),
            Action::Complete => self.choose_for_line(text, model),
            Action::SelectTag if on_cursor_line(text).is_none() => Err(Unavailable::NoImage),
            Action::Details if is_table => row.map(|_| Intent::Local(action)),
            Action::NextTrouble | Action::PreviousTrouble | Action::Details if text.placed.is_empty() => {
                Err(Unavailable::NothingWrong)
            }
            Action::History => Ok(Intent::history(model.active, HistoryScope::Group(self.group.clone()))),
            _ => resolve_common(model, selection, action),
        }
    }

    fn run(&mut self, model: &mut Model, action: Action, effects: &mut Vec<Effect>) -> ActionOutcome {
        let is_table = self.mode == PinsMode::Table;
        let page = usize::from(editor_view::area(model).height);
        let mut is_done = is_table && self.table.run(model, action);
        edit(model, self, |editor| is_done = editor.run(action, page));
        if is_done {
            return ActionOutcome::Handled;
        }

        match action {
            Action::Plan => {
                self.save_draft(effects);
                let world = &model.clusters[self.cluster].world;
                // The table names each pin that it edits, as `--pin` does. The text replaces all, as `--pins` does.
                let of_text = || Some(self.text()?.goal(world, &self.group, std::iter::empty()));
                let goal = if is_table { self.table.goal(world, &self.group) } else { of_text() };
                return goal
                    .map_or(ActionOutcome::Handled, |goal| ActionOutcome::Then(Intent::plan(self.cluster, goal)));
            }
            Action::Revert => revert(model, self, effects),
            Action::PinView | Action::NextPane | Action::PreviousPane => self.switch_view(model),
            Action::SelectTag => self.text_mut().into_iter().for_each(select_tag),
            Action::LeaveEditor => {
                self.mode = PinsMode::Reading;
                flush(self, effects);
            }
            Action::Edit => self.mode = PinsMode::Editing,
            Action::NextTrouble | Action::PreviousTrouble => next_trouble(self, action == Action::NextTrouble),
            Action::Copy => copy(model, &self.text().map_or_default(|text| text.editor.text()), effects),
            Action::Details if is_table => return ActionOutcome::show(table::view::details(model, &self.table)),
            Action::Details => return ActionOutcome::show(details(model, self)),
            _ if is_table => return ActionOutcome::NotMine,
            _ => return ActionOutcome::handled(self.text_mut().is_some_and(|text| text.editor.run(action, page))),
        }
        ActionOutcome::Handled
    }

    fn type_in(&mut self, model: &mut Model, c: char) -> bool {
        if has_room(model, self, c.len_utf8()) {
            edit(model, self, |editor| editor.insert(c));
        }
        self.mode == PinsMode::Editing
    }

    fn paste(&mut self, model: &mut Model, text: &str) {
        paste(model, self, text);
    }

    fn draw(&self, frame: &mut Frame<'_>, model: &Model) {
        let mut note = table::view::counts(&self.table);
        let title = Title::new(format!("Pins of {}", clean(&self.group.name)));
        let Some(text) = self.text() else {
            let table = match model.clusters[self.cluster].world.journal_fault() {
                Some(_) => {
                    Table::empty(StyleRole::Failing, "the current pins are unavailable: the journal cannot be read")
                }
                None => Table::empty(StyleRole::Dim, "reading the current pins …"),
            };
            let panes = Panes::without_pane(model.body());
            return frame::view(frame, model, &panes, &title, &table, &Pane::new(model, Title::default()));
        };
        if self.mode == PinsMode::Table {
            return table::view::view(frame, model, &self.table, &title.with_note(dotted(note)));
        }
        note.extend(text.is_unchecked().then(|| (StyleRole::Dim, "not checked yet".to_owned())));
        note.extend((self.mode == PinsMode::Editing).then(|| (StyleRole::Accent, "typing".to_owned())));
        frame::borders(
            frame,
            model,
            &Panes::without_pane(model.body()),
            &title.with_note(dotted(note)),
            &Title::default(),
        );
        editor_view::view(frame, model, self, text);
    }

    fn keys(&self, model: &Model, _: &Selection<'_>) -> Vec<Action> {
        use Action as A;
        let login = model.clusters[self.cluster].facts.refused().next().map(|_| A::Login);
        let keys: &[Action] = match self.mode {
            PinsMode::Table if self.text().is_some_and(|text| text.is_edited() || !text.named.is_empty()) => {
                &[A::Plan, A::Edit, A::PinNewest, A::Unpin, A::Revert, A::PinSameTag]
            }
            PinsMode::Table => &[A::Edit, A::PinNewest, A::Unpin, A::Plan, A::PinView, A::PinSameTag],
            PinsMode::Editing => &[A::LeaveEditor, A::Complete, A::SelectTag, A::Undo],
            PinsMode::Reading => &[A::Plan, A::Edit, A::PinView, A::Revert, A::NextTrouble],
        };
        login.into_iter().chain(keys.iter().copied()).collect()
    }

    fn refresh(&mut self, _: &Model) {
        self.table.survey.reach = DateReach::All;
    }

    fn receive(&mut self, _: &mut Model, msg: &mut Msg) {
        if let Msg::Draft { cluster, group, text, at } = msg
            && (self.cluster, &self.group) == (*cluster, group)
            && self.draft == SavedDraft::Asked
        {
            self.draft = text.clone().map_or(SavedDraft::None, |text| SavedDraft::Text(text, *at));
        }
    }

    fn follow_up(&mut self, model: &mut Model, news: ScreenNews, effects: &mut Vec<Effect>) {
        self.has_news |= news.knowledge;
        if let Some(text) = self.text_mut() {
            text.has_news |= news.knowledge;
            if text.edited.is_some_and(|at| model.now.since(at) >= TYPING_PAUSE) {
                flush(self, effects);
            }
        }
        // While another screen is on top, postpone parsing and checking the text.
        if !news.is_on_top {
            return;
        }
        self.follow_pins_in_force(&model.clusters[self.cluster].world);
        if self.mode == PinsMode::Table || self.text().is_some_and(|text| !text.can_wait()) {
            self.check_now(model);
        }
        if self.mode == PinsMode::Table {
            self.follow_rows(model);
        }
    }

    fn in_view(&self, model: &Model, cluster: ClusterId) -> Vec<ServiceId> {
        model.clusters[cluster].world.member_ids(&self.group).to_vec()
    }

    fn wanted_facts(&self, model: &Model, _: ClusterId) -> BTreeSet<FactQuery> {
        let world = &model.clusters[self.cluster].world;
        if !world.knows_journal() {
            return BTreeSet::from([FactQuery::Journal]);
        }
        let Some(text) = self.text() else {
            let unread = world.pins(&self.group).err();
            return unread.map(|change| FactQuery::Record(change.to_owned())).into_iter().collect();
        };
        // Look nothing up until typing has paused.
        let judged = text.judged.as_ref().filter(|_| text.edited.is_none());
        let mut wants = judged.and_then(|judged| judged.queries.clone()).unwrap_or_default();
        if self.mode == PinsMode::Table {
            wants.extend(RolledBack::queries(world, &self.group));
            wants.extend(self.table.queries(model));
        }
        wants
    }

    fn images(&self) -> Vec<String> {
        self.text().into_iter().flat_map(|text| text.doc.pins.values()).cloned().collect()
    }

    fn click(&mut self, model: &mut Model, column: u16, row: u16) -> Option<Click> {
        if self.mode == PinsMode::Table {
            return self.table.click(model, column, row);
        }
        let line = editor_view::area(model).line_at(column, row)?;
        Some(Click::Item {
            selected: self.text()?.editor.cursor().0,
            clicked: editor_view::line_at(model, self, line)?,
        })
    }
}

/// Saves the draft to disk, or deletes the saved draft if the text has no edits. Also marks typing as paused, so that
/// images are looked up.
fn flush(screen: &mut PinsState, effects: &mut Vec<Effect>) {
    let Some(text) = screen.table.drafts.get_mut(&screen.group) else { return };
    text.edited = None;
    let (cluster, group) = (screen.cluster, screen.group.clone());
    if !text.is_edited() {
        if text.saved.take().is_some() {
            effects.push(Effect::DropDraft { cluster, group });
        }
    } else if !text.saved.as_ref().is_some_and(|saved| text.editor.is(saved)) {
        let text = pins::store_draft(text.saved.insert(text.editor.text()), text.in_force_text.as_deref());
        effects.push(Effect::SaveDraft { cluster, group, text });
    }
}

/// Applies `change` to the editor and records the time of the edit. Does nothing unless the screen is in editing mode.
fn edit(model: &Model, screen: &mut PinsState, change: impl FnOnce(&mut Editor)) {
    let Some(text) = screen.table.drafts.get_mut(&screen.group).filter(|_| screen.mode == PinsMode::Editing) else {
        return;
    };
    let before = text.editor.edits();
    change(&mut text.editor);
    if text.editor.edits() != before {
        text.edited = Some(model.now);
    }
}

/// True if `more` bytes still fit into the pin text. Otherwise shows a warning.
fn has_room(model: &mut Model, screen: &PinsState, more: usize) -> bool {
    let Some(text) = screen.typed_text() else { return true };
    if text.editor.size() + more <= LARGEST {
        return true;
    }
    let text = format!("not inserted: the pins are limited to {}", size(LARGEST as u64));
    model.say(Severity::Warning, text, "remove lines that are not needed");
    false
}

/// Inserts pasted text into the draft, if the draft accepts input.
///
/// A database spec from pgEdge's API is converted to a pin document. Other JSON is rejected, because it is not a pin
/// document and may contain passwords, which a draft would store on disk.
fn paste(model: &mut Model, screen: &mut PinsState, pasted: &str) {
    if screen.mode == PinsMode::Table && !pinning::is_json(pasted) && !pasted.trim().contains('\n') {
        let hint = format!("press {} to edit a pin, then paste", model.key(KeyContext::Pins, Action::Edit));
        return model.say(Severity::Info, "not pasted: no pin is being edited", hint);
    }
    // A whole document belongs in the text.
    if screen.mode == PinsMode::Table {
        screen.switch_view(model);
    }
    if screen.typed_text().is_none() {
        return;
    }
    if !pinning::is_json(pasted) {
        // Insert all of the text or nothing, because half of a document would mean something else.
        if has_room(model, screen, pasted.len()) {
            edit(model, screen, |editor| editor.paste(pasted));
        }
        return;
    }
    let cluster = &model.clusters[screen.cluster];
    match pinning::import(pasted, &screen.group, &cluster.world) {
        Err(error) => model.say(Severity::Warning, format!("not pasted: {error}"), error.hint()),
        Ok(taken) if taken.text.len() > LARGEST => {
            model.say(Severity::Warning, format!("not pasted: the pins are limited to {}", size(LARGEST as u64)), "");
        }
        Ok(taken) => {
            let count = taken.remarks.len();
            for remark in &taken.remarks {
                model.say(Severity::Info, remark.message.clone(), remark.hint.clone());
            }
            edit(model, screen, |editor| {
                editor.replace(&taken.text);
                editor.jump(0, 0);
            });
            let more = if count == 0 {
                String::new()
            } else {
                format!(
                    "; press {} for {count} {}",
                    model.key(KeyContext::Pins, Action::Messages),
                    plural(count, "finding")
                )
            };
            let undo = model.key(KeyContext::Editor, Action::Undo);
            model.say(Severity::Info, taken.told, format!("press {undo} to undo{more}"));
        }
    }
}

fn next_trouble(screen: &mut PinsState, forward: bool) {
    let Some(text) = screen.table.drafts.get_mut(&screen.group) else { return };
    let mut lines: Vec<usize> = text.placed.iter().map(|placed| text.line_of(placed.at.start)).collect();
    lines.dedup();
    let here = text.editor.cursor().0;
    let next = if forward {
        lines.iter().find(|line| **line > here).or(lines.first())
    } else {
        lines.iter().rev().find(|line| **line < here).or(lines.last())
    };
    if let Some(line) = next {
        text.editor.jump(*line, 0);
    }
}

/// Builds a dialog with the findings on the cursor's line, or with all findings if that line has none.
fn details(model: &Model, screen: &PinsState) -> Option<TextDialog> {
    let text = screen.text()?;
    let line = text.editor.cursor().0;
    let all = |here: bool| text.placed.iter().filter(move |placed| !here || text.line_of(placed.at.start) == line);
    let here = all(true).next().is_some();
    let mut lines = Vec::new();
    for placed in all(here) {
        let finding = &placed.finding;
        lines.extend([format!("{} {}", finding.severity, clean(&finding.code)), clean(&finding.subject)]);
        lines.push(clean(&finding.message));
        if !finding.hint.is_empty() {
            lines.push(hint::text(&finding.hint, model, KeyContext::Pins));
        }
        lines.push(String::new());
    }
    let title = if here { format!("line {}", line + 1) } else { "all findings".to_owned() };
    Some(TextDialog::new(title, lines))
}

/// Discards the edits, restoring the current pins or the template. The undo key can bring the edits back.
fn revert(model: &mut Model, screen: &mut PinsState, effects: &mut Vec<Effect>) {
    let Some(text) = screen.table.drafts.get_mut(&screen.group) else { return };
    let cursor = text.editor.cursor();
    text.editor.replace(&text.start.clone());
    text.editor.jump(cursor.0, cursor.1);
    text.from_draft = None;
    text.named.clear();
    flush(screen, effects);
    model.say(Severity::Info, "your edits were discarded", "");
}
