//! Decides whether pinnace may write to a cluster.
//!
//! Start at [`admit`]. No other code decides about read-only mode, protected clusters, acknowledgements or stale plans.
//! The function returns either every unmet requirement, each as a [`Need`], or an [`Admitted`] value. The executor does
//! not start without an [`Admitted`], and no other module can create one, so a new front end cannot forget a check.
//!
//! The front ends only present the result. A command turns a need into a hint that names a flag. The console turns a
//! need into a question, or makes the key unavailable.
//!
//! `acknowledgement.rs` matches the values of `--ack` against the warnings of a plan.

mod acknowledgement;

pub use acknowledgement::Acknowledgement;

use crate::change::{OperatorCommand, Progress};
use crate::finding::{Code, Severity};
use crate::plan::{ImageStep, ObjectStep, Plan, StepAction};
use crate::planner::{PlanDraft, moved};
use crate::settings::{ConfigWarning, Settings, WriteProtection};
use crate::swarm::ChangeId;
use crate::text::{clean, join_names, plural};
use crate::world::World;

/// A request to apply a new plan, or to take over an unfinished change.
#[derive(Clone, Copy, Debug)]
pub enum Request<'a> {
    Apply {
        /// The plan as it was shown to the operator.
        draft: &'a PlanDraft,
        /// The result of comparing `draft` with a newly computed plan for the same goal.
        freshness: &'a Freshness,
    },
    /// Continues or ends a change that another process left unfinished.
    TakeOver {
        change: &'a ChangeId,
        plan: &'a Plan,
        progress: &'a Progress,
        /// What the operator wants done with the change, such as a rollback.
        order: OperatorCommand,
    },
}

/// Whether a plan still matches the live swarm.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Freshness {
    /// The planner is still waiting for facts.
    Incomplete,
    UpToDate,
    /// The plan may be stale. The facts that are needed to decide are still being loaded.
    Checking,
    /// The plan no longer matches the swarm. The string describes what changed, in one clause.
    Stale(String),
}

impl Freshness {
    /// Compares the plan that the operator saw (`shown`) with a newly computed plan for the same goal (`again`).
    ///
    /// The plan is also stale if a registry no longer verifies one of its images. The steps would be the same, but the
    /// operator was never asked to accept an unverified image.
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

/// The restrictions that flags and settings place on writes to one cluster.
#[derive(Clone, Copy, Debug)]
pub struct Guard<'a> {
    /// The settings, which may forbid writes to all clusters.
    pub settings: &'a Settings,
    /// The name that the operator must confirm if the cluster is protected.
    pub cluster: &'a str,
    /// The strictest protection that is configured for any address of the same swarm.
    pub protection: WriteProtection,
}

/// What the operator has confirmed so far, with flags or in the console.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Consent {
    /// True if the operator acknowledged all warnings at once. That never covers a loss of data.
    pub warnings: bool,
    pub acknowledged: Vec<Acknowledgement>,
    /// True if the operator accepts images that no registry has verified.
    pub unverified: bool,
    /// True if the operator agrees to apply the remaining steps when errors block some steps.
    pub partial: bool,
    /// The cluster name that the operator gave to confirm a write to a protected cluster.
    pub cluster: Option<String>,
    /// The operator's reason for the change. Only a protected cluster requires a reason.
    pub reason: String,
}

/// An unmet requirement that prevents a write. Several needs are reported in the order of these variants.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Need {
    /// The configuration has an error, so its write protections cannot be trusted and all writes are refused.
    #[error("read-only, because of an error in line {} of the configuration", .0.line)]
    Locked(ConfigWarning),
    #[error("this cluster is set to read-only")]
    ReadOnly,
    /// The planner is still waiting for facts.
    #[error("the plan is still incomplete")]
    Incomplete,
    /// The plan may be stale. The facts that are needed to decide are still being loaded.
    #[error("something changed, so the plan is being checked again")]
    Checking,
    /// The plan no longer matches the swarm. The string describes what changed.
    #[error("the plan is stale: {0}; plan again first")]
    Stale(String),
    /// The named cluster is protected, and the operator has not confirmed the cluster's name.
    #[error("cluster {0} is protected")]
    ClusterName(String),
    /// The named cluster is protected, and the operator has not given a reason for the change.
    #[error("cluster {0} is protected, and a change needs a reason")]
    Reason(String),
    /// Errors block some steps, and the operator has not agreed to apply the others.
    #[error("errors block {blocked} {} of {all}", plural(*.blocked, "step"))]
    Partial {
        blocked: usize,
        /// The number of blocked steps plus the number of steps that would be applied.
        all: usize,
    },
    /// The number of planner queries that are still unanswered.
    #[error("waiting for {0} {noun}", noun = plural(*.0, "lookup"))]
    Lookups(usize),
    #[error("nothing to do")]
    NothingToDo,
    /// Errors block every step that would change something.
    #[error("the plan has an error, so nothing was changed")]
    AllBlocked,
    /// An error applies to the whole plan, not to particular services.
    #[error("an error blocks the plan")]
    PlanBlocked,
    /// The plan has this many steps whose image no registry has verified.
    #[error("accept the unverified {images} of {0} {units} first", images = plural(*.0, "image"), units = plural(*.0, "service"))]
    Unverified(usize),
    /// The plan has this many warnings that are not acknowledged yet.
    #[error("acknowledge {0} {noun} first", noun = plural(*.0, "warning"))]
    Warnings(usize),
    /// The plan would lose data of these services, and the operator has not named them.
    #[error("the plan puts the data of {} at risk, which you must accept by name", join_names(.0, 4))]
    DataAtRisk(Vec<String>),
    /// A rollback would start an older database server on data that a newer version has written. The operator
    /// acknowledges this need like a warning.
    #[error("the newer version of {service} has already run, and {older} may not be able to read its data")]
    DataChanged {
        service: String,
        /// The image that the service would be rolled back to, formatted for display.
        older: String,
    },
}

