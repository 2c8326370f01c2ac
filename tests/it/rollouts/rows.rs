//! A table of rollout cases, which run on both the simulator and the lab. Each row combines an update policy with a new
//! image, and gives the expected outcome and final state.

use serde_json::{Value, json};

use crate::support::pull_errors::in_classic_words;

/// One second, in nanoseconds.
const SECOND: u64 = 1_000_000_000;

/// A rollout to a new image, with its expected result.
#[derive(Clone, Copy, Debug)]
pub struct Row {
    pub name: &'static str,
    /// The new image's behaviour, such as `exit:1`.
    pub image: &'static str,
    /// True if the new image is deleted from its registry before a node pulls it.
    pub gone: bool,
    pub replicas: u64,
    /// JSON that is merged into the spec. The default update policy replaces one task at a time, pauses on failure, and
    /// monitors for 1 s.
    pub over: &'static str,
    /// The value of `--settle`, in seconds.
    pub settle: u64,
    /// The change's expected outcome.
    pub outcome: &'static str,
    /// Texts that the failure message must contain.
    pub says: &'static [&'static str],
    /// The expected number of service updates: one for the new image, and one for a rollback unless the engine rolls
    /// back by itself.
    pub updates: usize,
    /// The minimum number of original tasks that survive, on an idle engine.
    pub stay: usize,
    /// The time limit, in simulated seconds.
    pub within: u64,
}

const ROW: Row = Row {
    name: "",
    image: "sleep",
    gone: false,
    replicas: 3,
    over: "{}",
    settle: 0,
    outcome: "done",
    says: &[],
    updates: 1,
    stay: 0,
    within: 60,
};

const ENGINE_WENT_BACK: &str = "Docker rolled the service back";

/// A bad new image that pinnace rolls back.
const BAD: Row = Row { image: "exit:1", outcome: "failed", says: &["(exit 1)"], updates: 2, ..ROW };
/// A bad new image that the engine rolls back.
const BACK: Row = Row { says: &["(exit 1)", ENGINE_WENT_BACK], updates: 1, ..BAD };

/// Returns a health check with a long timeout, for busy machines. A task becomes unhealthy after `retries` failed
/// probes.
fn health(retries: u64) -> Value {
    let check = json!({ "Test": ["CMD-SHELL", "curl -f http://localhost/"], "Interval": SECOND / 2,
        "Timeout": 60 * SECOND, "Retries": retries });
    json!({ "TaskTemplate": { "ContainerSpec": { "Healthcheck": check } } })
}

/// A policy with automatic rollback. Failures are reported late on busy machines, so the monitor period is long.
const ROLLBACK: &str = r#"{"UpdateConfig":{"FailureAction":"rollback","Monitor":20000000000}}"#;

