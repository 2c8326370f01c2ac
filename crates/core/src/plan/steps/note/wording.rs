//! The words of each note: a clause about its step, which can follow the names of services.

use std::time::Duration;

use super::{
    AllAtOnceCost, BuildFace, CredentialChoice, EarlyEnd, EndedSlots, FailurePolicy, Note, OrderEffect,
    RedeployedBuild, StartCount, TargetDoubt,
};
use crate::plan::kept_build::KEPT_BUILDS;
use crate::plan::{NoWayBack, PaceMeans, TaskImpact, counted_replicas};
use crate::reference::{digest_of, short};
use crate::swarm::FailureAction;
use crate::text::size::size;
use crate::text::{join_names, plural};
use crate::time::{age, span};

/// The most services, nodes, slots or labels that a note names.
const NAMED: usize = 6;

impl Note {
    pub(super) fn text(&self) -> String {
        match self {
            Self::Pinned(key) => format!("by {key}"),
            Self::PinnedToManifest(key, version) => format!("by {key}: the manifest's image for {version}"),
            Self::FallsBackToManifest(version) => format!("no longer pinned: falls back to the manifest's image for {version}"),
            Self::Unpinned => "no longer pinned: keeps its image".into(),
            Self::HasImage => "already has this image".into(),
            Self::LeftOut => "left out".into(),
            Self::Stopped => "stopped: no task restarts".into(),
            Self::InvalidImage => "its image is not a valid reference".into(),
            Self::Redeploys(build) => redeploy(*build).into(),
            Self::ControlPlaneMayRestart => "has this image; the control plane restarts it if anything else differs from its spec".into(),
            Self::EndsHold { keeps_canary: true } => "keeps the canary that Docker rolled back to, unless you choose another image".into(),
            Self::EndsHold { keeps_canary: false } => "keeps its image".into(),
            Self::RollbackTarget(text) | Self::TagMoved(text) => text.clone(),
            Self::PartsStay(parts) => format!("stays as it is now: {parts}"),
            Self::PortsStay => "tasks keep no copy of ports: those stay, and a task that had others restarts".into(),
            Self::NotRestored(edits) => format!("also changed, and not restored: {edits}"),
            Self::SettingRestored(setting) => format!("the {setting} goes back"),
            Self::ReplicasRestored { from, to } => format!("replicas go back from {from} to {to}"),
            Self::Scales { to: 0, .. } => "stops; the journal keeps the number for the next start".into(),
            Self::Scales { from: 0, .. } => "starts".into(),
            Self::Scales { from, to } => {
                let way = if to > from { "more" } else { "fewer" };
                counted(to.abs_diff(*from), &format!("{way} replica"), &format!("{way} replicas"))
            }
            Self::Starts(StartCount::NotStopped) => "it is not stopped".into(),
            Self::Starts(StartCount::FromJournal) => "starts again with its last number in the journal".into(),
            Self::Starts(StartCount::Unknown) => "starts with 1: its earlier replica count is not known".into(),

            Self::Restarts { effect, restarting_on, staying_on } => restarts(*effect, restarting_on, staying_on),
            Self::StartsFromNone(count) => format!("{}, none was running", counted(*count, "task starts", "tasks start")),
            Self::Outage => "the service will be down until a new task runs".into(),
            Self::Rolling => "its tasks are replaced in turns, so some run at all times".into(),
 Self::StartFirst => "old tasks stop after new ones are running".into(),
            Self::TaskDowntime { stop, pull_bytes, last_start, is_only_task } => {
                let of = if *is_only_task { "" } else { " of each task" };
                let took = last_start.map(|took| format!(", last time {}", age(took))).unwrap_or_default();
                format!("downtime{of}: a stop of ≤ {}, {}, and the start{took}", age(*stop), pull(*pull_bytes))
            }
            Self::StartsAfterPull { pull_bytes } => format!("starts after {}", pull(*pull_bytes)),
            Self::AllAtOnce(cost) => all_at_once(*cost),
            Self::Delay { is_rollback, each, waits, least, whole_change } => {
                let kind = if *is_rollback { "rollback" } else { "update" };
                format!("{kind} delay of {}{}", span(*each), delay_effect(*waits, *least, *whole_change))
            }
            Self::Pace { by, skipped_delay } => {
                let means = match by {
                    PaceMeans::UpdatePolicy => "by its update policy",
                    PaceMeans::EngineRollback => "by Docker's own rollback",
                    PaceMeans::TemporaryPolicy => "its update policy is replaced meanwhile, and then restored",
                };
                match skipped_delay {
                    Some(delay) => format!("{means}, without the update delay of {}", span(*delay)),
                    None => means.into(),
                }
            }
            Self::Order(effect) => order(effect),
            Self::NotPulledFirst(why) => format!("the image is not pulled first: {why}"),
            Self::Credentials { choice, host, .. } => format!("credentials: {}", credentials(*choice, host)),
            Self::SameBuild { old_tag, tag } => format!("`{tag}` is the same image as `{old_tag}`: only the name changes"),
            Self::BuildMoved { tag, from, to } => format!("`{tag}` moves from {} to {}", face(from), face(to)),
            Self::OlderBuild { name, age: own, by } => format!("{name} is an older build: it was built {} ago, {} before what runs", age(*own), age(*by)),
            Self::NewestOfSample { name, read, listed } => format!("{name} is the newest of {read} read, out of {listed}: others may be newer"),
            Self::Commits { address, is_back: false } => format!("the commits that it brings: {address}"),
            Self::Commits { address, is_back: true } => format!("the commits that it takes out: {address}"),
            Self::Rebuilt(tag) => format!("{tag} was built again on its node; the service gets the new build by its id"),
            Self::KeepsBuild(tag) => format!("the build is kept as {tag}; its last {KEPT_BUILDS} stay"),
            Self::EarlierBuildGone => "no rollback is possible: the engine no longer has the image that runs".into(),
            Self::DockerRollsBackToTag(id) => format!("Docker's own rollback would start the new build again; to go back then, pin {id}"),
            Self::TargetLastUsed(target, ago) => format!("{target} was last in use {} ago", age(*ago)),
            Self::ReleaseAge(number, ago) => format!("release {number} was stored {} ago", age(*ago)),
            Self::HeadStart => "it has no health check, and a job behind it is not retried: unless `--settle` is given, it gets the stuck time to start".into(),
            Self::LedLast => "it led last, so it starts first".into(),
            Self::RequestsBeforeProbe => "a new task gets requests as soon as it runs, whatever its probe says; a health check prevents that".into(),
            Self::LeavesNetwork(network, others) if others.is_empty() => format!("it leaves the network {network}"),
            Self::LeavesNetwork(network, others) => format!("it leaves the network {network}, which it shares with {}", join_names(others, NAMED)),
            Self::InitialPassword(variable) => format!("{variable} counts only for an empty volume: the database keeps its password until you change it there"),

            Self::NoHealthCheck { is_certain, lost, restarts } => {
                let known = if *is_certain { "" } else { " known" };
                format!("no health check{known}, so Docker may replace {lost} of {restarts} tasks before it notices a broken image")
            }
            Self::FailurePolicy(policy) => failure_policy(policy),
            Self::EarlyEndFails { monitor, then } => {
                let then = match then {
                    EarlyEnd::RollsBack => "rolls back, which runs the old spec again",
                    EarlyEnd::Pauses => "pauses",
                    EarlyEnd::CountsAsDone => "pauses; pinnace counts exit code 0 as done",
                    EarlyEnd::IsContinued => "pauses; after exit code 0 pinnace continues until every task has run",
                };
                format!("if a task ends within {}, Docker treats that as a failure and {then}", span(*monitor))
            }
            Self::RollbackFailure { others_follow } => {
                let then = if *others_follow { "the others still follow" } else { "the change stops and asks you" };
                format!("if it fails, {then}; nothing is rolled back automatically")
            }
            Self::SpreadsStopFirst => "to spread them, its tasks stop first this time, one after another".into(),
            Self::StopFirstRollback => "a rollback would be stop-first, so the service would be down meanwhile".into(),
            Self::RollbackPolicy => "that rollback goes by its rollback policy, which may stand in for its update policy meanwhile".into(),
            Self::RestoresSpec => "if it fails, pinnace restores its current spec".into(),
            Self::RollsBackTo { image, doubt, service, reruns_job } => {
                let digest = digest_of(image).map(|digest| format!("@{}", digest.short())).unwrap_or_default();
                let doubt = match doubt {
                    Some(TargetDoubt::Failed) => format!(", which failed in {service}"),
                    Some(TargetDoubt::NotKnownToRun) => format!(", not known to have run in {service}"),
                    Some(TargetDoubt::TagOnly) => ", tag only: it may be another image then".into(),
                    None => String::new(),
                };
                let rerun = if *reruns_job { ", which runs the old job again" } else { "" };
                format!("if it fails, pinnace rolls back to {}{digest}{doubt}{rerun}", short(image))
            }
            Self::NoWayBack(NoWayBack::Data) => "cannot be undone: once a new task has started, pinnace keeps the new image, even if it fails".into(),
            Self::NoWayBack(NoWayBack::TagMoved) => "if it fails, it keeps the digest: its tag alone would start another build".into(),
            Self::OneWayUpdate { product, older, newer } => format!("no rollback to {product} {older} once {newer} has started"),
            Self::ReplacesPin { image, change, by } => format!("replaces the pin to {}, which {by} set in {change}", short(image)),
            Self::OverwritesLastCopy(name) => format!("overwrites Docker's previous spec, so a rollback may no longer find {name}"),
            Self::JobStays => "a job is never rolled back, even if it fails".into(),
            Self::AlreadyFailing => "it is already failing; if it still does afterwards, nothing is rolled back".into(),
            Self::KeptAfterOthersFail { is_whole_spec: true } => "once it runs, it keeps the new spec, even if another service fails".into(),
            Self::KeptAfterOthersFail { is_whole_spec: false } => "once it runs, it keeps the new image, even if a later service fails".into(),
            Self::CanaryLosesParts(parts) => format!("after its canary, no later rollback can restore {parts}"),
            Self::CreatedStays => "it stays, even if the deploy fails".into(),
            Self::LoginOverwritesPrevious => "this overwrites the previous spec, which Docker's own rollback uses".into(),

            Self::SiteIsAsked => "it has to answer once the old tasks are gone".into(),
            Self::SiteFails(answer) => format!("it fails now ({answer}); if it still does afterwards, nothing is rolled back"),
            Self::SiteProvesNothing(answer) => format!("its answer verifies nothing ({answer}); name a page of the application"),

            Self::WaitsForRun => "an earlier run has not ended, and the deploy waits for it".into(),
            Self::StopsRetry => "this stops Docker's retry of the run that failed, which is running".into(),
            Self::ReplacesRetries => "this replaces Docker's retries of the run that failed".into(),
            Self::StopsRun { starts_another: true } => "the update stops its current run, and starts another".into(),
            Self::StopsRun { starts_another: false } => "the update stops its current run".into(),
            Self::StartsRun => "this starts a run".into(),
            Self::MayStopRun => "the update starts no run, and stops one that has begun by then".into(),
            Self::Parked => "it gets 0 replicas until its next turn, so that no run starts now".into(),

            Self::AddsTasks { added, before, runs_none } => {
                let others = match before {
                    0 => "none was running",
                    _ if *runs_none => "none runs now",
                    1 => "the current one stays",
                    _ => "the current ones stay",
                };
                format!("{}, {others}", counted(*added, "task starts", "tasks start"))
            }
            Self::Room(nodes) if nodes.is_empty() => "no node has room now".into(),
            Self::Room(nodes) => format!("room on {}", join_names(nodes, NAMED)),
            Self::EndsTasks { ends, left, slots } => {
                format!("{}: {}", counted(*ends, "task ends", "tasks end"), ended_slots(*left, slots.as_ref()))
            }
            Self::NoTaskRuns => "no task runs now".into(),
            Self::RemovesLogs(0) => "the logs of its past tasks are removed".into(),
            Self::RemovesLogs(1) => "its log and its past tasks are removed with it".into(),
            Self::RemovesLogs(_) => "their logs and past tasks are removed with them".into(),
            Self::StopGrace { ends, grace } => format!("{} has {} to stop", if *ends == 1 { "it" } else { "each" }, age(*grace)),
            Self::ReturnsToReplicas(count) => format!("if a new task fails, pinnace returns it to {}", counted_replicas(*count)),

            Self::PausedFirst => "first paused, so that it takes no tasks of the other nodes".into(),
            Self::TasksRunOn(0) => "the node has no tasks, and takes no new ones".into(),
            Self::TasksRunOn(count) => format!("{} running; the node takes no new ones", counted(*count as u64, "task keeps", "tasks keep")),
            Self::GlobalTasksWait => "a global task that ends there is replaced only when the node is active".into(),
            Self::NoNodeLeft => "no node of the swarm takes tasks then: nothing that stops starts again".into(),
            Self::NodeUnreachable(state) => format!("the node is {state}: nothing is stopped there, and its containers may still run"),
            Self::NoTaskStops => "no task stops".into(),
            Self::NoTaskMoves => "no task starts or stops".into(),
            Self::TasksStopAtOnce { count, is_upper_bound } => {
                let most = if *is_upper_bound { "up to " } else { "" };
                format!("{most}{} at once, whatever `update_config` says", counted(*count, "task stops", "tasks stop"))
            }
            Self::StopsBeforeReplacement => "each stops before its replacement starts; the engine chooses the other node".into(),
            Self::StaysManager(votes) => format!("it stays a manager: if the machine is then stopped, {}", votes.describe()),
            Self::TasksMayStart(services) if services.is_empty() => "no task waits for this node".into(),
            Self::TasksMayStart(services) => format!("pending and global tasks may start here: {}", join_names(services, NAMED)),
            Self::MovedTasksStay => "tasks that moved away stay where they are".into(),
            Self::NotReadyYet(state) => format!("the node is {state}: it takes tasks when it is ready"),
            Self::CountedTasks { tasks: 0, .. } => "the swarm counts no task on it; if its machine runs, containers may still run there".into(),
            Self::CountedTasks { tasks, services } => format!(
                "the swarm still counts {tasks} {} on it ({}): if its machine runs, their containers may too",
                plural(*tasks, "task"),
                join_names(services, NAMED)
            ),
            Self::DataStays(data) => format!("data that stays on its disk: {}", join_names(data, NAMED)),
            Self::LabelsLost(labels) => format!("its labels are lost: {}", join_names(labels, NAMED)),
            Self::HasNoVote(votes) => format!("it has no vote: {} of {} managers stay reachable", votes.reachable, votes.members),
            Self::NodeTakesNoTasks(standing) => format!("the node is {standing}: no task starts or stops now"),
            Self::Evicts => "tasks that no longer fit stop at once, whatever `update_config` says".into(),
            Self::RestartDelay => "a replacement starts after its restart delay, even if the old task still stops".into(),
        }
    }
}

