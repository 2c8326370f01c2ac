//! The engine reads `{{ }}` in a few fields as a Go template, and tries the template before it stores the spec.
//!
//! This is no interpreter. It finds the mistakes that are certain, and lets anything else pass.

use pinnace_core::text::problem::Problem;
use serde_json::Value;

use super::values_at;
use crate::docker::spec_parts::ENVIRONMENT;

/// The fields beside the environment that may have a template, each with its name in a stack file.
const FIELDS: [(&str, &str); 5] = [
    ("/TaskTemplate/ContainerSpec/Hostname", "hostname"),
    ("/TaskTemplate/ContainerSpec/Mounts/Source", "volumes.source"),
    ("/TaskTemplate/ContainerSpec/Mounts/Target", "volumes.target"),
    ("/TaskTemplate/ContainerSpec/Mounts/VolumeOptions/Labels", "volumes.labels"),
    ("/TaskTemplate/ContainerSpec/Mounts/VolumeOptions/DriverConfig/Options", "volumes.driver_opts"),
];

/// The engine tries a template without the labels of the service, so `.Service.Labels.KEY` always fails.
const PLACEHOLDERS: [&str; 11] = [
    ".Service.ID",
    ".Service.Name",
    ".Service.Labels",
    ".Node.ID",
    ".Node.Hostname",
    ".Node.Platform.Architecture",
    ".Node.Platform.OS",
    ".Task.ID",
    ".Task.Name",
    ".Task.Slot",
    ".Expand",
];

/// The words that open a block, which needs an `end`.
const BLOCKS: [&str; 5] = ["if", "with", "range", "define", "block"];
/// The functions that may skip an argument.
const LAZY: [&str; 2] = ["and", "or"];
const OTHER_WORDS: [&str; 26] = [
    "else", "end", "break", "continue", "template", "nil", "true", "false", "call", "html", "index", "slice", "js",
    "len", "not", "print", "printf", "println", "urlquery", "eq", "ge", "gt", "le", "lt", "ne", "join",
];

const HINT: &str = "use a placeholder such as `{{.Node.Hostname}}`, `{{.Task.Slot}}` or `{{index .Service.Labels \"KEY\"}}`, \
                    or write `{{\"{{\"}}` for a literal `{{`";

pub(super) fn refusals(spec: &Value) -> Vec<Problem> {
    let mut places = Vec::new();
    for entry in values_at(spec, ENVIRONMENT).into_iter().filter_map(Value::as_str) {
        // The value may be a password, so only the name is shown.
        let failing = entry.split_once('=').filter(|(_, value)| fails(value));
        places.extend(failing.map(|(name, _)| format!("the environment variable {name}")));
    }
    for (path, key) in FIELDS {
        for value in values_at(spec, path) {
            places.extend(value.as_str().filter(|text| fails(text)).map(|text| format!("`{key}: {text}`")));
            // Likewise an option of a volume.
            let members = value.as_object().into_iter().flatten();
            let failing = members.filter(|(_, text)| text.as_str().is_some_and(fails));
            places.extend(failing.map(|(name, _)| format!("`{key}.{name}`")));
        }
    }
    places.iter().map(|place| Problem::new(format!("Docker cannot expand the template in {place}"), HINT)).collect()
}

fn fails(text: &str) -> bool {
    let Some(action_words) = split_actions(text) else { return true };
    let words: Vec<&str> = action_words.iter().flatten().copied().collect();
    let opens_block =
        |action: &&Vec<&str>| !action.contains(&"else") && action.iter().any(|word| BLOCKS.contains(word));
    let opened = action_words.iter().filter(opens_block).count();
    let ended = words.iter().filter(|word| **word == "end").count();
    // In a block, the dot may be something else, and the engine may never get there.
    let runs_every_word = opened == 0 && !words.iter().any(|word| LAZY.contains(word));

    let is_unknown = |word: &&str| match word.chars().next() {
        Some('.') => runs_every_word && !is_placeholder(word),
        Some('$') => word[1..].starts_with(is_name) && !text.contains(":="),
        Some(first) if first.is_alphabetic() || first == '_' => {
            ![&BLOCKS[..], &LAZY, &OTHER_WORDS].iter().any(|known| known.contains(word))
        }
        _ => false,
    };
    opened != ended || action_words.iter().any(Vec::is_empty) || words.iter().any(is_unknown)
}

/// True for a placeholder, for the beginning of one (`.Node`), and for a number (`.5`).
fn is_placeholder(word: &str) -> bool {
    let begins = |known: &&str| known.strip_prefix(word).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'));
    !word[1..].starts_with(|c: char| c.is_alphabetic() || c == '_') || PLACEHOLDERS.iter().any(begins)
}

fn is_name(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// Splits each `{{ }}` into its words; `None` if one is not closed.
fn split_actions(mut text: &str) -> Option<Vec<Vec<&str>>> {
    let mut action_words = Vec::new();
    while let Some((_, mut rest)) = text.split_once("{{") {
        let mut words = Vec::new();
        text = loop {
            rest = rest.trim_start();
            if let Some(after) = rest.strip_prefix("}}") {
                break after;
            }
            let word;
            (word, rest) = rest.split_at(word_length(rest)?);
            words.push(word);
        };
        action_words.push(words);
    }
    Some(action_words)
}

/// Measures the comment, quoted text, name or single sign at the start of a text.
fn word_length(text: &str) -> Option<usize> {
    let mut rest = text.char_indices();
    let (_, first) = rest.next()?;
    if text.starts_with("/*") {
        return Some(text.find("*/")? + 2);
    }
    if matches!(first, '"' | '\'' | '`') {
        loop {
            match rest.next()? {
                (at, c) if c == first => return Some(at + 1),
                (_, '\\') if first != '`' => _ = rest.next(),
                _ => {}
            }
        }
    }
    // The fields in `(.Node).ID` belong to the bracket.
    let has_fields = is_name(first) || matches!(first, '.' | '$' | ')');
    Some(rest.find(|(_, c)| !has_fields || !(is_name(*c) || *c == '.')).map_or(text.len(), |(at, _)| at))
}
