//! The report that `pinnace report` prints: current problems, recent events and unfinished work, as Markdown for a
//! chat.
//!
//! Start at [`Handover::new`], which collects the items. [`Handover::markdown`] formats them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::time::Duration;

use schemars::JsonSchema;
use serde::Serialize;

use super::chart::Chart;
use super::incidents::{Incident, incidents};
use super::summary::{Status, old_version};
use crate::change::ChangeState;
use crate::diagnosis::ServiceReport;
use crate::diagnosis::cause::{blame, causes, diagnose_node};
use crate::diagnosis::circumstances::{Circumstances, absences};
use crate::diagnosis::concerns::{self, Concern, ConcernKind};
use crate::diagnosis::running_logs;
use crate::history::recent::{self, Happened, RecentEvent};
use crate::history::{
    Episode, HistoryEntry, describe_edits, episodes, incident_entries, node_conditions, returned, unread,
};
use crate::image::registry::{FactQuery, Facts};
use crate::journal::{ChangeEntry, ExternalEventKind, operator_name};
use crate::pinning::export;
use crate::plan::Scope;
use crate::reference::apart;
use crate::swarm::{GroupKey, GroupKind, Node, NodeState, Service, ServiceMode, Task, member_of};
use crate::text::command::Command;
use crate::text::grouped_as_met;
use crate::text::hint::{Hint, HintPiece};
use crate::text::invocation::Invocation;
use crate::text::name_list::join_names;
use crate::text::sanitize::{clean, cut};
use crate::text::sentence::statement;
use crate::time::{Time, age};
use crate::timeline::Run;
use crate::timeline::activity::chart_start;
use crate::world::{ConnectionState, World};

/// The default period of a report, which is one work shift.
const SHIFT: Duration = Duration::from_secs(12 * 3600);
/// The maximum number of items in a Markdown section.
const ITEMS: usize = 20;
const LENGTH: usize = 640;
/// The maximum number of services whose tasks are searched for deploys.
const SEARCHED: usize = 50;
/// The maximum number of stacks that get a chart in a report.
const CHARTS: usize = 3;
const CHART_WIDTH: usize = 80;
/// The maximum number of events that a report lists below a chart.
const CHART_EVENTS: usize = 12;

#[derive(Clone, Copy, Debug)]
pub struct ReportPeriod {
    since: Time,
    now: Time,
    /// The offset of the local time zone, in seconds east of UTC.
    offset: i32,
}

impl ReportPeriod {
    pub fn until(now: Time, since: Option<Time>, offset: i32) -> Self {
        let shift = i64::try_from(SHIFT.as_millis()).unwrap_or(0);
        Self { since: since.unwrap_or(Time(now.0.saturating_sub(shift))), now, offset }
    }

    /// Formats a time as `HH:MM`, preceded by the date unless the date is today.
    pub fn clock(self, at: Time) -> String {
        let (date, clock) = (at.date(self.offset), at.clock(self.offset));
        if date == self.now.date(self.offset) { clock[..5].to_owned() } else { format!("{date} {}", &clock[..5]) }
    }
}

/// A report on a cluster, a group or a service, written for whoever takes over. Each list item is a sentence. In `wrong`
/// and `open`, a sentence may suggest a command, in backquotes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Handover {
    pub cluster: String,
    pub since: Time,
    pub until: Time,
    /// The activity chart of the stack that the user named, or else the charts of the stacks with problems.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub charts: Vec<Chart>,
    pub wrong: Vec<Hint>,
    /// The changes and events of the period, oldest first.
    pub changed: Vec<String>,
    /// The importance of each item in `changed`, in the same order. `None` marks an item that is also listed in
    /// `rolled_back`.
    #[serde(skip)]
    weights: Vec<Option<Importance>>,
    pub rolled_back: Vec<String>,
    /// Unfinished changes, drained or paused nodes, services scaled to 0, and temporary edits.
    pub open: Vec<Hint>,
    pub unwatched: Vec<String>,
    pub unread_logs: Vec<String>,
    /// The last log lines of each service, by service name. Empty unless the user asked for logs.
    pub logs: BTreeMap<String, Vec<String>>,
    /// The options that suggested commands need to reach the cluster.
    #[serde(skip)]
    invocation: Invocation,
}

