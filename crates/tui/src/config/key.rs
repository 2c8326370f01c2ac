//! Parses and formats keys in the notation of keymap files, such as `ctrl-r`, `g g`, `G` and `shift-tab`.

use std::fmt::{self, Write};
use std::str::FromStr;

use termina::event::{KeyCode, KeyEvent, KeyEventKind, Modifiers};

use pinnace_core::text::fuzzy::did_you_mean;

/// A key press, normalized so that it is the same in every terminal.
///
/// Shift is part of a character (`G`, `?`), so it is stored only for other keys (`shift-tab`). A letter with ctrl is
/// always lowercase, because most terminals do not report its case.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Key {
    code: BaseKey,
    ctrl: bool,
    alt: bool,
    shift: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum BaseKey {
    Char(char),
    Function(u8),
    /// An index into [`NAMED`].
    Named(usize),
}

/// The special keys and their names. The first name is used for display.
const NAMED: &[(KeyCode, &[&str])] = &[
    (KeyCode::Enter, &["enter", "return"]),
    (KeyCode::Escape, &["esc", "escape"]),
    (KeyCode::Tab, &["tab"]),
    (KeyCode::Char(' '), &["space"]),
    (KeyCode::Backspace, &["backspace"]),
    (KeyCode::Delete, &["delete", "del"]),
    (KeyCode::Insert, &["insert", "ins"]),
    (KeyCode::Up, &["up"]),
    (KeyCode::Down, &["down"]),
    (KeyCode::Left, &["left"]),
    (KeyCode::Right, &["right"]),
    (KeyCode::Home, &["home"]),
    (KeyCode::End, &["end"]),
    (KeyCode::PageUp, &["page-up", "pageup", "pgup"]),
    (KeyCode::PageDown, &["page-down", "pagedown", "pgdn"]),
];

const MODIFIERS: [&str; 3] = ["ctrl", "alt", "shift"];

impl Key {
    /// Converts a terminal key event. Returns `None` for a key release, and for an unsupported key or modifier.
    pub fn from_event(event: KeyEvent) -> Option<Self> {
        let known = Modifiers::CONTROL | Modifiers::ALT | Modifiers::SHIFT;
        if event.kind == KeyEventKind::Release || !known.contains(event.modifiers) {
            return None;
        }
        let has = |modifier| event.modifiers.contains(modifier);
        let code = BaseKey::from_code(event.code)?;
        let shift = has(Modifiers::SHIFT) || event.code == KeyCode::BackTab;
        Some(Self::new(code, has(Modifiers::CONTROL), has(Modifiers::ALT), shift))
    }

    /// Returns the character that this key types, or `None` for a special key or a shortcut.
    pub fn text(self) -> Option<char> {
        match self {
            Self { code: BaseKey::Char(c), ctrl: false, alt: false, .. } => Some(c),
            _ => None,
        }
    }

    /// True if the key triggers global bindings even while the operator is typing: a key with ctrl or alt, a function
    /// key, or esc.
    pub(crate) fn leaves_text(self) -> bool {
        self.ctrl
            || self.alt
            || matches!(self.code, BaseKey::Function(_))
            || Some(self.code) == BaseKey::from_code(KeyCode::Escape)
    }

    fn new(code: BaseKey, ctrl: bool, alt: bool, shift: bool) -> Self {
        let BaseKey::Char(c) = code else {
            return Self { code, ctrl, alt, shift };
        };
        let c = match (ctrl, shift) {
            (true, _) => c.to_ascii_lowercase(),
            (false, true) => upper(c).unwrap_or(c),
            (false, false) => c,
        };
        Self { code: BaseKey::Char(c), ctrl, alt, shift: false }
    }
}

impl BaseKey {
    fn from_code(code: KeyCode) -> Option<Self> {
        match code {
            KeyCode::Char(c) => Some(Self::Char(c)),
            KeyCode::Function(n) => Some(Self::Function(n)),
            KeyCode::BackTab => Self::from_code(KeyCode::Tab),
            _ => NAMED.iter().position(|(known, _)| *known == code).map(Self::Named),
        }
    }

