//! The planner's entry point: from a goal to a draft of a plan.

use std::collections::BTreeSet;

use sha2::{Digest as _, Sha256};

use super::{ChangeRecord, Consent, DriftResolution, Goal, Plan, PlanKind, PlanOptions, Unit, UnitAction};
use crate::check;
use crate::finding::{Code, Finding, Severity, gathered};
use crate::journal::{RECORD_LIMIT, record_size};
use crate::pins::{self, PinDoc, PinScope, effective};
use crate::registry::{FactQuery, Facts};
use crate::sanitize::clean;
use crate::swarm::{GroupKey, GroupKind, Service, hex};
use crate::time::Time;
use crate::world::World;

/// The length of a change's id in its record, a `UUIDv7` in text form.
const CHANGE_ID: usize = 36;

/// A plan in the making, with the look-ups that are still missing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlanDraft {
    /// The plan as far as it is known.
    pub plan: Plan,
    /// The look-ups that must be answered before the plan can be applied.
    pub wants: BTreeSet<FactQuery>,
}

impl PlanDraft {
    /// Returns the reason why the plan as a whole cannot be applied with this consent; `None` if it can.
    pub fn obstacle(&self, consent: Consent) -> Option<String> {
        if !self.wants.is_empty() {
            return Some(format!("waiting for {} {}", self.wants.len(), plural(self.wants.len(), "lookup")));
        }
        let plan = &self.plan;
        if plan.has_nothing_to_do() {
            return Some("nothing to do".into());
        }
        if plan.active().next().is_none() && plan.units.iter().any(|unit| unit.action == UnitAction::Blocked) {
            return Some("errors block every unit".into());
        }
        if plan.findings.iter().any(|finding| finding.severity == Severity::Error && finding.services.is_empty()) {
            return Some("an error blocks the plan".into());
        }
        let unchecked = plan.unchecked().count();
        if unchecked > 0 && !consent.unchecked {
            let units = plural(unchecked, "unit");
            let images = plural(unchecked, "image");
            return Some(format!("accept the unverified {images} of {unchecked} {units} first"));
        }
        let warnings = plan.warnings();
        (warnings > 0 && !consent.warnings)
            .then(|| format!("acknowledge {warnings} {} first", plural(warnings, "warning")))
    }
}

/// Returns the noun in the form for the count: `warning` for 1, otherwise `warnings`.
pub fn plural(count: usize, noun: &str) -> String {
    if count == 1 { noun.to_owned() } else { format!("{noun}s") }
}

impl Plan {
    /// Returns the units that post an update, with their index in the plan.
    pub fn active(&self) -> impl Iterator<Item = (usize, &Unit)> {
        self.units.iter().enumerate().filter(|(_, unit)| unit.action.is_active())
    }

    /// Returns whether the plan changes neither a service nor the pins.
    pub fn has_nothing_to_do(&self) -> bool {
        self.units.iter().all(|unit| unit.action == UnitAction::None) && !self.changes_pins()
    }

    /// Returns whether the plan changes the pins in force.
    pub fn changes_pins(&self) -> bool {
        let read = |text: &Option<String>| text.as_deref().map(pins::read).unwrap_or_default();
        !read(&self.pins_before).means_as(&read(&self.pins_after))
    }

    /// Returns whether the plan has a finding with this code about a service.
    pub(crate) fn finds(&self, code: Code, service: &str) -> bool {
        self.findings.iter().any(|finding| finding.is(code) && finding.services.iter().any(|name| name == service))
    }

    /// Counts the findings of this severity.
    pub fn count(&self, severity: Severity) -> usize {
        self.findings.iter().filter(|finding| finding.severity == severity).count()
    }
}

