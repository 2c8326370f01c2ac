//! Formats a command's JSON output. Suggested commands get the options that the user gave to select the cluster.

use pinnace_core::text::invocation::Invocation;
use pinnace_core::text::json_object::ObjectMembers;
use serde::{Serialize, Serializer};
use serde_json::value::{RawValue, to_raw_value};

/// A whole document of `--json` output. Only `cli/json_schema.rs` implements this, so that the schema lacks no document.
pub trait JsonDocument: Serialize {}

/// Formats `value` as indented JSON. Suggested commands in fields named `hint` or `command` get the options of
/// `invocation`, such as `--context prod`.
pub(super) fn format(value: &impl Serialize, invocation: &Invocation) -> serde_json::Result<String> {
    if invocation.options.is_empty() {
        return serde_json::to_string_pretty(value);
    }
    let invocation = &invocation.for_json();
    serde_json::to_string_pretty(&WithCompletedCommands { field: "", value: &to_raw_value(value)?, invocation })
}

/// A JSON value whose suggested commands get the options of `invocation`, such as `--context prod`, when the value is
/// serialized.
struct WithCompletedCommands<'a> {
    /// The name of the field that holds the value. Empty for the whole document, and for an item of an array.
    field: &'a str,
    value: &'a RawValue,
    invocation: &'a Invocation,
}

impl Serialize for WithCompletedCommands<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let (json, invocation) = (self.value.get(), self.invocation);
        if let Ok(ObjectMembers(fields)) = serde_json::from_str(json) {
            let completed =
                fields.iter().map(|(field, value)| (field, WithCompletedCommands { field, value, invocation }));
            return serializer.collect_map(completed);
        }
        if let Ok(items) = serde_json::from_str::<Vec<&RawValue>>(json) {
            return serializer.collect_seq(items.into_iter().map(|value| WithCompletedCommands {
                field: "",
                value,
                invocation,
            }));
        }
        match (self.field, serde_json::from_str::<String>(json)) {
            ("hint", Ok(hint)) => invocation.sentence(&hint).serialize(serializer),
            ("command", Ok(command)) => invocation.complete(&command).serialize(serializer),
            _ => self.value.serialize(serializer),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[derive(Serialize)]
    struct Unsorted {
        why: &'static str,
        seconds: f64,
        next: Value,
        empty: Value,
    }

    #[test]
    fn only_suggested_commands_change() {
        let document = |command: &str| Unsorted {
            why: "`pinnace status` failed\n",
            seconds: 0.1 + 0.2,
            next: json!([{"command": command, "hint": format!("run `{command}`")}, {"command": ["pinnace"], "hint": null}]),
            empty: json!({"array": [], "object": {}}),
        };
        let invocation = Invocation { sudo: Some("sudo".into()), ..Invocation::of_cluster("prod") };
        assert_eq!(
            format(&document("pinnace why api"), &invocation).unwrap(),
            serde_json::to_string_pretty(&document("pinnace why api --context prod")).unwrap()
        );
    }
}
