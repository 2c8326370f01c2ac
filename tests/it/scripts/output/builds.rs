//! Command output for builds whose tags have no order, such as commit hashes.

use super::*;

/// Returns a terminal on a swarm whose images have OCI labels for their commit and source repository.
fn with_origins() -> Terminal {
    let mut text = scenario();
    let docs = format!("{HUB}/example-labs/commerce/docs:latest");
    let builds = (1..=BUILDS).map(|number| (format!("{}{}d", backend(number), 10 - number), number));
    for (salt, number) in builds.chain([(format!("{docs}30d"), 11), (format!("{docs}1h"), 12)]) {
        let labels = format!(
            "labels = {{ 'org.opencontainers.image.revision' = '{}', 'org.opencontainers.image.source' = 'https://github.com/example-labs/commerce' }}",
            commit(number)
        );
        text = text.replace(&format!("salt = '{salt}'"), &format!("salt = '{salt}'\n{labels}"));
    }
    Terminal::on(&text)
}

#[tokio::test(start_paused = true)]
async fn commits() {
    let mut terminal = with_origins();
    terminal.run("outdated", 0).await;
    terminal.run(&format!("plan checkout-api --pin {}", short_commit(5)), 0).await;
    terminal.run(&format!("apply checkout-api --pin {}", short_commit(1)), 0).await;
    pass(600).await;
    terminal.run("history checkout-api", 0).await;
    terminal.run("plan checkout-api --pin abcdef0", 1).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn a_moving_tag() {
    let mut terminal = with_origins();
    terminal.run("apply commerce-prod --update patch --skip postgres", 0).await;
    pass(600).await;
    terminal.run("rollback docs", 0).await;
    pass(600).await;
    terminal.run("history docs", 0).await;
    terminal.run("outdated docs", 0).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn an_old_pipeline() {
    let mut terminal = with_origins();
    deploys::write_file(&terminal, 4);
    terminal.prepare(&deploys::DEPLOY.replace("./", &format!("{}/", terminal.operator.home().display()))).await;
    deploys::write_file(&terminal, 2);
    terminal.run(deploys::DEPLOY, 0).await;
    insta::assert_snapshot!(terminal.shown);
}
