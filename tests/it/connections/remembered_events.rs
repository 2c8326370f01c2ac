//! Reading a real engine's events from before pinnace started.

use crate::lab::{Group, Lab, part, wait_for};

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_removal_that_nobody_watched_is_an_event() {
    let lab = Lab::get();
    let image = lab.push("remembered/app:1", "sleep", &[]);
    let group = Group::new(&lab, "stack", |stack| vec![part(stack, "app", &image.pinned(), 0)]);
    let name = group.services[0].as_str();
    assert_eq!(lab.engine(1).ask("DELETE", &format!("/services/{name}"), "").0, 200);
    wait_for("the removal among the events", 30, || {
        let said = lab.program(1).run(&["events"]).exit(0).out;
        said.lines().any(|line| line.contains("removed") && line.contains(name)).then_some(())
    });
}
