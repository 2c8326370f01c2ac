//! Turns each note into text. The text is a clause that can be printed after the names of services.

use std::time::Duration;

use super::{
    AllAtOnceCost, BuildSummary, CredentialChoice, EarlyEnd, EndedSlots, FailurePolicy, Note, OrderEffect,
    RedeployedBuild, StartCount, TargetDoubt,
};
use crate::plan::kept_build::KEPT_BUILDS;
use crate::plan::{NoWayBack, PaceMeans, TaskImpact, counted_replicas};
use crate::reference::{digest_of, short};
use crate::swarm::FailureAction;
use crate::text::size::size;
use crate::text::{join_names, plural};
use crate::time::{age, span};

/// The maximum number of services, nodes, slots or labels to name in one note.
const NAMED: usize = 6;

impl Note {
    pub(super) fn text(&self) -> String {
        match self {
            Self::Pinned(key) => format!("set by {key}"),
            Self::PinnedToManifest(key, version) => format!("set by {key}: the manifest's image for {version}"),
            Self::FallsBackToManifest(version) => {
                format!("no longer pinned: falls back to the manifest's image for {version}")
            }
            Self::Unpinned => "no longer pinned: keeps its image".into(),
            Self::HasImage => "already has this image".into(),
            Self::LeftOut => "left out".into(),
            Self::Stopped => "stopped: no task restarts".into(),
            Self::InvalidImage => "the image is not a valid reference".into(),
            Self::Redeploys(build) => redeploy(*build).into(),
            Self::ControlPlaneMayRestart => {
                "already has this image; the control plane restarts the service if anything else differs from its spec"
                    .into()
            }
            Self::EndsHold { keeps_canary: true } => {
                "keeps the canary image that Docker rolled back to, unless you choose another image".into()
            }
            Self::EndsHold { keeps_canary: false } => "keeps its image".into(),
            Self::RollbackTarget(text) | Self::TagMoved(text) => text.clone(),
            Self::PartsStay(parts) => format!("not rolled back: {parts}"),
            Self::PortsStay => {
                "ports are not restored, because tasks keep no copy of them; a task that had other ports restarts"
                    .into()
            }
            Self::NotRestored(edits) => format!("also changed, and not restored: {edits}"),
            Self::SettingRestored(setting) => format!("the {setting} is restored"),
            Self::ReplicasRestored { from, to } => format!("replicas are restored from {from} to {to}"),
            Self::Scales { to: 0, .. } => "stops; pinnace remembers the replica count for the next start".into(),
            Self::Scales { from: 0, .. } => "starts".into(),
            Self::Scales { from, to } => {
                let way = if to > from { "more" } else { "fewer" };
                counted(to.abs_diff(*from), &format!("{way} replica"), &format!("{way} replicas"))
            }
            Self::Starts(StartCount::NotStopped) => "the service is not stopped".into(),
            Self::Starts(StartCount::FromJournal) => {
                "starts with the replica count that it had before it stopped".into()
            }
            Self::Starts(StartCount::Unknown) => "starts with 1 replica: the earlier replica count is not known".into(),

            Self::Restarts { effect, restarting_on, staying_on } => restarts(*effect, restarting_on, staying_on),
            Self::StartsFromNone(count) => {
                format!("{}; none was running", counted(*count, "task starts", "tasks start"))
            }
            Self::Outage => "the service will be down until a new task runs".into(),
            Self::Rolling => "tasks are replaced in batches, so some are always running".into(),
            Self::StartFirst => "old tasks stop after new ones are running".into(),
            Self::TaskDowntime { stop, pull_bytes, last_start, is_only_task } => {
                let of = if *is_only_task { "" } else { " per task" };
                let took = last_start.map_or_default(|took| format!(" ({} last time)", age(took)));
                format!("downtime{of}: up to {} to stop, then {}, then startup{took}", age(*stop), pull(*pull_bytes))
            }
            Self::StartsAfterPull { pull_bytes } => format!("starts after {}", pull(*pull_bytes)),
            Self::AllAtOnce(cost) => all_at_once(*cost),
            Self::Delay { is_rollback, each, waits, least, whole_change } => {
                let kind = if *is_rollback { "rollback" } else { "update" };
                format!("{kind} delay of {}{}", span(*each), delay_effect(*waits, *least, *whole_change))
            }
            Self::Pace { by, skipped_delay } => {
                let means = match by {
                    PaceMeans::UpdatePolicy => "follows the service's update policy",
                    PaceMeans::EngineRollback => "uses Docker's own rollback",
                    PaceMeans::TemporaryPolicy => "uses a temporary update policy, and then restores the original",
                };
                match skipped_delay {
                    Some(delay) => format!("{means}, without the update delay of {}", span(*delay)),
                    None => means.into(),
                }
            }
            Self::Order(effect) => order(effect),
            Self::NotPulledFirst(why) => format!("the image is not pulled first: {why}"),
            Self::Credentials { choice, host, .. } => format!("credentials: {}", credentials(*choice, host)),
            Self::SameBuild { old_tag, tag } => {
                format!("`{tag}` is the same image as `{old_tag}`: only the name changes")
            }
            Self::BuildMoved { tag, from, to } => format!("`{tag}` moves from {} to {}", face(from), face(to)),
            Self::OlderBuild { name, age: own, by } => {
                format!("{name} is an older build: built {} ago, {} before the running one", age(*own), age(*by))
            }
            Self::NewestOfSample { name, read, listed } => {
                format!("{name} is the newest of the {read} builds checked, out of {listed}; others may be newer")
            }
            Self::Commits { address, is_back: false } => format!("commits added: {address}"),
            Self::Commits { address, is_back: true } => format!("commits removed: {address}"),
            Self::Rebuilt(tag) => format!("{tag} was rebuilt on its node; the service gets the new build by image id"),
            Self::KeepsBuild(tag) => format!("the build is kept as {tag}; pinnace keeps the last {KEPT_BUILDS} builds"),
            Self::EarlierBuildGone => "no rollback is possible: Docker no longer has the running image".into(),
            Self::DockerRollsBackToTag(id) => {
                format!("Docker's own rollback would start the new build again; to get the old one, pin {id}")
            }
            Self::TargetLastUsed(target, ago) => format!("{target} was last in use {} ago", age(*ago)),
            Self::ReleaseAge(number, ago) => format!("release {number} was stored {} ago", age(*ago)),
            Self::HeadStart => "no health check, and a job that needs this service is not retried, so the service \
                gets the `--stuck` time to start unless you set `--settle`"
                .into(),
            Self::LedLast => "this member was the last primary, so it starts first".into(),
            Self::RequestsBeforeProbe => {
                "a new task receives requests before its probe passes; add a health check to prevent that".into()
            }
            Self::LeavesNetwork(network, others) if others.is_empty() => {
                format!("the service leaves the network {network}")
            }
            Self::LeavesNetwork(network, others) => {
                format!("the service leaves the network {network}, which it shares with {}", join_names(others, NAMED))
            }
            Self::InitialPassword(variable) => format!(
                "{variable} only applies to an empty volume; an existing \
                database keeps its password until you change it in the database"
            ),

            Self::NoHealthCheck { is_certain, lost, restarts } => {
                let check = if *is_certain { "no health check" } else { "no known health check" };
                format!("{check}: a broken image could replace {lost} of {restarts} tasks")
            }
            Self::FailurePolicy(policy) => failure_policy(policy),
            Self::EarlyEndFails { monitor, then } => {
                let then = match then {
                    EarlyEnd::RollsBack => "rolls back, which runs the old spec again",
                    EarlyEnd::Pauses => "pauses",
                    EarlyEnd::CountsAsDone => "pauses; pinnace treats exit code 0 as success",
                    EarlyEnd::IsContinued => {
                        "pauses; after exit code 0, pinnace resumes the update until every task has run"
                    }
                };
                format!("if a task exits within {}, Docker treats that as a failure and {then}", span(*monitor))
            }
            Self::RollbackFailure { others_follow } => {
                let then =
                    if *others_follow { "the other services still follow" } else { "the change stops and asks you" };
                format!("if this step fails, {then}; nothing is rolled back automatically")
            }
            Self::SpreadsStopFirst => {
                "this time tasks stop first, one at a time, so that they spread across the nodes".into()
            }
            Self::StopFirstRollback => "a rollback would be stop-first, and so cause downtime".into(),
            Self::RollbackPolicy => {
                "that rollback follows the service's rollback policy, which may temporarily replace its update policy"
                    .into()
            }
            Self::RestoresSpec => "if the update fails, pinnace restores the current spec".into(),
            Self::RollsBackTo { image, doubt, service, reruns_job } => {
                let digest = digest_of(image).map_or_default(|digest| format!("@{}", digest.short()));
                let doubt = match doubt {
                    Some(TargetDoubt::Failed) => format!(", which failed in {service}"),
                    Some(TargetDoubt::NotKnownToRun) => format!(", not known to have run in {service}"),
                    Some(TargetDoubt::TagOnly) => {
                        " (no digest, so the tag may point to a different image by then)".into()
                    }
                    None => String::new(),
                };
                let rerun = if *reruns_job { ", which runs the old job again" } else { "" };
                format!("if the update fails, pinnace rolls back to {}{digest}{doubt}{rerun}", short(image))
            }
            Self::NoWayBack(NoWayBack::Data) => {
                "cannot be undone: once a new task has started, pinnace keeps the new image, even if it fails".into()
            }
            Self::NoWayBack(NoWayBack::TagMoved) => {
                "if the update fails, the service keeps the digest, because the tag now points to a different build"
                    .into()
            }
            Self::OneWayUpdate { product, older, newer } => {
                format!("no rollback to {product} {older} once {newer} has started")
            }
            Self::ReplacesPin { image, change, by } => {
                format!("replaces the pin to {}, which {by} set in {change}", short(image))
            }
            Self::OverwritesLastCopy(name) => {
                format!("overwrites Docker's previous spec, so a rollback may no longer find {name}")
            }
            Self::JobStays => "a job is never rolled back, even if it fails".into(),
            Self::AlreadyFailing => {
                "already failing; if the service still fails afterwards, nothing is rolled back".into()
            }
            Self::KeptAfterOthersFail { is_whole_spec: true } => {
                "once running, this service is not rolled back if another service fails".into()
            }
            Self::KeptAfterOthersFail { is_whole_spec: false } => {
                "once running, this service is not rolled back if a later service fails".into()
            }
            Self::CanaryLosesParts(parts) => format!("after the canary, a rollback can no longer restore {parts}"),
            Self::CreatedStays => "not removed if the deploy fails".into(),
            Self::CreatedStops { is_global: false } => "stopped if the deploy is rolled back".into(),
            Self::CreatedStops { is_global: true } => "removed if the deploy is rolled back".into(),
            Self::LoginOverwritesPrevious => {
                "this overwrites the previous spec, which Docker's own rollback uses".into()
            }

            Self::SiteIsAsked => "the site must respond after the old tasks have stopped".into(),
            Self::SiteFails(answer) => {
                format!("the site is already failing ({answer}); if it still fails afterwards, nothing is rolled back")
            }
            Self::SiteProvesNothing(answer) => format!(
                "this response does not show that the application works ({answer}); use the URL of an application page"
            ),

            Self::WaitsForRun => "the deploy waits for an earlier run that is still active".into(),
            Self::StopsRetry => "this stops Docker's current retry of the failed run".into(),
            Self::ReplacesRetries => "this replaces Docker's retries of the failed run".into(),
            Self::StopsRun { starts_another: true } => "the update stops the current run, and starts a new one".into(),
            Self::StopsRun { starts_another: false } => "the update stops the current run".into(),
            Self::StartsRun => "this starts a run".into(),
            Self::MayStopRun => "the update starts no run, but stops any run that is active by then".into(),
            Self::Parked => "scaled to 0 until its next scheduled run, so that no run starts now".into(),

            Self::AddsTasks { added, before, runs_none } => {
                let others = match before {
                    0 => "none was running",
                    _ if *runs_none => "none is running now",
                    1 => "the current one stays",
                    _ => "the current ones stay",
                };
                format!("{}, {others}", counted(*added, "task starts", "tasks start"))
            }
            Self::Room(nodes) if nodes.is_empty() => "no node has room for a new task now".into(),
            Self::Room(nodes) => format!("room on {}", join_names(nodes, NAMED)),
            Self::EndsTasks { ends, left, slots } => {
                format!("{}: {}", counted(*ends, "task ends", "tasks end"), ended_slots(*left, slots.as_ref()))
            }
            Self::NoTaskRuns => "no task is running".into(),
            Self::RemovesLogs(0) => "the logs of the service's past tasks are removed".into(),
            Self::RemovesLogs(1) => "that task's log and history are removed too".into(),
            Self::RemovesLogs(_) => "the logs and history of those tasks are removed too".into(),
            Self::StopGrace { ends, grace } => {
                format!("{} has {} to stop", if *ends == 1 { "it" } else { "each" }, age(*grace))
            }
            Self::ReturnsToReplicas(count) => {
                format!("if a new task fails, pinnace scales the service back to {}", counted_replicas(*count))
            }

            Self::PausedFirst => "paused first, so that it receives no tasks from the other nodes".into(),
            Self::TasksRunOn(0) => "the node has no tasks, and receives no new ones".into(),
            Self::TasksRunOn(count) => {
                format!("{} running; the node receives no new ones", counted(*count as u64, "task keeps", "tasks keep"))
            }
            Self::GlobalTasksWait => "a global task that exits there is not replaced until the node is active".into(),
            Self::NoNodeLeft => "no active node will be left, so stopped tasks cannot start anywhere".into(),
            Self::NodeUnreachable(state) => {
                format!("the node is {state}: Docker cannot stop its containers, so they may keep running")
            }
            Self::NoTaskStops => "no task stops".into(),
            Self::NoTaskMoves => "no task starts or stops".into(),
            Self::TasksStopAtOnce { count, is_upper_bound } => {
                let most = if *is_upper_bound { "up to " } else { "" };
                format!("{most}{} at once, regardless of `update_config`", counted(*count, "task stops", "tasks stop"))
            }
            Self::StopsBeforeReplacement => {
                "each task stops before its replacement starts; Docker chooses the new node".into()
            }
            Self::StaysManager(votes) => {
                format!("the node remains a manager: if you then shut it down, {}", votes.describe())
            }
            Self::TasksMayStart(services) if services.is_empty() => "no task is waiting for this node".into(),
            Self::TasksMayStart(services) => {
                format!("pending and global tasks may start here: {}", join_names(services, NAMED))
            }
            Self::MovedTasksStay => "tasks that moved to other nodes do not move back".into(),
            Self::NotReadyYet(state) => format!("the node is {state}: it receives tasks once it is ready"),
            Self::CountedTasks { tasks: 0, .. } => {
                "Docker lists no task on the node; if the machine is up, containers may still run there".into()
            }
            Self::CountedTasks { tasks, services } => format!(
                "Docker still lists {tasks} {} on the node ({}); if the machine is up, their containers may still run",
                plural(*tasks, "task"),
                join_names(services, NAMED)
            ),
            Self::DataStays(data) => format!("data left on the node's disk: {}", join_names(data, NAMED)),
            Self::LabelsLost(labels) => format!("the node's labels are lost: {}", join_names(labels, NAMED)),
            Self::HasNoVote(votes) => format!(
                "the node is not part of the quorum: {} of {} managers stay reachable",
                votes.reachable, votes.members
            ),
            Self::NodeTakesNoTasks(standing) => format!("the node is {standing}: no task starts or stops now"),
            Self::Evicts => {
                "tasks whose constraints are no longer met stop at once, regardless of `update_config`".into()
            }
            Self::RestartDelay => {
                "a replacement starts after its restart delay, even if the old task is still stopping".into()
            }
        }
    }
}

