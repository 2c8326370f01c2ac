//! Connection errors, and helpers that search an error's chain of sources.

use std::error::Error;
use std::io;
use std::time::Duration;

#[derive(Debug, thiserror::Error)]
pub(crate) enum ConnectError {
    /// The DNS lookup failed, or found no address.
    #[error("the name {host} does not resolve")]
    Name { host: String, source: io::Error },
    /// The DNS lookup timed out.
    #[error("the name {host} did not resolve within {} s", after.as_secs())]
    SlowName { host: String, after: Duration },
    /// The TCP connection or the TLS handshake timed out.
    #[error("{address} did not answer within {} s", after.as_secs())]
    Silent { address: String, after: Duration },
    /// The operating system or the peer refused the connection.
    #[error("cannot connect to {address}")]
    Refused { address: String, source: io::Error },
    #[error("cannot set up TLS with {address}")]
    Handshake { address: String, source: io::Error },
    /// The proxy is unusable or could not connect. `proxy` includes where the proxy is configured.
    #[error("the proxy {proxy} {why}")]
    Proxy { proxy: String, why: String },
    /// The TLS settings for the host could not be loaded, or the host is not a valid server name.
    #[error("cannot set up TLS with {address}: {why}")]
    Settings { address: String, why: String },
}

/// Returns the innermost source of an error. Outer messages such as `client error (Connect)` do not help the user.
pub(crate) fn deepest<'a>(error: &'a (dyn Error + 'static)) -> &'a (dyn Error + 'static) {
    with_sources(error).last().unwrap_or(error)
}

/// Returns the first error of type `T` among an error and its sources.
pub(crate) fn find<'a, T: Error + 'static>(error: &'a (dyn Error + 'static)) -> Option<&'a T> {
    with_sources(error).find_map(|error| error.downcast_ref())
}

fn with_sources<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    std::iter::successors(Some(error), |&error| error.source())
}
