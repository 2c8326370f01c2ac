//! `docker pinnace`: the program as a plugin of Docker's CLI, which starts it under the name `docker-pinnace` with the whole command
//! line, docker's own flags first (docker/cli, `cli-plugins/manager`).

use std::ffi::OsString;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use clap::Parser;

use super::args::NAMED_CLUSTER;
use super::{Exit, Failure, Out, usage};

/// The flags of `docker` itself.
#[derive(Parser)]
#[command(disable_help_flag = true)]
struct DockerArgs {
    #[arg(long)]
    config: Option<PathBuf>,
    #[arg(long, short)]
    context: Option<String>,
    #[arg(long, short = 'H')]
    host: Option<String>,
    #[arg(long, short = 'D', num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    debug: Option<bool>,
    #[arg(long, short)]
    log_level: Option<String>,
    #[arg(long, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    tls: Option<bool>,
    #[arg(long, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    tlsverify: Option<bool>,
    #[arg(long)]
    tlscacert: Option<PathBuf>,
    #[arg(long)]
    tlscert: Option<PathBuf>,
    #[arg(long)]
    tlskey: Option<PathBuf>,
    /// `pinnace`, and its arguments.
    #[arg(trailing_var_arg = true)]
    rest: Vec<OsString>,
}

/// Answers Docker's CLI, or becomes `pinnace` with docker's flags as variables. `None` if the program is no plugin.
pub(super) fn answer() -> Option<Exit> {
    let args: Vec<OsString> = std::env::args_os().collect();
    Path::new(args.first()?).file_name().filter(|name| *name == "docker-pinnace")?;
    if args.get(1).is_some_and(|first| first == "docker-cli-plugin-metadata") {
        let metadata = serde_json::json!({
            "SchemaVersion": "0.1.0", "Vendor": "pinnace", "Version": env!("PINNACE_VERSION"),
            "ShortDescription": "Pin, plan, apply and roll back images in a swarm",
        });
        Out::Standard.line(&format!("{metadata:#}"));
        return Some(Exit::Done);
    }
    if args.get(1).is_some_and(|first| first == "__complete") {
        // Cobra's word for no completions.
        Out::Standard.line(":4");
        return Some(Exit::Done);
    }
    let failure = match command(&args) {
        Ok(mut command) => usage(format!("cannot start: {}", command.exec()), "run `pinnace` without `docker`"),
        Err(failure) => failure,
    };
    Some(failure.report(&Out::Standard.into()))
}

fn command(args: &[OsString]) -> Result<Command, Failure> {
    let hint = "remove the flag, or run `pinnace` without `docker`";
    let docker = DockerArgs::try_parse_from(args).map_err(|error| {
        let first = error.to_string().lines().next().unwrap_or_default().replace("error: ", "");
        usage(format!("cannot use a Docker CLI flag: {first}"), hint)
    })?;
    let mut command = Command::new(std::env::current_exe().unwrap_or_else(|_| PathBuf::from(&args[0])));
    command.arg0("pinnace");
    match docker.rest.as_slice() {
        [name, rest @ ..] if name == "pinnace" => command.args(rest),
        [help, name, rest @ ..] if help == "help" && name == "pinnace" => command.arg("help").args(rest),
        rest => command.args(rest),
    };
    let named = [(&docker.tlscacert, "ca.pem"), (&docker.tlscert, "cert.pem"), (&docker.tlskey, "key.pem")];
    let files: Vec<(&Path, &str)> = named.iter().filter_map(|(path, name)| Some((path.as_deref()?, *name))).collect();
    if let Some(folder) = files.first().and_then(|(path, _)| path.parent()) {
        // The variable can name no single files.
        if files.iter().any(|(path, name)| **path != folder.join(name)) {
            let hint = "create a context for these certificates with `docker context create`, and use that context";
            return Err(usage(
                "the certificates must be named ca.pem, cert.pem and key.pem, and be in the same folder",
                hint,
            ));
        }
        command.env("DOCKER_CERT_PATH", Path::new(".").join(folder));
    }
    if let Some(context) = &docker.context {
        command.env("DOCKER_CONTEXT", context);
        if context != "default" {
            command.env_remove("DOCKER_HOST");
        }
    }
    command.envs(docker.host.as_ref().or(docker.context.as_ref()).map(|cluster| (NAMED_CLUSTER, cluster)));
    command.envs(docker.host.map(|host| ("DOCKER_HOST", host))).envs(docker.config.map(|path| ("DOCKER_CONFIG", path)));
    let tls = docker.tlsverify.map(|_| true).or(docker.tls);
    for (variable, flag) in [("DOCKER_TLS", tls), ("DOCKER_TLS_VERIFY", docker.tlsverify)] {
        command.envs(flag.map(|is_on| (variable, if is_on { "1" } else { "" })));
    }
    Ok(command)
}
