//! Streams an image's layers from the registry in order to list its files. Nothing is stored, and no layer has to fit
//! into memory.

use std::time::Duration;

use ::http::{Method, StatusCode};
use pinnace_core::image::registry::{FileEntry, ImageInfo, ImageLayer, LayerReadProgress, LookupError};
use pinnace_core::reference::ImageRef;
use pinnace_core::text::sanitize::clean;
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use super::RegistryClientInner;
use super::decompress::unpack;
use super::error::{refusal, web_page};
use super::rootfs::FileTree;

/// The maximum size of an error response's body, in bytes.
const REFUSAL: usize = 64 * 1024;
/// The number of chunks buffered between the download and the decompression.
const AHEAD: usize = 8;
/// The number of downloaded bytes between two progress reports.
const STEP: u64 = 1 << 20;

/// The uncompressed size, in bytes, up to which an image is accepted whatever its compression ratio.
const USUAL: u64 = 1 << 30;
/// The maximum compression ratio for images that unpack to more than [`USUAL`]. Real images stay below 20, and the
/// limit stops a decompression bomb from keeping a processor busy for a minute.
const RATIO: u64 = 100;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LayerLimits {
    /// The maximum compressed size of all layers together, in bytes.
    pub bytes: u64,
    /// The maximum uncompressed size of all layers together, in bytes.
    pub unpacked: u64,
    /// The maximum number of tar entries in all layers together.
    pub entries: usize,
    /// The timeout for receiving the next chunk of a layer.
    pub silence: Duration,
}

impl Default for LayerLimits {
    fn default() -> Self {
        Self { bytes: 2_000_000_000, unpacked: 20_000_000_000, entries: 1_000_000, silence: Duration::from_secs(30) }
    }
}

impl LayerLimits {
    /// Returns the maximum uncompressed size for an image with the given compressed size.
    fn unpacked_for(&self, compressed: u64) -> u64 {
        self.unpacked.min(compressed.saturating_mul(RATIO).max(USUAL))
    }
}

/// The state that is passed from layer to layer: the file tree so far, and the number of bytes that may still be
/// unpacked.
struct UnpackState {
    tree: FileTree,
    left: u64,
}

impl RegistryClientInner {
    /// Reads all layers, base layer first, and returns the files of the resulting file system.
    pub(super) async fn unpack(
        &self,
        image: &ImageRef,
        about: &ImageInfo,
        bounds: &LayerLimits,
        progress: impl Fn(LayerReadProgress) + Send + Sync,
    ) -> Result<Vec<FileEntry>, LookupError> {
        let of = about.size();
        if of > bounds.bytes {
            let (all, most) = (megabytes(of), megabytes(bounds.bytes));
            return Err(LookupError::Other(format!("the image's layers total {all}, but the limit is {most}")));
        }
        let mut reading = LayerReadProgress { layer: 0, layers: about.layers.len(), bytes: 0, of };
        let left = bounds.unpacked_for(of);
        let mut work = UnpackState { tree: FileTree::new(bounds.entries), left };
        for layer in &about.layers {
            reading.layer += 1;
            progress(reading);
            let named = |why: LookupError| match why {
                // A missing layer means that the whole image cannot be pulled.
                LookupError::NotFound => {
                    LookupError::Other(format!("the registry does not have the layer {}", layer.digest))
                }
                LookupError::Other(text) => LookupError::Other(format!("layer {}: {text}", layer.digest)),
                why => why,
            };
            work = self.layer(image, layer, work, bounds, &mut reading, &progress).await.map_err(named)?;
        }
        Ok(work.tree.files())
    }

