//! Text and style snapshots of the screens.

use std::fmt::Write as _;
use std::sync::OnceLock;

use pinnace_core::image::registry::{Fact, FactSource, FactUpdate, LookupError};
use pinnace_core::world::{ConnectionState, Observation};
use pinnace_tui::app::State;
use pinnace_tui::app::update::update;
use pinnace_tui::config::{ConfigTexts, SourceText, StyleRole, Theme};
use pinnace_tui::model::clusters::ClusterId;
use pinnace_tui::msg::{ArrivedMsg, Msg};
use pinnace_tui::screens::fleet::rows::{FleetRow, total_lines};
use ratatui::buffer::Buffer;
use ratatui::style::Color;

use crate::drawing::{draw_at, lines};
use crate::fixture::{self, NOW, console, press};
use crate::scenario;
use crate::screen_states::{self, Condition, SCREENS};

/// A theme with a different colour for each role, so that a snapshot can identify each cell's role.
fn theme() -> &'static Theme {
    static THEME: OnceLock<Theme> = OnceLock::new();
    THEME.get_or_init(one_colour_a_role)
}

fn one_colour_a_role() -> Theme {
    let mut text = String::from("inherits = \"night\"\n[roles]\n");
    for (at, role) in StyleRole::ALL.iter().enumerate() {
        let overlay = matches!(role, StyleRole::Selection | StyleRole::SelectionInactive | StyleRole::Popup);
        let kind = if overlay { "bg" } else { "fg" };
        writeln!(text, "{} = {{ {kind} = {} }}", role.name(), at + 16).unwrap();
    }
    let (theme, warnings) = Theme::load("test", &[SourceText::new("test.toml", &text)]);
    assert_eq!(warnings, []);
    theme
}

fn draw(state: &State) -> Buffer {
    draw_at(state, (state.model.size.width, state.model.size.height), theme())
}

/// Returns the screen's text, followed by each line's theme roles and their starting columns.
pub fn picture(state: &State) -> String {
    let buffer = draw(state);
    let mut text = lines(&buffer).join("\n");
    text.push_str("\n---\n");
    let name = |color: Option<Color>| match color {
        Some(Color::Indexed(index)) => StyleRole::ALL.get(usize::from(index) - 16).map_or("?", |role| role.name()),
        _ => "-",
    };
    for y in 0..buffer.area.height {
        let mut runs = Vec::new();
        let mut last = None;
        for x in 0..buffer.area.width {
            let style = buffer[(x, y)].style();
            let blank = buffer[(x, y)].symbol() == " " && style.bg == Some(Color::Reset);
            let now = (style.fg, style.bg);
            if last != Some(now) && !blank {
                let ground =
                    if style.bg == Some(Color::Reset) { String::new() } else { format!("/{}", name(style.bg)) };
                runs.push(format!("{x} {}{ground}", name(style.fg)));
                last = Some(now);
            }
        }
        writeln!(text, "{y:>2}: {}", runs.join(", ")).unwrap();
    }
    text
}

pub fn lines_of(state: &State) -> Vec<String> {
    lines(&draw(state))
}

fn night(width: u16, height: u16) -> State {
    let mut seen = fixture::seen(fixture::bad_night(31), fixture::six_nodes(), Vec::new());
    seen.extend(fixture::history());
    let mut state = console(width, height, seen);
    fixture::not_found(&mut state, "ghcr.io/pgedge/pgedge-postgres:my-custom-image");
    state
}

const SIZES: [(u16, u16); 3] = [(80, 24), (120, 40), (200, 60)];

#[test]
fn fleet_all_well() {
    let services = fixture::bad_night(9).split_off(7);
    let mut nodes = fixture::six_nodes();
    nodes[4].state = pinnace_core::swarm::NodeState::Ready;
    let state = console(80, 24, fixture::seen(services, nodes, Vec::new()));
    insta::assert_snapshot!("fleet_all_well_80x24", picture(&state));
}

