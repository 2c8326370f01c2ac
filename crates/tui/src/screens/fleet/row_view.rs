//! Lays out the fleet screen's service table: the columns, and the cells for each kind of row.
//!
//! The wording of a service's state comes from core's `report/summary.rs`, which `status` and the report use too.

use std::collections::BTreeSet;
use std::mem::take;

use pinnace_core::reference::short;
use pinnace_core::report::summary::{Condition, Explanation, ExplanationKind, LastChange, Status, Summary};
use pinnace_core::swarm::{GroupKind, HealthState};
use pinnace_core::text::name_list::{counted, plural};
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::World;
use pinnace_pages::badges::Badge;
use pinnace_pages::wrap::{cut_error, end, width};
use pinnace_pages::{Column, Fit};

use super::cluster_lists::{self, PlacedRow, is_undecided, rows_on, totals_from};
use super::order::FleetOrder;
use super::rows::{FleetRow, GroupRow, RowNote, ServiceRow};
use super::{FleetState, cluster_heading, marks};
use crate::config::StyleRole;
use crate::layout::Panes;
use crate::model::widest::{WidestTexts, image_label};
use crate::model::{Model, ago_in_words};
use crate::widgets::styled_text::{StyledText, dotted, styled, text_width, themed};
use crate::widgets::symbols::{self, ShownStatus};
use crate::widgets::table::{Row, Table};

#[derive(Clone, Copy, PartialEq, Eq)]
enum ServiceColumn {
    Name,
    Cluster,
    State,
    Tasks,
    Image,
    Ports,
    Cpu,
    Memory,
    Registry,
    LastChange,
}

impl ServiceColumn {
    /// The columns from left to right.
    const ALL: [Self; 10] = [
        Self::Name,
        Self::Cluster,
        Self::State,
        Self::Tasks,
        Self::Image,
        Self::Ports,
        Self::Cpu,
        Self::Memory,
        Self::Registry,
        Self::LastChange,
    ];

    fn heading(self) -> &'static str {
        match self {
            Self::Name => "  SERVICE",
            Self::Cluster => "CLUSTER",
            Self::State => "STATE",
            Self::Tasks => "TASKS",
            Self::Image => "IMAGE",
            Self::Ports => "PORTS",
            Self::Cpu => "CPU",
            Self::Memory => "MEMORY",
            Self::Registry => "REGISTRY",
            Self::LastChange => "LAST CHANGE",
        }
    }

    fn fit(self) -> Fit {
        match self {
            Self::Name | Self::Cluster => Fit::Name,
            Self::State | Self::Tasks => Fit::Whole,
            Self::Image => Fit::Tag,
            Self::Ports | Self::Cpu | Self::Memory | Self::Registry => Fit::Optional,
            Self::LastChange => Fit::Rest,
        }
    }

    /// Returns the sort order that a click on the heading selects.
    fn order(self) -> Option<FleetOrder> {
        match self {
            Self::Name => Some(FleetOrder::Name),
            Self::State => Some(FleetOrder::Trouble),
            Self::Tasks => Some(FleetOrder::Tasks),
            Self::Image => Some(FleetOrder::Image),
            Self::LastChange => Some(FleetOrder::Since),
            Self::Cluster | Self::Ports | Self::Cpu | Self::Memory | Self::Registry => None,
        }
    }
}

/// The maximum width of the ports column, in cells.
const PORTS: usize = 18;
/// The indentation of the detail line below a service, in cells.
const BELOW: usize = 6;

pub(super) fn order_of_column(at: usize) -> Option<FleetOrder> {
    ServiceColumn::ALL.get(at)?.order()
}

/// Builds a row by asking `cell` for the content of each column.
fn row_of(cell: impl FnMut(ServiceColumn) -> StyledText) -> Row {
    Row::new(ServiceColumn::ALL.map(cell))
}

