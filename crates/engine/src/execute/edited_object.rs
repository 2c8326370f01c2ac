//! The service or node that a step edits, as drivers and gates read it.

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

/// The interval between two reads of an object whose update has an unknown result.
pub(crate) const RETRY: Duration = Duration::from_millis(300);
/// The maximum number of attempts of an update that the engine neither accepts nor finally refuses.
pub(crate) const TRIES: u32 = 60;

/// A service or a node at one version, read for an update.
#[async_trait]
pub(crate) trait Revision: Sized + Send + Sync {
    type Id: Sync;
    /// The word for such an object.
    const NOUN: &str;
    /// The advice after another tool changed it.
    const OVERTAKEN_HINT: &str;

    async fn read(docker: &Docker, id: &Self::Id) -> Result<Self, DockerError>;

    /// Returns the object as it would be without the temporary policies of a change.
    fn behind(self, _: &[TemporaryPolicy]) -> Self {
        self
    }

    /// Posts the spec that was read, with the step's edits, at the version that was read.
    async fn post(&self, docker: &Docker, turn: Turn<'_>, prepared: &Preparation) -> Result<(), DockerError>;

    /// Posts the unchanged spec at the version that was read, which only moves the version.
    async fn post_as_read(&self, docker: &Docker) -> Result<(), DockerError>;

    fn index(&self) -> u64;

    fn state(&self, step: &Step) -> SpecEditState;

    /// Returns the hash of the rest of the spec as it was before these edits.
    fn rest_before(&self, edits: &[SpecEdit]) -> UntouchedHash;

    fn object(&self) -> EditedObject<'_>;

    /// Returns the state of the edited fields, relative to the direction of a step.
    fn fields(&self, turn: Turn<'_>) -> EditedFieldsState {
        match (self.state(turn.step), turn.direction) {
            (SpecEditState::Diverged, _) => EditedFieldsState::Diverged,
            (SpecEditState::After, Direction::Forward) | (SpecEditState::Before, Direction::Back) => {
                EditedFieldsState::Target
            }
            _ => EditedFieldsState::Origin,
        }
    }

    /// Returns whether the fields that a step does not edit are as its plan saw them.
    fn has_planned_rest(&self, step: &Step) -> bool {
        // The replicas are among them, and what else another tool changed is kept.
        step.rewrite().is_some_and(|rewrite| rewrite.is_scheduled)
            || step.spec().is_some_and(|spec| self.rest_before(spec.edits) == *spec.rest)
    }

    /// Returns what another tool did, with the advice for it.
    fn overtaken(why: String) -> Problem {
        Problem::new(why, Self::OVERTAKEN_HINT)
    }

    fn removed() -> Problem {
        Self::overtaken(format!("another tool removed the {}", Self::NOUN))
    }
}

#[async_trait]
impl Revision for ServiceRevision {
    type Id = ServiceId;
    const NOUN: &str = "service";
    const OVERTAKEN_HINT: &str = "find out who changed the service, then plan again";

    async fn read(docker: &Docker, id: &ServiceId) -> Result<Self, DockerError> {
        docker.get_for_update(id).await
    }

    fn behind(self, policies: &[TemporaryPolicy]) -> Self {
        self.behind(policies)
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

/// The preparation of a step's POST, done once.
pub(crate) struct Preparation {
    /// The credentials for the POST, the same for each attempt.
    pub auth: UpdateCredentials,
    /// The ids of the service's tasks before the update.
    pub known: BTreeSet<String>,
    /// The copy of the revision that the step restores.
    pub source: Option<SourceSpec>,
    /// What the driver has composed for the version that was read last.
    pub update: Option<PacedUpdate>,
}

impl Preparation {
    pub fn new(auth: UpdateCredentials, known: BTreeSet<String>) -> Self {
        Self { auth, known, source: None, update: None }
    }
}

/// Reads a step's object, with retries; `None` if it no longer exists.
pub(crate) async fn read<R: Revision>(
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

/// Repeats a read without which a step cannot start; `what` names its subject in the error.
pub(crate) async fn patiently<T, F: Future<Output = Result<T, DockerError>>>(
    what: &str,
    read: impl Fn() -> F,
) -> Result<T, Problem> {
    let mut tries = 0;
    loop {
        match read().await {
            Ok(read) => return Ok(read),
            Err(fault) if tries >= TRIES => {
                return Err(Problem::new(format!("not started, because {what} cannot be read: {fault}"), fault.hint()));
            }
            Err(_) => tries += 1,
        }
        tokio::time::sleep(RETRY).await;
    }
}
