//! Detects drift: a service's image differs from its current pin, usually because another tool changed the image.
//!
//! Start at [`of`].

use std::collections::{BTreeMap, BTreeSet};

use crate::history::past::Past;
use crate::history::past::earlier_fields::fields_after;
use crate::history::{in_force, rebuilt, unread};
use crate::image::registry::FactQuery;
use crate::journal::{ChangeEntry, ServiceChange};
use crate::pins::{MANIFEST, PinDoc, PinScope, means};
use crate::plan::StepState;
use crate::reference::tag::guess_mutability;
use crate::reference::{ImageRef, digest_of, same};
use crate::swarm::{DATABASE, EditableFields, GroupKey, RollbackOrigin, Service, ServiceId};
use crate::time::Time;
use crate::world::World;

/// A mismatch between the image that a service's pin requires and the image in the service's spec.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Drift {
    /// The key of the pin that applies to the service.
    pub key: PinScope,
    /// The image that the pin requires. It includes the digest if the change that applied the pin resolved one.
    pub due: String,
    /// The image and related spec fields, such as the platforms, right after the pin was applied. `None` if no pinnace
    /// change applied the pin.
    pub editable_fields: Option<EditableFields>,
    /// The image currently in the service's spec.
    pub has: String,
    /// When the service was last updated, according to Docker.
    pub since: Option<Time>,
    /// The last time that the service is known to have had the pinned image.
    pub right: Option<Time>,
    pub by: DriftAuthor,
}

/// Who probably caused a drift, judging by the service's labels, its update status and the journal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DriftAuthor {
    /// `docker stack deploy`, recognized because the last update also wrote the image into the stack's image label.
    StackDeploy,
    /// The pgEdge control plane, which is suspected because it manages the service.
    ControlPlane,
    /// The named pinnace change, which updated the service but did not complete.
    Change(String),
    /// Docker's automatic rollback after a failed update.
    Engine,
    /// A client that asked Docker for a rollback, as `docker service rollback` does.
    ServiceRollback,
    Unknown,
}

impl DriftAuthor {
    /// Describes the author in a phrase such as "by another tool".
    pub fn describe(&self) -> String {
        match self {
            Self::StackDeploy => "by `docker stack deploy`".to_owned(),
            // The control plane manages the service, but a person may have made the edit.
            Self::ControlPlane => "by another tool, possibly the pgEdge control plane".to_owned(),
            Self::Change(change) => format!("by change {change}, which did not complete"),
            Self::Engine => "by Docker's automatic rollback".to_owned(),
            Self::ServiceRollback => "by `docker service rollback`".to_owned(),
            Self::Unknown => "by another tool".to_owned(),
        }
    }
}

impl Drift {
    /// Describes who caused the drift and since when it has been seen.
    pub(crate) fn brief(&self) -> String {
        self.by_whom("")
    }

    /// Describes who caused the drift, since when it has been seen, and when the image last matched the pin. The times
    /// are absolute, so the text does not change as time passes.
    pub fn describe(&self) -> String {
        self.by_whom("changed ") + &dated("last matched", self.right)
    }

    fn by_whom(&self, verb: &str) -> String {
        let likely = if self.by == DriftAuthor::StackDeploy { "likely " } else { "" };
        format!("{likely}{verb}{}{}", self.by.describe(), dated("seen since", self.since))
    }
}

fn dated(what: &str, at: Option<Time>) -> String {
    at.map_or_default(|at| format!(", {what} {} {} UTC", at.date(0), &at.clock(0)[..5]))
}

