//! The ratatui backend that writes frames to the terminal or to a recording.

use std::io::{self, Write};

use crossterm::terminal::{BeginSynchronizedUpdate, EndSynchronizedUpdate};
use ratatui::backend::{Backend, ClearType, CrosstermBackend, WindowSize};
use ratatui::buffer::Cell;
use ratatui::layout::{Position, Size};

use super::frame_encoder::FrameEncoder;
use super::screen_recorder::ScreenRecorder;
use pinnace_tui::config::ColorDepth;
use pinnace_tui::layout::TerminalSize;

/// A ratatui backend that encodes frames compactly, and can also pass them to a screen recorder.
pub struct FrameBackend<W: Write> {
    inner: CrosstermBackend<W>,
    encoder: FrameEncoder,
    recorder: Option<ScreenRecorder>,
    /// True during a synchronized update, in which the terminal shows nothing until the frame is complete.
    is_held: bool,
}

/// The size in bytes up to which a frame arrives in one piece. Only a larger frame could be shown half drawn.
const ONE_PACKET: usize = 1200;

impl<W: Write> FrameBackend<W> {
    pub fn new(writer: W, depth: ColorDepth, recorder: Option<ScreenRecorder>) -> Self {
        Self { inner: CrosstermBackend::new(writer), encoder: FrameEncoder::new(depth), recorder, is_held: false }
    }

    /// Tells the screen recorder, if there is one, the size of the following frames.
    pub fn resize(&mut self, size: TerminalSize) {
        if let Some(recorder) = &mut self.recorder {
            recorder.resize(size);
        }
    }

    fn clear_frame(&mut self) {
        self.encoder.clear();
        if let Some(recorder) = &mut self.recorder {
            recorder.draw("\x1b[2J");
        }
    }
}

impl<W: Write> Backend for FrameBackend<W> {
    type Error = io::Error;

    fn draw<'a, I: Iterator<Item = (u16, u16, &'a Cell)>>(&mut self, content: I) -> io::Result<()> {
        let frame = self.encoder.encode(content);
        if let Some(recorder) = &mut self.recorder {
            recorder.draw(&frame);
        }
        self.is_held = frame.len() > ONE_PACKET;
        if self.is_held {
            crossterm::queue!(self.inner, BeginSynchronizedUpdate)?;
        }
        self.inner.write_all(frame.as_bytes())
    }

    fn hide_cursor(&mut self) -> io::Result<()> {
        self.inner.hide_cursor()
    }

    fn show_cursor(&mut self) -> io::Result<()> {
        self.inner.show_cursor()
    }

    fn get_cursor_position(&mut self) -> io::Result<Position> {
        self.inner.get_cursor_position()
    }

    fn set_cursor_position<P: Into<Position>>(&mut self, position: P) -> io::Result<()> {
        self.inner.set_cursor_position(position)
    }

    fn clear(&mut self) -> io::Result<()> {
        self.clear_frame();
        self.inner.clear()
    }

    fn clear_region(&mut self, region: ClearType) -> io::Result<()> {
        self.clear_frame();
        self.inner.clear_region(region)
    }

    fn size(&self) -> io::Result<Size> {
        self.inner.size()
    }

    fn window_size(&mut self) -> io::Result<WindowSize> {
        self.inner.window_size()
    }

    fn flush(&mut self) -> io::Result<()> {
        if let Some(recorder) = &mut self.recorder {
            recorder.end_frame();
        }
        if std::mem::take(&mut self.is_held) {
            crossterm::queue!(self.inner, EndSynchronizedUpdate)?;
        }
        Backend::flush(&mut self.inner)
    }
}
