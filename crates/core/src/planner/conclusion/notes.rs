//! The notes of a step, that is its effects besides the new image: restarts by node, downtime, the engine's
//! reaction to a failure, credentials, update order, and what a later rollback would do.

use std::collections::BTreeMap;
use std::time::Duration;

use super::runs_none;
use crate::finding::{Code, Finding};
use crate::history::evidence;
use crate::image::registry::{FactQuery, LookupError};
use crate::image::version_tags::VersionTags;
use crate::plan::{
    CredentialOrigin, CredentialPolicy, ImageStep, NoWayBack, Pace, PaceChoice, PaceMeans, PartChange, PlanKind,
    Remark, Step, TaskImpact, UpdateOrderOption, forbids_start_first,
};
use crate::planner::check::planned_update::one_shot;
use crate::planner::conclusion::duration::{batches, estimate, monitor_period};
use crate::planner::goal::image::{matches_target, tasks_for};
use crate::planner::order::precautions::pull;
use crate::planner::{Draft, Inputs};
use crate::reference::tag::constancy;
use crate::reference::{ImageRef, digest_of, short};
use crate::swarm::{EditableFields, FailureAction, PORTS, Service, ServiceMode, Task, TaskState, member_of};
use crate::text::size::size;
use crate::time::{age, span};
use crate::timeline::{RunVerdict, Workload};
use crate::world::World;

/// The place of the note on a delay: the notes before it, on restarts and downtime, are shown as a paragraph of their own.
const PLACE: usize = 2;

/// Gives the steps that were `planned` before any was blocked their notes, the most important first, their remarks and their times.
pub(super) fn annotate(input: &Inputs<'_>, draft: &mut Draft<'_>, planned: &[bool]) {
    let unknown = super::duration::of_unknown_length(input, draft);
    let mut steps = std::mem::take(&mut draft.steps);
    let last = steps.iter().rposition(|step| step.action.is_active());
    let delays: Vec<Option<RolloutDelay>> = steps.iter().map(|step| delay_of(input, draft, step)).collect();
    let total = delays.iter().flatten().map(|delay| delay.least).fold(Duration::ZERO, Duration::saturating_add);
    let mut builds = BTreeMap::new();
    for (at, step) in steps.iter_mut().enumerate().filter(|(at, _)| planned[*at]) {
        note_effects(input, draft, step, step.action.is_active() && Some(at) != last);
        if !step.action.is_active() {
            continue;
        }
        if let Some(delay) = &delays[at] {
            note_delay(step, delay, total);
        }
        if let Some(image) = step.image().filter(|_| !input.is_rollback()) {
            let note = builds.entry((image.from.image.clone(), image.to.image.clone()));
            if let Some(note) = note.or_insert_with_key(|(from, to)| build_note(input, draft, from, to)) {
                step.remark(Remark::fact(note.clone()));
            }
        }
        let service = input.service(step).map(|service| draft.subject(service));
        step.seconds = (!unknown.contains(&step.name)).then(|| estimate(step, service, input.world).as_secs());
        step.monitor_seconds = monitor_period(step, service, input.world).map(|time| time.as_secs());
    }
    draft.steps = steps;
}

