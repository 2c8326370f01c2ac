//! Tests pinnace's registry client on the lab's real registries.

use std::io::{Read as _, Seek as _, Write as _};

use pinnace_core::image::registry::LookupError;
use pinnace_core::reference::{ImageRef, Platform};
use pinnace_engine::credentials::{CredentialStore, Redacted, RegistryCredential};
use pinnace_engine::registry::{ConnectionPolicy, RegistryClient};

use crate::lab::{Lab, images, images_command, wait_for};

/// Pushes many images, given as one JSON object per line.
fn batch(lines: &str) {
    let mut file = tempfile::tempfile().unwrap();
    file.write_all(lines.as_bytes()).unwrap();
    file.rewind().unwrap();
    let done = images_command().arg("batch").stdin(file).output().unwrap();
    assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
}

fn insecure(hosts: &[&str]) -> ConnectionPolicy {
    ConnectionPolicy { insecure: hosts.iter().map(|&host| host.to_owned()).collect(), ..ConnectionPolicy::default() }
}

fn image(text: &str) -> ImageRef {
    ImageRef::parse(text).unwrap()
}

#[tokio::test]
#[ignore = "needs the lab"]
async fn a_real_registry_tells_digests_and_platforms() {
    let host = Lab::get().registry;
    let registry = RegistryClient::new(insecure(&[&host]), CredentialStore::default());
    let linux =
        |architectures: &[&str]| -> Vec<_> { architectures.iter().map(|it| Platform::new("linux", it)).collect() };
    for (tag, args, platforms) in [
        (
            "index",
            &["--index", "oci", "--platform", "linux/amd64", "--platform", "linux/arm64/v8", "--attestation"][..],
            linux(&["amd64", "arm64"]),
        ),
        (
            "list",
            &["--index", "docker", "--platform", "linux/amd64", "--platform", "linux/386"],
            linux(&["amd64", "386"]),
        ),
        ("single", &["--platform", "linux/arm64"], linux(&["arm64"])),
        ("single-oci", &["--format", "oci"], linux(&["amd64"])),
    ] {
        let text = format!("{host}/it-registry/look:{tag}");
        let pushed = images(&[&["push", &text], args].concat());
        let fact = registry.look(&image(&text)).await.unwrap();
        assert_eq!(
            (fact.digest.as_str(), fact.platforms),
            (pushed["digest"].as_str().unwrap(), Some(platforms)),
            "{tag}"
        );
        assert_eq!(fact.size.is_some(), tag.starts_with("single"));
        let pinned = image(&image(&text).pinned(&fact.digest));
        assert_eq!(registry.look(&pinned).await.unwrap().digest, fact.digest);
    }
    assert_eq!(registry.look(&image(&format!("{host}/it-registry/look:none"))).await, Err(LookupError::NotFound));
    assert_eq!(registry.look(&image(&format!("{host}/it-registry/nowhere:1"))).await, Err(LookupError::NotFound));
    let by_tls = RegistryClient::new(ConnectionPolicy::default(), CredentialStore::default());
    let why = by_tls.look(&image(&format!("{host}/it-registry/look:single"))).await;
    assert!(matches!(&why, Err(LookupError::Unreachable(text)) if text.contains("plain http")), "{why:?}");
}

#[tokio::test]
#[ignore = "needs the lab"]
async fn a_real_registry_with_a_password() {
    let Lab { auth_registry: host, auth_user: user, auth_password: password, .. } = Lab::get();
    let text = format!("{host}/it-registry/private:1");
    images(&["push", &text]);
    let (network, _) = host.rsplit_once(':').unwrap();
    let policy = || insecure(&[&format!("{network}/24")]);
    let with = |password: &str| {
        let credentials = CredentialStore::default();
        credentials.login(&host, RegistryCredential::Basic { user: user.clone(), password: Redacted::new(password) });
        RegistryClient::new(policy(), credentials)
    };
    let none = RegistryClient::new(policy(), CredentialStore::default());
    assert_eq!(none.look(&image(&text)).await, Err(LookupError::NoCredentials));
    assert_eq!(with("wrong").look(&image(&text)).await, Err(LookupError::Denied));
    assert!(with(&password).look(&image(&text)).await.unwrap().platforms.is_some());
    assert_eq!(
        with(&password).look(&image(&format!("{host}/it-registry/private:2"))).await,
        Err(LookupError::NotFound)
    );
}

