//! The requests made by `bollard`: the engine's version, its view of a registry (`/distribution`), and the images of its node.
//!
//! It is not used for services, tasks, nodes or info: its types lack `PreviousSpec` and drop unknown fields, one unknown enum
//! value loses a whole list, and 10,000 tasks take 30 MB instead of 4. The logs have [their own reasons](super::logs).

use std::collections::BTreeSet;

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

/// Adding up the layers of many images, or deleting a large one, takes long on a busy disk.
const IMAGE_STORE: EngineCallLimits = EngineCallLimits::seconds(120);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EngineVersion {
    /// The release version of the engine, such as `20.10.24`.
    pub engine: String,
    /// The highest API version of the engine.
    pub api: String,
    /// The lowest API version that the engine accepts.
    pub min_api: String,
    /// The engine's platform; `None` where the engine does not state one.
    pub platform: Option<Platform>,
}

/// The engine's answer about an image reference, which the engine got from the registry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Distribution {
    /// The digest of the reference: of its index if it has one, else of its manifest.
    pub digest: Digest,
    /// The platforms, without attestations; `None` if the engine does not know them (a single OCI manifest).
    pub platforms: Option<Vec<Platform>>,
}

impl Docker {
    pub async fn version(&self) -> Result<EngineVersion, DockerError> {
        let what = "reading the Docker version";
        let told = self
            .at_own_api(|api| async move {
                let client = self.bollard(what, &api, READ, None)?;
                limited(what, READ, client.version()).await
            })
            .await?;
        let word = |text: Option<String>| text.map(|text| clean(&text)).unwrap_or_default();
        Ok(EngineVersion {
            engine: word(told.version),
            api: word(told.api_version),
            min_api: word(told.min_api_version),
            platform: Some(Platform::new(&word(told.os), &word(told.arch))).filter(|platform| !platform.is_unknown()),
        })
    }

    /// Makes the engine ask a registry about a reference.
    ///
    /// For a name that does not resolve this takes up to 40 s, and delays every other lookup and pull on that engine
    /// (20.10): ask for one such name at a time.
    ///
    /// # Errors
    /// 404 if the reference does not exist, 401 or 500 if the registry refuses (the message holds the reason), 400
    /// if the text is not a reference.
    pub async fn distribution(&self, reference: &str, auth: Option<&Redacted>) -> Result<Distribution, DockerError> {
        let what = format!("asking the registry about {}", clean(reference));
        if let Err(error) = ImageRef::parse(reference) {
            return Err(DockerError::Http { what, status: 400, message: error.to_string() });
        }
        let what = &what;
        let _turn = self.http().long_turn(LongRequest::Slow).await;
        let told = self
            .at_own_api(|api| async move {
                let client = self.bollard(what, &api, LOOKUP, auth)?;
                limited(what, LOOKUP, client.inspect_registry_image(reference, None)).await
            })
            .await?;
        let digest = told.descriptor.digest.as_deref().and_then(Digest::parse);
        let platforms: Vec<_> = told
            .platforms
            .iter()
            .map(|platform| {
                Platform::new(platform.os.as_deref().unwrap_or(""), platform.architecture.as_deref().unwrap_or(""))
            })
            .filter(|platform| !platform.is_unknown())
            .collect();
        Ok(Distribution {
            digest: digest.ok_or_else(|| DockerError::bad(what, "the digest is missing"))?,
            platforms: Some(platforms).filter(|platforms| !platforms.is_empty()),
        })
    }

    /// Lists the images of this engine's node.
    pub async fn node_images(&self) -> Result<Vec<NodeImage>, DockerError> {
        let what = "reading the images";
        let read = self.at_own_api(|api| async move {
            let client = self.bollard(what, &api, IMAGE_STORE, None)?;
            let with_sizes = ListImagesOptions { shared_size: true, ..ListImagesOptions::default() };
            let images = limited(what, IMAGE_STORE, client.list_images(Some(with_sizes))).await?;
            // A container that appears in between must count, so containers are read last.
            let all = ListContainersOptions { all: true, ..ListContainersOptions::default() };
            Ok((images, limited(what, IMAGE_STORE, client.list_containers(Some(all))).await?))
        });
        let (images, containers) = Box::pin(read).await?;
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

    /// Removes an image without force, so the engine refuses if a container has begun to use it.
    pub async fn remove_image(&self, image: &NodeImage) -> Result<(), DockerError> {
        let what = "removing an image";
        self.may_write(what)?;
        let remove = |name| {
            self.at_own_api(move |api| async move {
                let client = self.bollard(what, &api, IMAGE_STORE, None)?;
                limited(what, IMAGE_STORE, client.remove_image(name, None::<RemoveImageOptions>, None)).await
            })
        };
        // The engine removes an image with several names only name by name. Its id is safer, since a tag may have moved by now.
        let names = match Box::pin(remove(image.id.as_str())).await {
            Err(DockerError::Http { status: 409, message, .. }) if message.contains("multiple repositories") => {
                &image.names
            }
            removed => return removed.map(drop),
        };
        for name in names {
            match Box::pin(remove(name)).await {
                Err(fault) if !fault.is_not_found() => return Err(fault),
                _ => {}
            }
        }
        Ok(())
    }

    /// Creates a bollard client on our transport, for this API version.
    fn bollard(
        &self,
        what: &str,
        api: &str,
        limit: EngineCallLimits,
        auth: Option<&Redacted>,
    ) -> Result<bollard::Docker, DockerError> {
        let version = api
            .split_once('.')
            .and_then(|(major, minor)| Some((major.parse().ok()?, minor.parse().ok()?)))
            .map(|(major_version, minor_version)| ClientVersion { major_version, minor_version })
            .ok_or_else(|| DockerError::bad(what, "the API version is not of the form MAJOR.MINOR"))?;
        let http = self.http().clone();
        // The credentials are encoded already, for the writes that send them too.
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
        bollard::Docker::connect_with_custom_transport(transport, Some(self.base()), limit.time.as_secs(), &version)
            .map_err(|error| DockerError::bad(what, error))
    }
}

/// Limits the time of a whole bollard call: bollard's own limit covers the head only, not the body.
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
        Ok(Ok(told)) => Ok(told),
    }
}
