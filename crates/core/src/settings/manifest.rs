//! The `[manifest]` table, which says where to read pgEdge's version manifest from.

use crate::image::registry::REPOSITORY_HOST;
use crate::reference::ImageRef;
use crate::text::source_text::ConfigWarning;
use crate::text::toml_entry::TomlEntry;

const KEYS: [&str; 3] = ["file", "url", "image_repository_host"];

/// The `[manifest]` table: where to read pgEdge's version manifest (its list of default images) from, and which
/// registry has those images.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VersionManifestSettings {
    pub source: VersionManifestSource,
    /// The registry and path for images that the manifest names without a registry, such as `ghcr.io/pgedge`.
    pub image_repository_host: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum VersionManifestSource {
    BuiltIn,
    /// The path of a manifest file. A relative path is resolved from the directory of the configuration file.
    File(String),
    /// An `http` or `https` URL.
    Url(String),
}

impl Default for VersionManifestSettings {
    fn default() -> Self {
        Self { source: VersionManifestSource::BuiltIn, image_repository_host: REPOSITORY_HOST.to_owned() }
    }
}

/// Parses the `[manifest]` table. If the table has both a file and a URL, the file is used.
pub(super) fn read(
    entry: &TomlEntry<'_>,
    warnings: &mut Vec<ConfigWarning>,
) -> Result<VersionManifestSettings, ConfigWarning> {
    let mut manifest = VersionManifestSettings::default();
    let (mut file, mut url) = (None, None);
    for part in entry.table()? {
        let result = match part.key {
            "file" => part.string().map(|value| file = Some(value)),
            "url" => part.string().map(|value| {
                // Keep an invalid URL anyway, because falling back to the built-in list is not what the user asked for.
                warnings.extend(url_mistake(&part, &value));
                url = Some(value);
            }),
            "image_repository_host" => repository_host(&part).map(|host| manifest.image_repository_host = host),
            _ => Err(part.unknown("key", KEYS)),
        };
        warnings.extend(result.err());
    }
    if file.is_some() && url.is_some() {
        let hint = "remove one of the two";
        warnings.push(entry.key_warning("the manifest has a file and a url; pinnace uses the file").with_hint(hint));
    }
    manifest.source = match (file, url) {
        (Some(file), _) => VersionManifestSource::File(file),
        (None, Some(url)) => VersionManifestSource::Url(url),
        (None, None) => VersionManifestSource::BuiltIn,
    };
    Ok(manifest)
}

fn repository_host(entry: &TomlEntry<'_>) -> Result<String, ConfigWarning> {
    let host = entry.string()?.trim_end_matches('/').to_owned();
    let hint = "write it like `ghcr.io/pgedge`";
    ImageRef::parse(&format!("{host}/image"))
        .map_err(|error| entry.warning(format!("`{}`: {error}", entry.key)).with_hint(hint))?;
    Ok(host)
}

fn url_mistake(entry: &TomlEntry<'_>, url: &str) -> Option<ConfigWarning> {
    let Some(rest) = url.strip_prefix("https://").or_else(|| url.strip_prefix("http://")) else {
        return Some(entry.warning("a url must begin with https:// or http://"));
    };
    let host = rest.split(['/', '?', '#']).next().unwrap_or_default();
    if host.is_empty() {
        return Some(entry.warning("the url has no host"));
    }
    // The URL is shown wherever the manifest is described, and credentials are never sent.
    let hint = "serve the manifest without authentication";
    host.contains('@')
        .then(|| entry.warning("the url contains credentials, which could appear in messages").with_hint(hint))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::{AvailableNames, Settings, SourceText};

    fn parse(text: &str) -> (VersionManifestSettings, Vec<String>) {
        let (settings, warnings) = Settings::parse(SourceText::new("c", text), &AvailableNames::default());
        (settings.manifest, warnings.iter().map(ToString::to_string).collect())
    }

    fn with(source: VersionManifestSource) -> VersionManifestSettings {
        VersionManifestSettings { source, ..VersionManifestSettings::default() }
    }

    #[test]
    fn sources() {
        let (file, url) = (
            VersionManifestSource::File("v/m.json".to_owned()),
            VersionManifestSource::Url("https://x/m.json".to_owned()),
        );
        assert_eq!(parse(""), (VersionManifestSettings::default(), vec![]));
        assert_eq!(parse("[manifest]\n"), (VersionManifestSettings::default(), vec![]));
        assert_eq!(parse("[manifest]\nfile = ' v/m.json '"), (with(file.clone()), vec![]));
        assert_eq!(parse("[manifest]\nurl = 'https://x/m.json'"), (with(url), vec![]));
        let both = "[manifest]\nurl = 'https://x/m.json'\nfile = 'v/m.json'\n";
        let warning = "c:1:2: the manifest has a file and a url; pinnace uses the file\nhint: remove one of the two";
        assert_eq!(parse(both), (with(file), vec![warning.to_owned()]));
        let (manifest, warnings) = parse("[manifest]\nimage_repository_host = 'reg.example:5000/pg/'");
        assert_eq!((manifest.image_repository_host.as_str(), warnings), ("reg.example:5000/pg", vec![]));
    }

    #[test]
    fn a_slip_loses_only_itself() {
        for (line, warning) in [
            ("fiel = 'x'", "c:2:1: unknown key `fiel`\nhint: did you mean `file`?"),
            ("file = 3", "c:2:8: `file` should be a string, not a whole number"),
            ("file = ''", "c:2:8: `file` is empty"),
            (
                "image_repository_host = 'GHCR.io/X'",
                "c:2:25: `image_repository_host`: a repository name must be lower case\nhint: write it like `ghcr.io/pgedge`",
            ),
        ] {
            assert_eq!(
                parse(&format!("[manifest]\n{line}\n")),
                (VersionManifestSettings::default(), vec![warning.to_owned()])
            );
        }
        assert_eq!(parse("manifest = 'x'").1, ["c:1:12: `manifest` should be a table, not a string"]);
        for (url, warning) in [
            ("ftp://x/m.json", "c:2:7: a url must begin with https:// or http://"),
            ("https:///m.json", "c:2:7: the url has no host"),
            (
                "https://u:p@x/m.json",
                "c:2:7: the url contains credentials, which could appear in messages\nhint: serve the manifest without authentication",
            ),
        ] {
            let expected = (with(VersionManifestSource::Url(url.to_owned())), vec![warning.to_owned()]);
            assert_eq!(parse(&format!("[manifest]\nurl = '{url}'\n")), expected, "not the built-in list instead");
        }
    }
}