/// Two hundred concurrent lookups all succeed, first from the registry and then with a warm cache.
#[tokio::test]
#[ignore = "belongs to `tests/run lab-more`"]
async fn two_hundred_tags() {
    let host = Lab::get().registry;
    // Each image has its own digest, so that each one is fetched.
    let line =
        |nth| serde_json::json!({"ref": format!("{host}/it-registry/many:{nth}"), "label": [format!("nth={nth}")]});
    let lines: Vec<String> = (0..200).map(|nth| line(nth).to_string()).collect();
    batch(&lines.join("\n"));
    let registry = RegistryClient::new(insecure(&[&host]), CredentialStore::default());
    let all: Vec<ImageRef> = (0..200).map(|nth| image(&format!("{host}/it-registry/many:{nth}"))).collect();
    for round in ["cold", "again"] {
        let facts = futures_util::future::join_all(all.iter().map(|image| registry.look(image))).await;
        assert!(facts.iter().all(Result::is_ok), "{round}: {facts:?}");
    }
}

/// Checks that a real engine accepts the `X-Registry-Auth` header that pinnace builds from a `config.json` written by
/// `docker login`.
#[tokio::test]
#[ignore = "needs the lab"]
async fn the_header_is_taken_by_a_real_engine() {
    let engine = format!("unix://{}", Lab::get().socket(1).display());
    let Lab { auth_registry: host, auth_user: user, auth_password: password, .. } = Lab::get();
    let text = format!("{host}/it-registry/engine:1");
    images(&["push", &text]);
    let home = tempfile::tempdir().unwrap();
    let config = serde_json::json!({"auths": {&host: {"username": user, "password": password}}});
    std::fs::write(home.path().join("config.json"), config.to_string()).unwrap();
    let credentials = CredentialStore::read(home.path());
    let header = credentials.header(&image(&text)).await.unwrap().unwrap();
    let ask = |header: &str| {
        let mut socket = std::os::unix::net::UnixStream::connect(engine.strip_prefix("unix://").unwrap()).unwrap();
        let lines = ["Host: docker", "Connection: close", &format!("X-Registry-Auth: {header}"), "", ""].join("\r\n");
        write!(socket, "GET /distribution/{text}/json HTTP/1.1\r\n{lines}").unwrap();
        let mut answer = String::new();
        socket.read_to_string(&mut answer).unwrap();
        answer
    };
    let answer = ask(header.reveal());
    let fact = RegistryClient::new(insecure(&[&host]), credentials).look(&image(&text)).await.unwrap();
    assert!(answer.starts_with("HTTP/1.1 200") && answer.contains(fact.digest.as_str()), "{answer}");
    assert!(!ask("").starts_with("HTTP/1.1 200"));
}

/// This test needs no lab, because the top-level domain `.invalid` never resolves (RFC 6761).
#[tokio::test]
async fn a_name_that_does_not_resolve_is_known_as_such() {
    let registry = RegistryClient::new(ConnectionPolicy::default(), CredentialStore::default());
    let nowhere = image("registry.invalid/pg:1");
    let why = registry.look(&nowhere).await;
    assert!(matches!(&why, Err(LookupError::Unreachable(text)) if text.contains("registry.invalid")), "{why:?}");
    assert!(registry.is_unresolved(&nowhere));
}

#[tokio::test]
#[ignore = "needs the lab"]
async fn a_real_registry_with_tls_is_asked_over_http2() {
    let Lab { registry: plain, folder, .. } = Lab::get();
    let pushed = images(&["push", &format!("{plain}/it-registry/http2:1")]);
    let host = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();
    let server = concat!(env!("CARGO_MANIFEST_DIR"), "/crates/engine/src/registry/testdata/server");
    let log = tempfile::NamedTempFile::new().unwrap();
    // Start a second registry, which serves the lab registry's images over TLS.
    let _server = tokio::process::Command::new("docker-registry")
        .args(["serve", &format!("{}/registry-plain/config.yml", folder.display())])
        .env("REGISTRY_HTTP_ADDR", &host)
        .env("REGISTRY_HTTP_TLS_CERTIFICATE", format!("{server}.crt"))
        .env("REGISTRY_HTTP_TLS_KEY", format!("{server}.key"))
        .env("REGISTRY_LOG_ACCESSLOG_DISABLED", "false")
        .stdout(log.reopen().unwrap())
        .stderr(std::process::Stdio::null())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    wait_for("the registry", 60, || std::net::TcpStream::connect(&host).ok());
    let registry = RegistryClient::new(insecure(&[&host]), CredentialStore::default());
    let [found, missing] = ["1", "none"].map(|tag| image(&format!("{host}/it-registry/http2:{tag}")));
    let (found, missing) = tokio::join!(registry.look(&found), registry.look(&missing));
    assert_eq!(
        (found.unwrap().digest.as_str(), missing),
        (pushed["digest"].as_str().unwrap(), Err(LookupError::NotFound))
    );
    let requests = wait_for("the log", 60, || std::fs::read_to_string(&log).ok().filter(|log| log.contains("/none")));
    assert!(requests.contains("HTTP/2.0") && !requests.contains("HTTP/1"), "{requests}");
}
