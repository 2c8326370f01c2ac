//! The update function: the only writer of the state. It takes a message and returns the effects to carry out.

mod clipboard;
pub(crate) mod data_requests;
mod ending;
pub(crate) mod motion;
mod navigation;
mod observed;
mod tick_rate;

use crate::dialogs::image_picker::update as image_picker;
use crate::dialogs::login::update as login;
use crate::dialogs::update as modal;
use crate::rollback_target;
use crate::screens::candidates::update as earlier;
use crate::screens::change::details as change_details;
use crate::screens::change::failed_task;
use crate::screens::change::update as change;
use crate::screens::fleet::cluster_lists;
use crate::screens::fleet::details::follow_cursor;
use crate::screens::fleet::moved_cursor::is_for_gone_row;
use crate::screens::fleet::update as fleet;
use crate::screens::history::update as history;
use crate::screens::image_details::update as image;
use crate::screens::logs::update as logs;
use crate::screens::node::update as node;
use crate::screens::pins::completion_update as complete;
use crate::screens::pins::update as pins;
use crate::screens::plan::group_queue;
use crate::screens::plan::update as plan;
use crate::screens::service::placement;
use crate::screens::{self, ActionOutcome};

use crate::action::{Action, KeyContext};
use crate::config::{Key, KeyMatch};
use pinnace_core::finding::Severity;
use pinnace_core::world::ConnectionState;

use crate::availability::{Unavailable, available};
use crate::dialogs::palette::entries::palette;
use crate::dialogs::picker;
use crate::dialogs::state::{Dialog, FooterInputPurpose};
use crate::layout::ScreenArea;
use crate::msg::{ArrivedMsg, Effect, Msg};
use crate::screens::pins::state::SavedDraft;
use crate::screens::pins::text_check::check_now;
use crate::state::State;
use crate::{banner, external_deploys as noting, mouse, reading_time, remembered, tour};

/// The number of lines above the list of changes.
pub(crate) const HISTORY_SUMMARY: u16 = 2;
/// The number of lines above the content of the image screen.
pub(crate) const IMAGE_SUMMARY: u16 = 1;

pub(crate) use crate::dialogs::update::{PICKS, popup_page};
pub use crate::screens::fleet::update::nodes;
pub(crate) use clipboard::{copied, copy};
use ending::{quit, suspend};
pub use motion::moved;
pub(crate) use navigation::leave_all;
use navigation::{leave, open};
use observed::{failed, learn, outdate_rows, pinged, see};
pub use tick_rate::{TickRate, pace};

/// Updates the state by a message and returns the effects to carry out, in order.
pub fn update(state: &mut State, stamped: ArrivedMsg) -> Vec<Effect> {
    let mut effects = take_in(state, stamped);
    if !effects.contains(&Effect::Quit) {
        effects.extend(follow_up(state));
    }
    effects
}

/// The work that follows from messages and is due before the next key or frame.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each is work of its own")]
pub struct DirtyFlags {
    /// Set once any message was taken in.
    is_due: bool,
    /// Set if the fleet's rows are out of date.
    rows: bool,
    /// Set if what is known of the swarm or of images changed.
    knowledge: bool,
    /// Set if a message came that is not from the operator.
    news: bool,
    /// Set if the screen of an image may show something else.
    image: bool,
    /// Set if something was put off until after the frame that an operator waits for.
    is_put_off: bool,
}

impl DirtyFlags {
    fn note(&mut self, msg: &Msg) {
        self.is_due = true;
        self.news |= !matches!(msg, Msg::Key(_) | Msg::Paste(_) | Msg::Mouse(_));
        self.knowledge |= matches!(msg, Msg::Observed { .. } | Msg::QueryAnswered { .. } | Msg::LoggedIn { .. });
        self.image |= matches!(msg, Msg::QueryAnswered { .. } | Msg::LoggedIn { .. } | Msg::Tick | Msg::Files { .. });
    }
}

