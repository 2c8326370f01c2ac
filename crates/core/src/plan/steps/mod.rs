//! The steps of a plan. Each kind has its data, its words and its inverse here. The engine has one driver for each.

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
pub mod unknown;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use strum::IntoStaticStr;

use crate::plan::{Direction, GATED_VERSION, ImageStep, NodeStep, ScaleStep, SpecEdit, TAGGED_VERSION, UnknownStep};
use crate::reference::Digest;
use crate::swarm::databases::control_plane::Delegation;
use crate::swarm::databases::patroni::{MemberRule, PlannedRole};
use crate::swarm::{Naming, Node, NodeId, RollbackOrigin, Service, ServiceId, UntouchedHash};
use crate::text::clean;
use crate::time::{SwarmTime, Time};

/// Keys that a newer version wrote and this version does not know; they are kept.
pub type UnknownKeys = Map<String, Value>;

/// One step of a plan: what every row of a plan shows, and the data of its kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    /// The name of the service, or the host name of the node.
    pub name: String,
    /// The shorter name within its group.
    pub member: String,
    /// The hosts that the service's tasks run on, or would run on, joined by commas.
    pub hosts: String,
    /// Whether the step is taken, and in which role.
    pub action: StepAction,
    pub notes: Vec<note::StepNote>,
    /// The numbers of tasks that restart and that keep running.
    pub effect: TaskImpact,
    pub kind: StepKind,
    /// In the order in which they are asked.
    pub gates: Vec<gate::PlannedGate>,
    /// The estimated time until its tasks run; `None` if it is not taken, or an older pinnace planned it.
    pub seconds: Option<u64>,
    /// The part of that in which the engine only watches them.
    pub monitor_seconds: Option<u64>,
    /// The steps of one wave go together, and go back together; `None` if it goes alone.
    pub wave: Option<u32>,
    /// Only a deploy or a hotfix sets it.
    pub expects: expectation::Expectation,
    /// Set if its node has built its image, which gets a tag of pinnace first.
    pub keeps_build: bool,
    pub form: StepForm,
    /// Keys of the stored form that this version does not know.
    pub extra: UnknownKeys,
}

/// What a step does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StepKind {
    /// Gives a service an image or an earlier revision, restarts its tasks, or leaves it as it is.
    Image(ImageStep),
    /// Has pgEdge's control plane give a service an image.
    ControlPlane(DelegatedStep),
    /// Sets the number of replicas of a service.
    Scale(ScaleStep),
    /// Sets the availability, the role or labels of a node, or removes it.
    Node(NodeStep),
    /// Creates or removes something for a stack file.
    Object(object::ObjectStep),
    /// Does what only a newer pinnace knows.
    Unknown(UnknownStep),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DelegatedStep {
    /// Several steps may share it.
    pub request: Box<Delegation>,
    /// What the service is expected to get, and its direct way back.
    pub image: ImageStep,
}

/// How a step is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepForm {
    /// Its kind follows from its keys.
    Untagged,
    /// It names its kind, with a prefix for its gates.
    Tagged,
    /// It names its kind, and lists its gates.
    Gated,
}

impl StepForm {
    pub(super) fn of(format: u32) -> Self {
        match format {
            ..TAGGED_VERSION => Self::Untagged,
            TAGGED_VERSION => Self::Tagged,
            GATED_VERSION.. => Self::Gated,
        }
    }
}

/// What every kind of step says about itself. Views, verbs and the executor's decisions know steps only through this.
trait Describe {
    /// Returns what the step acts on.
    fn target(&self) -> Target<'_>;

    /// Returns the word for a step that is taken: `scale`, `drain`.
    fn label(&self, action: StepAction) -> &'static str;

    /// Returns the value before and after in words; `image` words an image reference.
    fn values(&self, image: &dyn Fn(&str) -> String) -> Values;

    /// Returns how the step is taken back once it is done.
    fn inverse(&self) -> Inverse;

