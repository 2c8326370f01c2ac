//! Tests of images that crash, cannot start or cannot replicate, deployed by pinnace or by another tool.

use super::*;
use crate::support::sample;

const BAD_IMAGES: [&str; 3] = [BAD, NO_SERVER, NO_REPLICATION];
const WAYS: [&str; 2] = ["direct", "control-plane"];

fn lost_rows(operator: &Operator) -> u64 {
    operator.wire.swarm.sim.with(|world| world.patroni("shop:n1").losses)
}

/// Returns the command that `status` advises, if any.
async fn advice(operator: &Operator) -> Option<Vec<String>> {
    let status = operator.run(&["status", "shop", "--json"]).await.json();
    let mut lines = status["services"].as_array().unwrap().iter().filter_map(|row| row["next"]["command"].as_str());
    Some(lines.next()?.split(' ').skip(1).map(str::to_owned).collect())
}

/// Follows the advice of `status` until the database is healthy, and its spec matches the running images.
async fn follow_hints(operator: &Operator, context: &str) {
    let mut followed = Vec::new();
    for _ in 0..3 {
        pass(45).await;
        let Some(words) = advice(operator).await else { break };
        let words: Vec<&str> = words.iter().map(String::as_str).chain(["--ack"]).collect();
        followed.push(operator.run(&words).await);
    }
    let status = operator.run(&["status", "shop"]).await;
    assert_eq!((status.code, advice(operator).await), (Some(0), None), "{context}: {status:?} after {followed:#?}");
    assert_eq!(
        (pins(operator), runs(operator)),
        ([""; 3].map(String::from), [OLD; 3].map(String::from)),
        "{context}: {followed:#?}"
    );
    next_update(operator).await;
    assert_eq!(
        (state(operator), runs(operator), lost_rows(operator)),
        ("available", [OLD; 3].map(String::from), 0),
        "{context}"
    );
}

#[tokio::test(start_paused = true)]
async fn a_bad_image_ends_at_the_first_db_node_by_both_ways() {
    for (tag, way) in BAD_IMAGES.into_iter().flat_map(|tag| WAYS.map(|way| (tag, way))) {
        let operator = operator("v0.10.0", "");
        let said = operator.run(&["apply", "shop", "--pin", &image(tag), "--via", way, "--ack"]).await.exit(1);
        assert_eq!(
            (runs(&operator), has_had(&operator, INSTANCES[2], tag)),
            ([OLD; 3].map(String::from), false),
            "{said:?}"
        );
        assert_eq!(has_had(&operator, INSTANCES[0], tag), (tag, way) == (NO_REPLICATION, "control-plane"), "{said:?}");
        assert!(state(&operator) != "modifying" && (tag != BAD || said.took < Duration::from_secs(60)), "{said:?}");
        assert_eq!(tells_of_spec(&said), way == "control-plane", "{said:?}");
        follow_hints(&operator, &format!("{tag} {way}")).await;
    }
}

/// The bad image goes to either n1, which has a replica, or n2, which has none.
#[test]
fn so_it_does_with_backups_a_silent_server_and_either_kind_of_db_node() {
    for tag in BAD_IMAGES {
        for db_node in ["n1", "n2"] {
            alone(from_one_db_node(tag, db_node, "control-plane", None));
            for host in ["host-1", "host-2"] {
                alone(from_one_db_node(tag, db_node, "direct", Some(host)));
            }
        }
    }
}

async fn from_one_db_node(tag: &str, db_node: &str, way: &str, silent: Option<&str>) {
    let operator = operator("v0.10.0", "");
    let of_owner = spec(&operator);
    back_up(&operator);
    silence(&operator, silent);
    let pin = format!("--pin={db_node}={}", image(tag));
    let said = operator.run(&["apply", "shop", &pin, "--via", way, "--ack", "--stuck", "30"]).await;
    let context = format!("{tag} on {db_node}, {way}, silent {silent:?}: {said:?}");
    // Only the other db node's control plane server can report whether writes arrive there.
    let (other, its_host) = if db_node == "n1" { ("n2", "host-2") } else { ("n1", "host-1") };
    if (tag, silent) == (NO_REPLICATION, Some(its_host)) {
        assert!(
            said.has(&format!("replication to {other} is not checked")) && !said.has("between the db nodes works"),
            "{context}"
        );
        return;
    }
    assert_eq!((said.code, runs(&operator)), (Some(1), [OLD; 3].map(String::from)), "{context}");
    assert_eq!(tells_of_spec(&said), spec(&operator) != of_owner, "{context}");
    back_up(&operator);
    silence(&operator, None);
    follow_hints(&operator, &context).await;
    assert_eq!(spec(&operator), of_owner, "{context}");
}

/// True if the last lines say how to correct the spec. Also checks that no hint is repeated.
fn tells_of_spec(said: &Said) -> bool {
    let hints: Vec<&str> = last_lines(said).into_iter().filter(|line| line.starts_with("hint:")).collect();
    assert_eq!(hints.len(), hints.iter().collect::<std::collections::BTreeSet<_>>().len(), "{said:?}");
    hints.iter().any(|line| line.contains("--via control-plane` corrects that"))
}

