//! The image screen, which shows an image's details from the registry and, on request, its files.

mod view;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use pinnace_core::finding::Severity;
use pinnace_core::image::contract::Contract;
use pinnace_core::image::registry::{
    FactQuery, FileEntry, ImageFileKind, ImageFilesState, ImageInfo, LayerReadProgress,
};
use pinnace_core::pins::PinOptions;
use pinnace_core::reference::{Digest, ImageRef};
use pinnace_core::report::inspect::{InspectionInput, LabelledLine, Section};
use pinnace_core::text::problem::Problem;
use pinnace_pages::Tone;
use pinnace_pages::wrap::{width, wrapped};
use ratatui::Frame;

use crate::action::{Action, KeyContext};
use crate::clipboard::copy;
use crate::layout::Panes;
use crate::model::Model;
use crate::model::clusters::{ClusterId, ClusterState, forget_image};
use crate::model::selection::{PinDocRevision, SelectedImage, Selection};
use crate::model::unavailable::Unavailable;
use crate::motion;
use crate::msg::{Effect, Msg};
use crate::screens::{ActionOutcome, Closed, Resolution, Screen, ScreenNews, local_if, resolve_common};
use crate::widgets::hint;

#[derive(Clone, Debug)]
pub struct ImageState {
    /// The cluster whose cached facts describe the image.
    pub cluster: ClusterId,
    pub image: ImageRef,
    /// The base image according to the pins, used if the image does not declare its own base.
    pub base: Option<String>,
    /// The contract that the pins require the image to meet, if any.
    pub contract: Option<ContractLookup>,
    /// The file lists read so far, by the digest of the image's manifest.
    pub files: BTreeMap<Digest, ImageFilesState>,
    /// The image's details as displayed. They are rebuilt whenever new data arrives.
    pub sections: Vec<Section>,
    /// The scroll position, as the index of the first visible line.
    pub top: usize,
}

/// The result of loading the contract that an image is checked against.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ContractLookup {
    Loaded(Box<Contract>),
    /// The contract could not be found or loaded.
    Missing {
        /// The name by which the pins refer to the contract.
        name: String,
        /// The error message from loading the contract.
        why: String,
        /// A hint that tells the operator how to fix the contract.
        hint: String,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ImageDetailRow<'a> {
    Blank,
    Title(&'a str),
    /// A line of a section, or one part of a wrapped line.
    Line {
        /// The label at the start of the line. Empty on continuation rows.
        key: &'a str,
        /// The width of this section's label column, in cells.
        keys: usize,
        text: String,
        tone: Tone,
    },
}

impl ImageState {
    /// Combines the image with the cluster's facts and the files read so far.
    pub fn view<'a>(&'a self, cluster_state: &'a ClusterState) -> InspectionInput<'a> {
        let contract = match &self.contract {
            Some(ContractLookup::Loaded(contract)) => Some(&**contract),
            Some(ContractLookup::Missing { .. }) | None => None,
        };
        InspectionInput {
            image: &self.image,
            facts: &cluster_state.facts,
            platform: None,
            base: self.base.as_deref(),
            contract,
            files: &self.files,
        }
    }

    /// Rebuilds the displayed sections from the current facts, including any error about the contract.
    pub(crate) fn rebuild_sections(&mut self, model: &Model) {
        let mut sections = self.view(&model.clusters[self.cluster]).sections(model.now, model.offset);
        if let Some(ContractLookup::Missing { name, why, hint }) = &self.contract {
            let line = |tone, key: &str, text: &str| LabelledLine { key: key.to_owned(), text: text.into(), tone };
            let lines = vec![line(Tone::Bad, "error", why), line(Tone::Quiet, "next", hint)];
            sections.insert(1.min(sections.len()), Section { title: format!("contract {name}"), lines });
        }
        for line in sections.iter_mut().flat_map(|section| &mut section.lines) {
            line.text = hint::clause(&line.text, model, KeyContext::Image).into();
        }
        self.sections = sections;
    }

    /// True while the image's layers are being read for the file list.
    pub(crate) fn is_reading(&self) -> bool {
        self.files.values().any(|files| matches!(files, ImageFilesState::Reading(_)))
    }

    /// Returns the files to list below the sections, for the platform that the sections describe. Empty until the files
    /// are read.
    pub fn listed<'a>(&'a self, cluster_state: &'a ClusterState) -> &'a [FileEntry] {
        let shown = self.view(cluster_state).shown().ok();
        shown.and_then(|about| self.files.get(&about.manifest)).and_then(ImageFilesState::known).unwrap_or_default()
    }

    /// Builds all rows except the list of files, with long lines wrapped to `cells`.
    pub fn rows(&self, cells: usize) -> Vec<ImageDetailRow<'_>> {
        let mut rows = Vec::new();
        for section in &self.sections {
            if !rows.is_empty() {
                rows.push(ImageDetailRow::Blank);
            }
            rows.push(ImageDetailRow::Title(&section.title));
            let keys = section.lines.iter().map(|line| width(&line.key)).max().unwrap_or(0).min(cells * 9 / 20);
            let room = cells.saturating_sub(keys + if keys == 0 { 0 } else { 2 }).max(10);
            for line in &section.lines {
                for (nth, text) in wrapped(&line.text, room).into_iter().enumerate() {
                    let key = if nth == 0 { line.key.as_str() } else { "" };
                    rows.push(ImageDetailRow::Line { key, keys, text, tone: line.tone });
                }
            }
        }
        rows
    }

    /// Opens the screen of an image, with the base image and the contract that the pins name for it.
    pub(crate) fn open(model: &mut Model, cluster: ClusterId, image: ImageRef, rules: PinOptions) -> Self {
        let contract = rules.contract.map(|name| match model.config.contracts.get(&name) {
            Ok(contract) => ContractLookup::Loaded(Box::new(contract)),
            Err(Problem { why, hint, .. }) => ContractLookup::Missing { name, why, hint: hint.into() },
        });
        let cluster_state = &mut model.clusters[cluster];
        forget_image(cluster_state, &image.text, model.now);
        let mut screen =
            Self { cluster, image, base: rules.base, contract, files: BTreeMap::new(), sections: Vec::new(), top: 0 };
        screen.rebuild_sections(model);
        screen
    }
}

