//! Assembles the details of an image from its index, its manifest and its configuration, and reads its package lists.

use std::sync::Arc;

use oci_distribution::manifest::OciImageManifest;
use pinnace_core::image::registry::{ImageInfo, IndexEntry, LookupError, Package, PackageList, PlatformPackages};
use pinnace_core::reference::{Digest, ImageRef};

use super::RegistryClientInner;
use super::image_requests::ManifestAnswer;
use super::manifest_parser::Manifest;

/// The maximum depth of nested indexes.
const DEEP: usize = 3;

impl RegistryClientInner {
    /// Returns the digest and the manifest or index that a reference points to. A reference without a digest is
    /// resolved first.
    async fn top_manifest(&self, image: &ImageRef) -> Result<(Digest, Arc<Manifest>), LookupError> {
        let digest = match &image.digest {
            Some(digest) => digest.clone(),
            None => self.learn(image).await?.digest,
        };
        let top = self.manifest(image, &digest, ManifestAnswer::NotAsked).await?;
        Ok((digest, top))
    }

    pub(super) async fn describe(&self, image: &ImageRef) -> Result<ImageInfo, LookupError> {
        let (digest, mut current) = self.top_manifest(image).await?;
        let (media_type, entries) = match &*current {
            Manifest::Index(index) => (index.media_type.clone(), index.entries.clone()),
            Manifest::Image(single) => (single.media_type.clone(), Vec::new()),
            Manifest::Other => (String::new(), Vec::new()),
        };
        let (mut manifest, mut platform, mut annotations) = (digest.clone(), None, std::collections::BTreeMap::new());
        for _ in 0..=DEEP {
            let single = match &*current {
                Manifest::Image(single) => single,
                Manifest::Index(index) => {
                    annotations.extend(index.annotations.clone());
                    let entry =
                        index.chosen().ok_or_else(|| LookupError::Broken("its index has no image".to_owned()))?;
                    (manifest, platform) = (entry.digest.clone(), entry.platform.clone());
                    let below = self.manifest(image, &manifest, ManifestAnswer::NotAsked).await;
                    current = below.map_err(|why| name_missing_manifest(why, &manifest))?;
                    continue;
                }
                Manifest::Other => {
                    let what = "the image's manifest has an unsupported type (neither OCI nor Docker schema 2)";
                    return Err(LookupError::Other(what.to_owned()));
                }
            };
            annotations.extend(single.annotations.clone());
            let (Some(config), Some(mut layers)) = (&single.config, single.layers.clone()) else {
                return Err(LookupError::Other(
                    "the image has digests other than sha256, which cannot be verified".to_owned(),
                ));
            };
            let read = self.configuration(image, config).await?;
            if layers.len() == read.diff_ids.len() {
                for (layer, diff_id) in layers.iter_mut().zip(&read.diff_ids) {
                    layer.diff_id.clone_from(diff_id);
                }
            }
            let (platform, config) = (platform.or_else(|| read.platform.clone()), read.config.clone());
            return Ok(ImageInfo { digest, media_type, entries, annotations, platform, manifest, layers, config });
        }
        Err(LookupError::Other(format!("more than {DEEP} indexes are nested")))
    }

    /// Reads the package list for each platform of an image. The result is empty unless the image is an index, since
    /// only an index can hold attestations.
    pub(super) async fn list_packages(&self, image: &ImageRef) -> Result<PackageList, LookupError> {
        let (_, top) = self.top_manifest(image).await?;
        let Manifest::Index(index) = &*top else { return Ok(PackageList::default()) };
        // An attestation without a subject can be attributed only if the index has a single image.
        let is_alone = index.images().count() == 1;
        let mut platforms = Vec::new();
        for entry in index.images() {
            let is_about =
                |other: &&IndexEntry| other.subject.as_ref().map_or(is_alone, |about| *about == entry.digest);
            let packages = match index.entries.iter().filter(|other| other.kind == ATTESTATION).find(is_about) {
                Some(attestation) => self.attested_packages(image, attestation).await?,
                None => None,
            };
            let platform = entry.platform.as_ref().map_or_else(|| "any platform".to_owned(), ToString::to_string);
            platforms.push(PlatformPackages { platform, packages });
        }
        Ok(PackageList(platforms))
    }

