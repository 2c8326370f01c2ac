//! Spaces out work that is repeated for news about the swarm, and whose cost grows with the swarm.

use std::time::Duration;

use pinnace_core::time::Time;

/// Work of up to this cost is done for every piece of news.
const CHEAP: Duration = Duration::from_millis(10);
/// Costlier work is followed by a pause of this many times its cost, which keeps it at 1 % of a core.
const PAUSE: u32 = 100;

/// Estimates the time that it takes to plan this many updates. The state must not depend on a measured time.
pub(crate) fn cost_of_plans(count: usize) -> Duration {
    Duration::from_micros(500 * count as u64)
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Pace {
    has_news: bool,
    done: Option<Time>,
}

impl Pace {
    pub(crate) fn done_at(now: Time) -> Self {
        Self { has_news: false, done: Some(now) }
    }

    pub(crate) fn note(&mut self, has_news: bool) {
        self.has_news |= has_news;
    }

    /// True if the work is to be done now. News that arrives during a pause is remembered.
    pub(crate) fn is_due(&mut self, has_news: bool, cost: Duration, now: Time) -> bool {
        self.note(has_news);
        let is_due =
            self.done.is_none_or(|done| self.has_news && now.since(done) >= cost.saturating_sub(CHEAP) * PAUSE);
        if is_due {
            *self = Self::done_at(now);
        }
        is_due
    }

    /// True if there has been news since the work was last done.
    pub(crate) fn is_behind(self) -> bool {
        self.has_news
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn costly_work_waits_for_its_pause_and_loses_no_news() {
        let mut pace = Pace::default();
        let mut due = |has_news, count, seconds: i64| pace.is_due(has_news, cost_of_plans(count), Time(seconds * 1000));
        assert_eq!([due(false, 20, 0), due(false, 20, 0), due(true, 20, 0)], [true, false, true]);
        assert_eq!(
            [due(true, 220, 1), due(false, 220, 9), due(false, 220, 10), due(false, 220, 99)],
            [false, false, true, false]
        );
    }
}
