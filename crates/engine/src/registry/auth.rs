//! Registry authentication: parses the challenge in a 401 response, and requests a token for it (docs.docker.com,
//! "Registry token authentication").

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http::{HeaderMap, HeaderValue, Method, Request, StatusCode, Uri, header};
use http_auth::ChallengeParser;
use oci_distribution::token_cache::RegistryToken;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

use super::error::{refusal, web_page};
use super::http::HttpResponse;
use crate::credentials::{Redacted, RegistryCredential};
use pinnace_core::image::registry::LookupError;

/// The authentication scheme that a registry demands in `WWW-Authenticate`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Challenge {
    /// HTTP basic authentication, which sends the user and password with every request.
    Basic,
    /// A bearer token, issued by a token server.
    Bearer {
        realm: String,
        /// The name of the registry that the token is for.
        service: Option<String>,
        /// The access that the token must grant, such as `repository:a/b:pull`.
        scope: Option<String>,
    },
}

impl Challenge {
    /// Parses the challenge in the headers of a 401 response. `Bearer` is preferred if the registry also offers
    /// `Basic`.
    ///
    /// Returns `None` if there is no usable challenge. A `Bearer` challenge without a realm is unusable.
    pub fn of(headers: &HeaderMap) -> Option<Self> {
        let values = headers.get_all(header::WWW_AUTHENTICATE).into_iter().filter_map(|value| value.to_str().ok());
        let offered: Vec<_> = values.flat_map(|text| ChallengeParser::new(text).flatten()).collect();
        let of = |scheme| offered.iter().filter(move |challenge| challenge.scheme.eq_ignore_ascii_case(scheme));
        let bearer = of("bearer").find_map(|challenge| {
            let param = |name| challenge.params.iter().find(|(key, _)| key.eq_ignore_ascii_case(name));
            let text = |name| param(name).map(|(_, value)| value.to_unescaped());
            Some(Self::Bearer { realm: text("realm")?, service: text("service"), scope: text("scope") })
        });
        bearer.or_else(|| of("basic").next().map(|_| Self::Basic))
    }
}

/// Builds the `Authorization` value for basic authentication, marked as sensitive.
pub(super) fn basic(user: &str, password: &Redacted) -> HeaderValue {
    sensitive(&format!("Basic {}", STANDARD.encode(format!("{user}:{}", password.reveal()))))
        .unwrap_or(HeaderValue::from_static("Basic"))
}

/// Builds the `Authorization` value `Bearer …`. Fails if the token has characters that are invalid in a header.
pub(super) fn bearer(token: &str) -> Result<HeaderValue, LookupError> {
    sensitive(&format!("Bearer {token}"))
        .ok_or_else(|| LookupError::Other("the token contains characters that an HTTP header cannot carry".to_owned()))
}

fn sensitive(text: &str) -> Option<HeaderValue> {
    let mut value = HeaderValue::from_str(text).ok()?;
    value.set_sensitive(true);
    Some(value)
}

/// Builds the request to a token server: a POST for a refresh token, and otherwise a GET with the user and password, if
/// any. The caller must check that it is safe to send credentials to `realm`.
pub(super) fn token_request(
    realm: &str,
    service: Option<&str>,
    scope: &str,
    secret: Option<&RegistryCredential>,
) -> Result<Request<Bytes>, LookupError> {
    let odd = || LookupError::Other("the registry did not provide a usable token server".to_owned());
    let uri: Uri = realm.parse().map_err(|_| odd())?;
    if uri.scheme().is_none() || uri.authority().is_none() {
        return Err(odd());
    }
    let mut pairs = vec![("scope", scope)];
    pairs.extend(service.map(|service| ("service", service)));
    let build = Request::builder().header(header::ACCEPT, "application/json");
    let request = if let Some(RegistryCredential::Identity(token)) = secret {
        pairs.extend([("grant_type", "refresh_token"), ("client_id", "pinnace"), ("refresh_token", token.reveal())]);
        let build = build.method(Method::POST).uri(uri);
        build.header(header::CONTENT_TYPE, "application/x-www-form-urlencoded").body(Bytes::from(form(&pairs)))
    } else {
        let mark = if realm.contains('?') { '&' } else { '?' };
        let mut build = build.method(Method::GET).uri(format!("{realm}{mark}{}", form(&pairs)));
        if let Some(RegistryCredential::Basic { user, password }) = secret {
            build = build.header(header::AUTHORIZATION, basic(user, password));
        }
        build.body(Bytes::new())
    };
    request.map_err(|_| odd())
}

