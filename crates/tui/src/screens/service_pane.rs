//! The pane that describes a service, both below the service list and on the service's own screen.
//!
//! The pane shows the cause of a problem, the key for the next step, the evidence, the resource usage and the log.
//! Start reading at `pane`.

use std::cmp::Reverse;
use std::time::Duration;

use pinnace_core::diagnosis::cause::postmortem;
use pinnace_core::diagnosis::circumstances::Circumstances;
use pinnace_core::diagnosis::concerns;
use pinnace_core::diagnosis::log_facts::{describe_evidence, describe_log, tasks_logging_error};
use pinnace_core::diagnosis::{Diagnosis, ServiceReport, SuspectKind, health_check};
use pinnace_core::history::{drift, returned};
use pinnace_core::pins;
use pinnace_core::reference::{apart, digest_of, short, without_digest};
use pinnace_core::report::summary::{Status, old_version};
use pinnace_core::swarm::postmortem::{OutputLine, Postmortem};
use pinnace_core::swarm::reason::reports_exit;
use pinnace_core::swarm::{GroupKey, HealthState, Service, Task};
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::age;
use pinnace_core::world::{Membership, World};

use crate::config::StyleRole;
use crate::model::badges::image_badges;
use crate::model::clusters::ClusterState;
use crate::model::selection::Selection;
use crate::model::{Model, ago_in_words};
use crate::prompts::TextDialog;
use crate::screens::Screen;
use crate::screens::remedy;
use crate::widgets::live_log::LiveLog;
use crate::widgets::pane::{LabelledText, Pane, TIME, Title, labelled};
use crate::widgets::styled_text::{StyledText, dotted};
use crate::widgets::symbols::ShownStatus;
use crate::widgets::usage;
use crate::wrap::wrapped;

/// The maximum number of tasks whose logs the pane follows.
const FOLLOWED_TASKS: usize = 2;
/// How long the pane keeps following logs after the last key press.
const FOLLOWED_FOR: Duration = Duration::from_secs(300);

/// Returns the tasks whose logs the pane follows, or no tasks if it shows the log of the last failed task instead.
///
/// That is the `chosen` task if it has a log. Otherwise, the tasks that log the service's error come first, and then the
/// newest tasks.
fn live_tasks<'a>(world: &'a World, service: &'a Service, chosen: Option<&str>) -> Vec<&'a Task> {
    let failed = failed_log(world, service);
    let chosen = world.tasks(&service.id).iter().find(|task| Some(&*task.id) == chosen && task.container.is_some());
    match chosen {
        Some(task) if failed.is_none_or(|failed| failed.task != task.id) => return vec![task],
        _ if failed.is_some() => return Vec::new(),
        _ => {}
    }
    let erring = tasks_logging_error(world, service);
    let mut tasks: Vec<&Task> = world.running_tasks(&service.id).collect();
    tasks.sort_by_key(|task| (erring.iter().all(|other| other.id != task.id), Reverse(task.created)));
    tasks.truncate(FOLLOWED_TASKS);
    tasks
}

/// Returns the ids of the tasks whose logs the pane follows for the selected service. The list is empty while the
/// console is idle.
pub(crate) fn followed_tasks(model: &Model, selection: &Selection<'_>) -> Vec<String> {
    let world = &model.clusters[selection.cluster].world;
    let service = selection.service_id().ok().and_then(|id| world.services.get(id));
    let service = service.filter(|_| model.unused_for() < FOLLOWED_FOR);
    let tasks = service.into_iter().flat_map(|service| live_tasks(world, service, selection.task.as_deref()));
    tasks.map(|task| task.id.clone()).collect()
}

fn failed_log<'a>(world: &'a World, service: &'a Service) -> Option<&'a Postmortem> {
    world.state(&service.id).is_trouble().then(|| postmortem(world, service))?.filter(|found| !found.output.is_empty())
}

/// Describes the state of a service. A problem that has lasted a minute or more also gets its duration.
pub(crate) fn state(model: &Model, world: &World, service: &Service) -> StyledText {
    let mut text = ShownStatus::of(world, Status::of(world, service)).text();
    let Some(health) = world.health(&service.id) else { return text };
    let lasted =
        health.since.map(|at| model.now.since(at)).filter(|_| health.state.is_trouble() && !health.is_up_again());
    if let Some(lasted) = lasted.filter(|lasted| lasted.as_secs() >= 60) {
        let or_longer = if health.since_or_earlier { "+" } else { "" };
        text.push((StyleRole::Dim, format!(" for {}{or_longer}", age(lasted))));
    }
    text
}