    /// Returns the command that does the same without pinnace.
    fn command(&self, step: &Step) -> String;

    /// Returns the name by which an operator knows the target.
    fn title<'a>(&self, step: &'a Step) -> &'a str {
        &step.name
    }

    /// Describes the effect on tasks in a few words.
    fn effect(&self, step: &Step) -> String {
        step.effect.describe()
    }

    /// Returns the words for its tasks while it is taken in a direction.
    fn task_words(&self, _: Direction) -> TaskWords {
        TaskWords::REPLACED
    }

    /// Returns the services whose tasks the step replaces, stops or starts.
    fn touched(&self) -> Vec<&ServiceId> {
        self.service().map(|service| service.id).into_iter().collect()
    }

    /// Returns what a step on a service knows of it.
    fn service(&self) -> Option<StepService<'_>> {
        None
    }

    /// Returns what the step edits in the spec of its target.
    fn spec(&self) -> Option<SpecChange<'_>> {
        None
    }

    /// Returns which of the step's values its target has now.
    fn held_by(&self, _: EditedObject<'_>) -> HeldValues {
        HeldValues::default()
    }
}

/// What a step acts on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Target<'a> {
    Service(&'a ServiceId),
    Node(&'a NodeId),
    /// Nothing in the swarm.
    Nothing,
}

impl<'a> Target<'a> {
    /// Returns the engine's id of the service or node.
    pub fn id(self) -> Option<&'a str> {
        match self {
            Self::Service(id) => Some(id),
            Self::Node(id) => Some(id),
            Self::Nothing => None,
        }
    }
}

/// The target of a step, as last read.
#[derive(Clone, Copy, Debug)]
pub enum EditedObject<'a> {
    Service(&'a Service),
    Node(&'a Node),
}

impl<'a> EditedObject<'a> {
    /// Returns the hash of the fields of its spec that no step edits.
    pub(crate) fn rest(self) -> &'a UntouchedHash {
        match self {
            Self::Service(service) => &service.rest,
            Self::Node(node) => &node.rest,
        }
    }

    /// Returns the time at which the managers last wrote it, by their clock.
    pub(crate) fn written(self) -> Option<SwarmTime> {
        match self {
            Self::Service(service) => service.updated.map(|at| service.clock_offset.to_swarm(at)),
            Self::Node(node) => node.written.map(|at| node.clock_offset.to_swarm(at)),
        }
    }

    /// Returns its version index.
    pub(crate) fn index(self) -> u64 {
        match self {
            Self::Service(service) => service.index,
            Self::Node(node) => node.index,
        }
    }

    /// Returns whether the engine rolled it back on its own.
    pub fn engine_went_back(self) -> bool {
        matches!(self, Self::Service(service) if service.rollback() == Some(RollbackOrigin::Engine))
    }
}

/// What a step changes, in words.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Values {
    /// The value before: `3 replicas`.
    pub from: String,
    /// The value after: `5 replicas`.
    pub to: String,
}

/// The words that tell the tasks of a running step apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TaskWords {
    /// For the tasks that the step leads to.
    pub target: &'static str,
    pub other: &'static str,
}

impl TaskWords {
    /// The words where new tasks replace old ones.
    pub const REPLACED: Self = Self { target: "new", other: "old" };
}

/// Which of a step's values its target has; a redeploy's target has both.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HeldValues {
    /// Set if it has the value from before the step.
    pub before: bool,
    /// Set if it has the value that the step leads to.
    pub after: bool,
}

/// How a step that is done is taken back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Inverse {
    /// By restoring the values from before it, also automatically when a later step fails.
    Restore,
    /// Not automatically, because it left nothing to restore.
    Needless,
    /// Only on an operator's order, for this reason.
    OnOrder(&'static str),
    /// Never, whether it is done or failed; the other steps go back without it.
    Stays,
    /// Not at all.
    Impossible,
}

/// What a step edits in a spec.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SpecChange<'a> {
    /// The edited fields, with their values before and after.
    pub edits: &'a [SpecEdit],
    /// The hash of all other fields.
    pub rest: &'a UntouchedHash,
}

