//! A wrapper for secret text: passwords and tokens.

/// A secret text. It has no `Display` and no `Serialize`, and its `Debug` output is `***`.
#[derive(Clone, PartialEq, Eq, derive_more::Debug)]
#[debug("***")]
pub struct Redacted(String);

impl Redacted {
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    /// Returns the plain text; only requests to a registry or an engine may use it, and a screen that is not recorded.
    pub fn reveal(&self) -> &str {
        &self.0
    }
}
