//! Sends the requests for one image reference, and handles authentication, retries and redirects.
//!
//! A *grant* is the `Authorization` header that is in use for one repository. A request passes through `ask`, `open`
//! (retries), `open_logged_in` (grants) and `follow` (redirects).

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use ::http::{HeaderValue, Method, Request, StatusCode, Uri, header};
use bytes::Bytes;
use futures_util::FutureExt as _;
use pinnace_core::image::registry::{LookupError, ResolvedImage};
use pinnace_core::reference::{Digest, ImageRef};
use pinnace_core::text::hash::hex;
use sha2::{Digest as _, Sha256};
use tokio::time::{Instant, timeout};

use super::auth::Challenge;
use super::connection_policy::server_of;
use super::error::{RegistryHttpError, content_type, refusal, web_page};
use super::http::{HttpResponse, StreamedResponse};
use super::manifest_parser::Manifest;
use super::rate_limit_headers::allowance;
use super::{RegistryClientInner, auth, manifest_parser};
use crate::credentials::RegistryCredential;
use crate::http::location::join;
use crate::image_config;
use crate::image_config::ParsedImageConfig;
use crate::lock;

/// The maximum size of a manifest or an image configuration, in bytes. The distribution-spec asks registries to accept
/// at least this size.
pub(super) const MOST: usize = 4 << 20;
/// The maximum size of a token server's response, in bytes.
const TOKEN: usize = 1 << 20;
/// The maximum number of retries for one request.
const REPEATS: usize = 2;
/// The maximum number of redirects per request.
const HOPS: usize = 5;
/// How long to stop sending credentials after a registry has refused them. Otherwise, looking up many images could lock
/// the account.
const REFUSED: Duration = Duration::from_secs(30);

/// What the registry has already said about a manifest. An earlier answer can save a request.
pub(super) enum ManifestAnswer {
    NotAsked,
    Exists,
    /// The registry has already sent the manifest, and this is its content.
    Body(Bytes),
}

/// The `Authorization` header for one repository, and the credentials that it came from.
#[derive(Clone, Default)]
pub(super) struct RepositoryAuth {
    /// The `Authorization` header. `None` until the registry asks for authentication.
    header: Option<HeaderValue>,
    /// The credentials that were used to obtain the header. `None` for anonymous access.
    shown: Option<RegistryCredential>,
    /// The error from reading the operator's credentials, if they could not be read.
    unread: Option<LookupError>,
    /// How often the header has been renewed. A change shows that a concurrent request has already renewed the header.
    turn: u64,
}

impl RegistryClientInner {
    /// Resolves an image reference with a HEAD request, and then GETs the manifest unless its digest is cached. If the
    /// HEAD fails for any reason but a rate limit, a GET is tried, which may succeed or give a better error
    /// (crazy-max/diun#1614).
    pub(super) async fn learn(&self, image: &ImageRef) -> Result<ResolvedImage, LookupError> {
        let path = format!("manifests/{}", image.wanted());
        let head = self.head(image, &path).await?;
        let named = match head.status {
            StatusCode::OK => digest_header(&head),
            // Do not fall back to a GET, which Docker Hub counts as a pull.
            StatusCode::TOO_MANY_REQUESTS => return Err(refusal(head.status, &head.body)),
            _ => None,
        };
        let (digest, kind, body) = if let Some(digest) = named {
            (digest, content_type(&head.headers), None)
        } else {
            let (digest, answer) = self.get(image, &path, &manifest_parser::accepted(), MOST).await?;
            (digest, content_type(&answer.headers), Some(answer.body))
        };
        if body.as_ref().is_some_and(|body| manifest_parser::read(body) == Manifest::Other) {
            return Err(manifest_parser::no_manifest(&kind));
        }
        if let Some(wanted) = image.digest.as_ref().filter(|wanted| **wanted != digest) {
            return Err(LookupError::Other(format!("requested {wanted}, but {} returned {digest}", image.host)));
        }
        let manifest = self.manifest(image, &digest, body.map_or(ManifestAnswer::Exists, ManifestAnswer::Body)).await?;
        let mut fact = ResolvedImage::new(digest, None);
        match &*manifest {
            Manifest::Index(index) => {
                fact.platforms = index.platforms();
                fact.children = index.images().map(|entry| entry.digest.clone()).collect();
            }
            Manifest::Image(single) => {
                fact.size = single.size;
                if let Some(config) = &single.config {
                    fact.platforms =
                        self.configuration(image, config).await?.platform.clone().map(|platform| vec![platform]);
                }
            }
            Manifest::Other => return Err(manifest_parser::no_manifest(&kind)),
        }
        fact.allowance = lock(&self.allowances).get(&image.host).copied();
        Ok(fact)
    }

