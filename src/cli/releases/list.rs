//! `pinnace releases`: lists the stored releases, each with what it changed.

use pinnace_core::journal::ReleaseLoss;
use pinnace_core::text::command::Command;
use pinnace_core::time::age;
use pinnace_core::wire::v1::ReleasesOutput;
use pinnace_core::world::World;
use pinnace_pages::{Doc, Fit, Table, Text, Tone};

use super::switch::enable_hint;
use super::{tell_loss, warn_of_loss};
use crate::cli::connect::session::Session;
use crate::cli::failure::{Exit, Failure};

pub(super) async fn run(session: &Session, world: &World, name: Option<&str>) -> Result<Exit, Failure> {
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
    if session.out.is_json {
        session.out.json(&output);
        return Ok(Exit::Done);
    }
    let now = docker.clock().now();
    let mut document = Doc::default();
    for entries in output.releases.chunk_by(|entry, next| entry.group == next.group) {
        if name.is_none() {
            document.title(&entries[0].group.to_string());
        }
        let mut table = Table::new(
            0,
            &[("RELEASE", Fit::Whole), ("WHEN", Fit::Whole), ("BY", Fit::Text), ("WHAT CHANGED", Fit::Wrap)],
        );
        for entry in entries {
            let when = entry.at.map_or_default(|at| format!("{} ago", age(now.since(at))));
            let mark = Tone::Good.of(if entry.runs_now { " (current)" } else { "" });
            table.row([
                entry.number.to_string().into(),
                when.into(),
                Text::from(&entry.by),
                Text::from(entry.changes.join("; ")) + mark,
            ]);
        }
        document.table(table);
    }
    session.out.print(&document);
    for skipped in &output.skipped {
        session.out.warn(&format!("{}: {}", skipped.group, skipped.release), "");
    }
    if output.enabled && !output.skipped.is_empty() {
        session.out.hint(&(Command::DropReleases + " removes releases"));
    }
    match (output.enabled, output.skipped.is_empty()) {
        (false, true) => session.out.say(&format!("releases are off in this swarm; {}", enable_hint())),
        (false, false) => tell_loss(&session.out, &ReleaseLoss::Key),
        (true, _) if output.releases.is_empty() => {
            session.out.say(&format!("no releases yet; {} stores the working services as a release", Command::Record));
        }
        (true, _) => {}
    }
    Ok(Exit::Done)
}
