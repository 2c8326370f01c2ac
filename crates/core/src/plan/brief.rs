//! A plan as it is read first: a title with the difference, and what holds for this plan and not for every other.

use super::{ImageStep, Plan, PlanKind, Remark, Step, StepAction, Values};
use crate::finding::{Code, Finding, Severity};
use crate::reference::{ImageRef, image_at, short, without_digest};
use crate::swarm::GroupKind;
use crate::text::sentence::capitalised;
use crate::text::{clean, grouped_as_met, join_names, plural};

/// The most remarks that are shown; the details have all notes.
const REMARKS: usize = 6;
/// The longest image in a title that keeps its name in front of its tag.
const NAMED_IMAGE: usize = 24;

/// As infos, these describe the service or the checks, and not what the plan would do.
const BACKGROUND: [Code; 16] = [
    Code::BaseOutdated,
    Code::DangerousPolicy,
    Code::DiffersFromManifest,
    Code::EqualsManifest,
    Code::LoginSent,
    Code::ManifestOld,
    Code::NewerBuild,
    Code::NewerVersion,
    Code::PinUnknown,
    Code::PlatformsUnknown,
    Code::RolloutActive,
    Code::RunsByTag,
    Code::SecretUnread,
    Code::StoredLogin,
    Code::TagMoved,
    Code::VersionUnknown,
];

impl Plan {
    /// Returns the name that its change has, or will have.
    pub fn change_name(&self) -> String {
        crate::swarm::id::change_name(&self.group.name, self.parent.saturating_add(1))
    }

    /// Returns the findings that bear on the decision, with at most one on how to make it last. If nothing would be done, all may
    /// explain why.
    pub fn decisive_findings(&self) -> impl Iterator<Item = &Finding> {
        let is_idle = self.steps.iter().all(|step| step.action == StepAction::None);
        let mut is_lasting_told = false;
        self.findings.iter().filter(move |finding| {
            if is_idle || finding.severity != Severity::Info {
                true
            } else if finding.is(Code::WillBeOverwritten) {
                !std::mem::replace(&mut is_lasting_told, true)
            } else {
                !BACKGROUND.iter().any(|code| finding.is(*code))
            }
        })
    }

    /// Says what the plan does: `Roll back shop_web to web:1.6`.
    pub fn title(&self) -> String {
        self.title_with(true)
    }

    /// Returns the title without what the services get, which their rows say too.
    pub fn short_title(&self) -> String {
        self.title_with(false)
    }

    fn title_with(&self, names_target: bool) -> String {
        let group = clean(&self.group.name);
        if self.has_unknown_step() {
            return format!("A change of {group}, made by a newer pinnace");
        }
        if let Some(title) = self.deploy_title() {
            return title;
        }
        let mut steps: Vec<&Step> = self.active().map(|(_, step)| step).collect();
        if steps.is_empty() {
            steps.extend(self.steps.iter().filter(|step| step.action == StepAction::Blocked));
        }
        let subject = match steps.as_slice() {
            _ if self.kind == PlanKind::Nodes && self.active().next().is_some() => {
                return capitalised(&clean(&self.describe_nodes()));
            }
            _ if self.kind == PlanKind::Nodes => return "Nothing to change on the nodes".to_owned(),
            [] if self.ends_hold.is_some() || !self.accepts.is_empty() => {
                return capitalised(&self.describe_without_steps());
            }
            [] if self.steps.iter().any(|step| !step.parts().is_empty()) => {
                return format!("Choose what to undo in {group}");
            }
            [] if self.changes_pins() => return format!("Change the pins of {group}"),
            [] => return format!("Nothing to change in {group}"),
            [step] if self.group.kind == GroupKind::Database => format!("{group} {}", clean(&step.member)),
            [step] => clean(&step.name),
            many => format!("{} {} of {group}", many.len(), plural(many.len(), "service")),
        };
        let to =
            shared_target(&steps).filter(|_| names_target).map(|target| format!(" to {target}")).unwrap_or_default();
        match self.kind {
            PlanKind::Redeploy => format!("Redeploy {subject}"),
            PlanKind::Scale => format!("Scale {subject}{to}"),
            PlanKind::Rollback
                if steps.iter().all(|step| {
                    step.image().is_some_and(|image| {
                        image.keeps_image() && image.restore().is_none() && image.ends_leftover_hold()
                    })
                }) =>
            {
                format!("End the leftover hold of {subject}")
            }
            PlanKind::Rollback if steps.iter().any(|step| step.undoes_rollback()) => {
                format!("Undo the rollback of {subject}{}{to}", if to.is_empty() { "" } else { "," })
            }
            PlanKind::Rollback if steps.iter().all(|step| step.action != StepAction::Update) => {
                format!("Roll back {subject}{to}")
            }
            _ => format!("Update {subject}{to}"),
        }
    }

    /// Returns the remarks of all steps, each once, the risks first. They name their services if the plan has several.
    pub fn remarks(&self) -> Vec<Remark> {
        let remarks = self.active().flat_map(|(_, step)| step.remarks.iter().map(|one| (one, step.member.as_str())));
        let mut all = grouped_as_met(remarks);
        all.sort_by_key(|(remark, _)| !remark.is_risk);
        let has_several = self.active().nth(1).is_some();
        let mut remarks = Vec::new();
        for (remark, names) in all.iter().take(REMARKS) {
            let names = if has_several { format!("{}: ", join_names(names, 3)) } else { String::new() };
            remarks.push(Remark { text: clean(&(names + &remark.text)), is_risk: remark.is_risk });
        }
        if let more @ 1.. = all.len() - remarks.len() {
            remarks.push(Remark::fact(format!("{more} more such {} in the details", plural(more, "note"))));
        }
        remarks
    }

    /// Returns whether a finding needs no subject beside this plan, because nothing else could be meant.
    pub fn implies_subject(&self, finding: &Finding) -> bool {
        let is_only_step = matches!(&self.steps[..], [step] if step.node().is_none() && finding.services == std::slice::from_ref(&step.name));
        is_only_step || finding.subject == self.group.to_string()
    }
}

impl ImageStep {
    /// Returns the shortest form of an image in which those before and after it differ.
    pub fn distinct_form(&self) -> fn(&str) -> String {
        match (ImageRef::parse(&self.from.image), ImageRef::parse(&self.to.image)) {
            (Ok(from), Ok(to)) if !from.same_repository(&to) => |image| clean(without_digest(image)),
            (Ok(from), Ok(to)) if from.tag == to.tag && from.digest != to.digest => image_at,
            _ => |image| clean(&short(image)),
        }
    }
}

/// Returns what all of these steps lead to, if it is the same.
fn shared_target(steps: &[&Step]) -> Option<String> {
    let short = |image: ImageRef| image.short(image.short(true).len() <= NAMED_IMAGE);
    let name = |text: &str| ImageRef::parse(text).map_or_else(|_| text.to_owned(), short);
    let target = |step: &&Step| match (step.parts_alone(), step.values(name)) {
        (Some(parts), _) => format!("the earlier {parts}"),
        (None, _) if step.image().is_some_and(|image| image.keeps_image() && image.restores_settings()) => {
            "the earlier settings".to_owned()
        }
        (None, Values { from, to }) if from == to && step.image().is_some_and(|image| !image.keeps_image()) => {
            format!("another build of {to}")
        }
        (None, Values { to, .. }) => to,
    };
    let first = target(steps.first()?);
    steps.iter().all(|step| target(step) == first).then(|| clean(&first))
}