pub const ROWS: &[Row] = &[
    Row { name: "stop-first", ..ROW },
    Row { name: "start-first", over: r#"{"UpdateConfig":{"Order":"start-first"}}"#, ..ROW },
    Row {
        name: "two at once, with a delay",
        replicas: 4,
        over: r#"{"UpdateConfig":{"Parallelism":2,"Delay":1000000000}}"#,
        ..ROW
    },
    Row { name: "all at once", over: r#"{"UpdateConfig":{"Parallelism":0}}"#, ..ROW },
    Row { name: "slowly healthy", image: "healthy-after:2", over: "health", replicas: 2, ..ROW },
    Row { name: "no tasks", replicas: 0, within: 15, ..ROW },
    Row { name: "exit, pause", stay: 1, ..BAD },
    Row { name: "exit, continue", over: r#"{"UpdateConfig":{"FailureAction":"continue"}}"#, ..BAD },
    Row { name: "exit, rollback", over: ROLLBACK, stay: 1, ..BACK },
    Row {
        name: "exit, rollback, start-first",
        over: r#"{"UpdateConfig":{"FailureAction":"rollback","Monitor":20000000000,"Order":"start-first"}}"#,
        stay: 2,
        ..BACK
    },
    Row { name: "no image, pause", gone: true, says: &["No such image", "has no `sha256:"], stay: 2, ..BAD },
    Row {
        name: "no image, rollback",
        gone: true,
        over: ROLLBACK,
        says: &["No such image", "has no `sha256:", ENGINE_WENT_BACK],
        stay: 2,
        ..BACK
    },
    Row {
        name: "crash after the monitor time",
        // The crash comes late enough to follow a continued rollout. If the engine aborts a task's start and pauses,
        // pinnace continues the rollout 10 s after the monitor time.
        image: "exit-after:16:1",
        over: r#"{"UpdateConfig":{"Monitor":500000000}}"#,
        replicas: 1,
        settle: 25,
        says: &["(exit 1)", "after it had started"],
        ..BAD
    },
    Row {
        name: "crash within the monitor time",
        image: "exit-after:2:1",
        over: r#"{"UpdateConfig":{"Monitor":8000000000}}"#,
        ..BAD
    },
    Row { name: "half of them may fail", replicas: 4, over: r#"{"UpdateConfig":{"MaxFailureRatio":0.5}}"#, ..BAD },
    Row {
        name: "unhealthy, rollback",
        image: "unhealthy",
        over: "health-rollback",
        replicas: 2,
        says: &["unhealthy container", ENGINE_WENT_BACK],
        stay: 1,
        ..BACK
    },
    Row { name: "no such program", image: "no-program", says: &["starting container failed"], stay: 1, ..BAD },
];

impl Row {
    /// Returns the service's spec without its name, image and replicas.
    pub fn spec(&self) -> Value {
        let mut spec = json!({
            "Labels": {},
            "TaskTemplate": { "ContainerSpec": { "StopSignal": "SIGKILL" },
                "RestartPolicy": { "Condition": "any", "Delay": SECOND } },
            "Mode": { "Replicated": { "Replicas": self.replicas } },
            "UpdateConfig": { "Parallelism": 1, "FailureAction": "pause", "Monitor": SECOND, "MaxFailureRatio": 0,
                "Order": "stop-first" },
        });
        match self.over {
            // Allow a minute of failed probes, because on a busy machine the task becomes healthy late.
            "health" => lay(&mut spec, &health(120)),
            "health-rollback" => {
                lay(&mut spec, &health(2));
                lay(&mut spec, &serde_json::from_str(ROLLBACK).unwrap());
            }
            over => lay(&mut spec, &serde_json::from_str(over).unwrap()),
        }
        spec
    }

    /// Checks pinnace's JSON output against the row. `errors` holds the task errors that the engine reports for the
    /// service.
    pub fn judge(&self, told: &Value, errors: &[String]) {
        assert_eq!(told["outcome"], self.outcome, "{}: {told:#}", self.name);
        let unit = if self.outcome == "done" { "done" } else { "rolled-back" };
        assert_eq!(told["units"], json!([unit]), "{}", self.name);
        let said = in_classic_words(told["failures"][0]["why"].as_str().unwrap_or_default());
        // If the engine aborts a task's start, its automatic rollback can begin before the image has had a chance to
        // fail.
        let is_broken_off = self.says.contains(&ENGINE_WENT_BACK)
            && errors.iter().any(|error| error.ends_with("context canceled"))
            && !said.contains(self.says[0]);
        let says = if is_broken_off { &["a fault of Docker, not of the image", ENGINE_WENT_BACK] } else { self.says };
        for piece in says {
            assert!(said.contains(piece), "{}: no `{piece}` in `{said}`; the tasks say {errors:#?}", self.name);
        }
        assert!(self.outcome == "done" || !told["failures"][0]["hint"].as_str().unwrap().is_empty(), "{}", self.name);
        let steps = told["steps"].as_array().unwrap();
        let last = if self.settle == 0 { "converge" } else { "settle" };
        assert_eq!(steps.last().unwrap()["step"], last, "{}: {steps:?}", self.name);
        assert!(steps.iter().all(|step| step["seconds"].is_f64()), "{}: {steps:?}", self.name);
    }
}

pub fn errors(tasks: &[Value]) -> Vec<String> {
    tasks.iter().filter_map(|task| task["Status"]["Err"].as_str()).map(str::to_owned).collect()
}

/// Merges `over` into `under`, recursively.
pub fn lay(under: &mut Value, over: &Value) {
    match (under, over) {
        (Value::Object(under), Value::Object(over)) => {
            for (key, value) in over {
                lay(under.entry(key.clone()).or_insert(Value::Null), value);
            }
        }
        (under, over) => *under = over.clone(),
    }
}