#[test]
fn so_does_one_that_crashes_after_a_kill_at_any_write() {
    killed_at_any_write(BAD);
}

#[test]
fn so_does_one_that_cannot_start_after_a_kill_at_any_write() {
    killed_at_any_write(NO_SERVER);
}

#[test]
fn so_does_one_that_cannot_replicate_after_a_kill_at_any_write() {
    killed_at_any_write(NO_REPLICATION);
}

/// Runs a case in a separate runtime. Otherwise, its swarm would keep running through the simulated hours of all later
/// cases.
fn alone<T>(case: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap().block_on(case)
}

fn killed_at_any_write(tag: &str) {
    for way in WAYS {
        let pin = image(tag);
        let command = ["apply", "shop", "--pin", &pin, "--via", way, "--ack", "--stuck", "30"];
        let writes = alone(async {
            let whole = operator("v0.10.0", "");
            whole.run(&command).await.exit(1);
            whole.writes().len()
        });
        for moment in sample::moments(writes, 37) {
            alone(killed_at(moment, &command, tag));
        }
    }
}

async fn killed_at((nth, at): (usize, When), command: &[&str], tag: &str) {
    let kill = move |call: &Call, when| if call.nth == Some(nth) && when == at { Act::Kill } else { Act::Pass };
    let first = operator_behind("v0.10.0", "", kill);
    first.run(command).await;
    let second = with_manifest(first.wire.swarm.at("node-2"));
    let mut said = None;
    if newest_change(&second, "shop").await.is_some() {
        said = Some(resume(&second, "shop", &["--continue", "--ack"]).await);
    }
    let context = format!("{command:?}, killed {at:?} write {nth}: {said:?}");
    if let Some(said) = said.filter(|said| said.code == Some(1) && pins(&second).contains(&tag.to_owned())) {
        assert!(tells_of_spec(&said), "{context}");
    }
    follow_hints(&second, &context).await;
    assert!(!has_had(&second, INSTANCES[2], tag), "{context}");
}

/// The image fails only after an updated replica becomes the primary, so the rollback takes several steps.
#[tokio::test(start_paused = true)]
async fn to_continue_an_interrupted_update_passes_no_failed_member() {
    let pin = image(NO_REPLICATION);
    let command = ["apply", "shop", "--pin", &pin, "--ack", "--stuck", "30"];
    let whole = operator("v0.10.0", "");
    whole.run(&command).await.exit(1);
    let is_post = |call: &&Call| call.service().is_some() && call.body.contains(INSTANCES[1]);
    let rollback = whole.writes().iter().rfind(is_post).unwrap().nth;
    for moment in [When::Before, When::After] {
        let kill = move |call: &Call, when| if call.nth == rollback && when == moment { Act::Kill } else { Act::Pass };
        let first = operator_behind("v0.10.0", "", kill);
        assert_eq!(first.run(&command).await.code, None);
        let second = with_manifest(first.wire.swarm.at("node-2"));
        says(&resume(&second, "shop", &[]).await, "update no more members");
        let said = resume(&second, "shop", &["--continue", "--ack"]).await.exit(1);
        assert_eq!(runs(&second), [OLD; 3].map(String::from), "{said:?}");
        says(&said, "failed before the interruption");
    }
}

