//! The view of one fleet row, and the columns of the fleet's table.

use pinnace_core::diagnosis::cause::Symptom;
use pinnace_core::reference::{ImageRef, digest_of, short};
use pinnace_core::swarm::{GroupKind, HealthState, NodeState};
use pinnace_core::text::name_list::plural;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::{Time, age};
use pinnace_core::world::{ConnectionState, World};
use ratatui::text::Line;

use crate::action::{Action, KeyContext};
use crate::config::{StyleRole, Theme};
use crate::model::badges::Badge;
use crate::model::banner::problem;
use crate::model::clusters::{ClusterId, ClusterState};
use crate::model::{Model, ago, ago_in_words};
use crate::screens::fleet::FleetState;
use crate::screens::fleet::order::FleetOrder;
use crate::screens::fleet::rows::{ClusterRow, FleetRow, GroupRow, RecentServiceChange, ServiceRow};
use crate::widgets::counts::counts;
use crate::widgets::line_builder::{LineBuilder, ascii, plain_line};
use crate::widgets::service_facts::membership;
use crate::widgets::symbols;
use crate::widgets::table::{Column, TableColumns};
use crate::wrap::{cut_error, end, left_middle, middle, right, width};

/// The fleet's table, and the column widths to which rows outside the table align.
pub(crate) struct FleetColumns<'a> {
    table: TableColumns<'a, ServiceRow>,
    room: usize,
    services: usize,
    /// The width of the column with the clusters; none unless the list is flat.
    cluster: usize,
    image: usize,
    pub(crate) has_digests: bool,
}

/// The cells before a name: bar, fold sign, blank, sign of the state, blank.
const LEAD: usize = 5;

const TASKS: usize = 7;
/// The cells for short names: with more, the eye would lose the line on its way to the state.
const NAME: usize = 18;
/// The cells that a db node keeps for itself and its host, even if a tag is cut for that.
const NODE_NAME: usize = 13;

/// The cells to which a tag is cut for a name.
const SHORTEST_TAG: usize = 10;
/// The most cells of the column with the ports.
const PORTS: usize = 18;

/// The width of the table from which the state's word and the age are shown.
const STATE_FROM: usize = 72;

pub(crate) const DIGEST_FROM: usize = 92;

/// The cells that the names and the tags on the screen need.
struct Needs {
    name: usize,
    /// The cells of the names with their nodes.
    placed: usize,
    /// The cells of the tags with their badges, and without.
    tag: usize,
    bare_tag: usize,
    ports: usize,
}

const SERVICES_HEADING: &str = " SERVICES";
const TASKS_HEADING: &str = "TASKS";
const IMAGE_HEADING: &str = "IMAGE";
const PORTS_HEADING: &str = "PORTS";
const SINCE_HEADING: &str = "SINCE";

impl Needs {
    fn of(model: &Model, fleet: &FleetState) -> Self {
        let mut needs = Self { name: 8, placed: 8, tag: 0, bare_tag: 0, ports: 0 };
        for placed in super::cluster_lists::rows_on(model, fleet, fleet.top..fleet.top + super::page(model, fleet)) {
            match placed.row {
                FleetRow::Service(row) => {
                    let host = row.host.as_ref().map_or(0, |host| width(host) + 3);
                    let badge =
                        row.marks.iter().find(|mark| !is_minor(**mark)).map_or(0, |mark| width(mark.label()) + 2);
                    needs.name = needs.name.max(width(&row.label) + 1);
                    needs.ports = needs.ports.max(width(&row.ports).min(PORTS));
                    needs.placed = needs.placed.max(width(&row.label) + host + 1);
                    needs.bare_tag = needs.bare_tag.max(width(&short(&row.image)));
                    needs.tag = needs.tag.max(width(&short(&row.image)) + badge);
                }
                // The name of a group also has the cells of the states, and may give up its kind.
                FleetRow::Group(row) => needs.name = needs.name.max(width(&row.group.name).saturating_sub(11)),
                _ => {}
            }
        }
        needs
    }
}

/// Returns whether a badge needs no action now.
fn is_minor(badge: Badge) -> bool {
    matches!(badge, Badge::ByTag | Badge::TagMoved | Badge::TagRemoved | Badge::BaseOld)
}

