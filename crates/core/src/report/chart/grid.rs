//! Lays out a chart's rows as lines of text, for commands, the console and the report. All symbols can be distinguished
//! without colour.
//!
//! Start at [`Chart::grid`].

use std::time::Duration;

use unicode_width::UnicodeWidthStr as _;

use super::{Chart, ChartEvent, ChartEventKind, ChartRow, ChartSlice, SliceState};
use crate::text::name_list::{counted, join_names, plural};
use crate::text::styled::Tone;
use crate::time::Time;
use crate::timeline::activity::{Period, SLICE, SLICES};

/// The possible numbers of time slices per bar, from finest to coarsest. Each bar length divides a minute evenly.
const BAR_LENGTHS: [usize; 4] = [1, 2, 3, 6];
const BARS: [char; 5] = ['▁', '▂', '▃', '▄', '▅'];
/// The number of time slices that the "last minute" column sums up: one minute, plus the slice that has just begun.
const LAST_MINUTE: usize = 7;
/// Service and node names keep at least this many cells, unless even the coarsest bars leave less room.
pub(super) const SHORTEST_NAME: usize = 10;
const SUMMARY_WIDTHS: [usize; 2] = [15, 24];
/// The age of a reading from which the chart says when it was read. An unattended console reads once a minute.
const OUTDATED: Duration = Duration::from_secs(80);
/// The maximum number of services to name in the line for those without a row.
const NAMED: usize = 16;

pub type ChartLine = Vec<(Tone, String)>;

struct Columns {
    name: usize,
    nodes: usize,
    /// The number of time slices per bar.
    bar: usize,
    has_long_summary: bool,
}

impl Chart {
    /// Returns the time axis and the service rows, in at most `lines` lines. If not all rows fit, the last line only
    /// names the uneventful services.
    pub fn grid(&self, width: usize, lines: usize, offset: i32) -> Vec<ChartLine> {
        let list = |label: &str, names: &[&str], note: &str| {
            let mut texts =
                (1..=names.len().min(NAMED)).rev().map(|most| format!("{label}: {}{note}", join_names(names, most)));
            let text = texts.clone().find(|text| text.width() <= width).or_else(|| texts.next_back())?;
            Some(vec![(Tone::Quiet, cut(&text, width))])
        };
        let quiet = list("quiet", &self.quiet.iter().map(String::as_str).collect::<Vec<_>>(), "");
        let lines = lines.saturating_sub(usize::from(quiet.is_some()));

        let mut rows: Vec<&ChartRow> = self.services.iter().collect();
        let mut hidden = Vec::new();
        if 1 + rows.len() + usize::from(!self.left_out.is_empty()) > lines {
            rows.sort_by_key(|row| (!row.is_failing, !self.has_events(row), row.is_quiet()));
            hidden = rows.split_off(lines.saturating_sub(2).min(rows.len()));
            rows.sort_by_key(|row| &row.name);
        }
        let failing = self.failing_left_out + hidden.iter().filter(|row| row.is_failing).count();
        let note = if failing > 0 { format!(" ({failing} failing)") } else { String::new() };
        let others = hidden.iter().map(|row| &row.member).chain(&self.left_out).map(String::as_str);
        let others: Vec<&str> = others.collect();

        let columns = self.columns(width);
        let mut grid =
            Vec::from_iter((!self.services.is_empty() || quiet.is_none()).then(|| self.heading(&columns, offset)));
        grid.extend(rows.into_iter().map(|row| self.row(row, &columns, offset)));
        grid.extend(quiet.into_iter().chain(list("not shown", &others, &note)));
        grid
    }

    /// Returns the height of a grid that has a row for each service that fails or has an event.
    pub fn least_grid_lines(&self) -> usize {
        let rows = self.services.iter().filter(|row| row.is_failing || self.has_events(row)).count();
        // The axis and the names of the other services take a line each.
        rows.max(1) + 2 + usize::from(!self.quiet.is_empty())
    }

