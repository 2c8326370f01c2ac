//! Credentials that are entered in the console are used for all later requests to the registry, despite any earlier
//! refusal.

use std::convert::Infallible;
use std::io;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use pinnace_core::image::registry::{FactQuery, Facts, LookupError};
use pinnace_engine::cluster::Cluster;
use pinnace_engine::credentials::{CredentialStore, Redacted, RegistryCredential};
use pinnace_engine::docker::{Docker, Endpoint, EngineAddress};
use pinnace_engine::registry::{ConnectionPolicy, RegistryClient, RegistryTransport};

const SECRET: &str = "Zx9~qwV#2p";

/// Returns a cluster that has no engine, and a registry that requires credentials. `meanwhile` runs just before the
/// registry refuses a password.
fn cluster(meanwhile: impl Fn(&RegistryClient) + Clone + Send + Sync + 'static) -> Cluster {
    let client = Arc::new(OnceLock::new());
    let shared = Arc::clone(&client);
    let dial = RegistryTransport::Memory(Arc::new(move |_| {
        let (meanwhile, shared) = (meanwhile.clone(), shared.clone());
        let (ours, theirs) = tokio::io::duplex(64 * 1024);
        let service = hyper::service::service_fn(move |request: Request<Incoming>| {
            // This is basic authentication with the user `ops` and the password `SECRET`.
            let is_known = request.headers().get("authorization").is_some_and(|it| it == "Basic b3BzOlp4OX5xd1YjMnA=");
            if !is_known && request.headers().contains_key("authorization") {
                meanwhile(shared.get().unwrap());
            }
            let digest = format!("sha256:{}", "1".repeat(64));
            let build = Response::builder().header("docker-content-digest", digest);
            let build = if is_known { build.status(404) } else { build.status(401) };
            let build = build.header("www-authenticate", "Basic realm=\"r\"");
            std::future::ready(Ok::<_, Infallible>(build.body(Full::new(Bytes::new())).unwrap()))
        });
        tokio::spawn(hyper::server::conn::http1::Builder::new().serve_connection(TokioIo::new(theirs), service));
        Ok(ours)
    }));
    let host = EngineAddress::Memory(Arc::new(|_| Err(io::Error::other("no engine"))));
    let docker = Docker::new(Endpoint { name: "none".into(), host }, false).unwrap();
    let registry =
        client.get_or_init(|| RegistryClient::over(dial, ConnectionPolicy::default(), CredentialStore::default()));
    Cluster::over(docker, registry.clone())
}

#[tokio::test]
async fn the_registry_is_shown_it_from_then_on() {
    let cluster = cluster(|_| {});
    let why = async |cluster: &Cluster| cluster.image("reg.example/pg:1").await.failed().cloned();
    assert_eq!(why(&cluster).await, Some(LookupError::NoCredentials));
    cluster.login("reg.example", "ops".into(), Redacted::new("wrong")).await;
    assert_eq!(why(&cluster).await, Some(LookupError::Denied));
    cluster.login("reg.example", "ops".into(), Redacted::new(SECRET)).await;
    assert_eq!(
        why(&cluster).await,
        Some(LookupError::NotFound),
        "let in at once: the refusal before is not held against it"
    );
}

#[tokio::test]
async fn an_answer_is_asked_for_again_if_a_login_came_meanwhile() {
    let cluster = cluster(|registry| {
        let login = RegistryCredential::Basic { user: "ops".into(), password: Redacted::new(SECRET) };
        registry.login("reg.example", login);
    });
    cluster.login("reg.example", "ops".into(), Redacted::new("wrong")).await;
    let mut facts = Facts::default();
    cluster.look_up(&mut facts, |_| [FactQuery::Image("reg.example/pg:1".into())].into()).await;
    assert_eq!(facts.image("reg.example/pg:1").failed(), Some(&LookupError::NotFound));
}
