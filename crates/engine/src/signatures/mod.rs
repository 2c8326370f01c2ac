//! Verifies that an image is signed by a signer that a trust rule names. Only the registry is contacted, and everything
//! else is checked offline.
//!
//! Sigstore's library verifies keys, certificates and transparency logs, but ignores the content of the signed
//! statement. This module checks the content, because an attestation of a failed scan is validly signed too.
//!
//! A signature covers one digest, and says nothing about the repository. `pinnace outdated` does not verify signatures,
//! so it may offer an image that the plan then refuses.
//!
//! Start at `signer`. `provider.rs` supplies the library with cryptographic algorithms.

mod provider;

use std::collections::BTreeMap;
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use pinnace_core::image::registry::LookupError;
use pinnace_core::image::registry::signature::{SignatureQuery, Signed, Signer, TrustRule, fits};
use pinnace_core::reference::{Digest, ImageRef};
use pinnace_core::text::sanitize::{clean, cut};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use sigstore_verify::crypto::VerificationKey;
use sigstore_verify::trust_root::{SIGSTORE_PRODUCTION_TRUSTED_ROOT, TrustedRoot};
use sigstore_verify::types::{
    Artifact, Bundle, DerCertificate, DerPublicKey, Sha256Hash, SignatureBytes, SignatureContent,
};
use sigstore_verify::{VerificationPolicy, Verifier};

use crate::registry::{Attachment, RegistryClient};
use crate::text_files::{InputFileKind, read_text};

/// The predicate type that marks a statement as a signature, as opposed to an attestation.
const SIGNATURE: &str = "https://sigstore.dev/cosign/sign/v1";
const LEGACY_SIGNATURE: &str = "cosign container image signature";

/// Returns who signed an image, or why no signature was accepted. One signature that satisfies one rule is enough.
///
/// # Errors
///
/// Fails if no signature was accepted and some signatures could not be downloaded.
pub(crate) async fn signer(registry: &RegistryClient, query: &SignatureQuery) -> Result<Signed, LookupError> {
    let image = ImageRef::parse(&query.image).map_err(|error| LookupError::Other(error.to_string()))?;
    let digest = image.digest.clone().ok_or(LookupError::NotFound)?;
    let (attachments, failure) = registry.attachments(&image, &digest).await;
    provider::install();
    let mut reasons = Vec::new();
    for rule in &query.rules {
        let verifier = match RuleVerifier::of(rule) {
            Ok(verifier) => verifier,
            Err(why) => {
                reasons.push(why);
                continue;
            }
        };
        for attachment in &attachments {
            match verifier.verify(attachment, &digest) {
                Ok(signer) => return Ok(Ok(cut(clean(&signer), 400))),
                Err(why) if !reasons.contains(&why) => reasons.push(why),
                Err(_) => {}
            }
        }
    }
    let why = if reasons.is_empty() {
        format!("@{} has no signature", digest.short())
    } else {
        cut(clean(&reasons.join("; ")), 400)
    };
    failure.map_or(Ok(Err(why)), Err)
}

/// Returns the reason why a trust rule's key or trusted root cannot be loaded. `None` if the rule is usable.
pub fn why_unusable(rule: &TrustRule) -> Option<String> {
    provider::install();
    RuleVerifier::of(rule).err()
}

/// Verifies signatures against one trust rule, with the rule's key and trusted root already loaded.
struct RuleVerifier<'a> {
    signer: &'a Signer,
    key: Option<DerPublicKey>,
    verifier: Verifier,
    /// False for a private trusted root that has no certificate transparency log.
    has_certificate_log: bool,
}

impl<'a> RuleVerifier<'a> {
    fn of(rule: &'a TrustRule) -> Result<Self, String> {
        let read = |file: &str| {
            read_text(Path::new(file), InputFileKind::Certificates)
                .map_err(|why| format!("{file} cannot be read: {why}"))
        };
        let key = match &rule.signer {
            Signer::Key(file) => {
                Some(DerPublicKey::from_pem(&read(file)?).map_err(|_| format!("{file} is not a public key"))?)
            }
            Signer::Keyless { .. } => None,
        };
        let unusable = |why: &dyn std::fmt::Display| {
            format!("{} is not a valid trusted root: {why}", rule.root.as_deref().unwrap_or_default())
        };
        let root = rule.root.as_deref().map(read).transpose()?;
        let root = TrustedRoot::from_json(root.as_deref().unwrap_or(SIGSTORE_PRODUCTION_TRUSTED_ROOT))
            .map_err(|why| unusable(&why))?;
        let verifier = Verifier::new(&root).map_err(|why| unusable(&why))?;
        Ok(Self { signer: &rule.signer, key, verifier, has_certificate_log: !root.ctlogs.is_empty() })
    }

