//! Checks that secrets never leak. The tests plant credentials and environment variable values, and run complete
//! changes with failures, rollbacks and the console. They then search everything that pinnace wrote for the planted
//! values.
//!
//! The real binary runs against a simulated swarm on a socket, so that its log, child processes and arguments can be
//! searched too.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD_NO_PAD, URL_SAFE_NO_PAD};
use serde_json::{Value, json};

use crate::lab::{Engine, Program, wait_for};
use crate::support::terminal::Terminal;
use crate::support::terminal::blank_screen;

/// The planted secrets, by source: `config.json`, a credential helper, the console's login form, and an environment
/// variable.
const PLANTED: [(&str, &str); 4] = [
    ("config.json", "Pl4nted~File?>ister~One"),
    ("helper", "Pl4nted~Help?>er~Two"),
    ("typed", "Pl4nted~Typed?>Login~Three"),
    ("environment", "Pl4nted~Env?>Value~Four"),
];

const WORLD: &str = r#"
settled = 60.0
[[node]]
name = "node-1"
manager = true
[[node]]
name = "node-2"
manager = true
"#;

/// A simulated swarm in a child process. Dropping the value ends the process.
pub struct Simulated {
    child: Child,
    folder: tempfile::TempDir,
    port: u16,
}

impl Simulated {
    pub fn start() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        let scenario = folder.path().join("world.toml");
        fs::write(&scenario, world(port)).unwrap();
        let socket = folder.path().join("s");
        let child = Command::new(env!("CARGO_BIN_EXE_pinnace"))
            .args(["sim", "--time-scale", "4", "--registry", &format!("127.0.0.1:{port}"), "--socket"])
            .arg(&socket)
            .arg("--scenario")
            .arg(&scenario)
            .stdout(Stdio::null())
            .spawn()
            .unwrap();
        wait_for("the simulated swarm", 30, || (Engine::new(&socket).ask("GET", "/_ping", "").0 == 200).then_some(()));
        Self { child, folder, port }
    }

    pub fn socket(&self) -> PathBuf {
        self.folder.path().join("s")
    }
}

impl Drop for Simulated {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Returns one registry host for each source of credentials, all on the same port.
fn hosts(port: u16) -> [String; 3] {
    ["127.0.0.1", "localhost", "127.0.0.2"].map(|host| format!("{host}:{port}"))
}

fn world(port: u16) -> String {
    let mut text = WORLD.to_owned();
    let environment = PLANTED[3].1;
    for (at, (host, member)) in hosts(port).iter().zip(["a", "b", "c"]).enumerate() {
        let (password, tokens) = (PLANTED[at].1, at == 1);
        write!(
            text,
            r#"
[[registry]]
name = "{host}"
insecure = true
user = "ops"
password = "{password}"
tokens = {tokens}
[[image]]
ref = "{host}/app:1"
[[image]]
ref = "{host}/app:2"
[[image]]
ref = "{host}/app:bad"
behaviour = "exit:3"
[[service]]
name = "shop_{member}"
image = "{host}/app:1"
labels = {{ "com.docker.stack.namespace" = "shop" }}
[service.spec.TaskTemplate.ContainerSpec]
Env = ["PGPASSWORD={environment}", "PLAIN=1"]
[service.spec.UpdateConfig]
Parallelism = 1
FailureAction = "pause"
Monitor = 1000000000
"#
        )
        .unwrap();
    }
    text
}

/// Returns the forms that a secret may appear in: plain, percent-encoded, and in base64 at
/// any offset in both alphabets.
fn forms(secret: &str) -> Vec<String> {
    let mut forms = vec![secret.to_owned()];
    forms.push(percent_encoding::utf8_percent_encode(secret, percent_encoding::NON_ALPHANUMERIC).to_string());
    for offset in 0..3 {
        let shifted = [" ".repeat(offset), secret.to_owned()].concat();
        // Adjacent bytes influence the first and last base64 characters.
        let from = [0, 2, 3][offset];
        let to = shifted.len() * 8 / 6;
        forms.extend(
            [STANDARD_NO_PAD.encode(&shifted), URL_SAFE_NO_PAD.encode(&shifted)].map(|it| it[from..to].to_owned()),
        );
    }
    forms
}

/// Returns the name and encoding of the first planted secret that `text` contains.
fn found(text: &str) -> Option<String> {
    PLANTED.iter().find_map(|(name, secret)| {
        forms(secret).into_iter().find(|form| text.contains(form.as_str())).map(|form| format!("{name}, as {form}"))
    })
}

/// All output that a person or program could read afterwards, by location.
#[derive(Default)]
struct Seen(BTreeMap<String, String>);

impl Seen {
    fn add(&mut self, place: &str, text: &str) {
        self.0.entry(place.to_owned()).or_default().push_str(text);
    }

