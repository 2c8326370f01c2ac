//! Makes the next step of a diagnosis, with the command that takes it.

use super::model::{NextStep, Remedy};
use crate::text::{clean, quoted};

pub(super) fn advice(text: impl AsRef<str>) -> NextStep {
    NextStep { text: clean(text.as_ref()), command: String::new(), remedy: None }
}

pub(super) fn step(text: impl AsRef<str>, command: &str, argument: &str) -> NextStep {
    NextStep { command: format!("{command} {}", quoted(argument)), ..advice(text) }
}

pub(super) fn remedy(text: impl AsRef<str>, remedy: Remedy) -> NextStep {
    let (verb, argument) = match &remedy {
        Remedy::RollBack(name) => ("rollback", name),
        Remedy::Start(name, count) => ("scale", &format!("{name}={count}")),
        Remedy::ReadLog(name) => ("logs", name),
        Remedy::ChooseRevision(name) => ("history", name),
        Remedy::RaiseLimit(name) => ("set --limit-memory SIZE", name),
        Remedy::RaiseCpuLimit(name) => ("set --limit-cpu CPUS", name),
        Remedy::MeasureNodes(name) => ("why --all-nodes", name),
        Remedy::Constrain(name, rule) => (&*format!("set {} --constraint-add", quoted(name)), rule),
        Remedy::SeePlacement(name) => ("why", name),
        Remedy::Redeploy(name) => ("redeploy", name),
        Remedy::Pause(name) => ("node pause", name),
        Remedy::Activate(name) => ("node activate", name),
    };
    let next = step(text, &format!("pinnace {verb}"), argument);
    NextStep { remedy: Some(remedy), ..next }
}

pub(super) fn free_space(nodes: &str) -> NextStep {
    advice(format!("free space on {nodes}; `docker system df` there shows what uses it"))
}
