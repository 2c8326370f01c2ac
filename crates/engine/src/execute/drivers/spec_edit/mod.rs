//! The protocol shared by all steps that edit the spec of a service or node. Each kind of step implements
//! [`SpecEditor`]. Start at [`begin`].
//!
//! 1. Read the service or node, and check that the step still applies.
//! 2. Announce the POST in the ticket.
//! 3. Post the update at the version index that was read.
//! 4. Read again, and repeat until the result is known.
//! 5. Watch the update take effect.
//!
//! `fence.rs` resolves a POST whose result stays unknown.

mod fence;

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use futures_util::FutureExt;
use pinnace_core::change::{ChangeEventKind, StepPhase};
use pinnace_core::journal::UpdateIntent;
use pinnace_core::plan::{Direction, Step, StepState};
use pinnace_core::rollout::{EditedFieldsState, has_target};
use pinnace_core::text::problem::Problem;

use super::{Begun, Driver};
use crate::docker::{Docker, DockerError, PacedUpdate, SpecEditState, UpdateCredentials};
use crate::execute::edited_object::{self, Preparation, RETRY, TRIES, VersionedSpec};
use crate::execute::gates::Gates;
use crate::execute::lease::LeaseLost;
use crate::execute::run::{ChangeRun, Turn};
use crate::execute::watch::{Observer, Posted, Watch, WatchEnd};

/// How many times to try a write while Docker reports that a published port is in use.
pub(crate) const PORT_TRIES: u32 = 5;
/// How long an update may hang before the operator is told. Docker answers reads within a second even while writes
/// hang.
const SLOW: Duration = Duration::from_secs(5);

/// The hooks that a kind of step implements to use the shared protocol for editing a spec.
#[async_trait]
pub(crate) trait SpecEditor: Sync {
    type Revision: VersionedSpec;
    /// The state that is kept between readings while the step is watched.
    type Memory: Send + Sync;

    fn id(&self) -> &<Self::Revision as VersionedSpec>::Id;

    /// Explains why the plan is stale, if this kind of step can be more specific than "the spec was edited".
    /// `is_before` is true if the edited fields still have the values that the plan saw.
    fn moved(&self, now: &Self::Revision, name: &str, is_before: bool) -> Option<String>;

    /// Describes the conflict when another tool has overwritten the fields that the step edits.
    fn overtaken(&self, now: &Self::Revision, direction: Direction) -> String;

    /// If the step removes its target, returns the reason why it cannot be rolled back. Otherwise returns `None`.
    fn removal(&self) -> Option<Problem> {
        None
    }

    /// Returns a problem if the step must not start. Called once, before the service or node is read.
    async fn verify(&self, _: &mut ChangeRun, _: Turn<'_>) -> Result<Option<Problem>, LeaseLost> {
        Ok(None)
    }

    /// Returns a problem if the edits must not be posted at this moment. Called before each POST.
    async fn forbids(&self, _: &mut ChangeRun, _: Turn<'_>, _: &Self::Revision) -> Result<Option<Problem>, LeaseLost> {
        Ok(None)
    }

    /// Gathers what the POST needs, such as registry credentials. Called once, before the first attempt.
    async fn prepare(&self, _: &ChangeRun, _: Turn<'_>, _: &Self::Revision) -> Result<Preparation, Problem> {
        Ok(Preparation::new(UpdateCredentials::Stored, BTreeSet::new()))
    }

    /// Builds a custom update from the spec that was just read, for example to add a temporary update policy. Returns
    /// `None` if the step's edits can be sent as they are.
    fn compose(
        &self,
        _: &ChangeRun,
        _: Turn<'_>,
        _: &Self::Revision,
        _: &Preparation,
    ) -> Result<Option<PacedUpdate>, Problem> {
        Ok(None)
    }

