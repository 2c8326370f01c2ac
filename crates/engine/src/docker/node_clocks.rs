//! Estimates how far each node's clock is ahead of the leader's. That difference is called the node's *lead*.
//!
//! A node timestamps task states and log lines with its own clock, and Docker corrects neither. pinnace corrects them
//! as it reads them, so `pinnace_core` deals with only one clock. Start at [`NodeClocks::learn`].
//!
//! The API does not expose a node's time, so the lead is estimated from tasks. The leader sets `CreatedAt` and
//! `UpdatedAt`, and the node's timestamp was made between the two, usually just before `UpdatedAt`. However, a node
//! that reconnects, for example after an election, reports all its tasks again with their old timestamps (seen on
//! Docker 28.5). Those tasks only give a range for the lead.
//!
//! A task can be months old, and the node's clock may have been corrected since. The newest log lines reveal that; see
//! [`NodeClocks::check_against_log`].
//!
//! The estimate has these limits:
//!
//! - If a clock has drifted since the node last reported a task, this shows only when the node starts another task.
//! - If a node has reconnected or been edited since its tasks started, a clock that is behind looks less so. The error
//!   equals the startup time of the node's fastest task.
//! - If the connected manager is not the leader and has never run a task, its clock counts as correct until a change
//!   starts, or until the console receives Docker's events.

use std::collections::HashMap;

use pinnace_core::swarm::id::NodeId;
use pinnace_core::swarm::{Node, Task, TaskState};
use pinnace_core::time::{ClockOffset, SwarmTime};
use pinnace_core::timeline::limits::{LARGE_CLOCK_DIFFERENCE, SLACK};

use super::clock_offset::LEAST;

/// Clock differences below this are not corrected, because a node's report takes a moment to reach the leader. In
/// milliseconds, like all numbers in this module.
const TOLERANCE: i64 = SLACK.as_secs().cast_signed() * 1000;
const LARGE: i64 = LARGE_CLOCK_DIFFERENCE.as_secs().cast_signed() * 1000;
/// After a restart, a node reports its tasks within this many milliseconds.
const RESTART_REPORT: i64 = 30_000;

/// A task whose times have not been converted to this machine's clock yet.
#[derive(Debug, PartialEq)]
pub(super) struct UndatedTask {
    pub task: Task,
    pub created: Option<SwarmTime>,
    pub updated: Option<SwarmTime>,
    /// When the task entered its current state (`Status.Timestamp`), usually by its node's clock.
    pub stamped: Option<SwarmTime>,
}

impl UndatedTask {
    /// Converts the task's times to this machine's clock. `leader` is how far the leader's clock is ahead of this
    /// machine's.
    pub(super) fn dated(self, leader: ClockOffset, clocks: &NodeClocks) -> Task {
        let since = self.entered(clocks).map(|at| leader.to_local(at));
        // A restarting engine gives its completed tasks new timestamps, and removes the containers that had the real
        // time (seen on Docker 28.5).
        let is_end_doubtful = self.task.state == TaskState::Complete && clocks.may_follow_restart(&self);
        Task { created: self.created.map(|at| leader.to_local(at)), since, is_end_doubtful, ..self.task }
    }

    /// Returns when the task entered its state, by the leader's clock.
    fn entered(&self, clocks: &NodeClocks) -> Option<SwarmTime> {
        let (Some(stamped), Some(created), Some(updated)) = (self.stamped, self.created, self.updated) else {
            return self.stamped;
        };
        // A timestamp that matches the leader's was made while the clocks agreed, so it needs no correction.
        let node = self.reporting_node().filter(|_| (stamped.millis() - updated.millis()).abs() > TOLERANCE);
        let lead = node.and_then(|node| clocks.nodes.get(node)).map_or(0, |clock| clock.lead);
        let at = SwarmTime::from_millis(stamped.millis() - lead);
        Some(match at {
            _ if created > updated || (created..=updated).contains(&at) => at,
            _ if at > updated || self.task.state == TaskState::Running => updated,
            // The time at which the task ended is unknown. Assume the shortest lifetime, because an overestimate could
            // count as a successful run.
            _ => created,
        })
    }

    /// Returns the node whose clock timestamped the task's state, or `None` if the leader set the state.
    fn reporting_node(&self) -> Option<&NodeId> {
        let task = &self.task;
        let is_from_node = match task.state {
            TaskState::Shutdown => task.container.is_some(),
            TaskState::Rejected => !task.was_evicted(),
            TaskState::Accepted
            | TaskState::Preparing
            | TaskState::Ready
            | TaskState::Starting
            | TaskState::Running
            | TaskState::Complete
            | TaskState::Failed => true,
            _ => false,
        };
        task.node.as_ref().filter(|_| is_from_node)
    }

