//! Summarizes in one line what Docker reports about a service's problem.

use super::trouble::Trouble;
use crate::reference::{apart, same};
use crate::swarm::reason::{Reason, reports_exit, reports_full_disk};
use crate::swarm::{HealthState, NodeId, NodeState, Service, TaskState};
use crate::text::clean;
use crate::text::name_list::counted;
use crate::time::Time;
use crate::timeline::Health;
use crate::world::World;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Symptom {
    /// The newest error, or the condition that the service waits for.
    pub text: String,
    /// A shorter form of `text` for narrow rows. If empty, `text` is truncated instead.
    pub brief: String,
    /// True if the service waits for something, false if something failed.
    pub waits: bool,
    /// When the error occurred, or when the service began to wait, if known.
    pub at: Option<Time>,
}

impl Symptom {
    pub fn of(world: &World, service: &Service, health: &Health) -> Option<Self> {
        let mut problem = problem(world, service, health)?;
        if health.state.is_loop() || health.state == HealthState::Failing {
            let down = hosts_down(world, service);
            if !down.is_empty() {
                let also = format!(" · {} down", are(&down));
                problem.text += &also;
                if !problem.brief.is_empty() {
                    problem.brief += &also;
                }
            }
        }
        Some(problem)
    }
}

fn problem(world: &World, service: &Service, health: &Health) -> Option<Symptom> {
    if health.state == HealthState::NodeDown {
        return Some(node_down(world, service));
    }
    if let Some(problem) = left(world, health).or_else(|| crashes(world, health)) {
        return Some(problem);
    }
    if let Some(error) = &health.error {
        let text = on_node(world, error.node.as_ref(), short_error(&error.text, &error.image));
        let waits = health.waits.as_deref().is_some_and(|waits| waits == error.text);
        return Some(Symptom { text, brief: String::new(), waits, at: error.at });
    }
    if let Some(text) = &health.waits {
        return Some(Symptom { text: clean(text), waits: true, at: health.since, ..Symptom::default() });
    }
    let is_failing = matches!(health.state, HealthState::Failing | HealthState::CrashLoop | HealthState::Restarting);
    let text = match health.state {
        HealthState::Paused => "Docker paused the update because a new task stopped".to_owned(),
        HealthState::Pending => format!("{}/{} tasks running", health.running, health.desired),
        _ if !is_failing => return None,
        _ if world.knows_history(&service.id) => "tasks keep exiting without reporting an error".to_owned(),
        _ => "tasks keep exiting; loading their errors …".to_owned(),
    };
    Some(Symptom { text, waits: health.state == HealthState::Pending, ..Symptom::default() })
}

/// Describes a service's crashes, including their number. Returns `None` if the crashes are not the current problem, or
/// if Docker has reported a different error since.
fn crashes(world: &World, health: &Health) -> Option<Symptom> {
    let crashes = health.crashes.as_ref()?;
    let error = health.error.as_ref();
    // Once a task has run for a while, the previous error is no longer reported, but the crash loop is not over.
    let is_newest = match error {
        Some(error) => error.text == crashes.error,
        None => crashes.error.is_empty() || health.state.is_loop(),
    };
    let explained = crashes.explain();
    let is_loud = health.state.is_trouble() || health.state == HealthState::Updating;
    if !is_loud || !is_newest {
        return None;
    }
    let is_exit = crashes.error.is_empty() || reports_exit(&crashes.error);
    let (text, brief) = if is_exit {
        let explained = explained.map_or_default(|text| format!(": {text}"));
        (format!("{}{explained}", crashes.describe()), crashes.brief())
    } else {
        let image = error.map_or("", |error| &error.image);
        let error = on_node(world, error.and_then(|error| error.node.as_ref()), short_error(&crashes.error, image));
        (format!("{} · {error}", crashes.describe()), error)
    };
    let at = error.and_then(|error| error.at);
    Some(Symptom { text, brief, waits: false, at })
}

/// Describes a service that lacks tasks because their nodes were drained or went down, and the replacements are not
/// running yet. Returns `None` if tasks are missing for another reason.
fn left(world: &World, health: &Health) -> Option<Symptom> {
    let waits = health.waits.as_deref();
    // During an update, tasks are replaced regardless of what happened to their nodes.
    if health.state.is_loop()
        || matches!(health.state, HealthState::Updating | HealthState::Failing)
        || health.left.is_empty()
        || health.error.as_ref().is_some_and(|error| Some(&*error.text) != waits)
    {
        return None;
    }
    let nodes = health.left.iter().filter_map(|id| world.nodes.get(id));
    let mut parts = Vec::new();
    for (is_down, word) in [(true, "down"), (false, "drained")] {
        let affected = nodes.clone().filter(|node| (node.state == NodeState::Down) == is_down);
        let hosts: Vec<_> = affected.map(|node| clean(&node.hostname)).collect();
        if !hosts.is_empty() {
            parts.push(format!("{} {word}", are(&hosts)));
        }
    }
    let then = waits.map_or_else(|| format!("{}/{} tasks running", health.running, health.desired), clean);
    let at = health.error.as_ref().map_or(health.since, |error| error.at);
    let text = format!("{}; {then}", parts.join(", "));
    Some(Symptom { text, brief: String::new(), waits: true, at })
}

