//! Tests that a deploy produces the same specs as Docker, and that its exit code says whether the stack works.

use super::*;
use crate::support::sample;

const STUCK: u64 = 120;

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Server,
    Job,
    Periodic,
}

/// Where the migration runs.
#[derive(Clone, Copy, PartialEq)]
enum Migration {
    Job,
    Entrypoint { has_check: bool },
}

#[derive(Clone)]
struct Story {
    kinds: BTreeMap<String, Kind>,
    /// The stack file before the deploy. Empty for a first deploy.
    old: Value,
    new: Value,
    /// True if a long-running service or a job in the new file fails on its own.
    is_bad: bool,
    /// The new file with the same images, but with environment variables that make nothing fail on its own.
    fixed: Value,
}

impl Story {
    /// Generates a database, a migration and up to four other services. Each service may depend on an earlier service.
    fn draw(seed: u64, migration: Migration) -> Self {
        let mut dice = Dice(seed);
        let mut pick = |count: usize| dice.below(count);
        let mut story =
            Self { kinds: BTreeMap::new(), old: json!({}), new: json!({}), is_bad: false, fixed: json!({}) };
        let is_first = pick(4) == 0;
        let mut servers: Vec<String> = Vec::new();
        let mut schema = "1";
        for nth in 0..3 + pick(4) {
            let kind = *[Kind::Server, if migration == Migration::Job { Kind::Job } else { Kind::Server }]
                .get(nth)
                .unwrap_or(&[Kind::Server, Kind::Server, Kind::Job, Kind::Periodic][pick(4)]);
            let name = ["db", "migrate", "d", "c", "b", "a"][nth].to_owned();
            let used = (nth > 0 && pick(4) > 0).then(|| servers[pick(servers.len())].clone());
            let is_new =
                is_first || (nth > 1 && pick(4) == 0) || used.as_ref().is_some_and(|used| story.old[used].is_null());
            let tag = if is_new || pick(4) > 0 { "2" } else { "1" };
            let is_bad = nth > 0 && tag == "2" && kind != Kind::Periodic && pick(10) == 0;
            let needs_schema = nth > 1 && kind == Kind::Server && pick(2) == 0;
            let mut depends_on = Vec::from_iter(used.clone().filter(|_| pick(2) == 0));
            depends_on.extend((needs_schema && pick(2) == 0).then(|| "migrate".to_owned()));
            depends_on.dedup();
            let seconds = [3, 3, 20, 45][pick(4)];
            // Under Docker, a smoke test without retries passes only by testing the old version of its target.
            let is_smoke_test = kind == Kind::Job && used.as_ref().is_some_and(|used| used != "db");
            let deploy = deploy_section(kind, pick(4).max(usize::from(is_smoke_test)), nth == 0);
            let has_check = nth == 1 && migration == Migration::Entrypoint { has_check: true };
            let version = |tag: &str, is_bad: bool| {
                let mut variables: Vec<String> = used.iter().map(|used| format!("SIM_USES={used}:1")).collect();
                let source = if migration == Migration::Job { "shop_migrate:" } else { "" };
                variables.extend(needs_schema.then(|| format!("SIM_SCHEMA={source}{}", schema.min(tag))));
                variables.push(match kind {
                    Kind::Server if is_bad => "SIM_BEHAVIOUR=exit-after:4:1".to_owned(),
                    Kind::Server => format!("SIM_STARTS={}", seconds - 3),
                    _ => format!("SIM_BEHAVIOUR=exit-after:{seconds}:{}", u8::from(is_bad)),
                });
                variables.extend((nth == 1).then(|| format!("SIM_MIGRATES={tag}")));
                variables.extend((has_check && !is_bad).then(|| format!("SIM_BEHAVIOUR=healthy-after:{seconds}")));
                let image = if nth == 0 { format!("{HUB}/redis:7.2.{tag}") } else { format!("{HUB}/app:{tag}") };
                let mut service =
                    json!({ "image": image, "environment": variables, "deploy": deploy, "depends_on": depends_on });
                if has_check {
                    service["healthcheck"] = json!({ "test": "true", "interval": "1s", "start_period": "30m" });
                }
                service
            };
            story.new[&name] = version(tag, is_bad);
            story.fixed[&name] = version(tag, false);
            if !is_new {
                story.old[&name] = version("1", false);
            }
            if nth == 1 {
                schema = tag;
            }
            story.is_bad |= is_bad;
            servers.extend((kind == Kind::Server).then(|| name.clone()));
            story.kinds.insert(name, kind);
        }
        story
    }

    /// Deploys the old file one service at a time, so that the stack comes up regardless of its policies.
    async fn swarm(&self) -> Swarm {
        let swarm = swarm(&[], "");
        for name in ["db", "migrate", "d", "c", "b", "a"].into_iter().filter(|name| !self.old[name].is_null()) {
            docker_deploy(&swarm, &json!({ name: self.old[name] })).await;
            pass(100).await;
        }
        pass(700).await;
        swarm
    }

    /// Returns the long-running services that do not stay up on the new file for the next 20 s, and the jobs whose new
    /// version has not completed.
    async fn broken(&self, swarm: &Swarm) -> Vec<&String> {
        let mut found = Vec::new();
        for _ in 0..2 {
            let mut working = BTreeMap::new();
            for (name, kind) in self.kinds.iter().filter(|(_, kind)| **kind != Kind::Periodic) {
                let mut tasks = tasks(swarm, name).await;
                tasks.retain(|task| {
                    task["Status"]["State"] == if *kind == Kind::Job { "complete" } else { "running" }
                        && task["Spec"]["ContainerSpec"]["Image"]
                            .as_str()
                            .unwrap()
                            .starts_with(self.new[name]["image"].as_str().unwrap())
                });
                working.insert(name, tasks.iter().map(|task| task["ID"].clone()).collect::<Vec<_>>());
            }
            found.push(working);
            pass(20).await;
        }
        let wanted = |name: &str| self.new[name]["deploy"]["replicas"].as_u64().unwrap_or(1);
        found[0]
            .iter()
            .filter(|(name, ids)| ids.len() as u64 != wanted(name) || found[1][*name] != **ids)
            .map(|(name, _)| *name)
            .collect()
    }
}

