//! `pinnace replay`: plays a recording of the console.

use std::path::Path;

use crate::cli::connect::session::offset;
use crate::cli::{Exit, Failure, usage};
use crate::console::replay;
use crate::console::screen_recording::ScreenRecording;
use crate::out::Printer;
use pinnace_core::text::name_list::plural;
use pinnace_core::text::saved_text::decode_lossy;
use pinnace_engine::text_files::{InputFileKind, name_of, read_file};

/// Plays a recording. Unreadable lines are skipped with a warning.
pub async fn run(out: &Printer, file: &Path) -> Result<Exit, Failure> {
    let name = name_of(file);
    let refused =
        |why: String| usage(format!("cannot play {name}: {why}"), "create a recording with `pinnace --record FILE`");
    let bytes = read_file(file, InputFileKind::Recording).map_err(|error| refused(error.to_string()))?;
    // If the console was killed, the last line may end in the middle of a character.
    let recording = ScreenRecording::read(&decode_lossy(bytes)).map_err(refused)?;
    let (count, first) = (recording.unreadable.len(), recording.unreadable.first().copied().unwrap_or_default());
    if recording.events.is_empty() {
        return Err(refused("the recording has no frames".to_owned()));
    }
    if count > 0 {
        let lines = format!("{count} {} of {name} cannot be read, starting at line {first}", plural(count, "line"));
        out.warn(&format!("{lines}; later frames may be incomplete"), "");
    }
    let played = replay(recording, offset()).await;
    played.map(|()| Exit::Done).map_err(|error| usage(error.to_string(), "play the recording in a terminal"))
}
