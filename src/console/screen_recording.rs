//! Parses screen recordings in the asciicast v2 format, as written by pinnace and asciinema.

use std::time::Duration;

use pinnace_core::time::Time;
use serde::Deserialize;

/// The maximum width and height of a recorded screen, in cells.
const LARGEST: u16 = 1000;
/// The maximum length of a recording, in seconds.
const LONGEST: f64 = 1e8;

/// The parsed content of an asciicast file.
#[derive(Debug, PartialEq)]
pub struct ScreenRecording {
    /// The initial width and height of the screen.
    pub size: (u16, u16),
    /// The wall-clock time at which the recording started, if the header has a timestamp.
    pub began: Option<Time>,
    /// The screen changes, sorted by time.
    pub events: Vec<ScreenEvent>,
    /// The numbers of the lines that could not be parsed, starting at 1. Frames after such a line may be incomplete.
    pub unreadable: Vec<usize>,
}

#[derive(Debug, PartialEq)]
pub struct ScreenEvent {
    /// The time since the start of the recording.
    pub at: Duration,
    pub change: ScreenChange,
}

#[derive(Debug, PartialEq)]
pub enum ScreenChange {
    /// Terminal output, including its control sequences.
    Output(String),
    /// The screen's new width and height.
    Resize(u16, u16),
}

#[derive(Deserialize)]
struct Header {
    version: u64,
    width: u16,
    height: u16,
    timestamp: Option<i64>,
}

impl ScreenRecording {
    /// Parses a recording. Invalid event lines are skipped, and listed in `unreadable`.
    ///
    /// # Errors
    /// If the first line is not an asciicast v2 header.
    pub fn read(text: &str) -> Result<Self, String> {
        let mut lines = text.lines().zip(1..).filter(|(line, _)| !line.trim().is_empty());
        let (first, _) = lines.next().ok_or("the file is empty")?;
        let header: Header =
            serde_json::from_str(first).map_err(|error| format!("line 1 is not a valid recording header: {error}"))?;
        if header.version != 2 {
            return Err(format!("line 1: format version {} is not supported, only version 2", header.version));
        }
        let began = header.timestamp.and_then(|at| at.checked_mul(1000)).map(Time);
        let size = drawable(header.width, header.height);
        let mut recording = Self { size, began, events: Vec::new(), unreadable: Vec::new() };
        for (line, number) in lines {
            match read_event(line) {
                Some((at, Some(change))) => recording.events.push(ScreenEvent { at, change }),
                Some(_) => {}
                None => recording.unreadable.push(number),
            }
        }
        recording.events.sort_by_key(|event| event.at);
        Ok(recording)
    }

    /// Returns the duration of the recording, up to its last screen change.
    pub fn length(&self) -> Duration {
        self.events.last().map_or_default(|event| event.at)
    }
}

/// Parses an event line into its time and its screen change. Key and marker events have no change. Returns `None` if
/// the line is invalid.
fn read_event(line: &str) -> Option<(Duration, Option<ScreenChange>)> {
    let (at, kind, data): (f64, String, String) = serde_json::from_str(line).ok()?;
    let at = Duration::try_from_secs_f64(at).ok().filter(|_| at < LONGEST)?;
    let change = match kind.as_str() {
        "o" => ScreenChange::Output(data),
        "r" => {
            let (width, height) = data.split_once('x')?;
            let (width, height) = drawable(width.parse().ok()?, height.parse().ok()?);
            ScreenChange::Resize(width, height)
        }
        _ => return Some((at, None)),
    };
    Some((at, Some(change)))
}

fn drawable(width: u16, height: u16) -> (u16, u16) {
    (width.clamp(2, LARGEST), height.clamp(2, LARGEST))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_can_be_read_of_a_broken_recording_is_kept() {
        let text = "{\"version\": 2, \"width\": 80, \"height\": 65000, \"timestamp\": 1700000000}\n\
                    [0.5, \"o\", \"a\\u001b[1mb\"]\n[1, \"i\", \"q\"]\nnonsense\n[2.0, \"r\", \"100x30\"]\n\
                    [-1, \"o\", \"x\"]\n[1e300, \"o\", \"x\"]\n[3.25, \"o\", \"cut";
        let output = |text: &str| ScreenChange::Output(text.to_owned());
        let event = |ms, change| ScreenEvent { at: Duration::from_millis(ms), change };
        assert_eq!(
            ScreenRecording::read(text),
            Ok(ScreenRecording {
                size: (80, 1000),
                began: Some(Time(1_700_000_000_000)),
                events: vec![event(500, output("a\x1b[1mb")), event(2000, ScreenChange::Resize(100, 30))],
                unreadable: vec![4, 6, 7, 8],
            })
        );
    }

    #[test]
    fn another_file_is_refused_with_its_line() {
        for (text, why) in [
            ("", "the file is empty"),
            ("hello", "line 1 is not a valid recording header: expected value at line 1 column 1"),
            (
                "{\"version\": 3, \"width\": 80, \"height\": 24}",
                "line 1: format version 3 is not supported, only version 2",
            ),
        ] {
            assert_eq!(ScreenRecording::read(text).unwrap_err(), why);
        }
    }
}
