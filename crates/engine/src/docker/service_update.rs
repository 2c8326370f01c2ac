//! The only way to change a service: read its spec as raw text, splice the edits in, post it at the version that was
//! read.
//!
//! The engine replaces the whole spec, so the body is its own text, byte for byte except for the edits, at its own
//! API version. A reply proves little: after every reply, also an error, read the service again and look at its
//! edited places.
//!
//! The status code proves little too: the engine answers a version conflict with 500, and a write that was answered with 500
//! may still be applied (moby/swarmkit).

use std::fmt;

use bytes::Bytes;
use http::Method;
use pinnace_core::plan::{Direction, SpecEdit};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{Service, UntouchedHash};
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::ClockOffset;
use serde::Deserialize;
use serde_json::Value;

use super::client::{Docker, encoded};
use super::error::DockerError;
use super::json_decoder::ServiceJson;
use super::{spec_fields, splice};
use crate::credentials::Redacted;

/// The state of a service with regard to a step's edits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SpecEditState {
    /// Every edited place has its value from before the change.
    Before,
    /// Every edited place has its target value.
    After,
    /// A mixture or other values: another tool changed the service.
    Diverged,
}

impl SpecEditState {
    /// Returns the state of a spec with regard to edits. Edits whose two ends are equal count as [`SpecEditState::After`].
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

/// A service at one version, read for an update, with its raw spec. The raw spec does not leave this module.
#[derive(Clone)]
pub struct ServiceRevision {
    /// The parsed service, without task counts.
    pub service: Service,
    /// The API version of the engine that it was read from.
    api: String,
    /// The spec with the service's own update policy, as text and parsed.
    pub(super) raw: String,
    pub(super) spec: Value,
    /// The engine's text, if it has a temporary policy instead.
    pub(super) paced: Option<String>,
    /// The text of the engine's previous spec.
    pub(super) previous: Option<String>,
}

impl fmt::Debug for ServiceRevision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ServiceRevision({} at {})", self.service.name, self.service.index)
    }
}

impl ServiceRevision {
    pub(super) fn read(body: &[u8], api: String, offset: ClockOffset) -> Option<Self> {
        let body: ServiceJson<'_> = serde_json::from_slice(body).ok()?;
        let raw = body.spec.get().to_owned();
        let previous = body.previous.map(|previous| previous.get().to_owned());
        Some(Self {
            service: body.service(offset)?,
            api,
            spec: serde_json::from_str(&raw).ok()?,
            raw,
            paced: None,
            previous,
        })
    }

    /// Returns the version index that a post would use.
    pub fn index(&self) -> u64 {
        self.service.index
    }

    /// Returns the rest hash of the spec before these edits, whether the edited places are at their start or at
    /// their target.
    ///
    /// Compare it with a plan's `rest`; this also works if an edit (such as `/UpdateConfig`) is part of that hash.
    pub(crate) fn rest_before(&self, edits: &[SpecEdit]) -> UntouchedHash {
        spec_fields::rest_before(&self.spec, edits)
    }

    /// Returns the state of the edited places. Edits whose two ends are equal count as [`SpecEditState::After`].
    pub fn edit_state(&self, edits: &[SpecEdit]) -> SpecEditState {
        SpecEditState::of(&self.spec, edits)
    }
}

#[derive(Clone, Debug)]
pub enum UpdateCredentials {
    /// Keep the credentials stored with the present spec.
    Stored,
    /// Restore the credentials of the previous spec.
    Previous,
    /// Replace the stored credentials by these; the value of `X-Registry-Auth`.
    Operator(Redacted),
}

/// The engine's answer to an accepted post.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UpdateReply {
    /// The engine's warnings, cleaned.
    pub warnings: Vec<String>,
}

impl Docker {
    /// Reads a service for an update.
    ///
    /// # Errors
    /// A fault if it cannot be read or does not exist ([`DockerError::is_not_found`]).
    pub async fn get_for_update(&self, service_id: &ServiceId) -> Result<ServiceRevision, DockerError> {
        let what = format!("reading service {}", clean(service_id));
        let (body, api) = self.get_with_api(&what, &format!("/services/{}", encoded(service_id))).await?;
        ServiceRevision::read(&body, api, self.clock_offset())
            .ok_or_else(|| DockerError::bad(&what, "it is not a service"))
    }

    /// Posts the spec that was read, with these edits applied, at the version that was read, never a newer one.
    ///
    /// # Errors
    /// [`DockerError::is_out_of_sequence`] if the version has moved. [`DockerError::BadAnswer`] if the spec does not hold the
    /// values that the edits start from; nothing is sent then. After a fault that is not [`DockerError::is_final`] the
    /// post may still be carried out, at any later time.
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

    /// Posts the unchanged spec at the version that was read: a fencing write.
    ///
    /// It restarts nothing but moves the version, so no other post at that version can succeed any more. Do not use
    /// it for jobs, which may run again, or during a paused rollout, which any edit continues, unless that is the aim.
    pub async fn post_as_read(&self, revision: &ServiceRevision) -> Result<UpdateReply, DockerError> {
        let what = format!("blocking a pending update of service {}", revision.service.name);
        let body = revision.paced.as_ref().unwrap_or(&revision.raw).clone();
        self.post_body(&what, revision, body, &UpdateCredentials::Stored, "").await
    }

    /// `query` is added to that of the request.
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
        let answer = self.post_spec(what, &revision.api, &path, body, &headers).await?;
        let told = serde_json::from_slice::<UpdateJson>(&answer).ok().and_then(|told| told.warnings);
        Ok(UpdateReply { warnings: told.unwrap_or_default().iter().map(|warning| clean(warning)).collect() })
    }
    /// Posts a whole spec at the API version of the engine that it was read from.
    pub(super) async fn post_spec(
        &self,
        what: &str,
        api: &str,
        path: &str,
        body: String,
        headers: &[(&'static str, String)],
    ) -> Result<Bytes, DockerError> {
        match self.write_at(api, what, &Method::POST, path, &Bytes::from(body), headers).await {
            // Another engine answers now. An older one would silently drop what it does not know of this spec, so the
            // object must be read from it first.
            Err(fault) if fault.is_unsupported_api() => {
                self.ping().await?;
                Err(DockerError::bad(what, "a different Docker daemon now answers at this address"))
            }
            answer => answer,
        }
    }
}
