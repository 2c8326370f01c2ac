//! Writes frames to the terminal on a separate thread. A terminal that accepts no output, such as a stopped terminal or
//! a broken SSH connection, therefore blocks nothing else.

use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::mpsc::{self, Sender};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Instant;

use super::flow_control::{FlowControl, QUERY};

/// True while the console owns the terminal. Frames are discarded at all other times.
pub(super) static OWNS_TERMINAL: AtomicBool = AtomicBool::new(false);

/// The writer behind ratatui. It buffers the bytes of a frame, and passes the frame to the writer thread on flush.
#[derive(Clone)]
pub struct FrameWriter {
    gathered: Vec<u8>,
    to: Sender<Vec<u8>>,
    waiting: Arc<AtomicUsize>,
    flow: Arc<Mutex<FlowControl>>,
}

impl FrameWriter {
    /// Starts the thread that writes frames to stdout.
    pub fn new() -> io::Result<Self> {
        let (to, frames) = mpsc::channel::<Vec<u8>>();
        let waiting = Arc::new(AtomicUsize::new(0));
        let count = Arc::clone(&waiting);
        thread::Builder::new().name("terminal".into()).spawn(move || {
            let mut out = io::stdout();
            for frame in frames {
                if OWNS_TERMINAL.load(Ordering::SeqCst) {
                    // Ignore errors. A closed terminal is detected by the next read, and by a signal.
                    let _ = out.write_all(&frame).and_then(|()| out.flush());
                }
                count.fetch_sub(1, Ordering::SeqCst);
            }
        })?;
        Ok(Self { gathered: Vec::new(), to, waiting, flow: Arc::default() })
    }

    /// True if all earlier frames have been written and flow control allows another frame.
    pub fn is_ready(&self) -> bool {
        self.is_written() && lock(&self.flow).is_open(Instant::now())
    }

    /// True if all frames have been written, and acknowledged if the terminal answers status queries.
    pub fn is_done(&self) -> bool {
        self.is_written() && !lock(&self.flow).awaits_answer()
    }

    fn is_written(&self) -> bool {
        self.waiting.load(Ordering::SeqCst) == 0
    }

    /// Returns a callback that must be called each time the terminal answers a status query.
    pub fn answers(&self) -> impl Fn() + Send + use<> {
        let flow = Arc::clone(&self.flow);
        move || lock(&flow).answered(Instant::now())
    }

    /// Stops waiting for the terminal to acknowledge the frames already sent. Call this after another program has used
    /// the terminal, because that program may have consumed the acknowledgements.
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
        // Discard a frame that is drawn while a shell has the terminal. If queued, the frame could end up on the
        // shell's screen.
        if !OWNS_TERMINAL.load(Ordering::SeqCst) || (says_nothing(&frame) && self.is_written()) {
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

/// True if a frame is empty or only hides the cursor, which is already hidden. An unchanged screen produces such a
/// frame.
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
            // Dropping the terminal would show the cursor again.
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