/// Compares a service's image with its pin in `in_force`. Returns `None` if they match, if no pin applies, or if an
/// unfinished change may be updating the service.
pub fn of(world: &World, group: &GroupKey, in_force: &PinDoc, service: &Service) -> Option<Drift> {
    let (key, pinned) = in_force.effective(group, service)?;
    // A service that a change is updating has not drifted. Until the change's record is read, that could be any
    // service.
    let history = world.history(group);
    let replaces = |entry: &ChangeEntry| {
        entry.update_of(&service.id).is_some() || (entry.record.is_none() && !history.is_gone(entry))
    };
    if history.unfinished().is_some_and(replaces) {
        return None;
    }
    let floating = in_force.rules_for(group, service).floating.unwrap_or(false);
    let steps: Vec<ServiceChange<'_>> = history.updates_of(&service.id).collect();
    let done = steps.iter().find(|step| step.state == StepState::Done);
    // The change that applied the pin recorded the digest that the pin resolved to. A floating pin only requires its
    // tag.
    let fixed = done.filter(|step| !floating && (pinned == MANIFEST || means(pinned, &step.image.to.image)));
    let due = match fixed {
        Some(step) => step.image.to.image.clone(),
        None if pinned == MANIFEST => return None,
        None => pinned.to_owned(),
    };
    let has = service.image();
    let is_own_id = steps.first().is_some_and(|step| rebuilt::gave_id(step, service));
    if is_right(&due, has) || is_own_id || is_later_build(pinned, has, &steps) {
        return None;
    }
    let since = service.last_update();
    let past = Past::of(world, service);
    let right = past.deploys.iter().find(|deploy| is_right(&due, deploy.image)).and_then(|deploy| deploy.until);
    let by = match steps.first() {
        // A service whose step is done keeps the new image even if the change does not complete, while the pins stay
        // unchanged.
        Some(step) if step.image.to.image == has => DriftAuthor::Change(step.entry.ticket.name()),
        _ => likely_author(service),
    };
    let editable_fields = fixed.map(|step| fields_after(history, service, step));
    Some(Drift { key: key.clone(), due, editable_fields, has: has.to_owned(), since, right, by })
}

/// True if the image `has` is a newer build of the pin's moving tag. A pin without a digest allows such builds.
fn is_later_build(pinned: &str, has: &str, steps: &[ServiceChange<'_>]) -> bool {
    let Some(tag) = ImageRef::parse(pinned).ok().filter(|pin| pin.digest.is_none()).and_then(|pin| pin.tag) else {
        return false;
    };
    let was_refreshed = |step: &ServiceChange<'_>| {
        let (before, after) = (&step.image.from.image, &step.image.to.image);
        bare(before) == bare(pinned)
            && bare(after) == bare(pinned)
            && digest_of(before).is_some()
            && !same(before, after)
    };
    bare(pinned) == bare(has)
        && (guess_mutability(&tag).floats() || steps.iter().any(was_refreshed))
        && !steps.iter().any(|step| same(&step.image.from.image, has))
}

/// Returns a service's drift from the group's current pins. Returns `None` if there is no drift, or the pins have not
/// been read yet.
pub fn here(world: &World, group: &GroupKey, service: &Service) -> Option<Drift> {
    of(world, group, &in_force(group, world), service)
}

/// Returns the pinned image of each drifted service in a group. Queries for unread records that may reveal more drift
/// are added to `wants`.
pub fn in_group(world: &World, group: &GroupKey, wants: &mut BTreeSet<FactQuery>) -> BTreeMap<ServiceId, String> {
    wants.extend(world.history(group).unread_record().map(|entry| FactQuery::Record(entry.ticket.change.clone())));
    let pins = in_force(group, world);
    let mut drifted = BTreeMap::new();
    for service in world.members(group).filter(|service| pins.effective(group, service).is_some()) {
        // The digest that a pin resolved to is in the record of the change that set the pin.
        let history = world.history(group);
        if history.updates_of(&service.id).all(|change| change.state != StepState::Done) {
            wants.extend(unread(history, history.unread_changes()));
        }
        drifted.extend(of(world, group, &pins, service).map(|drift| (service.id.clone(), drift.due)));
    }
    drifted
}

