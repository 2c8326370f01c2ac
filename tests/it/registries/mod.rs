//! The registry client, on real and simulated registries.

mod companies;
mod inspect;
mod registry;
mod registry_lab;
mod registry_login;
mod signatures;
mod simulated_registry;