fn counted(count: u64, singular: &str, several: &str) -> String {
    format!("{count} {}", if count == 1 { singular } else { several })
}

fn face(build: &BuildSummary) -> String {
    match (&build.commit, build.age.map(age)) {
        (Some(commit), Some(age)) => format!("commit {commit} (built {age} ago)"),
        (Some(commit), None) => format!("commit {commit}"),
        (None, Some(age)) => format!("a build from {age} ago"),
        (None, None) => "an undated build".to_owned(),
    }
}

fn redeploy(build: RedeployedBuild) -> &'static str {
    match build {
        RedeployedBuild::SameDigest => "restarts with the same digest",
        RedeployedBuild::TagUnmoved => "restarts; the tag still points to the same image",
        RedeployedBuild::RunningBuild => "restarts with the running build; the tag now points to a different one",
        RedeployedBuild::ResolvedDigest => "restarts with the tag's current digest",
        RedeployedBuild::Newest => "restarts with the tag's current image",
        RedeployedBuild::TagOnly => "restarts by tag, without a digest",
        RedeployedBuild::Unknown => "the tag's current image is unknown",
    }
}

fn restarts(effect: TaskImpact, restarting_on: &[String], staying_on: &[String]) -> String {
    if effect.restarts == 0 && effect.stays == 0 {
        return "no task is running, so nothing restarts".into();
    }
    let mut text = format!("{}{}", effect.at_most(), counted(effect.restarts, "task restarts", "tasks restart"));
    // Say "now", because the new tasks may start on other nodes.
    if !restarting_on.is_empty() {
        text = format!("{text} (now{})", on_nodes(restarting_on));
    }
    if effect.stays > 0 {
        text = format!("{text}, {}{}", counted(effect.stays, "stays", "stay"), on_nodes(staying_on));
    }
    text
}