    /// True if the last write to the task was caused by its node reporting the current state. In these states, the
    /// leader has no reason to write the task again, unless the node reconnects.
    fn is_unchanged_since_report(&self) -> bool {
        let Task { state, desired, .. } = &self.task;
        match state {
            TaskState::Running => matches!(desired, TaskState::Running | TaskState::Complete),
            TaskState::Complete | TaskState::Failed => *desired != TaskState::Remove,
            _ => false,
        }
    }
}

/// One task's evidence about its node's clock: the node was between `least` and `most` milliseconds ahead of the
/// leader.
struct ClockSample<'a> {
    node: &'a NodeId,
    /// The earliest time, by the leader's clock, at which the node can have timestamped the task.
    at: SwarmTime,
    least: i64,
    most: i64,
}

impl ClockSample<'_> {
    fn is_exact(&self) -> bool {
        self.least == self.most
    }

    fn allows(&self, lead: i64) -> bool {
        (self.least - TOLERANCE..=self.most + TOLERANCE).contains(&lead)
    }
}

#[derive(Debug, Default)]
struct NodeClock {
    /// How many milliseconds the node's clock was ahead of the leader's, according to its newest tasks.
    lead: i64,
    /// The time of the sample that `lead` is based on. Older samples are ignored.
    sampled: Option<SwarmTime>,
    /// True once any task has provided a sample of this node's clock.
    has_tasks: bool,
    /// True if `lead` is only a rough estimate, which the next exact sample replaces.
    is_rough: bool,
    /// True if the node's logs show that its clock has been adjusted since `lead` was estimated, so that the estimate
    /// is out of date.
    is_corrected: bool,
    /// The latest timestamp seen in any log from this node.
    newest_line: Option<SwarmTime>,
    /// When the leader last updated the node object, which happens at every reconnect.
    written: Option<SwarmTime>,
}

#[derive(Debug, Default)]
pub(super) struct NodeClocks {
    nodes: HashMap<NodeId, NodeClock>,
    leader: Option<NodeId>,
    /// The node of the engine that pinnace is connected to.
    connected: Option<NodeId>,
    /// The id of the config that pinnace created last, and when the request was sent by the connected manager's clock.
    created_config: Option<(String, SwarmTime)>,
}

impl NodeClocks {
    pub(super) fn note_nodes(&mut self, nodes: &[Node]) {
        self.nodes.retain(|id, _| nodes.iter().any(|node| node.id == *id));
        for node in nodes {
            let written = node.written.map(|at| node.clock_offset.to_swarm(at));
            self.nodes.entry(node.id.clone()).or_default().written = written;
        }
        self.leader = nodes.iter().find(|node| node.leader).map(|node| node.id.clone());
    }

    pub(super) fn note_connected_node(&mut self, node: &NodeId) {
        self.connected = Some(node.clone());
    }

    /// Returns how many milliseconds a node's clock is currently ahead of the leader's, or 0 if that is unknown.
    pub(super) fn lead(&self, node: &NodeId) -> i64 {
        self.nodes.get(node).filter(|clock| !clock.is_corrected).map_or(0, |clock| clock.lead)
    }

    /// Returns how many milliseconds the connected manager's clock is ahead of the leader's. pinnace needs this to
    /// derive the leader's time from that manager's time, until a Docker event provides a timestamp.
    pub(super) fn lead_of_connected_node(&self) -> i64 {
        self.connected_follower().map_or(0, |node| self.lead(node))
    }

    /// Returns the connected manager if it is not the leader, and no task has provided a sample of its clock yet.
    pub(super) fn unsampled_follower(&self) -> Option<&NodeId> {
        self.connected_follower().filter(|node| self.nodes.get(*node).is_some_and(|clock| !clock.has_tasks))
    }

    fn connected_follower(&self) -> Option<&NodeId> {
        self.connected.as_ref().filter(|node| self.leader.as_ref().is_some_and(|leader| leader != *node))
    }

    /// Notes that pinnace has just created a config. `now` is the time by the connected manager's clock.
    pub(super) fn note_created_config(&mut self, id: &str, now: SwarmTime) {
        self.created_config = Some((id.to_owned(), now));
    }

    /// If `id` is the config that pinnace created last, estimates the connected manager's clock from the leader's
    /// timestamp on that config. This works even for a manager without tasks.
    pub(super) fn learn_from_config(&mut self, id: &str, created: SwarmTime) {
        let Some((_, by_manager)) = self.created_config.take_if(|(own, _)| own == id) else { return };
        let Some(node) = self.connected_follower().cloned() else { return };
        let lead = by_manager.millis() - created.millis();
        if (lead - self.lead(&node)).abs() >= LEAST {
            let clock = self.nodes.entry(node).or_default();
            *clock = NodeClock { lead, sampled: Some(created), is_rough: true, is_corrected: false, ..*clock };
        }
    }

