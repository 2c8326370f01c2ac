//! Generates ids and other random values. The same seed always produces the same world.

use std::fmt::Write as _;

use super::model::Id;

/// A small random number generator (`SplitMix64`).
#[derive(Clone, Debug, Default)]
pub struct Rng(u64);

impl Rng {
    pub fn new(seed: u64) -> Self {
        Self(seed)
    }

    pub fn roll(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// Returns an object id: 25 characters of `[a-z0-9]`.
    pub fn id(&mut self) -> Id {
        const DIGITS: &[u8; 36] = b"0123456789abcdefghijklmnopqrstuvwxyz";
        let mut text = String::with_capacity(25);
        // One `u64` provides twelve base-36 digits.
        for count in [12, 12, 1] {
            let mut rest = self.roll();
            for _ in 0..count {
                text.push(char::from(DIGITS[usize::try_from(rest % 36).unwrap_or(0)]));
                rest /= 36;
            }
        }
        text.into()
    }

    /// Returns a container id: 64 hexadecimal digits.
    pub fn container(&mut self) -> String {
        let mut text = String::with_capacity(64);
        for _ in 0..4 {
            let _ = write!(text, "{:016x}", self.roll());
        }
        text
    }
}
