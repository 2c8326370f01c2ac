//! What a page is built from.

use pinnace_core::image::registry::Facts;
use pinnace_core::plan::Detail;
use pinnace_core::settings::Settings;
use pinnace_core::swarm::Naming;
use pinnace_core::time::{Time, age};
use pinnace_core::world::World;

#[derive(Clone, Copy)]
pub struct Input<'a> {
    pub world: &'a World,
    pub facts: &'a Facts,
    pub settings: &'a Settings,
    pub now: Time,
    /// The offset of the local time zone, in seconds east of UTC.
    pub offset: i32,
    pub naming: Naming,
    pub detail: Detail,
}

impl Input<'_> {
    /// Formats the time since `at` for a sentence. Seconds are left out, so that an idle screen does not change.
    pub fn ago(&self, at: Time) -> String {
        let since = self.now.since(at);
        if since.as_secs() < 60 { "just now".to_owned() } else { format!("{} ago", age(since)) }
    }
}