/// Makes a plan from its arguments alone. `now` is the plan's creation time, and the reference for
/// displayed ages.
pub fn plan(goal: &Goal, manner: &PlanOptions, world: &World, facts: &Facts, now: Time) -> PlanDraft {
    let mut work = Planner::new((goal, manner), world, facts, now);
    match goal {
        Goal::Pins { text, set, .. } => work.pins(text, set),
        Goal::Back { group, to, .. } if group.kind == GroupKind::Nodes => work.nodes_back(to.as_ref()),
        Goal::Back { scope, to, .. } => work.back(scope, to.as_ref()),
        Goal::Redeploy { scope, by, .. } => work.again(scope, *by),
        Goal::Drift { scope, how, .. } => work.settle(scope, *how),
        Goal::Nodes { nodes, action, .. } => work.nodes(nodes, *action),
        Goal::Scale { replicas, .. } => work.scale(replicas),
    }
    work.finish(now)
}

/// The planner's state while it makes a plan.
pub(super) struct Planner<'a> {
    pub(super) group: &'a GroupKey,
    pub(super) manner: &'a PlanOptions,
    pub(super) world: &'a World,
    pub(super) facts: &'a Facts,
    /// The current time, for displayed ages only.
    pub(super) now: Time,
    pub(super) kind: PlanKind,
    pub(super) units: Vec<Unit>,
    pub(super) findings: Vec<Finding>,
    pub(super) wants: BTreeSet<FactQuery>,
    pub(super) pins_before: Option<String>,
    pub(super) pins_after: Option<String>,
}

impl<'a> Planner<'a> {
    fn new((goal, manner): (&'a Goal, &'a PlanOptions), world: &'a World, facts: &'a Facts, now: Time) -> Self {
        let kind = match goal {
            _ if goal.group().kind == GroupKind::Nodes => PlanKind::Nodes,
            Goal::Pins { .. } | Goal::Drift { how: DriftResolution::Accept, .. } => PlanKind::Pin,
            Goal::Back { .. } | Goal::Drift { how: DriftResolution::Back, .. } => PlanKind::Rollback,
            Goal::Redeploy { .. } => PlanKind::Redeploy,
            Goal::Nodes { .. } => PlanKind::Nodes,
            Goal::Scale { .. } => PlanKind::Scale,
        };
        let group = goal.group();
        let mut work = Self {
            group,
            manner,
            world,
            facts,
            now,
            kind,
            units: Vec::new(),
            findings: Vec::new(),
            wants: BTreeSet::new(),
            pins_before: None,
            pins_after: None,
        };
        match world.journal_fault() {
            Some(fault) => {
                let message = format!("changes and pins are not known: {}", clean(&fault.why));
                let finding = Finding::new(Severity::Error, Code::JournalUnreadable, group.to_string(), message);
                work.findings.push(finding.hint(clean(&fault.hint)));
            }
            None if !world.knows_journal() => drop(work.wants.insert(FactQuery::Journal)),
            None => {}
        }
        if kind == PlanKind::Nodes {
            return work;
        }
        match world.history(group).pins() {
            Ok(text) => work.pins_before = text.map(str::to_owned),
            Err(change) => {
                work.wants.insert(FactQuery::Record(change.to_owned()));
            }
        }
        work.pins_after.clone_from(&work.pins_before);
        work.note_unreadable_pins();
        work
    }

    /// Warns if the pins in force cannot be read: the plan then starts from none.
    fn note_unreadable_pins(&mut self) {
        let history = self.world.history(self.group);
        let Some(entry) = history.in_force().filter(|entry| entry.record.is_none() && history.is_gone(entry)) else {
            return;
        };
        let services = self.world.members(self.group).map(|service| service.name.clone());
        let unknown = |severity, message: String, hint: String| {
            Finding::new(severity, Code::RecordUnreadable, self.group.to_string(), message).hint(hint).on(services)
        };
        let Some(record) = history.unreadable(entry) else {
            let message = format!(
                "the pins in force are not known: the record of change {} does not exist",
                clean(&entry.slot.change)
            );
            let hint =
                "the plan starts without pins; `pinnace journal repair` writes the record again if this machine has it";
            self.findings.push(unknown(Severity::Warning, message, hint.to_owned()));
            return;
        };
        let message = format!(
            "the pins in force are not known: the record of change {} cannot be read (config {}: {})",
            clean(&entry.slot.change),
            clean(&record.config),
            clean(&record.why)
        );
        let hint = if record.is_newer {
            "update this pinnace: it does not touch the entries of a newer one".to_owned()
        } else {
            format!(
                "the plan starts without pins; `pinnace journal repair` shows what can be done; `docker config rm {}` removes the record",
                clean(&record.config)
            )
        };
        // Edited pins would replace pins that nobody could read; a way back must not wait for that.
        let severity = if self.kind == PlanKind::Pin { Severity::Error } else { Severity::Warning };
        self.findings.push(unknown(severity, message, hint));
    }

