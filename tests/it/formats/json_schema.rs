//! Generates `docs/reference/schema.json`, and the table of documents in the manual's page on JSON.

use std::fmt::Write as _;

use regex::Regex;
use serde_json::Value;

use crate::sources::{read, root};

/// Turns the doc comments in a schema into single lines without rustdoc's links.
fn tidy(value: &mut Value, link: &Regex) {
    match value {
        Value::Array(entries) => entries.iter_mut().for_each(|entry| tidy(entry, link)),
        Value::Object(fields) => {
            if let Some(Value::String(text)) = fields.get_mut("description") {
                *text = link
                    .replace_all(text, "$1")
                    .replace("`None`", "`null`")
                    .split_whitespace()
                    .collect::<Vec<_>>()
                    .join(" ");
            }
            fields.values_mut().for_each(|field| tidy(field, link));
        }
        _ => {}
    }
}

/// Formats a schema with one line for each key or variant of a type, so that a search finds the whole entry.
fn format(value: &Value, depth: usize) -> String {
    let indent = "  ".repeat(depth);
    let (lines, [open, close]): (Vec<String>, _) = match value {
        Value::Object(fields) if depth < 4 => (
            fields
                .iter()
                .map(|(key, field)| format!("{}: {}", Value::from(&**key), format(field, depth + 1)))
                .collect(),
            ['{', '}'],
        ),
        Value::Array(entries) if depth < 4 && entries.iter().any(Value::is_object) => {
            (entries.iter().map(Value::to_string).collect(), ['[', ']'])
        }
        _ => return value.to_string(),
    };
    format!("{open}\n{indent}  {}\n{indent}{close}", lines.join(&format!(",\n{indent}  ")))
}

#[test]
fn the_reference_has_the_schema_of_every_document() {
    const FILE: &str = "docs/reference/schema.json";
    let mut schema = pinnace::cli::json_schema();
    tidy(&mut schema, &Regex::new(r"\[(`[^`]+`)\](\([^)]*\))?").unwrap());
    let text = format(&schema, 0) + "\n";
    assert_eq!(serde_json::from_str::<Value>(&text).unwrap(), schema);
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(root().join(FILE), &text).unwrap();
    }
    assert!(read(FILE).unwrap() == text, "{FILE} is old; run UPDATE=1 cargo test --test it formats");

    let mut table = "| output of | type in the schema |\n|---|---|\n".to_owned();
    for document in schema["anyOf"].as_array().unwrap() {
        let (list, named) = document.get("items").map_or(("", document), |item| ("a list of ", item));
        let name = named["$ref"].as_str().unwrap().trim_start_matches("#/$defs/");
        let _ = writeln!(table, "| {} | {list}`{name}` |", document["title"].as_str().unwrap());
    }
    super::docs::block("docs/reference/json.md", "documents", &table);
}
