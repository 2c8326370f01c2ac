//! The update of one unit: check its service or node, announce the POST, post at the checked index, read again, and repeat
//! until the result is known.

use std::collections::BTreeSet;
use std::time::Duration;

use super::lease::LeaseLost;
use super::run::ChangeRun;
use crate::docker::{DockerError, ObjectRevision, SpecEditState, TaskFilter, UpdateCredentials};
use pinnace_core::change::{ChangeEventKind, UnitStep, node_overtaken, overtaken, replicas_set};
use pinnace_core::journal::{Direction, UnitState, UpdateIntent};
use pinnace_core::plan::{REJOIN, Unit, UnitObject, removal_obstacle};

/// The interval between two reads of a service whose update has an unknown result.
const RETRY: Duration = Duration::from_millis(300);
/// The maximum number of attempts of an update that the engine neither accepts nor finally refuses.
const TRIES: u32 = 60;

/// The time after which a hanging update is reported: the engine answers reads within a second even then.
const SLOW: Duration = Duration::from_secs(5);

/// The state of a service after the attempts to post a unit's edits.
enum UpdateResult {
    /// The spec has the wanted values; with the tasks from before the update, if we posted it.
    Applied(Option<BTreeSet<String>>),
    /// Superseded: another client changed or removed the object; with the reason.
    Superseded(String),
    /// The update cannot start, or the engine refuses it finally; nothing was changed.
    Refused { why: String, hint: String },
    /// Nothing was posted: the change stops and asks first.
    Stopped,
}

/// The preparation of a unit's POST, done once.
struct UpdatePreparation {
    /// The credentials for the POST, the same for each attempt.
    auth: UpdateCredentials,
    /// The ids of the service's tasks before the update.
    known: BTreeSet<String>,
}

impl ChangeRun {
    /// Updates a unit to its target, or rolls it back.
    pub(super) async fn unit(&mut self, at: usize, direction: Direction) -> Result<(), LeaseLost> {
        let Some(unit) = self.record.plan.units.get(at).cloned() else { return Ok(()) };
        self.settle_before(at, direction).await?;
        let mut posted = if let Some((why, hint)) = self.verify(at, &unit, direction).await? {
            UpdateResult::Refused { why, hint }
        } else {
            self.emit(ChangeEventKind::Phase { unit: at, phase: UnitStep::Check, direction });
            self.bring(at, &unit, direction).await?
        };
        if matches!(posted, UpdateResult::Refused { .. }) && self.settle_doubt().await? {
            // An earlier POST, by us or a previous owner, was accepted after all.
            posted = UpdateResult::Applied(None);
        }
        if !matches!(posted, UpdateResult::Stopped) {
            self.doubt = None;
        }
        match posted {
            UpdateResult::Stopped => Ok(()),
            UpdateResult::Applied(known) => self.converge(at, &unit, direction, known).await,
            UpdateResult::Superseded(why) => {
                self.emit(ChangeEventKind::Failed { unit: at, why, hint: overtaken_hint(&unit).into() });
                self.mark(at, UnitState::Superseded, None).await
            }
            UpdateResult::Refused { why, hint } => {
                self.emit(ChangeEventKind::Failed { unit: at, why, hint });
                let state = if direction == Direction::Forward { UnitState::RolledBack } else { UnitState::Failed };
                self.mark(at, state, None).await
            }
        }
    }