/// What a step on a service knows of it, whether or not it changes the image.
#[derive(Clone, Copy, Debug)]
pub struct StepService<'a> {
    pub id: &'a ServiceId,
    /// The image before the step.
    pub from: &'a SpecImage,
    /// The image after it.
    pub to: &'a SpecImage,
    /// How the image before had fared when the plan was made.
    pub fared: ImageRecord,
    /// The nodes that new tasks may run on.
    pub lands: &'a [CandidateNode],
}

/// How an image has fared in a service; nothing is set that is not known.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ImageRecord {
    /// Set if it is proven to run there.
    pub ran: bool,
    /// Set if it is known to fail there.
    pub failed: bool,
    /// Set if its tasks were meant to end. Docker soon forgets the run that showed it.
    pub is_job: bool,
}

impl Step {
    /// Creates a step without notes or an effect on tasks.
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
            form: StepForm::Untagged,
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
            StepKind::Unknown(step) => step,
        }
    }

    /// Returns what the step acts on.
    pub fn target(&self) -> Target<'_> {
        self.described().target()
    }

    pub fn is_on(&self, service: &ServiceId) -> bool {
        self.target() == Target::Service(service)
    }

    /// Returns the word for what the step does, or for why it does nothing.
    pub(crate) fn label(&self) -> &'static str {
        if self.action.is_active() { self.described().label(self.action) } else { self.action.label() }
    }

    /// Returns the value before and after in words; `image` words an image reference.
    pub fn values(&self, image: impl Fn(&str) -> String) -> Values {
        self.described().values(&image)
    }

    /// Returns the value before and after in words, unless it is an image: those have a layout of their own.
    pub fn plain_values(&self) -> Option<Values> {
        self.image().is_none().then(|| self.values(clean))
    }

    /// Returns how the step is taken back once it is done.
    pub fn inverse(&self) -> Inverse {
        match self.described().inverse() {
            // The old job would run against what the new one has done.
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

    /// Returns whether the control plane is to write into its spec what the service runs already.
    pub(crate) fn only_edits_database_spec(&self) -> bool {
        self.via().is_some() && self.image().is_some_and(ImageStep::keeps_image)
    }

    /// Returns the request to the control plane that carries the step out.
    pub fn via(&self) -> Option<&Delegation> {
        if let StepKind::ControlPlane(step) = &self.kind { Some(&step.request) } else { None }
    }

    /// Returns whether the control plane's spec gets the image that the service has already, so that it likely keeps running.
    pub(crate) fn only_corrects_spec(&self) -> bool {
        self.via().is_some() && self.effect.may_keep
    }

    /// Returns the rule for the member of a Patroni cluster that the step restarts.
    pub fn member_rule(&self) -> Option<&MemberRule> {
        self.image().and(self.members().next())
    }

    /// Returns the role that this member had when the plan was made.
    pub fn role(&self) -> Option<PlannedRole> {
        Some(self.member_rule()?.role)
    }

    /// Describes a request that the step before does not share, and the step's gates, a line each.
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

    /// Returns the command that does the same without pinnace.
    pub fn command(&self) -> String {
        let mut lines: Vec<String> = self.prelude(None).iter().map(|line| format!("# {line}")).collect();
        if self.via().is_none() {
            lines.push(self.described().command(self));
        }
        lines.join("\n")
    }

    /// Returns the name by which an operator knows the target.
    pub fn title(&self) -> &str {
        self.described().title(self)
    }

    /// Describes the effect on tasks in a few words; empty if the step changes nothing.
    pub fn describe_effect(&self) -> String {
        if self.action == StepAction::None { String::new() } else { self.described().effect(self) }
    }

    /// Returns the words for its tasks while it is taken in a direction.
    pub fn task_words(&self, direction: Direction) -> TaskWords {
        self.described().task_words(direction)
    }

    /// Returns the nodes that new tasks may run on, if that is worth saying. That a new image never ran is expected; of an image
    /// without its registry, a finding says it already.
    pub fn notable_lands(&self) -> Option<&[CandidateNode]> {
        let lands = self.service()?.lands;
        let is_news = lands.iter().any(|land| land.ran) || self.action == StepAction::Rollback;
        (is_news && !lands.is_empty() && self.image().is_none_or(|image| image.unchecked.is_none())).then_some(lands)
    }

    /// Returns the member's name, with the host if only that tells the instances of a member apart. A new task of any other
    /// service can run elsewhere.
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

    /// Returns what a step on a service knows of it.
    pub fn service(&self) -> Option<StepService<'_>> {
        self.described().service()
    }

    /// Returns what the step edits in the spec of its target.
    pub fn spec(&self) -> Option<SpecChange<'_>> {
        self.described().spec()
    }

    /// Returns the edited fields of the target's spec.
    pub fn edits(&self) -> &[SpecEdit] {
        self.spec().map_or(&[], |spec| spec.edits)
    }

    /// Returns which of the step's values its target has now.
    pub(crate) fn held_by(&self, object: EditedObject<'_>) -> HeldValues {
        self.described().held_by(object)
    }
}

