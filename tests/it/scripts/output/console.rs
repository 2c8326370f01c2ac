//! Layout rules for every console screen. They are checked from 80x24 to 200x50, on the demo and on a swarm with long
//! names and commit tags.

use std::collections::BTreeSet;

use pinnace_core::report::summary::Status;
use pinnace_tui::action::KeyContext;
use ratatui::style::Modifier;

use super::{Terminal, backend, scenario};
use crate::scripts::diagnosis::demo_world::cluster;
use crate::scripts::keys::Desk;
use crate::scripts::{Operator, Swarm};

const WIDTHS: [u16; 6] = [80, 99, 100, 120, 160, 200];
const HEIGHTS: [u16; 3] = [24, 40, 50];
const STATES: [&str; 7] = ["ok", "crash-loop", "failing", "pending", "paused", "finished", "updating"];

/// The keys that open each screen, starting from the service list with a crashing service selected.
pub(super) const SCREENS: [&str; 19] = [
    "",
    "tab",
    "tab enter",
    "shift-tab",
    "f",
    "enter",
    "enter tab",
    "enter tab tab",
    "I",
    "B",
    "p",
    "p enter",
    "u",
    "R",
    "d",
    "h",
    "C",
    "enter tab tab tab",
    "home B",
];

/// Returns the usual swarm after a bad deploy, plus 24 nodes with long cloud host names.
fn in_a_cloud() -> (Swarm, Operator) {
    let node =
        |at: u32| format!("[[node]]\nname = 'ip-10-0-{}-{}.eu-west-1.compute.internal'\n", 10 + at % 3, 100 + at);
    let nodes: String = (0..24).map(node).collect();
    let change = format!(
        "[[change]]\nat = '4m ago'\nservice = 'commerce-prod_checkout-api'\nimage = '{}'\npinned = true\n",
        backend(super::BUILDS)
    );
    let rename = |text: String, (at, name)| text.replace(name, &format!("ip-10-0-1-{at}.eu-west-1.compute.internal"));
    let names =
        ["manager-01", "manager-02", "manager-03", "worker-01", "worker-02"].map(|name| format!("prod-swarm-{name}"));
    let swarm = Swarm::of(&(names.iter().enumerate().fold(scenario(), rename) + &nodes + &change));
    let operator = swarm.at("ip-10-0-1-0.eu-west-1.compute.internal");
    (swarm, operator)
}

pub(super) fn swarms() -> [(Swarm, Operator); 3] {
    [cluster(0, "mgr-1"), cluster(2, "mgr-1"), in_a_cloud()]
}

pub(super) async fn open(desk: &mut Desk, keys: &str) {
    for key in keys.split(' ') {
        desk.press(key);
        desk.idle(3).await;
        // The list of updates takes several rounds of lookups.
        if key == "u" {
            desk.idle(2).await;
        }
    }
}

pub(super) async fn arrive(operator: &Operator, size: (u16, u16)) -> Desk {
    let mut desk = Desk::open(operator, size);
    desk.wait("the trouble", 10, |text| text.contains("▌") && text.contains(" attention ╮")).await;
    desk.idle(3).await;
    desk
}

/// Returns to the service list, and selects the first unhealthy service.
fn return_to_list(desk: &mut Desk) {
    desk.press("esc esc esc");
    if ShownTable::of(desk).title.starts_with("╭ Services of all") {
        desk.press("c");
    }
    desk.press("home n");
}

/// The title, the headings and the rows of a screen's table, without its borders.
struct ShownTable {
    title: String,
    headings: String,
    rows: Vec<Vec<char>>,
}

impl ShownTable {
    fn of(desk: &Desk) -> Self {
        let lines: Vec<Vec<char>> = desk.lines().iter().map(|line| line.chars().collect()).collect();
        let top = lines.iter().position(|line| line.contains(&'╭')).unwrap();
        let left = lines[top].iter().rposition(|c| *c == '╭').unwrap();
        let inside = lines[top + 1..].iter().take_while(|line| line[left] == '│');
        let mut rows: Vec<Vec<char>> = inside.map(|line| line[left + 2..line.len() - 2].to_vec()).collect();
        // The image list has an input line above its headings.
        if matches!(rows[0][0], '>' | '/') {
            rows.remove(0);
        }
        Self { title: lines[top][left..].iter().collect(), headings: rows.remove(0).iter().collect(), rows }
    }

    fn words(&self) -> Vec<String> {
        let text: Vec<String> = self.rows.iter().map(|row| row.iter().collect()).collect();
        text.iter().flat_map(|row| row.split_whitespace()).map(str::to_owned).collect()
    }

