//! Judges whether a service's images and revisions worked.
//!
//! A *clue* is one sign of success or failure, such as a task that stayed up or a change that failed. This module
//! gathers clues from tasks, the journal and releases, and `Evidence::weigh` turns them into a verdict. Start at
//! [`evidence`].
//!
//! - `journal.rs` reads clues from changes and recorded deploys.
//! - `members.rs` corrects the clues for database members.
//! - `outages.rs` excuses failures that a dependency caused.
//! - `revisions.rs` lists a service's revisions with their verdicts.
//! - `rolled_back.rs` and `replaced.rs` find the images that were rejected in one service.
//! - `failed_builds.rs` joins the failures of all services that use a repository.
//! - `provenance.rs` checks whether anything besides the journal confirms an image.

mod failed_builds;
mod journal;
mod members;
mod outages;
mod provenance;
mod replaced;
pub(super) mod revisions;
mod rolled_back;

pub use failed_builds::FailedBuilds;
pub(crate) use members::fails_since_new_image;
pub(crate) use outages::Outages;
pub(crate) use provenance::{claimed_by, is_known_beside_journal};
pub(crate) use replaced::was_replaced_by_choice;
pub use rolled_back::{Reversal, RolledBack};

use super::CandidateSource;
use crate::history::past::{Deploy, Past, Template};
use crate::reference::same;
use crate::swarm::{GroupKey, GroupKind, HealthState, Service, UpdateState};
use crate::timeline::limits::SETTLED;
use crate::timeline::{Clue, Evidence, RunVerdict};
use crate::world::World;

struct Clues<'a> {
    past: &'a Past<'a>,
    image: &'a str,
    found: Vec<Clue>,
}

impl Clues<'_> {
    /// Adds a failure clue for each earlier deploy that satisfies `is_meant`, has no tasks left, and was paused
    /// according to Docker's events. Docker pauses a rollout when a task fails.
    fn add_paused_rollouts(&mut self, is_meant: impl Fn(&Deploy<'_>) -> bool) {
        for deploy in self.past.deploys[1..].iter().filter(|deploy| is_meant(deploy)) {
            let is_forgotten = deploy.change.is_none() && deploy.tasks().next().is_none();
            if is_forgotten && deploy.rollout == Some(&UpdateState::Paused) {
                self.found.push(Clue::failed_change(Some(deploy.at)));
            }
        }
    }

    /// Drops the failures that have another explanation, such as an outage of a dependency.
    fn excuse(&mut self) {
        if self.found.iter().any(Clue::is_failure) {
            let outages = Outages::in_past(self.past);
            let until = self.excused_until();
            self.found
                .retain(|clue| !clue.is_failure() || clue.at.is_none_or(|at| Some(at) > until && !outages.explain(at)));
        }
    }
}

/// Returns the evidence on whether an image worked in a service, with any task template. The image is matched by
/// reference or digest.
pub fn evidence(world: &World, service: &Service, image: &str) -> Evidence {
    of_image(&Past::of(world, service), image)
}

