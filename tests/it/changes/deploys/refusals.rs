//! A dry run refuses a stack file if and only if the real engine does.

use super::*;
use crate::lab::SpareLab;

/// Each row has a service key, values that the engine refuses, and similar values that the engine accepts.
fn service_rows() -> Vec<(&'static str, Value, Value)> {
    let mut rows = vec![
        (
            "deploy/restart_policy/condition",
            json!(["always", "unless-stopped", "no", "Any"]),
            json!(["any", "on-failure", "none", ""]),
        ),
        ("deploy/update_config/failure_action", json!(["stop", "Rollback"]), json!(["pause", "continue", "rollback"])),
        ("deploy/rollback_config/failure_action", json!(["stop"]), json!(["pause", "continue", "rollback"])),
        ("deploy/update_config/max_failure_ratio", json!([-0.1, 1.1]), json!([0, 1])),
        ("deploy/rollback_config", json!([]), json!([{ "delay": "-1s", "monitor": "-1s", "max_failure_ratio": 10 }])),
        ("deploy/endpoint_mode", json!(["dns"]), json!(["dnsrr", "VIP"])),
        ("deploy/resources/limits/cpus", json!(["-1", "0.0009"]), json!(["0", "0.001"])),
        ("deploy/resources/reservations/cpus", json!(["0.0009"]), json!(["0.001"])),
        ("deploy/resources/limits/memory", json!(["512", "3M"]), json!(["0", "4M"])),
        ("deploy/resources/reservations/memory", json!(["4194303"]), json!(["4M"])),
        (
            "deploy/resources/reservations/generic_resources",
            json!([]),
            json!([[{ "discrete_resource_spec": { "kind": "gpu", "value": -1 } }]]),
        ),
        ("deploy/placement/preferences", json!([]), json!([[{ "spread": "no label" }]])),
        (
            "deploy/placement/constraints",
            json!([
                ["ab = c"],
                ["a == b"],
                ["1a == b"],
                ["a/b == c"],
                ["ab == 'c'"],
                ["ab == c,d"],
                ["ab === c"],
                ["ab =="],
                [""]
            ]),
            json!([["node.role != worker"], ["_a.b-c==d"], ["ab == a b:-_.*()?+[]\\^$$|/"]]),
        ),
        (
            "deploy",
            json!([{ "mode": "replicated-job", "update_config": { "delay": "1s" } }]),
            json!([{ "mode": "replicated-job", "rollback_config": { "delay": "1s" } }]),
        ),
        ("healthcheck/retries", json!([2_147_483_648_u32]), json!([2_147_483_647])),
        ("stop_grace_period", json!([]), json!(["-1s"])),
        ("isolation", json!([]), json!(["unknown"])),
        ("credential_spec", json!([]), json!([{ "file": "a.json" }])),
        (
            "ports",
            json!([[{ "target": 80, "published": 7311, "protocol": "http" }, "7311:81"]]),
            json!([[{ "target": 80, "published": 7312, "protocol": "UDP" }, "7312:81"], [{ "target": 80, "mode": "mesh" }]]),
        ),
        (
            "volumes",
            json!([
                [{ "type": "bind", "source": "/tmp", "target": "/a", "bind": { "propagation": "share" } }],
                ["/tmp:/a", "/var:/a"],
                ["/{{.Node.Name}}:/a"],
                ["/tmp:/{{.Node.Name}}"],
            ]),
            json!([
                [{ "type": "bind", "source": "/tmp", "target": "/a", "bind": { "propagation": "RSHARED" } }],
                ["/tmp:/a", "/var:/b"],
                ["/{{.Node.ID}}:/{{.Task.Slot}}"],
            ]),
        ),
        ("hostname", json!(["{{.Node.Name}}", "{{.Node.Hostname"]), json!(["{{.Node.Hostname}}-{{.Task.Slot}}"])),
        ("labels/a", json!([]), json!(["{{name}}"])),
        (
            "environment/A",
            json!([
                "a{{b",
                "{{}}",
                "{{name}}",
                "{{ .Message }}",
                "{{.Node.Labels.zone}}",
                "{{.Service.Labels.zone}}",
                "{{.Task.Slot.X}}",
                "{{env \"A\"}}",
                "{{ $$labels.instance }}",
                "{{if true}}",
                "{{end}}",
                "{{\"a}}",
            ]),
            json!([
                "{\"a\":{\"b\":1}}",
                "{{\"{{\"}}name}}",
                "{{index .Service.Labels \"zone\"}}",
                "{{.}}{{.Node}}{{$$.Node.ID}}",
                "{{.Service.ID}}{{.Service.Name}}{{.Task.ID}}{{.Task.Name}}{{.Node.Platform.OS}}{{.Node.Platform.Architecture}}",
                "{{- if false -}}{{.Unused}}{{else if true}}a{{- end}}",
                "{{with .Node}}{{.ID}}{{end}}",
                "{{/* a }} b */}}",
                "{{$$a := .Task.Slot}}{{$$a | printf \"%s\\\"}}\"}}",
                "{{(.Node).ID}}{{1e3}}{{.5}}",
                "{{join \"-\" `a` `b`}}",
            ]),
        ),
    ];
    let durations = [
        "deploy/restart_policy/delay",
        "deploy/restart_policy/window",
        "deploy/update_config/delay",
        "deploy/update_config/monitor",
    ];
    rows.extend(durations.map(|key| (key, json!(["-1s"]), json!(["0s"]))));
    let of_health = ["healthcheck/interval", "healthcheck/timeout", "healthcheck/start_period"];
    rows.extend(of_health.map(|key| (key, json!(["999us", "-1s"]), json!(["0s", "1ms"]))));
    rows
}

