//! The decision whether pinnace may write to a cluster: read-only mode, protection, acknowledgements and staleness.
//!
//! Verbs and the console both ask here, and only turn the answer into their own hint or question. The executor takes nothing
//! but [`Admitted`], which no other module can make, so a new front end cannot forget a guard.

mod acknowledgement;

pub use acknowledgement::Acknowledgement;

use crate::change::{OperatorCommand, Progress};
use crate::finding::{Code, Severity};
use crate::plan::{ImageStep, ObjectStep, Plan, StepAction};
use crate::planner::{PlanDraft, moved};
use crate::settings::{ConfigWarning, Settings, WriteProtection};
use crate::swarm::ChangeId;
use crate::text::{clean, plural};
use crate::world::World;

/// A change that the operator wants to make.
#[derive(Clone, Copy, Debug)]
pub enum Request<'a> {
    /// A new change.
    Apply {
        /// The plan that the operator saw.
        draft: &'a PlanDraft,
        /// How it compares with the same plan made again.
        freshness: &'a Freshness,
    },
    /// The takeover of an unfinished change.
    TakeOver {
        change: &'a ChangeId,
        plan: &'a Plan,
        /// How far it got.
        progress: &'a Progress,
        /// What to do with it.
        order: OperatorCommand,
    },
}

/// How a plan compares with the live swarm.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Freshness {
    /// The plan is not complete yet.
    Incomplete,
    /// The plan is complete and up to date.
    UpToDate,
    /// The plan may be stale; the facts for the comparison are being loaded.
    Checking,
    /// The plan is stale; the text says what changed, in one clause.
    Stale(String),
}

impl Freshness {
    /// Compares the complete plan that would be applied with the same plan made again. If a registry no longer verifies an image,
    /// the plan would do the same, but it is stale all the same: it does not ask for the consent that it needs now.
    pub fn of(shown: &Plan, again: &PlanDraft, world: &World) -> Self {
        let is_new = |step: &&ImageStep| !shown.unchecked().any(|known| known.service == step.service);
        let unverified = || again.plan.unchecked().find(is_new)?.unchecked.as_deref().map(clean);
        let has_other_image = shown.image_updates().any(|placed| {
            world.services.get(&placed.image.service).is_some_and(|service| service.image() != placed.image.from.image)
        });
        match moved(shown, &again.plan, world) {
            None => unverified().map_or(Self::UpToDate, Self::Stale),
            Some(moved) if again.wants.is_empty() || has_other_image => Self::Stale(moved),
            Some(_) => Self::Checking,
        }
    }
}

/// What the flags and the configuration say about writes to one cluster.
#[derive(Clone, Copy, Debug)]
pub struct Guard<'a> {
    /// The configuration, which may forbid writes to all clusters.
    pub settings: &'a Settings,
    /// The name that the operator has to give if the cluster is protected.
    pub cluster: &'a str,
    /// The strictest protection that its swarm has under any address.
    pub protection: WriteProtection,
}

/// What the operator has said so far, by flags or by keys.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Consent {
    /// Set when all warnings were acknowledged.
    pub warnings: bool,
    pub acknowledged: Vec<Acknowledgement>,
    /// Set when rollbacks to images that no registry confirms were accepted.
    pub unverified: bool,
    /// Set when the other steps may be applied although errors block some.
    pub partial: bool,
    /// The name that the operator gave for the cluster.
    pub cluster: Option<String>,
    /// The reason for the change; may be empty.
    pub reason: String,
}

/// One thing that stands in the way of a write. Several are listed in this order.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Need {
    /// A mistake in the configuration leaves its guards in doubt.
    #[error("read-only, because of an error in line {} of the configuration", .0.line)]
    Locked(ConfigWarning),
    /// Nothing may be written to the cluster.
    #[error("this cluster is set to read-only")]
    ReadOnly,
    /// The plan waits for facts.
    #[error("the plan is still incomplete")]
    Incomplete,
    /// The plan may be stale, and the facts that tell are being looked up.
    #[error("something changed, so the plan is being checked again")]
    Checking,
    /// The plan is stale; the text says what changed.
    #[error("the plan is stale: {0}; plan again first")]
    Stale(String),
    /// The cluster of this name is protected, and the operator has not given its name.
    #[error("cluster {0} is protected")]
    ClusterName(String),
    /// The cluster of this name is protected, and the change has no reason.
    #[error("cluster {0} is protected, and a change needs a reason")]
    Reason(String),
    /// Errors block some steps, and the operator has not agreed to apply the others.
    #[error("errors block {blocked} {} of {all}", plural(*.blocked, "step"))]
    Partial {
        /// The number of blocked steps.
        blocked: usize,
        /// The number of steps that are blocked or would be applied.
        all: usize,
    },
    /// This many queries of the planner are not answered.
    #[error("waiting for {0} {noun}", noun = plural(*.0, "lookup"))]
    Lookups(usize),
    /// The plan changes nothing.
    #[error("nothing to do")]
    NothingToDo,
    /// No step is left that could be applied.
    #[error("the plan has an error, so nothing was changed")]
    AllBlocked,
    /// An error is about the plan as a whole.
    #[error("an error blocks the plan")]
    PlanBlocked,
    /// This many steps have an image that no registry confirms.
    #[error("accept the unverified {images} of {0} {units} first", images = plural(*.0, "image"), units = plural(*.0, "service"))]
    Unverified(usize),
    /// This many warnings are not acknowledged.
    #[error("acknowledge {0} {noun} first", noun = plural(*.0, "warning"))]
    Warnings(usize),
    /// A rollback would start an older server on data that a newer one has written. It is acknowledged like a warning.
    #[error("the newer version of {service} has already run, and {older} may not be able to read its data")]
    DataChanged {
        /// The name of the service.
        service: String,
        /// The image that it would go back to, for display.
        older: String,
    },
}