fn note_effects(input: &Inputs<'_>, draft: &Draft<'_>, step: &mut Step, others_follow: bool) {
    let is_rollback = input.is_rollback();
    let is_jump = |finding: &Finding| finding.is(Code::MajorJump) && finding.services.contains(&step.name);
    let jumps = step.action.is_active() && !is_rollback && draft.findings.iter().any(is_jump);
    let Some(image) = step.image_mut() else { return };
    image.changes_data = (jumps && !image.keeps_image()) || image.no_way_back == Some(NoWayBack::Data);
    let image = image.clone();
    let Some(service) = input.world.services.get(&image.service) else { return };
    // The row of a deploy says what it does with a job or a periodic service.
    if step.expects.workload != Workload::Server {
        return;
    }
    if step.via().is_none() {
        note_rollout(input, draft, step, &image, service);
        note_undo(input, step, service, others_follow);
    }
    if let Err(why) = pull(input, step, service) {
        step.remark(Remark::fact(format!("the image is not pulled first: {why}")));
    }
    // In a pipeline it would come with every release.
    if !is_rollback && step.canary().is_none() && !image.keeps_image() && !input.deploys_file() {
        step.remarks.extend(unchecked_risk(draft.subject(service), step.effect.restarts, image.health_check));
    }
    // The release of a canary overwrites the previous spec, and tasks keep no copy of these.
    let changes = image.rewrite.iter().flat_map(|rewrite| &rewrite.changes);
    let outer = changes.filter(|change| [PORTS, "/Labels"].contains(&change.key.path.as_str()));
    if let Some(lost) = Some(PartChange::join(outer)).filter(|lost| !lost.is_empty() && step.canary().is_some()) {
        step.remark(Remark::risk(format!("after its canary, no later rollback can restore {lost}")));
    }
    // The rollback of a rollback is never automatic.
    if !is_rollback && others_follow && !step.is_job() && image.why_kept().is_some() && image.no_way_back.is_none() {
        let what = if image.rewrite.is_some() { "spec, even if another" } else { "image, even if a later" };
        step.remark(Remark::risk(format!("once it runs, it keeps the new {what} service fails")));
    }
}

fn note_rollout(input: &Inputs<'_>, draft: &Draft<'_>, step: &mut Step, image: &ImageStep, service: &Service) {
    let Some(target) = draft.targets.get(&service.id) else { return };
    let subject = draft.subject(service);
    let tasks = &*tasks_for(input, service, image);
    let policy = if image.rewrite.is_some() { &subject.policy } else { &service.policy };
    let keeps_start_first = policy.start_first && !input.switches_to_stop_first(service);
    let by_policy = keeps_start_first || input.switches_to_start_first(service);
    let starts_first = image.pace.map_or(by_policy, |pace| pace.start_first);
    let effect = step.effect;
    step.notes.push(tasks_note(input.world, subject, target, tasks, effect));
    if service.mode != ServiceMode::Replicated(0) && step.needs_settling() {
        step.notes.push(downtime_note(input, service, target, starts_first));
    }
    let end = if effect.restarts > 0 { one_shot::forecast(subject, tasks, effect.restarts) } else { None };
    let stops_all = effect.stays == 0 && batches(&subject.policy, effect.restarts) == 1 && !starts_first;
    // The cluster of a member goes on serving; a finding says if it cannot.
    let has_others = step.role().is_some() || step.labelled_members().any(|rule| rule.others().next().is_some());
    let serves_alone = !has_others && end.is_none() && !service.mode.is_job() && !runs_none(input.world, service);
    if input.options.rollback.all_at_once
        && let Some(pace) = image.pace
    {
        step.remark(Remark::fact(all_at_once_note(input, service, pace, effect)));
    } else if stops_all && serves_alone {
        step.remarks.push(Remark::risk("the service is down until a new task runs"));
    }
    let way_back = Pace::toward(subject, service.policy.orders(), PaceChoice::default());
    if let Some(pace) = way_back
        && !pace.start_first
        && subject.policy.start_first
        && starts_first
        && serves_alone
        && batches(&pace.policy(&service.policy), effect.restarts) == 1
    {
        step.remark(Remark::risk("a rollback would be stop-first, so the service would be down meanwhile"));
    }
    let is_temporary = image.pace.is_some_and(|pace| pace.by == PaceMeans::TemporaryPolicy);
    match image.pace.and_then(|pace| pace.note(&service.policy)) {
        Some(note) if is_temporary || !service.policy.delay.is_zero() => step.remark(Remark::fact(note)),
        note => step.notes.extend(note),
    }
    match end {
        Some(end) => step.remark(Remark::fact(end)),
        // The engine's rollback is off during a hold.
        None if step.canary().is_some() && service.policy.on_failure == FailureAction::Rollback => {}
        None => step.notes.extend(policy_note(subject, effect.restarts)),
    }
    if let Some(note) = order_note(input, service, by_policy) {
        step.remark(Remark::fact(note));
    }
    let is_usual = input.deploys_file()
        || (image.credentials == CredentialOrigin::Stored && input.options.sending != CredentialPolicy::Operator);
    match credentials_note(input, image) {
        Some(note) if !is_usual => step.remark(Remark::fact(note)),
        note => step.notes.extend(note),
    }
}