pub(super) fn of_image(past: &Past<'_>, image: &str) -> Evidence {
    let Past { world, ref group, service, .. } = *past;
    let mut clues = Clues { past, image, found: Vec::new() };
    let timeline = world.timeline(service);
    let mut listed = timeline.clues();
    listed.retain(|(task, _)| same(image, &task.image));
    let remembered = world.task_log(&service.id).remembered.iter().filter(|known| same(image, &known.image));
    clues.found.extend(listed.iter().map(|(_, clue)| *clue).chain(remembered.map(|known| known.clue)));
    if clues.found.is_empty() {
        clues.add_paused_rollouts(|deploy| {
            same(image, deploy.image) && deploy.images().is_some() && deploy.edits.is_empty()
        });
    }
    let edited = clues.edited_since();
    clues.found.retain(|clue| clue.concerns_image() && !(clue.is_failure() && edited.is_some() && clue.at >= edited));
    clues.excuse();
    // The tasks of a healthy service may not have been read.
    if same(image, service.image()) && has_settled(world, service) {
        clues.found.push(Clue::seen(world.heard));
    }
    clues.add_journal_of_image(&timeline);
    let released =
        world.releases(group).worked(&service.name).find(|(_, spec)| same(image, &spec.editable_fields.image));
    clues.found.extend(released.map(|(release, _)| Clue::seen(release.reached)));
    let has_crashed = world.releases(group).crashed(&service.name).any(|spec| same(image, &spec.editable_fields.image));
    if has_crashed && released.is_none() && !same(image, service.image()) {
        // A crash mark overrides earlier clues, because it is removed when the spec is seen working again.
        clues.found.push(Clue::failed_change(world.heard));
    }
    clues.doubt_health_check();
    let in_sibling = clues.found.is_empty() && runs_in_sibling(world, group, service, image);
    clues.found.extend(in_sibling.then_some(Clue::seen(None)));
    Evidence { in_sibling, ..Evidence::weigh(&clues.found) }
}

/// Returns the evidence on whether the revision `past.copies[copy]` worked. The caller passes the clues from that
/// revision's tasks in `found`. The journal is consulted only if the tasks give no clue.
pub(super) fn of_revision(past: &Past<'_>, copy: usize, found: Vec<Clue>) -> Evidence {
    let Past { world, ref group, service, .. } = *past;
    let revision = &past.copies[copy].revision;
    if revision.source != CandidateSource::Now
        && world.releases(group).crashed(&service.name).any(|spec| revision.is_in(spec))
    {
        return Evidence::weigh(&[Clue::failed_change(None)]);
    }
    let image = &revision.editable_fields.image;
    let mut clues = Clues { past, image, found };
    let remembered = world.task_log(&service.id).remembered.iter();
    let remembered =
        remembered.filter(|known| known.template.as_deref() == Some(&revision.text) && same(image, &known.image));
    clues.found.extend(remembered.map(|known| known.clue));
    if clues.found.is_empty() {
        clues.add_paused_rollouts(|deploy| deploy.template == Template::Copy(copy));
    }
    clues.excuse();
    if clues.found.is_empty() && revision.source != CandidateSource::Now {
        clues.add_journal_of_revision(revision);
        if clues.found.is_empty() && !same(image, service.image()) && of_image(past, image).has_failed() {
            clues.found.push(Clue::failed_change(None));
        }
    }
    let released = world.releases(group).worked(&service.name).find(|(_, spec)| revision.is_in(spec));
    if let Some((release, _)) = released.filter(|_| revision.source != CandidateSource::Now) {
        clues.found.push(Clue::seen(release.reached));
    }
    clues.doubt_health_check();
    Evidence::weigh(&clues.found)
}

/// True if another instance of the same database is healthy with this image. That counts as evidence because all
/// instances run the same program on copies of the same data.
fn runs_in_sibling(world: &World, group: &GroupKey, service: &Service, image: &str) -> bool {
    let mut others = world.members(group).filter(|other| other.id != service.id && same(image, other.image()));
    group.kind == GroupKind::Database && others.any(|other| has_settled(world, other))
}

fn has_settled(world: &World, service: &Service) -> bool {
    world.works_since(service, world.heard.unwrap_or_default().before(SETTLED))
}

fn is_well(world: &World, service: &Service) -> bool {
    matches!(world.health(&service.id).map(|health| health.state), Some(HealthState::Ok | HealthState::Finished))
}

/// True if the image is proven to have worked in this service itself, not just in another instance of its database.
pub(crate) fn ran_here(world: &World, service: &Service, text: &str) -> bool {
    let past = evidence(world, service, text);
    // Another instance has its own data, so an image that works there may still fail here.
    past.verdict == RunVerdict::Ran && !past.in_sibling
}

/// True if the image is known to have failed in the service, and has not worked there since.
pub fn failed_here(world: &World, service: &Service, image: &str) -> bool {
    evidence(world, service, image).has_failed()
}

