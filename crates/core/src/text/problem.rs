//! The form in which every refusal and failure reaches the operator: a reason and a hint.

use crate::text::hint::Hint;

/// Why something failed or cannot be done, and what to do about it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Problem {
    /// What went wrong, naming the object that is affected.
    pub why: String,
    /// What the operator can do about the problem. Empty if no remedy is known.
    pub hint: Hint,
}

impl Problem {
    pub fn new(why: impl Into<String>, hint: impl Into<Hint>) -> Self {
        Self { why: why.into(), hint: hint.into() }
    }

    /// Prefixes the reason with its consequence, as in `not started: …`.
    #[must_use]
    pub fn causing(self, consequence: &str) -> Self {
        Self { why: format!("{consequence}: {}", self.why), ..self }
    }
}
