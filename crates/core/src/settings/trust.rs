//! The `[[trust]]` tables, which say who must have signed the images of certain repositories.

use std::path::Path;

use super::repository;
use crate::image::registry::signature::{Signer, TrustRule};
use crate::text::fuzzy::nearest;
use crate::text::source_text::ConfigWarning;
use crate::text::toml_entry::TomlEntry;

const KEYS: [&str; 5] = ["repositories", "key", "identity", "issuer", "root"];

pub(super) fn read(entry: &TomlEntry<'_>) -> Result<TrustRule, ConfigWarning> {
    let (mut repositories, mut key, mut identity, mut issuer, mut root) = (Vec::new(), None, None, None, None);
    for part in entry.table()? {
        let folder = Path::new(entry.text.file).parent().unwrap_or(Path::new(""));
        let path = || part.string().map(|file| Some(folder.join(file).display().to_string()));
        match part.key {
            "repositories" => {
                let hint = "write a repository without a tag, such as `ghcr.io/acme/api`, or a prefix followed by `*`";
                for name in part.strings()? {
                    let repository = canonical(&name)
                        .ok_or_else(|| part.warning(format!("`{name}` is not a repository")).with_hint(hint))?;
                    repositories.push(repository);
                }
            }
            "key" => key = path()?,
            "root" => root = path()?,
            "identity" => identity = Some(part.string()?),
            "issuer" => issuer = Some(part.string()?),
            _ => return Err(part.unknown("key", KEYS)),
        }
    }
    let mistake = |message: &str| Err(entry.warning(message));
    let signer = match (key, identity, issuer) {
        _ if repositories.is_empty() => return mistake("a trust rule needs `repositories`"),
        (Some(file), None, None) => Signer::Key(file),
        (None, Some(identity), Some(issuer)) if identity != "*" => Signer::Keyless { identity, issuer },
        _ => return mistake("a trust rule needs either `key`, or an `identity` and its `issuer`"),
    };
    Ok(TrustRule { repositories, signer, root })
}

/// Returns a warning if a top-level entry looks like a trust rule but has no effect, because the `[[trust]]` header is
/// misspelled or missing.
pub(super) fn stray(entry: &TomlEntry<'_>) -> Option<ConfigWarning> {
    if entry.key == "trust" {
        return None;
    }
    let is_setting = super::KEYS.contains(&entry.key);
    let name = entry.key.to_lowercase();
    if !is_setting && strsim::osa_distance(&name, "trust") <= 2 {
        return Some(entry.unknown("key", super::KEYS));
    }
    misplaced(entry, is_setting)
}

fn misplaced(entry: &TomlEntry<'_>, is_in_setting: bool) -> Option<ConfigWarning> {
    let name = entry.key.to_lowercase();
    // Inside a valid setting, check only for `repositories`: other settings have a `key` of their own, or accept any
    // name as a key.
    let is_of_rule = if is_in_setting && entry.value.is_str() {
        name == "repositories"
    } else {
        KEYS.contains(&name.as_str())
            || nearest(&name, ["repositories"]).is_some()
            || (!is_in_setting
                && ["trust", "signature", "signer", "signing", "cosign", "sigstore"]
                    .iter()
                    .any(|word| name.contains(word)))
    };
    if is_of_rule {
        let message = format!("`{}` looks like part of a trust rule, and has no effect here", entry.key);
        return Some(entry.key_warning(message).with_hint("begin each rule with `[[trust]]`"));
    }
    let inner = if entry.value.is_array() { entry.items() } else { entry.entries()? };
    inner.iter().find_map(|part| misplaced(part, is_in_setting))
}

/// Normalizes a repository, or a prefix that ends in `*`, so that it includes the registry. `None` if the name is
/// invalid.
fn canonical(name: &str) -> Option<String> {
    match name.strip_suffix('*') {
        Some("") => Some(name.to_owned()),
        // `ghcr.io*` would be taken for an official image, and match nothing.
        Some(start) if !start.contains('/') && start.contains(['.', ':']) => None,
        Some(start) => Some(format!("{}*", repository(&format!("{start}x"))?.strip_suffix('x')?)),
        None => repository(name),
    }
}
