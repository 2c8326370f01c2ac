//! The step that gives a service an image, in an update, a rollback or a redeploy.
//!
//! Start at [`ImageStep`]. `pace.rs` decides how fast a rollback replaces tasks.

pub mod pace;

use schemars::JsonSchema;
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

/// A step that sets a service's image. A service that stays unchanged also has such a step, without edits.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ImageStep {
    pub service: ServiceId,
    pub from: SpecImage,
    pub to: SpecImage,
    /// The edited fields: the image, and possibly the platforms, the force counter and the update policy.
    pub edits: Vec<SpecEdit>,
    /// The hash of all fields of the spec that are not edited.
    pub rest: UntouchedHash,
    /// Whether the image `from` was known to work or to fail when the plan was made.
    pub track_record: ImageRecord,
    /// True if the service's update policy makes Docker roll back automatically on a failure.
    pub engine_rolls_back: bool,
    pub credentials: CredentialOrigin,
    /// The nodes that the new tasks may run on; empty if the digest or the service's task history is unknown.
    pub lands: Vec<CandidateNode>,
    /// Why no registry could verify the image of this rollback. If set, the operator must acknowledge the step
    /// separately.
    pub unchecked: Option<String>,
    /// True if an earlier rollback removed the image `to` from the service, so this step undoes that rollback.
    pub undoes_rollback: bool,
    /// True if the new version converts the service's data, so the previous image may be unable to read the data
    /// afterwards.
    pub changes_data: bool,
    /// Why the step is not rolled back automatically even if it fails; `None` if nothing prevents that.
    pub no_way_back: Option<NoWayBack>,
    /// For a rollback, the parts of the spec that differ from the earlier revision, whether or not the step restores
    /// them. `None` if only the image differs.
    pub parts: Option<Box<StepParts>>,
    /// The spec changes that come from a stack file or a hotfix. If this is set, `edits` is informational: it lists
    /// only the image, for display in the history.
    pub rewrite: Option<Box<Rewrite>>,
    /// How fast a rollback replaces the tasks; `None` if the step follows the service's update policy.
    pub pace: Option<Pace>,
    /// Whether the new tasks have a health check; `None` if that is not known.
    pub health_check: Option<bool>,
    pub rebuilt: Option<Box<Rebuilt>>,
    /// The versions behind the old and new image. Set if both images have the same moving tag, and at least one version
    /// is known.
    pub versions: Option<Box<TagVersions>>,
}

/// The versions behind two builds of a moving tag such as `latest`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TagVersions {
    pub from: Option<String>,
    pub to: Option<String>,
}

impl TagVersions {
    /// Returns both versions if they are known and differ.
    pub fn ends(&self) -> Option<(&str, &str)> {
        self.from.as_deref().zip(self.to.as_deref()).filter(|(from, to)| from != to)
    }

    /// Describes the change of version without the tag, such as `6.4.2 → 6.4.3`.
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

/// An image that was rebuilt on its node under the same tag. Such an image has no digest, so the service refers to it
/// by image id.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Rebuilt {
    /// The image's name and tag, as given to the build.
    pub name: String,
    pub id: Digest,
    /// The id of the running build, if the spec has only the tag. A rollback returns to this id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaced_id: Option<Digest>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum NoWayBack {
    /// Once the newer version has started, the older version can no longer use the service's data.
    Data,
    /// The previous spec has only a tag, which no longer points to the build that ran.
    TagMoved,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum CredentialOrigin {
    /// Keeps the credentials stored in the service.
    #[default]
    Stored,
    /// Restores the credentials of Docker's previous spec (`registryAuthFrom=previous-spec`).
    Previous,
    /// Sends the operator's credentials, which replace the stored credentials (`X-Registry-Auth`).
    Operator,
    /// Removes the stored credentials, which belong to another registry. Stored as `drops_credentials`.
    #[serde(skip)]
    Dropped,
}

impl ImageStep {
    /// True if the step sends the operator's registry credentials, and the old and new image are in the same registry.
    /// A rollback can then use those credentials too, instead of the earlier credentials, which may have expired.
    pub fn renews_login(&self) -> bool {
        let host = |end: &SpecImage| crate::reference::ImageRef::parse(&end.image).ok().map(|image| image.host);
        self.credentials == CredentialOrigin::Operator && host(&self.from) == host(&self.to)
    }

    /// True if the rollout of `service` is still paused after this step's canary tasks, and no other tool has changed
    /// the image.
    pub fn holds(&self, service: &crate::swarm::Service) -> bool {
        service.is_held() && service.image() == self.to.image
    }

    pub fn new(service: ServiceId, from: SpecImage, to: SpecImage, rest: UntouchedHash) -> Self {
        Self { service, from, to, rest, ..Self::default() }
    }

    /// Returns the revisions before and after, if the step restores an earlier task template.
    pub fn restore(&self) -> Option<&Restore> {
        self.parts.as_ref()?.restore.as_ref()
    }

    /// Returns the revisions before and after; `None` unless the step restores or rewrites parts of the spec.
    pub(crate) fn revisions(&self) -> Option<[&SpecCopy; 2]> {
        match &self.rewrite {
            Some(rewrite) => Some([&rewrite.from.revision, &rewrite.to.revision]),
            None => self.restore().map(|restore| [&restore.from.copy, &restore.to.copy]),
        }
    }

