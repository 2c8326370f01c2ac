//! Finds the operator's registry credentials.
//!
//! Credentials that were entered in this process come first. After that, the order is the Docker CLI's
//! (`docs.docker.com/reference/cli/docker/login`): `DOCKER_AUTH_CONFIG`, then `credHelpers`, `credsStore` and `auths`
//! in `config.json`. An unreadable credential affects only its own registry.
//!
//! Start at [`CredentialStore`]. `docker_config.rs` parses `config.json`, and `helper.rs` runs credential helpers.

mod docker_config;
mod helper;

use std::collections::HashMap;
use std::fmt;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE;
use docker_config::{CredentialLocation, DockerCredentialConfig, host_of, key_of};
use pinnace_core::image::registry::LookupError;
use pinnace_core::reference::ImageRef;
use pinnace_core::text::command::Command;
pub use pinnace_core::text::redacted::Redacted;
use tokio::sync::OnceCell;
use tokio::time::Instant;
use tokio::time::error::Elapsed;

use crate::lock;
use crate::text_files::{InputFileKind, read_text};

/// How old a credential helper's answer must be before the helper is run again. That happens when a registry refuses
/// the credentials, and before they are attached to a service. Many lookups fail together, and should not each run the
/// helper.
const FRESH: Duration = Duration::from_secs(2);
/// The time after which a credential helper that failed is run again.
const AGAIN: Duration = Duration::from_secs(30);

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RegistryCredential {
    /// A user name with a password or an access token.
    Basic { user: String, password: Redacted },
    /// A refresh token, which is exchanged for a bearer token (OAuth 2, `docker login` with an identity token).
    Identity(Redacted),
    /// A bearer token, sent unchanged (`registrytoken`).
    Token(Redacted),
}

impl RegistryCredential {
    /// Returns the `X-Registry-Auth` value for a registry, which is JSON in URL-safe base64 with padding. With the
    /// standard base64 alphabet, the engine would silently act as if there were no credentials.
    pub fn header(&self, host: &str) -> Redacted {
        let server = key_of(host);
        let json = match self {
            Self::Basic { user, password } => {
                serde_json::json!({"username": user, "password": password.reveal(), "serveraddress": server})
            }
            Self::Identity(token) => serde_json::json!({"identitytoken": token.reveal(), "serveraddress": server}),
            Self::Token(token) => serde_json::json!({"registrytoken": token.reveal(), "serveraddress": server}),
        };
        Redacted::new(URL_SAFE.encode(json.to_string()))
    }
}

/// Why a registry's credentials could not be read, with a hint on what to do. Neither text contains a secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{cause}")]
pub struct CredentialError {
    cause: String,
    hint: String,
}

impl From<CredentialError> for LookupError {
    fn from(error: CredentialError) -> Self {
        Self::Credentials { cause: error.cause, hint: error.hint }
    }
}

/// A parsed Docker configuration, or the reason why it cannot be read.
type ConfigResult = Result<DockerCredentialConfig, String>;
/// A file's inode, length and change time (seconds and nanoseconds), used to detect changes. `None` if the file does
/// not exist.
type FileStamp = Option<(u64, u64, i64, i64)>;
type CredentialResult = Result<Option<RegistryCredential>, CredentialError>;

/// All registry credentials available to this process. Clones share the cached results of helpers and files.
#[derive(Clone, Default)]
pub struct CredentialStore(Arc<CredentialStoreInner>);

#[derive(Default)]
struct CredentialStoreInner {
    file: Option<PathBuf>,
    /// The parsed `config.json`, with the file's stamp at the time it was read.
    stored: Mutex<Option<(FileStamp, Arc<ConfigResult>)>>,
    /// The parsed `DOCKER_AUTH_CONFIG`. `None` if the variable is not set.
    variable: Option<ConfigResult>,
    logins: Mutex<HashMap<String, RegistryCredential>>,
    login_count: AtomicU64,
    /// The cached credential lookups, by registry host and source.
    read: Mutex<HashMap<(String, CredentialLocation), Arc<CachedCredential>>>,
    path: Option<std::ffi::OsString>,
    /// Each running credential helper holds a read lock, so a failed `try_write` means that a helper is running.
    helpers: tokio::sync::RwLock<()>,
    last_helper_ended: Mutex<Option<Instant>>,
}

