//! Runs the pinnace binary with a temporary home folder.

use std::fs::File;
use std::io::{Read as _, Seek as _};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::Value;
use tempfile::TempDir;

use super::limit;

/// The longest that a command may run on an idle machine, in seconds. [`limit`] scales this value.
const LONGEST: u64 = 120;

/// One operator's pinnace, with its own home folder and environment.
#[derive(Debug)]
pub struct Program {
    home: TempDir,
    host: String,
    more: Vec<(String, String)>,
    /// The command line that starts pinnace. Its last word is the binary.
    command: Vec<String>,
}

impl Program {
    pub fn new(socket: &Path) -> Self {
        let command = vec![env!("CARGO_BIN_EXE_pinnace").to_owned()];
        let host = format!("unix://{}", socket.display());
        Self { home: tempfile::tempdir().unwrap(), host, more: Vec::new(), command }
    }

    /// Sets the command line that starts pinnace, for example to wrap it in `nsenter`. The last word must be the
    /// binary.
    pub fn started_by(mut self, command: Vec<String>) -> Self {
        self.command = command;
        self
    }

    /// Adds an environment variable.
    pub fn with(mut self, key: &str, value: &str) -> Self {
        self.more.push((key.to_owned(), value.to_owned()));
        self
    }

    /// Makes pinnace appear to be run by `user` through `sudo`.
    pub fn by(self, user: &str) -> Self {
        self.with("SUDO_USER", user)
    }

    pub fn home(&self) -> &Path {
        self.home.path()
    }

    /// Stores registry credentials, as `docker login` does.
    pub fn login(&self, registry: &str, user: &str, password: &str) {
        self.docker_config(&serde_json::json!({"auths": {registry: {"username": user, "password": password}}}));
    }

    /// Writes Docker's `config.json`.
    pub fn docker_config(&self, config: &Value) {
        let folder = self.home.path().join("docker");
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(folder.join("config.json"), config.to_string()).unwrap();
    }

    /// Installs a shell script on the `PATH` as the credential helper `docker-credential-NAME`.
    pub fn helper(&self, name: &str, script: &str) {
        let path = self.bin().join(format!("docker-credential-{name}"));
        std::fs::create_dir_all(self.bin()).unwrap();
        std::fs::write(&path, format!("#!/bin/sh\n{script}\n")).unwrap();
        std::fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
    }

    fn bin(&self) -> PathBuf {
        self.home.path().join("bin")
    }

    /// Writes a file, such as `config.toml`, to pinnace's configuration folder.
    pub fn configure(&self, file: &str, text: &str) {
        let folder = self.home.path().join("config/pinnace");
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(folder.join(file), text).unwrap();
    }

    /// Writes `text` to a temporary file, and returns the path. Each call overwrites the same file.
    pub fn file(&self, text: &str) -> String {
        let file = self.home.path().join("given");
        std::fs::write(&file, text).unwrap();
        file.to_str().unwrap().to_owned()
    }

    /// Runs a command, and waits for it to exit.
    pub fn run(&self, args: &[&str]) -> Said {
        self.start(args).end()
    }

    /// Starts a command without waiting for it.
    pub fn start(&self, args: &[&str]) -> Running {
        let home = self.home.path();
        let known = std::env::var_os("PATH").unwrap_or_default();
        let path = std::env::join_paths([self.bin()].into_iter().chain(std::env::split_paths(&known))).unwrap();
        let (out, err) = (tempfile::tempfile().unwrap(), tempfile::tempfile().unwrap());
        let child = Command::new(&self.command[0])
            .args(&self.command[1..])
            .args(args)
            .env_clear()
            .env("PATH", path)
            .env("HOME", home)
            .env("XDG_STATE_HOME", home.join("state"))
            .env("XDG_CONFIG_HOME", home.join("config"))
            .env("DOCKER_CONFIG", home.join("docker"))
            .env("DOCKER_HOST", &self.host)
            .envs(self.more.iter().map(|(key, value)| (key, value)))
            .stdin(Stdio::null())
            .stdout(out.try_clone().unwrap())
            .stderr(err.try_clone().unwrap())
            .spawn()
            .unwrap();
        Running { child, out, err, args: args.join(" "), since: Instant::now() }
    }
}

/// A running command.
#[derive(Debug)]
pub struct Running {
    child: Child,
    out: File,
    err: File,
    args: String,
    since: Instant,
}

impl Running {
    pub fn pid(&self) -> i32 {
        i32::try_from(self.child.id()).unwrap()
    }

    /// Reaps the process after it has been killed.
    pub fn reap(&mut self) {
        self.child.wait().unwrap();
    }

    /// Waits for the command to exit.
    pub fn end(mut self) -> Said {
        loop {
            if let Some(status) = self.child.try_wait().unwrap() {
                let (out, err) = (text(&mut self.out), text(&mut self.err));
                return Said { code: status.code(), out, err, args: self.args.clone(), took: self.since.elapsed() };
            }
            if self.since.elapsed() > limit(LONGEST) {
                let _ = self.child.kill();
                let _ = self.child.wait();
                let (out, err) = (text(&mut self.out), text(&mut self.err));
                panic!("{} has not ended in {:?}:\n{out}\n{err}", self.args, limit(LONGEST));
            }
            std::thread::sleep(Duration::from_millis(20));
        }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn text(file: &mut File) -> String {
    let mut text = String::new();
    file.rewind().unwrap();
    file.read_to_string(&mut text).unwrap();
    text
}

/// The exit code and output of a finished command.
#[derive(Debug)]
pub struct Said {
    /// `None` if a signal ended the process.
    pub code: Option<i32>,
    pub out: String,
    pub err: String,
    pub args: String,
    pub took: Duration,
}

impl Said {
    /// Asserts the exit code.
    pub fn exit(self, code: i32) -> Self {
        assert_eq!(self.code, Some(code), "{}:\n{}\n{}", self.args, self.out, self.err);
        self
    }

    /// Returns whether standard output contains `words`, ignoring line wrapping.
    pub fn has(&self, words: &str) -> bool {
        self.out.split_whitespace().collect::<Vec<_>>().join(" ").contains(words)
    }

    /// Parses standard output as JSON.
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.out)
            .unwrap_or_else(|error| panic!("{}: {error}\n{}\n{}", self.args, self.out, self.err))
    }
}
