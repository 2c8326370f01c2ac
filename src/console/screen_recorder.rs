//! Records the screen frame by frame, for `--record FILE`.
//!
//! The format is asciicast v2 (<https://docs.asciinema.org/manual/asciicast/v2/>), with one line of JSON per frame.
//! Only what is drawn is recorded: no keys, no copied text and no window title. A typed password is masked on the
//! screen, so no frame contains it. The values of environment variables and of a rollback's spec parts are drawn only
//! on the terminal.
//!
//! Recording frames instead of messages keeps the file small, and lets a colleague play it without this version of
//! pinnace.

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

/// The file size in bytes at which a recording stops. This is enough for more than a day of a busy console.
const LARGEST: u64 = 200_000_000;

/// Collects the console's frames, and passes them to a thread that writes the recording.
pub struct ScreenRecorder {
    writer: BackgroundWriter,
    inbox: MsgSender,
    began: Time,
    /// The time of the last event, in milliseconds since the start.
    last: u64,
    size: TerminalSize,
    /// The output of the current frame so far.
    frame: String,
}

impl ScreenRecorder {
    /// Creates the recording file, which must not exist yet. If a later write fails, the recording stops and the
    /// console shows the reason.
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

    /// Writes a resize event to the recording, if the size has changed.
    pub(super) fn resize(&mut self, size: TerminalSize) {
        if std::mem::replace(&mut self.size, size) != size {
            self.write("r", &format!("{}x{}", size.width, size.height));
        }
    }

    /// Appends terminal output to the current frame.
    pub(super) fn draw(&mut self, text: &str) {
        self.frame.push_str(text);
    }

    /// Writes the current frame to the recording, unless the frame is empty.
    pub(super) fn end_frame(&mut self) {
        let frame = std::mem::take(&mut self.frame);
        if !frame.is_empty() {
            self.write("o", &frame);
        }
    }

    fn write(&mut self, kind: &str, data: &str) {
        // The system clock may have been set back, but event times must not decrease.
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
