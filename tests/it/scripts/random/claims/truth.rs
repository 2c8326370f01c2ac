//! The ground truth about a simulated swarm: the full life of every task, including those that Docker has since
//! forgotten. This module shares no code with the program under test.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::sync::{Arc, Mutex};

use swarm_sim::{Nanos, Sim, World};

pub(super) const SECOND: Nanos = 1_000_000_000;

/// Returns an image reference without its digest. The tag is enough, because tags never move in these worlds.
pub(super) fn bare(image: &str) -> &str {
    image.split('@').next().unwrap_or_default()
}

/// A task from its creation to its end.
#[derive(Clone)]
pub(super) struct Life {
    pub(super) service: String,
    slot: String,
    pub(super) node: String,
    pub(super) image: String,
    created: Nanos,
    pub(super) since: Nanos,
    pub(super) state: &'static str,
    desired: &'static str,
    pub(super) err: String,
    /// When the task's container started and, if it has stopped, when it stopped.
    pub(super) ran: Option<(Nanos, Option<Nanos>)>,
    /// True if the task has the service's current template.
    current: bool,
}

impl fmt::Debug for Life {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let at = |at: Nanos| std::time::Duration::from_nanos(at % (100_000 * SECOND)).as_secs_f64();
        let (slot, node, image) = (&self.slot, &self.node, self.image.rsplit(':').next().unwrap_or_default());
        let ran = self.ran.map(|(from, until)| (at(from), until.map(at)));
        let current = if self.current { "current" } else { "old" };
        write!(f, "{slot} {node} {image} {current} {}/{} since {}", self.state, self.desired, at(self.since))?;
        write!(f, " ran {ran:?} {}", self.err)
    }
}

impl Life {
    /// Returns how long the task's container has run so far.
    fn length(&self, now: Nanos) -> Nanos {
        self.ran.map_or(0, |(from, until)| until.unwrap_or(now) - from)
    }

    /// Returns the time from the task's creation until its container stopped. Docker keeps only this span for an ended
    /// task.
    fn lifetime(&self) -> Nanos {
        self.ran.and_then(|(_, until)| until).map_or(0, |until| until - self.created)
    }

    fn is_over(&self) -> bool {
        matches!(self.state, "complete" | "shutdown" | "failed" | "rejected" | "remove" | "orphaned")
    }

    pub(super) fn has_failed(&self) -> bool {
        matches!(self.state, "failed" | "rejected")
    }
}

/// A service at one moment.
#[derive(Clone)]
pub(super) struct Standing {
    pub(super) image: String,
    mode: String,
    phase: Option<&'static str>,
    /// True if every task that ends is replaced.
    endless: bool,
    counts: (u64, u64, u64),
    /// The tasks that are still in Docker's history.
    pub(super) tasks: Vec<Life>,
    /// The host names of the nodes that are down. `drained` lists the drained nodes likewise.
    down: Arc<Vec<String>>,
    drained: Arc<Vec<String>>,
}

impl fmt::Debug for Standing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (mode, phase, down, drained) = (&self.mode, self.phase, &self.down, &self.drained);
        writeln!(f, "{} {mode} {phase:?} {:?}, down {down:?}, drained {drained:?}", self.image, self.counts)?;
        self.tasks.iter().try_for_each(|task| writeln!(f, "      {task:?}"))
    }
}

/// A claim about a service's state.
#[derive(Clone, Debug)]
pub(super) struct StateClaim {
    pub(super) word: String,
    pub(super) running: u64,
    pub(super) desired: u64,
}

impl Standing {
    fn up(&self) -> impl Iterator<Item = &Life> {
        let counts = |task: &&Life| matches!(task.desired, "running" | "complete") && task.state == "running";
        self.tasks.iter().filter(counts).filter(|task| !self.down.contains(&task.node))
    }

    fn running(&self) -> u64 {
        self.up().count() as u64
    }

    fn is_job(&self) -> bool {
        self.mode.contains("Job")
    }

