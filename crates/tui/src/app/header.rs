//! The header line, and the banner below it.
//!
//! ```text
//!  prod-eu                       3 of 42 need you · 1 node down                        live 02:14
//!  ! ghcr.io unreachable from mgr-1 since 02:03: restarts and deploys may hang
//! ```

use pinnace_core::settings::WriteProtection;
use pinnace_core::swarm::{GroupKey, HealthState};
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::age;
use pinnace_core::world::{ConnectionState, Degradation};
use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::style::Modifier;

use crate::action::Action;
use crate::app::stack::OpenScreen;
use crate::app::{State, group_queue, resolve_on_screen};
use crate::config::StyleRole;
use crate::layout;
use crate::model::Model;
use crate::model::banner::{Banner, banner};
use crate::model::clusters::{self, ClusterId};
use crate::screens::{Destination, Intent};
use crate::widgets::counts::counts;
use crate::widgets::line_builder::{LineBuilder, draw};
use crate::wrap::{end, middle, width};

/// The least room for a hint in the banner, in cells.
const LEAST_HINT: usize = 18;

/// The least cells for a problem that is cut to make room for its hint.
const LEAST_CAUSE: usize = 60;

/// Draws the header, and the banner if there is one.
pub fn view(frame: &mut Frame<'_>, area: Rect, state: &State) {
    let room = usize::from(area.width);
    frame.buffer_mut().set_style(area, state.model.theme().style(StyleRole::Header));
    let (link, link_role) = link(&state.model);
    let link = match awaited(&state.model, room) {
        Some(text) => format!("{text} · {link}"),
        None => link,
    };
    let counts = counts(&state.model, state.model.active, room < 100);
    let mut pen = LineBuilder::new(state.model.theme(), room);
    put_place(&mut pen, state);
    pen.gap(2);
    if state.model.mouse.is_on {
        pen.put(StyleRole::Dim, "mouse on").gap(2);
    }
    if let Some((word, role)) = guard(&state.model) {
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
    let elsewhere = elsewhere(&state.model, most.saturating_sub(width(&trouble) + 3));
    let left = most.saturating_sub(width(&trouble) + width(&elsewhere) + 6);
    if !elsewhere.is_empty() {
        pen.put(StyleRole::Dim, between).put(StyleRole::Failing, &elsewhere);
    }
    let drift = format!("{} drifted", state.model.cluster().drifted.len());
    if !state.model.cluster().drifted.is_empty() && counts.is_whole(&trouble) && width(&drift) <= left {
        pen.put(StyleRole::Dim, if elsewhere.is_empty() { between } else { " · " }).put(StyleRole::Dim, &drift);
    }
    pen.until(room.saturating_sub(width(&link) + 1)).put(link_role, &link);
    draw(frame, area, 0, &pen.line());
    if let Some(banner) = banner(&state.model) {
        let parts = layout::frame(state.model.size, true, false, false);
        let mut pen = LineBuilder::new(state.model.theme(), room.saturating_sub(1));
        put_banner(&mut pen, state, &banner);
        draw(frame, parts.banner, 0, &pen.line());
    }
}

/// Names the other clusters that need attention in up to `room` cells, or counts them; empty if none does or nothing fits.
fn elsewhere(model: &Model, room: usize) -> String {
    let others = model.clusters.iter().filter(|(id, _)| *id != model.active);
    let mut all: Vec<(HealthState, String)> = others
        .filter_map(|(_, one)| {
            let name = clean(one.title());
            if matches!(one.world.link, ConnectionState::Lost { .. }) {
                return Some((HealthState::Unknown, format!("{name}: no answer")));
            }
            if let Some(limit) = one.world.degradation().filter(Degradation::blocks_changes) {
                return Some((HealthState::Unknown, format!("{name}: {}", limit.label())));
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
    let key = state.model.config.keymap.keys_for(state.screen_context(), Action::Details);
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
fn put_place(pen: &mut LineBuilder<'_>, state: &State) {
    let (one, place) = (state.model.cluster(), title(state));
    let name = clean(one.title());
    match state.model.config.settings.accents.iter().find(|accent| accent.is_for([&one.name, one.title()])) {
        None => pen.gap(1).put(StyleRole::Title, &name),
        Some(accent) => {
            // Reversed, the badge is visible without colours too.
            let badge = state.model.theme().style(accent.color).add_modifier(Modifier::REVERSED | Modifier::BOLD);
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
    if matches!(state.screens.last(), Some(OpenScreen::Change(_))) {
        return None;
    }
    let running: Vec<_> = clusters::at_work(&state.model).collect();
    let asking = running.iter().find(|(_, change)| change.progress.asking.is_some());
    let count = running.len();
    let noun = match running.as_slice() {
        [(cluster, change)] => {
            let place = group_queue::place_of(state, *cluster, &change.plan.group);
            let place = place.map(|place| format!(" ({place})")).unwrap_or_default();
            let is_here = *cluster == state.model.active;
            let cluster =
                if is_here { String::new() } else { format!(" in {}", clean(state.model.clusters[*cluster].title())) };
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

/// Says which registry has not answered yet, and for how long, once that takes noticeably long.
fn awaited(model: &Model, room: usize) -> Option<String> {
    // What is wrong needs the room of a narrow terminal.
    let (host, since) = model.cluster().facts.awaited().filter(|_| room >= 100)?;
    let seconds = model.now.since(since).as_secs();
    (seconds > 0).then(|| format!("asking {} {seconds} s", middle(&clean(&host), 24)))
}

/// Describes the connection to the swarm, and the age of the data if it is not live.
fn link(model: &Model) -> (String, StyleRole) {
    let world = model.world();
    let clock = &model.now.clock(model.offset)[..5];
    if let Some(limit) = world.degradation() {
        return (format!("{} {clock}", limit.label()), StyleRole::Waiting);
    }
    match (&world.link, world.heard) {
        // Events still arrive at once, but none tells that a task crashed.
        (ConnectionState::Live, _) if !model.reads_closely(model.cluster()) => {
            (format!("read each minute {clock}"), StyleRole::Dim)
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

/// Returns the title of the top screen; that of a change says which of several groups it is for.
fn title(state: &State) -> String {
    let place = match state.screens.last() {
        Some(OpenScreen::Change(screen)) => group_queue::place_of(state, screen.cluster, &screen.group),
        _ => None,
    };
    state.top().title() + &place.map(|place| format!(", {place}")).unwrap_or_default()
}
