//! Remembers which remarks a quiet refresh has already printed, so that a held update is mentioned once.
//!
//! Each line of the file has a service's name and the hash of a remark. If the file cannot be used, the remarks are printed again.

use std::collections::BTreeSet;

use pinnace_core::refresh::{Remark, RemarkFrequency};
use pinnace_engine::private_files::{private_folder, read_own_text, replace, safe_name};

use crate::cli::connect::session::Session;

const LARGEST_FILE: u64 = 1 << 20;

/// Returns the remarks that `pinnace refresh --quiet` should print, and stores which remarks must not be repeated.
///
/// `checked` names the services that this run covered. Stored entries for other services are kept, because another
/// scheduled refresh may cover those.
pub(super) fn news(session: &Session, swarm: &str, checked: &BTreeSet<&str>, remarks: &[Remark]) -> Vec<Remark> {
    let folder = session.state.as_ref().map(|state| state.join("refresh"));
    let file = folder.as_ref().map(|folder| folder.join(safe_name(swarm)));
    let stored = file.as_ref().and_then(|file| read_own_text(file, LARGEST_FILE).ok()).unwrap_or_default();
    let known: BTreeSet<&str> = stored.lines().collect();

    let is_of_other = |line: &&str| line.split_once(' ').is_some_and(|(service, _)| !checked.contains(service));
    let mut kept: Vec<String> = known.iter().copied().filter(is_of_other).map(str::to_owned).collect();
    let mut news = Vec::new();
    for remark in remarks.iter().filter(|remark| remark.urgency() != RemarkFrequency::Never) {
        let mut remark = remark.clone();
        if remark.urgency() == RemarkFrequency::Once {
            let hash = remark.hash();
            let line = |service: &String| format!("{service} {hash}");
            kept.extend(remark.services.iter().map(line));
            remark.services.retain(|service| !known.contains(line(service).as_str()));
        }
        news.extend((!remark.services.is_empty()).then_some(remark));
    }

    if let Some((folder, file)) = folder.zip(file)
        && let Err(error) = private_folder(&folder).and_then(|()| replace(&file, &kept.join("\n")))
    {
        tracing::info!(%error, "the remarks of this refresh will be printed again");
    }
    news
}
