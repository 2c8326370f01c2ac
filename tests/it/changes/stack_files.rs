//! A pin that is written into its stack file survives `docker stack deploy`.

use std::process::Command;

use crate::lab::{Group, Lab, name};

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_deploy_of_the_written_file_restarts_nothing() {
    let lab = Lab::get();
    let stack = name("written");
    let [old, new] = ["1.0.0", "1.0.1"].map(|tag| lab.push(&format!("{stack}/app:{tag}"), "sleep", &["--seed", tag]));
    let text = |image: &str| {
        let head = "# für\r\nversion: '3.8'\r\nx-all: &all\r\n  stop_grace_period: 1s\r\nservices:\r\n";
        format!(
            "{head}  web:\r\n    <<: *all\r\n    image:   \"{image}\"  # pinned\r\n  idle: {{image: '{}'}}\r\n",
            old.text
        )
    };
    let program = lab.program(1);
    let file = program.file(&text(&old.text));
    let deploy = || {
        let host = format!("unix://{}", lab.socket(1).display());
        let done = Command::new("docker").args(["-H", &host, "stack", "deploy", "-c", &file, &stack]).output().unwrap();
        assert!(done.status.success(), "{done:?}");
    };
    let group = Group::known(&lab, "stack", &stack, vec![format!("{stack}_web")]);
    let idle = Group::known(&lab, "stack", &stack, vec![format!("{stack}_idle")]);
    deploy();
    group.wait_until_up();
    idle.wait_until_up();
    program.run(&["apply", &group.services[0], "--update", "patch", "--settle", "0", "--ack"]).exit(0);
    assert!(program.run(&["check", &stack, "--stack-file", &file]).exit(1).out.contains("undoes-pin"));
    program.run(&["pins", &stack, "--write", &file]).exit(0);
    assert_eq!(std::fs::read_to_string(&file).unwrap(), text(&new.pinned()));
    program.run(&["check", &stack, "--stack-file", &file]).exit(0);
    let before = group.tasks();
    deploy();
    lab.wait_for_orchestrator();
    assert_eq!((group.tasks(), lab.engine(1).image(&group.services[0])), (before, new.pinned()));
    let said = program.run(&["check", &stack]).exit(0);
    assert!(!said.out.contains("drifted") && !said.out.contains("will-be-overwritten"), "{said:?}");
}
