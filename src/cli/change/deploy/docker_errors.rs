//! Why `docker stack deploy` could not say what it would write, and whose fault that is.

use pinnace_core::text::sanitize::quoted;
use pinnace_engine::docker::{StackError, StackInput, StackWrites};

use crate::cli::failure::{Failure, usage};

pub(super) const CORRECT_IT: &str = "nothing was changed; correct it, and deploy again";

pub(super) fn explain(writes: Result<StackWrites, StackError>, input: &StackInput) -> Result<StackWrites, Failure> {
    let in_file = |message: String| match input.unread_file_for(&message) {
        Some(file) => usage(message, format!("Docker does not read {file}: add `--env-file {}`", quoted(file))),
        None => usage(message, CORRECT_IT),
    };
    Err(match writes {
        Ok(writes) => return input.mistake.clone().map_or(Ok(writes), |mistake| Err(in_file(mistake))),
        Err(StackError::NoDocker) => usage(
            "a deploy needs the `docker` program, which is not on the PATH",
            "install Docker's command line; it needs no engine here",
        ),
        Err(StackError::NotRun(why)) => {
            usage(format!("cannot run `docker`: {why}"), "check the program, and that the temporary folder is writable")
        }
        Err(StackError::NoSocket(folder)) => usage(
            format!(
                "`docker` cannot reach pinnace's socket in {}; a snap, for example, has its own /tmp",
                folder.display()
            ),
            "name a folder that both see, such as `TMPDIR=$HOME pinnace deploy …`",
        ),
        Err(StackError::TooOld(why)) => usage(
            format!("the `docker` program is too old for this engine or this file: {why}"),
            "put a newer one first on the PATH, and unset `DOCKER_API_VERSION`",
        ),
        Err(StackError::Credentials(why)) => usage(
            format!("`docker` cannot read your registry login: {why}"),
            "install that helper, or remove it from `credsStore` and `credHelpers` in Docker's config.json",
        ),
        Err(StackError::Refused(why)) => {
            // Docker names neither the file nor the variable that it stumbled over.
            in_file(match &input.mistake {
                Some(mistake) => format!("{mistake} (Docker reports: {why})"),
                None => format!("Docker refuses {}: {why}", input.paths().join(" with ")),
            })
        }
        Err(StackError::Engine(fault)) => fault.into(),
    })
}