impl Need {
    /// True if the console asks the operator to meet this need when a plan is applied. Any other need disables the key
    /// that applies the plan.
    pub fn is_question(&self) -> bool {
        matches!(
            self,
            Self::ClusterName(_)
                | Self::Reason(_)
                | Self::Partial { .. }
                | Self::DataAtRisk(_)
                | Self::DataChanged { .. }
        )
    }
}

/// Proof that a change has passed every check. Only [`admit`] can create this value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Admitted {
    plan: Box<Plan>,
    takeover: Option<Takeover>,
    reason: String,
}

/// An unfinished change, and what the operator wants done with it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Takeover {
    pub change: ChangeId,
    pub order: OperatorCommand,
    /// True if the operator acknowledged all warnings. This also covers risks that appear only during the takeover,
    /// such as losing the last copy of a spec.
    pub is_acknowledged: bool,
}

impl Admitted {
    pub fn plan(&self) -> &Plan {
        &self.plan
    }

    /// Returns the unfinished change to take over, or `None` for a new change.
    pub fn takeover(&self) -> Option<&Takeover> {
        self.takeover.as_ref()
    }

    /// Returns the operator's reason for the change, which the journal records. The reason may be empty.
    pub fn reason(&self) -> &str {
        &self.reason
    }
}

/// Checks a request against the cluster's restrictions and the operator's consent.
///
/// # Errors
///
/// Returns every unmet need, and always at least one. A command prints the first need. The console prompts for each
/// need in turn.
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
    /// Returns the needs for which [`admit`] would refuse this request. Does not copy the plan, so the console can call
    /// this for every frame.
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

/// Returns the needs that follow from the plan alone, regardless of the cluster's restrictions.
pub fn plan_needs(draft: &PlanDraft, consent: &Consent) -> Vec<Need> {
    let plan = &draft.plan;
    // A restore that could only create the release's networks is not worth applying.
    let only_prepares = plan.restored_release().is_some()
        && plan.active().all(|(_, step)| matches!(step.object(), Some(ObjectStep::Create { .. })));
    let active = if only_prepares { 0 } else { plan.active().filter(|(_, step)| !step.writes_nothing()).count() };
    let blocked = plan.steps.iter().filter(|step| step.action == StepAction::Blocked && !step.writes_nothing()).count();
    let is_blocked =
        plan.findings.iter().any(|finding| finding.severity == Severity::Error && finding.services.is_empty());
    let unverified = plan.unchecked().count();
    let warnings = acknowledgement::open_warnings(plan, &consent.acknowledged);
    let unnamed = acknowledgement::unnamed_services(plan, &consent.acknowledged);
    let needs = [
        (blocked > 0 && active > 0 && !consent.partial).then_some(Need::Partial { blocked, all: blocked + active }),
        (!draft.wants.is_empty()).then_some(Need::Lookups(draft.wants.len())),
        (plan.has_nothing_to_do() && !(is_blocked && plan.deploy.is_some())).then_some(Need::NothingToDo),
        (blocked > 0 && active == 0).then_some(Need::AllBlocked),
        is_blocked.then_some(Need::PlanBlocked),
        (unverified > 0 && !consent.unverified).then_some(Need::Unverified(unverified)),
        (warnings > 0 && !consent.warnings).then_some(Need::Warnings(warnings)),
        (!unnamed.is_empty()).then_some(Need::DataAtRisk(unnamed)),
    ];
    needs.into_iter().flatten().collect()
}

impl Guard<'_> {
    /// Returns the need that forbids all writes, even to local files, or `None` if writing is allowed.
    pub fn read_only(self) -> Option<Need> {
        let is_read_only = self.settings.read_only || self.protection == WriteProtection::ReadOnly;
        self.settings.locked_by.clone().map(Need::Locked).or(is_read_only.then_some(Need::ReadOnly))
    }

    /// Checks a write to the journal that is not part of a change, such as repairing the journal or recording an
    /// external deploy. Returns the requirement that prevents the write, if any. `named` is the cluster name that the
    /// operator confirmed.
    ///
    /// A protected cluster requires no reason here, because such a write cannot store a reason.
    pub fn journal_need(self, named: Option<&str>) -> Option<Need> {
        self.read_only().or_else(|| self.name(named))
    }

    /// Returns what a protected cluster still requires: the cluster's name, and a reason.
    ///
    /// Callers skip these requirements for a change that restores what ran before, because such a change is made during
    /// an incident.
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

    /// Returns a plan with one step for each action. Every step changes its service's data.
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
