//! Plans the updates that a refresh has chosen, and drops any update whose plan shows a risk or an error.

use std::collections::BTreeMap;

use super::{Refresh, Remark, RemarkKind, goals};
use crate::admission::{Acknowledgement, Consent, Need, plan_needs};
use crate::finding::{Code, Finding, Severity};
use crate::image::registry::Facts;
use crate::plan::{Goal, PlanOptions, StepAction};
use crate::planner::{PlanDraft, plan};
use crate::text::command::{Command, Flag};
use crate::text::hint::Hint;
use crate::time::Time;
use crate::world::World;

/// True if the finding shows that the update puts data at risk, as a new major version of a database does.
/// `pinnace refresh` skips such an update, whichever options are given.
pub fn risks_data(finding: &Finding) -> bool {
    [Code::MajorJump, Code::FamilyChange, Code::OneWayUpdate].into_iter().any(|code| finding.is(code))
}

/// The objection to each update that has been planned completely, by the update's services and images.
pub type Verdicts = BTreeMap<BTreeMap<String, String>, Option<Remark>>;

impl Refresh {
    /// Plans the chosen updates, and drops the updates that `pinnace refresh` would skip if run without flags. An
    /// update that is in `known` is not planned again.
    #[must_use]
    pub fn vetted(mut self, known: &mut Verdicts, world: &World, facts: &Facts, now: Time) -> Self {
        if !self.wants.is_empty() {
            return self;
        }
        for goal in goals(world, &self.chosen, now) {
            let Goal::Refresh { images, .. } = &goal else { continue };
            if !known.contains_key(images) {
                let mut draft = plan(&goal, &PlanOptions::offered_for(&goal), world, facts, now);
                if draft.wants.is_empty() {
                    known.insert(images.clone(), objection(&draft, &Consent::default()));
                }
                self.wants.append(&mut draft.wants);
            }
            if let Some(remark) = known.get(images).cloned().flatten() {
                self.chosen
                    .retain(|id, _| world.services.get(id).is_some_and(|own| !remark.services.contains(&own.name)));
                self.remarks.push(remark);
            }
        }
        self.remarks = Remark::gathered(self.remarks);
        self
    }
}

/// Returns a remark that explains why `pinnace refresh` must skip this plan, or `None` if the plan may be applied with
/// the given `consent`.
pub fn objection(draft: &PlanDraft, consent: &Consent) -> Option<Remark> {
    let plan = &draft.plan;
    let services = plan.steps.iter().filter(|step| step.action != StepAction::None && step.image().is_some());
    let services: Vec<String> = services.map(|step| step.name.clone()).collect();
    let remark = |kind, text: &str, hint: Hint| Remark {
        kind,
        services: services.clone(),
        text: text.to_owned(),
        hint,
        is_reminder: false,
    };

    if let Some(risk) = plan.findings.iter().find(|finding| risks_data(finding)) {
        return Some(remark(
            RemarkKind::LeftOut,
            &risk.message,
            "back up the service's data, then update it by hand".into(),
        ));
    }
    // In a scheduled refresh, `--ack` is given before anyone has read the warning, so it does not cover these risks.
    // Data that is only perhaps inside the task counts too, although its finding is not a warning.
    let ending = plan.findings.iter().find(|finding| finding.is(Code::DataEnds));
    if let Some(loss) = ending.or_else(|| plan.to_acknowledge().find(|finding| finding.is(Code::OldImageGone))) {
        return Some(remark(RemarkKind::LeftOut, &loss.message, loss.hint.clone()));
    }
    if let Some(note) = plan.steps.iter().flat_map(|step| &step.notes).find(|note| note.code == "older-build") {
        return Some(remark(RemarkKind::LeftOut, &note.text, Hint::default()));
    }
    if let Some(error) = plan.findings.iter().find(|finding| finding.severity == Severity::Error) {
        let is_unanswered = [Code::Unreachable, Code::RateLimited, Code::Denied, Code::NoCredentials]
            .into_iter()
            .any(|code| error.is(code));
        let kind = if is_unanswered { RemarkKind::Failed } else { RemarkKind::LeftOut };
        return Some(remark(kind, &error.message, error.hint.clone()));
    }
    Some(match plan_needs(draft, consent).first()? {
        Need::Warnings(_) | Need::DataAtRisk(_) => {
            let warnings: Vec<&str> = plan.to_acknowledge().map(|finding| finding.message.as_str()).collect();
            let hint = format!("`--ack={}` accepts the risk", Acknowledgement::list_in_swarm(plan));
            remark(RemarkKind::LeftOut, &warnings.join("; "), hint.into())
        }
        Need::Unverified(_) => remark(
            RemarkKind::LeftOut,
            "the image could not be verified in any registry",
            Command::With(Flag::Unverified) + " accepts the image anyway",
        ),
        need => remark(RemarkKind::LeftOut, &need.to_string(), Hint::default()),
    })
}
