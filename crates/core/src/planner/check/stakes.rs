//! Reports what stopping or starting tasks puts at risk: data, a database's primary, or a cluster's majority.
//!
//! `check` covers the steps of a plan. [`data_at_stake`] reports the same data risks for a running service, without a
//! plan.

use std::collections::BTreeSet;

use crate::finding::{Code, Finding, Severity};
use crate::image::registry::{Fact, FactQuery, FactSource, Facts, ImageConfig, is_answered};
use crate::plan::{Step, StepState};
use crate::planner::check::CheckResult;
use crate::planner::interruptions::{How, Interruption, interruptions};
use crate::planner::{Draft, Inputs, NAMED, about};
use crate::reference::ImageRef;
use crate::swarm::container_paths::DirectorySetting;
use crate::swarm::safety_labels::{DATA_LABEL, DISPOSABLE, STEP_DOWN_LABEL};
use crate::swarm::{Database, Service, ServiceMode, WritableMount, is_postgres};
use crate::text::command::Command;
use crate::text::command::Flag;
use crate::text::{clean, join_names, quoted};
use crate::world::World;
use crate::world::exposure::{Ballot, DataLoss, Exposure, Move, Voters};

/// Reports the data that a running service would lose or leave behind at its next restart.
pub fn data_at_stake(world: &World, facts: &Facts, service: &Service) -> Vec<Finding> {
    let exposure = Exposure::of(world, service);
    if service.mode == ServiceMode::Replicated(0) {
        return Vec::new();
    }
    let ends = unprotected_data(exposure, facts, service, &mut Vec::new());
    ends.into_iter().chain(data_stays(service, exposure, &exposure.hosts(), "restart")).collect()
}

/// Returns the unanswered image queries that [`data_at_stake`] needs.
pub fn data_queries(world: &World, facts: &Facts, service: &Service) -> Vec<FactQuery> {
    let mut wants = Vec::new();
    unprotected_data(Exposure::of(world, service), facts, service, &mut wants);
    wants.retain(|want| !is_answered(want, facts));
    wants
}

/// Reports that a database which is about to be created could lose its data in a later restart. The finding is only
/// informational, because there is no data yet.
pub fn data_at_stake_later(world: &World, service: &Service) -> Option<Finding> {
    let exposure = Exposure::of(world, service);
    if let Some(loss) = exposure.data_loss(None) {
        let message = data_ends(service, &loss).message;
        let hint = format!("{}, or label the service `{DATA_LABEL}={DISPOSABLE}`", missing_mount(&loss));
        return Some(about(service, Severity::Info, Code::DataEnds, message).hint(hint));
    }
    let is_database = Database::of(service).is_some_and(|database| database.serves_data());
    let choices = exposure.choices();
    if !is_database || exposure.local_data().is_empty() || choices.len() < 2 {
        return None;
    }
    let data = clean(&exposure.local_data().join(", "));
    let message =
        format!("the data in {data} stays on the first node used, but the service may restart on {}", named(&choices));
    let hint = "add a placement constraint, or the label `pinnace.data=shared` if the storage is shared";
    Some(about(service, Severity::Info, Code::DataStays, message).hint(hint))
}

fn named(hosts: &BTreeSet<&str>) -> String {
    clean(&join_names(&hosts.iter().collect::<Vec<_>>(), NAMED))
}

fn data_ends(service: &Service, loss: &DataLoss) -> Finding {
    let cause = match loss {
        DataLoss::NoMount => "the service seems to be a database, but has no mount for its data".to_owned(),
        DataLoss::Uncovered(directory) => format!("no persistent mount covers the data directory {directory}"),
        DataLoss::UncoveredSetting(name) => format!("no persistent mount covers the data directory that {name} sets"),
        DataLoss::Hidden { volume, mount } => {
            format!("the image puts an anonymous volume at {volume}, on top of the mount at {mount}")
        }
    };
    let message = clean(&format!("{cause}: the data is lost when the task is replaced"));
    about(service, Severity::Warning, Code::DataEnds, message).service_hint(|name| {
        let label = format!("`docker service update --label-add {DATA_LABEL}={DISPOSABLE} {}`", quoted(name));
        format!("save the data first, and {}; if the data is disposable: {label}", missing_mount(loss))
    })
}

