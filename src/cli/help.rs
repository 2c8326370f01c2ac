//! The help of the command line: the verbs by their purpose, and the examples.

use std::fmt::Write as _;

use clap::Command;

const PURPOSES: [(&str, &[&str]); 7] = [
    ("Find what is wrong", &["console", "status", "why", "logs", "top"]),
    ("Fix it", &["rollback", "set", "scale", "redeploy", "node", "resume"]),
    ("Deploy and update", &["deploy", "refresh", "wait", "check", "plan", "apply", "pins"]),
    ("See what happened", &["history", "releases", "events", "report", "record", "replay"]),
    ("Manage images", &["outdated", "where", "inspect", "keep", "prune"]),
    ("Set it up", &["config", "keys", "completions", "man", "journal"]),
    ("Try it without Docker", &["demo", "sim"]),
];

/// The widest that help is on a terminal.
const WIDEST: usize = 100;

/// `-h` leaves out the options under these headings, except for the common ones.
const RARE_HEADINGS: [&str; 3] = ["Plan", "Apply", "Connection"];
const COMMON_OPTIONS: [&str; 5] = ["ack", "reason", "context", "host", "verbose"];

/// Lays the help out for a terminal of so many columns, or in whole lines.
pub(super) fn laid_out(command: Command, columns: Option<usize>) -> Command {
    let columns = columns.map(|columns| columns.min(WIDEST));
    fitted(grouped(command, columns), columns).term_width(columns.unwrap_or(0))
}

/// Lists the verbs under headings, which clap has only for options.
fn grouped(command: Command, columns: Option<usize>) -> Command {
    const NAME: usize = 15;
    let (heading, literal) = (*command.get_styles().get_header(), *command.get_styles().get_literal());
    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n".to_owned();
    for (purpose, names) in PURPOSES {
        let _ = writeln!(template, "\n{heading}{purpose}:{heading:#}");
        for verb in names.iter().filter_map(|name| command.find_subcommand(name)) {
            let about = hanging(&verb.get_about().unwrap_or_default().to_string(), NAME, columns);
            let _ = writeln!(template, "  {literal}{:<11}{literal:#}  {about}", verb.get_name());
        }
    }
    command.help_template(format!("{template}\n{heading}Options:{heading:#}\n{{options}}{{after-help}}"))
}

/// Shortens `-h`, and fits the examples, of a command and all below it.
fn fitted(command: Command, columns: Option<usize>) -> Command {
    let mut command = command.mut_args(|arg| {
        let is_rare = arg.get_help_heading().is_some_and(|heading| RARE_HEADINGS.contains(&heading))
            && !arg.get_long().is_some_and(|name| COMMON_OPTIONS.contains(&name));
        arg.hide_short_help(is_rare)
    });
    if let (Some(examples), Some(columns)) = (command.get_after_help().map(ToString::to_string), columns) {
        command = command.after_help(stacked(&examples, columns));
    }
    command.mut_subcommands(|verb| fitted(verb, columns))
}

/// If an example is too wide, each gets its explanation below it.
fn stacked(examples: &str, columns: usize) -> String {
    const BELOW: usize = 6;
    if examples.lines().all(|line| line.chars().count() <= columns) {
        return examples.to_owned();
    }
    let stack = |line: &str| match line.strip_prefix("  ").and_then(|example| example.split_once("  ")) {
        Some((example, text)) => format!("  {example}\n{:BELOW$}{}", "", hanging(text.trim(), BELOW, Some(columns))),
        None => line.to_owned(),
    };
    examples.lines().map(stack).collect::<Vec<_>>().join("\n")
}

/// Wraps a text that begins in the column `indent`.
fn hanging(text: &str, indent: usize, columns: Option<usize>) -> String {
    let Some(columns) = columns else { return text.to_owned() };
    textwrap::wrap(text, columns.saturating_sub(indent).max(1)).join(&format!("\n{:indent$}", ""))
}

/// The examples under the help without a verb.
pub(super) const ALL: &str = "\
Examples:
  pinnace                          open the console on this manager
  pinnace demo                     try it on a simulated swarm
  pinnace status                   show what runs and what is wrong
  pinnace rollback web_api         roll a service back to what worked before
  pinnace deploy -c web.yml web    deploy a stack file, and roll back if it fails

`pinnace COMMAND --help` explains a command.";

pub(super) const CONSOLE: &str = "\
Examples:
  pinnace --context manager-2      open the console on another manager
  pinnace --record incident.cast   also record the screen, to show it to a colleague";