/// Returns the image that last worked in a service: the current image if the service is healthy, or else the newest
/// image that is proven to have worked.
///
/// Without such proof, returns the newest image that is not known to have failed, so that the checks that compare
/// versions still run.
pub(crate) fn last_healthy(world: &World, service: &Service) -> Option<String> {
    if is_well(world, service) {
        return Some(service.image().to_owned());
    }
    // If the service is stopped or its node is down, the image in the current spec is the best evidence.
    let state = world.health(&service.id).map(|health| health.state);
    let rests = matches!(state, Some(HealthState::Stopped | HealthState::NodeDown | HealthState::Unknown));
    let past = Past::of(world, service);
    let mut unproven = None;
    for (at, deploy) in past.images().into_iter().enumerate() {
        let evidence = of_image(&past, deploy.image);
        if evidence.is_good() && !evidence.in_sibling {
            return Some(deploy.image.to_owned());
        }
        if !evidence.has_failed() && !evidence.was_missing && (at > 0 || rests) {
            unproven.get_or_insert(deploy.image);
        }
    }
    unproven.map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::change::ChangeState;
    use crate::plan::StepState;
    use crate::sample;
    use crate::swarm::{ServiceMode, Task, TaskState};
    use crate::time::Time;
    use crate::world::Observation;

    fn world(service: &Service, tasks: Vec<Task>) -> World {
        let mut world = World::default();
        world.apply(Observation::Nodes(vec![sample::node("a")]), sample::NOW);
        world.apply(Observation::Services(vec![service.clone()]), sample::NOW);
        world.apply(Observation::Tasks { service: service.id.clone(), tasks }, sample::NOW);
        world
    }

    fn task(id: &str, service: &Service, image: &str, state: TaskState, ago: i64) -> Task {
        Task { image: image.into(), ..sample::task(id, service, "a", state, ago) }
    }

    #[test]
    fn the_last_that_ran_well() {
        let mut service = sample::service("web", "r/web:bad");
        let healthy = |service: &Service, tasks| last_healthy(&world(service, tasks), service);
        let failed = |ago| task("f", &service, "r/web:bad", TaskState::Rejected, ago);
        let old = |image: &str, ago| task(image, &service, image, TaskState::Shutdown, ago);
        let ran = healthy(&service, vec![failed(1), old("r/web:1", 500), old("r/web:0", 900)]);
        assert_eq!(ran.as_deref(), Some("r/web:1"), "not the spec's, which never started");
        assert_eq!(healthy(&service, vec![failed(1)]), None);
        let running = task("r", &service, "r/web:bad", TaskState::Running, 500);
        assert_eq!(healthy(&service, vec![running]).as_deref(), Some("r/web:bad"), "it is well");
        let tasks = vec![failed(1)];
        service.previous = Some(sample::editable_fields("r/web:1"));
        assert_eq!(healthy(&service, tasks).as_deref(), Some("r/web:1"));
    }

    /// Returns the evidence that these tasks give about their image, in a service that has moved on to another image.
    fn past(tasks: Vec<Task>) -> Evidence {
        let service = sample::service("web", "r/web:now");
        evidence(&world(&service, tasks), &service, "r/web:x")
    }

    /// Returns a task that lived for `seconds` and ended ten minutes ago.
    fn lived(state: TaskState, seconds: i64, error: &str) -> Task {
        let service = sample::service("web", "r/web:now");
        let end = 600;
        Task {
            created: Some(Time(sample::NOW.0 - (end + seconds) * 1000)),
            error: error.into(),
            exit_code: Some(0),
            desired: TaskState::Shutdown,
            ..task(&format!("{state}{seconds}{error}"), &service, "r/web:x", state, end)
        }
    }

    #[test]
    fn a_task_that_was_shut_down_proves_a_run_only_by_its_lifetime() {
        use RunVerdict::{FailedHere, NotKnown, Ran};
        let exited = "task: non-zero exit (3)";
        // A task may wait for 5 s of restart delay and 10 s of stop grace period before it starts.
        for (tasks, verdict, failed_last) in [
            (vec![], NotKnown, false),
            (vec![lived(TaskState::Shutdown, 4, "")], NotKnown, false),
            (vec![lived(TaskState::Shutdown, 314, "")], NotKnown, false),
            (vec![lived(TaskState::Shutdown, 315, "")], Ran, false),
            (vec![lived(TaskState::Shutdown, 9999, "No such image")], NotKnown, false),
            (vec![Task { exit_code: None, ..lived(TaskState::Shutdown, 9999, "") }], NotKnown, false),
            (vec![lived(TaskState::Failed, 4, exited)], FailedHere, false),
            (vec![lived(TaskState::Failed, 9999, exited)], Ran, false),
            (
                vec![lived(TaskState::Failed, 9999, "task: non-zero exit (137): dockerexec: unhealthy container")],
                FailedHere,
                false,
            ),
            (vec![lived(TaskState::Failed, 9999, "starting container failed: no such file")], FailedHere, false),
            (vec![lived(TaskState::Failed, 4, "starting container failed: Address already in use")], NotKnown, false),
            (vec![lived(TaskState::Rejected, 4, "assigned node no longer meets constraints")], NotKnown, false),
            (vec![lived(TaskState::Rejected, 4, "No such image")], FailedHere, false),
            // The node cancelled the start, which is no evidence about the image.
            (
                vec![lived(TaskState::Rejected, 4, "rpc error: code = Canceled desc = context canceled")],
                NotKnown,
                false,
            ),
            (vec![lived(TaskState::Failed, 4, exited), lived(TaskState::Shutdown, 40, "")], FailedHere, false),
            (vec![lived(TaskState::Failed, 4, exited), lived(TaskState::Shutdown, 999, "")], Ran, false),
        ] {
            let found = past(tasks.clone());
            assert_eq!((found.verdict, found.failed_last), (verdict, failed_last), "{tasks:?}");
        }
        let mut late = lived(TaskState::Failed, 4, exited);
        (late.created, late.since) = (Some(Time(sample::NOW.0 - 64_000)), Some(Time(sample::NOW.0 - 60_000)));
        let found = past(vec![lived(TaskState::Shutdown, 999, ""), late]);
        assert_eq!((found.verdict, found.failed_last), (Ran, true), "it ran, and then it did not");
        assert!(found.has_failed() && !found.is_good());
    }

    #[test]
    fn what_was_seen_running_ran_after_the_engine_forgot_it() {
        let service = sample::service("web", "r/web:x");
        let up = |ago| task("up", &service, "r/web:x", TaskState::Running, ago);
        for (ago, verdict) in [(9, RunVerdict::NotKnown), (10, RunVerdict::Ran)] {
            let mut world = world(&service, vec![up(ago)]);
            let mut next = sample::service("web", "r/web:now");
            next.running = Some(0);
            world.apply(Observation::Services(vec![next.clone()]), sample::NOW);
            let failed = task("f", &next, "r/web:now", TaskState::Rejected, 1);
            world.apply(Observation::Tasks { service: next.id.clone(), tasks: vec![failed] }, sample::NOW);
            let found = evidence(&world, &next, "r/web:x");
            assert_eq!(found.verdict, verdict, "seen for {ago} s");
        }
    }

    fn changed(world: &mut World, service: &Service, seq: u64, to: &str, state: StepState) {
        use crate::change::ChangeRecord;
        use crate::journal::{ChangeTicket, TicketContent};
        use crate::plan::{ImageStep, Plan, PlanKind, SpecImage, Step, StepAction, StepKind, TaskImpact};
        let group = GroupKey::of(service);
        let over = if state == StepState::Done { ChangeState::Done } else { ChangeState::Failed };
        let image =
            ImageStep::new(service.id.clone(), SpecImage::new("r/web:from"), SpecImage::new(to), service.rest.clone());
        let effect = TaskImpact { restarts: 1, ..TaskImpact::default() };
        let unit = Step { effect, ..Step::new(&service.name, StepAction::Update, StepKind::Image(image)) };
        let plan =
            Plan { parent: seq - 1, steps: vec![unit], ..Plan::empty(group.clone(), PlanKind::Pin, sample::NOW) };
        let change = format!("change-{seq}");
        let ticket = ChangeTicket {
            config: change.clone(),
            index: 1,
            seq,
            v: 1,
            change: change.clone().into(),
            group_hash: group.hash(),
            labels: TicketContent {
                group: group.to_string(),
                beat: 1,
                state: over,
                units: vec![state],
                ..TicketContent::default()
            },
            ..ChangeTicket::default()
        };
        world.apply(Observation::ChangeTicket(Box::new(ticket)), sample::NOW);
        let record = ChangeRecord { v: 1, change: change.clone().into(), plan, extra: serde_json::Map::new() };
        world.apply(Observation::Record { change: change.into(), record: Some(Box::new(record)) }, sample::NOW);
    }

    #[test]
    fn what_did_well_later_has_not_failed() {
        let service = sample::service("web", "r/web:bad");
        let mut world = world(&service, vec![task("f", &service, "r/web:bad", TaskState::Rejected, 1)]);
        changed(&mut world, &service, 1, "r/web:x", StepState::RolledBack);
        assert!(failed_here(&world, &service, "r/web:x") && !ran_here(&world, &service, "r/web:x"));
        changed(&mut world, &service, 2, "r/web:x", StepState::Done);
        assert!(!failed_here(&world, &service, "r/web:x") && ran_here(&world, &service, "r/web:x"));
        changed(&mut world, &service, 3, "r/web:x", StepState::Failed);
        assert!(failed_here(&world, &service, "r/web:x"), "the newest word counts");
    }

    #[test]
    fn what_was_only_written_did_not_run() {
        let mut service = sample::service("pg", "r/pg:17");
        service.previous = Some(sample::editable_fields("r/pg:18"));
        let ran = |service: &Service, tasks, text: &str| ran_here(&world(service, tasks), service, text);
        assert!(!ran(&service, vec![], "r/pg:18"), "the engine's previous spec is no proof");
        let waits = task("w", &service, "r/pg:17", TaskState::Pending, 5);
        assert!(!ran(&service, vec![waits], "r/pg:17"), "nor is the spec of what never started");
        // An image in a crash loop runs briefly but does not work, and scaling to 0 does not change that verdict.
        let ends = |ago| task(&format!("e{ago}"), &service, "r/pg:17", TaskState::Failed, ago);
        let old = task("o", &service, "r/pg:16", TaskState::Shutdown, 900);
        let loops =
            vec![ends(50), ends(40), ends(30), task("n", &service, "r/pg:17", TaskState::Running, 1), old.clone()];
        assert_eq!(last_healthy(&world(&service, loops), &service).as_deref(), Some("r/pg:16"));
        let tasks = vec![ends(50), old];
        service.mode = crate::swarm::ServiceMode::Replicated(0);
        let stopped = world(&service, tasks);
        assert_eq!(last_healthy(&stopped, &service).as_deref(), Some("r/pg:16"));
    }

    #[test]
    fn an_instance_of_the_same_database_is_proof_and_another_service_of_a_stack_is_not() {
        for (label, verdict) in [(crate::swarm::DATABASE, RunVerdict::Ran), (crate::swarm::STACK, RunVerdict::NotKnown)]
        {
            let of = |name: &str, image: &str| {
                let mut service = sample::service(name, image);
                service.labels.insert(label.to_owned(), "g".to_owned());
                service
            };
            let (bad, good) = (of("one", "r/web:bad"), of("two", "r/web:x"));
            let mut world = World::default();
            world.apply(Observation::Nodes(vec![sample::node("a")]), sample::NOW);
            world.apply(Observation::Services(vec![bad.clone(), good.clone()]), sample::NOW);
            let failed = task("f", &bad, "r/web:bad", TaskState::Rejected, 1);
            world.apply(Observation::Tasks { service: bad.id.clone(), tasks: vec![failed.clone()] }, sample::NOW);
            let up = task("up", &good, "r/web:x", TaskState::Running, 500);
            world.apply(Observation::Tasks { service: good.id.clone(), tasks: vec![up] }, sample::NOW);
            let group = GroupKey::of(&bad);
            let found = evidence(&world, &bad, "r/web:x");
            assert_eq!((found.verdict, found.in_sibling), (verdict, verdict == RunVerdict::Ran), "{group}");
            // A failure in the service itself outweighs a success in another instance.
            let here = Task { image: "r/web:x".into(), ..failed };
            world.apply(Observation::Tasks { service: bad.id.clone(), tasks: vec![here] }, sample::NOW);
            assert_eq!(evidence(&world, &bad, "r/web:x").verdict, RunVerdict::FailedHere);
        }
    }

    #[test]
    fn a_short_run_after_a_long_one_does_not_hide_the_failures_between() {
        let service = sample::service("web", "r/web:x");
        let up = |ago: i64| task("up", &service, "r/web:x", TaskState::Running, ago);
        let mut world = World::default();
        world.apply(Observation::Nodes(vec![sample::node("a")]), sample::NOW);
        world.apply(Observation::Services(vec![service.clone()]), sample::NOW);
        // The image ran for three days, and has been in a crash loop for the last few minutes.
        let later = |seconds: i64| Time(sample::NOW.0 + seconds * 1000);
        world.apply(Observation::Tasks { service: service.id.clone(), tasks: vec![up(3 * 86_400)] }, sample::NOW);
        let failed = Task { since: Some(later(300)), ..task("f", &service, "r/web:x", TaskState::Failed, 0) };
        let short = Task { id: "s".into(), since: Some(later(340)), ..up(0) };
        world.apply(Observation::Tasks { service: service.id.clone(), tasks: vec![failed.clone(), short] }, later(360));
        let mut next = sample::service("web", "r/web:now");
        next.running = Some(0);
        world.apply(Observation::Services(vec![next.clone()]), later(361));
        let bad = Task { image: "r/web:now".into(), ..failed.clone() };
        world.apply(Observation::Tasks { service: next.id.clone(), tasks: vec![failed, bad] }, later(362));
        let found = evidence(&world, &next, "r/web:x");
        assert_eq!((found.verdict, found.failed_last), (RunVerdict::Ran, true));
    }

    #[test]
    fn a_change_of_a_service_without_tasks_proves_nothing() {
        let service = sample::service("web", "r/web:now");
        let group = GroupKey::of(&service);
        let mut world = world(&service, vec![task("f", &service, "r/web:now", TaskState::Rejected, 1)]);
        changed(&mut world, &service, 1, "r/web:x", StepState::Done);
        assert_eq!(evidence(&world, &service, "r/web:x").verdict, RunVerdict::Ran);
        let entry = world.history(&group).newest().unwrap();
        let (change, mut record) = (entry.ticket.change.clone(), entry.record.clone().unwrap());
        record.plan.steps[0].effect = crate::plan::TaskImpact::default();
        world.apply(Observation::Record { change, record: Some(Box::new(record)) }, sample::NOW);
        assert_eq!(evidence(&world, &service, "r/web:x").verdict, RunVerdict::NotKnown);
    }

    #[test]
    fn a_member_that_went_back_because_a_later_one_failed_did_not_fail_itself() {
        let service = sample::service("web", "r/web:now");
        let group = GroupKey::of(&service);
        for (next, verdict) in
            [(StepState::Untouched, RunVerdict::FailedHere), (StepState::RolledBack, RunVerdict::NotKnown)]
        {
            let mut world = world(&service, vec![task("f", &service, "r/web:now", TaskState::Rejected, 1)]);
            changed(&mut world, &service, 1, "r/web:x", StepState::RolledBack);
            let entry = world.history(&group).newest().unwrap();
            let (mut ticket, mut record) = (entry.ticket.clone(), entry.record.clone().unwrap());
            let mut other = record.plan.steps[0].clone();
            other.image_mut().unwrap().service = "other".into();
            record.plan.steps.push(other);
            ticket.labels.units.push(next);
            (ticket.index, ticket.labels.beat) = (2, 2);
            let change = ticket.change.clone();
            world.apply(Observation::ChangeTicket(Box::new(ticket)), sample::NOW);
            world.apply(Observation::Record { change, record: Some(Box::new(record)) }, sample::NOW);
            assert_eq!(evidence(&world, &service, "r/web:x").verdict, verdict, "{next:?}");
        }
    }

    #[test]
    fn an_image_failed_although_its_change_left_a_repaired_service() {
        let service = sample::service("web", "r/web:now");
        for (is_repaired, verdict) in [(true, RunVerdict::FailedHere), (false, RunVerdict::NotKnown)] {
            let mut world = world(&service, vec![task("f", &service, "r/web:now", TaskState::Running, 1)]);
            changed(&mut world, &service, 1, "r/web:x", StepState::RolledBack);
            let entry = world.history(&GroupKey::of(&service)).newest().unwrap();
            let (mut ticket, mut record) = (entry.ticket.clone(), entry.record.clone().unwrap());
            let mut other = record.plan.steps[0].clone();
            let image = other.image_mut().unwrap();
            (image.service, image.track_record.failed) = ("other".into(), is_repaired);
            record.plan.steps.insert(0, other);
            ticket.labels.units.insert(0, StepState::Done);
            ticket.labels.state = ChangeState::Partial;
            (ticket.index, ticket.labels.beat) = (2, 2);
            let change = ticket.change.clone();
            world.apply(Observation::ChangeTicket(Box::new(ticket)), sample::NOW);
            world.apply(Observation::Record { change, record: Some(Box::new(record)) }, sample::NOW);
            let found = evidence(&world, &service, "r/web:x");
            assert_eq!(found.verdict, verdict, "{is_repaired}");
        }
    }

    #[test]
    fn a_service_that_wants_no_task_proves_nothing() {
        for (running, verdict) in [(0, RunVerdict::NotKnown), (1, RunVerdict::Ran)] {
            // A global service without a suitable node is healthy.
            let mut service = Service { mode: ServiceMode::Global, ..sample::service("agent", "r/agent:1") };
            (service.running, service.desired) = (Some(running), Some(running));
            let mut world = World::default();
            world.apply(Observation::Nodes(vec![sample::node("a")]), sample::NOW);
            world.apply(Observation::Services(vec![service.clone()]), sample::NOW);
            let found = evidence(&world, &service, "r/agent:1");
            assert_eq!(found.verdict, verdict, "{running}");
        }
    }

    #[test]
    fn what_the_engine_forgot_still_failed() {
        let service = sample::service("web", "r/web:now");
        let bad = Task { exit_code: Some(3), ..task("f", &service, "r/web:x", TaskState::Failed, 60) };
        let mut world = world(&service, vec![bad]);
        world.apply(Observation::Tasks { service: service.id.clone(), tasks: Vec::new() }, sample::NOW);
        let past = evidence(&world, &service, "r/web:x");
        assert_eq!(past.verdict, RunVerdict::FailedHere);
    }

    #[test]
    fn what_no_entry_names_has_no_author() {
        let service =
            Service { previous: Some(sample::editable_fields("r.io/old:1")), ..sample::service("web", "r.io/new:2") };
        let (world, group) = (World::default(), GroupKey::of(&service));
        assert_eq!(is_known_beside_journal(&world, &group, &service, "r.io/old:1"), Ok(true));
        assert_eq!(claimed_by(&world, &group, &service, "r.io/old:1"), None);
    }
}
