//! The layout of the help, and its examples.
//!
//! `-h` and `--help` print the short help, which starts with examples and leaves out the rare options. `pinnace help COMMAND`, the
//! manual page and the reference have the long help. In a doc comment of an argument, only the first paragraph is in the short help.

use std::fmt::Write as _;

use clap::{Arg, ArgAction, Command};

const PURPOSES: [(&str, &[&str]); 7] = [
    ("Find what is wrong", &["console", "status", "why", "logs", "top", "connections", "show"]),
    ("Fix a service or a node", &["rollback", "restart", "set", "scale", "rotate", "remove", "node", "resume"]),
    ("Deploy and update", &["deploy", "update", "refresh", "wait", "check", "plan", "apply", "pins"]),
    ("See what happened", &["history", "report", "releases", "events", "record", "replay"]),
    ("Manage images", &["outdated", "where", "inspect", "keep", "prune"]),
    ("Set up pinnace", &["config", "keys", "completions", "man", "journal"]),
    ("Try pinnace without Docker", &["demo", "sim"]),
];

/// The commands that the short help describes. The other commands are listed by name only.
const COMMON_VERBS: [&str; 16] = [
    "status", "why", "logs", "top", "rollback", "restart", "set", "scale", "node", "resume", "deploy", "update",
    "refresh", "wait", "history", "report",
];

/// The maximum width of the help on a terminal, in columns.
const WIDEST: usize = 100;

/// The short help leaves out the options under these headings, except for the common ones.
const RARE_HEADINGS: [&str; 3] = ["Plan", "Apply", "Connection"];
const COMMON_OPTIONS: [&str; 4] = ["ack", "reason", "context", "host"];

const EXIT_CODES: &str = "Exit codes: 0 success, 1 failure, 2 usage error, 3 a decision is needed, 4 the cluster is unreachable, \
    5 the change is unfinished or did harm, 6 the output was lost, 7 `--exit-code` found a change.";

/// Lays out the help for a terminal that is `columns` wide. With `None`, lines are not wrapped.
pub(super) fn laid_out(command: Command, columns: Option<usize>) -> Command {
    let columns = columns.map(|columns| columns.min(WIDEST));
    let help = Arg::new("help").short('h').long("help").action(ArgAction::HelpShort).global(true).hide(true);
    let command = command.disable_help_flag(true).arg(help);
    grouped(fitted(command, "", columns), columns).term_width(columns.unwrap_or(0))
}

/// Groups the commands under headings in the top-level help. clap supports headings only for options.
fn grouped(command: Command, columns: Option<usize>) -> Command {
    const NAME: usize = 15;
    let (heading, literal) = (*command.get_styles().get_header(), *command.get_styles().get_literal());
    let opening = |is_listed: fn(&str) -> bool| {
        let mut text = format!("{}\n\n{heading}Usage:{heading:#} pinnace [OPTIONS] [COMMAND]", stacked(ALL, columns));
        for (purpose, names) in PURPOSES.iter().filter(|(_, names)| names.iter().any(|name| is_listed(name))) {
            let _ = write!(text, "\n\n{heading}{purpose}:{heading:#}");
            for verb in names.iter().filter(|name| is_listed(name)).filter_map(|name| command.find_subcommand(name)) {
                let about = hanging(&verb.get_about().unwrap_or_default().to_string(), NAME, columns);
                let _ = write!(text, "\n  {literal}{:<11}{literal:#}  {about}", verb.get_name());
            }
        }
        text
    };
    let all = PURPOSES.iter().flat_map(|(_, names)| *names).copied();
    let others: Vec<&str> = all.filter(|name| !COMMON_VERBS.contains(name)).collect();
    let others = hanging(&others.join(", "), 2, Some(columns.unwrap_or(WIDEST)));
    let short =
        format!("{}\n\n{heading}Other commands:{heading:#}\n  {others}", opening(|name| COMMON_VERBS.contains(&name)));
    let long = opening(|_| true);
    command
        .help_template(format!(
            "{{about-with-newline}}\n{{before-help}}{heading}Options:{heading:#}\n{{options}}{{after-help}}"
        ))
        .before_help(short)
        .before_long_help(long)
        .after_help(
            "`pinnace COMMAND --help` explains a command. `pinnace help` lists all commands, options and exit codes.",
        )
}

