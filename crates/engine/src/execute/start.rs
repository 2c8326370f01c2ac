//! Starts a new change: checks that the plan is not stale, writes it to the journal, and claims the group's next change
//! number.

use std::collections::BTreeSet;
use std::time::Duration;

use pinnace_core::admission::Admitted;
use pinnace_core::change::{ChangeEventKind, ChangeRecord, ChangeState, Progress};
use pinnace_core::journal::local_log::LoggedEventKind;
use pinnace_core::journal::{ChangeTicket, RECORD_LIMIT, TicketContent};
use pinnace_core::plan::{Plan, StepState, Target};
use pinnace_core::swarm::Node;
use pinnace_core::swarm::id::ChangeId;
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::{CutOff, Observation, World};

use super::concurrent_checks::{absent_nodes, concurrent_changes};
use super::drivers::driver;
use super::lease::{LeaseLost, TicketWriter};
use super::run::{ChangeRun, append_to_local_log};
use super::{ChangeChannels, ExecuteOptions, StartRefusal, releases};
use crate::cluster::Cluster;
use crate::docker::DockerError;
use crate::journal::{ClaimResult, Liveness};
use crate::observe::confirmed_nodes;

/// The pause before retrying a claim whose result is unknown.
const RETRY: Duration = Duration::from_millis(500);
/// How long to retry a claim whose result is unknown. A leader election can take up to half of this time.
const CLAIM_TIMEOUT: Duration = Duration::from_secs(60);

/// Checks that a plan is still current, writes it to the journal, and claims the group's next change number.
pub(super) async fn begin(
    cluster: Cluster,
    admitted: &Admitted,
    change: ChangeId,
    options: ExecuteOptions,
    control: ChangeChannels,
) -> Result<ChangeRun, StartRefusal> {
    let plan = admitted.plan().clone();
    // Without a majority of managers this fails, before anything is written.
    let nodes = reached_nodes(&cluster).await?;
    // Check the tickets before the services. A change that ends after this check has already taken our number, so the
    // claim fails.
    newest_is_parent(&cluster, &plan).await?;
    refuse_if_stale(&cluster, &plan).await?;
    if let Some(found) = concurrent_changes(&cluster, &plan).await.map_err(StartRefusal::Fault)?.first() {
        return Err(StartRefusal::Stale { moved: found.text.clone() });
    }
    may_update(&cluster, &plan).await?;
    let record = ChangeRecord::new(change, plan, options.chosen);
    let size = record.size();
    if size > RECORD_LIMIT {
        return Err(StartRefusal::NotJournaled {
            why: format!("the record would be {size} bytes, but the swarm's limit is {RECORD_LIMIT}"),
        });
    }
    note(&cluster, &record, LoggedEventKind::Prepare { record: Box::new(record.clone()) }).await?;
    let mut not_kept = None;
    let claimed = async {
        cluster.journal.put_record(&record).await.map_err(StartRefusal::JournalRefused)?;
        not_in_the_swarm(&cluster, &record.plan).await?;
        // Only now is it known that the swarm accepts writes, and that the change is likely to begin.
        not_kept = Box::pin(releases::keep_before(&cluster, &record.plan, options.settle)).await;
        claim(&cluster, &record, &options.by, admitted.reason()).await
    };
    let claimed = claimed.await;
    let (ticket, sent) = match claimed {
        Ok(claimed) => claimed,
        Err(refusal) => {
            let why = refusal.to_string();
            let kind = match &refusal {
                StartRefusal::Lost { .. } => LoggedEventKind::Note { text: why },
                _ => LoggedEventKind::Refused { why },
            };
            let _ = note(&cluster, &record, kind).await;
            return Err(refusal);
        }
    };
    let noted =
        note(&cluster, &record, LoggedEventKind::Claimed { seq: ticket.seq, config: ticket.config.clone() }).await;
    let units = record.plan.steps.len();
    let begun = ChangeEventKind::Begun {
        seq: ticket.seq,
        by: options.by.clone(),
        units: vec![StepState::Untouched; units],
        post: None,
    };
    let keeper = TicketWriter::start(cluster.journal.clone(), ticket, sent);
    let mut run = ChangeRun::new(cluster, record, options, keeper, control, Progress::new(units));
    run.progress.answered.extend(absent_nodes(&run.record.plan, &nodes));
    run.emit(begun);
    if let Some(why) = not_kept {
        run.note_not_kept(why);
    }
    if let Err(refusal) = noted {
        run.warn_of_disk(&refusal.to_string());
    }
    Ok(run)
}

