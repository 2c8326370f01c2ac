//! The list of images to pin for the selected service, without the editor.

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::finding::Severity;

use pinnace_core::image::registry::{Fact, FactQuery};
use pinnace_core::plan::Goal;
use pinnace_core::reference::ImageRef;
use pinnace_core::swarm::GroupKey;
use pinnace_core::text::sanitize::clean;
use pinnace_core::{pinning, pins};
use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::Line;

use crate::action::{Action, KeyContext};
use crate::config::StyleRole;
use crate::layout;
use crate::model::Model;
use crate::model::clusters::{ClusterId, ClusterState, Clusters};
use crate::prompts::PinTarget;
use crate::widgets::line_builder::{draw, draw_lines, select};
use crate::widgets::line_input::{LineInput, typed};
use crate::widgets::popup::{window, with_margins};
use crate::widgets::tag_list::CompletionState;
use crate::widgets::tag_list::covered_services::CoveredServices;
use crate::widgets::tag_list::view::CompletionLines;
use crate::wrap::{end, middle};

/// The list of images to pin for a service, or of tags for several services.
#[derive(Clone, Debug)]
pub struct ImagePicker {
    /// The cluster of the first pin: its registries are asked for the tags.
    pub cluster: ClusterId,
    /// The pins; the images listed are those for the first.
    pub targets: Vec<PinTarget>,
    /// The repositories of the other services, if they differ from the one that is listed: only tags that they have too are
    /// listed.
    pub others: BTreeSet<String>,
    /// The name of what is pinned, for display.
    pub name: String,
    /// The typed text, which filters the tags.
    pub line: LineInput,
    /// The images.
    pub list: CompletionState,
}

impl ImagePicker {
    /// Lists the images again, from what is known now.
    pub(crate) fn fill(&mut self, clusters: &Clusters) {
        let cluster = &clusters[self.cluster];
        let Some(first) = self.targets.first() else { return };
        let doc = pins::read(in_force(cluster, &first.group));
        let services = CoveredServices::new(cluster, &first.group, Some(&first.key));
        self.list.repository = services.runs.first().map(|image| image.repository().to_owned());
        services.fill(&mut self.list, cluster, &doc);
        if self.targets.len() == 1 {
            return;
        }
        let repositories = self.targets.iter().filter_map(|target| repository_of(clusters, target));
        self.others = repositories.filter(|one| Some(one) != self.list.repository.as_ref()).collect();
        let (own, others) = (self.list.repository.clone().unwrap_or_default(), &self.others);
        let has = |repository: &String, tag: &str| {
            cluster.facts.tags(repository).known().is_some_and(|tags| tags.names.iter().any(|name| name == tag))
        };
        self.list.all.retain_mut(|image| {
            let common = image.tags().find(|tag| others.iter().all(|other| has(other, tag))).map(str::to_owned);
            // An image of another repository is no tag that all of them have.
            let Some(tag) = common.filter(|_| !image.is_elsewhere) else { return false };
            if tag != image.tag {
                image.text = format!("{own}:{tag}");
                image.also.retain(|other| *other != tag);
                image.also.push(std::mem::replace(&mut image.tag, tag));
            }
            true
        });
    }

    /// Returns the reason why no tag is listed that all services have; `None` if any is, or if they share a repository.
    pub(crate) fn nothing_in_common(&self, cluster: &ClusterState) -> Option<String> {
        if self.others.is_empty() || !self.list.all.is_empty() {
            return None;
        }
        let all = self.others.iter().chain(&self.list.repository);
        let unknown =
            all.map(|repository| (repository, cluster.facts.tags(repository))).find(|(_, fact)| fact.known().is_none());
        Some(match unknown {
            Some((repository, Fact::Failed { .. })) => format!("the tags of {} are not known", clean(repository)),
            Some((repository, _)) => format!("asking for the tags of {} …", clean(repository)),
            None => format!("no tag exists in all {} repositories of these services", self.others.len() + 1),
        })
    }