impl<'a> FleetColumns<'a> {
    /// Lays out the columns for a width of `room` cells.
    pub(crate) fn of(model: &'a Model, fleet: &'a FleetState, room: usize) -> Self {
        let fixed = LEAD + TASKS + 3;
        let (word, since) = if room >= STATE_FROM { (11, 7) } else { (0, 0) };
        let (cluster, needs) = (cluster_cells(model, fleet, room), Needs::of(model, fleet));
        // Names and tags come first, then ports, then digests and pins.
        let needed = fixed + word + since + cluster + needs.name.max(needs.placed) + needs.tag;
        let ports = if needs.ports > 0 { needs.ports.max(PORTS_HEADING.len()) + 1 } else { 0 };
        let ports = if room >= needed + ports { ports } else { 0 };
        let has_digests = room >= DIGEST_FROM.max(needed + ports + 18);
        let (digest, from) = if has_digests { (9, 9) } else { (0, 0) };
        let digests_from = if has_digests { 0 } else { usize::MAX };
        let left = room.saturating_sub(fixed + word + since + digest + from + cluster + ports);
        // The heading of the last column takes its cells from the images, not from the names.
        // In a flat list, the name of a database stands beside that of its node.
        let fifths = if cluster > 0 { 3 } else { 2 };
        let name = ((left + since.saturating_sub(5)) * fifths / 5).clamp(8, 36);
        // Each gives the other what it does not need itself.
        let (spare, least) = (left.saturating_sub(needs.tag), needs.name.max(needs.placed.min(NODE_NAME)));
        let name = if spare >= least {
            name.min(NAME).max(least).max(needs.placed).min(spare)
        } else {
            // A name is cut last.
            least.min(left.saturating_sub(needs.bare_tag.min(SHORTEST_TAG)).max(NODE_NAME))
        };
        let image = left.saturating_sub(name).min(needs.tag.max(48));
        let services = LEAD + word + name;
        let tasks = Column::right(TASKS_HEADING, TASKS, |row| (tasks_role(row), tasks(row)));
        let since = Column::right(SINCE_HEADING, 7, |row: &ServiceRow| {
            (StyleRole::Dim, row.since.map(|at| began(model, at, row.since_is_least)).unwrap_or_default())
        });
        let sign = |order: FleetOrder| {
            let is_sorted = fleet.order == order;
            if is_sorted { symbols::order(order.ascends(), ascii(model)) } else { "" }
        };
        let name = move |pen: &mut LineBuilder<'_>, row: &ServiceRow, cells: usize| {
            name_and_host(pen, row, model, word, cells);
        };
        let mut columns = vec![
            Column::left(SERVICES_HEADING, services, name).sorted(sign(FleetOrder::Name)),
            tasks.sorted(sign(FleetOrder::Tasks)),
            Column::left(IMAGE_HEADING, image, move |pen, row, cells| image_and_marks(pen, row, cells, digest > 0))
                .after(2)
                .sorted(sign(FleetOrder::Image)),
            Column::left("DIGEST", 8, digest_cell).after(1).from(digests_from),
            Column::left("PIN", 8, pin_cell).after(1).from(digests_from),
            since.from(STATE_FROM).sorted(sign(FleetOrder::Since)),
        ];
        if ports > 0 {
            let cell = |pen: &mut LineBuilder<'_>, row: &ServiceRow, cells| {
                pen.column(StyleRole::Dim, &end(&row.ports, cells), cells);
            };
            columns.insert(3, Column::left(PORTS_HEADING, ports - 1, cell).after(1));
        }
        if cluster > 0 {
            let name = |pen: &mut LineBuilder<'_>, row: &ServiceRow, cells| {
                cluster_cell(pen, row.cluster.as_deref(), row.is_old, cells);
            };
            columns.insert(1, Column::left("CLUSTER", cluster, name));
        }
        Self { table: TableColumns::new(room, columns), room, services, cluster, image, has_digests }
    }

    /// Returns whether a row surely has room for its image beside any badge.
    pub(crate) fn shows_image(&self, row: &ServiceRow) -> bool {
        let has_problem = row.wrong.is_some() || row.changed.is_some() || row.membership.is_some();
        let badges: usize = row.marks.iter().map(|mark| width(mark.label()) + 2).sum();
        (row.lines > 0 || !has_problem) && width(&in_column(row, usize::MAX)) + badges <= self.image
    }

    /// Returns the width of all columns together, in cells.
    pub(crate) fn width(&self) -> usize {
        self.table.width() + 1
    }

    /// Returns the width of the column with the services, in cells, up to the blank before the next heading.
    pub(crate) fn services(&self) -> usize {
        if self.cluster > 0 { self.services - 1 } else { self.services + 1 }
    }

    /// Returns the order of the column at this cell; `None` for a column that has none.
    pub(crate) fn order_at(&self, cell: usize) -> Option<FleetOrder> {
        match self.table.heading_at(cell)? {
            SERVICES_HEADING => Some(FleetOrder::Name),
            TASKS_HEADING => Some(FleetOrder::Tasks),
            IMAGE_HEADING => Some(FleetOrder::Image),
            SINCE_HEADING => Some(FleetOrder::Since),
            _ => None,
        }
    }

    pub(crate) fn heading(&self, theme: &Theme) -> Line<'static> {
        self.table.heading(theme)
    }
}

