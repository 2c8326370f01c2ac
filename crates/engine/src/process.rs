//! Everything that distinguishes one run of pinnace from another: the clock, the name in the journal, the operator, the
//! generated ids and the signals.
//!
//! All of these come from a [`Process`], so that tests and the demo can replace them with reproducible values.

mod end_signals;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use pinnace_core::journal::operator_with_sudo;
use pinnace_core::swarm::id::ChangeId;
use pinnace_core::text::sanitize::{clean, quoted};
use sha2::{Digest as _, Sha256};
use uuid::Uuid;

pub use self::end_signals::EndSignals;
use self::end_signals::ReceivedSignals;
use crate::clock::Clock;

/// The maximum number of ancestor processes that are searched for `SSH_CONNECTION`.
const ABOVE: usize = 16;

/// The source of the time, the identity and new ids for one run of pinnace, either real or simulated.
#[derive(Clone, Debug)]
pub struct Process {
    clock: Clock,
    /// `None` for a real process.
    simulated: Option<Arc<Simulated>>,
    signals: Arc<ReceivedSignals>,
}

#[derive(Debug)]
struct Simulated {
    number: u32,
    ids_made: AtomicU32,
}

impl Process {
    pub fn real(clock: Clock) -> Self {
        Self { clock, simulated: None, signals: ReceivedSignals::new() }
    }

    /// Creates a process that is independent of the machine: the same number and clock always give the same names and
    /// ids. Each simulated process has its own host name, so it cannot detect that another process has ended.
    pub fn simulated(clock: Clock, number: u32) -> Self {
        let simulated = Some(Arc::new(Simulated { number, ids_made: AtomicU32::new(0) }));
        Self { clock, simulated, signals: ReceivedSignals::new() }
    }

    /// Catches SIGTERM, SIGHUP and SIGINT. After the first call, these signals no longer end the process.
    pub fn end_signals(&self) -> EndSignals {
        self.signals.listen()
    }

    /// Delivers a signal without the operating system, which cannot address a simulated process.
    pub fn simulate_signal(&self, name: &'static str) {
        self.signals.add(name);
    }

    pub fn clock(&self) -> Clock {
        self.clock
    }

    /// Returns the `sudo` prefix that runs a command as this process's user, and so with the same Docker socket and
    /// registry credentials. `None` if pinnace was not started through `sudo`.
    pub fn sudo(&self) -> Option<String> {
        let var = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty() && !self.is_simulated());
        let caller = var("SUDO_USER")?;
        Some(match var("USER") {
            Some(user) if user != "root" && user != caller => format!("sudo -u {}", quoted(&user)),
            _ => "sudo".to_owned(),
        })
    }

    pub(crate) fn is_simulated(&self) -> bool {
        self.simulated.is_some()
    }

    pub(crate) fn id(&self) -> u32 {
        self.simulated.as_ref().map_or_else(std::process::id, |simulated| simulated.number)
    }

    /// Returns the name of this process in the journal, as `host boot-id pid`.
    pub(crate) fn identity(&self) -> String {
        match &self.simulated {
            Some(_) => format!("host-{0} simulated {0}", self.id()),
            None => format!("{} {} {}", host(), boot_id(), self.id()),
        }
    }

    /// True if the process with the given [`Self::identity`] has certainly ended.
    pub(crate) fn knows_has_ended(&self, identity: &str) -> bool {
        self.simulated.is_none() && is_gone(identity)
    }

    /// Describes who runs this process, for the journal. For example: `root (sudo by ana) from 10.0.0.5 on manager1`.
    pub fn operator(&self) -> String {
        if self.simulated.is_some() { "ops on manager".to_owned() } else { operator() }
    }

    /// Generates the id of a new change. It is a `UUIDv7`, so that ids sort by age.
    pub fn new_change(&self) -> ChangeId {
        self.new_uuid().to_string().into()
    }

    /// Generates a random name under which this process owns a change's ticket.
    pub(crate) fn new_owner(&self) -> String {
        self.new_uuid().simple().to_string()[16..].to_owned()
    }

    pub(crate) fn new_uuid(&self) -> Uuid {
        let Some(simulated) = &self.simulated else { return Uuid::now_v7() };
        let nth = simulated.ids_made.fetch_add(1, Ordering::Relaxed);
        let hash = Sha256::digest(format!("{} {nth}", simulated.number));
        let millis = u64::try_from(self.clock.now().0).unwrap_or(0);
        uuid::Builder::from_unix_timestamp_millis(millis, &std::array::from_fn(|at| hash[at])).into_uuid()
    }
}