/// Whether a step is taken, and in which role.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, IntoStaticStr)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "kebab-case")]
pub enum StepAction {
    /// No change; the service stays as it is.
    #[default]
    #[strum(serialize = "no change")]
    None,
    /// A rollback to what the service had before. Stored edits of pins and redeploys can have it too, for an image that ran
    /// before: they are updates.
    #[serde(rename = "back")]
    Rollback,
    /// Any other edit: another image, a restart, a number of replicas, a node's setting.
    #[serde(rename = "new")]
    Update,
    /// A change that an error prevents.
    Blocked,
}

impl StepAction {
    /// Returns whether the action posts an update of the service.
    pub fn is_active(self) -> bool {
        matches!(self, Self::Rollback | Self::Update)
    }

    /// Returns the action's word in JSON.
    pub fn as_str(self) -> &'static str {
        if self == Self::None { "none" } else { self.label() }
    }

    /// Returns the action's label for display.
    pub fn label(self) -> &'static str {
        self.into()
    }
}

/// An image reference with its digest, if that is known.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct SpecImage {
    /// The reference that is, or will be, in the spec.
    pub image: String,
    /// The image's digest; `None` if only a tag is known.
    pub digest: Option<Digest>,
}

impl SpecImage {
    /// Creates the pair from a reference, with the digest that the reference contains, if any.
    pub fn new(image: &str) -> Self {
        Self { image: image.to_owned(), digest: crate::reference::digest_of(image) }
    }
}

/// The effect of a step on the tasks of its service.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct TaskImpact {
    /// The number of tasks that are replaced.
    pub restarts: u64,
    /// The number of tasks that already match the target and keep running.
    pub stays: u64,
    /// The number of tasks that are added; since format version 2.
    #[serde(default, skip_serializing_if = "is_default")]
    pub starts: u64,
    /// The number of tasks that end without a successor; since format version 2.
    #[serde(default, skip_serializing_if = "is_default")]
    pub ends: u64,
    /// Set if the engine may keep some of the tasks that are counted as replaced.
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

    /// Describes only the tasks that do not stay: `3 tasks restart, 1 starts`.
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

    /// Returns the words before the number of tasks that restart.
    pub(crate) fn at_most(self) -> &'static str {
        if self.may_keep { "up to " } else { "" }
    }
}

/// Tells serde which values to leave out.
pub(super) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// A node that may run a step's tasks.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct CandidateNode {
    /// The node's host name.
    pub node: String,
    /// The number of the service's tasks on the node now.
    pub tasks: u64,
    /// Set when the new image is known to have been on the node: it is then cached, unless pruned.
    pub ran: bool,
    /// The time when it was last known to be there; absent if a task runs it there now, or if the time is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Time>,
}
