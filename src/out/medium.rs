//! What a stream can show, and a stand-in for a terminal that keeps what it is sent.

use std::io::{self, IsTerminal as _};
use std::sync::{Arc, Mutex, PoisonError};

use anstream::{AutoStream, ColorChoice};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stream {
    Output,
    Error,
}

/// The default is a pipe.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Medium {
    /// The width of the terminal.
    pub columns: Option<usize>,
    pub has_colour: bool,
    /// Set if a line can be drawn again.
    pub is_live: bool,
    /// Set for a terminal that cannot show more than ASCII.
    pub is_ascii: bool,
}

impl Medium {
    /// The colours follow `--color`, `NO_COLOR` and `CLICOLOR_FORCE`.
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

/// All that a verb has written to both streams, in its order.
#[derive(Clone, Debug)]
pub struct Transcript {
    pub(super) medium: Medium,
    writes: Arc<Mutex<Vec<(Stream, String)>>>,
}

impl Transcript {
    /// Stands for a terminal of this width, with colours.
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
