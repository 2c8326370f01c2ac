//! Saves a plan to a file, to be applied later.
//!
//! The file also contains the goal and the options, so that the plan can be made again and compared. If both plans are
//! equal, the saved plan is still valid, whatever its age.

use serde::{Deserialize, Serialize};

use super::{Goal, Plan, PlanOptions, VERSION, Via, identity};
use crate::text::hash::sorted_hash;

/// The content of a plan file: the plan, and the input that it was made from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedPlan {
    pub v: u32,
    /// A SHA-256 over the other fields with sorted keys, to detect damage and edits.
    pub sum: String,
    pub goal: Goal,
    #[serde(default, rename = "manner")]
    pub options: PlanOptions,
    pub plan: Plan,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SavedPlanError {
    /// The file is not a saved plan, or is truncated. The string gives the cause.
    #[error("the file is not a saved plan: {0}")]
    NoPlan(String),
    /// A newer pinnace wrote the file. The number is the file's format version.
    #[error("a newer version of pinnace saved this plan (format {0})")]
    Newer(u64),
    /// The checksum does not match: the file was damaged or edited.
    #[error("the file was damaged or edited: its checksum does not match")]
    Edited,
}

impl SavedPlanError {
    pub fn hint(&self) -> &'static str {
        match self {
            Self::Newer(_) => "use that version, or save the plan again with this one",
            _ => "save the plan again with the original command",
        }
    }
}

impl SavedPlan {
    /// Prepares a plan for saving, by computing the checksum.
    pub fn new(goal: Goal, mut options: PlanOptions, plan: Plan) -> Self {
        // If the console chose the control plane, the CLI command that applies the file must use it too.
        if std::mem::take(&mut options.is_interactive) && plan.is_delegated() && matches!(goal, Goal::Pins { .. }) {
            options.via = Some(Via::ControlPlane);
        }
        let sum = sorted_hash(&serde_json::json!([VERSION, goal, options, plan]));
        Self { v: VERSION, sum, goal, options, plan }
    }

    pub fn write(&self) -> String {
        let text = serde_json::to_string_pretty(self).unwrap_or_default();
        format!("{text}\n")
    }

    /// True if `text` looks like a saved plan, even one that was edited or has another format version.
    pub fn is_one(text: &str) -> bool {
        #[expect(
            clippy::zero_sized_map_values,
            reason = "the values are skipped, so that a large file costs no memory"
        )]
        let keys: std::collections::BTreeMap<String, serde::de::IgnoredAny> =
            serde_json::from_str(text).unwrap_or_default();
        ["v", "sum", "plan"].iter().all(|key| keys.contains_key(*key))
    }

    /// Parses and verifies the content of a plan file.
    ///
    /// # Errors
    ///
    /// Fails if the text is not a saved plan in a supported format version, or if any value differs from what was
    /// saved.
    pub fn read(text: &str) -> Result<Self, SavedPlanError> {
        let value: serde_json::Value = serde_json::from_str(text)
            .map_err(|error| SavedPlanError::NoPlan(format!("invalid JSON (line {})", error.line())))?;
        match value.get("v").and_then(serde_json::Value::as_u64) {
            Some(v) if (1..=u64::from(VERSION)).contains(&v) => {}
            Some(v) if v > u64::from(VERSION) => return Err(SavedPlanError::Newer(v)),
            _ => return Err(SavedPlanError::NoPlan("the format version is missing".into())),
        }
        let saved = Self::deserialize(&value).map_err(|error| SavedPlanError::NoPlan(error.to_string()))?;
        let sum = sorted_hash(&["v", "goal", "manner", "plan"].map(|key| value[key].clone()).into());
        let whole = sum == saved.sum && identity(&saved.plan) == saved.plan.id;
        if whole { Ok(saved) } else { Err(SavedPlanError::Edited) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    fn saved() -> SavedPlan {
        let mut plan: Plan = serde_json::from_value(serde_json::json!({
            "v": 1, "id": "", "created": sample::NOW, "group": "stack/shop", "parent": 3, "kind": "pin",
            "pins_after": "[service.a]\nimage = \"r/a:2\"\n", "units": [], "findings": []
        }))
        .unwrap();
        plan.id = identity(&plan);
        let goal = Goal::Pins {
            group: plan.group.clone(),
            text: plan.pins_after.clone().unwrap(),
            set: std::collections::BTreeSet::new(),
        };
        SavedPlan::new(goal, PlanOptions::default(), plan)
    }

    #[test]
    fn what_is_written_is_read() {
        let saved = saved();
        assert_eq!(SavedPlan::read(&saved.write()).unwrap(), saved);
    }

    #[test]
    fn what_is_not_what_was_written_is_refused() {
        let text = saved().write();
        assert_eq!(SavedPlan::read(&text.replace("r/a:2", "r/a:3")), Err(SavedPlanError::Edited));
        assert_eq!(SavedPlan::read(&text.replace("\"parent\": 3", "\"parent\": 4")), Err(SavedPlanError::Edited));
        assert_eq!(
            SavedPlan::read(&text.replace(&format!("\"v\": {VERSION},\n  \"sum\""), "\"v\": 99,\n  \"sum\"")),
            Err(SavedPlanError::Newer(99))
        );
        for cut in [0, 1, text.len() / 2, text.len() - 3] {
            assert!(matches!(SavedPlan::read(&text[..cut]), Err(SavedPlanError::NoPlan(_))), "{cut}");
        }
        assert!(matches!(SavedPlan::read("[service.a]\nimage = \"x\"\n"), Err(SavedPlanError::NoPlan(_))));
    }
}
