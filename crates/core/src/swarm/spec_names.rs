//! The names in a service spec: ports, mounts, networks, secrets, configs and environment variables, without any value.

use std::collections::BTreeMap;

use crate::swarm::PublishedPort;
use crate::swarm::container_paths::{DirectorySetting, MountPoint};
use crate::swarm::host_names::HostNames;
use crate::swarm::secret_reference::SecretReference;

/// A list of names in one allocation, because each of thousands of services has dozens.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NameList(Box<str>);

impl NameList {
    /// Iterates over the names, in the order of the spec.
    pub fn iter(&self) -> impl Iterator<Item = &str> {
        self.0.split('\n').filter(|name| !name.is_empty())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl FromIterator<String> for NameList {
    /// Collects names; a line break in a name becomes a blank, and empty names are left out.
    fn from_iter<I: IntoIterator<Item = String>>(names: I) -> Self {
        let names = names.into_iter().filter(|name| !name.is_empty()).map(|name| name.replace('\n', " "));
        Self(names.collect::<Vec<_>>().join("\n").into())
    }
}

/// The names that a service spec has for what its tasks reach and receive. The values of environment variables, secrets
/// and configs are never kept.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SpecNames {
    pub ports: Vec<PublishedPort>,
    /// The same as the engine has set them up, if it had to choose a number.
    pub assigned_ports: Option<Box<[PublishedPort]>>,
    /// The mounts in Docker's notation: `pgdata:/var/lib/postgresql`, with `:ro` for one that cannot be written.
    pub mounts: NameList,
    pub networks: NameList,
    pub secrets: NameList,
    pub configs: NameList,
    /// The names of the environment variables.
    pub environment: NameList,
    /// The secrets and configs as the engine identifies them.
    pub references: Vec<SecretReference>,
    pub command: CommandSigns,
    /// Where the mounts are in the container, and whether they keep their files.
    pub mount_points: Vec<MountPoint>,
    /// The variables and options that move a database's data directory.
    pub directory_settings: Vec<DirectorySetting>,
    /// The names and addresses that it answers to in its networks.
    pub aliases: HostNames,
    /// The hosts that its variables and arguments may name.
    pub hosts: HostNames,
    /// The labels of the container that are meant for pinnace or another updater, with their values.
    pub safety_labels: BTreeMap<String, String>,
    /// Set if its environment variables choose services for Shepherd or Gantry.
    pub updater_scope: Option<Box<super::service_filter::UpdaterScope>>,
}

/// What the command and the health check of a spec say about its program; their arguments may hold secrets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent signs")]
pub struct CommandSigns {
    /// The file name of the first word; empty without a command.
    pub program: String,
    pub starts_patroni: bool,
    /// The local port at which the health check asks a path of Patroni's. Other programs have such paths too.
    pub health_port: Option<u16>,
    /// Set if the command starts something else than a known database server, such as a client or a script.
    pub starts_other_program: bool,
    /// Set if the command starts a known web server, application server or queue worker.
    pub starts_app_server: bool,
    /// Set if the command has a program that dumps a database.
    pub dumps: bool,
    pub clustering: Option<Clustering>,
}

/// The part in a cluster that a command gives its server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Clustering {
    /// A Redis that copies another one, or is a node of a Redis Cluster.
    Replicates,
    /// Redis Sentinel, which votes and keeps no data.
    Sentinel,
    /// A member of the MongoDB replica set of this name.
    ReplicaSet(String),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_come_back_in_order_and_each_on_its_own() {
        let list: NameList = ["B", "", "a\nb", "A"].map(str::to_owned).into_iter().collect();
        assert_eq!(list.iter().collect::<Vec<_>>(), ["B", "a b", "A"]);
        assert!(!list.is_empty() && NameList::default().is_empty());
        assert_eq!(NameList::default().iter().count(), 0);
    }
}