/// Notes what happens if a step fails.
fn note_undo(input: &Inputs<'_>, step: &mut Step, service: &Service, others_follow: bool) {
    if input.is_rollback() {
        let then = if others_follow { "the others still follow" } else { "the change stops and asks you" };
        return step.notes.push(format!("if it fails, {then}; nothing is rolled back automatically"));
    }
    if let Some(why) = step.image().and_then(|image| image.no_way_back) {
        let note = match why {
            NoWayBack::Data => {
                "cannot be undone: once a new task has started, pinnace keeps the new image, even if it fails"
            }
            NoWayBack::TagMoved => "if it fails, it keeps the digest: its tag alone would start another build",
        };
        return step.notes.push(note.to_owned());
    }
    if step.is_job() {
        return step.remark(Remark::risk("a job is never rolled back, even if it fails"));
    }
    if step.expects.was_failing {
        return step.remark(Remark::risk("it is already failing; if it still does afterwards, nothing is rolled back"));
    }
    let runs_again = input.world.timeline(service).has_finished();
    let is_restart = input.kind == PlanKind::Redeploy && step.image().is_some_and(|image| image.from == image.to);
    if (step.rewrite().is_some() || is_restart) && !runs_again {
        return step.notes.push("if it fails, pinnace restores its current spec".to_owned());
    }
    let from = service.image();
    let digest = digest_of(from).map(|digest| format!("@{}", digest.short())).unwrap_or_default();
    let past = evidence(input.world, input.group, service, from);
    let doubt = if past.has_failed() {
        format!(", which failed in {}", member_of(service))
    } else if past.verdict == RunVerdict::NotKnown {
        format!(", not known to have run in {}", member_of(service))
    } else if digest.is_empty() && !ImageRef::parse(from).is_ok_and(|from| from.is_id()) {
        ", tag only: it may be another image then".to_owned()
    } else {
        String::new()
    };
    let rerun = if runs_again { ", which runs the old job again" } else { "" };
    let note = format!("if it fails, pinnace rolls back to {}{digest}{doubt}{rerun}", short(from));
    if runs_again || past.has_failed() {
        step.remark(Remark::risk(note));
    } else {
        step.notes.push(note);
    }
    if Pace::of(service, PaceChoice::default()).is_some_and(|pace| pace.by != PaceMeans::UpdatePolicy) {
        let note = "that rollback goes by its rollback policy, which may stand in for its update policy meanwhile";
        step.notes.push(note.to_owned());
    }
}

/// Says what it costs to replace all tasks at once.
fn all_at_once_note(input: &Inputs<'_>, service: &Service, pace: Pace, effect: TaskImpact) -> String {
    let running = input.world.health(&service.id).map_or(0, |health| health.running);
    match (running.saturating_sub(effect.stays), effect.stays) {
        _ if !pace.all_at_once => "not all at once: it is a database".to_owned(),
        (0, _) => "all at once costs nothing: none of those tasks runs".to_owned(),
        (going, _) if pace.start_first => {
            format!("all at once needs room for {going} more until the old tasks have stopped")
        }
        (_, 0) => "all at once: the service is down until the restored tasks run".to_owned(),
        (_, stays) => format!("all at once: only {stays} of {running} run until the restored tasks do"),
    }
}

