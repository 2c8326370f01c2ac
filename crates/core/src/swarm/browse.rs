//! What is read only when the operator asks to see it: a service's whole spec, the swarm's configs, secrets, networks and
//! volumes, and the content of a config. All texts are sanitized and masked.

use schemars::JsonSchema;
use serde::Serialize;

use super::id::{NodeId, ServiceId};
use crate::time::Time;

/// A kind of object that a service's spec can refer to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, strum::VariantArray)]
#[serde(rename_all = "kebab-case")]
pub enum ObjectKind {
    Config,
    Secret,
    Network,
    Volume,
}

impl ObjectKind {
    pub const ALL: &[Self] = <Self as strum::VariantArray>::VARIANTS;

    pub fn word(self) -> &'static str {
        match self {
            Self::Config => "config",
            Self::Secret => "secret",
            Self::Network => "network",
            Self::Volume => "volume",
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum BrowseQuery {
    /// A new version `index` of the service makes a distinct query, so the spec is read again.
    Spec {
        service: ServiceId,
        index: u64,
    },
    Objects(ObjectKind),
    /// Reads the content of the config with this id, and its difference from the config `before`.
    Config {
        id: String,
        before: Option<String>,
    },
}

/// The answer to a [`BrowseQuery`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Browsed {
    Spec(Vec<Setting>),
    Objects(ObjectList),
    Config(ConfigText),
}

#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, strum::VariantArray, strum::Display, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "UPPERCASE")]
pub enum SpecSection {
    Program,
    Tasks,
    Connections,
    Files,
    Updates,
    Variables,
    Labels,
}

/// One line of a service's spec.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Setting {
    pub section: SpecSection,
    pub name: String,
    /// `None` if the last deploy removed the setting.
    pub value: Option<String>,
    /// True if the last deploy added, changed or removed the setting.
    pub is_changed: bool,
    /// The value before that deploy, if the setting was changed and existed.
    pub before: Option<String>,
    /// The object that the setting refers to, by its id or a volume's name.
    #[serde(skip)]
    pub refers_to: Option<(ObjectKind, String)>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ObjectList {
    /// The objects, by name. A volume has an entry for each node that has it.
    pub items: Vec<SwarmObject>,
    /// The number of configs in which pinnace stores its own data. They are not among the `items`.
    pub own: usize,
    /// The nodes whose volumes could not be listed.
    pub unread_nodes: Vec<NodeId>,
    /// Why it is unknown which objects a rollback needs.
    pub unread_rollbacks: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct SwarmObject {
    /// The id by which specs refer to the object. For a volume, that is its name.
    pub id: String,
    pub name: String,
    pub created: Option<Time>,
    #[serde(skip)]
    pub node: Option<NodeId>,
    /// Other properties, such as a network's subnet or a label, each with its name.
    #[serde(skip)]
    pub details: Vec<(String, String)>,
    /// The services whose current spec, previous spec or stored releases refer to the object.
    #[serde(skip)]
    pub in_specs_of: Vec<String>,
}

impl SwarmObject {
    /// Returns the name without a last part that counts revisions, as in `nginx_v2` or `nginx-5f3a9c`.
    pub fn stem(&self) -> &str {
        let parts = self.name.rsplit_once(['-', '_', '.']);
        parts.filter(|(_, end)| end.contains(|sign: char| sign.is_ascii_digit())).map_or(&self.name, |(stem, _)| stem)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ConfigText {
    /// `None` if the content is not text.
    pub lines: Option<Vec<String>>,
    /// The lines that differ from the earlier revision, with some context. Each begins with `-`, `+` or a space, and
    /// `…` stands for lines that are left out.
    pub difference: Vec<String>,
}