/// Takes a message in and returns its own effects. [`follow_up`] must be called before the next frame: what follows from
/// many messages is worked out once, so that a thousand failing services do not keep a key waiting.
pub fn take_in(state: &mut State, stamped: ArrivedMsg) -> Vec<Effect> {
    // The operator acts on what is true now. Typed text acts on nothing but itself.
    let by_operator =
        matches!(stamped.msg, Msg::Key(_) | Msg::Paste(_) | Msg::Mouse(_)) && !pins::is_typed(state, &stamped.msg);
    state.fleet.is_awaited |= by_operator;
    let mut effects = Vec::new();
    if by_operator {
        check_now(state);
        effects = catch_up(state);
    }
    state.now = state.now.max(stamped.at);
    if by_operator || !state.size.is_enough() {
        state.reading_time.note_key(state.now);
    }
    if by_operator && !state.size.is_enough() && !quits(state, &stamped.msg) {
        // Nobody sees what a key would do.
        return effects;
    }
    state.follow_up.note(&stamped.msg);
    match stamped.msg {
        Msg::Key(key) => press(state, key, &mut effects),
        Msg::Mouse(input) => mouse::take(state, input, &mut effects),
        Msg::Paste(text) => {
            if !pins::paste(state, &text) {
                modal::paste(state, &text);
            }
        }
        Msg::Resize(size) => {
            state.size = size;
            outdate_rows(state);
        }
        Msg::Tick => outdate_rows(state),
        Msg::Suspend => suspend(state, &mut effects),
        Msg::Continued => continued(state, &mut effects),
        Msg::Terminate => {
            state.is_terminated = true;
            pins::flush_all(state, &mut effects);
            effects.push(Effect::Quit);
        }
        Msg::Observed { cluster, seen } => see(state, cluster, seen),
        Msg::QueryAnswered { cluster, learned } => learn(state, cluster, learned),
        Msg::RegistryPinged { cluster, host, down } => pinged(state, cluster, &host, down.as_deref()),
        Msg::QueryFailed { cluster, want, why } => failed(state, cluster, want, why),
        Msg::Log { log, news } => logs::take(state, log, news),
        Msg::TaskLog { task, lines } => failed_task::take(state, &task, &lines),
        Msg::LogEnded { log, why } => logs::end(state, log, why),
        Msg::Files { cluster, image, manifest, files } => image::take(state, cluster, &image, &manifest, &files),
        Msg::Draft { cluster, group, text, at } => {
            let kept = text.map_or(SavedDraft::None, |text| SavedDraft::Text(text, at));
            pins::take_draft(state, cluster, &group, &kept);
        }
        Msg::ChangeStarted { cluster, plan, change } => change::started(state, cluster, &plan, &change),
        Msg::ChangeRefused { cluster, plan, why, hint } => change::refused(state, cluster, &plan, &why, &hint),
        Msg::ChangeEnded { cluster, change, text } => change::finished(state, cluster, &change, &text),
        Msg::ChangeEvent { cluster, change, event } => change::take(state, cluster, &change, &event, &mut effects),
        Msg::LoggedIn { cluster, host, user } => login::done(state, cluster, &host, &user),
        Msg::Notice(notice) => state.note(notice),
    }
    effects
}

/// Draws the screen again after a stop of the process, and asks all clusters again.
fn continued(state: &mut State, effects: &mut Vec<Effect>) {
    effects.push(Effect::Redraw);
    for (cluster, one) in state.clusters.iter_mut() {
        // What is on the screen is as old as the stop, until the cluster answers again.
        if one.world.link == ConnectionState::Live {
            one.world.link = ConnectionState::Connecting;
        }
        effects.push(Effect::Refresh { cluster });
    }
}

/// Works out what follows from the messages taken in since the last call, and returns its effects; does nothing if
/// there were none. After a key that is only what the next frame needs: the rest is due after it, see [`is_behind`].
pub fn follow_up(state: &mut State) -> Vec<Effect> {
    let effects = catch_up(state);
    state.fleet.is_awaited = false;
    effects
}

