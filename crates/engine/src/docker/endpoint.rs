//! Selects the engine to connect to from flags, environment variables and Docker contexts, by the same rules as the
//! Docker CLI.
//!
//! Start at [`EndpointInputs::endpoint`].

use std::path::{Path, PathBuf};
use std::sync::Arc;

use pinnace_core::text::hash::hex;
use pinnace_core::text::sanitize::clean;
use sha2::{Digest as _, Sha256};

use super::client_file::ClientFile;
use super::error::DockerError;
use super::tls::CertificatePaths;
use crate::http::{Connector, MemoryOpener, SshHost, SshTarget};
use crate::text_files::{InputFileKind, read_text};

/// The address to use when no flag, environment variable or context specifies one.
const DEFAULT: &str = "unix:///var/run/docker.sock";

/// The flags, environment variables and paths that select an engine.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EndpointInputs {
    pub host_flag: Option<String>,
    pub context_flag: Option<String>,
    pub docker_host: Option<String>,
    pub docker_context: Option<String>,
    /// The value of `DOCKER_TLS_VERIFY`. Any non-empty value turns on TLS.
    pub tls_verify: Option<String>,
    /// The value of `DOCKER_TLS`. Any non-empty value turns on TLS, without verifying the engine's certificate.
    pub tls: Option<String>,
    /// The value of `DOCKER_CUSTOM_HEADERS`: `name=value`, separated by commas.
    pub custom_headers: Option<String>,
    /// The certificate folder from `DOCKER_CERT_PATH`. `None` uses Docker's configuration folder.
    pub cert_path: Option<PathBuf>,
    /// The configuration folder: `DOCKER_CONFIG`, else `~/.docker`.
    pub config_dir: Option<PathBuf>,
}

impl EndpointInputs {
    /// True if a flag or an environment variable selects the engine. Otherwise Docker's current context is used.
    pub fn names_endpoint(&self) -> bool {
        [&self.host_flag, &self.context_flag, &self.docker_host, &self.docker_context].iter().any(|name| name.is_some())
    }

    pub fn from_env(host_flag: Option<String>, context_flag: Option<String>) -> Self {
        let var = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
        let home = directories::BaseDirs::new().map(|dirs| dirs.home_dir().join(".docker"));
        Self {
            host_flag,
            context_flag,
            docker_host: var("DOCKER_HOST"),
            docker_context: var("DOCKER_CONTEXT"),
            tls_verify: var("DOCKER_TLS_VERIFY"),
            tls: var("DOCKER_TLS"),
            custom_headers: var("DOCKER_CUSTOM_HEADERS"),
            cert_path: var("DOCKER_CERT_PATH").map(PathBuf::from),
            config_dir: var("DOCKER_CONFIG").map(PathBuf::from).or(home),
        }
    }

    /// Selects the engine.
    ///
    /// `--host` together with `--context` is an error. Otherwise the order is `--context`, `DOCKER_HOST`,
    /// `DOCKER_CONTEXT`, and the current context of the configuration file. The context `default` is `DOCKER_HOST`,
    /// else the default socket.
    ///
    /// # Errors
    /// [`DockerError::Endpoint`] if flags contradict each other, a context does not exist, or an address cannot be used.
    pub fn endpoint(&self) -> Result<Endpoint, DockerError> {
        match (&self.host_flag, &self.context_flag) {
            (Some(_), Some(_)) => {
                Err(DockerError::endpoint("--host and --context cannot be used together", "use one of them"))
            }
            (Some(host), None) => by_address(host, self),
            (None, Some(context)) => by_context(context, self),
            (None, None) => match (&self.docker_host, &self.docker_context) {
                (Some(host), _) => by_address(host, self),
                (None, Some(context)) => by_context(context, self),
                (None, None) => by_context(ClientFile::read(self.config_dir.as_deref())?.current_context(), self),
            },
        }
    }

    /// Returns the custom HTTP headers from `DOCKER_CUSTOM_HEADERS` or Docker's `config.json`.
    pub fn headers(&self) -> Result<http::HeaderMap, DockerError> {
        super::client_file::headers(self.config_dir.as_deref(), self.custom_headers.as_deref())
    }

    /// Lists the contexts that were created with `docker context create`, which excludes the built-in `default`.
    pub fn contexts(&self) -> ContextList {
        let mut list = ContextList::default();
        let Some(folder) = self.config_dir.as_ref().map(|folder| folder.join("contexts/meta")) else { return list };
        for entry in std::fs::read_dir(folder).into_iter().flatten().flatten() {
            let file = entry.path().join("meta.json");
            match name_in(&file) {
                Ok(name) => list.names.extend(name),
                Err(why) => list.unreadable.push(clean(&format!("{}: {why}", file.display()))),
            }
        }
        list.names.sort();
        list.unreadable.sort();
        list
    }
}

