//! Tests each kind of change against the four possible outcomes for a client of the changed service.

use super::*;
use crate::scripts::keys::Desk;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Apply,
    Refresh,
    Deploy,
    Set,
    Rollback,
    Redeploy,
    Scale,
    Drain,
}

/// Whether the client fails before the change, and whether it fails after it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Client {
    StaysFine,
    Recovers,
    KeepsFailing,
    Breaks,
}

const ERROR: &str = "FATAL the store denied access";

async fn store_tasks(swarm: &Swarm) -> Vec<(String, String, String)> {
    swarm.tasks(&[STORE]).await
}

/// Runs a change of the store. The worker starts or stops crashing as soon as the store has a new task.
async fn play(kind: Kind, client: Client) -> (Swarm, Said) {
    let text = scenario("", "", "");
    let swarm = Swarm::of(if kind == Kind::Deploy { text.split("[[service]]").next().unwrap() } else { &text });
    let operator = swarm.at("node-1");
    match kind {
        Kind::Deploy => drop(operator.run(&["deploy", "shop", "-c", &stack_file(&operator, "1.0.0")]).await.exit(0)),
        Kind::Rollback => drop(operator.run(&UPDATE).await.exit(0)),
        _ => {}
    }
    pass(900).await;
    if matches!(client, Client::Recovers | Client::KeepsFailing) {
        swarm.sim.with(|world| world.keep_crashing(WORKER, ERROR)).unwrap();
        pass(60).await;
    }

    let (file, node) = (stack_file(&operator, "1.0.1"), store_node(&swarm));
    let command: &[&str] = match kind {
        Kind::Apply => &UPDATE,
        Kind::Refresh => &REFRESH,
        Kind::Deploy => &["deploy", "shop", "-c", &file],
        Kind::Set => &["set", STORE, "--env-add", "MODE=strict"],
        Kind::Rollback => &["rollback", STORE, "--ack"],
        Kind::Redeploy => &["restart", STORE],
        Kind::Scale => &["scale", "shop_store=2"],
        Kind::Drain => &["node", "drain", &node, "--ack"],
    };
    let before = store_tasks(&swarm).await;
    let effect = async {
        while store_tasks(&swarm).await == before {
            pass(1).await;
        }
        match client {
            Client::Recovers => swarm.sim.with(|world| world.stop_crashing(WORKER)),
            Client::Breaks => swarm.sim.with(|world| world.keep_crashing(WORKER, ERROR)).unwrap(),
            Client::StaysFine | Client::KeepsFailing => {}
        }
        std::future::pending().await
    };
    let said = tokio::select! { said = operator.run(command) => said, never = effect => never };
    (swarm, said)
}

