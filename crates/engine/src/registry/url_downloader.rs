//! Downloads a small file from a URL with the registry HTTP client. No credentials are sent, and both time and size are
//! limited.

use std::time::Duration;

use ::http::{HeaderValue, Request, Uri, header};
use bytes::Bytes;
use tokio::time::timeout;

use super::connection_policy::RegistryLimits;
use super::error::{RegistryConnectError, RegistryHttpError, status_line};
use super::http::{RegistryHttpClient, RegistryTransport};
use crate::http::location::join;

/// The maximum number of redirects per download.
const HOPS: usize = 5;

/// Downloads small files without credentials. Clones share the connection pool.
#[derive(Clone)]
pub struct UrlDownloader {
    http: RegistryHttpClient,
}

impl UrlDownloader {
    /// Creates a downloader that connects through `dial`, with the default connection timeout for registries.
    pub fn new(dial: RegistryTransport) -> Self {
        Self { http: RegistryHttpClient::new(dial, RegistryLimits::default().connect) }
    }

    /// Downloads an `http` or `https` URL, following redirects. `most` is the maximum size in bytes, and `limit` is the
    /// total timeout.
    ///
    /// # Errors
    ///
    /// Returns a message with the reason, which does not repeat the URL.
    pub async fn get(&self, address: &str, most: usize, limit: Duration) -> Result<Bytes, String> {
        let seconds = limit.as_secs();
        timeout(limit, self.follow(address, most))
            .await
            .unwrap_or_else(|_| Err(format!("no answer within {seconds} s")))
    }

    async fn follow(&self, address: &str, most: usize) -> Result<Bytes, String> {
        let mut uri: Uri = address.parse().map_err(|error| format!("not a valid URL: {error}"))?;
        if !matches!(uri.scheme_str(), Some("http" | "https")) || uri.authority().is_none() {
            return Err("not a valid URL: it must begin with http:// or https://".to_owned());
        }
        let agent = HeaderValue::from_static(concat!("pinnace/", env!("CARGO_PKG_VERSION")));
        for _ in 0..=HOPS {
            let build = Request::builder().uri(uri.clone()).header(header::USER_AGENT, agent.clone());
            let request = build.body(Bytes::new()).map_err(|error| error.to_string())?;
            let answer = self.http.send(&request, most).await.map_err(describe)?;
            let to = match answer.status.as_u16() {
                200 => return Ok(answer.body),
                301 | 302 | 303 | 307 | 308 => answer.headers.get(header::LOCATION),
                _ => None,
            };
            let Some(to) = to else { return Err(status_line(answer.status, &answer.body)) };
            let to = join(&uri, to).ok_or_else(|| "a redirect to an unusable address".to_owned())?;
            if uri.scheme_str() == Some("https") && to.scheme_str() == Some("http") {
                let host = to.authority().map_or("", |authority| authority.as_str());
                return Err(format!("a redirect from https to plain http at {host} was not followed"));
            }
            uri = to;
        }
        Err(format!("more than {HOPS} redirects"))
    }
}

/// Describes a failed download for the user. The usual hint about Docker's insecure registries is replaced, because it
/// does not apply to a URL.
fn describe(fault: RegistryHttpError) -> String {
    match fault {
        RegistryHttpError::Dial(RegistryConnectError::PlainHttp(host)) => {
            format!("cannot set up TLS with {host}: it speaks plain http; write http:// if that is intended")
        }
        other => other.to_string(),
    }
}
