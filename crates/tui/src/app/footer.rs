//! The footer, which shows the most important keys of the current screen. The help lists the other keys.

use std::collections::BTreeSet;

use ratatui::Frame;
use ratatui::layout::{Margin, Rect};
use ratatui::widgets::Clear;

use super::resolve_for;
use crate::action::Action;
use crate::app::{Dialog, State, dialog, stack};
use crate::config::StyleRole;
use crate::dialogs::footer_input;
use crate::layout::{at_line, to_cells};
use crate::model::Model;
use crate::model::selection::Selection;
use crate::model::unavailable::Unavailable;
use crate::screens::{Destination, Intent};
use crate::widgets::line_builder::{LineBuilder, draw};
use crate::widgets::styled_text::dotted;
use crate::widgets::symbols;
use pinnace_pages::wrap::width;

const MOST_KEYS: usize = 10;
/// If fewer keys than this fit into the footer, the labels are shortened. For example, `roll back to 2.8.0` becomes
/// `roll back`.
const MAIN_KEYS: usize = 6;
const MARGIN: usize = 1;
const GAP: usize = 2;

pub fn view(frame: &mut Frame<'_>, area: Rect, state: &State) {
    let room = usize::from(area.width);
    let mut pen = LineBuilder::new(state.model.theme(), room);
    pen.gap(MARGIN);
    if let Some(Dialog::FooterInput(prompt)) = &state.modal {
        footer_input::put(&mut pen, prompt, &state.model, room);
    } else {
        for key in shown_keys(state) {
            key.put(&mut pen);
        }
    }
    draw(frame, area, 0, &pen.line());
}

/// Draws the latest notice over the bottom border, so that the layout does not shift and the footer's keys stay
/// visible.
pub(super) fn notice(frame: &mut Frame<'_>, area: Rect, model: &Model) {
    let Some(notice) = &model.notice else { return };
    let role = symbols::severity(notice.severity).1;
    let inner = area.inner(Margin::new(1, 0));
    let mut pen = LineBuilder::new(model.theme(), usize::from(inner.width).saturating_sub(1));
    pen.gap(MARGIN).put_all(&dotted([(role, notice.text.clone()), (StyleRole::Hint, notice.hint.clone())]));
    let line = pen.line();
    let covered = Rect { width: to_cells(line.width() + 1), ..inner };
    frame.render_widget(Clear, covered.intersection(frame.area()));
    frame.buffer_mut().set_style(covered, model.theme().style(StyleRole::Screen));
    draw(frame, covered, 0, &line);
}

/// Returns the action whose key the footer shows at this column.
pub(super) fn action_at(state: &State, column: usize) -> Option<Action> {
    if matches!(state.modal, Some(Dialog::FooterInput(_))) {
        return None;
    }
    let keys = shown_keys(state);
    let at = at_line(keys.iter().flat_map(|key| [key.cells(), GAP]), column.checked_sub(MARGIN)?)?;
    (at % 2 == 0).then(|| keys[at / 2].action)
}

struct FooterKey {
    action: Action,
    keys: String,
    name: String,
    /// What the action would apply to, such as the rollback target, with a leading space. May be empty.
    object: String,
    /// Why the key is unavailable, or `None` if it works.
    obstacle: Option<Unavailable>,
}

impl FooterKey {
    fn new(state: &State, selection: &Selection<'_>, action: Action) -> Option<Self> {
        let keys = state.model.config.keymap.keys_for(state.context(), action)?.to_string();
        let name = match &state.modal {
            Some(dialog) => dialog::name(state, dialog, action),
            None if action == stack::leave_action(state) && !stack::is_narrowed(state) => {
                Action::Back.label().to_owned()
            }
            None => action.label_in(state.context()).to_owned(),
        };
        let resolution = resolve_for(state, selection, action);
        let object = match &resolution {
            Ok(Intent::Open(Destination::Change { .. })) => Some("(open change)".to_owned()),
            Ok(_) if state.modal.is_none() => state.top().object(&state.model, selection, action),
            _ => None,
        };
        let object = object.map_or_default(|object| format!(" {object}"));
        Some(Self { action, keys, name, object, obstacle: resolution.err() })
    }

    /// True if the footer shows this key. The apply key is shown even while it is unavailable, because applying is the
    /// purpose of the plan screen.
    fn is_shown(&self) -> bool {
        self.action == Action::Apply || self.works()
    }

    fn works(&self) -> bool {
        matches!(self.obstacle, None | Some(Unavailable::ShownJustNow))
    }

    fn cells(&self) -> usize {
        width(&self.keys) + 1 + width(&self.name) + width(&self.object)
    }

    fn put(&self, pen: &mut LineBuilder<'_>) {
        let label = format!(" {}{}", self.name, self.object);
        match self.obstacle {
            None => pen.put(StyleRole::Key, &self.keys).put(StyleRole::KeyLabel, &label),
            // The key appears once the operator has had time to read what it confirms.
            Some(Unavailable::ShownJustNow) => pen.gap(self.cells()),
            Some(_) => pen.put(StyleRole::KeyDim, &self.keys).put(StyleRole::KeyDim, &label),
        };
        pen.gap(GAP);
    }
}

/// Returns the keys that fit into the footer: the most important ones, followed by back and help.
fn shown_keys(state: &State) -> Vec<FooterKey> {
    let selection = state.selection();
    if !state.pending.is_empty() {
        return continuations(state, &selection);
    }
    let (wanted, last) = match &state.modal {
        Some(dialog) => (dialog::keys(dialog).to_vec(), vec![Action::Back]),
        None if state.screens.is_empty() => (state.top().keys(&state.model, &selection), vec![Action::Help]),
        None => (state.top().keys(&state.model, &selection), vec![stack::leave_action(state), Action::Help]),
    };
    let entry = |action| FooterKey::new(state, &selection, action).filter(FooterKey::is_shown);
    let last: Vec<FooterKey> = last.into_iter().filter_map(entry).collect();
    let mut seen = BTreeSet::new();
    let wanted = wanted.into_iter().filter(|action| seen.insert(*action)).filter_map(entry);
    let mut keys: Vec<FooterKey> = wanted.take(MOST_KEYS - last.len()).collect();
    // A tired operator presses the first key, so the first key must be one that works.
    match keys.iter().position(FooterKey::works) {
        Some(at) => keys[..=at].rotate_right(1),
        None => keys.clear(),
    }

    let room = usize::from(state.model.size.width) + GAP - MARGIN;
    let fits = |keys: &[FooterKey]| keys.iter().chain(&last).map(|key| key.cells() + GAP).sum::<usize>() <= room;
    if !fits(&keys[..keys.len().min(MAIN_KEYS - last.len())]) {
        for key in &mut keys {
            key.object.clear();
        }
    }
    while !fits(&keys) && keys.pop().is_some() {}
    keys.extend(last);
    keys
}

/// Returns the key sequences that begin with the keys pressed so far.
fn continuations(state: &State, selection: &Selection<'_>) -> Vec<FooterKey> {
    let bindings = state.model.config.keymap.bindings_for(state.context());
    let going_on = bindings.iter().filter(|binding| binding.keys.has_proper_prefix(&state.pending));
    going_on
        .filter_map(|binding| {
            Some(FooterKey { keys: binding.keys.to_string(), ..FooterKey::new(state, selection, binding.action)? })
        })
        .collect()
}
