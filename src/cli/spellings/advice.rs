//! Suggests the command to run in place of a Docker, kubectl or helm command that pinnace does not run.

use clap::{ArgAction, Command};
use pinnace_core::text::invocation::Invocation;
use pinnace_core::text::sanitize::{clean, quoted};

use super::any_takes_value;
use super::table::{BY_FILE, IGNORED, Meaning, OF_SERVICE};

/// Returns a hint with the commands that do what the user typed, on the same cluster.
pub(super) fn advise(command: &Command, global: &[&str], spelling: &str, meaning: &Meaning, words: &[&str]) -> String {
    let cluster = typed_cluster(global, words);
    let (mut chosen, edits) = match meaning {
        Meaning::Advice(advice) => return cluster.sentence(advice),
        Meaning::LeftToDocker => return docker_command(&cluster, global, spelling, words),
        Meaning::Shows(pattern) | Meaning::Runs(pattern) | Meaning::Writes(pattern) => (vec![(*pattern, "")], &[][..]),
        Meaning::Assigns(_) => (Vec::new(), &[][..]),
        Meaning::Updates(edits) => (Vec::new(), *edits),
    };
    let mut names = Vec::new();
    let mut flags = global.to_vec();
    let mut remark = "";
    let mut sends_login = false;
    let mut words = words.iter().copied().filter(|word| {
        !IGNORED.contains(word) && !["--quiet", "-q", "--detach=true", "--no-resolve-image"].contains(word)
    });
    while let Some(word) = words.next() {
        let (flag, attached) = word.split_once('=').map_or((word, None), |(flag, value)| (flag, Some(value)));
        if let Some((known, pattern)) = edits.iter().find(|(known, _)| known.split('=').next() == Some(flag)) {
            let has_value = known.contains('=') || pattern.contains('%');
            let mut value = if has_value { attached.or_else(|| words.next()).unwrap_or("VALUE") } else { "" };
            // Omit the value. It may be a password, and the hint may end up in a CI log.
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
            let is_valued = any_takes_value(command, word);
            flags.extend(words.by_ref().take(usize::from(is_valued)));
        } else {
            names.push(word);
        }
    }
    if let (Meaning::Assigns(pattern), &[_, value]) = (meaning, &names[..]) {
        // kubectl expects `CONTAINER=IMAGE`. A service has only one container, so drop the container name.
        chosen.push((pattern, value.split_once('=').map_or(value, |(_, image)| image)));
        names.truncate(1);
    }
    // A new image restarts the tasks anyway.
    if chosen.iter().any(|(pattern, _)| pattern.contains("--image")) {
        chosen.retain(|(pattern, _)| *pattern != "restart @");
    }
    if names.is_empty() {
        names.push("NAME");
    }
    if sends_login && chosen.is_empty() && edits == OF_SERVICE {
        chosen.push(("update @", ""));
    }
    let mut lines = command_lines(command, &chosen, &names);
    for line in &mut lines {
        if sends_login && ["update", "restart", "rollback"].contains(&line[1].as_str()) {
            line.push("--send-credentials".to_owned());
        }
        line.extend(flags.iter().map(|flag| (*flag).to_owned()));
    }

    // If any suggested command is invalid, give general advice. Suggesting only part of the request would be wrong.
    if lines.is_empty() || lines.iter().any(|line| command.clone().try_get_matches_from(line).is_err()) {
        return match meaning {
            Meaning::Updates(edits) if *edits == OF_SERVICE => cluster.sentence(&format!(
                "`pinnace update SERVICE --image IMAGE` changes the image, and \
                 `pinnace set SERVICE --env-add NAME=VALUE` sets an environment variable; for anything else, {BY_FILE}"
            )),
            Meaning::Updates([("--replicas", _)]) => "see `pinnace scale --help`".to_owned(),
            Meaning::Writes(pattern) | Meaning::Assigns(pattern) => {
                format!("see `pinnace {}--help`", pattern.split('@').next().unwrap_or_default())
            }
            _ => "see `pinnace node --help`".to_owned(),
        };
    }
    let text = |line: &Vec<String>| line.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" ");
    clean(&format!("run `{}`{remark}", lines.iter().map(text).collect::<Vec<_>>().join(" && ")))
}

/// Suggests running the typed command with `docker`. The suggestion ends before the first flag, because a flag's value
/// may be a password or a token.
fn docker_command(cluster: &Invocation, global: &[&str], spelling: &str, words: &[&str]) -> String {
    let names: Vec<String> = words.iter().take_while(|word| !word.starts_with('-')).map(|word| quoted(word)).collect();
    let is_whole = global.len() <= 2 * cluster.options.len() && names.len() == words.len();
    let remark = if is_whole { "" } else { " with your options" };
    let option = cluster.docker_option.as_ref().map_or_default(|option| format!("{option} "));
    let line = format!("docker {option}{spelling} {}", names.join(" "));
    clean(&format!("run `{}`{remark}", line.trim_end()))
}

/// True if the subcommand accepts several services or nodes, so that a single plan can put them in a safe order.
fn takes_several(command: &Command, verb: &[String]) -> bool {
    let verb = verb.iter().try_fold(command, |command, word| command.find_subcommand(word));
    verb.and_then(|verb| verb.get_positionals().next())
        .is_some_and(|first| matches!(first.get_action(), ArgAction::Append))
}

/// Builds the pinnace commands to suggest. `chosen` pairs command patterns with values. In a pattern, `%` stands for
/// the value, and `@` for each of the `names`. Commands that can be combined are merged into one.
fn command_lines(command: &Command, chosen: &[(&str, &str)], names: &[&str]) -> Vec<Vec<String>> {
    let mut lines: Vec<Vec<String>> = Vec::new();
    for name in names {
        for (pattern, value) in chosen {
            let fill = |word: &str| word.split('@').map(|part| part.replace('%', value)).collect::<Vec<_>>().join(name);
            let line: Vec<String> = ["pinnace"].into_iter().chain(pattern.split(' ')).map(fill).collect();
            let name_at = 1 + pattern.split(' ').take_while(|word| !word.contains('@')).count();
            let head = name_at + usize::from(!takes_several(command, &line[1..name_at]));
            match lines.iter_mut().find(|known| known.starts_with(&line[..head])) {
                Some(known) => known.extend_from_slice(&line[head..]),
                None => lines.push(line),
            }
        }
    }
    lines
}

/// Finds `--host` or `--context` in a command line that clap has not parsed. `-c` counts only before the subcommand,
/// because later it may name a stack file.
fn typed_cluster(global: &[&str], typed: &[&str]) -> Invocation {
    let global = global.iter().map(|word| if *word == "-c" { "--context" } else { word });
    let words: Vec<&str> = global.chain(typed.iter().copied()).flat_map(|word| word.splitn(2, '=')).collect();
    let cluster = words.windows(2).find_map(|pair| match pair[0] {
        "--host" | "-H" => Some(Invocation::with_option("--host", pair[1])),
        "--context" => Some(Invocation::with_option("--context", pair[1])),
        _ => None,
    });
    cluster.unwrap_or_default()
}
