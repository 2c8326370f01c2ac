//! The view of the pin table, and below it the checks of the selected row.
//!
//! ```text
//! ╭ Pins of storefront ────────────────────────────────────────────── 1 edit · 2 warnings ╮
//! │   NAME      RUNS                        PIN                                           │
//! │ ● all       mixed                       17.10-spock5.0.10-standard-1  ✓               │
//! │▌● n1 mgr-1  17.9-spock5.0.6-standard-2  17.10-spock5.0.10-debug-1     !               │
//! ```

use std::collections::BTreeSet;

use pinnace_core::finding::{Code, Finding, Severity};
use pinnace_core::pinning::{ImageOrigin, effective, with_cleared_spec_pins};
use pinnace_core::pins::{self, MANIFEST, PinDoc};
use pinnace_core::reference::{ImageRef, short};
use pinnace_core::refresh::RemarkKind;
use pinnace_core::report::summary::Status;
use pinnace_core::report::updates::{Level, OLD_BASE, Offer, UnreadRegistryData, describe_build};
use pinnace_core::swarm::{HealthState, Service};
use pinnace_core::text::name_list::counted;
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::World;
use pinnace_pages::wrap::width;
use pinnace_pages::{Column, Fit};
use ratatui::Frame;

use super::PinTable;
use super::rows::{PinRow, only_stack};
use crate::action::{Action, KeyContext};
use crate::config::StyleRole;
use crate::model::Model;
use crate::model::clusters::ClusterState;
use crate::model::widest::HEADROOM;
use crate::prompts::TextDialog;
use crate::screens::pins::text::EditedPins;
use crate::widgets::image_checks::{CHECK, CheckedImage, ImageCheckItem};
use crate::widgets::pane::{LabelledText, Pane, Title};
use crate::widgets::styled_text::{StyledText, styled};
use crate::widgets::symbols::{self, ShownStatus};
use crate::widgets::table::{Row, Table};
use crate::widgets::{finding, frame, hint};

const IN_SPEC: &str = " (spec)";

/// Where the pin table shows a row's available update.
#[derive(Clone, Copy, PartialEq, Eq)]
enum NewestPlace {
    Column,
    /// The update is shown in the check column, if the row has no check result. The pin column is not used, because the
    /// update could be mistaken for a pin there.
    EmptyCheck,
}

pub(crate) fn view(frame: &mut Frame<'_>, model: &Model, table: &PinTable, title: &Title) {
    let (panes, mut widths) = (table.panes(model), widths(model, table));
    let has_room = Table::has_room_for(&columns(table, widths, NewestPlace::Column), model);
    let newest = if has_room { NewestPlace::Column } else { NewestPlace::EmptyCheck };
    if !has_room && !table.is_of_all_groups {
        widths[2] = widest_pin(model, table);
    }
    let rows = Table::paged(columns(table, widths, newest), &panes, table.scroll, table.rows.len(), |at| {
        row(model, table, &table.rows[at], newest)
    });
    frame::view(frame, model, &panes, title, &rows, &pane(model, table));
}

/// Returns the counts of unapplied edits, errors and warnings for the screen's title.
pub(crate) fn counts(table: &PinTable) -> Vec<(StyleRole, String)> {
    let edits = table.rows.iter().filter(|row| table.is_edited(row)).count();
    let mut parts = Vec::new();
    if edits > 0 || table.drafts.values().any(EditedPins::is_edited) {
        let what = if edits > 0 { counted(edits, "edit") } else { "text edited".to_owned() };
        let origin = if table.drafts.values().any(|text| text.from_draft.is_some()) { "saved draft: " } else { "" };
        parts.push((StyleRole::Accent, format!("{origin}{what}, not applied")));
    }
    parts.extend(finding_counts(table));
    parts
}

pub(crate) fn finding_counts(table: &PinTable) -> Vec<(StyleRole, String)> {
    let mut parts = Vec::new();
    for severity in [Severity::Error, Severity::Warning] {
        let count: usize = table.drafts.values().map(|text| text.count(severity)).sum();
        parts.extend((count > 0).then(|| (symbols::severity(severity).1, counted(count, &severity.to_string()))));
    }
    parts
}