    pub(super) fn doc(text: Option<&String>) -> PinDoc {
        text.map(|text| pins::read(text)).unwrap_or_default()
    }

    /// Plans the services whose effective pin differs between the edited document and the one in force.
    fn pins(&mut self, text: &str, set: &BTreeSet<PinScope>) {
        let before = Self::doc(self.pins_before.as_ref());
        let after = pins::read(text);
        if !before.means_as(&after) {
            self.pins_after = Some(text.to_owned());
        }
        let mut touched = BTreeSet::new();
        for service in self.world.members(self.group) {
            let is_set = after.effective(self.group, service).is_some_and(|(key, _)| set.contains(key));
            if !is_set && says(&before, self.group, service) == says(&after, self.group, service) {
                continue;
            }
            touched.insert(service.name.clone());
            let effective = effective(self.group, &after, &before, service, self.world, self.facts);
            let floating = after.rules_for(self.group, service).floating.unwrap_or(false);
            self.wish(service, &effective, floating);
        }
        if !touched.is_empty() {
            self.wants.extend(check::queries(self.group, &after, self.world, self.facts));
        }
        let beside = !before.same_beside(&after);
        let changed = |key: &pins::PinScope| beside || before.pins.get(key) != after.pins.get(key);
        let placed = check::document(self.group, &after, self.world, self.facts);
        let relevant = placed.into_iter().filter(|placed| {
            let of_touched = placed.finding.services.iter().any(|service| touched.contains(service));
            of_touched || placed.key.as_ref().is_none_or(changed)
        });
        self.findings.extend(relevant.map(|placed| placed.finding));
        self.findings.extend(pins::edit_findings(self.group, &before, &after, set, self.world));
    }

    /// Returns whether the registry no longer has a service's image; until it answered, the plan waits for it.
    pub(super) fn is_image_gone(&mut self, service: &Service) -> bool {
        if !self.facts.image(service.image()).answered() {
            self.wants.insert(FactQuery::Image(service.image().to_owned()));
        }
        self.facts.is_gone(service.image())
    }

    fn finish(mut self, now: Time) -> PlanDraft {
        self.order();
        self.busy();
        self.concurrent_changes();
        let loads = self.world.loads();
        for at in 0..self.units.len() {
            self.place_findings(at, &loads);
        }
        self.check_units();
        self.other_causes();
        self.override_guesses();
        self.block();
        self.note_kept();
        self.note_delays();
        self.note_members();
        if self.wants.is_empty()
            && self.units.iter().all(|unit| unit.action == UnitAction::None)
            && self.pins_after == self.pins_before
            && self.findings.is_empty()
        {
            let message = match self.kind {
                PlanKind::Redeploy => "no task to restart: every service of the plan is stopped",
                PlanKind::Rollback => "nothing to do: the services have the images from before it",
                _ => "nothing to do: no pin differs from the pins in force",
            };
            self.findings.push(Finding::new(Severity::Info, Code::NothingToDo, self.group.to_string(), message));
        }
        self.findings = gathered(std::mem::take(&mut self.findings));
        let mut plan = Plan {
            v: self.kind.format(),
            id: String::new(),
            created: now,
            swarm: self.world.engine.swarm.clone(),
            group: self.group.clone(),
            parent: self.world.history(self.group).parent(),
            kind: self.kind,
            api: self.world.engine.api.clone(),
            pins_before: self.pins_before,
            pins_after: self.pins_after,
            units: self.units,
            findings: self.findings,
            extra: serde_json::Map::new(),
        };
        plan.id = identity(&plan);
        let mut record = ChangeRecord { v: plan.v, change: "0".repeat(CHANGE_ID), plan, extra: serde_json::Map::new() };
        let is_too_large = record_size(&record) > RECORD_LIMIT;
        let plan = &mut record.plan;
        if is_too_large {
            let message = "its record would exceed the swarm's limit of 1,023,999 bytes";
            let finding = Finding::new(Severity::Error, Code::PlanTooLarge, plan.group.to_string(), message);
            plan.findings.insert(0, finding.hint("change fewer services at once"));
        }
        PlanDraft { plan: record.plan, wants: self.wants }
    }

