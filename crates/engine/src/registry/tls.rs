//! The certificate authorities trusted for registries: the system's roots, else those compiled in, and Docker's own
//! per registry.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use futures_util::future::BoxFuture;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use rustls::{ClientConfig, RootCertStore};
use tokio::sync::OnceCell;

use super::ConnectionPolicy;
use crate::http::{TlsConfigProvider, client_config, system_roots};
use tokio::task::spawn_blocking;

/// The folder in which Docker keeps extra certificate authorities, with a subfolder for each registry:
/// `<host[:port]>/*.crt` (docs.docker.com, "Verify repository client with certificates").
pub const DOCKER_CERTS: &str = "/etc/docker/certs.d";

type TlsConfigResult = Result<Arc<ClientConfig>, String>;

/// The TLS settings per registry, loaded on first use and cached.
#[derive(Default)]
pub struct RegistryTls {
    certs: Option<PathBuf>,
    policy: ConnectionPolicy,
    roots: OnceCell<Arc<RootCertStore>>,
    hosts: Mutex<HashMap<String, Arc<OnceCell<TlsConfigResult>>>>,
}

impl RegistryTls {
    /// Creates settings that trust the system's roots and those in the folders of `certs` ([`DOCKER_CERTS`]).
    pub fn new(certs: Option<PathBuf>) -> Self {
        Self { certs, ..Self::default() }
    }

    /// Leaves the certificates of the registries unchecked that the policy declares insecure.
    #[must_use]
    pub(super) fn with_policy(self, policy: ConnectionPolicy) -> Self {
        Self { policy, ..self }
    }

    /// Returns the settings for one registry, `host[:port]`.
    async fn of(&self, authority: &str) -> TlsConfigResult {
        let cell = {
            let mut hosts = self.hosts.lock().unwrap_or_else(PoisonError::into_inner);
            hosts.entry(authority.to_owned()).or_default().clone()
        };
        let none = || Arc::new(RootCertStore::empty());
        let roots = self
            .roots
            .get_or_init(|| async { spawn_blocking(|| Arc::new(system_roots())).await.ok().unwrap_or_else(none) })
            .await;
        if self.policy.is_insecure(authority) {
            let unchecked = || client_config(None).map(|it| with_http2(it.with_no_client_auth()));
            return cell.get_or_init(|| async { unchecked().map_err(|error| error.to_string()) }).await.clone();
        }
        cell.get_or_init(|| async {
            let (roots, folder) = (roots.clone(), self.certs.as_ref().map(|certs| certs.join(authority)));
            spawn_blocking(move || make(&roots, folder.as_deref()))
                .await
                .unwrap_or(Err("pinnace is shutting down".to_owned()))
        })
        .await
        .clone()
    }
}

impl TlsConfigProvider for RegistryTls {
    fn config<'a>(&'a self, authority: &'a str) -> BoxFuture<'a, TlsConfigResult> {
        Box::pin(self.of(authority))
    }
}

fn make(roots: &Arc<RootCertStore>, folder: Option<&Path>) -> TlsConfigResult {
    let extra = folder.map(extra_roots).unwrap_or_default();
    let roots = if extra.is_empty() {
        roots.clone()
    } else {
        let mut more = RootCertStore::clone(roots);
        more.add_parsable_certificates(extra);
        Arc::new(more)
    };
    let builder = client_config(Some(roots)).map_err(|error| error.to_string())?;
    Ok(with_http2(builder.with_no_client_auth()))
}

/// Offers HTTP/2 in the handshake (RFC 7301).
fn with_http2(mut config: ClientConfig) -> Arc<ClientConfig> {
    config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    Arc::new(config)
}

fn extra_roots(folder: &Path) -> Vec<CertificateDer<'static>> {
    let files = std::fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let crt = files.filter(|path| path.extension().is_some_and(|it| it == "crt"));
    crt.filter_map(|path| match CertificateDer::pem_file_iter(&path) {
        Ok(certs) => Some(certs.filter_map(Result::ok).collect::<Vec<_>>()),
        Err(error) => {
            tracing::warn!(path = %path.display(), %error, "a registry's certificate could not be read");
            None
        }
    })
    .flatten()
    .collect()
}

#[cfg(test)]
mod tests {
    // Tests of TLS over loopback, with a certificate authority made for these tests (valid for a hundred years, trusted
    // nowhere).

    use rustls::pki_types::pem::PemObject as _;
    use rustls::pki_types::{CertificateDer, PrivateKeyDer};

    use crate::registry::test_server::*;
    use crate::registry::*;

    fn acceptor(protocols: &[&[u8]]) -> tokio_rustls::TlsAcceptor {
        let certs = CertificateDer::from_pem_slice(include_bytes!("testdata/server.crt")).unwrap();
        let key = PrivateKeyDer::from_pem_slice(include_bytes!("testdata/server.key")).unwrap();
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let mut config = rustls::ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(vec![certs], key)
            .unwrap();
        config.alpn_protocols = protocols.iter().map(|name| name.to_vec()).collect();
        tokio_rustls::TlsAcceptor::from(Arc::new(config))
    }

