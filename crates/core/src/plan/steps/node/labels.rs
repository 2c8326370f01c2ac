//! Parses edits of a node's labels, and converts them to and from the edits of a step.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::plan::{Direction, SpecEdit};
use crate::swarm::Node;
use crate::text::sanitize::{clean, quoted};

/// The prefix of a label's JSON pointer in a node's spec.
const LABEL: &str = "/Labels/";

/// The maximum number of labels that one change can edit.
const MOST: usize = 32;

/// The maximum length of a label's key, and of its value, in bytes.
const LONGEST: usize = 255;

/// The wanted values of some of a node's labels, by key. `None` means that the label is removed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeLabels(BTreeMap<String, Option<String>>);

impl NodeLabels {
    /// Parses the labels to set, each `KEY=VALUE`, and the keys to remove.
    ///
    /// # Errors
    ///
    /// Returns a message for the operator if a label is malformed, too long or given twice, or if there are too many
    /// labels.
    pub fn read<S: AsRef<str>>(set: &[S], removed: &[S]) -> Result<Self, String> {
        if set.len() + removed.len() > MOST {
            return Err(format!("a change can edit at most {MOST} labels"));
        }
        let mut labels = Self::default();
        for text in set.iter().map(AsRef::as_ref) {
            let (key, value) = text.split_once('=').ok_or_else(|| format!("`{:.40}` is not KEY=VALUE", clean(text)))?;
            if key.contains(char::is_whitespace) {
                return Err(format!("the key `{:.40}` contains a space, so no constraint could match it", clean(key)));
            }
            if key.starts_with("node.labels.") || value.starts_with('=') {
                return Err(format!("`{:.40}` looks like a constraint; write a label as KEY=VALUE", clean(text)));
            }
            labels.add(key, Some(value))?;
        }
        for key in removed.iter().map(AsRef::as_ref) {
            if key.contains('=') {
                return Err(format!("to remove a label, give only its key, not `{:.40}`", clean(key)));
            }
            labels.add(key, None)?;
        }
        Ok(labels)
    }

    fn add(&mut self, key: &str, value: Option<&str>) -> Result<(), String> {
        if key.is_empty() {
            return Err("a label needs a key".to_owned());
        }
        for text in [key].into_iter().chain(value) {
            if text.len() > LONGEST {
                return Err(format!("a label's key and value are limited to {LONGEST} bytes each"));
            }
            if clean(text) != text {
                return Err("a label cannot contain control characters".to_owned());
            }
        }
        match self.0.insert(key.to_owned(), value.map(str::to_owned)) {
            Some(_) => Err(format!("the label `{key}` is given twice")),
            None => Ok(()),
        }
    }

    /// Returns the labels after `edits` for `Forward`, or before `edits` for `Back`; `None` if any edit is not about a
    /// label.
    pub(crate) fn of_edits(edits: &[SpecEdit], direction: Direction) -> Option<Self> {
        let mut labels = BTreeMap::new();
        for edit in edits {
            let key = edit.path.strip_prefix(LABEL)?.replace("~1", "/").replace("~0", "~");
            let value = if direction == Direction::Forward { &edit.after } else { &edit.before };
            labels.insert(key, value.as_ref().and_then(Value::as_str).map(str::to_owned));
        }
        (!labels.is_empty()).then_some(Self(labels))
    }

    /// Returns one edit for each label, even if the node already has the wanted value.
    pub(crate) fn edits(&self, node: &Node) -> Vec<SpecEdit> {
        let edit = |(key, value): (&String, &Option<String>)| {
            let path = format!("{LABEL}{}", key.replace('~', "~0").replace('/', "~1"));
            SpecEdit::new(&path, node.labels.get(key).cloned().map(Value::from), value.clone().map(Value::from))
        };
        self.0.iter().map(edit).collect()
    }

    pub(crate) fn are_on(&self, node: &Node) -> bool {
        self.0.iter().all(|(key, value)| node.labels.get(key) == value.as_ref())
    }

    /// Returns a copy of `node` with these labels set or removed.
    pub(crate) fn put_on(&self, node: &Node) -> Node {
        let mut node = node.clone();
        node.labels.retain(|key, _| !self.0.contains_key(key));
        node.labels.extend(self.0.iter().filter_map(|(key, value)| Some((key.clone(), value.clone()?))));
        node
    }

    /// Formats the labels as in `disk=ssd, no zone`.
    pub(crate) fn describe(&self) -> String {
        let words = self.0.iter().map(|(key, value)| match value {
            Some(value) => format!("{key}={value}"),
            None => format!("no {key}"),
        });
        clean(&words.collect::<Vec<_>>().join(", "))
    }

    /// Formats the labels as command-line arguments. `set` and `remove` are the options to put in front of each label.
    pub(crate) fn arguments(&self, set: &str, remove: &str) -> String {
        let arguments = self.0.iter().map(|(key, value)| match value {
            Some(value) => format!("{set}{}", quoted(&format!("{key}={value}"))),
            None => format!("{remove}{}", quoted(key)),
        });
        arguments.collect::<Vec<_>>().join(" ")
    }
}
