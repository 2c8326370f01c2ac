//! The machine's clocks, and the clock of a swarm that runs within this process.
//!
//! The wall clock is read once and then follows the boot clock, because an administrator or NTP may set it while a console is
//! open. Fencing uses the boot clock too: `Instant` stops while a machine is suspended. Under tokio's paused clock,
//! heartbeats, fences and waits follow the simulated swarm's time.

use std::sync::OnceLock;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use pinnace_core::time::Time;

/// Returns the wall-clock time; for display only.
///
/// The wall clock is read once, and then followed by the time since boot: every age on the screen is a difference of two times,
/// and a clock that is set in between would falsify all of them.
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
    /// Tokio's clock, from a given time on: for a swarm within this process, whose time
    /// can be skipped.
    Tokio {
        /// The wall-clock time at the start.
        wall: Time,
        /// The start, by tokio's clock.
        began: tokio::time::Instant,
    },
}

impl Clock {
    /// Makes a clock on tokio's time that starts now; must be called within a tokio runtime.
    pub fn tokio() -> Self {
        Self::tokio_at(now())
    }

    /// Makes a clock on tokio's time that shows `wall` now.
    pub fn tokio_at(wall: Time) -> Self {
        Self::Tokio { wall, began: tokio::time::Instant::now() }
    }

    /// Returns the wall-clock time; for display only.
    pub fn now(&self) -> Time {
        match self {
            Self::Machine => now(),
            Self::Tokio { wall, began } => later(*wall, began.elapsed()),
        }
    }

    /// Returns the time since boot, or since this clock began, including suspension.
    pub fn boottime(&self) -> Duration {
        match self {
            Self::Machine => boottime(),
            Self::Tokio { began, .. } => began.elapsed(),
        }
    }
}

/// Converts a time of the wall clock or of a file; for display only.
pub fn at(time: SystemTime) -> Time {
    let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    Time(i64::try_from(since.as_millis()).unwrap_or(i64::MAX))
}

/// Returns the time since boot, including suspension. An owner fences itself by this clock, because `Instant`
/// does not advance while a laptop is suspended.
fn boottime() -> Duration {
    let at = rustix::time::clock_gettime(rustix::time::ClockId::Boottime);
    Duration::new(u64::try_from(at.tv_sec).unwrap_or(0), u32::try_from(at.tv_nsec).unwrap_or(0))
}
