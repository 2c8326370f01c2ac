//! Parses the log lines in which Patroni reports who leads, in plain text or JSON.

use serde_json::Value;

use crate::time::Time;

/// The prefixes of Patroni's messages about leadership. In a JSON log, the message is found by its prefix, because
/// fields can be renamed and PostgreSQL's statements may quote any text.
const BEGINNINGS: [&str; 6] =
    ["no action", "Lock owner: ", "promoted self to", "PAUSE: ", FAILSAFE, "acquired session lock"];
const FAILSAFE: &str = "continue to run as a leader because failsafe mode is enabled";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PatroniLogLine {
    pub(super) at: Time,
    pub(super) task: Option<String>,
    /// Whether the member that logged the line holds the leader lock; `None` if no member does.
    pub(super) leads: Option<bool>,
    pub(super) is_paused: bool,
    pub(super) is_failsafe: bool,
}

impl PatroniLogLine {
    /// Parses a line of a task's log. Returns `None` unless the line is a message from Patroni about leadership.
    pub fn read(text: &str, at: Time, task: Option<String>) -> Option<Self> {
        let json = text.trim_start().starts_with('{').then(|| serde_json::from_str::<Value>(text).ok()).flatten();
        let message = match &json {
            Some(json) => {
                let mut texts = json.as_object()?.values().filter_map(Value::as_str);
                texts.find(|text| BEGINNINGS.iter().any(|beginning| text.starts_with(beginning)))?
            }
            None => text.split_once("INFO")?.1,
        };
        let owner = message.split_once("Lock owner: ").and_then(|(_, rest)| rest.split_once("; I am "));
        let is_failsafe = message.contains(FAILSAFE);
        let leads = match owner {
            Some(("None", _)) => None,
            Some((owner, own)) => Some(own.split('"').next().map(str::trim_end) == Some(owner)),
            None if is_failsafe || message.contains("leader with the lock") || message.contains("promoted self to") => {
                Some(true)
            }
            None if message.contains("a secondary") && message.contains("following") => Some(false),
            None => return None,
        };
        Some(Self { at, task, leads, is_paused: message.contains("PAUSE: "), is_failsafe })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_says_the_same_whatever_its_fields_are_called() {
        for (line, leads) in [
            (r#"{"asctime": "2026", "levelname": "INFO", "message": "Lock owner: a; I am a"}"#, Some(Some(true))),
            (r#"{"msg": "Lock owner: a; I am b", "level": "INFO"}"#, Some(Some(false))),
            (r#"{"message": "no action. I am (a), the leader with the lock"}"#, Some(Some(true))),
            (r#"{"message": "Lock owner: None; I am a"}"#, Some(None)),
            (r#"{"error_severity": "INFO", "message": "statement: select 'the leader with the lock'"}"#, None),
        ] {
            assert_eq!(PatroniLogLine::read(line, Time(0), None).map(|line| line.leads), leads, "{line}");
        }
    }
}
