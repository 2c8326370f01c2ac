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
/// For this long, the kind of an error can link it to a deploy.
pub(crate) const FRESH_DEPLOY: Duration = Duration::from_secs(3600);
/// A client fails within this time of what happened to its server.
pub(crate) const CLIENT_FOLLOWS: Duration = Duration::from_secs(120);
/// How long before the oldest known failure a change may be, once Docker has forgotten the first.
pub(crate) const CHANGE_BEFORE_FORGOTTEN: Duration = Duration::from_secs(900);
/// The same for a server that is still down.
pub(crate) const OUTAGE_BEFORE_FORGOTTEN: Duration = Duration::from_secs(3600);
/// A server whose tasks started this long after its client began to fail was away until then.
pub(crate) const LATE_START: Duration = Duration::from_secs(10);
/// An edit this soon after a new image may be an attempt to fix it.
pub(crate) const EDIT_FOLLOWS: Duration = Duration::from_secs(1800);
