//! The settings for connecting to registries: insecure registries, mirrors, proxies and limits.

use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegistryLimits {
    /// The timeout for DNS lookup and connecting together. The TLS handshake gets the same time again.
    pub connect: Duration,
    /// The timeout for one lookup, including all its requests and their bodies. The wait for a free slot does not
    /// count.
    pub call: Duration,
    /// The maximum number of concurrent lookups over HTTP/1.1. The limit is per registry, so that a hanging registry
    /// does not delay other registries.
    pub at_once: usize,
}

impl Default for RegistryLimits {
    fn default() -> Self {
        Self { connect: Duration::from_secs(2), call: Duration::from_secs(10), at_once: 8 }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConnectionPolicy {
    /// The registries whose certificates are not verified, and that may use plain HTTP. Each entry is `host`,
    /// `host:port` or a CIDR network, as in the engine's `/info`.
    pub insecure: Vec<String>,
    /// The mirrors of Docker Hub as `host[:port]`, in the order in which they are tried.
    pub mirrors: Vec<String>,
    pub proxies: super::Proxies,
    /// The file that lists the insecure registries that have ever accepted TLS. With `None`, the list lasts only for
    /// this process.
    pub with_tls: Option<PathBuf>,
    /// The folder that caches manifests and image configurations. With `None`, they are cached only in memory.
    pub cache: Option<PathBuf>,
    pub limits: RegistryLimits,
    /// The `User-Agent` of every request. An empty string means `pinnace/<version>`.
    pub user_agent: String,
}

/// The user's registry settings, which apply to all clusters.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RegistrySettings {
    /// Registries, as `host[:port]`, that may use plain HTTP even if the engine does not list them as insecure.
    pub plain_http: Vec<String>,
}

impl ConnectionPolicy {
    pub(crate) fn from_env() -> Self {
        Self { proxies: super::Proxies::from_env(), ..Self::default() }
    }

    /// Adds the engine's registry mirrors. A mirror with an `http` URL is also marked as insecure. A mirror whose URL
    /// has a path is skipped, so that only the engine uses it.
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

    /// True if a registry, given as `host[:port]`, is declared insecure.
    ///
    /// A name in the list must match exactly. A CIDR network matches every IP address within it, on any port, and
    /// `localhost` if the network contains the loopback address. Docker also resolves other names and matches their
    /// addresses (moby, `registry/config.go`), but pinnace does not let DNS decide whether a connection is secured.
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

/// Returns the server to connect to for a registry host. The two differ only for Docker Hub (distribution/reference).
pub(super) fn server_of(host: &str) -> &str {
    if host == "docker.io" { "registry-1.docker.io" } else { host }
}

/// True if a registry, given as `host[:port]`, is `localhost` or a loopback address.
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

/// True if a CIDR network contains the address. `None` if `network` is not valid CIDR notation.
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
