//! The header line, and the banner below it.
//!
//! ```text
//!  1:[prod] ✖3  2:edge ✖1  3:data ●         nodes ●●●○ wrk-1 drained   live 17:26
//!  ! ghcr.io unreachable from mgr-1 since 02:03: restarts and deploys may hang
//! ```

use pinnace_core::report::summary::Condition;
use pinnace_core::settings::WriteProtection;
use pinnace_core::swarm::GroupKey;
use pinnace_core::text::grouped_as_met;
use pinnace_core::text::name_list::counted;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::age;
use pinnace_core::world::ConnectionState;
use pinnace_pages::Tone;
use pinnace_pages::wrap::{end, middle, width};
use ratatui::Frame;
use ratatui::style::Modifier;
use ratatui::text::Line;

use crate::action::Action;
use crate::app::stack::OpenScreen;
use crate::app::{State, resolve_on_screen};
use crate::config::StyleRole;
use crate::layout::FrameLayout;
use crate::model::Model;
use crate::model::banner::{Banner, banner};
use crate::model::clusters::{self, ClusterId};
use crate::screens::fleet::lists;
use crate::screens::fleet::order::{NodeOrder, nodes_in_order};
use crate::screens::{Destination, Intent};
use crate::widgets::counts::ClusterSign;
use crate::widgets::line_builder::{LineBuilder, draw};
use crate::widgets::styled_text::{StyledText, styled, text_width};

/// The minimum width at which the banner shows a truncated hint, in cells.
const LEAST_HINT: usize = 18;

/// The minimum width of the banner's problem text, in cells, when that text is truncated to make room for the hint.
const LEAST_CAUSE: usize = 60;

/// With up to this many nodes, the header shows one symbol per node. With more, it shows counts.
const SIGNED_NODES: usize = 12;
const GAP: usize = 3;

/// Draws the header, and the banner if there is one.
pub fn view(frame: &mut Frame<'_>, layout: &FrameLayout, state: &State) {
    let (model, area) = (&state.model, layout.header);
    frame.buffer_mut().set_style(area, model.theme().style(StyleRole::Header));
    draw(frame, area, 0, &line(layout, state).0);
    if let Some(banner) = banner(model) {
        let mut pen = LineBuilder::new(model.theme(), usize::from(area.width).saturating_sub(1));
        put_banner(&mut pen, state, &banner);
        draw(frame, layout.banner, 0, &pen.line());
    }
}

/// Returns the cluster whose name the header shows at this column.
pub(super) fn cluster_at(layout: &FrameLayout, state: &State, column: usize) -> Option<ClusterId> {
    line(layout, state).1.into_iter().find(|(_, end)| column < *end).map(|(id, _)| id)
}

