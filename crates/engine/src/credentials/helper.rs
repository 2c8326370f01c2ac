//! Docker's credential helpers: programs that read a keyring (docker/docker-credential-helpers).
//!
//! A helper runs in a session of its own, without a terminal: one that asks for a passphrase would otherwise write over
//! the console and take its keys.

use std::ffi::OsStr;
use std::io;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use process_wrap::tokio::{ChildWrapper, CommandWrap, ProcessSession};
use serde::Deserialize;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::{CredentialError, CredentialResult, Redacted, RegistryCredential};
use pinnace_core::text::sanitize::clean;

/// The time limit of a credential helper: it may start a cloud's client and fetch a token, but never ask a person.
const LIMIT: Duration = Duration::from_secs(30);
/// The largest answer of a helper, in bytes.
const MOST: u64 = 1 << 20;
/// The output of a helper that has no credentials for a registry.
const NOTHING: &str = "credentials not found";

#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct HelperReply {
    username: String,
    secret: String,
}

/// A running helper. When it is dropped, the helper is killed with its children.
struct HelperProcess {
    child: Box<dyn ChildWrapper>,
    has_ended: bool,
}

impl Drop for HelperProcess {
    fn drop(&mut self) {
        if !self.has_ended {
            // An error means that it has ended in the meantime.
            let _ = self.child.start_kill();
        }
    }
}

/// Asks `docker-credential-<helper>` for the credentials stored under a key; `path` replaces `PATH`.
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
        // A helper that failed writes only an error message to its output. The message is cut, because it may be
        // anything.
        let said = String::from_utf8_lossy(&output);
        let short: String = said.trim().chars().take(200).collect();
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
        // GnuPG's agent, which runs elsewhere, would ask at the terminal that this names.
        command.env_remove("GPG_TTY");
        if let Some(path) = path {
            command.env("PATH", path);
        }
    });
    Ok(HelperProcess { child: command.wrap(ProcessSession).spawn()?, has_ended: false })
}

/// Writes the key to the helper and reads its answer.
async fn talk(mut process: HelperProcess, key: &str) -> io::Result<(ExitStatus, Vec<u8>)> {
    if let Some(mut input) = process.child.stdin().take() {
        // A helper that does not read its input is judged by its answer.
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
