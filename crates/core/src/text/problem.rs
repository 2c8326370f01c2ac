//! The form in which every refusal and failure reaches the operator: a reason and a hint.

use crate::text::hint::Hint;

/// Why something failed or cannot be done, and what to do about it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Problem {
    /// What went wrong, naming the object that is affected.
    pub why: String,
    /// What the operator can do about the problem. Empty if no remedy is known.
    pub hint: Hint,
    /// The original reason, without the "not started" wording that [`Self::not_started`] adds to `why`. A report that
    /// already says that the step did not start shows this text instead.
    pub obstacle: Option<String>,
}

impl Problem {
    pub fn new(why: impl Into<String>, hint: impl Into<Hint>) -> Self {
        Self { why: why.into(), hint: hint.into(), obstacle: None }
    }

    /// Prefixes the reason with its consequence, as in `cannot replicate: …`.
    #[must_use]
    pub fn causing(self, consequence: &str) -> Self {
        Self::new(format!("{consequence}: {}", self.why), self.hint)
    }

    /// Reports that this problem kept a step from starting.
    #[must_use]
    pub fn not_started(self) -> Self {
        Self { why: not_started(&self.why), obstacle: Some(self.why), ..self }
    }
}

/// Says that `obstacle` kept a step or a change from starting.
pub fn not_started(obstacle: &str) -> String {
    format!("not started: {obstacle}")
}
