//! Pulling first, canaries and probes, with a real HTTP server and a client that sends requests to every task.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::lab::{Group, Image, Lab, Program, Said, name, part, wait_for};

/// A script that polls every task of `web`, and logs the address of each task that responds with status 500.
const CLIENT: &str = r"trap exit TERM; while sleep 0.5; do for a in $(nslookup -type=a tasks.web. | sed -n 's/^Address: \([0-9.]*\)$/\1/p'); do
    case $(timeout 2 wget -O /dev/null http://$a:8080/cgi-bin/up 2>&1) in *' 500 '*) echo bad $a;; esac; done; done";

/// A stack whose `web` service has six replicas on a dedicated network.
struct Shop {
    group: Option<Group>,
    network: String,
    keeper: Option<Group>,
    lab: Lab,
    program: Program,
}

impl Shop {
    fn up(lab: &Lab) -> Self {
        let (network, good) = (name("net"), lab.push("careful/web:1", "http:200", &[]));
        lab.engine(1).post("/networks/create", &json!({ "Name": network, "Driver": "overlay" }).to_string());
        let keeper = Some(Group::keeping_network(lab, &network));
        let group = Group::new(lab, "stack", |stack| {
            let mut specs = vec![part(stack, "web", &good.pinned(), 6), part(stack, "client", &good.pinned(), 1)];
            for (spec, alias) in specs.iter_mut().zip(["web", "client"]) {
                spec["TaskTemplate"]["Networks"] = json!([{ "Target": network, "Aliases": [alias] }]);
                spec["EndpointSpec"] = json!({ "Mode": "dnsrr" });
            }
            specs[0]["TaskTemplate"]["ContainerSpec"]["Healthcheck"] =
                json!({ "Test": ["CMD", "true"], "Interval": 3_000_000_000_u64, "Retries": 20 });
            specs[0]["UpdateConfig"] =
                json!({ "Parallelism": 5, "FailureAction": "rollback", "Monitor": 1_000_000_000 });
            specs[1]["TaskTemplate"]["ContainerSpec"]["Command"] = json!(["sh", "-c", CLIENT]);
            specs
        });
        group.wait_until_up();
        let program = lab.program(1);
        program.configure("config.toml", &format!("probe_image = '{}'\n", good.text));
        Self { group: Some(group), network, keeper, lab: lab.clone(), program }
    }

    fn group(&self) -> &Group {
        self.group.as_ref().unwrap()
    }

    fn apply(&self, image: &Image, options: &[&str]) -> Said {
        self.program.run(
            &[
                &["apply", &self.group().name, "--pin", &format!("web={}", image.text), "--ack", "--settle", "1"],
                options,
            ]
            .concat(),
        )
    }

    fn policy(&self) -> Value {
        serde_json::from_str::<Value>(&self.group().specs()[0]).unwrap()["UpdateConfig"].take()
    }

    fn change(&self) -> String {
        let history = self.program.run(&["history", &self.group().name, "--json"]).json();
        history["changes"][0]["id"].as_str().unwrap().to_owned()
    }

    #[track_caller]
    fn is_left_with(&self, policy: &Value) {
        let jobs = self.lab.engine(1).list("services", &[("label", &format!("pinnace.job={}", self.change()))]);
        assert_eq!((&self.policy(), jobs.len()), (policy, 0));
    }
}

impl Drop for Shop {
    fn drop(&mut self) {
        self.group = None;
        self.keeper = None;
        self.lab.engine(1).ask("DELETE", &format!("/networks/{}", self.network), "");
    }
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_bad_build_reaches_one_replica_and_a_missing_layer_none() {
    let lab = Lab::get();
    let shop = Shop::up(&lab);
    let (before, policy) = (shop.group().tasks().remove(0), shop.policy());

    let said = shop
        .apply(
            &lab.push("careful/web:no-layer", "http:200", &["--missing-layer", "--seed", "no-layer"]),
            &["--pull-first"],
        )
        .exit(1);
    assert!(said.out.contains("cannot pull the image") && shop.group().tasks()[0] == before, "{said:?}");
    shop.is_left_with(&policy);

    let said =
        shop.apply(&lab.push("careful/web:500", "http:500", &[]), &["--probe", "http://:8080/cgi-bin/up"]).exit(1);
    let log = shop.program.run(&["logs", &shop.group().services[1]]).out;
    let bad: BTreeSet<&str> = log.lines().filter_map(|line| Some(line.split_once("bad ")?.1)).collect();
    let kept = shop.group().tasks()[0].iter().filter(|task| before.contains(task)).count();
    assert!(said.out.contains("status 500") && (bad.len(), kept) == (1, 5), "{bad:?}, {kept}: {said:?}");
    shop.is_left_with(&policy);

    let good = lab.push("careful/web:2", "http:200", &["--seed", "2"]);
    let said = shop.apply(&good, &["--canary", "1", "--pull-first", "--probe", "tcp://:8080"]).exit(5);
    assert!(said.out.contains("connects      connects"), "{said:?}");
    wait_for("the row", 10, || {
        lab.program(3).run(&["status", &shop.group().name]).has("held, 1 of 6 tasks updated").then_some(())
    });
    let said = shop.program.run(&["resume", &shop.change(), "--continue", "--settle", "1"]).exit(0);
    assert!(said.out.contains("stayed up for 1 s; health check passed, probe tcp://:8080 passed"), "{said:?}");
    shop.is_left_with(&policy);
}