/// Lays out the help of a command and of all its subcommands. `path` has the words that lead to the command, such as ` node drain`.
fn fitted(command: Command, path: &str, columns: Option<usize>) -> Command {
    let mut command = command.mut_args(|arg| {
        let is_rare = arg.get_help_heading().is_some_and(|heading| RARE_HEADINGS.contains(&heading))
            && !arg.get_long().is_some_and(|name| COMMON_OPTIONS.contains(&name));
        let is_hidden = is_rare || arg.is_hide_short_help_set();
        arg.hide_short_help(is_hidden)
    });
    if let Some(examples) = command.get_before_help().map(ToString::to_string) {
        command = command.before_help(stacked(&examples, columns));
    }
    command
        .help_template("{about-with-newline}\n{before-help}{usage-heading} {usage}\n\n{all-args}{after-help}")
        .after_help(format!("`pinnace help{path}` lists all options and the exit codes."))
        .after_long_help(EXIT_CODES)
        .mut_subcommands(|verb| {
            let path = format!("{path} {}", verb.get_name());
            fitted(verb, &path, columns)
        })
}

/// If any example is wider than the terminal, moves every example's explanation to a line below the example.
fn stacked(examples: &str, columns: Option<usize>) -> String {
    const BELOW: usize = 6;
    if columns.is_none_or(|columns| examples.lines().all(|line| line.chars().count() <= columns)) {
        return examples.to_owned();
    }
    let stack = |line: &str| match line.strip_prefix("  ").and_then(|example| example.split_once("  ")) {
        Some((example, text)) => format!("  {example}\n{:BELOW$}{}", "", hanging(text.trim(), BELOW, columns)),
        None => line.to_owned(),
    };
    examples.lines().map(stack).collect::<Vec<_>>().join("\n")
}

/// Wraps a text that starts at column `indent`, and indents the following lines to match.
fn hanging(text: &str, indent: usize, columns: Option<usize>) -> String {
    let Some(columns) = columns else { return text.to_owned() };
    textwrap::wrap(text, columns.saturating_sub(indent).max(1)).join(&format!("\n{:indent$}", ""))
}

/// The examples in the top-level help.
const ALL: &str = "\
Examples:
  pinnace                            open the console on this manager
  pinnace demo                       try the console on a simulated swarm
  pinnace why shop_api               show why a service fails
  pinnace rollback shop_api          roll it back to what worked before
  pinnace deploy -c stack.yml shop   deploy, and roll back on failure";

pub(super) const CONSOLE: &str = "\
Examples:
  pinnace --context manager-2      open the console on another manager
  pinnace --record incident.cast   also record the screen for a colleague";
pub(super) const DEMO: &str = "\
Examples:
  pinnace demo           press R to plan a rollback, then a to apply it
  pinnace demo --shell   try any command, such as `pinnace why shop_api`";
pub(super) const STATUS: &str = "\
Examples:
  pinnace status               exit code 1 if a service needs attention
  pinnace status shop --json   one stack, as JSON";
pub(super) const WHY: &str = "\
Examples:
  pinnace why shop_api   the error, its likely cause and the next step
  pinnace why shop       the stack's failing services, root cause first
  pinnace why worker-3   what fails on a node, and where its tasks went

The exit code is 1 if something is wrong.";
pub(super) const CONNECTIONS: &str = "\
Examples:
  pinnace connections shop_api   its calls, and those of its callers
  pinnace connections shop       all calls of a stack";
pub(super) const SHOW: &str = "\
Examples:
  pinnace show service shop_api    its spec, and what the last deploy changed
  pinnace show secret              all secrets, and who uses them
  pinnace show config shop_nginx   its content, and what changed in it";
pub(super) const ROTATE: &str = "\
Examples:
  pinnace rotate secret db_password new.txt   then `rollback` undoes it
  pinnace rotate config shop_nginx nginx.conf --dry-run";
pub(super) const REMOVE: &str = "\
Examples:
  pinnace remove stack shop --dry-run   what goes, and what stays
  pinnace remove config --unused --ack  all that nothing needs";
pub(super) const TOP: &str = "\
Examples:
  pinnace top                           the services on the reachable nodes
  pinnace top --all-nodes --sort disk   everything, the fullest disk first
  pinnace top shop_api                  each task of a service";
pub(super) const RELEASES: &str = "\
Examples:
  pinnace releases enable             keep releases for longer than 90 days
  pinnace releases shop               list what changed in each release
  pinnace rollback shop --release 3   restore a release";
pub(super) const WHERE: &str = "\
Examples:
  pinnace where ghcr.io/acme/api:1.7     search the configured clusters
  pinnace where sha256:5b0b…             by a digest, or its beginning
  pinnace where --base debian:12 --all   also search all Docker contexts
  pinnace where --package openssl@3.0.17 --json";
