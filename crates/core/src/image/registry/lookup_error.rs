//! The reasons why a registry query can fail. All screens, findings and commands take their wording from here.

use crate::reference::Platform;
use crate::text::command::Command;
use crate::text::hint::Hint;
use std::borrow::Cow;

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "why", content = "text")]
pub enum LookupError {
    /// The registry does not have the tag, digest or repository.
    NotFound,
    /// The registry lists the image, but a part of the image is missing. Holds a clause that names the missing part.
    Broken(String),
    /// The registry rejected the credentials.
    Denied,
    /// The registry requires credentials, and none are configured.
    NoCredentials,
    /// The registry requires credentials, but the operator's credentials could not be read or must not be sent.
    Credentials {
        cause: String,
        /// Advice for the operator, phrased as an imperative.
        hint: String,
    },
    /// Name resolution, the connection or TLS failed or timed out. Holds the cause.
    Unreachable(String),
    RateLimited,
    /// Any other HTTP error status, from the registry itself or from a proxy or policy in front of the registry.
    Status {
        code: u16,
        /// The reason given in the response body. May be empty.
        reason: String,
    },
    /// The response was a web page, such as a sign-in page or a proxy's error page. Holds the page's media type.
    WebPage(String),
    /// The reference is an image ID, so no registry was asked.
    ImageId,
    /// A proxy in front of the Docker daemon refused the lookup, so nothing is known about the registry.
    Filtered,
    /// The image has a schema 1 manifest, which Docker Engine 26 and newer cannot pull. Holds the manifest's media
    /// type.
    OldFormat(String),
    Other(String),
}

const ID: &str = "an image ID cannot be looked up in a registry";

/// Returns the wording for an HTTP status: a clause to follow the registry's name, and advice for the operator.
///
/// Sources: RFC 9110 for most codes, RFC 6585 for 511, RFC 7725 for 451, and RFC 4918 for 423 and 507. Harbor responds
/// with 412 if a project's policy blocks an image. Cloudflare uses 520 to 527 for a server that it cannot reach.
fn words(code: u16) -> (&'static str, &'static str) {
    match code {
        400 => (
            "rejects the request as invalid",
            "check the image's name: this registry may allow fewer characters than others",
        ),
        402 => {
            ("requires payment", "renew the account's plan at the registry, or choose an image from another registry")
        }
        403 => (
            "denies access",
            "log in with an account that may pull the image; if yours may, a firewall or a policy blocks the \
                 request",
        ),
        405 => (
            "does not allow reading the image",
            "check whether the address only accepts pushes, or a proxy blocks the request",
        ),
        406 | 415 => (
            "does not have the image in a supported format",
            "push the image again with a current version of its build tool",
        ),
        407 => (
            "is behind a proxy that requires a login",
            "put the credentials in HTTP_PROXY (http://USER:PASSWORD@HOST:PORT), or add the registry to NO_PROXY",
        ),
        408 => ("gave up waiting for the request", "try again; if it repeats, check the network to this registry"),
        412 => (
            "blocks the image by policy",
            "check the project's rules in the registry (scan results, signatures), or choose an image that \
                 meets them",
        ),
        421 => ("is not the server that was asked for", "check the setup of the proxy in front of this registry"),
        423 => ("has locked the image", "ask the registry's administrator, or choose another image"),
        451 => ("cannot serve the image for legal reasons", "choose an image from another registry"),
        502 | 504 | 520..=527 => (
            "is behind a proxy that gets no response from it",
            "the registry may be down or restarting: try again, or check its status page",
        ),
        503 => (
            "is temporarily unavailable",
            "the registry itself has a fault or is under maintenance: try again, or check its status page",
        ),
        501 | 505 => ("does not support this request", "check that the address belongs to an image registry"),
        507 => ("has no space left", "the registry itself has a fault: ask its administrator to free some space"),
        511 => ("is behind a network that requires a sign-in", "sign in to the network that this machine uses"),
        500..=599 => ("failed", "the registry itself has a fault: try again, or check its status page"),
        _ => ("refuses the request", "check the registry's address, and any proxy in front of it"),
    }
}

impl LookupError {
    /// Returns the prefix of the error message for a refused connection to `address`.
    pub fn refused_by(address: &str) -> String {
        format!("cannot connect to {address}: ")
    }

