//! Joins the lines that a program logs about one request, so that the request counts once and has its path.
//!
//! Fastify, Rails and Phoenix log the path when a request arrives, and the status in a later line. Fastify also repeats the status in
//! the line of an error. The lines share a request id, if the program logs one.

use std::collections::HashMap;

use super::access::AccessLogRequest;

/// The number of recent requests that are guaranteed to be remembered. Up to twice as many are kept.
const REMEMBERED: usize = 2000;

/// What the log has shown so far about one HTTP request.
#[derive(Default)]
struct Exchange {
    /// The method and the path, or an empty string if they are not known.
    target: String,
    /// True if an earlier log line announced the request's arrival.
    was_announced: bool,
    /// The status that the request was counted with, or `None` if the request has not been counted yet.
    status: Option<u16>,
}

#[derive(Default)]
pub(super) struct Exchanges {
    by_id: HashMap<String, Exchange>,
    /// The previous generation of `by_id`. When `by_id` is full, its entries move here.
    older: HashMap<String, Exchange>,
    /// The latest HTTP request, for a log whose lines have no request ids.
    anonymous: Exchange,
    /// The number of requests without an ID whose status has not been logged yet.
    unanswered: usize,
}

impl Exchanges {
    /// Records a log line that has the method and path of a request, but no status yet.
    pub fn arrive(&mut self, id: Option<&str>, target: String) {
        let arrived = Exchange { target, was_announced: true, status: None };
        let Some(id) = id else {
            // Without IDs, overlapping requests cannot be told apart.
            self.anonymous = if self.unanswered == 0 { arrived } else { Exchange::default() };
            self.unanswered += 1;
            return;
        };
        // Keep the first path, because a later line with the same ID may describe an outgoing call for the open
        // request.
        let exchange = self.exchange(id);
        if !exchange.was_announced || exchange.status.is_some() {
            *exchange = arrived;
        }
    }

    /// Records a log line that has a status, and fills in the request's path from an earlier line. Returns `None` if
    /// the request has already been counted.
    pub fn answer(&mut self, id: Option<&str>, mut request: AccessLogRequest) -> Option<AccessLogRequest> {
        let has_path = !request.target.is_empty();
        let exchange = match id {
            Some(id) => self.exchange(id),
            None => &mut self.anonymous,
        };
        // Two complete lines with the same ID may be different requests, because a client can send the same ID every
        // time.
        let is_repeat =
            exchange.status == Some(request.status) && (!has_path || (id.is_some() && exchange.was_announced));
        if has_path {
            exchange.target.clone_from(&request.target);
        } else {
            request.target.clone_from(&exchange.target);
        }
        exchange.status = Some(request.status);

        if id.is_none() {
            self.unanswered = self.unanswered.saturating_sub(usize::from(!is_repeat));
            // A line without a path is the last line of its request.
            if !has_path {
                self.anonymous = Exchange::default();
            }
        }
        (!is_repeat).then_some(request)
    }

    fn exchange(&mut self, id: &str) -> &mut Exchange {
        if self.by_id.len() >= REMEMBERED && !self.by_id.contains_key(id) {
            self.older = std::mem::take(&mut self.by_id);
        }
        self.by_id.entry(id.to_owned()).or_insert_with(|| self.older.remove(id).unwrap_or_default())
    }
}