pub(super) const OUTDATED: &str = "\
Examples:
  pinnace outdated
  pinnace outdated shop --details    with build times and base images
  pinnace outdated --all --json      in all clusters";
pub(super) const REFRESH: &str = "\
Examples:
  pinnace refresh --dry-run            list the updates for the whole swarm
  pinnace refresh                      apply them; exit code 1 if one fails
  pinnace refresh shop --level minor   also take minor versions, in one stack
  pinnace refresh --undo               roll back the last refresh

To limit a service's updates, label it pinnace.update=hold|digest|patch|minor
or pinnace.min-age=3d. To back up a service before its image changes, put a
backup command in the label pinnace.backup.";

pub(super) const PRUNE: &str = "\
Examples:
  pinnace prune --dry-run   list the old images of each node, with their sizes
  pinnace prune             remove them; other nodes need the setting `node_host`";

pub(super) const KEEP: &str = "\
Examples:
  pinnace keep          exit code 1 if the list may be incomplete
  pinnace keep --json   also list the services that need each image";
pub(super) const LOGS: &str = "\
Examples:
  pinnace logs shop_api                           the last lines of each task
  pinnace logs shop_api --since 5m --grep error   recent lines that match
  pinnace logs shop --since 03:10 --follow        a whole stack, until ctrl-c
  pinnace logs shop_api.2 --json                  only the tasks of slot 2";
pub(super) const PINS: &str = "\
Examples:
  pinnace pins shop
  pinnace pins shop --write stack.yml   write the pins into the stack file
  pinnace pins shop --permanent         print what to change in that file";
pub(super) const CHECK: &str = "\
Examples:
  pinnace check                         check the whole swarm
  pinnace check shop
  pinnace check shop --pin api=2.9.0    check an edit before you plan it
  pinnace check --explain all";
pub(super) const PLAN: &str = "\
Examples:
  pinnace plan shop_api --pin 2.9.0
  pinnace plan shop --pin api=2.9.0 --pin worker=2.9.0 --out plan.json
  pinnace plan shop --update patch
  pinnace plan shop --drift=accept";
pub(super) const APPLY: &str = "\
Examples:
  pinnace apply shop --pin api=2.9.0 --pin worker=2.9.0
  pinnace apply plan.json --reason \"ticket 4711\"
  pinnace apply shop --unpin api";
pub(super) const DEPLOY: &str = "\
Examples:
  pinnace deploy -c stack.yml shop --dry-run   show what would change
  pinnace deploy -c stack.yml shop             exit code 1 if rolled back
  pinnace deploy -c stack.yml -c prod.yml shop --prune --with-registry-auth";

pub(super) const WAIT: &str = "\
Examples:
  docker stack deploy -c stack.yml shop && pinnace wait shop
  pinnace wait shop --timeout 5m --rollback";

pub(super) const SET: &str = "\
Examples:
  pinnace set shop_api --limit-memory 512M
  pinnace set shop_api --env-add LOG_LEVEL=debug --env-rm FEATURE_X
  pinnace set shop_api --env-add DB_URL   take the value from your shell
  pinnace rollback shop_api               undo the change";

pub(super) const ROLLBACK: &str = "\
Examples:
  pinnace rollback shop_api   undo what changed since it last worked
  pinnace rollback shop_api --to 2.3.1 --dry-run
  pinnace rollback shop --whole-deploy --all-at-once
  pinnace history shop_api    list the revisions to choose from";
pub(super) const UPDATE: &str = "\
Examples:
  pinnace update shop_api --image 2.9.0   another tag of the same image
  pinnace update shop_api --image ghcr.io/acme/api:2.9.0 --dry-run
  pinnace update shop_api --image 2.9.0 --env-add CACHE=on   both in one rollout
  pinnace rollback shop_api               undo the update";
pub(super) const RESTART: &str = "\
Examples:
  pinnace restart shop_api        restart the tasks with the same digest
  pinnace restart shop --newest   use the tags' current digests";
pub(super) const NODE: &str = "\
Examples:
  pinnace node ls
  pinnace node drain worker-3 --dry-run   show which tasks move, and which stop
  pinnace node drain worker-3 --ack --reason \"new disk\"
  pinnace node activate worker-3
  pinnace node label worker-3 disk=ssd --rm spare
  pinnace rollback nodes                  undo the last change to nodes";
