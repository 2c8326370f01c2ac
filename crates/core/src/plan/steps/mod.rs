//! The steps of a plan.
//!
//! A [`Step`] has the fields that every row of a plan shows, its gates, its notes, and a [`StepKind`]. A step can set
//! an image or revision, send a request to pgEdge's control plane, set a number of replicas, edit a node, or create or
//! remove something for a deploy.
//!
//! Each kind defines its data, its wording and how it is undone here, by implementing `Describe`. `rollout` judges a
//! running step of each kind, and the engine crate has a driver for each kind. `stored::Unit` is only the form in which
//! a step is stored.
//!
//! Start at [`Step`].
//!
//! - `image`, `scale`, `node`, `object` and `unknown`: the kinds of step.
//! - `revision`, `rewrite` and `kept_build`: additions to an image step, for rollbacks, deploys and local builds.
//! - `gate`: the checks before and after an update.
//! - `note` and `impact`: what the plan tells the operator about a step.
//! - `expectation`: what a deploy expects of a service.
//! - `state`: how far a step has come while it is applied.

pub mod expectation;
pub mod gate;
pub mod image;
pub mod impact;
pub mod kept_build;
pub mod node;
pub mod note;
pub mod object;

pub mod revision;
pub mod rewrite;
pub mod scale;
pub(super) mod state;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use strum::IntoStaticStr;

use crate::plan::{Direction, ImageStep, NodeStep, ScaleStep, SpecEdit};
use crate::reference::Digest;
use crate::swarm::databases::control_plane::Delegation;
use crate::swarm::databases::patroni::{MemberRule, PlannedRole};
use crate::swarm::{Naming, Node, NodeId, RollbackOrigin, Service, ServiceId, UntouchedHash};
use crate::text::clean;
use crate::time::{SwarmTime, Time};

/// The JSON keys of a step or a record that have no field of their own, such as those of a deploy by another tool.
pub type UnknownKeys = Map<String, Value>;

