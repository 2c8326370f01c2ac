//! Helpers shared by the tests.

pub(crate) mod drain_worlds;
pub(crate) mod proxy;
pub(crate) mod pull_errors;
pub(crate) mod sample;
pub(crate) mod simulated;
pub(crate) mod terminal;

/// Returns the commands that a help text lists, under any heading.
pub fn listed_verbs(help: &str) -> Vec<&str> {
    let lists = help
        .lines()
        .skip_while(|line| !line.contains("COMMAND"))
        .take_while(|line| !line.trim_start().starts_with('-') && *line != "Arguments:");
    lists
        .filter_map(|line| line.strip_prefix("  ")?.split(' ').next())
        .filter(|verb| !["", "help"].contains(verb))
        .collect()
}
