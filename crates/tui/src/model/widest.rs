//! Measures the widest names in a cluster as observations arrive.
//!
//! A column whose texts change gets its width from these measurements in advance, and `room.rs` divides the terminal by
//! them too. The layout therefore depends only on names and the terminal's size, never on a service's state.

use std::collections::BTreeSet;

use pinnace_core::reference::ImageRef;
use pinnace_core::swarm::{GroupKey, GroupKind, Service, member_of};
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::{Observation, World};

use crate::distinct::SharedEnds;
use pinnace_pages::wrap::width;

/// Spare cells in a tag column, so that a slightly longer tag still fits, as when `1.9` becomes `1.10`.
pub(crate) const HEADROOM: usize = 2;
/// If any host name without its domain is longer than this, node labels drop the prefix that all nodes share.
const SHORT_HOST: usize = 14;
/// The cells in front of a row's name, for the fold marker and the status symbol.
const SIGNS: usize = 4;

/// The widths of a cluster's longest names, in cells. Widths that depend on services never shrink, so that deploys do
/// not shift columns back and forth.
#[derive(Clone, Debug, Default)]
pub struct WidestTexts {
    /// The width of the longest full service name.
    pub name: usize,
    /// The width of the longest service name without its group's prefix.
    pub member: usize,
    pub group: usize,
    /// The width of the longest group heading, which is the group's name and kind.
    heading: usize,
    /// The width of the longest database member name, without the host name that a row shows after it.
    instance: usize,
    flat_instance: usize,
    flat_name: usize,
    pub tag: usize,
    /// The width of the longest tag, including the repository's name where the row shows it.
    pub named_tag: usize,
    pub ports: usize,
    /// The largest desired task count of any group.
    tasks: u64,
    /// The width of the longest full host name.
    pub host: usize,
    pub node: usize,
    hosts: SharedEnds,
    drops_prefix: bool,
}

/// Formats an image for a service's row. The repository's name is omitted if the service's name already ends with it,
/// or if `is_named` is false, as it is for databases.
pub(crate) fn image_label(image: &str, service: &str, is_named: bool) -> String {
    image_labels(image, service)(is_named)
}

/// Returns [`image_label`] as a function of `is_named`, so that both forms cost only one parse of the image.
fn image_labels<'a>(image: &'a str, service: &'a str) -> impl Fn(bool) -> String + 'a {
    let parsed = ImageRef::parse(image);
    move |is_named| match &parsed {
        Ok(parsed) => parsed.short(is_named && !service.ends_with(parsed.name())),
        Err(_) => image.to_owned(),
    }
}

impl WidestTexts {
    /// Updates the widths from newly read services or nodes. Call this before applying `seen` to `world`, because
    /// services that `world` already has in the same version are skipped.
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
        // Include the previous image, because old tasks may still be running it.
        for image in service.previous.iter().map(|previous| previous.image.as_str()).chain([service.image()]) {
            let label = image_labels(image, &service.name);
            grow(&mut self.tag, width(&label(false)));
            grow(&mut self.named_tag, width(&label(!is_instance)));
        }
        grow(&mut self.ports, width(&service.describe_ports(&[])));
    }

    /// Updates the largest task count from the groups that have changed.
    pub(crate) fn count_tasks(&mut self, world: &World, groups: &BTreeSet<GroupKey>) {
        let desired =
            |group| world.member_ids(group).iter().filter_map(|id| world.health(id)).map(|health| health.desired).sum();
        self.tasks = groups.iter().map(desired).fold(self.tasks, u64::max);
    }

    /// Returns the width of the service list's first column.
    pub(crate) fn row_name(&self, is_flat: bool) -> usize {
        let (name, instance) =
            if is_flat { (self.flat_name, self.flat_instance) } else { (self.member, self.instance) };
        SIGNS + name.max(self.heading).max(if instance > 0 { instance + 1 + self.node } else { 0 })
    }

    /// Returns the width of the longest service label: a full service name, or a database's name with a member's name.
    pub(crate) fn label(&self) -> usize {
        self.flat_name
    }

    /// Returns how many cells wider the name column must be to show a host name after each database member. Returns 0
    /// if there are no databases.
    pub(crate) fn host_of_instance(&self) -> usize {
        if self.instance > 0 { (self.flat_instance + 1 + self.node).saturating_sub(self.flat_name) } else { 0 }
    }

    /// Returns the width of the `running/desired` column.
    pub(crate) fn task_counts(&self) -> usize {
        2 * self.tasks.max(10).to_string().len() + 1
    }

    /// Shortens a host name by removing the domain that all nodes share. If the names are long, their shared prefix is
    /// removed too.
    pub(crate) fn node_label(&self, host: &str) -> String {
        let name = self.hosts.without_domain(host);
        clean(&if self.drops_prefix { self.hosts.without_prefix(name) } else { name.to_owned() })
    }
}