    /// Reads the packages from an attestation's SPDX document. `None` if the attestation has no such document.
    async fn attested_packages(
        &self,
        image: &ImageRef,
        attestation: &IndexEntry,
    ) -> Result<Option<Vec<Package>>, LookupError> {
        let path = format!("manifests/{}", attestation.digest);
        let accept = super::manifest_parser::accepted();
        let body = self.get_checked(image, &path, &accept, &attestation.digest, super::image_requests::MOST).await?;
        let manifest: OciImageManifest = serde_json::from_slice(&body)
            .map_err(|error| LookupError::Other(format!("the image's attestation cannot be read: {error}")))?;
        let is_list = |notes: &std::collections::BTreeMap<String, String>| {
            notes.get(PREDICATE.0).is_some_and(|kind| kind == PREDICATE.1)
        };
        let list = manifest.layers.iter().find(|layer| layer.annotations.as_ref().is_some_and(is_list));
        let Some(blob) = list.and_then(|layer| Digest::parse(&layer.digest)) else { return Ok(None) };
        let body = self.get_checked(image, &format!("blobs/{blob}"), "*/*", &blob, LARGEST).await?;
        Package::read_all(&body)
            .map(Some)
            .map_err(|error| LookupError::Other(format!("the image's package list cannot be read: {error}")))
    }
}

/// Rewords "not found" for a manifest that an index lists, so that the error names the manifest. The image lookup
/// decides separately whether any node needs that manifest.
fn name_missing_manifest(why: LookupError, digest: &Digest) -> LookupError {
    match why {
        LookupError::NotFound => LookupError::Other(format!("the registry does not have the manifest {digest}")),
        why => why,
    }
}

/// The value that marks an entry of an image index as an attestation manifest, as opposed to a runnable image.
const ATTESTATION: &str = "attestation-manifest";
/// The annotation key and value that mark an attestation's layer as an SPDX package list.
const PREDICATE: (&str, &str) = ("in-toto.io/predicate-type", "https://spdx.dev/Document");
/// The maximum size of a package list, in bytes. The list also names every file, so it reaches 50 MB for large images.
const LARGEST: usize = 128 << 20;

#[cfg(test)]
mod tests {
    use pinnace_core::image::registry::RateLimit;
    use pinnace_core::time::Time;

    use crate::registry::test_server::*;
    use crate::registry::*;

    /// A registry that stores blobs and manifests by digest, and one tag.
    #[derive(Clone, Default)]
    struct Store {
        things: BTreeMap<String, String>,
        tags: BTreeMap<String, String>,
    }

    impl Store {
        fn put(&mut self, thing: &serde_json::Value) -> String {
            let body = thing.to_string();
            let digest = sha(body.as_bytes());
            self.things.insert(digest.clone(), body);
            digest
        }

        fn fake(self) -> Fake {
            Fake::new(move |came| {
                let wanted = came.path.rsplit('/').next().unwrap();
                let digest = self.tags.get(wanted).map_or(wanted, String::as_str);
                match self.things.get(digest) {
                    Some(body) => {
                        manifest(body).with("ratelimit-limit", "100;w=21600").with("ratelimit-remaining", "76;w=21600")
                    }
                    None => status(404),
                }
            })
        }
    }

    fn config(architecture: &str) -> serde_json::Value {
        serde_json::json!({"os": "linux", "architecture": architecture, "created": "2026-11-20T09:11:02Z",
        "config": {"Cmd": ["postgres"], "Env": ["PGPASSWORD=x"], "Labels": {"a": "label"}},
        "rootfs": {"diff_ids": [sha(b"one"), sha(b"two")]}})
    }

    fn single(config: &str) -> serde_json::Value {
        let layer = |name: &str, size: i64| serde_json::json!({"mediaType": "application/vnd.oci.image.layer.v1.tar+gzip", "digest": sha(name.as_bytes()), "size": size});
        serde_json::json!({"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json",
        "config": {"mediaType": "application/vnd.oci.image.config.v1+json", "digest": config, "size": 1},
        "layers": [layer("l1", 400), layer("l2", 12)], "annotations": {"a": "manifest", "b": "\u{1b}]0;x\u{7}two"}})
    }

    fn listed(digest: &str, os: &str, architecture: &str) -> serde_json::Value {
        serde_json::json!({"mediaType": "application/vnd.oci.image.manifest.v1+json", "digest": digest, "size": 2,
        "platform": {"os": os, "architecture": architecture}})
    }

    fn index_of(entries: &[serde_json::Value]) -> serde_json::Value {
        serde_json::json!({"schemaVersion": 2, "mediaType": "application/vnd.oci.image.index.v1+json",
        "manifests": entries, "annotations": {"a": "index", "c": "three"}})
    }