    fn verify(&self, attachment: &Attachment, digest: &Digest) -> Signed {
        const OTHER_IMAGE: &str = "a signature is for another digest";
        match attachment {
            Attachment::Bundle(bytes) => {
                let bundle = Bundle::from_json(&String::from_utf8_lossy(bytes))
                    .map_err(|_| "a signature bundle cannot be read")?;
                let SignatureContent::DsseEnvelope(envelope) = &bundle.content else {
                    return Err("a signature bundle has no statement".to_owned());
                };
                let statement: Value = serde_json::from_slice(envelope.payload.as_bytes()).unwrap_or_default();
                let hex = &digest.as_str()["sha256:".len()..];
                if statement["predicateType"] != SIGNATURE {
                    return Err("an attestation is not a signature".to_owned());
                }
                if !statement["subject"]
                    .as_array()
                    .is_some_and(|all| all.iter().any(|subject| subject["digest"]["sha256"] == hex))
                {
                    return Err(OTHER_IMAGE.to_owned());
                }
                if self.key.is_some() {
                    return self.by_key(&envelope.pae(), &envelope.signature.sig);
                }
                self.verify_bundle(Sha256Hash::from_hex(hex).map_err(|_| OTHER_IMAGE)?.into(), &bundle)
            }
            Attachment::Legacy(payload, annotations) => {
                let claims = &serde_json::from_slice::<Value>(payload).unwrap_or_default()["critical"];
                if claims["image"]["docker-manifest-digest"] != digest.as_str()
                    || ![LEGACY_SIGNATURE, SIGNATURE].iter().any(|kind| claims["type"] == *kind)
                {
                    return Err(OTHER_IMAGE.to_owned());
                }
                let signature = annotations.get("dev.cosignproject.cosign/signature").map_or("", String::as_str);
                if self.key.is_some() {
                    return self.by_key(payload, &SignatureBytes::new(STANDARD.decode(signature).unwrap_or_default()));
                }
                let bundle = legacy_bundle(payload, signature, annotations)
                    .ok_or("a signature has no certificate, or no transparency log entry")?;
                self.verify_bundle(Artifact::from_blob(payload), &bundle)
            }
        }
    }

    /// Verifies a signature with the rule's public key. A key needs no transparency log to prove when it was valid, so
    /// this bypasses the library, which refuses any bundle without a log entry.
    fn by_key(&self, message: &[u8], signature: &SignatureBytes) -> Signed {
        let key = self.key.as_ref().and_then(|key| VerificationKey::from_spki(key).ok());
        let is_valid = key.is_some_and(|key| key.verify(message, signature).is_ok());
        let file = if let Signer::Key(file) = self.signer { file.as_str() } else { "" };
        if is_valid { Ok(format!("the key {file}")) } else { Err(format!("a signature does not match the key {file}")) }
    }

    fn verify_bundle(&self, artifact: Artifact<'_>, bundle: &Bundle) -> Signed {
        let Signer::Keyless { identity, issuer } = self.signer else {
            return Err("the trust rule specifies no identity".to_owned());
        };
        let policy = VerificationPolicy::any_identity().require_issuer(issuer);
        let policy = if self.has_certificate_log { policy } else { policy.skip_sct() };
        let verified = self
            .verifier
            .verify(artifact, bundle, &policy)
            .map_err(|why| format!("a signature is not valid ({why})"))?;
        match verified.identity().map(sigstore_verify::SubjectAltName::as_str) {
            Some(signer) if fits(identity, signer) => Ok(format!("{signer}, by {issuer}")),
            signer => Err(format!("the image is signed by {}, not by {identity}", signer.unwrap_or("nobody"))),
        }
    }
}

/// Converts a keyless signature in cosign's legacy format into a version 0.1 bundle, which has the same parts. `None`
/// if the certificate or the log entry is missing or invalid.
fn legacy_bundle(payload: &[u8], signature: &str, annotations: &BTreeMap<String, String>) -> Option<Bundle> {
    let certificate = DerCertificate::from_pem(annotations.get("dev.sigstore.cosign/certificate")?).ok()?;
    let log: Value = serde_json::from_str(annotations.get("dev.sigstore.cosign/bundle")?).ok()?;
    let entry = &log["Payload"];
    let bundle = json!({
        "mediaType": "application/vnd.dev.sigstore.bundle+json;version=0.1",
        "verificationMaterial": {
            "x509CertificateChain": { "certificates": [{ "rawBytes": STANDARD.encode(certificate.as_bytes()) }] },
            "tlogEntries": [{
                "logIndex": entry["logIndex"].as_u64()?.to_string(),
                "logId": { "keyId": STANDARD.encode(Sha256Hash::from_hex(entry["logID"].as_str()?).ok()?.as_bytes()) },
                "kindVersion": { "kind": "hashedrekord", "version": "0.0.1" },
                "integratedTime": entry["integratedTime"].as_u64()?.to_string(),
                "inclusionPromise": { "signedEntryTimestamp": log["SignedEntryTimestamp"] },
                "canonicalizedBody": entry["body"],
            }],
        },
        "messageSignature": {
            "messageDigest": { "algorithm": "SHA2_256", "digest": STANDARD.encode(Sha256::digest(payload)) },
            "signature": signature,
        },
    });
    Bundle::from_json(&bundle.to_string()).ok()
}
