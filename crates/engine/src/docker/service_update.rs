//! Updates services. Every update reads the spec as raw JSON, splices the edits in, and posts the result at the version
//! that was read.
//!
//! Start at [`Docker::get_for_update`] and [`Docker::post`].
//!
//! The engine replaces the whole spec. To lose no field, the request uses the engine's own API version, and the body is
//! the engine's own text, byte for byte, except for the edits.
//!
//! The response does not prove what happened. The engine reports a version conflict with status 500, and a write that
//! got status 500 may still be applied (moby/swarmkit). After every response, including an error, read the service
//! again and check the edited fields.

use std::fmt;

use bytes::Bytes;
use http::Method;
use pinnace_core::plan::{Direction, SpecEdit};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{FORCE, IMAGE, PLACEMENT, Service, UntouchedHash};
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::ClockOffset;
use serde::Deserialize;
use serde_json::Value;

use super::client::{Docker, encoded};
use super::error::DockerError;
use super::json_decoder::ServiceJson;
use super::stay::{Stays, TemporaryConstraint, with_placement};
use super::{spec_fields, splice};
use crate::credentials::Redacted;

/// Whether a step's edits have been applied to a spec.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SpecEditState {
    /// Every edited field still has its value from before the step.
    Before,
    /// Every edited field has its target value.
    After,
    /// The edited fields have a mix of old and new values, or other values. Another tool has changed the spec.
    Diverged,
}

impl SpecEditState {
    /// Checks whether `edits` have been applied to `spec`. An edit whose old and new values are equal counts as
    /// [`SpecEditState::After`].
    pub(super) fn of(spec: &Value, edits: &[SpecEdit]) -> Self {
        let has = |edit: &SpecEdit, direction| spec.pointer(&edit.path) == splice::ends(edit, direction).1;
        let is_after = |edit: &SpecEdit| has(edit, Direction::Forward);
        let is_before = |edit: &SpecEdit| has(edit, Direction::Back) || (edit.kept && is_after(edit));
        match (edits.iter().all(is_after), edits.iter().all(is_before)) {
            (true, _) => Self::After,
            (false, true) => Self::Before,
            (false, false) => Self::Diverged,
        }
    }
}

/// A service as read for an update, at one version and with its raw spec. The raw spec does not leave the `docker`
/// module.
#[derive(Clone)]
pub struct ServiceRevision {
    /// The parsed service, without task counts.
    pub service: Service,
    /// The API version of the engine that returned the service.
    api: String,
    /// The JSON text of the spec, with the service's own update policy and constraints. `spec` is the parsed form.
    pub(super) raw: String,
    pub(super) spec: Value,
    /// The JSON text of the spec as Docker has it, if pinnace has replaced the service's update policy for the duration
    /// of a change. `raw` then holds the same spec with the service's own policy.
    pub(super) paced: Option<String>,
    /// The JSON text of the service's `PreviousSpec`.
    pub(super) previous: Option<String>,
    pub(super) stays: Stays,
}

impl fmt::Debug for ServiceRevision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ServiceRevision({} at {})", self.service.name, self.service.index)
    }
}

impl ServiceRevision {
    /// True if `spec` has no `Placement`, and a running task might differ from it in nothing else. The swarm's leader
    /// panics on such a spec (Docker 28.5.2), so it has to be posted with an empty `Placement`.
    pub(super) fn needs_empty_placement(&self, spec: &Value) -> bool {
        let has_placement = |spec: &Value| spec.pointer(PLACEMENT).is_some_and(Value::is_object);
        let restarts = |spec: &Value| spec.pointer(FORCE).and_then(Value::as_u64).unwrap_or_default();
        let may_keep_tasks = has_placement(&self.spec)
            && spec.pointer(IMAGE) == self.spec.pointer(IMAGE)
            && restarts(spec) == restarts(&self.spec);
        !has_placement(spec) && (may_keep_tasks || self.stays.present.is_some())
    }

    pub(super) fn read(body: &[u8], api: String, offset: ClockOffset) -> Option<Self> {
        let body: ServiceJson<'_> = serde_json::from_slice(body).ok()?;
        let (raw, present) = TemporaryConstraint::split(body.spec.get());
        let (previous, in_previous) = body.previous.map(|previous| TemporaryConstraint::split(previous.get())).unzip();
        Some(Self {
            service: body.service(offset)?,
            api,
            spec: serde_json::from_str(&raw).ok()?,
            raw,
            paced: None,
            previous,
            stays: Stays { next: present.clone(), present, previous: in_previous.flatten() },
        })
    }

    /// Returns the version index that an update based on this revision sends.
    pub fn index(&self) -> u64 {
        self.service.index
    }

    /// Hashes the spec without its editable fields, after undoing `edits`. The result is therefore the same before and
    /// after the edits are applied, even if an edit changes a hashed field such as `/UpdateConfig`.
    ///
    /// Compare the result with a plan's `rest` to detect edits by other tools.
    pub(crate) fn rest_before(&self, edits: &[SpecEdit]) -> UntouchedHash {
        spec_fields::rest_before(&self.spec, edits)
    }

    /// Checks whether `edits` have been applied to the service. An edit whose old and new values are equal counts as
    /// [`SpecEditState::After`].
    pub fn edit_state(&self, edits: &[SpecEdit]) -> SpecEditState {
        SpecEditState::of(&self.spec, edits)
    }
}

