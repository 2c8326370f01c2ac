//! The takeover of an unfinished change, and the settling of a POST that the previous owner may have made.

use std::time::Duration;

use super::concurrent_checks::absent_nodes;
use super::lease::{LeaseLost, SlotWriter};
use super::run::{self, ChangeRun};
use super::start::reached_nodes;
use super::unit::{edit_by_others, overtaken_hint, removed};
use super::{ChangeChannels, ExecuteOptions, StartRefusal, owner};
use crate::cluster::Cluster;
use crate::docker::{DockerError, ObjectRevision, SpecEditState, TaskFilter};
use crate::identity;
use crate::journal::Liveness;
use pinnace_core::admission::Takeover;
use pinnace_core::change::{ChangeEventKind, EditedObject, OperatorCommand, Progress, has_target};
use pinnace_core::check::planned_update::one_shot;
use pinnace_core::journal::{
    ChangeSlot, ChangeState, Direction, OperatorCommandEntry, TAKEOVER, UnitState, UpdateIntent, VERSION,
};
use pinnace_core::plan::{ChangeRecord, Unit};
use pinnace_core::sanitize::clean;
use pinnace_core::swarm::UpdateState;

/// The interval between two attempts of a fencing write.
const RETRY: Duration = Duration::from_millis(300);
/// The text between the present operator's name and that of the operator who began the change.
const BEGUN_BY: &str = ", begun by ";
/// The hint for a service that the engine rolled back after its unit was done.
const ROLLED_BACK_HINT: &str = "look at the errors of its tasks, then plan again";
/// The maximum number of fencing writes.
const TRIES: u32 = 100;

/// An unfinished change whose owner shows no sign of life, with the order that takes it over.
#[derive(Clone, Debug)]
pub(super) struct Unfinished {
    slot: ChangeSlot,
    record: ChangeRecord,
    pub order: OperatorCommand,
}

/// The reason why a change cannot be taken over.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TakeoverRefusal {
    /// The journal no longer has its slot.
    Gone,
    /// Its plan is not known.
    NoRecord,
    /// The operator of this name is still applying it.
    OwnerAlive(String),
    /// The cluster does not answer, or answers with an error.
    Fault(DockerError),
}

/// Reads a change from the store, because the texts in a world are sanitised for the screen, and checks that its owner is silent.
/// The slot is not read again after that: if the owner wakes up, the takeover's write fails.
pub(super) async fn unfinished(
    cluster: &Cluster,
    takeover: &Takeover,
    is_silent: impl Fn(&ChangeSlot) -> bool,
) -> Result<Unfinished, TakeoverRefusal> {
    let journal = &cluster.journal;
    let slots = journal.slots().await.map_err(TakeoverRefusal::Fault)?;
    let slot = slots.into_iter().find(|slot| slot.change == takeover.change).ok_or(TakeoverRefusal::Gone)?;
    let record =
        journal.record(&slot.change).await.map_err(TakeoverRefusal::Fault)?.ok_or(TakeoverRefusal::NoRecord)?;
    if !is_silent(&slot) && journal.liveness(&slot).await.map_err(TakeoverRefusal::Fault)? == Liveness::Alive {
        return Err(TakeoverRefusal::OwnerAlive(slot.labels.by));
    }
    Ok(Unfinished { slot, record, order: takeover.order })
}

