//! Guards fail closed. If a mistake in the configuration might affect a guard, pinnace changes nothing and says where
//! the mistake is.

use crate::lab::{Program, limit};
use crate::process::secrets::Simulated;
use crate::scripts::keys::Desk;
use crate::scripts::*;
use crate::support::terminal::Terminal;

const PROTECTED: &str = "settle_seconds = 0\n[[guard]]\ncluster = '*'\nprotected = true\n";

/// Writes the operator's `config.toml`, and returns its path.
fn configure(operator: &Operator, text: impl AsRef<[u8]>) -> String {
    let file = operator.home().join("config.toml");
    std::fs::write(&file, text).unwrap();
    file.display().to_string()
}

#[tokio::test(start_paused = true)]
async fn a_guard_in_doubt_stops_every_write_and_no_reading() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let texts: [(&[u8], usize); 7] = [
        (b"// no changes\nread_only = true\n", 1),
        (b"read_only: true\n", 1),
        (b"[[cluster]]\nname = 'prod'\nhost = ['tcp://manager:2375'\nprotected = true\n", 4),
        (b"ascii = true\n[[guard]\ncluster = '*'\nread_only = true\n", 2),
        (b"[[gaurd]]\ncluster = '*'\nread_only = true\n", 1),
        (b"[[guard]]\ncluster = '*'\nprotected = 'yes'\n", 3),
        (b"# gr\xf6\xdfer\nread_only = true\n", 1),
    ];
    for (text, line) in texts {
        let file = configure(&operator, text);
        let place = format!("{file}:{line}:");
        for verb in [&["restart", "shop", "--ack", "--ack-cluster", "given", "--reason", "x"][..], &["record"]] {
            let said = operator.run(&[verb, &["--config", &file]].concat()).await.exit(3);
            assert!(said.err.contains("is read-only, because") && said.err.contains(&place), "{said:?}");
        }
        let said = operator.run(&["history", "--config", &file]).await.exit(0);
        assert!(said.err.starts_with(&format!("warning: read-only because of {place}")), "{said:?}");
    }
    assert!(operator.writes().is_empty());
    let file = configure(&operator, "theme = 'nihgt'\nsettle_seconds = 0\n");
    operator.run(&["restart", "shop", "--ack", "--config", &file]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn a_named_configuration_must_exist() {
    let operator = Swarm::start().at("node-1");
    let file = operator.home().join("nosuch.toml").display().to_string();
    for verb in [&["restart", "shop", "--ack"][..], &["status"], &["inspect", "r.example:5000/app:1"], &["keys"]] {
        let said = operator.run(&[verb, &["--config", &file]].concat()).await.exit(2);
        assert!(said.err.contains("nosuch.toml does not exist"), "{said:?}");
    }
    assert!(operator.calls().is_empty());
}

#[test]
fn a_guard_that_matches_no_cluster_is_a_warning() {
    let simulated = Simulated::start();
    let program = Program::new(&simulated.socket());
    let cluster = format!("[[cluster]]\nname = 'prod'\nhost = 'unix://{}'\n", simulated.socket().display());
    let guard = |pattern: &str| format!("[[guard]]\ncluster = '{pattern}'\nprotected = true\n{cluster}");
    program.configure("config.toml", &guard("Prod*"));
    let warning = "config.toml:2:11: guard `Prod*` matches no cluster";
    assert!(program.run(&["config", "check"]).exit(1).out.contains(warning));
    assert!(program.run(&["scale", "shop_a=2", "--ack", "--settle", "0"]).exit(0).err.contains(warning));
    program.configure("config.toml", &guard("prod*"));
    program.run(&["config", "check"]).exit(0);
}

#[test]
fn the_check_reads_the_file_of_the_manifest() {
    let program = Program::new(Path::new("/nosuch"));
    program.configure("config.toml", "[manifest]\nfile = 'versions.json'\n");
    assert!(program.run(&["config", "check"]).exit(1).out.contains("pinnace/versions.json: cannot be read"));
    program.configure("versions.json", "{");
    assert!(program.run(&["config", "check"]).exit(1).out.contains("the version manifest cannot be used"));
}

#[test]
fn a_console_with_a_syntax_error_is_read_only_and_names_the_line() {
    let simulated = Simulated::start();
    let engine = [("DOCKER_HOST".to_owned(), format!("unix://{}", simulated.socket().display()))];
    let (mut terminal, _home) = Terminal::console_at(&engine, (80, 24), "ascii = false\nread_only: true\n");
    terminal.wait("the header and the place", limit(20), |text| {
        text.lines().next().is_some_and(|header| header.to_lowercase().contains("read-only"))
            && text.contains("read-only: line 2 of the configuration")
    });
}

#[tokio::test(start_paused = true)]
async fn undoing_a_rollback_needs_the_name_of_a_protected_cluster_in_verb_and_console() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let (pin, image) = (format!("a={HUB}/app:2"), format!("{HUB}/app:2"));
    operator.run(&["apply", "shop", "--pin", &pin, "--ack", "--settle", "0"]).await.exit(0);
    let file = configure(&operator, PROTECTED);
    operator.run(&["rollback", "shop_a", "--config", &file]).await.exit(0);
    let writes = operator.writes().len();
    let undo = ["rollback", "shop_a", "--to", &image, "--config", &file];
    let said = operator.run(&undo).await.exit(3);
    assert!(said.out.contains("Undo the rollback") && said.err.contains("is protected"), "{said:?}");

    let mut desk = Desk::configured(&operator.given, (120, 40), PROTECTED);
    desk.wait("the stack", 10, |text| text.contains("shop")).await;
    desk.press("/");
    desk.key_in("shop_a\n");
    desk.wait("the service", 10, |text| text.contains("1 shown")).await;
    desk.press("g g j B");
    desk.wait("both images", 30, |text| text.contains("rolled back") && text.contains("runs now")).await;
    desk.press("g g j enter");
    desk.wait("the plan", 20, |text| text.contains("Undo the rollback") && text.contains("preview")).await;
    desk.press("a");
    assert!(desk.text().contains("is protected: a change needs a reason"), "{}", desk.text());
    assert_eq!(operator.writes().len(), writes);
    operator.run(&[&undo[..], &["--ack-cluster", "given", "--reason", "fixed"]].concat()).await.exit(0);
}