/// Builds the service table, with only the rows that are within the scrolled page.
pub(super) fn table(model: &Model, fleet: &FleetState, panes: &Panes) -> Table {
    let named = columns(model, fleet, true);
    let names_images = Table::has_room_for(&named, model);
    let shown = rows_on(model, fleet, fleet.top..fleet.top + panes.page());
    let cursor = cluster_lists::place(model, fleet);
    let row = |placed: &PlacedRow<'_>| {
        let cluster = &model.clusters[placed.cluster];
        let view = RowView {
            model,
            world: &cluster.world,
            widest: &cluster.widest,
            has_unchecked: !cluster.unchecked.is_empty(),
            names_images,
            room: panes.room(),
        };
        let undecided = is_undecided(model, fleet, placed.cluster, placed.row).then_some((StyleRole::Unknown, "?"));
        let mark = marks::share(model, fleet, placed.cluster, placed.row).sign().or(undecided);
        Row { mark, ..view.row(placed.row, fleet) }
    };
    Table {
        columns: if names_images { named } else { columns(model, fleet, false) },
        rows: shown.iter().map(row).collect(),
        selected: shown.iter().position(|placed| placed.place == cursor),
        cut_lines: shown.first().map_or(0, |first| fleet.top.saturating_sub(first.line)),
        top: fleet.top,
        total: totals_from(model, fleet, 0).lines,
    }
}

/// Sizes the columns for all services, so that the widths do not depend on the services' states. If `names_images` is
/// false, the image column has room only for tags, and the optional columns are hidden.
fn columns(model: &Model, fleet: &FleetState, names_images: bool) -> Vec<Column> {
    let is_flat = fleet.is_flat(model);
    let shown = || model.clusters.iter().filter(|(id, _)| model.all_clusters || *id == model.active);
    let widest = |of: &dyn Fn(&WidestTexts) -> usize| {
        shown().map(|(_, cluster_state)| of(&cluster_state.widest)).max().unwrap_or(0)
    };
    let optional = |cells: usize| if names_images { cells } else { 0 };
    let size = |column| match column {
        ServiceColumn::Name => widest(&|widest| widest.row_name(is_flat)),
        ServiceColumn::Cluster => {
            shown().filter(|_| is_flat).map(|(_, cluster_state)| width(cluster_state.title())).max().unwrap_or(0)
        }
        ServiceColumn::State => "crash-loop".len(),
        ServiceColumn::Tasks => widest(&WidestTexts::task_counts),
        ServiceColumn::Image => {
            widest(&|widest| if names_images { widest.named_tag } else { widest.tag }).max("10 images".len())
        }
        ServiceColumn::Ports => optional(widest(&|widest| widest.ports).min(PORTS)),
        ServiceColumn::Cpu => optional("10.25".len()),
        ServiceColumn::Memory => optional("1023 MiB".len()),
        ServiceColumn::Registry => optional(Badge::BaseOld.label().len()),
        ServiceColumn::LastChange => "12m ago: image, DB_URL".len(),
    };
    let sized = |column: ServiceColumn| {
        let is_sorted = column.order() == Some(fleet.order) && fleet.order != FleetOrder::Trouble;
        let sign = if is_sorted { symbols::order(fleet.order.ascends()) } else { "" };
        Column::new(format!("{}{sign}", column.heading()), column.fit()).sized(size(column))
    };
    ServiceColumn::ALL.map(sized).into()
}

