//! A leader that is cut off from the other managers, on a real swarm.

use crate::lab::{Group, SpareLab, limit, part, wait_for};
use crate::support::terminal::Terminal;

/// For a few seconds, the isolated leader still answers list requests but cannot write. The console must report this
/// and name the other managers, which carry on without the leader.
#[test]
#[ignore = "needs the spare lab"]
fn a_leader_that_is_cut_off_says_so() {
    let spare = SpareLab::take();
    let lab = &spare.lab;
    let group = Group::new(lab, "stack", |name| vec![part(name, "parked", "unused:1", 0)]);
    let nodes = lab.engine(1).get("/nodes");
    let leads = |node: usize| {
        let mut all = nodes.as_array().unwrap().iter();
        let own = all.find(|one| one["Description"]["Hostname"] == format!("node-{node}").as_str());
        own.unwrap()["ManagerStatus"]["Leader"] == true
    };
    let leader = (1..=3).find(|node| leads(*node)).unwrap();
    let others: Vec<String> = (1..=3).filter(|node| *node != leader).map(|node| format!("node-{node}")).collect();
    let host = ("DOCKER_HOST".to_owned(), format!("unix://{}", lab.socket(leader).display()));
    let (mut terminal, _folder) = Terminal::console_at(&[host], (200, 40), "");
    terminal.wait("first screen", limit(10), |text| text.contains(&group.name) && text.contains("live"));

    spare.node(leader, "cut");
    let engine = lab.engine(leader);
    let write = std::thread::spawn(move || {
        engine.ask("POST", "/configs/create", r#"{"Name":"cut-off","Data":"eA==","Labels":{}}"#)
    });
    let statement = format!("node-{leader} cannot reach the managers {}", others.join(", "));
    wait_for("the state on the screen", 12, || {
        // The engine notices the cut after 2 s but sends no event, so refresh with Ctrl-R.
        terminal.press("\u{12}");
        std::thread::sleep(std::time::Duration::from_secs(1));
        terminal.text().contains(&statement).then_some(())
    });
    let text = terminal.text();
    assert!(text.contains("connect to another manager") && text.contains(&format!("{} (10.", others[0])), "{text}");
    assert!(text.contains(&group.name), "the last picture stays:\n{text}");
    let status = lab.program(leader).run(&["status"]);
    // On a slow machine, the leader may already have stepped down.
    let is_said = status.err.contains(&statement) || status.err.contains("this manager sees no leader");
    let has_advice = ["connect to another manager", "try another manager"].iter().any(|hint| status.err.contains(hint));
    assert!(is_said && has_advice && status.err.contains("10."), "{status:?}");
    let (code, body) = write.join().unwrap();
    assert_eq!(code, 500, "{body}");

    terminal.wait("the end of its answers", limit(20), |text| {
        text.contains("data is") && text.contains(&format!("{statement}, and has no leader"))
    });
    terminal.press("\u{3}");
    terminal.end(limit(10));
}