/// The importance of an event in a report. If there are too many events, the lowest weights are left out first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Importance {
    /// A service or a registry had a problem.
    Trouble,
    /// A node or a service was changed outside pinnace.
    Event,
    /// Another tool changed a service's image.
    Deploy,
    /// A change made with pinnace, which records the operator and the reason.
    Change,
}

/// Limits a report to a group or to part of a group. `None` selects the whole cluster.
type Only<'a> = Option<(&'a GroupKey, &'a Scope)>;

pub fn services<'a>(world: &'a World, only: Only<'a>) -> impl Iterator<Item = &'a Service> {
    let is_meant = move |service: &&Service| {
        only.is_none_or(|(group, scope)| GroupKey::of(service) == *group && scope.holds(service))
    };
    world.services.values().filter(is_meant)
}

/// Returns the queries for the journal records of the changes in `period`. Until a change's record is read, only the
/// change's summary is known.
pub fn queries(world: &World, period: ReportPeriod) -> BTreeSet<FactQuery> {
    let is_recent = |entry: &&ChangeEntry| HistoryEntry::Change(entry).at() >= Some(period.since);
    world.histories().flat_map(|history| unread(history, history.newest_first().filter(is_recent))).collect()
}

/// Returns the queries that reveal the deploys of `period` that neither the journal nor the local log has.
pub fn deploy_queries(world: &World, only: Only<'_>, period: ReportPeriod) -> BTreeSet<FactQuery> {
    let mut updated: Vec<&Service> = updated_in(world, only, period).collect();
    updated.sort_by_key(|service| std::cmp::Reverse(service.last_update()));
    let events = (!updated.is_empty() && !world.knows_service_events()).then_some(FactQuery::EngineEvents);
    let unread = updated.into_iter().take(SEARCHED).filter(|service| !world.knows_history(&service.id));
    unread.map(|service| FactQuery::Tasks(service.id.clone())).chain(events).collect()
}

fn updated_in<'a>(world: &'a World, only: Only<'a>, period: ReportPeriod) -> impl Iterator<Item = &'a Service> {
    let was_updated = |service: &Service| service.previous.is_some() || service.rollback().is_some();
    services(world, only).filter(move |service| was_updated(service) && service.updated >= Some(period.since))
}

/// Lists the services whose state needs attention, worst first.
pub fn services_needing_attention<'a>(world: &'a World, only: Only<'a>) -> Vec<&'a Service> {
    let mut all: Vec<_> = services(world, only).filter(|service| world.state(&service.id).is_trouble()).collect();
    all.sort_by_key(|service| (world.state(&service.id), &service.name));
    all
}

/// Lists the services whose state looks fine, but that have another problem, such as logged errors. Sorted by name.
pub fn services_with_concerns<'a>(world: &'a World, only: Only<'a>) -> Vec<&'a Service> {
    let running = services(world, only).filter(|service| !world.state(&service.id).is_trouble());
    let mut all: Vec<_> = running.filter(|service| !concerns::of(world, service).is_empty()).collect();
    all.sort_by_key(|service| &service.name);
    all
}

/// Lists the stacks that get a chart: the stack that the user named, or else the stacks with problems, worst first.
pub fn charted_stacks(world: &World, only: Only<'_>) -> Vec<GroupKey> {
    let mut groups: Vec<GroupKey> = match only {
        Some((group, _)) => vec![group.clone()],
        None => services_needing_attention(world, only)
            .into_iter()
            .chain(services_with_concerns(world, only))
            .map(GroupKey::of)
            .collect(),
    };
    let mut seen = BTreeSet::new();
    groups.retain(|group| {
        group.kind == GroupKind::Stack && !world.member_ids(group).is_empty() && seen.insert(group.clone())
    });
    groups.truncate(CHARTS);
    groups
}