/// The cached result of one credential lookup. Concurrent lookups share it, so that a helper runs only once.
#[derive(Default)]
struct CachedCredential {
    answer: OnceCell<(Instant, CredentialResult)>,
}

impl CachedCredential {
    fn is_older_than(&self, age: Duration) -> bool {
        self.answer.get().is_some_and(|(at, _)| at.elapsed() > age)
    }

    /// True if the cached result is an error that is old enough to retry. For example, a keyring may have been unlocked
    /// since.
    fn is_stale(&self) -> bool {
        self.answer.get().is_some_and(|(_, answer)| answer.is_err()) && self.is_older_than(AGAIN)
    }
}

impl fmt::Debug for CredentialStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Credentials(***)")
    }
}

impl CredentialStore {
    /// Creates a store from the `config.json` in `folder` (`$DOCKER_CONFIG` or `~/.docker`) and the value of
    /// `DOCKER_AUTH_CONFIG`. The file is read again whenever it changes. An unreadable or invalid configuration is
    /// reported by each lookup, not here.
    pub fn new(folder: Option<&Path>, variable: Option<&str>) -> Self {
        let parse = |text: &str| {
            let config = DockerCredentialConfig::parse(text.as_bytes());
            config.map_err(|why| format!("DOCKER_AUTH_CONFIG is not a valid Docker configuration: {why}"))
        };
        let (file, variable) = (folder.map(|folder| folder.join("config.json")), variable.map(parse));
        Self(Arc::new(CredentialStoreInner { file, variable, ..CredentialStoreInner::default() }))
    }

    /// Creates a store from the `config.json` in `folder`, without `DOCKER_AUTH_CONFIG`.
    pub fn read(folder: &Path) -> Self {
        Self::new(Some(folder), None)
    }

    /// Searches `path` for credential helpers, instead of the process's `PATH`.
    #[cfg(test)]
    fn with_helpers_in(self, path: &str) -> Self {
        let (file, path) = (self.0.file.clone(), Some(path.into()));
        Self(Arc::new(CredentialStoreInner { file, path, ..CredentialStoreInner::default() }))
    }

    /// Returns the current content of `config.json`. If the file has changed, the cached answers of helpers are
    /// discarded too, because `docker login` may have run.
    fn stored(&self) -> Arc<ConfigResult> {
        let data = self.0.file.as_ref().and_then(|file| file.metadata().ok());
        let stamp = data.map(|data| (data.ino(), data.len(), data.ctime(), data.ctime_nsec()));
        let mut stored = lock(&self.0.stored);
        if let Some((_, config)) = stored.as_ref().filter(|(known, _)| *known == stamp) {
            return config.clone();
        }
        let read = |path: &PathBuf| match read_text(path, InputFileKind::Docker) {
            Ok(text) => DockerCredentialConfig::parse(text.as_bytes())
                .map_err(|why| format!("{} is not a valid Docker configuration: {why}", path.display())),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(DockerCredentialConfig::default()),
            Err(error) => Err(format!("{} cannot be read: {error}", path.display())),
        };
        let config = Arc::new(self.0.file.as_ref().map_or_else(|| Ok(DockerCredentialConfig::default()), read));
        *stored = Some((stamp, config.clone()));
        lock(&self.0.read).clear();
        config
    }

