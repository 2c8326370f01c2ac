//! Lists the tags of a repository, page by page (OCI distribution-spec, "Listing Tags").

use std::collections::HashSet;
use std::time::Duration;

use ::http::{HeaderMap, Method, StatusCode, Uri, header};
use pinnace_core::image::registry::{LookupError, Tags};
use pinnace_core::reference::ImageRef;
use serde::Deserialize;
use tokio::time::Instant;

use super::RegistryClientInner;
use super::error::web_page;
use crate::http::location::join;

/// The number of tags requested per page. Registries may return fewer.
const PAGE: usize = 1000;
/// A registry that limits its pages does so at a multiple of this number.
const PAGE_STEP: usize = 50;
/// The maximum number of pages that are read. It allows for Quay, which serves only 100 tags per page.
const PAGES: usize = NAMES / 100 + 1;
/// The maximum number of tags that are kept for a repository.
const NAMES: usize = 20_000;
/// The time budget for listing a repository's tags. After it, no further page is requested.
const LONGEST: Duration = Duration::from_secs(30);
/// The maximum size of a page, in bytes. It is large because some registries return all tags at once.
const MOST: usize = 16 << 20;

#[derive(Deserialize)]
struct TagPage {
    /// This is optional because registries send `null` for a repository without tags.
    #[serde(default)]
    tags: Option<Vec<String>>,
}

impl RegistryClientInner {
    /// Reads all pages of a repository's tags. Each page waits for a free slot again, so that a long list does not
    /// delay other requests.
    ///
    /// If a later page fails or a limit is reached, returns the tags read so far with `cut` set.
    pub(super) async fn list(&self, image: &ImageRef) -> Result<Tags, LookupError> {
        let mut next = Some(self.uri(image, &format!("tags/list?n={PAGE}")).await?);
        let (mut asked, since) = (HashSet::new(), Instant::now());
        let (mut known, mut sends_links) = (HashSet::new(), false);
        let mut tags = Tags::default();
        while let Some(uri) = next.take() {
            // Stop if there are too many pages, if they are too slow, or if the registry links to the same page again.
            if asked.len() == PAGES || since.elapsed() > LONGEST || !asked.insert(uri.clone()) {
                return Ok(Tags { cut: true, ..tags });
            }
            let (page, headers) = match self.page(image, &uri).await {
                Ok(page) => page,
                // Fail only if nothing was read. A partial list is still useful, and is marked as incomplete.
                Err(why) if tags.names.is_empty() => return Err(why),
                Err(_) => return Ok(Tags { cut: true, ..tags }),
            };
            let listed = page.tags.unwrap_or_default();
            let (before, some) = (tags.names.len(), !listed.is_empty());
            let may_be_full = listed.len().is_multiple_of(PAGE_STEP);
            sends_links |= headers.contains_key(header::LINK);
            for name in listed {
                // A name that is not a valid tag cannot be requested either.
                if ImageRef::parse(&format!("a:{name}")).is_ok_and(|image| image.digest.is_none())
                    && known.insert(name.clone())
                {
                    tags.names.push(name);
                }
            }
            next = after(&uri, &headers, &mut tags.cut);
            // The `Link` header is optional.
            if !sends_links
                && may_be_full
                && let Some(last) = tags.names[before..].last()
            {
                next = Some(self.uri(image, &format!("tags/list?n={PAGE}&last={last}")).await?);
            }
            if tags.names.len() > NAMES || (some && tags.names.len() == before && next.is_some()) {
                tags.names.truncate(NAMES);
                return Ok(Tags { cut: true, ..tags });
            }
        }
        Ok(tags)
    }

    async fn page(&self, image: &ImageRef, uri: &Uri) -> Result<(TagPage, HeaderMap), LookupError> {
        let get = |uri: Uri| async move {
            let opened = self.open(image, Method::GET, uri, "application/json").await?;
            Ok::<_, LookupError>(opened.whole(MOST).await?)
        };
        let asking = async {
            let answer = get(uri.clone()).await?;
            if answer.status == StatusCode::BAD_REQUEST && uri.query() == Some(&*format!("n={PAGE}")) {
                // The registry refuses the page size (distribution: `PAGINATION_NUMBER_INVALID`): let it choose.
                return get(self.uri(image, "tags/list").await?).await;
            }
            Ok(answer)
        };
        let answer = self.take_turn(&image.host, asking).await?;
        if answer.status != StatusCode::OK {
            return Err(self.refusal_from(uri, answer.status, &answer.body).await);
        }
        if let Some(why) = web_page(&answer.headers, &answer.body) {
            return Err(why);
        }
        let page = serde_json::from_slice(&answer.body);
        let page =
            page.map_err(|_| LookupError::Other(format!("{} did not answer with a list of tags", image.host)))?;
        Ok((page, answer.headers))
    }
}

