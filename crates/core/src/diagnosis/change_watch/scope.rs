//! Chooses the services to watch at the end of a change, and collects what the watch needs to know about that change.
//! Start at [`WatchedChange::of`].

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::change::Progress;
use crate::diagnosis::calls::has_proxy_image;
use crate::plan::{Direction, Plan, PlanKind, Step, StepState};
use crate::swarm::{Database, GroupKey, Service, ServiceId};
use crate::time::Time;
use crate::timeline::limits::USUAL_START;
use crate::world::World;

/// The maximum number of services that are watched in addition to the changed services. Clients have priority.
const UNTOUCHED: usize = 60;

/// How long the change watch may wait before it decides whether a change harmed any service. Each level also waits for
/// everything that the previous levels wait for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Patience {
    /// Check the services once, without waiting. A single check is never enough to blame the change.
    None,
    /// After a change was rolled back, wait until the other services have recovered.
    ForRecovery,
    /// Wait only while there is a sign of a problem, so that a healthy change takes no extra time.
    ForTrouble,
    /// Also wait until the new tasks receive the kinds of requests that the old tasks served.
    #[default]
    ForRequests,
}

/// Why a change was made. A repair or rollback fails if the problem that it was meant to fix continues.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Purpose {
    #[default]
    Routine,
    /// An update of chosen services whose tasks run. It is expected to fix a changed service that failed most requests.
    Update,
    /// A restart, a hotfix, or an update of a failing service. The change is expected to fix the changed services and
    /// their clients. If none of those was failing, the change is expected to fix a proxy.
    Repair,
    /// A rollback is always expected to fix something. That is normally the changed services and their clients. If none
    /// of those was failing, it is any failing service in the group.
    Rollback,
}

#[derive(Clone, Debug, Default)]
pub struct WatchedChange {
    /// When the change began, or `None` if another tool made the change.
    pub began: Option<Time>,
    /// The time since which all new tasks have been up, or `None` if this process did not see them start.
    pub all_up: Option<Time>,
    pub patience: Patience,
    /// How long after `all_up` the failures of clients are tolerated, because their server may still be starting.
    pub(super) grace: Duration,
    /// The time until which the clients of a stopped service are watched. Stopping a service has no settle time, so
    /// failures of its clients would otherwise be missed.
    pub(super) clients_settle_at: Option<Time>,
    pub(super) purpose: Purpose,
    /// True if the change restarts or moves tasks without changing their revision.
    pub(super) is_restart: bool,
    /// True if the change ran a job, which may have broken any service in the group.
    pub(super) has_run_job: bool,
    /// The group whose unchanged services are also checked for harm. `None` if only the changed services are checked.
    group: Option<GroupKey>,
    pub(super) touched: BTreeMap<String, TouchedService>,
    /// The names of the services whose tasks were failing when the change began.
    pub(super) failing: BTreeSet<String>,
}

#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct TouchedService {
    /// The index of the plan's step for this service, or `None` if another tool made the change.
    pub step: Option<usize>,
    /// True if the step changes a service other than a job, and may therefore cause errors in that service's clients.
    pub disturbs: bool,
    /// True if the service's tasks were replaced, and the new logs still have to be compared with the old logs.
    pub has_new_tasks: bool,
    /// True if the service worked before the change, and its step has finished. If the service crashes afterwards, the
    /// change is blamed.
    pub may_relapse: bool,
    /// True if the service's tasks were failing before the change, and its step has shown that the new tasks stay up.
    pub has_recovered: bool,
    pub done_at: Option<Time>,
}

pub(super) struct WatchedService<'a> {
    pub service: &'a Service,
    /// The indexes of the steps that changed one of this service's direct or indirect dependencies.
    pub uses: Vec<usize>,
}

impl WatchedChange {
    /// Creates the scope for watching a deploy that another tool made to the named services.
    pub fn by_other_tool<S: AsRef<str>>(services: &[S]) -> Self {
        let touched = TouchedService {
            step: None,
            disturbs: true,
            has_new_tasks: true,
            may_relapse: false,
            has_recovered: false,
            done_at: None,
        };
        let touched = services.iter().map(|name| (name.as_ref().to_owned(), touched)).collect();
        Self { touched, grace: USUAL_START, ..Self::default() }
    }

