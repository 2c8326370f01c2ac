//! The engine's validation rules for single fields of a service spec.

use std::ops::{Range, RangeInclusive};

use jiff::SignedDuration;
use pinnace_core::text::problem::Problem;
use serde_json::Value;

use super::values_at;

enum Accepted {
    /// The value must be one of these words, or empty.
    Words(&'static [&'static str]),
    /// The value must be one of these words in any letter case, or empty.
    WordsInAnyCase(&'static [&'static str]),
    /// The value must be zero, or at least this number.
    ZeroOrAtLeast(i64, FieldUnit),
    Within(RangeInclusive<f64>),
    Outside(Range<i64>),
    Constraint,
}

#[derive(Clone, Copy)]
enum FieldUnit {
    Nanoseconds,
    NanoCpus,
    Bytes,
}

struct Rule {
    path: &'static str,
    /// The name of the field in a stack file.
    key: &'static str,
    accepted: Accepted,
    hint: &'static str,
}

const fn duration(path: &'static str, key: &'static str) -> Rule {
    Rule { path, key, accepted: Accepted::ZeroOrAtLeast(1, FieldUnit::Nanoseconds), hint: "write `0s` or more" }
}

const fn health_duration(path: &'static str, key: &'static str) -> Rule {
    let accepted = Accepted::ZeroOrAtLeast(1_000_000, FieldUnit::Nanoseconds);
    Rule { path, key, accepted, hint: "write at least `1ms`, for example `10s`" }
}

const fn memory(path: &'static str, key: &'static str) -> Rule {
    let accepted = Accepted::ZeroOrAtLeast(4 << 20, FieldUnit::Bytes);
    Rule { path, key, accepted, hint: "write at least `4M`, with its unit, for example `512M`" }
}

const fn cpus(path: &'static str, key: &'static str) -> Rule {
    Rule {
        path,
        key,
        accepted: Accepted::ZeroOrAtLeast(1_000_000, FieldUnit::NanoCpus),
        hint: "write at least `0.001`",
    }
}

const fn failure_action(path: &'static str, key: &'static str, hint: &'static str) -> Rule {
    Rule { path, key, accepted: Accepted::Words(&["pause", "continue", "rollback"]), hint }
}

/// The checks for single fields. There are none for the numbers in `rollback_config`, which the engine does not check,
/// or for `order`, which the Docker CLI checks itself.
const RULES: [Rule; 21] = [
    Rule {
        path: "/TaskTemplate/RestartPolicy/Condition",
        key: "restart_policy.condition",
        accepted: Accepted::Words(&["any", "on-failure", "none"]),
        hint: "write `any` to always restart, `on-failure` or `none`",
    },
    duration("/TaskTemplate/RestartPolicy/Delay", "restart_policy.delay"),
    duration("/TaskTemplate/RestartPolicy/Window", "restart_policy.window"),
    failure_action(
        "/UpdateConfig/FailureAction",
        "update_config.failure_action",
        "write `rollback`, `pause` or `continue`",
    ),
    failure_action("/RollbackConfig/FailureAction", "rollback_config.failure_action", "write `pause` or `continue`"),
    duration("/UpdateConfig/Delay", "update_config.delay"),
    duration("/UpdateConfig/Monitor", "update_config.monitor"),
    Rule {
        path: "/UpdateConfig/MaxFailureRatio",
        key: "update_config.max_failure_ratio",
        accepted: Accepted::Within(0.0..=1.0),
        hint: "write a number from 0 to 1, for example `0.1` for 10%",
    },
    Rule {
        path: "/EndpointSpec/Mode",
        key: "endpoint_mode",
        accepted: Accepted::Words(&["vip", "dnsrr"]),
        hint: "write `vip` or `dnsrr`",
    },
    memory("/TaskTemplate/Resources/Limits/MemoryBytes", "limits.memory"),
    memory("/TaskTemplate/Resources/Reservations/MemoryBytes", "reservations.memory"),
    cpus("/TaskTemplate/Resources/Limits/NanoCPUs", "limits.cpus"),
    cpus("/TaskTemplate/Resources/Reservations/NanoCPUs", "reservations.cpus"),
    Rule {
        path: "/TaskTemplate/Placement/Constraints",
        key: "placement.constraints",
        accepted: Accepted::Constraint,
        hint: "write `KEY == VALUE` or `KEY != VALUE` without quotes around the value, for example \
               `node.role == worker`; a key may contain letters, digits and `._-`, a value also spaces and `:/*()?+[]\\^$|`",
    },
    health_duration("/TaskTemplate/ContainerSpec/Healthcheck/Interval", "healthcheck.interval"),
    health_duration("/TaskTemplate/ContainerSpec/Healthcheck/Timeout", "healthcheck.timeout"),
    health_duration("/TaskTemplate/ContainerSpec/Healthcheck/StartPeriod", "healthcheck.start_period"),
    health_duration("/TaskTemplate/ContainerSpec/Healthcheck/StartInterval", "healthcheck.start_interval"),
    Rule {
        path: "/TaskTemplate/ContainerSpec/Healthcheck/Retries",
        key: "healthcheck.retries",
        // The engine truncates the number to 32 bits, which makes this range negative.
        accepted: Accepted::Outside(1 << 31..1 << 32),
        hint: "write at most `2147483647`",
    },
    Rule {
        path: "/TaskTemplate/ContainerSpec/Mounts/Type",
        key: "volumes.type",
        accepted: Accepted::WordsInAnyCase(&["volume", "bind", "tmpfs", "npipe", "cluster"]),
        hint: "write `volume`, `bind` or `tmpfs`",
    },
    Rule {
        path: "/TaskTemplate/ContainerSpec/Mounts/BindOptions/Propagation",
        key: "volumes.bind.propagation",
        accepted: Accepted::WordsInAnyCase(&["rprivate", "private", "rshared", "shared", "rslave", "slave"]),
        hint: "write `rprivate`, `private`, `rshared`, `shared`, `rslave` or `slave`",
    },
];