pub(super) const SCALE: &str = "\
Examples:
  pinnace scale shop_api=5 --dry-run    show where the new tasks would run
  pinnace scale shop_api=+2             add two replicas; -2 removes two
  pinnace scale shop_api=0 shop_job=0   stop two services
  pinnace scale shop_api=start          restore the earlier replica count";
pub(super) const RESUME: &str = "\
Examples:
  pinnace resume shop                 show what each choice would do
  pinnace resume shop --continue      finish the change or the paused update
  pinnace resume shop#3 --roll-back   roll back an interrupted change";
pub(super) const RECORD: &str = "\
Examples:
  docker stack deploy -c web.yml web && pinnace record web
  pinnace record --follow         watch without a console, as a service";
pub(super) const REPLAY: &str = "\
Examples:
  pinnace --record incident.cast     record the console
  pinnace replay incident.cast

Keys: space pauses, left and right move ten seconds, + and - change the speed, q quits";
pub(super) const JOURNAL: &str = "\
Examples:
  pinnace journal check
  pinnace journal repair          show what would be removed, and change nothing
  pinnace journal repair --yes";
pub(super) const INSPECT: &str = "\
Examples:
  pinnace inspect ghcr.io/acme/api:1.7 --platform linux/arm64
  pinnace inspect registry.local:5000/app:2 --plain-http registry.local:5000 --files";
pub(super) const CONFIG: &str = "\
Examples:
  pinnace config init          write a file that explains every key
  pinnace config check         exit code 1 if there are mistakes";
pub(super) const KEYS: &str = "\
Examples:
  pinnace keys
  pinnace keys --keymap vim";
pub(super) const COMPLETIONS: &str = "\
Examples:
  echo 'source <(pinnace completions bash)' >> ~/.bashrc
  echo 'source <(pinnace completions zsh)' >> ~/.zshrc
  pinnace completions fish > ~/.config/fish/completions/pinnace.fish";
pub(super) const MAN: &str = "\
Examples:
  pinnace man | man -l -
  pinnace man > /usr/local/share/man/man1/pinnace.1";
pub(super) const SIM: &str = "\
Examples:
  pinnace sim --socket /tmp/swarm.sock --registry 127.0.0.1:5000 --services 100
  pinnace --host unix:///tmp/swarm.sock";
pub(super) const EVENTS: &str = "\
Examples:
  pinnace events --since 2h   the last two hours, newest last
  pinnace events shop --since 03:10
  pinnace events --follow     keep watching, and record the events";
pub(super) const REPORT: &str = "\
Examples:
  pinnace report --since 2h   to paste into the chat after an incident
  pinnace report shop --since 03:10 --logs";

pub(super) const HISTORY: &str = "\
Examples:
  pinnace history shop
  pinnace history shop_api   also list the revisions to roll back to";

#[cfg(test)]
mod tests {
    use crate::cli::args::Args;

    fn help(line: &str) -> String {
        let terminal = crate::cli::Out::Transcript(crate::cli::Transcript::terminal(80));
        Args::read(format!("pinnace {line}").split(' ').map(Into::into), &terminal).unwrap_err().to_string()
    }

    #[test]
    fn the_short_help_starts_with_examples_and_fits_about_two_screens() {
        let command = Args::command_line();
        let verbs = command.get_subcommands().filter(|verb| !verb.is_hide_set());
        for line in verbs.map(|verb| format!("{} --help", verb.get_name())).chain(["--help".to_owned()]) {
            let text = help(&line);
            assert!(text.split("\n\n").nth(1).unwrap().starts_with("Examples:"), "{text}");
            assert!(text.lines().count() <= 50 && text.lines().all(|row| row.chars().count() <= 80), "{text}");
        }
        assert_eq!(help("node drain -h"), help("node drain --help"));
    }

    #[test]
    fn only_the_long_help_has_the_rare_options() {
        let (short, long) = (help("rollback --help"), help("help rollback"));
        assert!(["--to", "--dry-run", "--ack", "--context"].iter().all(|flag| short.contains(flag)), "{short}");
        for rare in ["--stuck", "--via", "Exit codes"] {
            assert!(!short.contains(rare) && long.contains(rare), "{rare}: {short}");
        }
    }

    #[test]
    fn the_help_lists_each_verb_once() {
        let mut command = crate::cli::Args::command_line();
        let help = command.render_long_help().to_string();
        for verb in command.get_subcommands().map(clap::Command::get_name).filter(|name| *name != "help") {
            // That one only stands behind Docker's `ps`.
            assert_eq!(help.matches(&format!("\n  {verb} ")).count(), usize::from(verb != "tasks"), "{verb}\n{help}");
        }
    }
}
