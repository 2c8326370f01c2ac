//! Parses `.env` files by the rules of Docker Compose. The existing crates support neither Compose's default values nor
//! unquoted spaces.

use super::variables::{Variables, name_end};

/// The maximum size of an environment variable in bytes, which is the limit that Linux passes to a program.
const LONGEST: usize = 128 << 10;
/// The maximum nesting depth of defaults, as in `${A:-${B:-x}}`.
const DEEPEST: usize = 16;

/// A variable whose value refers to another variable that is unset, or is empty in the shell's environment.
#[derive(Debug, PartialEq, Eq)]
pub struct IncompleteValue {
    pub name: String,
    /// True if the unset variable was written without braces, as in `abc$word`. The `$word` may then have been meant
    /// literally, for example as part of a password.
    pub is_cut: bool,
}

/// The syntax with which a value refers to another variable.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Use {
    Bare,
    Braced,
    /// The reference specifies what happens if the variable is unset, as in `${NAME:-default}`.
    Ruled,
}

/// Adds the variables in an `.env` file to `variables`, and returns the variables whose values are incomplete. When a
/// value refers to another variable, the environment in `shell` takes precedence.
///
/// # Errors
///
/// Describes the problem and its line. The message never contains a value.
pub fn read_env_file(text: &str, shell: &Variables, variables: &mut Variables) -> Result<Vec<IncompleteValue>, String> {
    let mut incomplete = Vec::new();
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    let mut rest = text.trim_start_matches('\u{feff}').trim_start();
    while !rest.is_empty() {
        let line = || text[..text.len() - rest.len()].matches('\n').count() + 1;
        rest = entry(rest, shell, variables, &mut incomplete)
            .map_err(|why| format!("line {}: {why}", line()))?
            .trim_start();
    }
    Ok(incomplete)
}

fn first_line(text: &str) -> (&str, &str) {
    text.split_once('\n').unwrap_or((text, ""))
}

/// Parses one comment or assignment, and returns the remaining text.
fn entry<'a>(
    text: &'a str,
    shell: &Variables,
    variables: &mut Variables,
    incomplete: &mut Vec<IncompleteValue>,
) -> Result<&'a str, String> {
    let blanks = [' ', '\t'];
    if text.starts_with('#') {
        return Ok(first_line(text).1);
    }
    let text = text.strip_prefix("export").filter(|rest| rest.starts_with(blanks)).unwrap_or(text);
    let (name, rest) = text.split_at(text.find(['=', ':', '\n']).unwrap_or(text.len()));
    let name = name.trim();
    if name.is_empty() || !name.chars().all(|letter| letter.is_alphanumeric() || "_.-[]".contains(letter)) {
        return Err("expected NAME=VALUE".to_owned());
    }
    // A name without a value keeps the value from the shell's environment.
    let Some(rest) = rest.strip_prefix(['=', ':']) else { return Ok(rest) };
    let rest = rest.trim_start_matches(blanks);
    let mut look_up = |used: &str, how: Use| {
        let value = shell.get(used).or_else(|| variables.get(used)).cloned();
        let is_missing = value.is_none() || shell.get(used).is_some_and(String::is_empty);
        if is_missing && how != Use::Ruled && !shell.contains_key(name) {
            incomplete.push(IncompleteValue { name: name.to_owned(), is_cut: how == Use::Bare && value.is_none() });
        }
        value
    };
    let (value, rest) = match rest.chars().next() {
        Some('\'') => unquoted(&rest[1..], '\'')?,
        Some('"') => {
            let (inner, rest) = unquoted(&rest[1..], '"')?;
            (expanded(&inner, &mut look_up, 0)?, rest)
        }
        _ => {
            let (line, rest) = first_line(rest);
            (expanded(line.split(" #").next().unwrap_or(line).trim_end(), &mut look_up, 0)?, rest)
        }
    };
    if name.len() + value.len() + 2 > LONGEST || value.contains('\0') {
        return Err("a variable is limited to 128 KiB, and cannot contain NUL".to_owned());
    }
    variables.insert(name.to_owned(), value);
    Ok(rest)
}

/// Returns the unescaped text up to the closing quote, and the text after the quote.
fn unquoted(text: &str, quote: char) -> Result<(String, &str), String> {
    let mut value = String::new();
    let mut letters = text.chars();
    while let Some(letter) = letters.next() {
        match letter {
            _ if letter == quote => return Ok((value, letters.as_str())),
            '\\' => match (letters.next().unwrap_or_default(), quote) {
                ('n', '"') => value.push('\n'),
                ('r', '"') => value.push('\r'),
                ('t', '"') => value.push('\t'),
                ('\\', '"') => value.push('\\'),
                ('$', '"') => value.push_str("$$"),
                (next, _) if next == quote => value.push(next),
                (next, _) => value.extend(['\\', next]),
            },
            _ => value.push(letter),
        }
    }
    Err(format!("the quote {quote} is not closed"))
}

