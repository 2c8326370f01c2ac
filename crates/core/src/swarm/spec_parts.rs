//! A service's spec as a list of parts without their values: what two specs are compared by, and what a rollback restores.
//!
//! Specs are compared part by part, because clients reorder variables and write empty values differently.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::SettingChange;
use super::{PlacementRules, Port, SpecDifference, UntouchedHash, WritableMount};
use crate::swarm::secret_reference::SecretKind;
use crate::text::hash::hex;
use crate::text::passwords::{may_be_secret, password_of_connection, suggests_secret};

/// The JSON pointer of the task template in a service spec.
pub const TEMPLATE: &str = "/TaskTemplate";
/// The JSON pointer of the mounts.
pub const MOUNTS: &str = "/TaskTemplate/ContainerSpec/Mounts";
/// The JSON pointer of the published ports.
pub const PORTS: &str = "/EndpointSpec";

/// Returns whether tools write a label for their own use. Such a label is no part of a revision.
pub fn is_bookkeeping(label: &str) -> bool {
    ["com.docker.", "io.portainer.", "pgedge.", "pinnace."].iter().any(|prefix| label.starts_with(prefix))
}

/// The name of a part: a field of the spec, or one named entry of it, such as a variable.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PartKey {
    /// The JSON pointer of the field.
    pub path: String,
    /// The name of the variable or label, or the path of the file or mount in the container; empty for a whole field.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub name: String,
}

impl PartKey {
    /// Returns whether the part is in the task template, of which tasks keep a copy.
    pub fn is_in_template(&self) -> bool {
        self.path.starts_with(TEMPLATE)
    }
}

/// The hash of one value. It is never stored or logged: a short password could be guessed from it.
#[derive(Clone, Copy, PartialEq, Eq, derive_more::Debug)]
#[debug("..")]
pub struct Fingerprint([u8; 16]);

impl Fingerprint {
    /// Hashes the canonical text of a value.
    pub fn of(text: &str) -> Self {
        let digest = Sha256::digest(text.as_bytes());
        Self(std::array::from_fn(|at| digest[at]))
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SpecPart {
    pub key: PartKey,
    pub fingerprint: Fingerprint,
    /// What it refers to. These names are no secret.
    pub references: Vec<PartReference>,
    pub secrecy: Secrecy,
}

/// What the value of a variable says about a password in it. Its name is judged only when needed, because that takes longer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Secrecy {
    None,
    /// It is a password if its name suggests one.
    ByName,
    /// It is an address or a connection string with this password.
    Login(Fingerprint),
}

impl Secrecy {
    pub fn of(value: &str) -> Self {
        match password_of_connection(value) {
            Some(password) => Self::Login(Fingerprint::of(password)),
            None if may_be_secret(value) => Self::ByName,
            None => Self::None,
        }
    }
}

/// Something that a part names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PartReference {
    /// A secret or a config. The id decides: a new one with the name of a removed one does not take its place.
    File { kind: SecretKind, id: String, name: String },
    /// A network, by its id.
    Network(String),
    /// The volume or the path on the host that is mounted.
    Source(String),
    /// The value of a limit or another setting that cannot be secret, in words.
    Setting { of: String, text: String },
}

impl SpecPart {
    /// Returns what tells its password or its secret from others, if it has one.
    pub(crate) fn password(&self) -> Option<Fingerprint> {
        match (self.secrecy, self.references.first()) {
            (Secrecy::Login(password), _) => Some(password),
            (Secrecy::ByName, _) if suggests_secret(&self.key.name) => Some(self.fingerprint),
            (_, Some(PartReference::File { kind: SecretKind::Secret, name, .. })) => Some(Fingerprint::of(name)),
            _ => None,
        }
    }

    /// Returns the name of the secret, config or volume; `None` for other parts.
    pub(crate) fn referred_name(&self) -> Option<&str> {
        match self.references.first()? {
            PartReference::File { name, .. } | PartReference::Source(name) => Some(name),
            PartReference::Network(_) | PartReference::Setting { .. } => None,
        }
    }
}

/// The hash of all parts of a template, or of all beside it. It is stored, so that it must stay the same.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartsHash(String);

