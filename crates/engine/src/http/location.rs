//! The target of a redirect.

use http::{HeaderValue, Uri};

/// Resolves a `Location` header against the request's URL: an absolute URL, `//host/path`, an absolute or a relative
/// path.
///
/// `None` if it is no usable URL.
pub(crate) fn join(from: &Uri, location: &HeaderValue) -> Option<Uri> {
    let (location, scheme, host) = (location.to_str().ok()?, from.scheme_str()?, from.authority()?);
    let location = location.split('#').next()?;
    let text = if location.starts_with("http://") || location.starts_with("https://") {
        location.to_owned()
    } else if let Some(rest) = location.strip_prefix("//") {
        format!("{scheme}://{rest}")
    } else if location.starts_with('/') {
        format!("{scheme}://{host}{location}")
    } else {
        let folder = from.path().rsplit_once('/').map_or("", |(folder, _)| folder);
        format!("{scheme}://{host}{folder}/{location}")
    };
    text.parse().ok().filter(|uri: &Uri| uri.authority().is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn redirects_lead_somewhere() {
        let from: Uri = "https://reg:5000/v2/a/blobs/x?y=1".parse().unwrap();
        for (location, to) in [
            ("https://cdn/x?sig=1", Some("https://cdn/x?sig=1")),
            ("//cdn/x#part", Some("https://cdn/x")),
            ("/other", Some("https://reg:5000/other")),
            ("z", Some("https://reg:5000/v2/a/blobs/z")),
            ("https://", None),
            ("http://a b/", None),
        ] {
            let joined = join(&from, &HeaderValue::from_static(location));
            assert_eq!(joined.map(|uri| uri.to_string()).as_deref(), to, "{location}");
        }
    }
}
