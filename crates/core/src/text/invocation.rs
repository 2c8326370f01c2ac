//! Adds the operator's cluster options to suggested commands, so that a copied command acts on the same cluster.

use std::collections::BTreeMap;

use super::hint::{Hint, HintPiece};
use super::markup::{Fragment, fragments};
use super::sanitize::quoted;

/// The pinnace commands that do not connect to a swarm, and so need no cluster options.
const LOCAL_VERBS: [&str; 7] = ["completions", "config", "demo", "keys", "man", "replay", "sim"];

/// The Docker CLI subcommands that act on a swarm instead of the local machine.
const SWARM_OBJECTS: [&str; 6] = ["config", "network", "node", "secret", "service", "stack"];

/// The parts of the operator's command line that a suggested command must repeat in order to work when copied.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Invocation {
    /// The options that selected the cluster and the journal, such as `--context prod`.
    pub options: Vec<String>,
    /// The option that makes the Docker CLI connect to the same cluster.
    pub docker_option: Option<String>,
    /// Maps each option that the typed command does not accept to a command that does, such as `--unverified` to
    /// `apply`. A hint that suggests the option also names that command.
    pub foreign_flags: BTreeMap<String, String>,
    /// The prefix that pinnace was run with, such as `sudo`. Suggested commands repeat the prefix, because another user
    /// has different credentials.
    pub sudo: Option<String>,
}

impl Invocation {
    /// Creates an invocation that selects a cluster with `--host` if `name` is an address, or else with `--context`.
    pub fn of_cluster(name: &str) -> Self {
        Self::with_option(if name.contains("://") { "--host" } else { "--context" }, name)
    }

    pub fn with_option(flag: &str, cluster: &str) -> Self {
        let option = format!("{flag} {}", quoted(cluster));
        Self { options: vec![option.clone()], docker_option: Some(option), ..Self::default() }
    }

    /// Adds `--journal disk` to the options that suggested commands repeat.
    pub fn use_local_journal(&mut self) {
        let option = "--journal disk".to_owned();
        if !self.options.contains(&option) {
            self.options.push(option);
        }
    }

    /// Returns the invocation for commands in JSON output. These omit `sudo`, because a program that reads the JSON
    /// already has the necessary rights.
    #[must_use]
    pub fn for_json(&self) -> Self {
        Self { sudo: None, ..self.clone() }
    }

    /// Completes a suggested command line with the cluster options, if the command acts on a cluster, and with the
    /// `sudo` prefix.
    pub fn complete(&self, line: &str) -> String {
        let words: Vec<&str> = line.split(' ').collect();
        // A Docker command without an argument is only being mentioned, and is not meant to be run.
        let is_run = matches!(
            words[..],
            ["pinnace", ..] | ["docker", "login", ..] | ["docker", _, "ls"] | ["docker", _, _, _, ..]
        );
        match &self.sudo {
            Some(sudo) if is_run => format!("{sudo} {}", self.with_cluster(line)),
            _ => self.with_cluster(line),
        }
    }

    fn with_cluster(&self, line: &str) -> String {
        let words: Vec<&str> = line.split(' ').collect();
        match (&words[..], &self.docker_option) {
            (["pinnace"], _) => [&[line.to_owned()], &self.options[..]].concat().join(" "),
            (["pinnace", verb, ..], _) if !self.options.is_empty() => {
                let is_local = LOCAL_VERBS.contains(verb) || words.contains(&"--explain") || line.ends_with("--help");
                let is_complete =
                    words.iter().any(|word| ["--host", "--context"].contains(word)) || line.ends_with("--journal disk");
                if is_local || is_complete || verb.starts_with('-') {
                    return line.to_owned();
                }
                format!("{line} {}", self.options.join(" "))
            }
            (["docker", object, "ls"] | ["docker", object, _, _, ..], Some(option))
                if SWARM_OBJECTS.contains(object) =>
            {
                format!("docker {option} {}", words[1..].join(" "))
            }
            _ => line.to_owned(),
        }
    }

    /// Adds the cluster options and the `sudo` prefix to each backquoted command in `text`.
    pub fn sentence(&self, text: &str) -> String {
        let mut completed = String::new();
        for fragment in fragments(text) {
            match fragment {
                Fragment::Words(words) => completed += words,
                Fragment::Code(line) => completed.extend(["`", &self.complete(line), "`"]),
            }
        }
        completed
    }

    /// Returns the text of a hint. If the hint suggests an option that the typed command does not accept, the text also
    /// names a command that accepts the option.
    pub fn place_flags(&self, hint: &Hint) -> String {
        let mut text = String::new();
        for piece in hint.pieces() {
            match piece {
                HintPiece::Text(words) => text += &words,
                HintPiece::Verb(verb) => text += &verb.to_string(),
                HintPiece::Command(command) => {
                    text += &command.to_string();
                    let line = command.line();
                    if let Some(verb) = line.split([' ', '=']).next().and_then(|flag| self.foreign_flags.get(flag)) {
                        text.extend([" (an option of `", verb, "`)"]);
                    }
                }
            }
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::command::Flag;

    #[test]
    fn a_command_gets_the_cluster_if_it_acts_on_one() {
        let mut typed = Invocation::of_cluster("prod");
        typed.use_local_journal();
        for (line, expected) in [
            ("pinnace history", "pinnace history --context prod --journal disk"),
            ("pinnace journal repair --yes", "pinnace journal repair --yes --context prod --journal disk"),
            ("docker service rm web", "docker --context prod service rm web"),
            ("docker node ls", "docker --context prod node ls"),
            ("pinnace", "pinnace --context prod --journal disk"),
            ("pinnace config check", ""),
            ("pinnace history --context other", ""),
            ("pinnace check --explain all", ""),
            ("pinnace rollback --help", ""),
            ("pinnace --record FILE", ""),
            ("docker stack deploy", ""),
            ("docker login ghcr.io", ""),
            ("docker volume rm data", ""),
            ("--unverified", ""),
        ] {
            assert_eq!(typed.complete(line), if expected.is_empty() { line } else { expected });
            assert_eq!(Invocation::default().complete(line), line);
        }
        let at_host = Invocation::of_cluster("ssh://ops@mgr-1");
        assert_eq!(at_host.sentence("`pinnace status` or ` this"), "`pinnace status --host ssh://ops@mgr-1` or ` this");
    }

    #[test]
    fn a_command_keeps_the_sudo() {
        let typed = Invocation { sudo: Some("sudo".into()), ..Invocation::of_cluster("prod") };
        for (line, expected) in [
            ("pinnace history", "sudo pinnace history --context prod"),
            ("docker login ghcr.io", "sudo docker login ghcr.io"),
            ("docker service rm web", "sudo docker --context prod service rm web"),
            ("sudo pinnace history --context prod", ""),
            ("docker stack deploy", ""),
            ("--unverified", ""),
        ] {
            assert_eq!(typed.complete(line), if expected.is_empty() { line } else { expected });
        }
    }

    #[test]
    fn an_option_that_the_verb_lacks_names_its_verb() {
        let foreign_flags = [("--unverified".to_owned(), "apply".to_owned())].into();
        let typed = Invocation { foreign_flags, ..Invocation::default() };
        let hint = "use " + Flag::Unverified + " or " + Flag::Allow("no-tag".into());
        assert_eq!(typed.place_flags(&hint), "use `--unverified` (an option of `apply`) or `--allow no-tag`");
    }
}
