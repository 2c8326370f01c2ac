//! The output when a pipeline deploys one image to three services.

use super::*;

/// Writes a `stack.yml` with three services that run `build`. The stack has its own network.
pub(super) fn write_file(terminal: &Terminal, build: u32) {
    let mut text = "services:\n".to_owned();
    for (name, replicas) in [("invoicing-api", 2), ("scheduler", 1), ("worker", 2)] {
        writeln!(text, "  {name}: {{image: '{}', deploy: {{replicas: {replicas}}}}}", backend(build)).unwrap();
    }
    writeln!(text, "  docs: {{image: '{HUB}/example-labs/commerce/docs:latest'}}").unwrap();
    std::fs::write(terminal.operator.home().join("stack.yml"), text).unwrap();
}

pub(super) const DEPLOY: &str = "deploy -c ./stack.yml billing";

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn on_a_terminal() {
    let mut terminal = Terminal::calm();
    write_file(&terminal, 3);
    terminal.run(DEPLOY, 0).await;
    pass(600).await;

    write_file(&terminal, 4);
    let good = terminal.run(DEPLOY, 0).await;
    assert!(good.len() <= 12, "{}", good.join("\n"));
    terminal.run(DEPLOY, 0).await;
    pass(600).await;

    write_file(&terminal, BUILDS);
    let failed = terminal.run(DEPLOY, 1).await;
    assert!(failed.len() <= 20, "{}", failed.join("\n"));
    pass(600).await;
    terminal.run(DEPLOY, 3).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn in_a_pipe() {
    let mut terminal = Terminal::calm();
    write_file(&terminal, 3);
    terminal.written(DEPLOY, 0, Transcript::pipe()).await;
    for (build, code) in [(4, 0), (BUILDS, 1), (BUILDS, 3)] {
        pass(600).await;
        write_file(&terminal, build);
        terminal.pipe(DEPLOY, code).await;
    }
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn with_a_site_to_verify() {
    let mut terminal = Terminal::calm();
    let command = format!("{DEPLOY} --verify http://10.77.0.11:8080/");
    for (build, variables, code) in [
        (2, "SIM_BEHAVIOUR: 'answers:404'", 5),
        (3, "MAIL_HOST: $MAIL_HOST", 0),
        (4, "SIM_BEHAVIOUR: 'answers:500', SIM_LOGS: 'ERROR no column orders.total'", 1),
    ] {
        let placed = "placement: {constraints: [node.hostname==prod-swarm-manager-01]}";
        let service = format!("image: '{}', ports: ['8080:80'], environment: {{{variables}}}", backend(build));
        let text = format!("services:\n  invoicing-api: {{{service}, deploy: {{{placed}}}}}\n");
        std::fs::write(terminal.operator.home().join("stack.yml"), text).unwrap();
        terminal.run(&command, code).await;
        pass(600).await;
    }
    terminal.run("history billing", 0).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_new_tag_beside_the_old_digest() {
    let mut terminal = Terminal::calm();
    let (_, pinned) = terminal.swarm.image(&format!("example-labs/commerce/backend:{}", commit(3)));
    for (image, code) in [(pinned.clone(), 0), (pinned.replace(&commit(3), &commit(4)), 3), (backend(4), 0)] {
        std::fs::write(terminal.operator.home().join("stack.yml"), format!("services: {{api: {{image: '{image}'}}}}"))
            .unwrap();
        terminal.run(DEPLOY, code).await;
        pass(600).await;
    }
    let (_, pinned) = terminal.swarm.image(&format!("example-labs/commerce/backend:{}", commit(4)));
    terminal.run(&format!("apply billing_api --pin {}", pinned.replace(&commit(4), &commit(5))), 3).await;
    insta::assert_snapshot!(terminal.shown);
}
