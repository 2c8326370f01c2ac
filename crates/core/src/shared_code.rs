//! Sorting and collecting that all types share the machine code of.
//!
//! The standard library compiles about 4 kB for each place that sorts, or that collects into a `BTreeMap`. pinnace has
//! more than a hundred such places, and is copied to managers over slow lines.

use std::cmp::Ordering;
use std::collections::BTreeMap;

/// Stable sorts with the same results as those of a slice.
pub trait SharedSort<T> {
    /// Sorts like [`slice::sort_by`].
    fn shared_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Sorts like [`slice::sort_by_cached_key`].
    fn shared_sort_by_cached_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K);

    /// Sorts like [`slice::sort_by_key`].
    fn shared_sort_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.shared_sort_by(|one, other| key(one).cmp(&key(other)));
    }

    /// Sorts like [`slice::sort`].
    fn shared_sort(&mut self)
    where
        T: Ord,
    {
        self.shared_sort_by(T::cmp);
    }
}

impl<T> SharedSort<T> for [T] {
    fn shared_sort_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        let order = sorted_indexes(self.len(), &mut |one, other| compare(&self[one], &self[other]));
        permute(self, order);
    }

    fn shared_sort_by_cached_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K) {
        let keys: Vec<K> = self.iter().map(key).collect();
        permute(self, sorted_indexes(keys.len(), &mut |one, other| keys[one].cmp(&keys[other])));
    }
}

fn sorted_indexes(count: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<usize> {
    let mut order: Vec<usize> = (0..count).collect();
    order.sort_by(|one, other| compare(*one, *other));
    order
}

/// Moves the item at `order[n]` to `n`, cycle by cycle.
fn permute<T>(items: &mut [T], mut order: Vec<usize>) {
    for start in 0..order.len() {
        let mut at = start;
        loop {
            let from = std::mem::replace(&mut order[at], at);
            if from == start {
                break;
            }
            items.swap(at, from);
            at = from;
        }
    }
}

/// Collecting into a map by insertion, without the sort that `collect` brings.
pub trait CollectMap<K: Ord, V>: Iterator<Item = (K, V)> + Sized {
    /// Returns the map of the pairs; of equal keys, the last value counts.
    fn collect_map(self) -> BTreeMap<K, V> {
        let mut map = BTreeMap::new();
        map.extend(self);
        map
    }
}

impl<K: Ord, V, I: Iterator<Item = (K, V)>> CollectMap<K, V> for I {}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn the_results_are_those_of_the_standard_library(pairs: Vec<(u8, u8)>) {
            let [mut expected, mut plain, mut cached] = [(); 3].map(|()| pairs.clone());
            expected.sort_by_key(|pair| pair.0 % 8);
            plain.shared_sort_by_key(|pair| pair.0 % 8);
            cached.shared_sort_by_cached_key(|pair| pair.0 % 8);
            assert_eq!((&plain, &cached), (&expected, &expected));
            assert_eq!(pairs.iter().copied().collect_map(), pairs.into_iter().collect());
        }
    }
}