/// Each row has a network or volume key, values that the engine refuses, and similar values that the engine accepts.
/// The rows assume that a network named `refusals-taken` exists.
fn resource_rows() -> Vec<(&'static str, Value, Value)> {
    let external = |name: &str| json!({ "name": name, "external": true });
    vec![
        ("networks/net/driver", json!(["bridge", "host"]), json!(["overlay"])),
        (
            "networks/net/name",
            json!(["a.b", "a".repeat(64), "refusals-taken", "REFUSALS-taken", "default", "bridge"]),
            json!(["a".repeat(63)]),
        ),
        (
            "networks/net",
            json!([external("ingress"), external("none")]),
            json!([external("refusals-taken"), external("bridge")]),
        ),
        (
            "networks/net/ipam/config",
            json!([[{ "subnet": "10.251.0.0" }], [{}]]),
            json!([[{ "subnet": "10.251.0.0/24" }]]),
        ),
        ("volumes/data/name", json!(["{{.Slot}}"]), json!(["data-{{.Task.Slot}}"])),
        ("volumes/data/labels/a", json!(["{{.Slot}}"]), json!(["{{.Task.Slot}}"])),
        ("volumes/data/driver_opts/a", json!(["{{.Slot}}"]), json!(["{{.Task.Slot}}"])),
    ]
}

/// Returns a stack file that has `value` at `path`, and one service with no replicas.
fn file_with(service: &str, path: &str, value: &Value) -> Value {
    let own =
        json!({ "image": "$IMAGE:1", "deploy": { "replicas": 0 }, "networks": ["net"], "volumes": ["data:/data"] });
    let network = if path.starts_with("networks") { json!({}) } else { json!({ "name": "host", "external": true }) };
    let mut file = json!({ "version": "3.9", "services": { service: own }, "networks": { "net": network } });
    file["volumes"]["data"]["driver"] = json!("local");
    *path.split('/').fold(&mut file, |inner, key| &mut inner[key]) = value.clone();
    file
}

/// Returns whether pinnace's dry run refuses the file, and whether `docker stack deploy` does.
fn verdicts(stack: &Stack, file: &Value) -> [bool; 2] {
    let dry_run = stack.deploy(file, &["--dry-run"]);
    let docker = stack.docker(&["deploy", "-c", &stack.write(file)]);
    // An old Docker CLI refuses some files without asking the engine. pinnace uses the same CLI, so its dry run fails
    // too.
    let asked_engine = String::from_utf8_lossy(&docker.stderr).contains("Error response from daemon");
    let is_refused = dry_run.code != Some(0) && (!asked_engine || dry_run.has("error engine-refuses"));
    if is_refused && docker.status.success() {
        println!("{dry_run:#?}");
    }
    [is_refused, !docker.status.success()]
}

#[test]
#[ignore = "needs the spare lab"]
fn a_dry_run_refuses_exactly_what_the_engine_refuses() {
    let spare = SpareLab::take();
    let (owner, mut stack) = (Stack::new(&spare.lab), Stack::new(&spare.lab));
    owner.docker_deploy(&file_with("web", "networks/net/name", &json!("refusals-taken")));
    let of_service =
        service_rows().into_iter().map(|(key, refused, accepted)| (format!("services/web/{key}"), refused, accepted));
    let of_resources = resource_rows().into_iter().map(|(key, refused, accepted)| (key.to_owned(), refused, accepted));
    let mut cases = Vec::new();
    for (path, refused, accepted) in of_service.chain(of_resources) {
        for (values, is_refused) in [(refused, true), (accepted, false)] {
            cases
                .extend(values.as_array().unwrap().iter().map(|value| (path.clone(), value.clone(), Some(is_refused))));
        }
    }
    // Whether the engine refuses these values depends on its version.
    for (path, value) in [
        ("networks/net/ipam/config", json!([{ "subnet": "10.252.0.1/24" }])),
        ("services/web/healthcheck", json!({ "start_period": "1s", "start_interval": "999us" })),
        ("services/web/healthcheck", json!({ "start_period": "1s", "start_interval": "1ms" })),
        ("services/web/volumes", json!([{ "type": "image", "source": "app", "target": "/a" }])),
    ] {
        cases.push((path.to_owned(), value, None));
    }

    let mut wrong = Vec::new();
    for (path, value, expected) in cases {
        stack.name = name("dep");
        let [dry_run, docker] = verdicts(&stack, &file_with("web", &path, &value));
        if dry_run != docker || expected.is_some_and(|is_refused| is_refused != docker) {
            wrong.push(format!("{path}: {value}: the dry run refuses: {dry_run}, Docker refuses: {docker}"));
        }
        stack.docker(&["rm"]);
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));

    for (service, is_refused) in [("WEB", true), ("web2", false)] {
        assert_eq!(verdicts(&owner, &file_with(service, "version", &json!("3.9"))), [is_refused; 2], "{service}");
    }
}