/// Returns the widths of the name, running tag and pin columns. A table of all groups' updates gains rows as registries
/// answer, so its columns are wide enough for every service from the start.
fn widths(model: &Model, table: &PinTable) -> [usize; 3] {
    let ClusterState { world, widest, .. } = &model.clusters[table.cluster];
    if table.is_of_all_groups {
        let name = if only_stack(world).is_some() { widest.member } else { widest.label() };
        return ["[x] ● ".chars().count() + name + widest.host_of_instance(), widest.tag, widest.tag];
    }
    let name = |row: &PinRow| 2 * row.depth + width(&row.name) + if row.host.is_empty() { 0 } else { 1 + widest.node };
    let runs = table.rows.iter().flat_map(|row| running(world, row)).map(|tag| width(&tag)).max().unwrap_or(0);
    let pins = widest_pin(model, table).max(runs + HEADROOM);
    [2 + table.rows.iter().map(name).max().unwrap_or(0), runs.max("mixed".len()), pins]
}

fn widest_pin(model: &Model, table: &PinTable) -> usize {
    let world = &model.clusters[table.cluster].world;
    let pin = |row: &PinRow| {
        let (text, service) = (table.drafts.get(&row.group)?, row.members(world).next());
        let own = row.own_pin(&text.doc).map(|pin| width(&short_beside(pin, service)));
        own.or_else(|| {
            Some(width(&short_beside(row.own_pin(&text.in_spec(world, &row.group))?, service)) + IN_SPEC.len())
        })
    };
    table.rows.iter().filter_map(pin).max().unwrap_or(0)
}

fn columns(table: &PinTable, [name, runs, pin]: [usize; 3], newest: NewestPlace) -> [Column; 6] {
    let has_column = newest == NewestPlace::Column;
    [
        Column::new(if table.is_of_all_groups { "      NAME" } else { "  NAME" }, Fit::Name).sized(name),
        Column::new("RUNS", Fit::Tag).sized(runs),
        Column::new(if table.is_of_all_groups { "UPDATE" } else { "PIN" }, Fit::Tag).sized(pin.max("new build".len())),
        Column::new("", Fit::Whole).sized(1),
        Column::new("CHECK", if has_column { Fit::Whole } else { Fit::Optional }).sized(CHECK),
        Column::new("NEWEST", Fit::Rest).sized(if has_column { pin } else { 0 }),
    ]
}

fn row(model: &Model, table: &PinTable, row: &PinRow, newest: NewestPlace) -> Row {
    let world = &model.clusters[table.cluster].world;
    let worst = row.members(world).map(|service| Status::of(world, service)).min_by_key(|status| status.condition);
    let is_refresh = table.is_of_all_groups;
    let mut name = match (is_refresh, table.is_edited(row)) {
        (false, _) => styled(StyleRole::Text, "  ".repeat(row.depth)),
        (true, true) => styled(StyleRole::Title, "[x] "),
        (true, false) => styled(StyleRole::Dim, if table.offer(row).is_some() { "[ ] " } else { "    " }),
    };
    name.extend(
        ShownStatus::of(world, worst.unwrap_or(HealthState::Missing.into())).before(StyleRole::Text, &row.name),
    );
    name.extend(
        (!row.host.is_empty())
            .then(|| (StyleRole::Dim, format!(" {}", model.clusters[table.cluster].widest.node_label(&row.host)))),
    );
    let runs = match &running(world, row)[..] {
        [tag] => styled(StyleRole::Text, tag),
        _ => styled(StyleRole::Dim, "mixed"),
    };

    let check = checks(model, table, row)
        .into_iter()
        .next()
        .filter(|check| table.is_edited(row) || check.role != StyleRole::Ok);
    let offer = table.offer(row);
    let doc = table.drafts.get(&row.group).map(|text| &text.doc);
    let in_spec = table.drafts.get(&row.group).map_or_default(|text| text.in_spec(world, &row.group));
    let shows_pin = table.is_edited(row) || !is_refresh;
    let pin = match doc.and_then(|doc| row.own_pin(doc)).filter(|_| shows_pin) {
        Some(pin) => {
            let role = match &check {
                Some(check) if check.role == StyleRole::Error => StyleRole::Error,
                _ if table.is_edited(row) => StyleRole::Added,
                _ => StyleRole::Text,
            };
            styled(role, short_beside(pin, row.members(world).next()))
        }
        None if table.is_edited(row) => styled(StyleRole::Removed, "unpinned"),
        None if shows_pin && doc.is_some_and(|doc| row.pin(doc).is_some()) => styled(StyleRole::Dim, "inherited"),
        None if shows_pin && let Some(pin) = row.own_pin(&in_spec) => {
            vec![(StyleRole::Text, short_beside(pin, row.members(world).next())), (StyleRole::Dim, IN_SPEC.to_owned())]
        }
        None if shows_pin && row.pin(&in_spec).is_some() => styled(StyleRole::Dim, "inherited"),
        None => offer.filter(|_| is_refresh).map_or_default(|offer| styled(StyleRole::Dim, name_of(offer))),
    };
    let (sign, brief) = check.map(|check| (styled(check.role, check.sign), styled(check.role, check.brief))).unzip();
    let remark =
        table.outdated(row).and_then(|outdated| table.remark(&outdated.name)).filter(|_| !table.is_edited(row));
    let sign = sign.or(remark.map(|_| styled(StyleRole::Dim, "-")));
    let brief = brief.or(remark.map(|remark| styled(StyleRole::Dim, remark.kind.label())));
    let newer = offer.filter(|_| newest == NewestPlace::EmptyCheck && !is_refresh);
    let brief = brief.or(newer.map(|offer| styled(StyleRole::Dim, format!("newer: {}", name_of(offer)))));
    let offers = if newest == NewestPlace::Column { offers(table, row, false) } else { Vec::new() };
    Row {
        mark: (table.is_edited(row) && !is_refresh).then_some((StyleRole::Accent, symbols::MARK)),
        ..Row::new([name, runs, pin, sign.unwrap_or_default(), brief.unwrap_or_default(), offers])
    }
}