    fn files(&mut self, folder: &Path) {
        for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
            let path = entry.path();
            if path.is_dir() {
                self.files(&path);
            } else {
                let text = String::from_utf8_lossy(&fs::read(&path).unwrap()).into_owned();
                self.add(&path.display().to_string(), &text);
            }
        }
    }

    /// Adds the name, labels and data of every config in the swarm. Returns the number of configs.
    fn store(&mut self, engine: &Engine) -> usize {
        let configs = engine.get("/configs");
        let configs = configs.as_array().unwrap();
        for config in configs {
            let data = config["Spec"]["Data"].as_str().unwrap_or_default();
            let data = base64::engine::general_purpose::STANDARD.decode(data).unwrap();
            self.add(
                &format!("config {}", config["Spec"]["Name"]),
                &format!("{}{}", config["Spec"]["Labels"], String::from_utf8_lossy(&data)),
            );
        }
        configs.len()
    }

    /// Adds a recording, and the whole screen after each frame. A frame holds only the changed cells, so a secret could
    /// be split across frames.
    fn recording(&mut self, path: &Path) {
        let text = fs::read_to_string(path).unwrap();
        self.add("the recording", &text);
        let mut screen = blank_screen(45, 140);
        for line in text.lines().skip(1) {
            let (_, _, frame): (f64, String, String) = serde_json::from_str(line).unwrap();
            screen.process(frame.as_bytes());
            self.add("a recorded screen", &screen.screen().contents());
        }
    }

    fn verb(&mut self, program: &Program, args: &[&str]) -> Option<i32> {
        let said = program.run(args);
        self.add(&format!("what {args:?} said"), &format!("{}{}", said.out, said.err));
        said.code
    }

    /// Adds everything that other users of the machine can see of a process.
    fn process(&mut self, pid: i32) {
        for file in ["cmdline", "environ"] {
            let text = fs::read(format!("/proc/{pid}/{file}")).unwrap_or_default();
            self.add(&format!("{file} of the console"), &String::from_utf8_lossy(&text));
        }
    }
}

/// Runs commands for a successful change, a failing change, a change that is interrupted and rolled back, and a
/// rollback.
fn verbs(seen: &mut Seen, program: &Program, hosts: &[String; 3]) {
    let pin = |at: usize, tag: &str| format!("{}={}/app:{tag}", ["a", "b", "c"][at], hosts[at]);
    for args in
        [&["status", "--json"][..], &["check", "shop"], &["pins", "shop", "--permanent"], &["pins", "shop", "--json"]]
    {
        seen.verb(program, args);
    }
    let (a2, b2, bad) = (pin(0, "2"), pin(1, "2"), pin(1, "bad"));
    seen.verb(program, &["plan", "shop", "--pin", &a2, "--pin", &b2, "--json"]);
    let quick = ["--settle", "0", "--ack", "--reason", "a test of secrets"];
    assert_eq!(
        seen.verb(program, &[&["apply", "shop", "--pin", &a2, "--pin", &b2], &quick[..]].concat()),
        Some(0),
        "{}",
        seen.0.values().next_back().unwrap()
    );
    assert_eq!(seen.verb(program, &[&["apply", "shop", "--pin", &bad, "--json"], &quick[..]].concat()), Some(1));
    let (a1, b1) = (pin(0, "1"), pin(1, "1"));
    assert_eq!(
        seen.verb(program, &[&["apply", "shop", "--pin", &a1, "--pin", &b1, "--step", "--json"], &quick[..]].concat()),
        Some(5)
    );
    let history = program.run(&["history", "--json"]).exit(0).json();
    let change = history["changes"][0]["id"].as_str().unwrap().to_owned();
    assert_eq!(seen.verb(program, &["resume", &change, "--roll-back", "--settle", "0"]), Some(0));
    let done = history["changes"].as_array().unwrap().iter().find(|one| one["outcome"] == "done").unwrap();
    assert_eq!(
        seen.verb(
            program,
            &["rollback", "shop", "--to", done["id"].as_str().unwrap(), "--settle", "0", "--ack", "--json"]
        ),
        Some(0)
    );
    for args in
        [&["history"][..], &["history", "--json"], &["status"], &["inspect", &format!("{}/app:2", hosts[1]), "--json"]]
    {
        seen.verb(program, args);
    }
}

