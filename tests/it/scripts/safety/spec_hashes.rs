//! Output must never contain the hash of a spec, because an attacker could test password guesses against the hash.

use pinnace_core::wire::without_spec_hashes;

use crate::scripts::databases::{nodes_and_registry, pass};
use crate::scripts::revisions::newest_change;
use crate::scripts::*;
use crate::sources::{project_files, read};

/// Returns everything in `text` that looks like a full hash, except for image digests.
fn hashes(text: &str) -> Vec<&str> {
    let pattern = regex::Regex::new("(sha256:)?[0-9a-f]{32,}").unwrap();
    pattern.find_iter(text).map(|found| found.as_str()).filter(|hash| !hash.starts_with("sha256:")).collect()
}

fn shop() -> Swarm {
    let mut text = nodes_and_registry(3);
    text.extend([1, 2].map(|tag| format!("[[image]]\nref = '{HUB}/app:{tag}'\nbehaviour = 'run'\n")));
    Swarm::of(&format!(
        "{text}[[service]]\nname = 'shop_api'\nstack = 'shop'\nimage = '{HUB}/app:1'\npinned = true\n\
         spec.TaskTemplate.ContainerSpec.Env = ['PASSWORD=winter']\n"
    ))
}

async fn run_without_hashes(operator: &Operator, verb: &[&str], options: &[&str]) -> Said {
    let said = operator.run(&[verb, options].concat()).await;
    assert!(!said.out.is_empty() && hashes(&said.out).is_empty() && hashes(&said.err).is_empty(), "{verb:?}: {said:?}");
    said
}

#[tokio::test(start_paused = true)]
async fn no_verb_prints_one() {
    let swarm = shop();
    let operator = swarm.at("node-1");
    pass(400).await;
    operator.run(&["releases", "enable"]).await.exit(0);
    let pin = format!("--pin=api={HUB}/app:2");
    let missing = format!("--pin=api={HUB}/app:missing");
    for (verb, outcome) in [
        (&["set", "shop_api", "--env-add", "MODE=fast"][..], "done"),
        (&["rollback", "shop_api"], "done"),
        (&["apply", "shop", &pin], "done"),
        (&["apply", "shop", &pin], "nothing-to-do"),
        (&["apply", "shop", &missing], "not-started"),
        (&["restart", "shop"], "done"),
        (&["scale", "shop_api=2"], "done"),
        (&["node", "drain", "node-3"], "done"),
    ] {
        run_without_hashes(&operator, verb, &["--dry-run", "--verbose"]).await;
        let plan = run_without_hashes(&operator, verb, &["--dry-run", "--json"]).await.json();
        assert_eq!(plan["units"][0]["rest"], "redacted", "{verb:?}");
        let result = run_without_hashes(&operator, verb, &["--ack", "--json"]).await.json();
        assert_eq!(result["outcome"], outcome, "{verb:?}");
    }
    for verb in ["status", "why", "history", "report", "releases", "pins", "check", "wait", "record"] {
        run_without_hashes(&operator, &[verb, "shop"], &["--json"]).await;
    }
    run_without_hashes(&operator, &["history", "shop_api"], &["--json"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_saved_plan_and_the_journal_keep_them() {
    let swarm = shop();
    let operator = swarm.at("node-1");
    let file = operator.home().join("api.plan");
    let file = file.to_str().unwrap();
    let pin = format!("--pin=api={HUB}/app:2");
    run_without_hashes(&operator, &["plan", "shop", &pin], &["--json", "--out", file]).await.exit(0);
    let saved: Value = serde_json::from_str(&std::fs::read_to_string(file).unwrap()).unwrap();
    assert_eq!(hashes(&saved["plan"]["units"][0]["rest"].to_string()).len(), 1);

    let killed = swarm.behind("node-2", |call, _| if call.service().is_some() { Act::Kill } else { Act::Pass });
    assert_eq!(killed.run(&["apply", file, "--ack"]).await.code, None);
    let change = newest_change(&operator, "shop").await.unwrap();
    let resume = ["resume", change["id"].as_str().unwrap(), "--json"];
    for choice in [&[][..], &["--continue"]] {
        let result = run_without_hashes(&operator, &resume, choice).await.json();
        assert_eq!(result["plan"]["units"][0]["rest"], "redacted");
    }
    assert_eq!(newest_change(&operator, "shop").await.unwrap()["outcome"], "done");
}

/// The journal samples cover every kind of step, so this test notices a hash under a new key.
#[test]
fn no_sample_of_the_journal_is_printed_with_one() {
    let mut stored = 0;
    for file in project_files().iter().filter(|file| file.starts_with("tests/compatibility/journal/")) {
        let sample: Value = serde_json::from_str(&read(file).unwrap()).unwrap_or_default();
        stored += hashes(&sample.to_string()).len();
        let printed = without_spec_hashes(&sample).to_string();
        let mut left = hashes(&printed);
        // The oldest sample's plan id is longer than current ids, and only looks like a hash.
        left.retain(|hash| sample["data"]["plan"]["id"] != *hash);
        assert!(left.is_empty(), "{file}: {left:?}");
    }
    assert!(stored > 50, "{stored}");
}