impl Need {
    /// Returns whether a console asks for this once the operator has pressed the key. The other needs make the key unavailable.
    pub fn is_question(&self) -> bool {
        matches!(self, Self::ClusterName(_) | Self::Reason(_) | Self::Partial { .. } | Self::DataChanged { .. })
    }
}

/// A change that may be made.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Admitted {
    plan: Box<Plan>,
    takeover: Option<Takeover>,
    reason: String,
}

/// An unfinished change, and what to do with it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Takeover {
    pub change: ChangeId,
    pub order: OperatorCommand,
    /// Set if the operator accepts a cost that shows only while the order is carried out.
    pub is_acknowledged: bool,
}

impl Admitted {
    pub fn plan(&self) -> &Plan {
        &self.plan
    }

    /// Returns the change that is taken over; `None` for a new change.
    pub fn takeover(&self) -> Option<&Takeover> {
        self.takeover.as_ref()
    }

    /// Returns the operator's reason, for the journal; may be empty.
    pub fn reason(&self) -> &str {
        &self.reason
    }
}

/// Admits a change.
///
/// # Errors
/// Everything that stands in its way, at least one thing. A verb prints the first; a console asks for one after another.
pub fn admit(request: Request<'_>, guard: Guard<'_>, consent: &Consent) -> Result<Admitted, Vec<Need>> {
    let needs = request.needs(guard, consent);
    if !needs.is_empty() {
        return Err(needs);
    }
    let (plan, takeover) = match request {
        Request::Apply { draft, .. } => (&draft.plan, None),
        Request::TakeOver { change, plan, order, .. } => {
            (plan, Some(Takeover { change: change.to_owned(), order, is_acknowledged: consent.warnings }))
        }
    };
    Ok(Admitted { plan: Box::new(plan.clone()), takeover, reason: consent.reason.clone() })
}

impl Request<'_> {
    /// Returns what [`admit`] would refuse the change for, without copying its plan: a console asks this for each frame.
    pub fn needs(self, guard: Guard<'_>, consent: &Consent) -> Vec<Need> {
        let mut needs = Vec::from_iter(guard.read_only());
        match self {
            Self::Apply { draft, freshness } => {
                needs.extend(match freshness {
                    Freshness::UpToDate => None,
                    Freshness::Incomplete => Some(Need::Incomplete),
                    Freshness::Checking => Some(Need::Checking),
                    Freshness::Stale(moved) => Some(Need::Stale(moved.clone())),
                });
                needs.extend(guard.questions(consent).filter(|_| !draft.plan.returns_to_what_ran()));
                needs.extend(plan_needs(draft, consent));
            }
            Self::TakeOver { plan, progress, order, .. } => {
                needs.extend(guard.questions(consent).filter(|_| !order.returns_to_what_ran(plan)));
                if order == OperatorCommand::RollBack && !consent.warnings {
                    let mut steps = progress.with_changed_data(plan);
                    let code = Code::OneWayUpdate.name();
                    steps
                        .retain(|step| !consent.acknowledged.iter().any(|given| given.accepts(plan, code, &step.name)));
                    needs.extend(steps.first().map(|step| Need::DataChanged {
                        service: step.name.clone(),
                        older: step.values(crate::reference::image_at).from,
                    }));
                }
            }
        }
        needs
    }
}

