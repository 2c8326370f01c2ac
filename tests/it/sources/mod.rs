//! Checks of the source code that Cargo and clippy cannot make. The crates' layering is enforced elsewhere, by the
//! manifests, `dist/deny.toml` and `clippy.toml`.

mod messages;
mod module_cycles;
mod modules;

use std::path::{Path, PathBuf};

pub fn root() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
}

/// Returns the files that git tracks. Without git, returns all files outside the build folders.
pub fn project_files() -> Vec<String> {
    let listed = std::process::Command::new("git").args(["ls-files", "-z"]).current_dir(root()).output();
    match listed {
        Ok(done) if done.status.success() => {
            let text = String::from_utf8_lossy(&done.stdout).into_owned();
            text.split('\0').filter(|path| !path.is_empty()).map(str::to_owned).collect()
        }
        _ => {
            let mut found = Vec::new();
            walk(&root(), &mut found);
            found
        }
    }
}

/// Reads a file of the repository. Returns `None` if the file is missing or is not text.
pub fn read(path: &str) -> Option<String> {
    std::fs::read_to_string(root().join(path)).ok()
}

fn walk(folder: &Path, found: &mut Vec<String>) {
    let Ok(entries) = std::fs::read_dir(folder) else { return };
    for path in entries.filter_map(Result::ok).map(|entry| entry.path()) {
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        if path.is_dir() {
            if name != ".git" && name != "target" {
                walk(&path, found);
            }
        } else if let Ok(relative) = path.strip_prefix(root()) {
            found.push(relative.to_string_lossy().into_owned());
        }
    }
}

/// Returns the text of all Rust files below a folder, without comment lines.
fn code_below(folder: &Path) -> String {
    let mut files = Vec::new();
    walk(folder, &mut files);
    let sources = files.iter().filter(|file| Path::new(file).extension().is_some_and(|end| end == "rs"));
    let text: String = sources.filter_map(|file| read(file)).collect();
    regex::Regex::new("(?m)^ *//.*").unwrap().replace_all(&text, "").into_owned()
}

/// Replaces the lint `unused_crate_dependencies`, which checks one target at a time and so reports dependencies that
/// only another target uses.
#[test]
fn every_dependency_is_used() {
    let members = std::fs::read_dir(root().join("crates")).unwrap().map(|entry| entry.unwrap().path());
    let mut unused = Vec::new();
    for folder in members.chain([root()]) {
        let manifest: toml::Table = std::fs::read_to_string(folder.join("Cargo.toml")).unwrap().parse().unwrap();
        let [product, tests, examples] = ["src", "tests", "examples"].map(|part| code_below(&folder.join(part)));
        for section in ["dependencies", "dev-dependencies"] {
            for (name, entry) in manifest.get(section).and_then(toml::Value::as_table).into_iter().flatten() {
                let is_for_tests = section == "dev-dependencies" || entry.get("optional").is_some();
                let word = regex::Regex::new(&format!(r"(?-u)\b{}\b", name.replace('-', "_"))).unwrap();
                if !(word.is_match(&product) || is_for_tests && (word.is_match(&tests) || word.is_match(&examples))) {
                    unused.push(format!("{}: {name} in [{section}]", folder.display()));
                }
            }
        }
    }
    assert!(unused.is_empty(), "in Cargo.toml and in no source:\n{}", unused.join("\n"));
}

/// Keys depend on the keymap, and mean nothing on the command line. Hints must therefore name a `Control` instead of a
/// key.
#[test]
fn core_and_engine_spell_no_key() {
    let key =
        regex::Regex::new(r"`([A-Za-z]|space|enter|esc|tab|(shift|ctrl|alt)-\w+)`|[Pp]ress `|`.`(, | \()`(--|pinnace)")
            .unwrap();
    assert!(key.is_match("`l` shows the logs") && key.is_match("`*` (`--with all`)"));
    let mut files = Vec::new();
    walk(&root().join("crates/core/src"), &mut files);
    walk(&root().join("crates/engine/src"), &mut files);
    assert!(files.len() > 100);
    for file in files {
        let text = read(&file).unwrap_or_default();
        for line in text.lines().take_while(|line| *line != "mod tests {") {
            assert!(line.trim_start().starts_with("//") || !key.is_match(line), "{file}: {line}");
        }
    }
}

/// A real engine cannot follow a paused clock, so such a test must be using the simulator. Marking it for the lab would
/// only drop the test from the default run.
#[test]
fn no_test_with_a_paused_clock_is_marked_for_the_lab() {
    let marked =
        regex::Regex::new(r#"start_paused = true\)\]\s*#\[ignore = "[^"]*\b(lab|patroni|crowd|incidents)\b"#).unwrap();
    assert!(marked.is_match("#[tokio::test(start_paused = true)]\n#[ignore = \"needs the lab\"]"));
    for file in project_files() {
        assert!(!marked.is_match(&read(&file).unwrap_or_default()), "{file}");
    }
}

#[test]
fn the_rules_of_the_diagnosis_know_neither_the_world_nor_tasks() {
    let rules: Vec<String> =
        project_files().into_iter().filter(|path| path.contains("diagnosis/cause/rules/")).collect();
    assert!(!rules.is_empty());
    for path in rules {
        let text = read(&path).unwrap();
        let mut words = text.split(|c: char| !c.is_alphanumeric());
        assert_eq!(words.find(|word| ["World", "Task", "Trouble"].contains(word)), None, "{path}");
    }
}
