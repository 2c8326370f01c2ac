//! Tests of finishing an update that Docker has paused, and of renewing expired registry credentials.

use super::console::{open, wait_for_footer};
use super::*;

const WORLD: &str = r#"
settled = "2d"
node = [{ name = "node-1", manager = true }, { name = "node-2", manager = true }, { name = "node-3", manager = true }]
registry = [{ name = "r.example:5000", insecure = true }, { name = "login.example", user = "ops", password = "secret" }]
image = [
    { ref = "r.example:5000/app:1" },
    { ref = "r.example:5000/app:2" },
    { ref = "r.example:5000/app:3", behaviour = "exit-after:2:1" },
    { ref = "login.example/app:1" },
]
service = [{ name = "s_api", stack = "s", image = "r.example:5000/app:1", pinned = true, replicas = 3 }]
"#;

/// The registry is down when the first new task starts, so Docker pauses the update. A later task stays up.
async fn paused_by_an_outage() -> Incident {
    let mut incident = Incident::of(WORLD);
    incident.deploy("s_api", "2");
    for (how, seconds) in [(Misbehaviour::Down, 40), (Misbehaviour::Fine, 300)] {
        incident.swarm.fault(Fault::Registry { host: HUB.to_owned(), how, seconds: 0.0 });
        pass(seconds).await;
    }
    assert_eq!(images(&incident).await.iter().filter(|tag| *tag == "1").count(), 2);
    incident
}

/// The Base64 encodings of `ops:secret` and `ops:wrong`.
const LOGIN: &str = "b3BzOnNlY3JldA==";
const WRONG_LOGIN: &str = "b3BzOndyb25n";

fn log_in(operator: &mut Operator, swarm: &Swarm, login: &str) {
    let logins =
        CredentialStore::new(None, Some(&json!({ "auths": { "login.example": { "auth": login } } }).to_string()));
    operator.given.cluster = with_logins(operator.given.cluster.docker.clone(), dial(&swarm.sim), logins);
}

/// Another tool has moved the service to a private registry, without registry credentials.
async fn paused_for_a_login() -> (Incident, Operator) {
    let mut incident = Incident::of(WORLD);
    incident.edit_container("s_api", &json!({ "Image": "login.example/app:1" }));
    pass(60).await;
    let mut operator = incident.swarm.at("node-1");
    log_in(&mut operator, &incident.swarm, LOGIN);
    (incident, operator)
}

async fn images(incident: &Incident) -> Vec<String> {
    let tasks = incident.swarm.tasks(&["s_api"]).await;
    tasks
        .into_iter()
        .map(|(.., image)| image.split('@').next().unwrap().rsplit(':').next().unwrap().to_owned())
        .collect()
}

#[tokio::test(start_paused = true)]
async fn a_paused_update_whose_tasks_have_recovered_is_finished() {
    let incident = paused_by_an_outage().await;
    let operator = incident.swarm.at("node-1");
    assert_eq!(diagnosis(&operator, "s_api").await["next"]["command"], "pinnace resume s_api --continue");
    let choices = operator.run(&["resume", "s_api"]).await.exit(3);
    assert!(operator.writes().is_empty());
    let waited = operator.run(&["wait", "s_api"]).await.exit(1);
    assert!(waited.err.contains("the deploy stopped before it finished"), "{waited:?}");

    let before = incident.swarm.spec("s_api").await;
    let said = operator.run(&["resume", "s_api", "--continue"]).await.exit(0);
    insta::assert_snapshot!(choices.out + &said.out);
    assert_eq!((images(&incident).await, incident.swarm.spec("s_api").await), (vec!["2".to_owned(); 3], before));
    operator.run(&["status"]).await.exit(0);
    operator.run(&["rollback", "s_api", "--ack"]).await.exit(0);
    assert_eq!(images(&incident).await, ["1"; 3]);
}

