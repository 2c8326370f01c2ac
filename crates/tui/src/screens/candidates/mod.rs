//! The rollback candidates of a service, as a screen.

mod view;

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::history;
use pinnace_core::history::{
    CandidateSource, EngineCopy, Pullable, RollbackCandidate, newest_first, revision_list, wants_of,
};
use pinnace_core::image::registry::{Build, FactQuery, builds_apart};
use pinnace_core::plan::{Goal, RollbackChoice, Scope};
use pinnace_core::reference::commit::commit_in;
use pinnace_core::reference::{Digest, ImageRef};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{GroupKey, Service};
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::age;
use ratatui::Frame;
use ratatui::layout::Rect;

use crate::action::{Action, KeyContext};
use crate::clipboard::copy;
use crate::layout::Area as _;
use crate::model::Model;
use crate::model::clusters::{ClusterId, ClusterState};
use crate::model::selection::{PinDocRevision, SelectedImage, Selection};
use crate::model::unavailable::Unavailable;
use crate::motion::ListState;
use crate::msg::Effect;
use crate::prompts::TextDialog;
use crate::screens::{ActionOutcome, Click, Destination, Intent, News, Resolution, Screen, commands, resolve_common};
use crate::{layout, motion};

/// The list of a service's rollback candidates.
#[derive(Clone, Debug)]
pub struct CandidatesState {
    pub cluster: ClusterId,
    pub service: ServiceId,
    /// The service's name, kept so that it is known after the service is removed.
    pub name: String,
    pub group: GroupKey,
    /// The candidates, newest first; rebuilt after every change of the data they come from.
    pub rows: Vec<RollbackCandidate>,
    /// The builds of the rows, by their images.
    pub builds: BTreeMap<String, Build>,
    date_queries: BTreeSet<FactQuery>,
    /// The target of the chosen row; it stays chosen while rows are added or removed.
    pub chosen: Option<String>,
    /// The first line shown.
    pub top: usize,
}

impl CandidatesState {
    /// Builds the list from what is known now.
    pub fn new(cluster: ClusterId, one: &ClusterState, group: GroupKey, service: &Service) -> Self {
        let (id, name) = (service.id.clone(), service.name.clone());
        let (rows, builds, date_queries) = Default::default();
        let mut screen = Self { cluster, service: id, name, group, rows, builds, date_queries, chosen: None, top: 0 };
        screen.look(one);
        screen
    }

    /// Rebuilds the list; once the service is removed, the last list stays.
    pub fn look(&mut self, one: &ClusterState) {
        if let Some(service) = one.world.services.get(&self.service) {
            let now = one.world.heard.unwrap_or_default();
            self.rows = newest_first(revision_list(&one.world, &self.group, service, &one.facts, now));
            self.builds = builds_apart(self.rows.iter().map(|row| row.places.image.as_str()), &one.facts);
            self.date_queries = history::date_queries(service, &one.facts);
        }
    }

    /// Returns the index of the chosen row. Without a choice: the newest candidate that is proven to have run and did
    /// not fail since, else the current image, so that nothing unproven is chosen by accident.
    pub fn at(&self) -> usize {
        // A row keeps its identity when its tag gets a digest, so a match without the digest counts too.
        let bare = |text: &str| text.split('@').next().unwrap_or_default().to_owned();
        let is = |text: &str| self.rows.iter().position(|one| target(one) == text);
        let becomes = |text: &str| self.rows.iter().position(|one| bare(target(one)) == text);
        let chosen = self.chosen.as_deref().and_then(|text| is(text).or_else(|| becomes(text)));
        let good = || {
            self.rows
                .iter()
                .position(|one| !one.is_now && one.fared.is_good() && !matches!(one.copy, EngineCopy::Lost(_)))
        };
        chosen.or_else(good).unwrap_or(0)
    }

    /// Returns the chosen row.
    pub fn choice(&self) -> Option<&RollbackCandidate> {
        self.rows.get(self.at())
    }

    /// Returns the cursor and the first line shown, for a list of `page` lines.
    pub(crate) fn scroll(&self, page: usize) -> ListState {
        let at = self.at();
        ListState { at, top: layout::scrolled(self.top, (at, 1), page, self.rows.len()) }
    }
}

