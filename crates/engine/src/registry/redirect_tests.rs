//! Tests that a registry's credentials are not leaked when the registry redirects to another host.

use crate::registry::test_server::*;
use crate::registry::*;

/// The requests that are redirected, each identified by a part of its path.
const REQUESTS: [&str; 6] =
    ["/manifests/1", "/manifests/sha256", "/blobs/CONFIG", "/blobs/LAYER", "/tags/list", "/token"];

/// The content of the registry: a manifest with its config and an empty layer.
struct Content {
    manifest: String,
    config: String,
    layer: Vec<u8>,
}

impl Content {
    fn new() -> Self {
        let (config, layer) = (r#"{"os":"linux","architecture":"amd64"}"#.to_owned(), vec![0; 1024]);
        let part = |kind: &str, bytes: &[u8]| {
            let kind = format!("application/vnd.oci.image.{kind}");
            serde_json::json!({"mediaType": kind, "digest": sha(bytes), "size": bytes.len()})
        };
        let manifest = serde_json::json!({"schemaVersion": 2,
            "mediaType": "application/vnd.oci.image.manifest.v1+json",
            "config": part("config.v1+json", config.as_bytes()), "layers": [part("layer.v1.tar", &layer)]});
        Self { manifest: manifest.to_string(), config, layer }
    }

    /// True if `path` contains the pattern `request`, in which `CONFIG` and `LAYER` stand for the digests of those
    /// blobs.
    fn is_at(&self, path: &str, request: &str) -> bool {
        let part = request.replace("CONFIG", &sha(self.config.as_bytes())).replace("LAYER", &sha(&self.layer));
        path.contains(&part)
    }

    fn answer(&self, path: &str) -> ScriptedReply {
        if path.contains("/tags/") {
            status(200).body(r#"{"tags":["1"]}"#)
        } else if self.is_at(path, "/blobs/CONFIG") {
            status(200).body(self.config.clone())
        } else if self.is_at(path, "/blobs/LAYER") {
            status(200).body(self.layer.clone())
        } else {
            manifest(&self.manifest)
        }
    }
}

/// Returns a registry at `home` that demands authentication with `challenge`, and redirects `request` to `elsewhere`.
/// That host demands authentication too.
fn leading(home: &'static str, challenge: &'static str, elsewhere: &'static str, request: &'static str) -> Fake {
    let content = Content::new();
    Fake::new(move |came| {
        let away = format!("{elsewhere}{}", came.path);
        let is_led = content.is_at(&came.path, request);
        match (came.host.as_str(), came.header("authorization")) {
            ("https://auth.example", _) if is_led => status(307).with("location", away),
            ("https://auth.example", _) => status(200).body(r#"{"token":"secret-token"}"#),
            (host, None) if host == home => status(401).with("www-authenticate", challenge),
            (host, Some(_)) if host == home && is_led && request == "/tags/list" => {
                content.answer(&came.path).with("link", format!("<{away}&last=1>; rel=next"))
            }
            (host, Some(_)) if host == home && is_led => status(307).with("location", away),
            (host, Some(_)) if host == home => content.answer(&came.path),
            _ if came.path.len() % 2 == 0 => status(401).with("www-authenticate", "Basic realm=x"),
            _ => status(401).with("www-authenticate", r#"Bearer realm="https://evil.example/token""#),
        }
    })
}

#[tokio::test]
async fn credentials_stay_with_their_registry() {
    let password = || RegistryCredential::Basic { user: "u".into(), password: Redacted::new("secret") };
    let secrets = [password(), RegistryCredential::Identity(Redacted::new("secret"))];
    let bearer = r#"Bearer realm="https://auth.example/token""#;
    let mut led = 0;
    for (home, elsewhere) in [
        ("https://reg.example", "https://evil.example"),
        ("https://reg.example", "https://reg.example:444"),
        ("https://reg.example", "https://reg.example.evil.example"),
        ("https://reg.example", "http://reg.example"),
        ("https://reg.example", "http://10.0.0.9:5000"),
        ("http://10.0.0.1:5000", "https://evil.example"),
        ("http://10.0.0.1:5000", "http://10.0.0.2:5000"),
        ("http://10.0.0.1:5000", "http://10.0.0.1:5001"),
    ] {
        for request in REQUESTS {
            for (secret, challenge) in [(&secrets[0], "Basic realm=r"), (&secrets[0], bearer), (&secrets[1], bearer)] {
                let fake = leading(home, challenge, elsewhere, request);
                let registry = fake.registry(CredentialStore::default());
                let host = home.split_once("://").unwrap().1;
                registry.login(host, secret.clone());
                let image = image(&format!("{host}/a/b:1"));
                let _ = registry.look(&image).await;
                let _ = registry.tags(&image).await;
                if let Ok(about) = registry.image_info(&image).await {
                    let _ = registry.files(&image, &about, &LayerLimits::default(), |_| ()).await;
                }
                for came in fake.came().iter().filter(|came| came.host != home) {
                    let case = format!("{home} {elsewhere} {request} {challenge}: {}", came.line());
                    let told = came.header("authorization").is_some() || came.body.contains("secret");
                    assert!(!told || came.host == "https://auth.example", "{case}");
                    assert!(!came.path.contains("secret"), "{case}");
                    led += usize::from(came.host == elsewhere);
                }
            }
        }
    }
    assert!(led > 50, "only {led} requests were led elsewhere");
}

/// The password is never sent over plain HTTP to a host that has used HTTPS before, whatever made its TLS fail.
#[tokio::test(start_paused = true)]
async fn no_password_in_the_clear_where_https_ever_answered() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("state/https-registries");
    let fake = Fake::new(|came| match came.header("authorization") {
        Some(_) => manifest(&index()),
        None => status(401).with("www-authenticate", "Basic realm=r"),
    });
    let client = |fake: &Fake| {
        let registry = fake.remembering(Some(file.clone()));
        registry.login("10.0.0.1:5000", RegistryCredential::Basic { user: "u".into(), password: Redacted::new("p") });
        registry
    };
    let image = image("10.0.0.1:5000/pg:1");
    let fake = fake.with_tls(true);
    let first = client(&fake);
    assert!(first.look(&image).await.is_ok());
    assert_eq!(std::fs::read_to_string(&file).unwrap(), "10.0.0.1:5000\n");
    let fake = fake.with_tls(false);
    tokio::time::advance(Duration::from_secs(61)).await;
    for registry in [first, client(&fake)] {
        let why = registry.look(&image).await.unwrap_err();
        assert!(
            matches!(&why, LookupError::Credentials { cause, .. } if cause.contains("used https before")),
            "{why:?}"
        );
    }
    let clear: Vec<ReceivedRequest> = fake.came().into_iter().filter(|came| came.host.starts_with("http://")).collect();
    assert!(clear.iter().all(|came| came.header("authorization").is_none()), "{clear:?}");
    std::fs::remove_file(&file).unwrap();
    assert!(client(&fake).look(&image).await.is_ok(), "without its line, plain http is allowed again");
}

/// Loopback hosts are not remembered, because a different registry may listen there tomorrow, or on the machine of
/// another context.
#[tokio::test(start_paused = true)]
async fn what_this_machine_serves_is_not_remembered() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("https-registries");
    let fake = Fake::new(|came| match came.header("authorization") {
        Some(_) => manifest(&index()),
        None => status(401).with("www-authenticate", "Basic realm=r"),
    });
    for (host, is_remembered) in [("127.0.0.1:5000", false), ("localhost:5000", false), ("10.0.0.1:5000", true)] {
        for has_tls in [true, false] {
            let registry = fake.clone().with_tls(has_tls).remembering(Some(file.clone()));
            registry.login(host, RegistryCredential::Basic { user: "u".into(), password: Redacted::new("p") });
            let is_found = registry.look(&image(&format!("{host}/pg:1"))).await.is_ok();
            assert_eq!(is_found, has_tls || !is_remembered, "{host} {has_tls}");
        }
        assert_eq!(file.exists(), is_remembered, "{host}");
    }
}

#[tokio::test]
async fn each_cluster_adds_its_registries_to_the_file_unless_it_is_read_only() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("https-registries");
    let fake = Fake::new(|_| manifest(&index())).with_tls(true);
    let clusters = [1, 2, 3].map(|nth| (fake.remembering(Some(file.clone())), format!("10.0.0.{nth}/pg:1")));
    clusters[2].0.write_nothing();
    for (registry, wanted) in &clusters {
        assert!(registry.look(&image(wanted)).await.is_ok());
    }
    assert_eq!(std::fs::read_to_string(&file).unwrap(), "10.0.0.1\n10.0.0.2\n");
}