fn on_nodes(names: &[String]) -> String {
    match names.len() {
        0 => String::new(),
        1..=3 => format!(" on {}", names.join(", ")),
        many => format!(" on {many} nodes"),
    }
}

fn pull(bytes: Option<u64>) -> String {
    match bytes {
        Some(bytes) => format!("a pull of up to {} if not cached", size(bytes)),
        None => "a pull if not cached".into(),
    }
}

fn all_at_once(cost: AllAtOnceCost) -> String {
    match cost {
        AllAtOnceCost::RefusedForDatabase => "a database's tasks are never replaced all at once".into(),
        AllAtOnceCost::Nothing => "all at once, with no extra downtime: none of the replaced tasks stays up".into(),
        AllAtOnceCost::Room(tasks) => {
            format!("all at once: needs room for {tasks} more until the old tasks have stopped")
        }
        AllAtOnceCost::Outage => "all at once: the service will be down until the restored tasks run".into(),
        AllAtOnceCost::FewerTasks { stays, running } => {
            format!("all at once: only {stays} of {running} tasks keep running until the restored ones start")
        }
    }
}

fn delay_effect(waits: u32, least: Duration, whole_change: Duration) -> String {
    let whole = if whole_change > least {
        format!(", and the whole change at least {}", span(whole_change))
    } else {
        String::new()
    };
    match waits {
        0 => ": Docker monitors the new tasks for that long, but no task is delayed".into(),
        1 => format!(": this takes at least {}{whole}", span(least)),
        _ => format!(", {waits} times: this takes at least {}{whole}", span(least)),
    }
}