pub(super) const DEMO: &str = "\
Examples:
  pinnace demo            press R to plan a rollback, then a to apply it
  pinnace demo --shell    then try any command, such as `pinnace why shop_api`";
pub(super) const STATUS: &str = "\
Examples:
  pinnace status                    every group; exit code 1 if a service needs attention
  pinnace status shop --json";
pub(super) const WHY: &str = "\
Examples:
  pinnace why shop_api          its error, the likely cause and the next step; exit code 1 if something is wrong
  pinnace why stack/shop        every failing service of the stack, the root cause first
  pinnace why worker-3          what fails on a node, and where its tasks went if it is drained or lost";
pub(super) const TOP: &str = "\
Examples:
  pinnace top                             the services, as far as their engines can be asked
  pinnace top --all-nodes --sort disk     everything, the fullest disk first
  pinnace top shop_api                    each of its tasks";
pub(super) const RELEASES: &str = "\
Examples:
  pinnace releases enable             once per swarm
  pinnace releases shop               what changed in each release of a stack
  pinnace rollback shop --release 3   go back to one of them";
pub(super) const WHERE: &str = "\
Examples:
  pinnace where ghcr.io/acme/api:1.7     in the clusters of the configuration and the current one
  pinnace where sha256:5b0b…             a digest or its beginning: of an index, or of one platform
  pinnace where --base debian:12 --all   also in all Docker contexts
  pinnace where --package openssl@3.0.17 --json";
pub(super) const OUTDATED: &str = "\
Examples:
  pinnace outdated
  pinnace outdated shop --details    with build times and base images
  pinnace outdated --all --json      in all clusters";
pub(super) const REFRESH: &str = "\
Examples:
  pinnace refresh --dry-run             show what the whole swarm would get
  pinnace refresh                       exit code 1 if an update went back
  pinnace refresh shop --level minor    one stack, with its minor versions
  pinnace refresh --undo                roll back the last refresh

The labels pinnace.update=hold|digest|patch|minor and pinnace.min-age=3d limit the updates of a service.";

pub(super) const PRUNE: &str = "\
Examples:
  pinnace prune --dry-run   list the old images of each node, with their sizes
  pinnace prune             remove them; other nodes need the setting `node_host`";

pub(super) const KEEP: &str = "\
Examples:
  pinnace keep            one image on each line; exit code 1 if the list may be incomplete
  pinnace keep --json     with the services that need each";
pub(super) const LOGS: &str = "\
Examples:
  pinnace logs shop_api                           the last lines of each task, in time order
  pinnace logs shop_api --since 5m --grep error   in upper or lower case
  pinnace logs stack/shop --since 03:10 --follow  every service of the stack, until ctrl-c
  pinnace logs shop_api.2 --json                  only the tasks of slot 2, one object per line";
pub(super) const PINS: &str = "\
Examples:
  pinnace pins shop
  pinnace pins shop --write stack.yml    write them into the stack file
  pinnace pins shop --permanent          print what to change in it";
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
  pinnace apply shop_api --pin 2.9.0
  pinnace apply plan.json --reason \"ticket 4711\"
  pinnace apply web --unpin api --on-failure stop";
pub(super) const DEPLOY: &str = "\
Examples:
  pinnace deploy -c stack.yml shop --dry-run    show the difference
  pinnace deploy -c stack.yml shop              exit code 1 if it failed and was rolled back
  pinnace deploy -c stack.yml -c prod.yml shop --prune --with-registry-auth";

pub(super) const WAIT: &str = "\
Examples:
  docker stack deploy -c stack.yml shop && pinnace wait shop
  pinnace wait shop --timeout 5m --rollback";

pub(super) const SET: &str = "\
Examples:
  pinnace set shop_api --limit-memory 512M
  pinnace set shop_api --env-add LOG_LEVEL=debug --env-rm FEATURE_X
  pinnace set shop_api --env-add DB_URL      take the value from your environment
  pinnace rollback shop_api                  undo it";

pub(super) const ROLLBACK: &str = "\
Examples:
  pinnace rollback web_api                  undo what changed since it last worked
  pinnace rollback web_api --to 2.3.1 --dry-run
  pinnace rollback web_api --without environment.LOG_LEVEL
  pinnace rollback web --whole-deploy --all-at-once
  pinnace history web_api                   list the revisions and images of a service";
