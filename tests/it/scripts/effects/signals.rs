//! Sends SIGTERM, SIGINT and SIGHUP during a bad update, refresh or deploy. The command must not succeed, the bad
//! version must not be stored as a release, and a second command must be able to finish the change.
//!
//! A signal arrives after each write in turn, and at seeded times in between. Set `PINNACE_SEED` for other times.

use std::sync::OnceLock;

use pinnace_engine::process::Process;

use super::*;
use crate::scripts::random::number;
use crate::scripts::random::sequence::Dice;
use crate::support::sample::amount;

const SIGNALS: [&str; 3] = ["SIGTERM", "SIGINT", "SIGHUP (the terminal closed)"];

// Scenario lines for the new image of the store.
const CRASHES_LATE: &str = "behaviour = 'exit-after:6:1'";
const BREAKS_CLIENT: &str = "behaviour = 'answers:0'";
const FAILS_REQUESTS: &str = "env = ['SIM_LOGS=GET /orders 500']";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verb {
    Update,
    Refresh,
    Deploy,
}

#[derive(Clone, Copy, Debug)]
enum Moment {
    AfterWrite(usize),
    After(Duration),
    Never,
}

#[derive(Clone, Copy, Debug)]
enum Finish {
    Continue,
    RollBack,
    SameCommand,
}

impl Verb {
    async fn swarm(self, fault: &str) -> Swarm {
        let text = scenario("env = ['SIM_LOGS=GET /orders 200']", fault, "");
        let swarm = Swarm::of(if self == Self::Deploy { text.split("[[service]]").next().unwrap() } else { &text });
        if self == Self::Deploy {
            let operator = swarm.at("node-1");
            operator.run(&["deploy", "shop", "-c", &stack_file(&operator, "1.0.0")]).await.exit(0);
        }
        pass(900).await;
        swarm
    }

    async fn run(self, operator: &Operator) -> Said {
        match self {
            Self::Update => operator.run(&UPDATE).await,
            Self::Refresh => operator.run(&REFRESH).await,
            Self::Deploy => operator.run(&["deploy", "shop", "-c", &stack_file(operator, "1.0.1")]).await,
        }
    }

    /// The journal has no copy of a stack file, so only the same command can continue a deploy.
    fn finishes(self) -> &'static [Finish] {
        match self {
            Self::Update => &[Finish::Continue, Finish::RollBack],
            Self::Refresh => &[Finish::SameCommand, Finish::Continue, Finish::RollBack],
            Self::Deploy => &[Finish::SameCommand, Finish::RollBack],
        }
    }
}

/// Returns an operator whose process gets `signal` at `moment`.
fn signalled(swarm: &Swarm, signal: &'static str, moment: Moment) -> Operator {
    let process: Arc<OnceLock<Process>> = Arc::default();
    let target = Arc::clone(&process);
    let operator = swarm.behind("node-1", move |call, when| {
        if matches!(moment, Moment::AfterWrite(nth) if call.nth == Some(nth)) && when == When::After {
            target.get().unwrap().simulate_signal(signal);
        }
        Act::Pass
    });
    process.get_or_init(|| operator.given.cluster.docker.process().clone());
    if let Moment::After(delay) = moment {
        tokio::spawn(async move {
            tokio::time::sleep(delay).await;
            process.get().unwrap().simulate_signal(signal);
        });
    }
    operator
}

async fn unfinished_change(operator: &Operator) -> Option<String> {
    let history = operator.run(&["history", "shop", "--json"]).await.exit(0).json();
    let open = history["changes"].as_array().unwrap().first().filter(|change| change["outcome"] == "detached")?;
    Some(open["id"].as_str().unwrap().to_owned())
}

/// Interrupts a change and finishes it. Returns the number of writes and the time that the first command took.
async fn play(verb: Verb, fault: &str, signal: &'static str, moment: Moment, finish: Finish) -> (usize, Duration) {
    let swarm = verb.swarm(fault).await;
    let first = signalled(&swarm, signal, moment);
    let said = verb.run(&first).await;
    assert_ne!(said.code, Some(0), "{said:?}");

    let second = swarm.at("node-2");
    if let Some(id) = unfinished_change(&second).await {
        says(&second.run(&["status"]).await, &["pinnace resume"]);
        let finished = match finish {
            Finish::Continue => second.run(&["resume", &id, "--continue"]).await,
            Finish::RollBack => second.run(&["resume", &id, "--roll-back"]).await,
            Finish::SameCommand => verb.run(&second).await,
        };
        let story = format!("{}\n{}", all_output(&said), all_output(&finished));
        assert!(matches!(finish, Finish::RollBack) || finished.code != Some(0), "{story}");
        assert_eq!(unfinished_change(&second).await, None, "{story}");
        assert_eq!(tag(&swarm, STORE), "1.0.0", "{story}");
    }
    assert_eq!(tag(&swarm, STORE), "1.0.0", "{said:?}");
    let releases = second.run(&["releases", "shop", "--json"]).await;
    assert!(!releases.out.contains("1.0.1"), "{releases:?}");
    (first.writes().len(), said.took)
}

fn sweep(verb: Verb) {
    let mut dice = Dice(number("PINNACE_SEED").unwrap_or_default());
    for fault in [CRASHES_LATE, if verb == Verb::Deploy { FAILS_REQUESTS } else { BREAKS_CLIENT }] {
        let mut play_at = |moment: Moment| {
            let (signal, finish) = (dice.one(&SIGNALS), dice.one(verb.finishes()));
            println!("{verb:?} with {fault}: {signal} {moment:?}, then {finish:?}");
            // In a shared runtime, the swarms of earlier rounds would keep running.
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build();
            runtime.unwrap().block_on(Box::pin(play(verb, fault, signal, moment, finish)))
        };
        let (writes, took) = play_at(Moment::Never);
        for nth in 1..=writes {
            play_at(Moment::AfterWrite(nth));
        }
        let parts = amount(5, 40);
        let mut offsets = Dice(number("PINNACE_SEED").unwrap_or_default());
        for part in 0..parts {
            let thousandths = u32::try_from(offsets.below(1000)).unwrap();
            play_at(Moment::After(took / parts * part + took / parts * thousandths / 1000));
        }
    }
}

#[test]
fn no_signal_turns_a_bad_update_green() {
    sweep(Verb::Update);
}

#[test]
fn no_signal_turns_a_bad_refresh_green() {
    sweep(Verb::Refresh);
}

#[test]
#[ignore = "needs docker"]
fn no_signal_turns_a_bad_deploy_green() {
    sweep(Verb::Deploy);
}
