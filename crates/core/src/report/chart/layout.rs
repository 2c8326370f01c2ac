//! Lays out a chart as lines of text, for commands, the console and the report. All symbols can be distinguished
//! without colour.
//!
//! Start at [`Chart::grid`].

use std::time::Duration;

use unicode_width::UnicodeWidthStr as _;

use super::{Chart, ChartEvent, ChartEventKind, ChartRow, ChartSlice, SliceState};
use crate::report::inspect::LineTone;
use crate::text::name_list::{counted, join_names};
use crate::time::{Time, span};
use crate::timeline::activity::{SLICE, SLICES};

/// The possible numbers of time slices per bar, from finest to coarsest. Each bar length divides a minute evenly.
const BAR_LENGTHS: [usize; 4] = [1, 2, 3, 6];
const BARS: [char; 5] = ['▁', '▂', '▃', '▄', '▅'];
/// The number of time slices that the "last minute" column sums up: one minute, plus the slice that has just begun.
const LAST_MINUTE: usize = 7;
/// Service and node names keep at least this many cells, unless even the coarsest bars leave less room.
const SHORTEST_NAME: usize = 10;
const SUMMARY_WIDTHS: [usize; 2] = [15, 24];
/// The maximum number of characters to quote from an error message.
const LONGEST_QUOTE: usize = 160;

pub type ChartLine = Vec<(LineTone, String)>;

/// An event, laid out as a fixed `lead` (time, symbol and name) followed by text that may be wrapped.
pub struct EventLine {
    pub lead: ChartLine,
    pub text: String,
    /// Where the event happened, such as the nodes at both ends of a failing call. This part is truncated last.
    pub place: String,
}

struct Columns {
    name: usize,
    nodes: usize,
    /// The number of time slices per bar.
    bar: usize,
    has_long_summary: bool,
}

impl Chart {
    /// Describes the stack's state in a clause that follows the stack's name, such as `no service needs attention`.
    pub fn headline(&self, offset: i32) -> (LineTone, String) {
        let failing: Vec<&ChartRow> = self.services.iter().filter(|row| row.is_failing).collect();
        let is_of_failing = |event: &&ChartEvent| failing.iter().any(|row| event.subjects.contains(&row.member));
        let began = self.events.iter().filter(|event| event.is_failure() && !event.is_over).find(is_of_failing);
        let ended = self.events.iter().rfind(|event| event.kind == ChartEventKind::Recovery);
        let subject =
            format!("{} {}", counted(failing.len(), "service"), if failing.len() == 1 { "has" } else { "have" });
        let changing = self.services.iter().filter(|row| row.is_changing).count();
        match (failing.len(), began, ended) {
            (0, ..) if changing > 0 => {
                let verb = if changing == 1 { "is" } else { "are" };
                (LineTone::Plain, format!("{} {verb} being updated", counted(changing, "service")))
            }
            (0, _, None) => (LineTone::Good, "no service needs attention".to_owned()),
            (0, _, Some(ended)) => {
                let (at, ago) = (minute(ended.at, offset), span(self.until.since(ended.at)));
                (LineTone::Good, format!("no service needs attention now; the last failure ended at {at} ({ago} ago)"))
            }
            (_, None, _) => (LineTone::Bad, format!("{subject} a problem")),
            (_, Some(first), _) => {
                let (at, lasted) = (minute(first.at, offset), span(self.until.since(first.at)));
                let since = if first.or_earlier { format!("{at} or earlier") } else { format!("{at} ({lasted})") };
                (LineTone::Bad, format!("{subject} been failing since {since}"))
            }
        }
    }

