//! Summarizes a service: its state, the image that runs, and one line of explanation.
//!
//! The console's rows and pages, `status`, `why` and `report` all show this summary, so they cannot disagree. Start at
//! [`Summary::of`].

use std::time::Duration;

use crate::diagnosis::cause::{Symptom, blame, causes};
use crate::diagnosis::concerns::{self, ConcernKind};
use crate::diagnosis::log_facts::describe_recovery;
use crate::diagnosis::{Attribution, Diagnosis, DiagnosisSuspect, ServiceReport, SuspectKind};
use crate::history::{edit_word, worth_naming};
use crate::image::registry::{Fact, Facts};
use crate::reference::{apart, same};
use crate::swarm::{GroupKey, HealthState, NodeState, Service, Task};
use crate::text::sanitize::clean;
use crate::time::Time;
use crate::world::World;

/// How long an automatic rollback by Docker is still mentioned for a service that is healthy again.
const ROLLBACK_IS_NEWS: Duration = Duration::from_secs(24 * 3600);

/// A coarse rating of a service, ordered worst first. The rating decides the service's symbol and colour.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Condition {
    /// The service needs attention.
    Failing,
    /// The tasks are running, but something is wrong, or a recovery is not proven yet.
    AtRisk,
    Changing,
    Unknown,
    Ok,
    Finished,
    Stopped,
}

impl Condition {
    pub fn sign(self) -> &'static str {
        match self {
            Self::Failing => "✖",
            Self::AtRisk => "!",
            Self::Changing => "◐",
            Self::Unknown => "?",
            Self::Ok => "●",
            Self::Finished => "✓",
            Self::Stopped => "○",
        }
    }
}

/// The state of a service as shown to people. The JSON field `state` uses [`HealthState`] instead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Status {
    pub condition: Condition,
    /// The name of the state, such as `up-again`. Contains no spaces, so that piped output keeps its columns.
    pub word: &'static str,
}

impl From<HealthState> for Status {
    fn from(state: HealthState) -> Self {
        let condition = match state {
            HealthState::Held | HealthState::Updating | HealthState::Starting => Condition::Changing,
            HealthState::Unknown => Condition::Unknown,
            HealthState::Ok => Condition::Ok,
            HealthState::Finished => Condition::Finished,
            HealthState::Stopped => Condition::Stopped,
            _ => Condition::Failing,
        };
        Self { condition, word: state.label() }
    }
}

impl Status {
    /// The additional words that a status can show, besides the labels of [`HealthState`].
    pub const OTHER_WORDS: [&str; 9] =
        ["errors", "refusing", "silent", "at-limit", "disk-full", "moved", "off-spec", "held-back", "up-again"];

    pub fn of(world: &World, service: &Service) -> Self {
        let Some(health) = world.health(&service.id) else { return HealthState::Unknown.into() };
        let concerns = concerns::all_despite_running(world, service);
        if let Some(first) = concerns.first() {
            let is_failing = concerns.iter().any(|concern| concern.needs_attention);
            let condition = if is_failing { Condition::Failing } else { Condition::AtRisk };
            return Self { condition, word: first.kind.label() };
        }
        let condition = if health.is_up_again() { Condition::AtRisk } else { Self::from(health.state).condition };
        Self { condition, word: health.label() }
    }

    /// True if the service is failing, or is up again after a crash but has not yet outlived the crashed task.
    pub fn needs_attention(world: &World, service: &Service) -> bool {
        world.state(&service.id).is_trouble() || Self::of(world, service).condition == Condition::Failing
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Summary {
    pub status: Status,
    pub running: u64,
    pub desired: u64,
    /// The image in the service's spec, or the old image if only old tasks are running.
    pub image: String,
    /// A message such as `tasks still run 2.8.0, not 2.8.1`. `None` if no task runs an old image.
    pub old_version: Option<String>,
    pub explanation: Option<Explanation>,
}

/// The most informative single line about a service's state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Explanation {
    /// The essential part of the explanation, which is all that a narrow row shows.
    pub brief: String,
    /// The explanation with additional details, for wide rows.
    pub full: String,
    pub kind: ExplanationKind,
    pub at: Option<Time>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExplanationKind {
    /// The explanation quotes an error, whose message comes last. All other kinds are pinnace's own sentences, which
    /// begin with the important part.
    Error,
    /// The service has stopped logging errors.
    Recovery,
    EngineRollback,
    Other,
}

impl Explanation {
    fn sentence(text: String) -> Self {
        Self { brief: text.clone(), full: text, kind: ExplanationKind::Other, at: None }
    }

    fn with(self, circumstance: Option<&str>) -> Self {
        match circumstance {
            Some(circumstance) => Self { full: format!("{} · {circumstance}", self.full), ..self },
            None => self,
        }
    }
}

impl From<Symptom> for Explanation {
    fn from(symptom: Symptom) -> Self {
        let brief = if symptom.brief.is_empty() { symptom.text.clone() } else { symptom.brief };
        let kind = if symptom.waits { ExplanationKind::Other } else { ExplanationKind::Error };
        Self { brief, full: symptom.text, kind, at: symptom.at }
    }
}

impl Summary {
    pub fn of(world: &World, facts: &Facts, service: &Service, now: Time) -> Self {
        Self::with_report(world, facts, service, now, || ServiceReport::of(world, facts, service))
    }

    /// Summarizes a service, reusing a [`ServiceReport`] that the caller may already have. `report` is called only if a
    /// diagnosis is needed.
    pub fn with_report<'a>(
        world: &World,
        facts: &Facts,
        service: &Service,
        now: Time,
        report: impl FnOnce() -> ServiceReport<'a>,
    ) -> Self {
        let health = world.health(&service.id);
        let old = OldVersion::of(world, service);
        let serving = old.as_ref().filter(|old| old.serving > 0 && old.new == 0);
        Self {
            status: Status::of(world, service),
            running: health.map_or(0, |health| health.running),
            desired: health.map_or(0, |health| health.desired),
            image: clean(serving.map_or(service.image(), |old| old.image)),
            old_version: old.map(|old| old.describe(service)),
            explanation: explain(world, facts, service, now, report),
        }
    }
}

/// Returns a message if some tasks of the service still run an image other than the one in the spec.
pub fn old_version(world: &World, service: &Service) -> Option<String> {
    OldVersion::of(world, service).map(|old| old.describe(service))
}

struct OldVersion<'a> {
    image: &'a str,
    /// The number of tasks with the old image that Docker has not told to stop.
    serving: usize,
    /// The number of tasks that run the image of the spec.
    new: usize,
}