fn order(effect: &OrderEffect) -> String {
    match effect {
        OrderEffect::CannotClash => "stays start-first: old and new tasks cannot clash".into(),
        OrderEffect::StartFirstRefused(why) => format!("stays stop-first: {why}"),
        OrderEffect::BecomesStopFirst { docker_rolls_back: true } => {
            "the update policy stays stop-first afterwards, unless Docker rolls back automatically and restores \
             start-first"
                .into()
        }
        OrderEffect::BecomesStopFirst { docker_rolls_back: false } => {
            "the update policy stays stop-first afterwards, even if pinnace rolls back".into()
        }
        OrderEffect::BecomesStartFirst => {
            "the update policy stays start-first afterwards; a rollback restores the old policy".into()
        }
    }
}

fn credentials(choice: CredentialChoice, host: &str) -> String {
    match choice {
        CredentialChoice::Yours => format!("your credentials for {host} replace the service's"),
        CredentialChoice::Previous => format!("the previous spec's credentials for {host} are used"),
        CredentialChoice::Dropped => format!("the image on {host} is public, so the service's are removed"),
        CredentialChoice::YouHaveNone => format!("you are not logged in to {host}; the service keeps any that it has"),
        CredentialChoice::YoursUnused => {
            format!("the service keeps any that it has; you can send yours for {host} instead")
        }
        CredentialChoice::NoneKnown => format!("none found for {host}, on this machine or in the service"),
    }
}

