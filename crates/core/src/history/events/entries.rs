//! The timeline of a cluster, a group or a service. It merges the journal's changes with the events that pinnace
//! observed, and describes both for commands and the console.

use std::collections::BTreeSet;
use std::time::Duration;

use super::external_event_detection::is_explained;
use crate::history::edit_description::{action_word, describe_edit, describe_edits};
use crate::journal::{
    ChangeEntry, EventService, ExternalEvent, ExternalEventKind, GroupHistory, ServiceAction, TAKEOVER, UnwatchedTime,
    is_well, operator_name,
};
use crate::plan::{PlanKind, Scope, Step, StepAction, Values};
use crate::reference::{apart, short, without_digest};
use crate::swarm::{GroupKey, GroupKind, Naming};
use crate::text::clean;
use crate::text::name_list::counted;
use crate::time::Time;
use crate::world::World;

/// One line of a timeline.
#[derive(Clone, Copy, Debug)]
pub enum HistoryEntry<'a> {
    Change(&'a ChangeEntry),
    /// An event that pinnace did not cause.
    Event(&'a ExternalEvent),
    /// A period in which this machine did not watch the cluster, so events may be missing.
    Gap(&'a UnwatchedTime),
}

/// The author shown for an external deploy if nothing points to a specific tool.
const ANOTHER_TOOL: &str = "another tool";

/// Returns pinnace's changes and the edits of other tools, newest first. `only` limits the list to a group or some of
/// its services, and `None` means the whole cluster.
pub fn history_entries<'a>(world: &'a World, only: Option<(&GroupKey, &Scope)>) -> Vec<HistoryEntry<'a>> {
    entries(world, only, false)
}

/// Returns the full timeline, newest first. Besides changes and edits, it includes unhealthy services, unreachable
/// registries and the periods in which nobody watched.
pub fn incident_entries<'a>(world: &'a World, only: Option<(&GroupKey, &Scope)>) -> Vec<HistoryEntry<'a>> {
    entries(world, only, true)
}

/// Keeps the entries from `since` onwards, and earlier health problems that are still going on. `entries` must be
/// sorted newest first.
pub fn since<'a>(world: &World, mut entries: Vec<HistoryEntry<'a>>, since: Option<Time>) -> Vec<HistoryEntry<'a>> {
    let mut judged = BTreeSet::new();
    entries.retain(|entry| {
        let is_recent = entry.until() >= since;
        let HistoryEntry::Event(event) = entry else { return is_recent };
        let ExternalEventKind::Health { service_id, .. } = &event.what else { return is_recent };
        let is_newest = judged.insert(service_id.clone());
        is_recent || (is_newest && world.state(service_id).is_trouble())
    });
    entries
}

fn entries<'a>(world: &'a World, only: Option<(&GroupKey, &Scope)>, with_incidents: bool) -> Vec<HistoryEntry<'a>> {
    let mut changes: Vec<&ChangeEntry> = match only {
        None => world.histories().flat_map(GroupHistory::newest_first).collect(),
        Some((group, scope)) => world.history(group).newest_first().filter(|entry| concerns(entry, scope)).collect(),
    };
    if only.is_none() {
        changes.sort_by_key(|entry| std::cmp::Reverse((entry.ticket.created, entry.ticket.seq)));
    }
    let is_wanted = |event: &&ExternalEvent| {
        let is_in_scope = only.is_none_or(|(group, scope)| match event.group() {
            Some(own) => own == group && is_of(event, world, scope),
            None => group.kind == GroupKind::Nodes && matches!(event.what, ExternalEventKind::Node { .. }),
        });
        // An update can be observed before the change that made it, for example after a lost connection.
        is_in_scope && (with_incidents || !event.is_incident()) && !is_explained(world, event, Duration::ZERO)
    };
    let mut events: Vec<HistoryEntry<'_>> = world.events().iter().filter(is_wanted).map(HistoryEntry::Event).collect();
    if with_incidents {
        events.extend(world.unwatched().iter().map(HistoryEntry::Gap));
        events.sort_by_key(HistoryEntry::at);
    }
    // The changes of a group are ordered by their numbers, whatever the clocks say; events are put between them.
    let mut all = Vec::with_capacity(changes.len() + events.len());
    for change in changes {
        let entry = HistoryEntry::Change(change);
        while events.last().is_some_and(|event| event.at() > entry.at()) {
            all.extend(events.pop());
        }
        all.push(entry);
    }
    all.extend(events.into_iter().rev());
    all
}