    /// True if the registry itself failed with a server error: any 5xx status except 501, 505 and 511.
    pub fn is_server_error(&self) -> bool {
        matches!(self, Self::Status { code: 500..=599, .. })
            && !matches!(self, Self::Status { code: 501 | 505 | 511, .. })
    }

    /// The error text for a host that responds to a TLS handshake in plain HTTP.
    pub const PLAIN_HTTP: &str = "it speaks plain http";

    /// True if the registry responded to a TLS handshake in plain HTTP. This searches the error text, because the cause
    /// may have been combined with the Docker Engine's error.
    pub fn is_plain_http(&self) -> bool {
        matches!(self, Self::Unreachable(cause) if cause.contains(Self::PLAIN_HTTP))
    }

    /// True if different credentials may help: the registry requires a login, rejects the current credentials, or
    /// denies access.
    pub fn concerns_login(&self) -> bool {
        matches!(self, Self::Denied | Self::NoCredentials | Self::Credentials { .. } | Self::Status { code: 403, .. })
    }

    /// True if the registry refuses to serve the image to anybody, for example because of a policy.
    pub fn is_blocked(&self) -> bool {
        matches!(self, Self::Status { code: 402 | 412 | 423 | 451, .. })
    }

    /// True if the image, or a part of the image, is missing from the registry.
    pub fn is_missing(&self) -> bool {
        matches!(self, Self::NotFound | Self::Broken(_))
    }

    /// True if no node can pull the image, regardless of the node's credentials and network.
    pub fn prevents_pull(&self) -> bool {
        self.is_missing() || self.is_blocked()
    }

    /// True if the same query may succeed later, or with different credentials.
    pub(crate) fn may_succeed_later(&self) -> bool {
        matches!(self, Self::RateLimited | Self::Unreachable(_) | Self::WebPage(_))
            || self.is_server_error()
            || self.concerns_login()
    }

    /// Creates the error for an index that lists `platform` although the platform's manifest is missing.
    pub fn lost_platform(platform: &Platform) -> Self {
        Self::Broken(format!("the manifest for {platform} is missing"))
    }