pub(crate) fn lines(
    row: &FleetRow,
    cluster: ClusterId,
    model: &Model,
    fleet: &FleetState,
    columns: &FleetColumns<'_>,
) -> Vec<Line<'static>> {
    let is_checking = model.clusters[cluster].world.is_checking;
    let quiet = if is_checking { "still checking" } else { "all healthy" };
    match row {
        FleetRow::Cluster(row) => vec![cluster_line(row, model, fleet, (columns.room, columns.services))],
        FleetRow::Group(row) if is_checking && row.state == HealthState::Ok => {
            vec![group(&GroupRow { state: HealthState::Unknown, ..GroupRow::clone(row) }, model, columns)]
        }
        FleetRow::Service(row) if is_checking && row.state == HealthState::Ok => {
            let row = ServiceRow {
                state: HealthState::Unknown,
                state_label: "checking",
                state_role: StyleRole::Unknown,
                ..ServiceRow::clone(row)
            };
            service(&row, model, columns)
        }
        FleetRow::Group(row) => vec![group(row, model, columns)],
        FleetRow::Service(row) => service(row, model, columns),
        FleetRow::HiddenServices { services, .. } => {
            let text = format!("… {services} more {}, {quiet}", plural(*services, "service"));
            vec![plain_line(model.theme(), columns.room, LEAD, StyleRole::Dim, &text)]
        }
        FleetRow::HiddenGroups { groups, services } => {
            let text = format!(
                "… {services} more {} in {groups} {}, {quiet}",
                plural(*services, "service"),
                plural(*groups, "group")
            );
            vec![plain_line(model.theme(), columns.room, 3, StyleRole::Dim, &text)]
        }
    }
}

