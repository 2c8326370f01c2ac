//! The facts about a service: its state, its image, and what is wrong with it.

use pinnace_core::diagnosis::health_check;
use pinnace_core::history::{describe_edits, drift, returned};
use pinnace_core::reference::{apart, short};
use pinnace_core::swarm::{GroupKey, HealthState, Service};
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::Membership;

use crate::config::StyleRole;
use crate::model::badges::{Badge, image_badges};
use crate::model::clusters::ClusterState;
use crate::model::{Model, ago_in_words};
use crate::widgets::detail_lines::{StyledText, SummaryLine};
use crate::widgets::line_builder::ascii;
use crate::widgets::symbols;

/// Lists the facts about a service, the most important first.
pub(crate) fn beside_diagnosis(
    cluster: &ClusterState,
    service: &Service,
    group: &GroupKey,
    model: &Model,
) -> Vec<SummaryLine> {
    let mut lines = Vec::new();
    let mut pair = |label: &'static str, parts: StyledText| lines.push(SummaryLine { label, parts });
    let health = cluster.world.health(&service.id);
    if let Some(health) = health {
        let role = symbols::health_role(health);
        let sign = symbols::state(health.state, ascii(model));
        // During an update, and after one that stopped half-way, some tasks still have the former image.
        let fresh =
            if health.fresh < health.running { format!(", {} of them new", health.fresh) } else { String::new() };
        let tasks = format!("   {}/{} tasks running{fresh}", health.running, health.desired);
        pair("state", vec![(role, format!("{sign} {}", health.label())), (StyleRole::Text, tasks)]);
    }

    if let Some(member) = cluster.world.membership(service) {
        pair("database", membership(&member, model));
    }
    pair("image", vec![(StyleRole::Text, clean(service.image()))]);
    let kind = format!(" {}", group.kind.as_str());
    pair("group", vec![(StyleRole::Text, clean(&group.name)), (StyleRole::Dim, kind)]);
    if let Some(back) = returned::of(&cluster.world, group, service) {
        pair("returned", vec![(StyleRole::Warning, back.describe(|at| ago_in_words(model, at)))]);
    }
    if let Some(drift) = drift::here(&cluster.world, group, service) {
        let (due, _) = apart(&drift.due, &drift.has);
        pair(
            "pinned to",
            vec![(StyleRole::Warning, clean(&due)), (StyleRole::Dim, format!(" · {}", clean(&drift.describe())))],
        );
    }
    if let Some(pin) = cluster.world.managed(group).and_then(|managed| managed.layout.pin(service)) {
        pair(
            "its spec",
            vec![(StyleRole::Text, clean(&short(pin))), (StyleRole::Dim, " · the control plane's pin".to_owned())],
        );
    }
    if let Some(changed) = health.and_then(|health| health.changed.as_ref()) {
        let when = changed.at.map(|at| format!(", replaced {}", ago_in_words(model, at))).unwrap_or_default();
        let other = match service.previous_differs.len() {
            0 => String::new(),
            _ => format!("; it also differs in {}", describe_edits(&service.previous_differs)),
        };
        pair(
            "before",
            vec![(StyleRole::Text, clean(&short(&changed.from))), (StyleRole::Dim, format!("{when}{}", clean(&other)))],
        );
    }
    lines.extend(trouble(cluster, service, model.config.settings.shell_host()));
    lines
}

/// Lists what is wrong with a service, and why.
fn trouble(cluster: &ClusterState, service: &Service, node_host: &str) -> Vec<SummaryLine> {
    let mut lines = Vec::new();
    let mut pair = |label: &'static str, parts: StyledText| lines.push(SummaryLine { label, parts });
    let health = cluster.world.health(&service.id);
    // The engine pauses the update of a one-shot because its task ended.
    let is_done = service.is_rollout_paused() && cluster.world.state(&service.id) == HealthState::Finished;
    if let Some((label, text)) = rollout(service).filter(|_| !is_done) {
        pair(label, vec![(StyleRole::Waiting, text)]);
    }
    if let Some(waits) = health.filter(|health| !health.engine_rolled_back).and_then(|health| health.waits.as_ref()) {
        pair("pending", vec![(StyleRole::Waiting, clean(waits))]);
    }
    if let Some(crashes) = health.and_then(|health| health.crashes.as_ref()) {
        pair("crashes", vec![(StyleRole::Text, clean(&crashes.describe_all()))]);
    }
    let waits = health.and_then(|health| health.waits.as_ref());
    if let Some(error) = health.and_then(|health| health.error.as_ref()).filter(|error| Some(&error.text) != waits) {
        let node = error.node.as_ref().and_then(|id| cluster.world.nodes.get(id));
        let on = node.map(|node| format!(" · {}", clean(&node.hostname))).unwrap_or_default();
        pair("error", vec![(StyleRole::Failing, clean(&error.text)), (StyleRole::Dim, on)]);
    }
    if let Some(task) = health_check::suspect(&cluster.world, service) {
        for (label, text) in
            cluster.facts.checkup(&task.id).iter().flat_map(|found| found.lines(&cluster.world, task, node_host))
        {
            pair(label, vec![(StyleRole::Text, text)]);
        }
    }
    // The error of a missing image says it already.
    let fails = health.is_some_and(|health| health.error.is_some());
    for badge in image_badges(service.image(), &cluster.facts) {
        if let Some(text) = badge.describe().filter(|_| badge != Badge::Gone || !fails) {
            pair("note", vec![(StyleRole::Dim, format!("{}: {text}", badge.label()))]);
        }
    }
    lines
}

/// Describes a member of a database, with the source and the age of what is known.
pub(crate) fn membership(member: &Membership, model: &Model) -> StyledText {
    let said = match &member.trouble {
        Some(trouble) if !member.text.starts_with(trouble) => {
            (StyleRole::Waiting, format!("{}; {trouble}", member.text))
        }
        Some(_) => (StyleRole::Waiting, member.text.clone()),
        None => (StyleRole::Text, member.text.clone()),
    };
    vec![said, (StyleRole::Dim, format!(" · {}, {}", member.source, ago_in_words(model, member.at)))]
}

/// Describes a rollout that the engine paused or took back.
fn rollout(service: &Service) -> Option<(&'static str, String)> {
    let message = clean(service.update.as_ref().map_or("", |update| &update.message));
    if service.is_rollout_paused() {
        return Some(("rollout", if message.is_empty() { "paused".to_owned() } else { message }));
    }
    service.is_rolled_back_by_engine().then(|| ("engine", format!("rolled back automatically: {message}")))
}
