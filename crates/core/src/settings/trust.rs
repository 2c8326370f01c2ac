//! `[[trust]]`: who must have signed the images of some repositories.

use std::path::Path;

use super::repository;
use crate::image::registry::signature::{Signer, TrustRule};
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
                let hint = "write it without a tag, as `ghcr.io/acme/api`, or its beginning and `*`";
                for name in part.strings()? {
                    let repository = canonical(&name)
                        .ok_or_else(|| part.warning(format!("`{name}` is no repository")).with_hint(hint))?;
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