    /// Returns a store with an index that lists an attestation and two images, together with all their digests.
    fn whole() -> (Store, [String; 4]) {
        let mut store = Store::default();
        let arm = {
            let it = store.put(&config("arm64"));
            store.put(&single(&it))
        };
        let amd = {
            let it = store.put(&config("amd64"));
            store.put(&single(&it))
        };
        let attested = sha(b"attestation");
        let mut attestation = listed(&attested, "unknown", "unknown");
        attestation["annotations"] = serde_json::json!({"vnd.docker.reference.type": "attestation-manifest"});
        let top = store.put(&index_of(&[attestation, listed(&arm, "linux", "arm64"), listed(&amd, "linux", "amd64")]));
        store.tags.insert("17".to_owned(), top.clone());
        (store, [top, arm, amd, attested])
    }

    #[tokio::test]
    async fn an_index_and_its_image_for_amd64() {
        let (store, [top, arm, amd, _]) = whole();
        let fake = store.fake();
        let registry = fake.registry(CredentialStore::default());
        let fact = registry.look(&image("ghcr.io/a/pg:17")).await.unwrap();
        assert_eq!(fact.children.iter().map(Digest::as_str).collect::<Vec<_>>(), [&arm, &amd]);
        assert_eq!(fact.allowance, Some(RateLimit { limit: 100, remaining: 76, window: Some(21_600) }));
        assert_eq!(fake.lines().len(), 2);

        let pinned = image(&format!("ghcr.io/a/pg@{top}"));
        let (first, second) = tokio::join!(registry.image_info(&pinned), registry.image_info(&pinned));
        let about = first.unwrap();
        assert_eq!(second.unwrap(), about);
        let asked = fake.lines();
        assert_eq!(asked.len(), 4, "the index was read by the look, and both ask once: {asked:?}");
        assert!(asked[2].ends_with(&amd) && asked[3].contains("/blobs/"), "{asked:?}");

        assert_eq!((about.digest.as_str(), about.manifest.as_str()), (top.as_str(), amd.as_str()));
        assert_eq!(about.media_type, "application/vnd.oci.image.index.v1+json");
        let kinds: Vec<&str> = about.entries.iter().map(|entry| entry.kind.as_str()).collect();
        assert_eq!(kinds, ["attestation-manifest", "", ""]);
        assert_eq!(
            (about.entries[0].platform.clone(), about.platform.clone()),
            (None, Some(Platform::new("linux", "amd64")))
        );
        let notes: Vec<_> = about.annotations.iter().map(|(key, value)| format!("{key}={value}")).collect();
        assert_eq!(notes, ["a=manifest", "b=two", "c=three"], "the manifest's win");
        assert_eq!((about.note("a"), about.size()), (Some("manifest"), 412));
        assert_eq!(about.layers[1].diff_id.as_ref().map(Digest::as_str), Some(sha(b"two").as_str()));
        assert_eq!((about.config.env.clone(), about.has_command()), (vec!["PGPASSWORD".to_owned()], true));
        assert_eq!(about.created(), Time::parse("2026-11-20T09:11:02Z"));

        registry.image_info(&pinned).await.unwrap();
        registry.look(&pinned).await.unwrap();
        let again = fake.lines();
        assert_eq!(again.len(), 5, "only the look by digest asks again: {again:?}");
        // For the other platform only its manifest and its configuration are read; nothing is read twice.
        let other = registry.image_info(&image(&format!("ghcr.io/a/pg@{arm}"))).await.unwrap();
        assert_eq!((other.entries.len(), other.platform), (0, Some(Platform::new("linux", "arm64"))));
        assert_eq!(fake.lines().len(), 7);
    }

    #[tokio::test]
    async fn a_single_image_by_tag() {
        let mut store = Store::default();
        let read = {
            let it = store.put(&config("arm64"));
            store.put(&single(&it))
        };
        store.tags.insert("1".to_owned(), read.clone());
        let fake = store.fake();
        let about = fake.registry(CredentialStore::default()).image_info(&image("reg.example/pg:1")).await.unwrap();
        assert_eq!((about.digest.as_str(), about.manifest.as_str()), (read.as_str(), read.as_str()));
        assert_eq!((about.platform, about.entries.len()), (Some(Platform::new("linux", "arm64")), 0));
        assert_eq!(fake.lines().len(), 3);
    }