/// One step of a plan. The fields are common to all steps, and `kind` holds the rest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    /// The name of the service, or the host name of the node.
    pub name: String,
    /// The short name within the group, such as `web` for the service `shop_web`.
    pub member: String,
    /// The hosts that the service's tasks run on, or would run on, joined by commas.
    pub hosts: String,
    pub action: StepAction,
    pub notes: Vec<note::StepNote>,
    pub effect: TaskImpact,
    pub kind: StepKind,
    /// The checks that the step must pass, in the order in which they run.
    pub gates: Vec<gate::PlannedGate>,
    /// The estimated time until the step's tasks run; `None` if the step is not carried out, or an older pinnace
    /// planned it.
    pub seconds: Option<u64>,
    /// The part of `seconds` during which Docker only monitors the new tasks.
    pub monitor_seconds: Option<u64>,
    /// Steps with the same wave number are applied together and rolled back together; `None` if the step runs alone.
    pub wave: Option<u32>,
    /// What a deploy or a hotfix needs to know to judge the service, such as its dependencies and whether it was
    /// already failing. Other plans leave the default.
    pub expects: expectation::Expectation,
    /// True if the image was built on its node. pinnace first gives the image an extra tag, so that a rebuild does not
    /// delete the image.
    pub keeps_build: bool,
    /// Further keys of the stored form, which the record of an external deploy uses.
    pub extra: UnknownKeys,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StepKind {
    /// Gives a service an image or an earlier revision, restarts the service's tasks, or leaves the service unchanged.
    Image(ImageStep),
    /// Asks pgEdge's control plane to give a service an image.
    ControlPlane(DelegatedStep),
    Scale(ScaleStep),
    /// Sets a node's availability, role or labels, or removes the node.
    Node(NodeStep),
    /// A deploy's step that does something other than editing a spec, such as creating a network or removing a service.
    Object(object::ObjectStep),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DelegatedStep {
    /// The request to the control plane. Several steps may share one request.
    pub request: Box<Delegation>,
    /// The image that the service is expected to get, and what is needed to roll it back without the control plane.
    pub image: ImageStep,
}

/// The behavior that every kind of step implements. Views, commands and the executor's decisions see steps only through
/// this trait.
trait Describe {
    fn target(&self) -> Target<'_>;

    /// Returns the word for what the step does, such as `scale`. `None` for an ordinary update or rollback.
    fn special_label(&self, action: StepAction) -> Option<&'static str>;

    /// Returns the values before and after the step, for display. `image` formats an image reference.
    fn values(&self, image: &dyn Fn(&str) -> String) -> Values;

    /// Returns whether and how the step can be undone once it is done.
    fn inverse(&self) -> Inverse;

    /// Returns the Docker CLI command that is equivalent to the step.
    fn command(&self, step: &Step) -> String;

    /// Returns the name by which an operator knows the step's service or node.
    fn title<'a>(&self, step: &'a Step) -> &'a str {
        &step.name
    }

    fn effect(&self, step: &Step) -> String {
        step.effect.describe()
    }

    /// Returns the labels for the step's new and other tasks, while the step runs in the given direction.
    fn task_words(&self, _: Direction) -> TaskWords {
        TaskWords::REPLACED
    }

    /// Returns the services whose tasks the step replaces, stops or starts.
    fn touched(&self) -> Vec<&ServiceId> {
        self.service().map(|service| service.id).into_iter().collect()
    }

    /// Returns the step's service and its images; `None` if this kind of step has no images.
    fn service(&self) -> Option<StepService<'_>> {
        None
    }

    /// Returns what the step edits in the spec of its target.
    fn spec(&self) -> Option<SpecChange<'_>> {
        None
    }

    /// Checks whether the service or node currently has the value from before the step, the value from after it, or
    /// both.
    fn held_by(&self, _: EditedObject<'_>) -> HeldValues {
        HeldValues::default()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Target<'a> {
    Service(&'a ServiceId),
    Node(&'a NodeId),
    /// The step acts on no existing service or node.
    Nothing,
}

impl<'a> Target<'a> {
    pub fn id(self) -> Option<&'a str> {
        match self {
            Self::Service(id) => Some(id),
            Self::Node(id) => Some(id),
            Self::Nothing => None,
        }
    }
}

/// The service or node that a step edits, as last read from Docker.
#[derive(Clone, Copy, Debug)]
pub enum EditedObject<'a> {
    Service(&'a Service),
    Node(&'a Node),
}

impl<'a> EditedObject<'a> {
    /// Returns the hash of the spec without the fields that steps edit.
    pub(crate) fn rest(self) -> &'a UntouchedHash {
        match self {
            Self::Service(service) => &service.rest,
            Self::Node(node) => &node.rest,
        }
    }

    /// Returns when the managers last wrote the service or node, by the managers' clock.
    pub(crate) fn written(self) -> Option<SwarmTime> {
        match self {
            Self::Service(service) => service.updated.map(|at| service.clock_offset.to_swarm(at)),
            Self::Node(node) => node.written.map(|at| node.clock_offset.to_swarm(at)),
        }
    }

    /// Returns Docker's version index of the service or node.
    pub(crate) fn index(self) -> u64 {
        match self {
            Self::Service(service) => service.index,
            Self::Node(node) => node.index,
        }
    }

    /// True if Docker rolled the service back automatically.
    pub fn engine_went_back(self) -> bool {
        matches!(self, Self::Service(service) if service.rollback() == Some(RollbackOrigin::Engine))
    }
}

/// The values before and after a step, formatted for display.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Values {
    /// The value before: `3 replicas`.
    pub from: String,
    /// The value after: `5 replicas`.
    pub to: String,
}

/// The labels that tell the tasks of a running step apart, such as `new` and `old`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TaskWords {
    /// The word shown for the tasks that should run after the step, such as `new`.
    pub target: &'static str,
    pub other: &'static str,
}

impl TaskWords {
    /// The labels for a step that replaces old tasks with new ones.
    pub const REPLACED: Self = Self { target: "new", other: "old" };
}

/// Whether a service or node currently has a step's old value or its new value. In a redeploy, the service has both.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HeldValues {
    /// True if the service or node has the value from before the step.
    pub before: bool,
    /// True if the service or node has the value that the step sets.
    pub after: bool,
}

