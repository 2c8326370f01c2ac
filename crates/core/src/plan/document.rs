//! Selects and shortens what a plan's page shows: its notes and findings, and the main difference of each step.
//!
//! The brief view is a selection from the full view, and keeps every risk.

use super::{ChangeRow, ImageStep, NodeAction, Plan, Rank, Step, StepAction, StepKind, StepNote, Values};
use crate::finding::{Code, Finding, Severity};
use crate::plan::steps::impact::Impact;
use crate::reference::{ImageRef, apart, short, without_digest};
use crate::swarm::{GroupKind, IMAGE, Naming};
use crate::text::{clean, grouped_as_met, join_names, plural};
use crate::timeline::Workload;

/// The maximum number of informational notes in the brief view.
const BRIEF_INFOS: usize = 6;
/// The maximum number of services that the brief view names in front of a note.
const NAMED: usize = 4;

/// The codes of findings that give background on the service or the checks, rather than on what the plan would do. The
/// brief view omits these findings if their severity is info.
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

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Detail {
    /// Only what matters for deciding whether to apply the plan.
    Brief,
    Full,
}

/// The main thing that a step changes: an image, a number of replicas, or a node's setting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    pub word: &'static str,
    /// The image name that `from` and `to` share; empty if they share none.
    pub name: String,
    pub from: String,
    pub to: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlanNote {
    pub rank: Rank,
    pub impact: Option<Impact>,
    /// The note, prefixed with the names of its services if the plan has several steps.
    pub text: String,
}

impl Plan {
    /// Returns the notes of rank `Risk` or `Info` from all steps, without duplicates. Risks come first.
    pub fn shared_notes(&self, detail: Detail, naming: Naming) -> Vec<PlanNote> {
        let mut all = Vec::new();
        for (_, step) in self.active() {
            let shown = step.notes.iter().filter(|note| note.rank <= Rank::Info);
            all.extend(shown.map(|note| (note, step.named(naming))));
        }
        let mut all: Vec<(&StepNote, Vec<String>)> = grouped_as_met(all);
        all.sort_by_key(|(note, _)| note.rank);

        let risks = all.iter().filter(|(note, _)| note.rank == Rank::Risk).count();
        let shown = if detail == Detail::Full { all.len() } else { all.len().min(risks + BRIEF_INFOS) };
        let named = if detail == Detail::Full || naming == Naming::Full { usize::MAX } else { NAMED };
        let has_several = self.active().nth(1).is_some() || self.steps.iter().any(Step::verifies);
        let mut notes = Vec::new();
        for (note, names) in &all[..shown] {
            let text =
                if has_several { format!("{}: {}", join_names(names, named), note.text) } else { note.text.clone() };
            notes.push(PlanNote {
                rank: note.rank,
                impact: Impact::of_note(&note.code, note.rank),
                text: clean(&text),
            });
        }
        if let more @ 1.. = all.len() - shown {
            notes.push(PlanNote {
                rank: Rank::Info,
                impact: None,
                text: format!("{more} more {} in the details", plural(more, "note")),
            });
        }
        notes
    }

    /// Returns the findings that matter for deciding whether to apply the plan. Of the informational
    /// `WillBeOverwritten` findings, only the first is kept.
    ///
    /// If the plan does nothing, all findings are returned, because any finding may explain why.
    pub fn decisive_findings(&self) -> impl Iterator<Item = &Finding> {
        let is_idle = self.steps.iter().all(|step| step.action == StepAction::None);
        let mut is_lasting_told = false;
        self.findings.iter().filter(move |finding| {
            if is_idle || finding.severity != Severity::Info {
                true
            } else if finding.is(Code::WillBeOverwritten) {
                self.active().next().is_some() && !std::mem::replace(&mut is_lasting_told, true)
            } else {
                !BACKGROUND.iter().any(|code| finding.is(*code))
            }
        })
    }

