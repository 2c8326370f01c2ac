//! The column CHECK: the one thing to know about the pin of a row.

use pinnace_core::finding::{Code, Finding, Severity};
use pinnace_core::image::direction::older_by;
use pinnace_core::image::registry::LookupError;
use pinnace_core::pins::PinScope;
use pinnace_core::reference::ImageRef;
use pinnace_core::swarm::Service;
use pinnace_core::text::name_list::counted;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::age;

use super::PinTable;
use super::rows::PinRow;
use crate::config::StyleRole;
use crate::model::Model;
use crate::screens::pins::registry_facts::fitting_nodes;
use crate::screens::pins::text::EditedPins;
use crate::widgets::line_builder::ascii;
use crate::widgets::symbols;

/// Lists the findings about the pin of a row, or about what it runs if it has none; the most severe first.
pub(super) fn findings<'a>(model: &Model, table: &PinTable, text: &'a EditedPins, row: &PinRow) -> Vec<&'a Finding> {
    let world = &model.clusters[table.cluster].world;
    let mut found: Vec<&Finding> =
        text.placed.iter().filter(|placed| row.owns(placed, world)).map(|placed| &placed.finding).collect();
    if row.pin(&text.doc).is_none() {
        let running = text.judged.iter().flat_map(|judged| &judged.running);
        found.extend(
            running.filter(|finding| row.members(world).all(|service| finding.services.contains(&service.name))),
        );
    }
    found.sort_by_key(|finding| finding.severity);
    found
}

pub(super) fn verdict(model: &Model, table: &PinTable, text: &EditedPins, row: &PinRow) -> (StyleRole, String) {
    let cluster = &model.clusters[table.cluster];
    let world = &cluster.world;
    let is_edited = row.is_edited(text);
    let image = row.image(&text.doc, world);
    let fact = image.as_ref().map(|image| cluster.facts.image(&image.text));
    let worst = findings(model, table, text, row)
        .into_iter()
        .find(|finding| finding.severity != Severity::Info || finding.is(Code::BaseOutdated));
    if let Some(finding) = worst {
        let (sign, role) = symbols::severity(finding.severity, ascii(model));
        let brief = match fact.and_then(|fact| fact.failed()) {
            Some(LookupError::NotFound) if image.is_some_and(|image| image.digest.is_none()) => {
                "no such tag".to_owned()
            }
            Some(why) => why.brief().into_owned(),
            None if finding.is(Code::FailedHere) => "failed or undone".to_owned(),
            None => finding.code.replace('-', " "),
        };
        return (role, format!("{sign} {}", clean(&brief)));
    }
    let Some((level, _)) = row.pin(&text.doc) else {
        return (StyleRole::Dim, if is_edited { "unpinned" } else { "" }.to_owned());
    };
    if row.own_pin(&text.doc).is_none() {
        let level = if let PinScope::Member(name) = level { &clean(name) } else { "the database" };
        return (StyleRole::Dim, format!("from {level}"));
    }
    let decided: Vec<_> = row
        .members(world)
        .filter(|service| text.doc.effective(&table.group, service).is_some_and(|(key, _)| key == level))
        .collect();
    if decided.is_empty() {
        return (StyleRole::Dim, "overridden below".to_owned());
    }
    if !is_edited {
        // The pins in force are one document, so this is when they last changed.
        let changed = world.history(&table.group).in_force().and_then(|entry| entry.slot.created);
        return (
            StyleRole::Dim,
            changed.map_or_else(|| "pinned".to_owned(), |at| format!("pinned for {}+", age(model.now.since(at)))),
        );
    }
    // An error in the text as a whole blocks every pin.
    if text.placed.iter().any(|placed| {
        placed.finding.severity == Severity::Error && placed.key.is_none() && placed.finding.services.is_empty()
    }) {
        return (StyleRole::Dim, "error in the text".to_owned());
    }
    let is_older = |service: &&Service| {
        let pair = ImageRef::parse(service.image()).ok().zip(image.as_ref());
        pair.is_some_and(|(runs, pin)| older_by(&runs, pin, &cluster.facts).is_some())
    };
    if decided.iter().any(is_older) {
        let (sign, role) = symbols::severity(Severity::Warning, ascii(model));
        return (role, format!("{sign} older build"));
    }
    if fact.is_some_and(|fact| fact.failed().is_some()) {
        // Any other failure has a warning or an error.
        return (StyleRole::Ok, format!("{} built here", if ascii(model) { "+" } else { "✓" }));
    }
    let Some(found) = fact.and_then(|fact| fact.known()) else {
        return (StyleRole::Waiting, "checking …".to_owned());
    };
    let fit = match found.platforms.as_deref().map(|platforms| fitting_nodes(cluster, &decided, platforms)) {
        None => "exists".to_owned(),
        Some((1, 1)) => "fits its node".to_owned(),
        Some((fitting, all)) if fitting == all => format!("fits all {all} nodes"),
        Some((fitting, all)) => format!("fits {fitting} of {}", counted(all, "node")),
    };
    let signed = image
        .and_then(|image| cluster.facts.signature_query(&image))
        .map(|query| cluster.facts.signature(&query).answered());
    match signed {
        Some(false) => (StyleRole::Waiting, "checking …".to_owned()),
        _ => (
            StyleRole::Ok,
            format!("{} {fit}{}", if ascii(model) { "+" } else { "✓" }, if signed.is_some() { ", signed" } else { "" }),
        ),
    }
}
