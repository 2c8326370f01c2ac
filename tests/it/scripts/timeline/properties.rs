//! Random releases of long-running services, jobs and periodic services. `PINNACE_SEQUENCES=2000` runs more releases,
//! and `PINNACE_SEED=17` runs a single one.

use super::*;
use crate::scripts::keys::Desk;
use crate::scripts::random::number;
use crate::scripts::random::sequence::Dice;

const NAME: &str = "s_it";

#[derive(Clone, Copy, Debug, PartialEq)]
enum Kind {
    Server,
    GlobalServer,
    Job,
    OneShot,
    Periodic,
}

/// An unrelated event during a release, for which the release must not be blamed.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Noise {
    None,
    SameSpecAgain,
    SlowStop,
    Drain,
    LostLabel,
    LateReader,
}

#[derive(Clone, Copy, Debug)]
struct Story {
    kind: Kind,
    replicas: u64,
    is_good: bool,
    /// How many seconds a task of the new release runs, if the task ends at all.
    life: u64,
    on_failure: &'static str,
    /// How many seconds pass between the end of `life` and the first check.
    delay: u64,
    noise: Noise,
}

impl Story {
    fn draw(seed: u64) -> Self {
        let mut dice = Dice(seed);
        Self {
            kind: dice.one(&[Kind::Server, Kind::Server, Kind::GlobalServer, Kind::Job, Kind::OneShot, Kind::Periodic]),
            replicas: dice.one(&[1, 1, 3]),
            is_good: dice.below(3) == 0,
            life: dice.one(&[1, 8, 25, 40, 90]),
            on_failure: dice.one(&["pause", "continue"]),
            delay: dice.one(&[5, 20, 100]) + dice.number(30),
            noise: dice.one(&[
                Noise::SameSpecAgain,
                Noise::SlowStop,
                Noise::Drain,
                Noise::LostLabel,
                Noise::LateReader,
            ]),
        }
    }

    fn is_server(self) -> bool {
        matches!(self.kind, Kind::Server | Kind::GlobalServer)
    }

    fn spec(self) -> String {
        let update = format!("spec.UpdateConfig = {{ Parallelism = 0, FailureAction = '{}' }}", self.on_failure);
        let once = "spec.TaskTemplate.RestartPolicy.Condition = 'none'";
        let own = match self.kind {
            Kind::Server => format!("replicas = {}\n{update}", self.replicas),
            Kind::GlobalServer => format!("global = true\n{update}"),
            Kind::Job | Kind::OneShot => once.to_owned(),
            Kind::Periodic => format!("spec.TaskTemplate.RestartPolicy.Delay = 3600000000000\n{update}"),
        };
        format!(
            "{own}\nconstraints = ['node.labels.out!=yes']\nspec.TaskTemplate.ContainerSpec.StopGracePeriod = 45000000000"
        )
    }

    async fn play(self) -> Swarm {
        let ends = format!("exit-after:{}:{}", self.life, u8::from(!self.is_good));
        let old = match self.noise {
            _ if !self.is_server() => "exit-after:7:0",
            Noise::SlowStop => "stubborn",
            _ => "run",
        };
        let new = if self.is_server() && self.is_good { "run" } else { &ends };
        let swarm = swarm(&[("old", old), ("new", new)], &[service("it", "old", &self.spec())]);
        if self.kind == Kind::Job {
            let mut spec: Value = serde_json::from_str(&swarm.spec(NAME).await).unwrap();
            spec["Mode"] = json!({ "ReplicatedJob": { "MaxConcurrent": 1, "TotalCompletions": 1 } });
            spec.as_object_mut().unwrap().retain(|key, _| !key.ends_with("Config"));
            swarm.sim.with(|world| world.remove_service(NAME)).unwrap();
            swarm.sim.with(|world| world.create_service(&spec, None)).unwrap();
        }
        pass(900).await;
        release(&swarm, NAME, "new");
        pass(self.life + self.delay).await;
        match self.noise {
            Noise::None => {}
            Noise::SameSpecAgain => edit(&swarm, NAME, &json!({})),
            Noise::SlowStop => pass(45).await,
            Noise::Drain => evict(&swarm, "Availability", json!("drain")).await,
            Noise::LostLabel => evict(&swarm, "Labels", json!({ "out": "yes" })).await,
            Noise::LateReader => pass(1500).await,
        }
        pass(2).await;
        swarm
    }

    /// Returns whether a state or result from `status`, `history` or the console means that the release works. Returns
    /// `None` if `word` is inconclusive.
    fn works(self, word: &str) -> Option<bool> {
        match word.to_lowercase().replace('-', "").as_str() {
            "ok" | "running" => self.is_server().then_some(true),
            "finished" | "ran" => Some(true),
            "failing" | "crashloop" | "restarting" | "failed" | "neverstarted" | "ranthenfailed" => Some(false),
            _ => None,
        }
    }
}

