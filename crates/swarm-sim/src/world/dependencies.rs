//! Simulates dependencies between services: whether a task can reach the service that it needs, and what the task logs
//! otherwise.
//!
//! A scenario declares a [`Dependency`] with the key `uses`. A stack file uses environment variables instead:
//!
//! - `SIM_USES` is the address of the dependency.
//! - `SIM_STARTS` is the number of seconds until a task accepts connections.
//! - With `SIM_SCHEMA=JOB:N`, a task needs a completed run of the service `JOB` with a `SIM_MIGRATES` of at least N. If
//!   `JOB` is a long-running service, its task migrates during startup.
//! - With `SIM_SCHEMA=N`, a migration by any service is enough, so the spec names no service.
//! - With `SIM_KNOWS=N`, a task refuses to start once its own service has migrated beyond N.
//! - With `SIM_DATA_FORMAT=N`, a task converts the service's data during startup. Afterwards, tasks with a lower N fail
//!   to start.

use serde::Deserialize;
use serde_json::json;

use super::World;
use super::images::Behaviour;
use super::model::{NodeDefect, Service, Task, TaskState};
use super::spec::{Spec, list};

/// A service that a client service must be able to reach. The client's tasks crash if the connection fails.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Dependency {
    /// The environment variable that holds the dependency's address, as `HOST:PORT` or as a URL with a host and port.
    pub variable: String,
    #[serde(default)]
    pub logs: LogStyle,
}

/// The format in which a simulated program logs a failed connection.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LogStyle {
    /// A plain line that includes the full address from the environment variable.
    #[default]
    Plain,
    /// The error, followed by a Node.js stack trace. A refused connection names only the virtual IP, not the host.
    Node,
    /// A Python traceback, followed by the error.
    Python,
    /// A JSON line with a Go error, followed by a JSON line about the shutdown.
    Json,
    /// An error that names neither the service nor a connection.
    Vague,
}

pub(super) fn variable<'a>(spec: &'a Spec, name: &str) -> Option<&'a str> {
    spec.container_list("Env").iter().find_map(|entry| entry.as_str()?.strip_prefix(name)?.strip_prefix('='))
}

fn number(spec: &Spec, name: &str) -> Option<u64> {
    variable(spec, name)?.parse().ok()
}

pub(super) fn names_dependency(spec: &Spec) -> bool {
    variable(spec, "SIM_USES").is_some()
}

impl World {
    /// Returns the value of an environment variable in a task's container. The service spec takes precedence over the
    /// image.
    pub(super) fn variable_of<'a>(&'a self, task: &'a Task, name: &str) -> Option<&'a str> {
        variable(&task.spec, name).or_else(|| {
            let image = self.image_of(task, task.runs.as_ref()?)?;
            image.env.iter().find_map(|entry| entry.strip_prefix(name)?.strip_prefix('='))
        })
    }

    pub(super) fn data_format(&self, task: &Task) -> Option<u64> {
        self.variable_of(task, "SIM_DATA_FORMAT")?.parse().ok()
    }

    /// Returns the error that a task logs if a newer version has converted the service's data (`SIM_DATA_FORMAT`).
    pub(super) fn data_error(&self, task: &Task) -> Option<String> {
        let newest = self.data_formats.get(&task.spec.name)?;
        (self.data_format(task)? < *newest).then(|| format!("FATAL unknown data format {newest}"))
    }

    /// Returns the error that a task logs if the database schema is too old (`SIM_SCHEMA`) or too new (`SIM_KNOWS`).
    pub(super) fn schema_error(&self, task: &Task) -> Option<String> {
        if let Some(known) = number(&task.spec, "SIM_KNOWS") {
            let mut earlier = self
                .tasks_of(&task.service)
                .filter(|run| run.created < task.created && self.has_migrated_at_start(run));
            let is_ahead = earlier.any(|run| number(&run.spec, "SIM_MIGRATES") > Some(known));
            return is_ahead.then(|| "Error: the database has a migration that this version lacks".to_owned());
        }
        let schema = variable(&task.spec, "SIM_SCHEMA")?;
        let (job, version) = schema.split_once(':').map_or((None, schema), |(job, version)| (Some(job), version));
        let jobs = self.services.values().filter(|service| job.is_none_or(|job| job == service.spec.name));
        let runs = jobs.flat_map(|job| self.tasks_of(&job.id));
        let newest = runs
            .filter(|run| run.state == TaskState::Complete || self.has_migrated_at_start(run))
            .filter_map(|run| number(&run.spec, "SIM_MIGRATES"))
            .max();
        (newest < version.parse().ok()).then(|| "ERROR: relation \"orders\" does not exist".to_owned())
    }