/// Lists the nodes. Refuses the change if the leader is cut off from the other managers, and so cannot write.
pub(super) async fn reached_nodes(cluster: &Cluster) -> Result<Vec<Node>, StartRefusal> {
    let nodes = confirmed_nodes(&cluster.docker).await.map_err(StartRefusal::Fault)?.items;
    CutOff::of(nodes.iter()).map_or(Ok(nodes), |cut_off| Err(StartRefusal::CutOff(cut_off)))
}

/// Refuses a plan if any of its services or nodes has changed since the plan was made.
pub(super) async fn refuse_if_stale(cluster: &Cluster, plan: &Plan) -> Result<(), StartRefusal> {
    let mut seen = BTreeSet::new();
    // If several steps have the same target, only the first starts from the target's current state.
    for step in plan.active().map(|(_, step)| step).filter(|step| seen.insert(step.target())).collect::<Vec<_>>() {
        if let Some(moved) = driver(step).moved(&cluster.docker, step).await.map_err(StartRefusal::Fault)? {
            return Err(StartRefusal::Stale { moved });
        }
    }
    Ok(())
}

/// Refuses a plan if a filter in front of the Docker API, such as a socket proxy, would block the plan's first update.
pub(super) async fn may_update(cluster: &Cluster, plan: &Plan) -> Result<(), StartRefusal> {
    let first = plan.active().map(|(_, step)| step.target()).find(|target| *target != Target::Nothing);
    cluster.docker.updates_pass(first.unwrap_or(Target::Nothing)).await.map_err(StartRefusal::Fault)
}

async fn note(cluster: &Cluster, record: &ChangeRecord, kind: LoggedEventKind) -> Result<(), StartRefusal> {
    let written = append_to_local_log(cluster, record, kind).await;
    written.map_err(|error| StartRefusal::NotJournaled { why: error.to_string() })
}

async fn claim(
    cluster: &Cluster,
    record: &ChangeRecord,
    by: &str,
    reason: &str,
) -> Result<(ChangeTicket, Duration), StartRefusal> {
    let plan = &record.plan;
    let mut labels = TicketContent {
        group: plan.group.to_string(),
        owner: cluster.docker.process().new_owner(),
        beat: 0,
        state: ChangeState::Running,
        units: vec![StepState::Untouched; plan.steps.len()],
        post: None,
        by: clean(by),
        why: clean(&plan.reason(reason)),
        at: Some(cluster.docker.clock().now()),
        summary: clean(&plan.summary()),
        home: cluster.docker.process().identity(),
        extra: std::collections::BTreeMap::new(),
    };
    labels.set_kind(plan);
    labels.set_refresh(plan);
    let began = cluster.docker.clock().boottime();
    loop {
        match cluster.journal.claim(&plan.group, plan.parent + 1, &record.change, &labels, record.v).await {
            // Any of the attempts may have succeeded, so use the time of the first.
            Ok(ClaimResult::Ours(ticket)) => return Ok((*ticket, began)),
            Ok(ClaimResult::Taken(ticket)) => return Err(taken(*ticket, &record.change)),
            Ok(ClaimResult::Blocked(config)) => return Err(StartRefusal::NumberBlocked { config }),
            Err(fault @ DockerError::ReadOnly { .. }) => return Err(StartRefusal::Fault(fault)),
            Err(fault) if cluster.docker.clock().boottime().saturating_sub(began) > CLAIM_TIMEOUT => {
                return Err(StartRefusal::Unknown { why: fault.why() });
            }
            Err(_) => tokio::time::sleep(RETRY).await,
        }
    }
}

/// With a journal on disk, refuses the plan if the swarm's own journal has an unfinished change for the same group.
async fn not_in_the_swarm(cluster: &Cluster, plan: &Plan) -> Result<(), StartRefusal> {
    if !cluster.journal.is_local() {
        return Ok(());
    }
    match cluster.journal.open_in_swarm(&plan.group).await {
        Ok(Some(ticket)) => Err(StartRefusal::GroupBusy { change: ticket.name(), by: ticket.labels.by }),
        // Without permission to create configs, listing them may be forbidden too.
        Ok(None) | Err(_) => Ok(()),
    }
}

