//! The roles that a theme assigns styles to. They form an enum, so that a mistyped role does not compile.

use pinnace_core::settings::AccentColor;
use pinnace_pages::Tone;
use ratatui::style::Modifier;

use crate::named_enum::named;

named! {
    /// The purpose of a piece of text or a background, which the theme maps to a style.
    pub enum StyleRole {
        Screen, "screen", "The background of the whole screen.";
        Text, "text", "Normal text, including healthy rows.";
        Dim, "dim", "Secondary text: ages, less important digests, notes.";
        Title, "title", "The title of a screen or pane.";
        Border, "border", "The lines between panes.";
        Header, "header", "The header line while everything is healthy.";
        HeaderTrouble, "header-trouble", "Problems that concern the whole cluster.";
        TableHeader, "table-header", "The headings of columns.";
        Selection, "selection", "The selected row; applied over the row's own colours.";
        SelectionInactive, "selection-inactive", "The selected row of a pane without focus.";
        Ok, "ok", "A healthy status.";
        Updating, "updating", "A status in transition, such as an update.";
        Waiting, "waiting", "A status that is pending, paused or waiting for an answer.";
        Failing, "failing", "A status that needs attention.";
        Stopped, "stopped", "A status that is finished or stopped on purpose.";
        Unknown, "unknown", "An unknown status, or stale data.";
        Error, "error", "An error finding or message.";
        Warning, "warning", "A warning finding or message.";
        Info, "info", "An info finding or message.";
        Hint, "hint", "A recommended action.";
        Key, "key", "A key in the footer and in help.";
        KeyLabel, "key-label", "The label of a key.";
        KeyDim, "key-dim", "A key whose action is currently unavailable.";
        Accent, "accent", "A highlight that does not indicate a problem.";
        Code, "code", "Images, digests and commands within sentences.";
        Added, "added", "What a plan adds.";
        Removed, "removed", "What a plan removes.";
        Shadowed, "shadowed", "A pin that another pin overrides.";
        Match, "match", "Text that matches the filter.";
        Cursor, "cursor", "The text cursor.";
        LineNumber, "line-number", "Line numbers in the pin editor.";
        Comment, "comment", "A comment in the pins.";
        TextKey, "text-key", "A key or section in the pins.";
        TextValue, "text-value", "A value in the pins.";
        TintRed, "tint-red", "Red text of a log line.";
        TintAmber, "tint-amber", "Yellow text of a log line, and the name of a task beside its lines.";
        TintGreen, "tint-green", "Green text of a log line, and the name of a task.";
        TintCyan, "tint-cyan", "Cyan text of a log line, and the name of a task.";
        TintBlue, "tint-blue", "Blue text of a log line, and the name of a task.";
        TintViolet, "tint-violet", "Magenta text of a log line, and the name of a task.";
        Popup, "popup", "The background of a window; applied over `screen`.";
    }
}

impl From<Tone> for StyleRole {
    fn from(tone: Tone) -> Self {
        match tone {
            Tone::Plain => Self::Text,
            Tone::Strong => Self::Title,
            Tone::Quiet => Self::Dim,
            Tone::Good => Self::Ok,
            Tone::Warning => Self::Waiting,
            Tone::Bad => Self::Failing,
            Tone::Changing => Self::Updating,
            Tone::Unknown => Self::Unknown,
            Tone::Stopped => Self::Stopped,
            Tone::Command | Tone::Code => Self::Code,
        }
    }
}

impl From<AccentColor> for StyleRole {
    fn from(color: AccentColor) -> Self {
        match color {
            AccentColor::Red => Self::TintRed,
            AccentColor::Amber => Self::TintAmber,
            AccentColor::Green => Self::TintGreen,
            AccentColor::Cyan => Self::TintCyan,
            AccentColor::Blue => Self::TintBlue,
            AccentColor::Violet => Self::TintViolet,
        }
    }
}

impl StyleRole {
    /// Returns the modifier that distinguishes the role on a terminal without colours.
    pub(super) const fn without_color(self) -> Modifier {
        match self {
            Self::Selection | Self::Cursor | Self::HeaderTrouble => Modifier::REVERSED,
            Self::SelectionInactive | Self::Match => Modifier::UNDERLINED,
            Self::Failing | Self::Error | Self::Title | Self::Key | Self::Accent => Modifier::BOLD,
            Self::Dim | Self::Border | Self::Stopped | Self::KeyDim | Self::LineNumber | Self::Comment => Modifier::DIM,
            Self::Shadowed => Modifier::CROSSED_OUT,
            _ => Modifier::empty(),
        }
    }

    /// True if the role sets only a background, and the text on it keeps its own colour.
    pub(super) const fn is_overlay(self) -> bool {
        matches!(self, Self::Selection | Self::SelectionInactive | Self::Popup)
    }
}
