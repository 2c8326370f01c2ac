//! Fingerprints of the parts of a task template, to say in words how two templates differ without keeping their values.

use std::collections::BTreeMap;

use super::SpecDifference;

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
