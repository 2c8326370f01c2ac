//! Scenarios for the tests of `pinnace refresh`.

use std::fmt::Write as _;

use serde_json::Value;

use crate::scripts::databases::nodes_and_registry;
use crate::scripts::{HUB, Swarm};

/// A scenario builder. Each repository has a version 1.0.0, which the services run.
#[derive(Clone)]
pub struct Fleet {
    pub text: String,
    services: Vec<String>,
}

impl Fleet {
    pub fn new() -> Self {
        Self { text: nodes_and_registry(3), services: Vec::new() }
    }

    pub fn image(mut self, name: &str, age: &str, more: &str) -> Self {
        writeln!(self.text, "[[image]]\nref = '{HUB}/{name}'\ncreated = '{age} ago'\nsalt = '{name}{age}'\n{more}")
            .unwrap();
        self
    }

    /// Adds a repository with version 1.0.0 and a ten-day-old 1.0.1. `patch` is extra scenario text for 1.0.1.
    pub fn app(self, name: &str, patch: &str) -> Self {
        self.image(&format!("{name}:1.0.0"), "30d", "").image(&format!("{name}:1.0.1"), "10d", patch)
    }

    pub fn service(mut self, name: &str, app: &str, more: &str) -> Self {
        let stack = name.split('_').next().unwrap();
        let image = format!("{HUB}/{app}:1.0.0");
        writeln!(
            self.text,
            "[[service]]\nname = '{name}'\nstack = '{stack}'\nimage = '{image}'\npinned = true\n{more}"
        )
        .unwrap();
        self.services.push(name.to_owned());
        self
    }

    pub fn with(mut self, text: &str) -> Self {
        self.text.push_str(text);
        self
    }

    /// Returns the last digit of each service's running tag, in the order that the services were added. A service
    /// without a task yields `-`.
    pub async fn patches(&self, swarm: &Swarm) -> String {
        let mut all = String::new();
        for service in &self.services {
            let tasks = swarm.tasks(&[service]).await;
            all.push(tasks.first().and_then(|task| task.2.split('@').next()?.chars().last()).unwrap_or('-'));
        }
        all
    }
}

pub const CRASHES: &str = "behaviour = 'exit:1'";

pub fn three_with_a_bad_one(behaviour: &str) -> Fleet {
    let fleet = Fleet::new().app("a", "").app("b", behaviour).app("c", "");
    fleet.service("s_a", "a", "").service("s_b", "b", "").service("s_c", "c", "")
}

pub fn outcomes(output: &Value) -> Vec<&str> {
    output["updates"].as_array().unwrap().iter().map(|update| update["outcome"].as_str().unwrap()).collect()
}

/// Returns each remark as `kind services: text`.
pub fn remarks(output: &Value) -> Vec<String> {
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    let all = output["remarks"].as_array().unwrap().iter().map(|remark| {
        let services: Vec<String> = remark["services"].as_array().unwrap().iter().map(text).collect();
        format!("{} {}: {}", text(&remark["kind"]), services.join(" "), text(&remark["text"]))
    });
    all.collect()
}
