//! Connecting to engines over TCP, with and without TLS. Each lab node listens on the loopback address of its own
//! network namespace, so these tests start pinnace in that namespace.

use std::process::Command;

use crate::lab::{Lab, Said};
use crate::support::terminal::Terminal;
use crate::terminals::end_to_end::there_and_back;

/// The node whose engine demands a client certificate.
const WITH_TLS: usize = 1;
/// The node whose engine accepts any client, without TLS.
const PLAIN: usize = 2;
/// The node whose engine has an expired certificate.
const EXPIRED: usize = 3;

/// The message for a refused client certificate when the engine gives no reason, as older engines do.
const REFUSED: &str = "the client certificate is missing, or the daemon refuses it";
const UNKNOWN_CA: [&str; 2] = ["the daemon does not trust the CA that signed the client certificate", REFUSED];

/// Returns the command line that starts the program in a node's network namespace.
fn beside(lab: &Lab, node: usize) -> Vec<String> {
    let id = lab.folder.file_name().unwrap().to_str().unwrap().trim_start_matches("pinnace-lab-");
    let namespace = format!("--net=/run/netns/pinnace-{id}-{node}");
    vec!["nsenter".to_owned(), namespace, env!("CARGO_BIN_EXE_pinnace").to_owned()]
}

/// Returns the environment variables that select a node's engine and, for TLS, the client's certificate folder.
fn engine(lab: &Lab, node: usize, client: &str) -> Vec<(String, String)> {
    let port = if node == PLAIN { 2375 } else { 2376 };
    let mut variables = vec![("DOCKER_HOST", format!("tcp://127.0.0.1:{port}"))];
    if node != PLAIN {
        let folder = lab.folder.join("tls").join(client).display().to_string();
        variables.extend([("DOCKER_TLS_VERIFY", "1".to_owned()), ("DOCKER_CERT_PATH", folder)]);
    }
    variables.into_iter().map(|(key, value)| (key.to_owned(), value)).collect()
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn the_whole_workflow_over_tls() {
    let lab = Lab::get();
    let variables = engine(&lab, WITH_TLS, "operator");
    there_and_back(&lab, "tls", |size, config| Terminal::console_by(&beside(&lab, WITH_TLS), &variables, size, config));
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn the_whole_workflow_over_tcp() {
    let lab = Lab::get();
    let variables = engine(&lab, PLAIN, "");
    there_and_back(&lab, "tcp", |size, config| Terminal::console_by(&beside(&lab, PLAIN), &variables, size, config));
}

/// Runs `pinnace status` with a client's certificates.
fn status(lab: &Lab, node: usize, client: &str) -> Said {
    let program = lab.program(node).started_by(beside(lab, node));
    let variables = engine(lab, node, client);
    variables.iter().fold(program, |program, (key, value)| program.with(key, value)).run(&["status"])
}

#[test]
#[ignore = "needs the lab"]
fn a_wrong_or_expired_certificate_is_named_with_the_way_out() {
    let lab = Lab::get();
    assert!(status(&lab, WITH_TLS, "operator").out.contains("All 3 nodes are ready"));
    for (node, client, reasons, hint) in [
        (WITH_TLS, "stranger", &UNKNOWN_CA[..], "cert.pem and key.pem"),
        (WITH_TLS, "expired", &["the client certificate has expired", REFUSED], "cert.pem and key.pem"),
        (EXPIRED, "operator", &["the daemon's certificate has expired"], "renew the certificate on the Docker host"),
    ] {
        let said = status(&lab, node, client).exit(4);
        let names_reason = |text: &str| reasons.iter().any(|reason| text.contains(reason));
        assert!(names_reason(&said.err) && said.err.contains(hint), "{client} at node {node}:\n{}", said.err);
        let command = beside(&lab, node);
        let (mut terminal, _folder) = Terminal::console_by(&command, &engine(&lab, node, client), (100, 30), "");
        let within = std::time::Duration::from_secs(10);
        let has_reason =
            |text: &str| names_reason(&text.replace('│', " ").split_whitespace().collect::<Vec<_>>().join(" "));
        terminal.wait("the reason on the screen", within, has_reason);
        terminal.press("\u{3}");
        terminal.end(within);
    }
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn the_contexts_that_docker_made_are_read_with_their_certificates() {
    let lab = Lab::get();
    let program = lab.program(WITH_TLS).started_by(beside(&lab, WITH_TLS));
    let secured = |client: &str| {
        let folder = lab.folder.join("tls").join(client).display().to_string();
        format!("host=tcp://127.0.0.1:2376,ca={folder}/ca.pem,cert={folder}/cert.pem,key={folder}/key.pem")
    };
    let local = format!("host=unix://{}", lab.socket(2).display());
    for (name, endpoint) in [("secured", secured("operator")), ("stranger", secured("stranger")), ("local", local)] {
        let mut docker = Command::new("docker");
        docker.args(["context", "create", name, "--docker", &endpoint]);
        let made = docker.env("DOCKER_CONFIG", program.home().join("docker")).output().unwrap();
        assert!(made.status.success(), "{made:?}");
    }
    let all = program.run(&["status", "--all", "--json"]).json();
    let of =
        |name: &str| all["clusters"].as_array().unwrap().iter().find(|one| one["cluster"] == name).unwrap().clone();
    for name in ["secured", "local"] {
        assert!(of(name)["output"]["services"].as_array().is_some_and(|all| !all.is_empty()), "{}", of(name));
    }
    let refused = program.run(&["status", "--context", "stranger"]).exit(4);
    assert!(UNKNOWN_CA.iter().any(|reason| refused.err.contains(reason)), "{refused:?}");
}
