//! The whole workflow in a terminal, on a real swarm. The tests check, pin, plan and apply an image, answer the
//! question after a failure, apply a good image, and roll back with one key.

use std::time::Duration;

use crate::lab::{Group, Lab, instance, wait_for};
use crate::support::terminal::Terminal;

/// Opens a console on the lab with no settle time, so that each step ends as soon as its tasks have converged.
fn console(lab: &Lab, size: (u16, u16)) -> (Terminal, tempfile::TempDir) {
    Terminal::console(lab, size, "settle_seconds = 0\n")
}

const SOON: Duration = Duration::from_secs(10);

/// Opens the pin editor at db node `n1`, uncomments its pin, and replaces the tag `old` with `new`.
fn pin(terminal: &mut Terminal, group: &Group, old: &str, new: &str) {
    terminal.filter(&group.name, |text| text.contains("n1") && !text.contains("kitchen-sink"));
    terminal.press("gg");
    terminal.press("j");
    terminal.press("pt");
    terminal.wait("the pins", SOON, |text| text.contains("[node.n1]"));
    // Delete the leading `# `, then replace the tag and the closing quote.
    terminal.press("\x1b[3~\x1b[3~\x1b[F");
    terminal.press(&"\x7f".repeat(old.len() + 1));
    terminal.press(&format!("{new}\""));
    terminal.wait("the registry's answer under the line", SOON, |text| text.contains("✓ exists"));
    terminal.press("\x1b");
    terminal.wait("reading again", SOON, |text| text.contains("P plan"));
    terminal.press("P");
    terminal.wait("the plan", SOON, |text| text.contains("preview"));
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn from_a_bad_pin_to_the_question() {
    let lab = Lab::get();
    let (old, _) = (lab.push("it/story/pg:1", "sleep", &[]), lab.push("it/story/pg:bad", "exit:3", &[]));
    let group =
        Group::new(&lab, "database", |name| [1, 2].map(|host| instance(&lab, name, "n1", host, &old.text)).into());
    group.wait_until_up();
    let (specs, tasks) = (group.specs(), group.tasks());
    let (mut terminal, _folder) = console(&lab, (100, 30));
    terminal.wait("first screen", SOON, |text| text.contains("╭ Services"));
    pin(&mut terminal, &group, "1", "bad");
    terminal.choose("apply");
    terminal.wait("the task's own error, and the question", Duration::from_secs(30), |text| {
        text.contains("(exit 3)") && text.contains("K  keep")
    });
    assert_eq!(group.specs(), specs, "back on the old text");
    assert_eq!(group.tasks()[1], tasks[1], "the other service kept its task");
    terminal.press("K");
    let failed = [("failed".to_owned(), "U-".to_owned(), String::new())];
    wait_for("the outcome in the journal", 10, || (group.tickets() == failed).then_some(()));
    terminal.wait("the outcome on the screen", SOON, |text| text.contains("The update failed and was rolled back."));
    terminal.press("\u{3}");
    terminal.end(SOON);
    terminal.assert_given_back();
}

#[test]
#[ignore = "needs the lab"]
fn there_and_back_by_keys() {
    let lab = Lab::get();
    there_and_back(&lab, "keys", |size, config| Terminal::console(&lab, size, config));
}

/// Pins a new image in a console, applies the pin, and rolls the change back. `open` starts the console with a given
/// size and configuration.
pub fn there_and_back(lab: &Lab, kind: &str, open: impl FnOnce((u16, u16), &str) -> (Terminal, tempfile::TempDir)) {
    let push = |tag: u8| lab.push(&format!("it/{kind}/pg:{tag}"), "sleep", &[]);
    let (old, new) = (push(1), push(2));
    let group =
        Group::new(lab, "database", |name| [1, 2].map(|host| instance(lab, name, "n1", host, &old.text)).into());
    group.wait_until_up();
    group.record(lab);
    let specs = group.specs();
    let (mut terminal, _folder) = open((80, 24), "settle_seconds = 0\n");
    terminal.wait("first screen", SOON, |text| text.contains("╭ Services"));
    pin(&mut terminal, &group, "1", "2");
    // A database is changed in step mode, so the console asks before going on to the second step.
    terminal.choose("apply");
    terminal.wait("the question after the first unit", Duration::from_secs(60), |text| text.contains("C  set"));
    terminal.press("C");
    // Wait for the outcome, which is written after the last step. Leaving earlier would ask for confirmation, and a
    // notice would report the end.
    terminal.wait("the outcome", Duration::from_secs(60), |text| text.contains("Done."));
    for service in &group.services {
        assert_eq!(lab.engine(2).image(service), new.pinned());
    }
    terminal.press("\x1b");
    // The final journal entry arrives later, through a separate Docker event.
    terminal.wait("the fleet, with nothing unfinished", SOON, |text| {
        text.contains("2 shown")
            && text.contains("R roll back to 1")
            && ["is unfinished", "change by"].iter().all(|open| !text.contains(open))
    });
    terminal.press("gg");
    terminal.press("R");
    terminal.wait("the plan back", SOON, |text| text.contains("╭ Roll back") && text.contains("preview"));
    terminal.press("s");
    terminal.choose("apply");
    terminal.wait("the outcome", Duration::from_secs(60), |text| text.contains("Done."));
    assert_eq!(group.specs(), specs, "the old text to the letter");
    assert_eq!(group.tickets().len(), 2);
    terminal.press("\u{3}");
    terminal.end(SOON);
    terminal.assert_given_back();
}

/// A change must continue when the terminal stops accepting output, for example after a connection dies or a laptop is
/// closed.
#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_terminal_that_nobody_reads_holds_no_change_up() {
    let lab = Lab::get();
    let (old, new) = (lab.push("it/unread/app:1", "sleep", &[]), lab.push("it/unread/app:2", "sleep", &[]));
    let group = Group::stack(&lab, &[("a", &old.text), ("b", &old.text), ("c", &old.text)]);
    group.record(&lab);
    let before = group.specs();
    for service in &group.services {
        lab.engine(1).set_image(service, &new.pinned());
    }
    let arrived =
        |tasks: &Vec<(String, String)>| !tasks.is_empty() && tasks.iter().all(|(_, image)| *image == new.pinned());
    wait_for("what somebody else brought", 60, || group.tasks().iter().all(arrived).then_some(()));
    let (mut terminal, _folder) = console(&lab, (120, 40));
    terminal.wait("first screen", SOON, |text| text.contains("╭ Services"));
    terminal.filter(&group.name, |text| text.contains("3 shown") && text.matches("1/1").count() == 3);
    terminal.press("gg");
    terminal.press("R");
    terminal.wait("the plan back", SOON, |text| text.contains("preview") && text.contains("3 services"));
    terminal.choose("apply");
    wait_for("the claim", 10, || (!group.tickets().is_empty()).then_some(()));
    terminal.leave_unread(true);
    let done = [("done".to_owned(), "ddd".to_owned(), String::new())];
    wait_for("the outcome in the journal", 60, || {
        // The whole screen is redrawn many times, to fill any terminal buffer.
        terminal.press("\x0c");
        (group.tickets() == done).then_some(())
    });
    let text = |spec: &String| serde_json::from_str::<serde_json::Value>(spec).unwrap()["TaskTemplate"].take();
    assert_eq!(group.specs().iter().map(text).collect::<Vec<_>>(), before.iter().map(text).collect::<Vec<_>>());
    terminal.leave_unread(false);
    terminal.wait("the outcome on the screen", SOON, |text| text.contains("✓ Done."));
    terminal.press("\u{3}");
    assert_eq!(terminal.end(SOON), 0);
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_terminal_that_hangs_up_ends_the_console_after_the_running_unit() {
    let lab = Lab::get();
    let (old, new) = (lab.push("it/hangup/pg:1", "sleep", &[]), lab.push("it/hangup/pg:2", "sleep", &[]));
    let group =
        Group::new(&lab, "database", |name| [1, 2].map(|host| instance(&lab, name, "n1", host, &old.text)).into());
    group.wait_until_up();
    group.record(&lab);
    let (mut terminal, _folder) = Terminal::console(&lab, (80, 24), "settle_seconds = 8\n");
    terminal.wait("first screen", SOON, |text| text.contains("╭ Services"));
    pin(&mut terminal, &group, "1", "2");
    terminal.press("s");
    terminal.choose("apply");
    wait_for("the first update", 30, || (lab.engine(2).image(&group.services[0]) == new.pinned()).then_some(()));
    terminal.hang_up();
    assert_eq!(terminal.end(Duration::from_secs(90)), 0);
    terminal.assert_given_back();
    assert_eq!(group.tickets(), [("detached".to_owned(), "d-".to_owned(), String::new())]);
    // The console released its claim, so another operator need not wait for the claim to expire.
    let other = lab.program(2);
    let history = other.run(&["history", &group.text, "--json"]).exit(0).json();
    assert_eq!(history["changes"][0]["owner"], "none");
    other.run(&["resume", history["changes"][0]["id"].as_str().unwrap(), "--continue", "--settle", "0"]).exit(0);
    assert_eq!(lab.engine(2).image(&group.services[1]), new.pinned());
}
