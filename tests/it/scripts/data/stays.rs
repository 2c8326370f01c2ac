//! The temporary constraint that keeps a single replica with its data.

use super::*;
use crate::scripts::keys::Desk;
use crate::support::sample;

const UPDATE: [&str; 6] = ["update", WIKI, "--image", "1.0.1", "--settle", "2"];
const ROLLS_BACK: &str = "spec.UpdateConfig = { FailureAction = 'rollback', Parallelism = 1 }\n";

/// Returns the wiki's spec without the empty `Placement` that the constraint leaves.
async fn own_spec(swarm: &Swarm) -> String {
    swarm.spec(WIKI).await.replace(r#""Placement":{},"#, "")
}

#[tokio::test(start_paused = true)]
async fn docker_alone_moves_the_task() {
    let (swarm, _) = wiki("").await;
    meddle(&swarm, WIKI, |spec| spec["TaskTemplate"]["ForceUpdate"] = json!(1));
    pass(60).await;
    assert_eq!(nodes_used(&swarm).await.len(), 2);
}

#[tokio::test(start_paused = true)]
async fn an_update_and_its_rollback_stay_and_leave_no_trace() {
    for policy in ["", ROLLS_BACK] {
        let (swarm, home) = wiki(policy).await;
        let (operator, spec) = (swarm.at("node-1"), swarm.spec(WIKI).await);
        let said = operator.run(&UPDATE).await.exit(0);
        says(&said, &format!("`node.hostname == {}`", host_name(&swarm, &home).await));
        assert!(operator.writes().iter().any(|call| call.body.contains(MARKER)));
        assert_eq!((running_tag(&swarm).await.as_str(), has_constraint(&swarm).await), ("1.0.1", false));

        let tasks = swarm.tasks(&[WIKI]).await;
        pass(400).await;
        assert_eq!(swarm.tasks(&[WIKI]).await, tasks, "removing the constraint restarts nothing");
        operator.run(&["rollback", WIKI]).await.exit(0);
        assert_eq!((own_spec(&swarm).await, nodes_used(&swarm).await), (spec, [home].into()));
    }
}

#[tokio::test(start_paused = true)]
async fn a_failed_update_returns_to_the_data_whoever_rolls_it_back() {
    for policy in ["", ROLLS_BACK] {
        let (swarm, home) = wiki(policy).await;
        let spec = swarm.spec(WIKI).await;
        swarm.at("node-1").run(&["update", WIKI, "--image", "crash"]).await.exit(1);
        pass(60).await;
        assert_eq!((running_tag(&swarm).await.as_str(), has_constraint(&swarm).await), ("1.0.0", false));
        assert_eq!((own_spec(&swarm).await, nodes_used(&swarm).await), (spec, [home].into()));
    }
}

#[tokio::test(start_paused = true)]
async fn a_failing_service_keeps_the_constraint_until_it_is_repaired() {
    let (swarm, home) = wiki("").await;
    let operator = swarm.at("node-1");
    let said = operator.run(&["update", WIKI, "--image", "crash", "--on-failure", "stop"]).await;
    says(&said, "stays until a change leaves the service running");
    pass(120).await;
    assert!(has_constraint(&swarm).await);
    operator.run(&["rollback", WIKI]).await.exit(0);
    assert_eq!((running_tag(&swarm).await.as_str(), has_constraint(&swarm).await), ("1.0.0", false));
    assert_eq!(nodes_used(&swarm).await, [home].into());
}

#[tokio::test(start_paused = true)]
async fn a_rollback_of_another_tools_bad_deploy_finds_the_data() {
    let (swarm, home) = wiki("").await;
    let crash = swarm.image("app:crash").1;
    meddle(&swarm, WIKI, |spec| spec["TaskTemplate"]["ContainerSpec"]["Image"] = json!(crash));
    pass(12).await;
    assert!(nodes_used(&swarm).await.len() > 1);
    swarm.at("node-1").run(&["rollback", WIKI]).await.exit(0);
    let running = swarm.tasks(&[WIKI]).await.remove(0).1;
    let task = swarm.ask("node-2", http::Method::GET, &format!("/tasks/{running}"), &[]).await.1;
    assert_eq!(serde_json::from_str::<Value>(&task).unwrap()["NodeID"], home);
}

#[tokio::test(start_paused = true)]
async fn the_nodes_of_crashed_tasks_do_not_count_as_having_the_data() {
    let (swarm, home) = wiki(&format!("[[image]]\nref = '{HUB}/app:late'\nbehaviour = 'exit-after:14:1'\n")).await;
    let operator = swarm.at("node-1");
    operator.run(&["update", WIKI, "--image", "late"]).await.exit(0);
    pass(200).await;
    assert!(!nodes_used(&swarm).await.contains(&home), "Docker has forgotten the tasks that had the data");
    says(&operator.run(&["rollback", WIKI]).await.exit(0), &format!("its data on {}", host_name(&swarm, &home).await));
    pass(400).await;
    assert_eq!(operator.run(&["status", WIKI, "--json"]).await.json()["services"][0]["summary"]["state"], "ok");
}

#[tokio::test(start_paused = true)]
async fn the_node_of_an_earlier_start_is_not_trusted() {
    let swarm = wiki("").await.0;
    let operator = swarm.at("node-1");
    operator.run(&["scale", "shop_wiki=0"]).await.exit(0);
    operator.run(&["scale", "shop_wiki=1"]).await.exit(0);
    meddle(&swarm, WIKI, |spec| spec["TaskTemplate"]["ForceUpdate"] = json!(1));
    pass(400).await;
    meddle(&swarm, WIKI, |spec| spec["Mode"]["Replicated"]["Replicas"] = json!(0));
    pass(60).await;
    says(&operator.run(&["scale", "shop_wiki=1"]).await.exit(3), "is on an unknown node");
}

#[tokio::test(start_paused = true)]
async fn a_stopped_service_starts_where_it_ran() {
    let (swarm, home) = wiki("").await;
    let operator = swarm.at("node-1");
    operator.run(&["scale", "shop_wiki=0"]).await.exit(0);
    pass(60).await;
    operator.run(&["scale", "shop_wiki=start"]).await.exit(0);
    assert_eq!((nodes_used(&swarm).await, has_constraint(&swarm).await), ([home].into(), false));
}

/// Docker's leader panics if a spec without `Placement` differs from a running task in nothing else.
#[tokio::test(start_paused = true)]
async fn a_placement_is_emptied_and_never_removed() {
    let swarm = wiki("").await.0;
    meddle(&swarm, WIKI, |spec| {
        spec["TaskTemplate"].as_object_mut().unwrap().remove("Placement");
        spec["TaskTemplate"]["ForceUpdate"] = json!(1);
    });
    pass(400).await;
    let operator = swarm.at("node-1");
    operator.run(&["restart", WIKI]).await.exit(0);
    let posts: Vec<Call> = operator.writes().into_iter().filter(|call| call.service().is_some()).collect();
    assert!(posts.iter().all(|call| call.body.contains("\"Placement\":{")) && posts[0].body.contains(MARKER));
    assert!(!has_constraint(&swarm).await);
}

#[tokio::test(start_paused = true)]
async fn no_constraint_is_added_where_none_is_needed() {
    for more in
        ["on_node = 'node-2'", "labels = { 'pinnace.data' = 'shared' }", "labels = { 'pinnace.data' = 'disposable' }"]
    {
        let operator = wiki(more).await.0.at("node-1");
        operator.run(&UPDATE).await.exit(0);
        assert!(!operator.writes().iter().any(|call| call.body.contains(MARKER)), "{more}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_task_that_cannot_stay_moves_only_if_it_is_named() {
    let (swarm, home) = wiki("").await;
    let (operator, host) = (swarm.at("node-1"), host_name(&swarm, &home).await);
    node(&swarm, &host, "pause");
    pass(5).await;
    for ack in ["--ack", "--ack=data-stays", "--ack=data-stays:other"] {
        let said = operator.run(&[&UPDATE[..], &[ack]].concat()).await.exit(3);
        says(&said, &format!("is on {host}, but the new task cannot start there"));
        says(&said, "`--ack=data-stays:wiki`");
    }
    assert!(operator.writes().is_empty());
    operator.run(&[&UPDATE[..], &["--ack=data-stays:wiki"]].concat()).await.exit(0);
    assert_eq!(nodes_used(&swarm).await.len(), 2);
}

#[tokio::test(start_paused = true)]
async fn an_operator_who_asks_for_the_move_gets_it() {
    let (swarm, home) = wiki("").await;
    let (operator, rule) = (swarm.at("node-1"), format!("node.id!={home}"));
    says(&operator.run(&["set", WIKI, "--constraint-add", &rule]).await.exit(3), "warning data-stays");
    operator.run(&["set", WIKI, "--constraint-add", &rule, "--ack=data-stays:wiki"]).await.exit(0);
    assert_eq!((nodes_used(&swarm).await.len(), has_constraint(&swarm).await), (2, false));
}

#[tokio::test(start_paused = true)]
async fn the_console_asks_for_the_name() {
    let (swarm, home) = wiki("").await;
    node(&swarm, &host_name(&swarm, &home).await, "pause");
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.wait("the list", 10, |text| text.contains("wiki")).await;
    desk.press("/");
    desk.type_in("wiki");
    desk.press("enter G d");
    desk.wait("the warning", 10, |text| text.contains("cannot start there")).await;
    desk.idle(3).await;
    desk.press("w a");
    desk.wait("the question", 5, |text| text.contains("type its name")).await;
    desk.type_in("yes");
    desk.press("enter");
    desk.wait("the refusal", 5, |text| text.contains("not confirmed")).await;
    assert!(operator.writes().is_empty());
    desk.press("backspace backspace backspace");
    desk.type_in(WIKI);
    desk.press("enter");
    desk.idle(60).await;
    assert_eq!(nodes_used(&swarm).await.len(), 2, "{}", desk.text());
}

#[tokio::test(start_paused = true)]
async fn killed_at_every_write() {
    for policy in ["", ROLLS_BACK] {
        let undisturbed = wiki(policy).await.0.at("node-1");
        undisturbed.run(&UPDATE).await.exit(0);
        let moments = sample::moments(undisturbed.writes().len(), 3);
        for (moment, choice) in sample::in_turns(moments, &["--continue", "--roll-back", "--keep"]) {
            let (swarm, home) = wiki(policy).await;
            assert_eq!(killed_at(&swarm, moment).run(&UPDATE).await.code, None);
            let context = format!("{policy} {moment:?} {choice}");
            if is_unfinished(&swarm).await {
                let said = swarm.at("node-2").run(&["resume", "shop", choice, "--settle", "2"]).await;
                assert!(said.code == Some(0) || choice == "--keep", "{context}: {said:?}");
            }
            pass(60).await;
            assert!(!has_constraint(&swarm).await && !running_tag(&swarm).await.is_empty(), "{context}");
            assert_eq!(nodes_used(&swarm).await, [home].into(), "{context}");
        }
    }
}