/// True if a change edited something within `scope`. Also true if the change's plan has not been read from the journal,
/// because the edits are then unknown.
fn concerns(entry: &ChangeEntry, scope: &Scope) -> bool {
    let steps = entry.record.as_ref().map(|record| &record.plan.steps);
    steps.is_none_or(|steps| {
        let is_of = |step: &Step| step.action != StepAction::None && scope.names(&step.member, &step.name);
        *scope == Scope::Group || steps.iter().any(is_of)
    })
}

fn is_of(event: &ExternalEvent, world: &World, scope: &Scope) -> bool {
    let Some(EventService { name: service, .. }) = event.service() else { return false };
    match scope {
        Scope::Group => true,
        Scope::Service(_) | Scope::Services(_) => scope.names("", service),
        Scope::Member(_) => world.service_named(service).is_some_and(|service| scope.holds(service)),
    }
}

impl<'a> HistoryEntry<'a> {
    pub fn change(&self) -> Option<&'a ChangeEntry> {
        if let Self::Change(entry) = self { Some(entry) } else { None }
    }

    /// Returns when the entry began. A change is dated by the leader's clock, or by its owner's clock if the leader's
    /// time is unknown.
    pub fn at(&self) -> Option<Time> {
        match self {
            Self::Change(entry) => entry.ticket.created.or(entry.ticket.labels.at),
            Self::Event(event) => Some(event.at),
            Self::Gap(gap) => gap.from,
        }
    }

    /// Returns the end of an unwatched period. For other entries, returns the time of the entry.
    pub fn until(&self) -> Option<Time> {
        if let Self::Gap(gap) = self { Some(gap.until) } else { self.at() }
    }

    /// Returns the word for the outcome column, such as `done`, `deployed` or `drained`.
    pub fn outcome(&self) -> &'a str {
        match self {
            Self::Change(entry) => entry.outcome(),
            Self::Event(event) => match &event.what {
                ExternalEventKind::Deployed { .. } => "deployed",
                ExternalEventKind::EngineRolledBack { .. } => "rolled-back",
                ExternalEventKind::Service { action, edits, .. } => action_word(*action, edits),
                ExternalEventKind::Node { condition, .. } | ExternalEventKind::Registry { condition, .. } => condition,
                ExternalEventKind::Health { state, .. } if state == "ok" => "healthy",
                ExternalEventKind::Health { state, .. } => state,
            },
            Self::Gap(_) => "unwatched",
        }
    }

    /// Returns the group's name without its kind, such as `shop`. For an event about a node or a registry, returns the
    /// host name.
    pub fn group_name(&self) -> String {
        let name = match self {
            Self::Change(entry) => {
                entry.ticket.group().map_or_else(|| entry.ticket.labels.group.clone(), |group: GroupKey| group.name)
            }
            Self::Event(event) => match &event.what {
                ExternalEventKind::Node { name, .. } => name.clone(),
                ExternalEventKind::Registry { host, .. } => host.clone(),
                _ => event.group().map_or_default(|group| group.name.clone()),
            },
            Self::Gap(_) => String::new(),
        };
        clean(&name)
    }

    /// Returns the operator or tool responsible for the entry. Empty for node events, whose author is never known.
    pub fn by(&self) -> String {
        clean(match self {
            Self::Change(entry) => &entry.ticket.labels.by,
            _ if self.is_by_unknown_tool() => ANOTHER_TOOL,
            Self::Event(event) => &event.by,
            Self::Gap(_) => "",
        })
    }

    /// Returns the entry's author for JSON output. An unknown tool is called `another client` there, because scripts
    /// rely on that wording.
    pub(crate) fn by_in_json(&self) -> String {
        if self.is_by_unknown_tool() { "another client".to_owned() } else { self.by() }
    }

    fn is_by_unknown_tool(&self) -> bool {
        matches!(self, Self::Event(event) if event.by.is_empty() && event.group().is_some() && !event.is_incident())
    }

    /// Describes each edit that another tool made besides the image, listing all names of environment variables and
    /// labels.
    pub fn edits(&self) -> Vec<String> {
        let Self::Event(event) = self else { return Vec::new() };
        let (ExternalEventKind::Deployed { edits, .. } | ExternalEventKind::Service { edits, .. }) = &event.what else {
            return Vec::new();
        };
        edits.iter().map(|edit| clean(&describe_edit(edit, usize::MAX))).collect()
    }

    /// Describes the entry in one line, including the end time of an unwatched period. `offset` is the time zone in
    /// seconds east of UTC.
    pub fn describe_at(&self, offset: i32) -> String {
        let Self::Gap(gap) = self else { return self.describe() };
        let (date, clock) = (gap.until.date(offset), gap.until.clock(offset));
        let is_same_day = gap.from.is_some_and(|from| from.date(offset) == date);
        let date = if is_same_day { String::new() } else { format!("{} ", &date[5..]) };
        format!("until {date}{} {}", &clock[..5], self.describe())
    }

    /// Describes the entry for a row that already shows the group's name. The member's name is omitted if it equals the
    /// group's.
    pub fn describe_beside_group(&self, offset: i32) -> String {
        if let Self::Gap(_) = self { self.describe_at(offset) } else { self.describe_beside(Some(&self.group_name())) }
    }

    /// Describes in one line what was done, and to which member of the group.
    pub fn describe(&self) -> String {
        self.describe_beside(None)
    }

    /// Describes the entry in one line with full service names, for places that do not show the group.
    pub fn describe_in_full(&self) -> String {
        match self {
            Self::Event(event) => match event.service() {
                Some(service) => self.describe_with(|_| format!("{}: ", service.name)),
                None => format!("{}: {}", self.group_name(), self.describe()),
            },
            Self::Change(entry) => self.describe_with(|member| {
                let steps = entry.record.iter().flat_map(|record| record.plan.active());
                let step = steps.map(|(_, step)| step).find(|step| step.member == member);
                format!("{}: ", step.map_or_else(|| member.to_owned(), |step| step.named(Naming::Full)))
            }),
            Self::Gap(_) => self.describe(),
        }
    }

    fn describe_beside(&self, group: Option<&str>) -> String {
        self.describe_with(|member| if Some(member) == group { String::new() } else { format!("{member}: ") })
    }

    /// Describes the entry in one line. `of` turns a member's name into a prefix such as `web: `.
    fn describe_with(&self, of: impl Fn(&str) -> String) -> String {
        let or_earlier = matches!(self, Self::Event(event) if event.may_be_earlier());
        let earlier = if or_earlier { " (possibly earlier)" } else { "" };
        match self {
            Self::Change(entry) => {
                let orders = entry.ticket.labels.orders();
                let takeover = orders.iter().rfind(|order| order.order == TAKEOVER);
                let takeover = takeover.map(|order| format!("; taken over by {}", operator_name(&order.by)));
                describe_change(entry, of) + &takeover.unwrap_or_default()
            }
            Self::Event(event) => clean(&match &event.what {
                ExternalEventKind::Deployed { member, from, to, edits, .. } => {
                    let (from, to) = apart(from, to);
                    let others = if edits.is_empty() { String::new() } else { format!("; {}", describe_edits(edits)) };
                    format!("{}{to} (was {from}){others}{earlier}", of(member))
                }
                ExternalEventKind::Service { member, action, image, edits, .. } => match action {
                    ServiceAction::Created if image.is_empty() => format!("{}a new service", of(member)),
                    ServiceAction::Created => format!("{}with {}", of(member), without_digest(image)),
                    ServiceAction::Edited => format!("{}{}{earlier}", of(member), describe_edits(edits)),
                    ServiceAction::Removed if image.is_empty() => format!("{}the whole service", of(member)),
                    ServiceAction::Removed => {
                        format!("{}last image was {}{earlier}", of(member), without_digest(image))
                    }
                },
                ExternalEventKind::EngineRolledBack { member, to, .. } => {
                    format!("{}Docker rolled back to {}", of(member), short(to))
                }
                ExternalEventKind::Health { member, state, cause, .. } => match cause.as_str() {
                    "" if is_well(state) => format!("{}no longer needs attention{earlier}", of(member)),
                    "" => format!("{}cause unknown at the time{earlier}", of(member)),
                    cause => format!("{}{cause}{earlier}", of(member)),
                },
                ExternalEventKind::Registry { condition, .. } if condition == "reachable" => {
                    "reachable from this machine again".to_owned()
                }
                ExternalEventKind::Registry { cause, .. } => format!("not reachable from this machine: {cause}"),
                ExternalEventKind::Node { condition, .. } => match condition.as_str() {
                    "drained" => format!("runs no tasks · by {ANOTHER_TOOL}"),
                    "paused" => format!("gets no new tasks · by {ANOTHER_TOOL}"),
                    "down" => "seen to be down".to_owned(),
                    "promoted" => "became a manager".to_owned(),
                    "demoted" => "became a worker".to_owned(),
                    "labelled" => "labels changed".to_owned(),
                    _ => "seen to be active again".to_owned(),
                },
            }),
            Self::Gap(_) => "changes by other tools may be missing: no console was open here".to_owned(),
        }
    }
}