fn deploy_section(kind: Kind, variant: usize, is_database: bool) -> Value {
    let restart = json!({ "condition": if variant == 0 { "none" } else { "on-failure" } });
    match (kind, variant) {
        (Kind::Server, 0) if !is_database => json!({ "replicas": 2 }),
        (Kind::Server, 1) if !is_database => json!({ "update_config": { "order": "start-first" } }),
        (Kind::Server, _) => json!({}),
        (Kind::Job, 3) => json!({ "restart_policy": restart, "labels": ["pinnace.workload=job"] }),
        (Kind::Job, _) => json!({ "mode": "replicated-job", "restart_policy": restart }),
        (Kind::Periodic, 0) => json!({ "replicas": 0, "restart_policy": restart }),
        (Kind::Periodic, _) => json!({ "restart_policy": { "delay": "1h" } }),
    }
}

/// Deploys the story with plain Docker, and returns the resulting specs if the stack works.
async fn by_docker(story: &Story) -> Option<BTreeMap<String, Value>> {
    let twin = story.swarm().await;
    docker_deploy(&twin, &story.new).await;
    pass(STUCK).await;
    if story.broken(&twin).await.is_empty() && !story.is_bad { Some(specs(&twin).await) } else { None }
}

/// Deploys the fix for a failed release, and returns pinnace's mistake, if any. The earlier failure must not add a
/// warning.
async fn retry(story: &Story, swarm: &Swarm) -> Option<String> {
    let fix = Story { new: story.fixed.clone(), is_bad: false, ..story.clone() };
    let expected = by_docker(&fix).await?;
    let untried = deploy(&fix.swarm().await.at("node-1"), &fix.new, &["--dry-run", "--json"]).await.json();
    let warnings = untried["findings"].as_array().unwrap().iter().filter(|finding| finding["severity"] == "warning");
    let acks: Vec<String> = warnings.map(|finding| format!("--ack={}", finding["code"].as_str().unwrap())).collect();
    let said = deploy(&swarm.at("node-1"), &fix.new, &acks.iter().map(String::as_str).collect::<Vec<_>>()).await;
    let broken = fix.broken(swarm).await;
    let is_right = said.code == Some(0) && broken.is_empty() && specs(swarm).await == expected;
    (!is_right).then(|| format!("its fix does not come up, with {broken:?} broken:\n{}{}", said.out, said.err))
}

/// Returns whether the stack came up under Docker, and a list of pinnace's mistakes.
async fn play(story: &Story) -> (bool, Vec<String>) {
    let expected = by_docker(story).await;
    let comes_up = expected.is_some();
    let swarm = story.swarm().await;
    let operator = swarm.at("node-1");
    let said = deploy(&operator, &story.new, &["--ack"]).await;
    let broken = story.broken(&swarm).await;
    let mut faults = Vec::new();
    if comes_up && (said.code != Some(0) || Some(specs(&swarm).await) != expected) {
        faults.push("Docker brings it up, and pinnace fails or leaves other specs".to_owned());
    }
    if said.code == Some(0) && (story.is_bad || !broken.is_empty()) {
        faults.push(format!("exit code 0 with {broken:?} broken"));
    }
    for (name, _) in story.kinds.iter().filter(|(_, kind)| **kind == Kind::Job) {
        let writes = operator
            .writes()
            .into_iter()
            .filter(|call| call.path.contains("/services/") && call.body.contains(&format!("\"shop_{name}\"")));
        if writes.count() > usize::from(story.old[name] != story.new[name]) {
            faults.push(format!("the job {name} was written again: {}", runs(&swarm, name).await));
        }
    }
    if story.is_bad {
        faults.extend(retry(story, &swarm).await);
    }
    faults.extend((!faults.is_empty()).then(|| format!("{}\n{}{}", story.new, said.out, said.err)));
    (comes_up, faults)
}

fn play_all(count: u64, migration: Migration) {
    let seeds = seeds(number("PINNACE_SEQUENCES").unwrap_or(count));
    let mut faults = Vec::new();
    let mut good = 0;
    for seed in seeds.clone() {
        let (comes_up, found) = on_paused_clock(play(&Story::draw(seed, migration)));
        good += usize::from(comes_up);
        faults.extend(found.iter().map(|fault| format!("seed {seed}: {fault}")));
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
    assert!(good >= seeds.count() / 4, "Docker brought up only {good} stacks");
}

#[test]
#[ignore = "needs docker"]
fn a_deploy_brings_up_what_docker_does_and_exits_with_0_only_then() {
    play_all(sample::amount(4, 20), Migration::Job);
}

#[test]
#[ignore = "needs docker"]
fn so_it_does_with_a_migration_in_the_entrypoint() {
    play_all(sample::amount(4, 12), Migration::Entrypoint { has_check: true });
}

#[test]
#[ignore = "needs docker"]
fn so_it_does_with_a_migration_in_the_entrypoint_and_no_health_check() {
    play_all(sample::amount(4, 12), Migration::Entrypoint { has_check: false });
}
