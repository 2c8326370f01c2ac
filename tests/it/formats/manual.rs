//! Checks the commands, flags and keys in the manual against pinnace's help and keymap.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use pinnace_tui::config::{KeySequence, Keymap};

use crate::sources::{project_files, read, root};
use crate::support::listed_verbs;

/// Returns the help text of each command, keyed by its full name, such as `journal repair`.
fn commands(path: &str) -> BTreeMap<String, String> {
    let program =
        std::process::Command::new(env!("CARGO_BIN_EXE_pinnace")).arg("help").args(path.split_whitespace()).output();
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

/// Returns the flags that a help text lists.
fn options(help: &str) -> BTreeSet<&str> {
    help.lines()
        .filter(|line| line.trim_start().starts_with('-') && !line.trim_start().starts_with("- "))
        .filter_map(|line| flags(line).next())
        .collect()
}

/// Returns each inline code span and shell block line in the manual, together with its page.
fn code() -> Vec<(String, String)> {
    let mut all = Vec::new();
    let pages = project_files().into_iter().filter(|file| file == "README.md" || file.starts_with("docs/"));
    for page in
        pages.filter(|page| !["docs/development/releasing.md", "docs/reference/commands.md"].contains(&page.as_str()))
    {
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

/// Returns the arguments and options in a help text, each with the first line of its description and its values.
fn described_options(help: &str) -> Vec<(&str, String)> {
    let mut all: Vec<(&str, Vec<&str>)> = Vec::new();
    let mut is_within = false;
    for line in help.lines().filter(|line| !line.trim().is_empty()) {
        let text = line.trim();
        if !line.starts_with("        ") {
            is_within = line.starts_with(' ') && text.starts_with(['-', '<', '[']);
            if is_within {
                let (name, description) = text.split_once("  ").unwrap_or((text, ""));
                all.push((name, Vec::from_iter(Some(description.trim()).filter(|text| !text.is_empty()))));
            }
        } else if is_within && let Some((_, lines)) = all.last_mut() {
            lines.push(text);
        }
    }
    all.into_iter().map(|(name, lines)| (name, in_one_line(&lines))).collect()
}

fn in_one_line(description: &[&str]) -> String {
    let mut parts = vec![description[0].to_owned()];
    let values: Vec<_> =
        description.iter().filter_map(|line| Some(line.strip_prefix("- ")?.split_once(':')?.0)).collect();
    if !values.is_empty() {
        parts.push(format!("[possible values: {}]", values.join(", ")));
    }
    parts.extend(description[1..].iter().filter(|line| line.starts_with('[')).map(|line| (*line).to_owned()));
    parts.join(" ").replace('|', "\\|")
}

#[test]
fn the_reference_has_every_option_of_each_command() {
    let mut commands = commands("");
    let program = commands.remove("").unwrap();
    commands.retain(|_, help| listed_verbs(help).is_empty());
    let common = described_options(&program);
    let mut text = "## Commands\n\n| command | what it does | options |\n|---|---|---|\n".to_owned();
    // For each flag, its forms and meanings, each with the commands that use it so.
    let mut meanings: BTreeMap<&str, BTreeMap<(&str, String), Vec<&str>>> = BTreeMap::new();
    for (path, help) in &commands {
        let mut rows = described_options(help);
        assert!(options(help).iter().all(|flag| rows.iter().any(|(name, _)| name.contains(flag))), "{path}");
        rows.retain(|(name, _)| name.starts_with('-') && common.iter().all(|(shared, _)| shared != name));
        let mut names = Vec::new();
        for row in rows {
            let flag = flags(row.0).next().unwrap();
            names.push(format!("`{flag}`"));
            meanings.entry(flag).or_default().entry(row).or_default().push(path);
        }
        let usage = help.lines().find_map(|line| line.strip_prefix("Usage: pinnace ")).unwrap();
        let (usage, what) = (usage.replace(" [OPTIONS]", "").replace('|', "\\|"), help.split("\n\n").next().unwrap());
        let _ = writeln!(text, "| `{usage}` | {what} | {} |", names.join(" "));
    }

    text += "\n## Global options\n\n| option | meaning |\n|---|---|\n";
    for (name, description) in &common {
        let _ = writeln!(text, "| `{name}` | {description} |");
    }
    text += "\n## Options of commands\n\n| option | meaning |\n|---|---|\n";
    for forms in meanings.values() {
        let usual = forms
            .values()
            .map(Vec::len)
            .max()
            .filter(|most| forms.values().filter(|all| all.len() == *most).count() == 1);
        let mut forms: Vec<_> = forms.iter().collect();
        forms.sort_by_key(|(_, paths)| std::cmp::Reverse(paths.len()));
        for ((name, description), paths) in forms {
            let of = if usual == Some(paths.len()) { String::new() } else { format!(" of `{}`", paths.join("`, `")) };
            let _ = writeln!(text, "| `{}`{of} | {description} |", name.replace('|', "\\|"));
        }
    }
    super::docs::block("docs/reference/commands.md", "commands", &text);
}

/// Returns the anchor that GitHub gives a heading.
fn anchor(heading: &str) -> String {
    let kept = heading.chars().filter(|letter| letter.is_alphanumeric() || " -_".contains(*letter));
    kept.collect::<String>().trim().to_lowercase().replace(' ', "-")
}

#[test]
fn each_link_leads_to_a_file_and_a_heading() {
    let link = regex::Regex::new(r#"(?:\]\(|src(?:set)?=")([^)#":]*)(?:#([^)]*))?[)"]"#).unwrap();
    let mut checked = 0;
    let mut broken = Vec::new();
    for page in project_files().iter().filter(|file| file.strip_suffix(".md").is_some()) {
        for found in link.captures_iter(&read(page).unwrap()) {
            let own = root().join(page);
            let target = if found[1].is_empty() { own } else { own.with_file_name(&found[1]) };
            let text = std::fs::read_to_string(&target).unwrap_or_default();
            let mut anchors = text.lines().filter(|line| line.starts_with('#')).map(anchor);
            checked += 1;
            if !target.exists() || found.get(2).is_some_and(|wanted| anchors.all(|anchor| anchor != wanted.as_str())) {
                broken.push(format!("{page}: {}", &found[0]));
            }
        }
    }
    assert!(checked > 100 && broken.is_empty(), "{checked}: {broken:#?}");
}

#[test]
fn each_command_and_flag_of_the_manual_exists() {
    // Flags of Docker, the benchmark, MySQL and Redis, which the manual mentions without their command.
    const FOREIGN: [&str; 9] = [
        "--force",
        "--appendonly",
        "--resolve-image",
        "--with-registry-auth",
        "--secret-add",
        "--config-rm",
        "--config-add",
        "--turns",
        "--datadir",
    ];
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
    // Skip two pages, whose letters are not default keys: one lists the journal's state letters, and the other shows
    // how to write a keymap.
    let has_keys = |page: &str| !["docs/development/journal-format.md", "docs/reference/keys.md"].contains(&page);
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
