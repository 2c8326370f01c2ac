//! Undoes the encodings in which programs log a value: percent signs, backslashes, HTML entities, base64 and hex.
//!
//! A value has many encoded forms, because programs differ in which characters they escape, and because base64 depends
//! on what precedes the value. So the log line is decoded, instead of the secret being encoded.

use std::ops::Range;

use super::keys::runs;

/// How many layers of escapes are undone. For example, a JSON log may quote Python's `repr` of a URL.
const LAYERS: usize = 3;
/// The minimum length of a word that is decoded as base64 or hex. Six digits of base64 hold four bytes.
const SHORTEST_WORD: usize = 6;
const ENTITIES: [(&str, char); 5] = [("amp", '&'), ("lt", '<'), ("gt", '>'), ("quot", '"'), ("apos", '\'')];

/// One way to read a text, or a word in it.
#[derive(Default)]
pub(super) struct Reading {
    pub bytes: Vec<u8>,
    /// For each byte, the part of the original text that the byte comes from.
    origins: Vec<Range<usize>>,
}

impl Reading {
    /// Returns the part of the original text that holds `place`, which must be a range of bytes that is not empty.
    pub(super) fn origin(&self, place: &Range<usize>) -> Range<usize> {
        self.origins[place.start].start..self.origins[place.end - 1].end
    }

    fn push(&mut self, bytes: &[u8], origin: Range<usize>) {
        self.bytes.extend(bytes);
        self.origins.resize(self.bytes.len(), origin);
    }

    /// Undoes one layer of escapes. Returns `None` if there is no escape.
    fn unescaped(&self) -> Option<Self> {
        let (mut plain, mut at) = (Self::default(), 0);
        while let Some(byte) = self.bytes.get(at) {
            let (bytes, length) = escape(&self.bytes[at..]).unwrap_or_else(|| (vec![*byte], 1));
            plain.push(&bytes, self.origin(&(at..at + length)));
            at += length;
        }
        (plain.bytes != self.bytes).then_some(plain)
    }

    /// Decodes each word as base64 and as hex, from every offset at which the encoded text might begin. All bytes of a
    /// word have the whole word as their origin.
    fn decoded_words(&self) -> Vec<Self> {
        let mut found = Vec::new();
        for word in runs(&self.bytes, b"+/-_").filter(|word| word.len() >= SHORTEST_WORD) {
            let padding = self.bytes[word.end..].iter().take_while(|byte| **byte == b'=').count();
            let (text, origin) = (&self.bytes[word.clone()], self.origin(&(word.start..word.end + padding)));
            let base64 = (0..4).map(|skipped| from_digits(text[skipped..].iter().copied().filter_map(base64_digit), 6));
            let hex = (0..2).map(|skipped| from_digits(text[skipped..].iter().copied().filter_map(hex_digit), 4));
            found.extend(base64.chain(hex).map(|bytes| Self { origins: vec![origin.clone(); bytes.len()], bytes }));
        }
        found
    }
}

/// Returns the text itself, and every decoded form of the text and of its words.
pub(super) fn readings(text: &str) -> Vec<Reading> {
    let mut literal = Reading::default();
    for (at, letter) in text.char_indices() {
        let origin = at..at + letter.len_utf8();
        literal.push(text[origin.clone()].as_bytes(), origin);
    }
    let mut all: Vec<Reading> = std::iter::successors(Some(literal), Reading::unescaped).take(LAYERS + 1).collect();
    let words: Vec<Reading> = all.iter().flat_map(Reading::decoded_words).collect();
    all.extend(words);
    all
}

/// Decodes the escape at the start of `text`. Returns the bytes that the escape stands for, and the escape's length.
fn escape(text: &[u8]) -> Option<(Vec<u8>, usize)> {
    let number = |digits: &[u8], radix| u32::from_str_radix(str::from_utf8(digits).ok()?, radix).ok();
    let byte = |digits: &[u8]| Some(vec![u8::try_from(number(digits, 16)?).ok()?]);
    let letter = |code: u32| Some(char::from_u32(code)?.to_string().into_bytes());
    match text {
        [b'%', rest @ ..] => Some((byte(rest.get(..2)?)?, 3)),
        [b'\\', b'x', rest @ ..] => Some((byte(rest.get(..2)?)?, 4)),
        [b'\\', b'u', rest @ ..] => Some((letter(number(rest.get(..4)?, 16)?)?, 6)),
        [b'\\', b'n', ..] => Some((vec![b'\n'], 2)),
        [b'\\', b'r', ..] => Some((vec![b'\r'], 2)),
        [b'\\', b't', ..] => Some((vec![b'\t'], 2)),
        [b'\\', sign, ..] if sign.is_ascii_punctuation() => Some((vec![*sign], 2)),
        [b'&', rest @ ..] => {
            let name = &rest[..rest.iter().take(8).position(|byte| *byte == b';')?];
            let code = match name {
                [b'#', b'x', digits @ ..] => number(digits, 16)?,
                [b'#', digits @ ..] => number(digits, 10)?,
                _ => ENTITIES.iter().find(|(known, _)| known.as_bytes() == name)?.1.into(),
            };
            Some((letter(code)?, name.len() + 2))
        }
        _ => None,
    }
}

/// Returns the value of a digit of base64, in either the standard or the URL-safe alphabet.
fn base64_digit(digit: u8) -> Option<u32> {
    let value = match digit {
        b'A'..=b'Z' => digit - b'A',
        b'a'..=b'z' => digit - b'a' + 26,
        b'0'..=b'9' => digit - b'0' + 52,
        b'+' | b'-' => 62,
        b'/' | b'_' => 63,
        _ => return None,
    };
    Some(value.into())
}

fn hex_digit(digit: u8) -> Option<u32> {
    char::from(digit).to_digit(16)
}

/// Packs digits of `width` bits into bytes. Bits that are left over at the end are dropped.
fn from_digits(digits: impl Iterator<Item = u32>, width: u32) -> Vec<u8> {
    let (mut bytes, mut bits, mut count) = (Vec::new(), 0_u32, 0);
    for digit in digits {
        (bits, count) = ((bits << width) | digit, count + width);
        if count >= 8 {
            count -= 8;
            bytes.push((bits >> count).to_le_bytes()[0]);
        }
    }
    bytes
}
