//! Tests of images that need registry credentials, and of tags that Docker cannot look up.

use pinnace_engine::credentials::CredentialStore;

use super::*;
use crate::scripts::{dial, with_logins};

const WORLD: &str = r#"
network = ["net"]
node = [{ name = "node-1", manager = true }, { name = "node-2", manager = true }, { name = "node-3", manager = true }]
registry = [
    { name = "r.example:5000", insecure = true },
    { name = "open.example" },
    { name = "login.example", user = "ops", password = "secret" },
]
image = [
    { ref = "r.example:5000/app:1" },
    { ref = "r.example:5000/app:latest" },
    { ref = "open.example/app:1" },
    { ref = "open.example/app:bad", behaviour = "exit:1" },
    { ref = "login.example/app:1" },
    { ref = "login.example/app:2", salt = "new", also = ["latest"] },
]
service = [
    { name = "s_public", stack = "s", image = "r.example:5000/app:1", pinned = true },
    { name = "s_private", stack = "s", image = "login.example/app:1", pinned = true },
]
"#;

/// Returns an operator who has credentials for a private and a public registry.
fn logged_in(swarm: &Swarm) -> Operator {
    let login = json!({ "auth": "b3BzOnNlY3JldA==" });
    let config = json!({ "auths": { "login.example": login, "open.example": login } }).to_string();
    let mut operator = swarm.at("node-1");
    let docker = operator.given.cluster.docker.clone();
    operator.given.cluster = with_logins(docker, dial(&swarm.sim), CredentialStore::new(None, Some(&config)));
    operator
}

#[tokio::test(start_paused = true)]
async fn a_change_of_registry_sends_credentials_only_for_a_private_image() {
    for (service, image, options, expected) in [
        ("s_public", "open.example/app:1", &[][..], "stored"),
        ("s_public", "open.example/app:1", &["--send-credentials"], "operator"),
        ("s_public", "login.example/app:1", &[], "operator"),
        ("s_private", "open.example/app:1", &[], "none"),
        ("s_private", "open.example/app:1", &["--keep-credentials"], "stored"),
    ] {
        let update = [&["update", service, "--image", image, "--ack", "--json"], options].concat();
        let said = logged_in(&Swarm::of(WORLD)).run(&update).await.exit(0).json();
        let step = &said["plan"]["units"][0];
        let found = if step["drops_credentials"] == true { "none" } else { step["credentials"].as_str().unwrap() };
        assert_eq!(found, expected, "{update:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_failed_move_to_a_public_image_restores_the_credentials() {
    let operator = logged_in(&Swarm::of(WORLD));
    operator.run(&["update", "s_private", "--image", "open.example/app:bad", "--ack"]).await.exit(1);
    let updates: Vec<Call> = operator.writes().into_iter().filter(|call| call.service().is_some()).collect();
    assert!(updates[0].auth.ends_with("sent"), "{updates:?}");
    assert!(updates.iter().any(|call| call.auth == "previous-spec"), "{updates:?}");
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_logged_in_operator_deploys_the_new_build_without_sending_credentials() {
    let swarm = Swarm::of(WORLD);
    let (old, new) = (digest(&swarm, "1"), digest(&swarm, "2"));
    meddle(&swarm, "s_private", |spec| {
        spec["Labels"]["com.docker.stack.image"] = json!("login.example/app:latest");
        spec["TaskTemplate"]["ContainerSpec"]["Image"] = json!(format!("login.example/app:latest@{old}"));
    });
    pass(400).await;
    let operator = logged_in(&swarm);
    let file = stack_file(operator.home(), &json!({ "private": { "image": "login.example/app:latest" } }));
    run(&operator, &["deploy", "s", "-c", file.to_str().unwrap()]).await.exit(0);
    assert!(swarm.tasks(&["s_private"]).await[0].2.ends_with(&new));
    assert!(operator.writes().iter().all(|call| !call.auth.ends_with("sent")));
}

/// Returns the digest of a tag in the private registry.
fn digest(swarm: &Swarm, tag: &str) -> String {
    let named = swarm_sim::reference(&format!("login.example/app:{tag}")).unwrap();
    let login = "eyJ1c2VybmFtZSI6Im9wcyIsInBhc3N3b3JkIjoic2VjcmV0In0=";
    swarm.sim.with(|world| world.look(&named, Some(login)).ok().map(|found| found.digest.to_string())).unwrap()
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_moving_tag_without_a_digest_stops_a_deploy_that_cannot_look_it_up() {
    let swarm = Swarm::of(WORLD);
    let file = json!({ "api": server("latest", &[]) });
    deploy(&swarm.at("node-1"), &file, &["--resolve-image", "never"]).await.exit(0);
    let denied = swarm.filtered("node-1", |call| call.path.contains("/distribution/").then_some((401, "no")));
    says(&deploy(&denied, &file, &[]).await.exit(3), &["warning not-resolved", "may have a new build"]);
    deploy(&denied, &file, &["--resolve-image", "changed"]).await.exit(0);
}
