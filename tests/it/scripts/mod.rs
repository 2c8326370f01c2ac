//! Tests of the whole program against the simulated swarm, under tokio's paused clock.
//!
//! Commands run in the test's own process, over connections that a hook can cut. Days of waiting take no real time.

mod agreement;
mod browse;
mod careful;
mod causes;
mod changes;
mod clusters;
mod cost;
mod data;
mod databases;
mod deploys;
mod diagnosis;
mod history;
mod output;
mod plans;
mod safety;
mod screenshots;
mod timeline;

mod effects;
mod findings;
mod guides;
mod keys;
mod random;
mod revisions;
mod rollouts;

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use http::{HeaderMap, Method};
use http_body_util::BodyExt as _;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use pinnace::cli::{Out, TestContext, run_on};
use pinnace_engine::cluster::Cluster;
use pinnace_engine::credentials::CredentialStore;
use pinnace_engine::docker::{Docker, Endpoint, EngineAddress};
use pinnace_engine::registry::{
    ConnectionPolicy, RegistryClient, RegistryConnectError, RegistryLimits, RegistryTransport,
};
use serde_json::Value;
use swarm_sim::{
    Fault, HttpRequest, Misbehaviour, PlannedFault, ResponseResult, Scenario, ServerKind, Sim, answer_as_engine,
    connect, full_body, plan_fault,
};
use tempfile::TempDir;
use tokio::io::DuplexStream;
use tokio::sync::Notify;
use tokio::time::Instant;

use crate::lab::{Said, raw_spec};
use crate::support::proxy::{Act, Call, Count, When};
use crate::support::simulated::{self, START};

const WORLD: &str = include_str!("world.toml");

/// The host of the simulated registry.
const HUB: &str = "r.example:5000";

/// A simulated swarm with three managers.
#[derive(Clone)]
struct Swarm {
    sim: Arc<Sim>,
}

impl Swarm {
    fn start() -> Self {
        Self::of(WORLD)
    }

    /// Starts a swarm from a scenario's TOML text, and schedules the scenario's faults.
    fn of(scenario: &str) -> Self {
        let (world, faults) = Scenario::read(scenario).unwrap().world(START).unwrap();
        let sim = Sim::start(world, 1.0);
        for planned in faults {
            sim.with_faults(|world, faults| plan_fault(world, faults, planned)).unwrap();
        }
        Self { sim }
    }

    /// Sends an Engine API request to `node`, and returns the status and the body.
    async fn ask(&self, node: &str, method: Method, path: &str, query: &[(&str, &str)]) -> (u16, String) {
        let asked = HttpRequest {
            method,
            path: path.to_owned(),
            parts: path.split('/').skip(1).map(str::to_owned).collect(),
            query: query
                .iter()
                .map(|(key, value)| ((*key).to_owned(), (*value).to_owned()))
                .collect::<BTreeMap<_, _>>(),
            headers: HeaderMap::new(),
            body: bytes::Bytes::new(),
        };
        let answer = answer_as_engine(Arc::clone(&self.sim), Some(node), asked).await.unwrap();
        let status = answer.status().as_u16();
        let body = answer.into_body().collect().await.unwrap().to_bytes();
        (status, String::from_utf8(body.to_vec()).unwrap())
    }

    /// Returns a service's spec, byte for byte.
    async fn spec(&self, service: &str) -> String {
        let (status, body) = self.ask("node-2", Method::GET, &format!("/services/{service}"), &[]).await;
        assert_eq!(status, 200, "{service}: {body}");
        raw_spec(&body)
    }

    async fn specs(&self, services: &[&str]) -> Vec<String> {
        let mut specs = Vec::new();
        for service in services {
            specs.push(self.spec(service).await);
        }
        specs
    }