/// Logs in with a typed password in the console, makes a plan with those credentials, and captures every screen along
/// the way.
fn console(seen: &mut Seen, simulated: &Simulated, home: &Path) {
    let text = |sub: &str| home.join(sub).display().to_string();
    let environment = [
        ("DOCKER_HOST".to_owned(), format!("unix://{}", simulated.socket().display())),
        ("XDG_STATE_HOME".to_owned(), text("state")),
        ("XDG_CONFIG_HOME".to_owned(), text("config")),
        ("DOCKER_CONFIG".to_owned(), text("docker")),
        ("PINNACE_LOG".to_owned(), text("program.log")),
        ("PINNACE_LOG_LEVEL".to_owned(), "debug".to_owned()),
    ];
    let program = Path::new(env!("CARGO_BIN_EXE_pinnace"));
    let recording = home.join("console.cast");
    let args = ["--record", recording.to_str().unwrap()];
    let mut terminal = Terminal::start(program, &args, &environment, (140, 45));
    let at = |seen: &mut Seen, terminal: &mut Terminal, keys: &str, what: &str| {
        terminal.press(keys);
        terminal.wait(what, Duration::from_secs(20), |text| text.contains(what));
        seen.add(&format!("the screen with {what:?}"), &terminal.text());
    };
    at(seen, &mut terminal, "", "shop");
    at(seen, &mut terminal, "/shop_c\rggG", "1 shown");
    at(seen, &mut terminal, "pt", "[service.c]");
    terminal.press(&("\u{1b}[B".repeat(12) + "\u{1b}[A"));
    terminal.press("\u{1b}[H\u{1b}[3~\u{1b}[3~\u{1b}[F\u{7f}\u{7f}2\"");
    // Wait for the editor's footer first. A partly drawn frame can still show the list's footer, which also offers `L`,
    // and an `L` sent right after Escape is read as Alt-L.
    at(seen, &mut terminal, "", "esc leave editor");
    at(seen, &mut terminal, "", "app:2\"");
    at(seen, &mut terminal, "\u{1b}", "L log in");
    at(seen, &mut terminal, "L", "password");
    terminal.press("ops\t");
    for c in PLANTED[2].1.chars() {
        terminal.press(&c.to_string());
        seen.add("the screen with the form", &terminal.text());
    }
    at(seen, &mut terminal, "\r", "linux/amd64");
    seen.process(terminal.pid());
    at(seen, &mut terminal, "P", "preview");
    terminal.choose("apply");
    at(seen, &mut terminal, "", "Done.");
    at(seen, &mut terminal, "h", "a test of secrets");
    terminal.press("\u{3}");
    assert_eq!(terminal.end(Duration::from_secs(20)), 0);
    seen.recording(&recording);
}

#[test]
fn the_values_of_a_hotfix_and_a_rollback_reach_the_terminal_and_nothing_else() {
    let simulated = Simulated::start();
    let engine = Engine::new(&simulated.socket());
    let (earlier, now) = (PLANTED[3].1, PLANTED[2].1);
    let mut service = engine.get("/services/shop_a");
    service["Spec"]["TaskTemplate"]["ContainerSpec"]["Env"][0] = json!(format!("PGPASSWORD={now}"));
    engine.post(
        &format!("/services/shop_a/update?version={}", service["Version"]["Index"]),
        &service["Spec"].to_string(),
    );

    let home = tempfile::tempdir().unwrap();
    let path = |name: &str| home.path().join(name).display().to_string();
    let mut environment = vec![
        ("DOCKER_HOST".to_owned(), format!("unix://{}", simulated.socket().display())),
        ("PINNACE_LOG_LEVEL".to_owned(), "debug".to_owned()),
    ];
    environment.extend(
        ["XDG_STATE_HOME", "XDG_CONFIG_HOME", "DOCKER_CONFIG", "PINNACE_LOG"].map(|name| (name.to_owned(), path(name))),
    );
    let program = Path::new(env!("CARGO_BIN_EXE_pinnace"));
    let mut terminal = Terminal::start(program, &["--record", &path("cast")], &environment, (140, 45));
    let at = |terminal: &mut Terminal, keys: &str, what: &str| {
        terminal.press(keys);
        terminal.wait(what, Duration::from_secs(20), |text| text.contains(what));
    };
    at(&mut terminal, "", "shop");
    at(&mut terminal, "/shop_a\rggG", "1 shown");
    at(&mut terminal, "e", "(hidden)");
    assert_eq!(found(&terminal.text()), None);
    at(&mut terminal, "jjv", now);
    at(&mut terminal, &format!("aTYPED={earlier}"), earlier);
    at(&mut terminal, "\r", "TYPED added");
    at(&mut terminal, "q", "1 shown");
    at(&mut terminal, "B", "rev-");
    at(&mut terminal, "j\r", "preview");
    at(&mut terminal, "v", now);
    // The copy key `y` must do nothing in this window. Ctrl-L then redraws the whole screen.
    terminal.press("y\u{c}");
    terminal.wait("both values", Duration::from_secs(20), |text| text.contains(now) && text.contains(earlier));
    let mut seen = Seen::default();
    at(&mut terminal, "m", " messages ");
    terminal.wait("no value", Duration::from_secs(20), |text| found(text).is_none());
    terminal.press("\u{3}");
    assert_eq!(terminal.end(Duration::from_secs(20)), 0);

    assert!(!terminal.written().contains("\u{1b}]52;"), "nothing was copied");
    seen.recording(&home.path().join("cast"));
    assert!(seen.0["a recorded screen"].contains("earlier  (shown on the screen only)"));
    seen.files(home.path());
    assert!(seen.0[&path("PINNACE_LOG")].contains("/tasks?"));
    seen.store(&engine);
    let leaks: Vec<String> =
        seen.0.iter().filter_map(|(place, text)| Some(format!("{place}: {}", found(text)?))).collect();
    assert!(leaks.is_empty(), "{leaks:#?}");
}

