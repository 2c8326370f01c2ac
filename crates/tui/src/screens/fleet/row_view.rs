//! The table of services: its columns, and the cells of each kind of row.

use std::collections::BTreeSet;

use pinnace_core::reference::{ImageRef, short};
use pinnace_core::report::summary::{Condition, Explanation, LastChange, Status, Summary};
use pinnace_core::swarm::{GroupKind, HealthState};
use pinnace_core::text::name_list::{counted, plural};
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::World;

use super::cluster_lists::{self, PlacedRow, is_undecided, rows_on, totals_from};
use super::order::FleetOrder;
use super::rows::{FleetRow, GroupRow, RowNote, ServiceRow};
use super::{FleetState, cluster_heading, marks};
use crate::config::StyleRole;
use crate::layout::Panes;
use crate::model::badges::Badge;
use crate::model::{Model, ago_in_words};
use crate::screens::service_pane;
use crate::widgets::styled_text::{StyledText, dotted, styled};
use crate::widgets::symbols::{self, ShownStatus};
use crate::widgets::table::{Column, Fit, Row, Table};
use crate::widgets::usage;
use crate::wrap::{cut_error, end, width};

/// The columns, each with the order that a click on its heading chooses.
const COLUMNS: [(&str, Fit, Option<FleetOrder>); 11] = [
    ("  SERVICE", Fit::Name, Some(FleetOrder::Name)),
    ("CLUSTER", Fit::Name, None),
    ("STATE", Fit::Whole, Some(FleetOrder::Trouble)),
    ("TASKS", Fit::Whole, Some(FleetOrder::Tasks)),
    ("IMAGE", Fit::Tag, Some(FleetOrder::Image)),
    ("", Fit::Whole, None),
    ("PORTS", Fit::Optional, None),
    ("CPU", Fit::Optional, None),
    ("MEMORY", Fit::Optional, None),
    ("REGISTRY", Fit::Optional, None),
    ("LAST CHANGE", Fit::Rest, Some(FleetOrder::Since)),
];
/// The number of columns up to that of the state.
const UP_TO_STATE: usize = 3;
/// The most cells of the column with the ports.
const PORTS: usize = 18;
/// The blanks before the line below a service.
const BELOW: usize = 6;

pub(super) fn order_of_column(at: usize) -> Option<FleetOrder> {
    COLUMNS.get(at)?.2
}

/// The cells of a row, in the order of [`COLUMNS`].
#[derive(Default)]
struct Cells {
    name: StyledText,
    cluster: StyledText,
    state: StyledText,
    tasks: StyledText,
    image: StyledText,
    badges: StyledText,
    ports: StyledText,
    cpu: StyledText,
    memory: StyledText,
    minor_badges: StyledText,
    last_change: StyledText,
}

impl From<Cells> for Row {
    fn from(cells: Cells) -> Self {
        let Cells { name, cluster, state, tasks, image, badges, ports, cpu, memory, minor_badges, last_change } = cells;
        Self::new([name, cluster, state, tasks, image, badges, ports, cpu, memory, minor_badges, last_change])
    }
}

/// How much of its image a row names.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ImageForm {
    /// With the name of its repository, unless that repeats the name of the service.
    Named,
    TagAlone,
}

/// Builds the rows on the screen. No tag is cut for the name of its repository.
pub(super) fn table(model: &Model, fleet: &FleetState, panes: &Panes) -> Table {
    let expected = expected_widths(model, fleet);
    let named = table_with(model, fleet, panes, &expected, ImageForm::Named);
    let is_cut = [Fit::Name, Fit::Tag].into_iter().any(|fit| named.cuts(fit, panes, model));
    if is_cut { table_with(model, fleet, panes, &expected, ImageForm::TagAlone) } else { named }
}