/// Builds the header line. Also returns the column at which each cluster's label ends.
fn line(layout: &FrameLayout, state: &State) -> (Line<'static>, Vec<(ClusterId, usize)>) {
    let (model, room) = (&state.model, usize::from(layout.header.width).saturating_sub(1));
    let mut end = Vec::from_iter(awaited(model).map(|text| styled(StyleRole::Unknown, text)));
    end.extend(model.mouse.is_on.then(|| styled(StyleRole::Dim, "mouse on")));
    let (link, link_role) = link(model);
    end.push(styled(link_role, link));
    let mut flags = Vec::from_iter(model.tour.is_some().then(|| styled(StyleRole::Accent, "demo")));
    flags.extend(guard(model).map(|(word, role)| styled(role, word)));
    flags.extend(at_work(state).map(|(text, role)| styled(role, text)));

    // Use the most detailed form that fits. Every form includes the flags and the connection status.
    let forms: &[(ShownClusters, ShownNodes)] = if layout.lists.is_empty() {
        &[
            (ShownClusters::All, ShownNodes::WithException),
            (ShownClusters::All, ShownNodes::Signs),
            (ShownClusters::Troubled, ShownNodes::Signs),
            (ShownClusters::Counted, ShownNodes::Signs),
            (ShownClusters::Counted, ShownNodes::None),
        ]
    } else {
        &[(ShownClusters::Active, ShownNodes::None)]
    };
    let (mut line, mut ends) = Default::default();
    for (clusters, nodes) in forms {
        let mut pen = LineBuilder::new(model.theme(), room);
        ends = put_clusters(&mut pen, model, *clusters);
        for flag in &flags {
            pen.gap(GAP).put_all(flag);
        }
        let right: Vec<StyledText> = node_signs(state, *nodes).into_iter().chain(end.iter().cloned()).collect();
        let cells: usize = right.iter().map(|text| GAP + text_width(text)).sum();
        let fits = cells <= pen.room();
        pen.until(room.saturating_sub(cells));
        for text in &right {
            pen.gap(GAP).put_all(text);
        }
        line = pen.line();
        if fits {
            break;
        }
    }
    (line, ends)
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum ShownClusters {
    All,
    /// The active cluster, and the clusters that need attention.
    Troubled,
    /// The active cluster, and a count of the other clusters that need attention.
    Counted,
    /// Only the active cluster, with its address. The cluster list shows the others.
    Active,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum ShownNodes {
    /// The node symbols, and the name and state of the first node with a problem.
    WithException,
    Signs,
    None,
}

fn put_clusters(pen: &mut LineBuilder<'_>, model: &Model, shown: ShownClusters) -> Vec<(ClusterId, usize)> {
    let (room, mut gap, mut left_out, mut ends) = (pen.room(), 1, 0, Vec::new());
    for (id, cluster) in model.clusters.iter() {
        let sign = ClusterSign::of(cluster);
        let is_failing = sign.condition == Condition::Failing;
        if id != model.active && shown != ShownClusters::All && (shown != ShownClusters::Troubled || !is_failing) {
            left_out += usize::from(is_failing);
            continue;
        }
        pen.gap(gap);
        let (role, digit) = lists::digit(model, model.clusters.place(id));
        if shown != ShownClusters::Active && !digit.trim().is_empty() {
            pen.put(role, &digit.replace(' ', ":"));
        }
        if id == model.active {
            put_active(pen, model);
        } else {
            pen.put(StyleRole::Dim, &clean(cluster.title()));
        }
        if shown != ShownClusters::Active {
            let (role, text) = sign.brief();
            pen.gap(1).put(role, &text);
        } else if model.tour.is_none() {
            pen.gap(1).put(StyleRole::Dim, &clean(&cluster.endpoint));
        }
        ends.push((id, room - pen.room()));
        gap = GAP - 1;
    }
    if left_out > 0 && shown == ShownClusters::Counted {
        pen.gap(GAP).put(StyleRole::Failing, &format!("✖ {}", counted(left_out, "other")));
    }
    ends
}

/// Writes the active cluster's name, in its accent colour if one is configured.
fn put_active(pen: &mut LineBuilder<'_>, model: &Model) {
    let cluster = model.cluster();
    let name = clean(cluster.title());
    let accent = model.config.settings.accents.iter().find(|accent| accent.is_for([&cluster.name, cluster.title()]));
    let Some(accent) = accent else {
        // The brackets identify the active cluster even without colours.
        pen.put(StyleRole::Title, &if model.clusters.count() > 1 { format!("[{name}]") } else { name });
        return;
    };
    let badge = model.theme().style(accent.color).add_modifier(Modifier::REVERSED | Modifier::BOLD);
    let word = if accent.word.is_empty() { String::new() } else { format!("{} ", clean(&accent.word)) };
    pen.put_styled(badge, &format!(" {word}{name} "));
}

/// Returns a status symbol for each node, or a count per symbol if there are many nodes.
fn node_signs(state: &State, shown: ShownNodes) -> Option<StyledText> {
    let world = state.model.world();
    if shown == ShownNodes::None || world.nodes.is_empty() {
        return None;
    }
    let nodes = nodes_in_order(world, NodeOrder::default());
    let signs: Vec<_> = nodes.iter().map(|node| pinnace_pages::signs::node(world, node)).collect();
    let mut text = styled(StyleRole::Dim, "nodes ");
    if signs.len() <= SIGNED_NODES {
        text.extend(signs.iter().map(|(sign, _, role)| ((*role).into(), (*sign).to_owned())));
    } else {
        let kinds = grouped_as_met(signs.iter().map(|(sign, _, role)| (*sign, *role)));
        text.extend(kinds.into_iter().map(|(sign, roles)| (roles[0].into(), format!("{sign}{} ", roles.len()))));
    }
    let exceptions = nodes.iter().zip(&signs).filter(|(_, (_, word, _))| !word.is_empty());
    let worst = exceptions.min_by_key(|(_, (.., role))| *role != Tone::Bad);
    if let Some((node, (_, word, role))) = worst.filter(|_| shown == ShownNodes::WithException) {
        text.push(((*role).into(), format!(" {} {word}", clean(&node.hostname))));
    }
    Some(text)
}

/// Writes the banner's problem and hint on one line. If they do not fit, truncates them and names the key that shows
/// the full text.
fn put_banner(pen: &mut LineBuilder<'_>, state: &State, banner: &Banner) {
    pen.gap(1).put(StyleRole::HeaderTrouble, "!").gap(1);
    let (free, between) = (pen.room(), width(" · "));
    let key = state.model.config.keymap.keys_for(state.screen_context(), Action::Details);
    let key = key.filter(|_| width(&banner.text) + between + width(&banner.hint) > free);
    let more = key.map_or_default(|key| format!("press {key} for more"));
    if more.is_empty() {
        pen.put(StyleRole::Error, &banner.text);
        if !banner.hint.is_empty() {
            pen.put(StyleRole::Dim, " · ").put(StyleRole::Hint, &banner.hint);
        }
        return;
    }
    // Cut the middle, because the text starts with the data's age and ends with the cause.
    let free = free.saturating_sub(width(&more) + between);
    let beside = free.saturating_sub(width(&banner.hint).min(LEAST_HINT) + between);
    let text = middle(&banner.text, if width(&banner.text) <= free || beside < LEAST_CAUSE { free } else { beside });
    pen.put(StyleRole::Error, &text);
    let left = free.saturating_sub(width(&text) + between);
    if !banner.hint.is_empty() && left >= width(&banner.hint).min(LEAST_HINT) {
        let hint = end(&banner.hint, left);
        pen.put(StyleRole::Dim, " · ").put(StyleRole::Hint, &hint);
    }
    pen.put(StyleRole::Dim, " · ").put(StyleRole::Hint, &more);
}

/// Describes the changes that this console is running, such as `2 changes running`. Returns `None` if there are none,
/// or if the change screen is being shown.
fn at_work(state: &State) -> Option<(String, StyleRole)> {
    if matches!(state.screens.last(), Some(OpenScreen::Change(_))) {
        return None;
    }
    let running: Vec<_> = clusters::at_work(&state.model).collect();
    let asking = running.iter().find(|(_, change)| change.progress.asking.is_some());
    let count = running.len();
    let noun = match running.as_slice() {
        [(cluster, _)] => {
            let is_here = *cluster == state.model.active;
            let cluster =
                if is_here { String::new() } else { format!(" in {}", clean(state.model.clusters[*cluster].title())) };
            format!("change{cluster}")
        }
        _ => "changes".to_owned(),
    };
    match (count, asking) {
        (0, _) => None,
        (_, Some((cluster, change))) => {
            let place = place_to_answer(state, *cluster, &change.plan.group);
            Some((format!("{count} {noun} running: answer needed{place}"), StyleRole::Waiting))
        }
        (_, None) => Some((format!("{count} {noun} running"), StyleRole::Updating)),
    }
}

/// Tells the operator where to answer a change's question: names the key that opens the change from this screen, or
/// else the change's group.
fn place_to_answer(state: &State, cluster: ClusterId, group: &GroupKey) -> String {
    let opened = resolve_on_screen(state, &state.selection(), Action::History);
    let is_here = matches!(opened, Ok(Intent::Open(Destination::Change { cluster: of, group: its, .. })) if of == cluster && its == *group);
    let key = state.model.config.keymap.keys_for(state.screen_context(), Action::History).filter(|_| is_here);
    key.map_or_else(|| format!(" by {}", clean(&group.name)), |key| format!(", press {key}"))
}

fn guard(model: &Model) -> Option<(&'static str, StyleRole)> {
    if model.config.settings.read_only {
        return Some(("read-only", StyleRole::Waiting));
    }
    match model.cluster().guard {
        WriteProtection::None => None,
        WriteProtection::Protected => Some(("protected", StyleRole::Waiting)),
        WriteProtection::ReadOnly => Some(("read-only", StyleRole::Waiting)),
    }
}

/// Describes a registry lookup that has been pending for a second or more, such as `waiting for ghcr.io 3 s`.
fn awaited(model: &Model) -> Option<String> {
    // On a narrow terminal, problems need the space more.
    let (host, since) = model.cluster().facts.awaited().filter(|_| model.has_lists())?;
    let seconds = model.now.since(since).as_secs();
    (seconds > 0).then(|| format!("waiting for {} {seconds} s", middle(&clean(&host), 24)))
}

/// Describes the connection to the swarm, and the age of the data if it is not live.
fn link(model: &Model) -> (String, StyleRole) {
    let world = model.world();
    let clock = &model.now.clock(model.offset)[..5];
    if let Some(limit) = world.degradation() {
        return (format!("{} {clock}", limit.label()), StyleRole::Waiting);
    }
    match (&world.link, world.heard) {
        // Events still arrive immediately, but Docker sends no event when a task crashes.
        (ConnectionState::Live, _) if !model.reads_closely(model.cluster()) => {
            (format!("polled every minute {clock}"), StyleRole::Dim)
        }
        (ConnectionState::Live, _) => (format!("live {clock}"), StyleRole::Dim),
        (ConnectionState::Closed, _) => ("not connected".to_owned(), StyleRole::Dim),
        (ConnectionState::Connecting, None) => ("connecting …".to_owned(), StyleRole::Unknown),
        (ConnectionState::Connecting, Some(at)) => {
            (format!("{} old, connecting … {clock}", age(model.now.since(at))), StyleRole::Unknown)
        }
        (ConnectionState::Lost { .. }, Some(at)) => {
            (format!("{} old {clock}", age(model.now.since(at))), StyleRole::Unknown)
        }
        (ConnectionState::Lost { .. }, None) => (format!("no answer {clock}"), StyleRole::Unknown),
    }
}
