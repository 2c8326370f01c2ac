//! Finds invalid Go templates in a service spec. The engine expands `{{ }}` in a few fields, and rejects a spec whose
//! templates fail.
//!
//! This is not a template interpreter. It reports only definite mistakes, and accepts everything else.

use pinnace_core::text::problem::Problem;
use serde_json::Value;

use super::values_at;
use crate::docker::spec_parts::ENVIRONMENT;

/// The fields other than environment variables that may contain a template, as pairs of path and stack file key.
const FIELDS: [(&str, &str); 5] = [
    ("/TaskTemplate/ContainerSpec/Hostname", "hostname"),
    ("/TaskTemplate/ContainerSpec/Mounts/Source", "volumes.source"),
    ("/TaskTemplate/ContainerSpec/Mounts/Target", "volumes.target"),
    ("/TaskTemplate/ContainerSpec/Mounts/VolumeOptions/Labels", "volumes.labels"),
    ("/TaskTemplate/ContainerSpec/Mounts/VolumeOptions/DriverConfig/Options", "volumes.driver_opts"),
];

/// The placeholders that a template may use. `.Service.Labels.KEY` is not among them, because the engine validates
/// templates without the service's labels.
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

/// The Go template keywords that open a block, which needs a matching `end`.
const BLOCKS: [&str; 5] = ["if", "with", "range", "define", "block"];
/// The Go template functions that short-circuit, so an invalid argument may never be evaluated.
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
            // A volume option may also be a password, so only its name is shown.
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
    // Inside a block, the dot may refer to something else, and the engine may never evaluate the block.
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

/// True if `word` is a known placeholder, a parent of one such as `.Node`, or a number such as `.5`.
fn is_placeholder(word: &str) -> bool {
    let begins = |known: &&str| known.strip_prefix(word).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'));
    !word[1..].starts_with(|c: char| c.is_alphabetic() || c == '_') || PLACEHOLDERS.iter().any(begins)
}

fn is_name(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// Splits each `{{ }}` action in `text` into words. Returns `None` if an action is not closed.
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

/// Returns the length in bytes of the first token in a Go template action: a comment, quoted string, name or
/// punctuation mark. Returns `None` if the token is not terminated.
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
    // In `(.Node).ID`, the field names are part of the closing parenthesis's token.
    let has_fields = is_name(first) || matches!(first, '.' | '$' | ')');
    Some(rest.find(|(_, c)| !has_fields || !(is_name(*c) || *c == '.')).map_or(text.len(), |(at, _)| at))
}
