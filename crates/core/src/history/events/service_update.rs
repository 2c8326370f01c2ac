//! Reads a service's last update from its spec, and decides whether a pinnace change made that update.
//!
//! Start at `ServiceUpdate::last` and `ServiceUpdate::is_explained`.

use std::time::Duration;

use crate::history::divergence::drift::{DriftAuthor, likely_author};
use crate::image::registry::FactQuery;
use crate::journal::{
    ChangeEntry, EventAspect, EventTime, ExternalEvent, ExternalEventKind, GroupHistory, KnownEvents, ServiceAction,
    may_be_same_revision,
};
use crate::plan::{ImageStep, PlacedImageStep, Replicas, Step, StepState};
use crate::reference::same;
use crate::swarm::{
    ChangeId, DATABASE, FORCE, GroupKey, REPLICAS, RollbackOrigin, Service, ServiceId, SpecDifference, member_of,
};
use crate::time::Time;
use crate::timeline::limits::WRITE_TOLERANCE;
use crate::world::World;

/// One update of a service. It only borrows its data, because each check compares thousands of updates with the known
/// events.
#[derive(Clone, Copy, Debug)]
pub(super) struct ServiceUpdate<'a> {
    group: &'a GroupKey,
    service_id: &'a ServiceId,
    pub(in crate::history) when: EventTime,
    edit: UpdateEdit<'a>,
    /// A number that identifies the spec after the update, if known.
    revision: Option<u64>,
    /// True if the update comes from a stored event. Such an update was already compared with the journal when it was
    /// first noticed.
    is_stored: bool,
    /// False if the service is known to have been updated again before pinnace read its spec.
    is_last: bool,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum UpdateEdit<'a> {
    Image { from: &'a str, to: &'a str },
    EngineRollback { to: &'a str },
    Others { parts: &'a [SpecDifference], is_forced: bool },
}

impl<'a> ServiceUpdate<'a> {
    /// Returns a service's last update, no matter who made it. `seen` is the time of the update if pinnace watched it
    /// happen.
    pub(in crate::history) fn last(group: &'a GroupKey, service: &'a Service, seen: Option<Time>) -> Option<Self> {
        let update = service.update.as_ref();
        let to = service.image();
        let (at, is_seen_time, edit) = if service.is_rolled_back_by_engine() {
            let at = update.and_then(|update| update.completed.or(update.started))?;
            (at, false, UpdateEdit::EngineRollback { to })
        } else {
            let previous = service.previous.as_ref()?;
            let is_forced = service.is_forced();
            let edit = if previous.image != to {
                UpdateEdit::Image { from: &previous.image, to }
            } else if is_forced || !service.previous_differs.is_empty() {
                UpdateEdit::Others { parts: &service.previous_differs, is_forced }
            } else {
                return None;
            };
            // A job has no update status, and neither has an update that replaces no task. The fallback is the time of
            // Docker's last write, which each leader election moves.
            let at = update.and_then(|update| update.started).or(seen);
            (at.or(service.updated)?, at.is_none(), edit)
        };
        let engine_at = Some(service.clock_offset.to_swarm(at));
        let when = EventTime { at, engine_at, is_seen_time };
        let revision = Some(service.revision());
        Some(Self { group, service_id: &service.id, when, edit, revision, is_stored: false, is_last: true })
    }

    /// Returns the service update that an event describes, or `None` for other kinds of events.
    pub(in crate::history) fn of(event: &'a ExternalEvent) -> Option<Self> {
        let edit = match &event.what {
            ExternalEventKind::Deployed { from, to, .. } => UpdateEdit::Image { from, to },
            ExternalEventKind::EngineRolledBack { to, .. } => UpdateEdit::EngineRollback { to },
            ExternalEventKind::Service { action: ServiceAction::Edited, edits, .. } => match edits.split_last() {
                Some((last, parts)) if last.path == FORCE => UpdateEdit::Others { parts, is_forced: true },
                _ => UpdateEdit::Others { parts: edits, is_forced: false },
            },
            _ => return None,
        };
        let service = event.service()?;
        let (group, service_id, when) = (service.group, service.id, event.when());
        let revision = if let ExternalEventKind::Service { revision, .. } = event.what { revision } else { None };
        Some(Self { group, service_id, when, edit, revision, is_stored: true, is_last: true })
    }

    /// Marks that further updates, possibly by pinnace, followed this update before the service was read. The spec that
    /// resulted from this update is then unknown.
    pub(super) fn followed_by_others(self) -> Self {
        Self { is_last: false, revision: None, ..self }
    }

    /// True if `known` already has an event for this update.
    pub(in crate::history) fn is_known(&self, known: &KnownEvents<'_>) -> bool {
        let aspect =
            if matches!(self.edit, UpdateEdit::Others { .. }) { EventAspect::Spec } else { EventAspect::Image };
        let last = known.newest(aspect, self.service_id).and_then(ServiceUpdate::of);
        last.is_some_and(|last| {
            let is_dated = last.when.is_seen_time && !self.when.is_seen_time;
            let is_same = last.edit == self.edit && may_be_same_revision(last.revision, self.revision);
            is_same && !is_dated && last.when.may_be_same_event(self.when)
        })
    }

    pub(in crate::history) fn event(&self, service: &Service) -> ExternalEvent {
        let (group, service_id, name) = (self.group.clone(), service.id.clone(), service.name.clone());
        let (member, image) = (member_of(service), service.image().to_owned());
        let (by, what) = match self.edit {
            UpdateEdit::EngineRollback { .. } => (
                "the engine",
                ExternalEventKind::EngineRolledBack { group, service_id, service: name, member, to: image },
            ),
            UpdateEdit::Image { from, .. } => {
                // `docker stack deploy` also writes the image into a label, which is not a separate edit.
                let edits = service.previous_differs.iter().filter(|part| !part.is_stack_image_label()).cloned();
                let edits = edits.chain(service.is_forced().then(|| SpecDifference::of(FORCE))).collect();
                let from = from.to_owned();
                let what =
                    ExternalEventKind::Deployed { group, service_id, service: name, member, from, to: image, edits };
                (likely_client(service), what)
            }
            UpdateEdit::Others { parts, is_forced } => {
                let edits = parts.iter().cloned().chain(is_forced.then(|| SpecDifference::of(FORCE))).collect();
                let (action, revision) = (ServiceAction::Edited, self.revision);
                let what = ExternalEventKind::Service {
                    group,
                    service_id,
                    service: name,
                    member,
                    action,
                    image,
                    edits,
                    revision,
                };
                (likely_editor(service), what)
            }
        };
        let EventTime { at, engine_at, is_seen_time } = self.when;
        ExternalEvent { at, engine_at, is_seen_time, by: by.to_owned(), what }
    }

    /// True if a pinnace change accounts for this update: the change was running at that time, and its plan has the
    /// same image or edits the same fields. A change whose plan has not been read from the journal is assumed to match.
    ///
    /// `early` is a tolerance: the update's time may be this much before the change's start.
    pub(super) fn is_explained(&self, world: &World, early: Duration) -> bool {
        let (UpdateEdit::Image { to, .. } | UpdateEdit::EngineRollback { to }) = self.edit else {
            return self.author(world, early) != UpdateAuthor::AnotherClient;
        };
        let history = world.history(self.group);
        history.newest_first().filter(|entry| self.may_be_of(entry, early)).any(|entry| {
            let Some(record) = &entry.record else { return self.ended(entry).is_some() || !history.is_gone(entry) };

            record.plan.image_update(self.service_id).is_some_and(|PlacedImageStep { at, image: step, .. }| {
                let is_forward = same(&step.to.image, to) && self.may_be_forward(entry, at, step);
                is_forward || (may_go_back(entry, at) && same(&step.from.image, to))
            })
        })
    }

    /// Returns the query for a change's journal record, if the update's author is unknown until that record is read.
    pub(in crate::history) fn query(&self, world: &World) -> Option<FactQuery> {
        match self.author(world, WRITE_TOLERANCE) {
            UpdateAuthor::Unread(change) => Some(FactQuery::Record(change.to_owned())),
            _ => None,
        }
    }

    /// True if this update, which deployed the new image of `step`, may have been made by that step.
    ///
    /// A matching image is no proof, because another tool can deploy the same image. The step is ruled out if its
    /// change ended without reaching it. A superseded step is ruled out if the update replaced a different image than
    /// the step planned to replace.
    fn may_be_forward(&self, entry: &ChangeEntry, at: usize, step: &ImageStep) -> bool {
        match (entry.step_state(at), self.edit) {
            (StepState::Untouched, _) => !entry.ticket.labels.state.is_terminal(),
            (StepState::Superseded, UpdateEdit::Image { from, .. }) => same(&step.from.image, from),
            _ => true,
        }
    }

    /// Returns when the change `entry` ended, for comparison with this update's time. Returns `None` if the change is
    /// unfinished, or if the update's exact time is unknown.
    fn ended(&self, entry: &ChangeEntry) -> Option<Time> {
        if self.when.is_seen_time { None } else { entry.ticket.ended() }
    }

    /// True if the change may have been running at the time of this update.
    fn may_be_of(&self, entry: &ChangeEntry, early: Duration) -> bool {
        let began = entry.ticket.created.or(entry.ticket.labels.at);
        let is_before = began.is_some_and(|began| began.since(self.when.at) > early);
        let is_after = self.ended(entry).is_some_and(|ended| self.when.at.since(ended) > WRITE_TOLERANCE);
        !is_before && !is_after && !entry.ticket.is_unbegun()
    }

    /// Determines who made an update that did not change the image. If Docker gives no time for the service's last
    /// update, only the newest change to that service is considered as the author.
    fn author<'w>(&self, world: &'w World, early: Duration) -> UpdateAuthor<'w> {
        let UpdateEdit::Others { parts, is_forced } = self.edit else { return UpdateAuthor::Pinnace };
        let history = world.history(self.group);
        for entry in history.newest_first().filter(|entry| self.may_be_of(entry, early)) {
            let Some(record) = &entry.record else {
                // The record was already checked when the event was found.
                if self.is_stored
                    && entry.ticket.ended().is_some_and(|ended| self.when.at.since(ended) > WRITE_TOLERANCE)
                {
                    continue;
                }
                let is_gone = history.is_gone(entry);
                return if is_gone { UpdateAuthor::Pinnace } else { UpdateAuthor::Unread(&entry.ticket.change) };
            };
            // An unfinished change writes a step's state only after the update, so an untouched step may have begun.
            let is_begun =
                |at| !entry.ticket.labels.state.is_terminal() || entry.step_state(at) != StepState::Untouched;
            let of_service = record.plan.active().filter(|(_, step)| step.is_on(self.service_id));
            let mut steps = of_service.filter(|(at, _)| is_begun(*at)).peekable();
            if steps.peek().is_none() {
                continue;
            }
            for (at, step) in steps {
                let edits_all = parts.iter().all(|part| edits(step, part, may_go_back(entry, at)));
                if edits_all && (!is_forced || edits_path(step, FORCE)) {
                    return UpdateAuthor::Pinnace;
                }
            }
            if self.when.is_seen_time && self.is_last {
                return UpdateAuthor::AnotherClient;
            }
        }
        // The change that made the update may have been pruned.
        let oldest = history.newest_first().last().map(|entry| entry.ticket.seq);
        let is_pruned = !self.is_stored && self.when.is_seen_time && oldest.is_some_and(|oldest| oldest > 1);
        if is_pruned { UpdateAuthor::Pinnace } else { UpdateAuthor::AnotherClient }
    }

    /// True if a change that has since been pruned may have made this update, because change numbers are missing around
    /// its time.
    pub(super) fn may_be_pruned(&self, world: &World) -> bool {
        let history: &GroupHistory = world.history(self.group);
        let mut later: Option<u64> = None;
        for ticket in history.newest_first().map(|entry| &entry.ticket) {
            if ticket.created.is_none_or(|began| began <= self.when.at) {
                return later.is_some_and(|later| later > ticket.seq + 1);
            }
            later = Some(ticket.seq);
        }
        later.is_some_and(|later| later > 1)
    }
}