/// Lists the services that look fine but may have crashed during `period`, because they got new tasks or a new spec.
/// The most recently restarted service comes first.
pub fn restarted<'a>(world: &'a World, only: Only<'a>, period: ReportPeriod) -> Vec<&'a Service> {
    let last =
        |service: &Service| world.running_tasks(&service.id).map(|task| task.created).fold(service.updated, Ord::max);
    let mut all: Vec<_> = services(world, only)
        .filter(|service| !world.state(&service.id).is_trouble() && last(service) >= Some(period.since))
        .collect();
    all.sort_by_key(|service| std::cmp::Reverse(last(service)));
    all
}

/// Returns the service's last task that crashed during `period`, if Docker still lists the task.
pub fn last_crash<'a>(world: &'a World, service: &'a Service, period: ReportPeriod) -> Option<&'a Task> {
    let crashed = world.timeline(service).runs.into_iter().filter(Run::has_crashed).map(|run| run.task);
    crashed.filter(|task| task.since >= Some(period.since)).max_by_key(|task| task.since)
}

impl Handover {
    pub fn new(
        cluster: &str,
        world: &World,
        facts: &Facts,
        only: Only<'_>,
        period: ReportPeriod,
        quotes: bool,
        invocation: &Invocation,
    ) -> Self {
        let for_cluster = |items: Vec<Hint>| items.iter().map(|item| with_cluster(item, invocation)).collect();
        let subject = match only {
            None => cluster.to_owned(),
            Some((_, Scope::Service(name))) => format!("{name} in {cluster}"),
            Some((group, Scope::Member(name))) => format!("{name} of {} in {cluster}", group.name),
            Some((group, _)) => format!("{} in {cluster}", group.name),
        };
        let charts = charted_stacks(world, only).into_iter().map(|stack| Chart::of(world, &stack, period.now));
        let mut all = Self {
            charts: charts.map(|chart| chart.for_report(period.since, quotes)).collect(),
            cluster: clean(&subject),
            since: period.since,
            until: period.now,
            wrong: for_cluster(wrong(world, facts, only, period, quotes)),
            unread_logs: running_logs::unread(world, services(world, only)),
            open: for_cluster(open(world, only, period)),
            invocation: invocation.clone(),
            ..Self::default()
        };
        let mut entries = incident_entries(world, only);
        entries.retain(|entry| entry.until() >= Some(period.since));
        // Give each service of a deploy its own line, because a reader of Markdown cannot expand an entry.
        let mut unfolded = Vec::new();
        for mut episode in episodes(&entries) {
            if matches!(episode.entry, HistoryEntry::Event(event) if event.service().is_some()) {
                unfolded.extend(episode.parts.drain(..).map(|entry| Episode { entry, parts: Vec::new() }));
            }
            unfolded.push(episode);
        }
        let mut times = Vec::new();
        for episode in unfolded.iter().rev() {
            match episode.entry {
                HistoryEntry::Gap(gap) => {
                    let from = gap.from.unwrap_or(period.since).max(period.since);
                    let (from, until) = (period.clock(from), period.clock(gap.until));
                    all.unwatched.push(if from == until {
                        format!("a few seconds at {from}")
                    } else {
                        format!("{from} to {until}")
                    });
                }
                entry => {
                    let line = happened(episode, period);
                    if went_back(&entry) {
                        all.rolled_back.push(format!(
                            "{line}{}{}",
                            steps_back(&entry),
                            describe_replaced_images(&entry)
                        ));
                    }
                    all.changed.push(line);
                    times.push(entry.at());
                    all.weights.push(match entry {
                        _ if went_back(&entry) => None,
                        HistoryEntry::Change(_) => Some(Importance::Change),
                        HistoryEntry::Event(event) if matches!(event.what, ExternalEventKind::Deployed { .. }) => {
                            Some(Importance::Deploy)
                        }
                        HistoryEntry::Event(event) if !event.is_incident() => Some(Importance::Event),
                        _ => Some(Importance::Trouble),
                    });
                }
            }
        }
        // The engine may remember node outages that no console recorded.
        let has_event =
            |node: &Node| entries.iter().any(|entry| entry.change().is_none() && entry.group_name() == node.hostname);
        let nodes = world.nodes.values().filter(|node| only.is_none() && !has_event(node));
        let outages =
            nodes.flat_map(|node| absences(world, node)).map(|absence| (absence.at, absence.text, Importance::Event));
        let deploys = updated_in(world, only, period).flat_map(|service| unrecorded_deploys(world, service));
        let deploys = deploys.map(|(at, text)| (at, text, Importance::Deploy));
        for (at, text, weight) in outages.chain(deploys).filter(|(at, ..)| *at >= period.since) {
            let place = times.partition_point(|other| *other <= Some(at));
            times.insert(place, Some(at));
            all.changed.insert(place, format!("{} {text}", period.clock(at)));
            all.weights.insert(place, Some(weight));
        }
        all
    }

