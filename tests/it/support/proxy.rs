//! A proxy between pinnace and Docker that records every request and response, and can inject failures.
//!
//! A hook runs before each request reaches Docker, and before each response reaches pinnace. The hook can forward the
//! message, cut the connection, kill pinnace (SIGKILL), or stop pinnace (SIGSTOP).
//!
//! Writes are numbered. Four kinds are recorded without a number, because they vary between runs:
//!
//! - Heartbeats, which are ticket writes that change only the beat. Their count depends on how long the run takes.
//! - Removals of old journal objects, which depend on the swarm's other changes.
//! - Writes of releases and their key, which depend on the swarm's other changes too.
//! - Posts of an unchanged spec, which continue a paused rollout. A busy engine occasionally aborts the start of a
//!   task, and then pauses the rollout.

use std::collections::HashMap;
use std::io::{self, BufRead, BufReader, Write as _};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex};

use serde_json::Value;
use tempfile::TempDir;

use crate::lab::{Engine, Running, raw_spec};

/// The hook's decision about a request or a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Act {
    /// Forward the message.
    Pass,
    Cut,
    /// Kill the program.
    Kill,
    /// Stop the program and cut the connection. Once the program is continued, everything is forwarded again.
    Stop,
}

/// When the hook is called.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum When {
    /// Before the request reaches Docker.
    Before,
    /// After Docker has responded, but before the response reaches the program.
    After,
}

/// A request and its response.
#[derive(Clone, Debug)]
pub struct Call {
    /// The write's number, counting from 1. `None` for reads and for writes that are not counted.
    pub nth: Option<usize>,
    pub method: String,
    /// The path, including the query.
    pub path: String,
    /// The request's body.
    pub body: String,
    /// The source of a service update's registry credentials, and whether any were sent. For example, `spec, sent`.
    pub auth: String,
    /// The service's spec right before a service update, byte for byte.
    pub was: Option<String>,
    /// The response's status, or 0 if there was no response.
    pub status: u16,
    /// The response's body.
    pub reply: String,
}

impl Call {
    /// Returns true if the request could change something. An update without a body cannot, because it only tests
    /// whether updates are allowed.
    pub fn is_write(&self) -> bool {
        let is_check =
            self.path.split('?').next().is_some_and(|path| path.ends_with("/update")) && self.body.is_empty();
        !matches!(self.method.as_str(), "GET" | "HEAD") && !is_check
    }

    /// Returns the segments of the path, without API version and query.
    fn parts(&self) -> Vec<&str> {
        let path = self.path.split('?').next().unwrap_or_default();
        let mut parts: Vec<&str> = path.split('/').filter(|part| !part.is_empty()).collect();
        if parts.first().is_some_and(|part| part.starts_with("v1.")) {
            parts.remove(0);
        }
        parts
    }

