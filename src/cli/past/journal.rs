//! `pinnace journal`: finds and repairs journal entries that are unreadable or contradict each other.

use pinnace_core::journal::{AuditedConfig, FaultyEntry, JournalPlace, JournalRepair, audit};
use pinnace_core::text::command::Command;
use pinnace_core::wire::v1::{JournalFaultEntry, JournalFaultReport};
use pinnace_core::world::{VanishedGroup, vanished_groups};
use pinnace_pages::{Doc, Tone};

use super::history::logged_changes;
use crate::cli::connect::cluster_guard::admit_journal_write;
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure};

/// Lists the faulty journal entries. Exits with 1 if there are any.
pub async fn check(cli: &CliContext) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let (place, faults) = faults(&session, &session.cluster.journal.audited().await?).await?;
    let mut entries: Vec<JournalFaultEntry> = faults.iter().map(|fault| entry(fault, false)).collect();
    entries.extend(session.cluster.journal.left_jobs().await?.iter().map(|job| left_job(job, false)));
    let is_sound = entries.is_empty();
    let can_repair = entries.iter().any(|entry| entry.repair != "keep");
    show(&session, &place, entries);
    if can_repair {
        session.out.hint(&(Command::ShowJournalRepair + " previews the repair"));
    }
    Ok(if is_sound { Exit::Done } else { Exit::Trouble })
}

/// Repairs the faulty journal entries. Without `yes`, only shows what would be done.
pub async fn repair(cli: &CliContext, yes: bool, named: Option<&str>) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let mut stored = session.cluster.journal.audited().await?;
    let vanished = removable_groups(&session, &stored).await.unwrap_or_else(|failure| {
        session.out.warn(&format!("cannot check which stacks and services still exist: {}", failure.message), "");
        Vec::new()
    });
    stored.retain(|config| !vanished.iter().flat_map(|group| &group.entries).any(|entry| entry.config == config.name));
    let (place, faults) = faults(&session, &stored).await?;
    let jobs = session.cluster.journal.left_jobs().await?;
    let open = vanished.len()
        + jobs.len()
        + faults.iter().filter(|fault| !matches!(fault.repair, JournalRepair::Keep(_))).count();
    if yes && open > 0 {
        admit_journal_write(&session, named).await?;
    }
    let (mut entries, mut failed) = (Vec::new(), None);
    for fault in &faults {
        let is_kept = matches!(fault.repair, JournalRepair::Keep(_));
        let is_repaired = yes && !is_kept && failed.is_none() && {
            failed = session.cluster.journal.repair(fault).await.err();
            failed.is_none()
        };
        entries.push(entry(fault, is_repaired));
    }
    for job in &jobs {
        if yes && failed.is_none() {
            failed = session.cluster.docker.remove_job(job).await.err();
        }
        entries.push(left_job(job, yes && failed.is_none()));
    }
    let mut summaries = Vec::new();
    for VanishedGroup { group, entries: configs, .. } in &vanished {
        for config in configs {
            if yes && failed.is_none() {
                failed = session.cluster.journal.repair(config).await.err();
            }
            if session.out.is_json {
                entries.push(entry(config, yes && failed.is_none()));
            }
        }
        let action = if yes && failed.is_none() { "removed" } else { "remove" };
        summaries.push(format!("{group} no longer exists"));
        summaries.push(format!(
            "  repair: {action} its journal entries ({}), including its history and pins",
            configs.len()
        ));
    }
    show(&session, &place, entries);
    if !session.out.is_json {
        for line in summaries {
            session.out.say(&line);
        }
    }
    if let Some(fault) = failed {
        return Err(fault.into());
    }
    if open > 0 && !yes {
        session.out.hint(&("nothing was changed; repair the journal with " + Command::RepairJournal));
        return Ok(Exit::Choice);
    }
    Ok(Exit::Done)
}

async fn removable_groups(session: &Session, stored: &[AuditedConfig]) -> Result<Vec<VanishedGroup>, Failure> {
    let mut groups = Vec::new();
    for group in vanished_groups(stored, &session.world().await?) {
        if !session.cluster.journal.has_live_owner(&group.unfinished).await? {
            groups.push(group);
        }
    }
    // A stack may have been deployed again during the wait for a heartbeat.
    if !groups.is_empty() {
        let world = session.world().await?;
        groups.retain(|vanished| world.has_vanished(&vanished.group));
    }
    Ok(groups)
}

/// Finds the faulty entries among `stored`. A lost record can be restored if this machine's log still has a copy.
async fn faults(session: &Session, stored: &[AuditedConfig]) -> Result<(JournalPlace, Vec<FaultyEntry>), Failure> {
    let swarm = session.cluster.docker.info().await?.engine.swarm;
    let logged = logged_changes(session, &swarm).await;
    let known = |change: &str| Some((**logged.get(change)?.prepared.as_ref()?).clone());
    let place = session.cluster.journal.place().await?;
    let faults = audit(stored, &place, known);
    Ok((place, faults))
}

fn entry(fault: &FaultyEntry, is_repaired: bool) -> JournalFaultEntry {
    let (repair, hint) = match &fault.repair {
        JournalRepair::Remove => ("remove", None),
        JournalRepair::Restore(_) => ("restore", None),
        JournalRepair::Keep(hint) => ("keep", Some(hint.clone())),
    };
    JournalFaultEntry {
        config: fault.config.clone(),
        problem: fault.why.clone(),
        harm: fault.harm.clone(),
        repair: repair.to_owned(),
        hint,
        is_repaired,
        is_service: false,
    }
}

fn left_job(name: &str, is_repaired: bool) -> JournalFaultEntry {
    JournalFaultEntry {
        config: name.to_owned(),
        is_service: true,
        problem: "a helper service left behind by an interrupted pinnace process".to_owned(),
        harm: "it clutters `docker service ls`".to_owned(),
        repair: "remove".to_owned(),
        hint: None,
        is_repaired,
    }
}

fn show(session: &Session, place: &JournalPlace, faults: Vec<JournalFaultEntry>) {
    let out = &session.out;
    if session.out.is_json {
        out.json(&JournalFaultReport { faults });
        return;
    }
    if faults.is_empty() {
        out.success("all journal entries are readable");
    }
    for fault in &faults {
        let name = if fault.is_service { format!("service {}", fault.config) } else { place.name(&fault.config) };
        let mut document = Doc::default();
        document.paragraph(Tone::Bad.of("✖ "), format!("{name}: {}", fault.problem));
        let repair = match (fault.repair.as_str(), fault.is_repaired) {
            ("remove", false) => "remove it",
            ("remove", true) => "removed",
            ("restore", false) => "restore the record from this machine's log",
            ("restore", true) => "restored from this machine's log",
            _ => "none",
        };
        document.fact("effect:", [&fault.harm]);
        document.fact("repair:", [repair]);
        document.hint(2, fault.hint.as_deref().unwrap_or_default());
        out.print(&document);
    }
}
