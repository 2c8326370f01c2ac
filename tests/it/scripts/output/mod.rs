//! The output of each command in an 80-column terminal, on a swarm with commit tags, `latest` and long names.

mod builds;
mod console;
mod cursor;
mod deploys;
pub(super) mod hints;
mod notes;
mod reading;
mod serving;
mod stages;
mod writing;

use std::fmt::Write as _;

use pinnace::cli::{Out, Transcript, run_on};
use sha2::{Digest as _, Sha256};

use super::databases::pass;
use super::{HUB, Operator, Swarm};

const COLUMNS: usize = 80;
const STACK: &str = "commerce-prod";
/// The number of backend builds. The last build crashes.
const BUILDS: u32 = 6;

fn commit(number: u32) -> String {
    Sha256::digest(number.to_be_bytes()).iter().take(20).fold(String::new(), |hex, byte| format!("{hex}{byte:02x}"))
}

fn short_commit(number: u32) -> String {
    commit(number)[..7].to_owned()
}

fn backend(number: u32) -> String {
    format!("{HUB}/example-labs/commerce/backend:{}", commit(number))
}

/// Returns the scenario of a typical team's swarm, whose backend runs build 3.
fn scenario() -> String {
    let mut text = format!("seed = 3\nsettled = '3d'\n[[registry]]\nname = '{HUB}'\ninsecure = true\n");
    for node in ["manager-01", "manager-02", "manager-03", "worker-01", "worker-02"] {
        writeln!(text, "[[node]]\nname = 'prod-swarm-{node}'\nmanager = {}", node.starts_with("manager")).unwrap();
    }
    let mut image = |name: &str, age: &str, more: &str| {
        writeln!(text, "[[image]]\nref = '{name}'\ncreated = '{age} ago'\nsalt = '{name}{age}'\n{more}").unwrap();
    };
    for number in 1..=BUILDS {
        let behaviour = if number == BUILDS { "behaviour = 'exit-after:2:1'" } else { "" };
        image(&backend(number), &format!("{}d", 10 - number), behaviour);
    }
    let storefront = format!("{HUB}/example-labs/commerce/storefront-web:sha-{}", short_commit(3));
    let gateway = format!("{HUB}/example-labs/commerce/payments-gateway:main-20261225-{}", &commit(3)[..8]);
    let docs = format!("{HUB}/example-labs/commerce/docs:latest");
    let postgres = format!("{HUB}/library/postgres:16.4-bookworm");
    for name in [&storefront, &gateway, &docs, &postgres] {
        image(name, "30d", "");
    }
    image(&docs, "1h", "at = '40m ago'");
    for tag in ["16.6-bookworm", "17.2-bookworm"] {
        image(&format!("{HUB}/library/postgres:{tag}"), "20d", "");
    }

    let ports = "spec.EndpointSpec.Ports = [{ TargetPort = 8443, PublishedPort = 443 }, { TargetPort = 9100, PublishedPort = 9100 }]";
    for (name, image, replicas, more) in [
        ("checkout-api", &backend(3), 2, ""),
        ("worker-notifications-sms", &backend(3), 2, ""),
        ("scheduler", &backend(3), 1, ""),
        ("storefront-web", &storefront, 3, ports),
        ("payments-gateway", &gateway, 2, ""),
        ("postgres", &postgres, 1, ""),
        ("docs", &docs, 1, ""),
    ] {
        writeln!(
            text,
            "[[service]]\nname = '{STACK}_{name}'\nstack = '{STACK}'\nimage = '{image}'\npinned = true\nreplicas = {replicas}\n\
             networks = ['{STACK}_default']\n{more}"
        )
        .unwrap();
    }
    text
}

/// An operator at a terminal, with a transcript of the output so far.
struct Terminal {
    swarm: Swarm,
    operator: Operator,
    shown: String,
}

impl Terminal {
    fn on(scenario: &str) -> Self {
        let swarm = Swarm::of(scenario);
        Self { operator: swarm.at("prod-swarm-manager-01"), swarm, shown: String::new() }
    }

    fn calm() -> Self {
        Self::on(&scenario())
    }

    /// Returns a terminal on a swarm where another tool has deployed the crashing build.
    fn after_bad_deploy() -> Self {
        let change = format!(
            "[[change]]\nat = '4m ago'\nservice = '{STACK}_checkout-api'\nimage = '{}'\npinned = true\n",
            backend(BUILDS)
        );
        Self::on(&(scenario() + &change))
    }

    /// Puts the operator behind a proxy that refuses every write to `path`.
    fn refuse_writes(&mut self, path: &'static str) {
        let refusal = (403, r#"{"message":"authorization denied by plugin"}"#);
        self.operator = self.swarm.filtered("prod-swarm-manager-01", move |call| {
            (call.is_write() && call.path.contains(path)).then_some(refusal)
        });
    }

    /// Runs a setup command, without adding it to the transcript.
    async fn prepare(&self, line: &str) {
        self.operator.run(&line.split(' ').collect::<Vec<_>>()).await.exit(0);
        pass(120).await;
    }

    async fn written(&self, line: &str, code: i32, transcript: Transcript) -> String {
        let folder = self.operator.home().display().to_string();
        let line = format!("pinnace {}", line.replace("./", &format!("{folder}/")));
        let words: Vec<&str> = line.split(' ').collect();
        let exit = run_on(&words, Out::Transcript(transcript.clone()), self.operator.given.clone()).await;
        assert_eq!(exit as i32, code, "{line}\n{}", transcript.text());
        transcript.text().replace(&format!("{folder}/"), "")
    }

    /// Runs a command, checks its layout and hints, and returns the rows that remain on the screen.
    async fn run(&mut self, line: &str, code: i32) -> Vec<String> {
        let written = self.written(line, code, Transcript::terminal(COLUMNS)).await;
        let screen = screen_of(&written);
        let rows: Vec<String> = screen.lines().map(str::to_owned).collect();

        assert!(written.contains("\x1b[0m"), "`{line}` has no colour:\n{screen}");
        for row in rows.iter().filter(|row| row.chars().count() > COLUMNS) {
            // Words are never split, so a very long word may overflow the row.
            let is_to_copy = row.split(' ').any(|word| word.len() > COLUMNS * 3 / 4);
            assert!(is_to_copy, "`{line}` has a row that is too long: {row}\n{screen}");
        }
        hints::check(&line.split(' ').collect::<Vec<_>>(), &screen, None);
        hints::follow(&self.swarm.at("prod-swarm-manager-01").given, &screen).await;
        writeln!(self.shown, "$ pinnace {line}\n{}\n", rows.join("\n")).unwrap();
        rows
    }

    async fn pipe(&mut self, line: &str, code: i32) {
        let written = self.written(line, code, Transcript::pipe()).await;
        assert!(!written.contains(['\x1b', '\r']), "{written:?}");
        writeln!(self.shown, "$ pinnace {line} 2>&1 | cat\n{written}").unwrap();
    }
}

/// Returns the final screen after a terminal has processed `written`.
///
/// The emulated terminal is much wider than the commands assume, so an overlong row is not wrapped and can be detected.
pub(super) fn screen_of(written: &str) -> String {
    let mut parser = crate::support::terminal::blank_screen(400, 400);
    parser.process(written.replace('\n', "\r\n").as_bytes());
    parser.screen().contents().lines().fold(String::new(), |screen, row| screen + row.trim_end() + "\n")
}