    fn has_migrated_at_start(&self, task: &Task) -> bool {
        let end = if task.is_alive() { self.now } else { task.since };
        let done = task.started.zip(number(&task.spec, "SIM_STARTS"));
        let is_server = variable(&task.spec, "SIM_BEHAVIOUR").is_none_or(|behaviour| !behaviour.starts_with("exit"));
        is_server && done.is_some_and(|(started, seconds)| end >= started + seconds * super::time::SECOND)
    }

    /// Returns the error that a task logs if its dependency is unreachable. `None` if the connection works, or the task
    /// has no dependency.
    pub(super) fn connection_error(&self, task: &Task) -> Option<String> {
        let dependency = self.dependencies.get(&task.spec.name)?;
        let url = variable(&task.spec, &dependency.variable)?;
        let (host, port) = url.rsplit("://").next()?.rsplit('@').next()?.split('/').next()?.split_once(':')?;
        if self.defect_under(task) == Some(NodeDefect::Isolated) {
            return Some(format!("FATAL connection to server at \"{host}\", port {port} failed: timeout expired"));
        }
        let mut refused_at = None;
        if let Some((service, address)) = self.resolve(task, host) {
            for server in self.tasks_of(&service.id).filter(|server| server.state == TaskState::Running) {
                let has_port = variable(&server.spec, "PORT").is_none_or(|own| own == port);
                let has_started =
                    self.now >= server.since + number(&server.spec, "SIM_STARTS").unwrap_or(0) * super::time::SECOND;
                if server.is_listening && has_started && has_port && self.behaviour(server) != Behaviour::Answers(0) {
                    return None;
                }
                refused_at = Some(address);
            }
        }
        Some(dependency.logs.error(url, host, port, refused_at))
    }

    /// Resolves a service name or alias on the task's networks. Returns the service and its address on the shared
    /// network.
    fn resolve<'a>(&'a self, task: &Task, host: &'a str) -> Option<(&'a Service, &'a str)> {
        let own = list(&task.spec.value["TaskTemplate"]["Networks"]);
        for service in self.services.values() {
            for network in list(&service.spec.value["TaskTemplate"]["Networks"]) {
                let is_named = service.spec.name == host || list(&network["Aliases"]).iter().any(|alias| alias == host);
                if is_named && own.iter().any(|own| own["Target"] == network["Target"]) {
                    let vip = service.vips.iter().find(|(id, _)| network["Target"] == *id);
                    return Some((service, vip.map_or(host, |(_, address)| address.trim_end_matches("/24"))));
                }
            }
        }
        None
    }
}

impl LogStyle {
    /// Formats a connection error in this style. `refused_at` is the address that refused the connection, or `None` if
    /// the name did not resolve.
    fn error(self, url: &str, host: &str, port: &str, refused_at: Option<&str>) -> String {
        let error = match (self, refused_at) {
            (Self::Plain, Some(_)) => "Connection refused".to_owned(),
            (Self::Plain, None) => "Name does not resolve".to_owned(),
            (Self::Node, Some(address)) => format!("connect ECONNREFUSED {address}:{port}"),
            (Self::Node, None) => format!("getaddrinfo ENOTFOUND {host}"),
            (Self::Python, Some(_)) => format!("Error 111 connecting to {host}:{port}. Connection refused."),
            (Self::Python, None) => format!("Error -2 connecting to {host}:{port}. Name or service not known."),
            (Self::Json, Some(address)) => format!("dial tcp {address}:{port}: connect: connection refused"),
            (Self::Json, None) => format!("dial tcp: lookup {host} on 127.0.0.11:53: no such host"),
            (Self::Vague, _) => "Cannot read properties of null (reading 'get')".to_owned(),
        };
        match self {
            Self::Vague => format!("TypeError: {error}"),
            Self::Plain => format!("FATAL cannot reach {url}: {error}\nshutting down"),
            Self::Node => format!(
                "Error: {error}\n    at Socket.onError (/app/lib/client.js:88:17)\n    \
                 at emitErrorNT (node:internal/streams/destroy:169:8)\n\nNode.js v22.11.0"
            ),
            Self::Python => format!(
                "Traceback (most recent call last):\n  File \"/app/client.py\", line 41, in connect\n    \
                 raise ConnectionError(self._error_message(e))\nConnectionError: {error}"
            ),
            Self::Json => format!(
                "{}\n{}",
                json!({ "level": "error", "caller": "app/main.go:57", "msg": "cannot connect", "error": error }),
                json!({ "level": "info", "caller": "app/main.go:92", "msg": "shutting down" })
            ),
        }
    }
}
