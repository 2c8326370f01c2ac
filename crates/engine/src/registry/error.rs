//! Errors of calls to registries, and their texts for people.

use std::error::Error;
use std::io;
use std::time::Duration;

use http::{HeaderMap, StatusCode, header};
use serde_json::Value;

use super::tls::DOCKER_CERTS;
use crate::http::{ConnectError, deepest};
use pinnace_core::image::registry::LookupError;
use pinnace_core::text::sanitize::clean;

/// The maximum length of a registry's message that is repeated, in characters.
const WORDS: usize = 200;

/// A failed connection attempt. The texts name the host, as many hosts are asked at once.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RegistryConnectError {
    /// The name does not resolve, or the resolver failed.
    #[error("the name {0} does not resolve on this machine")]
    NoName(String),
    /// The resolver did not answer within the limit.
    #[error("the name {0} did not resolve within {seconds} s", seconds = .1.as_secs())]
    SlowName(String, Duration),
    /// The connection was not accepted within the limit.
    #[error("{0} did not answer within {seconds} s", seconds = .1.as_secs())]
    Silent(String, Duration),
    /// The operating system or the host refused the connection; the second value is the cause.
    #[error("{start}{1}", start = LookupError::refused_by(.0))]
    Refused(String, String),
    /// The host answers a TLS handshake in plain HTTP.
    #[error(
        "cannot set up TLS with {0}: {plain}, and is not in Docker's `insecure-registries`",
        plain = LookupError::PLAIN_HTTP
    )]
    PlainHttp(String),
    /// The TLS handshake failed, or its settings could not be loaded; the second value is the cause.
    #[error("cannot set up TLS with {0}: {1}")]
    Tls(String, String),
    /// The proxy makes no connection; the text names it, and the cause.
    #[error("{0}")]
    Proxy(String),
}

impl RegistryConnectError {
    pub(crate) fn is_name(&self) -> bool {
        matches!(self, Self::NoName(_) | Self::SlowName(..))
    }
}

impl From<ConnectError> for RegistryConnectError {
    fn from(error: ConnectError) -> Self {
        match error {
            ConnectError::Name { host, .. } => Self::NoName(host),
            ConnectError::SlowName { host, after } => Self::SlowName(host, after),
            ConnectError::Silent { address, after } => Self::Silent(address, after),
            ConnectError::Refused { address, source } => Self::Refused(address, root(&source)),
            ConnectError::Handshake { address, source } => handshake_error(address, &source),
            error @ ConnectError::Proxy { .. } => Self::Proxy(error.to_string()),
            ConnectError::Settings { address, why } => Self::Tls(address, why),
        }
    }
}

fn handshake_error(address: String, error: &io::Error) -> RegistryConnectError {
    use rustls::AlertDescription::{BadCertificate, CertificateRequired, UnknownCA};
    let why = match error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>()) {
        Some(rustls::Error::InvalidMessage(rustls::InvalidMessage::InvalidContentType)) => {
            return RegistryConnectError::PlainHttp(address);
        }
        Some(rustls::Error::InvalidCertificate(rustls::CertificateError::UnknownIssuer)) => {
            format!("its certificate is not signed by a known CA: put the CA into {DOCKER_CERTS}/{address}/ca.crt")
        }
        Some(rustls::Error::AlertReceived(BadCertificate | CertificateRequired | UnknownCA)) => {
            wants_certificate(&address)
        }
        Some(other) => root(other),
        None => root(error),
    };
    RegistryConnectError::Tls(address, why)
}

pub(super) fn wants_certificate(host: &str) -> String {
    format!(
        "it requires a trusted client certificate: put client.cert and client.key, readable by this user, \
         into {DOCKER_CERTS}/{host}"
    )
}

/// An HTTP call without a complete answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RegistryHttpError {
    /// The connection could not be made.
    #[error(transparent)]
    Dial(#[from] RegistryConnectError),
    /// The connection broke, or the bytes received are not HTTP.
    #[error("{0}: {1}")]
    Broken(String, String),
    /// The answer is larger than the limit for its kind.
    #[error("the response from {0} is larger than {1} bytes")]
    TooLarge(String, usize),
    /// The request could not be built: the host or path does not form a URL.
    #[error("{0}")]
    Request(String),
}

impl From<RegistryHttpError> for LookupError {
    fn from(fault: RegistryHttpError) -> Self {
        match fault {
            RegistryHttpError::Dial(_) | RegistryHttpError::Broken(..) => Self::Unreachable(clean(&fault.to_string())),
            RegistryHttpError::TooLarge(..) | RegistryHttpError::Request(_) => Self::Other(clean(&fault.to_string())),
        }
    }
}

