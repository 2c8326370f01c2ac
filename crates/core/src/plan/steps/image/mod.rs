//! The step that gives a service an image: an update, a rollback or a redeploy.

pub mod pace;

use serde::{Deserialize, Serialize};

use super::Describe;
use crate::plan::{
    CandidateNode, DelegatedStep, Direction, EditedObject, HeldValues, ImageRecord, Inverse, Pace, PaceMeans,
    PartChange, PlannedPart, Restore, Rewrite, SpecChange, SpecEdit, SpecImage, Step, StepAction, StepKind, StepParts,
    StepService, Target, Values,
};
use crate::reference::{Digest, digest_of};
use crate::swarm::{
    ComparisonQuery, HOLD_DELAY, MODE, ROLLBACK_POLICY, STACK_IMAGE_LABEL, ServiceId, SpecCopy, TEMPLATE,
    UPDATE_POLICY, UntouchedHash,
};
use crate::text::{clean, quoted};

/// The data of a step about an image. A service that stays as it is has such a step without edits.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ImageStep {
    pub service: ServiceId,
    /// The image that the service runs now.
    pub from: SpecImage,
    /// The image that the service will run.
    pub to: SpecImage,
    /// The edited fields: the image, and with it platforms, force counter and update policy.
    pub edits: Vec<SpecEdit>,
    /// The hash of all fields of the spec that are not edited.
    pub rest: UntouchedHash,
    /// How the image before had fared when the plan was made.
    pub fared: ImageRecord,
    /// Set when the service's update policy makes the engine roll back automatically on a failure.
    pub engine_rolls_back: bool,
    /// The source of the registry credentials for the update.
    pub credentials: CredentialOrigin,
    /// The nodes that its tasks may run on; empty if the digest or the service's task history is unknown.
    pub lands: Vec<CandidateNode>,
    /// The reason why no registry confirms the image of a rollback; applying it needs a separate acknowledgement.
    pub unchecked: Option<String>,
    /// Set if a rollback replaced the new image before: the step takes that rollback back.
    pub undoes_rollback: bool,
    /// Set if the new image has a version that changes the service's data: the image before may not read it afterwards.
    pub changes_data: bool,
    /// Why not even its own failure takes the step back.
    pub no_way_back: Option<NoWayBack>,
    /// The parts besides the image that a rollback restores or offers; `None` if only the image differs.
    pub parts: Option<Box<StepParts>>,
    /// What a stack file or a hotfix changes. The edits then only describe the image, for the history.
    pub rewrite: Option<Box<Rewrite>>,
    /// The pace of a rollback; `None` if the step goes by the service's update policy.
    pub pace: Option<Pace>,
    /// Whether the new tasks have a health check; `None` if that is not known.
    pub health_check: Option<bool>,
    pub rebuilt: Option<Box<Rebuilt>>,
    /// Set if both images have the same moving tag, and the version of at least one is known.
    pub versions: Option<Box<TagVersions>>,
}

/// The versions behind two builds of a moving tag such as `latest`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TagVersions {
    pub from: Option<String>,
    pub to: Option<String>,
}

impl TagVersions {
    /// Returns both versions if they are known and differ.
    pub fn ends(&self) -> Option<(&str, &str)> {
        self.from.as_deref().zip(self.to.as_deref()).filter(|(from, to)| from != to)
    }

    /// Describes the move without the tag: `6.4.2 → 6.4.3`.
    pub fn brief(&self) -> String {
        clean(&match (&self.from, &self.to) {
            (Some(from), Some(to)) if from == to => format!("{to}, rebuilt"),
            (from, to) => format!("{} → {}", from.as_deref().unwrap_or("?"), to.as_deref().unwrap_or("?")),
        })
    }

    pub(crate) fn describe(&self, tag: &str) -> String {
        match (&self.from, &self.to) {
            (Some(from), Some(to)) if from == to => format!("`{tag}` moves to a new build of {to}"),
            (Some(from), Some(to)) => format!("`{tag}` moves from {from} to {to}"),
            (None, Some(to)) => format!("`{tag}` moves to {to}"),
            (from, None) => format!("`{tag}` no longer points to {}", from.as_deref().unwrap_or_default()),
        }
    }
}

