//! The client for the Docker Engine API.
//!
//! One pooled client ([`http_client`]) over our own connector uses the engine's own API version ([`client`]). Lists
//! are read into tolerant models ([`read`], [`json_decoder`]): a value or an entry that this version does not know never
//! makes a list unreadable. Specs are edited in the engine's own text ([`spec_fields`], [`service_update`],
//! [`node_update`]) and never leave this module.
//!
//! `bollard` reads the version and `/distribution` over the same transport ([`bollard_calls`]).

mod bollard_calls;
mod call_monitor;
mod certificate_problem;
mod client;
mod clock_offset;
mod configs;
mod contexts;
mod endpoint;
mod error;
mod events;
#[cfg(test)]
pub(crate) mod fake_engine;
#[cfg(test)]
mod fuzz_tests;
mod http_client;
mod json_decoder;
mod json_list_splitter;
mod logs;
mod managers;
mod networks;
mod node_update;
#[cfg(test)]
mod placement_tests;
mod read;
mod service_lists;
mod service_update;
mod spec_fields;
mod splice;
#[cfg(test)]
mod tests;
mod tls;
mod unreachable;

pub use client::Docker;
pub(crate) use configs::ConfigObject;
pub use contexts::ContextList;
pub use endpoint::{Endpoint, EndpointInputs, EngineAddress, SshEngine};
pub use error::DockerError;
pub(crate) use events::{Event, EventStream};
pub(crate) use logs::{LogPiece, LogStream};
pub use logs::{LogRange, LogTarget};
pub use node_update::NodeRevision;
pub(crate) use node_update::ObjectRevision;
pub(crate) use read::ApiListing;
pub use read::TaskFilter;
pub(crate) use service_lists::{KnownServices, ServiceList};
pub use service_update::{ServiceRevision, SpecEditState, UpdateCredentials};