/// The labelled lines of a service's pane, in display order.
struct ServiceFacts {
    /// The cause and the next step. These lines are kept even if the pane is too small.
    conclusion: Vec<LabelledText>,
    /// An excerpt from a failed task's log, for the details dialog. The pane shows the log itself instead.
    quoted: Vec<LabelledText>,
    /// The error with which tasks keep failing, for when the pane shows the log of another task.
    error: Option<LabelledText>,
    evidence: Vec<LabelledText>,
}

impl ServiceFacts {
    fn of(model: &Model, screen: &dyn Screen, cluster: &ClusterState, service: &Service) -> Self {
        let report = ServiceReport::of(&cluster.world, &cluster.facts, service);
        let found = report.diagnosis.clone().unwrap_or_default();
        let mut evidence = reported(model, cluster, service, &found);
        let mut unmeasured = usage::unmeasured(model, &cluster.world, service);
        evidence.extend(usage::measured(model, &cluster.world, service));
        // A note about missing usage comes last, unless it continues the measured figures.
        evidence.extend(unmeasured.take_if(|line| line.label.is_empty()));
        evidence.extend(circumstances(model, cluster, &report, &found));
        evidence.extend(image(model, cluster, service));
        evidence.extend(unmeasured);
        let mut conclusion = labelled("cause", StyleRole::Text, report.attribution.describe_error_cause());
        conclusion.extend(causes(&found));
        conclusion.extend(remedy::describe(model, screen, &report).map(|text| LabelledText { label: "next", text }));
        if let Some(error) = cluster.world.recurring_error(&service.id) {
            conclusion.push(LabelledText::new("logging", StyleRole::Waiting, clean(&error.describe())));
            conclusion.extend(labelled("", StyleRole::Text, describe_evidence(&cluster.world, service)));
        }
        let role = if found.quotes_error { StyleRole::Failing } else { StyleRole::Text };
        let quoted = found.log_lines().into_iter().map(|(label, text)| LabelledText::new(label, role, text)).collect();
        let error = found.last_words.filter(|_| found.is_wrong && found.quotes_error);
        Self { conclusion, quoted, error: error.map(|text| LabelledText::new("error", role, text)), evidence }
    }
}

/// Builds the service's pane to fit into `lines` lines. Up to half of the lines are reserved for the log.
pub(crate) fn pane<'a>(
    model: &'a Model,
    screen: &dyn Screen,
    service: &Service,
    title: Title,
    lines: usize,
) -> Pane<'a> {
    let selection = screen.selection(model);
    let cluster = &model.clusters[selection.cluster];
    let ServiceFacts { mut conclusion, error, evidence, .. } = ServiceFacts::of(model, screen, cluster, service);
    let log = ShownLog::of(model, &cluster.world, service, selection.task.as_deref());
    conclusion.extend(error.filter(|_| matches!(log, ShownLog::Live(_))));

    let mut pane = Pane::new(model, title);
    let most = lines - log.wanted_lines().min(lines / 2);
    let all = [&conclusion[..], &evidence].concat();
    for count in (conclusion.len()..=all.len()).rev() {
        pane.lines.clear();
        pane.facts(&all[..count]);
        if pane.lines.len() <= most {
            break;
        }
    }
    log.add(&mut pane, model, lines);
    pane
}

/// Builds a dialog with all facts about a service, including those that do not fit into the pane.
pub(crate) fn details(model: &Model, screen: &dyn Screen, service: &Service) -> TextDialog {
    let cluster = &model.clusters[screen.selection(model).cluster];
    let ServiceFacts { conclusion, quoted, evidence, .. } = ServiceFacts::of(model, screen, cluster, service);
    let digest = digest_of(service.image()).map(|digest| LabelledText::new("digest", StyleRole::Dim, digest.as_str()));

    let facts = conclusion.into_iter().chain(quoted).chain(evidence).chain(digest);
    TextDialog::of_facts(clean(&service.name), facts.collect())
}

/// Lists the most likely cause, any other proven causes, and the affected services.
fn causes(found: &Diagnosis) -> Vec<LabelledText> {
    // An unknown cause is not worth a line once the failures have stopped.
    if !found.is_wrong && found.suspects.first().is_some_and(|first| first.kind == SuspectKind::Unknown) {
        return Vec::new();
    }
    let mut facts = if found.is_wrong {
        labelled("cause", StyleRole::Text, found.describe_cause())
    } else {
        labelled("earlier", StyleRole::Text, found.describe_cause().map(|cause| format!("tasks failed; {cause}")))
    };
    facts.extend(labelled("also", StyleRole::Text, found.further_causes(true)));
    facts.extend(labelled("affects", StyleRole::Text, found.describe_victims()));
    facts
}

