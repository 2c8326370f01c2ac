//! An engine behind SSH: a real `sshd` behind a jump host, and a key whose passphrase only an agent knows.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use tempfile::TempDir;

use crate::lab::{Group, Lab, Program, wait_for};
use crate::support::terminal::Terminal;
use crate::terminals::end_to_end::there_and_back;

/// The manager's address, which uses a host alias from the SSH configuration.
const MANAGER: &str = "ssh://mgr";
/// The port of the manager's `sshd`. The jump host uses the next port. Each server listens on its own loopback address.
const PORT: u16 = 22;

/// A lab manager behind SSH, and the SSH configuration that an operator needs to reach the manager.
struct SshHosts {
    folder: TempDir,
    /// The last byte of the loopback addresses, which lets tests run in parallel.
    place: u8,
    agent: i32,
}

impl SshHosts {
    /// Starts both SSH servers and the agent. Each test must use a different `place`.
    fn start(lab: &Lab, place: u8) -> Self {
        let hosts = Self { folder: tempfile::tempdir().unwrap(), place, agent: 0 };
        std::fs::create_dir_all("/run/sshd").unwrap();
        for (key, passphrase) in [("host", ""), ("key", "correct horse")] {
            run(Command::new("ssh-keygen").args(["-q", "-t", "ed25519", "-N", passphrase, "-f"]).arg(hosts.path(key)));
        }
        for (name, address) in [("mgr", 1), ("jump", 2)] {
            hosts.serve(name, address, &lab.socket(1));
        }
        let key = hosts.text("key");
        let known = std::fs::read_to_string(hosts.path("host.pub")).unwrap();
        std::fs::write(hosts.path("known"), format!("* {known}")).unwrap();
        let common = format!("IdentityFile {key}\nUser root\nUserKnownHostsFile {}\n", hosts.text("known"));
        let config = format!(
            "Host mgr\nHostName 127.{place}.0.1\nProxyJump jump\n{common}\nHost jump\nHostName 127.{place}.0.2\n{common}"
        );
        std::fs::write(hosts.path("config"), config).unwrap();
        hosts.with_agent()
    }

    fn with_agent(mut self) -> Self {
        let socket = self.text("agent");
        let told = run(Command::new("ssh-agent").args(["-s", "-a", &socket]));
        let pid = told.split("SSH_AGENT_PID=").nth(1).and_then(|rest| rest.split(';').next());
        self.agent = pid.unwrap().parse().unwrap();
        let ask = self.path("ask");
        script(&ask, "echo correct horse");
        let add = ["SSH_ASKPASS_REQUIRE", "SSH_ASKPASS", "SSH_AUTH_SOCK"];
        let values = ["force", ask.to_str().unwrap(), &socket];
        run(Command::new("ssh-add").arg(self.path("key")).envs(add.into_iter().zip(values)).stdin(Stdio::null()));
        self
    }

    fn serve(&self, name: &str, address: u8, engine: &Path) {
        let config = format!(
            "ListenAddress 127.{}.0.{address}\nPort {PORT}\nHostKey {}\nAuthorizedKeysFile {}\nPidFile {}\nStrictModes no\n\
             UsePAM no\nPasswordAuthentication no\nKbdInteractiveAuthentication no\nLogLevel VERBOSE\n\
             SetEnv DOCKER_HOST=unix://{}\n",
            self.place,
            self.text("host"),
            self.text("key.pub"),
            self.text(&format!("{name}.pid")),
            engine.display()
        );
        std::fs::write(self.path(&format!("{name}.conf")), config).unwrap();
        self.listen(name);
    }

    fn listen(&self, name: &str) {
        let [config, log] = ["conf", "log"].map(|ending| self.text(&format!("{name}.{ending}")));
        run(Command::new("/usr/sbin/sshd").args(["-f", &config, "-E", &log]));
        wait_for("sshd", 10, || self.pid(name));
    }

    fn pid(&self, name: &str) -> Option<i32> {
        std::fs::read_to_string(self.path(&format!("{name}.pid"))).ok()?.trim().parse().ok()
    }

    /// Drops all connections to the manager, as a firewall restart would.
    fn cut(&self) {
        let server = self.pid("mgr").unwrap().to_string();
        assert!(Command::new("pkill").args(["-KILL", "-P", &server]).status().unwrap().success(), "no connection");
    }

