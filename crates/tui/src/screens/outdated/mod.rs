//! The services that have a newer build or version, as a screen: mark some, and plan them together.

mod view;

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::history::RolledBack;
use pinnace_core::image::registry::FactQuery;
use pinnace_core::image::registry::tags::DateReach;
use pinnace_core::plan::Scope;
use pinnace_core::reference::without_digest;
use pinnace_core::report::updates::{self, Level, Offer, Outdated, Survey, describe_build};
use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::Time;
use ratatui::Frame;
use ratatui::layout::Rect;

use crate::action::{Action, KeyContext};
use crate::layout::{self, Area as _};
use crate::model::Model;
use crate::model::clusters::ClusterId;
use crate::model::selection::{PinDocRevision, SelectedImage, Selection};
use crate::model::unavailable::Unavailable;
use crate::motion;
use crate::msg::Effect;
use crate::prompts::TextDialog;
use crate::screens::{ActionOutcome, Click, Intent, News, Resolution, Screen, local_if, resolve_common};

/// The most task histories that are asked for at once.
const HISTORIES: usize = 20;

pub(crate) const ACTIONS: &[Action] = &[Action::Open, Action::Mark, Action::MarkAll, Action::Details];

#[derive(Clone, Debug)]
pub struct OutdatedState {
    cluster: ClusterId,
    survey: Survey,
    /// The services of which there is something to say.
    rows: Vec<Outdated>,
    summary: String,
    /// The queries for all services. Until the records among them are read, an offer may be one that was rolled back.
    wants: BTreeSet<FactQuery>,
    /// The queries for the dates of commits and moved tags.
    dates: BTreeSet<FactQuery>,
    /// The service under the cursor, once the operator has moved it.
    cursor: Option<ServiceId>,
    top: usize,
    /// The levels that the operator chose.
    levels: BTreeMap<ServiceId, Level>,
    marks: BTreeSet<ServiceId>,
}

fn page(model: &Model) -> usize {
    usize::from(layout::earlier(model.body()).list.height)
}

impl OutdatedState {
    pub(crate) fn new(model: &Model, cluster: ClusterId) -> Self {
        let (survey, rows, summary, wants, dates, levels, marks) = Default::default();
        let mut screen = Self { cluster, survey, rows, summary, wants, dates, cursor: None, top: 0, levels, marks };
        screen.look(model);
        screen
    }

    fn look(&mut self, model: &Model) {
        let (world, facts) = (&model.clusters[self.cluster].world, &model.clusters[self.cluster].facts);
        let services = || world.groups().flat_map(|(group, _)| world.members(group));
        self.wants = services().flat_map(|service| updates::queries(service, world, facts)).collect();
        self.wants.extend(world.groups().flat_map(|(group, _)| RolledBack::queries(world, group)));
        self.rows = services().map(|service| self.survey.of(service, world, facts)).collect();
        self.summary = updates::summary(&self.rows);
        self.dates = self.rows.iter_mut().flat_map(|row| std::mem::take(&mut row.date_queries)).collect();
        self.rows.retain(Outdated::has_news);
        self.rows.sort_by_key(|row| row.offers.is_empty());
        let offered: BTreeSet<&ServiceId> =
            self.rows.iter().filter(|row| !row.offers.is_empty()).map(|row| &row.service).collect();
        self.marks.retain(|service| offered.contains(service));
        let unread = offered.iter().filter_map(|id| RolledBack::task_query(world, world.services.get(*id)?));
        self.wants.extend(unread.take(HISTORIES));
    }

    fn at(&self) -> usize {
        self.rows.iter().position(|row| Some(&row.service) == self.cursor.as_ref()).unwrap_or(0)
    }

    fn row(&self) -> Option<&Outdated> {
        self.rows.get(self.at())
    }

    fn first_shown(&self, page: usize) -> usize {
        layout::scrolled(self.top, (self.at(), 1), page, self.rows.len())
    }

