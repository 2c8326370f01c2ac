//! The parser for pin documents. It never fails: what cannot be used becomes a [`PinError`] with its position.

use std::ops::Range;

use toml::Spanned;
use toml::de::{DeString, DeTable, DeValue};

use super::{PinDoc, PinError, PinScope};
use crate::plan::finding::{Code, Severity};
use crate::text::fuzzy::did_you_mean;

/// The keys at the top of a document.
const KEYS: &[&str] =
    &["image", "floating", "base", "contract", "postgres_version", "spock_version", "node", "service"];
/// Versions and further sections belong at the top only.
const KEYS_IN_SECTION: &[&str] = &["image", "floating", "base", "contract"];
/// The hint for an unknown key at the top of a document.
const KNOWN: &str = "use `image`, `postgres_version`, `spock_version`, `floating`, `base`, `contract`, `[node.NAME]` or `[service.NAME]`";
/// The hint for an unknown key in a section.
const KNOWN_IN_SECTION: &str =
    "use `image`, `floating`, `base` (the image it is built on) or `contract` (rules it must keep) in a section";

/// The most passes that look for lines without a value.
const PASSES: usize = 4;

/// Parses a pin document. Mistakes are collected in `slips`.
pub fn read(text: &str) -> PinDoc {
    let mut doc = PinDoc::default();
    if let Some((what, hint)) = other_kind(text) {
        doc.slip(
            0..text.find('\n').unwrap_or(text.len()),
            Code::PinSyntax,
            format!("this is {what}, not a pin document"),
            hint,
        );
        doc.slips[0].line = 1;
        return doc;
    }
    let text = &without_bare_keys(text, &mut doc);
    let (table, errors) = DeTable::parse_recoverable(text);
    for error in errors {
        let at = error.span().unwrap_or(text.len()..text.len());
        doc.slip(at, Code::PinSyntax, error.message().trim().to_owned(), "");
    }
    let mut unknown = Vec::new();
    for (key, value) in table.get_ref() {
        let name: &str = key.get_ref();
        match (name, value.get_ref()) {
            ("postgres_version", DeValue::String(version)) => doc.postgres_version = filled(version),
            ("spock_version", DeValue::String(version)) => doc.spock_version = filled(version),
            ("postgres_version" | "spock_version", _) => {
                doc.slip(value.span(), Code::PinSyntax, format!("`{name}` must be a string in quotes"), "");
            }
            ("node", DeValue::Table(members)) => doc.section(members, PinScope::Member),
            ("service", DeValue::Table(services)) => doc.section(services, PinScope::Service),
            ("node" | "service", _) => {
                let hint = format!("write `[{name}.NAME]`, and `image = \"…\"` below it");
                doc.slip(key.span(), Code::PinSyntax, format!("`{name}` must be a section with a name"), &hint);
            }
            _ => {
                if !doc.field(&PinScope::Group, name, value) {
                    unknown.push((key, value));
                }
            }
        }
    }
    for (key, value) in unknown {
        doc.unknown(&PinScope::Group, key, value);
    }
    doc.slips.sort_by_key(|slip| slip.at.start);
    let (mut line, mut counted) = (1, 0);
    for slip in &mut doc.slips {
        line += text.get(counted..slip.at.start).unwrap_or_default().matches('\n').count();
        (slip.line, counted) = (line, slip.at.start);
    }
    doc
}

/// Recognises what is taken for pins by mistake; returns what it is, and a hint. None of them is TOML.
fn other_kind(text: &str) -> Option<(&'static str, &'static str)> {
    let start = text.trim_start().get(..5).unwrap_or_default().to_ascii_lowercase();
    let is_stack = || text.lines().any(|line| line.split('#').next().unwrap_or_default().trim_end() == "services:");
    let found = if start == "http/" {
        ("an HTTP answer with its headers", "save only its body: use `curl` without `-i`")
    } else if start.starts_with('<') {
        ("a web page", "a sign-in page or an error page may have answered: look at the file")
    } else if is_stack() {
        (
            "a stack file",
            "deploy it with `docker stack deploy`; a pin is `[service.NAME]` with `image = \"…\"` below it",
        )
    } else {
        return None;
    };
    DeTable::parse(text).is_err().then_some(found)
}

