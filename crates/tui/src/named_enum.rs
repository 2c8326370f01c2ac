//! A table notation for enums whose variants each have one name in files and one sentence of help.

macro_rules! named {
    ($(#[$meta:meta])* $vis:vis enum $Type:ident { $($(#[$attribute:meta])* $Variant:ident, $name:literal, $help:literal;)+ }) => {
        $(#[$meta])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize)]
        #[derive(strum::Display, strum::EnumString, strum::IntoStaticStr)]
        $vis enum $Type {
            $(#[doc = $help] $(#[$attribute])* #[serde(rename = $name)] #[strum(serialize = $name)] $Variant,)+
        }

        impl $Type {
            /// All variants, in the order of their declaration.
            pub const ALL: &[Self] = &[$(Self::$Variant,)+];
            pub const NAMES: &[&str] = &[$($name,)+];

            /// Returns the name used in files and messages.
            pub fn name(self) -> &'static str {
                self.into()
            }

            /// Returns the sentence used in help and documentation.
            pub const fn help(self) -> &'static str {
                match self { $(Self::$Variant => $help,)+ }
            }
        }
    };
}
pub(crate) use named;