    /// Returns the number of tasks that should run now.
    pub(super) fn wanted(&self) -> u64 {
        match self.mode.split(' ').next() {
            // Docker's own count omits tasks that are waiting out their restart delay.
            Some("Global") => {
                let is_open = |task: &&Life| task.desired == "ready" || (task.desired == "running" && !task.is_over());
                self.tasks.iter().filter(is_open).map(|task| &task.slot).collect::<BTreeSet<_>>().len() as u64
            }
            // In these worlds a job runs all its tasks at once.
            Some("Job") => self.counts.1 - self.counts.2,
            _ => self.counts.1,
        }
    }

    /// Returns true if the newest task of some slot has failed and has no replacement.
    fn ended_badly(&self) -> bool {
        let mut newest: BTreeMap<&str, &Life> = BTreeMap::new();
        for task in self.tasks.iter().filter(|task| task.current) {
            let known = newest.entry(task.slot.as_str()).or_insert(task);
            if task.since >= known.since {
                *known = task;
            }
        }
        newest.values().any(|task| task.has_failed())
    }

    /// Counts, for each slot, the current revision's tasks that ended on their own within the last `seconds`.
    fn ended(&self, now: Nanos, seconds: Nanos) -> BTreeMap<&str, usize> {
        let mut ended = BTreeMap::new();
        for task in &self.tasks {
            let is_end = task.has_failed() || (self.endless && task.state == "complete");
            if self.has_revision_of(task) && is_end && now.saturating_sub(task.since) <= seconds * SECOND {
                *ended.entry(task.slot.as_str()).or_default() += 1;
            }
        }
        ended
    }

    /// Counts the current revision's tasks that ended on their own and are still in Docker's history.
    pub(super) fn crashes(&self) -> u64 {
        let is_crash = |task: &&Life| task.state == "failed" || (self.endless && task.state == "complete");
        self.tasks.iter().filter(|task| self.has_revision_of(task)).filter(is_crash).count() as u64
    }

    /// Returns true if `task` belongs to the current revision. A job's earlier runs of the same image count as that
    /// revision.
    fn has_revision_of(&self, task: &Life) -> bool {
        task.current || (self.is_job() && task.image == self.image)
    }

    /// Returns true for a periodic service between runs. Such a service may be rolled back to an unproven image.
    pub(super) fn is_idle(&self) -> bool {
        self.wanted() == 0 && !self.endless
    }

    /// Returns true if some slot is unmistakably in a crash loop.
    fn loops(&self, now: Nanos) -> bool {
        let lives =
            |slot: &str| self.up().any(|task| task.slot == slot && now.saturating_sub(task.since) > 25 * SECOND);
        self.ended(now, 60).into_iter().any(|(slot, ends)| ends >= 2 && !lives(slot))
    }

    /// Returns true if a long-running service's current template has crashed, and none of its tasks has stayed up yet.
    /// See `crates/core/src/timeline/mod.rs`.
    fn has_only_crashed(&self, now: Nanos, crash_time: impl Fn(&Life) -> Nanos) -> bool {
        let mut current = self.tasks.iter().filter(|task| task.current);
        let crashes = current.clone().filter(|task| task.state == "failed");
        let Some(longest) = crashes.map(crash_time).max() else { return false };
        let needed = (2 * longest).clamp(10 * SECOND, 600 * SECOND);
        self.endless && current.all(|task| task.length(now) < needed)
    }

    /// Returns true if the current template was once replaced, and has since been restored.
    fn is_restored(&self) -> bool {
        let first = self.tasks.iter().filter(|task| task.current).map(|task| task.created).min();
        first.is_some_and(|first| self.tasks.iter().any(|task| !task.current && task.created > first))
    }

