//! `--update`: plans an update of each service to its newest safe image.

use pinnace_core::finding::{Code, Finding, Severity};
use pinnace_core::image::registry::tags::DateReach;
use pinnace_core::plan::Scope;
use pinnace_core::report::updates::{Level, Offer, Outdated};
use pinnace_core::swarm::GroupKey;
use pinnace_core::world::World;
use pinnace_core::{pinning, refresh};

use super::planning::{self, PlanWithInput};
use crate::cli::Failure;
use crate::cli::args::{PlanArgs, UpdateLevel};
use crate::cli::connect::session::Session;
use crate::cli::images::outdated::survey;

/// Plans to update services to newer images, with version steps no larger than `level`, such as patch or minor. The
/// plan's findings list the skipped updates.
pub(super) async fn plan(
    session: &Session,
    world: &mut World,
    (group, scope): (&GroupKey, &Scope),
    (level, skip): (UpdateLevel, &[String]),
    ways: &PlanArgs,
) -> Result<PlanWithInput, Failure> {
    let level = Level::from(level);
    let skipped = planning::services_named(world, group, skip)?;
    let is_skipped = |row: &Outdated| skipped.contains(&row.service);
    let rows = survey(session, world, Some((group, scope)), DateReach::None, |row| {
        row.allowed(level).filter(|_| !is_skipped(row)).map(|offer| vec![offer])
    });
    let (skipped, mut rows): (Vec<Outdated>, Vec<Outdated>) = rows.await?.into_iter().partition(is_skipped);
    let in_force = session.pins_in_force(world, group).await?;
    let mut remarks: Vec<Finding> = rows.iter().flat_map(|row| remarks(row, level)).collect();
    remarks.extend(
        skipped.iter().map(|row| Finding::new(Severity::Info, Code::LeftOut, row.name.clone(), "excluded by `--skip`")),
    );
    loop {
        let images = rows.iter().filter_map(|row| Some((row.name.as_str(), taken(row, level)?.image.as_str())));
        let goal = pinning::goal(world, group, &in_force, images);
        let mut drawn = PlanWithInput::up(session, world, goal, ways).await?;
        // For a new digest of the same tag, or a tag without a version, only the image itself reveals a risk to the
        // data. Drop such updates, and plan again.
        let is_risk = |finding: &&Finding| refresh::risks_data(finding);
        let before = remarks.len();
        for row in &mut rows {
            let risk = drawn.draft.plan.findings.iter().filter(is_risk).find(|risk| risk.services.contains(&row.name));
            let Some((risk, offer)) = risk.zip(taken(row, level).cloned()) else { continue };
            remarks.push(left_out(row, format!("{} was skipped: {}", offer.tag, risk.message)));
            row.offers.retain(|other| *other != offer);
        }
        if remarks.len() == before {
            for nothing in drawn.draft.plan.findings.iter_mut().filter(|finding| finding.is(Code::NothingToDo)) {
                nothing.message = format!("nothing to do: no service has a safe update at level {}", level.label());
            }
            drawn.draft.plan.findings.append(&mut remarks);
            return Ok(drawn);
        }
    }
}

fn taken(row: &Outdated, level: Level) -> Option<&Offer> {
    row.allowed(level).filter(|offer| row.lacks_age(offer).is_none())
}

fn left_out(row: &Outdated, message: String) -> Finding {
    Finding::new(Severity::Info, Code::NotUpdated, row.name.clone(), message)
}

fn remarks(row: &Outdated, level: Level) -> Vec<Finding> {
    let risky = row.data_risks(level).map(|(tag, why)| format!("{tag} was skipped: {why}"));
    let unknown = row
        .unknown
        .iter()
        .filter(|_| level > Level::Digest)
        .map(|why| format!("could not check for newer tags: {why}"));
    // In a cron job, an unreachable registry must not look like a registry without updates.
    let severity = if row.has_failed { Severity::Error } else { Severity::Info };
    let all = risky.chain(row.label_remarks(level)).chain(unknown).chain(row.notes.iter().cloned());
    all.map(|message| Finding { severity, ..left_out(row, message) }.on([row.name.clone()])).collect()
}
