//! Completion of images in the shell: the repositories that run in the swarm, then the tags of the typed one.

use std::collections::BTreeSet;

use crate::cli::connect::session::operator_credentials;
use pinnace_core::image::ImageRef;
use pinnace_engine::cluster::Cluster;
use pinnace_engine::docker::Docker;

/// The typed part of an image, after the member of `MEMBER=REF`.
struct TypedImage<'t> {
    /// The text before the image, with its `=`.
    member: &'t str,
    /// The repository, if a tag follows.
    repository: Option<&'t str>,
}

impl<'t> TypedImage<'t> {
    fn read(text: &'t str) -> Self {
        let (member, image) = text.split_at(text.rfind('=').map_or(0, |at| at + 1));
        // A colon before a slash belongs to the port of the registry.
        let colon = image.rfind(':').filter(|colon| !image[*colon..].contains('/'));
        Self { member, repository: colon.map(|colon| &image[..colon]) }
    }
}

/// Returns the whole words that the typed text can become.
pub async fn words(typed: &str, docker: Docker) -> Option<Vec<String>> {
    let TypedImage { member, repository } = TypedImage::read(typed);
    let found: Vec<String> = if let Some(repository) = repository {
        tags(repository, docker).await?.iter().map(|tag| format!("{repository}:{tag}")).collect()
    } else {
        let services = docker.services(None).await.ok()?;
        let images = services.iter().filter_map(|service| ImageRef::parse(service.image()).ok());
        let names: BTreeSet<String> = images.map(|image| format!("{}:", image.repository())).collect();
        names.into_iter().collect()
    };
    Some(found.iter().map(|word| format!("{member}{word}")).filter(|word| word.starts_with(typed)).collect())
}

async fn tags(repository: &str, docker: Docker) -> Option<Vec<String>> {
    let image = ImageRef::parse(repository).ok()?;
    Some(Cluster::new(docker, operator_credentials()).tags(image.repository()).await.known()?.names.clone())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_typed_text_is_a_member_a_repository_and_a_tag() {
        for (text, member, repository) in [
            ("", "", None),
            ("ghcr.io/ac", "", None),
            ("r:5000/app", "", None),
            ("r:5000/app:1.", "", Some("r:5000/app")),
            ("n1=nginx:", "n1=", Some("nginx")),
        ] {
            let read = TypedImage::read(text);
            assert_eq!((read.member, read.repository), (member, repository), "{text}");
        }
    }
}
