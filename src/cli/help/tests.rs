//! Holds the command line against its reference, and against the spellings of earlier releases.

use std::collections::BTreeSet;

use super::*;

const REFERENCE: &str = include_str!("../../../docs/commands.md");

/// Returns every command with the options that its help shows: `status`, `journal repair`.
fn commands() -> Vec<(String, BTreeSet<String>)> {
    fn below(command: &Command, path: &str) -> Vec<(String, BTreeSet<String>)> {
        if command.has_subcommands() {
            let verbs = command.get_subcommands().filter(|verb| verb.get_name() != "help");
            return verbs.flat_map(|verb| below(verb, format!("{path} {}", verb.get_name()).trim())).collect();
        }
        let shown = command.get_arguments().filter(|arg| !arg.is_hide_set());
        vec![(path.to_owned(), shown.filter_map(Arg::get_long).map(|long| format!("--{long}")).collect())]
    }
    let mut command = Args::command_line();
    command.build();
    below(&command, "")
}

/// Returns the parts of a text that stand in backquotes.
fn quoted(text: &str) -> impl Iterator<Item = &str> {
    text.split('`').skip(1).step_by(2)
}

#[test]
fn each_option_of_the_reference_is_taken_by_the_commands_that_it_names() {
    let table = REFERENCE.split_once("## Other options").unwrap().1.lines().filter(|line| line.starts_with("| `--"));
    let (commands, mut checked) = (commands(), BTreeSet::new());
    for row in table {
        let cells: Vec<&str> = row.split(" | ").collect();
        let named: Vec<&str> = quoted(cells[1]).collect();
        let is_named = |path: &str| named.iter().any(|name| path == *name || path.starts_with(&format!("{name} ")));
        // Some rows describe their commands in words.
        for option in quoted(cells[0]).filter_map(|text| text.split(' ').next()).filter(|_| !named.is_empty()) {
            for (path, options) in &commands {
                let is_promised = is_named(path) != cells[1].starts_with("all but");
                assert_eq!(options.contains(option), is_promised, "`pinnace {path} {option}`");
            }
            checked.insert(option);
        }
    }
    assert!(checked.contains("--json") && checked.contains("--time-scale"), "{checked:?}");
}

#[test]
fn earlier_spellings_are_taken_and_not_shown() {
    let read = |line: &str| format!("{:?}", Args::read(format!("pinnace {line}").split(' ').map(Into::into)).unwrap());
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
    let help = Args::read(["pinnace", "resume", "--help"].map(Into::into)).unwrap_err().to_string();
    assert!(["--unchecked", "--put-back", "--leave", "go-on"].iter().all(|word| !help.contains(word)), "{help}");
}
