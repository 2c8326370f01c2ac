//! The state of a unit that is being watched.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::docker::{ServiceRevision, SpecEditState};
use crate::execute::unit::image_of;
use pinnace_core::change::{AssignedNode, EditedFieldsState, ReplicaChange, UnitObservation};
use pinnace_core::journal::Direction;
use pinnace_core::plan::Unit;
use pinnace_core::swarm::{Node, Service, ServiceMode, Task, TaskState};
use pinnace_core::time::Time;

/// One reading of a service with its tasks and the nodes.
pub(super) struct UnitReading {
    pub revision: ServiceRevision,
    pub tasks: Vec<Task>,
    pub nodes: BTreeMap<String, Node>,
}

/// The watch over one unit. All times are by the boot clock.
pub(super) struct UnitWatch {
    pub at: usize,
    pub unit: Unit,
    pub direction: Direction,
    /// The ids of the tasks that are up, and the time since when they are the same.
    pub up: (Vec<String>, Duration),
    /// The time since when the unit has converged, and the ids of its tasks; `None` until then.
    pub arrived: Option<(Duration, Vec<String>)>,
    /// The reason for the present wait, and its start; empty if the unit waits for nothing.
    pub waits: (String, Duration),
    /// The part of the present wait that the service's update policy asks for.
    pub policy_wait: Duration,
    /// Set when the wait has been put as a question.
    pub asked: bool,
    /// The first failure seen, and its node; kept because the engine stores only five tasks a slot.
    pub first: Option<(String, AssignedNode)>,
    /// How often a rollout was continued that the engine had paused for no fault of the image, without a further task
    /// completing.
    pub continued: u32,
    /// The names of services that have tasks on the unit's node and are not in the plan, by id.
    pub names: BTreeMap<String, String>,
    /// The number of replicas before and after, in the unit's direction, if it sets that.
    replicas: Option<(u64, u64)>,
    /// The slots that had a task before the update; `None` until the first reading.
    slots: Option<BTreeSet<u64>>,
    /// The most tasks that counted as up because they had completed.
    completed: usize,
    known: BTreeSet<String>,
    posted: bool,
    began: Duration,
}

impl UnitWatch {
    /// Starts a watch. `known` holds the tasks from before the update, if we posted it.
    pub fn new(at: usize, unit: &Unit, direction: Direction, known: Option<BTreeSet<String>>, now: Duration) -> Self {
        Self {
            at,
            unit: unit.clone(),
            direction,
            up: (Vec::new(), now),
            arrived: None,
            waits: (String::new(), now),
            policy_wait: Duration::ZERO,
            asked: false,
            first: None,
            continued: 0,
            names: BTreeMap::new(),
            replicas: unit
                .replicas()
                .map(|(from, to)| if direction == Direction::Forward { (from, to) } else { (to, from) }),
            slots: None,
            completed: 0,
            posted: known.is_some(),
            known: known.unwrap_or_default(),
            began: now,
        }
    }

    /// Returns the image text that the unit changes to.
    pub fn target(&self) -> &str {
        image_of(&self.unit, self.direction)
    }

    /// Returns the state of the edited places, relative to the direction of the unit.
    pub fn spot(&self, revision: &ServiceRevision) -> EditedFieldsState {
        state_of_edits(revision.edit_state(&self.unit.edits), self.direction)
    }

    /// Prepares a reading for the assessment. The tasks that are up are compared with those of the previous reading.
    pub fn look<'a>(&'a self, seen: &'a UnitReading, now: Duration) -> UnitObservation<'a> {
        let service = &seen.revision.service;
        let scaling = self.replicas.zip(self.slots.as_ref());
        let look = UnitObservation {
            service,
            tasks: &seen.tasks,
            nodes: &seen.nodes,
            spot: self.spot(&seen.revision),
            direction: self.direction,
            target: if self.replicas.is_some() { service.image() } else { self.target() },
            scaling: scaling.map(|((from, to), slots)| ReplicaChange { from, to, slots }),
            known: &self.known,
            since: self.since(service),
            waited: now.saturating_sub(self.began),
            steady: Duration::ZERO,
        };
        let same = look.up() == self.up.0;
        UnitObservation { steady: if same { now.saturating_sub(self.up.1) } else { Duration::ZERO }, ..look }
    }

