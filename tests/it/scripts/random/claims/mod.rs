//! Compares what screens and commands claim about random worlds with what the simulator knows to be true. The claims
//! cover health, causes, which images ran, and which nodes and registries have those images.
//!
//! `PINNACE_WORLDS=5000` tries more worlds, and `PINNACE_SEED=17` prints the log of a single world.

mod answers;
mod clocks;
mod screens;
mod shortages;
mod truth;
mod verbs;
mod worlds;

use super::super::keys::Desk;
use super::*;
use std::panic::AssertUnwindSafe;

use crate::support::sample;
use swarm_sim::Fault as Plain;
use truth::{SECOND, Truth};
use worlds::{Deed, Plot};

/// Number of worlds in an exhaustive run.
const WORLDS: u64 = 40;

/// A running world, in which a `Plot` is being played.
struct Stage<'a> {
    swarm: Swarm,
    truth: Arc<Mutex<Truth>>,
    plot: &'a Plot,
    registry: &'static str,
    /// Each tag's image reference, including the digest.
    pinned: BTreeMap<&'static str, String>,
    wrong: Vec<String>,
    story: Vec<String>,
    looks: usize,
}

impl<'a> Stage<'a> {
    fn new(plot: &'a Plot) -> Self {
        let swarm = Swarm::of(&plot.scenario);
        let truth = Truth::follow(&swarm.sim);
        for service in &plot.services {
            swarm.sim.with(|world| world.create_service(&service.spec, None)).unwrap();
        }
        let pinned = worlds::IMAGES.map(|(tag, _)| (tag, swarm.image(&format!("app:{tag}")).1)).into();
        Self { swarm, truth, plot, registry: "fine", pinned, wrong: Vec::new(), story: Vec::new(), looks: 0 }
    }

    /// Returns two services to check in detail. Successive calls rotate through all services.
    fn chosen(&mut self) -> Vec<&'a worlds::Service> {
        self.looks += 1;
        let services = &self.plot.services;
        services.iter().cycle().skip(self.looks).take(services.len().min(2)).collect()
    }

    fn tell(&mut self, text: &str) {
        let at = self.truth().now % (100_000 * SECOND);
        self.story.push(format!("{:>9.2}  {text}", Duration::from_nanos(at).as_secs_f64()));
    }

    fn fault(&mut self, text: String) {
        self.tell(&format!("WRONG: {text}"));
        self.wrong.push(text);
    }

    fn faults(&mut self, wrong: Vec<String>) {
        for wrong in wrong {
            self.fault(wrong);
        }
    }

    /// Brings the ground truth up to date, and returns it.
    fn truth(&self) -> std::sync::MutexGuard<'_, Truth> {
        let mut truth = self.truth.lock().unwrap();
        self.swarm.sim.with(|world| truth.see(world));
        truth
    }

    async fn carry_out(&mut self, deed: &Deed) {
        self.tell(&format!("{deed:?}"));
        let plot = self.plot;
        let fault = |fault| {
            let planned = PlannedFault { after: 0.0, fault };
            let _ = self.swarm.sim.with_faults(|world, faults| plan_fault(world, faults, planned));
        };
        match *deed {
            Deed::Deploy(at, tag, pinned) => {
                let plain = format!("{HUB}/app:{tag}");
                let image = self.pinned.get(tag).filter(|_| pinned).cloned().unwrap_or(plain);
                let service = plot.services[at].name.clone();
                fault(Plain::Meddle { service, image: Some(image), label: None, before_write: None });
            }
            Deed::Label(at) => {
                let service = plot.services[at].name.clone();
                fault(Plain::Meddle { service, image: None, label: Some("touched=yes".into()), before_write: None });
            }
            Deed::Force(at) => self.edit(at, |spec| {
                let force = spec["TaskTemplate"]["ForceUpdate"].as_u64().unwrap_or(0);
                spec["TaskTemplate"]["ForceUpdate"] = Value::from(force + 1);
            }),
            Deed::Scale(at, count) => self.edit(at, |spec| {
                if let Some(replicas) = spec.pointer_mut("/Mode/Replicated/Replicas") {
                    *replicas = Value::from(count);
                }
            }),
            Deed::Node(at, to) => fault(Plain::Node { name: format!("node-{at}"), to: to.into() }),
            Deed::Registry(how) => {
                let how_it_fails = serde_json::from_value(Value::from(how)).unwrap();
                fault(Plain::Registry { host: HUB.into(), how: how_it_fails, seconds: 0.0 });
                self.registry = how;
            }
            Deed::Apply(at, tag, killed) => {
                let service = &plot.services[at];
                let pin = format!("{}={HUB}/app:{tag}", service.word);
                let args = ["apply", service.group.split_once('/').unwrap().1, "--pin", &pin, "--ack"];
                self.run(&args, killed).await;
            }
            Deed::Rollback(at, killed) => {
                self.run(&["rollback", &plot.services[at].name, "--ack", "--unverified"], killed).await;
            }
            Deed::Resume(choice) => {
                let said = self.swarm.at("node-1").run(&["history", "--json"]).await;
                let view: Value = serde_json::from_str(&said.out).unwrap_or_default();
                let mut changes = view["changes"].as_array().into_iter().flatten();
                let open = changes.find(|change| matches!(change["outcome"].as_str(), Some("running" | "detached")));
                if let Some(change) = open.and_then(|change| change["id"].as_str()) {
                    self.run(&["resume", change, choice], None).await;
                }
            }
        }
    }

    /// Edits a service's spec from outside pinnace.
    fn edit(&self, at: usize, change: impl Fn(&mut Value)) {
        self.swarm.sim.with(|world| {
            let found = world.find_service(&self.plot.services[at].name).unwrap();
            let (mut spec, version, id) = (found.spec.value.clone(), found.index, found.id.to_string());
            change(&mut spec);
            let _ = world.update_service(&id, swarm_sim::ServiceUpdate { version, spec, ..Default::default() });
        });
    }

    /// Runs a command. If `killed` is set, the command is killed just before the write with that number.
    async fn run(&mut self, args: &[&str], killed: Option<usize>) {
        let hook = move |call: &Call, when| {
            if call.nth.is_some() && call.nth == killed && when == When::Before { Act::Kill } else { Act::Pass }
        };
        let operator = self.swarm.behind("node-2", hook);
        let said = operator.run(&[args, &["--stuck", "20"]].concat()).await;
        self.tell(&format!("{}: {:?} {}", args.join(" "), said.code, said.err.replace('\n', " · ")));
    }
}