    /// Returns true if `word`, such as `crash-loop`, is a correct name for the service's state.
    fn is(&self, word: &str, now: Nanos) -> bool {
        let (up, wanted) = (self.running(), self.wanted());
        // Docker creates no task for a global service that no node is allowed to run.
        let is_absent = self.mode.starts_with("Global") && up == 0 && self.counts.2 == 0;
        let lacks = up < wanted || is_absent;
        let waits = self
            .tasks
            .iter()
            .any(|task| matches!(task.desired, "ready" | "running") && task.state != "running" && !task.is_over());
        match word {
            "ok" => {
                let job_failed = self.is_job() && self.ended_badly();
                let has_crashed = self.has_only_crashed(now, |task| task.length(now)) && !self.is_restored();
                !lacks && !job_failed && self.phase.is_none() && !self.loops(now) && !has_crashed
            }
            "failing" if self.has_only_crashed(now, Life::lifetime) => true,
            "failing" => (lacks || self.is_job()) && self.tasks.iter().any(|task| task.current && task.has_failed()),
            // Crashes in different slots also count as a loop, until one task of the revision has stayed up.
            "crash-loop" if self.crashes() >= 2 && self.has_only_crashed(now, Life::lifetime) => true,
            "crash-loop" => self.ended(now, 620).values().any(|ends| *ends >= 2),
            // A single crash is enough while the replacement task is still starting.
            "restarting" => self.ended(now, 620).values().any(|ends| *ends >= if lacks { 1 } else { 2 }),
            "node-down" => lacks && self.tasks.iter().any(|task| self.down.contains(&task.node)),
            "paused" => self.phase.is_some_and(|phase| phase.ends_with("paused")),
            "starting" => lacks,
            "pending" => lacks || waits,
            "updating" => matches!(self.phase, Some("updating" | "rollback_started")),
            "finished" if self.is_job() => up == 0 && self.counts.2 > 0 && !self.ended_badly(),
            "finished" => up == 0 && !self.endless && self.tasks.iter().any(|task| task.state == "complete"),
            "stopped" => wanted == 0,
            "unknown" => true,
            _ => false,
        }
    }

    /// Returns true if tasks are missing or crashing.
    pub(super) fn is_failing(&self, now: Nanos) -> bool {
        self.running() < self.wanted() || ["failing", "crash-loop"].iter().any(|word| self.is(word, now))
    }

    /// Returns true if the service needs no attention.
    pub(super) fn is_quiet(&self, now: Nanos) -> bool {
        ["ok", "finished", "stopped"].iter().any(|word| self.is(word, now))
    }

    /// Returns true if the service needs no attention, or is being updated.
    pub(super) fn is_fine(&self, now: Nanos) -> bool {
        self.is_quiet(now) || matches!(self.phase, Some("updating" | "rollback_started"))
    }

    /// Returns true if a task of the current template has `error`, so that the error can explain the current state.
    pub(super) fn explains(&self, error: &str) -> bool {
        let meant = |task: &&Life| !task.err.is_empty() && (error.contains(&task.err) || task.err.contains(error));
        self.tasks.iter().filter(meant).any(|task| task.current)
    }

    /// Returns true if `node` had one of the service's tasks, and is `down` or `drained`, as `how` specifies.
    pub(super) fn lost(&self, node: &str, how: &str) -> bool {
        let nodes = if how == "drained" { &self.drained } else { &self.down };
        nodes.iter().any(|name| name == node) && self.tasks.iter().any(|task| task.node == node)
    }
}

/// The services at one moment, by name.
type Frame = BTreeMap<String, Standing>;

/// Everything that happened in a swarm.
#[derive(Default)]
pub(super) struct Truth {
    lives: BTreeMap<String, Life>,
    /// The successive images in each service's spec, oldest first.
    images: BTreeMap<String, Vec<String>>,
    /// Snapshots of the last few seconds, recorded only while `looked_at` is set.
    frames: VecDeque<(Nanos, Frame)>,
    pub(super) looked_at: bool,
    index: u64,
    pub(super) now: Nanos,
}

impl Truth {
    /// Spawns a task that keeps the returned truth up to date with the simulator.
    pub(super) fn follow(sim: &Arc<Sim>) -> Arc<Mutex<Self>> {
        let truth = Arc::new(Mutex::new(Self::default()));
        let (mut moved, weak, shared) = (sim.follow(), Arc::downgrade(sim), Arc::clone(&truth));
        tokio::spawn(async move {
            while let Some(sim) = weak.upgrade() {
                sim.with(|world| shared.lock().unwrap().see(world));
                drop(sim);
                if moved.changed().await.is_err() {
                    return;
                }
            }
        });
        truth
    }

