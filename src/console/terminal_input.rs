//! Reads and decodes the terminal's input: keys, pastes, mouse events, and answers to status queries.

use std::{io, thread};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::{Errno, read};
use rustix::stdio::stdin;
use termina::{Event, Parser};

use pinnace_tui::config::Key;
use pinnace_tui::msg::{MouseInput, Msg};

use super::flow_control::ANSWER;
use super::messages::MsgSender;

const ESC: u8 = 0x1b;
/// How long to wait after an escape byte for the rest of a sequence that was split in transit.
const REST: Timespec = Timespec { tv_sec: 0, tv_nsec: 5_000_000 };

/// Starts the thread that reads terminal input until the event loop ends. The thread calls `answered` for each answer
/// to a status query.
pub fn read_terminal(inbox: MsgSender, answered: impl Fn() + Send + 'static) -> io::Result<()> {
    thread::Builder::new().name("keys".into()).spawn(move || {
        let mut decoder = InputDecoder::default();
        while let Some(bytes) = read_input() {
            let input = decoder.decode(&bytes);
            (0..input.answers).for_each(|_| answered());
            if !input.messages.into_iter().all(|msg| inbox.send(msg)) {
                return;
            }
        }
        // The terminal has vanished, and SIGHUP may never arrive.
        inbox.send_signal(Msg::Terminate);
    })?;
    Ok(())
}

/// Blocks until the terminal has input, and returns the bytes. Returns `None` at the end of the input.
fn read_input() -> Option<Vec<u8>> {
    let (mut input, mut buffer) = (Vec::new(), [0; 4096]);
    while input.is_empty() || input.ends_with(&[ESC]) {
        // Poll first, because a blocking read would stop the process once the shell has the terminal.
        match poll(&mut [PollFd::new(&stdin(), PollFlags::IN)], input.last().map(|_| &REST)) {
            Ok(0) => break,
            Err(Errno::INTR) => continue,
            _ => {}
        }
        let Some(result) = super::task_shell::unless_open(|| read(stdin(), &mut buffer)) else { continue };
        match result {
            Ok(count @ 1..) => input.extend_from_slice(&buffer[..count]),
            Err(Errno::INTR | Errno::AGAIN) => {}
            _ => return None,
        }
    }
    Some(input)
}

/// Decodes raw terminal input into messages, and separates out the answers to status queries.
#[derive(Debug, Default)]
pub struct InputDecoder {
    parser: Parser,
    /// The first bytes of a status answer whose remainder has not arrived yet.
    cut: Vec<u8>,
}

#[derive(Debug, Default)]
pub struct TerminalInput {
    /// The operator's keys, mouse events and pastes.
    pub messages: Vec<Msg>,
    /// The number of answers to status queries in the input.
    pub answers: usize,
}

impl InputDecoder {
    /// Decodes the next chunk of input. The chunk is assumed to end with a complete key, unless it stops in the middle
    /// of an escape sequence.
    pub fn decode(&mut self, bytes: &[u8]) -> TerminalInput {
        let all = [&std::mem::take(&mut self.cut), bytes].concat();
        let (mut rest, mut answers) = (all.as_slice(), 0);
        // An answer can arrive at any time, even within a paste or right after the escape key.
        while let Some(at) = rest.windows(ANSWER.len()).position(|part| part == ANSWER) {
            self.parse(&rest[..at]);
            (rest, answers) = (&rest[at + ANSWER.len()..], answers + 1);
        }
        let cut = (2..ANSWER.len()).rev().find(|length| rest.ends_with(&ANSWER[..*length])).unwrap_or(0);
        let (whole, cut) = rest.split_at(rest.len() - cut);
        self.parse(whole);
        self.cut = cut.to_vec();
        let events = std::iter::from_fn(|| self.parser.pop());
        TerminalInput { messages: events.filter_map(message).collect(), answers }
    }

    fn parse(&mut self, bytes: &[u8]) {
        // Split between two escape bytes. The parser would merge them, and read the rest of a following arrow key as
        // letters.
        for part in bytes.chunk_by(|one, next| (*one, *next) != (ESC, ESC)) {
            self.parser.parse(part, false);
        }
    }
}

fn message(event: Event) -> Option<Msg> {
    match event {
        Event::Key(key) => Key::from_event(key).map(Msg::Key),
        Event::Mouse(event) => MouseInput::from_event(event).map(Msg::Mouse),
        Event::Paste(text) => Some(Msg::Paste(text)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn keys(names: &[&str]) -> Vec<Msg> {
        names.iter().map(|name| Msg::Key(name.parse().unwrap())).collect()
    }

    #[test]
    fn answers_are_no_keys() {
        let paste = |text: &str| vec![Msg::Paste(text.to_owned())];
        for (parts, messages, answers) in [
            (&["j\x1b[0nk"][..], keys(&["j", "k"]), 1),
            (&["\x1b\x1b[0n"], keys(&["esc"]), 1),
            (&["\x1b[0n\x1b[0n\x1b"], keys(&["esc"]), 2),
            (&["\x1b[0", "n\x1b[", "0nR"], keys(&["R"]), 2),
            (&["\x1b[200~a\x1b[0nb", "c\x1b[201~"], paste("abc"), 1),
        ] {
            let mut decoder = InputDecoder::default();
            let inputs: Vec<_> = parts.iter().map(|part| decoder.decode(part.as_bytes())).collect();
            assert_eq!(inputs.iter().map(|input| input.answers).sum::<usize>(), answers, "{parts:?}");
            assert_eq!(inputs.into_iter().flat_map(|input| input.messages).collect::<Vec<_>>(), messages, "{parts:?}");
        }
    }

    #[test]
    fn keys_that_arrive_together_are_the_same_keys() {
        for (bytes, names) in [
            ("\x1b\x1b[A", &["esc", "up"][..]),
            ("\x1b\x1b", &["esc", "esc"]),
            ("\x1b[B\x1b[B\x1b[1;5C", &["down", "down", "ctrl-right"]),
            ("\x1bf\x1b[Z\x7f\x01", &["alt-f", "shift-tab", "backspace", "ctrl-a"]),
        ] {
            assert_eq!(InputDecoder::default().decode(bytes.as_bytes()).messages, keys(names), "{bytes:?}");
        }
    }
}