/// Returns the URL of the next page from the `Link` header. Sets `cut` if the link is invalid or points to another
/// host.
///
/// Only the link's path and query are used, because a registry behind a proxy writes the scheme that it sees itself.
fn after(from: &Uri, headers: &HeaderMap, cut: &mut bool) -> Option<Uri> {
    let links = headers.get_all(header::LINK).iter().map(|value| value.to_str().map_or(Err(()), next_of));
    let to = match links.collect::<Result<Vec<_>, ()>>() {
        Ok(links) => links.into_iter().flatten().next()?.parse().ok().and_then(|link| join(from, &link)),
        Err(()) => None,
    };
    let here = to.filter(|to| to.host() == from.host() && to.port_u16() == from.port_u16());
    let Some(to) = here else {
        *cut = true;
        return None;
    };
    let mut parts = from.clone().into_parts();
    parts.path_and_query = to.into_parts().path_and_query;
    Uri::from_parts(parts).ok()
}

/// Returns the URL of `<…>; rel="next"` in a `Link` header (RFC 8288), or `None` if there is no such link. A malformed
/// header is an error, because it may have been meant to name the next page.
pub(super) fn next_of(links: &str) -> Result<Option<String>, ()> {
    let mut rest = links;
    if !rest.trim().is_empty() && !rest.contains('<') {
        return Err(());
    }
    while let Some((_, tail)) = rest.split_once('<') {
        let (address, tail) = tail.split_once('>').ok_or(())?;
        let (params, more) = tail.split_at(tail.find('<').unwrap_or(tail.len()));
        let is_next = params.split([';', ',']).any(|param| {
            let (key, value) = param.split_once('=').unwrap_or_default();
            let value = value.trim().trim_matches('"');
            key.trim().eq_ignore_ascii_case("rel")
                && value.split_whitespace().any(|word| word.eq_ignore_ascii_case("next"))
        });
        if is_next {
            return Ok(Some(address.trim().to_owned()));
        }
        rest = more;
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links() {
        for (links, next) in [
            (r#"</v2/a/tags/list?n=2&last=b>; rel="next""#, Ok(Some("/v2/a/tags/list?n=2&last=b"))),
            ("</x>; rel=next", Ok(Some("/x"))),
            ("</x>;title=\"a\"; REL=\"prev next\"", Ok(Some("/x"))),
            (r#"</a>; rel="first", </b,c>; rel="next", </d>; rel="last""#, Ok(Some("/b,c"))),
            (r#"</a>; rel="first""#, Ok(None)),
            ("/a; rel=next", Err(())),
            ("</a; rel=next", Err(())),
            ("", Ok(None)),
        ] {
            assert_eq!(next_of(links), next.map(|next| next.map(str::to_owned)), "{links}");
        }
    }

    #[test]
    fn the_next_page_is_at_the_same_host() {
        let from: Uri = "https://reg:5000/v2/a/tags/list?n=1".parse().unwrap();
        for (link, to) in [
            ("/v2/a/tags/list?last=x", Some("https://reg:5000/v2/a/tags/list?last=x")),
            ("list?last=x", Some("https://reg:5000/v2/a/tags/list?last=x")),
            ("https://reg:5000/v2/a?p=2", Some("https://reg:5000/v2/a?p=2")),
            ("http://reg:5000/v2/a?p=2", Some("https://reg:5000/v2/a?p=2")),
            ("https://reg/v2/a?p=2", None),
            ("https://evil/v2/a?p=2", None),
        ] {
            let headers = [(header::LINK, format!("<{link}>; rel=next").parse().unwrap())].into_iter().collect();
            let mut cut = false;
            assert_eq!(after(&from, &headers, &mut cut).map(|uri| uri.to_string()).as_deref(), to, "{link}");
            assert_eq!(cut, to.is_none());
        }
        let mut cut = false;
        assert_eq!((after(&from, &HeaderMap::new(), &mut cut), cut), (None, false));
    }

    use crate::registry::test_server::*;
    use crate::registry::*;

    fn page(names: &[String]) -> ScriptedReply {
        status(200).body(serde_json::json!({"name": "a/pg", "tags": names}).to_string())
    }

    fn query(came: &ReceivedRequest, key: &str) -> Option<String> {
        let query = came.path.split_once('?')?.1;
        query.split('&').find_map(|pair| pair.strip_prefix(&format!("{key}="))).map(str::to_owned)
    }

    #[tokio::test]
    async fn pages_follow_one_another() {
        let all: Vec<String> = (0..250).map(|nth| format!("1.{nth:03}")).collect();
        let names = all.clone();
        for form in ["/v2/a/pg/tags/list?n=100&last=", "http://reg.example/v2/a/pg/tags/list?last=", "list?n=100&last="]
        {
            let names = names.clone();
            let fake = Fake::new(move |came| {
                let from = query(came, "last").map_or(0, |last| names.iter().position(|it| *it == last).unwrap() + 1);
                let to = names.len().min(from + 100);
                let reply = page(&names[from..to]);
                if to == names.len() {
                    reply
                } else {
                    reply.with("link", format!("<{form}{}>; rel=\"next\"", names[to - 1]))
                }
            });
            let registry = fake.registry(CredentialStore::default());
            let repository = image("reg.example/a/pg:17");
            let (one, two) = tokio::join!(registry.tags(&repository), registry.tags(&repository));
            assert_eq!(one, Ok(Tags { names: all.clone(), cut: false, ..Tags::default() }), "{form}");
            assert_eq!(two, one);
            let asked = fake.lines();
            assert_eq!(asked.len(), 3, "two that ask at once ask once: {asked:?}");
            assert_eq!(asked[0], "GET https://reg.example/v2/a/pg/tags/list?n=1000");
            assert!(asked.iter().all(|line| line.starts_with("GET https://reg.example/")), "{asked:?}");
        }
    }

    #[tokio::test]
    async fn a_full_page_without_a_link_is_followed_by_the_next() {
        for (count, size, knows_last, requests) in
            [(250, 100, true, 4), (1001, 1000, true, 2), (100, 100, false, 2), (7, 100, true, 1)]
        {
            let all: Vec<String> = (0..count).map(|nth| format!("1.{nth:04}")).collect();
            let names = all.clone();
            let fake = Fake::new(move |came| {
                let last = query(came, "last").filter(|_| knows_last);
                let from = last.map_or(0, |last| names.partition_point(|name| *name <= last));
                page(&names[from..names.len().min(from + size)])
            });
            let tags = fake.registry(CredentialStore::default()).tags(&image("reg.example/a/pg:17")).await;
            assert_eq!((tags, fake.lines().len()), (Ok(Tags { names: all, ..Tags::default() }), requests));
        }
    }

    #[tokio::test]
    async fn what_is_listed_and_no_tag_is_left_out() {
        let fake = Fake::new(|_| {
            page(&["1".into(), "1".into(), "a b".into(), "\u{1b}[31m".into(), "x@y".into(), "v2_".into()])
        });
        let tags = fake.registry(CredentialStore::default()).tags(&image("reg.example/pg")).await.unwrap();
        assert_eq!(tags, Tags { names: vec!["1".into(), "v2_".into()], cut: false, ..Tags::default() });
        for empty in [r#"{"name":"a","tags":null}"#, r#"{"name":"a"}"#, r#"{"tags":[]}"#] {
            let registry = Fake::new(move |_| status(200).body(empty)).registry(CredentialStore::default());
            assert_eq!(registry.tags(&image("reg.example/pg")).await, Ok(Tags::default()));
        }
    }

    #[tokio::test]
    async fn lists_without_end_have_one() {
        let next = |to: String| move |reply: ScriptedReply| reply.with("link", format!("<{to}>; rel=next"));
        // The same page every time, at the same URL.
        let same = Fake::new(move |_| next("/v2/pg/tags/list?n=1000".to_owned())(page(&["a".into()])));
        // The same page at a different URL each time.
        let count = Arc::new(std::sync::atomic::AtomicUsize::new(0));
        let nth = move || count.fetch_add(1, std::sync::atomic::Ordering::SeqCst);
        let turn = nth.clone();
        let moving = Fake::new(move |_| next(format!("/v2/pg/tags/list?last={}", turn()))(page(&["a".into()])));
        for (fake, asked) in [(same, 1), (moving, 2)] {
            let tags = fake.registry(CredentialStore::default()).tags(&image("reg.example/pg")).await.unwrap();
            assert_eq!((tags.names, tags.cut, fake.lines().len()), (vec!["a".to_owned()], true, asked));
        }
        // Empty pages, each with a link to another one.
        let turn = nth.clone();
        let empty = Fake::new(move |_| next(format!("/v2/pg/tags/list?next={}", turn()))(page(&[])));
        let tags = empty.registry(CredentialStore::default()).tags(&image("reg.example/pg")).await.unwrap();
        assert_eq!((tags.names.len(), tags.cut, empty.lines().len()), (0, true, 201));
        // More names than the limit.
        let many = Fake::new(|_| page(&(0..20_500).map(|nth| format!("t{nth}")).collect::<Vec<_>>()));
        let tags = many.registry(CredentialStore::default()).tags(&image("reg.example/pg")).await.unwrap();
        assert_eq!((tags.names.len(), tags.cut), (20_000, true));
    }

    #[tokio::test(start_paused = true)]
    async fn slow_pages_without_end_have_one() {
        let count = std::sync::atomic::AtomicUsize::new(0);
        let fake = Fake::new(move |_| {
            let nth = count.fetch_add(1, std::sync::atomic::Ordering::SeqCst);
            let reply = page(&[format!("t{nth}")]).with("link", format!("</v2/pg/tags/list?last={nth}>; rel=next"));
            ScriptedReply { after: Duration::from_secs(9), ..reply }
        });
        let tags = fake.registry(CredentialStore::default()).tags(&image("reg.example/pg")).await.unwrap();
        assert_eq!((tags.names.len(), tags.cut), (4, true));
    }

    #[tokio::test]
    async fn a_page_elsewhere_or_broken_is_told() {
        let elsewhere = Fake::new(|_| page(&["a".into()]).with("link", "<https://other.example/v2/pg>; rel=next"));
        let broken = Fake::new(|came| match query(came, "last") {
            None => page(&["a".into()]).with("link", "</v2/pg/tags/list?last=a>; rel=next"),
            Some(_) => status(503),
        });
        let malformed = Fake::new(|_| page(&["a".into()]).with("link", "/v2/pg/tags/list?last=a; rel=next"));
        for (fake, asked) in [(elsewhere, 1), (malformed, 1), (broken, 2)] {
            let tags = fake.registry(CredentialStore::default()).tags(&image("reg.example/pg")).await.unwrap();
            assert_eq!((tags.names, tags.cut, fake.lines().len()), (vec!["a".to_owned()], true, asked));
        }
        for (reply, why) in [
            (status(404), LookupError::NotFound),
            (status(403), answered(403, "")),
            (status(200).with("content-type", "text/html").body("<html>"), LookupError::WebPage("text/html".into())),
            (status(200).body("<html>"), LookupError::Other("reg.example did not answer with a list of tags".into())),
        ] {
            let registry = Fake::new(move |_| reply.clone()).registry(CredentialStore::default());
            assert_eq!(registry.tags(&image("reg.example/pg")).await, Err(why));
        }
    }

    #[tokio::test]
    async fn a_registry_that_takes_no_such_page_is_asked_without() {
        let fake = Fake::new(|came| if query(came, "n").is_some() { status(400) } else { page(&["a".into()]) });
        let tags = fake.registry(CredentialStore::default()).tags(&image("10.0.0.1:5000/pg")).await.unwrap();
        assert_eq!(tags, Tags { names: vec!["a".into()], cut: false, ..Tags::default() });
    }

    #[tokio::test]
    async fn small_pages_do_not_cut_a_list() {
        let fake = Fake::new(|came| {
            let page: usize = came.path.split_once("page=").map_or(0, |(_, page)| page.parse().unwrap());
            let names: Vec<String> = (0..100).map(|nth| format!("{page}.{nth}")).collect();
            let answer = status(200).body(serde_json::json!({ "tags": names }).to_string());
            if page < 59 {
                answer.with("link", format!("</v2/a/tags/list?page={}>; rel=\"next\"", page + 1))
            } else {
                answer
            }
        });
        let tags = fake.registry(CredentialStore::default()).tags(&image("r.example/a")).await.unwrap();
        assert_eq!((tags.names.len(), tags.cut), (6000, false));
    }
}
