//! The subject of a search, as it is typed.

use std::fmt;

use crate::image::{Digest, ImageRef, RefError};

/// The images to search for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SearchSubject {
    /// An image by its digest: that of an index, or of one of its images.
    Digest(Digest),
    /// The images of a repository, or of one tag.
    Image(ImageRef),
    /// The images that are built on a base image.
    Base(ImageRef),
    /// The images that contain a package.
    Package {
        /// The name, as the package manager writes it.
        name: String,
        /// The version; `None` for any.
        version: Option<String>,
    },
}

impl SearchSubject {
    /// Parses a digest, with or without its repository, or a repository with or without a tag.
    pub fn image(text: &str) -> Result<Self, RefError> {
        let text = text.trim();
        let bare = text.strip_prefix('@').unwrap_or(text);
        if let Some(digest) = Digest::parse(bare).or_else(|| Digest::parse(&format!("sha256:{bare}"))) {
            return Ok(Self::Digest(digest));
        }
        // Screens show the beginning of a digest, and a repository of that name would never be found.
        let hex = bare.strip_prefix("sha256:").unwrap_or(bare);
        let is_hex = hex.bytes().all(|b| b.is_ascii_hexdigit()) && hex.bytes().any(|b| b.is_ascii_digit());
        if bare.starts_with("sha256:") || (is_hex && hex.len() >= 8) {
            let message = format!("a digest has 64 hexadecimal digits, this one has {}", hex.len());
            return Err(RefError { at: 0, message });
        }
        let image = ImageRef::parse(text)?;
        Ok(image.digest.clone().map_or(Self::Image(image), Self::Digest))
    }

    /// Parses the reference of a base image.
    ///
    /// # Errors
    /// If the text is not a reference.
    pub fn base(text: &str) -> Result<Self, RefError> {
        ImageRef::parse(text).map(Self::Base)
    }

    /// Parses `NAME` or `NAME@VERSION`.
    pub fn package(text: &str) -> Self {
        // The names of npm packages can begin with an `@`.
        let split = text.char_indices().skip(1).filter(|(_, c)| *c == '@').last();
        let (name, version) = split.map_or((text, None), |(at, _)| (&text[..at], Some(&text[at + 1..])));
        Self::Package { name: name.to_owned(), version: version.map(str::to_owned) }
    }
}

impl fmt::Display for SearchSubject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Digest(digest) => write!(f, "{digest}"),
            Self::Image(image) => write!(f, "{image}"),
            Self::Base(image) => write!(f, "the base image {image}"),
            Self::Package { name, version: None } => write!(f, "the package {name}"),
            Self::Package { name, version: Some(version) } => write!(f, "the package {name} {version}"),
        }
    }
}