/// True if the process with this identity has certainly ended: it ran on this host since the last boot, and its pid no
/// longer exists.
///
/// A process in another pid namespace would wrongly appear to have ended, so the boot id includes the namespace.
fn is_gone(identity: &str) -> bool {
    let mut parts = identity.split(' ');
    let (Some(host_name), Some(boot), Some(pid)) = (parts.next(), parts.next(), parts.next()) else { return false };
    if host_name != host() || boot != boot_id() {
        return false;
    }
    let Ok(pid) = pid.parse::<i32>() else { return false };
    let Some(pid) = rustix::process::Pid::from_raw(pid) else { return false };
    matches!(rustix::process::test_kill_process(pid), Err(rustix::io::Errno::SRCH))
}

fn host() -> String {
    rustix::system::uname().nodename().to_string_lossy().replace(' ', "_")
}

/// Returns the kernel's boot id, followed by the pid namespace of this process.
fn boot_id() -> String {
    let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
    let space = std::fs::read_link("/proc/self/ns/pid").map_or_default(|link| link.to_string_lossy().into_owned());
    format!("{}/{}", boot.trim(), space.trim_start_matches("pid:"))
}

/// The known CI systems: the name, the environment variables that name who started the job, and the variable that holds
/// the commit.
const PIPELINES: [(&str, &[&str], &str); 2] = [
    ("GitHub", &["GITHUB_TRIGGERING_ACTOR", "GITHUB_ACTOR"], "GITHUB_SHA"),
    ("GitLab", &["GITLAB_USER_LOGIN"], "CI_COMMIT_SHA"),
];
/// The maximum length of a user name from a CI system, in characters.
const LONGEST_NAME: usize = 64;

/// Describes who started the current CI job, such as `ana (GitHub, commit 1a2b3c4)`. `None` outside CI.
fn pipeline_user(var: impl Fn(&str) -> Option<String>) -> Option<String> {
    PIPELINES.into_iter().find_map(|(system, users, commit)| {
        let user: String = users.iter().find_map(|name| var(name))?.chars().take(LONGEST_NAME).collect();
        let commit = var(commit).map_or_default(|commit| format!(", commit {commit:.7}"));
        Some(clean(&format!("{user} ({system}{commit})")))
    })
}

/// Describes who runs pinnace, and on which host. In CI, this is the user who started the job. Otherwise it is the
/// system user, with the caller of `sudo` and the SSH client's address if there are any.
fn operator() -> String {
    let var = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
    if let Some(user) = pipeline_user(var) {
        return format!("{user} on {}", host());
    }
    let uid = rustix::process::getuid().as_raw();
    let users = std::fs::read_to_string("/etc/passwd").unwrap_or_default();
    let mut text = user(&users, uid).or_else(|| var("USER")).unwrap_or_else(|| uid.to_string());
    if let Some(sudo) = var("SUDO_USER") {
        text = operator_with_sudo(&text, &sudo);
    }
    // `sudo` removes `SSH_CONNECTION`, but the shell that started `sudo` still has it.
    let ssh = var("SSH_CONNECTION").or_else(|| inherited(Path::new("/proc"), "SSH_CONNECTION"));
    if let Some(origin) = ssh.as_deref().and_then(|ssh| ssh.split(' ').next()) {
        text = format!("{text} from {origin}");
    }
    format!("{text} on {}", host())
}