/// Returns what a plan needs by itself, on whichever cluster.
pub fn plan_needs(draft: &PlanDraft, consent: &Consent) -> Vec<Need> {
    let plan = &draft.plan;
    // The networks of a release are no part that is worth restoring alone.
    let only_prepares = plan.restored_release().is_some()
        && plan.active().all(|(_, step)| matches!(step.object(), Some(ObjectStep::Create { .. })));
    let active = if only_prepares { 0 } else { plan.active().filter(|(_, step)| !step.writes_nothing()).count() };
    let blocked = plan.steps.iter().filter(|step| step.action == StepAction::Blocked && !step.writes_nothing()).count();
    let is_blocked =
        plan.findings.iter().any(|finding| finding.severity == Severity::Error && finding.services.is_empty());
    let unverified = plan.unchecked().count();
    let warnings = acknowledgement::open_warnings(plan, &consent.acknowledged);
    let needs = [
        (blocked > 0 && active > 0 && !consent.partial).then_some(Need::Partial { blocked, all: blocked + active }),
        (!draft.wants.is_empty()).then_some(Need::Lookups(draft.wants.len())),
        (plan.has_nothing_to_do() && !(is_blocked && plan.deploy.is_some())).then_some(Need::NothingToDo),
        (blocked > 0 && active == 0).then_some(Need::AllBlocked),
        is_blocked.then_some(Need::PlanBlocked),
        (unverified > 0 && !consent.unverified).then_some(Need::Unverified(unverified)),
        (warnings > 0 && !consent.warnings).then_some(Need::Warnings(warnings)),
    ];
    needs.into_iter().flatten().collect()
}

impl Guard<'_> {
    /// Returns why nothing may be written at all, not even a file on this machine.
    pub fn read_only(self) -> Option<Need> {
        let is_read_only = self.settings.read_only || self.protection == WriteProtection::ReadOnly;
        self.settings.locked_by.clone().map(Need::Locked).or(is_read_only.then_some(Need::ReadOnly))
    }

    /// Returns what a write to the journal needs that is no change, such as a repair or the record of an external deploy. It has
    /// no place for a reason.
    pub fn journal_need(self, named: Option<&str>) -> Option<Need> {
        self.read_only().or_else(|| self.name(named))
    }

    /// Returns what a protected cluster still asks of a change. A change that returns to what ran is asked nothing, because it is
    /// made during an incident.
    fn questions(self, consent: &Consent) -> impl Iterator<Item = Need> {
        let lacks_reason = self.protection == WriteProtection::Protected && consent.reason.trim().is_empty();
        self.name(consent.cluster.as_deref())
            .into_iter()
            .chain(lacks_reason.then(|| Need::Reason(self.cluster.to_owned())))
    }

    fn name(self, named: Option<&str>) -> Option<Need> {
        (self.protection == WriteProtection::Protected && named != Some(self.cluster))
            .then(|| Need::ClusterName(self.cluster.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::plan::StepState;

    /// Returns a plan with a unit for each action, all of which change their data.
    fn plan(actions: &[&str]) -> Plan {
        let image = json!({"image": "pg:16", "digest": null});
        let unit = |action| {
            json!({"service": "db", "service_id": "db", "member": "", "node": "", "action": action, "from": image, "to": image,
                "reasons": [], "rest": "", "changes_data": true})
        };
        let units: Vec<_> = actions.iter().map(unit).collect();
        let plan = json!({"v": 1, "id": "", "created": "", "group": "stack/s", "parent": 0, "kind": "pin", "units": units,
            "findings": []});
        serde_json::from_value(plan).unwrap()
    }

    fn needs(request: Request<'_>, protection: WriteProtection, consent: &Consent) -> Vec<String> {
        let guard = Guard { settings: &Settings::default(), cluster: "prod", protection };
        admit(request, guard, consent).err().into_iter().flatten().map(|need| need.to_string()).collect()
    }

    #[test]
    fn all_needs_are_listed_in_order_and_consent_does_not_make_a_plan_fresh() {
        let draft = &PlanDraft { plan: plan(&["new", "blocked"]), wants: [].into() };
        let request = Request::Apply { draft, freshness: &Freshness::Stale("db is gone".into()) };
        let expected = [
            "the plan is stale: db is gone; plan again first",
            "cluster prod is protected",
            "cluster prod is protected, and a change needs a reason",
            "errors block 1 step of 2",
        ];
        let blank = Consent { reason: " ".into(), ..Consent::default() };
        assert_eq!(needs(request, WriteProtection::Protected, &blank), expected);
        let all = Consent {
            acknowledged: Vec::new(),
            warnings: true,
            unverified: true,
            partial: true,
            cluster: Some("prod".into()),
            reason: "CVE".into(),
        };
        assert_eq!(needs(request, WriteProtection::Protected, &all), expected[..1]);
    }

    #[test]
    fn a_takeover_rolls_a_server_back_onto_newer_data_only_with_an_acknowledgement() {
        let (plan, mut progress) = (&plan(&["new"]), Progress::new(1));
        progress.steps[0].state = StepState::Done;
        for (order, warnings, count) in [
            (OperatorCommand::RollBack, false, 1),
            (OperatorCommand::RollBack, true, 0),
            (OperatorCommand::KeepAsIs, false, 0),
        ] {
            let request = Request::TakeOver { change: &"c".into(), plan, progress: &progress, order };
            let needs = needs(request, WriteProtection::None, &Consent { warnings, ..Consent::default() });
            assert_eq!(needs.len(), count, "{order:?}: {needs:?}");
        }
    }
}