    /// Returns the subject to print in front of a finding. The brief view names services the way their steps do,
    /// without their nodes.
    pub fn subject_of(&self, finding: &Finding, detail: Detail, naming: Naming) -> String {
        let step_of = |name: &String| self.steps.iter().find(|step| step.name == *name && step.node().is_none());
        let steps: Vec<&Step> = finding.services.iter().map(step_of).collect::<Option<_>>().unwrap_or_default();
        let begins = |name: &String| !name.is_empty() && finding.subject.starts_with(name);
        let is_about_steps = steps.iter().any(|step| begins(&step.member) || begins(&step.name));
        let names: Vec<String> = steps.iter().map(|step| step.named(naming)).collect();
        match naming {
            _ if detail == Detail::Full => finding.subject.clone(),
            Naming::Short if is_about_steps => join_names(&names, NAMED),
            Naming::Short => {
                let member = finding.subject.strip_prefix(&format!("{}_", self.group.name)).unwrap_or(&finding.subject);
                naming.choose(&self.group, member, &finding.subject)
            }
            Naming::Full if is_about_steps && self.group.kind == GroupKind::Stack => names.join(", "),
            Naming::Full => finding.subject.clone(),
        }
    }

    /// True if a finding can be printed without its subject, because it is about the plan's only service or its whole
    /// group.
    pub fn implies_subject(&self, finding: &Finding) -> bool {
        let is_only_step = matches!(&self.steps[..], [step] if step.node().is_none() && finding.services == std::slice::from_ref(&step.name));
        is_only_step || finding.subject == self.group.to_string()
    }
}

impl Step {
    pub fn difference(&self) -> Option<Difference> {
        if let Some(image) = self.image() {
            return Some(image.difference());
        }
        let (word, Values { from, to }) = match (&self.kind, self.replicas()) {
            (StepKind::Object(_), _) => return None,
            (_, Some(count)) => ("replicas", Values { from: count.from.to_string(), to: count.to.to_string() }),
            _ => (self.setting(), self.values(clean)),
        };
        Some(Difference { word, name: String::new(), from, to })
    }

    fn setting(&self) -> &'static str {
        match self.node_action() {
            Some(NodeAction::Drain | NodeAction::Pause | NodeAction::Activate) => "availability",
            Some(NodeAction::Promote | NodeAction::Demote) => "role",
            Some(NodeAction::Remove) => "node",
            None => self.label(),
        }
    }
}

impl ImageStep {
    /// Returns the old and new image in the shortest form that shows how they differ.
    fn difference(&self) -> Difference {
        let (from, to) = (self.from.image.as_str(), self.to.image.as_str());
        let (name, (from, to)) = match (ImageRef::parse(from), ImageRef::parse(to)) {
            (Ok(old), Ok(new)) if old.same_repository(&new) => {
                // The short form of an image without a tag already contains the name.
                let name = if old.tag.is_some() && new.tag.is_some() { new.name() } else { "" };
                let ends = match self.versions.as_ref().and_then(|versions| versions.ends()) {
                    Some((old, new)) => (format!("{} ({old})", short(from)), format!("{} ({new})", short(to))),
                    None if from == to => (short(from), short(to)),
                    None => apart(from, to),
                };
                (clean(name), ends)
            }
            _ => (String::new(), (without_digest(from).to_owned(), without_digest(to).to_owned())),
        };
        Difference { word: "image", name, from: clean(&from), to: clean(&to) }
    }
}

/// Lists what a deploy or a hotfix changes besides the image.
pub fn other_changes(step: &Step) -> Vec<ChangeRow> {
    if step.replicas().is_some() {
        return Vec::new();
    }
    let mut rows = step.changes();
    if step.rewrite().is_some_and(|rewrite| rewrite.changes.first().is_some_and(|change| change.key.path == IMAGE)) {
        rows.remove(0);
    }
    let row = |word: &str, detail: &str| ChangeRow { word: word.to_owned(), detail: detail.to_owned() };
    if step.is_job() && step.effect.restarts + step.effect.starts > 0 {
        rows.push(row("job", "runs to completion, and is never rolled back"));
    } else if step.expects.workload == Workload::Periodic && step.changes_service() {
        rows.push(row("periodic", "pinnace does not wait for its next run"));
    }
    rows
}