    /// Posts until the spec has the wanted values. A version index admits one update, so repeating a POST is
    /// harmless.
    async fn bring(&mut self, at: usize, unit: &Unit, direction: Direction) -> Result<UpdateResult, LeaseLost> {
        let (goal, origin, state) = match direction {
            Direction::Forward => (SpecEditState::After, SpecEditState::Before, UnitState::Updating),
            Direction::Back => (SpecEditState::Before, SpecEditState::After, UnitState::RollingBack),
        };
        let (mut tries, mut ready) = (0, None::<UpdatePreparation>);
        loop {
            let Some(revision) = self.read_for_update(unit, &mut tries).await? else {
                return self.gone(at, unit, direction, ready).await;
            };
            let stand = revision.edit_state(&unit.edits);
            if stand == goal {
                if self.letter(at) != state {
                    self.mark(at, state, None).await?;
                }
                return Ok(UpdateResult::Applied(ready.map(|ready| ready.known)));
            }
            if stand != origin {
                return Ok(UpdateResult::Superseded(edit_by_others(&revision, unit, direction)));
            }
            // Once our update is in the spec, edits by others to other parts are accepted, and kept on rollback too.
            if direction == Direction::Forward && revision.rest_before(&unit.edits) != unit.rest {
                return Ok(UpdateResult::Superseded(OTHER_PARTS.into()));
            }
            if direction == Direction::Forward && ready.is_none() && self.stops_for_others(at, unit).await? {
                return Ok(UpdateResult::Stopped);
            }
            if tries >= TRIES {
                // The POST may still be carried out: the slot keeps naming it, and a later owner fences it first.
                return Err(LeaseLost::Stuck("the engine neither accepts nor refuses the update".into()));
            }
            if let Some((why, hint)) = self.forbids(at, &revision, unit, direction).await? {
                return Ok(UpdateResult::Refused { why, hint });
            }
            let first = ready.is_none();
            let now = match ready.take() {
                Some(known) => {
                    tokio::time::sleep(RETRY).await;
                    known
                }
                None => match self.ready(&revision, unit, direction).await {
                    Ok(ready) => ready,
                    Err((why, hint)) => return Ok(UpdateResult::Refused { why, hint }),
                },
            };
            let post = UpdateIntent { unit: at, index: revision.index(), direction };
            self.mark(at, state, Some(post)).await?;
            if first {
                self.emit(ChangeEventKind::Phase { unit: at, phase: UnitStep::Update, direction });
            }
            tries += 1;
            if let Err(fault) = self.post(&revision, unit, direction, &now.auth).await? {
                if fault.is_final() {
                    return Ok(UpdateResult::Refused { why: fault.to_string(), hint: REFUSED_HINT.into() });
                }
                // The POST may still be carried out: the unit does not end until the result is known.
                self.doubt = Some(post);
            }
            ready = Some(now);
        }
    }

    /// Returns the reason why a unit must not be posted now, and a hint: what began since the plan was made.
    async fn forbids(
        &mut self,
        at: usize,
        revision: &ObjectRevision,
        unit: &Unit,
        direction: Direction,
    ) -> Result<Option<(String, String)>, LeaseLost> {
        match revision {
            ObjectRevision::Service(revision) => self.forbids_scaling(at, revision, unit, direction).await,
            ObjectRevision::Node(revision) if unit.removes_node() && direction == Direction::Forward => {
                Ok(removal_obstacle(&revision.node).map(|(why, hint)| (format!("not removed: {why}"), hint)))
            }
            ObjectRevision::Node(_) => Ok(None),
        }
    }

    /// Returns the result for a unit whose object no longer exists: it is what a removal leads to.
    async fn gone(
        &mut self,
        at: usize,
        unit: &Unit,
        direction: Direction,
        ready: Option<UpdatePreparation>,
    ) -> Result<UpdateResult, LeaseLost> {
        if !unit.removes_node() {
            return Ok(UpdateResult::Superseded(removed(unit)));
        }
        if direction == Direction::Back {
            let why = "a removed node cannot be brought back".to_owned();
            return Ok(UpdateResult::Refused { why, hint: REJOIN.to_owned() });
        }
        if self.letter(at) != UnitState::Updating {
            self.mark(at, UnitState::Updating, None).await?;
        }
        Ok(UpdateResult::Applied(ready.map(|ready| ready.known)))
    }

