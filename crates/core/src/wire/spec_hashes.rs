//! Plans as they are printed. A hash of a spec covers the values of its variables, so whoever knows the rest of the spec can test a
//! guessed password against it. Only saved plans and the journal are read back, and only they keep those hashes.

use serde::Serialize;
use serde_json::{Value, json};

/// The keys under which a plan has the hash of a spec, or of a part of one.
const HASH_KEYS: [&str; 6] = ["rest", "spec", "labelled", "template", "outer", "text"];
/// The number of digits of the shortest such hash.
const MIN_DIGITS: usize = 32;
const PLACEHOLDER: &str = "redacted";

/// Returns the JSON of a plan or a change's record, with a placeholder for each hash of a spec.
///
/// It works on the stored form, so that it also reaches the steps and keys of a newer version.
pub fn without_spec_hashes(plan: &impl Serialize) -> Value {
    let mut value = json!(plan);
    redact(&mut value);
    value
}

fn redact(value: &mut Value) {
    match value {
        Value::Array(entries) => entries.iter_mut().for_each(redact),
        Value::Object(fields) => {
            for (key, field) in fields {
                if HASH_KEYS.contains(&key.as_str()) && field.as_str().is_some_and(is_hash) {
                    *field = PLACEHOLDER.into();
                } else {
                    redact(field);
                }
            }
        }
        _ => {}
    }
}

fn is_hash(text: &str) -> bool {
    text.len() >= MIN_DIGITS && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}