/// Evicts the newest task by setting `key` in the spec of the task's node.
async fn evict(swarm: &Swarm, key: &str, value: Value) {
    let read = async |path: &str| serde_json::from_str::<Value>(&swarm.ask("node-1", Method::GET, path, &[]).await.1);
    let tasks = read("/tasks").await.unwrap();
    let placed = tasks.as_array().unwrap().iter().filter(|task| task["NodeID"].is_string());
    let id = placed.max_by_key(|task| task["CreatedAt"].as_str()).unwrap()["NodeID"].as_str().unwrap();
    let mut node = read(&format!("/nodes/{id}")).await.unwrap();
    node["Spec"][key] = value;
    let version = node["Version"]["Index"].as_u64().unwrap();
    swarm.sim.with(|world| world.update_node(id, version, &node["Spec"])).unwrap();
    pass(8).await;
}

fn for_each_seed(count: u64, check: impl AsyncFn(Story) -> Vec<String>) {
    let seeds = number("PINNACE_SEED").map_or(0..number("PINNACE_SEQUENCES").unwrap_or(count), |seed| seed..seed + 1);
    let mut faults = Vec::new();
    for seed in seeds {
        let story = Story::draw(seed);
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
        let found = runtime.block_on(check(story));
        if !found.is_empty() {
            faults.push(format!("seed {seed}, {story:?}: {found:?}"));
        }
    }
    assert!(faults.is_empty(), "{} seeds:\n{}", faults.len(), faults.join("\n"));
}

fn are_opposite(one: Option<bool>, other: Option<bool>) -> bool {
    one.zip(other).is_some_and(|(one, other)| one != other)
}

#[test]
fn verbs_and_console_never_contradict_each_other() {
    for_each_seed(24, async |story| {
        let swarm = story.play().await;
        let mut faults = Vec::new();
        let operator = swarm.at("node-2");
        let mut desk = Desk::open(&operator, (80, 24));
        desk.wait("the checked list", 10, |text| text.contains(" it ") && !text.contains("checking")).await;
        desk.pass(200, |_| ()).await;
        let (_, _, console, ..) = desk.services().remove(0);
        desk.hang_up().await;

        let status = state(&swarm, NAME).await;
        let why = ask(&swarm, &["why", NAME]).await;
        let history = result(&swarm, NAME, "new").await;
        for (who, works) in
            [("console", story.works(&console)), ("history", story.works(&history)), ("why", Some(why.code == Some(0)))]
        {
            if are_opposite(story.works(&status), works) {
                faults.push(format!("status says {status}, {who} the opposite"));
            }
        }

        let plan = ask(&swarm, &["rollback", NAME, "--dry-run"]).await.json();
        let goes_back = plan["units"][0]["to"]["image"].as_str().is_some_and(|image| image.contains("app:old"));
        if why.out.contains("pinnace rollback") && !goes_back {
            faults.push("why advises a rollback that does nothing".to_owned());
        }
        if are_opposite(story.works(&result(&swarm, NAME, "old").await), Some(goes_back)) {
            faults.push(format!("history disagrees with rollback, which goes back: {goes_back}"));
        }

        let wait = ask(&swarm, &["wait", NAME]).await;
        let status = state(&swarm, NAME).await;
        let is_early = wait.code == Some(0) && status == "ok" && matches!(story.kind, Kind::Job | Kind::OneShot);
        if is_early || are_opposite(story.works(&status), Some(wait.code == Some(0))) {
            faults.push(format!("wait exits with {:?}, and then status says {status}", wait.code));
        }
        faults
    });
}

#[test]
fn what_is_not_the_fault_of_a_revision_never_reverses_its_verdict() {
    // With fewer seeds, no story has an eviction that could be mistaken for a crash.
    for_each_seed(60, async |story| {
        let mut faults = Vec::new();
        for noise in [Noise::None, story.noise] {
            let swarm = Story { noise, ..story }.play().await;
            for (what, word, truth) in [
                ("the service", state(&swarm, NAME).await, story.is_good),
                ("the new release", result(&swarm, NAME, "new").await, story.is_good),
                ("the old release", result(&swarm, NAME, "old").await, true),
            ] {
                // Without noise, the current release must have a definite result, not "unknown".
                let is_vague = noise == Noise::None && what == "the new release" && story.works(&word).is_none();
                if is_vague || are_opposite(story.works(&word), Some(truth)) {
                    faults.push(format!("with {noise:?}, {what} is {word}"));
                }
            }
        }
        faults
    });
}