    /// Looks up an image's credentials again, after the registry refused them or required some. Returns true if the
    /// credentials have changed.
    pub(crate) async fn read_again(&self, image: &ImageRef) -> bool {
        let Ok(before) = self.get_for(image).await else { return false };
        self.forget_old_answers(&image.host);
        self.get_for(image).await.is_ok_and(|now| now != before)
    }

    fn forget_old_answers(&self, host: &str) {
        lock(&self.0.read).retain(|(own, _), cached| own != host || !cached.is_older_than(FRESH));
    }

    /// Like [`tokio::time::timeout`], but the timeout does not expire while a credential helper runs, and restarts when
    /// a helper ends. Helpers have their own timeout.
    pub(crate) async fn timeout_excluding_helpers<T>(
        &self,
        limit: Duration,
        work: impl Future<Output = T>,
    ) -> Result<T, Elapsed> {
        let mut work = std::pin::pin!(work);
        let mut since = Instant::now();
        loop {
            let late = match tokio::time::timeout_at(since + limit, &mut work).await {
                Ok(done) => return Ok(done),
                Err(late) => late,
            };
            let is_running = self.0.helpers.try_write().is_err();
            let last = if is_running { Some(Instant::now()) } else { *lock(&self.0.last_helper_ended) };
            since = last.filter(|last| *last > since).ok_or(late)?;
        }
    }

    /// Keeps credentials in memory for the life of this process. They take precedence over credentials on disk.
    pub fn login(&self, host: &str, secret: RegistryCredential) {
        lock(&self.0.logins).insert(host_of(host).to_owned(), secret);
        self.0.login_count.fetch_add(1, Ordering::SeqCst);
    }

    pub(crate) fn login_count(&self) -> u64 {
        self.0.login_count.load(Ordering::SeqCst)
    }

    /// Returns the credentials for a whole registry, such as `ghcr.io` or `10.77.0.1:5001`, or `None` if there are
    /// none.
    ///
    /// A credential helper's answer is cached until a registry refuses it.
    pub async fn get(&self, host: &str) -> CredentialResult {
        self.find(host_of(host), "").await
    }

    /// Returns the credentials for an image's repository. This includes credentials that are stored for only part of a
    /// registry, such as `quay.io/team`.
    pub(crate) async fn get_for(&self, image: &ImageRef) -> CredentialResult {
        self.find(&image.host, &image.path).await
    }

    /// Returns the `X-Registry-Auth` value for a service that runs this image, or `None` if there are no credentials. A
    /// credential helper is run again, because its earlier token may be about to expire.
    pub async fn header(&self, image: &ImageRef) -> Result<Option<Redacted>, CredentialError> {
        self.forget_old_answers(&image.host);
        Ok(self.get_for(image).await?.map(|secret| secret.header(&image.host)))
    }

    async fn find(&self, host: &str, path: &str) -> CredentialResult {
        if let Some(secret) = lock(&self.0.logins).get(host) {
            return Ok(Some(secret.clone()));
        }
        let of_variable = |config: &ConfigResult| {
            let config = config.as_ref().map_err(String::clone)?;
            let entry = config.source_for(host, path).entry.map_or(Ok(None), |key| config.entry(&key));
            entry.map_err(|why| format!("the credentials for {host} in DOCKER_AUTH_CONFIG cannot be read: {why}"))
        };
        match self.0.variable.as_ref().map_or(Ok(None), of_variable) {
            Ok(Some(secret)) => Ok(Some(secret)),
            Ok(None) => self.find_stored(host, path).await,
            // Like the Docker CLI, fall back to `config.json` if the variable is invalid.
            Err(cause) => {
                let hint = "correct or unset DOCKER_AUTH_CONFIG".to_owned();
                self.find_stored(host, path).await?.map(Some).ok_or(CredentialError { cause, hint })
            }
        }
    }