#[derive(Clone, Debug)]
pub struct Endpoint {
    /// The name of the context, or the address if no context was used.
    pub name: String,
    pub host: EngineAddress,
}

/// The transport to an engine: a socket, TCP, TLS or SSH, or a pipe within the process.
#[derive(Clone)]
pub enum EngineAddress {
    Unix(PathBuf),
    /// TCP to `host:port`, unencrypted.
    Tcp(String),
    /// TLS to `host:port`.
    Tls(String, CertificatePaths),
    Ssh(SshEngine),
    /// An engine in this process, reached by in-memory pipes.
    Memory(MemoryOpener<std::io::Error>),
}

/// An engine that is reached over SSH. Clones share one SSH connection.
#[derive(Clone, Debug)]
pub struct SshEngine(Arc<SshHost>);

impl std::fmt::Debug for EngineAddress {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.address())
    }
}

impl EngineAddress {
    /// Returns the address in the notation of `DOCKER_HOST`.
    pub fn address(&self) -> String {
        match self {
            Self::Unix(path) => format!("unix://{}", clean(&path.to_string_lossy())),
            Self::Tcp(authority) | Self::Tls(authority, _) => format!("tcp://{}", clean(authority)),
            Self::Ssh(engine) => engine.0.target().to_string(),
            Self::Memory(_) => "demo".to_owned(),
        }
    }

    /// True if the engine is reached over SSH, which allows only a few connections at a time.
    pub(crate) fn is_ssh(&self) -> bool {
        matches!(self, Self::Ssh(_))
    }

    /// Opens the SSH connection before the first call, and blocks while `ssh` prompts on the terminal for a passphrase,
    /// a password or a new host key. Does nothing for other transports.
    ///
    /// # Errors
    /// [`DockerError::Unreachable`] if the login fails. The terminal then shows the message from `ssh`.
    pub fn log_in_at_terminal(&self) -> Result<(), DockerError> {
        let Self::Ssh(engine) = self else { return Ok(()) };
        engine.0.log_in_at_terminal().map_err(|error| DockerError::Unreachable {
            other_managers: None,
            what: "logging in".to_owned(),
            address: self.address(),
            kind: std::io::ErrorKind::Other,
            why: clean(&error.to_string()),
        })
    }

    /// Returns the connector, and the scheme and authority for request URLs.
    pub(super) fn connector(&self) -> Result<(Connector, String), DockerError> {
        let net = |tls| Connector::Net { tls, limit: None };
        Ok(match self {
            Self::Unix(path) => (Connector::Unix(Arc::new(path.clone())), "http://docker".to_owned()),
            Self::Tcp(authority) => (net(None), format!("http://{authority}")),
            Self::Tls(authority, certificates) => {
                (net(Some(Arc::new(certificates.load()?))), format!("https://{authority}"))
            }
            Self::Ssh(engine) => (Connector::Ssh(engine.0.clone()), "http://docker".to_owned()),
            Self::Memory(opener) => (Connector::Memory(opener.clone()), "http://docker".to_owned()),
        })
    }
}

impl Endpoint {
    /// Returns the engine at this machine's default socket.
    pub fn usual() -> Self {
        let path = DEFAULT.trim_start_matches("unix://");
        Self { name: "default".to_owned(), host: EngineAddress::Unix(PathBuf::from(path)) }
    }
}

fn by_context(name: &str, given: &EndpointInputs) -> Result<Endpoint, DockerError> {
    if name == "default" {
        let address = given.docker_host.as_deref().unwrap_or(DEFAULT);
        return Ok(Endpoint { name: "default".to_owned(), ..by_address(address, given)? });
    }
    let missing = |why: String| {
        DockerError::endpoint(
            format!("context `{}`: {why}", clean(name)),
            "run `docker context ls` to list the contexts, or pass an address with --host",
        )
    };
    let dir = given.config_dir.as_ref().ok_or_else(|| missing("no configuration folder".to_owned()))?;
    let folder = hex(&Sha256::digest(name.as_bytes()));
    let meta = dir.join("contexts/meta").join(&folder).join("meta.json");
    let text = read_text(&meta, InputFileKind::Docker).map_err(|error| match error.kind() {
        std::io::ErrorKind::NotFound => missing("does not exist".to_owned()),
        _ => missing(format!("{} cannot be read: {error}", meta.display())),
    })?;
    let (host, skip_verify) =
        read_meta(&text).ok_or_else(|| missing(format!("{} contains no Docker endpoint", meta.display())))?;
    let certificates = CertificatePaths {
        skip_verify,
        ..CertificatePaths::in_folder(&dir.join("contexts/tls").join(folder).join("docker"))
    };
    let tls = Some(certificates).filter(CertificatePaths::wants_tls);
    Ok(Endpoint { name: clean(name), host: parse(&host, tls)? })
}