    /// Returns the digest that a reference points to. Tries a HEAD request first, and falls back to a full lookup,
    /// because some registries answer every HEAD with 404.
    pub(super) async fn digest(&self, image: &ImageRef) -> Result<Digest, LookupError> {
        let head = self.head(image, &format!("manifests/{}", image.wanted())).await?;
        match (head.status, digest_header(&head)) {
            (StatusCode::OK, Some(digest)) => Ok(digest),
            (StatusCode::TOO_MANY_REQUESTS, _) => Err(refusal(head.status, &head.body)),
            _ => Ok(self.learn(image).await?.digest),
        }
    }

    async fn head(&self, image: &ImageRef, path: &str) -> Result<HttpResponse, LookupError> {
        self.ask(image, Method::HEAD, self.uri(image, path).await?, &manifest_parser::accepted(), MOST).await
    }

    /// Sends a GET, and returns the SHA-256 digest of the body together with the response. Fails if the body exceeds
    /// `most` bytes.
    pub(super) async fn get(
        &self,
        image: &ImageRef,
        path: &str,
        accept: &str,
        most: usize,
    ) -> Result<(Digest, HttpResponse), LookupError> {
        let uri = self.uri(image, path).await?;
        let answer = self.ask(image, Method::GET, uri.clone(), accept, most).await?;
        if answer.status != StatusCode::OK {
            return Err(self.refusal_from(&uri, answer.status, &answer.body).await);
        }
        if let Some(why) = web_page(&answer.headers, &answer.body) {
            return Err(why);
        }
        // Reject schema 1 manifests, whose digest is not the hash of their bytes.
        let kind = content_type(&answer.headers);
        if kind.contains("manifest.v1+") && kind.contains("vnd.docker") {
            return Err(LookupError::OldFormat(kind));
        }
        let digest = Digest::parse(&format!("sha256:{}", hex(&Sha256::digest(&answer.body))));
        digest.map(|digest| (digest, answer)).ok_or_else(|| LookupError::Other("no digest".to_owned()))
    }

    /// Sends a GET, and checks the body against `digest`. Neither the registry nor any cache in between is trusted.
    pub(super) async fn get_checked(
        &self,
        image: &ImageRef,
        path: &str,
        accept: &str,
        digest: &Digest,
        most: usize,
    ) -> Result<Bytes, LookupError> {
        let (found, answer) = self.get(image, path, accept, most).await?;
        if found == *digest {
            Ok(answer.body)
        } else {
            Err(LookupError::Other(format!(
                "the content that {} serves as {digest} has a different digest: {found}",
                image.host
            )))
        }
    }

    /// Builds the URL of a path within the image's repository, such as `manifests/…`, `blobs/…` or `tags/list`.
    pub(super) async fn uri(&self, image: &ImageRef, path: &str) -> Result<Uri, LookupError> {
        let authority = server_of(&image.host);
        let url = format!("{}://{authority}/v2/{}/{path}", self.scheme_of(authority).await, image.path);
        url.parse().map_err(|_| LookupError::Other(format!("{} is not a host name", image.host)))
    }

    /// Sends a request to a repository, reads the whole response, and records the rate limit from its headers.
    pub(super) async fn ask(
        &self,
        image: &ImageRef,
        method: Method,
        uri: Uri,
        accept: &str,
        most: usize,
    ) -> Result<HttpResponse, LookupError> {
        let asks_anew = method == Method::HEAD;
        let answer = self.open(image, method, uri, accept).await?.whole(most).await?;
        let mut allowances = lock(&self.allowances);
        match allowance(&answer.headers) {
            Some(reported) => drop(allowances.insert(image.host.clone(), reported)),
            // The registry no longer reports a limit, so an earlier limit does not apply to the current credentials.
            None if asks_anew => drop(allowances.remove(&image.host)),
            None => {}
        }
        Ok(answer)
    }