/// An image that its node has built again under the same tag. It has no digest, so the service gets it by its id.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rebuilt {
    /// The image with its tag, as its builder names it.
    pub name: String,
    pub id: Digest,
    /// The id of the build that runs, if the spec has only the tag. The way back leads to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaced_id: Option<Digest>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NoWayBack {
    /// The older server refuses the data once the newer one has started.
    Data,
    /// The spec before has only a tag, which no longer names the build that ran.
    TagMoved,
}

/// The source of the registry credentials for an update.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum CredentialOrigin {
    /// The credentials stored in the service; they are kept.
    #[default]
    Stored,
    /// The credentials of the engine's previous spec; they are restored (`registryAuthFrom=previous-spec`).
    Previous,
    /// The operator's credentials; they replace the stored ones (`X-Registry-Auth`).
    Operator,
}

impl ImageStep {
    /// Returns whether it sends a login that also serves its way back. The one from before may have expired.
    pub fn renews_login(&self) -> bool {
        let host = |end: &SpecImage| crate::reference::ImageRef::parse(&end.image).ok().map(|image| image.host);
        self.credentials == CredentialOrigin::Operator && host(&self.from) == host(&self.to)
    }

    /// Returns whether a service still has the hold of this step, and no other tool's deploy.
    pub fn holds(&self, service: &crate::swarm::Service) -> bool {
        service.is_held() && service.image() == self.to.image
    }

    /// Creates a step without edits, of which nothing else is known.
    pub fn new(service: ServiceId, from: SpecImage, to: SpecImage, rest: UntouchedHash) -> Self {
        Self { service, from, to, rest, ..Self::default() }
    }

    /// Returns the two ends of a step that restores a template.
    pub fn restore(&self) -> Option<&Restore> {
        self.parts.as_ref()?.restore.as_ref()
    }

    /// Returns the revisions before and after a step that restores or rewrites parts.
    pub(crate) fn revisions(&self) -> Option<[&SpecCopy; 2]> {
        match &self.rewrite {
            Some(rewrite) => Some([&rewrite.from.revision, &rewrite.to.revision]),
            None => self.restore().map(|restore| [&restore.from.copy, &restore.to.copy]),
        }
    }

    /// Lists the parts beside the image that it restores or rewrites.
    pub(crate) fn other_parts(&self) -> Vec<PlannedPart> {
        match &self.rewrite {
            Some(rewrite) => rewrite.parts(),
            None => self.parts.iter().flat_map(|parts| parts.others(true)).cloned().collect(),
        }
    }

    /// Returns whether the step gives its service other parts than the image, earlier ones or new ones.
    pub fn edits_parts(&self) -> bool {
        self.restore().is_some() || self.rewrite.is_some()
    }

    /// Returns whether it restores a setting that a deploy changed, and that no other step edits.
    pub(crate) fn restores_settings(&self) -> bool {
        self.edits.iter().any(|edit| [MODE, ROLLBACK_POLICY, STACK_IMAGE_LABEL].contains(&edit.path.as_str()))
    }

    pub fn only_restarts(&self) -> bool {
        self.keeps_image() && !self.edits_parts() && !self.restores_settings()
    }

    /// Describes the parts besides the image that the step restores; `None` if there are none.
    pub fn restored_parts(&self) -> Option<String> {
        Some(self.parts.as_ref()?.describe(true)).filter(|words| !words.is_empty())
    }

    /// Returns whether a program that knows only formats 1 and 2 would do something else with the step.
    pub(crate) fn needs_format_3(&self) -> bool {
        self.restore().is_some() || self.pace.is_some_and(|pace| pace.by == PaceMeans::TemporaryPolicy || pace.together)
    }

    /// Returns the image that the service gets in a direction.
    pub fn toward(&self, direction: Direction) -> &str {
        if direction == Direction::Forward { &self.to.image } else { &self.from.image }
    }

    /// Returns what the way back writes in place of the tag before, which names the new build by now.
    pub fn replaced_id(&self) -> Option<&str> {
        self.rebuilt.as_ref()?.replaced_id.as_ref().map(Digest::as_str)
    }