impl<'a> OldVersion<'a> {
    fn of(world: &'a World, service: &Service) -> Option<Self> {
        let is_heard = |task: &&Task| world.node_of(task).is_none_or(|node| node.state != NodeState::Down);
        let running = world.tasks(&service.id).iter().filter(|task| task.is_up() || task.lingers()).filter(is_heard);
        let (new, old): (Vec<&Task>, Vec<&Task>) = running.partition(|task| same(&task.image, service.image()));
        let newest = old.iter().max_by_key(|task| (task.is_up(), task.created))?;
        let count_up = |tasks: &[&Task]| tasks.iter().filter(|task| task.is_up()).count();
        Some(Self { image: &newest.image, serving: count_up(&old), new: count_up(&new) })
    }

    fn describe(&self, service: &Service) -> String {
        let (old, new) = apart(self.image, service.image());
        clean(&match (self.serving, self.new) {
            (0, _) => format!("old image {old} has not stopped yet"),
            (_, 0) => format!("tasks still run {old}, not {new}"),
            (serving, new) => format!("old image {old} still runs in {serving} of {} tasks", serving + new),
        })
    }
}

fn explain<'a>(
    world: &World,
    facts: &Facts,
    service: &Service,
    now: Time,
    report: impl FnOnce() -> ServiceReport<'a>,
) -> Option<Explanation> {
    let health = world.health(&service.id)?;
    let has_failures = health.state.is_trouble() && world.knows_history(&service.id);
    let is_diagnosed = has_failures || causes(world).roots.contains_key(&service.id);
    let diagnosis = if is_diagnosed { report().into_diagnosis() } else { Diagnosis::default() };

    if !diagnosis.victims.is_empty() {
        let prefix = format!("{}_", GroupKey::of(service).name);
        let names: Vec<&str> = diagnosis.victims.iter().map(|name| name.trim_start_matches(&prefix)).collect();
        let own = diagnosis.suspects.first().map(DiagnosisSuspect::headline);
        return Some(Explanation::sentence(blame(&names)).with(own.as_deref()));
    }
    if let Some(cause) = cause_elsewhere(&diagnosis) {
        return Some(cause.with(diagnosis.last_words.as_deref()));
    }
    if let Some(symptom) = Symptom::of(world, service, health) {
        let is_looked_up = *facts.image(service.image()) != Fact::Unknown;
        return Some(explain_symptom(symptom, &diagnosis, is_looked_up));
    }
    if let Some(concern) = concerns::despite_running(world, service) {
        // The state is already `errors`, so the explanation quotes the error itself.
        let blamed = Attribution::of_errors(world, service)
            .filter(|_| concern.kind == ConcernKind::LogsErrors)
            .unwrap_or_default();
        let Some(error) = blamed.error.map(|error| clean(&error.words.message)) else {
            return Some(Explanation::sentence(concern.text));
        };
        if let Some(server) = blamed.blamed_server() {
            return Some(Explanation::sentence(clean(&format!("likely because of {server}"))).with(Some(&error)));
        }
        return Some(Explanation {
            full: blamed.with_origin(&error),
            brief: error,
            kind: ExplanationKind::Error,
            at: None,
        });
    }
    let trouble = world.membership(service).and_then(|member| member.trouble);
    let recovery = |text| Explanation { kind: ExplanationKind::Recovery, ..Explanation::sentence(text) };
    trouble
        .map(Explanation::sentence)
        .or_else(|| describe_recovery(world, service).map(recovery))
        .or_else(|| automatic_rollback(service, now))
}

