//! Defines [`Plan`], which is stored in the journal, saved in files and printed as JSON.
//!
//! Start at the fields of [`Plan`]. Its methods answer questions about the plan as a whole, and [`identity`] computes
//! its id.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::{ImageStep, Inverse, Step, StepAction, Target, VERSION, stored};
use crate::finding::{Code, Finding, Guess, Severity};
use crate::pins;
use crate::swarm::{ChangeId, GroupKey, Naming, Service, ServiceId, SpecCopy};
use crate::text::clean;
use crate::text::hash::{hex, sorted_hash};
use crate::time::Time;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "kebab-case")]
pub enum PlanKind {
    /// An edit of the pins, which list the images that a group should run. Deploys and hotfixes have this kind too (see
    /// `Plan::deploy`).
    Pin,
    /// A rollback. If the rollback fails, it is undone only for services whose tasks were staying up before it.
    #[serde(rename = "back")]
    Rollback,
    /// A restart of tasks, with the same image or with the image that the tag currently points to.
    Redeploy,
    /// A change of the number of replicas.
    Scale,
    /// An edit of the availability, role or labels of nodes.
    #[serde(rename = "node")]
    #[strum(serialize = "node")]
    Nodes,
    /// A record of deploys that other tools made. Such a plan is never applied.
    #[serde(rename = "seen")]
    #[strum(serialize = "external")]
    ExternalDeploy,
}

impl PlanKind {
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// A complete description of a change. The executor makes no decision that is not in the plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Plan {
    /// The format version in which the plan was first stored.
    pub v: u32,
    /// A hash of everything that determines what the plan does. Equal inputs give an equal id.
    pub id: String,
    /// The time of planning; not part of the id.
    pub created: Time,
    /// Docker's id of the swarm that the plan was made for.
    #[serde(default)]
    pub swarm: String,
    pub group: GroupKey,
    /// The number of the group's newest change at the time of planning: the new change will be number
    /// `parent + 1`.
    pub parent: u64,
    pub kind: PlanKind,
    /// The Docker API version with which the specs were read.
    #[serde(default)]
    pub api: String,
    /// The group's pins (a TOML document that lists the images to run) at the time of planning. `None` if the group
    /// never had pins.
    #[serde(default)]
    pub pins_before: Option<String>,
    /// The group's pins, as TOML text, after the change.
    #[serde(default)]
    pub pins_after: Option<String>,
    /// The steps, in the order in which they are applied.
    #[serde(rename = "units")]
    pub steps: Vec<Step>,
    /// Images and revisions that were redeployed after a rollback, and that the plan accepts as intended.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub accepts: Vec<Acceptance>,
    /// An earlier change of the group whose rollout is paused after its canary tasks. This plan ends that change first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ends_hold: Option<super::EndedHold>,
    /// Other unfinished changes that affect the same tasks as this plan. The plan has a warning about them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub concurrent: Vec<ChangeId>,
    /// The source of a deploy or hotfix; `None` for other plans. A deploy has the kind `Pin`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deploy: Option<super::DeploySource>,
    /// True if the plan is one of the updates that `pinnace refresh` applies. Such an update is also rolled back if the
    /// service logs errors, or if the update is stuck and nobody can be asked.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub refresh: bool,
    /// When the run of `pinnace refresh` that includes this plan was planned. All plans of one run share this time,
    /// which is not part of the plan's id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refresh_began: Option<Time>,
    /// The updates of the same refresh that follow this plan. Only the change's ticket stores them.
    #[serde(skip)]
    pub refresh_waiting: WaitingUpdates,
    /// Which services were failing, and which were staying up, when the plan was made. Not part of the plan's id.
    #[serde(default, skip_serializing_if = "ServicesBefore::is_empty")]
    pub before: ServicesBefore,
    pub findings: Vec<Finding>,
}

/// How many updates of a refresh are still to come.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WaitingUpdates {
    pub all: usize,
    /// How many of them have the same image as the current update, and are therefore skipped if that update fails.
    pub with_same_image: usize,
}

/// The health of services before a change. After the last step, pinnace compares with this baseline to see whether any
/// service is worse off. The plan stores the baseline because Docker soon removes the old tasks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ServicesBefore {
    /// The names of the watched services whose tasks were failing.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub failing: BTreeSet<String>,
    /// For a rollback, the names of the services whose tasks were staying up beforehand.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub serving: BTreeSet<String>,
    /// For a rollback, the names of the services that had logged errors or refused requests ever since their deploy.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub with_errors: BTreeSet<String>,
}

