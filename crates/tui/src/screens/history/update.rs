//! The update of the history screen.

use std::collections::BTreeMap;

use crate::filter::TextFilter;
use crate::screens::change::state::in_full;
use crate::screens::node::state::NodeScreenState;
use crate::screens::service::placement::first_tab;
use crate::screens::service::state::ServiceState;
use crate::screens::{ActionOutcome, NavigationTarget};

use crate::action::Action;
use crate::dialogs::state::{Dialog, TextDialog};
use crate::layout;
use crate::msg::Effect;
use crate::screens::change::state::ChangeId;
use crate::screens::history::lookup::{chosen, items};
use crate::screens::history::state::HistoryRow;
use crate::screens::history::state::{HistoryRowId, HistoryScope, HistoryState, entries};
use crate::selection::Selection;
use crate::state::{FilteredScreen, ListState, Screen, State};
use pinnace_core::finding::Severity;
use pinnace_core::history::TimelineEntry;
use pinnace_core::journal::{ChangeEntry, ExternalEventKind, UnitState};
use pinnace_core::plan::{Plan, Unit};
use pinnace_core::sanitize::clean;
use pinnace_core::swarm::GroupKey;

use crate::update::HISTORY_SUMMARY;
use crate::update::body;
use crate::update::motion;
use crate::update::{copied, copy};

/// The actions that only this screen has, without cursor movement.
pub(crate) const ACTIONS: &[Action] =
    &[Action::Open, Action::Filter, Action::ClearFilter, Action::Details, Action::Copy, Action::Left, Action::Right];

/// Opens the history: of one service from a screen about that service, else of the whole cluster.
pub(crate) fn open(state: &mut State) {
    let Selection { group, service, .. } = Selection::of(state);
    // The cursor stays on what the operator is about.
    let newest = group.clone().filter(|_| state.screens.is_empty() && !state.is_in_cluster_pane()).and_then(|group| {
        let entries = entries(state.world(), &HistoryScope::Group(group));
        entries.first().map(|entry| HistoryRow { entry: *entry, open: false }.id())
    });
    let span = match state.screens.last() {
        Some(Screen::Service(_) | Screen::Candidates(_) | Screen::Logs(_) | Screen::Plan(_)) => {
            match (group, service) {
                (Some(group), Some(service)) => HistoryScope::Service(group, service.name),
                (Some(group), None) => HistoryScope::Group(group),
                _ => HistoryScope::All,
            }
        }
        Some(Screen::Node(_)) => HistoryScope::Group(GroupKey::nodes()),
        Some(Screen::Pins(_)) => group.map_or(HistoryScope::All, HistoryScope::Group),
        _ => HistoryScope::All,
    };
    push(state, span);
    if let Some(Screen::History(screen)) = state.screens.last_mut() {
        screen.chosen = newest;
    }
}

/// Opens the timeline of the whole cluster, unless it is open.
pub(crate) fn open_timeline(state: &mut State) {
    let is_open = |screen: &Screen| matches!(screen, Screen::History(one) if one.span == HistoryScope::Everything);
    if !state.screens.last().is_some_and(is_open) {
        push(state, HistoryScope::Everything);
    }
}

/// Opens the history of the whole cluster with the cursor on a change, and its units shown.
pub(crate) fn open_at(state: &mut State, change: &str) {
    push(state, HistoryScope::All);
    if let Some(Screen::History(screen)) = state.screens.last_mut() {
        set_filter(screen, "");
        screen.open.insert(change.to_owned());
        screen.chosen = Some(HistoryRowId::Change(change.to_owned()));
    }
}

/// Returns the place under which the filter of this span is kept.
pub(crate) fn filtered_screen(span: &HistoryScope) -> Option<FilteredScreen> {
    match span {
        HistoryScope::All => Some(FilteredScreen::Changes),
        HistoryScope::Everything => Some(FilteredScreen::Timeline),
        HistoryScope::Group(_) | HistoryScope::Service(..) => None,
    }
}

fn push(state: &mut State, span: HistoryScope) {
    // In the pane of the clusters, the chosen one may be another than that of the list.
    let cluster = if state.is_in_cluster_pane() { state.fleet.cluster } else { state.active };
    let kept = filtered_screen(&span).and_then(|place| state.filters.get(&(cluster, place)));
    let filter = kept.map(|text| TextFilter::read(text)).unwrap_or_default();
    state.screens.push(Screen::History(HistoryState { filter, ..HistoryState::new(cluster, span) }));
}

