//! The driver of every step that edits the spec of a service or a node: check the object, announce the POST, post at the checked
//! index, read again, and repeat until the result is known; then watch it take effect.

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
use crate::execute::edited_object::{self, Preparation, RETRY, Revision, TRIES};
use crate::execute::gates::Gates;
use crate::execute::lease::LeaseLost;
use crate::execute::run::{ChangeRun, Turn};
use crate::execute::watch::{Observer, Posted, Watch, WatchEnd};

/// The same while the engine says that a port is taken.
pub(crate) const PORT_TRIES: u32 = 5;
/// The time after which a hanging update is reported: the engine answers reads within a second even then.
const SLOW: Duration = Duration::from_secs(5);

/// What a kind of step adds to the protocol.
#[async_trait]
pub(crate) trait SpecEditor: Sync {
    type Revision: Revision;
    /// What its watch remembers between two readings.
    type Memory: Send + Sync;

    fn id(&self) -> &<Self::Revision as Revision>::Id;

    /// Describes why the plan is stale, if the kind knows more than that the spec was edited. `is_before` is set if the edited
    /// fields have the values that the plan saw.
    fn moved(&self, now: &Self::Revision, name: &str, is_before: bool) -> Option<String>;

    /// Describes the value that another tool gave to the edited fields.
    fn overtaken(&self, now: &Self::Revision, direction: Direction) -> String;

    /// Returns why there is no way back, if the step removes its object.
    fn removal(&self) -> Option<Problem> {
        None
    }

    /// Returns why the step must not begin; asked once, before the object is read.
    async fn verify(&self, _: &mut ChangeRun, _: Turn<'_>) -> Result<Option<Problem>, LeaseLost> {
        Ok(None)
    }

    /// Returns why the edits must not be posted now; asked before each POST.
    async fn forbids(&self, _: &mut ChangeRun, _: Turn<'_>, _: &Self::Revision) -> Result<Option<Problem>, LeaseLost> {
        Ok(None)
    }

    /// Prepares the first POST.
    async fn prepare(&self, _: &ChangeRun, _: Turn<'_>, _: &Self::Revision) -> Result<Preparation, Problem> {
        Ok(Preparation::new(UpdateCredentials::Stored, BTreeSet::new()))
    }

    /// Builds the update for the version that was read, if it is more than the step's edits.
    fn compose(
        &self,
        _: &ChangeRun,
        _: Turn<'_>,
        _: &Self::Revision,
        _: &Preparation,
    ) -> Result<Option<PacedUpdate>, Problem> {
        Ok(None)
    }

    /// Starts the watch. `known` holds the tasks from before the update, if this process posted it.
    fn begin_watch(&self, run: &ChangeRun, watch: &mut Watch<'_>, known: Option<BTreeSet<String>>) -> Self::Memory;

    /// Reads and judges the object once; returns the result if the watch ends.
    async fn observe(&self, run: &mut ChangeRun, watch: &mut Watch<'_>, memory: &mut Self::Memory) -> Option<WatchEnd>;

    /// Adds to a failure what can be found out about its cause.
    async fn explain(&self, _: &ChangeRun, _: Turn<'_>, _: &Self::Memory, problem: Problem) -> Problem {
        problem
    }
}

enum UpdateResult {
    /// The spec has the wanted values; with the tasks from before the update, if we posted it.
    Applied(Option<BTreeSet<String>>),
    /// Nothing was changed.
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

/// Begins the watch over a step whose edits are in the spec. `known` holds the tasks from before, if this process posted it.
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

/// Gets the edits of a step into the spec; returns it if it has to be watched.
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
        bring(kind, run, turn).await?
    };
    if matches!(posted, UpdateResult::NotPosted(WatchEnd::Failed(_))) && run.settle_doubt().await? {
        // An earlier POST, by us or a previous owner, was accepted after all.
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

/// Marks a step that ended before it changed anything.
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

/// Posts until the spec has the wanted values. A version index admits one update, so repeating a POST is harmless.
async fn bring<K: SpecEditor>(kind: &K, run: &mut ChangeRun, turn: Turn<'_>) -> Result<UpdateResult, LeaseLost> {
    let Turn { at, step, direction } = turn;
    let is_forward = direction == Direction::Forward;
    let state = if is_forward { StepState::Updating } else { StepState::RollingBack };
    let superseded = |why| Ok(UpdateResult::superseded(K::Revision::overtaken(why)));
    let mut tries = 0;
    let mut ready: Option<Preparation> = None;
    let mut is_clear = false;
    loop {
        let revision = match (read(kind, run, &mut tries).await?, kind.removal()) {
            (Some(revision), _) => revision,
            (None, None) => return Ok(UpdateResult::superseded(K::Revision::removed())),
            (None, Some(problem)) if !is_forward => return Ok(UpdateResult::refused(problem)),
            (None, Some(_)) => break,
        };
        match revision.fields(turn) {
            EditedFieldsState::Target => break,
            EditedFieldsState::Diverged => return superseded(kind.overtaken(&revision, direction)),
            EditedFieldsState::Origin => {}
        }
        // Once our update is in the spec, edits by others to other parts are accepted, and kept on rollback too.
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
            // What was read is too old after a wait.
            if run.now() > asked + RETRY {
                continue;
            }
        }
        if tries >= TRIES {
            // The POST may still be carried out: the ticket keeps naming it, and a later owner fences it first.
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
        run.mark(at, state, Some(intent)).await?;
        if is_first {
            run.emit(ChangeEventKind::Phase { unit: at, phase: StepPhase::Update, direction });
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
            // The POST may still be carried out: the step does not end until the result is known.
            run.doubt = Some(intent);
        }
        ready = Some(prepared);
    }
    if run.state_of(at) != state {
        run.mark(at, state, None).await?;
    }
    Ok(UpdateResult::Applied(ready.map(|ready| ready.known)))
}

/// Prepares an attempt to post, from the one before if there was one. The next write of the ticket names its temporary policy.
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

/// Posts an update, after checking that the lease is fresh: no other step may come between the two.
async fn post(
    run: &mut ChangeRun,
    turn: Turn<'_>,
    revision: &impl Revision,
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
    run.fail(turn.at, Problem { why: format!("after the update, {}", problem.why), ..problem });
    // The ticket keeps naming the POST in doubt.
    run.mark(turn.at, state, run.doubt).await
}

/// Reads a step's object, with retries; `None` if it no longer exists.
pub(crate) async fn read<K: SpecEditor>(
    kind: &K,
    run: &mut ChangeRun,
    tries: &mut u32,
) -> Result<Option<K::Revision>, LeaseLost> {
    edited_object::read(kind.id(), run, tries).await
}
