//! Handles requests that are not about swarm objects: exec in containers, and HTTP requests to the ports of nodes.

use std::io;

use http::Response;
use serde_json::{Value, json};

use super::logs::frame;
use super::{EngineCall, error, into_response};
use crate::http::{Body, HttpRequest, ResponseResult, full_body, respond};
use crate::world::{ApiError, World};
use crate::{Sim, control_plane_api};

/// Answers a request that is addressed to a port on a node, such as the control plane's port 3000. Returns `None` if
/// the request is meant for the engine.
pub(super) fn at_port(sim: &Sim, asked: &HttpRequest) -> Option<ResponseResult> {
    let authority = asked.header("host")?;
    let (host, port) = authority.rsplit_once(':')?;
    if let Some(location) = sim.with(|world| world.redirect(host, port, &asked.path)) {
        let mut answer = respond(308, "text/plain", full_body(String::new()));
        answer.headers_mut().insert(http::header::LOCATION, location.parse().ok()?);
        return Some(Ok(answer));
    }
    if sim.with(|world| world.has_empty_pages(host, port)) {
        return Some(Ok(respond(200, "text/plain", full_body(String::new()))));
    }
    let answer = sim.with(|world| match port {
        "3000" => Some(world.has_control_plane_at(host).then(|| control_plane_api::answer(world, asked)).flatten()),
        _ => host.starts_with("10.77.").then(|| world.ask_node(authority, &asked.path)),
    })?;
    Some(json_or_refusal(answer))
}

pub(crate) fn json_or_refusal(answer: Option<(u16, Value)>) -> ResponseResult {
    let (status, body) = answer.ok_or(io::ErrorKind::ConnectionRefused)?;
    Ok(respond(status, "application/json", full_body(body.to_string())))
}

/// Creates an exec instance. As in Docker, the container must run on the node that receives the request.
pub(super) fn create_exec(world: &mut World, call: &EngineCall) -> Response<Body> {
    let made = call.json().and_then(|order| world.create_exec(call.node.as_deref(), call.subject(), order));
    into_response(made.map(|id| (201, json!({ "Id": id }).to_string())))
}

pub(super) fn start_exec(world: &mut World, call: &EngineCall) -> Response<Body> {
    match world.start_exec(call.subject()) {
        Some(output) => respond(200, "application/vnd.docker.multiplexed-stream", full_body(frame(1, &output))),
        None => error(&ApiError::new(404, "No such exec instance")),
    }
}

pub(super) fn inspect_exec(world: &World, call: &EngineCall) -> Response<Body> {
    let code = world.exit_of_exec(call.subject()).ok_or_else(|| ApiError::new(404, "No such exec instance"));
    into_response(code.map(|code| (200, json!({ "Running": false, "ExitCode": code }).to_string())))
}
