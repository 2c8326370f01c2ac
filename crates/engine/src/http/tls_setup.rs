//! TLS settings: the crypto provider, the system's root certificates, and client configurations.
//!
//! It is `rustls` with ring, so that the machine needs no OpenSSL.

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

use crate::text_files::{FileKind, read_text};

/// The TLS settings of a connector, which may depend on the host.
pub(crate) trait TlsConfigProvider: Send + Sync {
    /// Returns the settings for `host[:port]`.
    fn config<'a>(&'a self, authority: &'a str) -> BoxFuture<'a, Result<Arc<ClientConfig>, String>>;
}

/// The same settings for every host.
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
    /// The same as they were read: a server may show one of them as its own.
    certificates: Vec<CertificateDer<'static>>,
}

impl Trust {
    pub(crate) fn of(certificates: Vec<CertificateDer<'static>>) -> Self {
        Self { roots: RootCertStore::empty(), certificates: Vec::new() }.with(certificates)
    }

    /// Reads the system's root certificates, or uses the compiled-in ones if it has none: a container made from
    /// scratch has no certificate store.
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

/// Reads the certificates of a PEM file; the error is a sentence that names the file.
pub(crate) fn read_certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    let unread = |why: &dyn Display| format!("the certificate {} cannot be read: {why}", path.display());
    let text = read_text(path, FileKind::Certificates).map_err(|error| unread(&error))?;
    let all: Vec<_> =
        CertificateDer::pem_slice_iter(text.as_bytes()).collect::<Result<_, _>>().map_err(|error| unread(&error))?;
    if all.is_empty() { Err(format!("{} contains no certificate in PEM format", path.display())) } else { Ok(all) }
}

/// Reads a client's certificate and its key; the error is a sentence that names the file.
pub(crate) fn read_identity(certificate: &Path, key: &Path) -> Result<CertifiedKey, String> {
    let chain = read_certificates(certificate)?;
    let unread = |why: &dyn Display| format!("the key {} cannot be read: {why}", key.display());
    let text = read_text(key, FileKind::Certificates).map_err(|error| unread(&error))?;
    let secret = PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|error| unread(&error))?;
    let identity =
        CertifiedKey::new(chain, provider().key_provider.load_private_key(secret).map_err(|error| unread(&error))?);
    // The library cannot parse version 1 of X.509, which `openssl x509 -req` makes and Docker accepts.
    if identity.keys_match() == Err(rustls::InconsistentKeys::KeyMismatch.into()) {
        return Err(format!(
            "the certificate {} does not work: {} is not its key",
            certificate.display(),
            key.display()
        ));
    }
    Ok(identity)
}

/// Creates a client configuration; without `trust`, it accepts every certificate.
///
/// # Errors
/// Fails if the library supports no protocol version.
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

/// Makes ring the process's crypto provider for TLS: libraries that look for a provider panic if there is none.
/// Must be called first; a second call changes nothing.
pub fn install_crypto() {
    // An error means that a provider is installed already.
    let _ = Arc::unwrap_or_clone(provider()).install_default();
}

/// The library's checks of a server, with Go's one exception. Whatever is trusted, the server must hold its key.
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
            // `openssl req -x509` marks a self-signed certificate as an authority. Its dates were checked before that mark.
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
