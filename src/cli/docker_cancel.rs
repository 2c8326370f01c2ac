//! Detects that the user has cancelled `docker pinnace`. The Docker CLI does not forward signals to a plugin; it closes
//! a socket instead.
//!
//! Only the first signal reaches pinnace in this way. The second signal has no effect, and the third kills pinnace.

use std::io;
use std::os::unix::net::UnixStream;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use rustix::process::{Signal, getpid, kill_process};

const SOCKET: &str = "DOCKER_CLI_PLUGIN_SOCKET";
const ECHO: Duration = Duration::from_millis(250);

static IS_CANCELLED: AtomicBool = AtomicBool::new(false);

/// Sends SIGTERM to this process when the Docker CLI closes its plugin socket, so that a command stops the same way as
/// without Docker.
pub(super) fn watch() {
    let Some(mut stream) = std::env::var(SOCKET).ok().and_then(|address| connect(&address).ok()) else { return };
    std::thread::spawn(move || {
        let _ = io::copy(&mut stream, &mut io::sink());
        if !IS_CANCELLED.swap(true, Ordering::SeqCst) {
            // Use SIGTERM, because a shell starts its background jobs with SIGINT ignored.
            let _ = kill_process(getpid(), Signal::TERM);
        }
    });
}

fn connect(address: &str) -> io::Result<UnixStream> {
    #[cfg(target_os = "linux")]
    if let Some(name) = address.strip_prefix('@') {
        use std::os::linux::net::SocketAddrExt as _;
        return UnixStream::connect_addr(&std::os::unix::net::SocketAddr::from_abstract_name(name)?);
    }
    UnixStream::connect(address)
}

/// Records the first signal. If a duplicate may follow, returns how long to ignore the next signal. A signal to the
/// process group arrives twice: directly, and through the Docker CLI.
pub(super) fn note_signal() -> Option<Duration> {
    (std::env::var_os(SOCKET).is_some() && IS_CANCELLED.swap(true, Ordering::SeqCst)).then_some(ECHO)
}