    /// Returns true if the request writes a release, or the service that holds the key for releases.
    pub fn is_for_releases(&self) -> bool {
        self.is_write()
            && [r#""Name":"pinnace-releases""#, r#""Name":"pinnace.release"#]
                .iter()
                .any(|name| self.body.contains(name))
    }

    /// Returns true if the request creates a service other than the one for releases.
    pub fn creates_service(&self) -> bool {
        self.parts() == ["services", "create"] && !self.is_for_releases()
    }

    /// Returns the id in `/services/ID/update`, unless that is the service for releases.
    pub fn service(&self) -> Option<&str> {
        match self.parts()[..] {
            ["services", id, "update"] if self.is_write() && !self.is_for_releases() => Some(id),
            _ => None,
        }
    }

    /// Returns true if Docker accepted this service update, and the update changed the spec.
    pub fn landed(&self) -> bool {
        self.status == 200 && self.was.as_ref().is_some_and(|was| *was != self.body)
    }

    /// Describes the write as `update ID`, `record`, `claim`, `ticket` or `log`. Any other request is described by its
    /// method and path.
    pub fn what(&self) -> String {
        let body: Value = serde_json::from_str(&self.body).unwrap_or_default();
        let name = body["Name"].as_str().unwrap_or_default();
        match (self.parts()[..].first(), name.get(..10)) {
            _ if self.service().is_some() => format!("update {}", self.service().unwrap_or_default()),
            (Some(&"configs"), Some("pinnace.r.")) => "record".into(),
            (Some(&"configs"), Some("pinnace.l.")) => "log".into(),
            (Some(&"configs"), Some("pinnace.s.")) if self.parts()[1] == "create" => "claim".into(),
            (Some(&"configs"), Some("pinnace.s.")) => {
                let label = |key: &str| body["Labels"][key].as_str().unwrap_or_default().to_owned();
                format!("ticket {} {} {}", label("pinnace.state"), label("pinnace.units"), label("pinnace.post"))
            }
            _ => format!("{} {}", self.method, self.path),
        }
    }
}

type Hook = Box<dyn Fn(&Call, When) -> Act + Send + Sync>;

struct Shared {
    upstream: PathBuf,
    hook: Hook,
    calls: Mutex<Vec<Call>>,
    count: Mutex<Count>,
    pid: Mutex<Option<i32>>,
    pid_known: Condvar,
    over: AtomicBool,
    stopped: AtomicBool,
}

/// Numbers the writes, skipping heartbeats and config removals. To recognise heartbeats, the counter keeps each
/// ticket's labels without the beat.
#[derive(Default)]
pub struct Count {
    writes: usize,
    tickets: HashMap<String, Value>,
}

impl Count {
    /// Counts a write and returns its number. Returns `None` for reads, and for writes that are not numbered.
    pub fn number(&mut self, call: &Call) -> Option<usize> {
        let is_beat = ticket(call, "update").is_some_and(|(id, labels)| self.tickets.get(&id) == Some(&labels));
        let is_removal = call.method == "DELETE" && call.parts().first() == Some(&"configs");
        if !call.is_write() || is_beat || is_removal || call.is_for_releases() {
            return None;
        }
        self.writes += 1;
        Some(self.writes)
    }

    /// Remembers the ticket labels that an answered call has written.
    pub fn answered(&mut self, call: &Call) {
        if let Some((id, labels)) = ticket(call, "update").or_else(|| ticket(call, "create")) {
            self.tickets.insert(id, labels);
        }
    }
}

/// A proxy socket in front of an engine.
pub struct Proxy {
    folder: TempDir,
    shared: Arc<Shared>,
}

impl Proxy {
    /// Listens on a new socket, and calls `hook` for every request and response.
    pub fn new(upstream: &Path, hook: impl Fn(&Call, When) -> Act + Send + Sync + 'static) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let listener = UnixListener::bind(folder.path().join("s")).unwrap();
        let shared = Arc::new(Shared {
            upstream: upstream.to_owned(),
            hook: Box::new(hook),
            calls: Mutex::default(),
            count: Mutex::default(),
            pid: Mutex::default(),
            pid_known: Condvar::new(),
            over: AtomicBool::new(false),
            stopped: AtomicBool::new(false),
        });
        let inner = Arc::clone(&shared);
        std::thread::spawn(move || {
            for client in listener.incoming().map_while(Result::ok) {
                if inner.over.load(Ordering::SeqCst) {
                    return;
                }
                let shared = Arc::clone(&inner);
                std::thread::spawn(move || shared.serve(&client));
            }
        });
        Self { folder, shared }
    }

    /// Creates a proxy that only records.
    pub fn watching(upstream: &Path) -> Self {
        Self::new(upstream, |_, _| Act::Pass)
    }

    pub fn socket(&self) -> PathBuf {
        self.folder.path().join("s")
    }

    /// Registers the program that a hook may kill or stop.
    pub fn may_kill(&self, program: &Running) {
        *self.shared.pid.lock().unwrap() = Some(program.pid());
        self.shared.pid_known.notify_all();
    }

    /// Returns true if the program was killed or stopped.
    pub fn struck(&self) -> bool {
        self.shared.over.load(Ordering::SeqCst) || self.shared.stopped.load(Ordering::SeqCst)
    }

    /// Continues a stopped program.
    pub fn go_on(&self) {
        self.shared.signal(rustix::process::Signal::CONT);
    }

