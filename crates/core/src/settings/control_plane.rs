//! `[[control_plane]]`: how pgEdge's control plane of a cluster is reached.

use super::source_text::{ConfigWarning, SourceText, TomlEntry};
use super::{Settings, one_of, read_each, string, tables, unknown_key};

const KEYS: [&str; 7] = ["cluster", "url", "ca", "cert", "key", "via", "specs"];

/// The control plane of one cluster, or of all.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ControlPlaneSettings {
    /// The name of the cluster; `None` for each that has no table of its own.
    pub cluster: Option<String>,
    /// Its address; `None` to find it from its service in the swarm.
    pub url: Option<String>,
    /// The files of its certificate authority, and of the client's certificate and key.
    pub ca: Option<String>,
    pub cert: Option<String>,
    pub key: Option<String>,
    /// Set if edits of pins go through it unless the operator says otherwise.
    pub is_default: bool,
    /// The folder with the complete specs, each named after its database.
    pub specs: Option<String>,
}

impl ControlPlaneSettings {
    pub(crate) fn spec_file(&self, database: &str) -> Option<String> {
        Some(format!("{}/{database}.json", self.specs.as_ref()?.trim_end_matches('/')))
    }
}

impl Settings {
    /// Returns the control plane of a cluster, by the cluster's name.
    pub fn control_plane(&self, cluster: &str) -> Option<&ControlPlaneSettings> {
        let find = |name: Option<&str>| self.control_planes.iter().find(|one| one.cluster.as_deref() == name);
        find(Some(cluster)).or_else(|| find(None))
    }
}

/// Reads the tables. One with a mistake is left out: without its `cluster`, it would hold for all.
pub(super) fn read(
    text: &SourceText<'_>,
    entry: &TomlEntry<'_, '_>,
    warnings: &mut Vec<ConfigWarning>,
) -> Vec<ControlPlaneSettings> {
    read_each(text, &tables(text, entry, warnings), table, warnings)
}

fn table(text: &SourceText<'_>, entry: &TomlEntry<'_, '_>) -> Result<ControlPlaneSettings, ConfigWarning> {
    let mut settings = ControlPlaneSettings::default();
    for part in entry.table(text)? {
        let checked = |is_good: fn(&str) -> bool, wanted: &str| {
            let mistake = || text.warning(&part.span, format!("`{}` is not {wanted}", part.key), None);
            Some(string(text, &part)?).filter(|value| is_good(value)).map(Some).ok_or_else(mistake)
        };
        let path = || checked(|path| path.starts_with('/'), "an absolute path");
        match part.key {
            "cluster" => settings.cluster = Some(string(text, &part)?),
            "url" => settings.url = checked(is_url, "an address such as `https://host:3000`, without a login")?,
            "ca" => settings.ca = path()?,
            "cert" => settings.cert = path()?,
            "key" => settings.key = path()?,
            "specs" => settings.specs = path()?,
            "via" => settings.is_default = one_of(text, &part, &["direct", "control-plane"])? != "direct",
            _ => return Err(unknown_key(text, &part, &KEYS)),
        }
    }
    if settings.cert.is_some() != settings.key.is_some() {
        return Err(text.warning(&entry.span, "a client certificate needs both `cert` and `key`", None));
    }
    Ok(settings)
}

fn is_url(text: &str) -> bool {
    let rest = text.strip_prefix("http://").or_else(|| text.strip_prefix("https://"));
    rest.is_some_and(|rest| !rest.is_empty() && !rest.contains([' ', '@', '?', '#']))
}