    async fn serve() -> String {
        let acceptor = acceptor(&[]);
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let fake = Fake::new(|_| manifest(&index()));
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let (acceptor, fake) = (acceptor.clone(), fake.clone());
                tokio::spawn(async move {
                    if let Ok(stream) = acceptor.accept(stream).await {
                        fake.serve("https://x".parse().unwrap(), stream).await;
                    }
                });
            }
        });
        format!("127.0.0.1:{port}")
    }

    fn registry(certs: Option<PathBuf>, insecure: &str) -> RegistryClient {
        let policy = ConnectionPolicy { insecure: vec![insecure.to_owned()], ..ConnectionPolicy::default() };
        let tls = RegistryTls::new(certs).with_policy(policy.clone());
        RegistryClient::over(RegistryTransport::Net(Arc::new(tls)), policy, CredentialStore::default())
    }

    #[tokio::test]
    async fn dockers_own_authorities_are_trusted_for_their_registry() {
        let host = serve().await;
        let wanted = image(&format!("{host}/pg:1"));
        let certs = tempfile::tempdir().unwrap();
        let folder = certs.path().join(&host);
        std::fs::create_dir(&folder).unwrap();
        std::fs::write(folder.join("ca.crt"), include_bytes!("testdata/ca.crt")).unwrap();
        assert!(registry(Some(certs.path().to_owned()), "").look(&wanted).await.is_ok());

        let why = registry(None, "").look(&wanted).await.unwrap_err();
        let LookupError::Unreachable(text) = why else { panic!("{why:?}") };
        assert_eq!(text, format!("no TLS with {host}: invalid peer certificate: UnknownIssuer"));
    }

    #[tokio::test]
    async fn the_wrong_scheme_is_named() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let host = listener.local_addr().unwrap().to_string();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let fake = Fake::new(|_| status(404));
                tokio::spawn(fake.serve("http://x".parse().unwrap(), stream));
            }
        });
        let wanted = image(&format!("{host}/pg:1"));
        let why = registry(None, "").look(&wanted).await.unwrap_err();
        let LookupError::Unreachable(text) = why else { panic!("{why:?}") };
        assert!(text.contains("it speaks plain http"), "{text}");
        assert_eq!(
            registry(None, &host).look(&wanted).await,
            Err(LookupError::NotFound),
            "declared insecure, it is used"
        );
    }

    #[tokio::test]
    async fn an_insecure_registry_with_its_own_certificate_is_used_over_https() {
        let host = serve().await;
        let fact = registry(None, &host).look(&image(&format!("{host}/pg:1"))).await.unwrap();
        assert_eq!(fact.platforms, Some(linux(&["amd64", "arm64"])));
    }

    /// Serves one index under all tags, over HTTP/2 only. Requests for `many-N` are answered once 29 of them are open on their
    /// connection. After the first request for `dead`, its connection stays open and silent.
    async fn serve_http2() -> String {
        let (acceptor, has_died) = (acceptor(&[b"h2"]), Arc::new(AtomicBool::new(false)));
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let host = listener.local_addr().unwrap().to_string();
        let connection = |stream, has_died: Arc<AtomicBool>| async move {
            let signals = Arc::new((tokio::sync::Barrier::new(29), tokio::sync::Notify::new()));
            let service = hyper::service::service_fn(|request: Request<Incoming>| {
                let (signals, has_died) = (Arc::clone(&signals), Arc::clone(&has_died));
                async move {
                    if request.uri().path().contains("many") {
                        signals.0.wait().await;
                    } else if request.uri().path().ends_with("dead") && !has_died.swap(true, Ordering::SeqCst) {
                        signals.1.notify_one();
                        std::future::pending::<()>().await;
                    }
                    let body = if request.method() == Method::HEAD { String::new() } else { index() };
                    Response::builder().header("docker-content-digest", sha(index().as_bytes())).body(body)
                }
            });
            let server = hyper::server::conn::http2::Builder::new(hyper_util::rt::TokioExecutor::new());
            let mut serving = server.serve_connection(TokioIo::new(stream), service);
            tokio::select! {
                _ = &mut serving => {}
                () = signals.1.notified() => std::future::pending().await,
            }
        };
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                if let Ok(stream) = acceptor.accept(stream).await {
                    tokio::spawn(connection(stream, Arc::clone(&has_died)));
                }
            }
        });
        host
    }

    #[tokio::test]
    async fn lookups_share_an_http2_connection_and_a_dead_one_is_replaced() {
        let host = serve_http2().await;
        let registry = registry(None, &host);
        let look = async |tag: String| registry.look(&image(&format!("{host}/pg:{tag}"))).await.unwrap();
        look("1".to_owned()).await;
        // Of 32 permits each keeps one, and needs four to begin.
        futures_util::future::join_all((0..29).map(|at| look(format!("many-{at}")))).await;
        look("dead".to_owned()).await;
    }
}
