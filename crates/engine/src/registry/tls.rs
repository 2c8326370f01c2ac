//! The TLS settings for registries. The system's CAs are trusted, and Docker's `certs.d` folders add CAs and client
//! certificates for each registry.

use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock};

use futures_util::future::BoxFuture;
use rustls::client::ResolvesClientCert;
use rustls::sign::CertifiedKey;
use rustls::{ClientConfig, SignatureScheme};
use tokio::task::spawn_blocking;

use super::ConnectionPolicy;
use crate::docker::EndpointInputs;
use crate::http::{TlsConfigProvider, Trust, client_config, read_certificates, read_identity};
use crate::lock;

/// The folder in which Docker keeps certificates, with a `host[:port]` subfolder for each registry. There, `*.crt`
/// files are CAs, and a `*.cert` file with its `*.key` is the client certificate (docs.docker.com, "Verify repository
/// client with certificates").
pub(super) const DOCKER_CERTS: &str = "/etc/docker/certs.d";

type TlsConfigResult = Result<Arc<ClientConfig>, String>;

/// Loads the TLS settings for each registry, and caches them until one of the registry's certificate files is added,
/// changed or removed.
#[derive(Default)]
pub struct RegistryTls {
    certs: Vec<PathBuf>,
    pub(super) policy: ConnectionPolicy,
    system: Arc<OnceLock<Trust>>,
    hosts: Arc<Mutex<HashMap<String, (Files, TlsConfigResult)>>>,
    /// The registries that have requested a client certificate during a handshake.
    asking: Arc<Mutex<HashSet<String>>>,
}

/// Supplies the client certificate, if any, and records that the server requested one. The record is needed to explain
/// a failure: with TLS 1.3, the refusal comes after the handshake and can be lost in a connection reset.
#[derive(Debug)]
struct NotedIdentity {
    own: Arc<dyn ResolvesClientCert>,
    host: String,
    asking: Arc<Mutex<HashSet<String>>>,
}

impl ResolvesClientCert for NotedIdentity {
    fn resolve(&self, authorities: &[&[u8]], schemes: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        lock(&self.asking).insert(self.host.clone());
        self.own.resolve(authorities, schemes)
    }

    fn has_certs(&self) -> bool {
        self.own.has_certs()
    }
}

/// The files in a registry's certificate folders, with their modification times.
type Files = Vec<(PathBuf, Option<std::time::SystemTime>)>;

impl RegistryTls {
    /// Creates settings that trust the system's root certificates, and the CAs in each registry's subfolder of the
    /// `certs` folders.
    pub(crate) fn new(certs: impl IntoIterator<Item = PathBuf>) -> Self {
        Self { certs: certs.into_iter().collect(), ..Self::default() }
    }

    /// Creates the settings for this machine. They use the `certs.d` folders of a regular engine, a rootless engine and
    /// Docker Desktop, and the proxies from the environment.
    pub fn of_machine() -> Self {
        let rootless = directories::BaseDirs::new().map(|folders| folders.config_dir().join("docker"));
        let own = rootless.into_iter().chain(EndpointInputs::from_env(None, None).config_dir);
        let policy = ConnectionPolicy::from_env();
        Self::new(own.map(|folder| folder.join("certs.d")).chain([DOCKER_CERTS.into()])).with_policy(policy)
    }

    /// Applies a policy: its proxies are used, and the certificates of its insecure registries are not verified.
    #[must_use]
    pub(super) fn with_policy(self, policy: ConnectionPolicy) -> Self {
        Self { policy, ..self }
    }

    /// True if the registry has requested a client certificate during a handshake.
    pub(super) fn was_asked_by(&self, authority: &str) -> bool {
        lock(&self.asking).contains(authority)
    }

    /// Returns the TLS settings for the registry at `host[:port]`, and reloads them if its certificate files have
    /// changed.
    async fn of(&self, authority: &str) -> TlsConfigResult {
        let folders: Vec<PathBuf> = self.certs.iter().map(|certs| certs.join(authority)).collect();
        let system = (!self.policy.is_insecure(authority)).then(|| self.system.clone());
        let (hosts, asking, authority) = (self.hosts.clone(), self.asking.clone(), authority.to_owned());
        let load = move || {
            let files: Files = folders.iter().flat_map(|folder| files_in(folder)).collect();
            if let Some((_, config)) = lock(&hosts).get(&authority).filter(|(known, _)| *known == files) {
                return config.clone();
            }
            let config = make(system.as_ref().map(|system| system.get_or_init(Trust::of_system)), &files);
            let config = config.map(|mut config| {
                let own = config.client_auth_cert_resolver;
                config.client_auth_cert_resolver = Arc::new(NotedIdentity { own, host: authority.clone(), asking });
                Arc::new(config)
            });
            lock(&hosts).insert(authority, (files, config.clone()));
            config
        };
        spawn_blocking(load).await.unwrap_or(Err("pinnace is shutting down".to_owned()))
    }
}

impl TlsConfigProvider for RegistryTls {
    fn config<'a>(&'a self, authority: &'a str) -> BoxFuture<'a, TlsConfigResult> {
        Box::pin(self.of(authority))
    }
}

fn files_in(folder: &Path) -> Files {
    let paths = std::fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let mut files: Files =
        paths.map(|path| (path.clone(), path.metadata().and_then(|data| data.modified()).ok())).collect();
    files.sort();
    files
}

/// Builds the TLS settings from a registry's certificate files. An unreadable file is skipped with a warning, because
/// keys are often readable only by root, and the registry may not require a client certificate.
fn make(system: Option<&Trust>, files: &Files) -> Result<ClientConfig, String> {
    let ending = |end: &'static str| {
        files
            .iter()
            .map(|(path, _)| path)
            .filter(move |path| path.extension().is_some_and(|extension| extension == end))
    };
    let report = |why: &String| tracing::warn!("{why}");
    let own = ending("crt").filter_map(|path| read_certificates(path).inspect_err(report).ok()).flatten();
    let trust = system.map(|system| system.clone().with(own.collect()));
    let identity =
        ending("cert").find_map(|path| read_identity(path, &path.with_extension("key")).inspect_err(report).ok());
    let mut config = client_config(trust, identity).map_err(|error| error.to_string())?;
    // HTTP/2 is offered in the handshake (RFC 7301).
    config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    Ok(config)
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
        let provider = crate::http::provider();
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
        assert_eq!(
            text,
            format!(
                "cannot set up TLS with {host}: its certificate is not signed by a known CA: \
                 put the CA into /etc/docker/certs.d/{host}/ca.crt"
            )
        );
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

    /// Serves one index under all tags, over HTTP/2 only. Requests for `many-N` are answered once 29 of them are open
    /// on their connection. After the first request for `dead`, that connection stays open and silent.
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
        // There are 32 permits. Each lookup needs four to start, and keeps one.
        futures_util::future::join_all((0..29).map(|at| look(format!("many-{at}")))).await;
        look("dead".to_owned()).await;
    }
}
