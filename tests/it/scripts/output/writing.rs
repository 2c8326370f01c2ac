//! The output of each command that writes, when it succeeds, is refused, and fails.

use super::*;

#[tokio::test(start_paused = true)]
async fn apply() {
    let mut terminal = Terminal::calm();
    let good = short_commit(4);
    let bad = short_commit(BUILDS);
    terminal.run(&format!("apply commerce-prod --pin checkout-api={good} --pin scheduler={good}"), 0).await;
    terminal.run(&format!("apply scheduler --pin {HUB}/example-labs/commerce/backend:nosuchtag"), 1).await;
    terminal.run(&format!("apply checkout-api --pin {bad}"), 1).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn a_canary_and_resume() {
    let mut terminal = Terminal::calm();
    let good = short_commit(4);
    terminal.run(&format!("apply checkout-api --pin {good} --canary 1"), 5).await;
    terminal.run("resume commerce-prod", 3).await;
    terminal.run("resume commerce-prod --continue --read-only", 3).await;
    terminal.run("resume commerce-prod --roll-back", 0).await;
    terminal.run("resume commerce-prod#7", 2).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn rollback() {
    let mut terminal = Terminal::after_bad_deploy();
    let bad = short_commit(BUILDS);
    terminal.run("rollback checkout-api", 0).await;
    terminal.run("rollback checkout-api", 0).await;
    terminal.run("rollback commerce-prod#99", 1).await;
    terminal.run(&format!("rollback checkout-api --to {bad}"), 3).await;
    terminal.run(&format!("rollback checkout-api --to {bad} --ack"), 5).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn redeploy() {
    let mut terminal = Terminal::after_bad_deploy();
    terminal.run("restart scheduler", 0).await;
    terminal.run("restart scheduler --read-only", 3).await;
    terminal.run("restart checkout-api --ack", 5).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn set() {
    let mut terminal = Terminal::calm();
    terminal.run("set scheduler --limit-memory 512M --env-add BATCH=20", 0).await;
    terminal.run("set scheduler --env-add BATCH=30 --read-only", 3).await;
    terminal.run("set scheduler --env-add SIM_BEHAVIOUR=exit:1", 1).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn scale() {
    let stopped =
        format!("[[service]]\nname = 'reports'\nimage = '{}'\npinned = true\nreplicas = 0\n", backend(BUILDS));
    let mut terminal = Terminal::on(&(scenario() + &stopped));
    terminal.run("scale docs=2", 0).await;
    terminal.run("scale docs=3 --read-only", 3).await;
    terminal.run("scale reports=1", 1).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn node() {
    let bound = format!(
        "[[service]]\nname = 'backup'\nimage = '{}'\nspec.TaskTemplate.Placement.Constraints = ['node.hostname==prod-swarm-worker-01']\n",
        backend(1)
    );
    let mut terminal = Terminal::on(&(scenario() + &bound));
    terminal.run("node drain prod-swarm-worker-02 --ack", 0).await;
    terminal.run("node activate prod-swarm-worker-02", 0).await;
    terminal.run("node drain prod-swarm-worker-01", 3).await;
    terminal.run("node rm prod-swarm-worker-01", 1).await;
    terminal.run("node drain prod-swarm-worker-09", 2).await;
    terminal.refuse_writes("/nodes/");
    terminal.run("node pause prod-swarm-worker-02", 1).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn wait_and_record() {
    let mut terminal = Terminal::after_bad_deploy();
    terminal.run("wait scheduler", 0).await;
    terminal.run("record --read-only", 3).await;
    terminal.refuse_writes("/configs");
    terminal.run("record", 4).await;
    terminal.operator = terminal.swarm.at("prod-swarm-manager-01");
    terminal.run("record", 0).await;
    terminal.run("wait schedular", 2).await;
    terminal.run("wait commerce-prod --rollback", 1).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn releases() {
    let mut terminal = Terminal::calm();
    let good = short_commit(4);
    terminal.run("releases enable", 0).await;
    terminal.prepare(&format!("apply scheduler --pin {good}")).await;
    terminal.run("releases commerce-prod", 0).await;
    terminal.run("rollback commerce-prod --release 1", 0).await;
    terminal.run("rollback commerce-prod --release 9", 2).await;
    terminal.run("releases disable", 3).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn mistakes_in_the_command_line() {
    let mut terminal = Terminal::calm();
    for line in [
        "rollback",
        "rolback scheduler",
        "rollback scheduler --dryrun",
        "apply scheduler --settle soon",
        "apply commerce-prod --pin schedular=1.0",
        "restart commerce-prod --order schedular",
        "service rm scheduler",
    ] {
        terminal.run(line, 2).await;
    }
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn the_command_that_undoes_a_change_does() {
    for change in [
        &*format!("apply scheduler --pin {}", backend(4)),
        "scale docs=2",
        "set scheduler --env-add BATCH=20",
        "node pause prod-swarm-worker-01",
    ] {
        let mut terminal = Terminal::calm();
        let state = async |terminal: &Terminal| {
            let status = terminal.operator.run(&["status", "--json"]).await.json();
            let spec: serde_json::Value =
                serde_json::from_str(&terminal.swarm.spec("commerce-prod_scheduler").await).unwrap();
            let desired: Vec<_> =
                status["services"].as_array().unwrap().iter().map(|service| service["desired"].clone()).collect();
            (spec["TaskTemplate"]["ContainerSpec"].clone(), desired, status["nodes"][3]["availability"].clone())
        };
        let before = state(&terminal).await;
        let shown = terminal.run(change, 0).await.join("\n");
        assert_ne!(state(&terminal).await, before, "{change}");
        let done = shown.split_once("\nDone").unwrap().1;
        terminal.prepare(done.split('`').nth(1).unwrap().strip_prefix("pinnace ").unwrap()).await;
        assert_eq!(state(&terminal).await, before, "{change}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_error_of_a_restored_revision_is_not_that_of_the_failed_fix() {
    let mut terminal = Terminal::after_bad_deploy();
    terminal.run("set checkout-api --env-add SIM_BEHAVIOUR=exit:7 --ack", 1).await;
    insta::assert_snapshot!(terminal.shown);
}