    /// Returns whether the image reference stays, as in a redeploy.
    pub fn keeps_image(&self) -> bool {
        self.from.image == self.to.image
    }

    /// Returns whether the step switches the service's update policy to start-first.
    pub(crate) fn starts_first(&self) -> bool {
        let is_start_first =
            |policy: &serde_json::Value| policy.get("Order").is_some_and(|order| order == "start-first");
        !self.ends_leftover_hold()
            && self
                .edits
                .iter()
                .any(|edit| edit.path == UPDATE_POLICY && edit.after.as_ref().is_some_and(is_start_first))
    }

    /// Returns whether the step switches the service's update policy to stop-first, which no rollback takes back.
    pub(crate) fn stops_first(&self) -> bool {
        !self.ends_leftover_hold() && self.edits.iter().any(|edit| edit.path == UPDATE_POLICY && edit.kept)
    }

    pub(crate) fn ends_leftover_hold(&self) -> bool {
        self.edits.iter().any(|edit| {
            edit.path == UPDATE_POLICY && edit.before.as_ref().is_some_and(|policy| policy["Delay"] == HOLD_DELAY)
        })
    }

    /// Returns why only an order returns the service to the image before, once the step is done.
    pub(crate) fn why_kept(&self) -> Option<&'static str> {
        if self.changes_data {
            Some("the previous image may no longer be able to read the data")
        } else if self.no_way_back == Some(NoWayBack::TagMoved) {
            Some("the previous tag now points to a different build")
        } else if self.restore().is_some_and(|restore| restore.origin_failed)
            || self.rewrite.as_ref().is_some_and(|rewrite| rewrite.origin_worked == Some(false))
        {
            Some("the previous revision was failing")
        } else {
            self.fared.failed.then_some("the previous image was failing")
        }
    }
}

impl Describe for ImageStep {
    fn target(&self) -> Target<'_> {
        Target::Service(&self.service)
    }

    fn label(&self, action: StepAction) -> &'static str {
        if self.undoes_rollback { "undo rollback" } else { action.label() }
    }

    fn values(&self, image: &dyn Fn(&str) -> String) -> Values {
        let (from, to) = (image(&self.from.image), image(&self.to.image));
        let new = PartChange::join(self.rewrite.iter().flat_map(|rewrite| rewrite.beside_image()));
        match self.restored_parts() {
            None if !new.is_empty() => Values { from, to: format!("{to} with the new {new}") },
            Some(parts) => Values { from, to: format!("{to}, restoring {}", clean(&parts)) },
            None => Values { from, to },
        }
    }

    fn inverse(&self) -> Inverse {
        // The way back would only restart the same build once more.
        if self.only_restarts() && digest_of(&self.to.image).is_some() {
            return Inverse::Needless;
        }
        self.why_kept().map_or(Inverse::Restore, Inverse::OnOrder)
    }

    fn command(&self, step: &Step) -> String {
        if let Some(rewrite) = &self.rewrite {
            return format!(
                "# {}: {}; the plan does not store the values",
                clean(&step.name),
                PartChange::join(&rewrite.changes)
            );
        }
        if let Some(parts) = self.restored_parts() {
            let is_previous = self
                .parts
                .as_ref()
                .is_some_and(|all| all.found_in == "previous-spec" && all.list.iter().all(|part| part.is_taken));
            return if is_previous {
                format!("docker service rollback {}", quoted(&step.name))
            } else {
                format!("# no docker command restores only {} of {}", clean(&parts), clean(&step.name))
            };
        }
        let order = if self.stops_first() { "--update-order stop-first " } else { "" };
        let delay = if self.ends_leftover_hold() { "--update-delay 0s --update-monitor 5s " } else { "" };
        format!("docker service update {delay}{order}--image {} {}", quoted(&self.to.image), quoted(&step.name))
    }

    fn service(&self) -> Option<StepService<'_>> {
        Some(StepService { id: &self.service, from: &self.from, to: &self.to, fared: self.fared, lands: &self.lands })
    }

    fn spec(&self) -> Option<SpecChange<'_>> {
        Some(SpecChange { edits: &self.edits, rest: &self.rest })
    }

    fn held_by(&self, object: EditedObject<'_>) -> HeldValues {
        let EditedObject::Service(service) = object else { return HeldValues::default() };
        let (before, after) = (service.image() == self.from.image, service.image() == self.to.image);
        let before = before || self.replaced_id() == Some(service.image());
        let Some(Restore { from, to, .. }) = self.restore() else { return HeldValues { before, after } };
        let is_origin = from.copy.text.as_ref() == Some(&service.template);
        // The text of a combination is not known beforehand.
        let is_target = to.copy.text.as_ref().map_or(!is_origin, |text| *text == service.template);
        HeldValues { before: before && is_origin, after: after && is_target }
    }
}