/// Describes a service with tasks on a node that is down. The state of those tasks is unknown, and their replacements
/// may be pending.
fn node_down(world: &World, service: &Service) -> Symptom {
    let tasks = world.tasks(&service.id);
    let waiting = tasks.iter().filter(|task| task.desired == TaskState::Running && !task.error.is_empty());
    let newest = waiting.max_by_key(|task| task.created);
    let then = newest.map_or("the state of the tasks there is unknown".to_owned(), |task| {
        format!("the replacement task is pending: {}", clean(&task.error))
    });
    let text = format!("{} down; {then}", are(&hosts_down(world, service)));
    Symptom { text, brief: String::new(), waits: false, at: None }
}

/// Returns the host names of the nodes that went down while they had active tasks of a service.
fn hosts_down(world: &World, service: &Service) -> Vec<String> {
    let tasks = world.tasks(&service.id).iter().filter(|task| !task.state.is_over());
    let nodes = tasks.filter_map(|task| world.nodes.get(task.node.as_ref()?));
    let mut hosts: Vec<_> =
        nodes.filter(|node| node.state == NodeState::Down).map(|node| clean(&node.hostname)).collect();
    hosts.sort();
    hosts.dedup();
    hosts
}

fn are(hosts: &[String]) -> String {
    match hosts {
        [] => "the node is".to_owned(),
        [only] => format!("{only} is"),
        many => format!("{} are", many.join(", ")),
    }
}

/// Removes the image reference from an error, because the row already shows the image.
pub fn short_error(text: &str, image: &str) -> String {
    let mut text = clean(text);
    let bare = image.split('@').next().unwrap_or(image);
    for name in [image, bare].into_iter().filter(|name| name.contains(['/', ':'])) {
        // Also remove the words and punctuation that introduce the reference.
        for form in [format!(" for \"{name}\""), format!(" \"{name}\""), format!(": {name}"), format!(" for {name}")] {
            text = text.replace(&form, "");
        }
    }
    text
}

/// Prefixes an error with the node's host name, if the error may be specific to that node.
fn on_node(world: &World, node: Option<&NodeId>, error: String) -> String {
    let is_anywhere = reports_exit(&error) || (Reason::of(&error) == Reason::Pull && !reports_full_disk(&error));
    match node.and_then(|id| world.nodes.get(id)) {
        Some(node) if !is_anywhere => format!("{}: {error}", node.hostname),
        _ => error,
    }
}

/// Describes a service's failures in one line, even if the service has recovered.
pub(super) fn of_trouble(trouble: &Trouble<'_>) -> String {
    let Trouble { world, service, health, .. } = *trouble;
    if !trouble.is_replaced
        && let Some(symptom) = Symptom::of(world, service, health)
    {
        return symptom.text;
    }
    let Some(task) = trouble.failures.first() else {
        return world.membership(service).and_then(|member| member.trouble).unwrap_or_default();
    };
    let end = if task.error.is_empty() {
        task.end_note()
    } else {
        on_node(world, task.node.as_ref(), short_error(&task.error, &task.image))
    };
    let has_recovered = health.has_recovered() || (trouble.is_replaced && health.state == HealthState::Ok);
    let tasks = counted(trouble.failures.len(), "task");
    let what = if !trouble.is_replaced {
        format!("{tasks} failed recently")
    } else if same(&task.image, service.image()) {
        format!("{tasks} failed before the settings were changed")
    } else {
        format!("{tasks} failed before image {} was replaced", apart(&task.image, service.image()).0)
    };
    let lead = match (health.is_up_again(), has_recovered) {
        (true, _) => "too early to tell; ",
        (false, true) => "recovered; ",
        (false, false) => "",
    };
    format!("{lead}{what}: {}", end.trim_start_matches("task: "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_stays_a_sentence_without_its_image() {
        for (error, expected) in [
            ("manifest for \"r/app:1\" not found", "manifest not found"),
            ("manifest for r/app:1@sha256:ab not found: manifest unknown", "manifest not found: manifest unknown"),
            ("failed to resolve reference \"r/app:1\": r/app:1: not found", "failed to resolve reference: not found"),
        ] {
            assert_eq!(short_error(error, "r/app:1@sha256:ab"), expected);
        }
    }
}
