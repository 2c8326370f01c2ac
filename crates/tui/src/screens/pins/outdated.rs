//! The refresh screen, a pin table of all services that have a newer build or version. Marking a row pins the row's
//! update in a draft.

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::finding::Severity;
use pinnace_core::history::RolledBack;
use pinnace_core::image::registry::FactQuery;
use pinnace_core::image::registry::tags::DateReach;
use pinnace_core::plan::Scope;
use pinnace_core::refresh::{self, Refresh, RemarkKind, Verdicts};
use pinnace_core::report::updates::{self, Level};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{GroupKey, Service, is_postgres, member_of};
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::World;
use ratatui::Frame;

use super::SavedDraft;
use super::table::rows::{PinRow, only_stack};
use super::table::{self, PinTable};
use super::text::EditedPins;
use crate::action::{Action, KeyContext};
use crate::config::StyleRole;
use crate::model::Model;
use crate::model::clusters::{ClusterId, ClusterState};
use crate::model::pace::{Pace, cost_of_plans};
use crate::model::selection::{PinDocRevision, SelectedImage, Selection};
use crate::model::unavailable::Unavailable;
use crate::msg::Effect;
use crate::prompts::PinTarget;
use crate::screens::{ActionOutcome, Click, Intent, Resolution, Screen, ScreenNews, local_if, resolve_common};
use crate::widgets::pane::Title;
use crate::widgets::styled_text::dotted;

/// The maximum number of task histories that are requested at once.
const HISTORIES: usize = 20;

pub(crate) const ACTIONS: &[Action] =
    &[Action::Open, Action::Plan, Action::Edit, Action::Mark, Action::MarkAll, Action::Details];

/// Which image updates the screen selects without the operator's help. The selection changes as the registries answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum AutomaticMarks {
    /// The updates that `pinnace refresh` would apply.
    Unattended,
    /// The updates that `pinnace refresh` would apply, plus the bug-fix versions and rebuilt images that it skips
    /// because their plans have a warning.
    All,
    None,
}

#[derive(Clone, Debug)]
pub struct OutdatedState {
    table: PinTable,
    summary: String,
    /// The unanswered queries for all services. They include reads of earlier changes from the journal, so until they
    /// are answered, the screen may offer an image that was rolled back.
    wants: BTreeSet<FactQuery>,
    /// The queries for the build dates of commit tags, and of tags that have a new digest.
    dates: BTreeSet<FactQuery>,
    /// The image that each automatically marked service would be updated to.
    chosen: BTreeMap<ServiceId, String>,
    choice_queries: BTreeSet<FactQuery>,
    marks: AutomaticMarks,
    /// The services that the operator has marked or unmarked by hand. Automatic marks leave these alone.
    own_marks: BTreeSet<ServiceId>,
    /// True once the operator has moved the cursor. Until then, the cursor stays on the first row, which changes as
    /// answers arrive.
    has_moved: bool,
    /// Spaces out the plans of all updates, whose results are kept in `verdicts`.
    pace: Pace,
    verdicts: Verdicts,
    /// The number of marked rows, and their groups.
    marked: (usize, BTreeSet<GroupKey>),
}

impl OutdatedState {
    pub(crate) fn new(cluster: ClusterId) -> Self {
        Self {
            table: PinTable::of_all_groups(cluster),
            summary: String::new(),
            wants: BTreeSet::new(),
            dates: BTreeSet::new(),
            chosen: BTreeMap::new(),
            choice_queries: BTreeSet::new(),
            marks: AutomaticMarks::Unattended,
            own_marks: BTreeSet::new(),
            has_moved: false,
            pace: Pace::default(),
            verdicts: Verdicts::new(),
            marked: (0, BTreeSet::new()),
        }
    }