#[tokio::test(start_paused = true)]
async fn the_console_finishes_it_with_a_key() {
    let incident = paused_by_an_outage().await;
    let (_operator, mut desk) = open(&incident, "paused").await;
    wait_for_footer(&mut desk, "U finish update").await;
    desk.press("U");
    desk.wait("the plan", 10, |text| text.contains("Finish the update") && text.contains("preview")).await;
    desk.press("a");
    desk.wait("the outcome", 600, |text| text.contains("Done.")).await;
    assert_eq!(images(&incident).await, ["2"; 3]);
}

#[tokio::test(start_paused = true)]
async fn a_paused_update_whose_tasks_still_crash_is_not_finished_without_asking() {
    let mut incident = Incident::of(WORLD);
    incident.deploy("s_api", "3");
    pass(300).await;
    let operator = incident.swarm.at("node-1");
    assert_eq!(diagnosis(&operator, "s_api").await["next"]["command"], "pinnace rollback s_api");
    assert!(operator.run(&["resume", "s_api", "--continue"]).await.exit(3).has("not known to stay up"));
    assert!(operator.writes().is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_paused_update_without_old_tasks_is_no_success_while_its_tasks_crash() {
    let mut incident = Incident::of(&WORLD.replace("replicas = 3", "replicas = 1"));
    incident.deploy("s_api", "3");
    pass(300).await;
    let operator = incident.swarm.at("node-1");
    let choices = operator.run(&["resume", "s"]).await.exit(3).out;
    assert!(choices.contains("its new tasks are not known to stay up"), "{choices}");
    assert!(choices.find("pinnace rollback s_api") < choices.find("pinnace resume s_api --continue"), "{choices}");
    let said = operator.run(&["resume", "s", "--continue", "--ack"]).await;
    assert!(said.code != Some(0) && said.has("crashed") && !said.has("Done"), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn a_login_is_renewed_without_a_restart() {
    let swarm = Swarm::of(&WORLD.replace(r#"image = "r.example:5000/app:1""#, r#"image = "login.example/app:1""#));
    let mut operator = swarm.at("node-1");
    let renew = ["set", "s_api", "--send-credentials"];
    assert!(operator.run(&renew).await.exit(1).err.contains("`docker login login.example`"));

    log_in(&mut operator, &swarm, WRONG_LOGIN);
    assert!(operator.run(&renew).await.exit(1).err.contains("log in again"));

    log_in(&mut operator, &swarm, LOGIN);
    let before = (swarm.tasks(&["s_api"]).await, swarm.spec("s_api").await);
    operator.run(&renew).await.exit(0);
    pass(60).await;
    assert_eq!(before.0.len(), 3);
    assert_eq!((swarm.tasks(&["s_api"]).await, swarm.spec("s_api").await), before);
    let updates: Vec<String> =
        operator.writes().into_iter().filter(|call| call.service().is_some()).map(|call| call.auth).collect();
    assert_eq!(updates, ["spec, sent"]);
}

#[tokio::test(start_paused = true)]
async fn the_remedy_for_an_update_that_fits_no_node_undoes_it() {
    for edit in [
        json!({ "Placement": { "Constraints": ["node.hostname==nowhere"] } }),
        json!({ "Resources": { "Reservations": { "MemoryBytes": 1_u64 << 50 } } }),
    ] {
        let mut incident = Incident::of(WORLD);
        incident.edit_task("s_api", &edit);
        pass(120).await;
        let operator = incident.swarm.at("node-1");
        let why = operator.run(&["why", "s_api", "--json"]).await.exit(1).json();
        assert_eq!(why["services"][0]["remedies"][0]["command"], "pinnace rollback s_api --last-deploy", "{why:#}");
        operator.run(&["rollback", "s_api", "--last-deploy"]).await.exit(0);
        assert_eq!(images(&incident).await, ["1"; 3]);
        operator.run(&["why", "s_api"]).await.exit(0);
    }
}

#[tokio::test(start_paused = true)]
async fn a_login_that_continues_an_update_says_so_and_is_watched() {
    let (incident, operator) = paused_for_a_login().await;
    assert_eq!(diagnosis(&operator, "s_api").await["next"]["command"], "pinnace set s_api --send-credentials");
    insta::assert_snapshot!(operator.run(&["set", "s_api", "--send-credentials"]).await.exit(0).out);
    let tasks = incident.swarm.tasks(&["s_api"]).await;
    assert!(tasks.len() == 3 && tasks.iter().all(|(.., image)| image.starts_with("login.example")), "{tasks:?}");
}

#[tokio::test(start_paused = true)]
async fn the_console_sends_a_login_with_a_key() {
    let (_incident, operator) = paused_for_a_login().await;
    let mut desk = crate::scripts::keys::Desk::open(&operator, (160, 50));
    wait_for_footer(&mut desk, "K send credentials").await;
    desk.press("K");
    desk.wait("the plan", 10, |text| text.contains("your registry credentials are sent") && text.contains("preview"))
        .await;
    desk.press("a");
    desk.wait("the outcome", 600, |text| text.contains("Done.")).await;
    operator.run(&["status"]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn the_hints_about_a_constraint_that_no_node_meets_work() {
    let mut incident = Incident::of(WORLD);
    let operator = incident.swarm.at("node-1");
    let rule = "node.labels.disk==ssd";
    let refused = operator.run(&["set", "s_api", "--constraint-add", rule]).await.exit(1);
    assert!(refused.has("correct the constraint") && !refused.has("--constraint-rm"), "{refused:?}");

    incident.edit_task("s_api", &json!({ "Placement": { "Constraints": [rule] } }));
    pass(60).await;
    assert!(
        operator.run(&["restart", "s_api"]).await.exit(1).has(&format!("`pinnace set s_api --constraint-rm {rule}`"))
    );
    operator.run(&["set", "s_api", "--constraint-rm", rule]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn the_hinted_labels_meet_all_constraints_that_a_plan_adds() {
    let incident = Incident::of(WORLD);
    let operator = incident.swarm.at("node-1");
    let add = |rule| ["set", "s_api", "--constraint-add", "node.labels.disk==ssd", "--constraint-add", rule];
    assert!(!operator.run(&add("node.hostname==nowhere")).await.exit(1).has("node label"));

    let refused = operator.run(&add("Node.Labels.zone==a")).await.exit(1);
    assert!(refused.has("`pinnace node label NODE disk=ssd zone=a`"), "{refused:?}");
    operator.run(&["node", "label", "node-2", "disk=ssd", "zone=a"]).await.exit(0);
    operator.run(&add("Node.Labels.zone==a")).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn a_canary_is_not_blamed_for_an_earlier_crash() {
    let incident = Incident::of(WORLD);
    let operator = incident.swarm.at("node-1");
    operator.run(&["apply", "s_api", "--pin", "3"]).await.exit(1);
    operator.run(&["apply", "s_api", "--pin", "2", "--canary", "1", "--ack"]).await.exit(5);
    let waited = operator.run(&["wait", "s_api"]).await.exit(1);
    assert!(waited.has("held after a canary") && !waited.has("cause"), "{waited:?}");
    assert!(operator.run(&["why", "s_api"]).await.has("`pinnace resume s#2`"));
}

#[tokio::test(start_paused = true)]
async fn a_canary_is_no_failure_and_its_rollback_names_both_images() {
    let incident = Incident::of(WORLD);
    let operator = incident.swarm.at("node-1");
    operator.run(&["apply", "s_api", "--pin", "2", "--canary", "1"]).await.exit(5);
    let waited = operator.run(&["wait", "s_api"]).await.exit(1);
    let undone = operator.run(&["rollback", "s_api"]).await.exit(0);
    insta::assert_snapshot!(waited.out + &waited.err + &undone.out);
}

#[tokio::test(start_paused = true)]
async fn a_new_service_that_ran_until_a_drain_has_not_failed() {
    let mut incident = Incident::of(SHOP);
    incident.create_on_node_3("young");
    pass(5).await;
    incident.set_node_3("drain");
    pass(20).await;
    let said = incident.swarm.at("node-1").run(&["why", "young"]).await.exit(1);
    assert!(said.has("node-3 is drained") && !said.has("the service's spec"), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn the_console_says_what_to_do_about_a_refused_login() {
    let (incident, mut operator) = paused_for_a_login().await;
    let folder = tempfile::tempdir().unwrap();
    let docker_login = |login: &str| {
        let config = json!({ "auths": { "login.example": { "auth": login } } });
        std::fs::write(folder.path().join("config.new"), config.to_string()).unwrap();
        std::fs::rename(folder.path().join("config.new"), folder.path().join("config.json")).unwrap();
    };
    docker_login(WRONG_LOGIN);
    let logins = CredentialStore::read(folder.path());
    operator.given.cluster = with_logins(operator.given.cluster.docker.clone(), dial(&incident.swarm.sim), logins);
    let mut desk = crate::scripts::keys::Desk::open(&operator, (160, 50));
    wait_for_footer(&mut desk, "K send credentials").await;
    desk.press("K");
    desk.wait("the refusal", 10, |text| {
        text.contains("registry credentials of s_api") && text.contains("log in again")
    })
    .await;
    assert!(operator.writes().iter().all(|call| call.service().is_none()));

    docker_login(LOGIN);
    desk.press("esc K");
    desk.wait("the plan", 10, |text| text.contains("your registry credentials are sent") && text.contains("preview"))
        .await;
}

#[tokio::test(start_paused = true)]
async fn an_image_that_worked_again_when_it_was_replaced_has_not_failed() {
    let incident = Incident::of(&WORLD.replace("replicas = 3", "replicas = 1"));
    let operator = incident.swarm.at("node-1");
    operator.run(&["apply", "s_api", "--pin", "2"]).await.exit(0);
    pass(8).await;
    incident.swarm.sim.with(|world| world.crash_tasks("s_api"));
    let result = async || operator.run(&["history", "s_api", "--json"]).await.json()["candidates"][0]["result"].clone();
    pass(1).await;
    assert_eq!(result().await, "failed");
    let crashed = Instant::now();
    while result().await != "running" {
        assert!(crashed.elapsed().as_secs() < 120, "its next task never counts as working");
        pass(1).await;
    }

    operator.run(&["apply", "s_api", "--pin", "1", "--ack"]).await.exit(0);
    let said = operator.run(&["rollback", "s_api", "--dry-run"]).await.exit(0);
    assert!(said.has("app:2") && !said.has("failed here"), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn a_revision_that_worked_again_when_it_was_replaced_has_not_failed() {
    let mut blamed = Vec::new();
    for lived in [0, 5, 10, 15, 25, 40] {
        let incident = Incident::of(&WORLD.replace("replicas = 3", "replicas = 1"));
        let operator = incident.swarm.at("node-1");
        operator.run(&["set", "s_api", "--env-add", "MODE=1", "--settle", "1"]).await.exit(0);
        pass(lived).await;
        incident.swarm.sim.with(|world| world.crash_tasks("s_api"));
        pass(1).await;
        let crashed = Instant::now();
        while operator.run(&["status"]).await.code != Some(0) {
            assert!(crashed.elapsed().as_secs() < 120, "it never runs again");
            pass(1).await;
        }
        operator.run(&["wait", "s_api", "--read-only"]).await.exit(0);
        operator.run(&["set", "s_api", "--env-add", "MODE=2", "--settle", "1", "--ack"]).await.exit(0);
        let said = operator.run(&["rollback", "s_api", "--dry-run"]).await;
        if said.has("failed here") {
            blamed.push(lived);
        }
    }
    assert!(blamed.is_empty(), "{blamed:?}");
}
