//! The widest names of a cluster. They and the size of the terminal decide the layout; no state does.

use std::collections::BTreeSet;

use pinnace_core::reference::ImageRef;
use pinnace_core::swarm::{GroupKey, GroupKind, Service, member_of};
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::{Observation, World};

use crate::distinct::SharedEnds;
use crate::wrap::width;

/// The cells that a longer tag finds free: `1.9` becomes `1.10`.
pub(crate) const HEADROOM: usize = 2;
/// The longest host name that keeps the prefix which all nodes share.
const SHORT_HOST: usize = 14;
/// The fold and the sign before a name.
const SIGNS: usize = 4;

/// Widths in cells. Those of services only grow, so that no column goes back and forth with deploys.
#[derive(Clone, Debug, Default)]
pub struct WidestTexts {
    /// The full name of a service.
    pub name: usize,
    /// The name of a service within its group, and that of a group.
    pub member: usize,
    pub group: usize,
    /// The name of a group with its kind.
    heading: usize,
    /// The name of a database's member, alone and with that of the database. Its node follows it.
    instance: usize,
    flat_instance: usize,
    flat_name: usize,
    pub tag: usize,
    /// A tag with the name of its repository, where that says something.
    pub named_tag: usize,
    pub ports: usize,
    /// The most tasks that a group should run.
    tasks: u64,
    /// The full host name of a node, and its [label](Self::node_label).
    pub host: usize,
    pub node: usize,
    hosts: SharedEnds,
    drops_prefix: bool,
}

/// Names an image in the row of a service. A repository that repeats the name of the service, or is that of a database, is left out.
pub(crate) fn image_label(image: &str, service: &str, is_named: bool) -> String {
    let label = |parsed: ImageRef| parsed.short(is_named && !service.ends_with(parsed.name()));
    ImageRef::parse(image).map_or_else(|_| image.to_owned(), label)
}

impl WidestTexts {
    /// Measures what an observation has that the world does not know in this version yet.
    pub(crate) fn see(&mut self, world: &World, seen: &Observation) {
        match seen {
            Observation::Services(services) | Observation::SomeServices(services) => {
                let is_new = |new: &&Service| world.services.get(&new.id).is_none_or(|known| known.index != new.index);
                let (tag, named_tag) = (self.tag, self.named_tag);
                for service in services.iter().filter(is_new) {
                    self.see_service(service);
                }
                self.tag += if self.tag > tag { HEADROOM } else { 0 };
                self.named_tag += if self.named_tag > named_tag { HEADROOM } else { 0 };
            }
            Observation::Nodes(nodes) => {
                let hosts = || nodes.iter().map(|node| node.hostname.as_str());
                self.hosts = SharedEnds::of(hosts());
                self.drops_prefix = hosts().any(|host| width(self.hosts.without_domain(host)) > SHORT_HOST);
                self.host = hosts().map(width).max().unwrap_or(0);
                self.node = hosts().map(|host| width(&self.node_label(host))).max().unwrap_or(0);
            }
            _ => {}
        }
    }

    fn see_service(&mut self, service: &Service) {
        let grow = |known: &mut usize, cells: usize| *known = cells.max(*known);
        let (group, member) = (GroupKey::of(service), member_of(service));
        let is_instance = group.kind == GroupKind::Database && member != service.name;
        grow(&mut self.name, width(&service.name));
        grow(&mut self.member, width(&member));
        grow(&mut self.group, width(&group.name));
        if group.kind != GroupKind::Service {
            grow(&mut self.heading, width(&group.name) + 1 + group.kind.as_str().len());
        }
        let flat = if is_instance { width(&group.name) + 1 + width(&member) } else { width(&service.name) };
        grow(&mut self.flat_name, flat);
        if group.kind == GroupKind::Database {
            grow(&mut self.instance, width(&member));
            grow(&mut self.flat_instance, flat);
        }
        // Old tasks may still serve.
        for image in service.previous.iter().map(|previous| previous.image.as_str()).chain([service.image()]) {
            grow(&mut self.tag, width(&image_label(image, &service.name, false)));
            grow(&mut self.named_tag, width(&image_label(image, &service.name, !is_instance)));
        }
        grow(&mut self.ports, width(&service.describe_ports(&[])));
    }

    /// Counts the tasks of groups that have changed.
    pub(crate) fn count_tasks(&mut self, world: &World, groups: &BTreeSet<GroupKey>) {
        let desired =
            |group| world.member_ids(group).iter().filter_map(|id| world.health(id)).map(|it| it.desired).sum();
        self.tasks = groups.iter().map(desired).fold(self.tasks, u64::max);
    }

    /// Returns the width of the first column of the list of services.
    pub(crate) fn row_name(&self, is_flat: bool) -> usize {
        let (name, instance) =
            if is_flat { (self.flat_name, self.flat_instance) } else { (self.member, self.instance) };
        SIGNS + name.max(self.heading).max(if instance > 0 { instance + 1 + self.node } else { 0 })
    }

    /// Returns the width of a service's full name, or of a database's with that of its member.
    pub(crate) fn label(&self) -> usize {
        self.flat_name
    }

    /// Returns the cells for the node behind the name of a database's member; 0 without databases.
    pub(crate) fn host_of_instance(&self) -> usize {
        if self.instance > 0 { (self.flat_instance + 1 + self.node).saturating_sub(self.flat_name) } else { 0 }
    }

    /// Returns the width of `running/desired`.
    pub(crate) fn task_counts(&self) -> usize {
        2 * self.tasks.max(10).to_string().len() + 1
    }

    /// Names a node beside others, without the domain that all share. Long names also lose the prefix that all share.
    pub(crate) fn node_label(&self, host: &str) -> String {
        let name = self.hosts.without_domain(host);
        clean(&if self.drops_prefix { self.hosts.without_prefix(name) } else { name.to_owned() })
    }
}