    /// Returns the service, id and image of each running task of `services`.
    async fn tasks(&self, services: &[&str]) -> Vec<(String, String, String)> {
        let mut running = Vec::new();
        for service in services {
            let filters = format!(r#"{{"service":["{service}"],"desired-state":["running"]}}"#);
            let (_, body) = self.ask("node-2", Method::GET, "/tasks", &[("filters", &filters)]).await;
            let tasks: Vec<Value> = serde_json::from_str(&body).unwrap();
            let text = |value: &Value| value.as_str().unwrap().to_owned();
            for task in tasks.iter().filter(|task| task["Status"]["State"] == "running") {
                let image = text(&task["Spec"]["ContainerSpec"]["Image"]);
                running.push(((*service).to_owned(), text(&task["ID"]), image));
            }
        }
        running.sort();
        running
    }

    /// Returns the reference of an image in the `HUB` registry, first without and then with its digest.
    fn image(&self, path: &str) -> (String, String) {
        self.image_at(&format!("{HUB}/{path}"))
    }

    /// Returns the reference of an image in any registry, first without and then with its digest.
    fn image_at(&self, text: &str) -> (String, String) {
        let text = text.to_owned();
        let named = swarm_sim::reference(&text).unwrap();
        let digest = self.sim.with(|world| world.look(&named, None).ok().map(|found| found.digest.to_string()));
        let pinned = format!("{text}@{}", digest.unwrap());
        (text, pinned)
    }

    /// Returns an operator who is connected to the manager `node`.
    fn at(&self, node: &str) -> Operator {
        self.behind(node, |_, _| Act::Pass)
    }

    /// Returns an operator whose connection to `node` calls `hook` before and after each request.
    fn behind(&self, node: &str, hook: impl Fn(&Call, When) -> Act + Send + Sync + 'static) -> Operator {
        self.connected(node, Box::new(hook), Box::new(|_| None))
    }

    /// Returns an operator behind a proxy. If `filter` returns a status and a body, the proxy answers in Docker's
    /// place.
    fn filtered(&self, node: &str, filter: impl Fn(&Call) -> FilteredAnswer + Send + Sync + 'static) -> Operator {
        self.connected(node, Box::new(|_, _| Act::Pass), Box::new(filter))
    }

    fn connected(&self, node: &str, hook: Hook, filter: Filter) -> Operator {
        let wire = Arc::new(Wire {
            swarm: self.clone(),
            node: node.to_owned(),
            hook,
            filter,
            calls: Mutex::default(),
            count: Mutex::default(),
            dead: AtomicBool::new(false),
            killed: Notify::new(),
            delay: Mutex::default(),
        });
        let home = tempfile::tempdir().unwrap();
        let cluster = cluster(&wire);
        let given = TestContext { cluster, state: home.path().join("state") };
        Operator { wire, given, home }
    }
}

/// Makes a registry unreachable.
fn down(swarm: &Swarm, host: &str) {
    let fault = Fault::Registry { host: host.to_owned(), how: Misbehaviour::Down, seconds: 0.0 };
    swarm.sim.with_faults(|world, faults| plan_fault(world, faults, PlannedFault { after: 0.0, fault })).unwrap();
}

/// Returns a cluster that reaches Docker through `wire`, and the registries directly.
fn cluster(wire: &Arc<Wire>) -> Cluster {
    let engine = Arc::clone(wire);
    cluster_at(&wire.swarm.sim, EngineAddress::Memory(Arc::new(move |_: &http::Uri| engine.connect())), false)
}

fn cluster_at(sim: &Arc<Sim>, host: EngineAddress, read_only: bool) -> Cluster {
    with_registries(simulated::docker(sim, host, read_only), sim)
}

/// Returns a cluster that uses the simulated registries.
fn with_registries(docker: Docker, sim: &Arc<Sim>) -> Cluster {
    with_dial(docker, dial(sim))
}

fn with_dial(docker: Docker, dial: RegistryTransport) -> Cluster {
    with_logins(docker, dial, CredentialStore::default())
}

fn with_logins(docker: Docker, dial: RegistryTransport, logins: CredentialStore) -> Cluster {
    let policy = ConnectionPolicy {
        insecure: vec![HUB.to_owned()],
        with_tls: None,
        cache: None,
        limits: RegistryLimits::default(),
        user_agent: String::new(),
        ..ConnectionPolicy::default()
    };
    Cluster::over(docker, RegistryClient::over(dial, policy, logins))
}

/// Returns a transport that connects to the simulated registries.
fn dial(sim: &Arc<Sim>) -> RegistryTransport {
    let sim = Arc::clone(sim);
    RegistryTransport::Memory(Arc::new(move |uri: &http::Uri| {
        let refused = |error: io::Error| RegistryConnectError::Refused(uri.to_string(), error.to_string());
        connect(&sim, ServerKind::Registry(None)).map_err(refused)
    }))
}

/// Describes an update's registry credentials: the `registryAuthFrom` value, plus `, sent` if the request carries
/// credentials.
fn auth(asked: &HttpRequest) -> String {
    let from = asked.query.get("registryAuthFrom").cloned().unwrap_or_default();
    if asked.headers.contains_key("x-registry-auth") { format!("{from}, sent") } else { from }
}

type Hook = Box<dyn Fn(&Call, When) -> Act + Send + Sync>;
/// A proxy's own response (status and body), or `None` to forward the request to Docker.
type FilteredAnswer = Option<(u16, &'static str)>;
type Filter = Box<dyn Fn(&Call) -> FilteredAnswer + Send + Sync>;

/// The connection between one operator's pinnace and Docker. It runs the hook and records every call.
struct Wire {
    swarm: Swarm,
    node: String,
    hook: Hook,
    filter: Filter,
    calls: Mutex<Vec<Call>>,
    count: Mutex<Count>,
    dead: AtomicBool,
    killed: Notify,
    /// The time that each request takes.
    delay: Mutex<Duration>,
}

fn broken() -> io::Error {
    io::ErrorKind::ConnectionReset.into()
}

impl Wire {
    fn connect(self: &Arc<Self>) -> io::Result<DuplexStream> {
        if self.dead.load(Ordering::SeqCst) {
            return Err(broken());
        }
        let (near, far) = tokio::io::duplex(1 << 20);
        let wire = Arc::clone(self);
        let service = service_fn(move |request| {
            let wire = Arc::clone(&wire);
            async move { wire.pass(request).await }
        });
        tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(far), service));
        Ok(near)
    }