    /// Selects the `ITEMS` most important items of `changed`, and returns them in chronological order. Among equally
    /// important items, the newer ones are kept.
    fn weightiest(&self) -> Vec<Hint> {
        let mut ranked: Vec<(Importance, usize)> =
            self.weights.iter().zip(0..).filter_map(|(weight, at)| Some(((*weight)?, at))).collect();
        ranked.sort_unstable();
        let kept: BTreeSet<usize> = ranked.into_iter().rev().take(ITEMS).map(|(_, at)| at).collect();
        kept.into_iter().filter_map(|at| self.changed.get(at).map(Hint::from)).collect()
    }

    /// Formats the report as Markdown. `offset` is the local time zone, in seconds east of UTC.
    pub fn markdown(&self, offset: i32) -> String {
        let time = |at: Time| format!("{} {}", at.date(offset), &at.clock(offset)[..5]);
        let zone = match offset / 60 {
            0 => String::new(),
            minutes => {
                format!("{}{:02}:{:02}", if minutes < 0 { '-' } else { '+' }, minutes.abs() / 60, minutes.abs() % 60)
            }
        };
        let mut text =
            format!("# Report: {}\n\n{} to {} UTC{zone}\n", plain(&self.cluster), time(self.since), time(self.until));
        text.extend(self.charts.iter().map(|chart| chart_section(chart, offset)));
        let newest = |items: &[String]| items[items.len().saturating_sub(ITEMS)..].iter().map(Hint::from).collect();
        let first = |items: &[Hint]| items[..items.len().min(ITEMS)].to_vec();
        let quiet = if self.rolled_back.is_empty() { "No known events." } else { "" };
        let sections = [
            ("Current problems", self.wrong.len(), first(&self.wrong), "None."),
            ("What happened", self.weights.iter().flatten().count(), self.weightiest(), quiet),
            ("Rolled back", self.rolled_back.len(), newest(&self.rolled_back), ""),
            ("Still open", self.open.len(), first(&self.open), ""),
            ("Not monitored (no console ran on this machine)", self.unwatched.len(), newest(&self.unwatched), ""),
        ];
        for (title, count, shown, none) in sections {
            if count == 0 && none.is_empty() {
                continue;
            }
            let _ = writeln!(text, "\n## {title}\n");
            let more = count - shown.len();
            for (_, item) in shown.iter().enumerate().filter(|(at, item)| !shown[..*at].contains(item)) {
                let times = match shown.iter().filter(|other| *other == item).count() {
                    1 => String::new(),
                    times => format!(" ({times} times)"),
                };
                let _ = writeln!(text, "- {}{times}", item_markdown(item));
            }
            let _ = match more {
                _ if count == 0 => writeln!(text, "{none}"),
                0 => Ok(()),
                _ => writeln!(
                    text,
                    "- and {more} more; {} lists all of them",
                    Command::Line(self.invocation.complete(&Command::Report.line()))
                ),
            };
        }
        if let Some(unread) = running_logs::describe_unread(&self.unread_logs) {
            let _ = writeln!(text, "\n{}", plain(&statement(&unread)));
        }
        for (lines, services) in grouped_as_met(self.logs.iter().map(|(service, lines)| (lines, service))) {
            let _ = writeln!(text, "\n## Log of {}\n", plain(&join_names(&services, usize::MAX)));
            text.extend(lines.iter().map(|line| format!("    {}\n", cut(line.clone(), LENGTH))));
        }
        text
    }
}

