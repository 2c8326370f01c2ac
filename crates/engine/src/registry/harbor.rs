//! Reads the builds in a Harbor without pulling them.
//!
//! Harbor records each GET of a manifest as a pull, and a retention rule may keep only the images that were pulled last.
//! Reading the manifests of many tags would therefore make Harbor delete the images that run. Harbor's own API describes
//! an image without recording a pull. If the API refuses, the build stays unknown.

use std::collections::{BTreeMap, HashSet};

use bytes::Bytes;
use http::{Request, StatusCode, header};
use pinnace_core::image::registry::{ImageConfig, ImageInfo, IndexEntry, LookupError};
use pinnace_core::reference::{Digest, ImageRef, Platform};
use pinnace_core::time::Time;
use serde_json::Value;

use super::auth::{self, Challenge};
use super::connection_policy::server_of;
use super::error::RegistryHttpError;
use super::image_requests::MOST;
use super::{RegistryClientInner, error};
use crate::credentials::RegistryCredential;
use crate::image_config::{self, short};
use crate::lock;

/// The name that every Harbor gives itself when it asks for a token.
const SERVICE: &str = "harbor-registry";

/// The registries that have turned out to be a Harbor.
#[derive(Default)]
pub(super) struct Harbors {
    hosts: HashSet<String>,
    /// The repositories whose API has refused, and is not asked again.
    closed: HashSet<String>,
}

impl Harbors {
    /// Lets the API be asked again, as after a login.
    pub(super) fn forget_refusals(&mut self) {
        self.closed.clear();
    }
}

impl RegistryClientInner {
    /// Remembers that `host` is a Harbor, if its challenge shows that.
    pub(super) fn note_challenge(&self, host: &str, challenge: Option<&Challenge>) {
        if matches!(challenge, Some(Challenge::Bearer { service: Some(service), .. }) if service == SERVICE) {
            lock(&self.harbors).hosts.insert(host.to_owned());
        }
    }

    pub(super) fn is_harbor(&self, host: &str) -> bool {
        lock(&self.harbors).hosts.contains(host)
    }

    /// Describes an image in a Harbor. The result has no layers and no build steps.
    pub(super) async fn describe_without_pull(&self, image: &ImageRef) -> Result<ImageInfo, LookupError> {
        let top = self.artifact(image, image.wanted()).await?;
        let digest = digest_of(&top["digest"]).ok_or_else(unreadable)?;
        let entries: Vec<IndexEntry> = top["references"].as_array().into_iter().flatten().filter_map(entry).collect();
        let usual = Some(Platform::new("linux", "amd64"));
        let chosen = entries.iter().find(|entry| entry.platform == usual).or(entries.first());
        let (manifest, single) = match chosen {
            Some(entry) => (entry.digest.clone(), self.artifact(image, entry.digest.as_str()).await?),
            None => (digest.clone(), top.clone()),
        };
        let notes = [&top, &single].into_iter().filter_map(|artifact| artifact["annotations"].as_object()).flatten();
        let annotations: BTreeMap<String, String> =
            notes.filter_map(|(key, value)| Some((short(key), short(value.as_str()?)))).collect();
        let attributes = &single["extra_attrs"];
        let created = attributes["created"].as_str().and_then(Time::parse);
        Ok(ImageInfo {
            digest,
            media_type: short(top["manifest_media_type"].as_str().unwrap_or_default()),
            entries,
            annotations,
            platform: platform_of(attributes),
            manifest,
            layers: Vec::new(),
            config: ImageConfig { created, ..image_config::run_settings(&attributes["config"]) },
        })
    }

    /// Requests the artifact with this tag or digest. The API accepts a password, but not the registry's tokens.
    async fn artifact(&self, image: &ImageRef, wanted: &str) -> Result<Value, LookupError> {
        if lock(&self.harbors).closed.contains(image.repository()) {
            return Err(refused());
        }
        let (project, name) = image.path.split_once('/').ok_or(LookupError::NotFound)?;
        let (server, name) = (server_of(&image.host), name.replace('/', "%252F"));
        let scheme = self.scheme_of(server).await;
        let url = format!("{scheme}://{server}/api/v2.0/projects/{project}/repositories/{name}/artifacts/{wanted}");
        let build = Request::get(url).header(header::ACCEPT, "application/json");
        let request = build.header(header::USER_AGENT, self.user_agent()).body(Bytes::new());
        let mut request = request.map_err(|error| RegistryHttpError::Request(error.to_string()))?;
        if let Ok(Some(RegistryCredential::Basic { user, password })) = self.credentials.get_for(image).await {
            self.check_safe_for_credentials(request.uri()).await?;
            request.headers_mut().insert(header::AUTHORIZATION, auth::basic(&user, &password));
        }
        let answer = self.http.send(&request, MOST).await?;
        match answer.status {
            StatusCode::OK => serde_json::from_slice(&answer.body).map_err(|_| unreadable()),
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => {
                lock(&self.harbors).closed.insert(image.repository().to_owned());
                Err(refused())
            }
            // A proxy may hide the API, so a 404 does not show that the image is gone.
            StatusCode::NOT_FOUND => Err(unreadable()),
            status => Err(error::refusal(status, &answer.body)),
        }
    }
}

fn refused() -> LookupError {
    LookupError::Other("Harbor's API does not let this account read artifacts".to_owned())
}

fn unreadable() -> LookupError {
    LookupError::Other("Harbor's API does not describe the image".to_owned())
}

fn digest_of(value: &Value) -> Option<Digest> {
    Digest::parse(value.as_str()?)
}

fn platform_of(value: &Value) -> Option<Platform> {
    let platform = Platform::new(&short(value["os"].as_str()?), &short(value["architecture"].as_str()?));
    (!platform.is_unknown() && !platform.os.is_empty()).then_some(platform)
}

/// Reads an entry of an index. Returns `None` for an entry without a platform, such as an attestation.
fn entry(reference: &Value) -> Option<IndexEntry> {
    Some(IndexEntry {
        digest: digest_of(&reference["child_digest"])?,
        platform: Some(platform_of(&reference["platform"])?),
        variant: short(reference["platform"]["variant"].as_str().unwrap_or_default()),
        kind: String::new(),
        subject: None,
    })
}