fn table_with(model: &Model, fleet: &FleetState, panes: &Panes, expected: &[usize], images: ImageForm) -> Table {
    let column = |(heading, fit, order): (&str, Fit, Option<FleetOrder>)| {
        let is_sorted = order == Some(fleet.order) && fleet.order != FleetOrder::Trouble;
        Column::new(format!("{heading}{}", if is_sorted { symbols::order(fleet.order.ascends()) } else { "" }), fit)
    };
    let shown = rows_on(model, fleet, fleet.top..fleet.top + panes.page());
    let cursor = cluster_lists::place(model, fleet);
    let view = |placed: &PlacedRow<'_>| RowView {
        model,
        world: &model.clusters[placed.cluster].world,
        has_unchecked: !model.clusters[placed.cluster].unchecked.is_empty(),
        images,
        room: panes.room(),
    };
    let row = |placed: &PlacedRow<'_>| {
        let undecided = is_undecided(model, fleet, placed.cluster, placed.row).then_some((StyleRole::Unknown, "?"));
        let mark = marks::share(model, fleet, placed.cluster, placed.row).sign().or(undecided);
        Row { mark, ..view(placed).row(placed.row, fleet) }
    };
    let mut table = Table {
        columns: COLUMNS
            .map(column)
            .into_iter()
            .zip(expected.iter().copied())
            .map(|(column, cells)| column.expecting(cells))
            .collect(),
        rows: shown.iter().map(row).collect(),
        selected: shown.iter().position(|placed| placed.place == cursor),
        cut_lines: shown.first().map_or(0, |first| fleet.top.saturating_sub(first.line)),
        top: fleet.top,
        total: totals_from(model, fleet, 0).lines,
    };
    // On a page full of trouble, an explanation has no line of its own. It is worth more than the columns behind the state.
    let mut squeezed = Vec::new();
    for (at, placed) in shown.iter().enumerate() {
        let FleetRow::Service(row) = placed.row else { continue };
        if row.lines == 0 && row.all_lines() > 0 && !matches!(row.note, Some(RowNote::Role(_))) {
            table.rows[at].cells.truncate(UP_TO_STATE + 1);
            squeezed.push((at, view(placed), row));
        }
    }
    let cells = table.room_behind(UP_TO_STATE, panes, model);
    for (at, view, row) in squeezed {
        table.rows[at].cells[UP_TO_STATE] = view.explanation(row, cells);
    }
    table
}

/// Returns the widths that the columns need for all services, in the order of [`COLUMNS`].
fn expected_widths(model: &Model, fleet: &FleetState) -> [usize; COLUMNS.len()] {
    let shown = model.clusters.iter().filter(|(id, _)| model.all_clusters || *id == model.active);
    let (mut name, mut cluster, mut image, mut ports) = (0, 0, 0, 0);
    for (_, state) in shown {
        cluster = if fleet.is_flat(model) { cluster.max(width(state.title())).max("CLUSTER".len()) } else { 0 };
        name = name.max(state.widest.name);
        image = image.max(state.widest.tag);
        ports = if state.widest.has_ports { "80, 443".len() } else { ports };
    }
    let [indent, state, tasks, cpu, memory] = ["  ● ", "crash-loop", "TASKS", "0.25", "512 MiB"].map(width);
    let [registry, last_change] = ["tag moved", "4m ago: image, PORT"].map(width);
    [indent + name, cluster, state, tasks, image.max("IMAGE".len()), 0, ports, cpu, memory, registry, last_change]
}

struct RowView<'a> {
    model: &'a Model,
    world: &'a World,
    /// Set if the log of some service of the cluster was not read.
    has_unchecked: bool,
    images: ImageForm,
    room: usize,
}

