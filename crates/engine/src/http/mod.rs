//! The HTTP client shared by engines, registries and sites: connections, also over SSH, TLS settings and the connection pool.
//!
//! Limits of time and size, redirects and credentials differ, and each side implements its own.

mod connector;
mod error;
pub(crate) mod location;
mod pool;
mod proxy;
mod request_log;
mod site;
mod ssh;
mod tls_setup;

pub use self::connector::MemoryOpener;
pub(crate) use self::connector::{Connection, Connector};
pub(crate) use self::error::{ConnectError, deepest, find};
pub(crate) use self::pool::{HttpResponse, PooledClient, pool};
pub use self::proxy::Proxies;
pub(crate) use self::request_log::send;
pub use self::site::{NamedSites, Site};
pub(crate) use self::ssh::{SshHost, SshTarget};
pub use self::tls_setup::install_crypto;
#[cfg(test)]
pub(crate) use self::tls_setup::provider;
pub(crate) use self::tls_setup::{TlsConfigProvider, Trust, client_config, read_certificates, read_identity};