    /// Returns the image that a target gets: the chosen one, or the same tag of its own repository.
    pub(crate) fn image_for(&self, clusters: &Clusters, target: &PinTarget, chosen: &str) -> String {
        let repository = repository_of(clusters, target).filter(|repository| self.others.contains(repository));
        let tag = chosen.rsplit(':').next().unwrap_or_default();
        repository.map_or_else(|| chosen.to_owned(), |repository| format!("{repository}:{tag}"))
    }

    /// Returns the image that a target gets for the typed tag, if that stands for no listed image: the registry may be down, or
    /// have got it just now. `None` if the text is no tag.
    pub(crate) fn typed_image(&self, clusters: &Clusters, target: &PinTarget) -> Option<String> {
        let tag = self.line.text().trim();
        let image = format!("{}:{tag}", repository_of(clusters, target)?);
        let is_tag =
            ImageRef::parse(&image).is_ok_and(|image| image.digest.is_none() && image.tag.as_deref() == Some(tag));
        (is_tag && !self.list.has_choice()).then_some(image)
    }

    /// Filters the images by the typed text, and keeps the chosen one on the screen.
    pub(crate) fn filter(&mut self, rows: usize) {
        self.list.filter(self.line.text().to_owned());
        // The plan opens with the next key: it must have the typed tag, not one that the operator may have meant.
        if self.list.meant.is_some() {
            self.list.found.clear();
        }
        self.list.top = layout::scrolled(self.list.top, (self.list.index(), 1), rows, self.list.found.len());
    }

    /// Opens the list for these pins; `None` without any.
    pub(crate) fn open(model: &mut Model, targets: Vec<PinTarget>, name: String) -> Option<Self> {
        let cluster = targets.first()?.cluster;
        let list = CompletionState { whole: false, ..CompletionState::new(0, "") };
        let mut picker = Self { cluster, targets, others: BTreeSet::new(), name, line: LineInput::default(), list };
        picker.fill(&model.clusters);
        if let Some(repository) = &picker.list.repository {
            model.clusters[cluster].renew_old_tags(repository, model.now);
        }
        picker.filter(rows(model));
        Some(picker)
    }

    /// Updates the list after every message; lists the images again if something was observed or learned.
    pub(crate) fn follow_up(&mut self, model: &Model, has_news: bool) {
        if has_news {
            self.fill(&model.clusters);
        }
        self.filter(rows(model));
    }

    /// Returns the queries to a cluster: versions, tags, and the details of the images on the screen.
    pub(crate) fn queries(&self, model: &Model, cluster: ClusterId) -> BTreeSet<FactQuery> {
        if self.cluster != cluster {
            return BTreeSet::new();
        }
        let one = &model.clusters[cluster];
        let mut wants = self.list.image_queries(one, rows(model));
        wants.insert(FactQuery::Versions);
        wants.extend(self.list.repository.iter().chain(&self.others).cloned().map(FactQuery::Tags));
        for target in self.targets.iter().filter(|target| target.cluster == cluster) {
            wants.extend(CoveredServices::new(one, &target.group, Some(&target.key)).history_queries(one));
        }
        wants
    }

    /// Moves in the list, or returns the goals that pin the chosen image.
    pub(crate) fn run(&mut self, model: &mut Model, action: Action) -> Option<Vec<(ClusterId, Goal)>> {
        let page = rows(model);
        let list = &mut self.list;
        if let Some(meant) = list.meant.and_then(|at| list.all.get(at)).filter(|_| action == Action::Down) {
            self.line = LineInput::new(&meant.tag);
            self.filter(page);
            return None;
        }
        if action != Action::Open {
            list.go(action, page);
            return None;
        }
        let image_for = |target: &PinTarget| match self.list.choice() {
            Some(image) => Some(self.image_for(&model.clusters, target, image)),
            None => self.typed_image(&model.clusters, target),
        };
        let mut edits: BTreeMap<(ClusterId, GroupKey), Vec<_>> = BTreeMap::new();
        for target in &self.targets {
            let Some(image) = image_for(target) else {
                let hint = format!("type a tag, or press {}", model.key(KeyContext::Palette, Action::Back));
                model.say(Severity::Info, "nothing to plan: no image is chosen", hint);
                return None;
            };
            edits.entry((target.cluster, target.group.clone())).or_default().push((target.key.clone(), Some(image)));
        }

        let goals = edits.into_iter().map(|((cluster, group), edits)| {
            let mut text = in_force(&model.clusters[cluster], &group).to_owned();
            let set = pinning::edit(&mut text, &model.clusters[cluster].world, &group, &edits);
            (cluster, Goal::Pins { group, text, set })
        });
        Some(goals.collect())
    }
}

