//! Who must have signed an image, and who did.

use crate::reference::ImageRef;

/// Who signs the images of some repositories.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TrustRule {
    /// Each with its registry; one that ends in `*` stands for all that begin like it.
    pub repositories: Vec<String>,
    pub signer: Signer,
    /// The file of Sigstore's trusted root; `None` for the public one.
    pub root: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Signer {
    /// The holder of the public key in this file.
    Key(String),
    /// An identity, or any that begins like one that ends in `*`, for which this issuer vouches.
    Keyless { identity: String, issuer: String },
}

/// Returns whether a text is this one, or begins like it if it ends in `*`.
pub fn fits(pattern: &str, text: &str) -> bool {
    pattern.strip_suffix('*').map_or(pattern == text, |start| text.starts_with(start))
}

impl TrustRule {
    pub fn covers(&self, image: &ImageRef) -> bool {
        self.repositories.iter().any(|pattern| covers(pattern, image))
    }

    /// Returns those of its repositories that cover none of these images.
    pub fn unmatched<'a>(&'a self, images: &'a [ImageRef]) -> impl Iterator<Item = &'a String> {
        self.repositories.iter().filter(|pattern| !images.iter().any(|image| covers(pattern, image)))
    }

    /// Returns the one of its repositories that would cover an image if it ended in `/*`.
    pub(crate) fn lacking_star(&self, image: &ImageRef) -> Option<&String> {
        self.repositories.iter().find(|pattern| covers(&format!("{pattern}/*"), image))
    }
}

fn covers(pattern: &str, image: &ImageRef) -> bool {
    // The same registry under other spellings.
    let host = image.host.to_lowercase().replace("registry-1.docker.io", "docker.io");
    let repository = format!("{}/{}", host.trim_end_matches(":443"), image.path);
    fits(pattern, &repository) || fits(pattern, &image.canonical_repository())
}

/// The question whether an image has a signature that one of some rules accepts.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SignatureQuery {
    /// The image, as `repository@digest`.
    pub image: String,
    pub rules: Vec<TrustRule>,
}

/// Who signed an image; or why no signature counts, as a clause.
pub type Signed = Result<String, String>;