    pub fn of(plan: &Plan, progress: &Progress, began: Time, settle: Duration, stuck: Duration) -> Self {
        let mut touched = BTreeMap::new();
        let mut failing = plan.before.failing.clone();
        for (at, step) in plan.active() {
            let own = &progress.steps[at];
            if own.state == StepState::Untouched || own.is_refused {
                continue;
            }
            // The deploy was rolled back because this client failed, although the client may have recovered since.
            if step.watches_client() && own.state == StepState::Failed {
                failing.insert(step.name.clone());
                continue;
            }
            let is_done = own.state == StepState::Done && own.direction == Direction::Forward;
            let service = |name: &String, has_new_tasks: bool, is_server: bool| TouchedService {
                step: Some(at),
                disturbs: step.changes_service() && !step.is_job(),
                has_new_tasks: is_done && has_new_tasks && !progress.effects.contains_key(name),
                may_relapse: is_done && is_server && !plan.before.failing.contains(name),
                has_recovered: is_done && plan.before.failing.contains(name) && !own.is_too_early(),
                done_at: own.ended,
            };
            if step.node().is_none() {
                let is_server = step.may_relapse() || step.watches_client();
                touched.insert(step.name.clone(), service(&step.name, replaces_tasks(step), is_server));
            }
            // Only tasks that move count, because the plan already warns about tasks that a drain leaves without a
            // node.
            for task in step.forecast().iter().filter(|task| task.has_to_move()) {
                touched.insert(task.service.clone(), service(&task.service, true, true));
            }
        }
        let stops = plan.active().filter(|(_, step)| stops_service(step));
        let last_stop = stops.filter_map(|(at, _)| progress.steps[at].ended).max();
        Self {
            clients_settle_at: last_stop.map(|stopped| stopped.after(settle)),
            began: Some(began),
            all_up: progress.all_up_since(plan),
            patience: if plan.deploys_file() || plan.refresh { Patience::ForRequests } else { Patience::ForTrouble },
            grace: grace(plan, stuck),
            purpose: purpose(plan),
            is_restart: matches!(plan.kind, PlanKind::Redeploy | PlanKind::Nodes),
            has_run_job: plan.active().any(|(at, step)| step.is_job() && step.rolls_out() && progress.carries(at)),
            group: Some(plan.group.clone()),
            touched,
            failing,
        }
    }

    /// Returns the settings for watching the rollback of this change. The rollback began at `since`, and is expected to
    /// fix the `broken` services.
    #[must_use]
    pub fn undone_for(mut self, broken: impl Iterator<Item = String>, since: Time) -> Self {
        self.failing.extend(broken);
        Self { began: Some(since), purpose: Purpose::Repair, ..self }
    }

    /// Limits the checks for harm to the changed services, leaving out their clients and the rest of the group.
    #[must_use]
    pub fn without_neighbours(self) -> Self {
        Self { group: None, ..self }
    }

    /// Iterates over the names of the services whose new tasks are to be checked.
    pub fn replaced(&self) -> impl Iterator<Item = &String> {
        self.touched.iter().filter(|(_, touched)| touched.has_new_tasks).map(|(name, _)| name)
    }

    pub fn is_empty(&self) -> bool {
        self.replaced().next().is_none() && (self.group.is_none() || self.touched.is_empty())
    }

    pub(super) fn disturbing_steps(&self) -> impl Iterator<Item = usize> {
        self.touched.values().filter(|touched| touched.disturbs).filter_map(|touched| touched.step)
    }

    pub(super) fn services<'a>(&self, world: &'a World) -> Vec<WatchedService<'a>> {
        let mut uses: BTreeMap<&String, Vec<usize>> = BTreeMap::new();
        let (mut touched, mut disturbed) = (Vec::new(), Vec::new());
        for (service, how) in self.touched.iter().filter_map(|(name, how)| Some((world.service_named(name)?, how))) {
            touched.extend((how.has_new_tasks || self.group.is_some()).then_some(service));
            if let Some(step) = how.step.filter(|_| how.disturbs) {
                disturbed.push(service);
                for client in clients(world, &[service]) {
                    uses.entry(&client.name).or_default().push(step);
                }
            }
        }
        let mut others = self.group.as_ref().map_or_default(|group| neighbours(world, group, &disturbed));
        others.retain(|other| !self.touched.contains_key(&other.name));
        let watched = touched.into_iter().chain(others.into_iter().take(UNTOUCHED));
        watched
            .map(|service| WatchedService { service, uses: uses.remove(&service.name).unwrap_or_default() })
            .collect()
    }
}