/// Who made a service update, according to the journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum UpdateAuthor<'a> {
    /// A pinnace change made the update, or may have made it.
    Pinnace,
    AnotherClient,
    /// The author is unknown until the journal record of the change with this id is read.
    Unread(&'a ChangeId),
}

fn edits_path(step: &Step, path: &str) -> bool {
    step.edits().iter().any(|edit| edit.path.starts_with(path) || path.starts_with(&edit.path))
}

/// True if the change may have rolled back the step at index `step`. False if the step was superseded, or if the change
/// has ended with the step done or untouched. Any return to the old values is then another tool's work.
fn may_go_back(entry: &ChangeEntry, step: usize) -> bool {
    match entry.step_state(step) {
        StepState::Superseded => false,
        StepState::Done | StepState::Untouched => !entry.ticket.labels.state.is_terminal(),
        _ => true,
    }
}

/// True if a step edits this part of the spec. An edit of the replica count must also match the step's new count or, if
/// `goes_back` is set, its old count.
fn edits(step: &Step, part: &SpecDifference, goes_back: bool) -> bool {
    if part.path == REPLICAS
        && let Some(Replicas { from, to }) = step.replicas()
    {
        return part.after == Some(to) || (goes_back && part.after == Some(from));
    }
    edits_path(step, &part.path) || step.may_write(&part.path, goes_back)
}

/// The author that is stored with an event if the pgEdge control plane manages the service. The text is part
/// of the stored format.
pub(crate) const MAYBE_CONTROL_PLANE: &str = "maybe control plane";

/// Returns a short name for the client that probably changed a service's image, or an empty string if unknown.
pub(crate) fn likely_client(service: &Service) -> &'static str {
    match likely_author(service) {
        DriftAuthor::StackDeploy => "likely docker stack deploy",
        DriftAuthor::ControlPlane => MAYBE_CONTROL_PLANE,
        DriftAuthor::ServiceRollback => "docker service rollback",
        DriftAuthor::Engine | DriftAuthor::Change(_) | DriftAuthor::Unknown => "",
    }
}

/// Guesses which client made a service's last update, if that update did not change the image. Returns a short name, or
/// an empty string if unknown. The stack's labels do not show whether `docker stack deploy` made such an update.
pub(super) fn likely_editor(service: &Service) -> &'static str {
    match service.rollback() {
        Some(RollbackOrigin::Client) => "docker service rollback",
        _ if service.label(DATABASE).is_some_and(|id| !id.is_empty()) => MAYBE_CONTROL_PLANE,
        _ => "",
    }
}