/// Describes in one line what a change did. `of` turns a member's name into a prefix such as `web: `.
fn describe_change(entry: &ChangeEntry, of: impl Fn(&str) -> String) -> String {
    if entry.ticket.is_foreign() {
        return "a change made by a newer pinnace version".to_owned();
    }
    let Some(record) = &entry.record else {
        return clean(&entry.ticket.labels.summary);
    };
    if record.plan.kind == PlanKind::Nodes {
        return clean(&record.plan.describe_nodes());
    }
    if let Some(summary) = record.plan.deploy_summary() {
        return summary;
    }
    let active: Vec<&Step> = record.plan.active().map(|(_, step)| step).collect();
    let Some(first) = active.first() else {
        let plan = &record.plan;
        let does_anything = plan.changes_pins() || !plan.accepts.is_empty() || plan.ends_hold.is_some();
        return if does_anything { plan.describe_without_steps() } else { "no change".to_owned() };
    };
    let Values { from, to } = first.values(short);
    if first.image().is_none() {
        let more = if active.len() == 1 { String::new() } else { format!(", and {} more", active.len() - 1) };
        return clean(&format!("{}{from} → {to}{more}", of(&first.member)));
    }
    let target = |step: &Step| step.values(str::to_owned).to;
    let same = active.iter().all(|step| target(step) == target(first));
    let word = record.plan.image_verb();
    let more = if same { String::new() } else { " and others".to_owned() };
    let versions = first.image().and_then(|image| image.versions.as_ref());
    let to = versions.map_or_else(|| to.clone(), |versions| format!("{to} ({})", versions.brief()));
    let image = first.parts_alone().map_or(to, |parts| format!("the earlier {parts}"));
    clean(&match active.as_slice() {
        [step] => format!("{}{word}{image}", of(&step.member)),
        _ => format!("{word}{image}{more} · {}", counted(active.len(), "service")),
    })
}