    /// Creates the state for watching the step. `known` holds the ids of the tasks from before the update, or `None` if
    /// this process did not post the update.
    fn begin_watch(&self, run: &ChangeRun, watch: &mut Watch<'_>, known: Option<BTreeSet<String>>) -> Self::Memory;

    /// Takes one reading of the service or node and judges it. Returns the step's result, or `None` to keep watching.
    async fn observe(&self, run: &mut ChangeRun, watch: &mut Watch<'_>, memory: &mut Self::Memory) -> Option<WatchEnd>;

    /// Adds details about the cause to a step's failure.
    async fn explain(&self, _: &ChangeRun, _: Turn<'_>, _: &Self::Memory, problem: Problem) -> Problem {
        problem
    }
}

enum UpdateResult {
    /// The spec has the target values. Holds the ids of the tasks from before the update, if this process posted the
    /// update.
    Applied(Option<BTreeSet<String>>),
    /// The step ended without changing the spec.
    NotPosted(WatchEnd),
}

impl UpdateResult {
    fn refused(problem: Problem) -> Self {
        Self::NotPosted(WatchEnd::Failed(problem))
    }

    fn superseded(problem: Problem) -> Self {
        Self::NotPosted(WatchEnd::Superseded(problem))
    }
}

#[async_trait]
impl<K: SpecEditor> Driver for K {
    async fn begin<'a>(&'a self, run: &mut ChangeRun, turn: Turn<'a>) -> Begun<'a> {
        begin(self, run, turn).await
    }

    async fn moved(&self, docker: &Docker, step: &Step) -> Result<Option<String>, DockerError> {
        moved(self, docker, step).await
    }

    async fn recheck(&self, run: &mut ChangeRun, turn: Turn<'_>) -> Result<(), LeaseLost> {
        recheck(self, run, turn).await
    }

    async fn fence(&self, run: &mut ChangeRun, turn: Turn<'_>, index: u64) -> Result<bool, LeaseLost> {
        fence::fence(self, run, turn, index).await
    }
}

async fn moved<K: SpecEditor>(kind: &K, docker: &Docker, step: &Step) -> Result<Option<String>, DockerError> {
    let (noun, name) = (K::Revision::NOUN, &step.name);
    let now = match K::Revision::read(docker, kind.id()).await {
        Err(fault) if fault.is_not_found() => return Ok(Some(format!("{noun} {name} no longer exists"))),
        read => read?,
    };
    let edited = format!("another tool edited {noun} {name}");
    if now.state(step) != SpecEditState::Before {
        return Ok(SpecEditor::moved(kind, &now, name, false).or(Some(edited)));
    }
    Ok(if now.has_planned_rest(step) { SpecEditor::moved(kind, &now, name, true) } else { Some(edited) })
}

/// Starts watching a step whose edits are in the spec. `known` holds the ids of the tasks from before the update, if
/// this process posted the update.
pub(crate) fn watched<'a>(
    kind: &'a impl SpecEditor,
    run: &mut ChangeRun,
    turn: Turn<'a>,
    known: Option<BTreeSet<String>>,
) -> Posted<'a> {
    let mut watch = Watch::begin(run, turn);
    let memory = kind.begin_watch(run, &mut watch, known);
    Posted { watch, observer: Box::new(EditObserver { kind, memory }) }
}

struct EditObserver<'a, K: SpecEditor> {
    kind: &'a K,
    memory: K::Memory,
}

#[async_trait]
impl<K: SpecEditor> Observer for EditObserver<'_, K> {
    async fn observe(&mut self, run: &mut ChangeRun, watch: &mut Watch<'_>) -> Option<WatchEnd> {
        self.kind.observe(run, watch, &mut self.memory).await
    }

    async fn explain(&self, run: &ChangeRun, turn: Turn<'_>, problem: Problem) -> Problem {
        self.kind.explain(run, turn, &self.memory, problem).await
    }

    fn turn_back(&mut self, run: &ChangeRun, watch: &mut Watch<'_>) {
        self.memory = self.kind.begin_watch(run, watch, None);
    }
}