    /// Returns the time axis and the service rows, in at most `lines` lines. If not all rows fit, the last line only
    /// names the uneventful services.
    pub fn grid(&self, width: usize, lines: usize, offset: i32) -> Vec<ChartLine> {
        let mut rows: Vec<&ChartRow> = self.services.iter().collect();
        let mut others: Vec<&str> = self.left_out.iter().map(String::as_str).collect();
        if 1 + rows.len() + usize::from(!others.is_empty()) > lines {
            let has_events = |row: &ChartRow| self.events.iter().any(|event| event.subjects.contains(&row.member));
            rows.sort_by_key(|row| (!row.is_failing, !has_events(row)));
            others.splice(..0, rows.drain(lines.saturating_sub(2).min(rows.len())..).map(|row| row.member.as_str()));
            rows.sort_by_key(|row| &row.name);
        }

        let columns = self.columns(width);
        let heading = format!(
            "{}  {}  {}  LAST MINUTE",
            padded("", columns.name),
            padded("NODE", columns.nodes),
            self.axis(columns.bar, offset)
        );
        let mut grid = vec![vec![(LineTone::Quiet, heading)]];
        grid.extend(rows.into_iter().map(|row| self.row(row, &columns, offset)));
        if !others.is_empty() {
            grid.push(vec![(LineTone::Quiet, cut(&format!("not shown: {}", join_names(&others, 6)), width))]);
        }
        grid
    }

    /// Explains the symbols that appear in the grid at this width, and why parts of the grid are missing.
    pub fn legend(&self, width: usize) -> String {
        if !self.is_read {
            return "The logs have not been read yet.".to_owned();
        }
        let bar = self.columns(width).bar;
        let signs: Vec<char> =
            self.services.iter().flat_map(|row| self.cells(row, bar)).map(|(_, sign)| sign).collect();
        let is_cut = self.services.iter().any(|row| row.is_cut);
        let unread = if is_cut { "unread: too many lines" } else { "unread" };
        let meanings =
            [('×', "most fail"), ('!', "some fail"), ('▲', "change"), ('↻', "restart"), ('·', "quiet"), ('?', unread)];
        let used = meanings
            .into_iter()
            .filter(|(sign, _)| signs.contains(sign))
            .map(|(sign, meaning)| format!("{sign} {meaning}"));
        let bars = signs.iter().any(|sign| BARS.contains(sign)).then(|| "▂▅ traffic".to_owned());
        bars.into_iter().chain(used).collect::<Vec<_>>().join("  ")
    }

    /// Lays out at most `most` events, in chronological order. Ongoing failures and changes are kept first, and then
    /// the newest events.
    pub fn event_lines(&self, most: usize, offset: i32) -> Vec<EventLine> {
        let mut events: Vec<(usize, &ChartEvent)> = self.events.iter().enumerate().rev().collect();
        events.sort_by_key(|(_, event)| (!event.is_failure() || event.is_over, event.kind != ChartEventKind::Change));
        events.truncate(most);
        events.sort_by_key(|(place, _)| *place);

        let single = events.iter().filter(|(_, event)| event.subjects.len() == 1);
        let name_width = single.map(|(_, event)| event.subjects[0].width()).max().unwrap_or(0).min(2 * SHORTEST_NAME);
        events.into_iter().map(|(_, event)| event.line(name_width, self.until, offset)).collect()
    }

    /// Chooses the column widths, with the shortest time span per bar that fits into `width`. If space is tight, names
    /// are truncated before a bar is made to cover more than half a minute.
    fn columns(&self, width: usize) -> Columns {
        let name = self.services.iter().map(|row| row.member.width()).max().unwrap_or(0);
        let first_nodes = self.services.iter().filter_map(|row| row.nodes.first()).map(|node| node.width());
        let nodes = first_nodes.max().unwrap_or(0).max("NODE".len());
        let all_nodes = self
            .services
            .iter()
            .map(|row| row.nodes.join(",").width())
            .max()
            .unwrap_or(0)
            .clamp(nodes, nodes.max(2 * SHORTEST_NAME));
        let counted_nodes = if all_nodes > nodes { nodes.max("2 nodes".len()) } else { nodes };
        let room = |bar: usize, summary: usize| width.saturating_sub(SLICES as usize / bar + summary + 3 * 2);
        let [short, long] = SUMMARY_WIDTHS;

        let whole = BAR_LENGTHS[..3].iter().flat_map(|bar| [(*bar, all_nodes, long), (*bar, counted_nodes, long)]);
        let mut layouts = whole.chain([(3, counted_nodes, short)]);
        if let Some((bar, nodes, summary)) = layouts.find(|(bar, nodes, summary)| name + nodes <= room(*bar, *summary))
        {
            return Columns { name, nodes, bar, has_long_summary: summary == long };
        }
        let bar = if room(3, short) >= 2 * SHORTEST_NAME { 3 } else { BAR_LENGTHS[3] };
        let room = room(bar, short);
        let nodes = counted_nodes.min((room / 2).max(room.saturating_sub(name)));
        Columns { name: name.min(room - nodes), nodes, bar, has_long_summary: false }
    }