    /// Returns the width of the widest gap that is blank in every row. The symbols before a name count as part of the
    /// name's column.
    fn widest_gap(&self) -> usize {
        let is_blank = |at: &usize| self.rows.iter().all(|row| row[*at] == ' ');
        let blank: Vec<bool> = (2..self.rows[0].len()).map(|at| is_blank(&at)).collect();
        blank.split(|is_blank| !is_blank).map(<[bool]>::len).max().unwrap_or(0)
    }
}

/// Returns an identifier for each visible part of a screen: the columns, the pane, and the cluster and node lists.
fn parts(desk: &Desk) -> BTreeSet<String> {
    let (table, text) = (ShownTable::of(desk), desk.text());
    let mut parts: BTreeSet<String> = table.headings.split([' ', '(', ')']).map(str::to_owned).collect();
    parts.extend(["╭ Clusters ─", "├ Nodes ", "┤\n"].into_iter().filter(|part| text.contains(part)).map(str::to_owned));
    parts
}

fn assert_cells_are_apart(table: &ShownTable, text: &str) {
    let is_count =
        |word: &str| word.split_once('/').is_some_and(|(a, b)| [a, b].iter().all(|n| n.parse::<u8>().is_ok()));
    for word in table.words() {
        let is_glued = |cell: &str| word != cell && word.contains('…') && word.ends_with(&format!("…{cell}"));
        assert!(!STATES.into_iter().any(is_glued), "{word}\n{text}");
        assert!(!STATES.into_iter().any(|state| word.strip_prefix(state).is_some_and(is_count)), "{word}\n{text}");
    }
    // A truncated cell must not touch the next column, unless the row is one long text that spans the columns.
    let headings: Vec<char> = table.headings.chars().collect();
    for start in (2..headings.len()).filter(|at| headings[*at] != ' ' && headings[at - 2..*at] == [' ', ' ']) {
        for row in table.rows.iter().filter(|row| row[start] != ' ' && row[start - 1] == '…') {
            let line: String = row.iter().collect();
            assert!(!line.contains("  "), "{line}\n{text}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn no_cells_touch_no_tag_is_cut_beside_a_blank_column_and_more_room_removes_no_part() {
    for (_swarm, operator) in swarms() {
        let mut desk = arrive(&operator, (200, 50)).await;
        for keys in SCREENS {
            open(&mut desk, keys).await;
            let mut seen: Vec<((u16, u16), BTreeSet<String>)> = Vec::new();
            for size in WIDTHS.into_iter().flat_map(|width| HEIGHTS.map(|height| (width, height))) {
                desk.resize(size);
                let (table, text) = (ShownTable::of(&desk), desk.text());
                assert_cells_are_apart(&table, &text);

                // The pin table reserves the width of its column for the first edit.
                let most = if ["PIN", "UPDATE"].iter().any(|pin| table.headings.contains(pin)) {
                    "  new build  ".len()
                } else {
                    5
                };
                let is_cut = table.words().iter().any(|word| word.trim_matches('…').contains('…'));
                assert!(!is_cut || table.widest_gap() <= most, "`{keys}` at {size:?}:\n{text}");

                // On a large screen, the cluster and node lists replace the corresponding tables.
                let parts = parts(&desk);
                let is_in_lists = ["tab", "shift-tab"].contains(&keys) && parts.contains("╭ Clusters ─");
                for (smaller, had) in seen.iter().filter(|(smaller, _)| smaller.1 <= size.1 && !is_in_lists) {
                    assert!(had.is_subset(&parts), "`{keys}`: {had:?} at {smaller:?}, but at {size:?}:\n{text}");
                }
                seen.push((size, parts));
            }
            if keys == "f" {
                desk.press("f");
            }
            return_to_list(&mut desk);
        }
    }
}

/// Returns the parts of a screen that must not move: the headings, the positions of the borders, and the first word of
/// each row.
fn skeleton(desk: &Desk) -> (String, Vec<(usize, usize)>, Vec<String>) {
    let corners = |(y, line): (usize, &String)| {
        line.chars().enumerate().filter(|(_, c)| "╭├".contains(*c)).map(|(x, _)| (x, y)).collect::<Vec<_>>()
    };
    // The note below a service may change its wording, but must stay on the same line.
    let first_word = |row: &Vec<char>| {
        let row: String = row.iter().collect();
        let is_note = desk.screen() == KeyContext::Fleet && row.starts_with("      ") && !row.trim().is_empty();
        let word = row.split_whitespace().find(|word| word.contains(char::is_alphanumeric));
        if is_note { "a note" } else { word.unwrap_or_default() }.to_owned()
    };
    let table = ShownTable::of(desk);
    // Rows may move on two screens: usage is sorted by its figures, and a long change scrolls to keep the running step
    // in view.
    let follows =
        desk.screen() == KeyContext::Usage || (desk.screen() == KeyContext::Change && desk.text().contains('┃'));
    let rows = table.rows.iter().filter(|_| !follows).map(first_word).collect();
    (table.headings, desk.lines().iter().enumerate().flat_map(corners).collect(), rows)
}

async fn assert_holds_still(desk: &mut Desk, seconds: u64, what: &str) {
    let (first, before) = (skeleton(desk), desk.text());
    for _ in 0..seconds / 2 {
        desk.idle(2).await;
        assert_eq!(skeleton(desk), first, "{what}:\n{before}\n{}", desk.text());
    }
}

#[tokio::test(start_paused = true)]
async fn nothing_moves_without_a_key_while_a_service_crashes() {
    for size in [(80, 24), (120, 40)] {
        for (_swarm, operator) in swarms() {
            let mut desk = arrive(&operator, size).await;
            for keys in SCREENS {
                open(&mut desk, keys).await;
                assert_holds_still(&mut desk, 20, keys).await;
                return_to_list(&mut desk);
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_list_of_images_holds_still_from_its_first_tags_on() {
    for (_swarm, operator) in swarms() {
        let mut desk = arrive(&operator, (120, 40)).await;
        desk.press("I");
        let mut headings = BTreeSet::new();
        for _ in 0..5 {
            let is_unlisted = |text: &str| text.contains("loading the tags") || text.contains("cannot list the tags");
            let listed =
                desk.frames().await.into_iter().filter(|text| text.contains(" tags of ") && !is_unlisted(text));
            headings
                .extend(listed.filter_map(|text| Some(text.lines().find(|line| line.contains("BUILT"))?.to_owned())));
        }
        assert_eq!(headings.len(), 1, "{headings:#?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_window_dims_the_screen_behind_it() {
    let (_swarm, operator) = cluster(0, "mgr-1");
    let mut desk = arrive(&operator, (120, 40)).await;
    let is_dim = |desk: &Desk| desk.buffer()[(2, 1)].modifier.contains(Modifier::DIM);
    for (keys, dims) in [("?", true), (":", true), ("D", true), ("/", false)] {
        assert!(!is_dim(&desk), "before {keys}");
        desk.press(keys);
        assert_eq!(is_dim(&desk), dims, "{keys}:\n{}", desk.text());
        desk.press("esc");
    }
}

#[tokio::test(start_paused = true)]
async fn nothing_moves_without_a_key_during_a_refresh() {
    for (size, keys) in [((80, 24), "a"), ((80, 24), "a esc"), ((120, 40), "a esc"), ((160, 40), "a esc")] {
        for (swarm, operator) in swarms() {
            // A failing service loses its note when it is updated, so the demo's proxy has to work.
            if swarm.sim.with(|world| world.traffic.contains_key("shop_proxy")) {
                operator.run(&["rollback", "shop_api"]).await.exit(0);
                crate::scripts::databases::pass(600).await;
            }
            let mut desk = arrive(&operator, size).await;
            open(&mut desk, "u enter").await;
            while desk.text().contains("to acknowledge") {
                desk.press("w");
            }
            open(&mut desk, keys).await;
            assert!(desk.text().contains("PROGRESS") || desk.text().contains(" running"), "{}", desk.text());
            assert_holds_still(&mut desk, 60, keys).await;
        }
    }
}

/// Returns the first cell of each row that has several cells, without any leading symbols.
fn names(table: &ShownTable) -> Vec<String> {
    let rows = table.rows.iter().map(|row| row.iter().collect::<String>());
    let name = |row: String| {
        let text = row.trim_start_matches(|c: char| !c.is_alphanumeric() && c != '…');
        let (name, rest) = text.split_once("  ")?;
        (row.len() - row.trim_start().len() < 5 && !rest.trim().is_empty()).then(|| name.to_owned())
    };
    rows.filter_map(name).collect()
}

#[tokio::test(start_paused = true)]
async fn a_wider_terminal_never_shows_less_of_a_name() {
    for (_swarm, operator) in swarms() {
        let mut desk = arrive(&operator, (80, 50)).await;
        for keys in ["", "f", "tab enter", "I", "p", "u", "u enter", "R", "C"] {
            open(&mut desk, keys).await;
            let mut before: Vec<usize> = Vec::new();
            for width in 80..=200 {
                desk.resize((width, 50));
                let letters = |name: &String| name.chars().filter(|c| *c != '…').count();
                let now: Vec<usize> = names(&ShownTable::of(&desk)).iter().map(letters).collect();
                let is_less = now.len() == before.len() && now.iter().zip(&before).any(|(now, before)| now < before);
                assert!(!is_less, "`{keys}` at {width}: {before:?}\n{}", desk.text());
                before = now;
            }
            return_to_list(&mut desk);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn nodes_of_a_cloud_never_read_alike() {
    let (_swarm, operator) = in_a_cloud();
    let mut desk = arrive(&operator, (60, 60)).await;
    desk.press("tab");
    for width in 60..=200 {
        desk.resize((width, 60));
        let label = |line: &String| Some(line.split_once("● ")?.1.split([' ', '│']).next()?.to_owned());
        let labels: Vec<String> =
            desk.lines().iter().filter(|line| line.chars().nth(2) == Some('●')).filter_map(label).collect();
        assert_eq!(BTreeSet::from_iter(&labels).len(), 29, "at {width}:\n{}", desk.text());
    }
}

#[tokio::test(start_paused = true)]
async fn the_lists_take_the_cursor_and_a_digit_shows_a_cluster() {
    let ((_one, prod), (_other, edge)) = (cluster(0, "mgr-1"), in_a_cloud());
    let mut desk = Desk::over(&[("prod", &prod.given), ("edge", &edge.given)], (140, 40), "");
    desk.wait("the list", 10, |text| text.contains(" attention ╮")).await;
    open(&mut desk, "tab down").await;
    assert!(desk.text().contains("│▌● mgr-2") && desk.text().contains("╭ Node mgr-2 "), "{}", desk.text());
    open(&mut desk, "tab down").await;
    assert!(desk.text().contains("│▌2 edge") && desk.text().contains("checkout-api"), "{}", desk.text());
    open(&mut desk, "1").await;
    assert!(desk.text().starts_with(" [prod]") && !desk.text().contains("checkout-api"), "{}", desk.text());

    for (word, shown) in
        [("yaml", "[settings]"), ("ctx", "│▌1 prod"), ("ctx edge", "checkout-api"), ("ns", "│▌▾ commerce-prod")]
    {
        desk.key_in(&format!(":{word}\n"));
        assert!(desk.text().contains(shown), "{word}:\n{}", desk.text());
    }
}

#[tokio::test(start_paused = true)]
async fn texts_and_windows_keep_their_borders_the_header_and_the_footer() {
    for (_swarm, operator) in swarms() {
        let mut desk = arrive(&operator, (200, 50)).await;
        for keys in ["l", "i", "p t", "?", ":", "D", "e", "L", "tab o"] {
            desk.press(keys);
            desk.idle(2).await;
            for size in WIDTHS.into_iter().flat_map(|width| HEIGHTS.map(|height| (width, height))) {
                desk.resize(size);
                let (lines, text) = (desk.lines(), desk.text());
                assert!(lines[0].contains("live") && lines[lines.len() - 1].contains("esc "), "`{keys}`:\n{text}");
                let is_closed = |line: &String| line.ends_with(['│', '┃', '╮', '╯', '┤']);
                let top = lines.iter().position(|line| line.contains('╭')).unwrap();
                assert!(lines[top..lines.len() - 1].iter().all(is_closed), "`{keys}`:\n{text}");
            }
            return_to_list(&mut desk);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_long_name_far_down_the_list_is_not_cut_for_the_other_columns() {
    let long = "notifications-for-shipments-that-are-late";
    let service = |name: &str| format!("[[service]]\nname = '{name}'\nimage = 'r.example/app:1'\n");
    let mut scenario =
        "[[node]]\nname = 'prod-swarm-manager-01'\nmanager = true\n[[registry]]\nname = 'r.example'\n".to_owned();
    scenario += "[[image]]\nref = 'r.example/app:1'\n";
    scenario.extend((0..200).map(|at| service(&format!("app{at}"))));
    scenario += &service(long);
    let Terminal { swarm: _swarm, operator, .. } = Terminal::on(&scenario);

    let mut desk = Desk::open(&operator, (80, 24));
    desk.wait("the list", 10, |text| text.contains("201 services up")).await;
    desk.key_in(&format!("/{long}\n"));
    desk.idle(3).await;
    assert!(ShownTable::of(&desk).words().iter().any(|word| word == long), "{}", desk.text());
}

#[tokio::test(start_paused = true)]
async fn all_places_give_a_service_the_same_state() {
    for (_swarm, operator) in swarms() {
        let mut desk = arrive(&operator, (120, 40)).await;
        let json = operator.run(&["status", "--json"]).await.json();
        let pipe = operator.run(&["status"]).await.out;
        let handover = operator.run(&["report"]).await.out;
        for service in json["services"].as_array().unwrap() {
            let (name, word) = (service["name"].as_str().unwrap(), service["summary"]["state"].as_str().unwrap());
            assert!(STATES.contains(&word) || Status::OTHER_WORDS.contains(&word), "{word}");
            let has_word = |line: &str| line.split([' ', ',', ':', '*', '`', '(', ')']).any(|own| own == word);
            let line = pipe.lines().find(|line| line.split_whitespace().next() == Some(name));
            assert!(line.is_some_and(has_word), "{name} is {word}:\n{pipe}");
            if !["ok", "finished"].contains(&word) {
                assert!(
                    handover.lines().any(|line| line.contains(name) && has_word(line)),
                    "{name} is {word}:\n{handover}"
                );
            }

            desk.key_in(&format!(":{name}\n"));
            desk.idle(1).await;
            if !ShownTable::of(&desk).title.starts_with("╭ Services") {
                desk.press("esc");
            }
            let row = ShownTable::of(&desk);
            let row =
                desk.lines().into_iter().find(|line| line.contains("│▌") && line.contains('/')).unwrap_or(row.title);
            assert!(has_word(&row), "{name} is {word}:\n{}", desk.text());
            for keys in ["", "enter"] {
                desk.press(keys);
                let divider = desk.lines().into_iter().find(|line| line.ends_with('┤')).unwrap();
                assert!(has_word(&divider), "{name} is {word}:\n{}", desk.text());
            }
            desk.press("esc");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_plan_says_who_stays_up_and_what_it_pins_and_its_notes_hide_no_row() {
    let (_swarm, operator) = cluster(0, "mgr-1");
    let mut desk = arrive(&operator, (80, 24)).await;
    // A refresh skips `backup` by default, so mark the service by hand.
    for key in ["u", "end", "up", "space", "enter", "down"] {
        desk.press(key);
        desk.idle(3).await;
    }
    let rows: Vec<String> = ShownTable::of(&desk).rows.iter().map(|row| row.iter().collect()).collect();
    let has_row = |name, impact| rows.iter().any(|row| row.contains(name) && row.trim_end().ends_with(impact));
    assert!(has_row(" docs ", "  rolling") && has_row(" backup ", "  down until it starts"), "{}", desk.text());

    desk.resize((120, 40));
    assert!(desk.text().contains("Pin changes in shop: shop_agent is pinned to 0.5.1, "), "{}", desk.text());
}

#[tokio::test(start_paused = true)]
async fn no_row_moves_when_a_plan_is_applied() {
    for (size, keys) in [((80, 24), "R"), ((200, 50), "R"), ((80, 24), "u enter"), ((120, 40), "u enter")] {
        for (_swarm, operator) in swarms() {
            let mut desk = arrive(&operator, size).await;
            open(&mut desk, keys).await;
            desk.wait("the plan", 10, |text| text.contains("preview")).await;
            let before = ShownTable::of(&desk);
            let last_column = before.headings.find("IMPACT").unwrap();
            // Only a step's status symbol and last column may change.
            let cells = |table: &ShownTable| -> Vec<String> {
                let is_step = |row: &[char]| row[0] == ' ' && row.iter().collect::<String>().trim().contains("  ");
                let part = |row: &[char]| if is_step(row) { 9..last_column } else { 0..6 };
                table.rows.iter().map(|row| row[part(row)].iter().collect()).collect()
            };
            while desk.text().contains("to acknowledge") {
                desk.press("w");
            }
            desk.press("a");
            if desk.text().contains("Apply ") {
                desk.press("enter");
            }
            for stage in ["PROGRESS", " % ╮"] {
                desk.wait(stage, 30, |text| text.contains(stage)).await;
                let after = ShownTable::of(&desk);
                assert_eq!(after.headings.replace("PROGRESS", "IMPACT  "), before.headings);
                // Warnings take up space, so the plan may have shown fewer rows above its summary.
                let shared =
                    before.rows.len().min(after.rows.len()) - if before.rows.len() == after.rows.len() { 0 } else { 3 };
                assert_eq!(cells(&after)[..shared], cells(&before)[..shared], "{}", desk.text());
            }
        }
    }
}