/// Explains why this process could not claim the group's next change number. `ticket` is the journal entry that already
/// has that number.
fn taken(ticket: ChangeTicket, change: &ChangeId) -> StartRefusal {
    let (name, by) = (ticket.name(), ticket.labels.by);
    if ticket.change == *change {
        StartRefusal::Lost { by }
    } else if ticket.labels.state.is_terminal() {
        StartRefusal::Stale { moved: format!("{by} made another change in the meantime") }
    } else {
        StartRefusal::GroupBusy { change: name, by }
    }
}

/// Checks that the plan is based on the group's latest change, and that this change has ended. If the latest change was
/// abandoned before its first step, closes its ticket.
async fn newest_is_parent(cluster: &Cluster, plan: &Plan) -> Result<(), StartRefusal> {
    let tickets = cluster.journal.tickets_of(&plan.group).await.map_err(StartRefusal::Fault)?;
    let Some(mut newest) = tickets.last().cloned() else {
        return if plan.parent == 0 {
            Ok(())
        } else {
            Err(StartRefusal::Stale { moved: "the history that the plan is based on no longer exists".into() })
        };
    };
    if newest.seq != plan.parent {
        return Err(StartRefusal::Stale {
            moved: format!("{} made another change in the meantime ({})", newest.labels.by, newest.change),
        });
    }
    if newest.labels.state.is_terminal() {
        return same_pins(cluster, tickets, plan).await;
    }
    if newest.is_foreign() {
        return Err(StartRefusal::Newer { change: newest.name() });
    }
    let is_silent = newest.is_unbegun()
        && cluster.journal.liveness(&mut newest).await.map_err(StartRefusal::Fault)? == Liveness::Unresponsive;
    // A delayed write may have started or ended the change during the wait.
    if !is_silent || !newest.is_unbegun() || newest.labels.state.is_terminal() {
        return Err(StartRefusal::GroupBusy { change: newest.name(), by: newest.labels.by });
    }
    close(cluster, newest).await
}

/// Refuses a plan if the group's pins have changed since the plan was made.
///
/// This happens when the previous change was still running during planning. The plan would overwrite that change's
/// pins.
async fn same_pins(cluster: &Cluster, tickets: Vec<ChangeTicket>, plan: &Plan) -> Result<(), StartRefusal> {
    let (mut world, now) = (World::default(), cluster.docker.clock().now());
    world.apply(Observation::Tickets(tickets), now);
    let unread = world.pins(&plan.group).err().cloned();
    if let Some(change) = unread {
        world.apply(cluster.journal.observe_record(&change).await.map_err(StartRefusal::Fault)?, now);
    }
    // The pins may have expired because their stack was removed.
    if plan.pins_before.is_none() && world.pins(&plan.group) != Ok(None) {
        world.apply(
            Observation::Services(
                cluster.world().await.map_err(StartRefusal::Fault)?.services.values().cloned().collect(),
            ),
            now,
        );
    }
    if world.pins(&plan.group) == Ok(plan.pins_before.as_deref()) {
        return Ok(());
    }
    let by = world.history(&plan.group).newest().map_or_default(|newest| newest.ticket.labels.by.clone());
    Err(StartRefusal::Stale { moved: format!("{by} changed the pins in the meantime") })
}

/// Marks a change as abandoned. The change must have no live owner and must not have posted anything.
///
/// If the owner is alive after all, its next ticket write fails, so it still posts nothing.
async fn close(cluster: &Cluster, ticket: ChangeTicket) -> Result<(), StartRefusal> {
    let (change, by) = (ticket.name(), ticket.labels.by.clone());
    let keeper = TicketWriter::start(cluster.journal.clone(), ticket, cluster.docker.clock().boottime());
    let mine = cluster.docker.process().new_owner();
    let voided = keeper
        .write(move |labels| {
            labels.owner = mine;
            labels.state = ChangeState::Abandoned;
        })
        .await;
    voided.map_err(|lost| match lost {
        LeaseLost::TakenOver(_) => StartRefusal::GroupBusy { change, by },
        LeaseLost::Stuck(why) => StartRefusal::Unknown { why },
    })
}
