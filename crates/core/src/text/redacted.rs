//! A wrapper for secret text: passwords and tokens.

/// A secret string that cannot be printed by accident. The type implements neither `Display` nor `Serialize`, and
/// `Debug` prints `***`.
#[derive(Clone, PartialEq, Eq, derive_more::Debug)]
#[debug("***")]
pub struct Redacted(String);

impl Redacted {
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    /// Returns the secret in plain text. Use this only for requests to a registry or a Docker Engine, or for a screen
    /// that is not recorded.
    pub fn reveal(&self) -> &str {
        &self.0
    }
}