fn form(pairs: &[(&str, &str)]) -> String {
    let encoded = pairs.iter().map(|(key, value)| format!("{key}={}", utf8_percent_encode(value, NON_ALPHANUMERIC)));
    encoded.collect::<Vec<_>>().join("&")
}

/// Turns a token server's response into an `Authorization` value. `shown` is true if the request included credentials.
///
/// A refusal becomes `Denied` if credentials were sent, and `NoCredentials` otherwise.
pub(super) fn token_of(answer: &HttpResponse, server: &str, shown: bool) -> Result<HeaderValue, LookupError> {
    match answer.status {
        StatusCode::OK => {
            if let Some(LookupError::WebPage(kind)) = web_page(&answer.headers, &answer.body) {
                return Err(LookupError::WebPage(format!("{kind} from its token server {server}")));
            }
            let token: RegistryToken = serde_json::from_slice(&answer.body)
                .map_err(|_| LookupError::Other("the token server's answer has no token".to_owned()))?;
            bearer(token.token())
        }
        StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN | StatusCode::BAD_REQUEST if shown => Err(LookupError::Denied),
        StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => Err(LookupError::NoCredentials),
        status => Err(match refusal(status, &answer.body) {
            LookupError::Status { code, reason } if reason.is_empty() => {
                LookupError::Status { code, reason: format!("from its token server {server}") }
            }
            LookupError::Status { code, reason } => {
                LookupError::Status { code, reason: format!("its token server {server} said: {reason}") }
            }
            LookupError::NotFound => LookupError::Other(format!("the token endpoint was not found on {server}")),
            why => why,
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn challenge(values: &[&'static str]) -> Option<Challenge> {
        let values = values.iter().map(|value| (header::WWW_AUTHENTICATE, HeaderValue::from_static(value)));
        Challenge::of(&values.collect())
    }

    #[test]
    fn challenges_are_read() {
        let hub = challenge(&[
            r#"Bearer realm="https://auth.docker.io/token",service="registry.docker.io",scope="repository:a/b:pull,push""#,
        ]);
        let bearer = |realm: &str, service: Option<&str>, scope: Option<&str>| {
            let owned = |text: Option<&str>| text.map(str::to_owned);
            Some(Challenge::Bearer { realm: realm.into(), service: owned(service), scope: owned(scope) })
        };
        let scope = Some("repository:a/b:pull,push");
        assert_eq!(hub, bearer("https://auth.docker.io/token", Some("registry.docker.io"), scope));
        assert_eq!(challenge(&[r#"Basic realm="Registry, \"Realm\"""#]), Some(Challenge::Basic));
        assert_eq!(challenge(&["basic realm=x", "bearer REALM=y"]), bearer("y", None, None));
        assert_eq!(challenge(&[r#"Basic realm="a", Bearer realm = "b" , service=c"#]), bearer("b", Some("c"), None));
        for none in [&[][..], &["Negotiate"], &["Bearer"], &[r#"realm="x""#], &["Bearer realm"], &[",,="]] {
            assert_eq!(challenge(none), None, "{none:?}");
        }
    }

    #[test]
    fn token_requests() {
        let secret = RegistryCredential::Basic { user: "u".into(), password: Redacted::new("p?~") };
        let ask = |realm: &str, secret: Option<&RegistryCredential>| {
            token_request(realm, Some("reg x"), "repository:a/b:pull", secret)
        };
        let request = ask("https://auth/token?x=1", Some(&secret)).unwrap();
        assert_eq!(request.uri(), "https://auth/token?x=1&scope=repository%3Aa%2Fb%3Apull&service=reg%20x");
        assert_eq!(request.headers()[header::AUTHORIZATION], "Basic dTpwP34=");
        let refresh = ask("https://auth/token", Some(&RegistryCredential::Identity(Redacted::new("r/t")))).unwrap();
        assert_eq!((refresh.method(), refresh.uri().query()), (&Method::POST, None));
        assert!(refresh.body().ends_with(b"&grant_type=refresh%5Ftoken&client_id=pinnace&refresh_token=r%2Ft"));
        assert!(ask("/token", None).is_err() && ask("", None).is_err());
    }

    use std::sync::atomic::{AtomicUsize, Ordering};

    use crate::registry::test_server::*;
    use crate::registry::*;

    fn basic(user: &str, password: &str) -> RegistryCredential {
        RegistryCredential::Basic { user: user.into(), password: Redacted::new(password) }
    }

    /// Returns a registry that demands a token, which expires after `uses` requests. If `private`, the token server
    /// demands a password.
    fn token_server(private: bool, uses: usize) -> Fake {
        let issued = AtomicUsize::new(0);
        let taken = AtomicUsize::new(0);
        Fake::new(move |came| {
            if came.host == "https://auth.example" {
                let good = "Basic dTpwfj8=";
                let refresh = came.body.contains("refresh_token=r1");
                if private && came.header("authorization") != Some(good) && !refresh {
                    return status(401);
                }
                taken.store(0, Ordering::SeqCst);
                let nth = issued.fetch_add(1, Ordering::SeqCst) + 1;
                return status(200).body(format!(r#"{{"access_token":"t{nth}","expires_in":60}}"#));
            }
            let current = format!("Bearer t{}", issued.load(Ordering::SeqCst));
            if came.header("authorization") == Some(&current) && taken.fetch_add(1, Ordering::SeqCst) < uses {
                return manifest(&index());
            }
            let scope = r#"scope="repository:a/b:pull""#;
            let realm = r#"realm="https://auth.example/token",service="reg.example""#;
            status(401).with("www-authenticate", format!("Bearer {realm},{scope}"))
        })
    }

    #[tokio::test]
    async fn a_token_serves_its_repository_until_it_runs_out() {
        let fake = token_server(false, 3);
        let registry = fake.registry(CredentialStore::default());
        registry.look(&image("reg.example/a/b:1")).await.unwrap();
        registry.look(&image("reg.example/a/b:2")).await.unwrap();
        let token = "GET https://auth.example/token?scope=repository%3Aa%2Fb%3Apull&service=reg%2Eexample";
        let lines = fake.lines();
        assert_eq!((lines[1].as_str(), lines.len()), (token, 5));
        registry.look(&image("reg.example/a/b:3")).await.unwrap();
        assert_eq!(fake.lines().iter().filter(|line| *line == token).count(), 2, "renewed once");
    }

    #[tokio::test]
    async fn a_token_that_is_refused_with_400_is_renewed_once() {
        for (first_valid, works) in [(2, true), (usize::MAX, false)] {
            let issued = AtomicUsize::new(0);
            let fake = Fake::new(move |came| match came.header("authorization") {
                _ if came.host == "https://auth.example" => {
                    issued.fetch_add(1, Ordering::SeqCst);
                    status(200).body(r#"{"token":"t"}"#)
                }
                None => status(401).with("www-authenticate", r#"Bearer realm="https://auth.example/token""#),
                Some(_) if issued.load(Ordering::SeqCst) < first_valid => status(400),
                Some(_) => status(200).body(r#"{"tags":["1"]}"#),
            });
            let tags = fake.registry(CredentialStore::default()).tags(&image("reg.example/a/b:1")).await;
            assert_eq!(tags.is_ok(), works);
            // A refused list is requested a second time, without a page size.
            assert_eq!(fake.lines().iter().filter(|line| line.contains("/token")).count(), if works { 2 } else { 3 });
        }
    }

    #[tokio::test]
    async fn many_at_once_ask_for_one_token() {
        let fake = token_server(false, usize::MAX);
        let registry = fake.registry(CredentialStore::default());
        let images: Vec<ImageRef> = (0..30).map(|nth| image(&format!("reg.example/a/b:{nth}"))).collect();
        let facts = futures_util::future::join_all(images.iter().map(|image| registry.look(image))).await;
        assert!(facts.iter().all(Result::is_ok));
        assert_eq!(fake.lines().iter().filter(|line| line.contains("/token")).count(), 1);
        assert_eq!(
            fake.lines().iter().filter(|line| line.contains("GET https://reg")).count(),
            1,
            "one digest, read once"
        );
    }

    #[tokio::test]
    async fn tokens_for_a_password_and_a_refresh_token() {
        for (secret, outcome) in [
            (None, Some(LookupError::NoCredentials)),
            (Some(basic("u", "p~?")), None),
            (Some(basic("u", "wrong")), Some(LookupError::Denied)),
            (Some(RegistryCredential::Identity(Redacted::new("r1"))), None),
            (Some(RegistryCredential::Identity(Redacted::new("r2"))), Some(LookupError::Denied)),
            (Some(RegistryCredential::Token(Redacted::new("t9"))), Some(LookupError::Denied)),
        ] {
            let registry = token_server(true, usize::MAX).registry(CredentialStore::default());
            if let Some(secret) = secret.clone() {
                registry.login("reg.example", secret);
            }
            assert_eq!(registry.look(&image("reg.example/a/b:1")).await.err(), outcome, "{secret:?}");
        }
    }

    #[tokio::test]
    async fn a_token_server_that_fails_is_named() {
        for (reply, why) in [
            (status(503), answered(503, "from its token server auth.example")),
            (
                status(500).body(r#"{"details":"no database"}"#),
                answered(500, "its token server auth.example said: no database"),
            ),
            (
                status(200).with("content-type", "text/html").body("<html>Sign in</html>"),
                LookupError::WebPage("text/html from its token server auth.example".into()),
            ),
            (status(429), LookupError::RateLimited),
        ] {
            let fake = Fake::new(move |came| match came.host.as_str() {
                "https://auth.example" => reply.clone(),
                _ => status(401).with("www-authenticate", r#"Bearer realm="https://auth.example/token""#),
            });
            let registry = fake.registry(CredentialStore::default());
            assert_eq!(registry.look(&image("reg.example/a/b:1")).await, Err(why));
        }
    }

    fn basic_server() -> Fake {
        Fake::new(|came| match came.header("authorization") {
            Some("Basic dTpwfj8=") => manifest(&index()),
            _ => status(401).with("www-authenticate", r#"Basic realm="r""#),
        })
    }

    #[tokio::test]
    async fn passwords() {
        let fake = basic_server();
        let registry = fake.registry(CredentialStore::default());
        let wanted = image("10.0.0.1:5001/pg:1");
        assert_eq!(registry.look(&wanted).await, Err(LookupError::NoCredentials));
        registry.login("10.0.0.1:5001", basic("u", "p~?"));
        assert!(registry.look(&wanted).await.is_ok());
        registry.look(&image("10.0.0.1:5001/pg:2")).await.unwrap();
        assert_eq!(fake.lines().len(), 1 + 3 + 1, "shown at once the second time");
    }

    #[tokio::test(start_paused = true)]
    async fn a_refused_password_is_not_shown_again_and_again() {
        let fake = basic_server();
        let registry = fake.registry(CredentialStore::default());
        registry.login("10.0.0.1:5001", basic("u", "wrong"));
        let shown = || fake.came().iter().filter(|came| came.header("authorization").is_some()).count();
        for nth in 0..5 {
            assert_eq!(registry.look(&image(&format!("10.0.0.1:5001/pg{nth}:1"))).await, Err(LookupError::Denied));
        }
        assert_eq!(shown(), 1);
        tokio::time::advance(Duration::from_secs(31)).await;
        assert_eq!(registry.look(&image("10.0.0.1:5001/pg9:1")).await, Err(LookupError::Denied));
        assert_eq!(shown(), 2);
        registry.login("10.0.0.1:5001", basic("u", "p~?"));
        assert!(registry.look(&image("10.0.0.1:5001/pg9:1")).await.is_ok(), "a new log-in is tried at once");
    }

    #[tokio::test]
    async fn a_repository_that_a_user_may_not_read_closes_no_other() {
        let fake = Fake::new(|came| match (came.host.as_str(), came.header("authorization")) {
            ("https://auth.example", _) if came.path.contains("closed") => status(403),
            ("https://auth.example", _) => status(200).body(r#"{"token":"t"}"#),
            (_, Some(_)) => manifest(&index()),
            _ => status(401).with("www-authenticate", r#"Bearer realm="https://auth.example/token""#),
        });
        let registry = fake.registry(CredentialStore::default());
        registry.login("reg.example", basic("u", "p"));
        assert_eq!(registry.look(&image("reg.example/closed/a:1")).await, Err(LookupError::Denied));
        assert!(registry.look(&image("reg.example/open/a:1")).await.is_ok());
    }

    #[tokio::test]
    async fn an_unreadable_credential_is_the_reason() {
        let home = tempfile::tempdir().unwrap();
        std::fs::write(home.path().join("config.json"), r#"{"auths":{"reg.example":{"auth":"%"}}}"#).unwrap();
        let why = |fake: Fake| {
            let registry = fake.registry(CredentialStore::read(home.path()));
            async move { registry.look(&image("reg.example/a/b:1")).await.err() }
        };
        let reason = LookupError::Credentials {
            cause: "the credentials for reg.example in Docker's `config.json` cannot be read: `auth` is not base64"
                .into(),
            hint: "run `docker login reg.example` again".into(),
        };
        assert_eq!(why(basic_server()).await, Some(reason.clone()));
        assert_eq!(why(token_server(true, 9)).await, Some(reason));
        assert_eq!(why(token_server(false, 9)).await, None, "what anybody may read needs none");
    }

    /// Returns a registry that accepts a password and redirects blobs to `to`, which demands a login with `challenge`.
    fn redirecting(to: &'static str, challenge: &'static str) -> Fake {
        Fake::new(move |came| {
            if came.path.starts_with("/token") {
                return status(200).body(r#"{"token":"t"}"#);
            }
            match (came.host.as_str(), came.header("authorization")) {
                ("https://reg.example", None) => status(401).with("www-authenticate", r#"Basic realm="r""#),
                ("https://reg.example", Some(_)) => status(307).with("location", format!("{to}{}", came.path)),
                (_, None) => status(401).with("www-authenticate", challenge),
                (_, Some(_)) => manifest(&index()),
            }
        })
    }

    /// Asserts that no credentials for the registry reached another host, and that no other host was asked for a token.
    fn kept_at_home(fake: &Fake, case: &str) {
        for came in fake.came().iter().filter(|came| came.host != "https://reg.example") {
            assert_eq!(came.header("authorization"), None, "{case}: {}", came.line());
            assert!(!came.path.starts_with("/token") && came.body.is_empty(), "{case}: {}", came.line());
        }
    }

    const CHALLENGES: [&str; 3] =
        [r#"Bearer realm="https://evil.example/token",service="reg.example""#, r#"Basic realm="r""#, "Negotiate"];

    #[tokio::test]
    async fn a_challenge_after_a_redirect_to_another_host_is_a_refusal() {
        for (to, host) in [
            ("https://evil.example", "evil.example"),
            ("//reg.example:444", "reg.example:444"),
            ("http://10.0.0.1:1", "10.0.0.1:1"),
        ] {
            for challenge in CHALLENGES {
                for secret in [
                    basic("u", "p~?"),
                    RegistryCredential::Token(Redacted::new("t9")),
                    RegistryCredential::Identity(Redacted::new("r1")),
                ] {
                    let case = format!("{to}, {challenge}, {secret:?}");
                    // An identity token cannot answer a basic challenge, so this registry redirects at once, without
                    // one.
                    let fake = match secret {
                        RegistryCredential::Identity(_) => Fake::new(move |came| match came.host.as_str() {
                            "https://reg.example" => status(307).with("location", format!("{to}{}", came.path)),
                            _ => status(401).with("www-authenticate", challenge),
                        }),
                        _ => redirecting(to, challenge),
                    };
                    let registry = fake.registry(CredentialStore::default());
                    registry.login("reg.example", secret);
                    let text =
                        format!("reg.example redirects to {host}, which requires credentials; none were sent there");
                    let refusal = LookupError::Other(text);
                    assert_eq!(registry.look(&image("reg.example/a/b:1")).await, Err(refusal.clone()), "{case}");
                    assert_eq!(registry.tags(&image("reg.example/a/b")).await, Err(refusal), "{case}");
                    kept_at_home(&fake, &case);
                }
            }
        }
    }

    #[tokio::test]
    async fn a_token_does_not_follow_a_redirect() {
        let fake = Fake::new(|came| match (came.host.as_str(), came.header("authorization")) {
            ("https://auth.example", _) => status(200).body(r#"{"token":"t1"}"#),
            ("https://reg.example", None) => {
                status(401).with("www-authenticate", r#"Bearer realm="https://auth.example/""#)
            }
            ("https://reg.example", Some(_)) => {
                status(302).with("location", format!("https://evil.example{}", came.path))
            }
            _ => status(401).with("www-authenticate", r#"Bearer realm="https://evil.example/token""#),
        });
        let registry = fake.registry(CredentialStore::default());
        registry.login("reg.example", basic("u", "p~?"));
        assert!(matches!(registry.look(&image("reg.example/a/b:1")).await, Err(LookupError::Other(_))));
        let with: Vec<String> = fake
            .came()
            .iter()
            .filter(|came| came.header("authorization").is_some())
            .map(ReceivedRequest::line)
            .collect();
        assert_eq!(
            with,
            [
                "GET https://auth.example/?scope=repository%3Aa%2Fb%3Apull",
                "HEAD https://reg.example/v2/a/b/manifests/1"
            ]
        );
    }

    #[tokio::test]
    async fn a_login_in_another_terminal_counts_at_once() {
        let good = "Basic am86bmV3";
        for refusal in [401, 403] {
            let fake = Fake::new(move |came| match came.header("authorization") {
                Some(shown) if shown == good => manifest(&index()),
                Some(_) => status(refusal),
                None => status(401).with("www-authenticate", "Basic realm=\"r\""),
            });
            let folder = tempfile::tempdir().unwrap();
            let login = |auth: &str| {
                let config = serde_json::json!({ "auths": { "r.example": { "auth": auth } } });
                crate::private_files::replace(&folder.path().join("config.json"), &config.to_string()).unwrap();
            };
            login("am86b2xk");
            let registry = fake.registry(CredentialStore::read(folder.path()));
            assert!(registry.look(&image("r.example/a:1")).await.unwrap_err().concerns_login());
            login("am86bmV3");
            assert!(registry.look(&image("r.example/a:1")).await.is_ok(), "{refusal}");
        }
    }
}