/// Looks up the name for a user id. `users` is the content of `/etc/passwd`.
fn user(users: &str, uid: u32) -> Option<String> {
    let mut lines = users.lines().map(|line| line.split(':').collect::<Vec<_>>());
    let found = lines.find(|fields| fields.get(2).is_some_and(|id| *id == uid.to_string()))?;
    found.first().map(|name| (*name).to_owned())
}

/// Returns the value of an environment variable from the nearest ancestor process that has the variable. Processes with
/// an unreadable environment are skipped.
fn inherited(processes: &Path, name: &str) -> Option<String> {
    let mut pid = rustix::process::getppid()?.as_raw_nonzero().get();
    for _ in 0..ABOVE {
        let process = processes.join(pid.to_string());
        let environment = std::fs::read(process.join("environ")).unwrap_or_default();
        let mut pairs = environment.split(|byte| *byte == 0).map(String::from_utf8_lossy);
        let value = pairs.find_map(|pair| Some(pair.strip_prefix(name)?.strip_prefix('=')?.to_owned()));
        if value.as_ref().is_some_and(|value| !value.is_empty()) {
            return value;
        }
        // The format is `pid (name) state ppid …`, where the name may contain any character.
        let stat = std::fs::read_to_string(process.join("stat")).ok()?;
        pid = stat.rsplit_once(')')?.1.split_whitespace().nth(1)?.parse().ok().filter(|pid| *pid > 1)?;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pipeline_names_its_user_and_commit() {
        for (variables, expected) in [
            ("GITHUB_ACTOR=octocat GITHUB_SHA=3f2a9c1e77", Some("octocat (GitHub, commit 3f2a9c1)")),
            ("GITHUB_ACTOR=octocat GITHUB_TRIGGERING_ACTOR=ops", Some("ops (GitHub)")),
            ("GITLAB_USER_LOGIN=ops CI_COMMIT_SHA=3f2a9c1e77", Some("ops (GitLab, commit 3f2a9c1)")),
            ("CI_COMMIT_SHA=3f2a9c1e77", None),
        ] {
            let var = |name: &str| {
                variables.split(' ').find_map(|entry| Some(entry.strip_prefix(name)?.strip_prefix('=')?.to_owned()))
            };
            assert_eq!(pipeline_user(var).as_deref(), expected);
        }
    }

    #[test]
    fn users_have_names() {
        let users = "root:x:0:0:root:/root:/bin/bash\nann:x:1000:1000::/home/ann:/bin/sh\n";
        assert_eq!((user(users, 1000).as_deref(), user(users, 10)), (Some("ann"), None));
        assert!(operator().ends_with(&format!(" on {}", host())), "{}", operator());
    }

    #[test]
    fn the_connection_is_found_above_sudo() {
        let processes = tempfile::tempdir().unwrap();
        let parent = rustix::process::getppid().unwrap().as_raw_nonzero().get();
        for (pid, above, environment) in [
            (parent, 70, "SUDO_USER=ann\0TERM=xterm\0"),
            (70, 60, "SSH_CONNECTION=\0"),
            (60, 1, "A=b\0SSH_CONNECTION=10.1.2.3 5022 10.9.9.9 22\0"),
        ] {
            let folder = processes.path().join(pid.to_string());
            std::fs::create_dir(&folder).unwrap();
            std::fs::write(folder.join("environ"), environment).unwrap();
            std::fs::write(folder.join("stat"), format!("{pid} (a) b) S {above} 1 1")).unwrap();
        }
        let found = inherited(processes.path(), "SSH_CONNECTION");
        assert_eq!(found.as_deref(), Some("10.1.2.3 5022 10.9.9.9 22"));
        assert_eq!(inherited(processes.path(), "NOTHING"), None);
    }
}
