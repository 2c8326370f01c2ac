//! The event loop: receives messages from one channel, updates the state, sends effects out, and draws after changes.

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
/// The time between two looks at whether a shell in a task has ended.
const SHELL_POLL: Duration = Duration::from_millis(50);

/// Processes messages until the console ends. Blocks its thread; everything slow is done elsewhere.
///
/// `carry_out` receives all effects except those on the terminal itself, and must return at once.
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
            // In a window that is too small, keys are ignored.
            if is_key && catch_up_with_size(state, console, &mut carry_out)?.is_break() {
                return Ok(());
            }
            if take_in(state, message, console, &mut carry_out)?.is_break() {
                return Ok(());
            }
            taken += 1;
            next = match () {
                () if taken >= BATCH => None,
                // The answer to a key is drawn before more news are taken in.
                () if frames.answers_key => messages.try_recv_first(),
                () => messages.try_recv(),
            };
        }
        let world = &state.model.cluster().world;
        let listed = if world.is_checking { ListStage::Checking } else { ListStage::Checked };
        frames.note_list(if world.is_painted() { listed } else { ListStage::Absent });
        // What follows from news is worked out once for all that come until the next frame.
        if frames.is_due(true) && perform(update::follow_up(state), state, console, &mut carry_out)?.is_break() {
            return Ok(());
        }
        // A key that came meanwhile does not wait for a frame that its own would replace.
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

/// Gives the state the terminal's current size: a message about it may be pending or outdated.
fn catch_up_with_size(
    state: &mut State,
    console: &mut ConsoleTerminal,
    carry_out: &mut impl FnMut(Effect),
) -> io::Result<ControlFlow<()>> {
    // A terminal that has vanished has no size, and a running change outlives it.
    let Some(size) = size().ok().filter(|size| *size != state.model.size) else {
        return Ok(ControlFlow::Continue(()));
    };
    if take_in(state, ArrivedMsg { at: now(), msg: Msg::Resize(size) }, console, carry_out)?.is_break() {
        return Ok(ControlFlow::Break(()));
    }
    perform(update::follow_up(state), state, console, carry_out)
}

/// Processes one message and its effects; breaks if the console has to end.
fn take_in(
    state: &mut State,
    message: ArrivedMsg,
    console: &mut ConsoleTerminal,
    carry_out: &mut impl FnMut(Effect),
) -> io::Result<ControlFlow<()>> {
    // What was typed ahead for a shell must not act on a screen that nobody sees.
    if matches!(message.msg, Msg::Key(_) | Msg::Paste(_) | Msg::Mouse(_)) && task_shell::is_open() {
        return Ok(ControlFlow::Continue(()));
    }
    // A resize, even one back to the old size, may have cut off or moved the last frame.
    if matches!(message.msg, Msg::Resize(_)) {
        console.redraw();
    }
    // Whoever stopped the process may have changed the terminal since.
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

/// Returns the time until the next tick. Ticks are aligned with full seconds or minutes, so that the clock is right.
fn until_tick(pace: TickRate, now: Time) -> Duration {
    let interval = i64::try_from(pace.interval().as_millis()).unwrap_or(i64::MAX);
    let past = now.0.rem_euclid(interval);
    Duration::from_millis(u64::try_from(interval - past).unwrap_or(0))
}

fn is_due(pace: TickRate, ticked: Time, now: Time) -> bool {
    let interval = i64::try_from(pace.interval().as_millis()).unwrap_or(i64::MAX);
    ticked.0.div_euclid(interval) != now.0.div_euclid(interval)
}

/// Returns whether a shell with job control started this process, so that a stopped one can be continued: the leader of
/// the session is in another process group.
pub(super) fn has_shell() -> bool {
    let leader = getsid(None).and_then(|leader| getpgid(Some(leader)));
    leader.is_ok_and(|leader| leader != getpgrp())
}

/// Sends the size of the terminal whenever it changes.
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

/// Turns signals into messages, so that the loop can end, or give the terminal back, in an orderly way.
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

/// Returns the current size of the terminal.
pub fn size() -> io::Result<TerminalSize> {
    let (width, height) = crossterm::terminal::size()?;
    Ok(drawable(width, height))
}

/// Returns a size to draw in: a terminal that does not know its own (0x0, as serial lines and some containers have) is
/// taken as 80x24.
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
