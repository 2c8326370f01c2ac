//! The thresholds of the diagnosis. Each has one meaning, also where two are equal.

use std::time::Duration;

/// A failure this soon after a deploy came with it.
pub(crate) const FIRST_FAILURE: Duration = Duration::from_secs(25);
/// A task that crashes later than this had got through its start.
pub(crate) const SLOW_CRASH: Duration = Duration::from_secs(25);
/// A service that restarts is back within this time.
pub(crate) const RESTART: Duration = Duration::from_secs(25);
/// A service that crashed this shortly before an event, besides its restart delay, was failing then.
pub(crate) const STILL_FAILING: Duration = Duration::from_secs(25);
/// A client fails within this time of what happened to its server.
pub(crate) const CLIENT_FOLLOWS: Duration = Duration::from_secs(120);
/// A server whose tasks started this long after its client began to fail was away until then.
pub(crate) const LATE_START: Duration = Duration::from_secs(10);
/// The fewest writes to the managers' store that a crash and the next start take.
pub(crate) const WRITES_OF_CRASH: u64 = 4;
/// An edit this soon after a new image may be an attempt to fix it.
pub(crate) const EDIT_FOLLOWS: Duration = Duration::from_secs(1800);
