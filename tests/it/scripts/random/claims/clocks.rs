//! Clock skew must not change any verdict. Each random world is played twice: with synchronised clocks, and with each
//! node's clock up to ten minutes off.

use std::collections::VecDeque;

use serde_json::json;

use super::*;
use crate::scripts::random::sequence::Dice;

/// How far a node's clock may be ahead, in seconds. Shifting all other nodes is equivalent to shifting the leader.
const SHIFTS: [i64; 10] = [-600, -240, -45, -8, -2, 2, 8, 45, 240, 600];

/// Returns what `status`, `history` and the plan of a rollback conclude about each service.
async fn verdicts(stage: &Stage<'_>) -> Vec<String> {
    let ask = async |words: &[&str]| {
        let said = stage.swarm.at("node-1").run(&[words, &["--json", "--read-only"]].concat()).await;
        (said.code, serde_json::from_str::<Value>(&said.out).unwrap_or_default())
    };
    let list = |value: &Value| value.as_array().cloned().unwrap_or_default();
    let (code, status) = ask(&["status"]).await;
    let mut found = vec![format!("status exits with {code:?}")];
    for row in list(&status["services"]) {
        let (name, suspect) = (row["name"].as_str().unwrap(), &row["diagnosis"]["suspects"][0]);
        let state = [&row["summary"]["state"], &suspect["kind"], &suspect["subject"], &row["next"]["command"]];
        let candidates = list(&ask(&["history", name]).await.1["candidates"]);
        let results: Vec<_> = candidates.iter().map(|row| format!("{} {}", row["image"], row["result"])).collect();
        let (code, plan) = ask(&["rollback", name, "--dry-run"]).await;
        found.push(format!("{name}: {}", state.map(Value::to_string).join(" ")));
        found.push(format!("{name} has run {results:?}"));
        found.push(format!("{name} goes back to {}, exit {code:?}", plan["units"][0]["to"]["image"]));
    }
    found
}

/// Plays a plot, and returns all verdicts. If `seed` is set, the clocks are shifted.
///
/// A command can take slightly longer with shifted clocks. The first run therefore leaves spare time after each event,
/// and records in `schedule` when the next event began. The second run follows that schedule.
async fn play_with_clocks(plot: &Plot, seed: Option<u64>, schedule: &mut VecDeque<Duration>) -> Vec<String> {
    let (mut stage, began) = (Stage::new(plot), Instant::now());
    let mut pause = async |seconds: u64| {
        if seed.is_none() {
            tokio::time::sleep(Duration::from_secs(seconds + 5)).await;
            schedule.push_back(began.elapsed());
        } else {
            tokio::time::sleep_until(began + schedule.pop_front().unwrap()).await;
        }
    };
    // Docker reveals a node's clock only through its tasks, so run a task on every node.
    let image = stage.pinned["1"].clone();
    let agent =
        json!({ "Name": "agent", "Mode": { "Global": {} }, "TaskTemplate": { "ContainerSpec": { "Image": image } } });
    stage.swarm.sim.with(|world| world.create_service(&agent, None)).unwrap();
    if let Some(mut dice) = seed.map(Dice) {
        stage.swarm.sim.with(|world| {
            let followers: Vec<_> =
                world.nodes().filter(|node| !node.leader).map(|node| node.hostname.clone()).collect();
            for node in followers {
                let seconds = dice.one(&SHIFTS);
                world.set_clock(&node, seconds).unwrap();
                stage.story.push(format!("the clock of {node} is {seconds} s ahead"));
            }
        });
    }
    let mut found = Vec::new();
    for deeds in [&plot.past, &plot.present] {
        for (seconds, deed) in deeds {
            pause(*seconds).await;
            stage.carry_out(deed).await;
        }
        pause(plot.rest).await;
        found.extend(verdicts(&stage).await);
    }
    if number("PINNACE_SEED").is_some() {
        println!("{}\n", stage.story.join("\n"));
    }
    found
}

#[test]
fn the_clocks_of_the_nodes_change_no_verdict() {
    let differences = |seed: u64| {
        let (plot, mut schedule) = (Plot::of(seed), VecDeque::new());
        let [equal, shifted] = [None, Some(seed)].map(|clocks| {
            let runtime =
                tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
            runtime.block_on(play_with_clocks(&plot, clocks, &mut schedule))
        });
        assert!(equal.len() > 2, "seed {seed} has no verdict on a service");
        let pairs = equal.iter().zip(&shifted).filter(|(equal, shifted)| equal != shifted);
        pairs.map(|(equal, shifted)| format!("equal:   {equal}\nshifted: {shifted}")).collect::<Vec<_>>()
    };
    let failed = match number("PINNACE_SEED") {
        Some(seed) => vec![(seed, differences(seed))],
        None => in_parallel(number("PINNACE_WORLDS").unwrap_or(sample::amount(10, WORLDS)), differences),
    };
    let failed = failed.iter().filter(|(_, wrong)| !wrong.is_empty());
    let told: Vec<String> = failed.map(|(seed, wrong)| format!("seed {seed}:\n{}", wrong.join("\n"))).collect();
    assert!(told.is_empty(), "{}", told.join("\n"));
}
