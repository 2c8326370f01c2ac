//! The event loop's message queue. All other parts of the console reach the loop through this queue.

use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender};
use std::time::Duration;

use pinnace_core::finding::Severity;
use pinnace_engine::clock::now;
use pinnace_tui::model::Notice;
use pinnace_tui::msg::{ArrivedMsg, Msg};

/// The sending end of the event loop's queue. Each message is stamped with the time at which it was sent.
#[derive(Clone, Debug)]
pub struct MsgSender {
    /// The channel for ordinary messages. `None` only wakes the loop, because a signal or user input is waiting in
    /// another channel.
    waiting: Sender<Option<ArrivedMsg>>,
    signals: Sender<ArrivedMsg>,
    input: Sender<ArrivedMsg>,
}

/// The receiving end of the event loop's queue. Signals come first, then user input, then all other messages, each in
/// the order of arrival.
#[derive(Debug)]
pub struct MsgQueue {
    waiting: Receiver<Option<ArrivedMsg>>,
    signals: Receiver<ArrivedMsg>,
    input: Receiver<ArrivedMsg>,
}

impl MsgSender {
    pub fn new() -> (Self, MsgQueue) {
        let (waiting, all) = std::sync::mpsc::channel();
        let (signals, first) = std::sync::mpsc::channel();
        let (input, second) = std::sync::mpsc::channel();
        (Self { waiting, signals, input }, MsgQueue { waiting: all, signals: first, input: second })
    }

    /// Sends a message, and returns `false` if the event loop has ended. User input overtakes other messages, so that a
    /// key does not wait when thousands of services fail at once.
    pub fn send(&self, msg: Msg) -> bool {
        let message = ArrivedMsg { at: now(), msg };
        if is_input(&message.msg) {
            return self.input.send(message).is_ok() && self.waiting.send(None).is_ok();
        }
        self.waiting.send(Some(message)).is_ok()
    }

    /// Sends a message that overtakes all others, however many keys are waiting.
    pub(super) fn send_signal(&self, msg: Msg) -> bool {
        self.signals.send(ArrivedMsg { at: now(), msg }).is_ok() && self.waiting.send(None).is_ok()
    }
}

impl MsgQueue {
    /// Returns the next message by priority, without blocking.
    pub fn try_recv(&self) -> Option<ArrivedMsg> {
        self.try_recv_first().or_else(|| {
            let next = self.waiting.try_iter().flatten().next();
            // A signal or a key may have come with the last wake-up.
            next.or_else(|| self.try_recv_first())
        })
    }

    /// Returns the next signal or user input without blocking, and leaves all other messages queued.
    pub(super) fn try_recv_first(&self) -> Option<ArrivedMsg> {
        self.signals.try_recv().or_else(|_| self.input.try_recv()).ok()
    }

    pub(super) fn recv_timeout(&self, wait: Duration) -> Result<ArrivedMsg, RecvTimeoutError> {
        if let Some(next) = self.try_recv() {
            return Ok(next);
        }
        let next = self.waiting.recv_timeout(wait)?;
        next.or_else(|| self.try_recv()).ok_or(RecvTimeoutError::Timeout)
    }
}

/// True for a key, a mouse event, a paste or a resize.
fn is_input(msg: &Msg) -> bool {
    matches!(msg, Msg::Key(_) | Msg::Mouse(_) | Msg::Paste(_) | Msg::Resize(_))
}

/// Logs a notice with its hint, and returns the message that shows the notice in the console.
pub(super) fn notice(severity: Severity, text: String, hint: String) -> Msg {
    tracing::info!("{text}; hint: {hint}");
    Msg::Notice(Notice { at: now(), severity, text, hint })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_signal_overtakes_the_keys_that_wait() {
        let (inbox, queue) = MsgSender::new();
        for _ in 0..3 {
            inbox.send(Msg::Paste("a".into()));
        }
        inbox.send_signal(Msg::Terminate);
        inbox.send_signal(Msg::Suspend);
        let all: Vec<_> = std::iter::from_fn(|| queue.try_recv()).map(|one| one.msg).collect();
        let text = || Msg::Paste("a".into());
        assert_eq!(all, [Msg::Terminate, Msg::Suspend, text(), text(), text()]);
        inbox.send_signal(Msg::Continued);
        assert_eq!(queue.recv_timeout(Duration::ZERO).map(|one| one.msg), Ok(Msg::Continued));
        assert!(queue.recv_timeout(Duration::ZERO).is_err());
    }

    #[test]
    fn a_key_overtakes_the_news_that_wait() {
        let (inbox, queue) = MsgSender::new();
        let key = |text: &str| Msg::Paste(text.into());
        for msg in [Msg::Tick, key("a"), Msg::Tick, key("b")] {
            inbox.send(msg);
        }
        let all: Vec<_> = std::iter::from_fn(|| queue.try_recv()).map(|one| one.msg).collect();
        assert_eq!(all, [key("a"), key("b"), Msg::Tick, Msg::Tick]);
    }
}
