//! Requests what every plan needs from the journal: the group's changes, its current pins, and any held change that is
//! in the way.

use crate::finding::{Code, Finding, Severity};
use crate::image::registry::FactQuery;
use crate::plan::{EndedHold, PlanKind, Scope};
use crate::planner::{Draft, Inputs};
use crate::swarm::{GroupKey, Service};
use crate::text::command::Command;
use crate::text::sanitize::clean;
use crate::world::World;

pub(super) fn require_journal(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    if let Some(fault) = input.world.journal_fault() {
        let message = format!("the journal of changes and pins cannot be read: {}", clean(&fault.why));
        draft.findings.push(input.finding(Severity::Error, Code::JournalUnreadable, message).hint(clean(&fault.hint)));
    } else if !input.world.knows_journal() {
        draft.wants.insert(FactQuery::Journal);
    }
    if input.kind != PlanKind::Nodes {
        draft.wants.extend(input.world.pins(input.group).err().map(|change| FactQuery::Record(change.to_owned())));
        draft.findings.extend(unreadable_pins(input));
    }
}

/// Reports that the journal record with the current pins is missing or unreadable. The plan then starts without pins.
fn unreadable_pins(input: &Inputs<'_>) -> Option<Finding> {
    let history = input.history;
    let entry = history.in_force().filter(|entry| entry.record.is_none() && history.is_gone(entry))?;
    let unreadable = history.unreadable(entry);
    let problem = match unreadable {
        Some(record) => format!("cannot be read (config {}: {})", clean(&record.config), clean(&record.why)),
        None => "does not exist".to_owned(),
    };
    let repair = format!("the plan starts without pins; {}", Command::ShowJournalRepair);
    let hint = match unreadable {
        Some(record) if record.is_newer => "upgrade pinnace: a newer version wrote this entry".to_owned(),
        Some(record) => {
            format!(
                "{repair} shows the possible repairs; `docker config rm {}` removes the record",
                clean(&record.config)
            )
        }
        None => format!("{repair} restores the record if this machine has a copy"),
    };
    // A pin edit would overwrite the unreadable pins, so it is blocked. A rollback must not be held up by that.
    let severity =
        if unreadable.is_some() && input.kind == PlanKind::Pin { Severity::Error } else { Severity::Warning };
    let change = entry.ticket.name();
    let message = format!("the current pins are unknown: the record of change {change} {problem}");
    let finding = input.finding(severity, Code::RecordUnreadable, message).hint(hint);
    Some(finding.on(input.members().map(|service| service.name.clone())))
}

impl EndedHold {
    /// Finds the group's unfinished change if its rollout is paused after the first tasks (a canary) until an operator
    /// decides. Returns `None` if the group has no such change.
    pub fn of(world: &World, group: &GroupKey) -> Option<Self> {
        let ticket = &world.history(group).unfinished()?.ticket;
        ticket.held_unit()?;
        let id = ticket.labels.policies().into_iter().rfind(crate::journal::TemporaryPolicy::is_hold)?.service;
        let service = world.services.get(&id);
        let name = service.map_or("a removed service", |service| &service.name).to_owned();
        Some(Self { change: ticket.change.clone(), service: name, stands: service.is_some_and(Service::is_held) })
    }

    /// True if undoing this paused canary is all that a rollback of `scope` has to do. That is the case if the scope
    /// has no other service, or if it is the whole group and no other service is in trouble.
    pub fn is_all_of(&self, world: &World, group: &GroupKey, scope: &Scope) -> bool {
        let mut others = world.members(group).filter(|member| scope.holds(member) && member.name != self.service);
        self.stands && !others.any(|member| *scope != Scope::Group || world.state(&member.id).is_trouble())
    }
}