pub(super) const REDEPLOY: &str = "\
Examples:
  pinnace redeploy web_api              restart the tasks with the same digest
  pinnace redeploy web --newest         use the digests that the tags name now";
pub(super) const NODE: &str = "\
Examples:
  pinnace node drain worker-3 --dry-run     show what stops, what moves and what does not come back
  pinnace node drain worker-3 --ack --reason \"new disk\"
  pinnace node activate worker-3
  pinnace node label worker-3 disk=ssd --rm spare
  pinnace rollback nodes                    undo the last change of nodes";
pub(super) const SCALE: &str = "\
Examples:
  pinnace scale web_api=5 --dry-run       show what starts, and where it fits
  pinnace scale web_api=+2                two more than it has; -2 for two fewer
  pinnace scale web_api=0 web_job=0       stop two services of a stack
  pinnace scale web_api=start             start it with the number it had
  pinnace rollback web --to CHANGE        undo that change";
pub(super) const RESUME: &str = "\
Examples:
  pinnace resume shop#3                 show what each choice would do
  pinnace resume shop#3 --roll-back";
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
  pinnace events --since 2h          what happened in the last two hours, the newest last
  pinnace events shop --since 03:10
  pinnace events --follow            also records what happens while nobody has a console open";
pub(super) const REPORT: &str = "\
Examples:
  pinnace report --since 2h          for the chat, at the end of an incident
  pinnace report shop --since 03:10 --logs";

pub(super) const HISTORY: &str = "\
Examples:
  pinnace history shop
  pinnace history web_api --json        also list the rollback candidates of the service";

#[cfg(test)]
mod tests {
    //! Holds the command line against the spellings of earlier versions.

    use crate::cli::args::Args;

    #[test]
    fn earlier_spellings_are_taken_and_not_shown() {
        let read = |line: &str| {
            format!(
                "{:?}",
                Args::read(format!("pinnace {line}").split(' ').map(Into::into), &crate::cli::Out::Standard).unwrap()
            )
        };
        for (earlier, now) in [
            ("rollback a --unchecked", "rollback a --unverified"),
            ("apply a.plan --unchecked", "apply a.plan --unverified"),
            ("resume 1 --put-back", "resume 1 --roll-back"),
            ("resume 1 --leave", "resume 1 --keep"),
            ("plan a --drift=back", "plan a --drift=to-pin"),
            ("apply a --drift=back", "apply a --drift"),
            ("apply a --on-failure all", "apply a --on-failure roll-back-all"),
            ("redeploy a --on-failure unit", "redeploy a --on-failure roll-back-unit"),
            ("resume 1 --on-failure go-on", "resume 1 --on-failure continue"),
        ] {
            assert_eq!(read(earlier), read(now));
        }
        let help = Args::read(
            ["pinnace", "resume", "--help"].map(Into::into),
            &crate::cli::Out::Transcript(crate::cli::Transcript::pipe()),
        )
        .unwrap_err()
        .to_string();
        assert!(["--unchecked", "--put-back", "--leave", "go-on"].iter().all(|word| !help.contains(word)), "{help}");
    }

    #[test]
    fn help_fits_a_terminal_and_its_short_form_has_the_common_options() {
        let help = |line: &str| {
            let terminal = crate::cli::Out::Transcript(crate::cli::Transcript::terminal(80));
            Args::read(format!("pinnace {line}").split(' ').map(Into::into), &terminal).unwrap_err().to_string()
        };
        let command = Args::command_line();
        let verbs = command.get_subcommands().map(|verb| format!("{} --help", verb.get_name()));
        for line in verbs.chain(["--help", "node drain -h"].map(str::to_owned)) {
            let text = help(&line);
            assert!(text.contains("Usage:") && text.lines().all(|row| row.chars().count() <= 80), "{text}");
        }
        let short = help("rollback -h");
        assert!(["--to", "--dry-run", "--ack", "--context"].iter().all(|flag| short.contains(flag)), "{short}");
        assert!(!short.contains("--stuck") && help("rollback --help").contains("--stuck"), "{short}");
    }

    #[test]
    fn the_help_lists_each_verb_once() {
        let mut command = crate::cli::Args::command_line();
        let help = command.render_help().to_string();
        for verb in command.get_subcommands().map(clap::Command::get_name).filter(|name| *name != "help") {
            // That one only stands behind Docker's `ps`.
            assert_eq!(help.matches(&format!("\n  {verb} ")).count(), usize::from(verb != "tasks"), "{verb}\n{help}");
        }
    }
}