    /// Returns the offer that a plan would take: the operator's, else the fixes, else the smallest.
    fn chosen<'a>(&self, row: &'a Outdated) -> Option<&'a Offer> {
        let own = self.levels.get(&row.service).and_then(|level| row.offer(*level));
        own.or_else(|| row.best(Level::Patch)).or(row.offers.first())
    }

    /// Returns the level beside the chosen one in the selected row.
    fn beside(&self, action: Action) -> Option<(ServiceId, Level)> {
        let row = self.row()?;
        let (now, mut levels) = (self.chosen(row)?.level, row.offers.iter().map(|offer| offer.level));
        let level =
            if action == Action::Left { levels.rfind(|level| *level < now) } else { levels.find(|level| *level > now) };
        Some((row.service.clone(), level?))
    }

    fn to_plan(&self) -> impl Iterator<Item = (&Outdated, &Offer)> {
        let at = self.at();
        let is_meant = move |(nth, row): &(usize, &Outdated)| {
            if self.marks.is_empty() { *nth == at } else { self.marks.contains(&row.service) }
        };
        self.rows.iter().enumerate().filter(is_meant).filter_map(|(_, row)| Some((row, self.chosen(row)?)))
    }

    fn plan(&self, model: &Model) -> Intent {
        let world = &model.clusters[self.cluster].world;
        let mut images: BTreeMap<GroupKey, Vec<(&str, &str)>> = BTreeMap::new();
        for (row, offer) in self.to_plan() {
            let Some(service) = world.services.get(&row.service) else { continue };
            images.entry(GroupKey::of(service)).or_default().push((&row.name, &offer.image));
        }
        let goal = |(group, images): (GroupKey, Vec<(&str, &str)>)| {
            let in_force = world.history(&group).pins().ok().flatten().unwrap_or_default();
            (self.cluster, updates::pinning(world, &group, in_force, images.into_iter()))
        };
        Intent::Plan(images.into_iter().map(goal).collect())
    }

    /// Returns all that is known of the selected row, in lines.
    fn about(&self, now: Time) -> Vec<String> {
        let Some(row) = self.row() else { return Vec::new() };
        let offer = self
            .chosen(row)
            .map(|offer| format!("takes {}{}", offer.image, describe_build(offer.commit.as_deref(), offer.built, now)));
        let runs =
            format!("runs  {}{}", without_digest(&row.image), describe_build(row.commit.as_deref(), row.built, now));
        [runs].into_iter().chain(offer).chain(row.remarks()).map(|line| clean(&line)).collect()
    }

    fn mark_safe(&mut self) {
        let is_safe =
            |row: &&Outdated| self.chosen(row).is_some_and(|offer| offer.level <= Level::Patch && !offer.changes_data);
        let safe: BTreeSet<ServiceId> = self.rows.iter().filter(is_safe).map(|row| row.service.clone()).collect();
        if safe.is_subset(&self.marks) { self.marks.clear() } else { self.marks.extend(safe) }
    }
}

impl Screen for OutdatedState {
    fn context(&self) -> KeyContext {
        KeyContext::Outdated
    }

    fn title(&self) -> String {
        "outdated".to_owned()
    }

    fn selection<'a>(&'a self, model: &'a Model) -> Selection<'a> {
        let (one, nothing) = (&model.clusters[self.cluster], Selection::new(self.cluster, Unavailable::NoRow));
        let Some((row, service)) = self.row().and_then(|row| Some((row, one.world.services.get(&row.service)?))) else {
            return nothing;
        };
        let text = self.chosen(row).map_or(&row.image, |offer| &offer.image).clone();
        let mut selection = nothing
            .with_group(&GroupKey::of(service))
            .with_scope(Scope::Service(row.name.clone()))
            .with_service(one, &row.service, &row.name);
        selection.image = Some(SelectedImage { text, service: Some(row.service.clone()), pins: PinDocRevision::None });
        selection
    }

