//! The demo in a real tmux, started from a shell with job control. The tests manipulate the window as a user would.

use std::process::Command;
use std::time::{Duration, Instant};

use tempfile::TempDir;

/// How long to wait for expected text to appear on the screen.
const LIMIT: Duration = Duration::from_secs(60);

/// A private tmux server, with one window that runs a shell.
struct Tmux(TempDir);

impl Tmux {
    fn start() -> Self {
        let tmux = Self(tempfile::tempdir().unwrap());
        tmux.run(&["-f", "/dev/null", "new-session", "-d", "-x", "120", "-y", "40", "PS1='ready> ' bash --norc -i"]);
        tmux
    }

    fn run(&self, args: &[&str]) -> String {
        let folder = self.0.path();
        let mut command = Command::new("tmux");
        command.arg("-S").arg(folder.join("socket")).args(args).env_remove("TMUX").env("TERM", "xterm-256color");
        for name in ["XDG_STATE_HOME", "XDG_CONFIG_HOME"] {
            command.env(name, folder.join(name));
        }
        let done = command.output().unwrap();
        assert!(done.status.success(), "{args:?}: {}", String::from_utf8_lossy(&done.stderr));
        String::from_utf8(done.stdout).unwrap()
    }

    fn keys(&self, keys: &[&str]) {
        self.run(&[&["send-keys"], keys].concat());
    }

    fn wait(&self, what: &str, wanted: impl Fn(&str) -> bool) {
        let since = Instant::now();
        loop {
            let text = self.run(&["capture-pane", "-p"]);
            if wanted(&text) {
                return;
            }
            assert!(since.elapsed() < LIMIT, "waited in vain for {what}:\n{text}");
            std::thread::sleep(Duration::from_millis(50));
        }
    }
}

impl Drop for Tmux {
    fn drop(&mut self) {
        let _ = Command::new("tmux").arg("-S").arg(self.0.path().join("socket")).arg("kill-server").status();
    }
}

#[test]
#[ignore = "needs tmux"]
fn a_window_is_resized_left_and_come_back_to() {
    let tmux = Tmux::start();
    tmux.wait("the shell", |text| text.contains("ready>"));
    tmux.keys(&[&format!("{} demo", env!("CARGO_BIN_EXE_pinnace")), "Enter"]);
    let fleet = |text: &str| text.contains("of 18 need attention") && text.contains("support");
    tmux.wait("the fleet", fleet);
    tmux.run(&["resize-window", "-x", "80", "-y", "24"]);
    let rows = |text: &str| text.trim_end_matches('\n').split('\n').count();
    tmux.wait("the footer in the last row", |text| rows(text) == 24 && text.trim_end().ends_with("? keys"));
    tmux.keys(&["/"]);
    tmux.run(&["set-buffer", "shop\n"]);
    tmux.run(&["paste-buffer", "-p"]);
    tmux.wait("the pasted filter, which no line end confirms", |text| {
        text.contains("shop") && !text.contains("support") && !text.trim_end().ends_with("? keys")
    });
    tmux.keys(&["Escape"]);
    tmux.wait("all rows", |text| text.contains("support"));
    tmux.keys(&["M"]);
    tmux.wait("the mouse", |text| text.contains("mouse on"));
    tmux.keys(&["C-z"]);
    tmux.wait("the shell", |text| text.contains("Stopped") && text.trim_end().ends_with("ready>"));
    tmux.run(&["resize-window", "-x", "120", "-y", "40"]);
    tmux.keys(&["fg", "Enter"]);
    tmux.wait("the fleet at its new size", |text| fleet(text) && rows(text) == 40);
    let modes = || tmux.run(&["display-message", "-p", "#{alternate_on} #{mouse_any_flag} #{cursor_flag}"]);
    tmux.wait("the mouse again", |_| modes().trim() == "1 1 0");
    tmux.keys(&["q"]);
    tmux.wait("the shell again", |text| text.trim_end().ends_with("ready>"));
    tmux.keys(&["echo ended with $?", "Enter"]);
    tmux.wait("the end", |text| text.contains("ended with 0"));
    assert_eq!(modes().trim(), "0 0 1", "the window is as before");
}
