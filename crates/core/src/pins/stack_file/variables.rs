//! Variables in a stack file, as `docker stack deploy` replaces them (docker/cli, `compose/template`).

use std::collections::BTreeMap;

/// The environment, by name.
pub type Variables = BTreeMap<String, String>;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Part<'a> {
    Text(&'a str),
    /// A name, and what follows it within the braces: `:-default`.
    Variable(&'a str, &'a str),
}

pub(super) fn parts(mut text: &str) -> Result<Vec<Part<'_>>, String> {
    let name_end = |text: &str| text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(text.len());
    let mut all = Vec::new();
    while let Some((before, after)) = text.split_once('$') {
        all.push(Part::Text(before));
        let (inner, rest) = match after.strip_prefix('{') {
            Some(braced) => braced.split_once('}').ok_or("a `${` has no `}`")?,
            None if after.starts_with('$') => {
                all.push(Part::Text("$"));
                text = &after[1..];
                continue;
            }
            None => after.split_at(name_end(after)),
        };
        let (name, rule) = inner.split_at(name_end(inner));
        if name.is_empty() || !(rule.is_empty() || rule.trim_start_matches(':').starts_with(['-', '?'])) {
            return Err(format!("`${{{inner}}}` is no variable that `docker stack deploy` knows"));
        }
        all.push(Part::Variable(name, rule));
        text = rest;
    }
    all.push(Part::Text(text));
    Ok(all)
}

pub(super) fn value<'a>(part: &Part<'a>, variables: &'a Variables) -> Result<&'a str, String> {
    let (name, rule) = match part {
        Part::Text(text) => return Ok(text),
        Part::Variable(name, rule) => (*name, *rule),
    };
    let set = variables.get(name).map(String::as_str).filter(|value| !value.is_empty() || !rule.starts_with(':'));
    // Docker puts in nothing for a variable without a default, which makes no image that anybody meant.
    set.or(rule.trim_start_matches(':').strip_prefix('-')).ok_or_else(|| format!("the variable {name} is not set"))
}

/// Replaces the variables of a value.
///
/// # Errors
/// If one is malformed, or is not set and has no default.
pub(super) fn replaced(text: &str, variables: &Variables) -> Result<String, String> {
    parts(text)?.iter().map(|part| value(part, variables)).collect()
}