fn stops_service(step: &Step) -> bool {
    step.image().is_none() && step.replicas().is_some_and(|replicas| replicas.to == 0)
}

fn replaces_tasks(step: &Step) -> bool {
    let only_scales = step.image().is_none() && step.replicas().is_some();
    step.settles() && step.rolls_out() && !only_scales && step.effect.restarts + step.effect.starts > 0
}

/// Classifies a plan by what it is expected to fix. A stack deploy or a refresh is applied whether or not anything
/// is failing, so neither counts as a repair.
fn purpose(plan: &Plan) -> Purpose {
    let repairs = |step: &Step| {
        plan.before.failing.contains(&step.name) || step.replicas().is_some_and(|replicas| replicas.from == 0)
    };
    let is_routine = plan.deploys_file() || plan.refresh;
    if plan.goes_back() {
        Purpose::Rollback
    } else if plan.is_hotfix()
        || plan.kind == PlanKind::Redeploy
        || (!is_routine && plan.active().any(|(_, step)| repairs(step)))
    {
        Purpose::Repair
    } else if plan.is_update() && !is_routine {
        Purpose::Update
    } else {
        Purpose::Routine
    }
}

/// Returns how long the failures of clients are tolerated after a plan's new tasks are up. `stuck` is the time after
/// which a step counts as stuck.
///
/// Without a health check, nothing shows when a service is ready. An update of such a service therefore gets the whole
/// `stuck` time, as a deploy does, because blaming the update by mistake would roll it back.
fn grace(plan: &Plan, stuck: Duration) -> Duration {
    let steps = || plan.active().map(|(_, step)| step);
    let is_unchecked =
        |step: &Step| !step.expects.is_checked && step.image().is_none_or(|image| image.health_check != Some(true));
    if steps().all(stops_service) {
        Duration::ZERO
    } else if plan.is_update() && steps().any(|step| replaces_tasks(step) && is_unchecked(step)) {
        stuck
    } else {
        stuck.min(USUAL_START)
    }
}

/// Lists the services that a change to `servers` may harm: their clients, the proxies on their networks, and the rest
/// of the group.
///
/// Proxies are found by network, because a proxy lists its backends in a file that pinnace does not read, and often has
/// a stack of its own.
pub(crate) fn neighbours<'a>(world: &'a World, group: &GroupKey, servers: &[&'a Service]) -> Vec<&'a Service> {
    let mut all = clients(world, servers);
    let networks: BTreeSet<&str> =
        servers.iter().chain(&all).flat_map(|service| service.names.networks.iter().map(AsRef::as_ref)).collect();
    let is_attached =
        |other: &&Service| other.names.networks.iter().any(|name| networks.contains(AsRef::<str>::as_ref(name)));
    all.extend(world.services.values().filter(is_attached).filter(|other| has_proxy_image(other)));
    all.extend(world.member_ids(group).iter().filter_map(|id| world.services.get(id)));
    let mut seen = BTreeSet::new();
    all.retain(|service| seen.insert(&service.id));
    all
}

/// Lists the services that a change to the group may harm, and those that they call.
pub fn surroundings(world: &World, group: &GroupKey) -> BTreeSet<ServiceId> {
    let near = neighbours(world, group, &Vec::from_iter(world.members(group)));
    let called = near.iter().flat_map(|service| world.used_by(service));
    near.iter().copied().chain(called).map(|service| service.id.clone()).collect()
}

/// Lists the services whose specs name one of the `servers`, and recursively the clients of those services.
fn clients<'a>(world: &'a World, servers: &[&'a Service]) -> Vec<&'a Service> {
    let mut seen: BTreeSet<_> = servers.iter().map(|server| &server.id).collect();
    let mut all = servers.to_vec();
    let mut next = 0;
    while let Some(server) = all.get(next).copied().filter(|_| all.len() < servers.len() + UNTOUCHED) {
        // A database often has an environment variable with its application's name, which does not make the database a
        // client.
        let found = world.clients_of(server).filter(|client| Database::server(client).is_none());
        all.extend(found.filter(|client| seen.insert(&client.id)));
        next += 1;
    }
    all.split_off(servers.len())
}
