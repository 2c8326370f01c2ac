//! Fails over between the managers of one cluster.
//!
//! All managers are behind one [`Docker`](super::Docker) client, so code that reads the swarm or executes a change does
//! not need to know about them. A write is never sent twice, and a manager of another swarm is refused.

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

/// How long to wait for a manager's response before also trying the next manager.
const APART: Duration = Duration::from_secs(2);

pub(super) struct Manager {
    pub(super) http: HttpClient,
    /// The scheme and authority of request URLs.
    pub(super) base: String,
    pub(super) address: String,
}

/// The managers that are configured for a cluster. There is always at least one.
pub(super) struct Managers {
    all: Vec<Manager>,
    /// The index in `all` of the manager that receives requests.
    current: AtomicUsize,
    /// The id of the swarm that every manager must belong to, once it is known.
    pub(super) swarm: OnceLock<String>,
    /// The ids of unexpected swarms that were found at the configured addresses. Managers of those swarms are refused.
    pub(super) refused_swarms: Mutex<BTreeSet<String>>,
}

impl Managers {
    /// Prepares a connection pool for each address, without connecting.
    pub(super) fn new(addresses: &[&EngineAddress], headers: &http::HeaderMap) -> Result<Self, DockerError> {
        let manager = |host: &&EngineAddress| {
            let (connector, base) = host.connector()?;
            let address = host.address();
            Ok(Manager { http: HttpClient::new(connector, Some(address.clone()), headers.clone()), base, address })
        };
        let all = addresses.iter().map(manager).collect::<Result<_, DockerError>>()?;
        Ok(Self { all, current: AtomicUsize::new(0), swarm: OnceLock::new(), refused_swarms: Mutex::default() })
    }

    pub(super) fn in_use(&self) -> usize {
        self.current.load(Ordering::Relaxed)
    }

    pub(super) fn current(&self) -> &Manager {
        &self.all[self.in_use()]
    }

    /// Switches from manager `used` to the next one if the error may be specific to that manager. Returns true if there
    /// is another manager to try.
    pub(super) fn leave(&self, used: usize, fault: &DockerError) -> bool {
        let is_gone =
            matches!(fault, DockerError::Unreachable { .. } | DockerError::Broken { .. } | DockerError::Timeout { .. });
        if self.all.len() < 2 || !(is_gone || fault.is_not_manager() || fault.is_not_in_swarm()) {
            return false;
        }
        let next = (used + 1) % self.all.len();
        // Concurrent calls fail together. Advance only once, so that no manager is skipped.
        let _ = self.current.compare_exchange(used, next, Ordering::Relaxed, Ordering::Relaxed);
        true
    }

    /// True if an engine's role and swarm id must be verified, because several managers are configured or the swarm's
    /// id is already known.
    pub(super) fn need_check(&self) -> bool {
        self.all.len() > 1 || self.swarm.get().is_some()
    }

    /// Calls `ask` on each manager, starting with the current one, and selects the first manager that succeeds. A
    /// manager that hangs delays the next attempt by two seconds.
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
                // Prefer the error of the manager that was tried first, which is the operator's first choice.
                Some((at, Err(why))) if at == first => fault = Some(why),
                // Among the other managers, an error response is more informative than a failed connection.
                Some((_, Err(why))) if other.is_none() || !matches!(why, DockerError::Unreachable { .. }) => {
                    other = Some(why);
                }
                Some(_) => {}
                None => break,
            }
        }
        Err(match (fault, other) {
            (Some(DockerError::Unreachable { what, address, kind, why, .. }), Some(other)) => {
                let other = match other {
                    DockerError::Unreachable { .. } => "no other manager of this cluster answers either".to_owned(),
                    other => other.why(),
                };
                DockerError::Unreachable { what, address, kind, why, other_managers: Some(other) }
            }
            (Some(fault), _) | (None, Some(fault)) => fault,
            (None, None) => DockerError::bad("connecting", "no manager is configured"),
        })
    }

    /// Checks from an engine's `/info` response that the engine is a manager of the expected swarm.
    pub(super) fn check(&self, manager: &Manager, info: &Value) -> Result<(), DockerError> {
        let is_alone = self.all.len() == 1;
        if !is_alone && info.pointer("/Swarm/ControlAvailable") != Some(&Value::Bool(true)) {
            // Use the message that the engine itself returns for swarm calls.
            let message = "This node is not a swarm manager.".to_owned();
            return Err(DockerError::Http { what: format!("connecting to {}", manager.address), status: 503, message });
        }
        let swarm = clean(info.pointer("/Swarm/Cluster/ID").and_then(Value::as_str).unwrap_or_default());
        // If the only engine reports no swarm, the next call fails with the engine's own explanation.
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
