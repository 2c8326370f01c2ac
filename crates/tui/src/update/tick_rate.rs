//! The rate of ticks: how often time alone changes the screen.

use std::time::Duration;

use crate::reading_time;
use crate::screens::change::update as change;
use crate::state::{Screen, State};

/// The rate of [`Msg::Tick`](crate::msg::Msg::Tick): how often time alone changes the screen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TickRate {
    /// Every minute: only ages change.
    Minutes,
    /// Every second: a change is running, or news waits to be compared with the history.
    Seconds,
    /// Every 150 ms: an edit of the pins waits for a pause in typing, or a new plan for the time to read it.
    Quiet,
}

impl TickRate {
    /// Returns the time between two ticks.
    pub fn interval(self) -> Duration {
        match self {
            Self::Minutes => Duration::from_secs(60),
            Self::Seconds => Duration::from_secs(1),
            Self::Quiet => Duration::from_millis(150),
        }
    }
}

/// Returns the rate at which to send [`Msg::Tick`](crate::msg::Msg::Tick).
pub fn pace(state: &State) -> TickRate {
    let typed = |screen: &Screen| match screen {
        Screen::Pins(pins) => pins.text.as_ref().is_some_and(|text| text.edited.is_some()),
        _ => false,
    };
    let waits = |screen: &Screen| matches!(screen, Screen::Plan(plan) if plan.each().any(|one| one.waits.is_some()));
    if state.screens.iter().any(typed) || reading_time::ends_at(state).is_some() {
        TickRate::Quiet
    } else if change::is_moving(state)
        || state.cluster().facts.awaited().is_some()
        || state.screens.last().is_some_and(waits)
        || state.clusters.iter().any(|(_, one)| one.recorder.has_news())
    {
        TickRate::Seconds
    } else {
        TickRate::Minutes
    }
}