fn counted(count: u64, one: &str, several: &str) -> String {
    format!("{count} {}", if count == 1 { one } else { several })
}

fn face(build: &BuildFace) -> String {
    match (&build.commit, build.age.map(age)) {
        (Some(commit), Some(age)) => format!("commit {commit} (built {age} ago)"),
        (Some(commit), None) => format!("commit {commit}"),
        (None, Some(age)) => format!("the build of {age} ago"),
        (None, None) => "an undated build".to_owned(),
    }
}

fn redeploy(build: RedeployedBuild) -> &'static str {
    match build {
        RedeployedBuild::SameDigest => "redeploys, with the same digest",
        RedeployedBuild::TagUnmoved => "redeploys: its tag still names the same image",
        RedeployedBuild::RunningBuild => "redeploys the build that runs; its tag names another one now",
        RedeployedBuild::ResolvedDigest => "redeploys, with the digest that its tag names now",
        RedeployedBuild::Newest => "redeploys, with the image that its tag names now",
        RedeployedBuild::TagOnly => "redeploys, by tag only",
        RedeployedBuild::Unknown => "the image that its tag names now is not known",
    }
}

fn restarts(effect: TaskImpact, restarting_on: &[String], staying_on: &[String]) -> String {
    if effect.restarts == 0 && effect.stays == 0 {
        return "no task runs: nothing restarts".into();
    }
    let mut text = format!("{}{}", effect.at_most(), counted(effect.restarts, "task restarts", "tasks restart"));
    // The new ones may start elsewhere.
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
        Some(bytes) => format!("a pull of ≤ {}, unless cached", size(bytes)),
        None => "a pull, unless cached".into(),
    }
}

