//! Runs the example at the top of each guide on the demo's swarms. `UPDATE=1` writes its output into the page.

use std::fmt::Write as _;

use pinnace::cli::{Out, Transcript, run_on};

use super::databases::pass;
use super::diagnosis::demo_world::cluster;
use super::output::screen_of;
use crate::sources::{read, root};

const COLUMNS: usize = 100;

/// Runs the page's commands after those of `setup`, which the page does not show.
async fn example(page: &str, nth_cluster: usize, setup: &[&str]) {
    let is_log = page == "ci";
    let page = if page == "README" { "README.md".to_owned() } else { format!("docs/{page}.md") };
    let (_swarm, operator) = cluster(nth_cluster, "mgr-1");
    pass(20).await;
    let run = async |line: &str| {
        let line = format!("pinnace {}", line.replace(" stack.yml", " tests/guides/stack.yml"));
        let transcript = if is_log { Transcript::pipe() } else { Transcript::terminal(COLUMNS) };
        let words: Vec<&str> = line.split(' ').collect();
        let exit = run_on(&words, Out::Transcript(transcript.clone()), operator.given.clone()).await;
        (exit as i32, screen_of(&transcript.text()))
    };
    for line in setup {
        let (code, screen) = run(line).await;
        assert_eq!(code, 0, "{screen}");
        pass(600).await;
    }
    let text = read(&page).unwrap();
    let (before, rest) = text.split_once("```console\n").unwrap();
    let (shown, after) = rest.split_once("```").unwrap();
    let mut made = String::new();
    for line in shown.lines().filter_map(|line| line.strip_prefix("$ pinnace ")) {
        let (code, screen) = run(line).await;
        assert!(!screen.is_empty() && code != 2, "{line}: {screen}");
        write!(made, "$ pinnace {line}\n{screen}").unwrap();
    }
    // A user has neither the test's cluster nor its folder.
    let made = made.replace(" --context given", "").replace("\ngiven ", "\nprod  ").replace("tests/guides/", "");
    assert!(!made.is_empty() && !before.contains("\n#"), "{page} does not begin with an example");
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(root().join(page), format!("{before}```console\n{made}```{after}")).unwrap();
    } else {
        assert_eq!(shown, made, "{page} is old; UPDATE=1 writes it");
    }
}

#[tokio::test(start_paused = true)]
async fn each_guide_begins_with_real_output() {
    for page in ["start", "incident", "pins", "rollbacks", "rollouts", "updates", "nodes", "states", "clusters"] {
        example(page, 0, &[]).await;
    }
    example("databases", 2, &[]).await;
    let pin = "apply shop_docs --pin registry.demo.example/shop/web:1.31.0";
    example("releases", 0, &["rollback shop_api", "releases enable", pin, "set shop_api --env-add DB_POOL=20"]).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn the_guides_for_deploys_begin_with_real_output() {
    for page in ["README", "deploys", "ci"] {
        example(page, 0, &["deploy -c tests/guides/earlier.yml blog"]).await;
    }
}
