//! Checks that `status`, `why`, `wait` and the console agree on whether something is wrong.
//!
//! The seeds cycle through the situations. Set `PINNACE_SEQUENCES=500` to run more seeds, or `PINNACE_SEED=17` to run a
//! single seed.

use super::injection::Cause;
use super::*;
use crate::scripts::keys::Desk;
use crate::scripts::random::number;
use crate::scripts::random::sequence::Dice;

const STACKS: [&str; 3] = ["stack/shop", "stack/blog", "stack/front"];

#[derive(Clone, Copy, Debug)]
enum Situation {
    /// Tasks crash, or cannot start.
    Incident(Cause),
    GoodDeploy,
    /// After a deploy, every request gets this status.
    Answers(u16),
    /// Without a deploy, every request begins to fail.
    FailsLater,
    /// One request in a hundred fails, as it did before the deploy.
    RareError,
    EmptyVolume,
    StoppedConsumer,
}

impl Situation {
    fn all() -> Vec<Self> {
        let running = [Self::GoodDeploy, Self::Answers(500), Self::Answers(404), Self::FailsLater, Self::RareError];
        let others = running.into_iter().chain([Self::EmptyVolume, Self::StoppedConsumer]);
        others.chain(Cause::ALL.map(Self::Incident)).collect()
    }

    fn is_wrong(self) -> bool {
        !matches!(self, Self::GoodDeploy | Self::RareError)
    }

    async fn arise(self, incident: &mut Incident, client: &str) {
        let logs = |incident: &mut Incident, variables: &[&str]| {
            incident.edit_container("shop_docs", &json!({ "Env": variables }));
        };
        match self {
            Self::Incident(cause) => {
                cause.prepare(incident, client);
                pass(86_400).await;
                cause.inject(incident, client).await;
            }
            Self::GoodDeploy => incident.deploy(client, GOOD),
            Self::Answers(status) => {
                logs(incident, &["SIM_LOGS=GET /orders 200"]);
                pass(600).await;
                logs(incident, &[&format!("SIM_LOGS=GET /orders {status}")]);
            }
            Self::FailsLater => {
                logs(incident, &["SIM_LOGS=GET /orders 200", "SIM_LOGS_LATER=1800 GET /orders 500"]);
                pass(2000).await;
            }
            Self::RareError => {
                logs(incident, &["SIM_LOGS=GET /orders 500", "SIM_LOGS_EVERY=10 GET /orders 200"]);
                pass(90_000).await;
                incident.deploy(client, GOOD);
            }
            Self::EmptyVolume => {
                let mount = json!({ "Type": "volume", "Source": "data", "Target": "/var/lib/postgresql/data" });
                let place = json!({ "Constraints": ["node.hostname!=node-2"] });
                incident.edit_task("shop_files", &json!({ "ContainerSpec": { "Mounts": [mount] } }));
                pass(600).await;
                incident.edit_task("shop_files", &json!({ "Placement": place }));
                pass(600).await;
                incident.set_node_3("drain");
                pass(30).await;
                incident.set_node_3("active");
            }
            Self::StoppedConsumer => {
                let program = json!({ "Env": ["SIM_BEHAVIOUR=exit-after:7200:0"] });
                let task = json!({ "ContainerSpec": program, "RestartPolicy": { "Condition": "none" } });
                incident.edit_task("shop_docs", &task);
                pass(7300).await;
            }
        }
    }
}

/// Returns whether the command fails for any of the stacks.
async fn fails(operator: &Operator, command: &[&str], incident: &mut Incident) -> bool {
    for stack in STACKS {
        let said = operator.run(&[command, &[stack]].concat()).await;
        incident.note(&format!("{said:?}"));
        if said.code != Some(0) {
            return true;
        }
    }
    false
}

async fn header_is_loud(operator: &Operator, incident: &mut Incident) -> bool {
    let mut desk = Desk::open(operator, (200, 60));
    desk.idle(20).await;
    incident.note(&desk.text());
    let header = desk.lines()[..2].concat();
    assert!(header.contains(" service") || header.contains(" of "), "{header}");
    header.contains("need attention") || header.contains("needs attention")
}

/// Returns the log of a situation in which one of the verdicts was wrong.
async fn play(seed: u64, situation: Situation) -> Option<String> {
    let mut dice = Dice(seed);
    let mut incident = Incident::of(&format!("seed = {seed}\n{SHOP}"));
    situation.arise(&mut incident, dice.one(&[API, WORKER])).await;
    pass(60 + dice.number(600)).await;

    let operator = incident.swarm.at(dice.one(&["node-1", "node-2"]));
    let verdicts = [
        ("status", fails(&operator, &["status"], &mut incident).await),
        ("why", fails(&operator, &["why"], &mut incident).await),
        ("console", header_is_loud(&operator, &mut incident).await),
        ("wait", fails(&operator, &["wait", "--timeout", "120"], &mut incident).await),
    ];
    incident.note(&format!("{verdicts:?}"));
    verdicts.iter().any(|(_, is_wrong)| *is_wrong != situation.is_wrong()).then_some(incident.story)
}

#[test]
fn status_why_wait_and_the_console_agree_on_whether_something_is_wrong() {
    let situations = Situation::all();
    let (first, count) = match number("PINNACE_SEED") {
        Some(seed) => (seed, 1),
        None => (0, number("PINNACE_SEQUENCES").unwrap_or(situations.len().try_into().unwrap())),
    };
    let mut failed = Vec::new();
    for seed in first..first + count {
        let situation = situations[usize::try_from(seed).unwrap() % situations.len()];
        println!("playing seed {seed}: {situation:?}");
        // Dropping a separate runtime stops the swarm.
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
        if let Some(story) = runtime.block_on(Box::pin(play(seed, situation))) {
            println!("{story}");
            failed.push((seed, situation));
        }
    }
    assert!(failed.is_empty(), "{failed:?}");
}
