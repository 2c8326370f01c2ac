//! The connection policy for registries: those that the engine declares insecure, and the limits.

use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

/// The limits of every call to a registry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegistryLimits {
    /// The time for name resolution and connecting together; the TLS handshake gets the same time again.
    pub connect: Duration,
    /// The time for one lookup: all its requests with their bodies, without the wait for a free slot.
    pub call: Duration,
    /// The number of concurrent lookups per registry over HTTP/1.1: a registry that hangs must not delay the others.
    pub at_once: usize,
}

impl Default for RegistryLimits {
    fn default() -> Self {
        Self { connect: Duration::from_secs(2), call: Duration::from_secs(10), at_once: 8 }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConnectionPolicy {
    /// The registries whose certificates are not checked, and that may be used over plain HTTP: `host`, `host:port`, or
    /// networks in CIDR form (from the engine's `/info`).
    pub insecure: Vec<String>,
    /// The mirrors of Docker Hub, `host[:port]` each, in the order in which they are asked.
    pub mirrors: Vec<String>,
    pub proxies: super::Proxies,
    /// The file that remembers which of them ever accepted TLS; `None` to remember it for this process only.
    pub with_tls: Option<PathBuf>,
    /// The folder that keeps manifests and configurations; `None` to keep them for this process only.
    pub cache: Option<PathBuf>,
    pub limits: RegistryLimits,
    /// The `User-Agent` of every request; empty means `pinnace/<version>`.
    pub user_agent: String,
}

/// The user's registry settings, for all clusters.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RegistrySettings {
    /// The hosts that may be used over plain HTTP, whatever the engine declares: `host[:port]` each.
    pub plain_http: Vec<String>,
}

impl ConnectionPolicy {
    pub(crate) fn from_env() -> Self {
        Self { proxies: super::Proxies::from_env(), ..Self::default() }
    }

    /// Adds the engine's mirrors, by their URLs. One below a path is left to the engine.
    pub(crate) fn with_mirrors(mut self, urls: &[String]) -> Self {
        for uri in urls.iter().filter_map(|url| url.parse::<http::Uri>().ok()).filter(|uri| uri.path() == "/") {
            let Some(host) = uri.authority().map(ToString::to_string) else { continue };
            if uri.scheme_str() == Some("http") {
                self.insecure.push(host.clone());
            }
            self.mirrors.push(host);
        }
        self
    }

    /// Returns whether a registry, `host[:port]`, is declared insecure.
    ///
    /// A name matches exactly that text. A network matches every address literal in it, whatever the port, and
    /// `localhost` (moby, `registry/config.go`: there any name is resolved first; we do not resolve names to decide
    /// about secrecy).
    pub(crate) fn is_insecure(&self, authority: &str) -> bool {
        let host = host_of(authority);
        let addresses: Vec<IpAddr> = match host.parse() {
            Ok(address) => vec![address],
            Err(_) if host == "localhost" => vec![IpAddr::from([127, 0, 0, 1]), IpAddr::from([0, 0, 0, 0, 0, 0, 0, 1])],
            Err(_) => Vec::new(),
        };
        self.insecure
            .iter()
            .any(|entry| entry == authority || addresses.iter().any(|address| within(entry, *address) == Some(true)))
    }
}

/// Returns the server for a host. Docker Hub's server differs from its name (distribution/reference).
pub(super) fn server_of(host: &str) -> &str {
    if host == "docker.io" { "registry-1.docker.io" } else { host }
}

/// Returns whether a registry, `host[:port]`, is on this machine.
pub(super) fn is_loopback(authority: &str) -> bool {
    let host = host_of(authority);
    host == "localhost" || host.parse().is_ok_and(|address: IpAddr| address.is_loopback())
}

/// Strips the port: `[::1]:5000` → `::1`, `10.77.0.1:5000` → `10.77.0.1`.
fn host_of(authority: &str) -> &str {
    if let Some(rest) = authority.strip_prefix('[') {
        return rest.split(']').next().unwrap_or(rest);
    }
    match authority.rsplit_once(':') {
        Some((host, _)) if !host.contains(':') => host,
        _ => authority,
    }
}

/// Returns whether a network in CIDR form contains the address; `None` if the text is not a valid network.
fn within(network: &str, address: IpAddr) -> Option<bool> {
    let (base, bits) = network.split_once('/')?;
    let (base, bits): (IpAddr, u32) = (base.parse().ok()?, bits.parse().ok()?);
    match (base, address) {
        (IpAddr::V4(base), IpAddr::V4(address)) if bits <= 32 => {
            let mask = u32::MAX.checked_shl(32 - bits).unwrap_or(0);
            Some((base.to_bits() ^ address.to_bits()) & mask == 0)
        }
        (IpAddr::V6(base), IpAddr::V6(address)) if bits <= 128 => {
            let mask = u128::MAX.checked_shl(128 - bits).unwrap_or(0);
            Some((base.to_bits() ^ address.to_bits()) & mask == 0)
        }
        (IpAddr::V4(_), IpAddr::V6(_)) | (IpAddr::V6(_), IpAddr::V4(_)) => Some(false),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn insecure() {
        let insecure =
            ["127.0.0.0/8", "10.77.0.0/24", "::1/128", "fd00::/8", "reg.example:5000", "plain.example", "9.9.9.9/33"];
        let policy = ConnectionPolicy { insecure: insecure.map(str::to_owned).to_vec(), ..ConnectionPolicy::default() };
        for (host, expected) in [
            ("127.0.0.1:5001", true),
            ("127.9.9.9", true),
            ("128.0.0.1", false),
            ("10.77.0.1:5000", true),
            ("10.77.1.1:5000", false),
            ("[::1]:5000", true),
            ("[::2]:5000", false),
            ("[fd12::9]:5000", true),
            ("localhost:5000", true),
            ("reg.example:5000", true),
            ("reg.example", false),
            ("reg.example:5001", false),
            ("plain.example", true),
            ("plain.example:5000", false),
            ("9.9.9.9", false),
            ("ghcr.io", false),
        ] {
            assert_eq!(policy.is_insecure(host), expected, "{host}");
        }
        let all = ConnectionPolicy { insecure: vec!["0.0.0.0/0".into(), "::/0".into()], ..ConnectionPolicy::default() };
        assert!(all.is_insecure("1.2.3.4") && all.is_insecure("[2001:db8::1]:443"));
        assert!(!ConnectionPolicy::default().is_insecure("localhost:5000"));
        for (host, expected) in
            [("localhost:5000", true), ("127.0.0.1", true), ("[::1]:5000", true), ("10.0.0.1", false)]
        {
            assert_eq!(is_loopback(host), expected, "{host}");
        }
    }

    #[test]
    fn the_hub_has_another_server() {
        for (host, server) in [("docker.io", "registry-1.docker.io"), ("ghcr.io", "ghcr.io"), ("reg:5000", "reg:5000")]
        {
            assert_eq!(server_of(host), server);
        }
    }
}
