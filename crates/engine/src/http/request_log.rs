//! Logs each HTTP request with its method, host, path, result and duration. Headers, bodies and the values of query
//! parameters are never logged.

use bytes::Bytes;
use http::{Request, Response, Uri};
use http_body_util::Full;
use hyper::body::Incoming;
use hyper_util::client::legacy::Error;
use tokio::time::Instant;

use super::{PooledClient, deepest};

/// A request in flight. The log line is written on drop, so that cancelled requests are logged too.
struct LoggedRequest {
    request: String,
    since: Instant,
    result: String,
}

impl Drop for LoggedRequest {
    fn drop(&mut self) {
        let ms = self.since.elapsed().as_millis();
        tracing::info!("{}: {} after {ms} ms", self.request, self.result);
    }
}

/// Sends and logs a request, and waits for the response headers. If `host` is given, the log shows it in place of the
/// URI's host.
pub(crate) async fn send(
    client: &PooledClient,
    host: Option<&str>,
    request: Request<Full<Bytes>>,
) -> Result<Response<Incoming>, Error> {
    let text = format!("{} {}", request.method(), place(host, request.uri()));
    let mut logged = LoggedRequest { request: text, since: Instant::now(), result: "no answer".to_owned() };
    let answer = client.request(request).await;
    logged.result = match &answer {
        Ok(answer) => answer.status().as_u16().to_string(),
        Err(error) => deepest(error).to_string(),
    };
    answer
}

/// Formats a URL for the log, with its host, its path and the names of its query parameters. Parameter values and
/// credentials are left out, because they can hold a download's signature or a password.
fn place(host: Option<&str>, uri: &Uri) -> String {
    let port = uri.port().map_or_default(|port| format!(":{port}"));
    let own = || format!("{}{port}", uri.host().unwrap_or_default());
    let names: Vec<&str> =
        uri.query().unwrap_or_default().split('&').filter_map(|pair| pair.split('=').next()).collect();
    let names = names.join("&");
    let mark = if names.is_empty() { "" } else { "?" };
    format!("{} {}{mark}{names}", host.map_or_else(own, str::to_owned), uri.path())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_log_has_no_values_and_no_passwords() {
        for (host, uri, logged) in [
            (
                None,
                "https://ops:secret@r.example:5000/v2/app/tags/list?n=1&last=x",
                "r.example:5000 /v2/app/tags/list?n&last",
            ),
            (None, "https://blobs.example/a?X-Amz-Signature=secret", "blobs.example /a?X-Amz-Signature"),
            (Some("unix:///run/docker.sock"), "http://docker/v1.41/info", "unix:///run/docker.sock /v1.41/info"),
        ] {
            assert_eq!(place(host, &uri.parse().unwrap()), logged);
        }
    }
}
