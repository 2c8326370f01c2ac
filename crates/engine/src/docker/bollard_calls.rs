//! The requests that go through `bollard`: the engine's version, registry lookups (`/distribution`), and the images on
//! the engine's node.
//!
//! `bollard` is not used for services, tasks, nodes or system information. Its types lack `PreviousSpec` and drop
//! unknown fields, one unknown enum value makes a whole list unreadable, and 10,000 tasks take 30 MB instead of 4. The
//! logs avoid it for [other reasons](super::logs).

use std::collections::BTreeSet;

use bollard::Docker as Client;
use bollard::models::ImageSummary;
use bollard::query_parameters::TagImageOptions;
use bollard::query_parameters::{ListContainersOptions, ListImagesOptions, RemoveImageOptions};
use bollard::{BollardRequest, ClientVersion};
use http::Request;
use http::header::HeaderValue;
use http_body_util::{BodyExt as _, Full};
use pinnace_core::reference::{Digest, ImageRef, Platform};
use pinnace_core::report::old_images::NodeImage;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::Time;
use tokio::time::timeout;

use super::client::{Docker, LOOKUP, READ};
use super::error::DockerError;
use super::http_client::{EngineCallLimits, LongRequest, failed};
use crate::credentials::Redacted;

/// The limits for listing and removing images. Adding up the layers of many images, or deleting a large image, is slow
/// on a busy disk.
const IMAGE_STORE: EngineCallLimits = EngineCallLimits::seconds(120);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EngineVersion {
    /// The release version of the engine, such as `20.10.24`.
    pub engine: String,
    /// The highest API version that the engine supports, such as `1.41`.
    pub api: String,
    /// The lowest API version that the engine accepts.
    pub min_api: String,
    /// `None` if the engine does not report its OS and architecture.
    pub platform: Option<Platform>,
}

/// The result of a registry lookup that the engine made for an image reference (`GET /distribution`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Distribution {
    /// The digest of the image index, or of the manifest if the image has no index.
    pub digest: Digest,
    /// The image's platforms, without attestations. `None` if the engine does not know them, as for a single OCI
    /// manifest.
    pub platforms: Option<Vec<Platform>>,
}

impl Docker {
    pub async fn version(&self) -> Result<EngineVersion, DockerError> {
        let call = |client: Client| async move { client.version().await };
        let response = self.call("reading the Docker version", READ, None, call).await?;
        let word = |text: Option<String>| text.map_or_default(|text| clean(&text));
        Ok(EngineVersion {
            engine: word(response.version),
            api: word(response.api_version),
            min_api: word(response.min_api_version),
            platform: Some(Platform::new(&word(response.os), &word(response.arch)))
                .filter(|platform| !platform.is_unknown()),
        })
    }

    /// Asks the engine to look up an image reference in its registry.
    ///
    /// If the registry's host name does not resolve, the call takes up to 40 s and delays every other lookup and pull
    /// on that engine (Docker 20.10). Look up only one such name at a time.
    ///
    /// # Errors
    /// Status 404 if the image does not exist, 401 or 500 if the registry refuses (the message has the reason), and 400
    /// if `reference` is malformed.
    pub async fn distribution(&self, reference: &str, auth: Option<&Redacted>) -> Result<Distribution, DockerError> {
        let what = format!("asking the registry about {}", clean(reference));
        if let Err(error) = ImageRef::parse(reference) {
            return Err(DockerError::Http { what, status: 400, message: error.to_string() });
        }
        let _turn = self.http().long_turn(LongRequest::Slow).await;
        let call = |client: Client| async move { client.inspect_registry_image(reference, None).await };
        let response = self.call(&what, LOOKUP, auth, call).await?;
        let digest = response.descriptor.digest.as_deref().and_then(Digest::parse);
        let platforms: Vec<_> = response
            .platforms
            .iter()
            .map(|platform| {
                Platform::new(platform.os.as_deref().unwrap_or(""), platform.architecture.as_deref().unwrap_or(""))
            })
            .filter(|platform| !platform.is_unknown())
            .collect();
        Ok(Distribution {
            digest: digest.ok_or_else(|| DockerError::bad(&what, "the digest is missing"))?,
            platforms: Some(platforms).filter(|platforms| !platforms.is_empty()),
        })
    }

    /// Lists the images on the connected node, with their unshared size and whether a container uses them.
    pub async fn node_images(&self) -> Result<Vec<NodeImage>, DockerError> {
        let with_sizes = ListImagesOptions { shared_size: true, ..ListImagesOptions::default() };
        let images = self.images(with_sizes).await?;
        // Read the containers last, so that a container created between the two requests still marks its image as used.
        let all = || ListContainersOptions { all: true, ..ListContainersOptions::default() };
        let call = |client: Client| async move { client.list_containers(Some(all())).await };
        let containers = self.call("reading the images", IMAGE_STORE, None, call).await?;
        let used: BTreeSet<String> = containers.into_iter().filter_map(|container| container.image_id).collect();
        let images = images.into_iter().map(|image| {
            let names = image.repo_tags.iter().chain(&image.repo_digests).filter(|name| !name.starts_with("<none>"));
            NodeImage {
                names: names.map(|name| clean(name)).collect(),
                created: Time(image.created.saturating_mul(1000)),
                // Docker 20.10 does not add up shared layers, and answers -1.
                size: image.size.saturating_sub(image.shared_size.max(0)).try_into().unwrap_or(0),
                is_in_use: used.contains(&image.id),
                id: clean(&image.id),
            }
        });
        Ok(images.collect())
    }