/// The actions that only this screen has, without cursor movement.
pub(crate) const ACTIONS: &[Action] = &[Action::Copy, Action::Files];

impl Screen for ImageState {
    fn context(&self) -> KeyContext {
        KeyContext::Image
    }

    fn selection<'a>(&'a self, _: &'a Model) -> Selection<'a> {
        let image = SelectedImage { text: self.image.text.clone(), service: None, pins: PinDocRevision::None };
        Selection { image: Some(image), ..Selection::new(self.cluster, Unavailable::NotHere) }
    }

    fn resolve(&self, model: &Model, selection: &Selection<'_>, action: Action) -> Resolution {
        match action {
            Action::Inspect => Err(Unavailable::NotHere),
            Action::Files => {
                local_if(self.view(&model.clusters[self.cluster]).shown().is_ok(), action, Unavailable::Reading)
            }
            _ => resolve_common(model, selection, action),
        }
    }

    fn run(&mut self, model: &mut Model, action: Action, effects: &mut Vec<Effect>) -> ActionOutcome {
        let panes = Panes::without_pane(model.body());
        let (page, cells) = (usize::from(panes.table.height), view::cells(&panes));
        let cluster_state = &model.clusters[self.cluster];
        match action {
            Action::Copy => {
                let digest = self.view(cluster_state).named().ok().map(|named| named.digest.clone());
                let text = digest.map_or_else(|| self.image.text.clone(), |digest| self.image.pinned(&digest));
                copy(model, &text, effects);
            }
            Action::Files => read(model, self, cells, effects),
            _ => {
                let len = self.rows(cells).len() + self.listed(cluster_state).len();
                return ActionOutcome::handled(motion::slide(&mut self.top, action, len, page));
            }
        }
        ActionOutcome::Handled
    }

    fn draw(&self, frame: &mut Frame<'_>, model: &Model) {
        view::view(frame, model, self);
    }

    fn keys(&self, _: &Model, _: &Selection<'_>) -> Vec<Action> {
        vec![Action::Files, Action::Copy, Action::Login]
    }

    fn receive(&mut self, _: &mut Model, msg: &mut Msg) {
        let Msg::Files { cluster, image, manifest, files } = msg else { return };
        if self.cluster == *cluster && self.image.text == *image {
            // The screen lists no directories.
            let files = match files {
                ImageFilesState::Known(all) => {
                    let real = all.iter().filter(|file| file.kind != ImageFileKind::Dir);
                    ImageFilesState::Known(Arc::new(real.cloned().collect()))
                }
                other => other.clone(),
            };
            self.files.insert(manifest.clone(), files);
        }
    }

    fn follow_up(&mut self, model: &mut Model, news: ScreenNews, _: &mut Vec<Effect>) {
        if news.image {
            self.rebuild_sections(model);
        }
    }

    fn wanted_facts(&self, model: &Model, cluster: ClusterId) -> BTreeSet<FactQuery> {
        self.view(&model.clusters[cluster]).queries()
    }

    fn close(&mut self, _: &mut Model, effects: &mut Vec<Effect>) -> Closed {
        if self.is_reading() {
            effects.push(Effect::StopFiles);
        }
        Closed::ForGood
    }
}

/// Starts reading the image's files, retrying earlier failures. If all files are already read, scrolls to the file list
/// instead.
fn read(model: &mut Model, screen: &mut ImageState, cells: usize, effects: &mut Vec<Effect>) {
    let cluster_state = &model.clusters[screen.cluster];
    if screen.is_reading() {
        return model.say(Severity::Info, "still reading the files", "");
    }
    screen.files.retain(|_, files| !matches!(files, ImageFilesState::Failed(_)));
    let view = screen.view(cluster_state);
    let mut wanted: Vec<&ImageInfo> = view.unread();
    if let Some(about) = view.shown().ok().filter(|about| !screen.files.contains_key(&about.manifest))
        && !wanted.iter().any(|known| known.manifest == about.manifest)
    {
        // The image whose files are listed comes before images that are only checked.
        wanted.insert(0, about);
    }
    let abouts: Vec<Arc<ImageInfo>> = wanted.into_iter().map(|about| Arc::new(about.clone())).collect();
    if abouts.is_empty() {
        screen.top = screen.rows(cells).len().saturating_sub(2);
        return;
    }
    for about in &abouts {
        let reading = LayerReadProgress { layer: 0, layers: about.layers.len(), bytes: 0, of: about.size() };
        screen.files.insert(about.manifest.clone(), ImageFilesState::Reading(reading));
    }
    effects.push(Effect::ReadFiles { cluster: screen.cluster, image: screen.image.text.clone(), abouts });
    screen.rebuild_sections(model);
}
