//! The output of the commands that only read.

use super::*;

#[tokio::test(start_paused = true)]
async fn status() {
    let mut terminal = Terminal::after_bad_deploy();
    terminal.run("status", 1).await;
    terminal.pipe("status", 1).await;
    terminal.prepare("rollback checkout-api").await;
    terminal.prepare("node drain prod-swarm-worker-02 --ack").await;
    terminal.run("status", 0).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn why() {
    let mut terminal = Terminal::after_bad_deploy();
    terminal.run("why checkout-api", 1).await;
    terminal.run("why scheduler", 0).await;
    terminal.run("why prod-swarm-worker-01", 0).await;
    terminal.run("why chekout-api", 2).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn tasks_and_logs() {
    let mut terminal = Terminal::after_bad_deploy();
    terminal.run("tasks checkout-api", 0).await;
    terminal.pipe("logs checkout-api --tail 3", 0).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn history_and_events() {
    let mut terminal = Terminal::after_bad_deploy();
    terminal.run("history checkout-api", 0).await;
    terminal.prepare("rollback checkout-api --reason typo").await;
    terminal.run("history", 0).await;
    terminal.run("events", 0).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn outdated_and_where() {
    let mut terminal = Terminal::calm();
    let build = short_commit(3);
    terminal.run("outdated", 0).await;
    terminal.run(&format!("where backend:{build}"), 0).await;
    terminal.pipe("keep", 0).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn refresh() {
    let more = [("search", "exit-after:2:1", ""), ("mail", "sleep", "'pinnace.min-age' = '3d'"), ("proxy", "sleep", "")].map(|(name, behaviour, labels)| {
        let image = format!("{}/example-labs/commerce/{name}", crate::scripts::HUB);
        format!(
            "[[image]]\nref = '{image}:5.2.0'\ncreated = '30d ago'\n[[image]]\nref = '{image}:5.2.1'\ncreated = '1d ago'\nbehaviour = '{behaviour}'\n\
             [[service]]\nname = 'edge_{name}'\nstack = 'edge'\nimage = '{image}:5.2.0'\npinned = true\nreplicas = 2\nlabels = {{ {labels} }}\n"
        )
    });
    let mut terminal = Terminal::on(&(super::scenario() + &more.concat()));
    terminal.run("refresh", 1).await;
    terminal.pipe("refresh edge", 0).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn inspect() {
    let mut terminal = Terminal::calm();
    let build = short_commit(3);
    terminal.run(&format!("inspect backend:{build}"), 0).await;
    terminal.run(&format!("inspect {HUB}/library/postgres --tags"), 0).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn pins_and_checks() {
    let mut terminal = Terminal::calm();
    let good = short_commit(4);
    terminal.prepare(&format!("apply scheduler --pin {good}")).await;
    terminal.run("pins commerce-prod", 0).await;
    terminal.run("check commerce-prod", 0).await;
    terminal.run(&format!("check commerce-prod --pin docs={HUB}/example-labs/commerce/docs:lastest"), 1).await;
    terminal.run("journal check", 0).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn plan() {
    let mut terminal = Terminal::calm();
    terminal.run("plan commerce-prod --update patch", 0).await;
    terminal.run("plan commerce-prod --update patch --verbose", 0).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn report() {
    let mut terminal = Terminal::after_bad_deploy();
    terminal.pipe("report", 0).await;
    insta::assert_snapshot!(terminal.shown);
}

#[tokio::test(start_paused = true)]
async fn the_json_of_status_has_the_ports() {
    let status = Terminal::calm().operator.run(&["status", "storefront-web", "--json"]).await.exit(0).json();
    let ports: Vec<_> = status["services"][0]["ports"]
        .as_array()
        .unwrap()
        .iter()
        .map(|port| (port["published"].as_u64(), port["target"].as_u64()))
        .collect();
    assert_eq!(ports, [(Some(443), Some(8443)), (Some(9100), Some(9100))]);
}

#[tokio::test(start_paused = true)]
async fn a_short_name_means_what_the_full_one_does() {
    let terminal = Terminal::after_bad_deploy();
    for verb in [
        &["status"][..],
        &["why"],
        &["history"],
        &["tasks"],
        &["pins"],
        &["outdated"],
        &["rollback", "--dry-run"],
        &["restart", "--dry-run"],
    ] {
        for member in ["checkout-api", "scheduler"] {
            let short = terminal.operator.run(&[verb, &[member]].concat()).await;
            let full = terminal.operator.run(&[verb, &[&*format!("{STACK}_{member}")]].concat()).await;
            assert_eq!((short.code, &short.out), (full.code, &full.out), "{verb:?} {member}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn each_printed_form_of_an_image_is_taken_as_input() {
    let terminal = Terminal::calm();
    terminal.prepare(&format!("apply scheduler --pin {}", backend(4))).await;
    let build = short_commit(3);
    let (_, pinned) = terminal.swarm.image_at(&backend(3));
    let digest = &pinned.split_once("sha256:").unwrap().1[..8];
    for form in [
        build.clone(),
        format!("backend:{build}"),
        format!("{build}@{}", &digest[..4]),
        format!("backend:{build}@{digest}"),
        format!("{}@{digest}", backend(3)),
    ] {
        for command in [&["rollback", "scheduler", "--dry-run", "--to"][..], &["plan", "scheduler", "--pin"]] {
            let plan = terminal.operator.run(&[command, &[&*form, "--json"]].concat()).await.exit(0).json();
            assert_eq!(plan["units"][0]["to"]["image"], pinned, "{command:?} {form}");
        }
        assert!(terminal.operator.run(&["inspect", &form]).await.exit(0).has(digest), "{form}");
        assert!(terminal.operator.run(&["where", &form]).await.has("commerce-prod_checkout-api"), "{form}");
    }
}
