//! The log lines of tasks.
//!
//! Start at [`LogEntry`]. `styled_text` keeps a line's colours, `reorder` sorts lines from several tasks by time,
//! `search` finds text, and `since` parses the time at which a log should start.

mod entry;
mod reorder;
mod search;
mod since;
mod styled_text;

pub use entry::{LogEntry, LogGap, LogNews, LogOrigin, LoggedTask};
pub use reorder::{ReorderBuffer, WINDOW, is_late};
pub use search::find;
pub use since::parse_since;
pub use styled_text::{ColouredText, LONGEST_LINE, TextStyle, Tint};
