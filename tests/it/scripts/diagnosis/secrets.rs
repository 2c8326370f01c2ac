//! Tests that secrets stay out of what commands print and store.

use serde_json::json;
use swarm_sim::{ConfigOrSecret, merge_spec};

use super::logs::CHATTY;
use crate::scripts::*;

const KEY: &str = "3f9a1c0b7e5d4f2a8c6b1d0e9f7a5c3b1d2e4f60";
const COMMIT: &str = "1360f43d7056e5c9b2008a43f2a9c11e7b95c0aa";

/// Returns a swarm whose service `api` keeps logging `line`, and has these further settings.
fn logging(line: &str, settings: &str) -> Swarm {
    let image = format!("[[image]]\nref = '{HUB}/app:logs'\nenv = [{}]\n", json!(format!("SIM_LOGS={line}")));
    Swarm::of(&format!("{CHATTY}{image}[[service]]\nname = 'api'\nimage = '{HUB}/app:logs'\n{settings}\n"))
}

#[tokio::test(start_paused = true)]
async fn a_key_is_masked_if_the_service_has_a_secret_that_pinnace_cannot_read() {
    for has_secret in [true, false] {
        let swarm = logging(&format!("ERROR bad header b'{KEY}' in commit {COMMIT}"), "");
        if has_secret {
            swarm.sim.with(|world| {
                let id = world.create_config(ConfigOrSecret::Secrets, &json!({"Name": "key", "Data": "eA=="})).unwrap();
                let file = json!({"Name": "key", "UID": "0", "GID": "0", "Mode": 292});
                let secrets = json!([{"SecretID": id.to_string(), "SecretName": "key", "File": file}]);
                merge_spec(world, "api", &json!({"TaskTemplate": {"ContainerSpec": {"Secrets": secrets}}})).unwrap();
            });
            tokio::time::sleep(Duration::from_secs(60)).await;
        }
        for command in [&["why", "api"][..], &["why", "api", "--json"], &["report", "api", "--logs"]] {
            let said = swarm.at("node-1").run(command).await;
            assert!(said.out.contains(COMMIT) && said.out.contains(&KEY[..12]) != has_secret, "{said:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_password_is_masked_in_another_encoding() {
    let swarm = logging("ERROR rejected: YXBwOmEmYj1jIGQvZQ== and a%26b%3Dc+d%2Fe", "env = ['DB_PASSWORD=a&b=c d/e']");
    let said = swarm.at("node-1").run(&["why", "api"]).await;
    assert!(said.out.contains("rejected: *** and ***"), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn the_token_in_a_probe_label_stays_out_of_the_plan() {
    let port =
        "spec.EndpointSpec.Ports = [{ Protocol = 'tcp', TargetPort = 80, PublishedPort = 81, PublishMode = 'host' }]";
    let swarm = logging("ready", &format!("{port}\nlabels = {{ 'pinnace.probe' = 'http://:80/health?token=s3same' }}"));
    let operator = swarm.at("node-1");
    for format in ["--verbose", "--json"] {
        let said = operator.run(&["restart", "api", "--dry-run", format]).await.exit(0);
        assert!(said.out.contains("/health?token=***") && !said.out.contains("s3same"), "{said:?}");
        let typed = ["restart", "api", "--probe", "http://:80/up?token=s3same", format];
        let said = operator.run(&typed).await.exit(1);
        assert!(said.out.contains("contains a secret") && !said.out.contains("s3same"), "{said:?}");
    }
    assert!(operator.writes().is_empty());
}
