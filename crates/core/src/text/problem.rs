//! A reason with its hint: the form in which every refusal and failure reaches the operator.

use crate::text::hint::Hint;

/// Why something failed or cannot be done, and what to do about it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Problem {
    /// What happened, and about what.
    pub why: String,
    /// What helps when it is followed; empty if nothing is known to.
    pub hint: Hint,
}

impl Problem {
    pub fn new(why: impl Into<String>, hint: impl Into<Hint>) -> Self {
        Self { why: why.into(), hint: hint.into() }
    }

    /// Puts what did not happen before the reason: `not started: …`.
    #[must_use]
    pub fn causing(self, consequence: &str) -> Self {
        Self { why: format!("{consequence}: {}", self.why), ..self }
    }
}
