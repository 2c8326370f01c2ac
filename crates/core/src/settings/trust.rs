//! `[[trust]]`: who must have signed the images of some repositories.

use std::path::Path;

use super::source_text::{ConfigWarning, SourceText, TomlEntry};
use super::{read_each, repository, string, strings, tables, unknown_key};
use crate::image::registry::signature::{Signer, TrustRule};

const KEYS: [&str; 5] = ["repositories", "key", "identity", "issuer", "root"];

/// Reads the rules. Each mistake goes to `locking`: a lost rule would let any image pass.
pub(super) fn read(
    text: &SourceText<'_>,
    entry: &TomlEntry<'_, '_>,
    locking: &mut Vec<ConfigWarning>,
) -> Vec<TrustRule> {
    read_each(text, &tables(text, entry, locking), rule, locking)
}

fn rule(text: &SourceText<'_>, entry: &TomlEntry<'_, '_>) -> Result<TrustRule, ConfigWarning> {
    let (mut repositories, mut key, mut identity, mut issuer, mut root) = (Vec::new(), None, None, None, None);
    for part in entry.table(text)? {
        let folder = Path::new(text.file).parent().unwrap_or(Path::new(""));
        let path = || string(text, &part).map(|file| Some(folder.join(file).display().to_string()));
        match part.key {
            "repositories" => {
                let mistake = |name: &str| {
                    let hint = "write it without a tag, as `ghcr.io/acme/api`, or its beginning and `*`".to_owned();
                    text.warning(&part.span, format!("`{name}` is no repository"), Some(hint))
                };
                let names = strings(text, &part)?.into_iter();
                repositories =
                    names.map(|name| canonical(&name).ok_or_else(|| mistake(&name))).collect::<Result<_, _>>()?;
            }
            "key" => key = path()?,
            "root" => root = path()?,
            "identity" => identity = Some(string(text, &part)?),
            "issuer" => issuer = Some(string(text, &part)?),
            _ => return Err(unknown_key(text, &part, &KEYS)),
        }
    }
    let mistake = |message: &str| Err(text.warning(&entry.span, message, None));
    let signer = match (key, identity, issuer) {
        _ if repositories.is_empty() => return mistake("a rule of trust needs `repositories`"),
        (Some(file), None, None) => Signer::Key(file),
        (None, Some(identity), Some(issuer)) if identity != "*" => Signer::Keyless { identity, issuer },
        _ => return mistake("a rule of trust needs either `key`, or an `identity` and its `issuer`"),
    };
    Ok(TrustRule { repositories, signer, root })
}

/// Returns a repository, or a beginning with its `*`, as it is compared: with its registry.
fn canonical(name: &str) -> Option<String> {
    match name.strip_suffix('*') {
        Some("") => Some(name.to_owned()),
        // `ghcr.io*` would be taken for an official image, and match nothing.
        Some(start) if !start.contains('/') && start.contains(['.', ':']) => None,
        Some(start) => Some(format!("{}*", repository(&format!("{start}x"))?.strip_suffix('x')?)),
        None => repository(name),
    }
}