/// Returns the id of a row's revision if it has other parts than the present one.
fn other_revision(row: &RollbackCandidate) -> Option<&str> {
    row.copy.revision().filter(|revision| revision.has_other_parts).map(|revision| revision.id.as_str())
}

fn is_spared(one: &ClusterState, row: &RollbackCandidate) -> bool {
    let Ok(image) = ImageRef::parse(&row.places.image) else { return false };
    commit_in(image.tag_or_latest()).is_some() && !one.facts.reads_dates(&image.host)
}

/// Returns what a rollback to a row names: a revision, else the image.
fn target(row: &RollbackCandidate) -> &str {
    other_revision(row).unwrap_or(&row.places.image)
}

/// Plans a rollback to the row under the cursor; an error if the service runs that now.
pub(crate) fn roll_back(screen: &CandidatesState) -> Resolution {
    let one = screen.choice().ok_or(Unavailable::NoRow)?;
    if one.is_now {
        return Err(Unavailable::RunsIt);
    }
    let scope = Scope::Service(screen.name.clone());
    let choice = if other_revision(one).is_some() { RollbackChoice::Revision } else { RollbackChoice::Image };
    let to = Some(choice(target(one).to_owned()));
    Ok(Intent::plan(screen.cluster, Goal::Back { group: screen.group.clone(), scope, to }))
}

/// Returns whether the registry has an image: a label of one or two words, and the answer behind it.
pub fn pullable(one: &ClusterState, row: &RollbackCandidate) -> (&'static str, Pullable) {
    let known = Pullable::of(&one.facts, &row.places.image);
    let word = match known {
        Pullable::Yes => "available",
        Pullable::Gone => "not found",
        Pullable::Unknown(_) if Digest::parse(&row.places.image).is_some() => {
            match one.facts.is_here(&row.places.image) {
                Some(false) => "not here",
                _ => "local",
            }
        }
        Pullable::Unknown(_) => "no answer",
        Pullable::Pending => "…",
    };
    (word, known)
}

/// Describes a candidate for the panel below the list: its revision, source, nodes and problems.
pub fn about(one: &ClusterState, group: &GroupKey, row: &RollbackCandidate) -> Vec<String> {
    let mut parts = Vec::from_iter(match &row.copy {
        EngineCopy::Unknown => None,
        EngineCopy::Gone => Some("the engine has no copy left: only the image can be restored".to_owned()),
        EngineCopy::Lost(_) => Some("the engine has no copy left of this revision".to_owned()),
        EngineCopy::Kept(revision) if revision.difference.is_empty() => Some(revision.id.clone()),
        EngineCopy::Kept(revision) => Some(format!("{}: {}", revision.id, revision.difference)),
    });
    parts.push(clean(&row.source.describe(one.world.history(group))));
    if row.digest.is_none() {
        parts.push("digest not known: the tag may name another image now".to_owned());
    }
    if !row.nodes.is_empty() {
        let nodes = row.nodes.iter().map(|node| clean(node)).collect::<Vec<_>>().join(", ");
        parts.push(format!("ran on {nodes}"));
    }
    match pullable(one, row).1 {
        Pullable::Unknown(why) => {
            let now = one.world.heard.unwrap_or_default();
            let had =
                one.facts.had(&row.places.image).map(|at| format!("; it had the image {} ago", age(now.since(at))));
            parts.push(format!("the registry does not answer: {}{}", clean(&why), had.unwrap_or_default()));
        }
        Pullable::Gone => parts.push("the registry no longer has it".to_owned()),
        Pullable::Yes | Pullable::Pending => {}
    }
    parts
}

/// The actions that only this screen has, without cursor movement.
pub(crate) const ACTIONS: &[Action] = &[Action::Open, Action::Copy, Action::Details];

impl Screen for CandidatesState {
    fn context(&self) -> KeyContext {
        KeyContext::Candidates
    }

    fn title(&self) -> String {
        format!("{} › candidates", clean(&self.name))
    }

    fn selection<'a>(&'a self, model: &'a Model) -> Selection<'a> {
        let one = &model.clusters[self.cluster];
        let image = |row: &RollbackCandidate| SelectedImage {
            text: row.places.image.clone(),
            service: Some(self.service.clone()),
            pins: PinDocRevision::None,
        };
        Selection {
            image: self.choice().map(image),
            ..Selection::new(self.cluster, Unavailable::NoRow)
                .with_group(&self.group)
                .with_scope(Scope::Service(self.name.clone()))
                .with_service(one, &self.service, &self.name)
        }
    }

