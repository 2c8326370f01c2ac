//! Random sequences of operations, faults and edits by other tools, under tokio's paused clock. The journal must keep
//! its guarantees in every sequence.
//!
//! `PINNACE_SEQUENCES=5000` runs more sequences, `PINNACE_SEED=17` prints the log of a single sequence, and
//! `PINNACE_SHRINK=0` turns off the shrinking of failures. `regressions.rs` keeps past failures in shrunk form, so that
//! they do not depend on the generator.

mod claims;
mod context;
mod faulty_connection;
mod matrix;
mod monitor;
mod races;
mod regressions;
pub(super) mod sequence;
mod specs;
mod step;
mod swarm_checks;

use std::collections::BTreeMap;
use std::sync::atomic::AtomicU64;

use context::Stage;
use faulty_connection::{Fault, Line};
use pinnace_core::admission::Request;
use pinnace_core::change::{ExecutionPolicy, OnFailure, OperatorCommand as Ordered, PolicyChoice, Progress};
use pinnace_engine::execute::{ChangeChannels, ExecuteOptions, ExecutionStart, execute};
use sequence::{Op, OperatorCommand, Sequence, What, cells};
use step::Step;
use tokio::sync::mpsc;

use super::output::hints;
use super::safety::admission::admitted;
use super::*;
use crate::support::sample;

const SHOP: &str = include_str!("world.toml");

/// Number of sequences in a normal run.
const SEQUENCES: u64 = 12;
/// A run of at least this many sequences continues until every fault has occurred at every step.
const THOROUGH: u64 = 60;

/// Runs extra sequences for the pairs of fault and step that have not occurred yet. A sequence can miss the pair it
/// targets, because pinnace may be at a different step by then.
fn aimed_again(from: u64, met: &mut Met) -> Vec<(u64, Vec<String>)> {
    let mut failed = Vec::new();
    for seed in from..from + 40 * cells().len() as u64 {
        if met.contains_key(&Sequence::aim(seed)) || !failed.is_empty() {
            continue;
        }
        let came = played(&Sequence::of(seed));
        for (cell, times) in came.met {
            *met.entry(cell).or_default() += times;
        }
        if !came.wrong.is_empty() {
            failed.push((seed, came.wrong));
        }
    }
    failed
}

/// How often each fault occurred at each step.
type Met = BTreeMap<(Fault, Step), u32>;

/// The result of a sequence: the violations, the log, and the faults that occurred.
struct Came {
    wrong: Vec<String>,
    story: Vec<String>,
    met: Met,
}

/// One pinnace process, with its own connection and home folder.
struct Someone {
    line: Arc<Line>,
    given: TestContext,
    _home: TempDir,
}

impl Someone {
    fn new(line: Arc<Line>) -> Self {
        // The local log is synced to disk, so a memory file system is used if there is one.
        let memory = Path::new("/dev/shm");
        let home = if memory.is_dir() { tempfile::tempdir_in(memory) } else { tempfile::tempdir() }.unwrap();
        let wire = Arc::clone(&line);
        let host = EngineAddress::Memory(Arc::new(move |_: &http::Uri| wire.connect()));
        let docker = simulated::docker(&line.stage.swarm.sim, host, false);
        let policy = ConnectionPolicy {
            insecure: vec![HUB.to_owned()],
            with_tls: None,
            cache: None,
            limits: RegistryLimits::default(),
            user_agent: String::new(),
            ..ConnectionPolicy::default()
        };
        let dial = dial(&line.stage.swarm.sim);
        let cluster = Cluster::over(docker, RegistryClient::over(dial, policy, CredentialStore::default()));
        let given = TestContext { cluster, state: home.path().join("state") };
        Self { line, given, _home: home }
    }

    async fn run(&self, verb: &str, args: &[String]) -> String {
        let mut words = vec!["pinnace", "--context", "given", verb];
        words.extend(args.iter().map(String::as_str));
        if verb != "history" {
            words.extend(["--settle", "0", "--stuck", "10", "--json"]);
        }
        let kept = Arc::default();
        let running = run_on(&words, Out::Kept(Arc::clone(&kept)), self.given.clone());
        let told = tokio::select! {
            biased;
            () = self.line.killed.notified() => "killed".to_owned(),
            exit = running => format!("{exit:?}"),
            () = tokio::time::sleep(Duration::from_secs(7200)) => {
                self.line.stage.judge(|judge| judge.wrong.push(format!("{} does not end", words.join(" "))));
                "does not end".to_owned()
            }
        };
        let (out, err) = kept.lock().unwrap().clone();
        let printed = out + &err;
        hints::check(&words[3..], &printed, Some("given"));
        *self.line.stage.printed.lock().unwrap() += &printed;
        format!("{told}: {} {}: {}", verb, args.join(" "), err.replace('\n', " · "))
    }