/// Takes a change over: from this write on, the next slot write of the previous owner fails.
pub(super) async fn begin(
    cluster: Cluster,
    Unfinished { slot, record, order }: Unfinished,
    reason: &str,
    options: ExecuteOptions,
    control: ChangeChannels,
) -> Result<ChangeRun, StartRefusal> {
    if slot.labels.state.is_terminal() {
        return Err(StartRefusal::Stale { moved: format!("the change has ended: {}", slot.labels.state.label()) });
    }
    if slot.is_foreign() || record.v > VERSION {
        return Err(StartRefusal::Newer { change: slot.change });
    }
    if !slot.is_described_by(&record) {
        return Err(StartRefusal::Misplaced { change: slot.change });
    }
    // To keep the services as they are needs no update.
    if !matches!(order, OperatorCommand::KeepAsIs | OperatorCommand::Detach)
        && let Some((_, unit)) = record.plan.active().next()
    {
        cluster.docker.updates_pass(unit.object, &unit.service_id).await.map_err(StartRefusal::Fault)?;
    }
    let nodes = reached_nodes(&cluster).await?;
    let mine = owner();
    let keeper = SlotWriter::start(cluster.journal.clone(), slot.clone(), cluster.docker.clock().boottime());
    let (name, by) = (mine.clone(), taker(&options.by, &slot.labels.by));
    let takeover =
        OperatorCommandEntry { at: cluster.docker.clock().now(), order: TAKEOVER.to_owned(), by: clean(&options.by) };
    let why = clean(reason);
    let taken = keeper
        .write(move |labels| {
            labels.owner = name;
            labels.state = ChangeState::Running;
            labels.by = by;
            if !why.is_empty() {
                let first = std::mem::take(&mut labels.why);
                labels.why = if first.is_empty() { why } else { format!("{first}; resumed: {why}") };
            }
            labels.home = identity::process();
            labels.add_order(takeover);
        })
        .await;
    taken.map_err(|lost| match lost {
        LeaseLost::TakenOver(why) => StartRefusal::Stale { moved: why },
        LeaseLost::Stuck(why) => StartRefusal::Unknown { why },
    })?;
    let progress = Progress::of_slot(&slot, record.plan.units.len());
    let begun = ChangeEventKind::Begun {
        seq: slot.seq,
        by: options.by.clone(),
        units: progress.letters(),
        post: slot.labels.post.map(|post| post.to_string()),
    };
    let mut run = ChangeRun::new(cluster, record, options, run::OwnedLease { keeper, owner: mine }, control, progress);
    run.doubt = slot.labels.post;
    // If the change stopped for something, its slot names it, and the order to continue is the answer.
    run.answered = absent_nodes(&run.record.plan, &nodes);
    run.answered.push(slot.labels.sum.clone());
    run.emit(begun);
    Ok(run)
}

/// Returns the operator's name for the slot: the one who takes over, and the one who began the change.
fn taker(by: &str, before: &str) -> String {
    let by = clean(by);
    let first = before.rsplit_once(BEGUN_BY).map_or(before, |(_, first)| first);
    if first == by || first.is_empty() { by } else { format!("{by}{BEGUN_BY}{first}") }
}

impl ChangeRun {
    /// Begins to carry out the order with which a change was taken over.
    pub(super) async fn resume_with(&mut self, order: OperatorCommand) -> Result<(), LeaseLost> {
        // A rollback has to read each of these services anyway.
        if order != OperatorCommand::RollBack {
            self.find_reversed().await?;
        }
        self.obey(order.into());
        Ok(())
    }

    /// Marks the finished units whose services or nodes lost the new value since: with them the change cannot end as done. The order
    /// that follows passes them.
    async fn find_reversed(&mut self) -> Result<(), LeaseLost> {
        let units: Vec<(usize, Unit)> = self.record.plan.active().map(|(at, unit)| (at, unit.clone())).collect();
        for (at, unit) in units {
            if unit.removes_node() || self.letter(at) != UnitState::Done {
                continue;
            }
            let revision = self.read_for_update(&unit, &mut 0).await?;
            let object = revision.as_ref().map(|revision| match revision {
                ObjectRevision::Service(revision) => EditedObject::Service(&revision.service),
                ObjectRevision::Node(revision) => EditedObject::Node(&revision.node),
            });
            if object.is_some_and(|object| has_target(&self.record.plan, &self.progress, at, object)) {
                continue;
            }
            let by_engine = object.is_some_and(EditedObject::engine_went_back);
            let (state, why, hint) = match &revision {
                None => (UnitState::Superseded, removed(&unit), overtaken_hint(&unit)),
                Some(_) if by_engine => {
                    (UnitState::RolledBack, "the engine rolled it back".to_owned(), ROLLED_BACK_HINT)
                }
                Some(now) => {
                    (UnitState::Superseded, edit_by_others(now, &unit, Direction::Forward), overtaken_hint(&unit))
                }
            };
            let why = format!("after its update, {why}");
            self.emit(ChangeEventKind::Failed { unit: at, why, hint: hint.into() });
            // The slot keeps naming the POST in doubt.
            self.mark(at, state, self.doubt).await?;
        }
        Ok(())
    }