/// Lists the tags that the services of a row run.
fn running(world: &World, row: &PinRow) -> Vec<String> {
    let tags: BTreeSet<String> = row.members(world).map(|service| clean(&short(service.image()))).collect();
    tags.into_iter().collect()
}

/// Formats an image as its tag alone, or with its repository if that differs from the service's repository.
fn short_beside(text: &str, service: Option<&Service>) -> String {
    let Ok(image) = ImageRef::parse(text) else { return clean(text) };
    let runs = service.and_then(|service| ImageRef::parse(service.image()).ok());
    let is_usual = text == MANIFEST || runs.is_none_or(|runs| runs.same_repository(&image));
    clean(&if is_usual { image.short(false) } else { image.without_digest().to_owned() })
}

fn name_of(offer: &Offer) -> String {
    if offer.level == Level::Digest { "new build".to_owned() } else { clean(&offer.word()) }
}

/// Lists a row's available updates. If there are several, the selected update is in brackets.
fn offers(table: &PinTable, row: &PinRow, with_levels: bool) -> StyledText {
    let all = table.outdated(row).map_or(&[][..], |outdated| &outdated.offers);
    let mut text = Vec::new();
    for offer in all {
        let is_chosen = table.offer(row) == Some(offer);
        let level = match offer.level {
            Level::Patch if with_levels => "patch ",
            Level::Minor if with_levels => "minor ",
            Level::Major if with_levels => "major ",
            _ => "",
        };
        let role = match (offer.risks_data(), is_chosen) {
            (true, _) => StyleRole::Warning,
            (_, true) => StyleRole::Accent,
            _ => StyleRole::Dim,
        };
        let name = if is_chosen && all.len() > 1 { format!("[{}]", name_of(offer)) } else { name_of(offer) };
        text.extend([(StyleRole::Dim, format!("{}{level}", if text.is_empty() { "" } else { "  " })), (role, name)]);
    }
    text
}

/// Lists the findings about a row's pin or, if the row has no pin, about its running image.
pub(super) fn findings<'a>(model: &Model, table: &'a PinTable, row: &PinRow) -> Vec<&'a Finding> {
    let world = &model.clusters[table.cluster].world;
    let Some(text) = table.drafts.get(&row.group) else { return Vec::new() };
    let mut found: Vec<&Finding> =
        text.placed.iter().filter(|placed| row.owns(placed, world)).map(|placed| &placed.finding).collect();
    if row.pin(&text.doc).is_none() {
        let running = text.judged.iter().flat_map(|judged| &judged.running);
        found.extend(
            running.filter(|finding| row.members(world).all(|service| finding.services.contains(&service.name))),
        );
    }
    found
}

