//! Checks every time, count and value of `why --json` against what really happened in the simulator.
//!
//! A seed draws a history of deploys, rollbacks, crashes, stopped containers and errors. `record` notes what the
//! simulator does, including the tasks and events that Docker later forgets, and `claims` compares. Set
//! `PINNACE_SEQUENCES=500` to run more seeds, or `PINNACE_SEED=17` to run a single seed.

mod claims;
mod record;

use swarm_sim::ServiceUpdate;

use self::record::Record;
use super::*;
use crate::scripts::random::number;
use crate::scripts::random::sequence::Dice;
use crate::support::sample;

const SERVICES: [&str; 2] = ["shop_api", "shop_web"];
const WORKING: [&str; 3] = ["1.0.1", "1.0.2", "1.0.3"];
const FAILING: [&str; 3] = ["2.0.1", "2.0.2", "2.0.3"];
const SERVED: &str = "SIM_LOGS_EVERY_A=1000 GET /cart 200";

fn world(seed: u64, dice: &mut Dice) -> String {
    let mut world = format!("seed = {seed}\nsettled = '2h'\nregistry = [{{ name = '{HUB}', insecure = true }}]\n");
    world += "node = [{ name = 'node-1', manager = true }, { name = 'node-2', manager = true }]\n";
    let failures = FAILING.into_iter().zip(["exit:3", "exit-after:8:3", "exit-after:40:7"]);
    for (tag, behaviour) in WORKING.into_iter().chain(["1.0.0"]).map(|tag| (tag, "sleep")).chain(failures) {
        writeln!(world, "[[image]]\nref = '{HUB}/app:{tag}'\nsalt = '{tag}'\nbehaviour = '{behaviour}'").unwrap();
    }
    for name in SERVICES {
        let (replicas, order) = (dice.one(&[1, 1, 2, 3, 10]), dice.one(&["stop-first", "start-first"]));
        let action = dice.one(&["pause", "pause", "rollback", "continue"]);
        writeln!(
            world,
            "[[service]]\nname = '{name}'\nstack = 'shop'\nimage = '{HUB}/app:1.0.0'\npinned = true\n\
             replicas = {replicas}\nenv = ['{SERVED}']\nspec.TaskTemplate.Resources.Limits.MemoryBytes = {}\n\
             spec.UpdateConfig = {{ Parallelism = 2, Order = '{order}', FailureAction = '{action}' }}",
            192 << 20
        )
        .unwrap();
    }
    world
}

/// Draws what new tasks log: served requests, and perhaps one or two kinds of failure that begin later.
fn variables(dice: &mut Dice) -> Vec<String> {
    let (from, pause) = (dice.one(&[0, 20, 90]), dice.one(&[0, 15, 70]));
    let (to, again) = (from + dice.one(&[10, 60]), from + 60 + pause);
    let lines = match dice.below(8) {
        0 => vec![format!("B=1000@{from}.. ERROR KeyError: tax")],
        1 => vec![format!("B=1000@{from}..{to} GET /cart 500")],
        2 => vec![
            format!("B=1000@{from}..{to} GET /cart 502"),
            format!("C=1000@{again}.. GET /cart 504"),
            format!("D=1000@{again}.. ERROR upstream timed out"),
        ],
        3 => vec![format!("B=500@{from}.. GET /cart 401")],
        _ => Vec::new(),
    };
    lines.into_iter().map(|line| format!("SIM_LOGS_EVERY_{line}")).chain([SERVED.to_owned()]).collect()
}

fn deploy(incident: &mut Incident, dice: &mut Dice, services: &[&str]) {
    let tags = dice.one(&[WORKING, WORKING, FAILING]);
    let mut task = json!({ "ContainerSpec": {} });
    if dice.below(4) > 0 {
        task["ContainerSpec"]["Image"] = incident.swarm.image(&format!("app:{}", dice.one(&tags))).1.into();
    }
    if dice.below(2) > 0 {
        task["ContainerSpec"]["Env"] = variables(dice).into();
    }
    if dice.below(2) > 0 {
        task["Resources"] = json!({ "Limits": { "MemoryBytes": dice.one(&[128, 256, 512]) << 20 } });
    }
    for service in services {
        incident.edit_task(service, &task);
    }
}

