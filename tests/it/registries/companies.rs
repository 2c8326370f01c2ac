//! Corporate registry setups: proxies, mirrors and private certificates. The servers are real, and pinnace must succeed
//! wherever `skopeo` does.
//!
//! The servers listen on the lab's address, because requests to a loopback address skip both the proxy and certificate
//! checks.

use std::net::{TcpListener, TcpStream};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use base64::Engine as _;
use tempfile::TempDir;

use crate::lab::{Image, Lab, wait_for};

/// A home folder, with the servers that a test started.
struct Company {
    home: TempDir,
    address: String,
    servers: Vec<Child>,
}

impl Company {
    fn new(lab: &Lab) -> Self {
        Self {
            home: tempfile::tempdir().unwrap(),
            address: lab.registry.split(':').next().unwrap().to_owned(),
            servers: Vec::new(),
        }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    fn command(&self, line: &str) -> Command {
        let mut shell = Command::new("/bin/sh");
        shell
            .args(["-c", line])
            .current_dir(self.home.path())
            .env_clear()
            .env("HOME", self.home.path())
            .stdin(Stdio::null());
        shell.env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin").env("PINNACE", env!("CARGO_BIN_EXE_pinnace"));
        shell.env("DOCKER_HOST", format!("unix://{}", self.path("engine").display()));
        shell
    }

    /// Runs a shell command, and returns whether it succeeded and what it printed.
    fn run(&self, line: &str) -> (bool, String) {
        let ended = self.command(line).output().unwrap();
        (ended.status.success(), String::from_utf8_lossy(&[ended.stdout, ended.stderr].concat()).into_owned())
    }

    #[track_caller]
    fn must(&self, line: &str) -> String {
        let (is_done, said) = self.run(line);
        assert!(is_done, "{line}: {said}");
        said
    }

    fn start(&mut self, name: &str, line: &str) {
        self.servers.push(self.command(&format!("exec {line} >{name}.log 2>&1")).spawn().unwrap());
    }

    /// Starts a server, after filling in `HOST` and `PORT` in its configuration. Returns the server's address.
    fn serve(&mut self, name: &str, program: &str, configuration: &str) -> String {
        let port = TcpListener::bind((self.address.as_str(), 0)).unwrap().local_addr().unwrap().port();
        std::fs::write(
            self.path(name),
            configuration.replace("HOST", &self.address).replace("PORT", &port.to_string()),
        )
        .unwrap();
        self.start(name, &format!("{program} {name}"));
        let place = format!("{}:{port}", self.address);
        wait_for(name, 60, || TcpStream::connect(&place).ok());
        place
    }

    /// Starts a pull-through cache of the lab's registry.
    fn cache(&mut self, name: &str, lab: &Lab, tls: &str) -> String {
        let storage =
            format!("storage: {{filesystem: {{rootdirectory: {}}}}}", self.path(&format!("{name}.data")).display());
        let configuration = format!(
            "version: 0.1\n{storage}\nproxy: {{remoteurl: 'http://{}'}}\nhttp: {{addr: 'HOST:PORT'{tls}}}\n",
            lab.registry
        );
        self.serve(name, "docker-registry serve", &configuration)
    }

    /// Creates a self-signed certificate that is marked as a CA, as the Distribution registry's documentation
    /// recommends.
    fn self_signed(&self, name: &str, address: &str) {
        let key = format!("-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout {name}.key");
        self.must(&format!(
            "openssl req -x509 {key} -subj /CN={name} -addext subjectAltName=IP:{address} -days 2 -out {name}.crt"
        ));
    }

    /// Asserts that both skopeo and pinnace can inspect the image. If `cause` is given, asserts instead that both fail,
    /// and that pinnace reports `cause`.
    #[track_caller]
    fn agree(&self, variables: &str, (reference, image): (&str, &Image), skopeo: &str, cause: Option<&str>) {
        let theirs = self.run(&format!("{variables} skopeo inspect --no-tags {skopeo} docker://{reference}"));
        let ours = self.run(&format!("{variables} $PINNACE --read-only inspect {reference}"));
        assert_eq!((theirs.0, ours.0), (cause.is_none(), cause.is_none()), "{variables}\n{}\n{}", theirs.1, ours.1);
        assert!(ours.1.contains(cause.unwrap_or(&image.digest)), "{variables}: {}", ours.1);
    }
}

impl Drop for Company {
    fn drop(&mut self) {
        for server in &mut self.servers {
            let _ = Command::new("kill").arg(server.id().to_string()).status();
            let _ = server.wait();
        }
    }
}

const TLS: &str = ", tls: {certificate: server.crt, key: server.key}";

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_self_signed_certificate_and_a_client_certificate() {
    let lab = Lab::get();
    let (mut company, image) = (Company::new(&lab), lab.push("it/company/certified:1", "sleep", &[]));
    for (name, address) in [("server", company.address.as_str()), ("clients", "127.0.0.1"), ("elsewhere", "127.0.0.1")]
    {
        company.self_signed(name, address);
    }
    let check = |company: &Company, host: &str, files: &str, cause| {
        let folder = format!(".config/docker/certs.d/{host}");
        company.must(&format!("rm -rf {folder}; mkdir -p {folder}; for file in {files}; do cp $file {folder}; done"));
        company.agree("", (&format!("{host}/it/company/certified:1"), &image), &format!("--cert-dir {folder}"), cause);
    };
    let open = company.cache("open", &lab, TLS);
    check(&company, &open, "", Some("not signed by a known CA: put the CA into /etc/docker/certs.d"));
    check(&company, &open, "elsewhere.crt", Some("not signed by a known CA"));
    check(&company, &open, "server.crt", None);
    let misnamed = company.cache("misnamed", &lab, &TLS.replace("server", "elsewhere"));
    check(&company, &misnamed, "elsewhere.crt", Some("not valid for name"));

    // Without extensions, OpenSSL 3.0 creates an X.509 version 1 certificate.
    company.must("openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout client.key -subj /CN=jo -out client.csr");
    company.must("openssl x509 -req -in client.csr -CA clients.crt -CAkey clients.key -days 2 -out client.cert");
    let closed = company.cache("closed", &lab, &TLS.replace('}', ", clientcas: [clients.crt]}"));
    check(&company, &closed, "server.crt", Some("it requires a trusted client certificate"));
    check(&company, &closed, "server.crt client.cert client.key", None);
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_proxy_is_used_as_the_variables_say() {
    let lab = Lab::get();
    let (mut company, image) = (Company::new(&lab), lab.push("it/company/proxied:1", "sleep", &[]));
    company.self_signed("server", &company.address.clone());
    let registry = company.cache("registry", &lab, TLS);
    let folder = format!(".config/docker/certs.d/{registry}");
    company.must(&format!("mkdir -p {folder}; cp server.crt {folder}"));
    let proxy =
        company.serve("proxy", "tinyproxy -d -c", "Listen HOST\nPort PORT\nBasicAuth jo secret\nLogLevel Connect\n");
    let (reference, skopeo) = (format!("{registry}/it/company/proxied:1"), format!("--cert-dir {folder}"));
    let dead = format!("{}:1", company.address);
    for (variables, cause) in [
        (format!("https_proxy=http://jo:secret@{proxy}"), None),
        (format!("HTTPS_PROXY={proxy}"), Some("407 Proxy Authentication Required")),
        (format!("HTTPS_PROXY={dead}"), Some("in HTTPS_PROXY cannot be reached")),
        (format!("HTTP_PROXY={dead}"), None),
        (format!("HTTPS_PROXY={dead} NO_PROXY={registry}"), None),
        (format!("HTTPS_PROXY={dead} no_proxy=x,{}/24", company.address), None),
        (format!("HTTPS_PROXY={dead} NO_PROXY={dead}"), Some("cannot be reached")),
    ] {
        company.agree(&variables, (&reference, &image), &skopeo, cause);
    }
    let plain = format!("$PINNACE inspect --plain-http {} {}", lab.registry, image.text);
    assert!(company.must(&format!("HTTP_PROXY=jo:secret@{proxy} {plain}")).contains(&image.digest));
    assert!(!company.run(&format!("HTTP_PROXY={proxy} {plain}")).0, "the proxy wants its login");
    assert!(
        company.run(&format!("HTTP_PROXY=jo:wrong@{proxy} {plain}")).1.contains("proxy"),
        "a wrong password is not the registry's"
    );
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn the_engines_mirror_serves_docker_hub() {
    let lab = Lab::get();
    let (mut company, image) = (Company::new(&lab), lab.push("it/company/mirrored:1", "sleep", &[]));
    let mirror = company.cache("mirror", &lab, "");
    let configuration =
        format!("[[registry]]\nlocation = 'docker.io'\n[[registry.mirror]]\nlocation = '{mirror}'\ninsecure = true\n");
    std::fs::write(company.path("registries.conf"), configuration).unwrap();
    // A proxy that does not exist makes Docker Hub unreachable, so only the mirror can serve the image.
    let variables = format!("HTTPS_PROXY=127.0.0.1:1 NO_PROXY={mirror}");
    let reference = "docker.io/it/company/mirrored:1";
    company.agree(&variables, (reference, &image), "", Some("in HTTPS_PROXY cannot be reached"));
    // Start a separate engine without a network. The engine is needed only to report its registry mirrors.
    company.must("echo {} >daemon.json");
    let places =
        "--config-file daemon.json --data-root $HOME/data --exec-root $HOME/run --pidfile $HOME/pid -H $DOCKER_HOST";
    company.start(
        "engine",
        &format!("unshare -nm dockerd {places} -s vfs -b none --iptables=false --registry-mirror http://{mirror}"),
    );
    wait_for("the engine", 120, || company.run("docker info").1.contains(&mirror).then_some(()));
    company.agree(&variables, (reference, &image), "--registries-conf registries.conf", None);
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn credentials_come_from_the_variable_before_the_file() {
    let lab = Lab::get();
    let company = Company::new(&lab);
    let image = Image::push(&format!("{}/it/company/private:1", lab.auth_registry), "sleep", &[]);
    let config = |password: &str| {
        let login = format!("{}:{password}", std::env::var("PINNACE_LAB_AUTH_USER").unwrap());
        serde_json::json!({ "auths": { &lab.auth_registry: { "auth": base64::prelude::BASE64_STANDARD.encode(login) } } })
    };
    let (good, wrong) = (config(&std::env::var("PINNACE_LAB_AUTH_PASSWORD").unwrap()), config("wrong"));
    let inspect = format!("$PINNACE inspect --plain-http {} {}", lab.auth_registry, image.text);
    assert!(
        company
            .run(&format!("DOCKER_AUTH_CONFIG=x {inspect}"))
            .1
            .contains("DOCKER_AUTH_CONFIG is not a valid Docker configuration")
    );
    company.must(&format!("mkdir .docker; echo '{wrong}' >.docker/config.json"));
    assert!(company.run(&inspect).1.contains("refuses the credentials"));
    assert!(company.must(&format!("DOCKER_AUTH_CONFIG='{good}' {inspect}")).contains(&image.digest));
}