    /// True if the task's last update may come from a node that had just restarted and reported its tasks again.
    fn may_follow_restart(&self, task: &UndatedTask) -> bool {
        let (Some(node), Some(created), Some(updated)) = (&task.task.node, task.created, task.updated) else {
            return false;
        };
        let shortly_before = SwarmTime::from_millis(updated.millis() - RESTART_REPORT);
        self.may_have_reconnected(node, created.max(shortly_before))
    }

    fn may_have_reconnected(&self, node: &NodeId, since: SwarmTime) -> bool {
        // The leader also updates a node when a new task attaches the node to a network.
        let written = self.nodes.get(node).and_then(|clock| clock.written);
        written.is_some_and(|written| written.millis() > since.millis() + TOLERANCE)
    }

    /// Returns the smallest and the largest clock difference between a node and the leader, in milliseconds. The range
    /// includes 0. Returns `None` if no node's clock differs.
    pub(super) fn extremes(&self) -> Option<(i64, i64)> {
        let leads = self.nodes.values().map(|clock| clock.lead);
        Some(leads.fold((0, 0), |(least, most), lead| (lead.min(least), lead.max(most)))).filter(|both| *both != (0, 0))
    }

    /// Extracts clock samples from `tasks`, and skips samples that are older than their node's current estimate.
    fn new_samples<'a>(&self, tasks: &'a [UndatedTask], trusts_nodes: bool) -> Vec<ClockSample<'a>> {
        let sample = |task: &'a UndatedTask| {
            let (node, stamped, created, updated) =
                (task.reporting_node()?, task.stamped?, task.created?, task.updated?);
            let clock = self.nodes.get(node);
            let is_exact =
                trusts_nodes && !self.may_have_reconnected(node, created) && task.is_unchanged_since_report();
            let at = if is_exact { updated } else { created.min(updated) };
            let sample = ClockSample {
                node,
                at,
                least: stamped.millis() - updated.millis(),
                most: stamped.millis() - at.millis(),
            };
            (Some(at) > clock.and_then(|clock| clock.sampled)).then_some(sample)
        };
        tasks.iter().filter_map(sample).collect()
    }

    /// True if `tasks` suggest that a node's clock has fallen behind. A reconnect looks the same, so the nodes must be
    /// listed again to tell the two apart.
    pub(super) fn needs_fresh_nodes(&self, tasks: &[UndatedTask]) -> bool {
        let lead = |node| self.nodes.get(node).map_or(0, |clock| clock.lead);
        let samples = self.new_samples(tasks, true);
        samples.iter().any(|sample| sample.is_exact() && sample.most + TOLERANCE < lead(sample.node))
    }

    /// Updates the nodes' clock estimates from `tasks`. Pass false for `trusts_nodes` if a fresh list of nodes was
    /// needed but could not be read.
    pub(super) fn learn(&mut self, tasks: &[UndatedTask], trusts_nodes: bool) {
        let mut samples = self.new_samples(tasks, trusts_nodes);
        samples.sort_unstable_by_key(|sample| sample.at);
        for sample in samples {
            let clock = self.nodes.entry(sample.node.clone()).or_default();
            clock.has_tasks = true;
            // Change the estimate only when necessary, so that a task has the same times whenever it is read.
            if !sample.allows(clock.lead) || (clock.is_rough && sample.is_exact()) {
                clock.lead = if sample.allows(0) { 0 } else { 0.clamp(sample.least, sample.most) };
                clock.is_rough = !sample.is_exact();
            } else if !sample.is_exact() {
                continue;
            }
            (clock.sampled, clock.is_corrected) = (Some(sample.at), false);
        }
    }

    /// Checks a node's clock estimate against the timestamp of its newest log line, and discards the estimate if the
    /// clock has been corrected.
    ///
    /// `now` is the time by the connected manager's clock, and `connected_lead` is how far that clock is assumed to be
    /// ahead of the leader's.
    pub(super) fn check_against_log(&mut self, node: &NodeId, stamp: SwarmTime, now: SwarmTime, connected_lead: i64) {
        let Some(clock) = self.nodes.get_mut(node) else { return };
        let (ahead, expected) = (stamp.millis() - now.millis(), clock.lead - connected_lead);
        let is_new = Some(stamp) > clock.newest_line;
        clock.newest_line = clock.newest_line.max(Some(stamp));

        let margin = LEAST + TOLERANCE;
        if ahead > margin {
            clock.is_corrected &= expected <= 0;
            return;
        }
        let would_be_in_future = ahead > expected + margin;
        // This could also be an old line from a fast clock, but mistaking current errors for old ones would be worse.
        let is_current = expected >= LARGE && ahead >= -margin && is_new;
        if would_be_in_future || is_current {
            clock.is_corrected = true;
            let connected = self.connected.as_ref().filter(|_| connected_lead != 0);
            if let Some(clock) = connected.and_then(|node| self.nodes.get_mut(node)) {
                clock.is_corrected = true;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use pinnace_core::sample;
    use pinnace_core::time::Time;

    use super::*;

    fn second(at: i64) -> SwarmTime {
        SwarmTime::from_millis(at * 1000)
    }

    /// A task's state, followed by its `CreatedAt`, `Status.Timestamp` and `UpdatedAt` in seconds.
    type Times = (TaskState, [i64; 3]);

    fn task((state, times): &Times) -> UndatedTask {
        let [created, stamped, updated] = times.map(|at| Some(second(at)));
        let task = sample::task("t", &sample::service("web", "r/web:1"), "a", state.clone(), 0);
        UndatedTask { task, created, updated, stamped }
    }

    /// Returns the clock estimates from `tasks`, for a node that last connected at second `connected`.
    fn learned(connected: i64, tasks: &[Times]) -> NodeClocks {
        let mut clocks = NodeClocks::default();
        clocks.note_nodes(&[Node { written: Some(Time(connected * 1000)), ..sample::node("a") }]);
        clocks.learn(&tasks.iter().map(task).collect::<Vec<_>>(), true);
        clocks
    }

    #[test]
    fn tasks_show_the_lead_of_their_node() {
        use TaskState::{Failed, Pending, Rejected, Running};
        for (case, connected, tasks, lead) in [
            ("equal clocks", 0, vec![(Running, [100, 130, 130])], 0),
            ("a slow report", 0, vec![(Running, [100, 130, 133])], 0),
            ("behind", 0, vec![(Running, [100, 122, 130])], -8),
            ("ahead", 0, vec![(Failed, [100, 730, 130])], 600),
            ("reported again after an election", 900, vec![(Running, [100, 130, 900])], 0),
            ("behind, and reported again", 900, vec![(Running, [100, -470, 900]), (Running, [200, -399, 900])], -599),
            ("a bound, then a report", 150, vec![(Running, [100, -498, 150]), (Running, [200, -399, 201])], -600),
            ("written again for its restart", 0, vec![(Rejected, [100, 100, 105])], 0),
            ("stamped by the leader", 0, vec![(Running, [100, 730, 130]), (Pending, [200, 200, 200])], 600),
            ("corrected before the newest task", 0, vec![(Running, [200, 201, 201]), (Running, [100, 730, 130])], 0),
        ] {
            assert_eq!(learned(connected, &tasks).lead(&"a-id".into()), lead * 1000, "{case}");
        }
    }

    #[test]
    fn a_node_counts_as_behind_only_after_a_fresh_list_of_nodes() {
        let reported_again = [task(&(TaskState::Running, [100, 130, 900]))];
        let mut clocks = learned(0, &[]);
        assert!(clocks.needs_fresh_nodes(&reported_again));
        clocks.learn(&reported_again, false);
        assert_eq!(clocks.extremes(), None);
        assert!(!learned(900, &[]).needs_fresh_nodes(&reported_again));
    }

    #[test]
    fn the_time_of_a_state_stays_within_the_life_of_its_task() {
        use TaskState::{Failed, Running, Shutdown};
        let behind = learned(0, &[(Running, [0, -590, 10])]);
        let unknown = NodeClocks::default();
        for (clocks, times, entered) in [
            (&behind, (Failed, [100, -475, 126]), 125),
            (&behind, (Failed, [100, 125, 125]), 125),
            (&unknown, (Shutdown, [100, 125, 900]), 125),
            (&unknown, (Running, [100, -10_000, 105]), 105),
            (&unknown, (Failed, [100, -10_000, 105]), 100),
            (&unknown, (Failed, [100, 10_000, 105]), 105),
        ] {
            assert_eq!(task(&times).entered(clocks), Some(second(entered)), "{times:?}");
        }
    }

    #[test]
    fn logs_show_that_a_clock_has_been_corrected() {
        // `lines` holds the timestamps of the newest log lines, in seconds from now.
        for (lead, lines, expected) in [
            (-600, &[-601][..], -600),
            (-600, &[-100], 0),
            (600, &[599], 600),
            (600, &[-100], 600),
            (600, &[-1], 0),
            (600, &[599, -1], 600),
            (600, &[-1, 599], 600),
            (10, &[-1], 10),
        ] {
            let mut clocks = learned(0, &[(TaskState::Running, [100, 101 + lead, 101])]);
            for ahead in lines {
                clocks.check_against_log(&"a-id".into(), second(5000 + ahead), second(5000), 0);
            }
            assert_eq!(clocks.lead(&"a-id".into()), expected * 1000, "{lead} s ahead, {lines:?}");
        }
    }
}