struct RowView<'a> {
    model: &'a Model,
    world: &'a World,
    widest: &'a WidestTexts,
    /// True if the log of at least one service in the cluster has not been read.
    has_unchecked: bool,
    names_images: bool,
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
        } else if [HealthState::Stopped, HealthState::Updating, HealthState::Starting]
            .iter()
            .any(|state| self.world.count(*state) > 0)
        {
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
        // The group's tasks are running, but only their logs can show that they work.
        let status =
            ShownStatus::of(self.world, if is_unread { Status { word: "up", ..row.status } } else { row.status });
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
            let when = at.map_or_default(|at| format!(", {}", ago_in_words(self.model, at)));
            name.push((status.role, format!("   {services} services failing since the same deploy{when}")));
        }
        if row.open {
            return Row::line(name);
        }
        let (state, tasks) =
            (styled(status.role, status.word), styled(StyleRole::Dim, format!("{}/{}", row.running, row.desired)));
        let news = match (row.unhealthy, row.returned, row.drifted) {
            (0, 0, 0) => None,
            (0, 0, drifted) => Some((StyleRole::Waiting, format!("{drifted} drifted"))),
            (0, returned, _) => Some((StyleRole::Waiting, format!("{returned} {}", Badge::Returned.label()))),
            (unhealthy, ..) => Some((status.role, format!("{unhealthy} of {} unhealthy", row.services))),
        };
        if let Some(news) = news {
            return Row::new([name, cluster, state, tasks, vec![news]]);
        }
        let tags: BTreeSet<String> = row.images.iter().map(|image| clean(&short(image))).collect();
        let image = if tags.len() == 1 { tags.into_iter().collect() } else { counted(row.images.len(), "image") };
        row_of(|column| match column {
            ServiceColumn::Name => name.clone(),
            ServiceColumn::Cluster => cluster.clone(),
            ServiceColumn::State => state.clone(),
            ServiceColumn::Tasks => tasks.clone(),
            ServiceColumn::Image => styled(StyleRole::Dim, &image),
            ServiceColumn::LastChange => self.last_change(&LastChange { at: row.changed, parts: String::new() }),
            ServiceColumn::Ports | ServiceColumn::Cpu | ServiceColumn::Memory | ServiceColumn::Registry => Vec::new(),
        })
    }

    fn service(&self, row: &ServiceRow) -> Row {
        let Summary { status, running, desired, .. } = row.summary;
        let shown = ShownStatus::of(self.world, status);
        let role = if status.condition > Condition::Ok { StyleRole::Dim } else { StyleRole::Text };
        // A service outside of any stack begins where the headings of the stacks do.
        let mut name = styled(StyleRole::Dim, if row.nested || row.cluster.is_some() { "  " } else { "" });
        name.extend(shown.before(role, &row.label));
        name.extend(row.host.as_ref().map(|host| (StyleRole::Dim, format!(" {}", self.widest.node_label(host)))));
        let is_short = running < desired && row.state.is_trouble();
        let tasks = if row.service.is_some() { format!("{running}/{desired}") } else { String::new() };
        let minor = row.marks.iter().find(|badge| badge.news().is_none());
        let [mut cpu, mut memory] = self.usage(row);

        let mut line = row_of(|column| match column {
            ServiceColumn::Name => take(&mut name),
            ServiceColumn::Cluster => cluster_cell(row.cluster.as_deref(), row.is_old),
            ServiceColumn::State => styled(shown.role, shown.word),
            ServiceColumn::Tasks => styled(if is_short { shown.role } else { role }, &tasks),
            ServiceColumn::Image => styled(role, self.image(row)),
            ServiceColumn::Ports => styled(StyleRole::Dim, end(&row.ports, PORTS)),
            ServiceColumn::Cpu => take(&mut cpu),
            ServiceColumn::Memory => take(&mut memory),
            ServiceColumn::Registry => styled(StyleRole::Dim, minor.map_or("", |badge| badge.label())),
            ServiceColumn::LastChange => self.progress(row).unwrap_or_else(|| self.last_change(&row.last_change)),
        });
        if row.has_line_below() {
            line.below.push([styled(StyleRole::Text, " ".repeat(BELOW)), self.line_below(row)].concat());
        }
        line
    }

    /// Returns the text about a service's update in progress, for the table's last column. Returns `None` if there is
    /// nothing to say, or if the line below the service's row says it instead.
    fn progress(&self, row: &ServiceRow) -> Option<StyledText> {
        match &row.note {
            Some(RowNote::Running(text)) => Some(styled(StyleRole::Text, text)),
            _ => (row.is_explained() && !row.has_line_below()).then(|| self.explanation(row, self.room)),
        }
    }

    /// Builds the detail line below a service: the most notable badge, then the explanation of the service's state.
    fn line_below(&self, row: &ServiceRow) -> StyledText {
        let room = self.room.saturating_sub(BELOW);
        let last_known = (row.is_old && row.cluster.is_some()).then_some("last known");
        let Some(news) = last_known.or(row.news) else { return self.explanation(row, room) };
        let explanation = self.explanation(row, room.saturating_sub(width(news) + width(" · ")));
        let separator = if text_width(&explanation) == 0 { "" } else { " · " };
        [vec![(StyleRole::Waiting, news.to_owned()), (StyleRole::Dim, separator.to_owned())], explanation].concat()
    }

    fn image(&self, row: &ServiceRow) -> String {
        let is_instance = row.group.kind == GroupKind::Database && row.member != row.name;
        image_label(&row.summary.image, &row.name, self.names_images && !is_instance)
    }

    fn usage(&self, row: &ServiceRow) -> [StyledText; 2] {
        let service = row.service.as_ref().and_then(|id| self.world.services.get(id));
        let Some((service, used)) = service.and_then(|service| Some((service, self.world.service_usage(&service.id)?)))
        else {
            return Default::default();
        };
        [
            styled(pinnace_pages::usage::tone(&used.cpu(service.cpu_limit)), used.cpu(None).text),
            styled(pinnace_pages::usage::tone(&used.memory(service.memory_limit)), used.memory(None).text),
        ]
    }

    fn last_change(&self, change: &LastChange) -> StyledText {
        let Some(at) = change.at else { return Vec::new() };
        let separator = if change.parts.is_empty() { "" } else { ": " };
        styled(StyleRole::Dim, format!("{}{separator}{}", ago_in_words(self.model, at), change.parts))
    }

    /// Explains a service's state within `cells` cells. If space is short, the age and the context are dropped before
    /// the essential words.
    fn explanation(&self, row: &ServiceRow, cells: usize) -> StyledText {
        match &row.note {
            Some(RowNote::Unfinished(text)) => return styled(StyleRole::Waiting, text),
            Some(RowNote::Returned(returned)) => {
                return styled(StyleRole::Waiting, returned.describe(|at| ago_in_words(self.model, at)));
            }
            Some(RowNote::Gone(summary)) => {
                return dotted([(StyleRole::Failing, GONE.to_owned()), (StyleRole::Dim, summary.clone())]);
            }
            Some(RowNote::Role(member)) if !row.is_explained() => {
                return themed(&pinnace_pages::service::membership(&self.model.input(self.model.active), member));
            }
            Some(RowNote::Role(_) | RowNote::Running(_)) | None => {}
        }

        let role = match row.summary.status.condition {
            Condition::Failing => StyleRole::Failing,
            Condition::Changing => StyleRole::Text,
            _ => StyleRole::Waiting,
        };
        let old = row.summary.old_version.clone().unwrap_or_default();
        let left = cells.saturating_sub(if old.is_empty() { 0 } else { width(&old) + width(" · ") });
        let Some(Explanation { brief, full, kind, at }) = &row.summary.explanation else {
            return styled(role, old);
        };
        let age = at.map_or_default(|at| ago_in_words(self.model, at));
        let (text, age) = match width(full) {
            needed if needed + width(" · ") + width(&age) <= left => (full.clone(), age),
            needed if needed <= left => (full.clone(), String::new()),
            _ if *kind == ExplanationKind::Error => (cut_error(brief, left), String::new()),
            _ => (end(brief, left), String::new()),
        };
        dotted([(StyleRole::Text, old), (role, text), (StyleRole::Dim, age)])
    }
}

const GONE: &str = "the swarm no longer has this service";

/// Builds the cluster column of a flat list. The name has a different colour if the cluster's data is out of date.
fn cluster_cell(cluster: Option<&str>, is_old: bool) -> StyledText {
    styled(if is_old { StyleRole::Unknown } else { StyleRole::Text }, cluster.unwrap_or_default())
}