/// Describes the deploys that only a service's tasks or Docker's events still show, each with its time.
fn unrecorded_deploys(world: &World, service: &Service) -> Vec<(Time, String)> {
    let describe = |event: RecentEvent<'_>| {
        let Happened::Deploy(deploy) = event.what else { return None };
        let images = deploy.images().map(|(from, to)| apart(from, to)).map(|(from, to)| format!("{to} (was {from})"));
        let edits = Some(describe_edits(&deploy.edits)).filter(|edits| !edits.is_empty());
        let what = images.into_iter().chain(edits).collect::<Vec<_>>().join("; ");
        let verb = if deploy.rollback.is_some() { "rolled-back" } else { "deployed" };
        let text = format!("{} ({verb}) {}: {what}", GroupKey::of(service).name, member_of(service));
        (!deploy.is_recorded()).then(|| (event.at, clean(&text)))
    };
    recent::deploys(world, service).into_iter().filter_map(describe).collect()
}

/// Formats a chart as an indented code block, so that no character is interpreted as markup.
fn chart_section(chart: &Chart, offset: i32) -> String {
    let chart = &chart.without_quiet_rows();
    let joined = |line: &[(_, String)]| line.iter().map(|(_, text)| text.as_str()).collect::<String>();
    let mut lines: Vec<String> = chart.grid(CHART_WIDTH, usize::MAX, offset).iter().map(|line| joined(line)).collect();
    lines.extend([chart.legend(CHART_WIDTH), String::new()]);
    let events = chart.event_lines(CHART_EVENTS, offset);
    lines.extend(events.iter().map(|event| format!("{}{}  {}", joined(&event.lead), event.text, event.place)));
    let block: Vec<String> = lines.iter().map(|line| format!("    {line}").trim_end().to_owned()).collect();
    format!(
        "\n## {}\n\n{}\n",
        plain(&format!("{}: {}", chart.stack, chart.headline(offset).1)),
        block.join("\n").trim_end()
    )
}

/// Sanitizes an item, and adds the options that select the cluster to each command in the item.
fn with_cluster(item: &Hint, invocation: &Invocation) -> Hint {
    item.pieces().into_iter().fold(Hint::default(), |item, piece| match piece {
        HintPiece::Text(text) => item + clean(&text),
        HintPiece::Command(command) => item + Command::Line(clean(&invocation.complete(&command.line()))),
        HintPiece::Verb(verb) => item + verb,
    })
}

/// Formats an item as Markdown, and truncates its text to `LENGTH` bytes. A command becomes one piece of code, so that
/// it can be copied.
fn item_markdown(item: &Hint) -> String {
    let (mut markdown, mut room) = (String::new(), LENGTH);
    for piece in item.pieces() {
        let text = match piece {
            HintPiece::Text(text) => text,
            HintPiece::Verb(verb) => verb.to_string(),
            HintPiece::Command(command) => {
                let _ = write!(markdown, "`{}`", command.line().replace('`', "'"));
                continue;
            }
        };
        let Some(left) = room.checked_sub(text.len()) else { return markdown + &plain(&cut(text, room)) };
        room = left;
        markdown += &plain(&text);
    }
    markdown
}

/// Escapes text by putting backquotes around each word that Markdown or a chat would treat as markup, a link or a
/// mention.
fn plain(text: &str) -> String {
    let word = |word: &str| {
        let has_markup = word.contains(['*', '[', ']', '<', '>', '`', '\\', '~', '|', '&', '$']);
        let is_address = word.split_once('@').is_some_and(|(_, host)| host.trim_end_matches('.').contains('.'));
        let is_link = is_address || word.contains("://") || word.to_lowercase().contains("www.");
        let is_edge = |at: usize| !word[..at].ends_with(char::is_alphanumeric);
        let has_sign = word.match_indices(['_', '@', '#']).any(|(at, _)| is_edge(at));
        if has_markup || is_link || has_sign { format!("`{}`", word.replace('`', "'")) } else { word.to_owned() }
    };
    clean(text).split(' ').map(word).collect::<Vec<_>>().join(" ")
}

