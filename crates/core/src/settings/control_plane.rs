//! The `[[control_plane]]` tables, which say how to connect to a cluster's pgEdge control plane.

use super::Settings;
use crate::swarm::ControlPlaneSettings;
use crate::text::source_text::ConfigWarning;
use crate::text::toml_entry::TomlEntry;

const KEYS: [&str; 7] = ["cluster", "url", "ca", "cert", "key", "via", "specs"];

impl Settings {
    /// Returns the control plane settings for the named cluster, or else the settings that name no cluster.
    pub fn control_plane(&self, cluster: &str) -> Option<&ControlPlaneSettings> {
        let find = |name: Option<&str>| self.control_planes.iter().find(|settings| settings.cluster.as_deref() == name);
        find(Some(cluster)).or_else(|| find(None))
    }
}

/// Parses one `[[control_plane]]` table. Any mistake rejects the whole table, because ignoring an invalid `cluster` key
/// would apply the table to all clusters.
pub(super) fn read(entry: &TomlEntry<'_>) -> Result<ControlPlaneSettings, ConfigWarning> {
    let mut settings = ControlPlaneSettings::default();
    for part in entry.table()? {
        match part.key {
            "cluster" => settings.cluster = Some(part.string()?),
            "url" => settings.url = Some(url(&part)?),
            "ca" => settings.ca = Some(absolute_path(&part)?),
            "cert" => settings.cert = Some(absolute_path(&part)?),
            "key" => settings.key = Some(absolute_path(&part)?),
            "specs" => settings.specs = Some(absolute_path(&part)?),
            "via" => settings.is_default = Some(part.one_of(&["direct", "control-plane"])? != "direct"),
            _ => return Err(part.unknown("key", KEYS)),
        }
    }
    if settings.cert.is_some() != settings.key.is_some() {
        return Err(entry.warning("a client certificate needs both `cert` and `key`"));
    }
    Ok(settings)
}

fn absolute_path(entry: &TomlEntry<'_>) -> Result<String, ConfigWarning> {
    let path = entry.string()?;
    if path.starts_with('/') {
        Ok(path)
    } else {
        Err(entry.warning(format!("`{}` is not an absolute path", entry.key)))
    }
}

fn url(entry: &TomlEntry<'_>) -> Result<String, ConfigWarning> {
    let url = entry.string()?;
    match url.split_once("://") {
        Some(("http" | "https", rest)) if !rest.is_empty() && !rest.contains([' ', '@', '?', '#']) => Ok(url),
        _ => Err(entry.warning("`url` must be an address without credentials, such as `https://host:3000`")),
    }
}
