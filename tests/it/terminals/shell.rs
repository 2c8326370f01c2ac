//! Opening a shell in a task on the lab, both on the current node and on another node.

use std::time::Duration;

use serde_json::json;

use crate::lab::{Group, Lab, part};
use crate::support::terminal::Terminal;

const SOON: Duration = Duration::from_secs(60);

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn the_console_steps_aside_for_a_shell_and_comes_back() {
    let lab = Lab::get();
    let image = lab.push("shell/app:1", "sleep", &[]);
    let nodes = ["node-1", "node-2"];
    let group = Group::new(&lab, "stack", |name| {
        let on = |node| {
            let mut spec = part(name, node, &image.text, 1);
            spec["TaskTemplate"]["Placement"] = json!({ "Constraints": [format!("node.hostname=={node}")] });
            spec["TaskTemplate"]["ContainerSpec"]["Env"] = json!([format!("PLACE={node}")]);
            spec
        };
        nodes.map(on).into()
    });
    group.wait_until_up();
    let setting = format!("node_host = 'unix://{}/{{hostname}}/docker.sock'", std::env::var("PINNACE_LAB").unwrap());
    for (node, code) in nodes.into_iter().zip([0, 3]) {
        let (mut terminal, _folder) = Terminal::console(&lab, (200, 60), &setting);
        terminal.wait("the list", SOON, |text| text.contains("╭ Services"));
        terminal.filter(&format!("{}_{node}", group.name), |text| text.contains("1 shown"));
        terminal.press("G\r");
        terminal.wait("a running task", SOON, |text| text.contains("s shell") && text.contains("● running"));
        terminal.press("s");
        terminal.wait("the prompt", SOON, |text| text.contains(" exec -it ") && text.contains(" #"));
        terminal.press("echo quite at $PLACE\r");
        terminal.wait("the answer", SOON, |text| text.contains(&format!("quite at {node}")));
        terminal.press(&format!("exit {code}\r"));
        if code != 0 {
            terminal.wait("the exit code", SOON, |text| text.contains("status: 3") && text.contains("Press enter"));
            terminal.press("\r");
        }
        terminal.wait("the service's page", SOON, |text| text.contains("s shell"));
        terminal.press("q");
        terminal.wait("the list", SOON, |text| text.contains("1 shown"));
        terminal.press("q");
        assert_eq!(terminal.end(SOON), 0);
        terminal.assert_given_back();
    }
}