#[derive(Clone, Debug)]
pub enum UpdateCredentials {
    /// Keep the registry credentials that are stored with the current spec.
    Stored,
    /// Restore the registry credentials of the previous spec.
    Previous,
    /// Replace the stored registry credentials with this `X-Registry-Auth` header value.
    Operator(Redacted),
}

impl UpdateCredentials {
    /// Replaces the stored credentials with `{}`. Docker would keep them if the header were empty.
    pub(crate) fn none() -> Self {
        Self::Operator(Redacted::new("e30="))
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UpdateReply {
    /// The engine's warnings, sanitized for display.
    pub warnings: Vec<String>,
}

impl Docker {
    /// Reads a service with the version index and raw spec that an update needs.
    ///
    /// # Errors
    /// Fails if the service cannot be read or does not exist ([`DockerError::is_not_found`]).
    pub async fn get_for_update(&self, service_id: &ServiceId) -> Result<ServiceRevision, DockerError> {
        let what = format!("reading service {}", clean(service_id));
        let (body, api) = self.get_with_api(&what, &format!("/services/{}", encoded(service_id))).await?;
        ServiceRevision::read(&body, api, self.clock_offset())
            .ok_or_else(|| DockerError::bad(&what, "it is not a service"))
    }

    /// Applies `edits` to the revision's spec, and posts the result at the revision's version, never at a newer one.
    ///
    /// # Errors
    /// [`DockerError::is_out_of_sequence`] if the service has changed since it was read. [`DockerError::BadAnswer`] if
    /// the spec lacks the values that the edits expect; nothing is sent in that case. Unless [`DockerError::is_final`]
    /// is true, the update may still be applied at any later time.
    pub async fn post(
        &self,
        revision: &ServiceRevision,
        edits: &[SpecEdit],
        direction: Direction,
        auth: &UpdateCredentials,
    ) -> Result<UpdateReply, DockerError> {
        let what = format!("updating service {}", revision.service.name);
        let body =
            splice::splice(&revision.raw, edits, direction).map_err(|refused| DockerError::bad(&what, refused))?;
        self.post_body(&what, revision, body, auth, "").await
    }

    /// Posts the spec unchanged, so that no pending update at the same version can succeed any more (a fencing write).
    ///
    /// This restarts no tasks, and only advances the version index. However, it may run a job again, and it resumes a
    /// paused update. Avoid it in those cases unless that is the aim.
    pub async fn post_as_read(&self, revision: &ServiceRevision) -> Result<UpdateReply, DockerError> {
        let what = format!("blocking a pending update of service {}", revision.service.name);
        let body = revision.paced.as_ref().unwrap_or(&revision.raw).clone();
        self.post_body(&what, revision, body, &UpdateCredentials::Stored, "").await
    }

    /// Posts `body` as the service's new spec, at the revision's version and with its temporary constraint. `query` is
    /// appended to the query string, for example `&rollback=previous`.
    pub(super) async fn post_body(
        &self,
        what: &str,
        revision: &ServiceRevision,
        body: String,
        auth: &UpdateCredentials,
        query: &str,
    ) -> Result<UpdateReply, DockerError> {
        #[derive(Deserialize)]
        struct UpdateJson {
            #[serde(rename = "Warnings", default)]
            warnings: Option<Vec<String>>,
        }
        let path = format!(
            "/services/{}/update?version={}&registryAuthFrom={}{query}",
            encoded(&revision.service.id),
            revision.service.index,
            if matches!(auth, UpdateCredentials::Previous) { "previous-spec" } else { "spec" }
        );
        let headers = match auth {
            UpdateCredentials::Operator(header) => vec![("x-registry-auth", header.reveal().to_owned())],
            UpdateCredentials::Stored | UpdateCredentials::Previous => Vec::new(),
        };
        let body = match &revision.stays.next {
            Some(stay) => stay.added_to(&body),
            None if serde_json::from_str(&body).is_ok_and(|spec| revision.needs_empty_placement(&spec)) => {
                with_placement(&body, |placement| *placement = Some(serde_json::json!({})))
            }
            None => Ok(body),
        };
        let body = body.map_err(|refused| DockerError::bad(what, refused))?;
        let answer = self.post_spec(what, &revision.api, &path, body, &headers).await?;
        let response = serde_json::from_slice::<UpdateJson>(&answer).ok().and_then(|response| response.warnings);
        Ok(UpdateReply { warnings: response.unwrap_or_default().iter().map(|warning| clean(warning)).collect() })
    }
    /// Posts a whole spec with `api`, the API version of the engine that the spec was read from.
    pub(super) async fn post_spec(
        &self,
        what: &str,
        api: &str,
        path: &str,
        body: String,
        headers: &[(&'static str, String)],
    ) -> Result<Bytes, DockerError> {
        match self.write_at(api, what, &Method::POST, path, &Bytes::from(body), headers).await {
            // A different engine has taken over the address. An older engine would silently drop the fields that it
            // does not know, so the object must be read again first.
            Err(fault) if fault.is_unsupported_api() => {
                self.ping().await?;
                Err(DockerError::bad(what, "a different Docker daemon now answers at this address"))
            }
            answer => answer,
        }
    }
}
