//! Explains why the Docker CLI could not turn a stack file into service specs. The cause may be the file, the Docker
//! CLI or the engine.

use pinnace_core::text::sanitize::quoted;
use pinnace_engine::docker::{StackError, StackInput, StackWrites};

use crate::cli::failure::{Failure, usage};

pub(super) const CORRECT_IT: &str = "nothing was changed; fix the error, and deploy again";

pub(super) fn explain(writes: Result<StackWrites, StackError>, input: &StackInput) -> Result<StackWrites, Failure> {
    let in_file = |message: String| match input.unread_file_for(&message) {
        Some(file) => usage(message, format!("Docker does not read {file}: add `--env-file {}`", quoted(file))),
        None => usage(message, CORRECT_IT),
    };
    Err(match writes {
        Ok(writes) => return input.mistake.clone().map_or(Ok(writes), |mistake| Err(in_file(mistake))),
        Err(StackError::NoDocker) => usage(
            "a deploy needs the Docker CLI, but `docker` is not on the PATH",
            "install the Docker CLI; this machine does not need a Docker daemon",
        ),
        Err(StackError::NotRun(why)) => usage(
            format!("cannot run `docker`: {why}"),
            "check that the Docker CLI works, and that the temporary folder is writable",
        ),
        Err(StackError::NoSocket(folder)) => usage(
            format!(
                "`docker` cannot reach pinnace's socket in {}; a snap, for example, has its own /tmp",
                folder.display()
            ),
            "set TMPDIR to a folder that both programs can access, as in `TMPDIR=$HOME pinnace deploy …`",
        ),
        Err(StackError::TooOld(why)) => usage(
            format!("the Docker CLI is too old for this daemon or this stack file: {why}"),
            "put a newer Docker CLI first on the PATH, and unset `DOCKER_API_VERSION`",
        ),
        Err(StackError::Credentials(why)) => usage(
            format!("`docker` cannot read your registry credentials: {why}"),
            "install the credential helper, or remove it from `credsStore` and `credHelpers` in Docker's config.json",
        ),
        Err(StackError::Refused(why)) => {
            // Docker's message names neither the file nor the environment variable that caused the error.
            in_file(match &input.mistake {
                // Docker's line is that of the enclosing block, which would contradict ours.
                Some(mistake) if why.starts_with("yaml:") => mistake.clone(),
                Some(mistake) => format!("{mistake} (Docker reports: {why})"),
                None => format!("Docker rejected {}: {why}", input.paths().join(" with ")),
            })
        }
        Err(StackError::Engine(fault)) => fault.into(),
    })
}
