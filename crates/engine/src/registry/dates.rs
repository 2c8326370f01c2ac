//! Caches the build time and commit of images on disk. The build behind a digest or a commit tag never changes, so each
//! machine reads it only once.

use std::collections::HashSet;

use pinnace_core::image::registry::tags::is_commit_tag;
use pinnace_core::image::registry::{Build, Tags};
use pinnace_core::reference::{Digest, ImageRef};

use super::disk_cache::DiskCache;

/// The cache key for a repository's commit tags (tags named after a Git commit), as this machine first saw them. Tags
/// that are not in that list were pushed later.
const FIRST_LIST: &str = "first list";

fn key(name: &str) -> String {
    format!("build of {name}")
}

fn lasting_key(image: &ImageRef) -> Option<String> {
    image.digest.as_ref().map(Digest::as_str).or(image.tag.as_deref().filter(|tag| is_commit_tag(tag))).map(key)
}

impl DiskCache {
    pub(super) async fn build(&self, image: &ImageRef) -> Option<Build> {
        serde_json::from_str(&self.get(image, &lasting_key(image)?).await?).ok()
    }

    pub(super) async fn put_build(&self, image: &ImageRef, build: &Build) {
        if let Some((key, text)) = lasting_key(image).zip(serde_json::to_string(build).ok()) {
            self.put(image, &key, &text).await;
        }
    }

    /// Fills in `tags.dated` with the commit tags whose builds are cached, and `tags.added` with the other commit tags
    /// that have appeared since the repository was first listed.
    pub(super) async fn with_dates(&self, image: &ImageRef, mut tags: Tags) -> Tags {
        let commits: Vec<&str> = tags.names.iter().map(String::as_str).filter(|tag| is_commit_tag(tag)).collect();
        if commits.is_empty() {
            return tags;
        }
        let Some(first_list) = self.get(image, FIRST_LIST).await else {
            self.put(image, FIRST_LIST, &commits.join(" ")).await;
            return tags;
        };

        let old: HashSet<&str> = first_list.split(' ').collect();
        let stored = self.get_all(image, commits.iter().map(|tag| key(tag))).await;
        for (tag, text) in commits.into_iter().zip(stored) {
            match text.and_then(|text| serde_json::from_str(&text).ok()) {
                Some(build) => tags.dated.push((tag.to_owned(), build)),
                None if !old.contains(tag) => tags.added.push(tag.to_owned()),
                None => {}
            }
        }
        tags
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_later_list_says_what_is_known_and_what_is_new() {
        let folder = tempfile::tempdir().unwrap();
        let cache = DiskCache::new(Some(folder.path().join("cache")));
        let image = |tag: &str| ImageRef::parse(&format!("r.example/app:{tag}")).unwrap();
        let list = |names: &str| Tags { names: names.split(' ').map(str::to_owned).collect(), ..Tags::default() };
        let first = list("3f2a9c1 b2008a4 latest");
        assert_eq!(cache.with_dates(&image("latest"), first.clone()).await, first);

        let build = Build::new(Digest::parse(&format!("sha256:{:064}", 1)).unwrap(), None, |_| None);
        for tag in ["3f2a9c1", "latest"] {
            cache.put_build(&image(tag), &build).await;
        }
        assert_eq!(cache.build(&image("latest")).await, None, "that tag moves");
        let later = cache.with_dates(&image("latest"), list("1e7b95c 3f2a9c1 b2008a4 latest")).await;
        assert_eq!((later.dated, later.added), (vec![("3f2a9c1".to_owned(), build)], vec!["1e7b95c".to_owned()]));
    }
}
