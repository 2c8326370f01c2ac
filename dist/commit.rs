//! The build script of pinnace. It sets `PINNACE_VERSION`: the package's version and, in a release build, the commit with its
//! date as far as they are known, as in `0.1.0 (abc1234 2026-12-23)`. It also links `static_glibc.c` where that is needed.
#![expect(clippy::print_stdout, reason = "Cargo reads what a build script prints")]

use std::path::{Path, PathBuf};
use std::process::Command;

/// The files that Git fills in when it makes an archive.
const ARCHIVE: &str = "dist/commit.txt";

fn main() {
    let version = std::env::var("CARGO_PKG_VERSION").unwrap_or_default();
    // If other builds named the commit too, each commit would compile the program and its tests again.
    let is_release = std::env::var("PROFILE").is_ok_and(|profile| profile == "release");
    let commit = if is_release { from_git().or_else(from_archive) } else { None };
    let commit = commit.map(|commit| format!(" ({commit})"));
    println!("cargo::rerun-if-changed={ARCHIVE}");
    println!("cargo::rustc-env=PINNACE_VERSION={version}{}", commit.unwrap_or_default());
    let has = |name, word| std::env::var(name).is_ok_and(|words| words.split(',').any(|one| one == word));
    if has("CARGO_CFG_TARGET_ENV", "gnu") && has("CARGO_CFG_TARGET_FEATURE", "crt-static") {
        let root = std::env::var("CARGO_MANIFEST_DIR").unwrap_or_default();
        println!("cargo::rerun-if-changed=dist/static_glibc.c");
        // The linker is run by the C compiler.
        println!("cargo::rustc-link-arg-bins={root}/dist/static_glibc.c");
    }
}

/// Describes the commit that is checked out, and says whether the sources differ from it.
fn from_git() -> Option<String> {
    // Without this an archive that lies in another project's clone would get that project's commit.
    Path::new(".git").exists().then_some(())?;
    let sources = sources();
    let log = git(&["rev-parse", "--git-path", "logs/HEAD"])?;
    for path in sources.iter().map(PathBuf::as_path).chain([Path::new(log.trim())]).filter(|path| path.exists()) {
        println!("cargo::rerun-if-changed={}", path.display());
    }
    let commit = describe(&git(&["log", "-1", "--format=%H %cs"])?)?;
    let paths: Vec<_> = sources.iter().filter_map(|path| path.to_str()).collect();
    let changed = git(&[&["--no-optional-locks", "status", "--porcelain", "--"], &paths[..]].concat())?;
    Some(if changed.is_empty() { commit } else { format!("{commit}, modified") })
}

/// Describes the commit that an archive was made from.
fn from_archive() -> Option<String> {
    describe(&std::fs::read_to_string(ARCHIVE).ok()?)
}

/// Shortens a commit to seven digits, always: Git's own abbreviations grow with a clone.
fn describe(line: &str) -> Option<String> {
    let mut fields = line.split_whitespace();
    let (commit, date) = (fields.next()?, fields.next()?);
    commit.bytes().all(|byte| byte.is_ascii_hexdigit()).then_some(())?;
    Some(format!("{} {date}", commit.get(..7)?))
}

/// Returns what the binary is built from.
fn sources() -> Vec<PathBuf> {
    let crates = std::fs::read_dir("crates").into_iter().flatten().flatten().map(|entry| entry.path());
    let mut found: Vec<_> = crates.flat_map(|folder| [folder.join("src"), folder.join("Cargo.toml")]).collect();
    found.extend(["Cargo.toml", "Cargo.lock", "src", "themes", "keymaps"].map(PathBuf::from));
    found.sort();
    found
}

/// Returns what a Git command prints, if it succeeds.
fn git(arguments: &[&str]) -> Option<String> {
    let done = Command::new("git").args(arguments).output().ok()?;
    done.status.success().then(|| String::from_utf8(done.stdout).ok())?
}
