//! Normalizes the resource names and flags of kubectl and helm to the form that the table of spellings expects.

use clap::Command;
use clap::error::{ContextKind, ErrorKind};

/// The resource kinds that kubectl accepts before a name, as in `deployment/api` or `deployment api`.
const KINDS: [&str; 13] = [
    "daemonset",
    "daemonsets",
    "deploy",
    "deployment",
    "deployments",
    "ds",
    "node",
    "service",
    "services",
    "statefulset",
    "statefulsets",
    "sts",
    "svc",
];

/// Translates `-o json` to `--json`, and `-o wide` to `--verbose`. Any other output format is an error.
pub(super) fn output_flags<'a>(words: &[&'a str]) -> Result<Vec<&'a str>, String> {
    let mut own = Vec::new();
    let mut words = words.iter().copied();
    while let Some(word) = words.next() {
        let format = match word {
            "-o" | "--output" => Some(words.next().unwrap_or_default()),
            _ => ["--output=", "-o=", "-o"].iter().find_map(|flag| word.strip_prefix(flag)),
        };
        own.push(match format {
            None => word,
            Some("json") => "--json",
            Some("wide") => "--verbose",
            Some(_) => {
                return Err(
                    "pinnace has no such output format\nhint: use `-o json`, or `-o wide` for all details\n".to_owned()
                );
            }
        });
        if word == "--" {
            own.extend(words.by_ref());
        }
    }
    Ok(own)
}

/// Converts kubectl's resource names to pinnace targets. The kind is dropped and the namespace becomes the stack, so
/// `-n shop deployment/api` becomes `shop/api`.
pub(super) fn names(words: &[&str], takes_value: impl Fn(&str) -> bool) -> Vec<String> {
    let mut names = Vec::new();
    let mut flags = Vec::new();
    let mut stack = None;
    let mut words = words.iter().copied();
    while let Some(word) = words.next() {
        match word {
            "-n" | "--namespace" => stack = words.next(),
            _ if let Some(name) = word.strip_prefix("--namespace=") => stack = Some(name),
            "-A" | "--all-namespaces" => {}
            _ if word.starts_with('-') => {
                flags.push(word.to_owned());
                if takes_value(word) {
                    flags.extend(words.next().map(str::to_owned));
                }
            }
            _ => names.push(without_kind(word).to_owned()),
        }
    }

    if names.len() > 1 && KINDS.contains(&names[0].as_str()) {
        names.remove(0);
    }
    match (stack, names.first_mut()) {
        (Some(stack), Some(name)) if name != stack => *name = format!("{stack}/{name}"),
        (Some(stack), None) => names.push(stack.to_owned()),
        _ => {}
    }
    [names, flags].concat()
}

/// True if the arguments name a Kubernetes namespace. `-n 5` and `-n all` do not count, because Docker uses them for
/// the number of log lines.
pub(super) fn has_namespace(words: &[&str]) -> bool {
    let is_name = |word: &str| word != "all" && word.starts_with(char::is_alphabetic);
    words.iter().any(|word| word.starts_with("--namespace"))
        || words.windows(2).any(|pair| pair[0] == "-n" && is_name(pair[1]))
}

fn without_kind(word: &str) -> &str {
    match word.split_once('/') {
        // `service/NAME` is pinnace's own syntax for a standalone service.
        Some(("service", _)) => word,
        Some((kind, name)) if KINDS.contains(&kind.trim_end_matches(".apps")) => name,
        _ => word,
    }
}

/// Returns the first argument that pinnace's own parser rejects as unknown, if any.
pub(super) fn surplus_word(command: &Command, line: &[&str]) -> Option<String> {
    let error = command.clone().try_get_matches_from(line).err()?;
    if error.kind() != ErrorKind::UnknownArgument {
        return None;
    }
    error.get(ContextKind::InvalidArg).map(ToString::to_string)
}

/// True if pinnace's own parser rejects the command line because a required argument is missing.
pub(super) fn lacks_argument(command: &Command, line: &[&str]) -> bool {
    command.clone().try_get_matches_from(line).is_err_and(|error| error.kind() == ErrorKind::MissingRequiredArgument)
}
