//! How commands and screens show the parts of a spec that a rollback restores, and how an operator chooses among the
//! parts.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use pinnace_core::plan::VERSION;
use serde_json::json;
use swarm_sim::ConfigOrSecret;

use crate::scripts::keys::Desk;
use crate::scripts::rollouts::{desk_at, meddle};
use crate::scripts::*;

const SIZES: [(u16, u16); 2] = [(80, 24), (120, 40)];
const BROKEN: &str = "SIM_BEHAVIOUR=exit:1";

/// Returns a swarm whose services `site_web` and `site_api` have run `app:1.0.0` long enough for the image to count as
/// proven.
fn site() -> (Swarm, Operator) {
    let mut text = format!("settled = 400.0\n[[registry]]\nname = '{HUB}'\ninsecure = true\n");
    text.extend((1..=3).map(|node| format!("[[node]]\nname = 'node-{node}'\nmanager = true\n")));
    text.extend(["1.0.0", "1.1.0", "1.2.0"].map(|tag| format!("[[image]]\nref = '{HUB}/app:{tag}'\n")));
    text.extend(["web", "api"].map(|name| {
        format!(
            "[[service]]\nname = 'site_{name}'\nimage = '{HUB}/app:1.0.0'\npinned = true\nreplicas = 3\n\
             labels = {{ 'com.docker.stack.namespace' = 'site' }}\n\
             [service.spec.TaskTemplate.ContainerSpec]\nEnv = ['MODE=first-value']\n\
             [service.spec.UpdateConfig]\nParallelism = 0\nFailureAction = 'continue'\n"
        )
    }));
    let swarm = Swarm::of(&text);
    let operator = swarm.at("node-1");
    (swarm, operator)
}

