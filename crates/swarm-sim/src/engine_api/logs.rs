//! The endpoints `/services/{id}/logs` and `/tasks/{id}/logs`: multiplexed frames, one task after another.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::Response;

use super::EngineCall;
use crate::Sim;
use crate::http::{Body, respond, stream};
use crate::world::model::{Id, NodeState, Task};
use crate::world::time::{Nanos, SECOND, rfc3339};
use crate::world::{ApiError, LogLine, World};

#[derive(Clone, Copy)]
struct LogsQuery {
    /// Whether the client wants standard output and standard error, in that order.
    streams: [bool; 2],
    timestamps: bool,
    details: bool,
    tail: usize,
    follow: bool,
    /// Lines that are older than this time are skipped.
    since: Nanos,
}

/// Tracks what a log stream has already sent, so that no line is sent twice.
#[derive(Default)]
struct SentLines {
    /// The time of the last line that was sent, for each task.
    last: BTreeMap<Id, Nanos>,
    /// The tasks for which the stream has already reported that the node is unavailable.
    unavailable: BTreeSet<Id>,
    /// True while a node does not respond, which keeps the stream open.
    is_waiting: bool,
}

pub(super) fn frame(stream: u8, text: &str) -> Bytes {
    let length = u32::try_from(text.len()).unwrap_or(u32::MAX);
    let mut bytes = vec![stream, 0, 0, 0];
    bytes.extend(length.to_be_bytes());
    bytes.extend(text.as_bytes());
    Bytes::from(bytes)
}

fn written(world: &World, wish: LogsQuery, task: &Task, line: &LogLine) -> Bytes {
    let mut text = String::new();
    if wish.timestamps {
        text.push_str(&rfc3339(world.clock_of(task, line.at)));
        text.push(' ');
    }
    if wish.details {
        let node = task.node.as_deref().unwrap_or_default();
        let _ = write!(
            text,
            "com.docker.swarm.node.id={node},com.docker.swarm.service.id={},com.docker.swarm.task.id={} ",
            task.service, task.id
        );
    }
    text.push_str(&line.text);
    if !line.is_partial {
        text.push('\n');
    }
    frame(line.stream, &text)
}

/// Returns the log frames that the stream has not sent yet, and records them in `sent`.
fn fresh(world: &World, wish: LogsQuery, service: &str, task: Option<&str>, sent: &mut SentLines) -> Vec<Bytes> {
    sent.is_waiting = false;
    let mut frames = Vec::new();
    let tasks: Vec<&Task> = match task {
        Some(id) => world.find_task(id).into_iter().collect(),
        None => world.tasks().filter(|task| task.service.as_ref() == service).collect(),
    };
    for task in tasks {
        let node = task.node.as_ref().and_then(|node| world.find_node(node).ok());
        // Docker 28.5 waits for a disconnected node until the node is marked down, and waits forever for a hanging
        // node.
        if node.is_some_and(|node| node.is_frozen || (!node.link && node.state == NodeState::Ready)) {
            sent.is_waiting = true;
            continue;
        }
        if node.is_some_and(|node| node.state == NodeState::Down) {
            if !sent.unavailable.insert(Id::clone(&task.id)) {
                continue;
            }
            let node = task.node.as_deref().unwrap_or_default();
            frames.push(frame(
                3,
                &format!(
                    "Error grabbing logs: rpc error: code = Unknown desc = warning: incomplete log stream. some logs \
                     could not be retrieved for the following reasons: node {node} is not available"
                ),
            ));
            continue;
        }
        let seen = sent.last.get(&task.id).copied();
        if seen.is_some() && !wish.follow {
            continue;
        }
        // The node compares `since` with timestamps from its own clock.
        let since = (wish.since + world.now()).saturating_sub(world.clock_of(task, world.now()));
        let (from, most) = seen.map_or((since, wish.tail), |seen| (seen + 1, usize::MAX));
        let lines = world.lines(task, from, most);
        for line in &lines {
            if wish.streams[usize::from(line.stream == 2)] {
                frames.push(written(world, wish, task, line));
            }
        }
        if let Some(last) = lines.last() {
            sent.last.insert(Id::clone(&task.id), last.at);
        }
    }
    frames
}

/// Parses the `since` parameter, which is Unix seconds with an optional fraction. Returns 0 for an empty value.
fn seconds(text: &str) -> Nanos {
    let (whole, part) = text.split_once('.').unwrap_or((text, ""));
    let part = format!("{part:0<9.9}");
    whole.parse::<Nanos>().unwrap_or(0) * SECOND + part.parse::<Nanos>().unwrap_or(0)
}

pub(super) fn logs(sim: &Arc<Sim>, call: &EngineCall, what: &str) -> Result<Response<Body>, ApiError> {
    let asked = &call.asked;
    let wish = LogsQuery {
        streams: [asked.flag("stdout"), asked.flag("stderr")],
        timestamps: asked.flag("timestamps"),
        details: asked.flag("details"),
        tail: asked.value("tail").parse().unwrap_or(usize::MAX),
        follow: asked.flag("follow"),
        since: seconds(asked.value("since")),
    };
    if wish.streams == [false; 2] {
        return Err(ApiError::new(500, "Bad parameters: you must choose at least one stream"));
    }
    let (service, task) = sim.with(|world| {
        if what == "services" {
            world.find_service(call.subject()).map(|service| (service.id.to_string(), None))
        } else {
            world.find_task(call.subject()).map(|task| (task.service.to_string(), Some(task.id.to_string())))
        }
    })?;
    let (send, body) = stream();
    let held = Arc::downgrade(sim);
    tokio::spawn(async move {
        let mut sent = SentLines::default();
        loop {
            let Some(sim) = held.upgrade() else { return };
            let frames = sim.with(|world| fresh(world, wish, &service, task.as_deref(), &mut sent));
            drop(sim);
            for frame in frames {
                if send.send(Ok(frame)).is_err() {
                    return;
                }
            }
            if !wish.follow && !sent.is_waiting {
                return;
            }
            tokio::select! {
                biased;
                () = tokio::time::sleep(Duration::from_millis(250)) => {}
                () = send.closed() => return,
            }
        }
    });
    let kind = if call.minor >= 42 {
        "application/vnd.docker.multiplexed-stream"
    } else {
        "application/vnd.docker.raw-stream"
    };
    Ok(respond(200, kind, body))
}
