//! Corrects the specs that `docker stack deploy` would write, where Docker would restart a task needlessly or keep a
//! task by mistake.

use pinnace_core::reference::{digest_of, is_equivalent, without_digest};
use pinnace_core::swarm::{FORCE, IMAGE, MODE, PLACEMENT, PLATFORMS, PORTS, REPLICAS, STACK_IMAGE_LABEL, TEMPLATE};
use pinnace_core::timeline::{JobState, Timeline, Workload};
use serde_json::{Value, json};

use super::set;
use crate::docker::stored_form::canonical;
use crate::docker::{Docker, DockerError, ServiceRevision};

pub(super) fn copy(spec: &mut Value, now: &Value, path: &str) {
    set(spec, path, now.pointer(path).cloned());
}

/// Copies the field at `path` from the current spec `now`, if that field is the only difference between the two specs.
pub(super) fn keep_if_alone(spec: &mut Value, now: &Value, path: &str) {
    let mut kept = spec.clone();
    copy(&mut kept, now, path);
    if canonical(&kept) == canonical(now) {
        *spec = kept;
    }
}

/// Copies values from the current spec where the stack file does not intend a change, such as the force counter and a
/// resolved digest. `resolves` is false for `--resolve-image never`.
pub(super) fn keep_unchanged(spec: &mut Value, now: &ServiceRevision, resolves: bool) {
    copy(spec, &now.spec, FORCE);
    // If its registry lookup fails, the Docker CLI writes the tag without a digest.
    let image = spec.pointer(IMAGE).and_then(Value::as_str).unwrap_or_default();
    let is_same_line = spec.pointer(STACK_IMAGE_LABEL) == now.spec.pointer(STACK_IMAGE_LABEL);
    if resolves
        && is_same_line
        && digest_of(image).is_none()
        && is_equivalent(image, without_digest(now.service.image()))
    {
        copy(spec, &now.spec, IMAGE);
        copy(spec, &now.spec, PLATFORMS);
    }
    // The Docker CLI also drops the platforms of an image that it does not look up again.
    if resolves && spec.pointer(PLATFORMS).is_none() {
        keep_if_alone(spec, &now.spec, PLATFORMS);
    }
    // A scheduler raises the replica count for the first run, and never resets it.
    if now.service.has_scheduler() && spec.pointer(REPLICAS) == Some(&json!(0)) {
        keep_if_alone(spec, &now.spec, MODE);
    }
}

/// True if `spec` has another build than the service, although the file's image line has not changed.
pub(super) fn has_moved_tag(spec: &Value, now: &ServiceRevision) -> bool {
    let image = spec.pointer(IMAGE).and_then(Value::as_str).unwrap_or_default();
    spec.pointer(STACK_IMAGE_LABEL) == now.spec.pointer(STACK_IMAGE_LABEL)
        && is_equivalent(without_digest(image), without_digest(now.service.image()))
        && image != now.service.image()
}

/// Puts the service's current build back into `spec`.
pub(super) fn keep_build(spec: &mut Value, now: &ServiceRevision) {
    copy(spec, &now.spec, IMAGE);
    copy(spec, &now.spec, PLATFORMS);
}

impl Docker {
    /// Increments `ForceUpdate` if the engine would otherwise keep a task that must be replaced. That happens in two
    /// cases:
    ///
    /// - The ports change, and a task's placement also differs from the spec, or will under a temporary constraint. The
    ///   engine then ignores the new ports.
    /// - A one-off service without a job mode has failed. The engine reruns the service only if its template changes.
    pub(super) async fn force_if_needed(&self, spec: &mut Value, now: &ServiceRevision) -> Result<(), DockerError> {
        let [mut old, mut new] = [&now.spec, &*spec].map(canonical);
        let is_changed = old != new;
        let wanted =
            if old.pointer(PLACEMENT) == new.pointer(PLACEMENT) { &now.spec } else { &*spec }.pointer(PLACEMENT);
        set(&mut old, PLACEMENT, None);
        set(&mut new, PLACEMENT, None);
        let service = &now.service;
        if !is_changed || old.pointer(TEMPLATE) != new.pointer(TEMPLATE) || service.mode.is_job() {
            return Ok(());
        }
        let is_needed = if old.pointer(PORTS) == new.pointer(PORTS) {
            let may_be_job =
                matches!(Workload::of_spec(service), None | Some(Workload::Job)) && old["Mode"] == new["Mode"];
            may_be_job
                && Timeline::of_tasks(service, &self.tasks_of(&service.id).await?).job_state() == JobState::Failed
        } else {
            service.may_ignore_new_ports()
                || self.task_specs(&service.id).await?.iter().any(|task| {
                    task.pointer(PLACEMENT) != wanted
                        && [IMAGE, FORCE].iter().all(|path| task.pointer(path) == now.spec.pointer(path))
                })
        };
        if is_needed {
            set(spec, FORCE, Some(json!(now.spec.pointer(FORCE).and_then(Value::as_u64).unwrap_or(0).wrapping_add(1))));
        }
        Ok(())
    }
}