impl Step {
    /// Returns the data of a step about an image.
    pub fn image(&self) -> Option<&ImageStep> {
        match &self.kind {
            StepKind::Image(image) | StepKind::ControlPlane(DelegatedStep { image, .. }) => Some(image),
            _ => None,
        }
    }

    pub fn image_mut(&mut self) -> Option<&mut ImageStep> {
        match &mut self.kind {
            StepKind::Image(image) | StepKind::ControlPlane(DelegatedStep { image, .. }) => Some(image),
            _ => None,
        }
    }

    /// Returns what is needed to compare its tasks in a hold.
    pub fn comparison_query(&self) -> Option<ComparisonQuery> {
        let image = self.image()?;
        Some(ComparisonQuery {
            service: image.service.clone(),
            canaries: self.canary()?.tasks,
            has_health_check: image.health_check,
            has_probe: self.probe().is_some(),
        })
    }

    /// Returns whether the step may write a field besides its edits; `goes_back` is set if it may have been taken back.
    pub(crate) fn may_write(&self, path: &str, goes_back: bool) -> bool {
        let Some(image) = self.image() else { return false };
        let is_paced =
            goes_back || self.canary().is_some() || image.pace.is_some_and(|pace| pace.by != PaceMeans::UpdatePolicy);
        let is_restored = image.parts.as_deref().is_some_and(|parts| {
            parts.restore.is_some()
                && (path.starts_with(TEMPLATE) || parts.others(true).any(|part| part.key.path == path))
        });
        let is_rewritten = image.rewrite.as_ref().is_some_and(|rewrite| {
            let mut paths = rewrite
                .changes
                .iter()
                .map(|change| &change.key.path)
                .chain(rewrite.settings.iter().map(|edit| &edit.path));
            path.starts_with(TEMPLATE) || paths.any(|own| own.starts_with(path))
        });
        (path == UPDATE_POLICY && is_paced) || is_restored || is_rewritten
    }

    /// Returns a number that the step shares with those that are posted and watched with it.
    pub(crate) fn company(&self) -> Option<u32> {
        self.wave.or_else(|| self.image()?.pace?.together.then_some(0))
    }

    pub(crate) fn goes_together(&self) -> bool {
        self.company().is_some()
    }

    /// Returns whether there is anything to watch: a new label or policy starts no task.
    pub fn needs_settling(&self) -> bool {
        self.rewrite().is_none() || self.effect.restarts + self.effect.starts > 0
    }

    /// Returns whether the step takes a rollback back.
    pub fn undoes_rollback(&self) -> bool {
        self.action.is_active() && self.image().is_some_and(|image| image.undoes_rollback)
    }

    /// Returns the word of the step's action in JSON.
    pub fn action_str(&self) -> &'static str {
        if self.undoes_rollback() { "undo-rollback" } else { self.action.as_str() }
    }
}

impl Step {
    /// Returns the parts that the step restores or offers; empty if only the image differs.
    pub fn parts(&self) -> &[PlannedPart] {
        self.image().and_then(|image| image.parts.as_ref()).map_or(&[], |parts| &parts.list)
    }

    /// Describes the parts that the step restores while the image stays: `environment DB_URL`. `None` for any other step.
    pub fn parts_alone(&self) -> Option<String> {
        self.image().filter(|image| image.keeps_image()).and_then(ImageStep::restored_parts).map(|words| clean(&words))
    }
}