#[test]
fn fleet_with_a_lost_link_and_an_unreachable_registry() {
    let mut state = night(80, 24);
    let fact = Fact::Failed { why: LookupError::Unreachable("dial tcp: i/o timeout".into()), at: NOW };
    let reference = "ghcr.io/pgedge/pgedge-postgres:other".to_owned();
    update(
        &mut state,
        ArrivedMsg {
            at: NOW,
            msg: Msg::QueryAnswered { cluster: ClusterId::FIRST, learned: FactUpdate::Image(reference, fact) },
        },
    );
    assert!(!lines(&draw(&state)).join("\n").contains("unreachable"), "a single failure may be chance");
    let pinged = |state: &mut State, host: &str, seconds: i64, down: bool| {
        let down = down.then(|| "dial tcp: i/o timeout".to_owned());
        let msg = Msg::RegistryPinged { cluster: ClusterId::FIRST, host: host.into(), down };
        update(state, ArrivedMsg { at: pinnace_core::time::Time(NOW.0 + seconds * 1000), msg });
    };
    for seconds in [20, 40, 60] {
        pinged(&mut state, "unused.example.com", seconds, true);
    }
    assert!(!lines(&draw(&state)).join("\n").contains("unreachable"), "no service runs from it");
    pinged(&mut state, "ghcr.io", 20, true);
    assert!(lines(&draw(&state)).join("\n").contains("unreachable from here since"));
    let reference = "ghcr.io/pgedge/pgedge-postgres:17".to_owned();
    let fact = scenario::resolved(&reference, FactSource::Engine);
    scenario::send(
        &mut state,
        Msg::QueryAnswered { cluster: ClusterId::FIRST, learned: FactUpdate::Image(reference, fact) },
    );
    assert!(!lines(&draw(&state)).join("\n").contains("unreachable"), "the nodes reach it");
    pinged(&mut state, "ghcr.io", 30, false);
    assert!(!lines(&draw(&state)).join("\n").contains("unreachable"), "it answers again");
    pinged(&mut state, "ghcr.io", 70, true);
    pinged(&mut state, "ghcr.io", 85, true);
    insta::assert_snapshot!("fleet_registry_unreachable_80x24", lines(&draw(&state)).join("\n"));
    let lost = ConnectionState::Lost { why: "mgr-1: connection refused".into(), hint: "is the engine up?".into() };
    let at = pinnace_core::time::Time(NOW.0 + 130_000);
    update(
        &mut state,
        ArrivedMsg { at, msg: Msg::Observed { cluster: ClusterId::FIRST, seen: vec![Observation::Link(lost)] } },
    );
    insta::assert_snapshot!("fleet_link_lost_80x24", lines(&draw(&state)).join("\n"));
}

/// To update the snapshots, run `INSTA_UPDATE=always INSTA_FORCE_PASS=1 cargo test --workspace --test it every_screen`.
#[test]
fn every_screen_in_every_condition() {
    for size in SIZES {
        let starts = |needs_service| -> Vec<_> {
            let start = |condition| (condition, screen_states::start(condition, needs_service, size));
            Condition::ALL.into_iter().map(start).collect()
        };
        let starts = [false, true].map(starts);
        for (name, keys, needs_service) in SCREENS {
            let one = |(condition, start): &(Condition, State)| {
                let state = screen_states::open(start.clone(), keys, *condition);
                format!("=== {}\n{}", condition.name(), picture(&state))
            };
            let all: Vec<String> = starts[usize::from(needs_service)].iter().map(one).collect();
            let (width, height) = size;
            insta::assert_snapshot!(format!("{}_{width}x{height}", name.replace('-', "_")), all.join("\n"));
        }
    }
}

#[test]
fn other_screens() {
    for (name, keys) in [("themes", "T"), ("filter", "/ s h o p")] {
        for (width, height) in [(80, 24), (120, 40)] {
            let mut state = night(width, height);
            fixture::log(&mut state, keys);
            insta::assert_snapshot!(format!("{name}_{width}x{height}"), picture(&state));
        }
    }
}

#[test]
fn in_ascii_nothing_but_ascii_is_drawn_by_us() {
    for (_, keys, _) in SCREENS {
        let mut state = night(80, 24);
        state.model.config.settings.ascii = true;
        press(&mut state, keys);
        for line in lines(&draw(&state)) {
            assert!(line.is_ascii(), "{line}");
        }
    }
}

#[test]
fn no_size_breaks_it() {
    for keys in [
        "",
        "enter",
        "enter tab",
        "h enter",
        "l",
        "?",
        ":",
        "m",
        "D",
        "tab",
        "tab tab",
        "tab enter",
        "t",
        "/ x",
        "n B",
        "n n n W",
    ] {
        let mut state = night(80, 24);
        press(&mut state, keys);
        for (width, height) in [
            (1, 1),
            (39, 10),
            (40, 10),
            (60, 15),
            (60, 16),
            (61, 17),
            (71, 29),
            (72, 30),
            (99, 24),
            (100, 31),
            (300, 100),
        ] {
            let size = pinnace_tui::layout::TerminalSize { width, height };
            update(&mut state, ArrivedMsg { at: NOW, msg: Msg::Resize(size) });
            draw(&state);
        }
    }
}

