//! The words for the parts of a rollback, for verbs and screens.

use crate::plan::{ImageStep, PlannedPart, Step};
use crate::text::sanitize::clean;

impl PlannedPart {
    /// Says what the rollback does with the part: `restored`, `stays`, or why it cannot be restored.
    pub fn fate(&self) -> String {
        match (&self.obstacle, self.is_taken) {
            (Some(why), _) => format!("cannot be restored: {}", clean(why)),
            (None, true) => "restored".to_owned(),
            (None, false) => "stays".to_owned(),
        }
    }
}

impl Step {
    /// Returns the parts that the step restores or offers; empty if only the image differs.
    pub fn parts(&self) -> &[PlannedPart] {
        self.image().and_then(|image| image.parts.as_ref()).map_or(&[], |parts| &parts.list)
    }

    /// Describes the parts that the step restores while the image stays: `environment DB_URL`. `None` for any other step.
    pub fn parts_alone(&self) -> Option<String> {
        self.image().filter(|image| image.keeps_image()).and_then(ImageStep::restored_parts).map(|words| clean(&words))
    }
}