/// Blanks out lines that consist of a key only, and reports each. Every line looks like that while it is
/// typed, and the parser reads nothing after it.
fn without_bare_keys(text: &str, doc: &mut PinDoc) -> String {
    let mut text = text.to_owned();
    // One pass reports all of them; another is needed only if that changed what the parser makes of the rest.
    for _ in 0..PASSES {
        let (_, errors) = DeTable::parse_recoverable(&text);
        let bare = errors.iter().filter(|error| error.message().starts_with("key with no value"));
        let mut lines: Vec<_> = bare.map(|error| line_around(&text, error.span().map_or(0, |at| at.start))).collect();
        lines.dedup();
        lines.retain(|line| !line.is_empty());
        if lines.is_empty() {
            break;
        }
        for line in lines {
            text.replace_range(line.clone(), &" ".repeat(line.len()));
            doc.slip(line, Code::PinSyntax, "a key without a value: `=` is missing".into(), "");
        }
    }
    text
}

/// Returns the byte range of the line that contains a byte, without its line feed.
fn line_around(text: &str, at: usize) -> Range<usize> {
    let at = at.min(text.len());
    let start = text[..at].rfind('\n').map_or(0, |line| line + 1);
    let end = text[at..].find('\n').map_or(text.len(), |line| at + line);
    start..end
}

fn filled(text: &str) -> Option<String> {
    let text = text.trim();
    (!text.is_empty()).then(|| text.to_owned())
}

impl PinDoc {
    fn slip(&mut self, at: Range<usize>, code: Code, message: String, hint: &str) {
        self.slips.push(PinError { at, line: 0, severity: Severity::Error, code, message, hint: hint.to_owned() });
    }

    /// Reports an unknown key, after the known ones beside it were read. It is an error if it may stand for something: it is
    /// nearly a known key, or a section, or in the place of a pin.
    fn unknown(&mut self, scope: &PinScope, key: &Spanned<DeString<'_>>, value: &Spanned<DeValue<'_>>) {
        let name: &str = key.get_ref();
        let (keys, hint, has_pin) = match scope {
            PinScope::Group => (KEYS, KNOWN, !self.pins.is_empty()),
            _ => (KEYS_IN_SECTION, KNOWN_IN_SECTION, self.pins.contains_key(scope)),
        };
        let is_section = match value.get_ref() {
            DeValue::Array(items) => items.iter().any(|item| item.get_ref().is_table()),
            other => other.is_table(),
        };
        let meant = did_you_mean(name, keys.iter().copied());
        self.slips.push(PinError {
            at: key.span(),
            line: 0,
            severity: if meant.is_some() || is_section || !has_pin { Severity::Error } else { Severity::Warning },
            code: Code::PinUnknown,
            message: format!("`{name}` is not a known {}", if is_section { "section" } else { "key" }),
            hint: meant.unwrap_or_else(|| hint.to_owned()),
        });
    }

    fn section(&mut self, table: &DeTable<'_>, make: fn(String) -> PinScope) {
        for (name, value) in table {
            let key = make(name.get_ref().to_string());
            self.headers.insert(key.clone(), name.span());
            let DeValue::Table(inner) = value.get_ref() else {
                self.slip(
                    value.span(),
                    Code::PinSyntax,
                    format!("`{}` must be a section with an `image`", name.get_ref()),
                    "",
                );
                continue;
            };
            let unknown: Vec<_> =
                inner.iter().filter(|(field, value)| !self.field(&key, field.get_ref(), value)).collect();
            for (field, value) in unknown {
                self.unknown(&key, field, value);
            }
        }
    }

    /// Reads a key that is valid at the top and in every section. Returns `false` for any other key.
    fn field(&mut self, key: &PinScope, name: &str, value: &Spanned<DeValue<'_>>) -> bool {
        match (name, value.get_ref()) {
            ("image", DeValue::String(image)) => {
                self.place.insert(key.clone(), value.span());
                self.pins.extend(filled(image).map(|image| (key.clone(), image)));
            }
            ("base", DeValue::String(base)) => self.rules.entry(key.clone()).or_default().base = filled(base),
            ("contract", DeValue::String(name)) => self.rules.entry(key.clone()).or_default().contract = filled(name),
            ("floating", DeValue::Boolean(floating)) => {
                self.rules.entry(key.clone()).or_default().floating = Some(*floating);
            }
            ("image" | "base" | "contract", _) => {
                self.slip(value.span(), Code::PinSyntax, format!("`{name}` must be a string in quotes"), "");
            }
            ("floating", _) => self.slip(value.span(), Code::PinSyntax, "`floating` must be true or false".into(), ""),
            _ => return false,
        }
        true
    }
}
