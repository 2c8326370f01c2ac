//! The recording of the screen for `--record FILE`, frame by frame.
//!
//! The format is asciicast v2 (<https://docs.asciinema.org/manual/asciicast/v2/>): a line of JSON for each frame. Only what is
//! drawn is recorded: no keys, no copied texts, no title. A typed password is masked on the screen, so no frame has it. The
//! values of variables and of a rollback's parts are drawn on the terminal alone.
//!
//! Frames rather than messages keep it small, and a colleague can play it without this version of pinnace.

use std::io::{self, Write as _};
use std::ops::ControlFlow;
use std::path::Path;
use std::time::Duration;

use pinnace_core::finding::Severity;
use pinnace_core::text::size::size;
use pinnace_core::time::Time;
use pinnace_engine::clock::now;
use pinnace_engine::private_files::new_private_file;
use pinnace_tui::layout::TerminalSize;

use super::messages::{MsgSender, notice};
use crate::background_writer::{BackgroundWriter, Unwritten};

/// The size at which a recording ends: more than a day of a busy console.
const LARGEST: u64 = 200_000_000;

/// The sending end of a recording.
pub struct ScreenRecorder {
    writer: BackgroundWriter,
    inbox: MsgSender,
    began: Time,
    /// The time of the last event, in milliseconds since the start.
    last: u64,
    size: TerminalSize,
    /// The part of the frame that was drawn so far.
    frame: String,
}

impl ScreenRecorder {
    /// Creates the file, which must not exist, for a screen of this size. If it cannot be written later, the recording ends,
    /// and the console shows why.
    pub fn start(path: &Path, size: TerminalSize, inbox: MsgSender) -> io::Result<Self> {
        let (mut file, began) = (new_private_file(path)?, now());
        let header = serde_json::json!({
            "version": 2, "width": size.width, "height": size.height, "timestamp": began.0 / 1000, "title": "pinnace"
        });
        writeln!(file, "{header}")?;
        let (mut written, name, console) = (0, path.display().to_string(), inbox.clone());
        let writer = BackgroundWriter::start(move |line| {
            written += line.len() as u64;
            let done = if written > LARGEST { Err(full()) } else { file.write_all(line) };
            let Err(error) = done else { return ControlFlow::Continue(()) };
            console.send(ended(&format!("{name}: {error}")));
            ControlFlow::Break(())
        })?;
        Ok(Self { writer, inbox, began, last: 0, size, frame: String::new() })
    }

    /// Records the size of the following frames.
    pub(super) fn resize(&mut self, size: TerminalSize) {
        if std::mem::replace(&mut self.size, size) != size {
            self.write("r", &format!("{}x{}", size.width, size.height));
        }
    }

    /// Adds to the present frame.
    pub(super) fn draw(&mut self, text: &str) {
        self.frame.push_str(text);
    }

    /// Records the present frame, unless nothing was drawn.
    pub(super) fn end_frame(&mut self) {
        let frame = std::mem::take(&mut self.frame);
        if !frame.is_empty() {
            self.write("o", &frame);
        }
    }

    fn write(&mut self, kind: &str, data: &str) {
        // The clock may have been put back.
        self.last = self.last.max(u64::try_from(now().0 - self.began.0).unwrap_or(0));
        let seconds = Duration::from_millis(self.last).as_secs_f64();
        let Ok(line) = serde_json::to_string(&(seconds, kind, data)) else { return };
        if self.writer.send((line + "\n").into_bytes()) == Err(Unwritten::Behind) {
            self.inbox.send(ended("the disk is too slow"));
            self.writer = BackgroundWriter::ended();
        }
    }
}

impl Drop for ScreenRecorder {
    fn drop(&mut self) {
        self.writer.flush();
    }
}

fn full() -> io::Error {
    io::Error::other(format!("the file reached the limit of {}", size(LARGEST)))
}

fn ended(why: &str) -> pinnace_tui::msg::Msg {
    notice(Severity::Warning, format!("recording stopped: {why}"), String::new())
}