/// Lists the problems and states that are reported by Docker, by the service's logs and by the service's health check.
fn reported(model: &Model, cluster: &ClusterState, service: &Service, found: &Diagnosis) -> Vec<LabelledText> {
    let world = &cluster.world;
    let mut facts = Vec::new();
    let mut add = |label, role, text: &str| facts.push(LabelledText::new(label, role, clean(text)));
    for concern in concerns::of(world, service).iter().filter(|concern| !concern.kind.is_from_log()) {
        add("problem", StyleRole::Waiting, &concern.text);
    }
    for (nth, line) in describe_log(world, service).iter().enumerate() {
        add(if nth == 0 { "log" } else { "" }, StyleRole::Text, line);
    }
    if let Some(old) = old_version(world, service) {
        add("old tasks", StyleRole::Waiting, &old);
    } else if world.tasks(&service.id).iter().any(Task::is_stopping) {
        add("old tasks", StyleRole::Text, "still stopping");
    }
    if let Some(returned) = returned::of(world, &GroupKey::of(service), service) {
        add("returned", StyleRole::Waiting, &returned.describe(|at| ago_in_words(model, at)));
    }
    let Some(health) = world.health(&service.id) else { return facts };

    if let Some(waits) = health.waits.as_ref().filter(|_| !health.engine_rolled_back) {
        add("pending", StyleRole::Waiting, waits);
    }
    // The line about crashes already shows the exit code.
    let is_new =
        |text: &String| Some(text) != health.waits.as_ref() && !(health.crashes.is_some() && reports_exit(text));
    if let Some(error) = health.error.as_ref().filter(|error| is_new(&error.text)) {
        let node = error.node.as_ref().and_then(|id| world.nodes.get(id));
        let place = node.map_or_default(|node| format!(" · on {}", node.hostname));
        add("error", StyleRole::Failing, &format!("{}{place}", error.text));
    }
    if let Some(crashes) = &health.crashes {
        add("crashes", StyleRole::Text, &crashes.describe_all());
    }
    if let Some(why) = &found.no_last_words {
        add("log", StyleRole::Dim, why);
    }
    let message = service.update.as_ref().map_or("", |update| &update.message);
    if service.is_rolled_back_by_engine() {
        add("Docker", StyleRole::Waiting, &format!("rolled back automatically: {message}"));
    } else if service.is_rollout_paused() && health.state != HealthState::Finished {
        // Docker's message continues with the id of the failed task, which is left out.
        add("rollout", StyleRole::Waiting, message.split(" due to ").next().unwrap_or_default());
    }
    if let Some(task) = health_check::suspect(world, service) {
        let node_host = model.config.settings.shell_host();
        for (label, text) in
            cluster.facts.checkup(&task.id).iter().flat_map(|found| found.lines(world, task, node_host))
        {
            add(label, StyleRole::Text, &text);
        }
    }
    facts.extend(
        world.membership(service).map(|member| LabelledText { label: "database", text: membership(&member, model) }),
    );
    facts
}

/// Lists the context of a problem: relevant facts, recent events and unproven causes.
fn circumstances(
    model: &Model,
    cluster: &ClusterState,
    report: &ServiceReport<'_>,
    found: &Diagnosis,
) -> Vec<LabelledText> {
    if !found.is_wrong && report.concerns.is_empty() {
        return Vec::new();
    }
    let around = Circumstances::of(&cluster.world, &cluster.facts, report.service, &report.attribution);
    let facts = labelled("facts", StyleRole::Text, around.all_facts());
    let events = labelled("recently", StyleRole::Dim, around.describe_events(model.now, false));
    [facts, events, labelled("possible", StyleRole::Dim, found.further_causes(false))].concat()
}