    /// Takes over the open change without waiting for a heartbeat.
    async fn take(&self, order: OperatorCommand) -> String {
        let stage = &self.line.stage;
        stage.judge(|judge| judge.impatient = true);
        let Some(change) = unfinished(stage).await else { return "nothing to take".into() };
        let cluster = &self.given.cluster;
        let Ok(Some(record)) = cluster.journal.record(&change.as_str().into()).await else {
            return "cannot read".into();
        };
        let order = match order {
            OperatorCommand::Continue => Ordered::Continue,
            OperatorCommand::RollBack => Ordered::RollBack,
            OperatorCommand::KeepAsIs => Ordered::KeepAsIs,
            OperatorCommand::Detach => Ordered::Detach,
        };
        let progress = Progress::new(record.plan.steps.len());
        let admitted = admitted(Request::TakeOver {
            change: &change.as_str().into(),
            plan: &record.plan,
            progress: &progress,
            order,
        });
        let Ok(start) = ExecutionStart::prepare(cluster, admitted, change.into(), |_| true).await else {
            return "cannot read".into();
        };
        let options = ExecuteOptions {
            is_rerun: false,
            deadline: None,
            chosen: PolicyChoice::default(),
            probe_image: String::new(),
            mode: ExecutionPolicy { on_failure: OnFailure::Stop, step: false, asks: false },
            settle: Duration::ZERO,
            stuck: Duration::from_secs(10),
            by: "impatient".into(),
        };
        let (_orders, inbox) = mpsc::unbounded_channel();
        let (events, _told) = mpsc::unbounded_channel();
        let cluster = cluster.clone();
        let done = execute(cluster, start, options, ChangeChannels { orders: inbox, events });
        tokio::select! {
            biased;
            () = self.line.killed.notified() => "killed".to_owned(),
            done = done => format!("{order:?}: {done:?}"),
        }
    }
}