/// Applies a step's edits to the spec. Returns the step to watch, or `None` if it ended without changing anything.
async fn begin<'a, K: SpecEditor>(
    kind: &'a K,
    run: &mut ChangeRun,
    turn: Turn<'a>,
) -> Result<Option<Posted<'a>>, LeaseLost> {
    let Turn { at, direction, .. } = turn;
    let mut posted = if let Some(problem) = kind.verify(run, turn).await? {
        UpdateResult::refused(problem)
    } else {
        run.emit(ChangeEventKind::Phase { unit: at, phase: StepPhase::Check, direction });
        post_until_applied(kind, run, turn).await?
    };
    if matches!(posted, UpdateResult::NotPosted(WatchEnd::Failed(_))) && run.settle_doubt().await? {
        // An earlier POST, by this process or a previous owner, was accepted after all.
        posted = UpdateResult::Applied(None);
    }
    match posted {
        UpdateResult::Applied(known) => {
            run.doubt = None;
            Ok(Some(watched(kind, run, turn, known)))
        }
        UpdateResult::NotPosted(end) => not_posted(run, turn, end).await.map(|()| None),
    }
}

/// Writes the result of a step that ended before it changed anything. An interrupted step keeps its state.
pub(crate) async fn not_posted(run: &mut ChangeRun, turn: Turn<'_>, end: WatchEnd) -> Result<(), LeaseLost> {
    let is_first_try = turn.direction == Direction::Forward && !run.progress.steps[turn.at].has_returned();
    let (problem, state) = match end {
        WatchEnd::Superseded(problem) => (problem, StepState::Superseded),
        WatchEnd::Failed(problem) if is_first_try => (problem, StepState::RolledBack),
        WatchEnd::Failed(problem) => (problem, StepState::Failed),
        _ => return Ok(()),
    };
    run.doubt = None;
    run.fail(turn.at, problem);
    run.mark(turn.at, state, None).await
}

/// Posts the update until the spec has the target values. Repeating a POST is harmless, because Docker accepts only one
/// update per version index.
async fn post_until_applied<K: SpecEditor>(
    kind: &K,
    run: &mut ChangeRun,
    turn: Turn<'_>,
) -> Result<UpdateResult, LeaseLost> {
    let Turn { at, step, direction } = turn;
    let is_forward = direction == Direction::Forward;
    let state = if is_forward { StepState::Updating } else { StepState::RollingBack };
    let superseded = |why| Ok(UpdateResult::superseded(K::Revision::overtaken(why)));
    let mut tries = 0;
    let mut ready: Option<Preparation> = None;
    let mut is_clear = false;
    loop {
        let revision = match (read(kind, run, &mut tries).await?, kind.removal()) {
            (Some(revision), _) => revision.for_step(step),
            (None, None) => return Ok(UpdateResult::superseded(K::Revision::removed())),
            (None, Some(problem)) if !is_forward => return Ok(UpdateResult::refused(problem)),
            (None, Some(_)) => break,
        };
        match revision.fields(turn) {
            EditedFieldsState::Target => break,
            EditedFieldsState::Diverged => return superseded(kind.overtaken(&revision, direction)),
            EditedFieldsState::Origin => {}
        }
        // Other tools' edits to other fields matter only before our update. Afterwards they are accepted, and kept on
        // rollback too.
        if is_forward && !revision.has_planned_rest(step) {
            return superseded("another tool edited other parts of the spec after the plan was made".to_owned());
        }
        let is_first = ready.is_none();
        if is_forward && is_first && (run.stops_for_values(turn) || run.stops_for_others(at, step).await?) {
            return Ok(UpdateResult::NotPosted(WatchEnd::Interrupted));
        }
        if !std::mem::replace(&mut is_clear, true) {
            let asked = run.now();
            if let Some(end) = Gates::before(run, turn).await? {
                return Ok(UpdateResult::NotPosted(end));
            }
            // After a gate has waited, the spec must be read again.
            if run.now() > asked + RETRY {
                continue;
            }
        }
        if tries >= TRIES {
            // The POST may still take effect. It stays announced in the ticket, and a later owner fences it first.
            return Err(LeaseLost::Stuck("Docker has not confirmed or rejected the update".into()));
        }
        if let Some(problem) = kind.forbids(run, turn, &revision).await? {
            return Ok(UpdateResult::refused(problem));
        }
        let prepared = match prepare(kind, run, turn, &revision, ready.take()).await {
            Ok(prepared) => prepared,
            Err(problem) => return Ok(UpdateResult::refused(problem)),
        };
        let intent = UpdateIntent { unit: at, index: revision.index(), direction };
        if is_first {
            run.mark(at, state, Some(intent)).await?;
            run.emit(ChangeEventKind::Phase { unit: at, phase: StepPhase::Update, direction });
        } else {
            run.announce_again(intent).await?;
        }
        tries += 1;
        if let Err(fault) = post(run, turn, &revision, &prepared).await? {
            if fault.is_port_taken() && tries < PORT_TRIES {
                ready = Some(prepared);
                continue;
            }
            if fault.is_final() {
                let hint = "Docker refused the update, so nothing was changed; fix the cause, then plan again";
                return Ok(UpdateResult::refused(Problem::new(fault.to_string(), hint)));
            }
            // The POST may still take effect, so the step cannot end until the result is known.
            run.doubt = Some(intent);
        }
        ready = Some(prepared);
    }
    if run.state_of(at) != state {
        run.mark(at, state, None).await?;
    }
    Ok(UpdateResult::Applied(ready.map(|ready| ready.known)))
}

