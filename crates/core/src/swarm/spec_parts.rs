//! A service spec split into parts, with a hash in place of each value.
//!
//! A *part* is a field of the spec, or one named entry of a field, such as an environment variable. pinnace compares
//! specs and restores them part by part, because clients reorder environment variables and write empty values
//! differently.

use std::collections::BTreeMap;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::SettingChange;
use super::{Mount, PlacementRules, Port, SpecDifference, UntouchedHash};
use crate::swarm::secret_reference::SecretKind;
use crate::text::hash::hex;
use crate::text::secrets::Secret;

pub const TEMPLATE: &str = "/TaskTemplate";
pub const MOUNTS: &str = "/TaskTemplate/ContainerSpec/Mounts";
/// The JSON pointer of the published ports.
pub const PORTS: &str = "/EndpointSpec";

/// True if tools such as Docker or Portainer write this label for their own use. Such a label is not part of a
/// revision.
pub fn is_bookkeeping(label: &str) -> bool {
    ["com.docker.", "io.portainer.", "pgedge.", "pinnace."].iter().any(|prefix| label.starts_with(prefix))
}

/// Identifies a part of a spec: either a whole field, or one named entry of a field, such as an environment variable.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct PartKey {
    /// The JSON pointer of the field in the spec.
    pub path: String,
    /// The name of the environment variable or label, or the container path of the file or mount. Empty for a whole
    /// field.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub name: String,
}

impl PartKey {
    /// True if the part is in the task template, of which each task keeps a copy.
    pub fn is_in_template(&self) -> bool {
        self.path.starts_with(TEMPLATE)
    }
}

/// The hash of one value in a spec. Never store or log a fingerprint, because a short password could be guessed from
/// it.
#[derive(Clone, Copy, PartialEq, Eq, derive_more::Debug)]
#[debug("..")]
pub struct Fingerprint([u8; 16]);

impl Fingerprint {
    /// Hashes the canonical text of a value.
    pub fn of(text: &str) -> Self {
        let digest = Sha256::digest(text.as_bytes());
        Self(std::array::from_fn(|at| digest[at]))
    }

    /// Hashes each of the secrets that is more than a guess.
    pub fn of_secrets(secrets: &[Secret]) -> Vec<Self> {
        secrets.iter().filter(|secret| secret.is_certain).map(|secret| Self::of(&secret.text)).collect()
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SpecPart {
    pub key: PartKey,
    pub fingerprint: Fingerprint,
    /// The secrets, configs, networks, volumes and plain settings that the part refers to. The references hold nothing
    /// confidential.
    pub references: Vec<PartReference>,
    /// The fingerprints of the passwords in the part's value.
    pub passwords: Vec<Fingerprint>,
}

/// An object or a plain setting that a part of a spec refers to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PartReference {
    /// A secret or a config. Docker resolves the reference by id, so recreating a removed object under the same name
    /// does not repair the reference.
    File { kind: SecretKind, id: String, name: String },
    /// A network, by its id.
    Network(String),
    /// The source of a mount: a volume's name, or a path on the host.
    Source(String),
    /// A setting whose value is never confidential, such as a resource limit. `of` is the setting's name, and `text` is
    /// its formatted value.
    Setting { of: String, text: String },
}

impl SpecPart {
    /// Returns fingerprints that identify the passwords in this part, or the Docker secret that the part refers to.
    pub(crate) fn secrets(&self) -> Vec<Fingerprint> {
        match self.references.first() {
            Some(PartReference::File { kind: SecretKind::Secret, name, .. }) => vec![Fingerprint::of(name)],
            _ => self.passwords.clone(),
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

/// A hash over a set of spec parts: either those of the task template, or those outside it (ports and labels). The hash
/// is stored, so its computation must not change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PartsHash(String);

impl PartsHash {
    /// Hashes `parts`, which must be sorted by key.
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

/// Identifies a spec in the journal by hashes alone, without any of its values.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SpecCopy {
    pub template: PartsHash,
    /// The hash of the published ports and the labels; `None` if they should not be compared.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outer: Option<PartsHash>,
    /// The hash of the task template's exact JSON text. During an update, Docker keeps a running task only if the
    /// task's template has exactly the same text as the new template.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<UntouchedHash>,
}

/// A task template split into parts, without the image, the platforms and the force counter.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TemplateParts {
    /// The template's parts, sorted by key. Two templates with the same meaning have equal parts.
    pub parts: Vec<SpecPart>,
    /// The template's placement constraints and node requirements, without ports.
    pub rules: PlacementRules,
    pub mounts: Vec<Mount>,
}

/// The parts of a spec outside the task template: published ports and labels. Tasks keep no copy of these parts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OuterParts {
    /// The parts, sorted by key.
    pub parts: Vec<SpecPart>,
    pub host_ports: Vec<Port>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SpecContent {
    pub template: Arc<TemplateParts>,
    /// The hash of the task template's exact JSON text.
    pub text: UntouchedHash,
    pub outer: OuterParts,
}

impl SpecContent {
    /// Returns the parts of the task template together with those outside it.
    pub(crate) fn all_parts(&self) -> Vec<SpecPart> {
        [&self.template.parts[..], &self.outer.parts].concat()
    }
}

/// A service's current spec and Docker's previous spec, both split into parts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ComparedSpecs {
    pub present: SpecContent,
    pub previous: SpecContent,
    /// The hash of the previous spec without its editable fields, for comparison with the hashes in the journal.
    pub previous_rest: UntouchedHash,
}

/// A part in which two specs differ. `from` or `to` is `None` if that spec lacks the part.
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
    /// Lists the settings in this part that have changed and are safe to display.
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
    /// Lists the fields in which the later template `other` differs from this template.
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
