//! The console's event loop: receives messages, updates the state, dispatches effects, and draws frames. Start at
//! [`run`].
//!
//! Work that grows with the size of the swarm must not slow down keys or frames. The loop therefore takes in many
//! messages, and then computes their consequences once. Keys overtake queued observations and are drawn immediately, as
//! is the first list of services. Background updates are batched, and frames are skipped while a slow connection is
//! saturated.

use std::io;
use std::ops::ControlFlow;
use std::sync::mpsc::RecvTimeoutError;
use std::time::Duration;

use pinnace_core::finding::Severity;
use pinnace_core::time::Time;
use pinnace_engine::clock::now;
use pinnace_tui::app::State;
use pinnace_tui::app::attention::window_title;
use pinnace_tui::app::update::{self, TickRate, pace};
use pinnace_tui::layout::TerminalSize;
use pinnace_tui::model::Notice;
use pinnace_tui::msg::{ArrivedMsg, Effect, Msg};
use rustix::process::{Signal, getpgid, getpgrp, getsid};
use tokio::runtime::Handle;
use tokio::signal::unix::{SignalKind, signal};

use super::frame_scheduler::{FrameScheduler, ListStage};
pub use super::messages::{MsgQueue, MsgSender};
use super::task_shell;
use super::terminal::ConsoleTerminal;

/// The number of messages after which a frame is drawn even if more are waiting.
const BATCH: usize = 4096;
/// How often the loop checks whether an interactive shell in a task has exited.
const SHELL_POLL: Duration = Duration::from_millis(50);

/// Processes messages until the console exits. This blocks the calling thread, so all slow work must happen elsewhere.
///
/// `carry_out` receives every effect that does not act on the terminal itself, and must return immediately.
pub fn run(
    state: &mut State,
    messages: &MsgQueue,
    console: &mut ConsoleTerminal,
    mut carry_out: impl FnMut(Effect),
) -> io::Result<()> {
    let mut frames = FrameScheduler::new();
    let mut ticked = now();
    // An empty message triggers the effects of the initial state.
    let mut first = Some(ArrivedMsg { at: ticked, msg: Msg::Tick });
    loop {
        frames.dirty |= console.return_from_shell()?;
        let wait = frames.wait(console.is_ready()).min(until_tick(pace(state), now()));
        let wait = if task_shell::is_open() { wait.min(SHELL_POLL) } else { wait };
        let mut next = match first.take().map_or_else(|| messages.recv_timeout(wait), Ok) {
            Ok(message) => Some(message),
            Err(RecvTimeoutError::Timeout) => None,
            Err(RecvTimeoutError::Disconnected) => return Ok(()),
        };
        if next.is_none() && is_due(pace(state), ticked, now()) {
            ticked = now();
            next = Some(ArrivedMsg { at: ticked, msg: Msg::Tick });
        }
        let mut taken = 0;
        while let Some(message) = next {
            frames.dirty = true;
            let is_key = matches!(message.msg, Msg::Key(_));
            frames.answers_key |= is_key;
            // Update the size first, because keys are ignored while the window is too small.
            if is_key && catch_up_with_size(state, console, &mut carry_out)?.is_break() {
                return Ok(());
            }
            if take_in(state, message, console, &mut carry_out)?.is_break() {
                return Ok(());
            }
            taken += 1;
            // Draw a new list at once. On a large swarm, its tasks can keep arriving as fast as they are taken in.
            let is_list_new = frames.note_list(list_stage(state));
            next = match () {
                () if is_list_new || taken >= BATCH => None,
                // Draw the response to a key before taking in more observations.
                () if frames.answers_key => messages.try_recv_first(),
                () => messages.try_recv(),
            };
        }
        // Compute the consequences of new observations only once per frame.
        if frames.is_due(true) && perform(update::follow_up(state), state, console, &mut carry_out)?.is_break() {
            return Ok(());
        }
        // If a key has arrived meanwhile, handle the key first. Its frame would replace this one anyway.
        if !frames.answers_key
            && let Some(input) = messages.try_recv_first()
        {
            first = Some(input);
            continue;
        }
        if frames.is_due(console.is_ready()) {
            if catch_up_with_size(state, console, &mut carry_out)?.is_break() {
                return Ok(());
            }
            console.draw(state)?;
            frames.drawn();
            console.set_title(window_title(state))?;
            console.set_mouse(state.model.mouse.is_on)?;
        }
        frames.dirty |= update::is_behind(state);
    }
}

fn list_stage(state: &State) -> ListStage {
    let world = &state.model.cluster().world;
    let listed = if world.is_checking { ListStage::Checking } else { ListStage::Checked };
    if world.has_nodes_and_services() { listed } else { ListStage::Absent }
}

/// Updates the state with the terminal's current size, because a resize message may still be queued or already
/// outdated.
fn catch_up_with_size(
    state: &mut State,
    console: &mut ConsoleTerminal,
    carry_out: &mut impl FnMut(Effect),
) -> io::Result<ControlFlow<()>> {
    // A terminal that has vanished has no size. Ignore that error, because a running change must outlive the terminal.
    let Some(size) = size().ok().filter(|size| *size != state.model.size) else {
        return Ok(ControlFlow::Continue(()));
    };
    if take_in(state, ArrivedMsg { at: now(), msg: Msg::Resize(size) }, console, carry_out)?.is_break() {
        return Ok(ControlFlow::Break(()));
    }
    perform(update::follow_up(state), state, console, carry_out)
}

