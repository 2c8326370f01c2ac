//! The client for the conformance scenarios. It sends plain HTTP requests, and uses none of pinnace's code.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use http::Request;
use http_body_util::{BodyExt as _, Full};
use hyper_util::rt::TokioIo;
use serde_json::{Value, json};
use swarm_sim::{Recipe, ServerKind, Sim, connect, parse_time};
use tokio::net::UnixStream;

use super::setup::{self, LabTarget, Private};

#[derive(Clone)]
enum Way {
    Sim(Arc<Sim>),
    Real(String),
}

/// An engine under test, with the transcript of its observations.
#[derive(Clone)]
pub struct Target {
    way: Way,
    registry: String,
    pub private: Private,
    suffix: String,
    seen: Arc<Mutex<String>>,
    names: Arc<Mutex<BTreeMap<String, String>>>,
    made: Arc<Mutex<Vec<String>>>,
}

pub struct Reply {
    pub status: u16,
    pub body: Value,
    pub text: String,
}

impl Reply {
    /// Formats the reply as one transcript line.
    pub fn line(&self) -> String {
        match self.body.get("message").and_then(Value::as_str) {
            Some(message) => format!("{} {message}", self.status),
            None => format!("{} {}", self.status, if self.text.len() > 300 { "…" } else { self.text.trim() }),
        }
    }
}

impl Target {
    pub fn simulated(engine: &str) -> Self {
        let (sim, private) = setup::simulated(engine);
        Self::new(Way::Sim(sim), setup::REGISTRY, private, "0".to_owned())
    }

    pub fn real(lab: &LabTarget) -> Self {
        let suffix = uuid::Uuid::now_v7().simple().to_string();
        Self::new(Way::Real(lab.socket.clone()), &lab.registry, lab.private.clone(), suffix[20..].to_owned())
    }

    fn new(way: Way, registry: &str, private: Private, suffix: String) -> Self {
        let registry = registry.to_owned();
        let names = [(registry.clone(), "REGISTRY"), (private.host.clone(), "PRIVATE")];
        let names = names.map(|(own, name)| (own, name.to_owned()));
        let names = Arc::new(Mutex::new(names.into()));
        Self { way, registry, private, suffix, seen: Arc::default(), names, made: Arc::default() }
    }

    /// Pushes a new, unique image to the registry that requires credentials.
    pub fn push_private(&self, tag: &str) -> String {
        let own = format!("{tag}-{}", self.suffix);
        let text = format!("{}/conf/private:{own}", self.private.host);
        match &self.way {
            Way::Sim(sim) => sim.with(|world| {
                let recipe = Recipe { salt: own.clone(), ..Recipe::default() };
                world.registries.get_mut(&self.private.host).unwrap().push("conf/private", &own, &recipe);
            }),
            Way::Real(_) => {
                let login = format!("{}:{}", self.private.user, self.private.password);
                setup::push(&[&text, "--label", &format!("tag={own}"), "--auth", &login]);
            }
        }
        self.call_it(&own, tag);
        text
    }

    /// Returns a unique object name, which appears in the transcript as `<name>`.
    pub fn name(&self, name: &str) -> String {
        let own = format!("conf-{name}-{}", self.suffix);
        self.call_it(&own, &format!("<{name}>"));
        own
    }

    /// Replaces `text`, which varies between runs, with the fixed `name` in later transcript lines.
    pub fn call_it(&self, text: &str, name: &str) {
        self.names.lock().unwrap().insert(text.to_owned(), name.to_owned());
    }

    pub fn image(&self, tag: &str) -> String {
        format!("{}/conf/app:{tag}", self.registry)
    }

    /// Adds a line to the transcript.
    pub fn note(&self, text: impl Into<String>) {
        let mut text = text.into();
        let names = self.names.lock().unwrap();
        let mut all: Vec<_> = names.iter().collect();
        all.sort_by_key(|(text, _)| std::cmp::Reverse(text.len()));
        for (own, name) in all {
            text = text.replace(own.as_str(), name);
        }
        self.seen.lock().unwrap().extend([text.as_str(), "\n"]);
    }