/// Warns if a new spec changes a setting such as `PGDATA`. A server that finds an empty directory creates a new database there, and
/// looks healthy.
pub(crate) fn moved_data_directory(service: &Service, after: &Service) -> Option<Finding> {
    Database::server(service).filter(|_| service.keeps_data())?;
    let (old, new) = (&service.names.directory_settings, &after.names.directory_settings);
    // Adding a first setting that points to an existing mount only makes the current directory explicit.
    let names_mount = |setting: &DirectorySetting| {
        let levels = |mount: &WritableMount| setting.directory.as_ref()?.levels_below(&mount.target);
        old.is_empty() && service.storage.iter().any(|mount| levels(mount) == Some(0))
    };
    let added = new.iter().find(|setting| !old.contains(setting) && !names_mount(setting));
    let name = added.or_else(|| old.iter().find(|setting| !new.contains(setting)))?.name;
    let message = format!("{name} changes, so the database may start on an empty directory");
    let hint = "move the data to the new directory first";
    Some(about(service, Severity::Warning, Code::DatabaseMounts, message).hint(hint))
}

fn missing_mount(loss: &DataLoss) -> String {
    match loss {
        DataLoss::NoMount => "add a volume".to_owned(),
        DataLoss::Uncovered(path) | DataLoss::Hidden { volume: path, .. } => {
            clean(&format!("mount a volume at {path}"))
        }
        DataLoss::UncoveredSetting(name) => format!("point {name} to a mounted volume"),
    }
}

/// Returns a running image's configuration from its registry, or else from the connected Docker daemon. Adds the
/// necessary queries to `wants`.
fn image_config<'a>(facts: &'a Facts, reference: &str, wants: &mut Vec<FactQuery>) -> Option<&'a ImageConfig> {
    wants.push(FactQuery::Image(reference.to_owned()));
    match facts.image(reference) {
        Fact::Unknown | Fact::Pending => return None,
        Fact::Known { value, via: FactSource::Registry, .. } => {
            let by_digest = ImageRef::parse(reference).ok()?.by_digest(&value.digest);
            let info = facts.image_info(&by_digest);
            wants.push(FactQuery::ImageInfo(by_digest));
            if info.failed().is_none() {
                return Some(&info.known()?.config);
            }
        }
        Fact::Known { .. } | Fact::Failed { .. } => {}
    }
    wants.push(FactQuery::Local(reference.to_owned()));
    facts.local(reference).known()?.as_ref()?.config.as_deref()
}

/// Reports data that is lost when a step stops the service's tasks, because the data is not on a persistent mount.
fn lost_data(
    input: &Inputs<'_>,
    draft: &Draft<'_>,
    interruption: &Interruption<'_>,
    wants: &mut Vec<FactQuery>,
) -> Option<Finding> {
    let exposure = Exposure::of(input.world, interruption.service);
    if interruption.at_once == 0 || !exposure.runs() || draft.subject(interruption.service).is_disposable() {
        return None;
    }
    unprotected_data(exposure, input.facts, interruption.service, wants)
}

fn unprotected_data(
    exposure: Exposure<'_>,
    facts: &Facts,
    service: &Service,
    wants: &mut Vec<FactQuery>,
) -> Option<Finding> {
    let image = if exposure.data_loss_depends_on_image() { image_config(facts, service.image(), wants) } else { None };
    Some(data_ends(service, &exposure.data_loss(image)?))
}

/// Warns if a new task may start on a node that does not have the service's local data. `hosts` lists the nodes that
/// have the data, and is empty if those nodes are unknown.
fn data_stays(service: &Service, exposure: Exposure<'_>, hosts: &BTreeSet<&str>, verb: &str) -> Option<Finding> {
    if exposure.local_data().is_empty() {
        return None;
    }
    let (data, others) = (clean(&exposure.local_data().join(", ")), &exposure.choices() - hosts);
    if let Some(Move { from, to }) = exposure.move_from_data()
        && exposure.choices() == [from].into()
    {
        let message =
            clean(&format!("the service returns to its older data on {from}; newer writes to {data} stay on {to}"));
        return Some(
            about(service, Severity::Warning, Code::DataStays, message)
                .hint("save those newer writes first, if you need them"),
        );
    }
    let message = match (hosts.len(), others.len()) {
        (_, 0) => return None,
        (0, _) if !exposure.may_roam() => return None,
        (0, _) => {
            format!("the data in {data} is on an unknown node, and the service may {verb} on {}", named(&others))
        }
        _ => format!("the data in {data} stays on {}, but the service may {verb} on {}", named(hosts), named(&others)),
    };
    let earlier =
        exposure.move_from_data().map(|moved| format!("; {} has older data from an earlier task", moved.from));
    let finding = about(service, Severity::Warning, Code::DataStays, message + &clean(&earlier.unwrap_or_default()));
    let shared = "or add the label `pinnace.data=shared` if the storage is shared";
    Some(match (hosts.first(), &service.mode) {
        (Some(host), ServiceMode::Replicated(0 | 1)) if hosts.len() == 1 && exposure.choices().contains(host) => {
            let rule = Flag::ConstraintAdd(format!("node.hostname=={host}"));
            finding.service_hint(|name| {
                format!(
                    "keep the service on that node: {}; {shared}",
                    Command::Set(name.to_owned(), vec![rule.clone()])
                )
            })
        }
        _ => finding.hint(format!("add a placement constraint, {shared}")),
    })
}

