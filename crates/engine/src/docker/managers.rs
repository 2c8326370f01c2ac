//! The managers of one cluster: the one in use, and the choice of the next one when it does not answer.
//!
//! They are all behind one [`Docker`](super::Docker), so nothing that reads or executes a change has to know of them. A write
//! is never sent twice, and a manager of another swarm is refused.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, OnceLock};
use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt as _};
use pinnace_core::text::sanitize::clean;
use serde_json::Value;
use tokio::time::sleep;

use super::endpoint::EngineAddress;
use super::error::DockerError;
use super::http_client::HttpClient;
use crate::lock;

/// The time that a manager has to answer before the next one is asked as well.
const APART: Duration = Duration::from_secs(2);

/// The connections to one manager.
pub(super) struct Manager {
    pub(super) http: HttpClient,
    /// The scheme and authority of request URLs.
    pub(super) base: String,
    pub(super) address: String,
}

/// The managers that were named for a cluster; at least one.
pub(super) struct Managers {
    all: Vec<Manager>,
    /// The index of the one in use.
    current: AtomicUsize,
    /// The id of their swarm, once it is known.
    pub(super) swarm: OnceLock<String>,
    /// The ids of the other swarms that some of them were found in.
    pub(super) refused_swarms: Mutex<BTreeSet<String>>,
}

impl Managers {
    /// Prepares the connections; nothing is sent yet.
    pub(super) fn new(addresses: &[&EngineAddress], headers: &http::HeaderMap) -> Result<Self, DockerError> {
        let manager = |host: &&EngineAddress| {
            let (connector, base) = host.connector()?;
            let address = host.address();
            Ok(Manager { http: HttpClient::new(connector, Some(address.clone()), headers.clone()), base, address })
        };
        let all = addresses.iter().map(manager).collect::<Result<_, DockerError>>()?;
        Ok(Self { all, current: AtomicUsize::new(0), swarm: OnceLock::new(), refused_swarms: Mutex::default() })
    }

    /// Returns the index of the manager in use.
    pub(super) fn in_use(&self) -> usize {
        self.current.load(Ordering::Relaxed)
    }

    pub(super) fn current(&self) -> &Manager {
        &self.all[self.in_use()]
    }

    /// Leaves a manager after a fault that another manager may not have; returns whether another one can be asked.
    pub(super) fn leave(&self, used: usize, fault: &DockerError) -> bool {
        let is_gone =
            matches!(fault, DockerError::Unreachable { .. } | DockerError::Broken { .. } | DockerError::Timeout { .. });
        if self.all.len() < 2 || !(is_gone || fault.is_not_manager() || fault.is_not_in_swarm()) {
            return false;
        }
        let next = (used + 1) % self.all.len();
        // Calls at the same time fail together, and must not skip a manager.
        let _ = self.current.compare_exchange(used, next, Ordering::Relaxed, Ordering::Relaxed);
        true
    }

    /// Returns whether an engine that answers must be checked: several were named, or the swarm is known.
    pub(super) fn need_check(&self) -> bool {
        self.all.len() > 1 || self.swarm.get().is_some()
    }

    /// Asks the managers, the one in use first, and uses the first one with an answer. One that hangs delays the others by two
    /// seconds.
    pub(super) async fn choose<'a, T, F>(&'a self, ask: impl Fn(&'a Manager) -> F) -> Result<T, DockerError>
    where
        F: Future<Output = Result<T, DockerError>>,
    {
        let (count, first) = (self.all.len(), self.in_use());
        if count == 1 {
            return ask(&self.all[0]).await;
        }
        let (mut asked, mut fault, mut other) = (0, None, None);
        let mut answers = FuturesUnordered::new();
        loop {
            if asked < count {
                let at = (first + asked) % count;
                let answer = ask(&self.all[at]);
                answers.push(async move { (at, answer.await) });
                asked += 1;
            }
            let answer = tokio::select! {
                biased;
                answer = answers.next() => answer,
                () = sleep(APART), if asked < count => continue,
            };
            match answer {
                Some((at, Ok(answer))) => {
                    self.current.store(at, Ordering::Relaxed);
                    return Ok(answer);
                }
                // The first manager's fault says most: it is the one that the operator named first.
                Some((at, Err(why))) if at == first => fault = Some(why),
                // What an engine answered says more of the others than that one of them does not answer.
                Some((_, Err(why))) if other.is_none() || !matches!(why, DockerError::Unreachable { .. }) => {
                    other = Some(why);
                }
                Some(_) => {}
                None => break,
            }
        }
        Err(match (fault, other) {
            (Some(DockerError::Unreachable { what, address, kind, why }), Some(other)) => {
                let other = match other {
                    DockerError::Unreachable { .. } => "no other manager of this cluster answers either".to_owned(),
                    other => other.why(),
                };
                DockerError::Unreachable { what, address, kind, why: format!("{why}; {other}") }
            }
            (Some(fault), _) | (None, Some(fault)) => fault,
            (None, None) => DockerError::bad("connecting", "no manager is configured"),
        })
    }

    /// Checks by the info of an engine that it is a manager of the right swarm.
    pub(super) fn check(&self, manager: &Manager, info: &Value) -> Result<(), DockerError> {
        let is_alone = self.all.len() == 1;
        if !is_alone && info.pointer("/Swarm/ControlAvailable") != Some(&Value::Bool(true)) {
            // The words of the engine for any other call.
            let message = "This node is not a swarm manager.".to_owned();
            return Err(DockerError::Http { what: format!("connecting to {}", manager.address), status: 503, message });
        }
        let swarm = clean(info.pointer("/Swarm/Cluster/ID").and_then(Value::as_str).unwrap_or_default());
        // The next call says why the only engine knows no swarm.
        if is_alone && swarm.is_empty() {
            return Ok(());
        }
        let expected = self.swarm.get_or_init(|| swarm.clone());
        if *expected == swarm {
            return Ok(());
        }
        lock(&self.refused_swarms).insert(swarm.clone());
        Err(DockerError::Endpoint {
            why: format!("{} belongs to a different swarm: {swarm}, not {expected}", manager.address),
            hint: "check `host` and `swarm` in the configuration; if the swarm was recreated, restart pinnace"
                .to_owned(),
        })
    }
}
