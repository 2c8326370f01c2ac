//! The places in a stack file where services get their images, through anchors and merge keys too.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use granit_parser::{Event, Parser};

use super::variables::names;

/// The most mappings that one mapping merges, which bounds the work for each service.
const MERGES: usize = 256;

/// What a stack file says about images.
#[derive(Default)]
pub(crate) struct StackFile {
    /// In the order of the file.
    pub images: Vec<ImageLine>,
    /// The services that have no image, each with its line.
    pub without_image: Vec<(String, usize)>,
    /// The line of each use of each variable, in any value.
    pub variable_uses: BTreeMap<String, Vec<usize>>,
}

/// A value from which services get their image.
pub(crate) struct ImageLine {
    /// Their names within the stack.
    pub services: Vec<String>,
    /// The value, with its variables.
    pub text: String,
    /// The line of the value, from 1.
    pub line: usize,
    /// The bytes of the value within its quotes; `None` if it is written with escapes or over several lines.
    pub bytes: Option<Range<usize>>,
    /// Set if the value has an anchor that is used for anything else.
    pub is_aliased: bool,
}

enum Node {
    Text { value: String, start: usize },
    Map(BTreeMap<String, Entry>),
    List(Vec<usize>),
}

#[derive(Clone, Copy)]
struct Entry {
    /// The line of the key.
    line: usize,
    value: usize,
}

/// A mapping or list whose end is still to come.
struct Open {
    node: usize,
    /// The key that waits for its value, and its line.
    key: Option<(String, usize)>,
}

/// All nodes of a document, its root first; an alias is the index of the node that it names.
#[derive(Default)]
struct Tree {
    nodes: Vec<Node>,
    lines: Vec<usize>,
    /// The nodes that have an alias which is not the value of an `image`, or that are defined for another purpose.
    used_otherwise: BTreeSet<usize>,
}

impl Tree {
    /// Reads the first document: Docker ignores the others.
    fn read(text: &str) -> Result<Self, String> {
        let (mut tree, mut open, mut anchors) = (Self::default(), Vec::<Open>::new(), BTreeMap::new());
        for event in Parser::new_from_str(text) {
            let (event, span) = event.map_err(|error| format!("line {}: {}", error.marker().line(), error.info()))?;
            let (new, line) = (tree.nodes.len(), span.start.line());
            let is_under =
                |open: Option<&Open>, name| open.and_then(|it| it.key.as_ref()).is_some_and(|key| key.0 == name);
            let is_image = is_under(open.last(), "image");
            let (node, anchor) = match event {
                Event::Scalar { value, anchor_id, .. } => {
                    if anchor_id != 0 && !is_image && is_under(open.first(), "services") {
                        tree.used_otherwise.insert(new);
                    }
                    (Node::Text { value: value.into_owned(), start: span.start.index() }, anchor_id)
                }
                Event::MappingStart { anchor_id, .. } => (Node::Map(BTreeMap::new()), anchor_id),
                Event::SequenceStart { anchor_id, .. } => (Node::List(Vec::new()), anchor_id),
                Event::Alias { anchor_id, .. } => {
                    let named =
                        *anchors.get(&anchor_id).ok_or_else(|| format!("line {line}: the anchor is not known"))?;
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
                _ => return Err(format!("line {line}: a key has to be a short text")),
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

    fn get(&self, map: usize, key: &str) -> Result<Option<usize>, String> {
        Ok(self.layers(map)?.into_iter().find_map(|layer| layer.get(key)).map(|entry| entry.value))
    }

    fn is_null(&self, node: usize) -> bool {
        matches!(&self.nodes[node], Node::Text { value, .. } if ["", "~", "null"].contains(&value.as_str()))
    }
}

/// # Errors
/// What is wrong with the text, and where.
pub(crate) fn read(whole: &str) -> Result<StackFile, String> {
    let text = whole.trim_start_matches('\u{feff}');
    // Docker takes the escape `\'`, which YAML lacks. No image has it, and its replacement moves no position.
    let tree = Tree::read(&text.replace("\\'", "_'"))?;
    let offsets: Vec<usize> = text.char_indices().map(|(at, _)| at + whole.len() - text.len()).collect();
    let section =
        tree.get(0, "services")?.ok_or("it has no `services` in its first document, so it is no stack file")?;
    let mut services: BTreeMap<&str, &Entry> =
        tree.layers(section)?.into_iter().rev().flatten().map(|(name, entry)| (name.as_str(), entry)).collect();
    services.remove("<<");

    let mut file = StackFile::default();
    let mut users: BTreeMap<usize, Vec<String>> = BTreeMap::new();
    for (name, service) in services {
        match tree.get(service.value, "image")? {
            Some(image) if !tree.is_null(image) => users.entry(image).or_default().push(name.to_owned()),
            _ => file.without_image.push((name.to_owned(), service.line)),
        }
    }
    for (image, services) in users {
        let line = tree.lines[image];
        let Node::Text { value, start } = &tree.nodes[image] else {
            return Err(format!("line {line}: the image of `{}` is no text", services[0]));
        };
        let start = offsets.get(*start).copied().unwrap_or(whole.len());
        let start = start + usize::from(whole[start..].starts_with(['"', '\'']));
        let bytes = Some(start..start + value.len()).filter(|bytes| whole.get(bytes.clone()) == Some(value));
        let is_aliased = tree.used_otherwise.contains(&image);
        file.images.push(ImageLine { services, text: value.clone(), line, bytes, is_aliased });
    }
    for (node, line) in tree.nodes.iter().zip(&tree.lines) {
        if let Node::Text { value, .. } = node {
            for name in names(value) {
                file.variable_uses.entry(name.to_owned()).or_default().push(*line);
            }
        }
    }
    Ok(file)
}
