//! How a control plane is reached.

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
    /// Whether edits of pins go through it unless the operator says otherwise; `None` if the configuration does not say.
    pub is_default: Option<bool>,
    /// The folder with the complete specs, each named after its database.
    pub specs: Option<String>,
}

impl ControlPlaneSettings {
    pub(crate) fn spec_file(&self, database: &str) -> Option<String> {
        Some(format!("{}/{database}.json", self.specs.as_ref()?.trim_end_matches('/')))
    }
}