impl ServicesBefore {
    fn is_empty(&self) -> bool {
        self.failing.is_empty() && self.serving.is_empty() && self.with_errors.is_empty()
    }
}

/// The operator's decision to keep a version (an image or revision) that another tool deployed again after pinnace had
/// rolled it back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Acceptance {
    pub service: ServiceId,
    pub name: String,
    /// The earlier rollback that this acceptance overrules.
    pub rollback: ChangeId,
    /// The accepted image, if the rolled-back image was deployed again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub image: Option<String>,
    /// The accepted revision, if rolled-back settings other than the image were deployed again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<SpecCopy>,
}

/// An image step together with its index in the plan.
#[derive(Clone, Copy, Debug)]
pub struct PlacedImageStep<'a> {
    pub at: usize,
    pub step: &'a Step,
    pub image: &'a ImageStep,
}

impl Plan {
    pub(crate) fn empty(group: GroupKey, kind: PlanKind, created: Time) -> Self {
        Self {
            v: VERSION,
            id: String::new(),
            created,
            swarm: String::new(),
            group,
            parent: 0,
            kind,
            api: String::new(),
            pins_before: None,
            pins_after: None,
            steps: Vec::new(),
            accepts: Vec::new(),
            ends_hold: None,
            concurrent: Vec::new(),
            deploy: None,
            refresh: false,
            refresh_began: None,
            refresh_waiting: WaitingUpdates::default(),
            before: ServicesBefore::default(),
            findings: Vec::new(),
        }
    }

    /// True if applying the plan would have no effect. The plan edits neither a service nor the pins, accepts no
    /// redeployed version, and ends no paused canary rollout.
    pub fn has_nothing_to_do(&self) -> bool {
        self.steps.iter().all(|step| step.action == StepAction::None)
            && !self.changes_pins()
            && self.accepts.is_empty()
            && self.ends_hold.is_none()
    }

    /// True if the pins mean something different after the plan. Edits of the document's layout do not count.
    pub fn changes_pins(&self) -> bool {
        let read = |text: &Option<String>| text.as_deref().map_or_default(pins::read);
        !read(&self.pins_before).means_as(&read(&self.pins_after))
    }

    /// True if the journal must record which steps caused a failure, because several steps may run at once.
    pub fn names_culprits(&self) -> bool {
        self.deploy.is_some() || self.steps.iter().any(|step| step.wave.is_some())
    }

    pub(crate) fn changes_services(&self) -> bool {
        self.active().any(|(_, step)| step.changes_service())
    }

    /// Returns the steps that are carried out, with their index in the plan. Unchanged and blocked steps are skipped.
    pub fn active(&self) -> impl Iterator<Item = (usize, &Step)> {
        self.steps.iter().enumerate().filter(|(_, step)| step.action.is_active())
    }

    /// Describes what happens before the step with index `at`, such as its checks, with one line for each.
    pub fn prelude(&self, at: usize) -> Vec<String> {
        self.steps[at].prelude(self.steps[..at].last())
    }

    pub(crate) fn finds(&self, code: Code, service: &str) -> bool {
        self.findings.iter().any(|finding| finding.is(code) && finding.services.iter().any(|name| name == service))
    }

    /// True if the service that `step` updates was already failing before a pin edit, deploy or hotfix. Always false
    /// for other kinds of plan.
    ///
    /// Also false for a member of a database cluster, because a member has to work before its rollback counts as
    /// complete.
    pub fn was_failing(&self, step: &Step) -> bool {
        let failed = step.image().is_some_and(|image| image.track_record.failed)
            || step.rewrite().is_some_and(|rewrite| rewrite.origin_worked == Some(false))
            || self.finds(Code::AlreadyFailing, &step.name);
        failed && self.kind == PlanKind::Pin && !step.is_member()
    }

    /// True if the plan rolls `service` back only because it was deployed together with a failing service.
    pub(crate) fn takes_along(&self, service: &Service) -> bool {
        let mut failing = self.active().map(|(_, step)| step).filter(|step| step.expects.was_failing).peekable();
        let is_for_others = self.restored_release().is_some()
            && failing.peek().is_some()
            && failing.all(|step| step.name != service.name);
        is_for_others || self.finds(Code::SameDeploy, &service.name)
    }

    /// True if the plan is a rollback, but found no good version to restore for a service that is down.
    pub fn has_dead_end(&self) -> bool {
        self.dead_ends().next().is_some()
    }

    /// True if the plan does nothing for a broken service: a rollback has no step for a service that is down, or a
    /// deploy changes nothing in a service that never worked.
    pub fn leaves_service_down(&self) -> bool {
        self.deploy.as_ref().is_some_and(|source| !source.failing.is_empty())
            || self.dead_ends().any(|name| self.active().all(|(_, step)| step.name != *name))
    }

