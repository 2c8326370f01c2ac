//! Tests with many similar cases run only a fixed sample by default. With `PINNACE_STOPS=all`, which
//! `tests/run exhaustive` sets, they run every case.

use super::proxy::When;

/// Returns `exhaustive` in an exhaustive run, and `sample` otherwise.
pub fn amount<T>(sample: T, exhaustive: T) -> T {
    if std::env::var("PINNACE_STOPS").is_ok_and(|value| value == "all") { exhaustive } else { sample }
}

/// Returns every `stride`th combination of two lists, or all combinations in an exhaustive run. If `stride` is coprime
/// to the length of `second`, the sample cycles through all items of `second`.
pub fn pairs<A: Copy, B: Copy, const N: usize>(
    first: impl IntoIterator<Item = A>,
    second: [B; N],
    stride: usize,
) -> impl Iterator<Item = (A, B)> {
    first.into_iter().flat_map(move |one| second.map(|other| (one, other))).step_by(amount(stride, 1))
}

/// Pairs each item of `first` with one item of `second`, cycling through `second`. An exhaustive run gets all
/// combinations.
pub fn in_turns<A: Clone, B: Clone>(first: impl IntoIterator<Item = A>, second: &[B]) -> Vec<(A, B)> {
    let mut pairs = Vec::new();
    for (turn, item) in first.into_iter().enumerate() {
        let partners = amount(std::slice::from_ref(&second[turn % second.len()]), second);
        pairs.extend(partners.iter().map(|partner| (item.clone(), partner.clone())));
    }
    pairs
}

/// Samples the moments before and after each of `writes` writes, taking every `stride`th moment. Writes are numbered
/// from 1.
pub fn moments(writes: usize, stride: usize) -> impl Iterator<Item = (usize, When)> {
    assert!(stride < 2 * writes, "with {writes} writes, a stride of {stride} tries only the moment before the first");
    pairs(1..=writes, [When::Before, When::After], stride)
}
