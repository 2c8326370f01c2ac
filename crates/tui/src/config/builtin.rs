//! The built-in keymaps and themes. Their files also serve as documentation.

use super::source_text::SourceText;

/// Embeds files, given by their paths from the repository's root. The crate has symlinks to these directories, because
/// a Cargo package contains only files below its manifest.
macro_rules! texts {
    ($($file:literal),+ $(,)?) => {
        [$(SourceText::new(concat!("(built in) ", $file), include_str!(concat!("../../", $file))),)+]
    };
}

pub(crate) static KEYMAPS: [SourceText<'static>; 3] =
    texts!["keymaps/default.toml", "keymaps/vim.toml", "keymaps/emacs.toml"];

pub(crate) static THEMES: [SourceText<'static>; 6] = texts![
    "themes/terminal.toml",
    "themes/night.toml",
    "themes/day.toml",
    "themes/contrast.toml",
    "themes/colorblind.toml",
    "themes/ansi16.toml"
];
