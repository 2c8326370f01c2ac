//! pinnace accepts as input the names, images, times and suggested commands that it prints.

use std::path::Path;
use std::time::Duration;

use super::machine::{Ended, Machine};
use crate::support::terminal::Terminal;

#[test]
fn a_service_stands_for_itself_alone_by_any_of_its_names() {
    let machine = Machine::start();
    let id = machine.sim.with(|world| world.find_service("shop_a").unwrap().id.clone());
    for name in ["shop_a", "SHOP_A", "shop/a", "service/shop_a", "Stack/Shop/A", &id, &id[..12]] {
        let shown = machine.json(&format!("pinnace status {name} --json"));
        assert_eq!(
            shown["services"].as_array().unwrap().iter().map(|one| &one["name"]).collect::<Vec<_>>(),
            ["shop_a"],
            "{name}"
        );
    }
    machine.says("pinnace plan shop_a --pin b=$A:2", 2, "`b` matches services outside shop_a");
    machine.says("pinnace plan shop_a --pins - </dev/null", 2, "specify stack/shop instead of the service");
    machine.says("pinnace check shop_a --pin $A:nosuch", 1, "image-not-found");
    machine.says(&format!("pinnace apply shop --pin A=$A:2 --pin {id}=$A:2 --pin b=$A:3 --settle 0s"), 0, "Done in");
    machine.says("pinnace apply shop_b --pin $A:2 --settle 0 --stuck 2m --ack", 0, "Update shop_b to");
    for verb in ["pins", "pins --permanent"] {
        let ended = machine.says(&format!("pinnace {verb} shop_b"), 0, "app:2");
        assert_eq!(ended.out.matches("app:2").count(), 1, "{ended:#?}");
    }
    machine.says("pinnace apply shop_b --unpin . --settle 0 --ack", 0, "Done in");
    assert_eq!(machine.json("pinnace pins shop --json")["pins"].as_array().unwrap().len(), 1);
    machine.says("pinnace node pause M1 --dry-run", 0, "m1");
}

#[test]
fn an_image_is_taken_as_it_is_printed() {
    let machine = Machine::start();
    let first = machine.image_of("shop_a");
    let digest = first.split_once("sha256:").unwrap().1;
    let printed = format!("{}:1@{}", machine.app, &digest[..8]);
    machine.says("pinnace apply shop_a --pin $A:2 --settle 0", 0, "Done in");
    machine.says("pinnace history shop_a", 0, &printed);
    for form in [printed.clone(), format!("1@{}", &digest[..4]), format!("@{}", &digest[..8])] {
        assert_eq!(
            machine.json(&format!("pinnace rollback shop_a --to {form} --dry-run --json"))["units"][0]["to"]["image"],
            first
        );
        assert_eq!(machine.json(&format!("pinnace plan shop_a --pin {form} --json"))["units"][0]["to"]["image"], first);
        machine.says(&format!("pinnace where {form}"), 0, "shop_b");
        machine.says(&format!("pinnace inspect {form}"), 0, digest);
    }
    machine.says("pinnace rollback shop_a --to app:1 --dry-run", 0, "Roll back shop_a to app:1");
    machine.says(&format!("pinnace rollback shop_a --to 3@{} --dry-run", &digest[..8]), 1, "no-way-back");
    machine.says("pinnace plan shop_a --pin $A:1@0123abcd", 2, "give the full digest");
    machine.says("pinnace plan shop_a --pin https://$A:2", 1, "`https://` is not part of an image reference");
    machine.says("pinnace inspect \"'$A:2'\"", 2, "the quotes are not part");
    machine.says(&format!("pinnace inspect sha256:{digest}"), 1, "an image ID cannot be looked up in a registry");
}

#[test]
fn a_time_is_taken_as_it_is_printed() {
    let machine = Machine::start();
    machine.says("pinnace apply shop_a --pin $A:2 --settle 0", 0, "Done in");
    let history = machine.says("TZ=JST-9 pinnace history shop", 0, "done").out;
    let at = history.match_indices('-').map(|(at, _)| at - 4).find(|at| history[*at..].starts_with("20")).unwrap();
    for since in [
        &history[at..at + 16],
        &history[at..at + 10],
        &history[at + 5..at + 16],
        "1h30m",
        "12m ago",
        "2 min",
        "1500000000.5",
    ] {
        machine.says(&format!("TZ=JST-9 pinnace events shop --since '{since}'"), 0, "a: 2");
    }
    // Read as UTC, the same time is nine hours later, so the event is excluded.
    let later = machine.says(&format!("TZ=JST-9 pinnace events shop --since '{} UTC'", &history[at..at + 16]), 0, "");
    assert!(!later.out.contains("a: 2"), "{later:#?}");
}

/// Returns the pinnace commands that are suggested on standard error.
fn hints(ended: &Ended) -> Vec<&str> {
    ended.err.split('`').skip(1).step_by(2).filter(|text| text.starts_with("pinnace ")).collect()
}

#[test]
fn hints_run_as_they_are_printed() {
    let machine = Machine::start();
    for file in ["'my plan.plan'", "myplan", "shop", "./-x", "\"it's\""] {
        let saved = machine.says(
            &format!("pinnace --host $DOCKER_HOST plan 'my stack' --pin odd=$A:2 --out {file}"),
            0,
            "saved",
        );
        machine.says(
            &format!("export DOCKER_HOST=unix://$PWD/none.sock; {} --dry-run --verbose", hints(&saved)[0]),
            0,
            "stack/my stack",
        );
    }
    machine.says("pinnace apply myplan --settle 0", 0, "Done in");
    machine.says("pinnace apply myplan", 3, "run the command that saved the plan again");
    machine.says("pinnace apply nosuch.plan", 2, "cannot read nosuch.plan");
    let failed =
        machine.says("pinnace apply odd --pin $A:crashes --settle 2 --on-failure stop --ack", 5, "is partly applied");
    assert_eq!(hints(&failed).len(), 2, "{failed:#?}");
    machine.says(hints(&failed)[0], 1, "odd");
    machine.says(&format!("{} --dry-run --verbose", hints(&failed)[1]), 0, "stack/my stack");
}

#[test]
fn bash_completes_a_name_with_a_blank() {
    const SOON: Duration = Duration::from_secs(30);
    let machine = Machine::start();
    let mut shell =
        Terminal::start(Path::new("/bin/bash"), &["--norc", "--noprofile", "-i"], &machine.environment(), (150, 60));
    shell.wait("a prompt", SOON, |text| text.contains(['$', '#']));
    shell.press("source <(pinnace completions bash); echo re''ady\n");
    shell.wait("the completions", SOON, |text| text.contains("ready"));
    for (nth, typed) in ["my", "my\\ s", "'my s"].into_iter().enumerate() {
        shell.press(&format!("pinnace status {typed}\t >/dev/null; echo ended {nth} $?\n"));
        shell.wait("the verb's success", SOON, |text| text.contains(&format!("ended {nth} 0")));
    }
    shell.press("exit\n");
    assert_eq!(shell.end(SOON), 0);
}

#[test]
fn suggested_commands_repeat_sudo_in_text_but_not_in_json() {
    let machine = Machine::start();
    machine.says("pinnace apply shop_a --pin $A:2 --settle 0 --canary 1", 5, "held");
    machine.says("SUDO_USER=ann pinnace report", 0, "`sudo pinnace resume ");
    let open = machine.json("SUDO_USER=ann pinnace report --json")["open"].to_string();
    assert!(open.contains("`pinnace resume "), "{open}");
}