fn nodes(world: &World) -> Vec<&Node> {
    let mut nodes: Vec<&Node> = world.nodes.values().filter(|node| !node.takes_tasks()).collect();
    nodes.sort_by_key(|node| &node.hostname);
    nodes
}

fn conditions(world: &World, node: &Node, now: Time) -> String {
    let all: Vec<String> = node_conditions(world, node).iter().map(|condition| condition.describe(now)).collect();
    format!("node {}: {}", node.hostname, all.join("; "))
}

fn wrong(world: &World, facts: &Facts, only: Only<'_>, period: ReportPeriod, quotes: bool) -> Vec<Hint> {
    let mut all = Vec::new();
    if let ConnectionState::Lost { why, .. } = &world.link {
        all.push(format!("the cluster is not responding, so this report may be out of date: {why}"));
    }
    if !world.knows_journal() {
        all.push("the journal has not been read, so changes made with pinnace are missing from this report".to_owned());
    }
    all.extend(world.degradation().map(|limit| limit.describe(period.offset)));
    let lost = nodes(world).into_iter().filter(|node| node.state != NodeState::Ready);
    all.extend(lost.map(|node| conditions(world, node, period.now)));
    for node in world.nodes.values() {
        all.extend(diagnose_node(world, facts, node).map(|found| format!("node {}: {}", node.hostname, found.symptom)));
    }
    let mut all: Vec<Hint> = all.into_iter().map(Hint::from).collect();
    let is_root = |service: &&Service| causes(world).roots.contains_key(&service.id);
    let mut listed = [services_needing_attention(world, only), services_with_concerns(world, only)].concat();
    let quiet_roots =
        services(world, only).filter(is_root).filter(|root| listed.iter().all(|other| other.id != root.id));
    listed.splice(..0, quiet_roots.collect::<Vec<_>>());
    let reports: Vec<_> = listed.into_iter().map(|service| ServiceReport::of(world, facts, service)).collect();
    let charted = charted_stacks(world, only);
    all.extend(incidents(world, &reports).iter().map(|incident| {
        let has_chart = charted.contains(&GroupKey::of(incident.head.service));
        describe_incident(world, facts, incident, period, quotes, has_chart)
    }));
    for service in services(world, only) {
        all.extend(old_version(world, service).map(|old| format!("{}: {old}", service.name).into()));
        let back = returned::of(world, &GroupKey::of(service), service);
        all.extend(back.map(|back| {
            format!("{}: {}", service.name, back.describe(|at| format!("at {}", period.clock(at)))).into()
        }));
    }
    all
}

/// Describes an incident with the most important part first, because a long item is truncated. The error message comes
/// from a log, and is included only if `quotes` is true.
fn describe_incident(
    world: &World,
    facts: &Facts,
    incident: &Incident<'_, '_>,
    period: ReportPeriod,
    quotes: bool,
    has_chart: bool,
) -> Hint {
    let Incident { head, alike, affected, next } = incident;
    let names = |reports: &[&ServiceReport<'_>]| {
        let name = |service: &Service| format!("{} ({})", service.name, Status::of(world, service).word);
        join_names(&reports.iter().map(|report| name(report.service)).collect::<Vec<_>>(), ITEMS)
    };
    let mut parts = vec![describe_service(world, head, period)];
    parts.extend((!alike.is_empty()).then(|| format!("The same deploy broke {}", names(alike))));
    parts.extend((!affected.is_empty()).then(|| format!("This affects {}", names(affected))));
    parts.extend(next.as_ref().map(|next| format!("Next: {}", next.text)));
    let mut item = Hint::from(parts.join(". "));
    if let Some(command) = next.as_ref().and_then(|next| next.command.clone()) {
        item = item + " (" + command + ")";
    }

    let error = [head].into_iter().chain(affected).find_map(|report| error_of(world, report));
    let mut details = Vec::from_iter(error.filter(|_| quotes).map(|error| format!("Error: {error}")));
    let around = Circumstances::of(world, facts, head.service, &head.attribution);
    let events = around
        .events
        .iter()
        .filter(|event| event.at >= period.since && !(has_chart && event.at >= chart_start(period.now)));
    let events = events.map(|event| format!("{} {}", period.clock(event.at), event.text));
    // For a service that keeps running, the facts would repeat the concerns.
    let known = around.places.iter().chain(around.facts.iter().filter(|_| head.fails()));
    details.extend(known.map(|fact| statement(fact).trim_end_matches('.').to_owned()).chain(events));
    if details.is_empty() { item } else { item + format!(". {}", details.join(". ")) }
}