    fn from_name(name: &str) -> Option<Self> {
        let mut chars = name.chars();
        if let (Some(c), None) = (chars.next(), chars.next()) {
            return (!c.is_control() && !c.is_whitespace()).then_some(Self::Char(c));
        }
        let name = name.to_ascii_lowercase();
        if let Some((code, _)) = NAMED.iter().find(|(_, names)| names.contains(&name.as_str())) {
            return Self::from_code(*code);
        }
        let number: u8 = name.strip_prefix('f')?.parse().ok()?;
        (1..=35).contains(&number).then_some(Self::Function(number))
    }
}

/// Returns the uppercase form of a letter, or `None` if that form has several characters.
fn upper(c: char) -> Option<char> {
    let mut upper = c.to_uppercase();
    upper.next().filter(|_| upper.next().is_none())
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (name, held) in MODIFIERS.iter().zip([self.ctrl, self.alt, self.shift]) {
            if held {
                write!(f, "{name}-")?;
            }
        }
        match self.code {
            BaseKey::Function(number) => write!(f, "f{number}"),
            BaseKey::Char(' ') => f.write_str("space"),
            BaseKey::Char(c) => f.write_char(c),
            BaseKey::Named(at) => f.write_str(NAMED[at].1[0]),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum KeyParseError {
    /// The text is empty where a key is expected.
    #[error("a key is missing")]
    Missing,
    /// A part of the text that is neither a modifier nor a key.
    #[error("unknown key `{part}` in `{whole}`")]
    Unknown {
        part: String,
        /// The key or key sequence that was being parsed.
        whole: String,
        /// The byte offset of `part` in `whole`.
        at: usize,
        /// A suggested correction, if a known name is similar.
        hint: Option<String>,
    },
    /// Shift with a character that has no uppercase form, such as `shift-1`.
    #[error("`{whole}` depends on the keyboard layout")]
    ShiftedSign { whole: String },
}

impl KeyParseError {
    /// Returns advice on how to correct the key, if there is any.
    pub fn hint(&self) -> Option<String> {
        match self {
            Self::Missing => Some("unbind with `\"KEY\" = \"none\"`".to_owned()),
            Self::Unknown { hint, .. } => hint.clone(),
            Self::ShiftedSign { .. } => Some("write the resulting character, such as `!`".to_owned()),
        }
    }

    /// Returns the byte offset of the invalid part in the parsed text.
    pub fn at(&self) -> usize {
        if let Self::Unknown { at, .. } = self { *at } else { 0 }
    }

    /// Turns an error about one key into an error about the sequence that contains it.
    fn inside(self, sequence: &str, offset: usize) -> Self {
        match self {
            Self::Unknown { part, at, hint, .. } => {
                Self::Unknown { part, whole: sequence.to_owned(), at: at + offset, hint }
            }
            other => other,
        }
    }
}

impl FromStr for Key {
    type Err = KeyParseError;

    fn from_str(whole: &str) -> Result<Self, KeyParseError> {
        let (mut rest, mut held) = (whole, [false; 3]);
        while let Some((index, after)) = split_modifier(rest) {
            held[index] = true;
            rest = after;
        }
        let [ctrl, alt, shift] = held;
        match BaseKey::from_name(rest) {
            Some(BaseKey::Char(c)) if shift && c != ' ' && upper(c).is_none_or(|up| up == c && !c.is_uppercase()) => {
                Err(KeyParseError::ShiftedSign { whole: whole.to_owned() })
            }
            Some(code) => Ok(Self::new(code, ctrl, alt, shift)),
            None if rest.is_empty() => Err(KeyParseError::Missing),
            None => Err(unknown(whole, rest)),
        }
    }
}

/// Splits off a leading modifier such as `ctrl-`, and returns its index in `MODIFIERS` with the remaining text. The
/// last character is always a key, even in `ctrl--`.
fn split_modifier(text: &str) -> Option<(usize, &str)> {
    let (name, rest) = text.split_once('-').filter(|(_, rest)| !rest.is_empty())?;
    let index = MODIFIERS.iter().position(|modifier| modifier.eq_ignore_ascii_case(name))?;
    Some((index, rest))
}

fn unknown(whole: &str, rest: &str) -> KeyParseError {
    let names = || NAMED.iter().flat_map(|(_, names)| names.iter().copied());
    // In `crtl-r` only the modifier is wrong, while `page-dwn` as a whole is close to a known name.
    let of_whole = did_you_mean(rest, names());
    let part = match rest.split_once('-') {
        Some((first, _)) if of_whole.is_none() && !first.is_empty() => first,
        _ => rest,
    };
    KeyParseError::Unknown {
        part: part.to_owned(),
        whole: whole.to_owned(),
        at: whole.len() - rest.len(),
        hint: of_whole.or_else(|| did_you_mean(part, names().chain(MODIFIERS))),
    }
}

/// One or more keys, pressed one after the other.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct KeySequence(Vec<Key>);

impl KeySequence {
    /// Returns the keys in order. The slice is never empty.
    pub fn as_slice(&self) -> &[Key] {
        &self.0
    }

    /// True if `keys` is a proper prefix of this sequence.
    pub(crate) fn has_proper_prefix(&self, keys: &[Key]) -> bool {
        self.0.len() > keys.len() && self.0.starts_with(keys)
    }

    /// True if the sequence triggers global bindings even while the operator is typing, which depends only on its first
    /// key.
    pub(crate) fn leaves_text(&self) -> bool {
        self.0.first().is_some_and(|key| key.leaves_text())
    }
}

impl From<Key> for KeySequence {
    fn from(key: Key) -> Self {
        Self(vec![key])
    }
}

impl FromStr for KeySequence {
    type Err = KeyParseError;

    fn from_str(text: &str) -> Result<Self, KeyParseError> {
        let mut keys = Vec::new();
        let mut rest = text.trim_start();
        while !rest.is_empty() {
            let (word, after) = rest.split_once(char::is_whitespace).unwrap_or((rest, ""));
            let offset = text.len() - rest.len();
            keys.push(word.parse().map_err(|error: KeyParseError| error.inside(text, offset))?);
            rest = after.trim_start();
        }
        if keys.is_empty() { Err(KeyParseError::Missing) } else { Ok(Self(keys)) }
    }
}

impl fmt::Display for KeySequence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let words: Vec<String> = self.0.iter().map(Key::to_string).collect();
        f.pad(&words.join(" "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(text: &str) -> Key {
        text.parse().unwrap()
    }

    #[test]
    fn texts_are_read_and_written_in_one_form() {
        for (text, written) in [
            ("g", "g"),
            ("G", "G"),
            ("shift-g", "G"),
            ("?", "?"),
            ("-", "-"),
            ("ctrl--", "ctrl--"),
            ("ctrl-r", "ctrl-r"),
            ("Ctrl-R", "ctrl-r"),
            ("alt-x", "alt-x"),
            ("alt-X", "alt-X"),
            ("alt-ctrl-x", "ctrl-alt-x"),
            ("ctrl-space", "ctrl-space"),
            ("space", "space"),
            ("shift-tab", "shift-tab"),
            ("Escape", "esc"),
            ("return", "enter"),
            ("pgdn", "page-down"),
            ("ctrl-page-up", "ctrl-page-up"),
            ("f5", "f5"),
            ("F12", "f12"),
            ("f", "f"),
            ("ü", "ü"),
        ] {
            assert_eq!(key(text).to_string(), written, "{text}");
            assert_eq!(key(written), key(text));
        }
    }

    #[test]
    fn sequences_are_keys_with_spaces_between() {
        for (text, written, count) in [("g g", "g g", 2), ("  ctrl-x   ctrl-c ", "ctrl-x ctrl-c", 2), ("G", "G", 1)] {
            let keys: KeySequence = text.parse().unwrap();
            assert_eq!((keys.to_string().as_str(), keys.as_slice().len()), (written, count));
        }
        let keys: KeySequence = "g g".parse().unwrap();
        assert!(keys.has_proper_prefix(&[key("g")]));
        assert!(!keys.has_proper_prefix(keys.as_slice()));
    }

    #[test]
    fn errors_name_the_part_its_place_and_what_was_meant() {
        for (text, message, at, hint) in [
            ("crtl-r", "unknown key `crtl` in `crtl-r`", 0, Some("did you mean `ctrl`?")),
            ("ctrl-entr", "unknown key `entr` in `ctrl-entr`", 5, Some("did you mean `enter`?")),
            ("g  esk", "unknown key `esk` in `g  esk`", 3, Some("did you mean `esc`?")),
            ("page-dwn", "unknown key `page-dwn` in `page-dwn`", 0, Some("did you mean `page-down`?")),
            ("f99", "unknown key `f99` in `f99`", 0, None),
            ("hyper-x", "unknown key `hyper` in `hyper-x`", 0, None),
            ("ctrl-", "unknown key `ctrl` in `ctrl-`", 0, Some("did you mean `ctrl`?")),
            ("", "a key is missing", 0, Some("unbind with `\"KEY\" = \"none\"`")),
            (
                "shift-1",
                "`shift-1` depends on the keyboard layout",
                0,
                Some("write the resulting character, such as `!`"),
            ),
        ] {
            let error = text.parse::<KeySequence>().unwrap_err();
            assert_eq!(error.to_string(), message);
            assert_eq!((error.at(), error.hint().as_deref()), (at, hint), "{text}");
        }
    }

    #[test]
    fn terminals_that_report_differently_mean_the_same_key() {
        use Modifiers as M;
        for (code, modifiers, expected) in [
            (KeyCode::Char('G'), M::SHIFT, Some("G")),
            (KeyCode::Char('G'), M::NONE, Some("G")),
            (KeyCode::Char('g'), M::SHIFT, Some("G")),
            (KeyCode::Char('?'), M::SHIFT, Some("?")),
            (KeyCode::Char('R'), M::CONTROL | M::SHIFT, Some("ctrl-r")),
            (KeyCode::Char(' '), M::CONTROL, Some("ctrl-space")),
            (KeyCode::BackTab, M::SHIFT, Some("shift-tab")),
            (KeyCode::BackTab, M::NONE, Some("shift-tab")),
            (KeyCode::Tab, M::SHIFT, Some("shift-tab")),
            (KeyCode::Function(5), M::NONE, Some("f5")),
            (KeyCode::Enter, M::SHIFT, Some("shift-enter")),
            (KeyCode::Char('q'), M::SUPER, None),
            (KeyCode::CapsLock, M::NONE, None),
        ] {
            let key = Key::from_event(KeyEvent::new(code, modifiers));
            assert_eq!(key.map(|key| key.to_string()).as_deref(), expected, "{code:?}");
        }
        let release = KeyEvent { kind: KeyEventKind::Release, ..KeyCode::Enter.into() };
        assert_eq!(Key::from_event(release), None);
    }

    #[test]
    fn knows_what_is_text() {
        for (text, as_text, leaves) in [
            ("a", Some('a'), false),
            ("space", Some(' '), false),
            ("enter", None, false),
            ("up", None, false),
            ("ctrl-a", None, true),
            ("alt-a", None, true),
            ("f1", None, true),
            ("esc", None, true),
        ] {
            assert_eq!((key(text).text(), key(text).leaves_text()), (as_text, leaves), "{text}");
        }
    }
}