    fn dead_ends(&self) -> impl Iterator<Item = &String> {
        let found = self.findings.iter().filter(|finding| {
            self.kind == PlanKind::Rollback && (finding.is(Code::NoWayBack) || finding.is(Code::NothingToDo))
        });
        found.flat_map(|finding| &finding.services)
    }

    pub fn count(&self, severity: Severity) -> usize {
        self.findings.iter().filter(|finding| finding.severity == severity).count()
    }

    /// True if pgEdge's control plane carries out the plan's steps.
    pub fn is_delegated(&self) -> bool {
        self.steps.iter().any(|step| step.via().is_some())
    }

    /// True if the plan itself is a rollback, of specs or of replica counts. If such a plan fails, it is undone only
    /// for services that were serving before.
    pub fn is_rollback(&self) -> bool {
        let goes_back = || self.active().all(|(_, step)| step.action == StepAction::Rollback);
        self.kind == PlanKind::Rollback || (self.kind == PlanKind::Scale && goes_back())
    }

    /// True if the plan is a rollback, or restores a release (a snapshot of a group's specs). The latter is planned as
    /// a deploy, so `is_rollback` does not cover it.
    pub fn goes_back(&self) -> bool {
        self.is_rollback() || self.restored_release().is_some()
    }

    /// Returns the finding that announces that the plan turns releases on, if it does.
    pub fn starts_releases(&self) -> Option<&Finding> {
        self.findings.iter().find(|finding| finding.is(Code::ReleasesOn))
    }

    /// Returns the name under which `service` is shown next to this plan, whether or not the service has a step.
    pub fn name_service(&self, service: &str, naming: Naming) -> String {
        if let Some(step) = self.steps.iter().find(|step| step.name == service) {
            return step.named(naming);
        }
        let member = service.strip_prefix(&self.group.name).and_then(|rest| rest.strip_prefix('_'));
        clean(member.filter(|_| naming == Naming::Short).unwrap_or(service))
    }

    /// True if the plan brings new images or settings, so that a failure is rolled back automatically.
    pub fn is_update(&self) -> bool {
        self.kind == PlanKind::Pin && !self.goes_back()
    }

