//! The parts in which two specs of a service differ, without what could be secret.
//!
//! Templates are compared part by part, because clients reorder variables, and the hash of a whole template would report
//! edits that are none.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// A part of a service's spec that an update changed. Values are not kept, except for the number of replicas: those of
/// variables and labels may be secret.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SpecDifference {
    /// The JSON pointer of the part.
    pub path: String,
    /// The names of the variables, labels, mounts, secrets or configs that differ, sorted; empty for other parts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub names: Vec<String>,
    /// The number of replicas before the update; `None` for other parts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<u64>,
    /// The number of replicas after the update; `None` for other parts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<u64>,
}

impl SpecDifference {
    /// Creates a difference that has no details.
    pub fn of(path: &str) -> Self {
        Self { path: path.to_owned(), ..Self::default() }
    }

    /// Returns whether it is a part of the task template.
    pub fn is_in_template(&self) -> bool {
        self.path.starts_with("/TaskTemplate/")
    }
}

/// One part of a task template, or one named entry of it, such as a variable.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TemplatePart {
    /// The JSON pointer of the part in a service's spec.
    pub path: String,
    /// The name of the entry; empty for a part without names.
    pub name: String,
    /// A hash of the value. Its key is another one in each process, so it says nothing outside of it.
    pub fingerprint: u64,
}

/// The parts of a template besides image, platforms and force counter, sorted. Two templates that mean the same have equal
/// parts, although clients reorder variables and write empty values differently.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TemplateParts(pub Vec<TemplatePart>);

impl TemplateParts {
    /// Lists the parts that differ from those of another template.
    pub(crate) fn differences(&self, other: &Self) -> Vec<SpecDifference> {
        let mut found: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for (one, all) in [(self, other), (other, self)] {
            for part in one.0.iter().filter(|part| all.0.binary_search(part).is_err()) {
                let names = found.entry(&part.path).or_default();
                if let (Err(at), false) = (names.binary_search(&part.name), part.name.is_empty()) {
                    names.insert(at, part.name.clone());
                }
            }
        }
        found.into_iter().map(|(path, names)| SpecDifference { names, ..SpecDifference::of(path) }).collect()
    }
}
