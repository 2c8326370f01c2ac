//! What somebody who knows Docker types. A command that only reads is carried out. One that writes is answered with pinnace's own,
//! because a guess must not change a swarm. `stack deploy` is the exception: a pipeline changes one word for it.

use std::ffi::OsString;

use clap::Command;
use pinnace_core::text::sanitize::{clean, quoted};

enum Meaning {
    Runs(&'static str),
    Writes(&'static str),
    /// Its flags decide what it writes.
    Updates(&'static [Edit]),
    /// pinnace has no such command.
    Advice(&'static str),
}

/// A flag of an update, and pinnace's command for it. `@` stands for the service or node, and `%` for the flag's value.
type Edit = (&'static str, &'static str);

const OF_SERVICE: &[Edit] = &[
    ("--image", "apply @ --pin %"),
    ("--replicas", "scale @=%"),
    ("--env-add", "set @ --env-add %"),
    ("--env-rm", "set @ --env-rm %"),
    ("--limit-memory", "set @ --limit-memory %"),
    ("--limit-cpu", "set @ --limit-cpu %"),
    ("--force", "redeploy @"),
    ("--rollback", "rollback @"),
];

const OF_NODE: &[Edit] = &[
    ("--availability=drain", "node drain @"),
    ("--availability=pause", "node pause @"),
    ("--availability=active", "node activate @"),
    ("--role=manager", "node promote @"),
    ("--role=worker", "node demote @"),
    ("--label-add", "node label @ %"),
    ("--label-rm", "node label @ --rm %"),
];

const BY_FILE: &str = "edit the stack file, and run `pinnace deploy STACK -c FILE`";

/// The first spelling that matches counts.
const SPELLINGS: &[(&[&str], Meaning)] = &[
    (&["stack deploy", "stack up"], Meaning::Runs("deploy")),
    (&["ps", "ls", "list", "info", "services", "stacks", "nodes", "system info"], Meaning::Runs("status")),
    (&["service ls", "service list", "node ls", "node list"], Meaning::Runs("status")),
    (&["stack ls", "stack list", "stack services", "container ls"], Meaning::Runs("status")),
    (&["service ps", "stack ps", "node ps"], Meaning::Runs("tasks")),
    (&["node inspect", "describe"], Meaning::Runs("why")),
    (&["tags"], Meaning::Runs("inspect --tags")),
    (&["service logs", "stack logs", "log"], Meaning::Runs("logs")),
    (&["system events"], Meaning::Runs("events")),
    (&["image inspect", "manifest inspect"], Meaning::Runs("inspect")),
    (&["images", "image ls"], Meaning::Runs("status")),
    (&["version", "-v"], Meaning::Runs("--version")),
    (&["service update", "update"], Meaning::Updates(OF_SERVICE)),
    (&["node update"], Meaning::Updates(OF_NODE)),
    (&["service rollback", "stack rollback", "undo"], Meaning::Writes("rollback @")),
    (&["service scale"], Meaning::Writes("scale @")),
    (&["restart", "service restart", "stack restart"], Meaning::Writes("redeploy @")),
    (&["stop", "service stop"], Meaning::Writes("scale @=0")),
    (&["start", "service start"], Meaning::Writes("scale @=start")),
    (&["drain"], Meaning::Writes("node drain @")),
    (&["activate"], Meaning::Writes("node activate @")),
    (&["promote"], Meaning::Writes("node promote @")),
    (&["demote"], Meaning::Writes("node demote @")),
    (
        &["exec", "attach", "shell", "service exec"],
        Meaning::Advice("open the console with `pinnace`, select the service, and press `s` for a shell"),
    ),
    (&["service create", "create", "run", "up", "compose"], Meaning::Advice(BY_FILE)),
    (
        &["service rm", "service remove", "rm"],
        Meaning::Advice(
            "use `docker service rm`, or take it out of the stack file and run `pinnace deploy STACK -c FILE --prune`",
        ),
    ),
    (&["stack rm", "stack remove", "stack down", "down"], Meaning::Advice("use `docker stack rm`")),
    (
        &["stack config", "stack diff", "diff"],
        Meaning::Advice("`pinnace deploy STACK -c FILE --dry-run` shows what a stack file would change"),
    ),
    (
        &["secret", "config ls", "config create", "config inspect", "config rm"],
        Meaning::Advice(
            "use `docker` for this; `pinnace deploy STACK -c FILE --rotate` deploys an edited secret or config",
        ),
    ),
    (
        &["service inspect"],
        Meaning::Advice("`docker service inspect` prints the spec; `pinnace why SERVICE` shows its state"),
    ),
    (&["pin", "upgrade"], Meaning::Advice("`pinnace apply SERVICE --pin IMAGE:TAG` changes the image")),
    (&["unpin"], Meaning::Advice("`pinnace apply STACK --unpin SERVICE` clears a pin")),
    (&["context"], Meaning::Advice("use `docker context`; `pinnace --context NAME` chooses one")),
    (&["login", "logout"], Meaning::Advice("pinnace uses the credentials of `docker login`")),
    (
        &["network", "volume", "swarm", "system", "container", "image", "build", "pull", "push", "stats", "top"],
        Meaning::Advice("use `docker` for this"),
    ),
    (
        &["service", "stack"],
        Meaning::Advice(
            "commands take the name of a service or a stack, as in `pinnace status NAME`; `pinnace --help` lists them",
        ),
    ),
];

/// Docker's flags that only shape its output, or say whether it waits.
const IGNORED: [&str; 11] = [
    "--no-trunc",
    "--no-resolve",
    "--no-task-ids",
    "--raw",
    "--pretty",
    "--timestamps",
    "-t",
    "-a",
    "--detach",
    "-d",
    "--detach=false",
];

/// Returns the command line in pinnace's own words, or what to run instead.
pub(super) fn translate(command: &Command, args: Vec<OsString>) -> Result<Vec<OsString>, String> {
    let Some(words) = args.iter().map(|word| word.to_str()).collect::<Option<Vec<&str>>>() else { return Ok(args) };
    let (global, typed) = words.split_at(verb_position(command, &words).min(words.len()));
    let mut spellings =
        SPELLINGS.iter().flat_map(|(spellings, meaning)| spellings.iter().map(move |spelling| (*spelling, meaning)));
    let found = spellings.find_map(|(spelling, meaning)| {
        Some((spelling, meaning, typed.strip_prefix(&spelling.split(' ').collect::<Vec<_>>()[..])?))
    });
    let (verb, rest) = match (found, typed) {
        (Some((_, Meaning::Runs("deploy"), rest)), _) | (None, ["deploy", rest @ ..]) => ("deploy", deploy_flags(rest)),
        (Some(("ps", _, rest @ [name, ..])), _) if !name.starts_with('-') => ("tasks", output_flags(rest)),
        (Some((_, Meaning::Runs(_), rest)), _)
            if output_flags(rest).iter().any(|word| word.starts_with("--filter") || word.starts_with("--format")) =>
        {
            return Err("pinnace has no filters or templates\nhint: name a stack or a service, as in `pinnace status NAME --json`\n".to_owned());
        }
        (Some((_, Meaning::Runs("why"), [])), _) => ("status", Vec::new()),
        (Some((_, Meaning::Runs(verb), rest)), _) => (*verb, output_flags(rest)),
        (Some((spelling, meaning, rest)), _) => {
            let hint = advise(command, &global[1..], meaning, rest);
            return Err(format!("pinnace has no command `{spelling}`, and nothing was changed\nhint: {hint}\n"));
        }
        (None, _) => return Ok(args),
    };
    Ok(global
        .iter()
        .copied()
        .chain(verb.split(' '))
        .map(OsString::from)
        .chain(rest.into_iter().map(OsString::from))
        .collect())
}

fn takes_value(command: &Command, word: &str) -> bool {
    let is_it = |arg: &&clap::Arg| {
        arg.get_long().is_some_and(|long| word == format!("--{long}"))
            || arg.get_short().is_some_and(|short| word == format!("-{short}"))
    };
    command
        .get_arguments()
        .find(is_it)
        .is_some_and(|arg| arg.get_action().takes_values() && !arg.is_require_equals_set())
}

fn verb_position(command: &Command, words: &[&str]) -> usize {
    let mut at = 1;
    while let Some(flag) = words.get(at).filter(|word| word.starts_with('-') && **word != "-v") {
        at += 1 + usize::from(takes_value(command, flag));
    }
    at
}

fn output_flags(words: &[&str]) -> Vec<String> {
    let mut words = words.iter().copied().filter(|word| !IGNORED.contains(word)).peekable();
    let mut own = Vec::new();
    while let Some(word) = words.next() {
        let is_json = word == "--format=json" || (word == "--format" && words.next_if_eq(&"json").is_some());
        own.push(if is_json { "--json" } else { word }.to_owned());
    }
    own
}

/// `-c` is the stack file, as for Docker, unless another flag names that: then it is the context.
fn deploy_flags(words: &[&str]) -> Vec<String> {
    let has_file =
        words.iter().any(|word| ["--stack-file", "--compose-file", "-f"].iter().any(|flag| word.starts_with(flag)));
    let mut words = words.iter().copied();
    let mut own = Vec::new();
    while let Some(word) = words.next() {
        match (word.strip_prefix("-c").filter(|_| !has_file), word.split_once('=')) {
            (Some(attached), _) => {
                let files = if attached.is_empty() {
                    words.next().unwrap_or_default()
                } else {
                    attached.trim_start_matches('=')
                };
                own.extend(files.split(',').map(|file| format!("--stack-file={file}")));
            }
            (_, Some((flag @ ("--prune" | "--with-registry-auth"), "true"))) => own.push(flag.to_owned()),
            (_, Some(("--prune" | "--with-registry-auth", "false"))) => {}
            _ => own.push(word.to_owned()),
        }
    }
    own
}

/// Names the commands that do what was typed, on the same cluster.
fn advise(command: &Command, global: &[&str], meaning: &Meaning, words: &[&str]) -> String {
    let (mut chosen, edits) = match meaning {
        Meaning::Advice(advice) => return (*advice).to_owned(),
        Meaning::Runs(pattern) | Meaning::Writes(pattern) => (vec![(*pattern, "")], &[][..]),
        Meaning::Updates(edits) => (Vec::new(), *edits),
    };
    let mut names = Vec::new();
    let mut flags = global.to_vec();
    let mut remark = "";
    let mut sends_login = false;
    let mut words = words
        .iter()
        .copied()
        .filter(|word| !IGNORED.contains(word) && !["--quiet", "-q", "--detach=true"].contains(word));
    while let Some(word) = words.next() {
        let (flag, attached) = word.split_once('=').map_or((word, None), |(flag, value)| (flag, Some(value)));
        if let Some((known, pattern)) = edits.iter().find(|(known, _)| known.split('=').next() == Some(flag)) {
            let has_value = known.contains('=') || pattern.contains('%');
            let mut value = if has_value { attached.or_else(|| words.next()).unwrap_or("VALUE") } else { "" };
            // It may be a password, and this may be the log of a pipeline.
            if let ("--env-add", Some((name, _))) = (flag, value.split_once('=')) {
                value = name;
                remark = "; add `=VALUE` to each variable, as you typed it";
            }
            let fits = |known: &str| known == flag || known == format!("{flag}={value}");
            chosen.extend(edits.iter().find(|(known, _)| fits(known)).map(|(_, pattern)| (*pattern, value)));
        } else if word == "--with-registry-auth" {
            sends_login = true;
        } else if word.starts_with('-') {
            flags.push(word);
            let is_valued = takes_value(command, word)
                || command.find_subcommand("rollback").is_some_and(|verb| takes_value(verb, word));
            flags.extend(words.by_ref().take(usize::from(is_valued)));
        } else {
            names.push(word);
        }
    }
    if names.is_empty() {
        names.push("NAME");
    }
    let mut lines = command_lines(&chosen, &names);
    for line in &mut lines {
        if sends_login && ["apply", "redeploy", "rollback"].contains(&line[1].as_str()) {
            line.push("--send-credentials".to_owned());
        }
        line.extend(flags.iter().map(|flag| (*flag).to_owned()));
    }
    // Half of what was asked for would be wrong advice.
    if lines.is_empty() || lines.iter().any(|line| command.clone().try_get_matches_from(line).is_err()) {
        return match meaning {
            Meaning::Updates(edits) if *edits == OF_SERVICE => format!(
                "`pinnace apply SERVICE --pin IMAGE` changes the image, and `pinnace set` variables and limits; for anything else, {BY_FILE}"
            ),
            Meaning::Writes(pattern) => {
                format!("see `pinnace {}--help`", pattern.split('@').next().unwrap_or_default())
            }
            _ => "see `pinnace node --help`".to_owned(),
        };
    }
    let text = |line: &Vec<String>| line.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" ");
    clean(&format!("run `{}`{remark}", lines.iter().map(text).collect::<Vec<_>>().join(" && ")))
}

/// Fills the patterns in. Edits that one command can make together share it.
fn command_lines(chosen: &[(&str, &str)], names: &[&str]) -> Vec<Vec<String>> {
    let mut lines: Vec<Vec<String>> = Vec::new();
    for name in names {
        for (pattern, value) in chosen {
            let fill = |word: &str| word.split('@').map(|part| part.replace('%', value)).collect::<Vec<_>>().join(name);
            let line: Vec<String> = ["pinnace"].into_iter().chain(pattern.split(' ')).map(fill).collect();
            let head = 2 + pattern.split(' ').take_while(|word| !word.contains('@')).count();
            match lines.iter_mut().find(|known| known.starts_with(&line[..head])) {
                Some(known) => known.extend_from_slice(&line[head..]),
                None => lines.push(line),
            }
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::args::Args;

    fn translated(line: &str) -> Result<String, String> {
        let words = translate(&Args::command_line(), format!("pinnace {line}").split(' ').map(Into::into).collect())?;
        Ok(words[1..].join(" ".as_ref()).into_string().unwrap())
    }

    #[test]
    fn what_only_reads_and_a_deploy_are_carried_out() {
        for (typed, own) in [
            ("ps -a", "status"),
            ("ps api", "tasks api"),
            ("-c ps service ls --format json", "-c ps status --json"),
            ("stack ps --no-trunc shop", "tasks shop"),
            ("describe", "status"),
            ("tags shop_api", "inspect --tags shop_api"),
            ("service logs -f -t --tail 5 api", "logs -f --tail 5 api"),
            ("status ps", "status ps"),
            ("config check", "config check"),
            (
                "-c prod stack deploy -c a.yml,b.yml -c=- --prune=true shop",
                "-c prod deploy --stack-file=a.yml --stack-file=b.yml --stack-file=- --prune shop",
            ),
            ("deploy -ca.yml --prune=false --detach=false -q shop", "deploy --stack-file=a.yml --detach=false -q shop"),
            ("deploy shop -c prod --stack-file a.yml", "deploy shop -c prod --stack-file a.yml"),
            ("deploy shop -f a.yml -c prod", "deploy shop -f a.yml -c prod"),
        ] {
            assert_eq!(translated(typed).unwrap(), own);
            Args::command_line().try_get_matches_from(format!("pinnace {own}").split(' ')).unwrap();
        }
    }

    #[test]
    fn what_writes_is_answered_with_the_exact_command() {
        for (typed, own) in [
            ("-c prod service update -d --image r/a:2@sha256:1 api", "apply api --pin r/a:2@sha256:1 -c prod"),
            (
                "update api --image=r/a:2 --with-registry-auth --dry-run",
                "apply api --pin r/a:2 --send-credentials --dry-run",
            ),
            (
                "service update --env-add A=hunter2 --replicas 3 --limit-cpu 2 api",
                "set api --env-add A --limit-cpu 2 && pinnace scale api=3",
            ),
            ("service update --force api --context prod", "redeploy api --context prod"),
            ("service update --image r/a:2 --publish-add 80 api", "apply SERVICE --pin IMAGE"),
            ("service scale api=2", "scale api=2"),
            ("restart api web", "redeploy api && pinnace redeploy web"),
            ("stop api", "scale api=0"),
            ("node update --availability drain n2", "node drain n2"),
            ("node update --availability=active n2", "node activate n2"),
            ("node update --availability off n2", "node --help"),
            ("node update --label-add a=b --label-rm c n2", "node label n2 a=b --rm c"),
        ] {
            let advice = translated(typed).unwrap_err();
            assert_eq!(advice.split('`').nth(3), Some(format!("pinnace {own}").as_str()), "{advice}");
        }
    }

    #[test]
    fn a_filter_or_a_template_is_not_ignored() {
        for typed in ["service ls --filter name=a", "ps --format {{.Name}}"] {
            assert!(translated(typed).unwrap_err().contains("status NAME --json"));
        }
    }

    #[test]
    fn no_spelling_hides_a_command() {
        let command = Args::command_line();
        for spelling in SPELLINGS.iter().flat_map(|(spellings, _)| *spellings) {
            assert!(
                spelling.split(' ').try_fold(&command, |command, word| command.find_subcommand(word)).is_none(),
                "{spelling}"
            );
        }
    }
}