    /// Builds the time axis, with a label every five minutes if there is room. The last label is the time at which the
    /// logs were read.
    fn axis(&self, bar: usize, offset: i32) -> String {
        let third = SLICES as usize / bar / 3;
        let times = [0, 1, 2].map(|place| minute(self.from.after(SLICE * (SLICES / 3) * place), offset));
        let end = minute(self.until, offset);
        if third > 2 * end.len() {
            return format!("{:third$}{:third$}{}{end:>rest$}", times[0], times[1], times[2], rest = third - end.len());
        }
        let middle = minute(self.from.after(SLICE * (SLICES / 2)), offset);
        let rest = 3 * third - 2 * end.len();
        if rest >= end.len() + 2 {
            format!("{}{middle:^rest$}{end}", times[0])
        } else {
            format!("{}{:rest$}{end}", times[0], "")
        }
    }

    fn row(&self, row: &ChartRow, columns: &Columns, offset: i32) -> ChartLine {
        let all_nodes = row.nodes.join(",");
        let nodes = if row.nodes.len() > 1 && all_nodes.width() > columns.nodes {
            counted(row.nodes.len(), "node")
        } else {
            all_nodes
        };
        let mut line = vec![
            (LineTone::Plain, padded(&cut(&row.member, columns.name), columns.name + 2)),
            (LineTone::Quiet, padded(&cut(&nodes, columns.nodes), columns.nodes + 2)),
        ];
        for (tone, sign) in self.cells(row, columns.bar) {
            match line.last_mut() {
                Some((last, text)) if *last == tone => text.push(sign),
                _ => line.push((tone, sign.to_string())),
            }
        }
        let (tone, [short, long]) = self.summary(row, offset);
        let fits = columns.has_long_summary && long.width() <= SUMMARY_WIDTHS[1];
        line.push((tone, format!("  {}", if fits { long } else { cut(&short, SUMMARY_WIDTHS[0]) })));
        line
    }

    /// Returns the symbol for each bar of a row. A bar's height shows the request rate relative to the row's peak, or
    /// the rate of log lines if the service logged no requests.
    fn cells(&self, row: &ChartRow, bar: usize) -> Vec<(LineTone, char)> {
        let sums: Vec<ChartSlice> = row.slices.chunks(bar).map(ChartSlice::sum).collect();
        let has_requests = sums.iter().any(|sum| sum.requests > 0);
        let count = |sum: &ChartSlice| (if has_requests { sum.requests } else { sum.lines }) as u64;
        // Assume a minimum length, or a bar that has only just begun would set the scale.
        let per_hour = |sum: &ChartSlice| count(sum) * 3600 / sum.seconds.max(SLICE.as_secs() / 2);
        let highest = sums.iter().map(per_hour).max().unwrap_or(0).max(1);
        let mut cells: Vec<_> = sums
            .iter()
            .map(|sum| match sum.state {
                _ if sum.crashes > 0 => (LineTone::Bad, '↻'),
                SliceState::NoTask => (LineTone::Quiet, ' '),
                SliceState::Unread => (LineTone::Quiet, if self.is_read { '?' } else { ' ' }),
                SliceState::Read if sum.fails_mostly() => (LineTone::Bad, '×'),
                SliceState::Read if sum.failed + sum.errors > 0 => (LineTone::Warn, '!'),
                SliceState::Read if count(sum) == 0 => (LineTone::Quiet, '·'),
                SliceState::Read => {
                    let level = (per_hour(sum) * BARS.len() as u64).div_ceil(highest).max(1);
                    (LineTone::Plain, BARS[usize::try_from(level).unwrap_or(1) - 1])
                }
            })
            .collect();

        let bar_time: Duration = SLICE * u32::try_from(bar).unwrap_or(1);
        let own = self
            .events
            .iter()
            .filter(|event| event.at >= self.from && !event.or_earlier && event.subjects.contains(&row.member));
        let mut marks: Vec<&ChartEvent> = own.filter(|event| event.is_mark()).collect();
        marks.sort_by_key(|event| event.kind == ChartEventKind::Change);
        for event in marks {
            let place =
                usize::try_from(event.at.since(self.from).as_millis() / bar_time.as_millis()).unwrap_or(usize::MAX);
            if let Some(cell) = cells.get_mut(place) {
                *cell = event.sign();
            }
        }
        cells
    }