    /// Records what has changed in the world since the last call.
    pub(super) fn see(&mut self, world: &World) {
        self.now = world.now();
        let nodes: BTreeMap<_, _> = world.nodes().map(|node| (node.id.clone(), node.hostname.clone())).collect();
        let names: BTreeMap<_, _> =
            world.services().map(|service| (service.id.clone(), service.spec.name.clone())).collect();
        let since = std::mem::replace(&mut self.index, world.index());
        for service in world.services().filter(|service| service.index > since) {
            let images = self.images.entry(service.spec.name.clone()).or_default();
            images.push(bare(&service.spec.image).to_owned());
            images.dedup();
        }
        for task in world.tasks().filter(|task| task.index > since) {
            let Some(service) = names.get(&task.service) else { continue };
            let runs = task.state.word() == "running";
            let ran = match self.lives.get(task.id.as_ref()).and_then(|life| life.ran) {
                Some((from, None)) if !runs => Some((from, Some(task.since))),
                None if runs => Some((task.since, None)),
                known => known,
            };
            let life = Life {
                service: service.clone(),
                slot: format!("{:?}", task.slot),
                node: task.node.as_ref().and_then(|node| nodes.get(node)).cloned().unwrap_or_default(),
                image: bare(&task.spec.image).to_owned(),
                created: task.created,
                since: task.since,
                state: task.state.word(),
                desired: task.desired.word(),
                err: task.err.clone(),
                ran,
                current: false,
            };
            self.lives.insert(task.id.to_string(), life);
        }
        if self.looked_at {
            let frame = self.frame(world);
            self.frames.push_back((world.now(), frame));
            while self.frames.len() > 1 && self.frames[1].0 + 20 * SECOND < world.now() {
                self.frames.pop_front();
            }
        }
    }

    fn frame(&self, world: &World) -> Frame {
        let nodes = |out: &dyn Fn(&str, &str) -> bool| {
            let nodes = world.nodes().filter(|node| out(node.state.word(), &node.availability));
            Arc::new(nodes.map(|node| node.hostname.clone()).collect::<Vec<_>>())
        };
        let (down, drained) = (nodes(&|state, _| state == "down"), nodes(&|_, availability| availability == "drain"));
        let standing = |service: &swarm_sim::Service| {
            let tasks = world.tasks_of(&service.id).filter_map(|task| {
                let life = self.lives.get(task.id.as_ref())?;
                Some(Life { current: world.is_up_to_date(task), ..life.clone() })
            });
            let phase = service.update.as_ref().map(|update| update.phase.word());
            Standing {
                image: bare(&service.spec.image).to_owned(),
                mode: format!("{:?}", service.spec.mode),
                phase: phase.filter(|phase| !phase.ends_with("completed")),
                endless: format!("{:?}", service.spec.restart().0) == "Any" && service.job.is_none(),
                counts: world.counts(service),
                tasks: tasks.collect(),
                down: Arc::clone(&down),
                drained: Arc::clone(&drained),
            }
        };
        world.services().map(|service| (service.spec.name.clone(), standing(service))).collect()
    }

    /// Returns true if `is_true` held for a service at some moment since `since`.
    pub(super) fn was(&self, service: &str, since: Nanos, is_true: impl Fn(&Standing, Nanos) -> bool) -> bool {
        let ends = self.frames.iter().skip(1).map(|(at, _)| *at).chain([self.now]);
        let frames = self.frames.iter().zip(ends).filter(|(_, end)| *end >= since);
        let mut standing = frames.filter_map(|((at, frame), end)| Some((frame.get(service)?, *at, end)));
        standing.any(|(standing, at, end)| is_true(standing, at.max(since)) || is_true(standing, end))
    }