fn group(row: &GroupRow, model: &Model, columns: &FleetColumns<'_>) -> Line<'static> {
    let mut pen = LineBuilder::new(model.theme(), columns.room);
    let fold = if row.cluster.is_some() { " " } else { symbols::fold(row.open, ascii(model)) };
    pen.gap(1).put(StyleRole::Dim, fold).gap(1);
    let trouble = row.state.is_trouble();
    let most = columns.services.saturating_sub(if row.open { 4 } else { 6 });
    let kind =
        Some(row.group.kind.as_str()).filter(|kind| width(&row.group.name) + kind.len() < most).unwrap_or_default();
    if !row.open {
        let known = if row.is_old { HealthState::Unknown } else { row.state };
        pen.put(symbols::state_role(known), symbols::state(known, ascii(model))).gap(1);
    }
    let role = if row.open { StyleRole::Title } else { StyleRole::Text };
    pen.put(role, &middle(&clean(&row.group.name), most)).gap(1).put(StyleRole::Dim, kind);
    pen.until(columns.services);
    cluster_cell(&mut pen, row.cluster.as_deref(), row.is_old, columns.cluster);
    pen.put(StyleRole::Dim, &right(&format!("{}/{}", row.running, row.desired), TASKS)).gap(2);
    if let Some(change) = &row.unfinished {
        pen.put(StyleRole::Waiting, change);
    } else if !row.open && trouble {
        pen.put(
            symbols::state_role(row.state),
            &format!("{} of {} {} unhealthy", row.troubled, row.services, plural(row.services, "service")),
        );
    } else if !row.open {
        let text = match row.images.as_slice() {
            [one] => clean(&short(one)),
            many => format!("{} images", many.len()),
        };
        let drift = match (row.returned, row.drifted) {
            (0, 0) => String::new(),
            (0, drifted) => format!("  {drifted} drifted"),
            (returned, _) => format!("  {returned} {}", Badge::Returned.label()),
        };
        pen.put(StyleRole::Dim, &left_middle(&text, columns.image.saturating_sub(width(&drift))));
        pen.put(StyleRole::Waiting, &drift);
    }
    pen.line()
}

fn service(row: &ServiceRow, model: &Model, columns: &FleetColumns<'_>) -> Vec<Line<'static>> {
    let mut lines = vec![columns.table.line(row, model.theme())];
    let indent = LEAD;
    let room_below = columns.room.saturating_sub(indent + 3);
    let below = |parts: Vec<(StyleRole, String)>| {
        let mut pen = LineBuilder::new(model.theme(), columns.room.saturating_sub(1));
        pen.gap(indent).put(StyleRole::Dim, symbols::below(ascii(model))).gap(1).put_all(&parts).line()
    };
    match (row.lines, &row.changed, &row.wrong) {
        (0, ..) => {}
        (count, changed, None) if row.membership.is_some() => {
            if count > 1 {
                lines.extend(changed.as_ref().map(|changed| below(happened(row, changed, model, room_below))));
            }
            lines.extend(row.membership.as_ref().map(|member| below(membership(member, model))));
        }
        (1, Some(cause @ (RecentServiceChange::Cause(_) | RecentServiceChange::Root(_))), _) => {
            lines.push(below(happened(row, cause, model, room_below)));
        }
        (1, Some(changed), Some(wrong)) => {
            let was = format!(" · {}", was(changed, model));
            let mut parts = problem_parts(row, wrong, model, (room_below.saturating_sub(width(&was)), false));
            parts.push((StyleRole::Dim, was));
            lines.push(below(parts));
        }
        (_, changed, wrong) => {
            lines.extend(changed.as_ref().map(|changed| below(happened(row, changed, model, room_below))));
            lines.extend(wrong.as_ref().map(|wrong| below(problem_parts(row, wrong, model, (room_below, true)))));
        }
    }
    lines
}

/// Writes the state's sign, the name, the host, and the state's word if there is room. A dot marks a service outside of any stack.
fn name_and_host(pen: &mut LineBuilder<'_>, row: &ServiceRow, model: &Model, word: usize, cells: usize) {
    let ascii = ascii(model);
    let role = row.state_role;
    let before = pen.room();
    // Of a cluster that does not answer, the word says what was known last.
    let known = if row.is_old && word > 0 { HealthState::Unknown } else { row.state };
    let sign_role = if known == row.state { role } else { StyleRole::Unknown };
    let alone = if row.nested || row.cluster.is_some() {
        " "
    } else if ascii {
        "."
    } else {
        "·"
    };
    pen.gap(1).put(StyleRole::Dim, alone).gap(1).put(sign_role, symbols::state(known, ascii)).gap(1);
    let cells = cells - word;
    let most = cells.saturating_sub(before - pen.room());
    let host = row.host.as_ref().map(|host| format!(" · {host}")).unwrap_or_default();
    // The name is worth more than the node, of which a few letters say nothing.
    let is_dropped = width(&row.label) + width(&host).min(if row.cluster.is_some() { most } else { 8 }) >= most;
    let host = if is_dropped { String::new() } else { host };
    let label = middle(&row.label, most.saturating_sub(1));
    pen.put(text_role(row), &label);
    pen.put(StyleRole::Dim, &end(&host, cells.saturating_sub(before - pen.room() + 1)));
    pen.until(cells).column(role, row.state_label, word);
}

/// Returns the style of a row's text: dim if the service ended on purpose.
fn text_role(row: &ServiceRow) -> StyleRole {
    if matches!(row.state, HealthState::Finished | HealthState::Stopped) { StyleRole::Dim } else { StyleRole::Text }
}

fn tasks(row: &ServiceRow) -> String {
    if row.state == HealthState::Missing {
        return "—".to_owned();
    }
    format!("{}/{}", row.running, row.desired)
}

fn tasks_role(row: &ServiceRow) -> StyleRole {
    if row.running < row.desired && row.state.is_trouble() { symbols::state_role(row.state) } else { StyleRole::Text }
}

/// Returns the brief text of a problem if the long one would be cut, because that ends with the exit code.
fn problem_text(problem: &Symptom, room: usize) -> &str {
    if problem.brief.is_empty() || width(&problem.text) <= room { &problem.text } else { &problem.brief }
}

fn shortened(problem: &Symptom, text: &str, room: usize) -> String {
    if problem.waits { end(text, room) } else { cut_error(text, room) }
}

/// Writes the image with its badges; for a row that has a problem and no detail line, the problem instead.
fn image_and_marks(pen: &mut LineBuilder<'_>, row: &ServiceRow, cells: usize, by_tag_shows: bool) {
    if let (0, Some(RecentServiceChange::Root(text))) = (row.lines, &row.changed) {
        pen.column(StyleRole::Waiting, text, cells);
        return;
    }
    if let (0, Some(wrong)) = (row.lines, &row.wrong) {
        let role = if wrong.waits || row.state == HealthState::Ok { StyleRole::Waiting } else { StyleRole::Failing };
        let pause = if row.marks.contains(&Badge::Paused) { Badge::Paused.label() } else { "" };
        let gap = if pause.is_empty() { 0 } else { 2 };
        let room = cells.saturating_sub(width(pause) + gap);
        pen.column(role, &shortened(wrong, problem_text(wrong, room), room), room)
            .gap(gap)
            .put(StyleRole::Waiting, pause);
        return;
    }
    if let (0, Some(trouble)) = (row.lines, row.membership.as_ref().and_then(|member| member.trouble.as_ref())) {
        pen.column(StyleRole::Waiting, trouble, cells);
        return;
    }
    // Where the digest has a column, the pin has one as well.
    let has_column = |mark: &&Badge| by_tag_shows && matches!(mark, Badge::ByTag | Badge::Drifted);
    let marks: Vec<_> = row.marks.iter().filter(|mark| !has_column(mark)).collect();
    let mut note = marks.iter().map(|mark| mark.label()).collect::<Vec<_>>().join(", ");
    let text = in_column(row, cells);
    let left = cells.saturating_sub(width(&text).min(cells.saturating_sub(10)) + 2);
    if width(&note) > left {
        note = marks.first().map_or(String::new(), |mark| mark.label().to_owned());
    }
    let note_cells = if note.is_empty() { 0 } else { width(&note) + 2 };
    let only_by_tag = marks.iter().all(|mark| is_minor(**mark));
    // What needs no action now is shown only if the image need not be cut for it.
    if note_cells == 0 || (only_by_tag && width(&text) + note_cells > cells) {
        pen.put(text_role(row), &left_middle(&text, cells));
    } else {
        let note_role = if only_by_tag { StyleRole::Dim } else { StyleRole::Waiting };
        let cells = cells.saturating_sub(note_cells);
        pen.put(text_role(row), &left_middle(&in_column(row, cells), cells)).gap(2).put(note_role, &note);
    }
}

/// Returns the image in the column's form: repository name and tag if they fit, else
/// the tag. The db nodes of a database show the tag only.
fn in_column(row: &ServiceRow, cells: usize) -> String {
    let Ok(image) = ImageRef::parse(&row.image) else { return row.image.clone() };
    let long = image.short(true);
    let with_name = row.group.kind != GroupKind::Database || row.member == row.name;
    if with_name && width(&long) <= cells { long } else { image.short(with_name && image.tag.is_none()) }
}

fn digest_cell(pen: &mut LineBuilder<'_>, row: &ServiceRow, cells: usize) {
    let digest = digest_of(&row.image);
    let text = digest.as_ref().map_or(if row.image.is_empty() { "" } else { "tag only" }, |digest| digest.short());
    pen.column(StyleRole::Dim, text, cells);
}

fn pin_cell(pen: &mut LineBuilder<'_>, row: &ServiceRow, cells: usize) {
    // An image that drifted does not come from the pin.
    let (role, pin) = match (&row.pin, row.marks.contains(&Badge::Drifted)) {
        (_, true) => (StyleRole::Waiting, "drifted"),
        (Some(pin), false) => (StyleRole::Text, pin.as_str()),
        (None, false) => (StyleRole::Dim, "—"),
    };
    pen.column(role, pin, cells);
}

/// Formats the age of a state: `12m`, or `12m+` if it may have begun before. What began a moment ago or earlier has no age.
fn began(model: &Model, at: Time, is_least: bool) -> String {
    match (is_least, model.now.since(at).as_secs() < 60) {
        (false, _) => ago(model, at),
        (true, true) => String::new(),
        (true, false) => format!("{}+", ago(model, at)),
    }
}

fn ago_words(model: &Model, at: Option<Time>) -> String {
    at.map(|at| format!(", {}", ago_in_words(model, at))).unwrap_or_default()
}

fn happened(row: &ServiceRow, changed: &RecentServiceChange, model: &Model, room: usize) -> Vec<(StyleRole, String)> {
    match changed {
        RecentServiceChange::Image { from, at } => {
            let (before, after) = apart(from, &row.image);
            let arrow = symbols::arrow(ascii(model));
            vec![(StyleRole::Text, format!("{before} {arrow} {after}")), (StyleRole::Dim, ago_words(model, *at))]
        }
        RecentServiceChange::Revision { words, at } => {
            let when = ago_words(model, *at);
            vec![
                (StyleRole::Text, changed_words(words, model, room.saturating_sub(width(&when)))),
                (StyleRole::Dim, when),
            ]
        }
        RecentServiceChange::Returned(returned) => {
            vec![(StyleRole::Waiting, end(&returned.describe(|at| ago_in_words(model, at)), room))]
        }
        RecentServiceChange::Cause(text) | RecentServiceChange::Root(text) => {
            vec![(StyleRole::Waiting, end(text, room))]
        }
        RecentServiceChange::Unfinished(text) => vec![(StyleRole::Waiting, text.clone())],
        RecentServiceChange::EngineRolledBack { message, at } => {
            let when = ago_words(model, *at);
            vec![
                (StyleRole::Waiting, format!("the engine rolled back automatically{when}")),
                (StyleRole::Dim, format!(": {message}")),
            ]
        }
        RecentServiceChange::Gone { summary, at } => {
            let when = ago_words(model, *at);
            vec![
                (StyleRole::Failing, format!("the swarm no longer has this service; last change{when}")),
                (StyleRole::Dim, format!(": {summary}")),
            ]
        }
    }
}

fn was(changed: &RecentServiceChange, model: &Model) -> String {
    match changed {
        RecentServiceChange::Image { from, at } => format!("was {}{}", middle(&short(from), 24), ago_words(model, *at)),
        RecentServiceChange::EngineRolledBack { at, .. } => {
            format!("the engine rolled back automatically{}", ago_words(model, *at))
        }
        RecentServiceChange::Revision { words, at } => {
            format!("{}{}", changed_words(words, model, 28), ago_words(model, *at))
        }
        RecentServiceChange::Returned(_) => "back after a rollback".to_owned(),
        RecentServiceChange::Unfinished(text) | RecentServiceChange::Cause(text) | RecentServiceChange::Root(text) => {
            text.clone()
        }
        RecentServiceChange::Gone { .. } => "removed".to_owned(),
    }
}

/// Writes the difference between two revisions into `room` cells.
fn changed_words(words: &str, model: &Model, room: usize) -> String {
    end(&format!("changed {}", words.replace('→', symbols::arrow(ascii(model)))), room)
}

/// Returns two images in the shortest form in which they differ.
fn apart(from: &str, to: &str) -> (String, String) {
    let (before, after) = (short(from), short(to));
    if before != after {
        return (before, after);
    }
    let digest = |text: &str| digest_of(text).map_or("tag only".to_owned(), |digest| format!("@{}", digest.short()));
    (format!("{} {}", before, digest(from)), digest(to))
}

/// Writes a problem into `room` cells; with `aged`, its age is never cut off.
fn problem_parts(
    row: &ServiceRow,
    wrong: &Symptom,
    model: &Model,
    (room, aged): (usize, bool),
) -> Vec<(StyleRole, String)> {
    let role = if wrong.waits { StyleRole::Waiting } else { row.state_role };
    let state_says_so = matches!(row.state, HealthState::Pending | HealthState::Held | HealthState::HeldLong);
    let lead = if wrong.waits && !state_says_so { "pending: " } else { "" };
    let age = if aged { ago_words(model, wrong.at) } else { String::new() };
    let room = room.saturating_sub(width(&age));
    let text = problem_text(wrong, room.saturating_sub(width(lead)));
    let text = shortened(wrong, &format!("{lead}{text}"), room);
    let left = room.saturating_sub(width(&text));
    let mut parts = vec![(role, text)];
    if let Some(cause) = &row.pull_cause
        && left > 8
    {
        parts.push((StyleRole::Text, end(&format!(" · {cause}"), left)));
    }
    parts.push((StyleRole::Dim, age));
    parts
}

/// Returns whether a row is that of a service which only may match the filter, as nobody knows what is in its image.
pub(crate) fn is_undecided(model: &Model, fleet: &FleetState, cluster: ClusterId, row: &FleetRow) -> bool {
    let filter = &fleet.filter;
    let facts = &model.clusters[cluster].facts;
    filter.searches_images() && row.service().is_some_and(|row| filter.open_queries(&row.image, facts).1)
}

/// Counts the rows that only may match the filter. Most filters have none, and then no row is looked at.
pub(crate) fn count_undecided<'a>(
    model: &Model,
    fleet: &FleetState,
    rows: impl Iterator<Item = (ClusterId, &'a FleetRow)>,
) -> usize {
    if !fleet.filter.searches_images() {
        return 0;
    }
    rows.filter(|(cluster, row)| is_undecided(model, fleet, *cluster, row)).count()
}

/// Builds the heading in `room` cells: the name in the column of the services, then the condition of the cluster.
pub(crate) fn cluster_line(
    row: &ClusterRow,
    model: &Model,
    fleet: &FleetState,
    (room, services): (usize, usize),
) -> Line<'static> {
    const KIND: &str = "cluster";
    let one = &model.clusters[row.cluster];
    let mut pen = LineBuilder::new(model.theme(), room);
    // A flat list with a filter has all services of the cluster already.
    let can_fold = row.services > 0 && (!fleet.is_flat(model) || fleet.filter.is_empty());
    let fold = if can_fold { symbols::fold(row.open, ascii(model)) } else { " " };
    pen.gap(1).put(StyleRole::Accent, fold).gap(1);
    let most = services.saturating_sub(KIND.len() + 6);
    pen.put(StyleRole::Title, &middle(&clean(one.title()), most)).gap(1).put(StyleRole::Dim, KIND).gap(2);
    for (at, (role, text)) in condition(row, model, fleet, one).into_iter().enumerate() {
        if at > 0 {
            pen.put(StyleRole::Dim, " · ");
        }
        pen.put(role, &text);
    }
    // The line separates the clusters, as their groups have headings too.
    let line = if ascii(model) { "-" } else { "─" };
    let rest = pen.gap(1).room().saturating_sub(1);
    pen.put(StyleRole::Border, &line.repeat(rest)).line()
}

/// Describes whether the cluster answers, what needs attention in it, and its most important problem.
fn condition(row: &ClusterRow, model: &Model, fleet: &FleetState, one: &ClusterState) -> Vec<(StyleRole, String)> {
    let problem = problem(model, row.cluster).map(|problem| (StyleRole::Error, problem.text));
    let known = match &one.world.link {
        ConnectionState::Lost { why, .. } => {
            // In a flat list, each row says so itself.
            let old = if fleet.is_flat(model) { "" } else { ", so this is old" };
            let since = one.world.heard.map(|at| format!("for {}{old}", age(model.now.since(at))));
            let text = format!("no answer {}", since.unwrap_or_else(|| "yet".to_owned()));
            return vec![(StyleRole::Failing, text), (StyleRole::Text, clean(why))];
        }
        ConnectionState::Closed => {
            let key = model.config.keymap.keys_for(KeyContext::Fleet, Action::Open);
            let key = key.map(|key| format!("; {key} connects")).unwrap_or_default();
            Some((StyleRole::Dim, format!("not connected{key}")))
        }
        _ if !one.world.is_painted() => Some((StyleRole::Unknown, "reading nodes and services …".to_owned())),
        _ if !fleet.filter.is_empty() => return matches(row, model, fleet).into_iter().chain(problem).collect(),
        ConnectionState::Live | ConnectionState::Connecting if fleet.is_flat(model) && one.needing_attention() > 0 => {
            return others(&one.world).into_iter().chain(problem).collect();
        }
        ConnectionState::Live | ConnectionState::Connecting => {
            let counts = counts(model, row.cluster, false);
            let role = if counts.role == StyleRole::HeaderTrouble { StyleRole::Failing } else { counts.role };
            Some((role, counts.text()))
        }
    };
    known.into_iter().chain(problem).collect()
}

/// Counts the services of a cluster that pass the filter, apart from those that only may.
pub(crate) fn matches(row: &ClusterRow, model: &Model, fleet: &FleetState) -> Vec<(StyleRole, String)> {
    let text = |count: usize, what: &str| format!("{count} {} {what}", plural(count, "service"));
    // The rows of a folded cluster are not kept.
    if !row.open && !fleet.is_flat(model) && fleet.filter.searches_images() {
        return vec![(StyleRole::Text, text(row.services, "found or not known"))];
    }
    let rows = fleet.list_of(row.cluster, model.active).into_iter().flat_map(|list| list.rows.iter());
    let open = count_undecided(model, fleet, rows.map(|one| (row.cluster, one)));
    let found = (open < row.services || open == 0).then(|| (StyleRole::Text, text(row.services - open, "found")));
    found.into_iter().chain((open > 0).then(|| (StyleRole::Unknown, text(open, "not known")))).collect()
}

/// Describes what a flat list leaves out of a cluster with services in trouble, which have their own rows.
fn others(world: &World) -> Vec<(StyleRole, String)> {
    let wanted = world.services.len() + world.count(HealthState::Missing) - world.count(HealthState::Stopped);
    let healthy = world.count(HealthState::Ok) + world.count(HealthState::Finished) - world.up_again();
    let down = world.nodes.values().filter(|node| node.state == NodeState::Down).count();
    let word = if world.is_checking { "being checked" } else { "healthy" };
    let mut parts = vec![(StyleRole::Text, format!("{healthy} of {wanted} {} {word}", plural(wanted, "service")))];
    if down > 0 {
        parts.push((StyleRole::Failing, format!("{down} {} down", plural(down, "node"))));
    }
    parts
}

/// The text after the name of a cluster that does not answer.
const OLD: &str = " (old)";

/// Returns the width of the column that names the cluster of a row in a flat list.
pub(crate) fn cluster_cells(model: &Model, fleet: &FleetState, room: usize) -> usize {
    if !fleet.is_flat(model) {
        return 0;
    }
    let is_lost = |one: &ClusterState| matches!(one.world.link, ConnectionState::Lost { .. });
    let cells = |one: &ClusterState| width(&clean(one.title())) + if is_lost(one) { OLD.len() } else { 0 };
    let widest = model.clusters.iter().map(|(_, one)| cells(one)).max().unwrap_or(0);
    widest.clamp("CLUSTER".len(), if room < 100 { 14 } else { 24 }) + 1
}

pub(crate) fn cluster_cell(pen: &mut LineBuilder<'_>, cluster: Option<&str>, is_old: bool, cells: usize) {
    let (role, old) = if is_old { (StyleRole::Unknown, OLD) } else { (StyleRole::Text, "") };
    let name = middle(cluster.unwrap_or_default(), cells.saturating_sub(1 + old.len()));
    pen.column(role, &format!("{name}{old}"), cells);
}
