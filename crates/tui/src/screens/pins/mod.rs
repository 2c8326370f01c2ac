//! The pins screen of a group: one draft, shown as a table or as text.

pub(crate) mod completion;
pub mod editor;
mod editor_view;
mod registry_facts;
mod table;
pub mod text;
mod view;

use std::collections::BTreeSet;
use std::time::Duration;

use pinnace_core::finding::Severity;
use pinnace_core::image::registry::FactQuery;
use pinnace_core::image::registry::tags::DateReach;
use pinnace_core::pins::{MANIFEST, PinScope};
use pinnace_core::plan::{Goal, Scope};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{GroupKey, Service};
use pinnace_core::text::name_list::plural;
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::size::size;
use pinnace_core::time::Time;
use pinnace_core::{pinning, pins};
use ratatui::Frame;
use ratatui::layout::Rect;

use self::completion::{on_cursor_line, select_tag, under_cursor};
use self::editor::Editor;
use self::table::PinTable;
use self::text::EditedPins;
use self::view::images_length;
use crate::action::{Action, KeyContext};
use crate::clipboard::copy;
use crate::layout::Area as _;
use crate::model::Model;
use crate::model::clusters::{ClusterId, ClusterState};
use crate::model::selection::{FixSource, PinDocRevision, SelectedImage, Selection};
use crate::model::timeline::HistoryScope;
use crate::model::unavailable::Unavailable;
use crate::msg::{Effect, Msg};
use crate::prompts::TextDialog;
use crate::screens::{ActionOutcome, Click, FooterPlace, Intent, News, Resolution, Screen, local_if, resolve_common};
use crate::widgets::hint;
use crate::widgets::tag_list::CompletionState;
use crate::{layout, motion};

/// The pause after the last edit before images are looked up and the draft is saved.
pub(crate) const QUIET: Duration = Duration::from_millis(300);

/// The state of the pins screen.
#[derive(Clone, Debug)]
pub struct PinsState {
    pub cluster: ClusterId,
    /// The group whose pins are edited.
    pub group: GroupKey,
    /// The name of the service for which the screen was opened; the cursor starts at its pin.
    pub service: Option<String>,
    /// The edited text; `None` until the pins in force and the draft are known.
    pub text: Option<EditedPins>,
    /// The draft saved on disk, once it was looked up.
    pub draft: SavedDraft,
    /// The input mode.
    pub mode: PinsMode,
    /// The pane that movements scroll; the only one shown if there is no room for both.
    pub pane: PinsPane,
    /// The first line shown of the effective images.
    pub top: usize,
    /// The completion list under the cursor's line, while it is open.
    pub complete: Option<CompletionState>,
    table: PinTable,
}

/// The draft on disk, as far as it is known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SavedDraft {
    /// A draft that is being looked up.
    Asked,
    /// No draft.
    None,
    /// The text of the draft, and the time at which it was saved, if known.
    Text(String, Option<Time>),
}

/// The input mode of the pins screen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PinsMode {
    Table,
    /// Text input: keys type into the text.
    Editing,
    /// Command input: keys are commands.
    Reading,
}

/// A pane of the pins screen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PinsPane {
    /// The text with its findings.
    Text,
    /// The effective image of each service.
    Images,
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
    Action::Open,
];

impl PinsState {
    /// Opens the pins of a group, with the cursor on a service, by its name.
    pub(crate) fn open(
        cluster: ClusterId,
        group: GroupKey,
        service: Option<String>,
        effects: &mut Vec<Effect>,
    ) -> Self {
        effects.push(Effect::LoadDraft { cluster, group: group.clone() });
        Self {
            table: PinTable::new(cluster, group.clone()),
            cluster,
            group,
            service,
            text: None,
            draft: SavedDraft::Asked,
            mode: PinsMode::Table,
            pane: PinsPane::Text,
            top: 0,
            complete: None,
        }
    }

    /// Returns the text while keys type into it.
    fn typed_text(&self) -> Option<&EditedPins> {
        self.text.as_ref().filter(|_| self.mode == PinsMode::Editing)
    }

