//! Lays out the events of a chart as lines of text.

use std::time::Duration;

use unicode_width::UnicodeWidthStr as _;

use super::grid::{SHORTEST_NAME, cut, minute, padded};
use super::{Chart, ChartEvent, ChartEventKind, ChartLine};
use crate::text::name_list::join_names;
use crate::text::styled::Tone;

/// The maximum number of characters to quote from an error message.
const LONGEST_QUOTE: usize = 160;
/// The maximum number of services that one event names.
const NAMED: usize = 4;

/// An event, laid out as a fixed `lead` (time, symbol and name) followed by text that may be wrapped.
pub struct EventLine {
    pub lead: ChartLine,
    pub text: String,
    /// Where the event happened, such as the nodes at both ends of a failing call. This part is truncated last.
    pub place: String,
}

impl Chart {
    /// Lays out at most `most` events, in chronological order. Ongoing failures and changes are kept first, and then
    /// the newest events.
    pub fn event_lines(&self, most: usize, offset: i32) -> Vec<EventLine> {
        let mut events: Vec<(usize, &ChartEvent)> = self.events.iter().enumerate().rev().collect();
        events.sort_by_key(|(_, event)| (!event.goes_on(), event.kind != ChartEventKind::Change));
        events.truncate(most);
        events.sort_by_key(|(place, _)| *place);

        let single = events.iter().filter(|(_, event)| event.subjects.len() == 1);
        let name_width = single.map(|(_, event)| event.subjects[0].width()).max().unwrap_or(0).min(2 * SHORTEST_NAME);
        events.into_iter().map(|(_, event)| self.event_line(event, name_width, offset)).collect()
    }

    fn event_line(&self, event: &ChartEvent, name_width: usize, offset: i32) -> EventLine {
        let now = self.now;
        let next_minute = event.at.after(Duration::from_secs(59));
        let time = match event.or_earlier {
            false => event.at.clock(offset),
            true if next_minute > now && minute(next_minute, offset) != minute(now, offset) => "by now  ".to_owned(),
            true => format!("by {}", minute(next_minute, offset)),
        };
        let (tone, sign) = event.sign();
        let mut lead = vec![(Tone::Quiet, format!("{time}  ")), (tone, format!("{sign} "))];
        let mut text = match (&event.quote, event.kind) {
            (Some(quote), ChartEventKind::Error) => shortened(quote),
            (Some(quote), ChartEventKind::Refusal) => format!("{}: {}", event.text, shortened(quote)),
            // Only one task's log was read, and earlier tasks may have logged something else.
            (Some(quote), _) if event.until > Some(event.at) => {
                format!("{}, lately after {}", event.text, shortened(quote))
            }
            (Some(quote), _) => format!("{}, after {}", event.text, shortened(quote)),
            (None, _) => event.text.clone(),
        };
        match &event.subjects[..] {
            [only] => lead.push((Tone::Plain, padded(&cut(only, name_width), name_width + 2))),
            // The events of services without a row are unknown.
            several if several.len() > NAMED && !self.left_out.is_empty() => {
                text = format!("{} and at least {} more: {text}", several[..NAMED].join(", "), several.len() - NAMED);
            }
            several => text = format!("{}: {text}", join_names(several, NAMED)),
        }
        let from = join_names(&event.nodes, 2);
        let place = match &event.call {
            Some(call) if call.nodes.is_empty() => format!("{from} → {}", call.service),
            Some(call) => format!("{from} → {} on {}", call.service, join_names(&call.nodes, 2)),
            None if event.kind == ChartEventKind::Crash && !from.is_empty() => format!("on {from}"),
            None => String::new(),
        };
        EventLine { lead, text, place }
    }
}

impl ChartEvent {
    pub(super) fn sign(&self) -> (Tone, char) {
        match self.kind {
            ChartEventKind::Change | ChartEventKind::Job => (Tone::Plain, '▲'),
            ChartEventKind::Node | ChartEventKind::Refusal => (Tone::Warning, '!'),
            ChartEventKind::Restart => (Tone::Warning, '↻'),
            ChartEventKind::Crash => (Tone::Bad, '↻'),
            ChartEventKind::Error => (Tone::Bad, '×'),
            ChartEventKind::Recovery => (Tone::Good, '✓'),
        }
    }
}

/// Shortens a long error message by removing words from the middle, because the reason usually comes last.
fn shortened(quote: &str) -> String {
    let short = cut(quote, LONGEST_QUOTE);
    let halves = short.split_once('…').filter(|_| short != quote);
    match halves.and_then(|(head, tail)| Some((head.rsplit_once(' ')?.0, tail.split_once(' ')?.1))) {
        Some((head, tail)) => format!("{head} … {tail}"),
        None => short,
    }
}