    /// Summarizes the last minute of a row, in a short and a long form.
    fn summary(&self, row: &ChartRow, offset: i32) -> (LineTone, [String; 2]) {
        let last = ChartSlice::sum(&row.slices[row.slices.len().saturating_sub(LAST_MINUTE)..]);
        let ChartSlice { requests, refused, failed, lines, errors, .. } = last;
        let both = |text: String| [text.clone(), text];
        let last_request =
            row.slices.iter().rposition(|slice| slice.requests > 0).and_then(|place| u32::try_from(place + 1).ok());
        let bad = if row.is_failing { LineTone::Bad } else { LineTone::Warn };
        match last_request {
            _ if !row.is_up => (if row.is_failing { bad } else { LineTone::Quiet }, both(row.state.clone())),
            _ if failed > 0 => {
                let verb = if row.is_failing { "fail" } else { "failed" };
                (bad, [format!("{failed} of {requests} {verb}"), format!("{failed} of {requests} requests {verb}")])
            }
            _ if 2 * refused > requests => {
                (LineTone::Warn, [format!("{refused} of {requests} 4xx"), format!("{refused} of {requests} get a 4xx")])
            }
            _ if errors > 0 && requests > 0 => (
                bad,
                [counted(errors, "error"), format!("{}, {}", counted(requests, "request"), counted(errors, "error"))],
            ),
            _ if errors > 0 => (bad, both(counted(errors, "error"))),
            _ if row.is_failing => (bad, both(row.state.clone())),
            _ if requests > 0 => (LineTone::Plain, both(counted(requests, "request"))),
            _ if last.state != SliceState::Read => (LineTone::Quiet, both(String::new())),
            Some(end) => {
                let since = minute(self.from.after(SLICE * end), offset);
                (LineTone::Plain, ["no requests".to_owned(), format!("no requests since {since}")])
            }
            None if lines > 0 => (LineTone::Plain, both(counted(lines, "log line"))),
            None => (LineTone::Quiet, both("quiet".to_owned())),
        }
    }
}

impl ChartSlice {
    /// True if at least half of the requests failed. In a slice without requests, true if at least half of the lines
    /// are errors.
    fn fails_mostly(self) -> bool {
        let (bad, all) = if self.requests > 0 { (self.failed, self.requests) } else { (self.errors, self.lines) };
        bad > 0 && 2 * bad >= all
    }
}

impl ChartEvent {
    pub(super) fn is_failure(&self) -> bool {
        matches!(self.kind, ChartEventKind::Crash | ChartEventKind::Error)
    }

    /// True if the event's symbol is also drawn in the rows of the affected services.
    fn is_mark(&self) -> bool {
        matches!(self.kind, ChartEventKind::Change | ChartEventKind::Job | ChartEventKind::Restart)
    }

    fn sign(&self) -> (LineTone, char) {
        match self.kind {
            ChartEventKind::Change | ChartEventKind::Job => (LineTone::Plain, '▲'),
            ChartEventKind::Node => (LineTone::Warn, '!'),
            ChartEventKind::Restart => (LineTone::Warn, '↻'),
            ChartEventKind::Crash => (LineTone::Bad, '↻'),
            ChartEventKind::Error => (LineTone::Bad, '×'),
            ChartEventKind::Recovery => (LineTone::Good, '✓'),
        }
    }