    fn resolve(&self, model: &Model, selection: &Selection<'_>, action: Action) -> Resolution {
        let nothing = |why: &str| Unavailable::Obstacle(why.to_owned());
        match action {
            Action::Open if self.wants.iter().any(FactQuery::is_for_cluster) => Err(Unavailable::Reading),
            Action::Open => local_if(self.to_plan().next().is_some(), action, nothing("this row has no update")),
            Action::Mark => local_if(
                self.row().is_some_and(|row| !row.offers.is_empty()),
                action,
                nothing("this row has no update"),
            ),
            Action::MarkAll => {
                let has_fixes = !self.marks.is_empty() || self.rows.iter().any(|row| row.best(Level::Patch).is_some());
                local_if(has_fixes, action, nothing("no service has a fix or a rebuild"))
            }
            Action::Left | Action::Right => {
                local_if(self.beside(action).is_some(), action, nothing("this row has no update on that side"))
            }
            Action::Details => local_if(self.row().is_some(), action, Unavailable::NoRow),
            _ => resolve_common(model, selection, action),
        }
    }

    fn run(&mut self, model: &mut Model, action: Action, _: &mut Vec<Effect>) -> ActionOutcome {
        let mut step = action;
        match action {
            Action::Open => return ActionOutcome::Then(self.plan(model)),
            Action::Details => {
                let title = self.row().map(|row| clean(&row.name)).unwrap_or_default();
                return ActionOutcome::show(Some(TextDialog::new(title, self.about(model.now))));
            }
            Action::MarkAll => self.mark_safe(),
            Action::Left | Action::Right => self.levels.extend(self.beside(action)),
            Action::Mark => {
                if let Some(service) =
                    self.row().map(|row| row.service.clone()).filter(|service| !self.marks.remove(service))
                {
                    self.marks.insert(service);
                }
                step = Action::Down;
            }
            _ if motion::moved(action, 0, 1, 1).is_none() => return ActionOutcome::NotMine,
            _ => {}
        }
        let at = motion::moved(step, self.at(), self.rows.len(), page(model)).unwrap_or_else(|| self.at());
        self.cursor = self.rows.get(at).map(|row| row.service.clone());
        self.top = self.first_shown(page(model));
        ActionOutcome::Handled
    }

    fn draw(&self, frame: &mut Frame<'_>, area: Rect, model: &Model) {
        view::view(frame, area, model, self);
    }

    fn label(&self, _: &Model, _: &Selection<'_>, action: Action) -> Option<String> {
        Some(match action {
            Action::Open if self.marks.is_empty() => "plan it".to_owned(),
            Action::Open => format!("plan {} marked", self.marks.len()),
            Action::MarkAll => "mark fixes".to_owned(),
            Action::Left => "smaller update".to_owned(),
            Action::Right => "larger update".to_owned(),
            _ => return None,
        })
    }

    fn follow_up(&mut self, model: &mut Model, news: News, _: &mut Vec<Effect>) {
        if news.knowledge {
            self.look(model);
        }
    }

    fn refresh(&mut self, model: &Model) {
        self.survey.reach = DateReach::All;
        self.look(model);
    }

    fn wanted_facts(&self, model: &Model, _: ClusterId) -> BTreeSet<FactQuery> {
        let details =
            |row: &Outdated| row.detail_queries(self.chosen(row).into_iter(), &model.clusters[self.cluster].facts);
        // The first row changes while answers come in, and each look at one costs pulls.
        let selected = self.row().filter(|_| self.cursor.is_some() || self.wants.is_empty());
        let versions = selected.into_iter().flat_map(|row| &row.version_queries);
        self.wants
            .iter()
            .chain(&self.dates)
            .chain(versions)
            .cloned()
            .chain(selected.into_iter().flat_map(details))
            .collect()
    }

    fn click(&mut self, model: &mut Model, column: u16, row: u16) -> Option<Click> {
        let clicked = self.first_shown(page(model)) + layout::earlier(model.body()).list.line_at(column, row)?;
        (clicked < self.rows.len()).then_some(Click::Item { selected: self.at(), clicked })
    }
}