async fn check(kind: Kind) {
    let is_repair = matches!(kind, Kind::Set | Kind::Rollback | Kind::Redeploy);
    let is_update = matches!(kind, Kind::Apply | Kind::Refresh | Kind::Deploy | Kind::Set);
    for (client, exit, line) in [
        (Client::StaysFine, 0, ""),
        (Client::Recovers, 0, "shop_worker: works again"),
        (Client::KeepsFailing, if is_repair { 5 } else { 0 }, "shop_worker: still failing"),
        (
            Client::Breaks,
            if is_update { 1 } else { 5 },
            if kind == Kind::Deploy { "✖ shop_worker" } else { "shop_worker: began to crash" },
        ),
    ] {
        let (swarm, said) = play(kind, client).await;
        let output = all_output(&said);
        let context = format!("{kind:?}, {client:?}: exit {:?} after {:?}\n{output}", said.code, said.took);
        assert!(said.code == Some(exit) && output.contains(line), "{context}");
        match client {
            Client::StaysFine => assert!(said.took.as_secs() < 20 && !output.contains("! shop_worker"), "{context}"),
            Client::Recovers => assert_eq!(state(&swarm, WORKER).await, "ok", "{context}"),
            Client::KeepsFailing => assert_eq!(output.contains("did not fix the cause"), is_repair, "{context}"),
            Client::Breaks => assert!(!is_update || tag(&swarm, STORE) == "1.0.0", "{context}"),
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_update_is_rolled_back_if_it_crashes_a_client() {
    for kind in [Kind::Apply, Kind::Refresh, Kind::Set] {
        check(kind).await;
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn so_is_a_deploy() {
    check(Kind::Deploy).await;
}

#[tokio::test(start_paused = true)]
async fn other_changes_report_on_their_clients() {
    for kind in [Kind::Rollback, Kind::Redeploy, Kind::Scale, Kind::Drain] {
        check(kind).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_rollback_that_did_not_help_is_not_advised_again() {
    let (swarm, said) = play(Kind::Rollback, Client::KeepsFailing).await;
    insta::assert_snapshot!(all_output(&said));
    let why = swarm.at("node-1").run(&["why", "shop"]).await;
    assert!(!why.has("pinnace rollback") && !why.has("likely"), "{}", why.out);
}

#[tokio::test(start_paused = true)]
async fn a_stop_waits_for_its_clients_and_for_nothing_else() {
    let operator = shop("", "").at("node-1");
    let said = operator.run(&["scale", "shop_docs=0", "--ack"]).await.exit(0);
    assert!(said.took.as_secs() < 10, "{said:?}");
    let said = operator.run(&["scale", "shop_store=0", "--ack"]).await.exit(5);
    says(&said, &["✖ shop_worker: began to crash after this change", "undoes the change"]);
    says(&operator.run(&["scale", "shop_store=1"]).await.exit(0), &["✓ shop_worker: works again"]);
}

#[tokio::test(start_paused = true)]
async fn a_client_that_only_crashes_while_its_server_starts_fails_no_update() {
    let swarm = shop("", "");
    set_variables(&swarm, STORE, &["SIM_STARTS=70"]);
    pass(900).await;
    let said = swarm.at("node-1").run(&UPDATE).await.exit(0);
    says(&said, &["shop_worker: waiting up to 2 min for a recovery"]);
    assert_eq!(state(&swarm, WORKER).await, "ok");
}

#[tokio::test(start_paused = true)]
async fn a_client_that_has_only_just_recovered_is_not_taken_to_be_failing() {
    let swarm = shop("", "behaviour = 'answers:0'");
    set_variables(&swarm, STORE, &["SIM_STARTS=20"]);
    pass(900).await;
    let operator = swarm.at("node-1");
    operator.run(&["restart", STORE]).await.exit(0);
    says(&operator.run(&UPDATE).await.exit(1), &["shop_worker: began to crash after this change"]);
}

#[tokio::test(start_paused = true)]
async fn the_rollback_of_an_update_says_that_the_client_has_recovered() {
    let swarm = shop("", "behaviour = 'answers:0'");
    insta::assert_snapshot!(all_output(&swarm.at("node-1").run(&UPDATE).await.exit(1)));
    let refresh = swarm.at("node-1").run(&REFRESH).await.exit(0);
    says(&refresh, &["1.0.1 was rolled back"]);
}

#[tokio::test(start_paused = true)]
async fn a_repair_answers_for_the_rest_of_its_stack_only_if_nothing_closer_was_failing() {
    for (is_store_failing, exit) in [(true, 0), (false, 5)] {
        let swarm = shop("", if is_store_failing { "behaviour = 'exit:1'" } else { "" });
        swarm.sim.with(|world| world.keep_crashing("shop_docs", ERROR)).unwrap();
        deploy_store(&swarm, "1.0.1");
        pass(60).await;
        let said = swarm.at("node-1").run(&["rollback", STORE, "--ack"]).await.exit(exit);
        says(&said, &["shop_docs: still failing"]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_crash_that_nothing_links_to_the_change_is_only_mentioned() {
    let swarm = shop("", "");
    let crash = async {
        pass(3).await;
        swarm.sim.with(|world| world.keep_crashing("shop_docs", "FATAL the licence has expired")).unwrap();
    };
    let operator = swarm.at("node-1");
    let (said, ()) = tokio::join!(operator.run(&UPDATE), crash);
    says(&said.exit(0), &["shop_docs: crashed during this change: the licence has expired"]);
}

#[tokio::test(start_paused = true)]
async fn the_console_says_what_a_change_has_broken() {
    let swarm = shop("", "");
    let mut desk = Desk::configured(&swarm.at("node-1").given, (120, 40), "");
    desk.wait("the list", 10, |screen| screen.contains("worker")).await;
    desk.press("/");
    desk.type_in("store");
    desk.press("enter end");
    desk.run_action(pinnace_tui::action::Action::Redeploy);
    desk.wait("the plan", 10, |screen| screen.contains("apply")).await;
    desk.idle(2).await;
    desk.press("a");
    desk.idle(2).await;
    swarm.sim.with(|world| world.keep_crashing(WORKER, ERROR)).unwrap();
    desk.wait("the end", 90, |screen| screen.contains("shop_worker: began to crash after this change")).await;
    assert!(desk.text().contains("broke a service") && !desk.text().contains('✓'), "{}", desk.text());
}
