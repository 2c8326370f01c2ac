//! A common interface to the service or node that a step edits, and helpers that retry failed reads.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::journal::TemporaryPolicy;
use pinnace_core::plan::{Direction, EditedObject, SpecEdit, Step};
use pinnace_core::rollout::EditedFieldsState;
use pinnace_core::swarm::UntouchedHash;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::text::problem::Problem;

use super::lease::LeaseLost;
use super::run::{ChangeRun, Turn};
use crate::docker::{Docker, DockerError, PacedUpdate, ServiceRevision, SourceSpec, SpecEditState, UpdateCredentials};

/// The pause between attempts to read or update a service or node.
pub(crate) const RETRY: Duration = Duration::from_millis(300);
/// How many times to try an update that Docker neither confirms nor definitely rejects.
pub(crate) const TRIES: u32 = 60;

/// The spec of a service or node together with its version index, as needed to post an update.
#[async_trait]
pub(crate) trait VersionedSpec: Sized + Send + Sync {
    type Id: Sync;
    /// The word for this kind of object in messages: "service" or "node".
    const NOUN: &str;
    /// The hint to show when another tool has changed the service or node.
    const OVERTAKEN_HINT: &str;

    async fn read(docker: &Docker, id: &Self::Id) -> Result<Self, DockerError>;

    /// Returns the service or node with the change's temporary update policies replaced by the original policies.
    fn behind(self, _: &[TemporaryPolicy]) -> Self {
        self
    }

    /// Returns the service or node prepared for the writes of `step`, with the step's temporary constraint.
    fn for_step(self, _: &Step) -> Self {
        self
    }

    /// Applies the step's edits to this spec, and posts the result at this version index.
    async fn post(&self, docker: &Docker, turn: Turn<'_>, prepared: &Preparation) -> Result<(), DockerError>;

    /// Posts this spec unchanged, in order to advance the version index.
    async fn post_as_read(&self, docker: &Docker) -> Result<(), DockerError>;

    fn index(&self) -> u64;

    fn state(&self, step: &Step) -> SpecEditState;

    /// Returns a hash of the spec's remaining fields, those that `edits` do not touch. The hash is the same whether or
    /// not the edits have been applied.
    fn rest_before(&self, edits: &[SpecEdit]) -> UntouchedHash;

    fn object(&self) -> EditedObject<'_>;

    /// Returns whether the edited fields have the step's starting values, its target values, or neither. For a
    /// rollback, start and target are swapped.
    fn fields(&self, turn: Turn<'_>) -> EditedFieldsState {
        match (self.state(turn.step), turn.direction) {
            (SpecEditState::Diverged, _) => EditedFieldsState::Diverged,
            (SpecEditState::After, Direction::Forward) | (SpecEditState::Before, Direction::Back) => {
                EditedFieldsState::Target
            }
            _ => EditedFieldsState::Origin,
        }
    }

    /// True if the fields that the step does not edit are unchanged since the plan was made.
    fn has_planned_rest(&self, step: &Step) -> bool {
        // A scheduled service always passes: its scheduler changes the replica count, and other tools' edits are kept.
        step.rewrite().is_some_and(|rewrite| rewrite.is_scheduled)
            || step.spec().is_some_and(|spec| self.rest_before(spec.edits) == *spec.rest)
    }

    /// Builds the problem to report when another tool has changed the service or node. `why` describes that change.
    fn overtaken(why: String) -> Problem {
        Problem::new(why, Self::OVERTAKEN_HINT)
    }

    fn removed() -> Problem {
        Self::overtaken(format!("another tool removed the {}", Self::NOUN))
    }
}

#[async_trait]
impl VersionedSpec for ServiceRevision {
    type Id = ServiceId;
    const NOUN: &str = "service";
    const OVERTAKEN_HINT: &str = "find out who changed the service, then plan again";

    async fn read(docker: &Docker, id: &ServiceId) -> Result<Self, DockerError> {
        docker.get_for_update(id).await
    }

    fn behind(self, policies: &[TemporaryPolicy]) -> Self {
        self.behind(policies)
    }

    fn for_step(self, step: &Step) -> Self {
        self.staying_on(step.stay().map(|stay| &stay.node))
    }

    async fn post(&self, docker: &Docker, turn: Turn<'_>, prepared: &Preparation) -> Result<(), DockerError> {
        match &prepared.update {
            Some(update) => docker.post_update(self, update, &prepared.auth).await.map(drop),
            None => docker.post(self, turn.step.edits(), turn.direction, &prepared.auth).await.map(drop),
        }
    }

    async fn post_as_read(&self, docker: &Docker) -> Result<(), DockerError> {
        docker.post_as_read(self).await.map(drop)
    }

    fn index(&self) -> u64 {
        self.index()
    }

    fn state(&self, step: &Step) -> SpecEditState {
        step.image().map_or_else(|| self.edit_state(step.edits()), |image| self.step_state(image))
    }

    fn rest_before(&self, edits: &[SpecEdit]) -> UntouchedHash {
        self.rest_before(edits)
    }

    fn object(&self) -> EditedObject<'_> {
        EditedObject::Service(&self.service)
    }
}

/// Data that is gathered before a step's first POST and reused for retries.
pub(crate) struct Preparation {
    /// The registry credentials to send with every attempt.
    pub auth: UpdateCredentials,
    /// The ids of the service's tasks before the update.
    pub known: BTreeSet<String>,
    /// The earlier spec that the step restores, if the step restores one.
    pub source: Option<SourceSpec>,
    /// The complete update request, built from the most recently read version of the service. If `None`, the request is
    /// built by applying the step's edits to the spec.
    pub update: Option<PacedUpdate>,
}

impl Preparation {
    pub fn new(auth: UpdateCredentials, known: BTreeSet<String>) -> Self {
        Self { auth, known, source: None, update: None }
    }
}

/// Reads a service or node, retrying on errors. Returns `None` if the object no longer exists.
pub(crate) async fn read<R: VersionedSpec>(
    id: &R::Id,
    run: &mut ChangeRun,
    tries: &mut u32,
) -> Result<Option<R>, LeaseLost> {
    loop {
        match R::read(&run.cluster.docker, id).await {
            Ok(revision) => {
                run.trouble("");
                return Ok(Some(revision.behind(&run.policies)));
            }
            Err(fault) if fault.is_not_found() => return Ok(None),
            Err(fault) => {
                *tries += 1;
                if let Some(lost) = run.keeper.lost() {
                    return Err(lost);
                }
                if *tries > 4 * TRIES {
                    return Err(LeaseLost::Stuck(fault.to_string()));
                }
                run.report_fault(&fault);
                tokio::time::sleep(RETRY * 3).await;
            }
        }
    }
}

/// Retries a read that a step needs before it can start. `what` names the data in the error message, such as "the
/// nodes".
pub(crate) async fn read_before_step<T, F: Future<Output = Result<T, DockerError>>>(
    what: &str,
    read: impl Fn() -> F,
) -> Result<T, Problem> {
    let mut tries = 0;
    loop {
        match read().await {
            Ok(read) => return Ok(read),
            Err(fault) if tries >= TRIES => {
                return Err(Problem::new(format!("{what} cannot be read: {fault}"), fault.hint()).not_started());
            }
            Err(_) => tries += 1,
        }
        tokio::time::sleep(RETRY).await;
    }
}