    /// Sends a request to a repository. Retries if the registry asks for a short pause, or if it refuses access and the
    /// operator's credentials have changed.
    ///
    /// A response with status 401 is always turned into an error.
    pub(super) async fn open(
        &self,
        image: &ImageRef,
        method: Method,
        uri: Uri,
        accept: &str,
    ) -> Result<StreamedResponse, LookupError> {
        let (mut repeats, mut may_renew) = (0..REPEATS, true);
        loop {
            self.pauses.wait(&image.host).await?;
            let answer = self.open_logged_in(image, method.clone(), uri.clone(), accept).boxed().await;
            let again = match &answer {
                Ok(answer) if answer.status == StatusCode::FORBIDDEN => self.has_new_credentials(image).await,
                // ECR Public refuses an expired token with 400, and without a challenge.
                Ok(answer) if answer.status == StatusCode::BAD_REQUEST => {
                    std::mem::take(&mut may_renew) && self.discard_token(image).await
                }
                Ok(answer) => self.pauses.note(&image.host, answer.status, &answer.headers),
                Err(why) => why.concerns_login() && self.credentials.read_again(image).await,
            };
            if !again || repeats.next().is_none() {
                return answer;
            }
        }
    }

    /// Discards a repository's token. Returns false if there is none.
    async fn discard_token(&self, image: &ImageRef) -> bool {
        let key = (image.host.clone(), image.path.clone());
        let Some(cell) = lock(&self.grants).get(&key).cloned() else { return false };
        let has_token =
            cell.lock().await.header.as_ref().is_some_and(|header| header.as_bytes().starts_with(b"Bearer"));
        if has_token {
            lock(&self.grants).remove(&key);
        }
        has_token
    }

    /// Discards a repository's `Authorization` header if the operator's credentials have changed since it was obtained.
    /// Returns true if the header was discarded.
    async fn has_new_credentials(&self, image: &ImageRef) -> bool {
        let key = (image.host.clone(), image.path.clone());
        let Some(cell) = lock(&self.grants).get(&key).cloned() else { return false };
        let grant = cell.lock().await.clone();
        if grant.header.is_none() {
            return false;
        }
        self.credentials.read_again(image).await;
        let is_new = self.credentials.get_for(image).await.is_ok_and(|now| now != grant.shown);
        is_new && lock(&self.grants).remove(&key).is_some()
    }

    /// Sends a request to a repository, and authenticates if the registry answers 401.
    async fn open_logged_in(
        &self,
        image: &ImageRef,
        method: Method,
        uri: Uri,
        accept: &str,
    ) -> Result<StreamedResponse, LookupError> {
        let cell = lock(&self.grants).entry((image.host.clone(), image.path.clone())).or_default().clone();
        let mut grant = cell.lock().await.clone();
        // Two attempts: the token may have expired, and the renewed one may be refused.
        for attempt in 0..2 {
            if grant.shown.is_some() {
                // Check on every request: the credentials may have been accepted while the registry still used HTTPS.
                self.check_safe_for_credentials(&uri).await?;
            }
            let answer = self.follow(&method, uri.clone(), accept, grant.header.as_ref()).await?;
            if answer.status != StatusCode::UNAUTHORIZED {
                return Ok(answer);
            }
            let challenge = Challenge::of(&answer.headers);
            self.note_challenge(&image.host, challenge.as_ref());
            let _ = answer.whole(MOST).await;
            if attempt == 0 {
                grant = self.renew(image, &uri, &cell, grant.turn, challenge).await?;
            }
        }
        let Some(shown) = &grant.shown else {
            return Err(grant.unread.unwrap_or(LookupError::NoCredentials));
        };
        if grant.header.as_ref().is_some_and(|header| header.as_bytes().starts_with(b"Basic")) {
            self.note_refused(image, shown);
        }
        Err(LookupError::Denied)
    }

    fn note_refused(&self, image: &ImageRef, secret: &RegistryCredential) {
        lock(&self.refused).insert(image.host.clone(), (Instant::now(), secret.clone()));
    }

