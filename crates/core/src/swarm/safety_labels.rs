//! The labels by which a service asks for care. A slip in one must not switch its guard off in silence.

use strsim::osa_distance;

use super::{ROLE, Service};
use crate::text::problem::Problem;

/// The label that holds a service's probe.
pub(crate) const PROBE_LABEL: &str = "pinnace.probe";
/// The label that says how Patroni is reached, or that the service is no member.
pub const PATRONI_LABEL: &str = "pinnace.patroni";

fn letters(key: &str) -> impl Iterator<Item = char> {
    key.chars().filter(|c| c.is_alphanumeric()).map(|c| c.to_ascii_lowercase())
}

/// Returns the safety label that a key is, or nearly is.
pub fn resembled(key: &str) -> Option<&'static str> {
    let key: String = letters(key).collect();
    // Two slips in a word as short as `role` make another word.
    for (label, slips) in [(ROLE, 1), (PROBE_LABEL, 2), (PATRONI_LABEL, 2)] {
        let known: String = letters(label).collect();
        if key.contains(&known) || (key.len().abs_diff(known.len()) <= slips && osa_distance(&key, &known) <= slips) {
            return Some(label);
        }
    }
    None
}

impl Service {
    /// Returns the value of a safety label. It also counts on the container, and in another case or with other separators,
    /// if all of those agree.
    pub(crate) fn safety_label(&self, label: &str) -> Option<&str> {
        self.label(label).or_else(|| {
            let all = self.labels.iter().chain(&self.names.safety_labels);
            let mut values = all.filter(|(key, _)| letters(key).eq(letters(label))).map(|(_, value)| value.as_str());
            let first = values.next()?;
            values.all(|value| value == first).then_some(first)
        })
    }
}

/// Describes the labels of a service that look like safety labels and have no effect.
pub(crate) fn mistakes(service: &Service) -> Vec<Problem> {
    let mut found = Vec::new();
    for (kind, labels) in [("label", &service.labels), ("container label", &service.names.safety_labels)] {
        for (key, value) in labels {
            let Some(label) = resembled(key) else { continue };
            if service.safety_label(label) == Some(value) {
                continue;
            }
            found.push(if letters(key).eq(letters(label)) {
                Problem::new(
                    format!("the {kind} `{key}` is ignored: another one contradicts it"),
                    format!("keep only one `{label}`, under `deploy.labels`"),
                )
            } else {
                Problem::new(format!("the {kind} `{key}` is ignored"), format!("did you mean `{label}`?"))
            });
        }
    }
    found
}
