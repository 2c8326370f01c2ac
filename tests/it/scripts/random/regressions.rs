//! Sequences that once found a bug, shrunk to their smallest failing form.

use super::*;

/// Runs a sequence, asserts that there is no violation, and returns the log.
async fn stays_right(ops: Vec<Op>, last: &'static str) -> String {
    let came = play(&Sequence { ops, last }).await;
    assert!(came.wrong.is_empty(), "{:#?}\n{}", came.wrong, came.story.join("\n"));
    came.story.join("\n")
}

fn op(at: u64, what: What) -> Op {
    Op { at, what, armed: Vec::new() }
}

/// Abandons a change just before Docker rolls back a bad update. The ticket must not claim that the update was never
/// accepted.
#[tokio::test(start_paused = true)]
async fn what_the_engine_took_back_had_landed() {
    let bad = What::Apply(sequence::pinned(&["a=3", "b=bad"], &[]));
    stays_right(vec![op(0, bad), op(4988, What::Take(OperatorCommand::Detach))], "--keep").await;
}

/// Docker's own rollback is unsafe while Docker still monitors an update, so pinnace rolls back with a temporary update
/// policy.
#[tokio::test(start_paused = true)]
async fn a_rollback_during_the_engines_monitor_time_restores_the_update_policy() {
    let bad = What::Apply(sequence::pinned(&["a=3", "b=bad"], &[]));
    let story = stays_right(vec![op(0, bad), op(5550, What::Take(OperatorCommand::RollBack))], "--keep").await;
    assert!(story.contains("restores the update policy of shop_b"), "{story}");
}