    /// Returns all calls, in the order of their responses.
    pub fn calls(&self) -> Vec<Call> {
        self.shared.calls.lock().unwrap().clone()
    }

    /// Returns the writes that are counted.
    pub fn writes(&self) -> Vec<Call> {
        self.calls().into_iter().filter(|call| call.nth.is_some()).collect()
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.shared.over.store(true, Ordering::SeqCst);
        let _ = UnixStream::connect(self.socket());
    }
}

impl Shared {
    /// Serves one connection until one side closes it or the hook ends it.
    fn serve(&self, client: &UnixStream) {
        let Ok(engine) = UnixStream::connect(&self.upstream) else { return };
        let (mut from_client, mut from_engine) = (BufReader::new(client), BufReader::new(&engine));
        while let Ok(Some(request)) = Message::read(&mut from_client, None) {
            let mut call = self.call(&request);
            let (mut act, mut answer) = (self.decide(&call, When::Before), None);
            if act == Act::Pass && (&engine).write_all(&request.raw).is_ok() {
                answer = Message::read(&mut from_engine, Some(&call.method)).ok().flatten();
            }
            if let Some(answer) = &answer {
                call.status = answer.start.split(' ').nth(1).and_then(|it| it.parse().ok()).unwrap_or(0);
                call.reply = String::from_utf8_lossy(&answer.body).into_owned();
                self.count.lock().unwrap().answered(&call);
                act = self.decide(&call, When::After);
            }
            // Record the call before forwarding the response, because a test reads the list as soon as the program has
            // ended.
            self.calls.lock().unwrap().push(call);
            let passes = self.act(act)
                && answer.is_some_and(|answer| (&*client).write_all(&answer.raw).is_ok() && !answer.is_last);
            if !passes {
                break;
            }
        }
        let _ = client.shutdown(std::net::Shutdown::Both);
    }

    fn decide(&self, call: &Call, when: When) -> Act {
        if self.over.load(Ordering::SeqCst) { Act::Cut } else { (self.hook)(call, when) }
    }

    /// Carries out the hook's decision, and returns true if the connection stays open.
    fn act(&self, act: Act) -> bool {
        match act {
            Act::Pass => true,
            Act::Cut => false,
            Act::Kill => {
                self.over.store(true, Ordering::SeqCst);
                self.signal(rustix::process::Signal::KILL);
                false
            }
            Act::Stop => {
                self.signal(rustix::process::Signal::STOP);
                self.stopped.store(true, Ordering::SeqCst);
                false
            }
        }
    }

    fn signal(&self, signal: rustix::process::Signal) {
        let known = self.pid.lock().unwrap();
        let known = self.pid_known.wait_while(known, |pid| pid.is_none()).unwrap();
        let pid = known.and_then(rustix::process::Pid::from_raw).unwrap();
        rustix::process::kill_process(pid, signal).unwrap();
    }

