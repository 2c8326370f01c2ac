//! Tests that a change never leaves a previously working service failing, unless the final output and exit code say so.
//!
//! Each seed picks a change, a new version, and a write at which pinnace is killed. Set `PINNACE_SEQUENCES=500` to run
//! more seeds, or `PINNACE_SEED=17` to run a single seed.

use super::fallback::{CONVERTS, CONVERTS_AND_CRASHES, CONVERTS_AND_LOGS_ERRORS, OLD};
use super::*;
use crate::scripts::random::number;
use crate::scripts::random::sequence::Dice;
use crate::support::sample;

const FRONT: &str = "front_web";
const SERVICES: [&str; 4] = [STORE, WORKER, "shop_docs", FRONT];

const NEW_VERSIONS: [&str; 8] = [
    "",
    "behaviour = 'answers:0'",
    "behaviour = 'exit:1'",
    "behaviour = 'exit-after:6:1'",
    "behaviour = 'erring'",
    CONVERTS,
    CONVERTS_AND_LOGS_ERRORS,
    CONVERTS_AND_CRASHES,
];

const CHANGES: [&[&str]; 7] = [
    &UPDATE,
    &REFRESH,
    &["rollback", STORE, "--ack"],
    &["restart", STORE],
    &["set", STORE, "--env-add", "PORT=9"],
    &["scale", "shop_store=0", "--ack"],
    &["apply", "shop", "--pin", "store=1.0.1", "--pin", "docs=1.0.1", "--ack"],
];

/// Builds the swarm and the command for a seed. A client in another stack uses the worker, and the store may be slow to
/// start.
async fn world(seed: u64) -> (Swarm, &'static [&'static str]) {
    let mut dice = Dice(seed);
    let more = format!(
        "[[image]]\nref = '{HUB}/app:1.0.1'\ncreated = '90d ago'\n{}\n\
         [[service]]\nname = '{FRONT}'\nstack = 'front'\nimage = '{HUB}/app:1.0.0'\npinned = true\nreplicas = {}\n\
         networks = ['shop_default']\nenv = ['API=http://shop_worker:80/']\nuses = {{ variable = 'API', logs = '{}' }}\n",
        dice.one(&["", "behaviour = 'exit:1'"]),
        dice.one(&[1, 3]),
        dice.one(&["plain", "node", "vague"]),
    );
    let swarm = Swarm::of(&format!("seed = {seed}\n{}", scenario(OLD, dice.one(&NEW_VERSIONS), &more)));
    set_variables(&swarm, STORE, &[dice.one(&["SIM_STARTS=0", "SIM_STARTS=0", "SIM_STARTS=20"])]);
    pass(900).await;
    let change = dice.one(&CHANGES);
    if change[0] == "rollback" {
        deploy_store(&swarm, "1.0.1");
        pass(dice.one(&[20, 900])).await;
    }
    (swarm, change)
}

async fn working(swarm: &Swarm) -> Vec<&'static str> {
    let mut all = Vec::new();
    for service in SERVICES {
        all.extend(["ok", "stopped"].contains(&&*state(swarm, service).await).then_some(service));
    }
    all
}

/// Runs one seed, with an optional kill. Returns the number of writes, or a description of the failure.
async fn play(seed: u64, kill: Option<(usize, When)>) -> Result<usize, String> {
    let (swarm, change) = world(seed).await;
    let worked = working(&swarm).await;
    let operator =
        swarm.behind(
            "node-1",
            move |call, when| if call.nth.zip(Some(when)) == kill && kill.is_some() { Act::Kill } else { Act::Pass },
        );
    let mut said = operator.run(change).await;
    let mut story = all_output(&said);
    if said.code.is_none() {
        let history = swarm.at("node-2").run(&["history", "shop", "--json"]).await.json();
        if history["changes"][0]["outcome"] != "running" {
            // The kill came before the change began or after it ended. A killed process claims no success, so there is
            // nothing to check.
            return Ok(0);
        }
        said = swarm.at("node-2").run(&["resume", "shop", "--continue"]).await;
        story = format!("{story}killed at {kill:?}\n{}", all_output(&said));
    }

    // Check twice, because a crash loop can briefly look healthy, and a client takes a few seconds to notice that its
    // server is gone.
    pass(15).await;
    let soon = working(&swarm).await;
    pass(300).await;
    let later = working(&swarm).await;
    let broken: Vec<&str> = worked.into_iter().filter(|name| !soon.contains(name) && !later.contains(name)).collect();
    let is_untold = |name: &&str| said.code == Some(0) || !all_output(&said).contains(*name);
    match broken.into_iter().find(is_untold) {
        Some(name) => Err(format!("seed {seed}: {name} fails after {change:?}, exit {:?}\n{story}", said.code)),
        None => Ok(operator.writes().len()),
    }
}