    fn resolve(&self, model: &Model, selection: &Selection<'_>, action: Action) -> Resolution {
        match action {
            Action::Open => roll_back(self),
            Action::Candidates => Err(Unavailable::NotHere),
            Action::History => Ok(commands::open_history(model, selection)),
            _ => Ok(match resolve_common(model, selection, action)? {
                // A rollback without a target leads to this list.
                Intent::Open(Destination::Candidates { .. }) => Intent::Local(action),
                intent => intent,
            }),
        }
    }

    fn run(&mut self, model: &mut Model, action: Action, effects: &mut Vec<Effect>) -> ActionOutcome {
        let page = page(model);
        match action {
            Action::Rollback => {}
            Action::Copy => {
                if let Some(row) = self.choice() {
                    copy(model, &clean(&row.places.image), effects);
                }
            }
            Action::Details => return ActionOutcome::show(details(model, self)),
            _ => {
                let Some(at) = motion::moved(action, self.at(), self.rows.len(), page) else {
                    return ActionOutcome::NotMine;
                };
                self.chosen = self.rows.get(at).map(|one| target(one).to_owned());
                self.top = self.scroll(page).top;
            }
        }
        ActionOutcome::Handled
    }

    fn draw(&self, frame: &mut Frame<'_>, area: Rect, model: &Model) {
        view::view(frame, area, model, self);
    }

    fn label(&self, _: &Model, _: &Selection<'_>, action: Action) -> Option<String> {
        (action == Action::Open).then(|| "plan it".to_owned())
    }

    fn names_rollback_target(&self, _: &Model) -> bool {
        true
    }

    fn follow_up(&mut self, model: &mut Model, news: News, _: &mut Vec<Effect>) {
        if news.knowledge {
            self.look(&model.clusters[self.cluster]);
            self.top = self.scroll(page(model)).top;
        }
    }

    fn in_view(&self, _: &Model, _: ClusterId) -> Vec<ServiceId> {
        vec![self.service.clone()]
    }

    fn wanted_facts(&self, model: &Model, _: ClusterId) -> BTreeSet<FactQuery> {
        let one = &model.clusters[self.cluster];
        let Some(service) = one.world.services.get(&self.service) else { return BTreeSet::new() };
        let mut wants = history::queries(&one.world, &self.group, service, &one.facts);
        let page = page(model);
        let shown = self.rows.iter().skip(self.scroll(page).top).take(page);
        // A commit that the service never had costs no pull for being listed.
        let is_asked = |row: &&RollbackCandidate| {
            row.source != CandidateSource::Registry || !is_spared(one, row) || Some(*row) == self.choice()
        };
        wants.extend(shown.filter(is_asked).flat_map(|row| wants_of(row, &one.facts)));
        wants.extend(self.date_queries.iter().cloned());
        wants
    }

    fn images(&self) -> Vec<String> {
        self.rows.iter().map(|row| row.places.image.clone()).collect()
    }

    fn click(&mut self, model: &mut Model, column: u16, row: u16) -> Option<Click> {
        let list = layout::earlier(model.body()).list;
        let scroll = self.scroll(usize::from(list.height));
        let clicked = scroll.top + list.line_at(column, row)?;
        (clicked < self.rows.len()).then_some(Click::Item { selected: scroll.at, clicked })
    }
}

/// Builds the text with all details of the chosen image.
fn details(model: &Model, screen: &CandidatesState) -> Option<TextDialog> {
    let (one, row) = (&model.clusters[screen.cluster], screen.choice()?);
    let image = clean(&row.places.image);
    let when = row.last.map(|at| format!("{} {}", at.date(model.offset), at.clock(model.offset)));
    let mut lines = vec![format!("image    {image}"), format!("result   {}", row.describe_outcome())];
    lines.extend(when.map(|when| format!("last ran {when}")));
    lines.push(format!("registry {}", pullable(one, row).0));
    lines.extend(about(one, &screen.group, row).iter().map(|part| format!("         {part}")));
    let title = format!("image of {}", clean(&screen.name));
    Some(TextDialog::new(title, lines))
}

/// Returns the height of the list in lines; each image takes one line.
pub fn page(model: &Model) -> usize {
    usize::from(layout::earlier(model.body()).list.height)
}
