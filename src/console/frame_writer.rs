//! The writer of frames.
//!
//! Frames are written by a separate thread, so that a terminal which takes no bytes (a stopped one, a broken SSH connection)
//! never blocks anything else.

use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::mpsc::{self, Sender};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Instant;

use super::flow_control::{FlowControl, QUERY};

/// True while the console owns the terminal; nothing is written to it otherwise.
pub(super) static OURS: AtomicBool = AtomicBool::new(false);

/// The output of the terminal library: collects the bytes of a frame, and hands it to the writing thread when flushed.
#[derive(Clone)]
pub struct FrameWriter {
    gathered: Vec<u8>,
    to: Sender<Vec<u8>>,
    waiting: Arc<AtomicUsize>,
    flow: Arc<Mutex<FlowControl>>,
}

impl FrameWriter {
    /// Starts the writing thread.
    pub fn new() -> io::Result<Self> {
        let (to, frames) = mpsc::channel::<Vec<u8>>();
        let waiting = Arc::new(AtomicUsize::new(0));
        let count = Arc::clone(&waiting);
        thread::Builder::new().name("terminal".into()).spawn(move || {
            let mut out = io::stdout();
            for frame in frames {
                if OURS.load(Ordering::SeqCst) {
                    // A closed terminal is reported by the next read, and by a signal.
                    let _ = out.write_all(&frame).and_then(|()| out.flush());
                }
                count.fetch_sub(1, Ordering::SeqCst);
            }
        })?;
        Ok(Self { gathered: Vec::new(), to, waiting, flow: Arc::default() })
    }

    /// Returns whether the terminal can show another frame soon.
    pub fn is_ready(&self) -> bool {
        self.is_written() && lock(&self.flow).is_open(Instant::now())
    }

    /// Returns whether the terminal has shown all frames, as far as it says so.
    pub fn is_done(&self) -> bool {
        self.is_written() && !lock(&self.flow).awaits_answer()
    }

    fn is_written(&self) -> bool {
        self.waiting.load(Ordering::SeqCst) == 0
    }

    /// Returns what must be called for each of the terminal's answers to a status query.
    pub fn answers(&self) -> impl Fn() + Send + use<> {
        let flow = Arc::clone(&self.flow);
        move || lock(&flow).answered(Instant::now())
    }

    /// Expects no more answers: whoever had the terminal meanwhile may have read them.
    pub fn forget_frames(&self) {
        lock(&self.flow).forget();
    }
}

impl Write for FrameWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.gathered.extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        let mut frame = std::mem::take(&mut self.gathered);
        // A frame made while the shell has the terminal must not wait until it is taken back: it would be written to the
        // shell's screen.
        if !OURS.load(Ordering::SeqCst) || (says_nothing(&frame) && self.is_written()) {
            return Ok(());
        }
        frame.extend_from_slice(QUERY);
        lock(&self.flow).sent(frame.len(), Instant::now());
        self.waiting.fetch_add(1, Ordering::SeqCst);
        if self.to.send(frame).is_err() {
            self.waiting.fetch_sub(1, Ordering::SeqCst);
        }
        Ok(())
    }
}

/// Returns whether a frame only hides the cursor, which is hidden: an unchanged screen is not written.
fn says_nothing(frame: &[u8]) -> bool {
    frame.is_empty() || frame == b"\x1b[?25l"
}

fn lock(flow: &Mutex<FlowControl>) -> MutexGuard<'_, FlowControl> {
    flow.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::console::frame_backend::FrameBackend;
    use pinnace_tui::config::ColorDepth;

    #[test]
    fn an_unchanged_screen_costs_nothing() {
        assert!(says_nothing(b""));
        assert!(says_nothing(b"\x1b[?25l"));
        assert!(!says_nothing(b"\x1b[mx"));
        assert!(!says_nothing(b"\x1b[?25h"));
    }

    #[test]
    fn what_an_unchanged_frame_writes_is_known() {
        let written = |frames: usize| {
            let mut bytes = Vec::new();
            let viewport = ratatui::Viewport::Fixed(ratatui::layout::Rect::new(0, 0, 20, 2));
            let backend = FrameBackend::new(&mut bytes, ColorDepth::True, None);
            // Its end would show the cursor again.
            let mut terminal = std::mem::ManuallyDrop::new(
                ratatui::Terminal::with_options(backend, ratatui::TerminalOptions { viewport }).unwrap(),
            );
            for _ in 0..frames {
                terminal.draw(|frame| frame.render_widget("all healthy", frame.area())).unwrap();
            }
            bytes
        };
        let (first, both) = (written(1), written(2));
        assert!(!says_nothing(&first));
        assert!(says_nothing(&both[first.len()..]), "{:?}", String::from_utf8_lossy(&both));
    }
}