/// Describes which tasks restart, and which stay because they already match the target.
fn tasks_note(world: &World, service: &Service, target: &EditableFields, all: &[Task], effect: TaskImpact) -> String {
    let tasks = all.iter().filter(|task| task.desired == TaskState::Running);
    let (stay, go): (Vec<&Task>, Vec<&Task>) =
        tasks.partition(|task| task.state == TaskState::Running && matches_target(task, service, target));
    let hosts = |tasks: &[&Task]| {
        let nodes = tasks.iter().filter_map(|task| world.nodes.get(task.node.as_ref()?));
        let mut names: Vec<&str> = nodes.map(|node| node.hostname.as_str()).collect();
        names.sort_unstable();
        names.dedup();
        match names.len() {
            0 => String::new(),
            1..=3 => format!(" on {}", names.join(", ")),
            many => format!(" on {many} nodes"),
        }
    };
    let told = |count: u64, one: &str, many: &str| format!("{count} {}", if count == 1 { one } else { many });
    if effect.restarts == 0 && effect.stays == 0 {
        return "no task runs: nothing restarts".to_owned();
    }
    if runs_none(world, service) {
        return format!("{}, none was running", told(effect.restarts, "task starts", "tasks start"));
    }
    // Between two tries of a crash loop some tasks have no node: the others would read as all of them.
    let on = if go.len() as u64 == effect.restarts { hosts(&go) } else { String::new() };
    // The new ones may start elsewhere.
    let on = if on.is_empty() { on } else { format!(" (now{on})") };
    let mut note = format!("{}{}{on}", effect.at_most(), told(effect.restarts, "task restarts", "tasks restart"));
    if effect.stays > 0 {
        note = format!("{note}, {}{}", told(effect.stays, "stays", "stay"), hosts(&stay));
    }
    note
}

fn downtime_note(input: &Inputs<'_>, service: &Service, target: &EditableFields, starts_first: bool) -> String {
    if starts_first {
        return "old tasks stop after new ones are running".to_owned();
    }
    let image = ImageRef::parse(&target.image).ok();
    let pull = match image.and_then(|image| input.facts.image_size(&image, image.digest.as_ref()?)) {
        Some(bytes) => format!("a pull of ≤ {}, unless cached", size(bytes)),
        None => "a pull, unless cached".to_owned(),
    };
    if runs_none(input.world, service) {
        return format!("starts after {pull}");
    }
    let stop = age(service.stop_grace);
    let took = input.world.task_log(&service.id).last_start.filter(|took| took.as_secs() > 0);
    let took = took.map(|took| format!(", last time {}", age(took))).unwrap_or_default();
    let of = if service.mode == ServiceMode::Replicated(1) { "" } else { " of each task" };
    format!("downtime{of}: a stop of ≤ {stop}, {pull}, and the start{took}")
}

/// Describes the effect of start-first on the service, or the reason why it is not possible.
fn order_note(input: &Inputs<'_>, service: &Service, starts_first: bool) -> Option<String> {
    if input.options.replacing == UpdateOrderOption::StopFirst && service.policy.start_first {
        let note = if starts_first {
            "stays start-first: its tasks cannot clash"
        } else if service.policy.on_failure == FailureAction::Rollback {
            "stop-first stays in its update policy, unless Docker rolls back automatically: that restores start-first"
        } else {
            "stop-first stays in its update policy, also if pinnace rolls back"
        };
        return Some(note.to_owned());
    }
    if input.options.replacing != UpdateOrderOption::StartFirst || service.policy.start_first {
        return None;
    }
    Some(match forbids_start_first(service) {
        Some(why) if !starts_first => format!("stays stop-first: {why}"),
        _ => "start-first stays in its update policy; a rollback restores the policy".to_owned(),
    })
}

fn credentials_note(input: &Inputs<'_>, step: &ImageStep) -> Option<String> {
    let target = &step.to.image;
    let to = ImageRef::parse(target).ok()?.host;
    let mine = input.facts.login(&to).known().copied().unwrap_or(false);
    let moves = ImageRef::parse(&step.from.image).is_ok_and(|from| from.host != to);
    match step.credentials {
        CredentialOrigin::Operator => Some(format!("credentials: yours for {to} replace any that the service has")),
        CredentialOrigin::Previous => Some(format!("credentials: those of the previous spec, for {to}")),
        CredentialOrigin::Stored if input.options.sending == CredentialPolicy::Operator && !mine => {
            Some(format!("credentials: you have none for {to}; any that the service has stay"))
        }
        CredentialOrigin::Stored if input.is_rollback() => None,
        CredentialOrigin::Stored if mine => {
            Some(format!("credentials: any that the service has; yours for {to} can be sent instead"))
        }
        CredentialOrigin::Stored if moves && input.facts.image(target).failed() != Some(&LookupError::ImageId) => {
            Some(format!("credentials: none known for {to}, neither here nor in the service"))
        }
        CredentialOrigin::Stored => None,
    }
}

