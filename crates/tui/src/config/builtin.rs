//! The compiled-in keymaps and themes; their files also serve as documentation.

use super::source_text::SourceText;

/// Embeds files, given by their paths from the repository's root. The crate has links to their folders, because a package
/// contains only what is below its manifest.
macro_rules! texts {
    ($($file:literal),+ $(,)?) => {
        [$(SourceText::new(concat!("(built in) ", $file), include_str!(concat!("../../", $file))),)+]
    };
}

/// The compiled-in keymaps.
pub(crate) static KEYMAPS: [SourceText<'static>; 3] =
    texts!["keymaps/default.toml", "keymaps/vim.toml", "keymaps/emacs.toml"];

/// The compiled-in themes.
pub(crate) static THEMES: [SourceText<'static>; 6] = texts![
    "themes/terminal.toml",
    "themes/night.toml",
    "themes/day.toml",
    "themes/contrast.toml",
    "themes/colorblind.toml",
    "themes/ansi16.toml"
];