    #[tokio::test]
    async fn what_cannot_be_told_says_why() {
        let (mut store, [top, _, amd, _]) = whole();
        let empty = store.put(&index_of(&[listed(&amd, "unknown", "unknown")]));
        let lost = store.put(&index_of(&[listed(&sha(b"lost"), "linux", "amd64")]));
        let bare = store.put(&single(&sha(b"no config")));
        let odd = store.put(&single("sha512:abc"));
        let old = store.put(&serde_json::json!({"schemaVersion": 1, "architecture": "amd64"}));
        let mut round = top;
        for _ in 0..3 {
            let mut entry = listed(&round, "linux", "amd64");
            entry["mediaType"] = "application/vnd.oci.image.index.v1+json".into();
            round = store.put(&index_of(&[entry]));
        }
        let registry = store.fake().registry(CredentialStore::default());
        for (digest, cause) in [
            (lost, format!("the registry does not have the manifest {}", sha(b"lost"))),
            (odd, "the image has digests other than sha256, which cannot be verified".to_owned()),
            (old, "the image's manifest has an unsupported type (neither OCI nor Docker schema 2)".to_owned()),
            (round, "more than 3 indexes are nested".to_owned()),
        ] {
            let why = registry.image_info(&image(&format!("reg.example/pg@{digest}"))).await.unwrap_err();
            assert_eq!(why, LookupError::Other(cause));
        }
        for (digest, lack) in [(empty, "its index has no image"), (bare, "its configuration is missing")] {
            let why = registry.image_info(&image(&format!("reg.example/pg@{digest}"))).await.unwrap_err();
            assert_eq!(why, LookupError::Broken(lack.to_owned()));
        }
        let why = registry.image_info(&image(&format!("reg.example/pg@{}", sha(b"nothing")))).await;
        assert_eq!(why, Err(LookupError::NotFound));
    }

    #[tokio::test]
    async fn a_manifest_that_names_another_as_its_configuration_spoils_nothing() {
        let (mut store, [top, ..]) = whole();
        let bad = store.put(&single(&top));
        let registry = store.fake().registry(CredentialStore::default());
        let about = registry.image_info(&image(&format!("reg.example/pg@{bad}"))).await.unwrap();
        assert!(about.platform.is_none() && !about.has_command());
        let good = registry.look(&image("reg.example/pg:17")).await.unwrap();
        assert_eq!(good.platforms, Some(linux(&["arm64", "amd64"])));
    }

    /// Reads the tagged image's details with a new client that uses `cache`. Also returns the HTTP methods of the
    /// requests.
    async fn described(store: &Store, cache: &std::path::Path) -> (Result<ImageInfo, LookupError>, String) {
        let fake = store.clone().fake();
        let about = fake.caching(cache).image_info(&image("ghcr.io/a/pg:17")).await;
        (about, fake.came().iter().map(|came| came.method.as_str()).collect::<Vec<_>>().join(" "))
    }

    #[tokio::test]
    async fn a_second_process_sends_only_heads_and_notices_what_was_deleted() {
        let ((mut store, [top, _, amd, _]), cache) = (whole(), tempfile::tempdir().unwrap());
        let (first, asked) = described(&store, cache.path()).await;
        assert_eq!((first.is_ok(), asked.as_str()), (true, "HEAD GET GET GET"));
        assert_eq!(described(&store, cache.path()).await, (first, "HEAD HEAD".to_owned()));
        store.things.remove(&amd);
        let gone = LookupError::Other(format!("the registry does not have the manifest {amd}"));
        assert_eq!(described(&store, cache.path()).await.0, Err(gone));
        store.things.remove(&top);
        assert_eq!(described(&store, cache.path()).await.0, Err(LookupError::NotFound));
    }

    #[tokio::test]
    async fn cached_files_have_no_values_of_variables_and_damaged_ones_are_replaced() {
        let ((store, _), cache) = (whole(), tempfile::tempdir().unwrap());
        let first = described(&store, cache.path()).await;
        for file in std::fs::read_dir(cache.path()).unwrap().flatten() {
            let text = std::fs::read_to_string(file.path()).unwrap();
            assert!(!text.contains("PGPASSWORD=x"), "{text}");
            std::fs::write(file.path(), text.replace("amd64", "s390x").replace(":400", ":999")).unwrap();
        }
        assert_eq!(described(&store, cache.path()).await, first);
        assert_eq!(described(&store, cache.path()).await.1, "HEAD HEAD");
    }

    #[tokio::test]
    async fn lookups_work_without_writing_to_the_cache() {
        let ((store, _), cache) = (whole(), tempfile::tempdir().unwrap());
        assert!(described(&store, "/dev/null/cache".as_ref()).await.0.is_ok());
        let read_only = store.fake().caching(cache.path());
        read_only.write_nothing();
        read_only.image_info(&image("ghcr.io/a/pg:17")).await.unwrap();
        assert_eq!(std::fs::read_dir(cache.path()).unwrap().count(), 0);
    }
}
