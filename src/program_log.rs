//! pinnace's own log, enabled with `--log FILE`. The log records requests, connections, changes and errors, but never a
//! payload.

use std::fs::{self, File};
use std::io::{self, Write};
use std::ops::ControlFlow;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use pinnace_core::finding::Severity;
use pinnace_core::text::sanitize::{clean, cut};
use pinnace_engine::clock::now;
use pinnace_engine::private_files::private_file;
use pinnace_engine::text_files::is_standard_stream;
use pinnace_tui::model::Notice;
use pinnace_tui::msg::Msg;
use tracing::Level;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;

use crate::background_writer::BackgroundWriter;
use crate::out::Printer;

/// The size in bytes at which the log file is rotated.
const LARGEST: u64 = 10_000_000;
/// The number of rotated log files to keep. `FILE.1` is the newest.
const OLDER: usize = 2;
/// The maximum length of a log line, in bytes.
const LONGEST_LINE: usize = 4000;

/// The error from writing the log, if any, and the callback that shows such an error in the console.
static TROUBLE: Mutex<Trouble> = Mutex::new(Trouble { text: None, console: None });

struct Trouble {
    text: Option<String>,
    console: Option<Box<dyn Fn(Msg) -> bool + Send>>,
}

/// A guard that flushes the log when dropped.
pub struct ProgramLog(BackgroundWriter);

impl ProgramLog {
    /// Starts logging to a file. If the file cannot be written, the error is reported once, and the program continues
    /// without a log.
    pub fn start(path: PathBuf, level: Level) -> Option<Self> {
        let mut file = RotatingFile { path, file: None, largest: LARGEST };
        let mut is_reported = false;
        let writer = BackgroundWriter::start(move |line| {
            if is_standard_stream(&file.path) {
                let _ = std::io::stderr().write_all(line);
            } else if let Err(error) = file.write(line)
                && !std::mem::replace(&mut is_reported, true)
            {
                report(format!("cannot write the log {}: {error}", file.path.display()));
            }
            ControlFlow::Continue(())
        });
        let writer = writer.ok()?;
        let lines = writer.clone();
        let lines = tracing_subscriber::fmt::layer()
            .with_ansi(false)
            .with_target(false)
            .with_timer(stamp as fn(&mut Writer<'_>) -> std::fmt::Result)
            .with_writer(move || ProgramLogWriter(lines.clone()));
        // Only pinnace's own events are logged. Other crates log whole requests, with environment variables and
        // credentials.
        let ours = Targets::new().with_target("pinnace", level);
        tracing_subscriber::registry().with(ours).with(lines).try_init().ok()?;
        Some(Self(writer))
    }
}

impl Drop for ProgramLog {
    fn drop(&mut self) {
        self.0.flush();
    }
}

/// Routes errors from writing the log to the console, through `send`. An error that occurred earlier is sent
/// immediately.
pub fn report_to(send: impl Fn(Msg) -> bool + Send + 'static) {
    let mut trouble = TROUBLE.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(text) = &trouble.text {
        send(notice(text));
    }
    trouble.console = Some(Box::new(send));
}

fn report(text: String) {
    let mut trouble = TROUBLE.lock().unwrap_or_else(PoisonError::into_inner);
    if !trouble.console.as_ref().is_some_and(|send| send(notice(&text))) {
        Printer::default().warn(&text, "");
    }
    trouble.text = Some(text);
}

fn notice(text: &str) -> Msg {
    let hint = "free up disk space, or choose another file with --log".to_owned();
    Msg::Notice(Notice { at: now(), severity: Severity::Warning, text: text.to_owned(), hint })
}

/// Writes the prefix of a log line: the time, and the process id, because several processes may log to the same file.
fn stamp(line: &mut Writer<'_>) -> std::fmt::Result {
    write!(line, "{:.3} {}", jiff::Timestamp::now(), std::process::id())
}

struct ProgramLogWriter(BackgroundWriter);

impl Write for ProgramLogWriter {
    fn write(&mut self, text: &[u8]) -> io::Result<usize> {
        let line = cut(clean(String::from_utf8_lossy(text).trim_end()), LONGEST_LINE) + "\n";
        let _ = self.0.send(line.into_bytes());
        Ok(text.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// A log file that is renamed to `FILE.1` once it has grown to `largest` bytes.
struct RotatingFile {
    path: PathBuf,
    file: Option<File>,
    largest: u64,
}

impl RotatingFile {
    fn write(&mut self, line: &[u8]) -> io::Result<()> {
        if self.file.as_ref().is_some_and(|file| file.metadata().is_ok_and(|now| now.len() >= self.largest)) {
            self.rotate()?;
        }
        let file = match &mut self.file {
            Some(file) => file,
            none => none.insert(private_file(&self.path)?),
        };
        file.write_all(line)
    }

    /// Renames the full log file and the older ones, unless another process is rotating them or has already done so.
    fn rotate(&mut self) -> io::Result<()> {
        let Some(full) = &self.file else { return Ok(()) };
        if full.try_lock().is_err() {
            return Ok(());
        }
        if is_at(full, &self.path) {
            for nth in (1..=OLDER).rev() {
                let from = if nth == 1 { self.path.clone() } else { self.older(nth - 1) };
                match fs::rename(from, self.older(nth)) {
                    Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                    _ => {}
                }
            }
        }
        self.file = None;
        Ok(())
    }

    fn older(&self, nth: usize) -> PathBuf {
        let mut path = self.path.clone().into_os_string();
        path.push(format!(".{nth}"));
        path.into()
    }
}

/// True if `path` still points to the open `file`, which means that the file has not been renamed or removed.
fn is_at(file: &File, path: &Path) -> bool {
    let id = |found: io::Result<fs::Metadata>| found.map(|found| (found.dev(), found.ino())).ok();
    id(file.metadata()) == id(fs::metadata(path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn full_files_are_renamed_and_few_are_kept_also_by_two_processes() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("log");
        let open = || RotatingFile { path: path.clone(), file: None, largest: 20 };
        let (mut one, mut other) = (open(), open());
        for nth in 10..30 {
            let line = format!("line {nth}\n");
            if nth % 2 == 0 { &mut one } else { &mut other }.write(line.as_bytes()).unwrap();
        }
        let read = |name: &str| fs::read_to_string(folder.path().join(name)).unwrap();
        let all = [read("log.2"), read("log.1"), read("log")].concat();
        let expected: Vec<String> = (30 - all.lines().count()..30).map(|nth| format!("line {nth}")).collect();
        assert_eq!(all.lines().collect::<Vec<_>>(), expected);
        assert!((5..10).contains(&all.lines().count()), "{all}");
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 3);
    }
}
