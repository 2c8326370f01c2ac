//! The machine's clocks, and the clock of a simulated swarm that runs within this process.
//!
//! The wall clock is read once and then advanced by the boot clock, because an administrator or NTP may set the time
//! while a console is open. Fencing, which stops a process from writing once it may have lost its change to another
//! process, uses the boot clock too, because `Instant` stops while a machine is suspended. Under tokio's paused clock,
//! heartbeats, fences and waits follow the simulated swarm's time.

use std::sync::OnceLock;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use pinnace_core::time::Time;

/// Returns the wall-clock time. Use it for display only.
///
/// The system clock is read once, and then advanced by the time since boot. Every age on the screen is the difference
/// of two times, so setting the system clock in between would make all ages wrong.
pub fn now() -> Time {
    static START: OnceLock<(Time, Duration)> = OnceLock::new();
    let (wall, boot) = *START.get_or_init(|| (at(SystemTime::now()), boottime()));
    later(wall, boottime().saturating_sub(boot))
}

fn later(time: Time, by: Duration) -> Time {
    Time(time.0.saturating_add(i64::try_from(by.as_millis()).unwrap_or(i64::MAX)))
}

#[derive(Clone, Copy, Debug)]
pub enum Clock {
    Machine,
    /// Tokio's clock, which can be paused and advanced. Used for a simulated swarm within this process.
    Tokio {
        /// The wall-clock time at the instant `began`.
        wall: Time,
        began: tokio::time::Instant,
    },
}

impl Clock {
    /// Creates a clock that follows tokio's time, starting at the current wall-clock time. Must be called within a
    /// tokio runtime.
    pub fn tokio() -> Self {
        Self::tokio_at(now())
    }

    /// Creates a clock that follows tokio's time, starting at `wall`.
    pub fn tokio_at(wall: Time) -> Self {
        Self::Tokio { wall, began: tokio::time::Instant::now() }
    }

    /// Returns the wall-clock time. Use it for display only.
    pub fn now(&self) -> Time {
        match self {
            Self::Machine => now(),
            Self::Tokio { wall, began } => later(*wall, began.elapsed()),
        }
    }

    /// Returns a monotonic time that keeps advancing during suspension: the time since boot, or since the start of a
    /// tokio clock.
    pub fn boottime(&self) -> Duration {
        match self {
            Self::Machine => boottime(),
            Self::Tokio { began, .. } => began.elapsed(),
        }
    }
}

/// Converts a system time, such as a file's modification time. Use the result for display only.
pub fn at(time: SystemTime) -> Time {
    let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    Time(i64::try_from(since.as_millis()).unwrap_or(i64::MAX))
}

/// Returns the time since boot, including suspension. The owner of a change uses this clock to notice that it may have
/// lost the change, because `Instant` does not advance while a laptop is suspended.
fn boottime() -> Duration {
    let at = rustix::time::clock_gettime(rustix::time::ClockId::Boottime);
    Duration::new(u64::try_from(at.tv_sec).unwrap_or(0), u32::try_from(at.tv_nsec).unwrap_or(0))
}