    fn look(&mut self, model: &Model) {
        let ClusterState { world, facts, .. } = &model.clusters[self.table.cluster];
        let services = || world.groups().flat_map(|(group, _)| world.members(group));
        self.wants = services().flat_map(|service| updates::queries(service, world, facts)).collect();
        self.wants.extend(world.groups().flat_map(|(group, _)| RolledBack::queries(world, group)));
        let refresh =
            Refresh::choose(&services().collect::<Vec<_>>(), Level::Patch, &mut self.table.survey, world, facts);
        let unvetted = (self.marks != AutomaticMarks::Unattended).then(|| refresh.chosen.clone());
        let Refresh { rows: mut all, chosen, remarks, wants, base_queries } =
            refresh.vetted(&mut self.verdicts, world, facts, model.now);
        let chosen = unvetted.unwrap_or(chosen);
        self.summary = updates::news(&all);
        self.dates = all.iter_mut().flat_map(|row| std::mem::take(&mut row.date_queries)).collect();
        self.dates.extend(wants.iter().chain(&base_queries).filter(|query| facts.is_free(query)).cloned());
        (self.chosen, self.choice_queries, self.table.remarks) = (chosen, wants, remarks);
        all.retain(|row| row.has_news() || self.table.remark(&row.name).is_some());
        all.sort_by_key(|row| row.offers.is_empty());

        let listed = || all.iter().filter_map(|row| Some((row, world.services.get(&row.service)?)));
        let offered = listed().filter(|(row, _)| !row.offers.is_empty());
        self.wants.extend(offered.filter_map(|(_, service)| RolledBack::task_query(world, service)).take(HISTORIES));
        self.table
            .set_rows(listed().map(|(_, service)| PinRow::of_service(world, &name(world, service), service)).collect());
        self.table.scroll.at *= usize::from(self.has_moved);
        self.table.newer = all.into_iter().map(|row| (row.service.clone(), row)).collect();

        for group in self.table.rows.iter().map(|row| &row.group).filter(|_| world.knows_journal()) {
            let Ok(in_force) = world.pins(group) else { continue };
            let fresh = || EditedPins {
                spares_running_images: true,
                ..EditedPins::open(in_force, in_force.unwrap_or_default(), &SavedDraft::None)
            };
            match self.table.drafts.get_mut(group) {
                Some(text) if text.is_edited() || !text.named.is_empty() => drop(text.follow(in_force)),
                Some(text) if text.in_force_text.as_deref() == in_force => {}
                _ => drop(self.table.drafts.insert(group.clone(), fresh())),
            }
        }
        if self.marks != AutomaticMarks::None {
            self.mark_choice(model);
        }
        self.count_marks();
    }

    fn count_marks(&mut self) {
        self.marked = (self.marked().count(), self.marked().map(|row| row.group.clone()).collect());
    }

    /// Marks a row with the image that the operator has chosen for it.
    pub(crate) fn set_pin(&mut self, model: &Model, target: &PinTarget, image: &str) {
        self.own_marks.extend(self.table.row().into_iter().flat_map(|row| row.services.clone()));
        self.table.set_pin(model, target, image);
        self.count_marks();
    }

    fn marked(&self) -> impl Iterator<Item = &PinRow> {
        self.table.rows.iter().filter(|row| self.table.is_edited(row))
    }

    fn unmark(&mut self, model: &Model, row: &PinRow) {
        let in_force =
            self.table.drafts.get(&row.group).and_then(|text| row.own_pin(&text.in_force)).map(str::to_owned);
        self.table.write(model, row, in_force.as_deref());
        if let Some(text) = self.table.drafts.get_mut(&row.group) {
            text.named.remove(row.key_in(&text.doc));
        }
    }

    /// Marks the rows of the automatically chosen updates, and unmarks the others. Rows that the operator marked or
    /// unmarked by hand are left alone.
    fn mark_choice(&mut self, model: &Model) {
        for row in self.table.rows.clone() {
            let Some(service) = row.services.first().filter(|service| !self.own_marks.contains(*service)) else {
                continue;
            };
            let pin = self
                .table
                .drafts
                .get(&row.group)
                .and_then(|text| row.own_pin(&text.doc))
                .filter(|_| self.table.is_edited(&row));
            match self.chosen.get(service).cloned() {
                Some(image) if pin != Some(&image) => self.table.write(model, &row, Some(&image)),
                None if pin.is_some() => self.unmark(model, &row),
                _ => {}
            }
        }
    }

    fn has_marked_all(&self) -> bool {
        let is_open =
            |row: &PinRow| !self.table.is_edited(row) && row.services.iter().any(|id| self.chosen.contains_key(id));
        self.marks == AutomaticMarks::All && !self.table.rows.iter().any(is_open)
    }

    /// Marks all fixes and rebuilds or, if they are already marked, removes all marks.
    fn toggle_choice(&mut self, model: &Model) {
        if self.has_marked_all() {
            self.marks = AutomaticMarks::None;
            self.marked().cloned().collect::<Vec<_>>().iter().for_each(|row| self.unmark(model, row));
        } else {
            self.marks = AutomaticMarks::All;
            self.own_marks = self.marked().flat_map(|row| row.services.clone()).collect();
            self.look(model);
        }
    }