/// Describes the service's image: its pin or drift, the registry's badges, and the previous image.
fn image(model: &Model, cluster: &ClusterState, service: &Service) -> Vec<LabelledText> {
    let (world, group) = (&cluster.world, GroupKey::of(service));
    let mut facts = Vec::new();
    if let Some(drift) = drift::here(world, &group, service) {
        let (due, _) = apart(&drift.due, &drift.has);
        facts.push(LabelledText::new(
            "drift",
            StyleRole::Waiting,
            clean(&format!("pinned to {due} · {}", drift.describe())),
        ));
    }
    let pins = world.pins(&group).ok().flatten().map_or_default(pins::read);
    let is_pinned = facts.is_empty() && pins.effective(&group, service).is_some();
    let digest = digest_of(service.image()).map_or_default(|digest| format!("@{}", digest.short()));
    let text = dotted([
        (StyleRole::Text, clean(without_digest(service.image()))),
        (StyleRole::Dim, digest),
        (StyleRole::Dim, if is_pinned { "pinned" } else { "" }.to_owned()),
    ]);
    facts.push(LabelledText { label: "image", text });
    for badge in image_badges(service.image(), &cluster.facts) {
        facts.extend(
            badge.describe().map(|text| LabelledText::new("", StyleRole::Dim, format!("{}: {text}", badge.label()))),
        );
    }
    if let Some(pin) = world.managed(&group).and_then(|managed| managed.layout.pin(service)) {
        facts.push(LabelledText::new("", StyleRole::Dim, clean(&format!("the control plane pins {}", short(pin)))));
    }
    if let Some(replaced) = world.health(&service.id).and_then(|health| health.changed.as_ref()) {
        let (before, _) = apart(&replaced.from, service.image());
        let when = replaced.at.map_or_default(|at| format!(", replaced {}", ago_in_words(model, at)));
        facts.push(LabelledText::new("before", StyleRole::Dim, clean(&format!("{before}{when}"))));
    }
    facts
}

/// Describes the role and state of a database member, with the source and the age of that information.
pub(crate) fn membership(member: &Membership, model: &Model) -> StyledText {
    let status = match &member.trouble {
        Some(trouble) if !member.text.starts_with(trouble) => {
            (StyleRole::Waiting, format!("{}; {trouble}", member.text))
        }
        Some(_) => (StyleRole::Waiting, member.text.clone()),
        None => (StyleRole::Text, member.text.clone()),
    };
    vec![status, (StyleRole::Dim, format!(" · {}, {}", member.source_label(), ago_in_words(model, member.at)))]
}

/// The log at the end of the pane.
enum ShownLog<'a> {
    /// The output of a task before it failed.
    Failed(&'a Postmortem),
    Live(LiveLog<'a>),
}

impl<'a> ShownLog<'a> {
    fn of(model: &'a Model, world: &'a World, service: &'a Service, chosen: Option<&str>) -> Self {
        let tasks = live_tasks(world, service, chosen);
        if let Some(found) = failed_log(world, service).filter(|_| tasks.is_empty()) {
            return Self::Failed(found);
        }
        let running = world.running_tasks(&service.id).count();
        let is_sample = tasks.len() < running && tasks.iter().all(|task| Some(&*task.id) != chosen);
        let log = LiveLog::of(model, tasks.iter().map(|task| task.id.as_str()));
        Self::Live(log.titled(is_sample.then(|| format!("The log of {} of {running} tasks:", tasks.len()))))
    }

    fn wanted_lines(&self) -> usize {
        match self {
            Self::Failed(found) => found.output.len(),
            Self::Live(log) => log.wanted_lines(),
        }
    }

    fn add(&self, pane: &mut Pane<'_>, model: &Model, lines: usize) {
        let free = lines.saturating_sub(pane.lines.len());
        match self {
            Self::Failed(found) => add_failed_log(pane, model, found, free),
            Self::Live(_) if model.unused_for() >= FOLLOWED_FOR && free > 0 => {
                pane.paragraph(StyleRole::Dim, "The log is paused until you press a key.");
            }
            Self::Live(log) => log.add(pane, model, free),
        }
    }
}

/// Adds the last lines of a failed task's log. If a long stack trace would push the error out of view, starts at the
/// error instead. The error line is wrapped, never truncated.
fn add_failed_log(pane: &mut Pane<'_>, model: &Model, found: &Postmortem, free: usize) {
    let words = found.last_words.as_ref().ok().and_then(Option::as_ref);
    let main = words
        .and_then(|words| found.output.iter().rposition(|line| line.text.contains(words.excerpt[words.main].trim())));
    let mut lines = Vec::new();
    let mut first_of_error = usize::MAX;
    for (at, line) in found.output.iter().enumerate() {
        if Some(at) == main {
            first_of_error = lines.len();
            let pieces = wrapped(&line.text, pane.room.saturating_sub(TIME));
            lines.extend(pieces.into_iter().map(|text| OutputLine { text, ..line.clone() }));
        } else {
            lines.push(line.clone());
        }
    }
    let first = lines.len().saturating_sub(free).min(first_of_error);
    pane.output(lines.iter().skip(first).take(free), model.offset);
}