fn catch_up(state: &mut State) -> Vec<Effect> {
    let due = std::mem::take(&mut state.follow_up);
    let mut effects = Vec::new();
    if !due.is_due {
        return effects;
    }
    let is_awaited = state.fleet.is_awaited;
    fleet::settle_cursor(state);
    let rows_wait = due.rows && is_awaited && cluster_lists::can_wait(state);
    if due.rows && !rows_wait {
        cluster_lists::refresh(state);
        crate::dialogs::palette::update::after_message(state);
    }
    tour::advance(state);
    // A question about a change must not be answered for the next one.
    change::settle_question(state);
    change_details::after_message(state);
    group_queue::advance(state, &mut effects);
    cluster_lists::follow_screen(state);
    failed_task::after_message(state, &mut effects);
    if due.knowledge {
        logs::after_message(state);
    }
    pins::after_message(state, due.knowledge, &mut effects);
    complete::after_message(state, due.knowledge);
    image_picker::after_message(state, due.knowledge);
    if due.knowledge {
        plan::after_message(state);
        earlier::after_message(state);
    }
    if due.image {
        image::after_message(state);
    }
    placement::after_message(state, due.knowledge);
    node::after_message(state, due.knowledge);
    follow_cursor(state, due.knowledge);
    fleet::keep_in_view(state);
    // The key may have scrolled to rows that were left for later.
    if (rows_wait || cluster_lists::is_behind(state)) && cluster_lists::shows_old_rows(state) {
        cluster_lists::refresh(state);
        fleet::keep_in_view(state);
    }
    history::keep_in_view(state);
    if !is_awaited {
        if due.rows || due.is_put_off {
            data_requests::watch_registries(state, &mut effects);
        }
        noting::after_message(state, &mut effects);
    }
    rollback_target::after_message(state, due.news || due.knowledge || !is_awaited);
    data_requests::watch(state, &mut effects);
    remembered::after_message(state, &mut effects);
    reading_time::after_message(state);
    let is_behind = rows_wait || cluster_lists::is_behind(state);
    state.follow_up.rows |= is_behind;
    state.follow_up.is_put_off |= is_awaited && (due.rows || due.knowledge || due.is_put_off);
    state.follow_up.is_due |= is_behind || state.follow_up.is_put_off;
    effects
}

/// Returns whether [`follow_up`] has more to do, although no message came since.
pub fn is_behind(state: &State) -> bool {
    state.follow_up.is_due
}

/// Returns the body of the screen, between header and banner above, notice and footer below.
pub(crate) fn body(state: &State) -> ScreenArea {
    crate::view::parts(state).body
}

/// Returns whether a message is the key that ends the console.
fn quits(state: &State, msg: &Msg) -> bool {
    let Msg::Key(key) = msg else { return false };
    state.config.keymap.lookup(state.context(), &[*key]) == KeyMatch::Run(Action::Quit)
}

/// Looks a key up in the current context and runs its action.
fn press(state: &mut State, key: Key, effects: &mut Vec<Effect>) {
    state.last_key = Some(state.now);
    state.notice = None;
    let context = state.context();
    state.pending.push(key);
    match state.config.keymap.lookup(context, &state.pending) {
        KeyMatch::Pending => {}
        KeyMatch::Run(action) => {
            state.pending.clear();
            // `esc` is pressed to close whatever is open; if nothing is, there is nothing to explain.
            let is_idle = action == Action::ClearFilter && available(state, action) == Err(Unavailable::NoFilter);
            if !is_idle {
                try_run(state, action, effects);
            }
        }
        KeyMatch::None => {
            let alone = state.pending.len() == 1;
            state.pending.clear();
            match key.text() {
                Some(c) if matches!(context, KeyContext::Editor | KeyContext::Complete) => {
                    pins::type_in(state, c);
                }
                Some(c) if context.takes_text() => modal::type_in(state, c),
                // A sequence without a binding is dropped, and its last key is looked up alone.
                _ if !alone => press(state, key, effects),
                Some(c) => {
                    let find = state.config.keymap.keys_for(context, Action::Palette);
                    let hint = find.map(|find| format!("{find} finds every command")).unwrap_or_default();
                    state.say(Severity::Info, format!("{c} does nothing here"), hint);
                }
                None => {}
            }
        }
    }
}

