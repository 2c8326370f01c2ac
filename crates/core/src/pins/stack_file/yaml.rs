//! The places in a stack file where services get their images, through anchors and merge keys too.

use std::collections::BTreeMap;
use std::ops::Range;

use saphyr_parser::{Event, Parser};

/// The most mappings that one mapping merges: aliases can make a circle.
const MERGES: usize = 256;

/// Where a service gets its image.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImageLine {
    /// The service's name within the stack.
    pub service: String,
    /// The value, with its variables.
    pub text: String,
    /// The line of the value, from 1.
    pub line: usize,
    /// The bytes of the value within its quotes; `None` if it is written with escapes or over several lines.
    pub(super) bytes: Option<Range<usize>>,
    /// The other services that get their image from the same place.
    pub(super) shared_with: Vec<String>,
    /// Set if the value has an anchor that is used for anything else.
    pub(super) is_aliased: bool,
}

enum Node {
    Text {
        value: String,
        line: usize,
        start: usize,
    },
    /// Keys and values by turns.
    Map(Vec<usize>),
    List(Vec<usize>),
}

/// All nodes of a file; an alias is the index of the node that it names.
#[derive(Default)]
struct Tree {
    nodes: Vec<Node>,
    documents: Vec<usize>,
    /// The node that each one is written in.
    parents: Vec<Option<usize>>,
    /// The number of aliases of each node that has any.
    aliases: BTreeMap<usize, usize>,
}

impl Tree {
    fn read(text: &str) -> Result<Self, String> {
        let (mut tree, mut open, mut anchors) = (Self::default(), Vec::new(), BTreeMap::new());
        for event in Parser::new_from_str(text) {
            let (event, span) = event.map_err(|error| format!("line {}: {}", error.marker().line(), error.info()))?;
            let (parent, new, line) = (open.last().copied(), tree.nodes.len(), span.start.line());
            let (node, anchor) = match event {
                Event::Scalar(value, _, anchor, _) => {
                    (Node::Text { value: value.into_owned(), line, start: span.start.index() }, anchor)
                }
                Event::MappingStart(anchor, ..) => (Node::Map(Vec::new()), anchor),
                Event::SequenceStart(anchor, ..) => (Node::List(Vec::new()), anchor),
                Event::Alias(anchor) => {
                    let named = *anchors.get(&anchor).ok_or_else(|| format!("line {line}: the anchor is not known"))?;
                    *tree.aliases.entry(named).or_default() += 1;
                    tree.attach(parent, named);
                    continue;
                }
                Event::MappingEnd | Event::SequenceEnd => {
                    open.pop();
                    continue;
                }
                _ => continue,
            };
            open.extend((!matches!(node, Node::Text { .. })).then_some(new));
            anchors.insert(anchor, new);
            tree.nodes.push(node);
            tree.parents.push(parent);
            tree.attach(parent, new);
        }
        Ok(tree)
    }

    fn attach(&mut self, parent: Option<usize>, node: usize) {
        match parent.map(|parent| &mut self.nodes[parent]) {
            Some(Node::Map(children) | Node::List(children)) => children.push(node),
            _ => self.documents.push(node),
        }
    }

    /// Returns the entries of a mapping; its own come before those that it merges.
    fn entries(&self, map: usize) -> BTreeMap<&str, usize> {
        let (mut found, mut todo, mut left) = (BTreeMap::new(), vec![map], 0..MERGES);
        while let Some(next) = todo.pop().filter(|_| left.next().is_some()) {
            match &self.nodes[next] {
                Node::Map(children) => {
                    for &[key, value] in children.as_chunks().0 {
                        match &self.nodes[key] {
                            Node::Text { value: key, .. } if key == "<<" => todo.push(value),
                            Node::Text { value: key, .. } => drop(found.entry(key.as_str()).or_insert(value)),
                            _ => {}
                        }
                    }
                }
                Node::List(merged) if next != map => todo.extend(merged.iter().rev()),
                _ => {}
            }
        }
        found
    }
}

/// Returns the image of each service that has one. Of several documents, the first that gives a service an image counts.
///
/// # Errors
/// What is wrong with the text, and where.
pub fn image_lines(whole: &str) -> Result<Vec<ImageLine>, String> {
    let text = whole.trim_start_matches('\u{feff}');
    let tree = Tree::read(text)?;
    let offsets: Vec<usize> = text.char_indices().map(|(at, _)| at + whole.len() - text.len()).collect();
    let services: Vec<usize> =
        tree.documents.iter().filter_map(|root| tree.entries(*root).get("services").copied()).collect();
    if services.is_empty() {
        return Err("it has no `services`, so it is no stack file".to_owned());
    }
    let mut images: BTreeMap<&str, usize> = BTreeMap::new();
    for (name, service) in services.into_iter().flat_map(|services| tree.entries(services)) {
        if let Some(image) = tree.entries(service).get("image") {
            images.entry(name).or_insert(*image);
        }
    }
    let mut users: BTreeMap<usize, Vec<&str>> = BTreeMap::new();
    for (name, image) in &images {
        users.entry(*image).or_default().push(name);
    }
    let line = |(name, image): (&&str, &usize)| {
        let Node::Text { value, line, start } = &tree.nodes[*image] else {
            return Err(format!("the image of `{name}` is no text"));
        };
        let mut start = offsets.get(*start).copied().unwrap_or(whole.len());
        // The parser's position is that of the value's anchor or tag, if it has one.
        while whole[start..].starts_with(['&', '!']) {
            start =
                whole.len() - whole[start..].trim_start_matches(|one: char| !one.is_whitespace()).trim_start().len();
        }
        let start = start + usize::from(whole[start..].starts_with(['"', '\'']));
        let bytes = Some(start..start + value.len())
            .filter(|bytes| whole.get(bytes.clone()) == Some(value) && !value.is_empty());
        // Where the anchor is the service's own, any alias is somebody else's.
        let is_own = tree.parents[*image].is_some_and(|parent| tree.entries(parent).get("image") == Some(image));
        let shared_with = users[image].iter().filter(|user| *user != name).map(|user| (*user).to_owned()).collect();
        let is_aliased = tree.aliases.get(image).is_some_and(|count| *count > usize::from(!is_own));
        Ok(ImageLine { service: (*name).to_owned(), text: value.clone(), line: *line, bytes, shared_with, is_aliased })
    };
    images.iter().map(line).collect()
}
