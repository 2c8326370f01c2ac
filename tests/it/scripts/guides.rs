//! Runs the manual's `console` blocks on the demo's swarms, one page at a time. `UPDATE=1` writes the output into the
//! page.
//!
//! HTML comments in a page control the run:
//!
//! - `<!-- demo cluster: 2 -->` selects the swarm.
//! - `<!-- before: pinnace … -->` runs a command without showing it.
//! - `<!-- output: pipe -->` prints to a pipe instead of a terminal.
//!
//! Stack files come from the same folder as in the demo's shell.

use std::fmt::Write as _;

use pinnace::cli::{Out, Transcript, run_on};
use swarm_sim::{DEMO_CLUSTERS, keep_moving};

use super::Operator;
use super::databases::pass;
use super::diagnosis::demo_world::cluster;
use super::output::screen_of;
use crate::sources::{project_files, read, root};

const STACK_FILES: &str = "crates/swarm-sim/scenarios/stacks/";
const COLUMNS: usize = 100;
const BLOCK: &str = "```console\n";

fn comments<'a>(text: &'a str, name: &'a str) -> impl Iterator<Item = &'a str> {
    text.lines().filter_map(move |line| {
        line.strip_prefix("<!-- ")?.strip_prefix(name)?.strip_prefix(": ")?.strip_suffix(" -->")
    })
}

/// Runs a command line, and returns its exit code and the resulting screen.
async fn run(operator: &Operator, line: &str, is_pipe: bool) -> (i32, String) {
    let folder = |word: &str| if word.strip_suffix(".yml").is_some() { STACK_FILES } else { "" };
    let words: Vec<String> = line.split(' ').map(|word| format!("{}{word}", folder(word))).collect();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let transcript = if is_pipe { Transcript::pipe() } else { Transcript::terminal(COLUMNS) };
    let exit = run_on(&words, Out::Transcript(transcript.clone()), operator.given.clone()).await;
    // Hide the test's cluster name and folder, which a reader of the manual would never see.
    let screen = screen_of(&transcript.text()).replace("\ngiven ", "\nprod  ");
    (exit as i32, screen.replace(STACK_FILES, ""))
}

/// Runs a page's commands on a demo that has been open for `seconds`. Returns the page with their output filled in, and
/// their exit codes.
async fn with_output(text: &str, seconds: u64) -> (String, Vec<i32>) {
    let nth = comments(text, "demo cluster").next().map_or(0, |nth| nth.parse().unwrap());
    let (swarm, operator) = cluster(nth, "mgr-1");
    keep_moving(&swarm.sim, DEMO_CLUSTERS[nth]);
    let is_pipe = comments(text, "output").any(|output| output == "pipe");
    pass(seconds).await;

    let mut codes = Vec::new();
    let mut made = String::new();
    let mut rest = text;
    while let Some((before, block)) = rest.split_once(BLOCK) {
        for line in comments(before, "before") {
            let (code, screen) = run(&operator, line, is_pipe).await;
            assert_eq!(code, 0, "{line}: {screen}");
            pass(600).await;
        }
        write!(made, "{before}{BLOCK}").unwrap();
        let (shown, after) = block.split_at(block.find("```").unwrap());
        for line in shown.lines().filter_map(|line| line.strip_prefix("$ ")).filter(|line| *line != "echo $?") {
            let (code, screen) = run(&operator, line, is_pipe).await;
            assert!(!screen.is_empty() && code != 2, "{line}: {screen}");
            write!(made, "$ {line}\n{screen}").unwrap();
            codes.push(code);
            if shown.contains("$ echo $?") {
                writeln!(made, "$ echo $?\n{code}").unwrap();
            }
        }
        pass(30).await;
        rest = after;
    }
    (made + rest, codes)
}

async fn check_pages(with_deploys: bool) {
    let mut checked = 0;
    for page in project_files().iter().filter(|file| *file == "README.md" || file.starts_with("docs/")) {
        let text = read(page).unwrap();
        if !text.contains(BLOCK) || text.contains("$ pinnace deploy") != with_deploys {
            continue;
        }
        checked += 1;
        let (made, codes) = with_output(&text, 20).await;
        let (later, later_codes) = with_output(&text, 3600).await;
        assert_eq!(later_codes, codes, "{page}, after an hour:\n{later}");
        if std::env::var_os("UPDATE").is_some() {
            std::fs::write(root().join(page), made).unwrap();
        } else {
            assert_eq!(text, made, "{page} is old; UPDATE=1 writes it");
        }
    }
    assert!(checked >= 2);
}

#[tokio::test(start_paused = true)]
async fn the_manual_shows_real_output() {
    check_pages(false).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn the_manual_shows_the_real_output_of_deploys() {
    check_pages(true).await;
}