impl RowView<'_> {
    fn row(&self, row: &FleetRow, fleet: &FleetState) -> Row {
        match row {
            FleetRow::Cluster(row) => Row::line(cluster_heading::text(row, self.model, fleet)),
            FleetRow::Group(row) => self.group(row),
            FleetRow::Service(row) => self.service(row),
            FleetRow::HiddenServices { services, .. } => self.left_out(*services, ""),
            FleetRow::HiddenGroups { groups, services } => {
                self.left_out(*services, &format!(" in {}", counted(*groups, "group")))
            }
        }
    }

    fn left_out(&self, services: usize, place: &str) -> Row {
        let state = if self.world.is_checking {
            "still checking"
        } else if self.world.count(HealthState::Stopped) > 0 {
            "none failing"
        } else if self.has_unchecked {
            "all up"
        } else {
            "all healthy"
        };
        let text = format!("{services} more {}{place}, {state}", plural(services, "service"));
        let status = ShownStatus::of(self.world, HealthState::Ok.into());
        Row::line([styled(StyleRole::Text, "  "), status.before(StyleRole::Dim, text)].concat())
    }

    fn group(&self, row: &GroupRow) -> Row {
        let is_unread = row.has_unchecked && row.status.condition == Condition::Ok && !self.world.is_checking;
        let status = ShownStatus::of(self.world, if is_unread { UNREAD } else { row.status });
        let fold = if row.cluster.is_some() { " " } else { symbols::fold(row.open) };
        let mut name = styled(StyleRole::Dim, format!("{fold} "));
        let own = clean(&row.group.name);
        name.extend(if row.open { styled(StyleRole::Title, own) } else { status.before(StyleRole::Title, own) });
        name.push((StyleRole::Dim, format!(" {}", row.group.kind.as_str())));
        let cluster = cluster_cell(row.cluster.as_deref(), row.is_old);

        if let Some(change) = &row.unfinished {
            return Row::new([name, cluster, styled(StyleRole::Waiting, change)]);
        }
        if let Some((services, at)) = row.bad_deploy {
            let when = at.map(|at| format!(", {}", ago_in_words(self.model, at))).unwrap_or_default();
            name.push((status.role, format!("   {services} services fail since one deploy{when}")));
        }
        if row.open {
            return Row::line(name);
        }
        let badges = match (row.troubled, row.returned, row.drifted) {
            (0, 0, 0) => Vec::new(),
            (0, 0, drifted) => styled(StyleRole::Waiting, format!("{drifted} drifted")),
            (0, returned, _) => styled(StyleRole::Waiting, format!("{returned} {}", Badge::Returned.label())),
            (troubled, ..) => styled(status.role, format!("{troubled} of {}", row.services)),
        };
        let tags: BTreeSet<String> = row.images.iter().map(|image| clean(&short(image))).collect();
        let image = if tags.len() == 1 { tags.into_iter().collect() } else { counted(row.images.len(), "image") };
        Row::from(Cells {
            name,
            cluster,
            state: styled(status.role, status.word),
            tasks: styled(StyleRole::Dim, format!("{}/{}", row.running, row.desired)),
            image: styled(StyleRole::Dim, image),
            badges,
            last_change: self.last_change(&LastChange { at: row.changed, parts: String::new() }),
            ..Cells::default()
        })
    }

    fn service(&self, row: &ServiceRow) -> Row {
        let Summary { status, running, desired, .. } = row.summary;
        let shown = ShownStatus::of(self.world, status);
        let role = if status.condition > Condition::Ok { StyleRole::Dim } else { StyleRole::Text };
        // A dot marks a service outside of any stack.
        let mut name = styled(StyleRole::Dim, if row.nested || row.cluster.is_some() { "  " } else { "· " });
        name.extend(shown.before(role, &row.label));
        name.extend(row.host.as_ref().map(|host| (StyleRole::Dim, format!(" {host}"))));
        let is_short = running < desired && row.state.is_trouble();
        let tasks = if row.service.is_some() { format!("{running}/{desired}") } else { String::new() };
        let (minor, major): (Vec<Badge>, Vec<Badge>) = row.marks.iter().partition(|badge| badge.is_minor());
        let [cpu, memory] = self.usage(row);

        let mut line = Row::from(Cells {
            name,
            cluster: cluster_cell(row.cluster.as_deref(), row.is_old),
            state: styled(shown.role, shown.word),
            tasks: styled(if is_short { shown.role } else { role }, tasks),
            image: styled(role, self.image(row)),
            // The pane has the others.
            badges: styled(StyleRole::Waiting, major.first().map_or("", |badge| badge.label())),
            ports: styled(StyleRole::Dim, end(&row.ports, PORTS)),
            cpu,
            memory,
            minor_badges: styled(StyleRole::Dim, minor.first().map_or("", |badge| badge.label())),
            last_change: self.last_change(&row.last_change),
        });
        if row.lines > 0 {
            let explanation = self.explanation(row, self.room.saturating_sub(BELOW));
            line.below.push([styled(StyleRole::Text, " ".repeat(BELOW)), explanation].concat());
        }
        line
    }

    fn image(&self, row: &ServiceRow) -> String {
        let Ok(image) = ImageRef::parse(&row.summary.image) else { return row.summary.image.clone() };
        let is_db_node = row.group.kind == GroupKind::Database && row.member != row.name;
        image.short(self.images == ImageForm::Named && !is_db_node && !row.name.ends_with(image.name()))
    }

    fn usage(&self, row: &ServiceRow) -> [StyledText; 2] {
        let service = row.service.as_ref().and_then(|id| self.world.services.get(id));
        let Some((service, used)) = service.and_then(|service| Some((service, self.world.service_usage(&service.id)?)))
        else {
            return Default::default();
        };
        [
            styled(usage::role(&used.cpu(service.cpu_limit)), used.cpu(None).text),
            styled(usage::role(&used.memory(service.memory_limit)), used.memory(None).text),
        ]
    }

    fn last_change(&self, change: &LastChange) -> StyledText {
        let Some(at) = change.at else { return Vec::new() };
        let separator = if change.parts.is_empty() { "" } else { ": " };
        styled(StyleRole::Dim, format!("{}{separator}{}", ago_in_words(self.model, at), change.parts))
    }

    /// Explains the state of a row in so many cells. The circumstances go first, so that a cut spares the words that decide.
    fn explanation(&self, row: &ServiceRow, cells: usize) -> StyledText {
        match &row.note {
            Some(RowNote::Unfinished(text)) => return styled(StyleRole::Waiting, text),
            Some(RowNote::Returned(returned)) => {
                return styled(StyleRole::Waiting, returned.describe(|at| ago_in_words(self.model, at)));
            }
            Some(RowNote::Gone(summary)) => {
                return dotted([(StyleRole::Failing, GONE.to_owned()), (StyleRole::Dim, summary.clone())]);
            }
            Some(RowNote::Role(member)) => return service_pane::membership(member, self.model),
            None => {}
        }

        let role = match row.summary.status.condition {
            Condition::Failing => StyleRole::Failing,
            Condition::Changing => StyleRole::Text,
            _ => StyleRole::Waiting,
        };
        let old = row.summary.old_version.clone().unwrap_or_default();
        let left = cells.saturating_sub(if old.is_empty() { 0 } else { width(&old) + width(" · ") });
        let Some(Explanation { brief, full, is_error, at }) = &row.summary.explanation else {
            return styled(role, old);
        };
        let age = at.map(|at| ago_in_words(self.model, at)).unwrap_or_default();
        let (text, age) = match width(full) {
            needed if needed + width(" · ") + width(&age) <= left => (full.clone(), age),
            needed if needed <= left => (full.clone(), String::new()),
            _ if *is_error => (cut_error(brief, left), String::new()),
            _ => (end(brief, left), String::new()),
        };
        dotted([(StyleRole::Text, old), (role, text), (StyleRole::Dim, age)])
    }
}

/// The state of a folded group whose tasks run, until all its logs were read.
const UNREAD: Status = Status { condition: Condition::Unknown, word: "unread" };
const GONE: &str = "the swarm no longer has this service";

/// Names the cluster of a row in a flat list.
fn cluster_cell(cluster: Option<&str>, is_old: bool) -> StyledText {
    match cluster {
        Some(cluster) if is_old => {
            vec![(StyleRole::Unknown, cluster.to_owned()), (StyleRole::Unknown, " (old)".to_owned())]
        }
        cluster => styled(StyleRole::Text, cluster.unwrap_or_default()),
    }
}