#[test]
fn a_screen_laid_out_for_another_size_is_cut_off() {
    const LAID_OUT: (u16, u16) = (200, 60);
    let at_night = |keys: &str| {
        let mut state = night(LAID_OUT.0, LAID_OUT.1);
        fixture::log(&mut state, keys);
        state
    };
    let mut states: Vec<State> = [
        "",
        "tab tab",
        "tab enter",
        "n enter",
        "n enter tab",
        "n enter tab tab",
        "h enter",
        "n B",
        "n n n W",
        "n l",
        "n i",
        "?",
        ": g o",
        "T",
        "n D",
        "g g l m",
        "/ s h o p",
        "L",
        "t",
    ]
    .into_iter()
    .map(at_night)
    .collect();
    for name in ["pins", "pins-bad", "plan", "back", "working", "asking", "stuck", "done", "left"] {
        for keys in ["", "D", "q", "?"] {
            let mut state = scenario::told(name, LAID_OUT.0, LAID_OUT.1).unwrap();
            press(&mut state, keys);
            states.push(state);
        }
    }
    let mut touring = at_night("");
    touring.model.tour = Some(pinnace_tui::model::tour::Tour::default());
    let lost = ConnectionState::Lost { why: "mgr-1: connection refused".into(), hint: "is the engine up?".into() };
    update(
        &mut touring,
        ArrivedMsg { at: NOW, msg: Msg::Observed { cluster: ClusterId::FIRST, seen: vec![Observation::Link(lost)] } },
    );
    states.push(touring);
    for state in &states {
        for size in [(80, 24), (20, 5), (1, 1), (200, 1), (1, 60), (300, 100)] {
            let area = draw_at(state, size, theme()).area;
            assert_eq!((area.width, area.height), size);
        }
    }
}

#[test]
fn forty_services_fit_the_first_page_where_it_matters() {
    for (width, height) in SIZES {
        let mut state = night(width, height);
        let page = lines(&draw(&state)).join("\n");
        for text in ["queue", "2 crashes in 2 min", "4.1-management", "No such image", "no suitable node"] {
            assert!(page.contains(text), "{text} at {width}x{height}\n{page}");
        }
        assert_eq!(state.fleet.list.rows.iter().filter(|row| row.is_trouble()).count(), 3);
        // The remaining rows are reachable by expanding folded rows and moving down.
        press(&mut state, "home");
        while state.fleet.index() + 1 < state.fleet.list.rows.len()
            || !matches!(state.fleet.row(), Some(FleetRow::Service(_)))
        {
            match state.fleet.row() {
                Some(FleetRow::HiddenGroups { .. } | FleetRow::HiddenServices { .. }) => press(&mut state, "enter"),
                Some(FleetRow::Group(row)) if !row.open => press(&mut state, "right"),
                _ => press(&mut state, "down"),
            };
        }
        let services = state.fleet.list.rows.iter().filter(|row| row.service().is_some()).count();
        assert_eq!(services, 39, "{width}x{height}");
        press(&mut state, "end");
        let last = lines(&draw(&state)).join("\n");
        assert!(last.contains("1.30.0"), "{last}");
        assert!(state.fleet.top + usize::from(height) >= total_lines(&*state.fleet.list.rows));
    }
}

#[test]
fn a_cluster_with_an_accent_has_a_badge() {
    let text = "[[accent]]\ncluster = 'prod*'\nword = 'PRODUCTION'\n";
    let texts = ConfigTexts { settings: Some(SourceText::new("config.toml", text)), ..ConfigTexts::default() };
    let mut state = night(80, 24);
    state.model.config.settings = pinnace_tui::config::load(&texts).0.settings;
    press(&mut state, "h");
    let buffer = draw(&state);
    assert!(lines(&buffer)[0].starts_with(" 1: PRODUCTION prod-eu "), "{}", lines(&buffer)[0]);
    assert!(buffer[(3, 0)].style().add_modifier.contains(ratatui::style::Modifier::REVERSED), "also without colours");
}

#[test]
fn a_registry_that_is_slow_is_named_with_the_time_it_takes() {
    let seen = fixture::seen(fixture::bad_night(9), fixture::six_nodes(), Vec::new());
    let mut state = console(120, 40, seen);
    scenario::pass(&mut state, 100);
    assert!(!lines(&draw(&state))[0].contains("waiting for"), "{}", lines(&draw(&state))[0]);
    scenario::pass(&mut state, 4000);
    assert!(lines(&draw(&state))[0].contains("waiting for ghcr.io 4 s"), "{}", lines(&draw(&state))[0]);
    fixture::not_found(&mut state, "ghcr.io/pgedge/pgedge-postgres:my-custom-image");
    assert!(!lines(&draw(&state))[0].contains("waiting for"), "{}", lines(&draw(&state))[0]);
}

/// Returns the table's lines, starting at the column headings. Leaves out the side lists and the pane below.
pub fn table_of(state: &State) -> Vec<String> {
    let lines = lines_of(state);
    let top = lines.iter().position(|line| line.contains('╭')).unwrap();
    let left = lines[top].chars().count() - lines[top].chars().rev().position(|c| c == '╭').unwrap() - 1;
    let table = lines[top + 1..].iter().map(|line| line.chars().skip(left).collect::<String>());
    table.take_while(|line| line.starts_with('│')).collect()
}