/// Notes the update delay of a service, and the time that it and the whole change take.
fn note_delay(step: &mut Step, &RolloutDelay { each, waits, least }: &RolloutDelay, total: Duration) {
    let all = if total > least { format!(", the whole change {} or more", span(total)) } else { String::new() };
    let effect = match waits {
        0 => ": Docker watches the new tasks that long, and none waits for it".to_owned(),
        1 => format!(": this takes {} or more{all}", span(least)),
        _ => format!(", {waits} times: this takes {} or more{all}", span(least)),
    };
    let kind = if step.image().is_some_and(|image| image.pace.is_some()) { "rollback" } else { "update" };
    let note = format!("{kind} delay of {}{effect}", span(each));
    if waits > 0 {
        step.remarks.push(Remark::fact(&note));
    }
    step.notes.insert(PLACE.min(step.notes.len()), note);
}

fn delay_of(input: &Inputs<'_>, draft: &Draft<'_>, step: &Step) -> Option<RolloutDelay> {
    let service = draft.subject(input.world.services.get(&step.image()?.service)?);
    let policy = &service.policy;
    let batches = batches(policy, step.effect.restarts);
    // A change does not wait for the delay after the last batch. The end of a one-shot cuts the monitor time short.
    let waits = batches.saturating_sub(1);
    let is_one_shot = input.world.timeline(service).has_finished();
    let monitor = if is_one_shot { Duration::ZERO } else { policy.monitor };
    let least = policy.delay.saturating_mul(waits).saturating_add(monitor);
    let is_delayed = step.action.is_active() && batches > 0 && !policy.delay.is_zero();
    is_delayed.then_some(RolloutDelay { each: policy.delay, waits, least })
}

/// Describes what the engine does on a failure, and when that is dangerous. Of the tasks, so many restart.
fn policy_note(service: &Service, restarts: u64) -> Option<String> {
    let policy = &service.policy;
    let count = match service.mode {
        ServiceMode::Replicated(0) | ServiceMode::ReplicatedJob(_) | ServiceMode::GlobalJob => return None,
        ServiceMode::Replicated(count) => count,
        _ => service.desired.unwrap_or(2).max(restarts),
    };
    let own = if policy.explicit { "" } else { " (the default)" };
    let on_failure = match policy.on_failure {
        FailureAction::Rollback => "rolls back automatically".to_owned(),
        FailureAction::Pause => "pauses".to_owned(),
        FailureAction::Continue => "continues with the others".to_owned(),
        FailureAction::Other(ref other) => other.clone(),
    };
    if count == 1 {
        return Some(format!("on failure Docker {on_failure}{own}"));
    }
    let at_once = match policy.parallelism {
        0 => "all at once".to_owned(),
        1 => "one at a time".to_owned(),
        some => format!("{some} at a time"),
    };
    let late = lost_unnoticed(service, restarts)
        .map(|lost| format!("; unless the image has a health check, {lost} of {count} may be down by then"))
        .unwrap_or_default();
    Some(format!("{at_once}; on failure Docker {on_failure}{own}{late}"))
}

/// Returns how many tasks a bad image without a health check can take down before the engine reacts; `None` if only the first ones.
fn lost_unnoticed(service: &Service, restarts: u64) -> Option<u64> {
    let policy = &service.policy;
    // The engine stops the next task as soon as the new one runs, whatever the monitor time (observed on
    // Docker Engine 20.10).
    let is_late = policy.parallelism > 0
        && restarts > policy.parallelism
        && policy.delay.is_zero()
        && service.health_start.is_none()
        && !policy.start_first
        && matches!(policy.on_failure, FailureAction::Pause | FailureAction::Rollback);
    is_late.then(|| (2 * policy.parallelism).min(restarts))
}

