//! Chooses the HTTP proxy for a URL. The rules are Go's, which Docker follows (`golang.org/x/net/http/httpproxy`).

use std::net::IpAddr;

use http::{HeaderValue, Uri};
use hyper_util::client::proxy::matcher::Matcher;

use super::ConnectError;

/// The proxy settings, as in `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY`.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Proxies {
    http: String,
    https: String,
    except: String,
    /// True if the settings come from the Docker daemon, and false if they come from this process's environment.
    of_engine: bool,
}

pub(crate) struct Proxy {
    pub uri: Uri,
    /// The value of the `Proxy-Authorization` header, if the proxy's URL has credentials.
    pub login: Option<HeaderValue>,
    /// The proxy's address without credentials, and where it is configured. For example: `proxy:3128 in HTTPS_PROXY`.
    pub name: String,
}

// Written by hand because a proxy's URL can contain a password.
impl std::fmt::Debug for Proxies {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Proxies(***)")
    }
}

impl Proxies {
    /// Reads `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY`, or else their lowercase forms.
    pub(crate) fn from_env() -> Self {
        let set = |name: &str| std::env::var(name).ok().filter(|value| !value.trim().is_empty());
        let var = |name: &str| set(name).or_else(|| set(&name.to_lowercase())).unwrap_or_default().trim().to_owned();
        Self { http: var("HTTP_PROXY"), https: var("HTTPS_PROXY"), except: var("NO_PROXY"), of_engine: false }
    }

    /// Creates the settings from those that a Docker daemon reports. A proxy with credentials is left out, because the
    /// daemon hides the password.
    pub(crate) fn of_engine(http: String, https: String, except: String) -> Self {
        let usable = |address: String| if address.contains('@') { String::new() } else { address };
        Self { http: usable(http), https: usable(https), except, of_engine: true }
    }

    /// Falls back to the engine's proxies if `self` has no proxy. In that case the `NO_PROXY` lists of both apply.
    pub(crate) fn or(self, engine: Self) -> Self {
        let except = format!("{},{}", self.except, engine.except);
        if self.http.is_empty() && self.https.is_empty() { Self { except, ..engine } } else { self }
    }

    /// Returns the proxy to use for a URL, or `None` for a direct connection.
    pub(crate) fn to(&self, uri: &Uri) -> Result<Option<Proxy>, ConnectError> {
        let is_tls = uri.scheme_str() == Some("https");
        let (address, variable) = if is_tls { (&self.https, "HTTPS_PROXY") } else { (&self.http, "HTTP_PROXY") };
        let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
        if address.is_empty() || host == "localhost" || host.parse().is_ok_and(|host: IpAddr| host.is_loopback()) {
            return Ok(None);
        }
        // Normalize the `NO_PROXY` entries. The library's matcher supports neither ports nor `*.`, and its `*` does not
        // match IP addresses.
        let port = format!(":{}", uri.port_u16().unwrap_or(if is_tls { 443 } else { 80 }));
        let entries = self.except.split(',').map(str::trim).map(|entry| entry.strip_suffix(&port).unwrap_or(entry));
        let entries = entries
            .map(|entry| if entry == "*" { host } else { entry.trim_start_matches('*').trim_matches(['[', ']']) });
        let except = entries.collect::<Vec<_>>().join(",");
        let through = |proxy: &str| Matcher::builder().all(proxy).no(&*except).build_lossy().intercept(uri);
        if through("http://proxy").is_none() {
            return Ok(None);
        }
        let origin =
            if self.of_engine { "in the Docker daemon's settings".to_owned() } else { format!("in {variable}") };
        let Some(found) = through(address).filter(|found| found.uri().scheme_str() == Some("http")) else {
            let why = "is not of the form http://HOST:PORT, the only form that pinnace supports".to_owned();
            return Err(ConnectError::Proxy { proxy: origin, why });
        };
        let name = format!("{} {origin}", found.uri().authority().map_or("", |authority| authority.as_str()));
        Ok(Some(Proxy { uri: found.uri().clone(), login: found.basic_auth().cloned(), name }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exceptions_are_read_as_docker_reads_them() {
        let is_direct = |except: &str, url: &str| {
            let proxies = Proxies::of_engine("p:3128".into(), "http://p:3128".into(), except.into());
            proxies.to(&url.parse().unwrap()).unwrap().is_none()
        };
        for (except, direct, proxied) in [
            ("", "https://127.0.0.1:5000", "https://r.example"),
            ("example.com", "https://r.example.com", "https://badexample.com"),
            ("a, *.corp", "http://r.corp:5000", "http://r.corp.example"),
            ("r.corp:5000", "https://r.corp:5000", "https://r.corp:5001"),
            ("10.0.0.0/8", "https://10.1.2.3:5000", "https://11.1.2.3"),
            ("[fd00::1]:443", "https://[fd00::1]", "https://[fd00::2]"),
        ] {
            assert!(is_direct(except, direct) && !is_direct(except, proxied), "{except}");
        }
        assert!(is_direct("*", "https://11.1.2.3") && is_direct("*", "https://r.example"));
    }

    #[test]
    fn a_password_is_sent_to_the_proxy_and_never_shown() {
        let to = |https: &str| {
            Proxies { https: https.into(), ..Proxies::default() }.to(&"https://r.example".parse().unwrap())
        };
        let proxy = to("http://jo:s%40cret@p:3128").unwrap().unwrap();
        assert_eq!(
            (proxy.name.as_str(), proxy.login.unwrap().as_bytes()),
            ("p:3128 in HTTPS_PROXY", &b"Basic am86c0BjcmV0"[..])
        );
        let refused = to("socks5://jo:secret@p").err().unwrap().to_string();
        assert_eq!(
            refused,
            "the proxy in HTTPS_PROXY is not of the form http://HOST:PORT, the only form that pinnace supports"
        );
    }
}