/// Whether and how a finished step can be undone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Inverse {
    /// The earlier values are restored. This also happens automatically when a later step fails.
    Restore,
    /// The step is not undone automatically, because there is nothing to restore.
    Needless,
    /// The step is undone only if an operator asks. The string gives the reason.
    OnOrder(&'static str),
    /// The step is never undone, whether it succeeded or failed. The other steps are rolled back without it.
    Stays,
    /// The step cannot be undone at all, such as the removal of a node.
    Impossible,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SpecChange<'a> {
    /// The edited fields, with their values before and after.
    pub edits: &'a [SpecEdit],
    /// The hash of the spec's fields that are not edited.
    pub rest: &'a UntouchedHash,
}

/// The service of a step and its images. Scale steps have this data too, although they keep the image.
#[derive(Clone, Copy, Debug)]
pub struct StepService<'a> {
    pub id: &'a ServiceId,
    pub from: &'a SpecImage,
    pub to: &'a SpecImage,
    /// Whether the image `from` was known to work or to fail when the plan was made.
    pub track_record: ImageRecord,
    /// The nodes that new tasks may run on.
    pub lands: &'a [CandidateNode],
}

/// What is known about how an image has behaved in a service. A field is false if the answer is unknown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ImageRecord {
    /// True if the image is proven to run in the service.
    pub ran: bool,
    /// True if the image is known to fail in the service.
    pub failed: bool,
    /// True if the image's tasks were meant to exit, as a job's do. The plan stores this because Docker soon removes
    /// the completed tasks.
    pub is_job: bool,
}

impl Step {
    pub fn new(name: &str, action: StepAction, kind: StepKind) -> Self {
        Self {
            name: name.to_owned(),
            member: name.to_owned(),
            hosts: String::new(),
            action,
            notes: Vec::new(),
            effect: TaskImpact::default(),
            kind,
            gates: Vec::new(),
            seconds: None,
            monitor_seconds: None,
            wave: None,
            expects: expectation::Expectation::default(),
            keeps_build: false,
            extra: UnknownKeys::new(),
        }
    }

    fn described(&self) -> &dyn Describe {
        match &self.kind {
            StepKind::Image(step) => step,
            StepKind::ControlPlane(step) => &step.image,
            StepKind::Scale(step) => step,
            StepKind::Node(step) => step,
            StepKind::Object(step) => step,
        }
    }

