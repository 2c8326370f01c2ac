//! Tests of the five workflows for pgEdge's image pins, on the command line and in the console.

use super::*;

const MISSING: &str = "17.9-spock5.0.6-missing-1";
const DATA: &str =
    "spec.TaskTemplate.ContainerSpec.Mounts = [{ Type = 'bind', Source = '/data/n', Target = '/opt/pgedge/data' }]\n";

/// An operator's edit to the pins of the database (`.`) or of a db node.
#[derive(Clone, Copy, Debug)]
enum Edit {
    Nothing,
    Pin(&'static str, &'static str),
    Clear(&'static str),
}

async fn by_command(operator: &Operator, edit: Edit) -> bool {
    let option = match edit {
        Edit::Nothing => None,
        Edit::Pin(level, tag) => Some(format!("--pin={level}={}", image(tag))),
        Edit::Clear(level) => Some(format!("--unpin={level}")),
    };
    apply(operator, &Vec::from_iter(option.as_deref())).await.code == Some(0)
}

async fn open_pins(desk: &mut Desk) {
    desk.wait("the database", 30, |text| text.contains("shop")).await;
    desk.press("/");
    desk.type_in("shop");
    desk.press("enter");
    desk.wait("its control plane", 30, |text| text.contains("control plane")).await;
    desk.press("p");
    desk.wait("the table", 30, |text| text.contains("Pins of shop") && text.contains("RUNS")).await;
}

async fn by_keys(operator: &Operator, edit: Edit) -> bool {
    let mut desk = Desk::open(operator, (80, 24));
    open_pins(&mut desk).await;
    let (Edit::Pin(level, _) | Edit::Clear(level)) = edit else { return desk.text().contains("none. A pin is") };
    desk.press(if level == "." { "g g" } else { "G" });
    if let Edit::Pin(_, tag) = edit {
        desk.press("enter");
        desk.type_in(&image(tag));
        desk.wait("the image", 30, |text| {
            text.contains(tag) && ["Exists: ", "does not exist"].iter().any(|answer| text.contains(answer))
        })
        .await;
        desk.press("enter");
    } else {
        assert!(!desk.text().contains("none. A pin is"), "{}", desk.text());
        desk.press("x");
    }
    if matches!(edit, Edit::Pin(_, MISSING)) {
        desk.wait("the error", 30, |text| text.contains('✖')).await;
        return false;
    }
    desk.wait("the edit", 30, |text| text.contains("1 edit, not applied")).await;
    desk.press("P");
    desk.wait("the plan", 30, |text| text.contains("The control plane applies this") && text.contains("a apply")).await;
    desk.press("a");
    if matches!(edit, Edit::Pin(".", OWN)) {
        desk.wait("the turn of each instance", 60, |text| text.contains("○ waiting") && text.contains("  waiting"))
            .await;
    }
    desk.wait("the end", 400, |text| text.contains("Done.")).await;
    assert!(!desk.text().contains("make permanent"), "{}", desk.text());
    true
}

#[tokio::test(start_paused = true)]
async fn the_five_workflows() {
    for uses_keys in [false, true] {
        let operator = operator("v0.10.0", "");
        let expect = async |edit, is_taken, in_spec: [&str; 3], running: [&str; 3]| {
            let was_taken = if uses_keys { by_keys(&operator, edit).await } else { by_command(&operator, edit).await };
            next_update(&operator).await;
            let expected = (is_taken, in_spec.map(String::from), running.map(String::from));
            assert_eq!((was_taken, pins(&operator), runs(&operator)), expected, "{edit:?}, by keys: {uses_keys}");
        };
        expect(Edit::Nothing, true, [""; 3], [OLD; 3]).await;
        expect(Edit::Pin(".", MISSING), false, [""; 3], [OLD; 3]).await;

        expect(Edit::Pin(".", OWN), true, [OWN, "", ""], [OWN; 3]).await;
        expect(Edit::Pin("n2", OTHER), true, [OWN, "", OTHER], [OWN, OWN, OTHER]).await;
        expect(Edit::Clear("n2"), true, [OWN, "", ""], [OWN; 3]).await;

        expect(Edit::Pin(".", OLD), true, [OLD, "", ""], [OLD; 3]).await;
        expect(Edit::Clear("."), true, [""; 3], [OLD; 3]).await;

        pinned_by_another(&operator, None, CUSTOM);
        task_ends(&operator).await;
        pass(120).await;
        says(&operator.run(&["pins", "shop"]).await, "the control plane's spec, for all");
        expect(Edit::Clear("."), true, [""; 3], [OLD; 3]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn every_way_to_clear_a_custom_pin_returns_to_the_manifest() {
    for (options, is_lasting) in [
        (&["--unpin", ".", "--via", "control-plane"][..], true),
        (&["--pin", "manifest", "--via", "control-plane"], true),
        (&["--pins", "FILE", "--via", "control-plane"], true),
        (&["--unpin", "."], false),
    ] {
        let pinned = format!("postgres_version = '17.9', orchestrator_opts.swarm.image = '{}'", image(CUSTOM));
        let text = scenario("v0.10.0", "")
            .replace(&format!("image = '{}'", image(OLD)), &format!("image = '{}'", image(CUSTOM)))
            .replace(PGEDGE_PATRONI, &format!("{PGEDGE_PATRONI}{DATA}"));
        let operator = with_manifest(Swarm::of(&format!("{text}spec.shop = {{ {pinned} }}\n")).at("node-1"));
        let (mut cleared, file) = (spec(&operator), operator.home().join("spec.json"));
        cleared.as_object_mut().unwrap().remove("orchestrator_opts");
        std::fs::write(&file, cleared.to_string()).unwrap();
        let options = options.iter().map(|word| if *word == "FILE" { file.to_str().unwrap() } else { word });
        let said =
            operator.run(&["apply", "shop", "--ack"].into_iter().chain(options).collect::<Vec<_>>()).await.exit(0);
        assert_eq!(
            (runs(&operator), pins(&operator)[0].is_empty()),
            ([OLD; 3].map(String::from), is_lasting),
            "{said:?}"
        );
        assert!(!said.has("major-jump"), "{said:?}");
        assert_eq!(said.has("`--via control-plane` makes the change permanent"), !is_lasting, "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_pin_is_direct_on_request_or_if_the_control_plane_would_refuse_it() {
    for is_refused in [false, true] {
        let operator = operator("v0.10.0", if is_refused { MCP } else { "" });
        let mut desk = Desk::open(&operator, (120, 40));
        open_pins(&mut desk).await;
        desk.press("g g enter");
        desk.type_in(&image(OWN));
        desk.wait("the image", 30, |text| text.contains("Exists: ")).await;
        desk.press("enter");
        desk.press("P");
        if !is_refused {
            desk.wait("the offer", 30, |text| text.contains("V updates the")).await;
            desk.press("V");
        }
        desk.wait("the plan", 30, |text| text.contains("innace updates the services") && text.contains("a apply"))
            .await;
        assert_eq!(desk.text().contains(" V "), !is_refused, "{}", desk.text());
        assert_eq!(desk.text().contains("change cannot be stored"), is_refused, "{}", desk.text());
        desk.press("a");
        desk.wait("the end", 400, |text| text.contains("Done.")).await;
        assert!(posts(&operator).is_empty());
        assert_eq!(desk.text().contains(" V "), !is_refused, "{}", desk.text());
        if !is_refused {
            desk.wait("the key", 30, |text| text.contains("V make permanent")).await;
            desk.press("V");
            desk.wait("the spec's plan", 30, |text| text.contains("preview") && text.contains("a apply")).await;
            desk.press("a");
            desk.wait("its end", 400, |text| text.contains("Done.")).await;
            assert_eq!(pins(&operator), [OWN, "", ""]);
        }
    }
}
