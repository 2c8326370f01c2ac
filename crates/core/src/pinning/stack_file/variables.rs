//! Substitutes variables in a stack file as `docker stack deploy` does (see `compose/template` in docker/cli).

use std::collections::BTreeMap;

pub type Variables = BTreeMap<String, String>;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum TemplatePiece<'a> {
    Text(&'a str),
    /// A variable's name, and the rest of the text inside the braces, such as `:-default`.
    Variable(&'a str, &'a str),
}

pub(super) fn name_end(text: &str) -> usize {
    text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(text.len())
}

/// Returns the names of the variables that `text` uses. Works even if the text is malformed.
pub(super) fn names(text: &str) -> impl Iterator<Item = &str> {
    let uses = text.split("$$").flat_map(|piece| piece.split('$').skip(1));
    uses.map(|after| after.trim_start_matches('{')).map(|after| &after[..name_end(after)])
}

fn starts_with_rule(text: &str) -> bool {
    text.strip_prefix(':').unwrap_or(text).starts_with(['-', '?'])
}

pub(super) fn parts(mut text: &str) -> Result<Vec<TemplatePiece<'_>>, String> {
    let mut all = Vec::new();
    while let Some((before, after)) = text.split_once('$') {
        all.push(TemplatePiece::Text(before));
        let (inner, rest) = match after.strip_prefix('{') {
            Some(braced) => braced.split_once('}').ok_or("a `${` has no closing `}`")?,
            None if after.starts_with('$') => {
                all.push(TemplatePiece::Text("$"));
                text = &after[1..];
                continue;
            }
            None => {
                let (name, rest) = after.split_at(name_end(after));
                if starts_with_rule(rest) {
                    return Err(format!(
                        "Docker reads `${after}` as `${{{after}}}`, which drops `{rest}`: write `${{{name}}}{rest}`"
                    ));
                }
                (name, rest)
            }
        };
        let (name, rule) = inner.split_at(name_end(inner));
        if !name.starts_with(|first: char| !first.is_ascii_digit()) || !(rule.is_empty() || starts_with_rule(rule)) {
            return Err(format!("`${{{inner}}}` is not a variable syntax that `docker stack deploy` supports"));
        }
        if rule.contains("${") {
            return Err(format!("Docker does not expand variables inside the default value of {name}"));
        }
        // Docker searches for these separators in this order, anywhere inside the braces.
        if let Some(sign) = [":-", "-"].into_iter().find(|sign| rule.contains(sign))
            && !rule.starts_with(sign)
        {
            return Err(format!(
                "Docker ignores {name} in `${{{inner}}}`, and uses the text after the `{sign}`: remove that part"
            ));
        }
        all.push(TemplatePiece::Variable(name, rule));
        text = rest;
    }
    all.push(TemplatePiece::Text(text));
    Ok(all)
}

pub(super) fn value<'a>(part: &TemplatePiece<'a>, variables: &'a Variables) -> Result<&'a str, String> {
    let (name, rule) = match part {
        TemplatePiece::Text(text) => return Ok(text),
        TemplatePiece::Variable(name, rule) => (*name, *rule),
    };
    let set = variables.get(name).map(String::as_str).filter(|value| !value.is_empty() || !rule.starts_with(':'));
    // Docker would substitute an empty string for an unset variable, but that never produces the intended image.
    set.or(rule.trim_start_matches(':').strip_prefix('-')).ok_or_else(|| format!("the variable {name} is not set"))
}

/// Substitutes the variables in `text`.
///
/// # Errors
///
/// Fails if a reference to a variable is malformed, or if a variable is unset and has no default.
pub(crate) fn replaced(text: &str, variables: &Variables) -> Result<String, String> {
    parts(text)?.iter().map(|part| value(part, variables)).collect()
}