impl PartsHash {
    /// Hashes parts that are sorted by their keys.
    pub fn of<'a>(parts: impl IntoIterator<Item = &'a SpecPart>) -> Self {
        let mut hasher = Sha256::new();
        for SpecPart { key, fingerprint, .. } in parts {
            for piece in [key.path.as_bytes(), &[0], key.name.as_bytes(), &[0], &fingerprint.0] {
                hasher.update(piece);
            }
        }
        Self(hex(&hasher.finalize()[..16]))
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }
}

/// What the journal knows a spec by: hashes of the whole, and no value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SpecCopy {
    /// The hash of the template's parts.
    pub template: PartsHash,
    /// The hash of the ports and labels; `None` if they do not matter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outer: Option<PartsHash>,
    /// The hash of the template's exact text. Only tasks with that text are not restarted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<UntouchedHash>,
}

/// A task template besides image, platforms and force counter.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TemplateParts {
    /// Sorted by their keys. Two templates that mean the same have equal parts.
    pub parts: Vec<SpecPart>,
    /// What its tasks need of a node, without ports.
    pub rules: PlacementRules,
    /// The bind mounts and named volumes that its tasks write to.
    pub storage: Vec<WritableMount>,
}

/// The parts of a spec of which tasks keep no copy: ports and labels.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OuterParts {
    /// Sorted by their keys.
    pub parts: Vec<SpecPart>,
    pub host_ports: Vec<Port>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SpecContent {
    pub template: Arc<TemplateParts>,
    /// The hash of the template's text.
    pub text: UntouchedHash,
    pub outer: OuterParts,
}

/// A service's spec beside the engine's previous one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ComparedSpecs {
    pub present: SpecContent,
    pub previous: SpecContent,
    /// The hash of the previous spec without its editable fields, as the journal has those of specs.
    pub previous_rest: UntouchedHash,
}

/// A part in which two specs differ; each side is `None` if that spec lacks it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PartDifference<'a> {
    pub key: &'a PartKey,
    pub from: Option<&'a SpecPart>,
    pub to: Option<&'a SpecPart>,
}

/// Lists the parts that differ, sorted by their keys.
pub(crate) fn part_differences<'a>(from: &'a [SpecPart], to: &'a [SpecPart]) -> Vec<PartDifference<'a>> {
    let mut all: BTreeMap<&PartKey, PartDifference<'a>> = BTreeMap::new();
    for part in from {
        all.insert(&part.key, PartDifference { key: &part.key, from: Some(part), to: None });
    }
    for part in to {
        all.entry(&part.key).or_insert(PartDifference { key: &part.key, from: None, to: None }).to = Some(part);
    }
    all.into_values().filter(|difference| difference.from != difference.to).collect()
}

impl PartDifference<'_> {
    /// Lists the settings in this part whose values differ and can be shown.
    pub(crate) fn settings(&self) -> Vec<SettingChange> {
        SettingChange::between([self.from, self.to].map(|part| {
            let references = part.into_iter().flat_map(|part| &part.references);
            let settings = references.filter_map(|reference| match reference {
                PartReference::Setting { of, text } => Some((of.as_str(), text.as_str())),
                _ => None,
            });
            settings.collect()
        }))
    }
}

impl TemplateParts {
    /// Lists the fields that differ in another, later template.
    pub(crate) fn differences(&self, other: &Self) -> Vec<SpecDifference> {
        let mut found: BTreeMap<&str, SpecDifference> = BTreeMap::new();
        for difference in part_differences(&self.parts, &other.parts) {
            let path = &difference.key.path;
            let SpecDifference { names, values, .. } = found.entry(path).or_insert_with(|| SpecDifference::of(path));
            values.extend(difference.settings());
            for part in [difference.from, difference.to].into_iter().flatten() {
                let name = match part.references.first() {
                    Some(PartReference::File { name, .. }) => name,
                    _ => &part.key.name,
                };
                if let (Err(at), false) = (names.binary_search(name), name.is_empty()) {
                    names.insert(at, name.clone());
                }
            }
        }
        found.into_values().collect()
    }
}