pub(super) fn read_meta(text: &str) -> Option<(String, bool)> {
    let meta: serde_json::Value = serde_json::from_str(text).ok()?;
    let docker = meta.pointer("/Endpoints/docker")?;
    let skip = docker.get("SkipTLSVerify").and_then(serde_json::Value::as_bool).unwrap_or(false);
    Some((docker.get("Host")?.as_str()?.to_owned(), skip))
}

fn by_address(address: &str, given: &EndpointInputs) -> Result<Endpoint, DockerError> {
    let is_set = |value: &Option<String>| value.as_ref().is_some_and(|value| !value.is_empty());
    let tls = (is_set(&given.tls_verify) || is_set(&given.tls)).then(|| {
        let folder = given.cert_path.as_deref().or(given.config_dir.as_deref()).unwrap_or(Path::new("."));
        CertificatePaths { skip_verify: !is_set(&given.tls_verify), ..CertificatePaths::in_folder(folder) }
    });
    let host = parse(address, tls)?;
    Ok(Endpoint { name: host.address(), host })
}

fn parse(address: &str, tls: Option<CertificatePaths>) -> Result<EngineAddress, DockerError> {
    let shown = clean(address);
    let address = address.trim();
    let bare = (!address.is_empty() && !address.contains(['/', ' '])).then_some(("tcp", address));
    let Some((scheme, rest)) = address.split_once("://").or(bare) else {
        return Err(DockerError::endpoint(
            format!("`{shown}` is not the address of a Docker daemon"),
            "write unix:///path, tcp://host:2375 or ssh://user@host",
        ));
    };
    match scheme {
        "unix" if rest.is_empty() => Ok(Endpoint::usual().host),
        "unix" => Ok(EngineAddress::Unix(std::path::absolute(rest).unwrap_or_else(|_| PathBuf::from(rest)))),
        "tcp" | "http" | "https" => {
            let tls = if scheme == "https" { Some(tls.unwrap_or_default()) } else { tls };
            let rest = rest.trim_end_matches('/');
            let rest = &if rest.starts_with(':') { format!("localhost{rest}") } else { rest.to_owned() };
            let authority: http::uri::Authority =
                rest.parse().ok().filter(|_| !rest.is_empty() && !rest.contains('@')).ok_or_else(|| {
                    DockerError::endpoint(
                        format!("`{shown}` has no valid host and port"),
                        "write tcp://host:2375, or :2376 with TLS",
                    )
                })?;
            let port = if tls.is_some() { 2376 } else { 2375 };
            let authority = match authority.port() {
                Some(_) => authority.to_string(),
                None => format!("{authority}:{port}"),
            };
            Ok(match tls {
                Some(tls) => EngineAddress::Tls(authority, tls),
                None => EngineAddress::Tcp(authority),
            })
        }
        "ssh" => {
            let target = SshTarget::parse(rest).ok_or_else(|| {
                DockerError::endpoint(
                    format!("`{shown}` is not a valid SSH address"),
                    "write ssh://user@host, or ssh://user@host:2222",
                )
            })?;
            Ok(EngineAddress::Ssh(SshEngine(Arc::new(SshHost::new(target)))))
        }
        other => Err(DockerError::endpoint(
            format!("pinnace does not support {other}:// endpoints"),
            "use unix://, tcp:// or ssh://",
        )),
    }
}

/// The Docker contexts on this machine, and the context files that could not be read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ContextList {
    /// The sorted names of the contexts that have a Docker endpoint.
    pub names: Vec<String>,
    /// One `path: reason` message for each context file that could not be read.
    pub unreadable: Vec<String>,
}

