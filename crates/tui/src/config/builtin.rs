//! The compiled-in keymaps and themes; their files also serve as documentation.

use super::source_text::SourceText;

/// Embeds files, given by their paths from the repository's root. The crate has links to their folders, because a package
/// contains only what is below its manifest.
macro_rules! texts {
    ($($file:literal),+ $(,)?) => {
        &[$(SourceText {
            file: concat!("(built in) ", $file),
            text: include_str!(concat!("../../", $file)),
        },)+]
    };
}

/// The compiled-in keymaps.
pub(crate) const KEYMAPS: &[SourceText<'static>] =
    texts!["keymaps/default.toml", "keymaps/vim.toml", "keymaps/emacs.toml"];

/// The compiled-in themes.
pub(crate) const THEMES: &[SourceText<'static>] = texts![
    "themes/night.toml",
    "themes/day.toml",
    "themes/contrast.toml",
    "themes/colorblind.toml",
    "themes/ansi16.toml"
];
