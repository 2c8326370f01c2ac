//! Records the requests that pinnace sends to registries.

use std::sync::{Arc, Mutex};

use pinnace_engine::registry::RegistryTransport;
use swarm_sim::{ServerKind, connect};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::scripts::{Operator, Swarm, with_dial};

pub(super) struct RegistryRequests(Arc<Mutex<String>>);

impl RegistryRequests {
    pub(super) fn of(swarm: &Swarm) -> (Operator, Self) {
        let sent = Arc::new(Mutex::new(String::new()));
        let (sim, heard) = (Arc::clone(&swarm.sim), Arc::clone(&sent));
        let dial = RegistryTransport::Memory(Arc::new(move |_: &http::Uri| {
            let (near, far) = tokio::io::duplex(1 << 20);
            let (mut from, mut to) = tokio::io::split(far);
            let (mut answers, mut requests) = tokio::io::split(connect(&sim, ServerKind::Registry(None)).unwrap());
            let (heard, mut bytes) = (Arc::clone(&heard), vec![0; 4096]);
            tokio::spawn(async move { tokio::io::copy(&mut answers, &mut to).await });
            tokio::spawn(async move {
                while let Ok(count @ 1..) = from.read(&mut bytes).await {
                    heard.lock().unwrap().push_str(&String::from_utf8_lossy(&bytes[..count]));
                    requests.write_all(&bytes[..count]).await.unwrap();
                }
            });
            Ok(near)
        }));
        let mut operator = swarm.at("node-1");
        operator.given.cluster = with_dial(operator.given.cluster.docker.clone(), dial);
        (operator, Self(sent))
    }

    /// Returns the requests since the last call, such as `GET /v2/app/tags/list`.
    pub(super) fn take(&self) -> Vec<String> {
        let sent = std::mem::take(&mut *self.0.lock().unwrap());
        let all = sent.lines().filter_map(|line| line.strip_suffix(" HTTP/1.1")?.split('?').next());
        all.filter(|request| *request != "GET /v2/").map(str::to_owned).collect()
    }

    /// Consumes the requests since the last call, and counts the manifest downloads, which a registry may count as
    /// pulls.
    pub(super) fn take_pulls(&self) -> usize {
        self.take().iter().filter(|request| request.starts_with("GET") && request.contains("/manifests/")).count()
    }
}