/// Plays a plot, and returns the false claims and a log of what happened.
async fn play(plot: &Plot) -> Came {
    let mut stage = Stage::new(plot);
    for (seconds, deed) in &plot.past {
        tokio::time::sleep(Duration::from_secs(*seconds)).await;
        stage.carry_out(deed).await;
    }
    tokio::time::sleep(Duration::from_secs(plot.rest)).await;
    stage.truth().looked_at = true;
    verbs::look(&mut stage).await;
    let operator = stage.swarm.at("node-1");
    let mut desk = Desk::open(&operator, plot.size);
    screens::look(&mut stage, &mut desk).await;
    for (seconds, deed) in &plot.present {
        desk.idle(seconds % 30).await;
        stage.carry_out(deed).await;
        screens::look(&mut stage, &mut desk).await;
    }
    if !plot.present.is_empty() {
        verbs::look(&mut stage).await;
    }
    Came { wrong: stage.wrong, story: stage.story, met: Met::new() }
}

fn played(plot: &Plot) -> Came {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
    let came = std::panic::catch_unwind(AssertUnwindSafe(|| runtime.block_on(play(plot))));
    runtime.shutdown_background();
    came.unwrap_or_else(|_| Came { wrong: vec!["it panicked".to_owned()], story: Vec::new(), met: Met::new() })
}

/// Removes events from a plot for as long as some claim is still false.
fn shrunk(mut plot: Plot) -> (Plot, Came) {
    let mut came = played(&plot);
    while let Some((smaller, failed)) = plot
        .smaller()
        .into_iter()
        .map(|it| (played(&it), it))
        .find_map(|(came, it)| (!came.wrong.is_empty()).then_some((it, came)))
    {
        (plot, came) = (smaller, failed);
    }
    (plot, came)
}

#[test]
fn no_screen_and_no_verb_claims_what_is_not_true() {
    let told = |seed: u64, plot: &Plot, came: &Came| {
        let services: Vec<_> =
            plot.services.iter().map(|service| format!("{} {}", service.name, service.spec)).collect();
        format!("seed {seed}, {:?}: {:#?}\n{}\n{}", plot.size, came.wrong, services.join("\n"), came.story.join("\n"))
    };
    if let Some(seed) = number("PINNACE_SEED") {
        let plot = Plot::of(seed);
        let came = played(&plot);
        println!("{}", told(seed, &plot, &came));
        assert!(came.wrong.is_empty(), "seed {seed}");
        return;
    }
    let failed = in_parallel(number("PINNACE_WORLDS").unwrap_or(sample::amount(10, WORLDS)), |seed| {
        played(&Plot::of(seed)).wrong
    });
    if let Some((seed, _)) = failed.first() {
        let seeds: Vec<_> = failed.iter().map(|(seed, wrong)| format!("{seed}: {}", wrong.join("; "))).collect();
        println!("seeds {}", failed.iter().map(|(seed, _)| seed.to_string()).collect::<Vec<_>>().join(", "));
        let shrinks = number("PINNACE_SHRINK") != Some(0);
        let (plot, came) = if shrinks { shrunk(Plot::of(*seed)) } else { (Plot::of(*seed), played(&Plot::of(*seed))) };
        panic!("{}\n\n{}", seeds.join("\n"), told(*seed, &plot, &came));
    }
}

/// These seeds produce cases that the regular range of seeds lacks.
#[test]
fn claims_hold_in_rare_worlds() {
    let worlds = [
        (46, "a screen after one crash, while the next task runs"),
        (52, "`status` after one crash, while the next task runs"),
        (55, "a one-shot that no node has ever accepted"),
        (81, "one node cannot pull the image that another runs"),
        (94, "a server that no node has ever accepted"),
        (95, "the previous image ran for just under the settle time"),
    ];
    for (seed, case) in worlds {
        let came = played(&Plot::of(seed));
        assert!(came.wrong.is_empty(), "seed {seed}, {case}: {:#?}\n{}", came.wrong, came.story.join("\n"));
    }
}