    /// Plans the updates of the marked rows, or of the row under the cursor if none is marked.
    fn plan(&self, model: &Model) -> Intent {
        let mut table = self.table.clone();
        if let Some(row) = self.table.row().filter(|_| self.marked().next().is_none()) {
            table.pin_offer(model, row);
        }
        let pin = |row: &PinRow| {
            Some((row.services.first()?.clone(), row.own_pin(&table.drafts.get(&row.group)?.doc)?.to_owned()))
        };
        let images = table.rows.iter().filter(|row| table.is_edited(row)).filter_map(pin).collect();
        let world = &model.clusters[table.cluster].world;
        let goals = refresh::goals(world, &images, refresh::next_began(world, model.now));
        Intent::Plan(goals.into_iter().map(|goal| (table.cluster, goal)).collect())
    }
}

/// Returns the label of a service's row. A database instance is labelled with its database and node, as in the service
/// list.
fn name(world: &World, service: &Service) -> String {
    if is_postgres(service) {
        format!("{} {}", GroupKey::of(service).name, member_of(service))
    } else if only_stack(world).is_some() {
        member_of(service)
    } else {
        service.name.clone()
    }
}

impl Screen for OutdatedState {
    fn context(&self) -> KeyContext {
        KeyContext::Outdated
    }

    fn selection<'a>(&'a self, model: &'a Model) -> Selection<'a> {
        let (cluster, nothing) =
            (&model.clusters[self.table.cluster], Selection::new(self.table.cluster, Unavailable::NoRow));
        let Some((row, service)) = self.table.row().and_then(|row| Some((row, row.members(&cluster.world).next()?)))
        else {
            return nothing;
        };
        let text = self.table.offer(row).map_or(service.image(), |offer| &offer.image).to_owned();
        let selection = nothing.with_group(&row.group).with_scope(Scope::Service(service.name.clone()));
        Selection {
            image: Some(SelectedImage { text, service: Some(service.id.clone()), pins: PinDocRevision::None }),
            ..selection.with_service(cluster, &service.id, &service.name)
        }
    }

    fn resolve(&self, model: &Model, selection: &Selection<'_>, action: Action) -> Resolution {
        let nothing = |why: &str| Unavailable::Obstacle(why.to_owned());
        let row = self.table.row();
        let has_update = row.is_some_and(|row| self.table.offer(row).is_some() || self.table.is_edited(row));
        let has_marks = self.marked.0 > 0;
        let is_reading = self.wants.iter().any(FactQuery::is_for_cluster)
            || row.is_some_and(|row| !self.table.drafts.contains_key(&row.group));
        match action {
            Action::Open | Action::Plan | Action::Mark | Action::MarkAll if is_reading => Err(Unavailable::Reading),
            Action::Open | Action::Plan if self.marks != AutomaticMarks::None && !self.choice_queries.is_empty() => {
                Err(Unavailable::Reading)
            }
            // The key sequence `u enter a` must not apply an update that `pinnace refresh` would skip.
            Action::Open | Action::Plan if has_update && !has_marks && !self.has_moved => {
                let key = model.key(KeyContext::Outdated, Action::Mark);
                Err(nothing(&format!("a refresh would update nothing; press `{key}` to include this row")))
            }
            Action::Open | Action::Plan => local_if(has_marks || has_update, action, nothing("this row has no update")),
            Action::Mark => local_if(has_update, action, nothing("this row has no update")),
            Action::MarkAll => local_if(
                has_marks
                    || !self.chosen.is_empty()
                    || self.table.remarks.iter().any(|remark| remark.kind == RemarkKind::LeftOut),
                action,
                nothing("no service has a fix or rebuild that a refresh would apply"),
            ),
            Action::Left | Action::Right => local_if(
                self.table.level_beside(action).is_some(),
                action,
                nothing("this row has no further update in that direction"),
            ),
            Action::Edit => self.table.choose(model),
            Action::Details => local_if(row.is_some(), action, Unavailable::NoRow),
            Action::Outdated => Err(Unavailable::NotHere),
            _ => resolve_common(model, selection, action),
        }
    }

