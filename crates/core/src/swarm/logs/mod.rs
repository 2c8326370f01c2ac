//! Log lines of tasks: their text with its colours, their order, and how they are searched.

mod entry;
mod reorder;
mod search;
mod since;
mod styled_text;

pub use entry::{LogEntry, LogGap, LogNews, LogOrigin, LoggedTask};
pub use reorder::{ReorderBuffer, WINDOW, is_late};
pub use search::find;
pub use since::parse_since;
pub use styled_text::{LONGEST_LINE, StyledText, TextStyle, Tint};