fn checks(model: &Model, table: &PinTable, row: &PinRow) -> Vec<ImageCheckItem> {
    let cluster = &model.clusters[table.cluster];
    let findings = findings(model, table, row);
    let judged = table.drafts.get(&row.group).filter(|text| text.judged.is_some());
    let Some((text, image)) = judged.and_then(|text| Some((text, row.own_pin(&text.doc)?))) else {
        let is_notable = |finding: &&Finding| finding.severity != Severity::Info || finding.is(Code::BaseOutdated);
        return findings
            .into_iter()
            .filter(is_notable)
            .map(|finding| ImageCheckItem::of_finding(model, finding, None))
            .collect();
    };
    let key = row.key_in(&text.doc);
    let is_decided = |service: &&Service| text.doc.effective(&row.group, service).is_some_and(|(own, _)| own == key);
    let services: Vec<&Service> = row.members(&cluster.world).filter(is_decided).collect();
    let mut checks = CheckedImage { cluster, services: &services, image }.checks(model, findings);
    if services.is_empty() {
        checks.insert(0, ImageCheckItem::overridden());
    }
    checks
}

fn pane<'a>(model: &'a Model, table: &PinTable) -> Pane<'a> {
    let Some(row) = table.row() else { return Pane::new(model, Title::default()) };
    let world = &model.clusters[table.cluster].world;
    let text = table.drafts.get(&row.group);
    let image = row.image(text.map_or(&PinDoc::default(), |text| &text.doc), world);
    let repository = image.map_or_default(|image| clean(image.repository()));
    let title =
        Title::new(format!("{} {}", row.name, row.host).trim_end()).with_note(styled(StyleRole::Dim, repository));
    let mut pane = Pane::new(model, title);

    if let Some(error) = text.and_then(|text| error_outside_rows(model, table, text)) {
        error.add_to(&mut pane);
    }
    for check in checks(model, table, row) {
        check.add_to(&mut pane);
    }
    pane.facts(&about(model, table, row));
    pane
}

/// Builds the details dialog for the selected row, with the pane's facts and each finding's hint.
pub(crate) fn details(model: &Model, table: &PinTable) -> Option<TextDialog> {
    let row = table.row()?;
    let mut dialog = TextDialog::of_facts(row.name.clone(), &about(model, table, row));
    let world = &model.clusters[table.cluster].world;
    let passed =
        checks(model, table, row).into_iter().filter(|check| check.role == StyleRole::Ok).map(|check| check.plain());
    let mut all = findings(model, table, row);
    if let Some(text) = table.drafts.get(&row.group) {
        let running = text.judged.iter().flat_map(|judged| &judged.running);
        let general = text.placed.iter().map(|placed| &placed.finding).filter(|finding| finding.services.is_empty());
        let is_about_row = |finding: &&Finding| {
            finding.services.is_empty() || row.members(world).any(|service| finding.services.contains(&service.name))
        };
        let more: Vec<&Finding> =
            running.filter(is_about_row).chain(general).filter(|finding| !all.contains(finding)).collect();
        all.extend(more);
    }
    let in_full = all.into_iter().map(|finding| {
        let hint = hint::text(&finding.hint, model, model.focus.screen);
        format!("{} {} {hint}", finding::sign(finding).0, finding::statement(finding))
    });
    dialog.lines.splice(0..0, in_full.chain(passed));
    Some(dialog)
}

/// Returns the pin text's first error if that error belongs to no row. Such an error blocks every pin.
fn error_outside_rows(model: &Model, table: &PinTable, text: &EditedPins) -> Option<ImageCheckItem> {
    let world = &model.clusters[table.cluster].world;
    let placed = text.placed.iter().find(|placed| placed.finding.severity == Severity::Error)?;
    let key = model.config.keymap.keys_for(model.focus.screen, Action::PinView)?;
    let words = format!(
        "Line {} of the pins has an error (press {key} to see it): {}",
        text.line_of(placed.at.start) + 1,
        placed.finding.message
    );
    table.rows.iter().all(|row| !row.owns(placed, world)).then(|| ImageCheckItem::error("", words))
}

