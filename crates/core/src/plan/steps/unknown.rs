//! A step with a kind or a gate that a newer pinnace added. Such a step is shown and preserved as stored, but never
//! applied.

use serde_json::{Map, Value};

use super::{Describe, Inverse, Step, StepAction, Target, Values};
use crate::text::sanitize::clean;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnknownStep {
    /// The name of the step kind, or of the gate (a check around the step), that this version of pinnace does not know.
    pub kind: String,
    /// The step's complete JSON object, so that it can be written back unchanged.
    pub stored: Map<String, Value>,
}

impl Describe for UnknownStep {
    fn target(&self) -> Target<'_> {
        Target::Nothing
    }

    fn special_label(&self, _: StepAction) -> Option<&'static str> {
        Some("newer")
    }

    fn values(&self, _: &dyn Fn(&str) -> String) -> Values {
        Values { from: clean(&self.kind), to: "needs a newer pinnace".to_owned() }
    }

    fn inverse(&self) -> Inverse {
        Inverse::OnOrder("this step needs a newer version of pinnace")
    }

    fn command(&self, _: &Step) -> String {
        format!("# {}: needs a newer pinnace", clean(&self.kind))
    }

    fn effect(&self, _: &Step) -> String {
        String::new()
    }
}