    /// Removes every transcript line that contains `part`. Use this for states that not every run observes.
    pub fn forget(&self, part: &str) {
        let mut seen = self.seen.lock().unwrap();
        *seen = seen.split_inclusive('\n').filter(|line| !line.contains(part)).collect();
    }

    /// Returns the transcript.
    pub fn seen(&self) -> String {
        self.seen.lock().unwrap().clone()
    }

    pub async fn call(&self, method: &str, path: &str, body: Option<&Value>) -> Reply {
        self.call_with(method, path, body.map_or_default(Value::to_string), &[]).await
    }

    pub async fn call_with(&self, method: &str, path: &str, body: String, headers: &[(&str, &str)]) -> Reply {
        // The path has no API version, so the engine uses the highest version that it supports.
        let mut request = Request::builder().method(method).uri(path).header("host", "docker");
        if !body.is_empty() {
            request = request.header("content-type", "application/json");
        }
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let request = request.body(Full::new(Bytes::from(body))).unwrap();
        let response = match &self.way {
            Way::Sim(sim) => {
                let (mut send, connection) = hyper::client::conn::http1::handshake(TokioIo::new(
                    connect(sim, ServerKind::Engine(None)).unwrap(),
                ))
                .await
                .unwrap();
                tokio::spawn(connection);
                send.send_request(request).await.unwrap()
            }
            Way::Real(socket) => {
                let stream = UnixStream::connect(socket).await.unwrap();
                let (mut send, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await.unwrap();
                tokio::spawn(connection);
                send.send_request(request).await.unwrap()
            }
        };
        let status = response.status().as_u16();
        let bytes = response.into_body().collect().await.unwrap().to_bytes();
        let text = String::from_utf8_lossy(&bytes).into_owned();
        Reply { status, body: serde_json::from_str(&text).unwrap_or_default(), text }
    }

    /// Makes a call and adds the reply to the transcript.
    pub async fn says(&self, what: &str, method: &str, path: &str, body: Option<&Value>) -> Reply {
        let reply = self.call(method, path, body).await;
        self.note(format!("{what}: {}", reply.line()));
        reply
    }

    /// Returns a replicated service's spec, with the fields of `over` merged in.
    pub fn spec(&self, name: &str, tag: &str, replicas: u64, over: Value) -> Value {
        let mut spec = json!({ "Name": name, "Mode": { "Replicated": { "Replicas": replicas } },
            "TaskTemplate": { "ContainerSpec": { "Image": self.image(tag), "StopSignal": "SIGKILL" } } });
        lay(&mut spec, over);
        spec
    }

    /// Creates a service and returns its id.
    pub async fn create(&self, spec: &Value) -> String {
        let reply = self.call("POST", "/services/create", Some(spec)).await;
        let id = reply.body["ID"].as_str().unwrap_or_else(|| panic!("{}", reply.line())).to_owned();
        self.made.lock().unwrap().push(format!("/services/{id}"));
        self.call_it(&id, "<id>");
        id
    }

    /// Registers an object for removal at the end.
    pub fn remove_later(&self, path: String) {
        self.made.lock().unwrap().push(path);
    }

    pub async fn service(&self, id: &str) -> Value {
        self.call("GET", &format!("/services/{id}"), None).await.body
    }

    pub async fn tasks(&self, id: &str) -> Vec<Value> {
        let reply = self.call("GET", &format!("/tasks?filters=%7B%22service%22%3A%5B%22{id}%22%5D%7D"), None).await;
        reply.body.as_array().cloned().unwrap_or_default()
    }

    /// Applies `change` to a service's spec and posts the result. Retries if the version index has changed in the
    /// meantime.
    pub async fn post(&self, id: &str, query: &str, change: impl Fn(&mut Value)) -> Reply {
        for _ in 0..20 {
            let service = self.service(id).await;
            let mut spec = service["Spec"].clone();
            change(&mut spec);
            let path = format!("/services/{id}/update?version={}{query}", service["Version"]["Index"]);
            let reply = self.call("POST", &path, Some(&spec)).await;
            if !reply.line().contains("out of sequence") {
                return reply;
            }
        }
        panic!("always out of sequence");
    }

    /// Updates a service's image, optionally with registry credentials.
    pub async fn post_with(&self, id: &str, image: &str, query: &str, header: Option<&str>) -> Reply {
        let service = self.service(id).await;
        let mut spec = service["Spec"].clone();
        spec["TaskTemplate"]["ContainerSpec"]["Image"] = Value::from(image);
        let path = format!("/services/{id}/update?version={}{query}", service["Version"]["Index"]);
        let headers: Vec<(&str, &str)> = header.map(|header| ("x-registry-auth", header)).into_iter().collect();
        self.call_with("POST", &path, spec.to_string(), &headers).await
    }

    /// Updates a service's image and adds the reply to the transcript.
    pub async fn post_image(&self, id: &str, tag: &str) {
        let image = self.image(tag);
        let reply = self
            .post(id, "", |spec| spec["TaskTemplate"]["ContainerSpec"]["Image"] = Value::from(image.as_str()))
            .await;
        self.note(format!("post {tag}: {}", reply.line()));
    }

    /// Waits until a condition holds for the tasks of a service, and returns them.
    pub async fn until(&self, what: &str, id: &str, holds: impl Fn(&[Value]) -> bool) -> Vec<Value> {
        for _ in 0..1200 {
            let tasks = self.tasks(id).await;
            if holds(&tasks) {
                return tasks;
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        panic!("never: {what}\n{}\n{:#?}", self.seen(), self.tasks(id).await);
    }

    /// Waits until exactly `many` tasks have the desired state `running`, and all of them are running the image `tag`.
    pub async fn until_runs(&self, id: &str, tag: &str, many: usize) {
        let image = self.image(tag);
        self.until(&format!("{many} of {tag} run"), id, |tasks| {
            let wanted: Vec<_> = tasks.iter().filter(|task| task["DesiredState"] == "running").collect();
            wanted.len() == many
                && wanted.iter().all(|task| task["Status"]["State"] == "running" && image_of(task).starts_with(&image))
        })
        .await;
    }

    /// Polls a service's `UpdateStatus` until the state is one of `ends`, and adds each observed state to the
    /// transcript.
    pub async fn follow(&self, id: &str, ends: &[&str]) {
        let mut last = String::new();
        for _ in 0..1200 {
            let service = self.service(id).await;
            let status = &service["UpdateStatus"];
            let state = status["State"].as_str().unwrap_or_default().to_owned();
            if state != last && !state.is_empty() {
                let message = status["Message"].as_str().unwrap_or_default();
                let message = match message.split_once(" of task ") {
                    Some((text, _)) => format!("{text} of task <task>"),
                    None => message.to_owned(),
                };
                let completed = if status["CompletedAt"].is_string() { ", with CompletedAt" } else { "" };
                self.note(format!("update: {state}: {message}{completed}"));
                last = state;
            }
            if ends.contains(&last.as_str()) {
                return;
            }
            // Poll quickly at first, because the first state can end as soon as a node rejects a task. Later states
            // last for the monitor time.
            tokio::time::sleep(Duration::from_millis(if last.is_empty() { 20 } else { 150 })).await;
        }
        panic!("never {ends:?}\n{}{:#?}", self.seen(), ends_of(&self.tasks(id).await));
    }

    /// Adds the final state of a service to the transcript: images, task counts and how the tasks ended.
    pub async fn end(&self, id: &str) {
        let service = self.service(id).await;
        let image = |pointer: &str| service.pointer(pointer).and_then(Value::as_str).unwrap_or("absent").to_owned();
        self.note(format!("spec: {}", image("/Spec/TaskTemplate/ContainerSpec/Image")));
        self.note(format!("previous: {}", image("/PreviousSpec/TaskTemplate/ContainerSpec/Image")));
        let crashing = ["crash", "late", "later"].map(|tag| self.image(tag));
        let will_end = |task: &Value| {
            task["Status"]["State"] == "running"
                && (task["DesiredState"] != "running" || crashing.contains(&image_of(task)))
        };
        for line in ends_of(&self.until("no task is about to end", id, |tasks| !tasks.iter().any(will_end)).await) {
            self.note(line);
        }
    }

    /// Returns the events of a service, oldest first.
    pub async fn events(&self, id: &str, since: &str) -> Vec<String> {
        let until = self.now().await;
        let filters = format!("%7B%22type%22%3A%5B%22service%22%5D%2C%22service%22%3A%5B%22{id}%22%5D%7D");
        let path = format!("/events?since={since}&until={until}&filters={filters}");
        let text = self.call("GET", &path, None).await.text;
        text.lines()
            .filter_map(|line| serde_json::from_str::<Value>(line).ok())
            .map(|event| {
                let attributes: BTreeMap<String, Value> =
                    event["Actor"]["Attributes"].as_object().cloned().unwrap_or_default().into_iter().collect();
                let attributes: Vec<String> = attributes
                    .iter()
                    .map(|(key, value)| format!("{key}={}", value.as_str().unwrap_or_default()))
                    .collect();
                let word = |key: &str| event[key].as_str().unwrap_or_default().to_owned();
                format!("event: {} {} {} {}", word("Type"), word("Action"), word("scope"), attributes.join(" "))
            })
            .collect()
    }

    /// Returns the engine's current time, in seconds.
    pub async fn now(&self) -> String {
        let info = self.call("GET", "/info", None).await;
        let at = parse_time(info.body["SystemTime"].as_str().unwrap()).unwrap();
        format!("{}.{:09}", at / 1_000_000_000, at % 1_000_000_000)
    }

    pub async fn clean_up(&self) {
        let made: Vec<String> = self.made.lock().unwrap().drain(..).collect();
        for path in made {
            self.call("DELETE", &path, None).await;
        }
    }
}

/// Summarizes tasks as a count of the running tasks, and one line for each distinct way in which a task ended.
pub fn ends_of(tasks: &[Value]) -> Vec<String> {
    let mut lines = std::collections::BTreeSet::new();
    let mut running: BTreeMap<String, usize> = BTreeMap::new();
    for task in tasks {
        let word = |pointer: &str| task.pointer(pointer).and_then(Value::as_str).unwrap_or_default().to_owned();
        let (state, image) = (word("/Status/State"), image_of(task));
        if state == "running" && word("/DesiredState") == "running" {
            *running.entry(image).or_default() += 1;
        } else if ["complete", "shutdown", "failed", "rejected"].contains(&state.as_str()) {
            let code = task.pointer("/Status/ContainerStatus/ExitCode").map(ToString::to_string);
            let (message, err) = (word("/Status/Message"), word("/Status/Err"));
            lines.insert(format!(
                "task {image} {state}: {message}: {err} (code {})",
                code.as_deref().unwrap_or("absent")
            ));
        }
    }
    let mut all: Vec<String> = running.into_iter().map(|(image, many)| format!("running: {many} of {image}")).collect();
    all.extend(lines);
    all
}

pub fn image_of(task: &Value) -> String {
    task.pointer("/Spec/ContainerSpec/Image").and_then(Value::as_str).unwrap_or_default().to_owned()
}

/// Merges `over` into `under`, recursively.
pub fn lay(under: &mut Value, over: Value) {
    match (under, over) {
        (Value::Object(under), Value::Object(over)) => {
            for (key, value) in over {
                lay(under.entry(key).or_insert(Value::Null), value);
            }
        }
        (under, over) => *under = over,
    }
}