    /// Obtains a new `Authorization` header for the repository. If the stored renewal count differs from `turn`, a
    /// concurrent request has already done so, and its header is returned.
    async fn renew(
        &self,
        image: &ImageRef,
        uri: &Uri,
        cell: &Arc<tokio::sync::Mutex<RepositoryAuth>>,
        turn: u64,
        challenge: Option<Challenge>,
    ) -> Result<RepositoryAuth, LookupError> {
        let mut kept = cell.lock().await;
        if kept.turn != turn {
            return Ok(kept.clone());
        }
        let credential = self.credentials.get_for(image).await;
        let secret = credential.as_ref().ok().and_then(Option::as_ref);
        if lock(&self.refused)
            .get(&image.host)
            .is_some_and(|(at, value)| at.elapsed() < REFUSED && Some(value) == secret)
        {
            return Err(LookupError::Denied);
        }
        let unread = credential.as_ref().err().cloned().map(LookupError::from);
        if secret.is_some() {
            self.check_safe_for_credentials(uri).await?;
        }
        let header = match (challenge, secret) {
            (None | Some(Challenge::Basic), Some(RegistryCredential::Basic { user, password })) => {
                Ok(auth::basic(user, password))
            }
            (_, Some(RegistryCredential::Token(token))) => auth::bearer(token.reveal()),
            (Some(Challenge::Bearer { realm, service, scope }), secret) => {
                let scope = scope.unwrap_or_else(|| format!("repository:{}:pull", image.path));
                let mut request = auth::token_request(&realm, service.as_deref(), &scope, secret)?;
                if secret.is_some() {
                    self.check_safe_for_credentials(request.uri()).await?;
                }
                request.headers_mut().insert(header::USER_AGENT, self.user_agent());
                let answer = self.http.send(&request, TOKEN).await?;
                let server = request.uri().authority().map_or("", |value| value.as_str());
                let token = auth::token_of(&answer, server, secret.is_some());
                // A 403 concerns this repository only (ghcr.io, GitLab).
                if let (Err(LookupError::Denied), Some(secret)) = (&token, secret)
                    && answer.status != StatusCode::FORBIDDEN
                {
                    self.note_refused(image, secret);
                }
                token
            }
            // The registry wants a password, but the stored secret is a token, which is of no use here.
            (None | Some(Challenge::Basic), Some(_)) => Err(LookupError::Denied),
            (None | Some(Challenge::Basic), None) => Err(LookupError::NoCredentials),
        };
        let header = header.map_err(|why| match (&unread, why) {
            // Report the unreadable credentials, since the registry's refusal is only a consequence.
            (Some(unread), LookupError::NoCredentials) => unread.clone(),
            (_, why) => why,
        })?;
        *kept = RepositoryAuth { header: Some(header), shown: secret.cloned(), unread, turn: turn + 1 };
        Ok(kept.clone())
    }

    /// Sends a request and follows redirects.
    ///
    /// The `Authorization` header, `grant`, is sent only to the registry's own scheme, host and port. A 401 from any
    /// other host is an error, because its challenge could direct this registry's credentials anywhere
    /// (CVE-2020-15157).
    async fn follow(
        &self,
        method: &Method,
        mut uri: Uri,
        accept: &str,
        grant: Option<&HeaderValue>,
    ) -> Result<StreamedResponse, LookupError> {
        let home = (uri.scheme_str() == Some("https"), uri.authority().cloned());
        for _ in 0..=HOPS {
            let is_home = home == (uri.scheme_str() == Some("https"), uri.authority().cloned());
            let mut build = Request::builder().method(method).uri(uri.clone());
            build = build.header(header::ACCEPT, accept).header(header::USER_AGENT, self.user_agent());
            if is_home && let Some(grant) = grant {
                build = build.header(header::AUTHORIZATION, grant.clone());
            }
            let request = build.body(Bytes::new()).map_err(|error| RegistryHttpError::Request(error.to_string()))?;
            let answer = self.http.open(&request).await?;
            let location = match answer.status.as_u16() {
                301 | 302 | 303 | 307 | 308 => answer.headers.get(header::LOCATION).cloned(),
                _ => None,
            };
            let Some(location) = location else {
                if answer.status == StatusCode::UNAUTHORIZED && !is_home {
                    let from = home.1.as_ref().map_or("", |authority| authority.as_str());
                    let to = answer.host();
                    let text = format!("{from} redirects to {to}, which requires credentials; none were sent there");
                    return Err(LookupError::Other(text));
                }
                return Ok(answer);
            };
            // Read and discard the body, so that the connection can be reused.
            let _ = answer.whole(MOST).await;
            uri = join(&uri, &location)
                .ok_or_else(|| LookupError::Other("a redirect to an unusable address".to_owned()))?;
            let host = uri.authority().map_or("", |authority| authority.as_str());
            if home.0 && uri.scheme_str() == Some("http") && !self.policy.is_insecure(host) {
                return Err(LookupError::Other(format!(
                    "a redirect from https to plain http at {host} was not followed"
                )));
            }
        }
        Err(LookupError::Other(format!("more than {HOPS} redirects")))
    }

