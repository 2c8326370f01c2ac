//! What tells one run of the program from another: its clock, its name in the journal, its operator and the ids that it makes.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use pinnace_core::swarm::id::ChangeId;
use pinnace_core::text::sanitize::{clean, quoted};
use sha2::{Digest as _, Sha256};
use uuid::Uuid;

use crate::clock::Clock;

/// The number of parent processes that are searched for the SSH connection.
const ABOVE: usize = 16;

/// One run of the program.
#[derive(Clone, Debug)]
pub struct Process {
    clock: Clock,
    /// `None` for the process of the operating system.
    simulated: Option<Arc<Simulated>>,
}

#[derive(Debug)]
struct Simulated {
    number: u32,
    ids_made: AtomicU32,
}

impl Process {
    pub fn real(clock: Clock) -> Self {
        Self { clock, simulated: None }
    }

    /// Makes a process that takes nothing from the machine: the same number and clock give the same names and ids. Each runs
    /// on a host of its own, so that none sees that another has ended.
    pub fn simulated(clock: Clock, number: u32) -> Self {
        Self { clock, simulated: Some(Arc::new(Simulated { number, ids_made: AtomicU32::new(0) })) }
    }

    pub fn clock(&self) -> Clock {
        self.clock
    }

    /// Returns the `sudo` that gives a command the user of this process, and so its socket and its logins; `None` without one.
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

    /// Returns its name in the journal: `host boot-id pid`.
    pub(crate) fn identity(&self) -> String {
        match &self.simulated {
            Some(_) => format!("host-{0} simulated {0}", self.id()),
            None => format!("{} {} {}", host(), boot_id(), self.id()),
        }
    }

    /// Returns whether the process with this [`Self::identity`] has certainly ended.
    pub(crate) fn sees_end_of(&self, identity: &str) -> bool {
        self.simulated.is_none() && is_gone(identity)
    }

    /// Describes its operator for the journal.
    pub fn operator(&self) -> String {
        if self.simulated.is_some() { "ops on manager".to_owned() } else { operator() }
    }

    /// Creates the id of a new change: a `UUIDv7`, so that ids sort by age.
    pub fn new_change(&self) -> ChangeId {
        self.new_uuid().to_string().into()
    }

    /// Creates a random name for the owner of a ticket.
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

/// Returns whether the process of an identity has certainly ended: it ran on this host, since this boot, and
/// does not exist any more.
///
/// A process of another pid namespace on the same machine would look ended, so the namespace is part of the
/// boot id's text.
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

/// Returns the id of this boot, with the pid namespace of this process.
fn boot_id() -> String {
    let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
    let space =
        std::fs::read_link("/proc/self/ns/pid").map(|link| link.to_string_lossy().into_owned()).unwrap_or_default();
    format!("{}/{}", boot.trim(), space.trim_start_matches("pid:"))
}

/// CI systems, each with its variables for the person who started a job and for the commit.
const PIPELINES: [(&str, &[&str], &str); 2] = [
    ("GitHub", &["GITHUB_TRIGGERING_ACTOR", "GITHUB_ACTOR"], "GITHUB_SHA"),
    ("GitLab", &["GITLAB_USER_LOGIN"], "CI_COMMIT_SHA"),
];
/// The most characters of a name that a pipeline gives.
const LONGEST_NAME: usize = 64;

/// Names who started the job of a pipeline, and its commit.
fn pipeline_user(var: impl Fn(&str) -> Option<String>) -> Option<String> {
    PIPELINES.into_iter().find_map(|(system, users, commit)| {
        let user: String = users.iter().find_map(|name| var(name))?.chars().take(LONGEST_NAME).collect();
        let commit = var(commit).map(|commit| format!(", commit {commit:.7}")).unwrap_or_default();
        Some(clean(&format!("{user} ({system}{commit})")))
    })
}

/// Names the user of a pipeline; else the user, the user behind `sudo` and the SSH connection's origin. The host follows.
fn operator() -> String {
    let var = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
    if let Some(user) = pipeline_user(var) {
        return format!("{user} on {}", host());
    }
    let uid = rustix::process::getuid().as_raw();
    let users = std::fs::read_to_string("/etc/passwd").unwrap_or_default();
    let mut text = user(&users, uid).or_else(|| var("USER")).unwrap_or_else(|| uid.to_string());
    if let Some(sudo) = var("SUDO_USER") {
        text = format!("{text} (sudo by {sudo})");
    }
    // `sudo` drops the variable, but the shell that started it still has it.
    let ssh = var("SSH_CONNECTION").or_else(|| inherited(Path::new("/proc"), "SSH_CONNECTION"));
    if let Some(origin) = ssh.as_deref().and_then(|ssh| ssh.split(' ').next()) {
        text = format!("{text} from {origin}");
    }
    format!("{text} on {}", host())
}

/// Returns the name of a user id, from the text of `/etc/passwd`.
fn user(users: &str, uid: u32) -> Option<String> {
    let mut lines = users.lines().map(|line| line.split(':').collect::<Vec<_>>());
    let found = lines.find(|fields| fields.get(2).is_some_and(|id| *id == uid.to_string()))?;
    found.first().map(|name| (*name).to_owned())
}

/// Returns a variable of the nearest parent process that has it and whose environment is readable.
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
