//! Sums up a chart in one clause. Whatever the clause says about several services is true of each of them.

use super::grid::minute;
use super::{Chart, ChartEvent, ChartEventKind, ChartRow};
use crate::text::name_list::{counted, join_names};
use crate::text::styled::Tone;
use crate::time::span;
use crate::timeline::Onset;

impl Chart {
    /// Describes the stack's state in a clause that follows the stack's name, such as `no service needs attention`.
    pub fn headline(&self, offset: i32) -> (Tone, String) {
        let failing: Vec<&ChartRow> = self.services.iter().filter(|row| row.is_failing).collect();
        if failing.len() + self.failing_left_out > 0 {
            return (Tone::Bad, self.describe_failing(&failing, offset));
        }
        if let Some(event) = self.events.iter().find(|event| event.kind == ChartEventKind::Refusal && !event.is_over) {
            let (names, since) = (join_names(&event.subjects, 2), self.since(event.onset(), offset));
            let verb = if event.subjects.len() == 1 { "has" } else { "have" };
            return (Tone::Warning, format!("{names} {verb} been refusing requests since {since}"));
        }
        if self.changing > 0 {
            let verb = if self.changing == 1 { "is" } else { "are" };
            return (Tone::Plain, format!("{} {verb} being updated", counted(self.changing, "service")));
        }

        let recoveries = self.events.iter().filter(|event| event.kind == ChartEventKind::Recovery);
        let ends = self.events.iter().filter_map(|event| event.until).chain(recoveries.map(|event| event.at));
        let Some(ended) = ends.max().filter(|_| !self.events.iter().any(ChartEvent::goes_on)) else {
            return (Tone::Good, "no service needs attention".to_owned());
        };
        let (at, ago) = (minute(ended, offset), span(self.now.since(ended)));
        (Tone::Good, format!("no service needs attention now; the last failure ended at {at} ({ago} ago)"))
    }

    fn describe_failing(&self, rows: &[&ChartRow], offset: i32) -> String {
        let count = rows.len() + self.failing_left_out;
        let (services, has) = (counted(count, "service"), if count == 1 { "has" } else { "have" });
        let onsets: Vec<Onset> = rows.iter().filter_map(|row| self.onset(row)).collect();
        let Some(first) = onsets.iter().min_by_key(|onset| onset.at) else {
            return format!("{services} {has} a problem");
        };

        let together = onsets.iter().filter(|onset| minute(onset.at, offset) == minute(first.at, offset));
        // The latest of these services has been failing for the shortest time.
        let latest = together.clone().max_by_key(|onset| (onset.or_earlier, onset.at)).unwrap_or(first);
        let since = self.since(*latest, offset);
        match together.count() {
            all if all == count => format!("{services} {has} been failing since {since}"),
            some => format!("{services} are failing, {some} of them since {since}"),
        }
    }

    fn onset(&self, row: &ChartRow) -> Option<Onset> {
        let first = self.events.iter().find(|event| event.goes_on() && event.subjects.contains(&row.member))?;
        let is_forgotten = first.or_earlier && first.kind == ChartEventKind::Crash;
        let of_rollout = row.paused_rollout.filter(|at| is_forgotten && *at <= first.at);
        Some(of_rollout.map_or(first.onset(), |at| Onset { at, or_earlier: false }))
    }

    fn since(&self, Onset { at, or_earlier }: Onset, offset: i32) -> String {
        let (minute, lasted) = (minute(at, offset), span(self.now.since(at)));
        if or_earlier { format!("{minute} or earlier") } else { format!("{minute} ({lasted})") }
    }
}

impl ChartEvent {
    fn onset(&self) -> Onset {
        Onset { at: self.at, or_earlier: self.or_earlier }
    }
}