    pub fn target(&self) -> Target<'_> {
        self.described().target()
    }

    pub fn is_on(&self, service: &ServiceId) -> bool {
        self.target() == Target::Service(service)
    }

    /// Returns the word for what the step does, or for why it does nothing.
    pub(crate) fn label(&self) -> &'static str {
        self.special_label().unwrap_or(self.action.label())
    }

    /// Returns the word for the step's action, unless the action is an ordinary update or rollback.
    pub(crate) fn special_label(&self) -> Option<&'static str> {
        if self.action.is_active() { self.described().special_label(self.action) } else { Some(self.action.label()) }
    }

    /// Returns the values before and after the step, for display. `image` formats an image reference.
    pub fn values(&self, image: impl Fn(&str) -> String) -> Values {
        self.described().values(&image)
    }

    /// Returns the values before and after the step, for display; `None` for an image step, because images have their
    /// own layout.
    pub fn plain_values(&self) -> Option<Values> {
        self.image().is_none().then(|| self.values(clean))
    }

    /// Returns whether and how the step can be undone once it is done.
    pub fn inverse(&self) -> Inverse {
        match self.described().inverse() {
            // The old job would run against the results of the new job.
            _ if self.is_job() => Inverse::Stays,
            // Each restart of a database is a risk of its own.
            Inverse::Restore if self.role().is_some() => Inverse::OnOrder("the member has rejoined its cluster"),
            Inverse::Restore if self.is_member() => {
                Inverse::OnOrder("restarting a member again would put its cluster at risk")
            }
            Inverse::Restore if self.via().is_some() => {
                Inverse::OnOrder("the control plane has already completed the update")
            }
            inverse => inverse,
        }
    }

    /// True if the step only makes pgEdge's control plane record the image that the service already runs.
    pub(crate) fn only_edits_database_spec(&self) -> bool {
        self.via().is_some() && self.image().is_some_and(ImageStep::keeps_image)
    }

    /// Returns the request to pgEdge's control plane that carries out the step; `None` if pinnace applies the step
    /// itself.
    pub fn via(&self) -> Option<&Delegation> {
        if let StepKind::ControlPlane(step) = &self.kind { Some(&step.request) } else { None }
    }

    /// True if the step writes the image that the service already has into the database spec of pgEdge's control plane.
    /// The tasks then likely keep running.
    pub(crate) fn only_corrects_spec(&self) -> bool {
        self.via().is_some() && self.effect.may_keep
    }

    /// Returns the rule for the member of a Patroni cluster that the step restarts.
    pub fn member_rule(&self) -> Option<&MemberRule> {
        self.image().and(self.members().next())
    }

    /// Returns the role, at the time of planning, of the Patroni member that the step restarts.
    pub fn role(&self) -> Option<PlannedRole> {
        Some(self.member_rule()?.role)
    }

    /// Describes the step's control plane request and its gates, one per line. A request that the step `before` shares
    /// is not repeated.
    pub(super) fn prelude(&self, before: Option<&Self>) -> Vec<String> {
        let mut lines = Vec::new();
        if let Some(request) = self.via()
            && before.and_then(Self::via) != Some(request)
        {
            lines.extend(request.describe());
        }
        if self.action.is_active() {
            let is_said = |gate: &gate::PlannedGate| {
                matches!(gate, gate::PlannedGate::Cancel(_)) && before.is_some_and(|step| step.gates.contains(gate))
            };
            lines.extend(self.gates.iter().filter(|gate| !is_said(gate)).filter_map(|gate| gate.describe(self)));
        }
        lines
    }

    /// Returns the Docker CLI command that is equivalent to the step, preceded by its gates as shell comments.
    pub fn command(&self) -> String {
        let mut lines: Vec<String> = self.prelude(None).iter().map(|line| format!("# {line}")).collect();
        if self.via().is_none() {
            lines.push(self.described().command(self));
        }
        lines.join("\n")
    }

    /// Returns the name by which an operator knows the step's service or node.
    pub fn title(&self) -> &str {
        self.described().title(self)
    }

    /// Describes the effect on tasks in a few words; empty if the step changes nothing.
    pub fn describe_effect(&self) -> String {
        if self.action == StepAction::None { String::new() } else { self.described().effect(self) }
    }

    /// Returns the labels for the step's new and other tasks, while the step runs in `direction`.
    pub fn task_words(&self, direction: Direction) -> TaskWords {
        self.described().task_words(direction)
    }

    /// Returns the nodes that new tasks may run on, if the plan should show which of those nodes have the image. This
    /// applies to a rollback, and to an image that has already run on one of the nodes.
    ///
    /// Returns `None` for an image that no registry could verify, because a finding already lists the nodes.
    pub fn notable_candidate_nodes(&self) -> Option<&[CandidateNode]> {
        let lands = self.service()?.lands;
        let is_news = lands.iter().any(|land| land.ran) || self.action == StepAction::Rollback;
        (is_news && !lands.is_empty() && self.image().is_none_or(|image| image.unchecked.is_none())).then_some(lands)
    }

    /// Returns the short name, such as `web`. The host is added, as in `n1 on host-2`, only where it tells the
    /// instances of a database member apart, because the tasks of other services can move.
    pub fn short_name(&self) -> String {
        let member = clean(&self.member);
        let is_one = !self.hosts.is_empty() && !self.hosts.contains(',');
        if is_one && !self.name.ends_with(&self.member) {
            format!("{member} on {}", clean(&self.hosts))
        } else {
            member
        }
    }

    pub fn named(&self, naming: Naming) -> String {
        match naming {
            Naming::Full if self.node().is_none() => clean(&self.name),
            _ => self.short_name(),
        }
    }

    /// Returns the services whose tasks the step replaces, stops or starts.
    pub(crate) fn touched(&self) -> Vec<&ServiceId> {
        self.described().touched()
    }

    /// Returns the step's service and its images; `None` unless this is an image or scale step.
    pub fn service(&self) -> Option<StepService<'_>> {
        self.described().service()
    }

    /// Returns what the step edits in the spec of its target.
    pub fn spec(&self) -> Option<SpecChange<'_>> {
        self.described().spec()
    }

    pub fn edits(&self) -> &[SpecEdit] {
        self.spec().map_or(&[], |spec| spec.edits)
    }

    /// Checks whether `object` currently has the value from before the step, the value from after it, or both.
    pub(crate) fn held_by(&self, object: EditedObject<'_>) -> HeldValues {
        self.described().held_by(object)
    }
}

