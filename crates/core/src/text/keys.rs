//! Recognizes keys and tokens by their shape, and tells them apart from ids, digests and commits.

use std::ops::Range;

/// The prefixes that providers put on their API keys.
const PREFIXES: &str = "sk_live_ sk_test_ rk_live_ rk_test_ sk- whsec_ ghp_ gho_ ghu_ ghs_ ghr_ github_pat_ glpat- \
    xoxa- xoxb- xoxp- xoxr- xoxs- AKIA AIza";
/// Words which say that the random text after them identifies something, and is not secret.
const IDENTIFIERS: &str = "id uuid sha sha1 sha256 sha512 hash digest checksum etag commit rev revision ref version \
    release build tag image container task node trace span request";
/// The length of the ids that a swarm gives to its tasks, services and nodes.
const SWARM_ID: usize = 25;

/// Finds the runs of ASCII letters, digits and `signs` in `text`.
pub(super) fn runs(text: &[u8], signs: &'static [u8]) -> impl Iterator<Item = Range<usize>> {
    let is_inner = move |byte: &u8| byte.is_ascii_alphanumeric() || signs.contains(byte);
    let mut end = 0;
    std::iter::from_fn(move || {
        let start = end + text[end..].iter().position(is_inner)?;
        end = start + text[start..].iter().take_while(|byte| is_inner(byte)).count();
        Some(start..end)
    })
}

pub(super) fn has_provider_prefix(word: &str) -> bool {
    PREFIXES.split(' ').any(|prefix| word.starts_with(prefix))
}

/// Finds the words in `text` that are almost certainly keys. Such a word has a provider's prefix, or switches between
/// digits, upper case and lower case as often as random text does.
pub(super) fn keys_in(text: &str) -> impl Iterator<Item = Range<usize>> {
    let is_random = |word: &str| {
        let classes: Vec<_> = word.chars().map(|c| (c.is_ascii_digit(), c.is_ascii_uppercase())).collect();
        let changes = classes.windows(2).filter(|pair| pair[0] != pair[1]).count();
        has_both_cases(word) && word.contains(|c: char| c.is_ascii_digit()) && 20 * changes >= 9 * word.len()
    };
    runs(text.as_bytes(), b"_+-")
        .filter(move |place| {
            let word = &text[place.clone()];
            word.len() >= 20 && (is_random(word) || has_provider_prefix(word))
        })
        .map(|place| with_padding(text, place))
}

/// Finds every word in `text` that could be a generated secret: hexadecimal, base64, a UUID, or mixed letters,
/// digits and signs. A swarm's ids are left out, and so is a word that follows a name such as `commit` or `sha256`.
pub(super) fn possible_keys_in(text: &str) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    for run in runs(text.as_bytes(), b"_+-/") {
        let whole = &text[run.clone()];
        // In base64, the signs are part of the key. Elsewhere, they separate words.
        if is_uuid(whole) || (has_both_cases(whole) && is_jumbled(whole)) {
            found.push(with_padding(text, run));
            continue;
        }
        let words = runs(whole.as_bytes(), b"").filter(|place| {
            let word = &whole[place.clone()];
            if word.bytes().all(|byte| byte.is_ascii_hexdigit()) {
                return word.len() >= 16 && word.contains(char::is_alphabetic);
            }
            let is_swarm_id = word.len() == SWARM_ID && !word.contains(char::is_uppercase);
            is_jumbled(word) && !is_swarm_id && !word.starts_with("0x")
        });
        found.extend(words.map(|place| run.start + place.start..run.start + place.end));
    }
    found.extend(runs(text.as_bytes(), b"!#$%&*+/^~").filter(|place| is_like_password(text, place.clone())));
    found.retain(|place| !names_identifier(&text[..place.start]));
    found
}

/// True if the word at `place` mixes upper case, lower case, digits and signs, as password rules demand. Paths, query
/// strings and the names of inner classes do not count.
fn is_like_password(text: &str, place: Range<usize>) -> bool {
    let word = &text[place.clone()];
    let is_mixed = has_both_cases(word)
        && word.contains(|c: char| c.is_ascii_digit())
        && word.contains(['!', '%', '&', '*', '^', '~']);
    word.len() >= 8 && is_mixed && !word.starts_with('/') && !text[place.end..].starts_with('=')
}