/// True if the image `has` matches the pinned image `due`. Digests are compared if both images have one, and otherwise
/// repository and tag.
fn is_right(due: &str, has: &str) -> bool {
    match (digest_of(due), digest_of(has)) {
        (Some(_), Some(_)) => same(due, has),
        // The same tag may point to a different image, but a separate finding reports that.
        _ => bare(due) == bare(has),
    }
}

fn bare(image: &str) -> Option<(String, String, Option<String>)> {
    let image = ImageRef::parse(image).ok()?;
    Some((image.host, image.path, image.tag))
}

/// Guesses who made a service's last update, assuming that pinnace did not.
pub(in crate::history) fn likely_author(service: &Service) -> DriftAuthor {
    match service.rollback() {
        Some(RollbackOrigin::Engine) => DriftAuthor::Engine,
        Some(RollbackOrigin::Client) => DriftAuthor::ServiceRollback,
        None if service.is_stack_deployed() => DriftAuthor::StackDeploy,
        None if service.label(DATABASE).is_some_and(|id| !id.is_empty()) => DriftAuthor::ControlPlane,
        None => DriftAuthor::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::targets::candidates::tests::{HistorySample, at, pinned};
    use crate::journal::ChangeTicket;
    use crate::pins::read;
    use crate::sample;
    use crate::swarm::{STACK_IMAGE, SpecDifference, TaskState, UpdateState, UpdateStatus};
    use crate::world::Observation;

    /// Returns the drift after a change set the image to `left` and another tool set it to `has`.
    fn drift(pin: &str, left: &str, has: &str) -> Option<Drift> {
        let mut tale = HistorySample::of("r/web:0");
        tale.change(10, left, StepState::Done, None);
        has.clone_into(&mut tale.service.editable_fields.image);
        tale.service.updated = Some(at(1));
        tale.seen();
        of(&tale.world, &tale.group, &read(pin), &tale.service)
    }

    #[test]
    fn what_differs_from_its_pin_and_what_does_not() {
        let (one, two) = (pinned("1"), pinned("2"));
        let moved = two.replace(":2@", ":1@");
        let whole = format!("image = '{one}'");
        for (pin, has, due) in [
            ("image = 'r/web:1'", one.as_str(), None),
            ("image = 'r/web:1'", &two, Some(&one)),
            // The tag looks like a moving tag, so the pin allows its other builds.
            ("image = 'r/web:1'", &moved, None),
            (&whole, &moved, Some(&one)),
            ("image = 'r/web:1'\nfloating = true", &moved, None),
            // The same tag without a digest is reported by a separate finding.
            ("image = 'r/web:1'", "r/web:1", None),
            ("image = 'r/web:1'", "r/other:1", Some(&one)),
            (&whole, &one, None),
            (&whole, &one.replace(":1@", ":x@"), None),
            (&whole, &two, Some(&one)),
            ("image = 'manifest'", &two, Some(&one)),
            ("", &two, None),
            // The change deployed a different image than the pin names, so only the pin's text can be compared.
            ("image = 'r/web:9'", &one, Some(&"r/web:9".to_owned())),
        ] {
            let found = drift(pin, &one, has).map(|drift| drift.due);
            assert_eq!(found.as_ref(), due, "{pin} {has}");
        }
    }

    #[test]
    fn another_build_under_a_full_version_has_drifted() {
        let [pinned, moved] = ["1", "2"].map(|tag| pinned(tag).replace(&format!(":{tag}@"), ":1.0.0@"));
        assert_eq!(drift("image = 'r/web:1.0.0'", &pinned, &moved).map(|drift| drift.due), Some(pinned));
    }

    #[test]
    fn what_a_change_is_replacing_has_not_drifted() {
        let mut tale = HistorySample::of("r/web:0");
        tale.change(10, &pinned("1"), StepState::Done, None);
        tale.service.editable_fields.image = pinned("2");
        let other = Service { id: "other".into(), ..tale.service.clone() };
        let drifted = |tale: &HistorySample| {
            [&tale.service, &other].map(|one| of(&tale.world, &tale.group, &read("image = 'r/web:1'"), one).is_some())
        };
        assert_eq!(drifted(&tale), [true, true]);
        let ticket = ChangeTicket { seq: 2, ..tale.ticket(&"change-2".into(), 1, StepState::Updating) };
        tale.world.apply(Observation::ChangeTicket(Box::new(ticket)), sample::NOW);
        assert_eq!(drifted(&tale), [false, false], "before its record is read");
        tale.change(1, &pinned("2"), StepState::Updating, None);
        assert_eq!(drifted(&tale), [false, true]);
    }

    #[test]
    fn since_when_and_when_it_was_right() {
        let mut tale = HistorySample::of("r/web:0");
        tale.change(10, &pinned("1"), StepState::Done, None);
        tale.service.editable_fields.image = pinned("2");
        tale.service.updated = Some(at(3));
        tale.seen();
        let old = tale.task(&pinned("1"), "a", TaskState::Shutdown, 10, 2);
        tale.tasks(vec![old]);
        let drift = of(&tale.world, &tale.group, &read("image = 'r/web:1'"), &tale.service).unwrap();
        assert_eq!((drift.since, drift.right), (Some(at(3)), Some(at(3))));
        assert_eq!(
            drift.editable_fields.as_ref().map(|editable_fields| editable_fields.image.clone()),
            Some(pinned("1"))
        );
        assert_eq!(
            drift.describe(),
            "changed by another tool, seen since 2026-11-19 21:00 UTC, last matched 2026-11-19 21:00 UTC"
        );
    }

    #[test]
    fn who_it_likely_was() {
        let written = SpecDifference { names: vec![STACK_IMAGE.into()], ..SpecDifference::of("/Labels") };
        let by_update = |label: Option<(&str, &str)>, state: Option<UpdateState>, differs: &[SpecDifference]| {
            let mut tale = HistorySample::of("r/web:0");
            tale.change(10, &pinned("1"), StepState::Done, None);
            tale.service.editable_fields.image = pinned("2");
            let update = |state| UpdateStatus { state, message: String::new(), started: None, completed: None };
            tale.service.update = state.map(update);
            // A label that names a group would move the service into another group.
            let labels = label.map(|(key, value)| (key.to_owned(), value.to_owned()));
            let labels = labels.into_iter().collect();
            let service = Service { labels, previous_differs: differs.to_vec(), ..tale.service.clone() };
            of(&tale.world, &tale.group, &read("image = 'r/web:1'"), &service).unwrap().by
        };
        let by = |label, state| by_update(label, state, std::slice::from_ref(&written));
        assert_eq!(by(None, None), DriftAuthor::Unknown);
        assert_eq!(by(Some((STACK_IMAGE, "r/web:2")), None), DriftAuthor::StackDeploy);
        let old_label = by_update(Some((STACK_IMAGE, "r/web:2")), None, &[]);
        assert_eq!(old_label, DriftAuthor::Unknown, "another tool went back to the image of the last stack deploy");
        assert_eq!(by(Some((STACK_IMAGE, "r/web:1")), None), DriftAuthor::Unknown, "the label names another image");
        assert_eq!(by(Some((DATABASE, "s")), None), DriftAuthor::ControlPlane);
        assert_eq!(by(None, Some(UpdateState::RollbackCompleted)), DriftAuthor::Engine);
        assert_eq!(by(Some((STACK_IMAGE, "r/web:2")), Some(UpdateState::RollbackStarted)), DriftAuthor::Engine);
        for state in [StepState::Failed, StepState::Done] {
            let mut left = HistorySample::of("r/web:0");
            left.change(10, &pinned("1"), StepState::Done, None);
            left.change(5, &pinned("2"), state, None);
            left.service.editable_fields.image = pinned("2");
            left.seen();
            let drift = of(&left.world, &left.group, &read("image = 'r/web:1'"), &left.service).unwrap();
            assert_eq!(drift.by, DriftAuthor::Change("web#2".into()), "the unit is {state:?}");
        }
        assert!(sample::NOW > at(1));
    }
}
