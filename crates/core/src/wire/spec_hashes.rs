//! Removes the hashes of service specs from plans before the plans are printed.
//!
//! A spec's hash covers the values of environment variables, so anybody who knows the rest of the spec could test a
//! guessed password against the hash. Only saved plans and the journal keep the hashes, because only they are read
//! back.

use schemars::JsonSchema;
use serde::Serialize;
use serde_json::{Value, json};

use crate::plan::Plan;

/// The JSON keys under which a plan stores the hash of a service spec, or of a part of a spec.
const HASH_KEYS: [&str; 6] = ["rest", "spec", "labelled", "template", "outer", "text"];
/// The length in hexadecimal digits of the shortest spec hash.
const MIN_DIGITS: usize = 32;
const PLACEHOLDER: &str = "redacted";

/// A plan as commands print it. The hashes in `rest`, `spec`, `labelled`, `template`, `outer` and `text` are replaced
/// by the string `redacted`. To compare two plans, use their `id`.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct PrintedPlan(#[schemars(with = "Plan")] Value);

impl PrintedPlan {
    pub fn of(plan: &Plan) -> Self {
        Self(without_spec_hashes(plan))
    }
}

/// Returns the JSON of a plan or a change record, with each spec hash replaced by a placeholder.
///
/// The replacement works on the serialized form, so that it also covers steps and keys written by a newer version of
/// pinnace.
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