    async fn pass(&self, request: http::Request<hyper::body::Incoming>) -> ResponseResult {
        let asked = HttpRequest::read(request).await?;
        let delay = *self.delay.lock().unwrap();
        if !delay.is_zero() {
            tokio::time::sleep(delay).await;
        }
        let mut call = Call {
            nth: None,
            method: asked.method.to_string(),
            path: asked.path.clone(),
            body: String::from_utf8_lossy(&asked.body).into_owned(),
            auth: auth(&asked),
            was: None,
            status: 0,
            reply: String::new(),
        };
        if let Some(service) = call.service() {
            call.was = Some(self.swarm.spec(service).await);
        }
        call.nth = self.count.lock().unwrap().number(&call);
        self.act(&call, When::Before)?;
        if let Some((status, body)) = (self.filter)(&call) {
            return Ok(http::Response::builder().status(status).body(full_body(bytes::Bytes::from(body))).unwrap());
        }
        let answer = answer_as_engine(Arc::clone(&self.swarm.sim), Some(&self.node), asked).await?;
        if call.path.ends_with("/events") || call.path.ends_with("/logs") {
            return Ok(answer);
        }
        let (head, body) = answer.into_parts();
        let body = body.collect().await?.to_bytes();
        call.status = head.status.as_u16();
        call.reply = String::from_utf8_lossy(&body).into_owned();
        self.count.lock().unwrap().answered(&call);
        self.calls.lock().unwrap().push(call.clone());
        self.act(&call, When::After)?;
        Ok(http::Response::from_parts(head, full_body(body)))
    }

    fn act(&self, call: &Call, when: When) -> io::Result<()> {
        if self.dead.load(Ordering::SeqCst) {
            return Err(broken());
        }
        match (self.hook)(call, when) {
            Act::Pass => Ok(()),
            Act::Cut => Err(broken()),
            Act::Stop => {
                panic!(
                    "a program within this process cannot be stopped; `random/faulty_connection.rs` holds what it sends"
                )
            }
            Act::Kill => {
                self.dead.store(true, Ordering::SeqCst);
                self.killed.notify_one();
                Err(broken())
            }
        }
    }
}

/// A simulated user of pinnace, with their own connection and home folder.
struct Operator {
    wire: Arc<Wire>,
    given: TestContext,
    home: TempDir,
}

impl Operator {
    /// Runs a command until it ends or the hook kills it. After that, none of the command's requests reach the swarm.
    async fn run(&self, args: &[&str]) -> Said {
        let kept = Arc::default();
        // Pass `--context`, to check that every suggested command repeats the option. The option is removed from the
        // output afterwards, so that tests can ignore it.
        let names_cluster = args.iter().any(|word| ["--context", "--host", "--all"].contains(word));
        let cluster: &[&str] = if names_cluster { &[] } else { &["--context", "given"] };
        let words = [&["pinnace"], cluster, args].concat();
        let began = Instant::now();
        let verb = run_on(&words, Out::Kept(Arc::clone(&kept)), self.given.clone());
        let code = tokio::select! {
            biased;
            () = self.wire.killed.notified() => None,
            exit = verb => Some(exit as i32),
            () = tokio::time::sleep(Duration::from_secs(3600)) => panic!("{} does not end", args.join(" ")),
        };
        let (out, err): (String, String) = kept.lock().unwrap().clone();
        if !names_cluster {
            output::hints::check(args, &format!("{out}{err}"), Some("given"));
        }
        let option = regex::Regex::new(r#" --context given( --config [^ `"\n]+)?"#).unwrap();
        let [out, err] = [out, err].map(|text| option.replace_all(&text, "").into_owned());
        Said { code, out, err, args: args.join(" "), took: began.elapsed() }
    }

    /// Returns the writes, except for heartbeats, releases and the removal of configs.
    fn writes(&self) -> Vec<Call> {
        self.wire.calls.lock().unwrap().iter().filter(|call| call.nth.is_some()).cloned().collect()
    }

    fn calls(&self) -> Vec<Call> {
        self.wire.calls.lock().unwrap().clone()
    }

    fn home(&self) -> &Path {
        self.home.path()
    }
}