#[tokio::test(start_paused = true)]
async fn what_somebody_else_has_broken_is_trouble_and_the_hints_mend_it() {
    for (tag, trouble) in
        [(BAD, "crash-loop"), (NO_SERVER, "connection refused"), (NO_REPLICATION, "replication to n2 is down")]
    {
        let operator = operator("v0.10.0", "");
        pinned_by_another(&operator, Some(0), tag);
        pass(150).await;
        says(&operator.run(&["status", "shop"]).await.exit(1), trouble);
        let mut desk = Desk::open(&operator, (120, 40));
        desk.wait("the trouble", 60, |text| text.contains(trouble)).await;
        drop(desk);
        follow_hints(&operator, tag).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_rollback_cancels_the_task_that_waits() {
    let operator = operator("v0.10.0", "");
    pinned_by_another(&operator, None, BAD);
    pass(60).await;
    let plan = operator.run(&["rollback", INSTANCES[1]]).await.exit(3);
    says(&plan, "cancel the control plane's task");
    operator.run(&["rollback", INSTANCES[1], "--ack"]).await.exit(0);
    pass(120).await;
    assert_eq!((state(&operator), runs(&operator)), ("failed", [OLD; 3].map(String::from)));
    says(
        &operator.run(&["status", "shop"]).await.exit(0),
        &format!("the control plane's next task will deploy {BAD}, which was rolled back"),
    );
    says(&operator.run(&["apply", "shop", "--unpin", "."]).await, "`--via control-plane` changes the spec too");
    follow_hints(&operator, "").await;
    assert!(!has_had(&operator, INSTANCES[0], BAD) && !has_had(&operator, INSTANCES[2], BAD));
}

#[tokio::test(start_paused = true)]
async fn an_instance_with_an_error_is_never_ok() {
    let operator = operator("v0.10.0", "");
    pinned_by_another(&operator, Some(1), NO_SERVER);
    let mut states = std::collections::BTreeSet::new();
    for _ in 0..24 {
        pass(5).await;
        let row = operator.run(&["status", INSTANCES[2], "--json"]).await.json()["services"][0].clone();
        if row["database"]["text"].as_str().is_some_and(|text| text.contains("connection refused")) {
            states.insert(row["state"].as_str().unwrap().to_owned());
        }
    }
    assert!(states.contains("starting") && states.contains("degraded") && !states.contains("ok"), "{states:?}");
}

/// Returns an operator for a database whose control plane task failed at one instance. The instance has been rolled
/// back.
async fn after_a_failed_task(db_node: usize) -> Operator {
    let operator = operator("v0.10.0", "");
    pinned_by_another(&operator, Some(db_node), BAD);
    task_ends(&operator).await;
    let said = operator.run(&["rollback", "shop", "--ack"]).await.exit(0);
    assert!(last_lines(&said).iter().any(|line| line.contains("--via control-plane")), "{said:?}");
    back_up(&operator);
    operator
}

fn tasks_of(operator: &Operator) -> Vec<String> {
    let is_instance = |name: &str| INSTANCES.contains(&name);
    operator.wire.swarm.sim.with(|world| {
        world.tasks().filter(|task| is_instance(&task.spec.name)).map(|task| task.id.to_string()).collect()
    })
}

#[tokio::test(start_paused = true)]
async fn a_correction_restarts_nothing() {
    for db_node in [0, 1] {
        let operator = after_a_failed_task(db_node).await;
        let before = tasks_of(&operator);
        let said = operator.run(&["apply", "shop", "--via", "control-plane"]).await.exit(0);
        assert_eq!((tasks_of(&operator), pins(&operator)), (before, [""; 3].map(String::from)), "{said:?}");
        assert_eq!(state(&operator), "available");
        assert!(said.has("Change the control plane's spec of shop") && !said.has("undoes"), "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_correction_never_keeps_an_image_that_fails() {
    let operator = operator("v0.10.0", "");
    pinned_by_another(&operator, None, BAD);
    task_ends(&operator).await;
    apply(&operator, &[]).await.exit(0);
    assert_eq!((pins(&operator), runs(&operator)), ([""; 3].map(String::from), [OLD; 3].map(String::from)));

    pinned_by_another(&operator, Some(1), BAD);
    task_ends(&operator).await;
    says(&apply(&operator, &[]).await.exit(1), "so that image must not go into the database spec");
}

#[tokio::test(start_paused = true)]
async fn where_the_bad_image_may_come_back_the_plan_says_so_and_watches() {
    let operator = after_a_failed_task(0).await;
    operator.wire.swarm.sim.with(|world| world.appoint_primary(INSTANCES[1]));
    says(
        &operator.run(&["apply", "shop", "--via", "control-plane"]).await.exit(3),
        "may deploy the failed image again",
    );
    let said = apply(&operator, &[]).await.exit(1);
    says(&said, "which is not in the new spec");
    assert_eq!((runs(&operator), said.took < Duration::from_secs(90)), ([OLD; 3].map(String::from), true), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn a_good_pin_over_a_bad_one_gives_the_later_db_nodes_neither_too_early() {
    let operator = operator("v0.10.0", "");
    pinned_by_another(&operator, None, BAD);
    pass(60).await;
    operator.run(&["rollback", "shop", "--ack"]).await.exit(0);
    apply(&operator, &["--pin", &image(OWN)]).await.exit(0);
    assert_eq!((pins(&operator), has_had(&operator, INSTANCES[2], BAD)), ([OWN, "", ""].map(String::from), false));
}

#[tokio::test(start_paused = true)]
async fn what_was_down_before_is_a_warning_and_blocks_no_rollback() {
    let operator = operator("v0.10.0", "");
    pinned_by_another(&operator, Some(1), NO_REPLICATION);
    task_ends(&operator).await;
    let pin = format!("--pin=n1={}", image(OWN));
    says(&operator.run(&["apply", "shop", &pin]).await.exit(3), "replication from n2 to n1 is down already");
    let spread = ["apply", "shop", "--pin", &image(NO_REPLICATION), "--ack=spock-replication"];
    says(
        &operator.run(&spread).await.exit(3),
        "postgres-n2-a already has 17.9-spock5.0.6-no-replication-1, and is failing with it",
    );
    let said = operator.run(&["apply", "shop", &pin, "--ack=spock-replication"]).await.exit(0);
    assert!(
        said.has("replication from n2 to n1 is down, as before") && !said.has("between the db nodes works"),
        "{said:?}"
    );
    operator.run(&["rollback", "shop"]).await.exit(0);
    assert_eq!(runs(&operator), [OLD, OLD, NO_REPLICATION]);
}