    /// Kills the manager's `sshd` and its connections, and restarts the server after one connection attempt has been
    /// refused.
    fn kill_and_restart(&self) {
        let refusals = || std::fs::read_to_string(self.path("jump.log")).unwrap().matches("connect_to ").count();
        let (server, before) = (self.pid("mgr").unwrap().to_string(), refusals());
        // Stop the server first, so that it accepts no connection between the two kills.
        run(Command::new("kill").args(["-STOP", &server]));
        self.cut();
        run(Command::new("kill").args(["-KILL", &server]));
        std::fs::remove_file(self.path("mgr.pid")).unwrap();
        wait_for("a refused attempt to connect", 60, || (refusals() > before).then_some(()));
        self.listen("mgr");
    }

    /// Returns the largest number of channels that were open at the same time in one connection to the manager.
    fn channels(&self) -> usize {
        let log = std::fs::read_to_string(self.path("mgr.log")).unwrap();
        let (mut open, mut most) = (0_usize, 0);
        for line in log.lines() {
            if line.starts_with("Accepted publickey") {
                open = 0;
            } else if line.starts_with("Starting session: command") {
                open += 1;
            } else if line.starts_with("Close session") {
                open = open.saturating_sub(1);
            }
            most = most.max(open);
        }
        most
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn text(&self, name: &str) -> String {
        self.path(name).display().to_string()
    }

    /// Installs an `ssh` wrapper that selects the test's configuration. Setting `HOME` is not enough, because `ssh`
    /// takes the home folder from the system's user database.
    fn shadow_ssh(&self, bin: &Path) {
        std::fs::create_dir_all(bin).unwrap();
        script(&bin.join("ssh"), &format!("exec /usr/bin/ssh -F {} \"$@\"", self.text("config")));
    }

    fn environment(&self) -> Vec<(String, String)> {
        let bin = self.path("bin");
        self.shadow_ssh(&bin);
        let path = std::env::var("PATH").unwrap_or_default();
        [
            ("DOCKER_HOST", MANAGER.to_owned()),
            ("SSH_AUTH_SOCK", self.text("agent")),
            ("PATH", format!("{}:{path}", bin.display())),
        ]
        .map(|(key, value)| (key.to_owned(), value))
        .into()
    }

    fn program(&self, lab: &Lab) -> Program {
        self.environment().iter().fold(lab.program(1), |program, (key, value)| program.with(key, value))
    }
}

impl Drop for SshHosts {
    fn drop(&mut self) {
        for pid in [self.pid("mgr"), self.pid("jump"), Some(self.agent)].into_iter().flatten().filter(|pid| *pid > 0) {
            let _ = Command::new("kill").arg(pid.to_string()).status();
        }
    }
}

fn script(path: &Path, text: &str) {
    std::fs::write(path, format!("#!/bin/sh\n{text}\n")).unwrap();
    std::fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
}

fn run(command: &mut Command) -> String {
    let done = command.output().unwrap();
    assert!(done.status.success(), "{command:?}: {}", String::from_utf8_lossy(&done.stderr));
    String::from_utf8(done.stdout).unwrap()
}

#[test]
#[ignore = "needs the lab"]
fn the_whole_workflow_over_ssh() {
    let lab = Lab::get();
    let hosts = SshHosts::start(&lab, 31);
    there_and_back(&lab, "ssh", |size, config| Terminal::console_at(&hosts.environment(), size, config));
    let channels = hosts.channels();
    assert!((1..=4).contains(&channels), "{channels} channels");
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn the_forwardings_of_the_users_configuration_are_left_out() {
    let lab = Lab::get();
    let hosts = SshHosts::start(&lab, 39);
    let (port, agents) = (hosts.path("port"), hosts.path("agents"));
    let config = std::fs::read_to_string(hosts.path("config")).unwrap();
    let forwardings = format!("Host mgr\nForwardAgent yes\nLocalForward {} 127.39.0.1:22\n", port.display());
    std::fs::write(hosts.path("config"), forwardings + &config).unwrap();
    script(
        &hosts.path("session"),
        &format!("echo \"agent=$SSH_AUTH_SOCK\" >>{}; exec $SSH_ORIGINAL_COMMAND", agents.display()),
    );
    let key = std::fs::read_to_string(hosts.path("key.pub")).unwrap();
    std::fs::write(hosts.path("key.pub"), format!("command=\"{}\" {key}", hosts.text("session"))).unwrap();

    hosts.program(&lab).run(&["journal", "check"]);
    let sessions = std::fs::read_to_string(&agents).unwrap();
    assert!(sessions.lines().all(|line| line == "agent=") && !port.exists(), "{sessions}");

    run(Command::new(hosts.path("bin/ssh")).args(["mgr", "true"]).envs(hosts.environment()));
    assert!(std::fs::read_to_string(&agents).unwrap().contains("agent=/") && port.exists(), "plain ssh forwards both");
}

/// Follows more logs than there are SSH channels. Other calls must still get through.
#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn logs_and_calls_share_four_channels() {
    let lab = Lab::get();
    let hosts = SshHosts::start(&lab, 34);
    let chatty = lab.push("it/ssh/chatty:1", "chatty:1", &[]);
    let parts = ["a", "b", "c", "d", "e", "f"];
    let group = Group::stack(&lab, &parts.map(|part| (part, chatty.text.as_str())));
    group.wait_until_up();
    hosts.program(&lab).run(&["logs", &group.text]).exit(0);
    let (mut terminal, _folder) = Terminal::console_at(&hosts.environment(), (120, 40), "");
    let soon = std::time::Duration::from_secs(20);
    terminal.wait("first screen", soon, |text| text.contains("╭ Services"));
    terminal.filter(&group.name, |text| text.contains("6 shown"));
    terminal.press("gg");
    terminal.press("l");
    terminal.wait("the logs of the group", soon, |text| text.contains("╭ Log") && text.contains(" line "));
    terminal.press("\x1b");
    terminal.wait("the fleet", soon, |text| text.contains("6 shown"));
    terminal.press("\u{3}");
    terminal.end(soon);
    let channels = hosts.channels();
    assert!((1..=4).contains(&channels), "{channels} channels");
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_lost_connection_loses_no_change() {
    let lab = Lab::get();
    let hosts = SshHosts::start(&lab, 32);
    let (old, new) = (lab.push("it/ssh/app:1", "sleep", &[]), lab.push("it/ssh/app:2", "sleep", &[]));
    let group = Group::stack(&lab, &[("a", &old.text), ("b", &old.text), ("c", &old.text)]);
    group.record(&lab);
    let program = hosts.program(&lab);
    let pins: Vec<String> = ["a", "b", "c"].iter().map(|part| format!("--pin={part}={}", new.text)).collect();
    let mut args = vec!["apply", &group.name, "--settle", "0"];
    args.extend(pins.iter().map(String::as_str));
    let running = program.start(&args);
    for (updated, interrupt) in [("d", SshHosts::kill_and_restart as fn(&SshHosts)), ("dd", SshHosts::cut)] {
        wait_for("a finished unit", 60, || {
            group.tickets().first().is_some_and(|slot| slot.1.starts_with(updated)).then_some(())
        });
        interrupt(&hosts);
    }
    running.end().exit(0);
    assert_eq!(group.tickets().iter().map(|slot| slot.1.as_str()).collect::<Vec<_>>(), ["ddd"]);
    for service in &group.services {
        assert_eq!(lab.engine(2).image(service), new.pinned());
    }
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_login_that_fails_says_why() {
    let lab = Lab::get();
    let hosts = SshHosts::start(&lab, 33);
    let refused = hosts.program(&lab).with("SSH_AUTH_SOCK", "").run(&["status"]).exit(4);
    assert!(refused.err.contains("Permission denied") && refused.err.contains("ssh-add"), "{}", refused.err);
    std::fs::write(hosts.path("known"), "").unwrap();
    let unknown = hosts.program(&lab).run(&["status"]).exit(4);
    assert!(unknown.err.contains("Host key verification failed"), "{}", unknown.err);
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_stack_file_is_deployed_over_ssh() {
    let lab = Lab::get();
    let (hosts, stack) = (SshHosts::start(&lab, 35), crate::lab::name("ssh"));
    let (program, image) = (hosts.program(&lab), lab.push("it/ssh/app:1", "sleep", &[]));
    let group = Group::known(&lab, "stack", &stack, vec![format!("{stack}_remote")]);
    let file = format!(
        "version: '3.8'\nnetworks: {{host: {{external: true}}}}\nservices: {{remote: {{image: '{}', networks: [host]}}}}",
        image.text
    );
    program.run(&["deploy", &stack, "--stack-file", &program.file(&file), "--settle", "0"]).exit(0);
    assert_eq!(group.tasks()[0][0].1, image.pinned());
    assert!(hosts.channels() > 0);
}
