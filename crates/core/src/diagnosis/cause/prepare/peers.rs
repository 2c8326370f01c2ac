//! Collects the facts about a server that a failing service uses, and about that server's other clients.

use crate::diagnosis::NEIGHBOURS;
use crate::diagnosis::cause::complaint::Complaint;
use crate::diagnosis::cause::rules::peer::{Client, PeerFacts};
use crate::diagnosis::cause::trouble::Trouble;
use crate::diagnosis::cause::used_service::UsedService;
use crate::swarm::{Service, Task, TaskState};
use crate::time::Time;
use crate::timeline::limits::{LATE_START, RESTART, SLACK, STILL_FAILING, WRITES_OF_CRASH};
use crate::world::World;

pub(in crate::diagnosis::cause) fn peer<'a>(
    complaint: &Complaint<'_, 'a>,
    used: &UsedService<'a>,
    is_named: bool,
) -> PeerFacts {
    let Complaint { world, began, last_failure, own_deploy, crashes, .. } = *complaint;
    let mut between = used.through.iter().map(|name| Trouble::of(world, world.service_named(name)?));
    let survivors = crashes.map_or_default(Trouble::survivors);
    PeerFacts {
        began,
        last_failure,
        topic: complaint.topic(),
        own_deploy,
        worked_at: crashes.and_then(|trouble| worked_at(trouble, used)),
        // A program that keeps running logs what it is missing, so its errors about any host count against the servers
        // in its spec.
        is_named: is_named || (crashes.is_none() && complaint.topic().is_about_peer()),
        is_behind_running: between.any(|other| other.is_none_or(|other| !other.is_down())),
        has_returned: crashes.is_some_and(|trouble| has_returned(trouble, used)),
        has_later_survivor: survivors.iter().any(|task| task.created > used.at),
        other_clients: other_clients(complaint, used)
            .into_iter()
            .filter_map(|other| client(world, other, used))
            .collect(),
    }
}

/// Returns a time at which the failing service was not yet crashing: the time of a deploy that Docker completed, or the
/// earliest possible start of the crash loop.
///
/// Docker forgets old tasks, so the start of the loop has to be estimated. Each crash causes several writes to the
/// managers' store, which raise the version index. The gap in indexes between the dependency `used` and the oldest
/// known crash therefore limits how many crashes Docker can have forgotten.
fn worked_at(trouble: &Trouble<'_>, used: &UsedService<'_>) -> Option<Time> {
    let completed = trouble.deploy.as_ref().filter(|_| trouble.passed_monitor()).map(|deploy| deploy.at);
    let Some((server, first)) = used.service.zip(trouble.failures.last()) else { return completed };
    let cycle = trouble.failures.iter().map(|task| task.lifetime()).max()?;
    let starts = trouble.world.running_tasks(&server.id).map(|task| (task.index, task.since));
    let writes = starts.chain([(server.index, server.updated)]).filter(|(index, _)| *index < first.index);
    let earliest = writes.filter_map(|(index, written)| {
        let crashes = u32::try_from((first.index - index) / WRITES_OF_CRASH + 1).ok()?;
        Some(first.since?.before(cycle.checked_mul(crashes)?)).filter(|earliest| Some(*earliest) > written)
    });
    earliest.max().max(completed)
}

/// Lists the other services that depend on `used`, if `used` was deployed or restarted. The list is empty if `used` is
/// down, because an outage is judged without regard to other clients.
pub(in crate::diagnosis::cause) fn other_clients<'a>(
    complaint: &Complaint<'_, 'a>,
    used: &UsedService<'a>,
) -> Vec<&'a Service> {
    if !used.event.is_change() {
        return Vec::new();
    }
    let clients = used.service.into_iter().flat_map(|server| complaint.world.clients_of(server));
    let others = clients.filter(|client| client.id != complaint.service.id).take(NEIGHBOURS);
    others.filter(|client| !used.through.contains(&&*client.name)).collect()
}

/// Classifies how another client of the `used` service is doing. Returns `None` if the client gives no evidence either
/// way.
fn client(world: &World, client: &Service, used: &UsedService<'_>) -> Option<Client> {
    if world.is_serving(&client.id) {
        return Some(match world.recurring_error(&client.id) {
            Some(error) if error.words.topic.is_about_peer() => Client::Complains,
            Some(_) => Client::LogsErrors,
            None if world.knows_running_log(client) => Client::Works,
            None => Client::Unread,
        });
    }
    // Few logs are read during a large outage, so this check avoids building a timeline for most clients.
    world.postmortem(&client.id)?;
    let trouble = Trouble::of(world, client)?;
    (trouble.topic().is_about_peer() && trouble.began.may_follow(used.at?)).then_some(Client::Broke)
}

/// True if the client kept failing until the `used` service got new tasks, and has had no failed start since those
/// tasks came up.
fn has_returned(trouble: &Trouble<'_>, used: &UsedService<'_>) -> bool {
    let (Some(service), Some(at), Some(failed)) = (used.service, used.at, trouble.failures.first()) else {
        return false;
    };
    let mut tasks = trouble.world.tasks(&service.id).iter().filter(|task| task.desired <= TaskState::Running);
    // Tasks that were created before the failures began may have waited for a node, and started much later.
    let late_start =
        tasks.clone().filter_map(|task| task.since).min().filter(|up| up.since(trouble.began.at) > LATE_START);
    let Some(at) = (!trouble.began.may_follow(at)).then_some(at).or(late_start) else { return false };
    let delay = trouble.service.restart_delay;
    let failed_until_then = failed.since.is_some_and(|end| at.since(end) <= STILL_FAILING + delay);
    // Docker creates a task before the restart delay, so the task starts that much later.
    let started = failed.created.unwrap_or_default().after(delay);
    let was_not_up = |task: &Task| match task.since {
        Some(up) if task.state == TaskState::Running => started.since(up) <= SLACK,
        since => started.since(since.unwrap_or(at)) <= RESTART,
    };
    failed_until_then && used.event.is_change() && trouble.health.gave_up.is_none() && tasks.any(was_not_up)
}