    /// Removes an image without forcing, so the engine refuses if a container has started to use the image.
    pub async fn remove_image(&self, image: &NodeImage) -> Result<(), DockerError> {
        // Try the id first, because a tag may point to another image by now. If the image has several names, the engine
        // only removes it name by name.
        let names = match self.remove_named(&image.id).await {
            Err(DockerError::Http { status: 409, message, .. }) if message.contains("multiple repositories") => {
                &image.names
            }
            removed => return removed,
        };
        for name in names {
            match self.remove_named(name).await {
                Err(fault) if !fault.is_not_found() => return Err(fault),
                _ => {}
            }
        }
        Ok(())
    }

    pub(super) async fn images(&self, options: ListImagesOptions) -> Result<Vec<ImageSummary>, DockerError> {
        let options = &options;
        let call = |client: Client| async move { client.list_images(Some(options.clone())).await };
        self.call("reading the images", IMAGE_STORE, None, call).await
    }

    pub(super) async fn tag_image(&self, id: &str, repository: &str, tag: &str) -> Result<(), DockerError> {
        self.may_write("tagging an image")?;
        let options = || TagImageOptions { repo: Some(repository.to_owned()), tag: Some(tag.to_owned()) };
        let call = |client: Client| async move { client.tag_image(id, Some(options())).await };
        self.call("tagging an image", IMAGE_STORE, None, call).await
    }

    /// Removes an image by its id, or one of its names. Docker deletes an image with its last name.
    pub(super) async fn remove_named(&self, name: &str) -> Result<(), DockerError> {
        self.may_write("removing an image")?;
        let call = |client: Client| async move { client.remove_image(name, None::<RemoveImageOptions>, None).await };
        self.call("removing an image", IMAGE_STORE, None, call).await.map(drop)
    }

    /// Makes a call with bollard, at the engine's own API version.
    async fn call<T, F: Future<Output = Result<T, bollard::errors::Error>>>(
        &self,
        what: &str,
        limit: EngineCallLimits,
        auth: Option<&Redacted>,
        call: impl Fn(Client) -> F,
    ) -> Result<T, DockerError> {
        let call = &call;
        let at_api =
            |api: String| async move { limited(what, limit, call(self.bollard(what, &api, limit, auth)?)).await };
        Box::pin(self.at_own_api(at_api)).await
    }

    /// Creates a bollard client that sends its requests through pinnace's connection pool, with API version `api`.
    fn bollard(
        &self,
        what: &str,
        api: &str,
        limit: EngineCallLimits,
        auth: Option<&Redacted>,
    ) -> Result<Client, DockerError> {
        let version = api
            .split_once('.')
            .and_then(|(major, minor)| Some((major.parse().ok()?, minor.parse().ok()?)))
            .map(|(major_version, minor_version)| ClientVersion { major_version, minor_version })
            .ok_or_else(|| DockerError::bad(what, "the API version is not of the form MAJOR.MINOR"))?;
        let http = self.http().clone();
        // `auth` is already encoded as a header value, because service updates send it too.
        let auth = auth.and_then(|auth| HeaderValue::from_str(auth.reveal()).ok());
        let transport = move |request: BollardRequest| {
            let (http, auth) = (http.clone(), auth.clone());
            async move {
                let (mut head, body) = request.into_parts();
                if let Some(auth) = auth {
                    head.headers.insert("x-registry-auth", auth);
                }
                let body = body.collect().await.map_err(std::io::Error::other)?.to_bytes();
                let request = Request::from_parts(head, Full::new(body));
                http.send(request).await.map_err(|error| bollard::errors::Error::from(std::io::Error::other(error)))
            }
        };
        Client::connect_with_custom_transport(transport, Some(self.base()), limit.time.as_secs(), &version)
            .map_err(|error| DockerError::bad(what, error))
    }
}

/// Applies a timeout to a whole bollard call, and converts its error. bollard's own timeout covers the response headers
/// but not the body.
async fn limited<T>(
    what: &str,
    limit: EngineCallLimits,
    call: impl Future<Output = Result<T, bollard::errors::Error>>,
) -> Result<T, DockerError> {
    use bollard::errors::Error;
    match timeout(limit.time, call).await {
        Err(_) | Ok(Err(Error::RequestTimeoutError)) => Err(DockerError::timeout(what, limit.time)),
        Ok(Err(Error::DockerResponseServerError { status_code, message })) => {
            Err(DockerError::http(what, status_code, message.as_bytes()))
        }
        Ok(Err(Error::IOError { err })) => Err(match err.downcast() {
            Ok(of_transport) => failed(what, "the Docker daemon", &of_transport),
            Err(other) => DockerError::bad(what, other),
        }),
        Ok(Err(error)) => Err(DockerError::bad(what, error)),
        Ok(Ok(answer)) => Ok(answer),
    }
}
