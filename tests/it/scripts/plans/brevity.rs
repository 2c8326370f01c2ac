//! What a plan and the help show by default at 80x24, and which details need a key or a flag.

use std::fmt::Write as _;

use crate::process::machine::Machine;
use crate::scripts::databases::nodes_and_registry;
use crate::scripts::keys::Desk;
use crate::scripts::{HUB, Swarm};

const ROUTINE: [&str; 4] = ["/TaskTemplate", "if the update fails", "if not cached", "if a task fails, Docker"];

fn swarm(more: &str) -> Swarm {
    let mut text = nodes_and_registry(4);
    let _ = writeln!(text, "[[image]]\nref = '{HUB}/app:1'\n[[image]]\nref = '{HUB}/app:2'");
    let _ = writeln!(text, "[[service]]\nname = 'web'\nimage = '{HUB}/app:1'\npinned = true\nreplicas = 4");
    Swarm::of(&(text + more))
}

async fn plan(swarm: &Swarm, keys: &str) -> Desk {
    let mut desk = Desk::open(&swarm.at("node-1"), (80, 24));
    desk.wait("the fleet", 10, |text| text.contains("web")).await;
    desk.pass(2000, |_| ()).await;
    desk.press(keys);
    desk.wait("the plan", 30, |text| text.contains("preview")).await;
    desk
}

#[tokio::test(start_paused = true)]
async fn a_harmless_plan_fits_and_has_no_warning() {
    let swarm = swarm("");
    swarm.at("node-1").run(&["apply", "web", &format!("--pin={HUB}/app:2")]).await.exit(0);
    for (keys, title) in [("R", "Roll back web to app:1"), ("d", "Restart web"), ("+", "Scale web to 5 replicas")] {
        let mut desk = plan(&swarm, keys).await;
        let text = desk.text();
        assert!(desk.lines()[1].contains(title) && desk.lines()[1].contains("about "), "{text}");
        assert!(
            !ROUTINE.iter().chain(&["if this step fails", "│ ! ", " more; "]).any(|noise| text.contains(noise)),
            "{text}"
        );
        desk.press("D");
        assert!(desk.text().contains("edits    /") && desk.text().contains("effect   "), "{}", desk.text());
    }
}

#[tokio::test(start_paused = true)]
async fn each_warning_of_a_drain_is_on_the_first_screen_once_with_its_hint() {
    let mut more = String::new();
    for count in 1..=4 {
        let _ = writeln!(more, "[[service]]\nname = 's{count}'\nimage = '{HUB}/app:1'\npinned = true");
        let _ = writeln!(
            more,
            "spec.TaskTemplate.Placement.Constraints = ['node.hostname==node-1', 'node.labels.a{count}!=b']"
        );
        let _ = writeln!(more, "spec.TaskTemplate.Resources.Reservations.MemoryBytes = {}", count << 20);
        let swarm = swarm(&more);
        let planned = swarm.at("node-1").run(&["node", "drain", "node-1", "--dry-run", "--json"]).await.json();
        let warnings =
            planned["findings"].as_array().unwrap().iter().filter(|one| one["severity"] == "warning").count();
        let desk = plan(&swarm, "tab g g o enter").await;
        let text = desk.text();
        assert!(desk.lines()[..10].iter().any(|line| line.starts_with("│ ! ")), "{text}");
        assert_eq!(text.matches("\n│ ! ").count(), warnings, "{text}");
        let words = text.replace('│', "");
        let words = words.split_whitespace().collect::<Vec<_>>().join(" ");
        assert_eq!(words.matches("or another node can run it").count(), warnings, "{text}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_running_task_has_a_command_for_a_shell() {
    let swarm = swarm("");
    let mut desk = plan(&swarm, "d").await;
    desk.press("esc enter");
    desk.wait("the tasks", 10, |text| text.contains("● running")).await;
    desk.press("enter");
    assert!(
        ["│ container ", "exec -it ", "y copy the shell command"].iter().all(|it| desk.text().contains(it)),
        "{}",
        desk.text()
    );
    desk.press("esc y");
    assert!(desk.text().contains("clipboard: docker -H ssh://node-"), "{}", desk.text());
}

#[tokio::test(start_paused = true)]
async fn the_help_is_one_screen() {
    let swarm = swarm("");
    for keys in ["", "enter", "tab", "l", "h", "u", "B", "d", "p", "p t", "tab enter"] {
        let mut desk = Desk::open(&swarm.at("node-1"), (80, 24));
        desk.wait("the fleet", 10, |text| text.contains("web")).await;
        desk.pass(2000, |_| ()).await;
        desk.press(keys);
        desk.pass(2000, |_| ()).await;
        desk.press("f1");
        assert!(desk.text().contains("╭ keys") && !desk.text().contains("more line"), "{}", desk.text());
    }
}

#[test]
fn verbs_print_short_lines_and_the_rest_when_asked() {
    let machine = Machine::start();
    let short = machine.says("pinnace apply shop_a --pin $A:2 --settle 0", 0, "Update shop_a to app:2 · about").out;
    assert!(short.lines().count() < 16, "{short}");
    assert!(short.contains("no health check: a broken image could replace 2 of 3 tasks"), "{short}");
    assert!(
        !ROUTINE.iter().chain(&["if this step fails", "starting …", "\x1b"]).any(|noise| short.contains(noise)),
        "{short}"
    );
    let long = machine.says("pinnace apply shop_b --pin $A:2 --settle 0 --verbose", 0, "shop_b: starting …").out;
    assert!(ROUTINE.iter().all(|note| long.split_whitespace().collect::<Vec<_>>().join(" ").contains(note)), "{long}");
}

#[tokio::test(start_paused = true)]
async fn a_task_that_has_ended_says_why_it_has_no_shell() {
    let swarm = swarm("");
    let mut desk = plan(&swarm, "d").await;
    desk.press("a");
    desk.wait("the end", 120, |text| text.contains("Done")).await;
    desk.press("esc enter");
    desk.wait("the tasks", 10, |text| text.contains("shutdown")).await;
    desk.press("G y");
    assert!(desk.text().contains("a shell needs a running task"), "{}", desk.text());
}