/// Reports the plan's risks to data, to database primaries and to cluster majorities.
pub(super) fn check(input: &Inputs<'_>, draft: &Draft<'_>) -> CheckResult {
    let mut checked = CheckResult::default();
    let all = interruptions(input, draft);
    let mut weighed: Vec<Voters<'_>> = Vec::new();
    for interruption in &all {
        let found = [
            lost_data(input, draft, interruption, &mut checked.wants),
            left_data(input, draft, interruption, &mut checked.wants),
            unguarded_primary(input, draft, interruption, &all),
        ];
        let step = &draft.steps[interruption.at];
        for mut finding in found.into_iter().flatten() {
            if step.node().is_some() {
                finding.subject = clean(&interruption.service.name);
            }
            checked.findings.push(finding.on([step.name.clone()]));
        }
        if !weighed.iter().any(|voters| voters.includes(interruption.service)) {
            weighed.extend(Voters::of(input.world, interruption.service));
        }
    }
    checked.findings.extend(weighed.iter().filter_map(|voters| lost_majority(input, voters, &all)));
    checked
}

/// Reports local data that would stay behind if the service's task moved to another node.
fn left_data(
    input: &Inputs<'_>,
    draft: &Draft<'_>,
    interruption: &Interruption<'_>,
    wants: &mut Vec<FactQuery>,
) -> Option<Finding> {
    let world = input.world;
    let before = Exposure::of(world, interruption.service);
    // For a restart, the labels in the new spec decide whether the data matters.
    let data =
        if interruption.how == How::Restart { &interruption.service.needs.local_data } else { before.local_data() };
    let data = Some(data).filter(|data| !data.is_empty()).map(|data| clean(&data.join(", ")))?;
    match interruption.how {
        How::Restart => {
            let subject = draft.subject(interruption.service);
            if subject.constraints != interruption.service.constraints && !world.knows_history(&subject.id) {
                wants.push(FactQuery::Tasks(subject.id.clone()));
            }
            let hosts = Some(before.hosts()).filter(|hosts| !hosts.is_empty())?;
            let mut finding = data_stays(subject, Exposure::of(world, subject), &hosts, "restart")?;
            // Rollbacks happen during incidents, so they need no acknowledgement unless they put a running database at
            // risk.
            let is_way_back = input.is_rollback() && !(before.runs() && Database::of(subject).is_some());
            if is_way_back || (input.deploys_file() && Exposure::of(world, subject).may_share_data(hosts.len())) {
                finding.severity = Severity::Info;
            }
            Some(finding)
        }
        How::Drain { moves } => {
            let message = format!(
                "the task moves, but the data in {data} stays on {}",
                clean(&draft.steps[interruption.at].name)
            );
            let hint = "make sure that the storage is shared, or that the service can run without this data";
            moves.then(|| about(interruption.service, Severity::Warning, Code::DataStays, message).hint(hint))
        }
        How::Stop | How::Shrink => {
            let hosts = Some(before.hosts()).filter(|hosts| !hosts.is_empty() && before.may_roam())?;
            let message = format!(
                "the data in {data} stays on {}, but the service may later start on another node",
                named(&hosts)
            );
            Some(about(interruption.service, Severity::Info, Code::DataStays, message))
        }
        // A service that was created with 0 replicas and never updated has no data yet.
        How::Start if interruption.service.previous.is_none() => None,
        How::Start => {
            data_stays(interruption.service, before, &hosts_at_stop(input, interruption.service, wants), "start")
        }
    }
}

