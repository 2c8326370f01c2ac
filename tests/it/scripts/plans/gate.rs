//! Which stack files `check --stack-file` accepts, and what the command reports about the configuration.

use crate::scripts::databases::{nodes_and_registry, says};
use crate::scripts::{HUB, Operator, Swarm};

fn shop() -> Operator {
    let images = [("1.0", 9), ("1.1", 8), ("1.2", 7), ("hotfix", 6), ("1.3", 5)]
        .map(|(tag, days)| format!("[[image]]\nref = '{HUB}/shop/api:{tag}'\ncreated = '{days}d ago'\n"));
    let service =
        format!("[[service]]\nname = 'shop_api'\nstack = 'shop'\nimage = '{HUB}/shop/api:1.1'\npinned = true");
    Swarm::of(&[nodes_and_registry(1), images.concat(), service].concat()).at("node-1")
}

/// Writes `text` to a file, and returns the option `--NAME=PATH` for that file.
fn option(operator: &Operator, name: &str, text: &str) -> String {
    let path = operator.home().join(name);
    std::fs::write(&path, text).unwrap();
    format!("--{name}={}", path.display())
}

fn file(operator: &Operator, tag: &str) -> String {
    option(operator, "stack-file", &format!("services:\n  api:\n    image: {HUB}/shop/api:{tag}\n"))
}

#[tokio::test(start_paused = true)]
async fn only_a_release_newer_than_the_pin_and_the_last_deploy_passes_unasked() {
    for (pin, stopped) in [("1.2", "1.1"), ("1.0", "1.1"), ("hotfix", "1.2")] {
        let operator = shop();
        operator.run(&["apply", "shop", &format!("--pin=api={HUB}/shop/api:{pin}"), "--ack"]).await.exit(0);
        operator.run(&["check", "shop", &file(&operator, "1.3")]).await.exit(0);
        let file = file(&operator, stopped);
        says(&operator.run(&["check", "shop", &file, "--allow=brings-back"]).await.exit(1), "error undoes-pin");
        says(&operator.run(&["check", "shop", &file, "--allow=undoes-pin"]).await.exit(0), "warning undoes-pin");
    }
}

#[tokio::test(start_paused = true)]
async fn a_slip_in_the_name_of_the_stack_does_not_pass() {
    let operator = shop();
    let file = file(&operator, "1.1");
    for (name, exit) in [("", 2), ("stack/", 2), ("$STACK", 2), ("shpo", 1), ("stack/shop2", 1), ("staging", 0)] {
        operator.run(&["check", name, &file]).await.exit(exit);
    }
    operator.run(&["check", "shop2", &file, "--allow=similar-stack"]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn a_rule_of_trust_is_never_lost_in_silence() {
    let operator = shop();
    let config = |head: &str, end: &str| {
        option(&operator, "config", &format!("{head}\nrepositories = ['{HUB}/shop{end}']\nkey = 'k'\n"))
    };
    let good = file(&operator, "1.2");
    for head in ["", "[[signatures]]", "[[policy.rules]]", "[bases]", "[manifest]", "[[accent]]"] {
        says(&operator.run(&[&config(head, "/*"), "check", "shop", &good]).await.exit(1), "may hide a trust rule");
    }
    let idle = config("[[trust]]", "");
    let said = operator.run(&[&idle, "check", "shop", &good]).await.exit(0);
    says(&said, "matches no image");
    says(&said, "covered 0 of 1 image");
    says(
        &operator.run(&[&idle, "plan", "shop", &format!("--pin=api={HUB}/shop/api:1.2")]).await,
        "signature is not checked",
    );
    let rule = config("[[trust]]", "/*");
    assert_eq!(operator.run(&[&rule, "check", "shop", &good, "--json"]).await.exit(1).json()["trust"][0]["images"], 1);
    operator.run(&[&rule, "check", "shop", &good, "--allow=not-signed"]).await.exit(2);
    for stack in ["shop", "new"] {
        says(
            &operator.run(&[&rule, "check", stack, &file(&operator, "9"), "--allow=image-not-found"]).await.exit(1),
            "error not-signed",
        );
    }
}

#[tokio::test(start_paused = true)]
async fn each_command_warns_once_of_a_mistake_in_the_configuration() {
    let operator = shop();
    let config = option(&operator, "config", "setle_seconds = 1\n");
    for verb in ["status", "check", "history", "outdated", "restart"] {
        let said = operator.run(&[&config, verb, "shop"]).await;
        assert_eq!(said.err.matches("setle_seconds").count(), 1, "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_spec_that_would_be_ignored_is_refused() {
    let pin = format!("--pin=api={HUB}/shop/api:1.2");
    says(&shop().run(&["apply", "shop", &pin, "--spec=db.json", "--ack"]).await.exit(1), "`--spec` only applies to");
}

#[tokio::test(start_paused = true)]
async fn a_release_that_went_back_for_a_fault_of_its_node_passes() {
    let operator = shop();
    crate::scripts::rollouts::node(&operator.wire.swarm, "node-1", "full");
    let pin = format!("--pin=api={HUB}/shop/api:1.3");
    says(
        &operator.run(&["apply", "shop", &pin, "--start-first", "--ack"]).await.exit(1),
        "free disk space on the node",
    );
    let said = operator.run(&["check", "shop", &file(&operator, "1.3")]).await.exit(0);
    assert!(!said.has("failed-here"), "{said:?}");
}
