//! The commands, flags and keys that the manual names, held against the program's help and its keymap.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use pinnace_tui::config::{KeySequence, Keymap};

use crate::sources::{project_files, read};
use crate::support::listed_verbs;

/// Returns the short help of each command that has no further ones, by its words: `journal repair`.
fn commands(path: &str) -> BTreeMap<String, String> {
    let program =
        std::process::Command::new(env!("CARGO_BIN_EXE_pinnace")).args(path.split_whitespace()).arg("-h").output();
    let help = String::from_utf8(program.unwrap().stdout).unwrap();
    let verbs = listed_verbs(&help).into_iter();
    let mut all: BTreeMap<_, _> = verbs.flat_map(|verb| commands(format!("{path} {verb}").trim())).collect();
    all.insert(path.to_owned(), help);
    all
}

fn flags(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '-');
    words.filter(|word| word.strip_prefix("--").is_some_and(|name| name.starts_with(char::is_alphabetic)))
}

/// Returns the flags that a help lists.
fn options(help: &str) -> BTreeSet<&str> {
    help.lines().filter(|line| line.trim_start().starts_with('-')).filter_map(|line| flags(line).next()).collect()
}

/// Returns each piece of code in the manual with its page: what stands in backquotes, and the lines of shell blocks.
fn code() -> Vec<(String, String)> {
    let mut all = Vec::new();
    let pages = project_files().into_iter().filter(|file| file == "README.md" || file.starts_with("docs/"));
    for page in pages.filter(|page| page != "docs/releasing.md") {
        for (nth, part) in read(&page).unwrap().split("```").enumerate() {
            let pieces: Vec<&str> = match part.strip_prefix("sh\n") {
                _ if nth % 2 == 0 => part.split('`').skip(1).step_by(2).collect(),
                Some(lines) => lines.lines().filter_map(|line| line.split(" #").next()).collect(),
                None => Vec::new(),
            };
            all.extend(pieces.into_iter().map(|piece| (page.clone(), piece.trim().replace('\n', " "))));
        }
    }
    all
}

#[test]
fn the_reference_has_the_usage_of_each_command() {
    let mut text = "| command | what |\n|---|---|\n".to_owned();
    for help in commands("").values().skip(1).filter(|help| !help.contains("<COMMAND>")) {
        let usage = help.lines().find_map(|line| line.strip_prefix("Usage: ")).unwrap().replace(" [OPTIONS]", "");
        let what = help.split("\n\n").next().unwrap().replace('\n', " ");
        let _ = writeln!(text, "| `{}` | {what} |", usage.replace('|', "\\|"));
    }
    super::docs::block("docs/commands.md", "commands", &text);
}

#[test]
fn each_command_and_flag_of_the_manual_exists() {
    // Those of Docker and of the benchmark that the manual names on their own.
    const FOREIGN: [&str; 6] =
        ["--resolve-image", "--with-registry-auth", "--secret-add", "--config-rm", "--config-add", "--turns"];
    let (commands, mut checked, mut wrong) = (commands(""), 0, Vec::new());
    let known: BTreeSet<&str> = commands.values().flat_map(|help| options(help)).chain(FOREIGN).collect();
    for (page, piece) in code() {
        if piece.starts_with("--") {
            wrong.extend(flags(&piece).filter(|flag| !known.contains(flag)).map(|flag| format!("{page}: {flag}")));
        }
        for line in piece.split(['|', '&', ';']).filter_map(|line| line.trim().strip_prefix("pinnace ")) {
            let mut named = commands.iter().filter(|(path, _)| format!("{line} ").starts_with(&format!("{path} ")));
            let allowed = match named.next_back() {
                Some((_, help)) => options(help),
                None if line.starts_with(|first: char| !first.is_ascii_lowercase()) => known.clone(),
                None => BTreeSet::new(),
            };
            checked += 1;
            if allowed.is_empty() || !flags(line).all(|flag| allowed.contains(flag)) {
                wrong.push(format!("{page}: {piece}"));
            }
        }
    }
    assert!(checked > 50 && wrong.is_empty(), "{checked}: {wrong:#?}");
}

#[test]
fn each_key_of_the_manual_is_bound() {
    let table = Keymap::load("default", &[]).0.table();
    let is_key = |piece: &str| {
        let is_letter = piece.len() == 1 && piece.starts_with(char::is_alphabetic);
        is_letter
            || (["ctrl-", "alt-", "shift-"].iter().any(|held| piece.starts_with(held))
                && piece.parse::<KeySequence>().is_ok())
    };
    // These two pages name letters of the journal, and keys of a keymap to write.
    let has_keys = |page: &str| !["docs/journal.md", "docs/configuration.md"].contains(&page);
    let keys: Vec<_> = code().into_iter().filter(|(page, piece)| has_keys(page) && is_key(piece)).collect();
    let unbound: Vec<_> = keys.iter().filter(|(_, key)| !table.iter().any(|row| row.keys.contains(key))).collect();
    assert!(keys.len() > 50 && unbound.is_empty(), "{unbound:?}");

    let readme = read("README.md").unwrap();
    let six = [("enter", "open"), ("l", "logs"), ("R", "rollback"), ("I", "pick-image"), ("a", "apply"), ("?", "help")];
    for (key, action) in six {
        let is_bound = table.iter().any(|row| row.action.name() == action && row.keys.iter().any(|one| one == key));
        assert!(is_bound && readme.contains(&format!("\n| `{key}` |")), "{key}");
    }
}
