//! Sorts any number of log lines by time, in bounded memory.
//!
//! Docker sends the lines of different tasks in no particular order, so no line can be printed before all have been
//! read. Lines that do not fit in memory wait in a temporary file that has no name, as sorted *runs*, which are merged at
//! the end.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::fs::File;
use std::io::{self, BufRead as _, BufReader, BufWriter, Read, Seek as _, Write as _};
use std::ops::Range;
use std::os::unix::fs::FileExt as _;

use pinnace_core::time::Time;

/// How many bytes of lines are kept in memory.
const MOST_BYTES: usize = 4 << 20;

/// A line without line breaks, and its time.
type Line = (Time, String);

pub struct LineSorter {
    most_bytes: usize,
    lines: Vec<Line>,
    bytes: usize,
    file: Option<File>,
    /// Where each run is in the file.
    runs: Vec<Range<u64>>,
}

impl Default for LineSorter {
    fn default() -> Self {
        Self { most_bytes: MOST_BYTES, lines: Vec::new(), bytes: 0, file: None, runs: Vec::new() }
    }
}

impl LineSorter {
    /// Adds a line, which must not contain a line break.
    pub fn push(&mut self, at: Time, text: String) {
        self.bytes += size_of::<Line>() + text.capacity();
        self.lines.push((at, text));
        if self.bytes > self.most_bytes
            && let Err(why) = self.write_run()
        {
            tracing::warn!("log lines stay in memory, because a temporary file cannot be written: {why}");
            self.most_bytes = usize::MAX;
        }
    }

    fn write_run(&mut self) -> io::Result<()> {
        let file = match &mut self.file {
            Some(file) => file,
            none => none.insert(tempfile::tempfile()?),
        };
        self.lines.sort_by_key(|(at, _)| *at);
        let mut writer = BufWriter::new(file);
        let start = writer.stream_position()?;
        for (at, text) in &self.lines {
            writeln!(writer, "{} {text}", at.0)?;
        }
        self.runs.push(start..writer.stream_position()?);
        self.lines.clear();
        self.bytes = 0;
        Ok(())
    }

    /// Removes all lines, and passes them to `take` in time order until `take` returns false. Lines with the same time
    /// keep their order.
    ///
    /// # Errors
    /// Fails if the temporary file cannot be read.
    pub fn drain(&mut self, mut take: impl FnMut(Time, &str) -> bool) -> io::Result<()> {
        let (file, runs, mut lines) =
            (self.file.take(), std::mem::take(&mut self.runs), std::mem::take(&mut self.lines));
        self.bytes = 0;
        lines.sort_by_key(|(at, _)| *at);
        let mut sources: Vec<Box<dyn Iterator<Item = io::Result<Line>>>> = Vec::new();
        if let Some(file) = &file {
            for left in runs {
                sources.push(Box::new(BufReader::new(Run { file, left }).lines().map(|line| parse(&line?))));
            }
        }
        sources.push(Box::new(lines.into_iter().map(Ok)));

        let count = sources.len();
        let mut next_of = |source: usize| {
            let line = sources[source].next().transpose()?;
            io::Result::Ok(line.map(|(at, text)| Reverse((at, source, text))))
        };
        let mut heads = BinaryHeap::new();
        for source in 0..count {
            heads.extend(next_of(source)?);
        }
        while let Some(Reverse((at, source, text))) = heads.pop()
            && take(at, &text)
        {
            heads.extend(next_of(source)?);
        }
        Ok(())
    }
}

fn parse(stored: &str) -> io::Result<Line> {
    let line = stored.split_once(' ').and_then(|(at, text)| Some((Time(at.parse().ok()?), text.to_owned())));
    line.ok_or_else(|| io::ErrorKind::InvalidData.into())
}

/// Reads one run from the file, without moving the file's own position.
struct Run<'a> {
    file: &'a File,
    left: Range<u64>,
}

impl Read for Run<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let most = usize::try_from(self.left.end - self.left.start).unwrap_or(usize::MAX).min(buffer.len());
        let count = self.file.read_at(&mut buffer[..most], self.left.start)?;
        self.left.start += count as u64;
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_beyond_the_memory_come_back_in_order() {
        let mut sorter = LineSorter { most_bytes: 200, ..LineSorter::default() };
        let mut lines: Vec<Line> = (0..103).map(|nth| (Time(nth * 7 % 10), format!("line {nth}"))).collect();
        for (at, text) in lines.clone() {
            sorter.push(at, text);
            assert!(sorter.bytes <= 200);
        }
        let mut sorted = Vec::new();
        let keep = |at, text: &str| {
            sorted.push((at, text.to_owned()));
            true
        };
        sorter.drain(keep).unwrap();
        lines.sort_by_key(|(at, _)| *at);
        assert_eq!(sorted, lines);
    }
}