/// Returns the innermost cause of an error, with a lower-case first letter: the outer texts of libraries ("client
/// error (Connect)") say nothing.
pub(super) fn root(error: &(dyn Error + 'static)) -> String {
    let text = deepest(error).to_string();
    let text = text.split(" (os error ").next().unwrap_or_default();
    let mut chars = text.chars();
    chars.next().map_or_else(String::new, |first| first.to_lowercase().chain(chars).collect())
}

/// Maps an error status to its reason (OCI distribution-spec, "Error Codes"). Callers handle 401 themselves.
pub(super) fn refusal(status: StatusCode, body: &[u8]) -> LookupError {
    match status {
        StatusCode::NOT_FOUND | StatusCode::GONE => LookupError::NotFound,
        StatusCode::TOO_MANY_REQUESTS => LookupError::RateLimited,
        _ => LookupError::Status { code: status.as_u16(), reason: reason(body) },
    }
}

/// Formats a status: `HTTP 503 Service Unavailable: <the server's message>`.
pub(super) fn status_line(status: StatusCode, body: &[u8]) -> String {
    let said = reason(body);
    if said.is_empty() { format!("HTTP {status}") } else { format!("HTTP {status}: {said}") }
}

/// Returns the reason that the body of an error answer states, cleaned and shortened; empty if it states none.
///
/// Registries write `errors` (OCI distribution-spec), and codes of their own in it; token servers and proxies use
/// other members, or plain text. Of a web page nothing is repeated.
fn reason(body: &[u8]) -> String {
    let said = if let Ok(json) = serde_json::from_slice::<Value>(body) {
        let error = json.get("errors").and_then(|errors| errors.get(0)).unwrap_or(&json);
        let members = ["message", "error_description", "details", "detail", "error", "code"];
        let texts = members.iter().filter_map(|member| error.get(member)?.as_str());
        texts.map(str::trim).find(|text| !text.is_empty()).unwrap_or_default().to_owned()
    } else {
        let text = String::from_utf8_lossy(&body[..body.len().min(4 * WORDS)]);
        let is_text = !text.contains(['<', '{', char::REPLACEMENT_CHARACTER]);
        text.trim().lines().next().filter(|_| is_text).unwrap_or_default().to_owned()
    };
    clean(&said).trim().trim_end_matches('.').chars().take(WORDS).collect()
}

/// Returns the error for a web page that came instead of a registry's answer, as from a sign-in page or a proxy.
pub(super) fn web_page(headers: &HeaderMap, body: &[u8]) -> Option<LookupError> {
    let kind = content_type(headers);
    let is_page = matches!(&*kind, "text/html" | "application/xhtml+xml");
    let is_data = matches!(body.trim_ascii_start().first(), Some(b'{' | b'['));
    (is_page && !is_data).then_some(LookupError::WebPage(kind))
}

/// Returns the media type of an answer, without its parameters.
pub(super) fn content_type(headers: &HeaderMap) -> String {
    let text = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    clean(text.split(';').next().unwrap_or_default().trim()).chars().take(80).collect::<String>().to_ascii_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statuses_with_the_reason_in_the_body() {
        let of = |code: u16, body: &str| refusal(StatusCode::from_u16(code).unwrap(), body.as_bytes());
        for (code, why) in [(404, LookupError::NotFound), (410, LookupError::NotFound), (429, LookupError::RateLimited)]
        {
            assert_eq!(of(code, "<html>"), why);
        }
        for (code, body, reason) in [
            (503, r#"{"errors":[{"code":"UNAVAILABLE","message":"down \u001b]0;x\u0007for\nnow"}]}"#, "down for now"),
            // Harbor, whose code is none of the specification.
            (
                412,
                r#"{"errors":[{"code":"PROJECTPOLICYVIOLATION","message":"3 vulnerabilities"}]}"#,
                "3 vulnerabilities",
            ),
            (403, r#"{"errors":[{"code":"DENIED","message":"","detail":{"a":1}}]}"#, "DENIED"),
            (403, r#"{"details":"incorrect username or password"}"#, "incorrect username or password"),
            (400, r#"{"error":"invalid_scope","error_description":"no such scope."}"#, "no such scope"),
            (403, "Not Authorized\n", "Not Authorized"),
            (502, "<html><h1>Bad gateway</h1></html>", ""),
            (500, "{\"errors\":", ""),
            (500, "", ""),
        ] {
            assert_eq!(of(code, body), LookupError::Status { code, reason: reason.into() }, "{body}");
        }
        assert_eq!(status_line(StatusCode::BAD_GATEWAY, b"<html>"), "HTTP 502 Bad Gateway");
    }

    #[test]
    fn the_root_is_what_is_told() {
        let io = std::io::Error::from_raw_os_error(111);
        assert_eq!(root(&io), "connection refused");
        assert_eq!(
            RegistryConnectError::SlowName("ghcr.io".into(), Duration::from_secs(2)).to_string(),
            "the name ghcr.io did not resolve within 2 s"
        );
    }
}
