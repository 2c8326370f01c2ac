//! A wrapper for secret text: passwords and tokens.

use std::fmt;

/// A secret text. It has no `Display` and no `Serialize`, and its `Debug` output is `***`.
#[derive(Clone, PartialEq, Eq)]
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

impl fmt::Debug for Redacted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("***")
    }
}
