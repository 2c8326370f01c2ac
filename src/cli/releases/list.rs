//! Lists releases by what changed.

use pinnace_core::journal::ReleaseLoss;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::age;
use pinnace_core::wire::v1::ReleasesOutput;
use pinnace_core::world::World;

use super::switch::enable_hint;
use super::{loss_warning, warn_of_loss};
use crate::cli::connect::session::Session;
use crate::cli::failure::{Exit, Failure};

pub(super) async fn run(session: &Session, world: &World, name: Option<&str>, json: bool) -> Result<Exit, Failure> {
    let docker = &session.cluster.docker;
    let mut output = ReleasesOutput { enabled: world.keeps_releases(), ..ReleasesOutput::default() };
    if let Some(name) = name {
        let (group, _) = super::target(session, world, name).await?;
        output.add(&group, &docker.releases(&group).await?);
    } else {
        for (group, releases) in docker.all_releases().await? {
            output.add(&group, &releases);
        }
    }
    if output.enabled {
        warn_of_loss(session, None).await;
    }
    if json {
        session.out.json(&output);
        return Ok(Exit::Done);
    }
    let now = docker.clock().now();
    for (at, entries) in output.releases.chunk_by(|entry, next| entry.group == next.group).enumerate() {
        if at > 0 {
            session.out.line("");
        }
        if name.is_none() {
            session.out.line(&clean(&entries[0].group.to_string()));
        }
        let mut rows = vec![["RELEASE", "WHEN", "BY", "WHAT CHANGED"].map(str::to_owned).to_vec()];
        for entry in entries {
            let when = entry.at.map(|at| format!("{} ago", age(now.since(at)))).unwrap_or_default();
            let mark = if entry.runs_now { " (runs now)" } else { "" };
            rows.push(vec![entry.number.to_string(), when, entry.by.clone(), entry.changes.join("; ") + mark]);
        }
        session.out.table(&rows);
    }
    for skipped in &output.skipped {
        session.out.note(&clean(&format!("warning: {}: {}", skipped.group, skipped.release)));
    }
    if output.enabled && !output.skipped.is_empty() {
        session
            .out
            .note(&format!("hint: `pinnace releases drop GROUP NUMBER… --ack{}` removes releases", session.option()));
    }
    match (output.enabled, output.skipped.is_empty()) {
        (false, true) => session.out.line(&format!("this swarm keeps no releases; {}", enable_hint(session))),
        (false, false) => session.out.note(&loss_warning(&ReleaseLoss::Key, &session.option())),
        (true, _) if output.releases.is_empty() => {
            session.out.line(&format!("no release yet; `pinnace record{}` stores what works now", session.option()));
        }
        (true, _) => {}
    }
    Ok(Exit::Done)
}
