//! The facts about a service: its state, its image, and what is wrong with it.

use crate::config::StyleRole;
use crate::screens::fleet::row_view::ago_in_words;
use crate::screens::fleet::rows::{Badge, cause, image_badges};
use crate::screens::service::state::ServiceState;
use crate::state::{ClusterState, State};
use crate::widgets::detail_lines::{StyledText, SummaryLine, wrapped_parts};
use crate::widgets::line_builder::ascii;
use crate::widgets::symbols as signs;
use pinnace_core::history::describe_edits;
use pinnace_core::history::drift;
use pinnace_core::image::{apart, short};
use pinnace_core::sanitize::clean;
use pinnace_core::swarm::{GroupKey, HealthState, Service};

/// Lists the facts about a service, the most important first.
pub(crate) fn facts(cluster: &ClusterState, service: &Service, group: &GroupKey, state: &State) -> Vec<SummaryLine> {
    let mut lines = Vec::new();
    let mut pair = |label: &'static str, parts: StyledText| lines.push(SummaryLine { label, parts });
    let health = cluster.world.health(&service.id);
    if let Some(health) = health {
        let role = signs::state_role(health.state);
        let sign = signs::state(health.state, ascii(state));
        // During an update, and after one that stopped half-way, some tasks still have the former image.
        let fresh =
            if health.fresh < health.running { format!(", {} of them new", health.fresh) } else { String::new() };
        let tasks = format!("   {}/{} tasks running{fresh}", health.running, health.desired);
        pair("state", vec![(role, format!("{sign} {}", health.state.label())), (StyleRole::Text, tasks)]);
    }
    pair("image", vec![(StyleRole::Text, clean(service.image()))]);
    let kind = format!(" {}", group.kind.as_str());
    pair("group", vec![(StyleRole::Text, clean(&group.name)), (StyleRole::Dim, kind)]);
    if let Some(drift) = drift::here(&cluster.world, group, service) {
        let (due, _) = apart(&drift.due, &drift.has);
        pair(
            "pinned to",
            vec![(StyleRole::Warning, clean(&due)), (StyleRole::Dim, format!(" · {}", clean(&drift.describe())))],
        );
    }
    if let Some(changed) = health.and_then(|health| health.changed.as_ref()) {
        let when = changed.at.map(|at| format!(", replaced {}", ago_in_words(state, at))).unwrap_or_default();
        let other = match service.previous_differs.len() {
            0 => String::new(),
            _ => format!("; it also differs in {}", describe_edits(&service.previous_differs)),
        };
        pair(
            "before",
            vec![(StyleRole::Text, clean(&short(&changed.from))), (StyleRole::Dim, format!("{when}{}", clean(&other)))],
        );
    }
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
        pair("error", vec![(StyleRole::Failing, clean(&error.text))]);
        if let Some(cause) = cause(&cluster.facts, &error.text, &error.image) {
            pair("cause", vec![(StyleRole::Text, cause)]);
        }
    }
    // The error of a missing image says it already.
    let fails = health.is_some_and(|health| health.error.is_some());
    for badge in image_badges(service.image(), &cluster.facts) {
        let text = badge.describe().filter(|_| badge != Badge::Gone || !fails);
        lines.extend(text.map(|text| SummaryLine {
            label: "note",
            parts: vec![(StyleRole::Dim, format!("{}: {text}", badge.label()))],
        }));
    }
    lines
}

/// Describes a rollout that the engine paused or took back.
fn rollout(service: &Service) -> Option<(&'static str, String)> {
    let message = clean(service.update.as_ref().map_or("", |update| &update.message));
    if service.is_rollout_paused() {
        return Some(("rollout", if message.is_empty() { "paused".to_owned() } else { message }));
    }
    service.is_rolled_back_by_engine().then(|| ("engine", format!("rolled back automatically: {message}")))
}

/// The width of the label of a fact with the blanks around it, in cells.
const LABEL: usize = 12;

/// Breaks a fact into lines. Only the scheduler's reasons take several: their end says as much as their beginning.
pub(crate) fn lines_of(fact: &SummaryLine, room: usize) -> Vec<StyledText> {
    let cells = if fact.label == "pending" { room.saturating_sub(LABEL) } else { usize::MAX };
    wrapped_parts(&fact.parts, cells)
}

/// Returns the height of the summary with the blank line below it.
pub(crate) fn rows(state: &State, screen: &ServiceState) -> u16 {
    let one = state.clusters.get(screen.cluster);
    let service = one.and_then(|one| Some((one, one.world.services.get(&screen.service)?)));
    let room = usize::from(state.size.width).saturating_sub(1);
    let count = service.map_or(1, |(one, service)| {
        facts(one, service, &screen.group, state).iter().map(|fact| lines_of(fact, room).len()).sum::<usize>()
    });
    u16::try_from(count + 1).unwrap_or(u16::MAX).min(MOST_ROWS)
}

/// The most rows of the summary: the lists below need the room.
const MOST_ROWS: u16 = 10;