    /// Shows the table, or the text with the cursor on the pin that was selected.
    fn switch_view(&mut self, model: &Model) {
        self.mode = if self.mode == PinsMode::Table { PinsMode::Editing } else { PinsMode::Table };
        self.pane = PinsPane::Text;
        self.complete = None;
        let Some((text, row)) = self.text.as_mut().zip(self.table.row()) else { return };
        if let Some(service) = row.members(&model.clusters[self.cluster].world).next() {
            let keys = pins::keys_of(&self.group, service);
            let level = keys.iter().position(|key| *key == row.key && !matches!(key, PinScope::Service(_)));
            text.go_to(&keys[level.unwrap_or(0)..]);
        }
    }

    /// Checks the text if that waits for a pause: an action may need the result.
    pub(crate) fn check_now(&mut self, model: &Model) {
        if let Some(text) = &mut self.text {
            text.check(&self.group, &model.clusters[self.cluster]);
        }
    }

    /// Saves what was typed since the last pause.
    pub(crate) fn save_draft(&mut self, effects: &mut Vec<Effect>) {
        if self.text.as_ref().is_some_and(|text| text.edited.is_some()) {
            flush(self, effects);
        }
    }
}

/// The actions that are judged by the selection alone, also while the text is still being read.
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

/// The largest text of pins that can be typed or pasted, in bytes. The journal keeps it twice in one config of the swarm,
/// which holds at most 1,023,999 bytes (observed on Docker Engine 20.10 and 28.5).
const LARGEST: usize = 400_000;

impl Screen for PinsState {
    fn context(&self) -> KeyContext {
        match (self.mode, &self.complete) {
            (PinsMode::Editing, Some(_)) => KeyContext::Complete,
            (PinsMode::Editing, None) => KeyContext::Editor,
            (PinsMode::Table, _) if self.table.is_typing() => KeyContext::PinCell,
            (PinsMode::Table | PinsMode::Reading, _) => KeyContext::Pins,
        }
    }

    fn title(&self) -> String {
        format!("{} › pins", clean(&self.group.name))
    }