/// Whether a step is carried out, and if so, whether it counts as an update or as a rollback.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, IntoStaticStr, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "kebab-case")]
pub enum StepAction {
    /// No change; the service stays as it is.
    #[default]
    #[strum(serialize = "no change")]
    None,
    /// A rollback to what the service had before.
    ///
    /// A stored plan may also use this action for a pin edit or a redeploy whose image has run before. Such a step is
    /// treated as an update.
    #[serde(rename = "back")]
    Rollback,
    /// Any edit other than a rollback, such as a new image, a restart, a new number of replicas, or a node's setting.
    #[serde(rename = "new")]
    Update,
    /// The step is not carried out, because an error in the plan blocks the step.
    Blocked,
}

impl StepAction {
    pub fn is_active(self) -> bool {
        matches!(self, Self::Rollback | Self::Update)
    }

    pub fn as_str(self) -> &'static str {
        if self == Self::None { "none" } else { self.label() }
    }

    pub fn label(self) -> &'static str {
        self.into()
    }
}

/// An image reference with its digest, if that is known.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub struct SpecImage {
    /// The reference that is, or will be, in the spec.
    pub image: String,
    /// The image's digest; `None` if only a tag is known.
    pub digest: Option<Digest>,
}

impl SpecImage {
    /// Creates the value from the reference `image`, and extracts the digest if the reference contains a digest.
    pub fn new(image: &str) -> Self {
        Self { image: image.to_owned(), digest: crate::reference::digest_of(image) }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub struct TaskImpact {
    /// The number of tasks that are replaced.
    pub restarts: u64,
    /// The number of tasks that already match the new spec and keep running.
    pub stays: u64,
    /// The number of tasks that are added; since format version 2.
    #[serde(default, skip_serializing_if = "is_default")]
    pub starts: u64,
    /// The number of tasks that stop without being replaced; since format version 2.
    #[serde(default, skip_serializing_if = "is_default")]
    pub ends: u64,
    /// True if Docker may keep some of the tasks that `restarts` counts.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_keep: bool,
}

impl TaskImpact {
    /// Describes the effect in a few words: `1 task restarts, 2 keep running`.
    pub fn describe(self) -> String {
        let Self { restarts, stays, starts, ends, .. } = self;
        if restarts + stays + starts + ends == 0 {
            return "no task is running".to_owned();
        }
        let moves = if restarts + starts + ends == 0 { "no task restarts".to_owned() } else { self.moves() };
        match stays {
            0 => moves,
            1 => format!("{moves}, 1 keeps running"),
            _ => format!("{moves}, {stays} keep running"),
        }
    }

    /// Describes the tasks that restart, start or end, such as `3 tasks restart, 1 starts`.
    pub fn moves(self) -> String {
        let mut parts = Vec::new();
        for (count, verb) in [(self.restarts, "restart"), (self.starts, "start"), (self.ends, "end")] {
            match (count, parts.is_empty()) {
                (0, _) => {}
                (_, true) if self.may_keep => {
                    parts.push(format!("{count} {} may {verb}", if count == 1 { "task" } else { "tasks" }));
                }
                (1, true) => parts.push(format!("1 task {verb}s")),
                (1, false) => parts.push(format!("1 {verb}s")),
                (_, true) => parts.push(format!("{count} tasks {verb}")),
                (_, false) => parts.push(format!("{count} {verb}")),
            }
        }
        parts.join(", ")
    }

    /// Returns the prefix `up to ` if the number of restarts is only an upper bound, and an empty string otherwise.
    pub(crate) fn at_most(self) -> &'static str {
        if self.may_keep { "up to " } else { "" }
    }
}

/// Used with serde's `skip_serializing_if` to omit default values.
pub(super) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// A node that may run a step's tasks.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub struct CandidateNode {
    pub node: String,
    /// The number of the service's tasks on the node now.
    pub tasks: u64,
    /// True if the new image is known to have been on the node. The image is then cached, unless it was pruned.
    pub ran: bool,
    /// When the new image was last known to be on the node; `None` if a task still runs it there, or if the time is
    /// unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Time>,
}