/// True for a long hexadecimal text, which is either a key or a hash.
pub(super) fn is_hex_key(text: &str) -> bool {
    text.len() >= 32 && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// True if the last word of `text` announces an id, as in `GIT_SHA`, `"traceId": "` or `at commit `.
pub(super) fn names_identifier(text: &str) -> bool {
    let is_sign = |c: char| !c.is_ascii_alphanumeric();
    let word = text.trim_end_matches(is_sign).rsplit(is_sign).next().unwrap_or_default();
    word.ends_with("Id") || IDENTIFIERS.split(' ').any(|name| name.eq_ignore_ascii_case(word))
}

fn has_both_cases(word: &str) -> bool {
    word.contains(char::is_uppercase) && word.contains(char::is_lowercase)
}

fn is_uuid(word: &str) -> bool {
    word.split('-').map(str::len).eq([8, 4, 4, 4, 12]) && word.chars().all(|c| c == '-' || c.is_ascii_hexdigit())
}

/// True if `word` switches between digits, lower case and upper case more often than the names in a program do.
fn is_jumbled(word: &str) -> bool {
    let is_switch = |[left, right]: &[u8; 2]| {
        let are_alphanumeric = left.is_ascii_alphanumeric() && right.is_ascii_alphanumeric();
        let starts_word = left.is_ascii_lowercase() && right.is_ascii_uppercase();
        are_alphanumeric && (starts_word || left.is_ascii_digit() != right.is_ascii_digit())
    };
    let switches = word.as_bytes().array_windows().filter(|pair| is_switch(pair)).count();
    // A name in camel case has short words too, but seldom has digits in several places.
    let numbers = word.split(|c: char| !c.is_ascii_digit()).filter(|digits| !digits.is_empty()).count();
    let letters_per_switch = if numbers >= 2 && word.len() >= 16 { 6 } else { 4 };
    word.len() >= 12 && switches * letters_per_switch >= word.len()
}

fn with_padding(text: &str, place: Range<usize>) -> Range<usize> {
    place.start..text.len() - text[place.end..].trim_start_matches('=').len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generated_secrets_are_possible_keys() {
        for key in [
            "3f9a1c0b7e5d4f2a",
            "3F9A1C0B7E5D4F2A8C6B1D0E9F7A5C3B",
            "1360f43d7056e5c9b2008a43f2a9c11e7b95c0aa",
            "550e8400-e29b-41d4-a716-446655440000",
            "q3Zk/Lw0pXv+bNaa/AtrEwq0Zx7Vb3Nm5Tr1YwQpLmA=",
            "ohgh4eiquae7shoo2aeb",
            "Xk29vLq7mZab",
            "JBSWY3DPEHPK3PXP",
            "Tr0ub4dor&3/x",
            "Summer2024!",
        ] {
            let line = format!("invalid value b'{key}\\n'");
            assert_eq!(possible_keys_in(&line).into_iter().map(|place| &line[place]).collect::<Vec<_>>(), [key]);
        }
    }

    #[test]
    fn what_an_operator_needs_is_no_key() {
        for line in [
            "no such image r.io/app@sha256:6c3c624b58dbbcd3c0dd82b4c53f04194d1247c6eebdaab7c610cf7d66709b3b",
            "built from commit 1360f43d7056e5c9b2008a43f2a9c11e7b95c0aa",
            "shop_api.1.k3f9x0q2m7w1z8r5t4y6u2i9o on 4f2a8c6b1d0e cannot locate 'ae1027a6acf3'",
            r#"{"requestId": "550e8400-e29b-41d4-a716-446655440000", "trace_id": "3f9a1c0b7e5d4f2a"}"#,
            "at OAuth2AuthorizationCodeGrantFilter.getElementById (/usr/lib/x86_64-linux-gnu/libssl.so.3)",
            "GET /Files/a%20B?id=12345&userName=ann at Checkout$1.run(Checkout.java:12)",
            "SIGSEGV at 0x00007f3a1c0b7e5d, 2027-01-08T11:56:58.123456789Z, 1799409418123456789",
        ] {
            assert!(possible_keys_in(line).is_empty(), "{line}: {:?}", possible_keys_in(line));
        }
    }
}