fn all_at_once(cost: AllAtOnceCost) -> String {
    match cost {
        AllAtOnceCost::RefusedForDatabase => "not all at once: it is a database".into(),
        AllAtOnceCost::Nothing => "all at once costs nothing: none of those tasks stays up".into(),
        AllAtOnceCost::Room(tasks) => {
            format!("all at once needs room for {tasks} more until the old tasks have stopped")
        }
        AllAtOnceCost::Outage => "all at once: the service will be down until the restored tasks run".into(),
        AllAtOnceCost::FewerTasks { stays, running } => {
            format!("all at once: only {stays} of {running} run until the restored tasks do")
        }
    }
}

fn delay_effect(waits: u32, least: Duration, whole_change: Duration) -> String {
    let whole =
        if whole_change > least { format!(", the whole change {} or more", span(whole_change)) } else { String::new() };
    match waits {
        0 => ": Docker watches the new tasks that long, and none waits for it".into(),
        1 => format!(": this takes {} or more{whole}", span(least)),
        _ => format!(", {waits} times: this takes {} or more{whole}", span(least)),
    }
}

fn order(effect: &OrderEffect) -> String {
    match effect {
        OrderEffect::CannotClash => "stays start-first: its tasks cannot clash".into(),
        OrderEffect::StartFirstRefused(why) => format!("stays stop-first: {why}"),
        OrderEffect::BecomesStopFirst { docker_rolls_back: true } => {
            "stop-first stays in its update policy, unless Docker rolls back automatically: that restores start-first"
                .into()
        }
        OrderEffect::BecomesStopFirst { docker_rolls_back: false } => {
            "stop-first stays in its update policy, also if pinnace rolls back".into()
        }
        OrderEffect::BecomesStartFirst => {
            "start-first stays in its update policy; a rollback restores the policy".into()
        }
    }
}

fn credentials(choice: CredentialChoice, host: &str) -> String {
    match choice {
        CredentialChoice::Yours => format!("yours for {host} replace any that the service has"),
        CredentialChoice::Previous => format!("those of the previous spec, for {host}"),
        CredentialChoice::YouHaveNone => format!("you have none for {host}; any that the service has stay"),
        CredentialChoice::YoursUnused => format!("any that the service has; yours for {host} can be sent instead"),
        CredentialChoice::NoneKnown => format!("none known for {host}, neither here nor in the service"),
    }
}

fn failure_policy(policy: &FailurePolicy) -> String {
    let action = match &policy.action {
        FailureAction::Rollback => "rolls back automatically",
        FailureAction::Pause => "pauses",
        FailureAction::Continue => "continues with the others",
        FailureAction::Other(other) => other,
    };
    let on_failure = format!("on failure Docker {action}{}", if policy.is_default { " (the default)" } else { "" });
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
            "{at_once}; {on_failure}; unless the image has a health check, {lost} of {} may be down by then",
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
        None => "the engine chooses which, and balances the nodes".into(),
    }
}
