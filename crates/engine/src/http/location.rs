//! Resolves the target of an HTTP redirect.

use http::{HeaderValue, Uri};
use url::Url;

/// Resolves a `Location` header against the request's URL, as a browser does. Returns `None` unless the result is a
/// valid HTTP or HTTPS URL.
pub(crate) fn join(from: &Uri, location: &HeaderValue) -> Option<Uri> {
    let mut to = Url::parse(&from.to_string()).ok()?.join(str::from_utf8(location.as_bytes()).ok()?).ok()?;
    to.set_fragment(None);
    matches!(to.scheme(), "http" | "https").then(|| to.as_str().parse().ok())?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn redirects_lead_somewhere() {
        let from: Uri = "https://reg:5000/v2/a/blobs/x?y=1".parse().unwrap();
        for (location, to) in [
            ("https://cdn/x?sig=1", Some("https://cdn/x?sig=1")),
            ("HTTP://cdn/x", Some("http://cdn/x")),
            ("//cdn/x#part", Some("https://cdn/x")),
            ("/other", Some("https://reg:5000/other")),
            ("z", Some("https://reg:5000/v2/a/blobs/z")),
            ("./z", Some("https://reg:5000/v2/a/blobs/z")),
            ("../../z", Some("https://reg:5000/v2/z")),
            ("?y=2", Some("https://reg:5000/v2/a/blobs/x?y=2")),
            ("/a b", Some("https://reg:5000/a%20b")),
            ("https://", None),
            ("http://a b/", None),
            ("mailto:a@b", None),
        ] {
            let joined = join(&from, &HeaderValue::from_static(location));
            assert_eq!(joined.map(|uri| uri.to_string()).as_deref(), to, "{location}");
        }
    }
}
