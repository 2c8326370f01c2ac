//! The header line, and the banner below it.
//!
//! ```text
//!  prod-eu                       3 of 42 need you · 1 node down                        live 02:14
//!  ! ghcr.io unreachable from mgr-1 since 02:03: restarts and deploys may hang
//! ```

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::style::Modifier;

use crate::action::Action;
use crate::banner::{Banner, banner};
use crate::clusters::ClusterId;
use crate::config::{StyleRole, Theme};
use crate::layout;
use crate::screens;
use crate::screens::change::lookup as change;
use crate::screens::change::unfinished_change_texts::runs_elsewhere;
use crate::screens::plan::group_queue;
use crate::state::{Screen, State, WriteProtection};
use pinnace_core::journal::{ChangeEntry, GroupHistory};
use pinnace_core::plan::plural;
use pinnace_core::sanitize::clean;
use pinnace_core::swarm::HealthState as Health;
use pinnace_core::swarm::{GroupKey, NodeState};
use pinnace_core::time::age;
use pinnace_core::world::{ConnectionState, Degradation};

use crate::widgets::line_builder::{LineBuilder, draw};
use crate::widgets::width::{end, middle, width};

/// The least room for a hint in the banner, in cells.
const LEAST_HINT: usize = 18;
/// The least cells for a problem that is cut to make room for its hint.
const LEAST_CAUSE: usize = 60;

/// Draws the header, and the banner if there is one.
pub fn view(frame: &mut Frame<'_>, area: Rect, state: &State, theme: &Theme) {
    let room = usize::from(area.width);
    frame.buffer_mut().set_style(area, theme.style(StyleRole::Header));
    let (link, link_role) = link(state);
    let link = match awaited(state, room) {
        Some(text) => format!("{text} · {link}"),
        None => link,
    };
    let counts = counts(state, state.active, room < 100);
    let mut pen = LineBuilder::new(theme, room);
    put_place(&mut pen, state, theme);
    pen.gap(2);
    if state.mouse.is_on {
        pen.put(StyleRole::Dim, "mouse on").gap(2);
    }
    if let Some((word, role)) = guard(state) {
        pen.put(role, word).gap(2);
    }
    if let Some((text, role)) = at_work(state) {
        pen.put(role, &text).gap(2);
    }
    let most = pen.room().saturating_sub(width(&link) + 2);
    let trouble = counts.fitting(most);
    pen.put(counts.role, &trouble);
    // Trouble stands between blanks of its own colour.
    let between = match trouble.as_str() {
        "" => "",
        text if text.ends_with(' ') => "· ",
        _ => " · ",
    };
    let elsewhere = elsewhere(state, most.saturating_sub(width(&trouble) + 3));
    let left = most.saturating_sub(width(&trouble) + width(&elsewhere) + 6);
    if !elsewhere.is_empty() {
        pen.put(StyleRole::Dim, between).put(StyleRole::Failing, &elsewhere);
    }
    let drift = format!("{} drifted", state.fleet.list.summary.drifted.len());
    if !state.fleet.list.summary.drifted.is_empty() && counts.is_whole(&trouble) && width(&drift) <= left {
        pen.put(StyleRole::Dim, if elsewhere.is_empty() { between } else { " · " }).put(StyleRole::Dim, &drift);
    }
    pen.until(room.saturating_sub(width(&link) + 1)).put(link_role, &link);
    draw(frame, area, 0, &pen.line());
    if let Some(banner) = banner(state) {
        let parts = layout::frame(state.size, true, false, false);
        let mut pen = LineBuilder::new(theme, room.saturating_sub(1));
        put_banner(&mut pen, state, &banner);
        draw(frame, crate::view::area(parts.banner), 0, &pen.line());
    }
}