/// Runs an action if it is possible now; else shows the reason.
pub(crate) fn try_run(state: &mut State, action: Action, effects: &mut Vec<Effect>) {
    if is_for_gone_row(state, action) {
        return;
    }
    match available(state, action) {
        Ok(()) => {
            let depth = state.screens.len();
            run(state, action, effects);
            // Whoever folds or filters knows that rows go.
            state.fleet.gone = None;
            if state.screens.len() > depth && action != Action::Forward {
                state.closed.clear();
            }
        }
        Err(reason) => refuse(state, action, &reason),
    }
}

/// Shows the reason why an action is not possible, and the keys that help.
fn refuse(state: &mut State, action: Action, reason: &Unavailable) {
    let hint = reason.hint(state, action);
    let label = match &state.modal {
        Some(Dialog::Ask(question)) if question.what.is_confirmed_by(action) => question.what.label(),
        _ => action.label(),
    };
    state.say(Severity::Info, format!("{label}: {reason}"), hint);
}

fn run(state: &mut State, action: Action, effects: &mut Vec<Effect>) {
    if state.screens.is_empty() {
        fleet::hold_cursor(state);
    }
    match action {
        Action::Quit | Action::ForceQuit => quit(state, effects),
        Action::Suspend => suspend(state, effects),
        Action::Redraw => effects.push(Effect::Redraw),
        Action::Refresh => {
            data_requests::refresh(state, effects);
            state.follow_up.knowledge = true;
            plan::again(state);
            image::after_message(state);
        }
        Action::Tour => tour::toggle(state),
        Action::Mouse => state.mouse.is_on = !state.mouse.is_on,
        Action::Help => state.modal = Some(Dialog::Help(crate::state::ListState::default())),
        Action::Messages => modal::open_messages(state),
        Action::Palette => state.modal = Some(Dialog::Palette(Box::new(palette(state)))),
        Action::ThemePicker => {
            let before = state.config.theme.name().to_owned();
            state.modal = Some(Dialog::Themes(picker::themes(state), before));
        }
        _ if state.modal.is_some() => modal::run(state, action, effects),
        _ if complete::run(state, action) => {}
        _ if screens::opened(state, action, effects) => {}
        Action::Filter if state.screen_context() == KeyContext::Logs => {
            modal::open_line(state, FooterInputPurpose::LogFilter);
        }
        Action::Filter => fleet::open_filter(state),
        Action::Login => login::open(state),
        Action::CopyFix => clipboard::copy_fix(state, effects),
        Action::ClearFilter if !state.screens.is_empty() && !screens::is_narrowed(state) => leave(state, effects),
        Action::Back => leave(state, effects),
        Action::Forward => state.screens.extend(state.closed.pop()),
        _ => run_on_screen(state, action, effects),
    }
}

fn run_on_screen(state: &mut State, action: Action, effects: &mut Vec<Effect>) {
    let outcome = screens::run(state, action, effects);
    match outcome {
        ActionOutcome::Handled if action == Action::Details => banner::add_to_details(state),
        ActionOutcome::Handled => {}
        // A motion key needs no message if nothing can move.
        ActionOutcome::NotMine if picker::is_motion(action) || picker::is_typing(action) => {}
        ActionOutcome::NotMine => refuse(state, action, &Unavailable::NotHere),
        ActionOutcome::Open(opening) => open(state, opening),
    }
}