    fn line(&self, name_width: usize, now: Time, offset: i32) -> EventLine {
        let next_minute = self.at.after(Duration::from_secs(59));
        let time = match self.or_earlier {
            false => self.at.clock(offset),
            true if next_minute > now && minute(next_minute, offset) != minute(now, offset) => "by now  ".to_owned(),
            true => format!("by {}", minute(next_minute, offset)),
        };
        let (tone, sign) = self.sign();
        let mut lead = vec![(LineTone::Quiet, format!("{time}  ")), (tone, format!("{sign} "))];
        let mut text = match (&self.quote, self.kind) {
            (Some(quote), ChartEventKind::Error) => shortened(quote),
            (Some(quote), _) => format!("{}, after {}", self.text, shortened(quote)),
            (None, _) => self.text.clone(),
        };
        match &self.subjects[..] {
            [only] => lead.push((LineTone::Plain, padded(&cut(only, name_width), name_width + 2))),
            several => text = format!("{}: {text}", join_names(several, 4)),
        }
        let from = join_names(&self.nodes, 2);
        let place = match &self.call {
            Some(call) if call.nodes.is_empty() => format!("{from} → {}", call.service),
            Some(call) => format!("{from} → {} on {}", call.service, join_names(&call.nodes, 2)),
            None if self.kind == ChartEventKind::Crash && !from.is_empty() => format!("on {from}"),
            None => String::new(),
        };
        EventLine { lead, text, place }
    }
}

fn minute(at: Time, offset: i32) -> String {
    at.clock(offset)[..5].to_owned()
}

fn padded(text: &str, cells: usize) -> String {
    format!("{text}{}", " ".repeat(cells.saturating_sub(text.width())))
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

/// Shortens text to `most` characters by cutting out the middle, because long names often differ only at their ends.
fn cut(text: &str, most: usize) -> String {
    let length = text.chars().count();
    if length <= most {
        return text.to_owned();
    }
    let tail = most.saturating_sub(1) / 2;
    let head = most.saturating_sub(1) - tail;
    text.chars().take(head).chain(['…']).chain(text.chars().skip(length - tail)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chart(member: &str, nodes: &[&str], slice: ChartSlice) -> Chart {
        let row = ChartRow {
            name: format!("shop_{member}"),
            member: member.to_owned(),
            nodes: nodes.iter().map(ToString::to_string).collect(),
            state: "ok".to_owned(),
            is_failing: false,
            is_cut: false,
            slices: vec![slice; SLICES as usize],
            is_up: true,
            is_changing: false,
        };
        let (from, until) = (Time(0), Time(0).after(SLICE * SLICES));
        let (stack, slice_seconds) = ("shop".to_owned(), SLICE.as_secs());
        Chart {
            stack,
            from,
            until,
            slice_seconds,
            services: vec![row],
            left_out: Vec::new(),
            events: Vec::new(),
            is_read: true,
        }
    }

    #[test]
    fn each_sign_has_one_meaning() {
        let read = ChartSlice { state: SliceState::Read, seconds: 10, ..ChartSlice::default() };
        for (slice, expected) in [
            (ChartSlice::default(), ' '),
            (ChartSlice { state: SliceState::Unread, ..ChartSlice::default() }, '?'),
            (read, '·'),
            (ChartSlice { crashes: 1, ..ChartSlice::default() }, '↻'),
            (ChartSlice { lines: 3, ..read }, '▅'),
            (ChartSlice { requests: 10, refused: 10, ..read }, '▅'),
            (ChartSlice { requests: 10, failed: 4, ..read }, '!'),
            (ChartSlice { requests: 10, failed: 5, ..read }, '×'),
            (ChartSlice { requests: 10, lines: 9, errors: 9, ..read }, '!'),
            (ChartSlice { lines: 10, errors: 5, ..read }, '×'),
        ] {
            let chart = chart("api", &["a"], slice);
            assert_eq!(chart.cells(&chart.services[0], 3)[0].1, expected, "{slice:?}");
        }
    }

    #[test]
    fn no_line_is_wider_than_its_room() {
        let busy = ChartSlice {
            state: SliceState::Read,
            seconds: 10,
            requests: 90_000,
            failed: 80_000,
            ..ChartSlice::default()
        };
        let long = ["ip-10-0-1-23.eu-central-1.compute.internal", "ip-10-0-1-24.eu-central-1.compute.internal"];
        for (member, nodes) in
            [("db", &["a"][..]), ("api", &["node-1", "node-2"]), ("notification-dispatcher-consumer", &long)]
        {
            for width in 50..200 {
                for line in chart(member, nodes, busy).grid(width, usize::MAX, 0) {
                    let text: String = line.into_iter().map(|(_, text)| text).collect();
                    assert!(text.width() <= width, "{width}: {text}");
                }
            }
        }
    }
}