/// Prepares one attempt to send the update. On a retry, pauses briefly and reuses `before`, the previous attempt's
/// preparation. Any temporary update policy is queued to be stored with the next write to the journal.
async fn prepare<K: SpecEditor>(
    kind: &K,
    run: &mut ChangeRun,
    turn: Turn<'_>,
    revision: &K::Revision,
    before: Option<Preparation>,
) -> Result<Preparation, Problem> {
    let mut prepared = match before {
        Some(prepared) => tokio::time::sleep(RETRY).map(|()| prepared).await,
        None => kind.prepare(run, turn, revision).await?,
    };
    prepared.update = kind.compose(run, turn, revision, &prepared)?;
    if let Some(update) = &prepared.update {
        run.add_policy(update);
    }
    Ok(prepared)
}

/// Confirms the lease and then posts the update, with nothing in between. Tells the operator if the request hangs.
async fn post(
    run: &mut ChangeRun,
    turn: Turn<'_>,
    revision: &impl VersionedSpec,
    prepared: &Preparation,
) -> Result<Result<(), DockerError>, LeaseLost> {
    run.keeper.fresh().await?;
    let docker = run.cluster.docker.clone();
    let posting = revision.post(&docker, turn, prepared);
    tokio::pin!(posting);
    if let Ok(posted) = tokio::time::timeout(SLOW, &mut posting).await {
        return Ok(posted);
    }
    run.trouble("the manager has not confirmed the update yet; still waiting");
    let posted = tokio::select! {
        biased;
        posted = &mut posting => posted,
        why = run.why_writes_hang() => {
            run.trouble(&why);
            posting.await
        }
    };
    run.trouble("");
    Ok(posted)
}

async fn recheck<K: SpecEditor>(kind: &K, run: &mut ChangeRun, turn: Turn<'_>) -> Result<(), LeaseLost> {
    if kind.removal().is_some() {
        return Ok(());
    }
    let (state, problem) = match read(kind, run, &mut 0).await? {
        None => (StepState::Superseded, K::Revision::removed()),
        Some(now) if has_target(&run.record.plan, &run.progress, turn.at, now.object()) => return Ok(()),
        Some(now) if now.object().engine_went_back() => (
            StepState::RolledBack,
            Problem::new("Docker rolled the service back", "check the errors of the service's tasks, then plan again"),
        ),
        Some(now) => (StepState::Superseded, K::Revision::overtaken(kind.overtaken(&now, turn.direction))),
    };
    run.fail(turn.at, Problem::new(format!("after the update, {}", problem.why), problem.hint));
    // Keep any unconfirmed POST announced in the ticket.
    run.mark(turn.at, state, run.doubt).await
}

/// Reads a step's service or node, retrying on errors. Returns `None` if it no longer exists.
pub(crate) async fn read<K: SpecEditor>(
    kind: &K,
    run: &mut ChangeRun,
    tries: &mut u32,
) -> Result<Option<K::Revision>, LeaseLost> {
    edited_object::read(kind.id(), run, tries).await
}
