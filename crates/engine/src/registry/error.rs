//! The errors of registry requests, and their messages for the user.

use std::error::Error;
use std::io;
use std::time::Duration;

use http::{HeaderMap, StatusCode, header};
use serde_json::Value;

use super::tls::DOCKER_CERTS;
use crate::http::{ConnectError, deepest};
use pinnace_core::image::registry::LookupError;
use pinnace_core::text::sanitize::clean;

/// The length at which a registry's error message is truncated, in characters.
const WORDS: usize = 200;

/// A failed attempt to connect to a registry. Every message names the host, because many registries are queried at
/// once.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RegistryConnectError {
    /// The DNS lookup failed, or found no address.
    #[error("the name {0} does not resolve on this machine")]
    NoName(String),
    /// The DNS lookup timed out.
    #[error("the name {0} did not resolve within {seconds} s", seconds = .1.as_secs())]
    SlowName(String, Duration),
    /// The TCP connection or the TLS handshake timed out.
    #[error("{0} did not answer within {seconds} s", seconds = .1.as_secs())]
    Silent(String, Duration),
    /// The operating system or the host refused the connection. Holds the address and the cause.
    #[error("{start}{1}", start = LookupError::refused_by(.0))]
    Refused(String, String),
    /// The host answered the TLS handshake in plain HTTP.
    #[error(
        "cannot set up TLS with {0}: {plain}, and is not in Docker's `insecure-registries`",
        plain = LookupError::PLAIN_HTTP
    )]
    PlainHttp(String),
    /// The TLS handshake failed, or the TLS settings could not be loaded. Holds the address and the cause.
    #[error("cannot set up TLS with {0}: {1}")]
    Tls(String, String),
    /// The proxy could not make the connection. The message names the proxy and the cause.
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

/// Why a request to a registry got no complete response.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RegistryHttpError {
    #[error(transparent)]
    Dial(#[from] RegistryConnectError),
    /// The connection broke, or the bytes received are not HTTP.
    #[error("{0}: {1}")]
    Broken(String, String),
    /// The response exceeds the size limit. Holds the host and the limit in bytes.
    #[error("the response from {0} is larger than {1} bytes")]
    TooLarge(String, usize),
    /// The request could not be built, because the host and the path do not form a valid URL.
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

/// Returns the message of an error's innermost cause, starting in lower case and without the OS error number. Outer
/// messages such as "client error (Connect)" do not help the user.
pub(super) fn root(error: &(dyn Error + 'static)) -> String {
    let text = deepest(error).to_string();
    let text = text.split(" (os error ").next().unwrap_or_default();
    let mut chars = text.chars();
    chars.next().map_or_else(String::new, |first| first.to_lowercase().chain(chars).collect())
}

/// Converts a registry's error response into a `LookupError` (OCI distribution-spec, "Error Codes"). Callers must
/// handle 401 themselves.
pub(super) fn refusal(status: StatusCode, body: &[u8]) -> LookupError {
    match status {
        StatusCode::NOT_FOUND | StatusCode::GONE => LookupError::NotFound,
        StatusCode::TOO_MANY_REQUESTS => LookupError::RateLimited,
        _ => LookupError::Status { code: status.as_u16(), reason: reason(body) },
    }
}

/// Formats an error response as `HTTP 503 Service Unavailable: <the server's message>`.
pub(super) fn status_line(status: StatusCode, body: &[u8]) -> String {
    let message = reason(body);
    if message.is_empty() { format!("HTTP {status}") } else { format!("HTTP {status}: {message}") }
}

/// Extracts the message from the body of an error response, sanitized and truncated. Returns an empty string if there
/// is no message.
///
/// Registries send an `errors` list (OCI distribution-spec), sometimes with their own codes. Token servers and proxies
/// use other JSON fields, or plain text. HTML is never quoted.
fn reason(body: &[u8]) -> String {
    let message = if let Ok(json) = serde_json::from_slice::<Value>(body) {
        let error = json.get("errors").and_then(|errors| errors.get(0)).unwrap_or(&json);
        let members = ["message", "error_description", "details", "detail", "error", "code"];
        let texts = members.iter().filter_map(|member| error.get(member)?.as_str());
        texts.map(str::trim).find(|text| !text.is_empty()).unwrap_or_default().to_owned()
    } else {
        let text = String::from_utf8_lossy(&body[..body.len().min(4 * WORDS)]);
        let is_text = !text.contains(['<', '{', char::REPLACEMENT_CHARACTER]);
        text.trim().lines().next().filter(|_| is_text).unwrap_or_default().to_owned()
    };
    clean(&message).trim().trim_end_matches('.').chars().take(WORDS).collect()
}

/// Returns an error if the response is an HTML page instead of registry data, for example from a sign-in page or a
/// proxy.
pub(super) fn web_page(headers: &HeaderMap, body: &[u8]) -> Option<LookupError> {
    let kind = content_type(headers);
    let is_page = matches!(&*kind, "text/html" | "application/xhtml+xml");
    let is_data = matches!(body.trim_ascii_start().first(), Some(b'{' | b'['));
    (is_page && !is_data).then_some(LookupError::WebPage(kind))
}

/// Returns the media type of a response in lower case, without parameters such as `charset`.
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
            // Harbor uses an error code that is not in the specification.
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