/// Returns the nodes on which a stopped service last ran. Empty if the journal has no record of the stop.
fn hosts_at_stop<'a>(input: &Inputs<'a>, service: &Service, wants: &mut Vec<FactQuery>) -> BTreeSet<&'a str> {
    let history = input.history;
    for entry in history.newest_first().filter(|entry| !history.is_gone(entry)) {
        let Some(record) = &entry.record else {
            wants.push(FactQuery::Record(entry.ticket.change.clone()));
            break;
        };
        let is_it = |(at, step): &(usize, &Step)| {
            step.is_on(&service.id) && step.replicas().is_some() && entry.step_state(*at) == StepState::Done
        };
        if let Some((_, step)) = record.plan.active().find(is_it) {
            let is_stop = step.replicas().is_some_and(|replicas| replicas.to == 0) && step.effect.ends > 0;
            return step.hosts.split(',').filter(|host| is_stop && !host.is_empty()).collect();
        }
    }
    BTreeSet::new()
}

/// Reports a step that stops a database primary without a switchover.
fn unguarded_primary(
    input: &Inputs<'_>,
    draft: &Draft<'_>,
    interruption: &Interruption<'_>,
    all: &[Interruption<'_>],
) -> Option<Finding> {
    let (exposure, step) = (Exposure::of(input.world, interruption.service), &draft.steps[interruption.at]);
    if !interruption.stops_member() || step.via().is_some() || step.guards(&interruption.service.id) || !exposure.runs()
    {
        return None;
    }
    let followers = exposure.followers();
    let goes_too =
        |follower: &&Service| all.iter().any(|other| other.service.id == follower.id && other.how == interruption.how);
    // `roles-unknown` already covers an update of several members, and an operator who stops all members expects writes
    // to stop.
    let is_told =
        if interruption.how == How::Restart { followers.iter().any(goes_too) } else { followers.iter().all(goes_too) };
    if followers.is_empty() || is_told {
        return None;
    }
    let message = "the primary stops without a switchover: writes stop until it is back or a replica takes over";
    // A pgEdge instance fails over automatically.
    if is_postgres(interruption.service) || input.is_rollback() {
        return Some(about(interruption.service, Severity::Info, Code::WritesStop, message));
    }
    let hint = format!("switch over first, or give the service the label `{STEP_DOWN_LABEL}`");
    Some(about(interruption.service, Severity::Warning, Code::WritesStop, message).hint(hint))
}

/// Warns if so many voting members of a cluster, such as etcd, would be down at once that the rest lose their majority.
fn lost_majority(input: &Inputs<'_>, voters: &Voters<'_>, all: &[Interruption<'_>]) -> Option<Finding> {
    let (mut running, mut least) = (voters.running, voters.running);
    for voter in all.iter().filter(|interruption| voters.includes(interruption.service)) {
        let health = input.world.health(&voter.service.id)?;
        let left = running.saturating_sub(voter.at_once.min(health.running));
        match voter.how {
            // Restarting a cluster's only member is no worse than restarting any other single-task service.
            How::Restart if voters.members == 1 => {}
            // The next step starts only after the tasks of this step are running.
            How::Restart => {
                if health.running > 0 {
                    least = least.min(left);
                }
                running += health.desired.saturating_sub(health.running);
            }
            How::Start => running += 1,
            How::Drain { .. } | How::Shrink | How::Stop => (running, least) = (left, least.min(left)),
        }
    }
    if !voters.has_majority(voters.running) || voters.has_majority(least) {
        return None;
    }
    let (code, cluster, harm) = match voters.ballot {
        Ballot::Etcd => (Code::EtcdMajority, "etcd cluster", "Patroni would demote its primary"),
        Ballot::Sentinel => (Code::MajorityLost, "Sentinel group", "no failover would be possible"),
        Ballot::ReplicaSet(_) => (Code::MajorityLost, "replica set", "writes would stop"),
    };
    let mut names: Vec<&str> = voters.services.iter().map(|service| service.name.as_str()).collect();
    names.sort_unstable();
    let message = format!("{least} of {} members of this {cluster} would run: no majority, so {harm}", voters.members);
    let hint = if least == 0 && voters.running == voters.members {
        "make sure that nothing needs the cluster in the meantime"
    } else {
        "start the other members first, or stop fewer of them"
    };
    Some(Finding::new(Severity::Warning, code, join_names(&names, NAMED + 1), message).hint(hint))
}