async fn act(incident: &mut Incident, dice: &mut Dice, operator: &Operator, record: &Record) {
    let (service, sim) = (dice.one(&SERVICES), Arc::clone(&incident.swarm.sim));
    let image = format!("{HUB}/app:{}", dice.one(&[WORKING[0], FAILING[0]]));
    let command = match dice.below(14) {
        0..=3 => return deploy(incident, dice, &[service]),
        4 => return deploy(incident, dice, &SERVICES),
        5 => return incident.edit(service, &json!({})),
        6 => return incident.scale(service, 1 + dice.number(3)),
        7 => {
            incident.note(&format!("docker service rollback {service}"));
            return sim.with(|world| {
                let found = world.find_service(service).unwrap();
                let (version, spec, rollback) = (found.index, found.spec.value.clone(), found.previous.is_some());
                world.update_service(service, ServiceUpdate { version, spec, rollback, ..Default::default() }).unwrap();
            });
        }
        8 => {
            incident.note(&format!("a container of {service} is stopped"));
            return sim.with(|world| world.stop_container(service)).unwrap();
        }
        9 => {
            incident.note(&format!("{service} crashes once"));
            return sim.with(|world| world.crash_once(service)).unwrap();
        }
        10 => {
            record.note_forgotten_events();
            return incident.forget_events();
        }
        11 => vec!["rollback", service, "--ack"],
        12 => vec!["set", service, "--limit-memory", dice.one(&["160M", "384M"]), "--ack"],
        _ => vec!["update", service, "--image", &image, "--ack"],
    };
    incident.note(&format!("pinnace {}", command.join(" ")));
    operator.run(&command).await;
}

/// Returns the false claims of one history, followed by the history's log. Empty if all claims are true.
async fn play(seed: u64) -> String {
    let mut dice = Dice(seed);
    let mut incident = Incident::of(&world(seed, &mut dice));
    let record = Record::keep(&incident.swarm);
    let operator = incident.swarm.at("node-1");
    if dice.below(2) > 0 {
        operator.run(&["releases", "disable", "--ack"]).await.exit(0);
    }
    for _ in 0..2 + dice.below(5) {
        act(&mut incident, &mut dice, &operator, &record).await;
        pass(dice.one(&[4, 20, 45, 130]) + dice.number(5)).await;
    }

    // The report comes first, because Docker may forget a deploy's last task between the two commands.
    let report = operator.run(&["report", "shop", "--json"]).await.json();
    let of_stack = operator.run(&["why", "shop", "--json"]).await.json();
    let mut faults = claims::of_chart(&record.read(), &of_stack["chart"]);
    faults.extend(claims::of_report(&of_stack["chart"], &report));
    for service in SERVICES {
        let said = operator.run(&["why", service, "--json"]).await.json();
        faults.extend(claims::of_service(&record.read(), service, &said["services"][0]));
    }
    if faults.is_empty() {
        return String::new();
    }
    let shown = operator.run(&["why", "shop"]).await.out;
    format!("{}\n{}{}{shown}", faults.join("\n"), incident.story, record.read().describe_writes())
}

#[test]
fn every_time_count_and_value_is_true() {
    let (first, count) = match number("PINNACE_SEED") {
        Some(seed) => (seed, 1),
        None => (0, number("PINNACE_SEQUENCES").unwrap_or(sample::amount(12, 300))),
    };
    let mut failed = Vec::new();
    for seed in first..first + count {
        // Dropping a separate runtime stops the swarm.
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
        let faults = runtime.block_on(Box::pin(play(seed)));
        if !faults.is_empty() {
            println!("seed {seed}:\n{faults}");
            failed.push(seed);
        }
    }
    assert!(failed.is_empty(), "{failed:?}");
}