fn played(seed: u64, kill: Option<(usize, When)>) -> Result<usize, String> {
    // Dropping a separate runtime stops the swarm, whose tasks would otherwise keep crashing.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
    runtime.block_on(play(seed, kill))
}

#[test]
fn no_change_breaks_a_service_silently() {
    let seeds = number("PINNACE_SEED").map_or(0..number("PINNACE_SEQUENCES").unwrap_or(16), |seed| seed..seed + 1);
    let is_exhaustive = number("PINNACE_SEED").is_some();
    let mut wrong = Vec::new();
    for seed in seeds {
        match played(seed, None) {
            Ok(0) => {}
            Ok(writes) => {
                let mut dice = Dice(seed + 1);
                let mut kills = sample::moments(writes, 1).collect::<Vec<_>>();
                if !is_exhaustive {
                    kills = vec![dice.one(&kills), dice.one(&kills)];
                }
                wrong.extend(kills.into_iter().filter_map(|kill| played(seed, Some(kill)).err()));
            }
            Err(story) => wrong.push(story),
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}

/// Covers the longest sequence: an update, its failed rollback, and the return to the new version.
#[tokio::test(start_paused = true)]
async fn a_kill_at_any_write_of_a_failed_rollback_leaves_the_store_serving() {
    let first = shop(OLD, CONVERTS_AND_LOGS_ERRORS).at("node-1");
    first.run(&REFRESH).await.exit(5);
    for (nth, at) in sample::moments(first.writes().len(), 3) {
        let swarm = shop(OLD, CONVERTS_AND_LOGS_ERRORS);
        let killed = swarm.behind(
            "node-1",
            move |call, when| if call.nth == Some(nth) && when == at { Act::Kill } else { Act::Pass },
        );
        let before = all_output(&killed.run(&REFRESH).await);
        let said = swarm.at("node-2").run(&REFRESH).await;
        pass(30).await;
        let end = (tag(&swarm, STORE), state(&swarm, STORE).await);
        assert_eq!(
            end,
            ("1.0.1".to_owned(), "errors".to_owned()),
            "{at:?} write {nth}:\n{before}\n{}",
            all_output(&said)
        );
    }
}

/// The takeover finds that Docker has paused the update, so the change stays unfinished.
#[test]
fn an_unfinished_change_names_the_clients_that_it_broke() {
    for (seed, kill) in [(123, (7, When::Before)), (129, (6, When::After)), (283, (7, When::Before))] {
        played(seed, Some(kill)).unwrap_or_else(|story| panic!("{story}"));
    }
}

#[tokio::test(start_paused = true)]
async fn the_json_of_an_unfinished_change_has_the_diagnosis() {
    let (swarm, change) = world(123).await;
    let killed = swarm
        .behind("node-1", |call, when| if call.nth == Some(7) && when == When::Before { Act::Kill } else { Act::Pass });
    assert_eq!(killed.run(change).await.code, None);
    let result = swarm.at("node-2").run(&["resume", "shop", "--continue", "--json"]).await.json();
    assert_eq!(result["outcome"], "unfinished");
    let failure = &result["failures"][0];
    assert_eq!(failure["service"], STORE, "{result:#}");
    assert!(failure["diagnosis"].to_string().contains(WORKER), "{failure:#}");
}