/// Sets the filter to the text typed so far.
pub(crate) fn set_filter(screen: &mut HistoryState, text: &str) {
    screen.filter = TextFilter::read(text);
    (screen.chosen, screen.top) = (None, 0);
}

fn page(state: &State) -> usize {
    usize::from(layout::titled(body(state), HISTORY_SUMMARY).list.height)
}

/// Copies the record of the chosen change as JSON; its id, while the record is not read or no longer exists. An event is
/// copied as a line of text.
fn copy_record(state: &mut State, change: Option<String>, effects: &mut Vec<Effect>) {
    if let Some(entry @ (TimelineEntry::Event(_) | TimelineEntry::Gap(_))) = chosen(state) {
        let at = entry.at().map(|at| format!("{} {}", at.date(state.offset), at.clock(state.offset)));
        let parts = [
            at.unwrap_or_default(),
            entry.outcome().to_owned(),
            entry.group_name(),
            entry.describe_at(state.offset),
            entry.by(),
        ];
        return copy(state, parts.join("  ").trim_end(), effects);
    }
    let (Some(change), Some(Screen::History(screen))) = (change, state.screens.last()) else { return };
    let list = items(state, screen);
    let entry = list.iter().filter_map(|item| item.entry.change()).find(|entry| entry.slot.change == change);
    let record = entry.and_then(|entry| serde_json::to_string_pretty(entry.record.as_ref()?).ok());
    match record {
        Some(record) => {
            let text = format!("sent to the terminal's clipboard: the record of change {change}");
            state.say(Severity::Info, text, "");
            effects.push(copied(&record));
        }
        None => copy(state, &change, effects),
    }
}

pub(crate) fn run(state: &mut State, action: Action, effects: &mut Vec<Effect>) -> ActionOutcome {
    let page = page(state);
    let Some(Screen::History(screen)) = state.screens.last() else { return ActionOutcome::NotMine };
    let list = items(state, screen);
    let here = screen.at(&list);
    let change = list.get(here).and_then(|item| Some(item.entry.change()?.slot.change.clone()));
    let moved = motion::moved(action, here, list.len(), page).map(|at| list.get(at).map(HistoryRow::id));
    if action == Action::Copy {
        copy_record(state, change, effects);
        return ActionOutcome::Handled;
    }
    if action == Action::Details || (action == Action::Open && has_only_details(state)) {
        details(state);
        return ActionOutcome::Handled;
    }
    if action == Action::Open
        && let Some(opening) = unfinished_change(state).or_else(|| event_target(state))
    {
        return ActionOutcome::Open(opening);
    }
    let Some(Screen::History(screen)) = state.screens.last_mut() else { return ActionOutcome::NotMine };
    match action {
        Action::Open | Action::Left | Action::Right => {
            let Some(change) = change else { return ActionOutcome::NotMine };
            let open = screen.open.contains(&change);
            if open && action != Action::Right {
                screen.open.remove(&change);
            } else if action != Action::Left {
                screen.open.insert(change);
            }
        }
        Action::ClearFilter => set_filter(screen, ""),
        _ => {
            let Some(chosen) = moved else { return ActionOutcome::NotMine };
            screen.chosen = chosen;
        }
    }
    ActionOutcome::Handled
}

/// Returns whether the cursor is on an entry that opens nothing but its details: what another client deployed or removed, or a
/// time that nobody watched.
pub(crate) fn has_only_details(state: &State) -> bool {
    match chosen(state) {
        Some(TimelineEntry::Event(event)) => match event.what {
            ExternalEventKind::Deployed { .. } => true,
            ExternalEventKind::Service { .. } => event_target(state).is_none(),
            _ => false,
        },
        Some(TimelineEntry::Gap(_)) => true,
        _ => false,
    }
}

/// Returns the screen of the service or node that the event under the cursor is about, if it still exists.
pub(crate) fn event_target(state: &State) -> Option<NavigationTarget> {
    let Some(Screen::History(screen)) = state.screens.last() else { return None };
    let (cluster, Some(TimelineEntry::Event(event))) = (screen.cluster, chosen(state)) else { return None };
    let world = &state.clusters.get(cluster)?.world;
    if let ExternalEventKind::Node { id, .. } = &event.what {
        return Some(NavigationTarget::Node(NodeScreenState::new(cluster, world.nodes.get(id)?, state.now)));
    }
    let service = Selection::of(state).service?;
    let group = event.group()?.clone();
    let id = service.id.filter(|id| world.services.contains_key(id))?;
    let tab = first_tab(world, &id);
    Some(NavigationTarget::Service(ServiceState::new(cluster, id, service.name, group, tab)))
}

