//! The second stage: the steps get their order and their gates.

mod database_members;
mod labelled_members;
mod patroni;
mod patroni_start;
pub(crate) mod precautions;
mod waves;