/// Lists the pane's facts about a row: the running image, the origin of the pin, and the available updates.
fn about(model: &Model, table: &PinTable, row: &PinRow) -> Vec<LabelledText> {
    let world = &model.clusters[table.cluster].world;
    let key = |action| model.config.keymap.keys_for(model.focus.screen, action).map(ToString::to_string);
    let tags = running(world, row);
    let outdated = table.outdated(row);
    let build =
        outdated.filter(|_| tags.len() == 1).map(|runs| describe_build(runs.commit.as_deref(), runs.built, model.now));
    let mut facts = vec![LabelledText::new("runs", StyleRole::Text, tags.join(", ") + &build.unwrap_or_default())];

    let text = table.drafts.get(&row.group);
    let in_spec = text.map_or_default(|text| text.in_spec(world, &row.group));
    let spec_pin = row.pin(&in_spec);
    match text.and_then(|text| row.pin(&text.doc).filter(|_| row.own_pin(&text.doc).is_none())) {
        Some((level, image)) => {
            let level = level.name();
            facts.push(LabelledText::new("pin", StyleRole::Text, clean(&format!("{}, from {level}", short(image)))));
        }
        None if spec_pin.is_some() || table.is_edited(row) => {}
        None if text.is_some_and(|text| row.pin(&text.doc).is_none()) && model.focus.screen == KeyContext::Pins => {
            let how = key(Action::Edit).map_or_default(|key| format!("; press {key} to set one"));
            facts.push(LabelledText::new(
                "pin",
                StyleRole::Dim,
                format!("none. A pin is the image that a service should run{how}."),
            ));
        }
        None => {}
    }

    if let Some((level, image)) = spec_pin {
        let label = if text.is_some_and(|text| row.pin(&text.doc).is_some()) { "" } else { "pin" };
        let words = format!("{}, for {} in the control plane's spec", short(image), level.name());
        facts.push(LabelledText::new(
            label,
            if label.is_empty() { StyleRole::Dim } else { StyleRole::Text },
            clean(&words),
        ));
    }
    facts.extend(text.into_iter().flat_map(|text| consequences(&model.clusters[table.cluster], row, text)));
    let Some(outdated) = outdated else { return facts };
    let mut newer = offers(table, row, true);
    let build = table.offer(row).map(|offer| describe_build(offer.commit.as_deref(), offer.built, model.now));
    let arrows = key(Action::Left).zip(key(Action::Right)).filter(|_| outdated.offers.len() > 1);
    newer.extend(build.filter(|_| outdated.offers.len() == 1).map(|text| (StyleRole::Dim, text)));
    facts.extend((!outdated.offers.is_empty()).then_some(LabelledText { label: "newer", text: newer }));
    facts.extend(arrows.map(|(left, right)| {
        LabelledText::new("", StyleRole::Dim, format!("press {left} or {right} to choose a version"))
    }));
    // The remarks explain why a newer tag is not offered.
    let mut remarks = outdated.remarks();
    if let Some(remark) = table.remark(&outdated.name) {
        remarks.retain(|text| !remark.text.ends_with(text) && (remark.kind != RemarkKind::Base || text != OLD_BASE));
        // Omit a hint that suggests a command, because on this screen marking the row does the same job.
        let hint = if remark.hint.is_empty() || remark.hint.command().is_some() {
            String::new()
        } else {
            format!("; {}", remark.hint)
        };
        facts.push(LabelledText::new(remark.kind.label(), StyleRole::Text, clean(&format!("{}{hint}", remark.text))));
    }
    if outdated.unread.contains(&UnreadRegistryData::Dates) && !outdated.is_pending {
        remarks.extend(key(Action::Refresh).map(|key| format!("press {key} to load the dates of all commits")));
    }
    facts.extend(remarks.iter().map(|remark| LabelledText::new("", StyleRole::Dim, clean(remark))));
    facts
}

/// Describes a pin's indirect effects on a row: the image that the version manifest resolves to, and the weaker pins
/// that are overridden.
fn consequences(cluster: &ClusterState, row: &PinRow, text: &EditedPins) -> Vec<LabelledText> {
    let doc = &text.doc;
    let ClusterState { world, facts, .. } = cluster;
    let Some(service) = row.members(world).next() else { return Vec::new() };
    let in_force = world.pins(&row.group).ok().flatten().map_or_default(pins::read);
    let in_force = with_cleared_spec_pins(world, &row.group, in_force, doc, &text.named);
    let found = effective(&row.group, doc, &in_force, service, world, facts);
    let mut lines = Vec::new();
    if let Some((image, version)) = found.image.zip(found.version) {
        let how = if found.origin == ImageOrigin::FallBack { "falls back to " } else { "" };
        let text = format!("{how}{}, the manifest image for {version}", short(&image));
        lines.push(LabelledText::new("gets", StyleRole::Text, clean(&text)));
    }
    if row.own_pin(doc).is_some() {
        let weaker =
            doc.covering(&row.group, service).into_iter().skip_while(|(key, _)| *key != row.key_in(doc)).skip(1);
        lines
            .extend(weaker.map(|(_, image)| LabelledText::new("overrides", StyleRole::Shadowed, clean(&short(image)))));
    }
    lines
}