/// Returns the screen of the change under the cursor if it is running or unfinished.
pub(crate) fn unfinished_change(state: &State) -> Option<NavigationTarget> {
    let Some(Screen::History(screen)) = state.screens.last() else { return None };
    let entry = chosen(state)?.change()?;
    let group = entry.slot.group().filter(|_| !entry.slot.labels.state.is_terminal())?;
    Some(NavigationTarget::Change(screen.cluster, group, ChangeId::Change(entry.slot.change.clone())))
}

/// Keeps the cursor on its entry, whatever arrives above it, and the entry in view.
pub(crate) fn keep_in_view(state: &mut State) {
    let Some(Screen::History(screen)) = state.screens.last() else { return };
    let list = items(state, screen);
    let ListState { at, top } = screen.scroll(&list, page(state));
    let Some(chosen) = list.get(at).map(HistoryRow::id) else { return };
    if let Some(Screen::History(screen)) = state.screens.last_mut() {
        (screen.chosen, screen.top) = (Some(chosen), top);
    }
}

fn details(state: &mut State) {
    let Some(Screen::History(screen)) = state.screens.last() else { return };
    let list = items(state, screen);
    let Some(item) = list.get(screen.at(&list)).map(|item| item.entry) else { return };
    let when = item.at().map(|at| format!("when     {} {}", at.date(state.offset), at.clock(state.offset)));
    let Some(entry) = item.change() else {
        let by = if item.by().is_empty() { "not known".to_owned() } else { item.by() };
        let by = (!matches!(item, TimelineEntry::Gap(_))).then(|| format!("by       {by}"));
        let mut lines = vec![format!("event    {}", item.outcome())];
        if !matches!(item, TimelineEntry::Gap(_)) {
            lines.push(format!("about    {}", item.group_name()));
        }
        lines.extend(by.into_iter().chain(when));
        lines.push(item.describe_at(state.offset));
        lines.extend(item.edits().into_iter().map(|edit| format!("edited   {edit}")));
        state.modal = Some(Dialog::Detail(TextDialog { title: "event".to_owned(), lines, top: 0 }));
        return;
    };
    let labels = &entry.slot.labels;
    let mut lines = vec![
        format!("change   {}", clean(&entry.slot.change)),
        format!("group    {}, number {}", clean(&labels.group), entry.slot.seq),
        format!("outcome  {}", entry.outcome()),
        format!("by       {}", clean(&labels.by)),
    ];
    lines.extend(when);
    for order in labels.orders() {
        lines.push(format!(
            "ordered  {} {} by {}",
            order.at.clock(state.offset),
            clean(&order.order),
            clean(&order.by)
        ));
    }
    for (name, text) in [("reason", &labels.why), ("summary", &labels.sum)] {
        if !text.is_empty() {
            lines.push(format!("{name:<8} {}", clean(text)));
        }
    }
    if let Some(record) = &entry.record {
        lines.extend(changed_services(entry, &record.plan));
    }
    state.modal = Some(Dialog::Detail(TextDialog { title: "change".to_owned(), lines, top: 0 }));
}

/// Lists the services or nodes that a change edited, each with what it had before, and names the others of its plan.
fn changed_services(entry: &ChangeEntry, plan: &Plan) -> Vec<String> {
    let is_touched = |(at, _): &(usize, &Unit)| entry.unit_state(*at) != UnitState::Untouched;
    let touched: BTreeMap<usize, &Unit> = plan.active().filter(is_touched).collect();
    let mut lines = Vec::new();
    for unit in touched.values() {
        let (from, to) = in_full(unit);
        lines.extend([String::new(), clean(&unit.service), format!("  from   {from}"), format!("  to     {to}")]);
    }
    let others = plan.units.iter().enumerate().filter(|(at, _)| !touched.contains_key(at));
    let others: Vec<String> = others.map(|(_, unit)| clean(&unit.service)).collect();
    if !others.is_empty() {
        lines.extend([String::new(), format!("untouched: {}", others.join(", "))]);
    }
    lines
}
