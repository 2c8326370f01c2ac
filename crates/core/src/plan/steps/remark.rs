//! What a plan says of a step unasked.

use super::Step;

/// An effect of a step that most steps do not have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Remark {
    pub text: String,
    /// Set if it can cost availability, or the way back.
    pub is_risk: bool,
}

impl Remark {
    pub(crate) fn fact(text: impl Into<String>) -> Self {
        Self { text: text.into(), is_risk: false }
    }

    pub(crate) fn risk(text: impl Into<String>) -> Self {
        Self { text: text.into(), is_risk: true }
    }
}

impl Step {
    /// Says how old the target of a rollback is, which is one of its reasons too.
    pub(crate) fn tell_age(&mut self, text: String) {
        self.reasons.push(text.clone());
        self.remarks.push(Remark::fact(text));
    }

    /// Adds a remark, also to the notes.
    pub(crate) fn remark(&mut self, remark: Remark) {
        self.notes.push(remark.text.clone());
        self.remarks.push(remark);
    }
}
