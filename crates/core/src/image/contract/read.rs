//! Parses contract files.
//!
//! Any mistake rejects the whole contract, because images would seem to satisfy a rule that was ignored.

use toml::de::{DeTable, DeValue};

use super::{CommandRule, Contract, Glob, MetadataRule, UserRule};
use crate::reference::Platform;
use crate::text::source_text::SourceText;
use crate::text::source_text::syntax_message;
use crate::text::toml_entry::{TomlEntry, read_each};
use crate::text::{clean, size};

const KEYS: &str = "use `description`, `tag`, `immutable`, `platforms`, `size`, `command`, `user`, `base`, `[labels]`, `[annotations]` or `[files]`";
const FILE_KEYS: &str = "use `required`, `forbidden` or `only` in `[files]`";

#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
#[display("line {line}, column {column}: {message}")]
pub struct ContractError {
    /// The line, counted from 1.
    pub line: usize,
    /// The column in characters, counted from 1.
    pub column: usize,
    pub message: String,
    /// Advice on how to correct the mistake. May be empty.
    pub hint: String,
}

/// Parses a contract, a TOML file of rules that an image must satisfy. `name` is the file name without `.toml`.
///
/// # Errors
///
/// Returns all mistakes in the text, ordered by position.
pub fn read(name: &str, text: &str) -> Result<Contract, Vec<ContractError>> {
    let source = SourceText::new(name, text);
    let empty = Contract { name: clean(name), ..Contract::default() };
    let (mut contract, mut mistakes) = (empty.clone(), Vec::new());
    let (table, errors) = DeTable::parse_recoverable(text);
    for error in errors {
        let at = error.span().map_or(text.len(), |span| span.start);
        mistakes.push(mistake_at(&source, at, &syntax_message(text, &error), ""));
    }
    for entry in TomlEntry::all(&source, table.get_ref()) {
        if let Err(mistake) = set(&mut contract, &entry, &mut mistakes) {
            mistakes.push(mistake);
        }
    }
    // A contract with only a description is accepted: the author left out the rules on purpose.
    if mistakes.is_empty() && contract == empty {
        let hint = "add a rule, such as `immutable = true`";
        mistakes.push(mistake_at(&source, 0, "the contract has no rules, so every image would pass", hint));
    }
    mistakes.sort_by_key(|mistake| (mistake.line, mistake.column));
    if mistakes.is_empty() { Ok(contract) } else { Err(mistakes) }
}

type Parsed<T> = Result<T, ContractError>;

fn set(contract: &mut Contract, entry: &TomlEntry<'_>, mistakes: &mut Vec<ContractError>) -> Parsed<()> {
    match entry.key {
        "name" => {
            let message = "the name of a contract is its file name";
            return Err(mistake_at(entry.text, entry.key_span.start, message, "remove `name`"));
        }
        "description" => contract.description = string(entry)?,
        "tag" => contract.tags = list(entry, text_glob, mistakes),
        "immutable" => {
            contract.immutable = entry.value.as_bool().ok_or_else(|| bad(entry, "must be true or false", ""))?;
        }
        "platforms" => contract.platforms = list(entry, platform, mistakes),
        "size" => contract.most = Some(bytes(entry)?),
        "command" => contract.command = command(entry)?,
        "user" => contract.user = Some(user(entry)?),
        "base" => contract.bases = list(entry, text_glob, mistakes),
        "labels" => contract.labels.extend(read_each(&section(entry)?, metadata_rule, mistakes)),
        "annotations" => contract.annotations.extend(read_each(&section(entry)?, metadata_rule, mistakes)),
        "files" => {
            for part in section(entry)? {
                match part.key {
                    "required" => contract.files.required = list(&part, path_glob, mistakes),
                    "forbidden" => contract.files.forbidden = list(&part, path_glob, mistakes),
                    "only" => contract.files.only = list(&part, path_glob, mistakes),
                    _ => mistakes.push(unknown_key(&part, FILE_KEYS)),
                }
            }
        }
        _ => return Err(unknown_key(entry, KEYS)),
    }
    Ok(())
}

fn mistake_at(text: &SourceText<'_>, at: usize, message: &str, hint: &str) -> ContractError {
    let place = text.place(at);
    ContractError { line: place.line, column: place.column, message: clean(message), hint: clean(hint) }
}

fn mistake(entry: &TomlEntry<'_>, message: &str, hint: &str) -> ContractError {
    mistake_at(entry.text, entry.span.start, message, hint)
}

/// Builds the error for an invalid value. The message is the key followed by `problem`, such as "must be a section".
fn bad(entry: &TomlEntry<'_>, problem: &str, hint: &str) -> ContractError {
    mistake(entry, &format!("`{}` {problem}", entry.key), hint)
}

