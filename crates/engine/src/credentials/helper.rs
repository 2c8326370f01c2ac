//! Runs Docker's credential helpers, which are programs that read a keyring (docker/docker-credential-helpers).
//!
//! A helper runs in its own session, without a terminal. Otherwise a helper that prompts for a passphrase would write
//! over the console and steal its keystrokes.

use std::ffi::OsStr;
use std::io;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use process_wrap::tokio::{ChildWrapper, CommandWrap, ProcessSession};
use serde::Deserialize;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::{CredentialError, CredentialResult, Redacted, RegistryCredential};
use pinnace_core::text::sanitize::clean;

/// The timeout for a credential helper. It allows for starting a cloud provider's CLI and fetching a token, but not for
/// prompting a person.
const LIMIT: Duration = Duration::from_secs(30);
/// The maximum number of bytes that are read from a credential helper's output.
const MOST: u64 = 1 << 20;
/// The start of a credential helper's output when it has no credentials for a registry.
const NOTHING: &str = "credentials not found";

#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct HelperReply {
    username: String,
    secret: String,
}

/// A running credential helper. Dropping this value kills the helper and its children.
struct HelperProcess {
    child: Box<dyn ChildWrapper>,
    has_ended: bool,
}

impl Drop for HelperProcess {
    fn drop(&mut self) {
        if !self.has_ended {
            // An error means that the helper has already exited.
            let _ = self.child.start_kill();
        }
    }
}

/// Runs `docker-credential-<helper> get` for the credentials stored under `key`. If `path` is given, it replaces
/// `PATH`.
pub(super) async fn ask(helper: &str, key: &str, path: Option<&OsStr>) -> CredentialResult {
    let name = format!("docker-credential-{helper}");
    let fail = |why: String, hint: String| CredentialError { cause: clean(&format!("{name}: {why}")), hint };
    if !helper.bytes().all(|b| b.is_ascii_alphanumeric() || matches!(b, b'-' | b'_' | b'.')) {
        let hint = "correct `credHelpers` or `credsStore` in Docker's `config.json`".to_owned();
        return Err(fail("not a valid helper name".to_owned(), hint));
    }
    let unlock = || format!("unlock the credential store in another terminal: `echo {key} | {name} get >/dev/null`");
    let process = start(&name, path).map_err(|error| {
        let hint = format!("install `{name}`, or remove it from Docker's `config.json`");
        fail(error.to_string(), hint)
    })?;
    let Ok(done) = tokio::time::timeout(LIMIT, talk(process, key)).await else {
        let why = format!("no answer within {} s; it may be waiting for a passphrase", LIMIT.as_secs());
        return Err(fail(why, unlock()));
    };
    let (status, output) = done.map_err(|error| fail(error.to_string(), unlock()))?;
    if !status.success() {
        // The output of a failed helper is an error message. Truncate the message, because it can contain anything.
        let text = String::from_utf8_lossy(&output);
        let short: String = text.trim().chars().take(200).collect();
        return if short.starts_with(NOTHING) { Ok(None) } else { Err(fail(format!("{status}: {short}"), unlock())) };
    }
    let reply: HelperReply =
        serde_json::from_slice(&output).map_err(|_| fail("the output is not JSON".to_owned(), unlock()))?;
    Ok(match (reply.username.as_str(), reply.secret) {
        (_, secret) if secret.is_empty() => None,
        ("<token>", secret) => Some(RegistryCredential::Identity(Redacted::new(secret))),
        (user, secret) => Some(RegistryCredential::Basic { user: user.to_owned(), password: Redacted::new(secret) }),
    })
}

fn start(name: &str, path: Option<&OsStr>) -> io::Result<HelperProcess> {
    let mut command = CommandWrap::with_new(name, |command| {
        command.arg("get").stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).kill_on_drop(true);
        // GnuPG's agent runs outside the helper's session, and would prompt on the terminal that `GPG_TTY` names.
        command.env_remove("GPG_TTY");
        if let Some(path) = path {
            command.env("PATH", path);
        }
    });
    Ok(HelperProcess { child: command.wrap(ProcessSession).spawn()?, has_ended: false })
}

/// Writes the key to the helper's standard input, and returns the helper's exit status and output.
async fn talk(mut process: HelperProcess, key: &str) -> io::Result<(ExitStatus, Vec<u8>)> {
    if let Some(mut input) = process.child.stdin().take() {
        // A write error is ignored: a helper may answer without reading its input.
        let _ = input.write_all(key.as_bytes()).await;
    }
    let mut output = Vec::new();
    if let Some(pipe) = process.child.stdout().take() {
        pipe.take(MOST).read_to_end(&mut output).await?;
    }
    let status = process.child.wait().await?;
    process.has_ended = true;
    Ok((status, output))
}
