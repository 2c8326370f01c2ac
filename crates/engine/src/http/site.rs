//! The URL of a site that `--verify` checks. The credentials and the query string may be secret, so they are used only
//! in requests, and never shown.

use base64::Engine as _;
use http::{HeaderValue, Uri};
use percent_encoding::{AsciiSet, CONTROLS, percent_decode_str, utf8_percent_encode};
use pinnace_core::text::grouped_as_met;

/// The maximum length of a site's URL, in bytes.
const LONGEST: usize = 4000;
/// The characters that a browser percent-encodes in a path or a query string.
const ENCODED: &AsciiSet = &CONTROLS.add(b' ').add(b'"').add(b'<').add(b'>').add(b'`');

#[derive(Clone)]
pub struct Site {
    /// The URL without credentials and query string, which is safe to show and to store.
    pub name: String,
    /// The URL to request. It includes the query string, but not the credentials.
    pub(crate) uri: Uri,
    pub(crate) login: Option<HeaderValue>,
    /// True if the site returned a non-empty page before the deploy.
    pub(crate) had_page: bool,
}

impl Site {
    /// Parses an HTTP or HTTPS URL, which may include credentials.
    ///
    /// # Errors
    ///
    /// Describes what is wrong with the URL, without quoting any part of it.
    pub fn read(text: &str) -> Result<Self, String> {
        if text.len() > LONGEST {
            return Err(format!("it has more than {LONGEST} bytes"));
        }
        let (scheme, rest) = text.trim().split_once("://").unwrap_or_default();
        let scheme = scheme.to_ascii_lowercase();
        if scheme != "http" && scheme != "https" {
            return Err("it does not begin with `http://` or `https://`".to_owned());
        }
        let (authority, target) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
        let (login, host) = authority.rsplit_once('@').map_or((None, authority), |(login, host)| (Some(login), host));
        let port = host.rsplit(']').next().unwrap_or(host).split_once(':').map(|(_, port)| port);
        // Detect an unencoded `/`, `?` or `#` in a password. The user name would be parsed as the host, and the rest of
        // the password as the path.
        let is_cut = login.is_none()
            && port.is_some()
            && target.replace("/@", "").split('=').next().is_some_and(|rest| rest.contains('@'));
        if is_cut || port.is_some_and(|port| port.parse::<u16>().is_err()) {
            return Err(
                "its port is not a number, or its password has characters that need percent-encoding".to_owned()
            );
        }
        let target = utf8_percent_encode(target.split('#').next().unwrap_or_default(), ENCODED).to_string();
        let target = format!("/{}", target.strip_prefix('/').unwrap_or(&target));
        let uri = format!("{scheme}://{host}{target}").parse::<Uri>().ok();
        let uri = uri.filter(|uri| uri.host().is_some_and(|host| !host.is_empty())).ok_or("it has no valid host")?;
        Ok(Self {
            name: format!("{scheme}://{host}{}", uri.path()),
            uri,
            login: login.and_then(basic),
            had_page: false,
        })
    }

    /// Returns the site that a `Location` header redirects to. The credentials are kept only for the same server, or
    /// for HTTPS on the default port of the same host.
    pub(crate) fn redirected(&self, location: &HeaderValue) -> Option<Self> {
        let next = Self::read(&super::location::join(&self.uri, location)?.to_string()).ok()?;
        let is_same_server = next.uri.scheme() == self.uri.scheme() && next.uri.port() == self.uri.port();
        let is_upgrade = next.uri.scheme_str() == Some("https") && next.uri.port().is_none();
        let keeps_login = self.has_host_of(&next) && (is_same_server || is_upgrade);
        Some(Self { login: self.login.clone().filter(|_| keeps_login), ..next })
    }

    pub(crate) fn has_host_of(&self, other: &Self) -> bool {
        self.uri.host().zip(other.uri.host()).is_some_and(|(own, other)| own.eq_ignore_ascii_case(other))
    }
}

fn basic(login: &str) -> Option<HeaderValue> {
    let mut plain: Vec<u8> = percent_decode_str(login).collect();
    plain.extend((!login.contains(':')).then_some(b':'));
    let mut value =
        HeaderValue::try_from(format!("Basic {}", base64::engine::general_purpose::STANDARD.encode(plain))).ok()?;
    value.set_sensitive(true);
    Some(value)
}

/// Sites that share a displayed name, because their URLs differ only in the credentials or the query string.
#[derive(Clone)]
pub struct NamedSites {
    pub name: String,
    pub(crate) sites: Vec<Site>,
}

impl NamedSites {
    pub fn of(sites: Vec<Site>) -> Vec<Self> {
        let by_name = grouped_as_met(sites.into_iter().map(|site| (site.name.clone(), site)));
        by_name.into_iter().map(|(name, sites)| Self { name, sites }).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_follows_a_redirect_only_to_its_own_server() {
        for (from, location, name, keeps_login) in [
            ("http://ci:pw@a/up", "/login?next=hidden", "http://a/login", true),
            ("http://ci:pw@a:8080/up", "https://A/up", "https://a/up", true),
            ("https://ci:pw@a/up", "http://a/up", "http://a/up", false),
            ("https://ci:pw@a/up", "https://a:8443/up", "https://a:8443/up", false),
            ("https://ci:pw@a/up", "https://hidden@b/up", "https://b/up", false),
        ] {
            let next = Site::read(from).unwrap().redirected(&HeaderValue::from_static(location)).unwrap();
            assert_eq!((next.name.as_str(), next.login.is_some()), (name, keeps_login), "{from} {location}");
        }
    }

    #[test]
    fn only_a_request_has_the_secrets() {
        for (text, name, asked, login) in [
            ("HTTPS://shop.example", "https://shop.example/", "/", None),
            ("http://[::1]:80?token=hidden#top", "http://[::1]:80/", "/?token=hidden", None),
            ("http://ci:hidden%2F@a:81/up?x", "http://a:81/up", "/up?x", Some("Basic Y2k6aGlkZGVuLw==")),
            ("http://hidden@a/é b", "http://a/%C3%A9%20b", "/%C3%A9%20b", Some("Basic aGlkZGVuOg==")),
            ("http://a:81/@me?to=x@y", "http://a:81/@me", "/@me?to=x@y", None),
        ] {
            let site = Site::read(text).unwrap();
            assert_eq!((site.name.as_str(), site.uri.path_and_query().unwrap().as_str()), (name, asked));
            assert_eq!(site.login.as_ref().map(|login| login.to_str().unwrap()), login);
        }
        let long = format!("http://a/?{}", "hidden".repeat(700));
        for text in [
            "hidden",
            "ftp://hidden",
            "http://",
            "http://hidden@",
            "http://ci:hid/den@a",
            "http://ci:1/hidden@a",
            "http://a b",
            &long,
        ] {
            assert!(Site::read(text).is_err_and(|why| !why.contains("hid")), "{text}");
        }
    }
}