    /// Settles the POST in doubt before a unit is started, unless that unit is about to repeat it.
    ///
    /// The identical POST at the same index needs no fence. Everything else does, and does not start until the fence
    /// is confirmed.
    pub(super) async fn settle_before(&mut self, unit: usize, direction: Direction) -> Result<(), LeaseLost> {
        match self.doubt {
            Some(post) if post.unit != unit || post.direction != direction => self.settle_doubt().await.map(drop),
            _ => Ok(()),
        }
    }

    /// Fences the POST in doubt, and returns whether it was carried out. Required before a terminal or detached slot
    /// write.
    ///
    /// The fence posts the spec exactly as it was read, at the index that was read, until the index has moved past
    /// that of the POST, which can then never be carried out. This restarts no task, except during a rollout: a
    /// paused one would resume, so it is left as it is, and a running one is waited for. A job would run again, so
    /// it is left as it is too.
    pub(super) async fn settle_doubt(&mut self) -> Result<bool, LeaseLost> {
        let Some(post) = self.doubt else { return Ok(false) };
        let Some(unit) = self.record.plan.units.get(post.unit).cloned() else { return Ok(false) };
        // A removal that was carried out left no node to read.
        let (mut tries, mut landed) = (0, unit.removes_node() && post.direction == Direction::Forward);
        while let Some(revision) = self.read_for_update(&unit, &mut tries).await? {
            if revision.index() > post.index {
                let goal = match post.direction {
                    Direction::Forward => SpecEditState::After,
                    Direction::Back => SpecEditState::Before,
                };
                landed = revision.edit_state(&unit.edits) == goal;
                if !landed {
                    self.does_not_stand(post, &revision, &unit).await?;
                }
                break;
            }
            if let Some(why) = self.not_to_be_fenced(&revision).await {
                return Err(LeaseLost::Stuck(format!("{} {why}; the change stays unfinished", unit.service)));
            }
            if tries > TRIES {
                return Err(LeaseLost::Stuck("no write was answered: an earlier update may still take effect".into()));
            }
            tries += 1;
            let moves = revision.service().and_then(|service| service.update.as_ref());
            let moves = moves.is_some_and(|update| update.state == UpdateState::Updating);
            if !moves || tries > TRIES / 2 {
                self.keeper.fresh().await?;
                let _ = self.cluster.docker.post_object_as_read(&revision).await;
            }
            tokio::time::sleep(if tries > 1 || moves { RETRY } else { Duration::ZERO }).await;
        }
        self.doubt = None;
        Ok(landed)
    }

    /// Marks the unit of a POST in doubt whose result is not in the spec.
    ///
    /// Either the POST was never carried out and cannot be any more, so the unit is as before. Or it was carried
    /// out, the update failed, and the engine rolled back: the update status shows this, as any other post would
    /// have cleared it.
    async fn does_not_stand(
        &mut self,
        post: UpdateIntent,
        revision: &ObjectRevision,
        unit: &Unit,
    ) -> Result<(), LeaseLost> {
        let status = revision.service().and_then(|service| service.update.as_ref()).map(|update| &update.state);
        let engine_went_back = matches!(
            status,
            Some(UpdateState::RollbackStarted | UpdateState::RollbackPaused | UpdateState::RollbackCompleted)
        );
        let state = match post.direction {
            // Another client changed the service after that POST.
            _ if revision.edit_state(&unit.edits) == SpecEditState::Diverged => UnitState::Superseded,
            Direction::Forward if !engine_went_back => UnitState::Untouched,
            _ => UnitState::Failed,
        };
        self.mark(post.unit, state, None).await
    }

    /// Returns the reason why an object must not be fenced; `None` if it may be, as a node always may.
    async fn not_to_be_fenced(&self, revision: &ObjectRevision) -> Option<&'static str> {
        let service = revision.service()?;
        if service.mode.is_job() {
            return Some("is a job: an update would run it again");
        }
        if !service.is_rollout_paused() {
            return None;
        }
        let tasks = self.cluster.docker.tasks(TaskFilter::History(std::slice::from_ref(&service.id))).await;
        let is_over = tasks.is_ok_and(|tasks| one_shot::is_paused_by_its_end(service, &tasks));
        (!is_over).then_some("has a paused rollout, and an update would resume it: finish the change instead")
    }
}
