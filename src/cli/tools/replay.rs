//! `pinnace replay`: plays a recording of the console.

use std::path::Path;

use crate::cli::connect::session::offset;
use crate::cli::out::Out;
use crate::cli::{Exit, Failure, usage};
use crate::console::replay;
use crate::console::screen_recording::ScreenRecording;
use pinnace_core::name_list::plural;
use pinnace_engine::private_files::read_file;

/// The size of the largest recording that is read.
const LARGEST: u64 = 1_000_000_000;

/// Plays what can be read of a recording.
pub async fn run(out: &Out, file: &Path) -> Result<Exit, Failure> {
    let name = file.display();
    let refused = |why: String| usage(format!("cannot play {name}: {why}"), "record one with `pinnace --record FILE`");
    // The last line of a killed console may end within a character.
    let text = read_file(file, LARGEST).map_err(|error| refused(error.to_string()))?;
    let recording = ScreenRecording::read(&String::from_utf8_lossy(&text)).map_err(refused)?;
    let (count, first) = (recording.unreadable.len(), recording.unreadable.first().copied().unwrap_or_default());
    if recording.events.is_empty() {
        return Err(refused("it has no frames".to_owned()));
    }
    if count > 0 {
        let lines = format!("{count} {} of {name} cannot be read, the first is line {first}", plural(count, "line"));
        out.note(&format!("warning: {lines}; frames after it may be incomplete"));
    }
    let played = replay(recording, offset()).await;
    played.map(|()| Exit::Done).map_err(|error| usage(error.to_string(), "play it in a terminal"))
}