    async fn layer(
        &self,
        image: &ImageRef,
        layer: &ImageLayer,
        mut work: UnpackState,
        bounds: &LayerLimits,
        reading: &mut LayerReadProgress,
        progress: &(impl Fn(LayerReadProgress) + Send + Sync),
    ) -> Result<UnpackState, LookupError> {
        if !layer.media_type.contains("tar") || layer.media_type.contains("encrypted") {
            return Err(LookupError::Other(format!("it has an unsupported type: {}", layer.media_type)));
        }
        let _turn = self.turn(&image.host).await;
        let uri = self.uri(image, &format!("blobs/{}", layer.digest)).await?;
        let opened = timeout(self.policy.limits.call, self.open(image, Method::GET, uri, "*/*"));
        let mut opened = opened.await.map_err(|_| silent(&image.host, self.policy.limits.call))??;
        if opened.status != StatusCode::OK {
            let status = opened.status;
            let body = timeout(bounds.silence, opened.whole(REFUSAL)).await;
            let body = body.ok().and_then(Result::ok).map_or_default(|answer| answer.body);
            return Err(refusal(status, &body));
        }
        if let Some(why) = web_page(&opened.headers, b"") {
            return Err(why);
        }
        let (to, from) = mpsc::channel(AHEAD);
        let digest = layer.digest.clone();
        let unpacking = spawn_blocking(move || unpack(from, &digest, &mut work.tree, &mut work.left).map(|()| work));
        // The block owns the sender, so the decompression sees the end of the layer however the download ends.
        let feed = async move {
            let before = reading.bytes;
            let mut reported = reading.bytes;
            let host = opened.host().to_owned();
            while let Some(piece) =
                timeout(bounds.silence, opened.chunk()).await.map_err(|_| silent(&host, bounds.silence))??
            {
                reading.bytes += piece.len() as u64;
                if reading.bytes - before > layer.size {
                    let size = layer.size;
                    return Err(LookupError::Other(format!("it is longer than the {size} bytes in its manifest")));
                }
                if reading.bytes - reported >= STEP {
                    reported = reading.bytes;
                    progress(*reading);
                }
                if to.send(piece).await.is_err() {
                    // The decompression has stopped, and its own result holds the reason.
                    return Ok(());
                }
            }
            if reading.bytes - before < layer.size {
                let (came, size) = (reading.bytes - before, layer.size);
                return Err(LookupError::Other(format!("it ends after {came} of the {size} bytes in its manifest")));
            }
            progress(*reading);
            Ok(())
        };
        let fed = feed.await;
        let unpacked = unpacking.await.map_err(|_| LookupError::Other("pinnace failed to read it".to_owned()))?;
        // A broken download is the cause of the decompression error that follows, so it is reported first.
        fed?;
        unpacked.map_err(|text| LookupError::Other(clean(&text)))
    }
}

fn silent(host: &str, limit: Duration) -> LookupError {
    LookupError::Unreachable(format!("{host} sent nothing for {} s", limit.as_secs()))
}

