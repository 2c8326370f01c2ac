//! Sets up TLS: the crypto provider, the system's root certificates, and client configurations.
//!
//! pinnace uses `rustls` with ring, so the machine does not need OpenSSL. ring has no post-quantum key exchange.

use std::fmt::Display;
use std::path::Path;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};

use crate::text_files::{InputFileKind, read_text};

/// Supplies a connector with TLS settings, which may differ from host to host.
pub(crate) trait TlsConfigProvider: Send + Sync {
    /// Returns the TLS settings for a server, given as `host[:port]`.
    fn config<'a>(&'a self, authority: &'a str) -> BoxFuture<'a, Result<Arc<ClientConfig>, String>>;
}

/// A fixed configuration applies to every host.
impl TlsConfigProvider for ClientConfig {
    fn config<'a>(&'a self, _: &'a str) -> BoxFuture<'a, Result<Arc<ClientConfig>, String>> {
        Box::pin(std::future::ready(Ok(Arc::new(self.clone()))))
    }
}

#[expect(
    deprecated,
    reason = "it lacks post-quantum key exchange, but signatures need ring anyway, and it builds quickly"
)]
pub(crate) fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

#[derive(Clone, Debug)]
pub(crate) struct Trust {
    roots: RootCertStore,
    /// The trusted certificates in their original form, in case a server presents one of them as its own certificate.
    certificates: Vec<CertificateDer<'static>>,
}

impl Trust {
    pub(crate) fn of(certificates: Vec<CertificateDer<'static>>) -> Self {
        Self { roots: RootCertStore::empty(), certificates: Vec::new() }.with(certificates)
    }

    /// Loads the system's root certificates. Falls back to the compiled-in roots if there are none, as in a container
    /// built from scratch.
    pub(crate) fn of_system() -> Self {
        let native = rustls_native_certs::load_native_certs();
        for error in &native.errors {
            tracing::debug!(%error, "a system certificate could not be read");
        }
        let mut trust = Self::of(native.certs);
        if trust.roots.is_empty() {
            trust.roots.extend(webpki_roots::TLS_SERVER_ROOTS.iter().cloned());
        }
        trust
    }

    pub(crate) fn with(mut self, more: Vec<CertificateDer<'static>>) -> Self {
        self.roots.add_parsable_certificates(more.iter().cloned());
        self.certificates.extend(more);
        self
    }
}

/// Reads all certificates in a PEM file. The error message names the file.
pub(crate) fn read_certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    let unread = |why: &dyn Display| format!("the certificate {} cannot be read: {why}", path.display());
    let text = read_text(path, InputFileKind::Certificates).map_err(|error| unread(&error))?;
    let all: Vec<_> =
        CertificateDer::pem_slice_iter(text.as_bytes()).collect::<Result<_, _>>().map_err(|error| unread(&error))?;
    if all.is_empty() { Err(format!("{} contains no certificate in PEM format", path.display())) } else { Ok(all) }
}

/// Reads a client certificate and its private key from PEM files. The error message names the faulty file.
pub(crate) fn read_identity(certificate: &Path, key: &Path) -> Result<CertifiedKey, String> {
    let chain = read_certificates(certificate)?;
    let unread = |why: &dyn Display| format!("the key {} cannot be read: {why}", key.display());
    let text = read_text(key, InputFileKind::Certificates).map_err(|error| unread(&error))?;
    let secret = PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|error| unread(&error))?;
    let identity =
        CertifiedKey::new(chain, provider().key_provider.load_private_key(secret).map_err(|error| unread(&error))?);
    // Fail only on a definite mismatch. rustls cannot parse X.509 version 1, which `openssl x509 -req` creates and
    // Docker accepts.
    if identity.keys_match() == Err(rustls::InconsistentKeys::KeyMismatch.into()) {
        return Err(format!(
            "the certificate {} does not work: {} is not its key",
            certificate.display(),
            key.display()
        ));
    }
    Ok(identity)
}

/// Creates a TLS client configuration. If `trust` is `None`, every server certificate is accepted.
///
/// # Errors
///
/// Fails if the crypto provider supports no protocol version.
pub(crate) fn client_config(
    trust: Option<Trust>,
    identity: Option<CertifiedKey>,
) -> Result<ClientConfig, rustls::Error> {
    let verifier = Arc::new(Verifier { trust, algorithms: provider().signature_verification_algorithms });
    let builder = ClientConfig::builder_with_provider(provider()).with_safe_default_protocol_versions()?;
    let builder = builder.dangerous().with_custom_certificate_verifier(verifier);
    Ok(match identity {
        Some(identity) => builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(identity))),
        None => builder.with_no_client_auth(),
    })
}

/// Installs ring as the process's TLS crypto provider. Call this at startup, because libraries that look for a provider
/// panic if there is none. A second call has no effect.
pub fn install_crypto() {
    // An error means that a provider is installed already.
    let _ = Arc::unwrap_or_clone(provider()).install_default();
}

/// Verifies a server's certificate as rustls does, with one exception that Go also makes: a trusted CA certificate may
/// be the server's own certificate. The server must always prove that it holds the certificate's key.
#[derive(Debug)]
struct Verifier {
    /// `None` accepts any certificate.
    trust: Option<Trust>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let Some(trust) = &self.trust else { return Ok(ServerCertVerified::assertion()) };
        let parsed = ParsedCertificate::try_from(own)?;
        match verify_server_cert_signed_by_trust_anchor(&parsed, &trust.roots, intermediates, now, self.algorithms.all)
        {
            // `openssl req -x509` marks a self-signed certificate as a CA. The library checks the validity dates before
            // it reports that mark.
            Err(rustls::Error::InvalidCertificate(CertificateError::Other(error)))
                if matches!(error.0.downcast_ref(), Some(webpki::Error::CaUsedAsEndEntity)) =>
            {
                if !trust.certificates.iter().any(|trusted| trusted == own) {
                    return Err(CertificateError::UnknownIssuer.into());
                }
            }
            other => other?,
        }
        verify_server_name(&parsed, name)?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        rustls::crypto::verify_tls12_signature(message, cert, dss, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        rustls::crypto::verify_tls13_signature(message, cert, dss, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
