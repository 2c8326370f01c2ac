//! Tests with many similar cases try a fixed sample of them. With `PINNACE_STOPS=all`, as in `tests/run exhaustive`, they try all.

use super::proxy::When;

/// Returns one of two amounts: that of the sample, or that of an exhaustive run.
pub fn amount<T>(sample: T, exhaustive: T) -> T {
    if std::env::var("PINNACE_STOPS").is_ok_and(|value| value == "all") { exhaustive } else { sample }
}

/// Returns every `stride`th pair of two lists. If the stride is coprime to the length of the second list, its items take turns.
pub fn pairs<A: Copy, B: Copy, const N: usize>(
    first: impl IntoIterator<Item = A>,
    second: [B; N],
    stride: usize,
) -> impl Iterator<Item = (A, B)> {
    first.into_iter().flat_map(move |one| second.map(|other| (one, other))).step_by(amount(stride, 1))
}

/// Returns each item of the first list with one of the second, whose items take turns. An exhaustive run has all pairs.
pub fn in_turns<A: Clone, B: Clone>(first: impl IntoIterator<Item = A>, second: &[B]) -> Vec<(A, B)> {
    let mut pairs = Vec::new();
    for (turn, item) in first.into_iter().enumerate() {
        let partners = amount(std::slice::from_ref(&second[turn % second.len()]), second);
        pairs.extend(partners.iter().map(|partner| (item.clone(), partner.clone())));
    }
    pairs
}

/// Returns every `stride`th of the moments before and after so many writes, which count from 1.
pub fn moments(writes: usize, stride: usize) -> impl Iterator<Item = (usize, When)> {
    assert!(stride < 2 * writes, "with {writes} writes, a stride of {stride} tries only the moment before the first");
    pairs(1..=writes, [When::Before, When::After], stride)
}
