//! A plan's notes must be true of the whole plan, and the same in every view.

use serde_json::Value;

use super::*;

async fn plan(terminal: &Terminal, line: &str, view: &[&str]) -> crate::lab::Said {
    terminal.operator.run(&[&line.split(' ').collect::<Vec<_>>(), &["--dry-run"][..], view].concat()).await
}

fn codes(plan: &Value) -> Vec<&str> {
    plan["units"][0]["note_codes"].as_array().unwrap().iter().map(|code| code.as_str().unwrap()).collect()
}

#[tokio::test(start_paused = true)]
async fn each_brief_note_is_in_the_full_plan_and_in_json() {
    let terminal = Terminal::after_bad_deploy();
    let good = backend(4);
    let mut seen = 0;
    for line in [
        &*format!(
            "apply commerce-prod --pin scheduler={good} --pin worker-notifications-sms={good} --pin checkout-api={good}"
        ),
        &format!("apply worker-notifications-sms --pin {good} --canary 1 --start-first"),
        &format!("apply postgres --pin {HUB}/library/postgres:17.2-bookworm --allow major-jump"),
        "rollback checkout-api --all-at-once",
        "restart commerce-prod",
        "set scheduler --env-add BATCH=20",
        "scale docs=0",
        "node drain prod-swarm-manager-02 prod-swarm-worker-01",
        "node pause prod-swarm-worker-01",
    ] {
        let brief = plan(&terminal, line, &[]).await;
        let full = plan(&terminal, line, &["--verbose"]).await;
        let json = plan(&terminal, line, &["--json"]).await.json();
        for unit in json["units"].as_array().unwrap().iter().filter(|unit| unit["action"] != "none") {
            let notes = unit["notes"].as_array().unwrap();
            for (at, note) in notes.iter().map(|note| note.as_str().unwrap()).enumerate() {
                assert!(unit["note_codes"][at].is_string() && full.out.contains(note), "{line}: {note}\n{full:?}");
                assert!(unit["note_ranks"][at] != "risk" || brief.out.contains(note), "{line}: {note}\n{brief:?}");
            }
        }
        for risk in brief.out.lines().filter_map(|row| row.strip_prefix("  ! ")) {
            let mut notes = json["units"].as_array().unwrap().iter().flat_map(|unit| unit["notes"].as_array().unwrap());
            assert!(
                notes.any(|note| risk.ends_with(note.as_str().unwrap())) && full.out.contains(risk),
                "{line}: {risk}"
            );
            seen += 1;
        }
    }
    assert!(seen >= 5, "only {seen} risks were shown");
}

#[tokio::test(start_paused = true)]
async fn an_outage_is_announced_only_if_it_comes() {
    let all_at_once = scenario().replace("replicas = 2\n", "replicas = 2\nspec.UpdateConfig.Parallelism = 0\n");
    let terminal = Terminal::on(&all_at_once);
    let update = format!("apply checkout-api --pin {}", backend(4));
    assert!(codes(&plan(&terminal, &update, &["--json"]).await.json()).contains(&"outage"));
    assert!(!codes(&plan(&terminal, &update, &["--json", "--canary=1"]).await.json()).contains(&"outage"));

    // A crash loop occasionally has a running task, but its rollback must still not be noted as an outage.
    let change = format!(
        "[[change]]\nat = '4m ago'\nservice = '{STACK}_scheduler'\nimage = '{}'\npinned = true\n",
        backend(BUILDS)
    );
    let terminal = Terminal::on(&(scenario() + &change));
    let mut ran = 0;
    for _ in 0..10 {
        ran += terminal.operator.run(&["status", "scheduler", "--json"]).await.json()["services"][0]["running"]
            .as_u64()
            .unwrap();
        assert!(!codes(&plan(&terminal, "rollback scheduler", &["--json"]).await.json()).contains(&"outage"));
        pass(1).await;
    }
    assert!(ran > 0);
}
