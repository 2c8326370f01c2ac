//! The places in a stack file where services get their images, through anchors and merge keys too.

use std::collections::BTreeMap;
use std::ops::Range;

use super::tree::{Node, Tree};
use super::variables::names;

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

/// # Errors
/// What is wrong with the text, and where.
pub(crate) fn read(whole: &str) -> Result<StackFile, String> {
    services(whole)?.ok_or_else(|| "not a stack file: the first YAML document has no `services`".to_owned())
}

/// Reads one of several files, which need not have any service.
pub(crate) fn read_part(whole: &str) -> Result<StackFile, String> {
    Ok(services(whole)?.unwrap_or_default())
}

fn services(whole: &str) -> Result<Option<StackFile>, String> {
    let text = whole.trim_start_matches('\u{feff}');
    let tree = Tree::read(text)?;
    let offsets: Vec<usize> = text.char_indices().map(|(at, _)| at + whole.len() - text.len()).collect();
    let Some(section) = tree.get(0, "services")? else { return Ok(None) };
    let mut file = StackFile::default();
    let mut users: BTreeMap<usize, Vec<String>> = BTreeMap::new();
    for (name, service) in tree.entries(section)? {
        match tree.get(service.value, "image")? {
            Some(image) if !tree.is_null(image) && tree.text(image) != Some("") => {
                users.entry(image).or_default().push(name.to_owned());
            }
            _ => file.without_image.push((name.to_owned(), service.line)),
        }
    }
    for (image, services) in users {
        let line = tree.lines[image];
        let Node::Text { value, start, .. } = &tree.nodes[image] else {
            return Err(format!("line {line}: the image of `{}` is not a string", services[0]));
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
    Ok(Some(file))
}