    /// Returns the start of an update that another process posted. The engine reports none of another number of replicas:
    /// that is the last write of the service.
    fn since(&self, service: &Service) -> Option<Time> {
        let started = service.update.as_ref().and_then(|update| update.started);
        let written = service.updated.filter(|_| self.replicas.is_some());
        if self.posted { None } else { written.or(started).map(a_little_before) }
    }

    /// Returns whether the unit only ends tasks: there is nothing that has to stay up.
    pub(super) fn only_ends_tasks(&self) -> bool {
        self.replicas.is_some_and(|(from, to)| to < from)
    }

    /// Returns whether another client has stopped the service since the unit was planned: its new image then proves nothing.
    pub(super) fn was_stopped(&self, service: &Service) -> bool {
        let had_tasks = self.unit.effect.restarts + self.unit.effect.stays > 0;
        let is_forward = self.direction == Direction::Forward && self.replicas.is_none();
        is_forward && had_tasks && service.mode == ServiceMode::Replicated(0)
    }

    /// Returns whether an observed task is what the unit leads to: started for its image, in an added slot, or one that stays.
    pub(super) fn is_target(&self, look: &UnitObservation<'_>, task: &Task) -> bool {
        match (self.replicas, &self.slots) {
            (Some((from, to)), Some(_)) if to < from => task.desired <= TaskState::Running,
            (Some((from, to)), Some(slots)) => ReplicaChange { from, to, slots }.is_added(task),
            _ => look.is_fresh(task),
        }
    }

    /// Returns a note if fewer tasks run than the service should have: scaling restarts none.
    pub(super) fn shortfall(&self, seen: &UnitReading) -> Option<String> {
        let (_, to) = self.replicas?;
        let runs = |task: &&Task| task.state == TaskState::Running && task.desired <= TaskState::Running;
        let slots: BTreeSet<Option<u64>> = seen.tasks.iter().filter(runs).map(|task| task.slot).collect();
        let running = slots.len() as u64;
        (running < to).then(|| format!("{running} of {to} tasks run now: scaling restarts none of the others"))
    }

    /// Remembers the slots from before the update, the tasks that are up and the first failure.
    pub fn keep(&mut self, seen: &UnitReading, now: Duration) {
        if self.replicas.is_some() && self.slots.is_none() {
            let since = self.since(&seen.revision.service);
            let is_old = |task: &&Task| match since {
                Some(since) => task.created.is_some_and(|created| created < since),
                None => self.known.contains(&task.id),
            };
            // What an earlier, larger number of replicas left behind occupies no slot.
            let has_slot = |task: &&Task| {
                let ended_later = since.is_some_and(|since| task.since.is_some_and(|end| end >= since));
                task.desired <= TaskState::Running || (task.desired != TaskState::Remove && ended_later)
            };
            let old = seen.tasks.iter().filter(is_old).filter(has_slot);
            self.slots = Some(old.filter_map(|task| task.slot).collect());
        }
        let look = self.look(seen, now);
        let up: Vec<String> = look.up().into_iter().map(str::to_owned).collect();
        let failure = look.failure().map(|task| {
            let platform = look.node(task).map(|node| node.platform.clone());
            (look.describe(task), AssignedNode { name: look.host(task), platform })
        });
        self.policy_wait = look.policy_wait();
        // The engine pauses once for each batch of a one-shot.
        let completed =
            seen.tasks.iter().filter(|task| task.state == TaskState::Complete && up.contains(&task.id)).count();
        if completed > self.completed {
            (self.completed, self.continued) = (completed, 0);
        }
        if up != self.up.0 {
            self.up = (up, now);
        }
        if self.first.is_none() {
            self.first = failure;
        }
    }
}

/// Returns the state of the edited places, relative to a direction.
pub(super) fn state_of_edits(state: SpecEditState, direction: Direction) -> EditedFieldsState {
    match (state, direction) {
        (SpecEditState::After, Direction::Forward) | (SpecEditState::Before, Direction::Back) => {
            EditedFieldsState::Target
        }
        (SpecEditState::Before, Direction::Forward) | (SpecEditState::After, Direction::Back) => {
            EditedFieldsState::Origin
        }
        (SpecEditState::Diverged, _) => EditedFieldsState::Diverged,
    }
}

/// Returns the time 2 s earlier: the engine records the start of an update shortly before or after it creates the
/// first task.
fn a_little_before(at: Time) -> Time {
    Time(at.0 - 2000)
}