    /// Describes the error in a few words that can follow a name and a colon, such as "not found".
    pub fn text(&self) -> Cow<'_, str> {
        Cow::Borrowed(match self {
            Self::NotFound => "not found",
            Self::ImageId => ID,
            Self::Filtered => "a proxy in front of the Docker daemon refuses lookups (GET /distribution)",
            Self::OldFormat(kind) => return Cow::Owned(format!("the image exists only in an old format ({kind})")),
            Self::Denied => "access denied",
            Self::NoCredentials => "login required",
            Self::RateLimited => "too many requests for now",
            Self::Unreachable(cause) | Self::Broken(cause) | Self::Other(cause) | Self::Credentials { cause, .. } => {
                cause
            }
            Self::Status { code, reason } => {
                return Cow::Owned(with_reason(&format!("the registry {}", words(*code).0), *code, reason));
            }
            Self::WebPage(kind) => return Cow::Owned(format!("the registry {}", web_page(kind))),
        })
    }

    /// Describes the error in a short sentence without details, for places that have no room for the registry's name.
    pub fn brief(&self) -> Cow<'static, str> {
        Cow::Borrowed(match self {
            Self::NotFound | Self::ImageId => "not in the registry",
            Self::Broken(_) => "broken in the registry",
            Self::Denied => "the registry refuses the credentials",
            Self::NoCredentials => "the registry requires a login",
            Self::Credentials { .. } => "your credentials for the registry cannot be used",
            Self::RateLimited => "the registry is rate-limiting requests",
            Self::Unreachable(_) => "the registry cannot be reached",
            Self::Status { code, .. } => return Cow::Owned(format!("the registry {}", words(*code).0)),
            Self::WebPage(_) => "a web page answers instead of the registry",
            Self::Filtered | Self::OldFormat(_) | Self::Other(_) => "the registry's answer cannot be used",
        })
    }

    /// Describes the error in a full sentence that names the registry `host`. `what` is the requested object, as in
    /// "ghcr.io has no such image", where `what` is "such image".
    pub fn sentence(&self, host: &str, what: &str) -> String {
        match self {
            Self::NotFound => format!("{host} has no {what}"),
            Self::Broken(lack) => format!("{host} lists the image, but {lack}"),
            Self::ImageId => ID.to_owned(),
            Self::Denied => format!("{host} refuses the credentials used here"),
            Self::NoCredentials => format!("{host} requires a login, and pinnace has no credentials for it"),
            Self::Credentials { cause, .. } => format!("{host} requires a login; {cause}"),
            Self::RateLimited => format!("{host} is rate-limiting requests"),
            Self::Unreachable(cause) => {
                match [Self::refused_by(host), format!("{host}: ")].iter().find_map(|prefix| cause.strip_prefix(prefix))
                {
                    // The cause may already name this host, or may name another host such as the token server.
                    None if cause.split_whitespace().any(|word| word.trim_end_matches(':') == host) => cause.clone(),
                    rest => format!("{host} cannot be reached: {}", rest.unwrap_or(cause)),
                }
            }
            Self::Status { code, reason } => with_reason(&format!("{host} {}", words(*code).0), *code, reason),
            Self::WebPage(kind) => format!("{host} {}", web_page(kind)),
            Self::Filtered | Self::OldFormat(_) | Self::Other(_) => format!("{host}: {}", self.text()),
        }
    }

    /// Returns advice for the operator after a failed query to the registry `host`, phrased as an imperative.
    pub fn hint(&self, host: &str) -> Hint {
        let login = Command::Login(host.to_owned());
        let advice = match self {
            Self::NotFound => format!("check the name and tag, and that the image was pushed to {host}"),
            Self::Broken(_) => {
                format!(
                    "push the image again, or choose another one; a cleanup at {host} may have deleted \
                         untagged manifests"
                )
            }
            // Docker Hub and Quay also deny access to a repository that does not exist.
            Self::Denied => {
                return "check the repository name and your permissions; if your token has expired, log in again with "
                    + login;
            }
            Self::NoCredentials => {
                return "if the repository name is correct, log in as the user that runs pinnace: " + login;
            }
            Self::ImageId => "refer to the image by repository and tag, or make sure that the nodes have it".to_owned(),
            Self::OldFormat(_) => "build and push the image again with a current version of Docker".to_owned(),
            Self::Credentials { hint, .. } => hint.clone(),
            Self::Unreachable(_) => {
                "check the registry's name and certificate, and the network; until the registry responds, restarts \
                 and deploys may hang"
                    .to_owned()
            }
            Self::RateLimited => "wait, or log in: most registries allow logged-in users more requests".to_owned(),
            Self::Status { code, .. } => words(*code).1.to_owned(),
            Self::WebPage(_) => {
                format!("open {host}/v2/ in a browser to see the page, then sign in or correct the address")
            }
            Self::Filtered | Self::Other(_) => {
                format!("the server at {host} is not a registry for this image: check the address and any proxy")
            }
        };
        advice.into()
    }
}

fn with_reason(sentence: &str, code: u16, reason: &str) -> String {
    if reason.is_empty() { format!("{sentence} (HTTP {code})") } else { format!("{sentence} (HTTP {code}): {reason}") }
}

fn web_page(kind: &str) -> String {
    format!("responds with a web page ({kind}), not as a registry: a sign-in page or a proxy may be in the way")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_status_has_its_own_sentence_and_hint() {
        let status = |code| LookupError::Status { code, reason: String::new() };
        let known = [400, 402, 403, 405, 406, 407, 408, 412, 418, 421, 423, 451, 500, 501, 502, 503, 507, 511];
        let mut said: Vec<(String, String)> = Vec::new();
        for code in known {
            let (sentence, hint) = (status(code).sentence("r.io", "such image"), status(code).hint("r.io"));
            assert!(sentence.ends_with(&format!("(HTTP {code})")), "{sentence}");
            let clause = sentence.rsplit_once(" (").unwrap().0.to_owned();
            assert!(said.iter().all(|(other, _)| *other != clause), "{clause} stands for two kinds");
            assert_eq!(status(code).brief().strip_prefix("the registry"), clause.strip_prefix("r.io"));
            assert!(!hint.contains("itself has a fault") || status(code).is_server_error(), "{code}: {hint}");
            said.push((clause, hint.to_string()));
        }
        let blocked = LookupError::Status { code: 412, reason: "3 vulnerabilities".into() };
        assert_eq!(
            blocked.sentence("r.io", "such image"),
            "r.io blocks the image by policy (HTTP 412): 3 vulnerabilities"
        );
        assert_eq!(blocked.text(), "the registry blocks the image by policy (HTTP 412): 3 vulnerabilities");
    }
}