    /// Adds an error if the group has an unfinished change.
    fn busy(&mut self) {
        let Some(entry) = self.world.history(self.group).unfinished() else { return };
        let slot = &entry.slot.labels;
        // An unfinished change that has not begun is closed by the next claim if its owner shows no sign of
        // life; the claim checks that.
        if entry.slot.is_unbegun() && !entry.slot.is_foreign() {
            return;
        }
        let message = format!("change {} by {} is not finished ({})", entry.slot.change, slot.by, slot.state.label());
        let hint = format!(
            "watch it, or end it first: `h` opens it in the console, `pinnace resume {}` elsewhere",
            entry.slot.change
        );
        self.findings.push(
            Finding::new(Severity::Error, Code::ChangeUnfinished, self.group.to_string(), message)
                .hint(hint)
                .on(self.units.iter().map(|unit| unit.service.clone())),
        );
    }

    /// Blocks the units of the services that an error names; an error that names no service blocks all
    /// units.
    fn block(&mut self) {
        let errors = || self.findings.iter().filter(|finding| finding.severity == Severity::Error);
        let blocks_all = errors().any(|finding| finding.services.is_empty());
        let blocked: BTreeSet<&String> = errors().flat_map(|finding| &finding.services).collect();
        for unit in self.units.iter_mut().filter(|unit| unit.action.is_active()) {
            if blocks_all || blocked.contains(&unit.service) {
                unit.action = UnitAction::Blocked;
            }
        }
    }
}

/// Returns the parts of a document that decide which image a service runs: pin, versions for the manifest,
/// and whether the pin floats.
fn says<'a>(
    doc: &'a PinDoc,
    group: &GroupKey,
    service: &Service,
) -> (Option<&'a str>, Option<(&'a str, &'a str)>, bool) {
    let image = doc.effective(group, service).map(|(_, image)| image);
    let of_version = image == Some(pins::MANIFEST);
    let text = |text: &'a Option<String>| text.as_deref().unwrap_or_default();
    let versions = of_version.then(|| (text(&doc.postgres_version), text(&doc.spock_version)));
    let floating = image.is_some() && doc.rules_for(group, service).floating.unwrap_or(false);
    (image, versions, floating)
}

/// Returns the plan's id: the first 12 hexadecimal digits of a SHA-256 over everything that decides what is
/// done, and over nothing that only ages.
pub fn identity(plan: &Plan) -> String {
    let units: Vec<_> = plan
        .units
        .iter()
        .map(|unit| {
            let credentials = unit.credentials;
            let (from, to, edits, rest) = (&unit.from, &unit.to, &unit.edits, &unit.rest);
            match unit.risks() {
                risks if risks.is_empty() => {
                    serde_json::json!([unit.service_id, unit.action, from, to, edits, rest, credentials])
                }
                risks => serde_json::json!([unit.service_id, unit.action, from, to, edits, rest, credentials, risks]),
            }
        })
        .collect();
    let all = serde_json::json!([plan.group, plan.parent, plan.kind, plan.pins_before, plan.pins_after, units]);
    hex(&Sha256::digest(crate::journal::sorted_hash(&all).as_bytes()))[..12].to_owned()
}