    fn selection<'a>(&'a self, model: &'a Model) -> Selection<'a> {
        let one = &model.clusters[self.cluster];
        let missing = if self.text.is_none() { Unavailable::Reading } else { Unavailable::NoService };
        let selection = Selection::new(self.cluster, missing).with_group(&self.group).with_scope(Scope::Group);
        let fix = self.text.as_ref().map(|text| FixSource::Edited { doc: &text.doc, in_force: &text.in_force });
        let selection = Selection { fix: fix.ok_or(Unavailable::Reading), ..selection };
        let Some(text) = &self.text else { return selection };
        let row = self.table.row().filter(|_| self.mode == PinsMode::Table);
        let key = row.map_or_else(|| text.pin_at(text.editor.cursor().0), |row| Some(&row.key));
        let covers = |service: &&Service| key.is_some_and(|key| pins::covers(key, &self.group, service));
        let opened_for = self.service.as_ref().and_then(|name| one.world.service_named(name));
        let opened_for = opened_for.filter(|service| key.is_none() || covers(service));
        let checked = || match row {
            Some(row) => row.members(&one.world).next(),
            None => one.world.services.get(text.judged.as_ref()?.first_covered.get(key?)?),
        };
        let service =
            opened_for.or_else(checked).or_else(|| key.and_then(|_| one.world.members(&self.group).find(covers)));
        let selection = match service {
            Some(service) => selection.with_service(one, &service.id, &service.name),
            None => selection,
        };
        let service = service.or_else(|| one.world.members(&self.group).next());
        let pinned = key.and_then(|key| text.doc.pins.get(key)).filter(|image| *image != MANIFEST).cloned();
        let wished = || {
            let service = service?;
            let wished = pinning::effective(&self.group, &text.doc, &text.in_force, service, &one.world, &one.facts);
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
            Action::PinView => return local_if(!self.table.is_typing(), action, Unavailable::NotHere),
            _ if WITHOUT_TEXT.contains(&action) => return resolve_common(model, selection, action),
            _ => {}
        }
        let text = self.text.as_ref().ok_or(Unavailable::Reading)?;
        let row = self
            .table
            .row()
            .filter(|_| self.mode == PinsMode::Table && !self.table.is_typing())
            .ok_or(Unavailable::NotHere);
        match action {
            Action::Back | Action::Complete if self.table.is_typing() => Ok(Intent::Local(action)),
            Action::PinNewest => local_if(self.table.newest(row?).is_some(), action, Unavailable::NothingNewer),
            Action::Unpin => local_if(row?.own_pin(&text.doc).is_some(), action, Unavailable::NoOwnPin),
            Action::PinSameTag => {
                row?;
                local_if(self.table.same_tag_edits(model, text).nth(1).is_some(), action, Unavailable::NoSameRepository)
            }
            Action::NextPane | Action::PreviousPane | Action::Undo | Action::Redo | Action::LeaveEditor
                if self.mode == PinsMode::Table =>
            {
                Err(Unavailable::NotHere)
            }
            Action::Revert if !text.is_edited() && text.refreshed.is_empty() => Err(Unavailable::NotEdited),
            Action::Complete | Action::SelectTag if self.mode != PinsMode::Editing => Err(Unavailable::NotHere),
            Action::Complete if under_cursor(text).is_none() && on_cursor_line(text).is_none() => {
                Err(Unavailable::NoImage)
            }
            Action::SelectTag if on_cursor_line(text).is_none() => Err(Unavailable::NoImage),
            Action::NextTrouble | Action::PreviousTrouble | Action::Details if text.placed.is_empty() => {
                Err(Unavailable::NothingWrong)
            }
            Action::Back if self.complete.is_some() => Ok(Intent::Local(action)),
            Action::History => Ok(Intent::history(model.active, HistoryScope::Group(self.group.clone()))),
            _ => resolve_common(model, selection, action),
        }
    }

    fn run(&mut self, model: &mut Model, action: Action, effects: &mut Vec<Effect>) -> ActionOutcome {
        let of_table = self.text.as_mut().filter(|_| self.mode == PinsMode::Table);
        if of_table.is_some_and(|text| self.table.run(model, text, action)) || completion::run(model, self, action) {
            return ActionOutcome::Handled;
        }
        let parts = layout::pins(model.size, model.body());
        let page = usize::from(parts.text.height);
        let mut typed = false;
        edit(model, self, |editor| typed = editor.run(action, page));
        if typed {
            return ActionOutcome::Handled;
        }
        match action {
            Action::Plan => {
                self.save_draft(effects);
                if let Some(text) = &self.text {
                    let world = &model.clusters[self.cluster].world;
                    let set = text.refreshed.iter().flat_map(|key| pinning::synonyms(world, &self.group, key));
                    let set = set.filter(|key| text.doc.pins.contains_key(key)).collect();
                    let goal = Goal::Pins { group: self.group.clone(), text: text.editor.text(), set };
                    return ActionOutcome::Then(Intent::plan(self.cluster, goal));
                }
            }
            Action::Revert => revert(model, self, effects),
            Action::PinView => self.switch_view(model),
            Action::Complete => {
                if let Some(text) = self.text.as_mut().filter(|text| under_cursor(text).is_none()) {
                    select_tag(text);
                }
                completion::open(model, self);
            }
            Action::SelectTag => {
                self.complete = None;
                if let Some(text) = &mut self.text {
                    select_tag(text);
                }
            }
            Action::LeaveEditor => {
                self.mode = PinsMode::Reading;
                flush(self, effects);
            }
            Action::Edit => (self.mode, self.pane) = (PinsMode::Editing, PinsPane::Text),
            Action::NextPane | Action::PreviousPane => {
                self.pane = if self.pane == PinsPane::Text { PinsPane::Images } else { PinsPane::Text };
            }
            Action::NextTrouble | Action::PreviousTrouble => next_trouble(self, action == Action::NextTrouble),
            Action::Copy => {
                if let Some(text) = self.text.as_ref().map(|text| text.editor.text()) {
                    copy(model, &text, effects);
                }
            }
            Action::Details => return ActionOutcome::show(details(model, self)),
            _ if self.mode == PinsMode::Table => return ActionOutcome::NotMine,
            _ if self.pane == PinsPane::Images => {
                let area = if parts.is_both() { parts.images } else { parts.text };
                let len = images_length(model, self, area);
                let below_heading = usize::from(area.height.saturating_sub(1));
                return ActionOutcome::handled(motion::slide(&mut self.top, action, len, below_heading));
            }
            _ => {
                let text = self.text.as_mut();
                return ActionOutcome::handled(text.is_some_and(|text| text.editor.run(action, page)));
            }
        }
        ActionOutcome::Handled
    }