fn expanded(
    mut text: &str,
    look_up: &mut dyn FnMut(&str, Use) -> Option<String>,
    depth: usize,
) -> Result<String, String> {
    let mut value = String::new();
    while let Some((before, after)) = text.split_once('$') {
        if depth > DEEPEST || value.len() > LONGEST {
            return Err(format!("a value is limited to 128 KiB and {DEEPEST} nested defaults"));
        }
        value.push_str(before);
        let inner;
        (inner, text) = match after.strip_prefix('{') {
            Some(braced) => closed(braced).ok_or("a `${` has no closing `}`")?,
            None if after.starts_with(|first: char| first.is_ascii_alphabetic() || first == '_') => {
                after.split_at(name_end(after))
            }
            None => {
                value.push('$');
                text = after.strip_prefix('$').unwrap_or(after);
                continue;
            }
        };
        let (name, rule) = inner.split_at(name_end(inner));
        let how = match (after.starts_with('{'), rule) {
            (false, _) => Use::Bare,
            (true, "") => Use::Braced,
            (true, _) => Use::Ruled,
        };
        let set = look_up(name, how).filter(|value| !value.is_empty() || !rule.starts_with(':'));
        let mut rule = rule.strip_prefix(':').unwrap_or(rule).chars();
        value += &match (rule.next(), set) {
            (Some('-'), None) | (Some('+'), Some(_)) => expanded(rule.as_str(), look_up, depth + 1)?,
            (None | Some('+'), None) => String::new(),
            (None | Some('-' | '?'), Some(set)) => set,
            (Some('?'), None) => return Err(format!("the variable {name} is not set")),
            _ => return Err("a `${…}` is malformed; use single quotes for a literal `$`".to_owned()),
        };
    }
    Ok(value + text)
}

/// Splits the text after a `${` at the matching `}`. Returns `None` if the brace is never closed.
fn closed(text: &str) -> Option<(&str, &str)> {
    let mut open = 1;
    let (end, _) = text.match_indices(['{', '}']).find(|(_, brace)| {
        open += if *brace == "{" { 1 } else { -1 };
        open == 0
    })?;
    Some((&text[..end], &text[end + 1..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<String, String> {
        let mut variables = Variables::new();
        read_env_file(text, &[("SHELL".into(), "sh".into())].into(), &mut variables)?;
        Ok(variables.remove("A").unwrap_or("unset".into()))
    }

    #[test]
    fn values_are_read_as_compose_reads_them() {
        for (text, value) in [
            ("# A=1\n\nA", "unset"),
            ("\u{feff}export A = two words # why\r\n", "two words"),
            ("A=1\nA: b#c=d", "b#c=d"),
            ("A=\nB=1", ""),
            ("A=pa$word", "pa"),
            (r"A='$B \n \'' # why", r"$B \n '"),
            ("B=1\nA=\"$B\n\\t\\\"\\$B # \"", "1\n\t\"$B # "),
            ("SHELL=other\nA=${SHELL}-$$B-$5$", "sh-$B-$5$"),
            ("B=\nA=${B:-${C-x}}${B-y}${B+z}${C:+w}", "xz"),
        ] {
            assert_eq!(read(text).as_deref(), Ok(value), "{text}");
        }
    }

    #[test]
    fn only_a_bare_word_cuts_a_value_short() {
        for (text, expected) in [
            ("A=pa$word", Some(true)),
            ("A=x${B}", Some(false)),
            ("A=x${B:-}", None),
            ("A='pa$word'", None),
            ("B=1\nA=$B", None),
        ] {
            let found = read_env_file(text, &Variables::new(), &mut Variables::new()).unwrap();
            assert_eq!(found.first().map(|value| value.is_cut), expected, "{text}");
        }
    }

    #[test]
    fn a_mistake_has_its_line_and_no_value() {
        let doubled = "A=hidden\n".to_owned() + &"A=$A$A\n".repeat(40);
        let nested = format!("A={}{}", "${B-".repeat(9999), "}".repeat(9999));
        for (text, line) in [
            ("\nA='hidden", 2),
            ("A=1\nhidden words", 2),
            ("A=${B:?hidden}", 1),
            ("A=${hidden", 1),
            (&doubled, 16),
            (&nested, 1),
        ] {
            let error = read(text).unwrap_err();
            assert!(error.starts_with(&format!("line {line}: ")) && !error.contains("hidden"), "{error}");
        }
    }
}
