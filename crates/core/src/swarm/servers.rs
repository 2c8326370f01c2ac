//! Servers and one-shots. A restart condition other than `any` lets the tasks of both end with exit code 0, and the engine
//! reports both ends as `complete`: only the spec and the length of the runs tell them apart.

use std::time::Duration;

use super::task::share_slot;
use super::{Service, Task, TaskState};
use crate::reference::ImageRef;
use crate::reference::product::Product;
use crate::time::span;

/// The run time from which a task is not taken for a one-shot's.
const SERVED: Duration = Duration::from_secs(12 * 3600);
/// The same for a task that still ran when the swarm stopped it.
const SERVED_UNTIL_STOPPED: Duration = Duration::from_secs(3600);

/// The health check that a spec gives its tasks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum HealthCheck {
    /// The spec says nothing, so the image's check applies, if it has one.
    #[default]
    Inherited,
    Disabled,
    /// The spec has a check.
    Defined {
        /// The time that it takes to fail: its interval, once for each retry.
        fails_after: Duration,
    },
}

impl HealthCheck {
    /// Returns the check as far as it can explain the end of a task: one that ended too soon for it counts as without one.
    pub(crate) fn at_end_of(self, task: &Task) -> Self {
        match self {
            Self::Defined { fails_after } if task.lifetime() < fails_after => Self::Disabled,
            check => check,
        }
    }
}

impl Service {
    /// Returns why a task that ended with exit code 0 is taken for a server's, which should have kept running; `None` for a
    /// job, and if nothing speaks against a one-shot. `tasks` are the known tasks of the service.
    pub(crate) fn server_sign(&self, ended: &Task, tasks: &[Task]) -> Option<String> {
        if self.mode.is_job() {
            return None;
        }
        // The engine has no error for a container that it stopped as unhealthy, if that exits with 0 (seen on 28.5).
        if matches!(self.health_check.at_end_of(ended), HealthCheck::Defined { .. }) {
            return Some("its health check may have stopped it".to_owned());
        }
        if !self.names.ports.is_empty() {
            return Some("it publishes a port".to_owned());
        }
        // With a command of its own, the image of a server may make a dump or a migration.
        let image = ImageRef::parse(&ended.image).ok().filter(|_| !self.own_command);
        if let Some(product) = image.as_ref().and_then(Product::of_image) {
            return Some(format!("it runs {}", product.name));
        }
        if ended.lifetime() >= SERVED {
            return Some(format!("it had been up for {}", span(ended.lifetime())));
        }
        let earlier = tasks.iter().filter(|task| share_slot(self, task, ended) && task.created < ended.created);
        let before = earlier.filter(|task| task.exit_code.is_some()).max_by_key(|task| task.created)?;
        (before.state == TaskState::Shutdown && before.lifetime() >= SERVED_UNTIL_STOPPED)
            .then(|| format!("the task before it was up for {}", span(before.lifetime())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::time::Time;

    #[test]
    fn what_tells_a_server_from_a_one_shot() {
        let plain = sample::service("web", "r/web:1");
        let health_check = HealthCheck::Defined { fails_after: Duration::from_secs(90) };
        let checked = Service { health_check, ..plain.clone() };
        let mut published = plain.clone();
        published.names.ports =
            crate::swarm::PublishedPort::of_endpoint(&serde_json::json!({ "Ports": [{ "TargetPort": 80 }] }));
        let ended = |state, lived: i64, ago: i64| Task {
            created: Some(Time(sample::NOW.0 - (lived + ago) * 1000)),
            exit_code: Some(0),
            ..sample::task(&ago.to_string(), &plain, "a", state, ago)
        };
        for (service, lived, before, is_server) in [
            (&plain, 7200, None, false),
            (&plain, 86_400, None, true),
            (&checked, 100, None, true),
            (&checked, 5, None, false),
            (&published, 5, None, true),
            (&plain, 5, Some((TaskState::Shutdown, 7200)), true),
            (&plain, 5, Some((TaskState::Shutdown, 600)), false),
            (&plain, 5, Some((TaskState::Complete, 7200)), false),
        ] {
            let mut tasks = vec![ended(TaskState::Complete, lived, 10)];
            tasks.extend(before.map(|(state, lived)| ended(state, lived, 20)));
            assert_eq!(service.server_sign(&tasks[0], &tasks).is_some(), is_server, "{tasks:#?}");
        }
        let postgres = Task { image: "postgres:17".into(), ..ended(TaskState::Complete, 5, 10) };
        assert_eq!(plain.server_sign(&postgres, &[]).as_deref(), Some("it runs PostgreSQL"));
        assert_eq!(Service { own_command: true, ..plain.clone() }.server_sign(&postgres, &[]), None);
    }
}
