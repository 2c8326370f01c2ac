//! The console in a real terminal, on the lab's swarm.

use std::path::Path;
use std::time::Duration;

use crate::lab::{Group, Lab, SpareLab, part};
use crate::support::terminal::Terminal;

fn start(lab: &Lab, size: (u16, u16)) -> (Terminal, tempfile::TempDir) {
    Terminal::console(lab, size, "")
}

#[test]
#[ignore = "needs the lab"]
fn it_leaves_the_terminal_as_it_was() {
    let lab = Lab::get();
    let (mut terminal, _folder) = start(&lab, (80, 24));
    terminal.wait("first screen", Duration::from_secs(10), |text| text.contains("╭ Services"));
    terminal.press("q");
    assert_eq!(terminal.end(Duration::from_secs(10)), 0);
    terminal.assert_given_back();

    let (mut terminal, _folder) = start(&lab, (80, 24));
    terminal.wait("first screen", Duration::from_secs(10), |text| text.contains("╭ Services"));
    terminal.signal(rustix::process::Signal::TERM);
    assert_eq!(terminal.end(Duration::from_secs(10)), 0);
    terminal.assert_given_back();
}

#[test]
fn a_panic_gives_the_terminal_back_before_it_reports() {
    let example = Path::new(env!("CARGO_BIN_EXE_pinnace")).with_file_name("examples").join("panics");
    let mut terminal = Terminal::start(&example, &[], &[], (80, 24));
    assert_eq!(terminal.end(Duration::from_secs(10)), 101);
    terminal.assert_given_back();
    assert!(terminal.text().contains("a fault on purpose"), "{}", terminal.text());
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn without_a_terminal_it_says_so() {
    let lab = Lab::get();
    let said = lab.program(1).run(&[]);
    assert_eq!(said.code, Some(2), "{}", said.err);
    assert!(said.err.contains("needs a terminal") && said.err.contains("hint:"), "{}", said.err);
}

/// At any terminal size, a failing service and its error must be on the first page, and every service must be
/// reachable. The test uses the spare lab, because other tests' failing services could fill the first page.
#[test]
#[ignore = "needs the spare lab"]
fn forty_services_at_any_size() {
    let spare = SpareLab::take();
    let lab = spare.lab.clone();
    let image = lab.push("console/app:1", "sleep", &[]);
    let bad = lab.push("console/app:crash", "exit:3", &[]);
    let group = Group::new(&lab, "stack", |name| {
        let spec = |at: usize| match at {
            33 => part(name, "s33", &bad.text, 1),
            _ => part(name, &format!("s{at:02}"), &image.text, 0),
        };
        (0..40).map(spec).collect()
    });
    for size in [(80, 24), (200, 60)] {
        let (mut terminal, _folder) = start(&lab, size);
        terminal.wait("the failing service with its error on the first page", Duration::from_secs(30), |text| {
            text.contains("s33") && text.contains("exit 3")
        });
        // Filter by this group, and check that every service appears as the cursor moves down from the top.
        terminal.filter(&group.name, |text| text.contains("40 shown"));
        let mut missing: Vec<String> = (0..40).map(|at| format!("s{at:02}")).collect();
        terminal.press("gg");
        for _ in 0..200 {
            let text = terminal.text();
            missing.retain(|name| !text.contains(name.as_str()));
            if missing.is_empty() {
                break;
            }
            terminal.press("j");
            let _ = terminal.changed_within(Duration::from_millis(500));
        }
        assert!(missing.is_empty(), "not reachable: {missing:?}\n{}", terminal.text());
        terminal.press("q");
        terminal.end(Duration::from_secs(10));
        terminal.assert_given_back();
    }
}

/// Checks that changes by other tools appear automatically.
#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn changes_made_elsewhere_show() {
    let lab = Lab::get();
    let (one, two) = (lab.push("console/seen:1", "sleep", &[]), lab.push("console/seen:2", "sleep", &[]));
    let group = Group::stack(&lab, &[("watched", &one.text)]);
    let service = group.services[0].clone();
    let (mut terminal, _folder) = start(&lab, (120, 40));
    terminal.wait("first screen", Duration::from_secs(10), |text| text.contains("╭ Services"));
    terminal.filter(&group.name, |text| text.contains("watched") && text.contains("seen:1"));
    lab.engine(2).set_image(&service, &two.text);
    terminal.wait("the new image", Duration::from_secs(10), |text| text.contains("seen:2"));
    group.wait_until_up();
    terminal.press("\u{3}");
    terminal.end(Duration::from_secs(10));
}

/// Docker sends no events for tasks, so the console must notice the killed process when it next lists the tasks.
#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_killed_process_shows() {
    let lab = Lab::get();
    let image = lab.push("console/killed:1", "sleep", &[]);
    let group = Group::stack(&lab, &[("victim", &image.text)]);
    let (mut terminal, _folder) = start(&lab, (120, 40));
    terminal.wait("first screen", Duration::from_secs(10), |text| text.contains("╭ Services"));
    terminal.filter(&group.name, |text| text.contains("1 shown") && text.contains(" ok "));
    let tasks = lab.engine(1).list("tasks", &[("service", &group.services[0]), ("desired-state", "running")]);
    let pid = tasks[0]["Status"]["ContainerStatus"]["PID"].as_i64().unwrap();
    let pid = rustix::process::Pid::from_raw(i32::try_from(pid).unwrap()).unwrap();
    rustix::process::kill_process(pid, rustix::process::Signal::KILL).unwrap();
    terminal.wait("its end", Duration::from_secs(10), |text| !text.contains(" ok ") || text.contains("restarted"));
    terminal.press("\u{3}");
    terminal.end(Duration::from_secs(10));
}