/// Reads the name of a context from its `meta.json`. Returns `None` if the context has no Docker endpoint, or has just
/// been removed.
fn name_in(file: &Path) -> Result<Option<String>, String> {
    let text = match read_text(file, InputFileKind::Docker) {
        Ok(text) => text,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error.to_string()),
    };
    let meta: serde_json::Value = serde_json::from_str(&text).map_err(|error| error.to_string())?;
    let name = meta.get("Name").and_then(serde_json::Value::as_str).ok_or("the context has no name")?;
    Ok(read_meta(&text).map(|_| name.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(given: &EndpointInputs) -> Result<(String, String), String> {
        given.endpoint().map(|end| (end.name.clone(), end.host.address())).map_err(|fault| fault.to_string())
    }

    #[test]
    fn who_comes_first() {
        let dir = tempfile::tempdir().unwrap();
        let meta = dir.path().join("contexts/meta").join(hex(&Sha256::digest(b"prod")));
        std::fs::create_dir_all(&meta).unwrap();
        let text = r#"{"Name":"prod","Endpoints":{"docker":{"Host":"tcp://10.0.0.1:2376","SkipTLSVerify":true}}}"#;
        std::fs::write(meta.join("meta.json"), text).unwrap();
        std::fs::write(dir.path().join("config.json"), r#"{"auths":{},"currentContext":"prod"}"#).unwrap();
        let base = EndpointInputs { config_dir: Some(dir.path().into()), ..EndpointInputs::default() };
        let ok = |name: &str, address: &str| Ok((name.to_owned(), address.to_owned()));
        assert_eq!(shown(&EndpointInputs::default()), ok("default", DEFAULT));
        assert_eq!(shown(&base), ok("prod", "tcp://10.0.0.1:2376"));
        assert!(matches!(
            base.endpoint().unwrap().host,
            EngineAddress::Tls(_, CertificatePaths { skip_verify: true, .. })
        ));
        let context = EndpointInputs { docker_context: Some("default".into()), ..base.clone() };
        assert_eq!(shown(&context), ok("default", DEFAULT));
        let host = EndpointInputs { docker_host: Some("tcp://h".into()), ..context };
        assert_eq!(shown(&host), ok("tcp://h:2375", "tcp://h:2375"));
        let flag = EndpointInputs { context_flag: Some("default".into()), ..host.clone() };
        assert_eq!(shown(&flag), ok("default", "tcp://h:2375"));
        let flag = EndpointInputs { context_flag: Some("prod".into()), ..host };
        assert_eq!(shown(&flag), ok("prod", "tcp://10.0.0.1:2376"));
        let both = EndpointInputs { host_flag: Some("tcp://h".into()), ..flag };
        assert_eq!(shown(&both), Err("--host and --context cannot be used together".into()));
        let none = EndpointInputs { context_flag: Some("nope".into()), ..base };
        assert_eq!(shown(&none), Err("context `nope`: does not exist".into()));
    }

    #[test]
    fn addresses() {
        let tls = |on: bool| on.then(CertificatePaths::default);
        for (address, tls_on, read) in [
            ("unix:///run/d.sock", false, "unix:///run/d.sock"),
            ("tcp://h:1", false, "tcp://h:1"),
            ("tcp://[::1]", true, "tcp://[::1]:2376"),
            ("tcp://", false, "`tcp://` has no valid host and port"),
            ("tcp://:1", false, "tcp://localhost:1"),
            ("ssh://jo@corp.example@h", false, "ssh://jo@corp.example@h"),
            ("ssh://op@h:22/", false, "ssh://op@h:22"),
            ("ssh://", false, "`ssh://` is not a valid SSH address"),
            ("npipe:////./pipe/x", false, "pinnace does not support npipe:// endpoints"),
            ("h:2375", false, "tcp://h:2375"),
            ("/run/d.sock", false, "`/run/d.sock` is not the address of a Docker daemon"),
        ] {
            let got = parse(address, tls(tls_on));
            assert_eq!(got.map_or_else(|fault| fault.to_string(), |host| host.address()), read);
        }
    }

    #[test]
    fn contexts_with_an_engine_are_listed_and_broken_ones_are_named() {
        let dir = tempfile::tempdir().unwrap();
        let docker = |name: &str| format!(r#"{{"Name":"{name}","Endpoints":{{"docker":{{"Host":"tcp://h:1"}}}}}}"#);
        let kubernetes = r#"{"Name":"k8s","Endpoints":{"kubernetes":{}}}"#.to_owned();
        for (folder, text) in [("b", docker("prod")), ("a", docker("lab")), ("c", kubernetes), ("d", "{".to_owned())] {
            let folder = dir.path().join("contexts/meta").join(folder);
            std::fs::create_dir_all(&folder).unwrap();
            std::fs::write(folder.join("meta.json"), text).unwrap();
        }
        let inputs = EndpointInputs { config_dir: Some(dir.path().into()), ..EndpointInputs::default() };
        let found = inputs.contexts();
        assert_eq!(found.names, ["lab", "prod"]);
        assert!(found.unreadable.len() == 1 && found.unreadable[0].contains("d/meta.json: "), "{found:?}");
        assert_eq!(EndpointInputs::default().contexts(), ContextList::default());
    }
}
