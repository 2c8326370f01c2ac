//! Records what really happens in a simulated swarm. All times are in milliseconds.

use std::sync::MutexGuard;

use swarm_sim::{Nanos, RolloutPhase, Spec, World};

use super::*;

const STEP: Duration = Duration::from_millis(500);
const MILLISECOND: Nanos = 1_000_000;

/// The parts of a service's spec that the histories change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Settings {
    pub tag: String,
    pub mebibytes: u64,
    pub variables: BTreeMap<String, String>,
    pub replicas: u64,
}

impl Settings {
    fn of(spec: &Spec) -> Self {
        let number = |path: &str| spec.value.pointer(path).and_then(Value::as_u64).unwrap();
        let variables = spec.value["TaskTemplate"]["ContainerSpec"]["Env"].as_array().unwrap().iter();
        let variables = variables.filter_map(|entry| entry.as_str()?.split_once('='));
        Self {
            tag: spec.named.clone().unwrap().tag.unwrap(),
            mebibytes: number("/TaskTemplate/Resources/Limits/MemoryBytes") >> 20,
            variables: variables.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
            replicas: number("/Mode/Replicated/Replicas"),
        }
    }
}

#[derive(Debug)]
pub(super) struct SpecWrite {
    pub at: i64,
    pub before: Settings,
    pub after: Settings,
    pub is_docker_rollback: bool,
}

impl SpecWrite {
    pub fn replaces_tasks(&self) -> bool {
        self.before != Settings { replicas: self.before.replicas, ..self.after.clone() }
    }
}

#[derive(Debug, Default)]
pub(super) struct TaskLife {
    pub started: Option<i64>,
    /// When and with which code the program exited by itself.
    pub exit: Option<(i64, i64)>,
    pub lines: Vec<(i64, String)>,
    /// The time from which the log has not been read yet.
    unread: Nanos,
}

#[derive(Debug, Default)]
pub(super) struct ServicePast {
    settings: Option<Settings>,
    pub writes: Vec<SpecWrite>,
    pub tasks: BTreeMap<String, TaskLife>,
    /// The number of `writes` whose events Docker has forgotten.
    forgotten: usize,
}

impl ServicePast {
    /// True if scaling has removed tasks, and Docker's events no longer show that.
    pub fn hides_tasks(&self) -> bool {
        self.writes[..self.forgotten].iter().any(|write| write.after.replicas < write.before.replicas)
    }

    pub fn lines(&self) -> impl Iterator<Item = &(i64, String)> {
        self.tasks.values().flat_map(|task| &task.lines)
    }

    pub fn exits(&self) -> impl Iterator<Item = (i64, i64)> {
        self.tasks.values().filter_map(|task| task.exit)
    }
}

#[derive(Debug, Default)]
pub(super) struct Truth {
    pub now: i64,
    pub services: BTreeMap<String, ServicePast>,
}

fn milliseconds(at: Nanos) -> i64 {
    i64::try_from(at / MILLISECOND).unwrap()
}

pub(super) fn time(text: &Value) -> i64 {
    milliseconds(swarm_sim::parse_time(text.as_str().unwrap()).unwrap())
}

impl Truth {
    fn note(&mut self, world: &World) {
        self.now = milliseconds(world.now());
        for name in SERVICES {
            let (service, past) =
                (world.find_service(name).unwrap(), self.services.entry(name.to_owned()).or_default());
            let after = Settings::of(&service.spec);
            if let Some(before) = past.settings.replace(after.clone()).filter(|before| *before != after) {
                let phase = service.update.as_ref().map(|update| update.phase);
                let is_docker_rollback = matches!(
                    phase,
                    Some(
                        RolloutPhase::RollbackStarted | RolloutPhase::RollbackPaused | RolloutPhase::RollbackCompleted
                    )
                );
                past.writes.push(SpecWrite { at: self.now, before, after, is_docker_rollback });
            }
            for task in world.tasks_of(&service.id) {
                let life = past.tasks.entry(task.id.to_string()).or_default();
                life.started = task.started.map(milliseconds);
                let has_exited = task.err.contains("non-zero exit") || task.message == "finished";
                let code = task.container.as_ref().filter(|_| has_exited).map(|container| container.exit);
                life.exit = code.map(|code| (milliseconds(task.since), code));
                let lines = world.lines(task, life.unread.max(world.now() - 1_000_000 * MILLISECOND), usize::MAX);
                life.unread = lines.last().map_or(life.unread, |line| line.at + 1);
                life.lines.extend(lines.into_iter().map(|line| (milliseconds(line.at), line.text)));
            }
        }
    }

    pub fn describe_writes(&self) -> String {
        let writes = self.services.iter().flat_map(|(name, past)| past.writes.iter().map(move |write| (name, write)));
        writes.fold(String::new(), |text, (name, SpecWrite { at, after, .. })| {
            let Settings { tag, mebibytes, replicas, .. } = after;
            text + &format!("{} {name}: {replicas} of {tag} with {mebibytes} MiB\n", clock(*at))
        })
    }
}

pub(super) fn clock(at: i64) -> String {
    format!("{:02}:{:02}:{:02}", at / 3_600_000 % 24, at / 60_000 % 60, at / 1000 % 60)
}

/// Keeps noting the truth in the background.
pub(super) struct Record {
    sim: Arc<Sim>,
    truth: Arc<Mutex<Truth>>,
}

impl Record {
    pub fn note_forgotten_events(&self) {
        for past in self.read().services.values_mut() {
            past.forgotten = past.writes.len();
        }
    }

    pub fn keep(swarm: &Swarm) -> Self {
        let record = Self { sim: Arc::clone(&swarm.sim), truth: Arc::default() };
        let background = Self { sim: Arc::clone(&record.sim), truth: Arc::clone(&record.truth) };
        drop(record.read());
        tokio::spawn(async move {
            loop {
                tokio::time::sleep(STEP).await;
                drop(background.read());
            }
        });
        record
    }

    /// Brings the record up to date, and returns it.
    pub fn read(&self) -> MutexGuard<'_, Truth> {
        let mut truth = self.truth.lock().unwrap();
        self.sim.with(|world| truth.note(world));
        truth
    }
}