    fn run(&mut self, model: &mut Model, action: Action, _: &mut Vec<Effect>) -> ActionOutcome {
        // The marks of a long list may be out of date, and must be right when they are planned.
        if matches!(action, Action::Open | Action::Plan) && self.pace.is_behind() {
            (self.pace, self.verdicts) = (Pace::done_at(model.now), Verdicts::new());
            self.look(model);
            if self.resolve(model, &self.selection(model), action).is_err() {
                model.say(Severity::Info, "the list has just changed", "check it, then press the key again");
                return ActionOutcome::Handled;
            }
        }
        self.has_moved = true;
        if matches!(action, Action::Mark | Action::Left | Action::Right) {
            self.own_marks.extend(self.table.row().into_iter().flat_map(|row| row.services.clone()));
        }
        match (action, self.table.row().cloned()) {
            (Action::Open | Action::Plan, _) => return ActionOutcome::Then(self.plan(model)),
            (Action::Left | Action::Right, _) => drop(self.table.run(model, action)),
            (Action::Details, _) => return ActionOutcome::show(table::view::details(model, &self.table)),
            (Action::MarkAll, _) => self.toggle_choice(model),
            (Action::Mark, Some(row)) => {
                if self.table.is_edited(&row) {
                    self.unmark(model, &row);
                } else {
                    self.table.pin_offer(model, &row);
                }
                self.table.run(model, Action::Down);
            }
            _ => return ActionOutcome::handled(self.table.run(model, action)),
        }
        self.count_marks();
        ActionOutcome::Handled
    }

    fn draw(&self, frame: &mut Frame<'_>, model: &Model) {
        let marked = Some(self.marked.0).filter(|count| *count > 0);
        let mut parts = Vec::from_iter(marked.map(|count| (StyleRole::Accent, format!("{count} marked"))));
        parts.extend(table::view::finding_counts(&self.table));
        parts.push((StyleRole::Text, self.summary.clone()));
        let note = dotted(parts);
        let stack = only_stack(&model.clusters[self.table.cluster].world);
        let name = stack.map_or("Refresh".to_owned(), |stack| format!("Refresh of {}", clean(&stack.name)));
        table::view::view(frame, model, &self.table, &Title::new(name).with_note(note));
    }

    fn keys(&self, _: &Model, _: &Selection<'_>) -> Vec<Action> {
        vec![Action::Open, Action::Mark, Action::MarkAll, Action::Edit, Action::Inspect, Action::Refresh]
    }

    fn object(&self, _: &Model, _: &Selection<'_>, action: Action) -> Option<String> {
        match (action, self.marked.0) {
            (Action::Open, marked @ 1..) => Some(format!("({marked})")),
            (Action::MarkAll, _) => Some(if self.has_marked_all() { "or none" } else { "fixes" }.to_owned()),
            _ => None,
        }
    }

    fn follow_up(&mut self, model: &mut Model, news: ScreenNews, _: &mut Vec<Effect>) {
        // Below a plan, nobody sees the list, and judging it plans every update again.
        if !news.is_on_top {
            return self.pace.note(news.knowledge);
        }
        let is_due = self.pace.is_due(news.knowledge, cost_of_plans(self.table.rows.len()), model.now);
        if is_due {
            self.verdicts.clear();
        }
        // An answer that the screen waits for is shown at once.
        let has_news = is_due || (news.knowledge && !(self.wants.is_empty() && self.choice_queries.is_empty()));
        if has_news {
            self.look(model);
        }
        // Check only the marked groups, because registries count image lookups as pulls.
        for (group, text) in &mut self.table.drafts {
            if self.marked.1.contains(group) {
                (text.has_news, text.edited) = (text.has_news || has_news, None);
                text.check(group, &model.clusters[self.table.cluster]);
            } else {
                (text.judged, text.placed) = (None, Vec::new());
            }
        }
    }

    fn refresh(&mut self, _: &Model) {
        (self.table.survey.reach, self.pace) = (DateReach::All, Pace::default());
    }

    fn wanted_facts(&self, model: &Model, _: ClusterId) -> BTreeSet<FactQuery> {
        let facts = &model.clusters[self.table.cluster].facts;
        let mut wants: BTreeSet<FactQuery> = self.wants.iter().chain(&self.dates).cloned().collect();
        wants.extend(self.choice_queries.iter().filter(|_| self.marks != AutomaticMarks::None).cloned());
        let selected = self.table.row().filter(|_| self.has_moved || self.wants.is_empty());
        if let Some((row, outdated)) = selected.and_then(|row| Some((row, self.table.outdated(row)?))) {
            wants.extend(outdated.version_queries.iter().cloned());
            wants.extend(outdated.detail_queries(self.table.offer(row).into_iter(), facts));
        }
        wants.extend(self.table.drafts.values().filter_map(|text| text.judged.as_ref()?.queries.clone()).flatten());
        wants
    }

    fn click(&mut self, model: &mut Model, column: u16, row: u16) -> Option<Click> {
        self.table.click(model, column, row)
    }
}