fn megabytes(bytes: u64) -> String {
    format!("{} MB", bytes.div_ceil(1_000_000))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_images_may_not_unpack_to_everything() {
        let limits = LayerLimits::default();
        for (compressed, unpacked) in
            [(0, USUAL), (1_000_000, USUAL), (100_000_000, 10_000_000_000), (u64::MAX, limits.unpacked)]
        {
            assert_eq!(limits.unpacked_for(compressed), unpacked);
        }
    }

    use std::io::Write as _;

    use pinnace_core::image::registry::{ImageFileKind, ImageInfo, ImageLayer, LayerReadProgress};

    use crate::registry::test_server::*;
    use crate::registry::*;

    /// Builds a tar of these paths: a path that ends in `/` is a folder, `a -> b` a symbolic link, `a = b` a hard link.
    fn tarred(paths: &[&str]) -> Vec<u8> {
        let mut tar = tar::Builder::new(Vec::new());
        for path in paths {
            let mut header = tar::Header::new_gnu();
            header.set_mode(0o644);
            if let Some((path, to)) = path.split_once(" -> ") {
                header.set_entry_type(tar::EntryType::Symlink);
                header.set_size(0);
                tar.append_link(&mut header, path, to).unwrap();
            } else if let Some((path, to)) = path.split_once(" = ") {
                header.set_entry_type(tar::EntryType::Link);
                header.set_size(0);
                tar.append_link(&mut header, path, to).unwrap();
            } else if path.ends_with('/') {
                header.set_entry_type(tar::EntryType::Directory);
                header.set_size(0);
                tar.append_data(&mut header, path, &[][..]).unwrap();
            } else {
                header.set_size(path.len() as u64);
                tar.append_data(&mut header, path, path.as_bytes()).unwrap();
            }
        }
        tar.into_inner().unwrap()
    }

    fn gzip(bytes: &[u8]) -> Vec<u8> {
        let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        gzip.write_all(bytes).unwrap();
        gzip.finish().unwrap()
    }

    fn zstd(bytes: &[u8]) -> Vec<u8> {
        ruzstd::encoding::compress_to_vec(bytes, ruzstd::encoding::CompressionLevel::Fastest)
    }

    const OCI: &str = "application/vnd.oci.image.layer.v1.tar+gzip";

    fn layer(blob: &[u8], media_type: &str) -> ImageLayer {
        ImageLayer {
            digest: Digest::parse(&sha(blob)).unwrap(),
            media_type: media_type.to_owned(),
            size: blob.len() as u64,
            diff_id: None,
        }
    }

    fn about(layers: Vec<ImageLayer>) -> ImageInfo {
        let digest = Digest::parse(&sha(b"image")).unwrap();
        let about = serde_json::json!({"digest": digest, "media_type": "", "manifest": digest, "platform": null});
        ImageInfo { layers, ..serde_json::from_value(about).unwrap() }
    }

    /// Returns a registry whose blobs are on another host.
    fn serving(blobs: &[Vec<u8>]) -> Fake {
        let blobs: BTreeMap<String, Vec<u8>> = blobs.iter().map(|blob| (sha(blob), blob.clone())).collect();
        Fake::new(move |came| {
            let digest = came.path.rsplit('/').next().unwrap();
            match (came.host.as_str(), blobs.get(digest)) {
                (_, None) => status(404),
                ("https://cdn.example", Some(blob)) => status(200).body(blob.clone()),
                _ if came.header("authorization").is_none() => status(401).with("www-authenticate", "Basic realm=x"),
                _ => status(307).with("location", format!("https://cdn.example/{digest}")),
            }
        })
    }

    async fn read(fake: &Fake, layers: Vec<ImageLayer>, bounds: &LayerLimits) -> Result<Vec<FileEntry>, LookupError> {
        let credentials = CredentialStore::default();
        credentials.login("reg.example", RegistryCredential::Basic { user: "u".into(), password: Redacted::new("p") });
        fake.registry(credentials).files(&image("reg.example/pg:1"), &about(layers), bounds, |_| ()).await
    }

    /// Returns the paths of the files in an image with a single layer, or the error.
    async fn one(blob: &[u8], media_type: &str, bounds: &LayerLimits) -> Result<Vec<String>, String> {
        let files = read(&serving(&[blob.to_vec()]), vec![layer(blob, media_type)], bounds).await;
        let prefix = format!("layer {}: ", sha(blob));
        match files {
            Ok(files) => Ok(files.into_iter().map(|file| file.path).collect()),
            Err(LookupError::Other(text)) => Err(text.strip_prefix(&prefix).unwrap_or(&text).to_owned()),
            Err(why) => Err(format!("{why:?}")),
        }
    }

    #[tokio::test]
    async fn layers_of_every_packing_on_one_another() {
        let lowest =
            gzip(&tarred(&["lib/", "lib/a.so", "lib/b.so", "etc/", "etc/x", "bin -> usr/bin", "lib/c.so = lib/a.so"]));
        let middle = zstd(&tarred(&["lib/.wh.b.so", "etc/.wh..wh..opq", "etc/y"]));
        let top = tarred(&["usr/bin/postgres"]);
        let kinds = [
            "application/vnd.docker.image.rootfs.diff.tar.gzip",
            "application/vnd.oci.image.layer.v1.tar+zstd",
            "application/vnd.oci.image.layer.v1.tar",
        ];
        let blobs = [lowest, middle, top];
        let layers: Vec<ImageLayer> = blobs.iter().zip(kinds).map(|(blob, kind)| layer(blob, kind)).collect();
        let fake = serving(&blobs);
        let files = read(&fake, layers, &LayerLimits::default()).await.unwrap();
        let found: Vec<_> = files.iter().map(|file| (file.path.as_str(), file.kind, file.size)).collect();
        assert_eq!(
            found,
            [
                ("/bin", ImageFileKind::Link, 0),
                ("/etc", ImageFileKind::Dir, 0),
                ("/etc/y", ImageFileKind::File, 5),
                ("/lib", ImageFileKind::Dir, 0),
                ("/lib/a.so", ImageFileKind::File, 8),
                ("/lib/c.so", ImageFileKind::File, 0),
                ("/usr/bin/postgres", ImageFileKind::File, 16),
            ]
        );
        let shown: Vec<_> =
            fake.came().iter().map(|came| (came.host.clone(), came.header("authorization").is_some())).collect();
        let at = |host: &str, shown| (format!("https://{host}"), shown);
        let (reg, cdn) = (at("reg.example", true), at("cdn.example", false));
        let expected = [at("reg.example", false), reg.clone(), cdn.clone(), reg.clone(), cdn.clone(), reg, cdn];
        assert_eq!(shown, expected, "the password goes to the registry only, and each layer is read once");
    }

    #[tokio::test]
    async fn packings_in_pieces() {
        let tar = tarred(&["lib/", "lib/a.so", "share/x.sql"]);
        let (head, tail) = tar.split_at(700);
        let skipped = [&[0x5a, 0x2a, 0x4d, 0x18, 3, 0, 0, 0][..], b"abc"].concat();
        for blob in [
            [gzip(head), gzip(tail)].concat(),
            [zstd(head), skipped.clone(), zstd(tail)].concat(),
            [skipped, zstd(&tar)].concat(),
            [tar.clone(), vec![0; 10_000]].concat(),
        ] {
            let paths = one(&blob, OCI, &LayerLimits::default()).await;
            assert_eq!(paths, Ok(["/lib", "/lib/a.so", "/share/x.sql"].map(str::to_owned).to_vec()));
        }
        assert_eq!(one(&gzip(&[0; 1024]), OCI, &LayerLimits::default()).await, Ok(Vec::new()), "an empty layer");
    }

    #[tokio::test]
    async fn long_names() {
        let long = format!("usr/{}/x", "n".repeat(300));
        let gnu = tarred(&[&long]);
        let mut pax = tar::Builder::new(Vec::new());
        let name = format!("{long}ü");
        pax.append_pax_extensions([("path", name.as_bytes()), ("mtime", b"1.5")]).unwrap();
        let mut header = tar::Header::new_ustar();
        header.set_size(0);
        header.set_cksum();
        pax.append(&header, &[][..]).unwrap();
        for (blob, path) in [(gnu, long), (pax.into_inner().unwrap(), name)] {
            assert_eq!(one(&blob, OCI, &LayerLimits::default()).await, Ok(vec![format!("/{path}")]));
        }
    }

    /// Builds a GNU long-name header that announces `size` bytes, followed by the name.
    fn long_name(size: usize) -> Vec<u8> {
        let mut header = tar::Header::new_gnu();
        header.set_entry_type(tar::EntryType::GNULongName);
        header.set_size(size as u64);
        header.set_cksum();
        [header.as_bytes().to_vec(), vec![b'a'; size.next_multiple_of(512)], tarred(&["x"])].concat()
    }

    #[tokio::test]
    async fn what_would_exhaust_the_reader() {
        let tar = tarred(&["a", "b", "c"]);
        let bounds = LayerLimits::default();
        for (blob, bounds, cause) in [
            (gzip(&tar), LayerLimits { entries: 2, ..bounds.clone() }, "the image has more than the limit of 2 files"),
            (gzip(&long_name(2 << 20)), bounds.clone(), "it has a header of more than 1 MB"),
            (gzip(&long_name(8000)), bounds.clone(), "it has a path of more than 4096 bytes"),
            (
                gzip(&tarred(&["a"]).repeat(100)),
                LayerLimits { unpacked: 600, ..bounds.clone() },
                "the unpacked layer exceeds the size limit, and may be a decompression bomb",
            ),
            (
                gzip(&tar),
                LayerLimits { bytes: 10, ..bounds.clone() },
                "the image's layers total 1 MB, but the limit is 1 MB",
            ),
        ] {
            assert_eq!(one(&blob, OCI, &bounds).await, Err(cause.to_owned()));
        }
    }

    /// Builds a zstd frame (RFC 8878) in which each of `blocks` four-byte blocks unpacks to 128 KiB.
    fn zstd_bomb(blocks: usize) -> Vec<u8> {
        let block = |is_last: bool| {
            let head = ((128 * 1024) << 3) | (1 << 1) | u32::from(is_last);
            [&head.to_le_bytes()[..3], &[0]].concat()
        };
        // No content size, no checksum, and a window of 1 MiB.
        let mut frame = vec![0x28, 0xb5, 0x2f, 0xfd, 0x00, 10 << 3];
        (1..blocks).for_each(|_| frame.extend(block(false)));
        frame.extend(block(true));
        frame
    }

    #[tokio::test]
    async fn a_few_bytes_of_zstd_that_unpack_to_much_are_a_bomb() {
        let mut file = tar::Header::new_gnu();
        file.set_path("zeros").unwrap();
        file.set_size(7 << 30);
        file.set_cksum();
        // 64 MiB of zeros behind the file's header, from 2 KiB.
        let blob = [zstd(file.as_bytes()), zstd_bomb(512)].concat();
        let bounds = LayerLimits { unpacked: 8 << 20, ..LayerLimits::default() };
        let cause = "the unpacked layer exceeds the size limit, and may be a decompression bomb";
        assert_eq!(one(&blob, OCI, &bounds).await, Err(cause.to_owned()));
    }

    #[tokio::test]
    async fn what_is_no_layer() {
        let good = gzip(&tarred(&["a", "b"]));
        let mut sparse = tar::Header::new_gnu();
        sparse.set_entry_type(tar::EntryType::GNUSparse);
        sparse.set_size(0);
        sparse.set_cksum();
        for (blob, media_type, cause) in [
            (
                good.clone(),
                "application/vnd.cncf.helm.chart",
                "it has an unsupported type: application/vnd.cncf.helm.chart",
            ),
            (
                good.clone(),
                "application/vnd.oci.image.layer.v1.tar+gzip+encrypted",
                "it has an unsupported type: application/vnd.oci.image.layer.v1.tar+gzip+encrypted",
            ),
            (sparse.as_bytes().to_vec(), OCI, "it has files in an old sparse format, which is not supported"),
            (good[..good.len() / 2].to_vec(), OCI, "the data is truncated"),
            (
                vec![b'x'; 2048],
                OCI,
                &format!(
                    "it cannot be unpacked: numeric field was not a number: xxxxxxxx when getting cksum for {}",
                    "x".repeat(36)
                ),
            ),
        ] {
            assert_eq!(one(&blob, media_type, &LayerLimits::default()).await, Err(cause.to_owned()));
        }
        for broken in [&[0x1f, 0x8b, 9, 9, 9, 9][..], &[0x28, 0xb5, 0x2f, 0xfd, 255, 255, 255][..]] {
            assert!(one(broken, OCI, &LayerLimits::default()).await.is_err());
        }
    }

    #[tokio::test]
    async fn what_comes_must_be_what_was_named() {
        let blob = gzip(&tarred(&["a"]));
        let other = gzip(&tarred(&["b"]));
        let (served, size) = (other.clone(), other.len());
        let fake = Fake::new(move |_| status(200).body(served.clone()));
        let named = layer(&blob, OCI);
        for (layer, cause) in [
            (
                ImageLayer { size: size as u64, ..named.clone() },
                format!("the received data has a different digest: {}", sha(&other)),
            ),
            (ImageLayer { size: 5, ..named.clone() }, "it is longer than the 5 bytes in its manifest".to_owned()),
            (
                ImageLayer { size: 500, ..named.clone() },
                format!("it ends after {size} of the 500 bytes in its manifest"),
            ),
        ] {
            let why = read(&fake, vec![layer], &LayerLimits::default()).await;
            assert_eq!(why, Err(LookupError::Other(format!("layer {}: {cause}", named.digest))));
        }
        let gone = read(&Fake::new(|_| status(404)), vec![named.clone()], &LayerLimits::default()).await;
        assert_eq!(gone, Err(LookupError::Other(format!("the registry does not have the layer {}", named.digest))));
        let denied = read(&Fake::new(|_| status(403)), vec![named], &LayerLimits::default()).await;
        assert_eq!(denied, Err(answered(403, "")));
    }

    #[tokio::test]
    async fn a_stream_that_falls_silent_has_an_end() {
        let blob = gzip(&tarred(&["a"]));
        let named = ImageLayer { size: 4000, ..layer(&blob, OCI) };
        let fake = Fake::new(move |_| ScriptedReply { stalls: true, ..status(200).body(blob.clone()) });
        let bounds = LayerLimits { silence: Duration::from_millis(50), ..LayerLimits::default() };
        let why = read(&fake, vec![named], &bounds).await;
        assert_eq!(why, Err(LookupError::Unreachable("reg.example sent nothing for 0 s".into())));
    }

    #[tokio::test]
    async fn progress_is_told() {
        let blobs = [vec![7; 5 << 20], gzip(&tarred(&["a"]))];
        // The first blob is a tar with 5 MB of other bytes after it, which give several progress reports.
        let blobs = [[tarred(&["x"]), blobs[0].clone()].concat(), blobs[1].clone()];
        let layers: Vec<ImageLayer> = blobs.iter().map(|blob| layer(blob, OCI)).collect();
        let of: u64 = layers.iter().map(|layer| layer.size).sum();
        let told: Mutex<Vec<LayerReadProgress>> = Mutex::default();
        let blobs: BTreeMap<String, Vec<u8>> = blobs.iter().map(|blob| (sha(blob), blob.clone())).collect();
        let fake = Fake::new(move |came| status(200).body(blobs[came.path.rsplit('/').next().unwrap()].clone()));
        let note = |reading| lock(&told).push(reading);
        let registry = fake.registry(CredentialStore::default());
        registry.files(&image("reg.example/pg:1"), &about(layers), &LayerLimits::default(), note).await.unwrap();
        let told = lock(&told).clone();
        assert_eq!(told.first(), Some(&LayerReadProgress { layer: 1, layers: 2, bytes: 0, of }));
        assert_eq!(told.last(), Some(&LayerReadProgress { layer: 2, layers: 2, bytes: of, of }));
        assert!(told.len() > 4 && told.windows(2).all(|pair| pair[0].bytes <= pair[1].bytes), "{told:?}");
    }

    #[tokio::test]
    async fn a_layer_elsewhere_that_wants_a_log_in_is_a_refusal() {
        let blob = gzip(&tarred(&["a"]));
        for challenge in [r#"Bearer realm="https://evil.example/token""#, "Basic realm=x"] {
            let fake = Fake::new(move |came| match (came.host.as_str(), came.header("authorization")) {
                ("https://reg.example", None) => status(401).with("www-authenticate", "Basic realm=x"),
                ("https://reg.example", Some(_)) => {
                    status(307).with("location", format!("https://evil.example{}", came.path))
                }
                _ => status(401).with("www-authenticate", challenge),
            });
            let why = read(&fake, vec![layer(&blob, OCI)], &LayerLimits::default()).await.unwrap_err();
            let text = "reg.example redirects to evil.example, which requires credentials; none were sent there";
            assert_eq!(why, LookupError::Other(format!("layer {}: {text}", sha(&blob))), "{challenge}");
            let elsewhere: Vec<ReceivedRequest> =
                fake.came().into_iter().filter(|came| came.host != "https://reg.example").collect();
            let path = format!("GET https://evil.example/v2/pg/blobs/{}", sha(&blob));
            assert_eq!(elsewhere.iter().map(ReceivedRequest::line).collect::<Vec<_>>(), [path]);
            assert_eq!(elsewhere[0].header("authorization"), None, "{challenge}");
        }
    }
}
