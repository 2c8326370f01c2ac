//! Locates the image of each service in a stack file, following anchors and merge keys.

use std::collections::BTreeMap;
use std::ops::Range;

use super::tree::{Tree, YamlNode};
use super::variables::names;

/// The images in a stack file, with their positions.
#[derive(Default)]
pub(crate) struct StackFile {
    /// The `image` values, in file order.
    pub images: Vec<ImageLine>,
    /// The name and line number of each service that has no image.
    pub without_image: Vec<(String, usize)>,
    /// For each variable, the line number of every use anywhere in the file.
    pub variable_uses: BTreeMap<String, Vec<usize>>,
}

/// One `image` value in a stack file. Several services can share the value through an anchor.
pub(crate) struct ImageLine {
    /// The services that use this image, by their names within the stack.
    pub services: Vec<String>,
    /// The image as written, before variables are substituted.
    pub text: String,
    /// The 1-based line number of the value.
    pub line: usize,
    /// The byte range of the value, excluding quotes. `None` if the value contains escapes or spans several lines.
    pub bytes: Option<Range<usize>>,
    /// True if the value has a YAML anchor that is also used for something other than an image.
    pub is_aliased: bool,
}

/// Locates the images in a stack file.
///
/// # Errors
///
/// Fails if the text is not valid YAML or has no `services`, or if an image is not a string.
pub(crate) fn read(whole: &str) -> Result<StackFile, String> {
    services(whole)?.ok_or_else(|| "not a stack file: the first YAML document has no `services`".to_owned())
}

/// Locates the images in one of several stack files. Such a file does not need a `services` section.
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
        let YamlNode::Text { value, start, .. } = &tree.nodes[image] else {
            return Err(format!("line {line}: the image of `{}` is not a string", services[0]));
        };
        let start = offsets.get(*start).copied().unwrap_or(whole.len());
        let start = start + usize::from(whole[start..].starts_with(['"', '\'']));
        let bytes = Some(start..start + value.len()).filter(|bytes| whole.get(bytes.clone()) == Some(value));
        let is_aliased = tree.used_otherwise.contains(&image);
        file.images.push(ImageLine { services, text: value.clone(), line, bytes, is_aliased });
    }
    for (node, line) in tree.nodes.iter().zip(&tree.lines) {
        if let YamlNode::Text { value, .. } = node {
            for name in names(value) {
                file.variable_uses.entry(name.to_owned()).or_default().push(*line);
            }
        }
    }
    Ok(Some(file))
}