fn failure_policy(policy: &FailurePolicy) -> String {
    let action = match &policy.action {
        FailureAction::Rollback => "rolls back automatically",
        FailureAction::Pause => "pauses",
        FailureAction::Continue => "continues with the other tasks",
        FailureAction::Other(other) => other,
    };
    let on_failure =
        format!("if a task fails, Docker {action}{}", if policy.is_default { " (the default)" } else { "" });
    if policy.tasks == 1 {
        return on_failure;
    }
    let at_once = match policy.parallelism {
        0 => "all at once".into(),
        1 => "one at a time".into(),
        some => format!("{some} at a time"),
    };
    match policy.lost {
        Some(lost) => format!(
            "{at_once}; {on_failure}; unless the image has a health check, {lost} of {} tasks may be down by then",
            policy.tasks
        ),
        None => format!("{at_once}; {on_failure}"),
    }
}

fn ended_slots(left: u64, slots: Option<&EndedSlots>) -> String {
    let list = |slots: &[String]| format!("{} {}", plural(slots.len(), "slot"), join_names(slots, NAMED));
    match slots {
        _ if left == 0 => "none is left".into(),
        Some(slots) => {
            format!("{}; {} {}", list(&slots.ending), list(&slots.staying), if left == 1 { "stays" } else { "stay" })
        }
        None => "Docker chooses which ones, and keeps the nodes balanced".into(),
    }
}