    fn heading(&self, columns: &Columns, offset: i32) -> ChartLine {
        let (tone, last_minute) = if self.now.since(self.until) > OUTDATED {
            (Tone::Warning, format!("AS OF {}", minute(self.until, offset)))
        } else {
            (Tone::Quiet, "LAST MINUTE".to_owned())
        };
        let (name, nodes) = (padded("", columns.name), padded("NODE", columns.nodes));
        vec![(Tone::Quiet, format!("{name}  {nodes}  {}  ", self.axis(columns.bar, offset))), (tone, last_minute)]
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
        let has_refusals = self.services.iter().any(|row| !row.refusing.is_empty());
        let [most, some] =
            if has_refusals { ["most fail or 4xx", "some fail or 4xx"] } else { ["most fail", "some fail"] };
        let meanings = [('×', most), ('!', some), ('▲', "change"), ('↻', "restart"), ('·', "quiet"), ('?', unread)];
        let used = meanings
            .into_iter()
            .filter(|(sign, _)| signs.contains(sign))
            .map(|(sign, meaning)| format!("{sign} {meaning}"));
        let bars = signs.iter().any(|sign| BARS.contains(sign)).then(|| "▂▅ traffic".to_owned());
        bars.into_iter().chain(used).collect::<Vec<_>>().join("  ")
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
            (Tone::Plain, padded(&cut(&row.member, columns.name), columns.name + 2)),
            (Tone::Quiet, padded(&cut(&nodes, columns.nodes), columns.nodes + 2)),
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
    fn cells(&self, row: &ChartRow, bar: usize) -> Vec<(Tone, char)> {
        let sums: Vec<ChartSlice> = row.slices.chunks(bar).map(ChartSlice::sum).collect();
        let has_requests = sums.iter().any(|sum| sum.requests > 0);
        let count = |sum: &ChartSlice| (if has_requests { sum.requests } else { sum.lines }) as u64;
        // Assume a minimum length, or a bar that has only just begun would set the scale.
        let per_hour = |sum: &ChartSlice| count(sum) * 3600 / sum.seconds.max(SLICE.as_secs() / 2);
        let highest = sums.iter().map(per_hour).max().unwrap_or(0).max(1);
        let bar_time: Duration = SLICE * u32::try_from(bar).unwrap_or(1);
        let mut cells: Vec<_> = (1..)
            .zip(&sums)
            .map(|(nth, sum)| row.with_refusals(*sum, Period::ending(self.from.after(bar_time * nth), bar_time)))
            .map(|sum| match sum.state {
                _ if sum.crashes > 0 => (Tone::Bad, '↻'),
                SliceState::NoTask => (Tone::Quiet, ' '),
                SliceState::Unread => (Tone::Quiet, if self.is_read { '?' } else { ' ' }),
                SliceState::Read if sum.fails_mostly() => (Tone::Bad, '×'),
                SliceState::Read if sum.failed + sum.errors > 0 => (Tone::Warning, '!'),
                SliceState::Read if count(&sum) == 0 => (Tone::Quiet, if sum.is_partial { '?' } else { '·' }),
                SliceState::Read => {
                    let level = (per_hour(&sum) * BARS.len() as u64).div_ceil(highest).max(1);
                    (Tone::Plain, BARS[usize::try_from(level).unwrap_or(1) - 1])
                }
            })
            .collect();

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
    fn summary(&self, row: &ChartRow, offset: i32) -> (Tone, [String; 2]) {
        let last = ChartSlice::sum(&row.slices[row.slices.len().saturating_sub(LAST_MINUTE)..]);
        let ChartSlice { requests, refused, failed, lines, errors, is_partial, .. } = last;
        let both = |text: String| [text.clone(), text];
        // A count over incomplete logs is a lower bound.
        let plus = if is_partial { "+" } else { "" };
        let total = |count: usize, noun: &str| format!("{count}{plus} {}", plural(count + plus.len(), noun));
        let is_refusing = row.refusing.last().is_some_and(|period| self.until.since(period.to) < SLICE * 6);
        let last_request = row.slices.iter().rposition(|slice| slice.requests > 0);
        let bad = if row.is_failing { Tone::Bad } else { Tone::Warning };
        match last_request.map(|place| place + 1) {
            _ if !row.is_up => (if row.is_failing { bad } else { Tone::Quiet }, both(row.state.clone())),
            _ if failed > 0 => {
                let verb = if row.is_failing { "fail" } else { "failed" };
                let share = format!("{failed}{plus} of {requests}{plus}");
                let short = Some(format!("{share} {verb}")).filter(|short| short.len() <= SUMMARY_WIDTHS[0]);
                let short = short.unwrap_or_else(|| format!("{failed}{plus} {verb}"));
                (bad, [short, format!("{share} requests {verb}")])
            }
            _ if 2 * refused > requests || (is_refusing && refused > 0) => {
                let share = format!("{refused}{plus} of {requests}{plus}");
                (Tone::Warning, [format!("{share} 4xx"), format!("{share} get a 4xx")])
            }
            _ if errors > 0 && requests > 0 => {
                (bad, [total(errors, "error"), format!("{}, {}", total(requests, "request"), total(errors, "error"))])
            }
            _ if errors > 0 => (bad, both(total(errors, "error"))),
            _ if row.is_failing => (bad, both(row.state.clone())),
            _ if requests > 0 => (Tone::Plain, both(total(requests, "request"))),
            _ if last.state != SliceState::Read => (Tone::Quiet, both(String::new())),
            None if lines > 0 => (Tone::Plain, both(total(lines, "log line"))),
            _ if is_partial => (Tone::Quiet, both("partly unread".to_owned())),
            Some(end) => {
                let known_from =
                    row.slices.iter().rposition(|slice| slice.is_partial).map_or(end, |gap| end.max(gap + 1));
                let since = minute(self.from.after(SLICE * u32::try_from(known_from).unwrap_or(SLICES)), offset);
                (Tone::Plain, ["no requests".to_owned(), format!("no requests since {since}")])
            }
            None => (Tone::Quiet, both("quiet".to_owned())),
        }
    }
}

impl ChartRow {
    /// Counts the refused requests of `period` as failed, if they are of the kind that the service used to serve.
    fn with_refusals(&self, sum: ChartSlice, period: Period) -> ChartSlice {
        let is_refusing = self.refusing.iter().any(|refusing| !refusing.overlap(period).is_zero());
        ChartSlice { failed: sum.failed + if is_refusing { sum.refused } else { 0 }, ..sum }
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
    /// True if the event's symbol is also drawn in the rows of the affected services.
    fn is_mark(&self) -> bool {
        matches!(self.kind, ChartEventKind::Change | ChartEventKind::Job | ChartEventKind::Restart)
    }
}

pub(super) fn minute(at: Time, offset: i32) -> String {
    at.clock(offset)[..5].to_owned()
}

pub(super) fn padded(text: &str, cells: usize) -> String {
    format!("{text}{}", " ".repeat(cells.saturating_sub(text.width())))
}

/// Shortens text to `most` characters by cutting out the middle, because long names often differ only at their ends.
pub(super) fn cut(text: &str, most: usize) -> String {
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
            refusing: Vec::new(),
            paused_rollout: None,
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
            failing_left_out: 0,
            now: until,
            changing: 0,
            quiet: Vec::new(),
        }
    }

    #[test]
    fn each_sign_has_one_meaning() {
        let read = ChartSlice { state: SliceState::Read, seconds: 10, ..ChartSlice::default() };
        for (slice, expected) in [
            (ChartSlice::default(), ' '),
            (ChartSlice { state: SliceState::Unread, ..ChartSlice::default() }, '?'),
            (read, '·'),
            (ChartSlice { is_partial: true, ..read }, '?'),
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