    /// Returns true if a claim about a service's state held at some moment since `since`.
    ///
    /// The claim's numbers may lie between the recorded values, because several tasks can change at once and a listing
    /// may see only some of those changes.
    pub(super) fn was_in_state(&self, service: &str, since: Nanos, claim: &StateClaim) -> bool {
        let among = |number: u64, of: fn(&Standing) -> u64| {
            self.was(service, since, |standing, _| of(standing) >= number)
                && self.was(service, since, |standing, _| of(standing) <= number)
        };
        let counts = among(claim.running, Standing::running) && among(claim.desired, Standing::wanted);
        (counts || claim.word == "unknown") && self.was(service, since, |standing, now| standing.is(&claim.word, now))
    }

    /// Returns the latest snapshot of a service.
    pub(super) fn newest(&self, service: &str) -> Option<&Standing> {
        self.frames.back()?.1.get(service)
    }

    /// Returns every task of `service` that ever had `image`.
    pub(super) fn lives<'a>(&'a self, service: &'a str, image: &'a str) -> impl Iterator<Item = &'a Life> {
        self.lives.values().filter(move |life| life.service == service && life.image == bare(image))
    }

    /// Returns true if `image` came directly before the service's current image.
    pub(super) fn was_replaced_last(&self, service: &str, image: &str) -> bool {
        self.images[service].iter().nth_back(1).is_some_and(|before| before == bare(image))
    }

    /// Returns when a task of the service last started running, or 0 if none has.
    pub(super) fn last_start(&self, service: &str) -> Nanos {
        let runs = self.lives.values().filter(|life| life.service == service).filter_map(|life| life.ran);
        runs.map(|(from, _)| from).max().unwrap_or(0)
    }

    /// Returns the longest time that any one task of `service` ran with `image`.
    pub(super) fn longest(&self, service: &str, image: &str) -> Nanos {
        self.lives(service, image).map(|life| life.length(self.now)).max().unwrap_or(0)
    }

    /// Returns true if a task with `image` completed, and the service's tasks are allowed to end.
    pub(super) fn completed(&self, service: &str, image: &str) -> bool {
        let ends = self.newest(service).is_some_and(|standing| !standing.endless);
        ends && self.lives(service, image).any(|life| life.state == "complete")
    }

    /// Returns true if a task with `image` ran for the settle time, or ran to completion.
    pub(super) fn ran(&self, service: &str, image: &str) -> bool {
        self.longest(service, image) >= 10 * SECOND || self.completed(service, image)
    }

    /// Returns true if a task with `image` existed for the settle time before it was stopped. The container may have
    /// run for only part of that time.
    pub(super) fn likely_ran(&self, service: &str, image: &str) -> bool {
        self.lives(service, image).any(|life| life.state == "shutdown" && life.lifetime() >= 10 * SECOND)
    }

    /// Returns true if Docker's history has a failure that counts against `image`.
    ///
    /// A rejected task did not crash, so the rejection stops counting once another task has run past it.
    pub(super) fn is_known_to_fail(&self, service: &str, image: &str) -> bool {
        let Some(standing) = self.newest(service) else { return false };
        let runs = self.lives(service, image).filter_map(|life| life.ran);
        let ran_until = runs.map(|(_, until)| until.unwrap_or(self.now)).max();
        let mut failures = standing.tasks.iter().filter(|task| task.image == bare(image) && task.has_failed());
        failures.any(|task| task.state == "failed" || ran_until < Some(task.since))
    }

    /// Returns the time from when `image` first started in `service` until it last ran there.
    pub(super) fn period(&self, service: &str, image: &str) -> Nanos {
        let runs = || self.lives(service, image).filter_map(|life| life.ran);
        let from = runs().map(|(from, _)| from).min().unwrap_or(0);
        runs().map(|(_, until)| until.unwrap_or(self.now)).max().unwrap_or(0) - from
    }

    /// Returns whether a container of an image ever ran on a node, in any service.
    pub(super) fn ran_on(&self, node: &str, image: &str) -> bool {
        self.lives.values().any(|life| life.node == node && life.image == bare(image) && life.ran.is_some())
    }
}