fn error_of<'a>(world: &'a World, report: &'a ServiceReport<'_>) -> Option<&'a String> {
    let crash =
        report.diagnosis.as_ref().filter(|found| found.quotes_error).and_then(|found| found.last_words.as_ref());
    crash.or(world.recurring_error(&report.service.id).map(|error| &error.words.message))
}

fn describe_service(world: &World, report: &ServiceReport<'_>, period: ReportPeriod) -> String {
    let ServiceReport { service, diagnosis, concerns, .. } = report;
    let state = Status::of(world, service).word;
    let Some((diagnosis, health)) = diagnosis.as_ref().filter(|_| report.fails()).zip(world.health(&service.id)) else {
        let describe = |concern: &Concern| match concern.kind {
            ConcernKind::LogsErrors => report.attribution.with_origin("is running, but keeps logging errors"),
            _ => concern.text.clone(),
        };
        return format!("{}: {state}: {}", service.name, concerns.iter().map(describe).collect::<Vec<_>>().join("; "));
    };
    let tasks = format!("{}/{} tasks running", health.running, health.desired);
    if !health.state.is_trouble() {
        let (name, symptom) = (&service.name, &diagnosis.symptom);
        // The text from `blame` is a predicate that can follow the service's name. Any other symptom is a full clause.
        return match (*symptom == blame(&diagnosis.victims), health.running) {
            (true, 0) => format!("{name} has no running task, which {symptom}"),
            (true, _) => format!("{name} is running, but {symptom}"),
            (false, _) => format!("{name}: {state}, {tasks}: {symptom}"),
        };
    }
    let since = health.since.map_or_default(|at| format!(" for at least {}", age(period.now.since(at))));
    let cause = diagnosis.suspects.first().map_or_default(|first| format!("; {}", first.headline()));
    format!("{}: {state}{since}, {tasks}: {}{cause}", service.name, diagnosis.symptom)
}

fn open(world: &World, only: Only<'_>, period: ReportPeriod) -> Vec<Hint> {
    let mut all = Vec::new();
    for entry in world.unfinished() {
        let (labels, id) = (&entry.ticket.labels, entry.ticket.name());
        if only.is_none_or(|(group, _)| labels.group == group.to_string()) {
            let (state, by) = (entry.outcome(), operator_name(&labels.by));
            let text = format!("a change of {} by {by} is {state}: {}", labels.group, labels.summary);
            all.push(Hint::from(text) + " (" + Command::Resume(id, Vec::new()) + ")");
        }
    }
    let idle = nodes(world).into_iter().filter(|node| node.state == NodeState::Ready);
    all.extend(idle.map(|node| conditions(world, node, period.now).into()));
    let stopped = services(world, only).filter(|service| service.mode == ServiceMode::Replicated(0));
    let mut stopped: Vec<&str> = stopped.map(|service| service.name.as_str()).collect();
    stopped.sort_unstable();
    all.extend(stopped.chunks(8).map(|names| format!("scaled to 0: {}", names.join(", ")).into()));
    for (group, _) in world.groups().filter(|(group, _)| only.is_none_or(|(only, _)| only == *group)) {
        let temporary = export::temporary(group, world).into_iter();
        let meant = temporary.filter(|(service, _)| only.is_none_or(|(_, scope)| scope.holds(service)));
        all.extend(meant.map(|(service, what)| format!("{}: {what}", service.name).into()));
    }
    all
}