pub(super) fn refusals(spec: &Value) -> Vec<Problem> {
    let mut found = Vec::new();
    for Rule { path, key, accepted, hint } in &RULES {
        for value in values_at(spec, path).into_iter().filter(|value| accepted.excludes(value)) {
            found.push(Problem::new(format!("Docker does not accept `{key}: {}`", accepted.written(value)), *hint));
        }
    }
    found
}

impl Accepted {
    fn excludes(&self, value: &Value) -> bool {
        let word = value.as_str().filter(|word| !word.is_empty());
        match self {
            Self::Words(words) => word.is_some_and(|word| !words.contains(&word)),
            Self::WordsInAnyCase(words) => word.is_some_and(|word| !words.contains(&word.to_lowercase().as_str())),
            Self::ZeroOrAtLeast(least, _) => value.as_i64().is_some_and(|number| number != 0 && number < *least),
            Self::Within(range) => value.as_f64().is_some_and(|number| !range.contains(&number)),
            Self::Outside(range) => value.as_i64().is_some_and(|number| range.contains(&number)),
            Self::Constraint => value.as_str().is_some_and(|text| !is_constraint(text)),
        }
    }

    /// Formats a value from a spec in stack file notation, such as `10s` or `512M`.
    fn written(&self, value: &Value) -> String {
        match (self, value.as_i64()) {
            (Self::ZeroOrAtLeast(_, FieldUnit::Nanoseconds), Some(nanos)) => {
                let sign = if nanos < 0 { "-" } else { "" };
                format!("{sign}{:#}", SignedDuration::from_nanos(nanos).abs()).replace(' ', "")
            }
            (Self::ZeroOrAtLeast(_, FieldUnit::NanoCpus), _) => (value.as_f64().unwrap_or_default() / 1e9).to_string(),
            (Self::ZeroOrAtLeast(_, FieldUnit::Bytes), Some(bytes)) if bytes % (1 << 20) == 0 => {
                format!("{}M", bytes >> 20)
            }
            _ => value.as_str().map_or_else(|| value.to_string(), str::to_owned),
        }
    }
}

fn is_constraint(text: &str) -> bool {
    let is_made_of = |part: &str, signs: &str| part.chars().all(|c| c.is_ascii_alphanumeric() || signs.contains(c));
    let Some((key, value)) = text.split_once("==").or_else(|| text.split_once("!=")) else { return false };
    let (key, value) = (key.trim(), value.trim());
    let is_key =
        key.len() > 1 && key.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_') && is_made_of(key, "._-");
    is_key && !value.is_empty() && is_made_of(value, "._- \t\n\r:/*()?+[]\\^$|")
}
