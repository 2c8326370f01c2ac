//! A YAML document with the line of each value, its anchors and its merge keys.

use std::collections::{BTreeMap, BTreeSet};

use granit_parser::{Event, Parser, ScalarStyle};

/// The most mappings that one mapping merges, which bounds the work for each service.
const MERGES: usize = 256;

pub(super) enum Node {
    Text { value: String, start: usize, is_plain: bool },
    Map(BTreeMap<String, Entry>),
    List(Vec<usize>),
}

#[derive(Clone, Copy)]
pub(super) struct Entry {
    /// The line of the key.
    pub line: usize,
    pub value: usize,
}

/// A mapping or list whose end is still to come.
struct Open {
    node: usize,
    /// The key that waits for its value, and its line.
    key: Option<(String, usize)>,
}

/// All nodes of a document, its root first; an alias is the index of the node that it names.
#[derive(Default)]
pub(super) struct Tree {
    pub nodes: Vec<Node>,
    pub lines: Vec<usize>,
    /// The nodes that have an alias which is not the value of an `image`, or that are defined for another purpose.
    pub used_otherwise: BTreeSet<usize>,
}

impl Tree {
    /// Reads the first document: Docker ignores the others.
    pub(super) fn read(text: &str) -> Result<Self, String> {
        let (mut tree, mut open, mut anchors) = (Self::default(), Vec::<Open>::new(), BTreeMap::new());
        // Docker takes the escape `\'`, which YAML lacks. No image has it, and its replacement moves no position.
        let text = text.trim_start_matches('\u{feff}').replace("\\'", "_'");
        for event in Parser::new_from_str(&text) {
            let (event, span) = event.map_err(|error| format!("line {}: {}", error.marker().line(), error.info()))?;
            let (new, line) = (tree.nodes.len(), span.start.line());
            let is_under =
                |open: Option<&Open>, name| open.and_then(|it| it.key.as_ref()).is_some_and(|key| key.0 == name);
            let is_image = is_under(open.last(), "image");
            let (node, anchor) = match event {
                Event::Scalar { value, anchor_id, style, .. } => {
                    if anchor_id != 0 && !is_image && is_under(open.first(), "services") {
                        tree.used_otherwise.insert(new);
                    }
                    (
                        Node::Text {
                            value: value.into_owned(),
                            start: span.start.index(),
                            is_plain: matches!(style, ScalarStyle::Plain { .. }),
                        },
                        anchor_id,
                    )
                }
                Event::MappingStart { anchor_id, .. } => (Node::Map(BTreeMap::new()), anchor_id),
                Event::SequenceStart { anchor_id, .. } => (Node::List(Vec::new()), anchor_id),
                Event::Alias { anchor_id, .. } => {
                    let named = *anchors.get(&anchor_id).ok_or_else(|| format!("line {line}: unknown anchor"))?;
                    if !is_image {
                        tree.used_otherwise.insert(named);
                    }
                    tree.attach(open.last_mut(), named, line)?;
                    continue;
                }
                Event::MappingEnd { .. } | Event::SequenceEnd { .. } => {
                    if let Some(ended) = open.pop() {
                        tree.attach(open.last_mut(), ended.node, line)?;
                    }
                    continue;
                }
                Event::DocumentEnd { .. } => break,
                _ => continue,
            };
            let is_text = matches!(node, Node::Text { .. });
            anchors.insert(anchor, new);
            tree.nodes.push(node);
            tree.lines.push(line);
            if is_text {
                tree.attach(open.last_mut(), new, line)?;
            } else {
                open.push(Open { node: new, key: None });
            }
        }
        Ok(tree)
    }

    fn attach(&mut self, parent: Option<&mut Open>, node: usize, line: usize) -> Result<(), String> {
        let Some(parent) = parent else { return Ok(()) };
        match (&mut self.nodes[parent.node], parent.key.take()) {
            (Node::List(items), _) => items.push(node),
            (Node::Map(entries), Some((key, line))) => {
                if let Some(first) = entries.get(&key) {
                    return Err(format!("line {line}: duplicate key `{key}`, already defined in line {}", first.line));
                }
                entries.insert(key, Entry { line, value: node });
            }
            _ => match &self.nodes[node] {
                // YAML's own limit for a key. Through aliases, a longer one would be copied without bounds.
                Node::Text { value, .. } if value.len() <= 1024 => parent.key = Some((value.clone(), line)),
                _ => return Err(format!("line {line}: a key must be a string of at most 1024 bytes")),
            },
        }
        Ok(())
    }

    /// Returns a mapping and those that it merges, the strongest first.
    fn layers(&self, map: usize) -> Result<Vec<&BTreeMap<String, Entry>>, String> {
        let (mut found, mut todo, mut seen) = (Vec::new(), vec![map], BTreeSet::new());
        while let Some(next) = todo.pop() {
            if !seen.insert(next) {
                continue;
            }
            match self.nodes.get(next) {
                Some(Node::Map(entries)) => {
                    found.push(entries);
                    todo.extend(entries.get("<<").map(|entry| entry.value));
                }
                Some(Node::List(merged)) if next != map => todo.extend(merged.iter().rev()),
                _ => {}
            }
            if seen.len() + todo.len() > MERGES {
                return Err(format!("line {}: more than {MERGES} mappings are merged", self.lines[map]));
            }
        }
        Ok(found)
    }

    /// Returns the entries of a mapping, with those that it merges; none of anything else.
    pub(super) fn entries(&self, map: usize) -> Result<BTreeMap<&str, Entry>, String> {
        let all = self.layers(map)?.into_iter().rev().flatten().filter(|(key, _)| *key != "<<");
        Ok(all.map(|(key, entry)| (key.as_str(), *entry)).collect())
    }

    pub(super) fn text(&self, node: usize) -> Option<&str> {
        if let Node::Text { value, .. } = &self.nodes[node] { Some(value) } else { None }
    }

    /// Returns the items of a list; none of anything else.
    pub(super) fn items(&self, node: usize) -> &[usize] {
        if let Node::List(items) = &self.nodes[node] { items } else { &[] }
    }

    pub(super) fn get(&self, map: usize, key: &str) -> Result<Option<usize>, String> {
        Ok(self.layers(map)?.into_iter().find_map(|layer| layer.get(key)).map(|entry| entry.value))
    }

    pub(super) fn is_null(&self, node: usize) -> bool {
        matches!(&self.nodes[node], Node::Text { value, is_plain: true, .. } if ["", "~", "null"].contains(&value.as_str()))
    }
}
