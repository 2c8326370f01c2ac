//! The settings for connecting to pgEdge's control plane.

/// The control plane settings for one cluster, or the defaults for all clusters.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ControlPlaneSettings {
    /// The name of the cluster that these settings apply to; `None` for every cluster without its own settings.
    pub cluster: Option<String>,
    /// The control plane's address; `None` to find the address from its service in the swarm.
    pub url: Option<String>,
    /// The file with the certificate authority that the control plane's certificate is checked against.
    pub ca: Option<String>,
    pub cert: Option<String>,
    pub key: Option<String>,
    /// Whether pin edits go through the control plane by default. `None` if the option is not set.
    pub is_default: Option<bool>,
    /// The folder with the operator's complete database specs, each in a file `DATABASE.json`.
    pub specs: Option<String>,
}

impl ControlPlaneSettings {
    pub(crate) fn spec_file(&self, database: &str) -> Option<String> {
        Some(format!("{}/{database}.json", self.specs.as_ref()?.trim_end_matches('/')))
    }
}
