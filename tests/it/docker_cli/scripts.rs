//! The sequences of `docker` commands that run on both the simulator and the lab.

use super::Cli;
use super::text::Show::{End, Nodes, Plain, Slots, Sorted, Stacks, Steps};

/// A delay that is longer than any script runs. With a shorter update delay, the engine could replace the second task
/// before a busy node reported that the first task had failed.
const NEVER: &str = "300s";

/// Creates a service with two tasks that are updated one at a time. A bad first task fails during the update delay.
async fn create(cli: &mut Cli, more: &[&str]) {
    let (service, image, label) =
        (cli.service.clone(), cli.image("v1"), format!("com.docker.stack.namespace={}", cli.stack));
    let timing = ["--rollback-monitor", "2s", "--update-parallelism", "1"];
    let fixed = ["service", "create", "--detach=false", "--name", &service, "--replicas", "2", "--label", &label];
    // Avoid node-3. Its image store sometimes aborts a task's start, which would show in the transcript.
    let rest = ["--rollback-delay", "1s", "--constraint", "node.hostname!=node-3"];
    cli.run(End, &[&fixed[..], &timing, &rest, more, &[&image]].concat()).await;
}

pub(super) async fn good(cli: &mut Cli) {
    let (service, stack, two) = (cli.service.clone(), cli.stack.clone(), cli.image("v2"));
    cli.run(Nodes, &["node", "ls"]).await;
    create(cli, &["--update-delay", "1s", "--update-monitor", "2s"]).await;
    cli.run(Plain, &["service", "ls", "--filter", &format!("name={service}")]).await;
    cli.run(Slots, &["service", "ps", "--no-trunc", &service]).await;
    cli.run(Plain, &["service", "inspect", &service]).await;
    cli.run(Plain, &["service", "inspect", "--pretty", &service]).await;
    cli.run(Steps, &["service", "update", "--detach=false", "--image", &two, &service]).await;
    cli.settle(0).await;
    cli.run(Slots, &["service", "ps", "--no-trunc", &service]).await;
    cli.run(Plain, &["service", "inspect", "--pretty", &service]).await;
    cli.run(Steps, &["service", "rollback", "--detach=false", &service]).await;
    cli.settle(0).await;
    cli.run(Plain, &["service", "inspect", &service]).await;
    cli.run(Plain, &["service", "inspect", "--pretty", &service]).await;
    cli.run(Sorted, &["service", "logs", "--no-trunc", "--tail", "1", &service]).await;
    cli.run(Stacks(stack.clone()), &["stack", "ls"]).await;
    cli.run(Plain, &["stack", "services", &stack]).await;
    cli.run(Slots, &["stack", "ps", "--no-trunc", &stack]).await;
    cli.run(Plain, &["service", "inspect", "nosuch"]).await;
    cli.run(Plain, &["service", "update", "--image", &two, "nosuch"]).await;
    cli.run(Plain, &["service", "rm", &service]).await;
}

/// Creates a service whose rollout pauses when the first new task fails. The failed task is not restarted while the
/// script runs.
async fn create_pausing(cli: &mut Cli) {
    let failing = ["--update-delay", NEVER, "--update-monitor", "2s", "--update-failure-action", "pause"];
    create(cli, &[&failing[..], &["--restart-delay", NEVER]].concat()).await;
}

/// Updates to a crashing image with a long monitor time, because the engine ignores a crash that a busy node reports
/// later. The monitor time cannot be set earlier, because `docker service create` would wait for it to pass.
async fn update_to_crash(cli: &mut Cli) {
    let (service, crash) = (cli.service.clone(), cli.image("crash"));
    cli.run(End, &["service", "update", "--detach=false", "--update-monitor", NEVER, "--image", &crash, &service])
        .await;
}

pub(super) async fn pauses(cli: &mut Cli) {
    let service = cli.service.clone();
    create_pausing(cli).await;
    update_to_crash(cli).await;
    cli.settle(1).await;
    cli.run(Slots, &["service", "ps", "--no-trunc", &service]).await;
    cli.run(Plain, &["service", "inspect", "--pretty", &service]).await;
    cli.run(Plain, &["service", "ls", "--filter", &format!("name={service}")]).await;
    cli.run(End, &["service", "rollback", "--detach=false", &service]).await;
    cli.settle(0).await;
    cli.run(Slots, &["service", "ps", "--no-trunc", &service]).await;
    cli.run(Plain, &["service", "inspect", "--pretty", &service]).await;
    cli.run(Plain, &["service", "rm", &service]).await;
}

pub(super) async fn rolled_back(cli: &mut Cli) {
    let service = cli.service.clone();
    let failing = ["--update-delay", NEVER, "--update-monitor", "2s", "--update-failure-action", "rollback"];
    create(cli, &[&failing[..], &["--restart-delay", "2s"]].concat()).await;
    update_to_crash(cli).await;
    cli.settle(0).await;
    cli.run(Slots, &["service", "ps", "--no-trunc", &service]).await;
    cli.run(Plain, &["service", "inspect", &service]).await;
    cli.run(Plain, &["service", "inspect", "--pretty", &service]).await;
    cli.run(Plain, &["service", "rollback", "--detach=false", &service]).await;
    cli.run(Plain, &["service", "rm", &service]).await;
}

pub(super) async fn missing(cli: &mut Cli) {
    let (service, missing) = (cli.service.clone(), cli.image("missing"));
    create_pausing(cli).await;
    cli.run(End, &["service", "update", "--detach=false", "--image", &missing, &service]).await;
    cli.settle(1).await;
    cli.run_steady(Slots, &["service", "ps", "--no-trunc", &service]).await;
    cli.run(Plain, &["service", "rm", &service]).await;
}