    fn call(&self, request: &Message) -> Call {
        let mut words = request.start.split(' ').map(str::to_owned);
        let mut call = Call {
            nth: None,
            method: words.next().unwrap_or_default(),
            path: words.next().unwrap_or_default(),
            body: String::from_utf8_lossy(&request.body).into_owned(),
            auth: String::new(),
            was: None,
            status: 0,
            reply: String::new(),
        };
        if let Some(service) = call.service() {
            let (status, body) = Engine::new(&self.upstream).ask("GET", &format!("/services/{service}"), "");
            call.was = (status == 200).then(|| raw_spec(&body));
            let service: Value = serde_json::from_str(&body).unwrap_or_default();
            let is_paused = service["UpdateStatus"]["State"].as_str().is_some_and(|state| state.ends_with("paused"));
            if is_paused && call.was.as_ref() == Some(&call.body) {
                return call;
            }
        }
        call.nth = self.count.lock().unwrap().number(&call);
        call
    }
}

/// If `call` writes a ticket with `verb` (`create` or `update`), returns the config's id and its labels without the
/// beat.
fn ticket(call: &Call, verb: &str) -> Option<(String, Value)> {
    let parts = call.parts();
    let id = match parts[..] {
        ["configs", id, "update"] if verb == "update" => id.to_owned(),
        ["configs", "create"] if verb == "create" => {
            serde_json::from_str::<Value>(&call.reply).ok()?["ID"].as_str()?.to_owned()
        }
        _ => return None,
    };
    let mut labels = serde_json::from_str::<Value>(&call.body).ok()?["Labels"].take();
    labels.as_object_mut()?.remove("pinnace.beat");
    Some((id, labels))
}

/// An HTTP request or response.
struct Message {
    start: String,
    raw: Vec<u8>,
    body: Vec<u8>,
    /// True if the message ends only when the connection closes, as the output of an exec does.
    is_last: bool,
}

impl Message {
    /// Reads one message, or returns `None` at the end of the stream. For a response, `answers` is the request's
    /// method.
    fn read(from: &mut impl BufRead, answers: Option<&str>) -> io::Result<Option<Self>> {
        let mut message = Self { start: String::new(), raw: Vec::new(), body: Vec::new(), is_last: false };
        let (mut length, mut chunked) = (None, false);
        loop {
            let line = message.line(from)?;
            if line.is_empty() && message.start.is_empty() {
                return Ok(None);
            }
            if line.is_empty() {
                break;
            }
            if message.start.is_empty() {
                message.start.clone_from(&line);
            }
            let (name, value) = line.split_once(": ").unwrap_or_default();
            match name.to_ascii_lowercase().as_str() {
                "content-length" => length = value.parse::<usize>().ok(),
                "transfer-encoding" => chunked = value == "chunked",
                _ => {}
            }
        }
        let bodiless = answers == Some("HEAD") || [" 204", " 304"].iter().any(|code| message.start.contains(code));
        match (length, answers) {
            _ if bodiless => {}
            _ if chunked => while message.chunk(from)? {},
            (Some(length), _) => message.bytes(from, length, true)?,
            (None, Some(_)) => {
                from.read_to_end(&mut message.body)?;
                message.raw.extend_from_slice(&message.body);
                message.is_last = true;
            }
            (None, None) => {}
        }
        Ok(Some(message))
    }

    fn line(&mut self, from: &mut impl BufRead) -> io::Result<String> {
        let mut line = Vec::new();
        from.read_until(b'\n', &mut line)?;
        self.raw.extend_from_slice(&line);
        Ok(String::from_utf8_lossy(&line).trim_end().to_owned())
    }

    fn bytes(&mut self, from: &mut impl BufRead, length: usize, is_body: bool) -> io::Result<()> {
        let mut bytes = vec![0; length];
        from.read_exact(&mut bytes)?;
        self.raw.extend_from_slice(&bytes);
        if is_body {
            self.body.extend_from_slice(&bytes);
        }
        Ok(())
    }

    fn chunk(&mut self, from: &mut impl BufRead) -> io::Result<bool> {
        let line = self.line(from)?;
        let size = usize::from_str_radix(line.split(';').next().unwrap_or_default(), 16);
        let size = size.map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))?;
        self.bytes(from, size, true)?;
        self.bytes(from, 2, false)?;
        Ok(size > 0)
    }
}

#[test]
fn an_answer_that_ends_with_its_connection_ends_for_the_client_too() {
    const ANSWER: &str = "HTTP/1.1 200 OK\r\n\r\noutput";
    let folder = tempfile::tempdir().unwrap();
    let engine = UnixListener::bind(folder.path().join("engine")).unwrap();
    let proxy = Proxy::watching(&folder.path().join("engine"));
    let mut client = UnixStream::connect(proxy.socket()).unwrap();
    client.set_read_timeout(Some(crate::lab::limit(10))).unwrap();
    client.write_all(b"POST /exec/1/start HTTP/1.1\r\n\r\n").unwrap();
    let (mut asked, _) = engine.accept().unwrap();
    Message::read(&mut BufReader::new(&asked), None).unwrap();
    asked.write_all(ANSWER.as_bytes()).unwrap();
    drop(asked);
    assert_eq!(io::read_to_string(client).unwrap(), ANSWER);
}