    pub(super) fn user_agent(&self) -> HeaderValue {
        let default = HeaderValue::from_static(concat!("pinnace/", env!("CARGO_PKG_VERSION")));
        if self.policy.user_agent.is_empty() {
            return default;
        }
        HeaderValue::from_str(&self.policy.user_agent).unwrap_or(default)
    }

    /// Returns the manifest with this digest, from memory, the disk cache or the registry. Each manifest is read once
    /// per process.
    pub(super) async fn manifest(
        &self,
        image: &ImageRef,
        digest: &Digest,
        answer: ManifestAnswer,
    ) -> Result<Arc<Manifest>, LookupError> {
        let cell = lock(&self.manifests).entry(digest.clone()).or_default().clone();
        let read = cell.get_or_try_init(|| async {
            let body = if let ManifestAnswer::Body(body) = answer {
                body
            } else if let Some(text) = self.disk.get(image, digest.as_str()).await
                // Confirm that the registry still has the manifest. A cleanup of untagged manifests can delete those of
                // an index that still has its tag.
                && (matches!(answer, ManifestAnswer::Exists) || self.has_manifest(image, digest).await?)
            {
                return Ok(Arc::new(manifest_parser::read(text.as_bytes())));
            } else {
                let path = format!("manifests/{digest}");
                self.get_checked(image, &path, &manifest_parser::accepted(), digest, MOST).await?
            };
            if let Ok(text) = str::from_utf8(&body) {
                self.disk.put(image, digest.as_str(), text).await;
            }
            Ok(Arc::new(manifest_parser::read(&body)))
        });
        read.await.cloned()
    }

    /// True if a HEAD request confirms that the manifest exists. Otherwise the caller should send a GET, which reports
    /// the reason.
    async fn has_manifest(&self, image: &ImageRef, digest: &Digest) -> Result<bool, LookupError> {
        let head = self.head(image, &format!("manifests/{digest}")).await?;
        Ok(head.status == StatusCode::OK && digest_header(&head).as_ref() == Some(digest))
    }

    /// Returns the image configuration with this digest, which is read once per process. Only the parsed form is cached
    /// on disk, because the original contains the values of environment variables.
    pub(super) async fn configuration(
        &self,
        image: &ImageRef,
        digest: &Digest,
    ) -> Result<Arc<ParsedImageConfig>, LookupError> {
        let cell = lock(&self.configs).entry(digest.clone()).or_default().clone();
        let read = cell.get_or_try_init(|| async {
            let stored = self.disk.get(image, digest.as_str()).await.and_then(|text| serde_json::from_str(&text).ok());
            if let Some(stored) = stored.filter(ParsedImageConfig::is_complete) {
                return Ok(Arc::new(stored));
            }
            let body = match self.get_checked(image, &format!("blobs/{digest}"), "*/*", digest, MOST).await {
                Err(LookupError::NotFound) => {
                    return Err(LookupError::Broken("its configuration is missing".to_owned()));
                }
                body => body?,
            };
            let config = image_config::read(&body);
            if let Ok(text) = serde_json::to_string(&config) {
                self.disk.put(image, digest.as_str(), &text).await;
            }
            Ok(Arc::new(config))
        });
        read.await.cloned()
    }

    /// Sends one `GET /v2/` without credentials. Any status but a server error shows that the registry is up, since
    /// most registries answer 401 here.
    pub(super) async fn ping(&self, host: &str) -> Result<(), LookupError> {
        let authority = server_of(host);
        let request = Request::builder()
            .method(Method::GET)
            .uri(format!("{}://{authority}/v2/", self.scheme_of(authority).await))
            .header(header::USER_AGENT, self.user_agent())
            .body(Bytes::new())
            .map_err(|_| LookupError::Other(format!("{host} is not a host name")))?;
        let Ok(answer) = timeout(self.policy.limits.call, self.http.open(&request)).await else {
            let limit = self.policy.limits.call.as_secs();
            return Err(LookupError::Unreachable(format!("no answer within {limit} s")));
        };
        let status = answer.map_err(LookupError::from)?.status;
        if status.is_server_error() {
            return Err(LookupError::Unreachable(format!("it answers with HTTP {}", status.as_u16())));
        }
        Ok(())
    }
}

pub(super) fn digest_header(answer: &HttpResponse) -> Option<Digest> {
    Digest::parse(answer.headers.get("docker-content-digest")?.to_str().ok()?)
}

/// The authorization state of each repository, by (host, repository).
pub(super) type AuthCache = HashMap<(String, String), Arc<tokio::sync::Mutex<RepositoryAuth>>>;