fn unknown_key(entry: &TomlEntry<'_>, hint: &str) -> ContractError {
    mistake_at(entry.text, entry.key_span.start, &format!("`{}` is not a known key", entry.key), hint)
}

fn section<'a>(entry: &TomlEntry<'a>) -> Parsed<Vec<TomlEntry<'a>>> {
    let hint = format!("write `[{}]` on a line of its own", entry.key);
    entry.entries().ok_or_else(|| bad(entry, "must be a section", &hint))
}

fn string(entry: &TomlEntry<'_>) -> Parsed<String> {
    entry.value.as_str().map(clean).ok_or_else(|| bad(entry, "must be a string in quotes", ""))
}

fn list<T>(entry: &TomlEntry<'_>, read: fn(&TomlEntry<'_>) -> Parsed<T>, mistakes: &mut Vec<ContractError>) -> Vec<T> {
    let items = entry.items();
    if items.is_empty() {
        mistakes.push(bad(entry, "is empty", &format!("remove `{}` if it requires nothing", entry.key)));
    }
    read_each(&items, read, mistakes)
}

fn item_text<'a>(item: &TomlEntry<'a>) -> Parsed<&'a str> {
    item.value.as_str().ok_or_else(|| bad(item, "must be a string in quotes, or a list of them", ""))
}

fn text_glob(item: &TomlEntry<'_>) -> Parsed<Glob> {
    glob(item, Glob::text)
}

fn path_glob(item: &TomlEntry<'_>) -> Parsed<Glob> {
    glob(item, Glob::path)
}

fn glob(item: &TomlEntry<'_>, parse: fn(&str) -> Result<Glob, (usize, String)>) -> Parsed<Glob> {
    let text = item_text(item)?;
    // The 1 skips the opening quote. An escape before the mistake shifts the column slightly.
    parse(text).map_err(|(at, why)| mistake_at(item.text, item.span.start + 1 + at, &format!("`{text}`: {why}"), ""))
}

fn platform(item: &TomlEntry<'_>) -> Parsed<Platform> {
    let text = item_text(item)?;
    let hint = "write `os/architecture`, such as `linux/arm64`";
    match text.split('/').collect::<Vec<_>>()[..] {
        [os, architecture] if !os.is_empty() && !architecture.is_empty() => Ok(Platform::new(os, architecture)),
        _ => Err(mistake(item, &format!("`{text}` is not a platform"), hint)),
    }
}

fn bytes(entry: &TomlEntry<'_>) -> Parsed<u64> {
    let size = match entry.value {
        DeValue::String(text) => size::read(text),
        DeValue::Integer(number) => u64::from_str_radix(number.as_str(), number.radix()).ok(),
        _ => None,
    };
    let hint = "write a number of bytes, or a string such as \"10 MB\", \"1.5 GB\" or \"512 KiB\"";
    size.ok_or_else(|| bad(entry, "is not a size", hint))
}

fn command(entry: &TomlEntry<'_>) -> Parsed<CommandRule> {
    let hint = "write \"required\", \"none\" or \"any\"";
    match string(entry)?.as_str() {
        "required" => Ok(CommandRule::Required),
        "none" => Ok(CommandRule::None),
        "any" => Ok(CommandRule::Any),
        other => Err(mistake(entry, &format!("`{other}` is not a known value of `command`"), hint)),
    }
}

fn user(entry: &TomlEntry<'_>) -> Parsed<UserRule> {
    let text = string(entry)?;
    if text == "not-root" {
        return Ok(UserRule::NotRoot);
    }
    let hint = "write \"not-root\" or a pattern";
    Glob::text(&text).map(UserRule::Matches).map_err(|(_, why)| mistake(entry, &format!("`{text}`: {why}"), hint))
}

fn metadata_rule(entry: &TomlEntry<'_>) -> Parsed<(String, MetadataRule)> {
    let rule = match entry.value {
        DeValue::Boolean(true) => MetadataRule::Present,
        DeValue::Boolean(false) => MetadataRule::Absent,
        DeValue::String(_) => MetadataRule::Matches(text_glob(entry)?),
        DeValue::Table(_) => {
            let hint = format!("put a name with dots in quotes: `\"{}.…\" = true`", entry.key);
            return Err(bad(entry, "is not a complete name", &hint));
        }
        _ => {
            let hint = "write true (must exist), false (must not exist), or a pattern that it must match";
            return Err(bad(entry, "must be true, false or a string in quotes", hint));
        }
    };
    Ok((clean(entry.key), rule))
}
