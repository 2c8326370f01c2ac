//! The entry point for libFuzzer, which `tests/fuzz/run` builds and runs. `PINNACE_FUZZ` selects the target.
#![no_main]

mod answers;
mod targets;

use std::sync::LazyLock;

static TARGET: LazyLock<fn(&[u8])> = LazyLock::new(|| {
    let name = std::env::var("PINNACE_FUZZ").unwrap_or_default();
    let known: Vec<&str> = targets::TARGETS.iter().map(|target| target.0).collect();
    let found = targets::TARGETS.iter().find(|target| target.0 == name);
    found.unwrap_or_else(|| panic!("PINNACE_FUZZ names no target; use one of {known:?}")).2
});

libfuzzer_sys::fuzz_target!(|data: &[u8]| TARGET(data));
