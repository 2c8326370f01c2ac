//! The service settings whose values cannot be secret, so that pinnace may show how a deploy changed them.

use std::time::Duration;

use pinnace_core::swarm::{CONSTRAINTS, CPU_LIMIT, MEMORY_LIMIT, SettingChange};
use pinnace_core::text::passwords::without_passwords;
use pinnace_core::text::sanitize::clean;
use serde::Deserialize as _;
use serde_json::Value;

use super::amounts::AMOUNTS;

/// The settings whose values are safe to show, as pairs of JSON path and label. A setting that pinnace lists under its
/// own name, such as the user, has an empty label.
const PLAIN: [(&str, &str); 11] = [
    ("/TaskTemplate/Resources/Limits/Pids", "processes"),
    ("/TaskTemplate/ContainerSpec/Healthcheck/Retries", "retries"),
    ("/TaskTemplate/ContainerSpec/User", ""),
    ("/TaskTemplate/ContainerSpec/Dir", ""),
    ("/TaskTemplate/ContainerSpec/ReadOnly", ""),
    ("/TaskTemplate/ContainerSpec/StopSignal", ""),
    ("/TaskTemplate/RestartPolicy/Condition", "condition"),
    ("/TaskTemplate/RestartPolicy/MaxAttempts", "attempts"),
    ("/TaskTemplate/LogDriver/Name", ""),
    ("/TaskTemplate/Placement/MaxReplicas", ""),
    (CONSTRAINTS, ""),
];

/// The durations that are safe to show, as pairs of path and label. The spec stores them in nanoseconds.
const DURATIONS: [(&str, &str); 5] = [
    ("/TaskTemplate/ContainerSpec/Healthcheck/Interval", "interval"),
    ("/TaskTemplate/ContainerSpec/Healthcheck/Timeout", "timeout"),
    ("/TaskTemplate/ContainerSpec/Healthcheck/StartPeriod", "start period"),
    ("/TaskTemplate/ContainerSpec/StopGracePeriod", ""),
    ("/TaskTemplate/RestartPolicy/Delay", "delay"),
];

const COMMANDS: [&str; 2] = ["/TaskTemplate/ContainerSpec/Command", "/TaskTemplate/ContainerSpec/Args"];
const UNITS: [&str; 13] = ["k", "kb", "kib", "m", "mb", "mib", "g", "gb", "gib", "ms", "s", "min", "h"];

/// Returns the label and value of each setting in `part` that is safe to show. `path` is the part's location in the
/// spec. From a command, only sizes and durations are included.
pub(super) fn of_part(path: &str, part: &Value) -> Vec<(String, String)> {
    let value = |setting: &str| part.pointer(setting.strip_prefix(path)?);
    let number = |setting: &str| value(setting)?.as_u64().filter(|number| *number > 0);
    let amounts = AMOUNTS.iter().filter_map(|amount| Some((amount.word, (amount.describe)(number(amount.path)?))));
    let durations = DURATIONS
        .into_iter()
        .filter_map(|(setting, name)| Some((name, format!("{:?}", Duration::from_nanos(number(setting)?)))));
    let plain = PLAIN.into_iter().filter_map(|(setting, name)| Some((name, text(value(setting)?)?)));
    let options = COMMANDS
        .into_iter()
        .filter_map(|setting| Vec::deserialize(value(setting)?).ok())
        .flat_map(|words| sized_options(&words));
    amounts.chain(durations).chain(plain).map(|(name, value)| (name.to_owned(), value)).chain(options).collect()
}