/// Processes one message and performs its effects. Returns `Break` if the console should exit.
fn take_in(
    state: &mut State,
    message: ArrivedMsg,
    console: &mut ConsoleTerminal,
    carry_out: &mut impl FnMut(Effect),
) -> io::Result<ControlFlow<()>> {
    // Input that was typed ahead for a shell must not act on the hidden console.
    if matches!(message.msg, Msg::Key(_) | Msg::Paste(_) | Msg::Mouse(_)) && task_shell::is_open() {
        return Ok(ControlFlow::Continue(()));
    }
    // A resize, even one back to the old size, may have cut off or moved the last frame.
    if matches!(message.msg, Msg::Resize(_)) {
        console.redraw();
    }
    // The terminal's modes may have been changed while the process was stopped.
    if matches!(message.msg, Msg::Continued) {
        console.take_back()?;
    }
    console.values.hand_to(state);
    perform(update::take_in(state, message), state, console, carry_out)
}

fn perform(
    effects: Vec<Effect>,
    state: &mut State,
    console: &mut ConsoleTerminal,
    carry_out: &mut impl FnMut(Effect),
) -> io::Result<ControlFlow<()>> {
    for effect in effects {
        match effect {
            Effect::Quit => return Ok(ControlFlow::Break(())),
            Effect::Redraw => console.redraw(),
            Effect::Shell(words) => console.open_shell(&words),
            Effect::Suspend if has_shell() => console.suspend()?,
            Effect::Suspend => state.model.note(Notice {
                at: now(),
                severity: Severity::Warning,
                text: "cannot suspend: there is no shell to resume pinnace from".to_owned(),
                hint: "start pinnace from a shell".to_owned(),
            }),
            Effect::Notify(text) => console.notify(state.model.config.settings.notify, &text)?,
            Effect::Copy(text) => {
                console.copy(&text)?;
                carry_out(Effect::Copy(text));
            }
            other => carry_out(other),
        }
    }
    Ok(ControlFlow::Continue(()))
}

/// Returns the time until the next tick. Ticks fall on full seconds or minutes, so that the displayed clock is
/// accurate.
fn until_tick(pace: TickRate, now: Time) -> Duration {
    let interval = i64::try_from(pace.interval().as_millis()).unwrap_or(i64::MAX);
    let past = now.0.rem_euclid(interval);
    Duration::from_millis(u64::try_from(interval - past).unwrap_or(0))
}

fn is_due(pace: TickRate, ticked: Time, now: Time) -> bool {
    let interval = i64::try_from(pace.interval().as_millis()).unwrap_or(i64::MAX);
    ticked.0.div_euclid(interval) != now.0.div_euclid(interval)
}

/// True if a shell with job control started this process, so that the process can be resumed after a suspend. In that
/// case, the session leader is in another process group.
pub(super) fn has_shell() -> bool {
    let leader = getsid(None).and_then(|leader| getpgid(Some(leader)));
    leader.is_ok_and(|leader| leader != getpgrp())
}

/// Spawns a task that sends a resize message whenever the terminal's size changes.
pub fn watch_size(handle: &Handle, inbox: MsgSender) -> io::Result<()> {
    let _entered = handle.enter();
    let mut changes = signal(SignalKind::window_change())?;
    handle.spawn(async move {
        while changes.recv().await.is_some() {
            if size().is_ok_and(|size| !inbox.send(Msg::Resize(size))) {
                return;
            }
        }
    });
    Ok(())
}

/// Turns signals into messages, so that the loop can exit or suspend cleanly.
pub fn watch_signals(handle: &Handle, inbox: &MsgSender) -> io::Result<()> {
    let _entered = handle.enter();
    let stop = SignalKind::from_raw(Signal::TSTP.as_raw());
    let go_on = SignalKind::from_raw(Signal::CONT.as_raw());
    let ends = [SignalKind::terminate(), SignalKind::hangup(), SignalKind::interrupt(), SignalKind::quit()];
    let all = ends.map(|kind| (kind, Msg::Terminate)).into_iter();
    for (kind, msg) in all.chain([(stop, Msg::Suspend), (go_on, Msg::Continued)]) {
        let mut signals = signal(kind)?;
        let inbox = inbox.clone();
        handle.spawn(async move {
            while signals.recv().await.is_some() {
                let is_for_shell =
                    [SignalKind::interrupt(), SignalKind::quit()].contains(&kind) && task_shell::is_open();
                if !is_for_shell && !inbox.send_signal(msg.clone()) {
                    return;
                }
            }
        });
    }
    Ok(())
}

/// Returns the size of the terminal, or 80x24 if the terminal reports a size of zero.
pub fn size() -> io::Result<TerminalSize> {
    let (width, height) = crossterm::terminal::size()?;
    Ok(drawable(width, height))
}

/// Returns the size to draw in. Serial lines and some containers report 0x0, which is treated as 80x24.
fn drawable(width: u16, height: u16) -> TerminalSize {
    match (width, height) {
        (0, _) | (_, 0) => TerminalSize { width: 80, height: 24 },
        _ => TerminalSize { width, height },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ticks_come_with_the_minute() {
        assert_eq!(until_tick(TickRate::Minutes, Time(1_000_000 * 60_000 + 59_000)), Duration::from_secs(1));
        assert_eq!(until_tick(TickRate::Seconds, Time(1_500)), Duration::from_millis(500));
        assert!(is_due(TickRate::Minutes, Time(59_999), Time(60_000)));
        assert!(!is_due(TickRate::Minutes, Time(60_000), Time(119_999)));
    }
}
