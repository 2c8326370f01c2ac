//! Decides what a secret is, wherever it stands in a spec: in an environment variable, a label, an argument or a URL.
//!
//! A value is a secret because of its name, because of its place in a longer text, or because it looks like a key.
//! `passwords` knows the places, and `keys` knows the shapes. The masking of logs, the plans and the check for a
//! replaced password all ask this module.

use std::ops::Range;

use super::keys::{has_provider_prefix, is_hex_key, keys_in, names_identifier};
use super::passwords::{MASK, is_plain, may_be_secret, passwords_in_line, replace_passwords, suggests_secret};

/// A secret in a spec.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret {
    pub text: String,
    /// False if the text may well be something else, such as a checksum, or the word after an unknown program's `-p`.
    /// A guess is enough to hide a text, but not to warn about it.
    pub is_certain: bool,
}

impl Secret {
    fn certain(text: &str) -> Self {
        Self { text: text.to_owned(), is_certain: true }
    }
}

/// Finds the secrets in an environment variable. In a URL or a connection string, only the password is certain to be
/// secret, whatever the variable's name.
pub fn in_variable(name: &str, value: &str) -> Vec<Secret> {
    let is_identifier = names_identifier(name) && !suggests_secret(name);
    let mut found: Vec<Secret> = places_in(value).into_iter().map(|place| Secret::certain(&value[place])).collect();
    if value.contains(" -") || value.starts_with('-') {
        found.extend(in_command(&["CMD-SHELL".to_owned(), value.to_owned()]));
    }
    if may_be_secret(value) && suggests_secret(name) {
        let is_login = !found.is_empty() && (value.contains("://") || value.contains(';'));
        found.insert(0, Secret { text: value.to_owned(), is_certain: !is_login });
    } else if is_hex_key(value) && !is_identifier {
        found.push(Secret { text: value.to_owned(), is_certain: false });
    }
    // A build's id can look as random as a key.
    found.retain(|secret| !is_identifier || secret.text != value || has_provider_prefix(value));
    found
}

/// Finds the secrets in a label. Only the last part of the label's name counts, because the other parts often name a
/// service, as in `traefik.http.routers.token-api.rule`.
pub fn in_label(name: &str, value: &str) -> Vec<Secret> {
    in_variable(name.rsplit('.').next().unwrap_or(name), value)
}

/// Finds the secrets in the words of a command or a health check.
pub fn in_command(words: &[String]) -> Vec<Secret> {
    let mut found = Vec::new();
    let rest = replace_passwords(words, &mut |password, is_guess| {
        let is_certain = may_be_secret(password) && !(is_guess && is_plain(password));
        found.push(Secret { text: password.to_owned(), is_certain });
        MASK.to_owned()
    });
    found.extend(rest.iter().flat_map(|word| keys_in(word).map(|place| Secret::certain(&word[place]))));
    found
}

/// Replaces the secrets in a text that quotes a spec, such as a URL or an error from Docker, with `***`.
pub fn without_secrets(text: &str) -> String {
    let mut masked = text.to_owned();
    for place in places_in(text).into_iter().rev() {
        masked.replace_range(place, MASK);
    }
    masked
}

/// Finds the passwords and keys inside a text. Most values in a spec are too simple to hold one, and are not searched.
fn places_in(text: &str) -> Vec<Range<usize>> {
    if text.contains(['=', '@', ' ', '"', '$']) || text.len() >= 20 {
        merged(passwords_in_line(text))
    } else {
        Vec::new()
    }
}

/// Sorts ranges, and joins those that touch or overlap.
pub(super) fn merged(mut places: Vec<Range<usize>>) -> Vec<Range<usize>> {
    places.sort_by_key(|place| place.start);
    let mut merged: Vec<Range<usize>> = Vec::new();
    for place in places {
        match merged.last_mut() {
            Some(last) if place.start <= last.end => last.end = last.end.max(place.end),
            _ => merged.push(place),
        }
    }
    merged
}

#[cfg(test)]
mod tests {
    use super::*;

    fn certain(found: Vec<Secret>) -> String {
        let mut texts: Vec<String> = found.into_iter().filter(|it| it.is_certain).map(|it| it.text).collect();
        texts.dedup();
        texts.join(" ")
    }

    #[test]
    fn a_secret_is_the_same_in_a_variable_a_label_and_an_argument() {
        for (name, value, expected) in [
            ("password", "winter", "winter"),
            ("db", "postgres://app:winter@db/shop", "winter"),
            ("db", "app:winter@tcp(db:3306)/shop", "winter"),
            ("hook", "https://ci.example/run?job=1&token=winter", "winter"),
            ("dsn", "Host=db;Pwd=winter;Pool=5", "winter"),
            ("users", "admin:$apr1$H6uskkkW$IgXLP6ewTrSuBkTrqE8wj/", "$apr1$H6uskkkW$IgXLP6ewTrSuBkTrqE8wj/"),
            ("stripe", "sk_live_aaaaaaaaaaaaaaaa", "sk_live_aaaaaaaaaaaaaaaa"),
            ("password-file", "/run/secrets/db", ""),
            ("db", "postgres://db:5432/shop", ""),
            ("commit", "1360f43d7056e5c9b2008a43f2a9c11e7b95c0aa", ""),
        ] {
            assert_eq!(certain(in_variable(&name.to_uppercase(), value)), expected, "{name}");
            assert_eq!(certain(in_label(&format!("com.token-api.{name}"), value)), expected, "{name}");
            assert_eq!(certain(in_command(&["app".to_owned(), format!("--{name}={value}")])), expected, "{name}");
        }
    }

    #[test]
    fn a_guess_is_not_certain() {
        let words = ["celery", "-P", "gevent"].map(str::to_owned);
        for found in [in_command(&words), in_variable("CONFIG", "3f9a1c0b7e5d4f2a8c6b1d0e9f7a5c3b")] {
            assert!(matches!(&found[..], [Secret { is_certain: false, .. }]));
        }
        assert!(in_variable("BUILD_ID", "Zx81kQp0Lm29vB7nR4tY6wE3").is_empty());
    }

    #[test]
    fn an_error_loses_the_password_of_the_command_that_it_quotes() {
        let error = |password: &str| format!("exec: \"redis-server --requirepass {password} --save 1\": not found");
        assert_eq!(without_secrets(&error("winter")), error(MASK));
    }
}