/// Finds options with a size or duration in a command line, such as `--maxmemory 256mb` and `shared_buffers=128MB`. Any
/// other argument may be a password.
fn sized_options(command: &[String]) -> Vec<(String, String)> {
    let line = without_passwords(command).join(" ");
    let words: Vec<&str> = line.split_whitespace().collect();
    let apart = words.windows(2).map(|pair| (pair[0], pair[1])).filter(|(name, _)| name.starts_with("--"));
    let all = apart.chain(words.iter().filter_map(|word| word.split_once('=')));
    let is_name =
        |name: &str| name.len() <= 40 && name.chars().all(|sign| sign.is_ascii_alphabetic() || "-_.".contains(sign));
    let has_unit = |value: &str| {
        let unit = value.trim_start_matches(|sign: char| sign.is_ascii_digit());
        (1..=5).contains(&(value.len() - unit.len())) && UNITS.contains(&unit.to_lowercase().as_str())
    };
    let shown = all.filter(|(name, value)| is_name(name) && has_unit(value));
    shown.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// Formats a setting for display. Returns `None` for a value that means "not set", such as 0 or false.
fn text(value: &Value) -> Option<String> {
    let text = match value {
        Value::String(text) => clean(text),
        Value::Array(list) => list.iter().filter_map(text).collect::<Vec<_>>().join(" and "),
        Value::Bool(true) => "on".to_owned(),
        Value::Number(number) if number.as_u64() != Some(0) => number.to_string(),
        _ => String::new(),
    };
    (!text.is_empty()).then_some(text)
}

pub(super) fn changes(path: &str, before: &Value, after: &Value) -> Vec<SettingChange> {
    let sides = [of_part(path, before), of_part(path, after)];
    SettingChange::between(
        sides.each_ref().map(|side| side.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect()),
    )
}

pub(super) fn lowers_limit(path: &str, before: &Value, after: &Value) -> bool {
    [MEMORY_LIMIT, CPU_LIMIT].into_iter().filter_map(|limit| limit.strip_prefix(path)).any(|limit| {
        let amount =
            |part: &Value| part.pointer(limit).and_then(Value::as_u64).filter(|amount| *amount > 0).unwrap_or(u64::MAX);
        amount(after) < amount(before)
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_values_that_cannot_be_secret_are_shown() {
        let limit = |mib: u64| json!({"Limits": {"MemoryBytes": mib << 20}});
        let check =
            |password: &str, timeout: u64| json!({"Test": ["CMD", "ping", password], "Timeout": timeout * 1_000_000});
        let redis = |password: &str, limit: &str| json!(["--requirepass", password, "--maxmemory", limit]);
        for (path, before, after, expected, is_lower) in [
            ("/TaskTemplate/Resources", limit(256), limit(80), "memory: 256 MiB, 80 MiB", true),
            ("/TaskTemplate/Resources", limit(0), limit(80), "memory: none, 80 MiB", true),
            ("/TaskTemplate/Resources", limit(80), Value::Null, "memory: 80 MiB, none", false),
            ("/TaskTemplate/ContainerSpec/Healthcheck", check("a", 5000), check("b", 500), "timeout: 5s, 500ms", false),
            ("/TaskTemplate/ContainerSpec/User", json!("app"), json!("root"), ": app, root", false),
            (CONSTRAINTS, json!([]), json!(["a==1", "b==2"]), ": none, a==1 and b==2", false),
            ("/TaskTemplate/ContainerSpec/Args", json!(["a"]), json!(["b"]), "", false),
            (COMMANDS[1], redis("1234", "256mb"), redis("5678", "512kb"), "--maxmemory: 256mb, 512kb", false),
            (COMMANDS[1], redis("12m", "1g"), redis("34m", "1g"), "", false),
            (COMMANDS[0], json!(["-c", "work_mem=4MB"]), json!(["-c", "work_mem=64kB"]), "work_mem: 4MB, 64kB", false),
        ] {
            let found = changes(path, &before, &after);
            let said: Vec<_> = found.iter().map(|it| format!("{}: {}, {}", it.setting, it.before, it.after)).collect();
            assert_eq!((said.join("; ").as_str(), lowers_limit(path, &before, &after)), (expected, is_lower));
        }
    }
}
