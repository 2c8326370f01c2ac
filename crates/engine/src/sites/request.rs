//! One request to a site, made from this machine as a user would: with the system's certificates and the environment's proxy.

use std::sync::{Arc, LazyLock};
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt as _;
use http::header::{ACCEPT, AUTHORIZATION, PROXY_AUTHORIZATION, USER_AGENT};
use http::{HeaderValue, Request, Uri};
use http_body_util::Full;
use pinnace_core::rollout::SiteAnswer;
use pinnace_core::text::sanitize::clean;

use super::Site;
use crate::docker::{Docker, EngineAddress};
use crate::http::{ConnectError, Connection, Connector, Proxies, Trust, client_config, deepest, find, pool};

const PATIENCE: Duration = Duration::from_secs(10);

static TRUST: LazyLock<Trust> = LazyLock::new(Trust::of_system);

async fn dial(uri: &Uri) -> Result<Connection, ConnectError> {
    let tls = client_config(Some(TRUST.clone()), None);
    let tls = tls.map_err(|error| ConnectError::Settings { address: "the site".to_owned(), why: error.to_string() })?;
    match Proxies::from_env().to(uri)? {
        Some(proxy) => proxy.connect(uri, &tls, PATIENCE).await,
        None => Connector::Net { tls: Some(Arc::new(tls)), limit: None }.connect(uri).await,
    }
}

/// Each request has a connection of its own, so that a load balancer may choose another task. Nothing of it is logged.
pub(super) async fn ask(docker: &Docker, site: &Site) -> SiteAnswer {
    // The sites of a swarm in this process are in it too.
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
    match tokio::time::timeout(PATIENCE, pool(connect, PATIENCE).request(request)).await {
        Ok(Ok(answer)) => SiteAnswer::Status(answer.status().as_u16()),
        Ok(Err(error)) => SiteAnswer::Silent(clean(&match find::<ConnectError>(&error) {
            Some(failed @ (ConnectError::Refused { .. } | ConnectError::Handshake { .. })) => {
                format!("{failed}: {}", deepest(failed))
            }
            Some(failed) => failed.to_string(),
            None => format!("no answer: {}", deepest(&error)),
        })),
        Err(_) => SiteAnswer::Silent(format!("no answer in {} s", PATIENCE.as_secs())),
    }
}