/// Deploys a tag and environment variables from outside pinnace, then lets `seconds` pass.
async fn deploy(swarm: &Swarm, service: &str, tag: &str, environment: &[&str], seconds: u64) {
    let image = swarm.image(&format!("app:{tag}")).1;
    meddle(swarm, service, |spec| {
        let container = &mut spec["TaskTemplate"]["ContainerSpec"];
        (container["Image"], container["Env"]) = (json!(image), json!(environment));
    });
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

/// Returns the `site` swarm after a deploy of `tag` and two environment variables, one of which makes `site_web` crash.
async fn broken(tag: &str) -> (Swarm, Operator) {
    let (swarm, operator) = site();
    deploy(&swarm, "site_web", tag, &["MODE=second-value", BROKEN], 12).await;
    (swarm, operator)
}

/// Returns true if a line of `text` contains `words`, treating any run of spaces as one.
fn has_row(text: &str, words: &str) -> bool {
    text.lines().any(|line| line.split_whitespace().collect::<Vec<_>>().join(" ").contains(words))
}

async fn row(desk: &mut Desk, words: &str) {
    desk.wait(words, 90, |text| has_row(text, words)).await;
    println!("{}", desk.text());
}

async fn desk_on(operator: &Operator, size: (u16, u16), filter: &str) -> Desk {
    let mut desk = Desk::open(operator, size);
    desk_at(&mut desk, filter).await;
    desk
}

#[tokio::test(start_paused = true)]
async fn the_printed_plan_has_its_time_and_a_line_for_each_part() {
    let (swarm, operator) = broken("1.0.0").await;
    let plan = async |flags: &[&str]| operator.run(&[&["rollback", "site_web", "--dry-run"], flags].concat()).await;
    let out = plan(&["--settle", "0"]).await.exit(0).out;
    println!("{out}");
    assert!(has_row(&out, "environment MODE restored") && !out.contains("--without"), "{out}");
    let full = plan(&["--verbose"]).await.exit(0).out;
    assert!(has_row(&full, "environment MODE restored (unless --without environment.MODE)"), "{full}");
    assert!(has_row(&out, "to the earlier settings") && !out.contains("-value"), "{out}");
    let time = |out: &str| out.lines().next().unwrap().split_once(" · about ").unwrap().1.to_owned();
    assert_ne!(time(&out), time(&plan(&["--settle", "600"]).await.out));

    let flags = ["--without", "environment.MODE", "--with", "all"];
    let out = plan(&flags).await.exit(0).out;
    assert!(has_row(&out, "environment MODE stays (unless --with environment.MODE)"), "{out}");
    assert!(plan(&["--with", "nosuch"]).await.exit(1).out.contains("choose from: environment.MODE"));
    plan(&["--image-only", "--with", "all"]).await.exit(2);
    operator.run(&[&["rollback", "site_web", "--ack", "--settle", "0"], &flags[..]].concat()).await.exit(0);
    let spec = swarm.spec("site_web").await;
    assert!(spec.contains("second-value") && !spec.contains(BROKEN), "{spec}");
    let out = operator.run(&["history", "site"]).await.out;
    assert!(out.contains("web: rollback to the earlier environment SIM_BEHAVIOUR"), "{out}");
    let out = operator.run(&["history", "site", "--verbose"]).await.out;
    assert!(has_row(&out, "site_web: restores environment SIM_BEHAVIOUR"), "{out}");
}

#[tokio::test(start_paused = true)]
async fn the_image_alone_leaves_the_other_parts_and_says_so() {
    let (_swarm, operator) = broken("1.1.0").await;
    let out = operator.run(&["rollback", "site_web", "--dry-run", "--image-only"]).await.out;
    assert!(has_row(&out, "image app 1.1.0 → 1.0.0") && has_row(&out, "environment MODE stays"), "{out}");
}

#[tokio::test(start_paused = true)]
async fn the_history_lists_revisions_by_ids_that_a_rollback_takes() {
    let (swarm, operator) = broken("1.0.0").await;
    let history = operator.run(&["history", "site_web", "--json"]).await.exit(0).json();
    assert_eq!(history["candidates"].as_array().unwrap().iter().filter(|one| one["now"] == true).count(), 1);
    let [present, good] = history["revisions"].as_array().unwrap().as_slice() else { panic!("{history:#}") };
    assert_eq!([&present["result"], &good["result"]], ["failed", "ran"]);
    assert_eq!(present["difference"], "environment MODE, SIM_BEHAVIOUR");
    let (id, out) = (good["id"].as_str().unwrap(), operator.run(&["history", "site_web"]).await.out);
    println!("{out}");
    assert!(out.contains(id) && !out.contains("-value"), "{out}");
    operator.run(&["rollback", "site_web", "--to", id, "--settle", "0"]).await.exit(0);
    assert!(swarm.spec("site_web").await.contains("first-value"));
}

#[tokio::test(start_paused = true)]
async fn an_image_without_a_copy_is_listed_as_such_and_can_be_restored() {
    let (swarm, operator) = site();
    operator.run(&["releases", "disable", "--ack"]).await.exit(0);
    operator.run(&["apply", "site", "--pin", &format!("web={HUB}/app:1.1.0"), "--ack", "--settle", "0"]).await.exit(0);
    for round in 0..6 {
        deploy(&swarm, "site_web", "1.1.0", &[&format!("MODE={round}")], 60).await;
    }
    let out = operator.run(&["history", "site_web"]).await.out;
    assert!(out.lines().any(|line| line.contains("app:1.0.0") && line.ends_with("settings no longer known")), "{out}");
    operator.run(&["rollback", "site_web", "--to", "1.0.0", "--ack", "--settle", "0"]).await.exit(0);
    let spec = swarm.spec("site_web").await;
    assert!(spec.contains("app:1.0.0") && spec.contains("MODE=5"), "{spec}");
}

#[tokio::test(start_paused = true)]
async fn the_list_plans_the_revision_under_the_cursor() {
    for size in SIZES {
        let (_swarm, operator) = broken("1.0.0").await;
        let mut desk = desk_on(&operator, size, "site_web").await;
        desk.press("B");
        row(&mut desk, "failing environment MODE").await;
        desk.press("enter");
        row(&mut desk, "[x] environment SIM_BEHAVIOUR").await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_footer_names_the_parts_and_space_leaves_one_out() {
    for size in SIZES {
        let (swarm, operator) = broken("1.0.0").await;
        let mut desk = desk_on(&operator, size, "site_web").await;
        desk.wait("the target", 10, |text| text.contains("R roll back MODE")).await;
        println!("{}", desk.text());
        desk.press("R");
        row(&mut desk, "preview").await;
        assert!(has_row(&desk.text(), "preview · about") && has_row(&desk.text(), "[x] environment MODE"));
        desk.press("down");
        row(&mut desk, "space toggle").await;
        desk.press("space space space");
        row(&mut desk, "[ ] environment MODE stays").await;
        desk.press("w a");
        row(&mut desk, "Done.").await;
        assert!(has_row(&desk.text(), "[x] environment SIM_BEHAVIOUR"));
        assert!(!["redeploy", "restarts with"].iter().any(|words| desk.text().contains(words)), "{}", desk.text());
        let spec = swarm.spec("site_web").await;
        assert!(spec.contains("second-value") && !spec.contains(BROKEN), "{spec}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_footer_names_the_image_too() {
    let (_swarm, operator) = broken("1.1.0").await;
    for (size, label) in [(SIZES[0], "R roll back to 1.0.0"), ((200, 40), "ago), and undo MODE, SIM_BEHAVIOUR.")] {
        row(&mut desk_on(&operator, size, "site_web").await, label).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_healthy_service_is_offered_its_last_deploy_by_parts() {
    let (swarm, operator) = site();
    deploy(&swarm, "site_web", "1.0.0", &["MODE=second-value"], 400).await;
    let mut desk = desk_on(&operator, SIZES[0], "site_web").await;
    row(&mut desk, "R roll back MODE").await;
    desk.press("R");
    row(&mut desk, "[x] environment MODE").await;
    desk.press("j space");
    row(&mut desk, "[ ] environment MODE stays").await;
    desk.press("v");
    row(&mut desk, "earlier (shown on the screen only)").await;
    assert!(!format!("{:?}", desk.state()).contains("-value"));
    desk.press("esc");
    row(&mut desk, "* restore all").await;
    desk.press("*");
    row(&mut desk, "[x] environment MODE").await;
    desk.press("space");
    row(&mut desk, "[ ] environment MODE stays").await;
    desk.press("space");
    row(&mut desk, "[x] environment MODE").await;
    row(&mut desk, "preview").await;
    desk.press("a");
    row(&mut desk, "Done.").await;
    assert!(swarm.spec("site_web").await.contains("first-value"));
}

#[tokio::test(start_paused = true)]
async fn one_key_adds_the_rest_of_the_deploy_and_one_replaces_all_at_once() {
    let (swarm, operator) = broken("1.0.0").await;
    deploy(&swarm, "site_api", "1.0.0", &["MODE=second-value"], 8).await;
    let flags = ["rollback", "site", "--dry-run", "--whole-deploy", "--all-at-once", "--json"];
    let units = operator.run(&flags).await.exit(0).json()["units"].take();
    assert!(units.as_array().unwrap().len() == 2 && units.to_string().contains("all_at_once"), "{units:#}");

    let mut desk = desk_on(&operator, SIZES[0], "site_web").await;
    desk.press("up R");
    row(&mut desk, "A whole deploy").await;
    // Choose a part in a second service, then remove that service from the plan. The leftover choice must not block the
    // plan.
    desk.press("A");
    row(&mut desk, "2 services").await;
    row(&mut desk, "preview").await;
    for down in ["g g down", "g g down down down down"] {
        desk.press(&format!("{down} space"));
    }
    desk.press("A");
    row(&mut desk, "Roll back site_web").await;
    row(&mut desk, "preview").await;
    assert!(!desk.text().contains("no setting with that name"));

    desk.press("esc R");
    row(&mut desk, "A whole deploy").await;
    desk.press("A F");
    row(&mut desk, "Options: all at once, whole deploy").await;
    desk.press("a");
    row(&mut desk, "Done.").await;
    assert!(swarm.specs(&["site_web", "site_api"]).await.iter().all(|spec| spec.contains("first-value")));
}

/// Runs a command, kills it after its first service update, and returns the id of the unfinished change.
async fn killed(swarm: &Swarm, args: &[&str]) -> String {
    let kill = |call: &Call, when| if call.service().is_some() && when == When::After { Act::Kill } else { Act::Pass };
    assert_eq!(swarm.behind("node-1", kill).run(args).await.code, None);
    let history = swarm.at("node-2").run(&["history", "--json"]).await.json();
    history["changes"][0]["id"].as_str().unwrap().to_owned()
}

#[tokio::test(start_paused = true)]
async fn the_choices_of_an_unfinished_rollback_name_its_parts() {
    let (swarm, operator) = broken("1.0.0").await;
    let change = killed(&swarm, &["rollback", "site_web", "--settle", "0"]).await;
    let out = operator.run(&["resume", &change]).await.exit(3).out;
    for words in ["to the earlier environment MODE", "to the replaced environment MODE, SIM_BEHAVIOUR (was failing)"] {
        assert!(out.contains(words) && !out.contains("restart"), "{out}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_change_of_a_newer_format_is_refused_and_never_pruned() {
    let (swarm, operator) = broken("1.0.0").await;
    let change = killed(&swarm, &["rollback", "site_web", "--settle", "0"]).await;
    let stored = async || {
        let all: Vec<Value> = serde_json::from_str(&swarm.ask("node-2", Method::GET, "/configs", &[]).await.1).unwrap();
        let specs = all.into_iter().map(|mut config| config["Spec"].take());
        specs.filter(|spec| spec.to_string().contains(change.as_str())).collect::<Vec<_>>()
    };
    for mut spec in stored().await {
        spec["Labels"]["pinnace.v"] = json!((VERSION + 1).to_string());
        let data = STANDARD.decode(spec["Data"].as_str().unwrap()).unwrap();
        if let Some(mut record) = serde_json::from_slice::<Value>(&data).ok().filter(|data| data["plan"].is_object()) {
            (record["v"], record["plan"]["units"][0]) = (json!(VERSION + 1), json!({ "kind": "gate" }));
            spec["Data"] = json!(STANDARD.encode(record.to_string()));
        }
        swarm.sim.with(|world| {
            world.remove_config(ConfigOrSecret::Configs, spec["Name"].as_str().unwrap()).unwrap();
            world.create_config(ConfigOrSecret::Configs, &spec).unwrap();
        });
    }
    let newer = stored().await;
    for choice in [&[][..], &["--continue"], &["--keep"]] {
        let said = operator.run(&[&["resume", &change], choice].concat()).await;
        assert!(said.code != Some(0) && said.err.contains("newer") && !said.out.contains("--continue"), "{said:?}");
    }
    let mut desk = desk_on(&operator, SIZES[0], "site_web").await;
    row(&mut desk, "newer pinnace").await;
    desk.press("R C R K");
    operator.run(&["journal", "repair", "--yes"]).await;
    assert!(operator.writes().is_empty() && newer.len() >= 2 && stored().await == newer);
}

#[tokio::test(start_paused = true)]
async fn the_phases_of_a_step_that_is_taken_back_fit_80_columns() {
    let (_swarm, operator) = broken("1.0.0").await;
    let mut desk = Desk::configured(&operator.given, SIZES[0], "settle_seconds = 30\n");
    desk_at(&mut desk, "site_api").await;
    desk.press("d");
    row(&mut desk, "preview").await;
    desk.press("w a");
    row(&mut desk, "◐ restarting").await;
    desk.press("R");
    let is_whole = |line: &str| line.contains("▌      ◐  api") && line.contains("rolling back") && !line.contains('…');
    desk.wait("the last phase", 90, |text| text.lines().any(is_whole)).await;
}

#[tokio::test(start_paused = true)]
async fn undoing_a_change_names_the_later_one_that_goes_back_with_it() {
    let (_swarm, operator) = site();
    let plan = async |change: &str| operator.run(&["rollback", change, "--dry-run"]).await.exit(0);
    operator.run(&["set", "site_web", "--env-add", "MODE=second-value", "--ack"]).await.exit(0);
    assert!(!plan("site#1").await.has("came later"));

    operator.run(&["set", "site_web", "--env-add", "POOL=20", "--ack"]).await.exit(0);
    let said = plan("site#1").await;
    assert!(said.has("POOL removed") && said.has("also undoes site#2, which came later"), "{said:?}");
    assert!(!plan("site#2").await.has("came later"));
    let kept = operator.run(&["rollback", "site#1", "--without", "environment.POOL", "--dry-run"]).await.exit(0);
    assert!(kept.has("POOL stays") && !kept.has("came later"), "{kept:?}");

    operator.run(&["rollback", "site#2"]).await.exit(0);
    assert!(!plan("site#1").await.has("came later"));
}

#[tokio::test(start_paused = true)]
async fn a_revision_differs_from_the_one_that_it_replaced() {
    let (swarm, operator) = site();
    for tag in ["1.0.0", "1.1.0", "1.0.0"] {
        deploy(&swarm, "site_web", tag, &["MODE=second-value"], 60).await;
    }
    let history = operator.run(&["history", "site_web", "--json"]).await.json();
    let mut differences: Vec<_> =
        history["revisions"].as_array().unwrap().iter().map(|row| row["difference"].as_str()).collect();
    differences.sort_unstable();
    assert_eq!(differences, [None, Some("image 1.0.0 → 1.1.0"), Some("image 1.1.0 → 1.0.0")], "{history:#}");
    assert!(operator.run(&["history", "site_web"]).await.has("differs in MODE"));
}