/// Returns the risk of a new image that nothing checks. `health_check` is `None` if it is not known whether the image has one.
fn unchecked_risk(service: &Service, restarts: u64, health_check: Option<bool>) -> Option<Remark> {
    if health_check == Some(true) || service.mode.is_job() {
        return None;
    }
    let lost = lost_unnoticed(service, restarts)?;
    let known = if health_check.is_none() { " known" } else { "" };
    Some(Remark::risk(format!(
        "no health check{known}: a bad image can stop {lost} of {restarts} tasks before Docker notices"
    )))
}

struct RolloutDelay {
    /// The wait after each batch of tasks.
    each: Duration,
    /// How often the change waits for it.
    waits: u32,
    /// The time that the rollout takes without any pull, stop or start.
    least: Duration,
}

/// Remarks on a new tag that is the same image, and on the versions behind a tag that has moved.
fn build_note(input: &Inputs<'_>, draft: &mut Draft<'_>, from: &str, to: &str) -> Option<String> {
    let (from, to) = (ImageRef::parse(from).ok()?, ImageRef::parse(to).ok()?);
    let (old_tag, tag) = (from.tag.as_ref()?, to.tag.as_ref()?);
    let (old, new) = (from.digest.as_ref()?, input.facts.digest(&to.text)?);
    if *old == new {
        return (old_tag != tag).then(|| format!("`{tag}` is the same image as `{old_tag}`: only the name changes"));
    }
    let is_served = input.facts.image(to.without_digest()).known().is_some();
    if from.without_digest() != to.without_digest() || !constancy(tag).floats() || !is_served {
        return None;
    }
    draft.want(input, FactQuery::Tags(to.repository().to_owned()));
    let versions = VersionTags::of(&to, &input.facts.tags(to.repository()).known()?.names);
    draft.want_all(input, versions.queries(old, &new, input.facts));
    versions.describe(old, &new, input.facts)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::{Goal, PlanOptions, RedeployImage, Scope};
    use crate::planner::plan;
    use crate::sample;
    use crate::swarm::{GroupKey, UpdatePolicy};
    use crate::time::Time;
    use crate::world::{Observation, World};

    #[test]
    fn no_more_tasks_may_be_down_than_restart() {
        let policy = UpdatePolicy { parallelism: 1, on_failure: FailureAction::Pause, ..UpdatePolicy::default() };
        let service = Service { mode: ServiceMode::Replicated(3), policy, ..sample::service("web", "r/web:1") };
        for (restarts, expected) in [(3, Some("2 of 3 may be down by then")), (2, Some("2 of 3")), (1, None)] {
            let note = policy_note(&service, restarts).unwrap();
            assert_eq!(note.contains("may be down"), expected.is_some(), "{note}");
            assert!(note.contains(expected.unwrap_or_default()), "{note}");
        }
    }

    #[test]
    fn the_time_of_a_start_has_no_wait_for_a_node_in_it() {
        let web = sample::service("web", "r/web:1");
        let mut world = World::default();
        world.apply(Observation::Services(vec![web.clone()]), sample::NOW);
        let goal = Goal::Redeploy { group: GroupKey::of(&web), scope: Scope::Group, by: RedeployImage::Same };
        let mut away = |state, seconds_ago| {
            let created = Some(Time(sample::NOW.0 - 600_000));
            let task = Task { created, ..sample::task("1", &web, "a", state, seconds_ago) };
            world.apply(Observation::Running { of: None, tasks: vec![task] }, sample::NOW);
            let facts = sample::unanswered(&["r/web:1"]);
            let step = plan(&goal, &PlanOptions::default(), &world, &facts, sample::NOW).plan.steps.remove(0);
            step.notes.into_iter().find(|note| note.starts_with("downtime")).unwrap_or_default()
        };
        // It may have been pending for most of the ten minutes since its creation.
        assert_eq!(away(TaskState::Running, 5), "downtime: a stop of ≤ 10s, a pull, unless cached, and the start");
        away(TaskState::Starting, 42);
        assert!(away(TaskState::Running, 5).ends_with("and the start, last time 37s"));
    }
}