    async fn find_stored(&self, host: &str, path: &str) -> CredentialResult {
        let stored = self.stored();
        let config = stored
            .as_ref()
            .as_ref()
            .map_err(|why| CredentialError { cause: why.clone(), hint: "correct the file".to_owned() })?;
        let source = config.source_for(host, path);
        let cached = {
            let mut read = lock(&self.0.read);
            let cached = read.entry((host.to_owned(), source.clone())).or_default();
            if cached.is_stale() {
                *cached = Arc::default();
            }
            cached.clone()
        };
        let look_up = || async {
            let entry = || {
                let entry = source.entry.as_ref().map_or(Ok(None), |key| config.entry(key));
                entry.map_err(|why| CredentialError {
                    cause: format!("the credentials for {host} in Docker's `config.json` cannot be read: {why}"),
                    hint: format!("run {} again", Command::Login(host.to_owned())),
                })
            };
            let Some(name) = &source.helper else { return entry() };
            let _running = self.0.helpers.read().await;
            let answer = helper::ask(name, key_of(host), self.0.path.as_deref()).await;
            *lock(&self.0.last_helper_ended) = Some(Instant::now());
            match answer {
                Ok(None) => entry(),
                Ok(found) => Ok(found),
                // An entry in `auths` is still used if the store fails.
                Err(error) => entry().ok().flatten().map_or(Err(error), |secret| Ok(Some(secret))),
            }
        };
        let dated = || async {
            let answer = look_up().await;
            (Instant::now(), answer)
        };
        cached.answer.get_or_init(dated).await.1.clone()
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use base64::engine::general_purpose::STANDARD;

    use super::*;

    fn basic(user: &str, password: &str) -> RegistryCredential {
        RegistryCredential::Basic { user: user.into(), password: Redacted::new(password) }
    }

    fn with_config(json: &str) -> (tempfile::TempDir, CredentialStore) {
        let home = tempfile::tempdir().unwrap();
        std::fs::write(home.path().join("config.json"), json).unwrap();
        let credentials = CredentialStore::read(home.path());
        (home, credentials)
    }

    fn helper(folder: &Path, name: &str, script: &str) {
        let path = folder.join(format!("docker-credential-{name}"));
        std::fs::write(&path, format!("#!/bin/sh\n{script}\n")).unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
    }

    #[tokio::test]
    async fn entries_of_auths() {
        let auth = |text: &str| STANDARD.encode(text);
        let (_home, credentials) = with_config(&format!(
            r#"{{"auths": {{
            "https://index.docker.io/v1/": {{"auth": "{}"}},
            "ghcr.io": {{"username": "u", "password": "p:q"}},
            "https://quay.io/v2/": {{"auth": "{}", "identitytoken": "refresh"}},
            "10.77.0.1:5001": {{"auth": "{}"}},
            "token.example": {{"registrytoken": "bearer"}},
            "empty.example": {{}},
            "bad.example": {{"auth": "!!!"}},
            "odd.example": 7
        }}}}"#,
            auth("hub:secret"),
            auth("x:y"),
            auth("pinnace:s3cret~pass?>x:~"),
        ));
        assert_eq!(credentials.get("docker.io").await, Ok(Some(basic("hub", "secret"))));
        assert_eq!(credentials.get("index.docker.io").await, Ok(Some(basic("hub", "secret"))));
        assert_eq!(credentials.get("ghcr.io").await, Ok(Some(basic("u", "p:q"))));
        assert_eq!(credentials.get("quay.io").await, Ok(Some(RegistryCredential::Identity(Redacted::new("refresh")))));
        assert_eq!(credentials.get("10.77.0.1:5001").await, Ok(Some(basic("pinnace", "s3cret~pass?>x:~"))));
        assert_eq!(
            credentials.get("token.example").await,
            Ok(Some(RegistryCredential::Token(Redacted::new("bearer"))))
        );
        assert_eq!(credentials.get("empty.example").await, Ok(None));
        assert_eq!(credentials.get("10.77.0.1").await, Ok(None), "another port is another registry");
        let said = |host: &'static str| {
            let credentials = credentials.clone();
            async move { credentials.get(host).await.unwrap_err().to_string() }
        };
        let unread = |host: &str, why: &str| {
            format!("the credentials for {host} in Docker's `config.json` cannot be read: {why}")
        };
        assert_eq!(said("bad.example").await, unread("bad.example", "`auth` is not base64"));
        assert_eq!(said("odd.example").await, unread("odd.example", "the entry is not an object"));
    }

    #[tokio::test]
    async fn config_json_as_docker_reads_it() {
        let (good, old) = (STANDARD.encode("fresh:good"), STANDARD.encode("old:stale"));
        let wrapped = format!("{}\\n{}\\n", &good[..5], &good[5..]);
        let fresh = Ok(Some(basic("fresh", "good")));
        for (json, host, expected) in [
            ("", "r:1", Ok(None)),
            (" \n", "r:1", Ok(None)),
            ("null", "r:1", Ok(None)),
            (r#"{"auths":null,"credHelpers":null,"credsStore":null}"#, "r:1", Ok(None)),
            (
                &format!(r#"{{"auths":{{"r:1":{{"auth":"{good}","email":null,"identitytoken":null}}}}}}"#),
                "r:1",
                fresh.clone(),
            ),
            (&format!(r#"{{"auths":{{"r:1":{{"auth":"{wrapped}"}}}}}}"#), "r:1", fresh.clone()),
            (&format!(r#"{{"auths":{{"r:1":{{"auth":"{good}"}},"x":7}}}} trailing"#), "r:1", fresh.clone()),
            // An empty helper switches the store off for its registry.
            (
                &format!(
                    r#"{{"credsStore":"none-such","credHelpers":{{"r:1":""}},"auths":{{"r:1":{{"auth":"{good}"}}}}}}"#
                ),
                "r:1",
                fresh.clone(),
            ),
            // The exact key wins over a key with a scheme and a path, in whatever order they appear.
            (
                &format!(r#"{{"auths":{{"http://r:1/v1/":{{"auth":"{old}"}},"r:1":{{"auth":"{good}"}}}}}}"#),
                "r:1",
                fresh.clone(),
            ),
            (&format!(r#"{{"auths":{{"https://r:1/v2/":{{"auth":"{good}"}}}}}}"#), "r:1", fresh.clone()),
            (
                &format!(
                    r#"{{"auths":{{"docker.io":{{"auth":"{old}"}},"https://index.docker.io/v1/":{{"auth":"{good}"}}}}}}"#
                ),
                "docker.io",
                fresh.clone(),
            ),
            (&format!(r#"{{"auths":{{"r:1/team":{{"auth":"{good}"}}}}}}"#), "r:1", fresh.clone()),
            // Docker's browser login leaves such entries.
            (
                &format!(r#"{{"auths":{{"https://index.docker.io/v1/access-token":{{"auth":"{old}"}}}}}}"#),
                "docker.io",
                Ok(None),
            ),
        ] {
            let (_home, credentials) = with_config(json);
            assert_eq!(credentials.get(host).await, expected, "{json}");
        }
    }

    #[tokio::test]
    async fn a_key_with_a_path_serves_below_that_path_only() {
        let entry = |user: &str| serde_json::json!({"username": user, "password": "p"});
        let json = serde_json::json!({"auths": {
            "quay.io/team": entry("team"), "quay.io/team/db": entry("db"), "https://quay.io": entry("all")
        }});
        let (_home, credentials) = with_config(&json.to_string());
        for (image, user) in [
            ("quay.io/team/pg:1", "team"),
            ("quay.io/team/db/pg", "db"),
            ("quay.io/team", "team"),
            ("quay.io/teams/pg", "all"),
            ("quay.io/pg", "all"),
        ] {
            let found = credentials.get_for(&ImageRef::parse(image).unwrap()).await;
            assert_eq!(found, Ok(Some(basic(user, "p"))), "{image}");
        }
        let helpers = r#"{"credHelpers":{"quay.io/team":"none-such","bad.io":7},"auths":{"quay.io":{"username":"u","password":"p"}}}"#;
        let (_home, credentials) = with_config(helpers);
        assert!(credentials.get_for(&ImageRef::parse("quay.io/other/pg").unwrap()).await.is_ok_and(|it| it.is_some()));
        let why = credentials.get("bad.io").await.unwrap_err().to_string();
        assert_eq!(
            why, "docker-credential-7: No such file or directory (os error 2)",
            "a broken entry harms its registry only"
        );
    }

    #[tokio::test]
    async fn a_file_that_is_none_is_named_and_a_missing_one_is_no_credentials() {
        let (home, credentials) = with_config(r#"{"auths": {"ghcr.io": {"auth": "c2VjcmV0"#);
        let said = credentials.get("ghcr.io").await.unwrap_err().to_string();
        assert!(said.contains("config.json is not a valid Docker configuration: invalid JSON at line 1"), "{said}");
        assert_eq!(CredentialStore::read(&home.path().join("none")).get("ghcr.io").await, Ok(None));
        credentials.login("ghcr.io", basic("u", "p"));
        assert_eq!(credentials.get("ghcr.io").await, Ok(Some(basic("u", "p"))), "a log-in still serves");
    }

    #[tokio::test]
    async fn helpers_and_the_store() {
        let (home, credentials) = with_config(
            r#"{"auths": {"ghcr.io": {}, "own.example": {"username": "a", "password": "b"}},
            "credsStore": "store", "credHelpers": {"fail.example": "fail", "gone.example": "gone", "up.example": "../sh"}}"#,
        );
        helper(
            home.path(),
            "store",
            r#"read host; echo call >> "$(dirname "$0")/calls"; case $host in
            https://index.docker.io/v1/) echo '{"Username":"<token>","Secret":"refresh"}';;
            ghcr.io) echo '{"ServerURL":"ghcr.io","Username":"u","Secret":"p"}';;
            *) echo "credentials not found in native keychain"; exit 1;;
        esac"#,
        );
        helper(home.path(), "fail", "printf 'keyring is \\033[31mlocked'; exit 3");
        let path = format!("{}:/bin:/usr/bin", home.path().display());
        let credentials = credentials.with_helpers_in(&path);
        assert_eq!(credentials.get("ghcr.io").await, Ok(Some(basic("u", "p"))));
        assert_eq!(credentials.get("ghcr.io").await, Ok(Some(basic("u", "p"))));
        assert_eq!(std::fs::read_to_string(home.path().join("calls")).unwrap(), "call\n", "asked once");
        assert_eq!(
            credentials.get("docker.io").await,
            Ok(Some(RegistryCredential::Identity(Redacted::new("refresh"))))
        );
        assert_eq!(
            credentials.get("own.example").await,
            Ok(Some(basic("a", "b"))),
            "the entry where the store has none"
        );
        assert_eq!(credentials.get("none.example").await, Ok(None));
        assert_eq!(
            credentials.get("fail.example").await.unwrap_err().to_string(),
            "docker-credential-fail: exit status: 3: keyring is locked"
        );
        let gone = credentials.get("gone.example").await.unwrap_err().to_string();
        assert!(gone.contains("docker-credential-gone: No such file"), "{gone}");
        let up = credentials.get("up.example").await.unwrap_err().to_string();
        assert!(up.contains("not a valid helper name"), "{up}");
    }

    #[tokio::test]
    async fn a_helper_that_hangs_is_killed_with_its_children() {
        let (home, credentials) = with_config(r#"{"credHelpers": {"slow.example": "slow"}}"#);
        // The process that must end is a child of the helper.
        helper(home.path(), "slow", "sleep 60 & echo $! > \"$(dirname \"$0\")/pid\"; wait");
        let credentials = credentials.with_helpers_in(&format!("{}:/bin:/usr/bin", home.path().display()));
        let skip_the_wait = async {
            while !std::fs::read_to_string(home.path().join("pid")).is_ok_and(|pid| pid.ends_with('\n')) {
                tokio::task::yield_now().await;
            }
            tokio::time::pause();
        };
        let why = tokio::join!(credentials.get("slow.example"), skip_the_wait).0.unwrap_err();
        tokio::time::resume();
        assert_eq!(
            why.to_string(),
            "docker-credential-slow: no answer within 30 s; it may be waiting for a passphrase"
        );
        assert!(why.hint.starts_with(
            "unlock the credential store in another terminal: `echo slow.example | docker-credential-slow get"
        ));
        let pid = std::fs::read_to_string(home.path().join("pid")).unwrap();
        let process = PathBuf::from(format!("/proc/{}", pid.trim()));
        // Killed at once, reaped by the runtime a moment later.
        for _ in 0..500 {
            if !process.exists() {
                return;
            }
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        panic!("the helper still runs");
    }

    #[tokio::test]
    async fn the_time_of_a_slow_helper_is_not_that_of_the_request() {
        let (home, credentials) = with_config(r#"{"credHelpers": {"slow.example": "slow"}}"#);
        helper(home.path(), "slow", r#"sleep 1; echo '{"Username": "u", "Secret": "s"}'"#);
        let credentials = credentials.with_helpers_in(&format!("{}:/bin:/usr/bin", home.path().display()));
        let limit = Duration::from_millis(300);
        let login = credentials.timeout_excluding_helpers(limit, credentials.get("slow.example")).await;
        assert!(matches!(login, Ok(Ok(Some(_)))));
        assert!(credentials.timeout_excluding_helpers(limit, std::future::pending::<()>()).await.is_err());
    }

    /// A credential helper runs in its own session, which has no terminal.
    #[tokio::test]
    async fn a_helper_has_no_terminal() {
        let (home, credentials) = with_config(r#"{"credsStore": "asks"}"#);
        let script = r#"read key; set -- $(cat /proc/$$/stat); (: >/dev/tty) 2>/dev/null && tty=yes || tty=no
        echo "{\"Username\": \"leads=$([ "$6" = "$$" ] && echo yes || echo no) tty=$tty\", \"Secret\": \"p\"}""#;
        helper(home.path(), "asks", script);
        let credentials = credentials.with_helpers_in(&format!("{}:/bin:/usr/bin", home.path().display()));
        assert_eq!(credentials.get("r.example").await, Ok(Some(basic("leads=yes tty=no", "p"))));
    }

    #[test]
    fn secrets_are_not_seen_and_the_header_is_what_the_engine_decodes() {
        let secret = basic("pinnace", "s3cret~pass?>x~~~???");
        assert_eq!(format!("{secret:?}"), r#"Basic { user: "pinnace", password: *** }"#);
        let header = secret.header("10.77.0.1:5001");
        assert_eq!(format!("{header:?}"), "***");
        assert!(!header.reveal().contains(['+', '/']), "URL-safe");
        assert_eq!(header.reveal().len() % 4, 0, "padded");
        let json: serde_json::Value = serde_json::from_slice(&URL_SAFE.decode(header.reveal()).unwrap()).unwrap();
        assert_eq!(
            json,
            serde_json::json!({"username": "pinnace", "password": "s3cret~pass?>x~~~???", "serveraddress": "10.77.0.1:5001"})
        );
        let hub =
            URL_SAFE.decode(RegistryCredential::Identity(Redacted::new("t")).header("docker.io").reveal()).unwrap();
        assert_eq!(
            String::from_utf8(hub).unwrap(),
            r#"{"identitytoken":"t","serveraddress":"https://index.docker.io/v1/"}"#
        );
    }
}