    /// Lists the parts of the spec, other than the image, that the step restores or rewrites.
    pub(crate) fn other_parts(&self) -> Vec<PlannedPart> {
        match &self.rewrite {
            Some(rewrite) => rewrite.parts(),
            None => self.parts.iter().flat_map(|parts| parts.others(true)).cloned().collect(),
        }
    }

    /// True if the step restores an earlier task template, or applies a spec from a stack file or hotfix.
    pub fn edits_parts(&self) -> bool {
        self.restore().is_some() || self.rewrite.is_some()
    }

    /// True if the step edits the service's mode, its rollback policy or the label `com.docker.stack.image`. Such an
    /// edit can only come from undoing a deploy, because no other image step touches these fields.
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

    /// Returns the new image for `Forward`, and the previous image for `Back`.
    pub fn toward(&self, direction: Direction) -> &str {
        if direction == Direction::Forward { &self.to.image } else { &self.from.image }
    }

    /// If the image was rebuilt under the same tag, returns the id of the build that the step replaces. A rollback must
    /// use this id, because the tag points to the new build.
    pub fn replaced_id(&self) -> Option<&str> {
        self.rebuilt.as_ref()?.replaced_id.as_ref().map(Digest::as_str)
    }

    /// True if the image reference does not change, as in a restart.
    pub fn keeps_image(&self) -> bool {
        self.from.image == self.to.image
    }

    /// True if the step switches the service's update policy to start-first.
    pub(crate) fn starts_first(&self) -> bool {
        let is_start_first =
            |policy: &serde_json::Value| policy.get("Order").is_some_and(|order| order == "start-first");
        !self.ends_leftover_hold()
            && self
                .edits
                .iter()
                .any(|edit| edit.path == UPDATE_POLICY && edit.after.as_ref().is_some_and(is_start_first))
    }

    /// True if the step switches the service's update policy to stop-first. A rollback does not undo that switch.
    pub(crate) fn stops_first(&self) -> bool {
        !self.ends_leftover_hold() && self.edits.iter().any(|edit| edit.path == UPDATE_POLICY && edit.kept)
    }

    pub(crate) fn ends_leftover_hold(&self) -> bool {
        self.edits.iter().any(|edit| {
            edit.path == UPDATE_POLICY && edit.before.as_ref().is_some_and(|policy| policy["Delay"] == HOLD_DELAY)
        })
    }

    /// Explains why the finished step is rolled back only on an operator's request; `None` if an automatic rollback is
    /// safe.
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
            self.track_record.failed.then_some("the previous image was failing")
        }
    }
}

impl Describe for ImageStep {
    fn target(&self) -> Target<'_> {
        Target::Service(&self.service)
    }

    fn special_label(&self, _: StepAction) -> Option<&'static str> {
        self.undoes_rollback.then_some("undo rollback")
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
        // A rollback would only restart the same build once more.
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
        Some(StepService {
            id: &self.service,
            from: &self.from,
            to: &self.to,
            track_record: self.track_record,
            lands: &self.lands,
        })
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
        // If the target combines parts of two revisions, its hash is not known in advance.
        let is_target = to.copy.text.as_ref().map_or(!is_origin, |text| *text == service.template);
        HeldValues { before: before && is_origin, after: after && is_target }
    }
}

impl Step {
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

    /// Returns the query that compares the step's canary tasks with the old tasks; `None` if the step has no canary.
    pub fn comparison_query(&self) -> Option<ComparisonQuery> {
        let image = self.image()?;
        Some(ComparisonQuery {
            service: image.service.clone(),
            canaries: self.canary()?.tasks,
            has_health_check: image.health_check,
            has_probe: self.probe().is_some(),
        })
    }

    /// True if the step may write the field at `path` in addition to its listed edits. `goes_back` is true if the step
    /// may have been rolled back.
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

    /// Returns a group number that is shared by all steps that are posted and watched together; `None` if the step runs
    /// alone.
    pub(crate) fn parallel_group(&self) -> Option<u32> {
        self.wave.or_else(|| self.image()?.pace?.together.then_some(0))
    }

    pub(crate) fn goes_together(&self) -> bool {
        self.parallel_group().is_some()
    }

    /// True if the step must wait for its tasks to stay up. False only for a deploy or hotfix that starts no task, such
    /// as a change of a label or policy.
    pub fn needs_settling(&self) -> bool {
        self.rewrite().is_none() || self.effect.restarts + self.effect.starts > 0
    }

    pub fn undoes_rollback(&self) -> bool {
        self.action.is_active() && self.image().is_some_and(|image| image.undoes_rollback)
    }

    pub fn action_str(&self) -> &'static str {
        if self.undoes_rollback() { "undo-rollback" } else { self.action.as_str() }
    }
}

impl Step {
    /// Returns the parts of the spec that differ from the revision that a rollback returns to, whether or not the step
    /// restores them. Empty if only the image differs.
    pub fn parts(&self) -> &[PlannedPart] {
        self.image().and_then(|image| image.parts.as_ref()).map_or(&[], |parts| &parts.list)
    }

    /// Names the settings that a rollback restores, such as `environment DB_URL`, if the rollback does not change the
    /// image. Returns `None` for any other step.
    pub fn parts_alone(&self) -> Option<String> {
        self.image().filter(|image| image.keeps_image()).and_then(ImageStep::restored_parts).map(|words| clean(&words))
    }
}