    fn draw(&self, frame: &mut Frame<'_>, area: Rect, model: &Model) {
        match &self.text {
            Some(text) if self.mode == PinsMode::Table => table::view::view(frame, model, &self.table, text),
            _ => view::view(frame, area, model, self),
        }
    }

    fn refresh(&mut self, _: &Model) {
        self.table.read_all_dates();
        self.complete.iter_mut().for_each(|list| list.reach = DateReach::All);
    }

    fn footer_place(&self, _: &Model, action: Action, is_possible: bool) -> FooterPlace {
        let is_of_table = matches!(action, Action::PinNewest | Action::Unpin | Action::PinSameTag);
        if !is_possible && (is_of_table || self.mode == PinsMode::Table) {
            FooterPlace::Hidden
        } else {
            FooterPlace::Usual
        }
    }

    fn label(&self, _: &Model, _: &Selection<'_>, action: Action) -> Option<String> {
        match (self.context(), action) {
            (KeyContext::PinCell, Action::Open) => Some("keep".to_owned()),
            (_, Action::PinView) => Some(if self.mode == PinsMode::Table { "text" } else { "table" }.to_owned()),
            (KeyContext::Complete, Action::Open) => Some("insert".to_owned()),
            (KeyContext::Editor, Action::LeaveEditor) => Some("leave text (then P: plan)".to_owned()),
            _ => None,
        }
    }

    fn receive(&mut self, _: &mut Model, msg: &mut Msg) {
        if let Msg::Draft { cluster, group, text, at } = msg
            && (self.cluster, &self.group) == (*cluster, group)
            && self.draft == SavedDraft::Asked
        {
            self.draft = text.clone().map_or(SavedDraft::None, |text| SavedDraft::Text(text, *at));
        }
    }

    fn follow_up(&mut self, model: &mut Model, news: News, effects: &mut Vec<Effect>) {
        if let Some(text) = &mut self.text {
            text.has_news |= news.knowledge;
            if text.edited.is_some_and(|at| model.now.since(at) >= QUIET) {
                flush(self, effects);
            }
        }
        self.table.has_news |= news.knowledge;
        // Below another screen, the text is parsed and checked when it is on top again.
        if !news.is_on_top {
            return;
        }
        // A cell goes back to the draft from before it, so new pins in force are merged in afterwards.
        if !self.table.is_typing() {
            follow(self, &model.clusters[self.cluster]);
        }
        // The list of images is that of the text as it is.
        if self.mode == PinsMode::Table
            || self.complete.is_some()
            || self.text.as_ref().is_some_and(|text| !text.can_wait())
        {
            self.check_now(model);
        }

        if let Some(text) = self.text.as_mut().filter(|_| self.mode == PinsMode::Table) {
            self.table.follow_up(model, text, self.service.as_deref());
        }
        self.complete = self.complete.take().and_then(|list| completion::renewed(model, self, list, news.knowledge));
    }

    fn in_view(&self, model: &Model, cluster: ClusterId) -> Vec<ServiceId> {
        model.clusters[cluster].world.member_ids(&self.group).to_vec()
    }