/// Names the other clusters that need attention in up to `room` cells, or counts them; empty if none does or nothing fits.
fn elsewhere(state: &State, room: usize) -> String {
    let others = state.clusters.iter().filter(|(id, _)| *id != state.active);
    let mut all: Vec<(Health, String)> = others
        .filter_map(|(_, one)| {
            let name = clean(one.title());
            if matches!(one.world.link, ConnectionState::Lost { .. }) {
                return Some((Health::Unknown, format!("{name}: no answer")));
            }
            if let Some(limit) = one.world.degradation().filter(Degradation::blocks_changes) {
                return Some((Health::Unknown, format!("{name}: {}", limit.label())));
            }
            one.trouble().map(|(worst, text)| (worst, format!("{name}: {text}")))
        })
        .collect();
    all.sort();
    let count =
        format!("{} other {} attention", all.len(), if all.len() == 1 { "cluster needs" } else { "clusters need" });
    let names = all.iter().map(|(_, text)| text.as_str()).collect::<Vec<_>>().join(", ");
    [names, count, "trouble elsewhere".to_owned()]
        .into_iter()
        .find(|text| !all.is_empty() && width(text) <= room)
        .unwrap_or_default()
}

/// Puts a problem with its hint on one line; if they are too long, they are cut, and the key that shows all is named.
fn put_banner(pen: &mut LineBuilder<'_>, state: &State, banner: &Banner) {
    pen.put(StyleRole::Error, " ! ");
    let (free, between) = (pen.room(), width(" · "));
    let key = state.config.keymap.keys_for(state.screen_context(), Action::Details);
    let key = key.filter(|_| width(&banner.text) + between + width(&banner.hint) > free);
    let more = key.map(|key| format!("{key} shows all")).unwrap_or_default();
    if more.is_empty() {
        pen.put(StyleRole::Error, &banner.text);
        if !banner.hint.is_empty() {
            pen.put(StyleRole::Dim, " · ").put(StyleRole::Hint, &banner.hint);
        }
        return;
    }
    // The age is at the front of the text, and the cause at its end.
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

/// Writes the cluster, in its accent if the operator chose one, and the place within it.
fn put_place(pen: &mut LineBuilder<'_>, state: &State, theme: &Theme) {
    let (one, place) = (state.cluster(), screens::place(state));
    let name = clean(one.title());
    match state.config.settings.accents.iter().find(|accent| accent.is_for([&one.name, one.title()])) {
        None => pen.gap(1).put(StyleRole::Title, &name),
        Some(accent) => {
            // Reversed, the badge is visible without colours too.
            let badge = theme.style(accent.color).add_modifier(Modifier::REVERSED | Modifier::BOLD);
            let word = if accent.word.is_empty() { String::new() } else { format!("{} ", clean(&accent.word)) };
            pen.put_styled(badge, &format!(" {word}{name} "))
        }
    };
    if !place.is_empty() {
        pen.put(StyleRole::Title, &format!(" › {place}"));
    }
}

/// Describes the running changes of this console, unless the top screen shows one.
fn at_work(state: &State) -> Option<(String, StyleRole)> {
    if matches!(state.screens.last(), Some(Screen::Change(_))) {
        return None;
    }
    let running: Vec<_> = change::at_work(state).collect();
    let asking = running.iter().find(|(_, change)| change.progress.asking.is_some());
    let count = running.len();
    let noun = match running.as_slice() {
        [(cluster, change)] => {
            let place = group_queue::place_of(state, *cluster, &change.plan.group);
            let place = place.map(|place| format!(" ({place})")).unwrap_or_default();
            let is_here = *cluster == state.active;
            let cluster =
                if is_here { String::new() } else { format!(" in {}", clean(state.clusters[*cluster].title())) };
            format!("change{cluster}{place}")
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

/// Names the key that opens the change of a group from here, else the group.
fn place_to_answer(state: &State, cluster: ClusterId, group: &GroupKey) -> String {
    let is_here = screens::preceding_group(state).is_some_and(|here| here == (cluster, group.clone()));
    let key = state.config.keymap.keys_for(state.screen_context(), Action::History).filter(|_| is_here);
    key.map_or_else(|| format!(" by {}", clean(&group.name)), |key| format!(", press {key}"))
}

fn guard(state: &State) -> Option<(&'static str, StyleRole)> {
    if state.config.settings.read_only {
        return Some(("read-only", StyleRole::Waiting));
    }
    match state.cluster().guard {
        WriteProtection::None => None,
        WriteProtection::Protected => Some(("protected", StyleRole::Waiting)),
        WriteProtection::ReadOnly => Some(("read-only", StyleRole::Waiting)),
    }
}

/// The state of the whole cluster in numbers, the most important first.
pub(crate) struct ClusterCounts {
    parts: Vec<String>,
    /// The first part in fewer words; empty if it has no shorter form.
    brief: String,
    pub role: StyleRole,
}

impl ClusterCounts {
    fn new(text: String, role: StyleRole) -> Self {
        Self { parts: vec![text], brief: String::new(), role }
    }

    /// Returns all parts on one line.
    pub(crate) fn text(&self) -> String {
        self.parts.join(" · ")
    }

    /// Returns whether a text that fits has all parts.
    fn is_whole(&self, fitting: &str) -> bool {
        fitting.trim() == self.text()
    }

    /// Returns as many whole parts as fit into this many cells; trouble stands between blanks of its own colour.
    fn fitting(&self, room: usize) -> String {
        let padded = |text: String| if self.role == StyleRole::HeaderTrouble { format!(" {text} ") } else { text };
        let fewer = (1..=self.parts.len()).rev().map(|count| padded(self.parts[..count].join(" · ")));
        let brief = (!self.brief.is_empty()).then(|| padded(self.brief.clone()));
        fewer.chain(brief).find(|text| width(text) <= room).unwrap_or_else(|| end(&padded(self.text()), room))
    }
}

/// Counts a cluster's services in trouble, nodes that are down, services that are updating or not known, and unfinished changes. Only a
/// cluster with none of them is healthy.
pub(crate) fn counts(state: &State, cluster: ClusterId, short: bool) -> ClusterCounts {
    let world = &state.clusters[cluster].world;
    if !world.is_painted() {
        return ClusterCounts::new(String::new(), StyleRole::Text);
    }
    let of = |wanted: Health| world.count(wanted);
    let troubled = world.troubled();
    let all = world.services.len() + of(Health::Missing);
    let down = world.nodes.values().filter(|node| node.state == NodeState::Down).count();
    let (elsewhere, unfinished) = unfinished(state, cluster);
    let services = if short { "" } else { " services" };
    let mut parts = Vec::new();
    let mut note = |count: usize, text: String| {
        if count > 0 {
            parts.push(text);
        }
    };
    let is_old = matches!(world.link, ConnectionState::Lost { .. });
    let verb = match (is_old, troubled) {
        (true, _) => "needed",
        (false, 1) => "needs",
        (false, _) => "need",
    };
    note(troubled, format!("{troubled} of {all}{services} {verb} attention"));
    note(down, format!("{down} {} down", plural(down, "node")));
    note(unfinished, format!("{unfinished} {} unfinished", plural(unfinished, "change")));
    let loud = !parts.is_empty();
    let mut note = |count: usize, word: &str| {
        if count > 0 {
            parts.push(format!("{count} {word}"));
        }
    };
    note(of(Health::Updating), "updating");
    note(of(Health::Starting), "starting");
    note(of(Health::Unknown), "not known");
    let mut counts = match (loud, parts.is_empty()) {
        (true, _) => {
            let brief = if troubled > 0 { format!("{troubled} {verb} attention") } else { String::new() };
            ClusterCounts { parts, brief, role: StyleRole::HeaderTrouble }
        }
        (false, true) if all == 0 => ClusterCounts::new("no services".to_owned(), StyleRole::Text),
        (false, true) => {
            let stopped = of(Health::Stopped);
            let healthy = format!("{} {} healthy", all - stopped, plural(all - stopped, "service"));
            let text = match (stopped, all - stopped) {
                (0, _) => healthy,
                (_, 0) => format!("{all} {} stopped", plural(all, "service")),
                _ => format!("{healthy} · {stopped} stopped"),
            };
            ClusterCounts::new(text, StyleRole::Text)
        }
        (false, false) => {
            let text = format!("{} of {all} {}", parts.join(" · "), plural(all, "service"));
            ClusterCounts::new(text, StyleRole::Updating)
        }
    };
    if elsewhere > 0 {
        counts.parts.push(format!("{elsewhere} {} running elsewhere", plural(elsewhere, "change")));
    }
    counts
}

/// Counts the changes that other consoles carry out, and the unfinished ones that nobody does.
fn unfinished(state: &State, cluster: ClusterId) -> (usize, usize) {
    let world = &state.clusters[cluster].world;
    // The journal's slot can be read before this console hears that it has claimed it, and after it has ended the change. Two
    // clusters can be one swarm.
    let own = |entry: &ChangeEntry| {
        let mut all =
            state.clusters.iter().flat_map(|(id, one)| one.local_changes.iter().map(move |local| (id, local)));
        all.any(|(id, local)| match local.change() {
            Some(change) => change == entry.slot.change && (local.is_at_work() || local.progress.ended.is_some()),
            None => id == cluster && local.is_starting() && entry.slot.group().as_ref() == Some(&local.plan.group),
        })
    };
    let exists = |group: &GroupKey| *group == GroupKey::nodes() || world.members(group).next().is_some();
    let open = world.histories().filter_map(GroupHistory::unfinished).filter(|entry| !own(entry));
    let open = open.filter(|entry| entry.slot.group().is_some_and(|group| exists(&group)));
    let (elsewhere, unfinished): (Vec<_>, Vec<_>) = open.partition(|entry| runs_elsewhere(entry));
    (elsewhere.len(), unfinished.len())
}

/// Says which registry has not answered yet, and for how long, once that takes noticeably long.
fn awaited(state: &State, room: usize) -> Option<String> {
    // What is wrong needs the room of a narrow terminal.
    let (host, since) = state.cluster().facts.awaited().filter(|_| room >= 100)?;
    let seconds = state.now.since(since).as_secs();
    (seconds > 0).then(|| format!("asking {} {seconds} s", middle(&clean(&host), 24)))
}

/// Describes the connection to the swarm, and the age of the data if it is not live.
fn link(state: &State) -> (String, StyleRole) {
    let world = state.world();
    let clock = &state.now.clock(state.offset)[..5];
    if let Some(limit) = world.degradation() {
        return (format!("{} {clock}", limit.label()), StyleRole::Waiting);
    }
    match (&world.link, world.heard) {
        // Events still arrive at once, but none tells that a task crashed.
        (ConnectionState::Live, _) if !state.reads_closely(state.cluster()) => {
            (format!("read each minute {clock}"), StyleRole::Dim)
        }
        (ConnectionState::Live, _) => (format!("live {clock}"), StyleRole::Dim),
        (ConnectionState::Closed, _) => ("not connected".to_owned(), StyleRole::Dim),
        (ConnectionState::Connecting, None) => ("connecting …".to_owned(), StyleRole::Unknown),
        (ConnectionState::Connecting, Some(at)) => {
            (format!("{} old, connecting … {clock}", age(state.now.since(at))), StyleRole::Unknown)
        }
        (ConnectionState::Lost { .. }, Some(at)) => {
            (format!("{} old {clock}", age(state.now.since(at))), StyleRole::Unknown)
        }
        (ConnectionState::Lost { .. }, None) => (format!("no answer {clock}"), StyleRole::Unknown),
    }
}
