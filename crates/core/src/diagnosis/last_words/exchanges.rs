//! Joins the lines that a program logs about one request, so that the request counts once and has its path.
//!
//! Fastify, Rails and Phoenix log the path when a request arrives, and the status in a later line. Fastify also repeats the status in
//! the line of an error. The lines share a request id, if the program logs one.

use std::collections::HashMap;

use super::access::Request;

/// The most requests that are remembered with certainty. Up to twice as many are kept.
const REMEMBERED: usize = 2000;

/// What is known of one request.
#[derive(Default)]
struct Exchange {
    /// The method and the path; empty if they are not known.
    target: String,
    /// Set if a line announced the request's arrival.
    was_announced: bool,
    /// The status with which the request has been counted.
    status: Option<u16>,
}

#[derive(Default)]
pub(super) struct Exchanges {
    by_id: HashMap<String, Exchange>,
    /// The previous contents of `by_id`, which is emptied when it is full.
    older: HashMap<String, Exchange>,
    /// The latest request in a log without ids.
    anonymous: Exchange,
    /// The number of requests without an id that still await their status.
    unanswered: usize,
}

impl Exchanges {
    /// Notes a line that has the method and path of a request, but no status yet.
    pub fn arrive(&mut self, id: Option<&str>, target: String) {
        let arrived = Exchange { target, was_announced: true, status: None };
        let Some(id) = id else {
            // Without ids, nothing tells overlapping requests apart.
            self.anonymous = if self.unanswered == 0 { arrived } else { Exchange::default() };
            self.unanswered += 1;
            return;
        };
        // A later line of an open request may describe a call that the program makes for it.
        let exchange = self.exchange(id);
        if !exchange.was_announced || exchange.status.is_some() {
            *exchange = arrived;
        }
    }

    /// Completes a request whose line has a status. Returns `None` if an earlier line has counted the request.
    pub fn answer(&mut self, id: Option<&str>, mut request: Request) -> Option<Request> {
        let has_path = !request.target.is_empty();
        let exchange = match id {
            Some(id) => self.exchange(id),
            None => &mut self.anonymous,
        };
        // An id alone proves nothing about two complete lines: a client can send the same id with every request.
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
            // The line without a path is the last one of its request.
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