    fn wanted_facts(&self, model: &Model, _: ClusterId) -> BTreeSet<FactQuery> {
        let mut wants = needed(model, self);
        wants.extend(completion::queries(model, self));
        if let Some(text) = self.text.as_ref().filter(|_| self.mode == PinsMode::Table) {
            wants.extend(self.table.queries(model, text));
        }
        wants
    }

    fn images(&self) -> Vec<String> {
        self.text.iter().flat_map(|text| text.doc.pins.values()).cloned().collect()
    }

    fn click(&mut self, model: &mut Model, column: u16, row: u16) -> Option<Click> {
        if self.mode == PinsMode::Table {
            return Some(Click::Item {
                selected: self.table.scroll.at,
                clicked: table::view::row_at(model, &self.table, column, row)?,
            });
        }
        let area = layout::pins(model.size, model.body()).text;
        let line = area.line_at(column, row).filter(|_| self.pane == PinsPane::Text)?;
        Some(Click::Item {
            selected: self.text.as_ref()?.editor.cursor().0,
            clicked: editor_view::line_at(model, self, area, line)?,
        })
    }
}

/// Opens the text once its data is complete. Later, follows changes of the pins in force; edited pins stay.
fn follow(screen: &mut PinsState, cluster: &ClusterState) {
    let world = &cluster.world;
    let Some(in_force) = world.knows_journal().then(|| world.history(&screen.group).pins().ok()).flatten() else {
        return;
    };
    let service = screen.service.as_ref().and_then(|name| world.service_named(name));
    let unedited = || match (in_force, service) {
        (None, _) => pinning::template(world, &screen.group),
        (Some(text), Some(service)) => pins::with_place_for(text, &screen.group, service),
        (Some(text), None) => text.to_owned(),
    };
    match &mut screen.text {
        None if screen.draft != SavedDraft::Asked => {
            let mut text = EditedPins::open(in_force, &unedited(), &screen.draft);
            text.go_to(&service.map(|service| pins::keys_of(&screen.group, service)).unwrap_or_default());
            screen.text = Some(text);
        }
        Some(text) => {
            let (is_edited, cursor) = (text.is_edited(), text.editor.cursor());
            if text.follow(in_force) {
                let fresh = EditedPins::open(in_force, &unedited(), &SavedDraft::None);
                if is_edited {
                    // A draft that is discarded gives way to the pins in force by then.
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

/// Saves the draft, or deletes it if the text is unchanged; ends the pause, so that images are looked up.
fn flush(screen: &mut PinsState, effects: &mut Vec<Effect>) {
    let Some(text) = &mut screen.text else { return };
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

/// Changes the text, if it takes typed input.
pub(crate) fn edit(model: &Model, screen: &mut PinsState, change: impl FnOnce(&mut Editor)) {
    let Some(text) = screen.text.as_mut().filter(|_| screen.mode == PinsMode::Editing) else { return };
    let before = text.editor.edits();
    change(&mut text.editor);
    if text.editor.edits() != before {
        text.edited = Some(model.now);
    }
}

/// Inserts a typed character, if a text takes input and has room.
pub(crate) fn type_in(model: &mut Model, screen: &mut PinsState, c: char) {
    if let Some(text) = screen.text.as_mut().filter(|_| screen.table.is_typing()) {
        screen.table.type_in(model, text, |line| line.insert(c));
    } else if has_room(model, screen, c.len_utf8()) {
        edit(model, screen, |editor| editor.insert(c));
    }
}

/// Returns whether so many bytes can be added to the text; else says that it is full.
fn has_room(model: &mut Model, screen: &PinsState, more: usize) -> bool {
    let Some(text) = screen.typed_text() else { return true };
    if text.editor.size() + more <= LARGEST {
        return true;
    }
    let text = format!("not inserted: pins can have at most {}", size(LARGEST as u64));
    model.say(Severity::Warning, text, "remove lines that are not needed");
    false
}

/// Inserts a pasted text, if the text takes input.
///
/// A database spec from pgEdge's API is converted to a pin document. Other JSON is rejected: it is no pin
/// document, and it may contain passwords, which a draft would store on disk.
pub(crate) fn paste(model: &mut Model, screen: &mut PinsState, pasted: &str) {
    if screen.mode == PinsMode::Table {
        if pinning::is_json(pasted) || pasted.trim().contains('\n') {
            // A whole document belongs in the text.
            if !screen.table.is_typing() {
                screen.switch_view(model);
            }
        } else if let Some(text) = &mut screen.text {
            screen.table.run(model, text, Action::Edit);
            let mut fits = true;
            screen.table.type_in(model, text, |line| fits = line.paste(pasted.trim()));
            if fits {
                return;
            }
        }
    }
    if screen.mode == PinsMode::Table {
        return model.say(Severity::Warning, "not pasted: this takes one tag or image", "");
    }
    if screen.typed_text().is_none() {
        return;
    }
    if !pinning::is_json(pasted) {
        // Half of a document would be another one: all of it is inserted, or nothing.
        if has_room(model, screen, pasted.len()) {
            edit(model, screen, |editor| editor.paste(pasted));
        }
        return;
    }
    let cluster = &model.clusters[screen.cluster];
    match pinning::import(pasted, &screen.group, &cluster.world) {
        Err(error) => model.say(Severity::Warning, format!("not pasted: {error}"), error.hint()),
        Ok(taken) if taken.text.len() > LARGEST => {
            model.say(Severity::Warning, format!("not pasted: pins can have at most {}", size(LARGEST as u64)), "");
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
            model.say(Severity::Info, taken.told, format!("press {undo} to undo it{more}"));
        }
    }
}

fn next_trouble(screen: &mut PinsState, forward: bool) {
    let Some(text) = &mut screen.text else { return };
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

/// Builds the text with the findings of the cursor's line, or with all findings if the line has none.
fn details(model: &Model, screen: &PinsState) -> Option<TextDialog> {
    let text = screen.text.as_ref()?;
    let line = text.editor.cursor().0;
    let all = |here: bool| text.placed.iter().filter(move |placed| !here || text.line_of(placed.at.start) == line);
    let here = screen.mode != PinsMode::Table && all(true).next().is_some();
    let mut lines = Vec::new();
    for placed in all(here) {
        let finding = &placed.finding;
        lines.extend([format!("{} {}", finding.severity, clean(&finding.code)), clean(&finding.subject)]);
        lines.push(clean(&finding.message));
        if !finding.hint.is_empty() {
            lines.push(hint::text(&finding.hint, &model.config.keymap, KeyContext::Pins));
        }
        lines.push(String::new());
    }
    let title = if here { format!("line {}", line + 1) } else { "all findings".to_owned() };
    Some(TextDialog::new(title, lines))
}

/// Restores the pins in force, or the template; undo takes this back like an edit.
fn revert(model: &mut Model, screen: &mut PinsState, effects: &mut Vec<Effect>) {
    let Some(text) = &mut screen.text else { return };
    let cursor = text.editor.cursor();
    text.editor.replace(&text.start.clone());
    text.editor.jump(cursor.0, cursor.1);
    text.from_draft = None;
    text.refreshed.clear();
    flush(screen, effects);
    model.say(Severity::Info, "draft deleted; the text is the pins in force again", "");
}

/// Returns the queries for what must be known to open or check the pins; none during the pause after an edit.
pub(crate) fn needed(model: &Model, screen: &PinsState) -> BTreeSet<FactQuery> {
    let cluster = &model.clusters[screen.cluster];
    if !cluster.world.knows_journal() {
        return BTreeSet::from([FactQuery::Journal]);
    }
    match &screen.text {
        None => {
            let unread = cluster.world.history(&screen.group).pins().err();
            unread.map(|change| FactQuery::Record(change.to_owned())).into_iter().collect()
        }
        Some(text) if text.edited.is_none() => {
            text.judged.as_ref().and_then(|judged| judged.queries.clone()).unwrap_or_default()
        }
        Some(_) => BTreeSet::new(),
    }
}
