//! `pinnace logs` on a real swarm.

use serde_json::{Value, json};

use crate::lab::{Group, Lab, part, wait_for};

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn the_logs_of_a_stack_with_a_service_that_fails() {
    let lab = Lab::get();
    let (chatty, failing) = (lab.push("it/logs/chatty:1", "chatty:1", &[]), lab.push("it/logs/fails:1", "exit:3", &[]));
    let group =
        Group::new(&lab, "stack", |name| vec![part(name, "web", &chatty.text, 3), part(name, "job", &failing.text, 1)]);
    let logs = |args: &[&str]| lab.program(2).run(&[&["logs", &group.text], args].concat()).exit(0);
    let lines = wait_for("lines of all tasks, and of one that ended", 60, || {
        let said = logs(&["--json"]);
        let lines: Vec<Value> = said.out.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        let has = |service: &str, slot: u64| {
            lines.iter().any(|line| line["service"].as_str().unwrap().ends_with(service) && line["slot"] == slot)
        };
        ((1..=3).all(|slot| has("_web", slot)) && has("_job", 1)).then_some(lines)
    });
    // Without the trailing `Z`, timestamps of different precision sort chronologically as text.
    let times: Vec<&str> = lines.iter().map(|line| line["at"].as_str().unwrap().trim_end_matches('Z')).collect();
    assert!(times.is_sorted(), "{times:?}");
    assert!(lines.iter().all(|line| line["node"].as_str().unwrap().starts_with("node-")), "{lines:?}");
    let said = logs(&["--grep", "LINE 1"]);
    assert!(!said.out.is_empty() && said.out.lines().all(|line| line.contains("_web.") && line.contains(" line 1")));
    let said = logs(&["--since", "2s"]);
    assert!(said.out.lines().filter(|line| line.contains("_web.")).count() <= 12, "{}", said.out);
}

/// A script that logs long lines, which Docker splits into 16 KiB chunks. They include a line of identical chunks, a
/// line that standard error interrupts, and a line with no newline.
const LONG_LINES: &str = r#"n() { head -c $1 /dev/zero | tr '\0' $2; }
echo "$(n 16380 x)order-4711"; echo "$(n 100000 Q)"; n 20000 O; echo between >&2; echo; n 16384 Z; sleep 999"#;

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn long_lines_are_whole_with_and_without_a_terminal() {
    let lab = Lab::get();
    let image = lab.push("it/logs/long:1", "sleep", &[]);
    let group = Group::new(&lab, "stack", |name| {
        let service = |(service, has_terminal): (&str, bool)| {
            let mut spec = part(name, service, &image.text, 2);
            let container = &mut spec["TaskTemplate"]["ContainerSpec"];
            container["Command"] = json!(["sh", "-c", LONG_LINES]);
            container["TTY"] = has_terminal.into();
            spec
        };
        [("piped", false), ("terminal", true)].map(service).into()
    });
    let (order, equal, unfinished) =
        ("x".repeat(16_380) + "order-4711", "Q".repeat(100_000), "Z".repeat(16_384) + "… (unfinished line)");
    let interrupted = "O".repeat(20_000);
    let together = format!("{interrupted}between");
    for (service, middle) in group.services.iter().zip([["between", &interrupted], [&together, ""]]) {
        let mut texts = wait_for("the last line of both tasks", 60, || {
            let out = lab.program(2).run(&["logs", service, "--json"]).exit(0).out;
            let text = |line: &str| serde_json::from_str::<Value>(line).unwrap()["text"].as_str().unwrap().to_owned();
            let texts: Vec<String> = out.lines().map(text).collect();
            (texts.iter().filter(|text| text.contains('Z')).count() == 2).then_some(texts)
        });
        let mut expected = [&order, &equal, middle[0], middle[1], &unfinished].repeat(2);
        texts.sort();
        expected.sort_unstable();
        assert!(texts == expected, "{service}: lines of {:?} bytes", texts.iter().map(String::len).collect::<Vec<_>>());
    }
}
