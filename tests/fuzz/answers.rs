//! Fuzz targets for responses from engines and registries. pinnace's real clients read the responses over in-memory
//! connections.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::header::{CONTENT_LENGTH, HeaderName, TRANSFER_ENCODING};
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use pinnace_core::reference::ImageRef;
use pinnace_core::text::hash::hex;
use pinnace_engine::credentials::CredentialStore;
use pinnace_engine::docker::{Docker, Endpoint, EngineAddress, LogRange, LogTarget, TaskFilter};
use pinnace_engine::registry::{ConnectionPolicy, RegistryClient, RegistryTransport};
use sha2::{Digest as _, Sha256};
use tokio::io::DuplexStream;

const MANIFEST: &str = "application/vnd.oci.image.manifest.v1+json";
const INDEX: &str = "application/vnd.oci.image.index.v1+json";

/// Maps a request's path to the response.
type Answers = Arc<dyn Fn(&str) -> Response<Full<Bytes>> + Send + Sync>;

/// Separates the responses in a script.
const SEPARATOR: &str = "\n--\n";

fn success(kind: &str, body: &[u8]) -> Response<Full<Bytes>> {
    let head = Response::builder().header("content-type", kind).header("api-version", "1.41");
    head.body(Full::new(Bytes::copy_from_slice(body))).unwrap()
}

/// Serves the responses in a script in order, and starts over after the last. Each response has a status line, headers,
/// an empty line and a body. Anything that is invalid in HTTP is dropped.
fn scripted(data: &[u8]) -> Answers {
    let script: Vec<String> = String::from_utf8_lossy(data).split(SEPARATOR).map(str::to_owned).collect();
    let asked = AtomicUsize::new(0);
    Arc::new(move |_| {
        let text = &script[asked.fetch_add(1, Ordering::Relaxed) % script.len()];
        let (head, body) = text.split_once("\n\n").unwrap_or((text, ""));
        let (mut answer, mut lines) = (success("application/json", body.as_bytes()), head.lines());
        let status = lines.next().and_then(|line| line.parse::<StatusCode>().ok());
        *answer.status_mut() = status.filter(|status| !status.is_informational()).unwrap_or_default();
        for (name, value) in lines.filter_map(|line| line.split_once(": ")) {
            if let (Ok(name), Ok(value)) = (name.parse::<HeaderName>(), value.parse())
                && ![CONTENT_LENGTH, TRANSFER_ENCODING].contains(&name)
            {
                answer.headers_mut().insert(name, value);
            }
        }
        answer
    })
}

/// Starts an in-memory server that sends `answers`, and returns a connection to the server.
fn connect(answers: &Answers) -> DuplexStream {
    let (ours, theirs) = tokio::io::duplex(64 * 1024);
    let answers = Arc::clone(answers);
    let service = hyper::service::service_fn(move |request: Request<Incoming>| {
        std::future::ready(Ok::<_, Infallible>(answers(request.uri().path())))
    });
    tokio::spawn(hyper::server::conn::http1::Builder::new().serve_connection(TokioIo::new(theirs), service));
    ours
}

/// Runs `work` with tokio's clock paused, so that every sleep ends immediately.
fn run(work: impl Future<Output = ()>) {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    runtime.enable_all().start_paused(true).build().unwrap().block_on(work);
}

/// Checks that `text` has no control characters other than newlines, because a terminal would interpret them.
fn assert_harmless(text: &str) {
    assert!(!text.chars().any(|one| one.is_control() && one != '\n'), "{text:?}");
}

/// Serves `data` as the engine's response to requests for lists, objects and streams, and then as an error response.
pub fn engine(data: &[u8]) {
    for status in [StatusCode::OK, StatusCode::SERVICE_UNAVAILABLE] {
        let body = data.to_vec();
        let answers: Answers = Arc::new(move |path| {
            let mut answer = success("application/json", &body);
            *answer.status_mut() = if path.ends_with("/_ping") { StatusCode::OK } else { status };
            answer
        });
        run(async move {
            let host = EngineAddress::Memory(Arc::new(move |_| Ok(connect(&answers))));
            let docker = Docker::new(Endpoint { name: "fuzz".into(), host }, true).unwrap();
            if let Err(fault) = docker.services(None).await {
                assert_harmless(&format!("{fault} {} {}", fault.why(), fault.hint()));
            }
            if status.is_success() {
                read_everything(&docker).await;
            }
        });
    }
}

async fn read_everything(docker: &Docker) {
    let _ = docker.tasks(TaskFilter::Running).await;
    let _ = docker.nodes().await;
    let _ = docker.info().await;
    let _ = docker.configs(&[], Some).await;
    let _ = docker.service("a").await;
    if let Ok(mut events) = docker.events(None).await {
        while let Some(Ok(_)) = events.next().await {}
    }
    if let Ok(mut log) = docker.logs(LogTarget::Service("a"), LogRange::default()).await {
        while let Some(Ok(_)) = log.next().await {}
    }
}

/// Serves `data` as an image manifest, and then as a multi-platform index.
pub fn manifest(data: &[u8]) {
    for kind in [MANIFEST, INDEX] {
        let body = data.to_vec();
        ask_registry(Arc::new(move |_| success(kind, &body)));
    }
}

/// Treats `data` as a script of registry responses, such as challenges, tokens, redirects, tag pages, rate limits and
/// errors.
pub fn registry(data: &[u8]) {
    ask_registry(scripted(data));
}

/// Serves `data` as an image's configuration.
pub fn image_config(data: &[u8]) {
    let descriptor = |kind: &str, data: &[u8]| {
        let digest = format!("sha256:{}", hex(&Sha256::digest(data)));
        serde_json::json!({ "mediaType": kind, "digest": digest, "size": data.len() })
    };
    let manifest = serde_json::json!({
        "schemaVersion": 2, "mediaType": MANIFEST,
        "config": descriptor("application/vnd.oci.image.config.v1+json", data),
        "layers": [descriptor("application/vnd.oci.image.layer.v1.tar", b"")],
    });
    let (manifest, body) = (manifest.to_string().into_bytes(), data.to_vec());
    ask_registry(Arc::new(move |path| {
        if path.contains("/blobs/") { success("application/octet-stream", &body) } else { success(MANIFEST, &manifest) }
    }));
}

fn ask_registry(answers: Answers) {
    run(async move {
        let dial = RegistryTransport::Memory(Arc::new(move |_| Ok(connect(&answers))));
        let registry = RegistryClient::over(dial, ConnectionPolicy::default(), CredentialStore::default());
        let image = ImageRef::parse("r.example/a:1").unwrap();
        let faults = [
            registry.tags(&image).await.err(),
            registry.look(&image).await.err(),
            registry.image_info(&image).await.err(),
            registry.packages(&image).await.err(),
        ];
        faults.iter().flatten().for_each(|fault| assert_harmless(&fault.text()));
    });
}
