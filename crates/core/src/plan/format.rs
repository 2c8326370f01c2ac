//! The version of the format in which plans and the journal are stored.

/// The format that this pinnace writes. Every earlier format is read. An entry in a newer format is never resumed,
/// closed or pruned.
pub const VERSION: u32 = 12;
