//! Finds the tasks behind the numeric addresses in an error.

use std::net::Ipv4Addr;

use ipnet::Ipv4Net;
use pinnace_core::swarm::postmortem::LastWords;
use serde::Deserialize;
use serde_json::Value;

use super::client::{Docker, filters};

#[derive(Default, Deserialize)]
#[serde(default)]
struct AttachedTask {
    #[serde(rename = "ServiceID")]
    service: String,
    #[serde(rename = "NetworksAttachments")]
    attachments: Vec<Attachment>,
}

#[derive(Deserialize)]
struct Attachment {
    #[serde(rename = "Addresses")]
    addresses: Option<Vec<String>>,
}

impl AttachedTask {
    fn addresses(&self) -> impl Iterator<Item = Ipv4Net> {
        self.attachments
            .iter()
            .flat_map(|joined| joined.addresses.iter().flatten())
            .filter_map(|text| text.parse().ok())
    }
}

impl Docker {
    /// Fills in the owners of the addresses in a task's networks. If the tasks cannot be listed, they stay unknown.
    pub(super) async fn find_owners(&self, task: &Value, words: &mut LastWords) {
        let own = AttachedTask::deserialize(task).unwrap_or_default();
        let inner: Vec<Ipv4Addr> =
            words.ips().into_iter().filter(|ip| own.addresses().any(|subnet| subnet.contains(ip))).collect();
        if inner.is_empty() {
            return;
        }

        let path = format!("/tasks?{}", filters(&[("desired-state", &["running"])]));
        let Ok(tasks) = self.get::<Vec<AttachedTask>>("reading the addresses of tasks", &path).await else { return };
        for ip in inner {
            let owner = tasks.iter().find(|task| task.addresses().any(|address| address.addr() == ip));
            words.owners.insert(ip, owner.map(|task| task.service.as_str().into()));
        }
    }
}