/// Waits for an unfinished change, and returns its id. Returns `None` after two minutes.
async fn unfinished(stage: &Stage) -> Option<String> {
    for _ in 0..120 {
        if let Some(change) = stage.judge(|judge| judge.unfinished()) {
            return Some(change);
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    None
}

/// Runs one operation of a sequence.
async fn work(stage: Arc<Stage>, number: usize, op: Op) {
    tokio::time::sleep(Duration::from_millis(op.at)).await;
    let line = || op.line(&stage, number);
    let told = match op.what.clone() {
        What::Happen(Fault::Moved, pick, _) => {
            stage.elect(pick);
            return;
        }
        What::Happen(fault @ (Fault::Drain | Fault::Down), pick, seconds) => return stage.node(fault, pick, seconds),
        What::Happen(fault, pick, _) => return stage.meddle(fault, pick),
        What::Apply(args) => {
            let someone = Someone::new(line());
            someone.run("apply", &[vec!["shop".to_owned(), "--ack".to_owned()], args].concat()).await
        }
        What::Rollback(args) => {
            let someone = Someone::new(line());
            someone.run("rollback", &[vec!["shop".to_owned(), "--ack".to_owned()], args].concat()).await
        }
        What::Scale(args) => {
            let someone = Someone::new(line());
            someone.run("scale", &[vec!["--ack".to_owned()], args].concat()).await
        }
        What::Node(mut args) => {
            args.insert(1, "--ack".to_owned());
            Someone::new(line()).run("node", &args).await
        }
        What::Resume(choice) => {
            let someone = Someone::new(line());
            match unfinished(&stage).await {
                Some(change) => someone.run("resume", &[change, choice.to_owned()]).await,
                None => return,
            }
        }
        What::Take(order) => Someone::new(line()).take(order).await,
    };
    stage.tell(&format!("line {number}: {told}"));
}

/// Runs a sequence, and checks the journal's guarantees.
async fn play(sequence: &Sequence) -> Came {
    let stage = Stage::new(Swarm::of(SHOP));
    let works = sequence.ops.iter().cloned().enumerate();
    let works: Vec<_> = works.map(|(number, op)| tokio::spawn(work(Arc::clone(&stage), number, op))).collect();
    for work in works {
        if let Err(error) = work.await {
            stage.judge(|judge| judge.wrong.push(format!("it panicked: {error}")));
        }
    }
    // Wait for held requests to arrive and for nodes to return. After that, any operator can finish the change.
    for _ in 0..600 {
        if stage.is_quiet() {
            break;
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    tokio::time::sleep(Duration::from_secs(120)).await;
    for number in 0..8 {
        let Some(change) = stage.judge(|judge| judge.unfinished()) else { break };
        // The line's number selects `node-1`, which always stays a manager.
        let someone = Someone::new(Line::new(&stage, 102 + 3 * number, Vec::new(), None));
        // Fall back to `--continue`, the only choice that may update a paused rollout. Several attempts are needed,
        // because a service change stops once for each node change, and vice versa.
        let choice = if number < 4 { sequence.last } else { "--continue" };
        let told = someone.run("resume", &[change, choice.to_owned()]).await;
        stage.tell(&format!("in the end: {told}"));
    }
    tokio::time::sleep(Duration::from_secs(300)).await;
    stage.observe(monitor::Cause::Itself);
    stage.judge(monitor::Judge::ended);
    let printed = stage.printed.lock().unwrap().clone();
    hints::follow(&stage.swarm.at("node-1").given, &printed).await;
    let met = stage.met.lock().unwrap().clone();
    stage.judge(|judge| Came { wrong: judge.wrong.clone(), story: judge.story.clone(), met })
}

fn played(sequence: &Sequence) -> Came {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
    let came = runtime.block_on(play(sequence));
    runtime.shutdown_background();
    came
}

/// Removes parts of a sequence for as long as the sequence still fails.
fn shrunk(mut sequence: Sequence) -> (Sequence, Came) {
    let mut came = played(&sequence);
    while let Some((smaller, failed)) = sequence
        .smaller()
        .into_iter()
        .map(|it| (played(&it), it))
        .find_map(|(came, it)| (!came.wrong.is_empty()).then_some((it, came)))
    {
        (sequence, came) = (smaller, failed);
    }
    (sequence, came)
}

pub(super) fn number(name: &str) -> Option<u64> {
    std::env::var(name).ok()?.parse().ok()
}

fn told(seed: u64, sequence: &Sequence, came: &Came) -> String {
    format!("seed {seed}: {:#?}\n{sequence:#?}\n{}", came.wrong, came.story.join("\n"))
}

/// Tries the seeds below `count` on all cores, and returns the failing seeds with their violations. Stops after five
/// failures.
fn in_parallel(count: u64, violations: impl Fn(u64) -> Vec<String> + Sync) -> Vec<(u64, Vec<String>)> {
    let (next, failed) = (AtomicU64::new(0), Mutex::new(Vec::new()));
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(2, usize::from) {
            scope.spawn(|| {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= count || failed.lock().unwrap().len() >= 5 {
                        return;
                    }
                    println!("playing seed {seed}");
                    let wrong = violations(seed);
                    if !wrong.is_empty() {
                        failed.lock().unwrap().push((seed, wrong));
                    }
                }
            });
        }
    });
    let mut failed = failed.into_inner().unwrap();
    failed.sort();
    failed
}

#[test]
fn random_sequences_keep_the_journals_promises() {
    if let Some(seed) = number("PINNACE_SEED") {
        let sequence = Sequence::of(seed);
        let came = played(&sequence);
        println!("{}", told(seed, &sequence, &came));
        assert!(came.wrong.is_empty(), "seed {seed}");
        return;
    }
    let count = number("PINNACE_SEQUENCES").unwrap_or(SEQUENCES);
    let (met, began) = (Mutex::new(Met::new()), std::time::Instant::now());
    let mut failed = in_parallel(count, |seed| {
        let came = played(&Sequence::of(seed));
        let mut met = met.lock().unwrap();
        for (cell, times) in came.met {
            *met.entry(cell).or_default() += times;
        }
        came.wrong
    });
    let mut met = met.into_inner().unwrap();
    if count >= THOROUGH && failed.is_empty() {
        failed.extend(aimed_again(count, &mut met));
    }
    println!("{count} sequences in {:.1} s\n{}", began.elapsed().as_secs_f64(), table(&met));
    let shrinks = number("PINNACE_SHRINK") != Some(0);
    if let Some((seed, _)) = failed.first() {
        let numbers: Vec<_> = failed.iter().map(|(seed, _)| seed.to_string()).collect();
        println!("seeds {}", numbers.join(", "));
        let seeds: Vec<_> = failed.iter().map(|(seed, wrong)| format!("{seed}: {}", wrong.join("; "))).collect();
        let told = shrinks.then(|| shrunk(Sequence::of(*seed))).map(|(smallest, came)| told(*seed, &smallest, &came));
        panic!("{}\n\n{}", seeds.join("\n"), told.unwrap_or_default());
    }
    let missing: Vec<_> = cells().into_iter().filter(|cell| !met.contains_key(cell)).collect();
    assert!(missing.is_empty() || count < THOROUGH, "never met: {missing:?}");
}

#[test]
fn a_seed_gives_the_same_story_each_time() {
    for seed in 0..sample::amount(2, 6) {
        let [first, second] = [(); 2].map(|()| played(&Sequence::of(seed)).story);
        assert_eq!(first, second, "seed {seed}");
    }
}

/// Formats the counts of faults by step as a table.
fn table(met: &Met) -> String {
    let mut lines = vec![format!("{:<14}", "")];
    lines[0].extend(Fault::ALL.iter().map(|fault| format!("{:>8}", format!("{fault:?}"))));
    for step in Step::ALL {
        let count = |fault: &Fault| {
            let count = met.get(&(*fault, step)).copied().unwrap_or(0);
            let possible = cells().contains(&(*fault, step));
            format!("{:>8}", if possible { count.to_string() } else { "-".into() })
        };
        lines.push(format!("{:<14}{}", format!("{step:?}"), Fault::ALL.iter().map(count).collect::<String>()));
    }
    lines.join("\n")
}
