//! Tests of the commands that a Docker user would try out of habit.

use super::pin_table::{stack, tags};
use crate::scripts::*;

#[tokio::test(start_paused = true)]
async fn the_command_that_a_write_is_answered_with_works_and_its_change_names_the_group() {
    let swarm = stack();
    let operator = swarm.at("node-1");
    let run = async |line: &str| operator.run(&line.split(' ').collect::<Vec<_>>()).await;
    let refusal = run(&format!("service update --image {HUB}/app:2.9.0 s_api")).await.exit(2);
    assert!(operator.calls().is_empty());
    run(refusal.err.split('`').find_map(|piece| piece.strip_prefix("pinnace ")).unwrap()).await.exit(0);
    for line in ["ps", "status s#1", "history s#1", "events s#1", "report s#1", "service logs s#1", "inspect s_api"] {
        let said = run(line).await.exit(0);
        assert!(said.has("2.9.0"), "{said:?}");
    }
    insta::assert_snapshot!(run("service ps s_api").await.exit(0).out + &run("node ps node-2").await.exit(0).out);
    run("rollback s#1").await.exit(0);
    assert_eq!(tags(&swarm).await, "2.8.0 1.0 2.8.0");

    for name in ["s", "s_api"] {
        run(&format!("apply s --pin api={HUB}/app:2.9.0 --pin worker={HUB}/app:2.9.0 --step --ack")).await.exit(5);
        run(&format!("resume {name} --roll-back")).await;
        assert_eq!(tags(&swarm).await, "2.8.0 1.0 2.8.0");
    }
}
#[tokio::test(start_paused = true)]
async fn a_rollback_after_a_scaling_names_what_undoes_that() {
    let swarm = stack();
    let operator = swarm.at("node-1");
    let before = swarm.spec("s_api").await;
    operator.run(&["scale", "s_api=3"]).await.exit(0);
    let said = operator.run(&["rollback", "s_api"]).await.exit(0);
    assert!(said.has("`pinnace rollback s#1`"), "{said:?}");
    operator.run(&["rollback", "s#1"]).await.exit(0);
    assert_eq!(swarm.spec("s_api").await, before);
}

#[tokio::test(start_paused = true)]
async fn the_lists_of_other_tools_are_shown_and_no_predefined_network_is_unused() {
    let swarm = stack();
    let operator = swarm.at("node-1");
    let run = async |line: &str| operator.run(&line.split(' ').collect::<Vec<_>>()).await.exit(0).out;
    for (habit, command) in [
        ("secret ls", "show secret"),
        ("get secrets", "show secret"),
        ("config ls", "show config"),
        ("get configmaps", "show config"),
        ("volume ls", "show volume"),
        ("network inspect ingress", "show network ingress"),
        ("service inspect s_api", "show service s_api"),
    ] {
        assert_eq!(run(habit).await, run(command).await, "{habit}");
    }
    assert!(run("remove network --unused --dry-run").await.contains("No network is unused"));
}

#[tokio::test(start_paused = true)]
async fn a_habit_from_kubectl_gets_no_false_answer() {
    let swarm = stack();
    let operator = swarm.at("node-1");
    let mut answers = String::new();
    for (line, code) in [
        ("top nodes", 2),
        ("why nodes", 2),
        ("logs nodes", 2),
        ("ps nodes", 2),
        ("apply -f stack.yml", 2),
        ("scale --replicas=3 s_api", 2),
        ("scale deployment/s_api --replicas 3", 2),
        ("set env deployment/s_api A=b", 2),
        ("delete pod s_api.1", 2),
        ("edit deployment s_api", 2),
        ("label node node-1 disk=ssd", 2),
        ("service update --with-registry-auth s_api", 2),
        ("logs s_api --previous", 2),
        ("node uncordon node-1", 2),
        ("status -x", 2),
    ] {
        let said = operator.run(&line.split(' ').collect::<Vec<_>>()).await.exit(code);
        answers.extend(["$ ", line, "\n", &said.err]);
    }
    assert!(operator.writes().is_empty());
    insta::assert_snapshot!(answers);
    assert!(operator.run(&["top", "node", "node-2"]).await.exit(0).has("s_"));
    operator.run(&["history", "nodes"]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn a_tag_that_the_registry_lacks_is_not_found() {
    let swarm = stack();
    for tag in ["2.9.9", "nightly", "9fceb02"] {
        let said = swarm.at("node-1").run(&["apply", "s_api", "--pin", tag, "--dry-run"]).await.exit(1);
        assert!(said.has("image-not-found") && !said.has("no-tag"), "{said:?}");
    }
}
