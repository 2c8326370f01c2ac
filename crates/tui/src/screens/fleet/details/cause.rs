//! The diagnosis at the top of a service's details: what happens, why, and what to press.

use pinnace_core::diagnosis::SuspectKind;
use pinnace_core::diagnosis::cause::diagnose;
use pinnace_core::swarm::{HealthState, Service};
use pinnace_core::text::name_list::join_names;
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::sentence::statement;

use crate::config::StyleRole;
use crate::model::Model;
use crate::screens::fleet::FleetState;
use crate::screens::remedy;
use crate::widgets::detail_lines::DetailLines;

pub(super) fn add(page: &mut DetailLines<'_>, model: &Model, fleet: &FleetState, service: &Service) {
    let (world, before) = (model.world(), page.lines.len());
    let found = diagnose(world, &model.cluster().facts, service).unwrap_or_default();
    let is_over = world.state(&service.id) == HealthState::Ok && !found.suspects.is_empty();
    if is_over {
        page.paragraph(StyleRole::Text, "It runs now, after earlier failures.".to_owned());
    }
    if let Some(crashes) = world.health(&service.id).and_then(|health| health.crashes.as_ref()) {
        page.paragraph(StyleRole::Text, statement(&clean(&crashes.describe_all())));
    }
    if let Some(words) = found.last_words.filter(|words| !super::recent::has_words(model, fleet, words)) {
        page.paragraph(if is_over { StyleRole::Dim } else { StyleRole::Failing }, words);
    }
    if let Some(why) = found.no_last_words {
        page.paragraph(StyleRole::Dim, statement(&format!("its log {why}")));
    }
    if !found.victims.is_empty() {
        page.paragraph(StyleRole::Waiting, format!("It likely makes {} fail.", join_names(&found.victims, 8)));
    }
    if let Some((first, others)) = found.suspects.split_first()
        && (found.is_wrong || first.kind != SuspectKind::Unknown)
    {
        page.section(if first.is_likely() { "LIKELY CAUSE" } else { "CAUSE" }, "");
        // The screen of the service has the other guesses.
        for suspect in [first].into_iter().chain(others.iter().filter(|other| other.is_certain)) {
            page.paragraph(StyleRole::Text, format!("{} {}", statement(&suspect.text), suspect.reason));
        }
    }
    if let Some(next) = &found.next {
        page.text(0, &remedy::describe(model, fleet, next), usize::MAX);
    }
    if page.lines.len() > before {
        page.push(page.pen());
    }
}