    /// Returns all image steps, including those that change nothing.
    pub fn image_steps(&self) -> impl Iterator<Item = PlacedImageStep<'_>> {
        self.steps.iter().enumerate().filter_map(|(at, step)| Some(PlacedImageStep { at, step, image: step.image()? }))
    }

    /// Returns the image steps that are carried out, skipping unchanged and blocked steps.
    pub fn image_updates(&self) -> impl Iterator<Item = PlacedImageStep<'_>> {
        self.image_steps().filter(|placed| placed.step.action.is_active())
    }

    /// Returns the image step for `service`, even if the step changes nothing.
    pub(crate) fn image_step(&self, service: &ServiceId) -> Option<PlacedImageStep<'_>> {
        self.image_steps().find(|placed| placed.image.service == *service)
    }

    pub(crate) fn image_update(&self, service: &ServiceId) -> Option<PlacedImageStep<'_>> {
        self.image_updates().find(|placed| placed.image.service == *service)
    }

    /// Returns the word for a step's action, such as `update` or `scale`.
    pub fn action_label(&self, step: &Step) -> &'static str {
        self.label_by_kind(step).unwrap_or(step.label())
    }

    /// Returns the word for a step's action, unless the action is an ordinary update, rollback or restart.
    pub fn special_action_label(&self, step: &Step) -> Option<&'static str> {
        step.special_label().filter(|_| self.label_by_kind(step).is_none())
    }

    /// Returns a label that replaces the step's usual action label in this kind of plan, or `None` to keep the usual
    /// label. A redeploy shows `restart`, and an edit of the pins shows `update` instead of `rollback`.
    fn label_by_kind(&self, step: &Step) -> Option<&'static str> {
        match (self.kind, step.action) {
            (PlanKind::Redeploy, StepAction::Rollback | StepAction::Update) if step.image().is_some() => {
                Some("restart")
            }
            (PlanKind::Pin, StepAction::Rollback) => Some(StepAction::Update.label()),
            _ => None,
        }
    }

    /// Returns the words that precede the new image in a summary, such as `rollback to `. Empty for an edit of pins.
    pub(crate) fn image_verb(&self) -> &'static str {
        let has = |is: fn(&Step) -> bool| self.active().any(|(_, step)| is(step));
        match self.kind {
            PlanKind::Rollback if has(Step::undoes_rollback) => "undo rollback, to ",
            PlanKind::Rollback if has(|step| step.action == StepAction::Rollback) => "rollback to ",
            PlanKind::Rollback => "update to ",
            PlanKind::Redeploy => "restart ",
            PlanKind::Pin | PlanKind::ExternalDeploy | PlanKind::Scale | PlanKind::Nodes => "",
        }
    }

    /// True if a step can never be undone, such as the removal of a node.
    pub fn is_irreversible(&self) -> bool {
        self.steps.iter().any(|step| step.inverse() == Inverse::Impossible)
    }

    /// True if this plan exactly undoes `other`, by restoring every field that `other` edited.
    pub fn takes_back(&self, other: &Self) -> bool {
        let turned = other.net_edits().into_iter().map(|(key, [before, after])| (key, [after, before])).collect();
        !self.steps.is_empty() && self.net_edits() == turned
    }

    /// Returns the values of each edited field before and after the whole plan.
    fn net_edits(&self) -> BTreeMap<(Target<'_>, &str), [Option<&Value>; 2]> {
        let mut values = BTreeMap::new();
        for (step, edit) in self.active().flat_map(|(_, step)| step.edits().iter().map(move |edit| (step, edit))) {
            values.entry((step.target(), edit.path.as_str())).or_insert([edit.before.as_ref(), None])[1] =
                edit.after.as_ref();
        }
        values
    }

    /// True if the plan is a rollback without warnings or errors. On a protected cluster, the operator can apply such a
    /// plan without typing the cluster's name or giving a reason.
    ///
    /// Undoing a rollback does not count, because that would bring back a version that an operator removed.
    pub(crate) fn returns_to_what_ran(&self) -> bool {
        self.kind == PlanKind::Rollback
            && !self.active().any(|(_, step)| step.undoes_rollback())
            && self.findings.iter().all(|finding| finding.severity == Severity::Info)
    }

    /// Returns the rollback steps whose target image no registry could verify.
    pub fn unchecked(&self) -> impl Iterator<Item = &ImageStep> {
        self.image_updates().map(|placed| placed.image).filter(|image| image.unchecked.is_some())
    }

    /// Counts the warnings that the operator must acknowledge. Warnings about images that no registry could verify, and
    /// errors overridden with `--allow`, are not counted, because they are acknowledged separately.
    pub fn warnings(&self) -> usize {
        self.to_acknowledge().count()
    }

    pub(crate) fn to_acknowledge(&self) -> impl Iterator<Item = &Finding> {
        self.findings.iter().filter(|finding| {
            finding.severity == Severity::Warning && !finding.is(Code::NotVerified) && finding.guess.is_none()
        })
    }

    pub(crate) fn guesses(&self, state: Guess) -> BTreeSet<&str> {
        let found = self.findings.iter().filter(|finding| finding.guess == Some(state));
        found.map(|finding| finding.code.as_str()).collect()
    }

    /// True if the operator has overridden the error `code` for `service`.
    pub fn allows(&self, code: Code, service: &str) -> bool {
        self.finds(code, service) && self.guesses(Guess::Allowed).contains(code.name())
    }

    /// Returns the reason to record for the change: the overridden errors, followed by the operator's `own` text.
    pub fn reason(&self, own: &str) -> String {
        let allowed: Vec<&str> = self.guesses(Guess::Allowed).into_iter().collect();
        match (allowed.join(", "), own) {
            (allowed, own) if allowed.is_empty() => own.to_owned(),
            (allowed, "") => format!("allowed {allowed}"),
            (allowed, own) => format!("allowed {allowed}; {own}"),
        }
    }
}

/// Computes the plan's id: the first 12 hexadecimal digits of a SHA-256 of everything that determines what the plan
/// does. Values that only change with time are left out.
pub fn identity(plan: &Plan) -> String {
    let steps: Vec<Value> = plan.steps.iter().map(stored::identity).collect();
    let all = serde_json::json!([plan.group, plan.parent, plan.kind, plan.pins_before, plan.pins_after, steps]);
    // Later fields are hashed only when set, so that a saved plan keeps the id that an older pinnace gave it.
    let all = if plan.accepts.is_empty() { all } else { serde_json::json!([all, plan.accepts]) };
    let all = plan.ends_hold.as_ref().map_or_else(|| all.clone(), |hold| serde_json::json!([all, hold]));
    let all = if plan.refresh { serde_json::json!([all, "refresh"]) } else { all };
    hex(&Sha256::digest(sorted_hash(&all).as_bytes()))[..12].to_owned()
}
