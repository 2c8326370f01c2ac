//! The TLS settings for engines: a private certificate authority, a client certificate, or no verification where a
//! context disables it.

use std::path::{Path, PathBuf};

use rustls::ClientConfig;

use super::DockerError;
use crate::http::{Trust, client_config, read_certificates, read_identity};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CertificatePaths {
    /// The CA certificate that the engine's certificate is verified against. `None` uses the system's root
    /// certificates.
    pub ca: Option<PathBuf>,
    pub cert: Option<PathBuf>,
    pub key: Option<PathBuf>,
    /// True to accept the engine's certificate without verifying it, as with `SkipTLSVerify` in a Docker context.
    pub skip_verify: bool,
}

impl CertificatePaths {
    /// Finds `ca.pem`, `cert.pem` and `key.pem` in a folder; each may be missing.
    pub(crate) fn in_folder(folder: &Path) -> Self {
        let there = |name: &str| Some(folder.join(name)).filter(|path| path.is_file());
        Self { ca: there("ca.pem"), cert: there("cert.pem"), key: there("key.pem"), skip_verify: false }
    }

    /// True if a Docker context with these settings uses TLS: it has a certificate or key, or skips verification.
    pub(crate) fn wants_tls(&self) -> bool {
        self.skip_verify || self.ca.is_some() || self.cert.is_some() || self.key.is_some()
    }

    /// Reads the certificate and key files, and builds the rustls configuration.
    ///
    /// # Errors
    /// [`DockerError::Endpoint`] if a file cannot be read or is not a certificate.
    pub fn load(&self) -> Result<ClientConfig, DockerError> {
        let trust = match &self.ca {
            _ if self.skip_verify => None,
            Some(ca) => Some(Trust::of(read_certificates(ca).map_err(endpoint)?)),
            None => Some(Trust::of_system()),
        };
        let identity = self.cert.as_ref().zip(self.key.as_ref()).map(|(cert, key)| read_identity(cert, key));
        client_config(trust, identity.transpose().map_err(endpoint)?)
            .map_err(|error| endpoint(format!("the TLS settings do not work: {error}")))
    }
}

fn endpoint(why: String) -> DockerError {
    DockerError::endpoint(why, "check DOCKER_CERT_PATH, or the context's certificates: docker context inspect")
}

#[cfg(test)]
mod tests {
    use rustls::server::WebPkiClientVerifier;

    use std::sync::Arc;

    use rustls::RootCertStore;
    use rustls::pki_types::pem::PemObject as _;
    use rustls::pki_types::{CertificateDer, PrivateKeyDer};

    use super::*;
    use crate::docker::fake_engine::{FakeEngine, Reply};
    use crate::docker::{Docker, EndpointInputs, EngineAddress};

    /// A certificate authority made for tests, with a server certificate for 127.0.0.1: valid for a hundred years,
    /// trusted nowhere.
    const CA: &[u8] = include_bytes!("../registry/testdata/ca.crt");
    const CERT: &[u8] = include_bytes!("../registry/testdata/server.crt");
    const KEY: &[u8] = include_bytes!("../registry/testdata/server.key");

    /// A second certificate authority, with an operator's client certificate.
    const CLIENTS: &[u8] = include_bytes!("testdata/client-ca.crt");
    const OWN_CERT: &[u8] = include_bytes!("testdata/client.crt");
    const OWN_KEY: &[u8] = include_bytes!("testdata/client.key");

    fn chain(pem: &[u8]) -> Vec<CertificateDer<'static>> {
        vec![CertificateDer::from_pem_slice(pem).unwrap()]
    }

    /// Starts a TLS engine on loopback and returns its address. If `wants_client`, it demands a client certificate,
    /// like `dockerd --tlsverify`.
    async fn engine(wants_client: bool) -> String {
        let provider = crate::http::provider();
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(chain(CLIENTS));
        let builder = rustls::ServerConfig::builder_with_provider(Arc::clone(&provider))
            .with_safe_default_protocol_versions()
            .unwrap();
        let builder = if wants_client {
            let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider).build().unwrap();
            builder.with_client_cert_verifier(verifier)
        } else {
            builder.with_no_client_auth()
        };
        let config = builder.with_single_cert(chain(CERT), PrivateKeyDer::from_pem_slice(KEY).unwrap()).unwrap();
        let acceptor = tokio_rustls::TlsAcceptor::from(Arc::new(config));
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("tcp://{}", listener.local_addr().unwrap());
        let server = FakeEngine::new(|_| Reply::told(404, ""));
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let (acceptor, server) = (acceptor.clone(), server.clone());
                tokio::spawn(async move {
                    if let Ok(stream) = acceptor.accept(stream).await {
                        server.serve(stream).await;
                    }
                });
            }
        });
        address
    }

    fn folder(files: &[(&str, &[u8])]) -> tempfile::TempDir {
        let folder = tempfile::tempdir().unwrap();
        for (name, text) in files {
            std::fs::write(folder.path().join(name), text).unwrap();
        }
        folder
    }

    fn given(address: &str, certs: &Path) -> Docker {
        let given = EndpointInputs {
            docker_host: Some(address.to_owned()),
            tls_verify: Some("1".into()),
            cert_path: Some(certs.to_owned()),
            ..EndpointInputs::default()
        };
        Docker::new(given.endpoint().unwrap(), true).unwrap()
    }

    #[tokio::test]
    async fn a_private_authority() {
        let address = engine(false).await;
        let ca = folder(&[("ca.pem", CA)]);
        assert_eq!(given(&address, ca.path()).ping().await.unwrap().api, "1.41");
        let refused = given(&address, folder(&[]).path()).ping().await.unwrap_err();
        assert!(refused.to_string().contains("invalid peer certificate"), "{refused}");
        assert!(refused.hint().contains("ca.pem"), "{}", refused.hint());
        let EngineAddress::Tls(authority, certificates) = given(&address, folder(&[]).path()).endpoint().host.clone()
        else {
            panic!("no TLS")
        };
        let host = EngineAddress::Tls(authority, CertificatePaths { skip_verify: true, ..certificates });
        let unchecked = Docker::new(crate::docker::Endpoint { name: "x".into(), host }, true).unwrap();
        assert!(unchecked.ping().await.is_ok());
    }

    #[tokio::test]
    async fn a_certificate_of_our_own() {
        let address = engine(true).await;
        let without = folder(&[("ca.pem", CA)]);
        let refused = given(&address, without.path()).ping().await.unwrap_err();
        assert!(refused.hint().contains("DOCKER_CERT_PATH"), "{refused}: {}", refused.hint());
        let with = folder(&[("ca.pem", CA), ("cert.pem", OWN_CERT), ("key.pem", OWN_KEY)]);
        let answered = given(&address, with.path()).ping().await;
        assert!(answered.is_ok(), "{answered:?}");
        let broken = folder(&[("ca.pem", b"nothing")]);
        let why = CertificatePaths::in_folder(broken.path()).load().unwrap_err().to_string();
        assert!(why.contains("contains no certificate"), "{why}");
    }
}
