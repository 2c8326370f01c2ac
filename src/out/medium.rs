//! Describes what an output stream can show, and provides [`Transcript`], which captures output in place of a terminal
//! or a pipe.

use std::io::{self, IsTerminal as _};
use std::sync::{Arc, Mutex, PoisonError};

use anstream::{AutoStream, ColorChoice};
use anstyle::{AnsiColor, Style};
use pinnace_pages::{Text, Tone};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stream {
    Output,
    Error,
}

/// The capabilities of an output stream. The default value describes a pipe.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Medium {
    /// The width of the terminal, or `None` if the stream is not a terminal.
    pub columns: Option<usize>,
    pub has_colour: bool,
    /// True if a line can be redrawn in place, as for a progress bar.
    pub is_live: bool,
    /// True for a terminal that can show only ASCII.
    pub is_ascii: bool,
}

impl Medium {
    /// Formats a line, with a colour for each tone if the stream has colours.
    pub fn render(self, line: &Text) -> String {
        let span = |(tone, text): &(Tone, String)| {
            let style = match tone {
                _ if !self.has_colour => Style::new(),
                Tone::Plain | Tone::Changing | Tone::Unknown => Style::new(),
                Tone::Strong => Style::new().bold(),
                Tone::Quiet | Tone::Stopped => Style::new().dimmed(),
                Tone::Good => AnsiColor::Green.on_default(),
                Tone::Warning => AnsiColor::Yellow.on_default(),
                Tone::Bad => AnsiColor::Red.on_default().bold(),
                Tone::Command | Tone::Code => AnsiColor::Cyan.on_default(),
            };
            format!("{style}{text}{style:#}")
        };
        line.iter().map(span).collect::<String>().trim_end().to_owned()
    }

    /// Detects the capabilities of the process's stdout or stderr. Colour support follows `--color`, `NO_COLOR` and
    /// `CLICOLOR_FORCE`.
    pub fn of_process(stream: Stream) -> Self {
        let (is_terminal, colours) = match stream {
            Stream::Output => (io::stdout().is_terminal(), AutoStream::choice(&io::stdout())),
            Stream::Error => (io::stderr().is_terminal(), AutoStream::choice(&io::stderr())),
        };
        let size = if is_terminal { crossterm::terminal::size().ok() } else { None };
        let columns = size.map(|(columns, _)| usize::from(columns)).filter(|columns| *columns > 0);
        let is_dumb = std::env::var_os("TERM").is_some_and(|name| name == "dumb");
        let is_ascii = is_terminal && super::charset::is_ascii_only(|name| std::env::var(name).ok());
        Self { columns, has_colour: colours != ColorChoice::Never, is_live: columns.is_some() && !is_dumb, is_ascii }
    }
}

/// Captures everything that a command writes to stdout and stderr, in the order of writing.
#[derive(Clone, Debug)]
pub struct Transcript {
    pub(super) medium: Medium,
    writes: Arc<Mutex<Vec<(Stream, String)>>>,
}

impl Transcript {
    /// Creates a `Transcript` that captures output as it would be written to a colour terminal of this width.
    pub fn terminal(columns: usize) -> Self {
        Self::new(Medium { columns: Some(columns), has_colour: true, is_live: true, is_ascii: false })
    }

    pub fn pipe() -> Self {
        Self::new(Medium::default())
    }

    pub(crate) fn new(medium: Medium) -> Self {
        Self { medium, writes: Arc::default() }
    }

    pub(super) fn write(&self, stream: Stream, text: &str) {
        self.writes.lock().unwrap_or_else(PoisonError::into_inner).push((stream, text.to_owned()));
    }

    pub fn text(&self) -> String {
        self.text_of(&[Stream::Output, Stream::Error])
    }

    pub(crate) fn text_of(&self, streams: &[Stream]) -> String {
        let writes = self.writes.lock().unwrap_or_else(PoisonError::into_inner);
        writes.iter().filter(|(stream, _)| streams.contains(stream)).map(|(_, text)| text.as_str()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_tones_bring_escape_codes() {
        let medium = Medium { has_colour: true, ..Medium::default() };
        assert_eq!(medium.render(&(Tone::Good.of("ok") + " then")), "\x1b[32mok\x1b[0m then");
        assert!(!medium.render(&Text::from("\x1b[2Jgone")).contains('\x1b'));
    }
}