/// Returns the document of a group's pins in force; empty if there is none.
pub(crate) fn in_force<'a>(cluster: &'a ClusterState, group: &GroupKey) -> &'a str {
    cluster.world.history(group).pins().ok().flatten().unwrap_or_default()
}

/// Returns the repository that the services of a pin run from.
fn repository_of(clusters: &Clusters, target: &PinTarget) -> Option<String> {
    let services = CoveredServices::new(&clusters[target.cluster], &target.group, Some(&target.key));
    services.runs.first().map(|image| image.repository().to_owned())
}

/// The most images that are listed at once.
const ROWS: usize = 14;

/// The lines of the window beside the images: its frame, the typed text, and the lines below the images.
const BESIDE: usize = 6;

/// Returns how many images fit on the screen.
pub(crate) fn rows(model: &Model) -> usize {
    usize::from(model.body().height).saturating_sub(BESIDE).clamp(1, ROWS)
}

/// The widest list, in cells.
const WIDEST: usize = 100;

/// Draws the list.
pub(crate) fn view(frame: &mut Frame<'_>, area: Rect, model: &Model, picker: &ImagePicker) {
    let cluster = &model.clusters[picker.cluster];
    let room = usize::from(area.width).saturating_sub(6).min(WIDEST);
    let list = CompletionLines::fitting(&picker.list, cluster, model, (room, rows(model)));
    let title = match picker.others.len() {
        0 => format!("image of {} · {}", clean(&picker.name), list.title),
        others => {
            format!("tag for {} · {} in all {} repositories", clean(&picker.name), picker.list.all.len(), others + 1)
        }
    };
    let title = middle(&title, room.saturating_sub(2));
    let missing =
        picker.nothing_in_common(cluster).map(|why| Line::styled(end(&why, room), model.theme().style(StyleRole::Dim)));
    let mut lines = missing.map_or(list.lines, |why| vec![why]);
    if let Some(meant) = picker.list.meant.and_then(|at| picker.list.all.get(at))
        && let Some(key) = model.config.keymap.keys_for(KeyContext::Palette, Action::Down)
    {
        let text = format!("Did you mean {}? Press {key} to take it.", clean(&meant.tag));
        lines = vec![Line::styled(end(&text, room), model.theme().style(StyleRole::Warning))];
    }
    if picker.targets.first().and_then(|target| picker.typed_image(&model.clusters, target)).is_some() {
        let text = format!(
            "{} plans the tag {} as you typed it{}",
            model.key(KeyContext::Palette, Action::Open),
            clean(picker.line.text().trim()),
            if picker.list.found.is_empty() {
                String::new()
            } else {
                format!("; {} chooses a row", model.key(KeyContext::Palette, Action::Down))
            }
        );
        lines.push(Line::styled(end(&text, room), model.theme().style(StyleRole::Hint)));
    }
    let inner = window(frame, area, model, &title, (room, lines.len() + 1));
    draw(frame, inner, 0, &typed(&picker.line, model.theme(), room));
    draw_lines(frame, inner, 1, &lines);
    if let Some(at) = list.chosen {
        select(frame, with_margins(inner), at + 1, model, true);
    }
}
