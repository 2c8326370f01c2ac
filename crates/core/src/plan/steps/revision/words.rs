//! Describes the parts of a rollback, for commands and screens.

use crate::plan::PlannedPart;
use crate::text::sanitize::clean;

impl PlannedPart {
    /// Describes what a rollback does with this part of the spec, such as an environment variable: `restored`,
    /// `removed`, `stays`, or why the part cannot be restored.
    pub fn fate(&self) -> String {
        match (&self.obstacle, self.is_taken) {
            (Some(why), _) => format!("cannot be restored: {}", clean(why)),
            (None, true) if self.is_new && !self.key.name.is_empty() => "removed".to_owned(),
            (None, true) => "restored".to_owned(),
            (None, false) => "stays".to_owned(),
        }
    }
}