    /// Prepares a unit's first POST; `Err` holds the reason why it is not made, and a hint.
    async fn ready(
        &self,
        revision: &ObjectRevision,
        unit: &Unit,
        direction: Direction,
    ) -> Result<UpdatePreparation, (String, String)> {
        let ObjectRevision::Service(revision) = revision else {
            return Ok(UpdatePreparation { auth: UpdateCredentials::Stored, known: BTreeSet::new() });
        };
        if unit.edits_image()
            && let Some(refusal) = self.nowhere(revision, direction).await
        {
            return Err(refusal);
        }
        let auth = self.auth(revision, unit, direction).await.map_err(|why| {
            (why, "log in (`docker login`, or `L` in the console), or plan without sending credentials".into())
        })?;
        // Without the list of present tasks, new tasks could not be distinguished from older ones.
        let mut tries = 0;
        loop {
            match self.cluster.docker.tasks(TaskFilter::History(std::slice::from_ref(&unit.service_id))).await {
                Ok(tasks) => {
                    return Ok(UpdatePreparation { auth, known: tasks.into_iter().map(|task| task.id).collect() });
                }
                Err(fault) if tries >= TRIES => {
                    return Err((format!("not started, because its tasks cannot be read: {fault}"), fault.hint()));
                }
                Err(_) => tries += 1,
            }
            tokio::time::sleep(RETRY).await;
        }
    }

    pub(super) fn letter(&self, at: usize) -> UnitState {
        self.progress.units.get(at).map_or(UnitState::Untouched, |unit| unit.state)
    }

    /// Posts an update, after checking that the lease is fresh: no other step may come between the two.
    async fn post(
        &mut self,
        revision: &ObjectRevision,
        unit: &Unit,
        direction: Direction,
        auth: &UpdateCredentials,
    ) -> Result<Result<(), DockerError>, LeaseLost> {
        self.keeper.fresh().await?;
        let docker = self.cluster.docker.clone();
        let posting = docker.post_object(revision, &unit.edits, direction, auth);
        tokio::pin!(posting);
        let posted = if let Ok(posted) = tokio::time::timeout(SLOW, &mut posting).await {
            posted
        } else {
            self.trouble("the manager has not answered the update yet; waiting for it");
            let posted = tokio::select! {
                posted = &mut posting => posted,
                why = self.why_writes_hang() => {
                    self.trouble(&why);
                    posting.await
                }
            };
            self.trouble("");
            posted
        };
        Ok(posted.map(|_| ()))
    }

    /// Reads a unit's object, with retries; `None` if it no longer exists.
    pub(super) async fn read_for_update(
        &mut self,
        unit: &Unit,
        tries: &mut u32,
    ) -> Result<Option<ObjectRevision>, LeaseLost> {
        loop {
            match self.cluster.docker.object_for_update(unit.object, &unit.service_id).await {
                Ok(revision) => {
                    self.trouble("");
                    return Ok(Some(revision));
                }
                Err(fault) if fault.is_not_found() => return Ok(None),
                Err(fault) => {
                    *tries += 1;
                    if let Some(lost) = self.keeper.lost() {
                        return Err(lost);
                    }
                    if *tries > 4 * TRIES {
                        return Err(LeaseLost::Stuck(fault.to_string()));
                    }
                    self.trouble(&fault.to_string());
                    tokio::time::sleep(RETRY * 3).await;
                }
            }
        }
    }
}

/// Returns the advice after another client changed a unit's object.
pub(super) fn overtaken_hint(unit: &Unit) -> &'static str {
    match unit.object {
        UnitObject::Service => "find out who deployed it, then plan again",
        UnitObject::Node => "find out who changed it, then plan again",
    }
}

/// Describes the removal of a unit's object by another client.
pub(super) fn removed(unit: &Unit) -> String {
    format!("another client removed the {}", unit.object.noun())
}

/// Returns the image text that a unit changes to in this direction.
pub(super) fn image_of(unit: &Unit, direction: Direction) -> &str {
    if direction == Direction::Forward { &unit.to.image } else { &unit.from.image }
}

/// The reason why a unit is superseded whose other fields were edited.
const OTHER_PARTS: &str = "another client edited other parts of it since the plan was made";
/// The hint for an update that the engine refuses.
const REFUSED_HINT: &str = "read the message: the engine refused the update; nothing was changed";

/// Describes the value that another client gave to what a unit edits.
pub(super) fn edit_by_others(revision: &ObjectRevision, unit: &Unit, direction: Direction) -> String {
    match revision {
        ObjectRevision::Service(now) if unit.replicas().is_some() => replicas_set(&now.service),
        ObjectRevision::Service(now) => overtaken(&now.service, image_of(unit, direction)),
        ObjectRevision::Node(now) => node_overtaken(&now.node),
    }
}