/// True if the entry is a rollback, or a change that was at least partly rolled back.
fn went_back(entry: &HistoryEntry<'_>) -> bool {
    match entry {
        HistoryEntry::Change(change) => {
            let labels = &change.ticket.labels;
            let is_rollback =
                change.record.as_ref().map_or(change.ticket.may_be_rollback(), |record| record.plan.goes_back());
            is_rollback
                || labels.state == ChangeState::RolledBackByUser
                || (0..labels.units.len()).any(|at| change.went_back(at))
        }
        HistoryEntry::Event(event) => matches!(event.what, ExternalEventKind::EngineRolledBack { .. }),
        HistoryEntry::Gap(_) => false,
    }
}

/// Returns a suffix that names the steps that a change rolled back, such as `; rolled back: api`. Naming the steps
/// matters because the change may never have started its other steps.
fn steps_back(entry: &HistoryEntry<'_>) -> String {
    let Some((change, record)) = entry.change().and_then(|change| Some((change, change.record.as_ref()?))) else {
        return String::new();
    };
    let steps = record.plan.steps.iter().enumerate();
    let back: Vec<&str> = steps.filter(|(at, _)| change.went_back(*at)).map(|(_, step)| step.name.as_str()).collect();
    if back.is_empty() { String::new() } else { clean(&format!("; rolled back: {}", join_names(&back, ITEMS))) }
}

/// Returns a suffix that names the images that a rollback replaced, such as `; replaced 2.8.1`. The rollback may be the
/// only remaining record that these images were deployed.
fn describe_replaced_images(entry: &HistoryEntry<'_>) -> String {
    let Some(plan) = entry.change().and_then(|change| Some(&change.record.as_ref()?.plan)) else {
        return String::new();
    };
    let replaced =
        plan.image_updates().map(|placed| placed.image).filter(|image| plan.goes_back() && !image.keeps_image());
    let images: BTreeSet<String> = replaced.map(|image| apart(&image.from.image, &image.to.image).0).collect();
    if images.is_empty() {
        String::new()
    } else {
        clean(&format!("; replaced {}", join_names(&Vec::from_iter(images), ITEMS)))
    }
}

fn happened(episode: &Episode<'_>, period: ReportPeriod) -> String {
    let entry = &episode.entry;
    let when = entry.at().map_or_default(|at| format!("{} ", period.clock(at)));
    let by = if entry.change().is_some() { operator_name(&entry.by()) } else { entry.by() };
    let by = match by.as_str() {
        "" => String::new(),
        crate::history::MAYBE_CONTROL_PLANE => ", possibly by the control plane".to_owned(),
        by => format!(", by {by}"),
    };
    let why = entry.change().map(|change| &change.ticket.labels.why).filter(|why| !why.is_empty());
    let why = why.map_or_default(|why| format!(": “{why}”"));
    let what = entry.describe_beside_group(period.offset) + &episode.summary();
    let cause = entry.change().and_then(|change| change.ticket.labels.cause());
    let cause = cause.map_or_default(|cause| format!("; cause: {cause}"));
    clean(&format!("{when}{} ({}) {what}{by}{why}{cause}", entry.group_name(), entry.outcome()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_from_outside_is_no_markup() {
        assert_eq!(plain("see (WWW.example.com) or a@b.org"), "see `(WWW.example.com)` or `a@b.org`");
        assert_eq!(plain("shop_web 1.2@ab12 is pending"), "shop_web 1.2@ab12 is pending");
        let hostile = "@all [x](http://y) <img> _a_ ``` “#1” a\nb";
        assert!(
            plain(hostile).starts_with("`@all` `[x](http://y)` `<img>` `_a_` `'''` `“#1”` a")
                && !plain(hostile).contains('\n')
        );
    }
}
