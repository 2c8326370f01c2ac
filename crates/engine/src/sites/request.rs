//! Requests a site from this machine as a user would, with the system's root certificates and the proxy from the
//! environment.

use std::sync::{Arc, LazyLock};
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt as _;
use http::header::{ACCEPT, AUTHORIZATION, LOCATION, PROXY_AUTHORIZATION, USER_AGENT};
use http::response::Parts;
use http::{HeaderValue, Request, Uri};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use pinnace_core::rollout::SiteAnswer;
use pinnace_core::text::sanitize::{clean, without_middle};
use pinnace_core::time::span;

use super::Site;
use crate::docker::{Docker, EngineAddress};
use crate::http::{ConnectError, Connection, Connector, Proxies, Trust, client_config, deepest, find, pool};

pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// The timeout for the first byte of a response's body.
const FIRST_BYTE: Duration = Duration::from_secs(1);
/// The maximum number of redirects that are followed for one URL.
const REDIRECTS: usize = 10;
/// The length in bytes to which the target URL of a redirect is shortened for display.
const LONGEST_NAME: usize = 200;

static TRUST: LazyLock<Trust> = LazyLock::new(Trust::of_system);

async fn dial(uri: &Uri) -> Result<Connection, ConnectError> {
    let tls = client_config(Some(TRUST.clone()), None);
    let tls = tls.map_err(|error| ConnectError::Settings { address: "the site".to_owned(), why: error.to_string() })?;
    match Proxies::from_env().to(uri)? {
        Some(proxy) => proxy.connect(uri, &tls, REQUEST_TIMEOUT).await,
        None => Connector::Net { tls: Some(Arc::new(tls)), limit: None }.connect(uri).await,
    }
}

/// Requests a site and follows redirects on the same host, all within `limit`. Returns the answer, and true if the
/// response had a body.
pub(super) async fn ask(docker: &Docker, site: &Site, limit: Duration) -> (SiteAnswer, bool) {
    let answer = tokio::time::timeout(limit, follow(docker, site.clone())).await;
    match answer.unwrap_or_else(|_| (SiteAnswer::Silent(format!("no answer in {}", span(limit))), false)) {
        (SiteAnswer::Status { status: 200, .. }, false) if site.had_page => (SiteAnswer::Emptied, false),
        answer => answer,
    }
}

async fn follow(docker: &Docker, mut site: Site) -> (SiteAnswer, bool) {
    let mut at = None;
    for _ in 0..=REDIRECTS {
        let (answer, has_content) = match request(docker, &site).await {
            Ok(answer) => answer,
            Err(why) => {
                return (SiteAnswer::Silent(at.map_or_else(|| why.clone(), |at| format!("at {at}: {why}"))), false);
            }
        };
        let location = answer.headers.get(LOCATION).filter(|_| answer.status.is_redirection());
        let Some(next) = location.and_then(|location| site.redirected(location)) else {
            return (SiteAnswer::Status { status: answer.status.as_u16(), at }, has_content);
        };
        let name = without_middle(clean(&next.name), LONGEST_NAME);
        if !site.has_host_of(&next) {
            return (SiteAnswer::LeadsAway(name), false);
        }
        site = next;
        at = Some(name);
    }
    (SiteAnswer::RedirectLoop, false)
}

/// Sends one request, and returns the response headers and whether there is a body. Each request uses a new connection,
/// so that a load balancer can choose another task. The request is not logged, because the URL may contain secrets.
async fn request(docker: &Docker, site: &Site) -> Result<(Parts, bool), String> {
    // A simulated swarm serves its sites within this process too.
    let simulated = if let EngineAddress::Memory(open) = &docker.endpoint().host {
        Some(Connector::Memory(Arc::clone(open)))
    } else {
        None
    };
    let connect = move |uri: Uri| {
        let simulated = simulated.clone();
        async move {
            Ok(match simulated {
                Some(connector) => connector.connect(&uri).await?,
                None => dial(&uri).await?,
            })
        }
        .boxed()
    };
    let mut request = Request::new(Full::<Bytes>::default());
    *request.uri_mut() = site.uri.clone();
    let headers = request.headers_mut();
    headers.insert(USER_AGENT, HeaderValue::from_static(concat!("pinnace/", env!("CARGO_PKG_VERSION"))));
    headers.insert(ACCEPT, HeaderValue::from_static("*/*"));
    headers.extend(site.login.clone().map(|login| (AUTHORIZATION, login)));
    if site.uri.scheme_str() == Some("http")
        && let Ok(Some(proxy)) = Proxies::from_env().to(&site.uri)
    {
        headers.extend(proxy.login.map(|login| (PROXY_AUTHORIZATION, login)));
    }
    match pool(connect, REQUEST_TIMEOUT).request(request).await {
        Ok(answer) => {
            let (head, body) = answer.into_parts();
            Ok((head, has_content(body).await))
        }
        Err(error) => Err(clean(&match find::<ConnectError>(&error) {
            Some(failed @ (ConnectError::Refused { .. } | ConnectError::Handshake { .. })) => {
                format!("{failed}: {}", deepest(failed))
            }
            Some(failed) => failed.to_string(),
            None => format!("no answer: {}", deepest(&error)),
        })),
    }
}

/// True if the body is not empty. Reads only the first chunk, and assumes that a slow body has content.
async fn has_content(mut body: Incoming) -> bool {
    let first = tokio::time::timeout(FIRST_BYTE, body.frame()).await;
    !matches!(first, Ok(None))
}
