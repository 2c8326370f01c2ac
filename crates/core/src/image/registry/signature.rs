//! Trust rules, which say who must have signed an image, and the query that verifies a signature.
//!
//! Whether an image is signed follows from facts alone, like whether an image is outdated.

use crate::reference::ImageRef;

/// Requires the images of certain repositories to be signed by a certain signer.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TrustRule {
    /// The repositories that the rule covers, each including its registry. An entry that ends in `*` matches by prefix.
    pub repositories: Vec<String>,
    pub signer: Signer,
    /// The path of the Sigstore trusted root file. `None` means Sigstore's public root.
    pub root: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Signer {
    /// The image must be signed with the key pair whose public key is in this file.
    Key(String),
    /// The image must be signed by `identity`, as certified by `issuer`. An identity that ends in `*` matches by
    /// prefix.
    Keyless { identity: String, issuer: String },
}

/// True if `text` equals `pattern`. A pattern that ends in `*` matches by prefix.
pub fn fits(pattern: &str, text: &str) -> bool {
    pattern.strip_suffix('*').map_or(pattern == text, |start| text.starts_with(start))
}

impl TrustRule {
    pub fn covers(&self, image: &ImageRef) -> bool {
        self.repositories.iter().any(|pattern| covers(pattern, image))
    }

    /// Iterates over the rule's repository patterns that match none of `images`.
    pub fn unmatched<'a>(&'a self, images: &'a [ImageRef]) -> impl Iterator<Item = &'a String> {
        self.repositories.iter().filter(|pattern| !images.iter().any(|image| covers(pattern, image)))
    }

    /// Returns the rule's repository pattern that would match `image` if `/*` were appended to the pattern.
    pub(crate) fn lacking_star(&self, image: &ImageRef) -> Option<&String> {
        self.repositories.iter().find(|pattern| covers(&format!("{pattern}/*"), image))
    }
}

fn covers(pattern: &str, image: &ImageRef) -> bool {
    // Normalize the different spellings of the same registry.
    let host = image.host.to_lowercase().replace("registry-1.docker.io", "docker.io");
    let repository = format!("{}/{}", host.trim_end_matches(":443"), image.path);
    fits(pattern, &repository) || fits(pattern, &image.canonical_repository())
}

/// A request to verify that an image has a signature that at least one of `rules` accepts.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SignatureQuery {
    /// The image, as `repository@digest`.
    pub image: String,
    pub rules: Vec<TrustRule>,
}

/// The result of verifying an image's signatures: the signer, or a clause that explains why no signature was accepted.
pub type Signed = Result<String, String>;
