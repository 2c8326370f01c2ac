//! The widest texts of a cluster's services. They decide which columns the list has, whichever rows are on the screen.

use pinnace_core::reference::short;
use pinnace_core::swarm::member_of;
use pinnace_core::world::{Observation, World};

use crate::wrap::width;

/// Widths in cells. They only grow, so that no column comes and goes with a deploy.
#[derive(Clone, Copy, Debug, Default)]
pub struct WidestTexts {
    pub name: usize,
    pub tag: usize,
    pub has_ports: bool,
}

impl WidestTexts {
    /// Measures the services of an observation that the world does not know in this version yet.
    pub(crate) fn see(&mut self, world: &World, seen: &Observation) {
        let (Observation::Services(services) | Observation::SomeServices(services)) = seen else { return };
        for service in services {
            if world.services.get(&service.id).is_some_and(|known| known.index == service.index) {
                continue;
            }
            self.name = self.name.max(width(&member_of(service)));
            self.tag = self.tag.max(width(&short(service.image())));
            self.has_ports |= !service.names.ports.is_empty();
        }
    }
}