/// Explains a failure by naming the most likely cause in the diagnosis. Returns `None` if no cause is suspected, or if
/// the service's own error is more informative.
fn cause_elsewhere(diagnosis: &Diagnosis) -> Option<Explanation> {
    let (first, others) = diagnosis.suspects.split_first()?;
    let proven = others.iter().find(|other| other.is_certain);
    let is_in_error = match first.kind {
        SuspectKind::Image | SuspectKind::Login | SuspectKind::Placement | SuspectKind::Unknown => true,
        SuspectKind::Node => first.is_certain,
        SuspectKind::Deploy => others.iter().all(|other| other.kind != SuspectKind::Memory),
        _ => false,
    };
    let also = proven.map_or_default(|other| format!("; {}", other.text));
    (!is_in_error).then(|| Explanation::sentence(first.headline() + &also))
}

/// Explains a symptom. A crash's last log message, or the registry's answer about the image, is preferred to the
/// engine's error.
fn explain_symptom(symptom: Symptom, diagnosis: &Diagnosis, is_looked_up: bool) -> Explanation {
    let reported = Explanation::from(symptom);
    let first = diagnosis.suspects.first();
    let pull = first.filter(|first| is_looked_up && matches!(first.kind, SuspectKind::Image | SuspectKind::Login));
    match (pull, &diagnosis.last_words) {
        (Some(pull), _) => {
            Explanation { brief: pull.text.clone(), kind: ExplanationKind::Other, ..reported.with(Some(&pull.text)) }
        }
        (None, Some(words)) if reported.kind == ExplanationKind::Error => {
            Explanation { brief: words.clone(), full: format!("{words} · {}", reported.brief), ..reported }
        }
        _ => reported,
    }
}

fn automatic_rollback(service: &Service, now: Time) -> Option<Explanation> {
    let update = service.update.as_ref().filter(|_| service.is_rolled_back_by_engine())?;
    let at = update.completed.or(update.started);
    let text = "Docker rolled back the update automatically".to_owned();
    let is_news = at.is_none_or(|at| now.since(at) < ROLLBACK_IS_NEWS);
    is_news.then(|| Explanation { at, kind: ExplanationKind::EngineRollback, ..Explanation::sentence(text) })
}

/// The last update that changed a service's spec, as far as Docker remembers it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LastChange {
    pub at: Option<Time>,
    /// The parts of the spec that the update changed, such as `image, REDIS_URL`. Empty if Docker has no previous spec.
    pub parts: String,
}

impl LastChange {
    pub fn of(world: &World, service: &Service) -> Self {
        let mut parts = Vec::new();
        if service.previous.as_ref().is_some_and(|previous| previous.image != service.image()) {
            parts.push("image");
        }
        let has_image = !parts.is_empty();
        for edit in worth_naming(&service.previous_differs).filter(|edit| !(has_image && edit.is_stack_image_label())) {
            match edit.names.as_slice() {
                [] => parts.push(edit_word(edit)),
                names => parts.extend(names.iter().map(String::as_str)),
            }
        }
        Self { at: Self::time(world, service), parts: clean(&parts.join(", ")) }
    }

    /// Returns when the service's spec last really changed.
    ///
    /// `docker stack deploy` updates every service of a stack, even unchanged services. For an unchanged service, the
    /// result is the creation time of the oldest task with the current spec.
    pub fn time(world: &World, service: &Service) -> Option<Time> {
        if !service.is_untouched_by_last_write() {
            return service.last_update();
        }
        let own = world.tasks(&service.id).iter().filter(|task| service.is_revision_of(task));
        own.filter_map(|task| task.created).min().filter(|at| Some(*at) <= service.last_update())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample::{self, NOW};
    use crate::swarm::TaskState;
    use crate::world::Observation;

    #[test]
    fn a_summary_names_what_runs() {
        let (old, new) = ("reg/app:1.6", "reg/app:1.7");
        let (running, shutdown) = (TaskState::Running, TaskState::Shutdown);
        for (tasks, image, old_version) in [
            (vec![(new, &running), (new, &running)], new, None),
            (vec![(old, &running), (old, &running)], old, Some("tasks still run 1.6, not 1.7")),
            (vec![(old, &running), (new, &running)], new, Some("old image 1.6 still runs in 1 of 2 tasks")),
            (vec![(old, &shutdown), (new, &running)], new, Some("old image 1.6 has not stopped yet")),
        ] {
            let service = sample::service("web", new);
            let mut observed = Vec::new();
            for (slot, (image, desired)) in (1..).zip(&tasks) {
                let task = sample::task(&format!("t{slot}"), &service, "mgr-1", TaskState::Running, 600);
                observed.push(Task { slot: Some(slot), image: (*image).into(), desired: (*desired).clone(), ..task });
            }
            let mut world = World::default();
            world.apply(Observation::Nodes(vec![sample::node("mgr-1")]), NOW);
            world.apply(Observation::Services(vec![service.clone()]), NOW);
            world.apply(Observation::Tasks { service: service.id.clone(), tasks: observed }, NOW);

            let summary = Summary::of(&world, &Facts::default(), &service, NOW);
            assert_eq!((summary.image.as_str(), summary.old_version.as_deref()), (image, old_version), "{tasks:?}");
        }
    }
}
