//! Removes old releases in a swarm where nobody has asked for releases.
//!
//! pinnace has no agent, so the check runs whenever a release could be stored. It reads the releases of all groups, and
//! therefore runs at most once a day.

use pinnace_core::history::releases::expired;
use pinnace_core::time::Time;

use super::switch::{EXPIRY_INTERVAL, KeyService, NEXT_EXPIRY, dropped_label};
use crate::docker::{Docker, DockerError};

impl Docker {
    pub(super) async fn expire_releases(&self, switch: &KeyService) -> Result<(), DockerError> {
        let now = self.clock().now();
        let Some(due) = switch.labels().get(NEXT_EXPIRY).map(|text| Time::parse(text)) else { return Ok(()) };
        // A date far in the future comes from a wrong clock.
        if due.is_some_and(|due| now < due && due.since(now) <= 2 * EXPIRY_INTERVAL) {
            return Ok(());
        }
        let mut labels = vec![(NEXT_EXPIRY.to_owned(), Some(now.after(EXPIRY_INTERVAL).to_string()))];
        let mut old = Vec::new();
        for (group, releases) in self.all_releases().await? {
            let numbers = expired(&releases, now);
            // Without this, the missing release would count as a loss, and its number could be used again.
            let highest = releases.kept.iter().map(|release| release.number).max();
            if let Some(highest) = highest.filter(|highest| numbers.contains(highest)) {
                labels.push((dropped_label(&group), Some(highest.max(switch.dropped(&group)).to_string())));
            }
            old.extend(numbers.into_iter().map(|number| (group.clone(), number)));
        }
        // This fails if `releases enable` has ended the expiry in the meantime.
        self.set_key_labels(switch, labels).await?;
        let mut result = Ok(());
        for (group, number) in old {
            result = result.and(self.drop_release(&group, number).await);
        }
        result
    }
}
