//! `releases enable`, `disable` and `drop`.

use pinnace_core::swarm::GroupKey;
use pinnace_core::text::command::Command;
use pinnace_core::text::hint::Hint;
use pinnace_core::text::name_list::{counted, join_names};
use pinnace_core::text::sanitize::clean;
use pinnace_core::wire::v1::{KeptReleaseEntry, ReleasesEnabled, ReleasesRemoved};
use pinnace_core::world::World;
use pinnace_engine::docker::{KEY_SERVICE, NotEnabled};

use crate::cli::args::RemovalArgs;
use crate::cli::connect::cluster_guard::admit_journal_write;
use crate::cli::connect::session::Session;
use crate::cli::failure::{Exit, Failure, trouble, usage};

pub fn enable_hint() -> Hint {
    Command::EnableReleases + " turns them on"
}

pub(super) async fn enable(session: &Session, keep: Option<usize>, cluster: Option<&str>) -> Result<Exit, Failure> {
    admit_journal_write(session, cluster).await?;
    super::warn_of_loss(session, None).await;
    let keep = session.cluster.docker.enable_releases(keep).await.map_err(|error| match error {
        NotEnabled::Fault(fault) => fault.into(),
        NotEnabled::KeyLost => trouble(error.to_string(), ""),
        NotEnabled::NameTaken => trouble(
            error.to_string(),
            format!("if you do not need that service, remove it: `docker service rm {KEY_SERVICE}`"),
        ),
    })?;
    let terms = [
        "Releases are enabled for every manager and pipeline of this swarm, and do not expire.".to_owned(),
        format!(
            "What is stored: the last {keep} working specs of each stack or standalone service, including \
         the values of environment variables, as encrypted configs."
        ),
        "Who can read them: anyone who can inspect services and read configs. Old passwords stay readable after \
         you replace them."
            .to_owned(),
        format!(
            "pinnace has added the service {KEY_SERVICE}, which stores the encryption key and runs no \
         tasks. If you remove this service, all releases are lost."
        ),
        "If you deploy with another tool, `pinnace wait STACK`, `pinnace record` or an open console stores the \
         release once the services work."
            .to_owned(),
    ];
    for line in &terms {
        if session.out.is_json { session.out.remark(line) } else { session.out.say(line) }
    }
    let world = session.world().await?;
    let mut kept = Vec::new();
    let mut waiting = Vec::new();
    for (group, _) in world.groups() {
        match super::probe_and_keep(session, &world, group).await {
            Some(release) if session.out.is_json => kept.push(KeptReleaseEntry::new(group, &release)),
            Some(release) => session.out.success(&clean(&format!("{group}: {release}"))),
            None => waiting.push(group.to_string()),
        }
    }
    if session.out.is_json {
        session.out.json(&ReleasesEnabled { enabled: true, keep, releases: kept, not_stored: waiting });
    } else if !waiting.is_empty() {
        let names = clean(&join_names(&waiting, 10));
        session.out.remark(&format!(
            "no release stored yet for {names}; run {} once the services are healthy and stable",
            Command::Record
        ));
    }
    Ok(Exit::Done)
}

pub(super) async fn disable(session: &Session, world: &World, removal: &RemovalArgs) -> Result<Exit, Failure> {
    let docker = &session.cluster.docker;
    admit_journal_write(session, removal.ack_cluster.as_deref()).await?;
    let count = docker.release_configs().await?.len();
    if count > 0 || world.keeps_releases() {
        acknowledge(removal, &format!("the encryption key and {}", counted(count, "release")))?;
    }
    let removed = docker.disable_releases().await?;
    if session.out.is_json {
        session.out.json(&ReleasesRemoved { enabled: Some(false), removed });
    } else {
        session.out.success(&format!("releases are disabled; {} removed", counted(removed, "release")));
    }
    Ok(Exit::Done)
}

pub(super) async fn remove(
    session: &Session,
    group: &GroupKey,
    numbers: &[u64],
    removal: &RemovalArgs,
) -> Result<Exit, Failure> {
    let docker = &session.cluster.docker;
    let releases = docker.releases(group).await?;
    let numbers: std::collections::BTreeSet<u64> = numbers.iter().copied().collect();
    for &number in &numbers {
        if releases.find(number).is_none() && releases.skipped.iter().all(|skipped| skipped.number != number) {
            return Err(usage(format!("{group} has no release {number}"), super::list_hint(group)));
        }
    }
    admit_journal_write(session, removal.ack_cluster.as_deref()).await?;
    let what = clean(&format!("{} of {group}", counted(numbers.len(), "release")));
    acknowledge(removal, &what)?;
    let highest = releases.kept.iter().map(|release| release.number).max();
    if let Some(number) = highest.filter(|number| numbers.contains(number)) {
        docker.retire_release_number(group, number).await?;
    }
    for &number in &numbers {
        docker.drop_release(group, number).await?;
    }
    if session.out.is_json {
        session.out.json(&ReleasesRemoved { enabled: None, removed: numbers.len() });
    } else {
        session.out.success(&format!("{what} removed"));
    }
    Ok(Exit::Done)
}

fn acknowledge(removal: &RemovalArgs, what: &str) -> Result<(), Failure> {
    if removal.ack {
        return Ok(());
    }
    let message = format!("this removes {what}, and cannot be undone");
    Err(Failure::new(Exit::Choice, message, "add `--ack` to confirm").not_started().into())
}