#[test]
fn no_secret_is_written_anywhere() {
    let simulated = Simulated::start();
    let hosts = hosts(simulated.port);
    let program = Program::new(&simulated.socket());
    let home = program.home().to_owned();
    let log = home.join("program.log");
    let program = program.with("PINNACE_LOG", log.to_str().unwrap()).with("PINNACE_LOG_LEVEL", "debug");
    let auth = base64::engine::general_purpose::STANDARD.encode(format!("ops:{}", PLANTED[0].1));
    program.docker_config(&json!({"auths": {&hosts[0]: {"auth": auth}}, "credHelpers": {&hosts[1]: "planted"}}));
    let told = json!({"ServerURL": hosts[1], "Username": "ops", "Secret": PLANTED[1].1});
    let children = home.join("children");
    let script = format!(
        "{{ echo \"$0 $@\"; env; tr '\\0' ' ' < /proc/$PPID/cmdline; }} >> {}\ncat > /dev/null\necho '{told}'",
        children.display()
    );
    program.helper("planted", &script);
    let mut seen = Seen::default();
    verbs(&mut seen, &program, &hosts);
    console(&mut seen, &simulated, &home);
    seen.files(&home.join("state"));
    seen.files(&home.join("config"));
    seen.add("what children got", &fs::read_to_string(&children).unwrap_or_default());
    let log = fs::read_to_string(&log).unwrap();
    for line in ["/update?version", ": shop_a: done", "127.0.0.1:", "connected to unix://"] {
        assert!(log.contains(line), "no {line:?} in the log");
    }
    seen.add("program.log", &log);
    let configs = seen.store(&Engine::new(&simulated.socket()));
    // The search proves nothing unless every expected object existed.
    assert!(configs >= 13, "records and slots of five changes, and the logs of three: {configs}");
    for place in ["program.log", ".jsonl", "what children got", "the screen with the form", "a recorded screen"] {
        let text = seen.0.iter().find(|(name, _)| name.contains(place)).map(|(_, text)| text.len());
        assert!(text.is_some_and(|length| length > 100), "nothing in {place}: {:?}", seen.0.keys());
    }
    let spec: Value = Engine::new(&simulated.socket()).get("/services/shop_a");
    assert!(found(&spec.to_string()).is_some(), "what is planted is found where it is");
    assert!(found(&auth).is_some() && found(&format!("x{auth}")).is_some());
    let leaks: Vec<String> =
        seen.0.iter().filter_map(|(place, text)| Some(format!("{place}: {}", found(text)?))).collect();
    assert!(leaks.is_empty(), "{leaks:#?}");
}

#[test]
fn an_error_does_not_repeat_the_secrets_of_an_address() {
    let simulated = Simulated::start();
    let program = Program::new(&simulated.socket());
    let address = "https://ci:hid/den@shop.example/up?token=hidden";
    for args in [
        &["deploy", "shop", address, "-c", "stack.yml"][..],
        &["deploy", "shop", "--timeout", address],
        &[address],
        &["status", "--context", address],
        &["status", "--host", "ssh://ci:hidden@shop.example"],
        &["inspect", address],
        &["inspect", "ci:hidden@shop.example:5000/app:1"],
        &["plan", "shop_a", "--json", "--pin", "ci:hidden@shop.example/app:1"],
    ] {
        let said = program.run(args);
        // Remove the word "credentials", because it contains "den", a part of the password.
        let err = said.err.replace("credentials", "");
        assert!(err.contains("shop.example") && !err.contains("hid") && !err.contains("den"), "{said:?}");
    }
}
